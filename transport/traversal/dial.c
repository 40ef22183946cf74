/* transport/traversal/dial.c - searches for paths with probes, record lookups and relay circuits. */
#include "transport/traversal/dial.h"

#include <string.h>

#include "base/list.h"
#include "base/ratelimit.h"
#include "transport/link/link_paths.h"
#include "transport/nat/candidates.h"
#include "transport/nat/relay/relay_wire.h"
#include "transport/traversal/io.h"
#include "transport/traversal/relay_limit.h"

#define SEARCHES_MAX 256U
/* Maximum number of addresses that one search probes. It is enough for the cached addresses, the addresses in the
 * peer's DHT record and the verified addresses. */
#define TARGETS_MAX 28U
#define PROBES_MAX 4U
#define PROBES_PER_S 5U /* Maximum number of probes per second to one subnet, for all searches together. */
#define PROBES_BURST 60U
/* Maximum number of probes per second to all private addresses together. The limit per subnet is not enough here,
 * because private ranges contain thousands of subnets. */
#define PRIVATE_PER_S 20U
#define PRIVATE_BURST 120U
#define GROUPS_MAX 1024U
#define PROBE_AGAIN GN_MS(300)
/* Delay before the peer's address record is looked up in the DHT. The lookup is skipped if the peer responds to a
 * probe within this time. */
#define RECORD_AFTER GN_MS(100)
/* Initial delay between DHT lookups of the peer's address record. It doubles with each lookup. */
#define RECORD_AGAIN GN_MS(200)
#define RECORDS_MAX 5U
/* Interval at which unused relay circuits are offered as a replacement path. It is longer than a connection waits
 * for a migration to succeed. */
#define OFFER_EVERY GN_MS(2100)
/* The relays in the peer's record get this long before the node calls its own relays, which may be slower. */
#define OWN_RELAYS_AFTER GN_SECONDS(1)
#define FIND_NODE_AFTER GN_SECONDS(1)
#define DIRECTORY_EVERY GN_SECONDS(1)
#define LAST_PROBE_WAIT GN_SECONDS(4)
#define SEARCH_IDLE_TIMEOUT GN_SECONDS(10) /* A search ends after this long without progress. */
#define SEARCH_TIMEOUT GN_SECONDS(35)      /* A search ends after this long even if it makes progress. */
/* An unused relay circuit is kept open for this long, in case the direct path fails. */
#define CIRCUIT_SPARE GN_SECONDS(30)
#define KEEP_ALIVE GN_SECONDS(15)
#define CALLS_PER_RECORD 2U /* Maximum number of relays that are contacted for one version of a peer's record. */
/* Maximum number of relays that are contacted for one peer. The relays of an outdated record may take seconds to fail,
 * and must not delay those of a newer record. */
#define CALLS_MAX (2U * CALLS_PER_RECORD)

/* An outbound circuit, which exists as long as its stream to the relay is open. */
struct call {
    struct gn_list_node node;
    struct gn_traversal_dial *dial;
    struct gn_traversal_stream *stream;
    struct gn_relay_reader reader;
    struct gn_contact relay;
    struct gn_id peer;
    /* The virtual address that identifies the circuit. The family is GN_ADDR_NONE until the relay confirms the
     * circuit. */
    struct gn_addr name;
    const char *refused; /* The relay's reason for refusing, or NULL. */
    gn_time_us used_at;
    uint64_t search; /* The cookie of the search that requested the circuit. */
    bool is_listed;  /* The peer's record names the relay. Only such a call counts in search.calls. */
};

struct target {
    struct gn_addr addr;
    unsigned probes;
    gn_time_us next_at;
    bool answered;
    bool verified; /* True if the peer has replied from this address before, so probes are not rate-limited. */
};

