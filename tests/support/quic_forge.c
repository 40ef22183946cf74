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
#define DATAGRAM_OVERHEAD 29U /* Overhead of a 1-RTT packet with one DATAGRAM frame and an 8-byte connection id. */
#define DATAGRAMS_MAX 32U
/* Datagrams need a complete handshake, so earlier frames travel in the first CRYPTO frame of the 1-RTT packets. */
static const char early_marker[] = "These bytes are overwritten with zeros too, and early frames follow.";
#define CRYPTO_HEADER 4U

/* The linker redirects the calls of the built-in library. In a shared library, the program's definition takes
 * precedence. */
#if GN_COMPAT_BUILT_IN
#define REPLACEMENT(name) replacement_##name
#define ORIGINAL(name) original_##name
#define DECLARE(name) \
    typeof(name) replacement_##name __asm__("__wrap_" #name); \
    typeof(name) original_##name __asm__("__real_" #name)
DECLARE(ngtcp2_conn_encode_local_transport_params);
DECLARE(ngtcp2_crypto_encrypt_cb);
DECLARE(ngtcp2_conn_writev_stream_versioned);
DECLARE(ngtcp2_conn_del);
#else
#define REPLACEMENT(name) name
#define ORIGINAL(name) ((typeof(name) *)find_original(#name))

static void (*find_original(const char *name))(void)
{
    const union {
        void *found;
        void (*call)(void);
    } function = {.found = dlsym(RTLD_NEXT, name)};

    GN_CHECK(function.found != NULL);
    return function.call;
}
#endif

static const struct quic_forge_editor *editor;

/* The DATAGRAM frames that wait for their connection's next packet, oldest first. An endpoint sends none by itself. */
static struct datagram {
    const ngtcp2_conn *conn;
    size_t len;
    uint8_t bytes[GN_QENGINE_PAYLOAD];
} datagrams[DATAGRAMS_MAX];
static size_t datagrams_len;

void quic_forge_set_editor(const struct quic_forge_editor *new_editor)
{
    editor = new_editor;
}

static ngtcp2_ssize edit_parameters(bool is_server, uint8_t *dest, ngtcp2_ssize len, size_t destlen)
{
    if (len < 0 || !editor || !editor->parameters)
        return len;
    return (ngtcp2_ssize)editor->parameters(editor->user, is_server, dest, (size_t)len, destlen);
}

#if GN_COMPAT_BUILT_IN
ngtcp2_ssize REPLACEMENT(ngtcp2_conn_encode_local_transport_params)(ngtcp2_conn *conn, uint8_t *dest, size_t destlen)
{
    const ngtcp2_ssize len = ORIGINAL(ngtcp2_conn_encode_local_transport_params)(conn, dest, destlen);

    return edit_parameters(ngtcp2_conn_is_server(conn) != 0, dest, len, destlen);
}
#else
ngtcp2_ssize ngtcp2_conn_encode_local_transport_params2(const ngtcp2_conn *conn, uint8_t *dest, size_t destlen)
{
    const ngtcp2_ssize len = ORIGINAL(ngtcp2_conn_encode_local_transport_params2)(conn, dest, destlen);

    return edit_parameters(ngtcp2_conn_is_server2(conn) != 0, dest, len, destlen);
}
#endif

static void erase_marker(uint8_t *frames, size_t len, struct gn_slice text, size_t header_len)
{
    for (uint8_t *at; (at = memmem(frames, len, text.data, text.len)) && (size_t)(at - frames) >= header_len;)
        memset(at - header_len, 0, header_len + text.len);
}

/* ngtcp2 dictates the parameter list. NOLINTNEXTLINE(readability-function-size) */
int REPLACEMENT(ngtcp2_crypto_encrypt_cb)(uint8_t *dest, const ngtcp2_crypto_aead *aead,
                                          const ngtcp2_crypto_aead_ctx *aead_ctx, const uint8_t *plaintext,
                                          size_t plaintextlen, const uint8_t *nonce, size_t noncelen,
                                          const uint8_t *aad, size_t aadlen)
{
    static ngtcp2_encrypt original;

    if (!original)
        original = ORIGINAL(ngtcp2_crypto_encrypt_cb);
    if (dest == plaintext) { /* Only the tag of a Retry packet is not computed in place. */
        erase_marker(dest, plaintextlen, gn_slice_of(marker, sizeof marker), DATAGRAM_HEADER);
        erase_marker(dest, plaintextlen, gn_slice_of(early_marker, sizeof early_marker), CRYPTO_HEADER);
        if (editor && editor->packet)
            editor->packet(editor->user, dest, plaintextlen);
    }
    return original(dest, aead, aead_ctx, plaintext, plaintextlen, nonce, noncelen, aad, aadlen);
}

static struct datagram *next_datagram(const ngtcp2_conn *conn)
{
    for (size_t i = 0; i < datagrams_len; i++) {
        if (datagrams[i].conn == conn)
            return &datagrams[i];
    }
    return NULL;
}

