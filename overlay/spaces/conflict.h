/* overlay/spaces/conflict.h - decides whether two writes of a key are concurrent, and encodes the losing write.
 *
 * An entry of format 2 has a version vector, `seen`, with the last version of its key that its author had seen from
 * each author. Each write of an author must descend from that author's earlier writes of the key. A node therefore
 * changes its author in each run, because it may have been restored, and after a write has lost. An item with the
 * author GN_KV_ANY_AUTHOR replaces history that is unknown or does not fit. The rules are specified in
 * docs/protocol/spaces.md, "Conflicts".
 */
#ifndef GN_OVERLAY_SPACES_CONFLICT_H
#define GN_OVERLAY_SPACES_CONFLICT_H

#include "overlay/spaces/entry.h"

#define GN_KV_ANY_AUTHOR 0U
#define GN_KV_RUN_BITS UINT64_C(0xfffffe) /* The bits of an author that differ between the runs of one node. */

/* Returns an author for a node's writes to a space. The result is odd, and does not depend on the writer key. */
uint64_t gn_kv_conflict_author(const struct gn_id *space, const struct gn_id *node, const struct gn_crypto *crypto);

static inline bool gn_kv_conflict_is_same_node(uint64_t author, uint64_t other)
{
    return ((author ^ other) & ~GN_KV_RUN_BITS) == 0;
}

/* Returns the author of `e`, or GN_KV_ANY_AUTHOR for an entry of format 1, which names no node. */
static inline uint64_t gn_kv_conflict_author_of(const struct gn_kv_entry *e)
{
    return e->is_grouped ? e->author : GN_KV_ANY_AUTHOR;
}

/* Fills e->seen for a write that replaces `stored`, which may be NULL. */
void gn_kv_conflict_inherit(struct gn_kv_entry *e, const struct gn_kv_entry *stored);
/* Adds as many losing writes to e->seen as fit, so that other members remove those conflicts. */
void gn_kv_conflict_resolve(struct gn_kv_entry *e, const struct gn_kv_seen *losers, size_t len);
/* Returns true if e->seen contains exactly this write, which means that the author of `e` replaced it knowingly. */
bool gn_kv_conflict_is_resolved(const struct gn_kv_entry *e, struct gn_kv_seen loser);
/* Returns true if both entries are the same write, which may have been signed again. */
bool gn_kv_conflict_is_same_write(const struct gn_kv_entry *a, const struct gn_kv_entry *b);

enum gn_kv_order {
    GN_KV_SEEN,       /* The winner has replaced the loser knowingly, or both entries lack a history (format 1). */
    GN_KV_UNCERTAIN,  /* The winner's history is incomplete. */
    GN_KV_CONCURRENT, /* The winner's author had not seen the loser. */
};
enum gn_kv_order gn_kv_conflict_order(const struct gn_kv_entry *loser, const struct gn_kv_entry *winner);
/* Returns true if the two entries have different effects unless their values are equal. The caller compares the values,
 * because they may be encrypted. */
bool gn_kv_conflict_has_effect(const struct gn_kv_entry *loser, const struct gn_kv_entry *winner, gn_wall_s wall);
/* Returns true if `e` has the version that a renewal gets (write.h). An ordinary write of 0.2.0 can have that version
 * too. Does not use the slices of `e`. */
bool gn_kv_conflict_may_be_renewal(const struct gn_kv_entry *e);
/* These two functions mark a write that has depended on a condition, and find that mark. The mark replaces the first
 * bytes of the salt, which members of 0.8.0 ignore. */
void gn_kv_conflict_mark_conditional(struct gn_kv_entry *e);
bool gn_kv_conflict_is_conditional(const struct gn_kv_entry *e);
/* Marks `e` as a renewal of `stored`. The value stays the same, so a conditional entry passes on its mark. Any other
 * renewal counts the renewals since the value was written. */
void gn_kv_conflict_mark_renewal(struct gn_kv_entry *e, const struct gn_kv_entry *stored);
/* Returns true if `loser` has only renewed a value that the winner's author had seen, so that no value is lost. */
bool gn_kv_conflict_is_lost_renewal(const struct gn_kv_entry *loser, const struct gn_kv_entry *winner);
/* Returns true if equal values would make the two entries equivalent. */
bool gn_kv_conflict_depends_on_values(const struct gn_kv_entry *loser, const struct gn_kv_entry *winner);

/* These numbers are stored on disk. */
enum gn_kv_loser_state {
    GN_KV_LOSER_KEPT = 0,      /* The number 1 is not written, and has the same meaning. */
    GN_KV_LOSER_DISMISSED = 2, /* Only the version remains, so that a duplicate of the entry is not listed again. */
};

/* The local record of a losing write:
 *
 *   format 1 u8 | state u8 | version u64 | the encoded entry, unless the state is GN_KV_LOSER_DISMISSED
 */
struct gn_kv_loser {
    enum gn_kv_loser_state state;
    uint64_t version;
    struct gn_kv_entry entry; /* All zero if the conflict is dismissed. */
};
#define GN_KV_LOSER_FIXED 10U

/* Writes GN_KV_LOSER_FIXED + loser->entry.bytes.len bytes to `out`, and returns them. */
struct gn_slice gn_kv_loser_encode(uint8_t *out, const struct gn_kv_loser *loser);
/* Decodes a record, which borrows `bytes`. Returns GN_E_MALFORMED, or GN_E_VERSION if a format is unknown. */
GN_MUST_CHECK enum gn_err gn_kv_loser_decode(struct gn_kv_loser *out, struct gn_slice bytes);

#endif
