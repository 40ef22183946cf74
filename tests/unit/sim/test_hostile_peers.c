/* tests/unit/sim/test_hostile_peers.c - peers that break the protocols of relays, hole punching and queries. */
#include <string.h>

#include "base/check.h"
#include "sim/models/traversal/lab.h"
#include "sim/testbed/nat.h"
#include "tests/support/failing_alloc.h"
#include "tests/support/gn_cmocka.h"
#include "tests/support/raw_stream.h"
#include "transport/link/link_query.h"
#include "transport/nat/relay/circuits.h"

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
    static struct gn_lab_fetch fetch;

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

static struct gn_contact contact_of(uint32_t node)
{
    return (struct gn_contact){
        .id = *gn_qengine_id(gn_links_quic(gn_lab_links(lab, node))),
        .addr = {.family = GN_ADDR_V4, .ip = {(uint8_t)(20U + node), 0, (uint8_t)node, 7}, .port = GN_NAT_PORT}};
}

/* Opens `count` streams, of which each carries `request`. */
static void open_streams(uint32_t from, uint32_t to, enum gn_link_kind kind, struct gn_slice request, size_t count)
{
    const struct gn_contact peer = contact_of(to);

    for (size_t i = 0; i < count; i++) {
        raw_stream_open(&streams[streams_len], gn_lab_links(lab, from), &peer, kind, request);
        streams[streams_len++].is_deaf = true;
        if (i == 0)
            run(GN_SECONDS(1));
    }
}

static void expect_fetch(uint32_t caller, uint32_t peer)
{
    static struct gn_lab_fetch fetch;

    assert_int_equal(gn_lab_fetch(lab, &fetch, caller, peer, 1000), GN_OK);
    run(GN_SECONDS(5));
    assert_true(fetch.done_at > 0);
}

static void unread_replies_of_a_relay_cost_little_memory(void **state)
{
    uint8_t requests[32768] = {0};

    (void)state;
    const uint32_t relay = start("none"), attacker = start("symmetric"), a = start("symmetric"), b = start("symmetric");

    for (size_t i = 0; i < sizeof requests; i += 2)
        requests[i] = GN_RELAY_RESERVE;
    raw_stream_limit_windows(gn_lab_links(lab, attacker), 16);
    run(GN_SECONDS(2));
    const uint64_t before = memory.bytes;

    open_streams(attacker, relay, GN_LINK_RELAY, gn_slice_of(requests, sizeof requests), 48);
    run(GN_SECONDS(10));
    assert_in_range(memory.bytes, 0, before + (UINT64_C(2) << 20));
    expect_fetch(a, b);
}

static void one_relay_cannot_fill_the_circuits_of_its_client(void **state)
{
    struct gn_relay_frame frame = {
        .type = GN_RELAY_RESERVED, .seconds = 600, .addr = {.family = GN_ADDR_V4, .ip = {9, 9, 9, 9}, .port = 9}};
    uint8_t bytes[GN_RELAY_FRAME_MAX];

    (void)state;
    (void)start("none");
    take_over(start("none"), GN_LINK_RELAY);
    const uint32_t client = start("symmetric");

    run(GN_SECONDS(2));
    const struct raw_stream *reservation = streams;

    while (!gn_id_eq(&gn_link_peer(reservation->link)->id, gn_qengine_id(gn_links_quic(gn_lab_links(lab, client)))))
        reservation++;
    for (; frame.token <= UINT64_C(2) * GN_CIRCUITS_MAX; frame.token++, frame.type = GN_RELAY_INCOMING)
        assert_int_equal(
            gn_link_write(reservation->link, gn_slice_of(bytes, gn_relay_frame_write(bytes, &frame)), false), GN_OK);
    const uint32_t caller = start("symmetric");

    run(GN_SECONDS(2));
    expect_fetch(caller, client);
    expect_fetch(client, caller);
}

static unsigned answered, failed;

/* Like the DHT, this handler ignores an empty query. */
static enum gn_err answer_query(void *owner, struct gn_link_query *q, const struct gn_contact *peer,
                                struct gn_slice body)
{
    (void)owner, (void)peer;
    if (body.len > 0)
        gn_link_query_answer(q, body);
    return GN_OK;
}

static void forget_query(void *owner, struct gn_link_query *q)
{
    (void)owner, (void)q;
}

static void count_answer(void *owner, uint64_t txid, const struct gn_contact *peer, struct gn_slice body)
{
    (void)owner, (void)txid, (void)peer, (void)body;
    answered++;
}

static void count_failure(void *owner, uint64_t txid, enum gn_err err)
{
    (void)owner, (void)txid, (void)err;
    failed++;
}

/* The attacker's queries are complete, or else they never end and are renewed while the honest queries arrive. */
static void check_queries_beside_attacker(bool is_complete)
{
    static const struct gn_link_queries_ops ops = {
        .asked = answer_query, .forget = forget_query, .answered = count_answer, .failed = count_failure};
    static const uint8_t value[GN_LINK_QUERY_BODY_MAX];
    static struct gn_link_queries queries[2];
    const uint32_t server = start("none"), honest = start("none"), attacker = start("none");
    const struct gn_contact contact = contact_of(server);

    answered = failed = 0;
    gn_link_queries_init(&queries[0], gn_lab_links(lab, server), &memory.alloc, &ops, NULL);
    gn_link_queries_init(&queries[1], gn_lab_links(lab, honest), &memory.alloc, &ops, NULL);
    open_streams(attacker, server, GN_LINK_QUERY, gn_slice_of(NULL, 0), GN_LINK_QUERIES_MAX);
    for (size_t i = 0; is_complete && i < streams_len; i++)
        assert_int_equal(gn_link_write(streams[i].link, gn_slice_of(NULL, 0), true), GN_OK);
    run(GN_SECONDS(1));
    for (uint64_t txid = 0; txid < 20; txid++)
        gn_link_queries_send(&queries[1], txid, &contact, gn_slice_of(value, sizeof value));
    for (unsigned round = 0; round < 200; round++) {
        run(GN_MS(10));
        for (size_t i = 0; !is_complete && i < streams_len; i++)
            if (streams[i].is_closed)
                raw_stream_open(&streams[i], gn_lab_links(lab, attacker), &contact, GN_LINK_QUERY,
                                gn_slice_of(NULL, 0));
    }
    assert_int_equal(failed, 0);
    assert_int_equal(answered, 20);
}

static void empty_queries_do_not_block_another_subnet(void **state)
{
    (void)state;
    check_queries_beside_attacker(true);
}

static void unfinished_queries_do_not_displace_those_of_another_subnet(void **state)
{
    (void)state;
    check_queries_beside_attacker(false);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)
        TEST(an_unread_punch_request_ends_with_its_attempt),
        TEST(unread_replies_of_a_relay_cost_little_memory),
        TEST(one_relay_cannot_fill_the_circuits_of_its_client),
        TEST(empty_queries_do_not_block_another_subnet),
        TEST(unfinished_queries_do_not_displace_those_of_another_subnet),
#undef TEST
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
