/* tests/unit/rpc/test_pass.c - passes expire, and are good for one thing. */
#include <stdio.h>
#include <string.h>

#include "rpc/server/session.h"
#include "tests/support/gn_cmocka.h"

#define NOW ((gn_wall_s)1766000000)

static void a_pass_is_good_until_it_expires(void **state)
{
    struct gn_id key, other;
    char pass[GN_SESSION_MAX];
    const struct gn_slice none = gn_slice_of(NULL, 0);
    (void)state;
    gn_session_key(&key, gn_slice_str("a-token-of-somebody"));
    gn_session_key(&other, gn_slice_str("a-token-of-nobody"));
    gn_session_make(pass, &key, GN_SESSION_SESSION, none, NOW + 10);
    assert_int_equal(gn_session_check(&key, GN_SESSION_SESSION, none, gn_slice_str(pass), NOW), GN_OK);
    assert_int_equal(gn_session_check(&key, GN_SESSION_SESSION, none, gn_slice_str(pass), NOW + 10), GN_E_EXPIRED);
    assert_int_equal(gn_session_check(&key, GN_SESSION_LOGIN, none, gn_slice_str(pass), NOW), GN_E_AUTH);
    assert_int_equal(gn_session_check(&key, GN_SESSION_SESSION, gn_slice_str("/x"), gn_slice_str(pass), NOW),
                     GN_E_AUTH);
    assert_int_equal(gn_session_check(&other, GN_SESSION_SESSION, none, gn_slice_str(pass), NOW), GN_E_AUTH);
}

static void nothing_but_the_one_text_is_taken(void **state)
{
    struct gn_id key;
    char pass[GN_SESSION_MAX], wrong[GN_SESSION_MAX + 2];
    const struct gn_slice none = gn_slice_of(NULL, 0);
    static const char *const bad[] = {"",
                                      "s",
                                      "s.",
                                      "s12",
                                      ".",
                                      "s99999999999999999999.x",
                                      "s-1.x",
                                      "s1766000100.",
                                      "s1-0.x",
                                      "s1-.x",
                                      "s18446744073709551615-18446744073709551615.x"};
    (void)state;
    gn_session_key(&key, gn_slice_str("a-token-of-somebody"));
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++)
        assert_int_equal(gn_session_check(&key, GN_SESSION_SESSION, none, gn_slice_str(bad[i]), NOW), GN_E_AUTH);
    gn_session_make(pass, &key, GN_SESSION_SESSION, none, NOW + 10);
    for (size_t i = 0; i < strlen(pass); i++) {
        (void)snprintf(wrong, sizeof wrong, "%s", pass);
        wrong[i] = wrong[i] == '7' ? '6' : '7';
        assert_int_equal(gn_session_check(&key, GN_SESSION_SESSION, none, gn_slice_str(wrong), NOW), GN_E_AUTH);
    }
    (void)snprintf(wrong, sizeof wrong, "%sa", pass);
    assert_int_equal(gn_session_check(&key, GN_SESSION_SESSION, none, gn_slice_str(wrong), NOW), GN_E_AUTH);
}

static void passes_that_come_from_a_login_end_together(void **state)
{
    struct gn_id key;
    char pass[GN_SESSION_MAX];
    const struct gn_slice none = gn_slice_of(NULL, 0);
    (void)state;
    gn_session_key(&key, gn_slice_str("a-token-of-somebody"));
    gn_session_make_first(pass, &key, GN_SESSION_SESSION, NOW + 10, NOW + 50);
    assert_int_equal(gn_session_last(gn_slice_str(pass)), NOW + 50);
    assert_int_equal(gn_session_check(&key, GN_SESSION_SESSION, none, gn_slice_str(pass), NOW + 9), GN_OK);
    assert_int_equal(gn_session_check(&key, GN_SESSION_SESSION, none, gn_slice_str(pass), NOW + 10), GN_E_EXPIRED);
    gn_session_make_first(pass, &key, GN_SESSION_SESSION, NOW + 60, NOW + 50);
    assert_int_equal(gn_session_check(&key, GN_SESSION_SESSION, none, gn_slice_str(pass), NOW + 49), GN_OK);
    assert_int_equal(gn_session_check(&key, GN_SESSION_SESSION, none, gn_slice_str(pass), NOW + 50), GN_E_EXPIRED);
    gn_session_make(pass, &key, GN_SESSION_SESSION, none, NOW + 10);
    assert_int_equal(gn_session_last(gn_slice_str(pass)), 0);
}

static void the_reason_for_a_refusal_follows_from_the_kind_and_the_expiry(void **state)
{
    (void)state;
    assert_non_null(strstr(gn_session_why_invalid(gn_slice_str("l100-200.x"), 100), "link has expired"));
    assert_non_null(strstr(gn_session_why_invalid(gn_slice_str("l100-200.x"), 99), "another node"));
    assert_non_null(strstr(gn_session_why_invalid(gn_slice_str("s100-200.x"), 100), "session has expired"));
    assert_non_null(strstr(gn_session_why_invalid(gn_slice_str("s100-200.x"), 99), "revoked"));
    assert_null(gn_session_why_invalid(gn_slice_str("p100.x"), 99));
    assert_null(gn_session_why_invalid(gn_slice_str("some.token"), 99));
    assert_null(gn_session_why_invalid(gn_slice_of(NULL, 0), 99));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_pass_is_good_until_it_expires),
        cmocka_unit_test(passes_that_come_from_a_login_end_together),
        cmocka_unit_test(the_reason_for_a_refusal_follows_from_the_kind_and_the_expiry),
        cmocka_unit_test(nothing_but_the_one_text_is_taken),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
