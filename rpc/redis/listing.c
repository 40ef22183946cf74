/* rpc/redis/listing.c - the commands that list and count keys. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/os_clock.h"
#include "rpc/redis/command.h"
#include "rpc/redis/pattern.h"

#define SCAN_MIN 100U /* COUNT is only a hint, and deleted keys would leave smaller pages almost empty. */
#define PAGE_MAX 1000U
#define PAGES_MAX 100U /* KEYS and DBSIZE collect their keys in memory. */

struct matches {
    struct gn_redis_context *context;
    struct gn_slice pattern;
    struct gn_resp_writer keys;
    size_t len;
    bool is_finished;
    uint64_t cursor;
};

static void on_key(struct gn_api_call *call, const void *part)
{
    struct matches *m = call->asker;
    const struct gn_api_kv_entry *entry = part;
    const bool has_expired = entry->expires_ms != 0 && entry->expires_ms <= gn_os_clock_wall_ms();
    if (has_expired || !gn_redis_pattern_matches(m->pattern, entry->key))
        return;
    gn_resp_string(&m->keys, entry->key);
    m->len++;
}

static bool may_list(const struct matches *m)
{
    if (m->pattern.len > GN_REDIS_PATTERN_MAX)
        gn_redis_batch_fail(&m->context->batch, GN_E_LIMIT, "the pattern is too long: expected at most 512 bytes");
    return gn_redis_batch_require_replica(&m->context->batch);
}

static void reply_matches(struct matches *m)
{
    struct gn_resp_writer *reply = &m->context->reply;
    reply->overflow |= m->keys.overflow;
    gn_resp_array(reply, m->len);
    gn_resp_raw(reply, gn_buffer_slice(&m->keys.bytes));
    gn_buffer_fini(&m->keys.bytes, NULL);
}

/* ---- KEYS and DBSIZE ---- */

struct gn_redis_listing {
    struct matches matches;
    struct gn_api_call page, *call;
    bool only_counts;
    size_t pages, last_len;
    uint8_t last[GN_API_KV_KEY_MAX], pattern[GN_REDIS_PATTERN_MAX];
};

static void on_page_listed(struct gn_api_call *call, enum gn_err err, const char *detail, const void *result)
{
    struct gn_redis_listing *l = GN_CONTAINER_OF(call, struct gn_redis_listing, page);
    struct gn_redis_context *c = l->matches.context;
    struct gn_api_call *outer = l->call;
    const struct gn_api_kv_entries *page = result;
    for (size_t i = 0; !err && i < page->len; i++)
        on_key(call, &page->items[i]);
    if (!err && page->more) {
        l->last_len = page->items[page->len - 1U].key.len;
        memcpy(l->last, page->items[page->len - 1U].key.data, l->last_len);
    } else {
        if (l->only_counts)
            gn_resp_integer(&c->reply, (int64_t)l->matches.len);
        else
            reply_matches(&l->matches);
        if (c->reply.overflow)
            gn_redis_batch_fail(&c->batch, GN_E_LIMIT, "the reply is too large: the limit is 16 MiB. Use SCAN");
        gn_buffer_fini(&l->matches.keys.bytes, NULL);
        gn_alloc_free(NULL, l);
        c->listing = NULL;
    }
    outer->finish(outer, err, detail, NULL);
}

void gn_redis_continue_listing(struct gn_redis_context *c, struct gn_api_call *call)
{
    struct gn_redis_listing *l = c->listing;
    const struct gn_api_kv_list_request req = {.space = c->login.space,
                                               .prefix = gn_redis_pattern_prefix(l->matches.pattern),
                                               .after = gn_slice_of(l->last, l->last_len),
                                               .limit = PAGE_MAX};
    l->call = call;
    l->page = (struct gn_api_call){.finish = on_page_listed, .asker = &l->matches};
    if (l->pages++ == PAGES_MAX)
        gn_api_fail(&l->page, GN_E_LIMIT, "this command examines at most 100000 keys. Use SCAN");
    else if (!may_list(&l->matches))
        gn_api_fail(&l->page, GN_E_REFUSED, NULL); /* The batch has the reason. */
    else
        c->backend->ops.kv_list(c->backend->node, &l->page, &req);
}

