/* tests/fuzz/fuzz_locks_wire.c - decodes any bytes as a message of locks, as a list of voters and as a voter's record.
 *
 * A valid message or list must encode to the same bytes.
 */
#include "base/check.h"
#include "overlay/locks/voter.h"
#include "tests/support/fuzz.h"
#include "tests/support/fuzz_seeds.h"

static uint8_t encoded[GN_LOCK_MESSAGE_MAX];

static bool discard_record(void *data, struct gn_slice record)
{
    (void)data;
    GN_CHECK(record.len <= GN_VOTER_RECORD_MAX);
    return true;
}

static bool is_ephemeral(void *data)
{
    (void)data;
    return false;
}

static void load_record(struct gn_slice record)
{
    const struct gn_lock_env env = {.self = {{1}}, .is_ephemeral = is_ephemeral, .save = discard_record};
    struct gn_voter *v = gn_voter_new(&env, record, (struct gn_lock_time){0});
    (void)gn_voter_tick(v, (struct gn_lock_time){0});
    gn_voter_stop(v, (struct gn_lock_time){0});
    gn_voter_free(v);
}

static void add_seed(struct gn_slice bytes)
{
    fuzz_seed_put(bytes.data, bytes.len);
    fuzz_seed_end();
}

int LLVMFuzzerInitialize(int *argc, char ***argv)
{
    struct gn_voter_list list = {.generation = 1, .len = 2, .seats = {{{{1}}, 7}, {{{2}}, 8}}, .ready = 3}, none = {0};
    const struct gn_lock_grant grant = {.request = 1, .round = 2, .number = 3, .key = gn_slice_str("lock")};
    uint8_t bytes[1024];
    struct gn_writer w;
    struct gn_codec x = {.w = &w};
    (void)argc;
    (void)argv;
    gn_writer_init(&w, bytes, sizeof bytes);
    gn_writer_u64(&w, list.seats[0].token);
    gn_writer_u64(&w, grant.number);
    gn_voter_list_code(&x, &list);
    gn_voter_list_code(&x, &none);
    gn_writer_u64(&w, 1);
    const size_t head_len = w.len;
    gn_lock_wire_write_grant(&w, grant);
    add_seed(gn_slice_of(bytes, w.len));
    add_seed(gn_voter_list_encode(encoded, &list));
    for (unsigned type = GN_LOCK_ASK; type <= GN_LOCK_STATUS; type++) {
        const struct gn_lock_message m = {.type = (enum gn_lock_type)type,
                                          .key = grant.key,
                                          .list = list,
                                          .grants = gn_slice_of(bytes + head_len, w.len - head_len)};
        add_seed(gn_lock_wire_encode(encoded, &m));
    }
    return 0;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct gn_slice in = gn_slice_of(data, size);
    struct gn_lock_message m;
    struct gn_voter_list list;
    if (gn_lock_wire_decode(&m, in)) {
        struct gn_reader r;
        struct gn_lock_grant grant;
        GN_CHECK(gn_slice_eq(gn_lock_wire_encode(encoded, &m), in));
        for (gn_reader_init(&r, m.grants); gn_lock_wire_read_grant(&r, &grant);)
            GN_CHECK(grant.key.len > 0 && grant.key.len <= GN_KV_ENTRY_KEY_MAX);
    }
    if (gn_voter_list_decode(&list, in))
        GN_CHECK(gn_slice_eq(gn_voter_list_encode(encoded, &list), in));
    load_record(in);
    return 0;
}
