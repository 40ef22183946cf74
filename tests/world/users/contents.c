/* tests/world/users/contents.c - generates the contents of the users' files. */
#include "tests/world/users/contents.h"

#include <string.h>

#include "sim/engine/draw.h"
#include "tests/world/users/users.h"

#define RUN_WORDS 6000U /* A run contains at least one complete block of 16 KiB. */

struct gn_slice contents_generate(unsigned seed, size_t len, enum contents_style style)
{
    uint64_t *words = world_alloc(len + sizeof *words);
    for (size_t i = 0; i <= len / sizeof *words; i++) {
        const size_t run = i / RUN_WORDS;
        const uint64_t random = gn_draw_mix((uint64_t)seed << 32U | i);
        if (style == CONTENTS_RANDOM || (style == CONTENTS_MIXED && run % 3 == 2))
            words[i] = random;
        else if ((style == CONTENTS_SPARSE && run > 0) || (style == CONTENTS_MIXED && run % 3 == 1))
            words[i] = 0;
        else
            words[i] = UINT64_C(0x6161616161616161) + (random & UINT64_C(0x0303030303030303)); /* The letters a to d. */
    }
    return gn_slice_of(words, len);
}

struct gn_slice contents_shift(struct gn_slice old, size_t shift)
{
    const size_t quarter = old.len / 4, middle = old.len - 2 * quarter;
    const size_t kept = middle > 2 * shift ? middle - 2 * shift : 0;
    uint8_t *bytes = world_alloc(old.len + shift);
    memcpy(bytes, old.data, quarter);
    memset(bytes + quarter, '+', shift);
    memcpy(bytes + quarter + shift, old.data + quarter, kept);
    memcpy(bytes + quarter + shift + kept, old.data + quarter + middle, quarter);
    return gn_slice_of(bytes, 2 * quarter + shift + kept);
}
