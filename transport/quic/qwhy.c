#include "transport/quic/qwhy.h"

#include <stdio.h>
#include <string.h>

#include "base/utf8.h"

#define CAUSE_MAX 200U /* This leaves room for the words before the cause. */

static bool is_printable_char(const uint8_t *data, size_t len)
{
    char text[5] = "";

    memcpy(text, data, len);
    return text[0] != '\0' && gn_utf8_is_printable(text);
}

void gn_qwhy_set(struct gn_qengine_link *link, struct gn_slice text)
{
    if (!link->q->config.foreign || link->why || text.len == 0) {
        return;
    }
    size_t len = gn_utf8_cut(text.data, text.len, GN_QENGINE_REASON_MAX);

    while (len > 0 && text.data[len - 1] == ' ') { /* GnuTLS ends its sentences with a space. */
        len--;
    }
    link->why = len > 0 ? gn_alloc_zeroed(link->q->alloc, 1, len + 1) : NULL;
    for (size_t at = 0; link->why && at < len;) {
        const size_t size = gn_utf8_char_len(text.data + at, len - at);

        if (size > 0 && is_printable_char(text.data + at, size)) {
            memcpy(link->why + at, text.data + at, size);
            at += size;
        } else {
            link->why[at++] = '?';
        }
    }
}

void gn_qwhy_alert(struct gn_qengine_link *link, uint8_t alert, bool from_peer, struct gn_slice reason)
{
    const char *name = gnutls_alert_get_name((gnutls_alert_description_t)alert);
    const struct gn_slice cause = reason.len > 0 ? reason : gn_slice_str(name ? name : "unknown alert");
    char text[GN_QENGINE_REASON_MAX + 1] = "the client and the server have no ALPN name in common";

    if (alert != GNUTLS_A_NO_APPLICATION_PROTOCOL) {
        (void)snprintf(text, sizeof text, "%s: %.*s",
                       from_peer ? "the peer rejected the TLS handshake" : "the TLS handshake failed",
                       (int)gn_utf8_cut(cause.data, cause.len, CAUSE_MAX), (const char *)cause.data);
    }
    gn_qwhy_set(link, gn_slice_str(text));
}
