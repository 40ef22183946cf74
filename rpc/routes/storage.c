/* rpc/routes/storage.c - what the node keeps on its disk: pins, making room, and whether the bytes are still right. */
#include <inttypes.h>
#include <stdio.h>

#include "rpc/json/json.h"
#include "rpc/server/route.h"

static json_t *file_list_json(const struct gn_api_files *files)
{
    json_t *array = json_array();
    for (size_t i = 0; i < files->len; i++) {
        struct gn_json j;
        gn_json_begin(&j);
        gn_json_set(&j, "root", gn_json_id(&files->items[i].root));
        gn_json_set(&j, "name", gn_json_text(files->items[i].name));
        gn_json_set(&j, "size", gn_json_u64(files->items[i].size));
        if (!gn_json_append(array, gn_json_end(&j))) {
            json_decref(array);
            return NULL;
        }
    }
    return array;
}

static void on_cleaned(struct gn_rpc_task *t, const void *result)
{
    const struct gn_api_cleaned *c = result;
    struct gn_json j;
    gn_json_begin(&j);
    gn_json_set(&j, "removed", file_list_json(&c->removed));
    gn_json_set(&j, "only_here", file_list_json(&c->only_here));
    gn_json_set(&j, "enough", json_boolean(c->enough));
    gn_rpc_task_json(t, 200, gn_json_end(&j), NULL, 0);
}

void gn_rpc_route_clean(struct gn_rpc_task *t, struct gn_slice body)
{
    const struct gn_api_ops *ops = gn_rpc_task_ops(t);
    struct gn_api_clean req = {.keep = NULL};
    const struct gn_json_member members[] = {
        {.name = "keep", .kind = GN_JSON_STRING, .string = &req.keep},
        {.name = "dry_run", .kind = GN_JSON_BOOL, .boolean = &req.dry_run},
        {.name = "force", .kind = GN_JSON_BOOL, .boolean = &req.force},
    };
    char detail[GN_JSON_DETAIL_MAX];
    json_t *doc;
    if (!gn_rpc_task_has(t, ops->files_clean != NULL))
        return;
    enum gn_err err = gn_json_read(&doc, detail, body, members, GN_ARRAY_LEN(members));
    if (err) {
        gn_rpc_task_fail(t, err, detail);
        return;
    }
    ops->files_clean(gn_rpc_task_node(t), gn_rpc_task_call(t, on_cleaned, NULL), &req);
    json_decref(doc);
}

static void on_check_progress(struct gn_rpc_task *t, const void *part)
{
    const struct gn_api_progress *p = part;
    struct gn_json j;
    gn_json_begin(&j);
    gn_json_set(&j, "name", gn_json_text(p->name));
    gn_json_set(&j, "done", gn_json_u64(p->done));
    gn_json_set(&j, "total", gn_json_u64(p->total));
    gn_json_set(&j, "files", gn_json_u64(p->files));
    gn_rpc_task_line(t, "progress", gn_json_end(&j), true);
}

static void on_checked(struct gn_rpc_task *t, const void *result)
{
    const struct gn_api_checked *c = result;
    struct gn_json j;
    json_t *array = json_array(), *transfers = json_array();
    gn_json_begin(&j);
    gn_json_set(&j, "files", gn_json_u64(c->files));
    gn_json_set(&j, "bytes", gn_json_u64(c->bytes));
    gn_json_set(&j, "damaged_files", gn_json_u64(c->damaged_files));
    gn_json_set(&j, "repairing", gn_json_u64(c->repairing));
    for (size_t i = 0; c->transfers && i < c->repairing; i++)
        j.bad |= !gn_json_append(transfers, gn_json_u64(c->transfers[i]));
    gn_json_set(&j, "transfers", transfers);
    for (size_t i = 0; i < c->damaged_len; i++) {
        struct gn_json item;
        gn_json_begin(&item);
        gn_json_set(&item, "root", gn_json_id(&c->damaged[i].root));
        gn_json_set(&item, "path", gn_rpc_route_path_json(c->damaged[i].path));
        j.bad |= !gn_json_append(array, gn_json_end(&item));
    }
    gn_json_set(&j, "damaged", array);
    gn_rpc_task_result(t, 200, gn_json_end(&j));
}

