/* node/spaces/reader.c - decrypts one key of a sealed space with a ticket, without a replica. */
#include "node/spaces/reader.h"

#include <stdlib.h>

#include "node/spaces/replica/cipher.h"
#include "overlay/spaces/ticket.h"

struct gn_space_reader {
    struct gn_cipher cipher;
    struct gn_slice name; /* The encrypted name, which points into `bytes`. */
    size_t salt_len;
    uint8_t salt[GN_RECORD_SALT_MAX];
    uint8_t bytes[GN_KV_ENTRY_KEY_MAX];
    uint8_t value[GN_RECORD_VALUE_MAX];
};

static enum gn_err open_ticket(struct gn_space_reader **out, const char **why, const struct gn_kv_ticket *ticket,
                               struct gn_slice key)
{
    struct gn_space_reader *r = NULL;
    if (ticket->seal == GN_KV_SEAL_NONE)
        return GN_OK;
    *why = "this is a storage-only ticket, which cannot read the space";
    if (ticket->seal == GN_KV_SEAL_CLOSED)
        return GN_E_INVALID;
    r = calloc(1, sizeof *r);
    if (!r)
        return GN_E_NO_MEMORY;
    gn_cipher_init(&r->cipher, &ticket->space, ticket->seal_key);
    *why = "invalid key length: a sealed space expects 1 to 223 bytes";
    if (gn_cipher_hide_name(&r->cipher, r->bytes, &r->name, key)) {
        gn_space_reader_free(r);
        return GN_E_INVALID;
    }
    r->salt_len = gn_cipher_salt(r->salt, r->name, true);
    *out = r;
    return GN_OK;
}

enum gn_err gn_space_reader_new(struct gn_space_reader **out, const char **why, struct gn_slice text,
                                const struct gn_id *space, struct gn_slice key)
{
    struct gn_kv_ticket ticket;
    *out = NULL;
    *why = "the ticket is invalid or belongs to a different space";
    enum gn_err err = gn_kv_ticket_parse(&ticket, (const char *)text.data, text.len);
    if (err || !gn_id_eq(&ticket.space, space))
        err = GN_E_INVALID;
    if (!err)
        err = open_ticket(out, why, &ticket, key);
    gn_kv_ticket_wipe(&ticket);
    return err;
}

void gn_space_reader_free(struct gn_space_reader *r)
{
    if (r)
        gn_cipher_wipe(&r->cipher);
    free(r);
}

struct gn_slice gn_space_reader_salt(const struct gn_space_reader *r)
{
    return gn_slice_of(r->salt, r->salt_len);
}

enum gn_err gn_space_reader_open(struct gn_space_reader *r, struct gn_slice *value, struct gn_slice sealed)
{
    if (sealed.len > sizeof r->value)
        return GN_E_AUTH;
    return gn_cipher_show_value(&r->cipher, r->value, value, r->name, sealed);
}
