/* tests/unit/transport/test_meeting.c - the items in Mainline, the order of probes, and the lobbies of `pair`. */
#include <sodium.h>
#include <string.h>

#include "tests/support/gn_cmocka.h"
#include "transport/meeting/attempt.h"
#include "transport/pake/handshake.h"
#include "transport/pake/lobby.h"

static const uint8_t net_id[16] = {7};

static struct gn_meeting_identity identity(uint8_t number)
{
    struct gn_meeting_identity out;
    const uint8_t seed[32] = {number};
    assert_int_equal(crypto_sign_seed_keypair(out.id.b, out.secret, seed), 0);
    return out;
}

static struct gn_addr addr(const char *text)
{
    struct gn_addr out;
    assert_int_equal(gn_addr_parse(&out, text, strlen(text)), GN_OK);
    return out;
}

static void only_the_named_node_can_write_its_record(void **state)
{
    const struct gn_meeting_identity alice = identity(1), mallory = identity(2);
    struct gn_meeting_record record = {.id = alice.id, .expires = 99, .poll_s = 5}, read;
    uint8_t item[GN_MEETING_RECORD_BYTES];
    struct gn_meeting_keys today, tomorrow;
    struct gn_rng rng;
    (void)state;
    gn_rng_init_test(&rng, 1, 0);
    gn_meeting_derive_keys(&today, GN_MEETING_RECORD, net_id, &alice.id, 20000);
    gn_meeting_derive_keys(&tomorrow, GN_MEETING_RECORD, net_id, &alice.id, 20001);
    record.endpoint.v4 = addr("10.0.0.1:22");
    for (; record.candidates.addrs_len < GN_NAT_CANDIDATES_ADDRS_MAX; record.candidates.addrs_len++)
        record.candidates.addrs[record.candidates.addrs_len] = addr("[2a01::1]:4747");
    for (; record.candidates.relays_len < GN_NAT_CANDIDATES_RELAYS_MAX; record.candidates.relays_len++)
        record.candidates.relays[record.candidates.relays_len] =
            (struct gn_contact){.id = mallory.id, .addr = addr("[2a02::1]:4747")};
    gn_meeting_record_encode(item, &record, &today, &alice, &rng);
    assert_int_equal(gn_meeting_record_decode(&read, gn_slice_of(item, sizeof item), &today), GN_OK);
    assert_int_equal(read.expires, 99);
    assert_int_equal(read.candidates.relays_len, GN_MEETING_RELAYS_MAX);
    assert_int_equal(read.endpoint.v4.family, GN_ADDR_NONE); /* A record cannot aim probes at the reader's LAN. */
    assert_int_equal(gn_meeting_record_decode(&read, gn_slice_of(item, sizeof item), &tomorrow), GN_E_MALFORMED);
    gn_meeting_record_encode(item, &record, &today, &mallory, &rng);
    assert_int_equal(gn_meeting_record_decode(&read, gn_slice_of(item, sizeof item), &today), GN_E_MALFORMED);
}

static void a_request_is_bound_to_its_caller_host_and_time(void **state)
{
    const struct gn_meeting_identity caller = identity(1), host = identity(2), other = identity(3);
    const struct gn_meeting_request request = {.caller = caller.id, .secret = {9}, .endpoint.v4 = addr("81.1.1.1:1")};
    struct gn_meeting_request read;
    struct gn_meeting_sealed sealed = {.time = 1000};
    struct gn_rng rng;
    (void)state;
    gn_rng_init_test(&rng, 1, 0);
    assert_int_equal(gn_meeting_request_seal(&sealed, &request, &host.id, &caller, &rng), GN_OK);
    assert_int_equal(gn_meeting_request_open(&read, &sealed, &host), GN_OK);
    assert_true(gn_meeting_endpoint_eq(&read.endpoint, &request.endpoint) && read.secret[0] == 9);
    assert_int_equal(gn_meeting_request_open(&read, &sealed, &other), GN_E_MALFORMED);
    sealed.time++;
    assert_int_equal(gn_meeting_request_open(&read, &sealed, &host), GN_E_MALFORMED);
    assert_int_equal(gn_meeting_request_seal(&sealed, &request, &host.id, &other, &rng), GN_OK);
    assert_int_equal(gn_meeting_request_open(&read, &sealed, &host), GN_E_MALFORMED);
}

