/* tests/unit/node/test_host.c - one overlay on real sockets: its operations, addresses, strangers' bytes, its end. */
#include <arpa/inet.h>
#include <errno.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/check.h"
#include "base/os_clock.h"
#include "node/host/commands.h"
#include "node/host/host.h"
#include "node/host/store.h"
#include "overlay/io.h"
#include "overlay/msg/record.h"
#include "overlay/sodium_crypto.h"
#include "storage/store/store_ops.h"
#include "tests/support/failing_alloc.h"
#include "tests/support/files_world.h"
#include "tests/support/gn_cmocka.h"
#include "transport/nat/stun/stun.h"

#define OPS_MAX 4096U /* of one host */

struct heard {
    unsigned calls, dones;
    bool done;
    enum gn_err err;
    enum gn_err again; /* what a command from within the callback came to */
    unsigned stored;
    gn_time_us rtt_us;
    bool asks_again;
};

static struct world w;

static void on_event(void *data, const struct gn_op_event *ev)
{
    struct heard *o = data;
    o->calls++;
    if (ev->type != GN_OPEV_DONE)
        return;
    o->dones++;
    o->done = true;
    o->err = ev->err;
    o->stored = ev->stored;
    o->rtt_us = ev->rtt_us;
    if (o->asks_again) {
        gn_op_id op = 0;
        o->again = gn_host_command(w.nodes[0].host, &op, &(struct gn_command){.type = GN_CMD_FIND}, NULL, NULL);
    }
}

static struct gn_contact contact(unsigned i)
{
    struct gn_addr listen[2];
    assert_int_equal(gn_host_listen(w.nodes[i].host, listen), 1);
    return (struct gn_contact){.id = *gn_host_id(w.nodes[i].host), .addr = listen[0]};
}

static int start(void **state)
{
    (void)state;
    world_start(&w);
    for (unsigned i = 0; i < 2; i++)
        assert_int_equal(world_node_start(&w, i, false), GN_OK);
    return 0;
}

static int finish(void **state)
{
    (void)state;
    world_end(&w);
    return 0;
}

static enum gn_err run(struct heard *o, const struct gn_command *command)
{
    gn_op_id op = 0;
    *o = (struct heard){0};
    assert_int_equal(gn_host_command(w.nodes[0].host, &op, command, on_event, o), GN_OK);
    assert_true(op != 0 && o->calls == 0); /* never from within the call */
    assert_true(world_run(&w, &o->done));
    return o->err;
}

static enum gn_err ping(struct heard *o)
{
    return run(o, &(struct gn_command){.type = GN_CMD_PING, .contact = contact(1)});
}

/* ---- operations ---- */

static void an_operation_ends_once_and_never_within_the_call(void **state)
{
    struct heard o;
    gn_op_id op = 0;
    (void)state;
    assert_int_equal(ping(&o), GN_OK);
    assert_true(o.dones == 1 && o.rtt_us > 0);
    assert_int_equal(run(&o, &(struct gn_command){.type = GN_CMD_FORGET}), GN_E_NOT_FOUND);
    assert_int_equal(run(&o, &(struct gn_command){.type = (enum gn_command_type)99}), GN_E_INVALID);
    assert_int_equal(run(&o, &(struct gn_command){.type = GN_CMD_PING}), GN_E_INVALID); /* no address */
    assert_int_equal(run(&o, &(struct gn_command){.type = GN_CMD_PUT, .record = gn_slice_str("junk")}), GN_E_MALFORMED);
    /* there need be no listener */
    assert_int_equal(gn_host_command(w.nodes[0].host, &op, &(struct gn_command){.type = GN_CMD_REPUBLISH}, NULL, NULL),
                     GN_OK);
    world_run_for(&w, 5);
    assert_int_equal(gn_overlay_ops_len(gn_host_overlay(w.nodes[0].host)), 0);
}

