#include "transport/nat/stun/stun_server.h"

#include "base/check.h"
#include "transport/nat/stun/stun.h"

#define CLIENTS_MAX 4096U /* Maximum clients in the rate limit table, which then uses 160 KiB. */

void gn_stun_server_init(struct gn_stun_server *s, const struct gn_alloc *alloc, uint64_t salt)
{
    *s = (struct gn_stun_server){0};
    gn_ratelimit_table_init(&s->asked, alloc, GN_STUN_RATE, GN_STUN_BURST, CLIENTS_MAX);
    gn_ratelimit_table_salt(&s->asked, salt);
}

void gn_stun_server_fini(struct gn_stun_server *s)
{
    gn_ratelimit_table_fini(&s->asked);
}

/* Lists the request's attributes that this server does not support, and returns their number. */
static size_t not_understood(const struct gn_stun *m, uint16_t out[GN_STUN_UNKNOWN_MAX])
{
    static const uint16_t known[] = {GN_STUN_USERNAME, GN_STUN_REALM, GN_STUN_NONCE, GN_STUN_CHANGE_REQUEST};
    uint32_t change;
    bool elsewhere = gn_stun_find_u32(m, &change, GN_STUN_CHANGE_REQUEST) &&
                     (change & (GN_STUN_CHANGE_IP | GN_STUN_CHANGE_PORT)) != 0;
    return gn_stun_unknown(m, out, known, GN_ARRAY_LEN(known) - elsewhere);
}

static void put_refusal(struct gn_writer *w, const uint16_t *types, size_t count)
{
    uint8_t list[GN_STUN_UNKNOWN_MAX * 2];
    for (size_t i = 0; i < count; i++)
        gn_store_u16(list + 2 * i, types[i]);
    gn_stun_put_error(w, 420);
    gn_stun_put(w, GN_STUN_UNKNOWN_ATTRIBUTES, list, 2 * count);
}

size_t gn_stun_server_answer(struct gn_stun_server *s, uint8_t out[GN_STUN_ANSWER_MAX], const uint8_t *data, size_t len,
                             const struct gn_addr *from, gn_time_us now)
{
    struct gn_stun question;
    struct gn_writer w;
    uint16_t types[GN_STUN_UNKNOWN_MAX];
    if (gn_stun_read(&question, data, len) || question.class != GN_STUN_REQUEST || question.method != GN_STUN_BINDING)
        return 0;
    if (!gn_ratelimit_table_take(&s->asked, gn_addr_client(from), 1, now)) {
        s->limited++;
        return 0;
    }
    size_t unknown = not_understood(&question, types);
    gn_stun_begin(&w, out, GN_STUN_ANSWER_MAX, unknown ? GN_STUN_ERROR : GN_STUN_SUCCESS, GN_STUN_BINDING, question.id);
    if (unknown)
        put_refusal(&w, types, unknown);
    else
        gn_stun_put_addr(&w, GN_STUN_XOR_MAPPED_ADDRESS, from);
    size_t answer = gn_stun_end(&w);
    GN_CHECK(answer > 0 && answer <= len + GN_STUN_GROWTH);
    s->answered++;
    return answer;
}