static void start_listing(struct gn_redis_context *c)
{
    const struct matches m = {.context = c, .pattern = c->len > 1U ? c->args[1] : gn_slice_str("*")};
    c->listing = may_list(&m) ? gn_alloc_zeroed(NULL, 1, sizeof *c->listing) : NULL;
    if (!c->listing) {
        gn_redis_batch_fail(&c->batch, GN_E_NO_MEMORY, NULL);
        return;
    }
    *c->listing = (struct gn_redis_listing){.matches = m, .only_counts = c->len == 1U};
    c->listing->matches.pattern.data = memcpy(c->listing->pattern, m.pattern.data, m.pattern.len);
}

/* ---- SCAN ---- */

static void on_scanned(struct gn_api_call *call, enum gn_err err, const char *detail, const void *result)
{
    struct matches *m = call->asker;
    m->is_finished = true;
    if (err)
        gn_redis_batch_fail(&m->context->batch, err, detail);
    else
        m->cursor = *(const uint64_t *)result;
}

/* Returns an error reply, or NULL if the arguments are valid. */
static const char *parse_scan(const struct gn_redis_context *c, struct gn_api_kv_scan *req, struct gn_slice *pattern)
{
    int64_t cursor = 0, count = 1;
    bool wants_strings = true;
    if (!gn_resp_parse_integer(&cursor, c->args[1]) || cursor < 0 || cursor >= INT64_C(1) << 48)
        return "ERR invalid cursor";
    for (size_t i = 2; i + 1U < c->len; i += 2U) {
        if (gn_resp_is(c->args[i], "match"))
            *pattern = c->args[i + 1U];
        else if (gn_resp_is(c->args[i], "type"))
            wants_strings = gn_resp_is(c->args[i + 1U], "string");
        else if (!gn_resp_is(c->args[i], "count"))
            return GN_REDIS_SYNTAX_ERROR;
        else if (!gn_resp_parse_integer(&count, c->args[i + 1U]))
            return GN_REDIS_INTEGER_ERROR;
    }
    if (!wants_strings)
        *pattern = gn_slice_str(""); /* No key is empty. */
    req->cursor = (uint64_t)cursor;
    req->limit = count < SCAN_MIN ? SCAN_MIN : count > PAGE_MAX ? PAGE_MAX : (size_t)count;
    return c->len % 2U != 0 || count < 1 ? GN_REDIS_SYNTAX_ERROR : NULL;
}

static void run_scan(struct gn_redis_context *c)
{
    struct matches m = {.context = c, .pattern = gn_slice_str("*")};
    struct gn_api_kv_scan req = {.space = c->login.space};
    char cursor[24];
    const char *invalid = parse_scan(c, &req, &m.pattern);
    if (invalid)
        gn_resp_error(&c->reply, "%s", invalid);
    if (invalid || !may_list(&m))
        return;
    c->backend->ops.kv_scan(c->backend->node, &(struct gn_api_call){.finish = on_scanned, .part = on_key, .asker = &m},
                            &req);
    GN_CHECK(m.is_finished);
    c->batch.awaits_disk = true;
    (void)snprintf(cursor, sizeof cursor, "%" PRIu64, m.cursor);
    gn_resp_array(&c->reply, 2);
    gn_resp_text(&c->reply, cursor);
    reply_matches(&m);
}

const struct gn_redis_command gn_redis_listing_commands[] = {
    {"scan", run_scan, 2, 0, GN_REDIS_KEYSPACE},
    {"keys", start_listing, 2, 2, GN_REDIS_KEYSPACE},
    {"dbsize", start_listing, 1, 1, GN_REDIS_KEYSPACE},
    {.name = NULL},
};
