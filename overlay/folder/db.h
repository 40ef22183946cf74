/* overlay/folder/db.h - the ordered key-value store in which the engine of a synced folder keeps its state.
 *
 * Each folder has a store of its own, and the engine is its only writer. Keys are ordered as by memcmp, and a prefix
 * sorts before a longer key. The engine calls the operations on its own thread, and only between `begin` and `commit`
 * or `abort`. No transaction stays open when a function of the engine returns.
 *
 * A transaction can stay open while a large file is hashed, so folders must not share a write lock.
 */
#ifndef GN_OVERLAY_FOLDER_DB_H
#define GN_OVERLAY_FOLDER_DB_H

#include "base/err.h"
#include "base/slice.h"

#define GN_FOLDER_DB_KEY_MAX 300U /* Keys have 1 to this many bytes. Values may be empty, and have up to 4 MiB. */
/* A store that has lost entries adds this one-byte key before the engine starts. The engine then rebuilds its index. */
#define GN_FOLDER_DB_LOSS_KEY 0xffU

struct gn_folder_db {
    void *ctx; /* First argument of every operation. */

    /* Starts a transaction, which sees its own writes. */
    enum gn_err (*begin)(void *ctx);
    /* Ends the transaction, and makes its writes durable. After an error, none of the writes has happened. A
     * transaction without writes must not touch the disk. */
    enum gn_err (*commit)(void *ctx);
    /* Ends the transaction, and discards its writes. After any unexpected error, the engine aborts and tries again a
     * few seconds later. */
    void (*abort)(void *ctx);

    /* Finds the value of `key`, or returns GN_E_NOT_FOUND. The slices that `get` and `seek` return stay valid until
     * the next `put` or `del`, or until the transaction ends. They need not be aligned. */
    enum gn_err (*get)(void *ctx, struct gn_slice key, struct gn_slice *value);
    /* Finds the first entry whose key is not less than `from`, or returns GN_E_NOT_FOUND. */
    enum gn_err (*seek)(void *ctx, struct gn_slice from, struct gn_slice *key, struct gn_slice *value);
    /* Stores copies of `key` and `value`, and replaces any earlier value. */
    enum gn_err (*put)(void *ctx, struct gn_slice key, struct gn_slice value);
    /* Deletes `key`. Returns GN_OK or GN_E_NOT_FOUND if the key does not exist. */
    enum gn_err (*del)(void *ctx, struct gn_slice key);
};

#endif
