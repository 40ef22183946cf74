/* tests/unit/node/test_crawl.c - the crawl, run against a model of a network in which every lookup is exact. */
#include "tests/support/gn_cmocka.h"

#include <stdlib.h>
#include <string.h>

#include "base/rng.h"
#include "node/observe/crawl.h"

#define K 16U

struct network {
    struct gn_rng rng;
    struct gn_contact *nodes;
    size_t len, dead;      /* The first `dead` nodes are listed, but never reply. */
    unsigned loss_percent; /* The share of queries that get no reply. */
    unsigned full_percent; /* The share of operations that the overlay rejects with GN_E_FULL. */
    unsigned invented;     /* The number of invented, silent contacts in every lookup. */
    bool endless;          /* Every lookup is answered by new nodes that are next to its target. */
    bool skips_first;      /* The first node is in the routing table, but lookups skip it. */
    unsigned operations;
};

static bool happens(struct network *net, unsigned percent)
{
    return gn_rng_below(&net->rng, 100) < percent;
}

static void report_query(struct gn_crawl *c, const struct gn_crawl_task *task, const struct gn_contact *to,
                         bool replies)
{
    struct gn_op_event event = {.type = GN_OPEV_HOP, .hop = {.contact = *to, .status = GN_HOP_ASKED}};

    gn_crawl_event(c, task, &event);
    event.hop.status = replies ? GN_HOP_ANSWERED : GN_HOP_DEAD;
    event.hop.rtt_us = replies ? GN_MS(600) + to->id.b[31] : 0;
    gn_crawl_event(c, task, &event);
}

static struct gn_contact invent_near(struct network *net, const struct gn_id *target)
{
    struct gn_contact contact = {.id = *target};

    gn_rng_bytes(&net->rng, contact.id.b + 16, 16);
    return contact;
}

/* Returns the node that is closest to `target` among those that are farther than `after`, which may be NULL. */
static const struct gn_contact *next_closest(const struct network *net, const struct gn_id *target,
                                             const struct gn_contact *after)
{
    const struct gn_contact *best = NULL;

    for (const struct gn_contact *n = net->nodes; n < net->nodes + net->len; n++)
        if ((!after || gn_id_closer(target, &n->id, &after->id) > 0) &&
            (!best || gn_id_closer(target, &n->id, &best->id) < 0))
            best = n;
    return best;
}

static void run_task(struct network *net, struct gn_crawl *c, const struct gn_crawl_task *task)
{
    const struct gn_id *target = &task->command.target;
    struct gn_contact closest[K];
    struct gn_op_event done = {.type = GN_OPEV_DONE, .closest = closest};

    net->operations++;
    if (happens(net, net->full_percent)) {
        done.err = GN_E_FULL;
    } else if (task->command.type == GN_CMD_PING) {
        const struct gn_contact *n = next_closest(net, &task->command.contact.id, NULL);
        const bool alive = gn_id_eq(&n->id, &task->command.contact.id) && n >= net->nodes + net->dead;
        done.err = alive && !happens(net, net->loss_percent) ? GN_OK : GN_E_TIMEOUT;
        done.rtt_us = GN_MS(600);
    } else {
        for (unsigned i = 0; i < net->invented; i++) {
            const struct gn_contact invented = invent_near(net, target);
            report_query(c, task, &invented, false);
        }
        for (; net->endless && done.closest_len < K; done.closest_len++)
            closest[done.closest_len] = invent_near(net, target);
        for (const struct gn_contact *n = NULL; done.closest_len < K && (n = next_closest(net, target, n));) {
            if (net->skips_first && n == net->nodes)
                continue;
            const bool replies = n >= net->nodes + net->dead && !happens(net, net->loss_percent);
            report_query(c, task, n, replies);
            if (replies)
                closest[done.closest_len++] = *n;
        }
        done.err = done.closest_len ? GN_OK : GN_E_TIMEOUT;
    }
    gn_crawl_event(c, task, &done);
}

/* Crawls the network with up to eight concurrent tasks. The result has no list of nodes. */
static struct gn_api_crawled crawl(struct network *net, uint32_t max_nodes)
{
    const uint8_t seed[32] = {1};
    struct gn_crawl *c = NULL;
    struct gn_api_crawled result;

    gn_rng_init_test(&net->rng, net->len, 1);
    net->nodes = calloc(net->len, sizeof *net->nodes);
    for (size_t i = 0; i < net->len; i++)
        gn_rng_bytes(&net->rng, &net->nodes[i].id, sizeof net->nodes[i].id);
    assert_int_equal(gn_crawl_new(&c, gn_alloc_default(), seed, NULL, max_nodes), GN_OK);
    if (net->skips_first)
        gn_crawl_add(c, &net->nodes[0]);
    while (!gn_crawl_is_finished(c)) {
        struct gn_crawl_task tasks[8];
        size_t len = 0;
        while (len < 8 && gn_crawl_next(c, &tasks[len]))
            len++;
        assert_true(len > 0);
        while (len > 0)
            run_task(net, c, &tasks[--len]);
    }
    assert_int_equal(gn_crawl_result(c, &result), GN_OK);
    assert_int_equal(result.nodes_len, result.counts.size + result.counts.unreachable);
    for (size_t i = 1; i < result.nodes_len; i++)
        assert_true(gn_id_cmp(&result.nodes[i - 1].contact.id, &result.nodes[i].contact.id) < 0);
    gn_alloc_free(gn_alloc_default(), result.nodes);
    result.nodes = NULL;
    gn_crawl_free(c);
    free(net->nodes);
    return result;
}

