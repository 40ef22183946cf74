/* node/folders/probe.c - asks the members of a folder for their index fingerprint and their state. */
#include "node/folders/probe.h"

#include <sodium.h>
#include <string.h>

#include "base/check.h"
#include "base/os_clock.h"
#include "transport/link/link_admission.h"
#include "transport/link/link_request.h"

#define RESPONSE_WAIT GN_SECONDS(5) /* A member that is silent for this long counts as unreachable. */
#define INTERVAL_MIN GN_MS(200)     /* The pause between probes grows while a member's report is the same. */
#define INTERVAL_MAX GN_SECONDS(5)
#define ROLL_CALL_IDLE GN_SECONDS(30) /* A roll call ends when no caller has requested reports for this long. */

struct gn_probe_server {
    struct gn_host *host;
    const struct gn_alloc *alloc;
    struct gn_list folders;
    struct gn_link_admission admission;
};

struct gn_probe {
    struct gn_probes *probes;
    struct gn_id id;
    struct gn_link_request *request; /* The probe in flight, or NULL. */
    gn_time_us asked_at;             /* When the last probe began. */
    gn_time_us reported_at;          /* When the last probe that got a response began, or 0. */
    gn_time_us failed_at;            /* When the member was found to be unreachable, or 0 if it has responded since. */
    gn_time_us contact_at;           /* When the member last sent a report, or 0. */
    bool has_left;                   /* True if the node is running, but no longer has the folder. */
    gn_time_us left_at;              /* When `has_left` became true. */
    bool has_refused;                /* True if the member has refused the last probe. */
    gn_time_us interval;
    bool ask_again;  /* True if the probe in flight is too old for a caller that wants a new report. */
    bool wants_scan; /* True until the member has responded to a probe that requests a scan. */
    struct gn_probe_report report;
    struct gn_probe_report sent; /* The last report that this node has sent to the member. */
    bool sent_scan;              /* True if the probe in flight requests a scan. */
};

struct gn_probes {
    struct gn_list_node node;
    struct gn_probe_server *server;
    struct gn_members *table;
    uint8_t key[32];
    struct gn_probe_owner owner;
    /* In a roll call, all members of a large folder become active in turn, and report until they are synced. */
    bool has_roll_call;
    uint64_t roll_mark; /* The fingerprint of the index when the roll call began. */
    gn_time_us refreshed_at;
    bool is_departing;
};

/* ---- Messages ---- */

static struct gn_slice write_report(const struct gn_probes *p, uint8_t out[GN_PROBE_REPORT_BYTES],
                                    const struct gn_id *to, const struct gn_probe_report *own)
{
    gn_probe_report_encode(out, &(struct gn_probe_parties){p->key, gn_host_id(p->server->host), to}, own);
    return gn_slice_of(out, GN_PROBE_REPORT_BYTES);
}

/* Returns false if the message does not prove that `from` is a member of the folder. */
static bool read_report(const struct gn_probes *p, struct gn_probe_report *out, struct gn_slice message,
                        const struct gn_id *from)
{
    const struct gn_probe_parties parties = {p->key, from, gn_host_id(p->server->host)};
    return gn_probe_report_decode(out, &parties, message) && !p->owner.refuses(p->owner.data, from);
}

/* ---- The members ---- */

/* Returns the probe of an active member, and creates it if necessary. Returns NULL for a candidate, or without memory.
 */
static struct gn_probe *claim_probe(struct gn_probes *p, const struct gn_id *id)
{
    const struct gn_member *entry = gn_members_record(p->table, id);
    if (!entry || !entry->is_active || entry->candidate)
        return NULL;
    if (entry->probe)
        return entry->probe;
    struct gn_probe *probe = gn_alloc_zeroed(p->server->alloc, 1, sizeof *probe);
    if (probe)
        *probe = (struct gn_probe){.probes = p, .id = *id, .wants_scan = entry->is_awaited};
    gn_members_set_probe(p->table, entry, probe);
    return probe;
}

