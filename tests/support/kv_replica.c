/* tests/support/kv_replica.c - replicas in memory. */
#include "tests/support/kv_replica.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"

static const uint8_t space_seed[32] = {'s'};
static char value_text[256];

static struct gn_sync_range place_range(const uint8_t place[GN_KV_PLACE])
{
    struct gn_sync_range range = {.depth = GN_SYNC_DIGITS};
    memcpy(range.place, place, GN_KV_PLACE);
    return range;
}

static enum gn_err next(void *ctx, struct gn_slice *entry, uint64_t *group, uint8_t place[GN_KV_PLACE],
                        const struct gn_sync_range *range, const uint8_t from[GN_KV_PLACE])
{
    const struct gn_kv_replica *r = ctx;
    size_t first = 0, len = gn_sync_side_find(&r->side, &first, range);
    for (; len > 0 && memcmp(r->side.items[first].place, from, GN_KV_PLACE) < 0; len--)
        first++;
    if (len == 0)
        return GN_E_NOT_FOUND;
    *group = 0;
    *entry = gn_slice_of(r->rows[first].bytes, r->rows[first].len);
    memcpy(place, r->side.items[first].place, GN_KV_PLACE);
    return GN_OK;
}

void gn_kv_replica_init(struct gn_kv_replica *r, uint8_t writer_seed)
{
    struct gn_sodium_identity space;
    const uint8_t seed[32] = {writer_seed};
    memset(r, 0, sizeof *r);
    gn_sync_side_init(&r->side);
    gn_sodium_crypto_identity(&space, space_seed);
    gn_sodium_crypto_identity(&r->writer, seed);
    gn_sodium_crypto_init(&r->crypto, &r->writer);
    gn_kv_writers_init(&r->writers, gn_alloc_default(), &space.id);
    r->source = (struct gn_kv_source){.set = r->side.set, .next = next, .ctx = r};
    r->self = r->writer.id;
    r->wall_ms = UINT64_C(1800000000000);
}

void gn_kv_replica_fini(struct gn_kv_replica *r)
{
    for (size_t i = 0; i < r->side.len; i++)
        free(r->rows[i].bytes);
    free(r->rows);
    gn_sync_side_fini(&r->side);
    gn_kv_writers_fini(&r->writers);
}

void gn_kv_replica_grant(struct gn_kv_replica *tell, const struct gn_kv_replica *r, uint64_t seq, uint64_t until)
{
    struct gn_sodium_identity space;
    struct gn_crypto owner;
    struct gn_kv_grant g = {.writer = r->writer.id, .seq = seq, .until = until, .name_len = 2, .name = "me"};
    gn_sodium_crypto_identity(&space, space_seed);
    gn_sodium_crypto_init(&owner, &space);
    GN_CHECK(gn_kv_grant_sign(&g, &space.id, &owner) == GN_OK);
    GN_CHECK(gn_kv_writers_take(&tell->writers, &g, &tell->crypto) == GN_OK);
}

/* Makes room for a row in the order of places. */
static void insert(struct gn_kv_replica *r, size_t at, const uint8_t place[GN_KV_PLACE])
{
    struct gn_sync_item item = {.version = 0};
    memcpy(item.place, place, GN_KV_PLACE);
    gn_sync_side_add(&r->side, &item);
    if (r->side.cap > r->rows_cap) {
        r->rows = realloc(r->rows, r->side.cap * sizeof *r->rows);
        GN_CHECK(r->rows);
        r->rows_cap = r->side.cap;
    }
    const size_t behind = r->side.len - 1U - at;
    memmove(r->side.items + at + 1U, r->side.items + at, behind * sizeof *r->side.items);
    memmove(r->rows + at + 1U, r->rows + at, behind * sizeof *r->rows);
    r->side.items[at] = item;
    r->rows[at] = (struct gn_kv_row){0};
}

enum gn_err gn_kv_replica_take(struct gn_kv_replica *r, struct gn_slice bytes)
{
    struct gn_kv_entry e, old;
    struct gn_kv_rank rank, stored = {0};
    uint8_t place[GN_KV_PLACE];
    size_t at = 0;
    enum gn_err err = gn_kv_entry_decode(&e, bytes);
    if (err)
        return err;
    gn_kv_entry_place(place, &r->writers.space, e.key, &r->crypto);
    const struct gn_sync_range range = place_range(place);
    const bool known = gn_sync_side_find(&r->side, &at, &range) > 0;
    if (known) {
        GN_CHECK(gn_kv_entry_decode(&old, gn_slice_of(r->rows[at].bytes, r->rows[at].len)) == GN_OK);
        stored = (struct gn_kv_rank){.version = old.version, .writer = old.writer, .hash = r->side.items[at].hash};
    }
    err = gn_kv_judge(&rank, &e, known ? &stored : NULL, &r->writers, &r->crypto, r->wall_ms);
    if (err)
        return err;
    if (!known)
        insert(r, at, place);
    uint8_t *copy = malloc(bytes.len);
    GN_CHECK(copy);
    memcpy(copy, bytes.data, bytes.len);
    free(r->rows[at].bytes);
    r->rows[at] = (struct gn_kv_row){.bytes = copy, .len = bytes.len};
    r->side.items[at].version = rank.version;
    r->side.items[at].hash = rank.hash;
    free(r->side.running);
    r->side.running = NULL;
    r->seen = rank.version > r->seen ? rank.version : r->seen;
    return GN_OK;
}

