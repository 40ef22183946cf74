/* sim/testbed/testbed_mail.c - queues events within and between shards, and defers hook calls to the end of a window.
 */
#include <string.h>

#include "base/array.h"
#include "base/check.h"
#include "base/prefetch.h"
#include "sim/testbed/testbed_state.h"

/* ---- Events ---- */

void gn_testbed_drop_packet(struct gn_shard *l, uint32_t handle)
{
    gn_book_handle contact = gn_packets_get(&l->packets, handle)->contact;

    if (gn_packets_drop(&l->packets, handle)) {
        gn_book_drop(&l->book, contact);
    }
}

/* The header of a message to another shard. A copy of the packet follows it. */
struct letter {
    struct gn_event event;
    struct gn_contact sender;
    uint32_t bytes; /* Total size including the packet, rounded up to a multiple of 8. */
};

static size_t letter_bytes(const struct gn_packet *p)
{
    return (sizeof(struct letter) + sizeof *p + p->body_len + 7U) & ~(size_t)7U;
}

static struct letter *new_letter(struct gn_shard *l, struct gn_shard_mail *mail, size_t bytes)
{
    if (GN_ARRAY_RESERVE(&l->meter.alloc, &mail->bytes, &mail->cap, mail->len + bytes, bytes, SIZE_MAX)) {
        gn_testbed_fail(l, GN_E_NO_MEMORY);
        return NULL;
    }
    struct letter *letter = (struct letter *)(void *)(mail->bytes + mail->len);
    mail->len += bytes;
    return letter;
}

static void post_letter(struct gn_shard *l, const struct gn_shard *to, const struct gn_event *e)
{
    uint32_t handle = e->ref & GN_TESTBED_REF_MASK;
    const struct gn_packet *p = gn_packets_get(&l->packets, handle);
    GN_CHECK_SLOW(e->at >= l->now + GN_TESTBED_WINDOW);
    size_t bytes = letter_bytes(p);
    struct letter *letter = new_letter(l, &l->mail[to->number][l->testbed->round & 1U], bytes);

    if (letter) {
        *letter = (struct letter){.event = *e, .sender = *gn_book_get(&l->book, p->contact), .bytes = (uint32_t)bytes};
        memcpy(letter + 1, p, sizeof *p + p->body_len);
        l->mail_at = gn_time_min(l->mail_at, e->at);
    }
    gn_testbed_drop_packet(l, handle);
}

void gn_testbed_send_event(struct gn_shard *l, const struct gn_event *e)
{
    const struct gn_shard *to = gn_testbed_shard(l->testbed, e->to);

    if (to != l) {
        post_letter(l, to, e);
        return;
    }
    enum gn_err err = gn_wheel_push(&l->wheel, e);
    if (err != GN_OK) {
        gn_testbed_fail(l, err);
    }
}

void gn_testbed_queue(struct gn_shard *l, gn_time_us at, uint32_t to, struct gn_testbed_node *from, uint32_t ref)
{
    struct gn_event e = {
        .at = at, .to = to, .from = gn_testbed_place(l->testbed, from), .seq = from->seq++, .ref = ref};

    gn_testbed_send_event(l, &e);
}

static enum gn_err open_letter(struct gn_shard *l, const struct letter *letter)
{
    const struct gn_packet *sent = (const struct gn_packet *)(const void *)(letter + 1);
    struct gn_event e = letter->event;
    struct gn_packet *p;
    uint32_t handle;
    gn_book_handle sender;

    /* An event from another thread must lie in the future. Otherwise the threads ran for longer than the minimum
     * packet delay without synchronizing. */
    GN_CHECK(e.at > l->now);
    enum gn_err err = gn_packets_take(&l->packets, &handle, &p, sent->body_len);
    if (err != GN_OK) {
        return err;
    }
    memcpy(p, sent, sizeof *sent + sent->body_len);
    p->refs = 1;
    err = gn_book_take(&l->book, &sender, &letter->sender);
    p->contact = sender;
    e.ref = (e.ref & ~GN_TESTBED_REF_MASK) | handle;
    return err == GN_OK ? gn_wheel_push(&l->wheel, &e) : err;
}

/* Prefetches the messages from another thread's nodes, and the address book entries of their senders, in one batch. */
static void prefetch_mail(const struct gn_shard *l, const struct gn_shard_mail *mail)
{
    gn_prefetch(mail->bytes, mail->len);
    for (size_t at = 0; at < mail->len;) {
        const struct letter *letter = (const struct letter *)(const void *)(mail->bytes + at);
        gn_book_expect(&l->book, &letter->sender, 1);
        at += letter->bytes;
    }
}

void gn_testbed_read_mail(struct gn_shard *l)
{
    const struct gn_testbed *w = l->testbed;
    enum gn_err err = GN_OK;

    for (unsigned i = 0; i < w->shards_len; i++) {
        const struct gn_shard_mail *mail = &w->shards[i]->mail[l->number][(w->round + 1U) & 1U];
        size_t at = 0;
        prefetch_mail(l, mail);
        while (err == GN_OK && at < mail->len) {
            const struct letter *letter = (const struct letter *)(const void *)(mail->bytes + at);
            err = open_letter(l, letter);
            at += letter->bytes;
        }
    }
    gn_testbed_fail(l, err);
}

void gn_testbed_empty_mail(struct gn_shard *l)
{
    const struct gn_testbed *w = l->testbed;

    for (unsigned i = 0; i < w->shards_len; i++) {
        l->mail[i][w->round & 1U].len = 0;
    }
    l->mail_at = GN_TIME_NEVER;
}

/* ---- Deferred hook calls ---- */

static void queue_report(struct gn_shard *l, const struct gn_shard_report *report)
{
    if (GN_ARRAY_RESERVE(&l->meter.alloc, &l->reports, &l->reports_cap, l->reports_len + 1U, 16U, SIZE_MAX)) {
        gn_testbed_fail(l, GN_E_NO_MEMORY);
        return;
    }
    l->reports[l->reports_len++] = *report;
}

void gn_testbed_report_packet(struct gn_shard *l, uint32_t place, const struct gn_testbed_packet *packet)
{
    const struct gn_testbed_hooks *hooks = &l->testbed->hooks;

    if (l->runs && l->testbed->shards_len > 1U) {
        queue_report(l, &(struct gn_shard_report){.at = l->now, .place = place, .is_packet = true, .packet = *packet});
    } else {
        hooks->packet(hooks->ctx, packet);
    }
}

void gn_testbed_report_op(struct gn_shard *l, uint32_t place, const struct gn_effect *fx)
{
    const struct gn_testbed_hooks *hooks = &l->testbed->hooks;

    if (hooks->op && l->runs) {
        gn_testbed_fail(l, gn_outbox_push(l->ops, fx));
        queue_report(l, &(struct gn_shard_report){.at = l->now, .place = place});
    } else if (hooks->op) {
        hooks->op(hooks->ctx, place, &fx->u.op);
    }
}
