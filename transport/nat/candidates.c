/* transport/nat/candidates.c - encodes, decodes and selects a node's candidate addresses. */
#include "transport/nat/candidates.h"

#include <string.h>

#include "base/check.h"

#define VERSION 1U

#define PREDICTED 8 /* Number of ports to predict for a NAT that assigns ports sequentially. */
/* Largest difference between consecutive NAT ports that is still treated as sequential port assignment. */
#define STEP_MAX 16

enum kind { ADDRESS = 1, RELAY = 2, SEEN = 3, SEARCH = 4 };

static void put_addrs(struct gn_writer *to, enum kind kind, const struct gn_addr *addrs, size_t addrs_len)
{
    uint8_t addr[GN_ADDR_WIRE_MAX];

    for (size_t i = 0; i < addrs_len; i++) {
        const size_t len = gn_addr_to_wire(addr, &addrs[i]);

        gn_writer_u8(to, (uint8_t)kind);
        gn_writer_u8(to, (uint8_t)len);
        gn_writer_bytes(to, addr, len);
    }
}

size_t gn_nat_candidates_encode(uint8_t out[GN_NAT_CANDIDATES_BYTES_MAX], const struct gn_nat_candidates *w)
{
    struct gn_writer to;
    uint8_t addr[GN_ADDR_WIRE_MAX];

    gn_writer_init(&to, out, GN_NAT_CANDIDATES_BYTES_MAX);
    gn_writer_u8(&to, VERSION);
    put_addrs(&to, ADDRESS, w->addrs, w->addrs_len);
    put_addrs(&to, SEEN, w->seen, w->seen_len);
    if (w->search) {
        gn_writer_u8(&to, SEARCH);
        gn_writer_u8(&to, w->turn > 0);
        gn_writer_bytes(&to, &w->turn, w->turn > 0);
    }
    for (size_t i = 0; i < w->relays_len; i++) {
        const size_t len = gn_addr_to_wire(addr, &w->relays[i].addr);

        gn_writer_u8(&to, RELAY);
        gn_writer_u8(&to, (uint8_t)(sizeof w->relays[i].id.b + len));
        gn_writer_bytes(&to, w->relays[i].id.b, sizeof w->relays[i].id.b);
        gn_writer_bytes(&to, addr, len);
    }
    GN_CHECK(!to.overflow);
    return to.len;
}

static enum gn_err parse_candidate(struct gn_nat_candidates *out, unsigned kind, struct gn_slice body)
{
    struct gn_contact c = {.addr = {.family = GN_ADDR_NONE}};

    if (kind == SEARCH) {
        out->search = true;
        out->turn = body.len > 0 ? body.data[0] : 0;
    }
    if (kind != ADDRESS && kind != RELAY && kind != SEEN) {
        return GN_OK;
    }
    if (kind == RELAY) {
        if (body.len < sizeof c.id.b) {
            return GN_E_MALFORMED;
        }
        memcpy(c.id.b, body.data, sizeof c.id.b);
        body = gn_slice_of(body.data + sizeof c.id.b, body.len - sizeof c.id.b);
    }
    if (gn_addr_from_wire(&c.addr, body.data, body.len)) {
        return GN_E_MALFORMED;
    }
    if (!gn_addr_is_usable(&c.addr)) {
        return GN_OK;
    }
    if (kind == ADDRESS && out->addrs_len < GN_NAT_CANDIDATES_ADDRS_MAX) {
        out->addrs[out->addrs_len++] = c.addr;
    } else if (kind == RELAY && out->relays_len < GN_NAT_CANDIDATES_RELAYS_MAX) {
        out->relays[out->relays_len++] = c;
    } else if (kind == SEEN && out->seen_len < GN_NAT_CANDIDATES_SEEN_MAX) {
        out->seen[out->seen_len++] = c.addr;
    }
    return GN_OK;
}

/* Fills `out` with the ports at which relays see the node over public IPv4, and returns their number. */
static size_t list_seen_ports(uint16_t out[GN_NAT_CANDIDATES_SEEN_MAX], const struct gn_nat_candidates *w)
{
    size_t len = 0;

    for (size_t i = 0; i < w->seen_len; i++) {
        if (w->seen[i].family == GN_ADDR_V4 && !gn_addr_is_private(&w->seen[i])) {
            out[len++] = w->seen[i].port;
        }
    }
    return len;
}

enum gn_nat_candidates_port gn_nat_candidates_port(const struct gn_nat_candidates *w, int *step)
{
    uint16_t ports[GN_NAT_CANDIDATES_SEEN_MAX];
    const size_t len = list_seen_ports(ports, w);

