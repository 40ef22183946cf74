/* overlay/files/samples.h - a sparse index of a large file, which shows where the data of its next version was.
 *
 * A rolling hash of 64 bytes selects the samples, so they move with the data. A sample that occurs twice is ignored.
 * The index has at most 8 MiB, so the samples of a file above 1 GiB are further apart. The functions do no I/O.
 */
#ifndef GN_OVERLAY_FILES_SAMPLES_H
#define GN_OVERLAY_FILES_SAMPLES_H

#include "base/alloc.h"
#include "base/slice.h"

struct gn_samples;

/* A sample of the new data that the indexed file has too. */
struct gn_sample_match {
    size_t at;     /* The offset in the new data. */
    int64_t start; /* The offset in the file at which the new data would start, if all of it had moved together. */
};

/* Creates an empty index for a file of at most 2^44 bytes. Returns NULL if memory has run out. */
struct gn_samples *gn_samples_new(const struct gn_alloc *alloc, uint64_t length);
/* NULL is ignored. */
void gn_samples_free(struct gn_samples *s);
/* Indexes the next bytes of the file. */
void gn_samples_add(struct gn_samples *s, struct gn_slice bytes);
/* Returns the number of bytes that have been indexed. */
uint64_t gn_samples_position(const struct gn_samples *s);
/* Fills `out` with the first `cap` matches of `bytes` in ascending order, and returns their number. */
size_t gn_samples_match(const struct gn_samples *s, struct gn_sample_match *out, size_t cap, struct gn_slice bytes);

#endif
