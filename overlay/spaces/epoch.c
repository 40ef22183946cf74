/* overlay/spaces/epoch.c - encodes, verifies and merges the records of rekeys. */
#include "overlay/spaces/epoch.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/hash.h"

#define FORMAT 1U
#define FORMAT_LARGE 2U
#define FORMAT_LONG 3U
#define SMALL_BOXES_MAX (GN_KV_EPOCH_SMALL_MAX + 1U)
#define SMALL_SUPERSEDED_MAX 1023U
#define SIG 64U
#define UNSIGNED_HEADER (GN_KV_EPOCH_HEADER - SIG)
#define MESSAGE (12U + 2U * GN_ID_BYTES)

static const struct {
    size_t size, max;
} shapes[GN_KV_EPOCH_LISTS] = {
    [GN_KV_EPOCH_TAGS] = {GN_KV_EPOCH_DIGEST, GN_KV_EPOCH_MEMBERS_MAX + 1U},
    [GN_KV_EPOCH_BOXES] = {GN_ID_BYTES + GN_KV_EPOCH_SEALED, GN_KV_EPOCH_MEMBERS_MAX + 1U},
    [GN_KV_EPOCH_SUPERSEDED] = {GN_ID_BYTES, 16383},
    [GN_KV_EPOCH_OLD_KEYS] = {32, 16},
    [GN_KV_EPOCH_RETIRED] = {GN_ID_BYTES, 256},
    [GN_KV_EPOCH_SUCCESSORS] = {GN_ID_BYTES + GN_KV_EPOCH_SEALED + GN_KV_EPOCH_GRANT, 256},
    [GN_KV_EPOCH_DIGESTS] = {GN_KV_EPOCH_DIGEST, 16000000},
};

size_t gn_kv_epoch_item_size(enum gn_kv_epoch_list list)
{
    return shapes[list].size;
}

size_t gn_kv_epoch_items_max(enum gn_kv_epoch_list list)
{
    return shapes[list].max;
}

/* ---- One record ---- */

uint8_t gn_kv_epoch_format(const struct gn_slice lists[GN_KV_EPOCH_LISTS])
{
    if (lists[GN_KV_EPOCH_DIGESTS].len / GN_KV_EPOCH_DIGEST > GN_KV_EPOCH_SHORT_MAX)
        return FORMAT_LONG;
    const bool is_large =
        lists[GN_KV_EPOCH_BOXES].len > SMALL_BOXES_MAX * shapes[GN_KV_EPOCH_BOXES].size ||
        lists[GN_KV_EPOCH_SUPERSEDED].len > SMALL_SUPERSEDED_MAX * shapes[GN_KV_EPOCH_SUPERSEDED].size;
    return is_large ? FORMAT_LARGE : FORMAT;
}

static void encode_epoch_message(uint8_t out[MESSAGE], const struct gn_id *space, const struct gn_id *id)
{
    struct gn_writer w;
    gn_writer_init(&w, out, MESSAGE);
    gn_writer_bytes(&w, "ghostnet/1 E", 12);
    gn_writer_bytes(&w, space->b, GN_ID_BYTES);
    gn_writer_bytes(&w, id->b, GN_ID_BYTES);
}

enum gn_err gn_kv_epoch_decode_header(struct gn_kv_epoch *out, const uint8_t header[GN_KV_EPOCH_HEADER],
                                      const struct gn_id *space, const struct gn_crypto *crypto)
{
    struct gn_reader r;
    uint8_t message[MESSAGE];
    size_t body_max = 0;
    memset(out, 0, sizeof *out);
    gn_reader_init(&r, gn_slice_of(header, UNSIGNED_HEADER));
    const uint8_t format = gn_reader_u8(&r);
    if (format < FORMAT || format > FORMAT_LONG)
        return GN_E_VERSION;
    out->number = gn_reader_u32(&r);
    out->time = gn_reader_u64(&r);
    out->notice_len = gn_reader_u32(&r);
    const size_t body_len = gn_reader_u32(&r);
    gn_reader_copy(&r, out->secret_hash.b, GN_ID_BYTES);
    gn_reader_copy(&r, out->notice_hash.b, GN_ID_BYTES);
    gn_reader_copy(&r, out->body_hash.b, GN_ID_BYTES);
    for (size_t i = 0; i < GN_KV_EPOCH_LISTS; i++)
        body_max += 4U + shapes[i].size * shapes[i].max;
    if (out->number == 0 || out->number == UINT32_MAX || out->notice_len < 4U || out->notice_len > body_len ||
        body_len > body_max)
        return GN_E_MALFORMED;
    out->len = GN_KV_EPOCH_HEADER + body_len;
    gn_hash_256(&out->id, gn_slice_of(header, UNSIGNED_HEADER));
    encode_epoch_message(message, space, &out->id);
    return crypto->verify(crypto->ctx, header + UNSIGNED_HEADER, gn_slice_of(message, MESSAGE), space) ? GN_OK
                                                                                                       : GN_E_AUTH;
}

