/* tests/unit/overlay/test_kv_entry.c - entries, versions, grants, tickets: what is kept, and what is refused and why.
 */
#include <stdio.h>
#include <string.h>

#include "overlay/spaces/conflict.h"
#include "overlay/spaces/ticket.h"
#include "overlay/spaces/write.h"
#include "tests/support/gn_cmocka.h"
#include "tests/support/kv_replica.h"

static struct gn_kv_replica r; /* the owner's */
static uint8_t bytes[GN_KV_GROUPED_MAX];

static int setup(void **state)
{
    (void)state;
    gn_kv_replica_init(&r, 's');
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    gn_kv_replica_fini(&r);
    return 0;
}

static struct gn_kv_entry signed_entry(const struct gn_kv_replica *by, struct gn_kv_entry e)
{
    e.writer = by->writer.id;
    if (e.version == 0)
        e.version = gn_kv_version_at(r.wall_ms);
    if (e.key.len == 0)
        e.key = gn_slice_str("key");
    assert_int_equal(gn_kv_entry_sign(&e, bytes, sizeof bytes, &r.writers.space, &by->crypto), GN_OK);
    return e;
}

static void an_entry_reads_back_and_any_changed_byte_is_refused(void **state)
{
    struct gn_kv_entry out;
    (void)state;
    struct gn_kv_entry e = signed_entry(&r, (struct gn_kv_entry){.value = gn_slice_str("value"), .expires = 77});
    assert_int_equal(gn_kv_entry_decode(&out, e.bytes), GN_OK);
    assert_true(gn_slice_eq(out.key, gn_slice_str("key")) && gn_slice_eq(out.value, gn_slice_str("value")));
    assert_true(out.version == e.version && out.expires == 77 && gn_id_eq(&out.writer, &r.writer.id));
    assert_true(gn_kv_entry_verify(&out, &r.writers.space, &r.crypto));
    assert_false(gn_kv_entry_verify(&out, &(struct gn_id){{1}}, &r.crypto)); /* of another space */
    for (size_t i = 0; i < e.bytes.len; i++) {
        bytes[i] ^= 1U;
        assert_true(gn_kv_entry_decode(&out, e.bytes) != GN_OK ||
                    !gn_kv_entry_verify(&out, &r.writers.space, &r.crypto));
        bytes[i] ^= 1U;
        assert_int_not_equal(gn_kv_entry_decode(&out, gn_slice_of(bytes, i)), GN_OK);
    }
}

static void an_entry_has_limits(void **state)
{
    static uint8_t value[GN_KV_LARGE_STORED_MAX + 1U], large[GN_KV_LIMIT(GN_KV_GROUPED_MAX, true)];
    struct gn_kv_entry e = {.key = gn_slice_of(value, 255), .value = gn_slice_of(value, 65536), .version = 1};
    const struct gn_id *space = &r.writers.space;
    (void)state;
    assert_int_equal(gn_kv_entry_sign(&e, bytes, sizeof bytes, space, &r.crypto), GN_OK);
    assert_int_equal(e.bytes.len, GN_KV_ENTRY_MAX);
    assert_int_equal(gn_kv_entry_sign(&e, bytes, GN_KV_ENTRY_MAX - 1U, space, &r.crypto), GN_E_LIMIT);
    e.value.len = GN_KV_LARGE_STORED_MAX;
    assert_int_equal(gn_kv_entry_sign(&e, large, sizeof large, space, &r.crypto), GN_OK);
    e.value.len++;
    assert_int_equal(gn_kv_entry_sign(&e, large, sizeof large, space, &r.crypto), GN_E_LIMIT);
    e.value.len = 1;
    e.expires = 1;
    e.flags = GN_KV_TOMBSTONE;
    assert_int_equal(gn_kv_entry_sign(&e, bytes, sizeof bytes, space, &r.crypto), GN_E_INVALID);
    e.value.len = 0;
    e.expires = 0; /* a mark without an end */
    assert_int_equal(gn_kv_entry_sign(&e, bytes, sizeof bytes, space, &r.crypto), GN_E_INVALID);
    e.flags = 0;
    e.key.len = 256;
    assert_int_equal(gn_kv_entry_sign(&e, bytes, sizeof bytes, space, &r.crypto), GN_E_LIMIT);
    e.key.len = 0;
    assert_int_equal(gn_kv_entry_sign(&e, bytes, sizeof bytes, space, &r.crypto), GN_E_INVALID);
}

