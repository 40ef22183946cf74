/* node/spaces/topics/space_topics.c - queues this node's messages, and keeps the gossip topics of a space. */
#include "node/spaces/topics/space_topics.h"

#include <sodium.h>
#include <string.h>

#include "base/hash.h"
#include "base/os_clock.h"
#include "base/unfilled.h"
#include "node/spaces/rekey/rekey.h"
#include "node/spaces/topics/envelope.h"
#include "node/spaces/topics/reception.h"
#include "node/spaces/topics/subscribers.h"

#define WAITING_MAX 1024U
#define WAITING_BYTES_MAX ((size_t)16 << 20)
#define JOIN_WAIT GN_SECONDS(4)   /* For this long after joining the gossip topic, a message waits for a subscriber. */
#define SEND_WAIT GN_SECONDS(18)  /* This is less than the timeout of `ghostnet publish`. */
#define PROMPT_WAIT GN_MS(1900)   /* A prompt message is sent within 2 s, even if the timer is late. */
#define LINK_PAUSE GN_SECONDS(30) /* The pause after link_members has suggested a member. */
#define NEIGHBOURS_MIN 3U
#define RETIRED_FOR_MAX GN_MINUTES(10)

/* The gossip topic of one key. After a rekey, the topic is retired, and stays joined until it has drained. */
struct gossip_topic {
    struct gn_list_node node;
    struct gn_space_topics *topics;
    struct gn_topics_subscription *subscription;
    struct gn_id target;
    struct gn_reception_source source;
    gn_time_us active_at, retired_at;
};

/* A waiting message is not encrypted yet, so that it uses the key of any rekey in the meantime. */
struct waiting_message {
    struct gn_list_node node;
    struct gn_space_topics *topics;
    struct gn_api_call *call;
    struct gn_api_space_publish req;
    gn_time_us since;
    uint8_t bytes[]; /* The topic, followed by the data. */
};

/* The key of the topics, and the keys from which it was derived. */
struct topic_key {
    struct gn_id derived;
    uint8_t traffic[32], seal[32];
    struct gn_name_cache interests; /* Each hash starts with the result of gn_envelope_interest for `derived`. */
};

struct gn_space_topics {
    const struct gn_spaces_env *env;
    struct gn_replica *replica;
    struct gn_members *members;
    struct gn_id target;
    struct topic_key key;
    struct gn_topics_subscription *gossip; /* NULL unless the current gossip topic is joined. */
    struct gn_list gossip_topics;          /* The retired topics, oldest first, and then the current topic. */
    size_t gossip_topics_len;
    uint64_t generation;
    gn_time_us joined_at, link_at;
    uint64_t outages; /* The outages of the gossip topic that have been reported. */

    struct gn_subscribers subscribers;
    struct gn_alarm subscribers_changed;
    struct gn_reception *reception;

    struct gn_envelope_permit permit;
    uint64_t published;
    /* The hashes of the topics of recent messages. Two topics that share a slot replace each other, so their messages
     * keep being sent to the neighbours like first messages. */
    uint64_t sent_topics[256];
    struct gn_list waiting;
    size_t waiting_len, waiting_bytes;
    struct gn_alarm send;
};

static const struct gn_id *space_id_of(const struct gn_space_topics *t)
{
    return &gn_replica_ticket(t->replica)->space;
}

static const struct gn_id *current_topic_key(struct gn_space_topics *t)
{
    const struct gn_kv_ticket *ticket = gn_replica_ticket(t->replica);
    const uint8_t *traffic = gn_replica_traffic_key(t->replica, NULL);
    struct topic_key *k = &t->key;
    if (gn_id_is_zero(&k->derived) || memcmp(k->traffic, traffic, sizeof k->traffic) != 0 ||
        memcmp(k->seal, ticket->seal_key, sizeof k->seal) != 0) {
        k->interests = (struct gn_name_cache){0};
        memcpy(k->traffic, traffic, sizeof k->traffic);
        memcpy(k->seal, ticket->seal_key, sizeof k->seal);
        gn_envelope_key(&k->derived, &ticket->space, traffic, gn_slice_of(k->seal, ticket->seal ? sizeof k->seal : 0));
    }
    return &k->derived;
}

