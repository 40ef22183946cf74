/* transport/link/link_query.c - sends and receives overlay queries on QUIC streams. */
#include "transport/link/link_query.h"

#include <string.h>

#include "base/check.h"
#include "base/fair_pool.h"

struct gn_link_query {
    struct gn_list_node node;
    struct gn_link_queries *queries;
    struct gn_link_stream *stream;
    struct gn_contact peer;
    bool outgoing, complete;
    uint64_t txid;
    gn_time_us since;
    uint8_t *body;
    size_t body_len;
};

/* Removes the query from the count of concurrent queries, even though its stream may not have closed yet. */
static void unlist_query(struct gn_link_query *q)
{
    if (!gn_list_is_linked(&q->node))
        return;
    gn_list_remove(&q->node);
    q->queries->len[q->outgoing]--;
}

static void abort_query(struct gn_link_query *q, enum gn_link_code code)
{
    unlist_query(q);
    gn_link_abort(q->stream, code);
}

/* Aborts expired queries. Some queries never get a response, because the DHT drops requests above its rate limit. */
static void end_old_queries(struct gn_link_queries *queries)
{
    for (struct gn_list_node *n; (n = gn_list_first(&queries->list));) {
        struct gn_link_query *q = GN_CONTAINER_OF(n, struct gn_link_query, node);
        if (gn_time_sub(gn_links_now(queries->links), q->since) < GN_LINK_QUERY_AGE)
            return;
        abort_query(q, GN_LINK_DONE);
    }
}

/* Aborts an inbound query of the subnet that has the most, to make space for a query from `peer`. Within a subnet, the
 * oldest incomplete query goes first. The new query is next, so a complete query yields only to another subnet. */
static void make_room_for_query(const struct gn_link_queries *queries, const struct gn_contact *peer)
{
    struct gn_fair_place places[GN_LINK_QUERIES_MAX + 1U];
    const uint64_t middle = GN_LINK_QUERIES_MAX + 1U;
    size_t len = 0;
    places[len++] = (struct gn_fair_place){.holder = gn_addr_group(&peer->addr), .size = 1, .rank = middle};
    GN_LIST_FOR (n, &queries->list) {
        struct gn_link_query *q = GN_CONTAINER_OF(n, struct gn_link_query, node);
        const uint64_t rank = (q->complete ? middle : 2U * middle) - len;
        if (!q->outgoing)
            places[len++] =
                (struct gn_fair_place){.holder = gn_addr_group(&q->peer.addr), .size = 1, .rank = rank, .item = q};
    }
    struct gn_link_query *loser = gn_fair_pool_choose(places, len);
    if (loser)
        abort_query(loser, GN_LINK_BUSY);
}

static struct gn_link_query *query_new(struct gn_link_queries *queries, const struct gn_contact *peer, bool outgoing)
{
    end_old_queries(queries);
    if (!outgoing && queries->len[outgoing] >= GN_LINK_QUERIES_MAX)
        make_room_for_query(queries, peer);
    if (queries->len[outgoing] >= GN_LINK_QUERIES_MAX)
        return NULL;
    struct gn_link_query *q = gn_alloc_zeroed(queries->alloc, 1, sizeof *q);
    if (!q)
        return NULL;
    q->queries = queries;
    q->peer = *peer;
    q->outgoing = outgoing;
    q->since = gn_links_now(queries->links);
    gn_list_push_back(&queries->list, &q->node);
    queries->len[outgoing]++;
    return q;
}

static void query_free(struct gn_link_query *q)
{
    const struct gn_alloc *alloc = q->queries->alloc;
    unlist_query(q);
    gn_alloc_free(alloc, q->body);
    gn_alloc_free(alloc, q);
}

/* Appends `data` to the query's body. Returns false if the body is too long or memory is exhausted. */
static bool collect_query_body(struct gn_link_query *q, struct gn_slice data)
{
    if (data.len == 0)
        return true;
    if (data.len > GN_LINK_QUERY_BODY_MAX - q->body_len)
        return false;
    uint8_t *body = gn_alloc_resize(q->queries->alloc, q->body, q->body_len + data.len);
    if (!body)
        return false;
    memcpy(body + q->body_len, data.data, data.len);
    q->body = body;
    q->body_len += data.len;
    return true;
}

static void complete_query(struct gn_link_query *q)
{
    const struct gn_link_queries *queries = q->queries;
    struct gn_slice body = gn_slice_of(q->body, q->body_len);
    q->complete = true;
    if (q->outgoing)
        queries->ops->answered(queries->owner, q->txid, &q->peer, body);
    else if (queries->ops->asked(queries->owner, q, &q->peer, body))
        gn_link_abort(q->stream, GN_LINK_BUSY);
}

static void on_data(void *user, struct gn_slice data, bool fin)
{
    struct gn_link_query *q = user;
    if (q->complete || !collect_query_body(q, data)) {
        gn_link_abort(q->stream, GN_LINK_BAD_REQUEST);
        return;
    }
    gn_link_consume(q->stream, data.len);
    if (fin)
        complete_query(q);
}

static void on_closed(void *user, enum gn_err err)
{
    struct gn_link_query *q = user;
    const struct gn_link_queries *queries = q->queries;
    bool failed = q->outgoing && !q->complete;
    uint64_t txid = q->txid;
    if (!q->outgoing && q->complete)
        queries->ops->forget(queries->owner, q);
    query_free(q);
    if (failed)
        queries->ops->failed(queries->owner, txid, err ? err : GN_E_CLOSED);
}

static const struct gn_link_stream_ops stream_ops = {.data = on_data, .closed = on_closed};

static void *on_accept(void *owner, struct gn_link_stream *stream, const struct gn_contact *peer,
                       const struct gn_link_stream_ops **ops)
{
    struct gn_link_query *q = query_new(owner, peer, false);
    if (q) {
        q->stream = stream;
        *ops = &stream_ops;
    }
    return q;
}

void gn_link_queries_init(struct gn_link_queries *queries, struct gn_links *links, const struct gn_alloc *alloc,
                          const struct gn_link_queries_ops *ops, void *owner)
{
    *queries = (struct gn_link_queries){.links = links, .alloc = alloc, .ops = ops, .owner = owner};
    gn_list_init(&queries->list);
    gn_links_serve(links, GN_LINK_QUERY, on_accept, queries);
}

void gn_link_queries_send(struct gn_link_queries *queries, uint64_t txid, const struct gn_contact *to,
                          struct gn_slice body)
{
    struct gn_link_query *q = query_new(queries, to, true);
    if (!q) {
        queries->ops->failed(queries->owner, txid, GN_E_FULL);
        return;
    }
    q->txid = txid;
    enum gn_err err = gn_links_open(queries->links, &q->stream, to, GN_LINK_QUERY, &stream_ops, q);
    if (err) {
        query_free(q);
        queries->ops->failed(queries->owner, txid, err);
        return;
    }
    if (gn_link_write(q->stream, body, true))
        gn_link_abort(q->stream, GN_LINK_INTERNAL);
}

void gn_link_query_answer(struct gn_link_query *q, struct gn_slice body)
{
    if (gn_link_write(q->stream, body, true))
        gn_link_abort(q->stream, GN_LINK_INTERNAL);
}
