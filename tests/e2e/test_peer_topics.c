/* tests/e2e/test_peer_topics.c - checks who can read and write a space's topic, among embedded nodes on loopback.
 * GN_NODES sets their number, from 5 to 64. */
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/hash.h"
#include "node/peer/op.h"
#include "node/spaces/replica/store.h"
#include "node/spaces/topics/envelope.h"
#include "node/state.h"
#include "tests/support/files_world.h"
#include "tests/support/gn_cmocka.h"

#define TOPIC "secret topic"
#define ASSERT_OK(call) assert_int_equal((call), GN_OK)

enum { STRANGER, REMOVED, OWNER, WRITER, READER }; /* All further nodes are readers too. */

struct secrets {
    struct gn_id target, key;
    struct gn_envelope_permit permit;
};

static struct node {
    struct gn_peer *peer;
    atomic_uint received[128];             /* The delivered messages, counted by their first letter. */
    atomic_uint overheard, decrypted[128]; /* The gossip messages that `overhear` has received, and could read. */
    struct secrets secrets;
} nodes[64];
static size_t nodes_len = 5;
static char folder[] = "/tmp/gn-topics-XXXXXX", space[GN_PEER_KEY_MAX];

static bool must_retry(unsigned tries, bool is_done)
{
    assert_true(tries < 600U);
    if (!is_done && tries > 0)
        (void)usleep(100000);
    return !is_done;
}

/* ---- Steps that bypass the checks of a node's own API ---- */

static void run_inside(size_t i, void (*step)(struct gn_peer_op *op), const char *text)
{
    static struct gn_peer_op_type type = {.failure = "cannot run the step"};
    type.begin = step;
    ASSERT_OK(gn_peer_op_run(nodes[i].peer, NULL, NULL, &type,
                             &(struct gn_peer_args){.subject = text, .pointer = &nodes[i]}));
}

static void read_secrets(struct gn_peer_op *op)
{
    struct secrets *out = &((struct node *)op->args.pointer)->secrets;
    const struct gn_node *n = op->peer->node;
    struct gn_spaces_parts parts;
    struct gn_id id;
    GN_CHECK(gn_id_parse(&id, space, GN_ID_TEXT_LEN) == GN_OK && gn_spaces_parts(n->spaces, &id, &parts));
    const struct gn_kv_ticket *ticket = gn_replica_ticket(parts.replica);
    const struct gn_slice pieces[] = {gn_slice_str("ghostnet/1 t"), gn_slice_of(id.b, GN_ID_BYTES)};
    const bool writes = ticket->can_write || ticket->is_owner;
    gn_hash_pieces(out->target.b, GN_ID_BYTES, ticket->read_key, 32, pieces, 2);
    gn_envelope_key(&out->key, &id, ticket->read_key, gn_slice_of(ticket->seal_key, 32));
    out->permit.writer = writes ? *gn_replica_writer(parts.replica) : *gn_host_id(n->host);
    gn_envelope_sign(&out->permit, &id, gn_host_id(n->host), writes ? gn_replica_crypto(parts.replica) : &n->crypto);
    gn_api_done(&op->call, NULL);
}

static void send_unchecked(struct gn_peer_op *op)
{
    const struct secrets *s = &((struct node *)op->args.pointer)->secrets;
    const struct gn_envelope e = {
        .permit = s->permit, .topic = gn_slice_str(TOPIC), .data = gn_slice_str(op->args.subject)};
    uint8_t buffer[GN_GOSSIP_MESSAGE_MAX];
    struct gn_rng rng;
    gn_rng_init_test(&rng, 1, 1);
    GN_CHECK(gn_topics_publish(op->peer->node->topics, &s->target, gn_envelope_seal(buffer, &e, &s->key, &rng)) ==
             GN_OK);
    gn_api_done(&op->call, NULL);
}

