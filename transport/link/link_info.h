/* transport/link/link_info.h - lists the established connections and their paths, for statistics. */
#ifndef GN_LINK_LINK_INFO_H
#define GN_LINK_LINK_INFO_H

#include <stddef.h>

#include "base/contact.h"
#include "base/time.h"
#include "transport/link/links.h"

struct gn_link_info {
    struct gn_contact peer; /* The peer's id and current address, which may be a relayed address. */
    bool inbound;           /* True if the peer dialled the connection. */
    bool small;             /* True if the connection carries only DHT queries. */
    gn_time_us since;       /* Time at which the connection was established. */
    gn_time_us path_since;  /* Time at which the path last changed between direct and relayed. */
    gn_time_us rtt;         /* Smoothed round-trip time, or 0 if it has not been measured. */
    gn_time_us heard_at;
};

/* Writes up to `cap` established connections to `out`, and returns the total number. A peer may have more than one
 * connection. */
size_t gn_link_info_list(const struct gn_links *l, struct gn_link_info *out, size_t cap);
/* Returns the number of established connections that are relayed, or that are direct if `relayed` is false. */
size_t gn_link_info_count(const struct gn_links *l, bool relayed);
/* Describes the connection that a new stream to `peer` would use. Returns false if no connection is established. */
bool gn_link_info_find(const struct gn_links *l, struct gn_link_info *out, const struct gn_id *peer);
/* Returns true if connection `a` is preferred to `b`. A general connection is preferred to a query-only connection.
 * Otherwise the connection that received a packet more recently wins. */
bool gn_link_info_is_better(const struct gn_link_info *a, const struct gn_link_info *b);
/* Returns the lowest round-trip time of the stream's connection, or 0 if it is unknown or the stream has ended. */
gn_time_us gn_link_info_min_rtt(const struct gn_link_stream *s);

/* Sets the function that is called for each new connection. The function must not call into the links. */
void gn_link_info_watch(struct gn_links *l, void (*on_connected)(void *owner, const struct gn_id *peer), void *owner);

struct gn_link_conn;
/* Records that the connection was established at `addr` or has migrated to `addr`. Only links.c calls this function. */
void gn_link_info_moved(struct gn_link_conn *c, const struct gn_addr *addr, gn_time_us now);

#endif
