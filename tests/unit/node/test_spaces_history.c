/* tests/unit/node/test_spaces_history.c - seeded histories of writes, partitions, restarts and a revocation.
 *
 * Four members run the real code on loopback. The two sides of a partition run one after the other, so they cannot
 * communicate. GN_SEEDS=N runs N seeds, and GN_SEED sets the first. The seed determines the operations, not the timing.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/os_clock.h"
#include "overlay/sodium_crypto.h"
#include "tests/support/gn_cmocka.h"
#include "tests/support/spaces_world.h"

#define MEMBERS 4U
#define OWNER 0U
#define REVOKED 1U
#define WRITER 2U
#define LAST 3U /* a reader or a second owner */
#define EVERYONE 15U
#define KEYS 24U
#define ROUNDS 8U
#define WRITES_PER_ROUND 6U
#define WRITES_MAX (ROUNDS * WRITES_PER_ROUND)

struct write {
    unsigned key, member;
    uint64_t version;
    bool must_stay; /* unless it is overwritten or erased */
    bool is_late;   /* The writer was already revoked, so the write must become a conflict. */
    bool reached_owner;
};

struct watcher {
    struct gn_api_call call;
    uint64_t cursor;
    uint64_t versions[KEYS]; /* 0: the key does not exist */
};

static struct spaces_world sw;
static struct spaces_answer a;
static struct history {
    uint64_t random;
    struct gn_id space;
    struct gn_kv_ticket ticket; /* of the member REVOKED */
    bool revoked, erased, last_is_owner;
    struct write writes[WRITES_MAX];
    size_t writes_len;
    struct watcher watchers[MEMBERS];
} h;

static unsigned draw(unsigned below)
{
    h.random = h.random * UINT64_C(6364136223846793005) + UINT64_C(1442695040888963407);
    return (unsigned)(h.random >> 33U) % below;
}

static bool runs(unsigned member)
{
    return sw.members[member].spaces != NULL;
}

static const char *key_name(unsigned key)
{
    static char name[2];
    name[0] = (char)('A' + key);
    return name;
}

static uint64_t version_at(unsigned member, unsigned key)
{
    return spaces_get(&sw, member, &a, &h.space, key_name(key)) == GN_OK ? a.version : 0;
}

/* Each write has its own value, because two members that write in the same millisecond can choose the same version. */
static const char *value_of(size_t write)
{
    static char value[24];
    (void)snprintf(value, sizeof value, "%zu", write);
    return value;
}

static bool holds_write(unsigned member, size_t write)
{
    return version_at(member, h.writes[write].key) != 0 && strcmp(a.value, value_of(write)) == 0;
}

/* ---- watchers resume from their cursors after every restart ---- */

static void on_change(struct gn_api_call *call, const void *part)
{
    struct watcher *w = call->asker;
    const struct gn_api_kv_change *change = part;
    assert_true(change->cursor > w->cursor);
    w->cursor = change->cursor;
    w->versions[change->key.data[0] - 'A'] = change->deleted ? 0 : change->version;
}

static void on_watch_end(struct gn_api_call *call, enum gn_err err, const char *detail, const void *result)
{
    (void)call;
    (void)detail;
    (void)result;
    assert_int_equal(err, GN_OK);
}

static void watch(unsigned member)
{
    struct watcher *w = &h.watchers[member];
    const struct gn_api_kv_watch_request req = {.space = h.space, .resume = true, .after = w->cursor};
    w->call = (struct gn_api_call){.finish = on_watch_end, .part = on_change, .asker = w};
    gn_spaces_watch_keys(sw.members[member].spaces, &w->call, &req);
}

/* ---- operations ---- */

/* A write of the revoked member must stay once another member has accepted it. */
static void note_accepted(void)
{
    for (size_t i = 0; i < h.writes_len; i++)
        for (unsigned m = 0; m < MEMBERS; m++)
            if (m != REVOKED && runs(m) && holds_write(m, i)) {
                h.writes[i].must_stay = true;
                h.writes[i].reached_owner |= m == OWNER || (m == LAST && h.last_is_owner);
            }
}

