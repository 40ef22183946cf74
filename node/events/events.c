/* node/events/events.c - detects changes in the node's state and sends them to the listeners as events. */
#include "node/events/events.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/hash.h"
#include "base/list.h"
#include "base/map.h"
#include "base/os_clock.h"
#include "node/loop/loop.h"
#include "overlay/msg/record.h"
#include "rpc/api/events.h"

/* Number of samples in the history. At one sample every 5 seconds, they cover one hour. */
#define GN_EVENTS_SAMPLES 720U
#define GN_EVENTS_TIMES 13U /* The number of buckets in the histogram of lookup durations. */

struct gn_events_peer {
    struct gn_api_peer published;
    uint32_t poll; /* Sequence number of the most recent state poll in which this peer was present. */
};

struct gn_events_first_seen {
    gn_time_us since;
    uint64_t sample; /* Sequence number of the most recent history sample in which this peer was present. */
};

struct gn_events_transfer {
    uint64_t have;
    uint64_t rate;
    const char *state; /* The name of the transfer's state. It is a string literal, so the pointer stays valid. */
    uint64_t detail;   /* A hash of the text that explains what the transfer is waiting for. */
    uint32_t providers;
    uint32_t poll;
};

struct gn_events {
    struct gn_events_config config;
    struct gn_list listeners;
    struct gn_group group;
    struct gn_alarm tick;    /* Polls for changes. Runs only while there is a listener. */
    struct gn_alarm sampler; /* Adds a sample to the history. Runs with or without listeners. */
    uv_async_t lines;        /* Signalled from any thread when a log line was added. */
    struct gn_host_watcher watcher;

    struct gn_api_sample samples[GN_EVENTS_SAMPLES]; /* The history, as a ring buffer. */
    uint64_t samples_len;                            /* The total number of samples, including overwritten ones. */
    uint64_t lookups;                                /* The number of finished lookups. */
    uint64_t lookup_times[GN_EVENTS_TIMES];          /* Finished lookups in each histogram bucket. */
    gn_time_us lookup_us;                            /* The total duration of all finished lookups. */
    uint32_t interval_lookups;                       /* Lookups that finished since the last sample. */
    gn_time_us interval_us;                          /* The total duration of the lookups since the last sample. */
    struct gn_map first_seen; /* Maps the id of each peer in the routing table to a struct gn_events_first_seen. */

    /* The remaining fields hold the state that was last published to the listeners. */
    uint32_t poll;           /* Sequence number of the most recent poll of the node's state. */
    struct gn_map peers;     /* Maps a peer id to a struct gn_events_peer. */
    struct gn_map transfers; /* Maps a transfer id to a struct gn_events_transfer. */
    struct gn_api_brief brief;
    const char *reachability;
    struct gn_addr observed;
    /* The relays through which this node is reachable. Unused entries are zero. */
    struct gn_id relays[GN_NAT_CANDIDATES_RELAYS_MAX];
};

static bool has_listeners(const struct gn_events *e);
static void notify_listeners(struct gn_events *e, struct gn_api_event *event);

/* ---- Changes of peers ---- */

static void notify_of_peer(struct gn_events *e, enum gn_api_event_type type, const struct gn_api_peer *peer,
                           bool silent)
{
    if (!silent)
        notify_listeners(e, &(struct gn_api_event){.type = type, .u.peer = *peer});
}

static void compare_peer(struct gn_events *e, const struct gn_api_peer *peer, bool silent)
{
    void *value = NULL;
    enum gn_err err = gn_map_add(&e->peers, &value, &peer->contact.id);
    struct gn_events_peer *known = value;
    if (!known)
        return; /* Memory ran out. A later poll reports this peer. */
    if (!err)
        notify_of_peer(e, GN_API_PEER_ADDED, peer, silent);
    else if (strcmp(known->published.state, peer->state) != 0 || known->published.connected != peer->connected ||
             strcmp(known->published.path, peer->path) != 0)
        notify_of_peer(e, GN_API_PEER_CHANGED, peer, silent);
    known->published = *peer;
    known->poll = e->poll;
}

