/* overlay/kad/server.c - validates the queries of other nodes and replies to them. */
#include "overlay/kad/server.h"

#include <string.h>

#include "base/check.h"
#include "base/list.h"
#include "base/prefetch.h"
#include "base/ratelimit.h"
#include "overlay/kad/crowding.h"
#include "overlay/kad/query_limit.h"
#include "overlay/kad/range.h"
#include "overlay/kad/scan.h"
#include "overlay/kad/token.h"
#include "overlay/msg/record.h"

/* Maximum number of provider records that one GET_PROVIDERS chooses from. */
#define GN_SERVER_LIST_MAX GN_CROWDING_MAX
/* When a stored record is written again unchanged, its storage time on disk is updated at most once in this many
 * seconds. */
#define GN_SERVER_REFRESH_S 600U
#define GN_SERVER_CONTACTS_RESERVED 6U /* A reply with provider records reserves space for this many contacts. */

/* A decoded query, with the information that is needed to reply to it. */
struct gn_server_request {
    uint64_t reply_to;
    size_t reply_max;
    bool has_self;
    struct gn_id self; /* The requester's id, which is omitted from the returned contacts. */
    bool is_loopback;  /* The source address is a loopback address. */
    bool is_private;   /* The source address is private or loopback. */
    bool has_token;
    uint8_t token[GN_TOKEN_BYTES];
    struct gn_msg_query q;
};

enum gn_server_wait_state {
    GN_SERVER_WAIT_FETCH,         /* A GET is reading its record. */
    GN_SERVER_WAIT_PROVIDERS,     /* A GET_PROVIDERS is reading the provider records. */
    GN_SERVER_WAIT_RECORDS,       /* A RECORDS query is reading the next batch. */
    GN_SERVER_WAIT_QUEUED,        /* A write is waiting for an earlier write of the same key. */
    GN_SERVER_WAIT_HELD,          /* A PUT is reading the record that is currently stored. */
    GN_SERVER_WAIT_KEY_PROVIDERS, /* An ADD_PROVIDER is reading the key's existing provider records. */
    GN_SERVER_WAIT_USAGE,         /* A write is reading the storage usage for the quota check. */
    GN_SERVER_WAIT_STORED,        /* A write is waiting until its record is durable. */
};

struct gn_server_wait {
    struct gn_list_node node; /* Entry in gn_server.order, which is sorted by arrival and therefore by deadline. */
    enum gn_server_wait_state state;
    uint32_t req;
    gn_time_us deadline;
    struct gn_server_request query; /* For a write, query.q.record points into `copy`. */
    uint8_t *copy;
    size_t copy_len;
    /* The store entry that a write will create. Its `record` is set just before the write. */
    struct gn_store_entry entry;
    bool replaces; /* The write replaces an existing record. */
    size_t replaced_len;
    bool exempt; /* The writer is exempt from the storage quotas per subnet. */
    /* The write evicts the provider record `displaced`, whose subnet has more provider records for this key than the
     * writer's subnet. */
    bool displaces;
    struct gn_id displaced;
    uint8_t scans; /* Number of store requests that a RECORDS query has made. */
};

struct gn_server {
    struct gn_list order; /* The queries that are waiting for the store, oldest first. */
    const struct gn_env *env;
    struct gn_overlay_counters *counters;
    struct gn_server_view view;
    struct gn_query_limit limit;
    bool allow_private; /* The routing table may contain private addresses, which must not be sent to public peers. */
    uint64_t bytes_max;
    uint32_t keys_max;
    uint32_t providers_max;
    struct gn_token token;
    struct gn_ratelimit probes;
    size_t copies; /* Total bytes of the record copies that waiting writes hold. */
    uint32_t waits_len;
    uint32_t next_req;
};

/* The records that were selected for the reply to a RECORDS query. */
struct gn_server_records {
    struct gn_slice records[GN_MSG_VALUES_MAX];
    struct gn_msg_place places[GN_MSG_VALUES_MAX];
    size_t len;
    bool more; /* More records may follow the position `last`. */
    struct gn_msg_place last;
};

/* ---- Building replies within the size limit ---- */

/* Size of the stack buffer for replies. Longer replies are rare and use a temporary allocation. */
#define REPLY_DATAGRAM 1280U

/* Maximum number of contacts in a reply under high churn. Lookups then query more nodes, so each reply can be
 * shorter. */
#define CONTACTS_HIGH_CHURN 8U

static void begin_dht_reply(struct gn_msg_reply *r, const struct gn_server_request *query, enum gn_msg_status status)
{
    gn_msg_reply_clear(r);
    r->txid = query->q.txid;
    r->status = (uint8_t)status;
    r->has_token = query->has_token;
    memcpy(r->token, query->token, sizeof(r->token));
}

static enum gn_err push_reply(struct gn_server *s, struct gn_outbox *box, const struct gn_server_request *query,
                              struct gn_slice body)
{
    struct gn_effect effect = {.type = GN_FX_REPLY};
    enum gn_err err;

    effect.u.reply.reply_to = query->reply_to;
    effect.u.reply.body = body;
    err = gn_outbox_push(box, &effect);
    if (err == GN_OK) {
        s->counters->replies_sent++;
    } else {
        s->counters->outbox_full++;
    }
    return err;
}

static enum gn_err encode_reply(struct gn_server *s, struct gn_outbox *box, const struct gn_server_request *query,
                                const struct gn_msg_reply *r)
{
    uint8_t small[REPLY_DATAGRAM];
    uint8_t *out = small;
    size_t cap = gn_msg_reply_size(r), len = 0;
    enum gn_err err;

    if (cap > query->reply_max) {
        return GN_OK; /* Not even the status fits within the size limit, so no reply is sent. */
    }
    if (cap > sizeof(small)) {
        out = (uint8_t *)gn_alloc_zeroed(s->env->alloc, 1, cap);
        if (!out) {
            return GN_E_NO_MEMORY;
        }
    }
    err = gn_msg_reply_encode(out, &len, cap, r);
    if (err == GN_OK) {
        err = push_reply(s, box, query, gn_slice_of(out, len));
    }
    if (out != small) {
        gn_alloc_free(s->env->alloc, out);
    }
    return err;
}

static bool reply_is_marked(const struct gn_msg_query *q, const struct gn_contact *c)
{
    uint16_t mark = gn_msg_mark(q->txid, c);

    return gn_scan_has_short(q->marks, GN_MSG_MARKS_MAX, mark) &&
           /* Unused entries of the fingerprint array are 0, so a match for the fingerprint 0 counts only if its
            * index is in use. */
           (mark != 0 || gn_scan_find_short(q->marks, GN_MSG_MARKS_MAX, 0) < q->marks_len);
}

