/* tests/unit/node/test_backup.c - what was saved comes back to the byte; what is not ours, whole or opened is refused.
 */
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/os_file.h"
#include "node/backup/backup.h"
#include "node/backup/entries.h"
#include "node/backup/os_sealed.h"
#include "node/backup/settle.h"
#include "node/backup/spill.h"
#include "node/system/os_datadir.h"
#include "storage/store/mem_store.h"
#include "storage/store/store.h"
#include "tests/support/gn_cmocka.h"

#define STORE_LEN 200001U /* three pieces and some */

static const struct gn_slice secret = {(const uint8_t *)"correct horse", 13};

struct fixture {
    char dir[64], from[80], to[80], file[80];
    uint8_t store[STORE_LEN];
};

static enum gn_err save_backup(char why[GN_BACKUP_WHY_MAX], const char *file, const char *folder)
{
    return gn_backup_save(why, &(struct gn_backup_job){.folder = folder, .file = file, .passphrase = secret});
}

static enum gn_err restore_backup(char why[GN_BACKUP_WHY_MAX], const char *folder, const char *file,
                                  struct gn_slice passphrase)
{
    return gn_backup_restore(why, &(struct gn_backup_job){.folder = folder, .file = file, .passphrase = passphrase});
}

static void write_file(const char *folder, const char *name, const void *data, size_t len)
{
    char path[PATH_MAX];
    assert_int_equal(gn_datadir_join(path, folder, name), GN_OK);
    *strrchr(path, '/') = '\0';
    assert_int_equal(gn_os_file_mkdirs(path, 0700), GN_OK);
    path[strlen(path)] = '/';
    assert_int_equal(gn_os_file_write(path, data, len, 0600), GN_OK);
}

static void assert_file(const char *folder, const char *name, const void *data, size_t len)
{
    char path[PATH_MAX];
    uint8_t *got = NULL;
    size_t got_len = 0;
    struct stat st;
    assert_int_equal(gn_datadir_join(path, folder, name), GN_OK);
    assert_int_equal(gn_os_file_read(gn_alloc_default(), &got, &got_len, path, 1U << 20), GN_OK);
    assert_int_equal(got_len, len);
    assert_memory_equal(got, data, len);
    gn_alloc_free(gn_alloc_default(), got);
    assert_int_equal(stat(path, &st), 0);
    assert_int_equal(st.st_mode & 0777, 0600);
}

static bool exists(const char *folder, const char *name)
{
    char path[PATH_MAX];
    assert_int_equal(gn_datadir_join(path, folder, name), GN_OK);
    return access(path, F_OK) == 0;
}

/* A folder with an identity and a store, and a backup of it. */
static int save_folder(void **state)
{
    struct fixture *f = calloc(1, sizeof *f);
    char why[GN_BACKUP_WHY_MAX];
    assert_non_null(f);
    (void)snprintf(f->dir, sizeof f->dir, "/tmp/gn-backup-XXXXXX");
    assert_non_null(mkdtemp(f->dir));
    (void)snprintf(f->from, sizeof f->from, "%s/from", f->dir);
    (void)snprintf(f->to, sizeof f->to, "%s/to", f->dir);
    (void)snprintf(f->file, sizeof f->file, "%s/node.backup", f->dir);
    for (size_t i = 0; i < STORE_LEN; i++)
        f->store[i] = (uint8_t)(i * 2654435761U >> 13);
    write_file(f->from, "identity.key", "the key\n", 8);
    write_file(f->from, "store/data.mdb", f->store, STORE_LEN);
    write_file(f->from, "api.token", "the token\n", 10);
    write_file(f->dir, "settings.ini", "[dht]\n", 6);
    struct gn_datadir d;
    char settings[PATH_MAX];
    assert_int_equal(gn_datadir_lock(&d, why, f->from), GN_OK);
    assert_int_equal(gn_datadir_join(settings, f->dir, "settings.ini"), GN_OK);
    assert_int_equal(gn_datadir_note_settings(&d, settings), GN_OK);
    gn_datadir_close(&d);
    assert_int_equal(save_backup(why, f->file, f->from), GN_OK);
    *state = f;
    return 0;
}

static int remove_folder(void **state)
{
    struct fixture *f = *state;
    char command[128];
    (void)snprintf(command, sizeof command, "rm -rf '%s'", f->dir);
    int rc = system(command); /* NOLINT(cert-env33-c): our own temporary folder */
    free(f);
    return rc;
}

