/* tests/world/users/files.c - users who share, fetch and manage files and folders. */
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/check.h"
#include "tests/world/users/contents.h"
#include "tests/world/users/users.h"

#define FILE_KIB_MAX 32768U
#define ROOT_MAX 64U

enum kind { KIND_FILE, KIND_FOLDER, KIND_UPLOAD };
enum target { TO_PATH, TO_DATA_FOLDER, TO_BASE };

/* The content of a shared folder is divided among these files. Each entry holds the end of its part, in percent. */
static const struct {
    const char *name;
    size_t end;
} folder_entries[] = {{"empty", 0}, {"a/small", 1}, {"a/b/medium", 10}, {"large", 100}};

struct download {
    bool requested, to_path;
    bool promised; /* The node has accepted the download, and the user has not withdrawn it. */
    bool withdrawn;
    bool replaces_base, is_replaced;
};

struct file {
    struct gn_slice content; /* The data pointer is NULL until a user shares the file. */
    struct file *base;       /* The previous version, or NULL. */
    enum kind kind;
    unsigned source;
    char *link, root[ROOT_MAX];
    bool withdrawn; /* The source may no longer serve the file. */
    struct download downloads[MACHINES_MAX];
};

static struct file files[FILES_MAX];

static bool is_complete(const struct file *f, unsigned node);

/* A next version has the name of its base, because `reuse` looks for that name. */
static void path_of(char out[DISK_PATH_MAX], const struct file *f, unsigned node)
{
    char name[48];
    if (f->base && !f->downloads[node].replaces_base)
        snprintf(name, sizeof name, "next-%u/file-%u", (unsigned)(f - files), (unsigned)(f->base - files));
    else
        snprintf(name, sizeof name, "file-%u", (unsigned)((f->base ? f->base : f) - files));
    nodes_path(out, node, name);
}

static struct gn_slice folder_entry(char out[DISK_PATH_MAX], const struct file *f, const char *folder, size_t i)
{
    const size_t start = i == 0 ? 0 : f->content.len * folder_entries[i - 1].end / 100;
    disk_join(out, folder, folder_entries[i].name);
    return gn_slice_of(f->content.data + start, f->content.len * folder_entries[i].end / 100 - start);
}

/* ---- Sharing ---- */

static void on_shared(void *context, const struct response *r)
{
    struct file *f = context;
    if (r->status != 201)
        return;
    f->link = strdup(text_field(r->json, "link"));
    snprintf(f->root, sizeof f->root, "%s", text_field(r->json, "root"));
}

static void share(struct file *f)
{
    struct call call = {.node = f->source, .on_done = on_shared, .context = f};
    char path[DISK_PATH_MAX], entry[DISK_PATH_MAX];
    if (f->kind == KIND_UPLOAD) {
        call.bytes = f->content;
        client_send(&call, "POST /v1/files?name=upload-%u", (unsigned)(f - files));
        return;
    }
    path_of(path, f, f->source);
    for (size_t i = 0; f->kind == KIND_FOLDER && i < GN_ARRAY_LEN(folder_entries); i++) {
        const struct gn_slice part = folder_entry(entry, f, path, i);
        disk_write(entry, part);
    }
    if (f->kind == KIND_FILE)
        disk_write(path, f->content);
    call.json = json_pack("{ss}", "path", path);
    client_send(&call, "POST /v1/files");
}

static void run_share(struct action *a)
{
    struct file *f = &files[a->args[1]];
    if (f->content.data || !nodes_is_up(a->args[0]))
        return;
    f->source = a->args[0];
    f->kind = (enum kind)a->args[3];
    f->content =
        contents_generate(a->args[1], (size_t)a->args[2] * 1024U + a->args[1] + 1U, (enum contents_style)a->args[4]);
    share(f);
}

static void run_share_next(struct action *a)
{
    struct file *f = &files[a->args[1]], *base = &files[a->args[2]];
    if (f->content.data || !base->content.data || base->base || a->args[3] == 0 || !nodes_is_up(a->args[0]))
        return;
    f->source = a->args[0];
    f->kind = base->kind;
    f->base = base;
    f->content = contents_shift(base->content, a->args[3]);
    share(f);
}

/* ---- Fetching ---- */

static void on_fetch_accepted(void *context, const struct response *r)
{
    struct download *d = context;
    d->promised = r->status == 202 && !d->withdrawn;
}

