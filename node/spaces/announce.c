/* node/spaces/announce.c - topics, records of the DHT, and watches: each follows the changes by their number. */
#include "node/spaces/announce.h"

#include <sodium.h>
#include <string.h>

#include "base/check.h"
#include "base/hash.h"
#include "base/map.h"
#include "base/os_clock.h"
#include "base/utf8.h"
#include "node/spaces/cipher.h"
#include "overlay/msg/record.h"

struct gn_announce {
    const struct gn_spaces_env *env;
    struct gn_spaces_store *store;
    struct gn_list spaces, watches, puts;
    size_t watches_len;
    struct gn_alarm *push;      /* what was too much for one turn */
    uint64_t own_changes;       /* in the node's own space since it started */
    struct gn_map own_expiries; /* its keys that were written since then, and when each expires */
    struct gn_alarm *own;       /* when the first of them does */
};

struct gn_announce_space {
    struct gn_list_node node;
    struct gn_announce *announce;
    struct gn_replica *replica;
    struct gn_members *members;
    bool leaving;
    struct gn_id topic;                          /* where members hear of each other */
    struct gn_topics_subscription *subscription; /* NULL: none */
    bool wrote;                                  /* there is something to publish there */
    uint64_t published;                          /* the last change that was */
    bool is_public;
    unsigned puts;             /* that run */
    uint64_t dht_cursor;       /* the last change that was put */
    gn_wall_s dht_round_began; /* of this round over all entries */
    bool dht_cursor_unsaved;
};

/* ---- its gossip topic: members find each other there, and hear of a write while it is news ---- */

/* The topic's target comes from the read key, so strangers do not know where to look; what is published is sealed with
 * a key that comes from it, too, for strangers that find the target in the DHT. A message holds entries as the ENTRIES
 * frame of docs/reference/protocol.md section 8 does; an empty one says that something larger was written. What is
 * missed is found by the next meeting. */

#define NONCE crypto_aead_xchacha20poly1305_ietf_NPUBBYTES
#define TAG crypto_aead_xchacha20poly1305_ietf_ABYTES
#define PLAIN_MAX (GN_GOSSIP_MESSAGE_MAX - NONCE - TAG)
#define PAD_TO 256U
#define PUBLISH_TURN 16U /* messages published in one turn */

static void derive_key(struct gn_id *out, const struct gn_announce_space *sp, const char *label)
{
    const struct gn_kv_ticket *ticket = gn_replica_ticket(sp->replica);
    const struct gn_slice pieces[] = {gn_slice_str(label), gn_slice_of(ticket->space.b, GN_ID_BYTES)};
    gn_hash_pieces(out->b, sizeof out->b, ticket->read_key, sizeof ticket->read_key, pieces, GN_ARRAY_LEN(pieces));
}

/* A member publishes only its own writes. Older members reveal their writer key in no other way. */
static void note_publisher(struct gn_announce_space *sp, const struct gn_id *publisher, struct gn_slice entry)
{
    const struct gn_member *m = gn_members_find(sp->members, publisher);
    struct gn_kv_entry e;
    if (m && gn_id_is_zero(&m->writer) && gn_kv_entry_decode(&e, entry) == GN_OK)
        gn_members_set_writer(sp->members, publisher, &e.writer);
}

static void store_gossiped_entries(struct gn_announce_space *sp, const struct gn_id *publisher, struct gn_slice plain)
{
    struct gn_reader r;
    bool missing = plain.len == 0;
    gn_reader_init(&r, plain);
    while (gn_reader_left(&r) > 0) {
        size_t len = (size_t)gn_reader_u8(&r) << 16U;
        len |= gn_reader_u16(&r);
        const struct gn_slice entry = gn_reader_take(&r, len);
        if (r.failed)
            return;
        const enum gn_err err = gn_replica_take(sp->replica, entry, false);
        if (!err)
            note_publisher(sp, publisher, entry);
        missing |= err == GN_E_NOT_FOUND; /* The writer is unknown, and a session will deliver its grant. */
    }
    if (missing)
        gn_members_want(sp->members, publisher, false);
}

