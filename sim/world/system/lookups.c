/* sim/world/system/lookups.c - replaces the HTTP client's resolver threads with the virtual resolver. */
#include <stdlib.h>

#include "sim/world/system/loop.h"
#include "transport/http/client/uv_http_lookup.h"

struct virtual_lookup {
    uv_getaddrinfo_t request;
    gn_http_lookup_fn *done;
    void *data;
};

static void on_resolved(uv_getaddrinfo_t *request, int status, struct addrinfo *results)
{
    struct virtual_lookup *l = request->data;
    l->done(l->data, results, status ? uv_strerror(status) : "");
    uv_freeaddrinfo(results);
    free(l);
}

WRAP(enum gn_err, gn_http_lookup_start,
     (struct gn_http_lookup * *out, uv_loop_t *loop, const char *host, gn_http_lookup_fn *done, void *data))
{
    struct virtual_lookup *l = world_alloc(sizeof *l);
    *l = (struct virtual_lookup){.request.data = l, .done = done, .data = data};
    *out = (struct gn_http_lookup *)l;
    return uv_getaddrinfo(loop, &l->request, on_resolved, host, NULL, NULL) == 0 ? GN_OK : GN_E_SYSTEM;
}

WRAP(void, gn_http_lookup_unref, (struct gn_http_lookup * l))
{
    (void)l; /* A node closes its clients before its event loop ends. */
}

WRAP(void, gn_http_lookup_abandon, (struct gn_http_lookup * l))
{
    (void)uv_cancel((uv_req_t *)l);
}
