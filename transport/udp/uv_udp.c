#include "transport/udp/uv_udp.h"

#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/check.h"
#include "base/list.h"
#include "base/poison.h"
#include "transport/udp/os_sources.h"

#define STAGE_BYTES ((size_t)4 * 65536U)
#define BACKLOG_DEFAULT ((size_t)1024 * 1024U)
#define BATCHES_PER_WAKE 4U  /* Maximum receive batches before control returns to the event loop. */
#define BACKLOG_PER_WAKE 16U /* Maximum backlog entries sent each time the socket becomes writable. */

struct port_socket;

struct gn_uv_udp_pool {
    uv_prepare_t prepare; /* Flushes the staged datagrams just before the event loop sleeps. */
    const struct gn_alloc *alloc;
    uint8_t *received; /* Receive buffer of GN_OS_UDP_RECV_BYTES. */
    uint8_t *stage;    /* Send buffer of STAGE_BYTES. */
    size_t stage_len;
    struct gn_os_udp_out staged[GN_OS_UDP_SEND_BATCH];
    struct port_socket *staged_for[GN_OS_UDP_SEND_BATCH];
    size_t staged_count;
    const struct gn_uv_udp_filter *filter;
    bool flushing;
};

/* A backlog entry: a batch that waits until the socket is writable. */
struct waiting {
    struct gn_list_node node;
    struct gn_os_udp_out out;
    uint8_t bytes[];
};

struct port_socket {
    uv_poll_t poll;
    struct gn_os_udp os;
    struct gn_uv_udp *port;
    const struct gn_uv_udp_filter *filter; /* The pool's filter, or NULL. */
    struct gn_list backlog;
    size_t backlog_bytes;
    /* Remembers which local address each peer contacted. It is used only if the socket is bound to a wildcard
     * address. */
    struct gn_os_sources sources;
    /* The datagram that is currently being passed to the `receive` callback, or NULL. */
    const struct gn_udp_packet *arriving;
    bool wildcard;
    bool retired;
};

struct gn_uv_udp {
    struct gn_uv_udp_config config;
    struct port_socket *v4, *v6;
    struct gn_os_udp_counters retired; /* Accumulated counters of sockets that have been closed. */
    gn_uv_udp_outlet_fn outlet;        /* Diverts outgoing datagrams to a tunnel. NULL if the sockets are used. */
    void *outlet_owner;
    void (*observe)(void *data, const struct gn_udp_packet *packet);
    void *observer_data;
    struct gn_addr stranded[GN_UV_UDP_STRANDED_MAX];
    size_t stranded_len;
    unsigned handles; /* Number of sockets whose close callback has not run yet. */
    bool closing;
    void (*closed)(void *data);
    void *closed_data;
};

static void on_poll(uv_poll_t *handle, int status, int events);

static gn_time_us loop_time(const struct gn_uv_udp *u)
{
    return GN_MS(uv_now(u->config.pool->prepare.loop));
}

static bool is_unspecified(const struct gn_addr *a)
{
    static const uint8_t none[sizeof a->ip];

    return a->family == GN_ADDR_NONE || memcmp(a->ip, none, sizeof none) == 0;
}

static bool is_stranded(const struct gn_uv_udp *u, const struct gn_addr *source)
{
    for (size_t i = 0; source && i < u->stranded_len; i++) {
        if (gn_addr_same_ip(&u->stranded[i], source)) {
            return true;
        }
    }
    return false;
}

static bool is_filtered(const struct port_socket *s, const struct gn_addr *remote)
{
    return s->filter && !s->filter->allows(s->filter->data, remote);
}

static void announce_port(const struct port_socket *s, bool is_open)
{
    if (s->filter) {
        s->filter->on_port(s->filter->data, &s->os.bound, is_open);
    }
}

/* Returns the source address for an outgoing datagram that does not specify one, or NULL if the kernel should
 * choose. */
static const struct gn_addr *source_for(const struct port_socket *s, const struct gn_addr *remote)
{
    if (s->arriving && gn_addr_eq(&s->arriving->remote, remote)) {
        return &s->arriving->local;
    }
    return gn_os_sources_find(&s->sources, remote, loop_time(s->port));
}

