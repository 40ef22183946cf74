/* node/topics/topics.c - drives the gossip engine, finds topic members through the DHT, and notifies subscribers. */
#include "node/topics/topics.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/delay.h"
#include "base/hash.h"
#include "base/list.h"
#include "base/os_clock.h"
#include "base/os_random.h"
#include "base/ratelimit.h"
#include "base/rng.h"
#include "node/host/best_addr.h"
#include "node/host/upkeep.h"
#include "node/limits/memory.h"
#include "node/loop/loop.h"
#include "node/topics/idle.h"
#include "node/topics/streams.h"
#include "overlay/msg/record.h"
#include "transport/link/link_paths.h"

/* The lifetime of a membership record. It is short so that departed members soon disappear. */
#define GN_TOPICS_ANNOUNCE_FOR_S 3600U
/* The lifetime of the record of a node that only publishes and is not a lasting member. It ends before the node leaves.
 */
#define ANNOUNCE_BRIEFLY_S 60U
/* How long a topic stays joined without subscribers, so that peers can still request recent messages. */
#define LINGER GN_SECONDS(60)
/* How long a topic stays joined for a message that no neighbour has received. Members reject an older message. */
#define UNHEARD_LINGER GN_MINUTES(10)
#define UNSUBSCRIBED_MAX 256U /* Maximum number of joined topics without a subscription, before one is left early. */
/* Maximum number of joined topics. It leaves room for the topics of spaces, and for topics whose subscriptions have
 * just ended. */
#define JOINED_MAX 1024U
/* Rate and burst limits for signed frames. Receivers drop a publisher's frames above 1,000 per second, and earlier
 * releases permit a burst of 8,000. These lower limits leave a margin for messages that are delayed and then arrive
 * together. */
#define PUBLISH_PER_S 900U
#define PUBLISH_BURST 2000U

/* A topic member that the latest DHT search returned. */
struct gn_topics_found {
    struct gn_id id;
    gn_time_us at; /* When a search first returned this member. */
    /* The outcome of the latest contact with the member. Both are false until there is an outcome. */
    bool responded, silent;
};

/* How this node is listed in the DHT as a member of a topic. A node that publishes once is normally not listed, because
 * the records of a fleet of such nodes would hide the subscribers for an hour. */
enum announcement { ANNOUNCED_NOT, ANNOUNCED_BRIEFLY, ANNOUNCED_AS_MEMBER };

struct gn_topics_topic {
    struct gn_list_node node;
    struct gn_id target;
    struct gn_list subscriptions;
    size_t subscribers; /* Number of subscriptions, including those of posts. */
    size_t listeners;   /* Number of subscriptions that do not belong to a post. */
    gn_time_us joined_at;
    gn_wall_s joined_wall;
    gn_time_us keep_until;  /* When to leave the topic if it has no subscribers. */
    gn_time_us announce_at; /* When to announce membership again, or GN_TIME_NEVER if no announcement is scheduled. */
    enum announcement announcement;
    bool is_deferred; /* The announcement waits until a search shows that the DHT lists few members. */
    enum gn_gossip_pace pace;
    enum gn_topics_role role;
    gn_time_us role_from;     /* When the role takes effect. */
    gn_time_us searched_at;   /* When the latest search for the engine started. */
    bool is_unlisted;         /* This resting node has skipped its announcement. */
    unsigned announce_failed; /* The number of consecutive failed announcements. */
    bool announced_on_lan;    /* The latest announcement succeeded, but reached no node outside this node's LAN. */
    struct gn_topics_found found[GN_GOSSIP_MEMBERS_MAX];
    size_t found_len;
    bool searched;
    bool is_deserted;           /* The latest search succeeded, and found no other member. */
    uint64_t unheard;           /* Number of messages that were published since the topic last had a neighbour. */
    gn_time_us published_at;    /* When this node last published a user's message, or 0. */
    bool has_published;         /* A post has been published since the topic was joined. */
    enum gn_topics_alone alone; /* The reason for having no neighbours that was last reported to the subscribers. */
    /* When to check why the topic has no neighbours. GN_TIME_NEVER if it has neighbours, or if no subscriber has an
     * `alone` callback. */
    gn_time_us check_at;
    char name[GN_TOPICS_NAME_MAX + 1U];
};

struct gn_topics_subscription {
    struct gn_list_node node;
    /* The subscribed topic. It is NULL after unsubscribing, and free_ended then frees the subscription. */
    struct gn_topics_topic *topic;
    struct gn_topics *topics;
    const struct gn_topics_listener *listener;
    void *data;
};

/* A DHT operation for a topic. The node may leave the topic before the operation ends. */
struct gn_topics_op {
    struct gn_list_node node;
    struct gn_topics *topics; /* The topics service, or NULL if it was closed before the operation ended. */
    const struct gn_alloc *alloc;
    struct gn_id target;
    struct gn_contact found[GN_GOSSIP_MEMBERS_MAX];
    size_t found_len, found_all;
};

struct gn_topics_post {
    struct gn_list_node node;
    struct gn_topics *topics;
    struct gn_topics_subscription *subscription; /* NULL until the topic has been joined. */
    struct gn_id target;
    uint8_t name[GN_TOPICS_NAME_MAX];
    size_t name_len;
    gn_time_us due;    /* When to try publishing next. */
    gn_time_us until;  /* The deadline after which a failed attempt to publish is not retried. */
    bool is_published; /* The post waits only for the number of neighbours that lead to a subscriber. */
    gn_topics_posted_fn fn;
    void *user;
    size_t len;
    uint8_t bytes[];
};

struct gn_topics {
    gn_topics_members_fn members; /* The source from gn_topics_set_members, or NULL. */
    void *members_owner;
    struct gn_topics_config config;
    struct gn_gossip *gossip;
    struct gn_gossip_outbox *outboxes[2];
    unsigned filling; /* Index of the outbox (list of pending actions) to which the gossip engine currently appends. */
    size_t executed;  /* Number of actions in the gossip engine's current outbox that have been executed. */
    bool executing, notifying;
    struct gn_env env;
    struct gn_rng rng;
    struct gn_list topics, posts, ops;
    size_t posts_len;
    struct gn_topics_counters counters;
    struct gn_ratelimit published; /* Limits the publishing rate of all topics together. */
    const struct gn_memory *memory;
    size_t reserved; /* The bytes of gn_topics_reserve. */
    struct gn_topic_streams streams;
    struct gn_addr own_addrs[16]; /* A ring of the addresses that this node has advertised since it started. */
    size_t own_addrs_next;
    gn_time_us searched_at;  /* When the latest search for any topic started. */
    gn_time_us duplicate_at; /* When another node with this node's identity last responded, or 0 if none has. */
    /* The group is allocated separately, because it ends after the service has been freed. */
    struct gn_group *group;
    struct gn_alarm timer;
    gn_time_us message_at; /* When a topic last had a user's message, or 0. */
    /* The state of gn_topics_flush. */
    struct gn_alarm flush_timer;
    gn_time_us flush_since, flush_until;
    uint64_t unsent;
    void (*flushed)(void *data);
    void *flushed_data;
};

static void topics_note_addrs(struct gn_topics *t);
static void check_for_duplicate(struct gn_topics *t, const struct gn_topics_topic *topic, const struct gn_record *own);
static enum gn_err topics_step(struct gn_topics *t, struct gn_gossip_input *in);
static void topics_arm(struct gn_topics *t);
static enum gn_err join_for_post(struct gn_topics_post *p);
static struct gn_topics_topic *topics_find(const struct gn_topics *t, const struct gn_id *target);

/* Lengthens a timeout according to the round-trip times that the DHT has measured. */
static gn_time_us stretch_timeout(const struct gn_topics *t, gn_time_us timeout)
{
    return gn_overlay_stretch(gn_host_overlay(t->config.host), timeout);
}

/* ---- Diagnosing a topic without neighbours ---- */

/* How long a member may take to respond or to accept this node as a neighbour. */
#define RESPONSE_TIMEOUT GN_SECONDS(5)

static void topics_note_found(struct gn_topics_topic *topic, const struct gn_contact *found, size_t len)
{
    struct gn_topics_found now[GN_GOSSIP_MEMBERS_MAX];
    for (size_t i = 0; i < len; i++) {
        now[i] = (struct gn_topics_found){.id = found[i].id, .at = gn_os_clock_now()};
        for (size_t j = 0; j < topic->found_len; j++)
            if (gn_id_eq(&topic->found[j].id, &found[i].id))
                now[i] = topic->found[j]; /* Keep the history of a member that an earlier search returned. */
    }
    for (size_t i = 0; i < len; i++)
        topic->found[i] = now[i];
    topic->found_len = len;
    topic->searched = true;
}

