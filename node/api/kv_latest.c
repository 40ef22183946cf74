/* node/api/kv_latest.c - keeps a copy of a read while it waits for the turn. */
#include "node/api/kv_latest.h"

#include <stdlib.h>
#include <string.h>

#include "node/api/api.h"
#include "node/spaces/spaces.h"

struct latest_read {
    struct gn_node *node;
    struct gn_api_call *call;
    struct gn_api_call turn;
    struct gn_api_kv_get_request req;
    uint8_t key[];
};

static void on_read_turn(struct gn_api_call *turn, enum gn_err err, const char *detail, const void *result)
{
    struct latest_read *r = turn->asker;
    (void)result;
    r->call->cancel = NULL;
    if (err)
        gn_api_fail(r->call, err, detail);
    else
        gn_api_kv_read_latest(r->node, r->call, &r->req);
    free(r);
}

static void on_read_cancel(struct gn_api_call *call)
{
    struct latest_read *r = call->work;
    r->turn.gone = true;
    r->turn.cancel(&r->turn);
}

void gn_api_kv_read_latest(void *node, struct gn_api_call *call, const struct gn_api_kv_get_request *req)
{
    struct gn_node *n = node;
    const struct gn_api_kv_turn turn = {.space = req->space, .keys = &req->key, .len = 1, .use = GN_API_TURN_READ};
    if (gn_spaces_hold_turn(n->spaces, &turn)) {
        gn_spaces_read(n->spaces, call, req);
        return;
    }
    struct latest_read *r = malloc(sizeof *r + req->key.len);
    if (!r) {
        gn_api_fail(call, GN_E_NO_MEMORY, NULL);
        return;
    }
    *r = (struct latest_read){.node = n, .call = call, .turn = {.finish = on_read_turn, .asker = r}};
    r->req.space = req->space;
    r->req.key = gn_slice_of(memcpy(r->key, req->key.data, req->key.len), req->key.len);
    call->work = r;
    call->cancel = on_read_cancel;
    gn_spaces_await_turn(n->spaces, &r->turn, &turn);
}
