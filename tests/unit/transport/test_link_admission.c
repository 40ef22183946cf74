/* tests/unit/transport/test_link_admission.c - the first message of a stream and its reply are collected within limits.
 */
#include <string.h>

#include "tests/support/gn_cmocka.h"
#include "tests/support/quic_pair.h"
#include "transport/link/link_admission.h"
#include "transport/link/link_disconnect.h"
#include "transport/link/link_request.h"
#include "transport/link/link_stream.h"
#include "transport/quic/qconn.h"

#define STREAMS (GN_LINK_ADMISSION_MAX + 1U)

struct end {
    struct gn_link_stream *stream;
    char received[32];
    bool fin, closed;
    uint64_t code;
};

static struct {
    struct quic_pair pair;
    struct gn_links *links[2];
    struct gn_link_admission admission;
    struct end clients[STREAMS], server;
    unsigned admitted;
    char message[16];
    struct gn_link_request *request;
    enum gn_err result;
    char reply[4];
} rig;

static gn_time_us now_of(void *ctx)
{
    (void)ctx;
    return rig.pair.now;
}

static void ignore(void *ctx)
{
    (void)ctx;
}

static void on_event(struct quic_pair *p, unsigned side, const struct gn_qengine_event *ev)
{
    (void)p;
    gn_links_event(rig.links[side], ev);
}

static void on_data(void *user, struct gn_slice data, bool fin)
{
    struct end *e = user;
    if (data.len > 0)
        memcpy(e->received + strlen(e->received), data.data, data.len);
    e->fin = fin;
}

static void on_closed(void *user, enum gn_err err)
{
    struct end *e = user;
    (void)err;
    e->closed = true;
    e->code = gn_link_peer_code(e->stream);
}

static const struct gn_link_stream_ops ops = {.data = on_data, .closed = on_closed};

/* Takes the stream over if the message starts with 'y', and otherwise responds with "no". */
static void admit(void *owner, struct gn_link_stream *stream, struct gn_slice message)
{
    (void)owner;
    rig.admitted++;
    memcpy(rig.message, message.data, message.len);
    if (message.data[0] != 'y') {
        assert_int_equal(gn_link_write(stream, gn_slice_str("no"), true), GN_OK);
        return;
    }
    rig.server.stream = stream;
    gn_link_hand_over(stream, &ops, &rig.server);
}

static size_t measure_sentence(struct gn_slice data)
{
    const uint8_t *end = memchr(data.data, '.', data.len);
    return end ? (size_t)(end - data.data) + 1U : 0;
}

static const struct gn_link_protocol fixed = {
    .kind = GN_LINK_FOLDER, .is_bulk = true, .message_max = 4, .admit = admit};
static const struct gn_link_protocol variable = {
    .kind = GN_LINK_FOLDER, .message_max = 8, .message_min = 1, .measure = measure_sentence, .admit = admit};

static void run_seconds(unsigned seconds)
{
    for (unsigned i = 0; i < seconds; i++) {
        (void)quic_pair_run(&rig.pair, GN_SECONDS(1), NULL);
        for (unsigned side = 0; side < 2; side++) {
            gn_links_sweep(rig.links[side]);
            gn_links_rest(rig.links[side]);
        }
    }
}

static void write_text(unsigned client, const char *text, bool fin)
{
    assert_int_equal(gn_link_write(rig.clients[client].stream, gn_slice_str(text), fin), GN_OK);
}

static void open_with(unsigned client, const char *text, bool fin)
{
    const struct gn_contact server = {.id = *gn_qengine_id(rig.pair.side[1].q), .addr = rig.pair.side[1].addr};
    struct end *e = &rig.clients[client];
    assert_int_equal(gn_links_open(rig.links[0], &e->stream, &server, GN_LINK_FOLDER, &ops, e), GN_OK);
    write_text(client, text, fin);
}

