/* rpc/api/locks.h - requests and results for the locks of a space, and for its voters. */
#ifndef GN_RPC_API_LOCKS_H
#define GN_RPC_API_LOCKS_H

#include "base/id.h"
#include "base/slice.h"
#include "base/time.h"

#define GN_API_VOTERS_MAX 7U
#define GN_API_LOCKS_LISTED_MAX 64U

struct gn_api_lock_request {
    struct gn_id space;
    struct gn_slice name;
    bool once;          /* Fails with GN_E_EXISTS if the job of this name has been started before. */
    uint64_t timeout_s; /* The longest wait for the lock, or 0 for no limit. */
};

/* The progress report after the lock was acquired, and after each renewal. */
struct gn_api_lock_held {
    uint64_t fence;
    uint64_t secret;  /* Only the holder learns this number, which a release must name. */
    gn_time_us until; /* The lock is certain until this time of gn_os_clock_boot. */
};

struct gn_api_lock_release {
    struct gn_id space;
    struct gn_slice name;
    uint64_t secret;
};

struct gn_api_voters_request {
    struct gn_id space;
    const char *const *voters; /* Each is a node id, a name that the member list shows, or "self". */
    size_t voters_len;
    bool force;
};

#define GN_API_VOTER_STATES "voting|waiting|lost|unreachable|unknown"
enum gn_api_voter_state {
    GN_API_VOTER_VOTING,
    GN_API_VOTER_WAITING, /* The voter grants nothing for some seconds after a crash or a change of the voters. */
    GN_API_VOTER_LOST,    /* The voter was restored, cannot write its file, or has retired in an unfinished change. */
    GN_API_VOTER_UNREACHABLE,
    GN_API_VOTER_UNKNOWN, /* The voter has not had time to reply. */
};

struct gn_api_voter {
    struct gn_id id;
    const char *name; /* This may be NULL. */
    bool is_self;
    enum gn_api_voter_state state;
};

struct gn_api_voters {
    struct gn_api_voter items[GN_API_VOTERS_MAX];
    size_t len;
};

struct gn_api_lock {
    const char *name; /* This is NULL if the name cannot be decrypted, or is not text. */
    struct gn_id holder;
    const char *holder_name; /* This may be NULL. */
    bool is_self;
    uint64_t fence;
};

#endif
