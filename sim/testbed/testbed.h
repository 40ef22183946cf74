/* sim/testbed/testbed.h - a simulated network of real overlay instances, with links, disks, clocks and faults.
 *
 * Nodes run in numbered slots, which the code calls places. A slot has a fixed address and location, and holds at
 * most one node at a time. Everything that happens is determined by the configuration. A testbed must be used by one
 * thread at a time.
 *
 * Except for `alarm`, the hooks are called during a step. They may set alarms, but must not start, stop or command
 * nodes.
 */
#ifndef GN_SIM_TESTBED_TESTBED_H
#define GN_SIM_TESTBED_TESTBED_H

#include <stddef.h>
#include <stdint.h>

#include "base/contact.h"
#include "base/err.h"
#include "base/time.h"
#include "overlay/env.h"
#include "overlay/io.h"
#include "overlay/kad/address_book.h"
#include "overlay/overlay.h"
#include "sim/testbed/clock.h"
#include "sim/testbed/disk.h"
#include "sim/testbed/groups.h"
#include "sim/testbed/nat.h"
#include "sim/testbed/regions.h"

#define GN_TESTBED_PLACES_MAX (UINT32_C(1) << 20U)
#define GN_TESTBED_WHAT_MAX ((UINT32_C(1) << 29U) - 1U)

/* How realistically packets are simulated. */
enum gn_testbed_fidelity {
    GN_TESTBED_MODEL,  /* Packets use stand-in cryptography, but have realistic sizes. */
    GN_TESTBED_SEALED, /* Datagrams and signatures use real cryptography (sim/testbed/sealed.h). */
    GN_TESTBED_QUIC,   /* In addition, streams use real QUIC (sim/testbed/streams.h). */
    GN_TESTBED_FIDELITIES,
    GN_TESTBED_WHOLE = GN_TESTBED_FIDELITIES, /* Complete nodes, which sim/world runs instead of a testbed. */
};

/* Network and disk parameters for all nodes. Zero disables a fault. Every field must be a uint32_t and be listed in
 * gn_plan_net_fields. */
struct gn_testbed_net {
    uint32_t loss_ppm; /* Probability that a datagram is lost. Modelled streams are not affected. */
    uint32_t duplicate_ppm;
    uint32_t reorder_ppm;    /* Probability that a datagram is delayed by up to 50 ms. */
    uint32_t corrupt_ppm;    /* Probability that one bit of a datagram's body is flipped. */
    uint32_t jitter_percent; /* Maximum percentage by which each packet's delay is randomly lengthened or shortened. */
    uint32_t latency;        /* An enum gn_latency_kind. It cannot change after the testbed is created. */
    uint32_t fidelity;       /* An enum gn_testbed_fidelity. It cannot change after the testbed is created. */
    /* 1 if nodes have private addresses, which exempts them from rate limits and quotas. It cannot change after the
     * testbed is created. */
    uint32_t is_private;
    /* Parameters of each node's access link (sim/testbed/path.h). */
    uint32_t burst_gap_us; /* Mean time between loss bursts on a node's uplink, or 0 for no bursts. */
    uint32_t burst_us;     /* Mean duration of a loss burst. */
    uint32_t burst_loss_ppm;
    uint32_t up_kbit; /* Uplink bandwidth in kbit/s, or 0 for no limit. */
    uint32_t down_kbit;
    uint32_t queue_bytes; /* Capacity of each uplink queue and each downlink queue. */
    uint32_t narrow_ppm;  /* Fraction of nodes whose link silently drops packets larger than `mtu_bytes`. */
    uint32_t mtu_bytes;   /* The MTU of the links that `narrow_ppm` selects, including the IP and UDP headers. */
    /* Parameters for the nodes that are behind a NAT (sim/testbed/nat.h). */
    uint32_t nat_timeout_us;
    uint32_t nat_rebind_us;
    uint32_t nat_preserve; /* 1 if NATs preserve the node's port. */
    uint32_t nat_hairpin;  /* 1 if nodes behind the same carrier-grade NAT can reach each other through its address. */
    /* Disk faults (sim/testbed/testbed_disk.c). */
    uint32_t disk_slow_ppm; /* Probability that a write is delayed by `disk_slow_us`. */
    uint32_t disk_slow_us;
    uint32_t disk_error_ppm;  /* Probability that a read or write fails with an I/O error. */
    uint32_t disk_forget_ppm; /* Probability that a crash undoes a write that was not yet durable. */
    uint32_t disk_torn_ppm;   /* Probability that a write that a crash undoes leaves half of the record behind. */
    uint32_t disk_spare;      /* 1 if disk faults never destroy the last copy of a record. */
    /* Overlay tuning (struct gn_overlay_tuning), applied when a node next starts. 0 selects the default. */
    uint32_t k, alpha, replicas, slow_us, timeout_us, refresh_s;
    uint32_t no_key_transfer; /* 1 if nodes neither fetch records from their neighbours nor hand records off. */
    /* Geographic regions (sim/testbed/regions.h). They require the city latency model or a latency table, and
     * cannot change after the testbed is created. */
    uint32_t regions[GN_REGIONS_MAX];
};
#define GN_TESTBED_ALPHA_MAX 16U
#define GN_TESTBED_K_MAX 40U       /* Upper limit for k and replicas. */
#define GN_TESTBED_MTU_LEAST 1280U /* Smallest MTU that the protocol supports (docs/protocol/dht.md). */

