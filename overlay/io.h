/* overlay/io.h - the inputs and effects of the DHT state machine, and the outbox that collects the effects.
 *
 * An input needs to be valid only during the call to gn_overlay_step. Effects, and the data that they point to,
 * remain valid until gn_outbox_clear. The driver is the code that supplies the inputs and carries out the effects.
 *
 * The overlay learns everything through its inputs, so a recorded list of inputs replays a node exactly.
 */
#ifndef GN_OVERLAY_IO_H
#define GN_OVERLAY_IO_H

#include <stddef.h>
#include <stdint.h>

#include "base/alloc.h"
#include "base/contact.h"
#include "base/err.h"
#include "base/slice.h"
#include "base/time.h"

/* Maximum size in bytes of a query body in a datagram that does not include the sender's contact details. Longer
 * queries need a stream. */
#define GN_DATAGRAM_BODY_MAX 1135U
#define GN_VALUE_INLINE_MAX 1000U /* Largest value in bytes that is sent in a datagram. */
#define GN_VALUE_MAX 65536U       /* Largest value in bytes that is sent on a QUIC stream. */

/* The transport that carries a query. */
enum gn_via {
    GN_VIA_DATAGRAM, /* An encrypted UDP datagram, which needs one round trip. */
    GN_VIA_STREAM,   /* One QUIC stream per query, for values that do not fit in a datagram. */
};

/* ---- Commands from the application ---- */

/* Operation id, chosen by the caller. It must be nonzero and unique among running operations. */
typedef uint32_t gn_op_id;

enum gn_command_type {
    GN_CMD_PING, /* Checks whether `contact` replies. */
    /* Joins the network through `contact`. If the contact's id is zero, any node at that address is accepted. */
    GN_CMD_BOOTSTRAP,
    GN_CMD_FIND,          /* Finds the k nodes closest to `target`. */
    GN_CMD_GET,           /* Fetches the immutable or mutable record with the key `target`. */
    GN_CMD_PUT,           /* Stores `record` on the k closest nodes. */
    GN_CMD_GET_PROVIDERS, /* Finds the nodes that provide the content `target`. */
    /* Announces that this node provides the content `target`. The overlay signs and renews the record. */
    GN_CMD_PROVIDE,
    GN_CMD_UNPROVIDE, /* Stops announcing the content `target`. */
    /* Republishes all records that this node has published. The command finishes when each record has been attempted
     * once. */
    GN_CMD_REPUBLISH,
    GN_CMD_FORGET, /* Removes `contact.id` from the routing table. */
};

enum gn_command_flags {
    GN_CMDF_EXPLAIN = 1U << 0, /* Report every step of the lookup as a GN_OPEV_HOP event. */
    /* For PUT and PROVIDE: also store the record locally, and republish it until it expires. */
    GN_CMDF_KEEP = 1U << 1,
    /* For a PUT of a mutable record: write only if the stored sequence number equals `cas_seq`. */
    GN_CMDF_CAS = 1U << 2,
    GN_CMDF_BACKGROUND = 1U << 3, /* Use 3 concurrent queries instead of the usual 6. */
    GN_CMDF_FAST = 1U << 4,       /* Use 10 concurrent queries, which is slightly faster and sends more packets. */
    /* For FIND, GET and GET_PROVIDERS: look up the key along disjoint paths (S/Kademlia), as PUT and PROVIDE always
     * do. */
    GN_CMDF_SECURE = 1U << 5,
    GN_CMDF_STRETCH = 1U << 6, /* Extend the operation's default timeout on a slow network, to at most 28 s. */
    GN_CMDF_NARROW = 1U << 7, /* A read that finds nothing asks no further nodes, even if the network has just grown. */
    /* No user waits for the command, and its caller repeats it. The driver may therefore refuse it (GN_UPKEEP_MAX). */
    GN_CMDF_UPKEEP = 1U << 8,
    /* For GET_PROVIDERS: after the lookup, read the list of one holder until 64 providers are known. */
    GN_CMDF_FILL_FROM_PAGES = 1U << 9,
    /* For GET_PROVIDERS: run no lookup, and read the list of the holder `contact` from `position` on. */
    GN_CMDF_NEXT_PAGES = 1U << 10,
    /* For PROVIDE: make the holders delete this node's record. Does nothing if the node provides the content. */
    GN_CMDF_WITHDRAW = 1U << 11,
    /* For REPUBLISH: pass on the stored values before this node stops. See gn_publish_hand_over. */
    GN_CMDF_HAND_OVER = 1U << 12,
};