static void withdraw(struct file *f, unsigned node)
{
    f->withdrawn = f->withdrawn || node == f->source;
    f->downloads[node].withdrawn = true;
    f->downloads[node].promised = false;
}

/* Only a complete copy of the base is replaced, so that the two downloads do not compete for their path. */
static void choose_target(struct file *f, unsigned node, enum target target)
{
    struct download *d = &f->downloads[node], *old = f->base ? &f->base->downloads[node] : NULL;
    *d = (struct download){.requested = true, .to_path = target != TO_DATA_FOLDER || f->kind == KIND_FOLDER};
    if (target == TO_BASE && old && old->to_path && !old->is_replaced && is_complete(f->base, node)) {
        d->replaces_base = old->is_replaced = true;
        withdraw(f->base, node);
    }
}

/* A repeated fetch attaches to the existing download, so it keeps the target of the first. */
static void run_fetch(struct action *a)
{
    struct file *f = &files[a->args[1]];
    struct download *d = &f->downloads[a->args[0]];
    char path[DISK_PATH_MAX];
    if (!f->link || a->args[0] == f->source || !nodes_is_up(a->args[0]) || d->is_replaced)
        return;
    if (!d->requested)
        choose_target(f, a->args[0], (enum target)a->args[2]);
    d->withdrawn = false;
    path_of(path, f, a->args[0]);
    json_t *body = json_pack("{ssss*}", "link", f->link, "path", d->to_path ? path : NULL);
    if (d->replaces_base) {
        json_object_set_new(body, "overwrite", json_true());
    } else if (f->base && d->to_path) {
        path_of(path, f->base, a->args[0]);
        if (f->kind != KIND_FOLDER)
            *strrchr(path, '/') = '\0';
        json_object_set_new(body, "reuse", json_string(path));
    }
    client_send(
        &(struct call){
            .node = a->args[0], .json = body, .on_done = d->promised ? NULL : on_fetch_accepted, .context = d},
        "POST /v1/transfers");
}

/* Transfer ids do not survive a restart, so the user looks the transfer up first. */
static void cancel_listed(void *context, const struct response *r)
{
    struct file *f = context;
    const json_t *list = json_object_get(r->json, "transfers");
    for (size_t i = 0; i < json_array_size(list); i++) {
        if (strcmp(text_field(json_array_get(list, i), "root"), f->root) != 0)
            continue;
        if (r->node != f->source) /* The user may have fetched the file again since the request for the list. */
            withdraw(f, r->node);
        client_send(&(struct call){.node = r->node}, "DELETE /v1/transfers/%llu",
                    (unsigned long long)number_field(json_array_get(list, i), "id"));
    }
}

/* A download that finishes while the cleaning runs can be removed too. */
static void withdraw_removed(void *context, const struct response *r)
{
    const json_t *list = json_object_get(r->json, "removed");
    (void)context;
    for (size_t i = 0; i < json_array_size(list); i++)
        for (struct file *f = files; f < files + FILES_MAX; f++)
            if (f->downloads[r->node].requested && !f->downloads[r->node].to_path &&
                strcmp(text_field(json_array_get(list, i), "root"), f->root) == 0)
                withdraw(f, r->node);
}

static void run_manage(struct action *a)
{
    enum { PIN, PUBLISH, VERIFY, READ, UNSHARE, CANCEL, CLEAN };
    struct file *f = &files[a->args[1]];
    struct call call = {.node = a->args[0], .context = f};
    const unsigned task = a->args[2];
    if (!f->link || !nodes_is_up(call.node))
        return;
    if (task == UNSHARE || (task == CANCEL && call.node != f->source))
        withdraw(f, call.node);
    for (unsigned i = 0; task == CLEAN && i < FILES_MAX; i++)
        if (files[i].downloads[call.node].requested && !files[i].downloads[call.node].to_path)
            withdraw(&files[i], call.node);
    call.json = task == CLEAN ? json_pack("{ss}", "keep", "1kB") : task <= VERIFY ? json_object() : NULL;
    call.on_done = task == CANCEL ? cancel_listed : task == CLEAN ? withdraw_removed : NULL;
    if (task == PIN || task == PUBLISH)
        client_send(&call, "POST /v1/files/%s/%s", f->root, task == PIN ? "pin" : "public");
    else if (task == READ || task == UNSHARE)
        client_send(&call, "%s /v1/files/%s", task == READ ? "GET" : "DELETE", f->root);
    else if (task == CANCEL)
        client_send(&call, "GET /v1/transfers");
    else
        client_send(&call, "POST /v1/storage/%s", task == CLEAN ? "clean" : "check");
}

