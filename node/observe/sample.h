/* node/observe/sample.h - samples the routing table and the connections for the peer history. */
#ifndef GN_NODE_OBSERVE_SAMPLE_H
#define GN_NODE_OBSERVE_SAMPLE_H

struct gn_host;
struct gn_peer_history;

/* Adds the host's current peers to the history. The sample is skipped if memory runs out. */
void gn_peer_history_observe(struct gn_peer_history *h, struct gn_host *host);

#endif
