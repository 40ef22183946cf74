#include "transport/nat/stun/turn.h"

#include <sodium.h>
#include <string.h>

#include "base/check.h"
#include "base/delay.h"

#define FIRST_WAIT GN_MS(500)
/* Maximum number of times that a request is sent. With this value, a request times out after 39.5 s. */
#define TRIES 7U
#define LAST_TRIES 2U /* Maximum number of times that the request to delete the allocation is sent. */
#define LAST_WAIT 16U /* Time to wait for a response after the last transmission, as a multiple of FIRST_WAIT. */
/* Interval at which a channel is refreshed. Its permission expires after 5 minutes, and the channel itself after 10
 * (RFC 8656 sections 9 and 12). */
#define REBIND GN_MINUTES(4)
#define CHANNEL GN_MINUTES(10)
#define UNUSED GN_MINUTES(5) /* Delay before an expired channel's number is reused (RFC 8656 section 12). */
#define PERMISSION GN_MINUTES(5)
#define PERMISSION_MARGIN GN_MINUTES(2) /* A permission that is in use is renewed this long before it expires. */
#define FIRST_CHANNEL 0x4000U
#define UDP (UINT32_C(17) << 24)

/* ---- Starting and closing ---- */

static bool set_text(struct gn_turn_text *t, struct gn_slice s)
{
    if (s.len > sizeof t->data)
        return false;
    memcpy(t->data, s.data, s.len);
    t->len = s.len;
    return true;
}

static struct gn_slice text_of(const struct gn_turn_text *t)
{
    return gn_slice_of(t->data, t->len);
}

static void begin_turn_request(struct gn_turn *t, struct gn_turn_request *r, gn_time_us now)
{
    gn_rng_bytes(t->rng, r->id, sizeof r->id);
    r->sent = 0;
    r->due = now;
}

enum gn_err gn_turn_init(struct gn_turn *t, struct gn_slice username, struct gn_slice password, struct gn_rng *rng)
{
    *t = (struct gn_turn){.rng = rng};
    if (!set_text(&t->username, username) || !set_text(&t->password, password))
        return GN_E_LIMIT;
    for (size_t i = 0; i < GN_TURN_PEERS_MAX; i++)
        t->peers[i].bind.due = GN_TIME_NEVER;
    for (size_t i = 0; i < GN_TURN_PERMITS_MAX; i++)
        t->permits[i].request.due = GN_TIME_NEVER;
    begin_turn_request(t, &t->allocation, 0);
    return GN_OK;
}

void gn_turn_wipe(struct gn_turn *t)
{
    sodium_memzero(t, sizeof *t);
}

static void end_failed_turn(struct gn_turn *t, unsigned code)
{
    t->code = code;
    t->phase = GN_TURN_ENDS;
}

void gn_turn_close(struct gn_turn *t, gn_time_us now)
{
    if (t->phase >= GN_TURN_CLOSES)
        return;
    t->phase = GN_TURN_CLOSES;
    begin_turn_request(t, &t->allocation, now);
}

void gn_turn_verify(struct gn_turn *t, gn_time_us now)
{
    if (t->phase == GN_TURN_STANDS && t->allocation.sent == 0)
        t->allocation.due = now;
}

/* ---- Requests ---------------------------------------------------------------------------------------------------- */

static void finish_turn_request(const struct gn_turn *t, struct gn_turn_event *ev, struct gn_writer *w)
{
    if (t->has_key) {
        gn_stun_put(w, GN_STUN_USERNAME, t->username.data, t->username.len);
        gn_stun_put(w, GN_STUN_REALM, t->realm.data, t->realm.len);
        gn_stun_put(w, GN_STUN_NONCE, t->nonce.data, t->nonce.len);
        gn_stun_put_integrity(w, t->key, sizeof t->key);
    }
    ev->type = GN_TURN_SEND;
    ev->len = gn_stun_end(w);
    GN_CHECK(ev->len > 0);
}

