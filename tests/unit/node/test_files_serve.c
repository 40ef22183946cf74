/* tests/unit/node/test_files_serve.c - clients that break the rules, read nothing, or next to nothing. */
#include <stdio.h>
#include <string.h>

#include "node/files/state.h"
#include "node/transfer/server.h"
#include "overlay/files/wire.h"
#include "tests/support/files_villain.h"
#include "tests/support/files_world.h"
#include "tests/support/gn_cmocka.h"
#include "transport/quic/state.h"

#define LENGTH ((UINT64_C(24) << 20U) + 777U)
#define REFUSAL (GN_FRAMES_HEADER + GN_FILE_WIRE_REPLY) /* Size of a reply without a body, in its frame. */

static struct world w;
static struct world_answer a;
static char src[1024], dst[1024], uri[4200];
static uv_timer_t sips;
static bool sips_on;

static int start(void **state)
{
    (void)state;
    world_start_with_file(&w, 4, LENGTH, src, dst); /* nodes 2 and 3 are for clients */
    return 0;
}

static int end(void **state)
{
    (void)state;
    if (sips_on)
        uv_close((uv_handle_t *)&sips, NULL);
    sips_on = false;
    world_end(&w);
    return 0;
}

struct client {
    struct gn_link_stream *stream;
    size_t got, used;
    bool closed, up;
    enum gn_err err;
};

static void client_data(void *user, struct gn_slice data, bool fin)
{
    struct client *c = user;
    (void)fin;
    c->got += data.len;
    gn_link_consume(c->stream, data.len);
}

static void client_up(void *user)
{
    ((struct client *)user)->up = true;
}

static void client_closed(void *user, enum gn_err err)
{
    struct client *c = user;
    c->stream = NULL;
    c->closed = true;
    c->err = err;
}

static const struct gn_link_stream_ops client_ops = {
    .data = client_data, .writable = client_up, .closed = client_closed};

static void open_without_offer(struct client *c)
{
    struct gn_addr listen[2];
    (void)gn_host_listen(w.nodes[0].host, listen);
    struct gn_contact peer = {.id = *gn_host_id(w.nodes[0].host), .addr = listen[0]};
    memset(c, 0, sizeof *c);
    assert_int_equal(gn_links_open(gn_host_links(w.nodes[2].host), &c->stream, &peer, GN_LINK_FILE, &client_ops, c),
                     GN_OK);
    assert_true(gn_link_stands(c->stream) || world_run(&w, &c->up));
}

static void open_client(struct client *c)
{
    open_without_offer(c);
    villain_send_offer(c->stream);
}

/* Fills `len` bytes with copies of a request from node `from` to node 0. */
static void write_requests(uint8_t *bytes, size_t len, unsigned from, const struct gn_file_wire_request *r)
{
    for (size_t i = 0; i < len; i += GN_FILE_WIRE_BLIND)
        gn_file_wire_blind_write(bytes + i, r, gn_host_id(w.nodes[from].host), gn_host_id(w.nodes[0].host));
}

static void assert_refused(struct client *c, const uint8_t *bytes, size_t len)
{
    assert_int_equal(gn_link_write(c->stream, gn_slice_of(bytes, len), false), GN_OK);
    assert_true(world_run(&w, &c->closed));
    assert_int_equal(c->err, GN_E_REFUSED);
}

static void a_malformed_request_ends_the_stream(void **state)
{
    static const uint8_t bytes[GN_FILE_WIRE_BLIND] = {7};
    struct client c;
    (void)state;
    open_client(&c);
    assert_refused(&c, bytes, sizeof bytes);
    assert_true(c.got <= GN_FRAMES_ACCEPT_LEN);
}

static void a_request_before_the_offer_ends_the_stream(void **)
{
    uint8_t bytes[GN_FILE_WIRE_BLIND];
    struct client c;
    assert_int_equal(world_share(&w, 0, &a, src), GN_OK);
    const struct gn_file_wire_request r = {.op = GN_FILE_WIRE_OP_INFO, .content = a.root};
    write_requests(bytes, sizeof bytes, 2, &r);
    open_without_offer(&c);
    assert_refused(&c, bytes, sizeof bytes);
    assert_int_equal(c.got, 0);
}

