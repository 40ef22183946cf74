/* node/rendezvous/rendezvous.c - announces or looks up a channel, and runs the handshakes with the nodes on it. */
#include "node/rendezvous/rendezvous.h"

#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/delay.h"
#include "base/os_clock.h"
#include "base/os_random.h"
#include "node/loop/loop.h"
#include "node/rendezvous/messages.h"
#include "overlay/msg/record.h"

/* Maximum number of nodes that a guest tries, and of concurrent streams that a host accepts. */
#define ATTEMPTS_MAX 96U
#define TICK_MS 50U
#define HANDSHAKE_TIMEOUT GN_SECONDS(45) /* This includes the search for a path through a relay. */
#define REDIAL_DELAY GN_SECONDS(1)
/* Time for which a guest that was rejected keeps trying, because two hosts may have drawn the same channel. */
#define REJECTED_GRACE GN_SECONDS(5)
#define RECORD_TTL_S 600U
#define RETRY_MIN GN_MS(250)
#define RETRY_MAX GN_SECONDS(2) /* The longest pause between lookups, or after an announcement that failed. */
#define RENEW_MAX GN_MINUTES(3)

/* A handshake with one node. A guest keeps the entry after a failure, so that it does not try the node again. */
struct attempt {
    struct gn_rendezvous *rendezvous; /* NULL if this entry is unused. */
    struct gn_contact peer;
    struct gn_link_stream *stream; /* NULL if no handshake is running. */
    struct gn_handshake handshake;
    /* The time at which the stream is aborted. Without a stream, the time at which a guest dials the node again. */
    gn_time_us due_at;
    bool is_announced; /* The guest has found the node in the DHT. */
    bool is_guarded;
};

/* The repeated announcement or lookup of one key. */
struct dht_key {
    struct gn_rendezvous *rendezvous;
    struct gn_id key; /* Zero if the key is not used. */
    gn_op_id op;
    bool has_op;
    gn_time_us next_op_at, pause;
};

struct gn_rendezvous {
    struct gn_rendezvous_config config;
    struct gn_rendezvous_status status;
    struct gn_handshake_party party;
    struct attempt attempts[ATTEMPTS_MAX];
    struct attempt *connected; /* The handshake that has succeeded, or NULL. */
    struct gn_messages inbox;
    struct gn_group group;
    struct gn_alarm timer;
    /* A guest derives party.guest_key while its lookups run, and dials no node until this job has ended. */
    struct gn_job key_job;
    bool awaits_key, has_key;
    struct dht_key keys[GN_RENDEZVOUS_KEYS];
    gn_time_us rejected_at; /* The time of the first failed handshake. */
};

static void free_rendezvous(void *data)
{
    struct gn_rendezvous *r = data;
    gn_messages_fini(&r->inbox);
    sodium_memzero(r, sizeof *r);
    free(r);
}

/* ---- handshakes ---- */

static void count_failure(struct gn_rendezvous *r)
{
    if (r->status.failed++ == 0)
        r->rejected_at = gn_os_clock_now();
}

/* Updates the status after the stream of `a` has ended. */
static void end_attempt(struct attempt *a, bool may_redial)
{
    struct gn_rendezvous *r = a->rendezvous;
    a->stream = NULL;
    a->due_at = may_redial ? gn_os_clock_now() + REDIAL_DELAY : GN_TIME_NEVER;
    if (a == r->connected) {
        r->status.state = GN_RENDEZVOUS_ENDED;
        return;
    }
    /* A guest that lost the stream before the host's proof has not learned that its code is wrong. */
    if (a->handshake.state == GN_HANDSHAKE_SHARE_SENT && r->party.is_host)
        count_failure(r);
    if (r->party.is_host)
        a->rendezvous = NULL;
}

static void abort_attempt(struct attempt *a, enum gn_link_code code)
{
    if (!a->stream)
        return;
    gn_link_drop(a->stream, code);
    end_attempt(a, false);
}

