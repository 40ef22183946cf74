/* overlay/kad/reach/probe.h - tests whether this node is reachable from the Internet, and so whether it acts as a DHT
 * server.
 *
 * On a private network a node is a server immediately. A network is private if private addresses are allowed, all
 * local addresses are private, and no peer has replied from a public address. If the node has a private IPv4 address,
 * its own IPv6 /48 counts as private too, because dual-stack pods and LANs have public IPv6 addresses. For a node that
 * a bootstrap name lists, in a network with a key, a public peer counts only if a NAT separates the two. A node that
 * every peer sees through a NAT, such as a container, first needs an announced address, one dial-back or one
 * unsolicited request.
 *
 * Elsewhere, each address must be proved by dial-backs. The node sends PROBE_ME with a nonce, and another node sends
 * a PING with that nonce to the address. The PING counts only if a restrictive NAT or firewall would have dropped
 * it:
 *
 * - For an interface address, or a mapped or configured address, the PING must originate from an IP address and port
 * that this node has not contacted. Dial-backs are sent from a dedicated port for this reason.
 * - For an address that only peers report, the PING must originate from an IP address that this node has not contacted,
 *   because some NATs admit all ports of a known host. The address must also have been stable for 20 minutes.
 *
 * Two dial-backs from different wide address groups make the node a server. One is enough if no node of another
 * group is known. An unsolicited query also counts. The test is repeated hourly, and two consecutive failures revoke
 * the proof. A proof also ends when the node has lost all of its previous interface addresses of that family.
 *
 * The only server of a network has no peer to ask for a dial-back, and after a restart its clients' queries do not look
 * unsolicited. An address is therefore presumed reachable if peers query it while no other server is known. When a
 * server becomes known, the presumption ends unless a dial-back confirms it in time.
 */
#ifndef GN_OVERLAY_KAD_REACH_PROBE_H
#define GN_OVERLAY_KAD_REACH_PROBE_H

#include <stdint.h>

#include "base/ratelimit.h"
#include "base/time.h"
#include "overlay/io.h"
#include "overlay/kad/address_book.h"
#include "overlay/kad/server/server.h"

#define GN_PROBE_GROUPS 2U
#define GN_PROBE_STABLE_US GN_MINUTES(20)
#define GN_PROBE_FIRST_US GN_MS(500) /* Delay of the first dial-back request. The delay doubles with each attempt. */
#define GN_PROBE_LONGEST_US GN_MINUTES(30)
#define GN_PROBE_SERVER_EVERY_US GN_HOURS(1)
#define GN_PROBE_FAILURES 2U
/* After this many attempts, a single dial-back proves that an address is reachable, provided that no node in another
 * /16 or /32 network is known. */
#define GN_PROBE_FEW 3U
/* Number of reachability tests for the addresses at which peers see this node: one for IPv4 and one for IPv6. They
 * come first in the array of tests. */
#define GN_PROBE_SEEN 2U
#define GN_PROBE_REQUESTERS 4U

struct gn_kad;
struct gn_observed;

/* The strongest kind of query that has arrived at an address while no peer could test that address. */
enum gn_proof_visit {
    GN_VISIT_NONE,
    GN_VISIT_PING,    /* Peers also ping clients, through the holes that those have opened in their firewalls. */
    GN_VISIT_REQUEST, /* A lookup or a write, which peers send only to a node in their routing tables. */
};

/* The state of the reachability test for one address. */
struct gn_proof {
    /* The address to test, or family GN_ADDR_NONE if this entry is unused. The first GN_PROBE_SEEN entries use only
     * the address family. */
    struct gn_addr addr;
    uint64_t groups[GN_PROBE_GROUPS]; /* The /16 or /32 networks from which dial-backs have arrived. */
    gn_time_us due;
    gn_time_us presumed_until; /* Nonzero while the address is presumed reachable without a proof. */
    uint8_t nonce[GN_MSG_NONCE_BYTES];
    uint8_t groups_len;
    uint8_t tries; /* Number of attempts since the test was last restarted. */
    uint8_t failures;
    uint8_t promised;  /* Nonzero if a peer has agreed to dial back in the current round. */
    uint8_t visit;     /* A value of enum gn_proof_visit. */
    bool answered;     /* A dial-back has arrived in the current round. */
    bool dialled_back; /* One of `groups` was added by a dial-back, which no earlier traffic can have let in. */
    bool proved;
};

/* Returns true if the address is proved or presumed reachable. */
static inline bool gn_proof_holds(const struct gn_proof *a)
{
    return a->proved || a->presumed_until != 0;
}

#define GN_PROBE_PROOFS (GN_PROBE_SEEN + GN_SELF_OUTER_MAX)