/* Returns false if some links would have an MTU that is too small for the protocol. */
static inline bool gn_testbed_net_is_usable(const struct gn_testbed_net *net)
{
    return net->narrow_ppm == 0 || net->mtu_bytes >= GN_TESTBED_MTU_LEAST;
}

/* Returns true if an access link has no bursts, at most 2% loss and at least 256 kbit/s. A read that fails on a worse
 * link shows nothing about the value. */
static inline bool gn_testbed_net_is_good(const struct gn_testbed_net *net)
{
    return (net->burst_gap_us == 0 || net->burst_us == 0 || net->burst_loss_ppm == 0) && net->loss_ppm <= 20000U &&
           (net->up_kbit == 0 || net->up_kbit >= 256U) && (net->down_kbit == 0 || net->down_kbit >= 256U);
}

#define GN_TESTBED_KBIT_MAX 100000000U /* The highest bandwidth, 100 Gbit/s. */

#define GN_POPULATION_MAX 17U /* A scenario has up to 16 named groups, and one for its other nodes. */
#define GN_POPULATION_NAME_MAX 32U

/* Divides the nodes into named groups of consecutive indexes. A zeroed struct has no groups. */
struct gn_population {
    uint32_t len;
    uint32_t
        first[GN_POPULATION_MAX]; /* The index of each group's first node. A group ends where the next one starts. */
    char names[GN_POPULATION_MAX][GN_POPULATION_NAME_MAX];
    struct gn_testbed_net nets[GN_POPULATION_MAX]; /* Only the fields of gn_plan_net_is_per_group are used. */
    /* The index of each group's city, or of its row of the latency table, plus 1. 0 means random locations. */
    uint32_t locations[GN_POPULATION_MAX];
};

/* Returns the index of a node's group, or 0 if there are no groups. */
static inline uint32_t gn_population_find(const struct gn_population *p, uint32_t place)
{
    uint32_t group = 0;

    while (group + 1U < p->len && p->first[group + 1U] <= place) {
        group++;
    }
    return group;
}

/* Returns the number of nodes in a group of a network of `places` nodes. Without groups, group 0 has all nodes. */
static inline uint32_t gn_population_size(const struct gn_population *p, uint32_t group, uint32_t places)
{
    return (group + 1U < p->len ? p->first[group + 1U] : places) - p->first[group];
}

/* Returns true if the node's group is in `groups`, which has one bit for each group. */
static inline bool gn_population_is_in(const struct gn_population *p, uint32_t groups, uint32_t place)
{
    return groups != 0 && (groups >> gn_population_find(p, place) & 1U) != 0;
}

