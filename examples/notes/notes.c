/* examples/notes/notes.c - a JSON REST API for notes. Anyone may read, and writing requires a token. Usage: notes
 * [PORT] */
#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <uv.h>

#include <ghostnet/web.h>

#define NOTES_MAX 1000U
#define BODY_MAX 16384U

struct note {
    uint64_t id; /* 0 if this slot is unused. */
    uint64_t version;
    json_t *text;
};

struct notes {
    struct note items[NOTES_MAX];
    uint64_t last_id;
};

static struct note *find_note(struct notes *n, struct gn_slice text)
{
    uint64_t id = 0;
    if (gn_http_number(&id, text) == GN_OK && id > 0)
        for (size_t i = 0; i < NOTES_MAX; i++)
            if (n->items[i].id == id)
                return &n->items[i];
    return NULL;
}

/* Sends `doc` as the JSON response, and takes ownership of `doc`. If `note` is not NULL, its version is sent as the
 * ETag. */
static void respond_note(struct gn_exchange *x, unsigned status, const struct note *note, json_t *doc)
{
    char tag[32];
    char *text = doc ? json_dumps(doc, JSON_COMPACT) : NULL;
    (void)snprintf(tag, sizeof tag, "\"%" PRIu64 "\"", note ? note->version : 0);
    const struct gn_http_header fields[] = {gn_http_header_of("Content-Type", "application/json"),
                                            gn_http_header_of("ETag", tag)};
    if (text)
        gn_exchange_respond(x, status, (struct gn_http_headers){fields, note ? 2 : 1}, gn_slice_str(text));
    else
        gn_middle_refuse(x, 503, "out of memory");
    free(text);
    json_decref(doc);
}

static json_t *json_of(const struct note *note)
{
    return json_pack("{s:I, s:O}", "id", (json_int_t)note->id, "text", note->text);
}

static void list_notes(struct gn_exchange *x, const struct gn_router_match *match)
{
    const struct notes *n = gn_uv_app_data(x);
    json_t *all = json_array();
    (void)match;
    for (size_t i = 0; i < NOTES_MAX; i++)
        if (n->items[i].id > 0)
            (void)json_array_append_new(all, json_of(&n->items[i]));
    respond_note(x, 200, NULL, all);
}

/* Compares the request's If-Match and If-None-Match headers with the note's current version. */
static enum gn_condition compare_versions(const struct gn_exchange *x, const struct note *note)
{
    char version[24];
    (void)snprintf(version, sizeof version, "%" PRIu64, note->version);
    const struct gn_validators v = {.tag = gn_slice_str(version)};
    return gn_conditional_check(x->request.method, x->request.headers, &v);
}

static void read_one(struct gn_exchange *x, const struct gn_router_match *match)
{
    const struct note *note = find_note(gn_uv_app_data(x), match->params[0]);
    enum gn_condition condition = note ? compare_versions(x, note) : GN_CONDITION_HOLDS;
    if (!note)
        gn_middle_refuse(x, 404, "note not found");
    else if (condition == GN_CONDITION_FAILED)
        gn_middle_refuse(x, 412, "the note's version does not match the request's precondition");
    else
        respond_note(x, condition == GN_CONDITION_UNCHANGED ? 304 : 200, note, json_of(note));
}

/* Sets the note's text from `body`, and increments the version. Returns false unless `body` has the form {"text":
 * "..."}. */
static bool set_note_text(struct note *note, struct gn_slice body)
{
    json_t *text = NULL;
    json_t *doc = json_loadb(body.len ? (const char *)body.data : "", body.len, JSON_REJECT_DUPLICATES, NULL);
    bool good = doc && json_unpack(doc, "{s:O!}", "text", &text) == 0 && json_is_string(text);
    json_decref(doc);
    if (!good) {
        json_decref(text);
        return false;
    }
    json_decref(note->text);
    note->text = text;
    note->version++;
    return true;
}

static void on_new(struct gn_exchange *x, struct gn_slice body)
{
    struct notes *n = gn_uv_app_data(x);
    struct note *note = n->items;
    while (note < n->items + NOTES_MAX && note->id > 0)
        note++;
    if (note == n->items + NOTES_MAX) {
        gn_middle_refuse(x, 507, "the limit of 1000 notes is reached. Delete a note first");
    } else if (!set_note_text(note, body)) {
        gn_middle_refuse(x, 400, "invalid note: expected a JSON object with only the string field 'text'");
    } else {
        note->id = ++n->last_id;
        respond_note(x, 201, note, json_of(note));
    }
}

/* Returns true if the note exists and the request's preconditions hold. Otherwise sends an error response. A client
 * sends If-Match to avoid overwriting a change that it has not seen. */
static bool may_change(struct gn_exchange *x, const struct note *note)
{
    if (!note)
        gn_middle_refuse(x, 404, "note not found");
    else if (compare_versions(x, note) != GN_CONDITION_HOLDS)
        gn_middle_refuse(x, 412, "the note has changed since it was read");
    else
        return true;
    return false;
}