static void accept_peer(struct attempt *a)
{
    struct gn_rendezvous *r = a->rendezvous;
    r->connected = a;
    r->status.state = GN_RENDEZVOUS_CONNECTED;
    r->status.peer = (struct gn_contact){.id = a->peer.id, .addr = gn_link_addr(a->stream)};
    gn_link_hold(a->stream);
    for (size_t i = 0; i < ATTEMPTS_MAX; i++) {
        if (&r->attempts[i] != a)
            abort_attempt(&r->attempts[i], GN_LINK_BUSY);
    }
}

/* Passes bytes to the handshake, and removes them from `*data`. */
static void continue_handshake(struct attempt *a, struct gn_slice *data)
{
    struct gn_rendezvous *r = a->rendezvous;
    while (a->stream && data->len > 0 && a->handshake.state <= GN_HANDSHAKE_SHARE_SENT) {
        const struct gn_slice reply = gn_handshake_feed(&a->handshake, data);
        const enum gn_handshake_state state = a->handshake.state;
        if (state == GN_HANDSHAKE_WRONG_CODE)
            count_failure(r);
        /* After a wrong code, the host leaves the stream open until the guest has read the reply. */
        if (state == GN_HANDSHAKE_REFUSED || (state == GN_HANDSHAKE_WRONG_CODE && !r->party.is_host))
            abort_attempt(a, GN_LINK_BAD_REQUEST);
        else if (reply.len > 0 && gn_link_write(a->stream, reply, false))
            abort_attempt(a, GN_LINK_INTERNAL);
        else if (state == GN_HANDSHAKE_CONFIRMED)
            accept_peer(a);
    }
}

static void on_attempt_data(void *user, struct gn_slice data, bool fin)
{
    struct attempt *a = user;
    struct gn_rendezvous *r = a->rendezvous;
    gn_link_consume(a->stream, data.len);
    continue_handshake(a, &data);
    const bool overflows = a == r->connected && gn_messages_append(&r->inbox, data) != GN_OK;
    if (overflows || fin)
        abort_attempt(a, GN_LINK_BAD_REQUEST);
}

static void on_attempt_closed(void *user, enum gn_err err)
{
    struct attempt *a = user;
    /* A node that resets the stream is not the host. Any other failure may be temporary. */
    const bool unreachable = err != GN_E_REFUSED;
    a->rendezvous->status.has_unreachable |= unreachable && a->is_announced;
    end_attempt(a, unreachable);
}

static const struct gn_link_stream_ops attempt_ops = {.data = on_attempt_data, .closed = on_attempt_closed};

/* ---- the host ---- */

/* Returns an unused entry. If there is none, aborts the oldest stream that has not used a guess. */
static struct attempt *reserve_attempt(struct gn_rendezvous *r)
{
    struct attempt *oldest = NULL;
    for (size_t i = 0; i < ATTEMPTS_MAX; i++) {
        struct attempt *a = &r->attempts[i];
        if (!a->rendezvous)
            return a;
        if (a->handshake.state == GN_HANDSHAKE_STARTED && (!oldest || a->due_at < oldest->due_at))
            oldest = a;
    }
    GN_CHECK(oldest); /* The table has more entries than a code has guesses. */
    abort_attempt(oldest, GN_LINK_BUSY);
    return oldest;
}

static void *accept_guest(void *owner, struct gn_link_stream *stream, const struct gn_contact *peer,
                          const struct gn_link_stream_ops **ops)
{
    struct gn_rendezvous *r = owner;
    if (r->status.state != GN_RENDEZVOUS_SEARCHING)
        return NULL;
    struct attempt *a = reserve_attempt(r);
    *a = (struct attempt){
        .rendezvous = r, .peer = *peer, .stream = stream, .due_at = gn_os_clock_now() + HANDSHAKE_TIMEOUT};
    (void)gn_handshake_start(&a->handshake, &r->party, &peer->id);
    *ops = &attempt_ops;
    return a;
}

/* ---- the guest ---- */

