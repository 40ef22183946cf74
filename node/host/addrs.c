/* node/host/addrs.c - reads interfaces and default routes from libuv and /proc/net, and chooses the addresses to
 * advertise. */
#include "node/host/addrs.h"

#include <limits.h>
#include <net/if.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <uv.h>

#include "base/check.h"
#include "base/slice.h"

#define LINE_MAX_BYTES 512U
#define ROUTE_REJECT 0x200U
#define IPV6_TEMPORARY 0x21U /* The kernel's flags IFA_F_TEMPORARY | IFA_F_DEPRECATED. */

/* ---- Reading interfaces and routes ---- */

struct routes {
    /* The interface of each family's default route, or an empty string if there is no such route. */
    char v4[IF_NAMESIZE], v6[IF_NAMESIZE];
    unsigned long v4_metric, v6_metric;
};

static void keep_lowest_metric(char best[IF_NAMESIZE], unsigned long *best_metric, const char *name,
                               unsigned long metric)
{
    if (best[0] == '\0' || metric < *best_metric) {
        (void)snprintf(best, IF_NAMESIZE, "%s", name);
        *best_metric = metric;
    }
}

/* Splits `line` in place at whitespace. Returns the number of columns, which is at most `cap`. */
static size_t split_columns(char *columns[], size_t cap, char *line)
{
    size_t n = 0;
    for (line += strspn(line, " \t\n"); *line != '\0' && n < cap; line += strspn(line, " \t\n")) {
        columns[n++] = line;
        line += strcspn(line, " \t\n");
        if (*line != '\0')
            *line++ = '\0';
    }
    return n;
}

static void parse_route4(struct routes *r, char *line)
{
    enum { NAME, TARGET, FLAGS = 3, METRIC = 6, MASK, LEN };
    char *c[LEN];
    if (split_columns(c, LEN, line) == LEN && strcmp(c[TARGET], "00000000") == 0 && strcmp(c[MASK], "00000000") == 0 &&
        (strtoul(c[FLAGS], NULL, 16) & ROUTE_REJECT) == 0)
        keep_lowest_metric(r->v4, &r->v4_metric, c[NAME], strtoul(c[METRIC], NULL, 10));
}

static void parse_route6(struct routes *r, char *line)
{
    enum { TARGET, BITS, METRIC = 5, FLAGS = 8, NAME, LEN };
    char *c[LEN];
    if (split_columns(c, LEN, line) == LEN && strcmp(c[BITS], "00") == 0 && strspn(c[TARGET], "0") == 32 &&
        (strtoul(c[FLAGS], NULL, 16) & ROUTE_REJECT) == 0)
        keep_lowest_metric(r->v6, &r->v6_metric, c[NAME], strtoul(c[METRIC], NULL, 16));
}

/* Calls `parse` for each line of a route file. If the file is unreadable, no default route is found. */
static void read_lines(const char *path, struct routes *r, void (*parse)(struct routes *r, char *line))
{
    char line[LINE_MAX_BYTES];
    FILE *f = fopen(path, "re");
    while (f && fgets(line, sizeof line, f))
        parse(r, line);
    if (f)
        (void)fclose(f);
}

static bool is_virtual(const char *name)
{
    static const char *const prefixes[] = {"docker", "virbr",  "veth", "br-",   "cni",     "lxc",
                                           "lxdbr",  "podman", "vnet", "vmnet", "vboxnet", "kube-"};
    char path[64];
    for (size_t i = 0; i < sizeof prefixes / sizeof prefixes[0]; i++)
        if (strncmp(name, prefixes[i], strlen(prefixes[i])) == 0)
            return true;
    (void)snprintf(path, sizeof path, "/sys/class/net/%.15s/bridge", name);
    return access(path, F_OK) == 0;
}

