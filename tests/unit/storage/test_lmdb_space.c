/* tests/unit/storage/test_lmdb_space.c - entries of spaces on disk: indexes and sums always say what is there. */
#include <fcntl.h>
#include <lmdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/hash.h"
#include "base/rng.h"
#include "storage/spaces/entry_cache.h"
#include "storage/spaces/lmdb_aux.h"
#include "storage/spaces/lmdb_space.h"
#include "storage/store/lmdb_format.h"
#include "tests/support/gn_cmocka.h"
#include "tests/unit/storage/expire.h"

#define KEYS 300U

static char folder[] = "/tmp/gn-space-XXXXXX";
static struct gn_space_store *s;

static void open_store(uint64_t limit)
{
    char why[GN_LMDB_STORE_WHY_MAX];
    const struct gn_lmdb_store_options options = {.path = folder, .limit_bytes = limit, .no_sync = true};
    assert_int_equal(gn_lmdb_space_open(&s, why, gn_alloc_default(), &options), GN_OK);
}

static int setup(void **state)
{
    (void)state;
    memcpy(folder + sizeof folder - 7, "XXXXXX", 6);
    assert_non_null(mkdtemp(folder));
    open_store(0);
    return 0;
}

static int teardown(void **state)
{
    char path[64];
    (void)state;
    gn_lmdb_space_close(s);
    (void)snprintf(path, sizeof path, "%s/data.mdb", folder);
    (void)unlink(path);
    (void)rmdir(folder);
    return 0;
}

/* A key's place is its number, spread; some lie close together. */
static struct gn_space_entry entry_of(unsigned key, uint64_t version, char text[16])
{
    struct gn_space_entry e = {.version = version, .ends = UINT64_MAX};
    (void)snprintf(text, 16, "key%u", key);
    e.key = gn_slice_str(text);
    e.bytes = gn_slice_str(text);
    gn_store_u32(e.place, key % 3U ? key * 2654435761U : key);
    memcpy(e.place + 12, &key, 4);
    gn_store_u64(e.hash.b, version * 1000003U + key);
    return e;
}

struct model {
    uint64_t version[KEYS]; /* 0: not there */
    uint64_t change[KEYS];
};

static bool count_one(void *data, const struct gn_space_entry *e)
{
    (void)e;
    ++*(size_t *)data;
    return true;
}

struct order {
    size_t len;
    uint64_t change;
    char key[16];
};

static bool check_order(void *data, const struct gn_space_entry *e)
{
    struct order *o = data;
    char key[16] = "";
    memcpy(key, e->key.data, e->key.len);
    assert_true(o->len == 0 || o->change == UINT64_MAX || e->change > o->change);
    assert_true(o->len == 0 || o->change != UINT64_MAX || strcmp(key, o->key) > 0);
    if (o->change != UINT64_MAX)
        o->change = e->change;
    memcpy(o->key, key, sizeof key);
    o->len++;
    return true;
}

/* Sums of every range on the way to a place, from the entries one by one. */
static void check_sums(const struct model *m, const uint8_t place[GN_SPACE_PLACE])
{
    for (unsigned depth = 0; depth < 8; depth++) {
        struct gn_set_sum want[16] = {{0}}, got[16];
        uint8_t start[GN_SPACE_PLACE] = {0};
        memcpy(start, place, (depth + 1U) / 2U);
        if (depth % 2U)
            start[depth / 2U] &= 0xf0U;
        for (unsigned k = 0; k < KEYS; k++) {
            char text[16];
            const struct gn_space_entry e = entry_of(k, m->version[k], text);
            const uint32_t mask = depth ? UINT32_MAX << (32U - 4U * depth) : 0;
            if (m->version[k] && ((gn_load_u32(e.place) ^ gn_load_u32(start)) & mask) == 0)
                gn_set_sum_add(&want[gn_load_u32(e.place) >> (28U - 4U * depth) & 15U], &e.hash);
        }
        assert_int_equal(gn_lmdb_space_sums(s, got, 7, start, depth), GN_OK);
        for (unsigned i = 0; i < 16; i++)
            assert_true(gn_set_sum_eq(&got[i], &want[i]));
    }
}

static void check_all(const struct model *m)
{
    size_t there = 0;
    struct order by_key = {.change = UINT64_MAX}, by_change = {0};
    for (unsigned k = 0; k < KEYS; k++) {
        char text[16];
        struct gn_space_entry want = entry_of(k, m->version[k], text), got;
        enum gn_err err = gn_lmdb_space_next(s, &got, 7, want.place);
        const bool found = !err && memcmp(got.place, want.place, sizeof got.place) == 0;
        assert_int_equal(found, m->version[k] != 0);
        if (found)
            assert_true(got.version == m->version[k] && got.change == m->change[k] && gn_slice_eq(got.key, want.key));
        there += found;
        if (k % 50U == 0)
            check_sums(m, want.place);
    }
    assert_int_equal(gn_lmdb_space_list(s, 7, gn_slice_str(""), gn_slice_str(""), check_order, &by_key), GN_OK);
    assert_int_equal(gn_lmdb_space_changes(s, 7, 0, check_order, &by_change), GN_OK);
    assert_true(by_key.len == there && by_change.len == there);
}

