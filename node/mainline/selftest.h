/* node/mainline/selftest.h - tests each step that a meeting through Mainline needs, for `ghostnet doctor`.
 *
 * The test resolves the bootstrap hosts, stores a random item, and finds that item with a second lookup. It has its own
 * Mainline client on the node's port, so it depends on no earlier result or pause. It ends within 100 s.
 */
#ifndef GN_NODE_MAINLINE_SELFTEST_H
#define GN_NODE_MAINLINE_SELFTEST_H

#include "node/mainline/hosts.h"
#include "node/traversal/traversal.h"
#include "transport/meeting/items.h"

enum gn_selftest_step { GN_SELFTEST_NAMES, GN_SELFTEST_LOOKUP, GN_SELFTEST_PUT, GN_SELFTEST_GET, GN_SELFTEST_PASSED };

struct gn_selftest_result {
    enum gn_err err;
    unsigned nodes; /* Number of storing nodes that responded, or that accepted the put. */
    gn_time_us duration;
};

/* The owner zeroes the struct, and may read its fields. */
struct gn_selftest {
    struct gn_mainline *client; /* NULL unless the test is running. The owner sets its families. */
    enum gn_selftest_step step; /* The step that is running or has failed. */
    struct gn_selftest_result results[GN_SELFTEST_PASSED];
    struct gn_mainline_hosts hosts;
    struct gn_mainline_stats stats;
    struct gn_mainline_address v4, v6;
    struct gn_rng rng;
    struct gn_mainline_target *writer, *reader;
    gn_time_us step_began;
};

/* Starts a test with the names of `hosts` and the contacts of `known`. Returns GN_E_NO_MEMORY, or the error of the
 * system's random number generator. */
GN_MUST_CHECK enum gn_err gn_selftest_start(struct gn_selftest *t, const struct gn_mainline_hosts *hosts,
                                            const struct gn_mainline *known, gn_time_us now);
/* Sends the queries that are due, and returns the time of the next call. */
gn_time_us gn_selftest_tick(struct gn_selftest *t, struct gn_traversal *traversal, gn_time_us now);
/* Returns true if `datagram` is a response to the test. */
bool gn_selftest_receive(struct gn_selftest *t, struct gn_slice datagram, const struct gn_addr *from, gn_time_us now);
/* Ends the test if it is running, and keeps the results. */
void gn_selftest_stop(struct gn_selftest *t);

#endif
