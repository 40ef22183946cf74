/* cli/commands/dht.c - ping, find, put, get, republish, kv. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/id.h"
#include "base/units.h"
#include "cli/commands/cmd.h"
#include "cli/commands/ticket.h"
#include "cli/term/table.h"

#define VALUE_MAX 65536U
#define LOOKUP_WITHIN GN_SECONDS(15)
#define REPUBLISH_WITHIN GN_SECONDS(60)

/* For ?timeout=: whole seconds, rounded up. */
static unsigned long long seconds_of(gn_time_us us)
{
    return (unsigned long long)((us + GN_SECONDS(1) - 1) / GN_SECONDS(1));
}

/* "ID" or "ID@HOST:PORT": connects first in the second case. Fills `id`. */
static int take_peer(struct gn_cli *cli, char id[GN_ID_TEXT_LEN + 1], const char *text)
{
    static const struct gn_cli_ids peers = {
        .target = "/v1/peers", .array = "peers", .member = "id", .what = "peer", .command = "peers"};
    struct gn_id parsed;
    size_t len = strcspn(text, "@");
    if (text[len] == '\0' && strchr(text, ':'))
        return gn_cli_fail(GN_EXIT_USAGE, "'%.80s' has no id: 'ghostnet connect %.80s' reaches whoever is there", text,
                           text);
    if (text[len] == '\0')
        return gn_cli_take_id(cli, id, text, &peers);
    if (gn_id_parse(&parsed, text, len))
        return gn_cli_fail(GN_EXIT_USAGE, "'%.80s' is not a peer: give an id of 52 characters, or ID@HOST:PORT", text);
    gn_id_print(id, &parsed);
    json_t *request = json_pack("{s:s}", "address", text);
    char target[48] = "/v1/peers";
    if (cli->timeout_us)
        (void)snprintf(target, sizeof target, "/v1/peers?timeout=%llu", seconds_of(cli->timeout_us));
    char *body = request ? json_dumps(request, JSON_COMPACT) : NULL;
    json_decref(request);
    if (!body)
        return gn_cli_fail(GN_EXIT_USAGE, "'%.80s' is not an address", text);
    struct gn_rpc_request connect = {.method = "POST", .target = target, .body = gn_slice_str(body)};
    int code = gn_cli_request(cli, &connect, LOOKUP_WITHIN, NULL, NULL);
    free(body);
    return code;
}

int gn_cli_cmd_ping(struct gn_cli *cli)
{
    char id[GN_ID_TEXT_LEN + 1], target[128];
    json_t *pong = NULL;
    int code = take_peer(cli, id, gn_cli_trim(cli->args[0]));
    if (code)
        return code;
    (void)snprintf(target, sizeof target, "/v1/peers/%s/ping", id);
    code =
        gn_cli_request(cli, &(struct gn_rpc_request){.method = "POST", .target = target}, LOOKUP_WITHIN, NULL, &pong);
    if (code)
        return code;
    if (cli->json)
        gn_cli_print_json(pong);
    else
        (void)printf("%s@%s answers in %.2f ms\n", gn_cli_text(pong, "id"), gn_cli_text(pong, "address"),
                     gn_cli_number(pong, "rtt_ms"));
    json_decref(pong);
    return GN_EXIT_DONE;
}

/* ---- find ------------------------------------------------------------------------------------------------------ */

struct finding {
    struct gn_cli *cli;
    json_t *result;
    bool header;
};

static void print_hop(struct finding *f, const json_t *hop)
{
    const json_t *rtt = json_object_get(hop, "rtt_ms");
    char text[24] = "-";
    if (!f->header)
        (void)printf("%8s  %5s  %-52s  %-21s  %4s  %9s  %-8s  %5s  %s\n", "at ms", "round", "peer", "address", "bits",
                     "rtt ms", "outcome", "named", "why");
    f->header = true;
    if (json_is_number(rtt))
        (void)snprintf(text, sizeof text, "%.2f", json_number_value(rtt));
    (void)printf("%8.1f  %5.0f  %s  %-21s  %4.0f  %9s  %-8s  %5.0f  %s\n", gn_cli_number(hop, "at_ms"),
                 gn_cli_number(hop, "round"), gn_cli_text(hop, "id"), gn_cli_text(hop, "address"),
                 gn_cli_number(hop, "common_bits"), text, gn_cli_text(hop, "outcome"), gn_cli_number(hop, "learned"),
                 gn_cli_text(hop, "reason"));
}

