/* node/files/catalog/audience.c - the set of peers and the set of files of one restricted share. */
#include "node/files/catalog/audience.h"

#include <stdlib.h>
#include <string.h>

bool gn_files_audience_has_peer(const struct gn_files_audience *a, const struct gn_id *peer)
{
    for (size_t i = 0; i < a->peers_len; i++) {
        if (gn_id_eq(&a->peers[i], peer))
            return true;
    }
    return false;
}

enum gn_err gn_files_audience_add(struct gn_files_audience *a, const struct gn_id *peers, size_t len)
{
    const size_t before = a->peers_len;
    for (size_t i = 0; i < len; i++) {
        if (gn_files_audience_has_peer(a, &peers[i]))
            continue;
        if (a->peers_len == GN_API_SHARE_PEERS_MAX) {
            a->peers_len = before;
            return GN_E_LIMIT;
        }
        a->peers[a->peers_len++] = peers[i];
    }
    return GN_OK;
}

bool gn_files_audience_remove(struct gn_files_audience *a, const struct gn_id *peer)
{
    for (size_t i = 0; i < a->peers_len; i++) {
        if (gn_id_eq(&a->peers[i], peer)) {
            a->peers[i] = a->peers[--a->peers_len];
            return true;
        }
    }
    return false;
}

static int compare_content_ids(const void *a, const void *b)
{
    return memcmp(a, b, sizeof(struct gn_id));
}

void gn_files_audience_set_contents(struct gn_files_audience *a, struct gn_id *contents, size_t len)
{
    qsort(contents, len, sizeof *contents, compare_content_ids);
    a->contents = contents;
    a->contents_len = len;
}

bool gn_files_audience_has_content(const struct gn_files_audience *a, const struct gn_id *id)
{
    return a->contents && bsearch(id, a->contents, a->contents_len, sizeof *id, compare_content_ids);
}

void gn_files_audience_free(struct gn_files_audience *a, const struct gn_alloc *alloc)
{
    if (!a)
        return;
    gn_list_remove(&a->node);
    gn_alloc_free(alloc, a->contents);
    gn_alloc_free(alloc, a);
}
