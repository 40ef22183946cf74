/* rpc/routes/spaces.c - replicated key-value spaces: making, joining, tickets, writers. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "rpc/api/spaces.h"
#include "rpc/json/json.h"
#include "rpc/server/route.h"

/* ---- the list ---- */

static json_t *space_json(const struct gn_api_space *s)
{
    struct gn_json j;
    char mark[17];
    (void)snprintf(mark, sizeof mark, "%016" PRIx64, s->mark);
    gn_json_begin(&j);
    gn_json_set(&j, "id", gn_json_id(&s->id));
    gn_json_set(&j, "role", gn_json_text(s->role));
    gn_json_set(&j, "public", json_boolean(s->is_public));
    gn_json_set(&j, "sealed", json_boolean(s->is_sealed));
    gn_json_set(&j, "entries", gn_json_u64(s->entries));
    gn_json_set(&j, "mark", gn_json_text(mark));
    gn_json_set(&j, "members", gn_json_u64(s->members));
    gn_json_set(&j, "reached", gn_json_u64(s->reached));
    gn_json_set(&j, "equal_ago_ms", gn_json_ms(s->equal_ago_us));
    gn_json_set(&j, "trouble", *s->trouble ? gn_json_text(s->trouble) : json_null());
    return gn_json_end(&j);
}

static void on_spaces(struct gn_rpc_task *t, const void *result)
{
    const struct gn_api_spaces *spaces = result;
    struct gn_json j;
    json_t *array = json_array();
    gn_json_begin(&j);
    for (size_t i = 0; i < spaces->len; i++)
        j.bad |= !gn_json_append(array, space_json(&spaces->items[i]));
    gn_json_set(&j, "spaces", array);
    gn_rpc_task_json(t, 200, gn_json_end(&j), NULL, 0);
}

void gn_rpc_route_spaces(struct gn_rpc_task *t, struct gn_slice body)
{
    const struct gn_api_ops *ops = gn_rpc_task_ops(t);
    (void)body;
    if (gn_rpc_task_has(t, ops->spaces != NULL))
        ops->spaces(gn_rpc_task_node(t), gn_rpc_task_call(t, on_spaces, NULL));
}

static void on_space(struct gn_rpc_task *t, const void *result)
{
    gn_rpc_task_json(t, 201, space_json(result), NULL, 0);
}

void gn_rpc_route_space_add(struct gn_rpc_task *t, struct gn_slice body)
{
    const struct gn_api_ops *ops = gn_rpc_task_ops(t);
    struct gn_api_space_join req = {.ticket = NULL};
    struct gn_api_space_new made = {.is_public = false};
    const struct gn_json_member members[] = {{.name = "ticket", .kind = GN_JSON_STRING, .string = &req.ticket},
                                             {.name = "public", .kind = GN_JSON_BOOL, .boolean = &made.is_public},
                                             {.name = "sealed", .kind = GN_JSON_BOOL, .boolean = &made.is_sealed}};
    char detail[GN_JSON_DETAIL_MAX];
    json_t *doc;
    if (!gn_rpc_task_has(t, ops->space_new != NULL && ops->space_join != NULL))
        return;
    enum gn_err err = gn_json_read(&doc, detail, body, members, GN_ARRAY_LEN(members));
    if (err) {
        gn_rpc_task_fail(t, err, detail);
        return;
    }
    if (req.ticket)
        ops->space_join(gn_rpc_task_node(t), gn_rpc_task_call(t, on_space, NULL), &req);
    else
        ops->space_new(gn_rpc_task_node(t), gn_rpc_task_call(t, on_space, NULL), &made);
    json_decref(doc);
}

static void on_done(struct gn_rpc_task *t, const void *result)
{
    (void)result;
    gn_rpc_task_empty(t, 204);
}

void gn_rpc_route_space_leave(struct gn_rpc_task *t, struct gn_slice body)
{
    const struct gn_api_ops *ops = gn_rpc_task_ops(t);
    struct gn_id id;
    (void)body;
    if (gn_rpc_task_has(t, ops->space_leave != NULL) && gn_rpc_task_id(t, &id, 0, "the space"))
        ops->space_leave(gn_rpc_task_node(t), gn_rpc_task_call(t, on_done, NULL), &id);
}

/* ---- tickets and writers ---- */

