/* sim/world/world_state.h - the parts of a world; for its own files only.
 *
 * Life, Threads, Purity: as sim/world/world.h.
 *
 * Calls go down this list. What a lower file has for a node's overlay goes through gn_world_deliver.
 *
 *   world.c         its life; looking in
 *   world_shards.c  windows, alarms
 *   world_event.c   an event goes to its node
 *   world_node.c    nodes begin, end, sleep, wake
 *   world_step.c    a step of an overlay, and its effects
 *   sealed.c, streams.c   real datagrams, real QUIC
 *   world_link.c, world_disk.c, world_fault.c   what lies between nodes, their disks, what fails
 *   world_mail.c    events on their way
 *   world_base.c    time, hashes, errors
 */
#ifndef GN_SIM_WORLD_WORLD_STATE_H
#define GN_SIM_WORLD_WORLD_STATE_H

#include "base/rng.h"
#include "overlay/kad/address_book.h"
#include "sim/engine/meter.h"
#include "sim/engine/packets.h"
#include "sim/engine/wheel.h"
#include "sim/world/disk.h"
#include "sim/world/latency.h"
#include "sim/world/null_crypto.h"
#include "sim/world/path.h"
#include "sim/world/world.h"

#define GN_WORLD_REPLY_MAX 1150U       /* bytes of a body in a datagram */
#define GN_WORLD_START GN_SECONDS(100) /* time 0 means "never" in some places; and the world's age is added */

/* The upper 3 bits of an event's `ref`; the lower 29 are a packet's handle, or what an alarm is about. */
enum gn_world_kind {
    GN_WORLD_QUERY,
    GN_WORLD_REPLY,
    GN_WORLD_STORED, /* a write is durable: packet with the answer */
    GN_WORLD_TIMER,
    GN_WORLD_ALARM,
    GN_WORLD_QUERY_DOWN, /* a packet has come as far as the line down of its node */
    GN_WORLD_REPLY_DOWN,
    GN_WORLD_WAKE, /* a suspend is over */
};
#define GN_WORLD_DOWN ((uint32_t)GN_WORLD_QUERY_DOWN - (uint32_t)GN_WORLD_QUERY)
#define GN_WORLD_REF_BITS 29U
#define GN_WORLD_REF_MASK ((UINT32_C(1) << GN_WORLD_REF_BITS) - 1U)

struct gn_world_node {
    struct gn_overlay *overlay; /* NULL: no node is here */
    gn_time_us timer_at;        /* of the timer event that is queued; GN_TIME_NEVER: none */
    uint64_t hash;
    uint64_t id_head; /* first 8 bytes of its id */
    gn_book_handle contact;
    uint32_t seq;     /* events caused */
    uint32_t packets; /* packets sent: the counter of the draws about them */
    uint32_t life;    /* starts so far */
    struct gn_null_signer signer;
    struct gn_rng rng;
    struct gn_disk disk;
    gn_time_us since;  /* up since */
    uint32_t identity; /* identities so far */
    uint32_t disk_ops; /* requests to a disk that may fail: the counter of the draws about them */
    bool hostile;      /* no overlay, but a hostile node is here */
};

/* Where a place is. Apart from the nodes, since it is needed for each packet that is sent there. */
struct gn_world_site {
    uint16_t spot;      /* see sim/world/latency.h; not of a plane, where it is the place itself */
    uint16_t access_us; /* one way, between the node and its city */
};

/* A query that was delivered and may be answered; the overlay knows its number. */
struct gn_world_query {
    union {
        uint64_t txid;
        struct gn_link_query *stream; /* of a real one; NULL: it has ended */
    };
    gn_time_us at;
    uint32_t place; /* of the asker */
    uint32_t life;
    uint16_t port; /* where the query came from */
    uint8_t via;
    uint8_t method;
    uint8_t why; /* enum gn_query_why */
    bool open;
};

