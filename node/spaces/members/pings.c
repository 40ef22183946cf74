/* node/spaces/members/pings.c - the pings that are in flight. */
#include "node/spaces/members/pings.h"

#include "base/os_clock.h"

#define PINGS_MAX 8U            /* Maximum number of pings in flight. */
#define PING_TIMEOUT GN_MS(900) /* Base timeout of a ping, to which two round trips are added. */

struct ping {
    struct gn_list_node node;
    struct gn_pings *pings; /* NULL if the service was closed while the ping was in flight. */
    const struct gn_alloc *alloc;
    struct gn_contact member;
    gn_time_us at;
};

static void note_pong(struct gn_pings *s, const struct ping *p, bool answered)
{
    /* Treat a connection as stalled only if it has waited for at least three round trips. After a shorter wait, it
     * may merely be slow. */
    const gn_time_us slow_limit = gn_time_max(GN_SECONDS(1), 3U * (gn_os_clock_now() - p->at));
    const bool was_cut =
        answered && gn_links_hurry(gn_host_links(s->env->host), &p->member, gn_time_sub(p->at, slow_limit));
    s->on_result(s->owner, &p->member, answered, was_cut);
}

static void on_ping_event(void *data, const struct gn_op_event *event)
{
    struct ping *p = data;
    if (event->type != GN_OPEV_DONE)
        return;
    gn_list_remove(&p->node);
    if (p->pings)
        p->pings->len--;
    if (p->pings && (!event->err || event->err == GN_E_TIMEOUT))
        note_pong(p->pings, p, !event->err);
    gn_alloc_free(p->alloc, p);
}

void gn_pings_send(struct gn_pings *s, const struct gn_member *m)
{
    gn_op_id op = 0;
    struct ping *p = gn_alloc_zeroed(s->env->alloc, 1, sizeof *p);
    if (!p)
        return;
    *p = (struct ping){
        .pings = s, .alloc = s->env->alloc, .member = {.id = m->id, .addr = m->addr}, .at = gn_os_clock_now()};
    (void)gn_host_table_addr(s->env->host, &p->member.addr, &m->id);
    const struct gn_command command = {
        .type = GN_CMD_PING, .contact = p->member, .timeout_us = PING_TIMEOUT + 2U * m->rtt};
    if (!gn_addr_is_usable(&p->member.addr) || gn_host_command(s->env->host, &op, &command, on_ping_event, p)) {
        gn_alloc_free(s->env->alloc, p);
        return;
    }
    gn_list_push_back(&s->list, &p->node);
    s->len++;
}

/* Some routers give a member another port for as long as unsolicited packets arrive. With Mainline, there may be no
 * relay, so the pings would prevent the hole punching that is the only path to the member. */
bool gn_pings_may_send(const struct gn_pings *s, const struct gn_member *m)
{
    struct gn_addr addr;
    return s->len < PINGS_MAX && (!gn_host_has_mainline_client(s->env->host) || gn_addr_is_private(&m->addr) ||
                                  gn_host_table_addr(s->env->host, &addr, &m->id));
}

void gn_pings_init(struct gn_pings *s, const struct gn_spaces_env *env, gn_pings_result_fn on_result, void *owner)
{
    *s = (struct gn_pings){.env = env, .on_result = on_result, .owner = owner};
    gn_list_init(&s->list);
}

void gn_pings_close(struct gn_pings *s)
{
    for (struct gn_list_node *n; (n = gn_list_pop_front(&s->list));)
        GN_CONTAINER_OF(n, struct ping, node)->pings = NULL;
}