static void compare_peers(struct gn_events *e, bool silent)
{
    size_t len = 0;
    struct gn_api_peer *peers = e->config.list_peers(e->config.owner, &len);
    if (len > 0 && !peers)
        return;
    for (size_t i = 0; i < len; i++)
        compare_peer(e, &peers[i], silent);
    free(peers);
    void *value = NULL;
    const void *key = NULL;
    for (uint32_t cursor = 0; gn_map_next(&e->peers, &cursor, &key, &value);) {
        const struct gn_events_peer removed = *(const struct gn_events_peer *)value;
        if (removed.poll == e->poll)
            continue;
        (void)gn_map_remove(&e->peers, &removed.published.contact.id);
        notify_of_peer(e, GN_API_PEER_REMOVED, &removed.published, silent);
    }
}

/* ---- Changes of transfers ---- */

struct poll_context {
    struct gn_events *events;
    bool silent;
};

static void compare_transfer(struct gn_events *e, const struct gn_api_transfer *t, bool silent)
{
    void *value = NULL;
    enum gn_err err = gn_map_add(&e->transfers, &value, &t->id);
    struct gn_events_transfer *known = value;
    if (!known)
        return;
    const uint64_t detail = t->detail ? gn_hash_table(t->detail, strlen(t->detail)) : 0;
    bool same = err && known->have == t->have && known->rate == t->rate && known->providers == t->providers &&
                known->detail == detail && strcmp(known->state, t->state) == 0;
    *known = (struct gn_events_transfer){.have = t->have,
                                         .rate = t->rate,
                                         .state = t->state,
                                         .detail = detail,
                                         .providers = t->providers,
                                         .poll = e->poll};
    if (!same && !silent)
        notify_listeners(e, &(struct gn_api_event){.type = GN_API_TRANSFER, .u.transfer = *t});
}

static void on_transfers(struct gn_api_call *call, enum gn_err err, const char *detail, const void *result)
{
    const struct poll_context *l = call->asker;
    const struct gn_api_transfers *transfers = result;
    (void)detail;
    for (size_t i = 0; !err && i < transfers->len; i++)
        compare_transfer(l->events, &transfers->items[i], l->silent);
}

static void compare_transfers(struct gn_events *e, bool silent)
{
    struct poll_context l = {.events = e, .silent = silent};
    struct gn_api_call call = {.finish = on_transfers, .asker = &l};
    e->config.transfers(e->config.owner, &call); /* This operation finishes `call` before it returns. */
    const void *key = NULL;
    void *value = NULL;
    for (uint32_t cursor = 0; gn_map_next(&e->transfers, &cursor, &key, &value);) {
        const struct gn_events_transfer *t = value;
        uint64_t id = 0;
        memcpy(&id, key, sizeof id);
        if (t->poll != e->poll)
            (void)gn_map_remove(&e->transfers, &id); /* The files service no longer lists this transfer. */
    }
}

/* ---- Changes of the node's status and reachability ---- */

static void on_info(struct gn_api_call *call, enum gn_err err, const char *detail, const void *result)
{
    struct gn_api_brief *out = call->asker;
    const struct gn_api_node *n = result;
    (void)detail;
    if (err)
        return;
    *out = (struct gn_api_brief){.ready = n->ready,
                                 .peers = n->peers,
                                 .network_size = n->network_size,
                                 .connections = n->connections,
                                 .records = n->records,
                                 .record_bytes = n->record_bytes,
                                 .files = n->files};
}

static bool is_same_brief(const struct gn_api_brief *a, const struct gn_api_brief *b)
{
    return a->ready == b->ready && a->peers == b->peers && a->network_size == b->network_size &&
           a->connections == b->connections && a->records == b->records && a->record_bytes == b->record_bytes &&
           a->files == b->files;
}

static void compare_node(struct gn_events *e, bool silent)
{
    struct gn_api_brief brief = e->brief;
    struct gn_api_call call = {.finish = on_info, .asker = &brief};
    e->config.node_info(e->config.owner, &call);
    if (!silent && !is_same_brief(&brief, &e->brief))
        notify_listeners(e, &(struct gn_api_event){.type = GN_API_NODE_CHANGED, .u.node = brief});
    e->brief = brief;
}

