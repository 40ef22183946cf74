/* node/folders/channel.h - a stream to one member, which sends requests for contents and collects the replies.
 *
 * All functions must be called on the event loop's thread.
 */
#ifndef GN_NODE_FOLDERS_CHANNEL_H
#define GN_NODE_FOLDERS_CHANNEL_H

#include "base/contact.h"
#include "node/folders/staging.h"

struct gn_folder_channel;

/* The callbacks must not close the channel. */
struct gn_folder_channel_owner {
    void *data;
    /* Called exactly once for each request that expects a reply. Takes `reply`, which is NULL if `err` is set. `err`
     * is GN_E_NOT_FOUND, GN_E_CHANGED or GN_E_IO if the member has refused, or GN_E_UNREACHABLE if the channel has
     * failed or was closed. */
    void (*replied)(void *token, struct gn_folder_reply *reply, enum gn_err err);
    /* Reports that the channel has opened or failed. */
    void (*changed)(void *data);
};

/* Opens a stream to `peer`. Borrows `shared`. Returns GN_E_NO_MEMORY or an error of gn_links_open. */
GN_MUST_CHECK enum gn_err gn_folder_channel_new(struct gn_folder_channel **out, struct gn_folder_shared *shared,
                                                const struct gn_contact *peer, const uint8_t seal_key[32],
                                                const struct gn_folder_channel_owner *owner);
/* Fails the unanswered requests, resets the stream and frees `c`, which may be NULL. */
void gn_folder_channel_close(struct gn_folder_channel *c);

/* Returns true if the member understands the extended protocol. The result is false before the first reply. */
bool gn_folder_channel_is_extended(const struct gn_folder_channel *c);
/* Returns the lowest round-trip time of the connection, or 0 if that time is unknown. */
gn_time_us gn_folder_channel_min_rtt(const struct gn_folder_channel *c);
/* Returns true if the channel accepts another request now. */
bool gn_folder_channel_has_room(const struct gn_folder_channel *c);
/* Sends a request. The channel must have room, unless the request is MISMATCH. `token` is passed to `replied`. */
void gn_folder_channel_send(struct gn_folder_channel *c, const struct gn_folder_wire_request *r, void *token);
/* Returns the token of the oldest unanswered request, or NULL. */
void *gn_folder_channel_oldest(struct gn_folder_channel *c);
/* Returns the flow-control credit that was withheld, if the worker threads have caught up. */
void gn_folder_channel_resume(struct gn_folder_channel *c);

enum gn_folder_channel_state {
    GN_FOLDER_CHANNEL_WORKING,
    GN_FOLDER_CHANNEL_UNUSED, /* No reply is outstanding, and the stream has ended or was idle for some seconds. */
    GN_FOLDER_CHANNEL_FAILED, /* Replies are outstanding, and the stream has ended or the member is silent. */
};
/* Checks the timeouts. Call it regularly, and close the channel unless it is working. */
enum gn_folder_channel_state gn_folder_channel_check(struct gn_folder_channel *c, gn_time_us now);

#endif