static void a_cancelled_operation_says_so_once(void **state)
{
    struct heard waiting = {0}, running = {0};
    gn_op_id op = 0;
    struct gn_contact silent = contact(1);
    (void)state;
    silent.id.b[0] ^= 1U; /* no node there opens what is sealed for this id */
    struct gn_command c = {.type = GN_CMD_BOOTSTRAP, .contact = silent};
    assert_int_equal(gn_host_command(w.nodes[0].host, &op, &c, on_event, &waiting), GN_OK);
    gn_host_cancel(w.nodes[0].host, op); /* it has not begun yet */
    assert_true(world_run(&w, &waiting.done));
    assert_true(waiting.err == GN_E_CANCELLED && waiting.dones == 1);
    assert_int_equal(gn_host_command(w.nodes[0].host, &op, &c, on_event, &running), GN_OK);
    world_run_for(&w, 5);
    assert_int_equal(running.calls, 0);
    gn_host_cancel(w.nodes[0].host, op);
    assert_true(world_run(&w, &running.done));
    gn_host_cancel(w.nodes[0].host, op); /* it is over: nothing happens */
    gn_host_cancel(w.nodes[0].host, 0);
    world_run_for(&w, 5);
    assert_true(running.err == GN_E_CANCELLED && running.dones == 1);
}

static void an_abandoned_operation_ends_without_a_callback(void **)
{
    struct heard queued = {}, running = {};
    gn_op_id op = 0;
    struct gn_command c = {.type = GN_CMD_BOOTSTRAP, .contact = contact(1)};
    c.contact.id.b[0] ^= 1U; /* No node responds to this id. */
    assert_int_equal(gn_host_command(w.nodes[0].host, &op, &c, on_event, &queued), GN_OK);
    gn_host_abandon(w.nodes[0].host, op);
    assert_int_equal(gn_host_command(w.nodes[0].host, &op, &c, on_event, &running), GN_OK);
    world_run_for(&w, 5);
    assert_int_equal(gn_overlay_ops_len(gn_host_overlay(w.nodes[0].host)), 1);
    gn_host_abandon(w.nodes[0].host, op);
    world_run_for(&w, 5);
    assert_int_equal(gn_overlay_ops_len(gn_host_overlay(w.nodes[0].host)), 0);
    assert_int_equal(queued.calls + running.calls, 0);
}

static bool want_no_hops(void *, const struct gn_command *)
{
    return false;
}

static void abandon_operation(void *, enum gn_command_type, const struct gn_op_event *event)
{
    gn_host_abandon(w.nodes[0].host, event->op);
}

static void ignore_record(void *, const struct gn_store_entry *)
{
}

static void an_operation_that_its_watcher_abandons_gets_no_callback(void **)
{
    static const struct gn_host_watcher watcher = {
        .on_command = want_no_hops, .on_event = abandon_operation, .on_stored = ignore_record};
    struct heard abandoned = {};
    gn_op_id op = 0;
    const struct gn_command c = {.type = GN_CMD_BOOTSTRAP, .contact = contact(1)};
    assert_int_equal(gn_host_command(w.nodes[0].host, &op, &c, on_event, &abandoned), GN_OK);
    gn_host_cancel(w.nodes[0].host, op);
    gn_host_watch(w.nodes[0].host, &watcher);
    world_run_for(&w, 5);
    gn_host_watch(w.nodes[0].host, NULL);
    assert_int_equal(abandoned.calls, 0);
}

