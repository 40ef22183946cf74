/* node/api/kv_batch.c - dispatches batch writes and paged reads of keys to the replicated space that the request
 * names. */
#include "node/api/api.h"
#include "node/api/first_sync.h"

static void write_batch_now(void *node, struct gn_api_call *call, const struct gn_api_kv_batch_request *req)
{
    gn_spaces_apply_batch(((struct gn_node *)node)->spaces, call, req);
}

static void kv_batch(void *node, struct gn_api_call *call, const struct gn_api_kv_batch_request *req)
{
    struct gn_node *n = node;
    if (req->is_direct) {
        write_batch_now(n, call, req);
        return;
    }
    GN_CHECK(!req->expiries && !req->is_immediate && !req->depends_on_pending);
    if (gn_id_is_zero(&req->space) || gn_id_eq(&req->space, gn_host_id(n->host)))
        gn_api_fail(call, GN_E_INVALID,
                    "a batch needs a replicated space, because this node's own keys are separate DHT records. Create a "
                    "space with 'kv space new'");
    else if (!gn_api_delay_batch(n, call, req, write_batch_now))
        write_batch_now(n, call, req);
}

static void read_page(void *node, struct gn_api_call *call, const struct gn_api_kv_list_request *req)
{
    gn_spaces_list_values(((struct gn_node *)node)->spaces, call, req);
}

static void kv_page(void *node, struct gn_api_call *call, const struct gn_api_kv_list_request *req)
{
    if (!gn_api_delay_list(node, call, req, read_page))
        read_page(node, call, req);
}

const struct gn_api_ops gn_api_kv_batch_ops = {.kv_batch = kv_batch, .kv_page = kv_page};
