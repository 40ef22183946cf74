/* transport/http/middleware/attachment.c - values that middleware passes on to the handler of a request. */
#include <ghostnet/http_server.h>

#include <string.h>

#include "transport/http/middleware/middleware.h"

struct attachment {
    struct gn_middle_watch watch;
    const struct gn_alloc *alloc;
    const char *name;
    void *value;
    void (*release)(void *value);
};

static void free_attachment(struct gn_middle_watch *watch)
{
    struct attachment *a = GN_CONTAINER_OF(watch, struct attachment, watch);
    if (a->release)
        a->release(a->value);
    gn_alloc_free(a->alloc, a);
}

void *gn_middle_attached(const struct gn_exchange *x, const char *name)
{
    const struct gn_middle_exchange *r = gn_middle_of(x);
    if (!r || !name)
        return NULL;
    GN_LIST_FOR (node, &r->watches) {
        struct gn_middle_watch *watch = GN_CONTAINER_OF(node, struct gn_middle_watch, node);
        if (watch->on_closed != free_attachment)
            continue;
        const struct attachment *a = GN_CONTAINER_OF(watch, struct attachment, watch);
        if (strcmp(a->name, name) == 0)
            return a->value;
    }
    return NULL;
}

enum gn_err gn_middle_attach(struct gn_exchange *x, const char *name, void *value, void (*release)(void *value))
{
    struct gn_middle_exchange *r = gn_middle_of(x);
    if (!r || !name || !value)
        return GN_E_INVALID;
    if (gn_middle_attached(x, name))
        return GN_E_EXISTS;
    struct attachment *a = gn_alloc_zeroed(r->host->alloc, 1, sizeof *a);
    if (!a)
        return GN_E_NO_MEMORY;
    *a = (struct attachment){
        .watch.on_closed = free_attachment, .alloc = r->host->alloc, .name = name, .value = value, .release = release};
    gn_list_push_back(&r->watches, &a->watch.node);
    return GN_OK;
}
