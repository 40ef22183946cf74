/* tests/unit/transport/test_mainline_wire.c - the Mainline messages, node ids and signatures.
 *
 * The test vectors are those of BEP 42 ("Node ID restriction") and BEP 44 ("Test Vectors"), and the example messages
 * follow BEP 5. All three are at https://www.bittorrent.org/beps/. */
#include <string.h>

#include "base/hex.h"
#include "tests/support/gn_cmocka.h"
#include "transport/mainline/bencode.h"
#include "transport/mainline/krpc.h"

static void unhex(uint8_t *out, size_t len, const char *text)
{
    size_t got = 0;
    assert_int_equal(gn_hex_decode(out, len, &got, text, strlen(text)), GN_OK);
    assert_int_equal(got, len);
}

static struct gn_addr addr_of(const char *text)
{
    struct gn_addr addr;
    assert_int_equal(gn_addr_parse(&addr, text, strlen(text)), GN_OK);
    return addr;
}

static void ids_match_the_vectors_of_bep_42(void **state)
{
    static const char *const vectors[][2] = {
        {"124.31.75.21:1", "5fbfbff10c5d6a4ec8a88e4c6ab4c28b95eee401"},
        {"21.75.31.124:1", "5a3ce9c14e7a08645677bbd1cfe7d8f956d53256"},
        {"65.23.51.170:1", "a5d43220bc8f112a3d426c84764f8c2a1150e616"},
        {"84.124.73.14:1", "1b0321dd1bb1fe518101ceef99462b947a01ff41"},
        {"43.213.53.83:1", "e56f6cbf5b7c4be0237986d5243b87aa6d51305a"},
    };
    (void)state;
    for (size_t i = 0; i < sizeof vectors / sizeof vectors[0]; i++) {
        struct gn_mainline_contact c = {.addr = addr_of(vectors[i][0])};
        unhex(c.id, sizeof c.id, vectors[i][1]);
        assert_true(gn_mainline_id_is_valid(&c));
        c.id[2] ^= 4U; /* Bit 22 is free. */
        assert_true(gn_mainline_id_is_valid(&c));
        c.id[2] ^= 8U;
        assert_false(gn_mainline_id_is_valid(&c));
        c.addr = addr_of("192.168.1.1:1");
        assert_true(gn_mainline_id_is_valid(&c));
    }
}

static void the_mutable_item_of_bep_44_has_its_target_and_signature(void **state)
{
    uint8_t key[GN_MAINLINE_KEY], signature[GN_MAINLINE_SIGNATURE], target[GN_MAINLINE_ID], expected[GN_MAINLINE_ID];
    struct gn_mainline_signed item = {key, signature, 1, gn_slice_str("12:Hello World!")};
    (void)state;
    unhex(key, sizeof key, "77ff84905a91936367c01360803104f92432fcd904a43511876df5cdf3e7e548");
    unhex(signature, sizeof signature,
          "305ac8aeb6c9c151fa120f120ea2cfb923564e11552d06a5d856091e5e853cff"
          "1260d3f39e4999684aa92eb73ffd136e6f4f3ecbfda0ce53a1608ecd7ae21f01");
    unhex(expected, sizeof expected, "4a533d47ec9c7d95b1ad75f576cffc641853b750");
    gn_mainline_item_target(target, key);
    assert_memory_equal(target, expected, sizeof target);
    assert_true(gn_mainline_item_verify(&item));
    item.seq = 2;
    assert_false(gn_mainline_item_verify(&item));
    item.seq = 1;
    item.encoded = gn_slice_str("12:Hello World?");
    assert_false(gn_mainline_item_verify(&item));
}

static void a_valid_item_under_another_key_is_a_forgery(void **state)
{
    struct gn_mainline_versions own, other;
    (void)state;
    gn_mainline_item_init(&own, (const uint8_t[32]){1});
    gn_mainline_item_init(&other, (const uint8_t[32]){2});
    gn_mainline_item_draft(&other, gn_slice_str("value"));
    assert_true(gn_mainline_item_sign(&other, INT64_MAX));
    assert_true(gn_mainline_item_verify(&other.draft));
    assert_int_equal(gn_mainline_item_accept(&own, &other.draft), GN_MAINLINE_FORGED);
    assert_int_equal(own.seq_max, 0);
    assert_false(gn_mainline_item_sign(&other, 0));
}

static void assert_query(struct gn_krpc_query q, const char *expected)
{
    uint8_t out[GN_KRPC_QUERY_MAX + 1] = {0};
    memcpy(q.transaction, "aaaa", 4);
    q.id = (const uint8_t *)"abcdefghij0123456789";
    q.target = (const uint8_t *)"mnopqrstuvwxyz123456";
    q.token = gn_slice_str("aoeusnth");
    assert_int_equal(gn_krpc_write(out, &q), strlen(expected));
    assert_string_equal((const char *)out, expected);
}