static void free_probe(struct gn_probe *m)
{
    gn_link_request_cancel(m->request);
    gn_alloc_free(m->probes->server->alloc, m);
}

/* Returns true if the last probe did not fail, or if the space has heard from the member since. */
static bool seems_reachable(const struct gn_probe *m, const struct gn_member *entry)
{
    return m ? !m->failed_at || entry->heard_at > m->failed_at : entry->schedule.failures == 0;
}

static bool is_fresh(const struct gn_probe *m, gn_time_us since)
{
    return m && m->reported_at && !m->failed_at && !m->wants_scan && m->reported_at >= since;
}

/* Returns true if the member is running, but this node refuses to sync with its release. */
static bool is_cut_off(const struct gn_probes *p, const struct gn_probe *m, const struct gn_member *entry)
{
    /* The flag is stored, so the member may have been upgraded since. Only a failed sync confirms the flag. */
    if (!(entry->flags & GN_ROSTER_REFUSED_RELEASE) || entry->schedule.failures == 0)
        return false;
    const bool has_result = m && (m->failed_at || m->reported_at);
    const bool refuses = has_result ? m->has_refused : entry->schedule.reach == GN_MEMBER_REFUSING;
    if (refuses) /* A member that has the current key refuses only after it has left the folder. */
        return p->owner.lacks_rekey(p->owner.data, &entry->id);
    /* The earliest releases send no valid report, but their connection shows that they are running. */
    return is_fresh(m, 0) || gn_links_connected(gn_host_links(p->server->host), &entry->id);
}

/* Returns true if a member that has just refused a probe is probably about to learn of a rekey, and has not left. */
static bool may_follow_soon(const struct gn_probes *p, const struct gn_probe *m)
{
    return gn_os_clock_now() - m->left_at < RESPONSE_WAIT && p->owner.lacks_rekey(p->owner.data, &m->id);
}

/* Returns true until a probe has shown whether a member with a refused release is running. */
static bool may_be_cut_off(const struct gn_probe *m, const struct gn_member *entry)
{
    return (entry->flags & GN_ROSTER_REFUSED_RELEASE) && m && m->request && m->failed_at < m->asked_at;
}

static bool has_work(const struct gn_probe_report *report)
{
    return gn_folders_state_is_busy(report->state);
}

/* Returns true if the member must be notified that this node has become stuck or has recovered. */
static bool is_news(const struct gn_probe *m, const struct gn_probe_report *own)
{
    return !has_work(own) && (gn_folders_state_is_stuck(own->state) || gn_folders_state_is_stuck(m->sent.state)) &&
           (own->state != m->sent.state || own->cause != m->sent.cause);
}

/* ---- Asking ---- */

static void note_report(struct gn_probe *m, const struct gn_probe_report *report)
{
    const struct gn_probes *p = m->probes;
    const bool same = m->reported_at && report->mark == m->report.mark && report->state == m->report.state;
    struct gn_probe_report own;
    m->interval = same ? gn_time_min(m->interval + m->interval / 4U, INTERVAL_MAX) : INTERVAL_MIN;
    m->report = *report;
    m->reported_at = m->asked_at;
    m->wants_scan &= !m->sent_scan;
    m->contact_at = gn_os_clock_now();
    m->has_left = false;
    p->owner.report(p->owner.data, &own);
    if (own.mark != report->mark && (same || !has_work(report))) /* Gossip has probably lost an entry. */
        gn_members_want(p->table, &m->id, false);
}

