/* tests/support/mainline_model.c - a model of the Mainline DHT. */
#include "tests/support/mainline_model.h"

#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "transport/mainline/bencode.h"

#define NODES_MAX 4000U
#define FIRST_OCTET 130U
#define OCTETS 32U /* The addresses are in 130.0.0.0/8 to 161.0.0.0/8. */
#define LISTED 8U
#define ITEM_LIFETIME GN_SECONDS(7200)
#define PEER_LIFETIME GN_SECONDS(1800)
#define TOKEN_PERIOD GN_SECONDS(300)
#define SESSION GN_MINUTES(15)
#define CLIENTS 8U

/* An item, or an announced peer if `encoded_len` is 0. */
struct entry {
    struct entry *next;
    uint8_t target[GN_MAINLINE_ID];
    gn_time_us expires_at;
    struct gn_addr peer;
    int64_t seq;
    uint8_t key[GN_MAINLINE_KEY], signature[GN_MAINLINE_SIGNATURE];
    size_t encoded_len;
    uint8_t encoded[GN_MAINLINE_ENCODED_MAX];
};

struct node {
    enum mainline_behaviour behaviour;
    uint8_t ids[2][GN_MAINLINE_ID];
    struct entry *entries[2];
    uint64_t session; /* The number of the session in which the node was last queried. */
    struct client {
        uint64_t id;
        unsigned queries;
        gn_time_us resets_at;
    } clients[CLIENTS];
};

struct mainline_model {
    struct gn_rng rng;
    unsigned len;
    struct mainline_mix mix;
    uint8_t verified[crypto_generichash_BYTES]; /* The digest of the last item that had a valid signature. */
    struct node nodes[];
};

/* One query and its response. */
struct exchange {
    struct mainline_model *model;
    unsigned number;
    struct node *node;
    const struct gn_addr *from;
    size_t family; /* 0 for IPv4 and 1 for IPv6. */
    struct gn_slice arguments;
    uint8_t target[GN_MAINLINE_ID];
    gn_time_us now;
    struct gn_writer w;
};

struct gn_addr mainline_model_addr(unsigned node, enum gn_addr_family family)
{
    const uint8_t a = (uint8_t)(FIRST_OCTET + node % OCTETS), b = (uint8_t)(node / OCTETS);
    const uint8_t c = (uint8_t)(node * 7U), d = (uint8_t)(1U + node % 251U);
    if (family == GN_ADDR_V4)
        return (struct gn_addr){.family = GN_ADDR_V4, .ip = {a, b, c, d}, .port = MAINLINE_MODEL_PORT};
    return (struct gn_addr){
        .family = GN_ADDR_V6, .ip = {0x26, 0, a, b, 0, c, 0, d, [15] = 1}, .port = MAINLINE_MODEL_PORT};
}

int mainline_model_node_at(const struct mainline_model *m, const struct gn_addr *addr)
{
    const uint8_t *ip = addr->family == GN_ADDR_V4 ? addr->ip : addr->ip + 2;
    const unsigned node = ip[0] - FIRST_OCTET + ip[1] * OCTETS;
    const struct gn_addr expected = mainline_model_addr(node, addr->family);
    return node < m->len && gn_addr_eq(&expected, addr) ? (int)node : -1;
}

static enum mainline_behaviour draw_behaviour(struct gn_rng *rng, struct mainline_mix mix)
{
    const uint64_t share = gn_rng_below(rng, 100);
    if (share < mix.dead)
        return MAINLINE_DEAD;
    if (share < mix.dead + mix.old)
        return MAINLINE_REJECTS_GET + (unsigned)gn_rng_below(rng, MAINLINE_FORGES - MAINLINE_REJECTS_GET);
    if (share < mix.dead + mix.old + mix.lying)
        return MAINLINE_FORGES + (unsigned)gn_rng_below(rng, MAINLINE_UTORRENT - MAINLINE_FORGES);
    const unsigned others = mix.utorrent + mix.transmission + mix.crawlers;
    const uint64_t program = others > 0 ? gn_rng_below(rng, 100) : 0;
    if (program < mix.utorrent + mix.transmission)
        return program < mix.utorrent ? MAINLINE_UTORRENT : MAINLINE_TRANSMISSION;
    return program < others ? MAINLINE_CRAWLER : MAINLINE_HONEST;
}

