#include "transport/mdns/txt_record.h"

#include <sodium.h>
#include <stdio.h>
#include <string.h>

#include "base/base32.h"
#include "base/hash.h"

#define TAG 10U /* Number of hash bytes in a generated name. They are encoded as 16 base32 characters. */
/* Plaintext size: the id, an address count and 18 bytes per address. */
#define PLAIN (GN_ID_BYTES + GN_MDNS_ADDRS_MAX * GN_ADDR_WIRE_MAX + 1U)
#define NONCE crypto_aead_xchacha20poly1305_ietf_NPUBBYTES
#define SEALED (NONCE + PLAIN + crypto_aead_xchacha20poly1305_ietf_ABYTES)

static const char id_key[] = "id=", net_key[] = "net=", sealed_key[] = "s=";

/* Derives `len` bytes from the network id, independently for each `use`. */
static void derive_lan_bytes(uint8_t *out, size_t len, const uint8_t net_id[16], const char *use)
{
    uint8_t hash[32];
    const struct gn_slice pieces[] = {gn_slice_str("ghostnet lan "), gn_slice_str(use)};
    gn_hash_pieces(hash, sizeof hash, net_id, 16, pieces, 2);
    memcpy(out, hash, len);
    sodium_memzero(hash, sizeof hash);
}

static void derive_name(char out[GN_BASE32_TEXT_LEN(TAG) + 1], const uint8_t net_id[16], const char *use)
{
    uint8_t tag[TAG];
    derive_lan_bytes(tag, sizeof tag, net_id, use);
    gn_base32_encode(out, GN_BASE32_TEXT_LEN(TAG) + 1, tag, sizeof tag);
}

/* ---- Writing ---- */

static void put_string(struct gn_writer *w, const char *key, struct gn_slice value)
{
    gn_writer_u8(w, (uint8_t)(strlen(key) + value.len));
    gn_writer_bytes(w, key, strlen(key));
    gn_writer_bytes(w, value.data, value.len);
}

static void write_open(struct gn_txt_record_text *out, const struct gn_txt_record *card, const uint8_t net_id[16])
{
    char id[GN_ID_TEXT_LEN + 1], net[GN_BASE32_TEXT_LEN(TAG) + 1];
    struct gn_writer w;
    gn_id_print(id, &card->id);
    derive_name(net, net_id, "net");
    (void)snprintf(out->service, sizeof out->service, "_ghostnet");
    (void)snprintf(out->instance, sizeof out->instance, "ghostnet-%.16s", id);
    gn_writer_init(&w, out->txt, sizeof out->txt);
    put_string(&w, id_key, gn_slice_str(id));
    put_string(&w, net_key, gn_slice_str(net));
    out->txt_len = w.len;
}

/* Writes an address as 18 bytes, with IPv4 mapped to ::ffff:a.b.c.d. */
static void put_addr(uint8_t out[GN_ADDR_WIRE_MAX], const struct gn_addr *a)
{
    const size_t before = a->family == GN_ADDR_V4 ? 12 : 0;
    memset(out, 0, before);
    if (before > 0)
        out[10] = out[11] = 0xff;
    (void)gn_addr_to_wire(out + before, a);
}

static void write_sealed(struct gn_txt_record_text *out, const struct gn_txt_record *card, const uint8_t net_id[16],
                         struct gn_rng *rng)
{
    uint8_t plain[PLAIN] = {0}, sealed[SEALED], key[crypto_aead_xchacha20poly1305_ietf_KEYBYTES], name[TAG];
    char service[GN_BASE32_TEXT_LEN(TAG) + 1];
    struct gn_writer w;
    memcpy(plain, card->id.b, GN_ID_BYTES);
    plain[GN_ID_BYTES] = (uint8_t)card->addrs_len;
    for (size_t i = 0; i < card->addrs_len; i++)
        put_addr(plain + GN_ID_BYTES + 1 + i * GN_ADDR_WIRE_MAX, &card->addrs[i]);
    gn_rng_bytes(rng, sealed, NONCE);
    derive_lan_bytes(key, sizeof key, net_id, "seal");
    (void)crypto_aead_xchacha20poly1305_ietf_encrypt(sealed + NONCE, NULL, plain, sizeof plain, NULL, 0, NULL, sealed,
                                                     key);
    sodium_memzero(key, sizeof key);
    derive_name(service, net_id, "service");
    /* The "x" ensures that the service name contains a letter. */
    (void)snprintf(out->service, sizeof out->service, "_x%.14s", service);
    gn_rng_bytes(rng, name, sizeof name);
    gn_base32_encode(out->instance, sizeof out->instance, name, sizeof name);
    gn_writer_init(&w, out->txt, sizeof out->txt);
    put_string(&w, sealed_key, gn_slice_of(sealed, sizeof sealed));
    out->txt_len = w.len;
}