static void on_probe_reply(void *user, enum gn_err err, struct gn_slice reply, struct gn_link_stream *stream)
{
    struct gn_probe *m = user;
    const struct gn_probes *p = m->probes;
    struct gn_probe_report report;
    const bool has_report = !err && read_report(p, &report, reply, &m->id);
    (void)stream;
    m->has_refused = err == GN_E_UNSUPPORTED;
    m->ask_again &= !err;
    m->failed_at = has_report ? 0 : gn_os_clock_now();
    if (has_report) {
        note_report(m, &report);
    } else if (!m->has_left && m->has_refused) { /* The sync shows whether there was a rekey instead. */
        m->has_left = true;
        m->left_at = m->failed_at;
        gn_members_want(p->table, &m->id, false);
    }
    p->owner.changed(p->owner.data);
}

static void ask_member(struct gn_probe *m, const struct gn_member *entry, const struct gn_probe_report *own)
{
    uint8_t bytes[GN_PROBE_REPORT_BYTES];
    m->asked_at = gn_os_clock_now();
    m->ask_again = false;
    m->sent = *own;
    m->sent.wants_scan = m->sent_scan = m->wants_scan;
    const struct gn_link_request_config config = {.kind = GN_LINK_FOLDER_STATE,
                                                  .peer = {.id = entry->id, .addr = entry->addr},
                                                  .message = write_report(m->probes, bytes, &m->id, &m->sent),
                                                  .reply_max = sizeof bytes,
                                                  .done = on_probe_reply,
                                                  .user = m};
    if (m->probes->owner.refuses(m->probes->owner.data, &m->id) ||
        gn_link_request_start(&m->request, gn_host_links(m->probes->server->host), &config))
        m->failed_at = m->asked_at;
}

static void start_roll_call(struct gn_probes *p, uint64_t mark)
{
    p->roll_mark = mark;
    p->has_roll_call = true;
    for (size_t i = 0; i < gn_members_known_len(p->table); i++) {
        const struct gn_member *entry = gn_members_record_at(p->table, i);
        gn_members_set_awaited(p->table, entry, !(entry->flags & (GN_ROSTER_REMOVED | GN_ROSTER_FORGOTTEN)));
    }
}

static bool is_synced_or_absent(const struct gn_member *entry, const struct gn_probe_report *own)
{
    const struct gn_probe *m = entry->probe;
    return m && (m->has_left || !seems_reachable(m, entry) ||
                 (is_fresh(m, 0) && !has_work(own) && m->report.mark == own->mark && !has_work(&m->report) &&
                  !gn_folders_state_is_stuck(m->report.state)));
}

static void continue_roll_call(struct gn_probes *p, const struct gn_probe_report *own)
{
    const bool is_abandoned = gn_os_clock_now() - p->refreshed_at > ROLL_CALL_IDLE;
    bool has_slot = !has_work(own);
    if (own->mark != p->roll_mark) /* The members that have reported may lack the change. */
        start_roll_call(p, own->mark);
    p->has_roll_call = false;
    for (size_t i = 0; i < gn_members_known_len(p->table); i++) {
        const struct gn_member *entry = gn_members_record_at(p->table, i);
        if (is_abandoned || is_synced_or_absent(entry, own))
            gn_members_set_awaited(p->table, entry, false);
        if (entry->is_awaited && has_slot)
            has_slot = gn_members_activate_now(p->table, entry);
        p->has_roll_call |= entry->is_awaited;
    }
}

void gn_probes_refresh(struct gn_probes *p, bool scan)
{
    struct gn_probe_report own;
    p->owner.report(p->owner.data, &own);
    gn_members_widen(p->table);
    p->refreshed_at = gn_os_clock_now();
    if (scan && gn_members_known_len(p->table) > GN_MEMBERS_MAX)
        start_roll_call(p, own.mark);
    for (size_t i = 0; i < gn_members_len(p->table); i++) {
        const struct gn_member *entry = gn_members_at(p->table, i);
        struct gn_probe *m = claim_probe(p, &entry->id);
        if (m)
            m->wants_scan |= scan;
        if (m && m->request)
            m->ask_again = true;
        else if (m)
            ask_member(m, entry, &own);
    }
}

