/* node/api/signed_write.c - finds the current version of a mutable record, checks the condition and stores the next
 * version. */
#include "node/api/signed_write.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buffer.h"
#include "node/backup/settle.h"
#include "node/host/store.h"
#include "node/observe/health.h"
#include "node/spaces/spaces.h"
#include "overlay/kad/table/table.h"
#include "overlay/overlay.h"

struct gn_mutable_writing {
    struct gn_mutable_writing *next; /* The next write in the node's queue, for any key. */
    struct gn_api_op *op;
    /* True while this write waits for an earlier write to the same key, so that the two writes get different
     * versions. */
    bool waits;
    struct gn_signed_write_write w;
    gn_signed_write_fn done;
    struct gn_signed_write_result result;
    bool queried_network;
    bool uses_cas; /* The last put was a compare-and-set on the nodes that store the record. */
    /* Those nodes have refused a compare-and-set. A node also refuses if it is new and lacks the record, or if it has
     * missed a version, so only a lookup can tell whether the condition has failed. */
    bool cas_refused;
    bool stored;            /* `result` has been stored, but some nodes reported a newer version. */
    bool superseded;        /* A lookup has confirmed that a newer version exists. */
    uint64_t current;       /* Sequence number of the newest known version, or 0. */
    bool exists;            /* The newest known version is neither deleted nor expired. */
    bool expired;           /* The newest known version has expired, so other nodes no longer store it. */
    struct gn_buffer found; /* The record of the newest known version, if a lookup has found it. */
    struct gn_host_store_waiter disk;
    uint8_t value[];
};

enum gn_err gn_signed_write_ttl(struct gn_node *n, uint64_t *ttl_s)
{
    if (*ttl_s == 0)
        *ttl_s = gn_config_number(n->config, GN_CONF_RECORD_TTL) / GN_SECONDS(1);
    return *ttl_s <= GN_RECORD_TTL_MAX ? GN_OK : GN_E_LIMIT;
}

static void target_of(struct gn_node *n, struct gn_id *out, struct gn_slice salt)
{
    struct gn_record r = {.kind = GN_RECORD_MUTABLE, .owner = *gn_host_id(n->host), .salt = salt};
    gn_record_set_target(&r, &n->crypto);
    *out = r.target;
}

enum gn_err gn_signed_write_own(struct gn_node *n, struct gn_record *out, struct gn_slice salt)
{
    struct gn_store_key key = {.kind = GN_STORE_MUTABLE};
    struct gn_store_record stored;
    target_of(n, &key.target, salt);
    enum gn_err err = gn_store_get(n->store, &stored, &key);
    return err ? err : gn_record_decode(out, stored.data, &n->crypto);
}

static void note_current(struct gn_mutable_writing *s, const struct gn_record *r)
{
    s->current = r->seq;
    s->expired = r->expiry <= gn_host_wall(s->op->node->host);
    s->exists = (r->flags & GN_RECORD_TOMBSTONE) == 0 && !s->expired;
}

/* Returns true if a reader could prefer `r` to the record that was just written. */
static bool is_newer_than_written(const struct gn_mutable_writing *s, const struct gn_record *r)
{
    const bool same = gn_slice_eq(r->value, s->w.value) && r->expiry == s->result.expires;
    return r->seq > s->result.seq || (r->seq == s->result.seq && !same);
}

static void query_network(struct gn_api_op *op);

