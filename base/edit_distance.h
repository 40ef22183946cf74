/* base/edit_distance.h - finds the name that is closest to a mistyped word, for "did you mean" suggestions.
 *
 *     struct gn_similar s = gn_similar_to("stauts");
 *     for (...) gn_similar_try(&s, names[i]);
 *     s.best    // "status", or NULL if no name is close
 *
 * The struct borrows the word and the names.
 */
#ifndef GN_BASE_EDIT_DISTANCE_H
#define GN_BASE_EDIT_DISTANCE_H

struct gn_similar {
    const char *word; /* The mistyped word. */
    const char *best; /* The closest name so far, or NULL if no name is close enough. */
    unsigned least;   /* Edit distance between `word` and `best`. */
};

struct gn_similar gn_similar_to(const char *word);
void gn_similar_try(struct gn_similar *s, const char *name);

#endif
