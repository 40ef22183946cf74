/* storage/store/commit_pace.h - how soon the next commit of a store may follow.
 *
 * Life: plain calls. Threads: any. Purity: pure.
 *
 * A commit waits for the disk. Writes that arrive meanwhile, and for a while after it, share the next one: so a slow
 * disk takes a fifth of a loop's time, not all of it.
 */
#ifndef GN_STORAGE_STORE_COMMIT_PACE_H
#define GN_STORAGE_STORE_COMMIT_PACE_H

#include "base/time.h"

#define GN_COMMIT_PACE_MAX GN_MS(50)

/* After a commit that took t the next one waits 4 t, at most GN_COMMIT_PACE_MAX. */
static inline gn_time_us gn_commit_pace_next(gn_time_us began, gn_time_us ended)
{
    return gn_time_add(ended, gn_time_min(gn_time_sub(ended, began) * 4U, GN_COMMIT_PACE_MAX));
}

#endif
