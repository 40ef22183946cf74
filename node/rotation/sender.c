/* node/rotation/sender.c - reserves the recipients of a rotation, sends the key, and collects the confirmations. */
#include "node/rotation/sender.h"

#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/os_random.h"
#include "node/rotation/messages.h"
#include "node/rotation/plan.h"
#include "rpc/json/table.h"
#include "transport/link/link_request.h"

struct recipient {
    struct gn_rotation_sender *sender;
    struct gn_api_rotation_member *member; /* Its state is the result if nothing further arrives. */
    struct gn_link_request *request;
    struct gn_link_stream *stream; /* The stream that holds the reservation, or NULL. */
    bool is_awaited;
};

struct gn_rotation_sender {
    struct gn_rotation_sender **slot;
    struct gn_api_call *call;
    struct gn_rotation_member *self;
    struct gn_group group;
    struct gn_alarm stage_end;
    bool dry_run, is_key_sent;
    char key_file[PATH_MAX];
    struct gn_api_rotation_member *members;
    size_t members_len, awaited, recipients_len;
    struct recipient recipients[];
};

static void free_sender(void *owner)
{
    struct gn_rotation_sender *s = owner;
    free(s->members);
    free(s);
}

/* Ends the streams, which makes the recipients restart if they have the key, and finishes the call. */
static void finish_rotation(struct gn_rotation_sender *s, enum gn_err err, const char *why)
{
    for (size_t i = 0; i < s->recipients_len; i++) {
        gn_link_request_cancel(s->recipients[i].request);
        if (s->recipients[i].stream)
            gn_link_drop(s->recipients[i].stream, GN_LINK_DONE);
    }
    const struct gn_api_rotation result = {
        .members = s->members,
        .members_len = s->members_len,
        .key_file = s->is_key_sent ? s->key_file : NULL,
        .obstacle = s->dry_run ? gn_rotation_plan_obstacle(s->members, s->members_len) : NULL,
        .needs_force = s->dry_run && gn_rotation_plan_strands(s->members, s->members_len),
        .restarts = !s->dry_run && gn_rotation_member_release(s->self)};
    *s->slot = NULL;
    s->call->cancel = NULL;
    if (err)
        gn_api_fail(s->call, err, why);
    else
        gn_api_done(s->call, &result);
    gn_group_close(&s->group, NULL, NULL);
}

/* ---- Streams ---- */

static void stop_awaiting(struct recipient *r)
{
    if (r->is_awaited && --r->sender->awaited == 0)
        gn_alarm_soon(&r->sender->stage_end);
    r->is_awaited = false;
}

static void on_recipient_data(void *user, struct gn_slice data, bool fin)
{
    struct recipient *r = user;
    (void)fin;
    gn_link_consume(r->stream, data.len);
    if (!r->is_awaited || data.len == 0)
        return;
    r->member->state = gn_rotation_reply_decode(data.data[0], true);
    stop_awaiting(r);
}

static void on_recipient_closed(void *user, enum gn_err err)
{
    struct recipient *r = user;
    (void)err;
    if (r->member->state == GN_API_ROTATION_READY)
        r->member->state = GN_API_ROTATION_OFFLINE; /* The reservation ends with the stream. */
    r->stream = NULL;
    stop_awaiting(r);
}

static void on_first_reply(void *user, enum gn_err err, struct gn_slice reply, struct gn_link_stream *stream)
{
    static const struct gn_link_stream_ops ops = {.data = on_recipient_data, .closed = on_recipient_closed};
    struct recipient *r = user;
    stop_awaiting(r);
    if (err == GN_E_UNSUPPORTED)
        r->member->state = GN_API_ROTATION_UNSUPPORTED;
    else if (reply.len > 0)
        r->member->state = gn_rotation_reply_decode(reply.data[0], false);
    r->member->would_strand = reply.len > 1 && reply.data[1] == GN_ROTATION_REPLY_STRANDS;
    if (err || r->sender->dry_run)
        return;
    r->stream = stream;
    gn_link_hand_over(stream, &ops, r);
}

static void send_key_to_recipients(struct gn_rotation_sender *s, struct gn_slice key)
{
    for (size_t i = 0; i < s->recipients_len; i++) {
        struct recipient *r = &s->recipients[i];
        r->member->state = GN_API_ROTATION_UNCONFIRMED;
        r->is_awaited = r->stream && gn_link_write(r->stream, key, false) == GN_OK;
        s->awaited += r->is_awaited;
    }
    gn_alarm_after(&s->stage_end, s->awaited > 0 ? GN_ROTATION_SAVE_TIMEOUT : 0);
}

/* ---- Stages ---- */

