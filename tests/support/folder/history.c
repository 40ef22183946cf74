/* tests/support/folder/history.c - runs a random history of edits and faults on a synced folder, and checks its
 * outcome. */
#include "tests/support/folder/history.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "tests/support/folder/user.h"

#define REPAIR_ROUNDS 12U
#define HOUR_NS (INT64_C(3600) * 1000000000)

struct trial;

struct participant {
    struct trial *trial;
    struct gn_fuser user;
    enum gn_fhistory_event fault; /* The fault that strikes when `countdown` reaches 0. */
    uint64_t countdown;           /* Number of operations before the fault, or 0. */
    struct gn_rng fault_rng;
    bool power_failed;
    bool revoked;
    bool has_backup;
    struct gn_fdb saved_disk, saved_db;
    struct gn_buffer saved_space;
};

struct trial {
    const struct gn_fhistory *history;
    struct gn_fhistory_report *report;
    struct gn_fswarm swarm;
    struct gn_foracle oracle;
    struct participant participants[GN_FSWARM_MEMBERS_MAX];
    bool sole_editor;
    bool had_doubt; /* An engine has found doubtful bytes, so its tree may have changed. */
    bool has_reader;
    bool is_packing;  /* See run_packing. */
    bool destructive; /* The history may contain events that destroy the only copy of a published version. */
};

__attribute__((format(printf, 2, 3))) static void say(const struct trial *t, const char *format, ...)
{
    char line[1024];
    va_list args;
    if (!t->history->log)
        return;
    va_start(args, format);
    (void)vsnprintf(line, sizeof line, format, args);
    va_end(args);
    t->history->log(t->history->log_data, line);
}

static unsigned index_of(const struct participant *p)
{
    return (unsigned)(p - p->trial->participants);
}

static void count(struct participant *p, enum gn_fhistory_event event, const char *text)
{
    p->trial->report->happened[event]++;
    say(p->trial, "%9u ms  member %u: %s", (unsigned)(p->trial->swarm.now / 1000U), index_of(p), text);
}

/* ---- Faults in the middle of a step ---- */

static bool may_edit(const struct participant *p)
{
    return !p->revoked && (!p->trial->sole_editor || index_of(p) == 0);
}

static void check_packing(struct participant *p)
{
    const struct gn_fdisk *d = &p->user.member->disk;
    struct gn_fdisk_inode unused;
    if (!(gn_fdisk_find(d, "loose/1", &unused) && gn_fdisk_find(d, "loose/2", &unused)) &&
        !(gn_fdisk_find(d, "pack", &unused) && gn_fdisk_find(d, "packs/2", &unused)))
        gn_foracle_fail(&p->trial->oracle, "premature: member %u has removed a file before its replacement arrived",
                        index_of(p));
}

static enum gn_err on_operation(void *data, const char *operation, const char *path)
{
    static const enum gn_err errors[] = {GN_E_IO, GN_E_NO_SPACE, GN_E_PERMISSION, GN_E_DESCRIPTORS};
    struct participant *p = data;
    if (p->trial->is_packing && !p->revoked && strcmp(operation, "sync") == 0)
        check_packing(p);
    /* Most operations only read, so they count less. */
    const bool reads =
        strcmp(operation, "stat") == 0 || strcmp(operation, "read") == 0 || strcmp(operation, "attach") == 0;
    if (p->countdown == 0 || (reads && gn_rng_below(&p->fault_rng, 8) != 0) || --p->countdown > 0)
        return GN_OK;
    say(p->trial, "              before %s %s", operation, path);
    if (p->fault == GN_FHISTORY_DISK_ERROR) {
        count(p, p->fault, "the operation fails");
        return errors[gn_rng_below(&p->fault_rng, GN_ARRAY_LEN(errors))];
    }
    if (p->fault != GN_FHISTORY_RACING_EDIT) {
        p->user.member->killed = true;
        p->power_failed = p->fault == GN_FHISTORY_POWER_CUT;
        count(p, p->fault, p->power_failed ? "power cut" : "crash");
    } else if (may_edit(p)) {
        gn_fuser_act(&p->user, &p->fault_rng, true);
        count(p, p->fault, p->user.note);
    }
    return GN_OK;
}

