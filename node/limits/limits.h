/* node/limits/limits.h - the limits of a node: their values, which change while it runs; what is used of them; and a
 * word when one binds.
 *
 * Life: gn_limits_new .. gn_limits_close. Borrows all that its configuration names. Threads: the loop's. Purity: none.
 *
 * Rates, connections and new peers are kept by a budget (transport/budget), which the endpoint asks. Space on the disk
 * is kept by the file service and the store, which ask for the value.
 */
#ifndef GN_NODE_LIMITS_LIMITS_H
#define GN_NODE_LIMITS_LIMITS_H

#include <uv.h>

#include "base/alloc.h"
#include "base/log.h"
#include "node/config/config.h"
#include "node/config/schedule.h"
#include "node/host/host.h"
#include "storage/store/store.h"
#include "transport/budget/budget.h"

enum gn_query_limit {
    GN_LIMIT_UP,
    GN_LIMIT_DOWN,
    GN_LIMIT_PEER_UP,
    GN_LIMIT_PEER_DOWN,
    GN_LIMIT_MONTH,
    GN_LIMIT_CONNECTIONS,
    GN_LIMIT_NEW_PEERS,
    GN_LIMIT_MEMORY,
    GN_LIMIT_FETCHED,
    GN_LIMIT_UPLOADED,
    GN_LIMIT_KINDS
};

#define GN_LIMITS_SLOTS_MAX 64U

struct gn_memory;
struct gn_relay;

struct gn_limits_config {
    uv_loop_t *loop;
    const struct gn_alloc *alloc;
    const struct gn_log *log;
    struct gn_host *host;
    struct gn_store *store;
    struct gn_budget *budget; /* that of the host */
    struct gn_memory *memory; /* that host and services take from; NULL: there is no limit */
    struct gn_relay *relay;   /* Its usage of `relay-month` is saved. May be NULL. */
    uint64_t values[GN_LIMIT_KINDS];
    const struct gn_schedule_slot *slots; /* copied; the first that holds counts */
    size_t slots_len;
};

struct gn_limits;

/* Goes on with what an earlier life has used. NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_limits_new(struct gn_limits **out, const struct gn_limits_config *config);
void gn_limits_close(struct gn_limits *l); /* saves what was used; NULL is fine. The loop must run once more */

/* 0: no limit. */
uint64_t gn_limits_value(const struct gn_limits *l, enum gn_query_limit which);
/* False: it needs a restart. So does a limit of memory when the node began without one, and more connections than it
 * began with. */
bool gn_limits_may_set(const struct gn_limits *l, enum gn_query_limit which, uint64_t value);
/* Holds at once, and until the node ends. */
void gn_limits_set(struct gn_limits *l, enum gn_query_limit which, uint64_t value);
/* Like gn_limits_set, but a value for `up` or `down` also takes precedence over the schedule. */
void gn_limits_override(struct gn_limits *l, enum gn_query_limit which, uint64_t value);
/* Gives the schedule precedence again. Returns true if there is a schedule and it had been overridden. */
bool gn_limits_resume_schedule(struct gn_limits *l);
/* Replaces the schedule. `slots` are copied, GN_LIMITS_SLOTS_MAX at most. */
void gn_limits_set_schedule(struct gn_limits *l, const struct gn_schedule_slot *slots, size_t len);
/* Something was refused, or had to wait, because of it: the log says so now and then. */
void gn_limits_bind(struct gn_limits *l, enum gn_query_limit which);
/* Now and then: counts what went over the wire. transferred: bytes of files, ever: where they stand still the node
 * idles. */
void gn_limits_count(struct gn_limits *l, uint64_t transferred);

/* Returns true if one of this node's own limits explains why a download receives nothing, and then fills `out` with a
 * message that names the limit. `unconnected` means that the download has no connection to a provider. `l` may be
 * NULL. */
bool gn_limits_explain_stall(struct gn_limits *l, char *out, size_t cap, bool unconnected);

struct gn_limit_state {
    const char *name; /* "peer-up" */
    uint64_t value;   /* as it holds now: at some hours a schedule sets it; 0: no limit */
    uint64_t used;    /* of MONTH and MEMORY */
    bool scheduled;
    bool binds; /* it did in the last minute */
};
void gn_limits_state(struct gn_limits *l, struct gn_limit_state out[GN_LIMIT_KINDS]);
const char *gn_limits_name(enum gn_query_limit which);
uint64_t gn_limits_idle_month(const struct gn_limits *l); /* as gn_usage_idle_month */

/* Returns the setting that configures the limit `which`. */
enum gn_config_key gn_limits_setting(enum gn_query_limit which);
/* Parses the `schedule` setting into `out` and returns the number of time slots. */
size_t gn_limits_read_schedule(struct gn_schedule_slot out[GN_LIMITS_SLOTS_MAX], const struct gn_config *c);

#endif
