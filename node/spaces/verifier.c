/* node/spaces/verifier.c - a cache of verification tables, and the verification of groups of entries. */
#include "node/spaces/verifier.h"

#include "base/os_clock.h"

#define TABLE_AFTER \
    128U /* A writer gets a table after this many entries, which cost more than computing the table. \
          */
#define UNUSED_FOR GN_SECONDS(5)

struct cached_writer {
    struct gn_id id;
    unsigned entries; /* Number of valid entries, up to TABLE_AFTER. It is 0 if the slot is free. */
    gn_time_us used_at;
    struct gn_ed25519_table *table;
};

struct gn_verifier {
    const struct gn_alloc *alloc;
    struct gn_ed25519_table *base;
    struct cached_writer writers[GN_VERIFIER_WRITERS_MAX];
};

struct gn_verifier *gn_verifier_new(const struct gn_alloc *alloc)
{
    struct gn_verifier *v = gn_alloc_zeroed(alloc, 1, sizeof *v);
    if (v)
        v->alloc = alloc;
    return v;
}

static void free_tables_before(struct gn_verifier *v, gn_time_us before)
{
    bool needs_base = false;
    for (size_t i = 0; i < GN_VERIFIER_WRITERS_MAX; i++) {
        struct cached_writer *w = &v->writers[i];
        if (w->used_at < before) {
            gn_alloc_free(v->alloc, w->table);
            *w = (struct cached_writer){0};
        }
        needs_base |= w->table != NULL;
    }
    if (needs_base)
        return;
    gn_alloc_free(v->alloc, v->base);
    v->base = NULL;
}

void gn_verifier_trim(struct gn_verifier *v)
{
    free_tables_before(v, gn_time_sub(gn_os_clock_now(), UNUSED_FOR));
}

void gn_verifier_free(struct gn_verifier *v)
{
    if (!v)
        return;
    free_tables_before(v, GN_TIME_NEVER);
    gn_alloc_free(v->alloc, v);
}

static struct cached_writer *find_cached_writer(struct gn_verifier *v, const struct gn_id *id)
{
    for (size_t i = 0; i < GN_VERIFIER_WRITERS_MAX; i++)
        if (v->writers[i].entries > 0 && gn_id_eq(&v->writers[i].id, id))
            return &v->writers[i];
    return NULL;
}

/* Replaces the writer that has the fewest entries. Returns NULL if all writers have reached TABLE_AFTER. */
static struct cached_writer *add_cached_writer(struct gn_verifier *v, const struct gn_id *id)
{
    struct cached_writer *least = &v->writers[0];
    for (size_t i = 1; i < GN_VERIFIER_WRITERS_MAX; i++)
        least = v->writers[i].entries < least->entries ? &v->writers[i] : least;
    if (least->entries == TABLE_AFTER)
        return NULL;
    *least = (struct cached_writer){.id = *id};
    return least;
}

void gn_verifier_count(struct gn_verifier *v, const struct gn_verifier_item *items, size_t len)
{
    const gn_time_us now = gn_os_clock_now();
    for (size_t i = 0; i < len; i++) {
        struct gn_kv_entry e;
        if (!items[i].valid || gn_kv_entry_decode(&e, items[i].entry))
            continue;
        struct cached_writer *w = find_cached_writer(v, &e.writer);
        w = w ? w : add_cached_writer(v, &e.writer);
        if (!w)
            continue;
        w->used_at = now;
        if (w->entries == TABLE_AFTER || ++w->entries < TABLE_AFTER)
            continue;
        if (!v->base)
            v->base = gn_ed25519_table_new(v->alloc, NULL);
        w->table = v->base ? gn_ed25519_table_new(v->alloc, &w->id) : NULL;
    }
}

void gn_verifier_prepare(struct gn_verifier *v, struct gn_verifier_item *items, size_t len)
{
    for (size_t i = 0; i < len; i++) {
        struct gn_kv_entry e;
        const struct cached_writer *w =
            gn_kv_entry_decode(&e, items[i].entry) ? NULL : find_cached_writer(v, &e.writer);
        items[i].base = v->base;
        items[i].writer = w ? w->table : NULL;
    }
}

/* Verifies the items that have tables, among up to GN_ED25519_CHECKS_MAX items. */
static void verify_with_tables(struct gn_verifier_item *items, size_t len, const struct gn_id *space,
                               const struct gn_crypto *crypto)
{
    uint8_t messages[GN_ED25519_CHECKS_MAX][GN_KV_ENTRY_MESSAGE];
    struct gn_ed25519_check checks[GN_ED25519_CHECKS_MAX];
    struct gn_verifier_item *checked[GN_ED25519_CHECKS_MAX];
    size_t n = 0;
    for (size_t i = 0; i < len; i++) {
        struct gn_kv_entry e;
        items[i].valid = false;
        if (!items[i].writer || gn_kv_entry_decode(&e, items[i].entry))
            continue;
        checks[n] = (struct gn_ed25519_check){.key = items[i].writer,
                                              .sig = gn_kv_entry_message(messages[n], &e, space, crypto),
                                              .message = gn_slice_of(messages[n], GN_KV_ENTRY_MESSAGE)};
        checked[n++] = &items[i];
    }
    if (n > 0)
        gn_ed25519_verify(checks, n, checked[0]->base);
    for (size_t i = 0; i < n; i++)
        checked[i]->valid = checks[i].valid;
}

void gn_verifier_run(struct gn_verifier_item *items, size_t len, const struct gn_id *space,
                     const struct gn_crypto *crypto)
{
    for (size_t at = 0; at < len; at += GN_ED25519_CHECKS_MAX)
        verify_with_tables(items + at, len - at < GN_ED25519_CHECKS_MAX ? len - at : GN_ED25519_CHECKS_MAX, space,
                           crypto);
    /* Only libsodium rejects an entry, so the result never depends on which members have a table. */
    for (size_t i = 0; i < len; i++) {
        struct gn_kv_entry e;
        if (!items[i].valid)
            items[i].valid = gn_kv_entry_decode(&e, items[i].entry) == GN_OK && gn_kv_entry_verify(&e, space, crypto);
    }
}
