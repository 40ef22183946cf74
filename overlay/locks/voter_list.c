/* overlay/locks/voter_list.c - encodes, signs and compares lists of voters. */
#include "overlay/locks/voter_list.h"

#include <string.h>

#include "base/check.h"
#include "base/hash.h"
#include "base/minmax.h"
#include "overlay/spaces/version.h"

#define VOTER_LIST_FORMAT 1U
#define VOTER_LIST_LABEL "ghostnet/1 voters"
#define SIGNED_MAX (sizeof VOTER_LIST_LABEL + GN_VOTER_LIST_BYTES_MAX)
#define YEAR_MS (UINT64_C(365) * 86400000U)

static void code_seats(struct gn_codec *x, struct gn_voter_list *list)
{
    list->generation = gn_codec_up_to(x, list->generation, UINT32_MAX);
    list->len = (size_t)gn_codec_up_to(x, list->len, GN_VOTERS_MAX);
    x->bad |= (list->generation == 0) != (list->len == 0);
    for (size_t i = 0; i < list->len; i++) {
        gn_codec_raw(x, list->seats[i].id.b, GN_ID_BYTES);
        list->seats[i].token = gn_codec_num(x, list->seats[i].token);
        x->bad |= i > 0 && gn_id_cmp(&list->seats[i - 1U].id, &list->seats[i].id) >= 0;
    }
}

static void code_signed_fields(struct gn_codec *x, struct gn_voter_list *list)
{
    x->bad |= gn_codec_num(x, VOTER_LIST_FORMAT) != VOTER_LIST_FORMAT;
    code_seats(x, list);
    list->ready = (unsigned)gn_codec_up_to(x, list->ready, (1U << list->len) - 1U);
    list->floor = gn_codec_up_to(x, list->floor, GN_KV_VERSION_MAX);
}

void gn_voter_list_code(struct gn_codec *x, struct gn_voter_list *list)
{
    code_signed_fields(x, list);
    gn_codec_raw(x, list->signature, sizeof list->signature);
}

static struct gn_slice encode_with(uint8_t out[GN_VOTER_LIST_BYTES_MAX], struct gn_voter_list list,
                                   void (*code)(struct gn_codec *, struct gn_voter_list *))
{
    struct gn_writer w;
    struct gn_codec x = {.w = &w};
    gn_writer_init(&w, out, GN_VOTER_LIST_BYTES_MAX);
    code(&x, &list);
    GN_CHECK(!w.overflow && !x.bad);
    return gn_slice_of(out, w.len);
}

struct gn_slice gn_voter_list_encode(uint8_t out[GN_VOTER_LIST_BYTES_MAX], const struct gn_voter_list *list)
{
    return encode_with(out, *list, gn_voter_list_code);
}

bool gn_voter_list_decode(struct gn_voter_list *out, struct gn_slice bytes)
{
    struct gn_reader r;
    struct gn_codec x = {.r = &r};
    gn_reader_init(&r, bytes);
    *out = (struct gn_voter_list){0};
    gn_voter_list_code(&x, out);
    return !x.bad && !r.failed && gn_reader_left(&r) == 0;
}

static struct gn_slice encode_signed_message(uint8_t out[SIGNED_MAX], const struct gn_voter_list *list)
{
    memcpy(out, VOTER_LIST_LABEL, sizeof VOTER_LIST_LABEL);
    const struct gn_slice fields = encode_with(out + sizeof VOTER_LIST_LABEL, *list, code_signed_fields);
    return gn_slice_of(out, sizeof VOTER_LIST_LABEL + fields.len);
}

void gn_voter_list_sign(struct gn_voter_list *list, const struct gn_crypto *owner)
{
    uint8_t message[SIGNED_MAX];
    owner->sign(owner->ctx, list->signature, encode_signed_message(message, list));
}

bool gn_voter_list_verify(const struct gn_voter_list *list, const struct gn_id *space, const struct gn_crypto *crypto)
{
    uint8_t message[SIGNED_MAX];
    return crypto->verify(crypto->ctx, list->signature, encode_signed_message(message, list), space);
}

struct gn_id gn_voter_list_name(const struct gn_voter_list *list)
{
    uint8_t bytes[GN_VOTER_LIST_BYTES_MAX];
    struct gn_id name;
    gn_hash_256(&name, encode_with(bytes, *list, code_seats));
    return name;
}

int gn_voter_list_cmp(const struct gn_voter_list *a, const struct gn_voter_list *b)
{
    if (a->generation != b->generation)
        return a->generation < b->generation ? -1 : 1;
    const struct gn_id name_a = gn_voter_list_name(a), name_b = gn_voter_list_name(b);
    return gn_id_cmp(&name_a, &name_b);
}

size_t gn_voter_list_find(const struct gn_voter_list *list, const struct gn_id *id)
{
    size_t i = 0;
    while (i < list->len && !gn_id_eq(&list->seats[i].id, id))
        i++;
    return i;
}

bool gn_voter_list_is_majority(const struct gn_voter_list *list, unsigned seats)
{
    GN_CHECK(seats >> list->len == 0);
    size_t count = 0;
    for (size_t i = 0; i < list->len; i++)
        count += seats >> i & 1U;
    return 2U * count > list->len;
}

uint64_t gn_voter_list_ceiling(const struct gn_voter_list *list, uint64_t wall_ms)
{
    const uint64_t ceiling = gn_max(gn_kv_version_at(wall_ms), list->floor) + gn_kv_version_at(YEAR_MS);
    return gn_min(ceiling, GN_KV_VERSION_MAX - gn_kv_version_at(YEAR_MS));
}