/* Records, in every topic that lists `peer` as a member, whether the peer has responded. */
static void note_contact(void *owner, const struct gn_id *peer, bool responded)
{
    struct gn_topics *t = owner;
    GN_LIST_FOR (n, &t->topics) {
        struct gn_topics_topic *topic = GN_CONTAINER_OF(n, struct gn_topics_topic, node);
        for (size_t i = 0; i < topic->found_len; i++) {
            struct gn_topics_found *f = &topic->found[i];
            if (!gn_id_eq(&f->id, peer))
                continue;
            f->responded = responded;
            f->silent = !responded;
        }
    }
}

static enum gn_topics_alone topics_why_alone(const struct gn_topics *t, const struct gn_topics_topic *topic)
{
    const gn_time_us now = gn_os_clock_now();
    size_t silent = 0;
    if (gn_gossip_neighbours(t->gossip, &topic->target, NULL, 0) > 0)
        return GN_TOPICS_NOT_ALONE;
    if (gn_overlay_peers_len(gn_host_overlay(t->config.host)) == 0)
        return GN_TOPICS_OFFLINE;
    for (size_t i = 0; i < topic->found_len; i++) {
        const struct gn_topics_found *f = &topic->found[i];
        if (f->responded && now - f->at > stretch_timeout(t, RESPONSE_TIMEOUT))
            return GN_TOPICS_REFUSED;
        silent += f->silent || (!f->responded && now - f->at > stretch_timeout(t, RESPONSE_TIMEOUT));
    }
    if (topic->found_len > 0)
        return silent == topic->found_len ? GN_TOPICS_SILENT : GN_TOPICS_NOT_ALONE;
    return topic->searched ? GN_TOPICS_NOBODY : GN_TOPICS_NOT_ALONE;
}

/* ---- Finding members through provider records in the DHT ---- */

#define ANNOUNCE_EVERY GN_MINUTES(27)
#define ROLE_DELAY GN_MINUTES(10)
#define DELEGATE_ANNOUNCE_EVERY GN_MINUTES(50)
#define DELEGATE_SEARCH_AFTER GN_HOURS(2) /* After this time, a delegate carries out the engine's next search. */
#define DEFER_FIRST GN_SECONDS(45)        /* Longest time for which the first announcement waits for a search. */
#define LISTED_ONE_IN 8U
#define FOUND_KEPT 4U
#define RETRY_FIRST GN_SECONDS(2)
#define RETRY_MAX GN_SECONDS(256)

static bool has_neighbour(const struct gn_topics *t, const struct gn_id *target)
{
    return gn_gossip_neighbours(t->gossip, target, NULL, 0) > 0;
}

static enum gn_topics_role current_role(const struct gn_topics *t, const struct gn_topics_topic *topic)
{
    return gn_os_clock_now() >= topic->role_from && has_neighbour(t, &topic->target) ? topic->role : GN_TOPICS_SEEKER;
}

/* Schedules the announcement that this node has skipped while it was resting. */
static void resume_listing(struct gn_topics *t, struct gn_topics_topic *topic)
{
    if (!topic->is_unlisted || current_role(t, topic) == GN_TOPICS_RESTING)
        return;
    topic->is_unlisted = false;
    topic->announce_at = gn_os_clock_now();
    topics_arm(t);
}

/* No user waits for a lookup of a topic that has a neighbour. */
static uint32_t upkeep_flag(const struct gn_topics *t, const struct gn_id *target)
{
    return has_neighbour(t, target) ? GN_CMDF_UPKEEP : 0;
}

/* Starts a DHT operation. `fn` receives a struct gn_topics_op, which it must free with topics_end_op. */
static enum gn_err topics_begin_op(struct gn_topics *t, const struct gn_command *command, gn_host_op_fn fn)
{
    gn_op_id id = 0;
    struct gn_topics_op *op = gn_alloc_zeroed(t->config.alloc, 1, sizeof *op);
    if (!op)
        return GN_E_NO_MEMORY;
    op->topics = t;
    op->alloc = t->config.alloc;
    op->target = command->target;
    op->found[0] = command->contact;
    enum gn_err err = gn_host_command(t->config.host, &id, command, fn, op);
    if (err)
        gn_alloc_free(t->config.alloc, op);
    else
        gn_list_push_back(&t->ops, &op->node);
    return err;
}

static void topics_end_op(struct gn_topics_op *op)
{
    gn_list_remove(&op->node);
    gn_alloc_free(op->alloc, op);
}

/* Detaches the running DHT operations from `t`, so that their callbacks ignore the results. */
static void topics_forget_ops(struct gn_topics *t)
{
    for (struct gn_list_node *n; (n = gn_list_pop_front(&t->ops));)
        GN_CONTAINER_OF(n, struct gn_topics_op, node)->topics = NULL;
}

/* ---- Announcing ---- */

/* Returns true if a node outside this node's LAN replied to the finished operation. */
static bool reached_beyond_lan(const struct gn_topics *t, const struct gn_op_event *done)
{
    struct gn_addr ours[GN_HOST_ADDRS_MAX];
    const size_t ours_len = gn_host_addrs(t->config.host, ours);
    for (size_t i = 0; i < done->closest_len; i++)
        if (!gn_addr_is_on_lan(&done->closest[i].addr, ours, ours_len))
            return true;
    return false;
}

static void on_announced(void *data, const struct gn_op_event *ev)
{
    struct gn_topics_op *op = data;
    if (ev->type != GN_OPEV_DONE)
        return;
    struct gn_topics *t = op->topics;
    struct gn_topics_topic *topic = t ? topics_find(t, &op->target) : NULL;
    topics_end_op(op);
    if (!topic || topic->announcement != ANNOUNCED_AS_MEMBER)
        return;
    bool done = !ev->err && ev->stored > 0;
    const gn_time_us retry = gn_delay_doubled(RETRY_FIRST, topic->announce_failed, RETRY_MAX);
    topic->announced_on_lan = done && !reached_beyond_lan(t, ev);
    topic->announce_failed = done ? 0 : topic->announce_failed + 1U;
    const gn_time_us every = current_role(t, topic) == GN_TOPICS_DELEGATE ? DELEGATE_ANNOUNCE_EVERY : ANNOUNCE_EVERY;
    topic->announce_at = gn_time_add(gn_os_clock_now(), done ? every : retry);
    topics_arm(t);
}

static void topics_announce(struct gn_topics *t, struct gn_topics_topic *topic)
{
    struct gn_command command = {.type = GN_CMD_PROVIDE,
                                 .flags = GN_CMDF_BACKGROUND | upkeep_flag(t, &topic->target),
                                 .target = topic->target,
                                 .ttl_s = GN_TOPICS_ANNOUNCE_FOR_S};
    topic->announcement = ANNOUNCED_AS_MEMBER;
    topic->announce_at = GN_TIME_NEVER;
    topic->announced_on_lan = topic->is_deferred = false;
    topics_note_addrs(t);
    if (topics_begin_op(t, &command, on_announced))
        topic->announce_at = gn_time_add(gn_os_clock_now(), RETRY_FIRST);
}

static void defer_announcement(struct gn_topics_topic *topic, gn_time_us delay)
{
    topic->announcement = ANNOUNCED_AS_MEMBER;
    topic->is_deferred = true;
    topic->announce_at = gn_time_add(gn_os_clock_now(), delay);
}

bool gn_topics_skips_announcement(enum gn_gossip_pace pace, size_t neighbours, struct gn_rng *rng)
{
    return pace >= GN_GOSSIP_PACE_SLOW && neighbours > 0 && gn_rng_below(rng, LISTED_ONE_IN) > 0;
}

/* Lists a node that only publishes for a short time, so that a subscriber that starts or restarts can find it. */
static void announce_briefly(struct gn_topics *t, struct gn_topics_topic *topic)
{
    const struct gn_command command = {
        .type = GN_CMD_PROVIDE, .flags = GN_CMDF_BACKGROUND, .target = topic->target, .ttl_s = ANNOUNCE_BRIEFLY_S};
    if (topic->announcement == ANNOUNCED_NOT && topics_begin_op(t, &command, on_announced) == GN_OK)
        topic->announcement = ANNOUNCED_BRIEFLY;
}