static void expire_probe(struct gn_probe *m, const struct gn_member *entry, gn_time_us now, gn_time_us wait)
{
    const bool overdue = now - m->asked_at > wait + 4U * entry->rtt;
    if (overdue && m->failed_at <= m->asked_at) {
        m->failed_at = now;
        m->has_refused = false;
    }
    /* A member that has come back may be reached sooner on a new stream. */
    if (overdue && entry->heard_at > m->failed_at)
        gn_link_request_cancel(m->request);
}

void gn_probes_expire(struct gn_probes *p, gn_time_us wait)
{
    for (size_t i = 0; i < gn_members_len(p->table); i++) {
        const struct gn_member *entry = gn_members_at(p->table, i);
        if (entry->probe && entry->probe->request)
            expire_probe(entry->probe, entry, gn_os_clock_now(), wait);
    }
}

bool gn_probes_tick(struct gn_probes *p, const struct gn_probe_report *own)
{
    const gn_time_us now = gn_os_clock_now();
    bool soon = p->has_roll_call;
    if (p->has_roll_call)
        continue_roll_call(p, own);
    if (own->state == GN_FOLDERS_SYNCING) /* The active members are the sources of the files. */
        gn_members_widen(p->table);
    for (size_t i = 0; i < gn_members_len(p->table); i++) {
        const struct gn_member *entry = gn_members_at(p->table, i);
        struct gn_probe *m = claim_probe(p, &entry->id);
        if (!m)
            continue;
        if (m->request)
            expire_probe(m, entry, now, RESPONSE_WAIT);
        if (m->request || !seems_reachable(m, entry))
            continue;
        const bool unknown =
            !m->reported_at || m->failed_at || (entry->schedule.failures > 0 && entry->schedule.lost_at > m->asked_at);
        const bool differs = !has_work(own) && (has_work(&m->report) || m->report.mark != own->mark);
        if (unknown || m->ask_again || ((differs || is_news(m, own)) && now - m->asked_at >= m->interval))
            ask_member(m, entry, own);
        soon |= differs || is_news(m, own);
    }
    return soon;
}

/* ---- Reading the reports ---- */

void gn_probes_depart(struct gn_probes *p)
{
    p->is_departing = true;
}

static bool is_member_departing(const struct gn_member *entry)
{
    return entry->probe && entry->probe->report.is_departing;
}

bool gn_probe_is_available(const struct gn_member *entry)
{
    return seems_reachable(entry->probe, entry) && !is_member_departing(entry);
}

bool gn_probes_are_pending(const struct gn_probes *p, gn_time_us since)
{
    for (size_t i = 0; i < gn_members_len(p->table); i++) {
        const struct gn_member *entry = gn_members_at(p->table, i);
        const struct gn_probe *m = entry->probe;
        if (!entry->candidate && !is_member_departing(entry) && !is_fresh(m, since) &&
            (seems_reachable(m, entry) || may_be_cut_off(m, entry)))
            return true;
    }
    return false;
}

bool gn_probes_may_reach_member(const struct gn_probes *p)
{
    for (size_t i = 0; i < gn_members_len(p->table); i++) {
        const struct gn_member *entry = gn_members_at(p->table, i);
        /* A member with a refused release responds to probes, but never delivers the index. */
        const bool responds = is_fresh(entry->probe, 0) && !is_cut_off(p, entry->probe, entry);
        if (!entry->candidate && (entry->schedule.failures == 0 || responds))
            return true;
    }
    return false;
}

