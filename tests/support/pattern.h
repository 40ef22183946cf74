/* tests/support/pattern.h - generates large amounts of test data. Unlike a unit test, this module is optimised. */
#ifndef GN_TESTS_SUPPORT_PATTERN_H
#define GN_TESTS_SUPPORT_PATTERN_H

#include <stddef.h>
#include <stdint.h>

/* Fills `len` bytes with a pseudorandom sequence that depends only on `seed`. */
void fill_pattern(uint8_t *out, size_t len, uint32_t seed);

#endif
