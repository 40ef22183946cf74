/* tests/unit/storage/test_store_room.c - a full store has room for owners that hold little, on every back end. */
#include "base/addr.h"
#include "storage/store/store_ops.h"
#include "tests/unit/storage/store_fixtures.h"

#define BYTES 1000U
#define RECORD (BYTES + GN_STORE_OVERHEAD)

static uint64_t group_of(const char *text)
{
    struct gn_addr a;
    assert_int_equal(gn_addr_parse(&a, text, strlen(text)), GN_OK);
    return gn_addr_group(&a);
}

static struct gn_store_record written_by(uint64_t group, unsigned target)
{
    static const uint8_t data[BYTES];
    struct gn_store_record r = record_of(key_of(GN_STORE_IMMUTABLE, target * 2654435761U, 0), "", 1000);
    r.data = gn_slice_of(data, sizeof data);
    r.group = group;
    return r;
}

static void write_many(struct gn_store *s, uint64_t group, unsigned first, unsigned len)
{
    for (unsigned i = first; i < first + len; i++) {
        struct gn_store_record r = written_by(group, i);
        assert_int_equal(gn_store_put(s, &r), GN_OK);
    }
}

static uint64_t held_by(struct gn_store *s, uint64_t group)
{
    struct gn_store_usage u;
    assert_int_equal(gn_store_group_usage(s, &u, group), GN_OK);
    return u.bytes / RECORD;
}

static uint64_t make_room(struct gn_store *s, uint64_t group, uint64_t bytes)
{
    uint64_t freed = 0;
    assert_int_equal(gn_store_begin(s), GN_OK);
    assert_int_equal(gn_store_make_room(s, &freed, group, bytes), GN_OK);
    assert_int_equal(gn_store_commit(s), GN_OK);
    return freed;
}

static void the_largest_group_gives_way_to_a_smaller_one(void **state)
{
    struct gn_store *s = ((struct world *)*state)->store;
    uint64_t large = group_of("198.51.100.1:1"), small = group_of("203.0.113.1:1"), other = group_of("192.0.2.1:1");
    write_many(s, large, 0, 90);
    write_many(s, small, 100, 10);
    for (unsigned i = 0; i < 40; i++) {
        assert_true(make_room(s, other, BYTES) >= BYTES);
        write_many(s, other, 200 + i, 1);
    }
    assert_int_equal(held_by(s, large), 50);
    assert_int_equal(held_by(s, small), 10);
    assert_int_equal(held_by(s, other), 40);
    for (unsigned i = 0; make_room(s, other, BYTES) >= BYTES; i++) /* until both hold the same */
        write_many(s, other, 300 + i, 1);
    assert_true(held_by(s, large) <= 46 && held_by(s, other) >= 44);
    assert_int_equal(held_by(s, small), 10);
    assert_int_equal(make_room(s, large, BYTES), 0); /* the largest finds none that holds more */
}

static void distant_records_give_way_farthest_first(void **state)
{
    struct gn_store *s = ((struct world *)*state)->store;
    const struct gn_id self = {{0x50}};
    struct gn_store_record records[16], found;
    uint64_t freed = 0;
    for (unsigned i = 0; i < 16; i++) {
        records[i] = written_by(1, i);
        records[i].key.kind = (uint8_t)(GN_STORE_IMMUTABLE + i % 3U);
        records[i].key.target.b[0] = (uint8_t)(self.b[0] ^ (i << 4U));
        records[i].flags = i == 14 ? GN_STORE_OWNED : 0;
        assert_int_equal(gn_store_put(s, &records[i]), GN_OK);
    }
    assert_int_equal(gn_store_evict_distant(s, &freed, &self, 0x80000000U, RECORD + 1U), GN_OK);
    assert_int_equal(freed, 2U * RECORD);
    for (unsigned i = 0; i < 16; i++)
        assert_int_equal(gn_store_get(s, &found, &records[i].key), i == 13 || i == 15 ? GN_E_NOT_FOUND : GN_OK);
    assert_int_equal(gn_store_evict_distant(s, &freed, &self, 0x80000000U, UINT64_MAX), GN_OK);
    for (unsigned i = 0; i < 16; i++)
        assert_int_equal(gn_store_get(s, &found, &records[i].key), i <= 8 || i == 14 ? GN_OK : GN_E_NOT_FOUND);
}