static void too_many_unanswered_requests_end_the_stream(void **state)
{
    static uint8_t bytes[GN_FILE_WIRE_BLIND * (GN_FILE_WIRE_BLIND_PENDING_MAX + 40U)];
    struct client c;
    (void)state;
    assert_int_equal(world_share(&w, 0, &a, src), GN_OK);
    const struct gn_file_wire_request r = {.op = GN_FILE_WIRE_OP_RANGE, .content = a.root, .count = 256};
    write_requests(bytes, sizeof bytes, 2, &r);
    open_client(&c);
    assert_refused(&c, bytes, sizeof bytes);
}

struct reply_wait {
    struct client *c;
    size_t want;
};

static bool has_replied(void *data)
{
    struct reply_wait *r = data;
    return r->c->got >= r->want;
}

static void unknown_content_and_ranges_behind_the_end_are_refused_politely(void **state)
{
    uint8_t bytes[2U * GN_FILE_WIRE_BLIND];
    struct client c;
    (void)state;
    assert_int_equal(world_share(&w, 0, &a, src), GN_OK);
    struct gn_file_wire_request r = {.op = GN_FILE_WIRE_OP_RANGE, .content = a.root, .first = 256U * 9000U, .count = 1};
    write_requests(bytes, GN_FILE_WIRE_BLIND, 2, &r);
    r = (struct gn_file_wire_request){.op = GN_FILE_WIRE_OP_INFO};
    write_requests(bytes + GN_FILE_WIRE_BLIND, GN_FILE_WIRE_BLIND, 2, &r);
    open_client(&c);
    assert_int_equal(gn_link_write(c.stream, gn_slice_of(bytes, sizeof bytes), true), GN_OK);
    struct reply_wait wait = {.c = &c, .want = GN_FRAMES_ACCEPT_LEN + 2U * REFUSAL};
    assert_true(world_run_until(&w, has_replied, &wait));
    assert_true(world_run(&w, &c.closed));
    assert_int_equal(c.err, GN_OK); /* both directions ended in order */
    assert_int_equal(c.got, wait.want);
}

static void client_keeps(void *user, struct gn_slice data, bool fin)
{
    (void)fin;
    ((struct client *)user)->got += data.len;
}

/* Node `from` asks node 0 for 128 MiB and reads nothing by itself. */
static void open_deaf(struct client *c, unsigned from, const struct gn_id *root)
{
    static const struct gn_link_stream_ops deaf = {
        .data = client_keeps, .writable = client_up, .closed = client_closed};
    uint8_t bytes[GN_FILE_WIRE_BLIND * 32U];
    struct gn_file_wire_request r = {.op = GN_FILE_WIRE_OP_RANGE, .content = *root, .count = 256};
    write_requests(bytes, sizeof bytes, from, &r);
    struct gn_addr listen[2];
    (void)gn_host_listen(w.nodes[0].host, listen);
    struct gn_contact peer = {.id = *gn_host_id(w.nodes[0].host), .addr = listen[0]};
    memset(c, 0, sizeof *c);
    assert_int_equal(gn_links_open(gn_host_links(w.nodes[from].host), &c->stream, &peer, GN_LINK_FILE, &deaf, c),
                     GN_OK);
    villain_send_offer(c->stream);
    assert_int_equal(gn_link_write(c->stream, gn_slice_of(bytes, sizeof bytes), false), GN_OK);
}

static void close_all(struct client *clients, unsigned len)
{
    for (unsigned i = 0; i < len; i++) {
        if (clients[i].stream)
            gn_link_drop(clients[i].stream, GN_LINK_DONE);
    }
}

