/* transport/udp/packet.h - descriptions of a received datagram and of a batch of datagrams to send. */
#ifndef GN_UDP_PACKET_H
#define GN_UDP_PACKET_H

#include <stddef.h>
#include <stdint.h>

#include "base/addr.h"

/* One received datagram. Datagrams that the kernel coalesced have already been split. */
struct gn_udp_packet {
    struct gn_addr local;  /* The local address and port at which the datagram arrived. */
    struct gn_addr remote; /* The sender's address. */
    const uint8_t *data;   /* The payload, which is valid only during the call that receives this struct. */
    size_t len;
    uint8_t ecn; /* The two ECN bits of the IP header (RFC 3168 section 5). */
};

/* A train is a batch of datagrams to one address, stored consecutively in a buffer. Each datagram has `segment`
 * bytes, except that the last may be shorter. */
struct gn_udp_train {
    /* The source address. The kernel chooses one if the family is GN_ADDR_NONE or the IP is unspecified. */
    struct gn_addr local;
    struct gn_addr remote;
    size_t len;     /* Total size of all datagrams in bytes. */
    size_t segment; /* Size of each datagram. A value of at least `len` means a single datagram. */
    uint8_t ecn;
};

#endif
