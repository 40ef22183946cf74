/* tests/unit/transport/test_turn.c - a TURN client against a small server: credentials, renewals, channels, the end. */
#include <string.h>

#include "tests/support/gn_cmocka.h"
#include "transport/nat/stun/turn.h"

struct rig {
    struct gn_rng rng;
    struct gn_turn t;
    struct gn_turn_event ev;
    gn_time_us now;
    const char *nonce;
    uint8_t key[GN_STUN_LONG_TERM_KEY];
    unsigned refuse; /* this code instead of a success */
    struct gn_stun asked;
};

static struct gn_addr address(const char *text)
{
    struct gn_addr a;
    assert_int_equal(gn_addr_parse(&a, text, strlen(text)), GN_OK);
    return a;
}

static void begin(struct rig *r)
{
    *r = (struct rig){.now = GN_SECONDS(5), .nonce = "first"};
    gn_rng_init_test(&r->rng, 1, 1);
    gn_stun_long_term_key(r->key, gn_slice_str("ann"), gn_slice_str("example.org"), gn_slice_str("secret"));
    assert_int_equal(gn_turn_init(&r->t, gn_slice_str("ann"), gn_slice_str("secret"), &r->rng), GN_OK);
}

static enum gn_turn_event_type step(struct rig *r)
{
    gn_turn_step(&r->t, &r->ev, r->now);
    return r->ev.type;
}

static void put_success(struct gn_writer *w, const struct gn_stun *m)
{
    const struct gn_addr relayed = address("192.0.2.50:50000"), mapped = address("198.51.100.7:4000");
    uint32_t lifetime_s;
    if (m->method == GN_STUN_ALLOCATE) {
        gn_stun_put_addr(w, GN_STUN_XOR_RELAYED_ADDRESS, &relayed);
        gn_stun_put_addr(w, GN_STUN_XOR_MAPPED_ADDRESS, &mapped);
    }
    if (m->method != GN_STUN_CHANNEL_BIND)
        gn_stun_put_u32(w, GN_STUN_LIFETIME, gn_stun_find_u32(m, &lifetime_s, GN_STUN_LIFETIME) ? lifetime_s : 600);
}

/* The server's answer to the request in r->ev: a challenge unless it is signed with the nonce of now. */
static void answer(struct rig *r)
{
    uint8_t out[GN_STUN_MAX];
    struct gn_slice nonce = {0};
    struct gn_writer w;
    struct gn_addr peer;
    struct gn_slice payload;
    assert_int_equal(gn_stun_read(&r->asked, r->ev.packet, r->ev.len), GN_OK);
    bool is_signed = gn_stun_authentic(&r->asked, r->key, sizeof r->key) == GN_OK;
    bool fresh = gn_stun_find(&r->asked, &nonce, GN_STUN_NONCE) && gn_slice_eq(nonce, gn_slice_str(r->nonce));
    unsigned code = !is_signed ? 401 : !fresh ? 438 : r->refuse;
    gn_stun_begin(&w, out, sizeof out, code ? GN_STUN_ERROR : GN_STUN_SUCCESS, r->asked.method, r->asked.id);
    if (code) {
        gn_stun_put_error(&w, code);
        gn_stun_put(&w, GN_STUN_REALM, "example.org", 11);
        gn_stun_put(&w, GN_STUN_NONCE, r->nonce, strlen(r->nonce));
    } else {
        put_success(&w, &r->asked);
        gn_stun_put_integrity(&w, r->key, sizeof r->key);
    }
    assert_false(gn_turn_receive(&r->t, &peer, &payload, out, gn_stun_end(&w), r->now));
}

static void allocate(struct rig *r)
{
    begin(r);
    assert_int_equal(step(r), GN_TURN_SEND);
    answer(r); /* 401 */
    assert_int_equal(step(r), GN_TURN_SEND);
    answer(r);
    assert_int_equal(step(r), GN_TURN_READY);
    assert_int_equal(step(r), GN_TURN_NOTHING);
}

