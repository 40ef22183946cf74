/* tests/unit/node/test_files_private.c - a node without the link learns neither a content id nor the content.
 *
 * The curious node's journal has every query, reply and record that its overlay receives, after decryption. The node
 * also poses as a provider, and records every byte of the streams that downloaders open to it.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/os_file.h"
#include "node/files/state.h"
#include "node/host/journal.h"
#include "node/transfer/frames.h"
#include "overlay/files/wire.h"
#include "tests/support/files_villain.h"
#include "tests/support/files_world.h"
#include "tests/support/gn_cmocka.h"

enum { OWNER, FRIEND, CURIOUS };

#define CAPTURE_MAX 65536U
#define MEMBERS 3U

struct capture {
    struct gn_link_stream *stream;
    uint8_t bytes[CAPTURE_MAX];
    size_t len;
    size_t skip; /* bytes that has_blind_request ignores */
};

static struct world w;
static struct world_answer a;
static struct capture posing, replies;
static char journal[1024], copy[1024];

static void on_bytes(void *user, struct gn_slice data, bool fin)
{
    struct capture *c = user;
    (void)fin;
    assert_true(data.len <= CAPTURE_MAX - c->len);
    if (data.len > 0)
        memcpy(c->bytes + c->len, data.data, data.len);
    c->len += data.len;
}

static void on_closed(void *user, enum gn_err err)
{
    (void)user;
    (void)err;
}

static const struct gn_link_stream_ops capture_ops = {.data = on_bytes, .closed = on_closed};

static void *on_accept(void *owner, struct gn_link_stream *stream, const struct gn_contact *peer,
                       const struct gn_link_stream_ops **ops)
{
    (void)owner;
    (void)peer;
    posing.stream = stream;
    *ops = &capture_ops;
    return &posing;
}

static void on_done(void *data, const struct gn_op_event *ev)
{
    if (ev->type == GN_OPEV_DONE)
        *(bool *)data = true;
}

static void run_command(unsigned node, const struct gn_command *command)
{
    bool done = false;
    gn_op_id op;
    assert_int_equal(gn_host_command(w.nodes[node].host, &op, command, on_done, &done), GN_OK);
    assert_true(world_run(&w, &done));
}

static struct gn_contact contact_of(unsigned node)
{
    struct gn_addr listen[2];
    (void)gn_host_listen(w.nodes[node].host, listen);
    return (struct gn_contact){.id = *gn_host_id(w.nodes[node].host), .addr = listen[0]};
}

static void join(unsigned node)
{
    run_command(node, &(struct gn_command){.type = GN_CMD_BOOTSTRAP, .contact = contact_of(CURIOUS)});
}

static int start(void **state)
{
    (void)state;
    posing = replies = (struct capture){0};
    world_start(&w);
    (void)snprintf(journal, sizeof journal, "%s", world_path(&w, "journal"));
    (void)snprintf(copy, sizeof copy, "%s", world_path(&w, "copy"));
    assert_int_equal(gn_host_journal_open(&w.nodes[CURIOUS].journal, journal, gn_alloc_default(), NULL), GN_OK);
    for (unsigned i = OWNER; i <= CURIOUS; i++)
        assert_int_equal(world_node_start(&w, i, i != CURIOUS), GN_OK);
    gn_links_serve(gn_host_links(w.nodes[CURIOUS].host), GN_LINK_FILE, on_accept, NULL);
    join(OWNER);
    join(FRIEND);
    return 0;
}

static int end(void **state)
{
    struct gn_host_journal *open = w.nodes[CURIOUS].journal;
    (void)state;
    world_end(&w);
    gn_host_journal_close(open);
    return 0;
}

/* Stops the curious node, and returns true if it has received these bytes in any way. */
static bool curious_saw(const struct gn_id *id)
{
    uint8_t *bytes = NULL;
    size_t len = 0;
    if (w.nodes[CURIOUS].journal) {
        world_node_stop(&w, CURIOUS);
        gn_host_journal_close(w.nodes[CURIOUS].journal);
        w.nodes[CURIOUS].journal = NULL;
    }
    assert_int_equal(gn_os_file_read(gn_alloc_default(), &bytes, &len, journal, (size_t)64 << 20U), GN_OK);
    const bool seen = memmem(bytes, len, id->b, sizeof id->b) || memmem(posing.bytes, posing.len, id->b, sizeof id->b);
    gn_alloc_free(gn_alloc_default(), bytes);
    return seen;
}

