/* sim/run/state.h - the parts of a run; for sim_*.c only.
 *
 * Life, Threads, Purity: as sim/run/sim.h.
 *
 *   sim.c         beginning, end, the plan's entries, alarms
 *   action.c      the functions that entries call
 *   sim_warm.c    a network that has grown before the run
 *   sim_life.c    joining, crashes, partition; what users do, and the operations that run for them
 *   sim_whole.c   is it one network again?
 *   sim_judge.c   was a lookup right? Invariants
 *   sim_report.c  figures
 *   sim_record.c  what a report is drawn from; sim_graph.c: which nodes know each other
 */
#ifndef GN_SIM_RUN_STATE_H
#define GN_SIM_RUN_STATE_H

#include "sim/adversary/adversary.h"
#include "sim/engine/meter.h"
#include "sim/run/expand.h"
#include "sim/run/sim.h"
#include "sim/world/oracle.h"
#include "sim/world/world.h"

#define GN_SIM_K 16U
#define GN_SIM_GROWN_AGE GN_HOURS(1) /* of a network that has grown: its nodes have heard of each other since then */
#define GN_SIM_REQUESTS_MAX 192U
#define GN_SIM_PEERS_MAX 136U /* of a bucket, with those that wait for a place */

/* What a run does by itself, apart from its plan; what an alarm is about: the lower 5 bits; above them the life that it
 * is meant for, or a number. */
enum gn_sim_alarm_kind {
    GN_SIM_WARM,       /* the nodes that are up get to know each other */
    GN_SIM_RETRY_JOIN, /* no node answered the one that joins: once more */
    GN_SIM_BEGIN,      /* the measured part begins */
    GN_SIM_TICK,       /* a virtual second is over */
    GN_SIM_WAKE,       /* a sleep is over */
    GN_SIM_RECHECK,    /* the value at this index, once more, by another node */
};
#define GN_SIM_WHAT_BITS 5U

enum gn_sim_op_type { GN_SIM_OP_JOIN, GN_SIM_OP_LOOKUP, GN_SIM_OP_PUT, GN_SIM_OP_GET };

struct gn_sim_request {
    uint64_t mark; /* of the id */
    struct gn_addr addr;
    unsigned depth;
};

struct gn_sim_op {
    enum gn_sim_op_type type;
    bool running;
    bool excused; /* its node slept in the middle of it */
    bool counted; /* LOOKUP: the measured part had begun */
    bool strict;  /* every node had joined and nothing was broken when it began */
    bool found;   /* GET: the value came */
    uint32_t place;
    uint32_t number;
    uint32_t next_free; /* number + 1 */
    uint32_t value;     /* PUT, GET: its index */
    uint32_t stored;    /* PUT: nodes that were named as having stored it */
    gn_time_us began;
    gn_time_us deadline;
    struct gn_id target;
    struct gn_id nearest; /* the node nearest to target when it began; zero: there was none */
    uint32_t asked_len;   /* at most GN_SIM_REQUESTS_MAX */
    uint32_t asked_cap;
    struct gn_sim_request *asked;
    /* Receives the result of a GN_SIM_OP_JOIN operation. */
    void (*on_joined)(struct gn_sim *s, uint32_t place, enum gn_err err);
};

struct gn_sim_value {
    struct gn_id target;
    uint32_t number; /* in the plan; they rise */
    bool acknowledged, lost;
    bool orphaned;  /* the last node that held it crashed: no node can be blamed */
    uint8_t misses; /* reads in a row that did not find it */
    gn_wall_s expires_at;
};

/* What the run knows about a place. */
struct gn_sim_place {
    uint32_t life;  /* starts so far */
    uint32_t draws; /* counter of its own random choices */
    bool joined;
    bool listed;      /* joined, and others can find it: a server that is awake */
    bool asleep;      /* joined, and sleeps */
    bool was_open;    /* strangers have reached a node there */
    gn_time_us since; /* the last start; the world's time */
};

/* Each time, for exact percentiles. */
struct gn_sim_times {
    uint32_t *us;
    size_t len;
    size_t cap;
};

/* Counts equal keys of a bucket; begins anew by another `round`. More places than a bucket has contacts. */
#define GN_SIM_TALLY 256U
struct gn_sim_tally_place {
    uint64_t key;
    uint32_t round;
    uint32_t count;
};

struct gn_sim_tally {
    uint32_t round;
    struct gn_sim_tally_place places[GN_SIM_TALLY];
};

/* What one shard looks at tables with. */
struct gn_sim_inspector {
    struct gn_sim_tally tally;
    struct gn_peer_info peers[GN_SIM_PEERS_MAX];
    const struct gn_contact *contacts[GN_SIM_PEERS_MAX];
};

