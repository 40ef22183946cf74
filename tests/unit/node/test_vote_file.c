/* tests/unit/node/test_vote_file.c - format 1 of the voter's file and of the list of voters. */
#include "tests/support/gn_cmocka.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/check.h"
#include "base/hash.h"
#include "base/os_remove.h"
#include "node/spaces/locks/vote_file.h"
#include "node/system/layout.h"
#include "overlay/locks/voter.h"
#include "overlay/sodium_crypto.h"

#define HEAD 17U
#define LIST 144U /* The size of a list with one voter. */

static char folder[PATH_MAX / 2], path[PATH_MAX], copy_path[PATH_MAX];
static uint8_t saved[1024];
static size_t saved_len;

static size_t read_bytes(const char *name, uint8_t *out, size_t cap)
{
    FILE *f = fopen(name, "rb");
    GN_CHECK(f != NULL);
    const size_t len = fread(out, 1, cap, f);
    assert_int_equal(fclose(f), 0);
    return len;
}

/* An existing file keeps its inode. */
static void write_bytes(const char *name, const uint8_t *bytes, size_t len)
{
    FILE *f = fopen(name, "wb");
    GN_CHECK(f != NULL);
    assert_int_equal(fwrite(bytes, 1, len, f), len);
    assert_int_equal(fclose(f), 0);
}

static enum gn_err read_vote(const char *name)
{
    uint8_t *buffer = NULL;
    struct gn_slice record;
    const enum gn_err err = gn_vote_file_read(NULL, &buffer, &record, name);
    assert_true(gn_slice_eq(record, gn_slice_str(err ? "" : "record")));
    gn_alloc_free(NULL, buffer);
    return err;
}

static size_t write_vote(uint8_t out[256])
{
    assert_int_equal(gn_vote_file_write(path, gn_slice_str("record")), GN_OK);
    return read_bytes(path, out, 256);
}

static void the_file_has_its_format_its_inode_and_a_checksum(void **state)
{
    uint8_t bytes[256];
    struct gn_id hash;
    struct stat st;
    (void)state;
    assert_int_equal(read_vote(path), GN_E_NOT_FOUND);
    assert_int_equal(write_vote(bytes), HEAD + 6U + GN_ID_BYTES);
    assert_int_equal(stat(path, &st), 0);
    assert_int_equal(bytes[0], 1);
    assert_int_equal(gn_load_u64(bytes + 1), st.st_ino);
    assert_memory_equal(bytes + HEAD, "record", 6);
    gn_hash_256(&hash, gn_slice_of(bytes, HEAD + 6U));
    assert_memory_equal(bytes + HEAD + 6U, hash.b, GN_ID_BYTES);
    assert_int_equal(read_vote(path), GN_OK);
}

static void a_damaged_file_or_another_format_is_refused(void **state)
{
    uint8_t bytes[256];
    const size_t len = write_vote(bytes);
    (void)state;
    for (size_t i = 0; i < len; i++) {
        write_bytes(path, bytes, i);
        assert_int_equal(read_vote(path), GN_E_CORRUPT);
        bytes[i] ^= 3U;
        write_bytes(path, bytes, len);
        assert_int_equal(read_vote(path), i == 0 ? GN_E_VERSION : GN_E_CORRUPT);
        bytes[i] ^= 3U;
    }
    write_bytes(path, bytes, len);
    assert_int_equal(read_vote(path), GN_OK);
}

static void a_copy_is_void_and_a_backup_omits_the_file(void **state)
{
    uint8_t older[256], newer[256];
    const size_t len = write_vote(older);
    (void)state;
    write_bytes(copy_path, older, len);
    assert_int_equal(read_vote(copy_path), GN_E_STALE);
    (void)write_vote(newer);
    assert_int_equal(rename(path, copy_path), 0);
    assert_int_equal(read_vote(copy_path), GN_OK);
    write_bytes(copy_path, older, len);
    assert_int_equal(read_vote(copy_path), GN_E_STALE);
    assert_non_null(gn_layout_saved("spaces/data.mdb"));
    assert_null(gn_layout_saved("spaces/aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa.vote"));
}

