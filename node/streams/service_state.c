/* node/streams/service_state.c - encodes and decodes the access state of a command's service. */
#include "node/streams/service_state.h"

#include <sodium.h>
#include <string.h>

#define STATE_FORMAT 1U

void gn_service_state_print(char out[GN_SERVICE_STATE_TEXT_MAX], const struct gn_id *node,
                            const struct gn_service_spec *spec, const struct gn_service_ticket *ticket)
{
    uint8_t bytes[GN_SERVICE_STATE_BYTES_MAX];
    struct gn_writer w;
    gn_writer_init(&w, bytes, sizeof bytes);
    gn_writer_u8(&w, STATE_FORMAT);
    gn_writer_bytes(&w, node, sizeof *node);
    gn_writer_u8(&w, (uint8_t)spec->allow_len);
    gn_writer_bytes(&w, spec->allow, spec->allow_len * sizeof *spec->allow);
    if (ticket->expires > 0)
        gn_service_ticket_write(&w, ticket);
    gn_base64_encode(out, gn_slice_of(bytes, w.len));
    sodium_memzero(bytes, sizeof bytes);
}

static bool read_state(struct gn_service_ticket *ticket, struct gn_service_spec *spec, struct gn_id *node,
                       struct gn_slice bytes)
{
    struct gn_reader r;
    gn_reader_init(&r, bytes);
    const unsigned format = gn_reader_u8(&r);
    gn_reader_copy(&r, node, sizeof *node);
    const unsigned allow_len = gn_reader_u8(&r);
    if (format != STATE_FORMAT || allow_len > GN_SPEC_ALLOW_MAX)
        return false;
    spec->allow_len = allow_len;
    gn_reader_copy(&r, spec->allow, allow_len * sizeof *spec->allow);
    const bool has_ticket = gn_reader_left(&r) > 0;
    if (has_ticket && (!gn_service_ticket_read(ticket, &r) || strcmp(ticket->service, spec->name) != 0))
        return false;
    return !r.failed && gn_reader_left(&r) == 0;
}

enum gn_err gn_service_state_parse(struct gn_service_ticket *ticket, struct gn_service_spec *spec,
                                   const struct gn_id *node, struct gn_slice text)
{
    uint8_t bytes[GN_SERVICE_STATE_TEXT_MAX];
    struct gn_id issuer;
    size_t len = 0;
    *ticket = (struct gn_service_ticket){.expires = 0};
    const bool is_valid = text.len < sizeof bytes && gn_base64_decode(bytes, &len, text) == GN_OK &&
                          read_state(ticket, spec, &issuer, gn_slice_of(bytes, len));
    sodium_memzero(bytes, sizeof bytes);
    if (!is_valid)
        return GN_E_MALFORMED;
    return gn_id_eq(&issuer, node) ? GN_OK : GN_E_CHANGED;
}
