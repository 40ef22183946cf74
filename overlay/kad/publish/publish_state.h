/* overlay/kad/publish/publish_state.h - the publisher's state, and the interface between its files.
 *
 * Each file calls only the files that precede it here, and publish.c calls all of them.
 */
#ifndef GN_OVERLAY_KAD_PUBLISH_PUBLISH_STATE_H
#define GN_OVERLAY_KAD_PUBLISH_PUBLISH_STATE_H

#include "base/heap.h"
#include "base/map.h"
#include "base/slab.h"
#include "overlay/kad/publish/publish.h"

#define GN_PUBLISH_KEEPS_MAX 1024U              /* Maximum number of pending store writes of this node's own records. */
#define GN_PUBLISH_STORE_WAIT_US GN_SECONDS(30) /* A store request without a response is repeated after this time. */
#define GN_PUBLISH_RETRY_QUICK_US GN_SECONDS(2)
#define GN_PUBLISH_RETRIES_QUICK 3U
#define GN_PUBLISH_OPS_FULL_US GN_SECONDS(1)

/* The purpose of a store request. It occupies 4 bits of the request number, above a 24-bit counter. */
enum gn_publish_purpose {
    GN_PUBLISH_SCAN = 1,
    GN_PUBLISH_LOAD = 2,
    GN_PUBLISH_KEEP = 3,
    GN_PUBLISH_EXPIRE = 4,
    GN_PUBLISH_FORGET = 5, /* The response to this request is ignored. */
};

struct gn_publish_name {
    uint8_t kind;
    struct gn_id target;
};

/* The publication state of one record that this node publishes. */
struct gn_publish_key {
    /* Links the key into the `due` heap. The key is not in the heap while it is being published. */
    struct gn_heap_node node;
    struct gn_publish_name name;
    bool busy;     /* A job is publishing this key. */
    bool in_round; /* The current pass over all records (gn_publish_all) is waiting for this key to be published. */
    bool under_replicated; /* Too few nodes stored the latest publication. */
    bool needs_retry;      /* The record must be published again when the running job has finished. */
    bool durable;          /* The local store has this record or an earlier version of it. */
    bool only_on_lan;      /* No node outside the LAN stored the latest publication, and no repeat is scheduled. */
    uint8_t lan_repeats;   /* Number of repeats for that reason since the record last left the LAN. */
    unsigned fails;
    gn_time_us due;
    gn_wall_s ends_at;
    gn_wall_s updated_at; /* Time at which a later version of a mutable record was kept, or 0. */
    uint64_t ttl_s;       /* Lifetime of each published copy. */
    uint32_t keep_req;    /* Number of the latest pending store write for this key, or 0. */
};

enum gn_publish_job_state { GN_PUBLISH_JOB_FREE, GN_PUBLISH_JOB_LOADING, GN_PUBLISH_JOB_RUNNING };

struct gn_publish_job {
    enum gn_publish_job_state state;
    bool handoff;
    /* Nearby keys will be published next, so the lookup should find all nodes of their region (region.h). */
    bool sweep;
    /* Handle of the key if this node owns the record, or 0 if the job replicates another node's record. */
    uint32_t key;
    uint32_t ticket; /* Identifies the PUT operation while the job is running. */
    uint32_t req;    /* Number of the store request that loads the record, while that request is pending. */
    gn_time_us deadline;
};

/* The state of a scan through the local store. */
struct gn_publish_scan {
    /* True if the scan collects this node's own records. False if it replicates the records that are stored for
     * other nodes. */
    bool owned;
    bool waiting; /* A store request is pending. */
    uint32_t req;
    /* If a store request is pending, the time at which it times out. Otherwise, the earliest time of the next
     * request. */
    gn_time_us at;
    struct gn_store_entry cursor;
    /* Number of provider records that this scan has replicated for the key that it is currently at. */
    unsigned siblings;
    unsigned pass; /* The number of completed passes of a hand-over. */
};

/* The index of the keys that this node publishes. It is allocated with the first key. */
struct gn_publish_owned {
    struct gn_slab keys;
    struct gn_map names; /* Maps a kind and target to a handle in `keys`. */
    struct gn_map keeps; /* Maps the number of a pending store write to struct gn_publish_name. */
    struct gn_heap due;
};

