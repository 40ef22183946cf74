/* node/rendezvous/messages.c - buffers received bytes, and decodes complete lines. */
#include "node/rendezvous/messages.h"

#include <stdlib.h>
#include <string.h>

enum gn_err gn_messages_append(struct gn_messages *m, struct gn_slice data)
{
    if (data.len == 0)
        return GN_OK;
    if (data.len > GN_MESSAGES_BUFFERED_MAX - m->len)
        return GN_E_LIMIT;
    uint8_t *bytes = realloc(m->bytes, m->len + data.len);
    if (!bytes)
        return GN_E_NO_MEMORY;
    memcpy(bytes + m->len, data.data, data.len);
    m->bytes = bytes;
    m->len += data.len;
    return GN_OK;
}

enum gn_err gn_messages_next(struct gn_messages *m, json_t **out)
{
    const uint8_t *end = m->len > 0 ? memchr(m->bytes, '\n', m->len) : NULL;
    *out = NULL;
    if (!end)
        return GN_E_AGAIN;
    const size_t len = (size_t)(end - m->bytes) + 1U;
    json_t *message = json_loadb((const char *)m->bytes, len, JSON_REJECT_DUPLICATES, NULL);
    m->len -= len;
    memmove(m->bytes, m->bytes + len, m->len);
    if (!json_is_object(message)) {
        json_decref(message);
        return GN_E_MALFORMED;
    }
    *out = message;
    return GN_OK;
}

void gn_messages_fini(struct gn_messages *m)
{
    free(m->bytes);
    *m = (struct gn_messages){0};
}
