/* tests/fuzz/fuzz_node_peer.c - a complete node breaks the protocols of another complete node, on loopback. The victim
 * must keep a bounded heap, and must serve an honest node while the peer is still connected.
 *
 * The first byte selects the protocol. A script of hostile_peer.h follows. The nodes use the real clock, so a finding
 * may need several replays.
 */
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/check.h"
#include "base/os_clock.h"
#include "node/api/api.h"
#include "tests/support/files_world.h"
#include "tests/support/fuzz.h"
#include "tests/support/fuzz_seeds.h"
#include "tests/support/hostile_peer.h"
#include "tests/support/raw_stream.h"
#include "transport/link/link_stream.h"

#define HEAP_MAX ((size_t)64 << 20U)
#define PATIENCE GN_SECONDS(50)
#define UDP_PAYLOAD_MAX 65507U
#define SPACE_NAME "fleet"

enum role { VICTIM, PEER, HONEST, NODES };

/* An API call and the part of its result that a later call needs. */
struct request {
    struct gn_api_call call;
    enum result { NOTHING, ID, LINK, TICKET } result;
    bool is_over;
    enum gn_err err;
    unsigned messages;
    struct gn_id id;
    char text[GN_KV_TICKET_MAX + 64U];
};

static struct gn_node *nodes[NODES];
static struct gn_config settings;
static struct request requests[512];
static size_t requests_len;
static char root[256];
static uint8_t filler[UDP_PAYLOAD_MAX];

/* ---- Nodes ---- */

static const char *path_of(enum role role, const char *name)
{
    static char path[512];

    (void)snprintf(path, sizeof path, "%s/%u-%s", root, (unsigned)role, name);
    return path;
}

/* Runs the loops until they have been idle for `idle_ms`, or for 100 rounds. */
static void run_loops(int idle_ms)
{
    struct pollfd ready[NODES];

    for (unsigned round = 0; round < 100; round++) {
        for (unsigned i = 0; i < NODES; i++) {
            for (unsigned pass = 0; pass < 2; pass++) /* The second pass sends the packets of the first. */
                (void)uv_run(&nodes[i]->loop, UV_RUN_NOWAIT);
            ready[i] = (struct pollfd){.fd = uv_backend_fd(&nodes[i]->loop), .events = POLLIN};
        }
        if (poll(ready, NODES, idle_ms) == 0)
            return;
    }
}

static void pass_time(unsigned level)
{
    const gn_time_us until = gn_os_clock_now() + (level > 0 ? GN_MS(1) << level % 9U : 0);

    gn_links_touch(gn_host_links(nodes[PEER]->host));
    do
        run_loops(1);
    while (gn_os_clock_now() < until);
}

static void on_finish(struct gn_api_call *call, enum gn_err err, const char *detail, const void *result)
{
    struct request *r = call->asker;

    (void)detail;
    GN_CHECK(!r->is_over);
    r->is_over = true;
    r->err = err;
    if (!err && r->result == ID) /* A space, a folder and a stored record all start with their id. */
        r->id = *(const struct gn_id *)result;
    if (!err && r->result >= LINK)
        (void)snprintf(r->text, sizeof r->text, "%s",
                       r->result == LINK ? ((const struct gn_api_file *)result)->link
                                         : ((const struct gn_api_ticket *)result)->text);
}

static struct request *new_request(enum result result)
{
    GN_CHECK(requests_len < GN_ARRAY_LEN(requests));
    struct request *r = &requests[requests_len++];

    *r = (struct request){.call = {.finish = on_finish, .asker = r}, .result = result};
    return r;
}

/* Defines call_NAME, which starts that operation on a node. */
#define DEFINE_CALL(name) \
    static struct request *call_##name(enum role role, enum result result, const gn_api_##name##_request *arguments) \
    { \
        const struct gn_api_service *s = gn_api_services; \
        struct request *r = new_request(result); \
        while (!s->ops->name) \
            s++; \
        s->ops->name(s->self ? s->self(nodes[role]) : nodes[role], &r->call, arguments); \
        return r; \
    }
