/* tests/unit/node/test_topic_streams.c - the limits on the unsent and the unfinished frames of a peer. */
#include "tests/support/gn_cmocka.h"

#include "base/check.h"
#include "node/topics/streams.h"
#include "overlay/gossip/frame.h"
#include "tests/support/files_world.h"
#include "tests/support/raw_stream.h"

struct side {
    struct gn_group group;
    struct gn_topic_streams streams;
    unsigned frames, partials;
    bool full;
};

static struct world w;
static struct side sides[2];
static struct gn_contact receiver;
static unsigned sent;

static enum gn_err on_input(void *owner, struct gn_gossip_input *in)
{
    struct side *side = owner;
    side->frames += in->type == GN_GOSSIP_IN_FRAME;
    side->partials += in->type == GN_GOSSIP_IN_PARTIAL;
    if (in->type == GN_GOSSIP_IN_FULL || in->type == GN_GOSSIP_IN_ROOM)
        side->full = in->type == GN_GOSSIP_IN_FULL;
    return GN_OK;
}

static void on_contact(void *owner, const struct gn_id *peer, bool responded)
{
    (void)owner;
    (void)peer;
    assert_true(responded);
}

static void on_group_ended(void *data)
{
    (void)data;
}

static void send_message(uint8_t hops)
{
    const uint8_t frame[GN_GOSSIP_MESSAGE_HEAD] = {GN_GOSSIP_MESSAGE, [GN_GOSSIP_HOPS_AT] = hops};
    gn_topic_streams_send(&sides[0].streams, &receiver, gn_slice_of(frame, sizeof frame));
    gn_topic_streams_flush(&sides[0].streams);
    sent++;
}

static bool has_caught_up(void *data)
{
    (void)data;
    return sides[1].frames == sent && !sides[0].full && gn_topic_streams_count_behind(&sides[0].streams) == 0;
}

static int connect_sides(void **state)
{
    static struct gn_log log;
    struct gn_addr listen[2];
    (void)state;
    world_start(&w);
    for (unsigned i = 0; i < 2; i++) {
        assert_int_equal(world_node_start(&w, i, false), GN_OK);
        sides[i] = (struct side){0};
        gn_group_init(&sides[i].group, &w.loop, NULL, on_group_ended, NULL);
        const struct gn_topic_streams_config config = {.alloc = gn_alloc_default(),
                                                       .log = &log,
                                                       .links = gn_host_links(w.nodes[i].host),
                                                       .group = &sides[i].group,
                                                       .step = on_input,
                                                       .on_contact = on_contact,
                                                       .owner = &sides[i]};
        gn_topic_streams_init(&sides[i].streams, &config);
    }
    assert_int_equal(gn_host_listen(w.nodes[1].host, listen), 1);
    receiver = (struct gn_contact){.id = *gn_host_id(w.nodes[1].host), .addr = listen[0]};
    sent = 0;
    send_message(1);
    assert_true(world_run_until(&w, has_caught_up, NULL));
    return 0;
}

static int close_sides(void **state)
{
    (void)state;
    for (unsigned i = 0; i < 2; i++) {
        gn_group_close(&sides[i].group, NULL, NULL);
        gn_topic_streams_close(&sides[i].streams);
    }
    world_end(&w);
    return 0;
}

/* The receiver is paused for as long as the event loop does not run. */
static void a_stream_is_full_until_its_messages_are_sent(void **state)
{
    (void)state;
    for (unsigned pause = 0; pause < 3; pause++) {
        unsigned ahead = 0;
        for (; !sides[0].full && ahead < 8000; ahead++)
            send_message((uint8_t)pause);
        assert_int_equal(ahead, 65536U / (2U + GN_GOSSIP_MESSAGE_HEAD) + 1U);
        assert_true(world_run_until(&w, has_caught_up, NULL));
    }
}

static struct raw_stream unfinished[200];

static bool has_two_unfinished_streams(void *data)
{
    size_t open = 0;
    (void)data;
    for (size_t i = 0; i < GN_ARRAY_LEN(unfinished); i++)
        open += !unfinished[i].is_closed;
    return open == 2;
}

static void a_connection_holds_only_two_unfinished_frames(void **state)
{
    static const uint8_t half_frame[30000] = {0xea, 0x60, GN_GOSSIP_MESSAGE};
    (void)state;
    assert_int_equal(world_node_start(&w, 2, false), GN_OK);
    for (size_t i = 0; i < GN_ARRAY_LEN(unfinished); i++) {
        raw_stream_open(&unfinished[i], gn_host_links(w.nodes[2].host), &receiver, GN_LINK_GOSSIP,
                        gn_slice_of(half_frame, i % 2U ? sizeof half_frame : 0));
        while (i == 0 && !gn_link_stands(unfinished[0].link))
            world_run_for(&w, 1);
    }
    assert_true(world_run_until(&w, has_two_unfinished_streams, NULL));
    send_message(1);
    assert_true(world_run_until(&w, has_caught_up, NULL));
}

static bool trickle_until_reported(const struct raw_stream *stream)
{
    if (gn_link_stands(stream->link))
        assert_int_equal(gn_link_write(stream->link, gn_slice_str("x"), false), GN_OK);
    world_run_for(&w, 10);
    return sides[1].partials > 0;
}

static void the_bytes_of_an_unfinished_frame_are_reported(void **state)
{
    static const uint8_t head[] = {GN_GOSSIP_LONG_FRAME_MAX / 256U, GN_GOSSIP_LONG_FRAME_MAX % 256U, GN_GOSSIP_BATCH};
    (void)state;
    assert_int_equal(world_node_start(&w, 2, false), GN_OK);
    raw_stream_open(&unfinished[0], gn_host_links(w.nodes[2].host), &receiver, GN_LINK_GOSSIP,
                    gn_slice_of(head, sizeof head));
    for (unsigned tries = 0; !trickle_until_reported(&unfinished[0]); tries++)
        assert_in_range(tries, 0, 3000);
    assert_int_equal(sides[1].frames, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_stream_is_full_until_its_messages_are_sent, connect_sides, close_sides),
        cmocka_unit_test_setup_teardown(a_connection_holds_only_two_unfinished_frames, connect_sides, close_sides),
        cmocka_unit_test_setup_teardown(the_bytes_of_an_unfinished_frame_are_reported, connect_sides, close_sides),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