static enum gn_err on_line(void *data, struct gn_slice line)
{
    struct finding *f = data;
    json_t *event = json_loadb((const char *)line.data, line.len, 0, NULL);
    json_t *hop = json_object_get(event, "hop");
    json_t *result = json_object_get(event, "result");
    if (hop && f->cli->json)
        gn_cli_print_json(event);
    else if (hop)
        print_hop(f, hop);
    if (result)
        f->result = json_incref(result);
    json_decref(event);
    return gn_cli_end_line(f->cli);
}

static void print_found(struct finding *f)
{
    json_t *peer = NULL;
    size_t i = 0;
    if (f->cli->json) {
        gn_cli_print_json(f->result);
        return;
    }
    if (f->header)
        (void)printf("\n");
    json_array_foreach(json_object_get(f->result, "providers"), i, peer)
    {
        (void)printf("provider %s@%s\n", gn_cli_text(peer, "id"), gn_cli_text(peer, "address"));
    }
    json_array_foreach(json_object_get(f->result, "nearest"), i, peer)
    {
        double bits = gn_cli_number(peer, "common_bits");
        (void)printf("%s@%-21s %3.0f bit%s\n", gn_cli_text(peer, "id"), gn_cli_text(peer, "address"), bits,
                     gn_cli_plural(bits));
    }
    const size_t nearest = json_array_size(json_object_get(f->result, "nearest"));
    gn_cli_say(f->cli, "%zu node%s, %.0f asked, %.0f answered, %.0f timed out, depth %.0f, %.1f ms", nearest,
               gn_cli_plural((double)nearest), gn_cli_number(f->result, "asked"), gn_cli_number(f->result, "answered"),
               gn_cli_number(f->result, "timeouts"), gn_cli_number(f->result, "depth"),
               gn_cli_number(f->result, "took_ms"));
}

int gn_cli_cmd_find(struct gn_cli *cli)
{
    struct finding f = {.cli = cli};
    char body[256], target[GN_ID_TEXT_LEN + 1];
    const char *want = gn_cli_value(cli, "want");
    if (gn_cli_read_id(target, cli->args[0]))
        return gn_cli_fail(GN_EXIT_USAGE, "'%.80s' is not an id or key: it has 52 characters", cli->args[0]);
    if (want && strcmp(want, "nodes") != 0 && strcmp(want, "value") != 0 && strcmp(want, "providers") != 0 &&
        strcmp(want, "public-providers") != 0)
        return gn_cli_fail(GN_EXIT_USAGE, "--want '%s': use nodes, value, providers or public-providers", want);
    int n = snprintf(body, sizeof body, "{\"target\":\"%s\",\"explain\":%s,\"secure\":%s,\"want\":\"%s\"}", target,
                     gn_cli_value(cli, "explain") ? "true" : "false", gn_cli_value(cli, "secure") ? "true" : "false",
                     want ? want : "nodes");
    struct gn_http_header accept = gn_http_header_of("accept", "application/x-ndjson");
    struct gn_rpc_request request = {.method = "POST",
                                     .target = "/v1/dht/find",
                                     .headers = &accept,
                                     .headers_len = 1,
                                     .body = gn_slice_of(body, (size_t)n),
                                     .on_line = on_line,
                                     .data = &f};
    int code = gn_cli_request(cli, &request, LOOKUP_WITHIN, NULL, NULL);
    if (!code && f.result)
        print_found(&f);
    json_decref(f.result);
    return code;
}

