/* node/transfer/buffers.c - allocates, reuses and frees the buffers of transfers. */
#include "node/transfer/buffers.h"

#include "base/poison.h"
#include "node/transfer/frames.h"

#define ALIGNMENT 4096U
#define IDLE_FOR GN_SECONDS(1)

struct gn_transfer_buf *gn_transfer_buf_take(struct gn_transfer_buffers *p)
{
    struct gn_list_node *n = gn_list_pop_front(&p->free);
    GN_CHECK((n != NULL) == (p->kept > 0));
    /* The buffer is not zeroed, because it is always filled before it is read. */
    struct gn_transfer_buf *b = n ? GN_CONTAINER_OF(n, struct gn_transfer_buf, node)
                                  : gn_alloc_resize(p->alloc, NULL, sizeof *b + GN_FRAMES_HEADER + ALIGNMENT + p->size);
    if (!b)
        return NULL;
    if (n && --p->kept < p->idle)
        p->idle = p->kept;
    uint8_t *end = (uint8_t *)(b + 1) + GN_FRAMES_HEADER;
    *b = (struct gn_transfer_buf){.alloc = p->alloc, .data = end + (ALIGNMENT - (uintptr_t)end % ALIGNMENT)};
    gn_poison(b + 1, GN_FRAMES_HEADER + ALIGNMENT + p->size);
    gn_unpoison(b->data - GN_FRAMES_HEADER, GN_FRAMES_HEADER + p->size);
    p->used++;
    return b;
}

void gn_transfer_buf_give(struct gn_transfer_buffers *p, struct gn_transfer_buf *b)
{
    if (!b)
        return;
    GN_CHECK(p->used > 0);
    p->used--;
    gn_poison(b + 1, GN_FRAMES_HEADER + ALIGNMENT + p->size);
    /* The most recently used buffer is reused first, because it may still be in the CPU cache. */
    gn_list_push_front(&p->free, &b->node);
    p->kept++;
    gn_alarm_within(&p->alarm, IDLE_FOR);
}

static void free_abandoned(struct gn_link_lend *lend)
{
    struct gn_transfer_buf *b = GN_CONTAINER_OF(lend, struct gn_transfer_buf, lend);
    gn_alloc_free(b->alloc, b);
}

void gn_transfer_buf_abandon(struct gn_transfer_buffers *p, struct gn_transfer_buf *b)
{
    GN_CHECK(p->used > 0);
    p->used--;
    b->lend.released = free_abandoned;
}

static void free_idle_bufs(void *data)
{
    struct gn_transfer_buffers *p = data;
    for (struct gn_list_node *n; p->idle > 0 && (n = gn_list_pop_front(&p->free)); p->idle--, p->kept--)
        gn_alloc_free(p->alloc, GN_CONTAINER_OF(n, struct gn_transfer_buf, node));
    p->idle = p->kept;
    if (p->kept > 0)
        gn_alarm_after(&p->alarm, IDLE_FOR);
}

void gn_transfer_buffers_trim(struct gn_transfer_buffers *p)
{
    p->idle = p->kept;
    free_idle_bufs(p);
}

void gn_transfer_buffers_init(struct gn_transfer_buffers *p, struct gn_group *group, const struct gn_alloc *alloc,
                              size_t size)
{
    *p = (struct gn_transfer_buffers){.alloc = alloc, .size = size};
    gn_list_init(&p->free);
    gn_alarm_init(&p->alarm, group, free_idle_bufs, p);
}

void gn_transfer_buffers_fini(struct gn_transfer_buffers *p)
{
    GN_CHECK(p->used == 0 && !gn_alarm_is_set(&p->alarm));
    gn_transfer_buffers_trim(p);
}