static void a_grouped_entry_reads_back_and_has_no_signature_of_its_own(void **state)
{
    static uint8_t value[GN_KV_ENTRY_VALUE_MAX];
    struct gn_kv_entry out, e = {.writer = r.writer.id, .version = 9, .author = 5, .salt = {1, 2, 3}};
    (void)state;
    e.key = gn_slice_of(value, GN_KV_ENTRY_KEY_MAX);
    e.value = gn_slice_of(value, sizeof value);
    for (; e.seen_len < GN_KV_SEEN_MAX; e.seen_len++)
        e.seen[e.seen_len] = (struct gn_kv_seen){.author = 10U + e.seen_len, .version = e.seen_len};
    assert_int_equal(gn_kv_entry_encode_grouped(&e, bytes, sizeof bytes - 1U), GN_E_LIMIT);
    assert_int_equal(gn_kv_entry_encode_grouped(&e, bytes, sizeof bytes), GN_OK);
    assert_int_equal(e.bytes.len, GN_KV_GROUPED_MAX);
    assert_int_equal(gn_kv_entry_decode(&out, e.bytes), GN_OK);
    assert_true(out.is_grouped && out.author == 5 && out.seen_len == GN_KV_SEEN_MAX);
    assert_memory_equal(out.salt, e.salt, sizeof e.salt);
    assert_memory_equal(out.seen, e.seen, sizeof e.seen);
    assert_false(gn_kv_entry_verify(&out, &r.writers.space, &r.crypto));
    assert_int_equal(gn_kv_entry_decode(&out, gn_slice_of(bytes, e.bytes.len - 1U)), GN_E_MALFORMED);
    bytes[e.bytes.len - sizeof e.seen - 1U]++; /* The list of seen versions is now too long. */
    assert_int_equal(gn_kv_entry_decode(&out, e.bytes), GN_E_MALFORMED);
}

static void versions_grow_even_when_the_clock_stands_or_goes_back(void **state)
{
    (void)state;
    uint64_t seen = 0, v = gn_kv_version_next(&seen, 1000);
    assert_int_equal(gn_kv_version_ms(v), 1000);
    for (int i = 0; i < 5000; i++) {
        uint64_t next = gn_kv_version_next(&seen, 1000U - (uint64_t)(i % 7));
        assert_true(next > v);
        v = next;
    }
    assert_int_equal(gn_kv_version_ms(v), 1002); /* 2,048 a millisecond */
    assert_int_equal(gn_kv_version_ms(gn_kv_version_next(&seen, 5000)), 5000);
    /* The clock was a year ahead, and is right again. */
    (void)gn_kv_version_next(&seen, UINT64_C(31536000000));
    assert_int_equal(gn_kv_version_ms(gn_kv_version_next(&seen, 6000)), 6000);
    assert_true(gn_kv_version_next(&seen, 6000) > gn_kv_version_at(6000));
}

static void a_write_wins_over_the_stored_entry_whatever_the_clock_shows(void **state)
{
    const uint64_t wall_ms = 1000000;
    const struct gn_kv_entry stored = {.version = gn_kv_version_at(wall_ms + 60000U)};
    const struct gn_kv_entry future = {.version = gn_kv_version_at(wall_ms + 3600000U)};
    struct gn_kv_entry e = {0};
    uint64_t seen = future.version;
    (void)state;
    assert_int_equal(gn_kv_write_decide(&e, &seen, &(struct gn_kv_change){0}, &stored, wall_ms), GN_OK);
    assert_int_equal(e.version, stored.version + 2U);
    assert_int_equal(gn_kv_write_decide(&e, &seen, &(struct gn_kv_change){0}, &future, wall_ms), GN_OK);
    assert_int_equal(e.version, future.version + 2U);
    assert_int_equal(gn_kv_write_decide(&e, &seen, &(struct gn_kv_change){0}, NULL, wall_ms), GN_OK);
    assert_int_equal(e.version, stored.version + 4U);
    assert_int_equal(gn_kv_write_decide(&e, &seen, &(struct gn_kv_change){.is_renewal = true}, &stored, wall_ms),
                     GN_OK);
    assert_int_equal(e.version, stored.version + 1U);
}

