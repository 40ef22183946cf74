#include "transport/quic/qengine.h"
#include "transport/quic/qaddr.h"

#include <sodium.h>
#include <string.h>

#include "base/check.h"
#include "transport/budget/budget.h"
#include "transport/quic/qconn.h"
#include "transport/quic/qdatagram.h"
#include "transport/quic/qevent.h"
#include "transport/quic/qfinish.h"
#include "transport/quic/qmemory.h"
#include "transport/quic/qpath.h"
#include "transport/quic/qreceive.h"
#include "transport/quic/qsend.h"
#include "transport/quic/qstream.h"
#include "transport/quic/qtimer.h"
#include "transport/quic/qtls.h"
#include "transport/quic/qwindow.h"
#include "transport/tls/tls_cred.h"

#define HALF_OPEN_DEFAULT 256U
#define RETRY_DEFAULT 64U
#define INITIALS_DEFAULT 50U
#define STREAMS_DEFAULT 256U
#define TICKETS_DEFAULT 256U
#define CONN_WINDOW_DEFAULT (UINT64_C(16) * 1024U * 1024U)
#define STREAM_WINDOW_DEFAULT (UINT64_C(6) * 1024U * 1024U)
#define CONN_FIRST_DEFAULT (UINT64_C(3) * 512U * 1024U)
#define STREAM_FIRST_DEFAULT (UINT64_C(1024) * 1024U)
#define SEND_BUFFER_DEFAULT (UINT64_C(4) * 1024U * 1024U)
/* Default limit on the peer's unidirectional streams for standard QUIC. HTTP/3 needs three, and browsers open extra
 * streams of reserved types. */
#define FOREIGN_ONEWAY_DEFAULT 16U
#define HOST_MAX 255U         /* Maximum length of a host name (RFC 1035 section 2.3.4). */
#define TIME_MAX GN_HOURS(24) /* Longer timeouts and intervals are reduced to this value. */
#define IDLE_DEFAULT GN_SECONDS(30)
#define HANDSHAKE_DEFAULT GN_SECONDS(10)
#define INITIAL_GROUPS 4096U /* Maximum number of subnets whose connection rate is tracked. */
/* Maximum number of stateless resets per second. They are optional, so the limit can be low. */
#define RESETS_PER_SECOND 50U

static uint32_t default_u32(uint32_t value, uint32_t otherwise)
{
    return value != 0 ? value : otherwise;
}

static uint64_t default_u64(uint64_t value, uint64_t otherwise)
{
    return value != 0 ? value : otherwise;
}

static void set_defaults(struct gn_qengine_config *c)
{
    c->conns_max = default_u32(c->conns_max, GN_QENGINE_CONNS_DEFAULT);
    c->half_open_max = default_u32(c->half_open_max, HALF_OPEN_DEFAULT);
    c->retry_above = default_u32(c->retry_above, RETRY_DEFAULT);
    c->initials_per_second = default_u32(c->initials_per_second, INITIALS_DEFAULT);
    c->streams_max = default_u32(c->streams_max, STREAMS_DEFAULT);
    c->tickets_max = default_u32(c->tickets_max, TICKETS_DEFAULT);
    c->conn_window = default_u64(c->conn_window, CONN_WINDOW_DEFAULT);
    c->stream_window = default_u64(c->stream_window, STREAM_WINDOW_DEFAULT);
    c->conn_window_first = default_u64(c->conn_window_first, CONN_FIRST_DEFAULT);
    c->stream_window_first = default_u64(c->stream_window_first, STREAM_FIRST_DEFAULT);
    c->send_buffer = default_u64(c->send_buffer, SEND_BUFFER_DEFAULT);
    c->oneway_max = default_u32(c->oneway_max, c->foreign ? FOREIGN_ONEWAY_DEFAULT : 0);
    c->loopback_payload = c->loopback_payload < GN_QENGINE_PAYLOAD       ? GN_QENGINE_PAYLOAD
                          : c->loopback_payload > GN_QENGINE_PAYLOAD_MAX ? GN_QENGINE_PAYLOAD_MAX
                                                                         : c->loopback_payload;
    c->idle_timeout = gn_time_min(default_u64(c->idle_timeout, IDLE_DEFAULT), TIME_MAX);
    c->handshake_timeout = gn_time_min(default_u64(c->handshake_timeout, HANDSHAKE_DEFAULT), TIME_MAX);
    c->keep_alive = gn_time_min(c->keep_alive, TIME_MAX);
}

