/* node/host/store.h - store requests of the overlay: reads are answered at once, writes together with one commit.
 *
 * Life: gn_host_store_new .. gn_host_store_free. Threads: one owner. Purity: waits for the disk.
 *
 * Writes that arrive in one turn of the loop share a commit; the next one follows at the pace of
 * storage/store/commit_pace.h.
 */
#ifndef GN_NODE_HOST_STORE_H
#define GN_NODE_HOST_STORE_H

#include "base/alloc.h"
#include "base/log.h"
#include "overlay/io.h"
#include "storage/store/store.h"

struct gn_host_store;

struct gn_host_store_config {
    const struct gn_alloc *alloc;
    const struct gn_log *log;
    struct gn_store *store; /* borrowed */
    /* May come while a request is made. What it has of records is borrowed until it returns. */
    void (*answer)(void *owner, const struct gn_store_answer *answer);
    void (*stored)(void *owner, const struct gn_store_entry *entry); /* a record was put; the commit follows */
    gn_wall_s (*past)(void *owner);                                  /* what ended by then has expired */
    void *owner;
};

struct gn_host_store_counters {
    uint64_t commits, errors;
    enum gn_err last_error; /* of the last commit; OK again after a good one */
};

GN_MUST_CHECK enum gn_err gn_host_store_new(struct gn_host_store **out, const struct gn_host_store_config *config);
void gn_host_store_free(struct gn_host_store *s); /* NULL is fine */
void gn_host_store_request(struct gn_host_store *s, const struct gn_store_request *request);
/* Commits the open batch and answers its writes. False: there was none. */
bool gn_host_store_commit(struct gn_host_store *s);
/* When the open batch may be committed; GN_TIME_NEVER: there is none. */
gn_time_us gn_host_store_due(const struct gn_host_store *s);
/* The routing table as it was saved last (GN_STORE_SAVE_TABLE). Borrowed until the next write. False: there is none. */
bool gn_host_store_table(const struct gn_host_store *s, struct gn_slice *out);
void gn_host_store_counters(const struct gn_host_store *s, struct gn_host_store_counters *out);

#endif
