/* cli/commands/network/topics.c - the commands `publish`, `subscribe` and `topics`. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/buffer.h"
#include "cli/commands/common/cmd.h"
#include "cli/commands/kv/own_keys.h"
#include "node/topics/topics.h"
#include "overlay/gossip/gossip.h"
#include "rpc/api/space_topics.h"

/* Default timeout of `publish`. It includes the time to find the topic's members. */
#define PUBLISH_TIMEOUT GN_SECONDS(20)
#define CONFIRM_TIMEOUT GN_MINUTES(11) /* The node ends that wait after ten minutes. */
#define SHOWN_MAX 4096U                /* The most bytes of a message that a terminal shows without --json. */
#define LINES_MAX 256U                 /* The most lines and bytes that one request publishes. */
#define LINES_BYTES 65536U
#define EVENT_MAX ((size_t)8 << 20) /* JSON needs up to six bytes for each byte of a message. */
#define NAME_SHOWN 256U
#define ID_SHOWN 8 /* The number of characters of the publisher's id that are printed. */

static int topic_target(struct gn_cli *cli, struct gn_rpc_target *target)
{
    const char *topic = cli->args[0], *space = gn_cli_value(cli, "space");
    char id[GN_ID_TEXT_LEN + 1U];
    if (!*topic || strlen(topic) > GN_TOPICS_NAME_MAX)
        return gn_cli_fail(GN_EXIT_USAGE, "invalid topic name: expected 1 to %u bytes, got %zu", GN_TOPICS_NAME_MAX,
                           strlen(topic));
    const int code = space ? gn_cli_require_space(cli, id, space) : GN_EXIT_DONE;
    if (code)
        return code;
    gn_rpc_target_init(target, space ? "/v1/spaces/" : "/v1");
    if (space)
        gn_rpc_target_raw(target, id);
    gn_rpc_target_raw(target, "/topics/");
    gn_rpc_target_segment(target, gn_slice_str(topic));
    return GN_EXIT_DONE;
}

static void explain_no_neighbours(struct gn_cli *cli)
{
    json_t *info = NULL;
    gn_cli_say(cli, "published, but no other node is subscribed to '%s', or none can be reached", cli->args[0]);
    if (gn_cli_value(cli, "space") ||
        gn_cli_request(cli, &(struct gn_rpc_request){.method = "GET", .target = "/v1/node"}, GN_SECONDS(5), NULL,
                       &info))
        return;
    if (gn_cli_number(info, "peers") < 1)
        gn_cli_say(cli, "this node knows no DHT server. Topics need a running bootstrap node, 'public = join', or a "
                        "network key with 'mainline = on'");
    json_decref(info);
}

struct publisher {
    struct gn_cli *cli;
    struct gn_rpc_target target;
    size_t messages, message_max;
    double neighbours; /* The result of the previous message. */
    double evicted;    /* The topic's count of evicted messages in that result. */
    double lost;       /* The growth of that count since the first message. */
};

/* Reports the outcome of the first message, and of each message whose outcome differs from the previous one. */
static void report_published(const struct publisher *p, double neighbours)
{
    if (p->messages > 0 && (p->neighbours > 0) == (neighbours > 0))
        return;
    if (neighbours > 0)
        gn_cli_say(p->cli, "published to %.0f neighbour%s", neighbours, gn_cli_plural(neighbours));
    else
        explain_no_neighbours(p->cli);
    if (p->messages == 0 && !gn_cli_value(p->cli, "space"))
        gn_cli_say(p->cli, GN_CLI_NETWORK_READS " this message");
}

static void count_published(struct publisher *p, double neighbours, size_t messages)
{
    for (size_t i = 0; p->cli->json && i < messages; i++)
        (void)printf("{\"neighbours\":%.0f}\n", neighbours);
    if (!p->cli->json)
        report_published(p, neighbours);
    p->messages += messages;
    p->neighbours = neighbours;
}

/* The count starts again if the node has left the topic during a pause. */
static void count_evicted(struct publisher *p, const json_t *result)
{
    const double evicted = gn_cli_number(result, "evicted");
    if (p->messages > 0 && evicted > p->evicted)
        p->lost += evicted - p->evicted;
    p->evicted = evicted;
}

static void count_result(struct publisher *p, const json_t *result, size_t messages)
{
    count_evicted(p, result);
    count_published(p, gn_cli_number(result, "neighbours"), messages);
}

static int publish_message(struct publisher *p, struct gn_slice message)
{
    json_auto_t *response = NULL;
    struct gn_rpc_request request = {
        .method = "POST", .target = p->target.text, .content_type = "application/octet-stream", .body = message};
    const int code = gn_cli_request(p->cli, &request, PUBLISH_TIMEOUT, NULL, &response);
    if (code)
        return code;
    count_result(p, response, 1);
    return GN_EXIT_DONE;
}

