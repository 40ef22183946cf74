/* node/folders/index.c - carries batches of records between a folder's space and its worker. */
#include "node/folders/index.h"

#include <stdio.h>

#include "base/hex.h"
#include "base/os_clock.h"
#include "overlay/spaces/version.h"

#define WRITE_MAX 64U /* Maximum number of batches in one commit of the space. */
#define RETRY GN_SECONDS(2)
#define WANT_INTERVAL GN_SECONDS(1)

struct gn_folders_index {
    const struct gn_alloc *alloc;
    struct gn_attachment *space;
    struct gn_folders_worker *worker;
    struct gn_list queue; /* The first `writing` requests are being written. */
    size_t writing;
    gn_time_us retry_at, wrote_at;
    gn_time_us met_at;    /* End of the last sync that was reported to the worker. */
    gn_time_us wanted_at; /* When this module last requested a sync. */
    bool has_removal;     /* True if a batch has left the space since a sync was last reported to the worker. */
    bool loaded;
    char fault[GN_API_DETAIL_MAX];
};

static bool may_deliver(const struct gn_folders_index *x)
{
    return gn_folders_worker_has_room(x->worker) && !gn_attachment_awaits_majority(x->space);
}

static bool on_space_change(void *owner, const struct gn_api_kv_change *change)
{
    struct gn_folders_index *x = owner;
    struct gn_id key;
    size_t len = 0;
    if (gn_hex_decode(key.b, sizeof key.b, &len, (const char *)change->key.data, change->key.len) ||
        len != sizeof key.b)
        return true; /* Other keys are reserved for later versions. */
    if (!may_deliver(x))
        return false;
    struct gn_folders_message *m =
        gn_folders_message_new(x->alloc, change->deleted ? GN_FOLDERS_REMOVED : GN_FOLDERS_BATCH, change->value);
    if (!m)
        return false;
    m->key = key;
    m->author = change->writer;
    m->number = change->deleted ? gn_attachment_is_revoked(x->space, &change->writer)
                                : gn_kv_version_ms(change->version) / 1000U;
    x->has_removal |= change->deleted;
    gn_folders_worker_send(x->worker, m);
    return true;
}

struct gn_folders_index *gn_folders_index_new(const struct gn_alloc *alloc, struct gn_attachment *space,
                                              struct gn_folders_worker *worker)
{
    struct gn_folders_index *x = gn_alloc_zeroed(alloc, 1, sizeof *x);
    if (!x)
        return NULL;
    *x = (struct gn_folders_index){.alloc = alloc, .space = space, .worker = worker};
    gn_list_init(&x->queue);
    gn_attachment_follow(space, 0, on_space_change, x);
    return x;
}

void gn_folders_index_free(struct gn_folders_index *x)
{
    if (!x)
        return;
    gn_attachment_unfollow(x->space);
    gn_attachment_abandon_write(x->space);
    for (struct gn_folders_message *m; (m = gn_folders_message_pop(&x->queue));)
        gn_alloc_free(x->alloc, m);
    gn_alloc_free(x->alloc, x);
}

void gn_folders_index_queue(struct gn_folders_index *x, struct gn_folders_message *m)
{
    gn_list_push_back(&x->queue, &m->node);
}

static void on_written(void *owner, enum gn_err err, const char *detail)
{
    struct gn_folders_index *x = owner;
    x->wrote_at = gn_os_clock_now();
    x->retry_at = err ? x->wrote_at + RETRY : 0;
    (void)snprintf(x->fault, sizeof x->fault, "%s", !err || err == GN_E_FULL ? "" : detail ? detail : gn_err_text(err));
    for (; x->writing > 0; x->writing--)
        if (!err)
            gn_folders_worker_send(x->worker, gn_folders_message_pop(&x->queue));
}

static void write_queued(struct gn_folders_index *x)
{
    struct gn_api_kv_operation items[WRITE_MAX];
    char keys[WRITE_MAX][2U * GN_ID_BYTES + 1U];
    size_t len = 0;
    GN_LIST_FOR (n, &x->queue) {
        const struct gn_folders_message *m = GN_CONTAINER_OF(n, struct gn_folders_message, node);
        bool is_repeated = false; /* A commit may name a key only once. */
        gn_hex_encode(keys[len], sizeof keys[len], m->key.b, sizeof m->key.b);
        for (size_t i = 0; i < len; i++)
            is_repeated |= strcmp(keys[i], keys[len]) == 0;
        if (is_repeated)
            break;
        items[len] = (struct gn_api_kv_operation){.key = gn_slice_str(keys[len]),
                                                  .value = gn_slice_of(m->data, m->len),
                                                  .del = m->type == GN_FOLDERS_RETRACT};
        if (++len == WRITE_MAX)
            break;
    }
    GN_CHECK(x->writing == 0 && len > 0);
    x->writing = len;
    gn_attachment_write(x->space, items, len, on_written, x);
}

static bool send_signal(struct gn_folders_index *x, enum gn_folders_message_type type)
{
    struct gn_folders_message *m = gn_folders_message_new(x->alloc, type, gn_slice_str(""));
    if (m)
        gn_folders_worker_send(x->worker, m);
    return m != NULL;
}

/* Reports a sync that left the replicas equal. The sync must have begun after this node's last write, because the
 * engine concludes that a member holds all of its batches. */
static void report_sync(struct gn_folders_index *x)
{
    const struct gn_members *members = gn_attachment_members(x->space);
    gn_time_us latest = x->met_at;
    for (size_t i = 0; i < gn_members_len(members); i++) {
        const struct gn_member *m = gn_members_at(members, i);
        if (m->equal_at == m->schedule.synced_at && m->last.began_at >= x->wrote_at)
            latest = gn_time_max(latest, m->equal_at);
    }
    if (latest > x->met_at && send_signal(x, GN_FOLDERS_MET)) {
        x->met_at = latest;
        x->has_removal = false;
    }
}

bool gn_folders_index_awaits_sync(const struct gn_folders_index *x)
{
    return x->has_removal;
}

static void request_sync(struct gn_folders_index *x)
{
    struct gn_members *members = gn_attachment_members(x->space);
    if (gn_os_clock_now() < x->wanted_at + WANT_INTERVAL)
        return;
    x->wanted_at = gn_os_clock_now();
    for (size_t i = 0; i < gn_members_len(members); i++)
        if (!gn_members_at(members, i)->candidate && gn_members_at(members, i)->schedule.failures == 0)
            gn_members_want(members, &gn_members_at(members, i)->id, false);
}

void gn_folders_index_pump(struct gn_folders_index *x, const struct gn_attachment_view *view, bool needs_sync)
{
    if (may_deliver(x)) {
        gn_attachment_resume(x->space);
        if (!view->has_unread && !x->loaded)
            x->loaded = send_signal(x, GN_FOLDERS_LOADED);
        if (!view->has_unread && !view->is_checking && x->loaded && !gn_folders_index_is_busy(x)) {
            report_sync(x);
            if (x->has_removal || needs_sync)
                request_sync(x);
        }
    }
    if (gn_folders_index_is_busy(x) && x->writing == 0 && gn_os_clock_now() >= x->retry_at)
        write_queued(x);
}

bool gn_folders_index_is_busy(const struct gn_folders_index *x)
{
    return !gn_list_is_empty(&x->queue);
}

const char *gn_folders_index_fault(const struct gn_folders_index *x)
{
    return x->fault;
}
