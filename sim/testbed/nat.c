/* sim/testbed/nat.c - a NAT whose remote endpoints are kept in an 8-way set-associative table with LRU eviction. */
#include "sim/testbed/nat.h"

#include "base/check.h"
#include "sim/engine/draw.h"

#define WAYS 8U
#define CAP_LEAST 16U
#define COUNTER (UINT64_C(6) << 60U) /* First gn_draw counter value for choosing external ports. */

struct remote {
    gn_time_us used; /* Time of the last outgoing packet to this remote, or 0 if the entry is free. */
    uint32_t ip;
    uint16_t port;
    uint16_t mapped; /* External port for this remote, or 0 if the NAT uses its single mapping. */
};

struct gn_nat {
    const struct gn_alloc *alloc;
    uint64_t seed;
    uint32_t place;
    enum gn_nat_kind kind;
    gn_time_us used; /* Time of the last outgoing packet to any remote. */
    uint64_t epoch;  /* Number of the current rebinding period. The NAT drops all mappings when a new period starts. */
    uint32_t mappings; /* Number of mappings created so far. */
    uint16_t port;     /* External port of the single mapping, unless the NAT is symmetric. */
    uint32_t len;
    uint32_t cap; /* Capacity of `remotes`, which is 0 or a power of two. */
    struct remote *remotes;
};

enum gn_err gn_nat_new(struct gn_nat **out, const struct gn_alloc *alloc, enum gn_nat_kind kind, uint64_t seed,
                       uint32_t place)
{
    struct gn_nat *n = gn_alloc_zeroed(alloc, 1, sizeof *n);

    GN_CHECK(kind != GN_NAT_NONE && kind < GN_NAT_KINDS);
    *out = n;
    if (!n) {
        return GN_E_NO_MEMORY;
    }
    n->alloc = alloc;
    n->seed = seed;
    n->place = place;
    n->kind = kind;
    return GN_OK;
}

void gn_nat_free(struct gn_nat *n)
{
    if (n) {
        gn_alloc_free(n->alloc, n->remotes);
        gn_alloc_free(n->alloc, n);
    }
}

enum gn_nat_kind gn_nat_kind(const struct gn_nat *n)
{
    return n->kind;
}

bool gn_nat_hides(enum gn_nat_kind kind)
{
    return kind != GN_NAT_NONE && kind != GN_NAT_FULL_CONE && kind != GN_NAT_OPEN;
}

void gn_nat_reset(struct gn_nat *n)
{
    for (uint32_t i = 0; i < n->cap; i++) {
        n->remotes[i].used = 0;
    }
    n->len = 0;
    n->used = 0;
}

uint32_t gn_nat_remotes(const struct gn_nat *n)
{
    return n->len;
}

/* ---- The table of remotes ---- */

/* Returns the table key for a remote endpoint. An address-restricted NAT ignores the port. */
static struct gn_nat_remote key_of(const struct gn_nat *n, struct gn_nat_remote r)
{
    r.port = n->kind == GN_NAT_ADDRESS ? 0 : r.port;
    return r;
}

static struct remote *set_of(const struct gn_nat *n, struct gn_nat_remote r)
{
    uint64_t hash = gn_draw_mix((uint64_t)r.ip << 16U | r.port);

    return &n->remotes[hash & (n->cap - 1U) & ~(uint64_t)(WAYS - 1U)];
}

static struct remote *find_remote(const struct gn_nat *n, struct gn_nat_remote r)
{
    struct remote *set = n->cap > 0 ? set_of(n, r) : NULL;

    for (unsigned i = 0; set && i < WAYS; i++) {
        if (set[i].used != 0 && set[i].ip == r.ip && set[i].port == r.port) {
            return &set[i];
        }
    }
    return NULL;
}

/* Returns a free or expired entry in the hash table bucket for this remote endpoint. If there is none, returns the
 * oldest entry if `force` is set, and NULL otherwise. */
static struct remote *make_remote_room(struct gn_nat *n, struct gn_nat_remote r, gn_time_us stale, bool force)
{
    struct remote *set = n->cap > 0 ? set_of(n, r) : NULL, *oldest = set;

    for (unsigned i = 0; set && i < WAYS; i++) {
        oldest = set[i].used < oldest->used ? &set[i] : oldest;
    }
    if (!oldest || (oldest->used > stale && !force)) {
        return NULL;
    }
    n->len += oldest->used == 0;
    return oldest;
}

static enum gn_err grow_remotes(struct gn_nat *n)
{
    struct gn_nat old = *n;

    n->cap = old.cap > 0 ? old.cap * 2U : CAP_LEAST;
    n->remotes = gn_alloc_zeroed(n->alloc, n->cap, sizeof *n->remotes);
    if (!n->remotes) {
        *n = old;
        return GN_E_NO_MEMORY;
    }
    n->len = 0;
    for (uint32_t i = 0; i < old.cap; i++) {
        const struct remote *r = &old.remotes[i];
        if (r->used != 0) { /* There is always room in the new table, because each old hash bucket is split into two. */
            struct remote *slot = make_remote_room(n, (struct gn_nat_remote){r->ip, r->port}, 0, true);
            GN_CHECK(slot != NULL);
            *slot = *r;
        }
    }
    gn_alloc_free(n->alloc, old.remotes);
    return GN_OK;
}

/* ---- Mappings ---- */

