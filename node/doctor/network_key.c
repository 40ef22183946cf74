/* node/doctor/network_key.c - the checks of the network key and its rotations. */
#include "node/doctor/subjects.h"

#include <stdio.h>
#include <string.h>

#include "base/os_clock.h"
#include "base/units.h"
#include "node/rotation/member.h"

#define REMOVALS_SHOWN 4U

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
    if (gn_rotation_member_awaits_restart(n->rotation))
        gn_machine_say(r, "network-key", "fail", "restart the node, or the program that contains it",
                       "a new network key is saved, but the node still uses the old key");
    report_history(n, r);
}