DEFINE_CALL(peer_connect)
DEFINE_CALL(record_put)
DEFINE_CALL(record_get)
DEFINE_CALL(topic_publish)
DEFINE_CALL(topic_subscribe)
DEFINE_CALL(share)
DEFINE_CALL(fetch)
DEFINE_CALL(space_create)
DEFINE_CALL(space_export)
DEFINE_CALL(space_join)
DEFINE_CALL(kv_put)
DEFINE_CALL(kv_get)
DEFINE_CALL(space_voters)
DEFINE_CALL(space_health)
DEFINE_CALL(lock_acquire)
DEFINE_CALL(folder_add)
DEFINE_CALL(folder_invite)
DEFINE_CALL(folder_control)

static gn_time_us deadline;

static void keep_waiting(void)
{
    GN_CHECK(gn_os_clock_now() < deadline); /* Otherwise, honest work has made no progress. */
    run_loops(1);
}

static const struct request *await(const struct request *r)
{
    while (!r->is_over)
        keep_waiting();
    return r;
}

static const struct request *require(const struct request *r)
{
    GN_CHECK(await(r)->err == GN_OK);
    return r;
}

static void await_file(enum role role, const char *name)
{
    while (access(path_of(role, name), F_OK) != 0)
        keep_waiting();
}

static struct gn_contact victim_contact(void)
{
    struct gn_addr listen[2];

    (void)gn_host_listen(nodes[VICTIM]->host, listen);
    return (struct gn_contact){.id = *gn_host_id(nodes[VICTIM]->host), .addr = listen[0]};
}

static void start_nodes(void)
{
    const char *base = getenv("TMPDIR");
    char why[GN_WHY_MAX], address[64];

    (void)snprintf(root, sizeof root, "%.200s/gn-fuzz-XXXXXX", base ? base : "/tmp");
    GN_CHECK(mkdtemp(root) != NULL);
    for (enum role role = VICTIM; role < NODES; role++) {
        const struct gn_node_config config = {.settings = &settings, .data_dir = path_of(role, "data")};

        GN_CHECK(gn_node_new(&nodes[role], why, &config) == GN_OK && gn_node_start(nodes[role], why) == GN_OK);
    }
    (void)snprintf(address, sizeof address, "127.0.0.1:%u", (unsigned)victim_contact().addr.port);
    for (enum role role = PEER; role < NODES; role++)
        (void)require(call_peer_connect(role, NOTHING, &(struct gn_api_connect){.address = address}));
}

static void stop_nodes(void)
{
    for (struct request *r = requests; r < requests + requests_len; r++) {
        r->call.gone = true;
        if (!r->is_over && r->call.cancel)
            r->call.cancel(&r->call);
    }
    for (unsigned i = 0; i < NODES; i++)
        gn_node_close(nodes[i]);
    for (unsigned i = 0; i < NODES; i++)
        while (uv_loop_alive(&nodes[i]->loop))
            keep_waiting();
    for (unsigned i = 0; i < NODES; i++)
        gn_node_free(nodes[i]);
    world_remove(root);
}

/* ---- Protocols. In each, an even `a` makes the victim act, and an odd `a` the peer. ---- */

static const struct request *shared[NODES], *tickets[NODES];
static struct gn_id group; /* The space or the folder. */
static bool has_peer_joined;

static struct gn_slice make_value(const struct hostile_step *step, size_t unit)
{
    gn_store_u64(filler, requests_len);
    return gn_slice_of(filler, sizeof(uint64_t) + step->b * unit);
}

static void work_on_dht(const struct hostile_step *step)
{
    const struct gn_api_record_put_request put = {.value = make_value(step, 250), .is_mutable = step->a & 4U};

    if (step->a & 2U && shared[0] && shared[0]->is_over)
        (void)call_record_get(step->a % 2U, NOTHING, &shared[0]->id);
    else
        shared[0] = call_record_put(step->a % 2U, ID, &put);
}

