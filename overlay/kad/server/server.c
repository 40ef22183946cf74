/* overlay/kad/server/server.c - validates the queries of other nodes and replies to them. */
#include "overlay/kad/server/server.h"

#include <string.h>

#include "base/list.h"
#include "base/prefetch.h"
#include "base/ratelimit.h"
#include "overlay/kad/server/query_limit.h"
#include "overlay/kad/server/range.h"
#include "overlay/kad/server/server_writes.h"
#include "overlay/kad/server/token.h"
#include "overlay/msg/record.h"

struct gn_server {
    struct gn_server_waits waits;
    struct gn_server_context context;
    struct gn_query_limit limit;
    struct gn_server_writes writes;
    struct gn_token token;
    struct gn_ratelimit probes;
};

/* ---- RECORDS: key transfer to a neighbour ---- */

#define BATCH \
    16U /* Number of records per read of the store. It is small because the store returns complete records. \
         */
#define SCANS_MAX 8U /* Maximum number of store requests per query. The requester continues with another query. */
#define LIFE_LEFT_S 60U

static struct gn_range range_of(const struct gn_server *s, const struct gn_server_request *query)
{
    return gn_range_around(&query->self, s->context.view.calls->reach(s->context.view.ctx));
}

static enum gn_err reply_end(struct gn_server *s, struct gn_outbox *box, struct gn_server_wait *w)
{
    enum gn_err err = gn_server_reply_status(&s->context, box, &w->query, GN_MSG_OK);

    gn_server_wait_free(&s->waits, w);
    return err;
}

/* Requests the next batch of records after q.from, or replies if the range is exhausted. */
static enum gn_err scan_records(struct gn_server *s, struct gn_outbox *box, struct gn_server_wait *w)
{
    struct gn_range range = range_of(s, &w->query);
    struct gn_store_request request;
    enum gn_err err;

    if (!gn_range_enter(&range, &w->query.q.from)) {
        return reply_end(s, box, w);
    }
    request = gn_range_scan(&w->query.q.from, BATCH);
    w->scans++;
    err = gn_server_wait_request(&s->waits, box, w, GN_SERVER_WAIT_RECORDS, &request);
    if (err != GN_OK) {
        s->context.counters->outbox_full++;
        gn_server_wait_free(&s->waits, w);
    }
    return err;
}

static enum gn_err server_records_begin(struct gn_server *s, struct gn_outbox *box,
                                        const struct gn_server_request *query, const struct gn_input_query *in,
                                        gn_time_us now)
{
    struct gn_server_request known = *query;
    struct gn_server_wait *w;

    if (!query->has_self && in->via == GN_VIA_STREAM) {
        /* On a stream, the connection has authenticated the requester's id. */
        known.has_self = true;
        memcpy(known.self.b, in->client_key, sizeof known.self.b);
    }
    /* Only a live contact at its known address may list records, so that unknown nodes cannot enumerate the store.
     * The table may have the contact with its published port instead of its source port. */
    if (!known.has_self || !s->context.view.calls->is_live ||
        !(s->context.view.calls->is_live(s->context.view.ctx, &known.self, &in->addr) ||
          (gn_addr_same_ip(&query->q.reached, &in->addr) &&
           s->context.view.calls->is_live(s->context.view.ctx, &known.self, &query->q.reached)))) {
        return gn_server_reply_status(&s->context, box, query, GN_MSG_REFUSED);
    }
    w = gn_server_wait_new(&s->waits, &known, now);
    return w ? scan_records(s, box, w) : gn_server_reply_status(&s->context, box, query, GN_MSG_BUSY);
}

static bool is_marked(const struct gn_msg_query *q, const struct gn_msg_place *place, uint64_t seq)
{
    uint16_t mark = q->marks_len > 0 ? gn_msg_mark_record(q->txid, place, seq) : 0;

    for (unsigned i = 0; i < q->marks_len; i++) {
        if (q->marks[i] == mark) {
            return true;
        }
    }
    return false;
}

/* Returns true if a record has not expired. For this node's own records, the signed expiry can be earlier
 * than the expiry of the store entry. */
static bool is_servable(const struct gn_server *s, const struct gn_store_entry *e, gn_wall_s wall)
{
    struct gn_record record;

    if (e->expires_at <= wall) {
        return false;
    }
    return !e->owned || (gn_record_decode(&record, e->record, s->context.env->crypto) == GN_OK && record.expiry > wall);
}

