/* node/rendezvous/rendezvous.h - finds the one peer that knows a code, and exchanges JSON messages with that peer.
 *
 * The host announces the code's channel in the DHT and accepts handshakes (transport/pake/handshake.h). The guest
 * tries the announced nodes and its LAN neighbours. The first successful handshake ends the search, and its stream then
 * carries the messages. The owner polls the status between iterations of the event loop. All functions must be called
 * on the event loop's thread.
 */
#ifndef GN_NODE_RENDEZVOUS_RENDEZVOUS_H
#define GN_NODE_RENDEZVOUS_RENDEZVOUS_H

#include <jansson.h>

#include "node/host/host.h"
#include "node/traversal/nat.h"
#include "transport/pake/handshake.h"

#define GN_RENDEZVOUS_MESSAGE_MAX ((size_t)1 << 20U) /* Maximum size of an encoded message. */

struct gn_rendezvous_config {
    uv_loop_t *loop;
    struct gn_host *host;
    const struct gn_traversal_nat *nat; /* The source of LAN neighbours. */
    const struct gn_crypto *crypto;
    uint8_t net_id[16];
    enum gn_code_purpose purpose;
    const struct gn_code *code; /* The code that the guest has entered, or NULL to be the host of a new code. */
    bool is_long;               /* Makes the host draw a code for the Internet. */
};

/* The keys that a host announces in the DHT, and that a guest looks up. */
enum gn_rendezvous_key {
    GN_RENDEZVOUS_TOPIC, /* Only a short code uses its topic. */
    /* Volunteers know the remaining keys, so the nodes that a guest finds there get a guarded handshake. */
    GN_RENDEZVOUS_ALIAS,
    GN_RENDEZVOUS_WAKEUP,
    GN_RENDEZVOUS_KEYS,
};

enum gn_rendezvous_state {
    GN_RENDEZVOUS_SEARCHING,
    /* No peer knew the code. The host has used all of its guesses, or every host that the guest found has another
     * code. */
    GN_RENDEZVOUS_REJECTED,
    GN_RENDEZVOUS_CONNECTED,
    GN_RENDEZVOUS_ENDED, /* The stream to the peer has ended. Messages that arrived before can still be read. */
};

struct gn_rendezvous_status {
    enum gn_rendezvous_state state;
    struct gn_code code;
    struct gn_id topic;     /* The key of the code's channel. */
    unsigned failed;        /* Number of handshakes that used a guess and did not succeed. */
    bool has_unreachable;   /* True if the guest found an announced host and could not connect to it. */
    struct gn_contact peer; /* The peer that knows the code, with the address at which it was reached. */
};

struct gn_rendezvous;

/* Starts the search. The objects in `config` must exist until gn_rendezvous_close. Returns GN_E_NO_MEMORY, or the
 * error of the system's random number generator. */
GN_MUST_CHECK enum gn_err gn_rendezvous_new(struct gn_rendezvous **out, const struct gn_rendezvous_config *config);
const struct gn_rendezvous_status *gn_rendezvous_status(const struct gn_rendezvous *r);
/* Sets one key of a long code. A key that is NULL or zero is not used. */
void gn_rendezvous_set_key(struct gn_rendezvous *r, enum gn_rendezvous_key which, const struct gn_id *key);
/* Makes a searching guest try a node that has been named as the host outside the DHT. */
void gn_rendezvous_add_host(struct gn_rendezvous *r, const struct gn_id *id);
/* Sends `message` and takes ownership of it. Returns GN_E_NO_MEMORY if `message` is NULL, GN_E_LIMIT if it is too long,
 * GN_E_FULL if the peer does not read, and GN_E_CLOSED if no peer is connected. */
GN_MUST_CHECK enum gn_err gn_rendezvous_send(struct gn_rendezvous *r, json_t *message);
/* Returns the next message, which the caller releases, or NULL if no complete message has arrived. A malformed message
 * ends the stream. */
json_t *gn_rendezvous_receive(struct gn_rendezvous *r);
/* Returns true if the code allows another handshake. Every handshake uses one guess, even if it succeeds. */
bool gn_rendezvous_can_restart(const struct gn_rendezvous *r);
/* Makes a host end the stream to its peer, and wait for another peer with the same code. A peer must have connected. */
void gn_rendezvous_restart(struct gn_rendezvous *r);
/* Works like gn_handshake_binding. A peer must have connected. */
void gn_rendezvous_binding(const struct gn_rendezvous *r, uint8_t out[GN_HANDSHAKE_BINDING_BYTES], bool of_host);
/* Ends all streams. The event loop frees `r` later. `r` may be NULL. */
void gn_rendezvous_close(struct gn_rendezvous *r);

#endif