struct mainline_model *mainline_model_new(uint64_t seed, unsigned nodes, struct mainline_mix mix)
{
    struct mainline_model *m = calloc(1, sizeof *m + nodes * sizeof m->nodes[0]);
    GN_CHECK(m && nodes <= NODES_MAX);
    gn_rng_init_test(&m->rng, seed, MAINLINE_MODEL_PORT);
    m->len = nodes;
    m->mix = mix;
    for (unsigned i = 0; i < nodes; i++) {
        struct node *n = &m->nodes[i];
        n->behaviour = i < MAINLINE_MODEL_BOOTSTRAP ? MAINLINE_HONEST : draw_behaviour(&m->rng, mix);
        gn_rng_bytes(&m->rng, n->ids, sizeof n->ids);
        for (size_t f = 0; f < 2 && n->behaviour != MAINLINE_INVALID_ID && n->behaviour != MAINLINE_TRANSMISSION; f++) {
            const struct gn_addr addr = mainline_model_addr(i, f ? GN_ADDR_V6 : GN_ADDR_V4);
            gn_mainline_id_bind(n->ids[f], &addr);
        }
    }
    return m;
}

static void expire(struct entry **link, gn_time_us now)
{
    while (*link) {
        struct entry *e = *link;
        if (now < e->expires_at) {
            link = &e->next;
        } else {
            *link = e->next;
            free(e);
        }
    }
}

void mainline_model_free(struct mainline_model *m)
{
    for (unsigned i = 0; i < m->len; i++)
        for (size_t f = 0; f < 2; f++)
            expire(&m->nodes[i].entries[f], GN_TIME_NEVER);
    free(m);
}

void mainline_model_set(struct mainline_model *m, unsigned node, enum mainline_behaviour behaviour)
{
    m->nodes[node].behaviour = behaviour;
    if (behaviour == MAINLINE_INVALID_ID)
        for (size_t f = 0; f < 2; f++)
            m->nodes[node].ids[f][2] ^= 8U;
}

/* ---- Routing ---- */

static uint64_t distance(const uint8_t *a, const uint8_t *b)
{
    return gn_load_u64(a) ^ gn_load_u64(b);
}

unsigned mainline_model_nearest(const struct mainline_model *m, const uint8_t *target, enum gn_addr_family family,
                                unsigned rank)
{
    const size_t f = family == GN_ADDR_V6;
    for (unsigned i = 0;; i++) {
        unsigned nearer = 0;
        GN_CHECK(i < m->len);
        for (unsigned j = 0; j < m->len && nearer <= rank; j++)
            nearer += distance(m->nodes[j].ids[f], target) < distance(m->nodes[i].ids[f], target);
        if (nearer == rank)
            return i;
    }
}

static uint64_t mix_bits(uint64_t x)
{
    x = (x ^ x >> 31U) * UINT64_C(0x9e3779b97f4a7c15);
    return (x ^ x >> 29U) * UINT64_C(0xbf58476d1ce4e5b9);
}

/* Fills `out` with the nodes that the node would list. A node knows eight arbitrary members of the k-bucket that holds
 * the target, and adds the nearest other nodes if that bucket has fewer members. */
static size_t route(const struct exchange *x, unsigned out[LISTED], size_t f)
{
    const uint64_t own = distance(x->node->ids[f], x->target);
    const uint64_t bucket = own ? UINT64_C(1) << (63 - __builtin_clzll(own)) : 1;
    uint64_t ranks[LISTED];
    size_t len = 0;
    for (unsigned i = 0; i < x->model->len; i++) {
        uint64_t rank = distance(x->model->nodes[i].ids[f], x->target);
        if (rank < bucket)
            rank = mix_bits((uint64_t)x->number << 32U | i) & (bucket - 1);
        if (i == x->number || (len == LISTED && ranks[LISTED - 1] <= rank))
            continue;
        size_t at = len < LISTED ? len++ : LISTED - 1;
        for (; at > 0 && rank < ranks[at - 1]; at--) {
            ranks[at] = ranks[at - 1];
            out[at] = out[at - 1];
        }
        ranks[at] = rank;
        out[at] = i;
    }
    return len;
}

