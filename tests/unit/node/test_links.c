/* tests/unit/node/test_links.c - streams between two nodes on loopback: their bytes, their ends, their limits. */
#include <stdlib.h>
#include <string.h>

#include "tests/support/failing_alloc.h"
#include "tests/support/files_world.h"
#include "tests/support/gn_cmocka.h"
#include "transport/link/link_stream.h"

/* One end of a stream, and what it has heard. */
struct end {
    struct gn_link_stream *stream;
    uint8_t *bytes;
    size_t len;
    bool fin, closed, echo, hold, aborts;
    unsigned writables, closings;
    enum gn_err err;
    struct gn_contact peer; /* as its stream had it at the end */
    bool calls;             /* it is in the middle of a call of its own */
    struct end *next;       /* of the ends that were accepted */
};

static struct world w;
static struct end *accepted;
static bool refuse, accept_holds;

/* Passes packets on between two nodes, until it is cut. */
struct relay {
    uv_udp_t udp;
    struct sockaddr_in ends[2];
    bool cut;
    char bytes[65536];
};
static struct relay relay;

static void on_data(void *user, struct gn_slice data, bool fin)
{
    struct end *e = user;
    assert_false(e->fin || e->closed);
    if (data.len > 0) {
        e->bytes = realloc(e->bytes, e->len + data.len);
        assert_non_null(e->bytes);
        memcpy(e->bytes + e->len, data.data, data.len);
        e->len += data.len;
    }
    e->fin = fin;
    if (!e->hold)
        gn_link_consume(e->stream, data.len);
    e->calls = true;
    if (e->aborts)
        gn_link_abort(e->stream, GN_LINK_BUSY);
    else if (e->echo)
        assert_int_equal(gn_link_write(e->stream, data, fin), GN_OK);
    e->calls = false;
}

static void on_writable(void *user)
{
    ((struct end *)user)->writables++;
}

static void on_closed(void *user, enum gn_err err)
{
    struct end *e = user;
    assert_false(e->calls);
    e->closed = true;
    e->closings++;
    e->err = err;
    e->peer = *gn_link_peer(e->stream);
}

static const struct gn_link_stream_ops ops = {.data = on_data, .writable = on_writable, .closed = on_closed};

static void *on_accept(void *owner, struct gn_link_stream *stream, const struct gn_contact *peer,
                       const struct gn_link_stream_ops **out)
{
    (void)owner;
    assert_true(gn_id_eq(&peer->id, gn_host_id(w.nodes[0].host)));
    if (refuse)
        return NULL;
    struct end *e = calloc(1, sizeof *e);
    assert_non_null(e);
    e->stream = stream;
    e->echo = !accept_holds;
    e->hold = accept_holds;
    e->next = accepted;
    accepted = e;
    *out = &ops;
    return e;
}

static struct gn_links *links(unsigned i)
{
    return gn_host_links(w.nodes[i].host);
}

static struct gn_contact contact(unsigned i)
{
    struct gn_addr listen[2];
    assert_int_equal(gn_host_listen(w.nodes[i].host, listen), 1);
    return (struct gn_contact){.id = *gn_host_id(w.nodes[i].host), .addr = listen[0]};
}

static int start(void **state)
{
    (void)state;
    world_start(&w);
    refuse = accept_holds = false;
    for (unsigned i = 0; i < 2; i++)
        assert_int_equal(world_node_start(&w, i, false), GN_OK);
    gn_links_serve(links(1), GN_LINK_FILE, on_accept, NULL);
    return 0;
}

static int finish(void **state)
{
    (void)state;
    if (relay.udp.data)
        uv_close((uv_handle_t *)&relay.udp, NULL);
    relay.udp.data = NULL;
    world_end(&w);
    while (accepted) {
        struct end *next = accepted->next;
        assert_int_equal(accepted->closings, 1); /* whatever happened, each hears its end once */
        free(accepted->bytes);
        free(accepted);
        accepted = next;
    }
    return 0;
}

static void open_to(struct end *e, unsigned node)
{
    struct gn_contact peer = contact(node);
    assert_int_equal(gn_links_open(links(0), &e->stream, &peer, GN_LINK_FILE, &ops, e), GN_OK);
}

