/* storage/store/store.h - a node's local database of DHT records, small named values and file entries.
 *
 * Create a store with gn_mem_store_new or gn_lmdb_store_open, and free it with gn_store_close. Only one thread may
 * use a store at a time.
 *
 * A write outside a batch is committed immediately. With the LMDB back end, it then survives a crash or a power cut.
 * Writes between gn_store_begin and gn_store_commit become durable only when the commit returns GN_OK, so do not
 * acknowledge them earlier. Reads inside a batch see the batch's writes.
 *
 * Any function that reads or writes data may return:
 *   GN_E_INVALID    An argument is outside the limits in this header.
 *   GN_E_NO_SPACE   The disk is full, or the store has reached its size limit.
 *   GN_E_IO         The disk has failed.
 *   GN_E_CORRUPT    Stored data cannot be decoded.
 *   GN_E_NO_MEMORY  An allocation has failed.
 *
 * If a write fails with one of the last four errors, its entire batch is undone. Later writes in that batch and the
 * commit return the same error. Reads keep working, and gn_store_error_text gives the details.
 */
#ifndef GN_STORAGE_STORE_STORE_H
#define GN_STORAGE_STORE_STORE_H

#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "base/id.h"
#include "base/slice.h"
#include "base/time.h"

#define GN_STORE_RECORD_MAX (64U * 1024U + 512U) /* Maximum size of an encoded record with a 64 KiB value. */
#define GN_STORE_META_MAX ((size_t)1024 * 1024U) /* Maximum size of a named value. */
#define GN_STORE_META_NAME_MAX 64U /* Maximum length of the name of a named value. A name cannot be empty. */
#define GN_STORE_FILE_MAX 8192U    /* Maximum size of an encoded file entry. */
/* Maximum number of writes in a batch. Further writes return GN_E_LIMIT, and the batch stays usable. */
#define GN_STORE_BATCH_OPS 1024U
/* Maximum payload of a batch in bytes. A write beyond it returns GN_E_LIMIT, and the batch stays usable. */
#define GN_STORE_BATCH_BYTES ((size_t)8 * 1024U * 1024U)

enum gn_store_kind {
    GN_STORE_IMMUTABLE = 1,
    GN_STORE_MUTABLE = 2,
    GN_STORE_PROVIDER = 3,
};

enum gn_store_flag {
    GN_STORE_OWNED = 1U, /* The record was written by this node's user, so it is never evicted to make space. */
};

/* The key of a record. Keys are ordered by `kind`, then `target`, then `sub`, each compared as a big-endian number. */
struct gn_store_key {
    uint8_t kind;        /* A value of enum gn_store_kind. */
    struct gn_id target; /* The record's position in the DHT key space. */
    struct gn_id sub;    /* The provider's node id for a provider record. It must be zero for the other kinds. */
};
#define GN_STORE_KEY_BYTES 65U

struct gn_store_record {
    struct gn_store_key key;
    struct gn_slice data; /* The encoded record, of 1 to GN_STORE_RECORD_MAX bytes. */
    gn_wall_s expires_at; /* When the record expires, or UINT64_MAX for never. */
    gn_wall_s stored_at;
    uint64_t seq; /* Sequence number of a mutable record, or 0 for other kinds. */
    /* The subnet (gn_addr_group) of the peer that stored the record, or 0 for this node's own records. */
    uint64_t group;
    uint32_t flags; /* Bits of enum gn_store_flag. */
};

/* In struct gn_store_usage, each record counts as its encoded size plus this many bytes for its key and fields. */
#define GN_STORE_OVERHEAD 128U
struct gn_store_usage {
    uint64_t count;
    uint64_t bytes;
};