static enum gn_err check_reservations(const struct gn_rotation_sender *s, char why[GN_WHY_MAX])
{
    char id[GN_ID_TEXT_LEN + 1U];
    for (size_t i = 0; i < s->recipients_len; i++) {
        const struct gn_api_rotation_member *m = s->recipients[i].member;
        if (m->state == GN_API_ROTATION_READY)
            continue;
        const struct gn_slice state = gn_json_choice(GN_API_ROTATION_STATES, m->state);
        gn_id_print(id, &m->id);
        (void)snprintf(why, GN_WHY_MAX, "the network key was not changed, because the recipient %s is not ready (%.*s)",
                       m->name[0] ? m->name : id, (int)state.len, (const char *)state.data);
        return GN_E_CONFLICT;
    }
    return GN_OK;
}

static enum gn_err send_new_key(struct gn_rotation_sender *s, char why[GN_WHY_MAX])
{
    struct gn_id key;
    enum gn_err err = gn_os_random_fill(key.b, sizeof key.b);
    err = err ? gn_why_fail(why, err, "cannot create", "a network key", NULL)
              : gn_rotation_member_commit(s->self, s->key_file, why, &key);
    s->is_key_sent = !err;
    if (!err)
        send_key_to_recipients(s, gn_slice_of(key.b, sizeof key.b));
    sodium_memzero(&key, sizeof key);
    return err;
}

static void on_stage_end(void *data)
{
    struct gn_rotation_sender *s = data;
    char why[GN_WHY_MAX] = "";
    const bool is_last = s->dry_run || s->is_key_sent;
    enum gn_err err = is_last ? GN_OK : check_reservations(s, why);
    if (!is_last && !err)
        err = send_new_key(s, why);
    if (is_last || err)
        finish_rotation(s, err, why);
}

static void cancel_rotation(struct gn_api_call *call)
{
    struct gn_rotation_sender *s = call->work;
    if (!s->is_key_sent)
        finish_rotation(s, GN_E_CANCELLED, NULL);
}

void gn_rotation_sender_stop(struct gn_rotation_sender *s)
{
    if (s)
        finish_rotation(s, s->is_key_sent ? GN_OK : GN_E_CLOSED,
                        "the network key was not changed, because the node is stopping");
}

static void contact_recipients(struct gn_rotation_sender *s, const struct gn_rotation_sender_config *config)
{
    const struct gn_rotation_request request = {.reserves = !s->dry_run, .removed = *config->removed};
    uint8_t bytes[GN_ROTATION_REQUEST_MAX];
    struct gn_link_request_config first = {.kind = GN_LINK_ROTATION,
                                           .message = gn_slice_of(bytes, gn_rotation_request_encode(bytes, &request)),
                                           .has_more = !s->dry_run,
                                           .reply_max = s->dry_run ? 2 : 1,
                                           .done = on_first_reply};
    for (size_t i = 0; i < s->members_len; i++) {
        s->members[i] = config->members[i];
        if (s->members[i].state != GN_API_ROTATION_READY)
            continue;
        struct recipient *r = &s->recipients[s->recipients_len++];
        *r = (struct recipient){.sender = s, .member = &s->members[i]};
        r->member->state = GN_API_ROTATION_OFFLINE;
        first.peer.id = r->member->id;
        first.user = r;
        r->is_awaited = gn_link_request_start(&r->request, config->links, &first) == GN_OK;
        s->awaited += r->is_awaited;
    }
    gn_alarm_after(&s->stage_end, s->awaited > 0 ? config->timeout : 0);
}

void gn_rotation_sender_start(struct gn_rotation_sender **slot, struct gn_api_call *call,
                              const struct gn_rotation_sender_config *config)
{
    char why[GN_WHY_MAX] = "out of memory";
    struct gn_rotation_sender *s = calloc(1, sizeof *s + config->members_len * sizeof s->recipients[0]);
    struct gn_api_rotation_member *members = calloc(config->members_len + 1U, sizeof *members);
    const enum gn_err err =
        s && members ? gn_rotation_member_begin(config->self, why, config->removed, !config->dry_run) : GN_E_NO_MEMORY;
    if (err) {
        free(members);
        free(s);
        gn_api_fail(call, err, why);
        return;
    }
    *s = (struct gn_rotation_sender){.slot = slot,
                                     .call = call,
                                     .self = config->self,
                                     .dry_run = config->dry_run,
                                     .members = members,
                                     .members_len = config->members_len};
    *slot = s;
    call->work = s;
    call->cancel = cancel_rotation;
    gn_group_init(&s->group, config->loop, NULL, free_sender, s);
    gn_alarm_init(&s->stage_end, &s->group, on_stage_end, s);
    contact_recipients(s, config);
}
