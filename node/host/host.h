/* node/host/host.h - one overlay on real sockets: a UDP port, sealed datagrams, QUIC, a store, and the loop between
 * them.
 *
 * Life: gn_host_new .. gn_host_close (asynchronous). Borrows loop, pool, store, log, alloc. Threads: the loop's.
 * Purity: none. `ghostnet run` has one; a benchmark has hundreds on one loop.
 *
 * It turns datagrams, stream queries, timers and commands into inputs of gn_overlay_step, and carries out the effects.
 */
#ifndef GN_NODE_HOST_HOST_H
#define GN_NODE_HOST_HOST_H

#include <stdbool.h>
#include <stdint.h>
#include <uv.h>

#include "base/alloc.h"
#include "base/contact.h"
#include "base/log.h"
#include "overlay/overlay.h"
#include "storage/store/store.h"
#include "transport/link/links.h"
#include "transport/nat/stun/nat_type.h"
#include "transport/seal/seal.h"
#include "transport/udp/demux.h"
#include "transport/udp/uv_udp.h"

#define GN_HOST_ADDRS_MAX GN_SELF_ADDRS_MAX
#define GN_HOST_OUTER_MAX GN_SELF_OUTER_MAX

struct gn_host_config {
    uv_loop_t *loop;
    struct gn_uv_udp_pool *pool;
    const struct gn_alloc *alloc;
    const struct gn_log *log;
    struct gn_store *store;
    uint8_t identity_seed[32];
    uint8_t net_id[16];
    gn_wall_s epoch;              /* see gn_seal_config */
    const struct gn_addr *listen; /* one per family at most */
    size_t listen_len;
    /* Where others reach us, whatever interfaces and peers say: told instead of all other addresses of its family. One
     * per family at most; copied. */
    const struct gn_addr *announce;
    size_t announce_len;
    struct gn_overlay_config overlay; /* `self` is filled in */
    bool links;                       /* QUIC too: large values and files */
    uint32_t connections_max;
    struct gn_budget *budget; /* of its connections; borrowed. NULL: no limits but these */
    enum gn_quic_cc congestion;
    bool hidden;                     /* see gn_seal_config: all nodes of the network must have it */
    bool stun;                       /* strangers learn how they are seen; not in a private network, which is silent */
    struct gn_host_journal *journal; /* borrowed until closed; NULL: nothing is recorded */
};

typedef void (*gn_host_op_fn)(void *data, const struct gn_op_event *event);

struct gn_host_counters {
    struct gn_os_udp_counters udp;
    struct gn_demux_counters demux;
    struct gn_quic_counters quic; /* zero without links */
    uint64_t store_commits, store_errors;
    enum gn_err store_last_error; /* of the last commit; OK again after a good one */
};

/* An observer of what the host does. Its functions must not call the host. */
struct gn_host_watcher {
    /* An operation begins; true: every hop of its lookup is wanted. */
    bool (*on_command)(void *data, const struct gn_command *command);
    void (*on_event)(void *data, enum gn_command_type type, const struct gn_op_event *event);
    void (*on_stored)(void *data, const struct gn_store_entry *entry); /* with the next commit */
    void *data;
};

/* Looks after paths that are more than an address: relays, and NATs to be opened (node/traversal). Called from the
 * loop.
 */
struct gn_host_paths {
    /* A packet of kind RELAYED or PROBE; borrowed. */
    void (*receive)(void *data, enum gn_demux_kind kind, const struct gn_udp_packet *packet);
    /* gn_host_probe was answered by this node, from there. False: that cookie is not its. */
    bool (*answered)(void *data, uint64_t cookie, const struct gn_contact *from);
    /* QUIC sends to a relayed address: see struct gn_uv_quic_config. */
    bool (*relay)(void *data, struct gn_udp_train *train, uint8_t *buf);
    void *data;
};

struct gn_budget;
struct gn_host;

/* Opens the sockets, restores the saved table. IN_USE, PERMISSION, UNSUPPORTED (address family), NO_MEMORY, SYSTEM;
 * `*failed` (may be NULL) is the address that could not be opened. After an error the loop must run once more, to close
 * what was opened. */
GN_MUST_CHECK enum gn_err gn_host_new(struct gn_host **out, struct gn_addr *failed,
                                      const struct gn_host_config *config);
/* Saves the table, says goodbye, closes. `closed` comes from the loop. */
void gn_host_close(struct gn_host *h, void (*closed)(void *data), void *data);

/* Starts an operation: command->op is chosen here and given in *op. `fn` hears its events, GN_OPEV_DONE last; never
 * from within this call. FULL: too many operations. */
GN_MUST_CHECK enum gn_err gn_host_command(struct gn_host *h, gn_op_id *op, const struct gn_command *command,
                                          gn_host_op_fn fn, void *data);
/* DONE with GN_E_CANCELLED follows. */
void gn_host_cancel(struct gn_host *h, gn_op_id op);

