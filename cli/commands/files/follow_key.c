/* cli/commands/files/follow_key.c - watches a key of a replica, or polls a key of a space that was not joined. */
#include "cli/commands/files/follow_key.h"

#include <string.h>
#include <unistd.h>

#include "base/check.h"
#include "base/os_clock.h"
#include "cli/commands/common/names.h"
#include "cli/commands/common/value.h"
#include "rpc/api/kv_watch.h"
#include "rpc/json/json.h"

#define SYNC_TIMEOUT_S 60U
#define HEARTBEAT_S "60"
#define SILENCE_TIMEOUT GN_MINUTES(3) /* The watch fails after three missed heartbeats. */

struct watcher {
    struct gn_cli *cli;
    char space[GN_ID_TEXT_LEN + 1U]; /* The id of the space, GN_API_DEFAULT_SPACE or "own". */
    const char *key;
    bool is_polled;
    uint64_t version, expires; /* These fields describe the newest value that a poll has found. */
    /* The state of the key that an earlier watch has seen, until the replica is known not to have forgotten it. */
    struct gn_follow_mark seen;
    char hash[GN_FOLLOW_DIGEST_MAX]; /* Identifies the space and the key in a mark. */
    json_t *printed;                 /* The report that was printed last. */
    int code;                        /* The result of the last read during the watch. */
};

