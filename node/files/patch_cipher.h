/* node/files/patch_cipher.h - encrypts the pieces of a patch (docs/protocol/files.md, "Patches").
 *
 * A piece shows parts of its base, so its keys come from the base's content id. Only the readers of that old file know
 * the id. The nonce is a hash of the text, so the same versions always give the same patch. Any thread may call the
 * functions.
 */
#ifndef GN_NODE_FILES_PATCH_CIPHER_H
#define GN_NODE_FILES_PATCH_CIPHER_H

#include "overlay/files/patch.h"

/* Writes the nonce of a piece with `uncles` hashes, and encrypts its text in place. */
void gn_files_patch_cipher_encrypt(uint8_t *piece, size_t len, size_t uncles, const struct gn_id *base);
/* Decrypts the text of a piece in place. Returns GN_E_MALFORMED if the piece is truncated, and GN_E_AUTH if its author
 * did not know the id `base`. */
GN_MUST_CHECK enum gn_err gn_files_patch_cipher_decrypt(uint8_t *piece, size_t len, size_t uncles,
                                                        const struct gn_id *base);

#endif
