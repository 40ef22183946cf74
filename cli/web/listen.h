/* cli/web/listen.h - opens the port on which browsers of the same network connect. */
#ifndef GN_CLI_WEB_LISTEN_H
#define GN_CLI_WEB_LISTEN_H

#include "cli/args/cli.h"
#include "node/web/gate.h"
#include "transport/tls/tls_cert.h"

struct gn_web_listener {
    char origin[GN_WEB_ORIGIN_MAX];
    char fingerprint[GN_TLS_CERT_FINGERPRINT_MAX]; /* Empty unless the certificate is a new self-signed one. */
    uint16_t port;
    bool is_encrypted;
};

/* Makes `server` listen as --listen, --port, --plain, --tls, --cert and --key request, and fills `out`. */
int gn_web_listen(struct gn_web_listener *out, struct gn_uv_http_server *server, const struct gn_cli *cli);

#endif
