/* transport/http/mux/window.c - grows a receive window while its reader keeps up. */
#include "transport/http/mux/window.h"

#define BUDGET_PARTS \
    4U /* One step uses at most this fraction of the remaining budget, which leaves some for others. \
        */

size_t gn_window_consume(struct gn_window *w, size_t *total, size_t initial, size_t len, uint64_t now_ms)
{
    const size_t size = initial + w->growth;
    w->since_ms = w->since_ms ? w->since_ms : now_ms;
    w->consumed += len;
    if (w->consumed < size / 2)
        return 0;
    const bool is_fast = now_ms - w->since_ms <= GN_WINDOW_FAST_MS;
    w->consumed = 0;
    w->since_ms = now_ms;
    if (!is_fast || !total || size >= GN_WINDOW_MAX)
        return 0;
    const size_t wanted = (size < GN_WINDOW_MAX / 4 ? 4 * size : GN_WINDOW_MAX) - size;
    const size_t allowed = (GN_WINDOW_BUDGET - *total) / BUDGET_PARTS;
    const size_t step = wanted < allowed ? wanted : allowed;
    w->growth += step;
    *total += step;
    return step > 0 ? size + step : 0;
}

void gn_window_fini(struct gn_window *w, size_t *total)
{
    if (total)
        *total -= w->growth;
    w->growth = 0;
}