enum gn_err gn_uv_udp_pool_new(struct gn_uv_udp_pool **out, uv_loop_t *loop, const struct gn_alloc *alloc)
{
    struct gn_uv_udp_pool *pool = gn_alloc_zeroed(alloc, 1, sizeof *pool);

    if (!pool) {
        return GN_E_NO_MEMORY;
    }
    pool->alloc = alloc;
    pool->received = gn_alloc_zeroed(alloc, 1, GN_OS_UDP_RECV_BYTES);
    if (!pool->received) {
        goto free_pool;
    }
    pool->stage = gn_alloc_zeroed(alloc, 1, STAGE_BYTES);
    if (!pool->stage) {
        goto free_received;
    }
    gn_poison(pool->stage, STAGE_BYTES);
    (void)uv_prepare_init(loop, &pool->prepare); /* uv_prepare_init cannot fail in libuv 1.x. */
    pool->prepare.data = pool;
    *out = pool;
    return GN_OK;
free_received:
    gn_alloc_free(alloc, pool->received);
free_pool:
    gn_alloc_free(alloc, pool);
    return GN_E_NO_MEMORY;
}

/* Returns the whole pages within this range to the system, discarding their content. */
static void release_pages(uint8_t *bytes, size_t len)
{
    const size_t page = (size_t)sysconf(_SC_PAGESIZE);
    const size_t skip = (page - (uintptr_t)bytes % page) % page;

    if (len >= skip + page) {
        /* On failure the pages simply stay resident. */
        (void)madvise(bytes + skip, (len - skip) / page * page, MADV_DONTNEED);
    }
}

void gn_uv_udp_pool_trim(struct gn_uv_udp_pool *pool)
{
    release_pages(pool->received, GN_OS_UDP_RECV_BYTES);
    release_pages(pool->stage + pool->stage_len, STAGE_BYTES - pool->stage_len);
}

void gn_uv_udp_pool_set_filter(struct gn_uv_udp_pool *pool, const struct gn_uv_udp_filter *filter)
{
    pool->filter = filter;
}

static void on_pool_closed(uv_handle_t *handle)
{
    struct gn_uv_udp_pool *pool = handle->data;

    gn_alloc_free(pool->alloc, pool->stage);
    gn_alloc_free(pool->alloc, pool->received);
    gn_alloc_free(pool->alloc, pool);
}

void gn_uv_udp_pool_close(struct gn_uv_udp_pool *pool)
{
    if (pool) {
        GN_CHECK(pool->staged_count == 0);
        uv_close((uv_handle_t *)&pool->prepare, on_pool_closed);
    }
}

enum gn_err gn_uv_udp_new(struct gn_uv_udp **out, const struct gn_uv_udp_config *config)
{
    struct gn_uv_udp *u = gn_alloc_zeroed(config->alloc, 1, sizeof *u);

    if (!u) {
        return GN_E_NO_MEMORY;
    }
    u->config = *config;
    if (u->config.backlog_max == 0) {
        u->config.backlog_max = BACKLOG_DEFAULT;
    }
    *out = u;
    return GN_OK;
}

static void drop_backlog(struct port_socket *s)
{
    struct gn_list_node *n;

    while ((n = gn_list_pop_front(&s->backlog)) != NULL) {
        gn_alloc_free(s->port->config.alloc, GN_CONTAINER_OF(n, struct waiting, node));
    }
    s->backlog_bytes = 0;
}

static void finish_close(struct gn_uv_udp *u)
{
    void (*closed)(void *) = u->closed;
    void *data = u->closed_data;

    gn_alloc_free(u->config.alloc, u);
    if (closed) {
        closed(data);
    }
}

static void on_socket_closed(uv_handle_t *handle)
{
    struct port_socket *s = handle->data;
    struct gn_uv_udp *u = s->port;

    gn_os_sources_fini(&s->sources);
    gn_alloc_free(u->config.alloc, s);
    u->handles--;
    if (u->closing && u->handles == 0) {
        finish_close(u);
    }
}

