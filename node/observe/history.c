/* node/observe/history.c - detects when peers come online and go offline by comparing periodic samples of the peer
 * list. */
#include "node/observe/history.h"

#include "base/slice.h"

/* Returns a free entry, or the entry of the peer that has been absent longest. Returns NULL if all peers are present.
 */
static struct gn_observed_peer *find_free_entry(struct gn_peer_history *h)
{
    struct gn_observed_peer *oldest = NULL;

    if (h->peers_len < GN_PEER_HISTORY_PEERS)
        return &h->peers[h->peers_len++];
    for (size_t i = 0; i < h->peers_len; i++) {
        struct gn_observed_peer *p = &h->peers[i];
        if (!p->is_online && p->seen_s < h->now_s && (!oldest || p->seen_s < oldest->seen_s))
            oldest = p;
    }
    return oldest;
}

static struct gn_observed_peer *find_or_add_peer(struct gn_peer_history *h, const struct gn_id *id)
{
    const uint64_t key = gn_load_u64(id->b) ^ gn_load_u64(id->b + GN_ID_BYTES - 8U);

    for (size_t i = 0; i < h->peers_len; i++)
        if (h->peers[i].key == key)
            return &h->peers[i];
    struct gn_observed_peer *p = find_free_entry(h);
    if (p)
        *p = (struct gn_observed_peer){.key = key, .number = ++h->numbers};
    return p;
}

static void record_sighting(struct gn_peer_history *h, struct gn_observed_peer *p, const struct gn_peer_sighting *s)
{
    if (s->reach == GN_PEER_SERVER && !p->is_online) {
        if (p->reach == GN_PEER_SERVER) {
            h->returns++;
            h->absent_s += h->now_s - p->changed_s;
        }
        p->is_online = true;
        p->changed_s = h->now_s;
    }
    if (s->reach != GN_PEER_RELAYED) {
        const uint32_t rtt = (uint32_t)gn_time_min(s->rtt_us, UINT32_MAX);
        const bool has_moved = p->addr.family == GN_ADDR_NONE || gn_addr_group(&p->addr) != gn_addr_group(&s->addr);
        p->rtt_us = has_moved || p->rtt_us == 0 || (rtt > 0 && rtt < p->rtt_us) ? rtt : p->rtt_us;
        p->addr = s->addr;
    }
    p->reach = s->reach > p->reach ? (uint8_t)s->reach : p->reach;
    p->is_sighted |= s->reach == GN_PEER_SERVER;
    p->seen_s = h->now_s;
}

static void end_session(struct gn_peer_history *h, struct gn_observed_peer *p)
{
    h->sessions[h->departures++ % GN_PEER_HISTORY_SESSIONS] =
        (struct gn_observed_session){.number = p->number, .start_s = p->changed_s, .end_s = h->now_s};
    h->online_s += h->now_s - p->changed_s;
    p->is_online = false;
    p->changed_s = h->now_s;
}

void gn_peer_history_sample(struct gn_peer_history *h, const struct gn_peer_sighting *peers, size_t len, gn_time_us now)
{
    h->first_at = h->samples++ == 0 ? now : h->first_at;
    h->now_s = (uint32_t)(gn_time_sub(now, h->first_at) / GN_SECONDS(1));
    for (size_t i = 0; i < len; i++) {
        struct gn_observed_peer *p = find_or_add_peer(h, &peers[i].id);
        if (p)
            record_sighting(h, p, &peers[i]);
    }
    for (size_t i = 0; i < h->peers_len; i++) {
        struct gn_observed_peer *p = &h->peers[i];
        if (p->is_online && !p->is_sighted)
            end_session(h, p);
        p->is_sighted = false;
    }
}
