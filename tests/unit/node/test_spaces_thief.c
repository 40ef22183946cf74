/* tests/unit/node/test_spaces_thief.c - the holder of a stolen read ticket neither passes for a writer nor keeps a
 * rekey from a member. */
#include <sodium.h>
#include <string.h>

#include "base/hash.h"
#include "node/host/host.h"
#include "node/spaces/attachment.h"
#include "node/spaces/rekey/rekey.h"
#include "node/spaces/spaces.h"
#include "node/spaces/sync/outgoing.h"
#include "node/topics/topics.h"
#include "overlay/spaces/epoch_wire.h"
#include "overlay/spaces/hidden.h"
#include "storage/store/mem_store.h"
#include "tests/support/gn_cmocka.h"
#include "tests/support/raw_stream.h"
#include "tests/support/spaces_world.h"

enum { OWNER, WRITER, READER };
#define FETCH_SLOTS 4U
#define NONCE crypto_aead_xchacha20poly1305_ietf_NPUBBYTES

static struct spaces_world sw;
static struct spaces_answer a;
static struct gn_id space;
static uint8_t stolen_key[32];
static struct gn_log no_log;

static struct gn_contact contact_of(unsigned node)
{
    struct gn_addr addrs[2];
    (void)gn_host_listen(sw.w.nodes[node].host, addrs);
    return (struct gn_contact){.id = *gn_host_id(sw.w.nodes[node].host), .addr = addrs[0]};
}

static struct gn_spaces_parts parts(unsigned node)
{
    return spaces_parts(&sw, node, &space);
}

static bool has_key(void *node)
{
    return spaces_get(&sw, *(unsigned *)node, &a, &space, "key") == GN_OK;
}

static bool knows_owner(void *node)
{
    const struct gn_member *m = gn_members_find(parts(*(unsigned *)node).members, gn_host_id(sw.w.nodes[OWNER].host));
    return m && m->schedule.synced_at;
}

/* world_run_until cannot be used, because a condition may run the loop itself. */
static void await(bool (*condition)(void *data), void *data)
{
    for (unsigned ms = 0; !condition(data); ms += 20U) {
        assert_true(ms < WORLD_WAIT_MS);
        world_run_for(&sw.w, 20);
    }
}

static void start(void)
{
    memset(&sw, 0, sizeof sw);
    spaces_world_start(&sw, NULL);
    assert_int_equal(world_node_start(&sw.w, READER, false), GN_OK);
    spaces_member_start(&sw, READER);
    assert_int_equal(spaces_make(&sw, OWNER, &a, false), GN_OK);
    space = a.space.id;
    for (unsigned node = WRITER; node <= READER; node++) {
        assert_int_equal(spaces_invite(&sw, OWNER, &a, &space, node == WRITER ? GN_API_SPACE_WRITE : GN_API_SPACE_READ),
                         GN_OK);
        char ticket[sizeof a.ticket];
        memcpy(ticket, a.ticket, sizeof ticket);
        assert_int_equal(spaces_join(&sw, node, &a, ticket), GN_OK);
        await(knows_owner, &node);
    }
    memcpy(stolen_key, gn_replica_ticket(parts(READER).replica)->read_key, sizeof stolen_key);
}

/* ---- Gossip ---- */

struct gossiper {
    struct gn_sodium_identity identity;
    struct gn_crypto crypto;
    struct gn_topics *topics;
};

static void start_gossiper(struct gossiper *g, unsigned node)
{
    g->identity = *gn_host_identity(sw.w.nodes[node].host);
    gn_sodium_crypto_init(&g->crypto, &g->identity);
    assert_int_equal(gn_topics_new(&g->topics, &(struct gn_topics_config){.loop = &sw.w.loop,
                                                                          .host = sw.w.nodes[node].host,
                                                                          .alloc = gn_alloc_default(),
                                                                          .log = &no_log,
                                                                          .crypto = &g->crypto,
                                                                          .allow_private = true}),
                     GN_OK);
}

static struct gn_id secret_of(const char *label)
{
    struct gn_id secret;
    gn_hash_pieces(secret.b, sizeof secret.b, stolen_key, sizeof stolen_key,
                   (struct gn_slice[]){gn_slice_str(label), gn_slice_of(space.b, sizeof space.b)}, 2);
    return secret;
}

