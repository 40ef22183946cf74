/* node/spaces/members/old_releases.c - stores the members' releases, and reacts when an older member appears. */
#include "node/spaces/members/old_releases.h"

#include <stdio.h>

#include "base/os_clock.h"
#include "node/spaces/rekey/revoked_writers.h"
#include "node/spaces/replica/recheck.h"
#include "node/spaces/write/author.h"

#define NOTE_RELEASES "releases"
#define NAMED_MAX 3U /* Maximum number of members that a message names. */

struct gn_replica_old_releases {
    bool unsaved; /* True if the releases have changed since they were saved. */
};

static struct gn_replica_old_releases *old_releases_of(const struct gn_replica *r)
{
    return gn_replica_state(r, GN_REPLICA_OLD_RELEASES);
}

enum gn_err gn_old_releases_open(struct gn_replica *r)
{
    return gn_replica_open_state(r, GN_REPLICA_OLD_RELEASES, sizeof(struct gn_replica_old_releases));
}

static struct gn_kv_release_record release_of(const struct gn_member *m)
{
    return (struct gn_kv_release_record){.member = m->id, .at = m->release_at, .release = m->release};
}

/* Returns true if the member's release has changed. */
static bool merge_release(struct gn_members *members, const struct gn_kv_release_record *record)
{
    const struct gn_member *m = gn_members_enrol(members, &record->member, false);
    if (!m)
        return false;
    struct gn_kv_release_record known = release_of(m);
    const bool has_changed = gn_kv_releases_merge(&known, record, gn_os_clock_wall());
    gn_members_set_release(members, m, known.release, known.at);
    return has_changed;
}

static gn_wall_s last_older_expiry(const struct gn_members *members)
{
    gn_wall_s latest = 0;
    for (size_t i = 0; i < gn_members_records_len(members); i++) {
        const struct gn_member *m = gn_members_record_at(members, i);
        if (m->release != GN_KV_RELEASE_CURRENT && m->release_at > latest)
            latest = m->release_at;
    }
    return latest ? latest + GN_KV_MARK_S : 0;
}

void gn_old_releases_load(struct gn_replica *r, struct gn_members *members)
{
    struct gn_replica_old_releases *older = old_releases_of(r);
    struct gn_kv_release_record record = {.at = gn_os_clock_wall(), .release = GN_KV_RELEASE_UNKNOWN};
    struct gn_slice note;
    struct gn_reader in;
    if (gn_replica_note(r, &note, NOTE_RELEASES) == GN_OK) {
        gn_reader_init(&in, note);
        while (gn_kv_releases_decode(&record, &in) == GN_OK)
            (void)merge_release(members, &record);
    } else {
        for (size_t i = 0; i < gn_members_known_len(members); i++)
            gn_members_set_release(members, gn_members_record_at(members, i), record.release, record.at);
        older->unsaved = true;
    }
    (void)gn_author_suspend_groups(r, last_older_expiry(members));
}

struct gn_slice gn_old_releases_encode(const struct gn_members *members, uint8_t out[GN_KV_RELEASES_BYTES_MAX],
                                       bool with_unknown)
{
    static const enum gn_kv_release order[] = {GN_KV_RELEASE_UNKNOWN, GN_KV_RELEASE_OLDER, GN_KV_RELEASE_CURRENT};
    const gn_wall_s wall = gn_os_clock_wall();
    struct gn_writer w;
    gn_writer_init(&w, out, GN_KV_RELEASES_BYTES_MAX);
    for (size_t k = with_unknown ? 0 : 1; k < GN_ARRAY_LEN(order); k++) {
        for (size_t i = 0; i < gn_members_records_len(members) && w.len < w.cap; i++) {
            const struct gn_kv_release_record record = release_of(gn_members_record_at(members, i));
            if (record.release == order[k] && !gn_kv_releases_is_expired(&record, wall))
                gn_kv_releases_encode(&w, &record);
        }
    }
    return gn_slice_of(out, w.len);
}