static void on_put(struct gn_api_op *op, const struct gn_op_event *ev)
{
    struct gn_mutable_writing *s = op->extra;
    if (ev->type != GN_OPEV_DONE)
        return;
    bool newer_elsewhere = ev->err == GN_E_CONFLICT || ev->err == GN_E_STALE;
    if (newer_elsewhere && (!s->queried_network || s->uses_cas)) {
        s->cas_refused = s->uses_cas;
        query_network(op);
        return;
    }
    if (newer_elsewhere) {
        gn_api_op_fail(op, GN_E_CONFLICT, "another write stored a different version of the value during this write");
        return;
    }
    const bool has_only_own_copy = ev->err == GN_E_QUOTA && ev->stored > 0;
    /* A node that has a key accepts its deletion despite the quota, so no other node is left to serve the value. */
    if (ev->err && !(has_only_own_copy && s->w.tombstone)) {
        gn_signed_write_fail(op, ev->err, !s->uses_cas || has_only_own_copy);
        return;
    }
    s->result.replicas = ev->stored;
    s->stored = ev->conflicts > 0 && !s->queried_network;
    if (s->stored)
        /* Other nodes report a newer version, so look it up. Either the data folder was restored from a backup, or
         * those nodes are lying. */
        query_network(op);
    else
        s->done(op, &s->result);
}

void gn_signed_write_fail(struct gn_api_op *op, enum gn_err err, bool is_kept)
{
    char text[GN_API_DETAIL_MAX];
    const char *why = text;
    const char *local = is_kept ? "The write has taken effect only on this node, which will publish it later"
                                : "The write has not taken effect on this node";
    const bool has_key = *gn_config_text(op->node->config, GN_CONF_NETWORK_KEY) != '\0';
    if (err == GN_E_LIMIT)
        why = "this node has reached the limit of 65536 published values and announcements. Wait until some expire, "
              "and use a shorter time to live";
    else if (err == GN_E_UNREACHABLE)
        (void)snprintf(text, sizeof text,
                       "no other node stored the value, because no DHT server can be reached. %s. To share values, use "
                       "a space%s",
                       local,
                       has_key ? " or a running bootstrap node" : ", a running bootstrap node or 'public = join'");
    else if (err == GN_E_QUOTA)
        (void)snprintf(text, sizeof text,
                       "the other nodes refused the value, because they are full or have reached their limit of 1000 "
                       "keys from one subnet. %s. To store many keys, use a space",
                       local);
    else if (err == GN_E_TIMEOUT)
        (void)snprintf(text, sizeof text, "no other node acknowledged the value. %s",
                       is_kept ? "The write has taken effect on this node, which will publish it later" : local);
    else
        why = gn_err_class(err) == GN_ERR_CLASS_FATAL ? NULL : "no node stored the value";
    gn_api_op_fail(op, err, why);
}

bool gn_signed_write_wait(struct gn_api_op *op, struct gn_command *command, uint64_t wait)
{
    if (wait > GN_KAD_K) {
        gn_api_op_fail(op, GN_E_INVALID, "cannot wait for more than 16 nodes, because a value is stored on at most 16");
        return false;
    }
    command->replies_min = (uint8_t)wait;
    return true;
}

/* A home becomes the DHT server of its LAN as soon as a neighbour appears, even for one `send`. The peers that it meets
 * through Mainline cannot read from that server. */
static bool is_isolated_home(struct gn_node *n)
{
    struct gn_overlay_health dht;
    struct gn_api_health health;
    if (!n->mainline || strcmp(gn_config_text(n->config, GN_CONF_MODE), "auto") != 0)
        return false;
    gn_overlay_health(gn_host_overlay(n->host), &dht);
    gn_health_sample(n->health, &health, n->host, n->bootstrap, n->topics);
    return dht.is_private && health.isolated;
}

bool gn_signed_write_waited(struct gn_api_op *op, uint64_t wait, uint64_t replicas)
{
    char why[GN_API_DETAIL_MAX];
    if (replicas == 1 && wait <= 1 && is_isolated_home(op->node)) {
        gn_signed_write_fail(op, GN_E_UNREACHABLE, true);
        return false;
    }
    if (replicas >= wait)
        return true;
    (void)snprintf(why, sizeof why,
                   "only %llu of %llu nodes acknowledged the value. It is stored locally and will be republished",
                   (unsigned long long)replicas, (unsigned long long)wait);
    gn_api_op_fail(op, GN_E_TIMEOUT, why);
    return false;
}