/* ---- Searching ---- */

/* Adds the member in a provider record to the search result. The first records are the most likely to name running
 * members, and are always kept. Reservoir sampling gives every other member the same chance. */
static void sample_member(struct gn_topics_op *op, struct gn_slice record)
{
    struct gn_topics *t = op->topics;
    struct gn_record r;
    if (gn_record_decode(&r, record, t->config.crypto) || r.kind != GN_RECORD_PROVIDER)
        return;
    if (gn_id_eq(&r.owner, gn_host_id(t->config.host))) {
        const struct gn_topics_topic *topic = topics_find(t, &op->target);
        if (topic)
            check_for_duplicate(t, topic, &r);
        return;
    }
    const struct gn_addr *addr = gn_host_best_addr(t->config.host, &r);
    if (!addr)
        return;
    for (size_t i = 0; i < op->found_len; i++) {
        if (gn_id_eq(&op->found[i].id, &r.owner)) {
            op->found[i].addr = *addr; /* Use the address from the later record, because the member may have moved. */
            return;
        }
    }
    op->found_all++;
    size_t slot = op->found_len < GN_GOSSIP_MEMBERS_MAX
                      ? op->found_len++
                      : FOUND_KEPT + (size_t)gn_rng_below(&t->rng, op->found_all - FOUND_KEPT);
    if (slot < GN_GOSSIP_MEMBERS_MAX)
        op->found[slot] = (struct gn_contact){.id = r.owner, .addr = *addr};
}

/* Appends the peers from gn_topics_set_members that the search has not found. */
static void add_listed_members(const struct gn_topics *t, struct gn_topics_op *op)
{
    struct gn_contact listed[GN_GOSSIP_MEMBERS_MAX];
    const size_t len = t->members ? t->members(t->members_owner, listed, GN_ARRAY_LEN(listed)) : 0;
    for (size_t i = 0; i < len && op->found_len < GN_GOSSIP_MEMBERS_MAX; i++) {
        size_t same = 0;
        while (same < op->found_len && !gn_id_eq(&op->found[same].id, &listed[i].id))
            same++;
        if (same == op->found_len)
            op->found[op->found_len++] = listed[i];
    }
}

static void on_found(void *data, const struct gn_op_event *ev)
{
    struct gn_topics_op *op = data;
    struct gn_topics *t = op->topics;
    if (t && ev->type == GN_OPEV_RECORD)
        sample_member(op, ev->record);
    if (ev->type != GN_OPEV_DONE)
        return;
    struct gn_topics_topic *topic = t ? topics_find(t, &op->target) : NULL;
    if (topic && topic->is_deferred && op->found_len < GN_GOSSIP_MEMBERS_MAX)
        topics_announce(t, topic);
    else if (topic && topic->is_deferred) /* The delay shows whether the listed members respond. */
        defer_announcement(topic, RETRY_FIRST);
    if (topic && op->found_len == 0)
        announce_briefly(t, topic);
    /* The nodes of one LAN form a DHT of their own, which lists no member of another LAN. */
    if (topic && (op->found_len == 0 || !reached_beyond_lan(t, ev)))
        add_listed_members(t, op);
    struct gn_gossip_input in = {
        .type = GN_GOSSIP_IN_MEMBERS, .topic = op->target, .members = op->found, .members_len = op->found_len};
    if (topic) {
        topics_note_found(topic, op->found, op->found_len);
        topic->is_deserted = op->found_len == 0 && (!ev->err || ev->err == GN_E_NOT_FOUND);
    }
    /* Members elsewhere cannot read a record that is stored only on this LAN, so announce again once that can help. */
    if (topic && topic->announced_on_lan && reached_beyond_lan(t, ev))
        topic->announce_at = gn_time_min(topic->announce_at, gn_time_add(gn_os_clock_now(), RETRY_FIRST));
    if (t)
        (void)topics_step(t, &in);
    topics_end_op(op);
}

void gn_topics_set_members(struct gn_topics *t, gn_topics_members_fn members, void *owner)
{
    t->members = members;
    t->members_owner = owner;
}

/* Returns true if the search has started. */
static bool topics_search(struct gn_topics *t, const struct gn_topics_topic *topic)
{
    struct gn_command command = {
        .type = GN_CMD_GET_PROVIDERS, .flags = upkeep_flag(t, &topic->target), .target = topic->target};
    /* If the search cannot start, the engine requests another search after 30 seconds. */
    enum gn_err err = topics_begin_op(t, &command, on_found);
    if (err)
        GN_LOG(t->config.log, GN_LOG_DEBUG, "topics.search", GN_F_ERR("err", err));
    else
        t->searched_at = gn_os_clock_now();
    return !err;
}

/* Carries out a search that the engine has requested. If no member is missing, a neighbour serves as the result. */
static void search_for_engine(struct gn_topics *t, const struct gn_id *target)
{
    struct gn_topics_topic *topic = topics_find(t, target);
    struct gn_gossip_neighbour neighbour;
    if (!topic)
        return;
    /* Only the engine's own search joins the parts of a split in which every member has enough neighbours. */
    const enum gn_topics_role role = current_role(t, topic);
    if (role == GN_TOPICS_SEEKER ||
        (role == GN_TOPICS_DELEGATE && gn_time_sub(gn_os_clock_now(), topic->searched_at) >= DELEGATE_SEARCH_AFTER)) {
        if (topics_search(t, topic))
            topic->searched_at = gn_os_clock_now();
        return;
    }
    (void)gn_gossip_neighbours(t->gossip, target, &neighbour, 1);
    struct gn_gossip_input in = {
        .type = GN_GOSSIP_IN_MEMBERS, .topic = *target, .members = &neighbour.contact, .members_len = 1};
    (void)topics_step(t, &in);
}

/* A copy of this node announces itself in all its topics, so a regular search in any one topic reveals the copy. */
static bool is_search_due(const struct gn_topics *t, enum gn_topics_role role)
{
    return role == GN_TOPICS_SEEKER || gn_time_sub(gn_os_clock_now(), t->searched_at) >= ANNOUNCE_EVERY;
}

static void renew_announcement(struct gn_topics *t, struct gn_topics_topic *topic)
{
    const enum gn_topics_role role = current_role(t, topic);
    if (role == GN_TOPICS_RESTING) {
        if (is_search_due(t, role))
            (void)topics_search(t, topic);
        topic->is_unlisted = true;
        topic->announce_at = gn_time_add(gn_os_clock_now(), ANNOUNCE_EVERY);
    } else if (gn_topics_skips_announcement(topic->pace, gn_gossip_neighbours(t->gossip, &topic->target, NULL, 0),
                                            &t->rng)) {
        defer_announcement(topic, gn_rng_jitter(&t->rng, ANNOUNCE_EVERY, 50));
    } else {
        /* Search before announcing, because the new announcement would overwrite the record of another node that
         * uses the same identity. */
        if (is_search_due(t, role))
            (void)topics_search(t, topic);
        topics_announce(t, topic);
    }
}

/* ---- Publishing without a subscription ---- */

/* Time that a message waits for the first neighbour after the topic was joined. */
#define NEIGHBOUR_WAIT GN_SECONDS(4)
/* Maximum time that a message waits to be published. It must be less than the 20 s timeout of `ghostnet publish`. */
#define POST_TIMEOUT GN_SECONDS(18)
#define PUBLISH_RETRY GN_MS(20) /* The retry interval while neighbours are congested or the rate limit is reached. */
/* The interval at which a waiting message checks whether its topic can be joined, or the joining has ended. */
#define POST_POLL GN_MS(250)
#define POSTS_MAX 1024U

static void end_post(struct gn_topics_post *p, enum gn_err err, size_t neighbours)
{
    struct gn_topics *t = p->topics;
    gn_topics_posted_fn fn = p->fn;
    void *user = p->user;
    gn_topics_post_cancel(p);
    topics_arm(t);
    fn(user, err, neighbours);
}

/* Returns true if the first search is running, or a member that it found has neither responded nor failed yet. */
static bool is_still_joining(const struct gn_topics_topic *topic)
{
    for (size_t i = 0; i < topic->found_len; i++)
        if (!topic->found[i].responded && !topic->found[i].silent)
            return true;
    return !topic->searched;
}