static bool is_temporary(const struct gn_addr *a)
{
    enum { ADDR, FLAGS = 4, LEN };
    char line[LINE_MAX_BYTES], wanted[33], *c[LEN];
    bool weak = false;
    FILE *f = a->family == GN_ADDR_V6 ? fopen("/proc/net/if_inet6", "re") : NULL;
    for (size_t i = 0; i < 16; i++)
        (void)snprintf(wanted + 2 * i, 3, "%02x", a->ip[i]);
    while (f && fgets(line, sizeof line, f))
        if (split_columns(c, LEN, line) == LEN && strcmp(c[ADDR], wanted) == 0)
            weak = (strtoul(c[FLAGS], NULL, 16) & IPV6_TEMPORARY) != 0;
    if (f)
        (void)fclose(f);
    return weak;
}

static struct gn_addr addr_of(const uv_interface_address_t *i)
{
    struct gn_addr a = {.family = GN_ADDR_NONE};
    if (i->address.address4.sin_family == AF_INET) {
        a.family = GN_ADDR_V4;
        memcpy(a.ip, &i->address.address4.sin_addr, 4);
    } else if (i->address.address6.sin6_family == AF_INET6 && i->address.address6.sin6_scope_id == 0) {
        a.family = GN_ADDR_V6;
        memcpy(a.ip, &i->address.address6.sin6_addr, 16);
    }
    return a;
}

size_t gn_addrs_read(struct gn_addrs_entry out[GN_ADDRS_MAX])
{
    struct routes r = {.v4_metric = ULONG_MAX, .v6_metric = ULONG_MAX};
    uv_interface_address_t *list = NULL;
    int len = 0;
    size_t n = 0;
    if (uv_interface_addresses(&list, &len) != 0)
        return 0;
    read_lines("/proc/net/route", &r, parse_route4);
    read_lines("/proc/net/ipv6_route", &r, parse_route6);
    for (int i = 0; i < len && n < GN_ADDRS_MAX; i++) {
        struct gn_addr a = addr_of(&list[i]);
        if (a.family == GN_ADDR_NONE)
            continue;
        bool is_routed = strcmp(list[i].name, a.family == GN_ADDR_V4 ? r.v4 : r.v6) == 0;
        out[n++] = (struct gn_addrs_entry){.addr = a,
                                           .is_routed = is_routed,
                                           .is_temporary = is_temporary(&a),
                                           .is_virtual = !is_routed && is_virtual(list[i].name)};
    }
    uv_free_interface_addresses(list, len);
    return n;
}

/* ---- Ranking addresses ---- */

bool gn_addrs_has_default_route(const struct gn_addrs_entry *list, size_t len)
{
    for (size_t i = 0; i < len; i++)
        if (list[i].is_routed)
            return true;
    return false;
}

enum { BEST, LAN = 4, OTHER_LAN, LOOPBACK, NEVER };

static unsigned rank_of(const struct gn_addrs_entry *e)
{
    if (gn_addr_is_loopback(&e->addr))
        return LOOPBACK;
    if (!gn_addr_is_private(&e->addr))
        return BEST + (e->is_temporary ? 2U : 0U) + (e->is_routed ? 0U : 1U);
    if (e->is_routed)
        return LAN;
    return e->is_virtual ? NEVER : OTHER_LAN;
}

size_t gn_addrs_choose(struct gn_addr *out, size_t cap, const struct gn_addrs_entry *list, size_t len, uint8_t family)
{
    size_t n = 0;
    for (unsigned rank = BEST; rank < NEVER && !(rank == LOOPBACK && n > 0); rank++)
        for (size_t i = 0; i < len && n < cap; i++)
            if (list[i].addr.family == family && rank_of(&list[i]) == rank)
                out[n++] = list[i].addr;
    return n;
}

enum scope { PUBLIC_V6, PUBLIC_V4, PRIVATE_V4, PRIVATE_V6, SAME_HOST };

static enum scope scope_of(const struct gn_addr *a)
{
    if (gn_addr_is_loopback(a))
        return SAME_HOST;
    if (gn_addr_is_private(a))
        return a->family == GN_ADDR_V4 ? PRIVATE_V4 : PRIVATE_V6;
    return a->family == GN_ADDR_V4 ? PUBLIC_V4 : PUBLIC_V6;
}

