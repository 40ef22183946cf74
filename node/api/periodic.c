/* node/api/periodic.c - the life cycle of a call that repeats a DHT command. */
#include "node/api/periodic.h"

#include <stdlib.h>

static void free_periodic(void *data)
{
    struct gn_api_periodic *p = data;
    if (p->type->fini)
        p->type->fini(p);
    free(p);
}

void gn_api_periodic_fail(struct gn_api_periodic *p, enum gn_err err, const char *detail)
{
    gn_list_remove(&p->activity.node);
    gn_group_close(&p->group, NULL, NULL);
    if (p->running)
        gn_host_cancel(p->node->host, p->running);
    p->call->cancel = NULL;
    gn_api_fail(p->call, err, detail);
}

static void on_periodic_cancel(struct gn_api_call *call)
{
    gn_api_periodic_fail(call->work, GN_E_CANCELLED, NULL);
}

static void on_periodic_close(struct gn_node_activity *activity)
{
    gn_api_periodic_fail(GN_CONTAINER_OF(activity, struct gn_api_periodic, activity), GN_E_CLOSED, NULL);
}

static void on_command_event(void *data, const struct gn_op_event *event)
{
    struct gn_api_periodic *p = data;
    if (event->type == GN_OPEV_DONE)
        p->running = 0;
    if (!gn_group_is_closing(&p->group))
        p->type->on_event(p, event);
    if (event->type == GN_OPEV_DONE)
        gn_group_release(&p->group);
}

static void run_periodic_command(void *data)
{
    struct gn_api_periodic *p = data;
    gn_group_hold(&p->group);
    const enum gn_err err = gn_host_command(p->node->host, &p->running, &p->command, on_command_event, p);
    if (err)
        on_command_event(p, &(struct gn_op_event){.type = GN_OPEV_DONE, .err = err});
}

size_t gn_api_periodic_count(const struct gn_node *n, const struct gn_api_periodic_type *type,
                             const struct gn_id *target)
{
    size_t count = 0;
    GN_LIST_FOR (at, &n->activities) {
        struct gn_node_activity *activity = GN_CONTAINER_OF(at, struct gn_node_activity, node);
        if (activity->close != on_periodic_close)
            continue;
        const struct gn_api_periodic *p = GN_CONTAINER_OF(activity, struct gn_api_periodic, activity);
        count += p->type == type && (!target || gn_id_eq(target, &p->command.target));
    }
    return count;
}

void *gn_api_periodic_start(struct gn_node *n, struct gn_api_call *call, const struct gn_api_periodic_type *type,
                            const struct gn_command *command)
{
    if (n->closing || gn_api_periodic_count(n, type, NULL) == type->max) {
        gn_api_fail(call, n->closing ? GN_E_CLOSED : GN_E_LIMIT, n->closing ? NULL : type->too_many);
        return NULL;
    }
    struct gn_api_periodic *p = calloc(1, type->size);
    if (!p) {
        gn_api_fail(call, GN_E_NO_MEMORY, NULL);
        return NULL;
    }
    *p = (struct gn_api_periodic){
        .node = n, .call = call, .type = type, .command = *command, .activity.close = on_periodic_close};
    gn_list_push_back(&n->activities, &p->activity.node);
    gn_group_init(&p->group, &n->loop, NULL, free_periodic, p);
    gn_alarm_init(&p->next, &p->group, run_periodic_command, p);
    gn_alarm_soon(&p->next);
    call->work = p;
    call->cancel = on_periodic_cancel;
    return p;
}
