/* rpc/routes/peers.c - known peers: list, connect, forget, ping. */
#include "rpc/json/json.h"
#include "rpc/server/route.h"

static void set_contact(struct gn_json *j, const struct gn_contact *c)
{
    gn_json_set(j, "id", gn_id_is_zero(&c->id) ? json_null() : gn_json_id(&c->id));
    gn_json_set(j, "address", gn_json_addr(&c->addr));
}

json_t *gn_rpc_route_contact_json(const struct gn_contact *c)
{
    struct gn_json j;
    gn_json_begin(&j);
    set_contact(&j, c);
    return gn_json_end(&j);
}

json_t *gn_rpc_route_contacts_json(const struct gn_contact *contacts, size_t len)
{
    json_t *array = json_array();
    bool good = array != NULL;
    for (size_t i = 0; good && i < len; i++)
        good = gn_json_append(array, gn_rpc_route_contact_json(&contacts[i]));
    if (good)
        return array;
    json_decref(array);
    return NULL;
}

static json_t *relay_json(const struct gn_api_peer *p)
{
    return gn_id_is_zero(&p->relay.id) ? json_null() : gn_rpc_route_contact_json(&p->relay);
}

json_t *gn_rpc_route_peer_json(const struct gn_api_peer *p)
{
    struct gn_json j;
    gn_json_begin(&j);
    set_contact(&j, &p->contact);
    gn_json_set(&j, "state", gn_json_text(p->state));
    gn_json_set(&j, "rtt_ms", gn_json_ms_or_null(p->rtt_us));
    gn_json_set(&j, "seen_ago_ms", gn_json_ms(p->seen_ago_us));
    gn_json_set(&j, "known_ms", gn_json_ms(p->known_us));
    gn_json_set(&j, "common_bits", gn_json_u64(p->common_bits));
    gn_json_set(&j, "connected", json_boolean(p->connected));
    gn_json_set(&j, "bootstrap", json_boolean(p->bootstrap));
    gn_json_set(&j, "in_table", json_boolean(p->in_table));
    gn_json_set(&j, "path", gn_json_text(p->path));
    gn_json_set(&j, "path_ms", gn_json_ms(p->path_us));
    gn_json_set(&j, "relay", relay_json(p));
    return gn_json_end(&j);
}

static void on_peers(struct gn_rpc_task *t, const void *result)
{
    const struct gn_api_peers *peers = result;
    struct gn_json j;
    json_t *array = json_array();
    gn_json_begin(&j);
    for (size_t i = 0; i < peers->len; i++)
        j.bad |= !gn_json_append(array, gn_rpc_route_peer_json(&peers->items[i]));
    gn_json_set(&j, "peers", array);
    gn_rpc_task_json(t, 200, gn_json_end(&j), NULL, 0);
}

void gn_rpc_route_peers(struct gn_rpc_task *t, struct gn_slice body)
{
    const struct gn_api_ops *ops = gn_rpc_task_ops(t);
    (void)body;
    if (gn_rpc_task_has(t, ops->peers != NULL))
        ops->peers(gn_rpc_task_node(t), gn_rpc_task_call(t, on_peers, NULL));
}

static void on_connected(struct gn_rpc_task *t, const void *result)
{
    gn_rpc_task_json(t, 201, gn_rpc_route_peer_json(result), NULL, 0);
}

void gn_rpc_route_peer_connect(struct gn_rpc_task *t, struct gn_slice body)
{
    const struct gn_api_ops *ops = gn_rpc_task_ops(t);
    struct gn_api_connect req = {.address = NULL};
    const struct gn_json_member members[] = {
        {.name = "address", .kind = GN_JSON_STRING, .required = true, .string = &req.address},
    };
    char detail[GN_JSON_DETAIL_MAX];
    json_t *doc;
    if (!gn_rpc_task_has(t, ops->peer_connect != NULL) || !gn_rpc_task_number(t, &req.timeout_s, "timeout"))
        return;
    enum gn_err err = gn_json_read(&doc, detail, body, members, GN_ARRAY_LEN(members));
    if (err) {
        gn_rpc_task_fail(t, err, detail);
        return;
    }
    ops->peer_connect(gn_rpc_task_node(t), gn_rpc_task_call(t, on_connected, NULL), &req);
    json_decref(doc);
}

static void on_forgotten(struct gn_rpc_task *t, const void *result)
{
    (void)result;
    gn_rpc_task_empty(t, 204);
}

