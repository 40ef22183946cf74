/* storage/store/stored_list.h - a short list that persists in named values of a store.
 *
 * A change is written to the store before it takes effect, and the list is unchanged after an error. No batch may be
 * open in the store during a change. Items may contain keys, so their memory is wiped before it is freed.
 */
#ifndef GN_STORAGE_STORE_STORED_LIST_H
#define GN_STORAGE_STORE_STORED_LIST_H

#include "base/alloc.h"
#include "storage/store/store.h"

struct gn_stored_list;

/* The codec of one named value. The value is the format number 1 in one byte, followed by the entries. */
struct gn_stored_list_value {
    const char *name;
    size_t entry_max; /* The maximum size of an entry, in bytes. */
    /* Decodes the next entry into a zeroed item. Returns false if the entry is invalid. */
    bool (*read)(void *item, struct gn_reader *r);
    /* Encodes an item, or writes nothing if the item does not belong in this value. */
    void (*write)(struct gn_writer *w, const void *item);
    /* Optional. Combines a decoded item with the items that are already loaded, and returns true to append it. */
    bool (*merge)(struct gn_stored_list *list, const void *item);
};

struct gn_stored_list_type {
    size_t item_size, len_max;
    struct gn_stored_list_value values[2]; /* The second value is optional. Both are saved atomically. */
};

/* The fields are read-only for other modules. Each change invalidates all pointers into `items`. */
struct gn_stored_list {
    const struct gn_stored_list_type *type;
    const struct gn_alloc *alloc;
    struct gn_store *store;
    void *items;
    size_t len;
};

/* Returns false for an item that has ended. */
typedef bool (*gn_stored_list_filter_fn)(const void *data, const void *item);

/* Initializes `out`, and loads its items. A missing value has no entries. Returns GN_E_VERSION if a format is too new,
 * GN_E_CORRUPT for damaged data, or an error of the store. After an error, the list has the items that preceded the
 * error, and must still be freed. */
GN_MUST_CHECK enum gn_err gn_stored_list_load(struct gn_stored_list *out, const struct gn_stored_list_type *type,
                                              const struct gn_alloc *alloc, struct gn_store *store);
/* Also accepts a zeroed struct. */
void gn_stored_list_fini(struct gn_stored_list *list);
/* Removes the items that have ended, but only from memory. */
void gn_stored_list_prune(struct gn_stored_list *list, gn_stored_list_filter_fn is_live, const void *data);
/* Removes the element `removed` and the items that have ended, appends a copy of `added`, and saves the list.
 * `removed`, `added` and `is_live` may be NULL. Returns GN_E_FULL if the list would be too long, or an error of the
 * store. */
GN_MUST_CHECK enum gn_err gn_stored_list_replace(struct gn_stored_list *list, const void *removed, const void *added,
                                                 gn_stored_list_filter_fn is_live, const void *data);

#endif