static void bind(struct rig *r, const struct gn_addr *peer)
{
    assert_int_equal(gn_turn_bind(&r->t, peer, r->now), GN_OK);
    assert_int_equal(step(r), GN_TURN_SEND);
    answer(r);
    assert_int_equal(step(r), GN_TURN_BOUND);
    assert_true(gn_addr_eq(&r->ev.peer, peer));
}

static void an_address_is_got_with_the_credentials_that_the_server_asks_for(void **state)
{
    const struct gn_addr relayed = address("192.0.2.50:50000"), mapped = address("198.51.100.7:4000");
    struct rig r;
    (void)state;
    allocate(&r);
    assert_true(gn_addr_eq(&r.t.relayed, &relayed));
    assert_true(gn_addr_eq(&r.t.mapped, &mapped));
}

static void a_wrong_password_fails_at_once(void **state)
{
    struct rig r;
    (void)state;
    begin(&r);
    r.key[0] ^= 1;
    assert_int_equal(step(&r), GN_TURN_SEND);
    answer(&r);
    assert_int_equal(step(&r), GN_TURN_SEND);
    answer(&r);
    assert_int_equal(step(&r), GN_TURN_FAILED);
    assert_int_equal(r.ev.code, 401);
    assert_int_equal(gn_turn_deadline(&r.t), GN_TIME_NEVER);
}

static void the_address_is_refreshed_at_half_of_its_life_and_with_a_new_nonce(void **state)
{
    struct rig r;
    (void)state;
    allocate(&r);
    assert_int_equal(gn_turn_deadline(&r.t), r.now + GN_SECONDS(300));
    r.now += GN_SECONDS(300);
    r.nonce = "second";
    assert_int_equal(step(&r), GN_TURN_SEND);
    answer(&r); /* 438 */
    assert_int_equal(r.asked.method, GN_STUN_REFRESH);
    assert_int_equal(step(&r), GN_TURN_SEND);
    answer(&r);
    assert_int_equal(step(&r), GN_TURN_NOTHING);
    assert_int_equal(gn_turn_deadline(&r.t), r.now + GN_SECONDS(300));
    r.now += GN_SECONDS(300);
    r.refuse = 437; /* it has forgotten us */
    assert_int_equal(step(&r), GN_TURN_SEND);
    answer(&r);
    assert_int_equal(step(&r), GN_TURN_FAILED);
    assert_int_equal(r.ev.code, 437);
}

static void datagrams_travel_in_the_peers_channel(void **state)
{
    const struct gn_addr peer = address("203.0.113.5:4747"), other = address("203.0.113.6:4747");
    [[gnu::nonstring]] uint8_t datagram[GN_TURN_CHANNEL_HEADER + 5] = "....hello";
    struct gn_slice payload;
    struct gn_addr from;
    struct rig r;
    (void)state;
    allocate(&r);
    assert_int_equal(gn_turn_wrap(&r.t, datagram, &peer, 5, r.now), GN_E_NOT_FOUND);
    assert_int_equal(gn_turn_bind(&r.t, &other, r.now), GN_OK);
    assert_int_equal(gn_turn_wrap(&r.t, datagram, &other, 5, r.now), GN_E_AGAIN);
    assert_int_equal(step(&r), GN_TURN_SEND);
    answer(&r);
    assert_int_equal(step(&r), GN_TURN_BOUND);
    bind(&r, &peer);
    assert_int_equal(gn_turn_wrap(&r.t, datagram, &peer, 5, r.now), GN_OK);
    assert_memory_equal(datagram, "\x40\x01\x00\x05hello", 9);
    assert_true(gn_turn_receive(&r.t, &from, &payload, datagram, sizeof datagram, r.now));
    assert_true(gn_addr_eq(&from, &peer));
    assert_true(gn_slice_eq(payload, gn_slice_str("hello")));
    datagram[1] = 7; /* a channel that is not bound */
    assert_false(gn_turn_receive(&r.t, &from, &payload, datagram, sizeof datagram, r.now));
    datagram[1] = 1;
    datagram[3] = 6; /* longer than the datagram */
    assert_false(gn_turn_receive(&r.t, &from, &payload, datagram, sizeof datagram, r.now));
}

