/* tests/world/users/topics.c - users who subscribe and publish to topics. */
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "sim/world/faults.h"
#include "tests/world/users/users.h"

#define MESSAGES_MAX 8192U /* Further messages are not published. */
#define BURST_MAX 100U
#define DELIVERY_TIME GN_SECONDS(5)
#define SETTLE_TIME GN_SECONDS(30)
#define REPORT_TIME GN_SECONDS(90)
#define FLOOD_TIME GN_MINUTES(5)
#define HANDOVER_TIME GN_SECONDS(20) /* A stop that takes this long reports that it has lost messages. */
#define FLOOD_PAUSE GN_MS(3)         /* The pause between two requests is long enough to end a batch. */

struct subscriber {
    struct topic *topic;
    unsigned node;
    bool subscribed, connected;
    /* These fields describe the current connection. */
    uint8_t received[MESSAGES_MAX / 8];
    struct {
        uint64_t session, number;
    } latest[MACHINES_MAX];
};

struct topic {
    struct subscriber subscribers[MACHINES_MAX];
    uint8_t publishers[MESSAGES_MAX]; /* The text of a message is its index in this array. */
    bool accepted[MESSAGES_MAX];
    unsigned messages;
    unsigned burst;           /* The first message of the latest burst. */
    bool is_flooded;          /* No message may be late or missed. */
    gn_time_us subscribed_at; /* The time of the latest subscription. */
};

static struct topic topics[TOPICS_MAX];

static bool has_received(const struct subscriber *s, size_t message)
{
    return s->received[message / 8] >> message % 8 & 1U;
}

static void on_event(void *context, json_t *line)
{
    struct subscriber *s = context;
    const json_t *data = json_object_get(line, "data");
    if (strcmp(text_field(line, "type"), "message") != 0)
        return;
    const size_t message = strtoul(text_field(data, "text"), NULL, 10);
    if (message >= s->topic->messages ||
        strcmp(text_field(data, "publisher"), nodes_id(s->topic->publishers[message])) != 0)
        world_fail("message", "node %u received a message that its publisher did not send", s->node);
    if (has_received(s, message))
        world_fail("at-most-once", "node %u received message %zu twice", s->node, message);
    s->received[message / 8] |= (uint8_t)(1U << message % 8);
    if (s->topic->is_flooded && (json_is_true(json_object_get(data, "late")) || number_field(data, "missed") > 0))
        world_fail("burst-order", "node %u received message %zu of a burst late or after a gap", s->node, message);
    if (json_is_true(json_object_get(data, "late")))
        return;
    const unsigned publisher = s->topic->publishers[message];
    if (number_field(data, "session") == s->latest[publisher].session &&
        number_field(data, "number") <= s->latest[publisher].number)
        world_fail("message-order", "node %u received message %zu out of order", s->node, message);
    s->latest[publisher].session = number_field(data, "session");
    s->latest[publisher].number = number_field(data, "number");
}

static void on_disconnected(void *context, const struct response *r)
{
    (void)r;
    ((struct subscriber *)context)->connected = false;
}

static void subscribe(unsigned topic, unsigned node)
{
    struct subscriber *s = &topics[topic].subscribers[node];
    if (s->connected)
        return;
    *s = (struct subscriber){.topic = &topics[topic], .node = node, .subscribed = true, .connected = true};
    topics[topic].subscribed_at = scheduler_now();
    client_send(&(struct call){.node = node, .on_line = on_event, .on_done = on_disconnected, .context = s},
                "GET /v1/topics/topic-%u", topic);
}

static void on_published(void *context, const struct response *r)
{
    *(bool *)context = r->status == 200;
}

static void publish(unsigned topic, unsigned node)
{
    struct topic *t = &topics[topic];
    char text[16];
    if (t->messages == MESSAGES_MAX)
        return;
    snprintf(text, sizeof text, "%u", t->messages);
    bool *accepted = &t->accepted[t->messages];
    t->publishers[t->messages++] = (uint8_t)node;
    client_send(&(struct call){.node = node, .bytes = gn_slice_str(text), .on_done = on_published, .context = accepted},
                "POST /v1/topics/topic-%u", topic);
}