/* Runs exactly the members in the bit mask. */
static void partition(unsigned side, unsigned restarted)
{
    note_accepted();
    for (unsigned m = 0; m < MEMBERS; m++)
        if (runs(m) && (!(side >> m & 1U) || m == restarted))
            spaces_member_stop(&sw, m);
    for (unsigned m = 0; m < MEMBERS; m++) {
        if (runs(m) || !(side >> m & 1U))
            continue;
        spaces_member_start(&sw, m);
        watch(m);
    }
}

static void write_key(void)
{
    static const unsigned writers[] = {OWNER, REVOKED, REVOKED, REVOKED, WRITER};
    const unsigned member = writers[draw(GN_ARRAY_LEN(writers))], key = draw(KEYS);
    if (!runs(member))
        return;
    const enum gn_err err = spaces_put(&sw, member, &a, &h.space, key_name(key), value_of(h.writes_len));
    if (err == GN_E_REFUSED && member == REVOKED && h.revoked)
        return;
    assert_int_equal(err, GN_OK);
    h.writes[h.writes_len++] = (struct write){.key = key,
                                              .member = member,
                                              .version = a.version,
                                              .must_stay = member != REVOKED,
                                              .is_late = member == REVOKED && h.revoked};
}

static void on_revoked(struct gn_api_call *call, enum gn_err err, const char *detail, const void *result)
{
    const struct gn_api_space_revoked *report = result;
    (void)detail;
    assert_true(err == GN_OK || err == GN_E_REFUSED);
    *(bool *)call->asker = true;
    h.revoked |= !err;
    /* Without a warning, every write that the revoked member has acknowledged must stay. */
    for (size_t i = 0; !err && !report->writer_unreached && i < h.writes_len; i++)
        h.writes[i].must_stay = h.writes[i].reached_owner = true;
}

static void revoke_writer(unsigned owner, bool erase, bool force)
{
    bool done = false;
    struct gn_api_call call = {.finish = on_revoked, .asker = &done};
    const struct gn_api_space_revoke_request req = {
        .space = h.space, .writer = h.ticket.grant.writer, .erase = erase, .force = force};
    h.erased |= erase;
    gn_spaces_revoke_writer(sw.members[owner].spaces, &call, &req);
    assert_true(done || world_run(&sw.w, &done));
}

/* ---- properties ---- */

static bool have_converged(void *data)
{
    uint64_t mark = 0;
    (void)data;
    for (unsigned m = 0; m < MEMBERS; m++) {
        const struct gn_replica *replica = spaces_parts(&sw, m, &h.space).replica;
        const struct gn_kv_grant *g = gn_kv_writers_find(gn_replica_writers(replica), &h.ticket.grant.writer);
        spaces_look(&sw, m, &a, &h.space);
        if (!g || (h.revoked && g->until != 0) || gn_replica_is_checking(replica) || (m > 0 && a.space.mark != mark))
            return false;
        mark = a.space.mark;
    }
    return true;
}

static bool have_settled(void *data)
{
    if (!have_converged(data))
        return false;
    for (unsigned m = 0; m < MEMBERS; m++)
        for (unsigned key = 0; key < KEYS; key++)
            if (h.watchers[m].versions[key] != version_at(m, key))
                return false;
    return true;
}

static bool is_overwritten_by_revoked(const struct write *w)
{
    for (size_t i = 0; i < h.writes_len; i++)
        if (h.writes[i].key == w->key && h.writes[i].member == REVOKED && h.writes[i].version >= w->version)
            return true;
    return false;
}

/* No member keeps a value that its own writer has replaced, so a late write can destroy a value that no owner has. */
static bool is_replaced_before_collection(const struct write *w)
{
    for (const struct write *later = w + 1; later < h.writes + h.writes_len; later++)
        if (later->key == w->key && later->member == w->member && later->is_late)
            return !w->reached_owner;
    return false;
}

