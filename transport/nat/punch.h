/* transport/nat/punch.h - the probes with which two nodes behind NATs open a direct path.
 *
 * The nodes first exchange a secret and their addresses through a relay. Then both send probes, so that each NAT has
 * a mapping before the other side's packets arrive. The first two probes to each address have a low TTL. They open
 * the local NAT without reaching the remote one, because some NATs change ports after an unsolicited packet. A
 * response goes to the probe's source address, which may be peer-reflexive (RFC 8445).
 *
 * The format is in docs/protocol/connections.md, "Opening a direct path".
 */
#ifndef GN_NAT_PUNCH_H
#define GN_NAT_PUNCH_H

#include <stddef.h>
#include <stdint.h>

#include "base/addr.h"
#include "base/rng.h"
#include "base/slice.h"
#include "base/time.h"

#define GN_PUNCH_SECRET 16U
#define GN_PUNCH_PACKET 0x09U
#define GN_PUNCH_BYTES 27U /* Size of a probe in bytes. Its layout is 0x09 | type u8 | number u8 | name 8 | MAC 16. */
/* Size in bytes of the probe's "name" field, which identifies the hole punching attempt. */
#define GN_PUNCH_NAME 8U
#define GN_PUNCH_TARGETS_MAX 12U
/* TTL of the first probes. It is high enough to pass the home NAT and the ISP's NAT, but too low to reach the peer. */
#define GN_PUNCH_TTL 5U
#define GN_PUNCH_LASTS GN_SECONDS(5)
#define GN_PUNCH_PORTS 256U /* Number of ports that one side keeps open while the other side probes random ports. */
/* Number of random ports to probe while the peer keeps GN_PUNCH_PORTS ports open. This finds an open port in 99.9%
 * of cases. */
#define GN_PUNCH_GUESSES 2048U
#define GN_PUNCH_SEARCH_LASTS GN_SECONDS(15)

struct gn_punch_target {
    struct gn_addr addr;
    gn_time_us next_at;
    unsigned sent;
};

struct gn_punch {
    uint8_t secret[GN_PUNCH_SECRET];
    uint8_t name[GN_PUNCH_NAME];
    bool initiator; /* True on the initiating side. Probes carry this flag, so that a reflected probe is rejected. */
    struct gn_punch_target targets[GN_PUNCH_TARGETS_MAX];
    size_t targets_len;
    gn_time_us began_at, until;
    struct gn_rng *rng;   /* Borrowed generator for jitter and random ports. */
    struct gn_addr found; /* The address from which a probe was acknowledged. The family is GN_ADDR_NONE until then. */
    /* The peer's IP addresses at which random ports are probed in turn. The family is GN_ADDR_NONE if no random ports
     * are probed. */
    struct gn_addr guess[2];
    gn_time_us guess_at;
    unsigned guesses;
};

struct gn_punch_packet {
    struct gn_addr to;
    uint8_t ttl; /* The IP hop limit, or 0 for the default. */
    uint8_t bytes[GN_PUNCH_BYTES];
};

/* Starts an attempt with a copy of the secret. Add the addresses to probe with gn_punch_add. */
void gn_punch_begin(struct gn_punch *p, const uint8_t secret[GN_PUNCH_SECRET], bool initiator, struct gn_rng *rng,
                    gn_time_us now);
void gn_punch_add(struct gn_punch *p, const struct gn_addr *addr, gn_time_us now);
/* Works like gn_punch_add, but skips the probes with a low TTL, because the peer's NAT is already open. */
void gn_punch_add_open(struct gn_punch *p, const struct gn_addr *addr, gn_time_us now);
/* Starts probing up to GN_PUNCH_GUESSES random ports, while the peer holds many ports open. The probes alternate
 * between the two addresses, which may be equal. */
void gn_punch_guess(struct gn_punch *p, const struct gn_addr *first, const struct gn_addr *second, gn_time_us now);
/* Extends the attempt's time limit, because this side is keeping many ports open while the peer probes random ports.
 * gn_punch_probe builds the packet to send from each port. */
void gn_punch_hold(struct gn_punch *p, gn_time_us now);
void gn_punch_probe(const struct gn_punch *p, struct gn_punch_packet *out, const struct gn_addr *to);
/* Writes the next probe that is due to `out`. Returns false if none is due. */
bool gn_punch_next(struct gn_punch *p, struct gn_punch_packet *out, gn_time_us now);
/* Returns when the next probe is due, or GN_TIME_NEVER if the attempt has ended. */
gn_time_us gn_punch_deadline(const struct gn_punch *p);
/* Returns a pointer to the field of the probe `bytes` that identifies its hole punching attempt. */
const uint8_t *gn_punch_name_of(const uint8_t bytes[GN_PUNCH_BYTES]);
/* Handles a probe or response, ignoring it if the MAC is invalid. Returns true if `*answer` must be sent. Sets
 * p->found when the path works in both directions. */
bool gn_punch_receive(struct gn_punch *p, struct gn_punch_packet *answer, const struct gn_addr *from,
                      const uint8_t bytes[GN_PUNCH_BYTES], gn_time_us now);

#endif