static void full_mailboxes_and_member_lists_keep_the_newest_entries(void **state)
{
    struct gn_meeting_mailbox box = {.len = 0};
    struct gn_meeting_member_list member_list = {.len = 0};
    (void)state;
    for (unsigned i = 0; i < 40; i++) {
        const uint8_t number = (uint8_t)(i * 7U % 20U + 1U);
        gn_meeting_mailbox_add(&box, &(struct gn_meeting_sealed){.time = number, .bytes = {number}});
        gn_meeting_member_list_add(&member_list, &(struct gn_meeting_member){.time = number, .id = {{number}}});
    }
    for (size_t i = 0; i < GN_MEETING_MAILBOX_REQUESTS; i++)
        assert_int_equal(box.requests[i].time, 20U - i);
    for (size_t i = 0; i < GN_MEETING_MEMBER_LIST_MAX; i++)
        assert_int_equal(member_list.members[i].id.b[0], 20U - i);
}

struct sent {
    unsigned openers, probes, guesses;
    uint16_t other_port; /* The last destination port that was not the peer's usual port. */
    uint16_t spare;      /* The spare port while it is open. */
    uint8_t spare_ttl;   /* The TTL of the last probe from that port. */
    struct gn_punch_limit limit;
};

static void count_sent(void *ctx, const struct gn_addr *to, uint8_t ttl, struct gn_slice datagram)
{
    struct sent *sent = ctx;
    (void)datagram;
    sent->other_port = to->port != 1 ? to->port : sent->other_port;
    ++*(to->port != 1 ? &sent->guesses : ttl ? &sent->openers : &sent->probes);
}

static void ignore_step(void *ctx, enum gn_traversal_what what, const struct gn_id *peer, const struct gn_addr *via,
                        const char *why)
{
    (void)ctx, (void)what, (void)peer, (void)via, (void)why;
}

static bool note_ports(void *ctx, const struct gn_punch_request *r)
{
    struct sent *sent = ctx;
    if (r->action == GN_PUNCH_SEND_FROM_SPARE) {
        sent->spare_ttl = r->packet.ttl;
        sent->spare = r->spare;
    } else if (r->action == GN_PUNCH_CLOSE_SPARE) {
        assert_int_equal(r->spare, sent->spare);
        sent->spare = 0;
    }
    return gn_punch_attempt_admit(&sent->limit, r);
}

static const struct gn_meeting_calls calls = {.send = count_sent, .note = ignore_step, .ports = note_ports};

static struct sent run_caller(bool is_trusted, gn_time_us until)
{
    static const uint8_t secret[GN_PUNCH_SECRET];
    struct sent sent = {0};
    struct gn_rng rng;
    struct gn_meeting_env env = {
        .rng = &rng, .calls = &calls, .ctx = &sent, .endpoint = {.v4 = addr("81.1.1.1:1"), .may_search = true}};
    struct gn_meeting_attempt a = {.env = &env,
                                   .endpoint = {.v4 = addr("82.1.1.1:1"), .ports_vary = true, .may_search = true},
                                   .is_trusted = is_trusted};
    gn_rng_init_test(&rng, 1, 0);
    gn_meeting_attempt_begin(&a, secret, true);
    gn_meeting_attempt_probe_after(&a, GN_SECONDS(6));
    while (env.now < until)
        env.now = gn_punch_attempt_tick(&a.schedule, env.now);
    return sent;
}

static void no_probe_reaches_the_host_before_it_has_polled(void **state)
{
    const struct sent sent = run_caller(true, GN_SECONDS(6));
    (void)state;
    assert_true(sent.openers > 1);
    assert_int_equal(sent.probes + sent.guesses, 0);
}

static void a_stranger_cannot_cause_a_port_search(void **state)
{
    const struct sent stranger = run_caller(false, GN_TIME_NEVER);
    (void)state;
    assert_int_equal(stranger.guesses, 0);
    assert_in_range(stranger.probes, 10, 50);
    assert_int_equal(run_caller(true, GN_TIME_NEVER).guesses, GN_PUNCH_GUESSES);
}

