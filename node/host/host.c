/* node/host/host.c - ports, own addresses and clock; datagrams, streams and commands become inputs, and effects are
 * carried out. */
#include "node/host/host.h"

#include <sodium.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include "base/backoff.h"
#include "base/check.h"
#include "base/map.h"
#include "base/os_clock.h"
#include "base/os_random.h"
#include "base/rng.h"
#include "node/host/addrs.h"
#include "node/host/journal.h"
#include "node/host/store.h"
#include "overlay/kad/recent_sends.h"
#include "overlay/msg/msg.h"
#include "overlay/sodium_crypto.h"
#include "transport/link/link_paths.h"
#include "transport/link/link_query.h"
#include "transport/link/uv_links.h"
#include "transport/nat/stun/stun.h"
#include "transport/nat/stun/stun_server.h"

/* Queries that we owe an answer. A ring: the overlay answers within a step or a commit, so the oldest are the ones that
 * it decided not to answer. */
#define GN_HOST_REPLIES_MIN 8U
#define GN_HOST_REPLIES_MAX 1024U
#define GN_HOST_REPLY_AGE GN_SECONDS(10)
#define BUCKET_CONTACTS_MAX 256U /* more than a bucket and its replacement cache hold */

struct gn_host_reply {
    uint64_t token; /* 0: free */
    gn_time_us since;
    struct gn_link_query *stream; /* the query came by stream: answer there */
    struct gn_seal_reply_key key; /* else: by sealed datagram */
};

struct gn_host_command_entry {
    struct gn_command command;
    uint8_t *record; /* a copy that command.record points to */
    struct gn_host_command_entry *next;
};

struct gn_host {
    struct gn_host_config config;
    struct gn_env env;
    struct gn_crypto crypto;
    struct gn_sodium_identity identity;
    struct gn_rng rng;
    struct gn_rng overlay_rng; /* a stream of its own, so that a journal repeats it */
    struct gn_seal *seal;
    struct gn_overlay *overlay;
    struct gn_outbox *outbox;
    struct gn_uv_udp *udp;
    struct gn_addr wanted[2]; /* where we listen, with real ports, whether or not the socket is open now */
    size_t wanted_len;
    uv_timer_t reopen; /* runs while one of them is missing */
    struct gn_backoff reopen_wait;
    uint64_t network_changes;
    struct gn_stun_server stun;
    void (*stun_answered)(void *owner, const struct gn_udp_packet *packet); /* NULL: no server was asked */
    void *stun_owner;
    struct gn_nat_type nat_type;
    struct gn_uv_links *uv_links;
    struct gn_links *links; /* of uv_links */
    struct gn_link_queries queries;
    uv_timer_t timer;
    uv_idle_t idle; /* for host_run_soon */
    gn_time_us timer_due;
    uint64_t hour; /* of a hidden network */
    gn_time_us began;
    bool lead_known;
    int64_t lead_s;      /* the latest time that the overlay heard lately, less the time since the machine's start */
    uint64_t agreements; /* of the seal, when packets last left because of one */
    bool stepping, closing;
    unsigned closing_parts;
    void (*closed)(void *data);
    void *closed_data;

    struct gn_host_reply *replies;
    uint32_t replies_cap, replies_next;
    uint64_t reply_token;

    struct gn_map ops; /* gn_op_id -> struct gn_host_op */
    gn_op_id next_op;
    const struct gn_host_watcher *watcher; /* may be NULL */
    struct gn_host_command_entry *commands, **commands_end;

    struct gn_addr self_addrs[GN_HOST_ADDRS_MAX]; /* what others are told */
    size_t self_addrs_len;
    struct gn_addr own[GN_HOST_ADDRS_MAX]; /* what interfaces have */
    size_t own_len;
    struct gn_addr outer[GN_HOST_OUTER_MAX]; /* the first announced_len are the owner's */
    size_t outer_len, announced_len;
    uint8_t proved;             /* a bit for each of them */
    bool is_local;              /* nothing that we send leaves this machine, or its LAN */
    struct gn_addr observed;    /* what gn_overlay_observed last said */
    struct gn_uv_udp *stranger; /* for dial-backs; NULL: none was made yet */
    struct gn_recent_sends met; /* addresses that something else than queries went to */
    struct gn_addr met_last;
    struct gn_demux_counters demux;
    const struct gn_host_paths *paths; /* NULL: nothing looks after them */
    struct gn_host_store *store;
};

struct gn_host_op {
    gn_host_op_fn fn;
    void *data;
    enum gn_command_type type;
    bool hops; /* fn wants them */
};

static void on_reopen(uv_timer_t *timer);
static const struct gn_link_queries_ops ops;
static void host_share_self(struct gn_host *h);
static gn_time_us host_now(void);
static enum gn_err host_step(struct gn_host *h, struct gn_input *in);
static enum gn_err host_input(struct gn_host *h, struct gn_input *in);
static void host_receive(struct gn_host *h, struct gn_uv_udp *by, const struct gn_udp_packet *packet);
static void host_run(struct gn_host *h);
static void set_timer(struct gn_host *h);

/* ---- The addresses that we listen on: opened anew when the network changes, and tried again for as long as one of
 * them is missing ---- */

#define FIRST_WAIT GN_SECONDS(1)
#define LONGEST_WAIT GN_SECONDS(60)

size_t gn_host_listen(const struct gn_host *h, struct gn_addr out[2])
{
    size_t len = 0;
    if (gn_uv_udp_bound(h->udp, &out[len], GN_ADDR_V4) == GN_OK)
        len++;
    if (gn_uv_udp_bound(h->udp, &out[len], GN_ADDR_V6) == GN_OK)
        len++;
    return len;
}

/* What is open now is what we want to listen on from now on. */
static void host_listen_keep(struct gn_host *h)
{
    h->wanted_len = gn_host_listen(h, h->wanted);
    gn_backoff_init(&h->reopen_wait, FIRST_WAIT, LONGEST_WAIT);
}

uint64_t gn_host_network_changes(const struct gn_host *h)
{
    return h->network_changes;
}

static void announce_network_change(struct gn_host *h)
{
    h->network_changes++;
    gn_seal_network_changed(h->seal, host_now());
    host_share_self(h);
    struct gn_input in = {.type = GN_IN_NET_CHANGED};
    host_input(h, &in);
    host_run(h);
}

static void on_reopen(uv_timer_t *timer);

/* Another program may have the port, or the address may have gone: it can come back without a word to us. */
static void schedule_reopen(struct gn_host *h)
{
    (void)uv_timer_start(&h->reopen, on_reopen, gn_backoff_next(&h->reopen_wait, &h->rng) / 1000 + 100, 0);
}

static void on_reopen(uv_timer_t *timer)
{
    struct gn_host *h = timer->data;
    struct gn_addr bound;
    size_t missing = 0, opened = 0;
    for (size_t i = 0; i < h->wanted_len; i++) {
        if (gn_uv_udp_bound(h->udp, &bound, h->wanted[i].family) == GN_OK)
            continue;
        if (gn_uv_udp_open(h->udp, &h->wanted[i]) == GN_OK)
            opened++;
        else
            missing++;
    }
    if (missing > 0)
        schedule_reopen(h);
    if (opened > 0)
        announce_network_change(h);
}

