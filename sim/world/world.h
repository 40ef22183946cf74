/* sim/world/world.h - a network of production overlays under virtual time: nodes, links with faults, disks, alarms.
 *
 * Life: gn_world_new .. gn_world_free. Threads: one owner. Purity: pure; everything follows from the configuration.
 *
 * Nodes live at places, numbered from 0; a place has an address and a city for ever, and a node from time to time. The
 * hooks are called from inside of a step: they must not start, stop or command nodes, but may set alarms.
 */
#ifndef GN_SIM_WORLD_WORLD_H
#define GN_SIM_WORLD_WORLD_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/contact.h"
#include "base/err.h"
#include "base/time.h"
#include "overlay/env.h"
#include "overlay/io.h"
#include "overlay/overlay.h"
#include "sim/world/clock.h"
#include "sim/world/groups.h"
#include "sim/world/nat.h"
#include "sim/world/regions.h"

#define GN_WORLD_PLACES_MAX (UINT32_C(1) << 20U)
#define GN_WORLD_WHAT_MAX ((UINT32_C(1) << 29U) - 1U)

/* How datagrams are made. */
enum gn_world_fidelity {
    GN_WORLD_MODEL,  /* null crypto, sizes as they would be */
    GN_WORLD_SEALED, /* transport/seal, and real signatures: sim/world/sealed.h */
    GN_WORLD_QUIC,   /* the same, and transport/quic for what datagrams are too small for: sim/world/streams.h */
    GN_WORLD_FIDELITIES,
};

/* What goes wrong everywhere: plans name every field (gn_plan_net_fields), each a uint32_t. Zero: it does not happen.
 */
struct gn_world_net {
    uint32_t loss_ppm; /* of datagrams; modelled streams lose nothing */
    uint32_t duplicate_ppm;
    uint32_t reorder_ppm;    /* these are held up for up to 50 ms more */
    uint32_t corrupt_ppm;    /* one bit of the body is turned over */
    uint32_t jitter_percent; /* of the way of each packet, up and down */
    uint32_t latency;        /* enum gn_latency_kind; fixed when the world begins */
    uint32_t fidelity;       /* enum gn_world_fidelity; fixed when the world begins */
    /* Access lines: sim/world/path.h. */
    uint32_t burst_gap_us; /* mean time between two bursts of loss on a node's line up; 0 = no bursts */
    uint32_t burst_us;     /* mean length of a burst */
    uint32_t burst_loss_ppm;
    uint32_t up_kbit; /* 0 = no limit */
    uint32_t down_kbit;
    uint32_t queue_bytes; /* before each of the two */
    uint32_t narrow_ppm;  /* of the places: larger packets than mtu_bytes vanish there without a word */
    uint32_t mtu_bytes;   /* with the headers of IP and UDP */
    /* Address translation, at the places that have a NAT: sim/world/nat.h. */
    uint32_t nat_timeout_us;
    uint32_t nat_rebind_us;
    uint32_t nat_preserve; /* 1: the NAT keeps the port */
    uint32_t nat_hairpin;  /* 1: nodes of one carrier reach each other by the address that they share */
    /* Disks: sim/world/world_disk.c. */
    uint32_t disk_slow_ppm; /* of the writes take disk_slow_us longer */
    uint32_t disk_slow_us;
    uint32_t disk_error_ppm;  /* of reads and writes fail (EIO) */
    uint32_t disk_forget_ppm; /* of the writes that were not yet durable when their node crashed are gone */
    uint32_t disk_torn_ppm;   /* and of these, half of the record is there */
    uint32_t disk_spare;      /* 1: no fault of a disk takes the last copy of a record */
    /* Of each node, from its next start on; 0: as usual. See struct gn_overlay_tuning. */
    uint32_t k, alpha, replicas, slow_us, timeout_us, refresh_s;
    /* Fixed when the world begins; only with latencies of cities: sim/world/regions.h. */
    uint32_t regions[GN_REGIONS_MAX];
};
#define GN_WORLD_K_MAX 16U       /* of k, alpha and replicas */
#define GN_WORLD_MTU_LEAST 1280U /* what the protocol needs of a path: docs/reference/protocol.md */

/* Can nodes use such a network? No: some of its paths are too narrow. */
static inline bool gn_world_net_is_usable(const struct gn_world_net *net)
{
    return net->narrow_ppm == 0 || net->mtu_bytes >= GN_WORLD_MTU_LEAST;
}

#define GN_WORLD_KBIT_MAX 100000000U /* 100 Gbit/s */

struct gn_latency_matrix;
struct gn_meter;

/* "model", "sealed", "quic"; "?": there is no such level. */
const char *gn_world_fidelity_name(uint32_t fidelity);