static bool select_row(void *data, const struct gn_space_entry *row)
{
    struct gn_kv_entry e;
    (void)data;
    return gn_kv_entry_decode(&e, row->bytes) == GN_OK && !gn_kv_is_hidden(e.key);
}

static bool append_item(void *writer, struct gn_slice item, size_t entries)
{
    gn_kv_group_add(writer, item);
    return entries > 0;
}

/* Returns a gossip message with the visible entries of the writer's replica. */
static struct gn_slice seal_entries(uint8_t message[1024])
{
    struct gn_writer plain;
    unsigned long long len = 0;
    gn_writer_init(&plain, message + NONCE, 512);
    struct gn_outgoing walk = {.select = select_row, .add = append_item, .data = &plain, .rows_left = SIZE_MAX};
    assert_int_equal(gn_outgoing_walk(&walk, parts(WRITER).replica, gn_alloc_default()), GN_OK);
    const struct gn_id key = secret_of("ghostnet/1 v");
    (void)crypto_aead_xchacha20poly1305_ietf_encrypt(plain.data, &len, plain.data, plain.len, NULL, 0, NULL, message,
                                                     key.b);
    return gn_slice_of(message, NONCE + (size_t)len);
}

static bool has_neighbour(void *topics)
{
    const struct gn_id topic = secret_of("ghostnet/1 t");
    return gn_gossip_neighbours(gn_topics_gossip(topics), &topic, NULL, 0) > 0;
}

static void a_reader_that_gossips_a_writers_entry_does_not_count_as_that_writer(void **state)
{
    static const struct gn_topics_listener listener = {0};
    struct gossiper owner, reader;
    struct gn_topics_subscription *subscription = NULL;
    uint8_t buffer[1024] = {0};
    char why[GN_LMDB_STORE_WHY_MAX];
    (void)state;
    start();
    spaces_member_stop(&sw, OWNER);
    spaces_member_stop(&sw, READER);
    assert_int_equal(spaces_put(&sw, WRITER, &a, &space, "key", "value"), GN_OK);
    const struct gn_slice message = seal_entries(buffer);
    spaces_member_stop(&sw, WRITER);

    start_gossiper(&owner, OWNER);
    start_gossiper(&reader, READER);
    const struct gn_spaces_config config = {.loop = &sw.w.loop,
                                            .host = sw.w.nodes[OWNER].host,
                                            .topics = owner.topics,
                                            .alloc = gn_alloc_default(),
                                            .log = &no_log,
                                            .path = world_path(&sw.w, "spaces0"),
                                            .limit_bytes = 1U << 26U};
    assert_int_equal(gn_spaces_new(&sw.members[OWNER].spaces, why, &config), GN_OK);
    const struct gn_id topic = secret_of("ghostnet/1 t");
    const struct gn_contact target = contact_of(OWNER);
    assert_int_equal(gn_topics_subscribe(reader.topics, &subscription, &topic, gn_slice_str(""), &listener, NULL),
                     GN_OK);
    gn_topics_suggest(subscription, &target);
    await(has_neighbour, reader.topics);
    assert_int_equal(gn_topics_publish(reader.topics, &topic, message), GN_OK);
    await(has_key, &(unsigned){OWNER});
    assert_true(gn_id_is_zero(&gn_members_record(parts(OWNER).members, &reader.identity.id)->writer));

    spaces_member_stop(&sw, OWNER);
    gn_topics_close(owner.topics);
    gn_topics_close(reader.topics);
    world_end(&sw.w);
}

/* ---- Fetches of a rekey ---- */

/* A new id that announces an invented record to the writer, and never finishes its response to the fetch. */
struct alias {
    struct gn_host *host;
    struct gn_store *store;
    struct raw_stream announcement, fetch;
    uint8_t status[GN_KV_EPOCH_STATUS];
};

static void *on_fetch(void *owner, struct gn_link_stream *stream, const struct gn_contact *peer,
                      const struct gn_link_stream_ops **ops)
{
    struct alias *alias = owner;
    (void)peer;
    if (alias->fetch.link || alias->fetch.is_closed)
        return NULL;
    alias->fetch.link = stream;
    *ops = &raw_stream_ops;
    return &alias->fetch;
}