static const char *check_condition(const struct gn_mutable_writing *s, char why[GN_API_DETAIL_MAX])
{
    const uint64_t found = s->exists ? s->current : 0;
    switch (s->w.cond) {
    case GN_API_KV_ALWAYS:
        return NULL;
    case GN_API_KV_IF_VERSION:
        (void)snprintf(why, GN_API_DETAIL_MAX, "version mismatch: expected %llu, found %llu",
                       (unsigned long long)s->w.version, (unsigned long long)found);
        return s->w.version == found ? NULL : why;
    case GN_API_KV_IF_EXISTS:
        return s->exists ? NULL : "no such key";
    case GN_API_KV_IF_ABSENT:
        return s->exists ? "the key already exists" : NULL;
    }
    return NULL;
}

static void report_unmet(struct gn_host_store_waiter *disk)
{
    const struct gn_mutable_writing *s = GN_CONTAINER_OF(disk, struct gn_mutable_writing, disk);
    char text[GN_API_DETAIL_MAX];
    const char *why = check_condition(s, text);
    if (disk->err)
        gn_api_op_fail(s->op, disk->err, NULL);
    else
        gn_api_op_fail(s->op, why ? GN_E_CONFLICT : GN_E_NOT_FOUND, why ? why : "no such key");
}

static void report_unmet_when_durable(struct gn_api_op *op)
{
    struct gn_mutable_writing *s = op->extra;
    struct gn_id target;
    target_of(op->node, &target, gn_slice_of(s->w.salt, s->w.salt_len));
    s->disk.done = report_unmet;
    if (!gn_host_store_await_own(gn_host_store_of(op->node->host), &s->disk, &target))
        report_unmet(&s->disk);
}

static void on_adopted(struct gn_api_op *op, const struct gn_op_event *ev)
{
    struct gn_mutable_writing *s = op->extra;
    struct gn_record r;
    if (ev->type != GN_OPEV_DONE)
        return;
    const bool is_key = s->w.salt_len > 0 && s->w.salt[0] == 'k';
    if (is_key && gn_signed_write_own(op->node, &r, gn_slice_of(s->w.salt, s->w.salt_len)) == GN_OK &&
        r.seq == s->current && gn_record_decode(&r, gn_buffer_slice(&s->found), &op->node->crypto) == GN_OK)
        gn_spaces_tell_own(op->node->spaces,
                           &(struct gn_api_kv_change){.key = gn_slice_of(s->w.salt + 1, s->w.salt_len - 1U),
                                                      .value = r.value,
                                                      .deleted = (r.flags & GN_RECORD_TOMBSTONE) != 0,
                                                      .version = r.seq,
                                                      .expires = r.expiry,
                                                      .writer = r.owner});
    if (ev->err == GN_E_CANCELLED)
        gn_api_op_fail(op, ev->err, NULL);
    else
        report_unmet_when_durable(op);
}

/* A failed write can still reach other nodes. Reads of this node's keys would then return a version that no condition
 * accepts, so the network's newer record replaces the local one. */
static void refuse_write(struct gn_api_op *op)
{
    struct gn_mutable_writing *s = op->extra;
    struct gn_record own;
    const enum gn_err err = gn_signed_write_own(op->node, &own, gn_slice_of(s->w.salt, s->w.salt_len));
    struct gn_command command = {.type = GN_CMD_PUT, .flags = GN_CMDF_KEEP, .record = gn_buffer_slice(&s->found)};
    target_of(op->node, &command.target, gn_slice_of(s->w.salt, s->w.salt_len));
    if (s->found.len > 0 && (err == GN_E_NOT_FOUND || (!err && own.seq < s->current)))
        gn_api_op_run(op, &command, on_adopted);
    else
        report_unmet_when_durable(op);
}