/* Returns the reason why this node can neither publish nor subscribe, or NULL. */
static const char *why_excluded(const struct gn_space_topics *t)
{
    if (gn_replica_key_state(t->replica) == GN_REPLICA_KEY_WITHHELD)
        return GN_REKEYING_REMOVED;
    if (gn_replica_is_unshared(t->replica))
        return "the default space has no topics until its first ticket. See 'kv space invite'";
    return t->gossip ? NULL : "this node is stopping, or could not join the gossip topic of the space";
}

/* ---- Neighbours ---- */

static size_t count_neighbours(const struct gn_space_topics *t)
{
    return gn_gossip_neighbours(gn_topics_gossip(t->env->topics), &t->target, NULL, 0);
}

/* Gossip finds neighbours in the DHT, which members that have joined by a ticket need not share. A sync delivers their
 * writes, but not their messages. */
static void link_members(struct gn_space_topics *t)
{
    const gn_time_us now = gn_os_clock_now();
    size_t links = now < t->link_at ? NEIGHBOURS_MIN : count_neighbours(t);
    for (size_t i = 0; i < gn_members_len(t->members) && links < NEIGHBOURS_MIN; i++) {
        const struct gn_member *m = gn_members_at(t->members, i);
        if (m->is_neighbour || m->schedule.reach != GN_MEMBER_REACHED || m->schedule.synced_at < t->joined_at)
            continue;
        gn_topics_suggest(t->gossip, &(struct gn_contact){.id = m->id, .addr = m->addr});
        t->link_at = now + LINK_PAUSE;
        links++;
    }
}

/* Anybody who knows the target can join the gossip topic, but only members may slow the publishers. */
static void trust_members(const struct gossip_topic *g)
{
    const struct gn_space_topics *t = g->topics;
    struct gn_gossip_neighbour neighbours[GN_GOSSIP_ACTIVE_MAX];
    const struct gn_gossip *gossip = gn_topics_gossip(t->env->topics);
    const size_t len = gn_gossip_neighbours(gossip, &g->target, neighbours, GN_ARRAY_LEN(neighbours));
    for (size_t i = 0; i < len && i < GN_ARRAY_LEN(neighbours); i++) {
        const struct gn_id *peer = &neighbours[i].contact.id;
        const struct gn_member *m = gn_members_find(t->members, peer);
        gn_topics_trust(g->subscription, peer, m && !m->candidate && !gn_replica_refuses(t->replica, peer));
    }
}

static void on_gossip_neighbour(void *data, const struct gn_contact *, bool)
{
    const struct gossip_topic *g = data;
    struct gn_space_topics *t = g->topics;
    trust_members(g);
    if (g->source.is_retired)
        return;
    const uint64_t outages = gn_gossip_outages(gn_topics_gossip(t->env->topics), &t->target);
    const bool is_outage = outages > t->outages;
    const struct gn_api_topic_event report = {.at_ms = gn_os_clock_wall_ms(),
                                              .neighbours = is_outage ? 0 : count_neighbours(t),
                                              .trouble = is_outage ? GN_API_TOPIC_OUTAGE : NULL};
    t->outages = outages;
    t->link_at = 0;
    gn_subscribers_notify(&t->subscribers, &report);
}

/* ---- Receiving ---- */

static void on_gossip_message(void *data, const struct gn_gossip_message *m)
{
    struct gossip_topic *g = data;
    struct gn_space_topics *t = g->topics;
    if (g->source.is_retired)
        g->active_at = gn_os_clock_now();
    else
        g->source.key = *current_topic_key(t); /* A later ticket can add the seal key. */
    g->source.has_predecessor = &g->node != gn_list_first(&t->gossip_topics);
    if (t->subscribers.len > 0)
        gn_reception_add(t->reception, &g->source, m);
}

static bool is_program_behind(void *data)
{
    const struct gossip_topic *g = data;
    return gn_subscribers_poll(&g->topics->subscribers);
}

