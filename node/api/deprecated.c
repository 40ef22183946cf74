/* node/api/deprecated.c - adapts the released functions of the control API to the current requests. */
#include "node/api/deprecated.h"

#include <string.h>

#include "node/api/api.h"

extern const struct gn_api_ops gn_api_connect_ops;
extern const struct gn_api_ops gn_api_limits_ops;

void gn_api_files(void *node, struct gn_api_call *call)
{
    gn_files_api_files(gn_api_files_of(node), call);
}

struct transfer_listing {
    const struct gn_alloc *alloc;
    struct gn_api_call *call;
};

/* Released programs index an array whose elements end before the field `reused`. */
static void shorten_transfers(struct gn_api_call *call, enum gn_err err, const char *detail, const void *result)
{
    const struct transfer_listing *listing = call->asker;
    const struct gn_api_transfers *all = result;
    const size_t size = offsetof(struct gn_api_transfer, reused);
    void *items = err ? NULL : gn_alloc_zeroed(listing->alloc, all->len + 1U, size);
    if (!items) {
        gn_api_fail(listing->call, err ? err : GN_E_NO_MEMORY, detail);
        return;
    }
    for (size_t i = 0; i < all->len; i++)
        memcpy((uint8_t *)items + i * size, &all->items[i], size);
    gn_api_done(listing->call, &(struct gn_api_transfers){.items = items, .len = all->len});
    gn_alloc_free(listing->alloc, items);
}

void gn_api_transfers(void *node, struct gn_api_call *call)
{
    struct transfer_listing listing = {.alloc = ((struct gn_node *)node)->alloc, .call = call};
    /* The operation finishes its call before it returns. */
    gn_api_list_transfers(node, &(struct gn_api_call){.finish = shorten_transfers, .asker = &listing});
}

void gn_api_share(void *node, struct gn_api_call *call, const struct gn_api_share *req)
{
    gn_files_share(gn_api_files_of(node), call, &(struct gn_files_share){.path = req->path});
}

void gn_api_fetch(void *node, struct gn_api_call *call, const struct gn_api_fetch *req)
{
    const struct gn_api_fetch_request request = {.link = req->link, .path = req->path, .overwrite = req->overwrite};
    gn_files_api_fetch(gn_api_files_of(node), call, &request);
}

void gn_api_limit_set(void *node, struct gn_api_call *call, const struct gn_api_limit_set *req)
{
    const struct gn_api_limit_set_request request = {.name = req->name, .value = req->value};
    gn_api_limits_ops.limit_set(node, call, &request);
}

void gn_api_reach(void *node, struct gn_api_call *call, const struct gn_api_reach *req)
{
    const struct gn_api_reach_request request = {.peer = req->peer, .timeout_s = req->timeout_s};
    gn_api_connect_ops.reach(node, call, &request);
}

void gn_api_record_put(void *node, struct gn_api_call *call, const struct gn_api_record_put *req)
{
    const struct gn_api_record_put_request request = {.value = req->value,
                                                      .ttl_s = req->ttl_s,
                                                      .is_mutable = req->is_mutable,
                                                      .salt = req->salt,
                                                      .wait = req->wait,
                                                      .has_seq = req->has_seq,
                                                      .seq = req->seq};
    gn_api_put_record(node, call, &request);
}

void gn_api_space_join(void *node, struct gn_api_call *call, const struct gn_api_space_join *req)
{
    gn_api_join_unnamed(node, call, req->ticket);
}

void gn_api_space_new(void *node, struct gn_api_call *call, const struct gn_api_space_new *req)
{
    gn_spaces_make(((struct gn_node *)node)->spaces, call, req);
}

void gn_api_space_revoke(void *node, struct gn_api_call *call, const struct gn_api_space_revoke *req)
{
    gn_spaces_revoke(((struct gn_node *)node)->spaces, call, req);
}

void gn_api_kv_watch(void *node, struct gn_api_call *call, const struct gn_api_kv_watch *req)
{
    gn_spaces_watch(((struct gn_node *)node)->spaces, call, req);
}

void gn_api_kv_list(void *node, struct gn_api_call *call, const struct gn_api_kv_list *req)
{
    const struct gn_api_kv_list_request request = {
        .space = req->space, .prefix = req->prefix, .after = req->after, .limit = req->limit};
    gn_api_kv_list_keys(node, call, &request);
}

void gn_api_space_export(void *node, struct gn_api_call *call, const struct gn_api_space_export *req)
{
    const struct gn_api_space_export_request request = {.space = req->space, .right = req->right, .name = req->name};
    gn_api_export_ticket(node, call, &request);
}