/* Returns true if the requester can use the contact's address. Loopback and private addresses would refer to other
 * machines in the requester's network. */
static bool is_within_reach(const struct gn_server_request *query, const struct gn_contact *c)
{
    return (query->is_private || !gn_addr_is_private(&c->addr)) &&
           (query->is_loopback || !gn_addr_is_loopback(&c->addr));
}

/* Removes the contacts that the requester already knows or cannot reach. The order is preserved. */
static void drop_useless(const struct gn_server *s, const struct gn_server_request *query, struct gn_msg_reply *r)
{
    bool is_public_address = s->allow_private && !query->is_loopback;
    size_t kept = 0;

    if (query->q.marks_len == 0 && !is_public_address) {
        return;
    }
    for (size_t i = 0; i < r->contacts_len; i++) {
        if ((query->q.marks_len == 0 || !reply_is_marked(&query->q, &r->contacts[i])) &&
            (!is_public_address || is_within_reach(query, &r->contacts[i]))) {
            r->contacts[kept++] = r->contacts[i];
        }
    }
    r->contacts_len = kept;
}

/* Adds as many of the closest contacts as fit in the reply, closest first. */
static void add_contacts(const struct gn_server *s, const struct gn_server_request *query, struct gn_msg_reply *r)
{
    if ((query->q.flags & GN_MSG_NO_CONTACTS) != 0) {
        return;
    }
    r->contacts_len = s->view.calls->closest(s->view.ctx, r->contacts, GN_MSG_CONTACTS_MAX, &query->q.target,
                                             query->has_self ? &query->self : NULL);
    GN_CHECK(r->contacts_len <= GN_MSG_CONTACTS_MAX);
    drop_useless(s, query, r);
    if (r->contacts_len > CONTACTS_HIGH_CHURN && s->view.calls->is_high_churn &&
        s->view.calls->is_high_churn(s->view.ctx)) {
        r->contacts_len = CONTACTS_HIGH_CHURN;
    }
    while (r->contacts_len > 0 && gn_msg_reply_size(r) > query->reply_max) {
        r->contacts_len--;
    }
}

/* Sends a reply with neither records nor contacts. */
static enum gn_err server_reply_status(struct gn_server *s, struct gn_outbox *box,
                                       const struct gn_server_request *query, enum gn_msg_status status)
{
    struct gn_msg_reply r;

    begin_dht_reply(&r, query, status);
    return encode_reply(s, box, query, &r);
}

/* Sends a reply with as many contacts as fit, unless the query has the flag GN_MSG_NO_CONTACTS. */
static enum gn_err server_reply_contacts(struct gn_server *s, struct gn_outbox *box,
                                         const struct gn_server_request *query, enum gn_msg_status status)
{
    struct gn_msg_reply r;

    begin_dht_reply(&r, query, status);
    add_contacts(s, query, &r);
    return encode_reply(s, box, query, &r);
}

/* Sends a reply with a record, and fills the remaining space with contacts. If the record does not fit, it is
 * omitted and the status is `too_big`. */
static enum gn_err server_reply_record(struct gn_server *s, struct gn_outbox *box,
                                       const struct gn_server_request *query, enum gn_msg_status status,
                                       enum gn_msg_status too_big, struct gn_slice record)
{
    struct gn_msg_reply r;

    begin_dht_reply(&r, query, status);
    r.values[0] = record;
    r.values_len = 1;
    if (gn_msg_reply_size(&r) > query->reply_max) {
        r.values_len = 0;
        r.status = (uint8_t)too_big;
    }
    add_contacts(s, query, &r);
    return encode_reply(s, box, query, &r);
}

/* Sends a reply with as many of the provider records as fit, and reserves space for some contacts. */
static enum gn_err server_reply_list(struct gn_server *s, struct gn_outbox *box, const struct gn_server_request *query,
                                     const struct gn_slice *records, size_t records_len)
{
    bool wanted = (query->q.flags & GN_MSG_NO_CONTACTS) == 0;
    size_t reserve = wanted ? GN_SERVER_CONTACTS_RESERVED * GN_MSG_CONTACT_V6 : 0;
    struct gn_msg_reply r;

    begin_dht_reply(&r, query, GN_MSG_OK);
    r.values_is_list = true;
    for (size_t i = 0; i < records_len && r.values_len < GN_MSG_VALUES_MAX; i++) {
        /* The first record may use the space that is reserved for contacts. */
        size_t room = r.values_len == 0 || query->reply_max < reserve ? query->reply_max : query->reply_max - reserve;

        r.values[r.values_len] = records[i];
        r.values_len++;
        if (gn_msg_reply_size(&r) > room) {
            r.values_len--;
        }
    }
    if (r.values_len == 0) {
        r.values_is_list = false;
        r.status = GN_MSG_TOO_BIG;
    }
    add_contacts(s, query, &r);
    return encode_reply(s, box, query, &r);
}

/* Sends the reply to a RECORDS query, with as many records as fit and the position at which to continue. */
static enum gn_err server_reply_records(struct gn_server *s, struct gn_outbox *box,
                                        const struct gn_server_request *query, const struct gn_server_records *found)
{
    struct gn_msg_reply r;

    begin_dht_reply(&r, query, GN_MSG_OK);
    r.has_next = true;
    r.next = found->last;
    r.values_is_list = found->len > 0;
    while (r.values_len < found->len) {
        r.values[r.values_len] = found->records[r.values_len];
        r.values_len++;
        if (gn_msg_reply_size(&r) > query->reply_max) {
            r.values_len--;
            break;
        }
    }
    if (r.values_len < found->len) {
        r.next = found->places[r.values_len > 0 ? r.values_len - 1U : 0];
    } else {
        r.has_next = found->more;
    }
    if (r.values_len == 0 && found->len > 0) {
        r.values_is_list = false;
        r.has_next = false;
        r.status = GN_MSG_TOO_BIG;
    }
    return encode_reply(s, box, query, &r);
}

/* ---- Queries that wait for the store ---- */

/* Appends a query to the waiting list. Returns NULL if the list is full or memory runs out. */
static struct gn_server_wait *server_wait_new(struct gn_server *s, const struct gn_server_request *query,
                                              gn_time_us now)
{
    struct gn_server_wait *w = NULL;

    if (s->waits_len < GN_SERVER_WAITING_MAX) {
        w = (struct gn_server_wait *)gn_alloc_zeroed(s->env->alloc, 1, sizeof(*w));
    }
    if (!w) {
        return NULL;
    }
    s->waits_len++;
    w->query = *query;
    w->deadline = gn_time_add(now, GN_SERVER_WAIT_US);
    gn_list_push_back(&s->order, &w->node);
    return w;
}