/* Sends a pack of two messages as one gossip message. */
static void send_uncounted_pack(struct gn_peer_op *op)
{
    const struct secrets *s = &((struct node *)op->args.pointer)->secrets;
    uint8_t records[2U * GN_GOSSIP_MESSAGE_MAX], buffer[GN_GOSSIP_MESSAGE_MAX];
    struct gn_gossip_packer packer;
    struct gn_rng rng;
    gn_rng_init_test(&rng, 1, 1);
    gn_envelope_packer(&packer, &s->permit, 0, &s->key);
    const size_t len = gn_envelope_record(records, gn_slice_str(TOPIC), gn_slice_str(op->args.subject)).len;
    memcpy(records + len, records, len);
    const struct gn_slice pack = packer.seal(buffer, &packer, gn_slice_of(records, 2U * len), 2, &rng);
    GN_CHECK(gn_topics_publish(op->peer->node->topics, &s->target, pack) == GN_OK);
    gn_api_done(&op->call, NULL);
}

static void on_overheard(void *data, const struct gn_gossip_message *m)
{
    struct node *n = data;
    uint8_t buffer[GN_GOSSIP_MESSAGE_MAX];
    struct gn_envelope e;
    GN_CHECK(!memmem(m->data.data, m->data.len, "secret", 6));
    if (gn_envelope_open(&e, buffer, m->data, &n->secrets.key))
        n->decrypted[e.data.data[0]]++;
    n->overheard++;
}

/* Joins the owner's gossip topic, whose id any node can learn from the DHT. */
static void overhear(struct gn_peer_op *op)
{
    static const struct gn_topics_listener listener = {.message = on_overheard};
    struct gn_topics_subscription *s = NULL;
    GN_CHECK(gn_topics_subscribe(op->peer->node->topics, &s, &nodes[OWNER].secrets.target, gn_slice_str(""), &listener,
                                 op->args.pointer) == GN_OK);
    gn_api_done(&op->call, NULL);
}

/* ---- The members ---- */

static void on_message(void *data, const struct gn_peer_message *m)
{
    GN_CHECK(strcmp(m->topic, TOPIC) == 0);
    ((struct node *)data)->received[*(const uint8_t *)m->data]++;
}

static size_t count_receivers(uint8_t letter)
{
    size_t count = 0;
    for (size_t i = 0; i < nodes_len; i++)
        count += nodes[i].received[letter] > 0;
    return count;
}

static void publish(size_t i, const char *text)
{
    ASSERT_OK(gn_peer_space_publish(nodes[i].peer, NULL, space, TOPIC, text, strlen(text)));
}

static int set_up(void **state)
{
    char path[64], address[GN_PEER_ADDRESS_MAX], *ticket = NULL;
    const struct gn_peer_config config = {
        .size = sizeof config, .data_dir = path, .listen = "127.0.0.1:0", .join_timeout_s = 60};
    (void)state;
    assert_non_null(mkdtemp(folder));
    for (size_t i = 0; i < nodes_len; i++) {
        (void)snprintf(path, sizeof path, "%s/%zu", folder, i);
        ASSERT_OK(gn_peer_new(&nodes[i].peer, NULL, &config));
        ASSERT_OK(i ? gn_peer_join(nodes[i].peer, NULL, address) : gn_peer_address(nodes[i].peer, NULL, address));
    }
    ASSERT_OK(gn_peer_space_create(nodes[OWNER].peer, NULL, space, GN_PEER_SPACE_SEALED));
    for (size_t i = REMOVED; i < nodes_len; i++) {
        if (i != OWNER) {
            ASSERT_OK(gn_peer_space_ticket(nodes[OWNER].peer, NULL, &ticket, space,
                                           i == WRITER ? GN_PEER_WRITE : GN_PEER_READ, i == WRITER ? "writer" : NULL));
            ASSERT_OK(gn_peer_space_join(nodes[i].peer, NULL, space, ticket));
            ASSERT_OK(gn_peer_space_wait(nodes[i].peer, NULL, space, 60));
            free(ticket);
        }
        ASSERT_OK(gn_peer_space_subscribe(nodes[i].peer, NULL, space, "secret *", on_message, &nodes[i]));
        run_inside(i, read_secrets, NULL);
    }
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    for (size_t i = 0; i < nodes_len; i++)
        ASSERT_OK(gn_peer_close(nodes[i].peer));
    world_remove(folder);
    return 0;
}

/* ---- The cases, which depend on their order ---- */

