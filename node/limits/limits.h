/* node/limits/limits.h - holds a node's resource limits, tracks their usage, and logs when a limit is reached.
 *
 * The budget (transport/budget) enforces the limits on rates, connections and new peers. The files service reads the
 * disk limits from this module and enforces them itself. All pointers in the configuration must stay valid until
 * gn_limits_close. All functions must be called on the event loop's thread.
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

enum gn_limit_kind {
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
    GN_LIMIT_STORE,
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
    struct gn_budget *budget; /* The budget that the host's connections use. */
    struct gn_memory *memory; /* The allocator that enforces the memory limit, or NULL if there is no such limit. */
    struct gn_relay *relay;   /* The relay whose `relay-month` usage is saved across restarts. May be NULL. */
    uint64_t values[GN_LIMIT_KINDS];
    /* The schedule of rate limits, which is copied. The first entry that matches the current time applies. */
    const struct gn_schedule_slot *slots;
    size_t slots_len;
};

struct gn_limits;

/* Applies the limits and restores the usage that an earlier run saved. Returns GN_E_NO_MEMORY on failure. */
GN_MUST_CHECK enum gn_err gn_limits_new(struct gn_limits **out, const struct gn_limits_config *config);
/* Saves the usage. The memory is freed later by the event loop. `l` may be NULL. */
void gn_limits_close(struct gn_limits *l);

/* Returns the configured value of a limit. 0 means unlimited. */
uint64_t gn_limits_value(const struct gn_limits *l, enum gn_limit_kind which);
/* Returns false if the change needs a restart. A restart is needed to change `store-max`, to set a memory limit on a
 * node that started without one, and to raise the connection limit above its value at startup. */
bool gn_limits_may_set(const struct gn_limits *l, enum gn_limit_kind which, uint64_t value);
/* Changes a limit immediately. The new value is not saved. gn_limits_may_set must allow the change. */
void gn_limits_set(struct gn_limits *l, enum gn_limit_kind which, uint64_t value);
/* Works like gn_limits_set, but a value for `up` or `down` also takes precedence over the schedule. */
void gn_limits_override(struct gn_limits *l, enum gn_limit_kind which, uint64_t value);
/* Gives the schedule precedence again. Returns true if there is a schedule and it had been overridden. */
bool gn_limits_resume_schedule(struct gn_limits *l);
/* Replaces the schedule of rate limits with a copy of at most GN_LIMITS_SLOTS_MAX entries. */
void gn_limits_set_schedule(struct gn_limits *l, const struct gn_schedule_slot *slots, size_t len);
/* Records that the limit `which` has refused or delayed something. Logs this at most once in ten minutes per limit. */
void gn_limits_bind(struct gn_limits *l, enum gn_limit_kind which);
/* Updates the traffic statistics. Call this periodically. `transferred` is the total of file bytes served and
 * fetched, which is used to recognize idle periods. */
void gn_limits_count(struct gn_limits *l, uint64_t transferred);

/* Returns true if one of this node's own limits explains why a download receives nothing, and then fills `out` with a
 * message that names the limit. `unconnected` means that the download has no connection to a provider. `l` may be
 * NULL. */
bool gn_limits_explain_stall(struct gn_limits *l, char *out, size_t cap, bool unconnected);

struct gn_limit_state {
    const char *name; /* The name that users see, such as "peer-up". */
    uint64_t value;   /* The value in effect now, which the schedule may have set. 0 means unlimited. */
    uint64_t used;    /* The bytes used. Set only for GN_LIMIT_MONTH and GN_LIMIT_MEMORY. */
    bool scheduled;
    bool binds; /* True if the limit was reached in the last minute. */
};
void gn_limits_state(struct gn_limits *l, struct gn_limit_state out[GN_LIMIT_KINDS]);
/* Returns true if the records of other nodes leave no space for a record of the largest size. A further record is then
 * refused, or evicts others. */
bool gn_limits_is_store_full(const struct gn_limits *l);
const char *gn_limits_name(enum gn_limit_kind which);
/* Returns the estimated number of bytes that the node would transfer in 30 days while idle, or 0 if that is not
 * known yet. */
uint64_t gn_limits_idle_month(const struct gn_limits *l);

/* Returns the setting that configures the limit `which`. */
enum gn_config_key gn_limits_setting(enum gn_limit_kind which);
/* Parses the `schedule` setting into `out` and returns the number of time slots. */
size_t gn_limits_read_schedule(struct gn_schedule_slot out[GN_LIMITS_SLOTS_MAX], const struct gn_config *c);

#endif