struct search {
    struct gn_list_node node;
    struct gn_traversal_dial *dial;
    struct gn_id peer;
    uint64_t cookie; /* The probe to targets[i] is identified by this value plus i. */
    struct target targets[TARGETS_MAX];
    size_t targets_len;
    gn_time_us began_at;
    gn_time_us progress_at;  /* Time of the last successful step. Slow networks need several seconds per step. */
    gn_time_us directory_at; /* Time at which the peer's verified addresses are next fetched from the routing table. */
    bool node_looked_up;
    bool has_record;
    bool direct_only; /* True if the peer is needed as a relay, and so must be reached directly. */
    bool any;         /* True if any probe has received a response. */
    unsigned records_asked, records_max;
    /* Time of the next DHT lookup of the peer's address record. It is GN_TIME_NEVER while a lookup is running or one
     * of the peer's relays is known. */
    gn_time_us record_at;
    gn_time_us own_relays_at; /* Time at which this node's own relays are next called, or 0. */
    gn_time_us offer_at;      /* Time at which the next unused relay circuit is offered as a replacement path. */
    bool asking;              /* True while the peer's address record is being looked up in the DHT. */
    unsigned calls;
    enum gn_traversal_meeting meeting;
};

struct gn_traversal_dial {
    const struct gn_traversal_env *env;
    const struct gn_traversal_relay_client *client;
    struct gn_list searches, calls;
    size_t searches_len, calls_len;
    struct gn_ratelimit_table probes; /* Rate limits for probes, with one token bucket per subnet. */
    struct gn_ratelimit private_probes;
    uint64_t next_cookie;
};

static void note_search_step(const struct gn_traversal_dial *f, enum gn_traversal_what what, const struct gn_id *peer,
                             const struct gn_contact *via, const char *why)
{
    gn_traversal_trace_tell(f->env->trace, gn_traversal_io_now(f->env->io), what, peer, via, why);
}

/* ---- Circuits ---- */

static struct search *search_of(const struct gn_traversal_dial *f, const struct gn_id *peer)
{
    GN_LIST_FOR (n, &f->searches) {
        struct search *s = GN_CONTAINER_OF(n, struct search, node);
        if (gn_id_eq(&s->peer, peer))
            return s;
    }
    return NULL;
}

static void note_progress(const struct gn_traversal_dial *f, const struct gn_id *peer)
{
    struct search *s = search_of(f, peer);

    if (s)
        s->progress_at = gn_traversal_io_now(f->env->io);
}

/* Handles the relay's CONNECTED frame. Returns false if the circuit cannot be used. */
static bool on_connected(struct call *c, const struct gn_relay_frame *frame)
{
    struct gn_traversal_dial *f = c->dial;
    const struct gn_circuit circuit = {
        .relay = {.id = c->relay.id, .addr = gn_traversal_stream_addr(c->stream)},
        .token = frame->token,
        .peer = c->peer,
        .seen = frame->addr,
    };

    if (c->name.family != GN_ADDR_NONE) /* A repeated CONNECTED reports the peer's new address. */
        return gn_circuits_seen(f->env->circuits, &c->relay.id, frame->token, &frame->addr);
    if (gn_circuits_add(f->env->circuits, &c->name, &circuit))
        return false;
    c->used_at = gn_traversal_io_now(f->env->io);
    note_progress(f, &c->peer);
    gn_traversal_stream_keep_alive(c->stream, KEEP_ALIVE);
    GN_LOG(f->env->log, GN_LOG_DEBUG, "reach.circuit", GN_F_ID("peer", &c->peer), GN_F_ID("relay", &c->relay.id));
    note_search_step(f, GN_TRAVERSAL_RELAY_READY, &c->peer,
                     &(struct gn_contact){.id = c->relay.id, .addr = frame->addr}, NULL);
    gn_traversal_io_way(f->env->io, &c->peer, &c->name);
    return true;
}

