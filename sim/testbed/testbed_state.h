/* sim/testbed/testbed_state.h - the state of a testbed, shared only by the files in sim/testbed/.
 *
 * Each file calls only the files that are listed below it. The lower files pass input to an overlay through
 * gn_testbed_deliver.
 *
 *   testbed.c                 setup, teardown and statistics
 *   testbed_shards.c          synchronization windows and alarms
 *   testbed_event.c           delivers events to nodes
 *   testbed_node.c            starts, stops and wakes nodes
 *   testbed_step.c            runs one step of an overlay and executes its effects
 *   sealed.c, streams.c     real encryption and real QUIC
 *   testbed_link.c, testbed_disk.c, testbed_fault.c   the network, the disks and their faults
 *   testbed_mail.c            event queues and messages between shards
 *   testbed_base.c            time, hashes and errors
 */
#ifndef GN_SIM_TESTBED_TESTBED_STATE_H
#define GN_SIM_TESTBED_TESTBED_STATE_H

#include "base/rng.h"
#include "overlay/kad/address_book.h"
#include "sim/engine/meter.h"
#include "sim/engine/packets.h"
#include "sim/engine/wheel.h"
#include "sim/testbed/disk.h"
#include "sim/testbed/latency.h"
#include "sim/testbed/null_crypto.h"
#include "sim/testbed/path.h"
#include "sim/testbed/testbed.h"

#define GN_TESTBED_REPLY_MAX 1150U /* Maximum size of a response body in a datagram, in bytes. */
#define GN_TESTBED_START \
    GN_SECONDS(100) /* The clock starts above zero, because some code uses time 0 to mean "never". \
                     */

/* The kind of an event, stored in the upper 3 bits of `ref`. The lower 29 bits hold a packet handle or an alarm's
 * argument. */
enum gn_testbed_kind {
    GN_TESTBED_QUERY,
    GN_TESTBED_REPLY,
    GN_TESTBED_STORED, /* A disk write has become durable. The packet carries the result. */
    GN_TESTBED_TIMER,
    GN_TESTBED_ALARM,
    GN_TESTBED_QUERY_DOWN, /* A packet has reached the recipient's downlink queue. */
    GN_TESTBED_REPLY_DOWN,
    GN_TESTBED_WAKE, /* A freeze or suspend ends. */
};
#define GN_TESTBED_DOWN ((uint32_t)GN_TESTBED_QUERY_DOWN - (uint32_t)GN_TESTBED_QUERY)
#define GN_TESTBED_REF_BITS 29U
#define GN_TESTBED_REF_MASK ((UINT32_C(1) << GN_TESTBED_REF_BITS) - 1U)

struct gn_testbed_node {
    struct gn_overlay *overlay; /* The node's DHT state, or NULL if the node is down. */
    gn_time_us timer_at;        /* Time of the queued timer event, or GN_TIME_NEVER if none is queued. */
    uint64_t hash;
    uint64_t id_head; /* First 8 bytes of the node's id. */
    gn_book_handle contact;
    uint32_t seq;     /* Number of events that the nodes at this index have caused. */
    uint32_t packets; /* Number of packets sent, used as the random number counter for packet faults. */
    uint32_t life;    /* Number of times that a node has started at this index. */
    struct gn_null_signer signer;
    struct gn_rng rng;
    struct gn_disk disk;
    gn_time_us since;  /* Time at which the node last started. */
    uint32_t identity; /* Number of identities that nodes at this index have had. */
    uint32_t disk_ops; /* Number of disk requests, used as the random number counter for disk faults. */
    bool hostile;      /* True if this is a hostile node, which has no overlay. */
};

/* The location of a simulated node. It is kept in its own compact array, because it is read for every packet to the
 * node. */
struct gn_testbed_site {
    uint16_t spot;      /* Location in the latency model (sim/testbed/latency.h). Unused with GN_LATENCY_PLANE. */
    uint16_t access_us; /* One-way delay of the node's access link, which is added to the delay between locations. */
};