static bool is_stored_at_curious(void *key)
{
    size_t count = 0;
    assert_int_equal(gn_store_count(w.nodes[CURIOUS].store, &count, GN_STORE_PROVIDER, key, 1), GN_OK);
    return count > 0;
}

static bool has_blind_request(void *capture)
{
    const struct capture *c = capture;
    return c->len >= c->skip + GN_FILE_WIRE_BLIND;
}

#define FIRST_REPLY_AT (GN_FRAMES_ACCEPT_LEN + GN_FRAMES_HEADER)

static bool has_reply(void *capture)
{
    return ((const struct capture *)capture)->len >= FIRST_REPLY_AT + GN_FILE_WIRE_REPLY;
}

static struct gn_id share_folder(void)
{
    char path[1100];
    assert_int_equal(mkdir(world_path(&w, "folder"), 0700), 0);
    for (unsigned i = 0; i < MEMBERS; i++) {
        (void)snprintf(path, sizeof path, "%s/%u", world_path(&w, "folder"), i);
        world_file(path, 1000U + i * 400000U, i);
    }
    assert_int_equal(world_share(&w, OWNER, &a, world_path(&w, "folder")), GN_OK);
    return a.root;
}

/* Starts a fetch by the id alone while the owner refuses streams, so that only the curious node responds. */
static uint64_t fetch_from_poser(const struct gn_id *root)
{
    char link[GN_ID_TEXT_LEN + 8U] = "ghost:";
    struct gn_id key;
    gn_discovery_key(&key, root);
    assert_true(world_run_until(&w, is_stored_at_curious, &key));
    gn_links_serve(gn_host_links(w.nodes[OWNER].host), GN_LINK_FILE, NULL, NULL);
    run_command(CURIOUS, &(struct gn_command){.type = GN_CMD_PROVIDE, .target = key});
    gn_id_print(link + 6, root);
    assert_int_equal(world_fetch(&w, FRIEND, &a, link, copy), GN_OK);
    assert_true(world_run_until(&w, has_blind_request, &posing));
    return a.id;
}

static void a_posing_provider_that_resets_its_stream_learns_no_content_id(void **state)
{
    struct gn_id key, *ids = NULL;
    size_t len = 0;
    (void)state;
    const struct gn_id root = share_folder();
    assert_int_equal(gn_files_folder_contents(w.nodes[OWNER].files->catalog, &ids, &len, &root), GN_OK);
    assert_int_equal(len, MEMBERS + 1U);
    const uint64_t transfer = fetch_from_poser(&root);
    const size_t first_len = posing.len;
    gn_link_abort(posing.stream, GN_LINK_BAD_REQUEST);
    posing.skip = first_len;
    assert_true(world_run_until(&w, has_blind_request, &posing));
    assert_int_equal(posing.bytes[first_len], GN_FILE_WIRE_BLIND_VERSION);

    gn_files_server_start(w.nodes[OWNER].files->server);
    assert_int_equal(world_wait(&w, FRIEND, &a, transfer), GN_OK);
    gn_discovery_key(&key, &root);
    assert_true(curious_saw(&key));
    for (size_t i = 0; i < len; i++) {
        gn_discovery_key(&key, &ids[i]);
        assert_false(curious_saw(&ids[i]));
        assert_true(i == 0 || !curious_saw(&key)); /* The poser does not even learn how many files there are. */
    }
    gn_alloc_free(gn_alloc_default(), ids);
}

