/* storage/blob/sha256_pair.h - SHA-256 (FIPS 180-4) of two messages of one length at once, with the processor's
 * instructions.
 *
 * Life: plain calls. Threads: any. Purity: pure (asks the processor what it can, nothing else).
 * A SHA instruction gives its result after four cycles and the next can start after two: one message leaves half of the
 * unit idle, two fill it (docs/design/storage-and-files.md). Not constant time in `len`, which is no secret here.
 */
#ifndef GN_STORAGE_BLOB_SHA256_PAIR_H
#define GN_STORAGE_BLOB_SHA256_PAIR_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Does this processor have the instructions? Slow where a hypervisor answers (13 us measured): ask once and keep it. */
bool gn_sha256_pair_supported(void);
/* Fills both digests. len: a multiple of 64 (GN_CHECKed). Only where gn_sha256_pair_supported. */
void gn_sha256_pair(uint8_t out_a[32], uint8_t out_b[32], const uint8_t *a, const uint8_t *b, size_t len);

#endif