void gn_host_network_changed(struct gn_host *h)
{
    size_t missing = 0;
    gn_nat_type_reset(&h->nat_type);
    for (size_t i = 0; i < h->wanted_len; i++)
        missing += gn_uv_udp_open(h->udp, &h->wanted[i]) != GN_OK; /* which says why */
    gn_backoff_reset(&h->reopen_wait);
    if (missing > 0)
        schedule_reopen(h);
    else
        (void)uv_timer_stop(&h->reopen);
    announce_network_change(h);
}

/* ---- Operations: commands wait for the step, their events go to the caller ---- */

static void on_idle(uv_idle_t *idle)
{
    (void)uv_idle_stop(idle);
    host_run(idle->data);
}

/* The same, when the caller and the others of this turn of the loop are done. */
static void host_run_soon(struct gn_host *h)
{
    if (!h->closing)
        (void)uv_idle_start(&h->idle, on_idle);
}

/* A command that has begun, or never will. */
static void host_free_command(struct gn_host *h, struct gn_host_command_entry *e)
{
    gn_alloc_free(h->config.alloc, e->record);
    gn_alloc_free(h->config.alloc, e);
}

/* The caller hears the event; after DONE the operation is forgotten. */
static void host_tell_op(struct gn_host *h, const struct gn_op_event *event)
{
    struct gn_host_op *op = gn_map_get(&h->ops, &event->op);
    if (!op)
        return;
    struct gn_host_op told = *op;
    if (event->type == GN_OPEV_DONE)
        (void)gn_map_remove(&h->ops, &event->op);
    if (h->watcher)
        h->watcher->on_event(h->watcher->data, told.type, event);
    if (told.fn && (told.hops || event->type != GN_OPEV_HOP))
        told.fn(told.data, event);
}

void gn_host_watch(struct gn_host *h, const struct gn_host_watcher *watcher)
{
    h->watcher = watcher;
}

/* Gives the waiting commands to the overlay. */
static void host_run_commands(struct gn_host *h)
{
    struct gn_host_command_entry *e = h->commands;
    h->commands = NULL;
    h->commands_end = &h->commands;
    while (e) {
        struct gn_host_command_entry *next = e->next;
        struct gn_input in = {.type = GN_IN_COMMAND, .u.command = e->command};
        if (h->watcher && h->watcher->on_command(h->watcher->data, &e->command))
            in.u.command.flags |= GN_CMDF_EXPLAIN;
        gn_op_id op = e->command.op;
        enum gn_err err = host_step(h, &in);
        if (err)
            host_tell_op(h, &(struct gn_op_event){.op = op, .type = GN_OPEV_DONE, .err = err});
        host_free_command(h, e);
        e = next;
    }
}

/* A command and its record, copied. NULL: no memory. */
static struct gn_host_command_entry *command_new(struct gn_host *h, const struct gn_command *command)
{
    struct gn_host_command_entry *e = gn_alloc_zeroed(h->config.alloc, 1, sizeof *e);
    if (!e)
        return NULL;
    e->command = *command;
    if (command->record.len == 0)
        return e;
    e->record = gn_alloc_zeroed(h->config.alloc, 1, command->record.len);
    if (!e->record) {
        gn_alloc_free(h->config.alloc, e);
        return NULL;
    }
    memcpy(e->record, command->record.data, command->record.len);
    e->command.record.data = e->record;
    return e;
}

enum gn_err gn_host_command(struct gn_host *h, gn_op_id *op, const struct gn_command *command, gn_host_op_fn fn,
                            void *data)
{
    *op = 0;
    if (h->closing)
        return GN_E_CLOSED;
    struct gn_host_command_entry *e = command_new(h, command);
    if (!e)
        return GN_E_NO_MEMORY;
    if (++h->next_op == 0)
        h->next_op = 1;
    e->command.op = h->next_op;
    e->command.flags |= GN_CMDF_STRETCH;
    const struct gn_host_op asker = {
        .fn = fn, .data = data, .type = command->type, .hops = (command->flags & GN_CMDF_EXPLAIN) != 0};
    enum gn_err err = gn_map_set(&h->ops, &e->command.op, &asker);
    if (err) {
        host_free_command(h, e);
        return err;
    }
    *op = e->command.op;
    *h->commands_end = e;
    h->commands_end = &e->next;
    host_run_soon(h);
    return GN_OK;
}

void gn_host_cancel(struct gn_host *h, gn_op_id op)
{
    struct gn_input in = {.type = GN_IN_CANCEL, .u.cancel = op};
    if (h->closing)
        return;
    host_run_commands(h); /* it may still wait to begin */
    host_input(h, &in);
    host_run_soon(h);
}

/* All operations end as cancelled: a caller must not wait for ever. */
static void host_cancel_ops(struct gn_host *h)
{
    const void *key = NULL;
    void *value = NULL;
    for (uint32_t cursor = 0; gn_map_next(&h->ops, &cursor, &key, &value);) {
        gn_op_id op = 0;
        memcpy(&op, key, sizeof op);
        host_tell_op(h, &(struct gn_op_event){.op = op, .type = GN_OPEV_DONE, .err = GN_E_CANCELLED});
    }
}

/* ---- The ring of queries that wait for our answer ---- */

static struct gn_host_reply *slot_of(struct gn_host *h, uint64_t token)
{
    for (uint32_t i = 0; i < h->replies_cap; i++)
        if (h->replies[i].token == token)
            return &h->replies[i];
    return NULL;
}

/* Doubles the ring when the slot that would be overwritten is still young. */
static struct gn_host_reply *slot_new(struct gn_host *h, gn_time_us now)
{
    for (uint32_t i = 0; i < h->replies_cap; i++) {
        struct gn_host_reply *r = &h->replies[(h->replies_next + i) % h->replies_cap];
        if (r->token == 0) {
            h->replies_next = (h->replies_next + i + 1) % h->replies_cap;
            return r;
        }
    }
    struct gn_host_reply *oldest = h->replies_cap ? &h->replies[h->replies_next] : NULL;
    bool young = !oldest || gn_time_sub(now, oldest->since) < GN_HOST_REPLY_AGE;
    if (young && h->replies_cap < GN_HOST_REPLIES_MAX) {
        uint32_t cap = h->replies_cap ? h->replies_cap * 2 : GN_HOST_REPLIES_MIN;
        struct gn_host_reply *grown = gn_alloc_resize(h->config.alloc, h->replies, cap * sizeof *grown);
        if (grown) {
            memset(grown + h->replies_cap, 0, (cap - h->replies_cap) * sizeof *grown);
            h->replies_next = h->replies_cap + 1;
            h->replies = grown;
            h->replies_cap = cap;
            return &grown[h->replies_next - 1];
        }
    }
    if (oldest)
        h->replies_next = (h->replies_next + 1) % h->replies_cap;
    return oldest;
}