/* Allocates `len` bytes for a copy of the record. Returns GN_E_FULL if the total size of all copies would exceed
 * GN_SERVER_COPIES_MAX. The only other error is GN_E_NO_MEMORY. */
static enum gn_err server_wait_reserve(struct gn_server *s, struct gn_server_wait *w, size_t len)
{
    GN_CHECK(w->copy == NULL && s->copies <= GN_SERVER_COPIES_MAX);
    if (len > GN_SERVER_COPIES_MAX - s->copies) {
        return GN_E_FULL;
    }
    w->copy = (uint8_t *)gn_alloc_zeroed(s->env->alloc, 1, len);
    if (!w->copy) {
        return GN_E_NO_MEMORY;
    }
    w->copy_len = len;
    s->copies += len;
    return GN_OK;
}

/* Numbers and sends a store request for a waiting query, and sets the query's state. */
static enum gn_err server_wait_request(struct gn_server *s, struct gn_outbox *box, struct gn_server_wait *w,
                                       enum gn_server_wait_state state, struct gn_store_request *request)
{
    struct gn_effect effect = {.type = GN_FX_STORE};

    s->next_req = (s->next_req + 1U) & GN_REQ_NUMBER_MAX;
    request->req = GN_REQ_MAKE(GN_REQ_SERVER, s->next_req);
    w->req = request->req;
    w->state = state;
    effect.u.store = *request;
    return gn_outbox_push(box, &effect);
}

static struct gn_server_wait *server_wait_find(struct gn_server *s, uint32_t req)
{
    GN_LIST_FOR (n, &s->order) {
        struct gn_server_wait *w = GN_CONTAINER_OF(n, struct gn_server_wait, node);

        if (w->req == req && w->state != GN_SERVER_WAIT_QUEUED) {
            return w;
        }
    }
    return NULL;
}

/* Removes and frees a waiting query without replying. */
static void server_wait_free(struct gn_server *s, struct gn_server_wait *w)
{
    GN_CHECK(s->waits_len > 0 && s->copies >= w->copy_len);
    gn_list_remove(&w->node);
    if (w->copy) {
        s->copies -= w->copy_len;
        gn_alloc_free(s->env->alloc, w->copy);
        w->copy = NULL;
    }
    gn_alloc_free(s->env->alloc, w);
    s->waits_len--;
    GN_CHECK(s->waits_len > 0 || s->copies == 0);
}

/* ---- RECORDS: key transfer to a neighbour ---- */

#define BATCH \
    16U /* Number of records per read of the store. It is small because the store returns complete records. \
         */
#define SCANS_MAX 8U /* Maximum number of store requests per query. The requester continues with another query. */
#define LIFE_LEFT_S 60U

static struct gn_range range_of(const struct gn_server *s, const struct gn_server_request *query)
{
    return gn_range_around(&query->self, s->view.calls->reach(s->view.ctx));
}

static enum gn_err reply_end(struct gn_server *s, struct gn_outbox *box, struct gn_server_wait *w)
{
    enum gn_err err = server_reply_status(s, box, &w->query, GN_MSG_OK);

