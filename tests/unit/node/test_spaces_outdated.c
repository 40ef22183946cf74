/* tests/unit/node/test_spaces_outdated.c - a member of an outdated release is refused or reported until its upgrade. */
#include "tests/support/gn_cmocka.h"

#include <string.h>

#include "base/os_clock.h"
#include "node/spaces/members/health.h"
#include "node/spaces/rekey/rekey.h"
#include "node/spaces/spaces.h"
#include "tests/support/spaces_world.h"

#define NONCE_END (GN_KV_HEADER + 1U + GN_ID_BYTES + GN_KV_NONCE) /* The offset in a HELLO frame. */
#define PROOF_AT (GN_KV_HEADER + 1U)
#define MARKER "gn4gn/3gn/2"

static struct spaces_world sw;
static struct spaces_answer a;
static struct gn_id space, peer;
static char ticket[sizeof a.ticket];
static uint8_t frames[2U * GN_KV_FRAME_MAX];

/* Node 1 has no spaces at first, so that the tests can speak for it. */
static int start(void **state)
{
    (void)state;
    spaces_world_start(&sw, NULL);
    spaces_member_stop(&sw, 1);
    assert_int_equal(spaces_make(&sw, 0, &a, false), GN_OK);
    space = a.space.id;
    peer = *gn_host_id(sw.w.nodes[1].host);
    assert_int_equal(spaces_put(&sw, 0, &a, &space, "key", "value"), GN_OK);
    assert_int_equal(spaces_invite(&sw, 0, &a, &space, GN_API_SPACE_READ), GN_OK);
    memcpy(ticket, a.ticket, sizeof ticket);
    return 0;
}

static int end(void **state)
{
    (void)state;
    spaces_world_end(&sw);
    return 0;
}

static const struct gn_member *peer_record(void)
{
    return gn_members_record(spaces_parts(&sw, 0, &space).members, &peer);
}

/* Writes the HELLO of node 1 to `frames`, and keeps only the last `marker_len` bytes of its marker. */
static void write_hello(size_t marker_len)
{
    struct gn_kv_session *session = spaces_session(&sw, 0, &space, 1, true);
    size_t len = 0;
    assert_int_equal(gn_kv_session_write(session, frames, &len, sizeof frames), GN_OK);
    gn_kv_session_free(session);
    assert_int_equal(len, GN_KV_HELLO);
    assert_memory_equal(frames + NONCE_END - strlen(MARKER), MARKER, strlen(MARKER));
    memset(frames + NONCE_END - strlen(MARKER), 0, strlen(MARKER) - marker_len);
}

struct reply {
    bool has_data, is_closed, is_over;
};

static void on_data(void *user, struct gn_slice data, bool fin)
{
    struct reply *reply = user;
    (void)fin;
    reply->has_data |= data.len > 0;
    reply->is_over |= reply->has_data;
}

static void on_closed(void *user, enum gn_err err)
{
    struct reply *reply = user;
    (void)err;
    reply->is_closed = reply->is_over = true;
}

/* Sends the HELLO in `frames` to member 0. Returns true if the member has replied. */
static bool send_hello(void)
{
    static const struct gn_link_stream_ops ops = {.data = on_data, .closed = on_closed};
    struct gn_addr listen[2];
    struct gn_link_stream *stream = NULL;
    struct reply reply = {0};
    assert_int_equal(gn_host_listen(sw.w.nodes[0].host, listen), 1);
    const struct gn_contact member = {.id = *gn_host_id(sw.w.nodes[0].host), .addr = listen[0]};
    assert_int_equal(gn_links_open(gn_host_links(sw.w.nodes[1].host), &stream, &member, GN_LINK_SPACE, &ops, &reply),
                     GN_OK);
    assert_int_equal(gn_link_write(stream, gn_slice_of(frames, GN_KV_HELLO), false), GN_OK);
    assert_true(world_run(&sw.w, &reply.is_over));
    if (!reply.is_closed)
        gn_link_drop(stream, GN_LINK_DONE);
    return reply.has_data;
}