/* Returns true if two nodes cannot reach each other while the groups in `isolated` are cut off from all other nodes. */
static inline bool gn_population_separates(const struct gn_population *p, uint32_t isolated, uint32_t a, uint32_t b)
{
    return (gn_population_is_in(p, isolated, a) || gn_population_is_in(p, isolated, b)) &&
           gn_population_find(p, a) != gn_population_find(p, b);
}

/* Returns the name of a node's group, or an empty string if there are no groups. */
static inline const char *gn_population_name(const struct gn_population *p, uint32_t place)
{
    return p->names[gn_population_find(p, place)];
}

struct gn_latency_matrix;
struct gn_meter;

/* Returns "model", "sealed", "quic" or "whole", or "?" for an invalid fidelity level. */
const char *gn_testbed_fidelity_name(uint32_t fidelity);

struct gn_latency;
struct gn_testbed_config;
/* Returns the location of a node in `latency`, and sets *access_us to the delay of its access link. */
uint16_t gn_testbed_locate(const struct gn_testbed_config *c, uint16_t *access_us, const struct gn_latency *latency,
                           uint32_t place);
/* Returns the region of one of `places` nodes, or GN_REGIONS_MAX if the node is in no region. */
unsigned gn_testbed_region_of(const struct gn_testbed_net *net, const struct gn_population *population, uint64_t seed,
                              uint32_t place, uint32_t places);

#define GN_TESTBED_SHARDS_MAX 64U
#define GN_TESTBED_WINDOW \
    GN_MS(1) /* Threads synchronize once per this much virtual time. It is also the minimum delay of a packet. */

/* A thread pool that runs groups of nodes (shards) in parallel. The caller provides it, because the simulator starts
 * no threads. */
struct gn_testbed_threads {
    void *ctx;
    /* Calls job(job_ctx, i) for each i below `size`, in parallel if possible, and waits for all calls. Earlier
     * writes must be visible to the jobs, and the jobs' writes must be visible to the caller afterwards. */
    void (*run)(void *ctx, void (*job)(void *job_ctx, unsigned i), void *job_ctx);
    /* Like `run`, but for very short and frequent jobs, which may be faster to run on the calling thread. */
    void (*run_brief)(void *ctx, void (*job)(void *job_ctx, unsigned i), void *job_ctx);
    unsigned size;
};

struct gn_testbed_config {
    uint64_t seed;
    uint32_t places; /* Maximum number of simultaneous nodes, from 1 to GN_TESTBED_PLACES_MAX. */
    /* This many of the last nodes share one public /24. At most 254, and only in a public network without NATs. */
    uint32_t one_subnet;
    struct gn_testbed_net net;
    struct gn_population population;
    gn_time_us store_us; /* Time until a disk write is durable. */
    gn_time_us age;      /* How far the clocks have already advanced at the start. Must be whole seconds. */
    const struct gn_latency_matrix *matrix; /* Borrowed latency table, used only with GN_LATENCY_MATRIX. */
    bool keep_tables;                       /* If true, saved routing tables are kept for nodes that restart. */
    uint8_t paths, without;                 /* Passed to each overlay in struct gn_overlay_config. */
    struct gn_meter *meter;                 /* Parent meter that is charged for the testbed's memory, or NULL. */
    bool one_count; /* If true, all nodes that run on one thread share one set of counters to save memory. */
    /* Borrowed thread pool, or NULL to run on the calling thread. The results are the same either way. Must be NULL
     * if there are hostile nodes. */
    const struct gn_testbed_threads *threads;
};

/* Returns the parameters of a node's access link and NAT. */
static inline const struct gn_testbed_net *gn_testbed_net_of(const struct gn_testbed_config *c, uint32_t place)
{
    return c->population.len > 0 ? &c->population.nets[gn_population_find(&c->population, place)] : &c->net;
}

/* Returns the loss rate between two nodes, which is that of the worse link. */
static inline uint32_t gn_testbed_loss_ppm(const struct gn_testbed_config *c, uint32_t from, uint32_t to)
{
    const uint32_t out = gn_testbed_net_of(c, from)->loss_ppm, in = gn_testbed_net_of(c, to)->loss_ppm;

    return out > in ? out : in;
}