/* Applies the power cuts that have stopped members. */
static void lose_unsynced_writes(struct trial *t)
{
    for (struct participant *p = t->participants; p < t->participants + t->swarm.len; p++) {
        struct gn_foracle_set before = {{false}};
        if (!p->power_failed)
            continue;
        gn_foracle_collect(&before, p->user.member, true);
        gn_fdisk_cut_power(&p->user.member->disk, &p->fault_rng);
        gn_foracle_excuse(&t->oracle, p->user.member, &before, true);
        p->user.member->disk.open_inode = 0;
        p->power_failed = false;
    }
}

static void run_for(struct trial *t, gn_time_us duration, unsigned percent)
{
    gn_fswarm_run(&t->swarm, duration, percent);
    lose_unsynced_writes(t);
}

/* ---- Events ---- */

static void set_ignored(struct participant *p, const char *rules)
{
    struct gn_fdisk *d = &p->user.member->disk;
    (void)gn_fdisk_interface(d).write(d, GN_FOLDER_LOCAL_IGNORE, gn_slice_str(rules));
}

static void back_up(struct participant *p)
{
    struct gn_fmember *m = p->user.member;
    if (gn_fdisk_interface(&m->disk).sync(&m->disk, NULL, 0) != GN_OK)
        return;
    gn_fdb_copy(&p->saved_disk, &m->disk.state);
    gn_fdb_copy(&p->saved_db, &m->db);
    p->saved_space.len = 0;
    GN_CHECK(gn_buffer_append(&p->saved_space, NULL, m->space.data, m->space.len));
    p->has_backup = true;
    count(p, GN_FHISTORY_BACKUP, "backup");
}

/* Restores the disk, the data folder or both. Without a backup, they are replaced by empty ones. */
static void restore(struct participant *p, struct gn_rng *rng)
{
    static const char *const texts[] = {"restore the disk", "restore the data folder", "restore everything"};
    struct gn_fmember *m = p->user.member;
    struct gn_foracle_set before = {{false}};
    const uint64_t parts = gn_rng_below(rng, 3);
    gn_fmember_stop(m);
    gn_foracle_collect(&before, m, true);
    if (parts != 1U)
        gn_fdisk_restore(&m->disk, p->has_backup ? &p->saved_disk : NULL);
    if (parts != 0) {
        gn_fdb_copy(&m->db, &p->saved_db);
        m->space.len = 0;
        GN_CHECK(gn_buffer_append(&m->space, NULL, p->saved_space.data, p->saved_space.len));
    }
    gn_foracle_excuse(&p->trial->oracle, m, &before, false);
    m->disk.open_inode = 0;
    count(p, GN_FHISTORY_RESTORE, texts[parts]);
    gn_fmember_start(m);
}

static void replace_folder(struct participant *p, uint8_t takeovers)
{
    p->saved_space.len = 0; /* The backup has no batch of the new space. */
    gn_fmember_replace_folder(p->user.member, takeovers);
}

static void accept_offer(struct participant *p)
{
    const struct gn_fmember *owner = p->trial->swarm.members;
    if (p->user.member->takeovers == owner->takeovers)
        return;
    say(p->trial, "              member %u: accepts the offer", index_of(p));
    replace_folder(p, owner->takeovers);
}

/* The other members continue in the old folder, some of them until the end of the history. */
static void run_takeover(struct participant *p)
{
    if (index_of(p) == 0) {
        replace_folder(p, (uint8_t)(p->user.member->takeovers + 1U));
        count(p, GN_FHISTORY_TAKEOVER, "takes the folder over");
        run_for(p->trial, GN_MS(5), 0);
    } else {
        accept_offer(p);
    }
}