static void check_dht(void)
{
    const struct gn_api_record_put_request put = {.value = gn_slice_of(filler, 20001), .wait = 2};

    (void)require(call_record_get(VICTIM, NOTHING, &require(call_record_put(HONEST, ID, &put))->id));
}

static void count_honest_message(struct gn_api_call *call, const void *part)
{
    const struct gn_api_message *m = ((const struct gn_api_topic_event *)part)->message;

    ((struct request *)call->asker)->messages += m && gn_id_eq(&m->publisher, gn_host_id(nodes[HONEST]->host));
}

static void prepare_topic(void)
{
    const struct gn_slice topic = gn_slice_str("news");
    struct request *r = call_topic_subscribe(VICTIM, NOTHING, &topic);

    r->call.part = count_honest_message;
    shared[VICTIM] = r;
    pass_time(1);
}

static void work_on_topic(const struct hostile_step *step)
{
    const struct gn_api_publish message = {.topic = gn_slice_str("news"), .data = make_value(step, 60)};

    if (!has_peer_joined)
        (void)call_topic_subscribe(PEER, NOTHING, &message.topic);
    has_peer_joined = true;
    for (unsigned i = 0; i <= step->a / 2U % 4U; i++)
        (void)call_topic_publish(step->a % 2U, NOTHING, &message);
}

static void check_topic(void)
{
    const struct gn_api_publish message = {.topic = gn_slice_str("news"), .data = gn_slice_str("honest")};

    while (shared[VICTIM]->messages == 0) {
        (void)await(call_topic_publish(HONEST, NOTHING, &message));
        for (unsigned i = 0; i < 500 && shared[VICTIM]->messages == 0; i++)
            keep_waiting();
    }
}

static void create_tree(enum role role)
{
    GN_CHECK(mkdir(path_of(role, "tree"), 0755) == 0 && mkdir(path_of(role, "tree/inner"), 0755) == 0);
    world_text(path_of(role, "tree/small"), role == VICTIM ? "victim" : "peer");
    world_text(path_of(role, "tree/inner/empty"), "");
    world_file(path_of(role, "tree/inner/large"), 150000, role);
}

static void prepare_files(void)
{
    for (enum role role = VICTIM; role <= PEER; role++) {
        create_tree(role);
        shared[role] = require(call_share(role, LINK, &(struct gn_api_share_request){.path = path_of(role, "tree")}));
    }
}

static void work_on_files(const struct hostile_step *step)
{
    const enum role role = step->a % 2U;

    if (step->b & 1U && mkdir(path_of(role, "copy"), 0755) == 0 && mkdir(path_of(role, "copy/inner"), 0755) == 0)
        world_file(path_of(role, "copy/inner/large"), 100000, role == VICTIM ? PEER : VICTIM); /* An older version. */
    (void)call_fetch(role, NOTHING,
                     &(struct gn_api_fetch_request){.link = shared[role == VICTIM ? PEER : VICTIM]->text,
                                                    .path = path_of(role, "copy"),
                                                    .overwrite = true});
}

static void check_files(void)
{
    const struct gn_api_fetch_request fetch = {.link = shared[VICTIM]->text, .path = path_of(HONEST, "copy")};

    (void)require(call_fetch(HONEST, NOTHING, &fetch));
    await_file(HONEST, "copy/inner/large");
}

static struct request *put_key(enum role role, unsigned number, struct gn_slice value)
{
    char key[16];

    (void)snprintf(key, sizeof key, "key%u", number);
    return call_kv_put(role, NOTHING,
                       &(struct gn_api_kv_write_request){.space = group, .key = gn_slice_str(key), .value = value});
}

static void prepare_space(void)
{
    const struct request *last = NULL;

    group = require(call_space_create(VICTIM, ID, &(struct gn_api_space_create){.name = gn_slice_str(SPACE_NAME)}))->id;
    for (unsigned i = 0; i < 40; i++)
        last = put_key(VICTIM, 1000U + i, gn_slice_str("value"));
    (void)require(last);
    for (enum role role = PEER; role < NODES; role++)
        tickets[role] = require(call_space_export(
            VICTIM, TICKET,
            &(struct gn_api_space_export_request){.space = group, .right = GN_API_SPACE_WRITE, .name = ""}));
}