/* The time to wait for neighbours is measured from when the topic was joined. If the node joined long ago, waiting
 * longer does not help. */
static gn_time_us neighbour_deadline(const struct gn_topics_post *p)
{
    return gn_time_min(gn_time_add(p->subscription->topic->joined_at, stretch_timeout(p->topics, NEIGHBOUR_WAIT)),
                       p->until);
}

/* Ends a published post and returns true, unless a new neighbour may still lead the message to a subscriber. */
static bool report_if_known(struct gn_topics_post *p)
{
    const gn_time_us now = gn_os_clock_now();
    const struct gn_gossip_reach reach = gn_gossip_reach(p->topics->gossip, &p->target, GN_GOSSIP_INTEREST_ALL);
    if (reach.neighbours == 0 && now < (reach.is_pending ? p->until : neighbour_deadline(p))) {
        p->due = gn_time_add(now, PUBLISH_RETRY);
        return false;
    }
    end_post(p, GN_OK, reach.neighbours);
    return true;
}

/* Returns true if a post before the position `at` has yet to be published to `target`. */
static bool has_earlier_post(const struct gn_topics *t, const struct gn_list_node *at, const struct gn_id *target)
{
    while ((at = gn_list_prev(&t->posts, at))) {
        const struct gn_topics_post *p = GN_CONTAINER_OF_CONST(at, struct gn_topics_post, node);
        if (gn_id_eq(&p->target, target))
            return !p->is_published;
    }
    return false;
}

static enum gn_err publish_post(struct gn_topics *t, struct gn_topics_topic *topic, struct gn_slice data)
{
    const gn_time_us now = gn_os_clock_now();
    if (topic->announcement != ANNOUNCED_AS_MEMBER && gn_time_sub(now, topic->joined_at) > LINGER)
        topics_announce(t, topic);
    else if (topic->has_published || gn_gossip_neighbours(t->gossip, &topic->target, NULL, 0) == 0)
        announce_briefly(t, topic);
    topic->has_published = true;
    topic->keep_until = gn_time_add(now, LINGER);
    return gn_topics_publish(t, &topic->target, data);
}

bool gn_topics_try_post(struct gn_topics *t, size_t *neighbours, struct gn_slice name, struct gn_slice data)
{
    struct gn_id target;
    gn_topics_target(t, &target, name);
    struct gn_topics_topic *topic = topics_find(t, &target);
    *neighbours = gn_gossip_reach(t->gossip, &target, GN_GOSSIP_INTEREST_ALL).neighbours;
    return topic && *neighbours > 0 && !has_earlier_post(t, &t->posts.ends, &target) &&
           publish_post(t, topic, data) == GN_OK;
}

/* Tries to publish a waiting message. Returns true if the post has finished, successfully or not, and false if it
 * keeps waiting. */
static bool publish_if_due(struct gn_topics_post *p)
{
    struct gn_topics *t = p->topics;
    gn_time_us now = gn_os_clock_now();
    if (p->is_published)
        return report_if_known(p);
    enum gn_err err = p->subscription ? GN_OK : join_for_post(p);
    if (err == GN_E_FULL && now < p->until) {
        p->due = gn_time_add(now, POST_POLL);
        return false;
    }
    if (err) {
        end_post(p, err, 0);
        return true;
    }
    size_t neighbours = gn_gossip_neighbours(t->gossip, &p->target, NULL, 0);
    struct gn_topics_topic *topic = p->subscription->topic;
    const gn_time_us alone_until = neighbour_deadline(p);
    if (neighbours == 0 && now < alone_until) {
        p->due = alone_until;
        return false;
    }
    if (neighbours == 0 && is_still_joining(topic) && now < gn_time_min(p->until, topic->joined_at + POST_TIMEOUT)) {
        p->due = gn_time_add(now, POST_POLL);
        return false;
    }
    err =
        has_earlier_post(t, &p->node, &p->target) ? GN_E_AGAIN : publish_post(t, topic, gn_slice_of(p->bytes, p->len));
    if (err == GN_E_AGAIN && now < p->until) {
        p->due = (now / PUBLISH_RETRY + 1U) * PUBLISH_RETRY; /* All waiting posts retry together, in their order. */
        return false;
    }
    p->is_published = !err;
    if (p->is_published)
        return report_if_known(p);
    end_post(p, err, 0);
    return true;
}

static void on_neighbour(void *data, const struct gn_contact *peer, bool up)
{
    (void)peer;
    if (up)
        (void)publish_if_due(data);
}

static const struct gn_topics_listener post_listener = {.neighbour = on_neighbour};

enum gn_err gn_topics_post(struct gn_topics *t, struct gn_topics_post **post, struct gn_slice name,
                           struct gn_slice data, gn_topics_posted_fn fn, void *user)
{
    *post = NULL;
    if (data.len > GN_GOSSIP_MESSAGE_MAX || name.len > GN_TOPICS_NAME_MAX)
        return GN_E_LIMIT;
    if (gn_group_is_closing(t->group))
        return GN_E_CLOSED;
    if (t->posts_len == POSTS_MAX)
        return GN_E_FULL;
    struct gn_topics_post *p = gn_alloc_zeroed(t->config.alloc, 1, sizeof *p + data.len);
    if (!p)
        return GN_E_NO_MEMORY;
    *p = (struct gn_topics_post){.topics = t, .fn = fn, .user = user, .len = data.len, .name_len = name.len};
    p->due = gn_os_clock_now();
    p->until = gn_time_add(p->due, POST_TIMEOUT);
    if (data.len > 0)
        memcpy(p->bytes, data.data, data.len);
    gn_topics_target(t, &p->target, name);
    if (name.len > 0)
        memcpy(p->name, name.data, name.len);
    gn_list_push_back(&t->posts, &p->node);
    t->posts_len++;
    *post = p;
    topics_arm(t);
    return GN_OK;
}

void gn_topics_post_cancel(struct gn_topics_post *p)
{
    struct gn_topics *t = p->topics;
    if (p->subscription)
        gn_topics_unsubscribe(p->subscription);
    gn_list_remove(&p->node);
    t->posts_len--;
    gn_alloc_free(t->config.alloc, p);
}

static void topics_run_posts(struct gn_topics *t)
{
    gn_time_us now = gn_os_clock_now();
    struct gn_list_node *n = gn_list_first(&t->posts);
    while (n) {
        struct gn_topics_post *p = GN_CONTAINER_OF(n, struct gn_topics_post, node);
        /* The callback of a finished post may cancel other posts, so restart from the head of the list. */
        n = p->due <= now && publish_if_due(p) ? gn_list_first(&t->posts) : gn_list_next(&t->posts, n);
    }
}

static void topics_end_posts(struct gn_topics *t)
{
    for (struct gn_list_node *n; (n = gn_list_first(&t->posts));)
        end_post(GN_CONTAINER_OF(n, struct gn_topics_post, node), GN_E_CANCELLED, 0);
}

/* ---- Detecting a second node with the same identity ----
 *
 * If a copy of the data folder runs elsewhere, members treat both nodes as one and messages get lost. Each node
 * announces itself in its topics, including the topics of spaces. A node that finds an announcement with its own id
 * and a foreign address pings that address, and the host warns of the reply. Former addresses of this node are
 * skipped, because they may still lead back to it.
 */

#define DUPLICATE_PING_INTERVAL GN_MINUTES(10) /* The pause after a duplicate has replied. */
#define DUPLICATE_PING_TIMEOUT GN_SECONDS(3)
#define DUPLICATE_ANNOUNCE_DELAY \
    GN_SECONDS(3) /* Delay before announcing again after a duplicate identity was detected. It allows for clock skew, \
                     and for timestamps that count whole seconds. */

static bool is_known_own_addr(const struct gn_topics *t, const struct gn_addr *addr)
{
    bool found = false;
    for (size_t i = 0; i < GN_ARRAY_LEN(t->own_addrs) && !found; i++)
        found = gn_addr_eq(&t->own_addrs[i], addr);
    return found;
}

static void topics_note_addrs(struct gn_topics *t)
{
    struct gn_addr ours[GN_HOST_ADDRS_MAX];
    const size_t len = gn_host_addrs(t->config.host, ours);
    for (size_t i = 0; i < len; i++)
        if (!is_known_own_addr(t, &ours[i]))
            t->own_addrs[t->own_addrs_next++ % GN_ARRAY_LEN(t->own_addrs)] = ours[i];
}

