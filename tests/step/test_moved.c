/* tests/step/test_moved.c - a node shows up at another address: has it moved, or does somebody pass its packets on?
 */
#include "tests/support/gn_cmocka.h"

#include <string.h>

#include "tests/support/step_script.h"

#define PEERS 12U
#define MOVED 9U

static struct gn_contact elsewhere(unsigned port)
{
    struct gn_contact c = script_peer(MOVED);

    memcpy(c.addr.ip, (uint8_t[]){99, 1, 2, 3}, 4);
    c.addr.port = (uint16_t)port;
    return c;
}

/* A query comes from there, of a node that has asked `dialled`. */
static enum gn_err ask(struct script *s, const struct gn_contact *from, struct gn_addr dialled)
{
    struct gn_input in = {.type = GN_IN_QUERY};
    struct gn_msg_query q = {.method = GN_MSG_PING, .txid = 1, .dialled = dialled};
    uint8_t body[GN_DATAGRAM_BODY_MAX];
    size_t len = 0;

    assert_int_equal(gn_msg_query_encode(body, &len, sizeof body, &q), GN_OK);
    in.u.query = (struct gn_input_query){
        .addr = from->addr, .has_self = true, .self = *from, .reply_max = 1000, .body = gn_slice_of(body, len)};
    return script_step(s, &in);
}

static void speak(struct script *s, const struct gn_contact *from)
{
    assert_int_equal(ask(s, from, (struct gn_addr){.family = GN_ADDR_NONE}), GN_OK);
}

static struct gn_addr where(const struct script *s)
{
    struct gn_peer_info peers[PEERS + 1U];
    size_t len = gn_overlay_peers(s->o, peers, PEERS + 1U);
    struct gn_id id = script_peer(MOVED).id;

    for (size_t i = 0; i < len; i++) {
        if (gn_id_eq(&peers[i].contact.id, &id)) {
            return peers[i].contact.addr;
        }
    }
    return (struct gn_addr){.family = GN_ADDR_NONE};
}

static unsigned sent_to(const struct script *s, const struct gn_addr *addr)
{
    unsigned n = 0;

    for (size_t i = 0; i < s->sent_len; i++) {
        n += gn_addr_eq(&s->sent[i].to.addr, addr);
    }
    return n;
}

/* Answers whatever is asked, but nothing that is sent to `silent`. */
static void live_for(struct script *s, gn_time_us us, const struct gn_addr *silent)
{
    for (gn_time_us until = s->now + us; s->now < until;) {
        for (size_t i = 0; i < s->sent_len; i++) {
            struct gn_msg_reply r = {.status = GN_MSG_OK};

            if (s->sent[i].open && !(silent && gn_addr_eq(&s->sent[i].to.addr, silent))) {
                script_answer(s, &s->sent[i], &r);
            }
        }
        script_wait_us(s, GN_MS(100));
    }
}

static void a_stranger_who_passes_packets_on_does_not_take_a_nodes_place(void **state)
{
    struct script s;
    struct gn_contact old = script_peer(MOVED), stranger = elsewhere(4000);

    (void)state;
    script_begin(&s, GN_MODE_CLIENT);
    script_meet(&s, PEERS);
    for (unsigned i = 0; i < 5; i++) {
        speak(&s, &stranger);
        live_for(&s, GN_SECONDS(40), NULL); /* all that is sent to either reaches the node, and its answer comes */
        struct gn_addr now = where(&s);
        assert_true(gn_addr_eq(&now, &old.addr));
    }
    assert_int_equal(sent_to(&s, &stranger.addr), 0);
    script_end(&s);
}

static void an_answer_from_elsewhere_does_not_move_a_node_that_is_there(void **state)
{
    struct script s;
    struct gn_contact old = script_peer(MOVED), stranger = elsewhere(4000);
    struct gn_command c = {.type = GN_CMD_FIND, .target = old.id};
    struct gn_msg_reply r = {.status = GN_MSG_OK};

    (void)state;
    script_begin(&s, GN_MODE_CLIENT);
    script_meet(&s, PEERS);
    script_command(&s, &c);
    assert_true(gn_id_eq(&s.sent[0].to.id, &old.id));
    assert_int_equal(script_answer_as(&s, &s.sent[0], stranger, &r), GN_OK);
    live_for(&s, GN_SECONDS(40), NULL);
    struct gn_addr now = where(&s);
    assert_true(gn_addr_eq(&now, &old.addr));
    script_end(&s);
}

static void a_node_that_has_moved_is_found_there_within_ten_seconds(void **state)
{
    struct script s;
    struct gn_contact old = script_peer(MOVED), moved = elsewhere(4001);

    (void)state;
    script_begin(&s, GN_MODE_CLIENT);
    script_meet(&s, PEERS);
    speak(&s, &moved);
    live_for(&s, GN_SECONDS(1), &old.addr);
    struct gn_addr now = where(&s);
    assert_true(gn_addr_eq(&now, &old.addr)); /* one packet may be lost */
    live_for(&s, GN_SECONDS(9), &old.addr);
    now = where(&s);
    assert_true(gn_addr_eq(&now, &moved.addr));
    script_end(&s);
}

static void a_timeout_at_another_address_does_not_count_against_a_peer(void **state)
{
    struct script s;
    struct gn_contact stale = elsewhere(4002);
    struct gn_command c = {.type = GN_CMD_PING, .contact = stale};
    struct gn_peer_info peers[PEERS];

    (void)state;
    script_begin(&s, GN_MODE_CLIENT);
    script_meet(&s, PEERS);
    script_command(&s, &c);
    for (unsigned step = 0; step < 200; step++) {
        live_for(&s, GN_MS(100), &stale.addr);
        assert_int_equal(gn_overlay_peers(s.o, peers, PEERS), PEERS);
        for (size_t i = 0; i < PEERS; i++) {
            assert_int_equal(peers[i].misses, 0);
        }
    }
    assert_true(sent_to(&s, &stale.addr) > 0);
    script_end(&s);
}

/* So nobody can pass a PING on to it and its answer back, as far as it knows its addresses. */
static void a_node_answers_only_what_was_sent_to_its_own_address(void **state)
{
    struct script s;
    struct gn_addr own = {.family = GN_ADDR_V4, .ip = {77, 1, 1, 1}, .port = 4000}, other = elsewhere(4000).addr;
    struct gn_contact asker = script_peer(40);

    (void)state;
    script_begin(&s, GN_MODE_AUTO);
    s.seen_at = own;
    script_meet(&s, PEERS);
    s.replies = 0;
    assert_int_equal(ask(&s, &asker, other), GN_E_LIMIT);
    assert_int_equal(s.replies, 0);
    assert_int_equal(ask(&s, &asker, own), GN_OK);
    assert_int_equal(ask(&s, &asker, (struct gn_addr){.family = GN_ADDR_NONE}), GN_OK); /* older nodes do not say it */
    assert_int_equal(s.replies, 2);
    script_end(&s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_stranger_who_passes_packets_on_does_not_take_a_nodes_place),
        cmocka_unit_test(an_answer_from_elsewhere_does_not_move_a_node_that_is_there),
        cmocka_unit_test(a_node_that_has_moved_is_found_there_within_ten_seconds),
        cmocka_unit_test(a_timeout_at_another_address_does_not_count_against_a_peer),
        cmocka_unit_test(a_node_answers_only_what_was_sent_to_its_own_address),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