static void on_ticket(struct gn_rpc_task *t, const void *result)
{
    const struct gn_api_ticket *ticket = result;
    struct gn_json j;
    gn_json_begin(&j);
    gn_json_set(&j, "ticket", gn_json_text(ticket->text));
    gn_json_set(&j, "writer", gn_id_is_zero(&ticket->writer) ? json_null() : gn_json_id(&ticket->writer));
    gn_rpc_task_json(t, 201, gn_json_end(&j), NULL, 0);
}

static bool read_right(enum gn_api_space_right *out, const char *text)
{
    static const char *const names[] = {"read", "write", "owner", "keep"};
    for (size_t i = 0; i < GN_ARRAY_LEN(names); i++)
        if (strcmp(text, names[i]) == 0) {
            *out = (enum gn_api_space_right)i;
            return true;
        }
    return false;
}

void gn_rpc_route_space_export(struct gn_rpc_task *t, struct gn_slice body)
{
    const struct gn_api_ops *ops = gn_rpc_task_ops(t);
    struct gn_api_space_export req = {.name = ""};
    const char *right = "read";
    const struct gn_json_member members[] = {{.name = "right", .kind = GN_JSON_STRING, .string = &right},
                                             {.name = "name", .kind = GN_JSON_STRING, .string = &req.name}};
    char detail[GN_JSON_DETAIL_MAX];
    json_t *doc;
    if (!gn_rpc_task_has(t, ops->space_export != NULL) || !gn_rpc_task_id(t, &req.space, 0, "the space"))
        return;
    enum gn_err err = gn_json_read(&doc, detail, body, members, GN_ARRAY_LEN(members));
    if (err)
        gn_rpc_task_fail(t, err, detail);
    else if (!read_right(&req.right, right))
        gn_rpc_task_fail(t, GN_E_INVALID, "\"right\" must be read, write, owner or keep");
    else
        ops->space_export(gn_rpc_task_node(t), gn_rpc_task_call(t, on_ticket, NULL), &req);
    json_decref(doc);
}

static json_t *writer_json(const struct gn_api_writer *w)
{
    struct gn_json j;
    gn_json_begin(&j);
    gn_json_set(&j, "id", gn_json_id(&w->id));
    gn_json_set(&j, "name", gn_json_bytes(w->name));
    gn_json_set(&j, "revoked", json_boolean(w->revoked));
    return gn_json_end(&j);
}

static void on_writers(struct gn_rpc_task *t, const void *result)
{
    const struct gn_api_writers *writers = result;
    struct gn_json j;
    json_t *array = json_array();
    gn_json_begin(&j);
    for (size_t i = 0; i < writers->len; i++)
        j.bad |= !gn_json_append(array, writer_json(&writers->items[i]));
    gn_json_set(&j, "writers", array);
    gn_rpc_task_json(t, 200, gn_json_end(&j), NULL, 0);
}

void gn_rpc_route_space_writers(struct gn_rpc_task *t, struct gn_slice body)
{
    const struct gn_api_ops *ops = gn_rpc_task_ops(t);
    struct gn_id id;
    (void)body;
    if (gn_rpc_task_has(t, ops->space_writers != NULL) && gn_rpc_task_id(t, &id, 0, "the space"))
        ops->space_writers(gn_rpc_task_node(t), gn_rpc_task_call(t, on_writers, NULL), &id);
}

static void on_revoked(struct gn_rpc_task *t, const void *result)
{
    const struct gn_api_space_revoked *revoked = result;
    struct gn_json j;
    gn_json_begin(&j);
    gn_json_set(&j, "pending", gn_json_u64(revoked->pending));
    gn_json_set(&j, "writer_unreached", json_boolean(revoked->writer_unreached));
    gn_rpc_task_json(t, 200, gn_json_end(&j), NULL, 0);
}

void gn_rpc_route_space_revoke(struct gn_rpc_task *t, struct gn_slice body)
{
    const struct gn_api_ops *ops = gn_rpc_task_ops(t);
    struct gn_api_space_revocation req;
    uint64_t erase = 0, force = 0, report = 0;
    (void)body;
    if (!gn_rpc_task_has(t, ops->space_revoke != NULL) || !gn_rpc_task_id(t, &req.base.space, 0, "the space") ||
        !gn_rpc_task_id(t, &req.base.writer, 1, "the writer") || !gn_rpc_task_number(t, &erase, "erase") ||
        !gn_rpc_task_number(t, &force, "force") || !gn_rpc_task_number(t, &report, "report"))
        return;
    req.base.erase = erase != 0;
    req.force = force != 0;
    ops->space_revoke(gn_rpc_task_node(t), gn_rpc_task_call(t, report ? on_revoked : on_done, NULL), &req.base);
}
