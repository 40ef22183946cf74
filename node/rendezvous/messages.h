/* node/rendezvous/messages.h - splits a stream into JSON objects, one per line. */
#ifndef GN_NODE_RENDEZVOUS_MESSAGES_H
#define GN_NODE_RENDEZVOUS_MESSAGES_H

#include <jansson.h>

#include "base/err.h"
#include "base/slice.h"

#define GN_MESSAGES_BUFFERED_MAX ((size_t)2 << 20U)

/* The bytes that have arrived and were not decoded yet. A zeroed struct is empty. */
struct gn_messages {
    uint8_t *bytes;
    size_t len;
};

/* Returns GN_E_LIMIT if more than GN_MESSAGES_BUFFERED_MAX bytes would be buffered, or GN_E_NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_messages_append(struct gn_messages *m, struct gn_slice data);
/* Decodes and removes the first line. The caller releases *out. Returns GN_E_AGAIN if the line is incomplete, and
 * GN_E_MALFORMED if the line is not a JSON object. */
GN_MUST_CHECK enum gn_err gn_messages_next(struct gn_messages *m, json_t **out);
void gn_messages_fini(struct gn_messages *m);

#endif