static void write_turn_request(const struct gn_turn *t, struct gn_turn_event *ev, const struct gn_turn_request *r,
                               enum gn_stun_method method, const struct gn_turn_peer *peer)
{
    struct gn_writer w;
    gn_stun_begin(&w, ev->packet, sizeof ev->packet, GN_STUN_REQUEST, method, r->id);
    if (method == GN_STUN_ALLOCATE)
        gn_stun_put_u32(&w, GN_STUN_REQUESTED_TRANSPORT, UDP);
    if (method == GN_STUN_REFRESH && t->phase == GN_TURN_CLOSES)
        gn_stun_put_u32(&w, GN_STUN_LIFETIME, 0);
    if (peer) {
        gn_stun_put_u32(&w, GN_STUN_CHANNEL_NUMBER, (FIRST_CHANNEL + (uint32_t)(peer - t->peers)) << 16);
        gn_stun_put_addr(&w, GN_STUN_XOR_PEER_ADDRESS, &peer->addr);
    }
    finish_turn_request(t, ev, &w);
}

/* Schedules the next retransmission. Returns false if the request has already been sent `tries` times. */
static bool schedule_turn_retry(struct gn_turn_request *r, unsigned tries, gn_time_us now)
{
    if (r->sent == tries)
        return false;
    r->sent++;
    r->due = gn_time_add(now, r->sent == TRIES ? FIRST_WAIT * LAST_WAIT
                                               : gn_delay_doubled(FIRST_WAIT, r->sent - 1U, GN_TIME_NEVER));
    return true;
}

static void step_allocation(struct gn_turn *t, struct gn_turn_event *ev, gn_time_us now)
{
    bool closing = t->phase == GN_TURN_CLOSES;
    if (schedule_turn_retry(&t->allocation, closing ? LAST_TRIES : TRIES, now)) {
        write_turn_request(t, ev, &t->allocation, t->phase == GN_TURN_ALLOCATES ? GN_STUN_ALLOCATE : GN_STUN_REFRESH,
                           NULL);
    } else if (closing) {
        ev->type = GN_TURN_GONE;
        t->phase = GN_TURN_ENDED;
    } else {
        end_failed_turn(t, 0);
    }
}

static void free_turn_peer(struct gn_turn_peer *p)
{
    *p = (struct gn_turn_peer){.bind.due = GN_TIME_NEVER};
}

static void report_turn_peer_event(struct gn_turn_event *ev, struct gn_turn_peer *p)
{
    ev->type = p->news;
    ev->peer = p->addr;
    ev->code = p->code;
    p->news = GN_TURN_NOTHING;
    if (ev->type == GN_TURN_REFUSED)
        free_turn_peer(p);
}

static void step_peer(struct gn_turn *t, struct gn_turn_event *ev, struct gn_turn_peer *p, gn_time_us now)
{
    if (p->state == GN_TURN_LEFT) {
        free_turn_peer(p);
    } else if (schedule_turn_retry(&p->bind, TRIES, now)) {
        write_turn_request(t, ev, &p->bind, GN_STUN_CHANNEL_BIND, p);
    } else {
        p->news = GN_TURN_REFUSED;
        report_turn_peer_event(ev, p);
    }
}

static void step_permit(struct gn_turn *t, struct gn_turn_event *ev, struct gn_turn_permit *p, gn_time_us now)
{
    struct gn_writer w;
    if (p->granted) {
        p->granted = false;
        ev->type = GN_TURN_BOUND;
        ev->peer = p->addr;
    } else if (p->request.due <= now && schedule_turn_retry(&p->request, TRIES, now)) {
        gn_stun_begin(&w, ev->packet, sizeof ev->packet, GN_STUN_REQUEST, GN_STUN_CREATE_PERMISSION, p->request.id);
        gn_stun_put_addr(&w, GN_STUN_XOR_PEER_ADDRESS, &p->addr);
        finish_turn_request(t, ev, &w);
    } else if (p->request.due <= now) {
        begin_turn_request(t, &p->request, GN_TIME_NEVER);
    }
}

static bool report_turn_event(struct gn_turn *t, struct gn_turn_event *ev)
{
    if (t->phase == GN_TURN_ENDS) {
        t->phase = GN_TURN_ENDED;
        ev->type = GN_TURN_FAILED;
        ev->code = t->code;
        ev->peer = t->alternate;
    } else if (t->ready) {
        t->ready = false;
        ev->type = GN_TURN_READY;
        ev->relayed = t->relayed;
        ev->mapped = t->mapped;
    }
    return ev->type != GN_TURN_NOTHING;
}