static void on_duplicate_ping(void *data, const struct gn_op_event *event)
{
    struct gn_topics_op *op = data;
    if (event->type != GN_OPEV_DONE)
        return;
    struct gn_topics *t = op->topics;
    struct gn_topics_topic *topic = t ? topics_find(t, &op->target) : NULL;
    const struct gn_addr addr = op->found[0].addr;
    topics_end_op(op);
    if (!t || event->err || is_known_own_addr(t, &addr))
        return;
    t->duplicate_at = gn_os_clock_now();
    /* Announce again, so that the other node with this identity finds a record that is newer than its own start and
     * also logs a warning. */
    if (topic) {
        topic->role = GN_TOPICS_SEEKER;
        topic->announce_at = gn_time_add(t->duplicate_at, DUPLICATE_ANNOUNCE_DELAY);
    }
    topics_arm(t);
}

/* Checks whether a different node is using this node's identity. `own` is a DHT announcement that was signed with
 * this node's key. If a different node could have published the announcement, the address in it is pinged. */
static void check_for_duplicate(struct gn_topics *t, const struct gn_topics_topic *topic, const struct gn_record *own)
{
    const gn_time_us now = gn_os_clock_now();
    topics_note_addrs(t);
    if ((t->duplicate_at && now - t->duplicate_at < DUPLICATE_PING_INTERVAL) || own->addrs_len == 0 ||
        is_known_own_addr(t, &own->addrs[0]) || own->expiry <= topic->joined_wall + GN_TOPICS_ANNOUNCE_FOR_S)
        return;
    const struct gn_command ping = {.type = GN_CMD_PING,
                                    .contact = {.id = own->owner, .addr = own->addrs[0]},
                                    .target = topic->target,
                                    .timeout_us = stretch_timeout(t, DUPLICATE_PING_TIMEOUT)};
    (void)!topics_begin_op(t, &ping, on_duplicate_ping);
}

#define ISOLATION_CHECK_INTERVAL \
    GN_SECONDS(6) /* Subscribers are notified after a topic has had no neighbour for this long. */

/* ---- Running the gossip engine ---- */

static size_t message_budget(const struct gn_topics *t)
{
    const uint64_t third = t->memory ? gn_memory_limit(t->memory) / 3U : 0;
    return third > 0 && third < GN_GOSSIP_BUDGET ? (size_t)third : GN_GOSSIP_BUDGET;
}

void gn_topics_set_memory(struct gn_topics *t, const struct gn_memory *memory)
{
    t->memory = memory;
}

bool gn_topics_reserve(struct gn_topics *t, size_t bytes)
{
    const bool fits = t->reserved + bytes <= message_budget(t);
    t->reserved += fits ? bytes : 0;
    return fits;
}

void gn_topics_release(struct gn_topics *t, size_t bytes)
{
    GN_CHECK(bytes <= t->reserved);
    t->reserved -= bytes;
}

static void run_gossip_effect(struct gn_topics *t, const struct gn_gossip_effect *fx)
{
    switch (fx->type) {
    case GN_GOSSIP_FX_SEND:
        gn_topic_streams_send(&t->streams, &fx->peer, fx->data);
        return;
    case GN_GOSSIP_FX_CLOSE:
        gn_topic_streams_finish(&t->streams, &fx->peer.id);
        return;
    case GN_GOSSIP_FX_SEARCH:
        search_for_engine(t, &fx->topic);
        return;
    case GN_GOSSIP_FX_ANNOUNCE:
        return; /* A subscription starts the announcement. It is never withdrawn, because its record expires. */
    case GN_GOSSIP_FX_DELIVER:
    case GN_GOSSIP_FX_UP:
    case GN_GOSSIP_FX_DOWN:
        return; /* notify_subscribers handles these effects. */
    }
}

static void free_ended(struct gn_topics *t, struct gn_topics_topic *topic)
{
    GN_LIST_FOR_SAFE (n, after, &topic->subscriptions) {
        struct gn_topics_subscription *s = GN_CONTAINER_OF(n, struct gn_topics_subscription, node);
        if (!s->topic) {
            gn_list_remove(n);
            gn_alloc_free(t->config.alloc, s);
        }
    }
}

/* Passes a message or a neighbour change to the topic's subscribers. Their callbacks may subscribe and unsubscribe. */
static void notify_subscribers(struct gn_topics *t, const struct gn_gossip_effect *fx)
{
    struct gn_topics_topic *topic = topics_find(t, &fx->topic);
    if (!topic)
        return;
    if (fx->type == GN_GOSSIP_FX_DELIVER && topic->listeners > 0 && topic->name[0])
        gn_topics_note_delivered(t, fx->message.missed, fx->message.late);
    if (fx->type == GN_GOSSIP_FX_DELIVER && topic->name[0])
        t->message_at = gn_os_clock_now();
    if (fx->type == GN_GOSSIP_FX_UP && topic->unheard > 0) { /* The neighbour needs time to request the messages. */
        topic->unheard = 0;
        topic->keep_until = gn_time_add(gn_os_clock_now(), LINGER);
    }
    if (fx->type == GN_GOSSIP_FX_UP)
        topic->alone = GN_TOPICS_NOT_ALONE;
    if (fx->type == GN_GOSSIP_FX_DOWN)
        topic->check_at = gn_time_add(gn_os_clock_now(), ISOLATION_CHECK_INTERVAL);
    GN_LIST_FOR (n, &topic->subscriptions) {
        const struct gn_topics_subscription *s = GN_CONTAINER_OF(n, struct gn_topics_subscription, node);
        if (s->topic && fx->type == GN_GOSSIP_FX_DELIVER && s->listener->message)
            s->listener->message(s->data, &fx->message);
        else if (s->topic && fx->type != GN_GOSSIP_FX_DELIVER && s->listener->neighbour)
            s->listener->neighbour(s->data, &fx->peer, fx->type == GN_GOSSIP_FX_UP);
    }
    free_ended(t, topic);
}

/* Delivers the notifications in the outbox to the subscribers. Their callbacks may run further steps of the engine.
 * Those steps write to the second outbox, which keeps the notifications in order. */
static void deliver_notifications(struct gn_topics *t)
{
    if (t->notifying)
        return;
    t->notifying = true;
    while (gn_gossip_outbox_len(t->outboxes[t->filling]) > 0) {
        struct gn_gossip_outbox *outbox = t->outboxes[t->filling];
        t->filling ^= 1U;
        t->executed = 0;
        for (size_t i = 0; i < gn_gossip_outbox_len(outbox); i++) {
            struct gn_gossip_effect fx = gn_gossip_outbox_at(outbox, i);
            if (fx.type == GN_GOSSIP_FX_DELIVER || fx.type == GN_GOSSIP_FX_UP || fx.type == GN_GOSSIP_FX_DOWN)
                notify_subscribers(t, &fx);
        }
        gn_gossip_outbox_clear(outbox);
    }
    t->notifying = false;
}

/* Passes one input to the gossip engine, executes the effects, notifies the subscribers and sets the timer. */
static enum gn_err topics_step(struct gn_topics *t, struct gn_gossip_input *in)
{
    in->now = gn_os_clock_now();
    in->wall = gn_host_wall(t->config.host);
    gn_gossip_set_patience(t->gossip, stretch_timeout(t, GN_SECONDS(1)));
    struct gn_gossip_outbox *outbox = t->outboxes[t->filling];
    const uint64_t frames = gn_gossip_own_frames(t->gossip);
    const gn_time_us deadline = gn_gossip_deadline(t->gossip);
    const size_t budget = message_budget(t); /* Reservations leave half of it for the frames that neighbours need. */
    gn_gossip_set_budget(t->gossip, t->reserved < budget / 2U ? budget - t->reserved : budget / 2U);
    enum gn_err err = gn_gossip_step(t->gossip, outbox, in);
    if (gn_gossip_own_frames(t->gossip) > frames)
        (void)gn_ratelimit_take(&t->published, 1, in->now);
    if (in->type >= GN_GOSSIP_IN_POST && gn_gossip_outbox_len(outbox) == 0 && gn_gossip_deadline(t->gossip) == deadline)
        return err;   /* The message has only joined the open batch. */
    if (t->executing) /* This call is nested, and the loop in the outer call executes the new effects. */
        return err;
    t->executing = true;
    while (t->executed < gn_gossip_outbox_len(outbox)) {
        struct gn_gossip_effect fx = gn_gossip_outbox_at(outbox, t->executed++);
        run_gossip_effect(t, &fx);
        if (t->executed == gn_gossip_outbox_len(outbox)) /* A stream that drains causes further effects. */
            gn_topic_streams_flush(&t->streams);
    }
    t->executing = false;
    deliver_notifications(t);
    topics_arm(t);
    return err;
}

