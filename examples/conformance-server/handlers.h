/* examples/conformance-server/handlers.h - the request handlers. Each request is handled on the thread of its
 * connection. */
#ifndef GN_EXAMPLES_CONFORMANCE_SERVER_HANDLERS_H
#define GN_EXAMPLES_CONFORMANCE_SERVER_HANDLERS_H

struct gn_exchange;

/* Routes a request to its handler. `x->server_app` must be a struct gn_uv_http_thread whose `app` is the struct
 * options. */
void handlers_on_request(struct gn_exchange *x);

#endif
