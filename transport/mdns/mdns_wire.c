#include "transport/mdns/mdns_wire.h"

#include <string.h>

#include "base/check.h"

#define CLASS_IN 1U
#define CLASS_TOP_BIT 0x8000U /* The cache-flush bit in a record, and the unicast-response bit in a question. */
#define FLAG_RESPONSE 0x8000U
#define FLAGS_OPCODE 0x7800U
#define FLAG_AUTHORITATIVE 0x0400U

/* ---- Names ---- */

static bool add_label(struct gn_mdns_name *name, const uint8_t *label, size_t len)
{
    if (len > GN_MDNS_LABEL_MAX || name->len + len + 2 > GN_MDNS_NAME_MAX) /* Leave space for the final empty label. */
        return false;
    name->data[name->len++] = (uint8_t)len;
    memcpy(name->data + name->len, label, len);
    name->len = (uint8_t)(name->len + len);
    return true;
}

enum gn_err gn_mdns_name_parse(struct gn_mdns_name *out, const char *text)
{
    *out = (struct gn_mdns_name){.len = 0};
    while (*text) {
        size_t len = strcspn(text, ".");
        if (len == 0 || !add_label(out, (const uint8_t *)text, len))
            return GN_E_INVALID;
        text += len + (text[len] == '.');
    }
    out->data[out->len++] = 0;
    return GN_OK;
}

enum gn_err gn_mdns_name_prepend(struct gn_mdns_name *name, struct gn_slice label)
{
    struct gn_mdns_name longer = {.len = 0};
    if (label.len == 0 || !add_label(&longer, label.data, label.len) ||
        (size_t)longer.len + name->len > GN_MDNS_NAME_MAX)
        return GN_E_INVALID;
    memcpy(longer.data + longer.len, name->data, name->len);
    longer.len = (uint8_t)(longer.len + name->len);
    *name = longer;
    return GN_OK;
}

static uint8_t lower_label_byte(uint8_t c)
{
    return c >= 'A' && c <= 'Z' ? (uint8_t)(c + ('a' - 'A')) : c;
}

static bool equal_labels(const uint8_t *a, const uint8_t *b, size_t len)
{
    for (size_t i = 0; i < len; i++)
        /* Length bytes are below 64, so case folding does not change them. */
        if (lower_label_byte(a[i]) != lower_label_byte(b[i]))
            return false;
    return true;
}

bool gn_mdns_name_eq(const struct gn_mdns_name *a, const struct gn_mdns_name *b)
{
    return a->len == b->len && equal_labels(a->data, b->data, a->len);
}

bool gn_mdns_name_is_child(const struct gn_mdns_name *name, const struct gn_mdns_name *parent)
{
    size_t first = name->len > 0 ? 1U + name->data[0] : 0U;
    return first > 1 && name->len == first + parent->len && equal_labels(name->data + first, parent->data, parent->len);
}

/* ---- Reading ---- */

/* Reads a possibly compressed name. Each pointer must lead further back than the previous one, which rules out
 * loops. */
static bool read_name(struct gn_reader *r, struct gn_mdns_name *out)
{
    struct gn_reader at = *r;
    size_t before = r->at;
    bool jumped = false;
    out->len = 0;
    for (;;) {
        size_t label = gn_reader_u8(&at);
        if (label >= 0xc0) {
            size_t to = (label & 0x3fU) << 8 | gn_reader_u8(&at);
            if (at.failed || to >= before)
                return false;
            if (!jumped)
                *r = at;
            jumped = true;
            before = at.at = to;
            continue;
        }
        struct gn_slice bytes = gn_reader_take(&at, label);
        if (at.failed || label > GN_MDNS_LABEL_MAX)
            return false;
        if (label == 0)
            break;
        if (!add_label(out, bytes.data, bytes.len))
            return false;
    }
    out->data[out->len++] = 0;
    if (!jumped)
        *r = at;
    return true;
}

enum gn_err gn_mdns_read(struct gn_mdns_message *out, struct gn_slice bytes)
{
    gn_reader_init(&out->reader, bytes);
    (void)gn_reader_u16(&out->reader); /* The message id is ignored (RFC 6762 section 18.1). */
    uint16_t flags = gn_reader_u16(&out->reader);
    out->response = (flags & FLAG_RESPONSE) != 0;
    out->questions = gn_reader_u16(&out->reader);
    out->answers = gn_reader_u16(&out->reader);
    uint32_t others = gn_reader_u16(&out->reader);
    others += gn_reader_u16(&out->reader);
    out->others = (uint16_t)(others > UINT16_MAX ? UINT16_MAX : others);
    return out->reader.failed || (flags & FLAGS_OPCODE) != 0 ? GN_E_MALFORMED : GN_OK;
}

bool gn_mdns_next_question(struct gn_mdns_message *m, struct gn_mdns_question *out)
{
    while (m->questions > 0) {
        m->questions--;
        if (!read_name(&m->reader, &out->name)) {
            m->reader.failed = true;
            return false;
        }
        out->type = gn_reader_u16(&m->reader);
        uint16_t class = gn_reader_u16(&m->reader) & (uint16_t)~CLASS_TOP_BIT;
        if (m->reader.failed)
            return false;
        if (class == CLASS_IN || class == GN_MDNS_ANY)
            return true;
    }
    return false;
}

