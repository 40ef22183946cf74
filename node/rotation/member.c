/* node/rotation/member.c - decides whose key this node accepts, and holds the reservation for one rotation. */
#include "node/rotation/member.h"

#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/collect.h"
#include "node/names/names.h"
#include "node/rotation/messages.h"
#include "node/spaces/spaces.h"
#include "transport/link/link_admission.h"

#define MARGIN GN_SECONDS(5)
#define RESTART_DELAY GN_SECONDS(1) /* Lets the end of the rotation reach the members behind this node. */
#define RESTART_RETRY GN_SECONDS(30)

struct gn_rotation_member {
    struct gn_rotation_member_config config;
    char dir[PATH_MAX], configured[PATH_MAX];
    struct gn_group group;
    struct gn_alarm deadline, restart;
    struct gn_link_admission admission;
    bool is_reserved, is_saved;
    struct gn_key_history history; /* The history to save if the reserved rotation delivers its key. */
    struct gn_link_stream *stream; /* The stream of the peer that holds the reservation, or NULL. */
    struct gn_collect key_in;
    struct gn_id key;
};

bool gn_rotation_member_awaits_restart(const struct gn_rotation_member *m)
{
    return m->is_saved;
}

bool gn_rotation_member_release(struct gn_rotation_member *m)
{
    if (m->stream)
        gn_link_drop(m->stream, GN_LINK_BUSY);
    m->stream = NULL;
    m->is_reserved = false;
    sodium_memzero(&m->key, sizeof m->key);
    gn_alarm_stop(&m->deadline);
    if (!m->is_saved || !m->config.restart)
        return false;
    gn_alarm_repeat(&m->restart, RESTART_DELAY, RESTART_RETRY);
    return true;
}

static enum gn_err begin_rotation(struct gn_rotation_member *m, char why[GN_WHY_MAX], const struct gn_id *sender,
                                  const struct gn_key_set *removed, bool reserves)
{
    struct gn_key_history history;
    /* A device must not be able to prevent its own removal by holding a reservation, or by cancelling the
     * reservation that removes it. This node's own user can always cancel a peer's reservation. */
    const bool overrides = m->stream && gn_key_set_has(removed, &gn_link_peer(m->stream)->id) &&
                           (gn_id_eq(sender, &m->config.self) || !gn_key_set_has(&m->history.removed, sender));
    if (m->is_saved || (m->is_reserved && !overrides)) {
        (void)snprintf(why, GN_WHY_MAX, "%s",
                       m->is_saved ? "this node has saved a new network key, and must restart first"
                                   : "this node is taking part in another rotation of the network key");
        return GN_E_IN_USE;
    }
    enum gn_err err = gn_key_history_load(&history, why, m->dir);
    if (!err && !gn_key_history_remove(&history, removed, sender))
        err = gn_why_fail(why, GN_E_LIMIT, "cannot record more removed devices in", GN_KEY_HISTORY_FILE, NULL);
    if (!err)
        err = gn_key_history_probe(why, &m->config.home);
    if (err || !reserves)
        return err;
    (void)gn_rotation_member_release(m);
    m->is_reserved = true;
    m->history = history;
    return GN_OK;
}

enum gn_err gn_rotation_member_begin(struct gn_rotation_member *m, char why[GN_WHY_MAX],
                                     const struct gn_key_set *removed, bool reserves)
{
    return begin_rotation(m, why, &m->config.self, removed, reserves);
}

enum gn_err gn_rotation_member_distrust(struct gn_rotation_member *m, char why[GN_WHY_MAX],
                                        const struct gn_key_set *removed)
{
    const enum gn_err err = gn_rotation_member_begin(m, why, removed, true);
    if (err)
        return err;
    (void)gn_rotation_member_release(m);
    return gn_key_history_save(&m->history, why, m->dir);
}

static void log_received_key(const struct gn_rotation_member *m, const char *path)
{
    char name[GN_API_NAME_MAX + 1U];
    const struct gn_id *sender = &gn_link_peer(m->stream)->id;
    const struct gn_slice known = gn_names_of(m->config.names, sender);
    (void)snprintf(name, sizeof name, "%.*s", (int)known.len, known.len > 0 ? (const char *)known.data : "");
    GN_LOG(m->config.log, GN_LOG_WARN, "network.key.received", GN_F_STR("from", name), GN_F_ID("peer", sender),
           GN_F_STR("file", path));
}

enum gn_err gn_rotation_member_commit(struct gn_rotation_member *m, char path[PATH_MAX], char why[GN_WHY_MAX],
                                      const struct gn_id *key)
{
    const enum gn_err err = gn_key_history_commit(&m->history, path, why, &m->config.home, key);
    m->is_saved = !err;
    if (err)
        GN_LOG(m->config.log, GN_LOG_WARN, "network.key.not_saved", GN_F_STR("why", why));
    else if (m->stream)
        log_received_key(m, path);
    else
        GN_LOG(m->config.log, GN_LOG_INFO, "network.key.rotated", GN_F_STR("file", path));
    return err;
}

/* ---- The rotations of peers ---- */

static void send_rotation_reply(struct gn_link_stream *stream, enum gn_api_rotation_state state, bool warns, bool fin)
{
    const uint8_t reply[] = {gn_rotation_reply_encode(state), GN_ROTATION_REPLY_STRANDS};
    if (gn_link_write(stream, gn_slice_of(reply, warns ? 2 : 1), fin))
        gn_link_abort(stream, GN_LINK_INTERNAL);
}

