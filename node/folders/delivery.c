/* node/folders/delivery.c - runs the surveys of a folder, and the request that waits for them. */
#include "node/folders/delivery.h"

#include <stdio.h>

#include "base/check.h"
#include "base/os_clock.h"

#define SURVEY_PAUSE GN_SECONDS(1)
#define SURVEY_PAUSE_FACTOR 10U /* Without a request, the pause grows by this multiple of the survey's duration. */

struct gn_folders_delivery {
    const struct gn_alloc *alloc;
    struct gn_probes *probes;
    struct gn_folders_delivery_owner owner;
    struct gn_folders_contents_config contents; /* `contents.worker` is NULL unless a worker is attached. */
    bool is_departing;

    struct gn_folders_survey *survey; /* NULL unless a survey is running. */
    bool is_request_survey;           /* False for a survey of the changes, even if a request has arrived since. */
    gn_time_us survey_began_at, survey_due;

    bool wants_recheck;
    uint64_t surveyed;              /* See struct gn_folders_delivery_facts. */
    struct gn_folders_paths unsent; /* The result of the latest survey of the changes. */

    struct gn_folders_delivery_request request;
    struct gn_folders_settings settings;  /* The storage for `request.settings`. */
    gn_time_us began_at, asked_at;        /* When the request arrived, and when it last asked the members. */
    struct gn_folders_delivery_plan plan; /* The plan of the request's latest survey. */
};

/* A stuck engine does not scan, and a paused engine reads no contents. */
static bool is_engine_stopped(const struct gn_folders_delivery *d)
{
    return d->owner.status->reason || d->owner.settings->paused;
}

static void mark_delivered(const struct gn_folders_delivery *d, uint64_t counter)
{
    (void)gn_folders_worker_notify(d->contents.worker, GN_FOLDERS_DELIVERED, counter);
}

/* ---- Requests ---- */

void gn_folders_delivery_start(struct gn_folders_delivery *d, const struct gn_folders_delivery_request *request,
                               gn_time_us now)
{
    GN_CHECK(d->contents.worker && !gn_folders_delivery_has_request(d));
    GN_CHECK(request->call && request->phase != GN_DELIVERY_TRACKING);
    GN_CHECK((request->phase == GN_DELIVERY_LEAVING) == !request->settings);
    d->request = *request;
    if (request->settings) {
        d->settings = *request->settings;
        d->request.settings = &d->settings;
    }
    if (d->owner.settings->paused)
        d->request.until = gn_time_min(request->until, now + GN_DELIVERY_REPORT_WAIT);
    d->plan = (struct gn_folders_delivery_plan){0};
    d->asked_at = 0;
    d->began_at = d->survey_due = now;
}

static void end_request(struct gn_folders_delivery *d, const struct gn_folders_unsent *unsent)
{
    const struct gn_folders_delivery_request request = d->request;
    GN_CHECK(request.call && !d->survey);
    d->request = (struct gn_folders_delivery_request){.phase = GN_DELIVERY_TRACKING};
    d->owner.ended(d->owner.data, &request, &(struct gn_folders_delivery_result){.unsent = *unsent, .plan = d->plan});
}

void gn_folders_delivery_abort(struct gn_folders_delivery *d)
{
    if (gn_folders_delivery_has_request(d))
        end_request(d, &(struct gn_folders_unsent){.err = GN_E_CHANGED});
}

void gn_folders_delivery_depart(struct gn_folders_delivery *d)
{
    d->is_departing = true;
    gn_probes_depart(d->probes);
}

void gn_folders_delivery_recheck(struct gn_folders_delivery *d)
{
    d->wants_recheck = true;
}

/* ---- Starting surveys ---- */

static void start_survey(struct gn_folders_delivery *d, struct gn_slice only, unsigned flags)
{
    GN_CHECK(d->contents.worker && !d->survey);
    d->is_request_survey = gn_folders_delivery_has_request(d);
    d->survey_began_at = gn_os_clock_now();
    d->survey = gn_folders_survey_new(&d->contents, only, flags); /* Without memory, the next update tries again. */
}

static void survey_request(struct gn_folders_delivery *d, const struct gn_folders_delivery_facts *facts)
{
    d->plan = gn_folders_delivery_plan_survey(facts);
    const unsigned flags = d->plan.includes_received ? GN_FOLDERS_SURVEY_RECEIVED : 0U;
    if (d->request.phase == GN_DELIVERY_LEAVING)
        start_survey(d, gn_slice_str(""), flags | GN_FOLDERS_SURVEY_LEAVING);
    else
        start_survey(d, gn_slice_of(d->settings.only, d->settings.only_len), flags);
}

