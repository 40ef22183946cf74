/* transport/mainline/mainline_nodes.c - the table of known Mainline nodes, and its saved form. */
#include "transport/mainline/mainline_nodes.h"

#include <string.h>

#define MAGIC UINT32_C(0x474e4d4c)
#define FORMAT 1U
#define HEADER 6U
#define SAVED_NODES 100U

static_assert(HEADER + SAVED_NODES * (GN_MAINLINE_ID + 1 + GN_ADDR_WIRE_MAX) <= GN_MAINLINE_SAVED_MAX, "they fit");

unsigned gn_mainline_nodes_count(const struct gn_mainline_nodes *n, enum gn_addr_family family)
{
    unsigned count = 0;
    for (size_t i = 0; i < n->len; i++)
        count += !n->nodes[i].silent && n->nodes[i].contact.addr.family == family;
    return count;
}

/* Returns the index of the node that a node at `addr` replaces, or `len` if there is no need to replace one. */
static size_t replaced_by(const struct gn_mainline_nodes *n, const struct gn_addr *addr)
{
    const uint64_t group = gn_addr_group(addr);
    for (size_t i = 0; i < n->len; i++)
        if (gn_addr_group(&n->nodes[i].contact.addr) == group)
            return i;
    if (n->len < GN_MAINLINE_NODES_MAX)
        return n->len;
    for (size_t i = 0; i < n->len; i++)
        if (n->nodes[i].silent)
            return i;
    const enum gn_addr_family larger = gn_mainline_nodes_count(n, GN_ADDR_V4) > n->len / 2 ? GN_ADDR_V4 : GN_ADDR_V6;
    size_t oldest = 0;
    while (n->nodes[oldest].contact.addr.family != larger)
        oldest++;
    return oldest;
}

void gn_mainline_nodes_responded(struct gn_mainline_nodes *n, const struct gn_mainline_contact *c)
{
    if (!gn_mainline_id_is_public(&c->addr))
        return;
    const size_t at = replaced_by(n, &c->addr);
    if (at < n->len)
        memmove(&n->nodes[at], &n->nodes[at + 1], (--n->len - at) * sizeof n->nodes[0]);
    n->nodes[n->len++] = (struct gn_mainline_node){.contact = *c};
}

void gn_mainline_nodes_timed_out(struct gn_mainline_nodes *n, const struct gn_addr *addr)
{
    for (size_t i = 0; i < n->len; i++)
        if (gn_addr_eq(&n->nodes[i].contact.addr, addr))
            n->nodes[i].silent = true;
}

static unsigned count_with_silent(const struct gn_mainline_nodes *n, enum gn_addr_family family)
{
    unsigned count = 0;
    for (size_t i = 0; i < n->len; i++)
        count += n->nodes[i].contact.addr.family == family;
    return count;
}

/* Writes the `count` nodes of `family` that responded last. Silent nodes are included, because an outage silences the
 * best nodes first. */
static void save_family(const struct gn_mainline_nodes *n, struct gn_writer *w, enum gn_addr_family family,
                        unsigned count)
{
    unsigned skip = count_with_silent(n, family) - count;
    for (size_t i = 0; i < n->len; i++) {
        const struct gn_mainline_contact *c = &n->nodes[i].contact;
        if (c->addr.family != family)
            continue;
        if (skip > 0) {
            skip--;
            continue;
        }
        uint8_t wire[GN_ADDR_WIRE_MAX];
        const size_t len = gn_addr_to_wire(wire, &c->addr);
        gn_writer_bytes(w, c->id, GN_MAINLINE_ID);
        gn_writer_u8(w, (uint8_t)len);
        gn_writer_bytes(w, wire, len);
    }
}

size_t gn_mainline_nodes_save(const struct gn_mainline_nodes *n, uint8_t out[GN_MAINLINE_SAVED_MAX])
{
    unsigned v4 = count_with_silent(n, GN_ADDR_V4), v6 = count_with_silent(n, GN_ADDR_V6);
    if (v4 + v6 == 0)
        return 0;
    while (v4 + v6 > SAVED_NODES)
        --*(v4 > v6 ? &v4 : &v6);
    struct gn_writer w;
    gn_writer_init(&w, out, GN_MAINLINE_SAVED_MAX);
    gn_writer_u32(&w, MAGIC);
    gn_writer_u8(&w, FORMAT);
    gn_writer_u8(&w, (uint8_t)(v4 + v6));
    save_family(n, &w, GN_ADDR_V4, v4);
    save_family(n, &w, GN_ADDR_V6, v6);
    return w.len;
}

enum gn_err gn_mainline_nodes_load(struct gn_mainline_nodes *n, struct gn_slice saved)
{
    struct gn_mainline_contact contacts[SAVED_NODES];
    struct gn_reader r;
    gn_reader_init(&r, saved);
    if (saved.len < HEADER || gn_reader_u32(&r) != MAGIC)
        return GN_E_MALFORMED;
    if (gn_reader_u8(&r) != FORMAT)
        return GN_E_VERSION;
    const unsigned count = gn_reader_u8(&r);
    if (count > SAVED_NODES)
        return GN_E_MALFORMED;
    for (unsigned i = 0; i < count; i++) {
        gn_reader_copy(&r, contacts[i].id, GN_MAINLINE_ID);
        const struct gn_slice wire = gn_reader_take(&r, gn_reader_u8(&r));
        if (gn_addr_from_wire(&contacts[i].addr, wire.data, wire.len) != GN_OK)
            return GN_E_MALFORMED;
    }
    if (gn_reader_left(&r) > 0)
        return GN_E_MALFORMED;
    for (unsigned i = 0; i < count; i++)
        gn_mainline_nodes_responded(n, &contacts[i]);
    return GN_OK;
}
