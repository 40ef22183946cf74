/* transport/nat/portmap/portmap_pcp.h - client messages of the Port Control Protocol (RFC 6887). */
#ifndef GN_TRANSPORT_NAT_PORTMAP_PORTMAP_PCP_H
#define GN_TRANSPORT_NAT_PORTMAP_PORTMAP_PCP_H

#include <stddef.h>
#include <stdint.h>

#include "base/addr.h"
#include "base/err.h"

#define GN_PCP_HEADER 24U
#define GN_PCP_MAP 60U
#define GN_PCP_NONCE 12U
#define GN_PCP_MAX 1100U /* Maximum length of a PCP message (RFC 6887 section 7). */

/* A request for a mapping of a UDP port. */
struct gn_pcp_map {
    struct gn_addr client;   /* The internal address and port. */
    struct gn_addr external; /* The suggested external address. Family GN_ADDR_NONE and port 0 mean no preference. */
    uint8_t nonce[GN_PCP_NONCE];
    uint32_t lifetime_s; /* Requested lifetime, or 0 to delete the mapping. */
};

struct gn_pcp_answer {
    unsigned result; /* 0 for success, or an error code from RFC 6887 section 7.4. */
    uint32_t lifetime_s;
    uint32_t epoch_s;
    /* The assigned external address. The family is GN_ADDR_NONE in a response to ANNOUNCE. */
    struct gn_addr external;
    uint16_t client_port;
    uint8_t nonce[GN_PCP_NONCE];
};

void gn_pcp_write_map(uint8_t out[GN_PCP_MAP], const struct gn_pcp_map *map);
/* Writes an ANNOUNCE request. Its only purpose is to get the server's epoch time, which reveals a restart (RFC 6887
 * section 14.1). */
void gn_pcp_write_announce(uint8_t out[GN_PCP_HEADER], const struct gn_addr *client);
/* Parses a MAP or ANNOUNCE response. Returns GN_E_VERSION if the server speaks another version such as NAT-PMP, and
 * GN_E_MALFORMED for any other message. */
GN_MUST_CHECK enum gn_err gn_pcp_read(struct gn_pcp_answer *out, const uint8_t *data, size_t len);

#endif