static void compare_network(struct gn_events *e, bool silent)
{
    const char *reachability = e->config.reachability(e->config.owner);
    struct gn_addr observed = gn_overlay_observed(gn_host_overlay(e->config.host));
    struct gn_id relays[GN_NAT_CANDIDATES_RELAYS_MAX] = {0};
    struct gn_traversal_status reach;
    gn_traversal_status(e->config.traversal, &reach);
    for (size_t i = 0; i < reach.relays_len; i++)
        relays[i] = reach.relays[i].id;
    bool same = e->reachability && strcmp(reachability, e->reachability) == 0 && gn_addr_eq(&observed, &e->observed) &&
                memcmp(relays, e->relays, sizeof relays) == 0;
    e->reachability = reachability;
    e->observed = observed;
    memcpy(e->relays, relays, sizeof relays);
    if (same || silent)
        return;
    const struct gn_api_network network = {.reachability = reachability,
                                           .external = &observed,
                                           .external_len = observed.family != GN_ADDR_NONE,
                                           .relays = reach.relays,
                                           .relays_len = reach.relays_len};
    notify_listeners(e, &(struct gn_api_event){.type = GN_API_NETWORK, .u.network = network});
}

/* Polls the node's state and publishes the differences from the previous poll. If `silent` is set, only records the
 * state as the baseline for the first listener. */
static void compare_state(struct gn_events *e, bool silent)
{
    e->poll++;
    compare_peers(e, silent);
    compare_transfers(e, silent);
    compare_node(e, silent);
    compare_network(e, silent);
}

static void forget_state(struct gn_events *e)
{
    gn_map_fini(&e->peers);
    gn_map_fini(&e->transfers);
    e->reachability = NULL;
}

/* ---- History --------------------------------------------------------------------------------------------------- */

static int compare_times(const void *a, const void *b)
{
    gn_time_us x = *(const gn_time_us *)a, y = *(const gn_time_us *)b;
    return (x > y) - (x < y);
}

static struct gn_events_first_seen *note_peer(struct gn_events *e, const struct gn_id *peer, gn_time_us now)
{
    void *value = NULL;
    if (gn_map_add(&e->first_seen, &value, peer) == GN_OK)
        ((struct gn_events_first_seen *)value)->since = now;
    if (value)
        ((struct gn_events_first_seen *)value)->sample = e->samples_len;
    return value;
}

gn_time_us gn_events_known_for(struct gn_events *e, const struct gn_id *peer, gn_time_us now)
{
    const struct gn_events_first_seen *first_seen = e ? note_peer(e, peer, now) : NULL;
    return first_seen ? gn_time_sub(now, first_seen->since) : 0;
}

/* Records when each peer first appeared in the routing table, and forgets the peers that have left the table. */
static void note_peers(struct gn_events *e, const struct gn_peer_info *peers, size_t len)
{
    const gn_time_us now = gn_os_clock_now();
    const void *key = NULL;
    void *value = NULL;
    for (size_t i = 0; i < len; i++)
        (void)note_peer(e, &peers[i].contact.id, now);
    for (uint32_t cursor = 0; gn_map_next(&e->first_seen, &cursor, &key, &value);)
        if (((const struct gn_events_first_seen *)value)->sample != e->samples_len)
            (void)gn_map_remove(&e->first_seen, key);
}

/* Returns the median round-trip time of the peers, or 0 if none has been measured. */
static gn_time_us median_rtt(const struct gn_peer_info *peers, size_t len)
{
    size_t known = 0;
    gn_time_us *rtts = peers ? calloc(len, sizeof *rtts) : NULL;
    for (size_t i = 0; rtts && i < len; i++)
        if (peers[i].srtt_us > 0 && !peers[i].replacement)
            rtts[known++] = peers[i].srtt_us;
    if (known > 0)
        qsort(rtts, known, sizeof *rtts, compare_times);
    gn_time_us median = known > 0 ? rtts[known / 2] : 0;
    free(rtts);
    return median;
}