static void on_topic_message(void *data, const struct gn_gossip_message *message)
{
    struct gn_announce_space *sp = data;
    struct gn_id key;
    uint8_t plain[GN_GOSSIP_MESSAGE_MAX];
    unsigned long long len = 0;
    const struct gn_slice sealed = message->data;
    if (sealed.len < NONCE + TAG || sp->leaving || gn_id_eq(&message->publisher, gn_host_id(sp->announce->env->host)))
        return;
    derive_key(&key, sp, "ghostnet/1 v");
    if (crypto_aead_xchacha20poly1305_ietf_decrypt(plain, &len, NULL, sealed.data + NONCE, sealed.len - NONCE, NULL, 0,
                                                   sealed.data, key.b) == 0)
        store_gossiped_entries(sp, &message->publisher, gn_slice_of(plain, (size_t)len));
    sodium_memzero(&key, sizeof key);
}

static void on_topic_neighbour(void *data, const struct gn_contact *peer, bool up)
{
    struct gn_announce_space *sp = data;
    if (!up || sp->leaving)
        return;
    gn_members_add_candidate(sp->members, peer);
    gn_members_want(sp->members, &peer->id, true);
}

/* Made of what is said, too: a machine that was put back to an earlier state draws the same random bytes again. */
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

struct gossip_batch {
    struct gn_announce_space *sp;
    struct gn_writer out;
    bool full, large;
};

static bool collect_written(void *data, const struct gn_space_entry *row)
{
    struct gossip_batch *c = data;
    struct gn_kv_entry e;
    const bool own =
        gn_kv_entry_decode(&e, row->bytes) == GN_OK && gn_id_eq(&e.writer, gn_replica_writer(c->sp->replica)) &&
        ((e.flags & GN_KV_TOMBSTONE) || gn_kv_entry_is_live(&e, gn_os_clock_wall())); /* not when it ends */
    const size_t len = row->bytes.len;
    if (own && len + 3U > PLAIN_MAX) {
        c->large = true;
    } else if (own) {
        c->full = c->out.len + 3U + len > PLAIN_MAX;
        if (c->full)
            return false;
        gn_writer_u8(&c->out, (uint8_t)(len >> 16U));
        gn_writer_u16(&c->out, (uint16_t)len);
        gn_writer_bytes(&c->out, row->bytes.data, len);
    }
    c->sp->published = row->change;
    return true;
}

/* Anyone can join the topic and see the length of a message. The padding has the form of an entry of the unknown format
 * 0, which every release skips. */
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

/* False: not everything could be told. */
static bool publish_written(struct gn_announce_space *sp)
{
    uint8_t plain[PLAIN_MAX];
    struct gossip_batch c = {.sp = sp, .full = true};
    enum gn_err err = GN_OK;
    for (unsigned i = 0; i < PUBLISH_TURN && c.full && !err; i++) {
        c.full = false;
        gn_writer_init(&c.out, plain, sizeof plain);
        err = gn_replica_changes(sp->replica, sp->published, collect_written, &c);
        if (err || c.out.len == 0)
            continue;
        pad_message(&c.out);
        err = publish_message(sp, gn_slice_of(plain, c.out.len));
    }
    if (!err && c.large)
        err = publish_message(sp, gn_slice_of(NULL, 0));
    return !err && !c.full;
}

/* Tells members of what was written here since the last time; those that cannot hear it will be met. */
static void announce_changes_to_members(struct gn_announce_space *sp)
{
    const struct gn_announce *a = sp->announce;
    if (!sp->wrote || sp->leaving)
        return;
    sp->wrote = false;
    const bool has_neighbours =
        sp->subscription && gn_gossip_neighbours(gn_topics_gossip(a->env->topics), &sp->topic, NULL, 0) > 0;
    if (!has_neighbours || !publish_written(sp))
        gn_members_changed(sp->members, NULL); /* then each is met */
    sp->published = gn_spaces_store_last_change(a->store);
}

