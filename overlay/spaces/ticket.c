/* overlay/spaces/ticket.c - parses and prints the tickets of a space. */
#include "overlay/spaces/ticket.h"

#include <stdio.h>
#include <string.h>

#include "base/base32.h"
#include "base/check.h"
#include "base/pasted.h"
#include "base/wipe.h"

#define SCHEME "ghostspace:"
#define WRITE_MAX (32U + GN_KV_GRANT_MAX)

/* ---- Parsing ---- */

static enum gn_err read_secret(uint8_t out[32], struct gn_slice value)
{
    size_t len = 0;
    enum gn_err err = gn_base32_decode(out, 32, &len, (const char *)value.data, value.len);
    return err || len != 32 ? GN_E_INVALID : GN_OK;
}

static enum gn_err read_write(struct gn_kv_ticket *out, struct gn_slice value)
{
    uint8_t bytes[WRITE_MAX];
    struct gn_reader r;
    size_t len = 0;
    if (gn_base32_decode(bytes, sizeof bytes, &len, (const char *)value.data, value.len))
        return GN_E_INVALID;
    gn_reader_init(&r, gn_slice_of(bytes, len));
    gn_reader_copy(&r, out->writer_seed, sizeof out->writer_seed);
    out->can_write = true;
    return gn_kv_grant_decode(&out->grant, &r) || gn_reader_left(&r) > 0 ? GN_E_INVALID : GN_OK;
}

static void read_name(struct gn_kv_ticket *out, struct gn_slice value)
{
    static const char allowed[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-";
    memset(out->name, 0, sizeof out->name);
    if (value.len > 0 && value.len <= GN_KV_TICKET_NAME_MAX)
        memcpy(out->name, value.data, value.len);
    if (strspn(out->name, allowed) != value.len)
        memset(out->name, 0, sizeof out->name);
}

static enum gn_err read_epoch(struct gn_kv_ticket *out, struct gn_slice value)
{
    out->epoch = 0;
    for (size_t i = 0; i < value.len; i++) {
        if (value.data[i] < '0' || value.data[i] > '9' || i == 9U)
            return GN_E_INVALID;
        out->epoch = out->epoch * 10U + (uint32_t)(value.data[i] - '0');
    }
    return out->epoch > 0 ? GN_OK : GN_E_INVALID;
}

static enum gn_err read_parameter(struct gn_kv_ticket *out, bool *has_read, struct gn_slice name, struct gn_slice value)
{
    const bool is_large = gn_slice_eq(name, gn_slice_str("large"));
    if (is_large || gn_slice_eq(name, gn_slice_str("read"))) {
        out->has_large_values = is_large;
        *has_read = true;
        return read_secret(out->read_key, value);
    }
    if (gn_slice_eq(name, gn_slice_str("seal"))) {
        out->seal = value.len ? GN_KV_SEAL_OPEN : GN_KV_SEAL_CLOSED;
        return value.len ? read_secret(out->seal_key, value) : GN_OK;
    }
    if (gn_slice_eq(name, gn_slice_str("epoch")))
        return read_epoch(out, value);
    if (gn_slice_eq(name, gn_slice_str("write")))
        return read_write(out, value);
    if (gn_slice_eq(name, gn_slice_str("owner"))) {
        out->is_owner = true;
        return read_secret(out->owner_seed, value);
    }
    if (gn_slice_eq(name, gn_slice_str("name")))
        read_name(out, value);
    if (gn_slice_eq(name, gn_slice_str("peer")) && out->peers_len < GN_KV_TICKET_PEERS_MAX &&
        gn_contact_parse(&out->peers[out->peers_len], (const char *)value.data, value.len) == GN_OK)
        out->peers_len++;
    return GN_OK; /* Unknown parameters are ignored, because a later release may add some. */
}

/* Returns the text before the first `c` or `d` in `*s`, and advances `*s` past that separator. */
static struct gn_slice cut_field(struct gn_slice *s, uint8_t c, uint8_t d)
{
    size_t len = 0;
    while (len < s->len && s->data[len] != c && s->data[len] != d)
        len++;
    const struct gn_slice front = gn_slice_of(s->data, len);
    const size_t skip = len < s->len ? len + 1U : len;
    *s = gn_slice_of(s->data + skip, s->len - skip);
    return front;
}

enum gn_err gn_kv_ticket_parse(struct gn_kv_ticket *out, const char *text, size_t len)
{
    char ticket[GN_KV_TICKET_MAX + 1U];
    bool has_read = false;
    memset(out, 0, sizeof *out);
    enum gn_err err = gn_pasted_link(ticket, &len, sizeof ticket, SCHEME, gn_slice_of(text, len));
    struct gn_slice rest = gn_slice_of(ticket, len);
    const struct gn_slice id = cut_field(&rest, '?', '?');
    if (!err)
        err = gn_id_parse(&out->space, (const char *)id.data, id.len);
    while (!err && rest.len > 0) {
        /* Older tickets separate parameters with '&', which needs quoting in a shell. */
        struct gn_slice value = cut_field(&rest, ',', '&');
        const struct gn_slice name = cut_field(&value, '=', '=');
        err = read_parameter(out, &has_read, name, value);
    }
    gn_wipe(ticket, sizeof ticket);
    if (!err && has_read)
        return GN_OK;
    gn_kv_ticket_wipe(out);
    return err == GN_E_LIMIT ? err : GN_E_INVALID;
}

/* ---- Printing ---- */

static void add_text(struct gn_writer *w, const char *text)
{
    gn_writer_bytes(w, text, strlen(text));
}

static void add_base32(struct gn_writer *w, const char *name, const void *data, size_t len)
{
    char text[GN_BASE32_TEXT_LEN(WRITE_MAX) + 1U];
    gn_base32_encode(text, sizeof text, data, len);
    add_text(w, name);
    add_text(w, text);
}

void gn_kv_ticket_print(char out[GN_KV_TICKET_MAX + 1U], const struct gn_kv_ticket *t)
{
    struct gn_writer w;
    char id[GN_ID_TEXT_LEN + 1U], peer[GN_CONTACT_TEXT_MAX];
    uint8_t write[WRITE_MAX];
    gn_writer_init(&w, (uint8_t *)out, GN_KV_TICKET_MAX);
    gn_id_print(id, &t->space);
    add_text(&w, SCHEME);
    add_text(&w, id);
    add_base32(&w, t->has_large_values ? "?large=" : "?read=", t->read_key, sizeof t->read_key);
    if (t->epoch) {
        char epoch[24];
        (void)snprintf(epoch, sizeof epoch, ",epoch=%u", (unsigned)t->epoch);
        add_text(&w, epoch);
    }
    if (t->seal)
        add_base32(&w, ",seal=", t->seal_key, t->seal == GN_KV_SEAL_OPEN ? sizeof t->seal_key : 0);
    if (t->can_write) {
        memcpy(write, t->writer_seed, 32);
        add_base32(&w, ",write=", write, 32U + gn_kv_grant_encode(write + 32, &t->grant));
    }
    if (t->is_owner)
        add_base32(&w, ",owner=", t->owner_seed, sizeof t->owner_seed);
    if (t->name[0]) {
        add_text(&w, ",name=");
        add_text(&w, t->name);
    }
    for (size_t i = 0; i < t->peers_len; i++) {
        gn_contact_print(peer, &t->peers[i]);
        add_text(&w, ",peer=");
        add_text(&w, peer);
    }
    GN_CHECK(!w.overflow);
    out[w.len] = '\0';
}

void gn_kv_ticket_wipe(struct gn_kv_ticket *t)
{
    gn_wipe(t, sizeof *t);
}