/* Returns the address at index `skip` among the addresses of `scope`, or NULL if there are not that many. */
static const struct gn_addr *nth_in_scope(const struct gn_addr *addrs, size_t len, enum scope scope, size_t skip)
{
    for (size_t i = 0; i < len; i++)
        if (scope_of(&addrs[i]) == scope && skip-- == 0)
            return &addrs[i];
    return NULL;
}

size_t gn_addrs_order(struct gn_addr *out, size_t cap, const struct gn_addr *addrs, size_t len)
{
    /* The order in which address types alternate. Private IPv4 appears twice, because a LAN address and a VPN
     * address usually reach different peers. */
    static const enum scope round[] = {PUBLIC_V6, PUBLIC_V4, PRIVATE_V4, PRIVATE_V4, PRIVATE_V6};
    size_t taken[SAME_HOST] = {0}, n = 0;
    for (size_t i = 0; i < len * GN_ARRAY_LEN(round) && n < cap; i++) {
        const enum scope scope = round[i % GN_ARRAY_LEN(round)];
        const struct gn_addr *next = nth_in_scope(addrs, len, scope, taken[scope]++);
        if (next)
            out[n++] = *next;
    }
    for (size_t i = 0; i < len && n < cap; i++)
        if (scope_of(&addrs[i]) == SAME_HOST)
            out[n++] = addrs[i];
    return n;
}

uint64_t gn_addrs_digest(const struct gn_addrs_entry *list, size_t len)
{
    uint64_t sum = 0;
    for (size_t i = 0; i < len; i++) {
        if (list[i].is_virtual || gn_addr_is_loopback(&list[i].addr))
            continue;
        uint64_t x = UINT64_C(0xcbf29ce484222325) ^ (list[i].is_routed ? 1U : 0U);
        for (size_t j = 0; j < sizeof list[i].addr.ip; j++)
            x = (x ^ list[i].addr.ip[j]) * UINT64_C(0x100000001b3);
        sum += x ^ x >> 32U; /* Addition makes the digest independent of the order of the addresses. */
    }
    return sum;
}

/* ---- The addresses of a host ---- */

struct list {
    struct gn_addr addrs[GN_ADDRS_MAX];
    size_t len;
};

static void add_addr(struct list *l, const struct gn_addr *addr)
{
    if (!gn_addr_is_usable(addr) || l->len == GN_ADDRS_MAX)
        return;
    for (size_t i = 0; i < l->len; i++)
        if (gn_addr_eq(&l->addrs[i], addr))
            return;
    l->addrs[l->len++] = *addr;
}

static bool is_unspecified(const struct gn_addr *a)
{
    static const uint8_t zero[16];
    return memcmp(a->ip, zero, sizeof zero) == 0;
}

/* Adds the addresses at which the socket `bound` is reachable. A wildcard address is expanded to the addresses of
 * all suitable interfaces. */
static void find_interface_addrs(struct list *l, const struct gn_addr *bound, const struct gn_addrs_entry *entries,
                                 size_t len)
{
    if (!is_unspecified(bound)) {
        add_addr(l, bound);
        return;
    }
    struct gn_addr found[GN_ADDRS_MAX];
    size_t n = gn_addrs_choose(found, GN_ADDRS_MAX / 2U, entries, len, bound->family);
    for (size_t i = 0; i < n; i++) {
        found[i].port = bound->port;
        add_addr(l, &found[i]);
    }
}

/* Adds the verified external, observed and interface addresses of `family`, unless the settings announce an address
 * of that family. */
static void add_candidates(const struct gn_addrs_self *s, const struct gn_overlay *overlay, struct list *l,
                           const struct list *own, uint8_t family)
{
    for (size_t i = 0; i < s->announced_len; i++)
        if (s->outer[i].family == family)
            return;
    for (size_t i = s->announced_len; i < s->outer_len; i++)
        if (s->outer[i].family == family && gn_overlay_is_proved(overlay, &s->outer[i]))
            add_addr(l, &s->outer[i]);
    if (s->observed.family == family)
        add_addr(l, &s->observed);
    for (size_t i = 0; i < own->len; i++)
        add_addr(l, &own->addrs[i]);
}

static bool is_listed(const struct gn_addr *addr, const struct gn_addr *addrs, size_t len)
{
    for (size_t i = 0; i < len; i++)
        if (gn_addr_eq(addr, &addrs[i]))
            return true;
    return false;
}

