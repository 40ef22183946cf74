/* transport/http/cookie/cookie_jar.c - decides which cookies to store and which to send. */
#include "transport/http/cookie/cookie_jar.h"

#include <libpsl.h>
#include <string.h>

#include "base/addr.h"
#include "base/check.h"
#include "base/list.h"
#include "transport/http/http.h"

struct entry {
    struct gn_list_node node; /* The list is ordered from least to most recently used. */
    struct gn_cookie c;       /* The cookie's slices point into `bytes`. */
    uint64_t created;         /* Sequence number that records the creation order. */
    uint8_t bytes[];
};

struct gn_cookie_jar {
    const struct gn_alloc *alloc;
    struct gn_list entries;
    size_t len;
    uint64_t created;
};

/* ---- Domains ---- */

/* Copies `s` as a lowercase C string, which libpsl requires. Returns false if `s` is too long. */
static bool to_name(char out[GN_URL_HOST_MAX + 1], struct gn_slice s)
{
    if (s.len > GN_URL_HOST_MAX)
        return false;
    for (size_t i = 0; i < s.len; i++)
        out[i] = (char)(s.data[i] >= 'A' && s.data[i] <= 'Z' ? s.data[i] + ('a' - 'A') : s.data[i]);
    out[s.len] = '\0';
    return true;
}

static bool is_ip_text(const char *host)
{
    struct gn_addr a;
    char text[GN_URL_HOST_MAX + 3];
    size_t len = strlen(host);
    memcpy(text, host, len);
    memcpy(text + len, ":1", 3);
    return host[0] == '[' || gn_addr_parse(&a, text, len + 2) == GN_OK;
}

/* Returns true if `host` is `domain` or one of its subdomains (RFC 6265bis section 5.1.3). */
static bool domain_matches(const char *host, struct gn_slice domain)
{
    size_t len = strlen(host);
    if (len == domain.len)
        return memcmp(host, domain.data, len) == 0;
    return len > domain.len && domain.len > 0 && host[len - domain.len - 1] == '.' &&
           memcmp(host + len - domain.len, domain.data, domain.len) == 0 && !is_ip_text(host);
}

/* A trailing dot makes a distinct host, so "a.com." does not share cookies with "a.com". */
static bool ends_with_dot(const char *name)
{
    size_t len = strlen(name);
    return len > 0 && name[len - 1] == '.';
}

/* Returns true for a public suffix such as "com", "co.uk" or "github.io". The public suffix list has no names with a
 * trailing dot. */
static bool is_public_suffix(const char *domain)
{
    return psl_is_public_suffix2(psl_builtin(), domain, PSL_TYPE_ANY) != 0;
}

bool gn_cookie_jar_same_site(const struct gn_url *a, const struct gn_url *b)
{
    char one[GN_URL_HOST_MAX + 1], other[GN_URL_HOST_MAX + 1];
    if (gn_url_is_secure(a) != gn_url_is_secure(b) || !to_name(one, a->host) || !to_name(other, b->host))
        return false;
    if (strcmp(one, other) == 0)
        return true;
    if (ends_with_dot(one) || ends_with_dot(other))
        return false;
    const char *x = is_ip_text(one) ? NULL : psl_registrable_domain(psl_builtin(), one);
    const char *y = is_ip_text(other) ? NULL : psl_registrable_domain(psl_builtin(), other);
    return x && y && strcmp(x, y) == 0;
}

/* ---- Paths ---- */

/* Returns the default cookie path, which is the URL's path before its last slash, or "/" (RFC 6265bis section
 * 5.1.4). */
static struct gn_slice default_path(const struct gn_url *url)
{
    struct gn_slice path = gn_url_path(url);
    while (path.len > 1 && path.data[path.len - 1] != '/')
        path.len--;
    return path.len > 1 ? gn_slice_of(path.data, path.len - 1) : gn_slice_of("/", 1);
}

static bool path_matches(struct gn_slice path, struct gn_slice cookie)
{
    if (path.len < cookie.len || memcmp(path.data, cookie.data, cookie.len) != 0)
        return false;
    return path.len == cookie.len || cookie.data[cookie.len - 1] == '/' || path.data[cookie.len] == '/';
}

/* ---- Rules for accepting a cookie ---- */

static bool begins_like(struct gn_slice s, const char *prefix)
{
    size_t len = strlen(prefix);
    return s.len >= len && gn_http_slice_like(gn_slice_of(s.data, len), prefix);
}

/* Checks the requirements of the __Secure- and __Host- prefixes (RFC 6265bis section 5.7). Case is ignored because
 * some servers ignore it. */
static bool satisfies_prefix(const struct gn_cookie *c)
{
    if (c->name.len == 0)
        return !begins_like(c->value, "__Secure-") && !begins_like(c->value, "__Host-");
    if (begins_like(c->name, "__Secure-"))
        return c->secure;
    if (begins_like(c->name, "__Host-"))
        return c->secure && c->host_only && gn_http_slice_is(c->path, "/");
    return true;
}

