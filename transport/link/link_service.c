/* transport/link/link_service.c - encodes and decodes service requests and frames, and computes the MAC that proves
 * possession of an access ticket. */
#include "transport/link/link_service.h"

#include <sodium.h>
#include <string.h>

#include "base/check.h"

#define VERSION 1U
#define FLAG_PROOF 1U
#define FLAG_FRAMED 2U
/* Size of a request's header, which has one byte each for the version, the flags and the length of the service name. */
#define FIXED_BYTES 3U

bool gn_link_service_is_name(struct gn_slice name)
{
    for (size_t i = 0; i < name.len; i++) {
        const uint8_t c = name.data[i];
        const bool alnum = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');
        if (!alnum && (i == 0 || (c != '.' && c != '_' && c != '-')))
            return false;
    }
    return name.len >= 1 && name.len <= GN_SERVICE_NAME_MAX;
}

size_t gn_link_service_encode(uint8_t out[GN_SERVICE_REQUEST_MAX], const struct gn_service_request *request)
{
    const struct gn_slice name = gn_slice_str(request->name);
    GN_CHECK(gn_link_service_is_name(name));
    out[0] = VERSION;
    out[1] = (uint8_t)((request->has_proof ? FLAG_PROOF : 0) | (request->framed ? FLAG_FRAMED : 0));
    out[2] = (uint8_t)name.len;
    memcpy(out + FIXED_BYTES, name.data, name.len);
    const size_t proof_len = request->has_proof ? GN_SERVICE_PROOF_BYTES : 0;
    const size_t nonce_len = request->framed ? GN_SERVICE_NONCE_BYTES : 0;
    memcpy(out + FIXED_BYTES + name.len, request->proof, proof_len);
    memcpy(out + FIXED_BYTES + name.len + proof_len, request->nonce, nonce_len);
    return FIXED_BYTES + name.len + proof_len + nonce_len;
}

enum gn_err gn_link_service_decode(struct gn_service_request *out, size_t *len, struct gn_slice data)
{
    *out = (struct gn_service_request){.has_proof = false};
    *len = 0;
    if (data.len < FIXED_BYTES)
        return GN_E_AGAIN;
    if (data.data[0] != VERSION || (data.data[1] & ~(FLAG_PROOF | FLAG_FRAMED)) != 0)
        return GN_E_VERSION;
    const struct gn_slice name = gn_slice_of(data.data + FIXED_BYTES, data.data[2]);
    const size_t proof_len = data.data[1] & FLAG_PROOF ? GN_SERVICE_PROOF_BYTES : 0;
    const size_t nonce_len = data.data[1] & FLAG_FRAMED ? GN_SERVICE_NONCE_BYTES : 0;
    if (name.len > GN_SERVICE_NAME_MAX)
        return GN_E_MALFORMED;
    if (data.len < FIXED_BYTES + name.len + proof_len + nonce_len)
        return GN_E_AGAIN;
    if (!gn_link_service_is_name(name))
        return GN_E_MALFORMED;
    memcpy(out->name, name.data, name.len);
    memcpy(out->proof, name.data + name.len, proof_len);
    memcpy(out->nonce, name.data + name.len + proof_len, nonce_len);
    out->has_proof = proof_len > 0;
    out->framed = nonce_len > 0;
    *len = FIXED_BYTES + name.len + proof_len + nonce_len;
    return GN_OK;
}

enum gn_err gn_link_service_decode_framed(struct gn_service_request *out, size_t *len, struct gn_slice data)
{
    const enum gn_err err = gn_link_service_decode(out, len, data);
    return !err && !out->framed ? GN_E_VERSION : err;
}

size_t gn_link_service_measure(struct gn_slice data)
{
    struct gn_service_request request;
    size_t len = 0;
    const enum gn_err err = gn_link_service_decode(&request, &len, data);
    return err && err != GN_E_AGAIN ? data.len : len;
}

void gn_link_service_frame(uint8_t out[GN_SERVICE_HEADER_BYTES], uint32_t len)
{
    for (unsigned i = GN_SERVICE_HEADER_BYTES; i > 0; i--, len >>= 8U)
        out[i - 1U] = (uint8_t)len;
}

enum gn_err gn_link_service_unframe(struct gn_service_frames *frames, struct gn_slice *payload, struct gn_slice *data)
{
    *payload = gn_slice_of(data->data, 0);
    while (data->len > 0 && (frames->header_len > 0 || frames->left == 0)) {
        if (frames->ended)
            return GN_E_MALFORMED;
        frames->left = frames->left << 8U | data->data[0];
        frames->header_len = (uint8_t)((frames->header_len + 1U) % GN_SERVICE_HEADER_BYTES);
        frames->ended = frames->header_len == 0 && frames->left == 0;
        *data = gn_slice_of(data->data + 1, data->len - 1U);
    }
    *payload = gn_slice_of(data->data, data->len < frames->left ? data->len : frames->left);
    frames->left -= (uint32_t)payload->len;
    *data = gn_slice_of(data->data + payload->len, data->len - payload->len);
    return GN_OK;
}

void gn_link_service_prove(struct gn_service_request *request, const uint8_t key[GN_SERVICE_KEY_BYTES],
                           const struct gn_id *caller, const struct gn_id *server)
{
    static const char label[] = "ghostnet service ticket 1";
    crypto_generichash_state state;
    (void)crypto_generichash_init(&state, key, GN_SERVICE_KEY_BYTES, sizeof request->proof);
    (void)crypto_generichash_update(&state, (const uint8_t *)label, sizeof label - 1);
    (void)crypto_generichash_update(&state, (const uint8_t *)caller, sizeof *caller);
    (void)crypto_generichash_update(&state, (const uint8_t *)server, sizeof *server);
    (void)crypto_generichash_update(&state, (const uint8_t *)request->name, strlen(request->name));
    (void)crypto_generichash_final(&state, request->proof, sizeof request->proof);
    sodium_memzero(&state, sizeof state);
    request->has_proof = true;
}

bool gn_link_service_verify(const struct gn_service_request *request, const uint8_t key[GN_SERVICE_KEY_BYTES],
                            const struct gn_id *caller, const struct gn_id *server)
{
    struct gn_service_request expected = *request;
    gn_link_service_prove(&expected, key, caller, server);
    return request->has_proof && sodium_memcmp(expected.proof, request->proof, sizeof expected.proof) == 0;
}
