#include "transport/nat/stun/stun.h"

#include <nettle/hmac.h>
#include <nettle/md5.h>
#include <string.h>

#include "base/check.h"
#include "base/hash.h"
#include "base/nettle_digest.h"

#define COOKIE UINT32_C(0x2112A442)
#define ATTRIBUTE 4U /* Size of an attribute's type and length fields. */
#define FINGERPRINT_XOR UINT32_C(0x5354554E)
#define FAMILY_V4 1U
#define FAMILY_V6 2U
#define SHA256_SHORTEST 16U /* Shortest truncated MESSAGE-INTEGRITY-SHA256 (RFC 8489 section 14.6). */

static size_t padded_len(size_t len)
{
    return (len + 3) & ~(size_t)3;
}

/* Computes the CRC-32 of ITU-T V.42 (RFC 8489 section 14.7), four bits at a time. */
static uint32_t crc32_of(const uint8_t *data, size_t len)
{
    static const uint32_t steps[16] = {0x00000000, 0x1db71064, 0x3b6e20c8, 0x26d930ac, 0x76dc4190, 0x6b6b51f4,
                                       0x4db26158, 0x5005713c, 0xedb88320, 0xf00f9344, 0xd6d6a3e8, 0xcb61b38c,
                                       0x9b64c2b0, 0x86d3d2d4, 0xa00ae278, 0xbdbdf21c};
    uint32_t crc = UINT32_MAX;
    for (size_t i = 0; i < len; i++) {
        crc ^= data[i];
        crc = crc >> 4 ^ steps[crc & 15U];
        crc = crc >> 4 ^ steps[crc & 15U];
    }
    return ~crc;
}

/* ---- Reading ----------------------------------------------------------------------------------------------------- */

/* Records the position of an integrity attribute and checks a FINGERPRINT (RFC 8489 sections 14.5 to 14.7). Returns
 * false if the attribute is invalid. */
static bool note_attribute(struct gn_stun *m, unsigned type, size_t at, size_t len)
{
    const uint8_t *data = m->bytes.data;
    if (type == GN_STUN_FINGERPRINT)
        return len == 4 && at + ATTRIBUTE + 4 == m->bytes.len &&
               gn_load_u32(data + at + ATTRIBUTE) == (crc32_of(data, at) ^ FINGERPRINT_XOR);
    if (type == GN_STUN_MESSAGE_INTEGRITY && !m->sha1_at && !m->sha256_at) {
        m->sha1_at = at;
        if (len != SHA1_DIGEST_SIZE)
            return false;
    } else if (type == GN_STUN_MESSAGE_INTEGRITY_SHA256 && !m->sha256_at) {
        m->sha256_at = at;
        if (len < SHA256_SHORTEST || len > SHA256_DIGEST_SIZE || len % 4 != 0)
            return false;
    }
    if (!m->sha1_at && !m->sha256_at)
        m->counts_to = at + ATTRIBUTE + padded_len(len);
    return true;
}

enum gn_err gn_stun_read(struct gn_stun *out, const uint8_t *data, size_t len)
{
    *out = (struct gn_stun){.bytes = {data, len}, .counts_to = GN_STUN_HEADER};
    if (len < GN_STUN_HEADER || len > GN_STUN_MAX || data[0] > 0x3f || gn_load_u32(data + 4) != COOKIE ||
        gn_load_u16(data + 2) != len - GN_STUN_HEADER || len % 4 != 0)
        return GN_E_MALFORMED;
    /* The two class bits are interleaved with the method bits (RFC 8489 section 5). */
    unsigned type = gn_load_u16(data);
    out->class = (enum gn_stun_class)((type >> 7 & 2U) | (type >> 4 & 1U));
    out->method = (uint16_t)((type & 0x000fU) | (type >> 1 & 0x0070U) | (type >> 2 & 0x0f80U));
    out->id = data + 8;
    for (size_t at = GN_STUN_HEADER; at < len;) {
        size_t value = gn_load_u16(data + at + 2);
        if (padded_len(value) > len - at - ATTRIBUTE || !note_attribute(out, gn_load_u16(data + at), at, value))
            return GN_E_MALFORMED;
        at += ATTRIBUTE + padded_len(value);
    }
    return GN_OK;
}

bool gn_stun_find(const struct gn_stun *m, struct gn_slice *value, enum gn_stun_attribute type)
{
    const uint8_t *data = m->bytes.data;
    for (size_t at = GN_STUN_HEADER; at < m->counts_to;) {
        size_t len = gn_load_u16(data + at + 2);
        if (gn_load_u16(data + at) == (unsigned)type) {
            if (value)
                *value = gn_slice_of(data + at + ATTRIBUTE, len);
            return true;
        }
        at += ATTRIBUTE + padded_len(len);
    }
    return false;
}

