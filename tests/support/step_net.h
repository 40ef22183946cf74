/* tests/support/step_net.h - a network of overlays in one process under virtual time: real codec, real tables, a cheap
 * but honest crypto, a store in memory, links with latency and loss, nodes that die or lie.
 *
 * Life: step_net_new .. step_net_free. Threads: one. Purity: pure; everything follows from the seed.
 */
#ifndef GN_TESTS_SUPPORT_STEP_NET_H
#define GN_TESTS_SUPPORT_STEP_NET_H

#include <stddef.h>
#include <stdint.h>

#include "overlay/io.h"
#include "overlay/overlay.h"

#define STEP_NET_NODES_MAX 512
#define STEP_NET_OPS_MAX 8192
#define STEP_NET_OWNERS_MAX 4

struct step_net_config {
    uint64_t seed;
    unsigned nodes;
    gn_time_us latency_min_us; /* one way; each pair has its own, 0 = 5 ms */
    gn_time_us latency_max_us; /* 0 = 100 ms */
    unsigned jitter_percent;   /* of each packet's latency; 0 = none */
    unsigned loss_percent;     /* of datagrams */
    bool local;                /* all on 127.0.0.1 with allow_private */
    enum gn_overlay_mode mode; /* of a local network; the nodes of a public one are servers */
    unsigned first_auto;       /* in a public network: nodes from this one on are AUTO; 0 = none */
    bool shared_book;          /* one contact book for all */
    uint64_t fail_at;          /* the n-th allocation of node `fail_node` fails; 0 = none */
    unsigned fail_node;
    unsigned one_subnet;    /* This many of the first nodes share one public /24, or one /64 with `ipv6`. */
    bool is_subnet_private; /* That subnet is private instead, and is routed without NAT. A bootstrap name lists all
                               nodes. */
    bool is_one_host;       /* The nodes of that subnet share one IP address. */
    bool ipv6;
    bool has_network_key;
    uint32_t keys_per_group_max, providers_per_key_max;
    unsigned first_client;    /* If not 0, the nodes from this one on are DHT clients. */
    gn_time_us store_us;      /* how long a store takes */
    const struct gn_log *log; /* The log of all nodes, or NULL. */
};

enum step_net_lie {
    STEP_NET_HONEST,
    STEP_NET_FALSE_CONTACTS, /* names nodes that do not exist, close to the target */
    STEP_NET_FALSE_RECORDS,  /* answers every GET with a wrong record */
    STEP_NET_GARBAGE,        /* answers with random bytes */
    STEP_NET_SWAPPED,        /* gives true ids with false addresses */
    STEP_NET_WITHOUT_PAGES,  /* The node ignores the position in GET_PROVIDERS. */
    STEP_NET_ENDLESS_PAGES,  /* Each page of providers is empty, and promises another. */
};

/* What an operation told. */
struct step_net_op {
    bool done;
    enum gn_err err;
    unsigned node;
    unsigned records;
    uint8_t *record; /* the last one, owned by the net */
    size_t record_len;
    struct gn_id owners[STEP_NET_OWNERS_MAX]; /* The owners of the first records. */
    unsigned stored, conflicts, stored_events;
    unsigned queries, answers, timeouts, hops_max;
    gn_time_us started, elapsed_us, rtt_us, deadline;
    struct gn_contact closest[16];
    size_t closest_len;
    struct gn_publish_round round;
    struct gn_provider_cursor cursor;
    uint64_t owned_by[STEP_NET_NODES_MAX / 64]; /* Bit n is set if node n has signed a reported record. */
    unsigned hops;                              /* GN_OPEV_HOP events */
    unsigned asked_twice;                       /* the same id at the same address, without the reason GN_HOP_RETRY */
    unsigned hop_status[8];
    struct gn_contact asked[128];
    unsigned asked_len;
};

struct step_net;

struct step_net *step_net_new(const struct step_net_config *config);
void step_net_free(struct step_net *n);

