/* cli/commands/network/topics.c - the commands `publish`, `subscribe` and `topics`. */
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

static int topic_target(struct gn_rpc_target *target, const char *topic)
{
    if (!*topic || strlen(topic) > GN_TOPICS_NAME_MAX)
        return gn_cli_fail(GN_EXIT_USAGE, "invalid topic name: expected 1 to %u bytes, got %zu", GN_TOPICS_NAME_MAX,
                           strlen(topic));
    gn_rpc_target_init(target, "/v1/topics/");
    gn_rpc_target_segment(target, gn_slice_str(topic));
    return GN_EXIT_DONE;
}

static void explain_no_neighbours(struct gn_cli *cli)
{
    json_t *info = NULL;
    gn_cli_say(cli, "published, but no other node is subscribed to '%s', or none can be reached", cli->args[0]);
    if (gn_cli_request(cli, &(struct gn_rpc_request){.method = "GET", .target = "/v1/node"}, GN_SECONDS(5), NULL,
                       &info))
        return;
    if (gn_cli_number(info, "peers") < 1)
        gn_cli_say(cli, "this node knows no DHT server. Topics need a running bootstrap node, 'public = join', or a "
                        "network key with 'mainline = on'");
    json_decref(info);
}

static int cmd_publish(struct gn_cli *cli)
{
    struct gn_rpc_target target;
    uint8_t *data = NULL;
    size_t len = 0;
    json_t *answer = NULL;
    int code = topic_target(&target, cli->args[0]);
    if (!code && (cli->args_len < 2 || strcmp(cli->args[1], "-") == 0))
        code = gn_cli_expect_stdin(cli, "the message");
    if (!code)
        code = gn_cli_read_value(&data, &len, cli->args_len > 1 ? cli->args[1] : NULL, GN_GOSSIP_MESSAGE_MAX);
    if (code)
        return code;
    struct gn_rpc_request request = {.method = "POST",
                                     .target = target.text,
                                     .content_type = "application/octet-stream",
                                     .body = gn_slice_of(data, len)};
    code = gn_cli_request(cli, &request, PUBLISH_TIMEOUT, NULL, &answer);
    free(data);
    if (code)
        return code;
    double neighbours = gn_cli_number(answer, "neighbours");
    if (cli->json)
        gn_cli_print_json(answer);
    else if (neighbours > 0)
        gn_cli_say(cli, "published to %.0f neighbour%s", neighbours, gn_cli_plural(neighbours));
    else
        explain_no_neighbours(cli);
    if (!cli->json)
        gn_cli_say(cli, GN_CLI_NETWORK_READS " this message");
    json_decref(answer);
    return GN_EXIT_DONE;
}

const struct gn_cli_command gn_cli_cmd_publish = {
    .name = "publish",
    .args = "TOPIC [MESSAGE|-]",
    .summary = "send a message to the subscribers of a topic",
    .help = "Sends a signed message of up to 16 KiB to every current subscriber of TOPIC. Reads the message\n"
            "from stdin if MESSAGE is '-' or missing. This node does not need to be subscribed.\n"
            "Messages are not stored, so anyone who subscribes later does not receive them.\n"
            "Any node of the network can read the message.",
    .args_min = 1,
    .args_max = 2,
    .run = cmd_publish,
};

/* Prints the start of the publisher's id and the message on one line. */
static void print_message(const json_t *message)
{
    char text[SHOWN_MAX];
    const char *data = json_string_value(json_object_get(message, "text"));
    gn_cli_sanitize(text, sizeof text, data ? data : gn_cli_text(message, "hex"));
    const double missed = gn_cli_number(message, "missed");
    if (missed > 0)
        (void)fprintf(stderr, "(missed %.0f message%s from %.*s)\n", missed, gn_cli_plural(missed), ID_SHOWN,
                      gn_cli_text(message, "publisher"));
    (void)printf("%.*s %s\n", ID_SHOWN, gn_cli_text(message, "publisher"), text);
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
            gn_cli_fail(strcmp(error, "FULL") == 0 ? GN_EXIT_REFUSED : GN_EXIT_FAILED, "subscribe: %s", detail);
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
        print_message(what);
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

static int cmd_subscribe(struct gn_cli *cli)
{
    struct gn_rpc_target target;
    struct gn_http_header accept = gn_http_header_of("accept", "application/x-ndjson");
    int code = topic_target(&target, cli->args[0]);
    if (code)
        return code;
    struct gn_rpc_request request = {
        .method = "GET", .target = target.text, .headers = &accept, .headers_len = 1, .on_line = on_line, .data = cli};
    return gn_cli_listen(cli, &request);
}

const struct gn_cli_command gn_cli_cmd_subscribe = {
    .name = "subscribe",
    .args = "TOPIC",
    .summary = "print the messages of a topic as they arrive",
    .help = "Prints one line per message, with the start of the publisher's id and the text, until you press\n"
            "Ctrl-C. Binary messages are printed in hex. --json prints all fields. -v also reports neighbours.",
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
