/* sim/world/system/streams.h - replaces libuv's streams: the API listeners work, and outgoing TCP connections are
 * refused. */
#ifndef GN_SIM_WORLD_SYSTEM_STREAMS_H
#define GN_SIM_WORLD_SYSTEM_STREAMS_H

#include "sim/world/system/descriptors.h"

#define STREAMS_API_PORT 4748

/* Connects `c` to one of the API listeners. Returns false if nothing is listening. `c` must stay valid until the node
 * has closed its end. */
bool streams_connect(struct machine *m, struct connection *c, bool over_tcp);
/* Closes the API listeners after a crash. */
void streams_kill(struct machine *m);

#endif