void gn_rpc_route_peer_forget(struct gn_rpc_task *t, struct gn_slice body)
{
    const struct gn_api_ops *ops = gn_rpc_task_ops(t);
    struct gn_id id;
    (void)body;
    if (gn_rpc_task_has(t, ops->peer_forget != NULL) && gn_rpc_task_id(t, &id, 0, "the peer's id"))
        ops->peer_forget(gn_rpc_task_node(t), gn_rpc_task_call(t, on_forgotten, NULL), &id);
}

/* ---- Reach ----------------------------------------------------------------------------------------------------- */

#define STEPS_MAX 512U /* in one answer; the node remembers fewer */

static void on_step(struct gn_rpc_task *t, const void *part)
{
    const struct gn_api_reach_step *s = part;
    struct gn_json j;
    gn_json_begin(&j);
    gn_json_set(&j, "at_ms", json_real((double)s->at_us / 1000.0));
    gn_json_set(&j, "what", gn_json_text(s->what));
    gn_json_set(&j, "text", gn_json_text(s->text));
    gn_json_set(&j, "why", gn_json_text(s->why));
    gn_json_set(&j, "address", gn_json_addr(&s->address));
    gn_json_set(&j, "relay", gn_id_is_zero(&s->relay) ? json_null() : gn_json_id(&s->relay));
    json_t *step = gn_json_end(&j);
    if (t->lines)
        gn_rpc_task_line(t, "step", step, false);
    else if (json_array_size(t->parts) < STEPS_MAX)
        (void)gn_json_append(t->parts, step);
    else
        json_decref(step);
}

static void on_reached(struct gn_rpc_task *t, const void *result)
{
    const struct gn_api_reached *r = result;
    struct gn_json j;
    gn_json_begin(&j);
    set_contact(&j, &r->peer.contact);
    gn_json_set(&j, "path", gn_json_text(r->peer.path));
    gn_json_set(&j, "relay", relay_json(&r->peer));
    gn_json_set(&j, "rtt_ms", gn_json_ms_or_null(r->peer.rtt_us));
    gn_json_set(&j, "took_ms", gn_json_ms(r->took_us));
    gn_json_set(&j, "why", gn_json_text(r->why));
    gn_json_set(&j, "advice", gn_json_text(r->advice));
    if (t->parts) {
        gn_json_set(&j, "steps", t->parts);
        t->parts = NULL;
    }
    gn_rpc_task_result(t, 200, gn_json_end(&j));
}

void gn_rpc_route_reach(struct gn_rpc_task *t, struct gn_slice body)
{
    const struct gn_api_ops *ops = gn_rpc_task_ops(t);
    struct gn_api_reach req = {.peer = NULL};
    bool explain = false;
    const struct gn_json_member members[] = {
        {.name = "peer", .kind = GN_JSON_STRING, .required = true, .string = &req.peer},
        {.name = "explain", .kind = GN_JSON_BOOL, .boolean = &explain},
    };
    char detail[GN_JSON_DETAIL_MAX];
    json_t *doc;
    if (!gn_rpc_task_has(t, ops->reach != NULL) || !gn_rpc_task_number(t, &req.timeout_s, "timeout"))
        return;
    enum gn_err err = gn_json_read(&doc, detail, body, members, GN_ARRAY_LEN(members));
    if (err) {
        gn_rpc_task_fail(t, err, detail);
        return;
    }
    if (explain && !t->lines)
        t->parts = json_array();
    ops->reach(gn_rpc_task_node(t), gn_rpc_task_call(t, on_reached, explain ? on_step : NULL), &req);
    json_decref(doc);
}

/* ---- Ping ------------------------------------------------------------------------------------------------------ */

static void on_pong(struct gn_rpc_task *t, const void *result)
{
    const struct gn_api_pong *pong = result;
    struct gn_json j;
    gn_json_begin(&j);
    set_contact(&j, &pong->contact);
    gn_json_set(&j, "rtt_ms", gn_json_ms(pong->rtt_us));
    gn_rpc_task_json(t, 200, gn_json_end(&j), NULL, 0);
}

void gn_rpc_route_peer_ping(struct gn_rpc_task *t, struct gn_slice body)
{
    const struct gn_api_ops *ops = gn_rpc_task_ops(t);
    struct gn_id id;
    (void)body;
    if (gn_rpc_task_has(t, ops->peer_ping != NULL) && gn_rpc_task_id(t, &id, 0, "the peer's id"))
        ops->peer_ping(gn_rpc_task_node(t), gn_rpc_task_call(t, on_pong, NULL), &id);
}
