/* node/peer/presence.c - reports the nodes that join and leave the list of peers. */
#include <stdlib.h>
#include <string.h>

#include "base/map.h"
#include "node/api/api.h"
#include "node/peer/entry.h"
#include "node/peer/op.h"

#define PRESENCE_POLL GN_MS(500)
#define PRESENT_MAX 65536U

struct presence {
    struct gn_peer_op *op;
    struct gn_node_activity activity;
    struct gn_group group;
    struct gn_alarm alarm;
    uint64_t poll;
    struct gn_map present; /* Maps the id of each reported node to the number of the last poll that listed it. */
};

/* Returns false if the change was not queued, in which case the next poll finds the same difference. */
static bool report_presence(struct presence *p, const struct gn_id *id, const struct gn_contact *joined)
{
    char key[GN_PEER_KEY_MAX], contact[GN_CONTACT_TEXT_MAX] = "";
    gn_id_print(key, id);
    if (joined)
        gn_contact_print(contact, joined);
    const struct gn_slice value = gn_slice_str(contact);
    const struct gn_peer_entry fields = {.deleted = !joined};
    return gn_peer_op_push_change(p->op, gn_peer_entry_new(&fields, gn_slice_str(key), &value)) == GN_OK;
}

static void mark_present(struct presence *p, const struct gn_contact *peer)
{
    const bool is_new = !gn_map_get(&p->present, &peer->id);
    if (gn_map_set(&p->present, &peer->id, &p->poll) == GN_OK && is_new && !report_presence(p, &peer->id, peer))
        (void)gn_map_remove(&p->present, &peer->id);
}

static void poll_presence(void *data)
{
    struct presence *p = data;
    const void *key = NULL;
    void *last_poll = NULL;
    size_t len = 0;
    struct gn_api_peer *peers = gn_api_list_peers(p->op->peer->node, &len);
    gn_alarm_after(&p->alarm, PRESENCE_POLL);
    if (len > 0 && !peers)
        return;
    p->poll++;
    for (size_t i = 0; i < len; i++)
        if (strcmp(peers[i].state, "silent") != 0) /* A routing table keeps a silent peer until it has a replacement. */
            mark_present(p, &peers[i].contact);
    free(peers);
    for (uint32_t cursor = 0; gn_map_next(&p->present, &cursor, &key, &last_poll);) {
        const struct gn_id id = *(const struct gn_id *)key;
        if (*(const uint64_t *)last_poll != p->poll && report_presence(p, &id, NULL))
            (void)gn_map_remove(&p->present, &id);
    }
}

static void free_presence(void *data)
{
    struct presence *p = data;
    gn_map_fini(&p->present);
    free(p);
}

static void end_presence(struct presence *p, enum gn_err err)
{
    struct gn_api_call *call = &p->op->call;
    gn_list_remove(&p->activity.node);
    gn_group_close(&p->group, NULL, NULL);
    call->cancel = NULL;
    gn_api_fail(call, err, NULL);
}

static void on_presence_cancel(struct gn_api_call *call)
{
    end_presence(call->work, GN_E_CANCELLED);
}

static void on_presence_close(struct gn_node_activity *activity)
{
    end_presence(GN_CONTAINER_OF(activity, struct presence, activity), GN_E_CLOSED);
}

static void begin_watch_peers(struct gn_peer_op *op)
{
    struct gn_node *n = op->peer->node;
    struct presence *p = n->closing ? NULL : calloc(1, sizeof *p);
    if (!p) {
        gn_api_fail(&op->call, n->closing ? GN_E_CLOSED : GN_E_NO_MEMORY, NULL);
        return;
    }
    *p = (struct presence){.op = op, .activity.close = on_presence_close};
    gn_list_push_back(&n->activities, &p->activity.node);
    gn_map_init(&p->present, n->alloc, GN_ID_BYTES, sizeof p->poll, PRESENT_MAX);
    gn_group_init(&p->group, &n->loop, NULL, free_presence, p);
    gn_alarm_init(&p->alarm, &p->group, poll_presence, p);
    op->call.work = p;
    op->call.cancel = on_presence_cancel;
    poll_presence(p);
    gn_peer_op_establish(op);
}

enum gn_err gn_peer_watch_peers(struct gn_peer *peer, char why[GN_PEER_WHY_MAX], struct gn_peer_op **watch)
{
    static const struct gn_peer_op_type type = {.failure = "cannot watch the peers", .begin = begin_watch_peers};
    return gn_peer_op_open(peer, why, watch, &type, &(struct gn_peer_args){0});
}
