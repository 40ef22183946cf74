/* sim/testbed/sealed.c - encrypts and decrypts each node's datagrams with its own instance of transport/seal. */
#include "sim/testbed/sealed.h"

#include <string.h>

#include "base/check.h"
#include "overlay/sodium_crypto.h"
#include "sim/testbed/streams.h"
#include "transport/seal/seal.h"
#include "transport/seal/seal_wire.h"

#define QUERY_KEPT GN_SECONDS(4) /* How long late responses are still accepted. Matches node/host/host.c. */

struct sealed_node {
    struct gn_sodium_identity identity;
    struct gn_seal *seal; /* The node's datagram encryption state, or NULL if the node is down. */
};

struct gn_sealed {
    struct sealed_node *nodes;
    /* Keys for encrypting the replies to pending queries, at the same indexes as those queries in gn_shard.asked. */
    struct gn_seal_reply_key *keys;
    uint64_t keys_cap;
    uint8_t net_id[16];
};

static struct sealed_node *sealed_node_of(const struct gn_testbed *w, const struct gn_testbed_node *n)
{
    return &w->sealed->nodes[gn_testbed_place(w, n)];
}

/* ---- Setup and teardown ---- */

enum gn_err gn_sealed_new(struct gn_sealed **out, const struct gn_shard *l)
{
    struct gn_sealed *sealed = gn_alloc_zeroed(&l->meter.alloc, 1, sizeof *sealed);

    *out = sealed;
    if (!sealed) {
        return GN_E_NO_MEMORY;
    }
    gn_seal_net_id(sealed->net_id, gn_slice_str("simulated"), gn_slice_of(NULL, 0));
    sealed->nodes = gn_alloc_zeroed(&l->meter.alloc, l->testbed->config.places, sizeof *sealed->nodes);
    return sealed->nodes ? GN_OK : GN_E_NO_MEMORY;
}

void gn_sealed_free(struct gn_shard *l)
{
    struct gn_testbed *w = l->testbed;
    struct gn_sealed *sealed = w->sealed;

    if (!sealed) {
        return;
    }
    for (uint32_t i = 0; sealed->nodes && i < w->config.places; i++) {
        gn_seal_free(sealed->nodes[i].seal);
        gn_sodium_crypto_wipe(&sealed->nodes[i].identity);
    }
    gn_alloc_free(&l->meter.alloc, sealed->keys);
    gn_alloc_free(&l->meter.alloc, sealed->nodes);
    gn_alloc_free(&l->meter.alloc, sealed);
    w->sealed = NULL;
}

void gn_sealed_identity(struct gn_shard *l, const struct gn_testbed_node *n, struct gn_id *id, const uint8_t seed[32])
{
    struct sealed_node *s = sealed_node_of(l->testbed, n);

    gn_sodium_crypto_identity(&s->identity, seed);
    *id = s->identity.id;
}

void gn_sealed_crypto(const struct gn_testbed *w, const struct gn_testbed_node *n, struct gn_crypto *crypto)
{
    gn_sodium_crypto_init(crypto, &sealed_node_of(w, n)->identity);
}

/* Updates the node's contact with its current encryption key, which rotates periodically. */
static enum gn_err renew_contact(struct gn_shard *l, struct gn_testbed_node *n)
{
    struct gn_contact c = *gn_book_get(&l->book, n->contact);
    gn_book_handle handle;

    gn_seal_epoch_key(sealed_node_of(l->testbed, n)->seal, c.epk);
    enum gn_err err = gn_book_take(&l->book, &handle, &c);
    if (err == GN_OK) {
        gn_book_drop(&l->book, n->contact);
        n->contact = handle;
    }
    return err;
}

enum gn_err gn_sealed_begin(struct gn_shard *l, struct gn_testbed_node *n)
{
    struct gn_testbed *w = l->testbed;
    struct sealed_node *s = sealed_node_of(w, n);
    struct gn_seal_config config = {.alloc = &l->meter.alloc};

    GN_CHECK(!s->seal);
    /* An Ed25519 secret key starts with its seed. */
    memcpy(config.identity_seed, s->identity.secret, sizeof config.identity_seed);
    memcpy(config.net_id, w->sealed->net_id, sizeof config.net_id);
    gn_rng_bytes(&n->rng, config.rng_seed, sizeof config.rng_seed);
    enum gn_err err = gn_seal_new(&s->seal, &config, gn_testbed_node_now(l, n), gn_testbed_node_wall(l, n));
    if (err == GN_OK && w->streams) {
        err = gn_streams_begin(l, n, config.identity_seed, config.net_id);
    }
    return err == GN_OK ? renew_contact(l, n) : err;
}

