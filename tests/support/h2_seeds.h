/* tests/support/h2_seeds.h - generates fuzz seeds with each frame type of HTTP/2. */
#ifndef GN_TESTS_SUPPORT_H2_SEEDS_H
#define GN_TESTS_SUPPORT_H2_SEEDS_H

#include "base/slice.h"

/* Adds one seed of fuzz_seeds.h for each frame type. A seed has the byte `first`, a HEADERS frame with the header block
 * `head` on stream 1, the frame, and the end of that stream. */
void h2_seeds_add(unsigned first, struct gn_slice head);

#endif
