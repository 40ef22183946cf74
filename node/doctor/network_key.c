/* node/doctor/network_key.c - the checks of the network key and its rotations. */
#include "node/doctor/subjects.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/os_clock.h"
#include "base/units.h"
#include "node/rotation/member.h"

#define REMOVALS_SHOWN 4U

/* Returns a text if the members that this node relies on do not respond, and NULL otherwise. The removed device and
 * other members that have missed a rotation still respond, so silent bootstrap peers are enough. */
static const char *describe_silence(struct gn_node *n)
{
    struct gn_api_name entry;
    const struct gn_seal_counters *seal = gn_host_seal_counters(n->host);
    bool knows_members = seal->queries_sent > 0;
    for (struct gn_slice rest = gn_names_entries(n->names); !knows_members && gn_names_next(&entry, &rest);)
        knows_members = entry.kind == GN_API_NAME_PEER;
    size_t len = 0, responding = 0;
    struct gn_api_peer *peers = gn_api_list_peers(n, &len);
    size_t bootstraps = 0, responding_bootstraps = 0;
    for (size_t i = 0; peers && i < len; i++) {
        const bool responds = peers[i].connected || strcmp(peers[i].state, "good") == 0;
        responding += responds;
        bootstraps += peers[i].bootstrap;
        responding_bootstraps += peers[i].bootstrap && responds;
    }
    free(peers);
    if (knows_members && responding == 0)
        return "no member responds";
    enum gn_err err = GN_OK;
    const bool has_failed = n->bootstrap && gn_bootstrap_failure(n->bootstrap, &err) && err != GN_E_NOT_FOUND;
    return responding_bootstraps == 0 && (has_failed || bootstraps > 0) ? "no bootstrap peer responds" : NULL;
}

/* Writes the peer's name, or the start of its id. */
static void label_peer(char out[GN_ID_TEXT_LEN + 1U], const struct gn_node *n, const struct gn_id *id)
{
    const struct gn_slice name = gn_id_eq(id, &n->identity.id) ? gn_slice_str("this node") : gn_names_of(n->names, id);
    gn_id_print(out, id);
    out[8] = '\0';
    if (name.len > 0)
        (void)snprintf(out, GN_ID_TEXT_LEN + 1U, "%.*s", (int)name.len, (const char *)name.data);
}

static void report_history(const struct gn_node *n, struct gn_machine_report *r)
{
    char path[PATH_MAX], why[GN_WHY_MAX], who[GN_ID_TEXT_LEN + 1U], by[GN_ID_TEXT_LEN + 1U], ago[GN_UNITS_TEXT_MAX];
    struct gn_key_history h;
    const char *configured = gn_config_text(n->config, GN_CONF_NETWORK_KEY);
    if (gn_key_history_load(&h, why, n->dir.path) ||
        (*configured && gn_key_history_resolve(path, why, n->dir.path, configured))) {
        gn_machine_say(r, "network-key", "fail", "the node cannot start again until this is fixed", "%s", why);
        return;
    }
    if (*configured && strcmp(path, configured) != 0)
        gn_machine_say(r, "network-key", "ok", NULL, "the configured key file is retired. The current key is %s", path);
    const gn_wall_s now = gn_os_clock_wall();
    for (size_t i = h.removed.len; i-- > 0 && h.removed.len - i <= REMOVALS_SHOWN;) {
        label_peer(who, n, &h.removed.items[i]);
        label_peer(by, n, &h.removals[i].by);
        gn_units_show_duration(ago, GN_SECONDS(now > h.removals[i].at ? now - h.removals[i].at : 0));
        gn_machine_say(r, "removed", "ok", NULL, "%s was removed from the network by %s, %s ago", who, by, ago);
    }
}

void gn_doctor_check_network_key(struct gn_node *n, struct gn_machine_report *r)
{
    if (!n->rotation)
        return;
    const char *silence = describe_silence(n);
    if (gn_rotation_member_awaits_restart(n->rotation))
        gn_machine_say(r, "network-key", "fail", "restart the node, or the program that contains it",
                       "a new network key is saved, but the node still uses the old key");
    else if (silence)
        gn_machine_say(r, "network-key", "warn",
                       "if the other members are running, run 'ghostnet pair' on one of them and 'ghostnet pair "
                       "--join' here",
                       "%s. If the network key was rotated without this node, the members ignore it", silence);
    report_history(n, r);
}
