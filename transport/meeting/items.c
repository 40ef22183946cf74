/* transport/meeting/items.c - derives the keys of records, mailboxes and member lists, and encodes and decodes them. */
#include "transport/meeting/items.h"

#include <sodium.h>
#include <string.h>

#include "base/check.h"

#define VERSION 1U
#define NONCE crypto_aead_xchacha20poly1305_ietf_NPUBBYTES
#define TAG crypto_aead_xchacha20poly1305_ietf_ABYTES
#define ENVELOPE (NONCE + 1U + TAG) /* An item is: nonce | encrypted version and body | tag. */
#define SIGNATURE crypto_sign_BYTES
#define V4_BYTES 6U
#define ENDPOINT_BYTES (1U + 2U * V4_BYTES + GN_ADDR_WIRE_MAX)
#define CANDIDATES_BYTES 185U /* Enough for four IPv6 addresses and two IPv6 relays. */
#define RECORD_SIGNED (GN_ID_BYTES + 8U + 1U + ENDPOINT_BYTES + 1U + CANDIDATES_BYTES)
#define REQUEST_SIGNED (GN_ID_BYTES + GN_PUNCH_SECRET + ENDPOINT_BYTES)
#define DIGEST 32U

static_assert(GN_MEETING_RECORD_BYTES == ENVELOPE + RECORD_SIGNED + SIGNATURE, "size of a record");
static_assert(GN_MEETING_REQUEST_BYTES == 32U + REQUEST_SIGNED + SIGNATURE + TAG, "size of a request");
static_assert(GN_MEETING_MAILBOX_BYTES == ENVELOPE + GN_MEETING_MAILBOX_REQUESTS * (8U + GN_MEETING_REQUEST_BYTES),
              "size of a mailbox");
static_assert(GN_MEETING_MEMBER_LIST_BYTES == ENVELOPE + GN_MEETING_MEMBER_LIST_MAX * (8U + GN_ID_BYTES),
              "size of a member list");

/* Bits of an endpoint's first byte. */
enum { PORTS_VARY = 1, MAY_SEARCH = 2, SEEKS_RELAY = 4, WILL_REPEAT = 8, IS_MIXED = 16 };

/* Computes BLAKE2b of the label with its terminating zero, followed by `a` and `b`. */
static void hash_labelled(uint8_t *out, size_t len, const char *label, struct gn_slice a, struct gn_slice b)
{
    crypto_generichash_state state;

    (void)crypto_generichash_init(&state, NULL, 0, len);
    (void)crypto_generichash_update(&state, (const uint8_t *)label, strlen(label) + 1U);
    (void)crypto_generichash_update(&state, a.data, a.len);
    (void)crypto_generichash_update(&state, b.data, b.len);
    (void)crypto_generichash_final(&state, out, len);
}

void gn_meeting_derive_keys(struct gn_meeting_keys *out, enum gn_meeting_kind kind, const uint8_t net_id[16],
                            const struct gn_id *topic, uint64_t day)
{
    static const char *const labels[] = {"ghostnet/1 mainline record", "ghostnet/1 mainline mailbox",
                                         "ghostnet/1 mainline roster"};
    uint8_t tail[GN_ID_BYTES + 8U], both[sizeof out->seed + sizeof out->cipher];

    memcpy(tail, topic->b, GN_ID_BYTES);
    gn_store_u64(tail + GN_ID_BYTES, day);
    hash_labelled(both, sizeof both, labels[kind], gn_slice_of(net_id, 16), gn_slice_of(tail, sizeof tail));
    memcpy(out->seed, both, sizeof out->seed);
    memcpy(out->cipher, both + sizeof out->seed, sizeof out->cipher);
}

struct gn_id gn_meeting_alias(const struct gn_id *topic)
{
    struct gn_id alias = {{0}};

    memcpy(alias.b, topic->b, GN_ID_BYTES / 2U);
    return alias;
}

struct gn_id gn_meeting_wakeup_topic(const struct gn_id *topic, unsigned families)
{
    const uint8_t byte = (uint8_t)families;
    struct gn_id out;

    hash_labelled(out.b, GN_ID_BYTES, "ghostnet/1 mainline wake-up", gn_slice_of(topic->b, GN_ID_BYTES),
                  gn_slice_of(&byte, 1));
    return out;
}

bool gn_meeting_is_recent(gn_wall_s time, gn_wall_s wall)
{
    return (time > wall ? time - wall : wall - time) <= GN_MEETING_SKEW_S;
}

