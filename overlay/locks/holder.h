/* overlay/locks/holder.h - acquires, renews and releases locks for the clients of one node. */
#ifndef GN_OVERLAY_LOCKS_HOLDER_H
#define GN_OVERLAY_LOCKS_HOLDER_H

#include "overlay/locks/env.h"

#define GN_HOLDER_REQUESTS_MAX 1024U

struct gn_holder;

enum gn_holder_event_type {
    GN_HOLDER_HELD, /* The lock was acquired or renewed. */
    GN_HOLDER_MARK, /* The driver must store the key that records the start of the job. */
    /* Each of the following events is the last one of its request. */
    GN_HOLDER_RELEASED,
    GN_HOLDER_LAPSED,      /* No majority has renewed the lock in time. */
    GN_HOLDER_SUPERSEDED,  /* The voters have changed. */
    GN_HOLDER_HAS_RUN,     /* The job has been started before. */
    GN_HOLDER_FOREIGN_KEY, /* The key has a value that is not the mark of a job. */
    GN_HOLDER_UNCONFIRMED, /* The key could not be exchanged with a majority in time, or before the lock ended. */
};

struct gn_holder_event {
    enum gn_holder_event_type type;
    void *client;
    uint64_t fence;
    uint64_t secret;  /* Releases the lock. Unlike the fence, this number appears in no listing of the API. */
    gn_time_us until; /* No other request holds the lock before this time, unless the client releases it. */
};

struct gn_holder_request {
    struct gn_slice key;
    bool is_once;
    void *client; /* Identifies the request, and must not be NULL. */
};

/* Borrows `env` and `list`. Returns NULL if there is no memory. */
struct gn_holder *gn_holder_new(const struct gn_lock_env *env, const struct gn_voter_list *list);
void gn_holder_free(struct gn_holder *h); /* `h` may be NULL. */

/* Copies the key, and starts to acquire the lock. The list must have voters. Returns GN_E_LIMIT or GN_E_NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_holder_acquire(struct gn_holder *h, const struct gn_holder_request *request,
                                            struct gn_lock_time t);
/* Ends the events of a request. Its client may still be working, so a held lock is kept until it lapses. */
void gn_holder_abandon(struct gn_holder *h, const void *client);
/* Frees a lock whose client has stopped working, also if it was abandoned. Returns false if there is no such lock. */
bool gn_holder_release(struct gn_holder *h, struct gn_slice key, uint64_t secret);

/* Handles a GRANT or an AGAIN. */
void gn_holder_receive(struct gn_holder *h, const struct gn_id *from, const struct gn_lock_message *m,
                       struct gn_lock_time t);
void gn_holder_change_voters(struct gn_holder *h); /* Call this when the list names other voters. */
/* Starts the rounds that are due, and returns the time at which to call this function again. */
gn_time_us gn_holder_tick(struct gn_holder *h, struct gn_lock_time t);
/* Takes the next event, or returns false. Call this after gn_holder_tick. */
bool gn_holder_next(struct gn_holder *h, struct gn_holder_event *out);

/* Describes up to `cap` locks that this node holds, and returns their number. The keys are borrowed. */
size_t gn_holder_list(const struct gn_holder *h, struct gn_lock_grant *out, size_t cap);

#endif