static void a_client_that_reads_nothing_holds_no_more_than_its_share(void **state)
{
    struct gn_files_stats stats;
    struct client c;
    (void)state;
    assert_int_equal(world_share(&w, 0, &a, src), GN_OK);
    open_client(&c);
    gn_link_drop(c.stream, GN_LINK_DONE);
    open_deaf(&c, 2, &a.root);
    world_run_for(&w, 500);
    gn_files_stats(w.nodes[0].files, &stats);
    assert_int_equal(stats.streams, 1);
    assert_true(stats.served_bytes <= 12U << 20U); /* of 128 MiB: the peer's window and our buffers */
    gn_link_drop(c.stream, GN_LINK_DONE);
}

#define DEAF 40U /* streams: more than all buffers are for */

static bool serves_all_deaf_clients(void *data)
{
    struct gn_files_stats stats;
    (void)data;
    gn_files_stats(w.nodes[0].files, &stats);
    return stats.streams == DEAF + 1U;
}

static void clients_that_read_nothing_do_not_stop_the_others(void **state)
{
    static struct client deaf[DEAF];
    (void)state;
    assert_int_equal(world_share(&w, 0, &a, src), GN_OK);
    struct client first;
    open_client(&first); /* the connection stands */
    for (unsigned i = 0; i < DEAF; i++)
        open_deaf(&deaf[i], 2, &a.root);
    assert_true(world_run_until(&w, serves_all_deaf_clients, NULL));
    world_run_for(&w, 1000); /* The deaf clients use up their buffers. */
    assert_true(serves_all_deaf_clients(NULL));
    (void)snprintf(uri, sizeof uri, "%s", a.link);
    assert_int_equal(world_fetch_all(&w, 1, &a, uri, dst), GN_OK);
    assert_true(world_same(src, dst));
    assert_int_equal(a.dropped, 0);
    close_all(deaf, DEAF);
    gn_link_drop(first.stream, GN_LINK_DONE);
}

static bool has_answered_all(void *data)
{
    const struct client *clients = data;
    const size_t reply = GN_FILE_WIRE_REPLY + GN_FILE_WIRE_GROUP * GN_FILE_WIRE_SUM;
    for (unsigned i = 0; i < DEAF; i++) {
        if (clients[i].got != GN_FRAMES_ACCEPT_LEN + GN_FRAMES_HEADER + reply)
            return false;
    }
    return true;
}

static void checksums_are_read_within_the_peers_share_of_buffers(void **state)
{
    static struct client clients[DEAF];
    uint8_t bytes[GN_FILE_WIRE_BLIND];
    (void)state;
    assert_int_equal(world_share(&w, 0, &a, src), GN_OK);
    const struct gn_file_wire_request r = {.op = GN_FILE_WIRE_OP_SUMS, .content = a.root, .count = GN_FILE_WIRE_GROUP};
    gn_file_wire_blind_write(bytes, &r, gn_host_id(w.nodes[2].host), gn_host_id(w.nodes[0].host));
    for (unsigned i = 0; i < DEAF; i++)
        open_client(&clients[i]);
    for (unsigned i = 0; i < DEAF; i++)
        assert_int_equal(gn_link_write(clients[i].stream, gn_slice_of(bytes, sizeof bytes), false), GN_OK);
    assert_true(world_run_until(&w, has_answered_all, clients));
    assert_int_equal(w.nodes[0].files->buffers.used, 0);
    assert_in_range(w.nodes[0].files->buffers.kept, 1, GN_FILES_SERVER_BUFS / 2U);
    close_all(clients, DEAF);
}

/* ---- refusals that are not read ---- */

#define BATCH 500U /* Number of requests that a client sends together. */

/* The file server starts with its transfer server. */
static struct gn_transfer_server *transfer_server(void)
{
    return (struct gn_transfer_server *)w.nodes[0].files->server;
}

static struct gn_transfer_stream *only_stream(void)
{
    struct gn_list_node *n = gn_list_first(&transfer_server()->streams);
    return n ? GN_CONTAINER_OF(n, struct gn_transfer_stream, node) : NULL;
}

static uint64_t count_unacked(void)
{
    uint64_t in_flight = 0;
    return only_stream() && only_stream()->link ? gn_link_unacked(only_stream()->link, &in_flight) : 0;
}

