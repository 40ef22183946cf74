/* tests/unit/transport/test_stun.c - STUN messages against the vectors of RFC 5769, the server's limits, the client's
 * patience. */
#include <string.h>

#include "tests/support/gn_cmocka.h"
#include "transport/nat/stun/stun.h"
#include "transport/nat/stun/stun_client.h"
#include "transport/nat/stun/stun_server.h"

#define PASSWORD "VOkJxbRl1RmTxUk/WvJxBt"
#define BYTES(text) (const uint8_t *)(text), sizeof(text) - 1

/* RFC 5769 section 2.1: a request with a short-term credential. */
static const char request[] =
    "\x00\x01\x00\x58\x21\x12\xa4\x42\xb7\xe7\xa7\x01\xbc\x34\xd6\x86\xfa\x87\xdf\xae"
    "\x80\x22\x00\x10STUN test client"
    "\x00\x24\x00\x04\x6e\x00\x01\xff"
    "\x80\x29\x00\x08\x93\x2f\xf9\xb1\x51\x26\x3b\x36"
    "\x00\x06\x00\x09\x65vtj:h6vY   "
    "\x00\x08\x00\x14\x9a\xea\xa7\x0c\xbf\xd8\xcb\x56\x78\x1e\xf2\xb5\xb2\xd3\xf2\x49\xc1\xb5\x71\xa2"
    "\x80\x28\x00\x04\xe5\x7a\x3b\xcf";
/* Section 2.2: a response that tells an IPv4 address. */
static const char response4[] =
    "\x01\x01\x00\x3c\x21\x12\xa4\x42\xb7\xe7\xa7\x01\xbc\x34\xd6\x86\xfa\x87\xdf\xae"
    "\x80\x22\x00\x0btest vector "
    "\x00\x20\x00\x08\x00\x01\xa1\x47\xe1\x12\xa6\x43"
    "\x00\x08\x00\x14\x2b\x91\xf5\x99\xfd\x9e\x90\xc3\x8c\x74\x89\xf9\x2a\xf9\xba\x53\xf0\x6b\xe7\xd7"
    "\x80\x28\x00\x04\xc0\x7d\x4c\x96";
/* Section 2.3: and an IPv6 address. */
static const char response6[] =
    "\x01\x01\x00\x48\x21\x12\xa4\x42\xb7\xe7\xa7\x01\xbc\x34\xd6\x86\xfa\x87\xdf\xae"
    "\x80\x22\x00\x0btest vector "
    "\x00\x20\x00\x14\x00\x02\xa1\x47\x01\x13\xa9\xfa\xa5\xd3\xf1\x79\xbc\x25\xf4\xb5\xbe\xd2\xb9\xd9"
    "\x00\x08\x00\x14\xa3\x82\x95\x4e\x4b\xe6\x7b\xf1\x17\x84\xc9\x7c\x82\x92\xc2\x75\xbf\xe3\xed\x41"
    "\x80\x28\x00\x04\xc8\xfb\x0b\x4c";
/* Section 2.4: a request with a long-term credential; user, password as SASLprep leaves it, realm, nonce. */
#define USER "\xe3\x83\x9e\xe3\x83\x88\xe3\x83\xaa\xe3\x83\x83\xe3\x82\xaf\xe3\x82\xb9"
#define NONCE "f//499k954d6OL34oL9FSTvy64sA"
static const char long_term[] =
    "\x00\x01\x00\x60\x21\x12\xa4\x42\x78\xad\x34\x33\xc6\xad\x72\xc0\x29\xda\x41\x2e"
    "\x00\x06\x00\x12" USER "\x00\x00"
    "\x00\x15\x00\x1c" NONCE "\x00\x14\x00\x0b"
    "example.org\x00"
    "\x00\x08\x00\x14\xf6\x70\x24\x65\x6d\xd6\x4a\x3e\x02\xb8\xe0\x71\x2e\x85\xc9\xa2\x8c\xa8\x96\x66";