    server_wait_free(s, w);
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
    err = server_wait_request(s, box, w, GN_SERVER_WAIT_RECORDS, &request);
    if (err != GN_OK) {
        s->counters->outbox_full++;
        server_wait_free(s, w);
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
    /* Only a live contact at its known address may list records, so that unknown nodes cannot enumerate the store. */
    if (!known.has_self || !s->view.calls->is_live || !s->view.calls->is_live(s->view.ctx, &known.self, &in->addr)) {
        return server_reply_status(s, box, query, GN_MSG_REFUSED);
    }
    w = server_wait_new(s, &known, now);
    return w ? scan_records(s, box, w) : server_reply_status(s, box, query, GN_MSG_BUSY);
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

/* Returns true if the requester should store the record and lacks it. This node's own records are excluded, because
 * the publisher distributes them. */
static bool is_wanted(const struct gn_server *s, const struct gn_server_request *query, const struct gn_store_entry *e,
                      gn_wall_s wall)
{
    uint32_t reach = s->view.calls->reach(s->view.ctx);
    uint32_t distance = gn_load_u32(query->self.b) ^ gn_load_u32(e->target.b);
    struct gn_msg_place place = gn_range_place(e);

    return !e->owned && e->expires_at > wall + LIFE_LEFT_S && (reach == 0 || distance < reach) &&
           !is_marked(&query->q, &place, e->seq);
}

/* Handles a batch from the store for a RECORDS query. Either requests the next batch, or replies and frees `w`. */
static enum gn_err server_records_answer(struct gn_server *s, struct gn_outbox *box, struct gn_server_wait *w,
                                         const struct gn_store_answer *answer, gn_wall_s wall)
{
    struct gn_range range = range_of(s, &w->query);
    struct gn_server_records found = {.more = answer->entries_len == BATCH};
    struct gn_msg_query *q = &w->query.q;
    enum gn_err err;

    if (answer->err != GN_OK && answer->err != GN_E_NOT_FOUND) {
        err = server_reply_status(s, box, &w->query, GN_MSG_BUSY);
        server_wait_free(s, w);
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
            found.records[found.len++] = e->record;
        }
    }
    if (found.len == 0 && found.more && w->scans < SCANS_MAX) {
        return scan_records(s, box, w);
    }
    found.last = q->from;
    err = server_reply_records(s, box, &w->query, &found);
    server_wait_free(s, w);
    return err;
}

/* ---- GET and GET_PROVIDERS ---- */

static enum gn_err server_get_begin(struct gn_server *s, struct gn_outbox *box, const struct gn_server_request *query,
                                    gn_time_us now)
{
    bool providers = query->q.method == GN_MSG_GET_PROVIDERS;
    struct gn_store_request request = {.op = providers ? GN_STORE_LIST : GN_STORE_GET};
    struct gn_server_wait *w = server_wait_new(s, query, now);
    enum gn_err err;

    if (!w) {
        return server_reply_status(s, box, query, GN_MSG_BUSY);
    }
    w->query.q.record = gn_slice_of(NULL, 0);
    request.limit = providers ? GN_SERVER_LIST_MAX : 1;
    request.entry.kind = providers ? GN_RECORD_PROVIDER : query->q.kind;
    request.entry.target = query->q.target;
    err = server_wait_request(s, box, w, providers ? GN_SERVER_WAIT_PROVIDERS : GN_SERVER_WAIT_FETCH, &request);
    if (err != GN_OK) {
        s->counters->outbox_full++;
        server_wait_free(s, w);
    }
    return err;
}

/* Replies with an immutable record that this node publishes. Its local expiry may be far in the future, so the copy
 * in the reply gets the latest expiry that other nodes accept. */
static enum gn_err reply_owned(struct gn_server *s, struct gn_outbox *box, const struct gn_server_request *query,
                               const struct gn_store_entry *e, gn_wall_s wall)
{
    struct gn_record record;
    uint8_t *copy;
    size_t len = 0;
    enum gn_err err = gn_record_decode(&record, e->record, s->env->crypto);

    if (err != GN_OK) {
        return server_reply_contacts(s, box, query, GN_MSG_NOT_FOUND);
    }
    copy = (uint8_t *)gn_alloc_zeroed(s->env->alloc, 1, e->record.len);
    if (!copy) {
        return server_reply_status(s, box, query, GN_MSG_BUSY);
    }
    record.expiry = gn_record_expiry(&record, wall);
    err = gn_record_encode(copy, &len, e->record.len, &record);
    if (err == GN_OK) {
        err = server_reply_record(s, box, query, GN_MSG_OK, GN_MSG_TOO_BIG, gn_slice_of(copy, len));
    }
    gn_alloc_free(s->env->alloc, copy);
    return err;
}

static enum gn_err reply_fetched(struct gn_server *s, struct gn_outbox *box, const struct gn_server_request *query,
                                 const struct gn_store_answer *answer, gn_wall_s wall)
{
    const struct gn_store_entry *e = answer->entries;

    if (answer->err != GN_OK && answer->err != GN_E_NOT_FOUND) {
        return server_reply_status(s, box, query, GN_MSG_BUSY);
    }
    if (answer->err != GN_OK || answer->entries_len == 0 || e->expires_at <= wall) {
        return server_reply_contacts(s, box, query, GN_MSG_NOT_FOUND);
    }
    if (query->q.kind == GN_RECORD_MUTABLE && query->q.has_known_seq && e->seq <= query->q.known_seq) {
        return server_reply_contacts(s, box, query, GN_MSG_OK);
    }
    if (e->owned && e->kind == GN_RECORD_IMMUTABLE) {
        return reply_owned(s, box, query, e, wall);
    }
    return server_reply_record(s, box, query, GN_MSG_OK, GN_MSG_TOO_BIG, e->record);
}

/* Returns true if a provider record has not expired. For this node's own records, the signed expiry can be earlier
 * than the expiry of the store entry. */
static bool is_servable(const struct gn_server *s, const struct gn_store_entry *e, gn_wall_s wall)
{
    struct gn_record record;

    if (e->expires_at <= wall) {
        return false;
    }
    return !e->owned || (gn_record_decode(&record, e->record, s->env->crypto) == GN_OK && record.expiry > wall);
}

/* Selects the provider for index `at` of the list: the newest remaining one at even indexes, and a random one at odd
 * indexes. */
static void choose_provider(struct gn_server *s, uint16_t *list, size_t len, size_t at,
                            const struct gn_store_entry *entries)
{
    size_t best = at;
    uint16_t swap;

    if (at % 2 == 1) {
        best = at + (size_t)gn_rng_below(s->env->rng, len - at);
    } else {
        for (size_t i = at + 1; i < len; i++) {
            best = entries[list[i]].stored_at > entries[list[best]].stored_at ? i : best;
        }
    }
    swap = list[at];
    list[at] = list[best];
    list[best] = swap;
}

/* Replies with a mix of new and random providers. New providers are likely to be online, and random providers spread
 * the load. */
static enum gn_err reply_providers(struct gn_server *s, struct gn_outbox *box, const struct gn_server_request *query,
                                   const struct gn_store_answer *answer, gn_wall_s wall)
{
    uint16_t list[GN_SERVER_LIST_MAX];
    struct gn_slice records[GN_MSG_VALUES_MAX];
    size_t len = 0, chosen = 0;

    if (answer->err != GN_OK && answer->err != GN_E_NOT_FOUND) {
        return server_reply_status(s, box, query, GN_MSG_BUSY);
    }
    for (size_t i = 0; answer->err == GN_OK && i < answer->entries_len && i < GN_SERVER_LIST_MAX; i++) {
        if (is_servable(s, &answer->entries[i], wall)) {
            list[len] = (uint16_t)i;
            len++;
        }
    }
    if (len == 0) {
        return server_reply_contacts(s, box, query, GN_MSG_NOT_FOUND);
    }
    while (chosen < len && chosen < GN_MSG_VALUES_MAX) {
        choose_provider(s, list, len, chosen, answer->entries);
        records[chosen] = answer->entries[list[chosen]].record;
        chosen++;
    }
    return server_reply_list(s, box, query, records, chosen);
}

/* Replies to a GET or GET_PROVIDERS from the store's response, and frees `w`. */
static enum gn_err server_get_answer(struct gn_server *s, struct gn_outbox *box, struct gn_server_wait *w,
                                     const struct gn_store_answer *answer, gn_wall_s wall)
{
    enum gn_err err = w->state == GN_SERVER_WAIT_FETCH ? reply_fetched(s, box, &w->query, answer, wall)
                                                       : reply_providers(s, box, &w->query, answer, wall);

    server_wait_free(s, w);
    return err;
}

/* ---- PUT and ADD_PROVIDER ---- */

/* One subnet (/24 or /48) may use an eighth of the store, and an eighth of a key's provider records. */
#define GROUP_SHARE 8U

/* ---- Serialising the writes of one key ---- */

static bool same_key(const struct gn_server_wait *a, const struct gn_server_wait *b)
{
    return a->entry.kind == b->entry.kind && gn_id_eq(&a->entry.target, &b->entry.target);
}

static bool is_active_write(const struct gn_server_wait *w)
{
    return w->state >= GN_SERVER_WAIT_HELD;
}

static bool key_is_busy(const struct gn_server *s, const struct gn_server_wait *w)
{
    GN_LIST_FOR (n, &s->order) {
        const struct gn_server_wait *other = GN_CONTAINER_OF(n, struct gn_server_wait, node);

        if (other != w && is_active_write(other) && same_key(other, w)) {
            return true;
        }
    }
    return false;
}

static enum gn_err start_put(struct gn_server *s, struct gn_outbox *box, struct gn_server_wait *w)
{
    bool provider = w->entry.kind == GN_RECORD_PROVIDER;
    struct gn_store_request request = {.op = provider ? GN_STORE_LIST : GN_STORE_GET,
                                       .limit = provider ? s->providers_max : 1};