static void survey_changes(struct gn_folders_delivery *d, uint64_t undelivered)
{
    GN_CHECK(!gn_folders_delivery_has_request(d));
    if (d->surveyed != undelivered)
        d->unsent.count = 0;
    d->surveyed = undelivered;
    start_survey(d, gn_slice_str(""), 0);
}

/* Asks the members for new reports once before each survey of the request. Returns true while reports are missing. */
static bool poll_members(struct gn_folders_delivery *d, gn_time_us now)
{
    const bool is_due = now >= d->survey_due;
    if (is_due && d->asked_at < d->survey_due) {
        d->asked_at = now;
        gn_probes_refresh(d->probes, false);
    }
    /* A user is waiting, and a silent member causes only a warning. */
    if (d->request.phase == GN_DELIVERY_LEAVING && !d->is_departing)
        gn_probes_expire(d->probes, GN_DELIVERY_REPORT_WAIT);
    return is_due && gn_probes_are_pending(d->probes, d->asked_at);
}

void gn_folders_delivery_update(struct gn_folders_delivery *d, const struct gn_folders_local *local,
                                const struct gn_attachment_view *space, bool has_waiters)
{
    if (!d->contents.worker || d->survey)
        return;
    const gn_time_us now = gn_os_clock_now();
    const bool has_request = gn_folders_delivery_has_request(d);
    const bool awaits_reports = has_request && poll_members(d, now);
    struct gn_folders_delivery_facts facts = {.phase = d->request.phase,
                                              .local = *local,
                                              .undelivered = d->owner.status->undelivered,
                                              .surveyed = d->surveyed,
                                              .survey_due = d->survey_due,
                                              .until = d->request.until,
                                              .awaits_reports = awaits_reports,
                                              .wants_recheck = d->wants_recheck,
                                              .has_waiters = has_waiters,
                                              .is_departing = d->is_departing,
                                              .is_stopped = is_engine_stopped(d),
                                              .is_owner = space->is_owner};
    gn_probes_summarize(d->probes, &facts.members, space->mark, has_request ? d->began_at : 0);

    switch (gn_folders_delivery_plan_step(&facts, now)) {
    case GN_DELIVERY_WAIT:
        break;
    case GN_DELIVERY_SURVEY_REQUEST:
        survey_request(d, &facts);
        break;
    case GN_DELIVERY_CONFIRM:
        mark_delivered(d, facts.undelivered);
        break;
    case GN_DELIVERY_RECHECK:
        d->wants_recheck = false;
        d->surveyed = 0;
        mark_delivered(d, 0);
        break;
    case GN_DELIVERY_SURVEY_CHANGES:
        survey_changes(d, facts.undelivered);
        break;
    }
}

/* ---- Results ---- */

void gn_folders_delivery_receive(struct gn_folders_delivery *d, struct gn_folders_message *m)
{
    GN_CHECK(d->survey);
    gn_folders_survey_receive(d->survey, m);
}

static void end_change_survey(struct gn_folders_delivery *d, const struct gn_folders_unsent *unsent)
{
    d->unsent = unsent->files;
    if (unsent->err)
        d->surveyed = 0;
    else if (unsent->files.count == 0)
        mark_delivered(d, d->surveyed);
}

static bool should_repeat_survey(const struct gn_folders_delivery *d, const struct gn_folders_unsent *unsent,
                                 gn_time_us now)
{
    const bool loses_deletions = d->request.phase == GN_DELIVERY_LEAVING && unsent->deletions.count > 0;
    if (now >= d->request.until)
        return false;
    if (unsent->files.count > 0 || loses_deletions)
        return d->plan.may_improve;
    return d->plan.is_contested && now < d->began_at + GN_DELIVERY_REPORT_WAIT;
}

static void end_request_survey(struct gn_folders_delivery *d, struct gn_folders_unsent *unsent, gn_time_us now)
{
    GN_CHECK(gn_folders_delivery_has_request(d));
    if (!d->plan.needs_index)
        unsent->deletions = unsent->held;
    if (!should_repeat_survey(d, unsent, now))
        end_request(d, unsent);
}

bool gn_folders_delivery_collect(struct gn_folders_delivery *d)
{
    const struct gn_folders_unsent *result = d->survey ? gn_folders_survey_result(d->survey) : NULL;
    if (!result)
        return false;
    struct gn_folders_unsent unsent = *result;
    const gn_time_us now = gn_os_clock_now();
    gn_folders_survey_free(d->survey);
    d->survey = NULL;
    if (gn_folders_delivery_has_request(d))
        d->survey_due = gn_time_min(now + SURVEY_PAUSE, d->request.until);
    else
        d->survey_due = now + SURVEY_PAUSE + SURVEY_PAUSE_FACTOR * (now - d->survey_began_at);

    if (d->is_request_survey)
        end_request_survey(d, &unsent, now);
    else
        end_change_survey(d, &unsent);
    return true;
}