/* A write that is not durable yet: what was there before. */
struct gn_world_unsynced {
    uint32_t place;
    uint32_t packet;           /* that will tell the node that it is */
    struct gn_store_entry was; /* the key; and the record, if there was one: */
    uint8_t *copy;
};

/* What a seal wants sent. */
struct gn_world_datagram {
    struct gn_addr to;
    struct gn_slice bytes;
    bool query; /* from the asker to the node that answers */
    bool quic;
    uint8_t method;
    uint8_t why;
};

struct gn_link_query;
struct gn_sealed;
struct gn_streams;

/* A message to a node of another shard waits here until the next window. Those of one window are written while those of
 * the one before are read. */
struct gn_shard_mail {
    uint8_t *bytes;
    size_t len;
    size_t cap;
};

/* Something that is told when the window is over: a packet's fate, or the next event of an operation. */
struct gn_shard_report {
    gn_time_us at;
    uint32_t place; /* of the node that took part in it */
    bool is_packet;
    struct gn_world_packet packet;
};

/* What runs the nodes of some places. Many shards run at the same time, each by a thread, and share nothing that
 * changes meanwhile: see world_shards.c. */
struct gn_shard {
    struct gn_world *world;
    gn_time_us now;
    uint64_t sum;       /* of its nodes' hashes */
    gn_time_us next_at; /* its next event, or the first that it has sent to others, whichever comes first */
    unsigned number;
    bool runs;       /* a window is on */
    enum gn_err err; /* the first that ends the run */
    struct gn_outbox *out;
    struct gn_wheel wheel;
    struct gn_packets packets;
    struct gn_book book;
    struct gn_meter meter;
    struct gn_env env; /* of the node whose overlay is called: see gn_world_equip */
    struct gn_crypto crypto;
    struct gn_overlay_counters counters; /* of all its overlays, with config.one_count */
    struct gn_disk_scratch scratch;
    struct gn_store_request *reads; /* of the step that runs */
    size_t reads_len;
    size_t reads_cap;
    struct gn_world_query *asked; /* ring, a power of two */
    uint64_t asked_first;         /* numbers of the oldest, and of the next */
    uint64_t asked_next;
    uint64_t asked_late; /* behind the last one that was not answered in time */
    uint64_t asked_cap;
    struct gn_world_unsynced *unsynced;
    size_t unsynced_len;
    size_t unsynced_cap;
    struct gn_outbox *ops;           /* events of operations, in the order in which they happened */
    struct gn_shard_report *reports; /* the order of these and of packets */
    size_t reports_len;
    size_t reports_cap;
    size_t reports_at;
    size_t ops_at;
    struct gn_shard_mail (*mail)[2]; /* by number of the other shard; NULL: there is none */
    gn_time_us mail_at;              /* the first of those that were not read */
    struct gn_world_totals totals;
};

struct gn_world {
    struct gn_world_config config;
    /* gn_world_step, for files that it calls */
    enum gn_err (*deliver)(struct gn_shard *l, struct gn_world_node *n, struct gn_input *in);
    struct gn_world_hooks hooks;
    struct gn_world_node *nodes;
    struct gn_world_site *sites; /* by place */
    struct gn_shard *shards[GN_WORLD_SHARDS_MAX];
    unsigned shards_len;
    unsigned round;              /* windows so far: which mail is written */
    gn_time_us window_end;       /* the last moment of the one that runs */
    uint64_t alarmed;            /* alarms so far */
    struct gn_meter meter;       /* of what follows */
    struct gn_event_heap alarms; /* they stop all shards */
    uint64_t key;                /* of the null crypto */
    uint64_t random_seed;        /* the seed of what gn_world_reseed changes */
    struct gn_sealed *sealed;    /* NULL: links are modelled */
    struct gn_streams *streams;  /* NULL: streams are */
    uint64_t fold;               /* of the sums of past seconds */
    uint64_t second;             /* that the shards' sums belong to */
    struct gn_latency latency;
    struct gn_groups groups;
    struct gn_path *paths;   /* by place; NULL: no line has limits */
    struct gn_nat **nats;    /* by place; NULL: there are no NATs */
    struct gn_clock *clocks; /* by place; NULL: all are right */
    uint8_t *full;           /* by place; NULL: no disk is */
    bool has_lines;          /* bursts, bandwidth or a small MTU */
    bool obstructed;         /* that, or a partition: packets are looked at one by one */
    bool disks_fail;         /* some fault of disks is on */
};