static const struct request *join_space(enum role role)
{
    return call_space_join(role, NOTHING,
                           &(struct gn_api_space_join_request){tickets[role]->text, gn_slice_str(SPACE_NAME)});
}

static void work_on_space(const struct hostile_step *step)
{
    if (!has_peer_joined)
        (void)join_space(PEER);
    else
        (void)put_key(step->a % 2U, step->a / 2U, make_value(step, 200));
    has_peer_joined = true;
}

static void check_space(void)
{
    const struct gn_api_kv_get_request get = {.space = group, .key = gn_slice_str("key1000")};

    (void)require(join_space(HONEST));
    for (; await(call_kv_get(HONEST, NOTHING, &get))->err != GN_OK; requests_len--)
        keep_waiting();
}

/* Both writers claim a few keys, so each of them lends turns to the other. */
static void work_on_turns(const struct hostile_step *step)
{
    const char key[] = {'k', (char)('0' + step->a / 2U % 4U), '\0'};
    const struct gn_api_kv_write_request write = {.space = group,
                                                  .key = gn_slice_str(key),
                                                  .value = make_value(step, 200),
                                                  .cond = step->a & 8U ? GN_API_KV_IF_EXISTS : GN_API_KV_IF_ABSENT};

    if (has_peer_joined)
        (void)call_kv_put(step->a % 2U, NOTHING, &write);
    else
        work_on_space(step);
}

static void check_turns(void)
{
    const struct gn_api_kv_write_request claim = {
        .space = group, .key = gn_slice_str("claimed"), .value = gn_slice_str("value"), .cond = GN_API_KV_IF_ABSENT};
    enum gn_err err = GN_OK;

    check_space();
    /* A claim waits only ten seconds for the first sync, which the peer can delay. */
    while ((err = await(call_kv_put(HONEST, NOTHING, &claim))->err) == GN_E_UNREACHABLE) {
        requests_len--;
        keep_waiting();
    }
    GN_CHECK(err == GN_OK);
}

/* All three nodes vote, so the victim and the honest node are a majority. */
static void prepare_locks(void)
{
    char ids[NODES][GN_ID_TEXT_LEN + 1U];
    const char *const voters[] = {ids[VICTIM], ids[PEER], ids[HONEST]};

    prepare_space();
    for (enum role role = VICTIM; role < NODES; role++) {
        gn_id_print(ids[role], gn_host_id(nodes[role]->host));
        if (role != VICTIM)
            (void)require(join_space(role));
    }
    const struct gn_api_voters_request request = {.space = group, .voters = voters, .voters_len = NODES};

    for (; await(call_space_voters(VICTIM, NOTHING, &request))->err != GN_OK; requests_len--)
        keep_waiting();
}

static void count_grant(struct gn_api_call *call, const void *part)
{
    (void)part;
    ((struct request *)call->asker)->messages++;
}

static struct request *acquire_lock(enum role role, const char *name, bool once)
{
    struct request *r = call_lock_acquire(
        role, NOTHING, &(struct gn_api_lock_request){.space = group, .name = gn_slice_str(name), .once = once});

    r->call.part = count_grant;
    return r;
}

static void work_on_locks(const struct hostile_step *step)
{
    const char name[] = {'l', (char)('0' + step->a / 2U % 4U), '\0'};

    (void)acquire_lock(step->a % 2U, name, step->a & 8U);
}

static void check_locks(void)
{
    /* The request fails until the honest node has received the list of the voters. */
    for (const struct request *r = acquire_lock(HONEST, "honest", false); r->messages == 0; keep_waiting()) {
        requests_len -= r->is_over;
        r = r->is_over ? acquire_lock(HONEST, "honest", false) : r;
    }
}