#define GN_WORLD_SHARDS_MAX 64U
#define GN_WORLD_WINDOW GN_MS(1) /* no packet is faster */

/* Runs parts of a world at the same time: threads are the caller's business. */
struct gn_world_threads {
    void *ctx;
    /* Calls job(job_ctx, i) for each i below `size`, at the same time if it can, and returns when all have ended. What
     * was written before is seen by all of them, and what they write by the caller. */
    void (*run)(void *ctx, void (*job)(void *job_ctx, unsigned i), void *job_ctx);
    /* The same for one of thousands of jobs a second, that may each take less than it takes to tell others of it. */
    void (*run_brief)(void *ctx, void (*job)(void *job_ctx, unsigned i), void *job_ctx);
    unsigned size;
};

struct gn_world_config {
    uint64_t seed;
    uint32_t places; /* 1 .. GN_WORLD_PLACES_MAX */
    struct gn_world_net net;
    gn_time_us store_us;                    /* how long a write takes to be durable */
    gn_time_us age;                         /* whole seconds that its clocks have gone on when it begins */
    const struct gn_latency_matrix *matrix; /* borrowed; of GN_LATENCY_MATRIX only */
    bool keep_tables;                       /* saved routing tables are kept for nodes that come back */
    uint8_t paths, without;                 /* of each overlay, as in struct gn_overlay_config */
    struct gn_meter *meter;                 /* the world's memory is a part of this; NULL: of nothing */
    bool one_count;                         /* the nodes of a shard share their counters: that is smaller */
    const struct gn_world_threads *threads; /* borrowed; NULL: the caller does everything. Not for hostile nodes. The
                                             * same happens in any case. */
};

enum gn_world_fate {
    GN_WORLD_SENT, /* and will arrive */
    GN_WORLD_LOST,
    GN_WORLD_CUT_OFF,
    GN_WORLD_NO_NODE, /* it arrived, but no node is there, or another one */
    GN_WORLD_REFUSED, /* it arrived damaged */
};
#define GN_WORLD_NOWHERE UINT32_MAX

/* A packet, told when it leaves (SENT, LOST, CUT_OFF; NOBODY to NOWHERE), and once more when it arrives in vain. */
struct gn_world_packet {
    enum gn_world_fate fate;
    uint32_t from, to; /* places; NOWHERE: an address where there is none */
    uint32_t bytes;    /* on the wire, as in the totals */
    uint8_t method;    /* of the query, or of the one that is answered; 0: unknown */
    uint8_t via;       /* enum gn_via */
    uint8_t why;       /* enum gn_query_why */
    bool reply;
    gn_time_us arrives; /* SENT: at this time */
};

struct gn_world_event {
    gn_time_us at; /* since the beginning */
    uint32_t place, from, number;
    unsigned kind;
    uint64_t hash; /* of the node, afterwards */
};
#define GN_WORLD_ENTRY 15U /* kind: no event of the world, but something that was done to it (gn_world_tell_entry) */

/* Is told of each event: for ladders (sim/replay/digest.h). */
struct gn_world_watch {
    void *ctx;
    /* A virtual second is over: the sum of the nodes' hashes, and how many events there were so far. */
    void (*second)(void *ctx, uint64_t sum, uint64_t events);
    /* A node has taken an event. */
    void (*event)(void *ctx, const struct gn_world_event *event);
};

struct gn_world_hooks {
    void *ctx;
    const struct gn_world_watch *watch; /* NULL: none; borrowed */
    void (*op)(void *ctx, uint32_t place, const struct gn_op_event *event);
    /* what: as given to gn_world_alarm. Called between steps: here nodes may be started, stopped and commanded. */
    enum gn_err (*alarm)(void *ctx, uint32_t place, uint32_t what);
    /* NULL: packets are not reported. */
    void (*packet)(void *ctx, const struct gn_world_packet *packet);
    /* A hostile node (gn_world_start_hostile) gets a query, a reply, or its timer is due. It may emit and wake. */
    void (*hostile)(void *ctx, uint32_t place, const struct gn_input *in);
    void *hostile_ctx;
};

/* What QUIC did. Zero unless the fidelity is GN_WORLD_QUIC. */
struct gn_world_streams {
    uint64_t dials, connected, resumed; /* counted at the side that dialled */
    uint64_t answered;                  /* of the stream_queries */
    uint64_t packets, repeated;         /* sent; and of these, so many were lost and their content sent again */
    uint64_t broken;                    /* connections that neither side closed, told by each end that noticed */
};