static void on_call_data(void *user, struct gn_slice data, bool fin)
{
    struct call *c = user;
    struct gn_relay_frame frame;
    enum gn_err err = GN_OK;

    while ((err = gn_relay_frame_read(&c->reader, &frame, &data)) == GN_OK) {
        if (frame.type == GN_RELAY_LIMIT)
            gn_circuits_set_limit(c->dial->env->circuits, &c->relay.id, frame.token, frame.rate, frame.burst);
        else if (frame.type == GN_RELAY_LIMITED)
            gn_traversal_relay_limit_note(c->dial->env, &c->peer, &c->relay, frame.reason);
        else if (frame.type != GN_RELAY_CONNECTED || !on_connected(c, &frame))
            break;
    }
    if (err == GN_OK && frame.type == GN_RELAY_REFUSED) {
        c->refused = gn_relay_reason_text(frame.reason);
        gn_traversal_relay_limit_note(c->dial->env, &c->peer, &c->relay, frame.reason);
        GN_LOG(c->dial->env->log, GN_LOG_DEBUG, "reach.circuit.refused", GN_F_ID("peer", &c->peer),
               GN_F_ID("relay", &c->relay.id), GN_F_STR("reason", c->refused));
    }
    if (fin || err != GN_E_NOT_FOUND)
        gn_traversal_stream_abort(c->stream, GN_LINK_DONE);
}

static void on_call_closed(void *user, enum gn_err err)
{
    struct call *c = user;
    struct gn_traversal_dial *f = c->dial;
    struct search *s = search_of(f, &c->peer);

    if (c->name.family == GN_ADDR_NONE)
        note_search_step(f, GN_TRAVERSAL_RELAY_FAILED, &c->peer, &c->relay, c->refused ? c->refused : gn_err_text(err));
    if (s && c->is_listed && s->calls > 0)
        s->calls--;
    /* The peer's address record may have been out of date, so look it up in the DHT again. */
    if (s && c->is_listed && s->calls == 0 && !s->asking)
        s->record_at = gn_time_add(gn_traversal_io_now(f->env->io), RECORD_AGAIN << s->records_asked);
    gn_circuits_remove(f->env->circuits, &c->name);
    gn_list_remove(&c->node);
    f->calls_len--;
    gn_alloc_free(f->env->alloc, c);
}

static const struct gn_link_stream_ops call_ops = {.data = on_call_data, .closed = on_call_closed};

/* Returns true if a request for a circuit is pending at a relay of the peer. */
static bool is_calling_relay(const struct search *s)
{
    GN_LIST_FOR (n, &s->dial->calls) {
        const struct call *c = GN_CONTAINER_OF(n, struct call, node);
        if (c->is_listed && c->name.family == GN_ADDR_NONE && gn_id_eq(&c->peer, &s->peer))
            return true;
    }
    return false;
}

/* Returns true if an existing call makes a new one unnecessary. Each newer record needs a new circuit, because the peer
 * may have restarted. */
static bool reuse_call(struct search *s, const struct gn_contact *relay, bool is_listed)
{
    GN_LIST_FOR (n, &s->dial->calls) {
        struct call *c = GN_CONTAINER_OF(n, struct call, node);
        const bool fits = c->name.family == GN_ADDR_NONE ? gn_addr_eq(&c->relay.addr, &relay->addr)
                                                         : c->search == s->cookie && !(c->is_listed && is_listed);
        if (fits && gn_id_eq(&c->peer, &s->peer) && gn_id_eq(&c->relay.id, &relay->id)) {
            s->calls += is_listed && !c->is_listed;
            c->is_listed = c->is_listed || is_listed;
            return true;
        }
    }
    return false;
}