/* ---- The record ---- */

static void write_numbers(struct gn_writer *w, const uint64_t *numbers, size_t len)
{
    for (size_t i = 0; i < len; i++)
        gn_writer_u64(w, numbers[i]);
}

/* Writes the generation 3 with the floor 50, whose only voter is `id` with the token 7. */
static void write_list(struct gn_writer *w, const struct gn_id *id, const struct gn_crypto *owner)
{
    uint8_t message[18U + LIST] = "ghostnet/1 voters", signature[64];
    struct gn_writer fields;
    gn_writer_init(&fields, message + 18, LIST);
    write_numbers(&fields, (const uint64_t[]){1, 3, 1}, 3);
    gn_writer_bytes(&fields, id->b, GN_ID_BYTES);
    write_numbers(&fields, (const uint64_t[]){7, 1, 50}, 3);
    owner->sign(owner->ctx, signature, gn_slice_of(message, 18U + fields.len));
    gn_writer_bytes(w, message + 18, fields.len);
    gn_writer_bytes(w, signature, sizeof signature);
}

static bool keep_record(void *data, struct gn_slice record)
{
    (void)data;
    assert_true(record.len <= sizeof saved);
    memcpy(saved, record.data, saved_len = record.len);
    return true;
}

static void the_record_of_a_clean_stop_keeps_its_layout(void **state)
{
    static const uint8_t seed[32] = {1}, no_signature[64];
    const struct gn_lock_env env = {.self = {{9}}, .save = keep_record};
    const struct gn_lock_time t = {0};
    struct gn_sodium_identity space;
    struct gn_crypto owner;
    uint8_t bytes[sizeof saved];
    struct gn_writer w;
    (void)state;
    gn_sodium_crypto_identity(&space, seed);
    gn_sodium_crypto_init(&owner, &space);
    gn_writer_init(&w, bytes, sizeof bytes);
    write_numbers(&w, (const uint64_t[]){7, 100}, 2); /* The token and the bound. */
    write_list(&w, &env.self, &owner);
    write_numbers(&w, (const uint64_t[]){1, 0, 0, 0, 0}, 5); /* The successor is empty. */
    gn_writer_bytes(&w, no_signature, sizeof no_signature);
    const size_t flag_at = w.len;
    gn_writer_u64(&w, 1);
    gn_writer_bytes(&w, space.id.b, GN_ID_BYTES);
    write_numbers(&w, (const uint64_t[]){11, 12, 99, 4}, 4);
    gn_writer_bytes(&w, "lock", 4);

    struct gn_voter *v = gn_voter_new(&env, gn_slice_of(bytes, w.len), t);
    assert_int_equal(gn_voter_role(v, t.now), GN_LOCK_VOTING);
    assert_int_equal(gn_voter_latest(v)->generation, 3);
    assert_int_equal(gn_voter_latest(v)->floor, 50);
    assert_true(gn_voter_list_verify(gn_voter_latest(v), &space.id, &owner));
    assert_int_equal(saved_len, flag_at + 8U); /* The start has removed the grants. */
    assert_int_equal(gn_load_u64(saved + flag_at), 0);
    gn_voter_stop(v, t);
    assert_int_equal(saved_len, w.len);
    assert_memory_equal(saved, bytes, w.len);
    gn_voter_free(v);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_file_has_its_format_its_inode_and_a_checksum),
        cmocka_unit_test(a_damaged_file_or_another_format_is_refused),
        cmocka_unit_test(a_copy_is_void_and_a_backup_omits_the_file),
        cmocka_unit_test(the_record_of_a_clean_stop_keeps_its_layout),
    };
    const char *base = getenv("TMPDIR");
    (void)snprintf(folder, sizeof folder, "%s/gn-vote-XXXXXX", base ? base : "/tmp");
    if (!mkdtemp(folder))
        return 1;
    (void)snprintf(path, sizeof path, "%s/vote", folder);
    (void)snprintf(copy_path, sizeof copy_path, "%s/copy", folder);
    const int failed = cmocka_run_group_tests(tests, NULL, NULL);
    gn_os_remove_tree(folder);
    return failed;
}