static void any_history_leaves_what_was_written_last(void **state)
{
    struct model now = {{0}, {0}}, committed = now;
    struct gn_rng rng;
    char text[16];
    (void)state;
    gn_rng_init_test(&rng, 1, 1);
    for (unsigned batch = 0; batch < 60; batch++) {
        assert_int_equal(gn_lmdb_space_begin(s, false), GN_OK);
        for (unsigned i = 0; i < 40; i++) {
            const unsigned k = (unsigned)gn_rng_below(&rng, KEYS);
            struct gn_space_entry e = entry_of(k, 1U + gn_rng_below(&rng, 1U << 30U), text);
            if (i == 39U) /* The sums must include the changes of the open batch. */
                check_sums(&now, e.place);
            if (gn_rng_below(&rng, 4) == 0) {
                assert_int_equal(gn_lmdb_space_remove(s, 7, e.place), now.version[k] ? GN_OK : GN_E_NOT_FOUND);
                now.version[k] = 0;
                continue;
            }
            assert_int_equal(gn_lmdb_space_put(s, 7, &e), GN_OK);
            now.version[k] = e.version;
            now.change[k] = e.change;
        }
        if (gn_rng_below(&rng, 4) == 0) {
            gn_lmdb_space_rollback(s);
            now = committed;
        } else {
            assert_int_equal(gn_lmdb_space_commit(s), GN_OK);
            committed = now;
        }
        if (batch % 20U == 0) {
            gn_lmdb_space_close(s);
            open_store(0);
        }
        if (batch % 10U == 9U)
            check_all(&now);
    }
}

static size_t listed(uint32_t space, const char *prefix, const char *after)
{
    size_t len = 0;
    assert_int_equal(gn_lmdb_space_list(s, space, gn_slice_str(prefix), gn_slice_str(after), count_one, &len), GN_OK);
    return len;
}

static void keys_are_listed_by_prefix_and_after_a_key(void **state)
{
    char text[16];
    (void)state;
    assert_int_equal(gn_lmdb_space_begin(s, false), GN_OK);
    for (unsigned k = 0; k < 30; k++)
        for (uint32_t space = 6; space < 9; space++) {
            struct gn_space_entry e = entry_of(k, 1, text);
            assert_int_equal(gn_lmdb_space_put(s, space, &e), GN_OK);
        }
    assert_int_equal(gn_lmdb_space_commit(s), GN_OK);
    assert_int_equal(listed(7, "", ""), 30);
    assert_int_equal(listed(7, "key1", ""), 11);
    assert_int_equal(listed(7, "key1", "key1"), 10);
    assert_int_equal(listed(7, "key1", "key18"), 1);
    assert_int_equal(listed(7, "key1", "a"), 11);
    assert_int_equal(listed(7, "key1", "key2"), 0);
    assert_int_equal(listed(7, "key1", "key"), 11);
    assert_int_equal(listed(7, "", "key9"), 0);
    assert_int_equal(listed(7, "kez", ""), 0);
    assert_int_equal(listed(5, "", ""), 0);
}

static void put_named(unsigned key, uint64_t version, const char *name)
{
    char text[16];
    struct gn_space_entry e = entry_of(key, version, text);
    e.key = gn_slice_str(name);
    assert_int_equal(gn_lmdb_space_put(s, 7, &e), GN_OK);
}

static void take_out(unsigned key)
{
    char text[16];
    const struct gn_space_entry e = entry_of(key, 1, text);
    assert_int_equal(gn_lmdb_space_remove(s, 7, e.place), GN_OK);
}

static void an_entry_is_listed_by_the_name_of_its_last_version(void **state)
{
    (void)state;
    assert_int_equal(gn_lmdb_space_begin(s, false), GN_OK);
    put_named(1, 1, "hidden");
    put_named(1, 2, "open");
    assert_int_equal(listed(7, "", ""), 1);
    assert_int_equal(listed(7, "open", ""), 1);
    take_out(1);
    assert_int_equal(listed(7, "", ""), 0);
    assert_int_equal(gn_lmdb_space_commit(s), GN_OK);
}

static void entries_of_one_name_are_removed_one_by_one(void **state)
{
    (void)state;
    assert_int_equal(gn_lmdb_space_begin(s, false), GN_OK);
    for (unsigned first = 1; first < 3; first++) { /* the one that the name leads to goes last, then first */
        put_named(1, 1, "same");
        put_named(2, 1, "same");
        assert_int_equal(listed(7, "", ""), 1);
        take_out(first);
        assert_int_equal(listed(7, "", ""), first == 1);
        take_out(3U - first);
        assert_int_equal(listed(7, "", ""), 0);
    }
    assert_int_equal(gn_lmdb_space_commit(s), GN_OK);
}

