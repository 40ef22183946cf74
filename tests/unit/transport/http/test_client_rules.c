/* tests/unit/transport/http/test_client_rules.c - what the client decides without a socket: addresses, connections,
 * repetitions, redirects, servers that fail. */
#include <string.h>

#include "base/check.h"
#include "tests/support/gn_cmocka.h"
#include "transport/http/client/rules/alt_svc.h"
#include "transport/http/client/rules/breaker.h"
#include "transport/http/client/rules/eyeballs.h"
#include "transport/http/client/rules/pool.h"
#include "transport/http/client/rules/redirect.h"
#include "transport/http/client/rules/retry.h"

static const struct gn_addr none = {.family = GN_ADDR_NONE};

static struct gn_addr addr(const char *text)
{
    struct gn_addr a;
    assert_int_equal(gn_addr_parse(&a, text, strlen(text)), GN_OK);
    return a;
}

static void families_take_turns_and_the_last_good_address_leads(void **state)
{
    const struct gn_addr four1 = addr("1.1.1.1:1"), four2 = addr("1.1.1.2:1"), six1 = addr("[::1]:1"),
                         six2 = addr("[::2]:1"), six3 = addr("[::3]:1");
    const struct gn_addr all[] = {six1, four1, six2, six3, four2, four1};
    const struct gn_addr want[] = {six1, four1, six2, four2, six3};
    const struct gn_addr again[] = {six2, four1, six1, four2, six3};
    struct gn_eyeballs e;
    (void)state;
    gn_eyeballs_init(&e, all, GN_ARRAY_LEN(all), &none);
    assert_int_equal(e.len, 5);
    for (size_t i = 0; i < 5; i++)
        assert_true(gn_addr_eq(&e.addrs[i], &want[i]));
    gn_eyeballs_init(&e, all, GN_ARRAY_LEN(all), &six2);
    for (size_t i = 0; i < 5; i++)
        assert_true(gn_addr_eq(&e.addrs[i], &again[i]));
    const struct gn_addr stranger = addr("9.9.9.9:1");
    gn_eyeballs_init(&e, all, GN_ARRAY_LEN(all), &stranger); /* the name has it no more */
    assert_true(gn_addr_eq(&e.addrs[0], &six1));
}

/* getaddrinfo has sorted them for this machine (RFC 6724), which may have no way to IPv6. */
static void the_family_that_the_resolver_puts_first_begins(void **state)
{
    const struct gn_addr four1 = addr("1.1.1.1:1"), four2 = addr("1.1.1.2:1"), six1 = addr("[::1]:1");
    const struct gn_addr all[] = {four1, four2, six1}, want[] = {four1, six1, four2};
    struct gn_eyeballs e;
    (void)state;
    gn_eyeballs_init(&e, all, GN_ARRAY_LEN(all), &none);
    assert_int_equal(e.len, 3);
    for (size_t i = 0; i < 3; i++)
        assert_true(gn_addr_eq(&e.addrs[i], &want[i]));
}

static void the_next_address_is_tried_after_a_pause_or_a_failure(void **state)
{
    const struct gn_addr all[] = {addr("1.1.1.1:1"), addr("1.1.1.2:1"), addr("1.1.1.3:1")};
    struct gn_eyeballs e;
    gn_time_us now = GN_SECONDS(7);
    (void)state;
    gn_eyeballs_init(&e, all, 3, &none);
    assert_true(gn_addr_eq(gn_eyeballs_next(&e, now), &all[0]));
    assert_null(gn_eyeballs_next(&e, now));
    assert_int_equal(gn_eyeballs_deadline(&e), now + GN_EYEBALLS_DELAY);
    now += GN_EYEBALLS_DELAY;
    assert_true(gn_addr_eq(gn_eyeballs_next(&e, now), &all[1]));
    gn_eyeballs_fail(&e, ++now);
    assert_true(gn_addr_eq(gn_eyeballs_next(&e, now), &all[2]));
    assert_int_equal(gn_eyeballs_deadline(&e), GN_TIME_NEVER);
    gn_eyeballs_fail(&e, now);
    assert_false(gn_eyeballs_is_over(&e));
    gn_eyeballs_fail(&e, now);
    assert_true(gn_eyeballs_is_over(&e));
}

