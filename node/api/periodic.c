/* node/api/periodic.c - the life cycle of a call that repeats a DHT command. */
#include "node/api/periodic.h"

void gn_api_periodic_release(struct gn_wait *w)
{
    struct gn_api_periodic *p = GN_CONTAINER_OF(w, struct gn_api_periodic, wait);
    gn_alarm_stop(&p->next);
    if (p->running)
        gn_host_abandon(p->node->host, p->running);
}

static void on_command_event(void *data, const struct gn_op_event *event)
{
    struct gn_api_periodic *p = data;
    if (event->type == GN_OPEV_DONE)
        p->running = 0;
    p->type->on_event(p, event);
}

static void run_periodic_command(void *data)
{
    struct gn_api_periodic *p = data;
    const enum gn_err err = gn_host_command(p->node->host, &p->running, &p->command, on_command_event, p);
    if (err)
        on_command_event(p, &(struct gn_op_event){.type = GN_OPEV_DONE, .err = err});
}

size_t gn_api_periodic_count(const struct gn_node *n, const struct gn_api_periodic_type *type,
                             const struct gn_id *target)
{
    size_t count = 0;
    GN_LIST_EACH (struct gn_wait, w, node, &n->waits.list) {
        if (w->kind == &type->kind)
            count += !target || gn_id_eq(target, &GN_CONTAINER_OF(w, struct gn_api_periodic, wait)->command.target);
    }
    return count;
}

void *gn_api_periodic_start(struct gn_node *n, struct gn_api_call *call, const struct gn_api_periodic_type *type,
                            const struct gn_command *command)
{
    if (gn_api_periodic_count(n, type, NULL) == type->max) {
        gn_api_fail(call, GN_E_LIMIT, type->too_many);
        return NULL;
    }
    struct gn_api_periodic *p = gn_wait_new(&n->waits, call, &type->kind, GN_TIME_NEVER);
    if (!p)
        return NULL;
    p->node = n;
    p->type = type;
    p->command = *command;
    gn_alarm_init(&p->next, &n->group, run_periodic_command, p);
    gn_alarm_soon(&p->next);
    return p;
}
