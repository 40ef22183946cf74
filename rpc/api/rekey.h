/* rpc/api/rekey.h - the request and the result of rekeying a space or a folder (docs/design/access.md). */
#ifndef GN_RPC_API_REKEY_H
#define GN_RPC_API_REKEY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/id.h"
#include "base/time.h"
#include "rpc/api/replicas.h"

#define GN_API_REKEY_MEMBERS_MAX 4096U

struct gn_api_rekey {
    struct gn_id space;          /* The id of a space or of a folder. */
    const struct gn_id *without; /* The members to remove. */
    size_t without_len;
    const struct gn_id *keep; /* Members that get the key even if they are unknown or unconfirmed. */
    size_t keep_len;
    bool exact;   /* Only the members in `keep` get the key. Set this after the user has confirmed a dry run. */
    bool dry_run; /* Reports the plan, and changes nothing. */
};

#define GN_API_REKEY_STATES "member|pending|unconfirmed|removed"
enum gn_api_rekey_state {
    GN_API_REKEY_MEMBER,      /* The member has the current key. In a plan, the member would get the new key. */
    GN_API_REKEY_PENDING,     /* The member gets the key, but this node has not seen it with that key yet. */
    GN_API_REKEY_UNCONFIRMED, /* The member gets no key, because it is not in `keep` and may be the thief. */
    GN_API_REKEY_REMOVED,     /* The member is in `without`, or an earlier rekey has left it out. */
};

#define GN_API_REKEY_ROLES "unknown|reader|writer|owner"
enum gn_api_rekey_role { GN_API_REKEY_UNKNOWN, GN_API_REKEY_READER, GN_API_REKEY_WRITER, GN_API_REKEY_OWNER };

struct gn_api_rekey_member {
    struct gn_id id;
    char name[GN_API_MEMBER_NAME_MAX]; /* The peer's local name, the name of its write ticket, or "". */
    enum gn_api_rekey_state state;
    enum gn_api_rekey_role role; /* A storage-only member is a reader. */
    gn_wall_s first_seen;        /* When the member first synced with this node, or 0 if it never has. */
    gn_wall_s last_seen;
    bool needs_upgrade; /* The member runs an earlier release, and cannot follow a rekey until it is upgraded. */
    bool shares_ticket; /* The member uses the same write ticket as a member in `without`. */
};

struct gn_api_rekey_report {
    struct gn_id space;
    uint64_t epoch;       /* The number of the last rekey that this node has, or 0. A dry run does not count. */
    gn_wall_s rekeyed_at; /* The owner's time of that rekey, or 0. */
    bool is_removed;      /* A rekey has left this node out, or its ticket was issued before a rekey. */
    const char *refusal;  /* Why this node cannot rekey the space, or NULL if it can. */
    bool is_merged; /* Several rekeys were concurrent. Their removed devices could pool their keys until the next rekey.
                     */
    /* The write tickets that this rekey ends, although no known member uses them. A report of the state has none. */
    const struct gn_api_writer *tickets;
    size_t tickets_len;
    const struct gn_api_rekey_member *members;
    size_t members_len;
};

#endif