/* The ring. Token 0: no memory. */
static uint64_t host_reply_keep(struct gn_host *h, const struct gn_seal_reply_key *key, struct gn_link_query *stream)
{
    gn_time_us now = host_now();
    struct gn_host_reply *r = slot_new(h, now);
    if (!r)
        return 0;
    *r = (struct gn_host_reply){.token = ++h->reply_token, .since = now, .stream = stream};
    if (key)
        r->key = *key;
    return r->token;
}

/* Takes it out. False: forgotten. */
static bool host_reply_take(struct gn_host *h, struct gn_host_reply *out, uint64_t token)
{
    struct gn_host_reply *r = token ? slot_of(h, token) : NULL;
    if (!r)
        return false;
    *out = *r;
    memset(r, 0, sizeof *r);
    return true;
}

/* The stream is gone: there is no peer to answer. */
static void host_reply_forget(struct gn_host *h, const struct gn_link_query *stream)
{
    for (uint32_t i = 0; i < h->replies_cap; i++)
        if (h->replies[i].stream == stream)
            memset(&h->replies[i], 0, sizeof h->replies[i]);
}

/* ---- Overlay queries that came by stream, and answers to ours: inputs of the overlay ---- */

static enum gn_err on_asked(void *owner, struct gn_link_query *q, const struct gn_contact *peer, struct gn_slice body)
{
    struct gn_host *h = owner;
    uint64_t token = host_reply_keep(h, NULL, q);
    if (token == 0)
        return GN_E_NO_MEMORY;
    struct gn_input in = {.type = GN_IN_QUERY};
    in.u.query = (struct gn_input_query){.reply_to = token,
                                         .via = GN_VIA_STREAM,
                                         .addr = peer->addr,
                                         .addr_proved = true,
                                         .reply_max = GN_LINK_QUERY_BODY_MAX,
                                         .body = body};
    memcpy(in.u.query.client_key, peer->id.b, sizeof in.u.query.client_key);
    enum gn_err err = host_input(h, &in);
    host_run(h);
    return err == GN_E_LIMIT ? err : GN_OK; /* the stream ends, and with it the token */
}

static void on_forget(void *owner, struct gn_link_query *q)
{
    host_reply_forget(owner, q);
}

static void on_answered(void *owner, uint64_t txid, const struct gn_contact *peer, struct gn_slice body)
{
    struct gn_host *h = owner;
    struct gn_input in = {.type = GN_IN_REPLY};
    in.u.reply = (struct gn_input_reply){.txid = txid, .from = *peer, .via = GN_VIA_STREAM, .body = body};
    host_input(h, &in);
    host_run(h);
}

static void on_failed(void *owner, uint64_t txid, enum gn_err err)
{
    struct gn_host *h = owner;
    if (h->closing)
        return;
    struct gn_input in = {.type = GN_IN_QUERY_FAILED, .u.failed = {.txid = txid, .err = err}};
    host_input(h, &in);
    host_run(h);
}

static const struct gn_link_queries_ops ops = {
    .asked = on_asked, .forget = on_forget, .answered = on_answered, .failed = on_failed};

/* Overlay queries on QUIC streams. */
static void host_query_start(struct gn_host *h)
{
    gn_link_queries_init(&h->queries, h->links, h->config.alloc, &ops, h);
}

static void host_query_send(struct gn_host *h, uint64_t txid, const struct gn_contact *to, struct gn_slice body)
{
    if (h->links)
        gn_link_queries_send(&h->queries, txid, to, body);
    else
        on_failed(h, txid, GN_E_UNSUPPORTED);
}

/* ---- What others know of us: our addresses, and the contact that the overlay hands out ---- */

size_t gn_host_addrs(const struct gn_host *h, struct gn_addr out[GN_HOST_ADDRS_MAX])
{
    memcpy(out, h->self_addrs, h->self_addrs_len * sizeof *out);
    return h->self_addrs_len;
}

bool gn_host_is_own_ip(const struct gn_host *h, const struct gn_addr *addr)
{
    for (size_t i = 0; i < h->own_len; i++)
        if (gn_addr_same_ip(&h->own[i], addr))
            return true;
    return false;
}

/* ---- What a list of addresses is made of ---- */

struct list {
    struct gn_addr addrs[GN_ADDRS_MAX];
    size_t len;
};

static void add_addr(struct list *l, const struct gn_addr *addr)
{
    if (!gn_addr_is_usable(addr) || l->len == GN_ADDRS_MAX)
        return;
    for (size_t i = 0; i < l->len; i++)
        if (gn_addr_eq(&l->addrs[i], addr))
            return;
    l->addrs[l->len++] = *addr;
}

static bool is_unspecified(const struct gn_addr *a)
{
    static const uint8_t zero[16];
    return memcmp(a->ip, zero, sizeof zero) == 0;
}

/* What interfaces have, with our port. */
static void find_interface_addrs(struct list *l, const struct gn_addr *bound, const struct gn_addrs_entry *entries,
                                 size_t len)
{
    if (!is_unspecified(bound)) {
        add_addr(l, bound);
        return;
    }
    struct gn_addr found[GN_ADDRS_MAX];
    size_t n = gn_addrs_choose(found, GN_ADDRS_MAX / 2U, entries, len, bound->family);
    for (size_t i = 0; i < n; i++) {
        found[i].port = bound->port;
        add_addr(l, &found[i]);
    }
}

/* Adds the proved, observed and interface addresses of a family, unless the owner has announced an address for it. */
static void choose_addrs_to_tell(const struct gn_host *h, struct list *l, const struct list *own, uint8_t family)
{
    for (size_t i = 0; i < h->announced_len; i++)
        if (h->outer[i].family == family)
            return;
    for (size_t i = h->announced_len; i < h->outer_len; i++)
        if (h->outer[i].family == family && gn_overlay_is_proved(h->overlay, &h->outer[i]))
            add_addr(l, &h->outer[i]);
    if (h->observed.family == family)
        add_addr(l, &h->observed);
    for (size_t i = 0; i < own->len; i++)
        add_addr(l, &own->addrs[i]);
}

static bool is_listed(const struct gn_addr *addr, const struct gn_addr *addrs, size_t len)
{
    for (size_t i = 0; i < len; i++)
        if (gn_addr_eq(addr, &addrs[i]))
            return true;
    return false;
}

/* Announced addresses are first. Loopback is handed out only if there is nothing else, or if a socket is bound to it.
 */
static void set_self_addrs(struct gn_host *h, const struct list *candidates, const struct gn_addr *bound,
                           size_t bound_len)
{
    struct gn_addr ordered[GN_HOST_ADDRS_MAX];
    const size_t len =
        gn_addrs_order(ordered, GN_HOST_ADDRS_MAX - h->announced_len, candidates->addrs, candidates->len);
    h->self_addrs_len = gn_addrs_order(h->self_addrs, GN_HOST_ADDRS_MAX, h->outer, h->announced_len);
    for (size_t i = 0; i < len; i++)
        if (!gn_addr_is_loopback(&ordered[i]) || h->self_addrs_len == 0 || gn_addr_is_loopback(&h->self_addrs[0]) ||
            is_listed(&ordered[i], bound, bound_len))
            h->self_addrs[h->self_addrs_len++] = ordered[i];
}

