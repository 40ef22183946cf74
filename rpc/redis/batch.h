/* rpc/redis/batch.h - collects the writes of several commands for one commit, and lets later commands read them.
 *
 * A batch is filled and submitted without returning to the event loop, so no other write can intervene. The first
 * failure is recorded in `error`, and the caller then discards the batch and the replies of its commands.
 */
#ifndef GN_RPC_REDIS_BATCH_H
#define GN_RPC_REDIS_BATCH_H

#include "rpc/api/kv_replica.h"
#include "rpc/redis/backend.h"
#include "rpc/redis/os_stopwatch.h"

#define GN_REDIS_BATCH_BYTES ((size_t)16 << 20)

struct gn_redis_value {
    bool exists;
    struct gn_slice bytes; /* Valid until the next read, or the next write of the key. */
    uint64_t expires_ms;   /* 0 if the key never expires. */
};

/* The owner sets `backend` and `space`, and zeroes the other fields. */
struct gn_redis_batch {
    const struct gn_redis_backend *backend;
    const struct gn_id *space;
    struct gn_redis_write *writes; /* At most GN_API_KV_DIRECT_BATCH_MAX writes, with GN_REDIS_BATCH_BYTES of values. */
    size_t len, cap, bytes;
    uint16_t buckets[256]; /* A hash table of chains. Each link is an index into `writes` plus 1, or 0. */
    size_t work;           /* The bytes of values that were read or built. A limit bounds the time of one batch. */
    uint64_t read_ms;      /* The time of the first read, or 0. No key expires between the reads of one batch. */
    bool has_read;         /* The writes or the replies depend on the state of the replica. */
    bool awaits_disk;      /* That state may not be on disk yet. */
    bool is_conditional;   /* The running command is conditional, and this node has the turn of its keys. */
    bool is_whole;         /* The running command is a transaction, whose writes every member shows together. */
    uint16_t first_whole;  /* The link to the first write of that command, or 0. */
    bool has_turn;         /* A command has used a turn. */
    bool is_deferred;      /* The batch has failed only because it needs a turn, and can be repeated with that turn. */
    bool is_resumed;       /* The wait for that turn has ended, and the batch must be stored before the turn returns. */
    enum gn_err turn_error; /* The reason why the wait for that turn has failed, or GN_OK. */
    bool has_lapsed;        /* The batch has failed, but its writes may still take effect. */
    struct gn_buffer value; /* The last value that was read from the replica. */
    /* The last read is reused, because SET NX EX and INCR often follow each other for one key. */
    struct gn_slice last_key;
    struct gn_redis_value last_read;
    bool is_scripted; /* A script is running, so the values of its commands end before the commit. */
    bool has_script;  /* A script has run, so even an error can depend on the values that were read. */
    struct gn_redis_stopwatch script_time; /* All scripts of a batch share one limit. */
    char error[GN_API_DETAIL_MAX + 16U];   /* An error reply, or "". */
};

/* Discards the writes and the error. */
void gn_redis_batch_clear(struct gn_redis_batch *b);
void gn_redis_batch_fini(struct gn_redis_batch *b);
/* Call this before each command that is not part of a transaction. The command may then set `is_whole`. */
void gn_redis_batch_begin_command(struct gn_redis_batch *b);
/* Records a failure, unless one is recorded already. `detail` may be NULL. */
void gn_redis_batch_fail(struct gn_redis_batch *b, enum gn_err err, const char *detail);
/* Works like gn_redis_batch_fail for an error reply that consists of `prefix` and `text`. One must not be empty. */
void gn_redis_batch_fail_with_reply(struct gn_redis_batch *b, const char *prefix, const char *text);
/* Records the failure of the call that gn_redis_batch_submit has started. */
void gn_redis_batch_fail_commit(struct gn_redis_batch *b, enum gn_err err, const char *detail);
/* Takes the turn of `key` for a command that has turned out to be conditional. Records a failure if this node lacks it.
 */
void gn_redis_batch_require_turn(struct gn_redis_batch *b, struct gn_slice key);
/* Adds to `work`, and records a failure at its limit. */
void gn_redis_batch_count_work(struct gn_redis_batch *b, size_t bytes);
/* Returns true if the replica is complete, in which case reads finish synchronously. Otherwise records a failure. */
bool gn_redis_batch_require_replica(struct gn_redis_batch *b);

/* Between these two calls, the writes are one transaction, and their values are copied. */
void gn_redis_batch_begin_script(struct gn_redis_batch *b);
void gn_redis_batch_end_script(struct gn_redis_batch *b);
/* Records a failure if the batch's scripts have used their CPU time. Returns false after any failure. */
bool gn_redis_batch_has_script_time(struct gn_redis_batch *b);

/* Borrows `key` until the batch is cleared. */
struct gn_redis_value gn_redis_batch_get(struct gn_redis_batch *b, struct gn_slice key);
/* Works like gn_redis_batch_get for a command that needs only the length of the value, and not its bytes. */
struct gn_redis_value gn_redis_batch_skim(struct gn_redis_batch *b, struct gn_slice key);
/* Returns true if an earlier command of the batch has written or deleted the key, and not only renewed it. */
bool gn_redis_batch_has_written(const struct gn_redis_batch *b, struct gn_slice key);
/* Returns a number that changes with each stored write, deletion or expiry of the key. */
uint64_t gn_redis_batch_revision(struct gn_redis_batch *b, struct gn_slice key);

/* The following functions borrow `key` until the batch is submitted. Only this function also borrows the value. */
void gn_redis_batch_put(struct gn_redis_batch *b, struct gn_slice key, struct gn_slice value, uint64_t expires_ms);
void gn_redis_batch_put_copy(struct gn_redis_batch *b, struct gn_slice key, struct gn_slice value, uint64_t expires_ms);
/* Stores `old` with `patch` written at `offset`, and fills a gap with zeros. Returns the length of the new value. */
size_t gn_redis_batch_patch(struct gn_redis_batch *b, struct gn_slice key, const struct gn_redis_value *old,
                            size_t offset, struct gn_slice patch);
/* Stores a deletion even if this replica lacks the key. */
void gn_redis_batch_delete(struct gn_redis_batch *b, struct gn_slice key);
/* Changes only the expiry. `old` is the key's existing value. */
void gn_redis_batch_renew(struct gn_redis_batch *b, struct gn_slice key, const struct gn_redis_value *old,
                          uint64_t expires_ms);
/* Starts the commit, which finishes `call` before or after this function returns. */
void gn_redis_batch_submit(const struct gn_redis_batch *b, struct gn_api_call *call);

#endif