static bool is_xored(enum gn_stun_attribute type)
{
    return type == GN_STUN_XOR_MAPPED_ADDRESS || type == GN_STUN_XOR_PEER_ADDRESS ||
           type == GN_STUN_XOR_RELAYED_ADDRESS;
}

/* XORs an address with the magic cookie and the transaction id, which start at byte 4 of the header. */
static void xor_address(uint8_t *ip, size_t len, const uint8_t *message)
{
    for (size_t i = 0; i < len; i++)
        ip[i] ^= message[4 + i];
}

bool gn_stun_find_addr(const struct gn_stun *m, struct gn_addr *out, enum gn_stun_attribute type)
{
    struct gn_slice value;
    uint8_t wire[GN_ADDR_WIRE_MAX];
    if (!gn_stun_find(m, &value, type) || value.len < 4)
        return false;
    size_t ip = value.len - 4;
    if ((value.data[1] != FAMILY_V4 || ip != 4) && (value.data[1] != FAMILY_V6 || ip != 16))
        return false;
    memcpy(wire, value.data + 4, ip);
    memcpy(wire + ip, value.data + 2, 2);
    if (is_xored(type)) {
        xor_address(wire, ip, m->bytes.data);
        xor_address(wire + ip, 2, m->bytes.data);
    }
    return gn_addr_from_wire(out, wire, ip + 2) == GN_OK;
}

bool gn_stun_find_u32(const struct gn_stun *m, uint32_t *out, enum gn_stun_attribute type)
{
    struct gn_slice value;
    if (!gn_stun_find(m, &value, type) || value.len != 4)
        return false;
    *out = gn_load_u32(value.data);
    return true;
}

unsigned gn_stun_error(const struct gn_stun *m)
{
    struct gn_slice value;
    if (!gn_stun_find(m, &value, GN_STUN_ERROR_CODE) || value.len < 4)
        return 0;
    unsigned hundreds = value.data[2] & 7U, rest = value.data[3];
    return hundreds >= 3 && hundreds <= 6 && rest < 100 ? hundreds * 100 + rest : 0;
}

size_t gn_stun_unknown(const struct gn_stun *m, uint16_t out[GN_STUN_UNKNOWN_MAX], const uint16_t *known, size_t len)
{
    size_t found = 0;
    for (size_t at = GN_STUN_HEADER; at < m->counts_to && found < GN_STUN_UNKNOWN_MAX;
         at += ATTRIBUTE + padded_len(gn_load_u16(m->bytes.data + at + 2))) {
        uint16_t type = gn_load_u16(m->bytes.data + at);
        size_t i = 0;
        while (i < len && known[i] != type)
            i++;
        if (type < 0x8000 && i == len)
            out[found++] = type;
    }
    return found;
}

/* ---- Integrity --------------------------------------------------------------------------------------------------- */

/* Copies the header, with its length adjusted to end at the integrity attribute at offset `at` (RFC 8489 section
 * 14.5). */
static void header_until(uint8_t out[GN_STUN_HEADER], const uint8_t *data, size_t at, size_t len)
{
    memcpy(out, data, GN_STUN_HEADER);
    gn_store_u16(out + 2, (uint16_t)(at + ATTRIBUTE + len - GN_STUN_HEADER));
}

static void sha1_of(uint8_t out[SHA1_DIGEST_SIZE], const uint8_t *data, size_t at, const void *key, size_t key_len)
{
    struct hmac_sha1_ctx ctx;
    uint8_t header[GN_STUN_HEADER];
    header_until(header, data, at, SHA1_DIGEST_SIZE);
    hmac_sha1_set_key(&ctx, key_len, key);
    hmac_sha1_update(&ctx, sizeof header, header);
    hmac_sha1_update(&ctx, at - GN_STUN_HEADER, data + GN_STUN_HEADER);
    GN_NETTLE_DIGEST(hmac_sha1_digest, &ctx, SHA1_DIGEST_SIZE, out);
}

static void sha256_of(uint8_t *out, size_t len, const uint8_t *data, size_t at, const void *key, size_t key_len)
{
    struct hmac_sha256_ctx ctx;
    uint8_t header[GN_STUN_HEADER], digest[SHA256_DIGEST_SIZE];
    header_until(header, data, at, len);
    hmac_sha256_set_key(&ctx, key_len, key);
    hmac_sha256_update(&ctx, sizeof header, header);
    hmac_sha256_update(&ctx, at - GN_STUN_HEADER, data + GN_STUN_HEADER);
    GN_NETTLE_DIGEST(hmac_sha256_digest, &ctx, sizeof digest, digest);
    memcpy(out, digest, len);
}

enum gn_err gn_stun_authentic(const struct gn_stun *m, const void *key, size_t len)
{
    uint8_t want[SHA256_DIGEST_SIZE];
    const uint8_t *data = m->bytes.data;
    size_t at = m->sha256_at ? m->sha256_at : m->sha1_at;
    if (!at)
        return GN_E_AUTH;
    size_t got = gn_load_u16(data + at + 2);
    if (m->sha256_at)
        sha256_of(want, got, data, at, key, len);
    else
        sha1_of(want, data, at, key, len);
    return gn_hash_equal(want, data + at + ATTRIBUTE, got) ? GN_OK : GN_E_AUTH;
}