    GN_CHECK(w->state == GN_SERVER_WAIT_QUEUED); /* A write starts only once. */
    request.entry.kind = w->entry.kind;
    request.entry.target = w->entry.target;
    return server_wait_request(s, box, w, provider ? GN_SERVER_WAIT_KEY_PROVIDERS : GN_SERVER_WAIT_HELD, &request);
}

/* Returns the oldest write that is queued behind `ended` for the same key, or NULL. */
static struct gn_server_wait *next_queued(const struct gn_server *s, const struct gn_server_wait *ended)
{
    GN_LIST_FOR (n, &s->order) {
        struct gn_server_wait *w = GN_CONTAINER_OF(n, struct gn_server_wait, node);

        if (w != ended && w->state == GN_SERVER_WAIT_QUEUED && same_key(w, ended)) {
            return w;
        }
    }
    return NULL;
}

/* Frees a write and starts the next queued write for its key. If the outbox is full, queued writes are dropped
 * without a reply. */
static enum gn_err end_put_wait(struct gn_server *s, struct gn_outbox *box, struct gn_server_wait *w)
{
    struct gn_server_wait *next = is_active_write(w) ? next_queued(s, w) : NULL;
    enum gn_err err = GN_OK;

    while (next) {
        err = start_put(s, box, next);
        if (err == GN_OK) {
            break;
        }
        s->counters->outbox_full++;
        server_wait_free(s, next);
        next = next_queued(s, w);
    }
    server_wait_free(s, w);
    return err;
}

static enum gn_err end_put_with(struct gn_server *s, struct gn_outbox *box, struct gn_server_wait *w,
                                enum gn_msg_status status, struct gn_slice record)
{
    enum gn_err err, err_next;

    if (status == GN_MSG_OK) {
        s->counters->stores_accepted++;
    } else if (status == GN_MSG_QUOTA) {
        s->counters->stores_quota++;
    } else {
        s->counters->stores_refused++;
    }
    if ((w->query.q.flags & GN_MSG_LOOKS) == 0) { /* The writer has finished its lookup and needs no contacts. */
        w->query.q.flags |= GN_MSG_NO_CONTACTS;
    }
    err = record.len > 0 ? server_reply_record(s, box, &w->query, status, status, record)
                         : server_reply_contacts(s, box, &w->query, status);
    err_next = end_put_wait(s, box, w);
    return err != GN_OK ? err : err_next;
}

/* Replies to a write with `status`, frees the write, and starts the next queued write for its key. */
static enum gn_err server_put_end(struct gn_server *s, struct gn_outbox *box, struct gn_server_wait *w,
                                  enum gn_msg_status status)
{
    return end_put_with(s, box, w, status, gn_slice_of(NULL, 0));
}

/* ---- Validating a write ---- */

/* Rejects a write. A write that is part of a lookup still gets contacts. */
static enum gn_err refuse_write(struct gn_server *s, struct gn_outbox *box, const struct gn_server_request *query,
                                enum gn_msg_status status)
{
    return (query->q.flags & GN_MSG_LOOKS) != 0 ? server_reply_contacts(s, box, query, status)
                                                : server_reply_status(s, box, query, status);
}

static enum gn_err refuse_record(struct gn_server *s, struct gn_outbox *box, const struct gn_server_request *query,
                                 enum gn_err why)
{
    s->counters->stores_refused++;
    s->counters->records_bad++;
    switch ((int)why) {
    case GN_E_MALFORMED:
        return refuse_write(s, box, query, GN_MSG_MALFORMED);
    case GN_E_VERSION:
        return refuse_write(s, box, query, GN_MSG_UNSUPPORTED);
    default:
        return refuse_write(s, box, query, GN_MSG_REFUSED);
    }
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
           gn_token_check(&s->token, query->q.token, &purpose, s->env->rng, now);
    if (*may) {
        return GN_OK;
    }
    if (looks) {
        return server_reply_contacts(s, box, query, GN_MSG_UNPROVED);
    }
    s->counters->tokens_bad++;
    return server_reply_status(s, box, query, GN_MSG_BAD_TOKEN);
}

static enum gn_err check_record(struct gn_record *record, const struct gn_server *s,
                                const struct gn_server_request *query, gn_wall_s wall)
{
    bool provider = query->q.method == GN_MSG_ADD_PROVIDER;
    enum gn_err err = gn_record_decode(record, query->q.record, s->env->crypto);

    if (err != GN_OK) {
        return err;
    }
    if ((record->kind == GN_RECORD_PROVIDER) != provider || !gn_id_eq(&record->target, &query->q.target)) {
        return GN_E_REFUSED;
    }
    return gn_record_verify(record, s->env->crypto, wall);
}

/* A record that is offered for storage by a write or by key transfer. */
struct offer {
    struct gn_record record;
    const struct gn_addr *from;
    gn_time_us now;
    gn_wall_s wall;
};

/* Copies the record, and shortens an excessive expiry of an immutable record. The result always fits, because a
 * smaller number never has a longer encoding. */
static enum gn_err copy_record(struct gn_server *s, struct gn_server_wait *w, struct offer *offer)
{
    struct gn_slice bytes = w->query.q.record;
    struct gn_record *record = &offer->record;
    size_t len = bytes.len;
    enum gn_err err = server_wait_reserve(s, w, len);

    if (err != GN_OK) {
        return err;
    }
    memcpy(w->copy, bytes.data, len);
    if (record->kind == GN_RECORD_IMMUTABLE && record->expiry > gn_record_expiry(record, offer->wall)) {
        record->expiry = gn_record_expiry(record, offer->wall);
        err = gn_record_encode(w->copy, &len, w->copy_len, record);
    }
    w->query.q.record = gn_slice_of(w->copy, len);
    return err;
}

/* Queues a write with a copy of its record. Returns NULL if a limit is reached or memory runs out. */
static struct gn_server_wait *queue_put(struct gn_server *s, const struct gn_server_request *query, struct offer *offer)
{
    struct gn_server_wait *w = server_wait_new(s, query, offer->now);

