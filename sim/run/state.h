/* sim/run/state.h - the state of a run, shared only by the files in sim/run/.
 *
 * Each file calls only the files that are listed below it.
 *
 *   sim.c         setup, teardown, plan execution and alarms
 *   action.c      the function for each plan action
 *   warm_start.c  fills the routing tables for a warm start
 *   queue.c       the queues of operations that make up bursts
 *   keys.c        writes and reads of mutable keys
 *   copies.c      counts the copies of each value over time
 *   lifecycle.c   nodes join, leave, crash and sleep; partitions start and end
 *   workload.c    lookups, puts and gets, and the tracking of operations
 *   partition.c   measures the recovery from a partition
 *   oracle_checks.c invariant checks and the scoring of lookups
 *   report.c      the final metrics
 *   record.c      data for the report; graph.c samples the connectivity
 *   testbed.c       helpers for alarms, random choices and routing tables
 */
#ifndef GN_SIM_RUN_STATE_H
#define GN_SIM_RUN_STATE_H

#include "sim/adversary/adversary.h"
#include "sim/engine/meter.h"
#include "sim/run/expand.h"
#include "sim/run/sim.h"
#include "sim/testbed/oracle.h"
#include "sim/testbed/testbed.h"

#define GN_SIM_K 16U
/* When a run skips the joining phase (a warm start), the network behaves as if it had been running for this long. */
#define GN_SIM_GROWN_AGE GN_HOURS(1)
#define GN_SIM_REQUESTS_MAX 192U
#define GN_SIM_PEERS_MAX 136U /* Maximum contacts in a bucket, including replacement contacts. */

/* The kinds of timers that a run sets in addition to its plan. A timer's argument has the kind in its lower 5 bits.
 * The upper bits hold a value index, or the number of times that the node has been started. */
enum gn_sim_alarm_kind {
    GN_SIM_WARM,            /* Fills the routing tables for a warm start. */
    GN_SIM_RETRY_JOIN,      /* Retries a failed join. */
    GN_SIM_BEGIN,           /* Starts the measurement. */
    GN_SIM_TICK,            /* Runs the checks that are due every virtual second. */
    GN_SIM_WAKE,            /* Ends a node's freeze or suspend. */
    GN_SIM_CHECK_BOOTSTRAP, /* Joins again if the node has few peers and has lost its bootstrap node. */
    GN_SIM_RUN_QUEUE,       /* Starts the next operations in a node's queue. */
    GN_SIM_PROBE,           /* Reads a value from a well-connected node, to decide whether the value is lost. */
};
#define GN_SIM_WHAT_BITS 5U

enum gn_sim_op_type {
    GN_SIM_OP_JOIN,
    GN_SIM_OP_LOOKUP,
    GN_SIM_OP_PUT,
    GN_SIM_OP_GET,
    GN_SIM_OP_WRITE_KEY,
    GN_SIM_OP_READ_KEY
};

struct gn_sim_request {
    uint64_t mark; /* 64-bit hash of the queried node's id. */
    struct gn_addr addr;
    unsigned depth;
};

struct gn_sim;

struct gn_sim_op {
    enum gn_sim_op_type type;
    bool running;
    bool excused;  /* True if the node slept or its clock changed, so a late or wrong result violates no invariant. */
    bool counted;  /* True if the operation started during the measurement. */
    bool strict;   /* True if the operation started outside the grace period of any fault. */
    bool found;    /* True if a get has received the value. */
    bool is_probe; /* True for a get of GN_SIM_PROBE, which is not a user's operation. */
    bool queued;   /* True if the operation is from the node's queue. */
    bool is_held;  /* True if the operation is never sent, and only awaits the result of its node's first join. */
    uint32_t place;
    uint32_t number;
    uint32_t next_free;     /* Number of the next free operation plus 1, or 0 at the end of the free list. */
    uint32_t value;         /* Index of the value for a put or get, or the number of a key. */
    uint32_t version;       /* The version of a key that is written, or the oldest version that a read may return. */
    uint32_t version_found; /* The newest version of a key that a read has received, or 0. */
    uint32_t stored;        /* Number of nodes that have confirmed a put. */
    gn_time_us began;
    gn_time_us deadline;
    struct gn_id target;
    struct gn_id nearest; /* The node that was closest to `target` at the start, or zero if there was none. */
    /* Number of this operation's queries that are recorded in `asked`, at most GN_SIM_REQUESTS_MAX. */
    uint32_t asked_len;
    size_t asked_cap;
    struct gn_sim_request *asked;
    /* Receives the result of a GN_SIM_OP_JOIN operation. */
    void (*on_joined)(struct gn_sim *s, uint32_t place, enum gn_err err);
    /* Receives the events of an operation on a key. Returns the result for the observer, or NULL for the usual one. */
    const char *(*on_key_event)(struct gn_sim *s, struct gn_sim_op *op, const struct gn_op_event *event);
};

