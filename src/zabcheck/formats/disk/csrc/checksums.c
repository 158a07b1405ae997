/* CRC-32 and Adler-32, as in zlib, whose headers a build would otherwise need. */
#include "disk.h"

#define CRC_POLYNOMIAL 0xEDB88320u
#define ADLER_MODULUS 65521u

/* Row n has the CRC of each byte followed by n zeros ("slicing-by-8"). */
static u32 crc_tables[8][256];

void init_crc32(void) {
    for (u32 byte = 0; byte < 256; byte++) {
        u32 crc = byte;
        for (int row = 0; row < 8; row++) {
            for (int bit = 0; bit < 8; bit++) crc = crc >> 1 ^ (crc & 1 ? CRC_POLYNOMIAL : 0);
            crc_tables[row][byte] = crc;
        }
    }
}

u32 update_crc32(u32 crc, Bytes bytes) {
    const u8 *at = bytes.data, *end = at + bytes.size;
    crc = ~crc;
    for (; end - at >= 8; at += 8) {
        u32 next = 0;
        for (int i = 4; i < 8; i++) next ^= crc_tables[7 - i][at[i]];
        for (int i = 0; i < 4; i++) next ^= crc_tables[7 - i][at[i] ^ (u8)(crc >> 8 * i)];
        crc = next;
    }
    for (; at < end; at++) crc = crc >> 8 ^ crc_tables[0][*at ^ (u8)crc];
    return ~crc;
}

/* The checksum of no bytes is 1. The sums do not overflow below 256 MiB. */
u32 update_adler32(u32 adler, Bytes bytes) {
    const u8 *at = bytes.data, *end = at + bytes.size;
    u64 low = adler & 0xFFFF, high = adler >> 16;
    /* Compilers vectorize the inner loop. Its sums fit in 16 bits. */
    for (; end - at >= 16; at += 16) {
        uint16_t sum = 0, weighted_sum = 0;
        for (int i = 0; i < 16; i++) {
            sum += at[i];
            weighted_sum += (16 - i) * at[i];
        }
        high += 16 * low + weighted_sum;
        low += sum;
    }
    for (; at < end; at++) high += low += *at;
    return (u32)(high % ADLER_MODULUS << 16 | low % ADLER_MODULUS);
}