static void the_least_busy_connection_is_chosen(void **state)
{
    const gn_time_us now = GN_SECONDS(100);
    struct gn_pool_link links[] = {
        {.busy = 3, .capacity = 9, .heard_at = now, .certain = true},
        {.busy = 1, .capacity = 0, .heard_at = now, .certain = true},
        {.busy = 2, .capacity = 1, .heard_at = now - 9, .certain = true},
        {.busy = 2, .capacity = 1, .heard_at = now - 5, .certain = true},
    };
    (void)state;
    assert_int_equal(gn_pool_pick(links, 4, GN_POOL_RISK_ANY, now), 3);
    assert_int_equal(gn_pool_pick(links, 2, GN_POOL_RISK_ANY, now), 0);
    assert_int_equal(gn_pool_pick(links + 1, 1, GN_POOL_RISK_ANY, now), GN_POOL_NONE);
}

static void a_request_that_must_not_be_repeated_avoids_old_connections(void **state)
{
    const gn_time_us now = GN_SECONDS(100);
    struct gn_pool_link old = {.capacity = 1, .heard_at = now - GN_POOL_FRESH - 1};
    (void)state;
    assert_int_equal(gn_pool_pick(&old, 1, GN_POOL_RISK_ANY, now), 0);
    assert_int_equal(gn_pool_pick(&old, 1, GN_POOL_RISK_LITTLE, now), GN_POOL_NONE);
    old.heard_at++;
    assert_int_equal(gn_pool_pick(&old, 1, GN_POOL_RISK_LITTLE, now), 0);
    assert_int_equal(gn_pool_pick(&old, 1, GN_POOL_RISK_NONE, now), GN_POOL_NONE);
    old.heard_at = 0;
    old.certain = true;
    assert_int_equal(gn_pool_pick(&old, 1, GN_POOL_RISK_LITTLE, now), 0);
}

static void connections_are_opened_as_needed_and_no_more(void **state)
{
    (void)state;
    assert_int_equal(gn_pool_more(5, 0, 0, 8, 1), 5);
    assert_int_equal(gn_pool_more(5, 2, 4, 8, 1), 3);
    assert_int_equal(gn_pool_more(50, 2, 4, 8, 1), 4);
    assert_int_equal(gn_pool_more(50, 8, 8, 8, 1), 0);
    assert_int_equal(gn_pool_more(50, 0, 0, 8, 100), 1);
    assert_int_equal(gn_pool_more(101, 1, 1, 8, 100), 1);
    assert_int_equal(gn_pool_more(0, 0, 0, 8, 1), 0);
}

static void a_failing_server_is_suspended_for_longer_each_time(void **state)
{
    struct gn_breaker b;
    struct gn_rng rng;
    gn_time_us now = 1;
    (void)state;
    gn_rng_init_test(&rng, 1, 1);
    gn_breaker_init(&b, 3, GN_SECONDS(1), GN_SECONDS(8));
    for (unsigned i = 0; i < 3; i++) {
        assert_true(gn_breaker_allows(&b, now));
        gn_breaker_bad(&b, &rng, now, now);
    }
    gn_time_us last = 0;
    for (unsigned i = 0; i < 6; i++) {
        gn_time_us until = b.blocked_until, ceiling = GN_SECONDS(i < 3 ? 1U << i : 8);
        assert_in_range(until - now, ceiling / 2, ceiling + 1);
        assert_false(gn_breaker_allows(&b, until - 1));
        now = until;
        assert_true(gn_breaker_allows(&b, now));
        gn_breaker_bad(&b, &rng, 1, now); /* This request began before the suspension. */
        assert_true(gn_breaker_allows(&b, now));
        gn_breaker_bad(&b, &rng, now, now);
        gn_breaker_bad(&b, &rng, now, now); /* A parallel failure does not double the suspension again. */
        assert_true(b.blocked_until > last);
        last = b.blocked_until;
    }
    now = b.blocked_until;
    assert_true(gn_breaker_allows(&b, now));
    gn_breaker_good(&b);
    assert_true(gn_breaker_allows(&b, now) && gn_breaker_allows(&b, now));
}

