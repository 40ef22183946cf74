/* node/folders/pull.h - builds verified staging files from the data of other members and from old versions.
 *
 * A node has one puller, to which each folder is attached. The members are asked in turn, starting with the one that
 * is expected to deliver first. Blocks that the staging file or
 * the old version already has are verified and reused, so an interrupted transfer resumes if the owner keeps its
 * staging file and uses the same name again. All functions must be called on the event loop's thread.
 */
#ifndef GN_NODE_FOLDERS_PULL_H
#define GN_NODE_FOLDERS_PULL_H

#include "base/contact.h"
#include "node/folders/content.h"

/* Maximum number of unfinished requests of one folder. Small files need thousands of them to fill a distant path. */
#define GN_FOLDER_PULL_WANTS_MAX 4096U
#define GN_FOLDER_PULL_MEMBERS_MAX 64U /* Maximum number of members that are asked for one content. */

struct gn_folder_puller;
struct gn_folder_pull;

struct gn_folder_pull_want {
    uint64_t tag; /* The owner's number for this request, which must be unique among the unfinished requests. */
    struct gn_merkle_hash root;
    uint64_t length;     /* Must not be 0. */
    struct gn_id author; /* The member that published the content, or all zeros if the author is unknown. */
    /* Path of the file to build, which is created with mode 0600. Its parent folder must exist. No other unfinished
     * request may use the same path. If the path is "", the request only asks whether a member has the content. */
    const char *staging;
    const char *old; /* Path of an earlier version whose blocks may be reused, or NULL. */
};

enum gn_folder_pull_outcome {
    /* The staging file is complete, verified and closed. The owner must still sync it. */
    GN_FOLDER_PULL_STAGED,
    /* No member delivered the content. The owner decides when to try again. `err` is GN_E_CHANGED if a member's
     * file no longer has this content, GN_E_IO if a member could not read its file, GN_E_NOT_FOUND if even the author
     * has denied having the content, and otherwise GN_E_UNREACHABLE. */
    GN_FOLDER_PULL_UNAVAILABLE,
    /* The staging file could not be written. `err` is a system error such as GN_E_NO_SPACE. */
    GN_FOLDER_PULL_FAILED,
};

/* The callbacks run from the event loop, never from inside a function of this header. They receive copies->data. */
struct gn_folder_pull_owner {
    /* Fills `out` with up to `max` members that are probably reachable, and returns their number. Their addresses are
     * only hints. The callback must not call functions of this header. */
    size_t (*members)(void *data, struct gn_contact *out, size_t max);
    /* Reports the end of a request. The callback may add and cancel requests, and may detach the folder. */
    void (*done)(void *data, uint64_t tag, enum gn_folder_pull_outcome outcome, enum gn_err err);
};

/* Creates the puller. Returns GN_E_NO_MEMORY on failure. */
GN_MUST_CHECK enum gn_err gn_folder_puller_new(struct gn_folder_puller **out, const struct gn_folder_transfer_env *env);
/* Stops the puller. When its jobs have finished, frees the puller and calls `closed` from the event loop. Every
 * folder must have been detached. */
void gn_folder_puller_close(struct gn_folder_puller *puller, void (*closed)(void *data), void *data);

/* Prepares to fetch for a folder. Copies `owner`, and does not use the callbacks of `copies`. Returns GN_E_NO_MEMORY on
 * failure. */
GN_MUST_CHECK enum gn_err gn_folder_pull_attach(struct gn_folder_pull **out, struct gn_folder_puller *puller,
                                                const struct gn_folder_copies *copies,
                                                const struct gn_folder_pull_owner *owner);
/* Cancels all requests and frees `pull`, which may be NULL. No callback runs afterwards. */
void gn_folder_pull_detach(struct gn_folder_pull *pull);

/* Starts a request, and copies `want` with its paths. Returns GN_E_FULL if GN_FOLDER_PULL_WANTS_MAX requests are
 * unfinished, GN_E_EXISTS if the tag is in use, GN_E_INVALID if the content is empty, GN_E_LIMIT if the content or a
 * path is too long, or GN_E_NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_folder_pull_add(struct gn_folder_pull *pull, const struct gn_folder_pull_want *want);
/* Cancels a request without calling `done`. The staging file may remain. Does nothing if the tag is unknown. */
void gn_folder_pull_cancel(struct gn_folder_pull *pull, uint64_t tag);
/* Returns the number of bytes of content and hashes that were received since the folder was attached. */
uint64_t gn_folder_pull_bytes(const struct gn_folder_pull *pull);

#endif
