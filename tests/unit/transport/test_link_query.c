/* tests/unit/transport/test_link_query.c - queries on streams between two nodes under virtual time: what becomes of
 * them when the other end is slow, silent or gone, and of connections that are not needed. */
#include "tests/support/gn_cmocka.h"

#include <string.h>

#include "tests/support/quic_pair.h"
#include "transport/link/link_query.h"
#include "transport/link/link_stream.h"

#define BIG 70000U

struct node {
    struct quic_pair *pair;
    struct gn_links *links;
    struct gn_link_queries queries;
    struct gn_link_query *asked; /* the latest */
    unsigned questions, forgotten, answers, failures;
    const struct gn_id *peer; /* who asks */
    bool silent;              /* never answers */
    enum gn_err err;
    size_t len; /* of the latest answer */
};

struct rig {
    struct quic_pair pair;
    struct node nodes[2];
};

static uint8_t big[BIG];

static gn_time_us now_of(void *ctx)
{
    return ((struct node *)ctx)->pair->now;
}

static void nothing(void *ctx) /* quic_pair_run sends what there is */
{
    (void)ctx;
}

static const struct gn_links_driver driver = {.now = now_of, .wake = nothing, .pump = nothing};

static enum gn_err on_asked(void *owner, struct gn_link_query *q, const struct gn_contact *peer, struct gn_slice body)
{
    struct node *n = owner;

    assert_true(gn_id_eq(&peer->id, n->peer));
    n->questions++;
    n->asked = q;
    if (!n->silent) {
        gn_link_query_answer(q, body);
    }
    return GN_OK;
}

static void on_forget(void *owner, struct gn_link_query *q)
{
    struct node *n = owner;

    n->forgotten++;
    n->asked = n->asked == q ? NULL : n->asked;
}

static void on_answered(void *owner, uint64_t txid, const struct gn_contact *peer, struct gn_slice body)
{
    struct node *n = owner;

    (void)txid;
    (void)peer;
    assert_true(body.len <= BIG && memcmp(body.data, big, body.len) == 0);
    n->answers++;
    n->len = body.len;
}

static void on_failed(void *owner, uint64_t txid, enum gn_err err)
{
    struct node *n = owner;

    (void)txid;
    n->failures++;
    n->err = err;
}

static const struct gn_link_queries_ops ops = {
    .asked = on_asked, .forget = on_forget, .answered = on_answered, .failed = on_failed};

static void on_event(struct quic_pair *p, unsigned side, const struct gn_qengine_event *ev)
{
    struct rig *r = p->user;

    gn_links_event(r->nodes[side].links, ev);
}

static void begin_node(struct rig *r, unsigned i)
{
    struct node *n = &r->nodes[i];
    struct gn_links_config config = {.quic = r->pair.side[i].config, .driver = &driver, .ctx = n};

    *n = (struct node){.pair = &r->pair, .peer = n->peer};
    assert_int_equal(gn_links_new(&n->links, &config), GN_OK);
    gn_link_queries_init(&n->queries, n->links, config.quic.alloc, &ops, n);
    r->pair.side[i].q = gn_links_quic(n->links);
    r->nodes[1 - i].peer = gn_qengine_id(r->pair.side[i].q);
    r->pair.side[i].hold = true; /* links consume */
}

static void end_node(struct rig *r, unsigned i)
{
    gn_links_stop(r->nodes[i].links);
    gn_links_free(r->nodes[i].links);
    r->pair.side[i].q = NULL;
}

static void begin(struct rig *r)
{
    for (size_t i = 0; i < sizeof big; i++) {
        big[i] = quic_pair_byte(i);
    }
    quic_pair_init(&r->pair, 7);
    r->pair.user = r;
    r->pair.on_event = on_event;
    begin_node(r, 0);
    begin_node(r, 1);
}

static void end(struct rig *r)
{
    end_node(r, 0);
    end_node(r, 1);
    quic_pair_fini(&r->pair); /* nothing leaks */
}

static void ask(struct rig *r, size_t len)
{
    struct gn_contact to = {.id = *gn_qengine_id(gn_links_quic(r->nodes[1].links)), .addr = r->pair.side[1].addr};

    gn_link_queries_send(&r->nodes[0].queries, 1, &to, gn_slice_of(big, len));
}

/* A driver's turns: between them what has ended is freed, and idle connections are looked for. */
static void go_on(struct rig *r, gn_time_us span)
{
    for (gn_time_us end_at = r->pair.now + span; r->pair.now < end_at;) {
        (void)quic_pair_run(&r->pair, gn_time_min(GN_LINKS_SWEEP, end_at - r->pair.now), NULL);
        for (unsigned i = 0; i < 2; i++) {
            gn_links_rest(r->nodes[i].links);
            gn_links_sweep(r->nodes[i].links);
        }
    }
}

