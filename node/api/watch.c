/* node/api/watch.c - starts watches. node/spaces/ serves those of local keys, and another node's key is polled here. */
#include <stdlib.h>
#include <string.h>

#include "base/buffer.h"
#include "base/os_clock.h"
#include "base/utf8.h"
#include "node/api/api.h"
#include "node/api/periodic.h"
#include "node/spaces/replica/cipher.h"
#include "node/spaces/replica/renewal_filter.h"
#include "node/spaces/spaces.h"

struct polled_key {
    struct gn_api_periodic periodic;
    struct gn_renewal_filter renewals;
    struct gn_buffer newest;      /* The newest record that the running lookup has found. */
    struct gn_api_kv_change last; /* The latest known state of the key, without its value. */
    bool has_polled;
    uint8_t key[GN_RECORD_SALT_MAX];
};

/* Returns the key's state after a lookup. A lookup can miss the newest record, so a known state lasts until it expires.
 */
static struct gn_api_kv_change polled_state(const struct polled_key *k)
{
    const struct gn_node *n = k->periodic.node;
    const gn_wall_s wall = gn_host_wall(n->host);
    struct gn_api_kv_change state = k->last;
    struct gn_record r;
    if (k->newest.len > 0 && gn_record_decode(&r, gn_buffer_slice(&k->newest), &n->crypto) == GN_OK &&
        (r.seq > state.version || state.expires <= wall)) {
        state.value = r.value;
        state.deleted = (r.flags & GN_RECORD_TOMBSTONE) != 0;
        state.version = state.cursor = r.seq;
        state.expires = r.expiry;
    }
    state.deleted |= state.expires <= wall;
    state.at_ms = gn_os_clock_wall_ms();
    return state;
}

static bool is_listed_peer(struct gn_node *n, const struct gn_id *id)
{
    size_t len = 0;
    bool is_listed = false;
    struct gn_api_peer *peers = gn_api_list_peers(n, &len);
    for (size_t i = 0; peers && i < len; i++)
        is_listed |= gn_id_eq(&peers[i].contact.id, id);
    free(peers);
    return is_listed;
}

static void on_poll_event(struct gn_api_periodic *p, const struct gn_op_event *event)
{
    struct polled_key *k = (struct polled_key *)p;
    if (event->type == GN_OPEV_RECORD) {
        gn_buffer_clear(&k->newest, NULL);
        (void)!gn_buffer_append(&k->newest, NULL, event->record.data, event->record.len); /* The next poll retries. */
    }
    if (event->type != GN_OPEV_DONE)
        return;
    /* The id may be mistyped, or belong to a space that was never joined. Such a watch would stay silent forever. */
    if (!k->has_polled && k->newest.len == 0 && !is_listed_peer(p->node, &k->last.writer)) {
        gn_api_fail(gn_wait_end(&p->wait), GN_E_NOT_FOUND,
                    "this node is not a member of that space, and found neither a peer with that id nor the "
                    "key. Join the space, or connect to the node");
        return;
    }
    k->has_polled = true;
    const struct gn_api_kv_change state = polled_state(k);
    const bool has_changed = state.deleted != k->last.deleted || (!state.deleted && state.version != k->last.version);
    const bool is_reported = has_changed && !gn_renewal_filter_omits(&k->renewals, &state);
    if (is_reported)
        gn_renewal_filter_record(&k->renewals, &state);
    k->last = state;
    k->last.value = gn_slice_of(NULL, 0);
    gn_alarm_after(&p->next, GN_SECONDS(GN_API_KV_POLL_S));

    /* The report is sent last, because it can disconnect a slow client, which cancels the call and frees `k`. */
    struct gn_buffer record = k->newest;
    k->newest = (struct gn_buffer){};
    if (is_reported)
        gn_api_part(p->wait.call, &(struct gn_api_kv_event){.base = state});
    gn_buffer_fini(&record, NULL);
}

static void release_polled_key(struct gn_wait *w)
{
    struct polled_key *k = GN_CONTAINER_OF(w, struct polled_key, periodic.wait);
    gn_api_periodic_release(w);
    gn_renewal_filter_fini(&k->renewals);
    gn_buffer_fini(&k->newest, NULL);
}

static void poll_key(struct gn_node *n, struct gn_api_call *call, const struct gn_api_kv_watch_request *req)
{
    static const struct gn_api_periodic_type type = {
        .kind = {.size = sizeof(struct polled_key), .release = release_polled_key},
        .max = 256,
        .too_many = "this node already watches 256 keys of other nodes, which is the limit",
        .on_event = on_poll_event,
    };
    const struct gn_slice key = req->prefix;
    uint8_t salt[GN_RECORD_SALT_MAX];
    struct gn_record r = {.kind = GN_RECORD_MUTABLE, .owner = req->space};
    r.salt = gn_slice_of(salt, gn_cipher_salt(salt, key, false));
    gn_record_set_target(&r, &n->crypto);
    const struct gn_command get = {
        .type = GN_CMD_GET, .flags = GN_CMDF_BACKGROUND, .kind = GN_RECORD_MUTABLE, .target = r.target};
    struct polled_key *k = gn_api_periodic_start(n, call, &type, &get);
    if (!k)
        return;
    gn_renewal_filter_init(&k->renewals, n->alloc, req->omits_renewals);
    memcpy(k->key, key.data, key.len);
    k->last = (struct gn_api_kv_change){.key = gn_slice_of(k->key, key.len), .deleted = true, .writer = r.owner};
}

/* The DHT can list neither keys nor earlier changes. A final slash shows that the caller expects several keys. */
static bool can_be_polled(const struct gn_api_kv_watch_request *req)
{
    const struct gn_slice key = req->prefix;
    return key.len > 0 && key.len < GN_RECORD_SALT_MAX && key.data[key.len - 1U] != '/' &&
           gn_utf8_is_text(key.data, key.len) && !req->marks && !(req->resume && req->after > 0);
}

static void kv_watch(void *node, struct gn_api_call *call, const struct gn_api_kv_watch_request *req)
{
    struct gn_node *n = node;
    const struct gn_id *space = &req->space;
    const bool is_own = gn_id_is_zero(space) || gn_id_eq(space, gn_host_id(n->host));
    if (req->local_only || is_own || gn_api_is_replicated(n, space))
        gn_spaces_watch_keys(n->spaces, call, req);
    else if (can_be_polled(req))
        poll_key(n, call, req);
    else
        gn_api_fail(call, GN_E_NOT_FOUND,
                    "this node is not a member of that space. If the id belongs to a node, watch one complete key of "
                    "at most 63 bytes, without a cursor or a mark");
}

const struct gn_api_ops gn_api_watch_ops = {.kv_watch = kv_watch};