static void on_key_data(void *user, struct gn_slice data, bool fin)
{
    struct gn_rotation_member *m = user;
    char path[PATH_MAX], why[GN_WHY_MAX];
    (void)fin;
    gn_link_consume(m->stream, data.len);
    if (m->key_in.got == sizeof m->key.b || !gn_collect_feed(&m->key_in, &data))
        return;
    const enum gn_err err = gn_rotation_member_commit(m, path, why, &m->key);
    gn_alarm_after(&m->deadline, GN_ROTATION_SAVE_TIMEOUT + MARGIN);
    const enum gn_api_rotation_state saved = m->config.restart ? GN_API_ROTATION_SAVED : GN_API_ROTATION_RESTART;
    send_rotation_reply(m->stream, err ? GN_API_ROTATION_FAILED : saved, false, false);
}

static void on_key_stream_closed(void *user, enum gn_err err)
{
    struct gn_rotation_member *m = user;
    (void)err;
    m->stream = NULL;
    (void)gn_rotation_member_release(m);
}

static void on_reservation_expired(void *data)
{
    (void)gn_rotation_member_release(data);
}

/* Returns true if a peer that may rotate the key has removed the device from a common space. If the device has done the
 * same to that peer, this node cannot know which of the two was stolen. */
static bool was_removed_by_owner(const struct gn_rotation_member *m, const struct gn_key_history *history,
                                 const struct gn_id *device)
{
    struct gn_api_name named;
    for (struct gn_slice rest = gn_names_entries(m->config.names); m->config.spaces && gn_names_next(&named, &rest);)
        if (named.kind == GN_API_NAME_PEER && !gn_key_set_has(&history->removed, &named.id) &&
            !gn_names_is_removed(m->config.names, &named.id) &&
            gn_spaces_owner_has_removed(m->config.spaces, &named.id, device) &&
            !gn_spaces_owner_has_removed(m->config.spaces, device, &named.id))
            return true;
    return false;
}

static enum gn_api_rotation_state check_sender(struct gn_rotation_member *m, const struct gn_id *peer,
                                               const struct gn_rotation_request *request)
{
    char why[GN_WHY_MAX];
    struct gn_key_history history;
    struct gn_id named;
    /* The id of a space is a public key too, and a ticket can name a space without the user's consent. */
    const struct gn_slice name = gn_names_of(m->config.names, peer);
    const bool is_named = name.len > 0 && gn_names_find_peer(m->config.names, &named, name);
    if (!is_named && !m->config.is_fleet_owner(m->config.owner, peer))
        return GN_API_ROTATION_UNTRUSTED;
    enum gn_err err = gn_key_history_load(&history, why, m->dir);
    if (!err && (gn_key_set_has(&history.removed, peer) || gn_names_is_removed(m->config.names, peer) ||
                 was_removed_by_owner(m, &history, peer)))
        return GN_API_ROTATION_REFUSED;
    if (!err)
        err = begin_rotation(m, why, peer, &request->removed, request->reserves);
    if (!err || err == GN_E_IN_USE)
        return err ? GN_API_ROTATION_BUSY : GN_API_ROTATION_READY;
    GN_LOG(m->config.log, GN_LOG_WARN, "network.key.not_saved", GN_F_STR("why", why));
    return GN_API_ROTATION_FAILED;
}

static void admit_rotation(void *owner, struct gn_link_stream *stream, struct gn_slice message)
{
    static const struct gn_link_stream_ops ops = {.data = on_key_data, .closed = on_key_stream_closed};
    struct gn_rotation_member *m = owner;
    struct gn_rotation_request request;
    if (gn_rotation_request_decode(&request, message)) {
        gn_link_abort(stream, GN_LINK_BAD_REQUEST);
        return;
    }
    const enum gn_api_rotation_state state = check_sender(m, &gn_link_peer(stream)->id, &request);
    const bool awaits_key = state == GN_API_ROTATION_READY && request.reserves;
    if (awaits_key) {
        m->stream = stream;
        gn_collect_begin(&m->key_in, m->key.b, sizeof m->key.b);
        gn_alarm_after(&m->deadline, GN_SECONDS(GN_API_ROTATION_TIMEOUT_MAX_S) + MARGIN);
        gn_link_hand_over(stream, &ops, m);
        gn_link_hold(stream);
    }
    const bool warns = state == GN_API_ROTATION_READY && !awaits_key && m->config.spaces &&
                       gn_spaces_expose_member(m->config.spaces, &gn_link_peer(stream)->id, request.removed.items,
                                               request.removed.len);
    send_rotation_reply(stream, state, warns, !awaits_key);
}

/* ---- Life cycle ---- */

enum gn_err gn_rotation_member_new(struct gn_rotation_member **out, const struct gn_rotation_member_config *config)
{
    static const struct gn_link_protocol protocol = {.kind = GN_LINK_ROTATION,
                                                     .message_max = GN_ROTATION_REQUEST_MAX,
                                                     .measure = gn_rotation_request_measure,
                                                     .admit = admit_rotation};
    struct gn_rotation_member *m = *out = calloc(1, sizeof *m);
    if (!m)
        return GN_E_NO_MEMORY;
    m->config = *config;
    (void)snprintf(m->dir, sizeof m->dir, "%s", config->home.dir);
    (void)snprintf(m->configured, sizeof m->configured, "%s", config->home.configured);
    m->config.home.dir = m->dir;
    m->config.home.configured = m->configured;
    gn_group_init(&m->group, config->loop, NULL, free, m);
    gn_alarm_init(&m->deadline, &m->group, on_reservation_expired, m);
    gn_alarm_init(&m->restart, &m->group, config->restart, config->owner);
    gn_link_admission_start(&m->admission, config->links, &protocol, m);
    return GN_OK;
}

void gn_rotation_member_close(struct gn_rotation_member *m)
{
    if (!m)
        return;
    gn_link_admission_stop(&m->admission);
    (void)gn_rotation_member_release(m);
    gn_group_close(&m->group, NULL, NULL);
}
