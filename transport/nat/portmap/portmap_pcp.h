/* transport/nat/portmap/portmap_pcp.h - messages of the Port Control Protocol (RFC 6887), as a client writes and reads
 * them.
 *
 * Life: plain calls. Threads: any. Purity: pure.
 */
#ifndef GN_TRANSPORT_NAT_PORTMAP_PORTMAP_PCP_H
#define GN_TRANSPORT_NAT_PORTMAP_PORTMAP_PCP_H

#include <stddef.h>
#include <stdint.h>

#include "base/addr.h"
#include "base/err.h"

#define GN_PCP_HEADER 24U
#define GN_PCP_MAP 60U
#define GN_PCP_NONCE 12U
#define GN_PCP_MAX 1100U /* RFC 6887 section 7: no message is longer */

/* A request for a mapping of a UDP port. */
struct gn_pcp_map {
    struct gn_addr client;   /* the address and port inside, from where the request is sent */
    struct gn_addr external; /* what we would like, or have; family NONE: any address, port 0: any port */
    uint8_t nonce[GN_PCP_NONCE];
    uint32_t lifetime_s; /* 0 removes it */
};

struct gn_pcp_answer {
    unsigned result; /* 0: success; the others are listed in section 7.4 */
    uint32_t lifetime_s;
    uint32_t epoch_s;
    /* Of a mapping; family NONE when it is the answer to an ANNOUNCE. */
    struct gn_addr external;
    uint16_t client_port;
    uint8_t nonce[GN_PCP_NONCE];
};

void gn_pcp_write_map(uint8_t out[GN_PCP_MAP], const struct gn_pcp_map *map);
/* Asks for nothing but the server's epoch (section 14.1). */
void gn_pcp_write_announce(uint8_t out[GN_PCP_HEADER], const struct gn_addr *client);
/* MALFORMED: no answer to one of the two. VERSION: the server speaks another version, such as NAT-PMP. */
GN_MUST_CHECK enum gn_err gn_pcp_read(struct gn_pcp_answer *out, const uint8_t *data, size_t len);

#endif