void gn_turn_step(struct gn_turn *t, struct gn_turn_event *ev, gn_time_us now)
{
    *ev = (struct gn_turn_event){.type = GN_TURN_NOTHING};
    if (report_turn_event(t, ev) || t->phase == GN_TURN_ENDED)
        return;
    if (t->allocation.due <= now) {
        step_allocation(t, ev, now);
        if (ev->type != GN_TURN_NOTHING || report_turn_event(t, ev))
            return;
    }
    for (size_t i = 0; i < GN_TURN_PEERS_MAX && t->phase == GN_TURN_STANDS && ev->type == GN_TURN_NOTHING; i++) {
        struct gn_turn_peer *p = &t->peers[i];
        if (p->news != GN_TURN_NOTHING)
            report_turn_peer_event(ev, p);
        else if (p->bind.due <= now)
            step_peer(t, ev, p, now);
    }
    for (size_t i = 0; i < GN_TURN_PERMITS_MAX && t->phase == GN_TURN_STANDS && ev->type == GN_TURN_NOTHING; i++)
        step_permit(t, ev, &t->permits[i], now);
}

gn_time_us gn_turn_deadline(const struct gn_turn *t)
{
    gn_time_us next = t->allocation.due;
    if (t->phase == GN_TURN_ENDED)
        return GN_TIME_NEVER;
    if (t->phase == GN_TURN_ENDS || t->ready)
        return 0;
    for (size_t i = 0; i < GN_TURN_PEERS_MAX && t->phase == GN_TURN_STANDS; i++)
        next = gn_time_min(next, t->peers[i].news != GN_TURN_NOTHING ? 0 : t->peers[i].bind.due);
    for (size_t i = 0; i < GN_TURN_PERMITS_MAX && t->phase == GN_TURN_STANDS; i++)
        next = gn_time_min(next, t->permits[i].granted ? 0 : t->permits[i].request.due);
    return next;
}

/* ---- Responses ---- */

/* Stores the realm and nonce from a 401 or 438 challenge. Returns false if the error is a final refusal. */
static bool accept_challenge(struct gn_turn *t, const struct gn_stun *m, unsigned code)
{
    struct gn_slice realm, nonce;
    if (code != 438 && (code != 401 || t->has_key))
        return false;
    if (!gn_stun_find(m, &realm, GN_STUN_REALM) || !gn_stun_find(m, &nonce, GN_STUN_NONCE) ||
        !set_text(&t->realm, realm) || !set_text(&t->nonce, nonce))
        return false;
    gn_stun_long_term_key(t->key, text_of(&t->username), text_of(&t->realm), text_of(&t->password));
    t->has_key = true;
    return true;
}

static void on_allocation(struct gn_turn *t, const struct gn_stun *m, gn_time_us now)
{
    uint32_t lifetime_s = 0;
    unsigned code = m->class == GN_STUN_ERROR ? gn_stun_error(m) : 0;
    if (m->class == GN_STUN_ERROR && accept_challenge(t, m, code)) {
        begin_turn_request(t, &t->allocation, now);
        return;
    }
    if (t->phase == GN_TURN_CLOSES) {
        /* While the allocation is being deleted, any response ends the wait, even an error. */
        t->allocation.sent = LAST_TRIES;
        t->allocation.due = now;
        return;
    }
    /* If the request was authenticated, a response that redirects to a different server must be authenticated too
     * (RFC 8489 section 10). */
    if (t->phase == GN_TURN_ALLOCATES && code == GN_TURN_TRY_ALTERNATE &&
        ((t->has_key && gn_stun_authentic(m, t->key, sizeof t->key)) ||
         !gn_stun_find_addr(m, &t->alternate, GN_STUN_ALTERNATE_SERVER)))
        t->alternate.family = GN_ADDR_NONE;
    if (t->phase == GN_TURN_ALLOCATES && m->class == GN_STUN_SUCCESS) {
        if (!gn_stun_find_addr(m, &t->relayed, GN_STUN_XOR_RELAYED_ADDRESS) ||
            !gn_stun_find_addr(m, &t->mapped, GN_STUN_XOR_MAPPED_ADDRESS)) {
            end_failed_turn(t, 0);
            return;
        }
        t->phase = GN_TURN_STANDS;
        t->ready = true;
    }
    if (m->class == GN_STUN_ERROR || !gn_stun_find_u32(m, &lifetime_s, GN_STUN_LIFETIME) || !lifetime_s)
        end_failed_turn(t, code);
    else
        begin_turn_request(t, &t->allocation, gn_time_add(now, GN_SECONDS(lifetime_s) / 2));
}

