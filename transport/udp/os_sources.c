#include "transport/udp/os_sources.h"

#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/os_random.h"
#include "base/slice.h"
#include "transport/udp/os_sockaddr.h"

/* Maximum number of route lookups per second, because each costs four system calls. Beyond this rate the lookup is
 * skipped, and datagrams to a new peer are always sent from the local address that the peer contacted. */
#define LOOKUPS_PER_SECOND 1000U
#define REFRESH GN_SECONDS(1)

struct peer_key {
    uint8_t ip[16];
    uint8_t port[2];
};

struct peer {
    struct gn_addr local;
    gn_time_us seen_at;
    bool pinned;
};

static struct peer_key peer_key_of(const struct gn_addr *remote)
{
    struct peer_key key = {0};

    memcpy(key.ip, remote->ip, sizeof key.ip);
    gn_store_u16(key.port, remote->port);
    return key;
}

static bool has_expired(const struct peer *p, gn_time_us now)
{
    return gn_time_sub(now, p->seen_at) >= GN_OS_SOURCES_LIFE;
}

/* Connecting a UDP socket performs the route lookup and sends nothing. */
static bool kernel_chooses(const struct gn_addr *remote, const struct gn_addr *local)
{
    const int fd = socket(remote->family == GN_ADDR_V6 ? AF_INET6 : AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    struct sockaddr_storage ss;
    socklen_t len = (socklen_t)sizeof ss;
    struct gn_addr chosen = {0};

    if (fd < 0) {
        return false;
    }
    const bool found = connect(fd, (const struct sockaddr *)(const void *)&ss, gn_os_sockaddr_set(&ss, remote)) == 0 &&
                       getsockname(fd, (struct sockaddr *)(void *)&ss, &len) == 0 && gn_os_sockaddr_get(&chosen, &ss);

    (void)close(fd);
    return found && gn_addr_same_ip(&chosen, local);
}

static void remove_expired(struct gn_os_sources *s, gn_time_us now)
{
    uint32_t cursor = 0;
    const void *key = NULL;
    void *value = NULL;

    s->swept_at = now;
    while (gn_map_next(&s->peers, &cursor, &key, &value)) {
        const struct peer *p = value;

        if (has_expired(p, now)) {
            s->pinned -= p->pinned;
            (void)gn_map_remove(&s->peers, key);
        }
    }
    if (gn_map_len(&s->peers) == 0) {
        gn_map_fini(&s->peers);
    }
}

void gn_os_sources_init(struct gn_os_sources *s, const struct gn_alloc *alloc, gn_time_us now)
{
    uint8_t hash_key[16];

    *s = (struct gn_os_sources){.swept_at = now};
    gn_map_init(&s->peers, alloc, sizeof(struct peer_key), sizeof(struct peer), GN_OS_SOURCES_MAX);
    if (gn_os_random_fill(hash_key, sizeof hash_key) == GN_OK) {
        gn_map_set_hash_key(&s->peers, hash_key);
    }
    gn_ratelimit_init(&s->lookups, LOOKUPS_PER_SECOND, LOOKUPS_PER_SECOND, now);
}

void gn_os_sources_fini(struct gn_os_sources *s)
{
    gn_map_fini(&s->peers);
}

void gn_os_sources_record(struct gn_os_sources *s, const struct gn_addr *remote, const struct gn_addr *local,
                          gn_time_us now)
{
    if (gn_time_sub(now, s->last_at) < REFRESH && gn_addr_eq(remote, &s->last_remote) &&
        gn_addr_eq(local, &s->last_local)) {
        return;
    }
    s->last_remote = *remote;
    s->last_local = *local;
    s->last_at = now;
    if (gn_time_sub(now, s->swept_at) >= GN_OS_SOURCES_LIFE / 2) {
        remove_expired(s, now);
    }
    const struct peer_key key = peer_key_of(remote);
    void *value = NULL;
    const enum gn_err err = gn_map_add(&s->peers, &value, &key);
    struct peer *p = value;

    if (!p) {
        return;
    }
    /* Keep the choice of source address while the peer keeps contacting the same local address. Otherwise, a late
     * reply that arrives after a route change would make this node keep sending from the old route's address. */
    if (err != GN_E_EXISTS || has_expired(p, now) || !gn_addr_eq(&p->local, local)) {
        s->pinned -= p->pinned;
        p->local = *local;
        p->pinned = !gn_ratelimit_take(&s->lookups, 1, now) || !kernel_chooses(remote, local);
        s->pinned += p->pinned;
    }
    p->seen_at = now;
}

const struct gn_addr *gn_os_sources_find(const struct gn_os_sources *s, const struct gn_addr *remote, gn_time_us now)
{
    if (s->pinned == 0) {
        return NULL;
    }
    const struct peer_key key = peer_key_of(remote);
    const struct peer *p = gn_map_get(&s->peers, &key);

    return p && p->pinned && !has_expired(p, now) ? &p->local : NULL;
}
