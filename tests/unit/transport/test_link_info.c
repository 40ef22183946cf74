/* tests/unit/transport/test_link_info.c - an observer sees which connections stand, and how they lead to their peers.
 */
#include "tests/support/gn_cmocka.h"

#include <string.h>

#include "tests/support/quic_pair.h"
#include "transport/link/link_info.h"
#include "transport/link/link_paths.h"

static struct {
    struct quic_pair pair;
    struct gn_links *links[2];
    struct gn_link_stream *stream;
} rig;

static gn_time_us now_of(void *ctx)
{
    (void)ctx;
    return rig.pair.now;
}

static void nothing(void *ctx) /* quic_pair_run sends what there is */
{
    (void)ctx;
}

static void on_event(struct quic_pair *p, unsigned side, const struct gn_qengine_event *ev)
{
    (void)p;
    gn_links_event(rig.links[side], ev);
}

static void on_closed(void *user, enum gn_err err)
{
    (void)user;
    (void)err;
}

static void on_wanted(void *owner, const struct gn_contact *peer, enum gn_link_kind kind)
{
    (void)owner;
    (void)peer;
    (void)kind;
}

static void begin(void)
{
    static const struct gn_links_driver driver = {.now = now_of, .wake = nothing, .pump = nothing};
    static const struct gn_link_stream_ops ops = {.closed = on_closed};

    memset(&rig, 0, sizeof rig);
    quic_pair_init(&rig.pair, 11);
    rig.pair.on_event = on_event;
    rig.pair.delay = GN_MS(20);
    for (unsigned i = 0; i < 2; i++) {
        const struct gn_links_config config = {.quic = rig.pair.side[i].config, .driver = &driver};
        assert_int_equal(gn_links_new(&rig.links[i], &config), GN_OK);
        rig.pair.side[i].q = gn_links_quic(rig.links[i]);
        rig.pair.side[i].hold = true;
    }
    gn_links_set_finder(rig.links[0], on_wanted, NULL);
    const struct gn_contact peer = {.id = *gn_qengine_id(rig.pair.side[1].q)};

    assert_int_equal(gn_links_open(rig.links[0], &rig.stream, &peer, GN_LINK_FILE, &ops, NULL), GN_OK);
}

static void end(void)
{
    for (unsigned i = 0; i < 2; i++) {
        gn_links_stop(rig.links[i]);
        gn_links_free(rig.links[i]);
        rig.pair.side[i].q = NULL;
    }
    quic_pair_fini(&rig.pair);
}

static void go(const struct gn_addr *addr)
{
    gn_links_way(rig.links[0], gn_qengine_id(rig.pair.side[1].q), addr);
    (void)quic_pair_run(&rig.pair, GN_SECONDS(1), NULL);
    gn_links_rest(rig.links[0]);
    gn_links_rest(rig.links[1]);
}

static void a_connection_that_is_being_made_is_not_listed(void **state)
{
    struct gn_link_info info;

    (void)state;
    begin();
    assert_int_equal(gn_link_info_list(rig.links[0], &info, 1), 0);
    assert_false(gn_link_info_find(rig.links[0], &info, gn_qengine_id(rig.pair.side[1].q)));
    go(&rig.pair.side[1].addr);
    assert_int_equal(gn_link_info_list(rig.links[0], NULL, 0), 1);
    assert_true(gn_link_info_find(rig.links[0], &info, gn_qengine_id(rig.pair.side[1].q)));
    assert_true(gn_addr_eq(&info.peer.addr, &rig.pair.side[1].addr));
    assert_false(info.inbound);
    assert_in_range(info.rtt, GN_MS(40), GN_MS(80));
    assert_true(info.since == info.path_since && info.since > 0 && info.heard_at >= info.since);
    assert_int_equal(gn_link_info_list(rig.links[1], &info, 1), 1);
    assert_true(info.inbound);
    end();
}

static void the_list_tells_since_when_a_connection_is_direct(void **state)
{
    struct gn_link_info relayed, direct;
    const struct gn_id *peer = NULL;

    (void)state;
    begin();
    peer = gn_qengine_id(rig.pair.side[1].q);
    rig.pair.relay = gn_addr_relayed(1, 1);
    go(&rig.pair.relay);
    assert_true(gn_link_info_find(rig.links[0], &relayed, peer));
    assert_true(gn_addr_is_relayed(&relayed.peer.addr));
    assert_int_equal(gn_link_info_count(rig.links[0], true), 1);
    go(&rig.pair.side[1].addr);
    assert_true(gn_link_info_find(rig.links[0], &direct, peer));
    assert_false(gn_addr_is_relayed(&direct.peer.addr));
    assert_int_equal(direct.since, relayed.since);
    assert_true(direct.path_since > relayed.path_since);
    assert_int_equal(gn_link_info_count(rig.links[0], true), 0);
    assert_int_equal(gn_link_info_count(rig.links[0], false), 1);
    end();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_connection_that_is_being_made_is_not_listed),
        cmocka_unit_test(the_list_tells_since_when_a_connection_is_direct),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