static struct gn_addr address(const char *text)
{
    struct gn_addr a;
    assert_int_equal(gn_addr_parse(&a, text, strlen(text)), GN_OK);
    return a;
}

static void the_sample_request_is_read_and_authentic(void **state)
{
    struct gn_stun m;
    struct gn_slice value;
    (void)state;
    assert_int_equal(gn_stun_read(&m, BYTES(request)), GN_OK);
    assert_int_equal(m.class, GN_STUN_REQUEST);
    assert_int_equal(m.method, GN_STUN_BINDING);
    assert_true(gn_stun_find(&m, &value, GN_STUN_SOFTWARE));
    assert_true(gn_slice_eq(value, gn_slice_str("STUN test client")));
    assert_true(gn_stun_find(&m, &value, GN_STUN_USERNAME));
    assert_true(gn_slice_eq(value, gn_slice_str("evtj:h6vY")));
    assert_int_equal(gn_stun_authentic(&m, BYTES(PASSWORD)), GN_OK);
    assert_int_equal(gn_stun_authentic(&m, BYTES("VOkJxbRl1RmTxUk/WvJxBu")), GN_E_AUTH);
}

static void the_sample_responses_tell_their_addresses(void **state)
{
    const struct gn_addr want4 = address("192.0.2.1:32853");
    const struct gn_addr want6 = address("[2001:db8:1234:5678:11:2233:4455:6677]:32853");
    struct gn_stun m;
    struct gn_addr got;
    (void)state;
    assert_int_equal(gn_stun_read(&m, BYTES(response4)), GN_OK);
    assert_int_equal(m.class, GN_STUN_SUCCESS);
    assert_true(gn_stun_find_addr(&m, &got, GN_STUN_XOR_MAPPED_ADDRESS));
    assert_true(gn_addr_eq(&got, &want4));
    assert_int_equal(gn_stun_authentic(&m, BYTES(PASSWORD)), GN_OK);
    assert_int_equal(gn_stun_read(&m, BYTES(response6)), GN_OK);
    assert_true(gn_stun_find_addr(&m, &got, GN_STUN_XOR_MAPPED_ADDRESS));
    assert_true(gn_addr_eq(&got, &want6));
    assert_int_equal(gn_stun_authentic(&m, BYTES(PASSWORD)), GN_OK);
}

static void the_long_term_sample_is_written_byte_for_byte(void **state)
{
    uint8_t out[GN_STUN_MAX], key[GN_STUN_LONG_TERM_KEY];
    struct gn_writer w;
    (void)state;
    gn_stun_long_term_key(key, gn_slice_str(USER), gn_slice_str("example.org"), gn_slice_str("TheMatrIX"));
    gn_stun_begin(&w, out, sizeof out, GN_STUN_REQUEST, GN_STUN_BINDING, (const uint8_t *)long_term + 8);
    gn_stun_put(&w, GN_STUN_USERNAME, BYTES(USER));
    gn_stun_put(&w, GN_STUN_NONCE, BYTES(NONCE));
    gn_stun_put(&w, GN_STUN_REALM, BYTES("example.org"));
    gn_stun_put_integrity(&w, key, sizeof key);
    assert_int_equal(gn_stun_end(&w), sizeof long_term - 1);
    assert_memory_equal(out, long_term, sizeof long_term - 1);
}

/* But for the type of FINGERPRINT: it stands behind the integrity value, and another type there is not looked at. */
static void any_changed_bit_of_a_sample_is_noticed(void **state)
{
    uint8_t copy[sizeof request - 1];
    struct gn_stun m;
    (void)state;
    for (size_t bit = 0; bit < sizeof copy * 8; bit++) {
        if (bit / 8 == sizeof copy - 8 || bit / 8 == sizeof copy - 7)
            continue;
        memcpy(copy, request, sizeof copy);
        copy[bit / 8] ^= (uint8_t)(1U << bit % 8);
        assert_true(gn_stun_read(&m, copy, sizeof copy) || gn_stun_authentic(&m, BYTES(PASSWORD)));
    }
    for (size_t len = 0; len < sizeof copy; len++)
        assert_int_equal(gn_stun_read(&m, (const uint8_t *)request, len), GN_E_MALFORMED);
}