/* A row of the index by name as it was left by versions that kept the old name of an entry: the new one is missing. */
static void swap_names(const char *old, const char *now)
{
    MDB_env *env = NULL;
    MDB_txn *txn = NULL;
    MDB_dbi keys = 0;
    uint8_t name[16] = {0, 0, 0, 7};
    MDB_val key = {.mv_data = name, .mv_size = 4U + strlen(now)}, place;
    gn_lmdb_space_close(s);
    assert_int_equal(mdb_env_create(&env) | mdb_env_set_maxdbs(env, 8), 0);
    assert_int_equal(mdb_env_open(env, folder, MDB_NOLOCK, 0600), 0);
    assert_int_equal(mdb_txn_begin(env, NULL, 0, &txn) | mdb_dbi_open(txn, "keys", 0, &keys), 0);
    memcpy(name + 4, now, strlen(now));
    assert_int_equal(mdb_get(txn, keys, &key, &place), 0);
    char text[16];
    struct gn_space_entry renamed = entry_of(1, 1, text); /* Those versions stored the entire place. */
    assert_int_equal(mdb_del(txn, keys, &key, NULL), 0);
    memcpy(name + 4, old, strlen(old));
    key.mv_size = 4U + strlen(old);
    place = (MDB_val){.mv_data = renamed.place, .mv_size = GN_SPACE_PLACE};
    assert_int_equal(mdb_put(txn, keys, &key, &place, 0) | mdb_txn_commit(txn), 0);
    mdb_env_close(env);
    open_store(0);
}

static void an_index_that_kept_old_names_does_no_harm_and_heals(void **state)
{
    (void)state;
    assert_int_equal(gn_lmdb_space_begin(s, false), GN_OK);
    put_named(1, 1, "open");
    put_named(2, 1, "other");
    assert_int_equal(gn_lmdb_space_commit(s), GN_OK);
    swap_names("hidden", "open");
    assert_int_equal(listed(7, "", ""), 1);
    assert_int_equal(gn_lmdb_space_begin(s, false), GN_OK);
    put_named(1, 2, "open");
    assert_int_equal(listed(7, "", ""), 2);
    take_out(1);
    assert_int_equal(listed(7, "", ""), 1);
    assert_int_equal(gn_lmdb_space_commit(s), GN_OK);
}

static void entries_end_with_their_time(void **state)
{
    char text[16];
    size_t removed = 0;
    (void)state;
    assert_int_equal(gn_lmdb_space_begin(s, false), GN_OK);
    for (unsigned k = 0; k < 10; k++) {
        struct gn_space_entry e = entry_of(k, 1, text);
        e.ends = k ? k * UINT64_C(100) : UINT64_MAX;
        assert_int_equal(gn_lmdb_space_put(s, 7, &e), GN_OK);
    }
    assert_int_equal(expire_rows(s, &removed, 300, 2), GN_OK);
    assert_int_equal(removed, 2);
    assert_int_equal(expire_rows(s, &removed, 300, 100), GN_OK);
    assert_int_equal(removed, 1);
    assert_int_equal(gn_lmdb_space_commit(s), GN_OK);
    assert_int_equal(listed(7, "", ""), 7);
}

static void entries_are_found_in_the_order_in_which_they_end(void **state)
{
    static const unsigned spaces[] = {9, 7, 3}, ends[] = {100, 300, 300};
    struct gn_space_due due = {.ends = 100};
    struct gn_space_entry e;
    char text[16];
    (void)state;
    assert_int_equal(gn_lmdb_space_begin(s, false), GN_OK);
    for (unsigned i = 0; i < 3; i++) {
        e = entry_of(i, 1, text);
        e.ends = ends[i];
        assert_int_equal(gn_lmdb_space_put(s, spaces[i], &e), GN_OK);
    }
    e = entry_of(3, 1, text);
    e.ends = UINT64_MAX; /* not at all */
    assert_int_equal(gn_lmdb_space_put(s, 7, &e), GN_OK);
    static const unsigned order[] = {9, 3, 7};
    for (unsigned i = 0; i < 3; i++) {
        assert_int_equal(gn_lmdb_space_ending(s, &e, &due), GN_OK); /* inside the batch, too */
        assert_true(due.space == order[i] && due.ends == e.ends && e.ends == (i ? 300U : 100U));
    }
    assert_int_equal(gn_lmdb_space_ending(s, &e, &due), GN_E_NOT_FOUND);
    assert_int_equal(gn_lmdb_space_commit(s), GN_OK);
}