static void call_relay(struct search *s, const struct gn_contact *relay, bool is_listed)
{
    struct gn_traversal_dial *f = s->dial;
    uint8_t bytes[GN_RELAY_FRAME_MAX];

    if (s->calls >= CALLS_MAX || reuse_call(s, relay, is_listed))
        return;
    struct call *c = gn_alloc_zeroed(f->env->alloc, 1, sizeof *c);

    if (!c)
        return;
    c->dial = f;
    c->relay = *relay;
    c->peer = s->peer;
    c->search = s->cookie;
    c->is_listed = is_listed;
    const size_t len = gn_relay_frame_write(bytes, &(struct gn_relay_frame){.type = GN_RELAY_CONNECT, .id = s->peer});
    enum gn_err err = gn_traversal_io_open(f->env->io, &c->stream, relay, GN_LINK_RELAY, &call_ops, c);

    if (err) {
        gn_alloc_free(f->env->alloc, c);
        return;
    }
    gn_list_push_back(&f->calls, &c->node);
    f->calls_len++;
    s->calls += is_listed;
    note_search_step(f, GN_TRAVERSAL_RELAY_ASKED, &s->peer, relay, NULL);
    if (gn_traversal_stream_write(c->stream, gn_slice_of(bytes, len), false))
        gn_traversal_stream_abort(c->stream, GN_LINK_DONE);
}

/* The peer probably has a reservation at the same bootstrap node as this node, even if its record is missing. */
static void call_own_relays(struct search *s)
{
    struct gn_contact relays[GN_NAT_CANDIDATES_RELAYS_MAX];
    const size_t len = s->any || s->direct_only ? 0 : gn_traversal_relay_client_relays(s->dial->client, relays);

    s->own_relays_at = 0;
    for (size_t i = 0; i < len; i++)
        if (!gn_id_eq(&relays[i].id, &s->peer) && gn_traversal_io_is_bootstrap(s->dial->env->io, &relays[i].id))
            call_relay(s, &relays[i], false);
}

/* ---- Record lookups ---- */

/* Adds an address to probe. The last array entries are reserved for verified addresses, so that unverified addresses
 * cannot crowd them out. */
static void add_target(struct search *s, const struct gn_addr *addr, bool verified)
{
    for (size_t i = 0; i < s->targets_len; i++)
        if (gn_addr_eq(&s->targets[i].addr, addr)) {
            s->targets[i].verified = s->targets[i].verified || verified;
            return;
        }
    if (gn_addr_is_usable(addr) && s->targets_len < TARGETS_MAX - (verified ? 0 : GN_LINKS_VERIFIED_MAX))
        s->targets[s->targets_len++] = (struct target){.addr = *addr, .verified = verified};
}

static void add_verified_targets(struct search *s, gn_time_us now)
{
    struct gn_addr addrs[GN_LINKS_VERIFIED_MAX];
    const size_t len = gn_traversal_io_verified(s->dial->env->io, addrs, &s->peer);

    for (size_t i = 0; i < len; i++)
        add_target(s, &addrs[i], true);
    s->directory_at = gn_time_add(now, DIRECTORY_EVERY);
}

void gn_traversal_dial_record(struct gn_traversal_dial *f, const struct gn_id *peer, struct gn_slice bytes)
{
    struct search *s = search_of(f, peer);
    struct gn_nat_candidates candidates;

    if (!s || gn_nat_candidates_decode(&candidates, bytes))
        return;
    GN_LOG(f->env->log, GN_LOG_DEBUG, "reach.record", GN_F_ID("peer", peer),
           GN_F_U64("addresses", candidates.addrs_len), GN_F_U64("relays", candidates.relays_len));
    note_search_step(f, GN_TRAVERSAL_RECORD_FOUND, peer, NULL, NULL);
    if (!s->has_record)
        note_progress(f, peer);
    s->has_record = true;
    for (size_t i = 0; i < candidates.addrs_len; i++)
        add_target(s, &candidates.addrs[i], false);
    if (s->direct_only || s->any) /* The record of a reachable peer names a relay too. */
        return;
    for (size_t i = 0, calls = 0; i < candidates.relays_len && calls < CALLS_PER_RECORD; i++) {
        const struct gn_contact *relay = &candidates.relays[i];
        if (gn_id_eq(&relay->id, &f->env->self) || gn_id_eq(&relay->id, peer))
            continue;
        call_relay(s, relay, true);
        calls++;
    }
}

