/* tests/unit/transport/test_pake.c - CPace's test vectors, spoken codes, and the limit on guesses. */
#include <sodium.h>
#include <string.h>

#include "base/hex.h"
#include "tests/support/gn_cmocka.h"
#include "transport/pake/handshake.h"
#include "transport/pake/words.h"

/* The vectors for ristretto255 and SHA-512 of draft-irtf-cfrg-cpace, from "G_Coffee25519" in testvectors.json of
 * github.com/cfrg/draft-irtf-cfrg-cpace at commit 45270cce. */
#define CI "6f630b425f726573706f6e6465720b415f696e69746961746f72"
#define SID "7e4b4791d6a8ef019b936c79fb7f2c57"
#define SCALAR_A "da3d23700a9e5699258aef94dc060dfda5ebb61f02a5ea77fad53f4ff0976d08"
#define SHARE_A "d40fb265a7abeaee7939d91a585fe59f7053f982c296ec413c624c669308f87a"
#define SCALAR_B "d2316b454718c35362d83d69df6320f38578ed5984651435e2949762d900b80d"
#define SHARE_B "08bcf6e9777a9c313a3db6daa510f2d398403319c2341bd506a92e672eb7e307"
#define ISK \
    "4c5469a16b2364c4b944ebc1a79e51d1674ad47db26e8718154f59faebfaa52d" \
    "8346f30aa58377117eb20d527f2cbc5c76381f7fd372e89df8239f87f2e02ed1"
#define INVALID_POINT "2b3c6b8c4f3800e7aef6864025b4ed79bd599117e427c41bd47d93d654b4a51c"

static struct gn_slice from_hex(uint8_t out[64], const char *text)
{
    size_t len = 0;
    assert_int_equal(gn_hex_decode(out, 64, &len, text, strlen(text)), GN_OK);
    return gn_slice_of(out, len);
}

static void cpace_reproduces_the_vectors_of_the_draft(void **state)
{
    (void)state;
    uint8_t ci[64], sid[64], buffer[64], key[GN_CPACE_KEY_BYTES];
    struct gn_cpace c;
    struct gn_cpace_input in = {.password = gn_slice_str("Password"),
                                .channel = from_hex(ci, CI),
                                .session = from_hex(sid, SID),
                                .initiator_data = gn_slice_str("ADa"),
                                .responder_data = gn_slice_str("ADb")};
    for (int side = 0; side < 2; side++) {
        in.is_initiator = side == 0;
        assert_int_equal(gn_cpace_start(&c, &in, from_hex(buffer, side ? SCALAR_B : SCALAR_A).data), GN_OK);
        assert_memory_equal(c.share, from_hex(buffer, side ? SHARE_B : SHARE_A).data, sizeof c.share);
        assert_int_equal(gn_cpace_finish(&c, key, &in, from_hex(buffer, side ? SHARE_A : SHARE_B).data), GN_OK);
        assert_memory_equal(key, from_hex(buffer, ISK).data, sizeof key);
    }
    assert_int_equal(gn_cpace_start(&c, &in, from_hex(buffer, SCALAR_A).data), GN_OK);
    assert_int_equal(gn_cpace_finish(&c, key, &in, from_hex(buffer, INVALID_POINT).data), GN_E_AUTH);
    assert_int_equal(gn_cpace_start(&c, &in, from_hex(buffer, SCALAR_A).data), GN_OK);
    assert_int_equal(gn_cpace_finish(&c, key, &in, (const uint8_t[GN_CPACE_SHARE_BYTES]){0}), GN_E_AUTH);
}

static void the_words_have_distinct_prefixes_and_survive_printing(void **state)
{
    (void)state;
    char text[GN_CODE_TEXT_MAX], why[GN_CODE_WHY_MAX];
    struct gn_code parsed;
    for (uint16_t i = 0; i < GN_WORDS; i++) {
        const struct gn_code code = {.channel = 9999, .words = {i, i, i}};
        assert_in_range(strlen(gn_words_at(i)), GN_WORD_PREFIX, GN_WORD_MAX);
        assert_true(i == 0 || strncmp(gn_words_at(i - 1U), gn_words_at(i), GN_WORD_PREFIX) < 0);
        gn_code_print(text, &code);
        assert_int_equal(gn_code_parse(&parsed, why, gn_slice_str(text)), GN_OK);
        assert_memory_equal(&parsed, &code, sizeof code);
    }
}

static void a_typing_error_is_reported_before_it_costs_a_guess(void **state)
{
    (void)state;
    static const char *const invalid[] = {"",
                                          "4821-maple-otter",
                                          "482-maple-otter-violin",
                                          "0821-maple-otter-violin",
                                          "4821-maple-otter-violin-maple",
                                          "4821-maple-oter-violin",
                                          "4821-maple-otter-violn"};
    char why[GN_CODE_WHY_MAX];
    struct gn_code code;
    assert_int_equal(gn_code_parse(&code, why, gn_slice_str(" '4821 Maple OTTER\xe2\x80\x93violin'.\r\n")), GN_OK);
    for (size_t i = 0; i < sizeof invalid / sizeof *invalid; i++)
        assert_int_equal(gn_code_parse(&code, why, gn_slice_str(invalid[i])), GN_E_INVALID);
    assert_non_null(strstr(why, "Did you mean 'violin'?"));
}

struct side {
    struct gn_handshake_party party;
    struct gn_handshake handshake;
};