/* Returns the record as other nodes get it, or an empty slice on failure. The expiry of this node's own immutable
 * record may be far in the future, so `*copy` gets the latest expiry that other nodes accept. The caller frees `*copy`.
 */
static struct gn_slice export_record(const struct gn_server *s, uint8_t **copy, const struct gn_store_entry *e,
                                     gn_wall_s wall)
{
    struct gn_record record;
    size_t len = 0;

    if (!e->owned || e->kind != GN_RECORD_IMMUTABLE) {
        return e->record;
    }
    *copy = (uint8_t *)gn_alloc_zeroed(s->context.env->alloc, 1, e->record.len);
    if (!*copy || gn_record_decode(&record, e->record, s->context.env->crypto) != GN_OK) {
        return gn_slice_of(NULL, 0);
    }
    record.expiry = gn_record_expiry(&record, wall);
    return gn_record_encode(*copy, &len, e->record.len, &record) == GN_OK ? gn_slice_of(*copy, len)
                                                                          : gn_slice_of(NULL, 0);
}

/* Returns true if the requester should store the record and lacks it. */
static bool is_wanted(const struct gn_server *s, const struct gn_server_request *query, const struct gn_store_entry *e,
                      gn_wall_s wall)
{
    uint32_t reach = s->context.view.calls->reach(s->context.view.ctx);
    uint32_t distance = gn_load_u32(query->self.b) ^ gn_load_u32(e->target.b);
    struct gn_msg_place place = gn_range_place(e);

    return (reach == 0 || distance < reach) && !is_marked(&query->q, &place, e->seq) &&
           is_servable(s, e, wall + LIFE_LEFT_S);
}

/* Handles a batch from the store for a RECORDS query. Either requests the next batch, or replies and frees `w`. */
static enum gn_err server_records_answer(struct gn_server *s, struct gn_outbox *box, struct gn_server_wait *w,
                                         const struct gn_store_answer *answer, gn_wall_s wall)
{
    struct gn_range range = range_of(s, &w->query);
    struct gn_server_records found = {.more = answer->entries_len == BATCH};
    struct gn_msg_query *q = &w->query.q;
    uint8_t *copies[BATCH] = {NULL};
    enum gn_err err;

    GN_CHECK(answer->entries_len <= BATCH);
    if (answer->err != GN_OK && answer->err != GN_E_NOT_FOUND) {
        err = gn_server_reply_status(&s->context, box, &w->query, GN_MSG_BUSY);
        gn_server_wait_free(&s->waits, w);
        return err;
    }
    for (size_t i = 0; i < answer->entries_len; i++) {
        const struct gn_store_entry *e = &answer->entries[i];

        q->from = gn_range_place(e);
        if (q->has_until && gn_msg_place_compare(&q->from, &q->until) > 0) {
            found.more = false;
            break;
        }
        if (!gn_range_has(&range, &e->target)) {
            /* The range has ended for this kind of record, so continue with the next kind. */
            found.more = true;
            break;
        }
        if (is_wanted(s, &w->query, e, wall)) {
            found.places[found.len] = q->from;
            found.records[found.len] = export_record(s, &copies[i], e, wall);
            found.len += found.records[found.len].len > 0;
        }
    }
    if (found.len == 0 && found.more && w->scans < SCANS_MAX) {
        err = scan_records(s, box, w);
    } else {
        found.last = q->from;
        err = gn_server_reply_records(&s->context, box, &w->query, &found);
        gn_server_wait_free(&s->waits, w);
    }
    for (size_t i = 0; i < BATCH; i++) {
        gn_alloc_free(s->context.env->alloc, copies[i]);
    }
    return err;
}

/* ---- GET and GET_PROVIDERS ---- */

static enum gn_err server_get_begin(struct gn_server *s, struct gn_outbox *box, const struct gn_server_request *query,
                                    gn_time_us now)
{
    bool providers = query->q.method == GN_MSG_GET_PROVIDERS;
    struct gn_store_request request = {.op = providers ? GN_STORE_LIST : GN_STORE_GET};
    struct gn_server_wait *w;
    enum gn_err err;

    gn_server_writes_make_room(&s->writes, box, query);
    w = gn_server_wait_new(&s->waits, query, now);
    if (!w) {
        return gn_server_reply_status(&s->context, box, query, GN_MSG_BUSY);
    }
    w->query.q.record = gn_slice_of(NULL, 0);
    request.limit = providers ? GN_SERVER_LIST_MAX : 1;
    request.entry.kind = providers ? GN_RECORD_PROVIDER : query->q.kind;
    request.entry.target = query->q.target;
    err = gn_server_wait_request(&s->waits, box, w, providers ? GN_SERVER_WAIT_PROVIDERS : GN_SERVER_WAIT_FETCH,
                                 &request);
    if (err != GN_OK) {
        s->context.counters->outbox_full++;
        gn_server_wait_free(&s->waits, w);
    }
    return err;
}