static void spaces_are_known_by_number_until_they_are_dropped(void **state)
{
    struct gn_slice info;
    uint32_t number = 0;
    bool done = false;
    char text[16];
    (void)state;
    assert_int_equal(gn_lmdb_space_number(s, &number, 0), GN_E_NOT_FOUND);
    assert_int_equal(gn_lmdb_space_begin(s, false), GN_OK);
    assert_int_equal(gn_lmdb_space_set_info(s, 3, "ticket", gn_slice_str("a")), GN_OK);
    assert_int_equal(gn_lmdb_space_set_info(s, 9, "ticket", gn_slice_str("b")), GN_OK);
    assert_int_equal(gn_lmdb_space_set_info(s, 9, "writers", gn_slice_str("")), GN_OK);
    for (unsigned k = 0; k < 5; k++) {
        struct gn_space_entry e = entry_of(k, 1, text);
        assert_int_equal(gn_lmdb_space_put(s, 9, &e), GN_OK);
    }
    assert_int_equal(gn_lmdb_space_commit(s), GN_OK);
    assert_int_equal(gn_lmdb_space_number(s, &number, 0), GN_OK);
    assert_int_equal(number, 3);
    assert_int_equal(gn_lmdb_space_number(s, &number, 3), GN_OK);
    assert_int_equal(number, 9);
    assert_int_equal(gn_lmdb_space_info(s, &info, 9, "ticket"), GN_OK);
    assert_true(gn_slice_eq(info, gn_slice_str("b")));
    assert_int_equal(gn_lmdb_space_begin(s, true), GN_OK);
    assert_int_equal(gn_lmdb_space_drop(s, &done, 9, GN_SPACE_DROP), GN_OK);
    assert_true(done);
    assert_int_equal(gn_lmdb_space_commit(s), GN_OK);
    assert_int_equal(gn_lmdb_space_number(s, &number, 3), GN_E_NOT_FOUND);
    assert_int_equal(listed(9, "", ""), 0);
}

static void a_full_store_refuses_writes_and_can_be_emptied(void **state)
{
    static uint8_t big[60000];
    enum gn_err err = GN_OK;
    bool done = false;
    char text[16];
    unsigned written = 0;
    (void)state;
    gn_lmdb_space_close(s);
    open_store(UINT64_C(2) * 1024U * 1024U);
    while (!err && written < 100) {
        struct gn_space_entry e = entry_of(written, 1, text);
        e.bytes = gn_slice_of(big, sizeof big);
        assert_int_equal(gn_lmdb_space_begin(s, false), GN_OK);
        err = gn_lmdb_space_put(s, 7, &e);
        if (!err)
            err = gn_lmdb_space_commit(s);
        else
            gn_lmdb_space_rollback(s);
        written += !err;
    }
    assert_int_equal(err, GN_E_NO_SPACE);
    assert_non_null(strstr(gn_lmdb_space_error(s), "limit of 2097152 bytes"));
    assert_int_equal(listed(7, "", ""), written);
    while (!done) {
        assert_int_equal(gn_lmdb_space_begin(s, true), GN_OK);
        assert_int_equal(gn_lmdb_space_drop(s, &done, 7, GN_SPACE_DROP), GN_OK);
        assert_int_equal(gn_lmdb_space_commit(s), GN_OK);
    }
    assert_int_equal(listed(7, "", ""), 0);
}

static bool append_event(void *data, const struct gn_space_entry *e)
{
    char *text = data;
    const size_t len = strlen(text);
    (void)snprintf(text + len, 64 - len, "%s%.*s ", e->removed ? "-" : "", (int)e->key.len, (const char *)e->key.data);
    return true;
}

static void a_retraction_is_an_event_until_it_expires_and_then_raises_the_horizon(void **state)
{
    static const struct gn_id writer = {{1}};
    char text[16], events[64] = "";
    uint64_t horizon = 0;
    size_t removed = 0;
    (void)state;
    assert_int_equal(gn_lmdb_space_begin(s, false), GN_OK);
    for (unsigned key = 0; key < 4; key++) {
        struct gn_space_entry e = entry_of(key, 1, text);
        assert_int_equal(gn_lmdb_space_put(s, 7, &e), GN_OK);
        if (key % 2U == 0)
            assert_int_equal(gn_lmdb_space_retract(s, 7, e.place, &writer, 100), GN_OK);
    }
    assert_int_equal(gn_lmdb_space_commit(s), GN_OK);
    assert_int_equal(gn_lmdb_space_begin(s, false), GN_OK);
    assert_int_equal(gn_lmdb_space_events(s, 7, 0, append_event, events), GN_OK);
    assert_string_equal(events, "-key0 key1 -key2 key3 ");
    assert_int_equal(listed(7, "", ""), 2);
    assert_int_equal(gn_lmdb_space_horizon(s, &horizon, 7), GN_OK);
    assert_int_equal(horizon, 0);
    assert_int_equal(expire_rows(s, &removed, 100, 10), GN_OK);
    assert_int_equal(gn_lmdb_space_horizon(s, &horizon, 7), GN_OK);
    assert_int_equal(horizon, 5);
    assert_int_equal(gn_lmdb_space_commit(s), GN_OK);
}

