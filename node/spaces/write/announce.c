/* node/spaces/write/announce.c - sends changes to gossip topics, the DHT and watches. Each of the three tracks its
 * progress by change number. */
#include "node/spaces/write/announce.h"

#include <sodium.h>
#include <string.h>

#include "base/check.h"
#include "base/hash.h"
#include "base/map.h"
#include "base/minmax.h"
#include "base/os_clock.h"
#include "base/unfilled.h"
#include "node/spaces/rekey/rekey.h"
#include "node/spaces/replica/cipher.h"
#include "node/spaces/replica/watches.h"
#include "node/spaces/sync/delivery.h"
#include "node/spaces/sync/outgoing.h"
#include "node/spaces/write/push.h"
#include "node/topics/topics.h"
#include "overlay/msg/record.h"
#include "overlay/spaces/hidden.h"

struct gn_announce {
    const struct gn_spaces_env *env;
    struct gn_spaces_store *store;
    struct gn_list spaces, puts;
    struct gn_list busy; /* The spaces that a commit concerns. They have new writes or watches, or are public. */
    uint64_t lost;       /* The value of gn_spaces_store_lost when the last batch was submitted. */
    struct gn_watches_shared watches;
    struct gn_watches *own_watches, *early_watches;
    struct gn_alarm push; /* Timer that resumes work that did not fit into one loop iteration. */
    uint64_t own_changes; /* Number of changes in the node's own space since the node started. */
    /* Expiry time of each key that was written to the node's own space since the node started. */
    struct gn_map own_expiries;
    struct gn_alarm own; /* Timer for the earliest time in `own_expiries`. */
};

struct gn_announce_space {
    struct gn_list_node node, busy_node;
    struct gn_announce *announce;
    struct gn_replica *replica;
    struct gn_members *members;
    struct gn_rekeying *rekeying;
    struct gn_watches *watches;
    bool leaving;
    struct gn_id topic; /* Id of the gossip topic in which the members find each other. */
    /* The subscription to the space's gossip topic, or NULL if the node is not subscribed. */
    struct gn_topics_subscription *subscription;
    gn_time_us suggested_at; /* When members were last suggested to the topic, or when the topic was joined. */
    gn_time_us rescue_at;    /* When rescue_topic next searches, or 0. */
    unsigned rescues;
    gn_time_us watch_until; /* Until this time, a neighbour that lags may lack a gossiped write. */
    bool wrote;             /* True if a local write has not been published in the topic yet. */
    bool skips_gossip;      /* True if the unpublished writes reach the members by push instead. */
    uint64_t published;     /* The last change number that was published in the topic. */
    /* The messages for the submitted batch, each after its length (u32). They are built before the next batch can
     * replace their entries, and are published after the sync. */
    struct gn_buffer messages;
    bool needs_sync;         /* True if those messages lack some writes. */
    uint64_t left_to_pushes; /* See gn_announce_left_to_pushes. */
    bool is_public;
    unsigned puts;             /* Number of DHT puts in progress. */
    uint64_t dht_cursor;       /* The last change number that was put into the DHT. */
    gn_wall_s dht_round_began; /* When the current pass that republishes all entries began. */
    bool dht_cursor_unsaved;
};

static void mark_announce_busy(struct gn_announce_space *sp)
{
    if (!gn_list_is_linked(&sp->busy_node))
        gn_list_push_back(&sp->announce->busy, &sp->busy_node);
}

/* ---- The gossip topic, in which members find each other and publish new writes ---- */

/* The topic id is derived from the read key, so non-members cannot compute it. They can still discover the id in the
 * DHT, so messages are encrypted with another key derived from the read key. A message holds entries in the format
 * of an ENTRIES frame (docs/protocol/spaces.md, "Gossip"). An empty message announces a write that is too large
 * for gossip. The next sync delivers any write that a member has missed. */

#define NONCE crypto_aead_xchacha20poly1305_ietf_NPUBBYTES
#define TAG crypto_aead_xchacha20poly1305_ietf_ABYTES
#define PLAIN_MAX (GN_GOSSIP_MESSAGE_MAX - NONCE - TAG)
#define RESCUE_PAUSE GN_SECONDS(5) /* The pause grows by a second after each search. */
#define RESCUE_PAUSE_MAX GN_MINUTES(2)
#define LAG_MIN GN_MS(500)      /* A neighbour that keeps up acknowledges messages within this time. */
#define LAG_WATCH GN_SECONDS(2) /* This time includes a tick at which a write is older than LAG_MIN. */
#define PAD_TO 256U
#define LEFT_NOTICE "\3" /* The publisher has left the space. */
#define SUSPICION 2U     /* This byte and a node id report a silent member. */
static_assert(3U + GN_KV_GROUP_FIXED + 3U * GN_KV_GROUP_MAX + GN_KV_GROUP_BYTES <= PLAIN_MAX,
              "a group must fit into a message");
#define PUBLISH_TURN 16U /* Maximum number of messages published for a space in one loop iteration. */

static void derive_key(struct gn_id *out, const struct gn_announce_space *sp, const char *label)
{
    const struct gn_kv_ticket *ticket = gn_replica_ticket(sp->replica);
    const struct gn_slice pieces[] = {gn_slice_str(label), gn_slice_of(ticket->space.b, GN_ID_BYTES)};
    gn_hash_pieces(out->b, sizeof out->b, gn_replica_traffic_key(sp->replica, NULL), sizeof ticket->read_key, pieces,
                   GN_ARRAY_LEN(pieces));
}