static void write_now(struct gn_api_op *op)
{
    struct gn_mutable_writing *s = op->extra;
    char text[GN_API_DETAIL_MAX];
    if (check_condition(s, text) || (s->w.tombstone && !s->exists)) {
        refuse_write(op);
        return;
    }
    uint64_t lowest = 0;
    if (gn_backup_lowest_version(op->node->store, &lowest) == GN_E_VERSION) {
        gn_api_op_fail(op, GN_E_VERSION, "a newer release has restored this node's data folder. Upgrade ghostnet");
        return;
    }
    uint8_t *bytes = malloc(GN_RECORD_BYTES_MAX);
    size_t len = 0;
    const uint64_t seq = s->current < lowest ? lowest : s->current + 1;
    /* Some nodes may have stored the first attempt, so a second attempt sends an identical record. */
    const bool repeats = s->cas_refused && s->result.seq == seq;
    struct gn_record r = {.kind = GN_RECORD_MUTABLE,
                          .owner = *gn_host_id(op->node->host),
                          .salt = gn_slice_of(s->w.salt, s->w.salt_len),
                          .seq = seq,
                          .expiry = repeats ? s->result.expires : gn_host_wall(op->node->host) + s->w.ttl_s,
                          .flags = s->w.tombstone ? GN_RECORD_TOMBSTONE : 0,
                          .value = s->w.value};
    enum gn_err err = bytes ? gn_record_sign(&r, bytes, &len, GN_RECORD_BYTES_MAX, &op->node->crypto) : GN_E_NO_MEMORY;
    if (err) {
        free(bytes);
        gn_api_op_fail(op, err, NULL);
        return;
    }
    gn_record_set_target(&r, &op->node->crypto);
    s->result = (struct gn_signed_write_result){.target = r.target, .seq = r.seq, .expires = r.expiry};
    struct gn_command command = {
        .type = GN_CMD_PUT, .flags = GN_CMDF_KEEP, .target = r.target, .record = gn_slice_of(bytes, len)};
    s->uses_cas = s->w.cond != GN_API_KV_ALWAYS && !s->w.check_locally && !s->expired && !s->cas_refused;
    if (s->uses_cas) {
        command.flags |= GN_CMDF_CAS;
        command.cas_seq = s->current;
    }
    if (gn_signed_write_wait(op, &command, s->w.wait))
        gn_api_op_run(op, &command, on_put);
    free(bytes);
}

static void on_get(struct gn_api_op *op, const struct gn_op_event *ev)
{
    struct gn_mutable_writing *s = op->extra;
    struct gn_record r;
    if (ev->type == GN_OPEV_RECORD && gn_record_decode(&r, ev->record, &op->node->crypto) == GN_OK) {
        s->superseded = s->superseded || is_newer_than_written(s, &r);
        /* The refused attempt itself does not count as the current version. */
        if (r.seq >= s->current && (!s->cas_refused || r.seq != s->result.seq || is_newer_than_written(s, &r))) {
            note_current(s, &r);
            gn_buffer_clear(&s->found, NULL);
            (void)!gn_buffer_append(&s->found, NULL, ev->record.data, ev->record.len); /* The next write retries. */
        }
    }
    if (ev->type != GN_OPEV_DONE)
        return;
    if (ev->err == GN_E_CANCELLED)
        gn_api_op_fail(op, ev->err, NULL);
    else if (s->cas_refused && ev->err && ev->err != GN_E_NOT_FOUND)
        gn_api_op_fail(op, ev->err, "cannot check the condition, because the lookup of the current version failed");
    else if (s->stored && !s->superseded)
        s->done(op, &s->result);
    else
        write_now(op); /* Write the successor of the newest known version, even if the lookup failed. */
}

static void query_network(struct gn_api_op *op)
{
    struct gn_mutable_writing *s = op->extra;
    s->queried_network = true;
    struct gn_command command = {.type = GN_CMD_GET, .kind = GN_RECORD_MUTABLE};
    target_of(op->node, &command.target, gn_slice_of(s->w.salt, s->w.salt_len));
    gn_api_op_run(op, &command, on_get);
}

