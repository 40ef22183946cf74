/* rpc/api/access.h - requests and results for invitations, for the list of permissions, and for removing a device.
 *
 * Only the result of invitation_new contains a secret. rpc/api/call.h states the ownership and threading rules.
 */
#ifndef GN_RPC_API_ACCESS_H
#define GN_RPC_API_ACCESS_H

#include "rpc/api/rekey.h"

/* ---- Invitations ---- */

#define GN_API_INVITATION_TTL_S (7U * 86400U) /* The lifetime of an invitation, unless the request sets another. */

struct gn_api_invitation_new {
    struct gn_id space; /* A space or a synced folder. */
    enum gn_api_space_right right;
    const char *name;    /* Display name of the new writer, or "". */
    uint32_t ttl_s;      /* 0 selects GN_API_INVITATION_TTL_S. */
    bool once;           /* Only the first device that uses the invitation is admitted. */
    struct gn_id device; /* Unless this is zero, only this device is admitted, and its earlier offer is replaced. */
};
struct gn_api_invitation {
    const char *id;   /* The id by which the invitation can be revoked. */
    const char *text; /* The secret text, which the join operations accept in place of a ticket. */
    gn_wall_s expires;
    bool once;
};

/* ---- Folder offers ---- */

struct gn_api_offer_send {
    struct gn_id folder;
    struct gn_slice device; /* The device's local name or complete id. */
    bool write;
};

/* An offer that this node has received. */
struct gn_api_offer {
    const char *id;
    struct gn_id folder, device;
    struct gn_id replaces; /* This node's folder that the sender, one of its members, has taken over, or zero. */
    const char *name;      /* The name of the folder's directory on the sender's machine. */
    struct gn_slice device_name;
    bool write;
    gn_wall_s expires;
};
struct gn_api_offers {
    const struct gn_api_offer *items;
    size_t len;
};

struct gn_api_offer_accept {
    struct gn_slice offer; /* The id of the offer, or the name of its folder. */
    const char *path;      /* This field and the next two are those of struct gn_api_folder_add. */
    bool is_on_tcp, replace;
};

/* ---- The list of permissions ---- */

#define GN_API_ACCESS_KINDS "folder|space|service|share|gateway|forward|relay|network"
enum gn_api_access_kind {
    GN_API_ACCESS_FOLDER,
    GN_API_ACCESS_SPACE,
    GN_API_ACCESS_SERVICE,
    GN_API_ACCESS_SHARE,
    GN_API_ACCESS_GATEWAY,
    GN_API_ACCESS_FORWARD, /* A local port whose connections this node sends to the device. */
    GN_API_ACCESS_RELAY,
    GN_API_ACCESS_NETWORK,
};

/* Something that other devices can use on this node. */
struct gn_api_resource {
    enum gn_api_access_kind kind;
    struct gn_id id;  /* The id of a folder, a space or a share, and otherwise zero. */
    const char *name; /* A path, a local name or a description. It may be empty, and need not be UTF-8. */
};

#define GN_API_ACCESS_BASES "id|ticket|anyone|network-key|link"
/* The reason for which a device is admitted. */
enum gn_api_access_basis {
    GN_API_BY_ID,
    GN_API_BY_TICKET,
    GN_API_BY_ANYONE,
    GN_API_BY_NETWORK_KEY,
    GN_API_BY_LINK,
};

struct gn_api_permission {
    struct gn_api_resource resource;
    const char *right; /* "own", "write", "read", "member" if the right is unknown, "use" or "rotate-key". */
    enum gn_api_access_basis basis;
    const char *ticket;                /* The name of the ticket with which the device uses a service, or NULL. */
    struct gn_id peer;                 /* Zero for a permission that is not tied to a device. */
    struct gn_api_admission admission; /* Set only for a member of a folder or space. */
};

struct gn_api_device {
    struct gn_id id;
    struct gn_slice name;
    const char *label;   /* The label of one of the device's admissions, or NULL. */
    const char *version; /* The release that the device has reported in a folder or space, or NULL. */
    bool is_online;
    bool is_removed; /* This node refuses the device until the user readmits it. */
    const struct gn_api_permission *permissions;
    size_t permissions_len;
};

struct gn_api_open_ticket {
    const char *type; /* "invitation" or "ticket". */
    const char *id;   /* The id or the name by which it is revoked. */
    const char *name; /* The writer's name, or "". */
    struct gn_api_resource resource;
    const char *right;
    gn_wall_s expires; /* UINT64_MAX if it never expires. */
    bool once;
    const struct gn_id *devices; /* The devices that are known to have used it. */
    size_t devices_len;
    struct gn_id offered_to; /* The device that has yet to accept the invitation as an offer, or zero. */
};

struct gn_api_access {
    const struct gn_api_device *devices;
    const struct gn_api_permission *open;
    const struct gn_api_open_ticket *tickets;
    size_t devices_len, open_len, tickets_len;
};

/* ---- Removing a device ---- */

/* The members that the user has confirmed as the recipients of one space's new key. */
struct gn_api_recipients {
    struct gn_id space;
    const struct gn_id *members;
    size_t members_len;
};

struct gn_api_access_remove {
    struct gn_slice peer; /* The device's local name or complete id. */
    bool dry_run;
    bool force; /* This field and the next are passed to each rekey. */
    gn_wall_s joined_before;
    const struct gn_id *keep; /* Devices that stay in the spaces whose members they are, even if unconfirmed. */
    size_t keep_len;
    /* The recipients from a dry run. A space that is not listed here is rekeyed as the dry run would plan it. */
    const struct gn_api_recipients *confirmed;
    size_t confirmed_len;
};

#define GN_API_STEP_STATES "planned|done|failed|impossible|needs-rotation"
enum gn_api_step_state {
    GN_API_STEP_PLANNED,
    GN_API_STEP_DONE,
    GN_API_STEP_FAILED,
    GN_API_STEP_IMPOSSIBLE,     /* This node cannot end the access. */
    GN_API_STEP_NEEDS_ROTATION, /* The access is open to the whole network, and ends with a new network key. */
};

struct gn_api_removal_step {
    struct gn_api_permission permission;
    enum gn_api_step_state state;
    const char *detail;                  /* The action, or the reason why the access remains. */
    const struct gn_api_device *holders; /* The other devices that lose a revoked ticket. */
    size_t holders_len;
    const struct gn_api_rekey_member *members; /* The members of a space that is rekeyed. */
    size_t members_len;
};

struct gn_api_removal {
    struct gn_id peer;
    struct gn_slice name;
    const struct gn_api_removal_step *steps;
    size_t steps_len;
    bool has_network_key;
};

#endif
