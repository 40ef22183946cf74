/* overlay/spaces/purge_dates.c - encodes and signs the dates of a purge. */
#include "overlay/spaces/purge_dates.h"

#define PURGE_MESSAGE (12U + GN_ID_BYTES + 8U)

void gn_kv_purge_write(struct gn_writer *out, const struct gn_kv_purge *dates)
{
    gn_writer_u64(out, dates->proposed);
    gn_writer_u64(out, dates->confirmed);
    gn_writer_u64(out, dates->purged);
    gn_writer_bytes(out, dates->signer.b, GN_ID_BYTES);
    gn_writer_bytes(out, dates->sig, sizeof dates->sig);
    gn_writer_u64(out, dates->complete);
}

void gn_kv_purge_read(struct gn_kv_purge *out, struct gn_reader *in)
{
    out->proposed = gn_reader_u64(in);
    out->confirmed = gn_reader_u64(in);
    out->purged = gn_reader_u64(in);
    gn_reader_copy(in, out->signer.b, GN_ID_BYTES);
    gn_reader_copy(in, out->sig, sizeof out->sig);
    out->complete = gn_reader_u64(in);
}

static struct gn_slice encode_purge_message(uint8_t out[PURGE_MESSAGE], const struct gn_id *space, uint64_t purged)
{
    struct gn_writer w;
    gn_writer_init(&w, out, PURGE_MESSAGE);
    gn_writer_bytes(&w, "ghostnet/1 D", 12);
    gn_writer_bytes(&w, space->b, GN_ID_BYTES);
    gn_writer_u64(&w, purged);
    return gn_slice_of(out, w.len);
}

void gn_kv_purge_sign(struct gn_kv_purge *dates, const struct gn_id *space, const struct gn_crypto *crypto)
{
    uint8_t message[PURGE_MESSAGE];
    crypto->sign(crypto->ctx, dates->sig, encode_purge_message(message, space, dates->purged));
}

bool gn_kv_purge_verify(const struct gn_kv_purge *dates, const struct gn_id *space, const struct gn_crypto *crypto)
{
    uint8_t message[PURGE_MESSAGE];
    return crypto->verify(crypto->ctx, dates->sig, encode_purge_message(message, space, dates->purged), &dates->signer);
}