struct gn_sim_value {
    struct gn_id target;
    struct gn_id provider; /* The node that announced a provider record. It is zero for a value. */
    uint32_t number;       /* The value's number in the plan. Values are sorted by this number. */
    bool acknowledged, lost;
    bool before_crash; /* True if the put was acknowledged before any node stopped during the measurement. */
    /* True if the last node that stored the value has crashed, so losing the value violates no invariant. */
    bool orphaned;
    uint8_t misses;  /* The probes since `probed_from` that did not find the value. */
    bool is_suspect; /* True if the latest read could reach no server with a copy. */
    bool had_copies; /* True if the observer's previous count found a copy. */
    gn_wall_s expires_at;
    gn_time_us acknowledged_at;
    gn_time_us probed_from, probe_at; /* The times of the first and of the next probe, or 0 if none is planned. */
};

struct gn_sim_key {
    struct gn_id target;
    uint32_t owner;                 /* Index of the node that writes the key. */
    uint32_t written, acknowledged; /* The newest versions that were written and acknowledged, or 0. */
    uint32_t deleted;               /* The newest version that is a deletion, or 0. */
    gn_wall_s expires_at;           /* When the acknowledged version expires. */
};

/* The plan entries that wait on one node. A program on that node runs head.concurrency of them at a time. */
struct gn_sim_queue {
    struct gn_plan_entry *entries;
    uint32_t next, len;
    size_t cap;
    uint32_t running;
    uint32_t life; /* The start count of the node that received the entries. */
    bool is_armed; /* True if a GN_SIM_RUN_QUEUE alarm is pending. */
};

/* The run's bookkeeping for one node index, which successive nodes may occupy. */
struct gn_sim_place {
    uint32_t life;     /* Number of times that a node has started at this node index. */
    uint32_t draws;    /* Counts the random numbers drawn for this node, so that each draw differs. */
    uint32_t via;      /* Index of the node's latest bootstrap node. */
    uint32_t via_hash; /* The lower bits of gn_sim_id_hash for that bootstrap node. */
    bool joined;
    bool has_tried; /* True once the node's first attempt to join has ended, even without success. */
    /* True if lookups are expected to find the node, because it has joined, is awake and is a DHT server. */
    bool listed;
    bool asleep;      /* True if the node had joined and is now frozen or suspended. */
    bool was_open;    /* True if any node at this node index was ever reachable by unsolicited packets. */
    gn_time_us since; /* Virtual time at which the node last started. */
};

/* A list of durations. Every sample is kept so that percentiles are exact. */
struct gn_sim_times {
    uint32_t *us;
    size_t len;
    size_t cap;
};

/* Size of the hash table that counts equal keys in a bucket. It must be larger than GN_SIM_PEERS_MAX. */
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

/* Scratch space that one simulation thread uses to inspect routing tables. */
struct gn_sim_inspector {
    struct gn_sim_tally tally;
    struct gn_peer_info peers[GN_SIM_PEERS_MAX];
    const struct gn_contact *contacts[GN_SIM_PEERS_MAX];
};