static void a_large_query_and_its_answer_come_whole_over_a_bad_path(void **state)
{
    struct rig r = {0};

    (void)state;
    begin(&r);
    r.pair.loss = 100;
    r.pair.jitter = GN_MS(5);
    ask(&r, BIG);
    go_on(&r, GN_SECONDS(10));
    assert_int_equal(r.nodes[1].questions, 1);
    assert_true(r.nodes[0].answers == 1 && r.nodes[0].len == BIG && r.nodes[0].failures == 0);
    assert_true(r.nodes[1].forgotten == 1 && !r.nodes[1].asked);
    assert_true(r.nodes[0].queries.len[true] == 0 && r.nodes[1].queries.len[false] == 0);
    end(&r);
}

static void a_connection_that_is_not_needed_is_closed_on_both_sides(void **state)
{
    struct rig r = {0};
    struct gn_qengine_counters c;

    (void)state;
    begin(&r);
    ask(&r, 100);
    go_on(&r, GN_LINKS_IDLE - GN_LINKS_SWEEP);
    assert_true(gn_links_len(r.nodes[0].links) == 1 && gn_links_len(r.nodes[1].links) == 1);
    go_on(&r, GN_LINKS_SWEEP * 3U);
    assert_true(gn_links_len(r.nodes[0].links) == 0 && gn_links_len(r.nodes[1].links) == 0);
    gn_links_counters(r.nodes[0].links, &c);
    assert_int_equal(c.broken, 0);
    end(&r);
}

static void a_query_fails_when_the_other_end_crashes(void **state)
{
    struct rig r = {0};
    struct gn_qengine_counters c;

    (void)state;
    begin(&r);
    r.nodes[1].silent = true;
    ask(&r, 100);
    go_on(&r, GN_SECONDS(1));
    assert_int_equal(r.nodes[1].questions, 1);
    end_node(&r, 1);
    begin_node(&r, 1);
    ask(&r, 100); /* on the connection that is no more: a stateless reset tells */
    go_on(&r, GN_SECONDS(2));
    assert_true(r.nodes[0].failures == 2 && r.nodes[0].err == GN_E_CLOSED);
    gn_links_counters(r.nodes[0].links, &c);
    assert_true(c.broken == 1 && c.resets_received == 1);
    ask(&r, 100);
    go_on(&r, GN_SECONDS(2));
    assert_int_equal(r.nodes[0].answers, 1);
    end(&r);
}

/* An overlay does not answer everything: a peer that asks too much hears nothing. */
static void queries_without_an_answer_do_not_pile_up(void **state)
{
    struct rig r = {0};

    (void)state;
    begin(&r);
    r.nodes[1].silent = true;
    for (unsigned i = 0; i < 2U * GN_LINK_QUERIES_MAX; i++) {
        ask(&r, 100);
        go_on(&r, GN_MS(100));
    }
    assert_int_equal(r.nodes[1].questions, 2U * GN_LINK_QUERIES_MAX);
    assert_true(r.nodes[0].queries.len[true] < GN_LINK_QUERIES_MAX / 2U && r.nodes[0].answers == 0);
    r.nodes[1].silent = false;
    ask(&r, 100);
    go_on(&r, GN_SECONDS(1));
    assert_int_equal(r.nodes[0].answers, 1);
    end(&r);
}

static bool hurry(struct rig *r)
{
    struct gn_contact to = {.id = *gn_qengine_id(gn_links_quic(r->nodes[1].links)), .addr = r->pair.side[1].addr};
    return gn_links_hurry(r->nodes[0].links, &to, r->pair.now - GN_SECONDS(1));
}

/* QUIC's own next try would come seconds later. */
static void after_an_outage_a_peer_that_was_heard_is_reached_at_once(void **state)
{
    struct rig r = {0};

    (void)state;
    begin(&r);
    r.pair.loss = 1000;
    ask(&r, 100);
    go_on(&r, GN_SECONDS(8));
    r.pair.loss = 0;
    assert_true(hurry(&r)); /* it was still dialling */
    go_on(&r, GN_SECONDS(1));
    assert_true(r.nodes[0].answers == 1 && r.nodes[0].failures == 0);
    assert_false(hurry(&r)); /* nothing waits */
    r.pair.loss = 1000;
    ask(&r, BIG); /* more than may be on the way */
    go_on(&r, GN_SECONDS(14));
    r.pair.loss = 0;
    assert_true(hurry(&r));
    ask(&r, 100);
    go_on(&r, GN_SECONDS(1));
    assert_true(r.nodes[0].answers == 2 && r.nodes[0].failures == 1);
    end(&r);
}

