/* node/mainline/hosts.c - keeps the addresses of each bootstrap host. */
#include "node/mainline/hosts.h"

#include <stdio.h>
#include <string.h>

void gn_mainline_hosts_add(struct gn_mainline_hosts *h, const char *text)
{
    if (h->len == GN_MAINLINE_HOSTS_MAX)
        return;
    struct gn_mainline_host *host = &h->hosts[h->len++];

    host->all = h;
    (void)snprintf(host->text, sizeof host->text, "%s", text);
}

static void on_host_resolved(void *owner, enum gn_err err, const struct gn_addr *addrs, size_t len)
{
    struct gn_mainline_host *host = owner;
    const struct gn_mainline_hosts *h = host->all;
    struct gn_addr all[GN_MAINLINE_BOOTSTRAP_MAX];
    const size_t share = GN_MAINLINE_BOOTSTRAP_MAX / h->len;
    size_t all_len = 0;

    host->resolve = NULL;
    host->has_failed = err != GN_OK;
    if (!err) {
        host->addrs_len = len < share ? len : share;
        for (size_t i = 0; i < host->addrs_len; i++)
            host->addrs[i] = addrs[host->next++ % len];
    }
    /* The hosts alternate, so that one host with many dead addresses does not delay the other hosts. */
    for (size_t rank = 0; rank < share; rank++)
        for (size_t i = 0; i < h->len; i++)
            if (rank < h->hosts[i].addrs_len)
                all[all_len++] = h->hosts[i].addrs[rank];
    h->resolved(h->owner, all, all_len);
}

void gn_mainline_hosts_resolve(struct gn_mainline_hosts *h)
{
    for (size_t i = 0; i < h->len; i++) {
        struct gn_mainline_host *host = &h->hosts[i];
        struct gn_addr addr;
        /* libuv runs only two lookups at a time, so a numeric address would wait behind names that get no response. */
        if (gn_addr_parse(&addr, host->text, strlen(host->text)) == GN_OK && gn_addr_is_usable(&addr))
            on_host_resolved(host, GN_OK, &addr, 1);
        else if (!host->resolve &&
                 gn_resolve_begin(&host->resolve, h->loop, gn_alloc_default(), host->text, on_host_resolved, host))
            host->has_failed = true;
    }
}

bool gn_mainline_hosts_have_failed(const struct gn_mainline_hosts *h)
{
    for (size_t i = 0; i < h->len; i++)
        if (!h->hosts[i].has_failed)
            return false;
    return true;
}

void gn_mainline_hosts_cancel(struct gn_mainline_hosts *h)
{
    for (size_t i = 0; i < h->len; i++)
        gn_resolve_cancel(h->hosts[i].resolve);
}