enum gn_testbed_fate {
    GN_TESTBED_SENT, /* The packet was sent and will arrive. */
    GN_TESTBED_LOST,
    GN_TESTBED_CUT_OFF,
    GN_TESTBED_NO_NODE, /* The packet arrived, but its recipient is down or unreachable. */
    GN_TESTBED_REFUSED, /* The packet arrived corrupted and was rejected. */
};
#define GN_TESTBED_NOWHERE UINT32_MAX

/* Describes a packet to the `packet` hook. A packet is reported when it is sent, and a second time if it arrives but
 * cannot be delivered. */
struct gn_testbed_packet {
    enum gn_testbed_fate fate;
    /* Node indexes of the sender and the recipient. `to` is GN_TESTBED_NOWHERE if the address belongs to no node. */
    uint32_t from, to;
    uint32_t bytes; /* Size on the wire, including the IP and UDP headers. */
    uint8_t method; /* Method of the query, or 0 if unknown. A response has the method of its query. */
    uint8_t via;    /* An enum gn_via. */
    uint8_t why;    /* An enum gn_query_why. */
    bool reply;
    gn_time_us arrives; /* Arrival time, valid only if `fate` is GN_TESTBED_SENT. */
};

struct gn_testbed_event {
    gn_time_us at; /* Time since the start of the run. */
    uint32_t place, from, number;
    unsigned kind;
    uint64_t hash; /* The running hash of all events that this node has processed, including this event. */
};
#define GN_TESTBED_ENTRY 15U /* Event kind for a plan entry (see gn_testbed_report_entry). */

/* An observer of all events, used to build run digests (sim/replay/digest.h). */
struct gn_testbed_watch {
    void *ctx;
    /* Called at the end of each virtual second, with the sum of all node hashes and the total number of events. */
    void (*second)(void *ctx, uint64_t sum, uint64_t events);
    /* Called after a node has processed an event. */
    void (*event)(void *ctx, const struct gn_testbed_event *event);
};

struct gn_testbed_hooks {
    void *ctx;
    const struct gn_testbed_watch *watch; /* Borrowed observer, or NULL. */
    void (*op)(void *ctx, uint32_t place, const struct gn_op_event *event);
    /* Called when an alarm from gn_testbed_alarm is due. It runs between steps, so it may start, stop and command
     * nodes. */
    enum gn_err (*alarm)(void *ctx, uint32_t place, uint32_t what);
    /* Called to report each packet. May be NULL. */
    void (*packet)(void *ctx, const struct gn_testbed_packet *packet);
    /* Called when a hostile node receives a query or a response, or when its timer is due. It may call
     * gn_testbed_hostile_emit and gn_testbed_hostile_wake. */
    void (*hostile)(void *ctx, uint32_t place, const struct gn_input *in);
    void *hostile_ctx;
};

/* QUIC counters. They are zero unless the fidelity is GN_TESTBED_QUIC. */
struct gn_testbed_streams {
    /* QUIC connections that were attempted, established and resumed, counted at the dialling side. */
    uint64_t dials, connected, resumed;
    uint64_t answered;          /* Stream queries that received a response. */
    uint64_t packets, repeated; /* Packets sent, and packets that were lost and retransmitted. */
    uint64_t broken;            /* Connections that ended without being closed, counted at each end that noticed. */
};

