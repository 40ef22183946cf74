/* transport/nat/relay/relay_wire.c - encodes and decodes the frames of the relay protocol. */
#include "transport/nat/relay/relay_wire.h"

#include <string.h>

#define FRAME_HEADER 2U
#define FLAG_SPARE 1U

size_t gn_relay_frame_write(uint8_t out[GN_RELAY_FRAME_MAX], const struct gn_relay_frame *f)
{
    struct gn_writer w;
    uint8_t addr[GN_ADDR_WIRE_MAX];

    gn_writer_init(&w, out, GN_RELAY_FRAME_MAX);
    gn_writer_u8(&w, f->type);
    gn_writer_u8(&w, 0);
    switch (f->type) {
    case GN_RELAY_RESERVE:
        if (f->is_spare) {
            gn_writer_u8(&w, FLAG_SPARE);
        }
        break;
    case GN_RELAY_ADDRESS:
        gn_writer_bytes(&w, addr, gn_addr_to_wire(addr, &f->addr));
        break;
    case GN_RELAY_RESERVED:
        gn_writer_u32(&w, f->seconds);
        gn_writer_u32(&w, f->rate);
        gn_writer_bytes(&w, addr, gn_addr_to_wire(addr, &f->addr));
        break;
    case GN_RELAY_CONNECT:
        gn_writer_bytes(&w, f->id.b, sizeof f->id.b);
        break;
    case GN_RELAY_CONNECTED:
    case GN_RELAY_INCOMING:
        gn_writer_u64(&w, f->token);
        if (f->type == GN_RELAY_INCOMING) {
            gn_writer_bytes(&w, f->id.b, sizeof f->id.b);
        }
        gn_writer_bytes(&w, addr, gn_addr_to_wire(addr, &f->addr));
        break;
    case GN_RELAY_ENDED:
        gn_writer_u64(&w, f->token);
        break;
    case GN_RELAY_LIMIT:
        gn_writer_u64(&w, f->token);
        gn_writer_u32(&w, f->rate);
        gn_writer_u32(&w, f->burst);
        break;
    case GN_RELAY_LIMITED:
        gn_writer_bytes(&w, f->id.b, sizeof f->id.b);
        gn_writer_u8(&w, f->reason);
        break;
    case GN_RELAY_REFUSED:
        gn_writer_u8(&w, f->reason);
        break;
    default:
        break;
    }
    out[1] = (uint8_t)(w.len - FRAME_HEADER);
    return w.len;
}

static enum gn_err read_addr(struct gn_reader *r, struct gn_addr *out)
{
    const size_t left = gn_reader_left(r), len = left >= GN_ADDR_WIRE_MAX ? GN_ADDR_WIRE_MAX : 6U;
    const struct gn_slice wire = gn_reader_take(r, len);

    return r->failed || gn_addr_from_wire(out, wire.data, wire.len) ? GN_E_MALFORMED : GN_OK;
}

/* Decodes one complete frame. Returns GN_E_NOT_FOUND if its type is unknown. */
static enum gn_err decode_relay_frame(struct gn_relay_frame *out, const uint8_t *bytes, size_t len)
{
    struct gn_reader r;
    enum gn_err err = GN_OK;

    memset(out, 0, sizeof *out);
    out->type = bytes[0];
    gn_reader_init(&r, gn_slice_of(bytes + FRAME_HEADER, len - FRAME_HEADER));
    switch (out->type) {
    case GN_RELAY_RESERVE:
        out->is_spare = gn_reader_left(&r) > 0 && (gn_reader_u8(&r) & FLAG_SPARE) != 0;
        break;
    case GN_RELAY_ADDRESS:
        err = read_addr(&r, &out->addr);
        break;
    case GN_RELAY_RESERVED:
        out->seconds = gn_reader_u32(&r);
        out->rate = gn_reader_u32(&r);
        err = read_addr(&r, &out->addr);
        break;
    case GN_RELAY_CONNECT:
        gn_reader_copy(&r, out->id.b, sizeof out->id.b);
        break;
    case GN_RELAY_CONNECTED:
    case GN_RELAY_INCOMING:
        out->token = gn_reader_u64(&r);
        if (out->type == GN_RELAY_INCOMING) {
            gn_reader_copy(&r, out->id.b, sizeof out->id.b);
        }
        err = read_addr(&r, &out->addr);
        break;
    case GN_RELAY_ENDED:
        out->token = gn_reader_u64(&r);
        break;
    case GN_RELAY_LIMIT:
        out->token = gn_reader_u64(&r);
        out->rate = gn_reader_u32(&r);
        out->burst = gn_reader_u32(&r);
        break;
    case GN_RELAY_LIMITED:
        gn_reader_copy(&r, out->id.b, sizeof out->id.b);
        out->reason = gn_reader_u8(&r);
        break;
    case GN_RELAY_REFUSED:
        out->reason = gn_reader_u8(&r);
        break;
    default:
        return GN_E_NOT_FOUND;
    }
    return r.failed ? GN_E_MALFORMED : err;
}

/* Buffers bytes from `data` until the reader holds `len` bytes. Returns true once it does. */
static bool collect_frame_bytes(struct gn_relay_reader *r, struct gn_slice *data, size_t len)
{
    size_t wanted = len > r->len ? len - r->len : 0;

    if (wanted > data->len) {
        wanted = data->len;
    }
    if (wanted > 0) {
        memcpy(r->bytes + r->len, data->data, wanted);
        r->len += wanted;
        *data = gn_slice_of(data->data + wanted, data->len - wanted);
    }
    return r->len >= len;
}

enum gn_err gn_relay_frame_read(struct gn_relay_reader *r, struct gn_relay_frame *out, struct gn_slice *data)
{
    while (collect_frame_bytes(r, data, FRAME_HEADER) && collect_frame_bytes(r, data, FRAME_HEADER + r->bytes[1])) {
        const enum gn_err err = decode_relay_frame(out, r->bytes, r->len);

        r->len = 0;
        if (err != GN_E_NOT_FOUND) {
            return err;
        }
    }
    return GN_E_NOT_FOUND;
}

const char *gn_relay_reason_text(unsigned reason)
{
    switch (reason) {
    case GN_RELAY_NO_RELAY:
        return "that node does not act as a relay";
    case GN_RELAY_FULL:
        return "the relay is full";
    case GN_RELAY_UNKNOWN:
        return "the peer is not registered at this relay";
    case GN_RELAY_BUSY:
        return "the relay has reached its limit on relayed connections";
    case GN_RELAY_MONTH:
        return "the relay has used up its monthly allowance (relay-month)";
    case GN_RELAY_RATE:
        return "the relay slows traffic to stay within its rate limit (relay-rate)";
    case GN_RELAY_CIRCUIT_RATE:
        return "the relay slows each connection, because the network has no key";
    default:
        return "the relay refused the request";
    }
}