static void join_topic(struct gn_announce_space *sp)
{
    static const struct gn_topics_listener listener = {.message = on_topic_message, .neighbour = on_topic_neighbour};
    const struct gn_spaces_env *env = sp->announce->env;
    sp->published = gn_spaces_store_last_change(sp->announce->store);
    if (!env->topics)
        return;
    derive_key(&sp->topic, sp, "ghostnet/1 t");
    enum gn_err err = gn_topics_subscribe(env->topics, &sp->subscription, &sp->topic, gn_slice_str(""), &listener, sp);
    if (err) /* members that are known are met all the same */
        GN_LOG(env->log, GN_LOG_WARN, "spaces.topic.failed", GN_F_ERR("err", err));
}

static void leave_topic(struct gn_announce_space *sp)
{
    if (sp->subscription)
        gn_topics_unsubscribe(sp->subscription);
    sp->subscription = NULL;
}

void gn_announce_wrote(struct gn_announce_space *sp)
{
    GN_CHECK(!sp->leaving);
    sp->wrote = true;
}

/* ---- entries of a public space as records of the DHT, for nodes that are no members ---- */

/* The owner's node does it, because only the space's own key signs what strangers trust. It follows the changes by
 * their number, a few at a time; once a day it begins anew, since a record lives for 48 hours at most. A record's owner
 * is the space, its salt that of gn_cipher_salt, as in a node's own space: a node that has the id reads it the same
 * way. */

#define PUTS_MAX 8U /* at once */
#define TOMBSTONE_PUTS_MAX \
    8U /* and as many more for what is erased: a round over all entries must not keep them waiting */
#define REPUBLISH_S UINT64_C(86400)
#define NOTE_PUBLIC "public"

struct put {
    struct gn_list_node node;
    struct gn_announce_space *space;
    gn_op_id op; /* 0: the node had too many operations to begin it */
    bool stopped;
    struct gn_command command;
    uint8_t bytes[GN_RECORD_BYTES_MAX]; /* its record */
};

static void put_free(struct put *p)
{
    struct gn_announce *a = p->space->announce;
    GN_CHECK(p->op == 0 && p->space->puts > 0);
    p->space->puts--;
    gn_list_remove(&p->node);
    gn_alloc_free(a->env->alloc, p);
    gn_alarms_release(a->env->alarms);
}

static void on_put_event(void *data, const struct gn_op_event *event)
{
    struct put *p = data;
    struct gn_announce *a = p->space->announce;
    if (event->type != GN_OPEV_DONE)
        return;
    p->op = 0;
    if (event->err == GN_E_FULL && !gn_alarms_are_closing(a->env->alarms))
        return; /* what no node took is kept by the overlay, and tried again; this it has never heard of */
    gn_alarm_within(a->push, 1);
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

/* False: all are. To cancel one may end others. */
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

/* One entry, or the end of one; a key that is too long for a salt stays inside. */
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
    if (r.salt.len == 0)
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
    gn_alarms_hold(env->alarms);
    return GN_OK;
}

enum gn_err gn_announce_end_entry(struct gn_announce_space *sp, const struct gn_kv_entry *e)
{
    if (!sp->is_public || !gn_replica_ticket(sp->replica)->is_owner || !gn_kv_entry_is_live(e, gn_os_clock_wall()))
        return GN_OK;
    if (sp->puts >= PUTS_MAX + TOMBSTONE_PUTS_MAX)
        return GN_E_AGAIN;
    gn_replica_see(sp->replica, e->version + 1U); /* what is written there next is newer than the end, too */
    return put_entry_record(sp, e, e->version + 1U, false);
}

static bool put_change_record(void *data, const struct gn_space_entry *row)
{
    struct gn_announce_space *sp = data;
    struct gn_kv_entry e;
    if (gn_kv_entry_decode(&e, row->bytes) == GN_OK &&
        put_entry_record(sp, &e, e.version, gn_kv_entry_is_live(&e, gn_os_clock_wall())))
        return false; /* later */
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
    enum gn_err err = gn_replica_changes(sp->replica, sp->dht_cursor, put_change_record, sp);
    if (err)
        GN_LOG(sp->announce->env->log, GN_LOG_ERROR, "spaces.place.failed", GN_F_ERR("err", err));
}