/* Returns true if the cookie `c` would override a stored Secure cookie. A response without TLS is not allowed to do
 * that. */
static bool shadows_secure(const struct gn_cookie_jar *j, const struct gn_cookie *c)
{
    char domain[GN_URL_HOST_MAX + 1], other[GN_URL_HOST_MAX + 1];
    if (!to_name(domain, c->domain))
        return true;
    GN_LIST_FOR (node, &j->entries) {
        const struct gn_cookie *old = &GN_CONTAINER_OF(node, struct entry, node)->c;
        if (old->secure && gn_slice_eq(old->name, c->name) && path_matches(c->path, old->path) &&
            to_name(other, old->domain) && (domain_matches(domain, old->domain) || domain_matches(other, c->domain)))
            return true;
    }
    return false;
}

/* Sets c->domain and c->host_only from the Domain attribute `wanted`, using `name` as storage. Returns false if the
 * server `host` may not set that domain. */
static bool choose_domain(struct gn_cookie *c, struct gn_slice wanted, const char *host, char name[GN_URL_HOST_MAX + 1])
{
    if (!to_name(name, wanted))
        return false;
    bool own = strcmp(name, host) == 0;
    if (name[0] && (ends_with_dot(name) || is_public_suffix(name))) {
        if (!own)
            return false;
        name[0] = '\0';
    }
    c->host_only = name[0] == '\0';
    if (c->host_only)
        memcpy(name, host, strlen(host) + 1);
    c->domain = gn_slice_str(name);
    return domain_matches(host, c->domain);
}

/* ---- Storage ---- */

static void drop_cookie(struct gn_cookie_jar *j, struct entry *e)
{
    gn_list_remove(&e->node);
    j->len--;
    gn_alloc_free(j->alloc, e);
}

static struct entry *find_cookie(const struct gn_cookie_jar *j, const struct gn_cookie *c)
{
    GN_LIST_FOR (node, &j->entries) {
        struct entry *e = GN_CONTAINER_OF(node, struct entry, node);
        if (gn_slice_eq(e->c.name, c->name) && gn_slice_eq(e->c.domain, c->domain) && gn_slice_eq(e->c.path, c->path) &&
            e->c.host_only == c->host_only)
            return e;
    }
    return NULL;
}

/* Returns a cookie's eviction priority. The cookie with the highest value is evicted first. */
static unsigned eviction_rank(const struct entry *e, gn_wall_s now)
{
    return e->c.expires <= now ? 3 : e->c.secure ? 1 : 2;
}

/* Evicts one cookie if `domain` already has `max` cookies. If `domain` is NULL, the limit applies to the entire jar. */
static void evict_cookie(struct gn_cookie_jar *j, const struct gn_slice *domain, size_t max, gn_wall_s now)
{
    struct entry *worst = NULL;
    size_t len = 0;
    GN_LIST_FOR (node, &j->entries) {
        struct entry *e = GN_CONTAINER_OF(node, struct entry, node);
        if (domain && !gn_slice_eq(e->c.domain, *domain))
            continue;
        len++;
        if (!worst || eviction_rank(e, now) > eviction_rank(worst, now))
            worst = e;
    }
    if (len >= max)
        drop_cookie(j, worst);
}

static struct gn_slice copy_cookie_text(uint8_t **at, struct gn_slice s)
{
    struct gn_slice copy = gn_slice_of(*at, s.len);
    if (s.len > 0)
        memcpy(*at, s.data, s.len);
    *at += s.len;
    return copy;
}

static enum gn_err store_cookie(struct gn_cookie_jar *j, const struct gn_cookie *c, gn_wall_s now)
{
    struct entry *old = find_cookie(j, c);
    if (c->expires <= now) {
        if (old)
            drop_cookie(j, old);
        return GN_OK;
    }
    struct entry *e =
        gn_alloc_zeroed(j->alloc, 1, sizeof *e + c->name.len + c->value.len + c->domain.len + c->path.len);
    if (!e)
        return GN_E_NO_MEMORY;
    uint8_t *at = e->bytes;
    e->c = *c;
    e->c.name = copy_cookie_text(&at, c->name);
    e->c.value = copy_cookie_text(&at, c->value);
    e->c.domain = copy_cookie_text(&at, c->domain);
    e->c.path = copy_cookie_text(&at, c->path);
    e->created = old ? old->created : ++j->created;
    if (old)
        drop_cookie(j, old);
    evict_cookie(j, &e->c.domain, GN_COOKIE_JAR_DOMAIN_MAX, now);
    evict_cookie(j, NULL, GN_COOKIE_JAR_MAX, now);
    gn_list_push_back(&j->entries, &e->node);
    j->len++;
    return GN_OK;
}