static void only_harmless_requests_are_repeated(void **state)
{
    const struct gn_http_header key = gn_http_header_of("idempotency-key", "1");
    const struct gn_http_headers no = {NULL, 0};
    (void)state;
    assert_true(gn_retry_is_idempotent(gn_slice_str("GET"), no));
    assert_true(gn_retry_is_idempotent(gn_slice_str("PUT"), no));
    assert_false(gn_retry_is_idempotent(gn_slice_str("POST"), no));
    assert_false(gn_retry_is_idempotent(gn_slice_str("PATCH"), no));
    assert_false(gn_retry_is_idempotent(gn_slice_str("get"), no)); /* methods have case */
    assert_true(gn_retry_is_idempotent(gn_slice_str("POST"), (struct gn_http_headers){&key, 1}));
}

static void retry_after_is_seconds_or_a_date(void **state)
{
    static const struct {
        const char *value;
        gn_time_us wait;
    } rows[] = {
        {"120", GN_SECONDS(120)},
        {"0", 0},
        {"Sun, 06 Nov 1994 08:49:37 GMT", GN_SECONDS(7)},
        {"-1", 0},
        {"soon", 0},
        {"Sun, 06 Nov 1993 08:49:37 GMT", 0},
        {"99999999999", GN_SECONDS(365 * 86400)},
    };
    (void)state;
    for (size_t i = 0; i < GN_ARRAY_LEN(rows); i++) {
        const struct gn_http_header h = gn_http_header_of("Retry-After", rows[i].value);
        assert_int_equal(gn_retry_after((struct gn_http_headers){&h, 1}, 784111770), rows[i].wait);
    }
    assert_int_equal(gn_retry_after((struct gn_http_headers){NULL, 0}, 0), 0);
}

static void redirects_are_followed_where_that_is_safe(void **state)
{
    static const struct {
        const char *from, *location, *to;
        enum gn_err err;
        bool elsewhere;
    } rows[] = {
        {"https://a/x/y", "../z", "https://a/z", GN_OK, false},
        {"https://a/x", "https://a:443/z", "https://a/z", GN_OK, false},
        {"https://a/x", "https://a:444/z", "https://a:444/z", GN_OK, true},
        {"https://a/x", "//b/z", "https://b/z", GN_OK, true},
        {"http://a/x", "https://a/x", "https://a/x", GN_OK, true},
        {"https://a/x", "http://a/x", "", GN_E_REFUSED, false},
        {"http://a/x", "unix:/run/docker.sock:/", "", GN_E_REFUSED, false},
        {"unix:/s:/", "http://a/", "", GN_E_REFUSED, false},
        {"unix:/s:/", "unix:/t:/", "", GN_E_REFUSED, false},
        {"unix:/s:/a", "/b", "unix:/s:/b", GN_OK, false},
        {"http://a/x", "ws://a/", "", GN_E_REFUSED, false},
        {"http://a/x", "javascript:alert(1)", "", GN_E_INVALID, false},
        {"http://a/x", "http://u:p@b/", "", GN_E_INVALID, false},
    };
    (void)state;
    for (size_t i = 0; i < GN_ARRAY_LEN(rows); i++) {
        struct gn_url from;
        struct gn_writer w;
        uint8_t out[256];
        bool elsewhere = false;
        gn_writer_init(&w, out, sizeof out);
        assert_int_equal(gn_url_parse(&from, gn_slice_str(rows[i].from)), GN_OK);
        assert_int_equal(gn_redirect_follow(&elsewhere, &w, &from, gn_slice_str(rows[i].location), false), rows[i].err);
        if (rows[i].err)
            continue;
        assert_true(gn_slice_eq(gn_slice_of(out, w.len), gn_slice_str(rows[i].to)));
        assert_int_equal(elsewhere, rows[i].elsewhere);
    }
}

static void redirects_change_methods_as_browsers_do(void **state)
{
    static const struct {
        unsigned status;
        const char *method;
        bool changes;
    } rows[] = {{301, "POST", true},  {302, "POST", true}, {303, "POST", true},    {307, "POST", false},
                {308, "POST", false}, {301, "PUT", false}, {302, "DELETE", false}, {303, "PUT", true},
                {303, "HEAD", false}, {303, "GET", false}};
    (void)state;
    for (size_t i = 0; i < GN_ARRAY_LEN(rows); i++)
        assert_int_equal(gn_redirect_changes_method(rows[i].status, gn_slice_str(rows[i].method)), rows[i].changes);
    assert_false(gn_redirect_keeps_field(gn_slice_str("AUTHORIZATION")));
    assert_false(gn_redirect_keeps_field(gn_slice_str("Cookie")));
    assert_true(gn_redirect_keeps_field(gn_slice_str("Accept")));
    assert_true(gn_redirect_is_of_body(gn_slice_str("Content-Type")));
    assert_false(gn_redirect_is_of_body(gn_slice_str("Contents")));
}