static enum gn_err reply_fetched(struct gn_server *s, struct gn_outbox *box, const struct gn_server_request *query,
                                 const struct gn_store_answer *answer, gn_wall_s wall)
{
    const struct gn_store_entry *e = answer->entries;

    if (answer->err != GN_OK && answer->err != GN_E_NOT_FOUND) {
        return gn_server_reply_status(&s->context, box, query, GN_MSG_BUSY);
    }
    if (answer->err != GN_OK || answer->entries_len == 0 || !is_servable(s, e, wall)) {
        return gn_server_reply_contacts(&s->context, box, query, GN_MSG_NOT_FOUND);
    }
    if (query->q.kind == GN_RECORD_MUTABLE && query->q.has_known_seq && e->seq <= query->q.known_seq) {
        return gn_server_reply_contacts(&s->context, box, query, GN_MSG_OK);
    }
    uint8_t *copy = NULL;
    const struct gn_slice record = export_record(s, &copy, e, wall);
    const enum gn_err err = record.len > 0
                                ? gn_server_reply_record(&s->context, box, query, GN_MSG_OK, GN_MSG_TOO_BIG, record)
                                : gn_server_reply_status(&s->context, box, query, GN_MSG_BUSY);

    gn_alloc_free(s->context.env->alloc, copy);
    return err;
}

static enum gn_err reply_page(struct gn_server *s, struct gn_outbox *box, const struct gn_server_request *query,
                              const struct gn_providers *pings, const struct gn_store_entry **list, size_t len)
{
    const size_t found = gn_providers_page(pings, list, len, query->q.position, GN_MSG_PAGE_MAX + 1U);
    struct gn_server_page page = {.len = found < GN_MSG_PAGE_MAX ? found : GN_MSG_PAGE_MAX};

    for (size_t i = 0; i <= page.len; i++) {
        page.positions[i] = i < found ? gn_providers_position(pings, list[i], query->q.position) : GN_MSG_POSITION_END;
    }
    for (size_t i = 0; i < page.len; i++) {
        page.records[i] = list[i]->record;
    }
    return gn_server_reply_page(&s->context, box, query, &page);
}

static enum gn_err reply_providers(struct gn_server *s, struct gn_outbox *box, const struct gn_server_request *query,
                                   const struct gn_store_answer *answer, gn_wall_s wall)
{
    const struct gn_server_view *view = &s->context.view;
    const struct gn_store_entry *list[GN_SERVER_LIST_MAX];
    struct gn_slice records[GN_MSG_VALUES_MAX];
    size_t len = 0;

    if (answer->err != GN_OK && answer->err != GN_E_NOT_FOUND) {
        return gn_server_reply_status(&s->context, box, query, GN_MSG_BUSY);
    }
    for (size_t i = 0; answer->err == GN_OK && i < answer->entries_len && i < GN_SERVER_LIST_MAX; i++) {
        if (is_servable(s, &answer->entries[i], wall)) {
            list[len] = &answer->entries[i];
            len++;
        }
    }
    if (len == 0) {
        return gn_server_reply_contacts(&s->context, box, query, GN_MSG_NOT_FOUND);
    }
    const struct gn_providers *pings =
        view->calls->check_providers ? view->calls->check_providers(view->ctx, answer) : NULL;
    if (query->q.has_position) {
        return reply_page(s, box, query, pings, list, len);
    }
    const size_t chosen = len < GN_MSG_VALUES_MAX ? len : GN_MSG_VALUES_MAX;
    gn_providers_choose(pings, s->context.env->rng, list, len, chosen);
    for (size_t i = 0; i < chosen; i++) {
        records[i] = list[i]->record;
    }
    return gn_server_reply_list(&s->context, box, query, records, chosen);
}

/* Replies to a GET or GET_PROVIDERS from the store's response, and frees `w`. */
static enum gn_err server_get_answer(struct gn_server *s, struct gn_outbox *box, struct gn_server_wait *w,
                                     const struct gn_store_answer *answer, gn_wall_s wall)
{
    enum gn_err err = w->state == GN_SERVER_WAIT_FETCH ? reply_fetched(s, box, &w->query, answer, wall)
                                                       : reply_providers(s, box, &w->query, answer, wall);

    gn_server_wait_free(&s->waits, w);
    return err;
}