void gn_old_releases_save(struct gn_replica *r, const struct gn_members *members)
{
    struct gn_replica_old_releases *older = old_releases_of(r);
    uint8_t bytes[GN_KV_RELEASES_BYTES_MAX];
    if (!older->unsaved)
        return;
    older->unsaved = false;
    /* After an error, the next sync with the older member records it again. */
    (void)!gn_replica_set_note(r, NOTE_RELEASES, gn_old_releases_encode(members, bytes, true));
}

static void start_conversion(struct gn_replica *r)
{
    const bool was_checking = gn_replica_is_checking(r);
    if (gn_id_is_zero(gn_replica_writer(r)))
        return;
    gn_recheck_convert(r);
    if (!was_checking) /* Save that a check is running, so that the check also runs after a restart. */
        (void)!gn_replica_save(r);
}

static void note_release_changed(struct gn_replica *r, const struct gn_members *members)
{
    struct gn_replica_old_releases *older = old_releases_of(r);
    const gn_wall_s until = last_older_expiry(members);
    const gn_wall_s previous = gn_author_suspend_groups(r, until);
    const bool had_older = previous >= gn_os_clock_wall();
    older->unsaved = true;
    if (had_older || until < gn_os_clock_wall())
        return;
    start_conversion(r);
    gn_replica_request_sync(r); /* The syncs pass the record on to the other writers. */
}

void gn_old_releases_observe(struct gn_replica *r, struct gn_members *members, const struct gn_id *member,
                             bool is_older)
{
    const struct gn_member *m =
        is_older ? gn_members_enrol(members, member, false) : gn_members_record(members, member);
    if (!m)
        return;
    struct gn_kv_release_record known = release_of(m);
    if (!gn_kv_releases_observe(&known, is_older ? GN_KV_RELEASE_OLDER : GN_KV_RELEASE_CURRENT, gn_os_clock_wall()))
        return;
    gn_members_set_release(members, m, known.release, known.at);
    note_release_changed(r, members);
}

void gn_old_releases_suspect(struct gn_members *members, const struct gn_member *m)
{
    gn_members_set_release(members, m, GN_KV_RELEASE_OLDER, m->release == GN_KV_RELEASE_CURRENT ? 0 : m->release_at);
}

void gn_old_releases_merge(struct gn_replica *r, struct gn_members *members, const struct gn_kv_release_record *record)
{
    if (merge_release(members, record))
        note_release_changed(r, members);
}

void gn_old_releases_received_group(struct gn_replica *r, const struct gn_id *writer)
{
    if (!gn_replica_writes_groups(r) && gn_replica_key_of(r, writer))
        start_conversion(r);
}

bool gn_old_releases_is_converting(struct gn_replica *r)
{
    return gn_recheck_is_converting(r);
}

void gn_old_releases_list(struct gn_api_replica *out, const struct gn_members *members)
{
    for (size_t i = 0; i < gn_members_records_len(members) && out->older_len < GN_API_OLDER_MEMBERS_MAX; i++) {
        const struct gn_kv_release_record record = release_of(gn_members_record_at(members, i));
        if (gn_kv_releases_is_older(&record, gn_os_clock_wall()))
            out->older[out->older_len++].id = record.member;
    }
}

bool gn_old_releases_describe(const struct gn_members *members, char *out, size_t cap)
{
    char names[NAMED_MAX * 10U + 8U] = "", id[GN_ID_TEXT_LEN + 1U];
    size_t count = 0, len = 0;
    for (size_t i = 0; i < gn_members_len(members); i++) {
        const struct gn_member *m = gn_members_at(members, i);
        if (!m->last.withheld || count++ > NAMED_MAX)
            continue;
        gn_id_print(id, &m->id);
        len += (size_t)snprintf(names + len, sizeof names - len, "%s%.8s", len ? ", " : "",
                                count > NAMED_MAX ? "..." : id);
    }
    if (count == 1)
        (void)snprintf(out, cap,
                       "member %s runs an older release, and lacks entries until their writer is online. "
                       "Upgrade that member",
                       names);
    else if (count > 1)
        (void)snprintf(out, cap,
                       "members %s run an older release, and lack entries until their writer is online. "
                       "Upgrade them",
                       names);
    return count > 0;
}