static void find_addrs(struct gn_host *h)
{
    struct gn_addrs_entry entries[GN_ADDRS_MAX];
    size_t entries_len = gn_addrs_read(entries);
    struct list own = {.len = 0}, candidates = {.len = 0};
    struct gn_addr bound[2];
    size_t len = gn_host_listen(h, bound);
    bool on_loopback = len > 0;
    for (size_t i = 0; i < len; i++) {
        struct list found = {.len = 0};
        find_interface_addrs(&found, &bound[i], entries, entries_len);
        choose_addrs_to_tell(h, &candidates, &found, bound[i].family);
        for (size_t j = 0; j < found.len; j++)
            add_addr(&own, &found.addrs[j]);
        on_loopback = on_loopback && gn_addr_is_loopback(&bound[i]);
    }
    set_self_addrs(h, &candidates, bound, len);
    h->own_len = gn_addrs_order(h->own, GN_HOST_ADDRS_MAX, own.addrs, own.len);
    h->is_local = on_loopback || (entries_len > 0 && !gn_addrs_has_way_out(entries, entries_len));
}

/* Finds our addresses anew and tells the overlay. */
static void host_share_self(struct gn_host *h)
{
    struct gn_addr known[GN_HOST_ADDRS_MAX + GN_HOST_OUTER_MAX];
    find_addrs(h);
    memcpy(known, h->own, h->own_len * sizeof known[0]);
    memcpy(known + h->own_len, h->outer, h->outer_len * sizeof known[0]);
    struct gn_input in = {.type = GN_IN_SELF};
    in.u.self = (struct gn_input_self){.addrs = h->self_addrs,
                                       .addrs_len = h->self_addrs_len,
                                       .known = known,
                                       .own_len = h->own_len,
                                       .outer_len = h->outer_len,
                                       .local = h->is_local};
    in.u.self.contact.id = *gn_seal_id(h->seal);
    gn_seal_epoch_key(h->seal, in.u.self.contact.epk);
    if (h->self_addrs_len > 0)
        in.u.self.contact.addr = h->self_addrs[0];
    host_input(h, &in);
}

/* The same, if peers see us elsewhere now, or an address has been proved. */
static void host_check_self(struct gn_host *h)
{
    struct gn_addr observed = gn_overlay_observed(h->overlay);
    uint8_t proved = 0;
    for (size_t i = 0; i < h->outer_len; i++)
        proved = (uint8_t)(proved | (gn_overlay_is_proved(h->overlay, &h->outer[i]) ? 1U << i : 0U));
    if (gn_addr_eq(&observed, &h->observed) && proved == h->proved)
        return;
    h->observed = observed;
    h->proved = proved;
    host_share_self(h);
}

/* ---- Addresses that no interface has ---- */

static size_t outer_index(const struct gn_host *h, const struct gn_addr *addr)
{
    size_t i = 0;
    while (i < h->outer_len && !gn_addr_eq(&h->outer[i], addr))
        i++;
    return i;
}

enum gn_err gn_host_offer_addr(struct gn_host *h, const struct gn_addr *addr)
{
    if (!gn_addr_is_usable(addr) || gn_addr_is_private(addr) || h->is_local)
        return GN_E_INVALID;
    if (outer_index(h, addr) < h->outer_len)
        return GN_OK;
    if (h->outer_len == GN_HOST_OUTER_MAX)
        return GN_E_FULL;
    h->outer[h->outer_len++] = *addr;
    host_share_self(h);
    host_run_soon(h);
    return GN_OK;
}

void gn_host_withdraw_addr(struct gn_host *h, const struct gn_addr *addr)
{
    size_t at = outer_index(h, addr);
    if (at < h->announced_len || at == h->outer_len || h->closing)
        return;
    memmove(&h->outer[at], &h->outer[at + 1], (h->outer_len - at - 1) * sizeof h->outer[0]);
    h->outer_len--;
    h->proved = 0;
    host_share_self(h);
    host_run_soon(h);
}

bool gn_host_is_proved(const struct gn_host *h, const struct gn_addr *addr)
{
    return gn_overlay_is_proved(h->overlay, addr);
}

/* ---- This machine's clock, that of the network, and what becomes of things when the two part ---- */

#define UNSURE GN_MINUTES(10) /* after a start: a clock that was wrong is usually set by then */
#define BACK_S 60             /* further back than that, and what seemed over may not be */
#define AGAIN_WITHIN GN_MINUTES(10)

/* This machine's clock now, whatever peers say. */
static gn_wall_s host_clock(struct gn_host *h, gn_time_us now)
{
    gn_seal_slept(h->seal, gn_time_sub(gn_os_clock_boot(), now));
    return gn_os_clock_wall();
}

void gn_host_time(struct gn_host *h, struct gn_seal_time *out)
{
    gn_time_us now = host_now();
    gn_seal_time(h->seal, out, now, host_clock(h, now));
}

gn_wall_s gn_host_wall(struct gn_host *h)
{
    gn_time_us now = host_now();
    gn_wall_s wall = gn_seal_wall(h->seal, now, host_clock(h, now));
    int64_t lead = (int64_t)wall - (int64_t)(gn_os_clock_boot() / GN_SECONDS(1));
    if (!h->lead_known || lead > h->lead_s)
        h->lead_s = lead;
    h->lead_known = true;
    return wall;
}

gn_wall_s gn_host_wall_past(struct gn_host *h)
{
    struct gn_seal_time time;
    gn_wall_s own = gn_os_clock_wall(), wall = gn_host_wall(h);
    gn_host_time(h, &time);
    if (time.heard == 0 && gn_time_sub(host_now(), h->began) < UNSURE)
        return 0;
    if (time.state == GN_SEAL_TIME_UNKNOWN && time.ahead_s > 0) /* unknown which is right: the slower one */
        own = (uint64_t)time.ahead_s < own ? own - (uint64_t)time.ahead_s : 0;
    return own < wall ? own : wall;
}

/* While the time was too late the overlay took our own records for expired, and publishes them no more. */
static void publish_again(struct gn_host *h)
{
    gn_op_id op = 0;
    int64_t latest = h->lead_s;
    h->lead_known = false;
    (void)gn_host_wall(h);
    if (latest - h->lead_s <= BACK_S)
        return;
    struct gn_command again = {.type = GN_CMD_REPUBLISH, .timeout_us = AGAIN_WITHIN};
    enum gn_err err = gn_host_command(h, &op, &again, NULL, NULL);
    GN_LOG(h->config.log, GN_LOG_INFO, "clock.republish", GN_F_I64("back_s", latest - h->lead_s), GN_F_ERR("err", err));
}

/* What the seal has to do now. */
static void host_run_seal(struct gn_host *h)
{
    uint8_t before[32], after[32];
    gn_time_us now = host_now();
    gn_seal_epoch_key(h->seal, before);
    gn_seal_timer(h->seal, now, host_clock(h, now));
    gn_seal_epoch_key(h->seal, after);
    if (memcmp(before, after, sizeof before) != 0)
        host_share_self(h);
    publish_again(h);
}

void gn_host_clock_changed(struct gn_host *h)
{
    host_run_seal(h);
    host_run(h);
}

