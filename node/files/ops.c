/* node/files/ops.c - tracks the overlay operations of the file service. */
#include "node/files/ops.h"

struct op {
    struct gn_list_node node;
    const struct gn_files_env *env;
    gn_op_id id;
    gn_host_op_fn fn;
    void *data;
    bool cancelled;
};

static void on_op_event(void *data, const struct gn_op_event *ev)
{
    struct op *op = data;
    const struct gn_files_env *env = op->env;
    bool over = ev->type == GN_OPEV_DONE;
    if (over)
        gn_list_remove(&op->node);
    op->fn(op->data, ev);
    if (over) {
        gn_alloc_free(env->alloc, op);
        gn_files_ended(env);
    }
}

enum gn_err gn_files_op(const struct gn_files_env *env, const struct gn_command *command, gn_host_op_fn fn, void *data)
{
    if (gn_group_is_closing(env->group))
        return GN_E_CLOSED;
    struct op *op = gn_alloc_zeroed(env->alloc, 1, sizeof *op);
    if (!op)
        return GN_E_NO_MEMORY;
    *op = (struct op){.env = env, .fn = fn, .data = data};
    enum gn_err err = gn_host_command(env->host, &op->id, command, on_op_event, op);
    if (err) {
        gn_alloc_free(env->alloc, op);
        return err;
    }
    gn_list_push_back(env->ops, &op->node);
    gn_group_hold(env->group);
    return GN_OK;
}

static struct op *next_op_to_cancel(const struct gn_files_env *env, const void *data)
{
    GN_LIST_FOR (n, env->ops) {
        struct op *op = GN_CONTAINER_OF(n, struct op, node);
        if (!op->cancelled && (!data || op->data == data))
            return op;
    }
    return NULL;
}

void gn_files_ops_cancel(const struct gn_files_env *env, const void *data)
{
    /* The search restarts after each cancellation, because a cancellation may end any other operation. */
    for (struct op *op; (op = next_op_to_cancel(env, data));) {
        op->cancelled = true;
        gn_host_cancel(env->host, op->id);
    }
}
