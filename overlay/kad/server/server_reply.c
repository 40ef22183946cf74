/* overlay/kad/server/server_reply.c - selects the contacts and records that fit in a reply, and encodes the reply. */
#include "overlay/kad/server/server_reply.h"

#include <string.h>

#include "base/check.h"
#include "overlay/kad/table/scan.h"
#include "overlay/msg/record.h"

#define GN_SERVER_CONTACTS_RESERVED 6U /* A reply with provider records reserves space for this many contacts. */

/* Size of the stack buffer for replies. Longer replies are rare and use a temporary allocation. */
#define REPLY_DATAGRAM 1280U

/* Maximum number of contacts in a reply under high churn. Lookups then query more nodes, so each reply can be
 * shorter. The limit does not apply beside a mutable record, whose reader must learn if k nodes are closer. */
#define CONTACTS_HIGH_CHURN 8U

static void begin_dht_reply(struct gn_msg_reply *r, const struct gn_server_request *query, enum gn_msg_status status)
{
    gn_msg_reply_clear(r);
    r->txid = query->q.txid;
    r->status = (uint8_t)status;
    r->has_token = query->has_token;
    memcpy(r->token, query->token, sizeof(r->token));
}

static enum gn_err push_reply(const struct gn_server_context *s, struct gn_outbox *box,
                              const struct gn_server_request *query, struct gn_slice body)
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

static enum gn_err encode_reply(const struct gn_server_context *s, struct gn_outbox *box,
                                const struct gn_server_request *query, const struct gn_msg_reply *r)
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
static void drop_useless(const struct gn_server_context *s, const struct gn_server_request *query,
                         struct gn_msg_reply *r)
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
static void add_contacts(const struct gn_server_context *s, const struct gn_server_request *query,
                         struct gn_msg_reply *r)
{
    if ((query->q.flags & GN_MSG_NO_CONTACTS) != 0) {
        return;
    }
    size_t own = 0;
    if ((query->q.flags & GN_MSG_WANT_SELF) != 0 && s->view.addr && gn_addr_is_usable(s->view.addr)) {
        r->contacts[own++] = (struct gn_contact){.id = *s->view.self, .addr = *s->view.addr};
    }
    r->contacts_len = own + s->view.calls->closest(s->view.ctx, r->contacts + own, GN_MSG_CONTACTS_MAX - own,
                                                   &query->q.target, query->has_self ? &query->self : NULL);
    GN_CHECK(r->contacts_len <= GN_MSG_CONTACTS_MAX);
    drop_useless(s, query, r);
    const bool has_mutable = r->values_len > 0 && query->q.kind == GN_RECORD_MUTABLE;
    if (r->contacts_len > CONTACTS_HIGH_CHURN && !has_mutable && s->view.calls->is_high_churn &&
        s->view.calls->is_high_churn(s->view.ctx)) {
        r->contacts_len = CONTACTS_HIGH_CHURN;
    }
    while (r->contacts_len > 0 && gn_msg_reply_size(r) > query->reply_max) {
        r->contacts_len--;
    }
}

enum gn_err gn_server_reply_status(const struct gn_server_context *s, struct gn_outbox *box,
                                   const struct gn_server_request *query, enum gn_msg_status status)
{
    struct gn_msg_reply r;

    begin_dht_reply(&r, query, status);
    return encode_reply(s, box, query, &r);
}

enum gn_err gn_server_reply_contacts(const struct gn_server_context *s, struct gn_outbox *box,
                                     const struct gn_server_request *query, enum gn_msg_status status)
{
    struct gn_msg_reply r;

    begin_dht_reply(&r, query, status);
    add_contacts(s, query, &r);
    return encode_reply(s, box, query, &r);
}

enum gn_err gn_server_reply_record(const struct gn_server_context *s, struct gn_outbox *box,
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

enum gn_err gn_server_reply_list(const struct gn_server_context *s, struct gn_outbox *box,
                                 const struct gn_server_request *query, const struct gn_slice *records,
                                 size_t records_len)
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

enum gn_err gn_server_reply_page(const struct gn_server_context *s, struct gn_outbox *box,
                                 const struct gn_server_request *query, const struct gn_server_page *page)
{
    struct gn_msg_reply r;

    begin_dht_reply(&r, query, GN_MSG_OK);
    memcpy(r.values, page->records, sizeof page->records);
    r.values_is_list = r.has_position = true;
    r.values_len = page->len;
    r.position = page->positions[r.values_len];
    while (r.values_len > 0 && gn_msg_reply_size(&r) > query->reply_max) {
        r.position = page->positions[--r.values_len];
    }
    if (r.values_len == 0 && page->len > 0) {
        begin_dht_reply(&r, query, GN_MSG_TOO_BIG);
    }
    return encode_reply(s, box, query, &r);
}

enum gn_err gn_server_reply_records(const struct gn_server_context *s, struct gn_outbox *box,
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
