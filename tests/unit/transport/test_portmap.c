/* tests/unit/transport/test_portmap.c - which protocol is asked, when again, and what a router's answers mean. */
#include <string.h>

#include "base/slice.h"
#include "tests/support/gn_cmocka.h"
#include "transport/nat/portmap/portmap.h"

#define START GN_SECONDS(100)

struct rig {
    struct gn_portmap p;
    struct gn_portmap_event ev;
    gn_time_us now;
};

static struct gn_addr address(const char *text)
{
    struct gn_addr a;
    assert_int_equal(gn_addr_parse(&a, text, strlen(text)), GN_OK);
    return a;
}

static void begin(struct rig *r)
{
    const struct gn_addr client = address("192.168.1.9:4747");
    struct gn_rng rng;
    r->now = START;
    gn_rng_init_test(&rng, 1, 1);
    gn_portmap_init(&r->p, &rng);
    assert_int_equal(gn_portmap_deadline(&r->p), GN_TIME_NEVER);
    gn_portmap_again(&r->p, &client, r->now);
}

static enum gn_portmap_event_type step(struct rig *r)
{
    gn_portmap_step(&r->p, &r->ev, r->now);
    return r->ev.type;
}

/* Goes to the next deadline, which is `after` from now. */
static enum gn_portmap_event_type step_after(struct rig *r, gn_time_us after)
{
    assert_int_equal(step(r), GN_PORTMAP_NOTHING);
    assert_int_equal(gn_portmap_deadline(&r->p), r->now + after);
    r->now += after;
    return step(r);
}

/* The router's answer to the request in r->ev, field by field as in RFC 6887 sections 7.2 and 11.1. */
static void pcp_answers(struct rig *r, unsigned result, uint32_t lifetime_s, uint32_t epoch_s, const char *external)
{
    const struct gn_addr a = address(external);
    uint8_t data[GN_PCP_MAP] = {0};
    memcpy(data, r->ev.packet, r->ev.len);
    data[1] |= 0x80;
    data[2] = 0;
    data[3] = (uint8_t)result;
    gn_store_u32(data + 4, lifetime_s);
    gn_store_u32(data + 8, epoch_s);
    memset(data + 12, 0, 12);
    if (r->ev.len == GN_PCP_MAP) {
        gn_store_u16(data + 42, a.port);
        memcpy(data + 56, a.ip, 4);
    }
    gn_portmap_receive(&r->p, data, r->ev.len, r->now);
}

static void granted_by_pcp(struct rig *r)
{
    begin(r);
    assert_int_equal(step(r), GN_PORTMAP_SEND);
    pcp_answers(r, 0, 7200, 1000, "50.101.45.10:4747");
    assert_int_equal(step(r), GN_PORTMAP_TELL);
    assert_int_equal(r->ev.news.state, GN_PORTMAP_MAPPED);
}

static void answers(struct rig *r, enum gn_err err, uint32_t lifetime_s, const char *external)
{
    struct gn_portmap_answer answer = {.err = err, .lifetime_s = lifetime_s};
    if (external)
        answer.external = address(external);
    gn_portmap_answered(&r->p, &answer, r->now);
}

/* ---- PCP --------------------------------------------------------------------------------------------------------- */

static void a_request_has_the_fields_of_rfc_6887(void **state)
{
    static const uint8_t want_head[24] = {2, 1, 0, 0, 0, 0, 0x1c, 0x20, 0,   0,   0, 0,
                                          0, 0, 0, 0, 0, 0, 0xff, 0xff, 192, 168, 1, 9};
    static const uint8_t want_rest[24] = {17, 0, 0, 0, 0x12, 0x8b, 0x12, 0x8b, 0,    0,
                                          0,  0, 0, 0, 0,    0,    0,    0,    0xff, 0xff};
    struct rig r;
    (void)state;
    begin(&r);
    assert_int_equal(step(&r), GN_PORTMAP_SEND);
    assert_int_equal(r.ev.len, 60);
    assert_memory_equal(r.ev.packet, want_head, 24);
    assert_memory_equal(r.ev.packet + 24, r.p.map.nonce, 12);
    assert_memory_equal(r.ev.packet + 36, want_rest, 24);
}

