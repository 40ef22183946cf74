/* node/spaces/replica/held_read.c - copies the result of a read, and reports it after the sync. */
#include "node/spaces/replica/held_read.h"

#include <stdio.h>
#include <string.h>

struct held_read {
    struct gn_spaces_waiter waiter;
    struct gn_api_call *call, read;
    gn_held_read_retry_fn retry; /* NULL if the call fails with the sync. */
    void *owner;
    enum gn_err err;
    char detail[GN_API_DETAIL_MAX];
    struct gn_api_kv_value result;
    struct gn_buffer value;
    struct gn_api_kv_get_request key;
    uint8_t name[];
};

static void copy_read_result(struct gn_api_call *read, enum gn_err err, const char *detail, const void *result)
{
    struct held_read *h = GN_CONTAINER_OF(read, struct held_read, read);
    h->err = err;
    (void)snprintf(h->detail, sizeof h->detail, "%s", detail ? detail : "");
    if (err)
        return;
    h->result = *(const struct gn_api_kv_value *)result;
    if (!gn_buffer_append(&h->value, NULL, h->result.value.data, h->result.value.len))
        h->err = GN_E_NO_MEMORY;
    h->result.value = h->value.len > 0 ? gn_buffer_slice(&h->value) : gn_slice_str("");
}

static void on_read_durable(struct gn_spaces_waiter *w)
{
    struct held_read *h = GN_CONTAINER_OF(w, struct held_read, waiter);
    if (!h->retry)
        h->call->finish(h->call, w->err ? w->err : h->err, !w->err && *h->detail ? h->detail : NULL, NULL);
    else if (w->err)
        h->retry(h->owner, h->call, &h->key);
    else if (h->err)
        gn_api_fail(h->call, h->err, *h->detail ? h->detail : NULL);
    else
        gn_api_done(h->call, &h->result);
    gn_buffer_fini(&h->value, NULL);
    gn_alloc_free(NULL, h);
}

struct gn_api_call *gn_held_read_start(struct gn_spaces_store *store, struct gn_api_call *call,
                                       const struct gn_api_kv_get_request *key, gn_held_read_retry_fn retry,
                                       void *owner)
{
    struct held_read *h = gn_alloc_zeroed(NULL, 1, sizeof *h + key->key.len);
    if (!h) {
        gn_api_fail(call, GN_E_NO_MEMORY, NULL);
        return NULL;
    }
    *h = (struct held_read){.call = call, .read.finish = copy_read_result, .retry = retry, .owner = owner};
    h->key = (struct gn_api_kv_get_request){.space = key->space, .key = gn_slice_of(h->name, key->key.len)};
    if (key->key.len > 0)
        memcpy(h->name, key->key.data, key->key.len);
    gn_spaces_store_wait(store, &h->waiter, on_read_durable);
    return &h->read;
}

void gn_held_read_await(struct gn_spaces_store *store, struct gn_api_call *call)
{
    if (gn_spaces_store_is_pending(store))
        (void)gn_held_read_start(store, call, &(struct gn_api_kv_get_request){0}, NULL, NULL);
    else
        gn_api_done(call, NULL);
}

void gn_held_read_fail(struct gn_spaces_store *store, struct gn_api_call *call, enum gn_err err, const char *detail)
{
    struct gn_api_call *held = gn_held_read_start(store, call, &(struct gn_api_kv_get_request){0}, NULL, NULL);
    if (held)
        gn_api_fail(held, err, detail);
}
