/* node/folders/backlog.c - starts downloads in a shuffled order, within a window that follows their delay. */
#include "node/folders/backlog.h"

#include "base/check.h"
#include "base/hash.h"
#include "base/list.h"

#define STARTED_MIN 2U /* The second download keeps the author busy while the next one looks for a source. */
#define WINDOW_MIN (UINT64_C(512) * 1024U)
#define RUN_BYTES (UINT64_C(256) * 1024U) /* Consecutive small files stay together, which saves seeks. */
/* A delivery is prompt if it needs at most this time and these round trips. */
#define PROMPT GN_MS(500)
#define PROMPT_ROUND_TRIPS 8U

static bool starts_before(const struct gn_heap_node *a, const struct gn_heap_node *b)
{
    static_assert(offsetof(struct gn_folder_backlog_entry, node) == 0, "an entry starts with its node");
    return ((const struct gn_folder_backlog_entry *)a)->order < ((const struct gn_folder_backlog_entry *)b)->order;
}

void gn_folder_backlog_init(struct gn_folder_backlog *b, uint64_t seed)
{
    *b = (struct gn_folder_backlog){.seed = seed};
    gn_heap_init(&b->waiting, starts_before);
}

void gn_folder_backlog_add(struct gn_folder_backlog *b, struct gn_folder_backlog_entry *e, uint64_t bytes, bool is_edit)
{
    const uint64_t run[] = {b->seed, b->added_bytes / RUN_BYTES};
    struct gn_id hash;
    gn_hash_256(&hash, gn_slice_of(run, sizeof run));
    const uint64_t position = gn_load_u32(hash.b) >> 1U | (is_edit ? 0U : 1U << 31U);
    *e = (struct gn_folder_backlog_entry){.backlog = b, .order = position << 32U | (uint32_t)b->added, .bytes = bytes};
    b->added++;
    b->added_bytes += bytes;
    gn_heap_insert(&b->waiting, &e->node);
}

struct gn_folder_backlog_entry *gn_folder_backlog_start(struct gn_folder_backlog *b, gn_time_us now)
{
    if (b->waiting.len == 0 ||
        (b->started >= STARTED_MIN && b->started_bytes >= WINDOW_MIN + b->author_window + b->peer_window))
        return NULL;
    struct gn_folder_backlog_entry *e = GN_CONTAINER_OF(gn_heap_pop(&b->waiting), struct gn_folder_backlog_entry, node);
    e->is_started = true;
    e->started_at = now;
    b->started++;
    b->started_bytes += e->bytes;
    return e;
}

void gn_folder_backlog_remove(struct gn_folder_backlog_entry *e)
{
    struct gn_folder_backlog *b = e->backlog;
    if (!b)
        return;
    e->backlog = NULL;
    if (e->is_started) {
        GN_CHECK(b->started > 0 && b->started_bytes >= e->bytes);
        b->started--;
        b->started_bytes -= e->bytes;
    } else {
        gn_heap_remove(&b->waiting, &e->node);
    }
    if (b->started == 0 && b->waiting.len == 0)
        b->author_window = b->peer_window = 0;
}

void gn_folder_backlog_use_author(struct gn_folder_backlog_entry *e)
{
    if (e->backlog)
        e->backlog->peer_window = 0;
}

void gn_folder_backlog_finish(struct gn_folder_backlog_entry *e, bool by_author, gn_time_us rtt, gn_time_us now)
{
    if (!e->backlog)
        return;
    uint64_t *window = by_author ? &e->backlog->author_window : &e->backlog->peer_window;
    if (gn_time_sub(now, e->started_at) > PROMPT + PROMPT_ROUND_TRIPS * rtt)
        *window -= *window < e->bytes / 2U ? *window : e->bytes / 2U;
    else if (e->backlog->waiting.len > 0)
        *window += e->bytes;
    gn_folder_backlog_remove(e);
}
