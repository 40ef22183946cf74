/* tests/step/test_private_sources.c - private addresses, where private addresses are allowed: without limits on a
 * network of such addresses, strangers like any other on a public one.
 */
#include "tests/support/gn_cmocka.h"

#include <string.h>

#include "overlay/kad/table/candidates.h"
#include "overlay/kad/table/table.h"
#include "overlay/overlay.h"
#include "tests/support/step_script.h"

#define FLOOD 2000U

static const struct gn_addr home = {.family = GN_ADDR_V4, .ip = {192, 168, 1, 5}, .port = 4000};
static const struct gn_addr stranger = {.family = GN_ADDR_V4, .ip = {98, 7, 6, 5}, .port = 4000};
static const struct gn_addr carrier = {.family = GN_ADDR_V4, .ip = {100, 64, 3, 7}, .port = 4000};

/* So many queries at once from one address: how many are answered? */
static unsigned flood(struct script *s, const struct gn_addr *from)
{
    struct gn_msg_query q = {.method = GN_MSG_PING, .txid = 1};
    uint8_t body[GN_DATAGRAM_BODY_MAX];
    size_t len = 0;

    assert_int_equal(gn_msg_query_encode(body, &len, sizeof body, &q), GN_OK);
    s->replies = 0;
    for (unsigned i = 0; i < FLOOD; i++) {
        struct gn_input in = {.type = GN_IN_QUERY};

        in.u.query = (struct gn_input_query){.addr = *from, .reply_max = 1000, .body = gn_slice_of(body, len)};
        (void)script_step(s, &in); /* LIMIT when it is one too many */
    }
    return s->replies;
}

/* One more answer, from this address, which sees the overlay at `seen_at`. */
static void hear(struct script *s, const struct gn_addr *from, const struct gn_addr *seen_at)
{
    struct gn_command c = {.type = GN_CMD_PING, .contact = script_peer(1)};
    struct gn_msg_reply r = {.status = GN_MSG_OK};

    c.contact.addr = *from;
    s->done = false;
    s->sent_len = 0;
    s->seen_at = *seen_at;
    script_command(s, &c);
    script_answer(s, &s->sent[0], &r);
    assert_true(s->done);
}

static void a_private_source_is_a_stranger_on_a_public_network(void **state)
{
    struct script s;
    struct gn_addr outside = {.family = GN_ADDR_V4, .ip = {99, 8, 7, 6}, .port = 4000};
    struct gn_addr neighbour = {.family = GN_ADDR_V4, .ip = {192, 168, 1, 6}, .port = 4000};

    (void)state;
    script_begin_at(&s, GN_MODE_SERVER, &home);
    assert_true(flood(&s, &carrier) < FLOOD / 2U); /* nobody has said yet that the network is a private one */
    hear(&s, &stranger, &outside);
    script_wait_us(&s, GN_MINUTES(10));
    assert_true(flood(&s, &carrier) < FLOOD / 2U);
    hear(&s, &neighbour, &home); /* one neighbour does not make it private */
    script_wait_us(&s, GN_MINUTES(10));
    assert_true(flood(&s, &carrier) < FLOOD / 2U);
    script_end(&s);
}

static void a_private_source_has_no_limit_on_a_private_network(void **state)
{
    struct script s;
    struct gn_addr neighbour = {.family = GN_ADDR_V4, .ip = {192, 168, 1, 6}, .port = 4000};
    struct gn_input changed = {.type = GN_IN_NET_CHANGED};
    struct gn_input self = {.type = GN_IN_SELF};

    (void)state;
    script_begin_at(&s, GN_MODE_SERVER, &home);
    hear(&s, &neighbour, &home);
    assert_int_equal(flood(&s, &neighbour), FLOOD);
    /* After a change it stays so until somebody answers. */
    assert_int_equal(script_step(&s, &changed), GN_OK);
    self.u.self.contact.id = s.self;
    self.u.self.addrs = self.u.self.known = &home;
    self.u.self.addrs_len = self.u.self.own_len = 1;
    assert_int_equal(script_step(&s, &self), GN_OK);
    assert_int_equal(flood(&s, &neighbour), FLOOD);
    hear(&s, &stranger, &home);
    assert_true(flood(&s, &neighbour) < FLOOD / 2U);
    /* And a public one is not private for the moments after a change, whoever was a neighbour before. */
    assert_int_equal(script_step(&s, &changed), GN_OK);
    script_wait_us(&s, GN_MINUTES(10));
    assert_int_equal(script_step(&s, &self), GN_OK);
    assert_true(flood(&s, &neighbour) < FLOOD / 2U);
    script_end(&s);
}