static void a_channel_is_bound_anew_every_four_minutes(void **state)
{
    const struct gn_addr peer = address("203.0.113.5:4747");
    gn_time_us bound;
    struct rig r;
    (void)state;
    allocate(&r);
    bind(&r, &peer);
    bound = r.now;
    for (unsigned i = 0; i < 20; i++) {
        r.now = gn_turn_deadline(&r.t);
        while (step(&r) == GN_TURN_SEND) {
            answer(&r);
            if (r.asked.method == GN_STUN_CHANNEL_BIND) {
                assert_int_equal(r.now - bound, GN_MINUTES(4));
                bound = r.now;
            }
        }
    }
    assert_true(r.now - bound < GN_MINUTES(5));
}

static void a_peer_that_the_server_forbids_is_refused_alone(void **state)
{
    const struct gn_addr peer = address("10.0.0.5:4747"), good = address("203.0.113.6:4747");
    struct rig r;
    (void)state;
    allocate(&r);
    r.refuse = 403;
    assert_int_equal(gn_turn_bind(&r.t, &peer, r.now), GN_OK);
    assert_int_equal(step(&r), GN_TURN_SEND);
    answer(&r);
    assert_int_equal(step(&r), GN_TURN_REFUSED);
    assert_int_equal(r.ev.code, 403);
    r.refuse = 0;
    bind(&r, &good);
}

static void a_channels_number_is_not_given_to_another_peer_too_soon(void **state)
{
    struct gn_addr peer = address("203.0.113.5:1");
    struct rig r;
    (void)state;
    allocate(&r);
    for (unsigned i = 0; i < GN_TURN_PEERS_MAX; i++) {
        peer.port++;
        bind(&r, &peer);
    }
    peer.port++;
    assert_int_equal(gn_turn_bind(&r.t, &peer, r.now), GN_E_FULL);
    peer.port--;
    gn_turn_unbind(&r.t, &peer);
    peer.port++;
    assert_int_equal(gn_turn_bind(&r.t, &peer, r.now), GN_E_FULL);
    r.now += GN_MINUTES(15);
    while (step(&r) == GN_TURN_SEND)
        answer(&r);
    assert_int_equal(gn_turn_bind(&r.t, &peer, r.now), GN_OK);
}

static void a_peer_without_a_channel_is_reached_with_indications(void **state)
{
    const struct gn_addr peer = address("[2001:db8::9]:4747");
    uint8_t out[1400 + GN_TURN_INDICATION_OVERHEAD], data[1400] = {7};
    const struct gn_slice sent = gn_slice_of(data, sizeof data - 3);
    struct gn_slice payload;
    struct gn_addr from;
    struct gn_stun m;
    struct rig r;
    (void)state;
    allocate(&r);
    assert_int_equal(gn_turn_indicate(&r.t, out, &peer, sent, r.now), 0);
    assert_int_equal(step(&r), GN_TURN_SEND);
    answer(&r);
    assert_int_equal(r.asked.method, GN_STUN_CREATE_PERMISSION);
    assert_int_equal(step(&r), GN_TURN_BOUND);
    assert_int_equal(gn_stun_read(&m, out, gn_turn_indicate(&r.t, out, &peer, sent, r.now)), GN_OK);
    assert_true(m.class == GN_STUN_INDICATION && m.method == GN_STUN_SEND);
    assert_true(gn_stun_find(&m, &payload, GN_STUN_DATA) && gn_slice_eq(payload, sent));
    assert_int_equal(step(&r), GN_TURN_NOTHING);

    struct gn_writer w;
    gn_stun_begin(&w, out, sizeof out, GN_STUN_INDICATION, GN_STUN_DATA_FROM, data);
    gn_stun_put_addr(&w, GN_STUN_XOR_PEER_ADDRESS, &peer);
    gn_stun_put(&w, GN_STUN_DATA, sent.data, sent.len);
    assert_true(gn_turn_receive(&r.t, &from, &payload, out, gn_stun_end(&w), r.now));
    assert_true(gn_addr_eq(&from, &peer) && gn_slice_eq(payload, sent));

    r.now += GN_MINUTES(4); /* the permission is renewed before it expires */
    assert_true(gn_turn_indicate(&r.t, out, &peer, sent, r.now) > 0);
    assert_int_equal(step(&r), GN_TURN_SEND);
    answer(&r);
    assert_int_equal(r.asked.method, GN_STUN_CREATE_PERMISSION);
}

