/* base/edit_distance.c - finds similar names by Damerau-Levenshtein distance. */
#include "base/edit_distance.h"

#include <string.h>

#define WORD_MAX 60U
#define FAR 3U /* A name at this edit distance or more is never suggested. */

struct gn_similar gn_similar_to(const char *word)
{
    return (struct gn_similar){.word = word, .least = FAR};
}

/* Returns the number of substitutions, insertions, deletions and adjacent swaps that turn `a` into `b`. Returns FAR
 * if either word is longer than WORD_MAX. */
static unsigned edit_distance(const char *a, const char *b)
{
    unsigned rows[3][WORD_MAX + 1] = {0}; /* The last three rows of the distance matrix, used in rotation. */
    size_t a_len = strlen(a), b_len = strlen(b);
    if (a_len > WORD_MAX || b_len > WORD_MAX)
        return FAR;
    for (size_t j = 0; j <= b_len; j++)
        rows[0][j] = (unsigned)j;
    for (size_t i = 1; i <= a_len; i++) {
        unsigned *now = rows[i % 3];
        const unsigned *last = rows[(i + 2) % 3], *before = rows[(i + 1) % 3];
        now[0] = (unsigned)i;
        for (size_t j = 1; j <= b_len; j++) {
            unsigned best = last[j - 1] + (a[i - 1] != b[j - 1]);
            best = last[j] + 1 < best ? last[j] + 1 : best;
            best = now[j - 1] + 1 < best ? now[j - 1] + 1 : best;
            if (i > 1 && j > 1 && a[i - 1] == b[j - 2] && a[i - 2] == b[j - 1] && before[j - 2] + 1 < best)
                best = before[j - 2] + 1;
            now[j] = best;
        }
    }
    return rows[a_len % 3][b_len];
}

/* A word that is a prefix of `name` counts as one edit away from it. */
void gn_similar_try(struct gn_similar *s, const char *name)
{
    size_t len = strlen(s->word);
    unsigned d = edit_distance(s->word, name);
    if (len > 1 && strncmp(s->word, name, len) == 0 && d > 1)
        d = 1;
    /* Reject the name if it is no closer than the best so far, or if at least half of the word would have to change. */
    if (d >= s->least || d >= len || (d > 1 && 2U * (size_t)d >= len))
        return;
    s->least = d;
    s->best = name;
}