/* A delivered query that awaits its response. The overlay refers to the query by its number. */
struct gn_testbed_query {
    union {
        uint64_t txid;
        struct gn_link_query *stream; /* For a query over real QUIC, its stream, or NULL if the stream has closed. */
    };
    gn_time_us at;
    uint32_t place; /* Index of the node that sent the query. */
    uint32_t life;
    uint16_t port; /* Source port of the query. */
    uint8_t via;
    uint8_t method;
    uint8_t why; /* An enum gn_query_why. */
    bool open;
};

/* Undo information for a write that is not yet durable. */
struct gn_testbed_unsynced {
    uint32_t place;
    uint32_t packet; /* Handle of the packet that will report the write's completion. */
    /* The key and the previous record, whose bytes are in `copy`. `copy` is NULL if the key was new. */
    struct gn_store_entry was;
    uint8_t *copy;
};

/* An encrypted datagram or QUIC packet to be sent. */
struct gn_testbed_datagram {
    struct gn_addr to;
    struct gn_slice bytes;
    bool query; /* True for a query, and false for a response. */
    bool quic;
    uint8_t method;
    uint8_t why;
};

struct gn_link_query;
struct gn_sealed;
struct gn_streams;

/* A buffer of messages for another shard. Each pair of shards has two buffers, so that one is written while the
 * buffer from the previous window is read. */
struct gn_shard_mail {
    uint8_t *bytes;
    size_t len;
    size_t cap;
};

struct gn_testbed_unsent {
    uint64_t txid;
    enum gn_err err;
};

/* A hook call that is deferred until the threads next synchronize. It reports either a packet or the next operation
 * event. */
struct gn_shard_report {
    gn_time_us at;
    uint32_t place; /* Index of the node involved, used to order the deferred calls. */
    bool is_packet;
    struct gn_testbed_packet packet;
};

/* A shard runs a subset of the nodes on one thread. Shards share no mutable state during a window (see
 * testbed_shards.c). */
struct gn_shard {
    struct gn_testbed *testbed;
    gn_time_us now;
    uint64_t sum;       /* Sum of the rolling hashes of this shard's nodes. */
    gn_time_us next_at; /* Time of the earliest event that this shard has queued or has sent to another shard. */
    unsigned number;
    bool runs;       /* True while the shard is processing events between two synchronization points. */
    enum gn_err err; /* The first fatal error, which ends the run. */
    struct gn_outbox *out;
    struct gn_wheel wheel;
    struct gn_packets packets;
    struct gn_book book;
    struct gn_meter meter;
    struct gn_env env; /* Environment of the node that is currently running, set by gn_testbed_select_node. */
    struct gn_crypto crypto;
    struct gn_overlay_counters counters; /* Counters shared by all overlays in the shard if config.one_count is set. */
    struct gn_disk_scratch scratch;
    struct gn_store_request *reads; /* Disk reads that the current step has requested. */
    size_t reads_len;
    size_t reads_cap;
    struct gn_testbed_unsent *unsent; /* Queries of the current step that could not be encrypted. */
    size_t unsent_len;
    size_t unsent_cap;
    struct gn_testbed_query *asked; /* Ring of queries that await a response. Its capacity is a power of two. */
    uint64_t asked_first;           /* Sequence number of the oldest query in the ring buffer `asked`. */
    uint64_t asked_next;
    uint64_t asked_late; /* Number of the latest query that expired unanswered, plus 1. */
    uint64_t asked_cap;
    struct gn_testbed_unsynced *unsynced;
    size_t unsynced_len;
    size_t unsynced_cap;
    struct gn_outbox *ops;           /* Deferred operation events, in the order in which they occurred. */
    struct gn_shard_report *reports; /* Deferred hook calls for operation events and packets, in order. */
    size_t reports_len;
    size_t reports_cap;
    size_t reports_at;
    size_t ops_at;
    /* Outgoing message buffers by destination shard, or NULL if there is only one shard. */
    struct gn_shard_mail (*mail)[2];
    /* Time of the earliest event that this shard has sent to another shard and that has not been read yet. */
    gn_time_us mail_at;
    struct gn_testbed_totals totals;
    uint64_t group_bytes[GN_POPULATION_MAX]; /* Bytes sent by each group of the population. */
};