static void skipped_change_numbers_are_invalid_after_reopening(void **state)
{
    char text[16];
    struct gn_space_entry e = entry_of(1, 1, text);
    (void)state;
    assert_int_equal(gn_lmdb_space_begin(s, false), GN_OK);
    assert_int_equal(gn_lmdb_space_put(s, 7, &e), GN_OK);
    assert_int_equal(gn_lmdb_space_skip(s, 10), GN_OK);
    assert_int_equal(gn_lmdb_space_skip(s, 20), GN_OK);
    assert_int_equal(gn_lmdb_space_put(s, 7, &e), GN_OK);
    assert_int_equal(gn_lmdb_space_commit(s), GN_OK);
    gn_lmdb_space_close(s);
    open_store(0);
    for (uint64_t change = 1; change < 25; change++)
        assert_int_equal(gn_lmdb_space_check_change(s, change), change == 1 || change == 21 ? GN_OK : GN_E_STALE);
}

/* Opens the store's file directly. The store must be closed. */
static MDB_txn *begin_raw(void)
{
    MDB_env *env = NULL;
    MDB_txn *txn = NULL;
    assert_int_equal(mdb_env_create(&env) | mdb_env_set_maxdbs(env, 8), 0);
    assert_int_equal(mdb_env_open(env, folder, MDB_NOLOCK | MDB_NOSYNC, 0600), 0);
    assert_int_equal(mdb_txn_begin(env, NULL, 0, &txn), 0);
    return txn;
}

static void put_raw(MDB_txn *txn, const char *table, MDB_val key, MDB_val value)
{
    MDB_dbi dbi = 0;
    assert_int_equal(mdb_dbi_open(txn, table, 0, &dbi), 0);
    assert_int_equal(mdb_put(txn, dbi, &key, &value, 0), 0);
}

/* Commits `txn`, reopens the store, and returns the format number in the file. */
static unsigned end_raw(MDB_txn *txn)
{
    MDB_env *env = mdb_txn_env(txn);
    MDB_dbi dbi = 0;
    MDB_val format;
    assert_int_equal(mdb_dbi_open(txn, "system", 0, &dbi), 0);
    assert_int_equal(mdb_get(txn, dbi, &(MDB_val){6, (char[]){"format"}}, &format), 0);
    const unsigned number = ((const uint8_t *)format.mv_data)[format.mv_size - 1U];
    assert_int_equal(mdb_txn_commit(txn), 0);
    mdb_env_close(env);
    open_store(0);
    return number;
}

static unsigned stored_format(void)
{
    gn_lmdb_space_close(s);
    return end_raw(begin_raw());
}

static void put_in_format_1(MDB_txn *txn, struct gn_space_entry *e)
{
    uint8_t place[4U + GN_SPACE_PLACE] = {0, 0, 0, 7}, change[12] = {0, 0, 0, 7}, row[128], value[136];
    struct gn_writer w;
    memcpy(place + 4, e->place, GN_SPACE_PLACE);
    gn_store_u64(change + 4, e->change);
    gn_writer_init(&w, row, sizeof row);
    gn_writer_u64(&w, e->change);
    gn_writer_u64(&w, e->version);
    gn_writer_u64(&w, e->ends);
    gn_writer_bytes(&w, e->hash.b, GN_ID_BYTES);
    gn_writer_u8(&w, (uint8_t)e->key.len);
    gn_writer_bytes(&w, e->key.data, e->key.len);
    gn_writer_bytes(&w, e->bytes.data, e->bytes.len);
    gn_lmdb_format_wrap(value, gn_slice_of(place, sizeof place), gn_slice_of(row, w.len));
    put_raw(txn, "entries", (MDB_val){sizeof place, place}, (MDB_val){GN_LMDB_FORMAT_SUM + w.len, value});
    put_raw(txn, "changes", (MDB_val){sizeof change, change}, (MDB_val){GN_SPACE_PLACE, e->place});
}

/* Formats 1 and 2 have the complete key hash in the name index. */
static void put_old_name(MDB_txn *txn, struct gn_space_entry *e)
{
    uint8_t name[20] = {0, 0, 0, 7};
    memcpy(name + 4, e->key.data, e->key.len);
    put_raw(txn, "keys", (MDB_val){4U + e->key.len, name}, (MDB_val){GN_SPACE_PLACE, e->place});
}

static void write_every(struct model *m, unsigned step, uint64_t version)
{
    assert_int_equal(gn_lmdb_space_begin(s, false), GN_OK);
    for (unsigned k = 0; k < KEYS; k += step) {
        char text[16];
        struct gn_space_entry e = entry_of(k, version, text);
        assert_int_equal(gn_lmdb_space_put(s, 7, &e), GN_OK);
        m->version[k] = version;
        m->change[k] = e.change;
    }
}

