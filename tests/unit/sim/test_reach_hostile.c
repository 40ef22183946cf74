/* tests/unit/sim/test_reach_hostile.c - peers that break the protocols of relays and hole punching. */
#include <string.h>

#include "base/check.h"
#include "sim/models/traversal/lab.h"
#include "tests/support/failing_alloc.h"
#include "tests/support/gn_cmocka.h"
#include "tests/support/raw_stream.h"

static struct gn_failing_alloc memory;
static struct gn_lab *lab;
static struct raw_stream streams[256];
static size_t streams_len;

static int begin(void **state)
{
    const struct gn_lab_config config = {.alloc = &memory.alloc, .seed = 7, .nodes = 8, .line_most = GN_MS(20)};

    (void)state;
    gn_failing_alloc_init(&memory, 0);
    memset(streams, 0, sizeof streams);
    streams_len = 0;
    return gn_lab_new(&lab, &config) == GN_OK ? 0 : -1;
}

static int end(void **state)
{
    (void)state;
    gn_lab_free(lab);
    return memory.live == 0 ? 0 : -1;
}

static uint32_t start(const char *router)
{
    uint32_t number = 0;

    assert_int_equal(gn_lab_start(lab, &number, gn_sim_router_find(router)), GN_OK);
    return number;
}

static void run(gn_time_us span)
{
    assert_int_equal(gn_lab_run(lab, gn_lab_now(lab) + span), GN_OK);
}

static void *accept_without_reading(void *owner, struct gn_link_stream *stream, const struct gn_contact *peer,
                                    const struct gn_link_stream_ops **ops)
{
    (void)owner;
    (void)peer;
    assert_true(streams_len < GN_ARRAY_LEN(streams));
    streams[streams_len] = (struct raw_stream){.link = stream, .is_deaf = true};
    *ops = &raw_stream_ops;
    return &streams[streams_len++];
}

/* Replaces the node's own handler for streams of this kind. */
static void take_over(uint32_t node, enum gn_link_kind kind)
{
    gn_links_serve(gn_lab_links(lab, node), kind, NULL, NULL);
    gn_links_serve(gn_lab_links(lab, node), kind, accept_without_reading, NULL);
}

static void run_until_streams(size_t count)
{
    for (unsigned i = 0; i < 600 && streams_len < count; i++)
        run(GN_MS(100));
    assert_int_equal(streams_len, count);
}

static void an_unread_punch_request_ends_with_its_attempt(void **state)
{
    static const uint8_t no_candidates[] = {1, 1};
    struct gn_lab_fetch fetch;

    (void)state;
    (void)start("none");
    const uint32_t caller = start("symmetric"), peer = start("symmetric");

    run(GN_SECONDS(2));
    take_over(peer, GN_LINK_PUNCH);
    raw_stream_limit_windows(gn_lab_links(lab, peer), 16);
    assert_int_equal(gn_lab_fetch(lab, &fetch, caller, peer, UINT64_C(100) << 20), GN_OK);
    run_until_streams(1);
    assert_int_equal(gn_link_write(streams[0].link, gn_slice_of(no_candidates, sizeof no_candidates), true), GN_OK);
    run_until_streams(2);
    const bool has_first_ended = streams[0].is_closed;

    if (!has_first_ended)
        gn_link_abort(streams[0].link, GN_LINK_DONE);
    run(GN_SECONDS(1));
    if (streams[1].link)
        assert_int_equal(gn_link_write(streams[1].link, gn_slice_str("malformed"), true), GN_OK);
    run(GN_SECONDS(1));
    assert_true(has_first_ended && streams[1].is_closed);
    assert_false(fetch.failed);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)
        TEST(an_unread_punch_request_ends_with_its_attempt),
#undef TEST
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
