/* base/base64.c - base64 conversion with libsodium. */
#include "base/base64.h"

#include <sodium.h>

void gn_base64_encode(char *out, struct gn_slice bytes)
{
    (void)sodium_bin2base64(out, GN_BASE64_SIZE(bytes.len), bytes.data, bytes.len, sodium_base64_VARIANT_ORIGINAL);
}

enum gn_err gn_base64_decode(uint8_t *out, size_t *len, struct gn_slice text)
{
    *len = 0;
    for (size_t i = 0; i < text.len; i++)
        /* Non-ASCII bytes are rejected here, because some versions of libsodium decode them as '/'. */
        if (text.data[i] > 0x7fU)
            return GN_E_MALFORMED;
    if (text.len > 0 && sodium_base642bin(out, text.len, (const char *)text.data, text.len, NULL, len, NULL,
                                          sodium_base64_VARIANT_ORIGINAL) != 0)
        return GN_E_MALFORMED;
    return GN_OK;
}