static void add_counters(struct gn_testbed_totals *out, const struct gn_seal *seal)
{
    const struct gn_seal_counters *c = gn_seal_counters(seal);

    out->agreed += c->dh_done;
    out->rekeys += c->rekeys_sent;
    out->retries += c->retries_sent;
}

void gn_sealed_end(struct gn_shard *l, const struct gn_testbed_node *n)
{
    struct gn_testbed *w = l->testbed;
    struct sealed_node *s = sealed_node_of(w, n);

    if (w->streams) {
        gn_streams_end(l, n);
    }
    add_counters(&l->totals, s->seal);
    gn_seal_free(s->seal);
    s->seal = NULL;
}

void gn_sealed_totals(const struct gn_testbed *w, struct gn_testbed_totals *out)
{
    for (uint32_t i = 0; i < w->config.places; i++) {
        if (w->sealed->nodes[i].seal) {
            add_counters(out, w->sealed->nodes[i].seal);
        }
    }
    if (w->streams) {
        gn_streams_totals(w, out);
    }
}

/* ---- Sending ---- */

static void not_sealed(struct gn_shard *l, enum gn_err err)
{
    l->totals.unsealed++;
    if (err == GN_E_NO_MEMORY) {
        gn_testbed_fail(l, err);
    }
}

enum gn_err gn_sealed_query(struct gn_shard *l, struct gn_testbed_node *from, const struct gn_effect *fx)
{
    gn_time_us now = gn_testbed_node_now(l, from);
    uint8_t packet[GN_SEAL_DATAGRAM_MAX];
    size_t len = 0;
    struct gn_seal_request request = {.cookie = fx->u.query.txid,
                                      .to = &fx->u.query.to,
                                      .body = fx->u.query.body,
                                      .introduce = fx->u.query.introduce,
                                      .brief = fx->u.query.brief,
                                      .expires_at = gn_time_add(now, QUERY_KEPT)};
    enum gn_err err = gn_seal_query(sealed_node_of(l->testbed, from)->seal, packet, &len, &request, now);

    if (err != GN_OK) {
        not_sealed(l, err);
        return err;
    }
    l->totals.queries++;
    struct gn_testbed_datagram d = {.to = fx->u.query.to.addr,
                                    .bytes = gn_slice_of(packet, len),
                                    .query = true,
                                    .method = gn_testbed_method_of(fx->u.query.body),
                                    .why = (uint8_t)fx->u.query.why};
    gn_testbed_send_datagram(l, from, &d);
    return GN_OK;
}

void gn_sealed_reply(struct gn_shard *l, struct gn_testbed_node *from, uint64_t number,
                     const struct gn_testbed_query *a, struct gn_slice body)
{
    struct gn_testbed *w = l->testbed;
    const struct gn_seal_reply_key *key = &w->sealed->keys[number & (w->sealed->keys_cap - 1U)];
    uint8_t packet[GN_SEAL_DATAGRAM_MAX];
    size_t len = 0;
    enum gn_err err =
        gn_seal_reply(sealed_node_of(w, from)->seal, packet, &len, key, body, gn_testbed_node_now(l, from));

    if (err != GN_OK) {
        GN_CHECK(err != GN_E_LIMIT); /* The overlay was given the size limit, so the response must fit. */
        not_sealed(l, err);
        return;
    }
    l->totals.replies++;
    struct gn_testbed_datagram d = {
        .to = key->addr, .bytes = gn_slice_of(packet, len), .method = a->method, .why = a->why};
    gn_testbed_send_datagram(l, from, &d);
}

/* ---- Receiving ---- */

static bool grow_keys(struct gn_shard *l)
{
    struct gn_sealed *sealed = l->testbed->sealed;
    struct gn_seal_reply_key *keys = gn_alloc_zeroed(&l->meter.alloc, (size_t)l->asked_cap, sizeof *keys);

    if (!keys) {
        gn_testbed_fail(l, GN_E_NO_MEMORY);
        return false;
    }
    for (uint64_t i = l->asked_first; sealed->keys && i < l->asked_next; i++) {
        keys[i & (l->asked_cap - 1U)] = sealed->keys[i & (sealed->keys_cap - 1U)];
    }
    gn_alloc_free(&l->meter.alloc, sealed->keys);
    sealed->keys = keys;
    sealed->keys_cap = l->asked_cap;
    return true;
}