void gn_kv_replica_put(struct gn_kv_replica *r, const char *key, const char *value)
{
    uint8_t bytes[1024];
    struct gn_kv_entry e = {.writer = r->writer.id,
                            .flags = value ? 0 : GN_KV_TOMBSTONE,
                            .version = gn_kv_version_next(&r->seen, r->wall_ms),
                            .expires = value ? 0 : r->wall_ms / 1000U,
                            .key = gn_slice_str(key),
                            .value = gn_slice_str(value ? value : "")};
    GN_CHECK(gn_kv_entry_sign(&e, bytes, sizeof bytes, &r->writers.space, &r->crypto) == GN_OK);
    GN_CHECK(gn_kv_replica_take(r, e.bytes) == GN_OK);
}

const char *gn_kv_replica_get(const struct gn_kv_replica *r, const char *key)
{
    struct gn_kv_entry e;
    uint8_t place[GN_KV_PLACE];
    size_t at = 0;
    gn_kv_entry_place(place, &r->writers.space, gn_slice_str(key), &r->crypto);
    const struct gn_sync_range range = place_range(place);
    value_text[0] = '\0';
    if (gn_sync_side_find(&r->side, &at, &range) == 0)
        return value_text;
    GN_CHECK(gn_kv_entry_decode(&e, gn_slice_of(r->rows[at].bytes, r->rows[at].len)) == GN_OK);
    GN_CHECK(e.value.len < sizeof value_text);
    if (e.value.len > 0)
        memcpy(value_text, e.value.data, e.value.len);
    value_text[e.value.len] = '\0';
    return value_text;
}

/* ---- talking ---- */

struct end {
    struct gn_kv_replica *replica;
    struct gn_kv_session *session;
    uint8_t *out; /* on its way to the other */
    size_t out_len, out_at;
};

static bool must_yield(void *replica)
{
    return ((const struct gn_kv_replica *)replica)->always_yields;
}

static struct gn_kv_session *open_session(struct gn_kv_replica *own, const struct gn_kv_replica *other, bool begins)
{
    static const struct gn_contact third = {.id = {{3}}, .addr = {.ip = {127, 0, 0, 1}, .port = 9, .family = 4}};
    struct gn_kv_session *s = NULL;
    const struct gn_kv_session_config config = {.alloc = gn_alloc_default(),
                                                .crypto = &own->crypto,
                                                .source = &own->source,
                                                .writers = &own->writers,
                                                .must_yield = must_yield,
                                                .data = own,
                                                .read_key = {'r'},
                                                .self = own->self,
                                                .peer = other->self,
                                                .writer = &own->writer.id,
                                                .begins = begins,
                                                .nonce = {own->self.b[0]},
                                                .wall_ms = own->wall_ms,
                                                .members = &third,
                                                .members_len = begins ? 0 : 1};
    GN_CHECK(gn_kv_session_new(&s, &config) == GN_OK);
    return s;
}

static void on_event(struct end *e, struct gn_kv_talk *talk, size_t side, const struct gn_kv_event *event)
{
    if (event->type == GN_KV_EVENT_HELLO && side == 0)
        talk->clock_ms = event->clock_ms;
    else if (event->type == GN_KV_EVENT_CLOCK && side == 0)
        talk->vouches = event->writer;
    else if (event->type == GN_KV_EVENT_GRANT)
        (void)!gn_kv_writers_take(&e->replica->writers, &event->grant, &e->replica->crypto);
    else if (event->type == GN_KV_EVENT_MEMBER)
        talk->named = event->member.id;
    else if (event->type == GN_KV_EVENT_ENTRY)
        gn_kv_session_judged(e->session, gn_kv_replica_take(e->replica, event->entry));
    else if (event->type == GN_KV_EVENT_RESULT)
        talk->about[side] = event->result;
}

/* Carries one piece from one end to the other. False: there was none. */
static bool carry(struct end ends[2], size_t from, size_t piece, struct gn_kv_talk *talk)
{
    struct end *a = &ends[from], *b = &ends[1U - from];
    struct gn_kv_event event;
    if (a->out_at == a->out_len) {
        a->out_at = 0;
        talk->err = gn_kv_session_write(a->session, a->out, &a->out_len, 2U * GN_KV_FRAME_MAX);
    }
    const size_t left = a->out_len - a->out_at;
    struct gn_slice in = gn_slice_of(a->out + a->out_at, left < piece ? left : piece);
    a->out_at += in.len;
    talk->bytes += in.len;
    if (talk->err || in.len == 0)
        return false;
    do {
        talk->err = gn_kv_session_read(b->session, &event, &in);
        if (!talk->err)
            on_event(b, talk, 1U - from, &event);
    } while (!talk->err && event.type != GN_KV_EVENT_NONE);
    return true;
}

bool gn_kv_replica_talk(struct gn_kv_replica *a, struct gn_kv_replica *b, size_t piece, struct gn_kv_talk *talk)
{
    struct end ends[2] = {{.replica = a, .session = open_session(a, b, true)},
                          {.replica = b, .session = open_session(b, a, false)}};
    memset(talk, 0, sizeof *talk);
    for (size_t i = 0; i < 2; i++) {
        ends[i].out = malloc(2U * GN_KV_FRAME_MAX);
        GN_CHECK(ends[i].out);
    }
    bool moved = true;
    while (moved && !talk->err) {
        moved = carry(ends, 0, piece, talk);
        if (!talk->err)
            moved |= carry(ends, 1, piece, talk);
    }
    const bool over = gn_kv_session_is_over(ends[0].session) && gn_kv_session_is_over(ends[1].session);
    for (size_t i = 0; i < 2; i++) {
        gn_kv_session_free(ends[i].session);
        free(ends[i].out);
    }
    return over;
}
