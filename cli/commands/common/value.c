/* cli/commands/common/value.c - sends and prints values for `put`, `get` and the `kv` commands. */
#include "cli/commands/common/value.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/os_clock.h"
#include "base/units.h"
#include "cli/commands/kv/own_keys.h"
#include "overlay/msg/record.h"
#include "rpc/api/kv_batch.h"

/* A node that is cut off makes its first conditional write within this time, whatever the timeout is. */
#define CUT_OFF_WRITE_MAX GN_SECONDS(7)

/* Returns true for `put`, and for the node's own keys. */
static bool writes_to_dht(const struct gn_cli *cli)
{
    const char *space = gn_cli_value(cli, "space");
    return space ? strcmp(space, "own") == 0 : strcmp(cli->command->name, "put") == 0;
}

int gn_cli_read_ttl(const struct gn_cli *cli, uint64_t *ttl_s)
{
    gn_time_us ttl = 0;
    const char *text = gn_cli_value(cli, "ttl");
    if (!text)
        return GN_EXIT_DONE;
    if (gn_units_parse_duration(&ttl, text, strlen(text)))
        return gn_cli_fail(GN_EXIT_USAGE, "invalid --ttl '%.40s': expected a duration such as 30s, 10m or 2h", text);
    if (writes_to_dht(cli) && (ttl < GN_SECONDS(1) || ttl > GN_SECONDS(GN_RECORD_TTL_MAX)))
        return gn_cli_fail(GN_EXIT_USAGE, "invalid --ttl '%.40s': expected a duration from 1s to 48h", text);
    if (ttl < GN_SECONDS(1) || ttl > GN_SECONDS(GN_API_KV_TTL_MAX_S))
        return gn_cli_fail(GN_EXIT_USAGE, "invalid --ttl '%.40s': expected a duration from 1s to %llud", text,
                           (unsigned long long)GN_API_KV_TTL_MAX_S / 86400U);
    *ttl_s = ttl / GN_SECONDS(1);
    return GN_EXIT_DONE;
}

int gn_cli_add_ttl(const struct gn_cli *cli, struct gn_rpc_target *target)
{
    uint64_t ttl_s = 0;
    char seconds[24];
    const int code = gn_cli_read_ttl(cli, &ttl_s);
    if (code || ttl_s == 0)
        return code;
    (void)snprintf(seconds, sizeof seconds, "%llu", (unsigned long long)ttl_s);
    gn_rpc_target_query(target, "ttl", gn_slice_str(seconds));
    return GN_EXIT_DONE;
}

int gn_cli_add_wait(const struct gn_cli *cli, struct gn_rpc_target *target, struct gn_rpc_request *request)
{
    char seconds[24];
    const char *wait = gn_cli_value(cli, "wait");
    const bool is_conditional = request->headers_len > 0;
    const bool may_await_members = wait || is_conditional || strcmp(request->method, "DELETE") == 0;
    if (wait && (strspn(wait, "0123456789") != strlen(wait) || strlen(wait) > 3 || strspn(wait, "0") == strlen(wait)))
        return gn_cli_fail(GN_EXIT_USAGE, "invalid --wait '%.40s': expected a number of nodes, such as 3", wait);
    if (wait)
        gn_rpc_target_query(target, "wait", gn_slice_str(wait));
    if (!cli->timeout_us)
        return GN_EXIT_DONE;
    /* A plain write that waits for its turn is stored when this timeout ends. */
    (void)snprintf(seconds, sizeof seconds, "%llu", gn_cli_whole_seconds(cli->timeout_us));
    gn_rpc_target_query(target, "timeout", gn_slice_str(seconds));
    request->timeout_us = gn_time_add(cli->timeout_us, GN_SECONDS(may_await_members ? 3 : 1));
    if (is_conditional)
        request->timeout_us = gn_time_max(request->timeout_us, CUT_OFF_WRITE_MAX);
    return GN_EXIT_DONE;
}

int gn_cli_send_value(struct gn_cli *cli, struct gn_rpc_request *request, const struct gn_rpc_target *target,
                      struct gn_slice value, json_t **answer)
{
    request->target = target->text;
    request->content_type = "application/octet-stream";
    request->body = value;
    return gn_cli_request(cli, request, GN_CLI_LOOKUP_TIMEOUT * 2, NULL, answer);
}

int gn_cli_load_value(struct gn_cli *cli, uint8_t **value, size_t *len, const char *value_arg, size_t max)
{
    const int code = !value_arg || strcmp(value_arg, "-") == 0 ? gn_cli_expect_stdin(cli, "the value") : GN_EXIT_DONE;
    return code ? code : gn_cli_read_value(value, len, value_arg, max);
}

int gn_cli_put_value(struct gn_cli *cli, struct gn_rpc_request *request, struct gn_rpc_target *target,
                     const char *value_arg, size_t max, json_t **answer)
{
    uint8_t *value = NULL;
    size_t len = 0;
    int code = gn_cli_add_ttl(cli, target);
    if (!code)
        code = gn_cli_add_wait(cli, target, request);
    if (!code)
        code = gn_cli_load_value(cli, &value, &len, value_arg, max);
    if (code)
        return code;
    code = gn_cli_send_value(cli, request, target, gn_slice_of(value, len), answer);
    free(value);
    return code;
}

void gn_cli_print_stored(struct gn_cli *cli, const json_t *answer, const char *subject, bool is_in_dht)
{
    char left[GN_UNITS_TEXT_MAX] = "", copies[48] = "";
    const gn_wall_s expires = (gn_wall_s)gn_cli_number(answer, "expires"), now = gn_os_clock_wall();
    const double replicas = gn_cli_number(answer, "replicas");
    if (expires != 0)
        gn_units_show_duration(left, GN_SECONDS(expires > now ? expires - now : 0));
    /* A space replicates after the command has ended, so its count would read as a failure. */
    if (is_in_dht || gn_cli_value(cli, "wait") || !gn_cli_is_brief(cli, stderr))
        (void)snprintf(copies, sizeof copies, " on %.0f node%s", replicas, gn_cli_plural(replicas));
    gn_cli_say(cli, "stored%s, %s%s", copies, expires ? "expires in " : "never expires", left);
    gn_cli_print_readers(cli, answer, subject);
}

int gn_cli_write_value(struct gn_cli *cli, struct gn_slice bytes)
{
    const char *path = gn_cli_value(cli, "output");
    const bool to_stdout = !path || strcmp(path, "-") == 0;
    FILE *out = to_stdout ? stdout : fopen(path, "wbe");
    if (!out)
        return gn_cli_fail(GN_EXIT_FAILED, "cannot write %s: %s", path, strerror(errno));
    bool ok = fwrite(bytes.data, 1, bytes.len, out) == bytes.len;
    if (ok && !path && bytes.len > 0 && bytes.data[bytes.len - 1U] != '\n' && isatty(STDOUT_FILENO))
        ok = fputc('\n', out) != EOF; /* The shell's prompt then starts on its own line. */
    cli->write_error = ok ? 0 : errno;
    if (to_stdout)
        return ok ? GN_EXIT_DONE : gn_cli_report_write_error(cli);
    if (fclose(out) != 0 && ok) {
        ok = false;
        cli->write_error = errno;
    }
    return ok ? GN_EXIT_DONE : gn_cli_fail(GN_EXIT_FAILED, "cannot write %s: %s", path, strerror(cli->write_error));
}