enum gn_err gn_kv_epoch_decode_body(struct gn_kv_epoch *e, uint8_t *bytes)
{
    const struct gn_slice body = gn_slice_of(bytes + GN_KV_EPOCH_HEADER, e->len - GN_KV_EPOCH_HEADER);
    struct gn_reader r;
    struct gn_id hash;
    e->bytes = bytes;
    gn_hash_256(&hash, body);
    if (!gn_id_eq(&hash, &e->body_hash))
        return GN_E_AUTH;
    gn_reader_init(&r, body);
    for (size_t i = 0; i < GN_KV_EPOCH_LISTS; i++) {
        const size_t count = gn_reader_u32(&r);
        if (count > shapes[i].max)
            return GN_E_MALFORMED;
        e->lists[i] = gn_reader_take(&r, count * shapes[i].size);
    }
    return r.failed || gn_reader_left(&r) > 0 || e->lists[GN_KV_EPOCH_OLD_KEYS].len == 0 ? GN_E_MALFORMED : GN_OK;
}

size_t gn_kv_epoch_size(const struct gn_slice lists[GN_KV_EPOCH_LISTS])
{
    size_t len = GN_KV_EPOCH_HEADER;
    for (size_t i = 0; i < GN_KV_EPOCH_LISTS; i++)
        len += 4U + lists[i].len;
    return len;
}

void gn_kv_epoch_encode(uint8_t *out, const struct gn_kv_epoch *e, const struct gn_id *space,
                        const struct gn_crypto *owner)
{
    struct gn_writer body, w;
    struct gn_id hash;
    uint8_t message[MESSAGE];
    gn_writer_init(&body, out + GN_KV_EPOCH_HEADER, gn_kv_epoch_size(e->lists) - GN_KV_EPOCH_HEADER);
    for (size_t i = 0; i < GN_KV_EPOCH_LISTS; i++) {
        gn_writer_u32(&body, (uint32_t)(e->lists[i].len / shapes[i].size));
        gn_writer_bytes(&body, e->lists[i].data, e->lists[i].len);
    }
    gn_writer_init(&w, out, UNSIGNED_HEADER);
    gn_writer_u8(&w, gn_kv_epoch_format(e->lists));
    gn_writer_u32(&w, e->number);
    gn_writer_u64(&w, e->time);
    const size_t notice_len = 4U + e->lists[GN_KV_EPOCH_TAGS].len;
    gn_writer_u32(&w, (uint32_t)notice_len);
    gn_writer_u32(&w, (uint32_t)body.len);
    gn_kv_epoch_hash_secret(&hash, e->secret);
    gn_writer_bytes(&w, hash.b, GN_ID_BYTES);
    gn_hash_256(&hash, gn_slice_of(body.data, notice_len));
    gn_writer_bytes(&w, hash.b, GN_ID_BYTES);
    gn_hash_256(&hash, gn_slice_of(body.data, body.len));
    gn_writer_bytes(&w, hash.b, GN_ID_BYTES);
    GN_CHECK(!body.overflow && w.len == UNSIGNED_HEADER);
    gn_hash_256(&hash, gn_slice_of(out, UNSIGNED_HEADER));
    encode_epoch_message(message, space, &hash);
    owner->sign(owner->ctx, out + UNSIGNED_HEADER, gn_slice_of(message, MESSAGE));
}

void gn_kv_epoch_hash_secret(struct gn_id *out, const uint8_t secret[32])
{
    const struct gn_slice label = gn_slice_str("ghostnet/1 C");
    gn_hash_pieces(out->b, GN_ID_BYTES, secret, 32, &label, 1);
}

