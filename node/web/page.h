/* node/web/page.h - builds HTML pages, and sends responses with the header fields that every response needs. */
#ifndef GN_NODE_WEB_PAGE_H
#define GN_NODE_WEB_PAGE_H

#include <ghostnet/http_server.h>

#include "base/buffer.h"
#include "rpc/routes/asset.h"

#define GN_WEB_FIELDS_MAX 12U
/* Markup for the end of a page, which shows a notice when the link has ended or has a problem. */
#define GN_WEB_LINK_WATCHER \
    "<p id=\"ended\" class=\"notice\" role=\"alert\"></p>\n<script src=\"link.js\" defer></script>\n"

/* The files of cli/web/page. */
extern const struct gn_rpc_asset gn_web_assets[];

/* The header fields of a response. The values are borrowed. */
struct gn_web_fields {
    struct gn_http_header items[GN_WEB_FIELDS_MAX];
    size_t len;
};

/* Starts the list with Content-Type and the fields that keep a browser from caching, sniffing or leaking the link. */
void gn_web_fields_init(struct gn_web_fields *f, const char *type);
void gn_web_fields_add(struct gn_web_fields *f, const char *name, const char *value);
/* Sends a complete response. `x` must not be used afterwards. */
void gn_web_respond(struct gn_exchange *x, unsigned status, const struct gn_web_fields *f, struct gn_slice body);
void gn_web_respond_text(struct gn_exchange *x, unsigned status, const char *text);
/* Responds with the sentences `text`: as a page if a browser is going to show the response, and otherwise as text. */
void gn_web_respond_error(struct gn_exchange *x, unsigned status, const char *text);
/* Responds with a page that says that the link is wrong or has expired. */
void gn_web_respond_ended(struct gn_exchange *x, unsigned status);
/* Returns the file `name` of cli/web/page, or NULL. */
const struct gn_rpc_asset *gn_web_find_asset(struct gn_slice name);

struct gn_web_page {
    struct gn_buffer html;
    bool is_incomplete; /* Memory has run out. */
};

/* Starts a page, which must be passed to gn_web_page_respond. `title` is markup. */
void gn_web_page_init(struct gn_web_page *p, const char *title);
/* Appends at most 1,023 bytes of markup. Never pass a file name to this function. */
__attribute__((format(printf, 2, 3))) void gn_web_page_markup(struct gn_web_page *p, const char *format, ...);
/* Appends text, in which no character has a meaning as markup. */
void gn_web_page_text(struct gn_web_page *p, const char *text);
/* Ends the page with the markup `notice`, sends the page, and frees it. */
void gn_web_page_respond(struct gn_web_page *p, struct gn_exchange *x, unsigned status, const char *notice);

#endif
