/* overlay/files/features.h - finds the old file whose content most resembles a new file.
 *
 * A feature is a run of 32 bytes whose rolling hash is below a threshold, so two files with common text have common
 * features. The index has about 8 MiB, and at most 16 MiB. The functions do no I/O.
 */
#ifndef GN_OVERLAY_FILES_FEATURES_H
#define GN_OVERLAY_FILES_FEATURES_H

#include "base/alloc.h"
#include "base/slice.h"

#define GN_FEATURES_FILES_MAX (UINT32_C(1) << 20U)

struct gn_features;

/* Creates an empty index for `files` old files, which have `bytes` in total. Returns NULL if memory has run out. */
struct gn_features *gn_features_new(const struct gn_alloc *alloc, uint32_t files, uint64_t bytes);
/* NULL is ignored. */
void gn_features_free(struct gn_features *f);
/* Indexes the old file with the number `file`. All calls must precede the first gn_features_find. */
void gn_features_add(struct gn_features *f, uint32_t file, struct gn_slice content);
/* Sets *file to the old file that shares the most features with `content`, and to the shorter one in a tie. Returns
 * false if no file shares enough features to repay a compression against it. */
bool gn_features_find(struct gn_features *f, uint32_t *file, struct gn_slice content);

#endif