static void sha256_counts_before_sha1_and_may_be_cut(void **state)
{
    static const uint8_t id[GN_STUN_ID] = {7};
    uint8_t out[GN_STUN_MAX];
    struct gn_writer w;
    struct gn_stun m;
    (void)state;
    gn_stun_begin(&w, out, sizeof out, GN_STUN_INDICATION, GN_STUN_SEND, id);
    gn_stun_put_integrity(&w, BYTES("a"));
    gn_stun_put_integrity_sha256(&w, BYTES("b"));
    gn_stun_put_fingerprint(&w);
    assert_int_equal(gn_stun_read(&m, out, gn_stun_end(&w)), GN_OK);
    assert_int_equal(m.class, GN_STUN_INDICATION);
    assert_int_equal(m.method, GN_STUN_SEND);
    assert_int_equal(gn_stun_authentic(&m, BYTES("b")), GN_OK);
    assert_int_equal(gn_stun_authentic(&m, BYTES("a")), GN_E_AUTH);
    gn_stun_begin(&w, out, sizeof out, GN_STUN_REQUEST, GN_STUN_BINDING, id);
    assert_int_equal(gn_stun_read(&m, out, gn_stun_end(&w)), GN_OK);
    assert_int_equal(gn_stun_authentic(&m, BYTES("b")), GN_E_AUTH); /* none at all */
}

static void what_stands_behind_the_integrity_value_does_not_count(void **state)
{
    static const uint8_t id[GN_STUN_ID] = {7};
    uint8_t out[GN_STUN_MAX];
    struct gn_writer w;
    struct gn_stun m;
    (void)state;
    gn_stun_begin(&w, out, sizeof out, GN_STUN_REQUEST, GN_STUN_BINDING, id);
    gn_stun_put_integrity(&w, BYTES("key"));
    gn_stun_put(&w, GN_STUN_USERNAME, BYTES("somebody else"));
    assert_int_equal(gn_stun_read(&m, out, gn_stun_end(&w)), GN_OK);
    assert_int_equal(gn_stun_authentic(&m, BYTES("key")), GN_OK);
    assert_false(gn_stun_find(&m, NULL, GN_STUN_USERNAME));
}

static void a_message_that_does_not_fit_is_none(void **state)
{
    static const uint8_t id[GN_STUN_ID] = {7};
    uint8_t out[40];
    struct gn_writer w;
    (void)state;
    gn_stun_begin(&w, out, sizeof out, GN_STUN_REQUEST, GN_STUN_BINDING, id);
    gn_stun_put_integrity(&w, BYTES("key"));
    gn_stun_put_fingerprint(&w);
    assert_int_equal(gn_stun_end(&w), 0);
}

/* ---- Server ------------------------------------------------------------------------------------------------------ */

struct server {
    struct gn_stun_server server;
    uint8_t question[GN_STUN_MAX];
    uint8_t answer[GN_STUN_ANSWER_MAX];
};

static void open_server(struct server *s)
{
    gn_stun_server_init(&s->server, gn_alloc_default(), 5);
}

/* Asks with the attribute CHANGE-REQUEST unless it is ~0. */
static size_t ask(struct server *s, struct gn_stun *answer, const char *from, uint32_t change, gn_time_us now)
{
    static const uint8_t id[GN_STUN_ID] = "question 12";
    const struct gn_addr source = address(from);
    struct gn_writer w;
    gn_stun_begin(&w, s->question, sizeof s->question, GN_STUN_REQUEST, GN_STUN_BINDING, id);
    if (change != UINT32_MAX)
        gn_stun_put_u32(&w, GN_STUN_CHANGE_REQUEST, change);
    size_t len = gn_stun_server_answer(&s->server, s->answer, s->question, gn_stun_end(&w), &source, now);
    if (len > 0) {
        assert_int_equal(gn_stun_read(answer, s->answer, len), GN_OK);
        assert_memory_equal(answer->id, id, sizeof id);
    }
    return len;
}

