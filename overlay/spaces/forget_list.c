/* overlay/spaces/forget_list.c - reads, verifies and extends the list of forgotten members. */
#include "overlay/spaces/forget_list.h"

#include <string.h>

#include "base/check.h"
#include "base/hash.h"
#include "base/minmax.h"
#include "base/time.h"

#define LIST_FORMAT 1U
#define LIST_HEADER GN_KV_FORGET_LIST_BYTES(0)
#define LIST_LABEL "ghostnet/1 -"
#define LIST_MESSAGE (sizeof LIST_LABEL - 1U + GN_ID_BYTES)

size_t gn_kv_forget_list_len(struct gn_slice list)
{
    if (list.len < LIST_HEADER || list.data[0] != LIST_FORMAT)
        return 0;
    const size_t len = (list.len - LIST_HEADER) / (GN_ID_BYTES + 8U);
    return len <= GN_KV_FORGET_LIST_MAX && list.len == GN_KV_FORGET_LIST_BYTES(len) ? len : 0;
}

struct gn_kv_forgotten gn_kv_forget_list_at(struct gn_slice list, size_t i)
{
    GN_CHECK(i < gn_kv_forget_list_len(list));
    const uint8_t *bytes = list.data + GN_KV_FORGET_LIST_BYTES(i);
    struct gn_kv_forgotten item = {.at_ms = gn_load_u64(bytes + GN_ID_BYTES)};
    memcpy(item.member.b, bytes, GN_ID_BYTES);
    return item;
}

uint64_t gn_kv_forget_list_date(struct gn_slice list)
{
    return gn_kv_forget_list_len(list) > 0 ? gn_kv_forget_list_at(list, 0).at_ms : 0;
}

static struct gn_slice encode_list_message(uint8_t out[LIST_MESSAGE], struct gn_slice list)
{
    struct gn_id hash;
    gn_hash_256(&hash, gn_slice_of(list.data + LIST_HEADER, list.len - LIST_HEADER));
    memcpy(out, LIST_LABEL, sizeof LIST_LABEL - 1U);
    memcpy(out + sizeof LIST_LABEL - 1U, hash.b, GN_ID_BYTES);
    return gn_slice_of(out, LIST_MESSAGE);
}

bool gn_kv_forget_list_verify(struct gn_slice list, const struct gn_id *space, const struct gn_crypto *crypto)
{
    uint8_t message[LIST_MESSAGE];
    return gn_kv_forget_list_len(list) > 0 &&
           crypto->verify(crypto->ctx, list.data + 1, encode_list_message(message, list), space);
}

struct gn_slice gn_kv_forget_list_add(uint8_t *out, struct gn_slice list, struct gn_kv_forgotten item,
                                      const struct gn_crypto *crypto)
{
    uint8_t message[LIST_MESSAGE];
    const size_t kept = (size_t)gn_min(gn_kv_forget_list_len(list), GN_KV_FORGET_LIST_MAX - 1U);
    const struct gn_slice next = gn_slice_of(out, GN_KV_FORGET_LIST_BYTES(kept + 1U));
    out[0] = LIST_FORMAT;
    memcpy(out + LIST_HEADER, item.member.b, GN_ID_BYTES);
    gn_store_u64(out + LIST_HEADER + GN_ID_BYTES,
                 gn_time_max(item.at_ms, gn_time_add(gn_kv_forget_list_date(list), 1)));
    if (kept > 0)
        memcpy(out + GN_KV_FORGET_LIST_BYTES(1), list.data + LIST_HEADER, GN_KV_FORGET_LIST_BYTES(kept) - LIST_HEADER);
    crypto->sign(crypto->ctx, out + 1, encode_list_message(message, next));
    return next;
}
