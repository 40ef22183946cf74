/* node/mainline/selftest.c - runs the steps of the Mainline test in order, until one of them fails. */
#include "node/mainline/selftest.h"

#include "base/check.h"
#include "base/os_random.h"

#define NAMES_TIMEOUT GN_SECONDS(10)
#define NAMES_POLL GN_MS(50)

static void on_test_hosts_resolved(void *owner, const struct gn_addr *addrs, size_t len)
{
    const struct gn_selftest *t = owner;

    gn_mainline_set_bootstrap(t->client, addrs, len);
}

enum gn_err gn_selftest_start(struct gn_selftest *t, const struct gn_mainline_hosts *hosts,
                              const struct gn_mainline *known, gn_time_us now)
{
    uint8_t seed[32], contacts[GN_MAINLINE_SAVED_MAX];
    const enum gn_err err = gn_os_random_fill(seed, sizeof seed);

    GN_CHECK(!t->client);
    if (err)
        return err;
    *t = (struct gn_selftest){.hosts = {.loop = hosts->loop, .resolved = on_test_hosts_resolved, .owner = t},
                              .step_began = now};
    gn_rng_init(&t->rng, seed);
    gn_rng_bytes(&t->rng, seed, sizeof seed);
    t->client = gn_mainline_new(gn_alloc_default(), &t->rng);
    t->writer = t->client ? gn_mainline_open_item(t->client, seed, NULL) : NULL;
    t->reader = t->writer ? gn_mainline_open_item(t->client, seed, NULL) : NULL;
    if (!t->reader) {
        gn_selftest_stop(t);
        return GN_E_NO_MEMORY;
    }
    (void)!gn_mainline_load(t->client, gn_slice_of(contacts, gn_mainline_save(known, contacts)));
    for (size_t i = 0; i < hosts->len; i++)
        gn_mainline_hosts_add(&t->hosts, hosts->hosts[i].text);
    gn_mainline_hosts_resolve(&t->hosts);
    return GN_OK;
}

static void finish_test_step(struct gn_selftest *t, enum gn_err err, unsigned nodes, gn_time_us now)
{
    uint8_t value[GN_MEETING_MAILBOX_BYTES]; /* A mailbox is the largest item of a meeting. */

    GN_CHECK(t->step < GN_SELFTEST_PASSED);
    t->results[t->step] = (struct gn_selftest_result){.err = err, .nodes = nodes, .duration = now - t->step_began};
    t->step_began = now;
    if (err || ++t->step == GN_SELFTEST_PASSED) {
        gn_selftest_stop(t);
    } else if (t->step == GN_SELFTEST_PUT) {
        gn_rng_bytes(&t->rng, value, sizeof value);
        gn_mainline_put(t->client, t->writer, &(struct gn_mainline_put){.value = gn_slice_of(value, sizeof value)},
                        now);
    } else {
        gn_mainline_get(t->client, t->step == GN_SELFTEST_LOOKUP ? t->writer : t->reader, now);
    }
}

gn_time_us gn_selftest_tick(struct gn_selftest *t, struct gn_traversal *traversal, gn_time_us now)
{
    struct gn_mainline_event ev;

    if (t->client && t->step == GN_SELFTEST_NAMES) {
        for (size_t i = 0; i < t->hosts.len; i++)
            if (t->hosts.hosts[i].resolve && now - t->step_began < NAMES_TIMEOUT)
                return now + NAMES_POLL;
        finish_test_step(t, GN_OK, 0, now); /* The saved contacts can replace the hosts. */
    }
    while (t->client) {
        gn_mainline_step(t->client, &ev, now);
        if (ev.type == GN_MAINLINE_NOTHING)
            return gn_mainline_deadline(t->client);
        if (ev.type == GN_MAINLINE_SEND)
            gn_traversal_send(traversal, &ev.to, 0, ev.packet);
        else if (ev.type == GN_MAINLINE_DONE)
            finish_test_step(t, t->step == GN_SELFTEST_LOOKUP && ev.err == GN_E_NOT_FOUND ? GN_OK : ev.err, ev.nodes,
                             now);
    }
    return GN_TIME_NEVER;
}

bool gn_selftest_receive(struct gn_selftest *t, struct gn_slice datagram, const struct gn_addr *from, gn_time_us now)
{
    struct gn_mainline_event ev;

    return t->client && gn_mainline_receive(t->client, &ev, datagram, from, now);
}

void gn_selftest_stop(struct gn_selftest *t)
{
    if (!t->client)
        return;
    t->stats = gn_mainline_stats(t->client);
    t->v4 = gn_mainline_address(t->client, GN_ADDR_V4);
    t->v6 = gn_mainline_address(t->client, GN_ADDR_V6);
    gn_mainline_hosts_cancel(&t->hosts);
    gn_mainline_free(t->client);
    t->client = NULL;
}