static void on_change(struct gn_exchange *x, struct gn_slice body)
{
    /* Another request may have changed or deleted the note while the body arrived. */
    static const struct gn_route route = {GN_HTTP_PUT, "/notes/{id}", 0};
    struct gn_router_match match;
    gn_router_find(&match, &route, 1, x->request.method, x->request.path);
    struct note *note = find_note(gn_uv_app_data(x), gn_router_param(&match, "id"));
    if (!may_change(x, note))
        return;
    if (set_note_text(note, body))
        respond_note(x, 200, note, json_of(note));
    else
        gn_middle_refuse(x, 400, "invalid note: expected a JSON object with only the string field 'text'");
}

static void collect_body(struct gn_exchange *x, const struct gn_exchange_handler *handler)
{
    x->handler = handler;
    if (gn_exchange_collect(x, BODY_MAX))
        gn_middle_refuse(x, 503, "out of memory");
}

static void add_note(struct gn_exchange *x, const struct gn_router_match *match)
{
    static const struct gn_exchange_handler handler = {.on_body = on_new};
    (void)match;
    collect_body(x, &handler);
}

static void change_note(struct gn_exchange *x, const struct gn_router_match *match)
{
    static const struct gn_exchange_handler handler = {.on_body = on_change};
    if (may_change(x, find_note(gn_uv_app_data(x), match->params[0])))
        collect_body(x, &handler);
}

static void delete_note(struct gn_exchange *x, const struct gn_router_match *match)
{
    struct note *note = find_note(gn_uv_app_data(x), match->params[0]);
    if (!may_change(x, note))
        return;
    json_decref(note->text);
    *note = (struct note){.version = note->version};
    gn_exchange_respond(x, 204, (struct gn_http_headers){NULL, 0}, gn_slice_of(NULL, 0));
}

/* ---- Routes and startup ---- */

static const struct gn_middle_timeout ten_seconds = {GN_SECONDS(10)};
static struct gn_middle_bearer bearer;
static const struct gn_middle writers[] = {{gn_middle_bearer, &bearer}, {NULL, NULL}};
static const struct gn_uv_app_route routes[] = {
    {GN_HTTP_GET, "/notes", list_notes, NULL},
    {GN_HTTP_POST, "/notes", add_note, writers},
    {GN_HTTP_GET, "/notes/{id}", read_one, NULL},
    {GN_HTTP_PUT, "/notes/{id}", change_note, writers},
    {GN_HTTP_DELETE, "/notes/{id}", delete_note, writers},
};

static void print_url(const struct gn_addr *bound)
{
    char text[GN_ADDR_TEXT_MAX];
    gn_addr_print(text, bound);
    (void)printf("http://%s/notes\n", text);
    (void)fflush(stdout);
}

int main(int argc, char **argv)
{
    static struct notes notes;
    struct gn_os_log sink;
    struct gn_ratelimit_table table;
    const struct gn_middle_rate rate = {.table = &table};
    const struct gn_middle chain[] = {{gn_middle_request_id, NULL}, {gn_middle_log, NULL},
                                      {gn_middle_rate, &rate},      {gn_middle_timeout, &ten_seconds},
                                      {gn_middle_compress, NULL},   {NULL, NULL}};
    /* If the variable is not set, all writes are rejected. */
    const char *const tokens[] = {getenv("NOTES_TOKEN"), NULL};
    char text[GN_ADDR_TEXT_MAX];
    struct gn_addr addr;
    bearer.tokens = tokens;
    (void)snprintf(text, sizeof text, "127.0.0.1:%s", argc > 1 ? argv[1] : "0");
    if (gn_addr_parse(&addr, text, strlen(text)) || gn_os_log_init(&sink, STDERR_FILENO, GN_OS_LOG_TEXT, false)) {
        (void)fprintf(stderr, "usage: notes [PORT]\n");
        return 2;
    }
    const struct gn_log log = {.level = GN_LOG_INFO, .sink = gn_os_log_sink, .sink_data = &sink};
    const struct gn_uv_app_config config = {.loop = uv_default_loop(),
                                            .alloc = gn_alloc_default(),
                                            .log = &log,
                                            .chain = chain,
                                            .routes = routes,
                                            .routes_len = sizeof routes / sizeof *routes,
                                            .data = &notes};
    gn_ratelimit_table_init(&table, config.alloc, 50, 100, 10000);
    enum gn_err err = gn_uv_app_serve(&config, &addr, print_url);
    if (err)
        (void)fprintf(stderr, "notes: cannot serve on %s: %s\n", text, gn_err_text(err));
    gn_ratelimit_table_fini(&table);
    gn_os_log_fini(&sink);
    for (size_t i = 0; i < NOTES_MAX; i++)
        json_decref(notes.items[i].text);
    return err ? 1 : 0;
}