/* ---- Dial-backs for others, from a port that no node knows; and the addresses that we have written to. A firewall
 * lets in a peer that was sent something: most of them only from that very address and port. So a dial-back that shall
 * prove anything comes from a second port, and nothing else does. It is opened for the first one ---- */

static void stranger_on_packet(void *owner, const struct gn_udp_packet *packet)
{
    struct gn_host *h = owner;
    host_receive(h, h->stranger, packet);
}

static void stranger_open_port(struct gn_host *h)
{
    struct gn_uv_udp_config config = {.pool = h->config.pool,
                                      .alloc = h->config.alloc,
                                      .log = h->config.log,
                                      .receive = stranger_on_packet,
                                      .owner = h};
    if (gn_uv_udp_new(&h->stranger, &config) != GN_OK)
        return;
    for (size_t i = 0; i < h->wanted_len; i++) {
        struct gn_addr any = h->wanted[i];
        any.port = 0;
        if (gn_uv_udp_open(h->stranger, &any) != GN_OK)
            continue; /* it says why; our own port must do then */
    }
}

/* The port for dial-backs to this family; our own one when there is none. */
static struct gn_uv_udp *host_stranger(struct gn_host *h, uint8_t family)
{
    struct gn_addr bound;
    if (!h->stranger)
        stranger_open_port(h);
    return h->stranger && gn_uv_udp_bound(h->stranger, &bound, family) == GN_OK ? h->stranger : h->udp;
}

void gn_host_note_sent(struct gn_host *h, const struct gn_addr *addr)
{
    if (gn_addr_same_ip(addr, &h->met_last)) /* a train of packets */
        return;
    h->met_last = *addr;
    gn_recent_sends_note(&h->met, addr, host_now());
}

/* ---- What node/traversal needs of the host: probes, packets that came through a relay, the port ---- */

#define PROBE_WAITS GN_SECONDS(8)

void gn_host_set_paths(struct gn_host *h, const struct gn_host_paths *paths)
{
    h->paths = paths;
}

static void send_probe(struct gn_host *h, struct gn_uv_udp *udp, uint64_t cookie, const struct gn_contact *to)
{
    uint8_t body[64], packet[GN_SEAL_DATAGRAM_MAX];
    size_t body_len = 0, len = 0;
    const gn_time_us now = host_now();
    const struct gn_msg_query ping = {.txid = cookie, .method = GN_MSG_PING};

    if (h->closing || gn_msg_query_encode(body, &body_len, sizeof body, &ping))
        return;
    const struct gn_seal_request request = {.cookie = cookie,
                                            .to = to,
                                            .body = gn_slice_of(body, body_len),
                                            .brief = true,
                                            .expires_at = gn_time_add(now, PROBE_WAITS)};
    if (gn_seal_query(h->seal, packet, &len, &request, now))
        return;
    gn_host_note_sent(h, &to->addr);
    (void)gn_uv_udp_send_one(udp, &to->addr, NULL, packet, len);
}

void gn_host_probe(struct gn_host *h, uint64_t cookie, const struct gn_contact *to)
{
    send_probe(h, h->udp, cookie, to);
}

void gn_host_probe_aside(struct gn_host *h, uint64_t cookie, const struct gn_contact *to)
{
    if (!h->closing)
        send_probe(h, host_stranger(h, to->addr.family), cookie, to);
}

void gn_host_deliver(struct gn_host *h, const struct gn_udp_packet *packet)
{
    if (h->links && !h->closing)
        gn_uv_links_receive(h->uv_links, packet);
}

void gn_host_set_stun_client(struct gn_host *h, void (*receive)(void *owner, const struct gn_udp_packet *packet),
                             void *owner)
{
    h->stun_answered = receive;
    h->stun_owner = owner;
}

void gn_host_set_nat_mapping(struct gn_host *h, enum gn_nat_mapping mapping, const struct gn_addr *seen)
{
    gn_nat_type_set(&h->nat_type, mapping, seen, host_now());
}

const struct gn_nat_type *gn_host_nat_type(const struct gn_host *h)
{
    return &h->nat_type;
}

bool gn_host_is_local(const struct gn_host *h)
{
    return h->is_local;
}

struct gn_uv_udp *gn_host_udp(const struct gn_host *h)
{
    return h->udp;
}

/* A train of QUIC to a relayed address; `host` is the host. */
static bool host_relay_train(void *host, struct gn_udp_train *train, uint8_t *buf)
{
    const struct gn_host *h = host;

    return h->paths && h->paths->relay(h->paths->data, train, buf);
}

static gn_time_us host_now(void)
{
    return gn_os_clock_now();
}

/* ---- Inputs ---------------------------------------------------------------------------------------------------- */

/* The overlay hears it, now, and so does the journal. Gives the error of the step. */
static enum gn_err host_step(struct gn_host *h, struct gn_input *in)
{
    in->now = host_now();
    in->wall = gn_host_wall(h);
    gn_host_journal_input(h->config.journal, in);
    return gn_overlay_step(h->overlay, h->outbox, in);
}

/* The same, and a fatal error is logged: most cannot do anything about one. host_run carries out the effects. */
static enum gn_err host_input(struct gn_host *h, struct gn_input *in)
{
    enum gn_err err = host_step(h, in);
    if (err && gn_err_class(err) == GN_ERR_CLASS_FATAL)
        GN_LOG(h->config.log, GN_LOG_ERROR, "overlay.step.failed", GN_F_ERR("err", err));
    return err;
}

static void input_query(struct gn_host *h, const struct gn_seal_event *ev)
{
    uint64_t token = host_reply_keep(h, &ev->reply_key, NULL);
    if (token == 0)
        return; /* no memory: the asker will try again */
    struct gn_input in = {.type = GN_IN_QUERY};
    in.u.query = (struct gn_input_query){.reply_to = token,
                                         .via = GN_VIA_DATAGRAM,
                                         .addr = ev->addr,
                                         .addr_proved = ev->addr_proved,
                                         .is_acquainted = gn_recent_sends_lately(&h->met, &ev->addr, host_now()),
                                         .has_self = ev->has_self,
                                         .self = ev->self,
                                         .reply_max = ev->reply_body_max,
                                         .body = ev->body};
    memcpy(in.u.query.client_key, ev->client_key, sizeof in.u.query.client_key);
    struct gn_host_reply none;
    if (host_input(h, &in) == GN_E_LIMIT) /* no answer will come; others wait for theirs */
        (void)host_reply_take(h, &none, token);
}

static void receive_sealed(struct gn_host *h, struct gn_uv_udp *by, const struct gn_udp_packet *packet)
{
    struct gn_seal_event ev;
    gn_time_us now = host_now();
    gn_seal_receive(h->seal, &ev, &packet->remote, gn_slice_of(packet->data, packet->len), now, host_clock(h, now));
    switch (ev.type) {
    case GN_SEAL_NOTHING:
        return;
    case GN_SEAL_SEND:
        (void)gn_uv_udp_send_one(by, &ev.addr, NULL, ev.packet.data, ev.packet.len);
        return;
    case GN_SEAL_QUERY:
        input_query(h, &ev);
        break;
    case GN_SEAL_REPLY: {
        if (by == h->udp)
            gn_nat_type_hear(&h->nat_type, &ev.from.addr, &ev.observed, now);
        if (h->paths && h->paths->answered(h->paths->data, ev.cookie, &ev.from))
            return;
        struct gn_input in = {.type = GN_IN_REPLY};
        in.u.reply = (struct gn_input_reply){
            .txid = ev.cookie, .from = ev.from, .observed = ev.observed, .via = GN_VIA_DATAGRAM, .body = ev.body};
        host_input(h, &in);
        break;
    }
    }
    host_run(h);
}

