/* storage/store/store_ops.h - the interface between storage/store/store.c and its back ends.
 *
 * A back end embeds a struct gn_store as its first field. store.c checks the arguments and the batch limits before
 * it calls a back end, and wraps every write in a batch.
 */
#ifndef GN_STORAGE_STORE_STORE_OPS_H
#define GN_STORAGE_STORE_STORE_OPS_H

#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "base/slice.h"
#include "storage/store/store.h"

enum gn_store_table { GN_STORE_TABLE_META, GN_STORE_TABLE_FILES };

/* Marks a record that is also counted in the usage of its writer's wider IPv6 subnets (/40 and /32). The flag is set
 * on every put and hidden from reads. Records from earlier releases lack it. */
#define GN_STORE_WIDE 0x80000000U

struct gn_store_ops {
    enum gn_err (*begin)(struct gn_store *s);
    /* Commits the open batch. It must end the batch even if the commit fails. */
    enum gn_err (*commit)(struct gn_store *s);
    void (*rollback)(struct gn_store *s);

    enum gn_err (*get)(struct gn_store *s, struct gn_store_record *out, const struct gn_store_key *key);
    enum gn_err (*put)(struct gn_store *s, const struct gn_store_record *record);
    enum gn_err (*del)(struct gn_store *s, const struct gn_store_key *key);
    /* Visits the records whose keys are `from` or greater, until the visitor returns false. If `with_data` is false,
     * the back end may leave the records' data empty. */
    enum gn_err (*walk)(struct gn_store *s, const struct gn_store_key *from, bool with_data, gn_store_visit_fn visit,
                        void *data);
    enum gn_err (*group_usage)(struct gn_store *s, struct gn_store_usage *out, uint64_t group);
    enum gn_err (*expire)(struct gn_store *s, size_t *removed, gn_wall_s now, size_t limit);
    enum gn_err (*next_expiry)(struct gn_store *s, gn_wall_s *out);
    enum gn_err (*stats)(struct gn_store *s, struct gn_store_stats *out);

    enum gn_err (*blob_get)(struct gn_store *s, struct gn_slice *out, enum gn_store_table table, struct gn_slice key);
    enum gn_err (*blob_put)(struct gn_store *s, enum gn_store_table table, struct gn_slice key, struct gn_slice value);
    enum gn_err (*blob_del)(struct gn_store *s, enum gn_store_table table, struct gn_slice key);
    enum gn_err (*file_walk)(struct gn_store *s, const struct gn_id *after, size_t limit, gn_store_file_visit_fn visit,
                             void *data);
    void (*trim)(struct gn_store *s); /* Releases cached memory. May be NULL if the back end caches nothing. */
    void (*close)(struct gn_store *s);
};

struct gn_store {
    const struct gn_store_ops *ops;
    const char *error_text; /* The last error message, as a literal or in the back end's buffer. Never NULL. */
    bool in_batch;
    enum gn_err batch_error; /* The first error in the open batch. */
    size_t batch_ops;
    size_t batch_bytes;
    uint64_t evict_cursor; /* First 8 bytes of the target at which gn_store_make_room resumes sampling. */
    uint8_t evict_cursor_kind;
};

/* Encodes a key so that memcmp on the bytes gives the key order. */
void gn_store_key_encode(uint8_t out[GN_STORE_KEY_BYTES], const struct gn_store_key *key);
void gn_store_key_decode(struct gn_store_key *out, const uint8_t bytes[GN_STORE_KEY_BYTES]);

#endif
