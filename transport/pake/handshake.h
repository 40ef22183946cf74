/* transport/pake/handshake.h - the four messages with which two nodes prove to each other that they know a code.
 *
 * The host has printed the code, and the guest has entered it. docs/protocol/codes.md, "Codes", describes the
 * messages. The module does no I/O.
 */
#ifndef GN_TRANSPORT_PAKE_HANDSHAKE_H
#define GN_TRANSPORT_PAKE_HANDSHAKE_H

#include "base/id.h"
#include "transport/pake/code.h"
#include "transport/pake/cpace.h"

/* Number of handshakes in which one side uses a code. Each handshake lets the peer test one guess. */
#define GN_HANDSHAKE_GUESSES_MAX 8U
#define GN_HANDSHAKE_MESSAGE_MAX 64U
#define GN_HANDSHAKE_NONCE_BYTES 16U
#define GN_HANDSHAKE_BINDING_BYTES 32U

enum gn_code_purpose { GN_CODE_SEND = 1, GN_CODE_PAIR = 2 };

/* The state that all handshakes of one side share. */
struct gn_handshake_party {
    struct gn_code code;
    enum gn_code_purpose purpose;
    bool is_host;
    uint8_t net_id[16];
    struct gn_id self;
    struct gn_rng rng;      /* The generator must have a secret seed. */
    unsigned guesses;       /* Number of handshakes in which this side has sent its share. */
    struct gn_id guest_key; /* The key with which a node proves that it knows the first words of a long code. */
};

enum gn_handshake_state {
    GN_HANDSHAKE_STARTED,    /* This side has sent nothing that depends on the words. */
    GN_HANDSHAKE_SHARE_SENT, /* The handshake has used one guess, and waits for the peer's proof. */
    /* The remaining states are final. */
    GN_HANDSHAKE_CONFIRMED,  /* The peer knows the code. */
    GN_HANDSHAKE_WRONG_CODE, /* The handshake has used one guess, and the peer does not know the code. */
    /* The peer has another version, purpose or channel, or sent an invalid share, or no guess is left. */
    GN_HANDSHAKE_REFUSED,
};

struct gn_handshake {
    struct gn_handshake_party *party;
    struct gn_id peer;
    enum gn_handshake_state state;
    bool is_guarded;
    uint8_t session[2U * GN_HANDSHAKE_NONCE_BYTES];
    struct gn_cpace cpace;
    uint8_t key[GN_CPACE_KEY_BYTES];
    uint8_t in[GN_HANDSHAKE_MESSAGE_MAX], out[GN_HANDSHAKE_MESSAGE_MAX];
    size_t in_len;
};

/* Computes the DHT key under which the host announces itself. The key does not depend on the code's last three
 * words. For a long code, the function needs 64 MiB and about 0.1 s, and returns false if there is not enough memory.
 */
bool gn_handshake_channel_key(struct gn_id *out, const struct gn_handshake_party *party);
/* Sets party->guest_key, which does not follow from the channel's key. Costs and fails like gn_handshake_channel_key.
 */
bool gn_handshake_derive_guest_key(struct gn_handshake_party *party);
/* Starts a handshake with `peer`, whose id the connection has proved. Borrows `party`. Returns the bytes to send, which
 * are valid until the next call. The caller must erase `h` when the handshake is no longer needed. */
struct gn_slice gn_handshake_start(struct gn_handshake *h, struct gn_handshake_party *party, const struct gn_id *peer);
/* Works like gn_handshake_start for the guest of a long code, but the host must first prove the guest key. A false host
 * therefore neither learns the channel nor uses a guess. */
struct gn_slice gn_handshake_start_guarded(struct gn_handshake *h, struct gn_handshake_party *party,
                                           const struct gn_id *peer);
/* Consumes bytes from `*data` up to the end of one message, and returns the bytes to send. Consumes nothing in a final
 * state. */
struct gn_slice gn_handshake_feed(struct gn_handshake *h, struct gn_slice *data);
/* Fills `out` with a value that is unique to a confirmed handshake and to its host or guest, for that side to sign. */
void gn_handshake_binding(const struct gn_handshake *h, uint8_t out[GN_HANDSHAKE_BINDING_BYTES], bool of_host);

#endif