static void update_interest(struct gn_space_topics *t)
{
    if (!t->gossip)
        return;
    gn_topics_set_interest(t->gossip, gn_subscribers_interest(&t->subscribers, current_topic_key(t)));
}

static void on_subscribers_changed(void *data)
{
    struct gn_space_topics *t = data;
    gn_subscribers_sweep(&t->subscribers);
    if (t->subscribers.len == 0) /* Otherwise the next subscriber would have missed all messages until then. */
        gn_reception_reset(t->reception);
    update_interest(t);
    gn_space_topics_tick(t);
}

void gn_space_topics_subscribe(struct gn_space_topics *t, struct gn_api_call *call,
                               const struct gn_api_space_subscribe *req)
{
    if (why_excluded(t))
        gn_api_fail(call, GN_E_REFUSED, why_excluded(t));
    else if (gn_subscribers_add(&t->subscribers, call, req))
        gn_api_part(call,
                    &(struct gn_api_topic_event){.at_ms = gn_os_clock_wall_ms(), .neighbours = count_neighbours(t)});
}

/* ---- Publishing ---- */

static const char *why_not_publish(const struct gn_space_topics *t)
{
    const struct gn_kv_ticket *ticket = gn_replica_ticket(t->replica);
    if (why_excluded(t))
        return why_excluded(t);
    if (!ticket->can_write && !ticket->is_owner)
        return "this node has read-only access to the space. Ask the owner for a ticket from 'kv space invite --write'";
    if (gn_reception_check_writer(t->replica, gn_replica_writer(t->replica)))
        return "this node's write permission was revoked by the owner of the space";
    return NULL;
}

static bool is_queue_full(const struct gn_space_topics *t, size_t more_bytes)
{
    return t->waiting_len >= WAITING_MAX || t->waiting_bytes + more_bytes > WAITING_BYTES_MAX;
}

/* Fails the call if it returns false. */
static bool admit_message(const struct gn_space_topics *t, struct gn_api_call *call,
                          const struct gn_api_space_publish *req)
{
    if (!gn_api_space_topic_is_valid(req->topic))
        gn_api_fail(call, GN_E_INVALID, GN_API_TOPIC_INVALID);
    else if (req->data.len > GN_API_SPACE_MESSAGE_MAX && !gn_replica_ticket(t->replica)->has_large_values)
        gn_api_fail(call, GN_E_LIMIT,
                    "the message is larger than the limit of 15 KiB for the topics of a space without large values");
    else if (req->data.len > GN_API_SPACE_LONG_MESSAGE_MAX)
        gn_api_fail(call, GN_E_LIMIT, "the message is larger than the limit of 1 MiB for the topics of a space");
    else if (why_not_publish(t))
        gn_api_fail(call, GN_E_REFUSED, why_not_publish(t));
    else if (!req->is_prompt && is_queue_full(t, req->data.len))
        gn_api_fail(call, GN_E_FULL,
                    "1024 messages or 16 MiB are waiting to be published, which is the limit. Try again later");
    else
        return true;
    return false;
}

static struct gn_gossip_reach reach_of_topic(struct gn_space_topics *t, struct gn_slice topic)
{
    const struct gn_id *key = current_topic_key(t);
    struct gn_id interest = {{0}};
    if (!gn_name_cache_find(&t->key.interests, &interest, topic)) {
        gn_store_u64(interest.b, gn_envelope_interest(key, topic));
        gn_name_cache_add(&t->key.interests, topic, &interest);
    }
    return gn_gossip_reach(gn_topics_gossip(t->env->topics), &t->target, gn_load_u64(interest.b));
}

static uint64_t count_evicted(const struct gn_space_topics *t)
{
    return gn_gossip_evicted(gn_topics_gossip(t->env->topics), &t->target);
}

/* A prompt message must not fail because of another member, so it is sent where other messages would be refused. */
static bool skips_wait(const struct waiting_message *m)
{
    const struct gn_space_topics *t = m->topics;
    if (!m->req.is_prompt)
        return false;
    const bool has_slow_receiver = gn_topics_has_slow_program(t->gossip) || gn_topics_has_slow_neighbour(t->gossip);
    return !has_slow_receiver || gn_os_clock_now() - m->since >= PROMPT_WAIT || is_queue_full(t, 0);
}

