/* node/spaces/deprecated.c - released functions that the product no longer calls. */
#include "node/spaces/replica/cipher.h"
#include "node/spaces/spaces.h"

size_t gn_spaces_salt(uint8_t salt[GN_RECORD_SALT_MAX], struct gn_slice key, bool sealed)
{
    return gn_cipher_salt(salt, key, sealed);
}

void gn_spaces_revoke(struct gn_spaces *s, struct gn_api_call *call, const struct gn_api_space_revoke *req)
{
    gn_spaces_revoke_with(s, call, &(struct gn_api_space_revocation){.base = *req});
}
