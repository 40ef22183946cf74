/* storage/store/commit_pace.h - limits how often a store commits.
 *
 * A commit blocks the event loop until the disk has synced. A pause after each commit lets many writes share the
 * next commit, so that commits take about a fifth of the loop's time instead of all of it.
 */
#ifndef GN_STORAGE_STORE_COMMIT_PACE_H
#define GN_STORAGE_STORE_COMMIT_PACE_H

#include "base/time.h"

#define GN_COMMIT_PACE_MAX GN_MS(50)

/* Returns the earliest time for the next commit. The pause is four times the duration of the last commit, and at
 * most GN_COMMIT_PACE_MAX. */
static inline gn_time_us gn_commit_pace_next(gn_time_us began, gn_time_us ended)
{
    return gn_time_add(ended, gn_time_min(gn_time_sub(ended, began) * 4U, GN_COMMIT_PACE_MAX));
}

#endif