/* Without a server, subscribers find each other only as members of a network with a key. */
static void run_subscribe(struct action *a)
{
    if (nodes_is_up(a->args[0]) && (nodes_server() != SERVER_NONE || nodes_network() == NETWORK_KEY))
        subscribe(a->args[1], a->args[0]);
}

static void run_publish(struct action *a)
{
    for (unsigned i = 0; i < a->args[2] && nodes_is_up(a->args[0]); i++)
        publish(a->args[1], a->args[0]);
}

/* Counts the messages from `first` on that a running subscriber lacks. Sets *node to such a subscriber. */
static unsigned count_missing(const struct topic *t, unsigned first, bool accepted_only, unsigned *node)
{
    for (*node = 0; *node < MACHINES_MAX; ++*node) {
        const struct subscriber *s = &t->subscribers[*node];
        unsigned missing = 0;
        for (unsigned i = first; s->connected && nodes_is_up(*node) && i < t->messages; i++)
            missing += (t->accepted[i] || !accepted_only) && !has_received(s, i);
        if (missing > 0)
            return missing;
    }
    return 0;
}

/* All nodes without a subscription publish at the same moment, as a fleet reports to a collector. The action runs the
 * world until the messages have arrived. */
static void run_report(struct action *a)
{
    const struct topic *t = &topics[a->args[0]];
    const unsigned first = t->messages;
    unsigned node = 0;
    if (t->subscribed_at == 0 || !faults_await_calm(SETTLE_TIME))
        return;
    scheduler_run_until(gn_time_max(faults_latest() + SETTLE_TIME, t->subscribed_at + DELIVERY_TIME));
    for (node = 0; node < MACHINES_MAX; node++)
        for (unsigned i = 0; i < a->args[1] && nodes_is_up(node) && !t->subscribers[node].subscribed; i++)
            publish(a->args[0], node);
    const gn_time_us deadline = scheduler_now() + REPORT_TIME;
    while (scheduler_now() < deadline && count_missing(t, first, false, &node) > 0)
        scheduler_run_until(scheduler_now() + GN_SECONDS(1));
    const unsigned missing = count_missing(t, first, true, &node);
    if (missing > 0)
        world_fail("report", "%u of %u simultaneous messages were accepted, but never reached node %u", missing,
                   t->messages - first, node);
}

struct flooder {
    unsigned sent;
    bool is_waiting;
};

static void on_lines_published(void *context, const struct response *r)
{
    if (r->status != 200)
        world_fail("burst-delivery", "node %u refused a part of its burst with status %u", r->node, r->status);
    ((struct flooder *)context)->is_waiting = false;
}

static void publish_lines(struct flooder *f, unsigned node, const struct action *a)
{
    static char body[65536];
    struct topic *t = &topics[a->args[0]];
    const unsigned messages = a->args[2], bytes = a->args[3], lines = a->args[4];
    size_t len = 0;
    for (unsigned i = 0; i < lines && f->sent < messages && len + bytes + 16U < sizeof body; i++, f->sent++) {
        len += (size_t)snprintf(body + len, sizeof body - len, "%-*u\n", (int)bytes, t->messages);
        t->publishers[t->messages++] = (uint8_t)node;
    }
    f->is_waiting = true;
    client_send(&(struct call){.node = node,
                               .bytes = gn_slice_of(body, len),
                               .on_done = on_lines_published,
                               .context = f,
                               .is_detached = true},
                "POST /v1/topics/topic-%u/lines", a->args[0]);
}

/* Runs the world until every running subscriber has the messages of the latest burst. */
static void await_burst(const struct topic *t, gn_time_us deadline, const char *invariant)
{
    for (unsigned missing, node = 0; (missing = count_missing(t, t->burst, false, &node)) > 0;) {
        if (scheduler_now() > deadline)
            world_fail(invariant, "%u messages of a burst never reached node %u", missing, node);
        scheduler_run_until(scheduler_now() + GN_SECONDS(1));
    }
}

/* Returns false if the node has run out of time for its messages. */
static bool stop_publisher(unsigned node)
{
    const gn_time_us began = scheduler_now();
    nodes_stop(node);
    while (nodes_is_running(node))
        scheduler_run_until(scheduler_now() + GN_MS(100));
    return scheduler_now() - began < HANDOVER_TIME;
}