/* A gossiped write waits behind the earlier messages of its publisher, wherever a member is slow. Only the node before
 * that member knows it, and hands the write over in a sync. The member then forwards the write in further syncs. */
static void sync_lagging_neighbours(struct gn_announce_space *sp)
{
    const gn_time_us now = gn_os_clock_now();
    if (!sp->subscription || now >= sp->watch_until)
        return;
    const struct gn_gossip *gossip = gn_topics_gossip(sp->announce->env->topics);
    struct gn_gossip_neighbour neighbours[GN_GOSSIP_ACTIVE_MAX];
    const size_t len = gn_gossip_neighbours(gossip, &sp->topic, neighbours, GN_ARRAY_LEN(neighbours));
    for (size_t i = 0; i < len && i < GN_ARRAY_LEN(neighbours); i++) {
        const struct gn_id *peer = &neighbours[i].contact.id;
        if (gn_time_sub(now, gn_gossip_unnoted_since(gossip, &sp->topic, peer)) >= LAG_MIN)
            gn_members_want(sp->members, peer, false);
    }
}

static void note_gossiped_writes(struct gn_announce_space *sp)
{
    sp->watch_until = gn_os_clock_now() + LAG_WATCH;
    sync_lagging_neighbours(sp);
}

struct received_message {
    struct gn_delivery delivery;
    bool needs_sync;
};

static enum gn_err store_gossiped_item(void *message, struct gn_intake *in)
{
    return gn_intake_store(((struct received_message *)message)->delivery.replica, in);
}

static void judge_gossiped_item(void *message, enum gn_err verdict)
{
    /* The entry's writer is unknown. A sync will deliver the signed grant that allows it to write. */
    ((struct received_message *)message)->needs_sync |= verdict == GN_E_NOT_FOUND;
}

static void receive_gossiped_item(struct received_message *m, struct gn_slice item)
{
    struct gn_intake in = {0};
    if (gn_kv_item_decode(&in.item, item)) /* This includes the padding. */
        return;
    const enum gn_kv_action action = gn_delivery_decide(&m->delivery, &in, item);
    if (action == GN_KV_STORE)
        judge_gossiped_item(m, store_gossiped_item(m, &in));
    else if (action == GN_KV_HOLD)
        judge_gossiped_item(m, gn_delivery_hold(&m->delivery, &in, item));
    else
        m->needs_sync = true;
}

static void store_gossiped_entries(struct gn_announce_space *sp, const struct gn_id *publisher, struct gn_slice plain)
{
    struct received_message m = {.delivery = {.replica = sp->replica,
                                              .members = sp->members,
                                              .route = GN_KV_BY_SHORTCUT,
                                              .lost = gn_spaces_store_lost(sp->announce->store)},
                                 .needs_sync = plain.len == 0};
    struct gn_reader r;
    gn_reader_init(&r, plain);
    while (gn_reader_left(&r) > 0 && !r.failed) {
        if (gn_spaces_store_is_congested(sp->announce->store, 1)) { /* Unlike gossip, a sync can wait for the disk. */
            gn_spaces_store_commit_soon(sp->announce->store);
            m.needs_sync = true;
            break;
        }
        size_t len = (size_t)gn_reader_u8(&r) << 16U;
        len |= gn_reader_u16(&r);
        const struct gn_slice item = gn_reader_take(&r, len);
        if (!r.failed)
            receive_gossiped_item(&m, item);
    }
    gn_delivery_end(&m.delivery, m.needs_sync || r.failed,
                    &(struct gn_delivery_sink){store_gossiped_item, judge_gossiped_item, &m});
    gn_members_note_activity(sp->members);
    note_gossiped_writes(sp);
    if (m.needs_sync)
        gn_members_want(sp->members, publisher, false);
}

static void read_message(struct gn_announce_space *sp, const struct gn_id *publisher, struct gn_slice plain)
{
    struct gn_id suspect;
    if (plain.len == 1U + GN_ID_BYTES && plain.data[0] == SUSPICION) {
        memcpy(suspect.b, plain.data + 1, GN_ID_BYTES);
        gn_members_suspect(sp->members, &suspect);
    } else if (gn_slice_eq(plain, gn_slice_str(LEFT_NOTICE))) {
        gn_rekeying_set_left(sp->rekeying, publisher, true);
    } else {
        store_gossiped_entries(sp, publisher, plain);
    }
}

static void on_topic_message(void *data, const struct gn_gossip_message *message)
{
    struct gn_announce_space *sp = data;
    struct gn_id key;
    uint8_t plain[GN_GOSSIP_MESSAGE_MAX] GN_UNFILLED;
    unsigned long long len = 0;
    const struct gn_slice sealed = message->data;
    if (message->is_batched) /* Writes never share a signature. */
        return;
    if (sealed.len < NONCE + TAG || sp->leaving || gn_id_eq(&message->publisher, gn_host_id(sp->announce->env->host)))
        return;
    derive_key(&key, sp, "ghostnet/1 v");
    const bool is_valid =
        crypto_aead_xchacha20poly1305_ietf_decrypt(plain, &len, NULL, sealed.data + NONCE, sealed.len - NONCE, NULL, 0,
                                                   sealed.data, key.b) == 0;
    if (is_valid && gn_slice_eq(gn_slice_of(plain, (size_t)len), gn_slice_str(GN_PUSHES_DEPARTURE)))
        (void)gn_rekeying_forget(sp->rekeying, &message->publisher);
    else if (is_valid && !gn_replica_refuses(sp->replica, &message->publisher))
        read_message(sp, &message->publisher, gn_slice_of(plain, (size_t)len));
    sodium_memzero(&key, sizeof key);
}

