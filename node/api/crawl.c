/* node/api/crawl.c - runs the operations of a crawl (node/observe/crawl.h) at a limited rate. */
#include "node/observe/crawl.h"
#include "node/loop/wait.h"

#include <stdlib.h>

#include "base/check.h"
#include "base/os_clock.h"
#include "base/os_random.h"
#include "node/api/api.h"

#define CRAWL_TICK_MS 20U /* At most one lookup or four pings start in each tick. */
#define PINGS_PER_TICK 4U
#define CRAWL_LOOKUPS_MAX 16U /* Maximum number of concurrent lookups. */
#define CRAWL_SLOTS 64U       /* Maximum number of concurrent pings. */
#define PROGRESS_INTERVAL GN_MS(500)

struct crawl_slot {
    struct crawl_run *run;
    struct gn_crawl_task task;
    gn_op_id op;
    bool busy;
};

struct crawl_run {
    struct gn_wait wait;
    struct gn_node *node;
    struct gn_crawl *crawl;
    gn_time_us began, progress_at;
    unsigned lookups_running;
    struct crawl_slot slots[CRAWL_SLOTS];
};

static void release_run(struct gn_wait *w)
{
    struct crawl_run *run = GN_CONTAINER_OF(w, struct crawl_run, wait);

    for (size_t i = 0; i < CRAWL_SLOTS; i++)
        if (run->slots[i].busy)
            gn_host_abandon(run->node->host, run->slots[i].op);
    gn_crawl_free(run->crawl);
}

static void interrupt_run(struct gn_wait *w, enum gn_err reason)
{
    gn_api_fail(gn_wait_end(w), reason, reason == GN_E_CLOSED ? "the node stopped during the crawl" : NULL);
}

static void finish_run(struct crawl_run *run, gn_time_us now)
{
    struct gn_api_crawled result;
    const struct gn_alloc *alloc = run->node->alloc;
    const enum gn_err err = gn_crawl_result(run->crawl, &result);

    result.took_us = now - run->began;
    struct gn_api_call *call = gn_wait_end(&run->wait);
    if (err)
        gn_api_fail(call, err, "not enough memory for the crawl. Lower its node limit, or raise the memory limit");
    else
        gn_api_done(call, &result);
    gn_alloc_free(alloc, result.nodes);
}

static void on_crawl_event(void *data, const struct gn_op_event *event)
{
    struct crawl_slot *slot = data;
    struct crawl_run *run = slot->run;

    gn_crawl_event(run->crawl, &slot->task, event);
    if (event->type != GN_OPEV_DONE)
        return;
    slot->busy = false;
    run->lookups_running -= slot->task.command.type == GN_CMD_FIND;
}

/* Starts the operations of one tick. */
static enum gn_err start_tasks(struct crawl_run *run)
{
    unsigned started = 0;

    for (size_t i = 0; i < CRAWL_SLOTS && started < PINGS_PER_TICK && run->lookups_running < CRAWL_LOOKUPS_MAX; i++) {
        struct crawl_slot *slot = &run->slots[i];
        if (slot->busy)
            continue;
        if (!gn_crawl_next(run->crawl, &slot->task))
            break;
        const enum gn_err err = gn_host_command(run->node->host, &slot->op, &slot->task.command, on_crawl_event, slot);
        if (err)
            return err;
        slot->run = run;
        slot->busy = true;
        started++;
        if (slot->task.command.type == GN_CMD_FIND) {
            run->lookups_running++;
            break;
        }
    }
    return GN_OK;
}

static void on_crawl_tick(struct gn_wait *w)
{
    struct crawl_run *run = GN_CONTAINER_OF(w, struct crawl_run, wait);
    const gn_time_us now = gn_os_clock_now();

    if (gn_crawl_is_finished(run->crawl) || now >= w->deadline) {
        finish_run(run, now);
        return;
    }
    const enum gn_err err = start_tasks(run);
    if (err) {
        gn_api_fail(gn_wait_end(w), err, NULL);
    } else if (now >= run->progress_at) {
        const struct gn_api_crawl_progress progress = gn_crawl_progress(run->crawl);
        run->progress_at = now + PROGRESS_INTERVAL;
        gn_api_part(w->call, &progress);
    }
}

static const struct gn_wait_kind crawl_kind = {.size = sizeof(struct crawl_run),
                                               .interval = GN_MS(CRAWL_TICK_MS),
                                               .check = on_crawl_tick,
                                               .release = release_run,
                                               .interrupt = interrupt_run};

static bool is_crawling(const struct gn_node *n)
{
    GN_LIST_EACH (struct gn_wait, w, node, &n->waits.list)
        if (w->kind == &crawl_kind)
            return true;
    return false;
}

static enum gn_err create_crawl(struct gn_node *n, struct gn_crawl **out, uint32_t max_nodes)
{
    struct gn_contact self = {.id = *gn_host_id(n->host)};
    struct gn_addr addrs[GN_HOST_ADDRS_MAX];
    const bool is_server = gn_overlay_is_server(gn_host_overlay(n->host));
    uint8_t seed[32];
    size_t peers_len = 0;

    if (gn_host_addrs(n->host, addrs) > 0)
        self.addr = addrs[0];
    struct gn_peer_info *peers = gn_api_table_peers(n, &peers_len);
    enum gn_err err = peers ? gn_os_random_fill(seed, sizeof seed) : GN_E_NO_MEMORY;
    if (!err)
        err = gn_crawl_new(out, n->alloc, seed, is_server ? &self : NULL, max_nodes);
    for (size_t i = 0; !err && i < peers_len; i++)
        gn_crawl_add(*out, &peers[i].contact);
    free(peers);
    return err;
}

static void start_run(struct gn_node *n, struct gn_api_call *call, const struct gn_api_crawl *req)
{
    const gn_time_us began = gn_os_clock_now(); /* A crawl that times out must not report less than its timeout. */
    struct crawl_run *run = gn_wait_new(&n->waits, call, &crawl_kind, GN_SECONDS(req->timeout_s));

    if (!run)
        return;
    run->node = n;
    run->began = began;
    const enum gn_err err = create_crawl(n, &run->crawl, (uint32_t)req->max_nodes);
    if (err)
        gn_api_fail(gn_wait_end(&run->wait), err, NULL);
}

static void dht_crawl(void *node, struct gn_api_call *call, const struct gn_api_crawl *req)
{
    struct gn_node *n = node;

    if (req->max_nodes == 0 || req->max_nodes > GN_API_CRAWL_NODES_MAX)
        gn_api_fail(call, GN_E_INVALID, "invalid max_nodes: expected a number from 1 to 20000");
    else if (req->timeout_s == 0 || req->timeout_s > GN_API_CRAWL_TIMEOUT_S_MAX)
        gn_api_fail(call, GN_E_INVALID, "invalid timeout: expected 1 to 3600 seconds");
    else if (n->closing)
        gn_api_fail(call, GN_E_CLOSED, "cannot start a crawl, because the node is stopping");
    else if (is_crawling(n))
        gn_api_fail(call, GN_E_IN_USE, "another crawl is running on this node. Try again when it has finished");
    else if (gn_overlay_peers_len(gn_host_overlay(n->host)) == 0)
        gn_api_fail(call, GN_E_UNREACHABLE,
                    "cannot start a crawl, because this node knows no peers. See 'ghostnet doctor'");
    else
        start_run(n, call, req);
}

const struct gn_api_ops gn_api_crawl_ops = {.dht_crawl = dht_crawl};