/* Gossip encrypts the record, either alone or together with the following records. */
static enum gn_err send_record(struct gn_space_topics *t, const struct waiting_message *m)
{
    uint8_t buffer[GN_GOSSIP_MESSAGE_MAX] GN_UNFILLED;
    struct gn_gossip_packer packer;
    gn_envelope_packer(&packer, &t->permit, t->published + 1U, current_topic_key(t));
    const struct gn_slice record = gn_envelope_record(buffer, m->req.topic, m->req.data);
    const enum gn_err err = gn_topics_publish_packed(t->gossip, record, skips_wait(m), &packer);
    sodium_memzero(&packer, sizeof packer);
    return err;
}

/* Only the first part of a long message can wait, so no other message of the space is sent between its parts. */
static enum gn_err send_parts(struct gn_space_topics *t, const struct waiting_message *m)
{
    const struct gn_api_space_publish *req = &m->req;
    uint8_t buffer[GN_GOSSIP_MESSAGE_MAX] GN_UNFILLED;
    size_t following = (req->data.len - 1U) / GN_API_SPACE_MESSAGE_MAX;
    struct gn_envelope e = {
        .permit = t->permit, .number = t->published + 1U, .topic = req->topic, .total = (uint32_t)req->data.len};
    enum gn_err err = GN_OK;
    do {
        e.data = gn_slice_of(req->data.data + e.offset, following > 0 ? GN_API_SPACE_MESSAGE_MAX : e.total - e.offset);
        const struct gn_slice sealed = gn_envelope_seal(buffer, &e, current_topic_key(t), t->env->rng);
        err = gn_topics_publish_for_user(t->gossip, sealed, e.offset > 0 || skips_wait(m), following);
        e.offset += GN_API_SPACE_MESSAGE_MAX;
    } while (!err && following-- > 0);
    return err;
}

static enum gn_err send_envelope(struct gn_space_topics *t, const struct waiting_message *m)
{
    if (!gn_id_eq(&t->permit.writer, gn_replica_writer(t->replica))) {
        t->permit.writer = *gn_replica_writer(t->replica);
        gn_envelope_sign(&t->permit, space_id_of(t), gn_host_id(t->env->host), gn_replica_crypto(t->replica));
    }
    const enum gn_err err = m->req.data.len > GN_API_SPACE_MESSAGE_MAX ? send_parts(t, m) : send_record(t, m);
    t->published += !err;
    return err;
}

/* Frees the message, and returns its call, which the caller must finish. */
static struct gn_api_call *dequeue_message(struct waiting_message *m)
{
    struct gn_api_call *call = m->call;
    call->cancel = NULL;
    gn_list_remove(&m->node);
    m->topics->waiting_len--;
    m->topics->waiting_bytes -= m->req.data.len;
    gn_alloc_free(m->topics->env->alloc, m);
    return call;
}

static void on_message_cancel(struct gn_api_call *call)
{
    gn_api_fail(dequeue_message(call->work), GN_E_CANCELLED, NULL);
}

/* Returns true if no subscriber is known, but the neighbours are so new that one may still be reported. */
static bool awaits_subscriber(const struct waiting_message *m, struct gn_gossip_reach reach)
{
    const struct gn_space_topics *t = m->topics;
    const gn_time_us since = reach.is_pending ? m->since : t->joined_at;
    return !m->req.is_prompt && reach.neighbours == 0 && gn_members_len(t->members) > 0 &&
           gn_os_clock_now() - since < JOIN_WAIT;
}

/* Returns true if no other member subscribes. Only a neighbour's own report is exact, because its report about further
 * members includes this node's subscribers. */
static bool is_unwanted(const struct gn_space_topics *t, struct gn_gossip_reach reach)
{
    for (size_t i = 0; i < gn_members_known_len(t->members); i++) {
        const struct gn_member *m = gn_members_record_at(t->members, i);
        if (!m->is_neighbour && !m->candidate && !gn_members_has_left(m))
            return false;
    }
    return !reach.is_adjacent && !reach.is_pending;
}