    if (!w) {
        return NULL;
    }
    w->state = GN_SERVER_WAIT_QUEUED;
    if (copy_record(s, w, offer) != GN_OK) {
        server_wait_free(s, w);
        return NULL;
    }
    return w;
}

/* Prepares the store entry, and starts the write unless another write of its key is active. On an error, `w` has
 * been freed. */
static enum gn_err admit_put(struct gn_server *s, struct gn_outbox *box, struct gn_server_wait *w,
                             const struct offer *offer)
{
    const struct gn_record *record = &offer->record;
    enum gn_err err;

    w->exempt = gn_query_limit_is_exempt(&s->limit, offer->from);
    w->entry.kind = record->kind;
    w->entry.target = record->target;
    w->entry.seq = record->seq;
    w->entry.group = gn_addr_group(offer->from);
    w->entry.stored_at = offer->wall;
    w->entry.expires_at = gn_record_expiry(record, offer->wall);
    if (record->kind == GN_RECORD_PROVIDER) {
        w->entry.sub = record->owner;
    }
    if (key_is_busy(s, w)) {
        return GN_OK;
    }
    err = start_put(s, box, w);
    if (err != GN_OK) {
        s->counters->outbox_full++;
        server_wait_free(s, w);
    }
    return err;
}

static bool is_full(const struct gn_server *s, size_t len)
{
    return s->waits_len == GN_SERVER_WAITING_MAX || len > GN_SERVER_COPIES_MAX - s->copies;
}

static enum gn_err server_put_begin(struct gn_server *s, struct gn_outbox *box, const struct gn_server_request *query,
                                    const struct gn_input_query *in, gn_time_us now, gn_wall_s wall)
{
    struct offer offer = {.from = &in->addr, .now = now, .wall = wall};
    struct gn_server_wait *w;
    bool may;
    enum gn_err err = check_writer(s, box, query, in, now, &may);

    if (!may) {
        return err;
    }
    /* Check the capacity first, to avoid verifying the signature of a record that cannot be accepted. */
    if (is_full(s, query->q.record.len)) {
        return refuse_write(s, box, query, GN_MSG_BUSY);
    }
    err = check_record(&offer.record, s, query, wall);
    if (err != GN_OK) {
        return refuse_record(s, box, query, err);
    }
    w = queue_put(s, query, &offer);
    return w ? admit_put(s, box, w, &offer) : refuse_write(s, box, query, GN_MSG_BUSY);
}

enum gn_err gn_server_take(struct gn_server *s, struct gn_outbox *box, struct gn_slice record,
                           const struct gn_addr *source, gn_time_us now, gn_wall_s wall)
{
    struct gn_server_request query = {.q = {.record = record}}; /* `reply_max` is 0, which suppresses the reply. */
    struct offer offer = {.from = source, .now = now, .wall = wall};
    struct gn_server_wait *w;
    enum gn_err err = gn_record_decode(&offer.record, record, s->env->crypto);

    if (err == GN_OK) {
        err = is_full(s, record.len) ? GN_E_FULL : gn_record_verify(&offer.record, s->env->crypto, wall);
    }
    if (err != GN_OK) {
        return err;
    }
    query.q.method = offer.record.kind == GN_RECORD_PROVIDER ? GN_MSG_ADD_PROVIDER : GN_MSG_PUT;
    query.q.target = offer.record.target;
    w = queue_put(s, &query, &offer);
    return w ? admit_put(s, box, w, &offer) : GN_E_FULL;
}

/* ---- Store responses for a write ---- */

/* Sends the next store request of a write. If the outbox is full, the write is dropped and the writer will retry. */
static enum gn_err continue_put(struct gn_server *s, struct gn_outbox *box, struct gn_server_wait *w,
                                enum gn_server_wait_state state, struct gn_store_request *request)
{
    enum gn_err err = server_wait_request(s, box, w, state, request);

    if (err != GN_OK) {
        s->counters->outbox_full++;
        (void)end_put_wait(s, box, w);
    }
    return err;
}

/* Deletes the evicted provider record without waiting for the result. After a failure, the key has one extra
 * provider until a record expires. */
static void displace_provider(struct gn_server *s, struct gn_outbox *box, const struct gn_server_wait *w)
{
    struct gn_effect effect = {.type = GN_FX_STORE, .u.store = {.op = GN_STORE_DELETE}};

    s->next_req = (s->next_req + 1U) & GN_REQ_NUMBER_MAX;
    effect.u.store.req = GN_REQ_MAKE(GN_REQ_SERVER, s->next_req);
    effect.u.store.entry.kind = w->entry.kind;
    effect.u.store.entry.target = w->entry.target;
    effect.u.store.entry.sub = w->displaced;
    if (gn_outbox_push(box, &effect) != GN_OK) {
        s->counters->outbox_full++;
    }
}

/* Writes the entry to the store. `room` is the number of bytes that the store must evict first. */
static enum gn_err store_put_entry(struct gn_server *s, struct gn_outbox *box, struct gn_server_wait *w,
                                   const struct gn_store_entry *entry, uint64_t room)
{
    struct gn_store_request request = {.op = GN_STORE_PUT, .entry = *entry, .room = room};

    if (w->displaces) {
        displace_provider(s, box, w);
    }
    return continue_put(s, box, w, GN_SERVER_WAIT_STORED, &request);
}

/* Handles a write of a record that is already stored. Updating the storage time postpones this node's own
 * replication of the record by an hour. After a partition it also shows that another node has spread the update. */
static enum gn_err refresh_held_record(struct gn_server *s, struct gn_outbox *box, struct gn_server_wait *w,
                                       const struct gn_store_entry *held, gn_wall_s wall)
{
    struct gn_store_entry entry = *held;
    const bool merging = held->seq > 1U && s->view.calls->is_merging && s->view.calls->is_merging(s->view.ctx);

    if (held->owned || (held->stored_at <= wall && wall - held->stored_at < (merging ? 1U : GN_SERVER_REFRESH_S))) {
        return server_put_end(s, box, w, GN_MSG_OK);
    }
    entry.stored_at = wall;
    return store_put_entry(s, box, w, &entry, 0);
}

static enum gn_err request_usage(struct gn_server *s, struct gn_outbox *box, struct gn_server_wait *w)
{
    struct gn_store_request request = {.op = GN_STORE_USAGE, .group = w->entry.group};

