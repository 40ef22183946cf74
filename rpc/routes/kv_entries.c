/* rpc/routes/kv_entries.c - prints listings without building a JSON tree, because a page can have 1,000 entries. The
 * field tables of the routes describe the same fields. */
#include "rpc/routes/kv_entries.h"

#include "base/utf8.h"
#include "rpc/json/printer.h"
#include "transport/http/uri.h"
#include <ghostnet/http_server.h>

/* ---- Writers ---- */

/* A version in a space is a time in milliseconds, followed by a counter of 11 bits. */
static uint64_t ms_of_version(uint64_t version)
{
    return version >> 11U;
}

/* Looks up the writers of the space in a request's path. */
struct writer_lookup {
    const struct gn_api_ops *ops; /* NULL if no lookup is possible. */
    void *self;
    struct gn_id space;
    struct gn_id id; /* The writer of the last lookup, which the next two fields describe. */
    struct gn_slice name;
    bool has_clock; /* True if versions are timestamps. The versions of a node's own keys are counters. */
    /* A limited token sees no machines, because it can read neither this node's host name nor the entries' authors. */
    bool may_see_machines;
    uint64_t author; /* The author of the last lookup, which `machine` describes. */
    struct gn_api_machine machine;
};

static void start_lookup(struct writer_lookup *w, const struct gn_rpc_task *t)
{
    *w = (struct writer_lookup){.may_see_machines = !t->limited};
    if (gn_rpc_request_space(t, &w->space, gn_rpc_request_segment(t, "space")))
        w->ops = gn_rpc_task_service(t, &w->self, GN_RPC_OP(writer_name));
}

static void look_up_writer(struct writer_lookup *w, const struct gn_id *id)
{
    if (w->ops && !gn_id_eq(id, &w->id))
        w->has_clock = w->ops->writer_name(w->self, &w->name, &w->space, id);
    w->id = *id;
}

static const struct gn_api_machine *look_up_machine(struct writer_lookup *w, uint64_t author)
{
    if (author == w->author)
        return &w->machine;
    w->author = author;
    w->machine = (struct gn_api_machine){.host = ""};
    if (w->ops && w->may_see_machines && author != 0)
        w->ops->machine_find(w->self, &w->machine, &w->space, author);
    return &w->machine;
}

void gn_rpc_kv_entries_add_machine(const struct gn_rpc_task *t, json_t *object, uint64_t author)
{
    struct writer_lookup w;
    char node[GN_ID_TEXT_LEN + 1U];
    start_lookup(&w, t);
    const struct gn_api_machine *machine = look_up_machine(&w, author);
    gn_id_print(node, &machine->node);
    (void)json_object_set_new(object, "node", gn_id_is_zero(&machine->node) ? json_null() : json_string(node));
    (void)json_object_set_new(object, "host", *machine->host ? json_string(machine->host) : json_null());
}

/* Works like gn_rpc_kv_entries_writer_headers for text->machine. */
static size_t add_machine_headers(struct gn_http_header *out, struct gn_rpc_writer_text *text)
{
    size_t len = 0;
    gn_id_print(text->node, &text->machine.node);
    if (!gn_id_is_zero(&text->machine.node))
        out[len++] = gn_http_header_of("X-Ghost-Node", text->node);
    if (*text->machine.host)
        out[len++] = gn_http_header_of("X-Ghost-Host", text->machine.host);
    return len;
}

size_t gn_rpc_kv_entries_writer_headers(const struct gn_rpc_task *t,
                                        struct gn_http_header out[GN_RPC_WRITER_HEADERS_MAX],
                                        struct gn_rpc_writer_text *text, const struct gn_api_kv_value *value,
                                        enum gn_rpc_origin origin)
{
    struct writer_lookup w;
    struct gn_writer name;
    size_t len = 0;
    if (gn_id_is_zero(&value->writer))
        return 0;
    start_lookup(&w, t);
    look_up_writer(&w, &value->writer);
    gn_id_print(text->id, &w.id);
    out[len++] = gn_http_header_of("X-Ghost-Writer", text->id);
    if (w.name.len > 0) {
        gn_writer_init(&name, (uint8_t *)text->name, sizeof text->name - 1U);
        gn_uri_encode(&name, w.name);
        text->name[name.len] = '\0';
        out[len++] = gn_http_header_of("X-Ghost-Writer-Name", text->name);
    }
    if (w.has_clock)
        out[len++] =
            (struct gn_http_header){.name = gn_slice_str("X-Ghost-Written-Ms"),
                                    .value = gn_http_write_number(text->written_ms, ms_of_version(value->version))};
    if (origin != GN_RPC_ORIGIN_MACHINE)
        return len;
    text->machine = *look_up_machine(&w, value->author);
    return len + add_machine_headers(out + len, text);
}

