/* overlay/gossip/passive.c - the passive view of a topic, with limits that keep its addresses diverse. */
#include "overlay/gossip/passive.h"

#include <string.h>

#include "base/check.h"

struct gn_gossip_passive {
    const struct gn_gossip_core *core;
    /* The members of the passive view in order of insertion, oldest first. */
    struct gn_gossip_member members[GN_GOSSIP_PASSIVE_MAX];
    size_t len;
};

void gn_gossip_passive_remove(struct gn_gossip_passive *p, const struct gn_id *id)
{
    for (size_t i = 0; i < p->len; i++) {
        if (gn_id_eq(&p->members[i].id, id)) {
            p->len--;
            memmove(&p->members[i], &p->members[i + 1U], (p->len - i) * sizeof p->members[0]);
            return;
        }
    }
}

static bool is_acceptable(const struct gn_gossip_passive *p, const struct gn_gossip_member *m)
{
    return gn_addr_is_usable(&m->addr) && !gn_id_eq(&m->id, &p->core->config.self) &&
           (p->core->config.allow_private || !gn_addr_is_private(&m->addr));
}

/* Returns the member's subnet (/24 or /48). All private addresses count as one subnet, because any peer can invent
 * many of them. */
static uint64_t cluster_of(const struct gn_gossip_member *m)
{
    return gn_addr_is_private(&m->addr) ? 0 : gn_addr_group(&m->addr);
}

static unsigned count_cluster(const struct gn_gossip_passive *p, uint64_t cluster)
{
    unsigned n = 0;
    for (size_t i = 0; i < p->len; i++)
        n += cluster_of(&p->members[i]) == cluster;
    return n;
}

/* Returns the index of the member to evict, chosen at random from the subnet with the most members. On a tie, the
 * new member's subnet is chosen. */
static size_t choose_victim(const struct gn_gossip_passive *p, const struct gn_gossip_member *newcomer)
{
    uint64_t largest = cluster_of(newcomer);
    unsigned most = count_cluster(p, largest);
    for (size_t i = 0; i < p->len; i++) {
        unsigned n = count_cluster(p, cluster_of(&p->members[i]));
        if (n > most) {
            most = n;
            largest = cluster_of(&p->members[i]);
        }
    }
    size_t nth = (size_t)gn_rng_below(p->core->env->rng, most > 0 ? most : (uint32_t)p->len);
    for (size_t i = 0; i < p->len; i++)
        if ((most == 0 || cluster_of(&p->members[i]) == largest) && nth-- == 0)
            return i;
    return 0;
}

void gn_gossip_passive_add(struct gn_gossip_passive *p, const struct gn_gossip_member *m)
{
    gn_gossip_passive_remove(p, &m->id);
    if (!is_acceptable(p, m))
        return;
    if (p->len == GN_GOSSIP_PASSIVE_MAX) {
        struct gn_id victim = p->members[choose_victim(p, m)].id;
        gn_gossip_passive_remove(p, &victim);
    }
    GN_CHECK(p->len < GN_GOSSIP_PASSIVE_MAX);
    p->members[p->len++] = *m;
}

size_t gn_gossip_passive_len(const struct gn_gossip_passive *p)
{
    return p->len;
}

const struct gn_gossip_member *gn_gossip_passive_pick(const struct gn_gossip_passive *p)
{
    GN_CHECK(p->len > 0);
    return &p->members[gn_rng_below(p->core->env->rng, (uint32_t)p->len)];
}

bool gn_gossip_passive_is_sound(const struct gn_gossip_passive *p)
{
    for (size_t i = 0; i < p->len; i++)
        for (size_t j = 0; j < i; j++)
            if (gn_id_eq(&p->members[i].id, &p->members[j].id))
                return false;
    return p->len <= GN_GOSSIP_PASSIVE_MAX;
}

enum gn_err gn_gossip_passive_new(struct gn_gossip_passive **out, const struct gn_gossip_core *core)
{
    *out = gn_alloc_zeroed(core->env->alloc, 1, sizeof **out);
    if (!*out)
        return GN_E_NO_MEMORY;
    (*out)->core = core;
    return GN_OK;
}

void gn_gossip_passive_free(struct gn_gossip_passive *p)
{
    if (p)
        gn_alloc_free(p->core->env->alloc, p);
}