static void operations_are_bounded_and_the_close_ends_them_all(void **state)
{
    static struct heard ops[OPS_MAX];
    gn_op_id op = 0;
    struct gn_contact silent = contact(1);
    unsigned full = 0, cancelled = 0;
    (void)state;
    memset(ops, 0, sizeof ops);
    silent.id.b[0] ^= 1U;
    struct gn_command c = {.type = GN_CMD_BOOTSTRAP, .contact = silent};
    for (size_t i = 0; i < OPS_MAX; i++) {
        ops[i].asks_again = true;
        assert_int_equal(gn_host_command(w.nodes[0].host, &op, &c, on_event, &ops[i]), GN_OK);
    }
    assert_int_equal(gn_host_command(w.nodes[0].host, &op, &c, on_event, &ops[0]), GN_E_FULL);
    assert_int_equal(op, 0);
    for (size_t i = 0; i < OPS_MAX; i++)
        ops[i].asks_again = i < 200; /* these run; the overlay has room for 256 */
    world_run_for(&w, 5);
    world_node_stop(&w, 0);
    for (size_t i = 0; i < OPS_MAX; i++) {
        assert_int_equal(ops[i].dones, 1);
        full += ops[i].err == GN_E_FULL;
        cancelled += ops[i].err == GN_E_CANCELLED;
        if (ops[i].asks_again)
            assert_int_equal(ops[i].again, GN_E_CLOSED); /* a callback that is told of the end cannot begin anew */
    }
    assert_int_equal(full, 0); /* the others have waited in the queue */
    assert_int_equal(cancelled, OPS_MAX);
}

static void commands_beyond_the_limit_wait_and_can_be_cancelled(void **state)
{
    static struct heard ops[600];
    const struct gn_command ping = {.type = GN_CMD_PING, .contact = contact(1)};
    gn_op_id op = 0;
    (void)state;
    memset(ops, 0, sizeof ops);
    for (size_t i = 0; i < GN_ARRAY_LEN(ops); i++)
        assert_int_equal(gn_host_command(w.nodes[0].host, &op, &ping, on_event, &ops[i]), GN_OK);
    gn_host_cancel(w.nodes[0].host, op);
    for (size_t i = 0; i < GN_ARRAY_LEN(ops); i++) {
        for (unsigned waits = 0; ops[i].dones == 0 && waits < 2000; waits++)
            world_run_for(&w, 5);
        assert_int_equal(ops[i].dones, 1);
        assert_int_equal(ops[i].err, i + 1 < GN_ARRAY_LEN(ops) ? GN_OK : GN_E_CANCELLED);
    }
}

static void a_value_too_long_for_a_datagram_goes_by_stream(void **state)
{
    static uint8_t value[GN_RECORD_VALUE_MAX], bytes[GN_RECORD_BYTES_MAX];
    struct gn_sodium_identity identity;
    struct gn_crypto crypto;
    struct heard o;
    size_t len = 0;
    uint8_t seed[32] = {1};
    (void)state;
    gn_sodium_crypto_identity(&identity, seed);
    gn_sodium_crypto_init(&crypto, &identity);
    assert_int_equal(run(&o, &(struct gn_command){.type = GN_CMD_BOOTSTRAP, .contact = contact(1)}), GN_OK);
    memset(value, 'v', sizeof value);
    struct gn_record r = {
        .kind = GN_RECORD_IMMUTABLE, .expiry = gn_os_clock_wall() + 600, .value = gn_slice_of(value, sizeof value)};
    assert_int_equal(gn_record_sign(&r, bytes, &len, sizeof bytes, &crypto), GN_OK);
    struct gn_command put = {.type = GN_CMD_PUT, .flags = GN_CMDF_KEEP, .record = gn_slice_of(bytes, len)};
    assert_int_equal(run(&o, &put), GN_OK);
    assert_int_equal(o.stored, 2);
    assert_true(gn_links_connected(gn_host_links(w.nodes[0].host), gn_host_id(w.nodes[1].host)));
    struct gn_store_stats stats;
    assert_int_equal(gn_store_stats(w.nodes[1].store, &stats), GN_OK);
    assert_true(stats.all.count == 1 && stats.all.bytes >= sizeof value);
    struct gn_host_counters counters;
    gn_host_counters(w.nodes[0].host, &counters);
    assert_true(counters.store_commits > 0 && counters.store_errors == 0 && counters.quic.packets_in > 0);
}

/* ---- its identity ---- */

