/* overlay/folder/index/actors.c - the known actors of a folder, and the order that they define on stamps. */
#include "overlay/folder/index/actors.h"

struct known_actor {
    struct gn_folder_actor actor;
    uint64_t origin;  /* The first actor in the chain of predecessors. */
    uint32_t depth;   /* Number of predecessors. */
    uint32_t batches; /* Number of merged batches that introduce the actor. */
};

void gn_folder_actors_init(struct gn_folder_actors *a, struct gn_folder_store *store, const uint8_t hash_key[16])
{
    a->store = store;
    gn_map_init(&a->known, store->alloc, sizeof(uint64_t), sizeof(struct known_actor), GN_FOLDER_ACTORS_MAX);
    gn_map_set_hash_key(&a->known, hash_key);
}

void gn_folder_actors_fini(struct gn_folder_actors *a)
{
    gn_map_fini(&a->known);
}

void gn_folder_actors_load(struct gn_folder_actors *a)
{
    struct gn_folder_store *s = a->store;
    gn_map_fini(&a->known);
    struct gn_folder_cursor c = gn_folder_store_cursor(s, gn_folder_key_table(GN_FOLDER_T_ACTORS));
    while (gn_folder_store_next(s, &c)) {
        struct known_actor k;
        struct gn_reader r;
        gn_reader_init(&r, c.value);
        gn_folder_actor_read(&r, &k.actor);
        k.origin = gn_reader_u64(&r);
        k.depth = gn_reader_u32(&r);
        k.batches = gn_reader_u32(&r);
        if (gn_folder_store_decoded(s, &r))
            gn_folder_store_fail(s, gn_map_set(&a->known, &k.actor.id, &k));
    }
}

static void save(struct gn_folder_actors *a, struct known_actor k)
{
    const enum gn_err err = gn_map_set(&a->known, &k.actor.id, &k);
    if (err == GN_E_FULL)
        return;
    gn_folder_store_fail(a->store, err);
    const struct gn_folder_key key = gn_folder_key_number(GN_FOLDER_T_ACTORS, k.actor.id);
    struct gn_writer w = gn_folder_store_writer(a->store, sizeof k);
    gn_folder_actor_write(&w, &k.actor);
    gn_writer_u64(&w, k.origin);
    gn_writer_u32(&w, k.depth);
    gn_writer_u32(&w, k.batches);
    gn_folder_store_put(a->store, &key, gn_slice_of(w.data, w.len));
}

const struct gn_folder_actor *gn_folder_actors_find(const struct gn_folder_actors *a, uint64_t id)
{
    const struct known_actor *k = gn_map_get(&a->known, &id);
    return k ? &k->actor : NULL;
}

void gn_folder_actors_add(struct gn_folder_actors *a, const struct gn_folder_actor *actor)
{
    const struct known_actor *same = gn_map_get(&a->known, &actor->id);
    const struct known_actor *previous = gn_map_get(&a->known, &actor->previous.actor);
    struct known_actor k = {.actor = *actor, .origin = actor->id};
    if (same) {
        k = *same;
    } else if (previous) {
        k.origin = previous->origin;
        k.depth = previous->depth + 1U;
    }
    k.batches++;
    save(a, k);
}

bool gn_folder_actors_release(struct gn_folder_actors *a, uint64_t id)
{
    struct known_actor *k = gn_map_get(&a->known, &id);
    if (!k || k->batches == 0)
        return false;
    const bool last = --k->batches == 0;
    save(a, *k);
    return last;
}

const struct gn_folder_actor *gn_folder_actors_find_orphan(const struct gn_folder_actors *a, uint64_t id)
{
    const struct known_actor *k = gn_map_get(&a->known, &id);
    return k && k->batches == 0 ? &k->actor : NULL;
}

bool gn_folder_stamp_covers(const struct gn_folder_actors *a, struct gn_folder_stamp later,
                            struct gn_folder_stamp earlier)
{
    if (later.actor == earlier.actor)
        return later.counter >= earlier.counter;
    const struct known_actor *goal = gn_map_get(&a->known, &earlier.actor);
    const struct known_actor *k = gn_map_get(&a->known, &later.actor);
    while (goal && k && k->origin == goal->origin && k->depth > goal->depth) {
        if (k->actor.previous.actor == earlier.actor)
            return k->actor.previous.counter >= earlier.counter;
        k = gn_map_get(&a->known, &k->actor.previous.actor);
    }
    return false;
}

bool gn_folder_vector_covers(const struct gn_folder_actors *a, struct gn_folder_vector v, struct gn_folder_stamp stamp)
{
    for (size_t i = 0; i < v.len; i++) {
        if (gn_folder_stamp_covers(a, gn_folder_vector_at(v, i), stamp))
            return true;
    }
    return false;
}

bool gn_folder_vector_covers_all(const struct gn_folder_actors *a, struct gn_folder_vector v,
                                 struct gn_folder_vector other)
{
    for (size_t i = 0; i < other.len; i++) {
        if (!gn_folder_vector_covers(a, v, gn_folder_vector_at(other, i)))
            return false;
    }
    return true;
}

struct gn_folder_vector gn_folder_vector_add(const struct gn_folder_actors *a, struct gn_folder_vector v,
                                             struct gn_folder_stamp stamp)
{
    if (gn_folder_vector_covers(a, v, stamp))
        return v;
    struct gn_writer w = gn_folder_store_writer(a->store, (v.len + 1U) * GN_FOLDER_STAMP_LEN);
    for (size_t i = 0; i < v.len; i++) {
        if (!gn_folder_stamp_covers(a, stamp, gn_folder_vector_at(v, i)))
            gn_writer_bytes(&w, v.data + i * GN_FOLDER_STAMP_LEN, GN_FOLDER_STAMP_LEN);
    }
    gn_writer_u64(&w, stamp.actor);
    gn_writer_u64(&w, stamp.counter);
    v = (struct gn_folder_vector){.data = w.data, .len = w.len / GN_FOLDER_STAMP_LEN};
    if (v.len > GN_FOLDER_VECTOR_MAX)
        v = (struct gn_folder_vector){.data = v.data + GN_FOLDER_STAMP_LEN, .len = GN_FOLDER_VECTOR_MAX};
    return v;
}

struct gn_folder_vector gn_folder_vector_add_version(const struct gn_folder_actors *a, struct gn_folder_vector v,
                                                     const struct gn_folder_record *version)
{
    for (size_t i = 0; i < version->replaces.len; i++)
        v = gn_folder_vector_add(a, v, gn_folder_vector_at(version->replaces, i));
    return gn_folder_vector_add(a, v, version->stamp);
}
