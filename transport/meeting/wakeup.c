/* transport/meeting/wakeup.c - recognizes the lookups of a guest, and stores an empty mailbox for its host. */
#include "transport/meeting/wakeup.h"

/* A guest pauses for at most 2 s between its lookups. Most other keys are looked up only once or twice. */
#define GUEST_LOOKUPS 4U
#define GUEST_PAUSE_MAX GN_SECONDS(8)
#define SAME_KEY_EVERY GN_MINUTES(5)

static void on_wakeup_event(void *owner, const struct gn_mainline_event *ev)
{
    struct gn_meeting_wakeup *w = owner;
    uint8_t item[GN_MEETING_MAILBOX_BYTES];

    if (ev->err != GN_E_NOT_FOUND)
        return;
    gn_meeting_mailbox_encode(item, &(struct gn_meeting_mailbox){.len = 0}, &w->mailbox.keys, w->env->rng);
    gn_meeting_slot_put(&w->mailbox, w->env, gn_slice_of(item, sizeof item), true);
}

static void start_wakeup(struct gn_meeting_wakeup *w, const struct gn_meeting_env *env, const struct gn_id *topic)
{
    w->env = env;
    w->mailbox.on_event = on_wakeup_event;
    w->mailbox.owner = w;
    w->reusable_at = gn_time_add(env->now, GN_MINUTES(1));
    if (gn_meeting_slot_open(&w->mailbox, env, GN_MEETING_MAILBOX, topic, env->wall / GN_MEETING_DAY_S))
        gn_mainline_get(env->mainline, w->mailbox.target, env->now);
}

static struct gn_meeting_wakeup_key *find_or_add_key(struct gn_meeting_wakeups *all, const struct gn_id *key)
{
    struct gn_meeting_wakeup_key *idlest = all->keys;

    for (struct gn_meeting_wakeup_key *k = all->keys; k < all->keys + GN_MEETING_WAKEUP_KEYS; k++) {
        if (gn_id_eq(&k->key, key))
            return k;
        if (k->looked_up_at < idlest->looked_up_at)
            idlest = k;
    }
    *idlest = (struct gn_meeting_wakeup_key){.key = *key};
    return idlest;
}

void gn_meeting_wakeup_count_lookup(struct gn_meeting_wakeups *all, const struct gn_meeting_env *env,
                                    const struct gn_id *key)
{
    struct gn_meeting_wakeup_key *k = find_or_add_key(all, key);

    k->lookups = gn_time_sub(env->now, k->looked_up_at) <= GUEST_PAUSE_MAX ? k->lookups + 1U : 1U;
    k->looked_up_at = env->now;
    for (size_t i = 0; i < GN_MEETING_WAKEUPS && k->lookups >= GUEST_LOOKUPS && env->now >= k->retry_at; i++) {
        if (env->now >= all->running[i].reusable_at) {
            k->retry_at = gn_time_add(env->now, SAME_KEY_EVERY);
            start_wakeup(&all->running[i], env, key);
        }
    }
}
