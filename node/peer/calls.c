/* node/peer/calls.c - library functions that join the network, report the embedded node's state, and put and get DHT
 * values. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/api/api.h"
#include "node/peer/entry.h"
#include "node/peer/op.h"

static_assert(GN_PEER_KEY_MAX == GN_ID_TEXT_LEN + 1U, "a key buffer must hold the text of an id");
static_assert(GN_PEER_ADDRESS_MAX >= GN_CONTACT_TEXT_MAX, "an address buffer must hold the text of a contact");

/* ---- The network ---- */

static void begin_join(struct gn_peer_op *op)
{
    const struct gn_api_connect request = {.address = op->args.subject, .timeout_s = op->peer->join_timeout_s};
    gn_api_peer_connect(op->peer->node, &op->call, &request);
}

static const struct gn_peer_op_type join_op = {.failure = "cannot join through", .begin = begin_join};

enum gn_err gn_peer_join(struct gn_peer *peer, char why[GN_PEER_WHY_MAX], const char *address)
{
    return gn_peer_op_run(peer, why, NULL, &join_op, &(struct gn_peer_args){.subject = address});
}

enum gn_err gn_peer_start_join(struct gn_peer *peer, char why[GN_PEER_WHY_MAX], struct gn_peer_op **op,
                               const char *address)
{
    return gn_peer_op_start(peer, why, op, &join_op, &(struct gn_peer_args){.subject = address});
}

static void begin_address(struct gn_peer_op *op)
{
    const struct gn_host *host = op->peer->node->host;
    struct gn_addr addrs[GN_HOST_ADDRS_MAX];
    if (gn_host_addrs(host, addrs) == 0)
        (void)gn_host_listen(host, addrs);
    gn_contact_print(op->args.pointer, &(struct gn_contact){.id = *gn_host_id(host), .addr = addrs[0]});
    gn_api_done(&op->call, NULL);
}

enum gn_err gn_peer_address(struct gn_peer *peer, char why[GN_PEER_WHY_MAX], char address[GN_PEER_ADDRESS_MAX])
{
    static const struct gn_peer_op_type type = {.failure = "cannot get this node's address", .begin = begin_address};
    return gn_peer_op_run(peer, why, NULL, &type, &(struct gn_peer_args){.pointer = address});
}

static void begin_status(struct gn_peer_op *op)
{
    gn_api_node_info(op->peer->node, &op->call);
}

static void *copy_status(struct gn_peer_op *op, const void *result)
{
    const struct gn_api_node *n = result;
    struct gn_peer_status *s = malloc(sizeof *s);
    (void)op;
    if (!s)
        return NULL;
    *s = (struct gn_peer_status){.ready = n->ready,
                                 .peers = n->peers,
                                 .connections = n->connections,
                                 .network_size = n->network_size,
                                 .records = n->records,
                                 .files = n->files,
                                 .bytes_in = n->bytes_in,
                                 .bytes_out = n->bytes_out,
                                 .messages_evicted = n->messages_evicted};
    gn_id_print(s->id, &n->id);
    (void)snprintf(s->reachability, sizeof s->reachability, "%s", n->reachability);
    return s;
}

enum gn_err gn_peer_get_status(struct gn_peer *peer, char why[GN_PEER_WHY_MAX], struct gn_peer_status **status)
{
    static const struct gn_peer_op_type type = {
        .failure = "cannot get this node's status", .begin = begin_status, .copy_result = copy_status};
    void *result = NULL;
    const enum gn_err err = gn_peer_op_run(peer, why, &result, &type, &(struct gn_peer_args){0});
    *status = result;
    return err;
}

/* ---- Values ---- */

static void begin_put(struct gn_peer_op *op)
{
    gn_api_put_record(op->peer->node, &op->call, &(struct gn_api_record_put_request){.value = op->args.data});
}

static void *copy_stored_key(struct gn_peer_op *op, const void *result)
{
    char key[GN_PEER_KEY_MAX];
    (void)op;
    gn_id_print(key, &((const struct gn_api_stored *)result)->key);
    return strdup(key);
}

static const struct gn_peer_op_type put_op = {.failure = "cannot put the value",
                                              .begin = begin_put,
                                              .copy_result = copy_stored_key,
                                              .result_kind = GN_PEER_RESULT_TEXT};

enum gn_err gn_peer_put(struct gn_peer *peer, char why[GN_PEER_WHY_MAX], char key[GN_PEER_KEY_MAX], const void *value,
                        size_t len)
{
    const struct gn_peer_args args = {.data = gn_slice_of(value, len)};
    return gn_peer_op_run_text(peer, why, key, GN_PEER_KEY_MAX, &put_op, &args);
}

enum gn_err gn_peer_start_put(struct gn_peer *peer, char why[GN_PEER_WHY_MAX], struct gn_peer_op **op,
                              const void *value, size_t len)
{
    return gn_peer_op_start(peer, why, op, &put_op, &(struct gn_peer_args){.data = gn_slice_of(value, len)});
}

static void begin_get(struct gn_peer_op *op)
{
    struct gn_id id;
    if (gn_id_parse(&id, op->args.subject, strlen(op->args.subject)))
        gn_api_fail(&op->call, GN_E_INVALID, "invalid key: expected 52 letters and digits");
    else
        gn_api_record_get(op->peer->node, &op->call, &id);
}

static void *copy_record(struct gn_peer_op *op, const void *result)
{
    const struct gn_api_record *r = result;
    return gn_peer_entry_new(&(struct gn_peer_entry){.expires = r->expires}, gn_slice_str(op->args.subject), &r->value);
}

static const struct gn_peer_op_type get_op = {
    .failure = "cannot get", .begin = begin_get, .copy_result = copy_record, .result_kind = GN_PEER_RESULT_ENTRY};

enum gn_err gn_peer_get(struct gn_peer *peer, char why[GN_PEER_WHY_MAX], char **value, size_t *len, const char *key)
{
    void *result = NULL;
    const enum gn_err err = gn_peer_op_run(peer, why, &result, &get_op, &(struct gn_peer_args){.subject = key});
    const struct gn_peer_entry *entry = result;
    *len = entry ? entry->len : 0;
    /* Move the value to the start of the allocation, because the caller passes `*value` to free(). */
    *value = entry ? memmove(result, entry->value, *len + 1U) : NULL;
    return err;
}

enum gn_err gn_peer_start_get(struct gn_peer *peer, char why[GN_PEER_WHY_MAX], struct gn_peer_op **op, const char *key)
{
    return gn_peer_op_start(peer, why, op, &get_op, &(struct gn_peer_args){.subject = key});
}
