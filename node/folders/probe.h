/* node/folders/probe.h - asks the members of a folder for their index fingerprint and their state.
 *
 * Equal indexes do not prove equal trees, because a member may have unpublished changes or unfinished downloads. A
 * folder is therefore synced only if every reachable member also reports that it is synced. An idle folder sends
 * probes only when it becomes stuck or recovers. All functions must be called on the event loop's thread.
 */
#ifndef GN_NODE_FOLDERS_PROBE_H
#define GN_NODE_FOLDERS_PROBE_H

#include "node/folders/report.h"
#include "node/spaces/members/members.h"
#include "rpc/api/folders.h"

struct gn_probe_server;
struct gn_probes; /* The reports of one folder's members. */

/* The callbacks run from the event loop. */
struct gn_probe_owner {
    void (*report)(void *data, struct gn_probe_report *out); /* Gets this node's current state. */
    void (*changed)(void *data);                             /* Reports that a probe has ended. */
    void (*scan)(void *data); /* Starts a scan of the directories that are not watched. */
    /* Works like gn_attachment_lacks_rekey. */
    bool (*lacks_rekey)(void *data, const struct gn_id *member);
    bool (*refuses)(void *data, const struct gn_id *peer); /* Works like gn_attachment_refuses. */
    void *data;
};

/* Starts to accept probes. Returns NULL if there is no memory. */
struct gn_probe_server *gn_probe_server_new(struct gn_host *host, const struct gn_alloc *alloc);
/* Frees `server`, which may be NULL. The probes of all folders must have been freed. */
/* Call this before a stopping node closes its folders, so that the members do not conclude that it has left them. */
void gn_probe_server_stop(struct gn_probe_server *server);
void gn_probe_server_free(struct gn_probe_server *server);

/* Adds a folder. Borrows `members`, and copies the other arguments. Returns NULL if there is no memory. */
struct gn_probes *gn_probes_new(struct gn_probe_server *server, struct gn_members *members, const uint8_t seal_key[32],
                                const struct gn_probe_owner *owner);
void gn_probes_free(struct gn_probes *p); /* `p` may be NULL. */
/* Switches to the folder's new key, and forgets all reports. */
void gn_probes_rekey(struct gn_probes *p, const uint8_t key[32]);

/* Asks every member now, and distrusts all earlier reports. With `scan`, each member first scans the directories that
 * it cannot watch, and the inactive members are asked too. */
void gn_probes_refresh(struct gn_probes *p, bool scan);
/* Ends probes that have timed out, and asks the members whose last report differs from `own`. Returns true if the
 * caller should call again within a fraction of a second. */
bool gn_probes_tick(struct gn_probes *p, const struct gn_probe_report *own);
/* Counts the members that have not responded within `wait` as unreachable, until they do respond. */
void gn_probes_expire(struct gn_probes *p, gn_time_us wait);
/* Returns true if a member that is believed to be reachable has not responded to a probe that began after `since`. */
bool gn_probes_are_pending(const struct gn_probes *p, gn_time_us since);

/* Leaves departing members out of later summaries, so that nodes that stop together do not wait for each other. */
void gn_probes_depart(struct gn_probes *p);
/* Returns true if the member seems reachable and is not departing, so that its copies of files count. */
bool gn_probe_is_available(const struct gn_member *entry);

/* Compares the members' reports with this node's `mark`. Reports that were requested before `since` do not count. */
void gn_probes_summarize(const struct gn_probes *p, struct gn_probe_summary *out, uint64_t mark, gn_time_us since);
/* Returns true if a member has responded to its last probe, or has not failed its last sync. */
bool gn_probes_may_reach_member(const struct gn_probes *p);
/* Lists the known members that have not left, without their names, and returns their number. */
size_t gn_probes_list(const struct gn_probes *p, struct gn_api_folder_member out[GN_MEMBERS_MAX]);

#endif
