/* tests/unit/storage/test_space_repair.c - the repair of the store of spaces after damage to its files. */
#include <errno.h>
#include <fcntl.h>

#include "base/os_file.h"
#include "storage/spaces/lmdb_aux.h"
#include "storage/spaces/lmdb_names.h"
#include "storage/spaces/lmdb_repair.h"
#include "storage/spaces/wal_record.h"
#include "tests/support/failing_disk.h"
#include "tests/unit/storage/expire.h"
#include "tests/unit/storage/fixtures.h"

#define SPACE 7U
#define KEYS 120U
#define LOGGED_KEYS 4U /* The last keys are only in the log, each in a record of its own. */

struct image {
    uint8_t *bytes;
    size_t len;
};

static struct temp_dir dir;
static struct image database, log_file, receipt, later_log;
static struct gn_space_store *s;
static bool repaired;

static enum gn_err open_store(void)
{
    char why[GN_LMDB_STORE_WHY_MAX];
    const struct gn_lmdb_store_options options = {.path = dir.path, .no_sync = true};
    return gn_lmdb_repair_open(&s, &repaired, why, gn_alloc_default(), &options);
}

/* The result is valid until the next call. */
static struct gn_space_entry entry_of(uint32_t key)
{
    static char bytes[5000], name[16];
    snprintf(name, sizeof name, "key-%03u", key);
    snprintf(bytes + 60, 16, "value-%03u", key);
    struct gn_space_entry e = {.key = gn_slice_str(name),
                               .ends = key % 3U ? UINT64_MAX : 1000U + key,
                               .bytes = gn_slice_of(bytes, key == 9 ? sizeof bytes : 100)};
    gn_store_u32(e.place, key * 2654435761U);
    gn_store_u32(e.hash.b, key);
    return e;
}

static void commit_keys(uint32_t first, uint32_t end)
{
    assert_int_equal(gn_lmdb_space_begin(s, false), GN_OK);
    for (uint32_t key = first; key < end; key++) {
        struct gn_space_entry e = entry_of(key);
        assert_int_equal(gn_lmdb_space_put(s, SPACE, &e), GN_OK);
    }
    assert_int_equal(gn_lmdb_space_commit(s), GN_OK);
}

static struct image read_image(const char *name)
{
    char path[512];
    struct image out;
    assert_int_equal(
        gn_os_file_read(gn_alloc_default(), &out.bytes, &out.len, temp_dir_join(&dir, path, name), 1U << 24U), GN_OK);
    return out;
}

static void write_images(void)
{
    char path[512];
    (void)unlink(temp_dir_join(&dir, path, "data.mdb"));
    write_file(path, database.bytes, database.len);
    write_file(temp_dir_join(&dir, path, "log"), log_file.bytes, log_file.len);
    write_file(temp_dir_join(&dir, path, "receipt"), receipt.bytes, receipt.len);
}

static int setup(void **state)
{
    const struct gn_space_aux record = {{SPACE, GN_SPACE_AUX_CONFLICT, gn_slice_str("k")}, gn_slice_str("loser"), 5};
    (void)state;
    temp_dir_make(&dir);
    assert_int_equal(open_store() || gn_lmdb_space_begin(s, false), GN_OK);
    assert_int_equal(gn_lmdb_space_set_info(s, SPACE, "ticket", gn_slice_str("secret")), GN_OK);
    assert_int_equal(gn_lmdb_aux_put(gn_lmdb_space_tables(s), &record) || gn_lmdb_space_commit(s), GN_OK);
    commit_keys(0, KEYS - LOGGED_KEYS);
    assert_int_equal(gn_lmdb_space_checkpoint(s, true), GN_OK);
    for (uint32_t key = KEYS - LOGGED_KEYS; key < KEYS; key++)
        commit_keys(key, key + 1U);
    database = read_image("data.mdb");
    log_file = read_image("log");
    receipt = read_image("receipt");
    log_file.len = (2U + LOGGED_KEYS) * GN_WAL_BLOCK;
    assert_int_equal(gn_lmdb_space_checkpoint(s, true), GN_OK);
    commit_keys(0, KEYS);
    later_log = read_image("log");
    gn_lmdb_space_close(s);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    gn_alloc_free(gn_alloc_default(), database.bytes);
    gn_alloc_free(gn_alloc_default(), log_file.bytes);
    gn_alloc_free(gn_alloc_default(), later_log.bytes);
    gn_alloc_free(gn_alloc_default(), receipt.bytes);
    temp_dir_remove(&dir);
    return 0;
}