static bool timer_before(const struct gn_heap_node *a, const struct gn_heap_node *b)
{
    const struct gn_qengine_link *x =
        (const struct gn_qengine_link *)(const void *)((const char *)a - offsetof(struct gn_qengine_link, timer));
    const struct gn_qengine_link *y =
        (const struct gn_qengine_link *)(const void *)((const char *)b - offsetof(struct gn_qengine_link, timer));

    return x->deadline != y->deadline ? x->deadline < y->deadline : x->id < y->id;
}

static void init_tables(struct gn_qengine *q, gn_time_us now)
{
    const struct gn_qengine_config *c = &q->config;
    uint8_t hash_key[16];

    /* The table also holds closing and draining connections, of which there are at most conns_max. */
    gn_map_init(&q->links, q->alloc, sizeof(gn_qengine_conn), sizeof(struct gn_qengine_link *), 0);
    gn_map_init(&q->cids, q->alloc, sizeof(struct gn_qengine_cid_key), sizeof(struct gn_qengine_link *), 0);
    gn_rng_bytes(&q->rng, hash_key, sizeof hash_key);
    gn_map_set_hash_key(&q->cids, hash_key);
    gn_map_init(&q->tokens, q->alloc, NGTCP2_STATELESS_RESET_TOKENLEN, sizeof(struct gn_qengine_link *), 0);
    gn_map_set_hash_key(&q->tokens, hash_key);
    gn_list_init(&q->ready);
    gn_list_init(&q->event_links);
    gn_list_init(&q->closed);
    gn_list_init(&q->released);
    gn_list_init(&q->chunks_free);
    gn_list_init(&q->replies);
    gn_heap_init(&q->timers, timer_before);
    gn_ratelimit_table_init(&q->initials, q->alloc, c->initials_per_second, (uint64_t)c->initials_per_second * 2U,
                            INITIAL_GROUPS);
    gn_ratelimit_table_salt(&q->initials, gn_load_u64(hash_key));
    gn_ratelimit_init(&q->resets, RESETS_PER_SECOND, RESETS_PER_SECOND, now);
    gn_qticket_init(&q->tickets, q->alloc, c->tickets_max);
}

enum gn_err gn_qengine_new(struct gn_qengine **out, const struct gn_qengine_config *config, gn_time_us now)
{
    struct gn_qengine *q = gn_alloc_zeroed(config->alloc, 1, sizeof *q);

    if (!q) {
        return GN_E_NO_MEMORY;
    }
    q->config = *config;
    q->alloc = config->alloc;
    q->send_buffer_grows = config->send_buffer == 0;
    q->stream_window_grows = config->stream_window == 0 && config->conn_window == 0;
    q->held_max = GN_QMEMORY_SHARED + config->conn_window; /* A configured window may be larger than the default. */
    set_defaults(&q->config);
    gn_rng_init(&q->rng, config->rng_seed);
    sodium_memzero(q->config.rng_seed, sizeof q->config.rng_seed);
    const enum gn_err err = gn_qtls_init(q);

    if (err != GN_OK) {
        gn_rng_wipe(&q->rng);
        sodium_memzero(q->config.seed, sizeof q->config.seed);
        gn_alloc_free(q->alloc, q);
        return err;
    }
    gn_qcid_init(&q->cid_keys, q->config.seed, q->config.net_id);
    gn_rng_bytes(&q->rng, q->retry_secret, sizeof q->retry_secret);
    init_tables(q, now);
    *out = q;
    return GN_OK;
}

static void free_nodes(const struct gn_qengine *q, struct gn_list *list, size_t offset)
{
    struct gn_list_node *n;

    while ((n = gn_list_pop_front(list)) != NULL) {
        gn_alloc_free(q->alloc, (char *)n - offset);
    }
}

