/* overlay/locks/machine.c - passes messages, lists and the time to the parts. */
#include "overlay/locks/machine.h"

bool gn_lock_machine_init(struct gn_lock_machine *m, const struct gn_lock_env *env, struct gn_slice record,
                          struct gn_lock_time t)
{
    *m = (struct gn_lock_machine){.voter = gn_voter_new(env, record, t)};
    m->holder = m->voter ? gn_holder_new(env, gn_voter_latest(m->voter)) : NULL;
    return m->holder != NULL;
}

void gn_lock_machine_fini(struct gn_lock_machine *m)
{
    gn_voter_change_free(m->change);
    gn_lock_survey_free(m->survey);
    gn_holder_free(m->holder);
    gn_voter_free(m->voter);
    *m = (struct gn_lock_machine){0};
}

void gn_lock_machine_learn(struct gn_lock_machine *m, const struct gn_voter_list *list, struct gn_lock_time t)
{
    if (!gn_voter_learn(m->voter, list, t))
        return;
    gn_holder_change_voters(m->holder);
    gn_lock_survey_free(m->survey);
    m->survey = NULL;
}

void gn_lock_machine_receive(struct gn_lock_machine *m, const struct gn_id *from, bool is_writer, struct gn_slice bytes,
                             struct gn_lock_time t)
{
    struct gn_lock_message message;
    if (!gn_lock_wire_decode(&message, bytes) || (message.type == GN_LOCK_ASK && !is_writer))
        return;
    gn_lock_machine_learn(m, &message.list, t);
    if (!gn_lock_wire_is_reply(message.type)) {
        gn_voter_receive(m->voter, from, &message, t);
    } else if (message.type != GN_LOCK_STATUS) {
        gn_holder_receive(m->holder, from, &message, t);
    } else {
        if (m->change)
            gn_voter_change_receive(m->change, from, &message, t);
        if (m->survey)
            gn_lock_survey_receive(m->survey, from, &message, t.now);
    }
}

static void continue_change(struct gn_lock_machine *m, struct gn_lock_time t)
{
    m->outcome = gn_voter_change_step(m->change, t);
    if (m->outcome.state == GN_CHANGE_SIGNED) {
        gn_lock_machine_learn(m, &m->outcome.list, t);
    } else if (m->outcome.state != GN_CHANGE_RUNNING) {
        gn_voter_change_free(m->change);
        m->change = NULL;
    }
}

gn_time_us gn_lock_machine_tick(struct gn_lock_machine *m, struct gn_lock_time t)
{
    if (m->change)
        continue_change(m, t);
    const gn_time_us due = gn_time_min(gn_voter_tick(m->voter, t), gn_holder_tick(m->holder, t));
    return m->change ? gn_time_min(due, t.now + GN_VOTER_CHANGE_POLL) : due;
}
