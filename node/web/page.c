/* node/web/page.c - HTML pages and the common header fields. */
#include "node/web/page.h"

#include <stdarg.h>
#include <stdio.h>

#include "base/check.h"
#include "node/gateway/messages.h"

#define MARKUP_MAX 1024U

void gn_web_fields_init(struct gn_web_fields *f, const char *type)
{
    f->len = 0;
    gn_web_fields_add(f, "Content-Type", type);
    gn_web_fields_add(f, "X-Content-Type-Options", "nosniff");
    gn_web_fields_add(f, "Referrer-Policy", "no-referrer");
    gn_web_fields_add(f, "Cache-Control", "no-store");
    gn_web_fields_add(f, "X-Robots-Tag", "noindex");
    gn_web_fields_add(f, "Content-Security-Policy",
                      "default-src 'none'; style-src 'self'; script-src 'self'; connect-src 'self'; img-src data:; "
                      "form-action 'self'; base-uri 'none'; frame-ancestors 'none'");
}

void gn_web_fields_add(struct gn_web_fields *f, const char *name, const char *value)
{
    GN_CHECK(f->len < GN_WEB_FIELDS_MAX);
    f->items[f->len++] = gn_http_header_of(name, value);
}

void gn_web_respond(struct gn_exchange *x, unsigned status, const struct gn_web_fields *f, struct gn_slice body)
{
    gn_exchange_respond(x, status, (struct gn_http_headers){.items = f->items, .len = f->len}, body);
}

void gn_web_respond_text(struct gn_exchange *x, unsigned status, const char *text)
{
    struct gn_web_fields fields;
    gn_web_fields_init(&fields, "text/plain; charset=utf-8");
    gn_web_respond(x, status, &fields, gn_slice_str(text));
}

void gn_web_respond_ended(struct gn_exchange *x, unsigned status)
{
    struct gn_web_fields fields;
    gn_web_fields_init(&fields, "text/html; charset=utf-8");
    gn_web_respond(x, status, &fields, gn_slice_str(GN_GATEWAY_ENDED_PAGE));
}

const struct gn_rpc_asset *gn_web_find_asset(struct gn_slice name)
{
    for (const struct gn_rpc_asset *asset = gn_web_assets; asset->name; asset++)
        if (gn_http_slice_is(name, asset->name))
            return asset;
    return NULL;
}

static void append_html(struct gn_web_page *p, const char *html, size_t len)
{
    if (len > 0 && !gn_buffer_append(&p->html, gn_alloc_default(), html, len))
        p->is_incomplete = true;
}

/* `root` is the relative path from the page to the link. */
static void begin_page(struct gn_web_page *p, const char *title, const char *root)
{
    *p = (struct gn_web_page){.is_incomplete = false};
    gn_web_page_markup(p,
                       "<!doctype html>\n<html lang=\"en\">\n<head>\n<meta charset=\"utf-8\">\n"
                       "<meta name=\"viewport\" content=\"width=device-width, initial-scale=1\">\n<title>%s</title>\n"
                       "<link rel=\"icon\" href=\"data:,\">\n<link rel=\"stylesheet\" href=\"%sstyle.css\">\n</head>\n"
                       "<body>\n<main>\n<h1>%s</h1>\n",
                       title, root, title);
}

void gn_web_page_init(struct gn_web_page *p, const char *title)
{
    begin_page(p, title, "");
}

void gn_web_page_markup(struct gn_web_page *p, const char *format, ...)
{
    char markup[MARKUP_MAX];
    va_list args;
    va_start(args, format);
    const int len = vsnprintf(markup, sizeof markup, format, args);
    va_end(args);
    GN_CHECK(len >= 0 && (size_t)len < sizeof markup);
    append_html(p, markup, (size_t)len);
}

void gn_web_page_text(struct gn_web_page *p, const char *text)
{
    while (*text) {
        const size_t len = strcspn(text, "<>&\"'");
        append_html(p, text, len);
        text += len;
        if (*text)
            gn_web_page_markup(p, "&#%d;", *text++);
    }
}

void gn_web_page_respond(struct gn_web_page *p, struct gn_exchange *x, unsigned status, const char *notice)
{
    struct gn_web_fields fields;
    gn_web_page_markup(p, "%s\n</main>\n</body>\n</html>\n", notice);
    gn_web_fields_init(&fields, "text/html; charset=utf-8");
    if (p->is_incomplete)
        gn_web_respond_text(x, 503, "The other computer is out of memory.\n");
    else
        gn_web_respond(x, status, &fields, gn_buffer_slice(&p->html));
    gn_buffer_fini(&p->html, gn_alloc_default());
}

void gn_web_respond_error(struct gn_exchange *x, unsigned status, const char *text)
{
    struct gn_web_page page;
    size_t slashes = 0;
    if (!gn_gateway_wants_page(x->request.headers)) {
        gn_web_respond_text(x, status, text);
        return;
    }
    for (size_t i = 0; i < x->request.path.len; i++)
        slashes += x->request.path.data[i] == '/';
    const bool is_download = slashes > 2U; /* The path has the form /SECRET/KIND/NUMBER. */
    begin_page(&page, is_download ? "The download has failed" : "This page is not available", is_download ? "../" : "");
    gn_web_page_markup(&page, "<p>");
    gn_web_page_text(&page, text);
    gn_web_page_respond(&page, x, status, is_download ? "</p>\n<p><a href=\"../\">Back to the files</a></p>" : "</p>");
}
