/* node/files/catalog/audience.h - the peers that may download a restricted share.
 *
 * A restricted share is a file or folder that was shared with named peers only. The catalog owns the audiences.
 */
#ifndef GN_NODE_FILES_CATALOG_AUDIENCE_H
#define GN_NODE_FILES_CATALOG_AUDIENCE_H

#include "base/alloc.h"
#include "base/list.h"
#include "base/slice.h"
#include "rpc/api/files.h"

struct gn_files_audience {
    struct gn_list_node node;
    struct gn_id share; /* The content id of the shared file or folder. */
    size_t peers_len;
    struct gn_id peers[GN_API_SHARE_PEERS_MAX];
    struct gn_id *contents; /* The sorted ids of a folder's files, or NULL until a peer requests one of the files. */
    size_t contents_len;
    bool is_exposure_known, is_exposed; /* Caches whether an unrestricted share contains one of the files. */
};

bool gn_files_audience_has_peer(const struct gn_files_audience *a, const struct gn_id *peer);
/* Adds the peers that are not in the audience yet. Returns GN_E_LIMIT and changes nothing if they do not fit. */
GN_MUST_CHECK enum gn_err gn_files_audience_add(struct gn_files_audience *a, const struct gn_id *peers, size_t len);
/* Returns false if the peer is not in the audience. An audience without peers admits nobody. */
bool gn_files_audience_remove(struct gn_files_audience *a, const struct gn_id *peer);
/* Takes ownership of `contents`, and sorts the array. */
void gn_files_audience_set_contents(struct gn_files_audience *a, struct gn_id *contents, size_t len);
bool gn_files_audience_has_content(const struct gn_files_audience *a, const struct gn_id *id);
/* Removes the audience from its list and frees it. `a` may be NULL. */
void gn_files_audience_free(struct gn_files_audience *a, const struct gn_alloc *alloc);

#endif