void gn_kv_epoch_tag(uint8_t out[GN_KV_EPOCH_DIGEST], const struct gn_id *secret_hash, const struct gn_id *node)
{
    uint8_t hash[16];
    const struct gn_slice pieces[] = {gn_slice_of(secret_hash->b, GN_ID_BYTES), gn_slice_of(node->b, GN_ID_BYTES)};
    gn_hash_pieces(hash, sizeof hash, NULL, 0, pieces, GN_ARRAY_LEN(pieces));
    memcpy(out, hash, GN_KV_EPOCH_DIGEST);
}

void gn_kv_epoch_removal_mark(struct gn_id *out, const struct gn_id *node, const struct gn_id *subject)
{
    const struct gn_slice pieces[] = {gn_slice_str("ghostnet/1 X"), gn_slice_of(node->b, GN_ID_BYTES),
                                      subject ? gn_slice_of(subject->b, GN_ID_BYTES) : gn_slice_str("")};
    gn_hash_pieces(out->b, GN_ID_BYTES, NULL, 0, pieces, GN_ARRAY_LEN(pieces));
}

bool gn_kv_epoch_leaves_out(const struct gn_kv_epoch *e, const uint8_t *notice, const struct gn_id *node)
{
    uint8_t tag[GN_KV_EPOCH_DIGEST];
    struct gn_id hash;
    gn_hash_256(&hash, gn_slice_of(notice, e->notice_len));
    gn_kv_epoch_tag(tag, &e->secret_hash, node);
    for (size_t at = 4; at + sizeof tag <= e->notice_len; at += sizeof tag)
        if (memcmp(notice + at, tag, sizeof tag) == 0)
            return false;
    return gn_id_eq(&hash, &e->notice_hash);
}

void gn_kv_epoch_mask_seed(uint8_t seed[32], const uint8_t secret[32], const struct gn_id *retired)
{
    uint8_t mask[32];
    const struct gn_slice pieces[] = {gn_slice_str("ghostnet/1 M"), gn_slice_of(retired->b, GN_ID_BYTES)};
    gn_hash_pieces(mask, sizeof mask, secret, 32, pieces, GN_ARRAY_LEN(pieces));
    for (size_t i = 0; i < sizeof mask; i++)
        seed[i] ^= mask[i];
}

/* The hash of the secret serves as a salt, so that a writer cannot prepare two entries with the same digest. */
void gn_kv_epoch_digest(uint8_t out[GN_KV_EPOCH_DIGEST], const struct gn_id *secret_hash, const struct gn_kv_entry *e)
{
    uint8_t hash[16];
    const struct gn_slice pieces[] = {gn_slice_of(secret_hash->b, GN_ID_BYTES), e->bytes};
    gn_hash_pieces(hash, sizeof hash, NULL, 0, pieces, GN_ARRAY_LEN(pieces));
    memcpy(out, hash, GN_KV_EPOCH_DIGEST);
}

const uint8_t *gn_kv_epoch_find(const struct gn_kv_epoch *e, enum gn_kv_epoch_list list, const uint8_t key[32])
{
    GN_CHECK(shapes[list].size >= 32U);
    for (size_t at = 0; at < e->lists[list].len; at += shapes[list].size)
        if (memcmp(e->lists[list].data + at, key, 32) == 0)
            return e->lists[list].data + at;
    return NULL;
}

static int compare_digests(const void *a, const void *b)
{
    return memcmp(a, b, GN_KV_EPOCH_DIGEST);
}

static bool lists_entry(const struct gn_kv_epoch *epoch, const struct gn_kv_entry *e)
{
    const struct gn_slice list = epoch->lists[GN_KV_EPOCH_DIGESTS];
    uint8_t digest[GN_KV_EPOCH_DIGEST];
    gn_kv_epoch_digest(digest, &epoch->secret_hash, e);
    return list.len > 0 && bsearch(digest, list.data, list.len / sizeof digest, sizeof digest, compare_digests);
}

/* ---- The set of records ---- */

const uint8_t *gn_kv_epochs_find(const struct gn_kv_epochs *set, enum gn_kv_epoch_list list, const uint8_t key[32])
{
    const uint8_t *item = NULL;
    for (size_t i = 0; set && i < set->len && !item; i++)
        item = gn_kv_epoch_find(&set->items[i], list, key);
    return item;
}

