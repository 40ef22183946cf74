/* tests/unit/storage/test_lmdb_convert.c - a store that a 32-bit program wrote opens on every architecture.
 *
 * To recreate store-32-bit.mdb, run the i386 build of this test with the file's path as its argument.
 */
#include "storage/store/lmdb_check.h"
#include "tests/unit/storage/lmdb_fixtures.h"

#define FIXTURE GN_SOURCE_DIR "/tests/unit/storage/store-32-bit.mdb"
#define FIXTURE_MAX (256U * 1024U)
#define RECORDS 24U
#define PAGE 4096U

struct image {
    uint8_t bytes[FIXTURE_MAX];
    size_t len;
};

static struct image *read_image(const char *path)
{
    struct image *image = calloc(1, sizeof *image);
    FILE *file = fopen(path, "rb");
    assert_non_null(image);
    assert_non_null(file);
    image->len = fread(image->bytes, 1, sizeof image->bytes, file);
    assert_true(feof(file));
    assert_int_equal(fclose(file), 0);
    return image;
}

static int write_fixture(const char *path)
{
    struct temp_dir dir;
    char file[512];
    temp_dir_make(&dir);
    struct gn_store *s = must_open(dir.path, 16 * MIB, true);
    for (uint32_t n = 0; n < RECORDS; n++)
        assert_int_equal(numbered_put(s, n), GN_OK);
    gn_store_close(s);
    struct image *image = read_image(temp_dir_join(&dir, file, "data.mdb"));
    write_file(path, image->bytes, image->len);
    free(image);
    temp_dir_remove(&dir);
    return 0;
}

static bool is_foreign(const char *path)
{
    const char *why = "";
    bool foreign = false;
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    assert_int_equal(gn_lmdb_check_file(&why, &foreign, gn_alloc_default(), fd), GN_OK);
    assert_int_equal(close(fd), 0);
    return foreign;
}

static void every_record_survives_the_conversion(void **state)
{
    const struct temp_dir *dir = *state;
    char file[512];
    struct image *image = read_image(FIXTURE);
    write_file(temp_dir_join(dir, file, "data.mdb"), image->bytes, image->len);
    free(image);
    assert_true(is_foreign(file) == (sizeof(size_t) == 8U));
    for (uint32_t added = 0; added < 2; added++) {
        struct gn_store *s = must_open(dir->path, 16 * MIB, false);
        for (uint32_t n = 0; n < RECORDS + added; n++)
            assert_int_equal(numbered_get(s, n), GN_OK);
        assert_true(check_whole(s) == RECORDS + added);
        assert_int_equal(numbered_put(s, RECORDS + added), GN_OK);
        gn_store_close(s);
        assert_false(is_foreign(file));
    }
}

/* Damages the header of each page in turn. Damage to a free page does no harm. */
static void a_damaged_store_is_refused_and_left_unchanged(void **state)
{
    const struct temp_dir *dir = *state;
    char file[512], why[GN_LMDB_STORE_WHY_MAX];
    struct image *image = read_image(FIXTURE);
    unsigned refused = 0;
    for (size_t at = 2U * (size_t)PAGE; at < image->len; at += PAGE) {
        struct gn_store *s = NULL;
        image->bytes[at] ^= 0x55U;
        write_file(temp_dir_join(dir, file, "data.mdb"), image->bytes, image->len);
        const enum gn_err e = try_open(&s, why, dir->path, 16 * MIB, true);
        if (e == GN_OK) {
            assert_true(check_whole(s) == RECORDS);
            gn_store_close(s);
        } else {
            assert_int_equal(e, GN_E_CORRUPT);
            struct image *after = read_image(file);
            assert_memory_equal(after, image, sizeof *image);
            free(after);
            refused++;
        }
        image->bytes[at] ^= 0x55U;
    }
    free(image);
    assert_true(refused > 10);
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(every_record_survives_the_conversion, start, end),
        cmocka_unit_test_setup_teardown(a_damaged_store_is_refused_and_left_unchanged, start, end),
    };
    return argc > 1 ? write_fixture(argv[1]) : cmocka_run_group_tests(tests, NULL, NULL);
}
