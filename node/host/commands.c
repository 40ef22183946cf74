/* node/host/commands.c - the queue of commands, and the table of unfinished operations. */
#include "node/host/commands.h"

#include <string.h>

#include "base/check.h"
#include "base/map.h"
#include "base/os_clock.h"

#define OPS_MAX 4096U
#define COMMAND_RETRY GN_MS(20)
#define COMMAND_WAIT_MAX GN_SECONDS(20) /* Longest wait for capacity of a command that has no timeout of its own. */

struct gn_host_command_entry {
    struct gn_command command;
    uint8_t *record; /* An owned copy of the record. `command.record` points to this copy. */
    gn_time_us queued_at;
    bool offered; /* The command has been passed to `on_command` and the overlay at least once. */
    bool cancelled;
    enum gn_err err; /* The result of the latest attempt to start the command. */
    struct gn_host_command_entry *next;
};

struct gn_host_op {
    void (*fn)(void *data, const struct gn_op_event *event);
    void *data;
    enum gn_command_type type;
    bool hops; /* True if the caller wants an event for each hop of the lookup. */
    bool is_upkeep;
};

struct gn_host_commands {
    struct gn_host_commands_config config;
    struct gn_map ops; /* Maps each gn_op_id to a struct gn_host_op. */
    gn_op_id next_op;
    unsigned upkeep_len; /* Number of operations in `ops` that have GN_CMDF_UPKEEP. */
    struct gn_host_command_entry *queue, **queue_end;
    /* If the overlay had no capacity for the first queued command, the time of the next attempt. Otherwise 0. */
    gn_time_us retry_at;
};

static void command_free(struct gn_host_commands *c, struct gn_host_command_entry *e)
{
    gn_alloc_free(c->config.alloc, e->record);
    gn_alloc_free(c->config.alloc, e);
}

void gn_host_commands_notify(struct gn_host_commands *c, const struct gn_op_event *event)
{
    const struct gn_host_op *op = gn_map_get(&c->ops, &event->op);
    if (!op)
        return;
    c->config.on_event(c->config.owner, op->type, event);

    /* Publishing the event can disconnect a slow client, whose call then abandons this operation and frees the data of
     * its callback. The callback is therefore read only now. */
    op = gn_map_get(&c->ops, &event->op);
    if (!op)
        return;
    const struct gn_host_op copy = *op;
    if (event->type == GN_OPEV_DONE) {
        (void)gn_map_remove(&c->ops, &event->op);
        GN_CHECK(!copy.is_upkeep || c->upkeep_len > 0);
        c->upkeep_len -= copy.is_upkeep;
        c->retry_at = 0; /* The overlay may now have capacity for a queued command. */
    }
    if (copy.fn && (copy.hops || event->type != GN_OPEV_HOP))
        copy.fn(copy.data, event);
}

gn_time_us gn_host_commands_deadline(const struct gn_host_commands *c)
{
    return c->queue ? c->retry_at : GN_TIME_NEVER;
}

bool gn_host_commands_is_due(const struct gn_host_commands *c)
{
    return c->queue && (c->retry_at == 0 || c->retry_at <= gn_os_clock_now());
}

/* Passes a command to the overlay. The time that the command has waited for capacity counts towards its timeout. */
static enum gn_err offer_command(struct gn_host_commands *c, struct gn_host_command_entry *e, gn_time_us waited)
{
    if (!e->offered && c->config.on_command(c->config.owner, &e->command))
        e->command.flags |= GN_CMDF_EXPLAIN;
    struct gn_input in = {.type = GN_IN_COMMAND, .u.command = e->command};
    if (waited < e->command.timeout_us)
        in.u.command.timeout_us -= waited;
    e->offered = true;
    return c->config.step(c->config.owner, &in);
}

void gn_host_commands_run(struct gn_host_commands *c)
{
    const gn_time_us now = gn_os_clock_now();
    struct gn_host_command_entry *ended = NULL, **ended_end = &ended, **at = &c->queue;
    bool full = false;
    while (*at) {
        struct gn_host_command_entry *e = *at;
        const gn_time_us waited = gn_time_sub(now, e->queued_at);
        e->err = e->cancelled ? GN_E_CANCELLED : full ? GN_E_FULL : offer_command(c, e, waited);
        full = full || e->err == GN_E_FULL;
        if (e->err == GN_E_FULL && waited < (e->command.timeout_us ? e->command.timeout_us : COMMAND_WAIT_MAX)) {
            at = &e->next;
            continue;
        }
        *at = e->next;
        e->next = NULL;
        *ended_end = e;
        ended_end = &e->next;
    }
    c->queue_end = at;
    c->retry_at = c->queue ? gn_time_add(now, COMMAND_RETRY) : 0;
    /* The callbacks run last, because they may queue and cancel commands. */
    for (struct gn_host_command_entry *e = ended, *next; e; e = next) {
        next = e->next;
        if (e->err)
            gn_host_commands_notify(c, &(struct gn_op_event){.op = e->command.op, .type = GN_OPEV_DONE, .err = e->err});
        command_free(c, e);
    }
}

