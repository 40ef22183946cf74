/* node/spaces/tickets.c - checks the keys of a ticket, and copies a replica's keys into a new ticket. */
#include "node/spaces/tickets.h"

#include <string.h>

#include "base/hash.h"
#include "base/os_random.h"
#include "node/names/names.h"
#include "node/spaces/members/members.h"
#include "node/spaces/rekey/rekey.h"
#include "node/spaces/write/author.h"
#include "overlay/sodium_crypto.h"

bool gn_tickets_is_valid(const struct gn_kv_ticket *t)
{
    struct gn_sodium_identity key;
    bool valid = t->seal != GN_KV_SEAL_CLOSED || (!t->is_owner && !t->can_write);
    if (gn_api_is_absent_space(&t->space)) /* Such a ticket would imitate the default space. */
        return false;
    if (t->is_owner) {
        gn_sodium_crypto_identity(&key, t->owner_seed);
        valid = valid && gn_id_eq(&key.id, &t->space);
    }
    if (t->can_write) {
        struct gn_kv_writers writers;
        struct gn_crypto crypto;
        gn_sodium_crypto_identity(&key, t->writer_seed);
        gn_sodium_crypto_init(&crypto, &key);
        gn_kv_writers_init(&writers, gn_alloc_default(), &t->space);
        valid = valid && gn_id_eq(&key.id, &t->grant.writer) && !gn_kv_writers_take(&writers, &t->grant, &crypto);
        gn_kv_writers_fini(&writers);
    }
    gn_sodium_crypto_wipe(&key);
    return valid;
}

/* Gives the ticket a grant for its writer seed. Returns GN_E_PERMISSION if that key was revoked. */
static enum gn_err grant_writer(struct gn_replica *replica, struct gn_kv_ticket *ticket, const char *name)
{
    struct gn_sodium_identity writer;
    const size_t name_len = strlen(name);
    if (name_len > GN_KV_GRANT_NAME_MAX)
        return GN_E_LIMIT;
    gn_sodium_crypto_identity(&writer, ticket->writer_seed);
    ticket->can_write = true;
    ticket->grant =
        (struct gn_kv_grant){.writer = writer.id, .seq = 1, .until = GN_KV_VERSION_MAX, .name_len = (uint8_t)name_len};
    memcpy(ticket->grant.name, name, name_len);
    gn_sodium_crypto_wipe(&writer);
    const struct gn_kv_grant *known = gn_kv_writers_find(gn_replica_writers(replica), &ticket->grant.writer);
    if (!known)
        return gn_replica_grant(replica, &ticket->grant);
    ticket->grant = *known;
    return known->until == GN_KV_VERSION_MAX ? GN_OK : GN_E_PERMISSION;
}

static enum gn_err add_writer(struct gn_replica *replica, struct gn_kv_ticket *ticket, const char *name)
{
    const enum gn_err err = gn_os_random_fill(ticket->writer_seed, sizeof ticket->writer_seed);
    return err ? err : grant_writer(replica, ticket, name);
}

enum gn_err gn_tickets_add_device(struct gn_replica *replica, struct gn_kv_ticket *ticket, const char *name,
                                  const struct gn_id *device)
{
    const struct gn_kv_ticket *ours = gn_replica_ticket(replica);
    uint8_t number[8];
    const struct gn_slice pieces[] = {gn_slice_str("ghostnet/1 device writer"),
                                      gn_slice_of(ours->read_key, sizeof ours->read_key),
                                      gn_slice_of(device->b, sizeof device->b), gn_slice_of(number, sizeof number)};
    if (!ours->is_owner)
        return GN_E_REFUSED;
    for (size_t revoked = 0; revoked < GN_KV_WRITERS_MAX; revoked++) {
        gn_store_u64(number, revoked);
        gn_hash_pieces(ticket->writer_seed, sizeof ticket->writer_seed, ours->owner_seed, sizeof ours->owner_seed,
                       pieces, GN_ARRAY_LEN(pieces));
        const enum gn_err err = grant_writer(replica, ticket, name);
        if (err != GN_E_PERMISSION)
            return err;
    }
    return GN_E_FULL;
}

static const char *why_not_export(const struct gn_kv_ticket *ours, enum gn_api_space_right right)
{
    if (right == GN_API_SPACE_KEEP)
        return ours->seal ? NULL : "only a sealed space can have storage-only replicas. See 'kv space new --sealed'";
    if (ours->seal == GN_KV_SEAL_CLOSED)
        return "this node cannot read the space, so it can export only a storage-only ticket (--storage-only)";
    return right == GN_API_SPACE_READ || ours->is_owner
               ? NULL
               : "only the owner of the space can grant write access. This node can export a read ticket";
}