static void work_on_reports(const struct hostile_step *step)
{
    if (has_peer_joined)
        (void)call_space_health(step->a % 2U, NOTHING, &(struct gn_api_space_health){.space = group, .timeout_s = 1});
    else
        work_on_space(step);
}

static void check_reports(void)
{
    check_space();
    (void)require(call_space_health(VICTIM, NOTHING, &(struct gn_api_space_health){.space = group, .timeout_s = 1}));
}

static void prepare_folder(void)
{
    create_tree(VICTIM);
    group = require(call_folder_add(VICTIM, ID, &(struct gn_api_folder_add){.path = path_of(VICTIM, "tree")}))->id;
    for (enum role role = PEER; role < NODES; role++)
        tickets[role] = require(call_folder_invite(
            VICTIM, TICKET, &(struct gn_api_folder_invite){.folder = group, .write = true, .name = ""}));
}

static const struct request *join_folder(enum role role)
{
    return call_folder_add(role, NOTHING,
                           &(struct gn_api_folder_add){.path = path_of(role, "tree"), .ticket = tickets[role]->text});
}

static void work_on_folder(const struct hostile_step *step)
{
    if (!has_peer_joined) {
        GN_CHECK(mkdir(path_of(PEER, "tree"), 0755) == 0);
        (void)join_folder(PEER);
    }
    has_peer_joined = true;
    world_file(path_of(step->a % 2U, step->a & 2U ? "tree/first" : "tree/second"), step->b * UINT64_C(1000), step->a);
    (void)call_folder_control(step->a % 2U, NOTHING,
                              &(struct gn_api_folder_control){.folder = group, .action = GN_API_FOLDER_SCAN});
}

static void check_folder(void)
{
    (void)require(join_folder(HONEST));
    await_file(HONEST, "tree/inner/large");
}

static struct raw_stream reservation, circuit;

static struct gn_relay_frame ask_relay(struct raw_stream *s, enum role role, const struct gn_relay_frame *request)
{
    const struct gn_contact relay = victim_contact();
    struct gn_relay_reader reader = {.len = 0};
    struct gn_relay_frame reply;
    uint8_t bytes[GN_RELAY_FRAME_MAX];

    raw_stream_open(s, gn_host_links(nodes[role]->host), &relay, GN_LINK_RELAY,
                    gn_slice_of(bytes, gn_relay_frame_write(bytes, request)));
    while (s->received == 0)
        keep_waiting();
    struct gn_slice data = gn_slice_of(s->first, s->received);

    GN_CHECK(gn_relay_frame_read(&reader, &reply, &data) == GN_OK);
    return reply;
}

static uint64_t token;

static void prepare_relay(void)
{
    const struct gn_relay_frame connect = {.type = GN_RELAY_CONNECT, .id = *gn_host_id(nodes[HONEST]->host)};

    GN_CHECK(ask_relay(&reservation, HONEST, &(struct gn_relay_frame){.type = GN_RELAY_RESERVE}).type ==
             GN_RELAY_RESERVED);
    token = ask_relay(&circuit, PEER, &connect).token;
}

/* The peer sends a datagram of each size in the payload. `b` is their first byte, which the circuit's token follows. */
static void send_datagrams(const struct hostile_step *step)
{
    const struct gn_addr to = victim_contact().addr;

    filler[0] = step->b;
    gn_store_u64(filler + 1, token);
    for (size_t at = 0; at + 2U <= step->payload.len && at < 64; at += 2) {
        const size_t len = gn_load_u16(step->payload.data + at);

        gn_uv_udp_send_now(gn_host_udp(nodes[PEER]->host), &to, 0, filler, len < sizeof filler ? len : sizeof filler);
    }
}

