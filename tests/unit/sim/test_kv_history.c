/* tests/unit/sim/test_kv_history.c - the checker of histories objects to each broken promise, and to nothing else. */
#include <string.h>

#include "sim/models/spaces/history.h"
#include "tests/support/gn_cmocka.h"

static struct gn_khist h;

static int setup(void **state)
{
    (void)state;
    return gn_khist_init(&h, gn_alloc_default(), 2, 2) == GN_OK ? 0 : 1;
}

static int teardown(void **state)
{
    (void)state;
    gn_khist_fini(&h);
    return 0;
}

static struct gn_kv_rank rank(uint64_t version)
{
    return (struct gn_kv_rank){.version = version, .writer = {{1}}};
}

/* Returns its number. */
static size_t write(uint32_t member, uint64_t version, uint64_t named, bool acked)
{
    const struct gn_khist_write w = {.member = member, .key = 1, .named = named, .rank = rank(version)};
    assert_int_equal(gn_khist_wrote(&h, 1, &w), GN_OK);
    if (acked)
        gn_khist_acked(&h, 1, h.len - 1U);
    return h.len - 1U;
}

static void expect(const char *invariant)
{
    assert_int_equal(h.claims.violated, invariant ? 1 : 0);
    if (invariant)
        assert_string_equal(h.claims.failures[0].invariant, invariant);
}

static void a_good_history_is_good(void **state)
{
    (void)state;
    gn_khist_read(&h, 1, 0, 1, 0);
    (void)write(0, 10, 0, true);
    (void)write(1, 9, 0, true); /* it had not heard of the other */
    gn_khist_read(&h, 1, 1, 1, 10);
    (void)write(1, 12, 10, true);
    (void)write(0, 13, 10, true); /* two replicas may both let one set it */
    const struct gn_kv_rank last = rank(13);
    gn_khist_end(&h, 2, 1, &last);
    gn_khist_compare(&h, 2, 1, 1, &last, &last);
    gn_khist_end(&h, 2, 0, NULL);
    expect(NULL);
    assert_true(h.claims.checked > 8);
}

static void a_key_that_goes_back_is_noticed(void **state)
{
    (void)state;
    gn_khist_read(&h, 1, 0, 1, 10);
    gn_khist_read(&h, 1, 0, 1, 9);
    expect("kv.session");
}

static void an_own_write_that_is_not_found_is_noticed(void **state)
{
    (void)state;
    (void)write(0, 10, 0, true);
    gn_khist_read(&h, 1, 0, 1, 8);
    expect("kv.session");
}

static void a_write_that_loses_to_what_its_writer_had_read_is_noticed(void **state)
{
    (void)state;
    gn_khist_read(&h, 1, 0, 1, 10);
    (void)write(0, 10, 0, true);
    expect("kv.session");
}

static void two_writes_that_set_one_version_are_noticed(void **state)
{
    (void)state;
    (void)write(0, 10, 0, true);
    (void)write(0, 11, 10, true);
    (void)write(0, 12, 10, true);
    expect("kv.once");
}

static void a_write_that_a_crash_took_back_does_not_count(void **state)
{
    (void)state;
    (void)write(0, 10, 0, true);
    (void)write(0, 11, 10, false);
    (void)write(0, 12, 10, true);
    expect(NULL);
}

static void a_lost_write_is_noticed(void **state)
{
    const struct gn_kv_rank left = rank(9);
    (void)state;
    (void)write(1, 9, 0, true);
    (void)write(0, 10, 0, true);
    gn_khist_end(&h, 2, 1, &left);
    expect("kv.kept");
}

static void an_entry_that_was_never_written_is_noticed(void **state)
{
    const struct gn_kv_rank invented = rank(99);
    (void)state;
    (void)write(0, 10, 0, true);
    gn_khist_end(&h, 2, 1, &invented);
    expect("kv.issued");
}

static void replicas_that_differ_are_noticed(void **state)
{
    const struct gn_kv_rank one = rank(1), other = rank(2);
    (void)state;
    gn_khist_compare(&h, 2, 1, 1, &one, &other);
    expect("kv.converged");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_good_history_is_good, setup, teardown),
        cmocka_unit_test_setup_teardown(a_key_that_goes_back_is_noticed, setup, teardown),
        cmocka_unit_test_setup_teardown(an_own_write_that_is_not_found_is_noticed, setup, teardown),
        cmocka_unit_test_setup_teardown(a_write_that_loses_to_what_its_writer_had_read_is_noticed, setup, teardown),
        cmocka_unit_test_setup_teardown(two_writes_that_set_one_version_are_noticed, setup, teardown),
        cmocka_unit_test_setup_teardown(a_write_that_a_crash_took_back_does_not_count, setup, teardown),
        cmocka_unit_test_setup_teardown(a_lost_write_is_noticed, setup, teardown),
        cmocka_unit_test_setup_teardown(an_entry_that_was_never_written_is_noticed, setup, teardown),
        cmocka_unit_test_setup_teardown(replicas_that_differ_are_noticed, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