static void a_node_on_loopback_needs_nobody_to_tell(void **state)
{
    struct script s;
    struct gn_addr own = {.family = GN_ADDR_V4, .ip = {127, 0, 0, 1}, .port = 4000};
    struct gn_input in = {.type = GN_IN_SELF};

    (void)state;
    script_begin_at(&s, GN_MODE_AUTO, &own);
    in.u.self.contact.id = s.self;
    in.u.self.addrs = in.u.self.known = &own;
    in.u.self.addrs_len = in.u.self.own_len = 1;
    in.u.self.local = true;
    assert_int_equal(script_step(&s, &in), GN_OK);
    assert_int_equal(flood(&s, &own), FLOOD);
    script_end(&s);
}

/* Servers first..first + len - 1 send a query each, at once, and answer for 20 s. Their ids differ from the overlay's
 * first in `bit`. */
static void introduce(struct script *s, unsigned first, unsigned len, unsigned bit)
{
    struct gn_msg_query q = {.method = GN_MSG_PING, .txid = 1};
    uint8_t body[GN_DATAGRAM_BODY_MAX];
    size_t body_len = 0;

    assert_int_equal(gn_msg_query_encode(body, &body_len, sizeof body, &q), GN_OK);
    for (unsigned n = first; n < first + len; n++) {
        struct gn_input in = {.type = GN_IN_QUERY};
        struct gn_contact c = script_peer(n);

        c.id.b[0] = (uint8_t)(s->self.b[0] ^ (0x80U >> bit));
        c.addr = home;
        c.addr.ip[3] = (uint8_t)n;
        in.u.query = (struct gn_input_query){
            .addr = c.addr, .has_self = true, .self = c, .reply_max = 1000, .body = gn_slice_of(body, body_len)};
        assert_int_equal(script_step(s, &in), GN_OK);
    }
    for (unsigned i = 0; i < 200; i++) {
        script_wait_us(s, GN_MS(100));
        script_answer_all(s);
        s->sent_len = 0;
    }
}

static void candidates_that_waited_while_their_bucket_filled_are_not_pinged(void **state)
{
    struct script s;
    struct gn_addr neighbour = {.family = GN_ADDR_V4, .ip = {192, 168, 1, 6}, .port = 4000};

    (void)state;
    script_begin_at(&s, GN_MODE_SERVER, &home);
    hear(&s, &neighbour, &home);
    introduce(&s, 10, GN_KAD_K, 1); /* so that those of the first bucket are no neighbours */
    size_t known = gn_overlay_peers_len(s.o);
    introduce(&s, 100, GN_CANDIDATES_MAX, 0);
    assert_in_range(gn_overlay_peers_len(s.o) - known, GN_CANDIDATES_ENOUGH, GN_KAD_K);
    script_end(&s);
}

/* Returns true if a lookup queries the address `offered` after a peer at `source` has returned it. */
static bool is_queried(const struct gn_addr *offered, const struct gn_addr *source)
{
    struct script s;
    struct gn_command c = {.type = GN_CMD_BOOTSTRAP, .contact = {.id = script_peer(1).id, .addr = *source}};
    bool queried = false;

    script_begin_at(&s, GN_MODE_CLIENT, &home);
    script_command(&s, &c);
    for (size_t i = 0; i < s.sent_len; i++) {
        struct gn_msg_reply r = {.status = GN_MSG_OK, .contacts_len = 1};

        r.contacts[0] = (struct gn_contact){.id = script_peer(2).id, .addr = *offered};
        queried = queried || gn_addr_eq(&s.sent[i].to.addr, offered);
        if (s.sent[i].open && gn_addr_eq(&s.sent[i].to.addr, source)) {
            script_answer(&s, &s.sent[i], &r);
        }
    }
    script_end(&s);
    return queried;
}

