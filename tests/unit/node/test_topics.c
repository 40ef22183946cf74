/* tests/unit/node/test_topics.c - the streams that carry topics, met by a peer that is in none of them. */
#include "tests/support/gn_cmocka.h"

#include "node/topics/topics.h"
#include "overlay/gossip/frame.h"
#include "overlay/sodium_crypto.h"
#include "tests/support/files_world.h"

#define PINGS 500U
#define FRAME 15U /* bytes of a PING or PONG with its length */

static struct world w;

/* What the node has opened to us, and we have not ended. */
static struct gn_link_stream *held;
static size_t opened, answered;

static void on_answers(void *user, struct gn_slice data, bool fin)
{
    (void)user;
    (void)fin;
    answered += data.len;
    gn_link_consume(held, data.len);
}

static void on_held_closed(void *user, enum gn_err err)
{
    (void)user;
    (void)err;
}

static void *on_accept(void *owner, struct gn_link_stream *stream, const struct gn_contact *peer,
                       const struct gn_link_stream_ops **ops)
{
    static const struct gn_link_stream_ops held_ops = {.data = on_answers, .closed = on_held_closed};
    (void)peer;
    held = stream;
    opened++;
    *ops = &held_ops;
    return owner;
}

static void on_closed(void *user, enum gn_err err)
{
    assert_int_equal(err, GN_OK);
    *(bool *)user = true;
}

static bool all_are_answered(void *data)
{
    (void)data;
    return answered == (size_t)PINGS * FRAME;
}

static void a_stranger_that_ends_no_stream_is_answered_on_one(void **state)
{
    static const struct gn_link_stream_ops ops = {.closed = on_closed};
    struct gn_log log = {0};
    struct gn_crypto crypto;
    struct gn_sodium_identity identity;
    struct gn_topics *topics = NULL;
    struct gn_link_stream *stream = NULL;
    struct gn_addr listen[2];
    uint8_t seed[32] = {1}, pings[PINGS * FRAME];
    bool closed = false;
    (void)state;
    world_start(&w);
    for (unsigned i = 0; i < 2; i++)
        assert_int_equal(world_node_start(&w, i, false), GN_OK);
    gn_sodium_crypto_identity(&identity, seed);
    gn_sodium_crypto_init(&crypto, &identity);
    struct gn_topics_config config = {
        .loop = &w.loop, .host = w.nodes[0].host, .alloc = gn_alloc_default(), .log = &log, .crypto = &crypto};
    assert_int_equal(gn_topics_new(&topics, &config), GN_OK);
    struct gn_links *links = gn_host_links(w.nodes[1].host);
    gn_links_serve(links, GN_LINK_GOSSIP, on_accept, &w);

    struct gn_gossip_frame ping = {.type = GN_GOSSIP_PING, .nonce = 1};
    for (size_t i = 0; i < sizeof pings; i += FRAME) {
        gn_store_u16(pings + i, FRAME - 2U);
        assert_int_equal(gn_gossip_frame_write(pings + i + 2U, FRAME - 2U, &ping), FRAME - 2U);
    }
    assert_int_equal(gn_host_listen(w.nodes[0].host, listen), 1);
    struct gn_contact node = {.id = *gn_host_id(w.nodes[0].host), .addr = listen[0]};
    assert_int_equal(gn_links_open(links, &stream, &node, GN_LINK_GOSSIP, &ops, &closed), GN_OK);
    assert_int_equal(gn_link_write(stream, gn_slice_of(pings, sizeof pings), true), GN_OK);
    assert_true(world_run(&w, &closed)); /* the node has read them all */
    while (answered == 0)
        world_run_for(&w, 1);
    assert_int_equal(opened, 1);

    assert_int_equal(gn_link_write(held, gn_slice_of(NULL, 0), true), GN_OK);
    assert_true(world_run_until(&w, all_are_answered, NULL)); /* what had to wait comes together */
    assert_int_equal(opened, 2);
    gn_topics_close(topics);
    world_end(&w);
}

static void only_connected_members_of_a_slow_topic_skip_most_announcements(void **state)
{
    struct gn_rng rng;
    unsigned listed = 0;
    (void)state;
    gn_rng_init_test(&rng, 1, 0);
    for (unsigned member = 0; member < 1000; member++) {
        assert_false(gn_topics_skips_announcement(GN_GOSSIP_PACE_QUIET, 3, &rng));
        assert_false(gn_topics_skips_announcement(GN_GOSSIP_PACE_SLOW, 0, &rng));
        listed += !gn_topics_skips_announcement(GN_GOSSIP_PACE_SLOW, 3, &rng);
    }
    assert_in_range(listed, 90, 160);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_stranger_that_ends_no_stream_is_answered_on_one),
        cmocka_unit_test(only_connected_members_of_a_slow_topic_skip_most_announcements)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
