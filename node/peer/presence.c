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
    struct gn_wait wait;
    struct gn_peer_op *op;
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

static void poll_presence(struct gn_wait *w)
{
    struct presence *p = GN_CONTAINER_OF(w, struct presence, wait);
    const void *key = NULL;
    void *last_poll = NULL;
    size_t len = 0;
    struct gn_api_peer *peers = gn_api_list_peers(p->op->peer->node, &len);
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

static void release_presence(struct gn_wait *w)
{
    gn_map_fini(&GN_CONTAINER_OF(w, struct presence, wait)->present);
}

static void begin_watch_peers(struct gn_peer_op *op)
{
    static const struct gn_wait_kind kind = {.size = sizeof(struct presence),
                                             .interval = PRESENCE_POLL,
                                             .check = poll_presence,
                                             .release = release_presence};
    struct gn_node *n = op->peer->node;
    struct presence *p = gn_wait_new(&n->waits, &op->call, &kind, GN_TIME_NEVER);
    if (!p)
        return;
    p->op = op;
    gn_map_init(&p->present, n->alloc, GN_ID_BYTES, sizeof p->poll, PRESENT_MAX);
    poll_presence(&p->wait);
    gn_peer_op_establish(op);
}

enum gn_err gn_peer_watch_peers(struct gn_peer *peer, char why[GN_PEER_WHY_MAX], struct gn_peer_op **watch)
{
    static const struct gn_peer_op_type type = {.failure = "cannot watch the peers", .begin = begin_watch_peers};
    return gn_peer_op_open(peer, why, watch, &type, &(struct gn_peer_args){0});
}
