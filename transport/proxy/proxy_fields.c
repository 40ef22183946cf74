/* transport/proxy/proxy_fields.c - removes hop-by-hop fields and adds the proxy's own fields. */
#include "transport/proxy/proxy_fields.h"

#include <stdio.h>
#include <string.h>

#include "base/check.h"

#define TEXT_MAX 512U

static bool is_one_of(struct gn_slice name, const char *const *names, size_t len)
{
    for (size_t i = 0; i < len; i++)
        if (gn_http_slice_like(name, names[i]))
            return true;
    return false;
}

/* Returns true for a field that only a proxy may set. CGI-style servers treat '_' as '-', so "X_Forwarded_For"
 * matches too. */
static bool is_forwarding_field(struct gn_slice name)
{
    static const char *const claims[] = {"forwarded", "x-forwarded-for", "x-forwarded-host", "x-forwarded-proto",
                                         "x-real-ip"};
    char plain[sizeof "x-forwarded-proto"];
    if (name.len >= sizeof plain)
        return false;
    for (size_t i = 0; i < name.len; i++)
        plain[i] = name.data[i] == '_' ? '-' : (char)name.data[i];
    return is_one_of(gn_slice_of(plain, name.len), claims, GN_ARRAY_LEN(claims));
}

/* Returns true if any Connection field lists `name`. */
static bool is_connection_option(struct gn_http_headers headers, struct gn_slice name)
{
    for (size_t i = 0; i < headers.len; i++) {
        struct gn_slice option, rest = headers.items[i].value;
        if (!gn_http_slice_like(headers.items[i].name, "connection"))
            continue;
        while (gn_http_list_next(&option, &rest))
            if (option.len == name.len && gn_http_same_letters(option, (const char *)name.data))
                return true;
    }
    return false;
}

static bool is_for_this_hop(struct gn_http_headers headers, struct gn_slice name)
{
    static const char *const names[] = {"connection",
                                        "keep-alive",
                                        "proxy-connection",
                                        "transfer-encoding",
                                        "te",
                                        "trailer",
                                        "upgrade",
                                        "content-length",
                                        "expect",
                                        "host",
                                        "proxy-authenticate",
                                        "proxy-authorization",
                                        "alt-svc"};
    return is_one_of(name, names, GN_ARRAY_LEN(names)) || is_connection_option(headers, name);
}

static bool add_text_field(struct gn_http_fields *out, const struct gn_alloc *alloc, const char *name,
                           const char *value)
{
    return gn_http_fields_add(out, alloc, gn_slice_str(name), gn_slice_str(value));
}

static bool add_via(struct gn_http_fields *out, const struct gn_alloc *alloc, const char *version, const char *name)
{
    char text[TEXT_MAX];
    (void)snprintf(text, sizeof text, "%s %.100s", version, name);
    return add_text_field(out, alloc, "Via", text);
}

/* Formats the client's IP address as "192.0.2.1" or "[2001:db8::1]". A Unix socket client is "unknown". */
static void print_client(char out[GN_ADDR_TEXT_MAX], const struct gn_exchange_request *r)
{
    (void)snprintf(out, GN_ADDR_TEXT_MAX, "unknown");
    if (r->peer.family == GN_ADDR_NONE)
        return;
    gn_addr_print(out, &r->peer);
    char *colon = strrchr(out, ':');
    if (colon)
        *colon = '\0';
}

static bool add_forwarded(struct gn_http_fields *out, const struct gn_alloc *alloc, const struct gn_exchange_request *r,
                          bool behind)
{
    char client[GN_ADDR_TEXT_MAX], host[TEXT_MAX / 2], text[TEXT_MAX];
    const char *scheme = r->secure ? "https" : "http";
    print_client(client, r);
    bool six = client[0] == '[';
    (void)snprintf(host, sizeof host, "%.*s", (int)r->host.len, (const char *)r->host.data);
    (void)snprintf(text, sizeof text, "for=%s%s%s%s%s%s;proto=%s", six ? "\"" : "", client, six ? "\"" : "",
                   host[0] ? ";host=\"" : "", host, host[0] ? "\"" : "", scheme);
    /* The host is written in quotes, so it must not contain a quote or backslash. A valid host never does. */
    bool plain = !strpbrk(host, "\"\\");
    if (plain && !add_text_field(out, alloc, "Forwarded", text))
        return false;
    if (six)
        client[strlen(client) - 1] = '\0';
    if (!add_text_field(out, alloc, "X-Forwarded-For", six ? client + 1 : client))
        return false;
    return (behind && gn_http_headers_find(r->headers, "x-forwarded-proto")) ||
           (add_text_field(out, alloc, "X-Forwarded-Proto", scheme) &&
            (!host[0] || add_text_field(out, alloc, "X-Forwarded-Host", host)));
}

/* Adds Max-Forwards with its value decremented (RFC 9110 section 7.6.2). */
static bool add_max_forwards(struct gn_http_fields *out, const struct gn_alloc *alloc, struct gn_slice value)
{
    char text[24];
    uint64_t hops;
    if (gn_http_number(&hops, value) || hops == 0)
        return true;
    (void)snprintf(text, sizeof text, "%llu", (unsigned long long)(hops - 1));
    return add_text_field(out, alloc, "Max-Forwards", text);
}

enum gn_err gn_proxy_fields_request(struct gn_http_fields *out, const struct gn_alloc *alloc,
                                    const struct gn_exchange_request *request, const char *name, bool behind)
{
    for (size_t i = 0; i < request->headers.len; i++) {
        const struct gn_http_header *h = &request->headers.items[i];
        if ((!behind && is_forwarding_field(h->name)) || is_for_this_hop(request->headers, h->name))
            continue;
        bool good = gn_http_slice_like(h->name, "max-forwards") ? add_max_forwards(out, alloc, h->value)
                                                                : gn_http_fields_add(out, alloc, h->name, h->value);
        if (!good)
            return GN_E_NO_MEMORY;
    }
    /* An HTTP/1.0 request may have no host. The HTTP client then uses the upstream server's name. */
    return (request->host.len == 0 || gn_http_fields_add(out, alloc, gn_slice_str("Host"), request->host)) &&
                   add_via(out, alloc, request->version, name) && add_forwarded(out, alloc, request, behind)
               ? GN_OK
               : GN_E_NO_MEMORY;
}

enum gn_err gn_proxy_fields_response(struct gn_http_fields *out, const struct gn_alloc *alloc,
                                     struct gn_http_headers headers, const char *version, const char *name)
{
    for (size_t i = 0; i < headers.len; i++) {
        const struct gn_http_header *h = &headers.items[i];
        if (!is_for_this_hop(headers, h->name) && !gn_http_fields_add(out, alloc, h->name, h->value))
            return GN_E_NO_MEMORY;
    }
    return add_via(out, alloc, version, name) ? GN_OK : GN_E_NO_MEMORY;
}

bool gn_proxy_fields_loops(struct gn_http_headers headers, const char *name)
{
    size_t len = strlen(name);
    for (size_t i = 0; i < headers.len; i++) {
        struct gn_slice hop, rest = headers.items[i].value;
        if (!gn_http_slice_like(headers.items[i].name, "via"))
            continue;
        while (gn_http_list_next(&hop, &rest)) { /* A Via element looks like "1.1 name (comment)". */
            const uint8_t *blank = memchr(hop.data, ' ', hop.len);
            if (!blank)
                continue;
            size_t left = hop.len - (size_t)(blank + 1 - hop.data);
            if (left >= len && memcmp(blank + 1, name, len) == 0 && (left == len || blank[1 + len] == ' '))
                return true;
        }
    }
    return false;
}