/* The result of inspecting one routing table: the number of contacts that break each rule. */
struct gn_sim_check {
    uint32_t twice, wrong, own, clients, crowded;
    uint32_t alike; /* Largest number of contacts from one /24 subnet in any bucket. */
    bool sound;
};

struct gn_sim {
    const struct gn_action *actions; /* Points to gn_actions, so that record.c does not depend on action.c. */
    struct gn_meter meter;           /* Counts all memory of the run, including the testbed. */
    struct gn_plan_head head;
    struct gn_expand *expand;   /* Source of entries when running a scenario, otherwise NULL. */
    const struct gn_plan *plan; /* Source of entries when replaying a plan, otherwise NULL. */
    size_t plan_next;
    struct gn_plan_entry entry; /* The next entry to execute. Its time is GN_TIME_NEVER after the last entry. */
    struct gn_testbed *testbed;
    struct gn_recorder *recorder; /* Collects data for the report. NULL if no report was requested. */
    struct gn_oracle oracle;
    struct gn_adversary *adversary;
    struct gn_sim_place *places;
    struct gn_sim_op **ops; /* Operations by number. The id that the overlay sees is the number plus 1. */
    uint32_t ops_len;
    size_t ops_cap;
    uint32_t op_free; /* Number of the first free operation plus 1, or 0 if none is free. */
    struct gn_sim_value *values;
    uint32_t values_len;
    uint32_t values_expired; /* At least this many values at the start of `values` have expired. */
    size_t values_cap;
    struct gn_sim_queue *queues; /* One queue per node, or NULL until the first operation is queued. */
    uint64_t not_started;        /* Queued operations that have not started. */
    struct gn_sim_key *keys;     /* GN_PLAN_KEYS_MAX keys, or NULL until the first key is written. */
    struct gn_sim_key_counts key_counts;
    struct gn_group_stats groups;
    struct gn_observer observer;
    gn_time_us observe_copies_at,
        record_copies_at; /* When the next counts are due, since the start of the measurement. */
    bool has_clock_jumps;
    struct gn_sim_times latencies; /* Durations of the lookups whose result was checked. */
    struct gn_sim_times reads;     /* For each successful read, the time until the first copy of the value arrived. */
    struct gn_sim_times puts;      /* Durations of the acknowledged puts. */
    bool has_read_all;             /* True once the final reads have started. */
    gn_time_us origin;             /* Testbed time at which the run started. */
    gn_time_us end;                /* Testbed time at which the run ends. */
    gn_time_us calm_from;          /* Testbed time of the latest fault. */
    bool is_recovery_checked;      /* A lookup has been required to succeed since that fault. */
    bool is_partitioned;
    uint32_t isolated;     /* One bit for each group that is cut off from all other nodes. */
    bool cut;              /* True during a partition, and while a group is cut off. */
    bool healing;          /* True from the end of a partition until the network has reconnected. */
    gn_time_us healed_at;  /* Testbed time at which the latest partition ended. */
    uint64_t healed_bytes; /* Total bytes that all nodes had sent at `healed_at`. */
    struct gn_sim_heals heals;
    gn_time_us crashed_at; /* Testbed time at which a node last crashed or left. */
    bool measuring;
    uint32_t check_at; /* Index of the node whose routing table is checked next. */
    /* Scratch space for inspecting routing tables, one element per simulation thread. */
    struct gn_sim_inspector *inspectors;
    struct gn_sim_check *checks; /* Results for the routing tables inspected in the current tick. */
    uint32_t checks_len;
    uint32_t joined;
    bool has_nats; /* True if the plan has put any node behind a NAT. */
    uint64_t bytes_at_begin;
    uint64_t bytes_for_at_begin[GN_WHYS];
    gn_time_us up_at_begin;
    /* The totals at the end of the workload, which are valid if `has_work_ended` is true. The traffic metrics exclude
     * the rest of the run, in which the last operations finish and all values are read. */
    struct gn_testbed_totals at_work_end;
    bool has_work_ended;
    enum gn_err err; /* First error inside a callback. gn_sim_run returns it after the step. */
    uint64_t lookups_started, lookups_judged, lookups_succeeded, lookups_exact, hops, hops_of;
    uint64_t lookups_failed, lookups_died, lookups_alone, lookups_unjoined, lookups_early, gets_died, puts_died;
    uint64_t puts_started, gets_started, gets_succeeded, values_acknowledged, values_lost, values_orphaned;
    uint64_t gets_skipped;
    bool has_put_failed; /* True if the latest put has failed, or was omitted because its whole group was off. */
    /* Counted at the end of the run over the k closest nodes of every value: the copies that exist, and the copies
     * that should exist. */
    uint64_t replicas_there, replicas_wanted;
    struct gn_sim_claims claims;
};

