/* transport/mdns/txt_record.h - what a node says about itself in its LAN: readable, or for members of its network
 * alone.
 *
 * Life: plain calls. Threads: any. Purity: pure.
 *
 * Open networks use plain DNS-SD (docs/reference/protocol.md): `_ghostnet._udp`, a port, addresses, and a text with the
 * node's id and a tag of the network. One with a key names its service by a hash under that key, tells neither port nor
 * addresses, and its text is sealed (XChaCha20-Poly1305) and always of the same length: without the key nothing can be
 * learnt from it.
 */
#ifndef GN_TRANSPORT_MDNS_TXT_RECORD_H
#define GN_TRANSPORT_MDNS_TXT_RECORD_H

#include "base/id.h"
#include "transport/mdns/mdns.h"

struct gn_txt_record {
    struct gn_id id;
    struct gn_addr addrs[GN_MDNS_ADDRS_MAX];
    size_t addrs_len;
};

/* The bytes and names that struct gn_mdns_config borrows. */
struct gn_txt_record_text {
    char service[GN_MDNS_SERVICE_MAX + 1];
    char instance[GN_MDNS_LABEL_MAX + 1];
    uint8_t txt[GN_MDNS_TXT_MAX];
    size_t txt_len;
};

/* sealed: the network has a key. rng gives the names and nonces of sealed ones. */
void gn_txt_record_write(struct gn_txt_record_text *out, const struct gn_txt_record *card, const uint8_t net_id[16],
                         bool sealed, struct gn_rng *rng);
/* MALFORMED: no card. NOT_FOUND: one of another network. AUTH: sealed, with another key or changed. */
GN_MUST_CHECK enum gn_err gn_txt_record_read(struct gn_txt_record *out, const struct gn_mdns_neighbour *from,
                                             const uint8_t net_id[16], bool sealed);

#endif