/* ---- The encryption of an item ---- */

/* Zeroes the item, and points `w` to its body. */
static void begin_item(struct gn_writer *w, uint8_t *item, size_t len)
{
    memset(item, 0, len);
    item[NONCE] = VERSION;
    gn_writer_init(w, item + NONCE + 1U, len - ENVELOPE);
}

static void encrypt_item(uint8_t *item, size_t len, const struct gn_meeting_keys *keys, struct gn_rng *rng)
{
    gn_rng_bytes(rng, item, NONCE);
    (void)crypto_aead_xchacha20poly1305_ietf_encrypt(item + NONCE, NULL, item + NONCE, len - NONCE - TAG, NULL, 0, NULL,
                                                     item, keys->cipher);
}

/* Decrypts an item that must have `len` bytes into `plain`, and points `r` to its body. */
static enum gn_err decrypt_item(struct gn_reader *r, uint8_t *plain, size_t len, struct gn_slice item,
                                const struct gn_meeting_keys *keys)
{
    if (item.len != len || crypto_aead_xchacha20poly1305_ietf_decrypt(plain, NULL, NULL, item.data + NONCE, len - NONCE,
                                                                      NULL, 0, item.data, keys->cipher) != 0)
        return GN_E_MALFORMED;
    gn_reader_init(r, gn_slice_of(plain + 1, len - ENVELOPE));
    return plain[0] == VERSION ? GN_OK : GN_E_VERSION;
}

/* ---- Endpoints ---- */

static void write_fixed_addr(struct gn_writer *w, const struct gn_addr *addr, size_t len)
{
    uint8_t wire[GN_ADDR_WIRE_MAX];

    if (gn_addr_to_wire(wire, addr) == len)
        gn_writer_bytes(w, wire, len);
    else
        gn_writer_zeros(w, len);
}

static struct gn_addr read_fixed_addr(struct gn_reader *r, size_t len, bool is_private)
{
    const struct gn_slice wire = gn_reader_take(r, len);
    struct gn_addr addr;

    if (gn_addr_from_wire(&addr, wire.data, wire.len) || addr.family != (len == V4_BYTES ? GN_ADDR_V4 : GN_ADDR_V6) ||
        !gn_addr_is_usable(&addr) || gn_addr_is_loopback(&addr) || gn_addr_is_private(&addr) != is_private)
        return (struct gn_addr){.family = GN_ADDR_NONE};
    return addr;
}

static void write_endpoint(struct gn_writer *w, const struct gn_meeting_endpoint *e, unsigned flags)
{
    flags |= e->is_mixed ? IS_MIXED : 0U;
    gn_writer_u8(w, (uint8_t)(flags | (e->ports_vary ? PORTS_VARY : 0U) | (e->may_search ? MAY_SEARCH : 0U)));
    write_fixed_addr(w, &e->v4, V4_BYTES);
    write_fixed_addr(w, &e->v6, GN_ADDR_WIRE_MAX);
    write_fixed_addr(w, e->second.family != GN_ADDR_NONE ? &e->second : &e->lan, V4_BYTES);
}

/* Returns the byte of flags. */
static unsigned read_endpoint(struct gn_reader *r, struct gn_meeting_endpoint *out)
{
    const unsigned flags = gn_reader_u8(r);

    out->ports_vary = (flags & PORTS_VARY) != 0;
    out->may_search = (flags & MAY_SEARCH) != 0;
    out->v4 = read_fixed_addr(r, V4_BYTES, false);
    out->v6 = read_fixed_addr(r, GN_ADDR_WIRE_MAX, false);
    struct gn_reader same_field = *r;

    out->second = read_fixed_addr(&same_field, V4_BYTES, false);
    out->is_mixed = (flags & IS_MIXED) != 0 && out->second.family != GN_ADDR_NONE;
    out->lan = read_fixed_addr(r, V4_BYTES, true);
    return flags;
}

bool gn_meeting_endpoint_eq(const struct gn_meeting_endpoint *a, const struct gn_meeting_endpoint *b)
{
    return gn_addr_eq(&a->v4, &b->v4) && gn_addr_eq(&a->v6, &b->v6) && gn_addr_eq(&a->lan, &b->lan) &&
           gn_addr_eq(&a->second, &b->second) && a->ports_vary == b->ports_vary && a->is_mixed == b->is_mixed &&
           a->may_search == b->may_search;
}

