/* sim/testbed/cities.c - decodes the table of round-trip times between cities. */
#include "sim/testbed/cities.h"

#include <stddef.h>

#include "base/check.h"

/* Decodes a base-64 digit with a table lookup on its upper four bits, which avoids unpredictable branches. */
static uint32_t base64_digit(char c)
{
    static const int8_t offsets[8] = {0, 0, 62 - '+', 52 - '0', -'A', -'A', 26 - 'a', 26 - 'a'};

    return (uint32_t)(c + offsets[(unsigned)c >> 4U & 7U] - (c == '-'));
}

gn_time_us gn_cities_rtt(uint32_t a, uint32_t b)
{
    GN_CHECK(a < GN_CITIES && b < GN_CITIES);
    if (a == b) {
        return 0;
    }
    const uint32_t row = a > b ? a : b, column = a + b - row; /* This form needs no branch. */
    const char *pair = gn_cities_table[row] + (size_t)column * 2U;
    return (gn_time_us)(base64_digit(pair[0]) * 64U + base64_digit(pair[1])) * 125U;
}
