/* examples/chat/chat.c - a chat server with rooms. Usage: chat [PORT]
 *
 * Each person in a room has a WebSocket. HTTP routes serve the web page, list a room's people and history, and let
 * scripts post messages.
 */
#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/queue.h>
#include <time.h>
#include <uv.h>

#include "page.h"
#include <ghostnet/web.h>

#define ROOMS_MAX 100U
#define PEOPLE_MAX 1000U /* Maximum number of people in one room. */
#define HISTORY 100U     /* Number of recent messages that each room keeps. */
#define MESSAGE_MAX 2000U
#define NAME_MAX_BYTES 40U

struct room {
    char name[NAME_MAX_BYTES + 1]; /* Empty if this room slot is unused. */
    TAILQ_HEAD(people, person) people;
    size_t people_len;
    json_t *history[HISTORY]; /* Ring buffer. Message n is stored at index n % HISTORY. */
    json_int_t said;          /* The id of the latest message. */
};

struct person {
    TAILQ_ENTRY(person) node;
    struct room *room;
    struct gn_uv_ws *ws;
    char name[NAME_MAX_BYTES + 1]; /* Empty until the client has sent its name. */
};

static struct room rooms[ROOMS_MAX];

/* ---- Rooms ---- */

static void clear_room(struct room *r)
{
    for (size_t i = 0; i < HISTORY; i++)
        json_decref(r->history[i]);
    memset(r, 0, sizeof *r);
    TAILQ_INIT(&r->people);
}

static struct room *find_room(struct gn_slice name)
{
    for (size_t i = 0; i < ROOMS_MAX; i++)
        if (rooms[i].name[0] && gn_http_slice_is(name, rooms[i].name))
            return &rooms[i];
    return NULL;
}

/* Returns the room with this name, and creates the room if necessary. If all slots are used, a room without people
 * is replaced. Returns NULL if the name is invalid or every room has people in it. */
static struct room *open_room(struct gn_slice name)
{
    struct room *r = find_room(name), *unused = NULL;
    if (r || name.len == 0 || name.len > NAME_MAX_BYTES || memchr(name.data, '\0', name.len))
        return r;
    for (size_t i = 0; i < ROOMS_MAX && !(unused && !unused->name[0]); i++)
        if (rooms[i].people_len == 0)
            unused = &rooms[i];
    if (!unused)
        return NULL;
    clear_room(unused);
    memcpy(unused->name, name.data, name.len);
    return unused;
}

/* ---- Messages ---- */

/* Sends `text` to one person. Closes the connection if its send queue is full, so that a slow client cannot delay
 * the room. */
static void send_to(struct person *p, const char *text)
{
    if (gn_uv_ws_send(p->ws, true, gn_slice_str(text), true, true) == GN_E_FULL)
        gn_uv_ws_close(p->ws, GN_WS_CODE_POLICY, "the client reads too slowly");
}

/* Sends `doc` to everyone in the room who has sent a name. Takes ownership of `doc`. */
static void send_to_all(struct room *r, json_t *doc)
{
    char *text = doc ? json_dumps(doc, JSON_COMPACT) : NULL;
    json_decref(doc);
    for (struct person *p = TAILQ_FIRST(&r->people); p; p = TAILQ_NEXT(p, node))
        if (text && p->name[0])
            send_to(p, text);
    free(text);
}

static void add_message(struct room *r, const char *name, const char *text)
{
    json_t *doc = json_pack("{s:s, s:I, s:I, s:s, s:s}", "kind", "said", "id", r->said + 1, "time",
                            (json_int_t)time(NULL), "name", name, "text", text);
    if (!doc)
        return; /* Memory ran out, or the text is not valid UTF-8. */
    json_t **place = &r->history[++r->said % (json_int_t)HISTORY];
    json_decref(*place);
    *place = json_incref(doc);
    send_to_all(r, doc);
}

static json_t *messages_json(const struct room *r, json_int_t after)
{
    json_t *all = json_array();
    json_int_t kept = r->said > (json_int_t)HISTORY ? r->said - (json_int_t)HISTORY : 0;
    for (json_int_t id = after > kept ? after : kept; id < r->said;) {
        /* `after` may be the largest integer, so `id` is incremented only after the comparison. */
        id++;
        (void)json_array_append(all, r->history[id % (json_int_t)HISTORY]);
    }
    return all;
}

static json_t *people_json(const struct room *r)
{
    json_t *all = json_array();
    for (const struct person *p = TAILQ_FIRST(&r->people); p; p = TAILQ_NEXT(p, node)) {
        if (p->name[0])
            (void)json_array_append_new(all, json_string(p->name));
    }
    return all;
}

static json_t *room_json(const struct room *r, json_int_t after)
{
    return json_pack("{s:s, s:s, s:o, s:o}", "kind", "room", "room", r->name, "people", people_json(r), "messages",
                     messages_json(r, after));
}

