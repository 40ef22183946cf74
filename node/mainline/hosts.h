/* node/mainline/hosts.h - resolves the hosts through which a node first enters the Mainline DHT. */
#ifndef GN_NODE_MAINLINE_HOSTS_H
#define GN_NODE_MAINLINE_HOSTS_H

#include "node/traversal/resolve.h"
#include "transport/mainline/mainline.h"

#define GN_MAINLINE_HOSTS_MAX 8U

struct gn_mainline_hosts;

struct gn_mainline_host {
    struct gn_mainline_hosts *all;
    char text[GN_RESOLVE_TEXT_MAX];
    struct gn_resolve *resolve; /* The running lookup, or NULL. */
    /* The result of the latest successful lookup. The hosts get equal shares of GN_MAINLINE_BOOTSTRAP_MAX, and further
     * addresses of a host are used after its next lookup. */
    struct gn_addr addrs[GN_MAINLINE_BOOTSTRAP_MAX];
    size_t addrs_len, next;
    bool has_failed;
};

struct gn_mainline_hosts {
    uv_loop_t *loop;
    void (*resolved)(void *owner, const struct gn_addr *addrs, size_t len); /* Receives all addresses so far. */
    void *owner;
    struct gn_mainline_host hosts[GN_MAINLINE_HOSTS_MAX];
    size_t len;
};

/* Adds a copy of HOST:PORT, unless the list is full. The caller has zeroed `h`, and has set its first three fields. */
void gn_mainline_hosts_add(struct gn_mainline_hosts *h, const char *text);
/* Resolves all hosts. The callback runs once for each host: immediately for a numeric address, and from the event loop
 * for a name. */
void gn_mainline_hosts_resolve(struct gn_mainline_hosts *h);
/* Returns true if the latest lookup of every host has failed. */
bool gn_mainline_hosts_have_failed(const struct gn_mainline_hosts *h);
void gn_mainline_hosts_cancel(struct gn_mainline_hosts *h);

#endif