static void an_attempt_cannot_end_the_port_search_of_another_attempt(void **state)
{
    static const uint8_t secret[GN_PUNCH_SECRET];
    struct sent sent = {0};
    struct gn_rng rng;
    struct gn_meeting_env env = {.rng = &rng,
                                 .calls = &calls,
                                 .ctx = &sent,
                                 .endpoint = {.v4 = addr("81.1.1.1:1"), .ports_vary = true, .may_search = true}};
    struct gn_meeting_attempt both[2];
    (void)state;
    gn_rng_init_test(&rng, 1, 0);
    for (size_t i = 0; i < 2; i++) {
        both[i] = (struct gn_meeting_attempt){
            .env = &env, .endpoint = {.v4 = addr("82.1.1.1:1"), .may_search = true}, .is_trusted = true};
        gn_meeting_attempt_begin(&both[i], secret, false);
        gn_meeting_attempt_probe_after(&both[i], 0);
        (void)gn_punch_attempt_tick(&both[i].schedule, GN_PUNCH_FALLBACK_AFTER);
        assert_int_equal(both[i].schedule.is_searching, i == 0);
    }
    gn_punch_attempt_end(&both[1].schedule);
    assert_true(sent.limit.is_searching);
    gn_punch_attempt_end(&both[0].schedule);
    assert_false(sent.limit.is_searching);
    assert_true(gn_meeting_attempt_must_wait(&both[1]));
}

static struct sent run_between_stable_ports(bool is_caller, gn_time_us until)
{
    static const uint8_t secret[GN_PUNCH_SECRET];
    struct sent sent = {0};
    struct gn_rng rng;
    struct gn_meeting_env env = {.rng = &rng, .calls = &calls, .ctx = &sent, .endpoint.v4 = addr("81.1.1.1:1")};
    struct gn_meeting_attempt a = {.env = &env, .endpoint.v4 = addr("82.1.1.1:1")};
    gn_rng_init_test(&rng, 1, 0);
    gn_meeting_attempt_begin(&a, secret, is_caller);
    gn_meeting_attempt_probe_after(&a, 0);
    while (env.now < until)
        env.now = gn_punch_attempt_tick(&a.schedule, env.now);
    return sent;
}

static void the_host_falls_back_to_the_spare_port_of_the_caller(void **state)
{
    const uint16_t spare = run_between_stable_ports(true, GN_SECONDS(1)).spare;
    (void)state;
    assert_in_range(spare, 49152, 65535);
    assert_int_equal(run_between_stable_ports(false, GN_SECONDS(1)).other_port, 0);
    assert_int_equal(run_between_stable_ports(false, GN_SECONDS(2)).other_port, spare);
    assert_int_equal(run_between_stable_ports(true, GN_TIME_NEVER).spare, 0);
}

static void the_host_tries_its_own_spare_port_last(void **state)
{
    const struct sent caller = run_between_stable_ports(true, GN_SECONDS(1));
    const struct sent host = run_between_stable_ports(false, GN_SECONDS(4));
    (void)state;
    assert_int_equal(caller.spare_ttl, GN_PUNCH_TTL);
    assert_int_equal(caller.other_port, caller.spare);
    assert_int_equal(run_between_stable_ports(false, GN_SECONDS(3)).spare, 0);
    assert_int_equal(host.spare, caller.spare);
    assert_int_equal(host.spare_ttl, 0);
    assert_int_equal(run_between_stable_ports(false, GN_TIME_NEVER).spare, 0);
}

static void the_key_of_a_long_code_depends_only_on_its_first_words(void **state)
{
    static const char *const texts[] = {"4821-violin-maple-maple-otter-violin", "4821-violin-maple-otter-maple-otter",
                                        "4821-violin-otter-maple-otter-violin"};
    char why[GN_CODE_WHY_MAX], printed[GN_CODE_TEXT_MAX];
    struct gn_handshake_party party = {.purpose = GN_CODE_SEND};
    struct gn_id keys[3];
    (void)state;
    for (size_t i = 0; i < 3; i++) {
        assert_int_equal(gn_code_parse(&party.code, why, gn_slice_str(texts[i])), GN_OK);
        gn_code_print(printed, &party.code);
        assert_string_equal(printed, texts[i]);
        assert_true(gn_handshake_channel_key(&keys[i], &party));
    }
    assert_true(gn_id_eq(&keys[0], &keys[1]) && !gn_id_eq(&keys[0], &keys[2]));
}

static enum gn_handshake_state greet(struct gn_handshake_party *host, struct gn_handshake_party *guest)
{
    struct gn_handshake at_host, at_guest;
    struct gn_slice hello = gn_handshake_start(&at_guest, guest, &host->self);
    (void)gn_handshake_start(&at_host, host, &guest->self);
    (void)gn_handshake_feed(&at_host, &hello);
    return at_host.state;
}