static void queries_are_read_only_and_have_sorted_keys(void **state)
{
    uint8_t letters[GN_MAINLINE_SIGNATURE];
    const struct gn_mainline_signed item = {letters, letters, 8, gn_slice_str("2:hi")};
    (void)state;
    memset(letters, 'x', sizeof letters);
    assert_query((struct gn_krpc_query){.method = GN_KRPC_FIND_NODE, .want = GN_KRPC_WANT_BOTH},
                 "d1:ad2:id20:abcdefghij01234567896:target20:mnopqrstuvwxyz1234564:wantl2:n42:n6ee"
                 "1:q9:find_node2:roi1e1:t4:aaaa1:y1:qe");
    assert_query((struct gn_krpc_query){.method = GN_KRPC_ANNOUNCE_PEER, .port = 6881},
                 "d1:ad2:id20:abcdefghij012345678912:implied_porti1e9:info_hash20:mnopqrstuvwxyz1234564:porti6881e"
                 "5:token8:aoeusnthe1:q13:announce_peer2:roi1e1:t4:aaaa1:y1:qe");
    assert_query(
        (struct gn_krpc_query){.method = GN_KRPC_GET, .seq = 7},
        "d1:ad2:id20:abcdefghij01234567893:seqi7e6:target20:mnopqrstuvwxyz123456e1:q3:get2:roi1e1:t4:aaaa1:y1:qe");
    assert_query((struct gn_krpc_query){.method = GN_KRPC_PUT, .seq = 7, .item = &item},
                 "d1:ad3:casi7e2:id20:abcdefghij01234567891:k32:xxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxx3:seqi8e3:sig64:"
                 "xxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxx5:token8:aoeusnth1:v2:hie"
                 "1:q3:put2:roi1e1:t4:aaaa1:y1:qe");
}

static void the_largest_put_fits_a_packet(void **state)
{
    static const uint8_t zeros[GN_MAINLINE_VALUE_MAX];
    uint8_t out[GN_KRPC_QUERY_MAX];
    struct gn_mainline_versions v;
    (void)state;
    gn_mainline_item_init(&v, zeros);
    gn_mainline_item_draft(&v, gn_slice_of(zeros, sizeof zeros));
    assert_true(gn_mainline_item_sign(&v, INT64_MAX));
    const struct gn_krpc_query q = {.method = GN_KRPC_PUT,
                                    .id = zeros,
                                    .seq = INT64_MAX - 1,
                                    .token = gn_slice_of(zeros, GN_KRPC_TOKEN_MAX),
                                    .item = &v.draft};
    assert_in_range(gn_krpc_write(out, &q), sizeof zeros, GN_KRPC_QUERY_MAX);
}

static void a_response_yields_its_token_and_valid_peers(void **state)
{
    struct gn_krpc_response r;
    struct gn_addr peer;
    const struct gn_addr first = addr_of("97.120.106.101:11893");
    (void)state;
    assert_true(gn_krpc_read(&r, gn_slice_str("d1:rd2:id20:abcdefghij01234567895:token8:aoeusnth"
                                              "6:valuesl6:axje.u3:badi1e6:idhtnmee1:t4:aaaa1:y1:re")));
    assert_false(r.is_error);
    assert_true(gn_slice_eq(r.token, gn_slice_str("aoeusnth")));
    assert_int_equal(r.item.seq, GN_KRPC_NO_SEQ);
    assert_true(gn_krpc_next_peer(&r.peers, &peer) && gn_addr_eq(&peer, &first));
    assert_true(gn_krpc_next_peer(&r.peers, &peer));
    assert_false(gn_krpc_next_peer(&r.peers, &peer));
}

static void an_error_that_also_has_results_is_an_error(void **state)
{
    struct gn_krpc_response r;
    (void)state;
    assert_true(gn_krpc_read(
        &r, gn_slice_str("d1:eli301e12:CAS mismatche2:ip6:axje.u1:rd2:id20:abcdefghij0123456789e1:t4:aaaa1:y1:ee")));
    assert_true(r.is_error);
    assert_int_equal(r.error_code, GN_KRPC_CAS_MISMATCH);
    assert_int_equal(r.seen_as.port, 11893);
}

static void queries_and_damaged_messages_are_not_responses(void **state)
{
    static const char good[] = "d1:rd2:id20:abcdefghij0123456789e1:t4:aaaa1:y1:re";
    static const char *const bad[] = {
        "d1:ad2:id20:abcdefghij0123456789e1:q4:ping1:t4:aaaa1:y1:qe",
        "d1:rd2:id19:abcdefghij012345678e1:t4:aaaa1:y1:re",
        "d1:rl2:id20:abcdefghij0123456789e1:t4:aaaa1:y1:re",
        "d1:rd2:id20:abcdefghij0123456789e1:t18446744073709551620:aaaa1:y1:re",
        "d1:rd2:id20:abcdefghij01234567893:seqi9223372036854775808ee1:t4:aaaa1:y1:re",
        "d1:rd2:id20:abcdefghij01234567893:seqi-ee1:t4:aaaa1:y1:re",
    };
    struct gn_krpc_response r;
    (void)state;
    assert_true(gn_krpc_read(&r, gn_slice_str(good)));
    for (size_t len = 0; len < strlen(good); len++)
        assert_false(gn_krpc_read(&r, gn_slice_of(good, len)));
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++)
        assert_false(gn_krpc_read(&r, gn_slice_str(bad[i])));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(ids_match_the_vectors_of_bep_42),
        cmocka_unit_test(the_mutable_item_of_bep_44_has_its_target_and_signature),
        cmocka_unit_test(a_valid_item_under_another_key_is_a_forgery),
        cmocka_unit_test(queries_are_read_only_and_have_sorted_keys),
        cmocka_unit_test(the_largest_put_fits_a_packet),
        cmocka_unit_test(a_response_yields_its_token_and_valid_peers),
        cmocka_unit_test(an_error_that_also_has_results_is_an_error),
        cmocka_unit_test(queries_and_damaged_messages_are_not_responses),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