bool gn_kv_epochs_covers(const struct gn_kv_epochs *set, const struct gn_id *id)
{
    for (size_t i = 0; i < set->len; i++)
        if (gn_id_eq(&set->items[i].id, id))
            return true;
    return gn_kv_epochs_find(set, GN_KV_EPOCH_SUPERSEDED, id->b) != NULL;
}

enum gn_err gn_kv_epochs_merge(struct gn_kv_epochs *out, const struct gn_kv_epochs *a, const struct gn_kv_epochs *b)
{
    out->len = 0;
    for (size_t i = 0; i < a->len + b->len; i++) {
        const struct gn_kv_epoch *e = i < a->len ? &a->items[i] : &b->items[i - a->len];
        if (gn_kv_epochs_covers(out, &e->id) || gn_kv_epochs_find(a, GN_KV_EPOCH_SUPERSEDED, e->id.b) ||
            gn_kv_epochs_find(b, GN_KV_EPOCH_SUPERSEDED, e->id.b))
            continue;
        if (out->len == GN_KV_EPOCHS_MAX)
            return GN_E_LIMIT;
        size_t at = out->len++;
        for (; at > 0 && gn_id_cmp(&out->items[at - 1U].id, &e->id) > 0; at--)
            out->items[at] = out->items[at - 1U];
        out->items[at] = *e;
    }
    return GN_OK;
}

void gn_kv_epochs_read_key(uint8_t out[32], const struct gn_kv_epoch *items, size_t len)
{
    struct gn_slice pieces[1U + GN_KV_EPOCHS_MAX] = {gn_slice_str("ghostnet/1 R")};
    GN_CHECK(len > 0 && len <= GN_KV_EPOCHS_MAX);
    for (size_t i = 0; i < len; i++)
        pieces[1U + i] = gn_slice_of(items[i].secret, sizeof items[i].secret);
    gn_hash_pieces(out, 32, NULL, 0, pieces, 1U + len);
}

uint32_t gn_kv_epochs_number(const struct gn_kv_epochs *set)
{
    uint32_t number = 0;
    for (size_t i = 0; i < set->len; i++)
        number = set->items[i].number > number ? set->items[i].number : number;
    return number;
}

static uint64_t version_of_mark(const struct gn_kv_epoch *e, const struct gn_id *mark)
{
    const struct gn_slice list = e->lists[GN_KV_EPOCH_SUPERSEDED];
    for (size_t at = 0; at < list.len; at += GN_ID_BYTES)
        if (memcmp(list.data + at, mark->b, GN_KV_EPOCH_MARK_HASH) == 0)
            return gn_load_u64(list.data + at + GN_KV_EPOCH_MARK_HASH);
    return 0;
}

uint64_t gn_kv_epochs_marked_at(const struct gn_kv_epochs *set, const struct gn_id *node, const struct gn_id *subject)
{
    struct gn_id mark;
    uint64_t version = 0;
    gn_kv_epoch_removal_mark(&mark, node, subject);
    for (size_t i = 0; set && i < set->len && version == 0; i++)
        version = version_of_mark(&set->items[i], &mark);
    return version;
}

bool gn_kv_epochs_remove(const struct gn_kv_epochs *set, const struct gn_id *node)
{
    struct gn_id mark;
    if (!set)
        return false;
    gn_kv_epoch_removal_mark(&mark, node, NULL);
    for (const struct gn_kv_epoch *e = set->items; e < set->items + set->len; e++)
        if (version_of_mark(e, &mark) != 0 && !gn_kv_epoch_find(e, GN_KV_EPOCH_BOXES, node->b))
            return true;
    return false;
}

bool gn_kv_epochs_refuse(const struct gn_kv_epochs *set, const struct gn_kv_entry *e)
{
    bool is_listed = false;
    if (!gn_kv_epochs_find(set, GN_KV_EPOCH_RETIRED, e->writer.b))
        return false;
    for (const struct gn_kv_epoch *r = set->items; r < set->items + set->len; r++) {
        if (lists_entry(r, e))
            is_listed = true;
        else if (gn_kv_version_ms(e->version) / 1000U > r->time &&
                 gn_kv_epoch_find(r, GN_KV_EPOCH_RETIRED, e->writer.b))
            return true;
    }
    return !is_listed;
}