    return continue_put(s, box, w, GN_SERVER_WAIT_USAGE, &request);
}

static enum gn_err replace_held_record(struct gn_server *s, struct gn_outbox *box, struct gn_server_wait *w,
                                       const struct gn_store_entry *held)
{
    w->replaces = true;
    w->replaced_len = held->record.len;
    w->entry.owned = held->owned;
    /* The record still counts against the quota of its original subnet, because the writer may only be replicating
     * it. */
    w->entry.group = held->group;
    if (held->owned && w->entry.kind == GN_RECORD_PROVIDER && held->expires_at > w->entry.expires_at) {
        /* Keep the time at which this node stops announcing the content, rather than the expiry of one signed copy. */
        w->entry.expires_at = held->expires_at;
    }
    return request_usage(s, box, w);
}

/* Continues a write for which no valid record is stored. A compare-and-set succeeds only if it expects sequence
 * number 0. */
static enum gn_err create_record(struct gn_server *s, struct gn_outbox *box, struct gn_server_wait *w)
{
    if (w->query.q.has_cas && w->query.q.cas_seq != 0) {
        return server_put_end(s, box, w, GN_MSG_CONFLICT);
    }
    return request_usage(s, box, w);
}

static enum gn_err compare_with_held(struct gn_server *s, struct gn_outbox *box, struct gn_server_wait *w,
                                     const struct gn_store_entry *held, gn_wall_s wall)
{
    struct gn_record mine, theirs;
    int order;

    if (gn_record_decode(&mine, held->record, s->env->crypto) != GN_OK ||
        gn_record_decode(&theirs, w->query.q.record, s->env->crypto) != GN_OK) {
        return create_record(s, box, w); /* The stored record is corrupt, so the new record replaces it. */
    }
    order = gn_record_compare(&theirs, &mine, s->env->crypto);
    if (order == 0 || (order < 0 && mine.kind == GN_RECORD_IMMUTABLE)) {
        return refresh_held_record(s, box, w, held, wall); /* A repeated PUT is idempotent and succeeds. */
    }
    if (w->query.q.has_cas && mine.kind == GN_RECORD_MUTABLE && mine.seq != w->query.q.cas_seq) {
        return end_put_with(s, box, w, GN_MSG_CONFLICT, held->record);
    }
    if (order < 0) {
        return end_put_with(s, box, w, GN_MSG_STALE, held->record);
    }
    return replace_held_record(s, box, w, held);
}

static enum gn_err on_held_record(struct gn_server *s, struct gn_outbox *box, struct gn_server_wait *w,
                                  const struct gn_store_answer *answer, gn_wall_s wall)
{
    if (answer->err != GN_OK && answer->err != GN_E_NOT_FOUND) {
        return server_put_end(s, box, w, GN_MSG_BUSY);
    }
    if (answer->err != GN_OK || answer->entries_len == 0 || answer->entries[0].expires_at <= wall) {
        return create_record(s, box, w);
    }
    return compare_with_held(s, box, w, &answer->entries[0], wall);
}

static enum gn_err on_key_providers(struct gn_server *s, struct gn_outbox *box, struct gn_server_wait *w,
                                    const struct gn_store_answer *answer, gn_wall_s wall)
{
    size_t share = (s->providers_max + GROUP_SHARE - 1U) / GROUP_SHARE;
    size_t len = answer->err == GN_OK ? answer->entries_len : 0;
    struct gn_crowding crowding;

    if (answer->err != GN_OK && answer->err != GN_E_NOT_FOUND) {
        return server_put_end(s, box, w, GN_MSG_BUSY);
    }
    for (size_t i = 0; i < len; i++) {
        const struct gn_store_entry *e = &answer->entries[i];

        if (gn_id_eq(&e->sub, &w->entry.sub) && e->expires_at > wall) {
            return compare_with_held(s, box, w, e, wall);
        }
    }
    gn_crowding_init(&crowding, answer->entries, len, wall);
    if (!w->exempt && gn_crowding_of(&crowding, w->entry.group) >= share) {
        return server_put_end(s, box, w, GN_MSG_QUOTA);
    }
    /* A full provider list accepts a new provider only by evicting one from a subnet that has more providers. A
     * flood therefore cannot displace the existing providers, and a few networks cannot lock out all others. */
    if (crowding.len >= s->providers_max) {
        const struct gn_store_entry *victim = gn_crowding_victim(&crowding, answer->entries, len, w->entry.group, wall);

        if (!victim) {
            return server_put_end(s, box, w, GN_MSG_QUOTA);
        }
        w->displaces = true;
        w->displaced = victim->sub;
    }
    return create_record(s, box, w);
}

/* Returns true if the write would exceed the storage quota of the writer's subnet. `more` is the number of bytes
 * that the write adds. */
static bool is_over_quota(const struct gn_server *s, const struct gn_server_wait *w,
                          const struct gn_store_answer *usage, size_t more)
{
    uint64_t share = s->bytes_max / GROUP_SHARE;

    if (w->exempt || w->entry.owned) {
        return false;
    }
    return (!w->replaces && usage->records_group >= s->keys_max) ||
           (more > 0 && (more > share || usage->bytes_group > share - more));
}

static enum gn_err on_usage(struct gn_server *s, struct gn_outbox *box, struct gn_server_wait *w,
                            const struct gn_store_answer *answer)
{
    size_t len = w->query.q.record.len;
    size_t more = len > w->replaced_len ? len - w->replaced_len : 0;

    if (answer->err != GN_OK) {
        return server_put_end(s, box, w, GN_MSG_BUSY);
    }
    if (more > s->bytes_max || is_over_quota(s, w, answer, more)) {
        return server_put_end(s, box, w, GN_MSG_QUOTA);
    }
    uint64_t free_bytes = answer->bytes_total < s->bytes_max ? s->bytes_max - answer->bytes_total : 0;
    w->entry.record = w->query.q.record;
    return store_put_entry(s, box, w, &w->entry, more > free_bytes ? more - free_bytes : 0);
}

static enum gn_err on_stored(struct gn_server *s, struct gn_outbox *box, struct gn_server_wait *w,
                             const struct gn_store_answer *answer)
{
    if (answer->err == GN_OK) {
        /* `entry.record` is not set if the write has only renewed the storage time. */
        if (w->entry.kind == GN_RECORD_MUTABLE && w->entry.seq > 1U && w->entry.record.len > 0 &&
            s->view.calls->updated) {
            s->view.calls->updated(s->view.ctx);
        }
        return server_put_end(s, box, w, GN_MSG_OK);
    }
    if (answer->err == GN_E_NO_SPACE || answer->err == GN_E_QUOTA || answer->err == GN_E_FULL) {
        return server_put_end(s, box, w, GN_MSG_QUOTA);
    }
    return server_put_end(s, box, w, GN_MSG_BUSY);
}

/* Advances a write with the store's response. `w` is freed if the write finishes. */
static enum gn_err server_put_answer(struct gn_server *s, struct gn_outbox *box, struct gn_server_wait *w,
                                     const struct gn_store_answer *answer, gn_wall_s wall)
{
    GN_CHECK_SLOW(!key_is_busy(s, w)); /* Compare-and-set requires that each key has one active write at most. */
    switch (w->state) {
    case GN_SERVER_WAIT_HELD:
        return on_held_record(s, box, w, answer, wall);
    case GN_SERVER_WAIT_KEY_PROVIDERS:
        return on_key_providers(s, box, w, answer, wall);
    case GN_SERVER_WAIT_USAGE:
        return on_usage(s, box, w, answer);
    case GN_SERVER_WAIT_STORED:
        return on_stored(s, box, w, answer);
    case GN_SERVER_WAIT_FETCH:
    case GN_SERVER_WAIT_PROVIDERS:
    case GN_SERVER_WAIT_RECORDS:
    case GN_SERVER_WAIT_QUEUED:
    default:
        return GN_E_INVALID; /* These states do not belong to an active write. */
    }
}

#define BYTES_DEFAULT (UINT64_C(64) << 20)
#define KEYS_DEFAULT 1000U
#define PROVIDERS_DEFAULT 500U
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
    s->env = env;
    s->allow_private = config->allow_private;
    s->view = *view;
    s->counters = counters;
    s->bytes_max = config->store_bytes_max ? config->store_bytes_max : BYTES_DEFAULT;
    s->keys_max = config->keys_per_group_max ? config->keys_per_group_max : KEYS_DEFAULT;
    s->providers_max = config->providers_per_key_max ? config->providers_per_key_max : PROVIDERS_DEFAULT;
    if (s->providers_max > GN_SERVER_LIST_MAX) {
        /* All providers of a key must fit in one store response to be counted. */
        s->providers_max = GN_SERVER_LIST_MAX;
    }
    gn_token_init(&s->token, env->rng, now);
    gn_query_limit_init(&s->limit, env->alloc, env->rng, config->allow_private, now);
    gn_ratelimit_init(&s->probes, PROBE_RATE, PROBE_BURST, now);
    gn_list_init(&s->order);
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
    for (struct gn_list_node *n = gn_list_first(&s->order); n; n = gn_list_first(&s->order)) {
        server_wait_free(s, GN_CONTAINER_OF(n, struct gn_server_wait, node));
    }
    gn_query_limit_fini(&s->limit);
    gn_token_wipe(&s->token);
    gn_alloc_free(s->env->alloc, s);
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
    return !gn_id_is_zero(&subject->id) && !gn_id_eq(&subject->id, s->view.self) && gn_addr_is_usable(&subject->addr) &&
           (s->limit.allow_private || !gn_addr_is_private(&subject->addr)) &&
           !(query->q.has_subject && query->q.hops > 0); /* A request may be forwarded only once. */
}

