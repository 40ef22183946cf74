/* tests/fuzz/fuzz_h3.c - what a QUIC connection may tell: no order of events and no bytes crash the engine, and memory
 * stays bounded.
 *
 * The input is a list of events: one byte for kind and stream, one for the length, then that many bytes. Kinds are
 * bytes, bytes with the end, a reset, a stop, the end of a stream, room. Handlers answer at once, later or never, by
 * path.
 */
#include <string.h>

#include "base/check.h"
#include "tests/support/fuzz.h"
#include "tests/support/fuzz_seeds.h"
#include "transport/http/h3/h3.h"

#define STREAMS_MAX 16U
#define ROOM 3000U

struct app {
    unsigned open;
    struct gn_exchange *late;
    int64_t next_oneway;
    uint64_t offsets[64];
    uint64_t sent;
    bool closed;
};

static void on_close(struct gn_exchange *x, bool complete)
{
    struct app *a = x->server_app;
    (void)complete;
    a->open--;
    if (a->late == x)
        a->late = NULL;
}

static void on_body(struct gn_exchange *x, struct gn_slice body)
{
    gn_exchange_respond(x, 200, (struct gn_http_headers){NULL, 0}, body);
}

static void on_data(struct gn_exchange *x, struct gn_slice data)
{
    if (data.len % 3 == 0)
        gn_exchange_pause(x, true);
}

static void on_end(struct gn_exchange *x)
{
    gn_exchange_respond(x, 204, (struct gn_http_headers){NULL, 0}, gn_slice_of(NULL, 0));
}

static void on_request(void *ctx, struct gn_exchange *x)
{
    static const struct gn_exchange_handler handler = {
        .on_close = on_close, .on_body = on_body, .on_data = on_data, .on_end = on_end};
    struct app *a = ctx;
    enum gn_err err = GN_OK;
    a->open++;
    GN_CHECK(x->request.path.len > 0 && x->request.host.len > 0);
    x->handler = &handler;
    switch (x->request.path.len % 5) {
    case 0:
        gn_exchange_respond(x, 200, (struct gn_http_headers){NULL, 0}, gn_slice_str("hello"));
        break;
    case 1:
        err = gn_exchange_collect(x, 100);
        break;
    case 2:
        err = gn_exchange_stream(x, 1000);
        break;
    case 3:
        err = x->request.tunnel.len > 0 ? gn_exchange_tunnel(x, (struct gn_http_headers){NULL, 0}) : GN_OK;
        break;
    default:
        a->late = x;
        break;
    }
    if (err)
        gn_exchange_abort(x);
}

static void on_kick(void *ctx)
{
    (void)ctx;
}

/* ---- a connection that takes everything, up to a point ---- */

static enum gn_err quic_open(void *ctx, int64_t *stream, bool oneway)
{
    struct app *a = ctx;
    GN_CHECK(oneway);
    *stream = a->next_oneway;
    a->next_oneway += 4;
    return GN_OK;
}

static enum gn_err quic_write(void *ctx, int64_t stream, const struct gn_slice *pieces, size_t len, bool fin)
{
    struct app *a = ctx;
    (void)fin;
    for (size_t i = 0; i < len; i++)
        for (size_t j = 0; j < pieces[i].len; j++)
            a->sent += pieces[i].data[j] != 0; /* reads each byte: sanitizers see what is gone */
    return stream % 7 == 6 ? GN_E_CANCELLED : GN_OK;
}

static uint64_t quic_room(void *ctx, int64_t stream)
{
    const struct app *a = ctx;
    return stream % 4 != 0 ? ROOM : a->sent % ROOM;
}

/* Any numbers that vary will do. */
static uint64_t quic_unacked(void *ctx, uint64_t *in_flight, int64_t stream)
{
    *in_flight = quic_room(ctx, stream) / 2;
    return quic_room(ctx, stream);
}

static void quic_consume(void *ctx, int64_t stream, uint64_t len)
{
    (void)ctx;
    (void)stream;
    GN_CHECK(len < 100000);
}

static void quic_end_stream(void *ctx, int64_t stream, uint64_t code)
{
    (void)ctx;
    (void)stream;
    GN_CHECK(code != 0);
}

static void quic_set_urgency(void *, int64_t, uint32_t urgency)
{
    GN_CHECK(urgency <= GN_QENGINE_URGENCY_MAX);
}

static void quic_close(void *ctx, uint64_t code)
{
    struct app *a = ctx;
    GN_CHECK(code != 0 && !a->closed);
    a->closed = true;
}

