/* cli/commands/files/follow_key.c - watches a key of a replica, or polls a key of a space that was not joined. */
#include "cli/commands/files/follow_key.h"

#include <string.h>
#include <unistd.h>

#include "base/os_clock.h"
#include "cli/commands/common/names.h"
#include "cli/commands/common/value.h"
#include "cli/commands/files/follow_state.h"
#include "rpc/api/kv_watch.h"

#define SYNC_TIMEOUT_S 60U
#define HEARTBEAT_S "60"
#define SILENCE_TIMEOUT GN_MINUTES(3) /* The watch fails after three missed heartbeats. */

struct watcher {
    struct gn_cli *cli;
    char space[GN_ID_TEXT_LEN + 1U]; /* The id of the space, or "own". */
    const char *key;
    bool is_polled;
    uint64_t version, expires;        /* These fields describe the newest value that a poll has found. */
    char line[GN_FILE_LINK_MAX + 2U]; /* The line that was printed last. */
    int code;                         /* The result of the last read during the watch. */
};

/* Unlike `kv get`, this function refuses an unknown name before a slash, because that space may be joined later. */
static int select_space(struct watcher *w)
{
    const char *space = gn_cli_value(w->cli, "space"), *slash = strchr(w->key, '/');
    struct gn_id id;
    if (space ? strcmp(space, "own") == 0 : !slash)
        return GN_EXIT_DONE;
    if (space)
        return gn_cli_require_id_or_name(w->cli, w->space, space, "space id");
    const struct gn_slice name = gn_slice_of(w->key, (size_t)(slash - w->key));
    w->key = slash + 1;
    if (gn_id_parse(&id, (const char *)name.data, name.len) == GN_OK) {
        gn_id_print(w->space, &id);
        return GN_EXIT_DONE;
    }
    const int code = gn_cli_find_prefix(w->cli, w->space, name);
    return code != GN_EXIT_NOT_FOUND
               ? code
               : gn_cli_fail(code,
                             "follow: no space has the name '%.*s'. Join the space, or pass --space own for one of "
                             "this node's keys",
                             (int)name.len, (const char *)name.data);
}

/* Waits as `kv space wait` does, because a restored replica would otherwise roll the directory back. */
static int await_sync(struct watcher *w)
{
    char target[GN_ID_TEXT_LEN + 64U];
    if (strcmp(w->space, "own") == 0)
        return GN_EXIT_DONE;
    (void)snprintf(target, sizeof target, "/v1/spaces/%s/synced?timeout=%u", w->space, SYNC_TIMEOUT_S);
    const int code = gn_cli_request(w->cli, &(struct gn_rpc_request){.method = "GET", .target = target},
                                    GN_SECONDS(SYNC_TIMEOUT_S) + GN_CLI_LOOKUP_TIMEOUT, NULL, NULL);
    w->is_polled = code == GN_EXIT_NOT_FOUND;
    return w->is_polled ? GN_EXIT_DONE : code;
}

/* Returns the number in a header, which may be quoted, or 0. */
static uint64_t header_number(const struct gn_rpc_response *response, const char *name)
{
    struct gn_slice text;
    uint64_t number = 0;
    if (gn_http_headers_one(&text, response->headers, name))
        return 0;
    if (text.len > 2 && text.data[0] == '"')
        text = gn_slice_of(text.data + 1, text.len - 2U);
    return gn_http_number(&number, text) ? 0 : number;
}

/* A lookup can miss the newest record, so a polled value counts until it expires or a later version is found. */
static bool is_stale(struct watcher *w, const struct gn_rpc_response *response)
{
    const uint64_t version = header_number(response, "etag");
    if (version < w->version && (w->expires == 0 || w->expires > gn_os_clock_wall()))
        return true;
    w->version = version;
    w->expires = header_number(response, "x-ghost-expires");
    return false;
}

