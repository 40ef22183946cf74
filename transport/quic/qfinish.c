#include "transport/quic/qfinish.h"

#include <string.h>

#include "base/utf8.h"
#include "transport/quic/qpath.h"
#include "transport/quic/qstream.h"

/* ngtcp2 delays an acknowledgement for an eighth of a round trip, but at most for this long. CONNECTION_CLOSE carries
 * no acknowledgement, so an earlier close would make the peer believe that its last data was lost. */
#define ACK_DELAY_MAX GN_MS(25)

bool gn_qfinish_begin(struct gn_qengine_link *link, uint64_t app_error, const char *reason, gn_time_us deadline)
{
    const gn_time_us now = link->q->now;
    ngtcp2_conn_info info;

    if (link->finish) {
        link->finish->deadline = gn_time_min(link->finish->deadline, deadline);
        return true;
    }
    link->finish = gn_alloc_zeroed(link->q->alloc, 1, sizeof *link->finish);
    if (!link->finish) {
        return false;
    }
    ngtcp2_conn_get_conn_info(link->conn, &info);
    *link->finish = (struct gn_qengine_finish){
        .app_error = app_error,
        .not_before = now + gn_time_min(info.smoothed_rtt / NGTCP2_MICROSECONDS / 4U, ACK_DELAY_MAX) + 1U,
        .advanced_at = now,
        .deadline = deadline,
        .unacked = link->unacked,
    };
    memcpy(link->finish->reason, reason, gn_utf8_cut((const uint8_t *)reason, strlen(reason), GN_QENGINE_REASON_MAX));
    return true;
}

static gn_time_us give_up_at(const struct gn_qengine_link *link)
{
    return gn_time_min(link->finish->deadline, link->finish->advanced_at + link->q->config.idle_timeout);
}

gn_time_us gn_qfinish_deadline(const struct gn_qengine_link *link)
{
    if (!link->finish) {
        return GN_TIME_NEVER;
    }
    return link->q->now < link->finish->not_before ? gn_time_min(link->finish->not_before, give_up_at(link))
                                                   : give_up_at(link);
}

static bool has_finished_stream(const struct gn_qengine_link *link, bool (*matches)(const struct gn_qstream *s))
{
    uint32_t cursor = 0;
    void *value = NULL;

    while (gn_map_next(&link->streams, &cursor, NULL, &value)) {
        const struct gn_qstream *s = *(struct gn_qstream **)value;

        if (s->fin_wanted && !s->out_over && !s->forgotten && matches(s)) {
            return true;
        }
    }
    return false;
}

static bool owes_data(const struct gn_qstream *s)
{
    return !s->fin_sent || s->acked < s->queued;
}

static bool awaits_acknowledgement(const struct gn_qstream *s)
{
    return !gn_qstream_is_delivered(s);
}

bool gn_qfinish_owes_data(const struct gn_qengine_link *link)
{
    return has_finished_stream(link, owes_data);
}

/* ngtcp2 does not report the acknowledgement of a FIN that it has merged with retransmitted data. A connection that has
 * nothing to send and nothing in flight has received it too. */
static bool has_delivered_everything(const struct gn_qengine_link *link)
{
    const bool is_quiet = !gn_list_is_linked(&link->ready_node) && gn_qpath_in_flight(link) == 0;

    return !has_finished_stream(link, is_quiet ? owes_data : awaits_acknowledgement);
}

bool gn_qfinish_is_due(struct gn_qengine_link *link, enum gn_err *err)
{
    struct gn_qengine_finish *f = link->finish;
    const gn_time_us now = link->q->now;

    if (link->unacked < f->unacked) {
        f->unacked = link->unacked;
        f->advanced_at = now;
    }
    const bool is_late = now >= give_up_at(link);
    const bool has_packets = gn_list_is_linked(&link->ready_node) || link->datagrams_out.len > 0;

    if (!is_late && (has_packets || now < f->not_before)) {
        return false;
    }
    const bool is_delivered = has_delivered_everything(link);

    *err = is_delivered ? GN_E_CANCELLED : GN_E_TIMEOUT;
    return is_delivered || is_late;
}
