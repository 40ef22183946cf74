/* tests/fuzz/fuzz_patch.c - hostile patches: a valid index covers its patch exactly, and a piece stays within its base.
 */
#include <stdlib.h>
#include <string.h>
#include <zstd.h>

#include "base/check.h"
#include "node/files/fetch/os_patch.h"
#include "node/files/patch_cipher.h"
#include "tests/support/fuzz.h"
#include "tests/support/fuzz_seeds.h"

#define BASE_LEN 3000U
#define GROUP_LEN 2000U

static const struct gn_id version = {{1}}, base_id = {{2}};
static uint8_t base[BASE_LEN];

/* The output has its own allocation, so that the sanitizer sees a write beyond the group. */
static enum gn_err decode_piece(struct gn_slice bytes, size_t uncles)
{
    struct gn_patch_piece piece;
    enum gn_err err = gn_patch_piece_read(&piece, bytes, BASE_LEN, GROUP_LEN, uncles);
    if (err)
        return err;
    GN_CHECK(piece.base_offset < BASE_LEN && piece.base_len <= BASE_LEN - piece.base_offset);
    GN_CHECK(gn_patch_piece_head_size(uncles) + piece.frame.len == bytes.len);
    GN_CHECK(piece.frame.len > 0 || piece.base_len == GROUP_LEN);
    uint8_t *out = malloc(GROUP_LEN);
    GN_CHECK(out != NULL);
    if (piece.frame.len > 0)
        err = gn_os_patch_decode(out, GROUP_LEN, piece.frame, gn_slice_of(base + piece.base_offset, piece.base_len));
    free(out);
    return err;
}

/* A mutation cannot keep a nonce valid, so the input has plain pieces, which a hostile author would encrypt. */
static enum gn_err decrypt_and_decode(struct gn_slice plain, size_t uncles)
{
    uint8_t *piece = malloc(plain.len + 1U);
    const size_t text_at = gn_patch_piece_nonce_at(uncles) + GN_PATCH_NONCE;
    GN_CHECK(piece != NULL);
    memcpy(piece, plain.data, plain.len);
    enum gn_err err = gn_files_patch_cipher_decrypt(piece, plain.len, uncles, &version);
    GN_CHECK(err == GN_E_AUTH || err == GN_E_MALFORMED);
    if (err == GN_E_AUTH) {
        memcpy(piece, plain.data, plain.len);
        gn_files_patch_cipher_encrypt(piece, plain.len, uncles, &base_id);
        GN_CHECK(gn_files_patch_cipher_decrypt(piece, plain.len, uncles, &base_id) == GN_OK);
        GN_CHECK(memcmp(piece + text_at, plain.data + text_at, plain.len - text_at) == 0);
    }
    err = decode_piece(gn_slice_of(piece, plain.len), uncles);
    free(piece);
    return err;
}

/* Returns the number of valid pieces. */
static size_t decode_patch(struct gn_slice patch)
{
    struct gn_patch_index index;
    struct gn_patch_record record;
    size_t at = 0, valid = 0;
    uint32_t files = 0;
    if (gn_patch_header_read(&at, patch, &version, patch.len) ||
        gn_patch_index_open(&index, gn_slice_of(patch.data, at), &version, patch.len))
        return 0;
    for (; gn_patch_index_next(&index, &record); files++) {
        GN_CHECK(record.start == at && record.end <= patch.len);
        for (uint32_t group = 0; group < record.groups; group++) {
            const size_t len = gn_patch_piece_length(&record, group);
            valid += decrypt_and_decode(gn_slice_of(patch.data + at, len), record.groups > 1U) == GN_OK;
            at += len;
        }
        GN_CHECK(record.end == at);
    }
    GN_CHECK(files == index.files && at == patch.len);
    return valid;
}

/* Adds a patch of one file. Its first group is compressed, and any other group is copied. */
static void add_seed(uint32_t groups)
{
    uint8_t patch[2U * GROUP_LEN] = {0}, content[GROUP_LEN];
    const struct gn_slice uncles = gn_slice_of(base, groups > 1U ? 32U : 0);
    size_t len = GN_PATCH_HEADER + gn_patch_record_size(groups);
    ZSTD_CCtx *zstd = ZSTD_createCCtx();
    memcpy(content, base + 700, sizeof content);
    memset(content + 500, 'x', 40);
    gn_patch_header_write(patch, &version, len);
    gn_patch_record_write(patch + GN_PATCH_HEADER,
                          &(struct gn_patch_record){.groups = groups, .base_length = BASE_LEN});
    GN_CHECK(zstd && !ZSTD_isError(ZSTD_CCtx_refPrefix(zstd, base + 1, BASE_LEN - 1U)));
    for (uint32_t group = 0; group < groups; group++) {
        size_t size = gn_patch_piece_head_size(groups > 1U);
        gn_patch_piece_head_write(patch + len, 1, uncles);
        if (group == 0)
            size += ZSTD_compress2(zstd, patch + len + size, GROUP_LEN, content, sizeof content);
        gn_patch_record_set_piece(patch + GN_PATCH_HEADER, group, size);
        len += size;
    }
    (void)ZSTD_freeCCtx(zstd);
    GN_CHECK(decode_patch(gn_slice_of(patch, len)) == groups);
    fuzz_seed_put(patch, len);
    fuzz_seed_end();
}

int LLVMFuzzerInitialize(int *argc, char ***argv)
{
    (void)argc;
    (void)argv;
    for (uint32_t i = 0; i < BASE_LEN; i++)
        base[i] = (uint8_t)(i * i * 2654435761U >> 24U);
    add_seed(1);
    add_seed(3);
    return 0;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    (void)decode_patch(gn_slice_of(data, size));
    return 0;
}
