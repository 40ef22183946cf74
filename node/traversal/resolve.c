/* node/traversal/resolve.c - collects and orders the addresses that the resolver finds for HOST:PORT. */
#include "node/traversal/resolve.h"

#include <netdb.h>
#include <stdlib.h>
#include <string.h>

#include "base/os_clock.h"
#include "transport/http/client/uv_http_lookup.h"
#include "transport/udp/os_sockaddr.h"

#define QUERIES_MAX 32U
#define REPEAT_FOR GN_SECONDS(1)
#define REPEAT_ADDRS_MAX 1024U /* A lookup that has this many addresses sends no further query. */

struct addr_list {
    struct gn_addr *addrs; /* The array has a slot for every result. */
    size_t len;
};

struct gn_resolve {
    struct gn_http_lookup *lookup;
    const struct gn_alloc *alloc;
    uv_loop_t *loop;
    char host[GN_RESOLVE_TEXT_MAX];
    uint16_t port;
    struct addr_list found;
    unsigned queries;
    gn_time_us repeat_until;
    gn_resolve_fn fn; /* The callback that receives the result, or NULL if the lookup was cancelled. */
    void *owner;
};

/* Returns the port in HOST:PORT, or 0 if the text is malformed. Sets *colon to the colon after the host. */
static uint16_t port_of(const char *text, const char **colon)
{
    char *end = NULL;

    *colon = strrchr(text, ':');
    const unsigned long port = *colon ? strtoul(*colon + 1, &end, 10) : 0;

    return *colon > text && port > 0 && port <= UINT16_MAX && *end == '\0' ? (uint16_t)port : 0;
}

bool gn_resolve_is_host_port(const char *text)
{
    const char *colon = NULL;

    return strlen(text) < GN_RESOLVE_TEXT_MAX && !strchr(text, '@') && port_of(text, &colon) > 0;
}

/* Returns false if the address is unusable or already listed. */
static bool append_addr(struct addr_list *list, const struct addrinfo *result, uint16_t port)
{
    struct sockaddr_storage found = {0};
    struct gn_addr addr = {.family = GN_ADDR_NONE};

    if (result->ai_addrlen > sizeof found)
        return false;
    memcpy(&found, result->ai_addr, result->ai_addrlen);
    (void)gn_os_sockaddr_get(&addr, &found);
    addr.port = port;
    if (!gn_addr_is_usable(&addr))
        return false;
    for (size_t i = 0; i < list->len; i++)
        if (gn_addr_eq(&list->addrs[i], &addr))
            return false;
    list->addrs[list->len++] = addr;
    return true;
}

static enum gn_err collect_addrs(const struct gn_resolve *r, struct addr_list *out, const struct addrinfo *results)
{
    const struct addrinfo *next[2] = {results, results}; /* The cursors of the preferred and the other family. */
    size_t count = 0;

    for (const struct addrinfo *a = results; a; a = a->ai_next)
        count++;
    struct gn_addr *grown = gn_alloc_resize(r->alloc, out->addrs, (out->len + count) * sizeof *grown);

    if (!grown)
        return GN_E_NO_MEMORY;
    out->addrs = grown;
    for (unsigned turn = 0; next[0] || next[1]; turn ^= 1U)
        for (bool added = false; next[turn] && !added; next[turn] = next[turn]->ai_next)
            added =
                (next[turn]->ai_family == results->ai_family) == (turn == 0) && append_addr(out, next[turn], r->port);
    return out->len > 0 ? GN_OK : GN_E_NOT_FOUND;
}

static void on_resolved(void *data, const struct addrinfo *results, int status);

static enum gn_err start_query(struct gn_resolve *r)
{
    struct gn_http_resolver *resolver = r->loop->data;
    const enum gn_err err = gn_http_lookup_start(&r->lookup, &resolver, r->loop, r->host, on_resolved, r);

    r->loop->data = resolver;
    r->queries++;
    return err;
}

static bool should_repeat(const struct gn_resolve *r, bool has_grown)
{
    return r->fn && (has_grown || r->queries > 2U) && r->queries < QUERIES_MAX && r->found.len < REPEAT_ADDRS_MAX &&
           gn_os_clock_now() < r->repeat_until;
}

static void on_resolved(void *data, const struct addrinfo *results, int status)
{
    struct gn_resolve *r = data;
    const size_t known = r->found.len;
    const enum gn_err failure = r->repeat_until != 0 && status == EAI_AGAIN ? GN_E_TIMEOUT : GN_E_NOT_FOUND;
    const enum gn_err err = status || !results ? failure : collect_addrs(r, &r->found, results);

    if (!err && should_repeat(r, r->found.len > known) && start_query(r) == GN_OK)
        return;
    if (r->fn)
        r->fn(r->owner, known > 0 ? GN_OK : err, r->found.addrs, r->found.len);
    gn_alloc_free(r->alloc, r->found.addrs);
    gn_alloc_free(r->alloc, r);
}

enum gn_err gn_resolve_begin(struct gn_resolve **out, uv_loop_t *loop, const struct gn_alloc *alloc, const char *text,
                             gn_resolve_fn fn, void *owner)
{
    const char *colon = NULL;

    *out = NULL;
    if (!gn_resolve_is_host_port(text))
        return GN_E_INVALID;
    struct gn_resolve *r = gn_alloc_zeroed(alloc, 1, sizeof *r);

    if (!r)
        return GN_E_NO_MEMORY;
    *r = (struct gn_resolve){.alloc = alloc, .loop = loop, .port = port_of(text, &colon), .fn = fn, .owner = owner};
    const size_t brackets = text[0] == '[' && colon[-1] == ']' ? 1 : 0;
    const size_t len = (size_t)(colon - text) - 2 * brackets;

    memcpy(r->host, text + brackets, len);
    const enum gn_err err = start_query(r);

    if (err) {
        gn_alloc_free(alloc, r);
        return err;
    }
    *out = r;
    return GN_OK;
}

void gn_resolve_repeat(struct gn_resolve *r)
{
    r->repeat_until = gn_time_add(gn_os_clock_now(), REPEAT_FOR);
}

void gn_resolve_cancel(struct gn_resolve *r)
{
    if (!r)
        return;
    r->fn = NULL;
    gn_resolve_abandon(r); /* on_resolved still runs, and frees `r`. */
}

void gn_resolve_abandon(struct gn_resolve *r)
{
    r->queries = QUERIES_MAX;
    gn_http_lookup_abandon(r->lookup);
}

void gn_resolve_release(uv_loop_t *loop)
{
    gn_http_resolver_release(loop->data);
    loop->data = NULL;
}
