/* overlay/kad/server.c - queries of others, from the first check to the reply. */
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

#define GN_SERVER_LIST_MAX GN_CROWDING_MAX /* providers that one GET_PROVIDERS chooses from */
#define GN_SERVER_REFRESH_S 600U           /* the time of storing on disk is renewed at most so often */
#define GN_SERVER_CONTACTS_RESERVED 6U     /* provider records leave room for so many contacts */

/* Everything that the reply to one query needs. */
struct gn_server_request {
    uint64_t reply_to;
    size_t reply_max;
    bool has_self;
    struct gn_id self; /* the asker: not named to itself */
    bool is_loopback;  /* where it asks from */
    bool is_private;   /* the same; also true of loopback */
    bool has_token;
    uint8_t token[GN_TOKEN_BYTES];
    struct gn_msg_query q;
};

enum gn_server_wait_state {
    GN_SERVER_WAIT_FETCH,         /* GET: the record */
    GN_SERVER_WAIT_PROVIDERS,     /* GET_PROVIDERS: the records */
    GN_SERVER_WAIT_RECORDS,       /* RECORDS: the next ones */
    GN_SERVER_WAIT_QUEUED,        /* a write: another write of this key goes first; no request is out */
    GN_SERVER_WAIT_HELD,          /* PUT: what is held */
    GN_SERVER_WAIT_KEY_PROVIDERS, /* ADD_PROVIDER: the providers held for this key */
    GN_SERVER_WAIT_USAGE,         /* a write: quotas */
    GN_SERVER_WAIT_STORED,        /* a write: durable? */
};

struct gn_server_wait {
    struct gn_list_node node; /* in order of arrival, which is the order of deadlines */
    enum gn_server_wait_state state;
    uint32_t req;
    gn_time_us deadline;
    struct gn_server_request query; /* q.record points to copy */
    uint8_t *copy;
    size_t copy_len;
    struct gn_store_entry entry; /* what a write will store; without its record */
    bool replaces;               /* something is held under this key */
    size_t replaced_len;
    bool exempt;    /* the writer has no quota of its own */
    bool displaces; /* a provider of a larger group gives way: this one */
    struct gn_id displaced;
    uint8_t scans; /* RECORDS: requests so far */
};

struct gn_server {
    struct gn_list order; /* of those that wait; most of the time none does */
    const struct gn_env *env;
    struct gn_overlay_counters *counters;
    struct gn_server_view view;
    struct gn_query_limit limit;
    bool allow_private; /* then we may know contacts that lead nowhere from outside */
    uint64_t bytes_max;
    uint32_t keys_max;
    uint32_t providers_max;
    struct gn_token token;
    struct gn_ratelimit probes;
    size_t copies; /* bytes of all copies */
    uint32_t waits_len;
    uint32_t next_req;
};

/* What a neighbour is to hold, too. */
struct gn_server_records {
    struct gn_slice records[GN_MSG_VALUES_MAX];
    struct gn_msg_place places[GN_MSG_VALUES_MAX];
    size_t len;
    bool more; /* there may be more after `last` */
    struct gn_msg_place last;
};

/* ---- Builds replies that fit their path ---- */

/* Longer replies travel on streams and are rare: they get a buffer for the moment. */
#define REPLY_DATAGRAM 1280U

/* Where nodes come and go a lookup asks twice as many, and each of them names others: the nearest are enough. */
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
        return GN_OK; /* not even the status fits: the path carries no answer */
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
           (mark != 0 || gn_scan_find_short(q->marks, GN_MSG_MARKS_MAX, 0) < q->marks_len); /* unused ones are 0 */
}

/* Addresses of this machine are of no use to another one, and those of our network are of no use outside of it: there
 * they may belong to another node. */
static bool is_within_reach(const struct gn_server_request *query, const struct gn_contact *c)
{
    return (query->is_private || !gn_addr_is_private(&c->addr)) &&
           (query->is_loopback || !gn_addr_is_loopback(&c->addr));
}

/* Takes out the nodes that the asker knows, or could not reach. The order stays. */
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

/* The nearest contacts that still fit, nearest first. */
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

/* A reply without value and contacts. */
static enum gn_err server_reply_status(struct gn_server *s, struct gn_outbox *box,
                                       const struct gn_server_request *query, enum gn_msg_status status)
{
    struct gn_msg_reply r;

    begin_dht_reply(&r, query, status);
    return encode_reply(s, box, query, &r);
}

/* A reply with as many contacts as fit, unless they are not wanted. */
static enum gn_err server_reply_contacts(struct gn_server *s, struct gn_outbox *box,
                                         const struct gn_server_request *query, enum gn_msg_status status)
{
    struct gn_msg_reply r;

    begin_dht_reply(&r, query, status);
    add_contacts(s, query, &r);
    return encode_reply(s, box, query, &r);
}

/* A reply with the record if it fits, then contacts in what is left; else status `too_big`, with contacts. */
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

