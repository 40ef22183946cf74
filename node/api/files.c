/* node/api/files.c - registers the operations of the file service. */
#include "node/api/api.h"

const struct gn_api_ops gn_api_files_ops = {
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
    .entries = gn_files_api_entries,
    .fetch = gn_files_api_fetch,
    .transfers = gn_files_api_transfers,
    .transfer_watch = gn_files_api_transfer_watch,
    .transfer_cancel = gn_files_api_transfer_cancel,
};

void *gn_api_files_of(void *node)
{
    const struct gn_node *n = node;
    return n->files;
}

void gn_api_list_transfers(void *node, struct gn_api_call *call)
{
    gn_files_api_transfers(gn_api_files_of(node), call);
}