static enum gn_folders_presence find_presence(const struct gn_probes *p, const struct gn_member *entry,
                                              gn_time_us since)
{
    const struct gn_probe *m = entry->probe;
    if (entry->candidate)
        return GN_FOLDERS_MEMBER_IGNORED;
    if (is_cut_off(p, m, entry))
        return GN_FOLDERS_MEMBER_CUT_OFF;
    if (m && m->has_left)
        return may_follow_soon(p, m) ? GN_FOLDERS_MEMBER_EXPECTED : GN_FOLDERS_MEMBER_IGNORED;
    if (p->is_departing && is_member_departing(entry))
        return GN_FOLDERS_MEMBER_IGNORED;
    if (!seems_reachable(m, entry))
        return GN_FOLDERS_MEMBER_UNREACHABLE;
    if (!is_fresh(m, 0))
        return GN_FOLDERS_MEMBER_UNCONFIRMED;
    return is_fresh(m, since) ? GN_FOLDERS_MEMBER_CURRENT : GN_FOLDERS_MEMBER_OUTDATED;
}

/* Adds the first member that the roll call has not activated yet. */
static void count_roll_call(const struct gn_probes *p, struct gn_probe_summary *out, uint64_t mark)
{
    for (size_t i = 0; i < gn_members_known_len(p->table); i++) {
        const struct gn_member *entry = gn_members_record_at(p->table, i);
        if (entry->is_awaited && !entry->is_active) {
            const struct gn_folders_member_facts member = {.id = entry->id, .presence = GN_FOLDERS_MEMBER_EXPECTED};
            gn_folders_state_count(out, &member, mark);
            return;
        }
    }
}

void gn_probes_summarize(const struct gn_probes *p, struct gn_probe_summary *out, uint64_t mark, gn_time_us since)
{
    *out = (struct gn_probe_summary){0};
    for (size_t i = 0; i < gn_members_len(p->table); i++) {
        const struct gn_member *entry = gn_members_at(p->table, i);
        const struct gn_folders_member_facts member = {.id = entry->id,
                                                       .presence = find_presence(p, entry, since),
                                                       .report = entry->probe ? &entry->probe->report : NULL};
        gn_folders_state_count(out, &member, mark);
    }
    if (p->has_roll_call && !out->waiting && !out->stuck_reason)
        count_roll_call(p, out, mark);
}

size_t gn_probes_list(const struct gn_probes *p, struct gn_api_folder_member out[GN_MEMBERS_MAX])
{
    size_t len = 0;
    for (size_t i = 0; i < gn_members_len(p->table); i++) {
        const struct gn_member *entry = gn_members_at(p->table, i);
        const struct gn_probe *m = entry->probe;
        if (entry->candidate || (m && m->has_left && !p->owner.lacks_rekey(p->owner.data, &m->id)))
            continue;
        const gn_time_us contact_at = gn_time_max(entry->heard_at, m ? m->contact_at : 0);
        struct gn_api_folder_member *member = &out[len++];
        *member = (struct gn_api_folder_member){.id = entry->id,
                                                .reached = is_fresh(m, 0),
                                                .silent_us = contact_at ? gn_time_sub(gn_os_clock_now(), contact_at)
                                                                        : GN_TIME_NEVER};
        if (is_cut_off(p, m, entry)) {
            member->reached = true;
            member->state = gn_folders_state_name(GN_FOLDERS_BLOCKED);
            member->reason = GN_FOLDERS_CUT_OFF_REASON;
        } else if (m && member->reached) {
            member->state = gn_folders_state_name(m->report.state);
            member->reason = gn_folders_state_reason(m->report.state, m->report.cause);
        }
    }
    return len;
}

/* ---- Responding ---- */

static void respond_to_member(struct gn_probes *p, struct gn_link_stream *stream, const struct gn_probe_report *theirs)
{
    const struct gn_contact peer = *gn_link_peer(stream);
    struct gn_probe_report own;
    uint8_t bytes[GN_PROBE_REPORT_BYTES];
    if (theirs->wants_scan)
        p->owner.scan(p->owner.data);
    p->owner.report(p->owner.data, &own);
    if (gn_link_write(stream, write_report(p, bytes, &peer.id, &own), true))
        gn_link_abort(stream, GN_LINK_INTERNAL);
    gn_members_add(p->table, &peer);
    struct gn_probe *m = claim_probe(p, &peer.id);
    if (!m)
        return;
    if (m->failed_at) { /* The member is back, but its report counts only after it has responded to a probe. */
        gn_link_request_cancel(m->request);
        m->failed_at = m->reported_at = 0;
        gn_members_want(p->table, &peer.id, true);
    }
    m->report = *theirs;
    m->contact_at = gn_os_clock_now();
    m->has_left = m->has_refused = false;
    if (!has_work(&own))
        m->sent = own;
    p->owner.changed(p->owner.data);
}

