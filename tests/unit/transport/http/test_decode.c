/* tests/unit/transport/http/test_decode.c - compressed bodies, in pieces of every size. */
#include <string.h>

#include "base/check.h"
#include "tests/support/failing_alloc.h"
#include "tests/support/gn_cmocka.h"
#include "transport/http/decode.h"

/* "hello hello hello hello\n", as gzip, zlib, bare deflate, br and zstd write it. */
static const char text[] = "hello hello hello hello\n";
static const uint8_t gzip[] = {0x1f, 0x8b, 0x08, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x03, 0xcb, 0x48, 0xcd, 0xc9, 0xc9,
                               0x57, 0xc8, 0x40, 0x27, 0xb9, 0x00, 0x00, 0x88, 0x59, 0x0b, 0x18, 0x00, 0x00, 0x00};
static const uint8_t zlib[] = {0x78, 0x9c, 0xcb, 0x48, 0xcd, 0xc9, 0xc9, 0x57, 0xc8,
                               0x40, 0x27, 0xb9, 0x00, 0x70, 0xbe, 0x08, 0xbb};
static const uint8_t br[] = {0x1b, 0x17, 0x00, 0x00, 0xa4, 0x14, 0x40, 0x72,
                             0x10, 0x45, 0x94, 0xa9, 0xc3, 0x73, 0xfa, 0x0b};
static const uint8_t zstd[] = {0x28, 0xb5, 0x2f, 0xfd, 0x20, 0x18, 0x6d, 0x00, 0x00, 0x38, 0x68,
                               0x65, 0x6c, 0x6c, 0x6f, 0x20, 0x0a, 0x01, 0x00, 0x99, 0x4b, 0x11};

static const struct {
    const char *coding;
    const uint8_t *data;
    size_t len;
} samples[] = {
    {"gzip", gzip, sizeof gzip},    {"X-GZIP", gzip, sizeof gzip},
    {"deflate", zlib, sizeof zlib}, {"deflate", zlib + 2, sizeof zlib - 6}, /* without its head and checksum */
    {"br", br, sizeof br},          {"zstd", zstd, sizeof zstd},
};

/* Decodes in pieces of `piece` bytes into rooms of `cap`. */
static enum gn_err decode(struct gn_decode *d, char *out, size_t *len, struct gn_slice all, size_t piece, size_t cap)
{
    enum gn_err err = GN_OK;
    *len = 0;
    while (!err && all.len > 0) {
        struct gn_slice in = gn_slice_of(all.data, all.len < piece ? all.len : piece);
        all = gn_slice_of(all.data + in.len, all.len - in.len);
        while (!err && (in.len > 0 || gn_decode_has_more(d))) {
            size_t got;
            err = gn_decode_read(d, (uint8_t *)out + *len, &got, cap, &in);
            assert_true(got <= cap);
            *len += got;
        }
    }
    return err;
}

static void every_coding_gives_the_text_back(void **state)
{
    char out[256];
    size_t len;
    (void)state;
    for (size_t i = 0; i < GN_ARRAY_LEN(samples); i++)
        for (size_t piece = 1; piece <= samples[i].len; piece += piece < 4 ? 1 : 7)
            for (size_t cap = 1; cap < 40; cap += 6) {
                struct gn_decode *d;
                assert_int_equal(gn_decode_new(&d, gn_alloc_default(), gn_slice_str(samples[i].coding)), GN_OK);
                assert_true(gn_decode_is_complete(d));
                assert_int_equal(decode(d, out, &len, gn_slice_of(samples[i].data, samples[i].len), piece, cap), GN_OK);
                assert_int_equal(len, sizeof text - 1);
                assert_memory_equal(out, text, len);
                assert_true(gn_decode_is_complete(d));
                gn_decode_free(d);
            }
}

static void a_cut_or_broken_body_is_noticed(void **state)
{
    static const uint8_t noise[] = "\xff this is not compressed at all, whatever the field says";
    char out[4096];
    size_t len;
    (void)state;
    for (size_t i = 0; i < GN_ARRAY_LEN(samples); i++) {
        struct gn_decode *d;
        assert_int_equal(gn_decode_new(&d, gn_alloc_default(), gn_slice_str(samples[i].coding)), GN_OK);
        assert_int_equal(decode(d, out, &len, gn_slice_of(samples[i].data, samples[i].len - 1), 100, 100), GN_OK);
        assert_false(gn_decode_is_complete(d));
        gn_decode_free(d);
        assert_int_equal(gn_decode_new(&d, gn_alloc_default(), gn_slice_str(samples[i].coding)), GN_OK);
        assert_int_equal(decode(d, out, &len, gn_slice_of(noise, sizeof noise), 100, 100), GN_E_MALFORMED);
        gn_decode_free(d);
    }
}