/* Returns the length of `text` without a final LF or CRLF. */
static size_t length_of_line(const char *text, size_t len)
{
    if (len == 0 || text[len - 1U] != '\n')
        return len;
    return len > 1U && text[len - 2U] == '\r' ? len - 2U : len - 1U;
}

/* Publishes `count` lines with one request. */
static int publish_together(struct publisher *p, struct gn_slice lines, size_t count)
{
    json_auto_t *result = NULL;
    char *reason = NULL;
    struct gn_rpc_target target = p->target;
    struct gn_rpc_response response = {.detail = ""};
    struct gn_rpc_request request = {
        .method = "POST", .target = target.text, .content_type = "application/octet-stream", .body = lines};
    gn_rpc_target_raw(&target, "/lines");
    p->cli->is_optional = true;
    const int code = gn_cli_request(p->cli, &request, 3U * PUBLISH_TIMEOUT, &response, &result);
    p->cli->is_optional = false;
    if (!code) {
        count_result(p, result, count);
        return GN_EXIT_DONE;
    }
    if (gn_rpc_client_interrupted(p->cli->client))
        return GN_EXIT_INTERRUPTED;
    if (response.status < 400U)
        return gn_cli_fail(code, "publish: %s. Lines %zu to %zu may have been published", response.detail,
                           p->messages + 1U, p->messages + count);
    const size_t failed = strncmp(response.detail, "line ", 5) == 0 ? strtoul(response.detail + 5, &reason, 10) : 0;
    if (failed == 0) /* The node has refused the request as a whole. */
        return gn_cli_fail(code, "publish: %s", response.detail);
    count_published(p, p->neighbours, failed - 1U);
    return gn_cli_fail(code, "publish%s", reason);
}

/* The first line is published alone, because it may wait for the topic's members. */
static int publish_text(struct publisher *p, struct gn_slice text)
{
    int code = GN_EXIT_DONE;
    while (!code && text.len > 0) {
        size_t count = 0, len = 0;
        for (struct gn_slice rest = text; p->messages > 0 && count < LINES_MAX && rest.len > 0; count++) {
            (void)gn_api_take_line(&rest);
            if (text.len - rest.len > LINES_BYTES)
                break;
            len = text.len - rest.len;
        }
        code = count > 1U ? publish_together(p, gn_slice_of(text.data, len), count)
                          : publish_message(p, gn_api_take_line(&text));
        if (count > 1U)
            text = gn_slice_of(text.data + len, text.len - len);
        (void)fflush(stdout);
    }
    if (code)
        gn_cli_say(p->cli, "stopped at line %zu", p->messages + 1U);
    return code;
}

/* Waits until a neighbour has acknowledged the last line. */
static int confirm_lines(struct publisher *p)
{
    json_auto_t *result = NULL;
    struct gn_rpc_target target = p->target;
    struct gn_rpc_request request = {
        .method = "POST", .target = target.text, .content_type = "application/octet-stream"};
    gn_rpc_target_raw(&target, "/lines?confirm=1");
    const int code = gn_cli_request(p->cli, &request, CONFIRM_TIMEOUT, NULL, &result);
    if (code)
        return code;
    count_evicted(p, result);
    const double unconfirmed = gn_cli_number(result, "unconfirmed");
    if (unconfirmed > 0)
        return gn_cli_fail(GN_EXIT_FAILED,
                           "publish: no neighbour has acknowledged the last %.0f message%s. The node keeps trying to "
                           "deliver them for up to ten minutes",
                           unconfirmed, gn_cli_plural(unconfirmed));
    return GN_EXIT_DONE;
}

static int publish_lines(struct publisher *p)
{
    struct gn_buffer input = {0};
    int code = GN_EXIT_DONE;
    for (ssize_t got = 1; !code && got != 0;) {
        const size_t wanted = LINES_BYTES - input.len % LINES_BYTES;
        uint8_t *room = gn_buffer_room(&input, NULL, wanted);
        got = room ? read(STDIN_FILENO, room, wanted) : -1;
        if (got < 0) {
            code =
                errno == EINTR ? GN_EXIT_DONE : gn_cli_fail(GN_EXIT_FAILED, "cannot read stdin: %s", strerror(errno));
            continue;
        }
        gn_buffer_grow(&input, (size_t)got);
        const uint8_t *start = gn_buffer_slice(&input).data, *last = memrchr(room, '\n', (size_t)got);
        /* The node refuses an unfinished line that is already too long. */
        const size_t len = last                                          ? (size_t)(last + 1 - start)
                           : got == 0 || input.len > p->message_max + 1U ? input.len
                                                                         : 0;
        code = publish_text(p, gn_slice_of(start, len));
        gn_buffer_consume(&input, len);
    }
    gn_buffer_fini(&input, NULL);
    if (!code && p->messages > 0)
        code = confirm_lines(p);
    if (p->lost > 0)
        return gn_cli_fail(
            code ? code : GN_EXIT_FAILED,
            "publish: the node had to discard %.0f unsent message%s, because its neighbours were too slow", p->lost,
            gn_cli_plural(p->lost));
    return code;
}