static void remove_datagram(struct datagram *d)
{
    datagrams_len--;
    memmove(d, d + 1, (size_t)(datagrams + datagrams_len - d) * sizeof *d);
}

/* ngtcp2 dictates the parameter list. NOLINTNEXTLINE(readability-function-size) */
ngtcp2_ssize REPLACEMENT(ngtcp2_conn_writev_stream_versioned)(ngtcp2_conn *conn, ngtcp2_path *path, int version,
                                                              ngtcp2_pkt_info *pi, uint8_t *dest, size_t destlen,
                                                              ngtcp2_ssize *pdatalen, uint32_t flags, int64_t stream_id,
                                                              const ngtcp2_vec *datav, size_t datavcnt,
                                                              ngtcp2_tstamp ts)
{
    static typeof(ngtcp2_conn_writev_stream_versioned) *original;
    struct datagram *d = next_datagram(conn);

    if (!original)
        original = ORIGINAL(ngtcp2_conn_writev_stream_versioned);
    if (d) {
        const ngtcp2_vec vector = {.base = d->bytes, .len = d->len};
        int accepted = 0;
        const ngtcp2_ssize len = ngtcp2_conn_writev_datagram(conn, path, pi, dest, destlen, &accepted,
                                                             NGTCP2_WRITE_DATAGRAM_FLAG_NONE, 0, &vector, 1, ts);

        /* A frame that the current path cannot carry would block the later frames. */
        if (accepted || d->len + DATAGRAM_OVERHEAD > destlen)
            remove_datagram(d);
        if (len != 0)
            return len;
    }
    return original(conn, path, version, pi, dest, destlen, pdatalen, flags, stream_id, datav, datavcnt, ts);
}

void REPLACEMENT(ngtcp2_conn_del)(ngtcp2_conn *conn)
{
    for (struct datagram *d; (d = next_datagram(conn)) != NULL;)
        remove_datagram(d);
    ORIGINAL(ngtcp2_conn_del)(conn);
}

static struct gn_qengine_link *find_live_link(const struct gn_qengine *q, gn_qengine_conn conn)
{
    struct gn_qengine_link *link = gn_qconn_find(q, conn);

    return link && link->conn ? link : NULL;
}

bool quic_forge_frames(struct gn_qengine *q, gn_qengine_conn conn, struct gn_slice frames)
{
    struct gn_qengine_link *link = find_live_link(q, conn);
    const size_t len = sizeof marker + frames.len;

    if (!link || !link->connected || datagrams_len == DATAGRAMS_MAX)
        return false;
    if (len > GN_QENGINE_PAYLOAD || len + DATAGRAM_OVERHEAD > link->path.mtu.size)
        return false;
    union {
        const ngtcp2_transport_params *in;
        ngtcp2_transport_params *out;
    } peer = {.in = ngtcp2_conn_get_remote_transport_params(link->conn)};
    struct datagram *d = &datagrams[datagrams_len++];

    peer.out->max_datagram_frame_size = UINT16_MAX; /* The peer allows no datagrams, but never sees this one. */
    d->conn = link->conn;
    d->len = len;
    memcpy(d->bytes, marker, sizeof marker);
    if (frames.len > 0)
        memcpy(d->bytes + sizeof marker, frames.data, frames.len);
    gn_qconn_wake(link);
    return true;
}

bool quic_forge_early_frames(struct gn_qengine *q, gn_qengine_conn conn, struct gn_slice frames)
{
    struct gn_qengine_link *link = find_live_link(q, conn);
    uint8_t bytes[GN_QENGINE_PAYLOAD];

    if (!link || link->connected || frames.len == 0 || frames.len > sizeof bytes - sizeof early_marker)
        return false;
    memcpy(bytes, early_marker, sizeof early_marker);
    memcpy(bytes + sizeof early_marker, frames.data, frames.len);
    gn_qconn_wake(link);
    return ngtcp2_conn_submit_crypto_data(link->conn, NGTCP2_ENCRYPTION_LEVEL_1RTT, bytes,
                                          sizeof early_marker + frames.len) == 0;
}

bool quic_forge_tls(struct gn_qengine *q, gn_qengine_conn conn, enum quic_forge_level level, struct gn_slice bytes)
{
    static const ngtcp2_encryption_level levels[] = {NGTCP2_ENCRYPTION_LEVEL_INITIAL, NGTCP2_ENCRYPTION_LEVEL_HANDSHAKE,
                                                     NGTCP2_ENCRYPTION_LEVEL_1RTT};
    struct gn_qengine_link *link = find_live_link(q, conn);

    if (!link || (ngtcp2_conn_get_handshake_completed(link->conn) != 0) != (level == QUIC_FORGE_APPLICATION))
        return false;
    /* ngtcp2 aborts if it has discarded the Initial keys, which is possible once the next keys exist. */
    if (level == QUIC_FORGE_INITIAL && ngtcp2_conn_get_crypto_ctx(link->conn)->aead.native_handle)
        return false;
    gn_qconn_wake(link);
    return ngtcp2_conn_submit_crypto_data(link->conn, levels[level], bytes.data, bytes.len) == 0;
}