static void admit_probe(void *owner, struct gn_link_stream *stream, struct gn_slice request)
{
    const struct gn_probe_server *server = owner;
    struct gn_probe_report theirs;
    GN_LIST_FOR (n, &server->folders) {
        struct gn_probes *p = GN_CONTAINER_OF(n, struct gn_probes, node);
        if (read_report(p, &theirs, request, &gn_link_peer(stream)->id)) {
            respond_to_member(p, stream, &theirs);
            return;
        }
    }
    gn_link_abort(stream, GN_LINK_BAD_REQUEST);
}

static const struct gn_link_protocol protocol = {
    .kind = GN_LINK_FOLDER_STATE, .message_max = GN_PROBE_REPORT_BYTES, .admit = admit_probe};

/* ---- Life cycle ---- */

struct gn_probe_server *gn_probe_server_new(struct gn_host *host, const struct gn_alloc *alloc)
{
    struct gn_probe_server *server = gn_alloc_zeroed(alloc, 1, sizeof *server);
    if (!server)
        return NULL;
    *server = (struct gn_probe_server){.host = host, .alloc = alloc};
    gn_list_init(&server->folders);
    gn_link_admission_start(&server->admission, gn_host_links(host), &protocol, server);
    return server;
}

static void *report_shutdown(void *owner, struct gn_link_stream *stream, const struct gn_contact *peer,
                             const struct gn_link_stream_ops **ops)
{
    (void)owner;
    (void)peer;
    (void)ops;
    gn_link_abort(stream, GN_LINK_SHUTDOWN);
    return NULL;
}

void gn_probe_server_stop(struct gn_probe_server *server)
{
    if (!server)
        return;
    gn_link_admission_stop(&server->admission);
    gn_links_serve(gn_host_links(server->host), GN_LINK_FOLDER_STATE, report_shutdown, NULL);
}

void gn_probe_server_free(struct gn_probe_server *server)
{
    if (!server)
        return;
    GN_CHECK(gn_list_is_empty(&server->folders));
    gn_link_admission_stop(&server->admission);
    gn_alloc_free(server->alloc, server);
}

struct gn_probes *gn_probes_new(struct gn_probe_server *server, struct gn_members *members, const uint8_t seal_key[32],
                                const struct gn_probe_owner *owner)
{
    struct gn_probes *p = gn_alloc_zeroed(server->alloc, 1, sizeof *p);
    if (!p)
        return NULL;
    p->server = server;
    p->table = members;
    p->owner = *owner;
    gn_members_set_probe_free(members, free_probe);
    memcpy(p->key, seal_key, sizeof p->key);
    gn_list_push_back(&server->folders, &p->node);
    return p;
}

static void forget_reports(struct gn_probes *p)
{
    for (size_t i = 0; i < gn_members_len(p->table); i++)
        gn_members_set_probe(p->table, gn_members_at(p->table, i), NULL);
}

void gn_probes_rekey(struct gn_probes *p, const uint8_t key[32])
{
    forget_reports(p);
    memcpy(p->key, key, sizeof p->key);
}

void gn_probes_free(struct gn_probes *p)
{
    if (!p)
        return;
    forget_reports(p);
    gn_list_remove(&p->node);
    sodium_memzero(p->key, sizeof p->key);
    gn_alloc_free(p->server->alloc, p);
}