static void restored_folder_has_the_same_bytes(void **state)
{
    const struct fixture *f = *state;
    char why[GN_BACKUP_WHY_MAX], folder[PATH_MAX];
    assert_int_equal(gn_datadir_join(folder, f->dir, "restored"), GN_OK);
    assert_int_equal(restore_backup(why, folder, f->file, secret), GN_OK);
    assert_file(folder, "identity.key", "the key\n", 8);
    assert_file(folder, "store/data.mdb", f->store, STORE_LEN);
    assert_file(folder, "config.ini", "[dht]\n", 6);
    assert_false(exists(folder, "config.path"));
    assert_false(exists(folder, "spaces"));
    assert_file(folder, "api.token", "the token\n", 10);
    assert_false(exists(folder, "restore.part"));
    /* and it is a node's now */
    assert_int_equal(restore_backup(why, folder, f->file, secret), GN_E_EXISTS);
    assert_non_null(strstr(why, "identity.key"));
}

static void nothing_of_the_content_can_be_read_in_the_file(void **state)
{
    const struct fixture *f = *state;
    uint8_t *data = NULL;
    size_t len = 0;
    struct stat st;
    assert_int_equal(gn_os_file_read(gn_alloc_default(), &data, &len, f->file, 1U << 20), GN_OK);
    assert_memory_equal(data, "ghostnet backup\n\0\0\0\4", 20);
    assert_null(memmem(data, len, "the key", 7));
    assert_null(memmem(data, len, f->store + 100, 16));
    gn_alloc_free(gn_alloc_default(), data);
    assert_int_equal(stat(f->file, &st), 0);
    assert_int_equal(st.st_mode & 0777, 0600);
}

static void another_passphrase_restores_nothing(void **state)
{
    const struct fixture *f = *state;
    char why[GN_BACKUP_WHY_MAX];
    assert_int_equal(restore_backup(why, f->to, f->file, gn_slice_str("correct h0rse")), GN_E_AUTH);
    assert_non_null(strstr(why, "passphrase is wrong"));
    assert_false(exists(f->to, "identity.key"));
    assert_false(exists(f->to, "store"));
}

/* Changes one byte, or cuts the file behind it, tries, and puts it back. */
static void expect_refusal(const struct fixture *f, off_t at, bool cut, enum gn_err expected)
{
    char why[GN_BACKUP_WHY_MAX];
    uint8_t *data = NULL;
    size_t len = 0;
    assert_int_equal(gn_os_file_read(gn_alloc_default(), &data, &len, f->file, 1U << 20), GN_OK);
    if (at < 0)
        at += (off_t)len;
    data[at] ^= 1U;
    assert_int_equal(gn_os_file_write(f->file, data, cut ? (size_t)at : len, 0600), GN_OK);
    assert_int_equal(restore_backup(why, f->to, f->file, secret), expected);
    assert_false(exists(f->to, "identity.key"));
    data[at] ^= 1U;
    assert_int_equal(gn_os_file_write(f->file, data, len, 0600), GN_OK);
    gn_alloc_free(gn_alloc_default(), data);
}

static void a_changed_or_cut_file_restores_nothing(void **state)
{
    const struct fixture *f = *state;
    expect_refusal(f, 3, false, GN_E_MALFORMED);      /* its name */
    expect_refusal(f, 18, false, GN_E_VERSION);       /* its format */
    expect_refusal(f, 50, false, GN_E_AUTH);          /* the head */
    expect_refusal(f, -1, false, GN_E_AUTH);          /* the last byte */
    expect_refusal(f, 40, true, GN_E_MALFORMED);      /* in its head */
    expect_refusal(f, 76 + 65553, true, GN_E_CLOSED); /* between two pieces */
}

static void a_backup_never_replaces_a_file(void **state)
{
    const struct fixture *f = *state;
    char why[GN_BACKUP_WHY_MAX];
    assert_int_equal(save_backup(why, f->file, f->from), GN_E_EXISTS);
    assert_true(exists(f->dir, "node.backup"));
}

/* A node that starts again removes the copies that it made for a backup. */
static void a_moved_node_does_not_start(void **state)
{
    const struct fixture *f = *state;
    struct gn_datadir d;
    char why[GN_DATADIR_WHY_MAX], folder[PATH_MAX];
    assert_int_equal(gn_datadir_join(folder, f->dir, "other"), GN_OK);
    assert_int_equal(gn_datadir_open(&d, why, folder), GN_OK);
    assert_int_equal(gn_datadir_mark_moved(&d), GN_OK);
    gn_datadir_close(&d);
    assert_int_equal(gn_datadir_open(&d, why, folder), GN_E_REFUSED);
    assert_non_null(strstr(why, "moved"));
}

