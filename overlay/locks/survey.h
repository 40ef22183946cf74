/* overlay/locks/survey.h - asks the voters for their states and their grants, so that a user can see them. */
#ifndef GN_OVERLAY_LOCKS_SURVEY_H
#define GN_OVERLAY_LOCKS_SURVEY_H

#include "overlay/locks/env.h"

#define GN_LOCK_SURVEY_PATIENCE GN_SECONDS(3) /* A voter must reply within this time, which includes a dial. */

struct gn_lock_survey;

struct gn_lock_survey_seat {
    bool is_pending;  /* True if the voter may still reply to the latest QUERY. */
    bool has_replied; /* True if the voter has replied to that QUERY, or to the previous one while it is pending. */
    bool is_silent;   /* True if the voter has missed that QUERY, or a recent one while it is pending. */
    enum gn_lock_role role;
};

/* Borrows `env` and `list`. Free the survey when the list names other voters. Returns NULL if there is no memory. */
struct gn_lock_survey *gn_lock_survey_new(const struct gn_lock_env *env, const struct gn_voter_list *list);
void gn_lock_survey_free(struct gn_lock_survey *s); /* `s` may be NULL. */
/* Queries the voters, unless a client may still be polling for the result of the previous call. Returns true if it
 * has sent a query. */
bool gn_lock_survey_refresh(struct gn_lock_survey *s, gn_time_us now);
void gn_lock_survey_receive(struct gn_lock_survey *s, const struct gn_id *from, const struct gn_lock_message *status,
                            gn_time_us now);

struct gn_lock_survey_seat gn_lock_survey_seat(const struct gn_lock_survey *s, size_t seat, gn_time_us now);
/* Adds the locks of other nodes that a majority reports to the `len` items of `out`, and returns the new length. The
 * keys are valid until the next STATUS. */
size_t gn_lock_survey_list(const struct gn_lock_survey *s, struct gn_lock_grant out[GN_LOCK_LISTED_MAX], size_t len,
                           gn_time_us now);

#endif