void gn_traversal_dial_record_over(struct gn_traversal_dial *f, const struct gn_id *peer)
{
    struct search *s = search_of(f, peer);

    if (!s || !s->asking) /* The search may have ended during the lookup. */
        return;
    s->asking = false;
    if (s->calls > 0)
        return;
    s->own_relays_at = gn_time_min(s->own_relays_at, gn_time_add(s->began_at, RECORD_AFTER));
    /* The peer may have just started and not yet published its relays, so try again later. */
    note_search_step(f, GN_TRAVERSAL_RECORD_NONE, peer, NULL, NULL);
    s->record_at = gn_time_add(gn_traversal_io_now(f->env->io), RECORD_AGAIN << s->records_asked);
}

/* On a private network, a silent peer has usually departed or is overloaded. A brief search therefore makes one late
 * and narrow lookup of the record, and does not look up the id. */
static bool is_frugal(const struct search *s)
{
    return s->records_max < RECORDS_MAX && s->targets_len > 0 && gn_addr_is_private(&s->targets[0].addr);
}

static void ask_record(struct search *s)
{
    const struct gn_traversal_env *env = s->dial->env;

    s->records_asked++;
    s->record_at = GN_TIME_NEVER;
    note_search_step(s->dial, GN_TRAVERSAL_RECORD_ASKED, &s->peer, NULL, NULL);
    s->asking = gn_traversal_io_lookup(env->io, &s->peer, is_frugal(s));
    if (!s->asking) { /* If a user's dial later joins a brief search, the lookup is tried again immediately. */
        s->records_asked = s->records_max;
        s->record_at = s->began_at;
    } else {
        s->own_relays_at = gn_time_add(s->began_at, OWN_RELAYS_AFTER);
    }
}

/* ---- Searches ---- */

/* Offers an unused relay circuit as a replacement for a path to the peer that has failed. */
static void offer_circuit(struct search *s, gn_time_us now)
{
    struct gn_traversal_dial *f = s->dial;
    struct gn_list_node *n = gn_list_first(&f->calls);

    s->offer_at = gn_time_add(now, OFFER_EVERY);
    for (size_t i = 0; n && i < f->calls_len; i++, n = gn_list_first(&f->calls)) {
        const struct call *c = GN_CONTAINER_OF(n, struct call, node);
        gn_list_move_back(&f->calls, n); /* Rotate the list, so that the next call offers another circuit. */
        if (c->name.family != GN_ADDR_NONE && gn_id_eq(&c->peer, &s->peer) &&
            !gn_traversal_io_uses(f->env->io, &c->name)) {
            gn_traversal_io_way(f->env->io, &s->peer, &c->name);
            return;
        }
    }
}

/* A target is reported to the links only once. If the connection that was meant to use it has ended since then, a new
 * dial that joins the search would never be given an address. */
static void probe_again(struct search *s)
{
    struct gn_traversal_io *io = s->dial->env->io;
    struct gn_traversal_link link;

    if (!s->any || gn_traversal_io_link(io, &link, &s->peer))
        return;
    s->any = false;
    for (size_t i = 0; i < s->targets_len; i++)
        if (s->targets[i].answered)
            s->targets[i] = (struct target){.addr = s->targets[i].addr, .verified = s->targets[i].verified};
}

