/* overlay/msg/msg_query.c - encodes and decodes queries. */
#include <string.h>

#include "overlay/msg/contacts.h"
#include "overlay/msg/msg.h"
#include "overlay/msg/pack.h"
#include "overlay/msg/places.h"

/* Maximum number of arguments of a method. The fields that all methods share follow this many elements. */
#define ARGUMENTS_MAX 3U

enum {
    AT_TXID,
    AT_METHOD,
    AT_FLAGS,
    AT_TARGET,
    AT_ARGUMENTS,
    AT_DIALLED = AT_ARGUMENTS + ARGUMENTS_MAX,
    AT_REACHED,
    /* Index of the field that lists fingerprints of known contacts. Only PUT and ADD_PROVIDER use this field. */
    AT_MARKS,
};

/* ---- Encoding ---- */

static void put_optional_uint(struct gn_writer *w, bool present, uint64_t v)
{
    if (present) {
        gn_pack_put_uint(w, v);
    }
}

static void put_marks(struct gn_writer *w, const struct gn_msg_query *q)
{
    uint8_t bytes[2U * GN_MSG_MARKS_MAX];

    for (unsigned i = 0; i < q->marks_len; i++) {
        gn_store_u16(&bytes[(size_t)2 * i], q->marks[i]);
    }
    if (q->marks_len > 0) {
        gn_pack_put_bin(w, bytes, 2U * (size_t)q->marks_len);
    }
}

static bool is_write(const struct gn_msg_query *q)
{
    return q->method == GN_MSG_PUT || q->method == GN_MSG_ADD_PROVIDER;
}

/* Returns the number of elements that follow the method's arguments. */
static size_t tail_len(const struct gn_msg_query *q)
{
    if (is_write(q) && q->marks_len > 0) {
        return 3U;
    }
    return q->reached.family != GN_ADDR_NONE ? 2U : q->dialled.family != GN_ADDR_NONE ? 1U : 0U;
}

static void put_addr(struct gn_writer *w, const struct gn_addr *addr)
{
    uint8_t bytes[GN_ADDR_WIRE_MAX];
    size_t len = gn_addr_to_wire(bytes, addr);

    if (len > 0) {
        gn_pack_put_bin(w, bytes, len);
    } else {
        gn_pack_put_nil(w);
    }
}

/* Pads the arguments with nil, and writes the fields that follow them. `arguments` is the number already written. */
static void put_tail(struct gn_writer *w, const struct gn_msg_query *q, size_t arguments)
{
    size_t len = tail_len(q);

    for (size_t i = arguments; len > 0 && i < ARGUMENTS_MAX; i++) {
        gn_pack_put_nil(w);
    }
    if (len > 0) {
        put_addr(w, &q->dialled);
    }
    if (len > 1) {
        put_addr(w, &q->reached);
    }
    if (len > 2) {
        put_marks(w, q);
    }
}

static void put_head(struct gn_writer *w, const struct gn_msg_query *q, size_t arguments)
{
    uint8_t txid[8];
    size_t tail = tail_len(q);

    gn_store_u64(txid, q->txid);
    gn_pack_put_array(w, tail > 0 ? AT_DIALLED + tail : AT_ARGUMENTS + arguments);
    gn_pack_put_bin(w, txid, sizeof(txid));
    gn_pack_put_uint(w, q->method);
    gn_pack_put_uint(w, q->flags);
    gn_pack_put_bin(w, q->target.b, sizeof(q->target.b));
}

static enum gn_err put_write(struct gn_writer *w, const struct gn_msg_query *q, bool cas)
{
    if (q->record.len == 0 || q->record.len > GN_MSG_RECORD_MAX) {
        return GN_E_INVALID;
    }
    put_head(w, q, cas ? 3 : 2);
    gn_pack_put_bin(w, q->token, sizeof(q->token));
    gn_pack_put_bin(w, q->record.data, q->record.len);
    put_optional_uint(w, cas, q->cas_seq);
    put_tail(w, q, cas ? 3 : 2);
    return GN_OK;
}

static enum gn_err put_probe(struct gn_writer *w, const struct gn_msg_query *q)
{
    uint8_t subject[GN_CONTACTS_WIRE_MAX];
    size_t subject_len = q->has_subject ? gn_contacts_to_wire(subject, &q->subject) : 0;

    if (!q->has_nonce || q->hops > 1 || (q->has_subject && subject_len == 0)) {
        return GN_E_INVALID;
    }
    put_head(w, q, q->has_subject ? 3 : 2);
    gn_pack_put_bin(w, q->nonce, sizeof(q->nonce));
    gn_pack_put_uint(w, q->hops);
    if (q->has_subject) {
        gn_pack_put_bin(w, subject, subject_len);
    }
    put_tail(w, q, q->has_subject ? 3 : 2);
    return GN_OK;
}

