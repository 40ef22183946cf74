/* rpc/api/network.h - the request and the result of rotating the network key (docs/design/access.md). */
#ifndef GN_RPC_API_NETWORK_H
#define GN_RPC_API_NETWORK_H

#include <stddef.h>
#include <stdint.h>

#include "base/id.h"
#include "rpc/api/names.h"

#define GN_API_ROTATION_WITHOUT_MAX 64U
#define GN_API_ROTATION_RECIPIENTS_MAX 1024U
#define GN_API_ROTATION_TIMEOUT_MAX_S 30U

struct gn_api_rotate_key {
    const struct gn_id *without; /* The peers to remove from the network. */
    size_t without_len;
    /* The peers that get the key. If one of them is not ready, the call fails and nothing changes. A dry run asks these
     * peers in addition to all named peers and the members of this node's fleet. */
    const struct gn_id *recipients;
    size_t recipients_len;
    bool dry_run;
    bool keep_key;      /* Only records that the peers in `without` may no longer rotate or receive the key. */
    bool force;         /* Rotates although an exposed member gets no key. */
    uint64_t timeout_s; /* How long a peer may take to respond. 0 means 10 s. */
};

enum gn_api_rotation_state {
    GN_API_ROTATION_READY,       /* The member would accept the key. */
    GN_API_ROTATION_SAVED,       /* The member has saved the key, and restarts with it. */
    GN_API_ROTATION_RESTART,     /* The member has saved the key, but is part of a program that must be restarted. */
    GN_API_ROTATION_REMOVED,     /* This rotation or an earlier one excludes the peer. */
    GN_API_ROTATION_UNKNOWN,     /* The peer has no name on this node, and is not among the recipients. */
    GN_API_ROTATION_SKIPPED,     /* The peer is named or in the fleet, but is not among the recipients. */
    GN_API_ROTATION_OFFLINE,     /* The member does not respond. */
    GN_API_ROTATION_UNSUPPORTED, /* The member runs a release that cannot rotate its key. */
    GN_API_ROTATION_UNTRUSTED,   /* This node has no name on the member, and does not own its fleet. */
    GN_API_ROTATION_REFUSED,     /* The member knows this node as removed. */
    GN_API_ROTATION_BUSY,        /* The member takes part in another rotation. */
    GN_API_ROTATION_FAILED,      /* The member cannot save the key. */
    GN_API_ROTATION_UNCONFIRMED, /* The key was sent, but the member has not confirmed it. */
};
#define GN_API_ROTATION_STATES \
    "ready|saved|restart|removed|unknown|skipped|offline|unsupported|untrusted|refused|busy|failed|unconfirmed"

struct gn_api_rotation_member {
    struct gn_id id;
    char name[GN_API_NAME_MAX + 1U]; /* The local name, or an empty string. */
    enum gn_api_rotation_state state;
    bool is_server;    /* The peer is a bootstrap peer or a relay of this node. */
    bool is_exposed;   /* The peer may still sync a folder or space with a removed device. */
    bool would_strand; /* In a plan, the peer has a folder or space of its own with an unreachable, exposed member. */
};

struct gn_api_rotation {
    const struct gn_api_rotation_member *members;
    size_t members_len;
    const char *key_file; /* The file that holds the new key, or NULL if the key is unchanged. */
    bool restarts;        /* This node restarts by itself, one second after the rotation. */
    const char *obstacle; /* In a plan, the reason why the rotation needs the user's consent, or NULL. */
    bool needs_force;     /* The plan leaves an exposed member behind. */
};

#endif
