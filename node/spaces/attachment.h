/* node/spaces/attachment.h - lets a module of the node write and follow the entries of a reserved space.
 *
 * All functions must be called on the event loop's thread, and before gn_spaces_close.
 */
#ifndef GN_NODE_SPACES_ATTACHMENT_H
#define GN_NODE_SPACES_ATTACHMENT_H

#include "node/spaces/members/members.h"
#include "node/spaces/spaces.h"

struct gn_attachment;

/* Creates a sealed space, or joins the space of `ticket` if that is not NULL, and reserves the space with
 * `settings`. Sets `*space`. Returns the errors of gn_spaces_create and gn_spaces_join, with details in `why`. */
GN_MUST_CHECK enum gn_err gn_attachment_enter(struct gn_spaces *s, struct gn_id *space, char why[GN_API_DETAIL_MAX],
                                              const char *ticket, struct gn_slice settings);

/* Attaches to a reserved space. Returns NULL if there is no memory, or if this node is not a member. */
struct gn_attachment *gn_attachment_new(struct gn_spaces *s, const struct gn_alloc *alloc, const struct gn_id *space);
/* Frees `a`, which may be NULL. A write that is in progress continues, but its callback is not called. */
void gn_attachment_free(struct gn_attachment *a);

/* ---- Following and writing entries ---- */

/* Receives a change that is on disk. Returns false if the owner has no room, in which case the change is delivered
 * again after gn_attachment_resume. The callback must not call functions of this header. */
typedef bool (*gn_attachment_change_fn)(void *owner, const struct gn_api_kv_change *change);

/* Delivers all changes after `cursor` from the event loop, including this node's own writes. If the cursor is 0 or no
 * longer valid, delivers all entries. */
void gn_attachment_follow(struct gn_attachment *a, uint64_t cursor, gn_attachment_change_fn changed, void *owner);
void gn_attachment_unfollow(struct gn_attachment *a);
/* Continues the delivery after the owner had no room, or after an error. */
void gn_attachment_resume(struct gn_attachment *a);

/* Writes up to GN_API_KV_BATCH_MAX operations in one commit, and copies them. Calls `done` when the entries are on
 * disk or the write has failed, which may be before this function returns. Only one write may be in progress. */
void gn_attachment_write(struct gn_attachment *a, const struct gn_api_kv_operation *items, size_t len,
                         void (*done)(void *owner, enum gn_err err, const char *detail), void *owner);
/* Lets a write that is in progress continue without calling its callback. */
void gn_attachment_abandon_write(struct gn_attachment *a);

/* Returns a call with which the functions of spaces.h accept a reserved space. Its result is passed on to `call`.
 * If there is no memory, fails `call` and returns NULL. Cancelling `call` has no effect. */
struct gn_api_call *gn_attachment_proxy(struct gn_spaces *s, const struct gn_alloc *alloc, struct gn_api_call *call);

/* ---- The state of the replica ---- */

struct gn_attachment_view {
    uint64_t mark;       /* Fingerprint of the entries. Equal replicas have equal fingerprints. */
    uint64_t removed_ms; /* When a removal or revocation last ended one of this node's former writer keys, or 0. */
    bool is_owner;
    bool is_checking;  /* True if the replica may still drop entries because of a rekey or revocation. */
    bool is_removed;   /* True if a rekey has left this node out. */
    bool can_write;    /* False for a read-only member, and for a writer whose permission was revoked. */
    bool has_unread;   /* True if the replica has changes that were not delivered yet. */
    const char *fault; /* Why the replica lacks entries that a member has, or "". Valid until the next call. */
};
void gn_attachment_view(struct gn_attachment *a, struct gn_attachment_view *out);
/* Returns true while the replica's only sources may be removed members, so that its entries must not be used. */
bool gn_attachment_awaits_majority(const struct gn_attachment *a);
/* Derives the key that admits a member to the module's own streams. The key changes with each rekey. */
void gn_attachment_channel_key(const struct gn_attachment *a, uint8_t out[32]);
/* Sets the function that is called as soon as that key has changed. It must end the streams of the old key. */
void gn_attachment_on_rekey(struct gn_attachment *a, void (*rekeyed)(void *owner), void *owner);
/* Returns true if the member `id` has not learned of the last rekey. */
bool gn_attachment_lacks_rekey(const struct gn_attachment *a, const struct gn_id *id);
bool gn_attachment_refuses(const struct gn_attachment *a, const struct gn_id *peer); /* See gn_replica_refuses. */
/* Returns true if the writer key was revoked or retired. This node cannot know which devices had a retired key. */
bool gn_attachment_is_revoked(const struct gn_attachment *a, const struct gn_id *writer);
/* Returns true if `member` is not an owner, and is known to use a writer key that was not revoked. */
bool gn_attachment_is_writer(const struct gn_attachment *a, const struct gn_id *member);
/* These two functions return pointers that stay valid until the node leaves the space. */
const struct gn_kv_ticket *gn_attachment_ticket(const struct gn_attachment *a);
struct gn_members *gn_attachment_members(const struct gn_attachment *a);
/* Finds a writer by its id, by its name, or by the id of its node. Returns GN_E_NOT_FOUND, or GN_E_INVALID if several
 * writers have the name. */
GN_MUST_CHECK enum gn_err gn_attachment_find_writer(const struct gn_attachment *a, struct gn_id *out,
                                                    struct gn_slice text);

/* Returns the name in the grant of a writer key, which is empty if there is none. The text is valid until the next
 * event. */
struct gn_slice gn_attachment_writer_name(const struct gn_attachment *a, const struct gn_id *writer);

#endif