static void open_unread(struct client *c)
{
    static const struct gn_link_stream_ops ops = {.data = client_keeps, .closed = client_closed};
    gn_links_quic(gn_host_links(w.nodes[2].host))->config.stream_window = 1024;
    open_client(c);
    gn_link_hand_over(c->stream, &ops, c);
}

static bool has_delivered(void *data)
{
    const struct client *c = data;
    uint64_t in_flight = 0;
    return c->closed || gn_link_unacked(c->stream, &in_flight) == 0;
}

static void request_unknown(struct client *c)
{
    static uint8_t bytes[BATCH * GN_FILE_WIRE_BLIND];
    write_requests(bytes, sizeof bytes, 2, &(struct gn_file_wire_request){.op = GN_FILE_WIRE_OP_INFO});
    assert_int_equal(gn_link_write(c->stream, gn_slice_of(bytes, sizeof bytes), false), GN_OK);
    assert_true(world_run_until(&w, has_delivered, c));
}

static void unread_refusals_take_little_memory(void **state)
{
    struct client c;
    (void)state;
    open_unread(&c);
    for (unsigned i = 0; i < 40U && !c.closed; i++) {
        request_unknown(&c);
        assert_in_range(count_unacked(), 0, 65U * 1024U);
    }
    assert_true(c.closed);
}

static void a_client_that_reads_its_refusals_late_gets_all_of_them(void **state)
{
    struct client c;
    (void)state;
    open_unread(&c);
    for (unsigned i = 0; i < 9U; i++) /* The replies to the last batch exceed the budget. */
        request_unknown(&c);
    assert_false(c.closed);
    gn_link_hand_over(c.stream, &client_ops, &c);
    gn_link_consume(c.stream, c.got);
    struct reply_wait wait = {.c = &c, .want = GN_FRAMES_ACCEPT_LEN + 9U * BATCH * REFUSAL};
    assert_true(world_run_until(&w, has_replied, &wait));
    gn_link_drop(c.stream, GN_LINK_DONE);
}

/* Lets the timeout expire without a wait. */
static bool is_closed_after_aging(void *data)
{
    if (only_stream())
        only_stream()->active_at = 0;
    return ((struct client *)data)->closed;
}

static void unread_refusals_time_out(void **state)
{
    struct client c;
    (void)state;
    open_unread(&c);
    request_unknown(&c);
    assert_true(world_run_until(&w, is_closed_after_aging, &c));
    assert_int_equal(c.err, GN_E_REFUSED);
}

static bool is_acknowledged(void *data)
{
    (void)data;
    return count_unacked() == 0 && !gn_alarm_is_set(&transfer_server()->tick);
}

static void a_reply_after_a_long_silence_gets_the_whole_timeout(void **state)
{
    static const uint8_t reply[4096];
    struct client c;
    (void)state;
    open_unread(&c);
    assert_true(world_run_until(&w, has_delivered, &c));
    assert_true(world_run_until(&w, is_acknowledged, NULL));
    only_stream()->active_at = 0;
    assert_int_equal(gn_transfer_stream_write(only_stream(), gn_slice_of(reply, sizeof reply)), GN_OK);
    world_run_for(&w, 300);
    assert_false(c.closed);
    gn_link_drop(c.stream, GN_LINK_DONE);
}

/* ---- a full table of streams ---- */

static void a_peer_with_many_streams_replaces_only_its_own(void **state)
{
    static struct client many[8];
    struct gn_transfer_protocol small = *transfer_server()->protocol;
    const struct gn_transfer_protocol *usual = transfer_server()->protocol;
    struct client waiting, late;
    (void)state;
    assert_int_equal(world_share(&w, 0, &a, src), GN_OK);
    small.streams_max = 6;
    transfer_server()->protocol = &small;
    open_deaf(&waiting, 3, &a.root);
    assert_true(world_run_until(&w, has_replied, &(struct reply_wait){&waiting, GN_FRAMES_ACCEPT_LEN + 1U}));
    world_run_for(&w, 300);
    for (size_t i = 0; i < GN_ARRAY_LEN(many); i++)
        open_client(&many[i]);
    assert_true(world_run(&w, &many[2].closed) || waiting.closed);
    open_deaf(&late, 1, &a.root);
    assert_true(world_run_until(&w, has_replied, &(struct reply_wait){&late, GN_FRAMES_ACCEPT_LEN + 1U}));
    transfer_server()->protocol = usual;
    assert_false(waiting.closed || late.closed || many[7].closed);
    close_all(many, GN_ARRAY_LEN(many));
    close_all(&waiting, 1);
    close_all(&late, 1);
}