/* ---- Listings ---- */

const char *gn_rpc_kv_entries_check_limit(const void *member)
{
    const size_t *limit = member;
    return *limit >= 1 && *limit <= GN_RPC_KV_LIST_MAX ? NULL : "invalid query parameter \"limit\": expected 1 to 1000";
}

struct listing_end {
    bool more;
    struct gn_api_replica_state state;
};

static GN_JSON_TABLE(listing_end_json, struct listing_end, NULL, GN_FIELD(more), GN_RPC_REPLICA_FIELDS(state));

static void print_raw(struct gn_json_printer *p, const char *json)
{
    gn_json_printer_raw(p, gn_slice_str(json));
}

static void print_string(struct gn_json_printer *p, const char *prefix, struct gn_slice text)
{
    print_raw(p, prefix);
    if (gn_utf8_is_text(text.data, text.len))
        gn_json_printer_text(p, "", text);
    else
        gn_json_printer_value(p, gn_json_bytes(text));
}

/* `writer` is NULL if it is unknown. */
static void print_writer(struct gn_json_printer *p, struct writer_lookup *w, const struct gn_id *writer,
                         uint64_t version)
{
    if (writer) {
        look_up_writer(w, writer);
        gn_json_printer_id(p, ",\"writer\":", writer);
    } else {
        print_raw(p, ",\"writer\":null");
    }
    if (w->name.len > 0)
        print_string(p, ",\"writer_name\":", w->name);
    else
        print_raw(p, ",\"writer_name\":null");
    if (w->has_clock)
        gn_json_printer_u64(p, ",\"written_ms\":", ms_of_version(version));
    else
        print_raw(p, ",\"written_ms\":null");
}

static void print_machine(struct gn_json_printer *p, struct writer_lookup *w, uint64_t author)
{
    const struct gn_api_machine *machine = look_up_machine(w, author);
    if (gn_id_is_zero(&machine->node))
        print_raw(p, ",\"node\":null");
    else
        gn_json_printer_id(p, ",\"node\":", &machine->node);
    if (*machine->host)
        gn_json_printer_text(p, ",\"host\":", gn_slice_str(machine->host));
    else
        print_raw(p, ",\"host\":null");
}

/* Ends the array of entries, adds the remaining fields, responds, and frees the text. */
static void send_listing(struct gn_rpc_task *t, struct gn_json_printer *p, bool more, gn_wall_s snapshot_at)
{
    const struct gn_api_replica_state state = gn_rpc_replica_state(t);
    print_raw(p, "]");
    if (snapshot_at != 0)
        gn_json_printer_u64(p, ",\"snapshot_at\":", snapshot_at);
    else if (state.is_member) /* The field's absence shows that a client cannot request the changes. */
        print_raw(p, ",\"snapshot_at\":null");
    const size_t brace = p->text.len;
    gn_json_printer_value(p, gn_json_write(listing_end_json, &(struct listing_end){more, state}));
    print_raw(p, "\n");
    if (p->has_failed) {
        gn_rpc_task_fail(t, GN_E_NO_MEMORY, NULL);
    } else {
        p->text.data[p->text.at + brace] = ','; /* The remaining fields continue the outer object. */
        gn_rpc_task_json_text(t, gn_buffer_slice(&p->text));
    }
    gn_buffer_fini(&p->text, NULL);
}