/* ---- The write queue ---- */

static bool is_same_salt(const struct gn_mutable_writing *a, const struct gn_mutable_writing *b)
{
    return a->w.salt_len == b->w.salt_len && memcmp(a->w.salt, b->w.salt, a->w.salt_len) == 0;
}

/* Returns true if only the network can decide the condition. An expired record rules out a compare-and-set. */
static bool needs_lookup(const struct gn_mutable_writing *s)
{
    if (s->w.cond == GN_API_KV_ALWAYS || s->w.check_locally)
        return false;
    return s->expired || (s->w.cond == GN_API_KV_IF_VERSION && s->w.version > s->current);
}

static void write_from_own(struct gn_api_op *op)
{
    struct gn_mutable_writing *s = op->extra;
    struct gn_node *n = op->node;
    struct gn_record own;
    s->waits = false;
    enum gn_err err = gn_signed_write_own(n, &own, gn_slice_of(s->w.salt, s->w.salt_len));
    if (err == GN_OK)
        note_current(s, &own);
    if (err == GN_E_NOT_FOUND || (!err && needs_lookup(s)))
        query_network(op);
    else if (!err)
        write_now(op);
    else
        gn_api_op_fail(op, err, gn_store_error_text(n->store));
}

/* Removes a finished write from the queue, and starts the next write to the same key. */
static void dequeue_write(struct gn_api_op *op)
{
    struct gn_mutable_writing *s = op->extra;
    struct gn_mutable_writing **at = &op->node->writes;
    while (*at != s)
        at = &(*at)->next;
    *at = s->next;
    gn_buffer_fini(&s->found, NULL);
    for (struct gn_mutable_writing *o = s->next; o; o = o->next)
        if (o->waits && is_same_salt(o, s)) {
            write_from_own(o->op);
            return;
        }
}

/* Appends a write to the queue. Returns true if no earlier write to the same key is queued. */
static bool queue_write_of_key(struct gn_mutable_writing *s)
{
    struct gn_mutable_writing **at = &s->op->node->writes;
    for (; *at; at = &(*at)->next)
        s->waits = s->waits || is_same_salt(*at, s);
    *at = s;
    s->op->on_end = dequeue_write;
    return !s->waits;
}

const struct gn_signed_write_write *gn_signed_write_written(const struct gn_api_op *op)
{
    return &((const struct gn_mutable_writing *)op->extra)->w;
}

void gn_signed_write_write(struct gn_node *n, struct gn_api_call *call, const struct gn_signed_write_write *write,
                           gn_signed_write_fn done)
{
    struct gn_api_op *op = gn_api_op_new(n, call);
    if (!op)
        return;
    uint64_t ttl_s = write->ttl_s;
    if (write->value.len > GN_RECORD_VALUE_MAX) {
        gn_api_op_fail(
            op, GN_E_LIMIT,
            "the value is larger than the limit of 65536 bytes. Use 'ghostnet share', or a space with --large-values");
        return;
    }
    if (gn_signed_write_ttl(n, &ttl_s)) {
        gn_api_op_fail(op, GN_E_LIMIT, "the time to live is longer than the limit of 48 hours");
        return;
    }
    struct gn_mutable_writing *s = calloc(1, sizeof *s + write->value.len);
    if (!s) {
        gn_api_op_fail(op, GN_E_NO_MEMORY, NULL);
        return;
    }
    op->extra = s;
    s->w = *write;
    s->w.ttl_s = ttl_s;
    s->done = done;
    if (write->value.len > 0)
        memcpy(s->value, write->value.data, write->value.len);
    s->w.value = gn_slice_of(s->value, write->value.len);
    s->op = op;
    if (queue_write_of_key(s))
        write_from_own(op);
}