static void init_sides(struct side *host, struct side *guest)
{
    *host = (struct side){
        .party = {
            .code = {.channel = 4821, .words = {1, 2, 3}}, .purpose = GN_CODE_SEND, .is_host = true, .self = {{1}}}};
    *guest = (struct side){.party = {.code = host->party.code, .purpose = GN_CODE_SEND, .self = {{2}}}};
    gn_rng_init_test(&host->party.rng, 1, 1);
    gn_rng_init_test(&guest->party.rng, 1, 2);
}

/* Delivers up to `messages` messages, one byte at a time. The host sees the guest under the id `seen_as`. */
static void run(struct side *host, struct side *guest, unsigned messages, uint8_t seen_as)
{
    (void)gn_handshake_start(&host->handshake, &host->party, &(struct gn_id){{seen_as}});
    struct gn_slice message = gn_handshake_start(&guest->handshake, &guest->party, &host->party.self);
    for (unsigned n = 0; n < messages; n++) {
        struct gn_slice reply = {0};
        for (size_t i = 0; i < message.len; i++)
            reply = gn_handshake_feed(n % 2 ? &guest->handshake : &host->handshake,
                                      &(struct gn_slice){message.data + i, 1});
        message = reply;
    }
}

static void only_the_same_code_network_and_ids_are_confirmed(void **state)
{
    (void)state;
    struct side host, guest;
    for (int change = 0; change < 4; change++) {
        init_sides(&host, &guest);
        guest.party.code.words[2] = change == 1 ? 4 : 3;
        guest.party.net_id[0] = change == 2;
        run(&host, &guest, 4, change == 3 ? 9 : 2);
        assert_int_equal(host.handshake.state, change ? GN_HANDSHAKE_WRONG_CODE : GN_HANDSHAKE_CONFIRMED);
        assert_int_equal(guest.handshake.state, host.handshake.state);
    }
}

static void the_channel_is_public_and_does_not_depend_on_the_words(void **state)
{
    (void)state;
    struct side host, guest;
    struct gn_id a, b;
    init_sides(&host, &guest);
    guest.party.code.words[0] = 1000;
    gn_handshake_channel_key(&a, &host.party);
    gn_handshake_channel_key(&b, &guest.party);
    assert_memory_equal(&a, &b, sizeof a);
    guest.party.code.channel++;
    run(&host, &guest, 4, 2);
    assert_int_equal(host.handshake.state, GN_HANDSHAKE_REFUSED);
    assert_int_equal(host.party.guesses + guest.party.guesses, 0);
}

static void each_side_allows_eight_guesses_including_abandoned_ones(void **state)
{
    (void)state;
    struct side host, guest;
    for (int test_host = 0; test_host < 2; test_host++) {
        struct side *tested = test_host ? &host : &guest, *other = test_host ? &guest : &host;
        init_sides(&host, &guest);
        for (unsigned i = 0; i < 8; i++) {
            run(&host, &guest, 2, 2);
            assert_int_equal(tested->handshake.state, GN_HANDSHAKE_SHARE_SENT);
            other->party.guesses = 0;
        }
        run(&host, &guest, 4, 2);
        assert_int_equal(tested->handshake.state, GN_HANDSHAKE_REFUSED);
        assert_int_not_equal(other->handshake.state, GN_HANDSHAKE_CONFIRMED);
    }
}

static void a_guarded_handshake_costs_no_guess_unless_both_sides_have_the_guest_key(void **state)
{
    (void)state;
    enum { NO_FAULT, OTHER_KEY, ECHOED_NONCE, FAULTS };
    struct side host, guest;
    for (int fault = NO_FAULT; fault < FAULTS; fault++) {
        init_sides(&host, &guest);
        host.party.code.is_long = guest.party.code.is_long = 1;
        guest.party.guest_key.b[0] = fault == OTHER_KEY;
        (void)gn_handshake_start(&host.handshake, &host.party, &guest.party.self);
        struct gn_slice message = gn_handshake_start_guarded(&guest.handshake, &guest.party, &host.party.self);
        assert_memory_equal(message.data, "\2\1\0\0", 4);
        message = gn_handshake_feed(&host.handshake, &message);
        if (fault == ECHOED_NONCE)
            memcpy(host.handshake.out, guest.handshake.session, GN_HANDSHAKE_NONCE_BYTES);
        for (unsigned n = 1; n < 4; n++)
            message = gn_handshake_feed(n % 2 ? &guest.handshake : &host.handshake, &message);
        assert_int_equal(fault == OTHER_KEY ? host.handshake.state : guest.handshake.state,
                         fault ? GN_HANDSHAKE_REFUSED : GN_HANDSHAKE_CONFIRMED);
        assert_int_equal(guest.party.guesses, fault == NO_FAULT);
        assert_int_equal(host.party.guesses, fault != OTHER_KEY);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(cpace_reproduces_the_vectors_of_the_draft),
        cmocka_unit_test(the_words_have_distinct_prefixes_and_survive_printing),
        cmocka_unit_test(a_typing_error_is_reported_before_it_costs_a_guess),
        cmocka_unit_test(only_the_same_code_network_and_ids_are_confirmed),
        cmocka_unit_test(the_channel_is_public_and_does_not_depend_on_the_words),
        cmocka_unit_test(each_side_allows_eight_guesses_including_abandoned_ones),
        cmocka_unit_test(a_guarded_handshake_costs_no_guess_unless_both_sides_have_the_guest_key),
    };
    return sodium_init() < 0 ? 1 : cmocka_run_group_tests(tests, NULL, NULL);
}
