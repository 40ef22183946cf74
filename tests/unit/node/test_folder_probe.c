/* tests/unit/node/test_folder_probe.c - a node responds to the state probes of its folders. */
#include "node/folders/probe.h"
#include "tests/support/gn_cmocka.h"
#include "tests/support/spaces_world.h"

#define CLIENT 3U

static struct spaces_world sw;
static const uint8_t seal_key[32] = {1};

static bool was_refused; /* The last probe ended as if the node had left the folder. */

struct response {
    struct gn_link_stream *stream;
    size_t len;
    bool closed;
};

static void on_data(void *user, struct gn_slice data, bool fin)
{
    (void)fin;
    ((struct response *)user)->len += data.len;
}

static void on_closed(void *user, enum gn_err err)
{
    (void)err;
    was_refused = gn_link_was_bad_request(((struct response *)user)->stream);
    ((struct response *)user)->closed = true;
}

static bool refuses_nobody(void *data, const struct gn_id *peer)
{
    (void)data;
    (void)peer;
    return false;
}

static void report_synced(void *data, struct gn_probe_report *out)
{
    (void)data;
    *out = (struct gn_probe_report){.state = GN_FOLDERS_SYNCED};
}

static void ignore(void *data)
{
    (void)data;
}

/* Sends the first `len` bytes of a report to node 0, and returns the size of the response. */
static size_t probe_with(size_t len)
{
    static const struct gn_link_stream_ops ops = {.data = on_data, .closed = on_closed};
    struct gn_host *client = sw.w.nodes[CLIENT].host, *server = sw.w.nodes[0].host;
    uint8_t bytes[GN_PROBE_REPORT_BYTES];
    struct gn_addr listen[2];
    struct response response = {0};
    (void)gn_host_listen(server, listen);
    const struct gn_contact peer = {.id = *gn_host_id(server), .addr = listen[0]};
    gn_probe_report_encode(bytes, &(struct gn_probe_parties){seal_key, gn_host_id(client), &peer.id},
                           &(struct gn_probe_report){.state = GN_FOLDERS_SYNCED});
    assert_int_equal(
        gn_links_open(gn_host_links(client), &response.stream, &peer, GN_LINK_FOLDER_STATE, &ops, &response), GN_OK);
    assert_int_equal(gn_link_write(response.stream, gn_slice_of(bytes, len), true), GN_OK);
    assert_true(world_run(&sw.w, &response.closed));
    return response.len;
}

static void only_a_complete_probe_for_a_known_folder_gets_a_response(void **state)
{
    static const struct gn_probe_owner owner = {
        .report = report_synced, .refuses = refuses_nobody, .changed = ignore, .scan = ignore};
    struct spaces_answer made;
    (void)state;
    spaces_world_start(&sw, NULL);
    assert_int_equal(world_node_start(&sw.w, CLIENT, false), GN_OK);
    assert_int_equal(spaces_make(&sw, 0, &made, false), GN_OK);
    struct gn_probe_server *server = gn_probe_server_new(sw.w.nodes[0].host, gn_alloc_default());
    struct gn_probes *probes = gn_probes_new(server, spaces_parts(&sw, 0, &made.space.id).members, seal_key, &owner);
    assert_int_equal(probe_with(GN_PROBE_REPORT_BYTES), GN_PROBE_REPORT_BYTES);
    assert_int_equal(probe_with(GN_PROBE_REPORT_BYTES - 1U), 0);
    gn_probes_free(probes);
    assert_true(probe_with(GN_PROBE_REPORT_BYTES) == 0 && was_refused);
    gn_probe_server_stop(server);
    gn_probe_server_free(server);
    assert_true(probe_with(GN_PROBE_REPORT_BYTES) == 0 && !was_refused);
    spaces_world_end(&sw);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(only_a_complete_probe_for_a_known_folder_gets_a_response)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