/* A prompt message that no other member wants is not sent to a slow member, because it would enlarge the backlog for
 * which later messages wait. The message must not overtake the messages of an open batch. */
static bool stays_local(const struct waiting_message *m, struct gn_gossip_reach reach)
{
    const struct gn_space_topics *t = m->topics;
    if (!m->req.is_prompt)
        return false;
    return !gn_topics_has_slow_program(t->gossip) && gn_topics_has_slow_neighbour(t->gossip) &&
           !gn_gossip_has_open_batch(gn_topics_gossip(t->env->topics), &t->target) && is_unwanted(t, reach);
}

/* The message uses no number, because the other members would count that number as a lost message. */
static void deliver_locally(struct gn_space_topics *t, const struct gn_api_space_publish *req)
{
    const struct gn_id *self = gn_host_id(t->env->host);
    struct gn_api_message message = {.topic = req->topic,
                                     .publisher = *self,
                                     .number = t->published,
                                     .session = gn_reception_session(t->reception, self),
                                     .at = gn_host_wall(t->env->host),
                                     .data = req->data};
    gn_rng_bytes(t->env->rng, message.id.b, sizeof message.id.b);
    if (t->subscribers.len > 0)
        gn_topics_note_delivered(t->env->topics, 1, 0);
    gn_subscribers_deliver(&t->subscribers, &message, gn_os_clock_wall_ms());
}

/* Returns false if the message must keep waiting. */
static bool try_to_send(struct gn_space_topics *t, struct waiting_message *m)
{
    const bool has_key = gn_replica_key_state(t->replica) == GN_REPLICA_KEY_CURRENT;
    if (why_not_publish(t)) {
        gn_api_fail(dequeue_message(m), GN_E_REFUSED, why_not_publish(t));
        return true;
    }
    link_members(t);
    const struct gn_gossip_reach reach = reach_of_topic(t, m->req.topic);
    m->call->cancel = NULL; /* The callback of a local subscriber must not free the message. */
    enum gn_err err = !has_key || awaits_subscriber(m, reach) ? GN_E_AGAIN : GN_OK;
    /* The first message of a topic is sent, because the report of a new subscriber may still be in flight. */
    const uint64_t hash = gn_hash_table(m->req.topic.data, m->req.topic.len);
    uint64_t *sent = &t->sent_topics[hash % GN_ARRAY_LEN(t->sent_topics)];
    if (!err && *sent == hash && stays_local(m, reach))
        deliver_locally(t, &m->req);
    else if (!err)
        err = send_envelope(t, m);
    m->call->cancel = on_message_cancel;
    *sent = err ? *sent : hash;
    if (!err)
        gn_api_done(dequeue_message(m),
                    &(struct gn_api_published){.neighbours = reach.neighbours, .evicted = count_evicted(t)});
    else if (err != GN_E_AGAIN)
        gn_api_fail(dequeue_message(m), err, NULL);
    else if (gn_os_clock_now() - m->since >= SEND_WAIT)
        gn_api_fail(dequeue_message(m), err,
                    has_key ? "the message was not published within 18 s, because a member is slow or unreachable, or "
                              "this node publishes too fast. Try again later"
                            : "the message was not published, because this node has not received the key of a rekey");
    else
        return false;
    return true;
}

/* Returns the first waiting message that is prompt, or the first that is not. Only those of one kind keep their order.
 */
static struct waiting_message *first_of_kind(const struct gn_space_topics *t, bool is_prompt)
{
    GN_LIST_FOR (n, &t->waiting)
        if (GN_CONTAINER_OF(n, struct waiting_message, node)->req.is_prompt == is_prompt)
            return GN_CONTAINER_OF(n, struct waiting_message, node);
    return NULL;
}

