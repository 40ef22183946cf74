/* node/mainline/presence.h - keeps connections to the members of a private network that has no public node.
 *
 * Such members cannot form a DHT, because none of them is reachable. A stream that carries one byte every 15 s keeps
 * the hole between two members open. A member that turns out to be a DHT server becomes a bootstrap node.
 */
#ifndef GN_NODE_MAINLINE_PRESENCE_H
#define GN_NODE_MAINLINE_PRESENCE_H

#include "node/host/host.h"
#include "node/loop/loop.h"
#include "transport/link/link_admission.h"

/* Maximum number of streams in each direction. Further streams are not opened, or are rejected. */
#define GN_PRESENCE_MAX 32U

struct gn_presence;

struct gn_presence_stream {
    struct gn_presence *all;
    struct gn_link_stream *stream; /* NULL if this entry is unused. */
    struct gn_id peer;
    bool has_opened; /* This node has opened the stream, and the connection was established. */
    bool has_joined; /* This node has used the member as a bootstrap peer. */
};

struct gn_presence {
    struct gn_host *host;
    bool is_declared; /* The settings state that the node is reachable. */
    struct gn_alarm alarm;
    struct gn_link_admission admission;
    struct gn_presence_stream streams[2U * GN_PRESENCE_MAX]; /* The first half has the outbound streams. */
};

/* Starts to accept streams. The caller has zeroed `p`. */
void gn_presence_init(struct gn_presence *p, struct gn_host *host, struct gn_group *group, bool is_declared);
/* Dials the member, unless a stream to or from it exists. */
void gn_presence_add(struct gn_presence *p, const struct gn_id *peer);
/* Writes up to `cap` connected members to `out`, and returns their number. */
size_t gn_presence_list(const struct gn_presence *p, struct gn_contact *out, size_t cap);
void gn_presence_fini(struct gn_presence *p); /* Also accepts a zeroed struct. */

#endif