/* Places what has changed in public spaces of ours, and what could not be begun before. */
static void put_public_records(struct gn_announce *a)
{
    retry_record_puts(a);
    GN_LIST_FOR (n, &a->spaces)
        put_space_records(GN_CONTAINER_OF(n, struct gn_announce_space, node));
}

/* How far it came, for the next start; into the open batch, which is undone on an error. */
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
    return save_dht_cursor(sp);
}

bool gn_announce_is_public(const struct gn_announce_space *sp)
{
    return sp->is_public;
}

/* ---- watches: from a cursor on, in the order in which changes came to be here ---- */

#define WATCHES_MAX 256U
#define WATCH_TURN 200U        /* changes that one watcher gets before others have their turn */
#define OWN_EXPIRIES_MAX 4096U /* keys of the own space whose end is told */
#define OWN_RECHECK_S 600U     /* the clock may be set meanwhile */

struct watch {
    struct gn_list_node node;
    struct gn_announce *announce;
    struct gn_announce_space *space; /* NULL: the node's own */
    struct gn_api_call *call;
    uint64_t cursor;  /* the last change that the watcher has received */
    uint64_t horizon; /* of the replica when the watch began */
    size_t reported;  /* in this turn */
    size_t prefix_len;
    uint8_t prefix[GN_KV_ENTRY_KEY_MAX];
    bool over; /* freed when it is not in use */
    bool busy;
};

static void watch_free(struct watch *w)
{
    struct gn_announce *a = w->announce;
    GN_CHECK(a->watches_len > 0);
    gn_list_remove(&w->node);
    gn_spaces_store_set_watched(a->store, --a->watches_len > 0);
    gn_alloc_free(a->env->alloc, w);
}

static const char *why_watch_fails(enum gn_err err)
{
    if (err == GN_E_STALE)
        return "this replica has not issued the cursor; the node may have been restored from a backup. Discard your "
               "copy and watch again from cursor 0";
    if (err == GN_E_EXPIRED)
        return "keys were removed after the cursor, and the replica has no record of them. Discard your copy and watch "
               "again from cursor 0";
    return NULL;
}

static void end_watch(struct watch *w, enum gn_err err)
{
    if (w->over)
        return;
    struct gn_api_call *call = w->call;
    w->over = true;
    call->cancel = NULL;
    if (!w->busy)
        watch_free(w);
    if (err)
        gn_api_fail(call, err, why_watch_fails(err));
    else
        gn_api_done(call, NULL);
}

static void on_watch_cancel(struct gn_api_call *call)
{
    end_watch(call->work, GN_E_CANCELLED);
}

static void on_watch_writable(struct gn_api_call *call)
{
    const struct watch *w = call->work;
    gn_alarm_within(w->announce->push, 1);
}

/* Names that are no text are kept and handed on, and not shown. */
static bool wants_key(const struct watch *w, struct gn_slice key)
{
    return key.len >= w->prefix_len && gn_utf8_is_text(key.data, key.len) &&
           (w->prefix_len == 0 || memcmp(key.data, w->prefix, w->prefix_len) == 0);
}

static bool report_change_to_watch(void *data, const struct gn_space_entry *row)
{
    struct watch *w = data;
    struct gn_kv_entry e;
    const enum gn_err err = wants_key(w, row->key) ? gn_replica_read(w->space->replica, &e, row) : GN_E_NOT_FOUND;
    if (err && err != GN_E_AUTH) {
        w->cursor = row->change;
        return true;
    }
    if (err) /* A value that cannot be decrypted hides the key from lists, too. */
        e = (struct gn_kv_entry){.flags = GN_KV_TOMBSTONE, .writer = e.writer, .version = e.version};
    const struct gn_api_kv_change change = {.key = row->key,
                                            .value = e.value,
                                            .deleted = !gn_kv_entry_is_live(&e, gn_os_clock_wall()),
                                            .version = e.version,
                                            .expires = e.expires,
                                            .writer = e.writer,
                                            .at_ms = gn_os_clock_wall_ms(),
                                            .cursor = row->change};
    gn_api_part(w->call, &change);
    if (w->over || w->call->full)
        return false;
    w->cursor = row->change;
    return ++w->reported < WATCH_TURN;
}

