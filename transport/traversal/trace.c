/* transport/traversal/trace.c - a ring buffer of steps, and histograms of connection times. */
#include "transport/traversal/trace.h"

#include "base/check.h"

struct gn_traversal_trace {
    const struct gn_alloc *alloc;
    struct gn_traversal_step steps[GN_TRAVERSAL_STEPS]; /* Step number n is stored at index n % GN_TRAVERSAL_STEPS. */
    uint64_t end;                                       /* Number of the next step to be added. */
    struct gn_traversal_times times[GN_TRAVERSAL_SPANS];
    /* Number of hole punching attempts, indexed by this node's NAT type, the peer's NAT type, and whether the
     * attempt succeeded. */
    uint64_t tries[GN_NAT_CANDIDATES_PORTS][GN_NAT_CANDIDATES_PORTS][2];
};

static const struct {
    const char *what, *text;
} words[] = {
    [GN_TRAVERSAL_ASKED] = {"asked", "probing this address with up to four small packets"},
    [GN_TRAVERSAL_ANSWERED] = {"answered", "the peer responded"},
    [GN_TRAVERSAL_SILENT] = {"silent", "no response from this address"},
    [GN_TRAVERSAL_RECORD_ASKED] = {"record-asked", "looking up the peer's addresses and relays in the DHT"},
    [GN_TRAVERSAL_RECORD_FOUND] = {"record-found", "found the peer's signed record of addresses and relays"},
    [GN_TRAVERSAL_RECORD_NONE] = {"record-none", "the lookup found no usable relay for the peer"},
    [GN_TRAVERSAL_RELAY_ASKED] = {"relay-asked", "asking this relay for a connection to the peer"},
    [GN_TRAVERSAL_RELAY_READY] = {"relay-ready", "the relay connected to the peer, and sees the peer at this address"},
    [GN_TRAVERSAL_RELAY_FAILED] = {"relay-failed", "cannot reach the peer through this relay"},
    [GN_TRAVERSAL_RELAY_LIMITED] = {"relay-limited", "this relay limits the traffic with the peer"},
    [GN_TRAVERSAL_PROBED] = {"probed", "hole punching: sending probes to this address"},
    [GN_TRAVERSAL_SEARCH] = {"search",
                             "one NAT uses a different port for each peer; trying random ports for up to 15 s"},
    [GN_TRAVERSAL_HEARD] = {"heard", "received the peer's probe from this address"},
    [GN_TRAVERSAL_OPEN] = {"open", "the direct path works; moving the connection to this address"},
    [GN_TRAVERSAL_CLOSED] = {"closed", "no direct path"},
    [GN_TRAVERSAL_MAINLINE_ASKED] = {"mainline-asked", "looking up the peer's record in the Mainline DHT"},
    [GN_TRAVERSAL_MAINLINE_REQUESTED] = {"mainline-requested", "stored a request in the peer's Mainline mailbox"},
    [GN_TRAVERSAL_MAINLINE_FAILED] = {"mainline-failed", "cannot reach the peer through Mainline"},
};

const char *gn_traversal_what_name(enum gn_traversal_what what)
{
    return words[what].what;
}

const char *gn_traversal_what_text(enum gn_traversal_what what)
{
    return words[what].text;
}

const double gn_traversal_trace_bounds[GN_TRAVERSAL_TIMES] = {0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 60};

enum gn_err gn_traversal_trace_new(struct gn_traversal_trace **out, const struct gn_alloc *alloc)
{
    *out = gn_alloc_zeroed(alloc, 1, sizeof **out);
    if (!*out)
        return GN_E_NO_MEMORY;
    (*out)->alloc = alloc;
    return GN_OK;
}

void gn_traversal_trace_free(struct gn_traversal_trace *s)
{
    if (s)
        gn_alloc_free(s->alloc, s);
}

void gn_traversal_trace_tell(struct gn_traversal_trace *s, gn_time_us at, enum gn_traversal_what what,
                             const struct gn_id *peer, const struct gn_contact *via, const char *why)
{
    struct gn_traversal_step *step = &s->steps[s->end++ % GN_TRAVERSAL_STEPS];

    *step = (struct gn_traversal_step){.what = what, .at = at, .peer = *peer, .why = why};
    if (via)
        step->via = *via;
}

bool gn_traversal_trace_next(const struct gn_traversal_trace *s, struct gn_traversal_step *out, uint64_t *next,
                             const struct gn_id *peer)
{
    if (s->end > GN_TRAVERSAL_STEPS && *next < s->end - GN_TRAVERSAL_STEPS)
        *next = s->end - GN_TRAVERSAL_STEPS; /* Skip the steps that have been overwritten. */
    while (*next < s->end) {
        const struct gn_traversal_step *step = &s->steps[(*next)++ % GN_TRAVERSAL_STEPS];
        if (!peer || gn_id_eq(&step->peer, peer)) {
            *out = *step;
            return true;
        }
    }
    return false;
}

uint64_t gn_traversal_trace_end(const struct gn_traversal_trace *s)
{
    return s->end;
}

void gn_traversal_trace_took(struct gn_traversal_trace *s, enum gn_traversal_span span, gn_time_us took)
{
    struct gn_traversal_times *t = &s->times[span];

    GN_CHECK(span < GN_TRAVERSAL_SPANS);
    t->count++;
    t->sum = gn_time_add(t->sum, took);
    for (size_t i = 0; i < GN_TRAVERSAL_TIMES; i++)
        if ((double)took / 1e6 <= gn_traversal_trace_bounds[i]) {
            t->counts[i]++;
            return;
        }
}

void gn_traversal_trace_tried(struct gn_traversal_trace *s, enum gn_nat_candidates_port own,
                              enum gn_nat_candidates_port peer, bool open)
{
    s->tries[own][peer][open]++;
}

uint64_t gn_traversal_trace_tries(const struct gn_traversal_trace *s, enum gn_nat_candidates_port own,
                                  enum gn_nat_candidates_port peer, bool open)
{
    return s->tries[own][peer][open];
}

const struct gn_traversal_times *gn_traversal_trace_times(const struct gn_traversal_trace *s,
                                                          enum gn_traversal_span span)
{
    GN_CHECK(span < GN_TRAVERSAL_SPANS);
    return &s->times[span];
}
