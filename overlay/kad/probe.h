/* overlay/kad/probe.h - do strangers reach us, and at which address? Decides whether the node serves the DHT.
 *
 * Life: a pointer in struct gn_kad, NULL at first: most nodes of a simulation need none of this; gn_probe_fini frees
 * it. Threads: one owner. Purity: pure.
 *
 * On a network of private addresses (they are allowed, all of ours are private, and so are those of all nodes that have
 * answered; or nothing leads out of it) a node is a server at once. Anywhere else it has to be proved, address by
 * address: we send PROBE_ME{nonce}, and another node sends one PING with the nonce to the address that is to be proved.
 * It counts when a NAT or firewall before us would have kept it out, had it been closed to strangers:
 *
 * - an address of our own interface, or one that a router maps to us or the owner named: from an address and port that
 *   we have sent nothing to. For this a dial-back comes from a port of its own, so that acquaintances can make one;
 * - an address that only others see: from an IP that we have sent nothing to, since some NATs let in all of its ports;
 *   and it must have been the same for 20 min: such mappings come and go.
 *
 * Two dial-backs from distinct wide groups make a server; one is enough as long as no node of another group is known. A
 * node that asks us something and was never sent anything counts as one, too: so the first node of a network finds out.
 * Every hour they are repeated, and two failures in a row end it.
 */
#ifndef GN_OVERLAY_KAD_PROBE_H
#define GN_OVERLAY_KAD_PROBE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/ratelimit.h"
#include "base/time.h"
#include "overlay/io.h"
#include "overlay/kad/address_book.h"
#include "overlay/kad/server.h"

#define GN_PROBE_GROUPS 2U
#define GN_PROBE_STABLE_US GN_MINUTES(20)
#define GN_PROBE_FIRST_US GN_MS(500) /* after the first answer of any node; then after twice as long each time */
#define GN_PROBE_LONGEST_US GN_MINUTES(30)
#define GN_PROBE_SERVER_EVERY_US GN_HOURS(1)
#define GN_PROBE_FAILURES 2U
#define GN_PROBE_FEW 3U  /* after so many dial-backs asked for it is clear how few groups there are */
#define GN_PROBE_SEEN 2U /* the address that peers see: over IPv4, over IPv6 */
#define GN_PROBE_REQUESTERS 4U

struct gn_kad;
struct gn_observed;

/* An address that is to be proved. */
struct gn_proof {
    struct gn_addr addr; /* of the first GN_PROBE_SEEN only the family counts; NONE: there is nothing to prove */
    uint64_t groups[GN_PROBE_GROUPS]; /* wide groups that reached us there */
    gn_time_us due;
    uint8_t nonce[GN_MSG_NONCE_BYTES];
    uint8_t groups_len;
    uint8_t tries; /* since something changed */
    uint8_t failures;
    uint8_t promised; /* how many said that there will be a dial-back */
    bool answered;    /* there was one */
    bool proved;
};

#define GN_PROBE_PROOFS (GN_PROBE_SEEN + GN_SELF_OUTER_MAX)

struct gn_probe {
    struct gn_ratelimit passing; /* PROBE_ME we hand on, PINGs we send for others: 1/s each */
    struct gn_ratelimit dialling;
    struct gn_addr own[GN_SELF_ADDRS_MAX]; /* of interfaces */
    struct gn_proof proofs[GN_PROBE_PROOFS];
    struct {
        gn_book_handle node; /* asked us for a dial-back lately: a stranger to all who ask now */
        gn_time_us at;
    } requesters[GN_PROBE_REQUESTERS];
    uint8_t own_len;
    uint8_t next_requester;
    bool own_private;              /* there are some, and none is public */
    bool local;                    /* no way leads out of our network */
    bool among_private;            /* a peer with a private address sees us at a private one */
    bool among_public;             /* a node has answered from a public address */
    bool is_direct[GN_PROBE_SEEN]; /* peers see us at an address of an interface */
    bool alone;                    /* there was no node to ask */
    bool unheard;                  /* no node has answered since the network changed */
};

/* The place of what peers see of this family. */
static inline unsigned gn_probe_seen_at(uint8_t family)
{
    return family == GN_ADDR_V6 ? 1U : 0U;
}

/* Sets the mode to begin with. */
void gn_probe_init(struct gn_kad *k);
void gn_probe_fini(struct gn_kad *k);
/* Our addresses are known or changed: as GN_IN_SELF has them. */
void gn_probe_self(struct gn_kad *k, const struct gn_input_self *self);
/* The network changed: everything must be proved again, but we stay what we are until a probe fails. */
void gn_probe_reset(struct gn_kad *k);
/* A node answered a query of ours and saw us at `observed`. */
void gn_probe_heard(struct gn_kad *k, const struct gn_addr *from, const struct gn_addr *observed);
/* GN_ALARM_PROBE is due: asks for dial-backs, and judges those before. */
void gn_probe_alarm(struct gn_kad *k, const struct gn_observed *seen);
/* The node that we asked agrees: there will be a dial-back. `slot` is that of the call. */
void gn_probe_accepted(struct gn_kad *k, uint8_t slot);

/* A query that another node sent us. */
struct gn_probe_query {
    const struct gn_addr *from;
    const struct gn_addr *dialled; /* family NONE: not said */
    const uint8_t *nonce;          /* of a PING that has one; else NULL */
    bool is_acquainted;            /* we have sent something to this IP by other means than queries */
};
void gn_probe_on_query(struct gn_kad *k, const struct gn_observed *seen, const struct gn_probe_query *visit);
/* A query was sent to this address: certainly not one of ours? Another node passes it on then. */
bool gn_probe_is_foreign(const struct gn_kad *k, const struct gn_addr *dialled);
/* May we name ourselves to a node at this address: do others reach us in its part of the network? */
bool gn_probe_introduces(const struct gn_kad *k, const struct gn_addr *to);
/* Fills out with the address at which we are reached when it differs from what a peer of this family sees; else family
 * NONE. */
void gn_probe_reached(const struct gn_kad *k, struct gn_addr *out, uint8_t family);
/* Do peers see us, in this family, at an address that no interface has? A NAT translates it then. */
bool gn_probe_is_translated(const struct gn_kad *k, uint8_t family);
/* Is it one of the outer addresses of GN_IN_SELF, and has been proved? */
bool gn_probe_is_proved(const struct gn_kad *k, const struct gn_addr *addr);
/* The probe of another node. NOT_FOUND: no other node is known. FULL: rate limited, or no room to send. */
GN_MUST_CHECK enum gn_err gn_probe_help(struct gn_kad *k, const struct gn_server_probe *wanted);

#endif