static void a_granted_mapping_is_told_and_renewed_at_half_of_its_life(void **state)
{
    const struct gn_addr want = address("50.101.45.10:4747");
    uint32_t epoch = 1000;
    struct rig r;
    (void)state;
    granted_by_pcp(&r);
    assert_int_equal(r.ev.news.way, GN_PORTMAP_PCP);
    assert_int_equal(r.ev.news.lifetime_s, 7200);
    assert_true(gn_addr_eq(&r.ev.news.external, &want));
    for (unsigned i = 1; i < 30; i++) { /* every two minutes the epoch */
        assert_int_equal(step_after(&r, GN_MINUTES(2)), GN_PORTMAP_SEND);
        assert_int_equal(r.ev.len, GN_PCP_HEADER);
        pcp_answers(&r, 0, 0, epoch += 120, "0.0.0.0:0");
    }
    assert_int_equal(step_after(&r, GN_MINUTES(2)), GN_PORTMAP_SEND);
    assert_int_equal(r.ev.len, GN_PCP_MAP);
    assert_int_equal(gn_load_u16(r.ev.packet + 42), 4747);
    assert_memory_equal(r.ev.packet + 56, want.ip, 4); /* the one that we have */
    pcp_answers(&r, 0, 7200, epoch + 120, "50.101.45.10:4747");
    assert_int_equal(step(&r), GN_PORTMAP_NOTHING); /* no news */
}

static void a_router_that_has_restarted_is_asked_again_at_once(void **state)
{
    struct rig r;
    (void)state;
    granted_by_pcp(&r);
    assert_int_equal(step_after(&r, GN_MINUTES(2)), GN_PORTMAP_SEND);
    pcp_answers(&r, 0, 0, 3, "0.0.0.0:0");
    assert_int_equal(step(&r), GN_PORTMAP_SEND);
    assert_int_equal(r.ev.len, GN_PCP_MAP);
    pcp_answers(&r, 0, 7200, 3, "50.101.45.77:4747");
    assert_int_equal(step(&r), GN_PORTMAP_TELL); /* it has another address now */
    assert_int_equal(r.ev.news.external.ip[3], 77);
}

static void a_mapping_that_is_not_renewed_is_lost_at_its_end(void **state)
{
    struct rig r;
    gn_time_us end;
    (void)state;
    granted_by_pcp(&r);
    end = r.now + GN_SECONDS(7200);
    while (step(&r) != GN_PORTMAP_TELL) {
        gn_time_us next = gn_portmap_deadline(&r.p);
        assert_true(next < GN_TIME_NEVER);
        r.now = next > r.now ? next : r.now;
    }
    assert_int_equal(r.ev.news.state, GN_PORTMAP_ASKING);
    assert_in_range(r.now, end, end + GN_SECONDS(2));
}

static void answers_that_are_not_ours_change_nothing(void **state)
{
    struct rig r;
    (void)state;
    begin(&r);
    assert_int_equal(step(&r), GN_PORTMAP_SEND);
    r.ev.packet[24] ^= 1; /* another nonce */
    pcp_answers(&r, 0, 7200, 1000, "50.101.45.10:4747");
    assert_int_equal(step(&r), GN_PORTMAP_NOTHING);
    gn_portmap_receive(&r.p, r.ev.packet, GN_PCP_MAP, r.now); /* a request */
    assert_int_equal(step(&r), GN_PORTMAP_NOTHING);
}

/* ---- The others -------------------------------------------------------------------------------------------------- */

static void silence_leads_from_pcp_to_natpmp_to_upnp(void **state)
{
    struct rig r;
    (void)state;
    begin(&r);
    assert_int_equal(step(&r), GN_PORTMAP_SEND);
    assert_int_equal(step_after(&r, GN_MS(250)), GN_PORTMAP_SEND);
    assert_int_equal(step_after(&r, GN_MS(500)), GN_PORTMAP_SEND);
    assert_int_equal(step_after(&r, GN_MS(1000)), GN_PORTMAP_ASK);
    assert_int_equal(r.ev.way, GN_PORTMAP_NATPMP);
    assert_int_equal(r.ev.port, 4747);
    assert_int_equal(r.ev.lifetime_s, 7200);
    assert_int_equal(step(&r), GN_PORTMAP_NOTHING);
    answers(&r, GN_E_UNREACHABLE, 0, NULL);
    assert_int_equal(step(&r), GN_PORTMAP_ASK);
    assert_int_equal(r.ev.way, GN_PORTMAP_UPNP);
    answers(&r, GN_OK, 0, "50.101.45.10:4748");
    assert_int_equal(step(&r), GN_PORTMAP_TELL);
    assert_int_equal(r.ev.news.state, GN_PORTMAP_MAPPED);
    assert_int_equal(r.ev.news.way, GN_PORTMAP_UPNP);
    assert_int_equal(r.ev.news.external.port, 4748);
    assert_int_equal(step_after(&r, GN_MINUTES(10)), GN_PORTMAP_ASK); /* a restarted router has forgotten it */
    assert_int_equal(r.ev.port, 4748);
}