static void send_waiting_messages(void *data)
{
    struct gn_space_topics *t = data;
    for (unsigned kind = 0; kind < 2U; kind++)
        for (struct waiting_message *m; (m = first_of_kind(t, kind == 0)) && try_to_send(t, m);)
            continue;
    if (t->waiting_len > 0)
        gn_alarm_after(&t->send, GN_SPACES_SOON);
}

void gn_space_topics_publish(struct gn_space_topics *t, struct gn_api_call *call,
                             const struct gn_api_space_publish *req)
{
    if (!admit_message(t, call, req))
        return;
    struct waiting_message *m = gn_alloc_zeroed(t->env->alloc, 1, sizeof *m + req->topic.len + req->data.len);
    if (!m) {
        gn_api_fail(call, GN_E_NO_MEMORY, NULL);
        return;
    }
    *m = (struct waiting_message){.topics = t, .call = call, .req = *req, .since = gn_os_clock_now()};
    m->req.topic.data = memcpy(m->bytes, req->topic.data, req->topic.len);
    if (req->data.len > 0)
        m->req.data.data = memcpy(m->bytes + req->topic.len, req->data.data, req->data.len);
    gn_list_push_back(&t->waiting, &m->node);
    t->waiting_len++;
    t->waiting_bytes += req->data.len;
    call->work = m;
    call->cancel = on_message_cancel;
    if (first_of_kind(t, req->is_prompt) != m || !try_to_send(t, m))
        gn_alarm_within(&t->send, GN_SPACES_SOON);
}

void gn_space_topics_audience(struct gn_space_topics *t, struct gn_api_call *call,
                              const struct gn_api_space_publish *req)
{
    if (admit_message(t, call, req))
        gn_api_done(call, &(struct gn_api_audience){.subscribers = gn_subscribers_count(&t->subscribers, req->topic),
                                                    .neighbours = reach_of_topic(t, req->topic).neighbours});
}

/* ---- Joining and leaving gossip topics ---- */

static void leave_gossip_topic(struct gossip_topic *g)
{
    struct gn_space_topics *t = g->topics;
    if (t->gossip == g->subscription)
        t->gossip = NULL;
    gn_topics_set_interest(g->subscription, 0);
    gn_topics_unsubscribe(g->subscription);
    gn_list_remove(&g->node);
    t->gossip_topics_len--;
    sodium_memzero(&g->source, sizeof g->source);
    gn_alloc_free(t->env->alloc, g);
}

static void leave_oldest_gossip_topic(struct gn_space_topics *t)
{
    leave_gossip_topic(GN_CONTAINER_OF(gn_list_first(&t->gossip_topics), struct gossip_topic, node));
}

/* The limit applies because a removed device can keep the topic busy. */
static void leave_if_drained(struct gossip_topic *g, gn_time_us now)
{
    if (gn_gossip_is_sending(gn_topics_gossip(g->topics->env->topics), &g->target))
        g->active_at = now;
    if (now - g->active_at >= GN_RECEPTION_DRAINED_AFTER || now - g->retired_at >= RETIRED_FOR_MAX)
        leave_gossip_topic(g);
}

static void retire_current_topic(struct gn_space_topics *t)
{
    if (!t->gossip)
        return;
    struct gn_list_node *newest = gn_list_last(&t->gossip_topics);
    GN_CHECK(newest != nullptr);
    struct gossip_topic *g = GN_CONTAINER_OF(newest, struct gossip_topic, node);
    GN_CHECK(g->subscription == t->gossip);
    g->source.is_retired = true;
    g->active_at = g->retired_at = gn_os_clock_now();
    t->gossip = NULL;
    trust_members(g);
}