/* Parses the data of a known record type. Returns false if it is malformed. */
static bool read_data(const struct gn_mdns_message *m, struct gn_mdns_record *out, size_t end)
{
    struct gn_reader r = m->reader; /* Compressed names may point to any earlier part of the message. */
    r.len = end;
    out->port = 0;
    out->target.len = 0;
    switch (out->type) {
    case GN_MDNS_SRV:
        (void)gn_reader_u32(&r); /* Skip the priority and the weight. */
        out->port = gn_reader_u16(&r);
        return !r.failed && read_name(&r, &out->target);
    case GN_MDNS_PTR:
        return read_name(&r, &out->target);
    case GN_MDNS_A:
        return out->data.len == 4;
    case GN_MDNS_AAAA:
        return out->data.len == 16;
    default:
        return true;
    }
}

static bool read_record(struct gn_mdns_message *m, struct gn_mdns_record *out, uint16_t *class)
{
    if (!read_name(&m->reader, &out->name))
        return false;
    out->type = gn_reader_u16(&m->reader);
    *class = gn_reader_u16(&m->reader) & (uint16_t)~CLASS_TOP_BIT;
    out->ttl_s = gn_reader_u32(&m->reader);
    size_t len = gn_reader_u16(&m->reader);
    struct gn_mdns_message data = *m;
    out->data = gn_reader_take(&m->reader, len);
    return !m->reader.failed && read_data(&data, out, m->reader.at);
}

bool gn_mdns_next_record(struct gn_mdns_message *m, struct gn_mdns_record *out)
{
    struct gn_mdns_question question;
    while (gn_mdns_next_question(m, &question))
        ;
    while (!m->reader.failed && (m->answers > 0 || m->others > 0)) {
        uint16_t class = 0;
        uint16_t *left = m->answers > 0 ? &m->answers : &m->others;
        (*left)--;
        if (!read_record(m, out, &class))
            m->reader.failed = true;
        else if (class == CLASS_IN)
            return true;
    }
    return false;
}

/* ---- Writing ---- */

void gn_mdns_put_header(struct gn_writer *w, bool response, uint16_t questions, uint16_t answers)
{
    gn_writer_u16(w, 0);
    gn_writer_u16(w, response ? FLAG_RESPONSE | FLAG_AUTHORITATIVE : 0);
    gn_writer_u16(w, questions);
    gn_writer_u16(w, answers);
    gn_writer_u32(w, 0);
}

void gn_mdns_put_question(struct gn_writer *w, const struct gn_mdns_name *name, enum gn_mdns_type type)
{
    gn_writer_bytes(w, name->data, name->len);
    gn_writer_u16(w, (uint16_t)type);
    gn_writer_u16(w, CLASS_IN);
}

static void put_head(struct gn_writer *w, const struct gn_mdns_name *name, enum gn_mdns_type type, uint32_t ttl_s,
                     size_t len)
{
    GN_CHECK(len <= UINT16_MAX);
    gn_writer_bytes(w, name->data, name->len);
    gn_writer_u16(w, (uint16_t)type);
    /* Several hosts can have PTR records with the same name, so PTR records do not set the cache-flush bit. */
    gn_writer_u16(w, type == GN_MDNS_PTR ? CLASS_IN : CLASS_IN | CLASS_TOP_BIT);
    gn_writer_u32(w, ttl_s);
    gn_writer_u16(w, (uint16_t)len);
}

void gn_mdns_put_ptr(struct gn_writer *w, const struct gn_mdns_name *name, const struct gn_mdns_name *target,
                     uint32_t ttl_s)
{
    put_head(w, name, GN_MDNS_PTR, ttl_s, target->len);
    gn_writer_bytes(w, target->data, target->len);
}

void gn_mdns_put_srv(struct gn_writer *w, const struct gn_mdns_name *name, const struct gn_mdns_name *target,
                     uint16_t port, uint32_t ttl_s)
{
    put_head(w, name, GN_MDNS_SRV, ttl_s, 6U + target->len);
    gn_writer_u32(w, 0); /* The priority and the weight are both 0. */
    gn_writer_u16(w, port);
    gn_writer_bytes(w, target->data, target->len);
}

void gn_mdns_put_txt(struct gn_writer *w, const struct gn_mdns_name *name, struct gn_slice data, uint32_t ttl_s)
{
    put_head(w, name, GN_MDNS_TXT, ttl_s, data.len);
    gn_writer_bytes(w, data.data, data.len);
}

void gn_mdns_put_addr(struct gn_writer *w, const struct gn_mdns_name *name, const struct gn_addr *addr, uint32_t ttl_s)
{
    size_t len = addr->family == GN_ADDR_V4 ? 4 : 16;
    put_head(w, name, addr->family == GN_ADDR_V4 ? GN_MDNS_A : GN_MDNS_AAAA, ttl_s, len);
    gn_writer_bytes(w, addr->ip, len);
}

void gn_mdns_put_nsec(struct gn_writer *w, const struct gn_mdns_name *name, uint64_t types, uint32_t ttl_s)
{
    uint8_t bits[8] = {0};
    uint8_t len = 0; /* The bitmap omits trailing zero bytes (RFC 4034 section 4.1.2). */
    for (unsigned type = 0; type < 64; type++)
        if (types >> type & 1U) {
            len = (uint8_t)(type / 8 + 1);
            bits[len - 1] = (uint8_t)(bits[len - 1] | 0x80U >> type % 8);
        }
    put_head(w, name, GN_MDNS_NSEC, ttl_s, name->len + 2U + len);
    gn_writer_bytes(w, name->data, name->len); /* In Multicast DNS, the next domain name is the record's own name. */
    gn_writer_u8(w, 0); /* The NSEC type bitmap has only window block 0, which covers the record types 0 to 255. */
    gn_writer_u8(w, len);
    gn_writer_bytes(w, bits, len);
}