static bool add_to_sum(void *sum, const struct gn_space_entry *e)
{
    gn_set_sum_add(sum, &e->hash);
    return true;
}

static enum gn_err list_and_count(struct gn_set_sum *listed)
{
    struct gn_name_count count = {0};
    enum gn_err err = gn_lmdb_space_list(s, SPACE, gn_slice_str(""), gn_slice_str(""), add_to_sum, listed);
    for (bool more = !err; more; more = err == GN_E_AGAIN)
        err = gn_lmdb_names_count(gn_lmdb_space_tables(s), &count, SPACE, 7);
    return err;
}

/* Checks that all indexes agree, that a loss is marked, and that writes work. Returns the number of lost keys. */
static uint64_t check_and_close(void)
{
    struct gn_set_sum found = {0}, listed = {0}, changed = {0}, summed = {0}, sums[16];
    struct gn_space_entry e;
    struct gn_slice note = {0};
    size_t expired = 0;
    for (uint32_t key = 0; key < KEYS; key++) {
        const struct gn_space_entry expected = entry_of(key);
        const enum gn_err err = gn_lmdb_space_get(s, &e, SPACE, expected.place);
        assert_true(err == GN_E_NOT_FOUND || (!err && gn_slice_eq(e.bytes, expected.bytes) && add_to_sum(&found, &e)));
    }
    assert_int_equal(list_and_count(&listed), GN_OK);
    assert_int_equal(gn_lmdb_space_changes(s, SPACE, 0, add_to_sum, &changed), GN_OK);
    assert_int_equal(gn_lmdb_space_sums(s, sums, SPACE, (uint8_t[GN_SPACE_PLACE]){0}, 0), GN_OK);
    for (size_t i = 0; i < 16; i++)
        gn_set_sum_join(&summed, &sums[i]);
    assert_true(gn_set_sum_eq(&found, &listed) && gn_set_sum_eq(&found, &changed) && gn_set_sum_eq(&found, &summed));
    assert_int_equal(gn_lmdb_space_info(s, &note, SPACE, "ticket"), GN_OK);
    const bool is_marked = gn_lmdb_space_info(s, &note, SPACE, GN_SPACE_INFO_DAMAGED) == GN_OK;
    assert_true(found.count == KEYS || is_marked);
    commit_keys(0, KEYS);
    assert_int_equal(gn_lmdb_space_begin(s, true) || expire_rows(s, &expired, 9999, KEYS), GN_OK);
    assert_in_range(expired, KEYS / 3U + !is_marked, KEYS / 3U + 1U);
    assert_false(gn_lmdb_space_is_damaged(s));
    gn_lmdb_space_close(s);
    return KEYS - found.count;
}

static uint64_t count_lost_keys(void)
{
    write_images();
    assert_int_equal(open_store(), GN_OK);
    return check_and_close();
}

static uint8_t *find_in_database(const char *text)
{
    uint8_t *at = memmem(database.bytes, database.len, text, strlen(text));
    assert_non_null(at);
    return at;
}

/* A changed format number cannot be distinguished from the format of a newer release. */
static void check_damage_at(size_t at)
{
    write_images();
    const enum gn_err err = open_store();
    if (!err)
        (void)check_and_close();
    else if (err != GN_E_VERSION)
        fail_msg("damage at the offset %zu was not repaired", at);
}