/* However the stream is cut into pieces, the same files come out. */
static void entries_are_the_same_in_pieces_of_any_size(void **state)
{
    uint8_t in[GN_ENTRY_HEAD * 3 + 5];
    gn_entry_write_head(in, GN_ENTRY_CONFIG, 5);
    memcpy(in + GN_ENTRY_HEAD, "hello", 5);
    gn_entry_write_head(in + GN_ENTRY_HEAD + 5, GN_ENTRY_SPACES, 0);
    gn_entry_write_head(in + 2 * GN_ENTRY_HEAD + 5, GN_ENTRY_END, 0);
    for (size_t size = 1; size <= sizeof in; size++) {
        struct gn_entries_reader r = {.head_len = 0};
        char text[8] = "";
        size_t text_len = 0;
        unsigned begun = 0, ended = 0;
        for (size_t at = 0; at < sizeof in; at += size) {
            struct gn_slice piece = gn_slice_of(in + at, size < sizeof in - at ? size : sizeof in - at);
            while (piece.len > 0) {
                struct gn_entries_part part;
                assert_int_equal(gn_entries_next(&r, &part, &piece), GN_OK);
                assert_true(text_len + part.bytes.len < sizeof text);
                if (part.bytes.len > 0)
                    memcpy(text + text_len, part.bytes.data, part.bytes.len);
                text_len += part.bytes.len;
                begun += part.begins;
                ended += part.ends;
            }
        }
        assert_true(r.ended);
        assert_string_equal(text, "hello");
        assert_int_equal(begun, 2);
        assert_int_equal(ended, 2);
    }
    (void)state;
}

static void a_backup_cannot_name_a_path_outside_the_layout(void **state)
{
    static const char *const paths[] = {"../identity.key", "/x.key", "store/../../x", "blobs/x.data", "moved",
                                        "store",           ""};
    uint8_t head[GN_ENTRY_HEAD_MAX];
    struct gn_entries_part part;
    for (size_t i = 0; i <= sizeof paths / sizeof *paths; i++) {
        const bool is_valid = i == sizeof paths / sizeof *paths;
        struct gn_entries_reader r = {.head_len = 0};
        struct gn_slice in =
            gn_slice_of(head, gn_entry_write_named(head, GN_ENTRY_FILE, 0, 0, is_valid ? "network-2.key" : paths[i]));
        assert_int_equal(gn_entries_next(&r, &part, &in), is_valid ? GN_OK : GN_E_MALFORMED);
    }
    (void)state;
}

static void remember_notice(void *data, const char *text)
{
    (void)snprintf(data, 200, "%s", text);
}

static void backups_of_formats_1_and_2_are_restored(void **state)
{
    const struct fixture *f = *state;
    char why[GN_BACKUP_WHY_MAX], file[PATH_MAX], folder[PATH_MAX], notice[200] = "";
    for (enum gn_sealed_format format = GN_SEALED_FORMAT_1; format <= GN_SEALED_FORMAT_2; format++) {
        static const uint8_t first[] = {1, 0, 0, 0, 0, 0, 0, 0, 1, 'k'}, limits[] = {5, 0, 0, 0, 0, 0, 0, 0, 1, 'l'},
                             end[9];
        struct gn_sealed *out = NULL;
        (void)snprintf(file, sizeof file, "%s/%d.backup", f->dir, (int)format);
        (void)snprintf(folder, sizeof folder, "%s/%d", f->dir, (int)format);
        const int fd = open(file, O_WRONLY | O_CREAT, 0600);
        assert_int_equal(gn_sealed_create(&out, fd, format, secret), GN_OK);
        assert_int_equal(gn_sealed_write(out, gn_slice_of(first, sizeof first)), GN_OK);
        assert_int_equal(gn_sealed_write(out, gn_slice_of(limits, format == GN_SEALED_FORMAT_2 ? sizeof limits : 0)),
                         GN_OK);
        assert_int_equal(gn_sealed_write(out, gn_slice_of(end, sizeof end)), GN_OK);
        assert_int_equal(gn_sealed_finish(out), GN_OK);
        gn_sealed_close(out);
        (void)close(fd);
        const struct gn_backup_notices notices = {.say = remember_notice, .data = notice};
        assert_int_equal(
            gn_backup_restore(
                why,
                &(struct gn_backup_job){.folder = folder, .file = file, .passphrase = secret, .notices = &notices}),
            GN_OK);
        assert_file(folder, "identity.key", "k", 1);
        assert_int_equal(exists(folder, "limits.ini"), format == GN_SEALED_FORMAT_2);
        assert_non_null(strstr(notice, "no API tokens"));
    }
}

