/* rpc/redis/info.c - the commands that describe the server, its keys and its commands. */
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

#include "base/os_clock.h"
#include "rpc/redis/command.h"

/* ---- INFO ---- */

/* Clients send INFO whenever they connect, so the command examines only the first pages of a scan. The order of a scan
 * is that of the keys' hashes, so those pages are a random sample. */
#define SAMPLE_PAGES 8U
#define SAMPLE_PAGE 256U
#define SAMPLE_BYTES ((size_t)16 << 20) /* The pages hold about this many bytes at most. */
#define CURSOR_END 0x1p48

struct census {
    double keys, expiring, bytes;
    uint64_t cursor;
    enum gn_err err;
};

static void on_key_sampled(struct gn_api_call *call, const void *part)
{
    struct census *census = call->asker;
    const struct gn_api_kv_entry *entry = part;
    census->keys++;
    census->expiring += entry->expires != 0;
    census->bytes += (double)(entry->key.len + entry->size);
}

static void on_page_sampled(struct gn_api_call *call, enum gn_err err, const char *detail, const void *result)
{
    struct census *census = call->asker;
    (void)detail;
    census->err = err;
    census->cursor = err ? 0 : *(const uint64_t *)result;
}

/* Returns false if the replica cannot be read. */
static bool estimate_keys(struct gn_redis_context *c, struct census *out)
{
    gn_redis_batch_count_work(&c->batch, SAMPLE_BYTES);
    for (unsigned i = 0; i < SAMPLE_PAGES; i++) {
        struct gn_api_call call = {.finish = on_page_sampled, .part = on_key_sampled, .asker = out};
        c->backend->ops.kv_scan(c->backend->node, &call,
                                &(struct gn_api_kv_scan){c->login.space, out->cursor, SAMPLE_PAGE});
        if (out->cursor == 0)
            return !out->err;
    }
    const double scale = CURSOR_END / (double)out->cursor;
    out->keys *= scale;
    out->expiring *= scale;
    out->bytes *= scale;
    return true;
}

struct report {
    const struct gn_redis_context *context;
    struct gn_writer text;
    bool is_requested; /* The client has requested the current section. */
};

static bool requests_section(const struct gn_redis_context *c, const char *name)
{
    for (size_t i = 1; i < c->len; i++)
        if (gn_resp_is(c->args[i], name) || gn_resp_is(c->args[i], "all") || gn_resp_is(c->args[i], "default") ||
            gn_resp_is(c->args[i], "everything"))
            return true;
    return c->len == 1U;
}

__attribute__((format(printf, 2, 3))) static void add_info_line(struct report *r, const char *format, ...)
{
    char line[128];
    va_list args;
    if (!r->is_requested)
        return;
    va_start(args, format);
    (void)vsnprintf(line, sizeof line, format, args);
    va_end(args);
    gn_writer_bytes(&r->text, line, gn_slice_str(line).len);
    gn_writer_bytes(&r->text, "\r\n", 2);
}

static void begin_section(struct report *r, const char *name)
{
    r->is_requested = requests_section(r->context, name);
    add_info_line(r, "%s# %c%s", r->text.len > 0 ? "\r\n" : "", name[0] - 'a' + 'A', name + 1);
}

static void run_info(struct gn_redis_context *c)
{
    const struct gn_rpc_server *api = c->backend->api;
    struct gn_redis_batch probe = {.backend = c->backend, .space = &c->login.space};
    struct report r = {.context = c};
    struct census census = {0};
    uint8_t text[1024];
    const bool is_loaded = gn_redis_batch_require_replica(&probe);
    const bool is_counted =
        is_loaded && (requests_section(c, "memory") || requests_section(c, "keyspace")) && estimate_keys(c, &census);
    gn_writer_init(&r.text, text, sizeof text);
    begin_section(&r, "server");
    add_info_line(&r, "redis_version:" GN_REDIS_VERSION);
    add_info_line(&r, "server_name:%s", api->name);
    add_info_line(&r, "redis_mode:standalone");
    begin_section(&r, "clients");
    add_info_line(&r, "connected_clients:%zu", (size_t)api->redis.connections);
    add_info_line(&r, "maxclients:%zu", (size_t)api->config.connections_max);
    begin_section(&r, "memory");
    if (is_counted)
        add_info_line(&r, "used_memory:%.0f", census.bytes);
    add_info_line(&r, "maxmemory:0");
    add_info_line(&r, "maxmemory_policy:noeviction");
    begin_section(&r, "persistence");
    add_info_line(&r, "loading:%d", !is_loaded);
    begin_section(&r, "stats");
    add_info_line(&r, "total_connections_received:%" PRId64, c->backend->last_session_id);
    add_info_line(&r, "total_commands_processed:%" PRIu64, api->redis.requests);
    begin_section(&r, "replication");
    add_info_line(&r, "role:master");
    begin_section(&r, "cluster");
    add_info_line(&r, "cluster_enabled:0");
    begin_section(&r, "keyspace");
    if (is_counted && census.keys > 0)
        add_info_line(&r, "db0:keys=%.0f,expires=%.0f,avg_ttl=0", census.keys, census.expiring);
    gn_resp_string(&c->reply, gn_slice_of(text, r.text.len));
}

