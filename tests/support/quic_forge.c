/* tests/support/quic_forge.c - replaces the functions of ngtcp2 through which an endpoint's plaintext passes. */
#include "tests/support/quic_forge.h"

#include <dlfcn.h>
#include <string.h>

#include "base/check.h"
#include "transport/quic/qconn.h"

/* Forged frames travel in a DATAGRAM frame that starts with this marker. Just before the encryption, the header of that
 * frame and the marker become padding. The marker is so long that the frame's length always takes two bytes. */
static const char marker[] = "These bytes are overwritten with zeros, and forged frames follow.";
#define DATAGRAM_HEADER 3U

#if NGTCP2_VERSION_NUM < 0x010000
#define NGTCP2_ENCRYPTION_LEVEL_HANDSHAKE NGTCP2_CRYPTO_LEVEL_HANDSHAKE
#define NGTCP2_ENCRYPTION_LEVEL_1RTT NGTCP2_CRYPTO_LEVEL_APPLICATION
#endif

static const struct quic_forge_editor *editor;

void quic_forge_set_editor(const struct quic_forge_editor *new_editor)
{
    editor = new_editor;
}

static void (*find_original(const char *name))(void)
{
    const union {
        void *found;
        void (*call)(void);
    } function = {.found = dlsym(RTLD_NEXT, name)};

    GN_CHECK(function.found != NULL);
    return function.call;
}

ngtcp2_ssize ngtcp2_conn_encode_local_transport_params(ngtcp2_conn *conn, uint8_t *dest, size_t destlen)
{
    typedef ngtcp2_ssize encode_fn(ngtcp2_conn *, uint8_t *, size_t);
    const ngtcp2_ssize len = ((encode_fn *)find_original(__func__))(conn, dest, destlen);

    if (len < 0 || !editor || !editor->parameters)
        return len;
    return (ngtcp2_ssize)editor->parameters(editor->user, ngtcp2_conn_is_server(conn) != 0, dest, (size_t)len, destlen);
}

/* ngtcp2 dictates the parameter list. NOLINTNEXTLINE(readability-function-size) */
int ngtcp2_crypto_encrypt_cb(uint8_t *dest, const ngtcp2_crypto_aead *aead, const ngtcp2_crypto_aead_ctx *aead_ctx,
                             const uint8_t *plaintext, size_t plaintextlen, const uint8_t *nonce, size_t noncelen,
                             const uint8_t *aad, size_t aadlen)
{
    static ngtcp2_encrypt original;

    if (!original)
        original = (ngtcp2_encrypt)find_original(__func__);
    if (dest == plaintext) /* Only the tag of a Retry packet is not computed in place. */
        for (uint8_t *at; (at = memmem(dest, plaintextlen, marker, sizeof marker));)
            memset(at - DATAGRAM_HEADER, 0, DATAGRAM_HEADER + sizeof marker);
    if (dest == plaintext && editor && editor->packet)
        editor->packet(editor->user, dest, plaintextlen);
    return original(dest, aead, aead_ctx, plaintext, plaintextlen, nonce, noncelen, aad, aadlen);
}

static struct gn_quic_link *find_live_link(const struct gn_quic *q, gn_quic_conn conn)
{
    struct gn_quic_link *link = gn_qconn_find(q, conn);

    return link && link->conn ? link : NULL;
}

bool quic_forge_frames(struct gn_quic *q, gn_quic_conn conn, struct gn_slice frames)
{
    const struct gn_quic_link *link = find_live_link(q, conn);
    uint8_t bytes[GN_QUIC_PAYLOAD];

    if (!link || !link->connected || frames.len > sizeof bytes - sizeof marker)
        return false;
    union {
        const ngtcp2_transport_params *in;
        ngtcp2_transport_params *out;
    } peer = {.in = ngtcp2_conn_get_remote_transport_params(link->conn)};

    peer.out->max_datagram_frame_size = UINT16_MAX; /* An HTTP/3 peer allows no datagrams, but never sees this one. */
    memcpy(bytes, marker, sizeof marker);
    if (frames.len > 0)
        memcpy(bytes + sizeof marker, frames.data, frames.len);
    return gn_quic_datagram(q, conn, gn_slice_of(bytes, sizeof marker + frames.len)) == GN_OK;
}

bool quic_forge_tls(struct gn_quic *q, gn_quic_conn conn, enum quic_forge_level level, struct gn_slice bytes)
{
    static const ngtcp2_encryption_level levels[] = {NGTCP2_ENCRYPTION_LEVEL_INITIAL, NGTCP2_ENCRYPTION_LEVEL_HANDSHAKE,
                                                     NGTCP2_ENCRYPTION_LEVEL_1RTT};
    struct gn_quic_link *link = find_live_link(q, conn);

    if (!link || (ngtcp2_conn_get_handshake_completed(link->conn) != 0) != (level == QUIC_FORGE_APPLICATION))
        return false;
    /* ngtcp2 aborts if it has discarded the Initial keys, which is possible once the next keys exist. */
    if (level == QUIC_FORGE_INITIAL && ngtcp2_conn_get_crypto_ctx(link->conn)->aead.native_handle)
        return false;
    gn_qconn_wake(link);
    return ngtcp2_conn_submit_crypto_data(link->conn, levels[level], bytes.data, bytes.len) == 0;
}