/* Closes the descriptor immediately. The memory is freed in libuv's close callback. */
static void retire_socket(struct port_socket *s)
{
    struct gn_uv_udp *u = s->port;

    gn_uv_udp_flush(u);
    s->retired = true;
    gn_os_udp_counters_add(&u->retired, &s->os.counters);
    drop_backlog(s);
    (void)uv_poll_stop(&s->poll);
    announce_port(s, false);
    gn_os_udp_close(&s->os);
    uv_close((uv_handle_t *)&s->poll, on_socket_closed);
    if (u->v4 == s) {
        u->v4 = NULL;
    }
    if (u->v6 == s) {
        u->v6 = NULL;
    }
}

static struct port_socket **slot_of(struct gn_uv_udp *u, uint8_t family)
{
    return family == GN_ADDR_V6 ? &u->v6 : &u->v4;
}

static enum gn_err start_socket(struct gn_uv_udp *u, struct port_socket **out, const struct gn_addr *addr)
{
    const struct gn_os_udp_options options = {.no_gso = u->config.no_gso,
                                              .no_gro = u->config.no_gro,
                                              .share_port = u->config.share_port,
                                              .calls = u->config.calls};
    struct port_socket *s = gn_alloc_zeroed(u->config.alloc, 1, sizeof *s);

    if (!s) {
        return GN_E_NO_MEMORY;
    }
    s->port = u;
    s->filter = u->config.pool->filter;
    s->wildcard = is_unspecified(addr);
    gn_list_init(&s->backlog);
    gn_os_sources_init(&s->sources, u->config.alloc, loop_time(u));
    enum gn_err err = gn_os_udp_open(&s->os, addr, &options);

    if (err != GN_OK) {
        goto free_socket;
    }
    if (uv_poll_init(u->config.pool->prepare.loop, &s->poll, s->os.fd) != 0) {
        err = GN_E_SYSTEM;
        goto close_socket;
    }
    s->poll.data = s;
    u->handles++;
    if (uv_poll_start(&s->poll, UV_READABLE, on_poll) != 0) {
        gn_os_udp_close(&s->os);
        uv_close((uv_handle_t *)&s->poll, on_socket_closed);
        return GN_E_SYSTEM;
    }
    *out = s;
    return GN_OK;
close_socket:
    gn_os_udp_close(&s->os);
free_socket:
    gn_alloc_free(u->config.alloc, s);
    return err;
}

enum gn_err gn_uv_udp_open(struct gn_uv_udp *u, const struct gn_addr *addr)
{
    struct port_socket **slot;
    struct port_socket *fresh = NULL;

    if (u->closing || (addr->family != GN_ADDR_V4 && addr->family != GN_ADDR_V6)) {
        return GN_E_INVALID;
    }
    slot = slot_of(u, addr->family);
    if (*slot && addr->port != 0 && (*slot)->os.bound.port == addr->port) {
        retire_socket(*slot);
    }
    const enum gn_err err = start_socket(u, &fresh, addr);

    if (err != GN_OK) {
        GN_LOG(u->config.log, GN_LOG_WARN, "udp.open.failed", GN_F_ADDR("addr", addr), GN_F_ERR("err", err));
        return err;
    }
    if (*slot) {
        retire_socket(*slot);
    }
    *slot = fresh;
    announce_port(fresh, true);
    GN_LOG(u->config.log, GN_LOG_INFO, "udp.open", GN_F_ADDR("addr", &fresh->os.bound), GN_F_BOOL("gso", fresh->os.gso),
           GN_F_BOOL("gro", fresh->os.gro));
    return GN_OK;
}

enum gn_err gn_uv_udp_bound(const struct gn_uv_udp *u, struct gn_addr *out, uint8_t family)
{
    const struct port_socket *s = family == GN_ADDR_V6 ? u->v6 : u->v4;

    if (!s) {
        return GN_E_NOT_FOUND;
    }
    *out = s->os.bound;
    return GN_OK;
}

static void ref_socket(struct port_socket *s, bool on)
{
    if (s && on) {
        uv_ref((uv_handle_t *)&s->poll);
    } else if (s) {
        uv_unref((uv_handle_t *)&s->poll);
    }
}

void gn_uv_udp_ref(struct gn_uv_udp *u, bool on)
{
    ref_socket(u->v4, on);
    ref_socket(u->v6, on);
}

