/* transport/mainline/mainline.h - a read-only client of the BitTorrent Mainline DHT (BEP 5, 32, 42, 43 and 44).
 *
 * The client is a pure state machine, which only one thread may use at a time. Its owner sends the packets from
 * gn_mainline_step on the node's own UDP port, and offers received datagrams to gn_mainline_receive. After any call
 * that changes the client, the owner calls gn_mainline_step until it yields no event, and then waits for
 * gn_mainline_deadline. The client never responds to a query, and sends nothing unless the owner starts an operation.
 *
 * A target is one key in the DHT: either a signed mutable item or a swarm of announced peers. A target remembers its
 * nearest nodes, so later operations on it are cheaper than the first. It runs one operation at a time, and each
 * operation ends with exactly one GN_MAINLINE_DONE event. IPv4 and IPv6 are separate DHTs, and operations use both.
 *
 * The client sends at most 20 queries in any second. Each address receives one query a second, after a burst of three.
 * The failed lookups and writes of a target may use 1.4 MB a day after a burst. While a target exceeds that budget, its
 * operations end with GN_E_UNREACHABLE instead of starting a lookup or a write.
 */
#ifndef GN_TRANSPORT_MAINLINE_MAINLINE_H
#define GN_TRANSPORT_MAINLINE_MAINLINE_H

#include "base/addr.h"
#include "base/alloc.h"
#include "base/rng.h"
#include "base/slice.h"
#include "base/time.h"

#define GN_MAINLINE_ID 20U /* Size of a node id, a target and an info hash. */
/* Maximum size of an item's value. With this size, a `put` query still fits the minimum IPv6 MTU. */
#define GN_MAINLINE_VALUE_MAX 900U
#define GN_MAINLINE_TARGETS_MAX 64U    /* Maximum number of open targets. */
#define GN_MAINLINE_BOOTSTRAP_MAX 128U /* Maximum number of bootstrap addresses. */
#define GN_MAINLINE_PEERS_MAX 64U      /* Maximum number of peers in one result. */
#define GN_MAINLINE_SAVED_MAX 4096U    /* Maximum size of the output of gn_mainline_save. */

struct gn_mainline;
struct gn_mainline_target;

/* This node's address as Mainline nodes see it. Nodes in four different /16 (IPv6: /32) networks must agree on it. */
struct gn_mainline_address {
    struct gn_addr addr;   /* The family is GN_ADDR_NONE while the address is unknown. */
    bool ports_vary;       /* True if each node sees a different port. `addr` then has one of those ports. */
    struct gn_addr second; /* The address of a second uplink that other nodes see, or family GN_ADDR_NONE. */
    bool second_varies;    /* Works like `ports_vary` for the second uplink. */
};

/* One version of a mutable item. Its signature has been verified. */
struct gn_mainline_item {
    int64_t seq;
    struct gn_slice value;
};

enum gn_mainline_event_type {
    GN_MAINLINE_NOTHING,
    GN_MAINLINE_SEND, /* Send `packet` to `to`. */
    /* A node has returned `item` for `target`. A get reports each distinct version once, as soon as it arrives and in
     * any order. A poll or a put reports only versions that are new to the target. Concurrent writers can leave
     * different versions on different nodes, so the reader of a shared item should merge all of them. */
    GN_MAINLINE_ITEM,
    GN_MAINLINE_DONE,    /* The operation on `target` has ended with `err`. The target accepts a new operation. */
    GN_MAINLINE_ADDRESS, /* The public address of one family has become known or has changed to `address`. */
    /* No known node responds. Resolve the bootstrap hosts and call gn_mainline_set_bootstrap. This event occurs at most
     * once a minute, or every 5 s while there is no bootstrap address. The interval grows to 4 minutes. */
    GN_MAINLINE_BOOTSTRAP,
};

enum gn_mainline_op { GN_MAINLINE_GET, GN_MAINLINE_POLL, GN_MAINLINE_PUT, GN_MAINLINE_GET_PEERS, GN_MAINLINE_ANNOUNCE };

/* The pointers in an event are valid until the next call of gn_mainline_step or gn_mainline_receive, or until the
 * target is closed. The item of a GN_MAINLINE_ITEM event points into the received datagram. */