/* ---- testbed.c ---- */
enum gn_err gn_sim_alarm(struct gn_sim *s, gn_time_us at, uint32_t place, enum gn_sim_alarm_kind what,
                         uint32_t argument);
uint64_t gn_sim_draw(struct gn_sim *s, uint32_t place);
/* Records that a fault has just occurred, which restarts the grace period in which lookups may fail. */
void gn_sim_disturbed(struct gn_sim *s);
/* Returns true if the node is running and awake, and its first attempt to join has ended. Such a node has users. */
bool gn_sim_is_ready(const struct gn_sim *s, uint32_t place);
/* Returns the index of a random ready node other than `except`. With `listed`, the node must also have joined and be
 * reachable. Returns `except` if there is no such node. */
uint32_t gn_sim_random_node(struct gn_sim *s, uint32_t except, bool listed);

/* ---- lifecycle.c ---- */
/* Starts a node at the unoccupied index `place` and lets it join. With `fresh`, the node gets a new identity and an
 * empty disk. */
enum gn_err gn_sim_start(struct gn_sim *s, uint32_t place, bool fresh);
/* Retries a node's join. Does nothing if the node has joined. Also does nothing if it has stopped or
 * restarted since the retry was scheduled, which `life` (its start count at that time) reveals. */
enum gn_err gn_sim_retry_join(struct gn_sim *s, uint32_t place, uint32_t life);
/* Handles GN_SIM_CHECK_BOOTSTRAP, unless the node has stopped or restarted since start number `life`. */
enum gn_err gn_sim_check_bootstrap(struct gn_sim *s, uint32_t place, uint32_t life);
/* Updates the oracle for nodes that have become DHT servers or clients since they joined. Call it every second. */
enum gn_err gn_sim_relist(struct gn_sim *s);
/* Marks a node as joined in a run that skips the joining phase (a warm start). A sleeping node is marked when it
 * wakes. */
enum gn_err gn_sim_grown(struct gn_sim *s, uint32_t place);
void gn_sim_begin(struct gn_sim *s);
/* Crashes the node with index `place`, which must be up. */
void gn_sim_crash(struct gn_sim *s, uint32_t place);
/* Partitions the network into `groups`, or ends the partition if `groups` is NULL. */
void gn_sim_cut(struct gn_sim *s, const struct gn_groups *groups);
/* Starts or ends the isolation of a group of the population from all other nodes. */
void gn_sim_isolate(struct gn_sim *s, uint32_t group, bool begins);
/* Shuts a node down cleanly, which lets it save its routing table. */
void gn_sim_leave(struct gn_sim *s, uint32_t place);
enum gn_err gn_sim_sleep(struct gn_sim *s, uint32_t place, enum gn_clock_sleep sleep, gn_time_us span);
enum gn_err gn_sim_wake(struct gn_sim *s, uint32_t place, uint32_t life);

/* ---- queue.c ---- */
/* Appends a plan entry to its node's queue. The entry is dropped if the node is down. */
enum gn_err gn_sim_enqueue(struct gn_sim *s, const struct gn_plan_entry *e);
/* Handles GN_SIM_RUN_QUEUE. */
enum gn_err gn_sim_run_queue(struct gn_sim *s, uint32_t place);
void gn_sim_free_queues(struct gn_sim *s);