struct gn_command {
    gn_op_id op;
    enum gn_command_type type;
    uint32_t flags;
    struct gn_contact contact;
    struct gn_id target;
    uint8_t kind; /* For GET, the kind of record to fetch (enum gn_record_kind). */
    /* Number of copies (GET of a mutable record) or acknowledgements (PUT) to wait for. For a GET, 0 selects 3. The
     * operation still succeeds if fewer nodes reply. */
    uint8_t replies_min;
    uint64_t cas_seq;
    struct gn_slice record; /* For PUT, the encoded and signed record (overlay/msg/record.h). */
    /* Timeout of the operation. 0 selects 10 s. That default is extended on a slow network if GN_CMDF_STRETCH is
     * set, and also while the operation waits for peers' rate limits. */
    gn_time_us timeout_us;
    uint32_t ttl_s; /* For PROVIDE without GN_CMDF_KEEP, the lifetime of the record. 0 selects the maximum of 24 h. */
    uint64_t position; /* For GN_CMDF_NEXT_PAGES, the position in the holder's list. */
};

#define GN_PROVIDER_BATCH 24U /* Maximum number of providers that a command with GN_CMDF_NEXT_PAGES reports. */

/* A position in the list of providers of one holder, which may be this node. */
struct gn_provider_cursor {
    struct gn_contact holder; /* The id is zero if nothing is left to read. */
    uint64_t position;
};

/* Returns the command that reports the next providers of `key`, without a lookup. */
static inline struct gn_command gn_provider_cursor_command(const struct gn_provider_cursor *cursor,
                                                           const struct gn_id *key)
{
    return (struct gn_command){.type = GN_CMD_GET_PROVIDERS,
                               .flags = GN_CMDF_NEXT_PAGES,
                               .contact = cursor->holder,
                               .target = *key,
                               .position = cursor->position};
}

/* ---- Requests from the overlay to the driver's record store ---- */

enum gn_store_op {
    GN_STORE_GET, /* Reads the record with the key (kind, target, sub). */
    /* Writes a record, and responds once it is durable. Fails with GN_E_QUOTA if `room` bytes cannot be freed. */
    GN_STORE_PUT,
    GN_STORE_DELETE,
    GN_STORE_LIST, /* Lists up to `limit` records of one kind and target, in key order. */
    /* Lists the next `limit` records after the key (kind, target, sub), in key order. Kind 0 starts at the first
     * record. */
    GN_STORE_SCAN,
    GN_STORE_EXPIRE,     /* Deletes up to `limit` records that expired before `wall`. */
    GN_STORE_USAGE,      /* Counts the stored bytes and records, both in total and for the writer subnet `group`. */
    GN_STORE_SAVE_TABLE, /* Saves `data` as the snapshot of the routing table. */
    /* Writes nothing, and responds once the stored record with the key (kind, target, sub) is durable. A store receives
     * this request only after it has set `has_unsynced` in a response. */
    GN_STORE_BARRIER,
};

struct gn_store_entry {
    uint8_t kind; /* A value of enum gn_record_kind. */
    bool owned;   /* This node owns the record and republishes it. */
    struct gn_id target;
    struct gn_id sub; /* The provider's node id in a provider record, and zero otherwise. */
    uint64_t seq;
    gn_wall_s expires_at;
    gn_wall_s stored_at;
    /* The subnet (/24 or /48) of the node that wrote the record, as returned by gn_addr_group. Quotas apply per
     * subnet. */
    uint64_t group;
    struct gn_slice record;
};

