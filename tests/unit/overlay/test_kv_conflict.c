/* tests/unit/overlay/test_kv_conflict.c - compares the version vectors of entries with the true history of a key. */
#include "base/rng.h"
#include "overlay/spaces/conflict.h"
#include "tests/support/gn_cmocka.h"

#define WRITES 64U
#define NODE(number) ((uint64_t)(number) << 32U)

struct key_history {
    struct gn_kv_entry entries[WRITES];
    uint64_t ancestors[WRITES]; /* Bit k is set if write k was replaced on the way to this write. */
};

/* Each author writes on top of its own last entry, or of a later entry that it has received. */
static void make_history(struct key_history *h, struct gn_rng *rng, unsigned authors, unsigned old_percent)
{
    int stored[WRITES];
    for (unsigned i = 0; i < authors; i++)
        stored[i] = -1;
    for (unsigned i = 0; i < WRITES; i++) {
        const unsigned author = (unsigned)gn_rng_below(rng, authors);
        const int received = (int)i - 1 - (int)gn_rng_below(rng, 4);
        const int parent = received > stored[author] ? received : stored[author];
        struct gn_kv_entry *e = &h->entries[i];
        *e = (struct gn_kv_entry){.author = NODE(author + 1U), .version = i + 1U, .is_grouped = true};
        if (gn_rng_below(rng, 100) < old_percent)
            *e = (struct gn_kv_entry){.author = 1000U + author, .version = i + 1U};
        else
            gn_kv_conflict_inherit(e, parent < 0 ? NULL : &h->entries[parent]);
        h->ancestors[i] = parent < 0 ? 0 : h->ancestors[parent] | UINT64_C(1) << (unsigned)parent;
        stored[author] = (int)i;
    }
}

/* Returns true if the author of `loser` wrote neither `winner` nor one of its ancestors after `loser`. */
static bool is_latest_of_its_author(const struct key_history *h, unsigned loser, unsigned winner)
{
    for (unsigned i = loser + 1U; i < winner; i++)
        if ((h->ancestors[winner] >> i & 1U) && h->entries[i].author == h->entries[loser].author)
            return false;
    return true;
}

static unsigned check_histories(unsigned authors, unsigned old_percent, bool is_exact)
{
    static struct key_history h;
    struct gn_rng rng;
    unsigned conflicts = 0;
    gn_rng_init_test(&rng, authors, old_percent);
    for (unsigned round = 0; round < 50; round++) {
        make_history(&h, &rng, authors, old_percent);
        for (unsigned pair = 0; pair < WRITES * WRITES; pair++) {
            const unsigned winner = pair / WRITES, loser = pair % WRITES;
            if (loser > winner)
                continue;
            const bool was_seen = loser == winner || (h.ancestors[winner] >> loser & 1U);
            const enum gn_kv_order order = gn_kv_conflict_order(&h.entries[loser], &h.entries[winner]);
            const bool found = order == GN_KV_CONCURRENT;
            if (h.entries[loser].is_grouped && !was_seen && is_latest_of_its_author(&h, loser, winner))
                assert_int_not_equal(order, GN_KV_SEEN);
            assert_false(found && was_seen);
            if (is_exact && !was_seen && is_latest_of_its_author(&h, loser, winner))
                assert_true(found);
            conflicts += found;
        }
    }
    return conflicts;
}

static void up_to_eight_authors_find_every_concurrent_write(void **state)
{
    (void)state;
    for (unsigned authors = 2; authors <= GN_KV_SEEN_MAX; authors++)
        assert_true(check_histories(authors, 0, true) > 0);
}

static void many_authors_and_earlier_releases_make_the_order_uncertain_but_never_wrong(void **state)
{
    (void)state;
    assert_true(check_histories(40, 0, false) > 0);
    assert_true(check_histories(4, 30, false) > 0);
    assert_true(check_histories(20, 10, false) > 0);
    assert_int_equal(check_histories(4, 100, false), 0);
}

static void a_copy_in_format_1_is_the_same_write(void **state)
{
    (void)state;
    const struct gn_kv_entry original = {.author = 1, .version = 5, .is_grouped = true};
    const struct gn_kv_entry copy = {.author = 1001, .version = 5};
    struct gn_kv_entry next = {.author = 2, .version = 6, .is_grouped = true};
    assert_int_equal(gn_kv_conflict_order(&original, &copy), GN_KV_SEEN);
    assert_int_equal(gn_kv_conflict_order(&copy, &original), GN_KV_SEEN);
    gn_kv_conflict_inherit(&next, &original);
    assert_int_equal(gn_kv_conflict_order(&copy, &next), GN_KV_SEEN);
    gn_kv_conflict_inherit(&next, &copy);
    assert_int_equal(gn_kv_conflict_order(&original, &next), GN_KV_UNCERTAIN);
}

static struct gn_kv_entry write_in_run(uint64_t run, uint64_t version, struct gn_kv_entry stored)
{
    struct gn_kv_entry e = {.author = NODE(1) + 2U * run, .version = version, .is_grouped = true};
    gn_kv_conflict_inherit(&e, stored.version ? &stored : NULL);
    return e;
}

static void eight_restarts_cause_no_conflict_and_no_restart_hides_a_restore(void **state)
{
    const struct gn_kv_entry first = write_in_run(1, 1, (struct gn_kv_entry){0});
    struct gn_kv_entry saved = first;
    (void)state;
    for (unsigned run = 2; run < 20; run++) {
        saved = write_in_run(run, run, saved);
        assert_int_equal(gn_kv_conflict_order(&first, &saved),
                         run <= GN_KV_SEEN_MAX + 1U ? GN_KV_SEEN : GN_KV_UNCERTAIN);
    }
    const struct gn_kv_entry forgotten = write_in_run(20, 20, saved);
    for (unsigned run = 21; run < 40; run++) {
        saved = write_in_run(run, run, saved);
        assert_int_not_equal(gn_kv_conflict_order(&forgotten, &saved), GN_KV_SEEN);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(up_to_eight_authors_find_every_concurrent_write),
        cmocka_unit_test(many_authors_and_earlier_releases_make_the_order_uncertain_but_never_wrong),
        cmocka_unit_test(a_copy_in_format_1_is_the_same_write),
        cmocka_unit_test(eight_restarts_cause_no_conflict_and_no_restart_hides_a_restore),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
