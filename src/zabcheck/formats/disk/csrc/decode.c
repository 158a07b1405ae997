/* Finds the bounds of log records and snapshot nodes, like transaction_log.py and snapshot.py. */
#include "disk.h"

enum { MAX_BUFFER_SIZE = 1 << 26, END_OF_RECORD = 'B', DIGEST_SIZE = 12, DIGEST_VERSION = 2 };

/* ZooDefs.OpCode */
enum {
    OP_ERROR = -1, OP_CREATE = 1, OP_DELETE = 2, OP_SET_DATA = 5, OP_CHECK = 13, OP_MULTI = 14, OP_CREATE2 = 15,
    OP_RECONFIG = 16, OP_CREATE_CONTAINER = 19, OP_CREATE_TTL = 21,
};

/* A sequential reader of jute values. Once it has failed, its results mean nothing but stay within the buffer. */
typedef struct {
    Bytes rest;
    bool has_failed;
} Reader;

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
static Bytes read_buffer(Reader *reader) {
    u32 size = read32(reader);
    reader->has_failed |= size > MAX_BUFFER_SIZE && size != UINT32_MAX;
    return read_bytes(reader, size == UINT32_MAX ? 0 : size);
}

/* Skips the path, the data and the ACL. A null ACL is taken for a very long one. */
static void skip_new_node(Reader *reader) {
    read_buffer(reader);
    read_buffer(reader);
    for (u32 count = read32(reader); count && !reader->has_failed; count--) {
        read32(reader); /* the permissions, followed by the scheme and the identity */
        read_buffer(reader);
        read_buffer(reader);
    }
}

/* Returns whether this is the complete body of an operation that a client can put in a multi, or of an error. */
static bool is_ordinary_operation(i32 type, Bytes body) {
    Reader reader = {.rest = body};
    switch (type) {
    case OP_CREATE:
    case OP_CREATE2: skip_new_node(&reader); read_bytes(&reader, 1); break;
    case OP_CREATE_CONTAINER: skip_new_node(&reader); read32(&reader); break;
    case OP_CREATE_TTL: skip_new_node(&reader); read32(&reader); read64(&reader); break;
    case OP_DELETE: read_buffer(&reader); break;
    case OP_SET_DATA: read_buffer(&reader); read_buffer(&reader); read32(&reader); break;
    case OP_CHECK: read_buffer(&reader); read32(&reader); break;
    case OP_ERROR: read32(&reader); break;
    default: return false;
    }
    return !reader.has_failed;
}

static bool is_ordinary_multi(Bytes multi) {
    Reader reader = {.rest = multi};
    read_bytes(&reader, TXN_HEADER_SIZE);
    for (u32 count = read32(&reader); count && !reader.has_failed; count--) {
        i32 type = (i32)read32(&reader);
        if (!is_ordinary_operation(type, read_buffer(&reader))) return false;
    }
    return !reader.has_failed;
}

/* Consumes the next node, unless it is the terminator, is malformed or extends past the buffer. */
bool read_node(Bytes *rest, SnapshotNode *node) {
    Reader reader = {.rest = *rest};
    node->path = read_bytes(&reader, read32(&reader));
    read_buffer(&reader); /* the data */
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
void scan_records(Bytes buffer, size_t position, size_t max_count, RecordScan *scan) {
    Reader reader = {.rest = {buffer.data + position, buffer.size - position}};
    scan->end = position;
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
            if (!is_ordinary_multi(payload)) return;
            fingerprint = (u64)update_adler32(1, (Bytes){payload.data, TXN_HEADER_SIZE}) << 32 | TXN_HEADER_SIZE;
        }
        put64(scan->fingerprints[scan->count], fingerprint);
        put64(scan->headers[scan->count], scan->end);
        memcpy(scan->headers[scan->count] + 8, payload.data, TXN_HEADER_SIZE);
        put64(scan->headers[scan->count] + 8 + TXN_HEADER_SIZE, has_digest ? (u64)bare_checksum << 32 | bare.size : 0);
        scan->end = buffer.size - reader.rest.size;
        previous_zxid = zxid;
    }
}
