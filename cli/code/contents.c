/* cli/code/contents.c - fetches a folder's manifest, and copies its entries page by page. */
#include "cli/code/contents.h"

#include <stdlib.h>
#include <string.h>

#include "base/hash.h"
#include "overlay/files/manifest_path.h"

struct gn_id gn_contents_link_id(struct gn_slice target)
{
    struct gn_id id;
    const struct gn_slice pieces[] = {gn_slice_str("ghostnet/1 symbolic link"), target};
    gn_hash_pieces(id.b, sizeof id.b, NULL, 0, pieces, GN_ARRAY_LEN(pieces));
    return id;
}

static enum gn_err add_entries(struct gn_contents *l, const struct gn_api_entry *items, size_t len)
{
    struct gn_contents_entry *entries = realloc(l->entries, (l->len + len + 1U) * sizeof *entries);
    if (!entries)
        return GN_E_NO_MEMORY;
    l->entries = entries;
    for (const struct gn_api_entry *e = items; e < items + len; e++) {
        char *path = strndup((const char *)e->path.data, e->path.len);
        if (!path)
            return GN_E_NO_MEMORY;
        const bool is_link = e->target.len > 0;
        l->entries[l->len++] = (struct gn_contents_entry){.path = path,
                                                          .id = is_link ? gn_contents_link_id(e->target) : e->id,
                                                          .is_link = is_link,
                                                          .size = e->size,
                                                          .time_ns = GN_CONTENTS_NO_TIME,
                                                          .is_folder = strcmp(e->kind, "folder") == 0,
                                                          .is_executable = strcmp(e->kind, "executable") == 0};
    }
    return GN_OK;
}

static void on_page(struct gn_api_call *call, enum gn_err err, const char *detail, const void *result)
{
    struct gn_contents *l = call->asker;
    const struct gn_api_entries *page = result;
    (void)detail;
    l->is_waiting = false;
    l->err = err ? err : add_entries(l, page->items, page->len);
    l->next = err ? 0 : page->next;
}

static void on_manifest_transfer(struct gn_api_call *call, enum gn_err err, const char *detail, const void *result)
{
    struct gn_contents *l = call->asker;
    const struct gn_api_transfer *transfer = result;
    (void)detail;
    l->is_waiting = false;
    l->err = err ? err : transfer->err;
    l->transfer = err ? 0 : transfer->id;
}

static void ignore_progress(struct gn_api_call *call, const void *part)
{
    (void)call;
    (void)part;
}

static struct gn_api_call *start_call(struct gn_contents *l, bool is_page)
{
    l->is_waiting = true;
    l->call =
        (struct gn_api_call){.finish = is_page ? on_page : on_manifest_transfer, .part = ignore_progress, .asker = l};
    return &l->call;
}

static int await_call(struct gn_contents *l, struct gn_temp_node *t, const struct gn_file_link *item)
{
    int code = GN_EXIT_DONE;
    while (!code && l->is_waiting) {
        json_t *message = NULL;
        code = item->peers_len > 0 ? gn_temp_node_poll(t, &message) : GN_EXIT_DONE;
        code = code ? code : gn_temp_node_step(t);
        json_decref(message);
    }
    if (code || !l->err)
        return code;
    gn_progress_end(&t->bar);
    return gn_cli_fail(GN_EXIT_FAILED, "cannot list the files of '%s': %s", item->name, gn_err_text(l->err));
}

static int fetch_manifest(struct gn_contents *l, struct gn_temp_node *t, const struct gn_file_link *item)
{
    char text[GN_FILE_LINK_MAX + 1U];
    gn_file_link_print(text, item);
    gn_files_api_fetch(t->node->files, start_call(l, false),
                       &(struct gn_api_fetch_request){.link = text, .list = true});
    const int code = await_call(l, t, item);
    if (code)
        return code;
    gn_files_api_transfer_watch(t->node->files, start_call(l, false), l->transfer);
    return await_call(l, t, item);
}

int gn_contents_load(struct gn_contents *l, struct gn_temp_node *t, const struct gn_file_link *item)
{
    if (l->is_loaded)
        return GN_EXIT_DONE;
    l->is_loaded = true;
    if (!item->folder) {
        const struct gn_api_entry file = {.path = gn_slice_str(""),
                                          .kind = item->executable ? "executable" : "file",
                                          .size = item->size,
                                          .id = item->root};
        return add_entries(l, &file, 1) ? gn_cli_fail(GN_EXIT_FAILED, "out of memory") : GN_EXIT_DONE;
    }
    int code = item->peers_len > 0 ? fetch_manifest(l, t, item) : GN_EXIT_DONE;
    for (bool more = true; !code && more; more = l->next > 0) {
        const struct gn_api_entries_request page = {.root = item->root, .offset = l->next, .limit = GN_API_ENTRIES_MAX};
        gn_files_api_entries(t->node->files, start_call(l, true), &page);
        code = await_call(l, t, item);
    }
    return code;
}

void gn_contents_path(char out[GN_CONTENTS_PATH_MAX], const char *root, const char *coded)
{
    char raw[GN_NAME_PATH_MAX + 1U] = "";
    if (*coded)
        gn_manifest_path_decode(raw, gn_slice_str(coded));
    (void)snprintf(out, GN_CONTENTS_PATH_MAX, "%s%s%s", root, *coded ? "/" : "", raw);
}

void gn_contents_fini(struct gn_contents *l)
{
    for (size_t i = 0; i < l->len; i++)
        free(l->entries[i].path);
    free(l->entries);
}