static void a_changed_bit_never_loses_a_key_silently(void **state)
{
    const size_t step = getenv("GN_SEEDS") ? 11 : 797;
    (void)state;
    for (size_t at = 0; at < database.len; at += step) {
        database.bytes[at] ^= (uint8_t)(1U << at % 7U);
        check_damage_at(at);
        database.bytes[at] ^= (uint8_t)(1U << at % 7U);
    }
}

static void a_blank_page_loses_only_its_own_rows(void **state)
{
    uint8_t saved[4096];
    unsigned lost_commits = 0;
    (void)state;
    for (size_t at = 0; at < database.len; at += sizeof saved) {
        memcpy(saved, database.bytes + at, sizeof saved);
        memset(database.bytes + at, 0, sizeof saved);
        lost_commits += count_lost_keys() > (size_t)sysconf(_SC_PAGESIZE) / 100U;
        memcpy(database.bytes + at, saved, sizeof saved);
    }
    assert_in_range(lost_commits, 0, 3); /* Only the newer header and its list of tables affect a whole commit. */
}

static void the_intact_records_of_a_damaged_log_are_kept(void **state)
{
    (void)state;
    assert_true(count_lost_keys() == 0 && !repaired);
    log_file.bytes[2U * GN_WAL_BLOCK + 40U] ^= 1U;
    assert_true(count_lost_keys() == 1 && repaired);
    log_file.bytes[0] ^= 1U;
    assert_int_equal(count_lost_keys(), 1);
}

static void one_changed_bit_in_an_entry_or_a_header_loses_nothing(void **state)
{
    const size_t magic_at = sizeof(size_t) + 8U;
    (void)state;
    *find_in_database("value-050") ^= 1U;
    assert_true(count_lost_keys() == 0 && repaired);
    database.bytes[magic_at] ^= 1U;
    database.bytes[(size_t)sysconf(_SC_PAGESIZE) + magic_at] ^= 1U;
    assert_int_equal(count_lost_keys(), 0);
}

static void a_changed_bound_of_a_page_loses_nothing(void **state)
{
    const size_t value_at = (size_t)(find_in_database("value-050") - database.bytes);
    uint8_t *bounds = database.bytes + value_at - value_at % (size_t)sysconf(_SC_PAGESIZE) + sizeof(size_t) + 4U;
    (void)state;
    for (unsigned bit = 0; bit < 32; bit++) {
        bounds[bit / 8U] ^= (uint8_t)(1U << bit % 8U);
        assert_true(count_lost_keys() == 0 && repaired);
        bounds[bit / 8U] ^= (uint8_t)(1U << bit % 8U);
    }
}

/* Each page in turn loses its last row while the store is open. */
static void a_listing_of_all_keys_is_complete_or_fails(void **state)
{
    const off_t page = sysconf(_SC_PAGESIZE);
    char path[512];
    uint16_t head[2]; /* The flags and the lower bound. */
    unsigned failures = 0;
    (void)state;
    assert_int_equal(open_store(), GN_OK);
    const int fd = open(temp_dir_join(&dir, path, "data.mdb"), O_RDWR | O_CLOEXEC);
    for (off_t at = 2 * page + (off_t)sizeof(size_t) + 2; pread(fd, head, sizeof head, at) > 0; at += page) {
        struct gn_set_sum listed = {0};
        if (head[0] != 2 || head[1] < 40)
            continue;
        assert_true(pwrite(fd, (uint16_t[]){head[0], (uint16_t)(head[1] - 2U)}, sizeof head, at) > 0);
        const enum gn_err err = list_and_count(&listed);
        assert_true(err == GN_E_CORRUPT || listed.count == KEYS);
        failures += err != GN_OK;
        assert_true(pwrite(fd, head, sizeof head, at) > 0);
    }
    assert_true(close(fd) == 0 && failures >= 3);
    gn_lmdb_space_close(s);
}

static void toggle_key(uint32_t space, uint32_t key)
{
    struct gn_space_entry e = entry_of(key);
    const enum gn_err err = gn_lmdb_space_remove(s, space, e.place);
    assert_int_equal(err == GN_E_NOT_FOUND ? gn_lmdb_space_put(s, space, &e) : err, GN_OK);
}