enum gn_err gn_cookie_jar_take(struct gn_cookie_jar *j, const struct gn_url *url, struct gn_slice field, gn_wall_s now)
{
    struct gn_cookie_text text;
    char host[GN_URL_HOST_MAX + 1], domain[GN_URL_HOST_MAX + 1];
    enum gn_err err = gn_cookie_parse(&text, field, now);
    if (err)
        return err;
    struct gn_cookie c = {.name = text.name,
                          .value = text.value,
                          .path = text.path.len > 0 ? text.path : default_path(url),
                          .expires = text.expires,
                          .secure = text.secure,
                          .http_only = text.http_only,
                          .same_site = text.same_site};
    bool tls = gn_url_is_secure(url);
    if (!to_name(host, url->host) || !choose_domain(&c, text.domain, host, domain) || (c.secure && !tls) ||
        (c.same_site == GN_COOKIE_SITE_NONE && !c.secure) || !satisfies_prefix(&c) || (!tls && shadows_secure(j, &c)))
        return GN_E_REFUSED;
    return store_cookie(j, &c, now);
}

/* ---- Sending ---- */

static bool cookie_is_for(const struct gn_cookie *c, const struct gn_url *url, const char *host,
                          const struct gn_cookie_request *r)
{
    bool same_host = c->host_only ? gn_slice_eq(gn_slice_str(host), c->domain) : domain_matches(host, c->domain);
    if (!same_host || !path_matches(gn_url_path(url), c->path) || (c->secure && !gn_url_is_secure(url)))
        return false;
    if (!r->cross_site || c->same_site == GN_COOKIE_SITE_NONE)
        return true;
    return c->same_site != GN_COOKIE_SITE_STRICT && r->safe;
}

/* Orders cookies by longer path first, then by earlier creation (RFC 6265bis section 5.8.3). */
static bool goes_before(const struct entry *a, const struct entry *b)
{
    return a->c.path.len != b->c.path.len ? a->c.path.len > b->c.path.len : a->created < b->created;
}

static void put_pair(struct gn_writer *w, const struct gn_cookie *c, bool first)
{
    size_t len = c->name.len + (c->name.len > 0) + c->value.len + (first ? 0 : 2);
    if (w->cap - w->len < len)
        return;
    if (!first)
        gn_writer_bytes(w, "; ", 2);
    gn_writer_bytes(w, c->name.data, c->name.len);
    if (c->name.len > 0)
        gn_writer_u8(w, '=');
    gn_writer_bytes(w, c->value.data, c->value.len);
}

void gn_cookie_jar_write(struct gn_cookie_jar *j, struct gn_writer *w, const struct gn_url *url,
                         const struct gn_cookie_request *request, gn_wall_s now)
{
    char host[GN_URL_HOST_MAX + 1];
    struct gn_list chosen;
    struct gn_list_node *node;
    size_t start = w->len;
    gn_list_init(&chosen);
    if (!to_name(host, url->host))
        return;
    GN_LIST_FOR_SAFE (at, after, &j->entries) {
        struct entry *e = GN_CONTAINER_OF(at, struct entry, node);
        if (e->c.expires <= now) {
            drop_cookie(j, e);
        } else if (cookie_is_for(&e->c, url, host, request)) {
            struct gn_list_node *place = gn_list_first(&chosen);
            while (place && goes_before(GN_CONTAINER_OF(place, struct entry, node), e))
                place = gn_list_next(&chosen, place);
            gn_list_remove(at);
            gn_list_insert_before(place ? place : &chosen.ends, at);
        }
    }
    while ((node = gn_list_pop_front(&chosen)) != NULL) {
        put_pair(w, &GN_CONTAINER_OF(node, struct entry, node)->c, w->len == start);
        gn_list_push_back(&j->entries, node);
    }
}

/* ---- Creation and destruction ---- */

bool gn_cookie_jar_next(const struct gn_cookie_jar *j, size_t *cursor, struct gn_cookie *out)
{
    size_t i = 0;
    GN_LIST_FOR (node, &j->entries)
        if (i++ == *cursor) {
            *out = GN_CONTAINER_OF(node, struct entry, node)->c;
            ++*cursor;
            return true;
        }
    return false;
}

size_t gn_cookie_jar_len(const struct gn_cookie_jar *j)
{
    return j->len;
}

void gn_cookie_jar_clear(struct gn_cookie_jar *j)
{
    GN_LIST_FOR_SAFE (node, after, &j->entries)
        drop_cookie(j, GN_CONTAINER_OF(node, struct entry, node));
}

enum gn_err gn_cookie_jar_new(struct gn_cookie_jar **out, const struct gn_alloc *alloc)
{
    struct gn_cookie_jar *j = gn_alloc_zeroed(alloc, 1, sizeof *j);
    *out = j;
    if (!j)
        return GN_E_NO_MEMORY;
    j->alloc = alloc;
    gn_list_init(&j->entries);
    return GN_OK;
}

void gn_cookie_jar_free(struct gn_cookie_jar *j)
{
    if (!j)
        return;
    gn_cookie_jar_clear(j);
    gn_alloc_free(j->alloc, j);
}