static void send_keys(struct gn_rpc_task *t, const struct gn_api_kv_entries *keys, enum gn_rpc_origin origin)
{
    struct gn_json_printer p = {.has_failed = false};
    struct writer_lookup w;
    start_lookup(&w, t);
    print_string(&p, "{\"space\":", t->match.params[0]);
    print_raw(&p, ",\"entries\":[");
    for (size_t i = 0; i < keys->len; i++) {
        const struct gn_api_kv_entry *e = &keys->items[i];
        print_string(&p, i > 0 ? ",{\"key\":" : "{\"key\":", e->key);
        gn_json_printer_u64(&p, ",\"version\":", e->version);
        gn_json_printer_u64(&p, ",\"size\":", e->size);
        gn_json_printer_u64(&p, ",\"expires\":", e->expires);
        if (keys->deleted && keys->deleted[i])
            print_raw(&p, ",\"deleted\":true");
        if (origin >= GN_RPC_ORIGIN_WRITER)
            print_writer(&p, &w, keys->writers ? &keys->writers[i] : NULL, e->version);
        if (origin == GN_RPC_ORIGIN_MACHINE)
            print_machine(&p, &w, keys->authors ? keys->authors[i] : 0);
        print_raw(&p, "}");
    }
    send_listing(t, &p, keys->more, keys->snapshot_at);
}

static void send_values(struct gn_rpc_task *t, const struct gn_api_kv_page *page, enum gn_rpc_origin origin)
{
    struct gn_json_printer p = {.has_failed = false};
    struct writer_lookup w;
    start_lookup(&w, t);
    print_raw(&p, "{\"entries\":[");
    for (size_t i = 0; i < page->len; i++) {
        const struct gn_api_kv_pair *e = &page->items[i];
        print_string(&p, i > 0 ? ",{\"key\":" : "{\"key\":", e->key);
        gn_json_printer_base64(&p, ",\"value_base64\":", e->value);
        gn_json_printer_u64(&p, ",\"version\":", e->version);
        gn_json_printer_u64(&p, ",\"expires\":", e->expires);
        if (page->deleted && page->deleted[i])
            print_raw(&p, ",\"deleted\":true");
        if (origin >= GN_RPC_ORIGIN_WRITER)
            print_writer(&p, &w, page->writers ? &page->writers[i] : NULL, e->version);
        if (origin == GN_RPC_ORIGIN_MACHINE)
            print_machine(&p, &w, page->authors ? page->authors[i] : 0);
        print_raw(&p, "}");
    }
    send_listing(t, &p, page->more, page->snapshot_at);
}

/* Sets req->lists_changes from the query, because 0 is a cursor too. Fails the task and returns false if the request
 * has two positions. */
static bool read_position(struct gn_rpc_task *t, struct gn_api_kv_list_request *req)
{
    uint8_t text[64];
    size_t len = 0;
    req->lists_changes = gn_router_query(text, &len, sizeof text, t->x->request.query, "changed_after") == GN_OK;
    if (!req->lists_changes || req->after.len == 0)
        return true;
    gn_rpc_task_fail(t, GN_E_INVALID, "the query parameters \"after\" and \"changed_after\" cannot be combined");
    return false;
}

static void on_keys(struct gn_rpc_task *t, const void *result)
{
    send_keys(t, result, GN_RPC_ORIGIN_WRITER);
}

static void on_keys_with_machines(struct gn_rpc_task *t, const void *result)
{
    send_keys(t, result, GN_RPC_ORIGIN_MACHINE);
}

static void on_keys_without_writers(struct gn_rpc_task *t, const void *result)
{
    send_keys(t, result, GN_RPC_ORIGIN_NONE);
}

void gn_rpc_kv_entries_list_keys(struct gn_rpc_task *t, void *request)
{
    struct gn_rpc_kv_list_request *req = request;
    if (!read_position(t, &req->base))
        return;
    GN_RPC_CALL(t, kv_list, &req->base,
                req->hosts     ? on_keys_with_machines
                : req->writers ? on_keys
                               : on_keys_without_writers,
                NULL);
}

static void on_values(struct gn_rpc_task *t, const void *result)
{
    send_values(t, result, GN_RPC_ORIGIN_WRITER);
}

static void on_values_with_machines(struct gn_rpc_task *t, const void *result)
{
    send_values(t, result, GN_RPC_ORIGIN_MACHINE);
}

static void on_values_without_writers(struct gn_rpc_task *t, const void *result)
{
    send_values(t, result, GN_RPC_ORIGIN_NONE);
}

void gn_rpc_kv_entries_list_values(struct gn_rpc_task *t, void *request)
{
    struct gn_rpc_kv_list_request *req = request;
    if (!read_position(t, &req->base))
        return;
    GN_RPC_CALL(t, kv_page, &req->base,
                req->hosts     ? on_values_with_machines
                : req->writers ? on_values
                               : on_values_without_writers,
                NULL);
}
