#include "transport/nat/portmap/portmap_pcp.h"

#include <string.h>

#include "base/slice.h"

#define VERSION 2U
#define IS_ANSWER 0x80U
#define OP_ANNOUNCE 0U
#define OP_MAP 1U
#define UDP 17U
#define UNSUPP_VERSION 1U

/* Writes an address as 16 bytes, with IPv4 mapped to ::ffff:a.b.c.d (RFC 6887 section 5). */
static void put_ip(struct gn_writer *w, const struct gn_addr *a)
{
    if (a->family == GN_ADDR_V6) {
        gn_writer_bytes(w, a->ip, 16);
        return;
    }
    gn_writer_zeros(w, 10);
    gn_writer_u16(w, 0xffff);
    /* An address of all zeros tells the router that any external address is acceptable. */
    gn_writer_bytes(w, a->ip, 4);
}

static void put_header(struct gn_writer *w, unsigned op, uint32_t lifetime_s, const struct gn_addr *client)
{
    gn_writer_u8(w, VERSION);
    gn_writer_u8(w, (uint8_t)op);
    gn_writer_u16(w, 0);
    gn_writer_u32(w, lifetime_s);
    put_ip(w, client);
}

void gn_pcp_write_map(uint8_t out[GN_PCP_MAP], const struct gn_pcp_map *map)
{
    struct gn_addr external = map->external;
    struct gn_writer w;
    if (external.family == GN_ADDR_NONE)
        external.family = map->client.family;
    gn_writer_init(&w, out, GN_PCP_MAP);
    put_header(&w, OP_MAP, map->lifetime_s, &map->client);
    gn_writer_bytes(&w, map->nonce, GN_PCP_NONCE);
    gn_writer_u8(&w, UDP);
    gn_writer_zeros(&w, 3);
    gn_writer_u16(&w, map->client.port);
    gn_writer_u16(&w, external.port);
    put_ip(&w, &external);
}

void gn_pcp_write_announce(uint8_t out[GN_PCP_HEADER], const struct gn_addr *client)
{
    struct gn_writer w;
    gn_writer_init(&w, out, GN_PCP_HEADER);
    put_header(&w, OP_ANNOUNCE, 0, client);
}

enum gn_err gn_pcp_read(struct gn_pcp_answer *out, const uint8_t *data, size_t len)
{
    struct gn_reader r;
    uint8_t wire[GN_ADDR_WIRE_MAX];
    *out = (struct gn_pcp_answer){0};
    if (len < 4 || !(data[1] & IS_ANSWER))
        return GN_E_MALFORMED;
    if (data[0] != VERSION || data[3] == UNSUPP_VERSION)
        return GN_E_VERSION;
    unsigned op = data[1] & 0x7fU;
    if (len > GN_PCP_MAX || len % 4 != 0 || op > OP_MAP || len < (op == OP_MAP ? GN_PCP_MAP : GN_PCP_HEADER))
        return GN_E_MALFORMED;
    out->result = data[3];
    out->lifetime_s = gn_load_u32(data + 4);
    out->epoch_s = gn_load_u32(data + 8);
    if (op == OP_ANNOUNCE)
        return GN_OK;
    gn_reader_init(&r, gn_slice_of(data + GN_PCP_HEADER, GN_PCP_MAP - GN_PCP_HEADER));
    gn_reader_copy(&r, out->nonce, GN_PCP_NONCE);
    unsigned protocol = gn_reader_u8(&r);
    (void)gn_reader_take(&r, 3);
    out->client_port = gn_reader_u16(&r);
    uint16_t port = gn_reader_u16(&r);
    gn_reader_copy(&r, wire, 16);
    gn_store_u16(wire + 16, port);
    return protocol == UDP ? gn_addr_from_wire(&out->external, wire, sizeof wire) : GN_E_MALFORMED;
}