static void an_idle_connection_that_has_just_sent_is_not_hurried(void **state)
{
    struct rig r = {0};

    (void)state;
    begin(&r);
    ask(&r, 100);
    go_on(&r, GN_SECONDS(3));
    ask(&r, 100);
    go_on(&r, GN_MS(1));
    assert_int_equal(r.nodes[0].answers, 1);
    assert_false(hurry(&r));
    go_on(&r, GN_SECONDS(1));
    assert_true(r.nodes[0].answers == 2 && r.nodes[0].failures == 0);
    end(&r);
}

static void on_closed(void *user, enum gn_err err)
{
    (void)user;
    (void)err;
}

static const struct gn_link_stream_ops stream_ops = {.closed = on_closed};

/* A peer opens more streams than there may be queries and never ends a question on any of them. */
static void endless_questions_keep_no_peer_from_asking(void **state)
{
    struct gn_link_stream *stream = NULL;
    struct rig r = {0};

    (void)state;
    begin(&r);
    end_node(&r, 1);
    r.pair.side[1].config.streams_max = 2U * GN_LINK_QUERIES_MAX;
    begin_node(&r, 1);
    struct gn_contact to = {.id = *gn_qengine_id(gn_links_quic(r.nodes[1].links)), .addr = r.pair.side[1].addr};
    struct gn_contact back = {.id = *gn_qengine_id(gn_links_quic(r.nodes[0].links)), .addr = r.pair.side[0].addr};
    ask(&r, 100);
    go_on(&r, GN_MS(500));
    for (unsigned i = 0; i < GN_LINK_QUERIES_MAX + 10U; i++) {
        assert_int_equal(gn_links_open(r.nodes[0].links, &stream, &to, GN_LINK_QUERY, &stream_ops, NULL), GN_OK);
    }
    go_on(&r, GN_MS(500));
    assert_int_equal(r.nodes[1].queries.len[false], GN_LINK_QUERIES_MAX);
    ask(&r, 100);
    gn_link_queries_send(&r.nodes[1].queries, 1, &back, gn_slice_of(big, 100));
    go_on(&r, GN_MS(500));
    assert_true(r.nodes[0].answers == 2 && r.nodes[1].answers == 1);
    end(&r);
}

static void connect_from(struct gn_links *l, uint64_t conn, uint8_t net)
{
    const struct gn_qengine_event ev = {.type = GN_QENGINE_CONNECTED,
                                        .conn = conn,
                                        .addr = {.family = GN_ADDR_V4, .ip = {100, net, 0, 1}, .port = 4000}};
    gn_links_event(l, &ev);
}

static unsigned guests_of(const struct gn_links *l, uint8_t net)
{
    unsigned n = 0;
    GN_LIST_FOR (at, &l->conns) {
        const struct gn_link_conn *c = GN_CONTAINER_OF(at, struct gn_link_conn, node);
        n += c->inbound && !c->closing && c->peer.addr.ip[1] == net;
    }
    return n;
}

/* Connections as QUIC would report them: two groups of addresses of which one wants everything. */
static void one_host_cannot_have_all_connections(void **state)
{
    struct rig r = {0};

    (void)state;
    begin(&r);
    end_node(&r, 1);
    r.pair.side[1].config.conns_max = 16;
    begin_node(&r, 1);
    struct gn_links *l = r.nodes[1].links;
    for (uint64_t i = 0; i < 20; i++) {
        connect_from(l, 1000 + i, 1);
    }
    assert_int_equal(guests_of(l, 1), 12);
    for (uint64_t i = 0; i < 5; i++) {
        connect_from(l, 2000 + i, 2);
    }
    assert_true(guests_of(l, 1) == 7 && guests_of(l, 2) == 5);
    end(&r);
}

/* What a connection costs must not grow with the square of the others: this test would not end in time. */
static void thousands_of_connections_are_taken_quickly(void **state)
{
    struct rig r = {0};

    (void)state;
    begin(&r);
    end_node(&r, 1);
    r.pair.side[1].config.conns_max = 8000;
    begin_node(&r, 1);
    struct gn_links *l = r.nodes[1].links;
    for (uint64_t i = 0; i < 6200; i++) {
        connect_from(l, 1000 + i, (uint8_t)i);
    }
    assert_int_equal(gn_links_len(l), 6200); /* QUIC has not told the end of those that had to go */
    assert_true(guests_of(l, 0) == 24 && guests_of(l, 255) >= 23);
    end(&r);
}