void gn_qengine_free(struct gn_qengine *q)
{
    uint32_t cursor = 0;
    void *value = NULL;

    if (!q) {
        return;
    }
    while (gn_map_next(&q->links, &cursor, NULL, &value)) {
        gn_qend_forget(*(struct gn_qengine_link **)value);
    }
    gn_qevent_release(q);
    free_nodes(q, &q->released, offsetof(struct gn_qengine_segment, node));
    free_nodes(q, &q->replies, offsetof(struct gn_qreceive_reply, node));
    gn_qstream_trim(q);
    gn_alloc_free(q->alloc, q->stash);
    gn_map_fini(&q->links);
    gn_map_fini(&q->cids);
    gn_map_fini(&q->tokens);
    gn_ratelimit_table_fini(&q->initials);
    gn_qticket_fini(&q->tickets);
    gn_qtls_fini(q);
    gn_qcid_wipe(&q->cid_keys);
    gn_rng_wipe(&q->rng);
    const struct gn_alloc *alloc = q->alloc;

    sodium_memzero(q, sizeof *q);
    gn_alloc_free(alloc, q);
}

const struct gn_id *gn_qengine_id(const struct gn_qengine *q)
{
    return &q->id;
}

/* Returns a time that never decreases. ngtcp2 requires this, but callers read the clock at different points of a
 * loop iteration. */
static gn_time_us advance_clock(struct gn_qengine *q, gn_time_us now)
{
    q->now = gn_time_max(q->now, now);
    return q->now;
}

void gn_qengine_receive(struct gn_qengine *q, const struct gn_udp_packet *packet, gn_time_us now)
{
    gn_qreceive_packet(q, packet, advance_clock(q, now));
    gn_qmemory_enforce(q);
}

bool gn_qengine_send(struct gn_qengine *q, struct gn_udp_train *out, uint8_t *buf, size_t cap, gn_time_us now)
{
    return gn_qsend_train(q, out, buf, cap, advance_clock(q, now));
}

bool gn_qengine_next_event(struct gn_qengine *q, struct gn_qengine_event *out)
{
    return gn_qevent_next(q, out);
}

gn_time_us gn_qengine_deadline(const struct gn_qengine *q)
{
    struct gn_heap_node *n = gn_heap_peek(&q->timers);

    return n ? GN_CONTAINER_OF(n, struct gn_qengine_link, timer)->deadline : GN_TIME_NEVER;
}

/* Resumes the connection's streams if the delay that the bandwidth budget imposed has passed. */
static void end_hold(struct gn_qengine_link *link, gn_time_us now)
{
    uint32_t cursor = 0;
    void *value = NULL;

    if (link->held_until == 0 || link->held_until > now) {
        return;
    }
    link->held_until = 0;
    while (gn_map_next(&link->streams, &cursor, NULL, &value)) {
        gn_qwindow_resume(*(struct gn_qstream **)value);
    }
}

void gn_qengine_expire(struct gn_qengine *q, gn_time_us now)
{
    struct gn_heap_node *n;

    now = advance_clock(q, now);
    while ((n = gn_heap_peek(&q->timers)) != NULL) {
        struct gn_qengine_link *link = GN_CONTAINER_OF(n, struct gn_qengine_link, timer);

        if (link->deadline > now) {
            return;
        }
        if (link->state == GN_QENGINE_CLOSING && gn_list_is_linked(&link->ready_node)) {
            gn_qtimer_stop(link); /* CONNECTION_CLOSE must be sent first. gn_qengine_send restarts the timer. */
            continue;
        }
        if (link->state != GN_QENGINE_LIVE) {
            gn_qend_expire(link);
            continue;
        }
        gn_qtimer_stop(link); /* The timer is restarted later, by gn_qengine_send. */
        const bool due = ngtcp2_conn_get_expiry(link->conn) <= gn_qengine_ts(now);
        const int rv = due ? ngtcp2_conn_handle_expiry(link->conn, gn_qengine_ts(now)) : 0;

        if (rv != 0) {
            gn_qend_by(link, rv, now);
        } else {
            end_hold(link, now);
            gn_qconn_timer_expired(link, now);
            gn_qconn_wake(link);
        }
    }
}

static bool is_dialable(const struct gn_addr *remote)
{
    return gn_addr_is_usable(remote) || gn_addr_is_relayed(remote);
}

static enum gn_err dial_addr(struct gn_qengine *q, gn_qengine_conn *out, const struct gn_qconn_target *target,
                             const struct gn_addr *remote, const struct gn_addr *local, gn_time_us now)
{
    struct gn_qengine_link *link;
    const struct gn_addr any = {.family = remote->family};

    if (!is_dialable(remote) || (local && local->family != remote->family)) {
        return GN_E_INVALID;
    }
    if (q->draining) {
        return GN_E_CLOSED;
    }
    const uint64_t allowed = q->config.budget ? gn_budget_limits(q->config.budget)->connections : 0;

    if (q->live >= q->config.conns_max || (allowed > 0 && q->live >= allowed)) {
        return GN_E_FULL;
    }
    const enum gn_err err = gn_qconn_dial(q, &link, target, remote, local ? local : &any, advance_clock(q, now));

    if (err == GN_OK) {
        *out = link->id;
    }
    return err;
}

