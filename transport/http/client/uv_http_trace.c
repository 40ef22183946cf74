/* transport/http/client/uv_http_trace.c - describes requests and responses in lines of text, without credentials. */
#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "transport/http/client/uv_http_state.h"

#define TRACE_LINE_MAX 1024U
#define HIDDEN "***"

void gn_http_client_set_trace(struct gn_http_client *c, void (*trace)(void *data, const char *line), void *data)
{
    c->trace = trace;
    c->trace_data = data;
}

static bool is_credential_field(struct gn_slice name)
{
    static const char *const words[] = {"auth", "cookie", "credential", "jwt",       "key",
                                        "pass", "secret", "session",    "signature", "token"};
    for (size_t i = 0; i < GN_ARRAY_LEN(words); i++)
        for (size_t at = 0, len = strlen(words[i]); at + len <= name.len; at++)
            if (gn_http_slice_like(gn_slice_of(name.data + at, len), words[i]))
                return !gn_http_slice_like(name, "www-authenticate");
    return false;
}

/* Returns the end of the credentials that may start at `at`, which is `at` itself if there are none. In a URL, they are
 * the user and password, and the values of parameters. */
static size_t skip_url_credentials(struct gn_slice text, size_t at, bool is_query)
{
    size_t end = at;
    if (is_query && text.data[at - 1] == '=')
        while (end < text.len && text.data[end] != '&')
            end++;
    else if (at >= 2 && memcmp(text.data + at - 2, "//", 2) == 0)
        for (size_t i = at; i < text.len && text.data[i] != '/' && text.data[i] != '?'; i++)
            end = text.data[i] == '@' ? i : end;
    return end;
}

void gn_http_trace(const struct gn_http_transfer_state *a, char mark, const char *label, struct gn_slice text)
{
    if (!a->client->trace)
        return;
    char line[TRACE_LINE_MAX];
    size_t len = (size_t)snprintf(line, sizeof line, "%llu %c %.200s ", (unsigned long long)a->number, mark, label);
    bool is_query = false;
    for (size_t at = 0; at < text.len && len + sizeof HIDDEN < sizeof line; at++) {
        const size_t end = skip_url_credentials(text, at, is_query);
        if (end > at)
            len += (size_t)snprintf(line + len, sizeof line - len, HIDDEN);
        at = end;
        if (at == text.len)
            break;
        const uint8_t byte = text.data[at];
        is_query = is_query || byte == '?' || byte == '#';
        line[len++] = (char)(byte >= ' ' && byte <= '~' ? byte : '.');
    }
    line[len] = '\0';
    a->client->trace(a->client->trace_data, line);
}

static void trace_fields(const struct gn_http_transfer_state *a, char mark, struct gn_http_headers fields)
{
    char label[128];
    for (size_t i = 0; i < fields.len; i++) {
        const struct gn_http_header *h = &fields.items[i];
        (void)snprintf(label, sizeof label, "%.*s:", (int)h->name.len, (const char *)h->name.data);
        gn_http_trace(a, mark, label, is_credential_field(h->name) ? gn_slice_str(HIDDEN) : h->value);
    }
}

void gn_http_trace_request(const struct gn_http_transfer_state *a, const struct gn_http_link *l,
                           const struct gn_session_request *head)
{
    if (!a->client->trace)
        return;
    char addr[GN_ADDR_TEXT_MAX];
    struct gn_tls_info tls;
    gn_addr_print(addr, l->socket ? &l->socket->addr : &l->origin->good);
    gn_http_trace(a, '*', l->used || l->busy > 0 ? "reusing the connection to" : "connected to",
                  gn_slice_str(l->origin->is_unix ? l->origin->host : addr));
    if (l->tls) {
        gn_tls_info(l->tls, &tls);
        gn_http_trace(a, '*', tls.version, gn_slice_str(tls.cipher));
    }
    gn_http_trace(a, '>', a->method, gn_buffer_slice(&a->url));
    gn_http_trace(a, '>', "Host:", head->authority);
    trace_fields(a, '>', head->headers);
}

void gn_http_trace_response(const struct gn_http_transfer_state *a, unsigned status, struct gn_http_headers fields)
{
    static const char *const versions[] = {[GN_HTTP_1] = "HTTP/1.1", [GN_HTTP_2] = "HTTP/2", [GN_HTTP_3] = "HTTP/3"};
    if (!a->client->trace)
        return;
    char text[64];
    (void)snprintf(text, sizeof text, "%u %s", status, gn_http_reason(status));
    gn_http_trace(a, '<', versions[a->link->version], gn_slice_str(text));
    trace_fields(a, '<', fields);
}
