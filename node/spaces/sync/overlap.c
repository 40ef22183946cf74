/* node/spaces/sync/overlap.c - compares the duplicates of a sync with the progress of the other syncs. */
#include "node/spaces/sync/overlap.h"

#include "base/os_clock.h"

#define SAMPLE_BYTES 131072U /* A sample ends when its stored bytes or its duplicates reach this size. */
#define POSTPONE_MAX GN_SECONDS(10)

void gn_overlap_start_sample(const struct gn_overlap *o, struct gn_overlap_sample *sync)
{
    *sync = (struct gn_overlap_sample){.total_before = o->total};
}

void gn_overlap_stored(struct gn_overlap *o, struct gn_overlap_sample *sync, size_t bytes)
{
    sync->stored += bytes;
    o->total += bytes;
    o->leader = sync;
    if (sync->stored >= SAMPLE_BYTES)
        gn_overlap_start_sample(o, sync);
}

bool gn_overlap_duplicate(struct gn_overlap *o, struct gn_overlap_sample *sync, size_t bytes,
                          const struct gn_id *member)
{
    sync->duplicate += bytes;
    if (sync->duplicate < SAMPLE_BYTES)
        return false;
    const uint64_t by_others = o->total - sync->total_before - sync->stored;
    const bool follows = o->leader && o->leader != sync && 2U * by_others >= sync->stored + sync->duplicate;
    gn_overlap_start_sample(o, sync);
    if (follows)
        o->delays[o->next++ % GN_MEMBERS_MAX] = (struct gn_overlap_delay){
            .member = *member, .leader = o->leader, .until = gn_os_clock_now() + POSTPONE_MAX};
    return follows;
}

void gn_overlap_end(struct gn_overlap *o, const struct gn_overlap_sample *sync)
{
    if (o->leader == sync)
        o->leader = NULL;
    for (size_t i = 0; i < GN_MEMBERS_MAX; i++)
        if (o->delays[i].leader == sync)
            o->delays[i].leader = NULL;
}

bool gn_overlap_is_postponed(const struct gn_overlap *o, const struct gn_id *member)
{
    for (size_t i = 0; i < GN_MEMBERS_MAX; i++)
        if (o->delays[i].leader && gn_id_eq(&o->delays[i].member, member) && gn_os_clock_now() < o->delays[i].until)
            return true;
    return false;
}
