/* node/streams/socket.h - connects a stream to a peer (a bridge) with a local TCP or Unix socket.
 *
 * When the peer finishes sending, the socket is shut down for writing. A TCP socket is reset if the stream fails or
 * the process dies. A Unix socket cannot be reset, so the connected program sees only end of file.
 *
 * A program that has closed its socket looks like one that has only finished sending. About a minute later, a TCP
 * keep-alive or an empty write shows the difference, and the stream ends even if the other side never closes it.
 */
#ifndef GN_NODE_STREAMS_SOCKET_H
#define GN_NODE_STREAMS_SOCKET_H

#include "node/streams/bridge.h"

/* Connects the outbound stream `b` with `fd`, which is an accepted, non-blocking TCP socket. Takes ownership of
 * `fd`. An error aborts the stream. */
void gn_bridge_socket_adopt(struct gn_bridge *b, int fd);

/* Callbacks that report the progress of a stream whose local socket belongs to a program in this process. Each event
 * is reported before the program can see the event on its socket. */
struct gn_bridge_socket_watcher {
    void (*opened)(void *data);
    void (*input_complete)(void *data); /* All of the peer's data has been written to the socket. */
    /* Returns true if the program has asked to abort the stream. End of file on the socket is then no normal end. */
    bool (*is_aborted)(void *data);
    void (*closed)(void *data, const struct gn_bridge *b);
};

/* Connects `b` with `fd`, which is the non-blocking end of a Unix socket pair. Takes ownership of `fd`. `watcher` must
 * outlive the bridge. If memory runs out, aborts the stream and returns false, and no callback runs. */
bool gn_bridge_socket_adopt_pair(struct gn_bridge *b, int fd, const struct gn_bridge_socket_watcher *watcher,
                                 void *data);
/* Connects the inbound stream `b` to the local socket `target`, and tells the peer whether that succeeded. A Unix
 * socket on which this process listens is refused, so that a symbolic link or a rename cannot expose the control
 * API. */
void gn_bridge_socket_connect(struct gn_bridge *b, const struct gn_service_target *target);
/* If `reset` is true, a later close() of the TCP socket `fd` sends RST instead of FIN. If it is false, restores the
 * normal behaviour. */
void gn_bridge_socket_reset_on_close(int fd, bool reset);

#endif