static void on_topic_neighbour(void *data, const struct gn_contact *peer, bool up)
{
    struct gn_announce_space *sp = data;
    if (!sp->leaving)
        gn_members_set_neighbour(sp->members, peer, up);
}

/* Derives the nonce from random bytes and the plaintext, because a machine that was restored from a snapshot can
 * repeat its random bytes. */
static void make_nonce(uint8_t out[NONCE], const struct gn_announce_space *sp, struct gn_slice plain)
{
    struct gn_id key;
    uint8_t random[NONCE] = {0};
    const struct gn_slice pieces[] = {gn_slice_of(random, sizeof random), plain};
    gn_rng_bytes(sp->announce->env->rng, random, sizeof random);
    derive_key(&key, sp, "ghostnet/1 o");
    gn_hash_pieces(out, NONCE, key.b, sizeof key.b, pieces, GN_ARRAY_LEN(pieces));
    sodium_memzero(&key, sizeof key);
}

static enum gn_err publish_message(struct gn_announce_space *sp, struct gn_slice plain)
{
    struct gn_id key;
    uint8_t sealed[GN_GOSSIP_MESSAGE_MAX];
    unsigned long long len = 0;
    GN_CHECK(plain.len <= PLAIN_MAX);
    make_nonce(sealed, sp, plain);
    derive_key(&key, sp, "ghostnet/1 v");
    (void)crypto_aead_xchacha20poly1305_ietf_encrypt(sealed + NONCE, &len, plain.data, plain.len, NULL, 0, NULL, sealed,
                                                     key.b);
    sodium_memzero(&key, sizeof key);
    return gn_topics_publish(sp->announce->env->topics, &sp->topic, gn_slice_of(sealed, NONCE + (size_t)len));
}

void gn_announce_left(struct gn_announce_space *sp)
{
    if (sp->subscription && gn_gossip_neighbours(gn_topics_gossip(sp->announce->env->topics), &sp->topic, NULL, 0) > 0)
        (void)!publish_message(sp, gn_slice_str(LEFT_NOTICE));
}

void gn_announce_departure(struct gn_announce_space *sp)
{
    if (!gn_replica_is_unshared(sp->replica))
        (void)!publish_message(sp, gn_slice_str(GN_PUSHES_DEPARTURE));
}

/* Only the neighbours of a member notice that it has stopped. */
static void report_suspects(struct gn_announce_space *sp)
{
    uint8_t notice[1U + GN_ID_BYTES] = {SUSPICION};
    for (const struct gn_member *m; sp->subscription && (m = gn_members_take_suspect(sp->members));) {
        memcpy(notice + 1, m->id.b, GN_ID_BYTES);
        if (gn_gossip_neighbours(gn_topics_gossip(sp->announce->env->topics), &sp->topic, NULL, 0) > 0)
            (void)!publish_message(sp, gn_slice_of(notice, sizeof notice));
    }
}

struct gossip_batch {
    struct gn_announce_space *sp;
    struct gn_writer out;
    bool large;
};

static bool select_written(void *data, const struct gn_space_entry *row)
{
    struct gossip_batch *c = data;
    struct gn_kv_entry e;
    const bool is_written = gn_kv_entry_decode(&e, row->bytes) == GN_OK &&
                            gn_id_eq(&e.writer, gn_replica_writer(c->sp->replica)) &&
                            /* An entry gets a new change number when it expires, but must not be published again. */
                            ((e.flags & GN_KV_TOMBSTONE) || gn_kv_entry_is_live(&e, gn_os_clock_wall()));
    const bool is_large = is_written && row->bytes.len > PLAIN_MAX; /* Packing its group would be wasted work. */
    c->large |= is_large;
    return is_written && !is_large;
}

static bool add_written(void *data, struct gn_slice item, size_t entries)
{
    struct gossip_batch *c = data;
    (void)entries;
    if (item.len + 3U > PLAIN_MAX)
        c->large = true;
    else if (c->out.len + 3U + item.len <= PLAIN_MAX)
        gn_kv_group_add(&c->out, item);
    else
        return false;
    return true;
}

/* Pads a message, because anyone can join the topic and see the length of a message. The padding is encoded as an
 * entry of the unknown format 0, which every release skips. */
static void pad_message(struct gn_writer *out)
{
    const size_t padded = (out->len + 3U + PAD_TO - 1U) / PAD_TO * PAD_TO;
    if (padded > PLAIN_MAX)
        return;
    const size_t len = padded - out->len - 3U;
    gn_writer_u8(out, 0);
    gn_writer_u16(out, (uint16_t)len);
    gn_writer_zeros(out, len);
}

static enum gn_err queue_message(struct gn_announce_space *sp, const uint8_t *plain, size_t len)
{
    uint8_t *room = gn_buffer_room(&sp->messages, sp->announce->env->alloc, 4U + len);
    if (!room)
        return GN_E_NO_MEMORY;
    gn_store_u32(room, (uint32_t)len);
    memcpy(room + 4, plain, len);
    gn_buffer_grow(&sp->messages, 4U + len);
    return GN_OK;
}

