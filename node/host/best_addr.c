/* node/host/best_addr.c - ranks the addresses of a provider. */
#include "node/host/best_addr.h"

const struct gn_addr *gn_host_best_addr(struct gn_host *host, const struct gn_record *r)
{
    struct gn_addr ours[GN_HOST_ADDRS_MAX];
    size_t ours_len = gn_host_addrs(host, ours);
    const struct gn_addr *best = NULL;
    unsigned best_rank = 0;
    for (size_t i = 0; i < r->addrs_len; i++) {
        unsigned rank = gn_addr_is_private(&r->addrs[i]) ? 1U : 2U;
        for (size_t j = 0; j < ours_len; j++)
            if (gn_addr_group(&ours[j]) == gn_addr_group(&r->addrs[i]))
                rank = 3U;
        if (gn_addr_is_usable(&r->addrs[i]) && rank > best_rank) {
            best = &r->addrs[i];
            best_rank = rank;
        }
    }
    return best;
}