struct gn_world_totals {
    uint64_t events; /* taken from the queue */
    uint64_t queries, replies, stream_queries;
    uint64_t bytes; /* of UDP payload of all packets sent, sealed and padded as on the wire, and 28 for IPv4 and UDP */
    uint64_t bytes_for[GN_WHYS];   /* the same by what the query was for, its answer included */
    uint64_t packets_for[GN_WHYS]; /* datagrams sent, both ways */
    uint64_t hostile_packets;      /* sent by hostile nodes: in none of the numbers above */
    uint64_t lost, duplicated, corrupted, refused, cut, no_node;
    uint64_t burst_lost, overflowed, narrowed; /* by bursts, full queues, a small MTU */
    uint64_t nat_refused, slept;               /* not let in or out by a NAT; came to a suspended machine */
    uint64_t disk_errors, disk_forgotten, disk_torn, disk_rotten, disk_spared;
    /* Of sealed worlds: sim/world/sealed.h. */
    uint64_t rekeys, retries; /* such packets sent; rekeys tell an asker an epoch key, retries a token */
    uint64_t repeated;        /* queries sent once more because of them */
    uint64_t agreed;          /* X25519 done */
    uint64_t epochs;          /* keys that turned over while their nodes were up */
    uint64_t unsealed;        /* not sent: too many in flight, or the epoch key is gone */
    uint64_t forged;          /* damaged on the way and opened all the same: must be zero */
    struct gn_world_streams streams;
    uint64_t starts, stops;
    gn_time_us up_us; /* of all nodes together */
};

struct gn_world;

GN_MUST_CHECK enum gn_err gn_world_new(struct gn_world **out, const struct gn_world_config *config,
                                       const struct gn_world_hooks *hooks);
void gn_world_free(struct gn_world *w);

/* A node begins at an empty place. fresh: with a new identity and an empty disk; else those of the last one there, and
 * its saved table. */
GN_MUST_CHECK enum gn_err gn_world_start(struct gn_world *w, uint32_t place, bool fresh);
/* A node begins that is no overlay: what it gets goes to the hook `hostile`. It counts as not up. UNSUPPORTED: the
 * world is sealed, where no node can choose an id. */
GN_MUST_CHECK enum gn_err gn_world_start_hostile(struct gn_world *w, uint32_t place, const struct gn_id *id);
bool gn_world_is_hostile(const struct gn_world *w, uint32_t place);
/* From the hook `hostile`, or between steps: sends a query or a reply of this hostile node. */
void gn_world_hostile_emit(struct gn_world *w, uint32_t place, const struct gn_effect *fx);
/* Its timer, once; an earlier one that is set already stays. */
void gn_world_hostile_wake(struct gn_world *w, uint32_t place, gn_time_us at);
/* The node crashes: nothing is saved, no other node is told. */
void gn_world_stop(struct gn_world *w, uint32_t place);
/* The node is shut down: it saves its table first. */
void gn_world_leave(struct gn_world *w, uint32_t place);
/* From now on chance is another, by this number: what is lost, how long packets take, when disks fail, what nodes draw.
 * Ids, places, NATs and the sides of a partition stay the seed's. */
void gn_world_reseed(struct gn_world *w, uint64_t number);
/* These will soon be introduced to the node at `place`: as gn_prefetch. */
void gn_world_expect(const struct gn_world *w, uint32_t place, const struct gn_contact *contacts, size_t len);
/* The node at `place` knows the one at `other`, whose contact this is, from now on, as if that had answered so long ago
 * (less than the world's age). Both are up. Also for jobs of gn_world_share. */
void gn_world_introduce(struct gn_world *w, uint32_t place, uint32_t other, const struct gn_contact *contact,
                        gn_time_us ago);
/* How long a packet takes, one way, without jitter. */
gn_time_us gn_world_distance(const struct gn_world *w, uint32_t from, uint32_t to);
/* The node has been up for hours: its upkeep is at a random moment. calm: no node has gone meanwhile. Also for jobs of
 * gn_world_share. */
void gn_world_warm_start(struct gn_world *w, uint32_t place, bool calm);
GN_MUST_CHECK enum gn_err gn_world_command(struct gn_world *w, uint32_t place, const struct gn_command *command);
/* Calls the hook `alarm` at this time with this place; what <= GN_WORLD_WHAT_MAX. */
GN_MUST_CHECK enum gn_err gn_world_alarm(struct gn_world *w, gn_time_us at, uint32_t place, uint32_t what);
/* Another rate of what goes wrong, from now on; latency stays as it is. */
void gn_world_set_net(struct gn_world *w, const struct gn_world_net *net);

/* ---- Faults of some: world_fault.c, world_disk.c ---- */