static void check_upgrade_from(unsigned number)
{
    struct model m = {{0}, {0}}, rolled_back;
    char format[] = "ghostnet spaces\0\0\0\1";
    bool done = false;
    format[sizeof format - 2U] = (char)number;
    write_every(&m, 1, 1); /* These entries are too short for compact rows, so their rows are in format 2. */
    assert_int_equal(gn_lmdb_space_commit(s), GN_OK);
    gn_lmdb_space_close(s);
    MDB_txn *txn = begin_raw();
    for (unsigned k = 0; k < KEYS; k++) {
        char text[16];
        struct gn_space_entry e = entry_of(k, 1, text);
        e.change = m.change[k];
        put_old_name(txn, &e);
        if (number == 1)
            put_in_format_1(txn, &e);
    }
    put_raw(txn, "system", (MDB_val){6, (char[]){"format"}}, (MDB_val){sizeof format - 1U, format});
    assert_int_equal(end_raw(txn), number);
    check_all(&m);
    write_every(&rolled_back, 2, 2);
    gn_lmdb_space_rollback(s);
    assert_int_equal(stored_format(), number);
    write_every(&m, 3, 2);
    take_out(1);
    m.version[1] = 0;
    assert_int_equal(gn_lmdb_space_commit(s), GN_OK);
    assert_int_equal(stored_format(), 3);
    check_all(&m);
    assert_int_equal(gn_lmdb_space_begin(s, true), GN_OK);
    assert_int_equal(gn_lmdb_space_drop(s, &done, 7, GN_SPACE_DROP), GN_OK);
    assert_true(done);
    check_all(&(struct model){{0}, {0}});
}

static void a_store_of_format_1_opens_whole_and_is_upgraded_by_the_first_write(void **state)
{
    (void)state;
    check_upgrade_from(1);
}

static void a_store_of_format_2_opens_whole_and_is_upgraded_by_the_first_write(void **state)
{
    (void)state;
    check_upgrade_from(2);
}

/* Builds an entry whose layout allows a compact row. The lengths are on both sides of the limits for such rows, and
 * pairs of entries share the start of their key hashes. */
static struct gn_space_entry headed_entry(uint32_t i, uint8_t bytes[600])
{
    struct gn_space_entry e = {.version = i + 1U, .ends = UINT64_MAX, .bytes = gn_slice_of(bytes, 46U + i % 480U)};
    memset(bytes, (int)(i % 251U), 600);
    memset(bytes, 1, 34);
    gn_store_u32(bytes + 2, i / 2U);
    gn_store_u64(bytes + 34, e.version + (i % 7U == 0));
    gn_store_u64(bytes + 42, i % 3U);
    gn_store_u32(bytes + 50, i);
    e.key = gn_slice_of(bytes + 50, 4);
    gn_store_u32(e.place, i / 2U * 2654435761U);
    e.place[15] = (uint8_t)i;
    gn_hash_256(&e.hash, e.bytes);
    return e;
}

static bool check_headed_entry(void *data, const struct gn_space_entry *found)
{
    uint8_t bytes[600];
    const struct gn_space_entry e = headed_entry((*(uint32_t *)data)++, bytes);
    assert_true(gn_slice_eq(found->bytes, e.bytes) && gn_slice_eq(found->key, e.key) &&
                gn_id_eq(&found->hash, &e.hash));
    return true;
}

/* Some of the 5,000 heads have the same 16-bit number. */
static void compact_rows_read_back_unchanged(void **state)
{
    struct gn_set_sum sums[16], all = {0}, expected = {0};
    uint32_t read = 0;
    uint8_t bytes[600];
    (void)state;
    for (unsigned attempt = 0; attempt < 2; attempt++) {
        gn_lmdb_space_rollback(s); /* The heads of the first attempt are rolled back with its entries. */
        assert_int_equal(gn_lmdb_space_begin(s, false), GN_OK);
        for (uint32_t i = 0; i < (attempt ? 10000U : 10U); i++) {
            struct gn_space_entry e = headed_entry(i, bytes);
            assert_int_equal(gn_lmdb_space_put(s, 7, &e), GN_OK);
            if (attempt)
                gn_set_sum_add(&expected, &e.hash);
        }
    }
    assert_int_equal(gn_lmdb_space_commit(s), GN_OK);
    assert_int_equal(stored_format(), 3);
    assert_int_equal(gn_lmdb_space_list(s, 7, gn_slice_str(""), gn_slice_str(""), check_headed_entry, &read), GN_OK);
    assert_int_equal(read, 10000);
    assert_int_equal(gn_lmdb_space_sums(s, sums, 7, (uint8_t[GN_SPACE_PLACE]){0}, 0), GN_OK);
    for (size_t i = 0; i < 16; i++)
        gn_set_sum_join(&all, &sums[i]);
    assert_true(gn_set_sum_eq(&all, &expected));
}

static void put_aux(uint32_t space, enum gn_space_aux_kind kind, const char *key, gn_wall_s ends)
{
    const struct gn_space_aux record = {{space, kind, gn_slice_str(key)}, gn_slice_str(key), ends};
    assert_int_equal(gn_lmdb_aux_put(gn_lmdb_space_tables(s), &record), GN_OK);
}

static bool append_aux(void *data, const struct gn_space_aux *record)
{
    assert_true(gn_slice_eq(record->id.key, record->value));
    return append_event(data, &(struct gn_space_entry){.key = record->id.key});
}