/* Builds the messages for the new local writes. Returns false if some writes need a sync. */
static bool queue_written(struct gn_announce_space *sp)
{
    uint8_t plain[PLAIN_MAX];
    struct gossip_batch c = {.sp = sp};
    struct gn_outgoing walk = {.select = select_written,
                               .add = add_written,
                               .data = &c,
                               .change = sp->published,
                               .after = sp->published,
                               .rows_left = SIZE_MAX,
                               .is_stopped = true};
    enum gn_err err = GN_OK;
    for (unsigned i = 0; i < PUBLISH_TURN && walk.is_stopped && !err; i++) {
        gn_writer_init(&c.out, plain, sizeof plain);
        err = gn_outgoing_walk(&walk, sp->replica, sp->announce->env->alloc);
        /* Any message can be lost, so the parts of batches travel only in a message that has all new writes. */
        const bool has_all_writes = i == 0 && !walk.is_stopped && !c.large;
        if (walk.needs_sync)
            return false;
        if (walk.has_parts && !has_all_writes) {
            sp->left_to_pushes = gn_spaces_store_last_change(sp->announce->store);
            return !err;
        }
        if (err || c.out.len == 0)
            continue;
        pad_message(&c.out);
        err = queue_message(sp, plain, c.out.len);
    }
    if (!err && c.large)
        err = queue_message(sp, plain, 0);
    return !err && !walk.is_stopped;
}

static void prepare_gossip(struct gn_announce_space *sp)
{
    const struct gn_announce *a = sp->announce;
    if (!sp->wrote || sp->leaving)
        return;
    sp->wrote = false;
    gn_members_note_activity(sp->members);
    const bool has_neighbours =
        sp->subscription && gn_gossip_neighbours(gn_topics_gossip(a->env->topics), &sp->topic, NULL, 0) > 0;
    sp->needs_sync = !sp->skips_gossip && (!has_neighbours || !queue_written(sp));
    sp->skips_gossip = false;
    sp->published = gn_spaces_store_last_change(a->store);
}

/* Sends the new local writes to the members by gossip, or schedules a sync if gossip cannot deliver them. */
static void announce_changes_to_members(struct gn_announce_space *sp)
{
    const struct gn_announce *a = sp->announce;
    bool has_failed = a->lost != gn_spaces_store_lost(a->store);
    struct gn_reader r;
    gn_reader_init(&r, gn_buffer_slice(&sp->messages));
    while (gn_reader_left(&r) > 0 && !has_failed && !sp->leaving)
        has_failed = publish_message(sp, gn_reader_take(&r, gn_reader_u32(&r))) != GN_OK;
    if (sp->messages.len > 0)
        note_gossiped_writes(sp);
    if (sp->needs_sync || has_failed)
        gn_members_changed(sp->members, NULL);
    sp->needs_sync = false;
    sp->published = gn_time_min(sp->published, gn_spaces_store_last_durable(a->store));
    sp->left_to_pushes = gn_time_min(sp->left_to_pushes, gn_spaces_store_last_durable(a->store));
    gn_buffer_fini(&sp->messages, a->env->alloc);
}

/* While no member is sought, the delegates are the members that are closer to the topic's id than their neighbours.
 * Each part of a split topic therefore has one. Only a proven member counts, because anyone can join the topic. */
static enum gn_topics_role choose_role(const struct gn_announce_space *sp)
{
    const struct gn_id *self = gn_host_id(sp->announce->env->host);
    bool has_neighbour = false, is_closest = true;
    if (gn_members_is_large(sp->members) || gn_members_is_incomplete(sp->members))
        return GN_TOPICS_SEEKER;
    for (size_t i = 0; i < gn_members_len(sp->members); i++) {
        const struct gn_member *m = gn_members_at(sp->members, i);
        if (m->candidate || gn_members_has_left(m))
            continue;
        if (gn_members_is_sought(m))
            return GN_TOPICS_SEEKER;
        if (m->is_neighbour && m->schedule.reach == GN_MEMBER_REACHED) {
            has_neighbour = true;
            is_closest &= gn_id_closer(&sp->topic, self, &m->id) < 0;
        }
    }
    return !has_neighbour ? GN_TOPICS_SEEKER : is_closest ? GN_TOPICS_DELEGATE : GN_TOPICS_RESTING;
}

/* A large space suggests each member that has just synced, because that member has the key and a connection. After a
 * rekey, the new topic therefore gets the neighbours of the old topic without searches or handshakes. */
static void guide_topic(struct gn_announce_space *sp)
{
    const bool is_large = gn_members_is_large(sp->members);
    if (!sp->subscription)
        return;
    gn_topics_set_pace(sp->subscription, is_large ? GN_GOSSIP_PACE_SLOW : GN_GOSSIP_PACE_QUIET);
    gn_topics_set_role(sp->subscription, choose_role(sp));
    for (size_t i = 0; is_large && i < gn_members_len(sp->members); i++) {
        const struct gn_member *m = gn_members_at(sp->members, i);
        if (!m->is_neighbour && m->schedule.synced_at > sp->suggested_at)
            gn_topics_suggest(sp->subscription, &(struct gn_contact){.id = m->id, .addr = m->addr});
    }
    sp->suggested_at = gn_os_clock_now();
}