/* A partition; NULL: the network is whole again. */
void gn_world_set_groups(struct gn_world *w, const struct gn_groups *groups);
/* Do packets that are sent now arrive, as far as partitions go? */
bool gn_world_reaches(const struct gn_world *w, uint32_t from, uint32_t to);
/* The place gets a NAT (NONE: loses it), and nodes that begin there have to find out whether others reach them. Called
 * while no node is there. */
GN_MUST_CHECK enum gn_err gn_world_set_nat(struct gn_world *w, uint32_t place, enum gn_nat_kind kind);
enum gn_nat_kind gn_world_nat(const struct gn_world *w, uint32_t place);
/* The place that an address leads to; GN_WORLD_PLACES_MAX: none. */
uint32_t gn_world_place_at(const struct gn_world *w, const struct gn_addr *a);
/* The machine's clocks: from now on too fast by so much; and the wall clock jumps. */
GN_MUST_CHECK enum gn_err gn_world_drift(struct gn_world *w, uint32_t place, int32_t ppm);
GN_MUST_CHECK enum gn_err gn_world_jump(struct gn_world *w, uint32_t place, int64_t by_us);
/* The machine sleeps for this time, if there is a node; a suspended one is told afterwards that the network changed, as
 * the program notices it (node/host/network_monitor.c). */
GN_MUST_CHECK enum gn_err gn_world_sleep(struct gn_world *w, uint32_t place, enum gn_clock_sleep sleep,
                                         gn_time_us span);
/* The time at which the monotonic clock of the place has gone on by `span`. */
gn_time_us gn_world_when(const struct gn_world *w, uint32_t place, gn_time_us span);
/* Nodes that sleep must not be commanded. */
bool gn_world_is_awake(const struct gn_world *w, uint32_t place);
/* The disk of the place is full: writes that need room fail, until it is not. */
void gn_world_set_full(struct gn_world *w, uint32_t place, bool full);
/* A bit of a record at the place turns over; the draw decides which. Nothing happens when there is none, or
 * (disk_spare) when no other node that is up has the same record. */
GN_MUST_CHECK enum gn_err gn_world_rot(struct gn_world *w, uint32_t place, uint64_t draw);

/* Runs all events up to `until`; now is `until` afterwards. NO_MEMORY: the limit or the machine's end is reached. Other
 * errors are those of the hook. After an error the world can only be looked at and freed. */
GN_MUST_CHECK enum gn_err gn_world_run(struct gn_world *w, gn_time_us until);

/* Shards: parts that run at the same time. */
unsigned gn_world_shards(const struct gn_world *w);
unsigned gn_world_shard_of(const struct gn_world *w, uint32_t place);
/* Calls job(ctx, i) for each shard i, at the same time if there is a threads. A job changes nothing but the nodes of
 * its own shard, and looks only at those. */
void gn_world_share(struct gn_world *w, void (*job)(void *ctx, unsigned shard), void *ctx);
gn_time_us gn_world_now(const struct gn_world *w);
gn_wall_s gn_world_wall(const struct gn_world *w);
/* What the machine's own clock says. */
gn_wall_s gn_world_wall_of(const struct gn_world *w, uint32_t place);
bool gn_world_is_up(const struct gn_world *w, uint32_t place);
/* Its node's, or the last one's; all zero before the first. Borrowed until the next start there, in sealed worlds until
 * time goes on. */
const struct gn_contact *gn_world_contact(const struct gn_world *w, uint32_t place);
/* NULL when no node is there. */
const struct gn_overlay *gn_world_overlay(const struct gn_world *w, uint32_t place);
/* Crypto of the node, for encoding and signing records as it would. Borrows its identity until the next start there. */
struct gn_crypto gn_world_crypto(const struct gn_world *w, uint32_t place);
bool gn_world_holds(const struct gn_world *w, uint32_t place, uint8_t kind, const struct gn_id *target);
void gn_world_totals(const struct gn_world *w, struct gn_world_totals *out);
/* Lookups that found far more nodes near their target than chance allows. With config.one_count; else each node knows
 * its own (gn_overlay_counters). */
uint64_t gn_world_density_alarms(const struct gn_world *w);
/* totals.forged alone. */
uint64_t gn_world_forged(const struct gn_world *w);
/* Tells the watch that something, of this number, was done at a place. */
void gn_world_report_entry(const struct gn_world *w, uint32_t place, uint32_t number);
/* "query", "timer", ...; "?" when there is no such kind. */
const char *gn_world_event_name(unsigned kind);
/* Taken from the queue so far. */
uint64_t gn_world_events(const struct gn_world *w);
/* A rolling hash of all that happened at every node, summed over the nodes, folded once per virtual second. */
uint64_t gn_world_hash(const struct gn_world *w);

#endif
