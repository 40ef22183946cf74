/* transport/link/link_service.h - the request, the response and the frames of a stream to a peer's service.
 *
 * docs/protocol/access.md, "Services", describes the format. The functions do no I/O and are thread-safe.
 */
#ifndef GN_LINK_LINK_SERVICE_H
#define GN_LINK_LINK_SERVICE_H

#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "base/id.h"
#include "base/slice.h"

#define GN_SERVICE_NAME_MAX 63U
#define GN_SERVICE_KEY_BYTES 32U
#define GN_SERVICE_PROOF_BYTES 32U
#define GN_SERVICE_NONCE_BYTES 8U
#define GN_SERVICE_REQUEST_MAX (3U + GN_SERVICE_NAME_MAX + GN_SERVICE_PROOF_BYTES + GN_SERVICE_NONCE_BYTES)
#define GN_SERVICE_HEADER_BYTES 4U /* Size of a frame's header. */
/* Error code with which a stream is aborted when the calling peer no longer has access to the service. */
#define GN_SERVICE_CODE_REVOKED 5U

/* The response to a service request. It is the first byte that the node with the service sends on the stream. */
enum gn_service_status {
    GN_SERVICE_OPEN = 0,
    GN_SERVICE_DENIED = 1, /* The service does not exist, or the caller has no access to it. */
    GN_SERVICE_UNREACHABLE = 2,
    GN_SERVICE_BUSY = 3,
    GN_SERVICE_UNSUPPORTED = 4, /* The request is malformed, or has an unsupported version or flags. */
    GN_SERVICE_REPEATED = 5,    /* The node has already admitted a request with this nonce. */
};

struct gn_service_request {
    char name[GN_SERVICE_NAME_MAX + 1];
    bool has_proof;
    /* A MAC that proves that the caller knows the secret key of an access ticket. */
    uint8_t proof[GN_SERVICE_PROOF_BYTES];
    bool framed; /* True for a service. The request of an invitation has no frames and no nonce. */
    uint8_t nonce[GN_SERVICE_NONCE_BYTES]; /* Identifies a framed request that the caller sends more than once. */
};

/* The data is sent in frames, and an empty frame ends a direction. FIN then confirms that the other direction has been
 * delivered. This is the state of a frame decoder. A zeroed struct expects the first frame. */
struct gn_service_frames {
    uint32_t left;      /* The payload bytes that remain in the current frame, or the part of a header so far. */
    uint8_t header_len; /* Number of bytes that have arrived of an incomplete header. */
    bool ended;         /* True if the empty frame has arrived. */
};

/* Returns true if `name` has 1 to 63 letters, digits, '.', '_' or '-', and starts with a letter or digit. */
bool gn_link_service_is_name(struct gn_slice name);
/* Encodes a request, whose name must be valid, and returns its length. */
size_t gn_link_service_encode(uint8_t out[GN_SERVICE_REQUEST_MAX], const struct gn_service_request *request);
/* Decodes the request at the start of `data`, and sets `*len` to its length. Returns GN_E_AGAIN if more bytes are
 * needed, GN_E_VERSION for an unsupported version or flags, and GN_E_MALFORMED for an invalid name. */
GN_MUST_CHECK enum gn_err gn_link_service_decode(struct gn_service_request *out, size_t *len, struct gn_slice data);
/* Works like gn_link_service_decode, but also returns GN_E_VERSION for a request that is not framed. */
GN_MUST_CHECK enum gn_err gn_link_service_decode_framed(struct gn_service_request *out, size_t *len,
                                                        struct gn_slice data);
/* Returns the length of the request at the start of `data`, 0 if more bytes are needed, or data.len if it is invalid.
 */
size_t gn_link_service_measure(struct gn_slice data);
/* Adds a MAC to `request` that proves knowledge of the ticket's secret `key`. request->name must already be set. The
 * MAC covers the ids of both nodes, so the server cannot reuse it with another node. */
void gn_link_service_prove(struct gn_service_request *request, const uint8_t key[GN_SERVICE_KEY_BYTES],
                           const struct gn_id *caller, const struct gn_id *server);
/* Returns true if the request's MAC proves that the caller knows the ticket's secret `key`. The comparison takes
 * constant time. */
bool gn_link_service_verify(const struct gn_service_request *request, const uint8_t key[GN_SERVICE_KEY_BYTES],
                            const struct gn_id *caller, const struct gn_id *server);

/* Encodes the header of a frame with `len` bytes of payload. */
void gn_link_service_frame(uint8_t out[GN_SERVICE_HEADER_BYTES], uint32_t len);
/* Removes header bytes and then at most one frame's payload from the start of `*data`, which must not be empty.
 * `*payload` points into the input, and may be empty. Returns GN_E_MALFORMED if data follows the empty frame. */
GN_MUST_CHECK enum gn_err gn_link_service_unframe(struct gn_service_frames *frames, struct gn_slice *payload,
                                                  struct gn_slice *data);

#endif