static int begin(void **state)
{
    static const struct gn_links_driver driver = {.now = now_of, .wake = ignore, .pump = ignore};
    memset(&rig, 0, sizeof rig);
    quic_pair_init(&rig.pair, 9);
    rig.pair.on_event = on_event;
    rig.pair.side[1].config.streams_max = 2U * STREAMS;
    for (unsigned i = 0; i < 2; i++) {
        const struct gn_links_config config = {.quic = rig.pair.side[i].config, .driver = &driver};
        assert_int_equal(gn_links_new(&rig.links[i], &config), GN_OK);
        rig.pair.side[i].q = gn_links_quic(rig.links[i]);
        rig.pair.side[i].hold = true;
    }
    gn_link_admission_start(&rig.admission, rig.links[1], *state ? &variable : &fixed, NULL);
    return 0;
}

static int end(void **state)
{
    (void)state;
    gn_link_admission_stop(&rig.admission);
    for (unsigned i = 0; i < 2; i++) {
        gn_links_stop(rig.links[i]);
        gn_links_free(rig.links[i]);
        rig.pair.side[i].q = NULL;
    }
    quic_pair_fini(&rig.pair);
    return 0;
}

static void the_new_owner_gets_the_bytes_after_a_split_message_and_has_no_deadline(void **state)
{
    (void)state;
    open_with(0, "ye", false);
    run_seconds(1);
    assert_int_equal(rig.admitted, 0);
    write_text(0, "s.and the rest", true);
    run_seconds(15);
    assert_string_equal(rig.message, "yes.");
    assert_string_equal(rig.server.received, "and the rest");
    assert_true(rig.server.fin && !rig.server.closed);
}

static void only_a_bulk_stream_gets_a_large_window_before_its_first_message(void **state)
{
    (void)state;
    open_with(0, "", false);
    run_seconds(1);
    const struct gn_link_stream *s = rig.clients[0].stream;
    const struct gn_qengine_link *link = gn_qconn_find(rig.pair.side[0].q, s->conn->conn);
    assert_int_equal(ngtcp2_conn_get_max_stream_data_left(link->conn, s->id) >= 1000000,
                     rig.admission.protocol->is_bulk);
}

static void a_truncated_message_of_fixed_size_is_a_bad_request(void **state)
{
    (void)state;
    open_with(0, "yes", true);
    run_seconds(2);
    assert_int_equal(rig.admitted, 0);
    assert_int_equal(rig.clients[0].code, GN_LINK_BAD_REQUEST);
}

static void a_truncated_or_endless_message_of_variable_size_gets_a_response(void **state)
{
    (void)state;
    open_with(0, "n", true);
    open_with(1, "no end at all", false);
    run_seconds(1);
    write_text(1, "yes.", false);
    run_seconds(1);
    assert_int_equal(rig.admitted, 2);
    assert_string_equal(rig.clients[0].received, "no");
    assert_string_equal(rig.clients[1].received, "no");
}

static void incomplete_and_rejected_streams_expire(void **state)
{
    (void)state;
    open_with(0, "ye", false);
    open_with(1, "nope", false);
    run_seconds(9);
    assert_false(rig.clients[0].closed || rig.clients[1].closed);
    run_seconds(4);
    assert_int_equal(rig.clients[0].code, GN_LINK_BUSY);
    assert_true(rig.clients[1].closed);
}

static void check_limit(unsigned limit, const char *text)
{
    open_with(0, text, false);
    run_seconds(1);
    for (unsigned i = 1; i < limit; i++)
        open_with(i, text, false);
    run_seconds(2);
    assert_false(rig.clients[0].closed);
    open_with(limit, "yes.", false);
    run_seconds(2);
    assert_non_null(rig.server.stream);
    for (unsigned i = 0; i <= limit; i++)
        assert_int_equal(rig.clients[i].closed, i == 0);
}

static void a_peer_with_too_many_incomplete_messages_loses_its_oldest_stream(void **state)
{
    (void)state;
    check_limit(GN_LINK_ADMISSION_PER_PEER, "y");
}

