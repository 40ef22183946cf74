/* sim/run/keys.c - writes and reads mutable keys, and checks whether each read returns the current version. */
#include "base/check.h"
#include "base/slice.h"
#include "overlay/msg/record.h"
#include "sim/run/state.h"

#define KEY_RECORD_MAX 256U

static const char *on_write_event(struct gn_sim *s, struct gn_sim_op *op, const struct gn_op_event *event)
{
    struct gn_sim_key *key = &s->keys[op->value];

    s->key_counts.acknowledged += event->err == GN_OK;
    if (event->err == GN_OK && op->version > key->acknowledged) {
        gn_wall_s began = gn_testbed_wall(s->testbed) - (gn_testbed_now(s->testbed) - op->began) / GN_SECONDS(1);
        key->acknowledged = op->version;
        key->target = op->target;
        key->expires_at = began + gn_sim_ttl(s, GN_RECORD_TTL_MAX);
    }
    return NULL;
}

enum gn_err gn_sim_write_key(struct gn_sim *s, uint32_t place, uint32_t number, bool deletes)
{
    s->keys = s->keys ? s->keys : gn_alloc_zeroed(&s->meter.alloc, GN_PLAN_KEYS_MAX, sizeof *s->keys);
    struct gn_sim_op *op = s->keys ? gn_sim_op_take(s, GN_SIM_OP_WRITE_KEY, place, 0) : NULL;
    if (!op) {
        return GN_E_NO_MEMORY;
    }
    struct gn_sim_key *key = &s->keys[number];
    struct gn_crypto crypto = gn_testbed_crypto(s->testbed, place);
    uint8_t salt[8], value[8], bytes[KEY_RECORD_MAX];
    size_t len = 0;
    struct gn_record r = {.kind = GN_RECORD_MUTABLE,
                          .owner = gn_testbed_contact(s->testbed, place)->id,
                          .salt = gn_slice_of(salt, sizeof salt),
                          .seq = key->written + 1U,
                          .flags = deletes ? GN_RECORD_TOMBSTONE : 0,
                          .value = gn_slice_of(value, deletes ? 0 : sizeof value),
                          .expiry = gn_testbed_wall_of(s->testbed, place) + gn_sim_ttl(s, GN_RECORD_TTL_MAX)};

    gn_store_u64(salt, number);
    gn_store_u64(value, r.seq);
    gn_record_set_target(&r, &crypto);
    enum gn_err err = gn_record_sign(&r, bytes, &len, sizeof bytes, &crypto);
    GN_CHECK(err == GN_OK);
    op->queued = true;
    op->value = number;
    op->version = (uint32_t)r.seq;
    op->target = r.target;
    op->on_key_event = on_write_event;
    err = gn_sim_op_start(s, op,
                          &(struct gn_command){.type = GN_CMD_PUT,
                                               .flags = s->head.once ? 0 : GN_CMDF_KEEP,
                                               .record = gn_slice_of(bytes, len)});
    if (err == GN_OK) {
        key->owner = place;
        key->written++;
        key->deleted = deletes ? key->written : key->deleted;
        s->key_counts.writes++;
    }
    return err;
}

static const char *score_read(struct gn_sim *s, const struct gn_sim_op *op, enum gn_err err)
{
    /* A key that is not found is the correct result after a deletion. */
    bool is_deleted = op->version_found == 0 && err == GN_E_NOT_FOUND && s->keys[op->value].deleted >= op->version;
    bool is_fresh = is_deleted || op->version_found >= op->version, is_stale = !is_fresh && op->version_found > 0;

    s->key_counts.reads++;
    s->key_counts.fresh += is_fresh;
    s->key_counts.stale += is_stale;
    return is_fresh ? "ok" : is_stale ? "stale" : NULL;
}

static const char *on_read_event(struct gn_sim *s, struct gn_sim_op *op, const struct gn_op_event *event)
{
    struct gn_crypto crypto = gn_testbed_crypto(s->testbed, op->place);
    struct gn_record r;

    if (event->type == GN_OPEV_DONE) {
        return score_read(s, op, event->err);
    }
    if (gn_record_decode(&r, event->record, &crypto) == GN_OK && r.seq > op->version_found) {
        op->version_found = (uint32_t)r.seq;
    }
    return NULL;
}

enum gn_err gn_sim_read_key(struct gn_sim *s, uint32_t number)
{
    const struct gn_sim_key *key = s->keys ? &s->keys[number] : NULL;

    if (!key || key->acknowledged == 0 || gn_sim_may_have_expired(s, key->expires_at)) {
        s->not_started++;
        return GN_OK;
    }
    uint32_t reader = gn_sim_random_node(s, key->owner, false);
    if (reader == key->owner) {
        s->not_started++;
        return GN_OK;
    }
    struct gn_sim_op *op = gn_sim_op_take(s, GN_SIM_OP_READ_KEY, reader, 0);
    if (!op) {
        return GN_E_NO_MEMORY;
    }
    op->value = number;
    op->version = key->acknowledged;
    op->on_key_event = on_read_event;
    return gn_sim_op_start(s, op,
                           &(struct gn_command){.type = GN_CMD_GET, .kind = GN_RECORD_MUTABLE, .target = key->target});
}