unsigned gn_meeting_endpoint_families(const struct gn_meeting_endpoint *e)
{
    return (e->v4.family != GN_ADDR_NONE ? GN_MEETING_IPV4 : 0U) |
           (e->v6.family != GN_ADDR_NONE ? GN_MEETING_IPV6 : 0U);
}

bool gn_meeting_endpoint_is_public(const struct gn_meeting_endpoint *e)
{
    return gn_meeting_endpoint_families(e) != 0;
}

/* ---- Records ---- */

/* Copies the public addresses and relays that fit into a record. */
static void select_candidates(struct gn_nat_candidates *out, const struct gn_nat_candidates *all)
{
    memset(out, 0, sizeof *out);
    for (size_t i = 0; i < all->addrs_len && out->addrs_len < GN_MEETING_ADDRS_MAX; i++)
        if (!gn_addr_is_private(&all->addrs[i]))
            out->addrs[out->addrs_len++] = all->addrs[i];
    for (size_t i = 0; i < all->relays_len && out->relays_len < GN_MEETING_RELAYS_MAX; i++)
        if (!gn_addr_is_private(&all->relays[i].addr))
            out->relays[out->relays_len++] = all->relays[i];
}

static void write_record(struct gn_writer *w, const struct gn_meeting_record *record, gn_wall_s expires)
{
    uint8_t bytes[GN_NAT_CANDIDATES_BYTES_MAX] = {0};
    struct gn_nat_candidates selected;

    select_candidates(&selected, &record->candidates);
    const size_t len = gn_nat_candidates_encode(bytes, &selected);

    GN_CHECK(len <= CANDIDATES_BYTES);
    gn_writer_bytes(w, record->id.b, GN_ID_BYTES);
    gn_writer_u64(w, expires);
    gn_writer_u8(w, record->poll_s);
    write_endpoint(w, &record->endpoint, record->seeks_relay ? SEEKS_RELAY : 0U);
    gn_writer_u8(w, (uint8_t)len);
    gn_writer_bytes(w, bytes, CANDIDATES_BYTES);
}

bool gn_meeting_record_eq(const struct gn_meeting_record *a, const struct gn_meeting_record *b)
{
    uint8_t bytes[2][RECORD_SIGNED];
    struct gn_writer w;

    for (size_t i = 0; i < 2; i++) {
        gn_writer_init(&w, bytes[i], RECORD_SIGNED);
        write_record(&w, i == 0 ? a : b, 0);
    }
    return memcmp(bytes[0], bytes[1], RECORD_SIGNED) == 0;
}

/* The signature covers the item's key, so that a record cannot be moved to another topic, network or day. */
static void digest_record(uint8_t out[DIGEST], const uint8_t *body, const struct gn_meeting_keys *keys)
{
    hash_labelled(out, DIGEST, "ghostnet/1 mainline record signature", gn_slice_of(keys->seed, sizeof keys->seed),
                  gn_slice_of(body, RECORD_SIGNED));
}

void gn_meeting_record_encode(uint8_t out[GN_MEETING_RECORD_BYTES], const struct gn_meeting_record *record,
                              const struct gn_meeting_keys *keys, const struct gn_meeting_identity *self,
                              struct gn_rng *rng)
{
    uint8_t digest[DIGEST];
    struct gn_writer w;

    begin_item(&w, out, GN_MEETING_RECORD_BYTES);
    write_record(&w, record, record->expires);
    digest_record(digest, w.data, keys);
    (void)crypto_sign_detached(w.data + RECORD_SIGNED, NULL, digest, sizeof digest, self->secret);
    encrypt_item(out, GN_MEETING_RECORD_BYTES, keys, rng);
}

enum gn_err gn_meeting_record_decode(struct gn_meeting_record *out, struct gn_slice item,
                                     const struct gn_meeting_keys *keys)
{
    uint8_t plain[GN_MEETING_RECORD_BYTES], digest[DIGEST];
    struct gn_nat_candidates all;
    struct gn_reader r;
    const enum gn_err err = decrypt_item(&r, plain, sizeof plain, item, keys);

    memset(out, 0, sizeof *out);
    if (err)
        return err;
    gn_reader_copy(&r, out->id.b, GN_ID_BYTES);
    out->expires = gn_reader_u64(&r);
    out->poll_s = gn_reader_u8(&r);
    out->seeks_relay = (read_endpoint(&r, &out->endpoint) & SEEKS_RELAY) != 0;
    const size_t len = gn_reader_u8(&r);

    if (len > CANDIDATES_BYTES || gn_nat_candidates_decode(&all, gn_reader_take(&r, len)))
        return GN_E_MALFORMED;
    select_candidates(&out->candidates, &all);
    digest_record(digest, r.data, keys);
    return crypto_sign_verify_detached(r.data + RECORD_SIGNED, digest, sizeof digest, out->id.b) == 0 ? GN_OK
                                                                                                      : GN_E_MALFORMED;
}

