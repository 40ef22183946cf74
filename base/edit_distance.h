/* base/edit_distance.h - the nearest of some names for a word that is mistyped.
 *
 * Life: the caller's struct; names are borrowed. Threads: any. Purity: pure.
 *
 *     struct gn_similar s = gn_similar_to("stauts");
 *     for (...) gn_similar_try(&s, names[i]);
 *     s.best                                       // "status", or NULL when none is close
 */
#ifndef GN_BASE_EDIT_DISTANCE_H
#define GN_BASE_EDIT_DISTANCE_H

struct gn_similar {
    const char *word; /* borrowed */
    const char *best; /* NULL: none is close */
    unsigned least;   /* changes between them */
};

struct gn_similar gn_similar_to(const char *word);
void gn_similar_try(struct gn_similar *s, const char *name);

#endif