enum gn_err gn_tickets_export(struct gn_api_call *call, const struct gn_host *host, struct gn_replica *replica,
                              const struct gn_api_space_export_request *req)
{
    struct gn_addr addrs[GN_HOST_ADDRS_MAX];
    char text[GN_KV_TICKET_MAX + 1U];
    const struct gn_kv_ticket *ours = gn_replica_ticket(replica);
    struct gn_kv_ticket ticket = {
        .space = ours->space, .has_large_values = ours->has_large_values, .epoch = ours->epoch};
    memcpy(ticket.read_key, ours->read_key, sizeof ticket.read_key);
    const char *why = why_not_export(ours, req->right);
    if (why) {
        gn_api_fail(call, GN_E_REFUSED, why);
        return GN_OK;
    }
    ticket.seal = req->right == GN_API_SPACE_KEEP ? GN_KV_SEAL_CLOSED : ours->seal;
    if (ticket.seal == GN_KV_SEAL_OPEN)
        memcpy(ticket.seal_key, ours->seal_key, sizeof ticket.seal_key);
    enum gn_err err = GN_OK;
    if (req->right == GN_API_SPACE_WRITE)
        err = add_writer(replica, &ticket, req->name);
    const bool is_beyond_limit = err == GN_E_FULL || err == GN_E_LIMIT;
    if (is_beyond_limit)
        gn_api_fail(call, err,
                    err == GN_E_FULL ? "the space has reached its limit of 256 writers, which includes revoked writers"
                                     : "the writer's name is too long: expected at most 32 bytes");
    if (err) {
        gn_kv_ticket_wipe(&ticket);
        return is_beyond_limit ? GN_OK : err;
    }
    if (req->right == GN_API_SPACE_OWN) {
        ticket.is_owner = true;
        memcpy(ticket.owner_seed, ours->owner_seed, sizeof ticket.owner_seed);
    }
    const size_t addrs_len = gn_host_addrs(host, addrs);
    for (size_t i = 0; i < addrs_len && ticket.peers_len < GN_KV_TICKET_PEERS_MAX; i++)
        ticket.peers[ticket.peers_len++] = (struct gn_contact){.id = *gn_host_id(host), .addr = addrs[i]};
    gn_replica_mark_shared(replica);
    gn_kv_ticket_print(text, &ticket);
    gn_api_done(call, &(struct gn_api_ticket){.text = text, .writer = ticket.grant.writer});
    gn_kv_ticket_wipe(&ticket);
    memset(text, 0, sizeof text);
    return GN_OK;
}

static size_t list_writers(struct gn_api_writer items[GN_KV_WRITERS_MAX], const struct gn_replica *replica,
                           const struct gn_rekeying *rekeying)
{
    const struct gn_kv_writers *writers = gn_replica_writers(replica);
    size_t len = 0;
    for (size_t i = 0; i < writers->len; i++) {
        const struct gn_kv_grant *g = &writers->items[i];
        /* Skip the replacement keys (heir keys) that re-sign a revoked writer's entries, because the revoked writer
         * itself is already listed. */
        if (g->until != GN_KV_UNTIL_HEIR && !gn_rekeying_is_unused_successor(rekeying, &g->writer))
            items[len++] = (struct gn_api_writer){.id = g->writer,
                                                  .name = gn_slice_of(g->name, g->name_len),
                                                  .revoked = g->until != GN_KV_VERSION_MAX ||
                                                             gn_kv_writers_is_retired(writers, &g->writer)};
    }
    return len;
}

void gn_tickets_list_writers(struct gn_api_call *call, const struct gn_replica *replica,
                             const struct gn_rekeying *rekeying)
{
    struct gn_api_writer items[GN_KV_WRITERS_MAX];
    gn_api_done(call, &(struct gn_api_writers){.items = items, .len = list_writers(items, replica, rekeying)});
}

/* A terminal shows eight characters of the id of a writer that has no name. */
static bool is_writer_called(const struct gn_api_writer *w, struct gn_slice name)
{
    char id[GN_ID_TEXT_LEN + 1U];
    gn_id_print(id, &w->id);
    return gn_slice_eq(w->name, name) || gn_slice_eq(gn_slice_of(id, 8U), name);
}

enum gn_err gn_tickets_find_writer(struct gn_id *out, struct gn_replica *replica, const struct gn_rekeying *rekeying,
                                   struct gn_slice name)
{
    struct gn_api_writer items[GN_KV_WRITERS_MAX];
    const struct gn_names *names = gn_replica_env(replica)->names;
    const size_t len = list_writers(items, replica, rekeying);
    struct gn_id peer, peers_key = {{0}};
    size_t matches = 0;
    if (names && gn_names_find_peer(names, &peer, name))
        peers_key = gn_rekeying_current_writer(rekeying, &peer);
    /* The name of a revoked writer can be reused, so such a writer counts only if no valid writer matches. */
    for (unsigned revoked = 0; revoked <= 1 && matches == 0; revoked++)
        for (const struct gn_api_writer *w = items; w < items + len; w++)
            if (w->revoked == (revoked == 1) && (is_writer_called(w, name) || gn_id_eq(&w->id, &peers_key))) {
                *out = w->id;
                matches++;
            }
    return matches == 0 ? GN_E_NOT_FOUND : matches > 1 ? GN_E_INVALID : GN_OK;
}

static struct gn_slice local_name_of_writer(struct gn_replica *replica, const struct gn_members *members,
                                            const struct gn_id *writer)
{
    const struct gn_names *names = gn_replica_env(replica)->names;
    const struct gn_member *holder = NULL;
    size_t holders = gn_id_eq(writer, gn_replica_writer(replica));
    for (size_t i = 0; i < gn_members_len(members); i++) {
        if (gn_id_eq(&gn_members_at(members, i)->writer, writer)) {
            holder = gn_members_at(members, i);
            holders++;
        }
    }
    return names && holder && holders == 1 ? gn_names_of(names, &holder->id) : gn_slice_of(NULL, 0);
}

struct gn_slice gn_tickets_writer_name(struct gn_replica *replica, const struct gn_members *members,
                                       const struct gn_id *writer)
{
    const struct gn_kv_writers *writers = gn_replica_writers(replica);
    const struct gn_kv_grant *grant = gn_kv_writers_find(writers, writer);
    if (grant && grant->name_len > 0)
        return gn_slice_of(grant->name, grant->name_len);
    const struct gn_slice local = local_name_of_writer(replica, members, writer);
    return local.len == 0 && gn_id_eq(writer, &writers->space) ? gn_slice_str("owner") : local;
}
