/* transport/link/link_service.h - the request and the response that start a stream to a peer's service.
 *
 * docs/reference/protocol.md, "Services", describes the format. The functions do no I/O and are thread-safe.
 */
#ifndef GN_LINK_LINK_SERVICE_H
#define GN_LINK_LINK_SERVICE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "base/id.h"
#include "base/slice.h"

#define GN_SERVICE_NAME_MAX 63U
#define GN_SERVICE_KEY_BYTES 32U
#define GN_SERVICE_PROOF_BYTES 32U
#define GN_SERVICE_REQUEST_MAX (3U + GN_SERVICE_NAME_MAX + GN_SERVICE_PROOF_BYTES)
/* Error code with which a stream is aborted when the calling peer no longer has access to the service. */
#define GN_SERVICE_CODE_REVOKED 5U

/* The response to a service request. It is the first byte that the node with the service sends on the stream. */
enum gn_service_status {
    GN_SERVICE_OPEN = 0,
    GN_SERVICE_DENIED = 1, /* The service does not exist, or the caller has no access to it. */
    GN_SERVICE_UNREACHABLE = 2,
    GN_SERVICE_BUSY = 3,
    GN_SERVICE_UNSUPPORTED = 4, /* The request is malformed, or has an unknown version or flag. */
};

struct gn_service_request {
    char name[GN_SERVICE_NAME_MAX + 1];
    bool has_proof;
    /* A MAC that proves that the caller knows the secret key of an access ticket. */
    uint8_t proof[GN_SERVICE_PROOF_BYTES];
};

/* Returns true if `name` has 1 to 63 letters, digits, '.', '_' or '-', and starts with a letter or digit. */
bool gn_link_service_is_name(struct gn_slice name);
/* Encodes a request, whose name must be valid, and returns its length. */
size_t gn_link_service_encode(uint8_t out[GN_SERVICE_REQUEST_MAX], const struct gn_service_request *request);
/* Decodes the request at the start of `data`, and sets `*len` to its length. Returns GN_E_AGAIN if more bytes are
 * needed, GN_E_VERSION for an unknown version or flag, and GN_E_MALFORMED for an invalid name. */
GN_MUST_CHECK enum gn_err gn_link_service_decode(struct gn_service_request *out, size_t *len, struct gn_slice data);
/* Adds a MAC to `request` that proves knowledge of the ticket's secret `key`. request->name must already be set. The
 * MAC covers the ids of both nodes, so the server cannot reuse it with another node. */
void gn_link_service_prove(struct gn_service_request *request, const uint8_t key[GN_SERVICE_KEY_BYTES],
                           const struct gn_id *caller, const struct gn_id *server);
/* Returns true if the request's MAC proves that the caller knows the ticket's secret `key`. The comparison takes
 * constant time. */
bool gn_link_service_verify(const struct gn_service_request *request, const uint8_t key[GN_SERVICE_KEY_BYTES],
                            const struct gn_id *caller, const struct gn_id *server);

#endif
