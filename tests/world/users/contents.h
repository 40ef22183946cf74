/* tests/world/users/contents.h - generates the contents of the users' files. */
#ifndef GN_TESTS_WORLD_USERS_CONTENTS_H
#define GN_TESTS_WORLD_USERS_CONTENTS_H

#include "base/slice.h"

enum contents_style {
    CONTENTS_RANDOM,
    CONTENTS_TEXT,   /* The bytes are compressible, but no two blocks are equal. */
    CONTENTS_MIXED,  /* Runs of text, zeros and random bytes alternate, and are not aligned with blocks. */
    CONTENTS_SPARSE, /* A run of text is followed only by zeros. */
};
#define CONTENTS_STYLES "random|text|mixed|sparse"

/* The results of both functions are valid until the end of the run. */
struct gn_slice contents_generate(unsigned seed, size_t len, enum contents_style style);
/* Returns a copy of `old` with `shift` bytes inserted after its first quarter, and up to twice as many bytes removed
 * before its last quarter. Data thus moves in both directions. */
struct gn_slice contents_shift(struct gn_slice old, size_t shift);

#endif