/* ---- put, get -------------------------------------------------------------------------------------------------- */

/* --wait N: the node is given as long as --timeout says, and its own word comes before the end of our patience. */
static int take_wait(const struct gn_cli *cli, struct gn_rpc_target *target, struct gn_rpc_request *request)
{
    char seconds[24];
    const char *wait = gn_cli_value(cli, "wait");
    if (!wait)
        return GN_EXIT_DONE;
    if (strspn(wait, "0123456789") != strlen(wait) || strlen(wait) > 3 || strspn(wait, "0") == strlen(wait))
        return gn_cli_fail(GN_EXIT_USAGE, "--wait '%.40s': use the number of nodes that are to have it", wait);
    gn_rpc_target_query(target, "wait", gn_slice_str(wait));
    if (cli->timeout_us) {
        (void)snprintf(seconds, sizeof seconds, "%llu", seconds_of(cli->timeout_us));
        gn_rpc_target_query(target, "timeout", gn_slice_str(seconds));
        request->timeout_us = gn_time_add(cli->timeout_us, GN_SECONDS(3));
    }
    return GN_EXIT_DONE;
}

/* Sends a value to `target`, which has the options in it; request has the method and more fields. */
static int send_value(struct gn_cli *cli, struct gn_rpc_request *request, const struct gn_rpc_target *target,
                      struct gn_slice value, json_t **answer)
{
    request->target = target->text;
    request->content_type = "application/octet-stream";
    request->body = value;
    return gn_cli_request(cli, request, LOOKUP_WITHIN * 2, NULL, answer);
}

/* The value of an argument, or stdin. */
static int put_bytes(struct gn_cli *cli, struct gn_rpc_request *request, struct gn_rpc_target *target,
                     const char *value_arg, json_t **answer)
{
    uint8_t *value = NULL;
    size_t len = 0;
    int code = gn_cli_take_ttl(cli, target);
    if (!code)
        code = take_wait(cli, target, request);
    if (!code && (!value_arg || strcmp(value_arg, "-") == 0))
        code = gn_cli_expect_stdin(cli, "the value");
    if (!code)
        code = gn_cli_read_value(&value, &len, value_arg, VALUE_MAX);
    if (code)
        return code;
    code = send_value(cli, request, target, gn_slice_of(value, len), answer);
    free(value);
    return code;
}

static void print_stored(struct gn_cli *cli, const json_t *answer)
{
    char left[GN_CLI_LEFT_MAX];
    gn_cli_show_left(left, json_integer_value(json_object_get(answer, "expires")));
    double replicas = gn_cli_number(answer, "replicas");
    gn_cli_say(cli, "stored on %.0f node%s, %s", replicas, gn_cli_plural(replicas), left);
}

int gn_cli_cmd_put(struct gn_cli *cli)
{
    struct gn_rpc_target target;
    json_t *answer = NULL;
    if (cli->args_len > 1)
        return gn_cli_fail(
            GN_EXIT_USAGE,
            "too many arguments, from '%s' on: a value below a name of yours is 'ghostnet kv put %.60s %.60s'",
            cli->args[1], cli->args[0], cli->args[1]);
    gn_rpc_target_init(&target, "/v1/records");
    struct gn_rpc_request request = {.method = "POST"};
    int code = put_bytes(cli, &request, &target, cli->args_len ? cli->args[0] : NULL, &answer);
    if (code)
        return code;
    if (cli->json)
        gn_cli_print_json(answer);
    else
        (void)printf("%s\n", gn_cli_text(answer, "key"));
    if (!cli->json)
        print_stored(cli, answer);
    json_decref(answer);
    if (cli->args_len)
        gn_cli_tell_file(cli, cli->args[0], "put");
    return GN_EXIT_DONE;
}

