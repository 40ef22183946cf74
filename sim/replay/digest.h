/* sim/replay/digest.h - what a run did, in steps of one virtual second, and where two runs part.
 *
 * Life: gn_digest_init .. gn_digest_fini. Threads: one owner. Purity: pure.
 *
 * Each rung is the sum of all nodes' rolling hashes when a second ends. For one second all events can be kept, so that
 * the first one that differs can be named. As text:
 *
 *     ghostnet ladder 1
 *     build 0.1.0-9f12ab34
 *     run churn, seed 7, 60 nodes
 *     0 5dc3fe36b6ba40fa 17
 *     1 0e5a87e77179e169 52
 *     event 1.000123 3 17 244 reply 84d0a3f6c2be1907
 *     end 2
 */
#ifndef GN_SIM_REPLAY_DIGEST_H
#define GN_SIM_REPLAY_DIGEST_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/alloc.h"
#include "base/err.h"
#include "base/slice.h"
#include "sim/text/text.h"
#include "sim/world/world.h"

#define GN_DIGEST_NO_SECOND UINT64_MAX
#define GN_DIGEST_LINE_MAX 256U
#define GN_DIGEST_EVENTS_MAX 4000000U            /* of the one second; later ones are not kept */
#define GN_DIGEST_BYTES_MAX (UINT32_C(1) << 28U) /* of a file that is worth reading */

struct gn_digest_second {
    uint64_t sum;
    uint64_t events; /* so far */
};

struct gn_digest {
    const struct gn_alloc *alloc;
    struct gn_world_watch watch; /* for gn_sim_options, when the ladder is made by a run */
    struct gn_digest_second *seconds;
    size_t seconds_len, seconds_cap;
    uint64_t second; /* whose events are kept; GN_DIGEST_NO_SECOND: of none */
    struct gn_world_event *events;
    size_t events_len, events_cap;
    bool no_memory; /* something was left out */
    char build[48]; /* for people, as in the head */
    char run[96];
};

/* How two ladders differ. */
struct gn_digest_difference {
    bool same;
    uint64_t second;       /* the first that differs */
    bool shorter;          /* one of them ends there */
    bool has_events;       /* both have events of that second: a and b are the first that differ */
    bool ended_a, ended_b; /* there is no such event on this side */
    struct gn_world_event a, b;
};

/* The ladder must not move afterwards. Borrows alloc. */
void gn_digest_init(struct gn_digest *l, const struct gn_alloc *alloc, uint64_t second);
void gn_digest_fini(struct gn_digest *l);
void gn_digest_compare(struct gn_digest_difference *out, const struct gn_digest *a, const struct gn_digest *b);

/* Lines of text with their ends and a NUL; the length is returned. */
size_t gn_digest_print_head(char out[GN_DIGEST_LINE_MAX], const struct gn_digest *l);
size_t gn_digest_print_second(char out[GN_DIGEST_LINE_MAX], const struct gn_digest *l, size_t second);
size_t gn_digest_print_event(char out[GN_DIGEST_LINE_MAX], const struct gn_digest *l, size_t event);
size_t gn_digest_print_end(char out[GN_DIGEST_LINE_MAX], const struct gn_digest *l);
/* Reads the whole text into `out`, which was initialised. INVALID: `e` tells where and why. NO_MEMORY. After an error
 * out is empty. */
GN_MUST_CHECK enum gn_err gn_digest_parse(struct gn_digest *out, struct gn_text_error *e, struct gn_slice text);

#endif
