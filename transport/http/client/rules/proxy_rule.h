/* transport/http/client/rules/proxy_rule.h - parses proxy settings and decides which hosts bypass the proxy.
 *
 * The formats are those of the environment variables http_proxy, https_proxy and no_proxy. This module does not read
 * the environment.
 */
#ifndef GN_TRANSPORT_HTTP_CLIENT_RULES_PROXY_RULE_H
#define GN_TRANSPORT_HTTP_CLIENT_RULES_PROXY_RULE_H

#include <stdint.h>

#include "base/err.h"
#include "transport/http/url.h"

#define GN_PROXY_RULE_LOGIN_MAX 256U

struct gn_proxy_rule {
    char host[GN_URL_HOST_MAX + 1]; /* The proxy's host without IPv6 brackets, or empty for no proxy. */
    uint16_t port;
    char login[GN_PROXY_RULE_LOGIN_MAX]; /* Value of Proxy-Authorization, or empty to omit it. */
};

/* Parses a proxy such as "http://name:password@proxy.example:3128" or "proxy.example:3128". The default port is 80.
 * The name and password may be percent-encoded. NULL and "" mean no proxy. Returns GN_E_INVALID for any other text,
 * including an https proxy. */
GN_MUST_CHECK enum gn_err gn_proxy_rule_parse(struct gn_proxy_rule *out, const char *text);
/* Returns true if `host`, written as in a URL, bypasses the proxy. `except` is NULL or a list separated by spaces or
 * commas, such as "localhost, example.org, .example.net:8080, 10.0.0.0/8, ::1". A name also matches its subdomains,
 * and "*" matches every host. */
bool gn_proxy_rule_is_excepted(const char *except, struct gn_slice host, uint16_t port);

#endif
