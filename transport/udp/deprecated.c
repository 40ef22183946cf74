/* transport/udp/deprecated.c - released functions that the product no longer calls. */
#include "transport/udp/demux.h"
#include "transport/udp/os_udp.h"

const char *gn_demux_reason_name(enum gn_demux_reason reason)
{
    static const char *const names[GN_DEMUX_REASONS] = {
        [GN_DEMUX_ACCEPTED] = "accepted", [GN_DEMUX_EMPTY] = "empty",         [GN_DEMUX_BAD_STUN] = "bad_stun",
        [GN_DEMUX_SHORT] = "short",       [GN_DEMUX_FIXED_BIT] = "fixed_bit", [GN_DEMUX_UNKNOWN] = "unknown",
    };

    return (unsigned)reason < GN_DEMUX_REASONS ? names[reason] : "unknown";
}

void gn_os_udp_send_now(const struct gn_os_udp *s, const struct gn_addr *to, uint8_t ttl, const uint8_t *data,
                        size_t len)
{
    gn_os_udp_send_now_from(s, to, NULL, ttl, data, len);
}