static void handle_sealed_query(struct gn_shard *l, struct gn_testbed_node *to, const struct gn_packet *p,
                                uint32_t from, const struct gn_seal_event *ev)
{
    struct gn_testbed *w = l->testbed;
    struct gn_input in = {.type = GN_IN_QUERY};
    uint64_t number;

    if (!gn_testbed_keep_query(l, &number, p, from) || (w->sealed->keys_cap != l->asked_cap && !grow_keys(l))) {
        return;
    }
    w->sealed->keys[number & (w->sealed->keys_cap - 1U)] = ev->reply_key;
    in.u.query = (struct gn_input_query){.reply_to = number,
                                         .via = GN_VIA_DATAGRAM,
                                         .addr = ev->addr,
                                         .addr_proved = ev->addr_proved,
                                         .has_self = ev->has_self,
                                         .self = ev->self,
                                         .reply_max = ev->reply_body_max,
                                         .body = ev->body};
    memcpy(in.u.query.client_key, ev->client_key, sizeof in.u.query.client_key);
    (void)gn_testbed_deliver(l, to, &in); /* The overlay may reject a query, which is not an error of the simulation. */
}

static void handle_sealed_reply(struct gn_shard *l, struct gn_testbed_node *to, const struct gn_seal_event *ev)
{
    struct gn_input in = {.type = GN_IN_REPLY};

    in.u.reply = (struct gn_input_reply){
        .txid = ev->cookie, .from = ev->from, .observed = ev->observed, .via = GN_VIA_DATAGRAM, .body = ev->body};
    /* The overlay rejects late responses, which is not an error of the simulation. */
    (void)gn_testbed_deliver(l, to, &in);
}

/* Sends a packet that the encryption layer generated itself: a REKEY, a RETRY or a repeated query. The traffic is
 * attributed to the purpose of the received packet `p`. */
static void send_seal_packet(struct gn_shard *l, struct gn_testbed_node *n, const struct gn_packet *p,
                             const struct gn_seal_event *ev)
{
    struct gn_testbed_datagram d = {.to = ev->addr,
                                    .bytes = ev->packet,
                                    .query = ev->packet.data[0] == GN_SEAL_T_QUERY,
                                    .method = p->method,
                                    .why = p->why};

    l->totals.repeated += d.query;
    gn_testbed_send_datagram(l, n, &d);
}

bool gn_sealed_receive(struct gn_shard *l, struct gn_testbed_node *to, const struct gn_packet *p, uint32_t from,
                       bool damaged)
{
    struct gn_testbed *w = l->testbed;
    struct gn_addr addr = gn_book_get(&l->book, p->contact)->addr;
    struct gn_seal_event ev;

    addr.port = w->nats ? p->from_port : addr.port;
    gn_seal_receive(sealed_node_of(w, to)->seal, &ev, &addr, gn_slice_of(p->body, p->body_len),
                    gn_testbed_node_now(l, to), gn_testbed_node_wall(l, to));
    l->totals.forged += damaged && (ev.type == GN_SEAL_QUERY || ev.type == GN_SEAL_REPLY);
    switch (ev.type) {
    case GN_SEAL_NOTHING:
        return false;
    case GN_SEAL_SEND:
        send_seal_packet(l, to, p, &ev);
        break;
    case GN_SEAL_QUERY:
        handle_sealed_query(l, to, p, from, &ev);
        break;
    case GN_SEAL_REPLY:
        handle_sealed_reply(l, to, &ev);
        break;
    }
    return true;
}

/* ---- Timers ---- */

gn_time_us gn_sealed_deadline(const struct gn_shard *l, const struct gn_testbed_node *n)
{
    struct gn_testbed *w = l->testbed;
    gn_time_us due = gn_seal_deadline(sealed_node_of(w, n)->seal);

    return w->streams ? gn_time_min(due, gn_streams_deadline(l, n)) : due;
}

bool gn_sealed_timer(struct gn_shard *l, struct gn_testbed_node *n)
{
    struct gn_testbed *w = l->testbed;
    struct gn_seal *seal = sealed_node_of(w, n)->seal;
    gn_time_us now = gn_testbed_node_now(l, n);
    uint8_t before[32], after[32];

    if (w->streams) {
        gn_streams_timer(l, n);
    }
    if (gn_seal_deadline(seal) > now) {
        return false;
    }
    gn_seal_epoch_key(seal, before);
    gn_seal_timer(seal, now, gn_testbed_node_wall(l, n));
    gn_seal_epoch_key(seal, after);
    if (memcmp(before, after, sizeof before) == 0) {
        return false;
    }
    l->totals.epochs++;
    enum gn_err err = renew_contact(l, n);
    gn_testbed_fail(l, err);
    return err == GN_OK;
}

void gn_sealed_network_changed(struct gn_shard *l, const struct gn_testbed_node *n)
{
    gn_seal_network_changed(sealed_node_of(l->testbed, n)->seal, gn_testbed_node_now(l, n));
}
