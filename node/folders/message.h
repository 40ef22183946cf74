/* node/folders/message.h - the messages between the event loop and the worker thread of a folder.
 *
 * A message has one owner at a time. A request is sent back as its own response, so a response needs no memory.
 */
#ifndef GN_NODE_FOLDERS_MESSAGE_H
#define GN_NODE_FOLDERS_MESSAGE_H

#include <string.h>

#include "base/alloc.h"
#include "base/err.h"
#include "base/id.h"
#include "base/list.h"
#include "base/slice.h"

struct gn_api_call;

enum gn_folders_message_type {
    /* Changes of the index, which the worker handles in order. */
    GN_FOLDERS_BATCH,   /* The space holds the batch `data` under `key`. `author` wrote it at the time `number`. */
    GN_FOLDERS_REMOVED, /* The batch `key` has left the space. `number` is 1 if its writer was revoked. */
    GN_FOLDERS_LOADED,  /* Every batch that the space held at the start has been sent. */
    GN_FOLDERS_MET,     /* A sync with a member has finished, and its batches have been sent. */
    /* Other inputs of the worker. */
    GN_FOLDERS_CHANGED,   /* The file at the path `data` does not have the expected content. */
    GN_FOLDERS_CHECK,     /* Look for changes that cause no event. Unless `number` is 1, a recent scan may suffice. */
    GN_FOLDERS_RESCAN,    /* Scan all paths, because an edit through a hard link or a memory mapping causes no event. */
    GN_FOLDERS_DELIVERED, /* Other members have the contents up to the counter `number`, or perhaps none if it is 0. */
    GN_FOLDERS_SURVEY,    /* Send GN_FOLDERS_UNSENT for the paths outside the selection `data`, and then set `err`. */
    /* Requests of the worker. */
    GN_FOLDERS_PUBLISH, /* Store the batch `data` under `key`. */
    GN_FOLDERS_RETRACT, /* Delete the batch `key`. */
    /* Download the content with the root `key` and the length `number`, and set `err`. `data` holds the path of the
     * staging file, a NUL, and the path of an old version or "". */
    GN_FOLDERS_FETCH,
    GN_FOLDERS_CANCEL, /* End the download of the root `key`. This request has no response. */
    /* Notifications from the worker. */
    GN_FOLDERS_SELECT, /* A selected path was moved to `data`. */
    GN_FOLDERS_GROWN,  /* The file with the root `key` has grown, and now has the root `data`. */
    /* The file `data`, with the root `key` and the length `number`, may be unsent. With the length 0, it is unsent. */
    GN_FOLDERS_UNSENT,
    GN_FOLDERS_DELETED, /* The deletion of `data` may be unsent. `number` is 1 if the space has the deletion. */
    /* Requests of the user. The worker sets `err`, and sets `number` to the number of files. */
    GN_FOLDERS_CONFIRM,
    GN_FOLDERS_VERIFY,    /* Start to read all files. */
    GN_FOLDERS_UNDELETE,  /* Cancel the held deletions. */
    GN_FOLDERS_RESTORE,   /* Restore the path `data` from the trash. `number` is a version, or 0. */
    GN_FOLDERS_TRASH,     /* Fill `data`, which is a struct gn_folders_trash_list. `number` is the minimum age. */
    GN_FOLDERS_EMPTY,     /* Delete the files at or below `data` that have been in the trash for `number` seconds. */
    GN_FOLDERS_CONFLICTS, /* Fill `data`, which is a struct gn_folders_conflict_list. */
    GN_FOLDERS_COMPARE,   /* Fill `data`, which is a struct gn_folders_comparison. */
    GN_FOLDERS_RESOLVE,   /* Keep the conflict copy `data` if `number` is 1, and otherwise its original. */
    GN_FOLDERS_REWIND,    /* Return to the state at the time `number`. `data` is a struct gn_folders_rewind. */
    GN_FOLDERS_REVERT,    /* Undo the local changes at or below `data`. */
};

/* These flags are the `number` of GN_FOLDERS_SURVEY. */
#define GN_FOLDERS_SURVEY_RECEIVED 1U /* Include received and delivered files. */
#define GN_FOLDERS_SURVEY_LEAVING 2U  /* The node will drop all paths. The selection must be empty. */

struct gn_folders_message {
    struct gn_list_node node;
    enum gn_folders_message_type type;
    enum gn_err err;
    struct gn_id key, author;
    struct gn_api_call *call; /* The user's call, which only the event loop uses. */
    uint64_t number;
    size_t len;
    alignas(uint64_t) char data[]; /* `len` bytes and a NUL. */
};

/* Creates a message with a copy of `data`, or with zeros if data.data is NULL. Free the message with gn_alloc_free.
 * Returns NULL if there is no memory. */
static inline struct gn_folders_message *gn_folders_message_new(const struct gn_alloc *alloc,
                                                                enum gn_folders_message_type type, struct gn_slice data)
{
    struct gn_folders_message *m = gn_alloc_zeroed(alloc, 1, sizeof *m + data.len + 1U);
    if (!m)
        return NULL;
    m->type = type;
    m->len = data.len;
    if (data.data && data.len > 0)
        memcpy(m->data, data.data, data.len);
    return m;
}

/* Removes and returns the first message of `list`, or returns NULL if the list is empty. */
static inline struct gn_folders_message *gn_folders_message_pop(struct gn_list *list)
{
    struct gn_list_node *n = gn_list_pop_front(list);
    return n ? GN_CONTAINER_OF(n, struct gn_folders_message, node) : NULL;
}

#endif
