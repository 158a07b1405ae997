/* Decodes transactions, log records and snapshot nodes, like transactions.py, transaction_log.py and snapshot.py. */
#include "disk.h"

enum { MAX_BUFFER_SIZE = 1 << 26, END_OF_RECORD = 'B', DIGEST_SIZE = 12, DIGEST_VERSION = 2 };

/* ZooDefs.OpCode */
enum {
    OP_CLOSE_SESSION = -11, OP_CREATE_SESSION = -10, OP_ERROR = -1, OP_CREATE = 1, OP_DELETE = 2, OP_SET_DATA = 5,
    OP_SET_ACL = 7, OP_CHECK = 13, OP_MULTI = 14, OP_CREATE2 = 15, OP_RECONFIG = 16, OP_CREATE_CONTAINER = 19,
    OP_DELETE_CONTAINER = 20, OP_CREATE_TTL = 21,
};

#define TTL_OWNER ((u64)0xFF << 56)

static Bytes read_bytes(Reader *reader, size_t size) {
    if (size > reader->rest.size) {
        reader->has_failed = true;
        size = 0;
    }
    Bytes bytes = {reader->rest.data, size};
    reader->rest = (Bytes){bytes.data + size, reader->rest.size - size};
    return bytes;
}

static u32 read32(Reader *reader) {
    Bytes bytes = read_bytes(reader, 4);
    return bytes.size ? get32(bytes.data) : 0;
}

static u64 read64(Reader *reader) {
    u64 high = read32(reader);
    return high << 32 | read32(reader);
}

/* A null buffer reads as empty. */
Bytes read_buffer(Reader *reader) {
    u32 size = read32(reader);
    reader->has_failed |= size > MAX_BUFFER_SIZE && size != UINT32_MAX;
    return read_bytes(reader, size == UINT32_MAX ? 0 : size);
}

/* Returns whether the text is valid UTF-8 within the Basic Multilingual Plane. Such texts are equal exactly if their
 * decoded forms are. */
static bool is_ordinary_text(Bytes text) {
    for (const u8 *at = text.data, *end = at + text.size; at < end;) {
        u8 lead = *at++;
        if (lead < 0x80) continue;
        int count = lead < 0xE0 ? 1 : 2;
        if (lead < 0xC2 || lead > 0xEF || end - at < count) return false;
        if ((lead == 0xE0 && *at < 0xA0) || (lead == 0xED && *at >= 0xA0)) return false; /* overlong, surrogate */
        while (count--)
            if (*at++ >> 6 != 2) return false;
    }
    return true;
}

bool is_ordinary_path(Bytes path) { return path.size && path.data[0] == '/' && is_ordinary_text(path); }

static Bytes read_path(Reader *reader) {
    Bytes path = read_buffer(reader);
    reader->has_failed |= !is_ordinary_path(path);
    return path;
}

/* Accepts only the form that `encode_acl` writes, so that equal ACLs have equal bytes. A null vector or string is
 * therefore taken for a very long one. */
static Bytes read_acl(Reader *reader) {
    const u8 *start = reader->rest.data;
    for (u32 count = read32(reader); count && !reader->has_failed; count--) {
        read32(reader); /* the permissions, followed by the scheme and the identity */
        for (int i = 0; i < 2; i++)
            if (!is_ordinary_text(read_bytes(reader, read32(reader)))) reader->has_failed = true;
    }
    return (Bytes){start, (size_t)(reader->rest.data - start)};
}

static Operation read_create(Reader *reader, i32 type, u64 session) {
    Operation operation = {.effect = CREATE, .path = read_path(reader)};
    operation.data = read_buffer(reader);
    operation.acl = read_acl(reader);
    if (type == OP_CREATE || type == OP_CREATE2) {
        Bytes is_ephemeral = read_bytes(reader, 1);
        operation.owner = is_ephemeral.size && *is_ephemeral.data ? session : 0;
        operation.version = reader->rest.size >= 4 ? read32(reader) : UINT32_MAX; /* absent in CreateTxnV0 */
    } else {
        operation.version = read32(reader);
        operation.owner = type == OP_CREATE_TTL ? TTL_OWNER | read64(reader) : CONTAINER_OWNER;
    }
    return operation;
}

static Operation read_close_session(Reader *reader) {
    Operation operation = {.effect = CLOSE_SESSION};
    Bytes rest = reader->rest;
    operation.lists_paths = rest.size >= 4 && !(rest.size == DIGEST_SIZE && get32(rest.data) == DIGEST_VERSION);
    if (operation.lists_paths) {
        for (u32 count = read32(reader); count && !reader->has_failed; count--) read_path(reader);
        operation.paths = (Bytes){rest.data + 4, rest.size - 4 - reader->rest.size};
    }
    return operation;
}