static struct gn_kv_entry write_over(const struct gn_kv_entry *stored, uint64_t author, struct gn_kv_change change)
{
    static uint64_t wall_ms = 1000000;
    struct gn_kv_entry e = {.is_grouped = true, .author = author};
    uint64_t seen = 0;
    gn_kv_write_stamp(&e, &seen, &change, stored, wall_ms++);
    return e;
}

static void only_a_conditional_value_makes_a_plain_write_wait(void **state)
{
    const struct gn_kv_change plain = {.lacks_turn = true}, renewal = {.is_renewal = true};
    const struct gn_kv_entry counted = write_over(NULL, 1, (struct gn_kv_change){.is_conditional = true});
    const struct gn_kv_entry renewed = write_over(&counted, 1, renewal), reset = write_over(&renewed, 1, plain);
    const struct gn_kv_entry session = write_over(&reset, 1, renewal);
    (void)state;
    assert_int_equal(gn_kv_write_check(&plain, &counted, 0), GN_E_STALE);
    assert_int_equal(gn_kv_write_check(&plain, &renewed, 0), GN_E_STALE);
    assert_int_equal(gn_kv_write_check(&(struct gn_kv_change){0}, &counted, 0), GN_OK);
    assert_int_equal(gn_kv_write_check(&plain, &reset, 0), GN_OK);
    assert_int_equal(gn_kv_write_check(&plain, &session, 0), GN_OK);
    assert_int_equal(gn_kv_write_check(&plain, NULL, 0), GN_OK);
}

static void a_lost_renewal_loses_no_value_if_the_winner_has_seen_that_value(void **state)
{
    const struct gn_kv_change plain = {0}, renewal = {.ttl_s = 60, .is_renewal = true};
    const struct gn_kv_entry first = write_over(NULL, 1, plain), second = write_over(&first, 1, plain);
    const struct gn_kv_entry informed = write_over(&second, 3, plain), uninformed = write_over(&first, 3, plain);
    struct gn_kv_entry renewed = second;
    (void)state;
    assert_false(gn_kv_conflict_is_lost_renewal(&second, &uninformed));
    for (unsigned i = 0; i < 3000; i++) { /* These renewals exceed the versions of one millisecond. */
        renewed = write_over(&renewed, 1U + i % 2U * 4U, renewal);
        assert_true(gn_kv_conflict_is_lost_renewal(&renewed, &informed));
        assert_false(gn_kv_conflict_is_lost_renewal(&renewed, &uninformed));
    }
    renewed = write_over(&renewed, 1, (struct gn_kv_change){.is_renewal = true});
    assert_false(gn_kv_conflict_is_lost_renewal(&renewed, &informed)); /* This renewal has removed the expiry. */
}

static void an_expiry_keeps_its_milliseconds_whatever_the_salt_was(void **state)
{
    struct gn_kv_entry e = {.is_grouped = true};
    (void)state;
    for (uint64_t at_ms = 5001; at_ms <= 7000; at_ms++) { /* Each salt still has the tag of the previous expiry. */
        gn_kv_entry_set_expiry(&e, at_ms);
        assert_int_equal(e.expires, (at_ms + 999U) / 1000U);
        assert_true(gn_kv_entry_is_live_ms(&e, at_ms - 1U) && !gn_kv_entry_is_live_ms(&e, at_ms));
    }
    gn_kv_entry_set_expiry(&e, 5001);
    e.is_grouped = false;
    assert_int_equal(gn_kv_entry_expiry_ms(&e), 6000);
    gn_kv_entry_set_expiry(&e, 0);
    assert_true(gn_kv_entry_is_live_ms(&e, UINT64_MAX));
}