static void a_stranger_overhears_only_ciphertext(void **state)
{
    size_t count = 0;
    (void)state;
    assert_int_equal(gn_peer_space_subscribe(nodes[STRANGER].peer, NULL, space, TOPIC, on_message, NULL),
                     GN_E_NOT_FOUND);
    assert_int_equal(gn_peer_space_publish(nodes[OWNER].peer, NULL, NULL, TOPIC, "x", 1), GN_E_INVALID);
    run_inside(STRANGER, overhear, NULL);
    for (unsigned tries = 0;
         must_retry(tries, count_receivers('a') == nodes_len - 1U && nodes[STRANGER].overheard > 2U && count > 0);
         tries++) {
        publish(WRITER, "a secret");
        ASSERT_OK(gn_peer_space_topic_neighbours(nodes[WRITER].peer, NULL, &count, space, TOPIC));
    }
    assert_int_equal(nodes[STRANGER].decrypted['a'], 0);
}

static void a_reader_cannot_forge_a_message(void **state)
{
    (void)state;
    assert_int_equal(gn_peer_space_publish(nodes[READER].peer, NULL, space, TOPIC, "f", 1), GN_E_REFUSED);
    for (size_t i = REMOVED; i < nodes_len; i++)
        run_inside(i, overhear, NULL);
    run_inside(READER, send_unchecked, "forged with the reader's own key");
    nodes[READER].secrets.permit.writer = nodes[OWNER].secrets.permit.writer;
    run_inside(READER, send_unchecked, "forged in the owner's name");
    nodes[READER].secrets.permit = nodes[WRITER].secrets.permit;
    run_inside(READER, send_unchecked, "forged with a copy of the writer's permit");
    for (size_t i = REMOVED; i < nodes_len; i++)
        for (unsigned tries = 0; must_retry(tries, nodes[i].decrypted['f'] >= 3U); tries++)
            continue;
    for (unsigned tries = 0; must_retry(tries, count_receivers('b') == nodes_len - 1U); tries++)
        run_inside(WRITER, send_unchecked, "by a writer");
    assert_int_equal(count_receivers('f'), 0);
}

static void a_pack_with_surplus_messages_is_ignored(void **state)
{
    (void)state;
    run_inside(WRITER, send_uncounted_pack, "surplus");
    for (size_t i = REMOVED; i < nodes_len; i++)
        for (unsigned tries = 0; must_retry(tries, nodes[i].decrypted['s'] > 0); tries++)
            continue;
    assert_int_equal(count_receivers('s'), 0);
}

static void a_revoked_writer_is_ignored(void **state)
{
    (void)state;
    ASSERT_OK(gn_peer_space_revoke(nodes[OWNER].peer, NULL, space, "writer", GN_PEER_REVOKE_ERASE));
    for (unsigned tries = 0; must_retry(tries, nodes[OWNER].decrypted['r'] > 2U); tries++)
        run_inside(WRITER, send_unchecked, "revoked");
    for (unsigned tries = 0;
         must_retry(tries, gn_peer_space_publish(nodes[WRITER].peer, NULL, space, TOPIC, "r", 1) == GN_E_REFUSED);
         tries++)
        continue;
    assert_int_equal(nodes[OWNER].received['r'], 0);
}

static void a_removed_member_reads_nothing_after_the_rekey(void **state)
{
    char ids[GN_ARRAY_LEN(nodes)][GN_PEER_ADDRESS_MAX];
    const char *without[] = {ids[REMOVED], NULL}, *with[GN_ARRAY_LEN(nodes)] = {0};
    struct gn_peer_member **members = NULL;
    (void)state;
    for (size_t i = 0; i < nodes_len; i++) {
        ASSERT_OK(gn_peer_address(nodes[i].peer, NULL, ids[i]));
        ids[i][GN_ID_TEXT_LEN] = '\0';
        if (i >= WRITER)
            with[i - WRITER] = ids[i];
    }
    ASSERT_OK(gn_peer_space_rekey(nodes[OWNER].peer, NULL, &members, space,
                                  &(struct gn_peer_rekey){.without = without, .with = with}));
    free(members);
    for (unsigned tries = 0; must_retry(tries, count_receivers('c') >= nodes_len - 2U); tries++)
        publish(OWNER, "confidential");
    run_inside(OWNER, read_secrets, NULL);
    const unsigned overheard = nodes[REMOVED].overheard;
    run_inside(REMOVED, overhear, NULL);
    for (unsigned tries = 0; must_retry(tries, nodes[REMOVED].overheard > overheard + 2U); tries++)
        publish(OWNER, "confidential");
    assert_int_equal(nodes[REMOVED].decrypted['c'], 0);
    assert_int_equal(nodes[REMOVED].received['c'], 0);
    ASSERT_OK(gn_peer_space_unsubscribe(nodes[REMOVED].peer, NULL, space, "secret *"));
}

