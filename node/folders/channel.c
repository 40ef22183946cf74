/* node/folders/channel.c - pipelines requests to one member, parses its replies and detects its silence. */
#include "node/folders/channel.h"

#include "base/os_clock.h"
#include "base/os_random.h"
#include "node/transfer/client.h"
#include "transport/link/link_info.h"

/* Maximum size of the outstanding replies, which fills a path of 400 Mbit/s with a round trip of 600 ms. */
#define WINDOW ((size_t)32 * 1024U * 1024U)
#define EARLY_REQUESTS_MAX 1024U /* Maximum number of requests that are buffered before the stream opens. */
/* Flow-control credit is withheld while more received bytes than this wait for worker threads. */
#define BACKLOG_MAX ((size_t)6 * 1024U * 1024U)
#define UNUSED_AFTER GN_SECONDS(2)
/* A member is silent if it delivers neither a reply nor PROGRESS_BYTES in this time plus four probe timeouts. */
#define SILENT_AFTER GN_SECONDS(6)
#define PROGRESS_BYTES 4096U
/* A member may delay a reply with WAIT for this time, plus the time to hash the content at SLOWEST_HASHING. */
#define WAIT_MAX GN_SECONDS(60)
#define SLOWEST_HASHING 5U /* Bytes per microsecond. */

struct pending {
    struct gn_folder_wire_request request;
    void *token;
};

struct gn_folder_channel {
    struct gn_folder_shared *shared;
    struct gn_folder_channel_owner owner;
    struct gn_transfer_client client;
    struct gn_folder_wire_session session;
    uint8_t header[GN_FOLDER_WIRE_REPLY];
    struct gn_folder_reply *reply; /* The reply whose body is arriving, or NULL. */
    size_t progress_bytes;         /* Bytes that have arrived since progress_at. */
    gn_time_us progress_at;
    gn_time_us front_at; /* Time since which the oldest request has been the next one to be answered. */
    size_t outstanding;  /* Total size of the bodies that were requested and have not arrived. */
    struct pending ring[GN_FOLDER_WIRE_PENDING_MAX]; /* The storage of client.pending. */
};

static bool is_open(const struct gn_folder_channel *c)
{
    return c->client.link && !gn_link_is_over(c->client.link);
}

static void note_progress(struct gn_folder_channel *c, gn_time_us now)
{
    c->progress_at = now;
    c->progress_bytes = 0;
}

/* Ends the oldest request. */
static void deliver(struct gn_folder_channel *c, struct gn_folder_reply *reply, enum gn_err err)
{
    const struct pending p = *(struct pending *)gn_transfer_queue_at(&c->client.pending, 0);
    gn_transfer_queue_pop(&c->client.pending, 1);
    GN_CHECK(c->outstanding >= gn_folder_wire_body_len(&p.request) && (reply != NULL) == (err == GN_OK));
    c->outstanding -= gn_folder_wire_body_len(&p.request);
    c->front_at = gn_os_clock_now();
    note_progress(c, c->front_at);
    c->owner.replied(p.token, reply, err);
}

static enum gn_err parse_header(struct gn_folder_channel *c, bool was_compressed)
{
    const struct pending *oldest = gn_transfer_queue_at(&c->client.pending, 0);
    const struct gn_folder_wire_request *r = &oldest->request;
    enum gn_folder_wire_status status;
    if (c->client.pending.len == 0 || gn_folder_wire_reply_read(&status, r, c->header))
        return GN_E_MALFORMED;
    const gn_time_us now = gn_os_clock_now();
    switch (status) {
    case GN_FOLDER_WIRE_OK:
        c->reply = gn_folder_reply_new(c->shared, r);
        return c->reply ? GN_OK : GN_E_NO_MEMORY;
    case GN_FOLDER_WIRE_NOT_FOUND:
        deliver(c, NULL, GN_E_NOT_FOUND);
        break;
    case GN_FOLDER_WIRE_CHANGED:
        deliver(c, NULL, GN_E_CHANGED);
        break;
    case GN_FOLDER_WIRE_FAILED:
        deliver(c, NULL, GN_E_IO);
        break;
    case GN_FOLDER_WIRE_WAIT:
        if (was_compressed) /* One packet could otherwise hold a million of these messages. */
            return GN_E_MALFORMED;
        if (gn_time_sub(now, c->front_at) > WAIT_MAX + r->length / SLOWEST_HASHING)
            return GN_E_TIMEOUT;
        note_progress(c, now);
        break;
    }
    return GN_OK;
}

