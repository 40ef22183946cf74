/* node/access/redeem.c - proves the secret of an invitation to its issuer, and receives the ticket. */
#include "node/access/redeem.h"

#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/access/messages.h"
#include "node/spaces/replica/store.h"
#include "node/spaces/spaces.h"
#include "transport/link/link_request.h"

struct redemption {
    struct gn_wait wait;
    struct gn_node *node;
    struct gn_api_join join;
    struct gn_id issuer, space;
    char invitation[GN_INVITATION_TEXT_MAX];
    struct gn_link_request *request;
    const char **texts; /* The copies of join.texts, followed by their bytes. */
};

static void release_redemption(struct gn_wait *w)
{
    struct redemption *r = GN_CONTAINER_OF(w, struct redemption, wait);
    gn_link_request_cancel(r->request);
    sodium_memzero(r->invitation, sizeof r->invitation);
    free(r->texts);
}

static void fail_redemption(struct redemption *r, enum gn_err err, const char *reason)
{
    char why[GN_API_DETAIL_MAX], issuer[GN_NAMES_LABEL_MAX];
    (void)gn_names_label(r->node->names, issuer, &r->issuer, "");
    (void)snprintf(why, sizeof why, "cannot %s of node %s: %s",
                   r->join.is_offer ? "accept the offer" : "use the invitation", issuer, reason);
    gn_api_fail(gn_wait_end(&r->wait), err, why);
}

/* An offer of the invitation can never be accepted either. If its deletion fails, the offer merely stays listed. */
static void fail_permanently(struct redemption *r, const char *reason)
{
    (void)!gn_offers_delete(&r->node->offers, r->invitation);
    fail_redemption(r, GN_E_REFUSED, reason);
}

static void join_with(struct redemption *r, struct gn_kv_ticket *ticket)
{
    char printed[GN_KV_TICKET_MAX + 1U], text[sizeof printed + 16U];
    gn_kv_ticket_print(printed, ticket);
    (void)snprintf(text, sizeof text, "%.12s%s", r->join.scheme, printed + strlen(GN_INVITATION_SPACE_SCHEME));
    struct gn_node *n = r->node;
    const struct gn_api_join join = r->join;
    const char **texts = r->texts;
    r->texts = NULL; /* The join uses the texts after the wait has ended. */
    join.run(n, gn_wait_end(&r->wait), text, texts, join.len);
    gn_kv_ticket_wipe(ticket);
    sodium_memzero(printed, sizeof printed);
    sodium_memzero(text, sizeof text);
    free(texts);
}

static void on_issuer_reply(void *user, enum gn_err err, struct gn_slice reply, struct gn_link_stream *stream)
{
    struct redemption *r = user;
    enum gn_invitation_status status = GN_INVITATION_FAILED;
    struct gn_kv_ticket ticket;
    (void)stream;
    if (err == GN_E_REFUSED || err == GN_E_UNSUPPORTED)
        fail_redemption(r, GN_E_REFUSED,
                        "that node has refused the request. It may be busy, or run an earlier release");
    else if (err == GN_E_TIMEOUT)
        fail_redemption(r, err, "that node has not responded in time");
    else if (err)
        fail_redemption(r, GN_E_UNREACHABLE,
                        "that node cannot be reached. It must be running, and in the same network as this node");
    else if (gn_invitation_read_response(&status, &ticket, &r->space, reply))
        fail_redemption(r, GN_E_MALFORMED, "that node has sent an invalid response");
    else if (status == GN_INVITATION_UNKNOWN)
        fail_permanently(r, r->join.is_offer
                                ? "it has expired or was revoked. Offer the folder again"
                                : "it has expired, or was revoked or ended by a rekey. Ask for a new invitation");
    else if (status == GN_INVITATION_USED)
        fail_permanently(r, "it has been used up by another device. Ask for a new invitation");
    else if (status == GN_INVITATION_REMOVED)
        fail_permanently(
            r,
            "this node's id was removed there. Ask to be readmitted, or use 'restore --new-identity' on a new machine");
    else if (status == GN_INVITATION_FAILED)
        fail_redemption(r, GN_E_REFUSED, "that node cannot admit this node. Its log names the cause");
    else if (r->join.must_be_reader && (ticket.can_write || ticket.is_owner))
        fail_redemption(r, GN_E_REFUSED, "the offer was read-only, but its ticket would send this node's files");
    else
        join_with(r, &ticket);
}

static void interrupt_redemption(struct gn_wait *w, enum gn_err reason)
{
    fail_redemption(GN_CONTAINER_OF(w, struct redemption, wait), reason,
                    reason == GN_E_CLOSED ? "this node is stopping" : "the request was cancelled");
}