static void report_changes_to_watches(struct gn_announce *a)
{
    GN_LIST_FOR_SAFE (n, after, &a->watches) {
        struct watch *w = GN_CONTAINER_OF(n, struct watch, node);
        if (!w->space || w->call->full)
            continue;
        w->reported = 0;
        w->busy = true;
        uint64_t horizon = 0;
        enum gn_err err = gn_replica_horizon(w->space->replica, &horizon);
        if (!err && horizon > w->cursor && horizon > w->horizon)
            err = GN_E_EXPIRED;
        if (!err)
            err = gn_replica_events(w->space->replica, w->cursor, report_change_to_watch, w);
        w->busy = false;
        if (w->over)
            watch_free(w);
        else if (err)
            end_watch(w, err);
        else if (w->reported == WATCH_TURN)
            gn_alarm_within(a->push, 1);
    }
}

/* `of` a space, or any. */
static void end_watches(struct gn_announce *a, const struct gn_announce_space *of)
{
    GN_LIST_FOR_SAFE (n, after, &a->watches) {
        struct watch *w = GN_CONTAINER_OF(n, struct watch, node);
        if (!of || w->space == of)
            end_watch(w, GN_OK);
    }
}

static enum gn_err check_watch(struct gn_announce_space *sp, uint64_t *horizon, const struct gn_api_kv_watch *req)
{
    (void)gn_spaces_store_commit(sp->announce->store);
    enum gn_err err = req->resume && req->after > 0 ? gn_replica_check_cursor(sp->replica, req->after) : GN_OK;
    return err ? err : gn_replica_horizon(sp->replica, horizon);
}

void gn_announce_watch(struct gn_announce *a, struct gn_announce_space *sp, struct gn_api_call *call,
                       const struct gn_api_kv_watch *req)
{
    if (!sp && req->resume) {
        gn_api_fail(call, GN_E_UNSUPPORTED,
                    "this node's own space has no history. Only a replicated space can be watched from a cursor");
        return;
    }
    if (a->watches_len == WATCHES_MAX || req->prefix.len > GN_KV_ENTRY_KEY_MAX) {
        gn_api_fail(call, GN_E_LIMIT,
                    req->prefix.len > GN_KV_ENTRY_KEY_MAX ? "the prefix is too long: expected at most 255 bytes"
                                                          : "too many watches: the limit is 256");
        return;
    }
    uint64_t horizon = 0;
    enum gn_err err = gn_alarms_are_closing(a->env->alarms) ? GN_E_CLOSED : sp ? check_watch(sp, &horizon, req) : GN_OK;
    struct watch *w = err ? NULL : gn_alloc_zeroed(a->env->alloc, 1, sizeof *w);
    if (!w) {
        gn_api_fail(call, err ? err : GN_E_NO_MEMORY, why_watch_fails(err));
        return;
    }
    *w = (struct watch){.announce = a, .space = sp, .call = call, .horizon = horizon, .prefix_len = req->prefix.len};
    if (sp) {
        w->cursor = req->resume ? req->after : gn_spaces_store_last_change(a->store);
        call->on_room = on_watch_writable;
    }
    if (req->prefix.len > 0)
        memcpy(w->prefix, req->prefix.data, req->prefix.len);
    gn_list_push_back(&a->watches, &w->node);
    a->watches_len++;
    gn_spaces_store_set_watched(a->store, true);
    call->work = w;
    call->cancel = on_watch_cancel;
    gn_alarm_within(a->push, 1);
}

/* ---- the node's own space ---- */

/* Its keys are records of the DHT: nothing reports when one expires, so it is written down here. */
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
    gn_alarm_within(a->own, (left_s < OWN_RECHECK_S ? left_s : OWN_RECHECK_S) * 1000U + 1U);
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
             GN_OK) /* with more keys than that the end of some is not told */
        arm_own_alarm(a, end.expires);
}