static void members_of_gzip_follow_each_other(void **state)
{
    uint8_t twice[2 * sizeof gzip];
    char out[256];
    size_t len;
    struct gn_decode *d;
    (void)state;
    memcpy(twice, gzip, sizeof gzip);
    memcpy(twice + sizeof gzip, gzip, sizeof gzip);
    assert_int_equal(gn_decode_new(&d, gn_alloc_default(), gn_slice_str("gzip")), GN_OK);
    assert_int_equal(decode(d, out, &len, gn_slice_of(twice, sizeof twice), 9, 9), GN_OK);
    assert_int_equal(len, 2 * (sizeof text - 1));
    gn_decode_free(d);
}

/* Decodes `first` and then `second`, each in one piece. */
static enum gn_err decode_zstd(size_t *len, struct gn_slice first, struct gn_slice second)
{
    char out[256];
    struct gn_decode *d;
    size_t more = 0;
    assert_int_equal(gn_decode_new(&d, gn_alloc_default(), gn_slice_str("zstd")), GN_OK);
    enum gn_err err = decode(d, out, len, first, 100, 100);
    err = err ? err : decode(d, out, &more, second, 100, 100);
    *len += more;
    assert_true(err || gn_decode_is_complete(d));
    gn_decode_free(d);
    return err;
}

static void zstd_accepts_only_the_current_format_with_a_window_of_8_mib(void **state)
{
    /* Each of these three frames holds one byte. The format of zstd 0.7 comes first, with a window of 128 MiB. */
    static const uint8_t obsolete[] = {0x27, 0xb5, 0x2f, 0xfd, 0, 17 << 3, 0x40, 0, 1, 'a', 0xc0, 0, 0};
    static const uint8_t mib_16[] = {0x28, 0xb5, 0x2f, 0xfd, 0, 14 << 3, 9, 0, 0, 'a'};
    static const uint8_t mib_8[] = {0x28, 0xb5, 0x2f, 0xfd, 0, 13 << 3, 9, 0, 0, 'a'};
    static const uint8_t skippable[] = {0x5a, 0x2a, 0x4d, 0x18, 4, 0, 0, 0, 0x27, 0xb5, 0x2f, 0xfd};
    /* After an invalid header, zstd looks for an obsolete format at the start of the latest input. */
    static const uint8_t reserved_bit[] = {0x28, 0xb5, 0x2f, 0xfd, 0x08};
    const struct gn_slice starts[] = {{NULL, 0}, {zstd, sizeof zstd}, {skippable, sizeof skippable}};
    const struct gn_slice old = gn_slice_of(obsolete, sizeof obsolete);
    size_t len;
    (void)state;
    assert_int_equal(decode_zstd(&len, gn_slice_of(reserved_bit, sizeof reserved_bit), old), GN_E_MALFORMED);
    for (size_t i = 0; i < GN_ARRAY_LEN(starts); i++) {
        assert_int_equal(decode_zstd(&len, starts[i], old), GN_E_MALFORMED);
        assert_int_equal(decode_zstd(&len, starts[i], gn_slice_of(mib_16, sizeof mib_16)), GN_E_MALFORMED);
        assert_int_equal(decode_zstd(&len, starts[i], gn_slice_of(mib_8, sizeof mib_8)), GN_OK);
        assert_int_equal(len, starts[i].data == zstd ? sizeof text : 1);
    }
}

static void unknown_codings_are_told_and_none_needs_nothing(void **state)
{
    struct gn_decode *d;
    (void)state;
    assert_int_equal(gn_decode_new(&d, gn_alloc_default(), gn_slice_str("compress")), GN_E_UNSUPPORTED);
    assert_int_equal(gn_decode_new(&d, gn_alloc_default(), gn_slice_str("gzip, br")), GN_E_UNSUPPORTED);
    assert_int_equal(gn_decode_new(&d, gn_alloc_default(), gn_slice_str("identity")), GN_OK);
    assert_null(d);
}

static void no_allocation_failure_crashes_or_leaks(void **state)
{
    (void)state;
    for (size_t i = 0; i < GN_ARRAY_LEN(samples); i++)
        for (uint64_t n = 1;; n++) {
            struct gn_failing_alloc fa;
            struct gn_decode *d;
            char out[256];
            size_t len;
            gn_failing_alloc_init(&fa, n);
            enum gn_err err = gn_decode_new(&d, &fa.alloc, gn_slice_str(samples[i].coding));
            if (!err)
                err = decode(d, out, &len, gn_slice_of(samples[i].data, samples[i].len), 50, 50);
            gn_decode_free(d);
            assert_int_equal(fa.live, 0);
            assert_int_equal(err, fa.failed ? GN_E_NO_MEMORY : GN_OK);
            if (!fa.failed)
                break;
        }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_coding_gives_the_text_back),
        cmocka_unit_test(a_cut_or_broken_body_is_noticed),
        cmocka_unit_test(members_of_gzip_follow_each_other),
        cmocka_unit_test(zstd_accepts_only_the_current_format_with_a_window_of_8_mib),
        cmocka_unit_test(unknown_codings_are_told_and_none_needs_nothing),
        cmocka_unit_test(no_allocation_failure_crashes_or_leaks),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