/* Members that have joined during a partition have enough neighbours in each other, so their topic rarely searches. */
static void rescue_topic(struct gn_announce_space *sp)
{
    const gn_time_us now = gn_os_clock_now();
    bool has_incomplete_neighbour = false;
    if (!sp->subscription || !gn_members_is_incomplete(sp->members) || now < sp->rescue_at)
        return;
    for (size_t i = 0; i < gn_members_len(sp->members); i++) {
        const struct gn_member *m = gn_members_at(sp->members, i);
        has_incomplete_neighbour |= m->is_neighbour && m->last.is_incomplete;
    }
    if (!has_incomplete_neighbour)
        return;
    if (sp->rescue_at)
        gn_topics_rescue(sp->subscription);
    const gn_time_us pause = gn_time_min(RESCUE_PAUSE + GN_SECONDS(sp->rescues), RESCUE_PAUSE_MAX);
    sp->rescue_at = now + gn_rng_jitter(sp->announce->env->rng, pause, 25);
    sp->rescues++;
}

static void join_topic(struct gn_announce_space *sp, bool is_successor)
{
    static const struct gn_topics_listener listener = {.message = on_topic_message, .neighbour = on_topic_neighbour};
    const struct gn_spaces_env *env = sp->announce->env;
    sp->published = gn_spaces_store_last_change(sp->announce->store);
    mark_announce_busy(sp); /* That change may be rolled back. */
    if (!env->topics || gn_replica_is_unshared(sp->replica))
        return;
    derive_key(&sp->topic, sp, "ghostnet/1 t");
    enum gn_err err =
        gn_topics_subscribe_unnamed(env->topics, &sp->subscription, &sp->topic, is_successor, &listener, sp);
    if (err) /* Joining the topic has failed, but the members that are already known can still be synced. */
        GN_LOG(env->log, GN_LOG_WARN, "spaces.topic.failed", GN_F_ERR("err", err));
    sp->suggested_at = gn_os_clock_now();
    guide_topic(sp);
}

static void leave_topic(struct gn_announce_space *sp)
{
    if (sp->subscription && gn_members_is_large(sp->members))
        gn_topics_set_pace(sp->subscription, GN_GOSSIP_PACE_STOPPED);
    if (sp->subscription)
        gn_topics_unsubscribe(sp->subscription);
    sp->subscription = NULL;
    gn_members_clear_neighbours(sp->members);
}

void gn_announce_rejoin(struct gn_announce_space *sp)
{
    const bool is_successor = sp->subscription != NULL;
    leave_topic(sp);
    join_topic(sp, is_successor);
}

const struct gn_id *gn_announce_topic(const struct gn_announce_space *sp)
{
    return &sp->topic;
}

void gn_announce_wrote(struct gn_announce_space *sp, uint64_t first_change)
{
    GN_CHECK(!sp->leaving && first_change > 0);
    if (!sp->wrote) /* The changes since the last local write were received, and can be millions. */
        sp->published = first_change - 1U;
    sp->wrote = true;
    mark_announce_busy(sp);
}

uint64_t gn_announce_left_to_pushes(const struct gn_announce_space *sp)
{
    return sp->left_to_pushes;
}

void gn_announce_skip_gossip(struct gn_announce_space *sp)
{
    sp->skips_gossip = true;
}

/* ---- Publishing a public space in the DHT, for non-members ---- */

/* Only the owner's node publishes, because non-members trust only the signature of the space's own key. The node
 * publishes a few changes at a time, in order. It republishes all entries once a day, because a record lives for at
 * most 48 hours. A record's owner is the space id and its salt comes from gn_cipher_salt, so it is read in the same
 * way as a key in a node's own space. */

#define PUTS_MAX 8U /* Maximum number of concurrent DHT puts for one space. */
#define TOMBSTONE_PUTS_MAX \
    8U /* Number of additional concurrent DHT puts that are reserved for deleting erased entries, so that republishing \
          cannot delay the deletions. */
#define REPUBLISH_S UINT64_C(86400)
#define NOTE_PUBLIC "public"

struct put {
    struct gn_list_node node;
    struct gn_announce_space *space;
    gn_op_id op; /* The running operation, or 0 if the overlay was too busy and the put must be retried. */
    bool stopped;
    struct gn_command command;
    uint8_t bytes[GN_RECORD_BYTES_MAX]; /* The signed record. */
};

static void put_free(struct put *p)
{
    struct gn_announce *a = p->space->announce;
    GN_CHECK(p->op == 0 && p->space->puts > 0);
    p->space->puts--;
    gn_list_remove(&p->node);
    gn_alloc_free(a->env->alloc, p);
    gn_group_release(a->env->group);
}

static void on_put_event(void *data, const struct gn_op_event *event)
{
    struct put *p = data;
    struct gn_announce *a = p->space->announce;
    if (event->type != GN_OPEV_DONE)
        return;
    p->op = 0;
    if (event->err == GN_E_FULL && !gn_group_is_closing(a->env->group))
        /* The overlay was too busy to start the put, so keep it for retry_record_puts. The overlay itself retries
         * other failures. */
        return;
    gn_alarm_within(&a->push, GN_MS(1));
    put_free(p);
}

static enum gn_err begin_record_put(struct put *p)
{
    return gn_host_command(p->space->announce->env->host, &p->op, &p->command, on_put_event, p);
}

static void retry_record_puts(struct gn_announce *a)
{
    GN_LIST_FOR_SAFE (n, after, &a->puts) {
        struct put *p = GN_CONTAINER_OF(n, struct put, node);
        if (p->op == 0 && p->space->leaving)
            put_free(p);
        else if (p->op == 0)
            (void)!begin_record_put(p);
    }
}