static void every_node_is_found_in_networks_of_any_size(void **state)
{
    static const size_t sizes[] = {1, 2, 3, 12, 13, 16, 17, 100, 1000};

    (void)state;
    for (size_t i = 0; i < sizeof sizes / sizeof *sizes; i++) {
        const struct gn_api_crawled result = crawl(&(struct network){.len = sizes[i]}, (uint32_t)sizes[i]);
        assert_string_equal(result.ended, "complete");
        assert_int_equal(result.counts.size, sizes[i]);
        assert_true(result.counts.lookups <= 4 + sizes[i] / 4);
        assert_in_range(result.rtt.median_us, result.rtt.min_us, result.rtt.p90_us);
        assert_in_range(result.rtt.max_us, GN_MS(600), GN_MS(601));
    }
}

static void loss_departed_nodes_and_a_busy_overlay_hide_less_than_one_percent(void **state)
{
    struct network net = {.len = 1200, .dead = 200, .loss_percent = 20, .full_percent = 30};
    const struct gn_api_crawled result = crawl(&net, 10000);

    (void)state;
    assert_true(result.complete);
    assert_in_range(result.counts.size, 990, 1000);
    assert_int_equal(result.counts.size + result.counts.unreachable, 1200);
}

static void a_peer_that_lookups_skip_is_found_by_a_ping(void **state)
{
    (void)state;
    assert_int_equal(crawl(&(struct network){.len = 50, .skips_first = true}, 100).counts.size, 50);
}

static void invented_contacts_are_limited_and_do_not_displace_real_nodes(void **state)
{
    const struct gn_api_crawled result = crawl(&(struct network){.len = 200, .invented = 48}, 300);

    (void)state;
    assert_int_equal(result.counts.size, 200);
    assert_int_equal(result.counts.unreachable, 300);
    assert_string_equal(result.ended, "node-limit");
}

static struct gn_contact contact_at(uint8_t id, const char *address)
{
    struct gn_contact contact = {.id = {{id}}};

    assert_int_equal(gn_addr_parse(&contact.addr, address, strlen(address)), GN_OK);
    return contact;
}

/* Returns the number of pings to a silent contact at `listed`, which a peer at `peer` has returned. */
static unsigned count_pings(const char *peer, const char *listed)
{
    const struct gn_contact sender = contact_at(1, peer);
    const struct gn_op_event hop = {
        .type = GN_OPEV_HOP,
        .hop = {.contact = contact_at(2, listed), .learned_from = sender.id, .status = GN_HOP_ASKED}};
    const uint8_t seed[32] = {1};
    struct gn_crawl *c = NULL;
    struct gn_crawl_task task;
    unsigned pings = 0;

    assert_int_equal(gn_crawl_new(&c, gn_alloc_default(), seed, NULL, 10), GN_OK);
    while (gn_crawl_next(c, &task)) {
        if (task.command.type == GN_CMD_PING) {
            pings++;
        } else {
            report_query(c, &task, &sender, true);
            gn_crawl_event(c, &task, &hop);
        }
        gn_crawl_event(c, &task, &(struct gn_op_event){.type = GN_OPEV_DONE, .err = GN_E_TIMEOUT});
    }
    assert_true(gn_crawl_is_finished(c));
    assert_int_equal(gn_crawl_progress(c).unreachable, 1);
    gn_crawl_free(c);
    return pings;
}

static void a_remote_peer_cannot_direct_pings_to_local_addresses(void **state)
{
    (void)state;
    assert_int_equal(count_pings("203.0.113.1:1", "192.168.1.1:53"), 0);
    assert_int_equal(count_pings("203.0.113.1:1", "[::1]:53"), 0);
    assert_int_equal(count_pings("192.168.1.2:1", "127.0.0.1:53"), 0);
    assert_int_equal(count_pings("203.0.113.1:1", "198.51.100.1:1"), 3);
    assert_int_equal(count_pings("192.168.1.2:1", "192.168.1.3:1"), 3);
    assert_int_equal(count_pings("127.0.0.1:1", "127.0.0.1:2"), 3);
}

static void ids_next_to_every_target_cannot_make_a_crawl_endless(void **state)
{
    struct network net = {.len = 1, .endless = true};

    (void)state;
    assert_string_equal(crawl(&net, 1000).ended, "lookup-limit");
    assert_true(net.operations <= 564);
}

static void a_partial_result_names_its_cause(void **state)
{
    const struct gn_api_crawled limited = crawl(&(struct network){.len = 100}, 40);

    (void)state;
    assert_false(limited.complete);
    assert_string_equal(limited.ended, "node-limit");
    assert_int_equal(limited.counts.size, 40);
    assert_string_equal(crawl(&(struct network){.len = 20, .dead = 20}, 40).ended, "lookups-failed");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_node_is_found_in_networks_of_any_size),
        cmocka_unit_test(loss_departed_nodes_and_a_busy_overlay_hide_less_than_one_percent),
        cmocka_unit_test(a_peer_that_lookups_skip_is_found_by_a_ping),
        cmocka_unit_test(invented_contacts_are_limited_and_do_not_displace_real_nodes),
        cmocka_unit_test(a_remote_peer_cannot_direct_pings_to_local_addresses),
        cmocka_unit_test(ids_next_to_every_target_cannot_make_a_crawl_endless),
        cmocka_unit_test(a_partial_result_names_its_cause),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
