/* sim/models/traversal/sim_nat.c - a NAT whose mappings are kept in a short list that is searched linearly. */
#include "sim/models/traversal/sim_nat.h"

#include <string.h>

#include "base/check.h"

#define FIRST_PORT 1024U

static const struct gn_sim_nat_kind kinds[] = {
    {.name = "none", .public = true},
    {.name = "fw", .public = true, .lets_in = GN_SIM_NAT_BY_PORT},
    {.name = "fullcone"},
    {.name = "restricted", .lets_in = GN_SIM_NAT_BY_ADDRESS},
    {.name = "portres", .lets_in = GN_SIM_NAT_BY_PORT},
    {.name = "portrand", .lets_in = GN_SIM_NAT_BY_PORT, .port = GN_SIM_NAT_RANDOM},
    {.name = "clash", .lets_in = GN_SIM_NAT_BY_PORT, .clashes = true},
    {.name = "adm", .maps = GN_SIM_NAT_BY_ADDRESS, .lets_in = GN_SIM_NAT_BY_PORT, .port = GN_SIM_NAT_RANDOM},
    {.name = "symmetric", .maps = GN_SIM_NAT_BY_PORT, .lets_in = GN_SIM_NAT_BY_PORT, .port = GN_SIM_NAT_RANDOM},
    {.name = "symseq", .maps = GN_SIM_NAT_BY_PORT, .lets_in = GN_SIM_NAT_BY_PORT, .port = GN_SIM_NAT_SEQUENCE},
    {.name = "cgnat", .maps = GN_SIM_NAT_BY_PORT, .lets_in = GN_SIM_NAT_BY_PORT, .port = GN_SIM_NAT_RANDOM},
    {.name = "cgneim", .lets_in = GN_SIM_NAT_BY_PORT},
    {.name = "noudp", .blocked = true},
};

const struct gn_sim_nat_kind *gn_sim_nat_kind(const char *name)
{
    for (size_t i = 0; i < GN_ARRAY_LEN(kinds); i++) {
        if (strcmp(kinds[i].name, name) == 0) {
            return &kinds[i];
        }
    }
    return NULL;
}

void gn_sim_nat_init(struct gn_sim_nat *b, const struct gn_sim_nat_kind *kind, const struct gn_alloc *alloc,
                     struct gn_rng *rng)
{
    *b = (struct gn_sim_nat){.kind = kind, .alloc = alloc, .rng = rng, .last_port = 40000};
}

void gn_sim_nat_fini(struct gn_sim_nat *b)
{
    gn_alloc_free(b->alloc, b->mappings);
    b->mappings = NULL;
}

static bool is_same_remote(enum gn_sim_nat_by by, const struct gn_addr *a, const struct gn_addr *b)
{
    return by == GN_SIM_NAT_BY_NONE || (by == GN_SIM_NAT_BY_ADDRESS ? gn_addr_same_ip(a, b) : gn_addr_eq(a, b));
}

static bool is_mapping_alive(const struct gn_sim_nat_mapping *w, gn_time_us now)
{
    return gn_time_sub(now, w->used) < GN_SIM_NAT_LIFE;
}

static uint16_t random_port(struct gn_sim_nat *b)
{
    return (uint16_t)(FIRST_PORT + gn_rng_below(b->rng, 65536U - FIRST_PORT));
}

static uint16_t new_port(struct gn_sim_nat *b)
{
    if (b->kind->port == GN_SIM_NAT_SEQUENCE) {
        return ++b->last_port;
    }
    return b->kind->port == GN_SIM_NAT_KEEPS ? GN_SIM_NAT_PORT : random_port(b);
}

static struct gn_sim_nat_mapping *add_nat_mapping(struct gn_sim_nat *b)
{
    if (b->len == b->cap) {
        const size_t cap = b->cap > 0 ? 2U * b->cap : 8U;
        struct gn_sim_nat_mapping *grown = gn_alloc_resize(b->alloc, b->mappings, cap * sizeof *grown);

        if (!grown) {
            return NULL;
        }
        b->mappings = grown;
        b->cap = cap;
    }
    return &b->mappings[b->len++];
}

bool gn_sim_nat_out(struct gn_sim_nat *b, uint16_t *port, const struct gn_addr *to, gn_time_us now)
{
    struct gn_sim_nat_mapping *mapping = NULL;
    uint16_t mapped = 0;

    *port = GN_SIM_NAT_PORT;
    if (b->kind->blocked) {
        return false;
    }
    for (size_t i = 0; i < b->len; i++) {
        struct gn_sim_nat_mapping *w = &b->mappings[i];

        if (!is_mapping_alive(w, now)) {
            *w = b->mappings[--b->len];
            i--;
            continue;
        }
        mapped = !w->odd && is_same_remote(b->kind->maps, &w->remote, to) ? w->port : mapped;
        mapping = gn_addr_eq(&w->remote, to) ? w : mapping;
    }
    if (!mapping) {
        mapping = add_nat_mapping(b);
        if (!mapping) {
            return false;
        }
        *mapping = (struct gn_sim_nat_mapping){.remote = *to, .port = mapped > 0 ? mapped : new_port(b)};
    }
    mapping->used = now;
    *port = b->kind->public ? GN_SIM_NAT_PORT : mapping->port;
    return true;
}

/* Records an unsolicited packet the way Linux does when its firewall accepts the packet for the router itself. The
 * resulting connection entry occupies the usual port, so later packets to that remote get a different port. */
static void record_unsolicited(struct gn_sim_nat *b, const struct gn_addr *from, gn_time_us now)
{
    struct gn_sim_nat_mapping *mapping = add_nat_mapping(b);

    if (mapping) {
        *mapping = (struct gn_sim_nat_mapping){.remote = *from, .port = random_port(b), .odd = true, .used = now};
    }
}

bool gn_sim_nat_in(struct gn_sim_nat *b, const struct gn_addr *from, uint16_t port, gn_time_us now)
{
    bool known = false, in = b->kind->public && b->kind->lets_in == GN_SIM_NAT_BY_NONE && port == GN_SIM_NAT_PORT;

    for (size_t i = 0; i < b->len; i++) {
        const struct gn_sim_nat_mapping *w = &b->mappings[i];
        const bool here = is_mapping_alive(w, now) && (b->kind->public ? port == GN_SIM_NAT_PORT : w->port == port);

        known = known || (is_mapping_alive(w, now) && gn_addr_eq(&w->remote, from));
        in = in || (here && is_same_remote(b->kind->lets_in, &w->remote, from));
    }
    if (b->kind->clashes && !known && !in) {
        record_unsolicited(b, from, now);
    }
    return in && !b->kind->blocked;
}
