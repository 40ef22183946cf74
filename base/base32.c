/* base/base32.c - base32 as in RFC 4648, section 6, with a lower-case alphabet and no padding. */
#include "base/base32.h"

#include "base/check.h"

static const char alphabet[] = "abcdefghijklmnopqrstuvwxyz234567";

/* Encodes five bytes as eight characters. */
static void encode_group(char out[8], const uint8_t data[5])
{
    const uint32_t high = (uint32_t)data[0] << 12 | (uint32_t)data[1] << 4 | (uint32_t)data[2] >> 4;
    const uint32_t low = (uint32_t)data[2] << 16 | (uint32_t)data[3] << 8 | data[4];

    out[0] = alphabet[high >> 15];
    out[1] = alphabet[(high >> 10) & 31U];
    out[2] = alphabet[(high >> 5) & 31U];
    out[3] = alphabet[high & 31U];
    out[4] = alphabet[(low >> 15) & 31U];
    out[5] = alphabet[(low >> 10) & 31U];
    out[6] = alphabet[(low >> 5) & 31U];
    out[7] = alphabet[low & 31U];
}

void gn_base32_encode(char *out, size_t out_cap, const uint8_t *data, size_t len)
{
    unsigned bits = 0; /* Number of low bits in `hold` that have not been written yet. */
    unsigned hold = 0;
    size_t at = 0;
    size_t i = 0;

    GN_CHECK(len <= SIZE_MAX / 2U && out_cap > GN_BASE32_TEXT_LEN(len));
    for (; len - i >= 5U; i += 5U, at += 8U) {
        encode_group(out + at, data + i);
    }
    for (; i < len; i++) {
        hold = (hold << 8 | data[i]) & 0xfffU;
        bits += 8;
        while (bits >= 5) {
            bits -= 5;
            out[at++] = alphabet[(hold >> bits) & 31U];
        }
    }
    if (bits > 0) {
        out[at++] = alphabet[(hold << (5 - bits)) & 31U];
    }
    out[at] = '\0';
    GN_CHECK(at == GN_BASE32_TEXT_LEN(len));
}

static int base32_digit(char c)
{
    if (c >= 'a' && c <= 'z') {
        return c - 'a';
    }
    if (c >= 'A' && c <= 'Z') {
        return c - 'A';
    }
    return c >= '2' && c <= '7' ? c - '2' + 26 : -1;
}

enum gn_err gn_base32_decode(uint8_t *out, size_t out_cap, size_t *out_len, const char *text, size_t len)
{
    unsigned bits = 0;
    unsigned hold = 0;
    size_t rest = len % 8U;
    size_t at = 0;

    *out_len = 0;
    /* No byte string encodes to a final group of 1, 3 or 6 characters. */
    if (rest == 1 || rest == 3 || rest == 6) {
        return GN_E_INVALID;
    }
    for (size_t i = 0; i < len; i++) {
        int v = base32_digit(text[i]);

        if (v < 0) {
            return GN_E_INVALID;
        }
        hold = (hold << 5 | (unsigned)v) & 0xfffU;
        bits += 5;
        if (bits >= 8) {
            bits -= 8;
            if (at == out_cap) {
                return GN_E_LIMIT;
            }
            out[at++] = (uint8_t)(hold >> bits);
        }
    }
    if ((hold & ((1U << bits) - 1U)) != 0) {
        return GN_E_INVALID; /* Trailing bits must be zero, so that each byte string has only one encoding. */
    }
    *out_len = at;
    return GN_OK;
}
