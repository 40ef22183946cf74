/* tests/unit/overlay/test_table_save.c - the snapshot of the routing table: which peers are in it, in which order, and
 * bad ones.
 */
#include "tests/support/gn_cmocka.h"

#include "overlay/kad/table/table.h"
#include "tests/support/failing_alloc.h"

struct fixture {
    struct gn_failing_alloc fa;
    struct gn_book book;
    struct gn_table table;
    gn_time_us now;
};

static const uint8_t key[16] = {1};

static void begin(struct fixture *f, bool allow_private)
{
    struct gn_id self = {{0}};

    gn_failing_alloc_init(&f->fa, 0);
    gn_book_init(&f->book, &f->fa.alloc, key, 10000);
    gn_table_init(&f->table, &f->fa.alloc, &f->book, &self, allow_private);
    f->now = GN_SECONDS(1000);
}

static void end(struct fixture *f)
{
    assert_true(gn_table_is_sound(&f->table));
    gn_table_fini(&f->table);
    assert_int_equal(gn_book_len(&f->book), 0);
    gn_book_fini(&f->book);
    assert_int_equal(f->fa.live, 0);
}

/* Node number n of bucket `bucket` (our id is zero): its low bits say which one it is. */
static struct gn_contact contact(unsigned bucket, unsigned n)
{
    struct gn_contact c = {.addr = {.family = GN_ADDR_V4, .port = 4000}};

    gn_id_set_bit(&c.id, bucket, true);
    c.id.b[30] = (uint8_t)(n >> 8U);
    c.id.b[31] = (uint8_t)n;
    c.addr.ip[0] = (uint8_t)(20U + bucket);
    c.addr.ip[1] = (uint8_t)(n >> 8U);
    c.addr.ip[2] = (uint8_t)n;
    c.addr.ip[3] = 1;
    return c;
}

static bool answered(struct fixture *f, const struct gn_contact *c, gn_time_us rtt_us)
{
    gn_book_handle h;

    assert_int_equal(gn_book_take(&f->book, &h, c), GN_OK);
    bool in = gn_table_answered(&f->table, h, rtt_us, f->now);
    gn_book_drop(&f->book, h);
    return in;
}

static void snapshot_comes_back_as_it_was(void **state)
{
    struct fixture f;
    static uint8_t bytes[GN_TABLE_SAVE_BYTES];
    struct gn_contact c;
    size_t n = 0;

    (void)state;
    begin(&f, false);
    for (unsigned bucket = 0; bucket < 8; bucket++) {
        for (unsigned i = 0; i < 81; i++) {
            c = contact(bucket, i);
            if (i == 5) {
                c.addr = (struct gn_addr){.family = GN_ADDR_V6, .port = 99, .ip = {0x20, 1, (uint8_t)bucket, 7}};
            }
            (void)answered(&f, &c, GN_MS(20));
        }
    }
    size_t len = gn_table_save(&f.table, bytes, sizeof bytes, f.now);
    while (gn_table_saved(&c, gn_slice_of(bytes, len), n)) {
        struct gn_table_entry e = gn_table_find(&f.table, &c.id);

        assert_int_not_equal(e.contact, 0);
        assert_true(gn_addr_eq(&c.addr, &gn_book_get(&f.book, e.contact)->addr));
        if (n < 8) {
            assert_int_equal(gn_id_common_bits(&f.table.self, &c.id), 7 - n); /* one of each bucket first */
        }
        n++;
    }
    assert_int_equal(f.table.len, GN_TABLE_SAVE_MAX + 1U);
    assert_int_equal(n, GN_TABLE_SAVE_MAX);
    f.now += GN_MINUTES(20);
    assert_int_equal(gn_table_save(&f.table, bytes, sizeof bytes, f.now), 3); /* none lives */
    end(&f);
}

static void missing_peers_stand_last_in_a_snapshot_and_are_no_contacts(void **state)
{
    struct fixture f;
    static uint8_t bytes[GN_TABLE_SAVE_BYTES];
    struct gn_contact c, lost = contact(2, 77);

    (void)state;
    begin(&f, false);
    for (unsigned i = 0; i < 3; i++) {
        c = contact(1, i);
        assert_true(answered(&f, &c, GN_MS(20)));
    }
    size_t before = gn_table_save(&f.table, bytes, sizeof bytes, f.now);
    size_t len = gn_table_save_missing(bytes, &lost, 0);
    assert_int_equal(len - before, (before - 3U) / 3U);
    assert_false(gn_table_saved_missing(&c, gn_slice_of(bytes, len), 2));
    assert_true(gn_table_saved_missing(&c, gn_slice_of(bytes, len), 3));
    assert_memory_equal(&c, &lost, sizeof c);
    assert_true(gn_table_saved(&c, gn_slice_of(bytes, len), 3)); /* a reader without them sees no address */
    assert_int_equal(c.addr.family, GN_ADDR_NONE);
    assert_false(gn_table_saved_missing(&c, gn_slice_of(bytes, len), 4));
    /* They take the last places of a full one. */
    while (len < GN_TABLE_SAVE_BYTES) {
        len = gn_table_save_missing(bytes, &lost, 0);
    }
    c = contact(3, 1);
    assert_int_equal(gn_table_save_missing(bytes, &c, 1), GN_TABLE_SAVE_BYTES);
    assert_true(gn_table_saved_missing(&lost, gn_slice_of(bytes, len), GN_TABLE_SAVE_MAX - 2U));
    assert_memory_equal(&c, &lost, sizeof c);
    end(&f);
}

static void a_broken_snapshot_is_no_snapshot(void **state)
{
    struct fixture f;
    static uint8_t bytes[GN_TABLE_SAVE_BYTES];
    struct gn_contact c = contact(1, 1);

    (void)state;
    begin(&f, false);
    assert_true(answered(&f, &c, GN_MS(20)));
    size_t len = gn_table_save(&f.table, bytes, sizeof bytes, f.now);
    assert_true(gn_table_saved(&c, gn_slice_of(bytes, len), 0));
    for (size_t cut = 0; cut < len; cut++) {
        assert_false(gn_table_saved(&c, gn_slice_of(bytes, cut), 0));
    }
    assert_false(gn_table_saved(&c, gn_slice_of(bytes, len + 1), 0));
    bytes[0] = 2; /* a later version */
    assert_false(gn_table_saved(&c, gn_slice_of(bytes, len), 0));
    bytes[0] = 1;
    bytes[1] = 0xff;
    assert_false(gn_table_saved(&c, gn_slice_of(bytes, len), 0));
    bytes[1] = 0;
    bytes[3 + 64] = 9; /* an address family that does not exist: an address that is not usable */
    assert_true(gn_table_saved(&c, gn_slice_of(bytes, len), 0));
    assert_int_equal(c.addr.family, GN_ADDR_NONE);
    end(&f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(snapshot_comes_back_as_it_was),
        cmocka_unit_test(missing_peers_stand_last_in_a_snapshot_and_are_no_contacts),
        cmocka_unit_test(a_broken_snapshot_is_no_snapshot),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
