/* sim/world/scenario/bridges.h - copies bytes between a program's real Unix sockets and the nodes' virtual API
 * connections. */
#ifndef GN_SIM_WORLD_SCENARIO_BRIDGES_H
#define GN_SIM_WORLD_SCENARIO_BRIDGES_H

#include "base/list.h"
#include "sim/world/system/scheduler.h"

#define BRIDGES_LATENCY 200U /* The virtual microseconds that a program needs to react to a response. */

/* The connections of one program. The owner initializes both fields. */
struct bridges {
    struct gn_list list;
    struct event turn; /* Scheduled when the program has something to read, or can write again. */
};

/* Creates the real socket ghostnet/api.sock on the node's machine, unless it exists. */
void bridges_listen(unsigned node);
/* Adds the connections that are waiting at the node's socket to `b`. */
void bridges_accept(struct bridges *b, unsigned node);
/* These two functions must be called before and after each turn of the program. */
void bridges_deliver(struct bridges *b);
void bridges_collect(struct bridges *b);
/* Closes all connections, because the program has ended. */
void bridges_close(struct bridges *b);

#endif