static int cmd_publish(struct gn_cli *cli)
{
    struct publisher p = {
        .cli = cli, .message_max = gn_cli_value(cli, "space") ? GN_API_SPACE_LONG_MESSAGE_MAX : GN_GOSSIP_MESSAGE_MAX};
    const char *message = cli->args_len > 1 && strcmp(cli->args[1], "-") != 0 ? cli->args[1] : NULL;
    const bool by_line = gn_cli_value(cli, "lines") != NULL;
    uint8_t *data = NULL;
    size_t len = 0;
    if (by_line && message)
        return gn_cli_fail(GN_EXIT_USAGE, "--lines reads the messages from stdin, and accepts no MESSAGE");
    int code = topic_target(cli, &p.target);
    if (!code && !message)
        code = gn_cli_expect_stdin(cli, by_line ? "the messages" : "the message");
    if (!code && !by_line)
        code = gn_cli_read_value(&data, &len, message, p.message_max);
    if (code)
        return code;
    code = by_line ? publish_lines(&p) : publish_message(&p, gn_slice_of(data, len));
    free(data);
    return code;
}

static const struct gn_cli_option publish_options[] = {
    {"space", 0, "SPACE", "use a topic of this space, to which only its writers can publish"},
    {"lines", 0, NULL, "send each line of stdin as a message, as soon as the line is complete"},
    {0},
};

const struct gn_cli_command gn_cli_cmd_publish = {
    .name = "publish",
    .args = "TOPIC [MESSAGE|-]",
    .summary = "send a message to the subscribers of a topic",
    .help = "Sends a signed message of up to 16 KiB to every current subscriber of TOPIC. Reads the message\n"
            "from stdin if MESSAGE is '-' or missing. This node does not need to be subscribed.\n"
            "Messages are not stored, but a new subscriber can still receive those of the last 10 seconds.\n"
            "With --lines, waits until a neighbour has the last line, and fails after 18 s without progress.\n\n"
            "Any node of the network can read the message. With --space, only the members of SPACE can read\n"
            "it, and the limit is 15 KiB, or 1 MiB in a space with large values.",
    .options = publish_options,
    .args_min = 1,
    .args_max = 2,
    .run = cmd_publish,
};

/* Prints the start of the publisher's id and the message on one line, with the topic if a pattern has matched it. */
static enum gn_err print_message(const struct gn_cli *cli, const json_t *message)
{
    char topic[NAME_SHOWN];
    const char *name = gn_cli_text(message, "topic");
    const char *data = json_string_value(json_object_get(message, "text"));
    data = data ? data : gn_cli_text(message, "hex");
    const size_t len = length_of_line(data, strlen(data));
    const bool is_truncated = len >= SHOWN_MAX && isatty(STDOUT_FILENO);
    char *text = strndup(data, is_truncated ? SHOWN_MAX - 1U : len);
    if (!text)
        return GN_E_NO_MEMORY;
    if (is_truncated)
        gn_cli_warn("a line of %zu bytes was truncated to 4 KiB. Use --json to print complete messages", len);
    gn_cli_sanitize(text, strlen(text) + 1U, text);
    gn_cli_sanitize(topic, sizeof topic, strcmp(name, cli->args[0]) == 0 ? "" : name);
    const double missed = gn_cli_number(message, "missed");
    if (missed > 0)
        (void)fprintf(stderr, "(missed %.0f message%s from %.*s)\n", missed, gn_cli_plural(missed), ID_SHOWN,
                      gn_cli_text(message, "publisher"));
    (void)printf("%.*s %s%s%s\n", ID_SHOWN, gn_cli_text(message, "publisher"), topic, *topic ? " " : "", text);
    free(text);
    return GN_OK;
}

/* Reports that the node dropped messages because this command read too slowly. With --json, the loss is a line that
 * has `missed` and no message. It is printed immediately, because another message may never arrive. */