struct gn_reach_probe {
    /* Rate limits for forwarding PROBE_ME requests and for dialling back other nodes. Each allows one per second. */
    struct gn_ratelimit passing;
    struct gn_ratelimit dialling;
    struct gn_addr own[GN_SELF_ADDRS_MAX]; /* The addresses of the local interfaces. */
    struct gn_proof proofs[GN_PROBE_PROOFS];
    struct {
        /* A node that recently requested a dial-back. It can be asked to perform the dial-back for other nodes. */
        gn_book_handle node;
        gn_time_us at;
    } requesters[GN_PROBE_REQUESTERS];
    uint32_t declined; /* Number of replies with the status CLIENT. */
    uint8_t own_len;
    uint8_t next_requester;
    bool own_private;   /* There is at least one interface address, and all of them count as private. */
    bool local;         /* There is no route out of the local network. */
    bool among_private; /* A peer with a private address has seen this node at a private address, or reached it. */
    bool among_public;  /* A peer has replied from a public address, and not as described for among_routed. */
    bool among_routed;  /* A public peer has seen this node at a private address, so there is no NAT. */
    bool among_many;    /* The network has had more than k nodes, so not every server stores every value. */
    bool is_listed;     /* The network has a key, and a bootstrap name has an address of this node. */
    bool is_open;       /* A peer has seen this node without a NAT, or has passed the NAT of a private network. */
    bool has_joined;    /* A server with a public address has replied since this node started. */
    /* A node that is configured as a server runs no test. This is true once a peer has sent it an unsolicited request.
     */
    bool is_used;
    bool is_direct[GN_PROBE_SEEN]; /* Per address family: peers see this node at one of its interface addresses. */
    bool alone[GN_PROBE_SEEN];     /* Per address family: the last round found no node to ask for a dial-back. */
    bool unheard;                  /* No peer has replied since the last network change. */
};

/* Returns the index of the reachability test for the address at which peers see this node in this address family. */
static inline unsigned gn_probe_seen_at(uint8_t family)
{
    return family == GN_ADDR_V6 ? 1U : 0U;
}

/* Sets the initial client or server role from the configured mode. */
void gn_probe_init(struct gn_kad *k);
void gn_probe_fini(struct gn_kad *k);
/* Updates the addresses to test from a GN_IN_SELF input. */
void gn_probe_self(struct gn_kad *k, const struct gn_input_self *self);
void gn_probe_listed(struct gn_kad *k); /* Handles GN_IN_LISTED. */
/* Restarts all tests after a network change. The node keeps its role until a test fails. */
void gn_probe_reset(struct gn_kad *k);
/* Records that the peer at `from` has replied and saw this node at `observed`. */
void gn_probe_heard(struct gn_kad *k, const struct gn_addr *from, const struct gn_addr *observed);
/* Handles GN_ALARM_PROBE by evaluating the previous dial-backs and requesting new ones. */
void gn_probe_alarm(struct gn_kad *k, const struct gn_observed *seen);
/* Records that a peer has agreed to dial back. `slot` identifies the tested address, as in the PROBE_ME query's
 * `purpose.slot`. */
void gn_probe_accepted(struct gn_kad *k, uint8_t slot);

/* The properties of an incoming query that matter for the reachability test. */
struct gn_probe_query {
    const struct gn_addr *from;
    /* The address that the sender dialled. Its family is GN_ADDR_NONE if the query does not say. */
    const struct gn_addr *dialled;
    const uint8_t *nonce; /* The nonce of a dial-back PING, or NULL. */
    bool is_request;      /* The query is neither a PING nor a PROBE_ME. */
    bool is_acquainted;   /* This node has recently sent traffic other than queries to the sender's IP address. */
};
/* Counts an incoming query as proof of reachability if it is a dial-back or is unsolicited. */
void gn_probe_on_query(struct gn_kad *k, const struct gn_observed *seen, const struct gn_probe_query *query);
/* Returns true if this node has a public address of its own, or a configured or mapped one, proved or not. On a
 * private network, returns true during the first dial-backs. */
bool gn_probe_may_succeed(const struct gn_kad *k);
/* Returns true if the query must get the status CLIENT, because values would be unreadable on this node. Other clients
 * answer, which lets a few machines without a server form a network. */
bool gn_probe_declines(struct gn_kad *k, const struct gn_input_query *in, unsigned method);
void gn_probe_declined(struct gn_kad *k, const struct gn_id *peer); /* Handles a reply with that status. */
/* Returns true if `dialled` is certainly not an address of this node, which means that another node forwarded the
 * query. */
bool gn_probe_is_foreign(const struct gn_kad *k, const struct gn_addr *dialled);
/* Returns true if `addr` is private, or is in the public /48 of a node whose IPv4 addresses are private. For a listed
 * node, the whole /32 counts. */
bool gn_probe_is_inside(const struct gn_reach_probe *p, const struct gn_addr *addr);
/* Returns true if this node may send its contact to `to`, because it is reachable in that address family or private
 * network. */
bool gn_probe_introduces(const struct gn_kad *k, const struct gn_addr *to);
/* Finds the address to advertise to the peer at `to`. If the address at which peers see this node is not proved
 * reachable, but a different external address of the family is, sets `out` to that external address. Between private
 * addresses, no proof is needed. Otherwise sets the family of `out` to GN_ADDR_NONE. */
void gn_probe_reached(const struct gn_kad *k, struct gn_addr *out, const struct gn_addr *to);
/* Returns true if any address of this node is proved or presumed reachable from the Internet. */
bool gn_probe_is_public(const struct gn_kad *k);
/* Returns true if this node has chosen to be a server without any proof. */
bool gn_probe_is_presumed(const struct gn_kad *k);
/* Returns true if peers do not see this node at an interface address of the family, which indicates a NAT. */
bool gn_probe_is_translated(const struct gn_kad *k, uint8_t family);
/* Returns true if `addr` is an external address from GN_IN_SELF and has been proved reachable. */
bool gn_probe_is_proved(const struct gn_kad *k, const struct gn_addr *addr);
/* Performs or delegates a dial-back for another node. Returns GN_E_NOT_FOUND if there is no node to delegate to, or
 * GN_E_FULL if a rate limit or queue is exhausted. */
GN_MUST_CHECK enum gn_err gn_probe_help(struct gn_kad *k, const struct gn_server_probe *wanted);

#endif
