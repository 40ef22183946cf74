/* tests/support/h3_pair.c - an HTTP/3 client and server of ours on two QUIC endpoints under virtual time. */
#include "tests/support/h3_pair.h"

#include <stdio.h>
#include <string.h>
#include <time.h>

#include "base/check.h"

static const struct gn_http_headers no_headers = {NULL, 0};

static gn_time_us the_now; /* of the pair that runs: one at a time */

static gn_time_us now(void)
{
    return the_now;
}

/* ---- the server's handlers ---- */

static void on_close(struct gn_exchange *x, bool complete)
{
    struct h3_pair *p = x->server_app;
    p->closed++;
    p->incomplete += !complete;
    if (p->late == x)
        p->late = NULL;
    if (p->upload == x)
        p->upload = NULL;
}

static void on_echo(struct gn_exchange *x, struct gn_slice body)
{
    gn_exchange_respond(x, 200, no_headers, body);
}

static void produce(struct gn_exchange *x)
{
    static const uint8_t piece[8192] = {'x'};
    struct h3_pair *p = x->server_app;
    while (p->produced < p->wanted) {
        size_t len = p->wanted - p->produced < sizeof piece ? p->wanted - p->produced : sizeof piece;
        if (gn_exchange_write(x, gn_slice_of(piece, len)) != GN_OK)
            return; /* on_room comes */
        p->produced += len;
    }
    gn_exchange_end(x);
}

static void on_room(struct gn_exchange *x)
{
    struct h3_pair *p = x->server_app;
    p->rooms++;
    produce(x);
}

static void on_upload(struct gn_exchange *x, struct gn_slice data)
{
    struct h3_pair *p = x->server_app;
    p->received += data.len;
    gn_exchange_pause(x, p->pause_uploads);
}

static void on_uploaded(struct gn_exchange *x)
{
    struct h3_pair *p = x->server_app;
    p->upload_ended = true;
    gn_exchange_respond(x, 201, no_headers, gn_slice_str("stored"));
}

static void on_tunnel(struct gn_exchange *x, struct gn_slice data)
{
    GN_CHECK(gn_exchange_write(x, data) == GN_OK);
}

static void on_nothing(struct gn_exchange *x)
{
    (void)x;
}

static const struct gn_exchange_handler plain = {.on_close = on_close};
static const struct gn_exchange_handler echoing = {.on_body = on_echo, .on_close = on_close};
static const struct gn_exchange_handler producing = {.on_room = on_room, .on_close = on_close};
static const struct gn_exchange_handler uploading = {.on_data = on_upload, .on_end = on_uploaded, .on_close = on_close};
static const struct gn_exchange_handler tunnelling = {.on_data = on_tunnel, .on_end = on_nothing, .on_close = on_close};

static void begin_stream(struct gn_exchange *x)
{
    struct h3_pair *p = x->server_app;
    x->handler = &producing;
    p->produced = 0;
    GN_CHECK(gn_exchange_start(x, 200, no_headers, GN_EXCHANGE_UNKNOWN) == GN_OK);
    produce(x);
}

static void on_request(void *ctx, struct gn_exchange *x)
{
    struct h3_pair *p = ctx;
    struct gn_slice path = x->request.path;
    enum gn_err err = GN_OK;
    p->requests++;
    x->handler = &plain;
    if (gn_http_slice_is(path, "/hello")) {
        gn_exchange_respond(x, 200, no_headers, gn_slice_str("Hello, world!"));
    } else if (gn_http_slice_is(path, "/echo")) {
        x->handler = &echoing;
        err = gn_exchange_collect(x, 1000);
    } else if (gn_http_slice_is(path, "/stream")) {
        begin_stream(x);
    } else if (gn_http_slice_is(path, "/upload")) {
        x->handler = &uploading;
        p->upload = x;
        err = gn_exchange_stream(x, UINT64_MAX);
    } else if (gn_http_slice_is(path, "/late")) {
        p->late = x;
    } else if (gn_http_slice_is(path, "/tunnel")) {
        x->handler = &tunnelling;
        err = gn_exchange_tunnel(x, no_headers);
    } else if (gn_http_slice_is(path, "/abort")) {
        err = gn_exchange_start(x, 200, no_headers, 10);
        gn_exchange_abort(x);
    } else {
        gn_exchange_respond(x, gn_http_slice_is(path, "/ignore") ? 200 : 404, no_headers, gn_slice_str("no"));
    }
    GN_CHECK(!err || p->is_hostile);
    if (err)
        gn_exchange_abort(x);
}

