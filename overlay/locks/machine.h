/* overlay/locks/machine.h - the state machines of one space's locks, and the dispatch of their messages.
 *
 * The driver passes its clients' requests to the parts directly. After any call, it calls gn_lock_machine_tick and
 * takes the holder's events, until no event is left.
 */
#ifndef GN_OVERLAY_LOCKS_MACHINE_H
#define GN_OVERLAY_LOCKS_MACHINE_H

#include "overlay/locks/change.h"
#include "overlay/locks/holder.h"
#include "overlay/locks/survey.h"
#include "overlay/locks/voter.h"

struct gn_lock_machine {
    struct gn_voter *voter;
    struct gn_holder *holder;
    /* The driver creates these two parts when it needs them, and the machine frees them. */
    struct gn_lock_survey *survey;
    struct gn_voter_change *change;
    struct gn_voter_change_result outcome; /* The end of the last change. */
};

/* Takes the arguments of gn_voter_new. Returns false if there is no memory. gn_lock_machine_fini must follow anyway. */
bool gn_lock_machine_init(struct gn_lock_machine *m, const struct gn_lock_env *env, struct gn_slice record,
                          struct gn_lock_time t);
void gn_lock_machine_fini(struct gn_lock_machine *m);
/* Offers an unverified list of voters. */
void gn_lock_machine_learn(struct gn_lock_machine *m, const struct gn_voter_list *list, struct gn_lock_time t);
/* Handles a message from a member, and ignores malformed bytes. Only a writer may ask for a lock. */
void gn_lock_machine_receive(struct gn_lock_machine *m, const struct gn_id *from, bool is_writer, struct gn_slice bytes,
                             struct gn_lock_time t);
/* Does the work that is due, and returns the time at which to call this function again. */
gn_time_us gn_lock_machine_tick(struct gn_lock_machine *m, struct gn_lock_time t);

#endif