static void run_destructive(struct participant *p, enum gn_fhistory_event event, struct gn_rng *rng)
{
    static const char *const rules[] = {"", "", "a", "/b", "d/", "*.txt"};
    if (event == GN_FHISTORY_BACKUP) {
        back_up(p);
    } else if (event == GN_FHISTORY_RESTORE) {
        restore(p, rng);
    } else if (event == GN_FHISTORY_IGNORE) {
        const char *rule = rules[gn_rng_below(rng, GN_ARRAY_LEN(rules))];
        set_ignored(p, rule);
        (void)snprintf(p->user.note, sizeof p->user.note, "ignore '%s'", rule);
        count(p, event, p->user.note);
    } else if (index_of(p) == p->trial->swarm.len - 1U && !p->trial->has_reader && !p->revoked &&
               p->trial->swarm.members[0].takeovers == 0) {
        struct gn_foracle_set before = {{false}};
        gn_foracle_collect(&before, p->user.member, false);
        gn_foracle_excuse(&p->trial->oracle, p->user.member, &before, false);
        gn_fswarm_revoke(p->user.member);
        p->revoked = true;
        count(p, event, "revoked");
    }
}

static void run_wait(struct participant *p, struct gn_rng *rng)
{
    static const gn_time_us durations[] = {GN_MS(5), GN_MS(310), GN_MS(400), GN_MS(700), GN_SECONDS(2), GN_SECONDS(6)};
    static const unsigned percents[] = {0, 10, 40, 100, 100};
    const gn_time_us duration = durations[gn_rng_below(rng, GN_ARRAY_LEN(durations))];
    const unsigned percent = percents[gn_rng_below(rng, GN_ARRAY_LEN(percents))];
    say(p->trial, "              run for %u ms, with %u%% of the network", (unsigned)(duration / 1000U), percent);
    run_for(p->trial, duration, percent);
}

static void run_busy_file(struct participant *p, struct gn_rng *rng)
{
    struct gn_fswarm *s = &p->trial->swarm;
    struct gn_fmember *slow = &s->members[gn_rng_below(rng, s->len)];
    for (unsigned i = 0; i < 4U && !p->user.member->disk.unmounted; i++) {
        slow->holds_fetches = gn_rng_below(rng, 3) != 0;
        (gn_rng_below(rng, 4) != 0 ? gn_fuser_append : gn_fuser_save)(&p->user, "c.txt");
        count(p, GN_FHISTORY_BUSY_FILE, p->user.note);
        run_for(p->trial, GN_MS(500), 70);
    }
    slow->holds_fetches = false;
}

static void run_restart(struct participant *p, struct gn_rng *rng)
{
    struct gn_fmember *m = p->user.member;
    uint64_t confirmed = 0;
    struct gn_folder_status status;
    if (m->engine) {
        gn_folder_engine_status(m->engine, &status);
        if (status.state == GN_FOLDER_MISSING && p->trial->destructive && gn_fmember_confirm(m, &confirmed) == GN_OK) {
            m->disk.open_inode = 0;
            count(p, GN_FHISTORY_RESTART, "confirm");
        }
        lose_unsynced_writes(p->trial);
        if (gn_rng_below(rng, 3) != 0)
            return;
        gn_fmember_stop(m);
    }
    const bool is_damaged = p->trial->destructive && gn_rng_below(rng, 3) == 0;
    if (is_damaged) {
        const size_t first = (size_t)gn_rng_below(rng, 8);
        gn_fdb_lose(&m->db, first, 1U + (size_t)gn_rng_below(rng, 20));
        m->disk.open_inode = 0; /* As after a restore, a file in the trash may have lost its entry. */
    }
    m->disk.unmounted = false;
    gn_fmember_start(m);
    count(p, GN_FHISTORY_RESTART, is_damaged ? "start with a damaged database" : "start");
}

