/* cli/commands/node/logs.c - the command `logs`, which prints and follows the node's recent log lines. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "cli/commands/common/cmd.h"
#include "rpc/json/json.h"

struct log_reader {
    struct gn_cli *cli;
    enum gn_log_level level;
    bool follow;
};

/* Prints a log event in the format of the node's text log: time, level, event, and name=value pairs. */
static void print_line(const json_t *line)
{
    const char *name = NULL;
    const json_t *value = NULL;
    json_t *members = json_object();
    char text[GN_LOG_LINE_MAX];
    (void)printf("%s %s %s", gn_cli_text(line, "ts"), gn_cli_text(line, "level"), gn_cli_text(line, "event"));
    /* Copy the object, because jansson cannot iterate over a const object. */
    (void)json_object_update(members, (json_t *)(uintptr_t)line);
    json_object_foreach(members, name, value)
    {
        if (strcmp(name, "ts") == 0 || strcmp(name, "level") == 0 || strcmp(name, "event") == 0)
            continue;
        char *other = json_is_string(value) ? NULL : json_dumps(value, JSON_ENCODE_ANY | JSON_COMPACT);
        gn_cli_sanitize(text, sizeof text, other ? other : json_string_value(value) ? json_string_value(value) : "");
        (void)printf(strchr(text, ' ') ? " %s=\"%s\"" : " %s=%s", name, text);
        free(other);
    }
    (void)putchar('\n');
    json_decref(members);
}

static enum gn_err on_line(void *data, struct gn_slice line)
{
    struct log_reader *r = data;
    json_t *event = json_loadb((const char *)line.data, line.len, 0, NULL);
    const json_t *what = json_object_get(event, "data");
    enum gn_log_level level = GN_LOG_INFO;
    if (!event)
        return GN_E_MALFORMED;
    const bool is_log = strcmp(gn_cli_text(event, "type"), "log") == 0;
    if (is_log && gn_log_level_parse(&level, gn_cli_text(what, "level")) == GN_OK && level <= r->level) {
        if (r->cli->json)
            gn_cli_print_json(what);
        else
            print_line(what);
    }
    json_decref(event);
    const enum gn_err err = gn_cli_end_line(r->cli);
    if (err || is_log || r->follow)
        return err;
    r->cli->stream_complete = true; /* The first event of another type marks the end of the buffered log lines. */
    return GN_E_CANCELLED;
}

static int cmd_logs(struct gn_cli *cli)
{
    const char *level = gn_cli_value(cli, "level");
    struct log_reader r = {.cli = cli, .level = GN_LOG_INFO, .follow = gn_cli_value(cli, "follow") != NULL};
    struct gn_http_header accept = gn_http_header_of("accept", "application/x-ndjson");
    struct gn_rpc_request request = {
        .method = "GET", .target = "/v1/events", .headers = &accept, .headers_len = 1, .on_line = on_line, .data = &r};
    if (level && (gn_log_level_parse(&r.level, level) != GN_OK || r.level > GN_LOG_INFO))
        return gn_cli_fail(GN_EXIT_USAGE, "invalid --level '%.40s': expected error, warn or info", level);
    return r.follow ? gn_cli_listen(cli, &request) : gn_cli_request(cli, &request, GN_SECONDS(15), NULL, NULL);
}

static const struct gn_cli_option logs_options[] = {
    {"follow", 'f', NULL, "keep printing new lines until you press Ctrl-C"},
    {"level", 0, "LEVEL", "lowest severity to print: error, warn or info (default info)"},
    {0},
};

const struct gn_cli_command gn_cli_cmd_logs = {
    .name = "logs",
    .args = "",
    .summary = "print the node's recent log lines",
    .help = "Prints the last 256 log lines of level info or higher, regardless of the node's --log-level.\n"
            "The complete log goes to the node's stderr. For the systemd service, use 'journalctl -u ghostnet'.",
    .options = logs_options,
    .run = cmd_logs,
};
