/* tests/unit/rpc/test_json_printer.c - the printer writes the same text as Jansson. */
#include "tests/support/gn_cmocka.h"

#include "rpc/json/printer.h"

static struct gn_json_printer ours;

static void expect_printed(json_t *value)
{
    struct gn_json_printer theirs = {0};
    gn_json_printer_value(&theirs, value);
    assert_false(ours.has_failed || theirs.has_failed);
    assert_true(gn_slice_eq(gn_buffer_slice(&ours.text), gn_buffer_slice(&theirs.text)));
    gn_buffer_fini(&ours.text, NULL);
    gn_buffer_fini(&theirs.text, NULL);
}

static void every_character_and_number_is_printed_as_jansson_prints_it(void **state)
{
    (void)state;
    for (unsigned i = 0; i < 128U * 18U; i++) {
        char text[] = "\xc3\xa4 eighteen letters.";
        text[2U + i / 128U] = (char)(i % 128U);
        gn_json_printer_text(&ours, "", gn_slice_of(text, sizeof text - 1U));
        expect_printed(json_stringn(text, sizeof text - 1U));
    }
    for (unsigned shift = 0; shift < 64U; shift++) {
        gn_json_printer_u64(&ours, "", (UINT64_MAX >> shift) - 1U);
        expect_printed(gn_json_u64((UINT64_MAX >> shift) - 1U));
    }
}

static void long_strings_and_powers_of_ten_are_printed_as_jansson_prints_them(void **state)
{
    (void)state;
    for (size_t len = 0; len <= 400U; len++) {
        char text[400];
        for (size_t i = 0; i < len; i++) /* The even lengths have only the longest escape sequence. */
            text[i] = (char)(len % 2U ? (i + len) % 128U : 1U);
        gn_json_printer_text(&ours, "", gn_slice_of(text, len));
        expect_printed(json_stringn(text, len));
    }
    for (uint64_t power = 1; power <= INT64_MAX; power *= 10U) {
        for (uint64_t n = power - 1U; n <= power; n++) {
            gn_json_printer_u64(&ours, "", n);
            expect_printed(gn_json_u64(n));
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_character_and_number_is_printed_as_jansson_prints_it),
        cmocka_unit_test(long_strings_and_powers_of_ten_are_printed_as_jansson_prints_them),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