/* ---- Queries ---- */

bool gn_folders_delivery_has_request(const struct gn_folders_delivery *d)
{
    return d->request.phase != GN_DELIVERY_TRACKING;
}

bool gn_folders_delivery_is_surveying(const struct gn_folders_delivery *d)
{
    return d->survey != NULL;
}

bool gn_folders_delivery_is_departing(const struct gn_folders_delivery *d)
{
    return d->is_departing;
}

bool gn_folders_delivery_is_overdue(const struct gn_folders_delivery *d, gn_time_us now)
{
    return d->request.phase == GN_DELIVERY_FORCING && now > d->began_at + GN_DELIVERY_SEND_WAIT;
}

const char *gn_folders_delivery_unsent_names(const struct gn_folders_delivery *d)
{
    const bool is_current = d->surveyed == d->owner.status->undelivered;
    return is_current && d->unsent.count > 0 ? d->unsent.names : NULL;
}

/* ---- Warnings ---- */

const char *gn_folders_delivery_warn_leaving(const struct gn_folders_delivery *d, char *buf, size_t cap,
                                             const struct gn_folders_delivery_result *result)
{
    const struct gn_folders_paths *files = &result->unsent.files, *deletions = &result->unsent.deletions;
    buf[0] = '\0';
    if (files->count > 0)
        (void)snprintf(buf, cap, "this machine has %llu file%s that no reachable member has: %s",
                       (unsigned long long)files->count, files->count == 1 ? "" : "s", files->names);
    const size_t len = strlen(buf);
    if (deletions->count > 0)
        (void)snprintf(buf + len, cap - len, "%s discards %llu deletion%s that no member has confirmed: %s",
                       len > 0 ? ". Leaving also" : "leaving", (unsigned long long)deletions->count,
                       deletions->count == 1 ? "" : "s", deletions->names);
    if (result->unsent.err || (is_engine_stopped(d) && !*buf))
        return "this machine may have files or deletions that no other member has, because the folder is "
               "paused, stopped or busy";
    if (*buf)
        return buf;
    if (result->plan.is_contested)
        return "another member is busy, and may be dropping its copies too. Check that before you delete the files";
    return NULL;
}

const char *gn_folders_delivery_warn_deselected(char *buf, size_t cap, const struct gn_folders_delivery_result *result)
{
    const struct gn_folders_paths *files = &result->unsent.files, *held = &result->unsent.held;
    if (files->count > 0) {
        (void)snprintf(buf, cap, "deselected %llu file%s that no reachable member has: %s",
                       (unsigned long long)files->count, files->count == 1 ? "" : "s", files->names);
        return buf;
    }
    const bool is_unchecked = result->unsent.err || !result->plan.is_conclusive || result->plan.is_contested;
    if (held->count == 0)
        return is_unchecked ? GN_DELIVERY_UNCHECKED_WARNING : NULL;
    (void)snprintf(
        buf, cap,
        "the unsent deletions outside the selection were discarded, so the other members keep %llu file%s: %s%s",
        (unsigned long long)held->count, held->count == 1 ? "" : "s", held->names,
        is_unchecked ? ". Also, " GN_DELIVERY_UNCHECKED_WARNING : "");
    return buf;
}

/* ---- Life cycle ---- */

struct gn_folders_delivery *gn_folders_delivery_new(const struct gn_alloc *alloc, struct gn_probes *probes,
                                                    const struct gn_folders_delivery_owner *owner)
{
    struct gn_folders_delivery *d = gn_alloc_zeroed(alloc, 1, sizeof *d);
    if (!d)
        return NULL;
    d->alloc = alloc;
    d->probes = probes;
    d->owner = *owner;
    return d;
}

void gn_folders_delivery_free(struct gn_folders_delivery *d)
{
    if (!d)
        return;
    GN_CHECK(!d->contents.worker && !gn_folders_delivery_has_request(d));
    gn_alloc_free(d->alloc, d);
}

void gn_folders_delivery_attach(struct gn_folders_delivery *d, const struct gn_folders_contents_config *config)
{
    GN_CHECK(!d->contents.worker && config->worker);
    d->contents = *config;
}

void gn_folders_delivery_detach(struct gn_folders_delivery *d)
{
    gn_folders_survey_free(d->survey);
    d->survey = NULL;
    d->surveyed = 0;
    d->contents.worker = NULL;
}