/* ---- what it does ---- */

static void bytes_go_both_ways_and_both_sides_hear_a_good_end(void **state)
{
    struct end e = {0}, second = {0};
    static uint8_t text[60000];
    (void)state;
    for (size_t i = 0; i < sizeof text; i++)
        text[i] = (uint8_t)(i * 7U);
    open_to(&e, 1);
    assert_false(gn_link_stands(e.stream));
    assert_int_equal(gn_links_len(links(0)), 1);
    assert_int_equal(gn_link_write(e.stream, gn_slice_of(text, sizeof text), true), GN_OK); /* before the handshake */
    assert_true(world_run(&w, &e.closed));
    assert_true(e.err == GN_OK && e.fin && e.len == sizeof text && e.closings == 1);
    assert_memory_equal(e.bytes, text, sizeof text);
    assert_int_equal(e.writables, 1); /* it waited, then it stood */
    assert_true(gn_links_connected(links(0), gn_host_id(w.nodes[1].host)));
    assert_true(world_run(&w, &accepted->closed));
    assert_int_equal(accepted->err, GN_OK);

    open_to(&second, 1); /* shares the connection, and stands at once */
    assert_true(gn_link_stands(second.stream));
    assert_int_equal(gn_links_len(links(0)), 1);
    assert_true(gn_id_eq(&gn_link_peer(second.stream)->id, gn_host_id(w.nodes[1].host)));
    assert_int_equal(gn_link_write(second.stream, gn_slice_of(NULL, 0), true), GN_OK);
    assert_true(world_run(&w, &second.closed));
    assert_true(second.err == GN_OK && second.len == 0 && second.fin);
    struct gn_qengine_counters counters;
    gn_links_counters(links(0), &counters);
    assert_true(counters.packets_in > 0);
    free(e.bytes);
}

static void an_abort_is_heard_on_both_sides_and_only_once(void **state)
{
    struct end mine = {0}, theirs = {0};
    (void)state;
    open_to(&mine, 1);
    assert_false(gn_link_is_over(mine.stream));
    gn_link_abort(mine.stream, GN_LINK_DONE); /* before it stood: no other module ever hears of it */
    gn_link_abort(mine.stream, GN_LINK_DONE);
    assert_true(gn_link_is_over(mine.stream));
    assert_int_equal(mine.closings, 0); /* the owner is in the middle of something: it hears later */
    assert_int_equal(gn_link_write(mine.stream, gn_slice_str("x"), false), GN_E_CLOSED);
    struct gn_link_lend lend = {0};
    assert_int_equal(gn_link_lend(mine.stream, gn_slice_str("x"), &lend), GN_E_CLOSED);
    gn_link_consume(mine.stream, 5);
    assert_false(gn_link_stands(mine.stream));
    assert_true(world_run(&w, &mine.closed));
    assert_true(mine.closings == 1 && mine.err == GN_E_CANCELLED);

    accept_holds = true;
    open_to(&theirs, 1);
    assert_int_equal(gn_link_write(theirs.stream, gn_slice_str("hello"), false), GN_OK);
    world_run_for(&w, 1);
    while (!accepted)
        world_run_for(&w, 1);
    gn_link_abort(accepted->stream, GN_LINK_INTERNAL);
    assert_int_equal(accepted->closings, 0);
    assert_true(world_run(&w, &theirs.closed));
    assert_true(theirs.err == GN_E_REFUSED && theirs.closings == 1);
    assert_true(accepted->closings == 1 && accepted->err == GN_E_CANCELLED);
}

static void an_owner_that_drops_a_stream_hears_nothing_more_of_it(void **state)
{
    struct end standing = {0}, aborted = {0};
    (void)state;
    accept_holds = true;
    open_to(&standing, 1);
    open_to(&aborted, 1);
    assert_int_equal(gn_link_write(standing.stream, gn_slice_str("hello"), false), GN_OK);
    while (!accepted)
        world_run_for(&w, 1);
    gn_link_abort(aborted.stream, GN_LINK_DONE);
    gn_link_drop(aborted.stream, GN_LINK_DONE);
    gn_link_drop(standing.stream, GN_LINK_DONE);
    assert_true(world_run(&w, &accepted->closed));
    assert_int_equal(accepted->err, GN_E_REFUSED);
    assert_int_equal(standing.closings + aborted.closings, 0);
}