static uint16_t new_port(struct gn_nat *n, const struct gn_nat_rules *rules)
{
    uint64_t draw = gn_draw(n->seed, n->place, GN_DRAW_FAULT, COUNTER + n->mappings++);

    if (rules->sequential) {
        return (uint16_t)(GN_NAT_FIRST_PORT + n->mappings % (65536U - GN_NAT_FIRST_PORT));
    }
    if (n->kind == GN_NAT_CARRIER) {
        return (uint16_t)(GN_NAT_FIRST_PORT + n->place % GN_NAT_SHARED * GN_NAT_BLOCK +
                          gn_draw_below(draw, GN_NAT_BLOCK));
    }
    if (n->kind == GN_NAT_OPEN || (rules->preserve && n->kind != GN_NAT_SYMMETRIC)) {
        return GN_NAT_PORT;
    }
    return (uint16_t)(GN_NAT_FIRST_PORT + gn_draw_below(draw, 65536U - GN_NAT_FIRST_PORT));
}

static bool is_live(gn_time_us used, const struct gn_nat_rules *rules, gn_time_us now)
{
    return used != 0 && gn_time_sub(now, used) < rules->timeout_us;
}

/* Drops all mappings when a new rebinding period starts. Each NAT has its own random phase. */
static void rebind_when_due(struct gn_nat *n, const struct gn_nat_rules *rules, gn_time_us now)
{
    if (rules->rebind_us == 0) {
        return;
    }
    uint64_t phase = gn_draw_below(gn_draw(n->seed, n->place, GN_DRAW_FAULT, COUNTER - 1U), rules->rebind_us);
    uint64_t epoch = (now + phase) / rules->rebind_us;
    if (epoch != n->epoch) {
        n->epoch = epoch;
        gn_nat_reset(n);
    }
}

/* Returns the external port of a new mapping of a symmetric NAT. */
static uint16_t symmetric_port(struct gn_nat *n, uint32_t ip, const struct gn_nat_rules *rules, gn_time_us now)
{
    for (uint32_t i = 0; rules->maps_by_address && i < n->cap; i++) {
        if (n->remotes[i].ip == ip && is_live(n->remotes[i].used, rules, now)) {
            return n->remotes[i].mapped;
        }
    }
    return new_port(n, rules);
}

static enum gn_err note_remote(struct gn_nat *n, uint16_t *port, struct gn_nat_remote to,
                               const struct gn_nat_rules *rules, gn_time_us now)
{
    struct remote *r = find_remote(n, to);
    gn_time_us stale = gn_time_sub(now, rules->timeout_us);

    while (!r) {
        r = make_remote_room(n, to, stale, n->cap == GN_NAT_REMOTES_MAX);
        if (r) {
            *r = (struct remote){.ip = to.ip, .port = to.port};
        } else if (grow_remotes(n) != GN_OK) {
            return GN_E_NO_MEMORY;
        }
    }
    if (!is_live(r->used, rules, now)) {
        r->mapped = n->kind == GN_NAT_SYMMETRIC ? symmetric_port(n, to.ip, rules, now) : 0;
    }
    if (r->mapped != 0) {
        *port = r->mapped;
    }
    GN_CHECK(n->len <= n->cap && n->cap <= GN_NAT_REMOTES_MAX);
    r->used = now;
    return GN_OK;
}

enum gn_err gn_nat_out(struct gn_nat *n, uint16_t *port, struct gn_nat_remote to, const struct gn_nat_rules *rules,
                       gn_time_us now)
{
    enum gn_err err = GN_OK;

    if (n->kind == GN_NAT_BLOCKED) {
        return GN_E_NOT_FOUND;
    }
    rebind_when_due(n, rules, now);
    if (n->kind != GN_NAT_SYMMETRIC) {
        n->port = is_live(n->used, rules, now) ? n->port : new_port(n, rules);
        *port = n->port;
    }
    n->used = now;
    if (n->kind != GN_NAT_FULL_CONE && n->kind != GN_NAT_OPEN) {
        err = note_remote(n, port, key_of(n, to), rules, now);
    }
    return err;
}

/* Gives the sender of an unsolicited packet a mapping with a random port. Nothing happens if there is no memory. */
static void note_clash(struct gn_nat *n, struct gn_nat_remote from, const struct gn_nat_rules *rules, gn_time_us now)
{
    uint16_t port = 0;
    struct remote *r = note_remote(n, &port, from, rules, now) == GN_OK ? find_remote(n, from) : NULL;

    if (r) {
        r->mapped = new_port(n, &(struct gn_nat_rules){.preserve = false});
    }
}

bool gn_nat_in(struct gn_nat *n, struct gn_nat_remote from, uint16_t port, const struct gn_nat_rules *rules,
               gn_time_us now)
{
    if (n->kind == GN_NAT_OPEN) {
        return port == GN_NAT_PORT;
    }
    rebind_when_due(n, rules, now);
    if (n->kind == GN_NAT_FULL_CONE) {
        return is_live(n->used, rules, now) && port == n->port;
    }
    const struct remote *r = find_remote(n, key_of(n, from));

    if (r && is_live(r->used, rules, now)) {
        return port == (r->mapped != 0 ? r->mapped : n->port);
    }
    if (rules->clashes) {
        note_clash(n, key_of(n, from), rules, now);
    }
    return false;
}