/* When the run began. */
static inline gn_time_us gn_world_start_time(const struct gn_world *w)
{
    return GN_WORLD_START + w->config.age;
}

/* Neighbours are in one shard, so that no two threads write to one line of the cache. */
static inline struct gn_shard *gn_world_shard(const struct gn_world *w, uint32_t place)
{
    return w->shards[w->shards_len == 1U ? 0 : place / 8U % w->shards_len];
}

/* The overlay of the node gets an input, from a file that gn_world_step calls. */
static inline enum gn_err gn_world_deliver(struct gn_shard *l, struct gn_world_node *n, struct gn_input *in)
{
    return l->world->deliver(l, n, in);
}

/* world_shards.c */
GN_MUST_CHECK enum gn_err gn_world_shards_new(struct gn_world *w);
void gn_world_shards_free(struct gn_world *w);

/* world_event.c */
/* Takes the events of a shard up to `until`. */
void gn_world_process_events(struct gn_shard *l, gn_time_us until);
/* A node has taken an event. */
void gn_world_report_event(const struct gn_world *w, const struct gn_event *e);

/* world_node.c */
/* The overlay hears what its contact is now. */
GN_MUST_CHECK enum gn_err gn_world_update_self(struct gn_shard *l, struct gn_world_node *n);
void gn_world_wake(struct gn_shard *l, struct gn_world_node *n);

/* world_step.c */
/* The shard's env becomes that of this node: before any call of its overlay that may need crypto or random numbers. */
void gn_world_select_node(struct gn_shard *l, struct gn_world_node *n);
/* One step of one node, with everything that comes of it. Gives the overlay's error. */
enum gn_err gn_world_step(struct gn_shard *l, struct gn_world_node *n, struct gn_input *in);
/* Its next event may be due earlier than was thought. */
void gn_world_arm(struct gn_shard *l, struct gn_world_node *n);

/* world_link.c */
/* The third thing in a query's body. */
uint8_t gn_world_method_of(struct gn_slice body);
/* Copies the datagram, counts it and sends it. */
void gn_world_send_datagram(struct gn_shard *l, struct gn_world_node *from, const struct gn_world_datagram *d);
/* Gives a number to a query that was delivered. False: there is no memory, and the world has failed. */
bool gn_world_keep_query(struct gn_shard *l, uint64_t *number, const struct gn_packet *p, uint32_t from);
/* It is answered now. NULL: so late that no node waits any more. Borrowed until the next query. */
struct gn_world_query *gn_world_close_query(struct gn_shard *l, uint64_t number);
uint32_t gn_world_wire_bytes(const struct gn_packet *p, bool query);
uint64_t gn_world_tag_of(const struct gn_shard *l, const struct gn_packet *p, uint32_t from, uint32_t to);
/* One way; the draw decides about jitter. */
gn_time_us gn_world_delay(const struct gn_world *w, uint32_t a, uint32_t b, uint64_t draw);
struct gn_addr gn_world_addr(uint32_t place);
void gn_world_send_query(struct gn_shard *l, struct gn_world_node *from, const struct gn_effect *fx);
/* To who asked *a. */
void gn_world_send_reply(struct gn_shard *l, struct gn_world_node *from, const struct gn_world_query *a,
                         struct gn_slice body);
void gn_world_report_fate(struct gn_shard *l, const struct gn_packet *p, const struct gn_event *arrival,
                          enum gn_world_fate fate);

