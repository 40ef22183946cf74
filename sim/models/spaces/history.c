/* sim/models/spaces/history.c - checks each read and write of a space, and the final state of its replicas. */
#include "sim/models/spaces/history.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/array.h"
#include "base/check.h"

enum gn_err gn_khist_init(struct gn_khist *h, const struct gn_alloc *alloc, uint32_t members, uint32_t keys)
{
    *h = (struct gn_khist){.alloc = alloc, .members = members, .keys = keys};
    h->shown = gn_alloc_zeroed(alloc, (size_t)members * keys, sizeof *h->shown);
    h->named = gn_alloc_zeroed(alloc, (size_t)members * keys, sizeof *h->named);
    return h->shown && h->named ? GN_OK : GN_E_NO_MEMORY;
}

void gn_khist_fini(struct gn_khist *h)
{
    gn_alloc_free(h->alloc, h->writes);
    gn_alloc_free(h->alloc, h->shown);
    gn_alloc_free(h->alloc, h->named);
    h->writes = NULL;
    h->shown = h->named = NULL;
    h->len = h->cap = 0;
}

__attribute__((format(printf, 5, 6))) static void holds(struct gn_khist *h, gn_time_us now, bool claim,
                                                        const char *invariant, const char *format, ...)
{
    char text[GN_SIM_FAILURE_TEXT];
    va_list args;
    if (!claim) {
        va_start(args, format);
        (void)vsnprintf(text, sizeof text, format, args);
        va_end(args);
    }
    gn_sim_claims_add(&h->claims, now, claim, invariant, text);
}

static size_t known_place(const struct gn_khist *h, uint32_t member, uint32_t key)
{
    GN_CHECK(member < h->members && key < h->keys);
    return (size_t)member * h->keys + key;
}

/* ---- Checks during the run ---- */

enum gn_err gn_khist_wrote(struct gn_khist *h, gn_time_us now, const struct gn_khist_write *w)
{
    const uint64_t seen = h->shown[known_place(h, w->member, w->key)];
    if (GN_ARRAY_RESERVE(h->alloc, &h->writes, &h->cap, h->len + 1U, 1024U, SIZE_MAX))
        return GN_E_NO_MEMORY;
    h->writes[h->len++] = *w;
    holds(h, now, w->rank.version > seen, "kv.session",
          "member %u had seen version %" PRIu64 " of key %u but then wrote version %" PRIu64 ", which is not newer",
          w->member, seen, w->key, w->rank.version);
    return GN_OK;
}

void gn_khist_acked(struct gn_khist *h, gn_time_us now, size_t write)
{
    GN_CHECK(write < h->len);
    struct gn_khist_write *w = &h->writes[write];
    uint64_t *seen = &h->shown[known_place(h, w->member, w->key)],
             *named = &h->named[known_place(h, w->member, w->key)];
    w->acked = true;
    *seen = w->rank.version > *seen ? w->rank.version : *seen;
    if (w->named == 0)
        return;
    /* A key's version only increases, so each successful conditional write must require a newer version than the
     * previous one. */
    holds(h, now, w->named > *named, "kv.once",
          "member %u accepted a write to key %u that required version %" PRIu64
          ", after a write that required version %" PRIu64,
          w->member, w->key, w->named, *named);
    *named = w->named;
}

void gn_khist_read(struct gn_khist *h, gn_time_us now, uint32_t member, uint32_t key, uint64_t version)
{
    uint64_t *seen = &h->shown[known_place(h, member, key)];
    holds(h, now, version >= *seen, "kv.session",
          "member %u read version %" PRIu64 " of key %u, and later the older version %" PRIu64, member, *seen, key,
          version);
    *seen = version > *seen ? version : *seen;
}

/* ---- Checks at the end ---- */

static bool is_same_rank(const struct gn_kv_rank *a, const struct gn_kv_rank *b)
{
    return a == b || (a && b && gn_kv_rank_cmp(a, b) == 0);
}

void gn_khist_end(struct gn_khist *h, gn_time_us now, uint32_t key, const struct gn_kv_rank *has)
{
    const struct gn_khist_write *lost = NULL;
    bool issued = !has;
    for (size_t i = 0; i < h->len; i++) {
        const struct gn_khist_write *w = &h->writes[i];
        if (w->key != key)
            continue;
        issued |= is_same_rank(&w->rank, has);
        if (w->acked && (!has || gn_kv_rank_cmp(&w->rank, has) > 0))
            lost = w;
    }
    holds(h, now, issued, "kv.issued", "key %u has an entry that was never written", key);
    holds(h, now, !lost, "kv.kept", "the acknowledged write %" PRIu64 " of member %u to key %u is lost",
          lost ? lost->rank.version : 0, lost ? lost->member : 0, key);
}

void gn_khist_compare(struct gn_khist *h, gn_time_us now, uint32_t member, uint32_t key, const struct gn_kv_rank *has,
                      const struct gn_kv_rank *first)
{
    holds(h, now, is_same_rank(has, first), "kv.converged", "member %u and member 0 have different entries for key %u",
          member, key);
}