static void derive_guest_key(struct gn_job *job)
{
    struct gn_rendezvous *r = GN_CONTAINER_OF(job, struct gn_rendezvous, key_job);
    r->has_key = gn_handshake_derive_guest_key(&r->party);
}

static void on_guest_key(struct gn_job *job)
{
    struct gn_rendezvous *r = GN_CONTAINER_OF(job, struct gn_rendezvous, key_job);
    r->awaits_key = false;
    if (!r->has_key) /* Memory ran out. A random key proves nothing, and no volunteer can guess it. */
        gn_rng_bytes(&r->party.rng, r->party.guest_key.b, sizeof r->party.guest_key.b);
}

static void dial_host(struct attempt *a)
{
    struct gn_rendezvous *r = a->rendezvous;
    if (r->awaits_key)
        return; /* The attempt stays due. */
    const struct gn_slice hello = a->is_guarded ? gn_handshake_start_guarded(&a->handshake, &r->party, &a->peer.id)
                                                : gn_handshake_start(&a->handshake, &r->party, &a->peer.id);
    a->due_at = gn_os_clock_now() + HANDSHAKE_TIMEOUT;
    if (gn_links_open(gn_host_links(r->config.host), &a->stream, &a->peer, GN_LINK_CODE, &attempt_ops, a))
        end_attempt(a, true);
    else if (gn_link_write(a->stream, hello, false))
        abort_attempt(a, GN_LINK_INTERNAL);
}

/* Remembers a node that may be the host, and dials it if it is new. Nodes beyond ATTEMPTS_MAX are ignored, and
 * guarded attempts can fill only half of the table. */
static void add_candidate(struct gn_rendezvous *r, const struct gn_contact *peer, bool is_announced, bool is_guarded)
{
    for (size_t i = 0; i < (is_guarded ? ATTEMPTS_MAX / 2U : ATTEMPTS_MAX); i++) {
        struct attempt *a = &r->attempts[i];
        if (!a->rendezvous) {
            *a = (struct attempt){.rendezvous = r, .peer = *peer, .is_guarded = is_guarded};
            dial_host(a);
        }
        if (gn_id_eq(&a->peer.id, &peer->id)) {
            a->is_announced |= is_announced;
            return;
        }
    }
}

static void add_announced_host(struct gn_rendezvous *r, struct gn_slice bytes, bool is_guarded)
{
    struct gn_record record;
    if (gn_record_decode(&record, bytes, r->config.crypto) || record.kind != GN_RECORD_PROVIDER)
        return;
    struct gn_contact peer = {.id = record.owner};
    for (size_t i = record.addrs_len; i-- > 0;) {
        peer.addr = record.addrs[i];
        gn_links_hint(gn_host_links(r->config.host), &peer);
    }
    add_candidate(r, &peer, true, is_guarded);
}

static void add_neighbours(struct gn_rendezvous *r)
{
    struct gn_traversal_nat_report report;
    gn_traversal_nat_report(r->config.nat, &report);
    for (size_t i = 0; i < report.neighbours_len; i++)
        add_candidate(r, &report.neighbours[i], false, false);
}

/* ---- the DHT and the timer ---- */

/* An announcement that succeeded is repeated at growing intervals, because the host is still learning its addresses
 * and its peers at first. */
static void schedule_next_op(struct dht_key *k, bool is_announced)
{
    k->pause = gn_delay_next(k->pause, RETRY_MIN, is_announced ? RENEW_MAX : RETRY_MAX);
    k->next_op_at = gn_os_clock_now() + k->pause;
}

static void on_channel_event(void *data, const struct gn_op_event *ev)
{
    struct dht_key *k = data;
    struct gn_rendezvous *r = k->rendezvous;
    if (ev->type == GN_OPEV_RECORD && !gn_group_is_closing(&r->group) && !r->party.is_host &&
        r->status.state == GN_RENDEZVOUS_SEARCHING)
        add_announced_host(r, ev->record, k != &r->keys[GN_RENDEZVOUS_TOPIC]);
    if (ev->type != GN_OPEV_DONE)
        return;
    k->has_op = false;
    schedule_next_op(k, r->party.is_host && ev->stored > 0);
    gn_group_release(&r->group);
}