static void an_owner_may_abort_while_it_is_called(void **state)
{
    struct end e = {.aborts = true};
    (void)state;
    open_to(&e, 1);
    assert_int_equal(gn_link_write(e.stream, gn_slice_str("echo me"), false), GN_OK);
    assert_true(world_run(&w, &e.closed));
    assert_true(e.err == GN_E_CANCELLED && e.closings == 1 && e.len > 0);
    assert_true(world_run(&w, &accepted->closed));
    assert_int_equal(accepted->err, GN_E_REFUSED);
    free(e.bytes);
}

/* ---- what it refuses ---- */

static void a_stream_for_a_missing_service_is_refused(void **state)
{
    struct end none = {0}, unwanted = {0}, never = {0};
    struct gn_contact peer = contact(1);
    (void)state;
    gn_links_serve(links(1), GN_LINK_FILE, NULL, NULL);
    open_to(&none, 1);
    assert_true(world_run(&w, &none.closed));
    assert_int_equal(none.err, GN_E_REFUSED);
    gn_links_serve(links(1), GN_LINK_FILE, on_accept, NULL);
    refuse = true;
    open_to(&unwanted, 1);
    assert_true(world_run(&w, &unwanted.closed));
    assert_int_equal(unwanted.err, GN_E_REFUSED);
    refuse = false;
    /* a kind from the future */
    assert_int_equal(gn_links_open(links(0), &never.stream, &peer, (enum gn_link_kind)77, &ops, &never), GN_OK);
    assert_true(world_run(&w, &never.closed));
    assert_int_equal(never.err, GN_E_REFUSED);
    assert_null(accepted);
    assert_true(gn_links_connected(links(0), &peer.id)); /* the connection is none the worse */
}

static void a_peer_with_another_id_or_no_address_is_not_connected(void **state)
{
    struct end wrong = {0}, nowhere = {0};
    struct gn_contact peer = contact(1);
    (void)state;
    peer.addr.family = GN_ADDR_NONE;
    assert_int_equal(gn_links_open(links(0), &nowhere.stream, &peer, GN_LINK_FILE, &ops, &nowhere), GN_E_UNREACHABLE);
    assert_null(nowhere.stream);
    peer = contact(1);
    peer.id.b[5] ^= 1U;
    assert_int_equal(gn_links_open(links(0), &wrong.stream, &peer, GN_LINK_FILE, &ops, &wrong), GN_OK);
    assert_true(world_run(&w, &wrong.closed));
    assert_true(wrong.err != GN_OK && wrong.err != GN_E_CANCELLED && wrong.len == 0 && wrong.writables == 0);
    assert_false(gn_links_connected(links(0), &peer.id));
    assert_int_equal(nowhere.closings, 0);
    assert_null(accepted);
}

static void what_waits_for_the_handshake_is_bounded_and_all_of_it_goes(void **state)
{
    static struct end ends[GN_LINKS_WAITING_MAX];
    static uint8_t big[GN_LINK_EARLY_MAX];
    struct end more = {0};
    struct gn_contact peer = contact(1);
    (void)state;
    memset(ends, 0, sizeof ends);
    for (size_t i = 0; i < GN_LINKS_WAITING_MAX; i++) {
        open_to(&ends[i], 1);
        if (i > 0)
            assert_int_equal(gn_link_write(ends[i].stream, gn_slice_of(&i, 1), true), GN_OK);
    }
    assert_int_equal(gn_links_open(links(0), &more.stream, &peer, GN_LINK_FILE, &ops, &more), GN_E_FULL);
    assert_null(more.stream);
    /* the kind byte counts: one byte less than the limit still fits */
    assert_int_equal(gn_link_write(ends[0].stream, gn_slice_of(big, sizeof big), true), GN_E_FULL);
    assert_int_equal(gn_link_write(ends[0].stream, gn_slice_of(big, sizeof big - 1), true), GN_OK);
    assert_int_equal(gn_link_write(ends[0].stream, gn_slice_of(big, 1), true), GN_E_FULL);
    for (size_t i = 0; i < GN_LINKS_WAITING_MAX; i++) {
        assert_true(world_run(&w, &ends[i].closed));
        assert_int_equal(ends[i].err, GN_OK);
        assert_int_equal(ends[i].len, i > 0 ? 1 : sizeof big - 1);
        free(ends[i].bytes);
    }
    assert_int_equal(more.closings, 0);
}

