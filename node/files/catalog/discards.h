/* node/files/catalog/discards.h - deletes the Merkle trees and cached copies of removed content.
 *
 * A running share, upload or fetch may have created the same tree again without having indexed it yet, so deletion
 * waits for their claims. Each tick deletes only some files, because a folder can have a million. The next start finds
 * the trees that remain when the node stops. All functions must be called on the event loop's thread.
 */
#ifndef GN_NODE_FILES_CATALOG_DISCARDS_H
#define GN_NODE_FILES_CATALOG_DISCARDS_H

#include "node/files/env.h"

struct gn_files_discards;

enum gn_files_claim_type {
    GN_FILES_CLAIM_FETCH, /* The content `id` is being fetched. */
    GN_FILES_CLAIM_HASH,  /* Content with an unknown id is being hashed, so nothing is deleted. */
    GN_FILES_CLAIM_INDEX, /* The files of the manifest `id` are being indexed, so nothing is deleted. */
};
/* A claim protects content that is being written to the disk, but is not in the index yet, from deletion. */
struct gn_files_claim {
    struct gn_list_node node;
    enum gn_files_claim_type type;
    struct gn_id id;
};

/* The files in the data folder that the index needs for one content. */
enum gn_files_need {
    GN_FILES_NEED_NOTHING, /* The content is not in the index. */
    GN_FILES_NEED_TREE,    /* The content is read from a file of the user. */
    GN_FILES_NEED_TREE_AND_COPY,
};
/* Looks the content up in the index. The callback must not change anything. */
typedef enum gn_files_need (*gn_files_need_fn)(void *data, const struct gn_id *id);

/* Creates an empty queue of deletions. Returns GN_E_NO_MEMORY on failure. */
GN_MUST_CHECK enum gn_err gn_files_discards_new(struct gn_files_discards **out, const struct gn_files_env *env,
                                                gn_files_need_fn need, void *data);
/* Searches in the background for Merkle trees that belong to no item and to no download, and queues them. */
void gn_files_discards_find_orphans(struct gn_files_discards *all);
/* Queues the files of a content for deletion. `flags` are those of its former index entry. */
void gn_files_discards_add(struct gn_files_discards *all, const struct gn_id *id, uint32_t flags);
/* Deletes some queued files that are neither claimed nor needed. */
void gn_files_discards_tick(struct gn_files_discards *all);
/* Returns true if no deletion is queued. */
bool gn_files_discards_is_empty(const struct gn_files_discards *all);
/* Makes a running search for orphans drop its result. */
void gn_files_discards_close(struct gn_files_discards *all);
/* Deletes files for a limited time at shutdown, and then empties the queue. All claims must have been released. */
void gn_files_discards_finish(struct gn_files_discards *all);
/* Frees the empty queue. NULL is ignored. */
void gn_files_discards_free(struct gn_files_discards *all);

/* Sets or replaces a claim, and borrows `claim` until gn_files_claim_drop. A NULL `id` is stored as zeros. */
void gn_files_discards_claim(struct gn_files_discards *all, struct gn_files_claim *claim, enum gn_files_claim_type type,
                             const struct gn_id *id);
/* Returns true if a claim with this type and id exists. */
bool gn_files_discards_is_claimed(const struct gn_files_discards *all, enum gn_files_claim_type type,
                                  const struct gn_id *id);
/* Releases the claim. A zeroed claim is ignored. */
void gn_files_claim_drop(struct gn_files_claim *claim);

#endif
