/* node/spaces/turns/awaited.c - remembers the places and versions of awaited entries, and looks for them regularly. */
#include "node/spaces/turns/awaited.h"

#include <string.h>

#include "base/array.h"
#include "base/os_clock.h"
#include "node/spaces/sync/delivery.h"
#include "node/spaces/sync/fresh_sync.h"
#include "overlay/turns/wire.h"

/* The writer gossips a batch when it returns the turn, so a sync is requested only after this time. */
#define GOSSIP_TIME GN_MS(10)
#define FAST_CHECK GN_MS(1)
#define FAST_CHECKS_TIME GN_MS(100)
#define SLOW_CHECK GN_MS(20)

struct awaited_entry {
    uint8_t place[GN_KV_PLACE];
    uint64_t version;
};

/* The entries that one member has sent for one request. */
struct awaited_request {
    struct gn_list_node node;
    struct gn_id peer;
    uint64_t request;
    gn_time_us began_at;
    bool has_requested_sync, is_closed;
    struct awaited_entry *entries;
    size_t len, cap;
};

struct gn_awaited {
    struct gn_replica *replica;
    struct gn_members *members;
    const struct gn_alloc *alloc;
    gn_awaited_fn arrived;
    void *owner;
    struct gn_list requests;
    size_t requests_len, entries_len;
    struct gn_alarm check;
};

static struct awaited_request *find_request(const struct gn_awaited *a, const struct gn_id *peer, uint64_t request)
{
    GN_LIST_EACH (struct awaited_request, r, node, &a->requests)
        if (r->request == request && gn_id_eq(&r->peer, peer))
            return r;
    return NULL;
}

static void free_request(struct gn_awaited *a, struct awaited_request *r)
{
    gn_list_remove(&r->node);
    a->requests_len--;
    a->entries_len -= r->len;
    gn_alloc_free(a->alloc, r->entries);
    gn_alloc_free(a->alloc, r);
}

static bool has_arrived(const struct gn_awaited *a, const struct awaited_entry *e)
{
    struct gn_replica_slot slot;
    memcpy(slot.place, e->place, sizeof slot.place);
    return gn_replica_read_slot(a->replica, &slot) == GN_OK && slot.found && slot.rank.version >= e->version;
}

/* Returns true if an entry is still missing. The cost does not depend on the number of missing entries. */
static bool lacks_entry(struct gn_awaited *a, struct awaited_request *r)
{
    for (; r->len > 0 && has_arrived(a, &r->entries[r->len - 1U]); r->len--)
        a->entries_len--;
    return r->len > 0;
}

/* ---- Adding entries ---- */

static struct awaited_request *need_request(struct gn_awaited *a, const struct gn_id *peer, uint64_t request)
{
    struct awaited_request *r = find_request(a, peer, request);
    if (r || a->requests_len == GN_AWAITED_REQUESTS_MAX)
        return r;
    r = gn_alloc_zeroed(a->alloc, 1, sizeof *r);
    if (!r)
        return NULL;
    *r = (struct awaited_request){.peer = *peer, .request = request, .began_at = gn_os_clock_now()};
    gn_list_push_back(&a->requests, &r->node);
    a->requests_len++;
    gn_alarm_within(&a->check, FAST_CHECK);
    return r;
}

/* Awaits the entries that the replica would accept. Any other entry might never arrive. */
static enum gn_err await_entries(struct gn_awaited *a, struct awaited_request *r, const struct gn_intake *in)
{
    if (a->entries_len + in->item.len > GN_AWAITED_ENTRIES_MAX ||
        GN_ARRAY_RESERVE(a->alloc, &r->entries, &r->cap, r->len + in->item.len, 8, GN_AWAITED_ENTRIES_MAX))
        return GN_E_NOT_FOUND;
    for (unsigned i = 0; i < in->item.proof.size; i++) {
        struct gn_kv_entry e;
        if (!gn_intake_accepts(a->replica, &e, in, i))
            continue;
        struct awaited_entry *awaited = &r->entries[r->len++];
        gn_kv_entry_place(awaited->place, &gn_replica_ticket(a->replica)->space, e.key, gn_replica_crypto(a->replica));
        awaited->version = e.version;
        a->entries_len++;
    }
    return GN_E_STALE;
}

