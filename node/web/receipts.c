/* node/web/receipts.c - waits until the visitor's TCP stack or the gateway confirms a response. */
#include "node/web/receipts.h"

#include <stdlib.h>

#include "base/check.h"
#include "base/os_clock.h"
#include "node/gateway/messages.h"
#include "transport/http/receipt.h"

struct web_receipt {
    struct gn_web_receipts *all;
    struct gn_web_resource resource;
    struct gn_range range;
    struct gn_http_receipt tcp;
    struct gn_list_node node; /* This field and the following ones are used only with a gateway. */
    uint64_t number;
    gn_time_us since;
};

static void end_receipt(struct web_receipt *r, bool is_delivered)
{
    gn_list_remove(&r->node);
    r->all->len--;
    if (is_delivered)
        r->all->on_delivered(r->all->data, r->resource, r->range);
    free(r);
}

static void on_tcp_receipt(struct gn_http_receipt *tcp, bool is_delivered)
{
    end_receipt(GN_CONTAINER_OF(tcp, struct web_receipt, tcp), is_delivered);
}

void gn_web_receipts_add(struct gn_web_receipts *all, struct gn_exchange *x, struct gn_web_resource r,
                         struct gn_range range)
{
    const struct gn_http_header *field = gn_http_headers_find(x->request.headers, GN_GATEWAY_RECEIPT_FIELD);
    struct web_receipt *receipt = malloc(sizeof *receipt);
    if (!receipt)
        return; /* The response does not count as sent. */
    *receipt = (struct web_receipt){
        .all = all, .resource = r, .range = range, .tcp = {.on_done = on_tcp_receipt}, .since = gn_os_clock_now()};
    all->len++;
    if (all->is_behind_gateway && field && gn_http_number(&receipt->number, field->value) == GN_OK)
        gn_list_push_back(&all->at_gateway, &receipt->node);
    else if (all->is_behind_gateway || !gn_http_stream_request_receipt(x, &receipt->tcp))
        end_receipt(receipt, false);
}

void gn_web_receipts_confirm(struct gn_web_receipts *all, uint64_t number)
{
    GN_LIST_FOR (n, &all->at_gateway) {
        struct web_receipt *r = GN_CONTAINER_OF(n, struct web_receipt, node);
        if (r->number == number) {
            end_receipt(r, true);
            return;
        }
    }
}

void gn_web_receipts_expire(struct gn_web_receipts *all, gn_time_us age)
{
    GN_LIST_FOR_SAFE (n, after, &all->at_gateway) {
        struct web_receipt *r = GN_CONTAINER_OF(n, struct web_receipt, node);
        if (gn_os_clock_now() - r->since >= age)
            end_receipt(r, false);
    }
}
