/* node/daemon/https.h - serves the control API over HTTPS and HTTP/3, and keeps its certificate up to date. */
#ifndef GN_NODE_DAEMON_HTTPS_H
#define GN_NODE_DAEMON_HTTPS_H

#include "node/node.h"
#include "rpc/server/server.h"

struct gn_https {
    struct gn_node *node;
    struct gn_rpc_server *server;
    /* The HTTPS URL of the control API. It is empty unless the `api-tls` setting is used. */
    char url[GN_ADDR_TEXT_MAX + 8];
    gn_wall_s cert_read_at;
};

/* Adds a TLS listener to `server` if `api-tls` is set. On failure, `why` receives a message for the user. */
GN_MUST_CHECK enum gn_err gn_https_open(struct gn_https *h, char why[GN_WHY_MAX], struct gn_node *n,
                                        struct gn_rpc_server *server);
/* Reloads the certificate. On failure, logs the error and keeps the previous certificate. */
enum gn_err gn_https_reload(struct gn_https *h);
/* Reloads the certificate once a day, which renews a self-signed certificate and warns about one that expires soon. */
void gn_https_upkeep(struct gn_https *h);

#endif
