/* transport/http/fields.c - a growable list of header fields that owns their text. */
#include "transport/http/fields.h"

#include <string.h>

#include "base/array.h"

#define TEXT_FIRST 512U
#define ITEMS_FIRST 16U

/* Makes space for `more` bytes of text. If the text moves, updates the fields that point into it. */
static bool grow_text(struct gn_http_fields *f, const struct gn_alloc *alloc, size_t more)
{
    if (f->text_cap - f->text_len >= more)
        return true;
    size_t cap = f->text_cap ? f->text_cap * 2 : TEXT_FIRST;
    while (cap - f->text_len < more)
        cap *= 2;
    char *text = gn_alloc_resize(alloc, NULL, cap);
    if (!text)
        return false;
    if (f->text_len > 0)
        memcpy(text, f->text, f->text_len);
    for (size_t i = 0; i < f->len; i++) {
        struct gn_http_header *h = &f->items[i];
        h->name.data = (const uint8_t *)text + ((const char *)h->name.data - f->text);
        h->value.data = (const uint8_t *)text + ((const char *)h->value.data - f->text);
    }
    gn_alloc_free(alloc, f->text);
    f->text = text;
    f->text_cap = cap;
    return true;
}

static struct gn_slice store_field_text(struct gn_http_fields *f, struct gn_slice s)
{
    char *at = f->text + f->text_len;
    if (s.len > 0)
        memcpy(at, s.data, s.len);
    f->text_len += s.len;
    return gn_slice_of(at, s.len);
}

bool gn_http_fields_add(struct gn_http_fields *f, const struct gn_alloc *alloc, struct gn_slice name,
                        struct gn_slice value)
{
    if (!grow_text(f, alloc, name.len + value.len + 1) ||
        GN_ARRAY_RESERVE(alloc, &f->items, &f->cap, f->len + 1, ITEMS_FIRST, SIZE_MAX))
        return false;
    struct gn_http_header *h = &f->items[f->len++];
    h->name = store_field_text(f, name);
    h->value = store_field_text(f, value);
    return true;
}

bool gn_http_fields_copy(struct gn_http_fields *f, const struct gn_alloc *alloc, struct gn_http_headers headers)
{
    for (size_t i = 0; i < headers.len; i++)
        if (!gn_http_fields_add(f, alloc, headers.items[i].name, headers.items[i].value))
            return false;
    return true;
}

struct gn_http_headers gn_http_fields_all(const struct gn_http_fields *f)
{
    return (struct gn_http_headers){.items = f->items, .len = f->len};
}

void gn_http_fields_clear(struct gn_http_fields *f)
{
    f->text_len = 0;
    f->len = 0;
}

void gn_http_fields_fini(struct gn_http_fields *f, const struct gn_alloc *alloc)
{
    gn_alloc_free(alloc, f->text);
    gn_alloc_free(alloc, f->items);
    memset(f, 0, sizeof *f);
}