static bool is_backlog_full(struct gn_transfer_client *client)
{
    return GN_CONTAINER_OF(client, struct gn_folder_channel, client)->shared->backlog > BACKLOG_MAX;
}

static void give_credit(struct gn_folder_channel *c, uint64_t received)
{
    gn_transfer_client_credit(&c->client, received, is_backlog_full(&c->client) ? UINT64_MAX : 0);
}

void gn_folder_channel_resume(struct gn_folder_channel *c)
{
    give_credit(c, 0);
}

static enum gn_err parse_replies(struct gn_transfer_client *client, struct gn_slice data, bool was_compressed)
{
    struct gn_folder_channel *c = GN_CONTAINER_OF(client, struct gn_folder_channel, client);
    enum gn_err err = GN_OK;
    while (!err && data.len > 0 && gn_collect_feed(&c->client.in, &data)) {
        struct gn_folder_reply *complete = c->reply;
        c->reply = NULL;
        if (complete)
            deliver(c, complete, GN_OK);
        else
            err = parse_header(c, was_compressed);
        if (c->reply)
            gn_collect_begin(&c->client.in, c->reply->body, c->reply->len);
        else
            gn_collect_begin(&c->client.in, c->header, sizeof c->header);
    }
    return err;
}

static bool is_wait(const uint8_t *header)
{
    return header[0] == GN_FOLDER_WIRE_WAIT;
}

static const struct gn_transfer_parser parser = {
    .parse = parse_replies, .is_backlog_full = is_backlog_full, .is_interim = is_wait};

static void on_data(void *user, struct gn_slice data, bool fin)
{
    struct gn_folder_channel *c = user;
    c->progress_bytes += data.len;
    if (gn_transfer_client_receive(&c->client, data) || fin)
        gn_link_abort(c->client.link, GN_LINK_BAD_REQUEST);
    give_credit(c, data.len);
}

static void on_resume(void *user)
{
    if (is_open(user))
        on_data(user, gn_slice_of(NULL, 0), false);
}

static void on_writable(void *user)
{
    struct gn_folder_channel *c = user;
    c->owner.changed(c->owner.data);
}

static void on_closed(void *user, enum gn_err err)
{
    struct gn_folder_channel *c = user;
    (void)err;
    c->client.link = NULL;
    c->owner.changed(c->owner.data);
}

static void write_or_abort(struct gn_folder_channel *c, const uint8_t *bytes, size_t len)
{
    if (is_open(c) && gn_link_write(c->client.link, gn_slice_of(bytes, len), false))
        gn_link_abort(c->client.link, GN_LINK_INTERNAL);
}

static void send_offer(struct gn_folder_channel *c)
{
    uint8_t bytes[GN_FOLDER_WIRE_REQUEST];
    struct gn_folder_wire_request r = {.op = GN_FOLDER_WIRE_DATA, .count = 1, .length = 1};
    gn_transfer_client_offer(&c->client, r.root, !c->shared->env.no_compression);
    gn_folder_wire_request_write(bytes, &c->session, &r);
    write_or_abort(c, bytes, sizeof bytes);
}

enum gn_err gn_folder_channel_new(struct gn_folder_channel **out, struct gn_folder_shared *shared,
                                  const struct gn_contact *peer, const uint8_t seal_key[32],
                                  const struct gn_folder_channel_owner *owner)
{
    static const struct gn_link_stream_ops ops = {.data = on_data, .writable = on_writable, .closed = on_closed};
    const struct gn_folder_transfer_env *env = &shared->env;
    *out = NULL;
    if (!env->links)
        return GN_E_UNSUPPORTED;
    uint8_t nonce[GN_FOLDER_WIRE_NONCE];
    if (gn_os_random_fill(nonce, sizeof nonce))
        return GN_E_SYSTEM;
    struct gn_folder_channel *c = gn_alloc_zeroed(env->alloc, 1, sizeof *c);
    if (!c)
        return GN_E_NO_MEMORY;
    c->client = (struct gn_transfer_client){
        .parser = &parser,
        .alloc = env->alloc,
        .budget = env->budget,
        .pending = {.items = c->ring, .item_size = sizeof c->ring[0], .cap = GN_ARRAY_LEN(c->ring)}};
    const enum gn_err err = gn_links_open(env->links, &c->client.link, peer, GN_LINK_FOLDER, &ops, c);
    if (err) {
        gn_alloc_free(env->alloc, c);
        return err;
    }
    uint8_t greeting[GN_FOLDER_WIRE_GREETING];
    const struct gn_folder_wire_parties parties = {.seal_key = seal_key, .client = &env->self, .server = &peer->id};
    c->shared = shared;
    c->owner = *owner;
    c->progress_at = gn_os_clock_now();
    gn_collect_begin(&c->client.in, c->header, sizeof c->header);
    gn_folder_wire_greet(greeting, &c->session, &parties, nonce);
    write_or_abort(c, greeting, sizeof greeting);
    gn_alarm_init(&c->client.resume, &shared->group, on_resume, c);
    send_offer(c);
    *out = c;
    return GN_OK;
}