static void run_event(struct participant *p, enum gn_fhistory_event event, struct gn_rng *rng)
{
    struct gn_fswarm *s = &p->trial->swarm;
    struct gn_fmember *m = p->user.member;
    if (event == GN_FHISTORY_EDIT) {
        p = may_edit(p) ? p : p->trial->participants;
        gn_fuser_act(&p->user, rng, false);
        count(p, event, p->user.note);
    } else if (event == GN_FHISTORY_WAIT) {
        run_wait(p, rng);
    } else if (event == GN_FHISTORY_SYNC) {
        gn_fswarm_sync(m, &s->members[gn_rng_below(rng, s->len)]);
        count(p, event, "sync with a member");
    } else if (event == GN_FHISTORY_PARTITION) {
        m->partition = gn_rng_below(rng, 3) == 0;
        count(p, event, m->partition ? "partitioned" : "connected");
    } else if (event == GN_FHISTORY_RESTART) {
        run_restart(p, rng);
    } else if (event <= GN_FHISTORY_RACING_EDIT) {
        p->fault = event;
        p->countdown = 1U + gn_rng_below(rng, 20);
        p->fault_rng = *rng;
    } else if (event == GN_FHISTORY_LOSE_EVENTS) {
        m->lost_events = m->lost_events ? 0U : 50U;
        count(p, event, m->lost_events ? "events get lost" : "events arrive");
    } else if (event == GN_FHISTORY_SET_CLOCK) {
        m->disk.clock_offset_ns = ((int64_t)gn_rng_below(rng, 20000) - 10000) * HOUR_NS;
        count(p, event, "the clock jumps");
    } else if (event == GN_FHISTORY_UNMOUNT) {
        m->disk.unmounted = !m->disk.unmounted;
        count(p, event, m->disk.unmounted ? "unmount" : "mount");
    } else if (event == GN_FHISTORY_TAKEOVER) {
        run_takeover(p);
    } else if (event == GN_FHISTORY_BUSY_FILE) {
        run_busy_file(may_edit(p) ? p : p->trial->participants, rng);
    } else if (p->trial->destructive) {
        run_destructive(p, event, rng);
    }
}

static enum gn_fhistory_event draw_event(struct gn_rng *rng)
{
    static const uint8_t weights[GN_FHISTORY_EVENT_KINDS] = {84, 52, 4, 8, 18, 5, 4, 5, 8, 2, 2, 1, 2, 2, 2, 1, 3, 2};
    uint64_t left = gn_rng_below(rng, 205);
    unsigned event = 0;
    while (left >= weights[event])
        left -= weights[event++];
    return (enum gn_fhistory_event)event;
}

/* ---- The end of a history ---- */

struct first_problem {
    char path[GN_FOLDER_PATH_MAX + 1U];
    struct gn_folder_problem problem;
};

static void keep_first_problem(void *data, const struct gn_folder_problem *problem)
{
    struct first_problem *first = data;
    (void)snprintf(first->path, sizeof first->path, "%s", problem->path);
    first->problem = *problem;
}

