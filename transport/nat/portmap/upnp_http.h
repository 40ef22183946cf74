/* transport/nat/portmap/upnp_http.h - reads a UPnP router's URLs, SSDP responses and HTTP responses.
 *
 * Many routers get line endings, lengths and fields wrong, so this parser accepts far more than transport/http does.
 */
#ifndef GN_TRANSPORT_NAT_PORTMAP_UPNP_HTTP_H
#define GN_TRANSPORT_NAT_PORTMAP_UPNP_HTTP_H

#include "base/addr.h"
#include "base/slice.h"

#define GN_UPNP_SSDP_MAX 1536U                    /* The rest of a longer SSDP response is ignored. */
#define GN_UPNP_RESPONSE_MAX ((size_t)128 * 1024) /* The limit of an HTTP response, including its head. */

/* A URL whose host is the gateway. */
struct gn_upnp_url {
    struct gn_addr server;
    char path[GN_UPNP_SSDP_MAX]; /* Begins with a slash, and has no line breaks. */
};

enum gn_upnp_part {
    GN_UPNP_STATUS_LINE,
    GN_UPNP_FIELDS,
    GN_UPNP_CHUNK_SIZE,
    GN_UPNP_BODY,
    GN_UPNP_COMPLETE,
    GN_UPNP_TOO_LONG,
};

/* An HTTP response that is being received. The initial state is all zeros. */
struct gn_upnp_response {
    enum gn_upnp_part part; /* The part that the next byte belongs to. */
    uint32_t status;        /* The status code, or 0 if the response has none. */
    bool is_chunked;
    uint32_t announced; /* The rest of the current chunk, or else the value of Content-Length. It is 0 if unknown. */
    size_t received;
    size_t body_len;
    size_t line_len;
    uint8_t text[GN_UPNP_RESPONSE_MAX + 1U]; /* The decoded body, followed by the line that is being received. */
};

/* Returns `text` without the white space around it. */
struct gn_slice gn_upnp_trim(struct gn_slice text);
/* Returns the number at the start of `text`, or 0 if there is none. A larger number gives UINT32_MAX. */
uint32_t gn_upnp_read_number(struct gn_slice text, unsigned base);
/* Returns false unless `text` is an http URL whose host is the IPv4 address of `gateway`. */
bool gn_upnp_read_url(struct gn_upnp_url *out, struct gn_slice text, const struct gn_addr *gateway);
/* Replaces the URL's path, and adds a missing first slash. Returns false if `path` is too long or has line breaks. */
bool gn_upnp_set_path(struct gn_upnp_url *url, struct gn_slice path);
/* Reads the LOCATION field of an SSDP response, like gn_upnp_read_url. */
bool gn_upnp_read_location(struct gn_upnp_url *out, struct gn_slice datagram, const struct gn_addr *gateway);

/* Consumes the next bytes of a response. Returns true if more bytes are expected. */
bool gn_upnp_response_feed(struct gn_upnp_response *r, struct gn_slice bytes);
/* Ends the response, and returns its body, which is followed by a NUL. */
struct gn_slice gn_upnp_response_end(struct gn_upnp_response *r);

#endif