struct gn_testbed_totals {
    uint64_t events; /* Events processed. */
    uint64_t queries, replies, stream_queries;
    uint64_t bytes; /* Bytes sent, including encryption, padding, and 28 bytes per packet for IPv4 and UDP. */
    uint64_t bytes_for[GN_WHYS];   /* Bytes sent, by the purpose of the query. Responses are included. */
    uint64_t packets_for[GN_WHYS]; /* Queries and responses sent, by the purpose of the query. */
    uint64_t hostile_packets;      /* Packets sent by hostile nodes, which the counters above exclude. */
    uint64_t lost, duplicated, corrupted, refused, cut, no_node;
    uint64_t burst_lost, overflowed, narrowed; /* Packets dropped by loss bursts, full queues and small MTUs. */
    uint64_t nat_refused, slept;               /* Packets blocked by a NAT, and packets sent to a suspended machine. */
    uint64_t disk_errors, disk_forgotten, disk_torn, disk_rotten, disk_spared;
    /* Counters for the fidelity levels with real encryption (sim/testbed/sealed.h). */
    /* Number of REKEY packets (which carry a new encryption key) and RETRY packets (which carry an address token)
     * sent. */
    uint64_t rekeys, retries;
    uint64_t repeated; /* Queries that were resent after a REKEY or RETRY. */
    uint64_t agreed;   /* X25519 key agreements computed. */
    uint64_t epochs;   /* Number of times that a running node rotated its encryption key. */
    /* Datagrams not sent because too many queries were in flight or the rotating encryption key had expired. */
    uint64_t unsealed;
    uint64_t forged; /* Corrupted datagrams that passed authentication. Must be zero. */
    struct gn_testbed_streams streams;
    uint64_t starts, stops;
    gn_time_us up_us; /* Total uptime of all nodes. */
};

struct gn_testbed;

GN_MUST_CHECK enum gn_err gn_testbed_new(struct gn_testbed **out, const struct gn_testbed_config *config,
                                         const struct gn_testbed_hooks *hooks);
void gn_testbed_free(struct gn_testbed *w);

/* Starts a node at the unoccupied index `place`. With `fresh`, the node gets a new identity and an empty disk.
 * Otherwise it reuses the identity, disk and saved routing table of the previous node at that index. */
GN_MUST_CHECK enum gn_err gn_testbed_start(struct gn_testbed *w, uint32_t place, bool fresh);
/* Starts a hostile node, whose inputs go to the `hostile` hook instead of an overlay. gn_testbed_is_up returns false
 * for such a node. Returns GN_E_UNSUPPORTED with real encryption, because a node cannot choose its id then. */
GN_MUST_CHECK enum gn_err gn_testbed_start_hostile(struct gn_testbed *w, uint32_t place, const struct gn_id *id);
bool gn_testbed_is_hostile(const struct gn_testbed *w, uint32_t place);
/* Sends a query or response from a hostile node. Call it from the `hostile` hook or between steps. */
void gn_testbed_hostile_emit(struct gn_testbed *w, uint32_t place, const struct gn_effect *fx);
/* Sets a one-shot timer for a hostile node, unless an earlier timer is already set. */
void gn_testbed_hostile_wake(struct gn_testbed *w, uint32_t place, gn_time_us at);
/* Crashes a node. The node saves nothing and does not notify its peers. */
void gn_testbed_stop(struct gn_testbed *w, uint32_t place);
/* Shuts a node down cleanly, which lets it save its routing table. */
void gn_testbed_leave(struct gn_testbed *w, uint32_t place);
/* Switches to a different random sequence, selected by `number`, for packet loss, delays, disk faults and the nodes'
 * own decisions. Ids, locations, NATs and partition groups do not change. */
void gn_testbed_reseed(struct gn_testbed *w, uint64_t number);
/* Adds the contact of node `place` to the address book of a shard, and sets *out to a new reference. */
GN_MUST_CHECK enum gn_err gn_testbed_hold_contact(struct gn_testbed *w, gn_book_handle *out, unsigned shard,
                                                  uint32_t place);
/* Drops a reference from gn_testbed_hold_contact. `contact` may be 0. */
void gn_testbed_drop_contact(struct gn_testbed *w, unsigned shard, gn_book_handle contact);
/* Adds the nodes `others` to the routing table of node `place`, as if they had just responded. `contacts` has their
 * references in the shard of `place`. All nodes must be up. May be called from a gn_testbed_share job. */
void gn_testbed_introduce(struct gn_testbed *w, uint32_t place, const uint32_t *others, const gn_book_handle *contacts,
                          size_t len);
#define GN_TESTBED_REGION_MAX 32U
/* Writes the name of a node's region, or "other" if the node is in none of the regions. In a testbed without regions,
 * writes the node's city, or its row of the latency table, such as "site2". */