static void a_host_hands_out_addresses_that_can_be_dialled(void **state)
{
    struct gn_addr addrs[GN_HOST_ADDRS_MAX], any = {.family = GN_ADDR_V4}, bound[2];
    (void)state;
    assert_int_equal(gn_host_addrs(w.nodes[0].host, addrs), 1);
    struct gn_contact self = contact(0);
    assert_true(gn_addr_eq(&addrs[0], &self.addr) && self.addr.port != 0);
    assert_int_equal(world_host_start(&w, 2, &any), GN_OK);
    assert_int_equal(gn_host_listen(w.nodes[2].host, bound), 1);
    size_t len = gn_host_addrs(w.nodes[2].host, addrs);
    assert_in_range(len, 1, GN_HOST_ADDRS_MAX);
    for (size_t i = 0; i < len; i++) {
        assert_true(gn_addr_is_usable(&addrs[i]) && addrs[i].port == bound[0].port);
        if (i + 1 < len)
            assert_false(gn_addr_is_loopback(&addrs[i])); /* of use on one machine only: last */
        for (size_t j = 0; j < i; j++)
            assert_false(gn_addr_eq(&addrs[i], &addrs[j]));
    }
}

static void after_the_network_changed_the_port_is_the_same_and_it_answers(void **state)
{
    struct heard o;
    (void)state;
    struct gn_contact before = contact(0);
    assert_int_equal(ping(&o), GN_OK);
    gn_host_network_changed(w.nodes[0].host);
    gn_host_network_changed(w.nodes[1].host);
    struct gn_contact after = contact(0);
    assert_true(gn_addr_eq(&before.addr, &after.addr));
    assert_int_equal(ping(&o), GN_OK);
}

static bool no_address; /* nothing can be bound: the interface has lost its address */

/* Takes the place of the C library's. */
int failing_bind(int fd, const struct sockaddr *addr, socklen_t len) __asm__("bind");

int failing_bind(int fd, const struct sockaddr *addr, socklen_t len)
{
    if (no_address) {
        errno = EADDRNOTAVAIL;
        return -1;
    }
    return (int)syscall(SYS_bind, fd, addr, len);
}

static bool listens(void *data)
{
    struct gn_addr bound[2];
    (void)data;
    return gn_host_listen(w.nodes[0].host, bound) == 1;
}

static void an_address_that_was_away_is_listened_on_again(void **state)
{
    struct heard o;
    (void)state;
    struct gn_contact before = contact(0);
    no_address = true;
    gn_host_network_changed(w.nodes[0].host);
    assert_false(listens(NULL));
    gn_host_network_changed(w.nodes[0].host);
    no_address = false;
    assert_true(world_run_until(&w, listens, NULL)); /* although nothing says that it is back */
    struct gn_contact after = contact(0);
    assert_true(gn_addr_eq(&before.addr, &after.addr));
    assert_int_equal(ping(&o), GN_OK);
    no_address = true;
    gn_host_network_changed(w.nodes[0].host);
    no_address = false;
    gn_host_network_changed(w.nodes[0].host);
    assert_true(listens(NULL));
}

static void a_port_that_is_taken_is_named_and_nothing_is_left(void **state)
{
    struct gn_addr taken = contact(1).addr;
    (void)state;
    assert_int_equal(world_host_start(&w, 2, &taken), GN_E_IN_USE);
    assert_null(w.nodes[2].host);
    world_run_for(&w, 5); /* what was opened is closed */
    taken = (struct gn_addr){.family = GN_ADDR_V4, .ip = {203, 0, 113, 1}};
    assert_int_not_equal(world_host_start(&w, 2, &taken), GN_OK); /* not an address of this machine */
    world_run_for(&w, 5);
}

/* ---- strangers ---- */

