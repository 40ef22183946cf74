/* tests/support/mainline_model.h - a model of the Mainline DHT, which computes the response to each query.
 *
 * Each node exists in IPv4 and in IPv6, with separate ids and storage, and has a /16 and a /32 of its own. Routing
 * tables are computed on demand and include dead nodes. As in libtorrent, tokens are tied to the client's IP address
 * and last five to ten minutes. Items expire after two hours, and announced peers after 30 minutes.
 * A node ignores a client for five minutes after 50 queries in 10 s.
 */
#ifndef GN_TESTS_SUPPORT_MAINLINE_MODEL_H
#define GN_TESTS_SUPPORT_MAINLINE_MODEL_H

#include "transport/mainline/krpc.h"

#define MAINLINE_MODEL_PORT 6881U
#define MAINLINE_MODEL_BOOTSTRAP 3U /* The first nodes are always honest, and serve as bootstrap hosts. */

enum mainline_behaviour {
    MAINLINE_HONEST,
    MAINLINE_DEAD,
    /* These nodes lack BEP 44 or BEP 42. */
    MAINLINE_REJECTS_GET, /* The node responds to get and put with error 204. */
    MAINLINE_IGNORES_GET,
    MAINLINE_ROUTES_GET, /* The node treats get as find_node. */
    MAINLINE_INVALID_ID,
    /* These nodes lie. */
    MAINLINE_FORGES,          /* The node returns altered items with a higher sequence number. */
    MAINLINE_FORGETS,         /* The node confirms writes, and stores nothing. */
    MAINLINE_KEEPS_FIRST,     /* The node confirms writes, and never replaces an item. */
    MAINLINE_CLAIMS_CONFLICT, /* The node responds to each put with error 301. */
    MAINLINE_MISLEADS,        /* The node reports a wrong address, and lists private and invented nodes and peers. */
    MAINLINE_TRUNCATES,
    /* These nodes follow other programs than libtorrent. */
    MAINLINE_UTORRENT,     /* The node reads 32 bits of `cas`, ignores `want`, and omits `ip` after get and put. */
    MAINLINE_TRANSMISSION, /* The node has an invalid id, ignores get and put, and always omits `ip`. */
    MAINLINE_CRAWLER,      /* The node claims an id near each target, lists other crawlers, and invents peers. */
    MAINLINE_BEHAVIOURS
};

/* The shares of the nodes, in percent. */
struct mainline_mix {
    unsigned dead, old, lying;
    unsigned utorrent, transmission, crawlers; /* These are shares of the remaining nodes. */
    unsigned
        churn; /* The share that is offline. Each node decides every 15 minutes, and loses its items if it leaves. */
    unsigned busy; /* The share of the queries that nodes drop because of their upload limits. */
};

struct mainline_model;

/* Creates a model with up to 4,000 nodes. Aborts if there is no memory. */
struct mainline_model *mainline_model_new(uint64_t seed, unsigned nodes, struct mainline_mix mix);
void mainline_model_free(struct mainline_model *m);
struct gn_addr mainline_model_addr(unsigned node, enum gn_addr_family family);
/* Returns the number of the node at `addr`, or -1. */
int mainline_model_node_at(const struct mainline_model *m, const struct gn_addr *addr);
void mainline_model_set(struct mainline_model *m, unsigned node, enum mainline_behaviour behaviour);
/* Returns the node that is `rank` places from the nearest to `target`. */
unsigned mainline_model_nearest(const struct mainline_model *m, const uint8_t *target, enum gn_addr_family family,
                                unsigned rank);
/* Returns true if the node stores an item under `target`. */
bool mainline_model_has(const struct mainline_model *m, unsigned node, enum gn_addr_family family,
                        const uint8_t *target);
/* Handles a query from `from` to `to`. Returns the length of the response in `out`, or 0 if there is none. */
size_t mainline_model_respond(struct mainline_model *m, uint8_t out[GN_KRPC_RESPONSE_MAX], struct gn_slice query,
                              const struct gn_addr *from, const struct gn_addr *to, gn_time_us now);

#endif
