/* storage/folder/row_check.h - the checksums that follow each value in the database of a folder.
 *
 * The first checksum covers only the key, so a search can verify its position without reading large values. The second
 * covers the key and the value. Both depend on the format's number, so an intact row also proves the format.
 */
#ifndef GN_STORAGE_FOLDER_ROW_CHECK_H
#define GN_STORAGE_FOLDER_ROW_CHECK_H

#include "base/slice.h"

#define GN_LMDB_FOLDER_FORMAT 2U /* Version of the on-disk format. Format 1 has no checksums. */
#define GN_ROW_CHECK_LEN 8U

uint64_t gn_row_check_compute(struct gn_slice key, struct gn_slice value);
/* These functions return true if the key or the entire row is intact. `stored` is the value with its checksums. */
bool gn_row_check_key(struct gn_slice key, struct gn_slice stored);
bool gn_row_check_all(struct gn_slice key, struct gn_slice stored);
/* Corrects one changed bit in `row`, which is a key followed by its stored value. Returns false if no single bit
 * explains the damage. The time is quadratic in `len`. */
bool gn_row_check_correct(uint8_t *row, size_t len, size_t key_len);

#endif
