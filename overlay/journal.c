/* overlay/journal.c - encodes and decodes journal items. Each code_* function works in both directions. */
#include "overlay/journal.h"

#include <string.h>

#include "base/codec.h"

struct coder {
    struct gn_codec codec;
    struct gn_journal_room *room; /* Storage for decoded arrays. NULL when encoding. */
};

/* ---- Inputs ---- */

static void code_query(struct coder *x, struct gn_input_query *q)
{
    q->reply_to = gn_codec_num(&x->codec, q->reply_to);
    q->via = (enum gn_via)gn_codec_up_to(&x->codec, q->via, GN_VIA_STREAM);
    gn_codec_addr(&x->codec, &q->addr);
    q->addr_proved = gn_codec_flag(&x->codec, q->addr_proved);
    q->is_acquainted = gn_codec_flag(&x->codec, q->is_acquainted);
    q->has_self = gn_codec_flag(&x->codec, q->has_self);
    gn_codec_contact(&x->codec, &q->self);
    gn_codec_raw(&x->codec, q->client_key, sizeof q->client_key);
    q->reply_max = (size_t)gn_codec_up_to(&x->codec, q->reply_max, UINT32_MAX);
    gn_codec_slice(&x->codec, &q->body);
}

static void code_reply(struct coder *x, struct gn_input_reply *r)
{
    r->txid = gn_codec_num(&x->codec, r->txid);
    gn_codec_contact(&x->codec, &r->from);
    gn_codec_addr(&x->codec, &r->observed);
    r->via = (enum gn_via)gn_codec_up_to(&x->codec, r->via, GN_VIA_STREAM);
    gn_codec_slice(&x->codec, &r->body);
}

static void code_store_entry(struct coder *x, struct gn_store_entry *e)
{
    e->kind = (uint8_t)gn_codec_up_to(&x->codec, e->kind, UINT8_MAX);
    e->owned = gn_codec_flag(&x->codec, e->owned);
    gn_codec_raw(&x->codec, e->target.b, sizeof e->target.b);
    gn_codec_raw(&x->codec, e->sub.b, sizeof e->sub.b);
    e->seq = gn_codec_num(&x->codec, e->seq);
    e->expires_at = gn_codec_num(&x->codec, e->expires_at);
    e->stored_at = gn_codec_num(&x->codec, e->stored_at);
    e->group = gn_codec_num(&x->codec, e->group);
    gn_codec_slice(&x->codec, &e->record);
}

static void code_store_answer(struct coder *x, struct gn_store_answer *a)
{
    a->req = (uint32_t)gn_codec_up_to(&x->codec, a->req, UINT32_MAX);
    a->err = (enum gn_err)gn_codec_up_to(&x->codec, (uint64_t)a->err, UINT8_MAX);
    a->bytes_total = gn_codec_num(&x->codec, a->bytes_total);
    a->records_total = gn_codec_num(&x->codec, a->records_total);
    a->bytes_group = gn_codec_num(&x->codec, a->bytes_group);
    a->records_group = gn_codec_num(&x->codec, a->records_group);
    a->has_unsynced = gn_codec_flag(&x->codec, a->has_unsynced);
    a->entries_len = (size_t)gn_codec_up_to(&x->codec, a->entries_len, GN_JOURNAL_ENTRIES_MAX);
    for (size_t i = 0; i < a->entries_len; i++) {
        struct gn_store_entry e = {0};

        if (x->codec.w) {
            e = a->entries[i];
        }
        code_store_entry(x, &e);
        if (x->codec.r) {
            x->room->entries[i] = e;
        }
    }
    if (x->codec.r) {
        a->entries = x->room->entries;
    }
}

static void code_command(struct coder *x, struct gn_command *c)
{
    c->op = (gn_op_id)gn_codec_up_to(&x->codec, c->op, UINT32_MAX);
    c->type = (enum gn_command_type)gn_codec_up_to(&x->codec, c->type, GN_CMD_FORGET);
    c->flags = (uint32_t)gn_codec_up_to(&x->codec, c->flags, UINT32_MAX);
    gn_codec_contact(&x->codec, &c->contact);
    gn_codec_raw(&x->codec, c->target.b, sizeof c->target.b);
    c->kind = (uint8_t)gn_codec_up_to(&x->codec, c->kind, UINT8_MAX);
    c->replies_min = (uint8_t)gn_codec_up_to(&x->codec, c->replies_min, UINT8_MAX);
    c->cas_seq = gn_codec_num(&x->codec, c->cas_seq);
    gn_codec_slice(&x->codec, &c->record);
    c->timeout_us = gn_codec_num(&x->codec, c->timeout_us);
    c->ttl_s = (uint32_t)gn_codec_up_to(&x->codec, c->ttl_s, UINT32_MAX);
    c->position = gn_codec_num(&x->codec, c->position);
}

/* Encodes or decodes a list of addresses. `room` receives the decoded addresses and is NULL when encoding. */
static void code_addrs(struct coder *x, const struct gn_addr **list, size_t len, struct gn_addr *room)
{
    for (size_t i = 0; i < len; i++) {
        struct gn_addr a = {.family = GN_ADDR_NONE};

        if (x->codec.w) {
            a = (*list)[i];
        }
        gn_codec_addr(&x->codec, &a);
        if (room) {
            room[i] = a;
        }
    }
    if (room) {
        *list = room;
    }
}