/* A reply with the first of these records that fit, leaving room for some contacts. */
static enum gn_err server_reply_list(struct gn_server *s, struct gn_outbox *box, const struct gn_server_request *query,
                                     const struct gn_slice *records, size_t records_len)
{
    bool wanted = (query->q.flags & GN_MSG_NO_CONTACTS) == 0;
    size_t reserve = wanted ? GN_SERVER_CONTACTS_RESERVED * GN_MSG_CONTACT_V6 : 0;
    struct gn_msg_reply r;

    begin_dht_reply(&r, query, GN_MSG_OK);
    r.values_is_list = true;
    for (size_t i = 0; i < records_len && r.values_len < GN_MSG_VALUES_MAX; i++) {
        /* at least one record goes out, rather than contacts alone */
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

/* A reply with the first of these records, as many as fit, and the place where the asker goes on. */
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

/* ---- The table of queries that wait for the store ---- */

/* A new entry at the end of the line, with its deadline; NULL when the table is full or memory is missing. */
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

/* Gives the entry room for a copy of `len` bytes. FULL, NO_MEMORY. */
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

/* Asks the store and remembers the state; fills in the request's number. */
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

/* Ends the entry without a reply. */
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

/* ---- RECORDS: a neighbour asks for what it is to hold, too ---- */

#define BATCH 16U    /* they are read whole */
#define SCANS_MAX 8U /* for one query; then the asker goes on from there */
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

/* Reads on from q.from. */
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

    if (!query->has_self && in->via == GN_VIA_STREAM) { /* the connection has proved its id */
        known.has_self = true;
        memcpy(known.self.b, in->client_key, sizeof known.self.b);
    }
    /* An asker that is not in our table, or is there at another address, is told nothing: records are for those that
     * hold them, or know their keys. */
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

/* Our own are for us to publish; others within the reach of the asker are for it to hold. */
static bool is_wanted(const struct gn_server *s, const struct gn_server_request *query, const struct gn_store_entry *e,
                      gn_wall_s wall)
{
    uint32_t reach = s->view.calls->reach(s->view.ctx);
    uint32_t distance = gn_load_u32(query->self.b) ^ gn_load_u32(e->target.b);
    struct gn_msg_place place = gn_range_place(e);

    return !e->owned && e->expires_at > wall + LIFE_LEFT_S && (reach == 0 || distance < reach) &&
           !is_marked(&query->q, &place, e->seq);
}

/* Takes the store's answer; goes on with w or ends it. */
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
        if (!gn_range_has(&range, &e->target)) { /* on to the next kind */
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

/* Our own immutable record has its end as expiry, maybe far away: others hold it no longer than they may. */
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

/* A provider record of our own stays in the store when it is over, until it is signed anew. */
static bool is_servable(const struct gn_server *s, const struct gn_store_entry *e, gn_wall_s wall)
{
    struct gn_record record;

    if (e->expires_at <= wall) {
        return false;
    }
    return !e->owned || (gn_record_decode(&record, e->record, s->env->crypto) == GN_OK && record.expiry > wall);
}

/* Moves to place `at` of the list of indices the newest of the rest, or any of them. */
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

/* Newest and random ones by turns: fresh providers are likely alive, random ones spread the load. */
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

/* Takes the store's answer; ends w. */
static enum gn_err server_get_answer(struct gn_server *s, struct gn_outbox *box, struct gn_server_wait *w,
                                     const struct gn_store_answer *answer, gn_wall_s wall)
{
    enum gn_err err = w->state == GN_SERVER_WAIT_FETCH ? reply_fetched(s, box, &w->query, answer, wall)
                                                       : reply_providers(s, box, &w->query, answer, wall);

    server_wait_free(s, w);
    return err;
}

/* ---- PUT and ADD_PROVIDER: check, compare with what is held, quotas, store, acknowledge ---- */

#define GROUP_SHARE 8U /* a group of addresses has an eighth of the store, and of the places for a key's providers */

/* ---- One write after the other ---- */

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

    GN_CHECK(w->state == GN_SERVER_WAIT_QUEUED); /* a write begins once */
    request.entry.kind = w->entry.kind;
    request.entry.target = w->entry.target;
    return server_wait_request(s, box, w, provider ? GN_SERVER_WAIT_KEY_PROVIDERS : GN_SERVER_WAIT_HELD, &request);
}

/* The first that waits in line for the key that `ended` has freed. */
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

/* Ends w; the next in line starts. Those whose request finds no place in the outbox end without an answer. */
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
    if ((w->query.q.flags & GN_MSG_LOOKS) == 0) { /* the writer has just looked for the closest nodes */
        w->query.q.flags |= GN_MSG_NO_CONTACTS;
    }
    err = record.len > 0 ? server_reply_record(s, box, &w->query, status, status, record)
                         : server_reply_contacts(s, box, &w->query, status);
    err_next = end_put_wait(s, box, w);
    return err != GN_OK ? err : err_next;
}

/* Ends w with this status; the next one in line for the same key goes on. */
static enum gn_err server_put_end(struct gn_server *s, struct gn_outbox *box, struct gn_server_wait *w,
                                  enum gn_msg_status status)
{
    return end_put_with(s, box, w, status, gn_slice_of(NULL, 0));
}

/* ---- The query ---- */

/* A write that is not begun; one that looks goes on with our contacts. */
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

/* May it write? A source token proves as much as a write token: that the writer could lately receive where it writes
 * from. Where addresses have no quota of their own there is nothing to prove. */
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

/* A write that may be taken: a PUT, or what a neighbour has given us. */
struct offer {
    struct gn_record record;
    const struct gn_addr *from;
    gn_time_us now;
    gn_wall_s wall;
};

/* Copies the record; a life longer than allowed is cut. A smaller number never takes more bytes. */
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

/* NULL: there is no room. */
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

/* Fills in what will be stored and starts, or stands in line. On an error w has ended. */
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
    /* before a signature is checked: no work for what cannot be taken */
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
    struct gn_server_request query = {.q = {.record = record}}; /* reply_max 0: there is no asker to answer */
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

/* ---- The store's answers ---- */

/* The next request of w; without a place in the outbox it ends, and its asker will ask again. */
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

/* The provider that gives way. The answer is not waited for: if it fails there is one too many for a while. */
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

/* room: by how many bytes the store would be over its limit. */
static enum gn_err store_put_entry(struct gn_server *s, struct gn_outbox *box, struct gn_server_wait *w,
                                   const struct gn_store_entry *entry, uint64_t room)
{
    struct gn_store_request request = {.op = GN_STORE_PUT, .entry = *entry, .room = room};

    if (w->displaces) {
        displace_provider(s, box, w);
    }
    return continue_put(s, box, w, GN_SERVER_WAIT_STORED, &request);
}

/* Another node stores what we hold already: it need not be handed on for an hour, which its time of storing says. */
static enum gn_err refresh_held_record(struct gn_server *s, struct gn_outbox *box, struct gn_server_wait *w,
                                       const struct gn_store_entry *held, gn_wall_s wall)
{
    struct gn_store_entry entry = *held;

    if (held->owned || (held->stored_at <= wall && wall - held->stored_at < GN_SERVER_REFRESH_S)) {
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
    w->entry.group = held->group; /* the node that handed it on does not pay for it */
    if (held->owned && w->entry.kind == GN_RECORD_PROVIDER && held->expires_at > w->entry.expires_at) {
        w->entry.expires_at = held->expires_at; /* the end of our announcement, not of one signature */
    }
    return request_usage(s, box, w);
}

/* Nothing valid is held: only a compare-and-set with "nothing" passes. */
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
        return create_record(s, box, w); /* what is held is unreadable: the new one takes its place */
    }
    order = gn_record_compare(&theirs, &mine, s->env->crypto);
    if (order == 0 || (order < 0 && mine.kind == GN_RECORD_IMMUTABLE)) {
        return refresh_held_record(s, box, w, held, wall); /* a repeated PUT changes nothing and succeeds again */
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
    /* Those that are known stay, and may renew: a flood of new ones does not wash them away. Nor do some networks keep
     * all others out: the largest gives way to a smaller one. */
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

/* Does the writer's group hold its share already? `more`: by how many bytes the store would grow. */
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
        return server_put_end(s, box, w, GN_MSG_OK);
    }
    if (answer->err == GN_E_NO_SPACE || answer->err == GN_E_QUOTA || answer->err == GN_E_FULL) {
        return server_put_end(s, box, w, GN_MSG_QUOTA);
    }
    return server_put_end(s, box, w, GN_MSG_BUSY);
}