enum gn_err gn_awaited_take(struct gn_awaited *a, const struct gn_id *peer, uint64_t request, struct gn_slice item)
{
    struct gn_delivery delivery = {.replica = a->replica, .members = a->members, .route = GN_KV_BY_TURN};
    struct gn_intake in = {0};
    struct gn_id leaves[GN_KV_GROUP_MAX];
    const enum gn_err err = gn_kv_item_decode(&in.item, item);
    if (err)
        return err;
    if (gn_delivery_decide(&delivery, &in, item) == GN_KV_STORE)
        return gn_intake_store(a->replica, &in);
    gn_intake_hash(a->replica, &in, leaves); /* A forged entry must not make a turn wait. */
    if (!gn_kv_item_verify(&in.item, leaves, &gn_replica_ticket(a->replica)->space, gn_replica_crypto(a->replica)))
        return GN_E_AUTH;
    struct awaited_request *r = need_request(a, peer, request);
    return r ? await_entries(a, r, &in) : GN_E_NOT_FOUND;
}

/* ---- Waiting ---- */

bool gn_awaited_is_pending(struct gn_awaited *a, const struct gn_id *peer, uint64_t request)
{
    struct awaited_request *r = find_request(a, peer, request);
    return r && lacks_entry(a, r);
}

bool gn_awaited_close(struct gn_awaited *a, const struct gn_id *peer, uint64_t request)
{
    struct awaited_request *r = find_request(a, peer, request);
    if (r)
        r->is_closed = lacks_entry(a, r);
    return r && r->is_closed;
}

bool gn_awaited_has_peer(const struct gn_awaited *a, const struct gn_id *peer)
{
    GN_LIST_EACH (struct awaited_request, r, node, &a->requests)
        if (gn_id_eq(&r->peer, peer))
            return true;
    return false;
}

void gn_awaited_forget(struct gn_awaited *a, uint64_t request)
{
    GN_LIST_FOR_SAFE (n, after, &a->requests) {
        struct awaited_request *r = GN_CONTAINER_OF(n, struct awaited_request, node);
        if (r->request == request)
            free_request(a, r);
    }
}

/* The callback may end other waits, so the search starts again after each call. */
static bool report_next_arrival(struct gn_awaited *a, gn_time_us now)
{
    GN_LIST_EACH (struct awaited_request, r, node, &a->requests) {
        if (lacks_entry(a, r) && now < r->began_at + GN_TURN_LOAN_MAX)
            continue;
        const struct awaited_request ended = *r;
        free_request(a, r);
        a->arrived(a->owner, &ended.peer, ended.request, ended.is_closed);
        return true;
    }
    return false;
}

static void on_check_alarm(void *owner)
{
    struct gn_awaited *a = owner;
    const gn_time_us now = gn_os_clock_now();
    while (report_next_arrival(a, now))
        continue;
    GN_LIST_EACH (struct awaited_request, r, node, &a->requests) {
        if (!r->has_requested_sync && now >= r->began_at + GOSSIP_TIME) {
            r->has_requested_sync = true;
            (void)gn_fresh_sync_request(a->members, &r->peer);
        }
        gn_alarm_within(&a->check, now < r->began_at + FAST_CHECKS_TIME ? FAST_CHECK : SLOW_CHECK);
    }
}

/* ---- Life cycle ---- */

struct gn_awaited *gn_awaited_new(struct gn_replica *replica, struct gn_members *members, gn_awaited_fn arrived,
                                  void *owner)
{
    const struct gn_spaces_env *env = gn_replica_env(replica);
    struct gn_awaited *a = gn_alloc_zeroed(env->alloc, 1, sizeof *a);
    if (!a)
        return NULL;
    *a = (struct gn_awaited){
        .replica = replica, .members = members, .alloc = env->alloc, .arrived = arrived, .owner = owner};
    gn_list_init(&a->requests);
    gn_alarm_init(&a->check, env->group, on_check_alarm, a);
    return a;
}

void gn_awaited_free(struct gn_awaited *a)
{
    if (!a)
        return;
    GN_LIST_FOR_SAFE (n, after, &a->requests)
        free_request(a, GN_CONTAINER_OF(n, struct awaited_request, node));
    gn_alarm_stop(&a->check);
    gn_alloc_free(a->alloc, a);
}