static void the_stun_server_tells_a_client_its_address(void **state)
{
    static const char *const clients[] = {"192.0.2.7:1234", "[2001:db8::7]:1234"};
    struct server s;
    struct gn_stun answer;
    struct gn_addr got;
    (void)state;
    open_server(&s);
    for (size_t i = 0; i < 2; i++) {
        const struct gn_addr want = address(clients[i]);
        assert_int_equal(ask(&s, &answer, clients[i], UINT32_MAX, 0), i ? GN_STUN_HEADER + GN_STUN_GROWTH : 32);
        assert_int_equal(answer.class, GN_STUN_SUCCESS);
        assert_true(gn_stun_find_addr(&answer, &got, GN_STUN_XOR_MAPPED_ADDRESS));
        assert_true(gn_addr_eq(&got, &want));
    }
    gn_stun_server_fini(&s.server);
}

static void the_server_refuses_to_answer_from_elsewhere(void **state)
{
    struct server s;
    struct gn_stun answer;
    struct gn_slice types;
    (void)state;
    open_server(&s);
    assert_true(ask(&s, &answer, "192.0.2.7:1234", GN_STUN_CHANGE_PORT, 0));
    assert_int_equal(answer.class, GN_STUN_ERROR);
    assert_int_equal(gn_stun_error(&answer), 420);
    assert_true(gn_stun_find(&answer, &types, GN_STUN_UNKNOWN_ATTRIBUTES));
    assert_int_equal(types.len, 2);
    assert_int_equal(gn_load_u16(types.data), GN_STUN_CHANGE_REQUEST);
    assert_true(ask(&s, &answer, "192.0.2.7:1234", 0, 0)); /* no change: that is what it does */
    assert_int_equal(answer.class, GN_STUN_SUCCESS);
    gn_stun_server_fini(&s.server);
}

static void the_server_answers_only_questions(void **state)
{
    const struct gn_addr from = address("192.0.2.7:1234");
    struct server s;
    (void)state;
    open_server(&s);
    assert_int_equal(gn_stun_server_answer(&s.server, s.answer, BYTES(response4), &from, 0), 0);
    assert_int_equal(gn_stun_server_answer(&s.server, s.answer, BYTES("\x00\x01"), &from, 0), 0);
    gn_stun_server_fini(&s.server);
}

static void a_client_that_asks_too_often_gets_silence_and_others_do_not(void **state)
{
    struct server s;
    struct gn_stun answer;
    unsigned answered = 0;
    (void)state;
    open_server(&s);
    for (unsigned i = 0; i < 100; i++)
        answered +=
            ask(&s, &answer, i % 2 ? "192.0.2.7:1" : "192.0.2.7:2", UINT32_MAX, 0) > 0; /* a port is no other client */
    assert_int_equal(answered, GN_STUN_BURST);
    assert_int_equal(s.server.limited, 100 - GN_STUN_BURST);
    assert_true(ask(&s, &answer, "192.0.2.8:1", UINT32_MAX, 0));
    assert_true(ask(&s, &answer, "192.0.2.7:1", UINT32_MAX, GN_SECONDS(1)));
    gn_stun_server_fini(&s.server);
}

/* ---- Client ------------------------------------------------------------------------------------------------------ */

