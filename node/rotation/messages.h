/* node/rotation/messages.h - the messages of a key rotation (docs/protocol/access.md, "Key rotation"). */
#ifndef GN_NODE_ROTATION_MESSAGES_H
#define GN_NODE_ROTATION_MESSAGES_H

#include "node/rotation/key_history.h"
#include "rpc/api/network.h"

#define GN_ROTATION_REQUEST_MAX (4U + GN_KEY_SET_MAX * sizeof(struct gn_id))
/* The second byte of a reply to a plan, if the recipient would leave an exposed member of its own spaces behind. */
#define GN_ROTATION_REPLY_STRANDS 1U

struct gn_rotation_request {
    bool reserves;             /* The key follows. Otherwise the sender only asks whether it would be accepted. */
    struct gn_key_set removed; /* All devices that the sender knows as removed, including those of this rotation. */
};

/* Returns the length of the request. */
size_t gn_rotation_request_encode(uint8_t out[GN_ROTATION_REQUEST_MAX], const struct gn_rotation_request *request);
/* Returns the length of the request at the start of `data`, or 0 if more bytes are needed. */
size_t gn_rotation_request_measure(struct gn_slice data);
/* Returns GN_E_MALFORMED for an invalid request or an unknown version. */
GN_MUST_CHECK enum gn_err gn_rotation_request_decode(struct gn_rotation_request *out, struct gn_slice data);

/* `state` must be one that a recipient can report. */
uint8_t gn_rotation_reply_encode(enum gn_api_rotation_state state);
/* A reply that is unknown, or does not belong to this stage of the rotation, gives GN_API_ROTATION_FAILED. */
enum gn_api_rotation_state gn_rotation_reply_decode(uint8_t reply, bool is_key_sent);

#endif
