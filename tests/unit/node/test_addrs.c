/* tests/unit/node/test_addrs.c - which of a machine's addresses others are told, and what counts as another network. */
#include "tests/support/gn_cmocka.h"

#include <stdio.h>
#include <string.h>

#include "node/host/addrs.h"

static struct gn_addrs_entry entry(const char *ip, bool is_routed, bool is_temporary, bool is_virtual)
{
    char text[GN_ADDR_TEXT_MAX];
    struct gn_addrs_entry e = {.is_routed = is_routed, .is_temporary = is_temporary, .is_virtual = is_virtual};
    (void)snprintf(text, sizeof text, strchr(ip, ':') ? "[%s]:1" : "%s:1", ip);
    assert_int_equal(gn_addr_parse(&e.addr, text, strlen(text)), GN_OK);
    e.addr.port = 0;
    return e;
}

/* The chosen ones in one line. */
static const char *choose(const struct gn_addrs_entry *list, size_t len, uint8_t family)
{
    static char line[512];
    struct gn_addr out[8];
    size_t n = gn_addrs_choose(out, 8, list, len, family), at = 0;
    line[0] = '\0';
    for (size_t i = 0; i < n; i++) {
        char text[GN_ADDR_TEXT_MAX];
        gn_addr_print(text, &out[i]);
        at += (size_t)snprintf(line + at, sizeof line - at, "%s%s", i > 0 ? " " : "", text);
    }
    return line;
}

static void a_home_hands_out_its_lan_and_vpn_addresses_and_no_bridge(void **state)
{
    (void)state;
    const struct gn_addrs_entry list[] = {
        entry("127.0.0.1", false, false, false), entry("172.17.0.1", false, false, true),
        entry("10.99.0.2", false, false, false), entry("192.168.1.5", true, false, false),
        entry("::1", false, false, false),
    };
    assert_string_equal(choose(list, 5, GN_ADDR_V4), "192.168.1.5:0 10.99.0.2:0");
    assert_string_equal(choose(list, 5, GN_ADDR_V6), "[::1]:0");
}

static void public_addresses_come_alone_the_lasting_ones_first(void **state)
{
    (void)state;
    const struct gn_addrs_entry list[] = {
        entry("fd00::5", true, false, false),      entry("2001:db8::7", true, true, false),
        entry("2001:db9::5", false, false, false), entry("2001:db8::5", true, false, false),
        entry("198.51.100.1", true, false, false), entry("127.0.0.1", false, false, false),
    };
    assert_string_equal(choose(list, 6, GN_ADDR_V6), "[2001:db8::5]:0 [2001:db9::5]:0 [2001:db8::7]:0 [fd00::5]:0");
    assert_string_equal(choose(list, 6, GN_ADDR_V4), "198.51.100.1:0");
}

static void without_a_way_out_the_lan_is_told_and_loopback_when_there_is_nothing_else(void **state)
{
    (void)state;
    const struct gn_addrs_entry list[] = {entry("127.0.0.1", false, false, false),
                                          entry("10.0.0.2", false, false, false),
                                          entry("172.17.0.1", false, false, true)};
    assert_false(gn_addrs_has_default_route(list, 3));
    assert_string_equal(choose(list, 3, GN_ADDR_V4), "10.0.0.2:0");
    assert_string_equal(choose(list, 1, GN_ADDR_V4), "127.0.0.1:0");
}

/* Orders the addresses and compares the result with their indices in `expected`. */
static void assert_order(const char *const *texts, size_t len, const size_t *expected, size_t cap)
{
    struct gn_addr addrs[16], out[16];
    for (size_t i = 0; i < len; i++)
        addrs[i] = entry(texts[i], false, false, false).addr;
    assert_int_equal(gn_addrs_order(out, cap, addrs, len), cap);
    for (size_t i = 0; i < cap; i++)
        assert_true(gn_addr_eq(&out[i], &addrs[expected[i]]));
}

static void a_short_list_covers_every_kind_of_network(void **state)
{
    const char *const texts[] = {"192.168.1.5", "10.8.0.1",    "198.51.100.1", "fd00::5",
                                 "2001:db8::1", "2001:db8::2", "2001:db8::3",  "2001:db8::4"};
    (void)state;
    assert_order(texts, 8, (const size_t[]){4, 2, 0, 1}, 4);
    assert_order(texts, 8, (const size_t[]){4, 2, 0, 1, 3, 5, 6, 7}, 8);
}

static void loopback_is_ordered_after_the_other_family(void **state)
{
    const char *const texts[] = {"::1", "192.168.7.11"};
    (void)state;
    assert_order(texts, 2, (const size_t[]){1, 0}, 2);
}

static void only_what_others_would_dial_counts_as_a_change(void **state)
{
    (void)state;
    struct gn_addrs_entry list[] = {entry("192.168.1.5", true, false, false), entry("2001:db8::5", true, false, false),
                                    entry("172.17.0.1", false, false, true)};
    uint64_t before = gn_addrs_digest(list, 3);
    assert_true(gn_addrs_digest(list, 2) == before); /* a container ends */
    list[1].is_temporary = true;                     /* it lasts shorter, or longer */
    assert_true(gn_addrs_digest(list, 3) == before);
    struct gn_addrs_entry swapped[] = {list[1], list[0]};
    assert_true(gn_addrs_digest(swapped, 2) == before);
    assert_true(gn_addrs_digest(list, 1) != before);
    list[0].is_routed = false; /* the default route goes another way */
    assert_true(gn_addrs_digest(list, 3) != before);
    list[0] = entry("192.168.1.6", true, false, false);
    assert_true(gn_addrs_digest(list, 3) != before);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_home_hands_out_its_lan_and_vpn_addresses_and_no_bridge),
        cmocka_unit_test(a_short_list_covers_every_kind_of_network),
        cmocka_unit_test(loopback_is_ordered_after_the_other_family),
        cmocka_unit_test(public_addresses_come_alone_the_lasting_ones_first),
        cmocka_unit_test(without_a_way_out_the_lan_is_told_and_loopback_when_there_is_nothing_else),
        cmocka_unit_test(only_what_others_would_dial_counts_as_a_change),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