/* ---- Timer ---- */

/* Returns true if no neighbour has received a message of this node, although the topic may have other members. */
static bool owes_messages(const struct gn_topics_topic *topic)
{
    return topic->unheard > 0 && !topic->is_deserted;
}

/* Returns the time at which the topic is left if it has no subscribers. */
static gn_time_us leave_time(const struct gn_topics_topic *topic)
{
    return gn_time_max(topic->keep_until, owes_messages(topic) ? gn_time_add(topic->published_at, UNHEARD_LINGER) : 0);
}

/* Returns true if recent messages of this node may still be waiting for a slow neighbour. */
static bool has_backlog(const struct gn_topics *t, const struct gn_topics_topic *topic)
{
    return topic->published_at > 0 && gn_time_sub(gn_os_clock_now(), topic->published_at) < UNHEARD_LINGER &&
           gn_gossip_is_sending(t->gossip, &topic->target);
}

static void topic_leave(struct gn_topics *t, struct gn_topics_topic *topic)
{
    struct gn_gossip_input in = {.type = GN_GOSSIP_IN_LEAVE, .topic = topic->target};
    if (owes_messages(topic) && topic->found_len > 0)
        GN_LOG(t->config.log, GN_LOG_WARN, "topics.undelivered", GN_F_ID("topic", &topic->target),
               GN_F_U64("messages", topic->unheard));
    gn_list_remove(&topic->node);
    (void)topics_step(t, &in);
    GN_CHECK(topic->subscribers == 0);
    free_ended(t, topic);
    gn_alloc_free(t->config.alloc, topic);
}

/* Notifies the subscribers if the reason why the topic has no neighbours has changed. Their callbacks may subscribe,
 * unsubscribe and publish. */
static void check_isolation(struct gn_topics *t, struct gn_topics_topic *topic)
{
    const enum gn_topics_alone why = topics_why_alone(t, topic);
    const bool alone = gn_gossip_neighbours(t->gossip, &topic->target, NULL, 0) == 0;
    const bool changed = why != GN_TOPICS_NOT_ALONE && why != topic->alone;
    bool wanted = false;
    if (changed)
        topic->alone = why;
    t->notifying = true;
    GN_LIST_FOR (n, &topic->subscriptions) {
        const struct gn_topics_subscription *s = GN_CONTAINER_OF(n, struct gn_topics_subscription, node);
        if (!s->topic || !s->listener->alone)
            continue;
        wanted = true;
        if (changed)
            s->listener->alone(s->data, why);
    }
    t->notifying = false;
    topic->check_at = alone && wanted ? gn_time_add(gn_os_clock_now(), ISOLATION_CHECK_INTERVAL) : GN_TIME_NEVER;
    free_ended(t, topic);
    deliver_notifications(t);
}

static void on_timer(void *data)
{
    struct gn_topics *t = data;
    struct gn_gossip_input in = {.type = GN_GOSSIP_IN_TIMER};
    gn_time_us now = gn_os_clock_now();
    if (gn_gossip_deadline(t->gossip) <= now)
        (void)topics_step(t, &in);
    topics_run_posts(t);
    GN_LIST_FOR_SAFE (n, after, &t->topics) {
        struct gn_topics_topic *topic = GN_CONTAINER_OF(n, struct gn_topics_topic, node);
        if (topic->announce_at <= now)
            renew_announcement(t, topic);
        if (topic->check_at <= now)
            check_isolation(t, topic);
        if (topic->subscribers == 0 && leave_time(topic) <= now && has_backlog(t, topic))
            topic->keep_until = gn_time_add(now, LINGER);
        if (topic->subscribers == 0 && leave_time(topic) <= now)
            topic_leave(t, topic);
    }
    topics_arm(t);
}

static void topics_arm(struct gn_topics *t)
{
    gn_time_us due = gn_gossip_deadline(t->gossip);
    GN_LIST_FOR (n, &t->topics) {
        const struct gn_topics_topic *topic = GN_CONTAINER_OF(n, struct gn_topics_topic, node);
        due = gn_time_min(due, gn_time_min(topic->announce_at, topic->check_at));
        if (topic->subscribers == 0)
            due = gn_time_min(due, leave_time(topic));
    }
    GN_LIST_FOR (n, &t->posts)
        due = gn_time_min(due, GN_CONTAINER_OF(n, struct gn_topics_post, node)->due);
    gn_alarm_at(&t->timer, due);
}

/* ---- Topics and subscribers ------------------------------------------------------------------------------------ */

static struct gn_topics_topic *topics_find(const struct gn_topics *t, const struct gn_id *target)
{
    GN_LIST_FOR (n, &t->topics) {
        struct gn_topics_topic *topic = GN_CONTAINER_OF(n, struct gn_topics_topic, node);
        if (gn_id_eq(&topic->target, target))
            return topic;
    }
    return NULL;
}

void gn_topics_target(const struct gn_topics *t, struct gn_id *out, struct gn_slice name)
{
    struct gn_slice pieces[] = {gn_slice_str("ghostnet/1 topic"),
                                gn_slice_of(t->config.net_id, sizeof t->config.net_id), name};
    gn_hash_pieces(out->b, sizeof out->b, NULL, 0, pieces, GN_ARRAY_LEN(pieces));
}

/* Returns the time from which a topic without subscribers may be left early. Its last message must have reached the
 * neighbours, or have had time to find the members that the DHT lists. */
static gn_time_us idle_from(const struct gn_topics *t, const struct gn_topics_topic *topic)
{
    const gn_time_us used_at = gn_time_sub(topic->keep_until, LINGER);
    if (gn_gossip_neighbours(t->gossip, &topic->target, NULL, 0) > 0)
        return gn_time_add(used_at, stretch_timeout(t, GN_SECONDS(1)));
    return topic->found_len > 0 ? gn_time_add(used_at, stretch_timeout(t, RESPONSE_TIMEOUT)) : used_at;
}

/* Leaves the least recently used idle topic if too many topics have no subscription. Returns false if none is idle. */
static bool make_topic_room(struct gn_topics *t)
{
    struct gn_topics_topic *oldest = NULL;
    const gn_time_us now = gn_os_clock_now();
    size_t unsubscribed = 0;
    GN_LIST_FOR (n, &t->topics)
        unsubscribed += GN_CONTAINER_OF(n, struct gn_topics_topic, node)->listeners == 0;
    if (unsubscribed < UNSUBSCRIBED_MAX)
        return true;
    if (t->notifying) /* The topic that is being notified must not be freed. */
        return false;
    GN_LIST_FOR (n, &t->topics) {
        struct gn_topics_topic *topic = GN_CONTAINER_OF(n, struct gn_topics_topic, node);
        if (topic->subscribers == 0 && (!oldest || topic->keep_until < oldest->keep_until) &&
            idle_from(t, topic) <= now && !has_backlog(t, topic))
            oldest = topic;
    }
    if (oldest)
        topic_leave(t, oldest);
    return oldest != NULL;
}

static enum gn_err join_for_post(struct gn_topics_post *p)
{
    if (!topics_find(p->topics, &p->target) && !make_topic_room(p->topics))
        return GN_E_FULL;
    return gn_topics_subscribe(p->topics, &p->subscription, &p->target, gn_slice_of(p->name, p->name_len),
                               &post_listener, p);
}

/* Returns true if a subscription to `target` would exceed GN_TOPICS_SUBSCRIBED_MAX. */
static bool is_beyond_subscribed_max(const struct gn_topics *t, const struct gn_id *target)
{
    size_t others = 0;
    GN_LIST_FOR (n, &t->topics) {
        const struct gn_topics_topic *topic = GN_CONTAINER_OF(n, struct gn_topics_topic, node);
        others += topic->listeners > 0 && topic->name[0] && !gn_id_eq(&topic->target, target);
    }
    return others >= GN_TOPICS_SUBSCRIBED_MAX;
}

