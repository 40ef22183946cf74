/* sim/replay/digest.h - a digest of a run, with one hash per virtual second, for finding where two runs diverge.
 *
 * Each entry is the sum of all nodes' rolling hashes at the end of a second. The digest can also keep every event of
 * one chosen second, to identify the first event that differs. The option --ladder writes a digest in this format:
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

#include <stddef.h>
#include <stdint.h>

#include "base/alloc.h"
#include "base/err.h"
#include "base/slice.h"
#include "sim/testbed/testbed.h"
#include "sim/text/text.h"

#define GN_DIGEST_NO_SECOND UINT64_MAX
#define GN_DIGEST_LINE_MAX 256U
/* Maximum number of events that a digest keeps for the one virtual second that it records in detail. Later events
 * are dropped. */
#define GN_DIGEST_EVENTS_MAX 4000000U
#define GN_DIGEST_BYTES_MAX (UINT32_C(1) << 28U) /* Maximum size of a digest file. */

struct gn_digest_second {
    uint64_t sum;
    uint64_t events; /* Total number of events up to the end of this second. */
};

struct gn_digest {
    const struct gn_alloc *alloc;
    struct gn_testbed_watch watch; /* The observer to put into gn_sim_options so that a run fills this digest. */
    struct gn_digest_second *seconds;
    size_t seconds_len, seconds_cap;
    uint64_t second; /* The virtual second whose events are recorded individually, or GN_DIGEST_NO_SECOND. */
    struct gn_testbed_event *events;
    size_t events_len, events_cap;
    bool no_memory; /* True if the digest is incomplete because an allocation failed. */
    char build[48]; /* Human-readable build id from the file's header. */
    char run[96];
};

/* The result of comparing two digests. */
struct gn_digest_difference {
    bool same;
    uint64_t second; /* The first virtual second in which the two digests differ. */
    bool shorter;    /* True if the digests differ because one of them ends at `second`. */
    /* True if both digests list the individual events of `second`. `a` and `b` are then the first events that
     * differ. */
    bool has_events;
    /* True if digest A (or B) has run out of events in `second` at the point of the difference. */
    bool ended_a, ended_b;
    struct gn_testbed_event a, b;
};

/* Initializes a digest that keeps the events of `second`. Borrows `alloc`. The struct must not be moved afterwards. */
void gn_digest_init(struct gn_digest *l, const struct gn_alloc *alloc, uint64_t second);
void gn_digest_fini(struct gn_digest *l);
void gn_digest_compare(struct gn_digest_difference *out, const struct gn_digest *a, const struct gn_digest *b);

/* Each of these functions writes newline-terminated text and a NUL to `out`, and returns the text's length. */
size_t gn_digest_print_head(char out[GN_DIGEST_LINE_MAX], const struct gn_digest *l);
size_t gn_digest_print_second(char out[GN_DIGEST_LINE_MAX], const struct gn_digest *l, size_t second);
size_t gn_digest_print_event(char out[GN_DIGEST_LINE_MAX], const struct gn_digest *l, size_t event);
size_t gn_digest_print_end(char out[GN_DIGEST_LINE_MAX], const struct gn_digest *l);
/* Parses a digest file into `out`, which must be initialized. Returns GN_E_INVALID or GN_E_NO_MEMORY on failure. In
 * that case, `e` describes the problem and `out` is empty. */
GN_MUST_CHECK enum gn_err gn_digest_parse(struct gn_digest *out, struct gn_text_error *e, struct gn_slice text);

#endif