struct gn_mainline_event {
    enum gn_mainline_event_type type;
    struct gn_addr to;
    struct gn_slice packet;
    struct gn_mainline_address address;
    /* The following fields are set for GN_MAINLINE_ITEM and GN_MAINLINE_DONE. */
    struct gn_mainline_target *target;
    void *user; /* The pointer that the target was opened with. */
    enum gn_mainline_op op;
    /* For GN_MAINLINE_DONE, this is the newest version that the target has seen or stored, or all zeros. Of
     * several versions with the same sequence number, it is the version that most nodes have. */
    struct gn_mainline_item item;
    /* GN_OK, GN_E_UNREACHABLE if no suitable node responded, GN_E_TIMEOUT after 30 s, or an error that the
     * operation's function documents. */
    enum gn_err err;
    unsigned nodes;    /* Number of storing nodes that responded to a read, or that accepted a write. */
    unsigned nodes_v6; /* For an announce, the number of those nodes that have an IPv6 address. */
    /* For a read, the number of nodes that have the value of this target's latest put. Some readers lack IPv6, so only
     * IPv4 nodes count if any of them has responded. */
    unsigned copies;
    /* The public addresses that a get_peers or an announce has found at several nodes. One node can invent peers. */
    const struct gn_addr *peers;
    size_t peers_len;
};

/* Totals since the client was created. Byte counts include the IP and UDP headers. */
struct gn_mainline_stats {
    uint64_t queries, responses, timeouts;
    uint64_t errors;  /* Responses that were KRPC errors. */
    uint64_t invalid; /* Responses with an item whose key or signature was wrong. */
    uint64_t bytes_sent, bytes_received;
    uint32_t nodes; /* Current number of known responsive nodes. */
};

/* Creates a client that borrows `alloc` and `rng`. Both address families are enabled. Returns NULL if there is no
 * memory. */
struct gn_mainline *gn_mainline_new(const struct gn_alloc *alloc, struct gn_rng *rng);
/* Frees the client and all of its targets. `m` may be NULL. */
void gn_mainline_free(struct gn_mainline *m);
/* Selects the address families in which the owner can send. */
void gn_mainline_set_families(struct gn_mainline *m, bool ipv4, bool ipv6);
/* Sets the local UDP port, which lets the client correct the nodes that report it in the wrong byte order. */
void gn_mainline_set_port(struct gn_mainline *m, uint16_t port);
/* Replaces the bootstrap addresses with a copy of the first GN_MAINLINE_BOOTSTRAP_MAX of `addrs`. They are queried only
 * if no known node responds. Unlike the addresses in responses, they may be private. */
void gn_mainline_set_bootstrap(struct gn_mainline *m, const struct gn_addr *addrs, size_t len);
/* Writes the 100 nodes that responded last to `out` and returns the length, which is 0 if no node is known. */
size_t gn_mainline_save(const struct gn_mainline *m, uint8_t out[GN_MAINLINE_SAVED_MAX]);
/* Adds the nodes from the output of gn_mainline_save. Returns GN_E_VERSION for an unknown format and GN_E_MALFORMED for
 * damaged data. The client is unchanged after an error. */
GN_MUST_CHECK enum gn_err gn_mainline_load(struct gn_mainline *m, struct gn_slice saved);

/* Writes the next event to `ev`. Call repeatedly until the type is GN_MAINLINE_NOTHING. Any function except
 * gn_mainline_free may be called between two steps. */
void gn_mainline_step(struct gn_mainline *m, struct gn_mainline_event *ev, gn_time_us now);
/* Returns the time of the next step, or GN_TIME_NEVER if the client is idle. */
gn_time_us gn_mainline_deadline(const struct gn_mainline *m);
/* Returns true if `datagram` is the response to a pending query, and then sets `ev` to GN_MAINLINE_ITEM or
 * GN_MAINLINE_NOTHING. Otherwise the client is unchanged, and the datagram belongs to another protocol. A datagram that
 * does not start with 'd' is rejected immediately. */
bool gn_mainline_receive(struct gn_mainline *m, struct gn_mainline_event *ev, struct gn_slice datagram,
                         const struct gn_addr *from, gn_time_us now);

/* Returns the public address in `family`. Every response contributes to it, so the first lookup normally finds it. If
 * two networks report a different address, the client queries further nodes to confirm the change. */
struct gn_mainline_address gn_mainline_address(const struct gn_mainline *m, enum gn_addr_family family);
/* Queries a few nodes for the public address, for example after a network change. GN_MAINLINE_ADDRESS follows only if
 * the address is new. */
void gn_mainline_check_address(struct gn_mainline *m, gn_time_us now);
/* Reports that the machine's network has changed. This ends all pauses that earlier failures have caused. It also voids
 * all write tokens, including those of a running lookup, so the next put starts with a lookup. */
