/* tests/support/quic_forge.h - lets one side of a real QUIC connection send plaintext that ngtcp2 would never produce.
 *
 * The module replaces some functions of ngtcp2 in the whole program, so only a test that includes this header is linked
 * with the module. All functions must be called from one thread.
 */
#ifndef GN_TESTS_SUPPORT_QUIC_FORGE_H
#define GN_TESTS_SUPPORT_QUIC_FORGE_H

#include "transport/quic/qengine.h"

enum quic_forge_level { QUIC_FORGE_INITIAL, QUIC_FORGE_HANDSHAKE, QUIC_FORGE_APPLICATION };

/* These callbacks edit the output of all endpoints. Each may be NULL. */
struct quic_forge_editor {
    /* Edits encoded transport parameters, and returns their new length. The length 0 omits the TLS extension. */
    size_t (*parameters)(void *user, bool is_server, uint8_t *bytes, size_t len, size_t cap);
    void (*packet)(void *user, uint8_t *frames, size_t len); /* Edits the frames of a packet before the encryption. */
    void *user;
};

void quic_forge_set_editor(const struct quic_forge_editor *editor); /* Borrows `editor`. NULL removes the editor. */
/* Sends `frames` in one packet of an established connection, without retransmissions. Returns false if the connection
 * is closed, or if the frames do not fit into a packet. */
bool quic_forge_frames(struct gn_qengine *q, gn_qengine_conn conn, struct gn_slice frames);
/* Sends `frames` in a 1-RTT packet as soon as the endpoint has that key. Call this function at most once for a
 * connection. Returns false if the handshake has ended, or if the frames do not fit into a packet. */
bool quic_forge_early_frames(struct gn_qengine *q, gn_qengine_conn conn, struct gn_slice frames);
/* Sends `bytes` in CRYPTO frames, as if TLS had written them. Returns false if the connection lacks that level's keys.
 */
bool quic_forge_tls(struct gn_qengine *q, gn_qengine_conn conn, enum quic_forge_level level, struct gn_slice bytes);

#endif