/* ---- slow ones ---- */

#define SLOW 30U /* streams of each of two peers: more than all buffers are for */

static struct client slow[2][SLOW];

/* Less than a buffer in a minute. */
static void sip(uv_timer_t *timer)
{
    (void)timer;
    for (unsigned i = 0; i < 2U * SLOW; i++) {
        struct client *c = &slow[i / SLOW][i % SLOW];
        size_t n = c->got - c->used < 4000U ? c->got - c->used : 4000U;
        if (!c->stream || n == 0)
            continue;
        c->used += n;
        gn_link_consume(c->stream, n);
    }
}

static size_t count_lent(void)
{
    struct gn_files_server_stats stats;
    gn_files_server_stats(w.nodes[0].files->server, &stats);
    return stats.bufs_lent;
}

static bool one_has_half(void *data)
{
    (void)data;
    return count_lent() >= GN_FILES_SERVER_BUFS / 2U;
}

static bool all_are_lent(void *data)
{
    (void)data;
    return count_lent() == GN_FILES_SERVER_BUFS;
}

static void open_slow(unsigned peer)
{
    gn_links_quic(gn_host_links(w.nodes[2U + peer].host))->config.stream_window = 8192;
    for (unsigned i = 0; i < SLOW; i++)
        open_deaf(&slow[peer][i], 2U + peer, &a.root);
}

static void clients_that_read_next_to_nothing_do_not_stop_the_others(void **state)
{
    (void)state;
    assert_int_equal(world_share(&w, 0, &a, src), GN_OK);
    (void)snprintf(uri, sizeof uri, "%s", a.link);
    assert_int_equal(uv_timer_init(&w.loop, &sips), 0);
    sips_on = true;
    assert_int_equal(uv_timer_start(&sips, sip, 1000, 1000), 0);
    open_slow(0);
    assert_true(world_run_until(&w, one_has_half, NULL));
    world_run_for(&w, 500);
    assert_int_equal(count_lent(), GN_FILES_SERVER_BUFS / 2U); /* and no more: the rest is for others */
    open_slow(1);
    assert_true(world_run_until(&w, all_are_lent, NULL));
    world_run_for(&w, 5000); /* no other peer wants one yet: they may */
    assert_true(all_are_lent(NULL));
    assert_int_equal(world_fetch_all(&w, 1, &a, uri, dst), GN_OK);
    assert_true(world_same(src, dst));
    close_all(slow[0], SLOW);
    close_all(slow[1], SLOW);
}

int main(void)
{
#define T(name) cmocka_unit_test_setup_teardown(name, start, end)
    const struct CMUnitTest tests[] = {
        T(a_malformed_request_ends_the_stream),
        T(a_request_before_the_offer_ends_the_stream),
        T(too_many_unanswered_requests_end_the_stream),
        T(unknown_content_and_ranges_behind_the_end_are_refused_politely),
        T(a_client_that_reads_nothing_holds_no_more_than_its_share),
        T(clients_that_read_nothing_do_not_stop_the_others),
        T(checksums_are_read_within_the_peers_share_of_buffers),
        T(unread_refusals_take_little_memory),
        T(a_client_that_reads_its_refusals_late_gets_all_of_them),
        T(unread_refusals_time_out),
        T(a_reply_after_a_long_silence_gets_the_whole_timeout),
        T(a_peer_with_many_streams_replaces_only_its_own),
        T(clients_that_read_next_to_nothing_do_not_stop_the_others),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
