/* sim/models/spaces/talk.c - connects the sync sessions of two replicas through a buffer. */
#include "sim/models/spaces/talk.h"

#include <string.h>

struct gn_ktalk {
    const struct gn_alloc *alloc;
    struct gn_krep *replicas[2];
    struct gn_kv_session *sessions[2];
    uint8_t flight[2U * GN_KV_FRAME_MAX];
};

enum gn_err gn_ktalk_new(struct gn_ktalk **out, const struct gn_alloc *alloc, struct gn_krep *const replicas[2],
                         const uint64_t wall_ms[2], uint64_t nonce)
{
    struct gn_ktalk *t = gn_alloc_zeroed(alloc, 1, sizeof *t);
    enum gn_err err = t ? GN_OK : GN_E_NO_MEMORY;
    *out = NULL;
    if (t)
        t->alloc = alloc;
    for (size_t i = 0; i < 2 && !err; i++) {
        struct gn_krep *r = t->replicas[i] = replicas[i];
        struct gn_kv_session_config config = {.alloc = alloc,
                                              .crypto = &r->crypto,
                                              .source = &r->source,
                                              .writers = &r->writers,
                                              .self = r->id,
                                              .peer = replicas[1U - i]->id,
                                              .begins = i == 0,
                                              .wall_ms = wall_ms[i]};
        gn_store_u64(config.nonce, nonce + i);
        err = gn_kv_session_new(&t->sessions[i], &config);
    }
    if (err)
        gn_ktalk_free(t);
    else
        *out = t;
    return err;
}

void gn_ktalk_free(struct gn_ktalk *t)
{
    if (!t)
        return;
    gn_kv_session_free(t->sessions[0]);
    gn_kv_session_free(t->sessions[1]);
    gn_alloc_free(t->alloc, t);
}

static void on_event(struct gn_ktalk *t, size_t side, const struct gn_kv_event *event, uint64_t wall_ms)
{
    struct gn_krep *r = t->replicas[side];
    if (event->type == GN_KV_EVENT_GRANT)
        (void)!gn_kv_writers_take(&r->writers, &event->grant, &r->crypto);
    else if (event->type == GN_KV_EVENT_ENTRY)
        gn_kv_session_judged(t->sessions[side], gn_krep_take(r, event->entry, wall_ms));
}

enum gn_err gn_ktalk_transfer(struct gn_ktalk *t, bool *moved, size_t from, const uint64_t wall_ms[2])
{
    const size_t to = 1U - from;
    struct gn_kv_event event;
    size_t len = 0;
    enum gn_err err = gn_kv_session_write(t->sessions[from], t->flight, &len, sizeof t->flight);
    struct gn_slice in = gn_slice_of(t->flight, len);
    *moved = len > 0;
    if (err || len == 0)
        return err;
    do {
        err = gn_kv_session_read(t->sessions[to], &event, &in);
        if (!err)
            on_event(t, to, &event, wall_ms[to]);
    } while (!err && event.type != GN_KV_EVENT_NONE);
    return err;
}

bool gn_ktalk_must_commit(const struct gn_ktalk *t, size_t i)
{
    return gn_kv_session_is_ending(t->sessions[i]);
}

bool gn_ktalk_is_over(const struct gn_ktalk *t)
{
    return gn_kv_session_is_over(t->sessions[0]) && gn_kv_session_is_over(t->sessions[1]);
}