static void put_get(struct gn_writer *w, const struct gn_msg_query *q)
{
    bool marks = q->marks_len > 0;
    size_t arguments = marks ? 3 : 1U + q->has_known_seq;

    put_head(w, q, arguments);
    gn_pack_put_uint(w, q->kind);
    if (marks && !q->has_known_seq) {
        gn_pack_put_nil(w);
    }
    put_optional_uint(w, q->has_known_seq, q->known_seq);
    put_marks(w, q);
    put_tail(w, q, arguments);
}

static void put_get_providers(struct gn_writer *w, const struct gn_msg_query *q)
{
    const size_t arguments = q->has_position ? 2U : q->marks_len > 0;

    put_head(w, q, arguments);
    if (q->has_position && q->marks_len == 0) {
        gn_pack_put_nil(w);
    }
    put_marks(w, q);
    put_optional_uint(w, q->has_position, q->position);
    put_tail(w, q, arguments);
}

static void put_records(struct gn_writer *w, const struct gn_msg_query *q)
{
    size_t arguments = q->marks_len > 0 ? 3 : 1U + q->has_until;

    put_head(w, q, arguments);
    gn_places_put(w, &q->from);
    if (q->has_until) {
        gn_places_put(w, &q->until);
    } else if (arguments > 1) {
        gn_pack_put_nil(w);
    }
    put_marks(w, q);
    put_tail(w, q, arguments);
}

static enum gn_err put_query(struct gn_writer *w, const struct gn_msg_query *q)
{
    switch (q->method) {
    case GN_MSG_PING:
        put_head(w, q, q->has_nonce ? 1 : 0);
        if (q->has_nonce) {
            gn_pack_put_bin(w, q->nonce, sizeof(q->nonce));
        }
        put_tail(w, q, q->has_nonce ? 1 : 0);
        return GN_OK;
    case GN_MSG_FIND_NODE:
        put_head(w, q, q->marks_len > 0);
        put_marks(w, q);
        put_tail(w, q, q->marks_len > 0);
        return GN_OK;
    case GN_MSG_GET_PROVIDERS:
        put_get_providers(w, q);
        return GN_OK;
    case GN_MSG_GET:
        put_get(w, q);
        return GN_OK;
    case GN_MSG_PUT:
        return put_write(w, q, q->has_cas);
    case GN_MSG_ADD_PROVIDER:
        return put_write(w, q, false);
    case GN_MSG_PROBE_ME:
        return put_probe(w, q);
    case GN_MSG_RECORDS:
        put_records(w, q);
        return GN_OK;
    default:
        return GN_E_INVALID;
    }
}

enum gn_err gn_msg_query_encode(uint8_t *out, size_t *out_len, size_t cap, const struct gn_msg_query *q)
{
    struct gn_writer w;
    enum gn_err err;

    if (q->marks_len > GN_MSG_MARKS_MAX) {
        return GN_E_INVALID;
    }
    gn_writer_init(&w, out, cap);
    err = put_query(&w, q);
    if (err != GN_OK) {
        return err;
    }
    if (w.overflow) {
        return GN_E_LIMIT;
    }
    *out_len = w.len;
    return GN_OK;
}

/* ---- Decoding ---- */

static bool parse_optional_uint(bool *present, uint64_t *out, const msgpack_object_array *a, size_t index)
{
    *present = !gn_pack_is_nil(a, index);
    return !*present || gn_pack_uint(out, a, index, UINT64_MAX);
}

static bool parse_marks(struct gn_msg_query *q, const msgpack_object_array *a, size_t index)
{
    struct gn_slice bytes;

    if (gn_pack_is_nil(a, index)) {
        return true;
    }
    if (!gn_pack_bin(&bytes, a, index, 2, sizeof q->marks) || bytes.len % 2U != 0) {
        return false;
    }
    q->marks_len = (uint8_t)(bytes.len / 2U);
    for (unsigned i = 0; i < q->marks_len; i++) {
        q->marks[i] = gn_load_u16(bytes.data + (size_t)2 * i);
    }
    return true;
}

static bool parse_get(struct gn_msg_query *q, const msgpack_object_array *a)
{
    uint64_t kind;

    if (!gn_pack_uint(&kind, a, AT_ARGUMENTS, UINT8_MAX)) {
        return false;
    }
    q->kind = (uint8_t)kind;
    return parse_optional_uint(&q->has_known_seq, &q->known_seq, a, AT_ARGUMENTS + 1) &&
           parse_marks(q, a, AT_ARGUMENTS + 2);
}