/* Creates node i (they exist from the start unless fail_at made that impossible). False: out of memory. */
bool step_net_is_up(const struct step_net *n, unsigned node);
struct gn_overlay *step_net_overlay(struct step_net *n, unsigned node);
struct gn_contact step_net_contact(const struct step_net *n, unsigned node);
gn_time_us step_net_now(const struct step_net *n);
gn_wall_s step_net_wall(const struct step_net *n);
/* The node's crypto, for encoding and checking records as it would. */
void step_net_crypto(const struct step_net *n, unsigned node, struct gn_crypto *out);
void step_net_set_store_delay(struct step_net *n, gn_time_us delay_us);
/* Bytes that the node has allocated now, and how often it has allocated. */
size_t step_net_bytes(const struct step_net *n, unsigned node);
uint64_t step_net_allocs(const struct step_net *n, unsigned node);
/* Contacts in the shared book. */
uint32_t step_net_book_len(const struct step_net *n);
/* Did the planned allocation failure happen? */
bool step_net_failed(const struct step_net *n);
/* A hash of everything that every node emitted, with time and order. */
uint64_t step_net_hash(const struct step_net *n);
uint64_t step_net_queries(const struct step_net *n);         /* datagram and stream queries sent by all */
uint64_t step_net_queries_to_dead(const struct step_net *n); /* of all, to addresses where no node is */
uint64_t step_net_soft_errors(const struct step_net *n);     /* steps that returned NO_MEMORY */

void step_net_kill(struct step_net *n, unsigned node);                     /* gone, with everything but its store */
void step_net_leave(struct step_net *n, unsigned node);                    /* the same, in an orderly way */
bool step_net_restart(struct step_net *n, unsigned node, bool with_table); /* anew: the same id, and its saved table */
void step_net_mute(struct step_net *n, unsigned node, bool mute);          /* packets to and from it are lost */
void step_net_part(struct step_net *n, unsigned node, unsigned part);      /* only nodes of one part reach each other */
void step_net_lie(struct step_net *n, unsigned node, enum step_net_lie what);
void step_net_set_loss(struct step_net *n, unsigned percent);
void step_net_slow_down(struct step_net *n, unsigned node, gn_time_us extra_us); /* its answers take longer */
/* As behind a strict NAT: answers reach it, queries do not. */
void step_net_block_queries(struct step_net *n, unsigned node, bool block);
/* Makes the node publish only a private address, like a node behind a NAT that has not learned its public address. */
void step_net_hide_address(struct step_net *n, unsigned node);
/* Opens or closes the node's connections to all other nodes. */
void step_net_connect(struct step_net *n, unsigned node, bool connected);
/* The node's transport refuses this share of its queries with GN_E_FULL. */
void step_net_refuse_queries(struct step_net *n, unsigned node, unsigned percent);
void step_net_move(struct step_net *n, unsigned node); /* another address, NET_CHANGED */
void step_net_drop_store(struct step_net *n, unsigned node);
size_t step_net_stored(const struct step_net *n, unsigned node);
bool step_net_holds(const struct step_net *n, unsigned node, const struct gn_id *target);

/* What a host sends that is no node of this network. */
void step_net_hear(struct step_net *n, unsigned node, struct gn_input *in);

/* Starts a command; gives its operation, valid until step_net_free. command->op is chosen here. */
struct step_net_op *step_net_command(struct step_net *n, unsigned node, struct gn_command *command);
void step_net_cancel(struct step_net *n, unsigned node, const struct step_net_op *op);
/* Runs until the operation is done, at most `most_us`. True: it is done. */
bool step_net_finish(struct step_net *n, const struct step_net_op *op, gn_time_us most_us);
void step_net_run(struct step_net *n, gn_time_us for_us);
/* Every node but 0 bootstraps from node 0, `apart_us` one after the other, and all of that ends. */
void step_net_join_all(struct step_net *n, gn_time_us apart_us);
/* Encodes a record of the text into `out` (GN_RECORD_BYTES_MAX): seq 0 an immutable one, else a mutable one with salt
 * "s", signed by the node. Returns its length. */
size_t step_net_record(struct step_net *n, unsigned node, uint8_t *out, uint64_t seq, const char *text, gn_wall_s ttl);
/* Fills the ids of the cap nodes that are up, servers and nearest to target, nearest first. */
size_t step_net_oracle(const struct step_net *n, struct gn_id *out, size_t cap, const struct gn_id *target,
                       unsigned except);

#endif
