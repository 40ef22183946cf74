/* node/spaces/replica/dates.c - stores and limits the shared date. */
#include "node/spaces/replica/dates.h"

#define NOTE_SHARED "shared-date" /* The note is: format u8 | shared_date u64 | agreed_date u64. */
#define SHARED_FORMAT 1U
#define SHARED_BYTES 17U

struct replica_dates {
    gn_wall_s shared_date, agreed_date;
};

static struct replica_dates *dates_of(const struct gn_replica *r)
{
    return gn_replica_state(r, GN_REPLICA_DATES);
}

enum gn_err gn_dates_open(struct gn_replica *r)
{
    return gn_replica_open_state(r, GN_REPLICA_DATES, sizeof(struct replica_dates));
}

/* The limit advances with the clock, so that no writer can give a key a version that cannot be exceeded. */
static uint64_t limit_date_ms(gn_wall_s date, uint64_t wall_ms)
{
    const uint64_t end_ms = gn_kv_version_ms(GN_KV_VERSION_MAX), limit_ms = end_ms - gn_time_sub(end_ms, wall_ms) / 16U;
    return date < limit_ms / 1000U ? date * 1000U : limit_ms;
}

void gn_dates_load(struct gn_replica *r)
{
    struct gn_slice note;
    if (gn_replica_note(r, &note, NOTE_SHARED) || note.len != SHARED_BYTES || note.data[0] != SHARED_FORMAT)
        return;
    dates_of(r)->shared_date = gn_load_u64(note.data + 1);
    dates_of(r)->agreed_date = gn_load_u64(note.data + 9);
    gn_conflict_store_restore_clock(gn_replica_conflicts(r), dates_of(r)->agreed_date);
}

static bool advance_date(struct gn_replica *r, gn_wall_s *field, gn_wall_s date)
{
    struct replica_dates *dates = dates_of(r);
    uint8_t note[SHARED_BYTES] = {SHARED_FORMAT};
    if (date < *field + GN_DATES_LAG_S)
        return false;
    *field = date;
    dates->shared_date = gn_time_max(dates->shared_date, date);
    gn_store_u64(note + 1, dates->shared_date);
    gn_store_u64(note + 9, dates->agreed_date);
    /* After an error, a check of all entries (recheck.h) finds the date again. */
    (void)!gn_replica_set_urgent_note(r, NOTE_SHARED, gn_slice_of(note, sizeof note));
    return true;
}

bool gn_dates_share(struct gn_replica *r, gn_wall_s date)
{
    return advance_date(r, &dates_of(r)->shared_date, date);
}

void gn_dates_agree(struct gn_replica *r, gn_wall_s wall)
{
    (void)advance_date(r, &dates_of(r)->agreed_date, wall);
}

uint64_t gn_dates_latest_ms(struct gn_replica *r, uint64_t wall_ms, gn_wall_s claimed)
{
    return gn_time_max(wall_ms, limit_date_ms(gn_time_max(dates_of(r)->shared_date, claimed), wall_ms));
}

gn_wall_s gn_dates_shared(const struct gn_replica *r)
{
    return dates_of(r)->shared_date;
}

gn_wall_s gn_dates_agreed(const struct gn_replica *r)
{
    return dates_of(r)->agreed_date;
}
