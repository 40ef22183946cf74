/* transport/traversal/trace.h - what was tried to reach peers, step by step: to explain why it took long, or failed.
 *
 * Life: gn_traversal_trace_new .. gn_traversal_trace_free. Threads: one owner. Purity: pure; time comes in.
 *
 * The latest GN_TRAVERSAL_STEPS of all peers are kept. To follow a peer, ask for the next one now and then.
 */
#ifndef GN_TRANSPORT_TRAVERSAL_TRACE_H
#define GN_TRANSPORT_TRAVERSAL_TRACE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/alloc.h"
#include "base/contact.h"
#include "base/err.h"
#include "base/time.h"
#include "transport/nat/candidates.h"

#define GN_TRAVERSAL_STEPS 256U
#define GN_TRAVERSAL_TIMES 9U

struct gn_traversal_trace;

enum gn_traversal_what {
    /* a search */
    GN_TRAVERSAL_ASKED,        /* this address: is the peer there? */
    GN_TRAVERSAL_ANSWERED,     /* it is */
    GN_TRAVERSAL_SILENT,       /* the search is over, and it has not answered */
    GN_TRAVERSAL_RECORD_ASKED, /* the DHT: how does the peer say that it is reached? */
    GN_TRAVERSAL_RECORD_FOUND,
    GN_TRAVERSAL_RECORD_NONE,
    GN_TRAVERSAL_RELAY_ASKED,  /* this relay: a circuit to the peer */
    GN_TRAVERSAL_RELAY_READY,  /* it made one, and sees the peer at this address */
    GN_TRAVERSAL_RELAY_FAILED, /* why */
    /* from a relay to a direct path */
    GN_TRAVERSAL_PROBED, /* both sides send to each other: this is an address of the peer */
    GN_TRAVERSAL_SEARCH, /* one side has another port for each peer: many are tried */
    GN_TRAVERSAL_HEARD,  /* a probe of the peer has come from there */
    GN_TRAVERSAL_OPEN,   /* this path works both ways */
    GN_TRAVERSAL_CLOSED, /* none was found: why */
};
const char *gn_traversal_what_name(enum gn_traversal_what what); /* "asked", "record-found": for programs */
const char *gn_traversal_what_text(enum gn_traversal_what what); /* for people */

struct gn_traversal_step {
    enum gn_traversal_what what;
    gn_time_us at;
    struct gn_id peer;
    struct gn_contact via; /* the address, or the relay; family NONE: neither */
    const char *why;       /* a literal; NULL: nothing to say */
};

/* How long something took: counts[i] of them up to gn_traversal_bounds[i] seconds, and more than the bound before. */
struct gn_traversal_times {
    uint64_t counts[GN_TRAVERSAL_TIMES];
    uint64_t count; /* of all */
    gn_time_us sum;
};
extern const double gn_traversal_trace_bounds[GN_TRAVERSAL_TIMES];

enum gn_traversal_span {
    GN_TRAVERSAL_FIRST_BYTE, /* from the request for a connection until it stood, over whatever path */
    GN_TRAVERSAL_DIRECT,     /* from then until it was direct; 0: it was so at once */
    GN_TRAVERSAL_SPANS,
};

GN_MUST_CHECK enum gn_err gn_traversal_trace_new(struct gn_traversal_trace **out, const struct gn_alloc *alloc);
void gn_traversal_trace_free(struct gn_traversal_trace *s); /* NULL is fine */

/* The oldest step goes. Copies all but `why`. via and why may be NULL. */
void gn_traversal_trace_tell(struct gn_traversal_trace *s, gn_time_us at, enum gn_traversal_what what,
                             const struct gn_id *peer, const struct gn_contact *via, const char *why);
/* Fills the first step of this peer (NULL: of any) whose number is *next or greater, and moves *next behind it. Begin
 * with 0 for all that is kept, or with gn_traversal_trace_end. False: there is none yet. */
bool gn_traversal_trace_next(const struct gn_traversal_trace *s, struct gn_traversal_step *out, uint64_t *next,
                             const struct gn_id *peer);
uint64_t gn_traversal_trace_end(const struct gn_traversal_trace *s);

void gn_traversal_trace_took(struct gn_traversal_trace *s, enum gn_traversal_span span, gn_time_us took);
/* How tries for a direct path have ended, by what the NATs of both sides do with ports. */
void gn_traversal_trace_tried(struct gn_traversal_trace *s, enum gn_nat_candidates_port own,
                              enum gn_nat_candidates_port peer, bool open);
uint64_t gn_traversal_trace_tries(const struct gn_traversal_trace *s, enum gn_nat_candidates_port own,
                                  enum gn_nat_candidates_port peer, bool open);
/* Borrowed. */
const struct gn_traversal_times *gn_traversal_trace_times(const struct gn_traversal_trace *s,
                                                          enum gn_traversal_span span);

#endif
