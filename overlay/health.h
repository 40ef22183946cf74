/* overlay/health.h - reports how well a node's DHT reaches its peers. */
#ifndef GN_OVERLAY_HEALTH_H
#define GN_OVERLAY_HEALTH_H

#include "overlay/overlay.h"

struct gn_overlay_health {
    size_t responding;      /* Number of peers in the routing table whose latest query did not time out. */
    size_t notices_pending; /* Number of LEAVING notices that await a reply. */
    size_t unreached;       /* Number of silent nodes that peers named in the latest complete lookup. */
    bool is_cut_off; /* More than five nodes are unreached, and they are at least a third of the known servers. */
    /* The routing table is not empty, but every peer in it has timed out, or no peer has replied since a lookup
     * failed. */
    bool isolated;
    bool may_serve;   /* The node stores records for other machines, or may start to do so. */
    bool has_fetched; /* The node has fetched its share of the records from the peers that it knows. */
    uint32_t records_fetched;
    uint32_t declined;    /* Number of times that a supposed server has turned out to be a client. */
    bool is_private;      /* Every peer is in this node's private network (overlay/kad/reach/probe.h). */
    bool is_untranslated; /* No NAT separates this node from the peers outside its own IPv4 network. */
    bool is_narrow;       /* The limits per subnet are relaxed (overlay/kad/table/table.h). */
    gn_time_us heard_at;  /* Time of the latest reply from any peer, rounded down to a second. */
};

void gn_overlay_health(const struct gn_overlay *o, struct gn_overlay_health *out);
/* Returns a counter of the peers that have announced their departure. The counter wraps around. */
unsigned gn_overlay_departures(const struct gn_overlay *o);

#endif
