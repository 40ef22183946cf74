/* tests/fuzz/fuzz_locks_machine.c - drives one node's voter, holder, survey and change with any messages and times.
 *
 * The other nodes lie freely. The voter must still never grant a lock while another grant of that lock is open, and
 * must free its claims once the other nodes are silent.
 */
#include <string.h>

#include "base/check.h"
#include "overlay/locks/machine.h"
#include "tests/support/failing_alloc.h"
#include "tests/support/fuzz.h"
#include "tests/support/fuzz_seeds.h"
#include "tests/support/step_crypto.h"

#define NODES 4U
#define REQUESTS 4U /* Request i always names the lock i % LOCKS. */
#define LOCKS 2U
#define TOKEN 7U
#define WALL_MS UINT64_C(1800000000000)

struct world {
    struct gn_lock_env env;
    struct gn_lock_machine machine;
    struct gn_lock_time t;
    uint8_t record[8192], clients[REQUESTS];
    size_t record_len;
    unsigned services; /* These bits decide the results of the services. */
    struct gn_lock_message last_ask, last_query;
    uint64_t rounds[NODES][REQUESTS];
    gn_time_us granted_until[NODES][REQUESTS];
};

static void note_message(void *data, const struct gn_id *to, const struct gn_lock_message *m)
{
    static uint8_t bytes[GN_LOCK_MESSAGE_MAX];
    struct world *w = data;
    (void)gn_lock_wire_encode(bytes, m);
    if (m->type == GN_LOCK_ASK)
        w->last_ask = *m;
    if (m->type == GN_LOCK_QUERY || m->type == GN_LOCK_RETIRE)
        w->last_query = *m;
    if (m->type != GN_LOCK_GRANT)
        return;
    w->granted_until[to->b[0]][m->request] = 0;
    for (size_t node = 0; node < NODES; node++)
        for (size_t request = m->request % LOCKS; request < REQUESTS; request += LOCKS)
            GN_CHECK(w->granted_until[node][request] <= w->t.now);
    w->granted_until[to->b[0]][m->request] = w->t.now + GN_LOCK_LEASE;
}

static bool save_record(void *data, struct gn_slice record)
{
    struct world *w = data;
    if (w->services & 1U)
        return false;
    GN_CHECK(record.len <= sizeof w->record);
    memcpy(w->record, record.data, w->record_len = record.len);
    return true;
}

static bool read_key(void *data, struct gn_lock_key *out, struct gn_slice key)
{
    const unsigned bits = ((const struct world *)data)->services;
    (void)key;
    *out = (struct gn_lock_key){.version = bits >> 6U, .is_live = bits & 2U, .is_durable = bits & 4U, .is_mark = true};
    return !(bits & 8U);
}

static bool has_synced(void *data, const struct gn_id *member)
{
    (void)member;
    return !(((const struct world *)data)->services & 16U);
}

static bool is_ephemeral(void *data)
{
    return ((const struct world *)data)->services & 32U;
}

static void ignore_sync(void *data, const struct gn_id *member)
{
    (void)data;
    (void)member;
}

static void forget_syncs(void *data)
{
    (void)data;
}

static uint64_t read_number(struct gn_reader *in)
{
    static const uint64_t bases[] = {0, WALL_MS << GN_KV_VERSION_SHIFT, (WALL_MS + 86400000U) << GN_KV_VERSION_SHIFT,
                                     GN_KV_VERSION_MAX - 63U};
    const unsigned byte = gn_reader_u8(in);
    return bases[byte % 4U] + byte / 4U;
}

/* Returns the node's own list, or a successor that the owner may have signed. */
static struct gn_voter_list read_list(const struct world *w, struct gn_reader *in)
{
    struct gn_voter_list list = *gn_voter_latest(w->machine.voter);
    const unsigned byte = gn_reader_u8(in);
    if (byte % 8U == 7U) {
        list.generation++;
        list.ready = byte & 8U ? (1U << list.len) - 1U : 0;
    }
    if (byte % 8U == 7U && (byte & 16U))
        gn_voter_list_sign(&list, w->env.crypto);
    return list;
}

static void receive(struct world *w, unsigned node, struct gn_reader *in)
{
    static uint8_t bytes[GN_LOCK_MESSAGE_MAX];
    const unsigned byte = gn_reader_u8(in), flags = gn_reader_u8(in);
    const uint8_t lock = byte / 8U % LOCKS;
    struct gn_lock_message m = {.type = (enum gn_lock_type)(byte % 8U % (GN_LOCK_STATUS + 1U)),
                                .request = byte / 8U % REQUESTS,
                                .voters = gn_voter_list_name(gn_voter_latest(w->machine.voter)),
                                .key = gn_slice_of(&lock, 1),
                                .is_held = flags & 1U,
                                .wants_version = flags & 2U,
                                .is_durable = flags & 2U,
                                .wants_grants = flags & 2U,
                                .role = (enum gn_lock_role)(flags / 4U % (GN_LOCK_RETIRED + 1U)),
                                .version = flags >> 6U,
                                .token = TOKEN};
    m.stamp = read_number(in);
    m.number = read_number(in);
    m.list = read_list(w, in);
    m.successor = read_list(w, in);
    if (m.type == GN_LOCK_RETURN || (m.type == GN_LOCK_ASK && !m.is_held))
        w->granted_until[node][m.request] = 0;
    if (m.type == GN_LOCK_ASK) {
        m.round = ++w->rounds[node][m.request];
    } else if (m.type == GN_LOCK_STATUS) {
        m.request = w->last_query.request;
        m.grants = gn_reader_take(in, flags & 1U ? gn_reader_u8(in) : 0);
    } else if (gn_lock_wire_is_reply(m.type)) {
        m.request = w->last_ask.request;
        m.round = w->last_ask.round;
    }
    gn_lock_machine_receive(&w->machine, &(struct gn_id){{(uint8_t)node}}, true, gn_lock_wire_encode(bytes, &m), w->t);
}

