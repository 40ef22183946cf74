#include "transport/nat/stun/stun_client.h"

#include <string.h>

#include "base/check.h"
#include "base/delay.h"

#define FIRST_WAIT GN_MS(500)
#define TIMES 7U                   /* Maximum number of times that a request is sent (Rc in RFC 8489). */
#define LAST_WAIT FIRST_WAIT * 16U /* Time to wait for a response after the last transmission (Rm in RFC 8489). */

void gn_stun_client_init(struct gn_stun_client *c, struct gn_rng *rng)
{
    *c = (struct gn_stun_client){.rng = rng};
    for (size_t i = 0; i < GN_STUN_QUESTIONS_MAX; i++)
        c->questions[i].due = GN_TIME_NEVER;
}

enum gn_err gn_stun_client_request(struct gn_stun_client *c, const struct gn_addr *server, uint32_t change)
{
    for (size_t i = 0; i < GN_STUN_QUESTIONS_MAX; i++) {
        struct gn_stun_question *q = &c->questions[i];
        if (q->due != GN_TIME_NEVER)
            continue;
        *q = (struct gn_stun_question){.server = *server, .change = change};
        gn_rng_bytes(c->rng, q->id, sizeof q->id);
        return GN_OK;
    }
    return GN_E_FULL;
}

static void send_stun_question(struct gn_stun_question *q, struct gn_stun_event *ev, gn_time_us now)
{
    struct gn_writer w;
    gn_stun_begin(&w, ev->packet, sizeof ev->packet, GN_STUN_REQUEST, GN_STUN_BINDING, q->id);
    if (q->change)
        gn_stun_put_u32(&w, GN_STUN_CHANGE_REQUEST, q->change);
    ev->type = GN_STUN_SEND_TO;
    ev->len = gn_stun_end(&w);
    GN_CHECK(ev->len > 0);
    q->sent++;
    q->due = gn_time_add(now, q->sent == TIMES ? LAST_WAIT : gn_delay_doubled(FIRST_WAIT, q->sent - 1U, GN_TIME_NEVER));
}

void gn_stun_client_step(struct gn_stun_client *c, struct gn_stun_event *ev, gn_time_us now)
{
    *ev = (struct gn_stun_event){.type = GN_STUN_NOTHING};
    for (size_t i = 0; i < GN_STUN_QUESTIONS_MAX; i++) {
        struct gn_stun_question *q = &c->questions[i];
        if (q->due == GN_TIME_NEVER || q->due > now)
            continue;
        ev->server = q->server;
        ev->change = q->change;
        if (q->sent < TIMES) {
            send_stun_question(q, ev, now);
        } else {
            ev->type = GN_STUN_GIVEN_UP;
            q->due = GN_TIME_NEVER;
        }
        return;
    }
}

static struct gn_stun_question *find_stun_question(struct gn_stun_client *c, const struct gn_stun *m,
                                                   const struct gn_addr *from)
{
    for (size_t i = 0; i < GN_STUN_QUESTIONS_MAX; i++) {
        struct gn_stun_question *q = &c->questions[i];
        if (q->due != GN_TIME_NEVER && q->sent > 0 && memcmp(q->id, m->id, GN_STUN_ID) == 0)
            return q->change || gn_addr_eq(&q->server, from) ? q : NULL;
    }
    return NULL;
}

void gn_stun_client_receive(struct gn_stun_client *c, struct gn_stun_event *ev, const uint8_t *data, size_t len,
                            const struct gn_addr *from)
{
    struct gn_stun m;
    *ev = (struct gn_stun_event){.type = GN_STUN_NOTHING};
    if (gn_stun_read(&m, data, len) || m.method != GN_STUN_BINDING ||
        (m.class != GN_STUN_SUCCESS && m.class != GN_STUN_ERROR))
        return;
    struct gn_stun_question *q = find_stun_question(c, &m, from);
    if (!q)
        return;
    ev->error = m.class == GN_STUN_ERROR ? gn_stun_error(&m) : 0;
    if (m.class == GN_STUN_ERROR ? !ev->error
                                 : !gn_stun_find_addr(&m, &ev->mapped, GN_STUN_XOR_MAPPED_ADDRESS) &&
                                       !gn_stun_find_addr(&m, &ev->mapped, GN_STUN_MAPPED_ADDRESS))
        return; /* Ignore a malformed response, because a valid one may still arrive. */
    ev->type = GN_STUN_ANSWER;
    ev->server = q->server;
    ev->change = q->change;
    if (!gn_stun_find_addr(&m, &ev->other, GN_STUN_OTHER_ADDRESS))
        ev->other = (struct gn_addr){0};
    q->due = GN_TIME_NEVER;
}

gn_time_us gn_stun_client_deadline(const struct gn_stun_client *c)
{
    gn_time_us next = GN_TIME_NEVER;
    for (size_t i = 0; i < GN_STUN_QUESTIONS_MAX; i++)
        next = gn_time_min(next, c->questions[i].due);
    return next;
}