void gn_testbed_name_region(const struct gn_testbed *w, char out[GN_TESTBED_REGION_MAX], uint32_t place);
/* Returns the one-way delay between two simulated nodes, without jitter. */
gn_time_us gn_testbed_distance(const struct gn_testbed *w, uint32_t from, uint32_t to);
/* Computes gn_testbed_distance for `len` destinations, which is faster than separate calls. */
void gn_testbed_distances(const struct gn_testbed *w, uint32_t *out_us, uint32_t from, const uint32_t *to, size_t len);
/* Sets a node's maintenance timers to random phases, as if the node had been up for hours. `calm` means that there
 * was no churn in that time. May be called from a gn_testbed_share job. `servers` becomes the node's estimate of the
 * network size. */
void gn_testbed_warm_start(struct gn_testbed *w, uint32_t place, bool calm, uint32_t servers);
GN_MUST_CHECK enum gn_err gn_testbed_command(struct gn_testbed *w, uint32_t place, const struct gn_command *command);
/* Schedules a call of the `alarm` hook at time `at`. `what` is passed to the hook and must not exceed
 * GN_TESTBED_WHAT_MAX. */
GN_MUST_CHECK enum gn_err gn_testbed_alarm(struct gn_testbed *w, gn_time_us at, uint32_t place, uint32_t what);
/* Replaces the network parameters. The latency model, the fidelity, the addresses and the regions are not changed. */
void gn_testbed_set_net(struct gn_testbed *w, const struct gn_testbed_net *net);
/* Replaces the groups and their parameters. */
void gn_testbed_set_population(struct gn_testbed *w, const struct gn_population *population);

/* ---- Faults (testbed_fault.c and testbed_disk.c) ---- */

/* Partitions the network into `groups`, or ends the partition if `groups` is NULL. */
void gn_testbed_set_groups(struct gn_testbed *w, const struct gn_groups *groups);
/* Cuts groups of the population off from all other nodes, in addition to any partition. `groups` has one bit for each
 * such group. */
void gn_testbed_set_isolated(struct gn_testbed *w, uint32_t groups);
/* Returns true if no partition currently blocks packets from node `from` to node `to`. */
bool gn_testbed_reaches(const struct gn_testbed *w, uint32_t from, uint32_t to);
/* Puts the unoccupied node index `place` behind a NAT, or removes the NAT if `kind` is GN_NAT_NONE. A node that
 * starts behind a NAT must discover whether it is reachable. */
GN_MUST_CHECK enum gn_err gn_testbed_set_nat(struct gn_testbed *w, uint32_t place, enum gn_nat_kind kind);
enum gn_nat_kind gn_testbed_nat(const struct gn_testbed *w, uint32_t place);
/* Returns the index of the node that an address belongs to, or GN_TESTBED_PLACES_MAX if there is none. */
uint32_t gn_testbed_place_at(const struct gn_testbed *w, const struct gn_addr *a);
/* gn_testbed_drift makes a node's clocks run fast by `ppm` parts per million. gn_testbed_jump moves its wall clock. */
GN_MUST_CHECK enum gn_err gn_testbed_drift(struct gn_testbed *w, uint32_t place, int32_t ppm);
GN_MUST_CHECK enum gn_err gn_testbed_jump(struct gn_testbed *w, uint32_t place, int64_t by_us);
/* Freezes or suspends a node for `span`. Does nothing if the node is down or already asleep. After a suspend, the
 * node gets a network change notification, as it would from node/host/network_monitor.c. */
GN_MUST_CHECK enum gn_err gn_testbed_sleep(struct gn_testbed *w, uint32_t place, enum gn_clock_sleep sleep,
                                           gn_time_us span);
/* Returns the testbed time at which the node's monotonic clock will have advanced by `span`. */
gn_time_us gn_testbed_when(const struct gn_testbed *w, uint32_t place, gn_time_us span);
/* Returns false while a node is frozen or suspended. Such a node must not be given commands. */
bool gn_testbed_is_awake(const struct gn_testbed *w, uint32_t place);
/* Marks a node's disk as full or not full. On a full disk, writes that need space fail. */
void gn_testbed_set_full(struct gn_testbed *w, uint32_t place, bool full);
/* Flips one bit of a record on a node's disk, selected by `draw`. Does nothing if the disk is empty, or if
 * `disk_spare` is set and no other running node has the record. */
