/* cli/commands/kv/kv_watch.c - keeps the cursor of a watch, and repeats its request. */
#include "cli/commands/kv/kv_watch.h"

#include <errno.h>
#include <string.h>

#include "cli/commands/common/reconnect.h"
#include "cli/commands/common/value.h"

/* A heartbeat has the current cursor, which keeps that of a quiet prefix from becoming too old. */
#define HEARTBEAT_S "60"

struct stream {
    struct gn_kv_watch config;
    const char *after; /* The cursor at which the next request resumes, or NULL while none is known. */
    char cursor[24];
    bool hides_mark; /* Each request has a mark, but the user gets at most the first one. */
    int code;        /* The result of the last `print`. */
};

static enum gn_err on_watch_line(void *data, struct gn_slice line)
{
    struct stream *s = data;
    struct gn_cli *cli = s->config.cli;
    json_auto_t *message = json_loadb((const char *)line.data, line.len, 0, NULL);
    if (!message)
        return GN_E_MALFORMED;
    json_t *event = json_object_get(message, "data");
    const char *type = gn_cli_text(message, "type");
    const bool is_mark = strcmp(type, "kv.caught_up") == 0;
    const bool is_hidden = strcmp(type, "heartbeat") == 0 || (is_mark && s->hides_mark);
    s->hides_mark |= is_mark;
    s->code = is_hidden ? GN_EXIT_DONE : s->config.print(s->config.data, type, event);
    cli->stream_complete = s->code != GN_EXIT_DONE;
    if (s->code)
        return GN_E_CANCELLED;

    const json_t *cursor = json_object_get(event, "cursor");
    if (s->config.has_history && json_is_integer(cursor)) {
        (void)snprintf(s->cursor, sizeof s->cursor, "%" JSON_INTEGER_FORMAT, json_integer_value(cursor));
        s->after = s->cursor;
        cli->outlives_node = true;
    }
    return gn_cli_end_line(cli);
}

int gn_kv_watch_explain_end(struct gn_cli *cli, const char *space)
{
    if (!gn_cli_has_node(cli))
        return GN_CLI_NODE_STOPPED;
    cli->is_optional = true; /* A node that is stopping can fail the request in any way. */
    const int code = gn_cli_requestf(cli, NULL, GN_CLI_LOOKUP_TIMEOUT, "GET", "/v1/spaces/%s/members", space);
    cli->is_optional = false;
    if (code == GN_EXIT_NOT_FOUND)
        return gn_cli_fail(GN_EXIT_FAILED, "kv watch: this node has left the space");
    return gn_rpc_client_interrupted(cli->client) ? GN_EXIT_INTERRUPTED : GN_CLI_NODE_STOPPED;
}

static int request_changes(void *data)
{
    struct stream *s = data;
    struct gn_cli *cli = s->config.cli;
    struct gn_rpc_target target = *s->config.space;
    gn_rpc_target_raw(&target, s->config.has_history ? "/watch?heartbeat=" HEARTBEAT_S : "/watch");
    if (cli->args_len)
        gn_rpc_target_query(&target, "prefix", gn_slice_str(cli->args[0]));
    if (s->after)
        gn_rpc_target_query(&target, "after", gn_slice_str(s->after));
    if (gn_cli_value(cli, "no-renewals"))
        gn_rpc_target_query(&target, "renewals", gn_slice_str("0"));
    if (s->config.has_history || gn_cli_value(cli, "mark")) /* The mark provides the first cursor. */
        gn_rpc_target_query(&target, "mark", gn_slice_str("1"));
    struct gn_rpc_request request = {.method = "GET", .target = target.text, .on_line = on_watch_line, .data = s};
    s->code = GN_EXIT_DONE;
    cli->stream_complete = false;
    int code = gn_cli_request(cli, &request, 0, NULL, NULL);
    if (cli->write_error == EPIPE)
        return GN_EXIT_DONE;
    code = code ? code : s->code;
    if (code == GN_EXIT_DONE && cli->outlives_node)
        return gn_kv_watch_explain_end(cli, strrchr(s->config.space->text, '/') + 1);
    const bool has_node_stopped = code == GN_EXIT_DONE || code == GN_CLI_NODE_STOPPED;
    if (!has_node_stopped)
        return code;
    return cli->outlives_node ? GN_CLI_NODE_STOPPED : gn_cli_fail(GN_EXIT_FAILED, "kv watch: " GN_CLI_NODE_HAS_STOPPED);
}

int gn_kv_watch_run(const struct gn_kv_watch *config)
{
    struct gn_cli *cli = config->cli;
    struct stream s = {
        .config = *config, .after = gn_cli_value(cli, "after"), .hides_mark = !gn_cli_value(cli, "mark")};
    gn_cli_stop_with_reader();
    return gn_cli_reconnect(cli, request_changes, &s);
}