/* The publisher's state. Its large members are allocated on demand, because most simulated nodes publish no records. */
struct gn_publish {
    gn_time_us deadline; /* Cached result of find_deadline. It is placed first because every step reads it. */
    bool changed;        /* The cached deadline must be recomputed. */
    bool started;
    bool in_round;      /* A pass that republishes all of this node's records (gn_publish_all) is in progress. */
    bool scanned;       /* This field and the next two are described in struct gn_publish_stats. */
    bool has_lan_keys;  /* Some key may have `only_on_lan` set. */
    bool awaits_peer;   /* No node replied to a publication, and none has replied since. */
    bool handing_over;  /* The node is about to stop (gn_publish_hand_over). */
    bool includes_held; /* The hand-over includes the values of other nodes. */
    uint32_t failed;
    uint32_t handed_on;
    uint32_t next_req;
    uint32_t next_ticket;
    uint32_t addrs_len;
    struct gn_addr *addrs; /* The addresses for provider records, or NULL if none are known. */
    const struct gn_env *env;
    struct gn_overlay_counters *counters;
    struct gn_publish_config config;
    struct gn_publish_owned *owned; /* The keys that this node publishes. NULL until there is one. */
    struct gn_publish_job *jobs;    /* An array of config.inflight_max jobs. NULL until the first job starts. */
    struct gn_publish_scan *scan;   /* The running scan, or NULL. */
    gn_time_us expire_at;
    /* None of this node's records is published before this time, because the limit on running operations was
     * reached. */
    gn_time_us full_until;
    gn_time_us sweep_at;
    gn_time_us lan_check_at; /* The keys are not searched for `only_on_lan` again before this time. */
    /* Time of the last rapid growth of the network. Other nodes' records that were stored before it are replicated
     * without the usual hour of delay. */
    gn_wall_s grown_at;
    /* Other nodes' updates that were stored in this period are also replicated without delay (gn_publish_updates). */
    gn_wall_s updates_since, updates_until;
    gn_wall_s wall; /* The most recent wall-clock time that was passed in. */
    struct gn_publish_round round;
};

/* ---- publish_keys.c ---- */

void gn_publish_keys_fini(struct gn_publish *p);
size_t gn_publish_keys_len(const struct gn_publish *p);
/* Returns the key for a handle, or NULL if the key has been removed. */
struct gn_publish_key *gn_publish_keys_get(const struct gn_publish *p, uint32_t handle);
/* Iterates over all owned keys like gn_slab_next. Returns NULL at the end. */
struct gn_publish_key *gn_publish_keys_next(const struct gn_publish *p, uint32_t *cursor);
struct gn_publish_key *gn_publish_keys_find(const struct gn_publish *p, uint8_t kind, const struct gn_id *target);
/* Finds or creates the entry for a key that this node publishes. A new key is not scheduled yet. Returns GN_E_LIMIT
 * if there are already owned_max keys. The only other error is GN_E_NO_MEMORY. */
enum gn_err gn_publish_keys_add(struct gn_publish *p, struct gn_publish_key **out, bool *is_new, uint8_t kind,
                                const struct gn_id *target);
/* Removes an owned key. A job that is publishing the key continues without it. */
void gn_publish_keys_remove(struct gn_publish *p, struct gn_publish_key *key);
/* Sets the time at which republishing ends, and the lifetime of each published copy. */
void gn_publish_keys_set_life(struct gn_publish_key *key, gn_wall_s stored_at, gn_wall_s ends_at);
/* Schedules a key for the time `due`, and clears its busy flag. */
void gn_publish_keys_set_due(struct gn_publish *p, struct gn_publish_key *key, gn_time_us due);
/* Schedules the next publication after GN_PUBLISH_PERCENT of a copy's lifetime, or at the time at which republishing
 * ends if that is earlier. */
