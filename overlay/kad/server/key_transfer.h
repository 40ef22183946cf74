/* overlay/kad/server/key_transfer.h - fetches the records that this node should store from its neighbours.
 *
 * The nodes closest to a key change as nodes join and leave. A server therefore sends RECORDS queries to its 16
 * closest neighbours, one at a time. It queries three soon after joining, because each may be new itself, and then
 * one every few minutes. A query lists the marks of the records that are already stored, so the reply is small if
 * nothing is missing. Received records are validated like a PUT (gn_server_take).
 *
 * In Kademlia (section 2.5) the existing nodes push records to a new node. Pulling instead spares them from guessing
 * which of them should push.
 */
#ifndef GN_OVERLAY_KAD_SERVER_KEY_TRANSFER_H
#define GN_OVERLAY_KAD_SERVER_KEY_TRANSFER_H

#include <stdint.h>

#include "overlay/io.h"
#include "overlay/kad/rpc.h"
#include "overlay/msg/msg.h"

/* With 16 replicas, a node fetches the keys within this distance of its id. The unit is a tenth of the mean distance
 * between adjacent nodes. The distance exceeds the key's region, because the 17th closest node becomes a holder when
 * another node leaves. */
#define GN_KEY_TRANSFER_TENTHS 260U
/* Maximum number of records that are fetched in one key transfer. It equals the default storage quota of one subnet. */
#define GN_KEY_TRANSFER_RECORDS 1000U
#define GN_KEY_TRANSFER_SOURCES 3U    /* A new server queries this many neighbours in quick succession. */
#define GN_KEY_TRANSFER_QUERIES 1024U /* Maximum number of queries per transfer. */
#define GN_KEY_TRANSFER_DATAGRAMS 16U /* After this many queries, a transfer switches from datagrams to streams. */

struct gn_kad;
struct gn_server;
struct gn_key_transfer_run;

struct gn_key_transfer {
    struct gn_key_transfer_run *run; /* The running transfer, or NULL. */
    struct gn_server *server;        /* The server that validates and stores the received records. */
    /* A neighbour that refused a query because it did not know this node yet, and that is retried once. 0 if there
     * is none. This field holds a reference. */
    gn_book_handle again;
    uint32_t sources[GN_KEY_TRANSFER_SOURCES]; /* The last id bytes of the first `finished` sources. */
    uint8_t finished;                          /* Number of completed transfers, up to the three that follow joining. */
    uint8_t until_restart;                     /* The early attempts start again after this many changes. */
    uint8_t early;                             /* Number of early attempts that have been scheduled. */
    uint32_t received;                         /* Number of records that all transfers have received. */
};

void gn_key_transfer_init(struct gn_kad *k, struct gn_key_transfer *h, struct gn_server *server);
void gn_key_transfer_fini(struct gn_kad *k, struct gn_key_transfer *h);
/* Returns the distance from the local id within which this node should store keys. The unit is a tenth of the mean
 * distance between adjacent nodes. */
unsigned gn_key_transfer_tenths(const struct gn_kad *k);
/* Records a message from a peer. A new server of a private network or a data centre then makes several early
 * attempts, because a rollout stops the previous holders as soon as the new nodes are ready. The attempts start again
 * whenever several neighbours have joined or left. `is_change` says that the peer has just done so. */
void gn_key_transfer_note_peer(struct gn_kad *k, struct gn_key_transfer *h, const struct gn_contact *from,
                               bool is_change);
/* Schedules a transfer soon, because this node has just changed from a client to a server. */
void gn_key_transfer_note_server(struct gn_kad *k, struct gn_key_transfer *h);
/* Returns true if this node has fetched its share of the records. A server needs three
 * transfers, because many of its neighbours may be as new as the server itself. */
bool gn_key_transfer_has_fetched(const struct gn_key_transfer *h);
/* Handles GN_ALARM_KEY_TRANSFER by aborting any running transfer and starting the next. */
void gn_key_transfer_alarm(struct gn_kad *k, struct gn_key_transfer *h);
/* Handles the local store's response to a GN_REQ_KEY_TRANSFER request. */
void gn_key_transfer_stored(struct gn_kad *k, struct gn_key_transfer *h, const struct gn_store_answer *answer);
/* Handles a RECORDS query whose reply is overdue or that has timed out. */
void gn_key_transfer_stalled(struct gn_kad *k, struct gn_key_transfer *h, const struct gn_call *call);
/* Handles the reply to a RECORDS query. `reply` is NULL if the reply was invalid or the query failed. */
void gn_key_transfer_replied(struct gn_kad *k, struct gn_key_transfer *h, const struct gn_msg_reply *reply);

#endif