static bool is_last_resort(const struct gn_addr *addr)
{
    /* Earlier releases reject a whole provider record if it has a reserved address. */
    return gn_addr_is_loopback(addr) || gn_addr_is_reserved(addr);
}

/* Builds the list of advertised addresses, with the announced addresses first. A loopback or reserved address is
 * included only if there is no better address, or if a socket is bound to it. */
static void set_advertised(struct gn_addrs_self *s, const struct list *candidates, const struct gn_addr *bound,
                           size_t bound_len)
{
    struct gn_addr ordered[GN_SELF_ADDRS_MAX];
    const size_t len =
        gn_addrs_order(ordered, GN_SELF_ADDRS_MAX - s->announced_len, candidates->addrs, candidates->len);
    s->advertised_len = gn_addrs_order(s->advertised, GN_SELF_ADDRS_MAX, s->outer, s->announced_len);
    for (size_t i = 0; i < len; i++)
        if (!is_last_resort(&ordered[i]) || s->advertised_len == 0 || gn_addr_is_loopback(&s->advertised[0]) ||
            is_listed(&ordered[i], bound, bound_len))
            s->advertised[s->advertised_len++] = ordered[i];
}

void gn_addrs_refresh(struct gn_addrs_self *s, const struct gn_overlay *overlay, const struct gn_addr *bound,
                      size_t len)
{
    struct gn_addrs_entry entries[GN_ADDRS_MAX];
    size_t entries_len = gn_addrs_read(entries);
    struct list own = {.len = 0}, candidates = {.len = 0};
    bool on_loopback = len > 0;
    for (size_t i = 0; i < len; i++) {
        struct list found = {.len = 0};
        find_interface_addrs(&found, &bound[i], entries, entries_len);
        add_candidates(s, overlay, &candidates, &found, bound[i].family);
        for (size_t j = 0; j < found.len; j++)
            add_addr(&own, &found.addrs[j]);
        on_loopback = on_loopback && gn_addr_is_loopback(&bound[i]);
    }
    set_advertised(s, &candidates, bound, len);
    s->own_len = gn_addrs_order(s->own, GN_SELF_ADDRS_MAX, own.addrs, own.len);
    s->is_local = on_loopback || (entries_len > 0 && !gn_addrs_has_default_route(entries, entries_len));
}

bool gn_addrs_poll(struct gn_addrs_self *s, const struct gn_overlay *overlay)
{
    struct gn_addr observed = gn_overlay_observed(overlay);
    uint8_t proved = 0;
    for (size_t i = 0; i < s->outer_len; i++)
        proved = (uint8_t)(proved | (gn_overlay_is_proved(overlay, &s->outer[i]) ? 1U << i : 0U));
    if (gn_addr_eq(&observed, &s->observed) && proved == s->proved)
        return false;
    s->observed = observed;
    s->proved = proved;
    return true;
}

static size_t outer_index(const struct gn_addrs_self *s, const struct gn_addr *addr)
{
    size_t i = 0;
    while (i < s->outer_len && !gn_addr_eq(&s->outer[i], addr))
        i++;
    return i;
}

enum gn_err gn_addrs_offer(struct gn_addrs_self *s, const struct gn_addr *addr)
{
    if (!gn_addr_is_usable(addr) || gn_addr_is_private(addr) || s->is_local)
        return GN_E_INVALID;
    if (outer_index(s, addr) < s->outer_len)
        return GN_E_EXISTS;
    if (s->outer_len == GN_SELF_OUTER_MAX)
        return GN_E_FULL;
    s->outer[s->outer_len++] = *addr;
    return GN_OK;
}

bool gn_addrs_withdraw(struct gn_addrs_self *s, const struct gn_addr *addr)
{
    const size_t at = outer_index(s, addr);
    if (at < s->announced_len || at == s->outer_len)
        return false;
    memmove(&s->outer[at], &s->outer[at + 1], (s->outer_len - at - 1) * sizeof s->outer[0]);
    s->outer_len--;
    s->proved = 0;
    return true;
}