static void what_is_owned_never_gives_way(void **state)
{
    struct gn_store *s = ((struct world *)*state)->store;
    for (unsigned i = 0; i < 100; i++) {
        struct gn_store_record r = written_by(0, i);
        r.flags = GN_STORE_OWNED;
        assert_int_equal(gn_store_put(s, &r), GN_OK);
    }
    assert_int_equal(make_room(s, group_of("192.0.2.1:1"), BYTES), 0);
    assert_int_equal(held_by(s, 0), 100);
}

static void many_networks_of_one_ipv6_block_count_as_one(void **state)
{
    struct gn_store *s = ((struct world *)*state)->store;
    char text[GN_ADDR_TEXT_MAX];
    for (unsigned i = 0; i < 80; i++) { /* 8 /40s with 10 /48s each, in one /32 */
        (void)snprintf(text, sizeof text, "[2001:db8:%x:1::1]:1", (i / 10U) << 8U | i % 10U);
        write_many(s, group_of(text), i, 1);
    }
    assert_int_equal(held_by(s, group_of("[2001:db8::1]:1")), 20);      /* a quarter of the /32 */
    assert_int_equal(held_by(s, group_of("[2001:db8:ffff::1]:1")), 20); /* whichever of them */
    assert_int_equal(held_by(s, group_of("[2001:db9::1]:1")), 0);
    uint64_t other = group_of("192.0.2.1:1");
    write_many(s, other, 100, 10);
    assert_true(make_room(s, other, BYTES) >= BYTES);
    assert_int_equal(held_by(s, group_of("[2001:db8::1]:1")), 19);
    assert_int_equal(held_by(s, other), 10);
    size_t removed = 0;
    assert_int_equal(gn_store_expire(s, &removed, 10000, GN_STORE_BATCH_OPS), GN_OK);
    assert_int_equal(held_by(s, group_of("[2001:db8::1]:1")), 0);
}

/* As stores of earlier versions have them. */
static void records_that_were_not_counted_widely_leave_nothing_wrong_behind(void **state)
{
    struct world *w = *state;
    struct gn_store *s = w->store;
    uint64_t group = group_of("[2001:db8::1]:1");
    if (!w->disk)
        return;
    assert_int_equal(gn_store_begin(s), GN_OK);
    for (unsigned i = 0; i < 8; i++) {
        struct gn_store_record r = written_by(group, i);
        assert_int_equal(s->ops->put(s, &r), GN_OK);
    }
    assert_int_equal(gn_store_commit(s), GN_OK);
    write_many(s, group, 4, 8); /* four of them again */
    assert_int_equal(held_by(s, group), 12);
    assert_int_equal(held_by(s, group_of("[2001:db8:1::1]:1")), 4); /* half of the /40 */
    for (unsigned i = 0; i < 4; i++) {
        struct gn_store_record r = written_by(group, i);
        assert_int_equal(gn_store_del(s, &r.key), GN_OK);
    }
    assert_int_equal(held_by(s, group), 8);
    assert_int_equal(held_by(s, group_of("[2001:db8:1::1]:1")), 4);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        BOTH(the_largest_group_gives_way_to_a_smaller_one),
        BOTH(distant_records_give_way_farthest_first),
        BOTH(what_is_owned_never_gives_way),
        BOTH(many_networks_of_one_ipv6_block_count_as_one),
        BOTH(records_that_were_not_counted_widely_leave_nothing_wrong_behind),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