/* Returns a copy of the command and of its record, or NULL if memory ran out. */
static struct gn_host_command_entry *command_new(struct gn_host_commands *c, const struct gn_command *command)
{
    struct gn_host_command_entry *e = gn_alloc_zeroed(c->config.alloc, 1, sizeof *e);
    if (!e)
        return NULL;
    e->command = *command;
    e->queued_at = gn_os_clock_now();
    if (command->record.len == 0)
        return e;
    e->record = gn_alloc_zeroed(c->config.alloc, 1, command->record.len);
    if (!e->record) {
        gn_alloc_free(c->config.alloc, e);
        return NULL;
    }
    memcpy(e->record, command->record.data, command->record.len);
    e->command.record.data = e->record;
    return e;
}

enum gn_err gn_host_commands_add(struct gn_host_commands *c, gn_op_id *op, const struct gn_command *command,
                                 void (*fn)(void *data, const struct gn_op_event *event), void *data)
{
    const bool is_upkeep = (command->flags & GN_CMDF_UPKEEP) != 0;
    if (is_upkeep && c->upkeep_len == GN_UPKEEP_MAX)
        return GN_E_FULL;
    struct gn_host_command_entry *e = command_new(c, command);
    if (!e)
        return GN_E_NO_MEMORY;
    if (++c->next_op == 0)
        c->next_op = 1;
    e->command.op = c->next_op;
    e->command.flags |= GN_CMDF_STRETCH;
    const struct gn_host_op caller = {.fn = fn,
                                      .data = data,
                                      .type = command->type,
                                      .hops = (command->flags & GN_CMDF_EXPLAIN) != 0,
                                      .is_upkeep = is_upkeep};
    enum gn_err err = gn_map_set(&c->ops, &e->command.op, &caller);
    if (err) {
        command_free(c, e);
        return err;
    }
    c->upkeep_len += is_upkeep;
    *op = e->command.op;
    GN_CHECK(*c->queue_end == NULL);
    *c->queue_end = e;
    c->queue_end = &e->next;
    return GN_OK;
}

void gn_host_commands_cancel(struct gn_host_commands *c, gn_op_id op)
{
    for (struct gn_host_command_entry *e = c->queue; e; e = e->next) {
        if (e->command.op == op) {
            e->cancelled = true;
            c->retry_at = 0;
        }
    }
}

void gn_host_commands_detach(struct gn_host_commands *c, gn_op_id op)
{
    struct gn_host_op *caller = gn_map_get(&c->ops, &op);
    if (caller)
        caller->fn = NULL;
}

void gn_host_commands_cancel_all(struct gn_host_commands *c)
{
    const void *key = NULL;
    void *value = NULL;
    for (uint32_t cursor = 0; gn_map_next(&c->ops, &cursor, &key, &value);) {
        gn_op_id op = 0;
        memcpy(&op, key, sizeof op);
        gn_host_commands_notify(c, &(struct gn_op_event){.op = op, .type = GN_OPEV_DONE, .err = GN_E_CANCELLED});
    }
}

enum gn_err gn_host_commands_new(struct gn_host_commands **out, const struct gn_host_commands_config *config)
{
    struct gn_host_commands *c = gn_alloc_zeroed(config->alloc, 1, sizeof *c);
    *out = c;
    if (!c)
        return GN_E_NO_MEMORY;
    c->config = *config;
    c->queue_end = &c->queue;
    gn_map_init(&c->ops, config->alloc, sizeof(gn_op_id), sizeof(struct gn_host_op), OPS_MAX);
    return GN_OK;
}

void gn_host_commands_free(struct gn_host_commands *c)
{
    if (!c)
        return;
    for (struct gn_host_command_entry *e = c->queue, *next; e; e = next) {
        next = e->next;
        command_free(c, e);
    }
    gn_map_fini(&c->ops);
    gn_alloc_free(c->config.alloc, c);
}