GN_MUST_CHECK enum gn_err gn_testbed_rot(struct gn_testbed *w, uint32_t place, uint64_t draw);

/* Processes all events up to `until` and advances the clock to `until`. Returns GN_E_NO_MEMORY if memory runs out,
 * or the error of the `alarm` hook. After an error, the testbed can only be inspected and freed. */
GN_MUST_CHECK enum gn_err gn_testbed_run(struct gn_testbed *w, gn_time_us until);

/* Returns the number of shards, which are the groups of nodes that run in parallel. */
unsigned gn_testbed_shards(const struct gn_testbed *w);
unsigned gn_testbed_shard_of(const struct gn_testbed *w, uint32_t place);
/* Calls job(ctx, i) for each group of nodes (shard) i, in parallel if the testbed has a thread pool. A job must access
 * only the nodes of its own shard. */
void gn_testbed_share(struct gn_testbed *w, void (*job)(void *ctx, unsigned shard), void *ctx);
gn_time_us gn_testbed_now(const struct gn_testbed *w);
gn_wall_s gn_testbed_wall(const struct gn_testbed *w);
/* Returns the time on the node's own wall clock. */
gn_wall_s gn_testbed_wall_of(const struct gn_testbed *w, uint32_t place);
bool gn_testbed_is_up(const struct gn_testbed *w, uint32_t place);
/* Returns the contact of the current or most recent node with index `place`, or a zeroed contact if there never was
 * one. The pointer is valid until a node next starts at this index. With real encryption, it is valid only until
 * time advances. */
const struct gn_contact *gn_testbed_contact(const struct gn_testbed *w, uint32_t place);
/* Returns the node's overlay, or NULL if the node is down. */
const struct gn_overlay *gn_testbed_overlay(const struct gn_testbed *w, uint32_t place);
/* Returns the node's crypto functions, for signing records on its behalf. They are valid until a node next starts at
 * this index. */
struct gn_crypto gn_testbed_crypto(const struct gn_testbed *w, uint32_t place);
bool gn_testbed_holds(const struct gn_testbed *w, uint32_t place, uint8_t kind, const struct gn_id *target);
/* Returns true if the disk of node `place` has the record in which `provider` announces the content `target`. */
bool gn_testbed_holds_provider(const struct gn_testbed *w, uint32_t place, const struct gn_id *target,
                               const struct gn_id *provider);
/* Calls `visit` for each record on the disk of node `place` that has not expired by that node's clock. */
void gn_testbed_each_record(const struct gn_testbed *w, uint32_t place, gn_disk_visit_fn visit, void *ctx);
void gn_testbed_totals(const struct gn_testbed *w, struct gn_testbed_totals *out);
/* Returns the number of lookups that found implausibly many nodes near their target, a sign of a Sybil attack.
 * Requires config.one_count. Without that option, use gn_overlay_counters on each node. */
uint64_t gn_testbed_density_alarms(const struct gn_testbed *w);
/* Returns the bytes that the nodes of one group of the population have sent. */
uint64_t gn_testbed_group_bytes(const struct gn_testbed *w, uint32_t group);
/* Returns the `forged` counter without computing all the totals. */
uint64_t gn_testbed_forged(const struct gn_testbed *w);
/* Notifies the observer that the plan action with id `number` was executed on node `place`. */
void gn_testbed_report_entry(const struct gn_testbed *w, uint32_t place, uint32_t number);
/* Returns the name of an event kind, such as "query" or "timer", or "?" for an invalid kind. */
const char *gn_testbed_event_name(unsigned kind);
/* Returns the number of events processed so far. */
uint64_t gn_testbed_events(const struct gn_testbed *w);
/* Returns the trace hash. Each node keeps a rolling hash of its events, and their sum is folded into the trace hash
 * once per virtual second. */
uint64_t gn_testbed_hash(const struct gn_testbed *w);

#endif