void gn_announce_own(struct gn_announce *a, const struct gn_api_kv_change *change)
{
    struct gn_api_kv_change reported = *change;
    track_own_expiry(a, change);
    reported.at_ms = gn_os_clock_wall_ms();
    reported.cursor = ++a->own_changes;
    GN_LIST_FOR_SAFE (n, after, &a->watches) {
        struct watch *w = GN_CONTAINER_OF(n, struct watch, node);
        if (!w->space && wants_key(w, change->key))
            gn_api_part(w->call, &reported);
    }
}

/* ---- all of them ---- */

void gn_announce_committed(struct gn_announce *a)
{
    GN_CHECK(!gn_spaces_store_in_batch(a->store));
    GN_LIST_FOR (n, &a->spaces)
        announce_changes_to_members(GN_CONTAINER_OF(n, struct gn_announce_space, node));
    put_public_records(a);
    report_changes_to_watches(a);
}

/* For watches that have not got all changes yet. */
static void on_announce_push(void *owner)
{
    struct gn_announce *a = owner;
    if (!gn_spaces_store_in_batch(a->store)) /* else its commit makes up for it */
        gn_announce_committed(a);
}

void gn_announce_tick(struct gn_announce *a)
{
    GN_LIST_FOR (n, &a->spaces) {
        struct gn_announce_space *sp = GN_CONTAINER_OF(n, struct gn_announce_space, node);
        if (sp->dht_cursor_unsaved && !sp->leaving)
            (void)!save_dht_cursor(sp);
    }
    if (!gn_spaces_store_in_batch(a->store))
        put_public_records(a);
}

struct gn_announce_space *gn_announce_add(struct gn_announce *a, struct gn_replica *replica, struct gn_members *members)
{
    struct gn_announce_space *sp = gn_alloc_zeroed(a->env->alloc, 1, sizeof *sp);
    if (!sp)
        return NULL;
    sp->announce = a;
    sp->replica = replica;
    sp->members = members;
    gn_list_push_back(&a->spaces, &sp->node);
    load_dht_cursor(sp);
    join_topic(sp);
    return sp;
}

void gn_announce_leave(struct gn_announce_space *sp)
{
    sp->leaving = true;
    leave_topic(sp);
    end_watches(sp->announce, sp);
}

bool gn_announce_is_busy(const struct gn_announce_space *sp)
{
    return sp->puts > 0;
}

void gn_announce_remove(struct gn_announce_space *sp)
{
    GN_CHECK(sp->puts == 0);
    leave_topic(sp);
    gn_list_remove(&sp->node);
    gn_alloc_free(sp->announce->env->alloc, sp);
}

struct gn_announce *gn_announce_new(const struct gn_spaces_env *env, struct gn_spaces_store *store)
{
    struct gn_announce *a = gn_alloc_zeroed(env->alloc, 1, sizeof *a);
    if (!a)
        return NULL;
    a->env = env;
    a->store = store;
    gn_list_init(&a->spaces);
    gn_list_init(&a->watches);
    gn_list_init(&a->puts);
    gn_map_init(&a->own_expiries, env->alloc, sizeof(struct own_key), sizeof(struct own_expiry), OWN_EXPIRIES_MAX);
    a->push = gn_alarms_add(env->alarms, on_announce_push, a);
    a->own = gn_alarms_add(env->alarms, on_own_alarm, a);
    return a;
}

void gn_announce_close(struct gn_announce *a)
{
    GN_CHECK(gn_alarms_are_closing(a->env->alarms));
    end_watches(a, NULL);
    while (stop_next_put(a))
        continue;
    GN_LIST_FOR (n, &a->spaces)
        leave_topic(GN_CONTAINER_OF(n, struct gn_announce_space, node));
}

void gn_announce_free(struct gn_announce *a)
{
    if (!a)
        return;
    GN_CHECK(gn_list_is_empty(&a->spaces) && gn_list_is_empty(&a->watches) && gn_list_is_empty(&a->puts));
    gn_map_fini(&a->own_expiries);
    gn_alloc_free(a->env->alloc, a);
}