static void call_as_client(struct world *w, unsigned byte)
{
    struct gn_lock_machine *m = &w->machine;
    struct gn_lock_grant grants[GN_LOCK_LISTED_MAX];
    const struct gn_holder_request request = {gn_slice_str("own"), byte & 16U, &w->clients[byte / 4U % REQUESTS]};
    const struct gn_voter_change_request change = {
        .ids = {{{0}}, {{3}}}, .len = 1U + (byte >> 7U), .force = byte & 16U, .owner = w->env.crypto};
    if (byte % 4U <= 1U)
        gn_holder_abandon(m->holder, request.client);
    if (byte % 4U == 0)
        (void)gn_holder_acquire(m->holder, &request, w->t);
    if (byte % 4U == 2U && !m->change)
        m->change = gn_voter_change_new(&w->env, gn_voter_latest(m->voter), &change);
    if (byte % 4U != 3U)
        return;
    if (gn_holder_list(m->holder, grants, GN_LOCK_LISTED_MAX) > 0)
        (void)gn_holder_release(m->holder, request.key, grants[0].request);
    m->survey = m->survey ? m->survey : gn_lock_survey_new(&w->env, gn_voter_latest(m->voter));
    (void)gn_lock_survey_refresh(m->survey, w->t.now);
    (void)gn_lock_survey_list(m->survey, grants, 0, w->t.now);
}

static void start_machine(struct world *w)
{
    const bool is_ready = gn_lock_machine_init(&w->machine, &w->env, gn_slice_of(w->record, w->record_len), w->t);
    GN_CHECK(is_ready);
}

static void step(struct world *w, struct gn_reader *in)
{
    const unsigned byte = gn_reader_u8(in), action = byte >> 4U;
    struct gn_holder_event event;
    if (action < 10U) {
        receive(w, byte % NODES, in);
    } else if (action < 12U) {
        call_as_client(w, gn_reader_u8(in));
    } else if (action < 14U) {
        w->t.now += GN_MS(50) * gn_reader_u8(in);
    } else if (action == 14U) {
        w->services = byte & 1U ? gn_reader_u8(in) : 0;
    } else {
        if (byte & 1U)
            gn_voter_stop(w->machine.voter, w->t);
        gn_lock_machine_fini(&w->machine);
        start_machine(w);
    }
    do
        (void)gn_lock_machine_tick(&w->machine, w->t);
    while (gn_holder_next(w->machine.holder, &event));
}

/* Stores the record of a voter that has stopped cleanly. */
static void write_first_record(struct world *w)
{
    struct gn_voter_list list = {
        .generation = 1, .len = 3, .seats = {{{{0}}, TOKEN}, {{{1}}, 1}, {{{2}}, 1}}, .ready = 7};
    struct gn_writer out;
    struct gn_codec x = {.w = &out};
    gn_writer_init(&out, w->record, sizeof w->record);
    gn_writer_u64(&out, TOKEN);
    gn_writer_u64(&out, 0);
    gn_voter_list_code(&x, &list);
    gn_voter_list_code(&x, &(struct gn_voter_list){0});
    gn_writer_u64(&out, 1);
    w->record_len = out.len;
}

int LLVMFuzzerInitialize(int *argc, char ***argv)
{
    struct gn_rng rng;
    uint8_t seed[1000];
    (void)argc;
    (void)argv;
    for (unsigned i = 0; i < 20U; i++) {
        gn_rng_init_test(&rng, i, 0);
        gn_rng_bytes(&rng, seed, sizeof seed);
        fuzz_seed_put(seed, sizeof seed);
        fuzz_seed_end();
    }
    return 0;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct world w = {.t = {.now = GN_SECONDS(1), .wall_ms = WALL_MS}};
    struct gn_failing_alloc heap;
    struct gn_crypto owner;
    struct gn_rng rng;
    struct gn_reader in;
    gn_failing_alloc_init(&heap, 0);
    gn_rng_init_test(&rng, 1, 0);
    w.env = (struct gn_lock_env){.alloc = &heap.alloc,
                                 .crypto = &owner,
                                 .rng = &rng,
                                 .is_ephemeral = is_ephemeral,
                                 .send = note_message,
                                 .save = save_record,
                                 .read_key = read_key,
                                 .sync = ignore_sync,
                                 .forget_syncs = forget_syncs,
                                 .has_synced = has_synced,
                                 .data = &w};
    step_crypto_init(&owner, &w.env.space);
    write_first_record(&w);
    start_machine(&w);
    for (gn_reader_init(&in, gn_slice_of(data, size)); gn_reader_left(&in) > 0 && !in.failed;)
        step(&w, &in);
    w.t.now += GN_LOCK_LEASE;
    GN_CHECK(gn_voter_tick(w.machine.voter, w.t) == GN_TIME_NEVER);
    gn_lock_machine_fini(&w.machine);
    GN_CHECK(heap.live == 0);
    return 0;
}
