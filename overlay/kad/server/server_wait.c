/* overlay/kad/server/server_wait.c - limits the waiting queries and their memory, and numbers their store requests. */
#include "overlay/kad/server/server_wait.h"

#include "base/check.h"

struct gn_server_wait *gn_server_wait_new(struct gn_server_waits *s, const struct gn_server_request *query,
                                          gn_time_us now)
{
    struct gn_server_wait *w = NULL;

    if (s->len < GN_SERVER_WAITING_MAX) {
        w = (struct gn_server_wait *)gn_alloc_zeroed(s->alloc, 1, sizeof(*w));
    }
    if (!w) {
        return NULL;
    }
    s->len++;
    w->query = *query;
    w->deadline = gn_time_add(now, GN_SERVER_WAIT_US);
    gn_list_push_back(&s->order, &w->node);
    return w;
}

enum gn_err gn_server_wait_reserve(struct gn_server_waits *s, struct gn_server_wait *w, size_t len)
{
    GN_CHECK(w->copy == NULL && s->copies <= GN_SERVER_COPIES_MAX);
    if (len > GN_SERVER_COPIES_MAX - s->copies) {
        return GN_E_FULL;
    }
    w->copy = (uint8_t *)gn_alloc_zeroed(s->alloc, 1, len);
    if (!w->copy) {
        return GN_E_NO_MEMORY;
    }
    w->copy_len = len;
    s->copies += len;
    return GN_OK;
}

uint32_t gn_server_wait_number(struct gn_server_waits *s)
{
    s->next_req = (s->next_req + 1U) & GN_REQ_NUMBER_MAX;
    return GN_REQ_MAKE(GN_REQ_SERVER, s->next_req);
}

enum gn_err gn_server_wait_request(struct gn_server_waits *s, struct gn_outbox *box, struct gn_server_wait *w,
                                   enum gn_server_wait_state state, struct gn_store_request *request)
{
    struct gn_effect effect = {.type = GN_FX_STORE};

    request->req = gn_server_wait_number(s);
    w->req = request->req;
    w->state = state;
    effect.u.store = *request;
    return gn_outbox_push(box, &effect);
}

struct gn_server_wait *gn_server_wait_find(struct gn_server_waits *s, uint32_t req)
{
    GN_LIST_FOR (n, &s->order) {
        struct gn_server_wait *w = GN_CONTAINER_OF(n, struct gn_server_wait, node);

        if (w->req == req && w->state != GN_SERVER_WAIT_QUEUED) {
            return w;
        }
    }
    return NULL;
}

void gn_server_wait_free(struct gn_server_waits *s, struct gn_server_wait *w)
{
    GN_CHECK(s->len > 0 && s->copies >= w->copy_len);
    gn_list_remove(&w->node);
    if (w->copy) {
        s->copies -= w->copy_len;
        gn_alloc_free(s->alloc, w->copy);
        w->copy = NULL;
    }
    gn_alloc_free(s->alloc, w);
    s->len--;
    GN_CHECK(s->len > 0 || s->copies == 0);
}

bool gn_server_wait_is_full(const struct gn_server_waits *s, size_t len)
{
    return s->len == GN_SERVER_WAITING_MAX || len > GN_SERVER_COPIES_MAX - s->copies;
}