/* Sends a request from the curious node to the owner, and returns the status of the reply. */
static uint8_t status_for(const uint8_t *request, size_t len)
{
    const struct gn_contact owner = contact_of(OWNER);
    struct gn_file_wire_reply reply;
    replies.len = 0;
    struct gn_links *links = gn_host_links(w.nodes[CURIOUS].host);
    assert_int_equal(gn_links_open(links, &replies.stream, &owner, GN_LINK_FILE, &capture_ops, &replies), GN_OK);
    villain_send_offer(replies.stream);
    assert_int_equal(gn_link_write(replies.stream, gn_slice_of(request, len), false), GN_OK);
    assert_true(world_run_until(&w, has_reply, &replies));
    gn_link_drop(replies.stream, GN_LINK_DONE);
    assert_int_equal(gn_file_wire_reply_read(&reply, replies.bytes + FIRST_REPLY_AT), GN_OK);
    return reply.status;
}

static void neither_the_discovery_key_nor_another_nodes_proof_is_served(void **state)
{
    uint8_t bytes[GN_FILE_WIRE_BLIND];
    (void)state;
    struct gn_file_wire_request request = {.op = GN_FILE_WIRE_OP_INFO, .content = share_folder()};
    const struct gn_id owner = contact_of(OWNER).id, friend = contact_of(FRIEND).id, curious = contact_of(CURIOUS).id;
    gn_file_wire_blind_write(bytes, &request, &curious, &owner);
    assert_int_equal(status_for(bytes, sizeof bytes), GN_FILE_WIRE_OK);
    gn_file_wire_blind_write(bytes, &request, &friend, &curious);
    assert_int_equal(status_for(bytes, sizeof bytes), GN_FILE_WIRE_NOT_FOUND);
    gn_file_wire_blind_write(bytes, &request, &friend, &owner);
    assert_int_equal(status_for(bytes, sizeof bytes), GN_FILE_WIRE_NOT_FOUND);
    memcpy(request.content.b, bytes + 4, sizeof request.content.b);
    gn_file_wire_blind_write(bytes, &request, &curious, &owner);
    memcpy(bytes + 4, request.content.b, sizeof request.content.b); /* The proof is keyed with the discovery key. */
    assert_int_equal(status_for(bytes, sizeof bytes), GN_FILE_WIRE_NOT_FOUND);
}

static void public_content_is_announced_under_its_id(void **state)
{
    (void)state;
    struct gn_id root = share_folder();
    assert_int_equal(gn_files_item_set_public(w.nodes[OWNER].files->catalog, &root, true), GN_OK);
    assert_true(world_run_until(&w, is_stored_at_curious, &root));
    assert_true(curious_saw(&root));
}

static bool has_own_record(const struct gn_id *key)
{
    const struct gn_store_key name = {.kind = GN_STORE_PROVIDER, .target = *key, .sub = contact_of(OWNER).id};
    struct gn_store_record record;
    return gn_store_get(w.nodes[OWNER].store, &record, &name) == GN_OK && (record.flags & GN_STORE_OWNED);
}

static bool is_announced_by_key_only(void *root)
{
    struct gn_id key;
    gn_discovery_key(&key, root);
    return has_own_record(&key) && !has_own_record(root);
}

static void a_start_replaces_the_announcement_of_an_earlier_release(void **state)
{
    struct gn_id key;
    (void)state;
    struct gn_id root = share_folder();
    gn_discovery_key(&key, &root);
    assert_true(world_run_until(&w, is_announced_by_key_only, &root));
    run_command(OWNER, &(struct gn_command){.type = GN_CMD_PROVIDE, .target = root, .flags = GN_CMDF_KEEP});
    run_command(OWNER, &(struct gn_command){.type = GN_CMD_UNPROVIDE, .target = key});
    gn_host_flush(w.nodes[OWNER].host);
    assert_true(has_own_record(&root) && !has_own_record(&key));
    world_node_stop(&w, OWNER);
    assert_int_equal(world_node_start(&w, OWNER, true), GN_OK);
    assert_true(world_run_until(&w, is_announced_by_key_only, &root));
}

int main(void)
{
#define T(name) cmocka_unit_test_setup_teardown(name, start, end)
    const struct CMUnitTest tests[] = {
        T(a_posing_provider_that_resets_its_stream_learns_no_content_id),
        T(neither_the_discovery_key_nor_another_nodes_proof_is_served),
        T(public_content_is_announced_under_its_id),
        T(a_start_replaces_the_announcement_of_an_earlier_release),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