static void assert_aux(uint32_t space, const char *prefix, const char *after, const char *expected)
{
    const struct gn_space_aux_id id = {space, GN_SPACE_AUX_CONFLICT, gn_slice_str(prefix)};
    char keys[64] = "";
    assert_int_equal(gn_lmdb_aux_list(gn_lmdb_space_tables(s), &id, gn_slice_str(after), append_aux, keys), GN_OK);
    assert_string_equal(keys, expected);
}

static void auxiliary_records_are_listed_until_they_expire_or_their_space_is_dropped(void **state)
{
    const struct gn_space_aux_id group = {7, GN_SPACE_AUX_GROUP, gn_slice_str("b3")};
    struct gn_space_aux record;
    size_t removed = 0;
    bool done = false;
    (void)state;
    assert_int_equal(stored_format(), 3);
    assert_int_equal(gn_lmdb_space_begin(s, false), GN_OK);
    put_aux(7, GN_SPACE_AUX_CONFLICT, "b2", 100);
    put_aux(7, GN_SPACE_AUX_CONFLICT, "b1", 100);
    put_aux(7, GN_SPACE_AUX_CONFLICT, "b1", 300);
    put_aux(7, GN_SPACE_AUX_CONFLICT, "a", UINT64_MAX);
    put_aux(7, GN_SPACE_AUX_GROUP, "b3", 100);
    put_aux(8, GN_SPACE_AUX_CONFLICT, "b4", UINT64_MAX);
    assert_int_equal(gn_lmdb_space_commit(s), GN_OK);
    assert_int_equal(stored_format(), 4);
    assert_aux(7, "", "", "a b1 b2 ");
    assert_aux(7, "b", "a", "b1 b2 ");
    assert_aux(7, "b", "b1", "b2 ");
    assert_aux(7, "a", "b", "");
    assert_int_equal(gn_lmdb_aux_get(gn_lmdb_space_tables(s), &record, &group), GN_OK);
    assert_true(record.ends == 100 && gn_slice_eq(record.value, group.key));
    assert_int_equal(gn_lmdb_space_begin(s, false), GN_OK);
    assert_int_equal(gn_lmdb_aux_remove(gn_lmdb_space_tables(s), &group), GN_OK);
    assert_int_equal(gn_lmdb_aux_remove(gn_lmdb_space_tables(s), &group), GN_E_NOT_FOUND);
    assert_int_equal(expire_rows(s, &removed, 200, 10), GN_OK);
    assert_int_equal(removed, 1);
    assert_aux(7, "", "", "a b1 ");
    assert_int_equal(gn_lmdb_space_drop(s, &done, 7, GN_SPACE_DROP), GN_OK);
    assert_true(done);
    assert_int_equal(expire_rows(s, &removed, 400, 10), GN_OK);
    assert_int_equal(removed, 0);
    assert_int_equal(gn_lmdb_space_commit(s), GN_OK);
    assert_aux(7, "", "", "");
    assert_aux(8, "", "", "b4 ");
}

/* Reads the entry's key so often that it is cached, as a replica does. `bytes` is NULL if the key must be absent. */
static void expect_frequent_reads(uint32_t space, const struct gn_space_entry *e, const struct gn_slice *bytes)
{
    bool is_cached = false;
    for (unsigned i = 0; i < GN_ENTRY_CACHE_IGNORED + 2U; i++) {
        struct gn_space_entry got;
        is_cached = gn_lmdb_space_get_cached(s, &got.bytes, space, e->key);
        if (!is_cached)
            assert_int_equal(gn_lmdb_space_peek(s, &got, space, e->place), bytes ? GN_OK : GN_E_NOT_FOUND);
        if (!is_cached && bytes)
            gn_lmdb_space_cache(s, space, &got);
        assert_true(!bytes || gn_slice_eq(got.bytes, *bytes));
    }
    assert_int_equal(is_cached, bytes && !gn_lmdb_space_in_batch(s));
}

static void frequent_reads_follow_commits_rollbacks_renames_and_removals(void **state)
{
    const struct gn_slice values[] = {gn_slice_str("first"), gn_slice_str("second"), gn_slice_str("rolled back")};
    char text[16];
    struct gn_space_entry e = entry_of(1, 1, text), renamed = e;
    struct gn_slice unused;
    (void)state;
    for (size_t i = 0; i < 3; i++) {
        e.bytes = values[i];
        assert_int_equal(gn_lmdb_space_begin(s, false), GN_OK);
        assert_int_equal(gn_lmdb_space_put(s, 7, &e), GN_OK);
        if (i < 2)
            assert_int_equal(gn_lmdb_space_commit(s), GN_OK);
        expect_frequent_reads(7, &e, &values[i]);
    }
    gn_lmdb_space_rollback(s);
    expect_frequent_reads(7, &e, &values[1]);
    expect_frequent_reads(7 + 65536, &e, NULL); /* This space shares the chains of space 7. */

    renamed.key = gn_slice_str("decrypted name");
    assert_int_equal(gn_lmdb_space_begin(s, false), GN_OK);
    assert_int_equal(gn_lmdb_space_put(s, 7, &renamed), GN_OK);
    assert_int_equal(gn_lmdb_space_commit(s), GN_OK);
    assert_false(gn_lmdb_space_get_cached(s, &unused, 7, e.key));
    expect_frequent_reads(7, &renamed, &renamed.bytes);

    assert_int_equal(gn_lmdb_space_begin(s, true), GN_OK);
    assert_int_equal(gn_lmdb_space_remove(s, 7, e.place), GN_OK);
    assert_int_equal(gn_lmdb_space_commit(s), GN_OK);
    expect_frequent_reads(7, &renamed, NULL);
}