struct gn_store_request {
    uint32_t req; /* Request number, which the response must repeat. */
    enum gn_store_op op;
    uint32_t limit;
    gn_wall_s wall;
    uint64_t group;
    struct gn_store_entry entry; /* PUT uses the whole entry. The other requests use at most its key. */
    struct gn_slice data;        /* The snapshot for GN_STORE_SAVE_TABLE. */
    /* For PUT, the number of bytes to free before writing. Records are evicted only from subnets that store more
     * than the writer's subnet would. See gn_store_make_room. If `limit` is not 0, records beyond that distance from
     * this node's id (first 32 bits) may be evicted first. */
    uint64_t room;
};

/* Returns the request that waits until the stored record `held` is durable. */
static inline struct gn_store_request gn_store_barrier(const struct gn_store_entry *held)
{
    return (struct gn_store_request){.op = GN_STORE_BARRIER,
                                     .entry = {.kind = held->kind, .target = held->target, .sub = held->sub}};
}

struct gn_store_answer {
    uint32_t req;
    enum gn_err err; /* The result of the store request. It is GN_E_NOT_FOUND if a GET finds no record. */
    const struct gn_store_entry *entries;
    size_t entries_len;
    /* For USAGE, the total bytes and records in the store. For EXPIRE, `records_total` is the number of deleted
     * records. */
    uint64_t bytes_total, records_total;
    /* For USAGE, the bytes and records that are stored for the requested subnet. */
    uint64_t bytes_group, records_group;
    /* For GET and LIST, the read may have seen a write that is not durable yet. The overlay then sends a
     * GN_STORE_BARRIER before it acknowledges a duplicate of the record. */
    bool has_unsynced;
};

/* ---- Inputs ---- */

enum gn_input_type {
    GN_IN_TIMER,        /* Reports the current time, so that due timers run. */
    GN_IN_QUERY,        /* A query that the transport has decrypted and authenticated. */
    GN_IN_REPLY,        /* A reply to one of this node's queries. */
    GN_IN_QUERY_FAILED, /* The transport gave up on one of this node's queries before its timeout. */
    GN_IN_STORE,        /* The response to a store request. */
    GN_IN_COMMAND,
    GN_IN_CANCEL, /* Cancels the operation `cancel`, which finishes with GN_E_CANCELLED. */
    GN_IN_SELF,   /* This node's addresses or its rotating encryption key (epoch key) have changed. */
    GN_IN_TABLE,  /* A saved snapshot of the routing table. It is supplied once after the start. */
    GN_IN_STOP,   /* The node is about to stop, so the overlay saves the routing table and notifies its neighbours. */
    GN_IN_NET_CHANGED, /* Addresses or routes changed, or the machine resumed from suspend. All contacts are pinged. */
    GN_IN_LISTED,      /* A bootstrap name has an address of this node, so all nodes are meant to reach that address. */
    GN_IN_CONNECTED,   /* The node `peer` has a new connection, or a PING without an address has found a connection. */
};

struct gn_input_query {
    uint64_t reply_to; /* An opaque value that the overlay copies into the GN_FX_REPLY effect. */
    enum gn_via via;
    struct gn_addr addr; /* Source address of the query. */
    /* A source token or a stream proved the source address, so the reply may exceed three times the size of the
     * query. */
    bool addr_proved;
    bool is_acquainted; /* The driver recently sent other traffic, such as QUIC packets, to this IP address. */
    /* The sender claims to be a DHT server. It attached its signed contact details, `self`, which were verified as
     * current. */
    bool has_self;
    struct gn_contact self;
    /* Identifies the sender: its ephemeral public key for a datagram, or its node id on a stream. Write tokens are
     * bound to this value. */
    uint8_t client_key[32];
    size_t reply_max; /* Maximum length in bytes of the reply body that can be sent for this query. */
    struct gn_slice body;
};

struct gn_input_reply {
    uint64_t txid;
    /* The peer's authenticated id and rotating encryption key, and the address that it replied from. */
    struct gn_contact from;
    struct gn_addr observed; /* This node's address as the peer sees it. */
    enum gn_via via;
    struct gn_slice body;
};

#define GN_SELF_ADDRS_MAX 8U
#define GN_SELF_OUTER_MAX 4U