/* The answer's bytes to stdout or -o FILE. */
static int write_value_out(struct gn_cli *cli, struct gn_slice bytes)
{
    const char *path = gn_cli_value(cli, "output");
    const bool to_stdout = !path || strcmp(path, "-") == 0;
    FILE *out = to_stdout ? stdout : fopen(path, "wbe");
    if (!out)
        return gn_cli_fail(GN_EXIT_FAILED, "cannot write %s: %s", path, strerror(errno));
    bool ok = fwrite(bytes.data, 1, bytes.len, out) == bytes.len;
    cli->write_error = ok ? 0 : errno;
    if (to_stdout)
        return ok ? GN_EXIT_DONE : gn_cli_tell_write_error(cli);
    if (fclose(out) != 0 && ok) {
        ok = false;
        cli->write_error = errno;
    }
    return ok ? GN_EXIT_DONE : gn_cli_fail(GN_EXIT_FAILED, "cannot write %s: %s", path, strerror(cli->write_error));
}

int gn_cli_cmd_get(struct gn_cli *cli)
{
    char target[96], key[GN_ID_TEXT_LEN + 1];
    struct gn_rpc_response response;
    if (gn_cli_is_link(cli->args[0]))
        return gn_cli_cmd_fetch(cli);
    if (gn_cli_read_id(key, cli->args[0]))
        return gn_cli_fail(
            GN_EXIT_USAGE,
            "'%.80s' is not a key: it has 52 characters; a name that you chose is read with 'ghostnet kv "
            "get'",
            cli->args[0]);
    (void)snprintf(target, sizeof target, "/v1/records/%s", key);
    int code = gn_cli_request(cli, &(struct gn_rpc_request){.method = "GET", .target = target}, LOOKUP_WITHIN * 2,
                              &response, NULL);
    return code ? code : write_value_out(cli, response.body);
}

/* ---- republish -------------------------------------------------------------------------------------------------- */

static int print_republished(struct gn_cli *cli, const json_t *answer)
{
    const double published = gn_cli_number(answer, "published"), failed = gn_cli_number(answer, "failed");
    const double copies = gn_cli_number(answer, "copies");
    if (cli->json)
        gn_cli_print_json(answer);
    else if (published + failed == 0)
        gn_cli_say(cli, "this node owns nothing to publish");
    else if (published > 0)
        (void)printf("%.0f key%s published again: %.0f cop%s, at least %.0f per key, in %.1f s\n", published,
                     gn_cli_plural(published), copies, copies == 1 ? "y" : "ies", gn_cli_number(answer, "copies_min"),
                     gn_cli_number(answer, "took_ms") / 1000);
    if (failed == 0)
        return GN_EXIT_DONE;
    return gn_cli_fail(GN_EXIT_FAILED, "%.0f of %.0f keys found no node: they are tried again, see 'ghostnet doctor'",
                       failed, published + failed);
}

int gn_cli_cmd_republish(struct gn_cli *cli)
{
    gn_time_us within = cli->timeout_us ? cli->timeout_us : REPUBLISH_WITHIN;
    char target[64];
    json_t *answer = NULL;
    (void)snprintf(target, sizeof target, "/v1/dht/republish?timeout=%llu", seconds_of(within));
    /* The node's own word comes first: it knows how far it got. */
    struct gn_rpc_request request = {
        .method = "POST", .target = target, .timeout_us = gn_time_add(within, GN_SECONDS(3))};
    int code = gn_cli_request(cli, &request, within, NULL, &answer);
    if (code)
        return code;
    code = print_republished(cli, answer);
    json_decref(answer);
    return code;
}

/* ---- kv -------------------------------------------------------------------------------------------------------- */

#define TICKET "ghostspace:"
#define KEY_SHOWN 768U /* bytes of a key in an answer: three for one that is no UTF-8 */

/* A ticket for --space names the space, too. NULL: it is none. */
static const char *ticket_of(struct gn_cli *cli)
{
    const char *space = gn_cli_value(cli, "space");
    return space && strncmp(space, TICKET, strlen(TICKET)) == 0 ? space : NULL;
}