struct gn_testbed {
    struct gn_testbed_config config;
    /* Points to gn_testbed_step, so that lower-level files can call it without a dependency cycle. */
    enum gn_err (*deliver)(struct gn_shard *l, struct gn_testbed_node *n, struct gn_input *in);
    struct gn_testbed_hooks hooks;
    struct gn_testbed_node *nodes;
    struct gn_testbed_site *sites; /* Location of each simulated node. */
    struct gn_shard *shards[GN_TESTBED_SHARDS_MAX];
    unsigned shards_len;
    /* Number of times that the threads have synchronized. Its lowest bit selects the message buffer to write. */
    unsigned round;
    gn_time_us window_end;       /* The last microsecond that the threads may simulate before they next synchronize. */
    uint64_t alarmed;            /* Number of alarms processed. */
    struct gn_meter meter;       /* Counts the memory that belongs to no shard. */
    struct gn_event_heap alarms; /* Pending alarms. All shards pause while an alarm is handled. */
    uint64_t key;                /* Secret key for the stand-in cryptography. */
    uint64_t random_seed;        /* Seed for the random choices that gn_testbed_reseed changes. */
    struct gn_sealed *sealed;    /* State for real datagram encryption. NULL if the simulation does not use it. */
    struct gn_streams *streams;  /* State for real QUIC streams. NULL if the simulation does not use them. */
    /* The trace hash so far. The sum of all nodes' event hashes is mixed into it at the end of each virtual second. */
    uint64_t fold;
    uint64_t second; /* The current virtual second, whose events have not been mixed into `fold` yet. */
    struct gn_latency latency;
    struct gn_groups groups;
    uint32_t isolated;       /* One bit for each group of the population that is cut off. */
    struct gn_path *paths;   /* Access link of each node, or NULL if no link has limits. */
    struct gn_nat **nats;    /* NAT of each node, or NULL if there are no NATs. */
    struct gn_clock *clocks; /* Clock of each node, or NULL if all clocks are accurate. */
    uint8_t *full;           /* Disk-full flag of each node, or NULL if no disk was ever full. */
    bool has_lines;          /* True if access links have loss bursts, bandwidth limits or a small MTU. */
    bool obstructed;         /* True if each packet must be checked against access links or a partition. */
    bool disks_fail;         /* True if any random disk fault is enabled. */
};

/* Returns the testbed time at which the run started. */
static inline gn_time_us gn_testbed_start_time(const struct gn_testbed *w)
{
    return GN_TESTBED_START + w->config.age;
}

/* Returns the shard that runs node `place`. Each block of eight consecutive nodes belongs to one shard, which avoids
 * false sharing between threads. */
static inline struct gn_shard *gn_testbed_shard(const struct gn_testbed *w, uint32_t place)
{
    return w->shards[w->shards_len == 1U ? 0 : place / 8U % w->shards_len];
}

/* Passes an input to a node's overlay. The files that gn_testbed_step calls use this instead of calling gn_testbed_step
 * directly. */
static inline enum gn_err gn_testbed_deliver(struct gn_shard *l, struct gn_testbed_node *n, struct gn_input *in)
{
    return l->testbed->deliver(l, n, in);
}

/* ---- testbed_shards.c ---- */
GN_MUST_CHECK enum gn_err gn_testbed_shards_new(struct gn_testbed *w);
void gn_testbed_shards_free(struct gn_testbed *w);

/* ---- testbed_event.c ---- */
/* Processes a shard's events up to and including the time `until`. */
void gn_testbed_process_events(struct gn_shard *l, gn_time_us until);
/* Notifies the observer that a node has processed the event `e`. */
void gn_testbed_report_event(const struct gn_testbed *w, const struct gn_event *e);

