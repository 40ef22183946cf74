/* node/topics/streams.h - carries gossip frames over QUIC, on one inbound and one outbound stream per peer.
 *
 * Each frame is preceded by its length as a 16-bit big-endian integer. See docs/protocol/topics.md, "Frames".
 */
#ifndef GN_NODE_TOPICS_STREAMS_H
#define GN_NODE_TOPICS_STREAMS_H

#include "base/list.h"
#include "base/map.h"
#include "node/loop/loop.h"
#include "overlay/gossip/gossip.h"
#include "transport/link/links.h"

#define GN_TOPIC_STREAMS_STALL GN_MS(2500) /* A peer that acknowledges no data for this long makes no progress. */

struct gn_topic_streams_config {
    const struct gn_alloc *alloc;
    const struct gn_log *log;
    struct gn_links *links;
    struct gn_group *group; /* The group must be closing when gn_topic_streams_close is called. */
    /* Passes a frame or a peer event to the gossip engine. The callback may send frames. If it returns GN_E_MALFORMED
     * for a frame, the stream is aborted. */
    enum gn_err (*step)(void *owner, struct gn_gossip_input *in);
    /* Reports that `peer` has sent data or refused a stream (`responded` is true), or that its stream was lost. */
    void (*on_contact)(void *owner, const struct gn_id *peer, bool responded);
    void *owner;
};

struct gn_topic_streams {
    struct gn_topic_streams_config config;
    struct gn_map outbound; /* Maps a peer id to a pointer to the outbound stream for that peer. */
    struct gn_list all, unsent;
    struct gn_alarm poll; /* Runs while a stream is full, because QUIC does not report its progress. */
    bool closing;
};

void gn_topic_streams_init(struct gn_topic_streams *set, const struct gn_topic_streams_config *config);
/* Sends the pending QUIC packets and drops all streams. The gossip engine receives no events for these streams. */
void gn_topic_streams_close(struct gn_topic_streams *set);
/* Queues a copy of `frame`, and opens a stream if necessary. A failure reaches the engine as GN_GOSSIP_IN_DOWN. */
void gn_topic_streams_send(struct gn_topic_streams *set, const struct gn_contact *to, struct gn_slice frame);
/* Passes the frames that were queued since the last flush to QUIC. */
void gn_topic_streams_flush(struct gn_topic_streams *set);
/* Ends the outbound stream to `peer` after its queued frames have been sent. */
void gn_topic_streams_finish(struct gn_topic_streams *set, const struct gn_id *peer);
/* Returns the number of peers that have not acknowledged every message that was queued for them. */
size_t gn_topic_streams_count_behind(const struct gn_topic_streams *set);
/* Returns the time at which `peer` last acknowledged data of its outbound stream, or 0. An acknowledgement is dated by
 * the first check that notices it. */
gn_time_us gn_topic_streams_progress_time(struct gn_topic_streams *set, const struct gn_id *peer);

#endif