static void a_lookup_queries_private_addresses_only_from_local_peers(void **state)
{
    const struct gn_addr lan = {.family = GN_ADDR_V4, .ip = {192, 168, 1, 6}, .port = 4000};
    const struct gn_addr router = {.family = GN_ADDR_V4, .ip = {192, 168, 1, 1}, .port = 53};
    const struct gn_addr local = {.family = GN_ADDR_V4, .ip = {127, 0, 0, 1}, .port = 4001};
    const struct gn_addr service = {.family = GN_ADDR_V4, .ip = {127, 0, 0, 1}, .port = 11211};
    const struct gn_addr outside = {.family = GN_ADDR_V4, .ip = {99, 8, 7, 6}, .port = 4000};

    (void)state;
    assert_true(is_queried(&outside, &stranger));
    assert_false(is_queried(&router, &stranger));
    assert_false(is_queried(&service, &stranger));
    assert_true(is_queried(&router, &lan));
    assert_false(is_queried(&service, &lan));
    assert_true(is_queried(&service, &local));
}

static void a_peer_that_declines_a_query_directs_no_lookup(void **state)
{
    const struct gn_addr service = {.family = GN_ADDR_V4, .ip = {127, 0, 0, 1}, .port = 11211};
    struct gn_command c = {.type = GN_CMD_BOOTSTRAP, .contact = {.id = script_peer(1).id, .addr = stranger}};
    struct script s;

    (void)state;
    script_begin_at(&s, GN_MODE_CLIENT, &home);
    script_command(&s, &c);
    for (size_t i = 0; i < s.sent_len; i++) {
        struct gn_msg_reply r = {.status = i == 0 ? GN_MSG_OK : GN_MSG_CLIENT,
                                 .contacts_len = 1,
                                 .contacts = {{.id = script_peer(2).id, .addr = service}}};

        assert_false(gn_addr_eq(&s.sent[i].to.addr, &service));
        script_answer(&s, &s.sent[i], &r);
    }
    assert_true(s.sent_len >= 2);
    script_end(&s);
}

static void an_announced_private_port_is_sent_only_to_private_peers(void **state)
{
    const struct gn_addr known[] = {home, {.family = GN_ADDR_V4, .ip = {240, 0, 5, 2}, .port = 24747}};
    struct gn_input in = {.type = GN_IN_SELF};
    struct script s;

    (void)state;
    script_begin_at(&s, GN_MODE_SERVER, &home);
    in.u.self = (struct gn_input_self){.contact = {.id = s.self, .addr = known[1]},
                                       .addrs = &known[1],
                                       .addrs_len = 1,
                                       .known = known,
                                       .own_len = 1,
                                       .outer_len = 1};
    assert_int_equal(script_step(&s, &in), GN_OK);
    hear(&s, &carrier, &home);
    assert_true(gn_addr_eq(&s.sent[0].q.reached, &known[1]));
    hear(&s, &stranger, &home);
    assert_int_equal(s.sent[0].q.reached.family, GN_ADDR_NONE);
    script_end(&s);
}

static void a_translated_node_serves_a_private_network_only_after_a_dial_back(void **state)
{
    struct gn_command join = {.type = GN_CMD_BOOTSTRAP, .contact = script_peer(1)};
    struct gn_msg_query ping = {.method = GN_MSG_PING, .txid = 1};
    struct gn_input in = {.type = GN_IN_QUERY};
    uint8_t body[GN_DATAGRAM_BODY_MAX];
    size_t len = 0;
    struct script s;

    (void)state;
    script_begin_at(&s, GN_MODE_AUTO, &home);
    s.seen_at = (struct gn_addr){.family = GN_ADDR_V4, .ip = {10, 6, 1, 8}, .port = 4000};
    join.contact.addr = carrier;
    script_command(&s, &join);
    for (unsigned i = 0; i < 100; i++) {
        script_answer_all(&s);
        script_wait_us(&s, GN_MS(100));
        assert_false(gn_overlay_is_server(s.o));
    }
    for (size_t i = 0; i < s.sent_len; i++) {
        if (s.sent[i].q.method == GN_MSG_PROBE_ME) {
            ping.has_nonce = true;
            memcpy(ping.nonce, s.sent[i].q.nonce, sizeof ping.nonce);
        }
    }
    assert_int_equal(gn_msg_query_encode(body, &len, sizeof body, &ping), GN_OK);
    in.u.query = (struct gn_input_query){.addr = carrier, .reply_max = 1000, .body = gn_slice_of(body, len)};
    assert_int_equal(script_step(&s, &in), GN_OK);
    assert_true(gn_overlay_is_server(s.o));
    script_end(&s);
}