static void on_bound(struct gn_turn *t, const struct gn_stun *m, struct gn_turn_peer *p, gn_time_us now)
{
    if (m->class == GN_STUN_SUCCESS) {
        p->news = p->bound_to ? p->news : GN_TURN_BOUND;
        p->bound_to = gn_time_add(now, CHANNEL);
        begin_turn_request(t, &p->bind, gn_time_add(now, REBIND));
        return;
    }
    p->code = gn_stun_error(m);
    if (accept_challenge(t, m, p->code))
        begin_turn_request(t, &p->bind, now);
    else
        p->news = GN_TURN_REFUSED;
}

static void on_permit_response(struct gn_turn *t, const struct gn_stun *m, struct gn_turn_permit *p, gn_time_us now)
{
    const bool challenged = m->class == GN_STUN_ERROR && accept_challenge(t, m, gn_stun_error(m));
    p->granted = m->class == GN_STUN_SUCCESS;
    if (p->granted)
        p->valid_to = gn_time_add(now, PERMISSION);
    begin_turn_request(t, &p->request, challenged ? now : GN_TIME_NEVER);
}

static bool answers_turn_request(const struct gn_turn_request *r, const struct gn_stun *m)
{
    return r->sent > 0 && memcmp(r->id, m->id, sizeof r->id) == 0;
}

static void on_message(struct gn_turn *t, const uint8_t *data, size_t len, gn_time_us now)
{
    struct gn_stun m;
    if (t->phase >= GN_TURN_ENDS || gn_stun_read(&m, data, len) ||
        (m.class != GN_STUN_SUCCESS && m.class != GN_STUN_ERROR))
        return;
    /* A success response to an authenticated request must be authenticated too (RFC 8489 section 9.2.5). */
    if (m.class == GN_STUN_SUCCESS && t->has_key && gn_stun_authentic(&m, t->key, sizeof t->key))
        return;
    if (answers_turn_request(&t->allocation, &m)) {
        on_allocation(t, &m, now);
        return;
    }
    for (size_t i = 0; i < GN_TURN_PEERS_MAX; i++) {
        if (t->peers[i].state == GN_TURN_KEPT && answers_turn_request(&t->peers[i].bind, &m)) {
            on_bound(t, &m, &t->peers[i], now);
            return;
        }
    }
    for (size_t i = 0; i < GN_TURN_PERMITS_MAX; i++)
        if (answers_turn_request(&t->permits[i].request, &m))
            on_permit_response(t, &m, &t->permits[i], now);
}

/* ---- Peers ------------------------------------------------------------------------------------------------------- */

static bool read_data_indication(struct gn_addr *peer, struct gn_slice *payload, const uint8_t *data, size_t len)
{
    struct gn_stun m;
    return !gn_stun_read(&m, data, len) && m.class == GN_STUN_INDICATION && m.method == GN_STUN_DATA_FROM &&
           gn_stun_find_addr(&m, peer, GN_STUN_XOR_PEER_ADDRESS) && gn_stun_find(&m, payload, GN_STUN_DATA);
}

bool gn_turn_receive(struct gn_turn *t, struct gn_addr *peer, struct gn_slice *payload, const uint8_t *data, size_t len,
                     gn_time_us now)
{
    if (len < GN_TURN_CHANNEL_HEADER || data[0] >> 6 != 1) {
        if (t->phase == GN_TURN_STANDS && read_data_indication(peer, payload, data, len))
            return true;
        on_message(t, data, len, now);
        return false;
    }
    size_t index = gn_load_u16(data) - FIRST_CHANNEL, size = gn_load_u16(data + 2);
    if (index >= GN_TURN_PEERS_MAX || size > len - GN_TURN_CHANNEL_HEADER || !t->peers[index].bound_to)
        return false;
    *peer = t->peers[index].addr;
    *payload = gn_slice_of(data + GN_TURN_CHANNEL_HEADER, size);
    return true;
}