static void print_dropped(const struct gn_cli *cli, const json_t *notice)
{
    const double events = gn_cli_number(notice, "events");
    json_t *line = cli->json ? json_pack("{s:I}", "missed", (json_int_t)events) : NULL;
    if (line)
        gn_cli_print_json(line);
    json_decref(line);
    gn_cli_say(cli, "%.0f message%s lost because the output was read too slowly", events, gn_cli_plural(events));
}

/* Reports that the node has refused the subscription. A node that is stopping is reported when the feed ends. */
static void print_refusal(struct gn_cli *cli, const json_t *refusal)
{
    char detail[NAME_SHOWN];
    const char *error = gn_cli_text(refusal, "error");
    gn_cli_sanitize(detail, sizeof detail, gn_cli_text(refusal, "detail"));
    if (strcmp(error, "CLOSED") != 0 && strcmp(error, "CANCELLED") != 0)
        cli->refusal_code =
            gn_cli_fail(strcmp(error, "FULL") == 0 || strcmp(error, "REFUSED") == 0 ? GN_EXIT_REFUSED : GN_EXIT_FAILED,
                        "subscribe: %s", detail);
}

/* Returns the bytes between `start` and the next `end`. The result's data is NULL if `text` lacks either of them. */
static struct gn_slice find_between(struct gn_slice text, const char *start, char end)
{
    const uint8_t *at = memmem(text.data, text.len, start, strlen(start));
    const uint8_t *first = at ? at + strlen(start) : NULL;
    const uint8_t *last = first ? memchr(first, end, (size_t)(text.data + text.len - first)) : NULL;
    return last ? gn_slice_of(first, (size_t)(last - first)) : gn_slice_of(NULL, 0);
}

/* Prints a message in plain ASCII without the cost of a JSON parser. Returns false for any other event. A name in
 * quotes cannot occur inside a JSON string, so a message cannot imitate a field. */
static bool print_plain_message(const struct gn_cli *cli, struct gn_slice line)
{
    const uint8_t *data = find_between(line, "\"data\":", '{').data;
    unsigned high = 0;
    for (size_t i = 0; i < line.len; i++)
        high |= line.data[i] + 1U;
    if (high > 0x7fU || !data || !gn_slice_eq(find_between(line, "\"type\":\"", '"'), gn_slice_str("message")))
        return false;
    if (cli->json) {
        (void)printf("%.*s\n", (int)(line.data + line.len - 1 - data), (const char *)data);
        return true;
    }
    const struct gn_slice publisher = find_between(line, "\"publisher\":\"", '"');
    const struct gn_slice text = find_between(line, "\"missed\":0,\"late\":false,\"text\":\"", '"');
    const struct gn_slice topic = find_between(line, "\"topic\":\"", '"');
    if (publisher.len < ID_SHOWN || !text.data || text.len >= SHOWN_MAX || memchr(line.data, '\\', line.len) ||
        (topic.data && !gn_slice_eq(topic, gn_slice_str(cli->args[0]))))
        return false;
    (void)printf("%.*s %.*s\n", ID_SHOWN, (const char *)publisher.data, (int)text.len, (const char *)text.data);
    return true;
}

static enum gn_err print_event(struct gn_cli *cli, struct gn_slice line)
{
    if (line.len == 0 || print_plain_message(cli, line))
        return GN_OK;
    json_t *event = json_loadb((const char *)line.data, line.len, 0, NULL);
    const char *type = gn_cli_text(event, "type");
    const json_t *what = json_object_get(event, "data");
    enum gn_err err = GN_OK;
    if (!event)
        return GN_E_MALFORMED;
    if (strcmp(type, "message") == 0 && cli->json)
        gn_cli_print_json(what);
    else if (strcmp(type, "message") == 0)
        err = print_message(cli, what);
    else if (strcmp(type, "neighbours") == 0 && *gn_cli_text(what, "trouble"))
        gn_cli_say(cli, "%s", gn_cli_text(what, "trouble"));
    else if (strcmp(type, "neighbours") == 0 && cli->verbose)
        gn_cli_say(cli, "%.0f neighbour%s", gn_cli_number(what, "count"), gn_cli_plural(gn_cli_number(what, "count")));
    else if (strcmp(type, "dropped") == 0)
        print_dropped(cli, what);
    else if (strcmp(type, "refused") == 0)
        print_refusal(cli, what);
    json_decref(event);
    return err;
}

struct event_reader {
    struct gn_cli *cli;
    struct gn_buffer input;
};