/* ---- keys.c ---- */
/* Writes or deletes a key as a queued operation. Returns GN_E_AGAIN if the node is busy. */
enum gn_err gn_sim_write_key(struct gn_sim *s, uint32_t place, uint32_t number, bool deletes);
/* Reads a key on a random node. Does nothing unless a version of the key is acknowledged and has not expired. */
enum gn_err gn_sim_read_key(struct gn_sim *s, uint32_t number);

/* ---- copies.c ---- */
/* Counts the copies of all values if the recorder or the observer is due to receive them. Call it every second. */
enum gn_err gn_sim_count_copies(struct gn_sim *s);

/* ---- partition.c ---- */
/* Records that a partition starts (`cut`) or ends. Must be called before s->cut is updated. */
void gn_sim_partition_changes(struct gn_sim *s, bool cut);
void gn_sim_partition_tick(struct gn_sim *s);

/* ---- warm_start.c ---- */
enum gn_err gn_sim_warm(struct gn_sim *s);

/* ---- workload.c: operations ---- */
void gn_sim_on_op(void *ctx, uint32_t place, const struct gn_op_event *event);
/* Returns a new running operation, or NULL if allocation fails. */
struct gn_sim_op *gn_sim_op_take(struct gn_sim *s, enum gn_sim_op_type type, uint32_t place, gn_time_us timeout);
/* Sends the command to the operation's node. If the node rejects the command, the operation is released. For a
 * queued operation, GN_E_AGAIN means that the node is busy. */
enum gn_err gn_sim_op_start(struct gn_sim *s, struct gn_sim_op *op, struct gn_command *command);
/* Exempts a node's running operations from the invariants on their deadline and result. */
void gn_sim_op_excuse(struct gn_sim *s, uint32_t place);
/* Ends the operations that fell into a node's first attempt to join. They count only if that attempt has failed. */
void gn_sim_op_end_held(struct gn_sim *s, uint32_t place, bool has_join_failed);
/* Releases the running operations of a node that has stopped. */
void gn_sim_op_forget(struct gn_sim *s, uint32_t place);
/* Reports the running operations to the observer as unfinished. */
void gn_sim_op_report_unfinished(struct gn_sim *s);
void gn_sim_op_overdue(struct gn_sim *s);

/* ---- workload.c: user requests, which are skipped unless the node is running and awake ---- */
enum gn_err gn_sim_lookup(struct gn_sim *s, uint32_t place, uint64_t target);
enum gn_err gn_sim_put(struct gn_sim *s, uint32_t place, uint32_t number, size_t len);
enum gn_err gn_sim_get(struct gn_sim *s, uint32_t place, uint32_t number);
/* The parts of gn_sim_put and gn_sim_get for queued operations. gn_sim_add_value returns GN_E_EXISTS unless the number
 * is higher than all earlier numbers. The other two functions return GN_E_AGAIN if the node is busy, and
 * gn_sim_get_queued returns GN_E_NOT_FOUND if the value is not acknowledged or has expired. */
enum gn_err gn_sim_add_value(struct gn_sim *s, uint32_t number);
enum gn_err gn_sim_put_queued(struct gn_sim *s, uint32_t place, uint32_t number, size_t len);
enum gn_err gn_sim_get_queued(struct gn_sim *s, uint32_t place, uint32_t number);
/* Returns the lifetime of a new record in seconds. `longest` is the limit for its kind. */
gn_wall_s gn_sim_ttl(const struct gn_sim *s, gn_wall_s longest);
/* Returns true if a record with this expiry time may have expired on a node whose clock is ahead. */
bool gn_sim_may_have_expired(const struct gn_sim *s, gn_wall_s expires_at);
enum gn_err gn_sim_read_all(struct gn_sim *s);
/* Starts a hostile node whose id is closer to value `number` than any honest node. With GN_SIM_VALUE_NONE, the id is
 * random. */
