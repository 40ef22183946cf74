/* transport/reach/story.c - a ring of steps, and how long peers took to be reached. */
#include "transport/reach/story.h"

#include "base/check.h"

struct gn_reach_story {
    const struct gn_alloc *alloc;
    struct gn_reach_step steps[GN_REACH_STEPS]; /* number n is at n % GN_REACH_STEPS */
    uint64_t end;                               /* number of the next one */
    struct gn_reach_times times[GN_REACH_SPANS];
    uint64_t tries[GN_WAYS_PORTS][GN_WAYS_PORTS][2]; /* own, peer's, open */
};

static const struct {
    const char *what, *text;
} words[] = {
    [GN_REACH_ASKED] = {"asked", "is the peer there? Small packets, up to four"},
    [GN_REACH_ANSWERED] = {"answered", "it answers"},
    [GN_REACH_SILENT] = {"silent", "no answer"},
    [GN_REACH_RECORD_ASKED] = {"record-asked", "asked the network how the peer is reached"},
    [GN_REACH_RECORD_FOUND] = {"record-found", "the peer says how, in a signed record"},
    [GN_REACH_RECORD_NONE] = {"record-none", "the network knows no relay of it"},
    [GN_REACH_RELAY_ASKED] = {"relay-asked", "asked this relay for a way to the peer"},
    [GN_REACH_RELAY_READY] = {"relay-ready", "the relay leads to the peer, and sees it at this address"},
    [GN_REACH_RELAY_FAILED] = {"relay-failed", "no way through this relay"},
    [GN_REACH_PROBED] = {"probed", "for a direct path both sides send now, so that each router lets the other in"},
    [GN_REACH_SEARCH] = {"search", "one router takes another port for each peer: many are tried now, for 15 s at most"},
    [GN_REACH_HEARD] = {"heard", "a packet of the peer has come from here"},
    [GN_REACH_OPEN] = {"open", "packets pass both ways: the connection moves here"},
    [GN_REACH_CLOSED] = {"closed", "no direct path"},
};

const char *gn_reach_what_name(enum gn_reach_what what)
{
    return words[what].what;
}

const char *gn_reach_what_text(enum gn_reach_what what)
{
    return words[what].text;
}

const double gn_reach_story_bounds[GN_REACH_TIMES] = {0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 60};

enum gn_err gn_reach_story_new(struct gn_reach_story **out, const struct gn_alloc *alloc)
{
    *out = gn_alloc_zeroed(alloc, 1, sizeof **out);
    if (!*out)
        return GN_E_NO_MEMORY;
    (*out)->alloc = alloc;
    return GN_OK;
}

void gn_reach_story_free(struct gn_reach_story *s)
{
    if (s)
        gn_alloc_free(s->alloc, s);
}

void gn_reach_story_tell(struct gn_reach_story *s, gn_time_us at, enum gn_reach_what what, const struct gn_id *peer,
                         const struct gn_contact *via, const char *why)
{
    struct gn_reach_step *step = &s->steps[s->end++ % GN_REACH_STEPS];

    *step = (struct gn_reach_step){.what = what, .at = at, .peer = *peer, .why = why};
    if (via)
        step->via = *via;
}

bool gn_reach_story_next(const struct gn_reach_story *s, struct gn_reach_step *out, uint64_t *next,
                         const struct gn_id *peer)
{
    if (s->end > GN_REACH_STEPS && *next < s->end - GN_REACH_STEPS)
        *next = s->end - GN_REACH_STEPS; /* what was before it is gone */
    while (*next < s->end) {
        const struct gn_reach_step *step = &s->steps[(*next)++ % GN_REACH_STEPS];
        if (!peer || gn_id_eq(&step->peer, peer)) {
            *out = *step;
            return true;
        }
    }
    return false;
}

uint64_t gn_reach_story_end(const struct gn_reach_story *s)
{
    return s->end;
}

void gn_reach_story_took(struct gn_reach_story *s, enum gn_reach_span span, gn_time_us took)
{
    struct gn_reach_times *t = &s->times[span];

    GN_CHECK(span < GN_REACH_SPANS);
    t->count++;
    t->sum = gn_time_add(t->sum, took);
    for (size_t i = 0; i < GN_REACH_TIMES; i++)
        if ((double)took / 1e6 <= gn_reach_story_bounds[i]) {
            t->counts[i]++;
            return;
        }
}

void gn_reach_story_tried(struct gn_reach_story *s, enum gn_ways_port own, enum gn_ways_port peer, bool open)
{
    s->tries[own][peer][open]++;
}

uint64_t gn_reach_story_tries(const struct gn_reach_story *s, enum gn_ways_port own, enum gn_ways_port peer, bool open)
{
    return s->tries[own][peer][open];
}

const struct gn_reach_times *gn_reach_story_times(const struct gn_reach_story *s, enum gn_reach_span span)
{
    GN_CHECK(span < GN_REACH_SPANS);
    return &s->times[span];
}
