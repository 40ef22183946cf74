/* tests/fuzz/fuzz_session.c - answers to a client, HTTP/1.1 and HTTP/2: every request ends exactly once, whatever
 * comes.
 *
 * The first byte chooses the version and the size of the pieces that the rest comes in.
 */
#include <string.h>

#include "base/check.h"
#include "tests/support/fuzz.h"
#include "tests/support/fuzz_seeds.h"
#include "tests/support/h2_seeds.h"
#include "transport/http/client/session/session.h"

#define ASKS 4U
#define HEAP_MAX ((size_t)2 << 20U)

struct ask {
    struct gn_session_stream stream;
    bool open;
    bool told;
    size_t got;
};

static struct ask *ask_of(struct gn_session_stream *s)
{
    return GN_CONTAINER_OF(s, struct ask, stream);
}

static void cancel(struct ask *a)
{
    a->open = false;
    a->stream.session->type->cancel(&a->stream);
}

static void on_head(struct gn_session_stream *s, unsigned status, struct gn_http_headers headers)
{
    struct ask *a = ask_of(s);
    GN_CHECK(a->open && !a->told && status >= 101 && status <= 999);
    a->told = true;
    if (headers.len == 7)
        cancel(a);
}

static void on_data(struct gn_session_stream *s, struct gn_slice data)
{
    struct ask *a = ask_of(s);
    GN_CHECK(a->open && a->told && data.len > 0);
    a->got += data.len;
    if (a->got % 13 == 0)
        cancel(a);
    else if (a->got % 5 == 0)
        s->session->type->pause(s, true);
}

static void on_room(struct gn_session_stream *s)
{
    GN_CHECK(ask_of(s)->open);
    if (s->session->type->write(s, gn_slice_str("body")) == GN_OK)
        s->session->type->end(s);
}

static void on_end(struct gn_session_stream *s, enum gn_err err, bool untouched)
{
    struct ask *a = ask_of(s);
    GN_CHECK(a->open && (err || a->told) && !(untouched && a->told && !err));
    a->open = false;
}

static void kick(void *ctx)
{
    (void)ctx;
}

static void send_all(struct gn_session *s)
{
    struct gn_buffer out = {0};
    enum gn_err err = s->type->take(s, &out, 100000);
    GN_CHECK(!err);
    gn_buffer_fini(&out, gn_alloc_default());
    s->type->room(s);
}

int LLVMFuzzerInitialize(int *argc, char ***argv)
{
    (void)argc, (void)argv;
    h2_seeds_add(13, gn_slice_str("\x88")); /* The status 200. */
    return 0;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const struct gn_session_handler handler = {
        .on_head = on_head, .on_data = on_data, .on_room = on_room, .on_end = on_end};
    static const uint8_t settings[9] = {[3] = 4}; /* a server's first frame: empty SETTINGS */
    const struct gn_session_config config = {.alloc = gn_alloc_default(), .kick = kick, .head_max = 2000};
    struct gn_session *s;
    struct ask asks[ASKS] = {0};
    if (size == 0)
        return 0;
    const size_t before = fuzz_heap_bytes();
    bool two = data[0] % 2;
    size_t piece = 1 + data[0] / 2;
    enum gn_err err = two ? gn_session_h2(&s, &config) : gn_session_h1(&s, &config);
    GN_CHECK(!err);
    if (two)
        s->type->read(s, gn_slice_of(settings, sizeof settings), 1);
    for (size_t at = 1, i = 0; at < size && !s->type->is_over(s); at += piece, i++) {
        struct ask *a = &asks[i % ASKS];
        const struct gn_session_request q = {.method = gn_slice_str(i % 3 ? "GET" : "HEAD"),
                                             .target = gn_slice_str("/"),
                                             .authority = gn_slice_str("a"),
                                             .length = i % 2 ? GN_SESSION_NO_BODY : GN_SESSION_STREAMED};
        if (!a->open && s->type->capacity(s) > 0) {
            *a = (struct ask){.open = true, .stream = {.handler = &handler}};
            err = s->type->request(s, &a->stream, &q);
            GN_CHECK(!err);
        }
        send_all(s);
        s->type->read(s, gn_slice_of(data + at, size - at < piece ? size - at : piece), i);
    }
    GN_CHECK(fuzz_heap_bytes() <= before + HEAP_MAX);
    s->type->eof(s, GN_E_CLOSED, data[0] % 3 == 0);
    for (size_t i = 0; i < ASKS; i++)
        GN_CHECK(!asks[i].open);
    s->type->free(s);
    return 0;
}