/* Writes, commits and rolls back between the steps of a count. Returns true if the entire table was counted. */
static bool count_during_writes(void)
{
    struct gn_name_count count = {0};
    enum gn_err err = GN_E_AGAIN;
    for (uint32_t i = 0; err == GN_E_AGAIN; i++) {
        assert_int_equal(gn_lmdb_space_begin(s, false), GN_OK);
        toggle_key(SPACE - 1U + i % 3U, 1U + i * 37U % KEYS);
        if (i % 2U)
            err = gn_lmdb_names_count(gn_lmdb_space_tables(s), &count, SPACE, 3);
        if (i % 5U)
            assert_int_equal(gn_lmdb_space_commit(s), GN_OK);
        gn_lmdb_space_rollback(s);
        if (i % 2U == 0)
            err = gn_lmdb_names_count(gn_lmdb_space_tables(s), &count, SPACE, 3);
    }
    assert_int_equal(err, GN_OK);
    return count.current.covers_table;
}

static void writes_during_a_count_do_not_look_like_damage(void **state)
{
    (void)state;
    assert_int_equal(open_store(), GN_OK);
    assert_false(count_during_writes());
    struct gn_space_entry namesake = entry_of(0);
    namesake.place[0] ^= 1U;
    assert_int_equal(gn_lmdb_space_begin(s, false) || gn_lmdb_space_put(s, SPACE, &namesake) || gn_lmdb_space_commit(s),
                     GN_OK);
    assert_true(count_during_writes());
    gn_lmdb_space_close(s);
}

/* Returns true if a lookup of `key` or a listing of its ten neighbours reports damage. Otherwise both must be right. */
static bool reads_report_damage(uint32_t key)
{
    const struct gn_space_entry expected = entry_of(key);
    struct gn_space_entry e;
    struct gn_set_sum listed = {0};
    enum gn_err err = gn_lmdb_space_get(s, &e, SPACE, expected.place);
    if (err == GN_E_NOT_FOUND)
        err = gn_lmdb_space_confirm_miss(s, SPACE, expected.key);
    if (!err)
        err = gn_lmdb_space_list(s, SPACE, gn_slice_of(expected.key.data, 6), gn_slice_str(""), add_to_sum, &listed);
    assert_true(err == GN_E_CORRUPT || (!err && listed.count == 10));
    return err != GN_OK;
}

static void a_changed_key_in_an_index_of_the_open_store_hides_no_entry(void **state)
{
    char path[512];
    unsigned failures = 0;
    (void)state;
    assert_int_equal(open_store(), GN_OK);
    assert_int_equal(gn_lmdb_space_confirm_miss(s, SPACE, gn_slice_str("key-0")), GN_E_NOT_FOUND);
    const struct image file = read_image("data.mdb");
    const int fd = open(temp_dir_join(&dir, path, "data.mdb"), O_RDWR | O_CLOEXEC);
    for (uint32_t key = 40; key < 70; key++) {
        const struct gn_space_entry e = entry_of(key);
        for (size_t at = 0; at + GN_SPACE_PLACE < file.len; at++) {
            if (memcmp(file.bytes + at, e.place, GN_SPACE_PLACE) != 0 && memcmp(file.bytes + at, e.key.data, 7) != 0)
                continue;
            for (unsigned bit = 0; bit < 8; bit++) {
                assert_int_equal(pwrite(fd, &(uint8_t){(uint8_t)(file.bytes[at] ^ 1U << bit)}, 1, (off_t)at), 1);
                (void)reads_report_damage(key + 10U);
                failures += reads_report_damage(key);
            }
            assert_int_equal(pwrite(fd, file.bytes + at, 1, (off_t)at), 1);
        }
    }
    assert_true(close(fd) == 0 && failures >= 30U * 2U * 8U);
    gn_alloc_free(gn_alloc_default(), file.bytes);
    gn_lmdb_space_close(s);
}