struct gn_input_self {
    /* This node's id, rotating encryption key and preferred address. The address family is GN_ADDR_NONE if the
     * address is unknown. */
    struct gn_contact contact;
    const struct gn_addr *addrs; /* The addresses to publish in provider records, at most GN_SELF_ADDRS_MAX. */
    size_t addrs_len;
    /* The addresses on which this node listens, whether or not they are reachable. The first `own_len` (at most
     * GN_SELF_ADDRS_MAX) belong to interfaces. The next `outer_len` (at most GN_SELF_OUTER_MAX) are external
     * addresses, either mapped by a router or configured. Peers test them with dial-backs; see gn_overlay_is_proved. */
    const struct gn_addr *known;
    size_t own_len, outer_len;
    bool local; /* The node listens only on loopback, or has no route out of its local network. */
};

/* One input. `now` is monotonic time, `wall` is in seconds since 1970, and `type` selects the member of `u`. */
struct gn_input {
    enum gn_input_type type;
    gn_time_us now;
    gn_wall_s wall;
    union {
        struct gn_input_query query;
        struct gn_input_reply reply;
        struct {
            uint64_t txid;
            enum gn_err err;
        } failed;
        struct gn_store_answer store;
        struct gn_command command;
        gn_op_id cancel;
        struct gn_input_self self;
        struct gn_slice table;
        struct gn_id peer;
    } u;
};

/* ---- Effects ---- */

/* The outcome of one step of a lookup, as shown by `find --explain`. */
enum gn_hop_status {
    GN_HOP_ASKED,
    GN_HOP_ANSWERED,
    GN_HOP_SLOW,
    GN_HOP_LATE,
    GN_HOP_DEAD,
    GN_HOP_LIED,
    GN_HOP_REFUSED
};
enum gn_hop_reason { GN_HOP_FROM_TABLE, GN_HOP_FROM_REPLY, GN_HOP_RETRY };

struct gn_hop {
    struct gn_contact contact;
    struct gn_id learned_from; /* The node that returned this contact, or zero for a contact from the routing table. */
    unsigned depth; /* 1 for a contact from the routing table, 2 for a contact that such a node returned, and so on. */
    unsigned common_bits; /* Number of leading bits that the node's id shares with the target. */
    enum gn_hop_status status;
    enum gn_hop_reason reason;
    gn_time_us at_us;  /* Time since the start of the lookup. */
    gn_time_us rtt_us; /* Round-trip time, or 0 if the node has not replied. */
    unsigned contacts; /* Number of contacts in the reply. */
    unsigned closer;   /* Number of returned contacts that were closer than every node known before. */
    bool has_value;
};

enum gn_op_event_type {
    GN_OPEV_HOP,    /* `hop` describes one step of the lookup. */
    GN_OPEV_RECORD, /* `record` is a valid record. For GET, a later event may supersede it with a newer record. */
    GN_OPEV_STORED, /* The node `stored_by` acknowledged the write. */
    GN_OPEV_DONE,   /* The last event of an operation. It carries the result in `err`, and the totals. */
};

/* Progress of one pass that republishes all records that this node has published. */
struct gn_publish_round {
    uint32_t published;  /* Number of keys that at least one node stored. */
    uint32_t failed;     /* Number of keys that no node stored. They are retried after a minute or more. */
    uint32_t left;       /* Number of keys that have not been attempted yet. */
    uint32_t copies_min; /* The smallest number of nodes that acknowledged any one published key. */
    uint64_t copies;     /* Total number of acknowledgements for all keys. */
};

struct gn_op_event {
    gn_op_id op;
    enum gn_op_event_type type;
    struct gn_hop hop;
    struct gn_slice record;
    union { /* `type` selects the member. Every effect is as large as this struct, so the two share their space. */
        /* For the GN_OPEV_DONE of a GET_PROVIDERS. After a lookup, this is the start of a random holder's list. After
         * GN_CMDF_NEXT_PAGES, it is the rest of the list. */
        struct gn_provider_cursor cursor;
        struct gn_contact stored_by; /* For GN_OPEV_STORED. */
    };
    /* The remaining fields are set for GN_OPEV_DONE. */
    enum gn_err err;
    const struct gn_contact *closest; /* Up to k nodes that replied, closest first. */
    size_t closest_len;
    unsigned stored; /* Number of nodes that acknowledged the write. */
    /* Number of nodes that rejected the write because they have a newer record or the compare-and-set failed. */
    unsigned conflicts;
    unsigned queries, answers, timeouts, hops_max;
    gn_time_us rtt_us; /* Round-trip time that a PING measured. */
    gn_time_us elapsed_us;
    bool crowded;                  /* Improbably many nodes are close to the target, which suggests a Sybil attack. */
    struct gn_publish_round round; /* The result of a REPUBLISH command. */
};