static Operation read_body(Reader *reader, i32 type, u64 session) {
    Operation operation = {.effect = NO_EFFECT};
    switch (type) {
    case OP_CREATE:
    case OP_CREATE2:
    case OP_CREATE_CONTAINER:
    case OP_CREATE_TTL: return read_create(reader, type, session);
    case OP_CLOSE_SESSION: return read_close_session(reader);
    case OP_DELETE:
    case OP_DELETE_CONTAINER: return (Operation){.effect = DELETE, .path = read_path(reader)};
    case OP_SET_DATA:
    case OP_RECONFIG:
        operation = (Operation){.effect = SET_DATA, .path = read_path(reader)};
        operation.data = read_buffer(reader);
        break;
    case OP_SET_ACL:
        operation = (Operation){.effect = SET_ACL, .path = read_path(reader)};
        operation.acl = read_acl(reader);
        break;
    case OP_CHECK: read_buffer(reader); break;
    case OP_ERROR: operation.effect = FAIL; break;
    case OP_CREATE_SESSION: break;
    default: reader->has_failed = true;
    }
    operation.version = read32(reader); /* or the error, or the timeout */
    return operation;
}

Operation read_operation(const Txn *txn, Reader *operations) {
    i32 type = (i32)get32(txn->header + TXN_TYPE);
    u64 session = get64(txn->header + TXN_SESSION);
    if (type != OP_MULTI) return read_body(operations, type, session);
    type = (i32)read32(operations);
    Reader body = {.rest = read_buffer(operations)};
    Operation operation = read_body(&body, type, session);
    operations->has_failed |= body.has_failed;
    return operation;
}

/* Returns whether the transaction is ordinary. */
bool decode_txn(Bytes payload, Txn *txn) {
    Reader reader = {.rest = payload};
    *txn = (Txn){.header = read_bytes(&reader, TXN_HEADER_SIZE).data};
    if (reader.has_failed) return false;
    bool is_multi = get32(txn->header + TXN_TYPE) == OP_MULTI;
    u32 count = is_multi ? read32(&reader) : 1;
    txn->operations = reader;
    for (u32 i = 0; i < count && !reader.has_failed; i++)
        if (read_operation(txn, &reader).effect == FAIL) txn->is_failed_multi = is_multi;
    txn->operation_count = txn->is_failed_multi ? 0 : count;
    txn->has_digest = reader.rest.size >= DIGEST_SIZE;
    if (txn->has_digest) txn->digest = (i64)get64(reader.rest.data + 4);
    return !reader.has_failed;
}

/* Consumes the next node, unless it is the terminator, is malformed or extends past the buffer. */
bool read_node(Bytes *rest, SnapshotNode *node) {
    Reader reader = {.rest = *rest};
    node->path = read_bytes(&reader, read32(&reader));
    node->data = read_buffer(&reader);
    node->acl_key = read_bytes(&reader, ACL_KEY_SIZE).data;
    node->stat = read_bytes(&reader, STAT_SIZE).data;
    if (reader.has_failed || node->path.size > MAX_BUFFER_SIZE || are_equal(node->path, LITERAL("/"))) return false;
    *rest = reader.rest;
    return true;
}

static bool has_error_operation(Bytes multi) {
    Reader reader = {.rest = multi};
    read_bytes(&reader, TXN_HEADER_SIZE);
    for (u32 count = read32(&reader); count && !reader.has_failed; count--) {
        if ((i32)read32(&reader) == OP_ERROR) return true;
        read_buffer(&reader);
    }
    return false;
}

/* Collects the intact records from `position` on, for as long as they form a run. A reconfig is never part of one. */
void scan_records(Bytes buffer, size_t position, size_t max_count, bool sums_crcs, RecordScan *scan) {
    Reader reader = {.rest = {buffer.data + position, buffer.size - position}};
    scan->end = position;
    scan->crc_sum = 0;
    u64 previous_zxid = 0;
    for (scan->count = 0; scan->count < MAX_RUN_LENGTH && scan->count < max_count; scan->count++) {
        u64 checksum = read64(&reader);
        Bytes payload = read_buffer(&reader), marker = read_bytes(&reader, 1);
        if (reader.has_failed || payload.size < TXN_HEADER_SIZE || *marker.data != END_OF_RECORD) return;
        u64 zxid = get64(payload.data + TXN_ZXID);
        u32 type = get32(payload.data + TXN_TYPE);
        if (type == OP_RECONFIG || (scan->count && (zxid != previous_zxid + 1 || !(u32)zxid))) return;
        Bytes bare = {payload.data, payload.size - DIGEST_SIZE}, digest = {bare.data + bare.size, DIGEST_SIZE};
        u32 bare_checksum = update_adler32(1, bare);
        if (update_adler32(bare_checksum, digest) != checksum) return;
        bool has_digest = bare.size >= TXN_HEADER_SIZE && get32(digest.data) == DIGEST_VERSION;
        u64 fingerprint = checksum << 32 | payload.size;
        if (type == OP_MULTI && has_error_operation(payload)) {
            Txn txn;
            if (!decode_txn(payload, &txn)) return;
            fingerprint = (u64)update_adler32(1, (Bytes){payload.data, TXN_HEADER_SIZE}) << 32 | TXN_HEADER_SIZE;
        }
        if (sums_crcs) scan->crc_sum += update_crc32(0, payload);
        put64(scan->fingerprints[scan->count], fingerprint);
        put64(scan->headers[scan->count], scan->end);
        memcpy(scan->headers[scan->count] + 8, payload.data, TXN_HEADER_SIZE);
        put64(scan->headers[scan->count] + 8 + TXN_HEADER_SIZE, has_digest ? (u64)bare_checksum << 32 | bare.size : 0);
        scan->end = buffer.size - reader.rest.size;
        previous_zxid = zxid;
    }
}