/* What it saw: contacts of a table that should not be there, or not like that. */
struct gn_sim_check {
    uint32_t twice, wrong, own, clients, crowded;
    uint32_t alike; /* of one address group in a bucket, at most */
    bool sound;
};

struct gn_sim {
    const struct gn_action *actions; /* gn_actions: what entries of a plan do */
    struct gn_meter meter;           /* of all memory, the world's included */
    struct gn_plan_head head;
    struct gn_expand *expand;   /* where entries come from: this */
    const struct gn_plan *plan; /* or this */
    size_t plan_next;
    struct gn_plan_entry entry; /* the next one; at GN_TIME_NEVER: there is none */
    struct gn_world *world;
    struct gn_recorder *recorder; /* NULL: no report is wanted */
    struct gn_oracle oracle;
    struct gn_adversary *adversary;
    struct gn_sim_place *places;
    struct gn_sim_op **ops; /* by number; the id of an operation is its number + 1 */
    uint32_t ops_len;
    uint32_t ops_cap;
    uint32_t op_free; /* + 1 */
    struct gn_sim_value *values;
    uint32_t values_len;
    uint32_t values_cap;
    struct gn_sim_times latencies; /* of lookups that were judged */
    struct gn_sim_times reads;     /* until the first copy came, of reads that found one */
    gn_time_us origin;             /* the world's time at the beginning */
    gn_time_us end;                /* the world's time */
    gn_time_us calm_from;          /* since then nothing has been broken */
    bool cut;                      /* something is */
    bool healing;                  /* nothing is any more, but the parts have not found each other yet */
    gn_time_us healed_at;          /* since then */
    uint64_t healed_bytes;         /* that all had sent by then */
    struct gn_sim_heals heals;
    gn_time_us crashed_at; /* the last time a node went */
    bool measuring;
    uint32_t check_at;                   /* place whose table is checked next */
    struct gn_sim_inspector *inspectors; /* by shard */
    struct gn_sim_check *checks;         /* of one tick */
    uint32_t checks_len;
    uint32_t joined;
    bool has_nats; /* some nodes do not know at first whether others reach them */
    uint64_t bytes_at_begin;
    uint64_t bytes_for_at_begin[GN_WHYS];
    gn_time_us up_at_begin;
    enum gn_err err; /* of something inside of a step: told after it */
    uint64_t lookups_started, lookups_judged, lookups_succeeded, lookups_exact, hops, hops_of;
    uint64_t lookups_failed, lookups_died, lookups_slept, lookups_alone, lookups_unjoined, lookups_early, gets_died;
    uint64_t puts_started, gets_started, gets_succeeded, values_acknowledged, values_lost, values_orphaned;
    uint64_t replicas_there, replicas_wanted; /* at the end: of the k nodes closest to each value, those that hold it */
    struct gn_sim_claims claims;
};

/* sim.c */
enum gn_err gn_sim_alarm(struct gn_sim *s, gn_time_us at, uint32_t place, enum gn_sim_alarm_kind what,
                         uint32_t argument);
uint64_t gn_sim_draw(struct gn_sim *s, uint32_t place);
/* Records that a fault has just occurred, which restarts the grace period in which lookups may fail. */
void gn_sim_disturbed(struct gn_sim *s);
/* Returns the slot of a random node that has joined, other than `except`. With `listed`, the node must also be
 * reachable. Returns `except` if there is no such node. */
uint32_t gn_sim_random_node(struct gn_sim *s, uint32_t except, bool listed);

/* sim_life.c */
/* A node begins at a place where none is. */
enum gn_err gn_sim_start(struct gn_sim *s, uint32_t place, bool fresh);
/* The node of this life has not joined yet: it tries again. */
enum gn_err gn_sim_retry_join(struct gn_sim *s, uint32_t place, uint32_t life);
/* The node is a part of a network that has grown: it has joined, or will have when it wakes. */
enum gn_err gn_sim_grown(struct gn_sim *s, uint32_t place);
void gn_sim_begin(struct gn_sim *s);
/* The node at this place, which is up. */
void gn_sim_crash(struct gn_sim *s, uint32_t place);
/* NULL: the network is whole again. */
void gn_sim_cut(struct gn_sim *s, const struct gn_groups *groups);
/* It saves its table before it ends. */
void gn_sim_leave(struct gn_sim *s, uint32_t place);
enum gn_err gn_sim_sleep(struct gn_sim *s, uint32_t place, enum gn_clock_sleep sleep, gn_time_us span);
enum gn_err gn_sim_wake(struct gn_sim *s, uint32_t place, uint32_t life);

/* sim_whole.c */
/* The network falls apart, or its parts reach each other again; before s->cut is set. */
void gn_sim_partition_changes(struct gn_sim *s, bool cut);
void gn_sim_partition_tick(struct gn_sim *s);

