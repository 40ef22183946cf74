/* transport/traversal/trace.h - a log of the steps taken to reach peers, which explains slow or failed connections.
 *
 * The log keeps the latest GN_TRAVERSAL_STEPS steps of all peers together.
 */
#ifndef GN_TRANSPORT_TRAVERSAL_TRACE_H
#define GN_TRANSPORT_TRAVERSAL_TRACE_H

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
    /* Steps of a search for paths. */
    GN_TRAVERSAL_ASKED,        /* An address of the peer was probed. */
    GN_TRAVERSAL_ANSWERED,     /* The peer responded to a probe. */
    GN_TRAVERSAL_SILENT,       /* The search ended without a response from this address. */
    GN_TRAVERSAL_RECORD_ASKED, /* A DHT lookup of the peer's signed record started. */
    GN_TRAVERSAL_RECORD_FOUND,
    GN_TRAVERSAL_RECORD_NONE,
    GN_TRAVERSAL_RELAY_ASKED,   /* A circuit to the peer was requested from a relay. */
    GN_TRAVERSAL_RELAY_READY,   /* The relay created the circuit and reported the peer's address. */
    GN_TRAVERSAL_RELAY_FAILED,  /* The relay did not create a circuit, and `why` gives the reason. */
    GN_TRAVERSAL_RELAY_LIMITED, /* A limit of the relay refuses or slows the traffic, and `why` names that limit. */
    /* Steps of hole punching. */
    GN_TRAVERSAL_PROBED, /* Hole punching probes are being sent to this address. */
    /* Probing of random ports started, because one of the two NATs uses a different port for each destination. */
    GN_TRAVERSAL_SEARCH,
    GN_TRAVERSAL_HEARD,  /* A probe from the peer arrived from this address. */
    GN_TRAVERSAL_OPEN,   /* The direct path works in both directions. */
    GN_TRAVERSAL_CLOSED, /* No direct path was found, and `why` gives the reason. */
    /* Steps of a meeting through the Mainline DHT. */
    GN_TRAVERSAL_MAINLINE_ASKED,     /* A lookup of the peer's record started. */
    GN_TRAVERSAL_MAINLINE_REQUESTED, /* A request for hole punching is stored in the peer's mailbox. */
    GN_TRAVERSAL_MAINLINE_FAILED,    /* Mainline has not led to a path, and `why` gives the reason. */
};
const char *gn_traversal_what_name(enum gn_traversal_what what); /* Returns a stable name such as "record-found". */
const char *gn_traversal_what_text(enum gn_traversal_what what); /* Returns a human-readable description of the step. */

struct gn_traversal_step {
    enum gn_traversal_what what;
    gn_time_us at;
    struct gn_id peer;
    struct gn_contact via; /* The address or relay involved. The family is GN_ADDR_NONE if there is none. */
    const char *why;       /* A string literal with the reason, or NULL. */
};

/* A histogram of durations. counts[i] is the number of durations that are longer than gn_traversal_trace_bounds[i -
 * 1] seconds and at most gn_traversal_trace_bounds[i] seconds. */
struct gn_traversal_times {
    uint64_t counts[GN_TRAVERSAL_TIMES];
    uint64_t count; /* Total number of samples. */
    gn_time_us sum;
};
extern const double gn_traversal_trace_bounds[GN_TRAVERSAL_TIMES];

enum gn_traversal_span {
    GN_TRAVERSAL_FIRST_BYTE, /* Time from the start of a search until a connection is established. */
    /* Time from establishing a connection until its path is direct, or 0 if it was direct from the start. */
    GN_TRAVERSAL_DIRECT,
    GN_TRAVERSAL_SPANS,
};

GN_MUST_CHECK enum gn_err gn_traversal_trace_new(struct gn_traversal_trace **out, const struct gn_alloc *alloc);
void gn_traversal_trace_free(struct gn_traversal_trace *s); /* `s` may be NULL. */

/* Adds a step, replacing the oldest step if the log is full. `why` is not copied. `via` and `why` may be NULL. */
void gn_traversal_trace_tell(struct gn_traversal_trace *s, gn_time_us at, enum gn_traversal_what what,
                             const struct gn_id *peer, const struct gn_contact *via, const char *why);
/* Reads the first step for `peer` (or any peer, if NULL) whose number is at least `*next`, and advances `*next`.
 * Start with 0 for all stored steps, or with gn_traversal_trace_end for new steps only. Returns false if there is no
 * such step. */
bool gn_traversal_trace_next(const struct gn_traversal_trace *s, struct gn_traversal_step *out, uint64_t *next,
                             const struct gn_id *peer);
uint64_t gn_traversal_trace_end(const struct gn_traversal_trace *s);

void gn_traversal_trace_took(struct gn_traversal_trace *s, enum gn_traversal_span span, gn_time_us took);
/* Counts the outcome of a hole punching attempt, by the mapping behaviour of both NATs. */
void gn_traversal_trace_tried(struct gn_traversal_trace *s, enum gn_nat_candidates_port own,
                              enum gn_nat_candidates_port peer, bool open);
uint64_t gn_traversal_trace_tries(const struct gn_traversal_trace *s, enum gn_nat_candidates_port own,
                                  enum gn_nat_candidates_port peer, bool open);
/* Returns the histogram for `span`, which the trace owns. */
const struct gn_traversal_times *gn_traversal_trace_times(const struct gn_traversal_trace *s,
                                                          enum gn_traversal_span span);

#endif