/* ---- Checks ---- */

/* A file appears under its name only when it is complete, so wrong bytes end the run immediately. Until
 * then, the path may have the content `previous`. */
static bool has_arrived(const char *path, struct gn_slice content, struct gn_slice previous)
{
    if (access(path, F_OK) != 0)
        return false;
    if (disk_equals(path, content))
        return true;
    if (!disk_equals(path, previous))
        world_fail("content", "the fetched file %s has the wrong bytes", strrchr(path, '/') + 1);
    return false;
}

static bool is_complete(const struct file *f, unsigned node)
{
    char path[DISK_PATH_MAX], entry[DISK_PATH_MAX];
    const struct file *previous = f->downloads[node].replaces_base ? f->base : f;
    path_of(path, f, node);
    if (!f->downloads[node].to_path) {
        const struct response *r = client_wait(&(struct call){.node = node}, "GET /v1/files/%s", f->root);
        if (r->status == 200 && !gn_slice_eq(r->body, f->content))
            world_fail("content", "node %u returned the wrong bytes for file %u", node, (unsigned)(f - files));
        return r->status == 200;
    }
    for (size_t i = 0; f->kind == KIND_FOLDER && i < GN_ARRAY_LEN(folder_entries); i++) {
        const struct gn_slice part = folder_entry(entry, f, path, i);
        if (!has_arrived(entry, part, folder_entry(entry, previous, path, i)))
            return false;
    }
    return f->kind == KIND_FOLDER || has_arrived(path, f->content, previous->content);
}

static bool report_unfinished(struct problem *out, const struct file *f, unsigned node)
{
    const json_t *list =
        json_object_get(client_wait(&(struct call){.node = node}, "GET /v1/transfers")->json, "transfers");
    const json_t *transfer = NULL;
    for (size_t i = 0; i < json_array_size(list); i++)
        if (strcmp(text_field(json_array_get(list, i), "root"), f->root) == 0)
            transfer = json_array_get(list, i);
    return unfulfilled(out, "fetch", "node %u has not fetched file %u from node %u: state '%s', %llu bytes, %s%s", node,
                       (unsigned)(f - files), f->source, text_field(transfer, "state"),
                       (unsigned long long)number_field(transfer, "have"), text_field(transfer, "detail"),
                       text_field(json_object_get(transfer, "error"), "detail"));
}

static bool check_files(struct problem *out)
{
    for (struct file *f = files; f < files + FILES_MAX; f++) {
        for (unsigned node = 0; node < MACHINES_MAX; node++) {
            struct download *d = &f->downloads[node];
            if (d->promised && !is_complete(f, node) && !f->withdrawn)
                return report_unfinished(out, f, node);
            d->promised = false;
        }
    }
    return true;
}

/* A backup contains neither shared nor fetched files. */
static void forget_files(unsigned node, gn_time_us backup_at)
{
    (void)backup_at;
    for (unsigned i = 0; i < FILES_MAX; i++)
        if (files[i].content.data)
            withdraw(&files[i], node);
}

/* clang-format off */
#define FILE_PARAMETER {"file", FILES_MAX - 1, NULL}
/* clang-format on */

static const struct verb verbs[] = {
    {"share",
     run_share,
     {NODE_PARAMETER,
      FILE_PARAMETER,
      {"kib", FILE_KIB_MAX, NULL},
      {"kind", 0, "file|folder|upload"},
      {"data", 0, CONTENTS_STYLES}}},
    {"share-next",
     run_share_next,
     {NODE_PARAMETER, FILE_PARAMETER, {"base", FILES_MAX - 1, NULL}, {"shift", 1U << 23U, NULL}}},
    {"fetch", run_fetch, {NODE_PARAMETER, FILE_PARAMETER, {"to", 0, "path|data-folder|base"}}},
    {"manage",
     run_manage,
     {NODE_PARAMETER, FILE_PARAMETER, {"task", 0, "pin|public|verify|read|unshare|cancel|clean"}}},
    {.name = NULL},
};

const struct users file_users = {.verbs = verbs, .node_restored = forget_files, .check = check_files};
