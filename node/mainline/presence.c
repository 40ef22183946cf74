/* node/mainline/presence.c - opens, accepts and refreshes the streams between members. */
#include "node/mainline/presence.h"

#include "base/check.h"
#include "overlay/overlay.h"

#define REFRESH_EVERY GN_SECONDS(15) /* Many routers forget an idle mapping after 30 s. */
#define JOIN_THROUGH_ME 1U

/* A member that is reached through a punched hole must not be used as a bootstrap peer. It would enter the routing
 * table, and would conclude from the requests that it is publicly reachable. */
static bool may_be_bootstrap_peer(const struct gn_presence_stream *s)
{
    const struct gn_overlay *o = gn_host_overlay(s->all->host);
    const struct gn_addr addr = gn_link_addr(s->stream);

    return s->all->is_declared || gn_addr_is_private(&addr) || (gn_overlay_is_server(o) && gn_overlay_is_public(o));
}

static void send_presence(const struct gn_presence_stream *s)
{
    const uint8_t byte = may_be_bootstrap_peer(s) ? JOIN_THROUGH_ME : 0U;

    if (gn_link_write(s->stream, gn_slice_of(&byte, 1), false))
        gn_link_abort(s->stream, GN_LINK_INTERNAL);
}

static void join_through_member(struct gn_presence_stream *s)
{
    const struct gn_command command = {.type = GN_CMD_BOOTSTRAP,
                                       .contact = {.id = s->peer, .addr = gn_link_addr(s->stream)}};
    gn_op_id op = 0;

    s->has_joined =
        gn_addr_is_usable(&command.contact.addr) && gn_host_command(s->all->host, &op, &command, NULL, NULL) == GN_OK;
}

static void on_presence_writable(void *user)
{
    struct gn_presence_stream *s = user;

    if (s->has_opened)
        return;
    s->has_opened = true;
    send_presence(s);
}

static void handle_presence(struct gn_presence_stream *s, uint8_t byte)
{
    const bool is_inbound = s >= &s->all->streams[GN_PRESENCE_MAX];

    if (!s->has_joined && byte == JOIN_THROUGH_ME)
        join_through_member(s);
    if (is_inbound)
        send_presence(s);
}

static void on_presence_data(void *user, struct gn_slice data, bool fin)
{
    struct gn_presence_stream *s = user;

    gn_link_consume(s->stream, data.len);
    if (fin)
        gn_link_abort(s->stream, GN_LINK_DONE);
    else if (data.len > 0)
        handle_presence(s, data.data[data.len - 1U]);
}

static void on_presence_closed(void *user, enum gn_err err)
{
    struct gn_presence_stream *s = user;
    const struct gn_id peer = s->peer;

    s->stream = NULL;
    /* The member may only have moved. If this dial fails too, the member list asks again later. */
    if (s->has_opened && err == GN_E_TIMEOUT)
        gn_presence_add(s->all, &peer);
}

static const struct gn_link_stream_ops outbound_ops = {
    .data = on_presence_data, .writable = on_presence_writable, .closed = on_presence_closed};
static const struct gn_link_stream_ops inbound_ops = {.data = on_presence_data, .closed = on_presence_closed};

/* Returns an unused entry in one half of the table, or NULL. */
static struct gn_presence_stream *reserve_presence(struct gn_presence *p, size_t first, const struct gn_id *peer)
{
    for (size_t i = first; i < first + GN_PRESENCE_MAX; i++) {
        if (!p->streams[i].stream) {
            p->streams[i] = (struct gn_presence_stream){.all = p, .peer = *peer};
            return &p->streams[i];
        }
    }
    return NULL;
}

void gn_presence_add(struct gn_presence *p, const struct gn_id *peer)
{
    for (size_t i = 0; i < GN_ARRAY_LEN(p->streams); i++)
        if (p->streams[i].stream && gn_id_eq(&p->streams[i].peer, peer))
            return;
    struct gn_presence_stream *s = reserve_presence(p, 0, peer);

    if (s &&
        gn_links_open(gn_host_links(p->host), &s->stream, &(struct gn_contact){.id = *peer}, GN_LINK_PRESENCE,
                      &outbound_ops, s) == GN_OK &&
        gn_link_stands(s->stream))
        on_presence_writable(s);
}

static void admit_presence(void *owner, struct gn_link_stream *stream, struct gn_slice first)
{
    struct gn_presence_stream *s = reserve_presence(owner, GN_PRESENCE_MAX, &gn_link_peer(stream)->id);

    if (!s) {
        gn_link_abort(stream, GN_LINK_BUSY);
        return;
    }
    s->stream = stream;
    gn_link_hand_over(stream, &inbound_ops, s);
    handle_presence(s, first.data[0]);
}

static const struct gn_link_protocol protocol = {.kind = GN_LINK_PRESENCE, .message_max = 1, .admit = admit_presence};

static void refresh_presence(void *data)
{
    const struct gn_presence *p = data;

    for (size_t i = 0; i < GN_PRESENCE_MAX; i++)
        if (p->streams[i].stream && gn_link_stands(p->streams[i].stream))
            send_presence(&p->streams[i]);
}

size_t gn_presence_list(const struct gn_presence *p, struct gn_contact *out, size_t cap)
{
    size_t len = 0;

    for (size_t i = 0; i < GN_ARRAY_LEN(p->streams) && len < cap; i++) {
        const struct gn_presence_stream *s = &p->streams[i];
        size_t same = 0;
        while (same < len && !gn_id_eq(&out[same].id, &s->peer))
            same++;
        if (same == len && s->stream && gn_link_stands(s->stream))
            out[len++] = (struct gn_contact){.id = s->peer, .addr = gn_link_addr(s->stream)};
    }
    return len;
}

void gn_presence_init(struct gn_presence *p, struct gn_host *host, struct gn_group *group, bool is_declared)
{
    p->host = host;
    p->is_declared = is_declared;
    gn_alarm_init(&p->alarm, group, refresh_presence, p);
    gn_alarm_repeat(&p->alarm, REFRESH_EVERY, REFRESH_EVERY);
    gn_link_admission_start(&p->admission, gn_host_links(host), &protocol, p);
}

void gn_presence_fini(struct gn_presence *p)
{
    if (!p->host)
        return;
    gn_link_admission_stop(&p->admission);
    for (size_t i = 0; i < GN_ARRAY_LEN(p->streams); i++)
        if (p->streams[i].stream)
            gn_link_drop(p->streams[i].stream, GN_LINK_SHUTDOWN);
}
