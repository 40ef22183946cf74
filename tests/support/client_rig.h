/* tests/support/client_rig.h - an HTTP client, and a listening socket whose answers the test writes by hand.
 *
 * Life: begin, ..., finish. Threads: one. Purity: tests only.
 */
#ifndef GN_TESTS_SUPPORT_CLIENT_RIG_H
#define GN_TESTS_SUPPORT_CLIENT_RIG_H

#include <uv.h>

#include "tests/support/http_peer.h"
#include <ghostnet/http_client.h>

/* What became of a request. */
struct gn_client_got {
    struct gn_http_transfer *transfer; /* NULL: it has ended */
    bool done;
    enum gn_err err;
    unsigned status;
    enum gn_http_version version;
    char body[2048]; /* the first of it */
    size_t body_len; /* all */
    char why[200];
    char url[200];
    char etag[64];
    size_t to_send, sent; /* of a streamed body */
    bool hold;            /* pause when the head is there */
    bool streamed;        /* on_data is used */
    bool unseen;          /* as in struct gn_http_transfer */
};

struct gn_client_rig {
    uv_loop_t loop;
    struct gn_http_client *client;
    bool closed;
    int listener;
    struct gn_addr addr;
    struct gn_http_peer peers[8]; /* accepted connections */
    size_t peers_len;
};

/* config may be NULL; its loop is filled in. */
void gn_client_rig_begin(struct gn_client_rig *r, const struct gn_http_client_config *config);
void gn_client_rig_finish(struct gn_client_rig *r);
/* Sends a request; an url that begins with '/' is for the listener. Callbacks are filled in. */
enum gn_err gn_client_rig_ask(struct gn_client_rig *r, struct gn_client_got *got, const struct gn_http_request *q);
void gn_client_rig_get(struct gn_client_rig *r, struct gn_client_got *got, const char *url);
/* Waits for a further connection. */
struct gn_http_peer *gn_client_rig_accept(struct gn_client_rig *r);
/* No further connection is there, after everything that can happen now. */
bool gn_client_rig_nobody(struct gn_client_rig *r);
/* Waits for the end of a request. */
enum gn_err gn_client_rig_wait(struct gn_client_rig *r, struct gn_client_got *got);
/* A listening TCP socket on loopback that accepts no connection while `backlog` others wait. */
int gn_client_rig_listen(struct gn_addr *bound, int family, int backlog);

#endif