static void start_op_if_due(struct dht_key *k, gn_time_us now)
{
    struct gn_rendezvous *r = k->rendezvous;
    if (gn_id_is_zero(&k->key) || k->has_op || now < k->next_op_at ||
        gn_overlay_peers_len(gn_host_overlay(r->config.host)) == 0)
        return;
    const struct gn_command command = {.type = r->party.is_host ? GN_CMD_PROVIDE : GN_CMD_GET_PROVIDERS,
                                       .target = k->key,
                                       .flags = GN_CMDF_STRETCH,
                                       .ttl_s = RECORD_TTL_S};
    k->has_op = gn_host_command(r->config.host, &k->op, &command, on_channel_event, k) == GN_OK;
    if (k->has_op)
        gn_group_hold(&r->group);
    else
        schedule_next_op(k, false);
}

static bool is_rejected(const struct gn_rendezvous *r, size_t running, gn_time_us now)
{
    if (r->party.guesses == GN_HANDSHAKE_GUESSES_MAX && running == 0)
        return true;
    if (r->party.is_host || r->status.failed == 0)
        return false;
    return (running == 0 && !r->keys[GN_RENDEZVOUS_TOPIC].has_op) || now - r->rejected_at >= REJECTED_GRACE;
}

static void on_rendezvous_tick(void *data)
{
    struct gn_rendezvous *r = data;
    const gn_time_us now = gn_os_clock_now();
    size_t running = 0;
    if (r->status.state != GN_RENDEZVOUS_SEARCHING) {
        gn_alarm_stop(&r->timer);
        return;
    }
    if (!r->party.is_host)
        add_neighbours(r);
    for (size_t i = 0; i < ATTEMPTS_MAX; i++) {
        struct attempt *a = &r->attempts[i];
        if (a->stream && now >= a->due_at)
            abort_attempt(a, GN_LINK_BUSY);
        else if (a->rendezvous && now >= a->due_at)
            dial_host(a);
        running += a->stream && (!r->party.is_host || a->handshake.state != GN_HANDSHAKE_STARTED);
    }
    if (is_rejected(r, running, now))
        r->status.state = GN_RENDEZVOUS_REJECTED;
    for (size_t i = 0; i < GN_RENDEZVOUS_KEYS && r->status.state == GN_RENDEZVOUS_SEARCHING; i++)
        start_op_if_due(&r->keys[i], now);
}

/* ---- the owner's functions ---- */

enum gn_err gn_rendezvous_new(struct gn_rendezvous **out, const struct gn_rendezvous_config *config)
{
    uint8_t seed[32];
    *out = NULL;
    const enum gn_err err = gn_os_random_fill(seed, sizeof seed);
    struct gn_rendezvous *r = err ? NULL : calloc(1, sizeof *r);
    if (!r)
        return err ? err : GN_E_NO_MEMORY;
    r->config = *config;
    r->party = (struct gn_handshake_party){
        .purpose = config->purpose, .is_host = !config->code, .self = *gn_host_id(config->host)};
    memcpy(r->party.net_id, config->net_id, sizeof config->net_id);
    gn_rng_init(&r->party.rng, seed);
    sodium_memzero(seed, sizeof seed);
    if (config->code)
        r->party.code = *config->code;
    else
        gn_code_generate(&r->party.code, &r->party.rng);
    if (!config->code && config->is_long)
        gn_code_lengthen(&r->party.code, &r->party.rng);
    r->awaits_key = config->code && config->code->is_long;
    if (!gn_handshake_channel_key(&r->status.topic, &r->party) ||
        (!r->awaits_key && !gn_handshake_derive_guest_key(&r->party))) {
        free_rendezvous(r);
        return GN_E_NO_MEMORY;
    }
    if (!config->code)
        gn_links_serve(gn_host_links(config->host), GN_LINK_CODE, accept_guest, r);
    r->status.code = r->party.code;
    if (!r->party.code.is_long)
        gn_rendezvous_set_key(r, GN_RENDEZVOUS_TOPIC, &r->status.topic);
    gn_group_init(&r->group, config->loop, NULL, free_rendezvous, r);
    if (r->awaits_key)
        gn_job_start(&r->key_job, &r->group, GN_JOB_NORMAL, derive_guest_key, on_guest_key);
    gn_alarm_init(&r->timer, &r->group, on_rendezvous_tick, r);
    gn_alarm_repeat(&r->timer, 0, GN_MS(TICK_MS));
    *out = r;
    return GN_OK;
}