static void on_kick(void *ctx)
{
    (void)ctx; /* the run below writes after every step */
}

/* ---- the client ---- */

static struct h3_pair_ask *ask_of(struct gn_session_stream *s)
{
    return GN_CONTAINER_OF(s, struct h3_pair_ask, stream);
}

static void client_head(struct gn_session_stream *s, unsigned status, struct gn_http_headers headers)
{
    struct h3_pair_ask *a = ask_of(s);
    size_t at = 0;
    a->status = status;
    for (size_t i = 0; i < headers.len; i++) {
        const struct gn_http_header *h = &headers.items[i];
        int n = snprintf(a->fields + at, sizeof a->fields - at, "%.*s: %.*s\n", (int)h->name.len, h->name.data,
                         (int)h->value.len, h->value.data);
        GN_CHECK(n > 0 && at + (size_t)n < sizeof a->fields);
        at += (size_t)n;
    }
}

static void client_interim(struct gn_session_stream *s, unsigned status, struct gn_http_headers headers)
{
    (void)headers;
    ask_of(s)->interim = status;
}

static void client_data(struct gn_session_stream *s, struct gn_slice data)
{
    struct h3_pair_ask *a = ask_of(s);
    if (a->got < sizeof a->body - 1) {
        size_t room = sizeof a->body - 1 - a->got;
        memcpy(a->body + a->got, data.data, data.len < room ? data.len : room);
    }
    a->got += data.len;
}

static void client_room(struct gn_session_stream *s)
{
    static const uint8_t piece[16384] = {'x'};
    struct h3_pair_ask *a = ask_of(s);
    if (!a->streamed)
        return;
    while (a->to_send > 0) {
        size_t len = a->to_send < sizeof piece ? a->to_send : sizeof piece;
        if (a->p->client->type->write(s, gn_slice_of(piece, len)) != GN_OK)
            return;
        a->to_send -= len;
    }
    a->streamed = false;
    a->p->client->type->end(s);
}

static void client_end(struct gn_session_stream *s, enum gn_err err, bool untouched)
{
    struct h3_pair_ask *a = ask_of(s);
    GN_CHECK(!a->ended);
    a->ended = true;
    a->err = err;
    a->untouched = untouched;
}

struct h3_pair_ask *h3_pair_ask(struct h3_pair *p, const char *method, const char *path, size_t body,
                                const char *const *extra)
{
    static const struct gn_session_handler handler = {.on_head = client_head,
                                                      .on_interim = client_interim,
                                                      .on_data = client_data,
                                                      .on_room = client_room,
                                                      .on_end = client_end};
    struct h3_pair_ask *a = &p->asks[p->asks_len++];
    struct gn_http_header fields[8];
    size_t n = 0;
    GN_CHECK(p->asks_len <= H3_PAIR_ASKS);
    for (; extra && extra[2 * n]; n++)
        fields[n] = gn_http_header_of(extra[2 * n], extra[2 * n + 1]);
    const struct gn_session_request q = {
        .method = gn_slice_str(method),
        .target = gn_slice_str(path),
        .authority = gn_slice_str("localhost"),
        .headers = {.items = fields, .len = n},
        .length = body > 0 ? body : GN_SESSION_NO_BODY,
        .secure = true,
    };
    *a = (struct h3_pair_ask){.p = p, .stream.handler = &handler, .to_send = body, .streamed = body > 0};
    a->err = p->client->type->request(p->client, &a->stream, &q);
    a->ended = a->err != GN_OK;
    return a;
}

/* ---- both ---- */

static void start_server(struct h3_pair *p, gn_qengine_conn conn)
{
    p->at[1] = (struct gn_h3_quic_conn){.quic = p->quic.side[1].q, .id = conn, .now = now};
    p->config.quic = gn_h3_quic_on(&p->at[1]);
    GN_CHECK(gn_h3_new(&p->server, &p->config) == GN_OK || p->is_hostile);
}

static void start_client(struct h3_pair *p, gn_qengine_conn conn)
{
    const struct gn_session_config config = {.alloc = gn_alloc_default(), .kick = on_kick, .ctx = p};
    p->at[0] = (struct gn_h3_quic_conn){.quic = p->quic.side[0].q, .id = conn, .now = now};
    const struct gn_h3_quic quic = gn_h3_quic_on(&p->at[0]);
    GN_CHECK(gn_session_h3(&p->client, &config, &quic) == GN_OK || p->is_hostile);
}

static void write_both(struct h3_pair *p)
{
    if (p->client)
        gn_session_h3_write(p->client);
    if (p->server)
        gn_h3_write(p->server, p->quic.now / 1000);
}