/* Returns an address that is private if `i` is even, and otherwise belongs to no host. */
static struct gn_addr invented_addr(const struct exchange *x, size_t f, unsigned i)
{
    struct gn_addr addr =
        mainline_model_addr(NODES_MAX + (x->number * LISTED + i) % NODES_MAX, f ? GN_ADDR_V6 : GN_ADDR_V4);
    if (i % 2 == 0)
        addr.ip[0] = f ? 0xfd : 10;
    return addr;
}

static void put_addr(struct gn_writer *w, const struct gn_addr *addr)
{
    uint8_t wire[GN_ADDR_WIRE_MAX];
    gn_bencode_put_string(w, wire, gn_addr_to_wire(wire, addr));
}

/* Half of the crawlers claim an id that is plausible in a DHT of millions. */
static void claim_id(const struct exchange *x, uint8_t out[GN_MAINLINE_ID], unsigned node, size_t f)
{
    memcpy(out, x->model->nodes[node].ids[f], GN_MAINLINE_ID);
    if (x->node->behaviour == MAINLINE_CRAWLER)
        memcpy(out, x->target, node % 2 ? 3 : 15);
}

static unsigned draw_crawler(struct mainline_model *m)
{
    unsigned node = (unsigned)gn_rng_below(&m->rng, m->len);
    while (m->nodes[node].behaviour != MAINLINE_CRAWLER)
        node = (node + 1) % m->len;
    return node;
}

static void put_nodes_of_family(struct exchange *x, size_t f)
{
    unsigned listed[LISTED];
    uint8_t compact[LISTED * (GN_MAINLINE_ID + GN_ADDR_WIRE_MAX)];
    size_t len = 0;
    for (size_t i = 0, count = route(x, listed, f); i < count; i++) {
        if (x->node->behaviour == MAINLINE_CRAWLER)
            listed[i] = draw_crawler(x->model);
        struct gn_addr addr = mainline_model_addr(listed[i], f ? GN_ADDR_V6 : GN_ADDR_V4);
        claim_id(x, compact + len, listed[i], f);
        if (x->node->behaviour == MAINLINE_MISLEADS) {
            addr = invented_addr(x, f, (unsigned)i);
            memcpy(compact + len, x->target, x->number % 2 ? 3 : GN_MAINLINE_ID - 2);
        }
        len += GN_MAINLINE_ID + gn_addr_to_wire(compact + len + GN_MAINLINE_ID, &addr);
    }
    gn_bencode_put_raw(&x->w, f ? "6:nodes6" : "5:nodes");
    gn_bencode_put_string(&x->w, compact, len);
}

static void put_nodes(struct exchange *x)
{
    const struct gn_slice want = gn_bencode_find(x->arguments, "want");
    for (size_t f = 0; f < 2; f++)
        if (want.len && x->node->behaviour != MAINLINE_UTORRENT
                ? memmem(want.data, want.len, f ? "2:n6" : "2:n4", 4) != NULL
                : f == x->family)
            put_nodes_of_family(x, f);
}

/* ---- Storage ---- */

static uint64_t token_of(const struct exchange *x, uint64_t period)
{
    return mix_bits(mix_bits(gn_addr_client(x->from) ^ gn_load_u64(x->target)) + (period << 16U | x->number));
}

static void put_token(struct exchange *x)
{
    uint8_t token[8];
    gn_store_u64(token, token_of(x, x->now / TOKEN_PERIOD));
    gn_bencode_put_raw(&x->w, "5:token");
    gn_bencode_put_string(&x->w, token, sizeof token);
}

