/* transport/mdns/txt_record.h - the names and the TXT record with which a node announces itself on a LAN.
 *
 * A public network uses plain DNS-SD with the service `_ghostnet._udp`, and the TXT record holds the node's id and a
 * network tag. A network with a key uses a hashed service name, announces no port or address records, and encrypts a
 * fixed-size TXT record.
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

/* Builds the names and the TXT data. `sealed` is true for a network with a key, and `rng` then supplies the instance
 * name and the nonce. */
void gn_txt_record_write(struct gn_txt_record_text *out, const struct gn_txt_record *card, const uint8_t net_id[16],
                         bool sealed, struct gn_rng *rng);
/* Parses a neighbour's TXT data. Returns GN_E_MALFORMED if it is invalid, GN_E_NOT_FOUND if it belongs to another
 * network, and GN_E_AUTH if decryption fails. */
GN_MUST_CHECK enum gn_err gn_txt_record_read(struct gn_txt_record *out, const struct gn_mdns_neighbour *from,
                                             const uint8_t net_id[16], bool sealed);

#endif
