/* transport/udp/os_sources.h - remembers which local address each peer contacted, for use as the source of replies.
 *
 * A socket that is bound to a wildcard address lets the kernel choose the source address. On a host with several
 * addresses, that may not be the address that a peer contacted, and the peer or its NAT then drops the reply. When a
 * peer contacts an address that the kernel would not choose, that address is pinned for the peer. All other peers
 * are left to the kernel, so their traffic follows a change of route immediately.
 */
#ifndef GN_UDP_OS_SOURCES_H
#define GN_UDP_OS_SOURCES_H

#include "base/addr.h"
#include "base/map.h"
#include "base/ratelimit.h"
#include "base/time.h"

#define GN_OS_SOURCES_LIFE GN_SECONDS(30) /* A peer is forgotten after it has sent nothing for this long. */
/* Maximum number of recorded peers. Further peers are not recorded until some entries have expired. */
#define GN_OS_SOURCES_MAX 16384U

struct gn_os_sources {
    struct gn_map peers;
    uint32_t pinned; /* Number of entries in `peers` for which a fixed source address overrides the kernel's choice. */
    struct gn_ratelimit lookups;
    gn_time_us swept_at;
    /* The addresses of the previous datagram. Most datagrams of a transfer have the same addresses, so comparing
     * with these saves a table lookup. */
    struct gn_addr last_remote, last_local;
    gn_time_us last_at;
};

/* Borrows alloc. Nothing is allocated before the first gn_os_sources_record. */
void gn_os_sources_init(struct gn_os_sources *s, const struct gn_alloc *alloc, gn_time_us now);
void gn_os_sources_fini(struct gn_os_sources *s);
/* Records that a datagram from `remote` arrived at `local`. If memory runs out, nothing is recorded and the kernel
 * chooses the source address for that peer. */
void gn_os_sources_record(struct gn_os_sources *s, const struct gn_addr *remote, const struct gn_addr *local,
                          gn_time_us now);
/* Returns the source address to use for datagrams to `remote`, or NULL if the kernel should choose. The pointer is
 * valid until the next call. */
const struct gn_addr *gn_os_sources_find(const struct gn_os_sources *s, const struct gn_addr *remote, gn_time_us now);

#endif