/* Stores the topic for `target` in *out, and joins the topic first if necessary. */
static enum gn_err ensure_topic(struct gn_topics *t, struct gn_topics_topic **out, const struct gn_id *target,
                                struct gn_slice name)
{
    struct gn_gossip_input in = {.type = GN_GOSSIP_IN_JOIN, .topic = *target};
    *out = topics_find(t, target);
    if (*out)
        return GN_OK;
    if (gn_group_is_closing(t->group))
        return GN_E_CLOSED;
    if (name.len > GN_TOPICS_NAME_MAX)
        return GN_E_LIMIT;
    struct gn_topics_topic *topic = gn_alloc_zeroed(t->config.alloc, 1, sizeof *topic);
    if (!topic)
        return GN_E_NO_MEMORY;
    topic->target = *target;
    topic->announce_at = topic->check_at = GN_TIME_NEVER;
    topic->joined_at = gn_os_clock_now();
    topic->keep_until = gn_time_add(topic->joined_at, LINGER);
    if (name.len > 0)
        memcpy(topic->name, name.data, name.len);
    gn_list_init(&topic->subscriptions);
    topic->joined_wall = gn_host_wall(t->config.host);
    gn_list_push_back(&t->topics, &topic->node);
    enum gn_err err = topics_step(t, &in);
    if (err) {
        gn_list_remove(&topic->node);
        gn_alloc_free(t->config.alloc, topic);
        return err;
    }
    *out = topic;
    return GN_OK;
}

static void update_named_interest(struct gn_topics *t, const struct gn_topics_topic *topic)
{
    if (topic->name[0])
        gn_gossip_set_interest(t->gossip, &topic->target, topic->listeners > 0 ? GN_GOSSIP_INTEREST_ALL : 0);
}

enum gn_err gn_topics_subscribe(struct gn_topics *t, struct gn_topics_subscription **out, const struct gn_id *target,
                                struct gn_slice name, const struct gn_topics_listener *listener, void *data)
{
    struct gn_topics_topic *topic = NULL;
    *out = NULL;
    if (listener != &post_listener && name.len > 0 && is_beyond_subscribed_max(t, target))
        return GN_E_FULL;
    if (listener != &post_listener && !topics_find(t, target))
        (void)make_topic_room(t); /* A subscription does not wait, because JOINED_MAX has room for it. */
    enum gn_err err = ensure_topic(t, &topic, target, name);
    if (err)
        return err;
    struct gn_topics_subscription *s = gn_alloc_zeroed(t->config.alloc, 1, sizeof *s);
    if (!s)
        /* If the topic has no other subscribers, the timer leaves it later. */
        return GN_E_NO_MEMORY;
    *s = (struct gn_topics_subscription){.topic = topic, .topics = t, .listener = listener, .data = data};
    gn_list_push_back(&topic->subscriptions, &s->node);
    topic->subscribers++;
    topic->listeners += listener != &post_listener;
    update_named_interest(t, topic);
    *out = s;
    if (listener != &post_listener && topic->announcement != ANNOUNCED_AS_MEMBER) {
        if (name.len > 0)
            topics_announce(t, topic);
        else
            defer_announcement(topic, DEFER_FIRST);
    }
    if (listener->alone) {
        topic->alone = GN_TOPICS_NOT_ALONE; /* Reset the reason, so that it is reported to the new subscriber too. */
        topic->check_at = gn_time_add(gn_os_clock_now(), ISOLATION_CHECK_INTERVAL);
    }
    topics_arm(t);
    return GN_OK;
}

void gn_topics_set_interest(struct gn_topics_subscription *s, uint64_t interest)
{
    gn_gossip_set_interest(s->topics->gossip, &s->topic->target, interest);
    topics_arm(s->topics);
}

void gn_topics_set_pace(struct gn_topics_subscription *s, enum gn_gossip_pace pace)
{
    if (s->topic->pace == pace)
        return;
    s->topic->pace = pace;
    gn_gossip_set_pace(s->topics->gossip, &s->topic->target, pace);
    bool has_slow = false;
    GN_LIST_FOR (n, &s->topics->topics)
        has_slow |= GN_CONTAINER_OF(n, struct gn_topics_topic, node)->pace == GN_GOSSIP_PACE_SLOW;
    gn_links_set_many_members(gn_host_links(s->topics->config.host), has_slow);
    topics_arm(s->topics);
}

void gn_topics_set_role(struct gn_topics_subscription *s, enum gn_topics_role role)
{
    if (s->topic->role == GN_TOPICS_SEEKER)
        s->topic->role_from = gn_time_add(gn_os_clock_now(), ROLE_DELAY);
    s->topic->role = role;
    resume_listing(s->topics, s->topic);
}

void gn_topics_rescue(struct gn_topics_subscription *s)
{
    gn_gossip_rescue(s->topics->gossip, &s->topic->target);
    topics_arm(s->topics);
}

void gn_topics_suggest(struct gn_topics_subscription *s, const struct gn_contact *member)
{
    struct gn_gossip_input in = {.type = GN_GOSSIP_IN_SUGGEST, .topic = s->topic->target, .peer = *member};
    (void)topics_step(s->topics, &in);
}

void gn_topics_unsubscribe(struct gn_topics_subscription *s)
{
    struct gn_topics_topic *topic = s->topic;
    struct gn_topics *t = s->topics;
    topic->subscribers--;
    topic->listeners -= s->listener != &post_listener;
    update_named_interest(t, topic);
    topic->keep_until = gn_time_add(gn_os_clock_now(), LINGER);
    s->topic = NULL;
    if (!t->notifying)
        free_ended(t, topic);
    topics_arm(t);
}

static enum gn_err publish_data(struct gn_topics *t, const struct gn_id *target, struct gn_slice data,
                                enum gn_gossip_input_type type, size_t following)
{
    const bool is_for_user = type != GN_GOSSIP_IN_PUBLISH;
    struct gn_gossip_input in = {.type = type, .topic = *target, .data = data};
    const gn_time_us now = gn_os_clock_now();
    if (gn_ratelimit_level(&t->published, now) <= following)
        return GN_E_AGAIN;
    const bool is_alone = gn_gossip_neighbours(t->gossip, target, NULL, 0) == 0;
    const enum gn_err err = topics_step(t, &in);
    if (err)
        return err;
    t->counters.published += is_for_user;
    t->counters.unheard += is_for_user && is_alone;
    struct gn_topics_topic *topic = is_for_user ? topics_find(t, target) : NULL;
    if (topic) {
        topic->unheard += is_alone;
        topic->published_at = t->message_at = now;
    }
    return GN_OK;
}

enum gn_err gn_topics_publish(struct gn_topics *t, const struct gn_id *target, struct gn_slice data)
{
    const struct gn_topics_topic *topic = topics_find(t, target);
    return publish_data(t, target, data, topic && topic->name[0] ? GN_GOSSIP_IN_POST : GN_GOSSIP_IN_PUBLISH, 0);
}

enum gn_err gn_topics_publish_for_user(struct gn_topics_subscription *s, struct gn_slice data, bool is_prompt,
                                       size_t following)
{
    return publish_data(s->topics, &s->topic->target, data, is_prompt ? GN_GOSSIP_IN_POST_PROMPT : GN_GOSSIP_IN_POST,
                        following);
}

bool gn_topics_has_busy_neighbour(struct gn_topics_subscription *s)
{
    struct gn_gossip_neighbour neighbours[GN_GOSSIP_ACTIVE_MAX];
    const size_t len = gn_gossip_neighbours(s->topics->gossip, &s->topic->target, neighbours, GN_ARRAY_LEN(neighbours));
    for (size_t i = 0; i < len; i++) {
        const struct gn_topic_streams_progress p =
            gn_topic_streams_progress(&s->topics->streams, &neighbours[i].contact.id);
        if (p.is_full && p.is_advancing)
            return true;
    }
    return false;
}

void gn_topics_note_delivered(struct gn_topics *t, uint64_t missed, bool late)
{
    t->counters.delivered++;
    t->counters.missed += missed;
    t->counters.late += late && t->counters.late < t->counters.missed;
}

void gn_topics_note_dropped(struct gn_topics *t, uint64_t messages)
{
    t->counters.dropped += messages;
}

