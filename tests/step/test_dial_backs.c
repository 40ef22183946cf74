/* tests/step/test_dial_backs.c - the dial-backs that a server sends for other nodes. */
#include "tests/support/gn_cmocka.h"

#include <string.h>

#include "overlay/overlay.h"
#include "tests/support/step_script.h"

#define SERVERS 4U
#define CLIENTS 4U

/* Requests a dial-back, checks that it is sent, and leaves it without a reply. */
static void expect_dial_back(struct script *s, struct gn_contact client)
{
    const struct gn_msg_query q = {.method = GN_MSG_PROBE_ME, .txid = 1, .has_nonce = true};
    struct gn_input in = {.type = GN_IN_QUERY};
    uint8_t body[GN_DATAGRAM_BODY_MAX];
    size_t len = 0;

    assert_int_equal(gn_msg_query_encode(body, &len, sizeof body, &q), GN_OK);
    in.u.query = (struct gn_input_query){.addr = client.addr,
                                         .addr_proved = true,
                                         .has_self = true,
                                         .self = client,
                                         .reply_max = 1000,
                                         .body = gn_slice_of(body, len)};
    s->sent_len = 0;
    assert_int_equal(script_step(s, &in), GN_OK);
    assert_int_equal(s->sent_len, 1);
    assert_true(gn_id_eq(&s->sent[0].to.id, &client.id));
    s->sent[0].open = false;
}

static void clients_are_not_queried_after_their_dial_backs_fail(void **state)
{
    static uint8_t bytes[GN_RECORD_BYTES_MAX];
    struct gn_command update = {.type = GN_CMD_PUT};
    struct script s;

    (void)state;
    script_begin(&s, GN_MODE_SERVER);
    script_meet(&s, SERVERS);
    update.record = script_record(&s, bytes, GN_RECORD_MUTABLE, 2, "new", &update.target);
    script_command(&s, &update);
    script_answer_all(&s);
    for (unsigned second = 0; second < 120; second++) {
        if (second < CLIENTS) {
            expect_dial_back(&s, script_peer(SERVERS + 1U + second));
        }
        s.sent_len = 0;
        script_wait_us(&s, GN_SECONDS(1));
        script_answer_all(&s);
        for (size_t i = 0; i < s.sent_len; i++) {
            assert_in_range(s.sent[i].to.id.b[1], 1, SERVERS); /* This byte is the peer's number. */
        }
    }
    assert_int_equal(gn_overlay_counters(s.o)->timeouts_hard, CLIENTS);
    script_end(&s);
}

static void members_that_start_together_are_all_dialled_back(void **state)
{
    struct script s;

    (void)state;
    script_begin_with_key(&s, GN_MODE_SERVER);
    for (unsigned i = 1; i <= 40; i++) {
        expect_dial_back(&s, script_peer(i));
    }
    script_end(&s);
}

static void replies_in_one_family_do_not_restart_the_test_of_the_other(void **state)
{
    const struct gn_addr own[] = {script_peer(0).addr, {.family = GN_ADDR_V6, .ip = {0x2a, 1}, .port = 4000}};
    struct gn_input in = {.type = GN_IN_SELF};
    struct script s;

    (void)state;
    script_begin_at(&s, GN_MODE_AUTO, own);
    in.u.self = (struct gn_input_self){.contact.id = s.self, .addrs = own, .addrs_len = 2, .known = own, .own_len = 2};
    assert_int_equal(script_step(&s, &in), GN_OK);
    script_meet(&s, SERVERS);
    for (unsigned i = 0; i < 600; i++) {
        s.sent_len = 0;
        script_wait_us(&s, GN_MS(200));
        script_answer_all(&s);
    }
    assert_in_range(gn_overlay_counters(s.o)->probes_sent, 1, 16);
    script_end(&s);
}

static void hear_reply(struct script *s, enum gn_command_type type, const struct gn_contact *from,
                       const struct gn_addr *observed)
{
    struct gn_command ping = {.type = type, .contact = *from};
    struct gn_input in = {.type = GN_IN_REPLY};
    uint8_t body[GN_DATAGRAM_BODY_MAX];
    size_t len = 0;

    s->sent_len = 0;
    s->done = false;
    script_command(s, &ping);
    s->sent[0].open = false;
    const struct gn_msg_reply reply = {.status = GN_MSG_OK, .txid = s->sent[0].q.txid};
    assert_int_equal(gn_msg_reply_encode(body, &len, sizeof body, &reply), GN_OK);
    in.u.reply = (struct gn_input_reply){.txid = s->sent[0].txid,
                                         .from = ping.contact,
                                         .observed = *observed,
                                         .via = GN_VIA_DATAGRAM,
                                         .body = gn_slice_of(body, len)};
    assert_int_equal(script_step(s, &in), GN_OK);
}

static void dual_stack_pods_are_servers_until_an_outside_peer_replies(void **state)
{
    const struct gn_addr own[] = {{.family = GN_ADDR_V4, .ip = {10, 1, 0, 2}, .port = 4000},
                                  {.family = GN_ADDR_V6, .ip = {0x2a, 1, [15] = 2}, .port = 4000}},
                         pod = {.family = GN_ADDR_V6, .ip = {0x2a, 1, [15] = 3}, .port = 4000},
                         outside = {.family = GN_ADDR_V6, .ip = {0x2a, 1, [5] = 1, [15] = 3}, .port = 4000};
    struct gn_input in = {.type = GN_IN_SELF};
    struct script s;

    (void)state;
    script_begin_at(&s, GN_MODE_AUTO, own);
    in.u.self = (struct gn_input_self){.contact.id = s.self, .addrs = own, .addrs_len = 2, .known = own, .own_len = 2};
    assert_int_equal(script_step(&s, &in), GN_OK);
    hear_reply(&s, GN_CMD_PING, &(struct gn_contact){.id = script_peer(1).id, .addr = pod}, &own[1]);
    assert_true(gn_overlay_is_reachable_from(s.o, &pod));
    assert_false(gn_overlay_is_reachable_from(s.o, &outside));
    hear_reply(&s, GN_CMD_PING, &(struct gn_contact){.id = script_peer(2).id, .addr = outside}, &own[1]);
    assert_false(gn_overlay_is_server(s.o));
    script_end(&s);
}