/* ---- testbed_node.c ---- */
/* Passes the node's current contact and addresses to its overlay. */
GN_MUST_CHECK enum gn_err gn_testbed_update_self(struct gn_shard *l, struct gn_testbed_node *n);
void gn_testbed_wake(struct gn_shard *l, struct gn_testbed_node *n);

/* ---- testbed_step.c ---- */
/* Points the shard's environment at this node's crypto and random generator. Call it before calling into the node's
 * overlay. */
void gn_testbed_select_node(struct gn_shard *l, struct gn_testbed_node *n);
/* Passes an input to a node, executes the effects and resulting disk reads, and rearms the timer. Returns the
 * overlay's result. */
enum gn_err gn_testbed_step(struct gn_shard *l, struct gn_testbed_node *n, struct gn_input *in);
/* Schedules a timer event if the node's next deadline is earlier than its queued timer. */
void gn_testbed_arm(struct gn_shard *l, struct gn_testbed_node *n);

/* ---- testbed_link.c ---- */
/* Returns the method of an encoded query, or 0 if the body is too short. */
uint8_t gn_testbed_method_of(struct gn_slice body);
/* Copies a datagram, adds it to the traffic counters and sends it. */
void gn_testbed_send_datagram(struct gn_shard *l, struct gn_testbed_node *from, const struct gn_testbed_datagram *d);
/* Registers a delivered query and assigns it a number. If allocation fails, records the error, which ends the run,
 * and returns false. */
bool gn_testbed_keep_query(struct gn_shard *l, uint64_t *number, const struct gn_packet *p, uint32_t from);
/* Marks a query as answered and returns it, or returns NULL if the query has expired. The pointer is valid until the
 * next query is registered. */
struct gn_testbed_query *gn_testbed_close_query(struct gn_shard *l, uint64_t number);
uint32_t gn_testbed_wire_bytes(const struct gn_packet *p, bool query);
uint64_t gn_testbed_tag_of(const struct gn_shard *l, const struct gn_packet *p, uint32_t from, uint32_t to);
/* Returns the one-way delay from node `a` to node `b`, with jitter selected by `draw`. */
gn_time_us gn_testbed_delay(const struct gn_testbed *w, uint32_t a, uint32_t b, uint64_t draw);
struct gn_addr gn_testbed_addr(const struct gn_testbed *w, uint32_t place);
void gn_testbed_send_query(struct gn_shard *l, struct gn_testbed_node *from, const struct gn_effect *fx);
/* Sends a response to the node that sent the query `a`. */
void gn_testbed_send_reply(struct gn_shard *l, struct gn_testbed_node *from, const struct gn_testbed_query *a,
                           struct gn_slice body);
void gn_testbed_report_fate(struct gn_shard *l, const struct gn_packet *p, const struct gn_event *arrival,
                            enum gn_testbed_fate fate);

/* ---- testbed_disk.c ---- */
void gn_testbed_query_store(struct gn_shard *l, struct gn_testbed_node *n, const struct gn_store_request *r);
void gn_testbed_read_store(struct gn_shard *l, struct gn_testbed_node *n, struct gn_store_answer *answer,
                           const struct gn_store_request *request);
void gn_testbed_finish_write(struct gn_shard *l, struct gn_testbed_node *n, uint32_t handle);
/* Applies the effects of a crash to a node's disk, which may undo writes that are not yet durable. */
void gn_testbed_crash_disk(struct gn_shard *l, struct gn_testbed_node *n);
void gn_testbed_disks_fini(struct gn_shard *l);

/* ---- testbed_fault.c ---- */
/* Applies access links and partitions to a packet. Returns GN_TESTBED_SENT if the packet gets through, and adds any
 * extra delay to *t. */
enum gn_testbed_fate gn_testbed_obstruct(struct gn_shard *l, gn_time_us *t, const struct gn_testbed_node *from,
                                         const struct gn_testbed_node *to, const struct gn_packet *p, uint32_t bytes);
