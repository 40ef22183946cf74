/* tests/unit/node/test_relay_packets.c - a relay on real sockets forwards or drops datagrams of any size. */
#include <string.h>

#include "base/check.h"
#include "node/traversal/traversal.h"
#include "overlay/sodium_crypto.h"
#include "tests/support/files_world.h"
#include "tests/support/gn_cmocka.h"
#include "tests/support/raw_stream.h"

#define UDP_PAYLOAD_MAX 65507U

static struct world w;
static size_t forwarded, last_len;

static bool has_reply(void *data)
{
    return ((const struct raw_stream *)data)->received > 0;
}

static struct gn_relay_frame send_request(struct raw_stream *s, unsigned from, const struct gn_contact *relay,
                                          const struct gn_relay_frame *request)
{
    struct gn_relay_reader reader = {.len = 0};
    struct gn_relay_frame reply;
    uint8_t bytes[GN_RELAY_FRAME_MAX];

    raw_stream_open(s, gn_host_links(w.nodes[from].host), relay, GN_LINK_RELAY,
                    gn_slice_of(bytes, gn_relay_frame_write(bytes, request)));
    assert_true(world_run_until(&w, has_reply, s));
    struct gn_slice data = gn_slice_of(s->first, s->received);

    assert_int_equal(gn_relay_frame_read(&reader, &reply, &data), GN_OK);
    return reply;
}

static void count_forwarded(void *data, const struct gn_udp_packet *packet)
{
    (void)data;
    if (packet->data[0] == GN_RELAY_PACKET) {
        forwarded++;
        last_len = packet->len;
    }
}

static bool has_last_datagram(void *data)
{
    return last_len == *(const size_t *)data;
}

/* The first four datagrams leave exactly GN_UV_UDP_TRAIN_MAX bytes of the relay's send buffer. The address sanitizer
 * sees a write beyond that buffer. */
static void the_largest_datagram_is_dropped_and_overflows_no_buffer(void **state)
{
    static uint8_t datagram[UDP_PAYLOAD_MAX] = {GN_RELAY_PACKET};
    size_t sizes[] = {49286, 49286, 49286, 49286, UDP_PAYLOAD_MAX, GN_UV_UDP_TRAIN_MAX};
    struct raw_stream reservation, circuit;
    struct gn_traversal *traversal = NULL;
    struct gn_addr listen[2];
    struct gn_sodium_identity identity;
    struct gn_crypto crypto;

    (void)state;
    gn_sodium_crypto_identity(&identity, (const uint8_t[32]){1});
    gn_sodium_crypto_init(&crypto, &identity);
    world_start(&w);
    for (unsigned i = 0; i < 3; i++)
        assert_int_equal(world_node_start(&w, i, false), GN_OK);
    const struct gn_traversal_config config = {.loop = &w.loop,
                                               .host = w.nodes[0].host,
                                               .alloc = gn_alloc_default(),
                                               .crypto = &crypto,
                                               .relay = GN_TRAVERSAL_RELAY_ON,
                                               .pool = w.pool};
    assert_int_equal(gn_traversal_new(&traversal, &config), GN_OK);
    (void)gn_host_listen(w.nodes[0].host, listen);
    const struct gn_contact relay = {.id = *gn_host_id(w.nodes[0].host), .addr = listen[0]};
    const struct gn_relay_frame reserve = {.type = GN_RELAY_RESERVE};
    const struct gn_relay_frame connect = {.type = GN_RELAY_CONNECT, .id = *gn_host_id(w.nodes[2].host)};

    assert_int_equal(send_request(&reservation, 2, &relay, &reserve).type, GN_RELAY_RESERVED);
    const struct gn_relay_frame connected = send_request(&circuit, 1, &relay, &connect);

    assert_int_equal(connected.type, GN_RELAY_CONNECTED);
    gn_store_u64(datagram + 1, connected.token);
    gn_uv_udp_set_observer(gn_host_udp(w.nodes[2].host), count_forwarded, NULL);
    world_run_for(&w, 100); /* The relay's buffer must hold no other packet. */
    for (size_t i = 0; i < GN_ARRAY_LEN(sizes) - 1U; i++)
        gn_uv_udp_send_now(gn_host_udp(w.nodes[1].host), &relay.addr, 0, datagram, sizes[i]);
    assert_true(world_run_until(&w, has_last_datagram, &sizes[0]));
    gn_uv_udp_send_now(gn_host_udp(w.nodes[1].host), &relay.addr, 0, datagram, sizes[5]);
    assert_true(world_run_until(&w, has_last_datagram, &sizes[5]));
    assert_in_range(forwarded, 2, 5); /* A small socket buffer loses some datagrams. */
    gn_traversal_close(traversal);
    world_node_stop(&w, 0);
    gn_traversal_free(traversal);
    world_end(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(the_largest_datagram_is_dropped_and_overflows_no_buffer)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