void gn_uv_udp_close(struct gn_uv_udp *u, void (*closed)(void *data), void *data)
{
    if (!u) {
        return;
    }
    u->closing = true;
    u->closed = closed;
    u->closed_data = data;
    if (u->v4) {
        retire_socket(u->v4);
    }
    if (u->v6) {
        retire_socket(u->v6);
    }
    if (u->handles == 0) {
        finish_close(u);
    }
}

static void watch_socket(struct port_socket *s)
{
    const int events = gn_list_is_empty(&s->backlog) ? UV_READABLE : UV_READABLE | UV_WRITABLE;

    (void)uv_poll_start(&s->poll, events, on_poll); /* This call fails only if the handle is closing. */
}

static void wait_for_kernel(struct port_socket *s, const struct gn_os_udp_out *out)
{
    const struct gn_uv_udp_config *config = &s->port->config;
    struct waiting *w = NULL;

    if (s->backlog_bytes + out->train.len <= config->backlog_max) {
        w = gn_alloc_zeroed(config->alloc, 1, sizeof *w + out->train.len);
    }
    if (!w) {
        const size_t segment = out->train.segment < out->train.len ? out->train.segment : out->train.len;

        s->os.counters.dropped_full += (out->train.len + segment - 1) / segment;
        return;
    }
    w->out = *out;
    memcpy(w->bytes, out->data, out->train.len);
    w->out.data = w->bytes;
    gn_list_push_back(&s->backlog, &w->node);
    s->backlog_bytes += out->train.len;
    watch_socket(s);
}

/* Offers each datagram to the outlet callback, which can divert it into a tunnel. Returns true if the callback
 * accepted all of them. */
static bool give_to_outlet(const struct gn_uv_udp *u, const struct gn_os_udp_out *out)
{
    const struct gn_udp_train *t = &out->train;
    bool taken = u->outlet != NULL;

    for (size_t at = 0; taken && at < t->len; at += t->segment) {
        const struct gn_udp_packet packet = {.local = t->local,
                                             .remote = t->remote,
                                             .data = out->data + at,
                                             .len = t->len - at < t->segment ? t->len - at : t->segment,
                                             .ecn = t->ecn};
        taken = u->outlet(u->outlet_owner, &packet);
    }
    return taken;
}

static void send_staged(struct port_socket *s, struct gn_os_udp_out *outs, size_t count)
{
    size_t done = 0, left = 0;

    for (size_t i = 0; i < count; i++) {
        if (!give_to_outlet(s->port, &outs[i]) && !is_filtered(s, &outs[i].train.remote)) {
            outs[left++] = outs[i];
        }
    }
    count = left;
    if (gn_list_is_empty(&s->backlog)) { /* With a backlog, new datagrams are queued after it to preserve order. */
        done = gn_os_udp_send(&s->os, outs, count);
    }
    for (; done < count; done++) {
        wait_for_kernel(s, &outs[done]);
    }
}

static void flush_pool(struct gn_uv_udp_pool *pool)
{
    size_t from = 0;

    if (pool->flushing) {
        return;
    }
    pool->flushing = true;
    while (from < pool->staged_count) {
        size_t to = from + 1;

        while (to < pool->staged_count && pool->staged_for[to] == pool->staged_for[from]) {
            to++;
        }
        send_staged(pool->staged_for[from], &pool->staged[from], to - from);
        from = to;
    }
    pool->staged_count = 0;
    gn_poison(pool->stage, pool->stage_len);
    pool->stage_len = 0;
    pool->flushing = false;
    (void)uv_prepare_stop(&pool->prepare);
}

static void on_prepare(uv_prepare_t *handle)
{
    flush_pool(handle->data);
}

void gn_uv_udp_flush(struct gn_uv_udp *u)
{
    flush_pool(u->config.pool);
}

uint8_t *gn_uv_udp_reserve(struct gn_uv_udp *u)
{
    struct gn_uv_udp_pool *pool = u->config.pool;

    if (pool->staged_count == GN_OS_UDP_SEND_BATCH || STAGE_BYTES - pool->stage_len < GN_UV_UDP_TRAIN_MAX) {
        flush_pool(pool);
    }
    gn_unpoison(pool->stage + pool->stage_len, GN_UV_UDP_TRAIN_MAX);
    return pool->stage + pool->stage_len;
}

/* Appends the datagrams in `train` to the last queued batch if the addresses and datagram sizes are compatible.
 * Returns true if they were appended. */
