/* tests/unit/node/test_spaces_meet.c - when members of a space meet, and which conversation goes on; one of them is
 * played by the test.
 */
#include <unistd.h>

#include "base/os_clock.h"
#include "tests/support/gn_cmocka.h"
#include "tests/support/spaces_world.h"

#define PLAYED 3U /* its id is smaller than that of member 0, and larger than that of member 1 */

static struct spaces_world sw;

static int start(void **state)
{
    (void)state;
    spaces_world_start(&sw, NULL);
    assert_int_equal(world_node_start(&sw.w, PLAYED, false), GN_OK);
    return 0;
}

static int end(void **state)
{
    (void)state;
    spaces_world_end(&sw);
    return 0;
}

static struct gn_contact contact(unsigned node)
{
    struct gn_addr listen[2];
    (void)gn_host_listen(sw.w.nodes[node].host, listen);
    return (struct gn_contact){.id = *gn_host_id(sw.w.nodes[node].host), .addr = listen[0]};
}

static struct gn_links *links(unsigned node)
{
    return gn_host_links(sw.w.nodes[node].host);
}

/* The members of a member's new space. */
static struct gn_members *make(unsigned member, struct gn_id *space)
{
    struct spaces_answer a;
    assert_int_equal(spaces_make(&sw, member, &a, false), GN_OK);
    *space = a.space.id;
    return spaces_parts(&sw, member, space).members;
}

/* ---- members that were offline ---- */

static void *on_visit(void *owner, struct gn_link_stream *stream, const struct gn_contact *peer,
                      const struct gn_link_stream_ops **out)
{
    (void)stream;
    (void)peer;
    (void)out;
    ++*(unsigned *)owner;
    return NULL;
}

static bool is_silent(void *data)
{
    return ((const struct gn_member *)data)->schedule.silent;
}

static bool was_visited(void *data)
{
    return *(const unsigned *)data > 0;
}

/* A member that no other would dial for minutes. */
static void a_member_that_was_offline_is_met_when_it_answers_again(void **state)
{
    struct gn_id space;
    struct gn_members *members = make(0, &space);
    const struct gn_contact played = contact(PLAYED);
    struct gn_contact away = played;
    static unsigned visits;
    (void)state;
    gn_links_serve(links(PLAYED), GN_LINK_SPACE, on_visit, &visits);
    const int port = spaces_silent_port(&away.addr);
    gn_members_add(members, &away);
    for (unsigned i = 0; i < 12; i++)
        gn_members_failed(members, &away.id, GN_E_TIMEOUT);
    assert_true(world_run_until(&sw.w, is_silent, (void *)(uintptr_t)gn_members_find(members, &away.id)));
    assert_int_equal(visits, 0);
    gn_members_add(members, &played); /* it is back */
    assert_true(world_run_until(&sw.w, was_visited, &visits));
    (void)close(port);
}

static bool is_being_dialled(void *data)
{
    return ((const struct gn_member *)data)->schedule.meeting;
}

static bool is_checked(void *data)
{
    return !gn_replica_is_checking(data);
}

/* It can bring nothing that entries should wait for until they are looked at again. */
static void a_member_that_does_not_answer_holds_nothing_up(void **state)
{
    struct gn_id space;
    struct gn_members *members = make(0, &space);
    struct gn_replica *replica = spaces_parts(&sw, 0, &space).replica;
    struct gn_contact away = contact(PLAYED);
    (void)state;
    const int port = spaces_silent_port(&away.addr);
    gn_members_add(members, &away);
    assert_true(world_run_until(&sw.w, is_being_dialled, (void *)(uintptr_t)gn_members_find(members, &away.id)));
    const gn_time_us began = gn_os_clock_now();
    gn_replica_check_again(replica);
    assert_true(world_run_until(&sw.w, is_checked, replica));
    assert_true(gn_os_clock_now() - began < GN_SECONDS(7));
    (void)close(port);
}

/* ---- both begin ---- */

/* The played node's ends of two streams: of the one that the member began, and of its own. */
static struct end {
    struct gn_link_stream *stream;
    struct gn_kv_session *session;
    size_t heard;
    bool closed;
} theirs, ours;

static void on_data(void *user, struct gn_slice data, bool fin)
{
    struct end *e = user;
    (void)fin;
    e->heard += data.len;
    gn_link_consume(e->stream, data.len);
    struct gn_kv_event event;
    while (!gn_kv_session_read(e->session, &event, &data) && event.type != GN_KV_EVENT_NONE)
        continue;
}

static void on_closed(void *user, enum gn_err err)
{
    (void)err;
    ((struct end *)user)->closed = true;
}

static const struct gn_link_stream_ops ops = {.data = on_data, .closed = on_closed};

static void *on_accept(void *owner, struct gn_link_stream *stream, const struct gn_contact *peer,
                       const struct gn_link_stream_ops **out)
{
    struct end *e = owner;
    (void)peer;
    e->stream = stream;
    *out = &ops;
    return e;
}