/* A subscriber that was absent during the latest burst must receive all of its messages. */
static void run_catch_up(struct action *a)
{
    await_burst(&topics[a->args[0]], scheduler_now() + FLOOD_TIME, "burst-absence");
}

/* The first nodes each publish a burst, and the last of them may then stop cleanly. The action runs the world until
 * every subscriber has every message. */
static void run_flood(struct action *a)
{
    struct topic *t = &topics[a->args[0]];
    struct flooder flooders[MACHINES_MAX] = {0};
    const unsigned first = t->messages;
    const gn_time_us deadline = scheduler_now() + FLOOD_TIME;
    unsigned node = 0;
    t->is_flooded = a->args[4] > 0 && first + a->args[1] * a->args[2] < MESSAGES_MAX;
    for (bool is_publishing = t->is_flooded; is_publishing; scheduler_run_until(scheduler_now() + FLOOD_PAUSE)) {
        is_publishing = false;
        for (node = 0; node < a->args[1]; node++) {
            if (nodes_is_up(node) && !flooders[node].is_waiting && flooders[node].sent < a->args[2])
                publish_lines(&flooders[node], node, a);
            is_publishing |= flooders[node].is_waiting;
        }
    }
    const bool stops = a->args[5] && a->args[1] > 0;
    t->burst = first;
    if (!stops || stop_publisher(a->args[1] - 1U))
        await_burst(t, deadline, stops ? "burst-stop" : "burst-delivery");
    t->is_flooded = false;
}

/* The first subscriber publishes a message, which every subscriber must receive. */
static bool check_topic(unsigned topic, struct problem *out)
{
    const struct topic *t = &topics[topic];
    const unsigned message = t->messages;
    unsigned first = MACHINES_MAX;
    for (unsigned node = MACHINES_MAX; node-- > 0;) {
        if (t->subscribers[node].subscribed) {
            subscribe(topic, node);
            first = node;
        }
    }
    if (first == MACHINES_MAX || message == MESSAGES_MAX)
        return true;
    const gn_time_us deadline = scheduler_now() + DELIVERY_TIME;
    publish(topic, first);
    for (unsigned node = 0; node < MACHINES_MAX; node++)
        while (t->subscribers[node].subscribed && !has_received(&t->subscribers[node], message))
            if (!scheduler_step(deadline))
                return unfulfilled(out, "delivery", "messages of node %u on topic %u do not reach node %u", first,
                                   topic, node);
    return true;
}

static bool check_topics(struct problem *out)
{
    for (unsigned node = 0; node < MACHINES_MAX; node++)
        if (nodes_is_up(node) && nodes_count_bans(node) > 0)
            world_fail("ban", "node %u has banned an honest peer", node);
    for (unsigned i = 0; i < TOPICS_MAX; i++)
        if (!check_topic(i, out))
            return false;
    return true;
}

static void resubscribe(unsigned node)
{
    for (unsigned i = 0; i < TOPICS_MAX; i++)
        if (topics[i].subscribers[node].subscribed)
            subscribe(i, node);
}

static const struct verb verbs[] = {
    {"subscribe", run_subscribe, {NODE_PARAMETER, {"topic", TOPICS_MAX - 1, NULL}}},
    {"publish", run_publish, {NODE_PARAMETER, {"topic", TOPICS_MAX - 1, NULL}, {"messages", BURST_MAX, NULL}}},
    {"report", run_report, {{"topic", TOPICS_MAX - 1, NULL}, {"messages", BURST_MAX, NULL}}},
    {"flood",
     run_flood,
     {{"topic", TOPICS_MAX - 1, NULL},
      {"publishers", MACHINES_MAX, NULL},
      {"messages", MESSAGES_MAX, NULL},
      {"bytes", 16384, NULL},
      {"lines", BURST_MAX, NULL},
      {"stop", 0, "no|yes"}}},
    {"catch-up", run_catch_up, {{"topic", TOPICS_MAX - 1, NULL}}},
    {.name = NULL},
};

const struct users topic_users = {.verbs = verbs, .node_started = resubscribe, .check = check_topics};