/* ---- Requests ---- */

static const uint8_t zero_nonce[NONCE]; /* Each request has a key of its own. */

/* Derives the key of a request from an X25519 agreement. Returns false if `public_key` has a low order. */
static bool derive_request_key(uint8_t out[DIGEST], const uint8_t secret[32], const uint8_t public_key[32],
                               const uint8_t ephemeral[32])
{
    uint8_t shared[32] = {0};
    const bool valid = crypto_scalarmult(shared, secret, public_key) == 0;

    hash_labelled(out, DIGEST, "ghostnet/1 mainline request", gn_slice_of(shared, 32), gn_slice_of(ephemeral, 32));
    sodium_memzero(shared, sizeof shared);
    return valid;
}

/* The signature covers the host and the time, so that a request cannot be replayed elsewhere or later. */
static void digest_request(uint8_t out[DIGEST], const uint8_t *body, const struct gn_id *host, gn_wall_s time)
{
    uint8_t head[GN_ID_BYTES + 8U];

    memcpy(head, host->b, GN_ID_BYTES);
    gn_store_u64(head + GN_ID_BYTES, time);
    hash_labelled(out, DIGEST, "ghostnet/1 mainline request signature", gn_slice_of(head, sizeof head),
                  gn_slice_of(body, REQUEST_SIGNED));
}

enum gn_err gn_meeting_request_seal(struct gn_meeting_sealed *out, const struct gn_meeting_request *request,
                                    const struct gn_id *host, const struct gn_meeting_identity *self,
                                    struct gn_rng *rng)
{
    uint8_t plain[REQUEST_SIGNED + SIGNATURE], digest[DIGEST], secret[32], host_key[32], key[DIGEST];
    struct gn_writer w;

    gn_rng_bytes(rng, secret, sizeof secret);
    const bool valid = crypto_sign_ed25519_pk_to_curve25519(host_key, host->b) == 0 &&
                       crypto_scalarmult_base(out->bytes, secret) == 0 &&
                       derive_request_key(key, secret, host_key, out->bytes);

    sodium_memzero(secret, sizeof secret);
    if (!valid)
        return GN_E_INVALID;
    gn_writer_init(&w, plain, sizeof plain);
    gn_writer_bytes(&w, request->caller.b, GN_ID_BYTES);
    gn_writer_bytes(&w, request->secret, sizeof request->secret);
    write_endpoint(&w, &request->endpoint, request->will_repeat ? WILL_REPEAT : 0U);
    digest_request(digest, plain, host, out->time);
    (void)crypto_sign_detached(plain + REQUEST_SIGNED, NULL, digest, sizeof digest, self->secret);
    (void)crypto_aead_xchacha20poly1305_ietf_encrypt(out->bytes + 32, NULL, plain, sizeof plain, NULL, 0, NULL,
                                                     zero_nonce, key);
    return GN_OK;
}

enum gn_err gn_meeting_request_open(struct gn_meeting_request *out, const struct gn_meeting_sealed *sealed,
                                    const struct gn_meeting_identity *self)
{
    uint8_t plain[REQUEST_SIGNED + SIGNATURE], digest[DIGEST], secret[32], key[DIGEST];
    struct gn_reader r;

    memset(out, 0, sizeof *out);
    (void)crypto_sign_ed25519_sk_to_curve25519(secret, self->secret);
    const bool valid = derive_request_key(key, secret, sealed->bytes, sealed->bytes);

    sodium_memzero(secret, sizeof secret);
    if (!valid || crypto_aead_xchacha20poly1305_ietf_decrypt(plain, NULL, NULL, sealed->bytes + 32, sizeof plain + TAG,
                                                             NULL, 0, zero_nonce, key) != 0)
        return GN_E_MALFORMED;
    gn_reader_init(&r, gn_slice_of(plain, sizeof plain));
    gn_reader_copy(&r, out->caller.b, GN_ID_BYTES);
    gn_reader_copy(&r, out->secret, sizeof out->secret);
    out->will_repeat = (read_endpoint(&r, &out->endpoint) & WILL_REPEAT) != 0;
    digest_request(digest, plain, &self->id, sealed->time);
    return crypto_sign_verify_detached(plain + REQUEST_SIGNED, digest, sizeof digest, out->caller.b) == 0
               ? GN_OK
               : GN_E_MALFORMED;
}