void gn_publish_keys_set_next(struct gn_publish *p, struct gn_publish_key *key, gn_time_us now);
/* Schedules a retry after a failure. The delay is 2 s, 8 s and 32 s, and then doubles from 1 to 30 minutes. */
void gn_publish_keys_set_retry(struct gn_publish *p, struct gn_publish_key *key, gn_time_us now);
/* Schedules a retry after a failure of this node itself, such as a store error, which the quick retries cannot cure. */
void gn_publish_keys_set_slow_retry(struct gn_publish *p, struct gn_publish_key *key, gn_time_us now);
/* Makes other keys in the same region of the key space as `key` due early, if they are in the last quarter of their
 * republish interval. Returns true if there are enough of them to justify one lookup of the whole region. */
bool gn_publish_keys_gather(struct gn_publish *p, const struct gn_publish_key *key, gn_time_us now);
struct gn_publish_key *gn_publish_keys_first(const struct gn_publish *p);
/* Adds a key to the current pass over all records (gn_publish_all). Returns false if no pass is in progress. */
bool gn_publish_round_add(struct gn_publish *p, struct gn_publish_key *key);
/* Counts the result of a publication that `stored` nodes acknowledged, if the current pass over all records is
 * waiting for the key. */
void gn_publish_round_settle(struct gn_publish *p, struct gn_publish_key *key, unsigned stored);

/* ---- publish_jobs.c ---- */

/* Assigns a number to a store request and appends the request to the outbox. */
enum gn_err gn_publish_request(struct gn_publish *p, struct gn_outbox *box, enum gn_publish_purpose purpose,
                               struct gn_store_request *request);
uint32_t gn_publish_job_count(const struct gn_publish *p, bool handoff);
/* Returns true if a job is available for publishing one of this node's records or, with `handoff`, for replicating
 * another node's record. Neither kind of work may use all jobs. */
bool gn_publish_job_is_free(const struct gn_publish *p, bool handoff);
/* Returns an unused job, or NULL if none is available or memory runs out. */
struct gn_publish_job *gn_publish_job_acquire(struct gn_publish *p, bool handoff);
/* Starts the PUT operation of a job, and marks the job as running on success. */
enum gn_err gn_publish_job_start(struct gn_publish *p, struct gn_outbox *box, struct gn_publish_job *job,
                                 const struct gn_store_entry *entry, struct gn_slice record);

/* ---- publish_owned.c ---- */

/* Creates and signs this node's provider record for `content`. */
enum gn_err gn_publish_sign_provider(struct gn_publish *p, uint8_t *out, size_t *out_len, size_t cap,
                                     const struct gn_id *content, gn_wall_s end);
bool gn_publish_is_update(const struct gn_store_entry *entry);
void gn_publish_on_kept(struct gn_publish *p, const struct gn_store_answer *answer);

/* ---- publish_renew.c ---- */

/* Retries the under-replicated records soon and without their backoff, because this node can reach its peers again. */
void gn_publish_renew_under_replicated(struct gn_publish *p, gn_time_us now);
enum gn_err gn_publish_renew_loaded(struct gn_publish *p, struct gn_outbox *box, const struct gn_store_answer *answer,
                                    gn_time_us now);
void gn_publish_renew_timeouts(struct gn_publish *p, gn_time_us now);
/* Returns true while the publisher is looking up all nodes of one region of the key space. The other keys wait for
 * the result. */
bool gn_publish_renew_is_sweeping(const struct gn_publish *p);
enum gn_err gn_publish_renew_due(struct gn_publish *p, struct gn_outbox *box, gn_time_us now);

/* ---- publish_scan.c ---- */

/* Starts a scan of the store. It looks for this node's own records if they are not all known yet, and otherwise for
 * other nodes' records to replicate. After GN_E_NO_MEMORY, a retry is scheduled. */
enum gn_err gn_publish_scan_begin(struct gn_publish *p, gn_time_us now);
/* Starts a scan, or requests its next batch, if that is due. */
enum gn_err gn_publish_scan_timer(struct gn_publish *p, struct gn_outbox *box, gn_time_us now);
gn_time_us gn_publish_scan_deadline(const struct gn_publish *p);
enum gn_err gn_publish_scan_replied(struct gn_publish *p, struct gn_outbox *box, const struct gn_store_answer *answer,
                                    gn_time_us now);

#endif