static void keep_raw(struct h3_pair *p, const struct gn_qengine_event *e)
{
    if (e->type != GN_QENGINE_STREAM_DATA || e->stream % 4 != 0)
        return;
    p->raw_len = e->offset == 0 ? 0 : p->raw_len;
    for (size_t i = 0; i < e->data.len && p->raw_len < sizeof p->raw_answer; i++)
        p->raw_answer[p->raw_len++] = e->data.data[i];
}

static void on_event(struct quic_pair *quic, unsigned side, const struct gn_qengine_event *e)
{
    struct h3_pair *p = quic->user;
    the_now = quic->now;
    if (e->type == GN_QENGINE_CONNECTED && side == 1)
        start_server(p, e->conn);
    else if (e->type == GN_QENGINE_CONNECTED && !p->raw)
        start_client(p, e->conn);
    else if (e->type == GN_QENGINE_CLOSED && side == 1) {
        gn_h3_free(p->server);
        p->server = NULL;
    } else if (e->type == GN_QENGINE_CLOSED && p->client) {
        p->client->type->eof(p->client, GN_E_CLOSED, false);
    } else if (side == 1 && p->server) {
        gn_h3_event(p->server, e, quic->now / 1000);
    } else if (side == 0 && p->raw) {
        keep_raw(p, e);
    } else if (side == 0 && p->client) {
        gn_session_h3_event(p->client, e);
    }
    write_both(p);
}

static struct gn_tls_cred *cred_of(const struct h3_pair *p, bool server)
{
    static const char *const alpn[] = {"h3"};
    struct gn_tls_cred *cred = NULL;
    const struct gn_tls_cred_config config = {.alloc = gn_alloc_default(),
                                              .server = server,
                                              .certs = server ? &p->cert : NULL,
                                              .certs_len = server,
                                              .alpn = alpn,
                                              .alpn_len = 1,
                                              .insecure = !server};
    GN_CHECK(gn_tls_cred_new(&cred, &config) == GN_OK);
    return cred;
}

void h3_pair_begin(struct h3_pair *p, uint64_t seed)
{
    static const char *const names[] = {"localhost"};
    memset(p, 0, sizeof *p);
    GN_CHECK(gn_tls_cert_make(&p->cert, gn_alloc_default(), names, 1, (gn_wall_s)time(NULL), 30) == GN_OK);
    quic_pair_init(&p->quic, seed);
    for (unsigned i = 0; i < 2; i++) {
        p->quic.side[i].config.foreign = cred_of(p, i == 1);
        p->quic.side[i].config.alpn = "h3";
        p->quic.side[i].config.streams_max = 128;
        p->quic.side[i].config.send_buffer = 262144;
        p->quic.side[i].config.conn_send_buffer = 1048576;
        p->quic.side[i].config.stream_window = 262144;
        p->quic.side[i].hold = true; /* HTTP/3 gives credit back itself */
    }
    p->quic.on_event = on_event;
    p->quic.user = p;
    p->config = (struct gn_h3_config){
        .http = {.alloc = gn_alloc_default(), .on_request = on_request, .kick = on_kick, .ctx = p, .server_app = p},
        .streams_max = 128};
}

static bool both_connected(struct quic_pair *quic)
{
    return quic->side[0].events[GN_QENGINE_CONNECTED] > 0 && quic->side[1].events[GN_QENGINE_CONNECTED] > 0;
}

bool h3_pair_start(struct h3_pair *p)
{
    gn_qengine_conn conn;
    quic_pair_start(&p->quic);
    for (unsigned i = 0; i < 2; i++)
        gn_tls_cred_free(p->quic.side[i].config.foreign); /* the endpoint has a share */
    return gn_qengine_dial_host(p->quic.side[0].q, &conn, "localhost", &p->quic.side[1].addr, &p->quic.side[0].addr,
                                p->quic.now) == GN_OK &&
           quic_pair_run(&p->quic, GN_SECONDS(5), both_connected);
}

void h3_pair_run(struct h3_pair *p, gn_time_us us)
{
    the_now = p->quic.now;
    write_both(p);
    (void)quic_pair_run(&p->quic, us, NULL);
    the_now = p->quic.now;
}

void h3_pair_finish(struct h3_pair *p)
{
    gn_h3_free(p->server);
    if (p->client) {
        p->client->type->eof(p->client, GN_E_CLOSED, false);
        p->client->type->free(p->client);
    }
    quic_pair_fini(&p->quic);
    gn_tls_cert_fini(&p->cert);
    GN_CHECK(p->requests == p->closed);
}