void gn_stun_long_term_key(uint8_t out[GN_STUN_LONG_TERM_KEY], struct gn_slice username, struct gn_slice realm,
                           struct gn_slice password)
{
    static const uint8_t colon = ':';
    struct md5_ctx ctx;
    md5_init(&ctx);
    md5_update(&ctx, username.len, username.data);
    md5_update(&ctx, 1, &colon);
    md5_update(&ctx, realm.len, realm.data);
    md5_update(&ctx, 1, &colon);
    md5_update(&ctx, password.len, password.data);
    GN_NETTLE_DIGEST(md5_digest, &ctx, GN_STUN_LONG_TERM_KEY, out);
}

/* ---- Writing ----------------------------------------------------------------------------------------------------- */

void gn_stun_begin(struct gn_writer *w, uint8_t *out, size_t cap, enum gn_stun_class class, enum gn_stun_method method,
                   const uint8_t id[GN_STUN_ID])
{
    unsigned m = (unsigned)method, c = (unsigned)class;
    GN_CHECK(m < 0x1000 && cap >= GN_STUN_HEADER);
    gn_writer_init(w, out, cap < GN_STUN_MAX ? cap : GN_STUN_MAX);
    gn_writer_u16(w,
                  (uint16_t)((m & 0x000fU) | (m & 0x0070U) << 1 | (m & 0x0f80U) << 2 | (c & 1U) << 4 | (c & 2U) << 7));
    gn_writer_u16(w, 0);
    gn_writer_u32(w, COOKIE);
    gn_writer_bytes(w, id, GN_STUN_ID);
}

void gn_stun_put(struct gn_writer *w, enum gn_stun_attribute type, const void *value, size_t len)
{
    GN_CHECK(len <= UINT16_MAX);
    gn_writer_u16(w, (uint16_t)type);
    gn_writer_u16(w, (uint16_t)len);
    gn_writer_bytes(w, value, len);
    gn_writer_zeros(w, padded_len(len) - len);
    if (!w->overflow)
        gn_store_u16(w->data + 2, (uint16_t)(w->len - GN_STUN_HEADER));
}

void gn_stun_put_u32(struct gn_writer *w, enum gn_stun_attribute type, uint32_t value)
{
    uint8_t bytes[4];
    gn_store_u32(bytes, value);
    gn_stun_put(w, type, bytes, sizeof bytes);
}

void gn_stun_put_addr(struct gn_writer *w, enum gn_stun_attribute type, const struct gn_addr *a)
{
    uint8_t value[20] = {0, a->family == GN_ADDR_V6 ? FAMILY_V6 : FAMILY_V4};
    size_t ip = a->family == GN_ADDR_V6 ? 16 : 4;
    GN_CHECK(a->family != GN_ADDR_NONE);
    gn_store_u16(value + 2, a->port);
    memcpy(value + 4, a->ip, ip);
    if (is_xored(type)) {
        xor_address(value + 2, 2, w->data);
        xor_address(value + 4, ip, w->data);
    }
    gn_stun_put(w, type, value, 4 + ip);
}

void gn_stun_put_error(struct gn_writer *w, unsigned code)
{
    GN_CHECK(code >= 300 && code <= 699);
    gn_stun_put_u32(w, GN_STUN_ERROR_CODE, code / 100 << 8 | code % 100);
}

void gn_stun_put_integrity(struct gn_writer *w, const void *key, size_t len)
{
    uint8_t digest[SHA1_DIGEST_SIZE] = {0};
    if (!w->overflow)
        sha1_of(digest, w->data, w->len, key, len);
    gn_stun_put(w, GN_STUN_MESSAGE_INTEGRITY, digest, sizeof digest);
}

void gn_stun_put_integrity_sha256(struct gn_writer *w, const void *key, size_t len)
{
    uint8_t digest[SHA256_DIGEST_SIZE] = {0};
    if (!w->overflow)
        sha256_of(digest, sizeof digest, w->data, w->len, key, len);
    gn_stun_put(w, GN_STUN_MESSAGE_INTEGRITY_SHA256, digest, sizeof digest);
}

void gn_stun_put_fingerprint(struct gn_writer *w)
{
    size_t at = w->len;
    /* Add the attribute first, because the CRC covers the final length in the header. */
    gn_stun_put_u32(w, GN_STUN_FINGERPRINT, 0);
    if (!w->overflow)
        gn_store_u32(w->data + at + ATTRIBUTE, crc32_of(w->data, at) ^ FINGERPRINT_XOR);
}

size_t gn_stun_end(const struct gn_writer *w)
{
    return w->overflow ? 0 : w->len;
}