static void rejected_streams_count_towards_the_total_limit(void **state)
{
    (void)state;
    check_limit(GN_LINK_ADMISSION_MAX, "nope");
}

#define FIXED(test) cmocka_unit_test_setup_teardown(test, begin, end)
#define VARIABLE(test) cmocka_unit_test_prestate_setup_teardown(test, begin, end, &rig)

/* Takes the stream over if the reply has the maximum size. */
static void on_reply(void *user, enum gn_err err, struct gn_slice reply, struct gn_link_stream *stream)
{
    struct end *e = user;
    assert_null(rig.request);
    rig.result = err;
    if (reply.len > 0)
        memcpy(rig.reply, reply.data, reply.len);
    e->stream = stream;
    if (reply.len == 3)
        gn_link_hand_over(stream, &ops, e);
}

static void request(const char *text)
{
    const struct gn_link_request_config config = {
        .kind = GN_LINK_FOLDER,
        .peer = {.id = *gn_qengine_id(rig.pair.side[1].q), .addr = rig.pair.side[1].addr},
        .message = gn_slice_str(text),
        .reply_max = 3,
        .done = on_reply,
        .user = &rig.clients[0]};
    rig.result = GN_E_AGAIN;
    assert_int_equal(gn_link_request_start(&rig.request, rig.links[0], &config), GN_OK);
    run_seconds(2);
}

static void a_reply_ends_with_the_stream_or_at_its_maximum_size(void **state)
{
    (void)state;
    request("nnnn");
    assert_int_equal(rig.result, GN_OK);
    assert_string_equal(rig.reply, "no");
    request("yyyy");
    assert_int_equal(gn_link_write(rig.server.stream, gn_slice_str("abcde"), false), GN_OK);
    run_seconds(50);
    assert_string_equal(rig.reply, "abc");
    assert_string_equal(rig.clients[0].received, "de");
}

static void a_request_fails_if_it_is_rejected_or_gets_no_reply(void **state)
{
    (void)state;
    request("y");
    assert_int_equal(rig.result, GN_E_UNSUPPORTED);
    request("yyyy");
    gn_link_keep_alive(rig.server.stream, GN_SECONDS(5));
    run_seconds(40);
    assert_non_null(rig.request);
    run_seconds(5);
    assert_int_equal(rig.result, GN_E_TIMEOUT);
    assert_int_equal(rig.admitted, 1);
}

static void a_request_on_an_earlier_connection_is_repeated_once(void **state)
{
    (void)state;
    request("nnnn");
    request("yyyy");
    for (unsigned i = 0; i < 2; i++) {
        assert_non_null(rig.request);
        gn_link_disconnect(rig.links[1], gn_qengine_id(rig.pair.side[0].q));
        run_seconds(4);
        assert_int_equal(rig.admitted, 3);
    }
    assert_int_equal(rig.result, GN_E_CLOSED);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        FIXED(the_new_owner_gets_the_bytes_after_a_split_message_and_has_no_deadline),
        VARIABLE(the_new_owner_gets_the_bytes_after_a_split_message_and_has_no_deadline),
        FIXED(only_a_bulk_stream_gets_a_large_window_before_its_first_message),
        VARIABLE(only_a_bulk_stream_gets_a_large_window_before_its_first_message),
        FIXED(a_truncated_message_of_fixed_size_is_a_bad_request),
        VARIABLE(a_truncated_or_endless_message_of_variable_size_gets_a_response),
        FIXED(incomplete_and_rejected_streams_expire),
        FIXED(a_peer_with_too_many_incomplete_messages_loses_its_oldest_stream),
        FIXED(rejected_streams_count_towards_the_total_limit),
        FIXED(a_reply_ends_with_the_stream_or_at_its_maximum_size),
        FIXED(a_request_fails_if_it_is_rejected_or_gets_no_reply),
        FIXED(a_request_on_an_earlier_connection_is_repeated_once),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