static void what_is_refused_has_a_reason(void **state)
{
    struct gn_kv_replica stranger;
    (void)state;
    gn_kv_replica_init(&stranger, 'x');
    const uint64_t now = gn_kv_version_at(r.wall_ms);
    assert_int_equal(gn_kv_replica_take(&r, signed_entry(&stranger, (struct gn_kv_entry){0}).bytes), GN_E_NOT_FOUND);
    gn_kv_replica_grant(&r, &stranger, 1, GN_KV_VERSION_MAX);
    assert_int_equal(gn_kv_replica_take(&r, signed_entry(&stranger, (struct gn_kv_entry){0}).bytes), GN_OK);
    assert_int_equal(gn_kv_replica_take(&r, signed_entry(&stranger, (struct gn_kv_entry){0}).bytes), GN_E_STALE);
    gn_kv_replica_grant(&r, &stranger, 2, now + 5U); /* revoked */
    struct gn_kv_entry e = {.version = now + 6U};
    assert_int_equal(gn_kv_replica_take(&r, signed_entry(&stranger, e).bytes), GN_E_PERMISSION);
    e.version = now + 5U; /* written before */
    assert_int_equal(gn_kv_replica_take(&r, signed_entry(&stranger, e).bytes), GN_OK);
    e.version = gn_kv_version_at(r.wall_ms + UINT64_C(31536000000)); /* a year ahead */
    assert_int_equal(gn_kv_replica_take(&r, signed_entry(&r, e).bytes), GN_E_LIMIT);
    e.version = gn_kv_version_at(r.wall_ms + GN_KV_DRIFT_MS);
    assert_int_equal(gn_kv_replica_take(&r, signed_entry(&r, e).bytes), GN_OK);
    e = (struct gn_kv_entry){.version = e.version, .expires = r.wall_ms / 1000U - GN_KV_MARK_S};
    assert_int_equal(gn_kv_replica_take(&r, signed_entry(&r, e).bytes), GN_E_EXPIRED);
    e.version++;
    r.wall_ms -= 1000U; /* The stored entry is now in the future, but remains valid and can be replaced. */
    assert_int_equal(gn_kv_replica_take(&r, signed_entry(&r, (struct gn_kv_entry){0}).bytes), GN_E_STALE);
    e.expires--;
    assert_int_equal(gn_kv_replica_take(&r, signed_entry(&r, e).bytes), GN_OK);
    e.version++;
    e = signed_entry(&r, e);
    bytes[e.bytes.len - 1U] ^= 1U;
    assert_int_equal(gn_kv_replica_take(&r, e.bytes), GN_E_AUTH);
    gn_kv_replica_fini(&stranger);
}

static void only_the_owner_names_writers(void **state)
{
    struct gn_kv_grant g = {.writer = {{9}}, .seq = 1, .until = GN_KV_VERSION_MAX};
    struct gn_kv_replica stranger;
    (void)state;
    gn_kv_replica_init(&stranger, 'x');
    assert_int_equal(gn_kv_grant_sign(&g, &r.writers.space, &stranger.crypto), GN_OK);
    assert_int_equal(gn_kv_writers_take(&r.writers, &g, &r.crypto), GN_E_AUTH);
    for (unsigned i = 0; i < GN_KV_WRITERS_MAX; i++) {
        g.writer.b[1] = (uint8_t)(i * 37U);
        assert_int_equal(gn_kv_grant_sign(&g, &r.writers.space, &r.crypto), GN_OK);
        assert_int_equal(gn_kv_writers_take(&r.writers, &g, &r.crypto), GN_OK);
        assert_int_equal(gn_kv_writers_take(&r.writers, &g, &r.crypto), GN_E_STALE);
    }
    g.writer.b[0] = 8;
    assert_int_equal(gn_kv_grant_sign(&g, &r.writers.space, &r.crypto), GN_OK);
    assert_int_equal(gn_kv_writers_take(&r.writers, &g, &r.crypto), GN_E_FULL);
    g.name_len = 1;
    g.name[0] = '\n';
    assert_int_equal(gn_kv_grant_sign(&g, &r.writers.space, &r.crypto), GN_E_INVALID);
    gn_kv_replica_fini(&stranger);
}