struct gn_store_stats {
    struct gn_store_usage all;   /* Usage of all records. */
    struct gn_store_usage owned; /* Usage of the records that have the GN_STORE_OWNED flag. */
    uint64_t kind_count[4];      /* Number of records, indexed by enum gn_store_kind. Index 0 is unused. */
    uint64_t meta_count;
    uint64_t file_count;
    uint64_t size_bytes;  /* Bytes used in the data file, or in memory for an in-memory store. */
    uint64_t limit_bytes; /* The configured size limit. */
};

/* A visitor receives one record or file entry, which is valid only during the call. It returns false to stop the
 * iteration, and must not call the store. */
typedef bool (*gn_store_visit_fn)(void *data, const struct gn_store_record *record);
typedef bool (*gn_store_file_visit_fn)(void *data, const struct gn_id *id, struct gn_slice entry);

struct gn_store;

/* ---- Batches ---- */

/* Starts a batch, whose writes are committed atomically. Returns GN_E_INVALID if a batch is already open. */
GN_MUST_CHECK enum gn_err gn_store_begin(struct gn_store *s);
/* Commits and ends the open batch. After an error, the batch has been rolled back. Returns GN_E_INVALID if no batch
 * is open. */
GN_MUST_CHECK enum gn_err gn_store_commit(struct gn_store *s);
/* Undoes and ends the open batch. Does nothing if no batch is open. */
void gn_store_rollback(struct gn_store *s);

/* ---- Records ---- */

/* Reads the record with this key. out->data is valid until the next call on the store. An expired record is returned
 * until gn_store_expire removes it, so the caller must check out->expires_at. Returns GN_E_NOT_FOUND if there is no
 * such record. */
GN_MUST_CHECK enum gn_err gn_store_get(struct gn_store *s, struct gn_store_record *out, const struct gn_store_key *key);
/* Stores a copy of `record`, replacing any record with the same key. Sequence numbers are not compared, so the
 * caller must reject outdated records. */
GN_MUST_CHECK enum gn_err gn_store_put(struct gn_store *s, const struct gn_store_record *record);
/* Deletes the record with this key. Returns GN_E_NOT_FOUND if there is none, which does not fail an open batch. */
GN_MUST_CHECK enum gn_err gn_store_del(struct gn_store *s, const struct gn_store_key *key);
/* Calls `visit` for up to `limit` records that have this `kind` and `target`, ordered by `sub`. */
GN_MUST_CHECK enum gn_err gn_store_list(struct gn_store *s, uint8_t kind, const struct gn_id *target, size_t limit,
                                        gn_store_visit_fn visit, void *data);
/* Sets `*out` to the number of records that have this `kind` and `target`, counting no further than `limit`. */
GN_MUST_CHECK enum gn_err gn_store_count(struct gn_store *s, size_t *out, uint8_t kind, const struct gn_id *target,
                                         size_t limit);
/* The position of an incremental scan over all records in key order. `done` becomes true at the end. The store may
 * be modified between calls of gn_store_scan, and no key is visited twice. */
struct gn_store_scan {
    struct gn_store_key next;
    bool done;
};
/* Positions `scan` before the first record. */
void gn_store_scan_start(struct gn_store_scan *scan);
/* Calls `visit` for up to `limit` more records, and advances `scan`. After an error, the position is unchanged. */
GN_MUST_CHECK enum gn_err gn_store_scan(struct gn_store *s, struct gn_store_scan *scan, size_t limit,
                                        gn_store_visit_fn visit, void *data);
/* Sets `*out` to the usage that is charged to the writer subnet `group` (gn_addr_group), or to zero if there is
 * none. An IPv6 /48 is charged the largest of its own usage, half the usage of its /40 and a quarter of the usage of
 * its /32. */
GN_MUST_CHECK enum gn_err gn_store_group_usage(struct gn_store *s, struct gn_store_usage *out, uint64_t group);
/* Evicts records to make space for `bytes` bytes from the writer subnet `group`, and sets `*freed` to the number of
 * bytes freed. Call this inside a batch. Only subnets that use more than `group` would use are affected, starting
 * with the largest. This node's own records are never evicted. Each call samples a few hundred records, so it may
 * free less than `bytes`. The next call samples different records. */