/* Cancels one put, or returns false if all puts have been cancelled. Cancelling a put can free other puts, so the
 * caller must restart the iteration each time. */
static bool stop_next_put(struct gn_announce *a)
{
    GN_LIST_FOR (n, &a->puts) {
        struct put *p = GN_CONTAINER_OF(n, struct put, node);
        if (p->stopped)
            continue;
        p->stopped = true;
        if (p->op)
            gn_host_cancel(a->env->host, p->op);
        else
            put_free(p);
        return true;
    }
    return false;
}

/* Starts a DHT put for an entry, or for its tombstone if `live` is false. A key that is too long for a salt is not
 * published, and neither is a rekeyed space, because the removed device could read the records. */
static enum gn_err put_entry_record(struct gn_announce_space *sp, const struct gn_kv_entry *e, uint64_t seq, bool live)
{
    const struct gn_spaces_env *env = sp->announce->env;
    const struct gn_kv_ticket *ticket = gn_replica_ticket(sp->replica);
    const struct gn_crypto *crypto = gn_replica_crypto(sp->replica);
    uint8_t salt[GN_RECORD_SALT_MAX];
    struct gn_record r = {.kind = GN_RECORD_MUTABLE,
                          .owner = ticket->space,
                          .seq = seq,
                          .expiry = gn_host_wall(env->host) + GN_RECORD_TTL_MAX,
                          .flags = live ? 0 : GN_RECORD_TOMBSTONE,
                          .value = live ? e->value : gn_slice_of(NULL, 0)};
    size_t len = 0;
    r.salt = gn_slice_of(salt, gn_cipher_salt(salt, e->key, ticket->seal != GN_KV_SEAL_NONE));
    if (r.salt.len == 0 || ticket->epoch > 0 || gn_kv_is_hidden(e->key))
        return GN_OK;
    if (live && e->expires && e->expires < r.expiry)
        r.expiry = e->expires;
    struct put *p = gn_alloc_zeroed(env->alloc, 1, sizeof *p);
    enum gn_err err = p ? gn_record_sign(&r, p->bytes, &len, sizeof p->bytes, crypto) : GN_E_NO_MEMORY;
    if (!err) {
        gn_record_set_target(&r, crypto);
        p->space = sp;
        p->command = (struct gn_command){.type = GN_CMD_PUT,
                                         .flags = GN_CMDF_KEEP | GN_CMDF_BACKGROUND,
                                         .target = r.target,
                                         .record = gn_slice_of(p->bytes, len)};
        err = begin_record_put(p);
    }
    if (err) {
        gn_alloc_free(env->alloc, p);
        return err;
    }
    gn_list_push_back(&sp->announce->puts, &p->node);
    sp->puts++;
    gn_group_hold(env->group);
    return GN_OK;
}

enum gn_err gn_announce_end_entry(struct gn_announce_space *sp, const struct gn_kv_entry *e)
{
    if (!sp->is_public || !gn_replica_ticket(sp->replica)->is_owner || !gn_kv_entry_is_live(e, gn_os_clock_wall()))
        return GN_OK;
    if (sp->puts >= PUTS_MAX + TOMBSTONE_PUTS_MAX)
        return GN_E_AGAIN;
    gn_replica_see(sp->replica, e->version + 1U); /* The next write to this key must be newer than the tombstone. */
    return put_entry_record(sp, e, e->version + 1U, false);
}

static bool put_change_record(void *data, const struct gn_space_entry *row)
{
    struct gn_announce_space *sp = data;
    struct gn_kv_entry e;
    if (!row->removed && gn_kv_entry_decode(&e, row->bytes) == GN_OK &&
        put_entry_record(sp, &e, e.version, gn_kv_entry_is_live(&e, gn_os_clock_wall())))
        return false; /* The put could not be started. It is retried later. */
    sp->dht_cursor = row->change;
    sp->dht_cursor_unsaved = true;
    return sp->puts < PUTS_MAX;
}

static void put_space_records(struct gn_announce_space *sp)
{
    const gn_wall_s wall = gn_os_clock_wall();
    if (!sp->is_public || !gn_replica_ticket(sp->replica)->is_owner || sp->leaving || sp->puts >= PUTS_MAX)
        return;
    if (wall - sp->dht_round_began >= REPUBLISH_S) {
        sp->dht_round_began = wall;
        sp->dht_cursor = 0;
    }
    enum gn_err err = gn_replica_events(sp->replica, sp->dht_cursor, put_change_record, sp);
    if (err)
        GN_LOG(sp->announce->env->log, GN_LOG_ERROR, "spaces.place.failed", GN_F_ERR("err", err));
}

/* Retries the DHT puts that could not be started, and publishes new changes of the public spaces that this node
 * owns. */
static void put_public_records(struct gn_announce *a)
{
    retry_record_puts(a);
    GN_LIST_FOR (n, &a->busy)
        put_space_records(GN_CONTAINER_OF(n, struct gn_announce_space, busy_node));
}

/* Writes the progress of DHT publishing to the open batch, so that publishing resumes after a restart. An error
 * rolls the batch back. */
static enum gn_err save_dht_cursor(struct gn_announce_space *sp)
{
    uint8_t bytes[16];
    gn_store_u64(bytes, sp->dht_cursor);
    gn_store_u64(bytes + 8, sp->dht_round_began);
    sp->dht_cursor_unsaved = false;
    return gn_replica_set_note(sp->replica, NOTE_PUBLIC, gn_slice_of(bytes, sizeof bytes));
}

