/* tests/unit/overlay/test_bucket.c - places in a bucket, and the short heads of ids that searches go by. */
#include "tests/support/gn_cmocka.h"

#include "overlay/kad/table/table.h"
#include "tests/support/failing_alloc.h"

static const uint8_t key[16] = {1};
static const struct gn_bucket_clock clock;

static void heads_are_the_bits_behind_those_that_all_have(void **state)
{
    struct gn_rng rng;
    struct gn_id id;

    (void)state;
    gn_rng_init_test(&rng, 1, 1);
    for (unsigned index = 0; index < GN_ID_BITS; index++) {
        unsigned wanted = 0;

        gn_rng_bytes(&rng, id.b, sizeof id.b);
        for (unsigned bit = index + 1U; bit <= index + GN_BUCKET_HEAD_BITS; bit++) {
            wanted = wanted * 2U + (bit < GN_ID_BITS && gn_id_bit(&id, bit));
        }
        assert_int_equal(gn_bucket_head(&id, index), wanted);
    }
}

/* Each entry is known by its contact, and has that as its head. */
static void expect_places(const struct gn_bucket *b, unsigned len, const unsigned *contacts, unsigned held)
{
    assert_int_equal(b->len, len);
    assert_int_equal(gn_bucket_held(b), held);
    for (unsigned i = 0; i < held; i++) {
        assert_int_equal(gn_bucket_get(b, &clock, i).contact, contacts[i]);
        assert_int_equal(gn_bucket_head_at(b, i), contacts[i]);
    }
}

static void nodes_stand_before_replacements_and_keep_their_order(void **state)
{
    struct gn_failing_alloc fa;
    struct gn_bucket b = {0};

    (void)state;
    gn_failing_alloc_init(&fa, 0);
    for (unsigned i = 1; i <= 6; i++) {
        struct gn_table_entry e = {.contact = i};

        assert_int_equal(gn_bucket_reserve(&b, &fa.alloc, 6), GN_OK);
        gn_bucket_add(&b, &clock, &e, (uint16_t)i, i % 2U == 0);
    }
    assert_int_equal(b.cap, 6);
    expect_places(&b, 3, (unsigned[]){1, 3, 5, 2, 4, 6}, 6);
    assert_int_equal(gn_bucket_take(&b, &clock, 1).contact, 3);
    assert_int_equal(gn_bucket_take(&b, &clock, 3).contact, 4);
    expect_places(&b, 2, (unsigned[]){1, 5, 2, 6}, 4);
    gn_bucket_fini(&b, &fa.alloc);
    assert_int_equal(fa.live, 0);
}

/* Some heads end before bit 32 of the id, some within or behind it, some with the id. */
static void nearest_nodes_are_found_in_buckets_of_any_depth(void **state)
{
    static const uint8_t buckets[] = {0, 1, 7, 13, 14, 15, 16, 17, 29, 30, 31, 32, 33, 100, 239, 240, 247};
    struct gn_id self = {{0x5a, 0x0f}}, target;
    gn_book_handle h, all[256], nearest[16];
    struct gn_book book;
    struct gn_table table;
    struct gn_rng rng;

    (void)state;
    gn_rng_init_test(&rng, 1, 1);
    gn_book_init(&book, NULL, key, 1000);
    gn_table_init(&table, NULL, &book, &self, false);
    for (unsigned i = 0; i < GN_ARRAY_LEN(all); i++) {
        struct gn_contact c = {.addr = {.family = GN_ADDR_V4, .ip = {20, (uint8_t)i, 1, 1}, .port = 4000}};

        gn_table_random_id(&table, &c.id, buckets[i % GN_ARRAY_LEN(buckets)], &rng);
        assert_int_equal(gn_book_take(&book, &all[i], &c), GN_OK);
        assert_true(gn_table_answered(&table, all[i], GN_MS(20), GN_SECONDS(1000)));
    }
    for (unsigned i = 0; i < 2000; i++) {
        struct gn_table_filter filter = {.target = &target, .which = GN_TABLE_ANY, .now = GN_SECONDS(1000)};

        gn_table_random_id(&table, &target, i % 255U, &rng);
        filter.except = &gn_book_get(&book, all[i % GN_ARRAY_LEN(all)])->id;
        assert_int_equal(gn_table_closest(&table, nearest, 16, &filter), 16);
        for (unsigned place = 0; place < 16;
             place++) { /* each is the nearest of those that are farther than the last */
            const struct gn_id *last = place > 0 ? &gn_book_get(&book, nearest[place - 1U])->id : &target;
            h = 0;
            for (unsigned j = 0; j < GN_ARRAY_LEN(all); j++) {
                const struct gn_id *id = &gn_book_get(&book, all[j])->id;
                bool may = !gn_id_eq(id, filter.except) && gn_id_closer(&target, last, id) < 0;
                h = may && (h == 0 || gn_id_closer(&target, id, &gn_book_get(&book, h)->id) < 0) ? all[j] : h;
            }
            assert_int_equal(nearest[place], h);
        }
    }
    assert_true(gn_table_is_sound(&table));
    gn_table_fini(&table);
    gn_book_fini(&book);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(heads_are_the_bits_behind_those_that_all_have),
        cmocka_unit_test(nodes_stand_before_replacements_and_keep_their_order),
        cmocka_unit_test(nearest_nodes_are_found_in_buckets_of_any_depth),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
