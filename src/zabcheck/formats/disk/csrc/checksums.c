/* Adler-32, as in zlib, whose headers a build would otherwise need. */
#include "disk.h"

#define ADLER_MODULUS 65521u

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
