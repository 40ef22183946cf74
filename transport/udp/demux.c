#include "transport/udp/demux.h"

#include "base/slice.h"

#define STUN_HEADER 20U
#define STUN_COOKIE UINT32_C(0x2112A442)
/* Minimum size of a QUIC short-header packet: one header byte, an 8-byte connection id, and the bytes that header
 * protection needs. */
#define QUIC_SHORT_MIN 21U
/* Minimum size of a QUIC long-header packet: one header byte, the version and two empty connection ids. */
#define QUIC_LONG_MIN 7U
#define SEALED_MIN 16U /* Minimum size of an encrypted query or reply, which is the size of its authentication tag. */
#define RELAYED 0x08U
/* Minimum size of a relayed packet: a relay header followed by the shortest QUIC packet. */
#define RELAYED_MIN (9U + QUIC_LONG_MIN)
#define PROBE 0x09U
#define PROBE_LEN 27U

static enum gn_demux_reason check_stun(const uint8_t *data, size_t len)
{
    if (len < STUN_HEADER || gn_load_u32(data + 4) != STUN_COOKIE) {
        return GN_DEMUX_BAD_STUN;
    }
    /* The length must be a multiple of 4 and match the datagram (RFC 8489 section 5). */
    const size_t body = gn_load_u16(data + 2);

    return body % 4 == 0 && body == len - STUN_HEADER ? GN_DEMUX_ACCEPTED : GN_DEMUX_BAD_STUN;
}

static enum gn_demux_reason check_quic(const uint8_t *data, size_t len)
{
    const bool is_long = (data[0] & 0x80U) != 0;
    const bool fixed = (data[0] & 0x40U) != 0;

    if (!is_long) {
        return len >= QUIC_SHORT_MIN ? GN_DEMUX_ACCEPTED : GN_DEMUX_SHORT;
    }
    if (len < QUIC_LONG_MIN) {
        return GN_DEMUX_SHORT;
    }
    if (!fixed && gn_load_u32(data + 1) == 1) { /* Only QUIC version 1 requires the fixed bit (RFC 8999 section 5.1). */
        return GN_DEMUX_FIXED_BIT;
    }
    return GN_DEMUX_ACCEPTED;
}

enum gn_demux_kind gn_demux_classify(enum gn_demux_reason *reason, const uint8_t *data, size_t len)
{
    enum gn_demux_kind kind = GN_DEMUX_DROP;
    enum gn_demux_reason why;

    if (len == 0) {
        why = GN_DEMUX_EMPTY;
    } else if (data[0] < 0x04) {
        kind = GN_DEMUX_STUN;
        why = check_stun(data, len);
    } else if (data[0] < 0x08) {
        kind = GN_DEMUX_SEALED;
        why = len >= SEALED_MIN ? GN_DEMUX_ACCEPTED : GN_DEMUX_SHORT;
    } else if (data[0] == RELAYED) {
        kind = GN_DEMUX_RELAYED;
        why = len >= RELAYED_MIN ? GN_DEMUX_ACCEPTED : GN_DEMUX_SHORT;
    } else if (data[0] == PROBE) {
        kind = GN_DEMUX_PROBE;
        why = len == PROBE_LEN ? GN_DEMUX_ACCEPTED : GN_DEMUX_SHORT;
    } else if (data[0] < 0x40) {
        why = GN_DEMUX_UNKNOWN;
    } else {
        kind = GN_DEMUX_QUIC;
        why = check_quic(data, len);
    }
    if (reason) {
        *reason = why;
    }
    return why == GN_DEMUX_ACCEPTED ? kind : GN_DEMUX_DROP;
}

enum gn_demux_kind gn_demux_count(struct gn_demux_counters *counters, const uint8_t *data, size_t len)
{
    enum gn_demux_reason why;
    const enum gn_demux_kind kind = gn_demux_classify(&why, data, len);

    counters->kinds[kind]++;
    counters->reasons[why]++;
    return kind;
}