/* Fills `out` with the next sample of the history. */
static void events_take_sample(struct gn_events *e, struct gn_api_sample *out)
{
    struct gn_host_counters counters;
    size_t len = 0;
    struct gn_peer_info *peers = e->config.table_peers(e->config.owner, &len);
    gn_host_counters(e->config.host, &counters);
    if (peers || len == 0)
        note_peers(e, peers, len);
    *out = (struct gn_api_sample){
        .at = gn_os_clock_wall(),
        .bytes_in = counters.udp.bytes_in,
        .bytes_out = counters.udp.bytes_out,
        .lookups = e->lookups,
        .lookup_us = e->interval_lookups ? e->interval_us / e->interval_lookups : 0,
        .rtt_us = median_rtt(peers, peers ? len : 0),
        .peers = (uint32_t)gn_overlay_peers_len(gn_host_overlay(e->config.host)),
    };
    free(peers);
    e->interval_lookups = 0;
    e->interval_us = 0;
}

/* ---- Lookups and stored records, as the host reports them ---- */

/* Returns the API's name for a kind of lookup, or NULL if the command is not a lookup. */
static const char *kind_of(enum gn_command_type type)
{
    switch (type) {
    case GN_CMD_FIND:
        return "find";
    case GN_CMD_GET:
        return "get";
    case GN_CMD_PUT:
        return "put";
    case GN_CMD_GET_PROVIDERS:
        return "providers";
    case GN_CMD_PROVIDE:
        return "provide";
    case GN_CMD_BOOTSTRAP:
        return "bootstrap";
    case GN_CMD_PING:
    case GN_CMD_UNPROVIDE:
    case GN_CMD_REPUBLISH:
    case GN_CMD_FORGET:
        break;
    }
    return NULL;
}

static bool on_command(void *data, const struct gn_command *command)
{
    struct gn_events *e = data;
    struct gn_api_lookup lookup = {.id = command->op, .kind = kind_of(command->type), .target = command->target};
    struct gn_record record;
    if (!lookup.kind || !has_listeners(e))
        return false;
    if (command->type == GN_CMD_PUT && gn_record_decode(&record, command->record, e->config.crypto) == GN_OK)
        lookup.target = record.target;
    if (command->type == GN_CMD_BOOTSTRAP)
        lookup.target = *gn_host_id(e->config.host);
    notify_listeners(e, &(struct gn_api_event){.type = GN_API_LOOKUP_STARTED, .u.lookup = lookup});
    return true;
}

static const double times[GN_EVENTS_TIMES] = {0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1,
                                              /* Upper bounds of the buckets, in seconds. */
                                              0.25, 0.5, 1, 2.5, 5, 10};

static void count_time(struct gn_events *e, gn_time_us took)
{
    size_t step = 0;
    while (step < GN_EVENTS_TIMES && (double)took > times[step] * 1e6)
        step++;
    if (step < GN_EVENTS_TIMES)
        e->lookup_times[step]++;
    e->lookup_us = gn_time_add(e->lookup_us, took);
}

void gn_events_lookup_times(const struct gn_events *e, struct gn_api_histogram *out)
{
    *out = (struct gn_api_histogram){.bounds = times,
                                     .counts = e->lookup_times,
                                     .len = GN_EVENTS_TIMES,
                                     .count = e->lookups,
                                     .sum = (double)e->lookup_us / 1e6};
}

static const char *hop_outcome_name(const struct gn_hop *hop)
{
    switch (hop->status) {
    case GN_HOP_ASKED:
        return "asked";
    case GN_HOP_ANSWERED:
        return hop->has_value ? "value" : "answered";
    case GN_HOP_SLOW:
        return "slow";
    case GN_HOP_LATE:
        return "late";
    case GN_HOP_DEAD:
        return "timeout";
    case GN_HOP_LIED:
        return "lied";
    case GN_HOP_REFUSED:
        return "refused";
    }
    return "unknown";
}

static const char *hop_reason_name(const struct gn_hop *hop)
{
    switch (hop->reason) {
    case GN_HOP_FROM_TABLE:
        return "closest known peer to the target";
    case GN_HOP_FROM_REPLY:
        return "returned by a closer peer";
    case GN_HOP_RETRY:
        return "asked once more";
    }
    return "unknown";
}

struct gn_api_hop gn_events_hop_of(const struct gn_hop *h)
{
    return (struct gn_api_hop){.round = h->depth ? h->depth - 1 : 0,
                               .at_us = h->at_us,
                               .peer = h->contact,
                               .common_bits = h->common_bits,
                               .rtt_us = h->rtt_us,
                               .outcome = hop_outcome_name(h),
                               .reason = hop_reason_name(h),
                               .learned = h->contacts};
}