/* ---- WebSocket ---- */

static void welcome_person(struct person *p, const char *name)
{
    (void)snprintf(p->name, sizeof p->name, "%s", name);
    json_t *doc = room_json(p->room, 0);
    char *text = doc ? json_dumps(doc, JSON_COMPACT) : NULL;
    json_decref(doc);
    if (text)
        send_to(p, text);
    free(text);
    send_to_all(p->room, json_pack("{s:s, s:s}", "kind", "came", "name", p->name));
}

/* Handles a client's message. The first message must be {"name": "Ada"}, and all later ones {"text": "hello"}. */
static void on_message(struct gn_uv_ws *ws, const struct gn_ws_event *m)
{
    struct person *p = gn_uv_ws_app(ws);
    const char *value = NULL;
    json_t *doc =
        m->data.len ? json_loadb((const char *)m->data.data, m->data.len, JSON_REJECT_DUPLICATES, NULL) : NULL;
    bool named = p->name[0] != '\0';
    bool good = doc && json_unpack(doc, "{s:s!}", named ? "text" : "name", &value) == 0 && value[0] &&
                (named || strlen(value) <= NAME_MAX_BYTES);
    if (!good)
        gn_uv_ws_close(ws, GN_WS_CODE_POLICY, "invalid message: expected a name first, and then texts");
    else if (named)
        add_message(p->room, p->name, value);
    else
        welcome_person(p, value);
    json_decref(doc);
}

static void on_close(struct gn_uv_ws *ws, unsigned code, struct gn_slice reason)
{
    struct person *p = gn_uv_ws_app(ws);
    (void)code;
    (void)reason;
    TAILQ_REMOVE(&p->room->people, p, node);
    p->room->people_len--;
    if (p->name[0])
        send_to_all(p->room, json_pack("{s:s, s:s}", "kind", "left", "name", p->name));
    free(p);
}

static void open_websocket(struct gn_exchange *x, struct room *r)
{
    static const struct gn_uv_ws_handler handler = {.on_message = on_message, .on_close = on_close};
    const struct gn_uv_ws_config config = {.alloc = gn_alloc_default(),
                                           .loop = uv_default_loop(),
                                           .message_max = MESSAGE_MAX,
                                           .out_max = (size_t)1 << 20, /* Large enough for a room's whole history. */
                                           .terms = {.deflate = {.on = true}}};
    struct person *p = r && r->people_len < PEOPLE_MAX ? calloc(1, sizeof *p) : NULL;
    if (!p) {
        gn_middle_refuse(x, 503, "cannot join: the room is full, its name is invalid, or there are too many rooms");
        return;
    }
    enum gn_err err = gn_uv_ws_accept(&p->ws, x, &config, &handler, p);
    if (err) {
        free(p);
        gn_uv_ws_refuse(x, err);
        return;
    }
    p->room = r;
    TAILQ_INSERT_TAIL(&r->people, p, node);
    r->people_len++;
}

/* ---- HTTP ---- */

/* Sends `doc` as the JSON response, and takes ownership of `doc`. */
static void respond_json(struct gn_exchange *x, unsigned status, json_t *doc)
{
    const struct gn_http_header type = gn_http_header_of("Content-Type", "application/json");
    char *text = doc ? json_dumps(doc, JSON_COMPACT) : NULL;
    if (text)
        gn_exchange_respond(x, status, (struct gn_http_headers){&type, 1}, gn_slice_str(text));
    else
        gn_middle_refuse(x, 503, "out of memory");
    free(text);
    json_decref(doc);
}

static void list_rooms(struct gn_exchange *x, const struct gn_router_match *match)
{
    json_t *all = json_array();
    (void)match;
    for (size_t i = 0; i < ROOMS_MAX; i++)
        if (rooms[i].name[0])
            (void)json_array_append_new(all, json_pack("{s:s, s:I, s:I}", "room", rooms[i].name, "people",
                                                       (json_int_t)rooms[i].people_len, "said", rooms[i].said));
    respond_json(x, 200, all);
}

/* Accepts a WebSocket if the request asks for an upgrade. Otherwise responds with the room's people and messages.
 * The query ?after=ID selects only messages with a higher id. */
static void enter_room(struct gn_exchange *x, const struct gn_router_match *match)
{
    uint8_t text[20];
    size_t len = 0;
    uint64_t after = 0;
    if (x->request.tunnel.len > 0) {
        open_websocket(x, open_room(match->params[0]));
        return;
    }
    const struct room *r = find_room(match->params[0]);
    enum gn_err err = gn_router_query(text, &len, sizeof text, x->request.query, "after");
    if (!err)
        err = gn_http_number(&after, gn_slice_of(text, len));
    if (err && err != GN_E_NOT_FOUND)
        gn_middle_refuse(x, 400, "invalid parameter 'after': expected a message id");
    else if (!r)
        gn_middle_refuse(x, 404, "room not found");
    else
        respond_json(x, 200, room_json(r, (json_int_t)after));
}