static void load_dht_cursor(struct gn_announce_space *sp)
{
    struct gn_slice note;
    if (gn_replica_note(sp->replica, &note, NOTE_PUBLIC) != GN_OK || note.len != 16U)
        return;
    sp->is_public = true;
    sp->dht_cursor = gn_load_u64(note.data);
    sp->dht_round_began = gn_load_u64(note.data + 8);
}

enum gn_err gn_announce_make_public(struct gn_announce_space *sp)
{
    sp->is_public = true;
    sp->dht_round_began = gn_os_clock_wall();
    mark_announce_busy(sp);
    return save_dht_cursor(sp);
}

bool gn_announce_is_public(const struct gn_announce_space *sp)
{
    return sp->is_public;
}

uint64_t gn_announce_published(const struct gn_announce_space *sp)
{
    const bool publishes = sp->is_public && gn_replica_ticket(sp->replica)->is_owner;
    return gn_min(publishes ? sp->dht_cursor : UINT64_MAX, gn_watches_delivered(sp->watches));
}

void gn_announce_watch(struct gn_announce *a, struct gn_announce_space *sp, struct gn_api_call *call,
                       const struct gn_api_kv_watch_request *req)
{
    if (sp)
        mark_announce_busy(sp);
    gn_watches_add(sp ? sp->watches : a->own_watches, call, req);
}

void gn_announce_watch_early(struct gn_announce *a, struct gn_api_call *call, const struct gn_api_kv_watch_request *req)
{
    gn_watches_add(a->early_watches, call, req);
}

void gn_announce_adopt_watches(struct gn_announce_space *sp)
{
    mark_announce_busy(sp);
    gn_watches_adopt(sp->watches, sp->announce->early_watches);
}

/* ---- The node's own space ---- */

#define OWN_EXPIRIES_MAX 4096U /* Maximum number of keys in the node's own space whose expiry is tracked. */
/* Maximum time in seconds before expiry times are checked again, because the wall clock may be changed. */
#define OWN_RECHECK_S 600U

/* The expiry time of a key in the node's own space. These keys are DHT records, whose expiry no other module
 * reports. */
struct own_expiry {
    gn_wall_s expires;
    uint64_t version;
};

struct own_key {
    uint8_t len, bytes[GN_RECORD_SALT_MAX];
};

static void arm_own_alarm(struct gn_announce *a, gn_wall_s expires)
{
    const gn_wall_s wall = gn_host_wall(a->env->host);
    const uint64_t left_s = expires > wall ? expires - wall : 0;
    gn_alarm_within(&a->own, GN_SECONDS(left_s < OWN_RECHECK_S ? left_s : OWN_RECHECK_S) + GN_MS(1));
}

static void on_own_alarm(void *owner)
{
    struct gn_announce *a = owner;
    const gn_wall_s wall = gn_host_wall(a->env->host);
    const void *name = NULL;
    void *value = NULL;
    gn_wall_s next = UINT64_MAX;
    for (uint32_t cursor = 0; gn_map_next(&a->own_expiries, &cursor, &name, &value);) {
        const struct own_expiry end = *(const struct own_expiry *)value;
        const struct own_key key = *(const struct own_key *)name;
        if (end.expires <= wall)
            gn_announce_own(a, &(struct gn_api_kv_change){.key = gn_slice_of(key.bytes, key.len),
                                                          .deleted = true,
                                                          .version = end.version,
                                                          .expires = end.expires,
                                                          .writer = *gn_host_id(a->env->host)});
        else if (end.expires < next)
            next = end.expires;
    }
    if (next != UINT64_MAX)
        arm_own_alarm(a, next);
}

static void track_own_expiry(struct gn_announce *a, const struct gn_api_kv_change *change)
{
    const struct own_expiry end = {.expires = change->expires, .version = change->version};
    struct own_key key = {.len = (uint8_t)change->key.len};
    if (change->key.len > sizeof key.bytes)
        return;
    memcpy(key.bytes, change->key.data, change->key.len);
    if (change->deleted || change->expires == 0)
        (void)gn_map_remove(&a->own_expiries, &key);
    else if (gn_map_set(&a->own_expiries, &key, &end) ==
             GN_OK) /* If the map is full, the expiry of this key is not reported. */
        arm_own_alarm(a, end.expires);
}

void gn_announce_own(struct gn_announce *a, const struct gn_api_kv_change *change)
{
    struct gn_api_kv_change reported = *change;
    track_own_expiry(a, change);
    reported.at_ms = gn_os_clock_wall_ms();
    reported.cursor = ++a->own_changes;
    gn_watches_report_own(a->own_watches, &reported);
}

/* ---- Functions that cover all spaces ---- */

/* If the result is false, a commit is pending, which will call gn_announce_committed. */
static bool can_read_events(const struct gn_announce *a)
{
    return !gn_spaces_store_is_pending(a->store) || gn_lmdb_space_can_read_events(gn_spaces_store_db(a->store));
}

/* Resumes the watches and DHT puts that still have changes to process. */
static void on_announce_push(void *owner)
{
    struct gn_announce *a = owner;
    gn_watches_report(a->early_watches);
    if (can_read_events(a))
        put_public_records(a);
    GN_LIST_FOR (n, &a->busy)
        if (can_read_events(a))
            gn_watches_report(GN_CONTAINER_OF(n, struct gn_announce_space, busy_node)->watches);
}