static void only_a_signed_redirection_names_an_alternate_server(void **state)
{
    const struct gn_addr other = address("192.0.2.51:3478");
    uint8_t out[GN_STUN_MAX];
    struct gn_slice payload;
    struct gn_addr from;
    struct gn_writer w;
    struct rig r;
    (void)state;
    for (int is_signed = 0; is_signed < 2; is_signed++) {
        begin(&r);
        assert_int_equal(step(&r), GN_TURN_SEND);
        answer(&r);
        assert_int_equal(step(&r), GN_TURN_SEND);
        assert_int_equal(gn_stun_read(&r.asked, r.ev.packet, r.ev.len), GN_OK);
        gn_stun_begin(&w, out, sizeof out, GN_STUN_ERROR, GN_STUN_ALLOCATE, r.asked.id);
        gn_stun_put_error(&w, GN_TURN_TRY_ALTERNATE);
        gn_stun_put_addr(&w, GN_STUN_ALTERNATE_SERVER, &other);
        if (is_signed)
            gn_stun_put_integrity(&w, r.key, sizeof r.key);
        assert_false(gn_turn_receive(&r.t, &from, &payload, out, gn_stun_end(&w), r.now));
        assert_int_equal(step(&r), GN_TURN_FAILED);
        assert_int_equal(r.ev.code, GN_TURN_TRY_ALTERNATE);
        assert_int_equal(gn_addr_eq(&r.ev.peer, &other), is_signed);
    }
}

static void verifying_an_allocation_that_the_server_has_lost_fails(void **state)
{
    struct rig r;
    (void)state;
    allocate(&r);
    r.refuse = 437;
    gn_turn_verify(&r.t, r.now);
    assert_int_equal(step(&r), GN_TURN_SEND);
    answer(&r);
    assert_int_equal(step(&r), GN_TURN_FAILED);
    assert_int_equal(r.ev.code, 437);
}

static void the_address_is_given_up_at_the_end_even_without_an_answer(void **state)
{
    uint32_t lifetime_s = 1;
    struct rig r;
    (void)state;
    allocate(&r);
    gn_turn_close(&r.t, r.now);
    assert_int_equal(step(&r), GN_TURN_SEND);
    answer(&r);
    assert_true(gn_stun_find_u32(&r.asked, &lifetime_s, GN_STUN_LIFETIME));
    assert_int_equal(lifetime_s, 0);
    assert_int_equal(step(&r), GN_TURN_GONE);
    allocate(&r);
    gn_turn_close(&r.t, r.now);
    assert_int_equal(step(&r), GN_TURN_SEND);
    r.now += GN_MS(500);
    assert_int_equal(step(&r), GN_TURN_SEND);
    r.now += GN_SECONDS(1);
    assert_int_equal(step(&r), GN_TURN_GONE);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_address_is_got_with_the_credentials_that_the_server_asks_for),
        cmocka_unit_test(a_wrong_password_fails_at_once),
        cmocka_unit_test(the_address_is_refreshed_at_half_of_its_life_and_with_a_new_nonce),
        cmocka_unit_test(datagrams_travel_in_the_peers_channel),
        cmocka_unit_test(a_channel_is_bound_anew_every_four_minutes),
        cmocka_unit_test(a_peer_that_the_server_forbids_is_refused_alone),
        cmocka_unit_test(a_channels_number_is_not_given_to_another_peer_too_soon),
        cmocka_unit_test(a_peer_without_a_channel_is_reached_with_indications),
        cmocka_unit_test(only_a_signed_redirection_names_an_alternate_server),
        cmocka_unit_test(verifying_an_allocation_that_the_server_has_lost_fails),
        cmocka_unit_test(the_address_is_given_up_at_the_end_even_without_an_answer),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