static enum gn_err dial_node(struct gn_qengine *q, gn_qengine_conn *out, const struct gn_qconn_target *target,
                             const struct gn_addr *remote, const struct gn_addr *local, gn_time_us now)
{
    if (q->config.foreign) {
        return GN_E_UNSUPPORTED;
    }
    return gn_id_eq(target->id, &q->id) || gn_id_is_zero(target->id) ? GN_E_INVALID
                                                                     : dial_addr(q, out, target, remote, local, now);
}

enum gn_err gn_qengine_dial(struct gn_qengine *q, gn_qengine_conn *out, const struct gn_id *id,
                            const struct gn_addr *remote, const struct gn_addr *local, gn_time_us now)
{
    return dial_node(q, out, &(struct gn_qconn_target){.id = id}, remote, local, now);
}

enum gn_err gn_qengine_dial_small(struct gn_qengine *q, gn_qengine_conn *out, const struct gn_id *id,
                                  const struct gn_addr *remote, gn_time_us now)
{
    return dial_node(q, out, &(struct gn_qconn_target){.id = id, .small = true}, remote, NULL, now);
}

enum gn_err gn_qengine_dial_host(struct gn_qengine *q, gn_qengine_conn *out, const char *host,
                                 const struct gn_addr *remote, const struct gn_addr *local, gn_time_us now)
{
    const struct gn_qconn_target target = {.host = host};
    const size_t len = strlen(host);

    if (!q->config.foreign) {
        return GN_E_UNSUPPORTED;
    }
    return len == 0 || len > HOST_MAX ? GN_E_INVALID : dial_addr(q, out, &target, remote, local, now);
}

void gn_qengine_set_keyed(struct gn_qengine *q, bool has_network_key)
{
    q->has_network_key = has_network_key;
}

void gn_qengine_set_foreign(struct gn_qengine *q, struct gn_tls_cred *cred)
{
    GN_CHECK(q->config.foreign && cred);
    struct gn_tls_cred *old = q->config.foreign;

    q->config.foreign = gn_tls_cred_share(cred);
    gn_tls_cred_free(old);
}

static struct gn_qengine_link *find_live_link(const struct gn_qengine *q, gn_qengine_conn conn)
{
    struct gn_qengine_link *link = gn_qconn_find(q, conn);

    return link && link->state == GN_QENGINE_LIVE ? link : NULL;
}

static void close_quic_link(struct gn_qengine_link *link, uint64_t app_error, gn_time_us now)
{
    struct gn_qend end = {.err = GN_E_CANCELLED, .drop_streams = true};

    ngtcp2_ccerr_default(&end.reason);
    ngtcp2_ccerr_set_application_error(&end.reason, app_error, NULL, 0);
    gn_qend_link(link, &end, now);
}

enum gn_err gn_qengine_close(struct gn_qengine *q, gn_qengine_conn conn, uint64_t app_error, gn_time_us now)
{
    struct gn_qengine_link *link = find_live_link(q, conn);

    if (!link) {
        return GN_E_CLOSED;
    }
    close_quic_link(link, app_error, advance_clock(q, now));
    return GN_OK;
}

void gn_qengine_finish(struct gn_qengine *q, gn_qengine_conn conn, uint64_t app_error, const char *reason,
                       gn_time_us deadline, gn_time_us now)
{
    struct gn_qengine_link *link = find_live_link(q, conn);

    GN_CHECK(q->config.foreign); /* A node's delayed acknowledgements would suspend the deadline. */
    now = advance_clock(q, now);
    if (link && gn_qfinish_begin(link, app_error, reason, deadline)) {
        gn_qconn_wake(link);
    } else if (link) {
        gn_qend_by(link, NGTCP2_ERR_NOMEM, now);
    }
}

void gn_qengine_abort(struct gn_qengine *q, gn_qengine_conn conn, gn_time_us now)
{
    struct gn_qengine_link *link = find_live_link(q, conn);
    struct gn_qend end = {.err = GN_E_CANCELLED, .drop_streams = true};

    if (link) {
        ngtcp2_ccerr_set_transport_error(&end.reason, NGTCP2_INTERNAL_ERROR, NULL, 0);
        gn_qend_link(link, &end, advance_clock(q, now));
    }
}