static void answer_stun(struct gn_host *h, const struct gn_udp_packet *packet)
{
    uint8_t answer[GN_STUN_ANSWER_MAX];
    size_t len = gn_stun_server_answer(&h->stun, answer, packet->data, packet->len, &packet->remote, host_now());
    if (len > 0)
        (void)gn_uv_udp_send_one(h->udp, &packet->remote, NULL, answer, len);
}

/* A datagram that came to this port of ours. */
static void host_receive(struct gn_host *h, struct gn_uv_udp *by, const struct gn_udp_packet *packet)
{
    if (h->closing)
        return;
    enum gn_demux_kind kind = gn_demux_count(&h->demux, packet->data, packet->len);
    if (kind == GN_DEMUX_SEALED) {
        receive_sealed(h, by, packet);
    } else if (kind == GN_DEMUX_QUIC && h->links && by == h->udp) {
        gn_host_note_sent(h, &packet->remote);
        gn_uv_links_receive(h->uv_links, packet);
    } else if (kind == GN_DEMUX_STUN && gn_stun_is_answer(packet->data)) {
        if (h->stun_answered)
            h->stun_answered(h->stun_owner, packet);
    } else if (kind == GN_DEMUX_STUN && h->config.stun && by == h->udp) {
        gn_host_note_sent(h, &packet->remote);
        answer_stun(h, packet);
    } else if (kind != GN_DEMUX_DROP && kind != GN_DEMUX_QUIC && h->paths && by == h->udp) {
        h->paths->receive(h->paths->data, kind, packet);
    }
}

static void on_packet(void *owner, const struct gn_udp_packet *packet)
{
    struct gn_host *h = owner;
    host_receive(h, h->udp, packet);
}

static void on_received(void *owner)
{
    struct gn_host *h = owner;
    if (h->closing)
        return;
    if (h->links)
        gn_links_pump(h->links);
    host_run(h);
}

static void on_writable(void *owner)
{
    struct gn_host *h = owner;
    if (h->links && !h->closing)
        gn_links_pump(h->links);
}

/* ---- Effects --------------------------------------------------------------------------------------------------- */

static void send_query(struct gn_host *h, const struct gn_effect *fx)
{
    uint8_t packet[GN_SEAL_DATAGRAM_MAX];
    size_t len = 0;
    uint64_t txid = fx->u.query.txid;
    if (fx->u.query.via == GN_VIA_STREAM) {
        host_query_send(h, txid, &fx->u.query.to, fx->u.query.body);
        return;
    }
    gn_time_us now = host_now();
    /* Joining can take two round trips, and their length is not known yet. */
    const gn_time_us reply_wait = gn_overlay_stretch(h->overlay, GN_SECONDS(fx->u.query.why == GN_WHY_JOIN ? 10 : 4));
    struct gn_seal_request request = {.cookie = txid,
                                      .to = &fx->u.query.to,
                                      .body = fx->u.query.body,
                                      .introduce = fx->u.query.introduce,
                                      .brief = fx->u.query.brief,
                                      .expires_at = gn_time_add(now, reply_wait)};
    enum gn_err err = gn_seal_query(h->seal, packet, &len, &request, now);
    const struct gn_addr *to = &fx->u.query.to.addr;
    if (!err)
        err =
            gn_uv_udp_send_one(fx->u.query.is_dial_back ? host_stranger(h, to->family) : h->udp, to, NULL, packet, len);
    if (err) {
        struct gn_input in = {.type = GN_IN_QUERY_FAILED, .u.failed = {.txid = txid, .err = err}};
        host_input(h, &in);
    }
}

static void send_reply(struct gn_host *h, uint64_t token, struct gn_slice body)
{
    struct gn_host_reply reply;
    uint8_t packet[GN_SEAL_DATAGRAM_MAX];
    size_t len = 0;
    if (!host_reply_take(h, &reply, token))
        return; /* too late: the slot went to a newer query, or its stream ended */
    if (reply.stream) {
        gn_link_query_answer(reply.stream, body);
        return;
    }
    if (gn_seal_reply(h->seal, packet, &len, &reply.key, body, host_now()) == GN_OK)
        (void)gn_uv_udp_send_one(h->udp, &reply.key.addr, NULL, packet, len);
}

/* A key agreement takes as long as the other end's whole answer: what is ready leaves before the next one. */
static void flush_after_agreement(struct gn_host *h)
{
    uint64_t agreements = gn_seal_counters(h->seal)->dh_done;
    if (agreements != h->agreements)
        gn_uv_udp_flush(h->udp);
    h->agreements = agreements;
}

static void run_effect(struct gn_host *h, const struct gn_effect *fx)
{
    switch (fx->type) {
    case GN_FX_QUERY:
        send_query(h, fx);
        flush_after_agreement(h);
        return;
    case GN_FX_REPLY:
        send_reply(h, fx->u.reply.reply_to, fx->u.reply.body);
        flush_after_agreement(h);
        return;
    case GN_FX_STORE:
        gn_host_store_request(h->store, &fx->u.store);
        return;
    case GN_FX_OP:
        host_tell_op(h, &fx->u.op);
        return;
    }
}

static void run_effects(struct gn_host *h)
{
    /* Carrying out one may add more at the end; the outbox is emptied when all are done. A round has a bound, so that a
     * mistake cannot hold the loop. */
    for (size_t i = 0; i < gn_outbox_len(h->outbox); i++) {
        struct gn_effect fx = *gn_outbox_at(h->outbox, i);
        run_effect(h, &fx);
    }
    gn_outbox_clear(h->outbox);
}

static void set_timer(struct gn_host *h);

/* Carries out all effects, commits what must be, sets the timer. Does nothing when called from within. */
static void host_run(struct gn_host *h)
{
    if (h->stepping || h->closing)
        return;
    h->stepping = true;
    for (unsigned round = 0; round < 64; round++) {
        if (h->commands)
            host_run_commands(h);
        if (gn_outbox_len(h->outbox) > 0)
            run_effects(h);
        else if (!h->commands && (host_now() < gn_host_store_due(h->store) || !gn_host_store_commit(h->store)))
            break;
    }
    h->stepping = false;
    h->hour = gn_seal_hour(h->seal);
    host_check_self(h);
    set_timer(h);
}

/* ---- Time ------------------------------------------------------------------------------------------------------ */

