/* overlay/spaces/ticket.h - an invitation to a space:
 * ghostspace:<id>?read=...,seal=...,write=...,owner=...,peer=ID@HOST:PORT
 *
 * Life: plain values; gn_kv_ticket_wipe when done. Threads: any. Purity: pure. Format: docs/reference/protocol.md,
 * "Spaces".
 *
 * `read` is a secret that members know: it lets one find the others and hold a replica. `seal` is there for a sealed
 * space: the key of names and values, or nothing for a member that is to keep them without reading. `write` holds the
 * secret key of one writer and the owner's grant for it; `owner` the secret key of the space itself. Whoever has the
 * text has what is in it.
 */
#ifndef GN_OVERLAY_SPACES_TICKET_H
#define GN_OVERLAY_SPACES_TICKET_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/contact.h"
#include "base/err.h"
#include "base/id.h"
#include "overlay/spaces/writers.h"

#define GN_KV_TICKET_MAX 2048U /* characters, without the NUL */
#define GN_KV_TICKET_PEERS_MAX 4U

enum gn_kv_seal {
    GN_KV_SEAL_NONE,   /* names and values are in the entries as they are */
    GN_KV_SEAL_CLOSED, /* they are sealed, and the key is not ours: we keep them for others */
    GN_KV_SEAL_OPEN,   /* they are sealed with `seal_key` */
};

struct gn_kv_ticket {
    struct gn_id space;
    uint8_t read_key[32];
    enum gn_kv_seal seal;
    uint8_t seal_key[32];
    bool can_write;
    uint8_t writer_seed[32];
    struct gn_kv_grant grant; /* of this writer */
    bool is_owner;
    uint8_t owner_seed[32];
    struct gn_contact peers[GN_KV_TICKET_PEERS_MAX];
    size_t peers_len;
};

/* INVALID: no ticket, or cut. LIMIT: too long. Signatures are not checked. Peers that cannot be read are skipped. */
GN_MUST_CHECK enum gn_err gn_kv_ticket_parse(struct gn_kv_ticket *out, const char *text, size_t len);
/* Fills out, NUL-terminated. */
void gn_kv_ticket_print(char out[GN_KV_TICKET_MAX + 1U], const struct gn_kv_ticket *t);
void gn_kv_ticket_wipe(struct gn_kv_ticket *t);

#endif