void gn_folder_channel_close(struct gn_folder_channel *c)
{
    if (!c)
        return;
    if (c->client.link)
        gn_link_drop(c->client.link, GN_LINK_DONE);
    gn_folder_reply_free(c->shared, c->reply);
    while (c->client.pending.len > 0)
        deliver(c, NULL, GN_E_UNREACHABLE);
    gn_transfer_client_fini(&c->client);
    gn_alloc_free(c->shared->env.alloc, c);
}

bool gn_folder_channel_is_extended(const struct gn_folder_channel *c)
{
    return c->client.is_extended;
}

gn_time_us gn_folder_channel_min_rtt(const struct gn_folder_channel *c)
{
    return is_open(c) ? gn_link_info_min_rtt(c->client.link) : 0;
}

bool gn_folder_channel_has_room(const struct gn_folder_channel *c)
{
    if (!is_open(c))
        return c->client.pending.len ==
               0; /* The request then fails, which reports the end of the stream to the owner. */
    return c->outstanding < WINDOW &&
           c->client.pending.len < (gn_link_stands(c->client.link)
                                        ? GN_FOLDER_WIRE_PENDING_MAX - c->client.is_negotiating
                                        : EARLY_REQUESTS_MAX);
}

void gn_folder_channel_send(struct gn_folder_channel *c, const struct gn_folder_wire_request *r, void *token)
{
    uint8_t bytes[GN_FOLDER_WIRE_REQUEST];
    gn_folder_wire_request_write(bytes, &c->session, r);
    write_or_abort(c, bytes, sizeof bytes);
    if (c->client.pending.len == 0) {
        c->front_at = gn_os_clock_now();
        note_progress(c, c->front_at);
    }
    if (r->op == GN_FOLDER_WIRE_MISMATCH)
        return;
    gn_transfer_queue_push(&c->client.pending, &(struct pending){.request = *r, .token = token});
    c->outstanding += gn_folder_wire_body_len(r);
}

void *gn_folder_channel_oldest(struct gn_folder_channel *c)
{
    return c->client.pending.len > 0 ? ((struct pending *)gn_transfer_queue_at(&c->client.pending, 0))->token : NULL;
}

/* Returns true if a delay is not the member's fault. The links have their own timeout for a connection attempt. */
static bool is_delay_excused(const struct gn_folder_channel *c, gn_time_us now)
{
    return !gn_links_connected(c->shared->env.links, &gn_link_peer(c->client.link)->id) ||
           gn_transfer_client_is_throttled(&c->client, now);
}

enum gn_folder_channel_state gn_folder_channel_check(struct gn_folder_channel *c, gn_time_us now)
{
    if (c->client.pending.len == 0)
        return is_open(c) && gn_time_sub(now, c->progress_at) < UNUSED_AFTER ? GN_FOLDER_CHANNEL_WORKING
                                                                             : GN_FOLDER_CHANNEL_UNUSED;
    if (!is_open(c))
        return GN_FOLDER_CHANNEL_FAILED;
    if (c->progress_bytes >= PROGRESS_BYTES || is_delay_excused(c, now))
        note_progress(c, now);
    const gn_time_us configured = c->shared->env.silent_after;
    const gn_time_us timeout = (configured ? configured : SILENT_AFTER) + 4U * gn_link_pto(c->client.link);
    const gn_time_us quiet = gn_time_sub(now, c->progress_at);
    const bool other_stream_active = gn_transfer_client_peer_is_busy(&c->client, timeout, now);
    return quiet < (other_stream_active ? WAIT_MAX : timeout) ? GN_FOLDER_CHANNEL_WORKING : GN_FOLDER_CHANNEL_FAILED;
}