static void a_database_in_a_backup_of_format_3_is_restored(void **state)
{
    static const char entries[] = "\6\0\0\0\0\0\0\0\1\0\0\0\0\0\0\0\7\14identity.keyk"
                                  "\6\0\0\0\0\0\0\0\2\0\0\0\0\0\0\0\7\16store/data.mdbDB"
                                  "\0\0\0\0\0\0\0\0";
    const struct fixture *f = *state;
    char why[GN_BACKUP_WHY_MAX], folder[PATH_MAX];
    struct gn_sealed *out = NULL;
    int ends[2];
    assert_int_equal(pipe(ends) || gn_datadir_join(folder, f->dir, "3"), 0);
    assert_int_equal(gn_sealed_create(&out, ends[1], GN_SEALED_FORMAT_3, secret), GN_OK);
    assert_int_equal(gn_sealed_write(out, gn_slice_of(entries, sizeof entries)) || gn_sealed_finish(out), GN_OK);
    gn_sealed_close(out);
    (void)close(ends[1]);
    const struct gn_backup_job job = {
        .folder = folder, .file = "-", .has_fd = true, .fd = ends[0], .passphrase = secret};
    assert_int_equal(gn_backup_restore(why, &job), GN_OK);
    assert_file(folder, "store/data.mdb", "DB", 2);
    (void)close(ends[0]);
}

static void a_full_spill_refuses_further_bytes(void **state)
{
    uint8_t memory[5], popped[3];
    struct gn_spill spill = {.fd = -1, .memory = memory, .memory_cap = sizeof memory};
    assert_int_equal(gn_spill_push(&spill, "ab", 2) || gn_spill_push(&spill, "cde", 3), GN_OK);
    assert_int_equal(gn_spill_push(&spill, "f", 1), GN_E_FULL);
    assert_int_equal(gn_spill_pop(&spill, popped, sizeof popped), GN_OK);
    assert_memory_equal(popped, "cde", 3);
    (void)state;
}

static void a_lowest_version_of_format_1_is_raised_and_a_newer_format_is_refused(void **state)
{
    uint8_t value[] = {1, 0x10, 0, 0, 0, 0, 0, 0, 7};
    struct gn_store *store = NULL;
    uint64_t lowest = 1;
    (void)state;
    assert_int_equal(gn_mem_store_new(&store, gn_alloc_default(), 65536), GN_OK);
    assert_true(gn_backup_lowest_version(store, &lowest) == GN_OK && lowest == 0);
    assert_int_equal(gn_store_meta_put(store, "lowest-version", gn_slice_of(value, sizeof value)), GN_OK);
    assert_int_equal(gn_backup_raise_lowest_version(store) || gn_backup_lowest_version(store, &lowest), GN_OK);
    assert_int_equal(lowest, UINT64_C(0x1000000100000007));
    value[0] = 2;
    assert_int_equal(gn_store_meta_put(store, "lowest-version", gn_slice_of(value, sizeof value)), GN_OK);
    assert_int_equal(gn_backup_raise_lowest_version(store), GN_E_VERSION);
    assert_int_equal(gn_backup_lowest_version(store, &lowest), GN_E_VERSION);
    gn_store_close(store);
}

/* Every key takes a second: all tests share one backup. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(restored_folder_has_the_same_bytes),
        cmocka_unit_test(nothing_of_the_content_can_be_read_in_the_file),
        cmocka_unit_test(another_passphrase_restores_nothing),
        cmocka_unit_test(a_changed_or_cut_file_restores_nothing),
        cmocka_unit_test(a_backup_never_replaces_a_file),
        cmocka_unit_test(a_moved_node_does_not_start),
        cmocka_unit_test(entries_are_the_same_in_pieces_of_any_size),
        cmocka_unit_test(a_backup_cannot_name_a_path_outside_the_layout),
        cmocka_unit_test(backups_of_formats_1_and_2_are_restored),
        cmocka_unit_test(a_database_in_a_backup_of_format_3_is_restored),
        cmocka_unit_test(a_full_spill_refuses_further_bytes),
        cmocka_unit_test(a_lowest_version_of_format_1_is_raised_and_a_newer_format_is_refused),
    };
    return cmocka_run_group_tests(tests, save_folder, remove_folder);
}