void gn_mainline_network_changed(struct gn_mainline *m, gn_time_us now);
/* While `is_paused` is true, polls query only the storing nodes that are known, and start no lookup. */
void gn_mainline_pause_refreshes(struct gn_mainline *m, bool is_paused);
struct gn_mainline_stats gn_mainline_stats(const struct gn_mainline *m);
/* Returns the time of the latest response, or 0. */
gn_time_us gn_mainline_responded_at(const struct gn_mainline *m);

/* Opens the mutable item, without salt, of the Ed25519 key pair that is derived from `seed`. Returns NULL if there is
 * no memory or if GN_MAINLINE_TARGETS_MAX targets are open. */
struct gn_mainline_target *gn_mainline_open_item(struct gn_mainline *m, const uint8_t seed[32], void *user);
/* Opens the swarm of `info_hash`. Returns NULL like gn_mainline_open_item. */
struct gn_mainline_target *gn_mainline_open_swarm(struct gn_mainline *m, const uint8_t info_hash[GN_MAINLINE_ID],
                                                  void *user);
/* Cancels the target's operation without an event, and frees the target. `t` may be NULL. */
void gn_mainline_close(struct gn_mainline *m, struct gn_mainline_target *t);
/* Returns the target's traffic in both directions since the previous call, or 0 if `t` is NULL. */
uint64_t gn_mainline_take_bytes(struct gn_mainline_target *t);
/* Returns true from the start of an operation until its GN_MAINLINE_DONE event. */
bool gn_mainline_is_busy(const struct gn_mainline_target *t);
/* Returns true if the target's latest lookup has found few storing nodes. Such a lookup has probably met only dead
 * nodes near the key, and a later one may find other nodes. The next put then starts with a lookup. */
bool gn_mainline_is_scarce(struct gn_mainline_target *t);

/* Each of the following functions starts an operation, which ends within 30 s. If the target is busy, the new operation
 * replaces the running one, which then has no GN_MAINLINE_DONE event. */

/* Looks up the item's nearest nodes and reads the item from them. Ends with GN_E_NOT_FOUND if none of them has it. */
void gn_mainline_get(struct gn_mainline *m, struct gn_mainline_target *t, gn_time_us now);
/* Checks `count` (1 to 4) of the item's four nearest storing nodes for a new version, in rotation. Each check is one
 * query, and a silent node is replaced with the next one. The poll performs a lookup instead if too few of the nodes
 * still respond, if IPv4 has started to work since the last lookup, and at intervals that grow to one hour. A missing
 * item is not an error. The first poll of a node after a put reads the value back. */
void gn_mainline_poll(struct gn_mainline *m, struct gn_mainline_target *t, unsigned count, gn_time_us now);

struct gn_mainline_put {
    struct gn_slice value; /* 1 to GN_MAINLINE_VALUE_MAX bytes, which are copied. */
    /* The sequence number is one more than the highest that the target has seen, but at least `seq_min`. Pass the wall
     * clock's seconds, so that the number still increases after the storing nodes have dropped the item. */
    int64_t seq_min;
    /* If true, the put fails if the item has changed since this target last read it. Otherwise it replaces any version.
     * Some nodes cannot protect a first version, or a version above INT32_MAX, so the writer must also poll the item.
     */
    bool cas;
};

/* Signs the value and stores it at the eight nearest nodes of each family. A lookup runs first unless the target has
 * had one in the last four minutes. Ends with GN_E_CONFLICT if another writer was faster at half of the nodes or more,
 * or if `cas` is set and the lookup finds an unreported version. The other nodes may still have stored the value, so
 * get the item, merge all of its versions and put it again. Ends with GN_E_REFUSED if nodes responded but none accepted
 * the value, and GN_E_LIMIT if no higher sequence number exists. Nodes keep an item for about two hours. */
void gn_mainline_put(struct gn_mainline *m, struct gn_mainline_target *t, const struct gn_mainline_put *put,
                     gn_time_us now);
/* Looks up the peers of a swarm. An empty swarm is not an error. */
void gn_mainline_get_peers(struct gn_mainline *m, struct gn_mainline_target *t, gn_time_us now);
/* Looks up the peers of a swarm, and then announces this node's public address and port (`implied_port`) to the eight
 * nearest nodes. `port` is the local port, for nodes that ignore `implied_port`. Ends with GN_E_REFUSED like a put. */
void gn_mainline_announce(struct gn_mainline *m, struct gn_mainline_target *t, uint16_t port, gn_time_us now);

#endif