static void a_peer_that_ends_no_stream_makes_only_so_many_wait(void **state)
{
    enum { OPEN = 256 }; /* that a peer allows */
    static struct end ends[OPEN + GN_LINKS_WAITING_MAX];
    struct end more = {0};
    struct gn_contact peer = contact(1);
    (void)state;
    memset(ends, 0, sizeof ends);
    accept_holds = true;
    open_to(&ends[0], 1);
    while (!gn_link_stands(ends[0].stream))
        world_run_for(&w, 1);
    for (size_t i = 1; i < GN_ARRAY_LEN(ends); i++) {
        open_to(&ends[i], 1);
        assert_true(gn_link_stands(ends[i].stream) == (i < OPEN));
    }
    assert_int_equal(gn_links_open(links(0), &more.stream, &peer, GN_LINK_FILE, &ops, &more), GN_E_FULL);
    assert_null(more.stream);
    gn_link_abort(ends[OPEN].stream, GN_LINK_DONE);
    open_to(&more, 1); /* in its place */
    world_node_stop(&w, 0);
    assert_int_equal(more.closings, 1);
}

/* ---- a peer that was lost, and is back ---- */

static void on_alloc(uv_handle_t *handle, size_t size, uv_buf_t *buf)
{
    struct relay *r = handle->data;
    (void)size;
    *buf = uv_buf_init(r->bytes, sizeof r->bytes);
}

static void on_packet(uv_udp_t *udp, ssize_t len, const uv_buf_t *buf, const struct sockaddr *from, unsigned flags)
{
    struct relay *r = udp->data;
    (void)flags;
    if (!from || len <= 0 || r->cut)
        return;
    const bool of_first = ((const struct sockaddr_in *)(const void *)from)->sin_port == r->ends[0].sin_port;
    const uv_buf_t out = uv_buf_init(buf->base, (unsigned)len);
    (void)uv_udp_try_send(udp, &out, 1, (const struct sockaddr *)&r->ends[of_first]);
}

static struct gn_contact relay_start(unsigned first, unsigned second)
{
    struct relay *r = &relay;
    const unsigned nodes[2] = {first, second};
    struct sockaddr_in here;
    int len = sizeof here;
    memset(r, 0, sizeof *r);
    for (unsigned i = 0; i < 2; i++)
        assert_int_equal(uv_ip4_addr("127.0.0.1", contact(nodes[i]).addr.port, &r->ends[i]), 0);
    assert_int_equal(uv_ip4_addr("127.0.0.1", 0, &here), 0);
    assert_int_equal(uv_udp_init(&w.loop, &r->udp), 0);
    r->udp.data = r;
    assert_int_equal(uv_udp_bind(&r->udp, (const struct sockaddr *)&here, 0), 0);
    assert_int_equal(uv_udp_getsockname(&r->udp, (struct sockaddr *)&here, &len), 0);
    assert_int_equal(uv_udp_recv_start(&r->udp, on_alloc, on_packet), 0);
    struct gn_contact at = contact(second);
    at.addr.port = ntohs(here.sin_port);
    return at;
}

/* What it wants there is refused; the connection stands. */
static void connect_back(struct end *e)
{
    struct gn_contact first = contact(0);
    assert_int_equal(gn_links_open(links(1), &e->stream, &first, GN_LINK_SPACE, &ops, e), GN_OK);
    assert_true(world_run(&w, &e->closed));
    assert_int_equal(e->err, GN_E_REFUSED);
}