void gn_traversal_dial_peer(struct gn_traversal_dial *f, const struct gn_contact *peer, enum gn_link_kind kind)
{
    struct search *s = search_of(f, &peer->id);

    if (s) {
        if (kind != GN_LINK_BRIEF_SEARCH)
            s->records_max = RECORDS_MAX;
        probe_again(s);
        add_target(s, &peer->addr, false);
        return;
    }
    s = f->searches_len < SEARCHES_MAX ? gn_alloc_zeroed(f->env->alloc, 1, sizeof *s) : NULL;
    if (!s)
        return; /* No search can start. Streams that wait for the peer will time out. */
    s->dial = f;
    s->peer = peer->id;
    s->cookie = f->next_cookie;
    f->next_cookie += GN_ARRAY_LEN(s->targets);
    s->began_at = gn_traversal_io_now(f->env->io);
    s->progress_at = s->began_at;
    s->records_max = kind == GN_LINK_BRIEF_SEARCH ? 1U : RECORDS_MAX;
    s->direct_only = kind == GN_LINK_RELAY;
    add_target(s, &peer->addr, false);
    /* If the peer is needed as a relay, delay the DHT lookup of its address, because relays rarely change their
     * address. */
    const gn_time_us record_after = s->direct_only || is_frugal(s) ? FIND_NODE_AFTER : RECORD_AFTER;

    s->record_at = gn_time_add(s->began_at, s->targets_len > 0 ? record_after : 0);
    GN_LOG(f->env->log, GN_LOG_DEBUG, "reach.search", GN_F_ID("peer", &peer->id), GN_F_ADDR("addr", &peer->addr));
    gn_list_push_back(&f->searches, &s->node);
    f->searches_len++;
}

bool gn_traversal_dial_answered(struct gn_traversal_dial *f, uint64_t cookie, const struct gn_contact *from)
{
    GN_LIST_FOR (n, &f->searches) {
        struct search *s = GN_CONTAINER_OF(n, struct search, node);
        const uint64_t at = cookie - s->cookie;
        if (at >= s->targets_len || !gn_id_eq(&s->peer, &from->id))
            continue;
        if (!s->any)
            note_progress(f, &s->peer);
        s->any = true;
        if (!s->targets[at].answered) {
            note_search_step(f, GN_TRAVERSAL_ANSWERED, &s->peer, from, NULL);
            gn_traversal_io_way(f->env->io, &s->peer, &from->addr);
        }
        s->targets[at].answered = true;
        return true;
    }
    return false;
}

/* Adds the outcome of the search to the trace. */
static void note_search_end(const struct search *s)
{
    const struct gn_traversal_dial *f = s->dial;
    struct gn_traversal_link link;

    for (size_t i = 0; i < s->targets_len; i++)
        if (!s->targets[i].answered && s->targets[i].probes > 0)
            note_search_step(f, GN_TRAVERSAL_SILENT, &s->peer,
                             &(struct gn_contact){.id = s->peer, .addr = s->targets[i].addr}, NULL);
    if (!gn_traversal_io_link(f->env->io, &link, &s->peer) || link.since < s->began_at)
        return;
    gn_traversal_trace_took(f->env->trace, GN_TRAVERSAL_FIRST_BYTE, link.since - s->began_at);
    if (!gn_addr_is_relayed(&link.addr))
        gn_traversal_trace_took(f->env->trace, GN_TRAVERSAL_DIRECT, 0);
}

static void end_peer_search(struct search *s)
{
    struct gn_traversal_dial *f = s->dial;
    const struct gn_id peer = s->peer;
    const bool connected = gn_traversal_io_hears(f->env->io, &peer);

    note_search_end(s);
    GN_LOG(f->env->log, GN_LOG_DEBUG, "reach.search.over", GN_F_ID("peer", &peer), GN_F_BOOL("connected", connected),
           GN_F_U64("took_us", gn_time_sub(gn_traversal_io_now(f->env->io), s->began_at)));
    gn_list_remove(&s->node);
    f->searches_len--;
    gn_alloc_free(f->env->alloc, s);
    gn_traversal_io_ways_over(f->env->io, &peer);
}