static bool merge_train(struct gn_uv_udp_pool *pool, const struct port_socket *s, const struct gn_udp_train *train)
{
    if (pool->staged_count == 0 || pool->staged_for[pool->staged_count - 1] != s) {
        return false;
    }
    struct gn_udp_train *last = &pool->staged[pool->staged_count - 1].train;
    const bool single = train->len <= train->segment;
    const bool fits = train->segment == last->segment || (single && train->len <= last->segment);

    if (!fits || last->len % last->segment != 0 || last->len + train->len > GN_UV_UDP_TRAIN_MAX ||
        last->ecn != train->ecn || !gn_addr_eq(&last->remote, &train->remote) ||
        !gn_addr_eq(&last->local, &train->local)) {
        return false;
    }
    last->len += train->len;
    return true;
}

enum gn_err gn_uv_udp_commit(struct gn_uv_udp *u, const struct gn_udp_train *train)
{
    struct gn_uv_udp_pool *pool = u->config.pool;

    if (train->len == 0 || train->len > GN_UV_UDP_TRAIN_MAX || train->segment == 0 ||
        (train->remote.family != GN_ADDR_V4 && train->remote.family != GN_ADDR_V6) || train->remote.port == 0) {
        return GN_E_INVALID;
    }
    struct port_socket *s = *slot_of(u, train->remote.family);

    if (!s) {
        return GN_E_UNREACHABLE;
    }
    if (s->backlog_bytes + train->len > u->config.backlog_max) {
        s->os.counters.dropped_full += (train->len + train->segment - 1) / train->segment;
        return GN_E_FULL;
    }
    const struct gn_addr *source = is_unspecified(&train->local) ? source_for(s, &train->remote) : NULL;
    struct gn_udp_train sourced = *train;

    if (source) {
        sourced.local = *source;
    }
    if (is_stranded(u, &sourced.local)) {
        memset(sourced.local.ip, 0, sizeof sourced.local.ip);
    }
    if (!merge_train(pool, s, &sourced)) {
        pool->staged[pool->staged_count] =
            (struct gn_os_udp_out){.train = sourced, .data = pool->stage + pool->stage_len};
        if (pool->staged[pool->staged_count].train.segment > train->len) {
            pool->staged[pool->staged_count].train.segment = train->len;
        }
        pool->staged_for[pool->staged_count++] = s;
    }
    pool->stage_len += train->len;
    gn_poison(pool->stage + pool->stage_len, GN_UV_UDP_TRAIN_MAX - train->len);
    (void)uv_prepare_start(&pool->prepare, on_prepare);
    return GN_OK;
}

enum gn_err gn_uv_udp_send(struct gn_uv_udp *u, const struct gn_udp_train *train, const uint8_t *data)
{
    if (train->len == 0 || train->len > GN_UV_UDP_TRAIN_MAX) {
        return GN_E_INVALID;
    }
    memcpy(gn_uv_udp_reserve(u), data, train->len);
    return gn_uv_udp_commit(u, train);
}

enum gn_err gn_uv_udp_send_one(struct gn_uv_udp *u, const struct gn_addr *to, const struct gn_addr *local,
                               const uint8_t *data, size_t len)
{
    struct gn_udp_train train = {.remote = *to, .len = len, .segment = len};

    if (local) {
        train.local = *local;
    }
    return gn_uv_udp_send(u, &train, data);
}

void gn_uv_udp_send_now(const struct gn_uv_udp *u, const struct gn_addr *to, uint8_t ttl, const uint8_t *data,
                        size_t len)
{
    const struct port_socket *s = to->family == GN_ADDR_V6 ? u->v6 : u->v4;

    if (s && !u->closing && !is_filtered(s, to)) {
        const struct gn_addr *source = source_for(s, to);

        gn_os_udp_send_now(&s->os, to, is_stranded(u, source) ? NULL : source, ttl, data, len);
    }
}

void gn_uv_udp_set_stranded(struct gn_uv_udp *u, const struct gn_addr *addrs, size_t len)
{
    for (u->stranded_len = 0; u->stranded_len < len && u->stranded_len < GN_UV_UDP_STRANDED_MAX; u->stranded_len++) {
        u->stranded[u->stranded_len] = addrs[u->stranded_len];
    }
}