void gn_announce_submitted(struct gn_announce *a)
{
    a->lost = gn_spaces_store_lost(a->store);
    GN_LIST_FOR (n, &a->busy)
        prepare_gossip(GN_CONTAINER_OF(n, struct gn_announce_space, busy_node));
}

void gn_announce_committed(struct gn_announce *a)
{
    if (a->lost != gn_spaces_store_lost(a->store)) /* A failed batch concerns every space. */
        GN_LIST_FOR (n, &a->spaces)
            mark_announce_busy(GN_CONTAINER_OF(n, struct gn_announce_space, node));
    GN_LIST_FOR (n, &a->busy)
        announce_changes_to_members(GN_CONTAINER_OF(n, struct gn_announce_space, busy_node));
    on_announce_push(a);
    GN_LIST_FOR_SAFE (n, after, &a->busy) {
        const struct gn_announce_space *sp = GN_CONTAINER_OF(n, struct gn_announce_space, busy_node);
        if (!sp->wrote && !sp->is_public && gn_watches_are_idle(sp->watches))
            gn_list_remove(n);
    }
}

void gn_announce_tick(struct gn_announce *a)
{
    GN_LIST_FOR (n, &a->spaces) {
        struct gn_announce_space *sp = GN_CONTAINER_OF(n, struct gn_announce_space, node);
        guide_topic(sp);
        rescue_topic(sp);
        report_suspects(sp);
        sync_lagging_neighbours(sp);
        if (sp->dht_cursor_unsaved && !sp->leaving)
            (void)!save_dht_cursor(sp);
    }
    if (can_read_events(a))
        put_public_records(a);
}

struct gn_announce_space *gn_announce_add(struct gn_announce *a, struct gn_replica *replica, struct gn_members *members,
                                          const struct gn_first_sync *first_sync, struct gn_rekeying *rekeying)
{
    struct gn_announce_space *sp = gn_alloc_zeroed(a->env->alloc, 1, sizeof *sp);
    if (!sp)
        return NULL;
    sp->watches = gn_watches_new(&a->watches, replica, first_sync);
    if (!sp->watches) {
        gn_alloc_free(a->env->alloc, sp);
        return NULL;
    }
    sp->announce = a;
    sp->replica = replica;
    sp->members = members;
    sp->rekeying = rekeying;
    gn_list_push_back(&a->spaces, &sp->node);
    load_dht_cursor(sp);
    join_topic(sp, false);
    return sp;
}

void gn_announce_leave(struct gn_announce_space *sp)
{
    sp->leaving = true;
    leave_topic(sp);
    gn_watches_end(sp->watches);
}

bool gn_announce_is_busy(const struct gn_announce_space *sp)
{
    return sp->puts > 0;
}

void gn_announce_remove(struct gn_announce_space *sp)
{
    GN_CHECK(sp->puts == 0);
    leave_topic(sp);
    gn_buffer_fini(&sp->messages, sp->announce->env->alloc);
    gn_watches_free(sp->watches);
    gn_list_remove(&sp->node);
    gn_list_remove(&sp->busy_node);
    gn_alloc_free(sp->announce->env->alloc, sp);
}

struct gn_announce *gn_announce_new(const struct gn_spaces_env *env, struct gn_spaces_store *store)
{
    struct gn_announce *a = gn_alloc_zeroed(env->alloc, 1, sizeof *a);
    if (!a)
        return NULL;
    a->watches = (struct gn_watches_shared){.env = env, .store = store};
    a->own_watches = gn_watches_new(&a->watches, NULL, NULL);
    a->early_watches = gn_watches_new_early(&a->watches);
    if (!a->own_watches || !a->early_watches) {
        gn_watches_free(a->own_watches);
        gn_watches_free(a->early_watches);
        gn_alloc_free(env->alloc, a);
        return NULL;
    }
    a->env = env;
    a->store = store;
    gn_list_init(&a->spaces);
    gn_list_init(&a->busy);
    gn_list_init(&a->puts);
    gn_map_init(&a->own_expiries, env->alloc, sizeof(struct own_key), sizeof(struct own_expiry), OWN_EXPIRIES_MAX);
    a->watches.resume = &a->push;
    gn_alarm_init(&a->push, env->group, on_announce_push, a);
    gn_alarm_init(&a->own, env->group, on_own_alarm, a);
    return a;
}

void gn_announce_close(struct gn_announce *a)
{
    GN_CHECK(gn_group_is_closing(a->env->group));
    gn_watches_end(a->own_watches);
    gn_watches_end(a->early_watches);
    GN_LIST_FOR (n, &a->spaces)
        gn_watches_end(GN_CONTAINER_OF(n, struct gn_announce_space, node)->watches);
    while (stop_next_put(a))
        continue;
    GN_LIST_FOR (n, &a->spaces)
        leave_topic(GN_CONTAINER_OF(n, struct gn_announce_space, node));
}

void gn_announce_free(struct gn_announce *a)
{
    if (!a)
        return;
    GN_CHECK(gn_list_is_empty(&a->spaces) && gn_list_is_empty(&a->puts));
    gn_watches_free(a->own_watches);
    gn_watches_free(a->early_watches);
    gn_map_fini(&a->own_expiries);
    gn_alloc_free(a->env->alloc, a);
}