static void check_writes(void)
{
    struct gn_conflict_store *losers = gn_replica_conflicts(spaces_parts(&sw, REVOKED, &h.space).replica);
    for (size_t i = 0; i < h.writes_len; i++) {
        const struct write *w = &h.writes[i];
        const uint64_t version = version_at(OWNER, w->key);
        if (h.erased && w->member == REVOKED)
            assert_false(holds_write(OWNER, i));
        else if (w->is_late)
            assert_true(!holds_write(OWNER, i) &&
                        (version >= w->version || gn_conflict_store_exist(losers, gn_slice_str(key_name(w->key)))));
        else if (w->must_stay && version < w->version && !(h.erased && is_overwritten_by_revoked(w)) &&
                 !is_replaced_before_collection(w))
            fail_msg("write %zu of member %u to key %s is lost", i, w->member, key_name(w->key));
    }
}

static void check_backdating(unsigned member)
{
    static uint8_t bytes[GN_KV_ENTRY_MAX];
    struct gn_sodium_identity identity;
    struct gn_crypto crypto;
    gn_sodium_crypto_identity(&identity, h.ticket.writer_seed);
    gn_sodium_crypto_init(&crypto, &identity);
    struct gn_kv_entry e = {.writer = identity.id,
                            .version = gn_kv_version_at(gn_os_clock_wall_ms() - 3600000U),
                            .key = gn_slice_str("backdated")};
    assert_int_equal(gn_kv_entry_sign(&e, bytes, sizeof bytes, &h.space, &crypto), GN_OK);
    assert_int_equal(spaces_take(spaces_parts(&sw, member, &h.space).replica, e.bytes), GN_E_PERMISSION);
}

/* ---- histories ---- */

static bool know_each_other(void *data)
{
    (void)data;
    spaces_look(&sw, OWNER, &a, &h.space);
    return a.space.reached == MEMBERS - 1U;
}

static void introduce_members(void)
{
    for (unsigned m = 0; m < MEMBERS; m++) {
        struct gn_addr listen[2];
        (void)gn_host_listen(sw.w.nodes[m].host, listen);
        const struct gn_contact contact = {.id = *gn_host_id(sw.w.nodes[m].host), .addr = listen[0]};
        for (unsigned other = 0; other < MEMBERS; other++)
            gn_members_add(spaces_parts(&sw, other, &h.space).members, &contact);
    }
    assert_true(world_run_until(&sw.w, know_each_other, NULL));
    world_run_for(&sw.w, 100);
}

static void begin_history(uint64_t seed)
{
    h = (struct history){.random = seed};
    memset(&sw, 0, sizeof sw);
    spaces_world_start(&sw, NULL);
    h.last_is_owner = draw(3) == 0;
    assert_int_equal(spaces_make(&sw, OWNER, &a, draw(2) == 0), GN_OK);
    h.space = a.space.id;
    for (unsigned m = REVOKED; m < MEMBERS; m++) {
        if (m >= SPACES_MEMBERS) {
            assert_int_equal(world_node_start(&sw.w, m, false), GN_OK);
            spaces_member_start(&sw, m);
        }
        const enum gn_api_space_right last = h.last_is_owner ? GN_API_SPACE_OWN : GN_API_SPACE_READ;
        assert_int_equal(spaces_invite(&sw, OWNER, &a, &h.space, m == LAST ? last : GN_API_SPACE_WRITE), GN_OK);
        if (m == REVOKED)
            assert_int_equal(gn_kv_ticket_parse(&h.ticket, a.ticket, strlen(a.ticket)), GN_OK);
        assert_int_equal(spaces_join(&sw, m, &a, a.ticket), GN_OK);
    }
    introduce_members();
    for (unsigned m = 0; m < MEMBERS; m++)
        watch(m);
}

static void end_history(void)
{
    partition(EVERYONE, MEMBERS);
    assert_true(world_run_until(&sw.w, have_converged, NULL));
    assert_true(world_run_until(&sw.w, have_settled, NULL));
    check_writes();
    for (unsigned m = 0; m < MEMBERS && h.revoked; m++)
        check_backdating(m);
    for (unsigned m = SPACES_MEMBERS; m < MEMBERS; m++)
        spaces_member_stop(&sw, m);
    spaces_world_end(&sw);
}