static struct gn_slice string_argument(const struct exchange *x, const char *key)
{
    return gn_bencode_string(gn_bencode_find(x->arguments, key));
}

static int64_t number_argument(const struct exchange *x, const char *key)
{
    return gn_bencode_natural(gn_bencode_find(x->arguments, key));
}

static bool has_valid_token(const struct exchange *x)
{
    const struct gn_slice token = string_argument(x, "token");
    const uint64_t period = x->now / TOKEN_PERIOD;
    return token.len == 8 &&
           (gn_load_u64(token.data) == token_of(x, period) || gn_load_u64(token.data) == token_of(x, period - 1));
}

/* Returns the entry of `peer`, or the item if `peer` is NULL. */
static struct entry *find_entry(struct entry *e, const uint8_t *target, const struct gn_addr *peer)
{
    while (e &&
           (memcmp(e->target, target, GN_MAINLINE_ID) != 0 || (peer ? !gn_addr_eq(&e->peer, peer) : !e->encoded_len)))
        e = e->next;
    return e;
}

bool mainline_model_has(const struct mainline_model *m, unsigned node, enum gn_addr_family family,
                        const uint8_t *target)
{
    return find_entry(m->nodes[node].entries[family == GN_ADDR_V6], target, NULL) != NULL;
}

static struct entry *add_entry(struct exchange *x)
{
    struct entry *e = calloc(1, sizeof *e);
    GN_CHECK(e);
    memcpy(e->target, x->target, GN_MAINLINE_ID);
    e->next = x->node->entries[x->family];
    x->node->entries[x->family] = e;
    return e;
}

/* ---- Methods. Each one appends its results and returns 0, or returns an error code. ---- */

static int on_get(struct exchange *x)
{
    const struct entry *e = find_entry(x->node->entries[x->family], x->target, NULL);
    const int64_t seq = e ? e->seq + (x->node->behaviour == MAINLINE_FORGES && e->seq < INT64_MAX) : -1;
    const bool with_value = e && seq > number_argument(x, "seq");
    if (with_value) {
        gn_bencode_put_raw(&x->w, "1:k");
        gn_bencode_put_string(&x->w, e->key, sizeof e->key);
    }
    put_nodes(x);
    if (e) {
        gn_bencode_put_raw(&x->w, "3:seq");
        gn_bencode_put_natural(&x->w, seq);
    }
    if (with_value) {
        gn_bencode_put_raw(&x->w, "3:sig");
        gn_bencode_put_string(&x->w, e->signature, sizeof e->signature);
    }
    put_token(x);
    if (with_value) {
        gn_bencode_put_raw(&x->w, "1:v");
        gn_writer_bytes(&x->w, e->encoded, e->encoded_len);
    }
    return 0;
}

/* A writer sends the same item to many nodes, so one verification is enough. */
static bool is_signed(struct mainline_model *m, const struct gn_mainline_signed *item)
{
    uint8_t digest[crypto_generichash_BYTES];
    crypto_generichash(digest, sizeof digest, item->encoded.data, item->encoded.len, item->signature,
                       GN_MAINLINE_SIGNATURE);
    if (memcmp(digest, m->verified, sizeof digest) != 0 && !gn_mainline_item_verify(item))
        return false;
    memcpy(m->verified, digest, sizeof digest);
    return true;
}

