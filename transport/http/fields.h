/* transport/http/fields.h - a growable list of header fields that owns their text.
 *
 * A zeroed struct is an empty list. gn_http_fields_fini frees its memory.
 */
#ifndef GN_TRANSPORT_HTTP_FIELDS_H
#define GN_TRANSPORT_HTTP_FIELDS_H

#include <stddef.h>

#include "base/alloc.h"
#include "transport/http/http.h"

struct gn_http_fields {
    char *text; /* Storage for all names and values. */
    size_t text_len;
    size_t text_cap;
    struct gn_http_header *items;
    size_t len;
    size_t cap;
};

/* Appends a copy of a field. Returns false, leaving the list unchanged, if memory runs out. The caller must limit
 * the number and size of fields. */
bool gn_http_fields_add(struct gn_http_fields *f, const struct gn_alloc *alloc, struct gn_slice name,
                        struct gn_slice value);
/* Appends copies of all `headers`. Returns false if memory runs out, in which case some may have been added. */
bool gn_http_fields_copy(struct gn_http_fields *f, const struct gn_alloc *alloc, struct gn_http_headers headers);
/* Returns a view of the fields, which is valid until the list changes. */
struct gn_http_headers gn_http_fields_all(const struct gn_http_fields *f);
/* Empties the list but keeps its memory for reuse. */
void gn_http_fields_clear(struct gn_http_fields *f);
void gn_http_fields_fini(struct gn_http_fields *f, const struct gn_alloc *alloc);

#endif