static void bytes_of_strangers_are_counted_and_change_nothing(void **state)
{
    struct heard o;
    struct gn_host_counters before, after;
    uint8_t junk[1400];
    struct gn_addr to = contact(0).addr;
    struct sockaddr_in sa = {.sin_family = AF_INET, .sin_port = htons(to.port)};
    int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    (void)state;
    assert_true(fd >= 0);
    memcpy(&sa.sin_addr, to.ip, 4);
    gn_host_counters(w.nodes[0].host, &before);
    for (unsigned i = 0; i < 512; i++) {
        memset(junk, (int)i, sizeof junk);
        size_t len = (size_t)i * 37U % sizeof junk; /* all first bytes, empty ones, long ones */
        assert_int_equal(sendto(fd, junk, len, 0, (struct sockaddr *)&sa, sizeof sa), (ssize_t)len);
        if (i % 64 == 63)
            world_run_for(&w, 2);
    }
    (void)close(fd);
    world_run_for(&w, 2);
    gn_host_counters(w.nodes[0].host, &after);
    assert_true(after.udp.packets_in - before.udp.packets_in > 256);
    assert_int_equal(gn_links_len(gn_host_links(w.nodes[0].host)), 0);
    assert_int_equal(gn_host_seal_counters(w.nodes[0].host)->queries_opened, 0);
    assert_int_equal(gn_overlay_peers_len(gn_host_overlay(w.nodes[0].host)), 0);
    assert_int_equal(ping(&o), GN_OK); /* and it is well */
}

static void a_stranger_learns_by_stun_how_it_is_seen(void **state)
{
    static const uint8_t id[GN_STUN_ID] = {1, 2, 3};
    uint8_t question[GN_STUN_HEADER], answer[128];
    struct gn_addr to = contact(0).addr, mapped;
    struct sockaddr_in sa = {.sin_family = AF_INET, .sin_port = htons(to.port)}, own = {0};
    socklen_t own_len = sizeof own;
    struct gn_writer writer;
    struct gn_stun m;
    int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    (void)state;
    memcpy(&sa.sin_addr, to.ip, 4);
    assert_int_equal(connect(fd, (struct sockaddr *)&sa, sizeof sa), 0);
    assert_int_equal(getsockname(fd, (struct sockaddr *)&own, &own_len), 0);
    gn_stun_begin(&writer, question, sizeof question, GN_STUN_REQUEST, GN_STUN_BINDING, id);
    assert_int_equal(send(fd, question, gn_stun_end(&writer), 0), sizeof question);
    ssize_t got = -1;
    for (unsigned i = 0; got < 0 && i < 200; i++) {
        world_run_for(&w, 5);
        got = recv(fd, answer, sizeof answer, 0);
    }
    (void)close(fd);
    assert_true(got > 0);
    assert_int_equal(gn_stun_read(&m, answer, (size_t)got), GN_OK);
    assert_true(gn_stun_find_addr(&m, &mapped, GN_STUN_XOR_MAPPED_ADDRESS));
    assert_int_equal(mapped.port, ntohs(own.sin_port));
    assert_true(gn_addr_is_loopback(&mapped));
}

/* ---- its store ---- */

static unsigned providing;
static const struct gn_store_ops *quick;

static enum gn_err commit_slowly(struct gn_store *s)
{
    (void)usleep(25000); /* the next batch waits for the flush, or 50 ms */
    return quick->commit(s);
}

static void on_provided(void *data, const struct gn_op_event *ev)
{
    (void)data;
    providing -= ev->type == GN_OPEV_DONE;
}