/* Maximum number of dial-backs per second that this node performs for other nodes. The rate is limited because each
 * one sends a padded query. */
#define PROBE_RATE 10U
#define PROBE_BURST 50U

enum gn_err gn_server_new(struct gn_server **out, const struct gn_overlay_config *config, const struct gn_env *env,
                          const struct gn_server_view *view, struct gn_overlay_counters *counters, gn_time_us now)
{
    struct gn_server *s = (struct gn_server *)gn_alloc_zeroed(env->alloc, 1, sizeof(*s));

    *out = s;
    if (!s) {
        return GN_E_NO_MEMORY;
    }
    s->context = (struct gn_server_context){.env = env,
                                            .counters = counters,
                                            .view = *view,
                                            .allow_private = config->allow_private,
                                            .has_network_key = (config->without & GN_WITHOUT_SUBNET_LIMITS) != 0,
                                            .is_configured_server = config->mode == GN_MODE_SERVER};
    gn_server_writes_init(&s->writes, &s->context, &s->waits, config);
    gn_token_init(&s->token, env->rng, now);
    gn_query_limit_init(&s->limit, env->alloc, env->rng, config->allow_private, now);
    gn_ratelimit_init(&s->probes, PROBE_RATE, PROBE_BURST, now);
    s->waits.alloc = env->alloc;
    gn_list_init(&s->waits.order);
    return GN_OK;
}

void gn_server_exempt_private(struct gn_server *s, bool exempt)
{
    s->limit.allow_private = exempt;
}

void gn_server_free(struct gn_server *s)
{
    if (!s) {
        return;
    }
    for (struct gn_list_node *n = gn_list_first(&s->waits.order); n; n = gn_list_first(&s->waits.order)) {
        gn_server_wait_free(&s->waits, GN_CONTAINER_OF(n, struct gn_server_wait, node));
    }
    gn_query_limit_fini(&s->limit);
    gn_token_wipe(&s->token);
    gn_alloc_free(s->context.env->alloc, s);
}

/* ---- Queries ---- */

/* Determines the node to dial back, which is the requester or the subject of a forwarded request. Returns false if
 * that node is not acceptable. */
static bool probe_subject(const struct gn_server *s, struct gn_contact *subject, const struct gn_server_request *query,
                          const struct gn_input_query *in)
{
    if (query->q.has_subject) {
        *subject = query->q.subject;
    } else if (in->has_self) {
        *subject = in->self;
        subject->addr = query->q.reached.family != GN_ADDR_NONE ? query->q.reached : in->addr;
    } else {
        return false;
    }
    return !gn_id_is_zero(&subject->id) && !gn_id_eq(&subject->id, s->context.view.self) &&
           gn_addr_is_usable(&subject->addr) && (s->limit.allow_private || !gn_addr_is_private(&subject->addr)) &&
           !(query->q.has_subject && query->q.hops > 0); /* A request may be forwarded only once. */
}

static enum gn_err answer_probe(struct gn_server *s, struct gn_outbox *box, const struct gn_server_request *query,
                                const struct gn_input_query *in, gn_time_us now)
{
    struct gn_server_probe probe = {.hand_on = query->q.hops > 0};
    enum gn_msg_status status = GN_MSG_BUSY;
    enum gn_err err;

    if (!probe_subject(s, &probe.subject, query, in)) {
        return gn_server_reply_status(&s->context, box, query, GN_MSG_REFUSED);
    }
    if (!gn_query_limit_is_exempt(&s->limit, &in->addr) && !gn_ratelimit_take(&s->probes, 1, now)) {
        return gn_server_reply_status(&s->context, box, query, GN_MSG_BUSY);
    }
    memcpy(probe.nonce, query->q.nonce, sizeof(probe.nonce));
    err = s->context.view.calls->probe(s->context.view.ctx, box, &probe);
    if (err == GN_OK) {
        status = GN_MSG_OK;
    } else if (err == GN_E_REFUSED) {
        status = GN_MSG_REFUSED;
    } else if (err == GN_E_NOT_FOUND) {
        status = GN_MSG_NOT_FOUND;
    }
    return gn_server_reply_status(&s->context, box, query, status);
}

static bool is_relied_on(const struct gn_server *s, const struct gn_addr *addr)
{
    return s->context.view.calls->relies_on && s->context.view.calls->relies_on(s->context.view.ctx, addr);
}