/* An unknown name before a slash is refused, because that space may be joined later. */
static int select_space(struct watcher *w)
{
    const char *space = gn_cli_value(w->cli, "space"), *slash = strchr(w->key, '/');
    struct gn_id id;
    if (space && strcmp(space, "own") == 0)
        return GN_EXIT_DONE;
    if (space || !slash)
        return gn_cli_select_space(w->cli, w->space, space ? space : GN_API_DEFAULT_SPACE);
    const struct gn_slice name = gn_slice_of(w->key, (size_t)(slash - w->key));
    w->key = slash + 1;
    if (gn_id_parse(&id, (const char *)name.data, name.len) == GN_OK) {
        gn_id_print(w->space, &id);
        return GN_EXIT_DONE;
    }
    const int code = gn_cli_find_prefix(w->cli, w->space, name);
    return code != GN_EXIT_NOT_FOUND
               ? code
               : gn_cli_fail(
                     code,
                     "follow: no space has the name '%.*s'. Join the space, or pass --space " GN_API_DEFAULT_SPACE
                     " for a key of the default space",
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

static void init_target(struct gn_rpc_target *target, const struct watcher *w)
{
    gn_rpc_target_init(target, "/v1/kv/");
    gn_rpc_target_raw(target, w->space);
}

static void init_watch_target(struct gn_rpc_target *target, const struct watcher *w)
{
    init_target(target, w);
    gn_rpc_target_raw(target, "/watch?heartbeat=" HEARTBEAT_S);
    gn_rpc_target_query(target, "prefix", gn_slice_str(w->key));
}

/* Streams the events of a watch, and prints no error. The stream has its own connection, so that `request->on_line` can
 * send requests. */
static int stream_events(const struct watcher *w, struct gn_rpc_request *request, struct gn_rpc_response *response)
{
    struct gn_cli stream = *w->cli;
    stream.client = NULL;
    stream.is_optional = true;
    const int code = gn_cli_request(&stream, request, SILENCE_TIMEOUT, response, NULL);
    gn_rpc_client_free(stream.client);
    return code;
}

/* ---- A replica that has forgotten the latest link ---- */

static bool has_replica(const struct watcher *w)
{
    return !w->is_polled && strcmp(w->space, "own") != 0;
}

static enum gn_err on_first_event(void *is_accepted, struct gn_slice line)
{
    json_auto_t *event = json_loadb((const char *)line.data, line.len, 0, NULL);
    *(bool *)is_accepted = event && !json_object_get(event, "error");
    return GN_E_CANCELLED;
}

static bool accepts_cursor(const struct watcher *w, uint64_t cursor)
{
    char number[24];
    bool is_accepted = false;
    struct gn_rpc_target target;
    (void)snprintf(number, sizeof number, "%llu", (unsigned long long)cursor);
    init_watch_target(&target, w);
    gn_rpc_target_query(&target, "after", gn_slice_str(number));
    struct gn_rpc_request request = {
        .method = "GET", .target = target.text, .on_line = on_first_event, .data = &is_accepted};
    (void)stream_events(w, &request, NULL);
    return is_accepted;
}

/* A rollback is a new write with a higher version. A lower version therefore means that the replica was restored or
 * joined again, unless the replica still knows the cursor, and a revocation has removed the newer value. */
static bool has_forgotten_newer_value(struct watcher *w, uint64_t version)
{
    const bool is_lower = has_replica(w) && strcmp(w->seen.key, w->hash) == 0 && version < w->seen.version;
    if (is_lower && !accepts_cursor(w, w->seen.cursor))
        return true;
    /* A restore or a departure ends this watch, so its later values need no check. */
    w->seen = (struct gn_follow_mark){.key = ""};
    return false;
}

static int read_cursor(struct watcher *w, json_int_t *cursor)
{
    struct gn_rpc_target target;
    json_auto_t *page = NULL;
    init_target(&target, w);
    gn_rpc_target_raw(&target, "?limit=1");
    gn_rpc_target_query(&target, "prefix", gn_slice_str(w->key));
    const int code = gn_cli_request(w->cli, &(struct gn_rpc_request){.method = "GET", .target = target.text},
                                    GN_CLI_LOOKUP_TIMEOUT, NULL, &page);
    *cursor = json_integer_value(json_object_get(page, "cursor"));
    return code;
}

/* ---- Reports ---- */

/* Takes `report`, and prints it unless it repeats the last one. */
static void print_report(struct watcher *w, json_t *report)
{
    if (report && !json_equal(report, w->printed)) {
        gn_cli_print_json(report);
        (void)fflush(stdout);
    }
    json_decref(w->printed);
    w->printed = report;
}

static int report_problem(struct watcher *w, int code, const char *before_key, const char *after_key)
{
    char key[256], text[512];
    gn_cli_sanitize(key, sizeof key, w->cli->args[0]);
    (void)snprintf(text, sizeof text, "%s '%s'%s", before_key, key, after_key);
    print_report(w, json_pack("{s:o,s:i}", "problem", gn_json_text(text), "code", code));
    return GN_EXIT_DONE;
}

static int report_missing_key(struct watcher *w, const struct gn_rpc_response *response)
{
    if (strcmp(response->detail, GN_API_KV_ONLY_OWN) == 0)
        return report_problem(w, GN_EXIT_NOT_FOUND, "the key", " has no value: " GN_API_KV_ONLY_OWN);
    return report_problem(w, GN_EXIT_NOT_FOUND, "the key",
                          w->is_polled ? " has no value in the DHT, and this node is not a member of that space"
                                       : " has no value");
}

static int report_value(struct watcher *w, const struct gn_rpc_response *response)
{
    const uint64_t version = header_number(response, "etag");
    struct gn_follow_release release;
    json_int_t cursor = 0;
    if (has_forgotten_newer_value(w, version))
        return report_problem(w, GN_EXIT_FAILED, "this node's value of",
                              " is older than one that it has had before, as after a restore. A member of the space "
                              "must deliver the latest value");
    const enum gn_err err = gn_follow_release_parse(&release, (const char *)response->body.data, response->body.len);
    if (err)
        return report_problem(w, GN_EXIT_USAGE, "invalid value of",
                              err == GN_E_UNSUPPORTED
                                  ? ": expected the complete link of a folder, got a file's link or a truncated link"
                                  : ": expected the complete link of a folder, got other data");
    if (!has_replica(w)) {
        print_report(w, json_pack("{s:s}", "link", release.link));
        return GN_EXIT_DONE;
    }
    const bool is_reported = (uint64_t)json_integer_value(json_object_get(w->printed, "version")) == version;
    if (is_reported)
        return GN_EXIT_DONE;
    const int code = read_cursor(w, &cursor);
    if (!code)
        print_report(w, json_pack("{s:s,s:s,s:o,s:I}", "link", release.link, "key", w->hash, "version",
                                  gn_json_u64(version), "cursor", cursor));
    return code;
}

void gn_follow_key_read_report(struct gn_follow_key_report *out, const json_t *line)
{
    const char *link = gn_cli_text(line, "link");
    *out = (struct gn_follow_key_report){
        .problem = gn_cli_text(line, "problem"),
        .code = (int)json_integer_value(json_object_get(line, "code")),
        .mark = {.version = (uint64_t)json_integer_value(json_object_get(line, "version")),
                 .cursor = (uint64_t)json_integer_value(json_object_get(line, "cursor"))}};
    (void)snprintf(out->mark.key, sizeof out->mark.key, "%s", gn_cli_text(line, "key"));
    const bool has_release = gn_follow_release_parse(&out->release, link, strlen(link)) == GN_OK;
    GN_CHECK(has_release != (out->code != 0));
}

/* ---- Watching ---- */

static int read_key(struct watcher *w)
{
    struct gn_rpc_target target;
    struct gn_rpc_response response;
    int code = await_sync(w);
    if (code)
        return code;
    init_target(&target, w);
    gn_rpc_target_raw(&target, "/");
    gn_rpc_target_segment(&target, gn_slice_str(w->key));
    code = gn_cli_request(w->cli, &(struct gn_rpc_request){.method = "GET", .target = target.text},
                          GN_CLI_LOOKUP_TIMEOUT, &response, NULL);
    if (code == GN_EXIT_NOT_FOUND)
        return report_missing_key(w, &response);
    if (code || (w->is_polled && is_stale(w, &response)))
        return code;
    return report_value(w, &response);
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
    struct gn_rpc_response response = {.detail = ""};
    init_watch_target(&target, w);
    struct gn_rpc_request request = {.method = "GET", .target = target.text, .on_line = on_event, .data = w};
    const int code = stream_events(w, &request, &response);
    if (w->code)
        return w->code;
    return gn_cli_fail(code ? code : GN_EXIT_FAILED, "follow: the watch of '%s' has ended: %s", w->cli->args[0],
                       code ? response.detail : "the node has stopped");
}

int gn_follow_key_watch(struct gn_cli *cli, const struct gn_follow_mark *seen)
{
    struct watcher w = {.cli = cli, .space = "own", .key = cli->args[0], .seen = *seen};
    struct gn_rpc_target name;
    int code = select_space(&w);
    gn_rpc_target_init(&name, w.space);
    gn_rpc_target_segment(&name, gn_slice_str(w.key));
    gn_follow_digest(w.hash, gn_slice_str(name.text));
    cli->allow_not_found = true;
    while (!code && !(code = read_key(&w)) && w.is_polled)
        (void)sleep(GN_API_KV_POLL_S);
    if (!code)
        code = watch_replica(&w);
    json_decref(w.printed);
    return code;
}