void gn_uv_udp_set_outlet(struct gn_uv_udp *u, gn_uv_udp_outlet_fn outlet, void *owner)
{
    gn_uv_udp_flush(u);
    u->outlet = outlet;
    u->outlet_owner = owner;
}

void gn_uv_udp_set_observer(struct gn_uv_udp *u, void (*observe)(void *data, const struct gn_udp_packet *packet),
                            void *data)
{
    u->observe = observe;
    u->observer_data = data;
}

void gn_uv_udp_deliver(struct gn_uv_udp *u, const struct gn_udp_packet *packet)
{
    if (u->closing) {
        return;
    }
    u->config.receive(u->config.owner, packet);
    if (!u->closing && u->config.received) {
        u->config.received(u->config.owner);
    }
}

static bool on_datagram(void *data, const struct gn_udp_packet *packet)
{
    struct port_socket *s = data;

    if (is_filtered(s, &packet->remote)) {
        return true;
    }
    if (s->wildcard) {
        gn_os_sources_record(&s->sources, &packet->remote, &packet->local, loop_time(s->port));
        s->arriving = packet;
    }
    if (s->port->observe) {
        s->port->observe(s->port->observer_data, packet);
    }
    s->port->config.receive(s->port->config.owner, packet);
    s->arriving = NULL;
    return !s->retired;
}

static void receive_batches(struct port_socket *s)
{
    struct gn_uv_udp *u = s->port;

    for (unsigned i = 0; i < BATCHES_PER_WAKE && !s->retired; i++) {
        bool more = false;
        const enum gn_err err = gn_os_udp_receive(&s->os, &more, u->config.pool->received, on_datagram, s);

        if (err == GN_E_AGAIN) {
            break;
        }
        if (err != GN_OK) {
            GN_LOG(u->config.log, GN_LOG_ERROR, "udp.receive.failed", GN_F_ADDR("addr", &s->os.bound),
                   GN_F_ERR("err", err));
            (void)uv_poll_stop(&s->poll);
            break;
        }
        if (!u->closing && u->config.received) {
            u->config.received(u->config.owner);
        }
        if (!more) {
            break;
        }
    }
}

static void send_backlog(struct port_socket *s)
{
    struct gn_uv_udp *u = s->port;

    for (unsigned i = 0; i < BACKLOG_PER_WAKE && !gn_list_is_empty(&s->backlog); i++) {
        struct gn_list_node *n = gn_list_first(&s->backlog);
        struct waiting *w = GN_CONTAINER_OF(n, struct waiting, node);
        const size_t before = w->out.train.len;
        const bool is_dropped = is_filtered(s, &w->out.train.remote);
        const size_t done = is_dropped ? 1U : gn_os_udp_send(&s->os, &w->out, 1);

        s->backlog_bytes -= is_dropped ? before : before - w->out.train.len;
        if (done == 0) {
            return;
        }
        gn_list_remove(n);
        gn_alloc_free(u->config.alloc, w);
    }
    if (gn_list_is_empty(&s->backlog)) {
        watch_socket(s);
        if (u->config.writable) {
            u->config.writable(u->config.owner);
        }
    }
}

static void on_poll(uv_poll_t *handle, int status, int events)
{
    struct port_socket *s = handle->data;

    if (status < 0) {
        /* libuv stops the handle on a socket error. Restart it, and let a receive call clear the error. */
        watch_socket(s);
        events = UV_READABLE;
    }
    if ((events & UV_WRITABLE) && !s->retired) {
        send_backlog(s);
    }
    if ((events & UV_READABLE) && !s->retired) {
        receive_batches(s);
    }
}

bool gn_uv_udp_blocked(const struct gn_uv_udp *u)
{
    return (u->v4 && !gn_list_is_empty(&u->v4->backlog)) || (u->v6 && !gn_list_is_empty(&u->v6->backlog));
}

void gn_uv_udp_counters(const struct gn_uv_udp *u, struct gn_os_udp_counters *out)
{
    *out = u->retired;
    if (u->v4) {
        gn_os_udp_counters_add(out, &u->v4->os.counters);
    }
    if (u->v6) {
        gn_os_udp_counters_add(out, &u->v6->os.counters);
    }
}