static void a_lookup_removes_former_servers_and_counts_silent_ones(void **state)
{
    struct gn_command find = {.type = GN_CMD_FIND, .target = script_peer(9).id};
    struct gn_msg_reply names = {.status = GN_MSG_OK};
    struct gn_overlay_health health;
    struct script s;

    (void)state;
    script_begin(&s, GN_MODE_SERVER);
    script_meet(&s, 2);
    s.sent_len = 0;
    s.done = false;
    script_command(&s, &find);
    script_answer(&s, &s.sent[0], &(struct gn_msg_reply){.status = GN_MSG_CLIENT});
    assert_int_equal(gn_overlay_peers_len(s.o), 1);
    for (unsigned n = 10; n < 16; n++) {
        names.contacts[names.contacts_len++] = script_peer(n);
    }
    script_answer(&s, &s.sent[1], &names);
    while (!s.done) {
        script_wait_us(&s, GN_MS(100));
    }
    gn_overlay_health(s.o, &health);
    assert_int_equal(health.unreached, 6);
    assert_int_equal(s.end.closest_len, 1);
    script_end(&s);
}

static void a_client_declines_reads_after_another_client_has_declined(void **state)
{
    const struct gn_msg_query get = {.method = GN_MSG_GET, .txid = 1, .kind = GN_RECORD_IMMUTABLE};
    struct gn_command find = {.type = GN_CMD_FIND, .target = script_peer(9).id};
    struct gn_input in = {.type = GN_IN_QUERY};
    uint8_t body[GN_DATAGRAM_BODY_MAX];
    size_t len = 0;
    struct script s;

    (void)state;
    assert_int_equal(gn_msg_query_encode(body, &len, sizeof body, &get), GN_OK);
    in.u.query = (struct gn_input_query){.addr = carrier, .reply_max = 1000, .body = gn_slice_of(body, len)};
    script_begin_at(&s, GN_MODE_CLIENT, &home);
    script_meet(&s, 2);
    s.sent_len = s.stores_len = 0;
    assert_int_equal(script_step(&s, &in), GN_OK);
    assert_int_equal(s.stores_len, 1);
    script_command(&s, &find);
    script_answer(&s, &s.sent[0], &(struct gn_msg_reply){.status = GN_MSG_CLIENT});
    s.replies = 0;
    assert_int_equal(script_step(&s, &in), GN_OK);
    assert_int_equal(s.stores_len, 1);
    assert_int_equal(s.replies, 1);
    script_end(&s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_private_source_is_a_stranger_on_a_public_network),
        cmocka_unit_test(a_private_source_has_no_limit_on_a_private_network),
        cmocka_unit_test(a_node_on_loopback_needs_nobody_to_tell),
        cmocka_unit_test(candidates_that_waited_while_their_bucket_filled_are_not_pinged),
        cmocka_unit_test(a_lookup_queries_private_addresses_only_from_local_peers),
        cmocka_unit_test(an_announced_private_port_is_sent_only_to_private_peers),
        cmocka_unit_test(a_translated_node_serves_a_private_network_only_after_a_dial_back),
        cmocka_unit_test(a_lookup_removes_former_servers_and_counts_silent_ones),
        cmocka_unit_test(a_client_declines_reads_after_another_client_has_declined),
        cmocka_unit_test(a_peer_that_declines_a_query_directs_no_lookup),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