static void a_question_is_repeated_seven_times_and_given_up(void **state)
{
    static const unsigned sent_at_ms[] = {0, 500, 1500, 3500, 7500, 15500, 31500};
    const struct gn_addr server = address("192.0.2.1:3478");
    struct gn_rng rng;
    struct gn_stun_client c;
    struct gn_stun_event ev;
    (void)state;
    gn_rng_init_test(&rng, 1, 1);
    gn_stun_client_init(&c, &rng);
    assert_int_equal(gn_stun_client_deadline(&c), GN_TIME_NEVER);
    assert_int_equal(gn_stun_client_request(&c, &server, 0), GN_OK);
    for (size_t i = 0; i < 7; i++) {
        assert_int_equal(gn_stun_client_deadline(&c), GN_MS(sent_at_ms[i]));
        gn_stun_client_step(&c, &ev, GN_MS(sent_at_ms[i]));
        assert_int_equal(ev.type, GN_STUN_SEND_TO);
        assert_true(gn_addr_eq(&ev.server, &server));
        gn_stun_client_step(&c, &ev, GN_MS(sent_at_ms[i]));
        assert_int_equal(ev.type, GN_STUN_NOTHING);
    }
    gn_stun_client_step(&c, &ev, GN_MS(39500));
    assert_int_equal(ev.type, GN_STUN_GIVEN_UP);
    assert_int_equal(gn_stun_client_deadline(&c), GN_TIME_NEVER);
}

static void only_the_stun_server_that_was_asked_can_answer(void **state)
{
    const struct gn_addr server = address("192.0.2.1:3478"), other = address("192.0.2.2:3478"),
                         we = address("198.51.100.9:4747");
    struct gn_rng rng;
    struct server s;
    struct gn_stun_client c;
    struct gn_stun_event ev;
    (void)state;
    gn_rng_init_test(&rng, 1, 1);
    open_server(&s);
    gn_stun_client_init(&c, &rng);
    assert_int_equal(gn_stun_client_request(&c, &server, 0), GN_OK);
    gn_stun_client_step(&c, &ev, 0);
    size_t len = gn_stun_server_answer(&s.server, s.answer, ev.packet, ev.len, &we, 0);
    assert_int_equal(len, 32);
    gn_stun_client_receive(&c, &ev, s.answer, len, &other);
    assert_int_equal(ev.type, GN_STUN_NOTHING);
    gn_stun_client_receive(&c, &ev, s.answer, len, &server);
    assert_int_equal(ev.type, GN_STUN_ANSWER);
    assert_int_equal(ev.error, 0);
    assert_true(gn_addr_eq(&ev.mapped, &we));
    gn_stun_client_receive(&c, &ev, s.answer, len, &server); /* a second time it answers nothing */
    assert_int_equal(ev.type, GN_STUN_NOTHING);
    gn_stun_server_fini(&s.server);
}

static void the_number_of_open_requests_is_limited(void **state)
{
    const struct gn_addr server = address("192.0.2.1:3478");
    struct gn_rng rng;
    struct gn_stun_client c;
    (void)state;
    gn_rng_init_test(&rng, 1, 1);
    gn_stun_client_init(&c, &rng);
    for (size_t i = 0; i < GN_STUN_QUESTIONS_MAX; i++)
        assert_int_equal(gn_stun_client_request(&c, &server, GN_STUN_CHANGE_IP), GN_OK);
    assert_int_equal(gn_stun_client_request(&c, &server, 0), GN_E_FULL);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_sample_request_is_read_and_authentic),
        cmocka_unit_test(the_sample_responses_tell_their_addresses),
        cmocka_unit_test(the_long_term_sample_is_written_byte_for_byte),
        cmocka_unit_test(any_changed_bit_of_a_sample_is_noticed),
        cmocka_unit_test(sha256_counts_before_sha1_and_may_be_cut),
        cmocka_unit_test(what_stands_behind_the_integrity_value_does_not_count),
        cmocka_unit_test(a_message_that_does_not_fit_is_none),
        cmocka_unit_test(the_stun_server_tells_a_client_its_address),
        cmocka_unit_test(the_server_refuses_to_answer_from_elsewhere),
        cmocka_unit_test(the_server_answers_only_questions),
        cmocka_unit_test(a_client_that_asks_too_often_gets_silence_and_others_do_not),
        cmocka_unit_test(a_question_is_repeated_seven_times_and_given_up),
        cmocka_unit_test(only_the_stun_server_that_was_asked_can_answer),
        cmocka_unit_test(the_number_of_open_requests_is_limited),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