void gn_txt_record_write(struct gn_txt_record_text *out, const struct gn_txt_record *card, const uint8_t net_id[16],
                         bool sealed, struct gn_rng *rng)
{
    memset(out, 0, sizeof *out);
    if (sealed)
        write_sealed(out, card, net_id, rng);
    else
        write_open(out, card, net_id);
}

/* ---- Reading ---- */

/* Finds the value of the first TXT string that starts with `key` (RFC 6763 section 6.4). */
static bool find_string(const struct gn_mdns_neighbour *neighbour, struct gn_slice *value, const char *key)
{
    struct gn_reader r;
    const size_t key_len = strlen(key);
    gn_reader_init(&r, gn_slice_of(neighbour->txt, neighbour->txt_len));
    while (gn_reader_left(&r) > 0) {
        struct gn_slice s = gn_reader_take(&r, gn_reader_u8(&r));
        if (r.failed)
            return false;
        if (s.len >= key_len && memcmp(s.data, key, key_len) == 0) {
            *value = gn_slice_of(s.data + key_len, s.len - key_len);
            return true;
        }
    }
    return false;
}

static enum gn_err read_open(struct gn_txt_record *out, const struct gn_mdns_neighbour *from, const uint8_t net_id[16])
{
    struct gn_slice id, net;
    char expected[GN_BASE32_TEXT_LEN(TAG) + 1];
    if (!find_string(from, &id, id_key) || !find_string(from, &net, net_key))
        return GN_E_MALFORMED;
    derive_name(expected, net_id, "net");
    if (!gn_slice_eq(net, gn_slice_str(expected)))
        return GN_E_NOT_FOUND;
    out->addrs_len = from->addrs_len;
    memcpy(out->addrs, from->addrs, sizeof out->addrs);
    return gn_id_parse(&out->id, (const char *)id.data, id.len) ? GN_E_MALFORMED : GN_OK;
}

static enum gn_err read_sealed(struct gn_txt_record *out, const struct gn_mdns_neighbour *from,
                               const uint8_t net_id[16])
{
    struct gn_slice s;
    uint8_t plain[PLAIN], key[crypto_aead_xchacha20poly1305_ietf_KEYBYTES];
    if (!find_string(from, &s, sealed_key) || s.len != SEALED)
        return GN_E_MALFORMED;
    derive_lan_bytes(key, sizeof key, net_id, "seal");
    const int rc = crypto_aead_xchacha20poly1305_ietf_decrypt(plain, NULL, NULL, s.data + NONCE, s.len - NONCE, NULL, 0,
                                                              s.data, key);
    sodium_memzero(key, sizeof key);
    if (rc != 0)
        return GN_E_AUTH;
    memcpy(out->id.b, plain, GN_ID_BYTES);
    out->addrs_len = 0;
    for (size_t i = 0; i < plain[GN_ID_BYTES] && i < GN_MDNS_ADDRS_MAX; i++)
        if (gn_addr_from_wire(&out->addrs[out->addrs_len], plain + GN_ID_BYTES + 1 + i * GN_ADDR_WIRE_MAX,
                              GN_ADDR_WIRE_MAX) == GN_OK)
            out->addrs_len++;
    return GN_OK;
}

enum gn_err gn_txt_record_read(struct gn_txt_record *out, const struct gn_mdns_neighbour *from,
                               const uint8_t net_id[16], bool sealed)
{
    return sealed ? read_sealed(out, from, net_id) : read_open(out, from, net_id);
}