/* Returns true if the rate limits allow a probe to `t`. A DHT record or a ghost: URL can name any address,
 * including hosts in this node's LAN. The limits keep its author from using this node to flood or scan those hosts.
 * Half of each burst is reserved for first probes, so that departed peers do not delay the dials to other peers. */
static bool may_probe(struct gn_traversal_dial *f, const struct target *t, gn_time_us now)
{
    const bool is_private = gn_addr_is_private(&t->addr), is_repeat = t->probes > 0;
    const uint64_t group = gn_addr_limit_group(&t->addr, f->env->has_network_key);

    if (is_private && gn_ratelimit_level(&f->private_probes, now) <= (is_repeat ? PRIVATE_BURST / 2U : 0))
        return false;
    if (is_repeat && gn_ratelimit_table_level(&f->probes, group, now) <= PROBES_BURST / 2U)
        return false;
    return gn_ratelimit_table_take(&f->probes, group, 1, now) &&
           (!is_private || gn_ratelimit_take(&f->private_probes, 1, now));
}

/* Returns true if the probe should be sent from a second local port. Some routers remember an unsolicited packet for
 * 30 s, and during that time they assign a different external port to traffic towards its sender. A probe from the
 * node's main port would therefore break the hole punching that follows. However, a firewall may admit only the main
 * port, so the last probe uses it if neither a relay nor Mainline reaches the peer. Probes to verified addresses,
 * private addresses and relays always use the main port. */
static bool needs_second_port(const struct search *s, const struct target *t)
{
    return !t->verified && !s->direct_only && !gn_addr_is_private(&t->addr) &&
           (t->probes + 1U < PROBES_MAX || s->calls > 0 || s->meeting != GN_TRAVERSAL_MEETING_NONE);
}

static gn_time_us probe_search_targets(struct search *s, gn_time_us now)
{
    gn_time_us next = GN_TIME_NEVER;

    for (size_t i = 0; i < s->targets_len; i++) {
        struct target *t = &s->targets[i];
        const struct gn_contact to = {.id = s->peer, .addr = t->addr};
        if (t->answered || t->probes == PROBES_MAX)
            continue;
        if (t->next_at <= now && !t->verified && !may_probe(s->dial, t, now))
            t->next_at = gn_time_add(now, PROBE_AGAIN);
        if (t->next_at <= now) {
            if (t->probes == 0)
                note_search_step(s->dial, GN_TRAVERSAL_ASKED, &s->peer, &to, NULL);
            gn_traversal_io_probe(s->dial->env->io, s->cookie + i, &to, needs_second_port(s, t));
            t->next_at = gn_time_add(now, t->probes + 1U < PROBES_MAX ? PROBE_AGAIN << t->probes : LAST_PROBE_WAIT);
            t->probes++;
        }
        next = gn_time_min(next, t->next_at);
    }
    return next;
}

static bool search_is_over(const struct search *s, gn_time_us now)
{
    /* Allow more time while connecting to a relay, because that takes four round trips without any progress report. */
    const gn_time_us timeout = is_calling_relay(s) ? 2U * SEARCH_IDLE_TIMEOUT : SEARCH_IDLE_TIMEOUT;
    bool waits =
        s->records_asked < s->records_max || s->asking || s->calls > 0 || s->meeting == GN_TRAVERSAL_MEETING_RUNNING;

    for (size_t i = 0; i < s->targets_len; i++)
        waits = waits || (!s->targets[i].answered && now < s->targets[i].next_at);
    return !waits || gn_time_sub(now, s->progress_at) > timeout || gn_time_sub(now, s->began_at) > SEARCH_TIMEOUT ||
           gn_traversal_io_hears(s->dial->env->io, &s->peer);
}

static void search_mainline(struct search *s, gn_time_us now)
{
    s->meeting = s->any || s->direct_only ? GN_TRAVERSAL_MEETING_NONE
                                          : gn_traversal_io_meet(s->dial->env->io, &s->peer, s->began_at);
    if (s->meeting == GN_TRAVERSAL_MEETING_RUNNING)
        s->progress_at = now;
}