/* The markers of 0.1.0, 0.2.0, 0.3.0 and all later releases have these lengths. */
static void only_a_hello_with_the_whole_marker_gets_a_reply(void **state)
{
    static const size_t lengths[] = {0, 4, 8, 11};
    (void)state;
    for (size_t i = 0; i < GN_ARRAY_LEN(lengths); i++) {
        const bool is_current = lengths[i] == strlen(MARKER);
        write_hello(lengths[i]);
        assert_int_equal(send_hello(), is_current);
        assert_int_equal(gn_members_is_outdated(peer_record()), !is_current);
        assert_int_equal(sw.members[0].outdated, 1);
    }
}

static void a_stranger_without_the_marker_is_not_recorded(void **state)
{
    (void)state;
    write_hello(0);
    frames[PROOF_AT] ^= 1U;
    assert_false(send_hello());
    assert_null(peer_record());
    assert_int_equal(sw.members[0].outdated, 0);
}

static void ignore_data(void *user, struct gn_slice data, bool fin)
{
    (void)user;
    (void)data;
    (void)fin;
}

static void ignore_close(void *user, enum gn_err err)
{
    (void)user;
    (void)err;
}

/* Replies to each sync with the HELLO in `frames`. */
static void *reply_with_hello(void *owner, struct gn_link_stream *stream, const struct gn_contact *from,
                              const struct gn_link_stream_ops **ops)
{
    static const struct gn_link_stream_ops deaf = {.data = ignore_data, .closed = ignore_close};
    (void)from;
    *ops = &deaf;
    assert_int_equal(gn_link_write(stream, gn_slice_of(frames, GN_KV_HELLO), false), GN_OK);
    return owner;
}

static enum gn_api_member_state peer_state(void)
{
    static struct gn_api_replica replica;
    const struct gn_spaces_parts parts = spaces_parts(&sw, 0, &space);
    gn_health_describe_members(&replica, parts.members, gn_replica_writers(parts.replica));
    assert_int_equal(replica.members_len, 1);
    return replica.members[0].state;
}

static bool has_state(void *state)
{
    return peer_state() == *(enum gn_api_member_state *)state;
}

/* Returns the side of member 0 in a session with node 1. */
static struct gn_kv_session *open_own_session(bool begins)
{
    const struct gn_replica *replica = spaces_parts(&sw, 0, &space).replica;
    struct gn_kv_session_config config = {.alloc = gn_alloc_default(),
                                          .crypto = gn_replica_crypto(replica),
                                          .source = gn_replica_source(replica),
                                          .writers = gn_replica_writers(replica),
                                          .self = *gn_host_id(sw.w.nodes[0].host),
                                          .peer = peer,
                                          .begins = begins,
                                          .wall_ms = gn_os_clock_wall_ms()};
    struct gn_kv_session *session = NULL;
    memcpy(config.read_key, gn_replica_ticket(replica)->read_key, sizeof config.read_key);
    assert_int_equal(gn_kv_session_new(&session, &config), GN_OK);
    return session;
}

/* A responder writes its HELLO only after it has read the initiator's. */
static void write_outdated_reply(void)
{
    struct gn_kv_session *initiator = open_own_session(true), *responder = spaces_session(&sw, 0, &space, 1, false);
    struct gn_kv_event event;
    size_t len = 0;
    assert_int_equal(gn_kv_session_write(initiator, frames, &len, sizeof frames), GN_OK);
    struct gn_slice in = gn_slice_of(frames, len);
    assert_int_equal(gn_kv_session_read(responder, &event, &in), GN_OK);
    assert_int_equal(gn_kv_session_write(responder, frames, &len, sizeof frames), GN_OK);
    frames[NONCE_END - strlen(MARKER)] = 0;
    gn_kv_session_free(initiator);
    gn_kv_session_free(responder);
}

