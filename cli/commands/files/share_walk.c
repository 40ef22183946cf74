/* cli/commands/files/share_walk.c - prepares a walk with the node's secret files and the old version's list. */
#include "cli/commands/files/share_walk.h"

#include <stdlib.h>
#include <string.h>

#include "base/os_umask.h"
#include "base/path.h"
#include "cli/commands/files/transfer.h"
#include "node/system/os_datadir.h"
#include "node/system/own_files.h"

#define LIST_TIMEOUT GN_SECONDS(120)

/* ---- the walk ---- */

static enum gn_err on_manifest_bytes(void *data, struct gn_slice bytes)
{
    struct gn_buffer *manifest = data;
    if (bytes.len > GN_MANIFEST_BYTES_MAX - manifest->len)
        return GN_E_LIMIT;
    return gn_buffer_append(manifest, gn_alloc_default(), bytes.data, bytes.len) ? GN_OK : GN_E_NO_MEMORY;
}

/* Gives the walk the manifest of --since, which borrows `bytes`, or records that the node does not have it. */
static int load_older(struct gn_cli *cli, struct gn_walk *w, struct gn_manifest *manifest, struct gn_buffer *bytes)
{
    char id[GN_ID_TEXT_LEN + 1U], target[GN_ID_TEXT_LEN + 32U];
    struct gn_file_link link;
    const char *since = gn_cli_value(cli, "since");
    if (!w->omits_sensitive || !since || gn_file_link_parse(&link, since, strlen(since)))
        return GN_EXIT_DONE;
    gn_id_print(id, &link.root);
    (void)snprintf(target, sizeof target, "/v1/files/%s/entries?limit=1", id);
    struct gn_rpc_request request = {.method = "GET", .target = target};
    const int started = gn_cli_expect_stdin(cli, NULL); /* A missing node must not look like a missing version. */
    if (started)
        return started;
    cli->is_optional = true;
    int code = gn_cli_request(cli, &request, LIST_TIMEOUT, NULL, NULL);
    const bool is_single_file = code == GN_EXIT_USAGE;
    (void)snprintf(target, sizeof target, "/v1/files/%s", id);
    request = (struct gn_rpc_request){.method = "GET", .target = target, .on_bytes = on_manifest_bytes, .data = bytes};
    if (!code)
        code = gn_cli_request(cli, &request, LIST_TIMEOUT, NULL, NULL);
    cli->is_optional = false;
    if (!code && gn_manifest_open(manifest, gn_slice_of(bytes->data, bytes->len)) == GN_OK)
        w->older = manifest;
    w->is_older_unknown = !w->older && !is_single_file;
    return GN_EXIT_DONE;
}

static int walk_guarded(struct gn_cli *cli, struct gn_walk *w, const char *path)
{
    char own[PATH_MAX], own_dir[PATH_MAX], node_dir[PATH_MAX];
    const atomic_bool stop = false;
    if (!realpath(cli->data_dir, node_dir))
        node_dir[0] = '\0';
    if (gn_datadir_default(own) || !realpath(own, own_dir))
        own_dir[0] = '\0';
    w->never = own_dir[0] ? own_dir : NULL;
    enum gn_err err = gn_blob_guard_new(&w->guard, node_dir);
    if (!err && node_dir[0])
        err = gn_own_files_add_node(w->guard, node_dir);
    if (!err && own_dir[0])
        err = gn_own_files_add_node(w->guard, own_dir);
    if (!err)
        err = gn_os_walk(w, path, &stop);
    gn_blob_guard_free(w->guard);
    w->guard = NULL;
    w->never = NULL;
    if (node_dir[0] && gn_path_below(node_dir, w->root))
        return gn_cli_fail(GN_EXIT_REFUSED, "share: cannot share the data folder or a path inside it, because it holds "
                                            "the node's private keys");
    return err ? gn_cli_fail(gn_cli_exit_of(err), "share: %s", w->detail[0] ? w->detail : gn_err_text(err))
               : GN_EXIT_DONE;
}

int gn_cli_share_walk(struct gn_cli *cli, struct gn_walk *w, const char *path)
{
    struct gn_manifest older;
    struct gn_buffer bytes = {0};
    w->alloc = gn_alloc_default();
    w->omits_sensitive = !gn_cli_value(cli, "all") && !gn_cli_value(cli, "to");
    int code = load_older(cli, w, &older, &bytes);
    if (!code)
        code = walk_guarded(cli, w, path);
    w->older = NULL;
    gn_buffer_fini(&bytes, w->alloc);
    return code;
}

static void add_count(json_t *file, const char *name, size_t count)
{
    if (count > 0)
        (void)json_object_set_new(file, name, json_integer((json_int_t)count));
}

void gn_cli_share_walk_describe(json_t *file, const struct gn_walk *w)
{
    struct gn_slice patterns[GN_FILES_EXCLUDE_PATTERNS];
    const size_t len = gn_files_exclude_unmatched(w->exclude, patterns);
    const char *other = gn_cli_text(file, "warning");
    if (w->warning[0])
        (void)json_object_set_new(file, "warning", json_sprintf("%s%s%s", w->warning, *other ? "; " : "", other));
    add_count(file, "skipped", w->skipped + w->omitted);
    add_count(file, "unreadable", w->unreadable);
    add_count(file, "omitted", w->omitted);
    if (len > 0)
        (void)json_object_set_new(file, "unmatched", json_array());
    for (size_t i = 0; i < len; i++)
        (void)json_array_append_new(json_object_get(file, "unmatched"), json_string((const char *)patterns[i].data));
}

void gn_cli_share_query(struct gn_rpc_target *target, const struct gn_cli_exclude *exclude)
{
    char umask[16];
    (void)snprintf(umask, sizeof umask, "%03o", (unsigned)gn_os_umask_read());
    gn_rpc_target_query(target, "umask", gn_slice_str(umask));
    if (exclude->own[0])
        gn_rpc_target_query(target, "exclude_own", gn_slice_str(exclude->own));
}