static gn_time_us tick_search(struct search *s, gn_time_us now)
{
    if (now >= s->directory_at)
        add_verified_targets(s, now);
    search_mainline(s, now);
    gn_time_us next = probe_search_targets(s, now);

    if (!s->node_looked_up && !s->any && s->calls == 0 && !is_frugal(s) &&
        (s->targets_len == 0 || gn_time_sub(now, s->began_at) >= FIND_NODE_AFTER)) {
        s->node_looked_up = true;
        gn_traversal_io_find_node(s->dial->env->io, &s->peer);
    }
    if (now >= s->offer_at)
        offer_circuit(s, now);
    if (!s->any && s->records_asked < s->records_max) {
        if (s->record_at <= now)
            ask_record(s);
        next = gn_time_min(next, s->record_at);
    }
    if (search_is_over(s, now)) {
        end_peer_search(s);
        return GN_TIME_NEVER;
    }
    if (s->own_relays_at > now)
        next = gn_time_min(next, s->own_relays_at);
    else if (s->own_relays_at != 0)
        call_own_relays(s);
    return gn_time_min(next, gn_time_add(now, GN_MS(200)));
}

/* Closes circuits that have been unused for CIRCUIT_SPARE. */
static gn_time_us tick_calls(struct gn_traversal_dial *f, gn_time_us now)
{
    GN_LIST_FOR_SAFE (n, after, &f->calls) {
        struct call *c = GN_CONTAINER_OF(n, struct call, node);
        if (c->name.family == GN_ADDR_NONE || gn_traversal_io_uses(f->env->io, &c->name))
            c->used_at = now;
        else if (gn_time_sub(now, c->used_at) > CIRCUIT_SPARE)
            gn_traversal_stream_abort(c->stream, GN_LINK_DONE);
    }
    return gn_list_is_empty(&f->calls) ? GN_TIME_NEVER : gn_time_add(now, GN_SECONDS(1));
}

gn_time_us gn_traversal_dial_tick(struct gn_traversal_dial *f)
{
    const gn_time_us now = gn_traversal_io_now(f->env->io);
    gn_time_us next = tick_calls(f, now);

    GN_LIST_FOR_SAFE (n, after, &f->searches)
        next = gn_time_min(next, tick_search(GN_CONTAINER_OF(n, struct search, node), now));
    return next;
}

enum gn_err gn_traversal_dial_new(struct gn_traversal_dial **out, const struct gn_traversal_env *env,
                                  const struct gn_traversal_relay_client *client)
{
    struct gn_traversal_dial *f = gn_alloc_zeroed(env->alloc, 1, sizeof *f);

    *out = f;
    if (!f)
        return GN_E_NO_MEMORY;
    f->env = env;
    f->client = client;
    gn_ratelimit_table_init(&f->probes, env->alloc, PROBES_PER_S, PROBES_BURST, GROUPS_MAX);
    gn_ratelimit_init(&f->private_probes, PRIVATE_PER_S, PRIVATE_BURST, gn_traversal_io_now(env->io));
    gn_list_init(&f->searches);
    gn_list_init(&f->calls);
    gn_rng_bytes(env->rng, (uint8_t *)&f->next_cookie, sizeof f->next_cookie);
    return GN_OK;
}

void gn_traversal_dial_free(struct gn_traversal_dial *f)
{
    if (!f)
        return;
    for (struct gn_list_node *n; (n = gn_list_pop_front(&f->searches));)
        gn_alloc_free(f->env->alloc, GN_CONTAINER_OF(n, struct search, node));
    GN_CHECK(gn_list_is_empty(&f->calls)); /* All circuits were closed when gn_links_stop ended their streams. */
    gn_ratelimit_table_fini(&f->probes);
    gn_alloc_free(f->env->alloc, f);
}