/* Writes of one key wait for each other: when one is committed the next comes at once, in a batch of its own. */
static void after_a_flush_the_store_is_free_for_others(void **state)
{
    struct heard o;
    gn_op_id op = 0;
    (void)state;
    for (unsigned i = 2; i < WORLD_NODES; i++)
        assert_int_equal(world_node_start(&w, i, false), GN_OK);
    for (unsigned i = 1; i < WORLD_NODES; i++)
        assert_int_equal(run(&o, &(struct gn_command){.type = GN_CMD_BOOTSTRAP, .contact = contact(i)}), GN_OK);
    quick = w.nodes[0].store->ops;
    struct gn_store_ops slow = *quick;

    slow.commit = commit_slowly;
    w.nodes[0].store->ops = &slow;
    for (uint8_t round = 1; round <= 10; round++) {
        struct gn_command provide = {.type = GN_CMD_PROVIDE, .target = {{round}}};
        for (unsigned i = 1; i < WORLD_NODES; i++, providing++)
            assert_int_equal(gn_host_command(w.nodes[i].host, &op, &provide, on_provided, NULL), GN_OK);
        while (providing > 0) {
            world_run_for(&w, 20);
            gn_host_flush(w.nodes[0].host);
            assert_int_equal(gn_store_begin(w.nodes[0].store), GN_OK);
            gn_store_rollback(w.nodes[0].store);
        }
    }
    w.nodes[0].store->ops = quick;
}

/* ---- its life ---- */

static bool knows_a_peer(void *data)
{
    (void)data;
    return gn_overlay_peers_len(gn_host_overlay(w.nodes[0].host)) == 1;
}

static void the_saved_table_is_there_at_the_next_start(void **state)
{
    struct heard o;
    (void)state;
    assert_int_equal(run(&o, &(struct gn_command){.type = GN_CMD_BOOTSTRAP, .contact = contact(1)}), GN_OK);
    assert_true(knows_a_peer(NULL));
    gn_host_save_table(w.nodes[0].host);
    gn_host_flush(w.nodes[0].host);
    world_node_stop(&w, 0);
    assert_int_equal(world_node_start(&w, 0, false), GN_OK);
    assert_true(world_run_until(&w, knows_a_peer, NULL)); /* asks those it knew; it was not told of them */
    world_node_stop(&w, 0);
    world_node_wipe(&w, 0);
    assert_int_equal(world_node_start(&w, 0, false), GN_OK);
    assert_int_equal(gn_overlay_peers_len(gn_host_overlay(w.nodes[0].host)), 0);
}

static void a_host_without_memory_at_any_moment_fails_or_works_and_leaks_nothing(void **state)
{
    static struct gn_failing_alloc failing;
    const struct gn_addr listen = {.family = GN_ADDR_V4, .ip = {127, 0, 0, 1}};
    unsigned failed_starts = 0, failed_pings = 0;
    uint64_t n = 1;
    (void)state;
    world_node_stop(&w, 0);
    w.host_alloc = &failing.alloc;
    for (;; n++) {
        struct heard o = {0};
        gn_op_id op = 0;
        struct gn_command c = {.type = GN_CMD_PING, .contact = contact(1), .timeout_us = GN_MS(100)};
        gn_failing_alloc_init(&failing, n);
        enum gn_err err = world_host_start(&w, 0, &listen);
        assert_true(err == GN_OK || failing.failed > 0);
        failed_starts += err != GN_OK;
        if (!err) {
            err = gn_host_command(w.nodes[0].host, &op, &c, on_event, &o);
            assert_true(err == GN_OK || err == GN_E_NO_MEMORY);
            if (!err)
                assert_true(world_run(&w, &o.done));
            assert_true((err == GN_OK && o.err == GN_OK) || failing.failed > 0);
            failed_pings += err != GN_OK || o.err != GN_OK;
        }
        bool failed = failing.failed > 0;
        world_node_stop(&w, 0);
        /* A failed start needs several iterations of the loop to close its handles. */
        assert_true(world_run_until(&w, gn_failing_alloc_is_balanced, &failing));
        if (!failed)
            break;
        assert_true(n < 2000);
    }
    assert_true(failed_starts >= 10 && failed_pings >= 3);
    w.host_alloc = NULL;
}

