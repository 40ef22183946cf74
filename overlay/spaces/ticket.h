/* overlay/spaces/ticket.h - parses and prints tickets, which are invitations to a space.
 *
 *   ghostspace:<id>?read=...,epoch=N,seal=...,write=...,owner=...,name=NAME,peer=ID@HOST:PORT
 *
 * - `read` is the secret that all members share. A node needs it to find the members and to hold a replica.
 * - `large` replaces `read` in a space with large values, so that releases without such values refuse the ticket.
 * - `epoch` is present only after a rekey, and is the number of that rekey.
 * - `seal` is present only for a sealed space, and is the key that encrypts names and values. In a storage-only
 *   ticket it is empty.
 * - `write` holds the secret key of one writer and the owner's grant for that writer.
 * - `owner` is the secret key of the space itself.
 * - `name` is the issuer's local name for the space. It is only a suggestion, and no signature covers it.
 *
 * Anyone who has the text of a ticket has its permissions, so call gn_kv_ticket_wipe after use. The format is
 * specified in docs/protocol/spaces.md, "Tickets".
 */
#ifndef GN_OVERLAY_SPACES_TICKET_H
#define GN_OVERLAY_SPACES_TICKET_H

#include <stddef.h>
#include <stdint.h>

#include "base/contact.h"
#include "base/err.h"
#include "base/id.h"
#include "overlay/spaces/writers.h"

#define GN_KV_TICKET_MAX 2048U /* Maximum length of a ticket in characters, excluding the NUL. */
#define GN_KV_TICKET_TOO_LONG "the ticket is too long: expected at most 2048 characters"
#define GN_KV_TICKET_PEERS_MAX 4U
#define GN_KV_TICKET_NAME_MAX 32U

enum gn_kv_seal {
    GN_KV_SEAL_NONE,   /* Names and values are not encrypted. */
    GN_KV_SEAL_CLOSED, /* Names and values are encrypted, and the ticket lacks the key (storage only). */
    GN_KV_SEAL_OPEN,   /* Names and values are encrypted with `seal_key`. */
};

struct gn_kv_ticket {
    struct gn_id space;
    uint8_t read_key[32];
    bool has_large_values;
    uint32_t epoch; /* The number of the rekey that `read_key` follows from, or 0. */
    enum gn_kv_seal seal;
    uint8_t seal_key[32];
    bool can_write;
    uint8_t writer_seed[32];
    /* The write permission, signed by the space's owner, for the key pair that is derived from `writer_seed`. */
    struct gn_kv_grant grant;
    bool is_owner;
    uint8_t owner_seed[32];
    struct gn_contact peers[GN_KV_TICKET_PEERS_MAX];
    size_t peers_len;
    char name[GN_KV_TICKET_NAME_MAX + 1U]; /* Letters, digits, '.', '_' and '-', or an empty string. */
};

/* Parses a ticket without verifying signatures, and skips a name or peer address that cannot be parsed. Returns
 * GN_E_INVALID if the text is not a complete ticket, or GN_E_LIMIT if the text is too long. */
GN_MUST_CHECK enum gn_err gn_kv_ticket_parse(struct gn_kv_ticket *out, const char *text, size_t len);
/* Writes the ticket to `out` as NUL-terminated text. */
void gn_kv_ticket_print(char out[GN_KV_TICKET_MAX + 1U], const struct gn_kv_ticket *t);
void gn_kv_ticket_wipe(struct gn_kv_ticket *t);

#endif
