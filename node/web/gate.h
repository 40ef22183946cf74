/* node/web/gate.h - decides which requests reach the files: the secret path, TLS, the first visitor, Host and Origin.
 *
 * Chat programs fetch a link to show a preview, so a GET changes nothing. The first page has one button, whose POST
 * binds the link to that browser with a cookie.
 */
#ifndef GN_NODE_WEB_GATE_H
#define GN_NODE_WEB_GATE_H

#include <ghostnet/http_server.h>

#define GN_WEB_TOKEN_LEN 26U /* The length of 128 bits in base32. */
#define GN_WEB_ORIGIN_MAX 288U
#define GN_WEB_UPLOADS_MAX 32U /* Maximum number of concurrent uploads. */
/* Maximum number of concurrent downloads. A program may start one on every stream of its HTTP/2 connection. */
#define GN_WEB_DOWNLOADS_MAX 128U

/* The caller zeroes the struct, and sets the fields from `secret` to `data`. */
struct gn_web_gate {
    char secret[GN_WEB_TOKEN_LEN + 1U];
    char origin[GN_WEB_ORIGIN_MAX]; /* The scheme and the authority of the link, such as "http://192.168.1.9:41733". */
    const char *title, *invitation; /* The markup of the first page. */
    bool admits_many;
    bool is_behind_gateway; /* The X-Forwarded fields describe the browser's request. */
    /* Reports a visitor who has pressed the button, or who was refused the page. The address is untrusted text. */
    void (*on_visitor)(void *data, const char *address, bool is_admitted);
    void *data;
    char visitor[GN_WEB_TOKEN_LEN + 1U]; /* The cookie of the first visitor, or an empty string. */
    bool was_reached;                    /* A request for the secret path has arrived with the link's scheme. */
};

/* A request of an admitted visitor. */
struct gn_web_request {
    struct gn_exchange *x;
    struct gn_slice path;                /* The path after the secret, which starts with a slash. */
    char visitor[GN_WEB_TOKEN_LEN + 1U]; /* The visitor's cookie. With `admits_many`, it may be empty. */
    char address[GN_ADDR_TEXT_MAX];      /* The visitor's IP address, as untrusted text. */
    const char *notice;                  /* Markup that states who else can read the files. */
};

/* Writes 128 random bits as text. Returns GN_E_SYSTEM if the kernel provides none. */
GN_MUST_CHECK enum gn_err gn_web_gate_token(char out[GN_WEB_TOKEN_LEN + 1U]);
/* Returns true and fills `out` if the caller must respond to `x`. Otherwise the function has responded. */
bool gn_web_gate_admit(struct gn_web_gate *g, struct gn_web_request *out, struct gn_exchange *x);

#endif