static struct gn_server_writer writer_at(const struct gn_server *s, const struct gn_addr *addr, gn_time_us now,
                                         gn_wall_s wall)
{
    return (struct gn_server_writer){.group = gn_addr_group(addr),
                                     .exempt = gn_query_limit_is_exempt(&s->limit, addr) || is_relied_on(s, addr),
                                     .now = now,
                                     .wall = wall};
}

/* Checks that the writer really receives packets at its source address. Sets `may` if it does, and otherwise sends
 * an error reply. A write token is the usual proof. A write during a lookup may instead use the transport's source
 * token, and needs no proof from an address that is exempt from quotas. */
static enum gn_err check_writer(struct gn_server *s, struct gn_outbox *box, const struct gn_server_request *query,
                                const struct gn_input_query *in, gn_time_us now, bool *may)
{
    struct gn_token_for purpose = {.addr = &in->addr, .client_key = in->client_key, .target = &query->q.target};
    bool looks = (query->q.flags & GN_MSG_LOOKS) != 0;

    *may = (looks && (in->addr_proved || gn_query_limit_is_exempt(&s->limit, &in->addr))) ||
           gn_token_check(&s->token, query->q.token, &purpose, s->context.env->rng, now);
    if (*may) {
        return GN_OK;
    }
    if (looks) {
        return gn_server_reply_contacts(&s->context, box, query, GN_MSG_UNPROVED);
    }
    s->context.counters->tokens_bad++;
    return gn_server_reply_status(&s->context, box, query, GN_MSG_BAD_TOKEN);
}

static enum gn_err answer_write(struct gn_server *s, struct gn_outbox *box, const struct gn_server_request *query,
                                const struct gn_input_query *in, gn_time_us now, gn_wall_s wall)
{
    bool may;
    enum gn_err err = check_writer(s, box, query, in, now, &may);

    if (!may) {
        return err;
    }
    const struct gn_server_writer writer = writer_at(s, &in->addr, now, wall);
    return gn_server_writes_begin(&s->writes, box, query, &writer);
}

enum gn_err gn_server_take(struct gn_server *s, struct gn_outbox *box, struct gn_slice record,
                           const struct gn_addr *source, gn_time_us now, gn_wall_s wall)
{
    const struct gn_server_writer writer = writer_at(s, source, now, wall);

    return gn_server_writes_take(&s->writes, box, record, &writer);
}

static enum gn_err dispatch_query(struct gn_server *s, struct gn_outbox *box, const struct gn_server_request *query,
                                  const struct gn_input_query *in, gn_time_us now, gn_wall_s wall)
{
    const struct gn_server_view *view = &s->context.view;

    if (view->calls->declines && view->calls->declines(view->ctx, in, query->q.method)) {
        return gn_server_reply_status(&s->context, box, query, GN_MSG_CLIENT);
    }
    switch (query->q.method) {
    case GN_MSG_PING:
        return gn_server_reply_status(&s->context, box, query, GN_MSG_OK);
    case GN_MSG_FIND_NODE:
        return gn_server_reply_contacts(&s->context, box, query, GN_MSG_OK);
    case GN_MSG_GET:
        if (query->q.kind != GN_RECORD_IMMUTABLE && query->q.kind != GN_RECORD_MUTABLE) {
            return gn_server_reply_contacts(&s->context, box, query, GN_MSG_UNSUPPORTED);
        }
        return server_get_begin(s, box, query, now);
    case GN_MSG_GET_PROVIDERS:
        return server_get_begin(s, box, query, now);
    case GN_MSG_PUT:
    case GN_MSG_ADD_PROVIDER:
        return answer_write(s, box, query, in, now, wall);
    case GN_MSG_PROBE_ME:
        return answer_probe(s, box, query, in, now);
    case GN_MSG_RECORDS:
        return server_records_begin(s, box, query, in, now);
    default:
        return gn_server_reply_status(&s->context, box, query, GN_MSG_UNSUPPORTED);
    }
}

/* Initialises all fields of `query` except the decoded message. */
static void read_query_fields(struct gn_server_request *query, const struct gn_input_query *in)
{
    query->reply_to = in->reply_to;
    query->reply_max = in->reply_max;
    query->has_self = in->has_self;
    query->self = in->self.id;
    query->is_loopback = gn_addr_is_loopback(&in->addr);
    query->is_private = gn_addr_is_private(&in->addr);
    query->has_token = false;
    memset(query->token, 0, sizeof(query->token));
}

