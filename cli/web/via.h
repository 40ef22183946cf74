/* cli/web/via.h - makes a link reachable through a web gateway (node/gateway), from a temporary node.
 *
 * The gateway opens a stream for each of its connections, and the node passes that stream to the web server on
 * loopback. If the connection to the gateway is lost, the link is registered again under the same URL.
 */
#ifndef GN_CLI_WEB_VIA_H
#define GN_CLI_WEB_VIA_H

#include <uv.h>

#include "cli/args/cli.h"
#include "cli/term/progress.h"
#include "node/web/gate.h"

struct gn_web_via;

enum gn_web_via_state {
    GN_WEB_VIA_IDLE,
    GN_WEB_VIA_BUSY,        /* The gateway is still responding to a browser. */
    GN_WEB_VIA_INTERRUPTED, /* The user has pressed Ctrl-C. */
    GN_WEB_VIA_REFUSED,     /* The gateway has withdrawn the link, and the error has been printed. */
};

/* Starts the node for the gateway that --via names, and sets `*loop` to the node's event loop. The caller must call
 * gn_web_via_close, even after an error. */
int gn_web_via_open(struct gn_web_via **out, uv_loop_t **loop, struct gn_cli *cli);
/* Makes `server` listen, and waits until the gateway has registered the path `secret`. Writes the link's origin. */
int gn_web_via_register(struct gn_web_via *v, char origin[GN_WEB_ORIGIN_MAX], struct gn_uv_http_server *server,
                        const char *secret);
/* Call this function several times per second after the registration. It erases `bar` before it prints a message. */
enum gn_web_via_state gn_web_via_poll(struct gn_web_via *v, struct gn_progress *bar);
/* Makes `v` report the number of each request whose response the gateway has delivered. */
void gn_web_via_watch(struct gn_web_via *v, void (*on_delivered)(void *data, uint64_t request), void *data);
/* Withdraws the link, and stops the node. `v` may be NULL. */
void gn_web_via_close(struct gn_web_via *v);

#endif
