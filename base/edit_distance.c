/* base/edit_distance.c - how far two words are from each other, as fingers go. */
#include "base/edit_distance.h"

#include <string.h>

#define WORD_MAX 60U
#define FAR 3U /* so many changes away is another word */

struct gn_similar gn_similar_to(const char *word)
{
    return (struct gn_similar){.word = word, .least = FAR};
}

/* How many letters must be changed, added, left out or swapped with their neighbour; FAR for long words. */
static unsigned edit_distance(const char *a, const char *b)
{
    unsigned rows[3][WORD_MAX + 1] = {0}; /* of a's last but one, last and present letter */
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

/* The beginning of a name is as near as one wrong letter. */
void gn_similar_try(struct gn_similar *s, const char *name)
{
    size_t len = strlen(s->word);
    unsigned d = edit_distance(s->word, name);
    if (len > 1 && strncmp(s->word, name, len) == 0 && d > 1)
        d = 1;
    if (d >= s->least || d >= len || (d > 1 && 2U * (size_t)d >= len)) /* half of it wrong is another word */
        return;
    s->least = d;
    s->best = name;
}
