#include "transport/quic/qtimer.h"

#include "transport/quic/qfinish.h"

void gn_qtimer_set(struct gn_qengine_link *link, gn_time_us deadline)
{
    if (link->timed && link->deadline == deadline) {
        return;
    }
    link->deadline = deadline;
    if (link->timed) {
        gn_heap_rekey(&link->q->timers, &link->timer);
    } else {
        gn_heap_insert(&link->q->timers, &link->timer);
        link->timed = true;
    }
}

void gn_qtimer_stop(struct gn_qengine_link *link)
{
    if (link->timed) {
        gn_heap_remove(&link->q->timers, &link->timer);
        link->timed = false;
    }
}

void gn_qtimer_rearm(struct gn_qengine_link *link)
{
    const ngtcp2_tstamp expiry = ngtcp2_conn_get_expiry(link->conn);
    /* Round up, so that ngtcp2's timer has always expired when the deadline is reached. */
    const gn_time_us due =
        expiry == UINT64_MAX ? GN_TIME_NEVER : gn_time_sub(expiry / NGTCP2_MICROSECONDS + 1, GN_QENGINE_EPOCH);
    gn_time_us deadline = link->held_until > 0 ? gn_time_min(due, link->held_until) : due;

    deadline = gn_time_min(deadline, gn_qfinish_deadline(link));
    if (link->paced_until > 0) {
        deadline = gn_time_min(deadline, link->paced_until);
    }
    if (deadline == GN_TIME_NEVER) {
        gn_qtimer_stop(link);
    } else {
        gn_qtimer_set(link, deadline);
    }
}

void gn_qtimer_hold(struct gn_qengine_link *link, gn_time_us until)
{
    link->held_until = link->held_until > 0 ? gn_time_min(link->held_until, until) : until;
    if (!link->timed || link->deadline > until) {
        gn_qtimer_set(link, until);
    }
}
