/* transport/http/server/threads.h - lets gn_uv_app_run use the server threads while its own loop keeps running. */
#ifndef GN_TRANSPORT_HTTP_SERVER_THREADS_H
#define GN_TRANSPORT_HTTP_SERVER_THREADS_H

#include <ghostnet/http_server.h>

/* Each thread calls these functions before it serves, and after its server has stopped. Both may be NULL. */
struct gn_uv_http_threads_hooks {
    void (*on_start)(struct uv_loop_s *loop, void *data);
    void (*on_stop)(struct uv_loop_s *loop, void *data);
    void *data;
};

/* The first half of gn_uv_http_threads_start, which opens the listeners. */
GN_MUST_CHECK enum gn_err gn_uv_http_threads_new(struct gn_uv_http_threads **out,
                                                 const struct gn_uv_http_threads_config *config,
                                                 struct gn_uv_http_listen *listen, size_t listen_len);
/* The second half, which creates the threads. The caller must stop `t` even after GN_E_NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_uv_http_threads_run(struct gn_uv_http_threads *t, struct gn_uv_http_threads_hooks hooks);
/* Works like gn_uv_http_threads_stop, but runs `loop`, if it is not NULL, while it waits for the threads. */
void gn_uv_http_threads_finish(struct gn_uv_http_threads *t, struct uv_loop_s *loop, gn_time_us deadline);

#endif