/* world_disk.c */
void gn_world_query_store(struct gn_shard *l, struct gn_world_node *n, const struct gn_store_request *r);
void gn_world_read_store(struct gn_shard *l, struct gn_world_node *n, struct gn_store_answer *answer,
                         const struct gn_store_request *request);
void gn_world_finish_write(struct gn_shard *l, struct gn_world_node *n, uint32_t handle);
/* The node crashes: what was not durable may be gone. */
void gn_world_crash_disk(struct gn_shard *l, struct gn_world_node *n);
void gn_world_disks_fini(struct gn_shard *l);

/* world_fault.c */
/* Asked about each packet while something is in the way. SENT: it will arrive; *t, how long it takes, may have grown.
 */
enum gn_world_fate gn_world_obstruct(struct gn_shard *l, gn_time_us *t, const struct gn_world_node *from,
                                     const struct gn_world_node *to, const struct gn_packet *p, uint32_t bytes);
/* A packet has come as far as the line down: gives the time when it is through, GN_TIME_NEVER when it is dropped. */
gn_time_us gn_world_pass_downlink(struct gn_shard *l, const struct gn_world_node *to, const struct gn_packet *p,
                                  uint32_t bytes);
/* The place whose address another one at this place has. */
uint32_t gn_world_address_of(const struct gn_world *w, uint32_t place);
/* The place that a port at the address of a place leads to; GN_WORLD_PLACES_MAX: none. */
uint32_t gn_world_behind(const struct gn_world *w, uint32_t place, uint16_t port);
/* Ports of a packet that is sent. False: it does not get out. */
bool gn_world_translate_out(struct gn_shard *l, const struct gn_world_node *from, const struct gn_world_node *to,
                            struct gn_packet *p);
bool gn_world_translate_in(struct gn_shard *l, const struct gn_world_node *from, const struct gn_world_node *to,
                           const struct gn_packet *p);
/* An event for a node that sleeps: true, it was dealt with. */
bool gn_world_defer_if_asleep(struct gn_shard *l, struct gn_world_node *n, const struct gn_event *e);
void gn_world_faults_fini(struct gn_world *w);
/* Clocks that may be wrong, from now on. */
GN_MUST_CHECK enum gn_err gn_world_need_clocks(struct gn_world *w);
/* The node's clocks. */
gn_time_us gn_world_node_now(const struct gn_shard *l, const struct gn_world_node *n);
gn_wall_s gn_world_node_wall(const struct gn_shard *l, const struct gn_world_node *n);

/* world_mail.c */
/* The event goes to its destination; a packet in it as well, with one of the shard's references. */
void gn_world_send_event(struct gn_shard *l, const struct gn_event *e);
/* Queues an event caused by `from`. */
void gn_world_queue(struct gn_shard *l, gn_time_us at, uint32_t to, struct gn_world_node *from, uint32_t ref);
void gn_world_drop_packet(struct gn_shard *l, uint32_t handle);
/* What the others have sent in the window before. */
void gn_world_read_mail(struct gn_shard *l);
/* What was written two windows ago has been read. */
void gn_world_empty_mail(struct gn_shard *l);
/* A packet has met its fate, for those that look at each. */
void gn_world_report_packet(struct gn_shard *l, uint32_t place, const struct gn_world_packet *packet);
/* An operation of the node at `place` has something to tell. */
void gn_world_report_op(struct gn_shard *l, uint32_t place, const struct gn_effect *fx);

/* world_base.c */
void gn_world_hash_value(struct gn_shard *l, struct gn_world_node *n, uint64_t x);
/* In the hash of its node. */
void gn_world_hash_event(struct gn_shard *l, const struct gn_event *e);
/* The first error ends the run. */
void gn_world_fail(struct gn_shard *l, enum gn_err err);
/* Of the nodes' hashes. */
uint64_t gn_world_sum(const struct gn_world *w);
uint32_t gn_world_place(const struct gn_world *w, const struct gn_world_node *n);
gn_wall_s gn_world_wall_at(gn_time_us t);

#endif