GN_MUST_CHECK enum gn_err gn_store_make_room(struct gn_store *s, uint64_t *freed, uint64_t group, uint64_t bytes);
/* Evicts records whose targets are farther than `distance` (first 32 bits) from `self`, the farthest first, until
 * `bytes` bytes are free. Sets `*freed` like gn_store_make_room, and never evicts this node's own records. */
GN_MUST_CHECK enum gn_err gn_store_evict_distant(struct gn_store *s, uint64_t *freed, const struct gn_id *self,
                                                 uint32_t distance, uint64_t bytes);
/* Removes up to `limit` records whose `expires_at` is `now` or earlier, oldest first, and sets `*removed` to their
 * number. `limit` must not exceed GN_STORE_BATCH_OPS. */
GN_MUST_CHECK enum gn_err gn_store_expire(struct gn_store *s, size_t *removed, gn_wall_s now, size_t limit);
/* Sets `*out` to the earliest `expires_at` of any record, or to UINT64_MAX if no record expires. */
GN_MUST_CHECK enum gn_err gn_store_next_expiry(struct gn_store *s, gn_wall_s *out);
/* Fills `out` with the store's counters and sizes. */
GN_MUST_CHECK enum gn_err gn_store_stats(struct gn_store *s, struct gn_store_stats *out);

/* ---- Named values, such as the saved routing table ---- */

/* Reads the value called `name`. `*out` is valid until the next call on the store. Returns GN_E_NOT_FOUND if there
 * is none. */
GN_MUST_CHECK enum gn_err gn_store_meta_get(struct gn_store *s, struct gn_slice *out, const char *name);
/* Stores a copy of `value` under `name`, replacing any existing value. */
GN_MUST_CHECK enum gn_err gn_store_meta_put(struct gn_store *s, const char *name, struct gn_slice value);
/* Deletes the value called `name`. Returns GN_E_NOT_FOUND if there is none. */
GN_MUST_CHECK enum gn_err gn_store_meta_del(struct gn_store *s, const char *name);

/* ---- The file index, which maps a content id to an encoded entry (storage/blob/blob_entry.h) ---- */

/* Reads the entry for `id`. `*out` is valid until the next call on the store. Returns GN_E_NOT_FOUND if there is
 * none. */
GN_MUST_CHECK enum gn_err gn_store_file_get(struct gn_store *s, struct gn_slice *out, const struct gn_id *id);
/* Stores a copy of `entry`, which must not be empty, under `id`. Replaces any existing entry. */
GN_MUST_CHECK enum gn_err gn_store_file_put(struct gn_store *s, const struct gn_id *id, struct gn_slice entry);
/* Deletes the entry for `id`. Returns GN_E_NOT_FOUND if there is none. */
GN_MUST_CHECK enum gn_err gn_store_file_del(struct gn_store *s, const struct gn_id *id);
/* Calls `visit` for up to `limit` entries whose ids are greater than `after`, ordered by id. If `after` is NULL,
 * starts with the first entry. */
GN_MUST_CHECK enum gn_err gn_store_file_list(struct gn_store *s, const struct gn_id *after, size_t limit,
                                             gn_store_file_visit_fn visit, void *data);

/* ---- Maintenance and closing ---- */

/* Releases cached memory, which for LMDB means the mapped pages that count towards the process's resident size. Data
 * returned by earlier reads becomes invalid. The call is cheap, and is meant for idle periods. It does nothing
 * inside a batch. */
void gn_store_trim(struct gn_store *s);

/* Returns a human-readable description of the last error, or "" if there was none. The text is valid until the next
 * call on the store. */
const char *gn_store_error_text(const struct gn_store *s);
/* Rolls back any open batch, and closes and frees the store. `s` may be NULL. */
void gn_store_close(struct gn_store *s);

#endif