static bool is_fetched_from(void *alias)
{
    return ((struct alias *)alias)->fetch.link != NULL;
}

static void start_alias(struct alias *alias, uint8_t seed, bool is_enrolled)
{
    const struct gn_contact victim = contact_of(WRITER);
    struct gn_kv_epoch_status status = {.len = 1, .ids = {{{seed}}}};
    assert_int_equal(gn_mem_store_new(&alias->store, gn_alloc_default(), 1U << 20U), GN_OK);
    const struct gn_host_config config = {.loop = &sw.w.loop,
                                          .pool = sw.w.pool,
                                          .alloc = gn_alloc_default(),
                                          .log = &no_log,
                                          .store = alias->store,
                                          .listen = &(struct gn_addr){.family = GN_ADDR_V4, .ip = {127, 0, 0, 1}},
                                          .listen_len = 1,
                                          .links = true,
                                          .identity_seed = {seed, 1},
                                          .overlay.allow_private = true};
    assert_int_equal(gn_host_new(&alias->host, NULL, &config), GN_OK);
    if (is_enrolled)
        assert_non_null(gn_members_enrol(parts(WRITER).members, gn_host_id(alias->host), true));
    gn_kv_epoch_wire_prove(&status.contact, &(struct gn_kv_epoch_parties){&space, gn_host_id(alias->host), &victim.id},
                           stolen_key);
    gn_kv_epoch_wire_encode(alias->status, &status);
    const struct gn_slice bytes = gn_slice_of(alias->status, sizeof alias->status);
    gn_links_serve(gn_host_links(alias->host), GN_LINK_EPOCH, on_fetch, alias);
    raw_stream_open(&alias->announcement, gn_host_links(alias->host), &victim, GN_LINK_EPOCH, bytes);
    await(is_fetched_from, alias);
    assert_int_equal(gn_link_write(alias->fetch.link, bytes, false), GN_OK);
}

/* Also sends one byte for each alias, so that no fetch times out. */
static bool has_rekey_arrived(void *aliases)
{
    static unsigned calls;
    const bool is_due = ++calls % 100U == 0;
    for (struct alias *alias = aliases; is_due && alias < (struct alias *)aliases + FETCH_SLOTS; alias++)
        if (alias->fetch.link)
            assert_int_equal(gn_link_write(alias->fetch.link, gn_slice_of("", 1), false), GN_OK);
    return gn_replica_ticket(parts(WRITER).replica)->epoch > 0;
}

static void on_host_closed(void *is_closed)
{
    *(bool *)is_closed = true;
}

static bool has_ended(void *stream)
{
    return ((struct raw_stream *)stream)->is_closed;
}

static void the_newest_id_loses_its_stalled_fetch_to_the_owner(void **state)
{
    (void)state;
    for (unsigned enrolled = FETCH_SLOTS - 1U; enrolled <= FETCH_SLOTS; enrolled++) {
        struct alias aliases[FETCH_SLOTS] = {0};
        struct gn_api_call call = {.finish = spaces_ignore};
        start();
        for (uint8_t i = 0; i < FETCH_SLOTS; i++)
            start_alias(&aliases[i], (uint8_t)(i + 1U), i < enrolled);
        spaces_member_stop(&sw, READER);
        gn_spaces_rekey(
            sw.members[OWNER].spaces, &call,
            &(struct gn_api_rekey){
                .space = space, .without = gn_host_id(sw.w.nodes[READER].host), .without_len = 1, .force = true});
        await(has_rekey_arrived, aliases);
        await(has_ended, &aliases[FETCH_SLOTS - 1U].fetch);
        for (struct alias *alias = aliases; alias < aliases + FETCH_SLOTS; alias++) {
            bool is_closed = false;
            assert_int_equal(alias->fetch.is_closed, alias == &aliases[FETCH_SLOTS - 1U]);
            gn_host_close(alias->host, on_host_closed, &is_closed);
            assert_true(world_run(&sw.w, &is_closed));
            gn_store_close(alias->store);
        }
        spaces_member_stop(&sw, OWNER);
        spaces_member_stop(&sw, WRITER);
        world_end(&sw.w);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_reader_that_gossips_a_writers_entry_does_not_count_as_that_writer),
        cmocka_unit_test(the_newest_id_loses_its_stalled_fetch_to_the_owner),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