static void on_done(struct gn_events *e, enum gn_command_type type, const struct gn_op_event *ev)
{
    if (ev->queries > 0) { /* Operations that sent no query do not count as lookups. */
        e->lookups++;
        count_time(e, ev->elapsed_us);
        e->interval_lookups++;
        e->interval_us = gn_time_add(e->interval_us, ev->elapsed_us);
    }
    const struct gn_api_lookup lookup = {.id = ev->op,
                                         .kind = kind_of(type),
                                         .err = ev->err,
                                         .asked = ev->queries,
                                         .answered = ev->answers,
                                         .timeouts = ev->timeouts,
                                         .depth = ev->hops_max,
                                         .stored = ev->stored,
                                         .took_us = ev->elapsed_us};
    notify_listeners(e, &(struct gn_api_event){.type = GN_API_LOOKUP_DONE, .u.lookup = lookup});
}

static void on_event(void *data, enum gn_command_type type, const struct gn_op_event *ev)
{
    struct gn_events *e = data;
    if (!kind_of(type))
        return;
    if (ev->type == GN_OPEV_DONE)
        on_done(e, type, ev);
    if (ev->type != GN_OPEV_HOP || !has_listeners(e))
        return;
    struct gn_api_event event = {.type = GN_API_LOOKUP_HOP, .u.lookup.id = ev->op};
    event.u.hop = gn_events_hop_of(&ev->hop);
    notify_listeners(e, &event);
}

static void on_stored(void *data, const struct gn_store_entry *entry)
{
    struct gn_events *e = data;
    if (!has_listeners(e))
        return;
    const struct gn_api_stored_record record = {.key = entry->target,
                                                .kind = entry->kind == GN_RECORD_IMMUTABLE ? "immutable"
                                                        : entry->kind == GN_RECORD_MUTABLE ? "mutable"
                                                                                           : "provider",
                                                .size = entry->record.len,
                                                .expires = entry->expires_at,
                                                .own = entry->owned};
    notify_listeners(e, &(struct gn_api_event){.type = GN_API_RECORD_STORED, .u.record = record});
}

/* Registers for the host's reports of commands, lookup events and stored records. */
static void events_watch_host(struct gn_events *e)
{
    e->watcher =
        (struct gn_host_watcher){.on_command = on_command, .on_event = on_event, .on_stored = on_stored, .data = e};
    gn_host_watch(e->config.host, &e->watcher);
}

#define TICK_MS 1000U

/* One client of GET /v1/events. It is freed when its call finishes. */
struct listener {
    struct gn_list_node node;
    struct gn_api_call *call;
    uint64_t line; /* The number of the next log line to send to this client. */
};

/* ---- Publishing events ---- */

static bool has_listeners(const struct gn_events *e)
{
    return !gn_list_is_empty(&e->listeners);
}

/* Sets the event's timestamp and sends the event to every listener. */
static void notify_listeners(struct gn_events *e, struct gn_api_event *event)
{
    event->at_ms = gn_os_clock_wall_ms();
    GN_LIST_FOR (at, &e->listeners)
        gn_api_part(GN_CONTAINER_OF(at, struct listener, node)->call, event);
}

static void send_log_lines(struct gn_events *e, struct listener *l)
{
    char line[GN_LOG_LINE_MAX];
    while (gn_log_tail_next(e->config.log_tail, line, &l->line)) {
        const struct gn_api_event event = {.type = GN_API_LOG, .at_ms = gn_os_clock_wall_ms(), .u.log = line};
        gn_api_part(l->call, &event);
    }
}

static void on_lines(uv_async_t *async)
{
    struct gn_events *e = async->data;
    GN_LIST_FOR (at, &e->listeners)
        send_log_lines(e, GN_CONTAINER_OF(at, struct listener, node));
}

static void wake_log_listeners(void *data)
{
    struct gn_events *e = data;
    (void)uv_async_send(&e->lines);
}

static void on_tick(void *data)
{
    struct gn_events *e = data;
    if (has_listeners(e))
        compare_state(e, false);
    else
        gn_alarm_stop(&e->tick);
}