static void a_provider_is_listed_and_streamed(void **state)
{
    struct gn_peer_op *announcement = NULL, *search = NULL;
    struct gn_peer_provider **found = NULL;
    struct gn_peer_entry *entry = NULL;
    char address[GN_PEER_ADDRESS_MAX];
    (void)state;
    ASSERT_OK(gn_peer_address(nodes[WRITER].peer, NULL, address));
    ASSERT_OK(gn_peer_provide(nodes[WRITER].peer, NULL, &announcement, "jobs"));
    ASSERT_OK(gn_peer_providers(nodes[READER].peer, NULL, &found, "jobs"));
    assert_string_equal(found[0]->contact, address);
    assert_null(found[1]);
    ASSERT_OK(gn_peer_start_providers(nodes[READER].peer, NULL, &search, "jobs"));
    ASSERT_OK(gn_peer_watch_next(search, NULL, &entry, -1));
    assert_string_equal(entry->key, found[0]->id);
    free(entry);
    assert_int_equal(gn_peer_watch_next(search, NULL, &entry, -1), GN_E_CLOSED);
    free(found);
    gn_peer_op_free(search);
    gn_peer_op_free(announcement);
}

static void await_presence(struct gn_peer_op *watch, const char *address, bool has_left)
{
    for (bool is_found = false; !is_found;) {
        struct gn_peer_entry *change = NULL;
        ASSERT_OK(gn_peer_watch_next(watch, NULL, &change, 60000));
        is_found = strncmp(change->key, address, GN_ID_TEXT_LEN) == 0 && change->deleted == has_left;
        free(change);
    }
}

static void a_watch_reports_a_peer_that_leaves(void **state)
{
    struct gn_peer_op *watch = NULL;
    char address[GN_PEER_ADDRESS_MAX];
    (void)state;
    ASSERT_OK(gn_peer_address(nodes[nodes_len - 1U].peer, NULL, address));
    ASSERT_OK(gn_peer_watch_peers(nodes[OWNER].peer, NULL, &watch));
    await_presence(watch, address, false);
    ASSERT_OK(gn_peer_close(nodes[--nodes_len].peer));
    await_presence(watch, address, true);
    gn_peer_op_free(watch);
}

static void a_watch_of_an_unjoined_space_fails(void **state)
{
    struct gn_peer_op *watch = NULL;
    struct gn_peer_entry *change = NULL;
    (void)state;
    const enum gn_err err = gn_peer_kv_watch(nodes[STRANGER].peer, NULL, &watch, space, "key", GN_PEER_WATCH_NEW);
    assert_int_equal(err ? err : gn_peer_watch_next(watch, NULL, &change, 60000), GN_E_NOT_FOUND);
    gn_peer_op_free(watch);
}

int main(void)
{
    const char *count = getenv("GN_NODES");
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_stranger_overhears_only_ciphertext),
        cmocka_unit_test(a_reader_cannot_forge_a_message),
        cmocka_unit_test(a_pack_with_surplus_messages_is_ignored),
        cmocka_unit_test(a_revoked_writer_is_ignored),
        cmocka_unit_test(a_removed_member_reads_nothing_after_the_rekey),
        cmocka_unit_test(a_provider_is_listed_and_streamed),
        cmocka_unit_test(a_watch_of_an_unjoined_space_fails),
        cmocka_unit_test(a_watch_reports_a_peer_that_leaves),
    };
    nodes_len = count ? strtoul(count, NULL, 10) : nodes_len;
    GN_CHECK(nodes_len > READER && nodes_len <= GN_ARRAY_LEN(nodes));
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