static bool parse_write(struct gn_msg_query *q, const msgpack_object_array *a)
{
    return gn_pack_copy(q->token, sizeof(q->token), a, AT_ARGUMENTS) &&
           gn_pack_bin(&q->record, a, AT_ARGUMENTS + 1, 1, GN_MSG_RECORD_MAX) && parse_marks(q, a, AT_MARKS);
}

static bool parse_probe(struct gn_msg_query *q, const msgpack_object_array *a)
{
    struct gn_slice subject;
    uint64_t hops;

    if (!gn_pack_copy(q->nonce, sizeof(q->nonce), a, AT_ARGUMENTS) || !gn_pack_uint(&hops, a, AT_ARGUMENTS + 1, 1)) {
        return false;
    }
    q->has_nonce = true;
    q->hops = (uint8_t)hops;
    q->has_subject = !gn_pack_is_nil(a, AT_ARGUMENTS + 2);
    return !q->has_subject || (gn_pack_bin(&subject, a, AT_ARGUMENTS + 2, GN_MSG_CONTACT_V4, GN_MSG_CONTACT_V6) &&
                               gn_contacts_from_wire(&q->subject, subject) == GN_OK);
}

static bool parse_records(struct gn_msg_query *q, const msgpack_object_array *a)
{
    q->has_until = !gn_pack_is_nil(a, AT_ARGUMENTS + 1);
    return gn_places_parse(&q->from, a, AT_ARGUMENTS) &&
           (!q->has_until || gn_places_parse(&q->until, a, AT_ARGUMENTS + 1)) && parse_marks(q, a, AT_ARGUMENTS + 2);
}

/* Parses an optional address, and rejects a non-canonical encoding. */
static bool parse_addr(struct gn_addr *out, const msgpack_object_array *a, size_t index)
{
    uint8_t again[GN_ADDR_WIRE_MAX];
    struct gn_slice bytes;

    return gn_pack_is_nil(a, index) ||
           (gn_pack_bin(&bytes, a, index, 6, GN_ADDR_WIRE_MAX) &&
            gn_addr_from_wire(out, bytes.data, bytes.len) == GN_OK && gn_addr_to_wire(again, out) == bytes.len);
}

static bool parse_arguments(struct gn_msg_query *q, const msgpack_object_array *a)
{
    switch (q->method) {
    case GN_MSG_PING:
        q->has_nonce = !gn_pack_is_nil(a, AT_ARGUMENTS);
        return !q->has_nonce || gn_pack_copy(q->nonce, sizeof(q->nonce), a, AT_ARGUMENTS);
    case GN_MSG_FIND_NODE:
        return parse_marks(q, a, AT_ARGUMENTS);
    case GN_MSG_GET_PROVIDERS:
        return parse_marks(q, a, AT_ARGUMENTS) &&
               parse_optional_uint(&q->has_position, &q->position, a, AT_ARGUMENTS + 1);
    case GN_MSG_GET:
        return parse_get(q, a);
    case GN_MSG_PUT:
        return parse_write(q, a) && parse_optional_uint(&q->has_cas, &q->cas_seq, a, AT_ARGUMENTS + 2);
    case GN_MSG_ADD_PROVIDER:
        return parse_write(q, a);
    case GN_MSG_PROBE_ME:
        return parse_probe(q, a);
    case GN_MSG_RECORDS:
        return parse_records(q, a);
    default:
        /* The arguments of an unknown or reserved method are ignored. */
        return true;
    }
}

enum gn_err gn_msg_query_decode(struct gn_msg_query *q, bool *txid_known, struct gn_slice body)
{
    struct gn_pack p;
    uint8_t txid[8];
    uint64_t method, flags;

    memset(q, 0, sizeof(*q));
    if (txid_known) {
        *txid_known = false;
    }
    if (gn_pack_parse(&p, body) != GN_OK || !gn_pack_copy(txid, sizeof(txid), &p.root, AT_TXID)) {
        return GN_E_MALFORMED;
    }
    q->txid = gn_load_u64(txid);
    if (txid_known) {
        *txid_known = true;
    }
    if (!gn_pack_uint(&method, &p.root, AT_METHOD, UINT16_MAX) ||
        !gn_pack_uint(&flags, &p.root, AT_FLAGS, UINT32_MAX) ||
        !gn_pack_copy(q->target.b, sizeof(q->target.b), &p.root, AT_TARGET)) {
        goto malformed;
    }
    q->method = (uint16_t)method;
    q->flags = (uint32_t)flags;
    if (parse_arguments(q, &p.root) && (method > GN_MSG_RECORDS || (parse_addr(&q->dialled, &p.root, AT_DIALLED) &&
                                                                    parse_addr(&q->reached, &p.root, AT_REACHED)))) {
        return GN_OK;
    }
malformed:
    *q = (struct gn_msg_query){.txid = gn_load_u64(txid)};
    return GN_E_MALFORMED;
}
