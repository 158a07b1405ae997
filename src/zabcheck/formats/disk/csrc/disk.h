/* The native readers of transaction logs and snapshots, and the tree that they rebuild.
 *
 * The Python readers define the formats, the errors and the effect of each transaction. This code accepts only
 * *ordinary* input, which is well-formed and could come from a server, and must then give the same result. It leaves
 * any other input to Python, so it has no error messages.
 *
 * Each function works on one buffer, whose size bounds its time. Only module.c uses Python.
 */
#ifndef ZABCHECK_DISK_H
#define ZABCHECK_DISK_H

#include <stddef.h>
#include <stdint.h>
#include <string.h>

typedef uint8_t u8;
typedef uint32_t u32;
typedef uint64_t u64;
typedef int32_t i32;
typedef int64_t i64;

typedef struct {
    const u8 *data;
    size_t size;
} Bytes;

static inline bool are_equal(Bytes one, Bytes other) {
    return one.size == other.size && !memcmp(one.data, other.data, one.size);
}

#define LITERAL(text) ((Bytes){(const u8 *)(text), sizeof(text) - 1})

/* Big-endian integers */

static inline u32 get32(const u8 *at) { return (u32)at[0] << 24 | (u32)at[1] << 16 | (u32)at[2] << 8 | at[3]; }
static inline u64 get64(const u8 *at) { return (u64)get32(at) << 32 | get32(at + 4); }

static inline void put32(u8 *at, u32 value) {
    for (int i = 0; i < 4; i++) at[i] = (u8)(value >> (24 - 8 * i));
}

static inline void put64(u8 *at, u64 value) {
    put32(at, (u32)(value >> 32));
    put32(at + 4, (u32)value);
}

/* checksums.c */

void init_crc32(void);
u32 update_crc32(u32 crc, Bytes bytes);
u32 update_adler32(u32 adler, Bytes bytes);

/* decode.c */

/* The offsets in a transaction's header, and in a znode's Stat. */
enum { TXN_SESSION = 0, TXN_ZXID = 12, TXN_TIME = 20, TXN_TYPE = 28, TXN_HEADER_SIZE = 32 };
enum { CZXID = 0, MZXID = 8, CTIME = 16, MTIME = 24, VERSION = 32, CVERSION = 36, AVERSION = 40, OWNER = 44, PZXID = 52 };
enum { STAT_SIZE = 60, ACL_KEY_SIZE = 8, MAX_RUN_LENGTH = 4096 };

#define CONFIG_NODE LITERAL("/zookeeper/config")
#define CONTAINER_OWNER ((u64)1 << 63)

/* A sequential reader of jute values. Once it has failed, its results mean nothing but stay within the buffer. */
typedef struct {
    Bytes rest;
    bool has_failed;
} Reader;

typedef enum { NO_EFFECT, FAIL, CREATE, DELETE, SET_DATA, SET_ACL, CLOSE_SESSION } Effect;

/* The body of a transaction, or one part of a multi. */
typedef struct {
    Effect effect;
    Bytes path, data, acl; /* the ACL is encoded */
    u32 version;           /* for CREATE, the parent's cversion */
    u64 owner;
    bool lists_paths; /* for CLOSE_SESSION */
    Bytes paths;      /* encoded, without their count */
} Operation;

typedef struct {
    const u8 *header;
    /* The operations that take effect, for read_operation: none if a multi failed. */
    Reader operations;
    u32 operation_count;
    bool is_failed_multi, has_digest;
    i64 digest;
} Txn;

typedef struct {
    Bytes path, data;
    const u8 *acl_key, *stat;
} SnapshotNode;

/* Records with consecutive zxids of one epoch. All numbers in the arrays are big-endian. */
typedef struct {
    u32 count;
    size_t end;  /* the position after the last record */
    u64 crc_sum; /* of the payloads, if requested */
    u8 fingerprints[MAX_RUN_LENGTH][8];
    /* The position of the record, the header of its payload, and its `fingerprint_without_digest` or 0. */
    u8 headers[MAX_RUN_LENGTH][8 + TXN_HEADER_SIZE + 8];
} RecordScan;

bool is_ordinary_path(Bytes path);
Bytes read_buffer(Reader *reader);
bool decode_txn(Bytes payload, Txn *txn);
Operation read_operation(const Txn *txn, Reader *operations);
bool read_node(Bytes *rest, SnapshotNode *node);
void scan_records(Bytes buffer, size_t position, size_t max_count, bool sums_crcs, RecordScan *scan);

/* table.c */

/* An entry of a hash table. The value follows it in memory, and then the key. */
typedef struct Entry {
    struct Entry *next_in_bucket;
    struct Entry *previous, *next; /* in the order of insertion */
    u32 hash, key_size;
} Entry;

typedef struct {
    Entry **buckets, *first, *last;
    size_t bucket_count, count, value_size;
} Table;

typedef enum { TREE_OK, TREE_UNUSUAL, TREE_OUT_OF_MEMORY } TreeStatus;

static inline void *get_value(Entry *entry) { return entry + 1; }

static inline Bytes get_key(const Table *table, const Entry *entry) {
    return (Bytes){(const u8 *)(entry + 1) + table->value_size, entry->key_size};
}

Entry *find_entry(const Table *table, Bytes key);
Entry *add_entry(Table *table, Bytes key, TreeStatus *status);
void remove_entry(Table *table, Entry *entry);
void clear_table(Table *table);

/* tree.c */

/* The Stat, the CRC-32 of the path and the data, and the length of the data, as in `ReplicaTree.packed`. */
enum { DATA_CRC = STAT_SIZE, DATA_LENGTH = STAT_SIZE + 4, PACKED_SIZE = STAT_SIZE + 8 };

typedef struct {
    Entry *acl; /* in Tree.acls */
    u8 packed[PACKED_SIZE];
    u32 digest; /* its share in Tree.digest */
} Node;

typedef struct {
    Table nodes;      /* by path, which is empty for the root: Node */
    Table acls;       /* the set of encoded ACLs */
    Table acl_keys;   /* by key in the snapshot's ACL cache: an entry of `acls` */
    Table ephemerals; /* by session: a Table with the set of paths */
    u64 digest, highest_loaded_zxid, root_acl_zxid, non_ascii_path_count;
    bool has_repeated_change;
    TreeStatus status; /* unless it is TREE_OK, the contents mean nothing */
} Tree;

void init_tree(Tree *tree);
void free_tree(Tree *tree);
void define_acl(Tree *tree, Bytes key, Bytes acl);
void load_node(Tree *tree, const SnapshotNode *node);
void apply_txn(Tree *tree, const Txn *txn);
Bytes to_key(Bytes path);
Node *find_node(const Tree *tree, Bytes path);
bool has_equal_node(const Tree *tree, Entry *entry, const Tree *other);

#endif
