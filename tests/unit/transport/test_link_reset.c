/* tests/unit/transport/test_link_reset.c - a stream that this node has reset returns its buffers, whatever the peer
 * does.
 */
#include <string.h>

#include "tests/support/gn_cmocka.h"
#include "tests/support/quic_forge.h"
#include "tests/support/quic_pair.h"
#include "tests/support/raw_stream.h"

#define BUFFERS 8U

static struct quic_pair pair;
static struct gn_links *links[2];
static struct raw_stream request, reply, held;
static unsigned released;

static gn_time_us read_clock(void *ctx)
{
    (void)ctx;
    return pair.now;
}

static void do_nothing(void *ctx)
{
    (void)ctx;
}

static void on_event(struct quic_pair *p, unsigned side, const struct gn_qengine_event *event)
{
    (void)p;
    gn_links_event(links[side], event);
}

static void on_released(struct gn_link_lend *lend)
{
    (void)lend;
    released++;
}

static void *accept_stream(void *owner, struct gn_link_stream *stream, const struct gn_contact *peer,
                           const struct gn_link_stream_ops **ops)
{
    struct raw_stream *s = owner;

    (void)peer;
    *s = (struct raw_stream){.link = stream};
    *ops = &raw_stream_ops;
    return s;
}

static void run_seconds(unsigned seconds)
{
    for (unsigned i = 0; i < seconds; i++) {
        (void)quic_pair_run(&pair, GN_SECONDS(1), NULL);
        for (unsigned side = 0; side < 2; side++) {
            gn_links_rest(links[side]);
            gn_links_sweep(links[side]);
        }
    }
}

/* Side 0 has a stream that keeps the connection alive, and a request whose reply it does not read. */
static int send_request(void **state)
{
    static const struct gn_links_driver driver = {.now = read_clock, .wake = do_nothing, .pump = do_nothing};
    static struct raw_stream held_reply;

    (void)state;
    quic_pair_init(&pair, 7);
    pair.on_event = on_event;
    for (unsigned i = 0; i < 2; i++) {
        assert_int_equal(
            gn_links_new(&links[i], &(struct gn_links_config){.quic = pair.side[i].config, .driver = &driver}), GN_OK);
        pair.side[i].q = gn_links_quic(links[i]);
        pair.side[i].hold = true;
    }
    const struct gn_contact server = {.id = *gn_qengine_id(pair.side[1].q), .addr = pair.side[1].addr};

    gn_links_serve(links[1], GN_LINK_FILE, accept_stream, &reply);
    gn_links_serve(links[1], GN_LINK_SERVICE, accept_stream, &held_reply);
    raw_stream_open(&held, links[0], &server, GN_LINK_SERVICE, gn_slice_str("session"));
    raw_stream_open(&request, links[0], &server, GN_LINK_FILE, gn_slice_str("request"));
    request.is_deaf = true;
    run_seconds(1);
    gn_link_hold(held.link);
    released = 0;
    return 0;
}

static int free_pair(void **state)
{
    (void)state;
    for (unsigned i = 0; i < 2; i++) {
        gn_links_stop(links[i]);
        gn_links_free(links[i]);
        pair.side[i].q = NULL;
    }
    quic_pair_fini(&pair);
    quic_forge_set_editor(NULL);
    return 0;
}

static void reply_and_reset(void)
{
    static const uint8_t buffer[256U * 1024U];
    static struct gn_link_lend lend = {.released = on_released};

    for (unsigned i = 0; i < BUFFERS; i++)
        assert_int_equal(gn_link_lend(reply.link, gn_slice_of(buffer, sizeof buffer), &lend), GN_OK);
    run_seconds(1);
    gn_link_abort(reply.link, GN_LINK_BUSY);
}

/* Turns the RESET_STREAM frame that answers STOP_SENDING into padding. */
static void omit_reset(void *user, uint8_t *frames, size_t len)
{
    static const uint8_t reset[] = {0x04, 4, GN_LINK_BUSY, sizeof "request"};
    uint8_t *at = memmem(frames, len, reset, sizeof reset);

    (void)user;
    if (at)
        memset(at, 0, sizeof reset);
}

static void a_peer_that_ignores_stop_sending_cannot_keep_the_buffers(void **state)
{
    static const struct quic_forge_editor editor = {.packet = omit_reset};

    (void)state;
    quic_forge_set_editor(&editor);
    reply_and_reset();
    run_seconds(30);
    assert_true(released < BUFFERS);
    run_seconds(15);
    assert_int_equal(released, BUFFERS);
}

static void a_reset_frees_the_unsent_copies_at_once(void **state)
{
    static const struct quic_forge_editor editor = {.packet = omit_reset};
    static const uint8_t bytes[GN_QENGINE_WRITE_MAX];

    (void)state;
    quic_forge_set_editor(&editor);
    assert_int_equal(gn_link_write(reply.link, gn_slice_of(bytes, sizeof bytes), false), GN_OK);
    run_seconds(1);
    gn_link_abort(reply.link, GN_LINK_BUSY);
    run_seconds(120);
    assert_false(held.is_closed); /* The stream holds no bytes, so its connection is not closed. */
}

static void a_paused_reader_keeps_its_connection(void **state)
{
    (void)state;
    pair.delay = GN_MS(300);
    pair.rate = 16; /* 128 kbit/s */
    reply_and_reset();
    run_seconds(120);
    assert_int_equal(released, BUFFERS);
    assert_true(request.is_closed && !held.is_closed);
}

static void an_outage_after_a_reset_does_not_close_the_connection(void **state)
{
    (void)state;
    pair.cut[0] = true;
    reply_and_reset();
    run_seconds(24);
    pair.cut[0] = false;
    run_seconds(120);
    assert_int_equal(released, BUFFERS);
    assert_true(request.is_closed && !held.is_closed);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
#define TEST(name) cmocka_unit_test_setup_teardown(name, send_request, free_pair)
        TEST(a_peer_that_ignores_stop_sending_cannot_keep_the_buffers),
        TEST(a_reset_frees_the_unsent_copies_at_once),
        TEST(a_paused_reader_keeps_its_connection),
        TEST(an_outage_after_a_reset_does_not_close_the_connection),
#undef TEST
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
