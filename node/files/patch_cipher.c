/* node/files/patch_cipher.c - XChaCha20 with a synthetic nonce, which also authenticates the text. */
#include "node/files/patch_cipher.h"

#include <sodium.h>

#include "base/check.h"
#include "base/hash.h"

static_assert(GN_PATCH_NONCE == crypto_stream_xchacha20_NONCEBYTES, "a piece has a whole nonce");

struct piece_keys {
    uint8_t nonce[32];
    uint8_t text[crypto_stream_xchacha20_KEYBYTES];
};

/* The discovery key must never take the place of the id, because the record shows that key to everyone. */
static struct piece_keys derive_keys(const struct gn_id *base)
{
    const struct gn_slice label = gn_slice_str("ghostnet/2 patch key");
    struct piece_keys keys;
    gn_hash_pieces((uint8_t *)&keys, sizeof keys, base->b, sizeof base->b, &label, 1);
    return keys;
}

static void derive_nonce(uint8_t out[GN_PATCH_NONCE], const struct piece_keys *keys, struct gn_slice text)
{
    gn_hash_pieces(out, GN_PATCH_NONCE, keys->nonce, sizeof keys->nonce, &text, 1);
}

void gn_files_patch_cipher_encrypt(uint8_t *piece, size_t len, size_t uncles, const struct gn_id *base)
{
    GN_CHECK(len >= gn_patch_piece_head_size(uncles));
    const struct piece_keys keys = derive_keys(base);
    uint8_t *nonce = piece + gn_patch_piece_nonce_at(uncles), *text = nonce + GN_PATCH_NONCE;
    const size_t text_len = len - (size_t)(text - piece);
    derive_nonce(nonce, &keys, gn_slice_of(text, text_len));
    (void)crypto_stream_xchacha20_xor(text, text, text_len, nonce, keys.text);
}

enum gn_err gn_files_patch_cipher_decrypt(uint8_t *piece, size_t len, size_t uncles, const struct gn_id *base)
{
    uint8_t expected[GN_PATCH_NONCE];
    if (len < gn_patch_piece_head_size(uncles))
        return GN_E_MALFORMED;
    const struct piece_keys keys = derive_keys(base);
    uint8_t *nonce = piece + gn_patch_piece_nonce_at(uncles), *text = nonce + GN_PATCH_NONCE;
    const size_t text_len = len - (size_t)(text - piece);
    (void)crypto_stream_xchacha20_xor(text, text, text_len, nonce, keys.text);
    derive_nonce(expected, &keys, gn_slice_of(text, text_len));
    return gn_hash_equal(expected, nonce, sizeof expected) ? GN_OK : GN_E_AUTH;
}
