/* The native scanner of transaction logs and snapshots.
 *
 * The Python readers define the formats and the errors. This code accepts only *ordinary* input, which is well-formed
 * and could come from a server, and must then give the same result. It leaves any other input to Python, so it has no
 * error messages.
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

u32 update_adler32(u32 adler, Bytes bytes);

/* decode.c */

/* The offsets in a transaction's header, and in a znode's Stat. */
enum { TXN_ZXID = 12, TXN_TYPE = 28, TXN_HEADER_SIZE = 32 };
enum { CZXID = 0, STAT_SIZE = 60, ACL_KEY_SIZE = 8, MAX_RUN_LENGTH = 4096 };

#define CONFIG_NODE LITERAL("/zookeeper/config")

typedef struct {
    Bytes path;
    const u8 *acl_key, *stat;
} SnapshotNode;

/* Records with consecutive zxids of one epoch. All numbers in the arrays are big-endian. */
typedef struct {
    u32 count;
    size_t end; /* the position after the last record */
    u8 fingerprints[MAX_RUN_LENGTH][8];
    /* The position of the record, the header of its payload, and its `fingerprint_without_digest` or 0. */
    u8 headers[MAX_RUN_LENGTH][8 + TXN_HEADER_SIZE + 8];
} RecordScan;

bool read_node(Bytes *rest, SnapshotNode *node);
void scan_records(Bytes buffer, size_t position, size_t max_count, RecordScan *scan);

#endif