/* Acts as a user who reads the status. Returns true if the member is finished. */
static bool attend(struct participant *p, bool last_chance)
{
    struct gn_fmember *m = p->user.member;
    struct first_problem first = {.path = ""};
    struct gn_folder_status status;
    uint64_t confirmed = 0;
    gn_folder_engine_status(m->engine, &status);
    gn_folder_engine_problems(m->engine, 1, keep_first_problem, &first);
    /* A reader's own files stay local and can occupy a name, and a revoked member may know versions that no longer
     * exist. */
    const bool excused = !m->writable && (p->revoked || first.problem.error == GN_E_EXISTS ||
                                          first.problem.reason == GN_FOLDER_LOCAL_CHANGE);
    p->trial->had_doubt = p->trial->had_doubt || first.problem.reason == GN_FOLDER_DOUBTFUL ||
                          first.problem.reason == GN_FOLDER_KEPT_BOTH;
    if (status.state == GN_FOLDER_SYNCED || (status.state == GN_FOLDER_BLOCKED && excused))
        return true;
    if (last_chance) {
        gn_foracle_fail(&p->trial->oracle, "unsettled: member %u is %s, with the problem '%s' at '%.200s'", index_of(p),
                        gn_folder_state_name(status.state), gn_folder_reason_name(first.problem.reason), first.path);
    } else if (p->trial->destructive && status.state == GN_FOLDER_MISSING) {
        (void)gn_fmember_confirm(m, &confirmed);
        say(p->trial, "              member %u: confirm", index_of(p));
    } else if (p->trial->destructive && m->writable && first.problem.reason == GN_FOLDER_UNAVAILABLE) {
        gn_fuser_save(&p->user, first.path);
        say(p->trial, "              member %u: gives up the unavailable version: %s", index_of(p), p->user.note);
    } else if (first.problem.reason == GN_FOLDER_DOUBTFUL) {
        struct gn_fdisk_inode inode;
        /* Like `touch`, this reports a write even on a disk that cannot set times. */
        if (gn_fdisk_find(&m->disk, first.path, &inode))
            gn_fdisk_write_inode(&m->disk, inode.stat.inode, inode.data, 0);
        say(p->trial, "              member %u: accepts the doubtful bytes of %s", index_of(p), first.path);
    }
    return false;
}

static void end_faults(struct trial *t)
{
    for (struct participant *p = t->participants; p < t->participants + t->swarm.len; p++) {
        struct gn_fmember *m = p->user.member;
        p->countdown = 0;
        m->partition = 0;
        m->disk.open_inode = 0;
        m->disk.unmounted = false;
        accept_offer(p);
        gn_fmember_start(m);
        m->lost_events = 0;
        set_ignored(p, "");
        gn_folder_engine_rescan(m->engine);
    }
}

static void settle(struct trial *t)
{
    for (unsigned round = 0; round <= REPAIR_ROUNDS; round++) {
        bool finished = true;
        run_for(t, GN_SECONDS(8), 100);
        run_for(t, GN_SECONDS(8), 100);
        /* One user acts at a time, so that two users do not give up the same version in different ways. */
        for (unsigned i = 0; i < t->swarm.len && finished; i++)
            finished = attend(&t->participants[(i + round) % t->swarm.len], round == REPAIR_ROUNDS);
        if (finished)
            return;
    }
}

/* A writer replaces two files by two others, as "git gc" does. Every member must always have one complete pair. */
static void run_packing(struct trial *t, struct gn_rng *rng)
{
    static const enum gn_fhistory_event faults[] = {GN_FHISTORY_PARTITION, GN_FHISTORY_CRASH, GN_FHISTORY_POWER_CUT,
                                                    GN_FHISTORY_SYNC};
    struct gn_fswarm *s = &t->swarm;
    struct gn_fuser *author = &t->participants[gn_rng_below(rng, s->len - 1U)].user;
    struct gn_fdisk *d = &author->member->disk;
    (void)gn_fdisk_interface(d).make_dir(d, "loose", 0);
    gn_fuser_save(author, "loose/1");
    gn_fuser_save(author, "loose/2");
    run_for(t, GN_SECONDS(6), 100);
    t->is_packing = true;
    for (unsigned i = 0; i < s->len; i++)
        s->members[i].holds_fetches = true;
    gn_fuser_save(author, "pack");
    run_for(t, GN_SECONDS(5U * gn_rng_below(rng, 2)), 100);
    (void)gn_fdisk_interface(d).make_dir(d, "packs", 0);
    gn_fuser_save(author, "packs/2");
    if (d->quirks.granularity_ns > 1000000000) /* Such a disk would publish the removals before the files. */
        run_for(t, GN_SECONDS(5), 100);
    gn_foracle_release(&t->oracle, author->member, "loose");
    gn_fdisk_remove_tree(d, "loose");
    run_for(t, GN_SECONDS(1), 0);
    for (unsigned i = 0; i < 6U; i++) {
        struct participant *p = &t->participants[gn_rng_below(rng, s->len)];
        p->user.member->holds_fetches = false;
        (gn_rng_below(rng, 3) == 0 ? gn_fmember_stop : gn_fmember_start)(p->user.member);
        run_event(p, faults[gn_rng_below(rng, GN_ARRAY_LEN(faults))], rng);
        run_wait(p, rng);
    }
    for (unsigned i = 0; i < s->len; i++)
        s->members[i].holds_fetches = false;
    end_faults(t);
    settle(t);
}