/* Returns NULL if there is no memory. */
static const char **copy_join_texts(const struct gn_api_join *join)
{
    size_t size = (join->len + 1U) * sizeof(const char *); /* A request for no bytes could return NULL. */
    for (size_t i = 0; i < join->len; i++)
        size += strlen(join->texts[i]) + 1U;
    const char **texts = calloc(1, size);
    if (!texts)
        return NULL;
    char *next = (char *)&texts[join->len];
    for (size_t i = 0; i < join->len; i++) {
        const size_t len = strlen(join->texts[i]) + 1U;
        texts[i] = memcpy(next, join->texts[i], len);
        next += len;
    }
    return texts;
}

/* Fails the call and returns NULL after an error. */
static struct redemption *new_redemption(struct gn_node *n, struct gn_api_call *call, const struct gn_api_join *join)
{
    static const struct gn_wait_kind kind = {
        .size = sizeof(struct redemption), .release = release_redemption, .interrupt = interrupt_redemption};
    struct redemption *r = gn_wait_new(&n->waits, call, &kind, GN_TIME_NEVER);
    if (!r)
        return NULL;
    r->node = n;
    r->join = *join;
    r->texts = copy_join_texts(join);
    if (!r->texts) {
        gn_api_fail(gn_wait_end(&r->wait), GN_E_NO_MEMORY, NULL);
        return NULL;
    }
    return r;
}

/* The request is idempotent, because the issuer gives the same ticket to a device that it has already admitted. */
static void send_proof(struct redemption *r, const struct gn_service_remote *issuer)
{
    struct gn_service_request request = {.has_proof = false};
    uint8_t bytes[GN_SERVICE_REQUEST_MAX];
    for (size_t i = 0; i < issuer->hints_len; i++)
        gn_links_hint(gn_host_links(r->node->host), &(struct gn_contact){.id = issuer->peer, .addr = issuer->hints[i]});
    memcpy(request.name, issuer->name, sizeof request.name);
    gn_link_service_prove(&request, issuer->key, gn_host_id(r->node->host), &issuer->peer);
    const struct gn_link_request_config config = {.kind = GN_LINK_INVITATION,
                                                  .peer.id = issuer->peer,
                                                  .message =
                                                      gn_slice_of(bytes, gn_link_service_encode(bytes, &request)),
                                                  .reply_max = GN_INVITATION_RESPONSE_MAX,
                                                  .done = on_issuer_reply,
                                                  .user = r};
    const enum gn_err err = gn_link_request_start(&r->request, gn_host_links(r->node->host), &config);
    sodium_memzero(bytes, sizeof bytes);
    if (err)
        fail_redemption(r, err, gn_err_text(err));
}

static bool has_room_for(struct gn_spaces *spaces, const struct gn_id *space)
{
    struct gn_slice settings;
    struct gn_id folder;
    size_t len = 0, folders = 0;
    free(gn_spaces_replicas(spaces, &len));
    while (gn_spaces_reserved_at(spaces, &folder, &settings, folders))
        folders++;
    const struct gn_id default_space = gn_spaces_default(spaces);
    const size_t uncounted = gn_api_is_absent_space(&default_space) ? 0 : 1U;
    return len + folders - uncounted < GN_SPACES_MAX || gn_spaces_has(spaces, space);
}

bool gn_api_redeem(struct gn_node *n, struct gn_api_call *call, const char *text, const struct gn_api_join *join)
{
    struct gn_service_remote issuer;
    struct gn_id space;
    struct redemption *r = NULL;
    const enum gn_err err = text ? gn_invitation_parse(&issuer, &space, join->scheme, text) : GN_E_NOT_FOUND;
    if (err == GN_E_NOT_FOUND)
        return false;
    if (err)
        gn_api_fail(call, err, "invalid invitation: it is incomplete, mistyped or from a newer version. Copy it again");
    else if (gn_id_eq(&issuer.peer, gn_host_id(n->host)))
        gn_api_fail(call, GN_E_INVALID, "this node has issued the invitation. Use it on another node");
    else if (n->closing)
        gn_api_fail(call, GN_E_CLOSED, "the node is stopping");
    else if (!has_room_for(n->spaces, &space))
        gn_api_fail(call, GN_E_LIMIT, "this node is already in 64 spaces, which is the limit. Leave a space first");
    else if (!join->check || join->check(n, call, &space, join->texts, join->len))
        r = new_redemption(n, call, join);
    if (r) {
        r->issuer = issuer.peer;
        r->space = space;
        (void)snprintf(r->invitation, sizeof r->invitation, "%s", text);
        send_proof(r, &issuer);
    }
    sodium_memzero(&issuer, sizeof issuer);
    return true;
}
