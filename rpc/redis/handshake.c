/* rpc/redis/handshake.c - the commands with which clients authenticate and inspect the server. */
#include <string.h>

#include "rpc/redis/command.h"
#include "rpc/redis/pattern.h"

/* Replies with an error if it returns false. */
static bool log_in(struct gn_redis_context *c, struct gn_slice user, struct gn_slice password)
{
    const char *why = gn_redis_backend_log_in(c->backend, &c->login, user, password);
    if (why) {
        c->backend->api->denied++;
        c->login.is_authenticated = false; /* Later commands are not meant for the space of an earlier login. */
        gn_resp_error(&c->reply, "WRONGPASS %s", why);
    }
    return !why;
}

/* Replies with an error if it returns false. */
static bool set_client_name(struct gn_redis_context *c, struct gn_slice name)
{
    bool is_valid = name.len <= GN_REDIS_NAME_MAX;
    for (size_t i = 0; is_valid && i < name.len; i++)
        is_valid = name.data[i] > ' ' && name.data[i] <= '~';
    if (is_valid) {
        memcpy(c->name, name.data, name.len);
        c->name[name.len] = '\0';
    } else {
        gn_resp_error(&c->reply, "ERR invalid client name: expected at most 128 ASCII characters without spaces");
    }
    return is_valid;
}

static void run_auth(struct gn_redis_context *c)
{
    if (log_in(c, c->len == 3U ? c->args[1] : gn_slice_str(""), c->args[c->len - 1U]))
        gn_resp_status(&c->reply, "OK");
}

static void reply_pair(struct gn_resp_writer *w, const char *name, const char *value)
{
    gn_resp_text(w, name);
    gn_resp_text(w, value);
}

static void describe_server(struct gn_resp_writer *w, int64_t id)
{
    gn_resp_map(w, 7);
    reply_pair(w, "server", "ghostnet");
    reply_pair(w, "version", GN_REDIS_VERSION);
    gn_resp_text(w, "proto");
    gn_resp_integer(w, w->is_resp3 ? 3 : 2);
    gn_resp_text(w, "id");
    gn_resp_integer(w, id);
    reply_pair(w, "mode", "standalone");
    reply_pair(w, "role", "master");
    gn_resp_text(w, "modules");
    gn_resp_array(w, 0);
}

static void run_hello(struct gn_redis_context *c)
{
    const struct gn_slice *auth = NULL, *name = NULL;
    const bool is_resp3 = c->len > 1U ? gn_resp_is(c->args[1], "3") : c->reply.is_resp3;
    if (c->len > 1U && !is_resp3 && !gn_resp_is(c->args[1], "2")) {
        gn_resp_error(&c->reply, "NOPROTO unsupported protocol version");
        return;
    }
    for (size_t i = 2; i < c->len; i += 2U) {
        if (gn_resp_is(c->args[i], "auth") && i + 2U < c->len) {
            auth = &c->args[++i];
        } else if (gn_resp_is(c->args[i], "setname") && i + 1U < c->len) {
            name = &c->args[i + 1U];
        } else {
            gn_resp_error(&c->reply, GN_REDIS_SYNTAX_ERROR);
            return;
        }
    }
    if (!auth && !c->login.is_authenticated) {
        gn_resp_error(&c->reply, "NOAUTH authentication is required. Send HELLO 3 AUTH SPACE TOKEN");
    } else if ((!name || set_client_name(c, *name)) && (!auth || log_in(c, auth[0], auth[1]))) {
        c->reply.is_resp3 = is_resp3;
        describe_server(&c->reply, c->id);
    }
}

static bool is_subcommand(const struct gn_redis_context *c, const char *name, size_t len)
{
    return c->len == len && gn_resp_is(c->args[1], name);
}

/* With OPTIN, a client caches only the replies that it announces with CLIENT CACHING. */
static bool is_supported_tracking(const struct gn_redis_context *c)
{
    if (is_subcommand(c, "tracking", 3))
        return gn_resp_is(c->args[2], "off");
    return c->reply.is_resp3 && is_subcommand(c, "tracking", 4) && gn_resp_is(c->args[2], "on") &&
           gn_resp_is(c->args[3], "optin");
}

static void run_client(struct gn_redis_context *c)
{
    if (is_subcommand(c, "setname", 3)) {
        if (set_client_name(c, c->args[2]))
            gn_resp_status(&c->reply, "OK");
    } else if (is_subcommand(c, "getname", 2)) {
        if (c->name[0])
            gn_resp_text(&c->reply, c->name);
        else
            gn_resp_null(&c->reply);
    } else if (is_subcommand(c, "id", 2)) {
        gn_resp_integer(&c->reply, c->id);
    } else if (is_subcommand(c, "setinfo", 4) || is_supported_tracking(c)) {
        gn_resp_status(&c->reply, "OK");
    } else if (c->reply.is_resp3 && is_subcommand(c, "caching", 3) && gn_resp_is(c->args[2], "yes")) {
        c->caching = GN_REDIS_CACHING_REQUESTED;
        gn_resp_status(&c->reply, "OK");
    } else {
        gn_resp_error(&c->reply,
                      "ERR unknown subcommand or arguments: expected CLIENT SETNAME, GETNAME, SETINFO or ID, "
                      "or with RESP3 CLIENT TRACKING ON OPTIN or CACHING YES");
    }
}

static bool requests_setting(const struct gn_redis_context *c, const char *name)
{
    for (size_t i = 2; i < c->len; i++)
        if (c->args[i].len <= GN_REDIS_PATTERN_MAX && gn_redis_pattern_matches(c->args[i], gn_slice_str(name)))
            return true;
    return false;
}

static void run_config(struct gn_redis_context *c)
{
    /* A Redis server with these settings behaves like a space. */
    static const char *const settings[][2] = {
        {"appendonly", "yes"}, {"appendfsync", "always"},          {"save", ""},
        {"databases", "1"},    {"maxmemory-policy", "noeviction"}, {"notify-keyspace-events", "g$xKE"}};
    size_t len = 0;
    if (is_subcommand(c, "set", 4) && gn_resp_is(c->args[2], "notify-keyspace-events") && c->args[3].len > 0) {
        gn_resp_status(&c->reply, "OK"); /* Notifications are always enabled. */
        return;
    }
    if (c->len < 3U || !gn_resp_is(c->args[1], "get")) {
        gn_resp_error(&c->reply,
                      "ERR ghostnet supports only CONFIG GET NAME. Change settings with 'ghostnet config set'");
        return;
    }
    for (size_t i = 0; i < GN_ARRAY_LEN(settings); i++)
        len += requests_setting(c, settings[i][0]);
    gn_resp_map(&c->reply, len);
    for (size_t i = 0; i < GN_ARRAY_LEN(settings); i++)
        if (requests_setting(c, settings[i][0]))
            reply_pair(&c->reply, settings[i][0], settings[i][1]);
}

static void run_echo(struct gn_redis_context *c)
{
    gn_resp_string(&c->reply, c->args[1]);
}

const struct gn_redis_command gn_redis_handshake_commands[] = {
    {"auth", run_auth, 2, 3, GN_REDIS_BEFORE_AUTH},
    {"hello", run_hello, 1, 0, GN_REDIS_BEFORE_AUTH},
    {"client", run_client, 2, 0, GN_REDIS_NO_DATABASE},
    {"config", run_config, 2, 0, GN_REDIS_NO_DATABASE},
    {"echo", run_echo, 2, 2, GN_REDIS_BATCHED | GN_REDIS_NO_DATABASE},
    {.name = NULL},
};