static void alt_svc_names_the_port_of_http3(void **state)
{
    static const struct {
        const char *value;
        bool says;
        uint16_t port;
        uint64_t age;
    } rows[] = {
        {"h3=\":443\"; ma=3600", true, 443, 3600},
        {"h2=\":1\", h3=\":8443\"", true, 8443, 86400},
        {"h3=\":443\"; persist=1;ma=\"7\"", true, 443, 7},
        {" clear ", true, 0, 0},
        {"h3-29=\":443\"", false, 0, 0},
        {"h3=\"other.test:443\"", false, 0, 0},
        {"h3=\":0\"", false, 0, 0},
        {"h3=\":65536\"", false, 0, 0},
        {"h3=", false, 0, 0},
        {"h3", false, 0, 0},
        {"", false, 0, 0},
    };
    (void)state;
    for (size_t i = 0; i < GN_ARRAY_LEN(rows); i++) {
        struct gn_alt_svc alt = {0};
        assert_int_equal(gn_alt_svc_read(&alt, gn_slice_str(rows[i].value)), rows[i].says);
        assert_int_equal(alt.port, rows[i].port);
        assert_int_equal(alt.max_age_s, rows[i].age);
    }
}

static void api_keys_and_tokens_stay_with_their_server(void **state)
{
    static const char *const secrets[] = {
        "X-Functions-Key", "DD-APPLICATION-KEY",  "X-Auth",  "Api-Key",     "PRIVATE-TOKEN",
        "X-Goog-Api-Key",  "Proxy-Authorization", "Cookie2", "X-CSRFToken", "X-Session-Id",
        "X-Password"};
    static const char *const ordinary[] = {"Idempotency-Key", "X-Author", "X-Keywords", "X-Cache-Bypass",
                                           "X-Max-Tokens"};
    static const char *const targets[] = {"http://a/b", "https://a/", "https://b/", "https://a:444/", "http://a:443/"};
    struct gn_url from, to;
    (void)state;
    for (size_t i = 0; i < GN_ARRAY_LEN(secrets); i++)
        assert_false(gn_redirect_keeps_field(gn_slice_str(secrets[i])));
    for (size_t i = 0; i < GN_ARRAY_LEN(ordinary); i++)
        assert_true(gn_redirect_keeps_field(gn_slice_str(ordinary[i])));
    assert_int_equal(gn_url_parse(&from, gn_slice_str("http://a/")), GN_OK);
    for (size_t i = 0; i < GN_ARRAY_LEN(targets); i++) {
        assert_int_equal(gn_url_parse(&to, gn_slice_str(targets[i])), GN_OK);
        assert_int_equal(gn_redirect_keeps_credentials(&from, &to), i < 2);
        assert_int_equal(gn_redirect_keeps_credentials(&to, &from), i == 0);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(alt_svc_names_the_port_of_http3),
        cmocka_unit_test(families_take_turns_and_the_last_good_address_leads),
        cmocka_unit_test(the_family_that_the_resolver_puts_first_begins),
        cmocka_unit_test(the_next_address_is_tried_after_a_pause_or_a_failure),
        cmocka_unit_test(the_least_busy_connection_is_chosen),
        cmocka_unit_test(a_request_that_must_not_be_repeated_avoids_old_connections),
        cmocka_unit_test(connections_are_opened_as_needed_and_no_more),
        cmocka_unit_test(a_failing_server_is_suspended_for_longer_each_time),
        cmocka_unit_test(only_harmless_requests_are_repeated),
        cmocka_unit_test(retry_after_is_seconds_or_a_date),
        cmocka_unit_test(redirects_are_followed_where_that_is_safe),
        cmocka_unit_test(redirects_change_methods_as_browsers_do),
        cmocka_unit_test(api_keys_and_tokens_stay_with_their_server),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