const struct gn_rendezvous_status *gn_rendezvous_status(const struct gn_rendezvous *r)
{
    return &r->status;
}

void gn_rendezvous_set_key(struct gn_rendezvous *r, enum gn_rendezvous_key which, const struct gn_id *key)
{
    struct dht_key *k = &r->keys[which];
    const struct gn_id next = key ? *key : (struct gn_id){{0}};
    if (gn_id_eq(&k->key, &next))
        return;
    k->rendezvous = r;
    k->key = next;
    k->next_op_at = k->pause = 0;
    if (k->has_op)
        gn_host_cancel(r->config.host, k->op);
}

void gn_rendezvous_add_host(struct gn_rendezvous *r, const struct gn_id *id)
{
    if (!r->party.is_host && r->status.state == GN_RENDEZVOUS_SEARCHING)
        add_candidate(r, &(struct gn_contact){.id = *id}, true, false);
}

enum gn_err gn_rendezvous_send(struct gn_rendezvous *r, json_t *message)
{
    char *text = message ? json_dumps(message, JSON_COMPACT) : NULL;
    json_decref(message);
    if (!text)
        return GN_E_NO_MEMORY;
    const size_t len = strlen(text) + 1U;
    text[len - 1U] = '\n';
    enum gn_err err = len > GN_RENDEZVOUS_MESSAGE_MAX ? GN_E_LIMIT : GN_E_CLOSED;
    if (err == GN_E_CLOSED && r->status.state == GN_RENDEZVOUS_CONNECTED)
        err = gn_link_write(r->connected->stream, gn_slice_of(text, len), false);
    free(text);
    return err;
}

json_t *gn_rendezvous_receive(struct gn_rendezvous *r)
{
    json_t *message = NULL;
    if (gn_messages_next(&r->inbox, &message) == GN_E_MALFORMED) {
        gn_messages_fini(&r->inbox);
        abort_attempt(r->connected, GN_LINK_BAD_REQUEST);
    }
    return message;
}

bool gn_rendezvous_can_restart(const struct gn_rendezvous *r)
{
    return r->party.guesses < GN_HANDSHAKE_GUESSES_MAX;
}

void gn_rendezvous_restart(struct gn_rendezvous *r)
{
    GN_CHECK(r->party.is_host && r->connected);
    abort_attempt(r->connected, GN_LINK_DONE);
    sodium_memzero(r->connected, sizeof *r->connected);
    r->connected = NULL;
    gn_messages_fini(&r->inbox);
    r->status.state = GN_RENDEZVOUS_SEARCHING;
    gn_alarm_repeat(&r->timer, 0, GN_MS(TICK_MS));
}

void gn_rendezvous_binding(const struct gn_rendezvous *r, uint8_t out[GN_HANDSHAKE_BINDING_BYTES], bool of_host)
{
    gn_handshake_binding(&r->connected->handshake, out, of_host);
}

void gn_rendezvous_close(struct gn_rendezvous *r)
{
    if (!r)
        return;
    gn_group_close(&r->group, NULL, NULL);
    gn_links_serve(gn_host_links(r->config.host), GN_LINK_CODE, NULL, NULL);
    for (size_t i = 0; i < ATTEMPTS_MAX; i++)
        abort_attempt(&r->attempts[i], GN_LINK_SHUTDOWN);
    for (enum gn_rendezvous_key which = 0; which < GN_RENDEZVOUS_KEYS; which++)
        gn_rendezvous_set_key(r, which, NULL);
}