/* sim_warm.c */
enum gn_err gn_sim_warm(struct gn_sim *s);

/* sim_life.c: operations */
void gn_sim_on_op(void *ctx, uint32_t place, const struct gn_op_event *event);
/* A free operation; NULL without memory. */
struct gn_sim_op *gn_sim_op_take(struct gn_sim *s, enum gn_sim_op_type type, uint32_t place, gn_time_us timeout);
/* Gives the command to its node. A refusal ends the operation. */
enum gn_err gn_sim_op_start(struct gn_sim *s, struct gn_sim_op *op, struct gn_command *command);
/* Those of a node that falls asleep may end late, and as they like. */
void gn_sim_op_excuse(struct gn_sim *s, uint32_t place);
/* Forgets those of a node that has crashed. */
void gn_sim_op_forget(struct gn_sim *s, uint32_t place);
void gn_sim_op_overdue(struct gn_sim *s);

/* sim_life.c: what users do; at a place where no node has joined nothing happens */
enum gn_err gn_sim_lookup(struct gn_sim *s, uint32_t place, uint64_t target);
enum gn_err gn_sim_put(struct gn_sim *s, uint32_t place, uint32_t number, size_t len);
enum gn_err gn_sim_get(struct gn_sim *s, uint32_t place, uint32_t number);
enum gn_err gn_sim_read_all(struct gn_sim *s);
/* A hostile node begins; GN_SIM_VALUE_NONE: with a random id, else nearer to the value than the nearest honest node. */
enum gn_err gn_sim_hostile(struct gn_sim *s, uint32_t place, enum gn_adversary_kind kind, uint32_t number);
enum gn_err gn_sim_recheck(struct gn_sim *s, uint32_t value);
void gn_sim_put_done(struct gn_sim *s, const struct gn_sim_op *op, const struct gn_op_event *event);
/* This node is about to go, with what it holds. */
void gn_sim_orphan_values(struct gn_sim *s, uint32_t place);
void gn_sim_get_done(struct gn_sim *s, const struct gn_sim_op *op, const struct gn_op_event *event);

/* sim_judge.c */
/* 64 bits of a whole id: hostile nodes choose the first ones. */
uint64_t gn_sim_id_hash(const struct gn_id *id);
bool gn_sim_is_calm(const struct gn_sim *s);
/* Fills out with the id of the node nearest to target that `asker` can reach; zero: there is none. */
void gn_sim_nearest(struct gn_sim *s, struct gn_id *out, uint32_t requester, const struct gn_id *target);
/* Without memory the run ends. */
void gn_sim_keep_time(struct gn_sim *s, struct gn_sim_times *t, gn_time_us elapsed);
void gn_sim_judge(struct gn_sim *s, const struct gn_sim_op *op, const struct gn_op_event *event);

/* sim_record.c: nothing happens without a recorder. */
#define GN_SIM_RECORD_TABLES 2048U /* so many are read at most for a picture of all */
void gn_sim_record_begin(struct gn_sim *s, struct gn_world_hooks *hooks);
void gn_sim_record_life(struct gn_sim *s, uint32_t place, bool begins);
/* end: NULL when it begins. */
void gn_sim_record_op(struct gn_sim *s, const struct gn_sim_op *op, const struct gn_op_event *end);
/* hops: 0 when the nearest node was not asked. */
void gn_sim_record_lookup(struct gn_sim *s, gn_time_us elapsed, unsigned hops);
void gn_sim_record_fault(struct gn_sim *s, const char *label, bool begins);
/* Before it is done. Faults of the whole world are marked in the report. */
void gn_sim_record_entry(struct gn_sim *s, const struct gn_plan_entry *e);
/* failure: what is told of it; NULL: the claim holds. */
void gn_sim_record_claim(struct gn_sim *s, const char *invariant, const char *failure);
void gn_sim_record_tick(struct gn_sim *s);

/* sim_graph.c: nothing happens without a recorder, nor when it has its graphs. */
void gn_sim_record_graph(struct gn_sim *s, const char *label);

/* sim_judge.c: invariants */
GN_MUST_CHECK enum gn_err gn_sim_inspectors_new(struct gn_sim *s);
void gn_sim_check_tables(struct gn_sim *s);
/* Gives how many nodes a bucket has, and puts them into s->lookers[0].peers; without those that wait for a place. */
size_t gn_sim_peers(struct gn_sim *s, uint32_t place, unsigned bucket);
/* Counts a check; when it did not hold, a violation. */
__attribute__((format(printf, 4, 5))) bool gn_sim_holds(struct gn_sim *s, bool claim, const char *invariant,
                                                        const char *format, ...);

#endif