void gn_rpc_route_check_files(struct gn_rpc_task *t, struct gn_slice body)
{
    const struct gn_api_ops *ops = gn_rpc_task_ops(t);
    struct gn_api_check_files req = {.repair = false};
    const struct gn_json_member members[] = {{.name = "repair", .kind = GN_JSON_BOOL, .boolean = &req.repair}};
    char detail[GN_JSON_DETAIL_MAX];
    json_t *doc;
    if (!gn_rpc_task_has(t, ops->files_check != NULL))
        return;
    enum gn_err err = gn_json_read(&doc, detail, body, members, GN_ARRAY_LEN(members));
    if (err) {
        gn_rpc_task_fail(t, err, detail);
        return;
    }
    ops->files_check(gn_rpc_task_node(t), gn_rpc_task_call(t, on_checked, t->lines ? on_check_progress : NULL), &req);
    json_decref(doc);
}

static void on_path_stat(struct gn_rpc_task *t, const void *result)
{
    const struct gn_api_path_stat *st = result;
    char identity[48];
    struct gn_json j;
    (void)snprintf(identity, sizeof identity, "%" PRIu64 ":%" PRIu64, st->device, st->inode);
    gn_json_begin(&j);
    gn_json_set(&j, "identity", gn_json_text(st->err ? NULL : identity));
    gn_json_set(&j, "denied", json_boolean(st->err == GN_E_PERMISSION));
    gn_rpc_task_json(t, 200, gn_json_end(&j), NULL, 0);
}

void gn_rpc_route_path_stat(struct gn_rpc_task *t, struct gn_slice body)
{
    const struct gn_api_ops *ops = gn_rpc_task_ops(t);
    const char *path = NULL;
    bool escaped = false;
    const struct gn_json_member members[] = {
        {.name = "path", .kind = GN_JSON_STRING, .required = true, .string = &path},
        {.name = "escaped", .kind = GN_JSON_BOOL, .boolean = &escaped},
    };
    char detail[GN_JSON_DETAIL_MAX], unescaped[GN_RPC_PATH_MAX];
    json_t *doc;
    if (!gn_rpc_task_has(t, ops->path_stat != NULL))
        return;
    if (!t->x->request.from_unix) {
        gn_rpc_task_fail(t, GN_E_PERMISSION, "a path is accepted only through the Unix socket");
        return;
    }
    enum gn_err err = gn_json_read(&doc, detail, body, members, GN_ARRAY_LEN(members));
    if (err) {
        gn_rpc_task_fail(t, err, detail);
        return;
    }
    if (gn_rpc_route_path_read(unescaped, &path, escaped) || path[0] != '/')
        gn_rpc_task_fail(t, GN_E_INVALID, "invalid field \"path\": expected an absolute path of at most 4095 bytes");
    else
        ops->path_stat(gn_rpc_task_node(t), gn_rpc_task_call(t, on_path_stat, NULL), path);
    json_decref(doc);
}

static void on_file_changed(struct gn_rpc_task *t, const void *result)
{
    gn_rpc_task_json(t, 200, gn_rpc_route_file_json(result), NULL, 0);
}

void gn_rpc_route_pin(struct gn_rpc_task *t, struct gn_slice body)
{
    const struct gn_api_ops *ops = gn_rpc_task_ops(t);
    struct gn_api_pin req = {.pinned = true};
    const struct gn_json_member members[] = {{.name = "pinned", .kind = GN_JSON_BOOL, .boolean = &req.pinned}};
    char detail[GN_JSON_DETAIL_MAX];
    json_t *doc;
    if (!gn_rpc_task_has(t, ops->file_pin != NULL) || !gn_rpc_task_id(t, &req.root, 0, "the root"))
        return;
    enum gn_err err = gn_json_read(&doc, detail, body, members, GN_ARRAY_LEN(members));
    if (err) {
        gn_rpc_task_fail(t, err, detail);
        return;
    }
    ops->file_pin(gn_rpc_task_node(t), gn_rpc_task_call(t, on_file_changed, NULL), &req);
    json_decref(doc);
}

void gn_rpc_route_set_public(struct gn_rpc_task *t, struct gn_slice body)
{
    const struct gn_api_ops *ops = gn_rpc_task_ops(t);
    struct gn_api_set_public req = {.is_public = true};
    const struct gn_json_member members[] = {{.name = "public", .kind = GN_JSON_BOOL, .boolean = &req.is_public}};
    char detail[GN_JSON_DETAIL_MAX];
    json_t *doc;
    if (!gn_rpc_task_has(t, ops->file_set_public != NULL) || !gn_rpc_task_id(t, &req.root, 0, "the root"))
        return;
    enum gn_err err = gn_json_read(&doc, detail, body, members, GN_ARRAY_LEN(members));
    if (err) {
        gn_rpc_task_fail(t, err, detail);
        return;
    }
    ops->file_set_public(gn_rpc_task_node(t), gn_rpc_task_call(t, on_file_changed, NULL), &req);
    json_decref(doc);
}