size_t gn_qengine_datagram_max(const struct gn_qengine *q, gn_qengine_conn conn)
{
    const struct gn_qengine_link *link = find_live_link(q, conn);

    return link ? gn_qdatagram_max(link) : 0;
}

enum gn_err gn_qengine_send_datagram(struct gn_qengine *q, gn_qengine_conn conn, struct gn_slice data)
{
    struct gn_qengine_link *link = find_live_link(q, conn);

    if (!link) {
        return GN_E_CLOSED;
    }
    const size_t max = gn_qdatagram_max(link);

    if (max == 0) {
        return GN_E_UNSUPPORTED;
    }
    if (data.len > max) {
        return GN_E_LIMIT;
    }
    gn_qconn_wake(link);
    return gn_qdatagram_push(&link->datagrams_out, q->alloc, data, GN_QENGINE_DATAGRAMS_MAX) ? GN_OK : GN_E_NO_MEMORY;
}

void gn_qengine_drain(struct gn_qengine *q, uint64_t app_error, gn_time_us now)
{
    uint32_t cursor = 0;
    void *value = NULL;

    q->draining = true;
    while (gn_map_next(&q->links, &cursor, NULL, &value)) {
        close_quic_link(*(struct gn_qengine_link **)value, app_error, advance_clock(q, now));
    }
}

/* Gives every new path a local port of its own, which the driver ignores. ngtcp2 migrates only to another local
 * address. From version 1.12, it also returns to a recent path without validating it and without any report. */
static enum gn_err start_migration(struct gn_qengine_link *link, const struct gn_addr *remote,
                                   const struct gn_addr *local, bool dead, gn_time_us now)
{
    struct gn_addr source = *local;
    struct gn_qaddr_path path;

    if (link->inbound || !is_dialable(remote) || local->family != remote->family) {
        return GN_E_INVALID;
    }
    source.port = (uint16_t)(link->last_port % UINT16_MAX + 1U);
    gn_qaddr_path_set(&path, &source, remote);
    const ngtcp2_tstamp ts = gn_qengine_ts(advance_clock(link->q, now));
    const int rv = dead ? ngtcp2_conn_initiate_immediate_migration(link->conn, &path.path, ts)
                        : ngtcp2_conn_initiate_migration(link->conn, &path.path, ts);

    if (rv == NGTCP2_ERR_INVALID_STATE || rv == NGTCP2_ERR_CONN_ID_BLOCKED) {
        return GN_E_AGAIN;
    }
    if (rv != 0) {
        return rv == NGTCP2_ERR_NOMEM ? GN_E_NO_MEMORY : GN_E_INVALID;
    }
    link->is_validating = true;
    link->other_remote = *remote;
    link->other_local = source;
    link->last_port = source.port;
    link->last_given = *local;
    gn_qconn_wake(link);
    return GN_OK;
}

/* Returns true if the caller gave `local` for the validated path, or for the path that ngtcp2 is already using. */
static bool is_current_source(const struct gn_qengine_link *link, const struct gn_addr *local)
{
    struct gn_addr current;

    gn_qaddr_get(&current, &ngtcp2_conn_get_path(link->conn)->local);
    return gn_addr_eq(local, &link->given) || (current.port == link->last_port && gn_addr_eq(local, &link->last_given));
}

enum gn_err gn_qengine_migrate(struct gn_qengine *q, gn_qengine_conn conn, const struct gn_addr *remote,
                               const struct gn_addr *local, bool dead, gn_time_us now)
{
    const struct gn_addr any = {.family = remote->family};
    struct gn_qengine_link *link = find_live_link(q, conn);

    if (!link) {
        return GN_E_CLOSED;
    }
    local = local ? local : &any;
    /* A second migration would restart the validation, so frequent calls could prevent it from ever finishing. */
    if (!dead && link->is_validating && gn_addr_eq(remote, &link->other_remote) &&
        gn_addr_eq(local, &link->last_given)) {
        return GN_E_AGAIN;
    }
    return is_current_source(link, local) ? GN_E_INVALID : start_migration(link, remote, local, dead, now);
}

