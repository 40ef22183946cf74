/* tests/world/system/streams.h - replaces libuv's streams: the API socket works, and TCP connections are refused. */
#ifndef GN_TESTS_WORLD_SYSTEM_STREAMS_H
#define GN_TESTS_WORLD_SYSTEM_STREAMS_H

#include "tests/world/system/descriptors.h"

/* Connects `c` to the machine's API socket. Returns false if nothing is listening. `c` must stay valid until the node
 * has closed its end. */
bool streams_connect(struct machine *m, struct connection *c);
/* Closes the machine's API socket after a crash. */
void streams_kill(struct machine *m);

#endif
