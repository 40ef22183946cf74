/* transport/http/mux/window.h - decides the size of an HTTP/2 stream's receive window.
 *
 * A window grows fourfold whenever the reader consumes half of it within GN_WINDOW_FAST_MS. A reader that pauses must
 * buffer up to one window, so all streams of a server or client share GN_WINDOW_BUDGET for their growth. When that
 * budget is used up, the windows keep their sizes.
 */
#ifndef GN_TRANSPORT_HTTP_MUX_WINDOW_H
#define GN_TRANSPORT_HTTP_MUX_WINDOW_H

#include <stddef.h>
#include <stdint.h>

#define GN_WINDOW_FAST_MS 1000U
#define GN_WINDOW_MAX ((size_t)8 << 20)
#define GN_WINDOW_BUDGET ((size_t)64 << 20)
/* A connection's window is replenished on arrival, so its size costs no memory. */
#define GN_WINDOW_CONNECTION (16 << 20)

/* A zeroed struct is a window that has not grown. */
struct gn_window {
    size_t growth;     /* The bytes that were added to the initial size. */
    size_t consumed;   /* The bytes that the reader has consumed since `since_ms`. */
    uint64_t since_ms; /* 0 before the first byte. */
};

/* Records that the reader has consumed `len` bytes. Returns the window's new size, or 0 if the size is unchanged.
 * *total is the growth of all windows that share the budget. If `total` is NULL, the window never grows. */
size_t gn_window_consume(struct gn_window *w, size_t *total, size_t initial, size_t len, uint64_t now_ms);
/* Returns the window's growth to the budget. */
void gn_window_fini(struct gn_window *w, size_t *total);

#endif
