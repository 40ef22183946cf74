/* tests/unit/cli/test_times.c - a sender's manifest cannot make the list of its parent folders exhaust the memory. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/code/times.h"
#include "tests/support/gn_cmocka.h"

/* Returns the bytes of the paths that gn_times_read adds for `len` files, of which each has 120 parents of its own. */
static size_t count_added_bytes(size_t len)
{
    struct gn_contents listing = {.entries = calloc(len, sizeof *listing.entries), .len = len};
    char path[3840];
    size_t bytes = 0;

    for (size_t at = 0; at < sizeof path; at++)
        path[at] = at == sizeof path - 1U ? 0 : at % 32U == 15U ? '/' : 'a';
    for (size_t i = 0; i < len; i++) {
        path[snprintf(path, 15, "%08zu", i)] = 'a';
        listing.entries[i].path = strdup(path);
    }
    gn_times_read(&listing, "/nonexistent");
    for (size_t i = len; i < listing.len; i++)
        bytes += strlen(listing.entries[i].path);
    gn_contents_fini(&listing);
    return bytes;
}

static void the_parents_of_deep_paths_are_limited(void **state)
{
    (void)state;
    assert_int_equal(count_added_bytes(100), 100U * count_added_bytes(1));
    assert_in_range(count_added_bytes(1000), 0, (size_t)64 << 20U);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(the_parents_of_deep_paths_are_limited)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