/* KEY, or SPACE/KEY with the id of a space. */
static int kv_target(struct gn_cli *cli, struct gn_rpc_target *target, const char *key)
{
    const char *space = gn_cli_value(cli, "space");
    struct gn_id id;
    char named[GN_ID_TEXT_LEN + 1U];
    if (ticket_of(cli) && gn_id_parse(&id, space + strlen(TICKET), strcspn(space + strlen(TICKET), "?")) == GN_OK) {
        gn_id_print(named, &id);
        space = named;
    }
    if (!space && key && strlen(key) > GN_ID_TEXT_LEN + 1U && key[GN_ID_TEXT_LEN] == '/' &&
        gn_id_parse(&id, key, GN_ID_TEXT_LEN) == GN_OK) {
        gn_id_print(named, &id);
        space = named;
        key += GN_ID_TEXT_LEN + 1U;
    }
    if (space && strcmp(space, "own") != 0 && space != named) {
        if (gn_cli_read_id(named, space))
            return gn_cli_fail(GN_EXIT_USAGE, "--space '%.80s' is not an id: it has 52 characters", space);
        space = named;
    }
    if (key && !*key)
        return gn_cli_fail(GN_EXIT_USAGE, "a key has at least one character");
    gn_rpc_target_init(target, "/v1/kv/");
    gn_rpc_target_segment(target, gn_slice_str(space ? space : "own"));
    if (key) {
        size_t len = strlen(key);
        while (len > 1 && (key[len - 1] == '\n' || key[len - 1] == '\r') && strcmp(cli->command->name, "kv del") != 0)
            len--; /* of a file that it was read from; one that another program has made can be deleted */
        gn_rpc_target_raw(target, "/");
        gn_rpc_target_segment(target, gn_slice_of(key, len));
    }
    return GN_EXIT_DONE;
}

/* --if-version V: 0 means that there must be none. */
static int if_version(struct gn_cli *cli, struct gn_http_header *header, char etag[32], size_t *len)
{
    const char *version = gn_cli_value(cli, "if-version");
    *len = 0;
    if (!version)
        return GN_EXIT_DONE;
    size_t digits = strspn(version, "0123456789");
    if (digits == 0 || digits > 19 || version[digits])
        return gn_cli_fail(GN_EXIT_USAGE, "--if-version '%s' is not a version: use a number, 0 = must not exist",
                           version);
    bool none = strspn(version, "0") == digits;
    (void)snprintf(etag, 32, "\"%s\"", version);
    *header = none ? gn_http_header_of("if-none-match", "*") : gn_http_header_of("if-match", etag);
    *len = 1;
    return GN_EXIT_DONE;
}

static int kv_written(struct gn_cli *cli, json_t *answer)
{
    if (cli->json)
        gn_cli_print_json(answer);
    else
        (void)printf("%.0f\n", gn_cli_number(answer, "version"));
    if (!cli->json)
        print_stored(cli, answer);
    json_decref(answer);
    return GN_EXIT_DONE;
}

/* One line of many: KEY=VALUE, or KEY, a tab and VALUE. False: it is neither. */
static bool split_line(char *line, char **value)
{
    char *sign = line + strcspn(line, "=\t");
    if (*sign == '\0' || sign == line)
        return false;
    *value = sign + 1;
    *sign = '\0';
    return true;
}

static int put_line(struct gn_cli *cli, char *line, const char *path, unsigned number)
{
    struct gn_rpc_target target;
    struct gn_rpc_request request = {.method = "PUT"};
    json_t *answer = NULL;
    char *value = NULL;
    if (!split_line(line, &value))
        return gn_cli_fail(GN_EXIT_USAGE, "%s:%u: no KEY=VALUE: what stands above it is stored", path, number);
    int code = kv_target(cli, &target, line);
    if (!code)
        code = gn_cli_take_ttl(cli, &target);
    if (!code)
        code = take_wait(cli, &target, &request);
    if (!code)
        code = send_value(cli, &request, &target, gn_slice_str(value), &answer);
    if (code)
        (void)gn_cli_fail(code, "%s:%u: this key was not stored; those above it are", path, number);
    else if (cli->json)
        gn_cli_print_json(answer);
    json_decref(answer);
    return code;
}