static void a_server_of_version_0_is_asked_by_natpmp_at_once(void **state)
{
    static const uint8_t unsupported[8] = {0, 0x81, 0, 1}; /* RFC 6886 section 3.5 */
    struct rig r;
    (void)state;
    begin(&r);
    assert_int_equal(step(&r), GN_PORTMAP_SEND);
    gn_portmap_receive(&r.p, unsupported, sizeof unsupported, r.now);
    assert_int_equal(step(&r), GN_PORTMAP_ASK);
    assert_int_equal(r.ev.way, GN_PORTMAP_NATPMP);
}

/* Both others fail, too; returns what is told. */
static enum gn_portmap_state after_all_fail(struct rig *r, enum gn_err upnp, const char *external)
{
    assert_int_equal(step(r), GN_PORTMAP_ASK);
    answers(r, GN_E_UNREACHABLE, 0, NULL);
    assert_int_equal(step(r), GN_PORTMAP_ASK);
    answers(r, upnp, 0, external);
    assert_int_equal(step(r), GN_PORTMAP_TELL);
    return r->ev.news.state;
}

static void without_any_service_all_are_asked_again_after_ten_minutes(void **state)
{
    struct rig r;
    (void)state;
    begin(&r);
    assert_int_equal(step(&r), GN_PORTMAP_SEND);
    gn_portmap_unreachable(&r.p, r.now);
    assert_int_equal(after_all_fail(&r, GN_E_UNREACHABLE, NULL), GN_PORTMAP_NO_SERVICE);
    assert_int_equal(step_after(&r, GN_MINUTES(10)), GN_PORTMAP_SEND);
}

static void a_refusal_is_told_as_one_and_a_private_address_as_a_carriers(void **state)
{
    struct rig r;
    (void)state;
    begin(&r);
    assert_int_equal(step(&r), GN_PORTMAP_SEND);
    pcp_answers(&r, 8, 30, 1000, "0.0.0.0:0"); /* NO_RESOURCES */
    assert_int_equal(after_all_fail(&r, GN_E_UNREACHABLE, NULL), GN_PORTMAP_REFUSED);
    begin(&r);
    assert_int_equal(step(&r), GN_PORTMAP_SEND);
    pcp_answers(&r, 8, 30, 1000, "0.0.0.0:0");
    assert_int_equal(after_all_fail(&r, GN_E_REFUSED, "100.64.1.2:4747"), GN_PORTMAP_CARRIER_NAT);
}

static void a_mapping_on_a_private_address_is_no_success(void **state)
{
    struct rig r;
    (void)state;
    begin(&r);
    assert_int_equal(step(&r), GN_PORTMAP_SEND);
    pcp_answers(&r, 0, 7200, 1000, "100.64.1.2:4747");
    assert_int_equal(step(&r), GN_PORTMAP_TELL);
    assert_int_equal(r.ev.news.state, GN_PORTMAP_CARRIER_NAT);
}

/* ---- Changes and the end ----------------------------------------------------------------------------------------- */

static void in_another_network_everything_is_asked_anew(void **state)
{
    const struct gn_addr other = address("10.0.0.5:4747");
    struct rig r;
    (void)state;
    granted_by_pcp(&r);
    gn_portmap_again(&r.p, &other, r.now);
    assert_int_equal(step(&r), GN_PORTMAP_TELL);
    assert_int_equal(r.ev.news.state, GN_PORTMAP_ASKING);
    assert_int_equal(step(&r), GN_PORTMAP_SEND);
    assert_int_equal(r.ev.packet[20], 10);
    gn_portmap_again(&r.p, NULL, r.now);
    assert_int_equal(step(&r), GN_PORTMAP_TELL);
    assert_int_equal(r.ev.news.state, GN_PORTMAP_NOT_NEEDED);
    assert_int_equal(step(&r), GN_PORTMAP_NOTHING);
    assert_int_equal(gn_portmap_deadline(&r.p), GN_TIME_NEVER);
}