static void upkeep_has_a_budget_that_other_commands_ignore(void **state)
{
    static struct heard ops[GN_UPKEEP_MAX];
    struct gn_command c = {.type = GN_CMD_BOOTSTRAP, .flags = GN_CMDF_UPKEEP, .contact = contact(1)};
    struct heard user;
    gn_op_id op = 0, refused = 0;
    (void)state;
    c.contact.id.b[0] ^= 1U;
    for (size_t i = 0; i < GN_UPKEEP_MAX; i++)
        assert_int_equal(gn_host_command(w.nodes[0].host, &op, &c, on_event, &ops[i]), GN_OK);
    assert_int_equal(ping(&user), GN_OK);
    assert_int_equal(gn_host_command(w.nodes[0].host, &refused, &c, NULL, NULL), GN_E_FULL);
    gn_host_cancel(w.nodes[0].host, op);
    assert_true(world_run(&w, &ops[GN_UPKEEP_MAX - 1].done));
    assert_int_equal(gn_host_command(w.nodes[0].host, &op, &c, NULL, NULL), GN_OK);
}

static void save_answer(void *owner, const struct gn_store_answer *answer)
{
    *(struct gn_store_answer *)owner = *answer;
}

static void expect_record(void *owner, const struct gn_store_entry *entry)
{
    (void)owner;
    assert_true(entry->record.len > 0);
}

static void a_read_reports_an_unsynced_record_and_a_barrier_waits_for_its_commit(void **state)
{
    struct gn_store_answer last = {0};
    const struct gn_host_store_config config = {.alloc = gn_alloc_default(),
                                                .store = w.nodes[0].store,
                                                .answer = save_answer,
                                                .stored = expect_record,
                                                .owner = &last};
    const struct gn_store_entry entry = {
        .kind = GN_RECORD_IMMUTABLE, .expires_at = gn_os_clock_wall() + 60, .record = gn_slice_str("r")};
    const struct gn_store_request get = {.req = 1, .op = GN_STORE_GET, .entry = entry};
    struct gn_store_request barrier = gn_store_barrier(&entry);
    struct gn_host_store *store;
    (void)state;
    gn_host_flush(w.nodes[0].host);
    assert_int_equal(gn_host_store_new(&store, &config), GN_OK);
    gn_host_store_request(store, &(struct gn_store_request){.op = GN_STORE_PUT, .entry = entry});
    gn_host_store_request(store, &get);
    barrier.req = 2;
    gn_host_store_request(store, &barrier);
    assert_true(last.req == 1 && last.has_unsynced);
    assert_true(gn_host_store_commit(store));
    assert_true(last.req == 2 && last.err == GN_OK);
    gn_host_store_request(store, &get);
    assert_true(last.entries_len == 1 && !last.has_unsynced);
    gn_host_store_free(store);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
#define TEST(name) cmocka_unit_test_setup_teardown(name, start, finish)
        TEST(upkeep_has_a_budget_that_other_commands_ignore),
        TEST(a_read_reports_an_unsynced_record_and_a_barrier_waits_for_its_commit),
        TEST(an_operation_ends_once_and_never_within_the_call),
        TEST(a_cancelled_operation_says_so_once),
        TEST(an_abandoned_operation_ends_without_a_callback),
        TEST(an_operation_that_its_watcher_abandons_gets_no_callback),
        TEST(operations_are_bounded_and_the_close_ends_them_all),
        TEST(commands_beyond_the_limit_wait_and_can_be_cancelled),
        TEST(a_value_too_long_for_a_datagram_goes_by_stream),
        TEST(a_host_hands_out_addresses_that_can_be_dialled),
        TEST(after_the_network_changed_the_port_is_the_same_and_it_answers),
        TEST(an_address_that_was_away_is_listened_on_again),
        TEST(a_port_that_is_taken_is_named_and_nothing_is_left),
        TEST(bytes_of_strangers_are_counted_and_change_nothing),
        TEST(a_stranger_learns_by_stun_how_it_is_seen),
        TEST(after_a_flush_the_store_is_free_for_others),
        TEST(the_saved_table_is_there_at_the_next_start),
        TEST(a_host_without_memory_at_any_moment_fails_or_works_and_leaks_nothing),
#undef TEST
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
