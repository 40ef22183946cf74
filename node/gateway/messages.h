/* node/gateway/messages.h - the messages with which a sender registers a link at a web gateway.
 *
 * docs/protocol/codes.md, "Web gateways", describes the format. The functions do no I/O.
 */
#ifndef GN_NODE_GATEWAY_MESSAGES_H
#define GN_NODE_GATEWAY_MESSAGES_H

#include <ghostnet/http.h>

#include "base/err.h"
#include "base/id.h"
#include "base/slice.h"
#include "overlay/sodium_crypto.h"

#define GN_GATEWAY_PAGE_START \
    "<!doctype html>\n<html lang=\"en\">\n<meta name=\"viewport\" content=\"width=device-width, initial-scale=1\">\n" \
    "<meta name=\"color-scheme\" content=\"light dark\">\n<title>This link does not work</title>\n<main>\n"
/* The page that the gateway and the sender show for a link that does not exist. */
#define GN_GATEWAY_ENDED_PAGE \
    GN_GATEWAY_PAGE_START "<h1>This link is wrong, or has expired</h1>\n" \
                          "<p>A link works only while the other person's computer offers it. Ask that person for a " \
                          "new link.</p>\n</main>\n"

#define GN_GATEWAY_SERVICE "web-gateway"     /* The gateway's service, on which a sender registers. */
#define GN_GATEWAY_SITE_SERVICE "web"        /* The sender's service, which speaks HTTP/1.1. */
#define GN_GATEWAY_RECEIPT_FIELD "x-receipt" /* The header field in which the gateway numbers a GET request. */
#define GN_GATEWAY_SECRET_LEN 26U
#define GN_GATEWAY_REGISTRATION_BYTES (1U + GN_GATEWAY_SECRET_LEN + 32U + 64U)
#define GN_GATEWAY_ORIGIN_MAX 256U
#define GN_GATEWAY_REPLY_MAX (2U + GN_GATEWAY_ORIGIN_MAX)
#define GN_GATEWAY_HEARTBEAT GN_SECONDS(2) /* The interval of GN_GATEWAY_IDLE and GN_GATEWAY_BUSY. */

struct gn_gateway_registration {
    char secret[GN_GATEWAY_SECRET_LEN + 1U]; /* The first segment of the link's path. */
    /* A sender is a temporary node. `owner` is the user's permanent identity, which vouches for that node. With a
     * ticket, both fields are zero. */
    struct gn_id owner;
    uint8_t signature[64];
};

enum gn_gateway_reply_type {
    GN_GATEWAY_REGISTERED = 1,
    GN_GATEWAY_DENIED = 2,
    GN_GATEWAY_FULL = 3,
    GN_GATEWAY_IDLE = 4,
    GN_GATEWAY_BUSY = 5,      /* The gateway is still responding to a request for this link. */
    GN_GATEWAY_DELIVERED = 6, /* The visitor's TCP stack has acknowledged a complete response. */
};

struct gn_gateway_reply {
    enum gn_gateway_reply_type type;
    char origin[GN_GATEWAY_ORIGIN_MAX]; /* With GN_GATEWAY_REGISTERED, a URL such as "https://example.org:8443". */
    uint64_t request;                   /* With GN_GATEWAY_DELIVERED, the number from GN_GATEWAY_RECEIPT_FIELD. */
};

/* Returns true if `text` is "https://" and an authority, and is short enough for a reply. */
bool gn_gateway_is_origin(struct gn_slice text);

/* Returns true if a browser will show the response as a page. A phone shows plain text too small to read. */
bool gn_gateway_wants_page(struct gn_http_headers request);

/* Sets the owner and the signature. The signature is valid only from the node `sender` to the node `gateway`. */
void gn_gateway_registration_sign(struct gn_gateway_registration *r, const struct gn_sodium_identity *owner,
                                  const struct gn_id *sender, const struct gn_id *gateway);
bool gn_gateway_registration_verify(const struct gn_gateway_registration *r, const struct gn_id *sender,
                                    const struct gn_id *gateway);
void gn_gateway_registration_encode(uint8_t out[GN_GATEWAY_REGISTRATION_BYTES],
                                    const struct gn_gateway_registration *r);
/* Returns GN_E_AGAIN if more bytes are needed, GN_E_VERSION for an unknown version, or GN_E_MALFORMED. */
GN_MUST_CHECK enum gn_err gn_gateway_registration_decode(struct gn_gateway_registration *out, struct gn_slice data);

/* Returns the length of the encoded reply. */
size_t gn_gateway_reply_encode(uint8_t out[GN_GATEWAY_REPLY_MAX], const struct gn_gateway_reply *r);
/* Decodes the reply at the start of `data`, and sets `*len` to its length. Returns GN_E_AGAIN if more bytes are needed,
 * or GN_E_MALFORMED. */
GN_MUST_CHECK enum gn_err gn_gateway_reply_decode(struct gn_gateway_reply *out, size_t *len, struct gn_slice data);

#endif
