/* overlay/spaces/releases.c - merges, encodes and decodes the records of members' releases. */
#include "overlay/spaces/releases.h"

#include "overlay/spaces/entry.h"

#define REFRESH_S 86400U /* An unchanged observation is recorded only this often, because each change is saved. */

bool gn_kv_releases_is_expired(const struct gn_kv_release_record *record, gn_wall_s wall)
{
    return record->at == 0 || (record->at < wall && wall - record->at > GN_KV_MARK_S);
}

bool gn_kv_releases_is_older(const struct gn_kv_release_record *record, gn_wall_s wall)
{
    return record->release != GN_KV_RELEASE_CURRENT && !gn_kv_releases_is_expired(record, wall);
}

bool gn_kv_releases_observe(struct gn_kv_release_record *known, enum gn_kv_release release, gn_wall_s wall)
{
    if (known->release == release && (release == GN_KV_RELEASE_CURRENT || wall - known->at < REFRESH_S))
        return false;
    known->release = release;
    known->at = wall;
    return true;
}

bool gn_kv_releases_merge(struct gn_kv_release_record *known, const struct gn_kv_release_record *record, gn_wall_s wall)
{
    struct gn_kv_release_record r = *record;
    if (r.at > wall) /* A date in the future would make the record last longer, and would outrank later records. */
        r.at = wall;
    const bool is_later = r.at != known->at ? r.at > known->at : r.release < known->release;
    if (gn_kv_releases_is_expired(&r, wall) || (!is_later && known->release != GN_KV_RELEASE_UNKNOWN))
        return false;
    *known = r;
    return true;
}

void gn_kv_releases_encode(struct gn_writer *out, const struct gn_kv_release_record *record)
{
    gn_writer_bytes(out, record->member.b, GN_ID_BYTES);
    gn_writer_u64(out, record->at);
    gn_writer_u8(out, (uint8_t)record->release);
}

enum gn_err gn_kv_releases_decode(struct gn_kv_release_record *out, struct gn_reader *in)
{
    gn_reader_copy(in, out->member.b, GN_ID_BYTES);
    out->at = gn_reader_u64(in);
    const uint8_t release = gn_reader_u8(in);
    if (in->failed || release > GN_KV_RELEASE_UNKNOWN)
        return GN_E_MALFORMED;
    out->release = (enum gn_kv_release)release;
    return GN_OK;
}