static int on_put(struct exchange *x)
{
    const struct gn_slice key = string_argument(x, "k"), signature = string_argument(x, "sig");
    const struct gn_mainline_signed item = {.key = key.data,
                                            .signature = signature.data,
                                            .seq = number_argument(x, "seq"),
                                            .encoded = gn_bencode_find(x->arguments, "v")};
    if (key.len != GN_MAINLINE_KEY || signature.len != GN_MAINLINE_SIGNATURE || !is_signed(x->model, &item))
        return 206;
    gn_mainline_item_target(x->target, key.data);
    if (!has_valid_token(x))
        return 203;
    struct entry *e = find_entry(x->node->entries[x->family], x->target, NULL);
    int64_t cas = number_argument(x, "cas");
    if (x->node->behaviour == MAINLINE_UTORRENT && cas >= 0)
        cas = (uint32_t)cas == 0 ? -1 : cas & INT32_MAX;
    if (x->node->behaviour == MAINLINE_FORGETS || (e && x->node->behaviour == MAINLINE_KEEPS_FIRST))
        return 0;
    if (x->node->behaviour == MAINLINE_CLAIMS_CONFLICT || (e && cas >= 0 && cas != e->seq))
        return GN_KRPC_CAS_MISMATCH;
    if (e && e->seq >= item.seq) /* libtorrent confirms an equal sequence number, and keeps the old value. */
        return e->seq > item.seq ? GN_KRPC_OLD_SEQ : 0;
    e = e ? e : add_entry(x);
    e->expires_at = x->now + ITEM_LIFETIME;
    e->seq = item.seq;
    e->encoded_len = item.encoded.len;
    memcpy(e->key, item.key, sizeof e->key);
    memcpy(e->signature, item.signature, sizeof e->signature);
    memcpy(e->encoded, item.encoded.data, item.encoded.len);
    return 0;
}

static int on_get_peers(struct exchange *x)
{
    unsigned count = 0;
    put_nodes(x);
    put_token(x);
    gn_bencode_put_raw(&x->w, "6:valuesl");
    for (const struct entry *e = x->node->entries[x->family]; e && count < 50; e = e->next) {
        if (!e->encoded_len && memcmp(e->target, x->target, GN_MAINLINE_ID) == 0) {
            put_addr(&x->w, &e->peer);
            count++;
        }
    }
    for (; (x->node->behaviour == MAINLINE_MISLEADS || x->node->behaviour == MAINLINE_CRAWLER) && count < 50; count++) {
        const struct gn_addr invented = invented_addr(x, x->family, count);
        put_addr(&x->w, &invented);
    }
    gn_bencode_put_raw(&x->w, "e");
    return 0;
}

static int on_announce_peer(struct exchange *x)
{
    struct gn_addr peer = *x->from;
    if (!has_valid_token(x) || number_argument(x, "port") < 0)
        return 203;
    if (x->node->behaviour == MAINLINE_FORGETS)
        return 0;
    if (number_argument(x, "implied_port") != 1)
        peer.port = (uint16_t)number_argument(x, "port");
    struct entry *e = find_entry(x->node->entries[x->family], x->target, &peer);
    e = e ? e : add_entry(x);
    e->peer = peer;
    e->expires_at = x->now + PEER_LIFETIME;
    return 0;
}

/* Returns -1 if the node ignores the query. */
static int dispatch(struct exchange *x, struct gn_slice method)
{
    const bool is_get = gn_slice_eq(method, gn_slice_str("get")), is_put = gn_slice_eq(method, gn_slice_str("put"));
    const enum mainline_behaviour behaviour = x->node->behaviour;
    if ((is_get || is_put) && (behaviour == MAINLINE_IGNORES_GET || behaviour == MAINLINE_TRANSMISSION))
        return -1;
    if (((is_get || is_put) && behaviour == MAINLINE_REJECTS_GET) || (is_put && behaviour == MAINLINE_ROUTES_GET))
        return 204;
    if (is_put)
        return behaviour == MAINLINE_CRAWLER ? 0 : on_put(x);
    struct gn_slice target = string_argument(x, "target");
    if (target.len == 0)
        target = string_argument(x, "info_hash");
    if (target.len != GN_MAINLINE_ID)
        return 203;
    memcpy(x->target, target.data, GN_MAINLINE_ID);
    if (is_get && behaviour != MAINLINE_ROUTES_GET)
        return on_get(x);
    if (gn_slice_eq(method, gn_slice_str("get_peers")))
        return on_get_peers(x);
    if (gn_slice_eq(method, gn_slice_str("announce_peer")))
        return on_announce_peer(x);
    put_nodes(x);
    return 0;
}

