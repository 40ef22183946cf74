/* cli/web/listen.c - chooses the address and the certificate of a link. */
#include "cli/web/listen.h"

#include "base/os_clock.h"
#include "cli/commands/common/cmd.h"
#include "node/host/addrs.h"
#include "transport/http/server/admission.h"

#define CERT_DAYS 30U

/* Finds the private address of the interface with the default route, and prefers IPv4. On a machine without a default
 * route, such as one that offers a hotspot, any private address qualifies. `may_be_public` also admits other addresses.
 */
static bool find_lan_address(struct gn_addr *out, bool may_be_public)
{
    struct gn_addrs_entry list[GN_ADDRS_MAX];
    const size_t len = gn_addrs_read(list);
    const bool has_route = gn_addrs_has_default_route(list, len);
    out->family = GN_ADDR_NONE;
    for (const struct gn_addrs_entry *e = list; e < list + len && out->family != GN_ADDR_V4; e++) {
        if (e->is_routed == has_route && !e->is_virtual && !e->is_temporary && !gn_addr_is_loopback(&e->addr) &&
            (may_be_public || gn_addr_is_private(&e->addr)))
            *out = e->addr;
    }
    return out->family != GN_ADDR_NONE;
}

static int choose_address(struct gn_addr *out, const struct gn_cli *cli)
{
    char shown[GN_ADDR_TEXT_MAX];
    const char *listen = gn_cli_value(cli, "listen"), *port_text = gn_cli_value(cli, "port");
    uint64_t port = 0;
    gn_cli_sanitize(shown, sizeof shown, listen ? listen : port_text ? port_text : "");
    if (listen && gn_addr_parse(out, listen, strlen(listen)))
        return gn_cli_fail(GN_EXIT_USAGE, "invalid --listen: expected an address such as 192.168.1.9:0, got '%s'",
                           shown);
    if (listen)
        return GN_EXIT_DONE;
    if (port_text && (gn_http_number(&port, gn_slice_str(port_text)) || port > UINT16_MAX))
        return gn_cli_fail(GN_EXIT_USAGE, "invalid --port: expected a number from 0 to 65535, got '%s'", shown);
    if (!find_lan_address(out, false))
        return gn_cli_fail(GN_EXIT_USAGE, "cannot choose an address for the link, because this machine has no private "
                                          "address on its default route. Pass --listen HOST:PORT, or --via GATEWAY");
    out->port = (uint16_t)port;
    return GN_EXIT_DONE;
}

/* Writes the IP address under which browsers reach a socket that is bound to `bound`, as a URL writes it. */
static void print_host(char out[GN_ADDR_TEXT_MAX], const struct gn_addr *bound)
{
    static const uint8_t any[sizeof bound->ip];
    struct gn_addr addr = *bound;
    if (memcmp(addr.ip, any, sizeof any) == 0 && !find_lan_address(&addr, true))
        addr = (struct gn_addr){.family = GN_ADDR_V4, .ip = {127, 0, 0, 1}};
    gn_addr_print(out, &addr);
    *strrchr(out, ':') = '\0';
}

static enum gn_err create_cert(struct gn_tls_cert *out, const char *host)
{
    char name[GN_ADDR_TEXT_MAX];
    const char *start = host + (host[0] == '['), *const names[] = {name};
    (void)snprintf(name, sizeof name, "%.*s", (int)strcspn(start, "]"), start);
    return gn_tls_cert_make(out, gn_alloc_default(), names, 1, gn_os_clock_wall(), CERT_DAYS);
}

static int enable_tls(struct gn_tls_cert_summary *out, struct gn_uv_http_server *server, const struct gn_cli *cli,
                      const char *host)
{
    const char *path = gn_cli_value(cli, "cert");
    struct gn_tls_cert cert;
    struct gn_tls_cred *cred = NULL;
    enum gn_err err =
        path ? gn_os_cert_read(&cert, gn_alloc_default(), path, gn_cli_value(cli, "key")) : create_cert(&cert, host);
    if (!err) {
        const struct gn_tls_cred_config config = {
            .alloc = gn_alloc_default(), .server = true, .certs = &cert, .certs_len = 1};
        err = gn_tls_cert_summarize(out, &cert);
        err = err ? err : gn_tls_cred_new(&cred, &config);
        if (cert.until < gn_os_clock_wall())
            gn_cli_warn("the certificate has expired, so browsers will show a warning");
        gn_tls_cert_fini(&cert);
    }
    if (err && path)
        return gn_cli_fail(GN_EXIT_FAILED, "cannot load --cert and --key: %s. Expected a matching pair of PEM files",
                           gn_err_text(err));
    if (err)
        return gn_cli_fail(GN_EXIT_FAILED, "cannot create a certificate: %s", gn_err_text(err));
    gn_uv_http_server_set_tls(server, cred);
    gn_uv_http_server_admit_plaintext(server); /* The gate redirects a visitor who omits https://. */
    gn_tls_cred_free(cred);
    return GN_EXIT_DONE;
}

static bool uses_tls(const struct gn_cli *cli, const struct gn_addr *addr)
{
    if (gn_cli_value(cli, "tls") || gn_cli_value(cli, "cert"))
        return true;
    return !gn_cli_value(cli, "plain") && !gn_addr_is_loopback(addr); /* No network carries loopback's packets. */
}

int gn_web_listen(struct gn_web_listener *out, struct gn_uv_http_server *server, const struct gn_cli *cli)
{
    char host[GN_ADDR_TEXT_MAX], text[GN_ADDR_TEXT_MAX];
    struct gn_tls_cert_summary cert = {.host = ""};
    struct gn_addr addr, bound;
    int code = choose_address(&addr, cli);
    if (code)
        return code;
    *out = (struct gn_web_listener){.is_encrypted = uses_tls(cli, &addr)};
    print_host(host, &addr);
    code = out->is_encrypted ? enable_tls(&cert, server, cli, host) : GN_EXIT_DONE;
    if (code)
        return code;
    const enum gn_err err = out->is_encrypted ? gn_uv_http_server_listen_tls(server, &bound, &addr)
                                              : gn_uv_http_server_listen_tcp(server, &bound, &addr);
    gn_addr_print(text, &addr);
    if (err)
        return gn_cli_fail(GN_EXIT_FAILED, "cannot listen on %s: %s", text,
                           err == GN_E_INVALID ? "this machine does not have that address" : gn_err_text(err));
    out->port = bound.port;
    (void)snprintf(out->origin, sizeof out->origin, "%s://%s:%u", out->is_encrypted ? "https" : "http",
                   cert.host[0] ? cert.host : host, bound.port);
    if (!gn_cli_value(cli, "cert"))
        memcpy(out->fingerprint, cert.fingerprint, sizeof out->fingerprint);
    return GN_EXIT_DONE;
}