    *step = 0;
    for (size_t i = 1; i < len; i++) {
        const int grown = (int)ports[i] - (int)ports[i - 1];

        if (grown != 0) {
            *step = grown > 0 && grown <= STEP_MAX ? grown : 0;
            return GN_NAT_CANDIDATES_PORT_CHANGES;
        }
    }
    return len > 1 ? GN_NAT_CANDIDATES_PORT_KEPT : GN_NAT_CANDIDATES_PORT_UNKNOWN;
}

enum gn_nat_candidates_variation gn_nat_candidates_variation(const struct gn_nat_candidates *w)
{
    uint16_t ports[GN_NAT_CANDIDATES_SEEN_MAX];
    int step = 0;
    const enum gn_nat_candidates_port port = gn_nat_candidates_port(w, &step);

    if (port != GN_NAT_CANDIDATES_PORT_UNKNOWN) {
        return port == GN_NAT_CANDIDATES_PORT_KEPT ? GN_NAT_CANDIDATES_STABLE : GN_NAT_CANDIDATES_VARIES;
    }
    if (list_seen_ports(ports, w) == 0) {
        return GN_NAT_CANDIDATES_UNSEEN;
    }
    for (size_t i = 0; i < w->addrs_len; i++) {
        if (w->addrs[i].port == ports[0]) {
            return GN_NAT_CANDIDATES_STABLE;
        }
    }
    return GN_NAT_CANDIDATES_MAY_VARY;
}

size_t gn_nat_candidates_targets(struct gn_addr *out, size_t cap, const struct gn_nat_candidates *peer,
                                 const struct gn_addr *seen, const struct gn_addr *own)
{
    const bool in_one_lan = gn_addr_same_ip(own, seen);
    size_t len = 0;
    int step = 0;

    if (cap > 0) {
        out[len++] = *seen;
    }
    for (size_t i = 0; i < peer->addrs_len && len < cap; i++) {
        const struct gn_addr *a = &peer->addrs[i];

        if (gn_addr_is_private(a) ? in_one_lan : gn_addr_same_ip(a, seen)) {
            out[len++] = *a;
        }
    }
    if (gn_nat_candidates_port(peer, &step) != GN_NAT_CANDIDATES_PORT_CHANGES || step == 0) {
        return len;
    }
    uint16_t ports[GN_NAT_CANDIDATES_SEEN_MAX];
    const size_t ports_len = list_seen_ports(ports, peer);

    for (int i = 1; ports_len > 0 && i <= PREDICTED && len < cap; i++) {
        out[len] = *seen;
        out[len++].port = (uint16_t)(ports[ports_len - 1] + step * i);
    }
    return len;
}

struct gn_addr gn_nat_candidates_outside(const struct gn_nat_candidates *peer, const struct gn_addr *seen,
                                         const struct gn_addr *relay)
{
    struct gn_addr addr = *relay;

    if (!gn_addr_is_private(seen) && !gn_addr_same_ip(seen, relay)) {
        return *seen;
    }
    for (size_t i = peer->seen_len; i-- > 0;) {
        if (peer->seen[i].family == GN_ADDR_V4 && !gn_addr_is_private(&peer->seen[i]) &&
            !gn_addr_eq(&peer->seen[i], seen)) {
            return peer->seen[i];
        }
    }
    addr.port = seen->port;
    return gn_addr_is_private(relay) ? *seen : addr;
}

static const struct gn_addr *find_other_family(const struct gn_addr *addrs, size_t len, uint8_t family)
{
    for (size_t i = 0; i < len; i++) {
        if (addrs[i].family != family && !gn_addr_is_private(&addrs[i])) {
            return &addrs[i];
        }
    }
    return NULL;
}

const struct gn_addr *gn_nat_candidates_other_family(const struct gn_nat_candidates *peer, const struct gn_addr *seen)
{
    const struct gn_addr *addr = find_other_family(peer->seen, peer->seen_len, seen->family);

    return addr ? addr : find_other_family(peer->addrs, peer->addrs_len, seen->family);
}

enum gn_err gn_nat_candidates_decode(struct gn_nat_candidates *out, struct gn_slice bytes)
{
    struct gn_reader r;

    memset(out, 0, sizeof *out);
    gn_reader_init(&r, bytes);
    const uint8_t version = gn_reader_u8(&r);

    if (r.failed) {
        return GN_E_MALFORMED;
    }
    if (version != VERSION) {
        return GN_E_VERSION;
    }
    while (gn_reader_left(&r) > 0) {
        const unsigned kind = gn_reader_u8(&r);
        const struct gn_slice body = gn_reader_take(&r, gn_reader_u8(&r));

        if (r.failed || parse_candidate(out, kind, body)) {
            memset(out, 0, sizeof *out);
            return GN_E_MALFORMED;
        }
    }
    return GN_OK;
}
