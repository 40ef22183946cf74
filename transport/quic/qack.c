#include "transport/quic/qack.h"

/* A transfer is steady after IN_ORDER_MIN packets and ROUND_TRIPS_MIN further round trips, which outlast the sender's
 * startup phase. */
#define IN_ORDER_MIN 1024U
#define ROUND_TRIPS_MIN 8U
#define PACKETS_MAX 10U
#define INTERVAL GN_MS(1)
/* A timer can double the interval, which is then an eighth of this round trip. ngtcp2 allows itself the same delay. */
#define RTT_MIN (16U * INTERVAL)

void gn_qack_received(struct gn_qack *a, bool is_in_order, bool is_bulk, gn_time_us now)
{
    a->in_order = is_in_order ? a->in_order + 1U : 0;
    a->long_run_at = a->in_order <= IN_ORDER_MIN ? now : a->long_run_at;
    a->bulk += is_bulk;
    a->is_urgent = a->is_urgent || !is_bulk;
}

void gn_qack_sent(struct gn_qack *a, gn_time_us now)
{
    a->bulk = 0;
    a->is_urgent = false;
    a->sent_at = now;
}

gn_time_us gn_qack_due(const struct gn_qack *a, gn_time_us min_rtt)
{
    const bool is_steady = min_rtt >= RTT_MIN && a->sent_at > a->long_run_at + ROUND_TRIPS_MIN * min_rtt;

    return is_steady && !a->is_urgent && a->bulk > 0 && a->bulk < PACKETS_MAX ? a->sent_at + INTERVAL : 0;
}