static void a_stream_to_an_address_that_is_silent_goes_on_when_the_peer_connects(void **state)
{
    struct end waiting = {0}, back = {0};
    struct gn_contact moved = relay_start(0, 1);
    (void)state;
    relay.cut = true;
    assert_int_equal(gn_links_open(links(0), &waiting.stream, &moved, GN_LINK_FILE, &ops, &waiting), GN_OK);
    assert_int_equal(gn_link_write(waiting.stream, gn_slice_str("are you there?"), true), GN_OK);
    world_run_for(&w, 100);
    assert_int_equal(waiting.writables, 0);
    connect_back(&back);
    assert_true(world_run(&w, &waiting.closed));
    assert_int_equal(waiting.err, GN_OK);
    assert_int_equal(waiting.len, 14);
    assert_int_equal(waiting.peer.addr.port, contact(1).addr.port);
    free(waiting.bytes);
}

static void a_peer_that_connects_anew_is_reached_there_and_its_dead_connection_is_given_up_soon(void **state)
{
    struct end before = {0}, back = {0}, after = {0};
    struct gn_contact there = relay_start(0, 1);
    (void)state;
    assert_int_equal(gn_links_open(links(0), &before.stream, &there, GN_LINK_FILE, &ops, &before), GN_OK);
    assert_int_equal(gn_link_write(before.stream, gn_slice_str("x"), false), GN_OK);
    while (before.len == 0)
        world_run_for(&w, 1);
    relay.cut = true; /* its goodbye is not heard, as if it had crashed */
    world_node_stop(&w, 1);
    assert_int_equal(world_node_start(&w, 1, false), GN_OK);
    gn_links_serve(links(1), GN_LINK_FILE, on_accept, NULL);
    connect_back(&back);
    open_to(&after, 1);
    assert_false(gn_link_is_beside(after.stream, before.stream));
    assert_int_equal(gn_link_write(after.stream, gn_slice_str("y"), true), GN_OK);
    assert_true(world_run(&w, &after.closed));
    assert_true(after.err == GN_OK && after.len == 1 && !before.closed);

    const uint64_t cut_at = uv_hrtime();
    assert_true(world_run(&w, &before.closed));
    assert_int_equal(before.err, GN_E_TIMEOUT);
    assert_true(uv_hrtime() - cut_at < UINT64_C(15000000000)); /* QUIC alone would wait for 30 s */
    free(before.bytes);
    free(after.bytes);
}

static void a_peer_that_connects_twice_and_lives_loses_nothing(void **state)
{
    struct end before = {0}, back = {0};
    struct gn_contact there = relay_start(0, 1);
    (void)state;
    assert_int_equal(gn_links_open(links(0), &before.stream, &there, GN_LINK_FILE, &ops, &before), GN_OK);
    assert_int_equal(gn_link_write(before.stream, gn_slice_str("x"), false), GN_OK);
    while (before.len == 0)
        world_run_for(&w, 1);
    connect_back(&back);
    world_run_for(&w, 3500); /* longer than one may be silent that is doubted */
    gn_links_sweep(links(0));
    assert_false(before.closed);
    assert_int_equal(gn_link_write(before.stream, gn_slice_str("y"), true), GN_OK);
    assert_true(world_run(&w, &before.closed));
    assert_true(before.err == GN_OK && before.len == 2);
    free(before.bytes);
}

/* ---- how it ends ---- */

static void draining_links_say_goodbye_and_dial_no_peer(void **state)
{
    struct end e = {0}, late = {0};
    struct gn_contact peer = contact(1);
    (void)state;
    accept_holds = true;
    open_to(&e, 1);
    assert_int_equal(gn_link_write(e.stream, gn_slice_str("x"), false), GN_OK);
    while (!accepted)
        world_run_for(&w, 1);
    gn_links_drain(links(0));
    gn_links_drain(links(0));
    assert_int_equal(gn_links_open(links(0), &late.stream, &peer, GN_LINK_FILE, &ops, &late), GN_E_CLOSED);
    assert_true(world_run(&w, &accepted->closed));
    assert_true(accepted->err == GN_E_CLOSED || accepted->err == GN_E_REFUSED);
    world_node_stop(&w, 0);
    assert_int_equal(e.closings, 1);
    assert_true(e.err != GN_OK);
}