static void on_timer(uv_timer_t *timer)
{
    struct gn_host *h = timer->data;
    h->timer_due = GN_TIME_NEVER;
    h->met_last.family = GN_ADDR_NONE; /* peers that are still written to are noted again */
    if (gn_seal_deadline(h->seal) <= host_now())
        host_run_seal(h);
    struct gn_input in = {.type = GN_IN_TIMER};
    host_input(h, &in);
    host_run(h);
}

static void set_timer(struct gn_host *h)
{
    gn_time_us due = gn_time_min(gn_overlay_deadline(h->overlay), gn_seal_deadline(h->seal));
    due = gn_time_min(due, gn_host_store_due(h->store));
    if (due == h->timer_due)
        return;
    h->timer_due = due;
    if (due == GN_TIME_NEVER) {
        (void)uv_timer_stop(&h->timer);
        return;
    }
    gn_time_us wait = gn_time_sub(due, host_now());
    uv_update_time(h->config.loop);
    (void)uv_timer_start(&h->timer, on_timer, (wait + 999) / 1000, 0);
}

void gn_host_flush(struct gn_host *h)
{
    if (gn_host_store_commit(h->store))
        host_run_soon(h); /* what follows may open the next batch: not before the caller has had its own */
}

/* ---- Looking in ------------------------------------------------------------------------------------------------ */

const struct gn_id *gn_host_id(const struct gn_host *h)
{
    return gn_seal_id(h->seal);
}

bool gn_host_table_addr(const struct gn_host *h, struct gn_addr *out, const struct gn_id *peer)
{
    const struct gn_contact *contacts[BUCKET_CONTACTS_MAX];
    const unsigned buckets = gn_overlay_buckets_len(h->overlay), common = gn_id_common_bits(gn_host_id(h), peer);
    size_t waiting = 0, len = 0;

    if (buckets > 0)
        len = gn_overlay_contacts(h->overlay, common < buckets ? common : buckets - 1, contacts, BUCKET_CONTACTS_MAX,
                                  &waiting);
    for (size_t i = 0; i < len && i < BUCKET_CONTACTS_MAX; i++)
        if (gn_id_eq(&contacts[i]->id, peer)) {
            *out = contacts[i]->addr;
            return true;
        }
    return false;
}

struct gn_overlay *gn_host_overlay(struct gn_host *h)
{
    return h->overlay;
}

struct gn_links *gn_host_links(struct gn_host *h)
{
    return h->links;
}

void gn_host_counters(const struct gn_host *h, struct gn_host_counters *out)
{
    struct gn_host_store_counters store;
    memset(out, 0, sizeof *out);
    gn_uv_udp_counters(h->udp, &out->udp);
    out->demux = h->demux;
    if (h->links)
        gn_links_counters(h->links, &out->quic);
    gn_host_store_counters(h->store, &store);
    out->store_commits = store.commits;
    out->store_errors = store.errors;
    out->store_last_error = store.last_error;
}

const struct gn_seal_counters *gn_host_seal_counters(const struct gn_host *h)
{
    return gn_seal_counters(h->seal);
}

/* ---- Life ------------------------------------------------------------------------------------------------------ */

static enum gn_err open_port(struct gn_host *h, struct gn_addr *failed)
{
    struct gn_uv_udp_config config = {.pool = h->config.pool,
                                      .alloc = h->config.alloc,
                                      .log = h->config.log,
                                      .receive = on_packet,
                                      .received = on_received,
                                      .writable = on_writable,
                                      .owner = h};
    enum gn_err err = gn_uv_udp_new(&h->udp, &config);
    for (size_t i = 0; !err && i < h->config.listen_len; i++) {
        err = gn_uv_udp_open(h->udp, &h->config.listen[i]);
        if (err && failed)
            *failed = h->config.listen[i];
    }
    h->config.listen = NULL; /* only borrowed */
    if (!err)
        host_listen_keep(h);
    return err;
}

static bool on_wants_self(void *owner, const struct gn_contact *self, struct gn_slice body)
{
    const struct gn_host *h = owner;
    return !h->overlay || gn_overlay_wants_sender(h->overlay, self, body);
}

static enum gn_err make_seal(struct gn_host *h)
{
    struct gn_seal_config config = {.alloc = h->config.alloc,
                                    .log = h->config.log,
                                    .epoch = h->config.epoch,
                                    .clock = true,
                                    .hidden = h->config.hidden};
    memcpy(config.identity_seed, h->config.identity_seed, sizeof config.identity_seed);
    memcpy(config.net_id, h->config.net_id, sizeof config.net_id);
    gn_rng_bytes(&h->rng, config.rng_seed, sizeof config.rng_seed);
    enum gn_err err = gn_seal_new(&h->seal, &config, host_now(), gn_os_clock_wall());
    sodium_memzero(&config, sizeof config);
    if (!err)
        gn_seal_set_wants(h->seal, on_wants_self, h);
    return err;
}

static void on_store_answer(void *owner, const struct gn_store_answer *answer)
{
    struct gn_input in = {.type = GN_IN_STORE, .u.store = *answer};
    host_input(owner, &in);
}

static void on_stored(void *owner, const struct gn_store_entry *entry)
{
    const struct gn_host *h = owner;
    if (h->watcher)
        h->watcher->on_stored(h->watcher->data, entry);
}

static gn_wall_s wall_past(void *owner)
{
    return gn_host_wall_past(owner);
}

static enum gn_err make_store(struct gn_host *h)
{
    const struct gn_host_store_config config = {.alloc = h->config.alloc,
                                                .log = h->config.log,
                                                .store = h->config.store,
                                                .answer = on_store_answer,
                                                .stored = on_stored,
                                                .past = wall_past,
                                                .owner = h};
    return gn_host_store_new(&h->store, &config);
}

void gn_host_save_table(struct gn_host *h)
{
    uint8_t *bytes = gn_alloc_zeroed(h->config.alloc, 1, GN_OVERLAY_TABLE_BYTES);
    if (!bytes || h->closing) {
        gn_alloc_free(h->config.alloc, bytes);
        return;
    }
    size_t len = gn_overlay_table(h->overlay, bytes, GN_OVERLAY_TABLE_BYTES);
    const struct gn_store_request request = {.op = GN_STORE_SAVE_TABLE, .data = gn_slice_of(bytes, len)};
    gn_host_store_request(h->store, &request);
    gn_alloc_free(h->config.alloc, bytes);
    host_run(h);
}

/* None: a first start, or nothing was known. */
static void restore_table(struct gn_host *h)
{
    struct gn_input in = {.type = GN_IN_TABLE};
    if (gn_host_store_table(h->store, &in.u.table))
        host_input(h, &in);
}

static enum gn_err make_overlay(struct gn_host *h)
{
    enum gn_err err = gn_outbox_new(&h->outbox, h->config.alloc);
    if (err)
        return err;
    gn_sodium_crypto_identity(&h->identity, h->config.identity_seed);
    gn_sodium_crypto_init(&h->crypto, &h->identity);
    h->env =
        (struct gn_env){.alloc = h->config.alloc, .crypto = &h->crypto, .rng = &h->overlay_rng, .log = h->config.log};
    h->config.overlay.self = *gn_seal_id(h->seal);
    struct gn_journal_item item = {.kind = GN_JOURNAL_HEAD};
    item.u.head = (struct gn_journal_head){.config = h->config.overlay, .now = host_now(), .wall = gn_host_wall(h)};
    gn_rng_bytes(&h->rng, item.u.head.seed, sizeof item.u.head.seed);
    gn_rng_init(&h->overlay_rng, item.u.head.seed);
    gn_host_journal_item(h->config.journal, &item);
    err = gn_overlay_new(&h->overlay, &h->config.overlay, &h->env, item.u.head.now, item.u.head.wall);
    sodium_memzero(&item, sizeof item);
    return err;
}