static void a_refused_member_is_outdated_across_a_restart_and_syncs_after_its_upgrade(void **state)
{
    struct gn_addr listen[2];
    (void)state;
    write_outdated_reply();
    gn_links_serve(gn_host_links(sw.w.nodes[1].host), GN_LINK_SPACE, reply_with_hello, &sw);
    assert_int_equal(gn_host_listen(sw.w.nodes[1].host, listen), 1);
    gn_members_add(spaces_parts(&sw, 0, &space).members, &(struct gn_contact){.id = peer, .addr = listen[0]});
    assert_true(world_run_until(&sw.w, has_state, &(enum gn_api_member_state){GN_API_MEMBER_OUTDATED}));
    assert_int_equal(sw.members[0].given, 0);
    assert_int_equal(peer_record()->refused_at, 0); /* A member that refuses syncs would stop delaying purges. */
    spaces_look(&sw, 0, &a, &space);
    assert_non_null(strstr(a.trouble, "1 of 1 members run a release before 0.8.0"));

    world_run_for(&sw.w, 200); /* The next tick saves the roster. */
    spaces_member_stop(&sw, 0);
    spaces_member_start(&sw, 0);
    assert_true(gn_members_is_outdated(peer_record()));

    gn_links_serve(gn_host_links(sw.w.nodes[1].host), GN_LINK_SPACE, NULL, NULL);
    spaces_member_start(&sw, 1);
    assert_int_equal(spaces_join(&sw, 1, &a, ticket), GN_OK);
    assert_true(world_run_until(&sw.w, has_state, &(enum gn_api_member_state){GN_API_MEMBER_REACHED}));
    assert_false(gn_members_is_outdated(peer_record()));
    assert_int_equal(spaces_get(&sw, 1, &a, &space, "key"), GN_OK);
}

static void a_profile_before_0_8_0_is_reported_once_and_refuses_nothing(void **state)
{
    static const struct {
        struct gn_kv_profile profile;
        bool is_outdated;
    } rows[] = {{{.version = "0.4.0"}, true},   {{.version = "0.7.0"}, true},  {{.version = "0.8.0"}, false},
                {{.version = "0.10.0"}, false}, {{.version = "1.0.0"}, false}, {{.version = ""}, false}};
    struct gn_roster *roster = gn_rekeying_roster(gn_spaces_rekeying(sw.members[0].spaces, &space));
    (void)state;
    assert_non_null(gn_members_enrol(spaces_parts(&sw, 0, &space).members, &peer, true));
    for (size_t i = 0; i < GN_ARRAY_LEN(rows); i++) {
        gn_roster_note_profile(roster, &peer, &rows[i].profile);
        assert_int_equal(gn_members_is_outdated(peer_record()), rows[i].is_outdated);
        assert_false(peer_record()->flags & GN_ROSTER_REFUSED_RELEASE);
        assert_int_equal(sw.members[0].outdated, 1);
    }
}

/* Release 0.8.0 sends records in this frame while it knows a member of 0.1.0. */
static void a_releases_frame_with_records_is_skipped(void **state)
{
    static const uint8_t releases[GN_KV_HEADER + 41U] = {12, 0, 0, 41, [GN_KV_HEADER + 40U] = 1};
    struct gn_kv_session *responder = open_own_session(false);
    struct gn_kv_event event;
    (void)state;
    write_hello(strlen(MARKER));
    memcpy(frames + GN_KV_HELLO, releases, sizeof releases);
    struct gn_slice in = gn_slice_of(frames, GN_KV_HELLO + sizeof releases);
    assert_int_equal(gn_kv_session_read(responder, &event, &in), GN_OK);
    assert_int_equal(event.type, GN_KV_EVENT_HELLO);
    assert_int_equal(gn_kv_session_read(responder, &event, &in), GN_OK);
    assert_true(event.type == GN_KV_EVENT_NONE && in.len == 0);
    gn_kv_session_free(responder);
}

#define TEST(f) cmocka_unit_test_setup_teardown(f, start, end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(only_a_hello_with_the_whole_marker_gets_a_reply),
        TEST(a_stranger_without_the_marker_is_not_recorded),
        TEST(a_refused_member_is_outdated_across_a_restart_and_syncs_after_its_upgrade),
        TEST(a_profile_before_0_8_0_is_reported_once_and_refuses_nothing),
        TEST(a_releases_frame_with_records_is_skipped),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