static const struct gn_turn_peer *find_turn_peer(const struct gn_turn *t, const struct gn_addr *peer)
{
    for (size_t i = 0; i < GN_TURN_PEERS_MAX; i++) {
        if (t->peers[i].state != GN_TURN_FREE && gn_addr_eq(&t->peers[i].addr, peer))
            return &t->peers[i];
    }
    return NULL;
}

enum gn_err gn_turn_bind(struct gn_turn *t, const struct gn_addr *peer, gn_time_us now)
{
    const struct gn_turn_peer *known = find_turn_peer(t, peer);
    size_t i = known ? (size_t)(known - t->peers) : 0;
    if (known && known->state == GN_TURN_KEPT)
        return GN_OK;
    while (!known && i < GN_TURN_PEERS_MAX && t->peers[i].state != GN_TURN_FREE)
        i++;
    if (i == GN_TURN_PEERS_MAX)
        return GN_E_FULL;
    t->peers[i] = (struct gn_turn_peer){.addr = *peer, .state = GN_TURN_KEPT};
    begin_turn_request(t, &t->peers[i].bind, now);
    return GN_OK;
}

void gn_turn_unbind(struct gn_turn *t, const struct gn_addr *peer)
{
    const struct gn_turn_peer *known = find_turn_peer(t, peer);
    if (!known || known->state == GN_TURN_LEFT)
        return;
    struct gn_turn_peer *p = &t->peers[known - t->peers];
    p->state = GN_TURN_LEFT;
    p->news = GN_TURN_NOTHING;
    p->bind.due = gn_time_add(p->bound_to, UNUSED);
}

enum gn_err gn_turn_wrap(const struct gn_turn *t, uint8_t header[GN_TURN_CHANNEL_HEADER], const struct gn_addr *peer,
                         size_t len, gn_time_us now)
{
    const struct gn_turn_peer *p = find_turn_peer(t, peer);
    GN_CHECK(len <= UINT16_MAX);
    if (!p || p->state != GN_TURN_KEPT)
        return GN_E_NOT_FOUND;
    if (t->phase != GN_TURN_STANDS || p->bound_to <= now)
        return GN_E_AGAIN;
    gn_store_u16(header, (uint16_t)(FIRST_CHANNEL + (size_t)(p - t->peers)));
    gn_store_u16(header + 2, (uint16_t)len);
    return GN_OK;
}

static struct gn_turn_permit *find_or_add_permit(struct gn_turn *t, const struct gn_addr *peer)
{
    for (size_t i = 0; i < GN_TURN_PERMITS_MAX; i++)
        if (gn_addr_same_ip(&t->permits[i].addr, peer))
            return &t->permits[i];
    struct gn_turn_permit *p = &t->permits[t->next_permit++ % GN_TURN_PERMITS_MAX];
    *p = (struct gn_turn_permit){.addr = *peer, .request.due = GN_TIME_NEVER};
    return p;
}

size_t gn_turn_indicate(struct gn_turn *t, uint8_t *out, const struct gn_addr *peer, struct gn_slice payload,
                        gn_time_us now)
{
    struct gn_turn_permit *p = find_or_add_permit(t, peer);
    uint8_t id[GN_STUN_ID];
    struct gn_writer w;
    if (p->request.due == GN_TIME_NEVER && gn_time_sub(p->valid_to, now) < PERMISSION_MARGIN)
        begin_turn_request(t, &p->request, now);
    if (t->phase != GN_TURN_STANDS || p->valid_to <= now)
        return 0;
    gn_rng_bytes(t->rng, id, sizeof id);
    gn_stun_begin(&w, out, payload.len + GN_TURN_INDICATION_OVERHEAD, GN_STUN_INDICATION, GN_STUN_SEND, id);
    gn_stun_put_addr(&w, GN_STUN_XOR_PEER_ADDRESS, peer);
    gn_stun_put(&w, GN_STUN_DATA, payload.data, payload.len);
    return gn_stun_end(&w);
}
