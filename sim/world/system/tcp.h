/* sim/world/system/tcp.h - TCP connections between a node and a user's program on the same machine.
 *
 * The program owns each struct connection, which must stay valid for the rest of the run. After it has changed a
 * connection, it must call machine_wake. The socket calls in sockets.c use the second group of functions.
 */
#ifndef GN_SIM_WORLD_SYSTEM_TCP_H
#define GN_SIM_WORLD_SYSTEM_TCP_H

#include <sys/types.h>

#include "sim/world/system/descriptors.h"

#define TCP_BUFFER_BYTES 65536U /* The capacity of each direction of a connection. */

/* `accept` is called when a node connects to a local port. It returns NULL to refuse the connection. */
void tcp_set_acceptor(struct connection *(*accept)(const struct machine *m, uint16_t port));
/* Connects a program to a port on which the machine's node listens. Returns false if nothing is listening. */
bool tcp_connect_to_node(struct machine *m, uint16_t port, struct connection *c);

/* These functions return -1 and set errno after an error, as the system calls do. */
int tcp_connect(struct descriptor *d, const struct gn_addr *to);
ssize_t tcp_send(struct descriptor *d, const void *data, size_t len);
ssize_t tcp_receive(struct descriptor *d, void *out, size_t cap);
/* Returns the subset of UV_READABLE and UV_WRITABLE for which the socket is ready. */
int tcp_ready_events(const struct descriptor *d);

#endif