static void a_node_that_is_closed_ends_its_streams_at_once(void **state)
{
    struct end standing = {0}, waiting = {0};
    struct gn_contact gone = contact(1);
    (void)state;
    accept_holds = true;
    open_to(&standing, 1);
    assert_int_equal(gn_link_write(standing.stream, gn_slice_str("x"), false), GN_OK);
    while (!accepted)
        world_run_for(&w, 1);
    gone.id.b[0] ^= 1U; /* its handshake never ends well */
    assert_int_equal(gn_links_open(links(0), &waiting.stream, &gone, GN_LINK_FILE, &ops, &waiting), GN_OK);
    world_node_stop(&w, 0);
    assert_true(standing.closings == 1 && waiting.closings == 1);
    assert_int_equal(waiting.err, GN_E_CANCELLED);
    assert_true(world_run(&w, &accepted->closed));
    assert_int_equal(accepted->err, GN_E_CLOSED);
}

/* ---- without memory ---- */

static void without_memory_at_any_one_moment_streams_fail_and_nothing_leaks(void **state)
{
    static struct gn_failing_alloc failing;
    uint64_t began = 0, n = 0;
    (void)state;
    world_node_stop(&w, 0);
    w.host_alloc = &failing.alloc;
    gn_failing_alloc_init(&failing, 0);
    assert_int_equal(world_node_start(&w, 0, false), GN_OK);
    began = failing.calls; /* what a start takes is test_host's affair */
    world_node_stop(&w, 0);
    for (n = began + 1; n < began + 2000; n++) {
        struct end e = {0};
        struct gn_contact peer = contact(1);
        gn_failing_alloc_init(&failing, 0);
        assert_int_equal(world_node_start(&w, 0, false), GN_OK);
        failing.fail_at = n;
        enum gn_err err = gn_links_open(links(0), &e.stream, &peer, GN_LINK_FILE, &ops, &e);
        if (!err) {
            err = gn_link_write(e.stream, gn_slice_str("some bytes"), true);
            if (err)
                gn_link_abort(e.stream, GN_LINK_INTERNAL);
            assert_true(world_run(&w, &e.closed));
            err = e.err;
        }
        assert_true(err == GN_OK ? e.len == 10 : failing.failed > 0);
        bool failed = failing.failed > 0;
        world_node_stop(&w, 0);
        assert_int_equal(failing.live, 0);
        assert_int_equal(e.closings, e.stream ? 1 : 0);
        free(e.bytes);
        if (!failed)
            break;
    }
    assert_in_range(n, began + 5, began + 1500); /* some failed; at last none was left to fail */
    w.host_alloc = NULL;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
#define TEST(name) cmocka_unit_test_setup_teardown(name, start, finish)
        TEST(bytes_go_both_ways_and_both_sides_hear_a_good_end),
        TEST(an_abort_is_heard_on_both_sides_and_only_once),
        TEST(an_owner_that_drops_a_stream_hears_nothing_more_of_it),
        TEST(an_owner_may_abort_while_it_is_called),
        TEST(a_stream_for_a_missing_service_is_refused),
        TEST(a_peer_with_another_id_or_no_address_is_not_connected),
        TEST(what_waits_for_the_handshake_is_bounded_and_all_of_it_goes),
        TEST(a_peer_that_ends_no_stream_makes_only_so_many_wait),
        TEST(a_stream_to_an_address_that_is_silent_goes_on_when_the_peer_connects),
        TEST(a_peer_that_connects_anew_is_reached_there_and_its_dead_connection_is_given_up_soon),
        TEST(a_peer_that_connects_twice_and_lives_loses_nothing),
        TEST(draining_links_say_goodbye_and_dial_no_peer),
        TEST(a_node_that_is_closed_ends_its_streams_at_once),
        TEST(without_memory_at_any_one_moment_streams_fail_and_nothing_leaks),
#undef TEST
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