/* Adds the message from a POST request, whose body has the form {"name": "build", "text": "tests passed"}. */
static void on_said(struct gn_exchange *x, struct gn_slice body)
{
    const char *name = NULL, *text = NULL;
    struct room *r = x->app;
    json_t *doc = json_loadb(body.len ? (const char *)body.data : "", body.len, JSON_REJECT_DUPLICATES, NULL);
    bool good = doc && json_unpack(doc, "{s:s, s:s!}", "name", &name, "text", &text) == 0 && name[0] && text[0] &&
                strlen(name) <= NAME_MAX_BYTES;
    if (good) {
        add_message(r, name, text);
        respond_json(x, 201, json_pack("{s:I}", "id", r->said));
    } else {
        gn_middle_refuse(x, 400, "invalid message: expected a JSON object with the fields 'name' and 'text'");
    }
    json_decref(doc);
}

static void on_over(struct gn_exchange *x, bool complete)
{
    struct room *r = x->app;
    (void)complete;
    if (r)
        r->people_len--;
}

static void post_message(struct gn_exchange *x, const struct gn_router_match *match)
{
    static const struct gn_exchange_handler handler = {.on_body = on_said, .on_close = on_over};
    x->handler = &handler;
    struct room *r = find_room(match->params[0]); /* A POST request never creates a room. */
    x->app = r;
    if (!r) {
        gn_middle_refuse(x, 404, "room not found");
        return;
    }
    r->people_len++; /* Prevents the room from being replaced while the request body arrives. */
    if (gn_exchange_collect(x, MESSAGE_MAX))
        gn_middle_refuse(x, 503, "out of memory");
}

static void show_page(struct gn_exchange *x, const struct gn_router_match *match)
{
    const struct gn_http_header type = gn_http_header_of("Content-Type", "text/html; charset=utf-8");
    (void)match;
    gn_exchange_respond(x, 200, (struct gn_http_headers){&type, 1}, gn_slice_str(chat_page));
}

/* Returns true if the request has no Origin header or comes from this server's own page. gn_uv_ws_accept makes a
 * similar check, but browsers also let any website send a POST to any server. */
static bool is_own_page(const struct gn_exchange *x, void *data)
{
    const struct gn_http_header *origin = gn_http_headers_find(x->request.headers, "origin");
    static const char scheme[] = "http://";
    size_t len = sizeof scheme - 1;
    (void)data;
    return !origin || (origin->value.len > len &&
                       gn_slice_eq(gn_slice_of(origin->value.data + len, origin->value.len - len), x->request.host));
}

static const struct gn_middle_auth own_page = {.allows = is_own_page, .challenge = "Origin"};
static const struct gn_middle from_here[] = {{gn_middle_auth, &own_page}, {gn_middle_compress, NULL}, {NULL, NULL}};
static const struct gn_middle small[] = {{gn_middle_compress, NULL}, {NULL, NULL}};
static const struct gn_uv_app_route routes[] = {
    {GN_HTTP_GET, "/", show_page, small},
    {GN_HTTP_GET, "/rooms", list_rooms, small},
    {GN_HTTP_GET, "/rooms/{room}", enter_room, from_here},
    {GN_HTTP_POST, "/rooms/{room}", post_message, from_here},
};

static void print_url(const struct gn_addr *bound)
{
    char text[GN_ADDR_TEXT_MAX];
    gn_addr_print(text, bound);
    (void)printf("http://%s/\n", text);
    (void)fflush(stdout);
}

int main(int argc, char **argv)
{
    char text[GN_ADDR_TEXT_MAX];
    struct gn_addr addr;
    const struct gn_uv_app_config config = {.loop = uv_default_loop(),
                                            .alloc = gn_alloc_default(),
                                            .routes = routes,
                                            .routes_len = sizeof routes / sizeof *routes};
    for (size_t i = 0; i < ROOMS_MAX; i++)
        clear_room(&rooms[i]);
    (void)snprintf(text, sizeof text, "127.0.0.1:%s", argc > 1 ? argv[1] : "0");
    enum gn_err err = gn_addr_parse(&addr, text, strlen(text));
    if (!err)
        err = gn_uv_app_serve(&config, &addr, print_url);
    if (err)
        (void)fprintf(stderr, "chat: cannot serve on %s: %s\n", text, gn_err_text(err));
    for (size_t i = 0; i < ROOMS_MAX; i++)
        clear_room(&rooms[i]);
    return err ? 1 : 0;
}