/* Borrows watcher until another or NULL is set. */
void gn_host_watch(struct gn_host *h, const struct gn_host_watcher *watcher);

/* Keeps the routing table now, for the next start; the overlay does it every five minutes. Errors are logged. */
void gn_host_save_table(struct gn_host *h);
/* Commits the overlay's open batch now, so that another user of the store can have a batch of its own. */
void gn_host_flush(struct gn_host *h);

/* Borrows paths until another or NULL is set. */
void gn_host_set_paths(struct gn_host *h, const struct gn_host_paths *paths);
/* A sealed PING that the overlay knows nothing of, as small as a packet can be. Errors are as good as a lost packet. */
void gn_host_probe(struct gn_host *h, uint64_t cookie, const struct gn_contact *to);
/* Sends the same PING from the second port, which leaves no state for the main port in the peer's NAT. */
void gn_host_probe_aside(struct gn_host *h, uint64_t cookie, const struct gn_contact *to);
/* A QUIC packet that came another way than from the socket. Borrows it. */
void gn_host_deliver(struct gn_host *h, const struct gn_udp_packet *packet);
/* Answers of STUN servers that were asked from our port go there. NULL: none is asked. */
void gn_host_set_stun_client(struct gn_host *h, void (*receive)(void *owner, const struct gn_udp_packet *packet),
                             void *owner);
/* What a NAT before us does with our port, as peers see it, or such servers. */
const struct gn_nat_type *gn_host_nat_type(const struct gn_host *h);
void gn_host_set_nat_mapping(struct gn_host *h, enum gn_nat_mapping mapping, const struct gn_addr *seen);
/* Nothing that we send leaves this machine, or its LAN. */
bool gn_host_is_local(const struct gn_host *h);
/* The port, for packets of other protocols. */
struct gn_uv_udp *gn_host_udp(const struct gn_host *h);

const struct gn_id *gn_host_id(const struct gn_host *h);
/* As bound, real ports. Returns how many. */
size_t gn_host_listen(const struct gn_host *h, struct gn_addr out[2]);
/* Fills `out` with the addresses to hand out, best first, and returns their number. Links, tickets, records and the API
 * all use this list. Announced addresses are first and replace all others of their family. The proved, observed and
 * interface addresses follow in the order of gn_addrs_order (node/host/addrs.h). */
size_t gn_host_addrs(const struct gn_host *h, struct gn_addr out[GN_HOST_ADDRS_MAX]);
/* Fills `out` with the peer's address in the routing table. Returns false if the peer is not in the table. */
bool gn_host_table_addr(const struct gn_host *h, struct gn_addr *out, const struct gn_id *peer);
/* Does an interface have it? The port does not count. */
bool gn_host_is_own_ip(const struct gn_host *h, const struct gn_addr *addr);

/* Packets for this address are led to our port: by a router that maps it, say. Other nodes are asked to dial it, and
 * once they got through (gn_host_is_proved) it is told to others and makes us a server. The same address again changes
 * nothing. After a change of the network it is proved anew; withdraw it when it ends. INVALID: it is private or
 * unusable, or we are on a network without a way out. FULL: GN_HOST_OUTER_MAX are known. */
GN_MUST_CHECK enum gn_err gn_host_offer_addr(struct gn_host *h, const struct gn_addr *addr);
void gn_host_withdraw_addr(struct gn_host *h, const struct gn_addr *addr);
bool gn_host_is_proved(const struct gn_host *h, const struct gn_addr *addr);
/* A packet that is no query of the overlay went to this address, a punch say, or came from there: when it dials us that
 * does not prove that strangers could. QUIC is noted by the host itself. */
void gn_host_note_sent(struct gn_host *h, const struct gn_addr *addr);
struct gn_overlay *gn_host_overlay(struct gn_host *h); /* to look in */
struct gn_links *gn_host_links(struct gn_host *h);     /* NULL without */
void gn_host_counters(const struct gn_host *h, struct gn_host_counters *out);
const struct gn_seal_counters *gn_host_seal_counters(const struct gn_host *h);
/* What peers say of this machine's clock. */
void gn_host_time(struct gn_host *h, struct gn_seal_time *out);
/* The time that others understand, for what is sent to them: the network's when this machine's clock is known to be
 * wrong. */
gn_wall_s gn_host_wall(struct gn_host *h);
/* A time that is over by every clock that may be right, for removing what has expired: neither a wrong one of ours nor
 * peers that lie shall empty a store. 0 for some minutes after a start, until a peer has told the time. */
gn_wall_s gn_host_wall_past(struct gn_host *h);
/* This machine's clock was set: what depends on it is looked at now. */
void gn_host_clock_changed(struct gn_host *h);
/* Addresses, routes, or a resume: opens the sockets again where needed, new keys, pings the table. */
void gn_host_network_changed(struct gn_host *h);
/* Counts the changes of the network, for modules that check for them periodically. */
uint64_t gn_host_network_changes(const struct gn_host *h);

#endif
