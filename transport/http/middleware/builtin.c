/* transport/http/middleware/builtin.c - middleware for request ids, logging, timeouts, body limits and rate limits. */
#include <ghostnet/http_server.h>

#include <string.h>

#include "base/addr.h"
#include "base/base32.h"
#include "base/list.h"
#include "base/ratelimit.h"
#include "base/rng.h"
#include "base/time.h"
#include "transport/http/http.h"
#include "transport/http/middleware/middleware.h"

#define ID_MAX 64U

bool gn_middle_request_id(struct gn_exchange *x, const void *config)
{
    if (!gn_middle_require_chain(x))
        return false;
    struct gn_middle_exchange *m = gn_middle_of(x);
    char id[ID_MAX + 1];
    uint8_t fresh[10];
    const struct gn_http_header *theirs = gn_http_headers_find(x->request.headers, "x-request-id");
    (void)config;
    if (theirs && theirs->value.len <= ID_MAX && gn_http_is_token(theirs->value)) {
        memcpy(id, theirs->value.data, theirs->value.len);
        id[theirs->value.len] = '\0';
    } else {
        gn_rng_bytes(&m->host->rng, fresh, sizeof fresh);
        gn_base32_encode(id, sizeof id, fresh, sizeof fresh);
    }
    if (gn_middle_add(x, "X-Request-Id", id) == GN_OK)
        m->id = m->fields[m->fields_len - 1].value;
    return true;
}

bool gn_middle_log(struct gn_exchange *x, const void *config)
{
    if (!gn_middle_require_chain(x))
        return false;
    (void)config;
    gn_middle_of(x)->wants_log = true;
    return true;
}

bool gn_middle_timeout(struct gn_exchange *x, const void *config)
{
    if (!gn_middle_require_chain(x))
        return false;
    const struct gn_middle_timeout *c = config;
    struct gn_middle_exchange *m = gn_middle_of(x);
    m->deadline = gn_time_add(m->began, c->after_us);
    if (!gn_list_is_linked(&m->node))
        gn_list_push_back(&m->host->live, &m->node);
    if (m->host->wake)
        m->host->wake(m->host);
    return true;
}

bool gn_middle_body(struct gn_exchange *x, const void *config)
{
    if (!gn_middle_require_chain(x))
        return false;
    const struct gn_middle_body *c = config;
    struct gn_middle_exchange *m = gn_middle_of(x);
    if (c->max < m->body_max)
        m->body_max = c->max;
    if (x->request.body_len == GN_EXCHANGE_UNKNOWN || x->request.body_len <= m->body_max)
        return true;
    gn_middle_refuse(x, 413, "the request body is too large");
    return false;
}

bool gn_middle_rate(struct gn_exchange *x, const void *config)
{
    if (!gn_middle_require_chain(x))
        return false;
    const struct gn_middle_rate *c = config;
    uint64_t key = c->key ? c->key(x) : gn_addr_client(&x->request.peer);
    struct gn_middle_exchange *r = gn_middle_of(x);
    if (r->owner ? r->owner->take_token(r, c->table, key) : gn_ratelimit_table_take(c->table, key, 1, r->host->now))
        return true;
    gn_middle_refuse(x, gn_middle_add(x, "Retry-After", "1") ? 503 : 429, "too many requests");
    return false;
}