/* ---- Mailboxes ---- */

void gn_meeting_mailbox_add(struct gn_meeting_mailbox *box, const struct gn_meeting_sealed *request)
{
    size_t at = 0;

    for (size_t i = 0; i < box->len; i++) {
        if (memcmp(box->requests[i].bytes, request->bytes, sizeof request->bytes) == 0)
            return;
        at += box->requests[i].time > request->time;
    }
    if (at == GN_MEETING_MAILBOX_REQUESTS)
        return;
    box->len += box->len < GN_MEETING_MAILBOX_REQUESTS;
    for (size_t i = box->len - 1U; i > at; i--)
        box->requests[i] = box->requests[i - 1U];
    box->requests[at] = *request;
}

void gn_meeting_mailbox_encode(uint8_t out[GN_MEETING_MAILBOX_BYTES], const struct gn_meeting_mailbox *box,
                               const struct gn_meeting_keys *keys, struct gn_rng *rng)
{
    struct gn_writer w;

    begin_item(&w, out, GN_MEETING_MAILBOX_BYTES);
    for (size_t i = 0; i < box->len; i++) {
        gn_writer_u64(&w, box->requests[i].time);
        gn_writer_bytes(&w, box->requests[i].bytes, GN_MEETING_REQUEST_BYTES);
    }
    encrypt_item(out, GN_MEETING_MAILBOX_BYTES, keys, rng);
}

enum gn_err gn_meeting_mailbox_decode(struct gn_meeting_mailbox *out, struct gn_slice item,
                                      const struct gn_meeting_keys *keys)
{
    uint8_t plain[GN_MEETING_MAILBOX_BYTES];
    struct gn_reader r;
    const enum gn_err err = decrypt_item(&r, plain, sizeof plain, item, keys);

    out->len = 0;
    for (size_t i = 0; !err && i < GN_MEETING_MAILBOX_REQUESTS; i++) {
        struct gn_meeting_sealed request = {.time = gn_reader_u64(&r)};
        gn_reader_copy(&r, request.bytes, sizeof request.bytes);
        if (request.time != 0)
            gn_meeting_mailbox_add(out, &request);
    }
    return err;
}

/* ---- Member lists ---- */

void gn_meeting_member_list_add(struct gn_meeting_member_list *member_list, const struct gn_meeting_member *member)
{
    size_t at = 0;

    while (at < member_list->len && !gn_id_eq(&member_list->members[at].id, &member->id))
        at++;
    if (at == GN_MEETING_MEMBER_LIST_MAX)
        at--;
    if (at < member_list->len && member_list->members[at].time >= member->time)
        return;
    member_list->len += at == member_list->len;
    for (; at > 0 && member_list->members[at - 1U].time < member->time; at--)
        member_list->members[at] = member_list->members[at - 1U];
    member_list->members[at] = *member;
}

void gn_meeting_member_list_encode(uint8_t out[GN_MEETING_MEMBER_LIST_BYTES],
                                   const struct gn_meeting_member_list *member_list, const struct gn_meeting_keys *keys,
                                   struct gn_rng *rng)
{
    struct gn_writer w;

    begin_item(&w, out, GN_MEETING_MEMBER_LIST_BYTES);
    for (size_t i = 0; i < member_list->len; i++) {
        gn_writer_u64(&w, member_list->members[i].time);
        gn_writer_bytes(&w, member_list->members[i].id.b, GN_ID_BYTES);
    }
    encrypt_item(out, GN_MEETING_MEMBER_LIST_BYTES, keys, rng);
}

enum gn_err gn_meeting_member_list_decode(struct gn_meeting_member_list *out, struct gn_slice item,
                                          const struct gn_meeting_keys *keys)
{
    uint8_t plain[GN_MEETING_MEMBER_LIST_BYTES];
    struct gn_reader r;
    const enum gn_err err = decrypt_item(&r, plain, sizeof plain, item, keys);

    out->len = 0;
    for (size_t i = 0; !err && i < GN_MEETING_MEMBER_LIST_MAX; i++) {
        struct gn_meeting_member member = {.time = gn_reader_u64(&r)};
        gn_reader_copy(&r, member.id.b, GN_ID_BYTES);
        if (member.time != 0)
            gn_meeting_member_list_add(out, &member);
    }
    return err;
}