static size_t largest;

static bool measure(struct quic_pair *p, unsigned from, uint8_t *data, size_t len)
{
    (void)p;
    (void)from;
    (void)data;
    largest = len > largest ? len : largest;
    return true;
}

static void discard(void *user, struct gn_slice data, bool fin)
{
    (void)user;
    (void)data;
    (void)fin;
}

static void *accept_file(void *owner, struct gn_link_stream *stream, const struct gn_contact *peer,
                         const struct gn_link_stream_ops **out)
{
    static const struct gn_link_stream_ops file_ops = {.data = discard, .closed = on_closed};

    (void)stream;
    (void)peer;
    *out = &file_ops;
    return owner;
}

/* The probes for a larger packet cost more than most values. */
static void queries_travel_in_packets_that_every_path_takes(void **state)
{
    struct gn_link_stream *stream = NULL;
    struct rig r = {0};

    (void)state;
    begin(&r);
    struct gn_contact to = {.id = *gn_qengine_id(gn_links_quic(r.nodes[1].links)), .addr = r.pair.side[1].addr};
    struct gn_contact back = {.id = *gn_qengine_id(gn_links_quic(r.nodes[0].links)), .addr = r.pair.side[0].addr};
    gn_links_serve(r.nodes[0].links, GN_LINK_FILE, accept_file, &r);
    r.pair.tap = measure;
    largest = 0;
    ask(&r, BIG);
    go_on(&r, GN_SECONDS(4));
    assert_int_equal(r.nodes[0].answers, 1);
    assert_int_equal(largest, 1200);
    gn_link_queries_send(&r.nodes[1].queries, 1, &back, gn_slice_of(big, BIG)); /* the same connection */
    go_on(&r, GN_SECONDS(4));
    assert_true(r.nodes[1].answers == 1 && largest == 1200 && gn_links_len(r.nodes[0].links) == 1);
    /* files get one of their own, whichever side asks, and queries take either */
    assert_int_equal(gn_links_open(r.nodes[1].links, &stream, &back, GN_LINK_FILE, &stream_ops, NULL), GN_OK);
    assert_int_equal(gn_link_write(stream, gn_slice_of(big, BIG), false), GN_OK); /* stream data probes the path */
    go_on(&r, GN_SECONDS(4));
    assert_true(largest > 1400 && gn_links_len(r.nodes[0].links) == 2);
    assert_int_equal(gn_links_open(r.nodes[0].links, &stream, &to, GN_LINK_FILE, &stream_ops, NULL), GN_OK);
    ask(&r, 100);
    go_on(&r, GN_SECONDS(1));
    assert_true(r.nodes[0].answers == 2 && gn_links_len(r.nodes[0].links) == 2);
    end(&r);
}

static void lost_packets_are_counted_where_it_was_asked_for(void **state)
{
    struct gn_qengine_counters c;

    (void)state;
    for (unsigned counts = 0; counts < 2; counts++) {
        struct rig r = {0};
        begin(&r);
        end_node(&r, 0);
        r.pair.side[0].config.count_lost = counts != 0;
        begin_node(&r, 0);
        r.pair.loss = 200;
        ask(&r, BIG);
        go_on(&r, GN_SECONDS(20));
        gn_links_counters(r.nodes[0].links, &c);
        assert_true(counts ? c.packets_lost > 3 && c.packets_lost < c.packets_out : c.packets_lost == 0);
        end(&r);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_large_query_and_its_answer_come_whole_over_a_bad_path),
        cmocka_unit_test(a_connection_that_is_not_needed_is_closed_on_both_sides),
        cmocka_unit_test(a_query_fails_when_the_other_end_crashes),
        cmocka_unit_test(queries_without_an_answer_do_not_pile_up),
        cmocka_unit_test(after_an_outage_a_peer_that_was_heard_is_reached_at_once),
        cmocka_unit_test(an_idle_connection_that_has_just_sent_is_not_hurried),
        cmocka_unit_test(endless_questions_keep_no_peer_from_asking),
        cmocka_unit_test(one_host_cannot_have_all_connections),
        cmocka_unit_test(thousands_of_connections_are_taken_quickly),
        cmocka_unit_test(queries_travel_in_packets_that_every_path_takes),
        cmocka_unit_test(lost_packets_are_counted_where_it_was_asked_for),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