static bool is_online(const struct exchange *x)
{
    const uint64_t own = gn_load_u64(x->node->ids[0] + 8), session = (x->now + own % SESSION) / SESSION;
    bool online = true;
    for (uint64_t s = x->node->session; s <= session && x->number >= MAINLINE_MODEL_BOOTSTRAP; s++) {
        online = mix_bits(own + s) % 100 >= x->model->mix.churn;
        for (size_t f = 0; f < 2 && !online; f++)
            expire(&x->node->entries[f], GN_TIME_NEVER);
    }
    x->node->session = session;
    return online;
}

static bool is_within_limits(const struct exchange *x)
{
    const uint64_t id = gn_addr_client(x->from);
    struct client *c = &x->node->clients[(mix_bits(id) >> 32U) % CLIENTS];
    if (c->id != id || c->resets_at <= x->now)
        *c = (struct client){.id = id, .resets_at = x->now + GN_SECONDS(10)};
    if (++c->queries == 50)
        c->resets_at = x->now + GN_MINUTES(5);
    return c->queries < 50 && gn_rng_below(&x->model->rng, 100) >= x->model->mix.busy;
}

size_t mainline_model_respond(struct mainline_model *m, uint8_t out[GN_KRPC_RESPONSE_MAX], struct gn_slice query,
                              const struct gn_addr *from, const struct gn_addr *to, gn_time_us now)
{
    const int number = mainline_model_node_at(m, to);
    const struct gn_slice transaction = gn_bencode_find(query, "t");
    if (number < 0 || m->nodes[number].behaviour == MAINLINE_DEAD || transaction.len == 0)
        return 0;
    uint8_t results[GN_KRPC_RESPONSE_MAX], id[GN_MAINLINE_ID];
    struct exchange x = {.model = m,
                         .number = (unsigned)number,
                         .node = &m->nodes[number],
                         .from = from,
                         .family = to->family == GN_ADDR_V6,
                         .arguments = gn_bencode_find(query, "a"),
                         .now = now};
    gn_writer_init(&x.w, results, sizeof results);
    expire(&x.node->entries[x.family], now);
    const struct gn_slice method = gn_bencode_string(gn_bencode_find(query, "q"));
    const bool is_for_item = gn_slice_eq(method, gn_slice_str("get")) || gn_slice_eq(method, gn_slice_str("put"));
    const int error = is_online(&x) && is_within_limits(&x) ? dispatch(&x, method) : -1;
    if (error < 0)
        return 0;
    const struct gn_addr seen = x.node->behaviour == MAINLINE_MISLEADS ? invented_addr(&x, x.family, 1) : *from;
    struct gn_writer w;
    gn_writer_init(&w, out, GN_KRPC_RESPONSE_MAX);
    gn_bencode_put_raw(&w, error ? "d1:el" : "d");
    if (error) {
        gn_bencode_put_natural(&w, error);
        gn_bencode_put_raw(&w, "5:errore");
    }
    if (x.node->behaviour != MAINLINE_TRANSMISSION && !(x.node->behaviour == MAINLINE_UTORRENT && is_for_item)) {
        gn_bencode_put_raw(&w, "2:ip");
        put_addr(&w, &seen);
    }
    claim_id(&x, id, x.number, x.family);
    gn_bencode_put_raw(&w, "1:rd2:id"); /* As in libtorrent, an error also contains `r`. */
    gn_bencode_put_string(&w, id, GN_MAINLINE_ID);
    gn_writer_bytes(&w, results, x.w.len);
    gn_bencode_put_raw(&w, "e1:t");
    gn_writer_bytes(&w, transaction.data, transaction.len);
    gn_bencode_put_raw(&w, error ? "1:y1:ee" : "1:y1:re");
    GN_CHECK(!w.overflow && !x.w.overflow);
    return x.node->behaviour == MAINLINE_TRUNCATES ? 1 + (size_t)gn_rng_below(&m->rng, w.len) : w.len;
}
