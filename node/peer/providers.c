/* node/peer/providers.c - provides names, and finds their providers. */
#include "rpc/api/providers.h"

#include <stdio.h>

#include "node/peer/entry.h"
#include "node/peer/op.h"

extern const struct gn_api_ops gn_api_providers_ops;

static void begin_provide(struct gn_peer_op *op)
{
    const struct gn_slice name = gn_slice_str(op->args.subject);
    gn_api_providers_ops.provide(op->peer->node, &op->call, &name);
}

static void on_name_provided(struct gn_peer_op *op, const void *part)
{
    gn_peer_op_set_progress(op, ((const struct gn_api_provided *)part)->replicas, 0);
    gn_peer_op_establish(op);
}

enum gn_err gn_peer_provide(struct gn_peer *peer, char why[GN_PEER_WHY_MAX], struct gn_peer_op **announcement,
                            const char *name)
{
    static const struct gn_peer_op_type type = {
        .failure = "cannot provide", .begin = begin_provide, .part = on_name_provided};
    return gn_peer_op_open(peer, why, announcement, &type, &(struct gn_peer_args){.subject = name});
}

static void begin_find_providers(struct gn_peer_op *op)
{
    const struct gn_slice name = gn_slice_str(op->args.subject);
    gn_api_providers_ops.providers(op->peer->node, &op->call, &name);
}

static void *copy_providers(struct gn_peer_op *op, const void *result)
{
    const struct gn_api_providers *found = result;
    struct gn_peer_provider **list = calloc(found->len + 1U, sizeof(void *) + sizeof **list);
    (void)op;
    for (size_t i = 0; list && i < found->len; i++) {
        list[i] = (struct gn_peer_provider *)(list + found->len + 1U) + i;
        gn_id_print(list[i]->id, &found->items[i].id);
        (void)snprintf(list[i]->contact, sizeof list[i]->contact, "%s", found->items[i].contact);
    }
    return list;
}

enum gn_err gn_peer_providers(struct gn_peer *peer, char why[GN_PEER_WHY_MAX], struct gn_peer_provider ***providers,
                              const char *name)
{
    static const struct gn_peer_op_type type = {
        .failure = "cannot find the providers of", .begin = begin_find_providers, .copy_result = copy_providers};
    void *result = NULL;
    const enum gn_err err = gn_peer_op_run(peer, why, &result, &type, &(struct gn_peer_args){.subject = name});
    *providers = result;
    return err;
}

static void queue_provider(struct gn_peer_op *op, const void *part)
{
    const struct gn_api_provider *provider = part;
    const struct gn_slice contact = gn_slice_str(provider->contact);
    const struct gn_peer_entry fields = {.expires = provider->expires};
    const enum gn_err err =
        gn_peer_op_push_change(op, gn_peer_entry_new(&fields, gn_slice_of(contact.data, GN_ID_TEXT_LEN), &contact));
    if (err)
        gn_peer_op_set_error(op, err, NULL);
}

enum gn_err gn_peer_start_providers(struct gn_peer *peer, char why[GN_PEER_WHY_MAX], struct gn_peer_op **op,
                                    const char *name)
{
    static const struct gn_peer_op_type type = {.failure = "cannot find further providers of",
                                                .ended = "the lookup is complete",
                                                .begin = begin_find_providers,
                                                .part = queue_provider};
    return gn_peer_op_start(peer, why, op, &type, &(struct gn_peer_args){.subject = name});
}