static void a_damaged_or_blank_last_record_is_a_marked_loss(void **state)
{
    uint8_t *last = log_file.bytes + LOGGED_KEYS * GN_WAL_BLOCK;
    (void)state;
    last[40] ^= 1U;
    assert_int_equal(count_lost_keys(), 1);
    memset(last, 0, GN_WAL_BLOCK);
    assert_int_equal(count_lost_keys(), 1);
    memset(last - GN_WAL_BLOCK, 0, 3U * GN_WAL_BLOCK); /* The zeros now reach the end of the file. */
    assert_int_equal(count_lost_keys(), 2);
}

static void a_blank_missing_or_later_log_is_a_marked_loss(void **state)
{
    char path[512];
    (void)state;
    memset(log_file.bytes, 0, log_file.len);
    assert_int_equal(count_lost_keys(), LOGGED_KEYS);
    write_images();
    assert_int_equal(unlink(temp_dir_join(&dir, path, "log")) || open_store(), 0);
    assert_int_equal(check_and_close(), LOGGED_KEYS);
    write_images();
    write_file(path, later_log.bytes, later_log.len);
    assert_int_equal(open_store(), GN_OK);
    assert_int_equal(check_and_close(), LOGGED_KEYS);
}

static void a_log_of_format_4_is_replayed(void **state)
{
    (void)state;
    uint8_t *blocks = memcpy(test_malloc(log_file.len), log_file.bytes, log_file.len);
    const struct gn_wal_position first = {.generation = gn_load_u64(blocks + GN_WAL_BLOCK)};
    log_file.len =
        gn_wal_record_scan(log_file.bytes, gn_slice_of(blocks, log_file.len), gn_slice_of(NULL, 0), first).len;
    test_free(blocks);
    for (uint8_t *at; (at = memmem(database.bytes, database.len, "spaces\0\0\0\5", 10));)
        at[9] = 4;
    assert_true(count_lost_keys() == 0 && !repaired);
}

static void a_failed_repair_loses_nothing_and_can_be_repeated_in_the_open_store(void **state)
{
    char path[512];
    (void)state;
    *find_in_database("value-050") ^= 3U;
    write_images();
    gn_failing_disk_arm(1, ENOSPC, true);
    assert_int_equal(open_store(), GN_OK);
    assert_true(gn_failing_disk_disarm() && gn_lmdb_space_is_damaged(s) && !repaired);
    assert_int_equal(gn_lmdb_repair_store(s), GN_OK);
    assert_int_equal(check_and_close(), 1);
    assert_int_equal(access(temp_dir_join(&dir, path, "damaged.mdb"), F_OK), 0);
    assert_true(open_store() == GN_OK && !repaired);
    gn_lmdb_space_close(s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_changed_bit_never_loses_a_key_silently, setup, teardown),
        cmocka_unit_test_setup_teardown(a_blank_page_loses_only_its_own_rows, setup, teardown),
        cmocka_unit_test_setup_teardown(the_intact_records_of_a_damaged_log_are_kept, setup, teardown),
        cmocka_unit_test_setup_teardown(one_changed_bit_in_an_entry_or_a_header_loses_nothing, setup, teardown),
        cmocka_unit_test_setup_teardown(a_changed_bound_of_a_page_loses_nothing, setup, teardown),
        cmocka_unit_test_setup_teardown(a_listing_of_all_keys_is_complete_or_fails, setup, teardown),
        cmocka_unit_test_setup_teardown(writes_during_a_count_do_not_look_like_damage, setup, teardown),
        cmocka_unit_test_setup_teardown(a_changed_key_in_an_index_of_the_open_store_hides_no_entry, setup, teardown),
        cmocka_unit_test_setup_teardown(a_damaged_or_blank_last_record_is_a_marked_loss, setup, teardown),
        cmocka_unit_test_setup_teardown(a_blank_missing_or_later_log_is_a_marked_loss, setup, teardown),
        cmocka_unit_test_setup_teardown(a_log_of_format_4_is_replayed, setup, teardown),
        cmocka_unit_test_setup_teardown(a_failed_repair_loses_nothing_and_can_be_repeated_in_the_open_store, setup,
                                        teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
