/* node/config/addr_defaults.c - completes addresses that lack a host or a port. */
#include "node/config/addr_defaults.h"

#include <stdio.h>
#include <string.h>

static const char localhost[] = "localhost";

static bool is_number(const char *text)
{
    return *text != '\0' && text[strspn(text, "0123456789")] == '\0';
}

bool gn_typed_is_port(const char *typed)
{
    return is_number(typed + (typed[0] == ':'));
}

/* Returns the ':' before the port in "HOST:PORT", or NULL if there is no port. */
static const char *find_port(const char *text)
{
    const char *colon = strrchr(text, ':'), *bracket = strrchr(text, ']');
    return colon && (!bracket || bracket < colon) ? colon : NULL;
}

enum gn_err gn_typed_listener(char out[GN_ADDR_TEXT_MAX], const char *typed, const char *fallback)
{
    struct gn_addr addr;
    const char *port = gn_typed_is_port(typed) ? typed + (typed[0] == ':') : NULL;
    const char *host = port ? fallback : typed, *colon = find_port(host);
    size_t host_len = colon ? (size_t)(colon - host) : strlen(host);
    if (!port)
        port = colon ? colon + 1 : NULL;
    if (!port && find_port(fallback))
        port = find_port(fallback) + 1;
    if (host_len == strlen(localhost) && strncmp(host, localhost, host_len) == 0) {
        host = "127.0.0.1";
        host_len = strlen(host);
    }
    if (!port || host_len >= GN_ADDR_TEXT_MAX ||
        snprintf(out, GN_ADDR_TEXT_MAX, "%.*s:%s", (int)host_len, host, port) >= (int)GN_ADDR_TEXT_MAX)
        return GN_E_INVALID;
    return gn_addr_parse(&addr, out, strlen(out));
}

enum gn_err gn_typed_peer(char *out, size_t size, const char *typed)
{
    char whole[GN_ADDR_TEXT_MAX];
    const char *at = strchr(typed, '@'), *host = at ? at + 1 : typed;
    const bool is_name = at && !strpbrk(host, ":[]") && !is_number(host);
    const bool lacks_port = *host && !find_port(host) && !gn_typed_is_port(host) &&
                            (is_name || gn_typed_listener(whole, host, ":" GN_TYPED_PORT) == GN_OK);
    const int len = snprintf(out, size, "%s%s", typed, lacks_port ? ":" GN_TYPED_PORT : "");
    return len >= 0 && (size_t)len < size ? GN_OK : GN_E_LIMIT;
}