enum gn_err gn_server_query(struct gn_server *s, struct gn_outbox *box, struct gn_server_query_info *heard,
                            const struct gn_input_query *in, gn_time_us now, gn_wall_s wall)
{
    /* The structure is large, so it is not cleared here. Decoding clears the message in it. */
    struct gn_server_request query;
    bool txid_known;

    if (!gn_query_limit_admit(&s->limit, &in->addr, is_relied_on(s, &in->addr), now)) {
        s->context.counters->rate_limited++;
        return GN_E_LIMIT;
    }
    s->context.counters->queries_received++;
    read_query_fields(&query, in);
    if (gn_msg_query_decode(&query.q, &txid_known, in->body) != GN_OK) {
        s->context.counters->malformed++;
        if (txid_known) {
            (void)gn_server_reply_status(&s->context, box, &query, GN_MSG_MALFORMED);
        }
        return GN_E_MALFORMED;
    }
    if (s->context.view.calls->is_foreign && s->context.view.calls->is_foreign(s->context.view.ctx, &query.q.dialled)) {
        return GN_E_LIMIT;
    }
    query.is_private = query.is_private || (s->context.has_network_key &&
                                            (s->context.is_configured_server || gn_addr_is_private(&query.q.dialled)));
    *heard = (struct gn_server_query_info){.method = query.q.method,
                                           .flags = query.q.flags,
                                           .has_nonce = query.q.has_nonce,
                                           .dialled = query.q.dialled,
                                           .reached = query.q.reached};
    memcpy(heard->nonce, query.q.nonce, sizeof(heard->nonce));
    if ((query.q.flags & GN_MSG_WANT_TOKEN) != 0) {
        struct gn_token_for purpose = {.addr = &in->addr, .client_key = in->client_key, .target = &query.q.target};

        query.has_token = true;
        gn_token_make(&s->token, query.token, &purpose, s->context.env->rng, now);
    }
    return dispatch_query(s, box, &query, in, now, wall);
}

/* ---- Store responses and timers ---- */

enum gn_err gn_server_store(struct gn_server *s, struct gn_outbox *box, const struct gn_store_answer *answer,
                            gn_time_us now, gn_wall_s wall)
{
    struct gn_server_wait *w = gn_server_wait_find(&s->waits, answer->req);

    (void)now;
    if (!w) {
        return GN_OK; /* The query has timed out and was answered with BUSY. */
    }
    if (w->state == GN_SERVER_WAIT_FETCH || w->state == GN_SERVER_WAIT_PROVIDERS) {
        return server_get_answer(s, box, w, answer, wall);
    }
    if (w->state == GN_SERVER_WAIT_RECORDS) {
        return server_records_answer(s, box, w, answer, wall);
    }
    return gn_server_writes_answer(&s->writes, box, w, answer, wall);
}

enum gn_err gn_server_timer(struct gn_server *s, struct gn_outbox *box, gn_time_us now)
{
    enum gn_err err = GN_OK;

    for (struct gn_list_node *n = gn_list_first(&s->waits.order); n; n = gn_list_first(&s->waits.order)) {
        struct gn_server_wait *w = GN_CONTAINER_OF(n, struct gn_server_wait, node);
        enum gn_err e;

        if (w->deadline > now) {
            break;
        }
        if (w->state < GN_SERVER_WAIT_QUEUED) {
            e = gn_server_reply_status(&s->context, box, &w->query, GN_MSG_BUSY);
            gn_server_wait_free(&s->waits, w);
        } else {
            e = gn_server_writes_end(&s->writes, box, w, GN_MSG_BUSY);
        }
        err = e != GN_OK ? e : err;
    }
    return err;
}

gn_time_us gn_server_deadline(const struct gn_server *s)
{
    struct gn_list_node *n = gn_list_first(&s->waits.order);

    return n ? GN_CONTAINER_OF(n, struct gn_server_wait, node)->deadline : GN_TIME_NEVER;
}

size_t gn_server_waiting(const struct gn_server *s)
{
    return s->waits.len;
}

void gn_server_prefetch(const struct gn_server *s)
{
    gn_prefetch(s->limit.ips.places, 1); /* The rate limit tables usually have only one entry. */
    gn_prefetch(s->limit.groups.places, 1);
}

bool gn_server_is_banned(const struct gn_server *s, const struct gn_addr *addr, gn_time_us now)
{
    return gn_query_limit_is_banned(&s->limit, addr, now);
}