static void a_guest_without_the_key_cannot_void_a_long_code(void **state)
{
    char why[GN_CODE_WHY_MAX];
    struct gn_handshake_party host = {.purpose = GN_CODE_SEND};
    (void)state;
    assert_int_equal(gn_code_parse(&host.code, why, gn_slice_str("4821-violin-maple-maple-otter-violin")), GN_OK);
    gn_rng_init_test(&host.rng, 1, 0);
    assert_true(gn_handshake_derive_guest_key(&host));
    struct gn_handshake_party guest = host, relay = host;
    host.is_host = true;
    assert_true(gn_handshake_channel_key(&relay.guest_key, &host)); /* A volunteer may learn this key. */
    for (unsigned i = 0; i < GN_HANDSHAKE_GUESSES_MAX; i++)
        assert_int_equal(greet(&host, &relay), i < 4 ? GN_HANDSHAKE_SHARE_SENT : GN_HANDSHAKE_REFUSED);
    assert_int_equal(greet(&host, &guest), GN_HANDSHAKE_SHARE_SENT);
}

/* Returns the port to which the node sends a packet in reaction, or 0 if it sends none. */
static unsigned serve(struct gn_lobbies *l, enum gn_lobby_type type, uint16_t from, gn_wall_s sent, gn_wall_s now)
{
    struct gn_lobby_packet packet = {.type = type, .channel = 4821, .host = {{1}}, .time = sent};
    struct gn_addr peer = {.family = GN_ADDR_V4, .port = from};
    return gn_lobby_serve(l, &packet, &peer, GN_SECONDS(now), now) ? peer.port : 0U;
}

static void a_lobby_responds_only_while_a_member_keeps_it_open(void **state)
{
    static uint8_t bytes[GN_LOBBY_PACKET_MAX];
    static const uint8_t other_net_id[16] = {8};
    struct gn_lobby_packet packet = {.type = GN_LOBBY_OPEN, .channel = 4821};
    struct gn_lobbies l = {0};
    (void)state;
    const size_t len = gn_lobby_encode(bytes, &packet, other_net_id);
    assert_int_equal(gn_lobby_decode(&packet, gn_slice_of(bytes, len), net_id), GN_E_AUTH);
    assert_int_equal(serve(&l, GN_LOBBY_FIND, 2, 0, 1000), 0);
    assert_int_equal(serve(&l, GN_LOBBY_OPEN, 1, 500, 1000), 0);
    assert_int_equal(serve(&l, GN_LOBBY_OPEN, 1, 1000, 1000), 1);
    assert_int_equal(serve(&l, GN_LOBBY_OPEN, 3, 1000, 1001), 0); /* A replay. */
    assert_int_equal(serve(&l, GN_LOBBY_FIND, 2, 0, 1001), 2);
    assert_int_equal(serve(&l, GN_LOBBY_DATA, 2, 0, 1001), 1);
    assert_int_equal(serve(&l, GN_LOBBY_DATA, 1, 0, 1001), 2);
    assert_int_equal(serve(&l, GN_LOBBY_FIND, 2, 0, 1010), 0);
    assert_int_equal(serve(&l, GN_LOBBY_OPEN, 3, 1000, 1011), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_the_named_node_can_write_its_record),
        cmocka_unit_test(a_request_is_bound_to_its_caller_host_and_time),
        cmocka_unit_test(full_mailboxes_and_member_lists_keep_the_newest_entries),
        cmocka_unit_test(no_probe_reaches_the_host_before_it_has_polled),
        cmocka_unit_test(a_stranger_cannot_cause_a_port_search),
        cmocka_unit_test(an_attempt_cannot_end_the_port_search_of_another_attempt),
        cmocka_unit_test(the_host_falls_back_to_the_spare_port_of_the_caller),
        cmocka_unit_test(the_host_tries_its_own_spare_port_last),
        cmocka_unit_test(the_key_of_a_long_code_depends_only_on_its_first_words),
        cmocka_unit_test(a_guest_without_the_key_cannot_void_a_long_code),
        cmocka_unit_test(a_lobby_responds_only_while_a_member_keeps_it_open),
    };
    return sodium_init() < 0 || cmocka_run_group_tests(tests, NULL, NULL);
}