static void say_hello(struct end *e)
{
    static uint8_t out[GN_KV_FRAME_MAX];
    size_t len = 0;
    assert_int_equal(gn_kv_session_write(e->session, out, &len, sizeof out), GN_OK);
    assert_int_equal(gn_link_write(e->stream, gn_slice_of(out, GN_KV_HELLO), false), GN_OK);
}

static bool was_greeted(void *data)
{
    return ((const struct end *)data)->heard >= GN_KV_HELLO;
}

static bool is_closed(void *data)
{
    return ((const struct end *)data)->closed;
}

static bool is_known(void *data)
{
    return ((const struct gn_member *)data)->clock.is_known;
}

/* The member begins with the played node, which hears it and begins, too. */
static const struct gn_member *begin(unsigned member)
{
    struct gn_id space;
    struct gn_members *members = make(member, &space);
    const struct gn_contact played = contact(PLAYED), to = contact(member);
    theirs = (struct end){.session = spaces_session(&sw, member, &space, PLAYED, false)};
    ours = (struct end){.session = spaces_session(&sw, member, &space, PLAYED, true)};
    gn_links_serve(links(PLAYED), GN_LINK_SPACE, on_accept, &theirs);
    gn_members_add(members, &played);
    assert_true(world_run_until(&sw.w, was_greeted, &theirs));
    assert_int_equal(gn_links_open(links(PLAYED), &ours.stream, &to, GN_LINK_SPACE, &ops, &ours), GN_OK);
    return gn_members_find(members, &played.id);
}

static void finish(void)
{
    struct end *const ends[] = {&theirs, &ours};
    for (size_t i = 0; i < GN_ARRAY_LEN(ends); i++) {
        if (!ends[i]->closed)
            gn_link_drop(ends[i]->stream, GN_LINK_DONE);
        gn_kv_session_free(ends[i]->session);
    }
}

/* Else entries that are on their way would travel twice. */
static void what_was_answered_goes_on_though_the_other_began_too(void **state)
{
    const struct gn_member *m = begin(0);
    (void)state;
    say_hello(&theirs);
    assert_true(world_run_until(&sw.w, is_known, (void *)(uintptr_t)m));
    say_hello(&ours); /* it comes late */
    assert_true(world_run_until(&sw.w, is_closed, &ours));
    assert_false(theirs.closed);
    finish();
}

static bool one_has_ended(void *data)
{
    return ((const struct spaces_member *)data)->ended > 0;
}

static void a_meeting_refused_because_the_others_goes_on_has_not_failed(void **state)
{
    const struct gn_member *m = begin(1);
    (void)state;
    say_hello(&ours);
    assert_true(world_run_until(&sw.w, was_greeted, &ours));
    gn_link_abort(theirs.stream, GN_LINK_DONE);
    assert_true(world_run_until(&sw.w, one_has_ended, &sw.members[1]));
    assert_int_equal(m->schedule.failures, 0);
    finish();
}

static bool has_ended_before_a_tick(void *replica)
{
    gn_alarm_soon(gn_replica_env(replica)->tick);
    return sw.members[0].ended > 0;
}

/* The links report the end of a stream after the timers have run, so a tick can precede that report. */
static void a_failed_sync_counts_even_if_a_tick_precedes_its_report(void **state)
{
    struct gn_id space;
    struct gn_members *members = make(0, &space);
    const struct gn_contact played = contact(PLAYED);
    static unsigned visits;
    (void)state;
    gn_links_serve(links(PLAYED), GN_LINK_SPACE, on_visit, &visits);
    gn_members_add(members, &played);
    assert_true(world_run_until(&sw.w, has_ended_before_a_tick, spaces_parts(&sw, 0, &space).replica));
    assert_int_equal(gn_members_find(members, &played.id)->schedule.failures, sw.members[0].ended);
}

static void a_member_that_refuses_an_entry_lags_until_a_sync_succeeds(void **state)
{
    struct gn_id space;
    struct gn_members *members = make(0, &space);
    const struct gn_contact peer = contact(PLAYED);
    (void)state;
    gn_members_add(members, &peer);
    for (unsigned round = 0; round < 3; round++) {
        const struct gn_member_sync sync = {.refused_here = GN_KV_REFUSALS, .refused_there = round == 1};
        gn_members_synced(members, &peer.id, &sync);
        assert_int_equal(gn_members_find(members, &peer.id)->schedule.differs_at != 0, sync.refused_there);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_member_that_was_offline_is_met_when_it_answers_again, start, end),
        cmocka_unit_test_setup_teardown(a_member_that_does_not_answer_holds_nothing_up, start, end),
        cmocka_unit_test_setup_teardown(a_failed_sync_counts_even_if_a_tick_precedes_its_report, start, end),
        cmocka_unit_test_setup_teardown(a_member_that_refuses_an_entry_lags_until_a_sync_succeeds, start, end),
        cmocka_unit_test_setup_teardown(what_was_answered_goes_on_though_the_other_began_too, start, end),
        cmocka_unit_test_setup_teardown(a_meeting_refused_because_the_others_goes_on_has_not_failed, start, end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
