/* node/doctor/reach_test.h - tests whether a few peers respond now, and whether they can reach this node directly.
 *
 * The DHT repeats its own test only once an hour. The replies also update the peers' reports of the time.
 */
#ifndef GN_NODE_DOCTOR_REACH_TEST_H
#define GN_NODE_DOCTOR_REACH_TEST_H

#include "node/host/host.h"
#include "transport/traversal/engine.h"

#define GN_REACH_TEST_PEERS 4U

struct gn_reach_test {
    struct gn_host *host;
    struct gn_host_observer observer;
    struct gn_reach_test_peer {
        struct gn_contact contact;
        bool is_relay, has_responded;
        bool may_dial_back; /* False for a connected peer that is neither a relay nor in the routing table. */
    } peers[GN_REACH_TEST_PEERS];
    size_t peers_len;
    uint8_t nonce[GN_MSG_NONCE_BYTES]; /* The first bytes also identify the queries. */
    unsigned rounds, promises;         /* `promises` counts the replies that have agreed to a dial-back. */
    gn_time_us round_at;
    bool is_reached; /* A dial-back has arrived. */
};

/* Chooses the node's relays, then peers of the routing table, and then connected peers. After a success, call
 * gn_reach_test_fini before the host closes. Fails only if the system provides no random bytes. */
GN_MUST_CHECK enum gn_err gn_reach_test_init(struct gn_reach_test *t, struct gn_host *host,
                                             const struct gn_traversal_status *status);
/* Sends the queries that are due. Returns true when the test has ended, which takes at most three seconds. */
bool gn_reach_test_poll(struct gn_reach_test *t, gn_time_us now);
void gn_reach_test_fini(struct gn_reach_test *t); /* Also accepts a test that is zeroed or has failed to start. */
/* Returns true if peers have agreed to dial back, and no dial-back has arrived. `t` may be NULL. */
bool gn_reach_test_is_blocked(const struct gn_reach_test *t);
/* Returns true if the node had relays, and none of them has responded. `t` may be NULL. */
bool gn_reach_test_has_silent_relays(const struct gn_reach_test *t);
/* Returns true if the test has run and no peer has responded. `t` may be NULL. */
bool gn_reach_test_is_unanswered(const struct gn_reach_test *t);

#endif