void gn_space_topics_attach(struct gn_space_topics *t, const struct gn_id *target)
{
    static const struct gn_topics_listener listener = {
        .message = on_gossip_message, .neighbour = on_gossip_neighbour, .is_behind = is_program_behind};
    retire_current_topic(t);
    GN_LIST_FOR_SAFE (n, after, &t->gossip_topics) /* A suspended key can become the current key again. */
        if (gn_id_eq(&GN_CONTAINER_OF(n, struct gossip_topic, node)->target, target))
            leave_gossip_topic(GN_CONTAINER_OF(n, struct gossip_topic, node));
    if (t->gossip_topics_len == GN_SPACE_TOPICS_TARGETS_MAX)
        leave_oldest_gossip_topic(t);
    t->target = *target;
    t->joined_at = t->link_at = gn_os_clock_now();
    struct gossip_topic *g = t->env->topics ? gn_alloc_zeroed(t->env->alloc, 1, sizeof *g) : NULL;
    if (!g || gn_topics_subscribe(t->env->topics, &t->gossip, target, gn_slice_str(""), &listener, g)) {
        gn_alloc_free(t->env->alloc, g);
        return; /* why_excluded reports the failure to each caller. */
    }
    *g = (struct gossip_topic){.topics = t,
                               .subscription = t->gossip,
                               .target = *target,
                               .source = {.key = *current_topic_key(t), .generation = ++t->generation}};
    gn_list_push_back(&t->gossip_topics, &g->node);
    t->gossip_topics_len++;
    t->outages = gn_gossip_outages(gn_topics_gossip(t->env->topics), target);
    update_interest(t);
}

size_t gn_space_topics_targets(const struct gn_space_topics *t, struct gn_id out[GN_SPACE_TOPICS_TARGETS_MAX])
{
    size_t len = 0;
    GN_LIST_EACH (const struct gossip_topic, g, node, &t->gossip_topics)
        out[len++] = g->target;
    return len;
}

void gn_space_topics_tick(struct gn_space_topics *t)
{
    gn_reception_tick(t->reception);
    GN_LIST_FOR_SAFE (n, after, &t->gossip_topics) {
        struct gossip_topic *g = GN_CONTAINER_OF(n, struct gossip_topic, node);
        trust_members(g); /* A new neighbour proves its membership only in its first sync. */
        if (g->source.is_retired)
            leave_if_drained(g, gn_os_clock_now());
    }
    if (why_excluded(t))
        gn_subscribers_fail(&t->subscribers, GN_E_REFUSED, why_excluded(t));
    else if (t->subscribers.len > 0)
        link_members(t);
}

/* ---- Startup and shutdown ---- */

struct gn_space_topics *gn_space_topics_new(const struct gn_spaces_env *env, struct gn_replica *replica,
                                            struct gn_members *members)
{
    struct gn_space_topics *t = gn_alloc_zeroed(env->alloc, 1, sizeof *t);
    if (t)
        t->reception = gn_reception_new(env, replica, members, &t->subscribers);
    if (!t || !t->reception) {
        gn_alloc_free(env->alloc, t);
        return NULL;
    }
    t->env = env;
    t->replica = replica;
    t->members = members;
    gn_subscribers_init(&t->subscribers, env, &t->subscribers_changed);
    gn_list_init(&t->waiting);
    gn_list_init(&t->gossip_topics);
    gn_alarm_init(&t->subscribers_changed, env->group, on_subscribers_changed, t);
    gn_alarm_init(&t->send, env->group, send_waiting_messages, t);
    return t;
}

void gn_space_topics_close(struct gn_space_topics *t, bool has_left)
{
    const enum gn_err err = has_left ? GN_E_NOT_FOUND : GN_E_CLOSED;
    const char *detail = has_left ? "this node has left the space" : NULL;
    while (t->gossip_topics_len > 0)
        leave_oldest_gossip_topic(t);
    gn_reception_reset(t->reception);
    gn_subscribers_fail(&t->subscribers, err, detail);
    for (struct gn_list_node *n; (n = gn_list_first(&t->waiting));)
        gn_api_fail(dequeue_message(GN_CONTAINER_OF(n, struct waiting_message, node)), err, detail);
}

void gn_space_topics_free(struct gn_space_topics *t)
{
    if (!t)
        return;
    gn_space_topics_close(t, false);
    gn_reception_free(t->reception);
    gn_subscribers_sweep(&t->subscribers);
    gn_alarm_stop(&t->subscribers_changed);
    gn_alarm_stop(&t->send);
    sodium_memzero(&t->key, sizeof t->key);
    gn_alloc_free(t->env->alloc, t);
}