/* Sends the dial-back that each open PROBE_ME has requested, from another port of the peer that was asked. */
static void dial_back(struct script *s)
{
    for (size_t i = 0, len = s->sent_len; i < len; i++) {
        struct gn_msg_query ping = {.method = GN_MSG_PING, .txid = 1, .has_nonce = true};
        struct gn_input in = {.type = GN_IN_QUERY};
        uint8_t body[GN_DATAGRAM_BODY_MAX];
        size_t body_len = 0;

        if (s->sent[i].q.method != GN_MSG_PROBE_ME) {
            continue;
        }
        memcpy(ping.nonce, s->sent[i].q.nonce, sizeof ping.nonce);
        assert_int_equal(gn_msg_query_encode(body, &body_len, sizeof body, &ping), GN_OK);
        in.u.query = (struct gn_input_query){
            .addr = s->sent[i].to.addr, .addr_proved = true, .reply_max = 1000, .body = gn_slice_of(body, body_len)};
        in.u.query.addr.port++;
        assert_int_equal(script_step(s, &in), GN_OK);
    }
}

static void serve_dial_backs(struct script *s)
{
    for (unsigned i = 0; i < 50; i++) {
        s->sent_len = 0;
        script_wait_us(s, GN_MS(200));
        script_answer_all(s);
        dial_back(s);
    }
}

static void a_data_centre_with_two_address_families_proves_its_servers(void **state)
{
    const struct gn_addr own[] = {{.family = GN_ADDR_V4, .ip = {81, 62, 45, 2}, .port = 4000},
                                  {.family = GN_ADDR_V6, .ip = {0x2a, 1, [15] = 2}, .port = 4000}};
    struct gn_input in = {.type = GN_IN_SELF};
    struct script s;

    (void)state;
    script_begin_at(&s, GN_MODE_AUTO, own);
    in.u.self = (struct gn_input_self){.contact.id = s.self, .addrs = own, .addrs_len = 2, .known = own, .own_len = 2};
    assert_int_equal(script_step(&s, &in), GN_OK);
    for (unsigned i = 0; i < 2; i++) {
        struct gn_contact peer = {.id = script_peer(1U + i).id, .addr = own[i]};

        peer.addr.ip[i == 0 ? 3 : 15]++;
        hear_reply(&s, GN_CMD_BOOTSTRAP, &peer, &own[i]);
        script_answer_all(&s);
    }
    serve_dial_backs(&s);
    assert_true(gn_overlay_is_reachable_from(s.o, &own[0]));
    assert_true(gn_overlay_is_reachable_from(s.o, &own[1]));
    script_end(&s);
}

static void a_load_balancer_is_neither_a_nat_nor_another_network(void **state)
{
    const struct gn_addr own = {.family = GN_ADDR_V4, .ip = {81, 62, 45, 2}, .port = 4000},
                         balancer = {.family = GN_ADDR_V4, .ip = {82, 1, 1, 1}, .port = 4000};
    struct gn_contact peer = {.id = script_peer(1).id, .addr = own};
    struct gn_input in = {.type = GN_IN_SELF};
    struct gn_overlay_health health;
    struct script s;

    (void)state;
    peer.addr.ip[3]++;
    script_begin_at(&s, GN_MODE_AUTO, &own);
    in.u.self =
        (struct gn_input_self){.contact.id = s.self, .addrs = &own, .addrs_len = 1, .known = &own, .own_len = 1};
    assert_int_equal(script_step(&s, &in), GN_OK);
    hear_reply(&s, GN_CMD_BOOTSTRAP, &peer, &own);
    script_answer_all(&s);
    serve_dial_backs(&s);
    assert_true(gn_overlay_is_server(s.o));

    hear_reply(&s, GN_CMD_PING, &peer, &balancer);
    gn_overlay_health(s.o, &health);
    assert_true(health.is_untranslated);
    hear_reply(&s, GN_CMD_PING, &(struct gn_contact){.id = peer.id, .addr = balancer}, &own);
    assert_true(gn_overlay_is_server(s.o));

    hear_reply(&s, GN_CMD_BOOTSTRAP, &(struct gn_contact){.id = script_peer(2).id, .addr = balancer}, &own);
    assert_false(gn_overlay_is_server(s.o)); /* A new contact at that address may be outside the firewall. */
    script_end(&s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(clients_are_not_queried_after_their_dial_backs_fail),
        cmocka_unit_test(members_that_start_together_are_all_dialled_back),
        cmocka_unit_test(replies_in_one_family_do_not_restart_the_test_of_the_other),
        cmocka_unit_test(dual_stack_pods_are_servers_until_an_outside_peer_replies),
        cmocka_unit_test(a_data_centre_with_two_address_families_proves_its_servers),
        cmocka_unit_test(a_load_balancer_is_neither_a_nat_nor_another_network),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