static void print_entry(void *data, const char *path, const struct gn_fdisk_inode *inode)
{
    say(data, "    %s%s %s (mode %u)", path, inode->stat.kind == GN_FOLDER_DIR ? "/" : "", inode->data,
        inode->stat.mode);
}

static void check(struct trial *t)
{
    struct gn_fswarm *s = &t->swarm;
    struct gn_folder_status status;
    if (s->spinning)
        gn_foracle_fail(&t->oracle, "spinning: an engine keeps working although no time passes");
    if (s->overstaged)
        gn_foracle_fail(&t->oracle, "overstaged: a path had several staging files, or shared one");
    for (unsigned i = 0; i < s->len; i++) {
        gn_folder_engine_status(s->members[i].engine, &status);
        if (status.state == GN_FOLDER_SYNCED && gn_fmember_staged(&s->members[i]) > 0)
            gn_foracle_fail(&t->oracle, "littered: member %u is synced, but has staging files", i);
        if (s->members[i].writable)
            gn_foracle_check_equal(&t->oracle, "unequal", &s->members[0].disk, &s->members[i].disk);
        else if (!t->participants[i].revoked)
            gn_foracle_check_reader(&t->oracle, &s->members[i], &s->members[0].disk);
        say(t, "the tree of member %u:", i);
        gn_fdisk_walk(&s->members[i].disk, "", false, print_entry, t);
        t->report->steps += s->members[i].steps;
    }
    gn_foracle_check_texts(&t->oracle, s);
    gn_folder_engine_status(s->members[0].engine, &status);
    t->report->conflicts = status.conflicts;
    t->report->batches = s->published;
    t->report->retracted = s->retracted;
    for (unsigned i = 0; i < s->len; i++) {
        gn_fmember_stop(&s->members[i]);
        gn_fmember_start(&s->members[i]);
    }
    run_for(t, GN_SECONDS(8), 100);
    if (s->published != t->report->batches)
        gn_foracle_fail(&t->oracle, "restless: the settled members publish after a restart");
}

static void set_up(struct trial *t, struct gn_rng *rng)
{
    gn_fswarm_init(&t->swarm, 2U + (unsigned)gn_rng_below(rng, 3), t->history->seed);
    t->swarm.compact_after = gn_rng_below(rng, 2) ? 4U : 0U;
    t->sole_editor = gn_rng_below(rng, 6) == 0;
    t->destructive = !t->sole_editor && gn_rng_below(rng, 2) == 0;
    t->has_reader = t->swarm.len > 2U && gn_rng_below(rng, 3) == 0;
    say(t, "%u members%s%s", t->swarm.len, t->sole_editor ? ", only member 0 edits" : "",
        t->has_reader ? ", the last is read-only" : "");
    for (unsigned i = 0; i < t->swarm.len; i++) {
        struct gn_fmember *m = &t->swarm.members[i];
        struct gn_fdisk_quirks *q = &m->disk.quirks;
        t->participants[i] = (struct participant){.trial = t, .user = {.member = m, .oracle = &t->oracle}};
        m->hook = (struct gn_fmodel_hook){on_operation, &t->participants[i]};
        m->writable = !t->has_reader || i + 1U < t->swarm.len;
        q->granularity_ns = gn_rng_below(rng, 6) == 0 ? 2000000000 : q->granularity_ns;
        q->folds_case = gn_rng_below(rng, 6) == 0;
        q->lacks_exchange = gn_rng_below(rng, 4) == 0;
        q->lacks_attributes = gn_rng_below(rng, 8) == 0;
        q->reuses_inodes = gn_rng_below(rng, 3) == 0;
        say(t, "member %u: granularity %u ms%s%s%s%s", i, (unsigned)(q->granularity_ns / 1000000),
            q->folds_case ? ", folds case" : "", q->lacks_exchange ? ", no exchange" : "",
            q->lacks_attributes ? ", no attributes" : "", q->reuses_inodes ? ", reuses inodes" : "");
        gn_fmember_start(m);
    }
}