/* `value` is NULL if the key does not exist. */
static void print_value(struct watcher *w, const struct gn_slice *value)
{
    char line[sizeof w->line], key[256];
    struct gn_follow_version version;
    const enum gn_err err =
        value ? gn_follow_version_parse(&version, (const char *)value->data, value->len) : GN_E_NOT_FOUND;
    gn_cli_sanitize(key, sizeof key, w->cli->args[0]);
    if (!err)
        (void)snprintf(line, sizeof line, "%c%s", GN_FOLLOW_KEY_LINK, version.link);
    else if (!value)
        (void)snprintf(line, sizeof line, "%cthe key '%s' has no value%s", GN_FOLLOW_KEY_MISSING, key,
                       w->is_polled ? " in the DHT, and this node is not a member of that space" : "");
    else
        (void)snprintf(line, sizeof line, "%cinvalid value of '%s': expected the complete link of a folder, got %s",
                       GN_FOLLOW_KEY_INVALID, key,
                       err == GN_E_UNSUPPORTED ? "a file's link or a truncated link" : "other data");
    if (strcmp(line, w->line) == 0)
        return;
    memcpy(w->line, line, sizeof line);
    (void)puts(line);
    (void)fflush(stdout);
}

static void init_target(struct gn_rpc_target *target, const struct watcher *w)
{
    gn_rpc_target_init(target, "/v1/kv/");
    gn_rpc_target_raw(target, w->space);
    gn_rpc_target_raw(target, "/");
}

static int read_key(struct watcher *w)
{
    struct gn_rpc_target target;
    struct gn_rpc_response response;
    int code = await_sync(w);
    if (code)
        return code;
    init_target(&target, w);
    gn_rpc_target_segment(&target, gn_slice_str(w->key));
    code = gn_cli_request(w->cli, &(struct gn_rpc_request){.method = "GET", .target = target.text},
                          GN_CLI_LOOKUP_TIMEOUT, &response, NULL);
    if (code == GN_EXIT_NOT_FOUND)
        print_value(w, NULL);
    else if (!code && !(w->is_polled && is_stale(w, &response)))
        print_value(w, &response.body);
    return code == GN_EXIT_NOT_FOUND ? GN_EXIT_DONE : code;
}

/* Each event is only a signal. The first heartbeat arrives immediately, and covers a change before the watch began. */
static enum gn_err on_event(void *data, struct gn_slice line)
{
    struct watcher *w = data;
    (void)line;
    w->code = read_key(w);
    return w->code ? GN_E_CANCELLED : GN_OK;
}

static int watch_replica(struct watcher *w)
{
    struct gn_rpc_target target;
    struct gn_cli stream = *w->cli; /* The stream needs its own connection, because on_event sends requests. */
    stream.client = NULL;
    stream.is_optional = true;
    init_target(&target, w);
    gn_rpc_target_raw(&target, "watch?heartbeat=" HEARTBEAT_S);
    gn_rpc_target_query(&target, "prefix", gn_slice_str(w->key));
    struct gn_rpc_request request = {.method = "GET", .target = target.text, .on_line = on_event, .data = w};
    struct gn_rpc_response response = {.detail = ""};
    int code = gn_cli_request(&stream, &request, SILENCE_TIMEOUT, &response, NULL);
    code = w->code ? w->code
                   : gn_cli_fail(code ? code : GN_EXIT_FAILED, "follow: the watch of '%s' has ended: %s",
                                 w->cli->args[0], code ? response.detail : "the node has stopped");
    gn_rpc_client_free(stream.client);
    return code;
}

int gn_follow_key_watch(struct gn_cli *cli)
{
    struct watcher w = {.cli = cli, .space = "own", .key = cli->args[0]};
    int code = select_space(&w);
    cli->allow_not_found = true;
    while (!code && !(code = read_key(&w)) && w.is_polled)
        (void)sleep(GN_API_KV_POLL_S);
    return code ? code : watch_replica(&w);
}