static void an_answer_of_the_network_before_is_not_believed(void **state)
{
    const struct gn_addr other = address("10.0.0.5:4747");
    struct rig r;
    (void)state;
    begin(&r);
    assert_int_equal(step(&r), GN_PORTMAP_SEND);
    gn_portmap_unreachable(&r.p, r.now);
    assert_int_equal(step(&r), GN_PORTMAP_ASK);
    gn_portmap_again(&r.p, &other, r.now);
    assert_int_equal(step(&r), GN_PORTMAP_NOTHING); /* the driver asks one question at a time */
    answers(&r, GN_OK, 7200, "50.101.45.10:4747");
    assert_int_equal(step(&r), GN_PORTMAP_SEND);
}

static void a_mapping_is_removed_at_the_end(void **state)
{
    struct rig r;
    (void)state;
    granted_by_pcp(&r);
    gn_portmap_remove(&r.p, r.now);
    assert_int_equal(step(&r), GN_PORTMAP_SEND);
    assert_int_equal(gn_load_u32(r.ev.packet + 4), 0);
    pcp_answers(&r, 0, 0, 1000, "50.101.45.10:4747");
    assert_int_equal(step(&r), GN_PORTMAP_GONE);
    granted_by_pcp(&r); /* and when no router answers any more */
    gn_portmap_remove(&r.p, r.now);
    assert_int_equal(step(&r), GN_PORTMAP_SEND);
    assert_int_equal(step_after(&r, GN_MS(250)), GN_PORTMAP_SEND);
    assert_int_equal(step_after(&r, GN_MS(500)), GN_PORTMAP_SEND);
    assert_int_equal(step_after(&r, GN_MS(1000)), GN_PORTMAP_GONE);
}

static void a_mapping_that_comes_too_late_is_removed_too(void **state)
{
    struct rig r;
    (void)state;
    begin(&r);
    assert_int_equal(step(&r), GN_PORTMAP_SEND);
    gn_portmap_unreachable(&r.p, r.now);
    assert_int_equal(step(&r), GN_PORTMAP_ASK);
    gn_portmap_remove(&r.p, r.now);
    assert_int_equal(step(&r), GN_PORTMAP_NOTHING);
    answers(&r, GN_OK, 7200, "50.101.45.10:4750");
    assert_int_equal(step(&r), GN_PORTMAP_ASK);
    assert_int_equal(r.ev.lifetime_s, 0);
    assert_int_equal(r.ev.port, 4750);
    answers(&r, GN_OK, 0, NULL);
    assert_int_equal(step(&r), GN_PORTMAP_GONE);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_request_has_the_fields_of_rfc_6887),
        cmocka_unit_test(a_granted_mapping_is_told_and_renewed_at_half_of_its_life),
        cmocka_unit_test(a_router_that_has_restarted_is_asked_again_at_once),
        cmocka_unit_test(a_mapping_that_is_not_renewed_is_lost_at_its_end),
        cmocka_unit_test(answers_that_are_not_ours_change_nothing),
        cmocka_unit_test(silence_leads_from_pcp_to_natpmp_to_upnp),
        cmocka_unit_test(a_server_of_version_0_is_asked_by_natpmp_at_once),
        cmocka_unit_test(without_any_service_all_are_asked_again_after_ten_minutes),
        cmocka_unit_test(a_refusal_is_told_as_one_and_a_private_address_as_a_carriers),
        cmocka_unit_test(a_mapping_on_a_private_address_is_no_success),
        cmocka_unit_test(in_another_network_everything_is_asked_anew),
        cmocka_unit_test(an_answer_of_the_network_before_is_not_believed),
        cmocka_unit_test(a_mapping_is_removed_at_the_end),
        cmocka_unit_test(a_mapping_that_comes_too_late_is_removed_too),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
