#include "transport/quic/qmtu.h"

#include "base/delay.h"

/* Minimum and maximum delay before a new MTU search, after a search has ended below the maximum size. The delay
 * doubles each time. */
#define PAUSE_MIN GN_SECONDS(5)
#define PAUSE_MAX GN_SECONDS(120)
#define FRAME_SLACK 8U /* A packet counts as full if it is at most this many bytes shorter than its buffer. */

/* Returns the largest common size that is less than `failed` and greater than the current size, or 0. */
static size_t next_candidate(const struct gn_qmtu *m, size_t failed)
{
    /* Common IP MTUs, minus 48 bytes for the IPv6 and UDP headers. They are those of PPPoE, L2TP, WireGuard, other
     * tunnels, and the IPv6 minimum. */
    static const size_t sizes[] = {1492 - 48, 1454 - 48, 1420 - 48, 1380 - 48, 1280 - 48};

    for (size_t i = 0; i < sizeof sizes / sizeof sizes[0]; i++) {
        if (sizes[i] < failed && sizes[i] > m->size + FRAME_SLACK) {
            return sizes[i];
        }
    }
    return 0;
}

static void start_search(struct gn_qmtu *m, gn_time_us at)
{
    m->candidate = m->size + FRAME_SLACK < m->max ? m->max : 0;
    m->probe.len = 0;
    m->probe_at = at;
}

static void end_search(struct gn_qmtu *m, gn_time_us now)
{
    start_search(m, gn_time_add(now, gn_delay_doubled(PAUSE_MIN, m->pauses++, PAUSE_MAX)));
}

void gn_qmtu_init(struct gn_qmtu *m, size_t size, size_t max)
{
    *m = (struct gn_qmtu){.size = size, .max = max};
    start_search(m, 0);
}

size_t gn_qmtu_probe_due(const struct gn_qmtu *m, gn_time_us now)
{
    return m->probe.len == 0 && now >= m->probe_at ? m->candidate : 0;
}

bool gn_qmtu_wants(const struct gn_qmtu *m, size_t len)
{
    return len > m->size || (len > GN_QMTU_MIN && m->watched.len == 0);
}

void gn_qmtu_sent(struct gn_qmtu *m, const struct gn_qmtu_packet *packet)
{
    *(packet->len > m->size ? &m->probe : &m->watched) = *packet;
}

void gn_qmtu_retransmitted(struct gn_qmtu *m, gn_time_us pto, gn_time_us now)
{
    if (m->probe.len == 0) {
        /* Delay the next MTU probe. More retransmissions may be queued, and a probe that carries retransmitted data
         * proves nothing. */
        m->probe_at = gn_time_max(m->probe_at, gn_time_add(now, gn_time_min(pto / 8, GN_MS(10))));
        return;
    }
    m->probe.len = 0;
    m->probe_at = gn_time_add(now, pto);
    m->candidate = next_candidate(m, m->candidate);
    if (m->candidate == 0) {
        end_search(m, now);
    }
}

void gn_qmtu_acked(struct gn_qmtu *m, int64_t stream, uint64_t offset, gn_time_us now)
{
    if (m->watched.len > 0 && m->watched.stream == stream) {
        m->watched.since = now;
        m->watched.len = offset >= m->watched.end ? 0 : m->watched.len;
    }
    if (m->probe.len > 0 && m->probe.stream == stream && offset >= m->probe.end) {
        /* Flow control can make a probe smaller than intended. In that case, the intended size is probed again. */
        m->size = m->probe.len;
        m->probe.len = 0;
        if (m->size + FRAME_SLACK >= m->candidate) {
            end_search(m, now);
        }
    }
}

void gn_qmtu_forget(struct gn_qmtu *m, int64_t stream)
{
    if (m->watched.stream == stream) {
        m->watched.len = 0;
    }
    if (m->probe.stream == stream) {
        m->probe.len = 0;
    }
}

bool gn_qmtu_check(struct gn_qmtu *m, gn_time_us pto, gn_time_us now)
{
    /* Wait for 2.5 probe timeouts (PTOs). QUIC retransmits after 1 and 3 PTOs of silence, so its second
     * retransmission then uses small packets. */
    if (m->watched.len == 0 || gn_time_sub(now, m->watched.since) < pto * 5 / 2) {
        return false;
    }
    gn_qmtu_init(m, GN_QMTU_MIN, m->max);
    return true;
}
