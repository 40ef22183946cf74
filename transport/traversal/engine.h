/* transport/traversal/engine.h - how others reach a node, and how it reaches them: relays, circuits, probes, direct
 * paths.
 *
 * Life: gn_traversal_engine_new, before anything opens streams .. gn_traversal_engine_free, after the links have
 * stopped. Threads: one owner. Purity: pure. Design and limits: docs/design/transport.md.
 *
 * A node that serves the DHT is dialled directly, and relays for others (serve.h). One that cannot be dialled keeps
 * reservations at relays and names them in a signed record (home.h). A part that wants a connection asks the links,
 * which ask here for ways (find.h). What goes through a relay moves to a direct path (direct.h).
 */
#ifndef GN_TRANSPORT_TRAVERSAL_ENGINE_H
#define GN_TRANSPORT_TRAVERSAL_ENGINE_H

#include "transport/nat/relay/relay.h"
#include "transport/traversal/env.h"
#include "transport/udp/demux.h"

struct gn_traversal_engine;

enum gn_traversal_relay {
    GN_TRAVERSAL_RELAY_AUTO, /* while it serves the DHT */
    GN_TRAVERSAL_RELAY_ON,
    GN_TRAVERSAL_RELAY_OFF,
};

struct gn_traversal_engine_config {
    const struct gn_alloc *alloc;
    const struct gn_log *log;
    struct gn_links *links; /* borrowed; gets a finder */
    struct gn_id self;
    uint8_t rng_seed[32];
    const struct gn_traversal_calls *calls; /* borrowed, and ctx */
    void *ctx;
    enum gn_traversal_relay relay;
    uint64_t relay_rate;  /* bytes per second for all that it relays; 0: no limit */
    uint64_t relay_month; /* bytes for the same in any 30 days; 0: no limit */
    bool own_network;     /* only people with our key get here: a circuit has no limit of its own */
    /* All that the engine hears and asks goes there, from its first moment: gn_traversal_engine_again. put NULL:
     * nowhere. It has the seed, so it is as secret as what it tells. */
    struct gn_traversal_sink sink;
};

/* What a user is told. */
struct gn_traversal_status {
    bool direct;                                            /* others dial us: we serve the DHT */
    struct gn_contact relays[GN_NAT_CANDIDATES_RELAYS_MAX]; /* through which we are reached */
    size_t relays_len;
    bool relaying;                     /* for others, if they ask */
    size_t reservations, circuits;     /* of others, now */
    struct gn_relay_counters counters; /* of what we relayed */
    uint64_t bytes_in, bytes_out;      /* of our own connections, through relays */
    /* Where UDP is blocked, which the daemon adds (node/traversal): */
    size_t exits;       /* other nodes that are let out here, now */
    const char *tunnel; /* URL of the node that lets us out; NULL: UDP does */
};

GN_MUST_CHECK enum gn_err gn_traversal_engine_new(struct gn_traversal_engine **out,
                                                  const struct gn_traversal_engine_config *config);
/* Makes an engine again from what another one of the same build has written down, without links and without a node.
 * Borrows the record until it is freed. MALFORMED: it is none. */
GN_MUST_CHECK enum gn_err gn_traversal_engine_again(struct gn_traversal_engine **out, const struct gn_alloc *alloc,
                                                    const struct gn_log *log, struct gn_slice record);
/* Such an engine hears what the other one heard next. NOT_FOUND: that was all. CHANGED: it asks something else than
 * that one did, and goes on no more. MALFORMED: the record is damaged here. */
GN_MUST_CHECK enum gn_err gn_traversal_engine_repeat(struct gn_traversal_engine *e);
/* No more ways are looked for. */
void gn_traversal_engine_stop(struct gn_traversal_engine *e);
void gn_traversal_engine_free(struct gn_traversal_engine *e); /* NULL is fine */

/* Returns when to be called next; calls->wake asks for it sooner. */
gn_time_us gn_traversal_engine_tick(struct gn_traversal_engine *e);
/* A packet of kind RELAYED or PROBE. True: it was for an attempt or a circuit that stands. */
bool gn_traversal_engine_packet(struct gn_traversal_engine *e, enum gn_demux_kind kind,
                                const struct gn_udp_packet *packet);
/* A train of QUIC to a relayed address: puts headers in. False: there is no such path any more. `buf` has
 * GN_CIRCUITS_TRAIN_ROOM bytes more than the train. */
bool gn_traversal_engine_train(struct gn_traversal_engine *e, struct gn_udp_train *train, uint8_t *buf);
/* Answers to calls->probe, look_up and publish. The first gives false when the cookie is none of ours. */
bool gn_traversal_engine_answered(struct gn_traversal_engine *e, uint64_t cookie, const struct gn_contact *from);
void gn_traversal_engine_record(struct gn_traversal_engine *e, const struct gn_id *peer, struct gn_slice ways);
void gn_traversal_engine_record_over(struct gn_traversal_engine *e, const struct gn_id *peer);
void gn_traversal_engine_published(struct gn_traversal_engine *e, enum gn_err err);
/* This address may lead to a peer that a connection is wanted to: it is tried, too. */
void gn_traversal_engine_hint(struct gn_traversal_engine *e, const struct gn_contact *peer);

void gn_traversal_engine_status(const struct gn_traversal_engine *e, struct gn_traversal_status *out);
/* What was tried lately. Borrowed, as the relay's book. */
const struct gn_traversal_trace *gn_traversal_engine_trace(const struct gn_traversal_engine *e);
struct gn_relay *gn_traversal_engine_book(const struct gn_traversal_engine *e);
/* The circuit behind an address of a connection (gn_addr_is_relayed); NULL: there is none any more. */
const struct gn_circuit *gn_traversal_engine_circuit(const struct gn_traversal_engine *e, const struct gn_addr *name);

#endif