enum gn_err gn_qengine_restart_path(struct gn_qengine *q, gn_qengine_conn conn, const struct gn_addr *remote,
                                    const struct gn_addr *local, gn_time_us now)
{
    const struct gn_addr any = {.family = remote->family};
    struct gn_qengine_link *link = find_live_link(q, conn);

    return link ? start_migration(link, remote, local ? local : &any, true, now) : GN_E_CLOSED;
}

enum gn_err gn_qengine_conn_info(const struct gn_qengine *q, struct gn_qengine_info *out, gn_qengine_conn conn)
{
    const struct gn_qengine_link *link = gn_qconn_find(q, conn);

    memset(out, 0, sizeof *out);
    if (!link) {
        return GN_E_CLOSED;
    }
    out->peer = link->peer;
    out->local = link->local;
    out->remote = link->remote;
    out->inbound = link->inbound;
    out->connected = link->connected;
    out->resumed = link->resumed;
    memcpy(out->alpn, link->alpn, sizeof out->alpn);
    out->closing = link->state != GN_QENGINE_LIVE;
    out->streams = gn_map_len(&link->streams);
    out->heard_at = link->heard_at;
    out->bytes_sent = link->bytes_sent;
    out->bytes_received = link->bytes_received;
    if (link->conn) {
        ngtcp2_conn_info info;

        ngtcp2_conn_get_conn_info(link->conn, &info);
        out->rtt = info.smoothed_rtt / NGTCP2_MICROSECONDS;
        out->min_rtt = info.min_rtt == UINT64_MAX ? 0 : info.min_rtt / NGTCP2_MICROSECONDS;
        out->cwnd = link->path.uses_bbr ? link->path.bbr.window : info.cwnd;
        out->in_flight = info.bytes_in_flight;
        out->mtu = link->path.mtu.size;
    }
    return GN_OK;
}

gn_time_us gn_qengine_awaited_at(const struct gn_qengine *q, gn_qengine_conn conn)
{
    const struct gn_qengine_link *link = gn_qconn_find(q, conn);

    return link ? link->awaited_at : 0;
}

bool gn_qengine_is_confirmed(const struct gn_qengine *q, gn_qengine_conn conn)
{
    const struct gn_qengine_link *link = gn_qconn_find(q, conn);

    return link && (link->inbound ? link->connected : link->confirmed);
}

gn_time_us gn_qengine_pto(const struct gn_qengine *q, gn_qengine_conn conn)
{
    const struct gn_qengine_link *link = gn_qconn_find(q, conn);

    return link && link->conn ? ngtcp2_conn_get_pto(link->conn) / NGTCP2_MICROSECONDS : 0;
}

enum gn_err gn_qengine_set_user(struct gn_qengine *q, gn_qengine_conn conn, void *user)
{
    struct gn_qengine_link *link = gn_qconn_find(q, conn);

    if (!link) {
        return GN_E_CLOSED;
    }
    link->user = user;
    return GN_OK;
}

/* Returns the smaller of both sides' idle timeouts (RFC 9000 section 10.1), or the local timeout during the
 * handshake. */
static gn_time_us agreed_idle_timeout(const struct gn_qengine_link *link)
{
    const ngtcp2_transport_params *peer = link->connected ? ngtcp2_conn_get_remote_transport_params(link->conn) : NULL;
    const gn_time_us own = link->q->config.idle_timeout;

    return peer && peer->max_idle_timeout > 0 ? gn_time_min(own, peer->max_idle_timeout / NGTCP2_MICROSECONDS) : own;
}

enum gn_err gn_qengine_set_keep_alive(struct gn_qengine *q, gn_qengine_conn conn, gn_time_us interval)
{
    struct gn_qengine_link *link = find_live_link(q, conn);

    if (!link) {
        return GN_E_CLOSED;
    }
    /* 0 disables keep-alives in every ngtcp2 release. The upper bound also prevents overflow inside ngtcp2.
     * Before 1.6, ngtcp2 does not repeat a lost PING, so the next PING must arrive before the idle timeout. */
    link->keep_alive = gn_time_min(interval, agreed_idle_timeout(link) / 20 * 9);
    gn_qpath_apply_keep_alive(link);
    gn_qconn_wake(link);
    return GN_OK;
}

void gn_qengine_counters(const struct gn_qengine *q, struct gn_qengine_counters *out)
{
    *out = q->counters;
}

uint32_t gn_qengine_conns(const struct gn_qengine *q)
{
    return q->live;
}
