/* node/spaces/space_read.c - responds to the read of one key. */
#include "node/spaces/space_read.h"

#include <stdio.h>

#include "base/os_clock.h"
#include "node/spaces/members/members.h"
#include "node/spaces/rekey/rekey.h"
#include "node/spaces/replica/store.h"
#include "node/spaces/space.h"
#include "node/spaces/space_status.h"

/* The local clock has a vote too, so that one slow member causes no errors on the others. */
static bool has_expired_only_here(const struct gn_space *sp, const struct gn_kv_entry *e, gn_wall_s wall)
{
    if ((e->flags & GN_KV_TOMBSTONE) || gn_kv_entry_is_live(e, wall))
        return false;
    const int64_t ago_ms = (int64_t)gn_time_max(wall - e->expires, GN_MEMBERS_CLOCK_SLACK_S) * 1000;
    return gn_members_vote_ahead(sp->members, -ago_ms) < -1 || gn_members_clock_off(sp->members) < -ago_ms;
}

/* Other members may have a key that this replica cannot receive. */
static const char *explain_missing_key(const struct gn_space *sp, char why[GN_API_DETAIL_MAX])
{
    const struct gn_api_replica_state state = gn_space_status_state(sp);
    if (gn_rekeying_is_removed(sp->rekeying))
        return "no such key here, but the space was rekeyed without this node";
    if (!state.behind)
        return gn_replica_is_default(sp->replica) ? "no such key in this node's default space" : "no such key";
    (void)snprintf(why, GN_API_DETAIL_MAX, "no such key here, but this replica is behind, because %s", state.behind);
    return why;
}

void gn_space_read_key(const struct gn_space *sp, struct gn_api_call *call, const struct gn_api_kv_get_request *req)
{
    char why[GN_API_DETAIL_MAX];
    struct gn_kv_entry e;
    enum gn_err err = (req->omits_long_value ? gn_replica_skim_key : gn_replica_get)(sp->replica, &e, req->key);
    const gn_wall_s wall = req->at ? req->at : gn_os_clock_wall();
    const bool is_removed = gn_rekeying_is_removed(sp->rekeying);
    if (err == GN_E_NOT_FOUND)
        gn_api_fail(call, err, explain_missing_key(sp, why));
    else if (err && err != GN_E_AUTH)
        gn_spaces_store_fail_call(sp->services.store, call, err);
    else if (has_expired_only_here(sp, &e, wall))
        gn_api_fail(call, GN_E_REFUSED,
                    "the key has expired only by this node's clock, which is ahead of the other members' clocks. "
                    "Correct the clock");
    else if (!gn_kv_entry_is_live(&e, wall))
        gn_api_fail(call, GN_E_NOT_FOUND, "the key was deleted, or has expired");
    else if (err)
        gn_api_fail(call, GN_E_CORRUPT, "cannot decrypt the value: its writer did not use this space's encryption key");
    else
        gn_api_done(call, &(struct gn_api_kv_value){.value = e.value,
                                                    .version = e.version,
                                                    .expires = e.expires,
                                                    .expires_ms = gn_kv_entry_expiry_ms(&e),
                                                    .is_removed = is_removed,
                                                    .writer = e.writer,
                                                    .author = gn_kv_conflict_author_of(&e)});
}