static void a_chain_of_the_cache_is_bounded_and_survives_removals(void **state)
{
    const struct gn_slice name = gn_slice_str("name");
    struct gn_entry_cache cache;
    struct gn_slice got;
    (void)state;
    gn_entry_cache_init(&cache, NULL);
    cache.offered = GN_ENTRY_CACHE_IGNORED;
    for (uint32_t i = 0; i < 10; i++)
        gn_entry_cache_add(&cache, i << 16U, name, gn_slice_of("0123456789", i));
    gn_entry_cache_remove(&cache, 0, name);
    gn_entry_cache_remove(&cache, 4U << 16U, name);
    for (uint32_t i = 0; i < 10; i++) {
        const bool is_cached = gn_entry_cache_get(&cache, &got, i << 16U, name);
        assert_int_equal(is_cached, i != 0 && i != 4 && i < 8);
        assert_true(!is_cached || gn_slice_eq(got, gn_slice_of("0123456789", i)));
    }
    gn_entry_cache_clear(&cache);
}

static void damage_to_a_cached_entry_is_found_after_a_trim(void **state)
{
    char text[16];
    struct gn_space_entry e = entry_of(1, 1, text), got;
    char path[64];
    static char file[1U << 20U];
    (void)state;
    assert_int_equal(gn_lmdb_space_begin(s, false), GN_OK);
    assert_int_equal(gn_lmdb_space_put(s, 7, &e), GN_OK);
    assert_int_equal(gn_lmdb_space_commit(s), GN_OK);
    assert_int_equal(gn_lmdb_space_checkpoint(s, false), GN_OK);
    expect_frequent_reads(7, &e, &e.bytes);

    (void)snprintf(path, sizeof path, "%s/data.mdb", folder);
    const int fd = open(path, O_RDWR);
    const ssize_t len = read(fd, file, sizeof file);
    for (ssize_t at = 0; at + 4 <= len; at++)
        if (memcmp(file + at, "key1", 4) == 0)
            assert_int_equal(pwrite(fd, "K", 1, at), 1);
    assert_int_equal(close(fd), 0);
    expect_frequent_reads(7, &e, &e.bytes);
    gn_lmdb_space_trim(s);
    assert_false(gn_lmdb_space_get_cached(s, &got.bytes, 7, e.key));
    assert_int_equal(gn_lmdb_space_peek(s, &got, 7, e.place), GN_E_CORRUPT);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(any_history_leaves_what_was_written_last, setup, teardown),
        cmocka_unit_test_setup_teardown(keys_are_listed_by_prefix_and_after_a_key, setup, teardown),
        cmocka_unit_test_setup_teardown(an_entry_is_listed_by_the_name_of_its_last_version, setup, teardown),
        cmocka_unit_test_setup_teardown(entries_of_one_name_are_removed_one_by_one, setup, teardown),
        cmocka_unit_test_setup_teardown(an_index_that_kept_old_names_does_no_harm_and_heals, setup, teardown),
        cmocka_unit_test_setup_teardown(entries_end_with_their_time, setup, teardown),
        cmocka_unit_test_setup_teardown(entries_are_found_in_the_order_in_which_they_end, setup, teardown),
        cmocka_unit_test_setup_teardown(spaces_are_known_by_number_until_they_are_dropped, setup, teardown),
        cmocka_unit_test_setup_teardown(a_full_store_refuses_writes_and_can_be_emptied, setup, teardown),
        cmocka_unit_test_setup_teardown(a_retraction_is_an_event_until_it_expires_and_then_raises_the_horizon, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(skipped_change_numbers_are_invalid_after_reopening, setup, teardown),
        cmocka_unit_test_setup_teardown(a_store_of_format_1_opens_whole_and_is_upgraded_by_the_first_write, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(a_store_of_format_2_opens_whole_and_is_upgraded_by_the_first_write, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(frequent_reads_follow_commits_rollbacks_renames_and_removals, setup, teardown),
        cmocka_unit_test(a_chain_of_the_cache_is_bounded_and_survives_removals),
        cmocka_unit_test_setup_teardown(damage_to_a_cached_entry_is_found_after_a_trim, setup, teardown),
        cmocka_unit_test_setup_teardown(compact_rows_read_back_unchanged, setup, teardown),
        cmocka_unit_test_setup_teardown(auxiliary_records_are_listed_until_they_expire_or_their_space_is_dropped, setup,
                                        teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
