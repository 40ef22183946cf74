/* tests/fuzz/fuzz_folder_batch.c - an engine applies any accepted batch, stays inside the tree, and comes to rest. */
#include <string.h>

#include "base/check.h"
#include "base/hash.h"
#include "overlay/folder/record.h"
#include "tests/support/folder/swarm.h"
#include "tests/support/fuzz.h"

#define ACTORS 3U

static void add(struct gn_fmember *m, struct gn_slice batch)
{
    struct gn_id key;
    gn_hash_256(&key, batch);
    GN_CHECK(gn_folder_engine_add_batch(m->engine, &key, batch, 1, 1) == GN_OK);
}

/* Introduces the actors that the corpus uses, so that its records are merged. Actor 2 follows actor 1. */
static void introduce_actors(struct gn_fmember *m)
{
    for (uint64_t id = 1; id <= ACTORS; id++) {
        uint8_t bytes[128];
        struct gn_writer w;
        gn_writer_init(&w, bytes, sizeof bytes);
        gn_folder_batch_write_header(&w, UINT64_MAX - id, 0, 1, GN_FOLDER_BATCH_ACTOR);
        gn_folder_actor_write(&w, &(struct gn_folder_actor){.id = id, .previous = {id == 2U, id == 2U ? 5U : 0U}});
        add(m, gn_slice_of(bytes, w.len));
    }
}

/* Checks that each record has exactly one encoding. */
static void check_records(struct gn_slice bytes)
{
    uint8_t again[GN_FOLDER_BODY_MAX];
    struct gn_folder_batch batch;
    GN_CHECK(gn_folder_batch_open(&batch, bytes) == GN_OK);
    while (gn_folder_batch_next(&batch)) {
        struct gn_writer w;
        gn_writer_init(&w, again, sizeof again);
        gn_folder_record_write(&w, &batch.record);
        GN_CHECK(!w.overflow && memcmp(again, bytes.data + batch.reader.at - w.len, w.len) == 0);
        GN_CHECK(batch.path[0] != '/' && !strstr(batch.path, "/../") && strncmp(batch.path, "../", 3) != 0);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct gn_slice batch = gn_slice_of(data, size);
    struct gn_fswarm swarm;
    struct gn_fmember *m = swarm.members;
    struct gn_folder_status status;
    if (gn_folder_batch_check(batch) != GN_OK)
        return 0;
    check_records(batch);
    gn_fswarm_init(&swarm, 1, 1);
    GN_CHECK(gn_fdisk_interface(&m->disk).write(&m->disk, "a", gn_slice_str("local")) == GN_OK);
    gn_fmember_start(m);
    gn_fswarm_run(&swarm, GN_MS(400), 100);
    add(m, batch);
    introduce_actors(m);
    gn_fswarm_run(&swarm, GN_MS(900), 100);
    gn_folder_engine_status(m->engine, &status);
    GN_CHECK(!swarm.spinning && status.state != GN_FOLDER_MISSING);
    gn_fswarm_fini(&swarm);
    return 0;
}