enum gn_err gn_sim_hostile(struct gn_sim *s, uint32_t place, enum gn_adversary_kind kind, uint32_t number);
/* Counts the values that are still suspect at the end of a run as lost. A plan can end before its final reads. */
void gn_sim_judge_suspects(struct gn_sim *s);
/* Handles GN_SIM_PROBE. */
enum gn_err gn_sim_probe(struct gn_sim *s, uint32_t value);
void gn_sim_put_done(struct gn_sim *s, const struct gn_sim_op *op, const struct gn_op_event *event);
/* Flags the values that only this node stores, so that losing them violates no invariant. Call it just before the
 * node stops. */
void gn_sim_orphan_values(struct gn_sim *s, uint32_t place);
void gn_sim_get_done(struct gn_sim *s, const struct gn_sim_op *op, const struct gn_op_event *event);

/* ---- oracle_checks.c: lookups ---- */
/* Returns a 64-bit hash of the whole id. A prefix would not be unique, because hostile nodes choose their prefixes. */
uint64_t gn_sim_id_hash(const struct gn_id *id);
bool gn_sim_is_calm(const struct gn_sim *s);
/* Writes the id of the node closest to `target` that `requester` can reach to `out`, or zero if there is no such
 * node. */
void gn_sim_nearest(struct gn_sim *s, struct gn_id *out, uint32_t requester, const struct gn_id *target);
/* Keeps the duration of a lookup, a get or a put. Sets s->err if allocation fails, which ends the run. */
void gn_sim_keep_time(struct gn_sim *s, const struct gn_sim_op *op, gn_time_us elapsed);
/* Returns true if a lookup has no node to find, because its own node is the only server that is running. */
bool gn_sim_is_only_server(struct gn_sim *s, const struct gn_sim_op *op);
/* Scores a finished lookup, and returns true if it found the closest node. */
bool gn_sim_judge(struct gn_sim *s, const struct gn_sim_op *op, const struct gn_op_event *event);

/* ---- record.c: these functions do nothing without a recorder ---- */
#define GN_SIM_RECORD_TABLES 2048U /* Maximum number of routing tables sampled for the report. */
/* Records the final routing tables and graph. */
void gn_sim_record_last(struct gn_sim *s);
void gn_sim_record_begin(struct gn_sim *s, struct gn_testbed_hooks *hooks);
void gn_sim_record_life(struct gn_sim *s, uint32_t place, bool begins);
/* Records the start of an operation if `end` is NULL, and otherwise its result. */
void gn_sim_record_op(struct gn_sim *s, const struct gn_sim_op *op, const struct gn_op_event *end);
/* Records a finished lookup. `hops` is 0 if the closest node was never queried. */
void gn_sim_record_lookup(struct gn_sim *s, gn_time_us elapsed, unsigned hops);
void gn_sim_record_fault(struct gn_sim *s, const char *label, bool begins);
/* Records a plan entry before it is executed. Network-wide faults are marked in the report's charts. */
void gn_sim_record_entry(struct gn_sim *s, const struct gn_plan_entry *e);
/* Records an invariant check. `failure` is the violation message, or NULL if the invariant held. */
void gn_sim_record_claim(struct gn_sim *s, const char *invariant, const char *failure);
void gn_sim_record_tick(struct gn_sim *s);

/* Records a snapshot of the connectivity graph (graph.c), unless the recorder already has GN_RECORDER_GRAPHS
 * snapshots. */
void gn_sim_record_graph(struct gn_sim *s, const char *label);

/* ---- oracle_checks.c: invariants ---- */
GN_MUST_CHECK enum gn_err gn_sim_inspectors_new(struct gn_sim *s);
void gn_sim_check_tables(struct gn_sim *s);
/* Copies a bucket's contacts, without replacement contacts, to s->inspectors[0].peers and returns their number. */
size_t gn_sim_peers(struct gn_sim *s, uint32_t place, unsigned bucket);
/* Counts one check of `invariant`, and records a violation with the formatted message if `claim` is false. Returns
 * `claim`. */
__attribute__((format(printf, 4, 5))) bool gn_sim_holds(struct gn_sim *s, bool claim, const char *invariant,
                                                        const char *format, ...);

#endif