static size_t list_table_addrs(void *owner, struct gn_addr out[GN_LINKS_VERIFIED_MAX], const struct gn_id *peer)
{
    return gn_host_table_addr(owner, out, peer) ? 1 : 0;
}

static enum gn_err make_links(struct gn_host *h)
{
    if (!h->config.links)
        return GN_OK;
    struct gn_uv_links_config config = {
        .loop = h->config.loop, .udp = h->udp, .relay = host_relay_train, .relay_owner = h};
    config.quic.alloc = h->config.alloc;
    config.quic.log = h->config.log;
    config.quic.conns_max = h->config.connections_max;
    config.quic.cc = h->config.congestion;
    config.quic.budget = h->config.budget;
    h->hour = gn_seal_hour(h->seal);
    config.quic.hour = h->config.hidden ? &h->hour : NULL;
    config.quic.loopback_payload = gn_os_udp_loopback_payload();
    memcpy(config.quic.seed, h->config.identity_seed, sizeof config.quic.seed);
    memcpy(config.quic.net_id, h->config.net_id, sizeof config.quic.net_id);
    gn_rng_bytes(&h->rng, config.quic.rng_seed, sizeof config.quic.rng_seed);
    enum gn_err err = gn_uv_links_new(&h->uv_links, &config);
    sodium_memzero(&config, sizeof config);
    if (err)
        return err;
    h->links = gn_uv_links_links(h->uv_links);
    gn_links_set_directory(h->links, list_table_addrs, h);
    host_query_start(h);
    return GN_OK;
}

static void free_host_parts(struct gn_host *h)
{
    gn_overlay_free(h->overlay);
    gn_outbox_free(h->outbox);
    gn_seal_free(h->seal);
    gn_sodium_crypto_wipe(&h->identity);
    gn_rng_wipe(&h->rng);
    gn_rng_wipe(&h->overlay_rng);
    for (struct gn_host_command_entry *e = h->commands, *next; e; e = next) {
        next = e->next;
        host_free_command(h, e);
    }
    gn_map_fini(&h->ops);
    gn_stun_server_fini(&h->stun);
    if (h->replies) {
        sodium_memzero(h->replies, h->replies_cap * sizeof *h->replies);
        gn_alloc_free(h->config.alloc, h->replies);
    }
    const struct gn_alloc *alloc = h->config.alloc;
    gn_host_store_free(h->store);
    sodium_memzero(h, sizeof *h);
    gn_alloc_free(alloc, h);
}

static void on_part_closed(void *data)
{
    struct gn_host *h = data;
    if (--h->closing_parts > 0)
        return;
    void (*closed)(void *) = h->closed;
    void *closed_data = h->closed_data;
    free_host_parts(h);
    if (closed)
        closed(closed_data);
}

static void on_handle_closed(uv_handle_t *handle)
{
    on_part_closed(handle->data);
}

static void on_links_closed(void *data)
{
    struct gn_host *h = data;
    gn_uv_udp_close(h->udp, on_part_closed, h); /* after its last packets were staged */
}

static void end_journal(struct gn_host *h)
{
    struct gn_journal_item item = {.kind = GN_JOURNAL_END};
    uint8_t *table = h->config.journal ? gn_alloc_zeroed(h->config.alloc, 1, GN_OVERLAY_TABLE_BYTES) : NULL;

    if (table) {
        item.u.table = gn_slice_of(table, gn_overlay_table(h->overlay, table, GN_OVERLAY_TABLE_BYTES));
        gn_host_journal_item(h->config.journal, &item);
    }
    gn_alloc_free(h->config.alloc, table);
}

void gn_host_close(struct gn_host *h, void (*closed)(void *data), void *data)
{
    struct gn_input in = {.type = GN_IN_STOP};
    host_input(h, &in);
    host_run(h);
    while (gn_host_store_commit(h->store))
        gn_outbox_clear(h->outbox);
    h->closing = true;
    host_cancel_ops(h);
    end_journal(h);
    h->closed = closed;
    h->closed_data = data;
    h->closing_parts = h->stranger ? 5 : 4;
    uv_close((uv_handle_t *)&h->timer, on_handle_closed);
    uv_close((uv_handle_t *)&h->reopen, on_handle_closed);
    uv_close((uv_handle_t *)&h->idle, on_handle_closed);
    if (h->stranger)
        gn_uv_udp_close(h->stranger, on_part_closed, h);
    if (h->links)
        gn_uv_links_close(h->uv_links, on_links_closed, h);
    else
        on_links_closed(h);
}

enum gn_err gn_host_new(struct gn_host **out, struct gn_addr *failed, const struct gn_host_config *config)
{
    *out = NULL;
    struct gn_host *h = gn_alloc_zeroed(config->alloc, 1, sizeof *h);
    if (!h)
        return GN_E_NO_MEMORY;
    h->config = *config;
    h->began = host_now();
    for (size_t i = 0; i < config->announce_len && i < 2; i++)
        h->outer[h->outer_len++] = config->announce[i];
    h->announced_len = h->outer_len;
    h->config.announce = NULL; /* only borrowed */
    h->commands_end = &h->commands;
    h->timer_due = GN_TIME_NEVER;
    gn_map_init(&h->ops, config->alloc, sizeof(gn_op_id), sizeof(struct gn_host_op), 4096);
    (void)uv_timer_init(config->loop, &h->timer); /* none can fail */
    (void)uv_timer_init(config->loop, &h->reopen);
    (void)uv_idle_init(config->loop, &h->idle);
    h->timer.data = h;
    h->reopen.data = h;
    h->idle.data = h;
    enum gn_err err = gn_os_random_seed(&h->rng);
    gn_stun_server_init(&h->stun, config->alloc, err ? 0 : gn_rng_u64(&h->rng));
    if (!err)
        err = make_seal(h);
    if (!err)
        err = open_port(h, failed);
    if (!err)
        err = make_store(h);
    if (!err)
        err = make_overlay(h);
    if (!err)
        err = make_links(h);
    sodium_memzero(h->config.identity_seed, sizeof h->config.identity_seed);
    if (err) {
        h->closing = true;
        h->closing_parts = h->udp ? 4 : 3;
        uv_close((uv_handle_t *)&h->timer, on_handle_closed);
        uv_close((uv_handle_t *)&h->reopen, on_handle_closed);
        uv_close((uv_handle_t *)&h->idle, on_handle_closed);
        if (h->udp)
            gn_uv_udp_close(h->udp, on_part_closed, h);
        return err;
    }
    host_share_self(h);
    restore_table(h);
    host_run(h);
    *out = h;
    return GN_OK;
}