static enum gn_err answer_probe(struct gn_server *s, struct gn_outbox *box, const struct gn_server_request *query,
                                const struct gn_input_query *in, gn_time_us now)
{
    struct gn_server_probe probe = {.hand_on = query->q.hops > 0};
    enum gn_msg_status status = GN_MSG_BUSY;
    enum gn_err err;

    if (!probe_subject(s, &probe.subject, query, in)) {
        return server_reply_status(s, box, query, GN_MSG_REFUSED);
    }
    if (!gn_query_limit_is_exempt(&s->limit, &in->addr) && !gn_ratelimit_take(&s->probes, 1, now)) {
        return server_reply_status(s, box, query, GN_MSG_BUSY);
    }
    memcpy(probe.nonce, query->q.nonce, sizeof(probe.nonce));
    err = s->view.calls->probe(s->view.ctx, box, &probe);
    if (err == GN_OK) {
        status = GN_MSG_OK;
    } else if (err == GN_E_REFUSED) {
        status = GN_MSG_REFUSED;
    } else if (err == GN_E_NOT_FOUND) {
        status = GN_MSG_NOT_FOUND;
    }
    return server_reply_status(s, box, query, status);
}

static enum gn_err dispatch_query(struct gn_server *s, struct gn_outbox *box, const struct gn_server_request *query,
                                  const struct gn_input_query *in, gn_time_us now, gn_wall_s wall)
{
    switch (query->q.method) {
    case GN_MSG_PING:
        return server_reply_status(s, box, query, GN_MSG_OK);
    case GN_MSG_FIND_NODE:
        return server_reply_contacts(s, box, query, GN_MSG_OK);
    case GN_MSG_GET:
        if (query->q.kind != GN_RECORD_IMMUTABLE && query->q.kind != GN_RECORD_MUTABLE) {
            return server_reply_contacts(s, box, query, GN_MSG_UNSUPPORTED);
        }
        return server_get_begin(s, box, query, now);
    case GN_MSG_GET_PROVIDERS:
        return server_get_begin(s, box, query, now);
    case GN_MSG_PUT:
    case GN_MSG_ADD_PROVIDER:
        return server_put_begin(s, box, query, in, now, wall);
    case GN_MSG_PROBE_ME:
        return answer_probe(s, box, query, in, now);
    case GN_MSG_RECORDS:
        return server_records_begin(s, box, query, in, now);
    default:
        return server_reply_status(s, box, query, GN_MSG_UNSUPPORTED);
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

    if (!gn_query_limit_admit(&s->limit, &in->addr, now)) {
        s->counters->rate_limited++;
        return GN_E_LIMIT;
    }
    s->counters->queries_received++;
    read_query_fields(&query, in);
    if (gn_msg_query_decode(&query.q, &txid_known, in->body) != GN_OK) {
        s->counters->malformed++;
        if (txid_known) {
            (void)server_reply_status(s, box, &query, GN_MSG_MALFORMED);
        }
        return GN_E_MALFORMED;
    }
    if (s->view.calls->is_foreign && s->view.calls->is_foreign(s->view.ctx, &query.q.dialled)) {
        return GN_E_LIMIT;
    }
    *heard = (struct gn_server_query_info){.method = query.q.method,
                                           .flags = query.q.flags,
                                           .has_nonce = query.q.has_nonce,
                                           .dialled = query.q.dialled,
                                           .reached = query.q.reached};
    memcpy(heard->nonce, query.q.nonce, sizeof(heard->nonce));
    if ((query.q.flags & GN_MSG_WANT_TOKEN) != 0) {
        struct gn_token_for purpose = {.addr = &in->addr, .client_key = in->client_key, .target = &query.q.target};

        query.has_token = true;
        gn_token_make(&s->token, query.token, &purpose, s->env->rng, now);
    }
    return dispatch_query(s, box, &query, in, now, wall);
}

/* ---- Store responses and timers ---- */

enum gn_err gn_server_store(struct gn_server *s, struct gn_outbox *box, const struct gn_store_answer *answer,
                            gn_time_us now, gn_wall_s wall)
{
    struct gn_server_wait *w = server_wait_find(s, answer->req);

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
    return server_put_answer(s, box, w, answer, wall);
}

enum gn_err gn_server_timer(struct gn_server *s, struct gn_outbox *box, gn_time_us now)
{
    enum gn_err err = GN_OK;

    for (struct gn_list_node *n = gn_list_first(&s->order); n; n = gn_list_first(&s->order)) {
        struct gn_server_wait *w = GN_CONTAINER_OF(n, struct gn_server_wait, node);
        enum gn_err e;

        if (w->deadline > now) {
            break;
        }
        if (w->state < GN_SERVER_WAIT_QUEUED) {
            e = server_reply_status(s, box, &w->query, GN_MSG_BUSY);
            server_wait_free(s, w);
        } else {
            e = server_put_end(s, box, w, GN_MSG_BUSY);
        }
        err = e != GN_OK ? e : err;
    }
    return err;
}

gn_time_us gn_server_deadline(const struct gn_server *s)
{
    struct gn_list_node *n = gn_list_first(&s->order);

    return n ? GN_CONTAINER_OF(n, struct gn_server_wait, node)->deadline : GN_TIME_NEVER;
}

size_t gn_server_waiting(const struct gn_server *s)
{
    return s->waits_len;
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