static void code_self(struct coder *x, struct gn_input_self *s)
{
    gn_codec_contact(&x->codec, &s->contact);
    s->addrs_len = (size_t)gn_codec_up_to(&x->codec, s->addrs_len, GN_JOURNAL_ADDRS_MAX);
    code_addrs(x, &s->addrs, s->addrs_len, x->codec.r ? x->room->addrs : NULL);
    s->own_len = (size_t)gn_codec_up_to(&x->codec, s->own_len, GN_SELF_ADDRS_MAX);
    s->outer_len = (size_t)gn_codec_up_to(&x->codec, s->outer_len, GN_SELF_OUTER_MAX);
    code_addrs(x, &s->known, s->own_len + s->outer_len, x->codec.r ? x->room->known : NULL);
    s->local = gn_codec_flag(&x->codec, s->local);
}

static void code_input(struct coder *x, struct gn_input *in)
{
    in->type = (enum gn_input_type)gn_codec_up_to(&x->codec, in->type, GN_IN_CONNECTED);
    in->now = gn_codec_num(&x->codec, in->now);
    in->wall = gn_codec_num(&x->codec, in->wall);
    switch (in->type) {
    case GN_IN_QUERY:
        code_query(x, &in->u.query);
        return;
    case GN_IN_REPLY:
        code_reply(x, &in->u.reply);
        return;
    case GN_IN_QUERY_FAILED:
        in->u.failed.txid = gn_codec_num(&x->codec, in->u.failed.txid);
        in->u.failed.err = (enum gn_err)gn_codec_up_to(&x->codec, (uint64_t)in->u.failed.err, UINT8_MAX);
        return;
    case GN_IN_STORE:
        code_store_answer(x, &in->u.store);
        return;
    case GN_IN_COMMAND:
        code_command(x, &in->u.command);
        return;
    case GN_IN_CANCEL:
        in->u.cancel = (gn_op_id)gn_codec_up_to(&x->codec, in->u.cancel, UINT32_MAX);
        return;
    case GN_IN_SELF:
        code_self(x, &in->u.self);
        return;
    case GN_IN_TABLE:
        gn_codec_slice(&x->codec, &in->u.table);
        return;
    case GN_IN_CONNECTED:
        gn_codec_raw(&x->codec, in->u.peer.b, sizeof in->u.peer.b);
        return;
    case GN_IN_TIMER:
    case GN_IN_STOP:
    case GN_IN_NET_CHANGED:
    case GN_IN_LISTED:
        return;
    }
}

/* ---- Items ---- */

static void code_journal_head(struct coder *x, struct gn_journal_head *h)
{
    struct gn_overlay_config *c = &h->config;

    gn_codec_raw(&x->codec, h->seed, sizeof h->seed);
    gn_codec_raw(&x->codec, c->self.b, sizeof c->self.b);
    c->mode = (enum gn_overlay_mode)gn_codec_up_to(&x->codec, c->mode, GN_MODE_SERVER);
    c->allow_private = gn_codec_flag(&x->codec, c->allow_private);
    c->store_bytes_max = gn_codec_num(&x->codec, c->store_bytes_max);
    c->keys_per_group_max = (uint32_t)gn_codec_up_to(&x->codec, c->keys_per_group_max, UINT32_MAX);
    c->providers_per_key_max = (uint32_t)gn_codec_up_to(&x->codec, c->providers_per_key_max, UINT32_MAX);
    c->lookups_max = (uint32_t)gn_codec_up_to(&x->codec, c->lookups_max, UINT16_MAX);
    c->paths = (uint8_t)gn_codec_up_to(&x->codec, c->paths, UINT8_MAX);
    c->without = (uint8_t)gn_codec_up_to(&x->codec, c->without, UINT8_MAX);
    h->now = gn_codec_num(&x->codec, h->now);
    h->wall = gn_codec_num(&x->codec, h->wall);
}

static void code_journal_item(struct coder *x, struct gn_journal_item *item)
{
    switch (item->kind) {
    case GN_JOURNAL_HEAD:
        code_journal_head(x, &item->u.head);
        return;
    case GN_JOURNAL_INPUT:
        code_input(x, &item->u.input);
        return;
    case GN_JOURNAL_END:
        gn_codec_slice(&x->codec, &item->u.table);
        return;
    case GN_JOURNAL_REACH:
        gn_codec_slice(&x->codec, &item->u.reach);
        return;
    }
    x->codec.bad = true;
}

enum gn_err gn_journal_write(struct gn_writer *w, const struct gn_journal_item *item)
{
    struct gn_journal_item copy = *item; /* The code_* functions need a writable item even when they encode. */
    struct coder x = {.codec.w = w};
    size_t begin = w->len;

    gn_writer_u32(w, 0);
    gn_writer_u8(w, (uint8_t)item->kind);
    code_journal_item(&x, &copy);
    if (!w->overflow) {
        gn_store_u32(w->data + begin, (uint32_t)(w->len - begin - 4U));
    }
    return x.codec.bad ? GN_E_INVALID : GN_OK;
}

enum gn_err gn_journal_read(struct gn_journal_item *out, struct gn_journal_room *room, struct gn_reader *r)
{
    struct gn_reader inside;
    struct coder x = {.codec.r = &inside, .room = room};
    size_t len;

    memset(out, 0, sizeof *out);
    if (gn_reader_left(r) == 0) {
        return GN_E_NOT_FOUND;
    }
    len = gn_reader_left(r) >= 4U ? gn_reader_u32(r) : 0;
    if (len == 0 || len > gn_reader_left(r)) {
        return GN_E_MALFORMED;
    }
    gn_reader_init(&inside, gn_reader_take(r, len));
    out->kind = (enum gn_journal_kind)gn_reader_u8(&inside);
    code_journal_item(&x, out);
    return x.codec.bad || inside.failed || gn_reader_left(&inside) > 0 ? GN_E_MALFORMED : GN_OK;
}
