/* transport/meeting/wakeup.h - lets a volunteer wake the host of a code for a guest that cannot call that host.
 *
 * Mainline has a separate DHT for each IP version. A guest that cannot reach the host's mailbox repeatedly asks the
 * volunteers for providers of a wake-up topic (items.h). A volunteer then stores an empty mailbox for that topic in
 * both DHTs, which makes the host announce itself to the volunteers.
 */
#ifndef GN_TRANSPORT_MEETING_WAKEUP_H
#define GN_TRANSPORT_MEETING_WAKEUP_H

#include "transport/meeting/env.h"

#define GN_MEETING_WAKEUP_KEYS 64U /* Number of keys whose lookups are counted. A new key replaces the idlest key. */
#define GN_MEETING_WAKEUPS 4U      /* Maximum number of keys that are looked up in Mainline in any minute. */

struct gn_meeting_wakeup {
    const struct gn_meeting_env *env;
    struct gn_meeting_slot mailbox;
    gn_time_us reusable_at;
};

struct gn_meeting_wakeup_key {
    struct gn_id key;
    gn_time_us looked_up_at, retry_at;
    unsigned lookups;
};

/* The owner zeroes the struct. Its targets are freed with the Mainline client. */
struct gn_meeting_wakeups {
    struct gn_meeting_wakeup_key keys[GN_MEETING_WAKEUP_KEYS];
    struct gn_meeting_wakeup running[GN_MEETING_WAKEUPS];
};

/* Counts a lookup of the providers of `key`, and starts a wake-up if the key is being polled. No callback runs. */
void gn_meeting_wakeup_count_lookup(struct gn_meeting_wakeups *all, const struct gn_meeting_env *env,
                                    const struct gn_id *key);

#endif