/* The purpose of a query, by which traffic is counted. */
enum gn_query_why {
    GN_WHY_USER,     /* An operation that the application started. */
    GN_WHY_PUBLISH,  /* Republishing owned records, or replicating records that are stored for other nodes. */
    GN_WHY_JOIN,     /* Bootstrapping, including lookups of this node's id until enough contacts are known. */
    GN_WHY_SELF,     /* The periodic lookup of this node's id. */
    GN_WHY_REFRESH,  /* Refreshing a bucket. */
    GN_WHY_LIVENESS, /* Pinging a contact that has been idle. */
    GN_WHY_SUSPECT,  /* Pinging a contact that failed to reply. */
    /* Pinging all contacts after a network change, or pinging the saved contacts after this node has started. */
    GN_WHY_CHECK,
    GN_WHY_CANDIDATE, /* Pinging a candidate for the routing table. */
    /* Requesting or performing a dial-back, in which a peer tests whether a node is reachable from outside. */
    GN_WHY_PROBE,
    GN_WHY_LEAVE, /* Notifying neighbours that this node is stopping. */
    GN_WHYS,
};

enum gn_effect_type {
    GN_FX_QUERY, /* Send a query, and report GN_IN_REPLY or GN_IN_QUERY_FAILED. The overlay handles timeouts itself. */
    GN_FX_REPLY, /* Send the reply to a GN_IN_QUERY. */
    GN_FX_STORE, /* Carry out a store request, and report the result with GN_IN_STORE. */
    GN_FX_OP,    /* Pass an event to the caller that started the operation. */
};

/* One action that the driver must carry out. `type` selects the member of `u`. */
struct gn_effect {
    enum gn_effect_type type;
    union {
        struct {
            uint64_t txid;
            /* A PING to a provider can lack an address. The driver then sends nothing, but reports GN_IN_CONNECTED if
             * it has a connection to that node. */
            struct gn_contact to;
            enum gn_via via;
            enum gn_query_why why;
            bool brief; /* The query and its reply are short, so the query needs less padding. */
            /* Attach this node's id and signed encryption key to the query, so that the receiver can send its own
             * queries to this node. */
            bool introduce;
            /* Send from an otherwise unused port, so that the packet arrives only if the peer accepts unsolicited
             * traffic. */
            bool is_dial_back;
            struct gn_slice body;
        } query;
        struct {
            uint64_t reply_to;
            struct gn_slice body;
        } reply;
        struct gn_store_request store;
        struct gn_op_event op;
    } u;
};

/* An ordered list of effects. It grows up to a fixed limit. Effects beyond the limit are dropped and counted, and
 * the step may return GN_E_FULL. */
struct gn_outbox;
/* Creates an empty outbox. `alloc` must outlive it. Returns GN_E_NO_MEMORY on failure. */
GN_MUST_CHECK enum gn_err gn_outbox_new(struct gn_outbox **out, const struct gn_alloc *alloc);
/* Frees the outbox, which may be NULL. */
void gn_outbox_free(struct gn_outbox *box);
/* Returns the number of effects in the outbox. */
size_t gn_outbox_len(const struct gn_outbox *box);
/* Returns the effect at `index`, which must be less than the length. The pointer is valid until the outbox is
 * cleared or another effect is added. */
const struct gn_effect *gn_outbox_at(const struct gn_outbox *box, size_t index);
/* Removes all effects. A limited amount of memory is retained for the next step. */
void gn_outbox_clear(struct gn_outbox *box);

/* Appends an effect and copies the data that it points to. Returns GN_E_FULL or GN_E_NO_MEMORY on failure. This
 * function is meant for the overlay's own use. */
GN_MUST_CHECK enum gn_err gn_outbox_push(struct gn_outbox *box, const struct gn_effect *effect);

#endif