/* ---- TIME ---- */

static void run_time(struct gn_redis_context *c)
{
    const uint64_t now_ms = gn_os_clock_wall_ms(), parts[] = {now_ms / 1000U, now_ms % 1000U * 1000U};
    char text[24];
    gn_resp_array(&c->reply, GN_ARRAY_LEN(parts));
    for (size_t i = 0; i < GN_ARRAY_LEN(parts); i++) {
        (void)snprintf(text, sizeof text, "%" PRIu64, parts[i]);
        gn_resp_text(&c->reply, text);
    }
}

/* ---- COMMAND ---- */

#define EMPTY_FIELDS 4U /* The categories, tips, key specifications and subcommands of a command are not reported. */

static void describe_command(struct gn_resp_writer *w, const struct gn_redis_command *command)
{
    const unsigned flags = command->flags;
    const bool has_many = (flags & (GN_REDIS_ALL_KEYS | GN_REDIS_PAIRS)) != 0;
    const int first_key = has_many || (flags & GN_REDIS_ONE_KEY);
    const bool has_counted_keys = (flags & GN_REDIS_COUNTED_KEYS) != 0;
    const bool uses_keys = first_key || has_counted_keys || (flags & GN_REDIS_WRITES);
    gn_resp_array(w, 6U + EMPTY_FIELDS);
    gn_resp_text(w, command->name);
    gn_resp_integer(w, command->min == command->max ? (int64_t)command->min : -(int64_t)command->min);
    gn_resp_array(w, (size_t)uses_keys + has_counted_keys);
    if (has_counted_keys)
        gn_resp_status(w, "movablekeys");
    if (uses_keys)
        gn_resp_status(w, flags & GN_REDIS_WRITES ? "write" : "readonly");
    gn_resp_integer(w, first_key);
    gn_resp_integer(w, has_many ? -1 : flags & GN_REDIS_TWO_KEYS ? 2 : first_key); /* The last key. */
    gn_resp_integer(w, flags & GN_REDIS_PAIRS ? 2 : first_key);                    /* The distance between keys. */
    for (unsigned i = 0; i < EMPTY_FIELDS; i++)
        gn_resp_array(w, 0);
}

/* Counts the commands that the node's mode allows, and describes them unless `w` is NULL. A `name` that is not NULL
 * selects one command. */
static size_t visit_commands(const struct gn_redis_context *c, struct gn_resp_writer *w,
                             const struct gn_redis_command *const *tables, const struct gn_slice *name)
{
    size_t count = 0;
    for (; *tables; tables++) {
        for (const struct gn_redis_command *command = *tables; command->name; command++) {
            if ((name && !gn_resp_is(*name, command->name)) ||
                ((command->flags & GN_REDIS_PRIMARY) && !c->backend->is_primary))
                continue;
            count++;
            if (w)
                describe_command(w, command);
        }
    }
    return count;
}

void gn_redis_describe_commands(struct gn_redis_context *c, const struct gn_redis_command *const *tables)
{
    if (c->len == 2U && gn_resp_is(c->args[1], "count")) {
        gn_resp_integer(&c->reply, (int64_t)visit_commands(c, NULL, tables, NULL));
    } else if (c->len > 1U && !gn_resp_is(c->args[1], "info")) {
        gn_resp_error(&c->reply,
                      "ERR unknown subcommand or arguments: expected COMMAND, COMMAND COUNT or COMMAND INFO");
    } else if (c->len <= 2U) {
        gn_resp_array(&c->reply, visit_commands(c, NULL, tables, NULL));
        (void)visit_commands(c, &c->reply, tables, NULL);
    } else {
        gn_resp_array(&c->reply, c->len - 2U);
        for (size_t i = 2; i < c->len; i++)
            if (visit_commands(c, &c->reply, tables, &c->args[i]) == 0)
                gn_resp_null(&c->reply);
    }
}

const struct gn_redis_command gn_redis_info_commands[] = {
    {"info", run_info, 1, 0, GN_REDIS_BATCHED | GN_REDIS_NO_DATABASE},
    {"time", run_time, 1, 1, GN_REDIS_BATCHED | GN_REDIS_NO_DATABASE},
    {.name = NULL},
};
