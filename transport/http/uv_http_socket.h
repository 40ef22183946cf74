/* transport/http/uv_http_socket.h - creates listening TCP and Unix sockets, and converts addresses and libuv errors. */
#ifndef GN_TRANSPORT_HTTP_UV_HTTP_SOCKET_H
#define GN_TRANSPORT_HTTP_UV_HTTP_SOCKET_H

#include <stdint.h>
#include <sys/socket.h>

#include "base/addr.h"
#include "base/err.h"

/* Creates a non-blocking, close-on-exec Unix listener whose file has mode 0600 from the start. Replaces a stale
 * socket file. *dev and *ino identify the new file.
 *
 * Returns GN_E_INVALID if `path` is empty, too long or an existing file of another type. Returns GN_E_IN_USE if a
 * process listens there, and GN_E_NOT_FOUND if the folder does not exist. Other errors are GN_E_PERMISSION,
 * GN_E_DESCRIPTORS and GN_E_SYSTEM.
 */
GN_MUST_CHECK enum gn_err gn_uv_http_socket_unix(int *fd, uint64_t *dev, uint64_t *ino, const char *path);
/* Creates a TCP listener and stores its address in *bound. Port 0 selects a free port. `shared` sets SO_REUSEPORT.
 * Returns GN_E_INVALID if the address is not local. Other errors include GN_E_IN_USE and GN_E_PERMISSION. */
GN_MUST_CHECK enum gn_err gn_uv_http_socket_tcp(int *fd, struct gn_addr *bound, const struct gn_addr *addr,
                                                bool shared);
/* Sends TCP keepalive probes, so that the connection fails about `seconds` after the peer's machine was last heard, but
 * not before 2 seconds. If `strict` is true, the same limit applies to data that the peer does not accept. */
void gn_uv_http_socket_probe(int fd, unsigned seconds, bool strict);
/* Returns true if the peer has closed its sending side or the connection has failed, even if input is still unread. */
bool gn_uv_http_socket_has_hung_up(int fd);
/* Makes the socket refuse writes while it holds `bytes` that it has not sent yet. Errors are ignored. */
void gn_uv_http_socket_limit_unsent(int fd, unsigned bytes);
/* Makes the socket send a TCP reset when it is closed. */
void gn_uv_http_socket_reset_on_close(int fd);

struct gn_uv_http_socket_delivery {
    uint64_t unacknowledged; /* The bytes that the socket has accepted, and the peer has not acknowledged. */
    uint32_t quiet_ms;       /* The time since the peer last acknowledged new data. */
    uint32_t
        unanswered_ms; /* While TCP repeats a segment or a probe, the time since any acknowledgement. Otherwise 0. */
    bool is_finished;  /* The peer has closed its side normally. */
    bool is_broken;    /* The connection was reset or has failed. */
};

/* Describes a TCP connection whose sending side has not been shut down. */
struct gn_uv_http_socket_delivery gn_uv_http_socket_delivery(int fd);
/* Deletes `path` if it is still the file that `dev` and `ino` identify. */
void gn_uv_http_socket_remove(const char *path, uint64_t dev, uint64_t ino);

void gn_uv_http_socket_to_sys(struct sockaddr_storage *out, const struct gn_addr *addr);
void gn_uv_http_socket_from_sys(struct gn_addr *out, const struct sockaddr_storage *sys);
/* Makes the process ignore SIGPIPE, which would otherwise kill it when libuv writes to a disconnected peer. Does
 * nothing if the program has its own handler or the calling thread blocks the signal. */
void gn_uv_http_socket_ignore_sigpipe(void);
/* Converts a libuv result to a gn_err. Non-negative results become GN_OK. */
enum gn_err gn_uv_http_socket_err(int uv_result);

#endif
