/* tests/fuzz/fuzz_h2.c - frames after a correct beginning: no input crashes the engine, and memory stays bounded.
 *
 * The first byte is the length of the pieces that the rest comes in. Handlers answer at once, later or never, by path.
 */
#include <string.h>

#include "base/check.h"
#include "tests/support/fuzz.h"
#include "tests/support/fuzz_seeds.h"
#include "tests/support/h2_seeds.h"
#include "transport/http/h2/h2.h"

#define STREAMS_MAX 16U
#define HEAP_MAX ((size_t)2 << 20U)

struct app {
    unsigned open;
    struct gn_exchange *late;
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
    GN_CHECK(a->open <= STREAMS_MAX);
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

/* False: over. */
static bool turn(struct gn_h2 *h, struct app *a, struct gn_slice bytes, uint64_t now)
{
    struct gn_buffer out = {0};
    enum gn_err err = gn_h2_read(h, bytes, now);
    for (unsigned i = 0; !err && i < 100 && gn_h2_wants_write(h); i++) {
        err = gn_h2_write(h, &out, 100000, now);
        GN_CHECK(out.len < 200000);
        gn_buffer_clear(&out, gn_alloc_default());
    }
    gn_buffer_fini(&out, gn_alloc_default());
    if (!err && a->late && now % 4 == 0)
        gn_exchange_respond(a->late, 404, (struct gn_http_headers){NULL, 0}, gn_slice_str("late"));
    if (!err)
        gn_h2_sweep(h, now, 20, 40);
    return !err && !gn_h2_is_over(h);
}

int LLVMFuzzerInitialize(int *argc, char ***argv)
{
    (void)argc, (void)argv;
    h2_seeds_add(6, gn_slice_str("\x83\x87\x84\1\1a")); /* POST https://a/ */
    return 0;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const char begin[] = GN_H2_PREFACE "\0\0\0\4\0\0\0\0\0"; /* and empty SETTINGS */
    struct app app = {0};
    struct gn_h2 *h = NULL;
    const struct gn_h2_config config = {.http = {.alloc = gn_alloc_default(),
                                                 .head_max = 500,
                                                 .target_max = 100,
                                                 .queue_max = 1000,
                                                 .drop_max = 100,
                                                 .on_request = on_request,
                                                 .kick = on_kick,
                                                 .ctx = &app,
                                                 .server_app = &app},
                                        .streams_max = STREAMS_MAX};
    if (size == 0)
        return 0;
    const size_t before = fuzz_heap_bytes();
    enum gn_err err = gn_h2_new(&h, &config);
    GN_CHECK(!err);
    size_t piece = 1U + data[0];
    uint64_t now = 1;
    bool on = turn(h, &app, gn_slice_of(begin, sizeof begin - 1), now);
    GN_CHECK(on);
    for (size_t at = 1; on && at < size; at += piece)
        on = turn(h, &app, gn_slice_of(data + at, size - at < piece ? size - at : piece), ++now);
    GN_CHECK(fuzz_heap_bytes() <= before + HEAP_MAX);
    gn_h2_free(h);
    GN_CHECK(app.open == 0);
    return 0;
}
