/* sim/engine/meter.c - a counting allocator that stores the length of each allocation in a header. */
#include "sim/engine/meter.h"

#include <stdckdint.h>
#include <stddef.h>

#include "base/check.h"

#define HEAD 16U /* Header size in bytes. 16 preserves the alignment of the allocation. */

/* Returns the parent meter that is charged together with `m`, or NULL if `m` has no parent or runs on its own
 * thread. */
static struct gn_meter *next_meter(const struct gn_meter *m)
{
    return m->apart ? NULL : m->whole;
}

static bool has_meter_room(const struct gn_meter *m, uint64_t more)
{
    do {
        if (m->limit != 0 && more > m->limit - m->bytes) {
            return false;
        }
        m = next_meter(m);
    } while (m);
    return true;
}

static bool charge_meters(struct gn_meter *m, uint64_t more)
{
    if (!has_meter_room(m, more)) {
        return false;
    }
    m->calls++;
    for (; m; m = next_meter(m)) {
        m->bytes += more;
        m->bytes_most = m->bytes > m->bytes_most ? m->bytes : m->bytes_most;
    }
    return true;
}

static void credit_meters(struct gn_meter *m, uint64_t bytes)
{
    for (; m; m = next_meter(m)) {
        GN_CHECK_SLOW(m->bytes >= bytes);
        m->bytes -= bytes;
    }
}

static void *meter_calloc(void *ctx, size_t n, size_t size)
{
    struct gn_meter *m = ctx;
    size_t len;

    if (ckd_mul(&len, n, size) || len > SIZE_MAX - HEAD || !charge_meters(m, len + HEAD)) {
        return NULL;
    }
    size_t *head = gn_alloc_zeroed(gn_alloc_default(), 1, len + HEAD);
    if (!head) {
        credit_meters(m, len + HEAD);
        return NULL;
    }
    *head = len;
    return (uint8_t *)head + HEAD;
}

static void meter_free(void *ctx, void *p)
{
    struct gn_meter *m = ctx;

    if (p) {
        size_t *head = (size_t *)(void *)((uint8_t *)p - HEAD);
        credit_meters(m, *head + HEAD);
        gn_alloc_free(gn_alloc_default(), head);
    }
}

static void *meter_realloc(void *ctx, void *p, size_t size)
{
    struct gn_meter *m = ctx;
    size_t *head = p ? (size_t *)(void *)((uint8_t *)p - HEAD) : NULL;
    size_t had = head ? *head + HEAD : 0;

    if (size > SIZE_MAX - HEAD || (size + HEAD > had && !charge_meters(m, size + HEAD - had))) {
        return NULL;
    }
    size_t *moved = gn_alloc_resize(gn_alloc_default(), head, size + HEAD);
    if (!moved) {
        credit_meters(m, size + HEAD > had ? size + HEAD - had : 0);
        return NULL;
    }
    credit_meters(m, size + HEAD < had ? had - size - HEAD : 0);
    *moved = size;
    return (uint8_t *)moved + HEAD;
}

void gn_meter_init(struct gn_meter *m, uint64_t limit)
{
    *m = (struct gn_meter){.limit = limit};
    m->alloc = (struct gn_alloc){.calloc = meter_calloc, .realloc = meter_realloc, .free = meter_free, .ctx = m};
}

void gn_meter_detach(struct gn_meter *m, unsigned shares)
{
    const struct gn_meter *whole = m->whole;

    GN_CHECK(!m->apart);
    m->apart = true;
    m->reported = m->bytes;
    if (whole && whole->limit != 0) {
        const uint64_t limit = m->bytes + (whole->limit - whole->bytes) / shares;
        m->limit = limit > 0 ? limit : 1U; /* 0 would mean unlimited. */
    }
}

void gn_meter_attach(struct gn_meter *m)
{
    struct gn_meter *whole = m->whole;

    GN_CHECK(m->apart);
    m->apart = false;
    m->limit = 0;
    if (whole) {
        whole->bytes += m->bytes - m->reported;
        whole->bytes_most = whole->bytes > whole->bytes_most ? whole->bytes : whole->bytes_most;
    }
}
