#include "tests/support/tls_pair.h"

#include <gnutls/crypto.h>
#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "transport/tls/tls_state.h"

#define RECORD_HEADER 5U
#define CONTENT_MAX 16384U
#define TAG 16U
#define NONCE 12U

void gn_tls_pair_begin(struct gn_tls_pair *p, struct gn_tls_cred *server, struct gn_tls_cred *client, const char *host,
                       struct gn_slice ticket)
{
    memset(p, 0, sizeof *p);
    enum gn_err err = gn_tls_new(&p->server.tls, server, NULL, gn_slice_of(NULL, 0));
    GN_CHECK(!err);
    err = gn_tls_new(&p->client.tls, client, host, ticket);
    GN_CHECK(!err);
}

void gn_tls_pair_end(struct gn_tls_pair *p)
{
    gn_tls_free(p->client.tls);
    gn_tls_free(p->server.tls);
}

static void take(struct gn_tls_side *side, struct gn_slice in)
{
    struct gn_tls_event ev;
    do {
        gn_tls_read(side->tls, &ev, &in);
        if (ev.type == GN_TLS_OPENED) {
            GN_CHECK(!side->opened);
            side->opened = true;
        } else if (ev.type == GN_TLS_DATA) {
            GN_CHECK(ev.data.len > 0);
            if (side->got_len < sizeof side->got) {
                size_t room = sizeof side->got - side->got_len;
                memcpy(side->got + side->got_len, ev.data.data, ev.data.len < room ? ev.data.len : room);
            }
            side->got_len += ev.data.len;
        }
    } while (ev.type == GN_TLS_OPENED || ev.type == GN_TLS_DATA);
    side->end = ev.type;
    if (ev.type == GN_TLS_FAILED)
        (void)snprintf(side->reason, sizeof side->reason, "%s", ev.reason);
    else
        GN_CHECK(in.len == 0 || ev.type == GN_TLS_CLOSED);
}

/* What `from` has for `to`. False: nothing. */
static bool carry(struct gn_tls_side *from, struct gn_tls_side *to, size_t piece)
{
    struct gn_slice out = gn_tls_out(from->tls);
    size_t len = out.len;
    for (size_t at = 0; at < len; at += piece) {
        size_t n = piece != 0 && len - at > piece ? piece : len - at;
        take(to, gn_slice_of(out.data + at, n));
        if (piece == 0)
            break;
    }
    gn_tls_sent(from->tls, len);
    return len > 0;
}

void gn_tls_pair_run(struct gn_tls_pair *p)
{
    if (!p->client.opened && p->client.end == GN_TLS_MORE)
        take(&p->client, gn_slice_of(NULL, 0));
    while (carry(&p->client, &p->server, p->piece) || carry(&p->server, &p->client, p->piece))
        ;
}

/* RFC 8446 sections 5.2 and 5.3. */
void gn_tls_pair_forge(struct gn_tls_side *side, uint8_t type, struct gn_slice content)
{
    struct gn_tls *t = side->tls;
    uint8_t plain[CONTENT_MAX + 1U], record[RECORD_HEADER + sizeof plain + TAG] = {23, 3, 3}, number[8], nonce[NONCE];
    size_t len = content.len + 1U + TAG;
    gnutls_aead_cipher_hd_t cipher;
    gnutls_datum_t iv, key;

    GN_CHECK(content.len <= CONTENT_MAX && gnutls_protocol_get_version(t->session) == GNUTLS_TLS1_3);
    GN_CHECK(gnutls_record_get_state(t->session, 0, NULL, &iv, &key, number) == 0 && iv.size == NONCE);
    for (size_t i = 0; i < NONCE; i++)
        nonce[i] = iv.data[i] ^ (i < NONCE - sizeof number ? 0 : number[i - (NONCE - sizeof number)]);
    if (content.len > 0)
        memcpy(plain, content.data, content.len);
    plain[content.len] = type;
    gn_store_u16(record + 3, (uint16_t)len);
    GN_CHECK(gnutls_aead_cipher_init(&cipher, gnutls_cipher_get(t->session), &key) == 0);
    GN_CHECK(gnutls_aead_cipher_encrypt(cipher, nonce, NONCE, record, RECORD_HEADER, TAG, plain, content.len + 1U,
                                        record + RECORD_HEADER, &len) == 0);
    gnutls_aead_cipher_deinit(cipher);
    gn_store_u64(number, gn_load_u64(number) + 1U);
    GN_CHECK(gnutls_record_set_state(t->session, 0, number) == 0);
    GN_CHECK(gn_buffer_append(&t->out, t->cred->alloc, record, RECORD_HEADER + len));
}