/* Keys and values from a file or pipe, one after the other. */
static int put_many(struct gn_cli *cli, const char *path)
{
    const bool from_stdin = strcmp(path, "-") == 0;
    uint8_t *text = NULL;
    size_t len = 0;
    unsigned number = 0, stored = 0;
    if (cli->args_len > 0 || gn_cli_value(cli, "if-version"))
        return gn_cli_fail(GN_EXIT_USAGE, "--from takes all keys from the file: give no KEY, and no --if-version");
    int code = gn_cli_expect_stdin(cli, from_stdin ? "lines of KEY=VALUE" : NULL);
    if (!code)
        code = gn_cli_read_text(&text, &len, path);
    for (char *line = (char *)text, *end = line + len; !code && line < end;) {
        char *next = memchr(line, '\n', (size_t)(end - line));
        next = next ? next : end;
        *next = '\0';
        number++;
        if (*line && *line != '#') {
            code = put_line(cli, line, from_stdin ? "stdin" : path, number);
            stored += !code;
        }
        line = next + 1;
    }
    free(text);
    if (!code)
        gn_cli_say(cli, "%u key%s stored", stored, gn_cli_plural(stored));
    return code;
}

static int put_key(struct gn_cli *cli, const char *key, const char *value, json_t **answer)
{
    struct gn_rpc_target target;
    struct gn_http_header header;
    char etag[32];
    size_t headers = 0;
    int code = kv_target(cli, &target, key);
    if (!code)
        code = if_version(cli, &header, etag, &headers);
    if (!code)
        code = put_bytes(cli, &(struct gn_rpc_request){.method = "PUT", .headers = &header, .headers_len = headers},
                         &target, value, answer);
    return code;
}

int gn_cli_cmd_kv_put(struct gn_cli *cli)
{
    json_t *answer = NULL;
    if (gn_cli_value(cli, "from"))
        return put_many(cli, gn_cli_value(cli, "from"));
    if (cli->args_len == 0)
        return gn_cli_fail(GN_EXIT_USAGE, "kv put wants KEY [VALUE|-], or --from FILE: see 'ghostnet help kv put'");
    int code = put_key(cli, cli->args[0], cli->args_len > 1 ? cli->args[1] : NULL, &answer);
    if (code)
        return code;
    code = kv_written(cli, answer);
    if (cli->args_len > 1) {
        char command[96];
        (void)snprintf(command, sizeof command, "kv put %.80s", cli->args[0]);
        gn_cli_tell_file(cli, cli->args[1], command);
    }
    return code;
}

static int get_value(struct gn_cli *cli)
{
    struct gn_rpc_target target;
    struct gn_rpc_response response;
    const char *ticket = ticket_of(cli);
    const struct gn_http_header header = gn_http_header_of("x-ghost-ticket", ticket ? ticket : "");
    int code = kv_target(cli, &target, cli->args[0]);
    struct gn_rpc_request request = {
        .method = "GET", .target = target.text, .headers = &header, .headers_len = ticket ? 1 : 0};
    if (!code)
        code = gn_cli_request(cli, &request, LOOKUP_WITHIN, &response, NULL);
    return code ? code : write_value_out(cli, response.body);
}

/* `--space -`: the ticket comes from stdin. One that was pasted becomes what it was. */
int gn_cli_cmd_kv_get(struct gn_cli *cli)
{
    char *ticket = NULL;
    int code = GN_EXIT_DONE;
    for (size_t i = cli->given_len; !code && !ticket && i > 0; i--) {
        const char *value = cli->given[i - 1].value;
        if (strcmp(cli->given[i - 1].option->name, "space") != 0 || !gn_cli_is_ticket(value))
            continue;
        code = gn_cli_ticket(&ticket, value);
        cli->given[i - 1].value = ticket;
    }
    if (!code)
        code = get_value(cli);
    free(ticket);
    return code;
}