/* Prints the complete events, and flushes the output once for all of them. */
static enum gn_err on_events(void *data, struct gn_slice bytes)
{
    struct event_reader *r = data;
    enum gn_err err = r->input.len > EVENT_MAX ? GN_E_LIMIT : GN_OK;
    if (!gn_buffer_append(&r->input, NULL, bytes.data, bytes.len))
        return GN_E_NO_MEMORY;
    struct gn_slice rest = gn_buffer_slice(&r->input);
    while (!err && !ferror(stdout) && rest.len > 0 && memchr(rest.data, '\n', rest.len))
        err = print_event(r->cli, gn_api_take_line(&rest));
    gn_buffer_consume(&r->input, r->input.len - rest.len);
    if (!ferror(stdout))
        return err ? err : gn_cli_end_line(r->cli);
    r->cli->write_error = errno;
    return GN_E_CANCELLED;
}

/* Users of MQTT, NATS and Redis expect their wildcards to work. */
static void warn_of_wildcards(struct gn_cli *cli)
{
    const char *topic = cli->args[0];
    const bool is_foreign = strchr("#>", topic[strlen(topic) - 1U]) || strstr(topic, "/+") || strstr(topic, "+/");
    if (gn_cli_value(cli, "space") && is_foreign)
        gn_cli_say(cli, "'#', '+' and '>' are not wildcards. Use '*' to match several topics");
    else if (!gn_cli_value(cli, "space") && (is_foreign || strchr(topic, '*')))
        gn_cli_say(cli, "a public topic has no wildcards, so only this exact name matches. With --space, '*' matches "
                        "several topics");
}

static int cmd_subscribe(struct gn_cli *cli)
{
    struct gn_rpc_target target;
    struct gn_http_header accept = gn_http_header_of("accept", "application/x-ndjson");
    int code = topic_target(cli, &target);
    if (code)
        return code;
    warn_of_wildcards(cli);
    struct event_reader reader = {.cli = cli};
    struct gn_rpc_request request = {.method = "GET",
                                     .target = target.text,
                                     .headers = &accept,
                                     .headers_len = 1,
                                     .on_bytes = on_events,
                                     .data = &reader};
    code = gn_cli_listen(cli, &request);
    gn_buffer_fini(&reader.input, NULL);
    return code;
}

static const struct gn_cli_option subscribe_options[] = {
    {"space", 0, "SPACE", "use the topics of this space"},
    {0},
};

const struct gn_cli_command gn_cli_cmd_subscribe = {
    .name = "subscribe",
    .args = "TOPIC",
    .summary = "print the messages of a topic as they arrive",
    .help = "Prints one line per message, with the start of the publisher's id and the text, until you press\n"
            "Ctrl-C. Binary messages are printed in hex. --json prints all fields. -v also reports neighbours.\n"
            "Without --json, control characters are printed as '?', and a terminal shows only 4 KiB of a line.\n\n"
            "With --space, TOPIC can be a pattern such as 'sensors/*'. Each line then also names the topic.",
    .options = subscribe_options,
    .args_min = 1,
    .args_max = 1,
    .run = cmd_subscribe,
};

static void print_topic(const char *name, const json_t *topic)
{
    const size_t neighbours = json_array_size(json_object_get(topic, "neighbours"));
    const double messages = gn_cli_number(topic, "delivered");
    (void)printf("%-24s %2zu neighbour%s, %.0f message%s, %.0f missed\n", name, neighbours,
                 gn_cli_plural((double)neighbours), messages, gn_cli_plural(messages), gn_cli_number(topic, "missed"));
}

static int cmd_topics(struct gn_cli *cli)
{
    json_t *answer = NULL, *topic = NULL;
    size_t i = 0;
    int code = gn_cli_request(cli, &(struct gn_rpc_request){.method = "GET", .target = "/v1/topics"}, GN_SECONDS(5),
                              NULL, &answer);
    if (code)
        return code;
    json_array_foreach(json_object_get(answer, "topics"), i, topic)
    {
        char name[NAME_SHOWN];
        gn_cli_sanitize(name, sizeof name,
                        *gn_cli_text(topic, "name") ? gn_cli_text(topic, "name") : gn_cli_text(topic, "id"));
        if (cli->json)
            gn_cli_print_json(topic);
        else
            print_topic(name, topic);
    }
    if (i == 0)
        gn_cli_say(cli, "this node has not joined any topics. Use 'ghostnet subscribe TOPIC' to join one");
    json_decref(answer);
    return GN_EXIT_DONE;
}

const struct gn_cli_command gn_cli_cmd_topics = {
    .name = "topics",
    .args = "",
    .summary = "list the topics that this node has joined",
    .help = "Prints one line per topic with the number of neighbours, received messages and missed messages.",
    .run = cmd_topics,
};