static void on_sample(void *data)
{
    struct gn_events *e = data;
    struct gn_api_sample *sample = &e->samples[e->samples_len++ % GN_EVENTS_SAMPLES];
    events_take_sample(e, sample);
    notify_listeners(e, &(struct gn_api_event){.type = GN_API_SAMPLE, .u.sample = *sample});
}

/* ---- Listeners ------------------------------------------------------------------------------------------------- */

static void end_listener(struct listener *l, enum gn_err err)
{
    struct gn_api_call *call = l->call;
    gn_list_remove(&l->node);
    free(l);
    call->cancel = NULL;
    if (err)
        gn_api_fail(call, err, NULL);
    else
        gn_api_done(call, NULL);
}

static void on_cancel(struct gn_api_call *call)
{
    end_listener(call->work, GN_E_CANCELLED);
}

void gn_events_subscribe(struct gn_events *e, struct gn_api_call *call)
{
    struct listener *l = calloc(1, sizeof *l);
    if (!l) {
        gn_api_fail(call, GN_E_NO_MEMORY, NULL);
        return;
    }
    l->call = call;
    call->work = l;
    call->cancel = on_cancel;
    if (!has_listeners(e)) {
        forget_state(e);
        compare_state(e, true);
        gn_alarm_repeat(&e->tick, GN_MS(TICK_MS), GN_MS(TICK_MS));
    }
    gn_list_push_back(&e->listeners, &l->node);
    send_log_lines(e, l);
    gn_api_part(
        call, &(struct gn_api_event){.type = GN_API_NODE_CHANGED, .at_ms = gn_os_clock_wall_ms(), .u.node = e->brief});
}

void gn_events_history(const struct gn_events *e, struct gn_api_call *call)
{
    size_t len = !e ? 0 : e->samples_len < GN_EVENTS_SAMPLES ? (size_t)e->samples_len : GN_EVENTS_SAMPLES;
    struct gn_api_sample *items = calloc(len + 1, sizeof *items);
    if (!items) {
        gn_api_fail(call, GN_E_NO_MEMORY, NULL);
        return;
    }
    for (size_t i = 0; i < len; i++)
        items[i] = e->samples[(e->samples_len - len + i) % GN_EVENTS_SAMPLES];
    gn_api_done(call, &(struct gn_api_history){.items = items, .len = len});
    free(items);
}

/* ---- Startup and shutdown ---- */

enum gn_err gn_events_new(struct gn_events **out, const struct gn_events_config *config)
{
    struct gn_events *e = calloc(1, sizeof *e);
    *out = NULL;
    if (!e)
        return GN_E_NO_MEMORY;
    if (uv_async_init(config->loop, &e->lines, on_lines) != 0) {
        free(e);
        return GN_E_SYSTEM;
    }
    e->config = *config;
    gn_list_init(&e->listeners);
    gn_map_init(&e->peers, gn_alloc_default(), sizeof(struct gn_id), sizeof(struct gn_events_peer), 0);
    gn_map_init(&e->first_seen, gn_alloc_default(), sizeof(struct gn_id), sizeof(struct gn_events_first_seen), 0);
    gn_map_init(&e->transfers, gn_alloc_default(), sizeof(uint64_t), sizeof(struct gn_events_transfer), 0);
    gn_group_init(&e->group, config->loop, NULL, free, e);
    gn_alarm_init(&e->tick, &e->group, on_tick, e);
    gn_alarm_init(&e->sampler, &e->group, on_sample, e);
    e->lines.data = e;
    gn_alarm_repeat(&e->sampler, 0, GN_SECONDS(GN_API_SAMPLE_S));
    events_watch_host(e);
    gn_log_tail_wake(config->log_tail, wake_log_listeners, e);
    *out = e;
    return GN_OK;
}

void gn_events_close(struct gn_events *e)
{
    if (!e)
        return;
    gn_log_tail_wake(e->config.log_tail, NULL, NULL);
    gn_host_watch(e->config.host, NULL);
    GN_LIST_FOR_SAFE (at, after, &e->listeners)
        end_listener(GN_CONTAINER_OF(at, struct listener, node), GN_OK);
    forget_state(e);
    gn_map_fini(&e->first_seen);
    gn_group_close_handle(&e->group, &e->lines);
    gn_group_close(&e->group, NULL, NULL);
}
