/* node/api/restricted.c - the operations that can share content with named peers only. */
#include <stdio.h>

#include "node/api/api.h"
#include "node/api/unknown_peer.h"

/* Converts names and complete ids to ids, or fails the call and returns false. Abbreviated ids are not accepted,
 * because anyone can generate a key whose id has a given short prefix. */
static bool resolve_peers(const struct gn_node *n, struct gn_api_call *call, struct gn_id out[GN_API_SHARE_PEERS_MAX],
                          const struct gn_slice *to, size_t to_len)
{
    char why[GN_API_DETAIL_MAX];
    if (!n->files) {
        gn_api_fail(call, GN_E_CLOSED, NULL);
        return false;
    }
    if (!to)
        return true;
    if (to_len == 0 || to_len > GN_API_SHARE_PEERS_MAX) {
        gn_api_fail(call, GN_E_INVALID, "invalid list of peers to share with: expected 1 to 64 peers");
        return false;
    }
    for (size_t i = 0; i < to_len; i++) {
        const struct gn_slice text = to[i];
        if (!gn_names_find_peer(n->names, &out[i], text) &&
            (text.len != GN_ID_TEXT_LEN || gn_id_parse(&out[i], (const char *)text.data, text.len))) {
            gn_api_explain_unknown_peer(why, sizeof why, n, text);
            gn_api_fail(call, GN_E_INVALID, why);
            return false;
        }
        if (gn_names_is_removed(n->names, &out[i])) {
            (void)snprintf(
                why, sizeof why,
                "cannot share with %.*s, because that device was removed. See 'ghostnet help access readmit'",
                (int)text.len, (const char *)text.data);
            gn_api_fail(call, GN_E_REFUSED, why);
            return false;
        }
    }
    return true;
}

/* Converts the octal `text`, or fails the call and returns false. An empty text gives 0, which protects each 0640
 * file. The node's umask is not used, because it may differ from that of the client. */
static bool resolve_umask(struct gn_api_call *call, uint32_t *out, struct gn_slice text)
{
    *out = 0;
    for (size_t i = 0; i < text.len; i++) {
        *out = *out * 8U + (uint32_t)(text.data[i] - '0');
        if (text.data[i] < '0' || text.data[i] > '7' || *out > 0777U) {
            gn_api_fail(call, GN_E_INVALID,
                        "invalid query parameter \"umask\": expected an octal number from 0 to 777");
            return false;
        }
    }
    return true;
}

static void share_path(void *node, struct gn_api_call *call, const struct gn_api_share_request *req)
{
    const struct gn_node *n = node;
    char problem[GN_FILES_EXCLUDE_PROBLEM];
    struct gn_id peers[GN_API_SHARE_PEERS_MAX];
    struct gn_files_share share = {.path = req->path,
                                   .restricted = req->to != NULL,
                                   .omits_sensitive = !req->all && !req->to,
                                   .dry_run = req->dry_run,
                                   .symlinks = req->symlinks,
                                   .since = req->since,
                                   .to = peers,
                                   .to_len = req->to_len};
    enum gn_err err = gn_files_exclude_new(&share.exclude, problem, gn_alloc_default(), req->exclude_text, req->exclude,
                                           req->exclude_len);
    if (!err)
        err = gn_files_exclude_set_own(share.exclude, problem, req->exclude_own);
    gn_files_exclude_set_base(share.exclude, req->exclude_base, req->path);
    if (err)
        gn_api_fail(call, err, problem);
    else if (resolve_umask(call, &share.umask, req->umask) && resolve_peers(n, call, peers, req->to, req->to_len))
        gn_files_share(n->files, call, &share);
    gn_files_exclude_release(share.exclude);
}

static void upload_open(void *node, struct gn_api_call *call, const struct gn_api_upload *req)
{
    const struct gn_node *n = node;
    struct gn_id peers[GN_API_SHARE_PEERS_MAX];
    struct gn_files_share share = {.path = req->name,
                                   .bundle = req->is_bundle,
                                   .limited = req->is_limited,
                                   .exclude_base = req->exclude_base,
                                   .exclude_own = req->exclude_own,
                                   .since = req->since,
                                   .restricted = req->to != NULL,
                                   .to = peers,
                                   .to_len = req->to_len};
    if (resolve_umask(call, &share.umask, req->umask) && resolve_peers(n, call, peers, req->to, req->to_len))
        gn_files_open_upload(n->files, call, &share);
}

static void file_peers(void *node, struct gn_api_call *call, const struct gn_id *root)
{
    const struct gn_node *n = node;
    struct gn_api_file_peer peers[GN_API_SHARE_PEERS_MAX];
    struct gn_api_file_peers out = {.items = peers};
    const struct gn_id *ids = NULL;
    if (!n->files || !gn_files_peers_of(n->files, &ids, &out.len, root)) {
        gn_api_fail(call, GN_E_NOT_FOUND, "no file with this id is restricted to named peers");
        return;
    }
    for (size_t i = 0; i < out.len; i++)
        peers[i] = (struct gn_api_file_peer){.id = ids[i], .name = gn_names_of(n->names, &ids[i])};
    gn_api_done(call, &out);
}

const struct gn_api_ops gn_api_restricted_ops = {
    .share = share_path, .upload_open = upload_open, .file_peers = file_peers};
