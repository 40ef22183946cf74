/* node/api/files.c - registers the operations of the file service. */
#include "node/api/api.h"

static void upload_open_limited(void *files, struct gn_api_call *call, const struct gn_api_share *req)
{
    gn_files_open_upload(files, call, &(struct gn_files_share){.path = req->path, .limited = true});
}

const struct gn_api_ops gn_api_files_ops = {
    .share = gn_files_api_share,
    .upload_open = gn_files_api_upload_open,
    .upload_open_limited = upload_open_limited,
    .upload_write = gn_files_api_upload_write,
    .upload_commit = gn_files_api_upload_commit,
    .upload_abort = gn_files_api_upload_abort,
    .files = gn_files_api_files,
    .unshare = gn_files_api_unshare,
    .file_pin = gn_files_api_pin,
    .files_clean = gn_files_api_clean,
    .files_check = gn_files_api_check,
    .file_set_public = gn_files_api_set_public,
    .path_stat = gn_files_api_path_stat,
    .file_open = gn_files_api_file_open,
    .file_read = gn_files_api_file_read,
    .file_close = gn_files_api_file_close,
    .entry_open = gn_files_api_entry_open,
    .entries_unrestricted = gn_files_api_entries_unrestricted,
    .entry_open_unrestricted = gn_files_api_entry_open_unrestricted,
    .entries = gn_files_api_entries,
    .fetch = gn_files_api_fetch,
    .fetch_part = gn_files_api_fetch_part,
    .fetch_with = gn_files_api_fetch_with,
    .transfers = gn_files_api_transfers,
    .transfer_watch = gn_files_api_transfer_watch,
    .transfer_cancel = gn_files_api_transfer_cancel,
};

void *gn_api_files_of(void *node)
{
    const struct gn_node *n = node;
    return n->files;
}

void gn_api_share(void *node, struct gn_api_call *call, const struct gn_api_share *req)
{
    gn_files_api_share(gn_api_files_of(node), call, req);
}

void gn_api_files(void *node, struct gn_api_call *call)
{
    gn_files_api_files(gn_api_files_of(node), call);
}

void gn_api_fetch(void *node, struct gn_api_call *call, const struct gn_api_fetch *req)
{
    gn_files_api_fetch(gn_api_files_of(node), call, req);
}

void gn_api_transfers(void *node, struct gn_api_call *call)
{
    gn_files_api_transfers(gn_api_files_of(node), call);
}