static struct gn_h3 *new_engine(struct app *a)
{
    struct gn_h3 *h = NULL;
    const struct gn_h3_config config = {
        .http = {.alloc = gn_alloc_default(),
                 .head_max = 500,
                 .target_max = 100,
                 .queue_max = 1000,
                 .drop_max = 100,
                 .on_request = on_request,
                 .kick = on_kick,
                 .ctx = a,
                 .server_app = a},
        .quic = {.ctx = a,
                 .open = quic_open,
                 .write = quic_write,
                 .room = quic_room,
                 .unacked = quic_unacked,
                 .consume = quic_consume,
                 .stop = quic_end_stream,
                 .reset = quic_end_stream,
                 .close = quic_close,
                 .set_urgency = quic_set_urgency},
        .streams_max = STREAMS_MAX,
    };
    const enum gn_err err = gn_h3_new(&h, &config);
    GN_CHECK(!err);
    return h;
}

static struct gn_qengine_event event_of(struct app *a, unsigned what, struct gn_slice data)
{
    static const enum gn_qengine_event_type types[] = {
        GN_QENGINE_STREAM_DATA,  GN_QENGINE_STREAM_DATA, GN_QENGINE_STREAM_DATA,    GN_QENGINE_STREAM_DATA,
        GN_QENGINE_STREAM_RESET, GN_QENGINE_WRITABLE,    GN_QENGINE_STREAM_STOPPED, GN_QENGINE_STREAM_CLOSED};
    const unsigned kind = what >> 5U;
    const unsigned number = what & 31U; /* client's streams: 0, 2, 4, 6, 8 ... */
    struct gn_qengine_event e = {.type = types[kind], .stream = (int64_t)number * 2, .app_error = 0x10c};
    if (e.type == GN_QENGINE_STREAM_DATA) {
        e.data = data;
        e.fin = kind == 3;
        e.offset = a->offsets[number];
        a->offsets[number] += data.len;
    }
    return e;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct app app = {.next_oneway = 3};
    struct gn_h3 *h = new_engine(&app);
    uint64_t now = 1;
    gn_h3_write(h, now);
    for (size_t at = 0; at + 2 <= size && !app.closed; now++) {
        const size_t len = data[at + 1] < size - at - 2 ? data[at + 1] : size - at - 2;
        const struct gn_qengine_event e = event_of(&app, data[at], gn_slice_of(data + at + 2, len));
        at += 2 + (e.type == GN_QENGINE_STREAM_DATA ? len : 0);
        gn_h3_event(h, &e, now);
        gn_h3_write(h, now);
        if (app.late && now % 4 == 0)
            gn_exchange_respond(app.late, 404, (struct gn_http_headers){NULL, 0}, gn_slice_str("late"));
        gn_h3_sweep(h, now, 20, 40);
        if (now == 30)
            gn_h3_drain(h, now);
    }
    gn_h3_free(h);
    GN_CHECK(app.open == 0);
    return 0;
}

static void put_event(unsigned what, const char *bytes, size_t len)
{
    fuzz_seed_put_u8(what);
    fuzz_seed_put_u8((unsigned)len);
    fuzz_seed_put(bytes, len);
}

int LLVMFuzzerInitialize(int *argc, char ***argv)
{
    static const char *const control_frames[] = {"\15\1\5\3\1\1", "\200\17\7\1\4\4u=1", "\41\2gr\7\1\4"};
    static const char priority[] = "\200\17\7\0\4\4u=1";
    (void)argc, (void)argv;
    for (unsigned i = 0; i <= GN_ARRAY_LEN(control_frames); i++) {
        put_event(1, "\0\4\4\1\0\6\77", 7); /* The control stream, with SETTINGS. */
        put_event(3, "\2\40", 2);           /* The QPACK encoder stream. */
        put_event(5, "\3\100", 2);          /* The QPACK decoder stream. */
        if (i < GN_ARRAY_LEN(control_frames))
            put_event(1, control_frames[i], strlen(control_frames[i]));
        else
            put_event(1, priority, sizeof priority - 1U);
        for (unsigned path_len = 1; path_len <= 5; path_len++) {
            const char head[] = {1,    (char)(9 + path_len), 0,   0,   '\324', '\327', 0x50, 1, 'a',
                                 0x51, (char)path_len,       '/', 'a', 'b',    'c',    'd'};
            put_event(2 * path_len, head, 11 + path_len);
            put_event(3U << 5U | 2 * path_len, "\0\2ab\1\6\0\0\41t\1v", 12); /* DATA, trailers and the end. */
        }
        fuzz_seed_end();
    }
    return 0;
}