void gn_topics_network_changed(struct gn_topics *t)
{
    struct gn_gossip_input in = {.type = GN_GOSSIP_IN_NET_CHANGED};
    GN_LIST_FOR (n, &t->topics) { /* Announce again soon, because the published records contain the old addresses. */
        struct gn_topics_topic *topic = GN_CONTAINER_OF(n, struct gn_topics_topic, node);
        if (topic->announcement != ANNOUNCED_AS_MEMBER)
            continue;
        topic->role = GN_TOPICS_SEEKER;
        topic->announce_failed = 0;
        topic->announce_at = gn_time_min(topic->announce_at, gn_time_add(gn_os_clock_now(), RETRY_FIRST));
    }
    (void)topics_step(t, &in);
}

/* ---- Startup and shutdown ---- */

static enum gn_err on_stream_input(void *owner, struct gn_gossip_input *in)
{
    return topics_step(owner, in);
}

#define FLUSH_POLL GN_MS(10)
/* A neighbour that has not acknowledged a message for this long is unreachable. */
#define FLUSH_RECENT GN_SECONDS(30)
#define REQUEST_WAIT GN_SECONDS(1) /* Time in which a neighbour requests a message whose id it was sent. */

/* Returns true if a neighbour may be about to connect or to request a message of this node. */
static bool awaits_neighbour(const struct gn_topics *t, const struct gn_topics_topic *topic, gn_time_us now)
{
    struct gn_gossip_neighbour neighbours[GN_GOSSIP_ACTIVE_MAX];
    const size_t len = gn_gossip_neighbours(t->gossip, &topic->target, neighbours, GN_ARRAY_LEN(neighbours));
    if (len == 0)
        return owes_messages(topic) && is_still_joining(topic);
    for (size_t i = 0; i < len && i < GN_ARRAY_LEN(neighbours); i++)
        if (neighbours[i].eager)
            return false;
    return topic->published_at > 0 && gn_time_sub(now, topic->published_at) < REQUEST_WAIT;
}

/* Returns the largest number of this node's messages that a neighbour lacks although it makes progress. */
static uint64_t count_unsent(struct gn_topics *t, const struct gn_topics_topic *topic)
{
    struct gn_gossip_neighbour neighbours[GN_GOSSIP_ACTIVE_MAX];
    const size_t len = gn_gossip_neighbours(t->gossip, &topic->target, neighbours, GN_ARRAY_LEN(neighbours));
    uint64_t most = 0;
    for (size_t i = 0; i < len && topic->published_at > 0; i++) {
        const struct gn_id *peer = &neighbours[i].contact.id;
        const struct gn_topic_streams_progress p = gn_topic_streams_progress(&t->streams, peer);
        if (p.is_advancing)
            most = gn_time_max(most, gn_gossip_count_unsent(t->gossip, &topic->target, peer, p.own_bytes));
    }
    return most;
}

/* Only this node's own messages prolong the flush, because a busy topic always has further messages to forward. */
static void check_flush(void *data)
{
    struct gn_topics *t = data;
    const gn_time_us now = gn_os_clock_now();
    const bool is_recent = t->message_at > 0 && gn_time_sub(now, t->message_at) < FLUSH_RECENT;
    bool waits = false, is_sending = false;
    t->unsent = 0;
    GN_LIST_FOR (n, &t->topics) {
        t->unsent += count_unsent(t, GN_CONTAINER_OF(n, struct gn_topics_topic, node));
        waits = waits || awaits_neighbour(t, GN_CONTAINER_OF(n, struct gn_topics_topic, node), now);
        is_sending = is_sending || has_backlog(t, GN_CONTAINER_OF(n, struct gn_topics_topic, node));
    }
    const size_t behind = is_recent || is_sending ? gn_topic_streams_count_behind(&t->streams) : 0;
    waits = (waits || is_sending || behind > 0) && now - t->flush_since < GN_TOPIC_STREAMS_STALL;
    if ((waits || t->unsent > 0) && now < t->flush_until) {
        gn_alarm_at(&t->flush_timer, gn_time_add(now, FLUSH_POLL));
        return;
    }
    if (behind > 0 || is_sending || t->unsent > 0)
        GN_LOG(t->config.log, GN_LOG_WARN, "topics.flush.incomplete", GN_F_U64("neighbours", behind));
    t->flushed(t->flushed_data);
}

void gn_topics_flush(struct gn_topics *t, gn_time_us until, void (*done)(void *data), void *data)
{
    if (!t) {
        done(data);
        return;
    }
    t->flush_since = gn_os_clock_now();
    t->flush_until = until;
    t->flushed = done;
    t->flushed_data = data;
    check_flush(t);
}

uint64_t gn_topics_unsent(const struct gn_topics *t)
{
    return t ? t->unsent : 0;
}

static void free_topics(struct gn_topics *t)
{
    gn_gossip_outbox_free(t->outboxes[0]);
    gn_gossip_outbox_free(t->outboxes[1]);
    gn_gossip_free(t->gossip);
    gn_rng_wipe(&t->rng);
    gn_alloc_free(t->config.alloc, t);
}

enum gn_err gn_topics_new(struct gn_topics **out, const struct gn_topics_config *config)
{
    struct gn_topics *t = gn_alloc_zeroed(config->alloc, 1, sizeof *t);
    *out = NULL;
    if (!t)
        return GN_E_NO_MEMORY;
    t->config = *config;
    t->env = (struct gn_env){.alloc = config->alloc, .crypto = config->crypto, .rng = &t->rng, .log = config->log};
    gn_list_init(&t->topics);
    gn_list_init(&t->posts);
    gn_list_init(&t->ops);
    gn_ratelimit_init(&t->published, PUBLISH_PER_S, PUBLISH_BURST, gn_os_clock_now());
    const struct gn_gossip_config gossip = {.self = *gn_host_id(config->host),
                                            .allow_private = config->allow_private,
                                            .topics_max = JOINED_MAX,
                                            .began = (uint32_t)config->epoch};
    enum gn_err err = gn_os_random_seed(&t->rng);
    if (!err)
        err = gn_gossip_new(&t->gossip, &gossip, &t->env, gn_os_clock_now());
    for (size_t i = 0; i < 2 && !err; i++)
        err = gn_gossip_outbox_new(&t->outboxes[i], config->alloc);
    t->group = err ? NULL : malloc(sizeof *t->group);
    if (!t->group) {
        free_topics(t);
        return GN_E_NO_MEMORY;
    }
    gn_group_init(t->group, config->loop, NULL, free, t->group);
    gn_alarm_init(&t->timer, t->group, on_timer, t);
    gn_alarm_init(&t->flush_timer, t->group, check_flush, t);
    const struct gn_topic_streams_config streams = {.self = gossip.self,
                                                    .alloc = config->alloc,
                                                    .log = config->log,
                                                    .links = gn_host_links(config->host),
                                                    .group = t->group,
                                                    .step = on_stream_input,
                                                    .on_contact = note_contact,
                                                    .owner = t};
    gn_topic_streams_init(&t->streams, &streams);
    *out = t;
    return GN_OK;
}

void gn_topics_close(struct gn_topics *t)
{
    if (!t)
        return;
    topics_end_posts(t);
    GN_LIST_FOR (n, &t->topics) {
        struct gn_topics_topic *topic = GN_CONTAINER_OF(n, struct gn_topics_topic, node);
        GN_LIST_FOR (m, &topic->subscriptions)
            GN_CONTAINER_OF(m, struct gn_topics_subscription, node)->topic = NULL;
        topic->subscribers = 0;
    }
    while (!gn_list_is_empty(&t->topics))
        topic_leave(t, GN_CONTAINER_OF(gn_list_first(&t->topics), struct gn_topics_topic, node));
    gn_group_close(t->group, NULL, NULL);
    topics_forget_ops(t);
    gn_topic_streams_close(&t->streams);
    free_topics(t);
}

/* ---- Accessors ---- */

const struct gn_topics_counters *gn_topics_counters(const struct gn_topics *t)
{
    return &t->counters;
}

const struct gn_gossip *gn_topics_gossip(const struct gn_topics *t)
{
    return t->gossip;
}

bool gn_topics_at(const struct gn_topics *t, struct gn_topics_info *out, size_t i)
{
    GN_LIST_FOR (n, &t->topics) {
        const struct gn_topics_topic *topic = GN_CONTAINER_OF(n, struct gn_topics_topic, node);
        if (i-- > 0)
            continue;
        *out = (struct gn_topics_info){.name = topic->name, .subscribers = topic->subscribers};
        return gn_gossip_topic(t->gossip, &out->gossip, &topic->target);
    }
    return false;
}
