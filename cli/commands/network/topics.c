/* cli/commands/network/topics.c - the commands `publish`, `subscribe` and `topics`. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/commands/common/cmd.h"
#include "cli/commands/kv/own_keys.h"
#include "node/topics/topics.h"
#include "overlay/gossip/gossip.h"

/* Default timeout of `publish`. It includes the time to find the topic's members. */
#define PUBLISH_TIMEOUT GN_SECONDS(20)
#define SHOWN_MAX 4096U /* The most bytes of a message that are printed without --json. */
#define NAME_SHOWN 256U
#define ID_SHOWN 8 /* The number of characters of the publisher's id that are printed. */

static int topic_target(struct gn_cli *cli, struct gn_rpc_target *target)
{
    const char *topic = cli->args[0], *space = gn_cli_value(cli, "space");
    char id[GN_ID_TEXT_LEN + 1U];
    if (!*topic || strlen(topic) > GN_TOPICS_NAME_MAX)
        return gn_cli_fail(GN_EXIT_USAGE, "invalid topic name: expected 1 to %u bytes, got %zu", GN_TOPICS_NAME_MAX,
                           strlen(topic));
    const int code = space ? gn_cli_require_id_or_name(cli, id, space, "space id") : GN_EXIT_DONE;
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
    size_t messages;
    bool was_heard; /* The previous message may have reached a subscriber. */
};

/* Reports the outcome of the first message, and of each message whose outcome differs from the previous one. */
static void report_published(const struct publisher *p, double neighbours)
{
    if (p->messages > 0 && p->was_heard == (neighbours > 0))
        return;
    if (neighbours > 0)
        gn_cli_say(p->cli, "published to %.0f neighbour%s", neighbours, gn_cli_plural(neighbours));
    else
        explain_no_neighbours(p->cli);
    if (p->messages == 0 && !gn_cli_value(p->cli, "space"))
        gn_cli_say(p->cli, GN_CLI_NETWORK_READS " this message");
}

static int publish_message(struct publisher *p, struct gn_slice message)
{
    json_auto_t *response = NULL;
    struct gn_rpc_request request = {
        .method = "POST", .target = p->target.text, .content_type = "application/octet-stream", .body = message};
    const int code = gn_cli_request(p->cli, &request, PUBLISH_TIMEOUT, NULL, &response);
    if (code)
        return code;
    const double neighbours = gn_cli_number(response, "neighbours");
    if (p->cli->json)
        gn_cli_print_json(response);
    else
        report_published(p, neighbours);
    p->messages++;
    p->was_heard = neighbours > 0;
    return GN_EXIT_DONE;
}

/* Returns the length of `text` without a final LF or CRLF. */
static size_t length_of_line(const char *text, size_t len)
{
    if (len == 0 || text[len - 1U] != '\n')
        return len;
    return len > 1U && text[len - 2U] == '\r' ? len - 2U : len - 1U;
}

static int publish_lines(struct publisher *p)
{
    char line[GN_GOSSIP_MESSAGE_MAX + 2U]; /* The node refuses a line that has been truncated to this size. */
    for (;;) {
        size_t len = 0;
        for (int c = 0; c != '\n' && len < sizeof line && (c = getchar()) != EOF;)
            line[len++] = (char)c;
        if (ferror(stdin))
            return gn_cli_fail(GN_EXIT_FAILED, "cannot read stdin: %s", strerror(errno));
        if (len == 0)
            return GN_EXIT_DONE;
        const int code = publish_message(p, gn_slice_of(line, length_of_line(line, len)));
        if (code) {
            gn_cli_say(p->cli, "stopped at line %zu", p->messages + 1U);
            return code;
        }
        (void)fflush(stdout);
    }
}

static int cmd_publish(struct gn_cli *cli)
{
    struct publisher p = {.cli = cli};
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
        code = gn_cli_read_value(&data, &len, message, GN_GOSSIP_MESSAGE_MAX);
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
            "Messages are not stored, but a new subscriber can still receive those of the last 10 seconds.\n\n"
            "Any node of the network can read the message. With --space, only the members of SPACE can read\n"
            "it, and the limit is 15 KiB.",
    .options = publish_options,
    .args_min = 1,
    .args_max = 2,
    .run = cmd_publish,
};

/* Prints the start of the publisher's id and the message on one line, with the topic if a pattern has matched it. */
static void print_message(const struct gn_cli *cli, const json_t *message)
{
    char line[SHOWN_MAX], text[SHOWN_MAX], topic[NAME_SHOWN];
    const char *name = gn_cli_text(message, "topic");
    const char *data = json_string_value(json_object_get(message, "text"));
    data = data ? data : gn_cli_text(message, "hex");
    (void)snprintf(line, sizeof line, "%.*s", (int)length_of_line(data, strlen(data)), data);
    gn_cli_sanitize(text, sizeof text, line);
    gn_cli_sanitize(topic, sizeof topic, strcmp(name, cli->args[0]) == 0 ? "" : name);
    const double missed = gn_cli_number(message, "missed");
    if (missed > 0)
        (void)fprintf(stderr, "(missed %.0f message%s from %.*s)\n", missed, gn_cli_plural(missed), ID_SHOWN,
                      gn_cli_text(message, "publisher"));
    (void)printf("%.*s %s%s%s\n", ID_SHOWN, gn_cli_text(message, "publisher"), topic, *topic ? " " : "", text);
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

static enum gn_err on_line(void *data, struct gn_slice line)
{
    struct gn_cli *cli = data;
    json_t *event = json_loadb((const char *)line.data, line.len, 0, NULL);
    const char *type = gn_cli_text(event, "type");
    const json_t *what = json_object_get(event, "data");
    if (!event)
        return GN_E_MALFORMED;
    if (strcmp(type, "message") == 0 && cli->json)
        gn_cli_print_json(what);
    else if (strcmp(type, "message") == 0)
        print_message(cli, what);
    else if (strcmp(type, "neighbours") == 0 && *gn_cli_text(what, "trouble"))
        gn_cli_say(cli, "%s", gn_cli_text(what, "trouble"));
    else if (strcmp(type, "neighbours") == 0 && cli->verbose)
        gn_cli_say(cli, "%.0f neighbour%s", gn_cli_number(what, "count"), gn_cli_plural(gn_cli_number(what, "count")));
    else if (strcmp(type, "dropped") == 0)
        print_dropped(cli, what);
    else if (strcmp(type, "refused") == 0)
        print_refusal(cli, what);
    json_decref(event);
    return gn_cli_end_line(cli);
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
    struct gn_rpc_request request = {
        .method = "GET", .target = target.text, .headers = &accept, .headers_len = 1, .on_line = on_line, .data = cli};
    return gn_cli_listen(cli, &request);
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
            "Ctrl-C. Binary messages are printed in hex. --json prints all fields. -v also reports neighbours.\n\n"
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