/* Takes the store's answer; goes on with w or ends it. */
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
        return GN_E_INVALID; /* not states of a write that has asked */
    }
}

#define BYTES_DEFAULT (UINT64_C(64) << 20)
#define KEYS_DEFAULT 1000U
#define PROVIDERS_DEFAULT 500U
#define PROBE_RATE 10U /* dial-backs per second for strangers: each costs others a padded query */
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
    if (s->providers_max > GN_SERVER_LIST_MAX) { /* all of one key are read to count them */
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

/* The node to dial: the asker at the address it came from, or the one that another node hands on. */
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
           !(query->q.has_subject && query->q.hops > 0); /* handed on once, not twice */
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

/* All but the query itself. */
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
    struct gn_server_request query; /* half a KiB: decoding clears the query in it */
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

/* ---- The store, the time ---- */

enum gn_err gn_server_store(struct gn_server *s, struct gn_outbox *box, const struct gn_store_answer *answer,
                            gn_time_us now, gn_wall_s wall)
{
    struct gn_server_wait *w = server_wait_find(s, answer->req);

    (void)now;
    if (!w) {
        return GN_OK; /* answered BUSY meanwhile */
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
    gn_prefetch(s->limit.ips.places, 1); /* mostly there is one */
    gn_prefetch(s->limit.groups.places, 1);
}

bool gn_server_is_banned(const struct gn_server *s, const struct gn_addr *addr, gn_time_us now)
{
    return gn_query_limit_is_banned(&s->limit, addr, now);
}
