/* overlay/kad/server/server_wait.h - the DHT server's list of queries that are waiting for the store. */
#ifndef GN_OVERLAY_KAD_SERVER_SERVER_WAIT_H
#define GN_OVERLAY_KAD_SERVER_SERVER_WAIT_H

#include "base/list.h"
#include "overlay/kad/server/server_reply.h"

enum gn_server_wait_state {
    GN_SERVER_WAIT_FETCH,         /* A GET is reading its record. */
    GN_SERVER_WAIT_PROVIDERS,     /* A GET_PROVIDERS is reading the provider records. */
    GN_SERVER_WAIT_RECORDS,       /* A RECORDS query is reading the next batch. */
    GN_SERVER_WAIT_QUEUED,        /* A write is waiting for an earlier write of the same key. */
    GN_SERVER_WAIT_HELD,          /* A PUT is reading the record that is currently stored. */
    GN_SERVER_WAIT_KEY_PROVIDERS, /* An ADD_PROVIDER is reading the key's existing provider records. */
    GN_SERVER_WAIT_USAGE,         /* A write is reading the storage usage for the quota check. */
    GN_SERVER_WAIT_STORED,        /* A write is waiting until its record is durable. */
};

struct gn_server_wait {
    struct gn_list_node
        node; /* Entry in gn_server_waits.order, which is sorted by arrival and therefore by deadline. */
    enum gn_server_wait_state state;
    uint32_t req;
    gn_time_us deadline;
    struct gn_server_request query; /* For a write, query.q.record points into `copy`. */
    uint8_t *copy;
    size_t copy_len;
    /* The store entry that a write will create. Its `record` is set just before the write. */
    struct gn_store_entry entry;
    bool replaces; /* The write replaces an existing record. */
    size_t replaced_len;
    bool exempt;    /* The writer is exempt from the storage quotas per subnet. */
    bool withdraws; /* The record is a withdrawal (overlay/msg/withdrawal.h). */
    bool displaces; /* The write evicts the provider record `displaced`. */
    struct gn_id displaced;
    uint8_t scans; /* Number of store requests that a RECORDS query has made. */
};

struct gn_server_waits {
    struct gn_list order; /* The queries that are waiting for the store, oldest first. */
    const struct gn_alloc *alloc;
    size_t copies; /* Total bytes of the record copies that waiting writes hold. */
    uint32_t len;
    uint32_t next_req;
};

/* Appends a query to the waiting list. Returns NULL if the list is full or memory runs out. */
struct gn_server_wait *gn_server_wait_new(struct gn_server_waits *s, const struct gn_server_request *query,
                                          gn_time_us now);
/* Allocates `len` bytes for a copy of the record. Returns GN_E_FULL if the total size of all copies would exceed
 * GN_SERVER_COPIES_MAX. The only other error is GN_E_NO_MEMORY. */
enum gn_err gn_server_wait_reserve(struct gn_server_waits *s, struct gn_server_wait *w, size_t len);
/* Returns the number for a new store request. */
uint32_t gn_server_wait_number(struct gn_server_waits *s);
/* Numbers and sends a store request for a waiting query, and sets the query's state. */
enum gn_err gn_server_wait_request(struct gn_server_waits *s, struct gn_outbox *box, struct gn_server_wait *w,
                                   enum gn_server_wait_state state, struct gn_store_request *request);
/* Returns the query that is waiting for the store request `req`, or NULL. */
struct gn_server_wait *gn_server_wait_find(struct gn_server_waits *s, uint32_t req);
/* Removes and frees a waiting query without replying. */
void gn_server_wait_free(struct gn_server_waits *s, struct gn_server_wait *w);
/* Returns true if there is no space for another write whose record is `len` bytes long. */
bool gn_server_wait_is_full(const struct gn_server_waits *s, size_t len);

#endif
