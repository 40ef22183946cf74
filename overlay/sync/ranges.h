/* overlay/sync/ranges.h - finds the differences between two large sets by comparing sums over ever smaller ranges.
 *
 * The algorithm follows Meyer, "Range-Based Set Reconciliation", SRDS 2023, and splits a range into 16 subranges.
 * The format is specified in docs/protocol/spaces.md, "Ranges".
 *
 * Each side answers the other side's records until no record is left. No state is kept between records, and each
 * record is compared with the current contents of the set. The set may therefore change during a reconciliation, and
 * replies may be dropped. The next reconciliation finds any difference that was missed.
 *
 *   SPLIT 1 | range | 16 marks u64     a mark for the sum of each subrange, or 0 if the subrange is empty
 *   LIST  2 | range | n u8 | n items   all of the sender's items in the range: digits u32 | version 7 | mark u16
 *   WANT  3 | range                    requests all of the receiver's items in the range
 *
 * A range is encoded as `depth u8` followed by its hex digits, two per byte. The digits of an item are the eight
 * digits of its place that follow the range's digits. A mark is a short keyed hash. The key changes with each
 * reconciliation, so a hash collision does not repeat.
 */
#ifndef GN_OVERLAY_SYNC_RANGES_H
#define GN_OVERLAY_SYNC_RANGES_H

#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "base/slice.h"
#include "overlay/sync/set.h"

#define GN_RANGES_LIST_MAX 32U    /* Maximum number of items in a LIST record. A larger range is split. */
#define GN_RANGES_TASKS_MAX 384U  /* Maximum number of tasks that one record can produce. */
#define GN_RANGES_RECORD_MAX 440U /* Maximum size of a record in bytes. */

/* The action to take for a range. Actions are queued as small tasks, and the records are encoded only when they can
 * be sent. A side that cannot send can therefore keep reading, which prevents a deadlock between two busy peers. */
enum gn_ranges_act {
    GN_RANGES_ANSWER, /* The range differs. Describe the local items to the peer with gn_ranges_write. */
    GN_RANGES_WANT,   /* The peer has newer items in the range. Request them with gn_ranges_write. */
    GN_RANGES_GIVE,   /* The peer lacks the local items in the range. Send those items. */
};
struct gn_ranges_task {
    uint8_t act; /* A value of enum gn_ranges_act. */
    struct gn_sync_range range;
};
struct gn_ranges_tasks {
    struct gn_ranges_task items[GN_RANGES_TASKS_MAX];
    size_t len;
};

struct gn_ranges {
    const struct gn_sync_set *set;
    /* Key for the short hashes that are sent for ranges and items. Both sides share it, and each reconciliation uses
     * a new key. */
    uint8_t key[16];
};

/* Returns the initiator's first task, which describes the entire set. */
struct gn_ranges_task gn_ranges_begin(void);
/* Encodes the record for `task`, which must not be a GN_RANGES_GIVE task. `out` must have GN_RANGES_RECORD_MAX free
 * bytes. Returns any error from the set's callbacks. */
GN_MUST_CHECK enum gn_err gn_ranges_write(const struct gn_ranges *r, struct gn_writer *out,
                                          const struct gn_ranges_task *task);
/* Reads one record from `in` and fills `tasks` with the actions that the record requires. Returns GN_E_MALFORMED if
 * the record is invalid, or any error from the set's callbacks. */
GN_MUST_CHECK enum gn_err gn_ranges_step(const struct gn_ranges *r, struct gn_ranges_tasks *tasks,
                                         struct gn_reader *in);

#endif