int gn_cli_cmd_kv_del(struct gn_cli *cli)
{
    struct gn_rpc_target target;
    struct gn_http_header header;
    char etag[32];
    size_t headers = 0;
    json_t *answer = NULL;
    int code = kv_target(cli, &target, cli->args[0]);
    if (!code)
        code = if_version(cli, &header, etag, &headers);
    if (code)
        return code;
    struct gn_rpc_request request = {
        .method = "DELETE", .target = target.text, .headers = &header, .headers_len = headers};
    code = gn_cli_request(cli, &request, LOOKUP_WITHIN * 2, NULL, &answer);
    return code ? code : kv_written(cli, answer);
}

/* list NULL: for programs, in a form that does not change. */
static void print_key(const struct gn_cli *cli, struct gn_listing *list, const json_t *entry)
{
    char key[KEY_SHOWN], left[GN_CLI_LEFT_MAX], version[32], bytes[GN_UNITS_TEXT_MAX];
    if (cli->json) {
        gn_cli_print_json(entry);
        return;
    }
    gn_cli_sanitize(key, sizeof key, gn_cli_text(entry, "key")); /* other members choose names, too */
    gn_cli_show_left(left, json_integer_value(json_object_get(entry, "expires")));
    if (list) {
        (void)snprintf(version, sizeof version, "%.0f", gn_cli_number(entry, "version"));
        gn_units_show_size(bytes, (uint64_t)gn_cli_number(entry, "size"));
        const char *const cells[] = {key, version, bytes, left};
        gn_listing_add(list, cells);
        return;
    }
    double size = gn_cli_number(entry, "size");
    (void)printf("%-40s  version %-6.0f %8.0f byte%-2s %s\n", key, gn_cli_number(entry, "version"), size,
                 gn_cli_plural(size), left);
}

static int list_keys(struct gn_cli *cli, struct gn_listing *list)
{
    struct gn_rpc_target target;
    char after[KEY_SHOWN] = "";
    json_t *answer = NULL, *entry = NULL;
    size_t i = 0;
    for (bool more = true; more;) {
        char last[KEY_SHOWN] = "";
        int code = kv_target(cli, &target, NULL);
        if (code)
            return code;
        if (cli->args_len)
            gn_rpc_target_query(&target, "prefix", gn_slice_str(cli->args[0]));
        if (*after)
            gn_rpc_target_query(&target, "after", gn_slice_str(after));
        code = gn_cli_request(cli, &(struct gn_rpc_request){.method = "GET", .target = target.text}, LOOKUP_WITHIN,
                              NULL, &answer);
        if (code)
            return code;
        json_array_foreach(json_object_get(answer, "entries"), i, entry)
        {
            print_key(cli, list, entry);
            (void)snprintf(last, sizeof last, "%s", gn_cli_text(entry, "key"));
        }
        more = json_is_true(json_object_get(answer, "more"));
        json_decref(answer);
        if (more && strcmp(last, after) <= 0) /* a name that is no text says nothing of where it stands */
            return gn_cli_fail(GN_EXIT_FAILED, "kv list: there are more keys, behind names that are no text");
        memcpy(after, last, sizeof after);
    }
    return GN_EXIT_DONE;
}

int gn_cli_cmd_kv_list(struct gn_cli *cli)
{
    static const struct gn_listing_column columns[] = {{.title = "key"},
                                                       {.title = "version", .right = true},
                                                       {.title = "size", .right = true, .drop = 1},
                                                       {.title = "expires", .right = true, .drop = 2},
                                                       {0}};
    const size_t width = cli->json ? 0 : gn_listing_width();
    struct gn_listing list;
    gn_listing_init(&list, columns);
    int code = list_keys(cli, width ? &list : NULL);
    gn_listing_print(&list, stdout, width);
    gn_listing_fini(&list);
    return code;
}