void gn_fhistory_run(const struct gn_fhistory *h, struct gn_fhistory_report *out)
{
    struct trial *t = gn_alloc_zeroed(NULL, 1, sizeof *t);
    struct gn_fdisk edited;
    struct gn_rng rng;
    GN_CHECK(t);
    *out = (struct gn_fhistory_report){.steps = 0};
    t->history = h;
    t->report = out;
    gn_rng_init_test(&rng, h->seed, 1);
    set_up(t, &rng);
    /* Each event has its own random numbers, so that skipping one changes the others as little as possible. */
    for (unsigned i = 0; i < GN_FHISTORY_EVENTS; i++) {
        gn_rng_init_test(&rng, h->seed, 2U + i);
        struct participant *p = &t->participants[gn_rng_below(&rng, t->swarm.len)];
        if (!h->skipped[i])
            run_event(p, draw_event(&rng), &rng);
    }
    gn_fdisk_init(&edited, &t->swarm.now);
    gn_fdisk_restore(&edited, &t->swarm.members[0].disk.state);
    edited.quirks = t->swarm.members[0].disk.quirks;
    end_faults(t);
    settle(t);
    if (t->sole_editor && !t->had_doubt)
        gn_foracle_check_equal(&t->oracle, "overruled editor", &edited, &t->swarm.members[0].disk);
    run_packing(t, &rng);
    check(t);
    memcpy(out->verdict, t->oracle.verdict, sizeof out->verdict);
    for (struct participant *p = t->participants; p < t->participants + t->swarm.len; p++) {
        gn_fdb_fini(&p->saved_disk);
        gn_fdb_fini(&p->saved_db);
        gn_buffer_fini(&p->saved_space, NULL);
    }
    gn_fdisk_fini(&edited);
    gn_fswarm_fini(&t->swarm);
    gn_alloc_free(NULL, t);
}

void gn_fhistory_shrink(struct gn_fhistory *h)
{
    struct gn_fhistory best = *h;
    struct gn_fhistory_report original, report;
    best.log = NULL;
    gn_fhistory_run(&best, &original);
    const size_t kind_len = strcspn(original.verdict, ":");
    for (unsigned width = 32; kind_len > 0 && width > 0;) {
        bool shrunk = false;
        for (unsigned first = 0; first < GN_FHISTORY_EVENTS; first += width) {
            struct gn_fhistory candidate = best;
            for (unsigned i = first; i < first + width && i < GN_FHISTORY_EVENTS; i++)
                candidate.skipped[i] = true;
            if (memcmp(candidate.skipped, best.skipped, sizeof best.skipped) == 0)
                continue;
            gn_fhistory_run(&candidate, &report);
            if (strncmp(report.verdict, original.verdict, kind_len + 1U) == 0) {
                best = candidate;
                shrunk = true;
            }
        }
        width = width == 1U && shrunk ? 1U : width / 2U;
    }
    memcpy(h->skipped, best.skipped, sizeof h->skipped);
}