static void run_history(uint64_t seed)
{
    begin_history(seed);
    const unsigned revoke_round = 3U + draw(4);
    const bool erase = seed % 4U == 0, force = draw(2) == 0;
    const unsigned owner = h.last_is_owner && draw(2) == 0 ? LAST : OWNER;
    for (unsigned round = 0; round < ROUNDS; round++) {
        const unsigned side = 1U + draw(EVERYONE);
        partition(round == revoke_round ? side | 1U << owner : side, draw(2U * MEMBERS));
        if (round == revoke_round)
            revoke_writer(owner, erase, force);
        for (unsigned i = 0; i < WRITES_PER_ROUND; i++)
            write_key();
        world_run_for(&sw.w, 50U + draw(200));
    }
    end_history();
}

static void acknowledged_writes_stay_and_watchers_agree_with_the_store(void **state)
{
    const char *seeds = getenv("GN_SEEDS"), *seed = getenv("GN_SEED");
    const uint64_t first = seed ? strtoull(seed, NULL, 10) : 3;
    (void)state;
    for (uint64_t i = 0; i < (seeds ? strtoull(seeds, NULL, 10) : 2); i++) {
        const uint64_t current = first + i;
        print_message("seed %llu\n", (unsigned long long)current);
        run_history(current);
    }
}

static bool reader_has_key(void *data)
{
    (void)data;
    return version_at(LAST, 0) != 0;
}

static void an_offline_reader_delivers_its_entries_later_and_the_writer_cannot(void **state)
{
    (void)state;
    begin_history(2);
    assert_false(h.last_is_owner);
    partition(1U << REVOKED | 1U << LAST, MEMBERS);
    assert_int_equal(spaces_put(&sw, REVOKED, &a, &h.space, key_name(0), "accepted"), GN_OK);
    assert_true(world_run_until(&sw.w, reader_has_key, NULL));
    partition(1U << REVOKED, MEMBERS);
    assert_int_equal(spaces_put(&sw, REVOKED, &a, &h.space, key_name(1), "unsent"), GN_OK);
    partition(1U << OWNER | 1U << WRITER, MEMBERS);
    revoke_writer(OWNER, false, false);
    assert_true(h.revoked);
    check_backdating(WRITER);
    partition(EVERYONE, OWNER);
    assert_true(world_run_until(&sw.w, have_converged, NULL));
    assert_int_not_equal(version_at(WRITER, 0), 0);
    assert_int_equal(version_at(WRITER, 1), 0);
    end_history();
}

static void on_put(struct gn_api_call *call, enum gn_err err, const char *detail, const void *result)
{
    (void)detail;
    (void)result;
    assert_int_equal(err, GN_OK);
    *(bool *)call->asker = true;
}

static bool is_idle(void *data)
{
    const struct gn_members *members = spaces_parts(&sw, OWNER, &h.space).members;
    (void)data;
    for (size_t i = 0; i < gn_members_len(members); i++)
        if (gn_members_at(members, i)->schedule.meeting || gn_members_at(members, i)->schedule.behind)
            return false;
    return true;
}

static void a_write_that_waits_for_members_is_pushed(void **state)
{
    bool done = false;
    struct gn_api_call call = {.finish = on_put, .asker = &done};
    (void)state;
    begin_history(2);
    assert_true(world_run_until(&sw.w, is_idle, NULL));
    const struct gn_api_kv_write_request req = {.space = h.space, .key = gn_slice_str("A"), .wait = MEMBERS};
    const struct gn_member *member = gn_members_at(spaces_parts(&sw, OWNER, &h.space).members, 0);
    gn_spaces_write_key(sw.members[OWNER].spaces, &call, &req, false);
    while (!done && member->pushes == 0)
        (void)uv_run(&sw.w.loop, UV_RUN_ONCE);
    assert_int_equal(member->pushes, 1);
    assert_true(world_run(&sw.w, &done));
    assert_int_equal(member->push_after, 0); /* The push has not failed. */
    for (unsigned m = 0; m < MEMBERS; m++)
        assert_int_not_equal(version_at(m, 0), 0);
    end_history();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(acknowledged_writes_stay_and_watchers_agree_with_the_store),
        cmocka_unit_test(an_offline_reader_delivers_its_entries_later_and_the_writer_cannot),
        cmocka_unit_test(a_write_that_waits_for_members_is_pushed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