static const struct protocol {
    void (*prepare)(void);
    void (*work)(const struct hostile_step *step);
    void (*check)(void);
    enum gn_link_kind kind;
} protocols[] = {
    {NULL, work_on_dht, check_dht, GN_LINK_QUERY},
    {prepare_topic, work_on_topic, check_topic, GN_LINK_GOSSIP},
    {prepare_files, work_on_files, check_files, GN_LINK_FILE},
    {prepare_space, work_on_space, check_space, GN_LINK_SPACE},
    {prepare_folder, work_on_folder, check_folder, GN_LINK_FOLDER},
    {prepare_relay, send_datagrams, check_dht, GN_LINK_RELAY},
    {prepare_space, work_on_turns, check_turns, GN_LINK_MEMBER},
    {prepare_locks, work_on_locks, check_locks, GN_LINK_MEMBER},
    {prepare_space, work_on_reports, check_reports, GN_LINK_SPACE},
};

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size == 0)
        return 0;
    const struct protocol *protocol = &protocols[data[0] % GN_ARRAY_LEN(protocols)];

    requests_len = 0;
    shared[0] = NULL;
    has_peer_joined = false;
    deadline = gn_os_clock_now() + PATIENCE;
    start_nodes();
    const struct hostile_target target = {.peer = gn_links_quic(gn_host_links(nodes[PEER]->host)),
                                          .victim = gn_links_quic(gn_host_links(nodes[VICTIM]->host)),
                                          .work = protocol->work,
                                          .wait = pass_time};

    hostile_begin(&target);
    if (protocol->prepare)
        protocol->prepare();
    hostile_run(gn_slice_of(data + 1, size - 1U), HEAP_MAX);
    deadline = gn_os_clock_now() + PATIENCE;
    protocol->check();
    hostile_end();
    stop_nodes();
    return 0;
}

/* ---- Seeds ---- */

static void seed_work(const struct protocol *protocol)
{
    static const uint8_t sizes[] = {0, 0, 0, 9, 0x04, 0xb0, 0x3f, 0x7a, 0xfd, 0xe8};
    const bool is_relay = protocol->work == send_datagrams;

    for (unsigned a = 0; a < 4; a++) {
        hostile_seed_step(HOSTILE_WORK, a ^ 1U, is_relay ? GN_RELAY_PACKET : 101U - a / 2U,
                          gn_slice_of(sizes, is_relay ? sizeof sizes : 0));
        hostile_seed(HOSTILE_WAIT, 4, 0);
    }
}

int LLVMFuzzerInitialize(int *argc, char ***argv)
{
    static const struct {
        enum gn_config_key key;
        const char *value;
    } options[] = {{GN_CONF_LISTEN, "127.0.0.1:0"}, {GN_CONF_MODE, "server"}, {GN_CONF_MDNS, "no"},
                   {GN_CONF_PORTMAP, "no"},         {GN_CONF_RELAY, "on"},    {GN_CONF_REPORT_TO, SPACE_NAME}};
    char why[GN_CONF_WHY_MAX];

    (void)argc, (void)argv;
    GN_CHECK(gn_config_init(&settings) == GN_OK);
    for (size_t i = 0; i < GN_ARRAY_LEN(options); i++)
        GN_CHECK(gn_config_set(&settings, why, options[i].key, options[i].value, GN_CONF_FROM_FLAG) == GN_OK);
    fuzz_set_cost(10000); /* The replay runs no mutations, because their results would depend on the real clock. */
    for (unsigned i = 0; i < GN_ARRAY_LEN(protocols); i++) {
        const uint8_t kind = (uint8_t)protocols[i].kind;

        fuzz_seed_put_u8(i);
        seed_work(&protocols[i]);
        fuzz_seed_end();
        fuzz_seed_put_u8(i);
        hostile_seed(HOSTILE_SPLIT, 7, 0);
        hostile_seed_step(HOSTILE_EDIT, 6, HOSTILE_XOR, gn_slice_of("\0\5\1", 3));
        hostile_seed_step(HOSTILE_EDIT, 3, HOSTILE_REPEAT, gn_slice_of("\0\2", 2));
        seed_work(&protocols[i]);
        hostile_seed_step(HOSTILE_OPEN, 3, 0, gn_slice_of(&kind, 1));
        hostile_seed(HOSTILE_RESET, kind, 0);
        fuzz_seed_end();
    }
    return 0;
}