static void a_ticket_reads_back(void **state)
{
    static struct gn_kv_ticket t, again;
    char text[GN_KV_TICKET_MAX + 1U];
    (void)state;
    t = (struct gn_kv_ticket){.space = r.writers.space, .read_key = {1, 2, 3}, .can_write = true, .is_owner = true};
    t.grant = (struct gn_kv_grant){.writer = {{4}}, .seq = 5, .until = 6, .name_len = 5, .name = "alice"};
    t.writer_seed[31] = 7;
    t.owner_seed[0] = 8;
    t.peers_len = GN_KV_TICKET_PEERS_MAX;
    const char *peer =
        "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa@[2001:db8:1111:2222:3333:4444:5555:6666]:65535";
    for (size_t i = 0; i < t.peers_len; i++)
        assert_int_equal(gn_contact_parse(&t.peers[i], peer, strlen(peer)), GN_OK);
    gn_kv_ticket_print(text, &t);
    const size_t len = strlen(text);
    assert_int_equal(gn_kv_ticket_parse(&again, text, len), GN_OK);
    assert_true(gn_id_eq(&again.space, &t.space) && again.can_write && again.is_owner && again.peers_len == 4);
    assert_memory_equal(again.read_key, t.read_key, 32);
    assert_memory_equal(again.writer_seed, t.writer_seed, 32);
    assert_memory_equal(again.owner_seed, t.owner_seed, 32);
    assert_true(again.grant.seq == 5 && again.grant.until == 6 && memcmp(again.grant.name, "alice", 5) == 0);
    /* Cut anywhere before the peers it is no ticket, or a smaller one, but never a broken one. */
    for (size_t i = 0; i < len; i++)
        if (gn_kv_ticket_parse(&again, text, i) == GN_OK)
            assert_memory_equal(again.read_key, t.read_key, 32);
    assert_int_equal(gn_kv_ticket_parse(&again, "ghost:abc", 9), GN_E_INVALID);
}

static void a_ticket_survives_a_shell_without_quotes(void **state)
{
    static struct gn_kv_ticket t, again;
    char text[GN_KV_TICKET_MAX + 1U];
    (void)state;
    t = (struct gn_kv_ticket){.space = r.writers.space, .seal = GN_KV_SEAL_OPEN, .can_write = true, .is_owner = true};
    t.peers_len = 1;
    assert_int_equal(
        gn_contact_parse(&t.peers[0], "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa@127.0.0.1:1", 64), 0);
    gn_kv_ticket_print(text, &t);
    assert_null(strpbrk(text, "&;|<>(){}$`\\\"'#~* \t\n"));
    for (char *at = text; (at = strchr(at, ','));) /* as tickets were written before */
        *at = '&';
    assert_int_equal(gn_kv_ticket_parse(&again, text, strlen(text)), GN_OK);
    assert_memory_equal(&again, &t, sizeof t);
}

static void a_ticket_carries_only_a_valid_name(void **state)
{
    static const char *const names[][2] = {
        {"Team-2.x_y", "Team-2.x_y"}, {"a%20b", ""}, {"a/b", ""}, {"abcdefghijklmnopqrstuvwxyz0123456", ""}};
    static struct gn_kv_ticket t;
    char text[GN_KV_TICKET_MAX + 1U];
    (void)state;
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        gn_kv_ticket_print(text, &(struct gn_kv_ticket){.space = {{1}}});
        (void)snprintf(text + strlen(text), 64, ",name=%s", names[i][0]);
        assert_int_equal(gn_kv_ticket_parse(&t, text, strlen(text)), GN_OK);
        assert_string_equal(t.name, names[i][1]);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(an_entry_reads_back_and_any_changed_byte_is_refused, setup, teardown),
        cmocka_unit_test_setup_teardown(an_entry_has_limits, setup, teardown),
        cmocka_unit_test_setup_teardown(a_grouped_entry_reads_back_and_has_no_signature_of_its_own, setup, teardown),
        cmocka_unit_test_setup_teardown(versions_grow_even_when_the_clock_stands_or_goes_back, setup, teardown),
        cmocka_unit_test(a_write_wins_over_the_stored_entry_whatever_the_clock_shows),
        cmocka_unit_test(only_a_conditional_value_makes_a_plain_write_wait),
        cmocka_unit_test(a_lost_renewal_loses_no_value_if_the_winner_has_seen_that_value),
        cmocka_unit_test(an_expiry_keeps_its_milliseconds_whatever_the_salt_was),
        cmocka_unit_test_setup_teardown(what_is_refused_has_a_reason, setup, teardown),
        cmocka_unit_test_setup_teardown(only_the_owner_names_writers, setup, teardown),
        cmocka_unit_test_setup_teardown(a_ticket_reads_back, setup, teardown),
        cmocka_unit_test_setup_teardown(a_ticket_survives_a_shell_without_quotes, setup, teardown),
        cmocka_unit_test(a_ticket_carries_only_a_valid_name),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