/* Adds a packet to the recipient's downlink queue. Returns its delivery time, or GN_TIME_NEVER if the queue is full. */
gn_time_us gn_testbed_pass_downlink(struct gn_shard *l, const struct gn_testbed_node *to, const struct gn_packet *p,
                                    uint32_t bytes);
/* Returns the index of the node whose public address node `place` uses. That is the node itself, unless it is behind
 * a carrier-grade NAT. */
uint32_t gn_testbed_address_of(const struct gn_testbed *w, uint32_t place);
/* Returns the index of the node that receives packets sent to `port` at the address of node `place`, or
 * GN_TESTBED_PLACES_MAX if there is none. */
uint32_t gn_testbed_behind(const struct gn_testbed *w, uint32_t place, uint16_t port);
/* Applies the sender's NAT to the source port of a packet. Returns false if the NAT blocks the packet. */
bool gn_testbed_translate_out(struct gn_shard *l, const struct gn_testbed_node *from, const struct gn_testbed_node *to,
                              struct gn_packet *p);
bool gn_testbed_translate_in(struct gn_shard *l, const struct gn_testbed_node *from, const struct gn_testbed_node *to,
                             const struct gn_packet *p);
/* Drops or postpones an event if its node is asleep, and returns true in that case. */
bool gn_testbed_defer_if_asleep(struct gn_shard *l, struct gn_testbed_node *n, const struct gn_event *e);
void gn_testbed_faults_fini(struct gn_testbed *w);
/* Allocates a separate clock for each node, unless the clocks already exist. */
GN_MUST_CHECK enum gn_err gn_testbed_need_clocks(struct gn_testbed *w);
/* These functions return the node's own monotonic time and wall-clock time. */
gn_time_us gn_testbed_node_now(const struct gn_shard *l, const struct gn_testbed_node *n);
gn_wall_s gn_testbed_node_wall(const struct gn_shard *l, const struct gn_testbed_node *n);

/* ---- testbed_mail.c ---- */
/* Queues an event in its destination's shard. If the event carries a packet, the event takes over one reference to
 * it. */
void gn_testbed_send_event(struct gn_shard *l, const struct gn_event *e);
/* Creates an event that is caused by the node `from`, and queues it for the node with index `to`. */
void gn_testbed_queue(struct gn_shard *l, gn_time_us at, uint32_t to, struct gn_testbed_node *from, uint32_t ref);
void gn_testbed_drop_packet(struct gn_shard *l, uint32_t handle);
/* Queues the events that other shards sent to this shard before the last synchronization. */
void gn_testbed_read_mail(struct gn_shard *l);
/* Clears the outgoing message buffers that were written two synchronizations ago, which the other shards have read
 * by now. */
void gn_testbed_empty_mail(struct gn_shard *l);
/* Reports a packet to the `packet` hook. With several shards, the call is deferred until the threads next
 * synchronize. */
void gn_testbed_report_packet(struct gn_shard *l, uint32_t place, const struct gn_testbed_packet *packet);
/* Reports an operation event to the `op` hook. While a shard is processing events, the call is deferred until the
 * threads next synchronize. */
void gn_testbed_report_op(struct gn_shard *l, uint32_t place, const struct gn_effect *fx);

/* ---- testbed_base.c ---- */
void gn_testbed_hash_value(struct gn_shard *l, struct gn_testbed_node *n, uint64_t x);
/* Mixes an event into the rolling hash of its destination node. */
void gn_testbed_hash_event(struct gn_shard *l, const struct gn_event *e);
/* Records `err` in the shard unless it already has an error. Any error other than GN_OK ends the run. */
void gn_testbed_fail(struct gn_shard *l, enum gn_err err);
/* Returns the sum of the rolling hashes of all nodes. */
uint64_t gn_testbed_sum(const struct gn_testbed *w);
uint32_t gn_testbed_place(const struct gn_testbed *w, const struct gn_testbed_node *n);
gn_wall_s gn_testbed_wall_at(gn_time_us t);

#endif
