/* overlay/gossip/signature.c - hashes, signs and verifies the frames that carry messages. */
#include "overlay/gossip/signature.h"

#include <string.h>

#include "base/check.h"

#define LABEL "ghostnet/1 g" /* The same key also signs records, so the signed text starts with this label. */
#define BATCH_LABEL "ghostnet/1 batch"
#define LABEL_BYTES (sizeof LABEL - 1U)
#define TEXT_BYTES (LABEL_BYTES + GN_ID_BYTES)

/* Fills `id`, and returns the text that is signed. */
static struct gn_slice hash_frame(const struct gn_crypto *crypto, uint8_t text[TEXT_BYTES], struct gn_id *id,
                                  const struct gn_id *target, const struct gn_gossip_frame *f)
{
    uint8_t head[12];
    gn_store_u32(head, f->session);
    gn_store_u32(head + 4, f->number);
    gn_store_u32(head + 8, f->at);
    const struct gn_slice pieces[] = {gn_slice_str(f->type == GN_GOSSIP_BATCH ? BATCH_LABEL : LABEL),
                                      gn_slice_of(target->b, GN_ID_BYTES), gn_slice_of(f->publisher.b, GN_ID_BYTES),
                                      gn_slice_of(head, sizeof head), f->data};
    crypto->hash(crypto->ctx, id, nullptr, pieces, GN_ARRAY_LEN(pieces));
    memcpy(text, LABEL, LABEL_BYTES);
    memcpy(text + LABEL_BYTES, id->b, GN_ID_BYTES);
    return gn_slice_of(text, TEXT_BYTES);
}

void gn_gossip_signature_sign(const struct gn_crypto *crypto, uint8_t sig[64], struct gn_id *id,
                              const struct gn_id *target, const struct gn_gossip_frame *f)
{
    uint8_t text[TEXT_BYTES];
    crypto->sign(crypto->ctx, sig, hash_frame(crypto, text, id, target, f));
}

bool gn_gossip_signature_verify(const struct gn_crypto *crypto, struct gn_id *id, const struct gn_id *target,
                                const struct gn_gossip_frame *f)
{
    uint8_t text[TEXT_BYTES];
    return crypto->verify(crypto->ctx, f->sig.data, hash_frame(crypto, text, id, target, f), &f->publisher);
}
