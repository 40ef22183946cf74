/* tests/unit/transport/test_mdns.c - neighbours on one link find each other by Multicast DNS, and others' messages do
 * no harm. */
#include <stdio.h>
#include <string.h>

#include "tests/support/gn_cmocka.h"
#include "transport/mdns/mdns.h"

#define NODES 3U
#define LOG_MAX 64U

/* A link: a packet is heard by all, its sender too, as on a real one. */
struct link {
    struct gn_mdns nodes[NODES];
    bool on[NODES];
    struct gn_rng rng;
    gn_time_us now;
    unsigned found[NODES][NODES], lost[NODES][NODES]; /* [the one that finds][the one found] */
    unsigned sent[NODES];
    gn_time_us sent_at[NODES];
    struct gn_mdns_neighbour last;
};

static struct gn_addr address(unsigned node)
{
    return (struct gn_addr){.ip = {192, 168, 1, (uint8_t)(10 + node)}, .family = GN_ADDR_V4};
}

static void begin(struct link *l, unsigned node)
{
    char name[16];
    (void)snprintf(name, sizeof name, "node-%u", node);
    const struct gn_mdns_config config = {
        .service = "_ghostnet", .instance = name, .txt = gn_slice_str("\4id=x"), .port = 4747, .listed = true};
    const struct gn_addr addr = address(node);
    assert_int_equal(gn_mdns_init(&l->nodes[node], &config, &l->rng), GN_OK);
    gn_mdns_begin(&l->nodes[node], &addr, 1, l->now);
    l->on[node] = true;
}

static void set_up(struct link *l, unsigned nodes)
{
    memset(l, 0, sizeof *l);
    gn_rng_init_test(&l->rng, 1, 1);
    l->now = GN_SECONDS(100);
    for (unsigned i = 0; i < nodes; i++)
        begin(l, i);
}

static void hear(struct link *l, const uint8_t *data, size_t len)
{
    for (unsigned i = 0; i < NODES; i++)
        if (l->on[i])
            gn_mdns_receive(&l->nodes[i], data, len, l->now);
}

/* The number at the end of a neighbour's name. Only events of neighbours carry one. */
static unsigned number_of(const struct gn_mdns_neighbour *who)
{
    assert_true(who->instance_len > 0);
    const unsigned node = who->instance[who->instance_len - 1U] - (unsigned)'0';
    assert_true(node < NODES);
    return node;
}

static void run_node(struct link *l, unsigned node)
{
    struct gn_mdns_event ev;
    for (gn_mdns_step(&l->nodes[node], &ev, l->now); ev.type != GN_MDNS_NOTHING;
         gn_mdns_step(&l->nodes[node], &ev, l->now)) {
        if (ev.type == GN_MDNS_FOUND) {
            l->found[node][number_of(&ev.who)]++;
            l->last = ev.who;
        } else if (ev.type == GN_MDNS_LOST) {
            l->lost[node][number_of(&ev.who)]++;
        } else if (ev.type == GN_MDNS_SEND) {
            l->sent[node]++;
            l->sent_at[node] = l->now;
            hear(l, ev.packet, ev.len);
        }
    }
}

static void run_for(struct link *l, gn_time_us time)
{
    const gn_time_us end = l->now + time;
    for (;;) {
        gn_time_us next = GN_TIME_NEVER;
        for (unsigned i = 0; i < NODES; i++)
            if (l->on[i])
                next = gn_time_min(next, gn_mdns_deadline(&l->nodes[i]));
        if (next > end)
            break;
        l->now = gn_time_max(l->now, next);
        for (unsigned i = 0; i < NODES; i++)
            if (l->on[i])
                run_node(l, i);
    }
    l->now = end;
}

/* ---- Finding ---- */

static void neighbours_find_each_other_within_a_moment(void **state)
{
    struct link l;
    (void)state;
    set_up(&l, NODES);
    run_for(&l, GN_MS(250));
    for (unsigned i = 0; i < NODES; i++)
        for (unsigned j = 0; j < NODES; j++)
            assert_int_equal(l.found[i][j], i != j);
    const unsigned who = l.last.instance[5] - (unsigned)'0';
    struct gn_addr want = address(who);
    want.port = 4747;
    assert_int_equal(l.last.addrs_len, 1);
    assert_true(gn_addr_eq(&l.last.addrs[0], &want));
    assert_memory_equal(l.last.txt, "\4id=x", l.last.txt_len);
}

static void a_newcomer_hears_of_all_nodes_and_finds_none_twice(void **state)
{
    struct link l;
    (void)state;
    set_up(&l, 2);
    run_for(&l, GN_MINUTES(10));
    begin(&l, 2);
    run_for(&l, GN_HOURS(3));
    assert_int_equal(l.found[2][0], 1);
    assert_int_equal(l.found[2][1], 1);
    assert_int_equal(l.found[0][1], 1);
    assert_int_equal(l.found[0][2], 1);
    assert_int_equal(l.lost[0][1] + l.lost[0][2] + l.lost[2][0], 0); /* it is asked for before it ends */
}

static void a_quiet_link_stays_quiet(void **state)
{
    struct link l;
    (void)state;
    set_up(&l, 2);
    run_for(&l, GN_HOURS(1));
    const unsigned before = l.sent[0] + l.sent[1];
    assert_true(before < 40);
    run_for(&l, GN_HOURS(10));
    assert_true(l.sent[0] + l.sent[1] - before <= 4 * 10);
}

static void a_node_is_lost_a_second_after_its_goodbye_or_after_an_hour_of_silence(void **state)
{
    struct link l;
    uint8_t packet[GN_MDNS_PACKET_MAX];
    (void)state;
    set_up(&l, NODES);
    run_for(&l, GN_SECONDS(5));
    l.on[1] = l.on[2] = false;
    hear(&l, packet, gn_mdns_goodbye(&l.nodes[1], packet));
    run_for(&l, GN_MS(900));
    assert_int_equal(l.lost[0][1], 0);
    run_for(&l, GN_MS(200));
    assert_int_equal(l.lost[0][1], 1);
    run_for(&l, GN_MINUTES(60));
    assert_int_equal(l.lost[0][2], 0);
    run_for(&l, GN_MINUTES(20));
    assert_int_equal(l.lost[0][2], 1);
}

static void another_address_is_news(void **state)
{
    struct link l;
    const struct gn_addr moved = {.ip = {192, 168, 1, 99}, .family = GN_ADDR_V4};
    (void)state;
    set_up(&l, 2);
    run_for(&l, GN_SECONDS(5));
    gn_mdns_begin(&l.nodes[1], &moved, 1, l.now);
    run_for(&l, GN_SECONDS(5));
    assert_int_equal(l.found[0][1], 2);
    assert_int_equal(l.last.addrs[0].ip[3], 99);
}

static void a_network_of_its_own_is_not_heard_by_others_and_tells_no_port(void **state)
{
    struct link l;
    struct gn_mdns_event ev;
    const struct gn_addr addr = address(2);
    const struct gn_mdns_config config = {.service = "_x7k3", .instance = "q", .txt = gn_slice_str("\3abc")};
    (void)state;
    set_up(&l, 2);
    assert_int_equal(gn_mdns_init(&l.nodes[2], &config, &l.rng), GN_OK);
    gn_mdns_begin(&l.nodes[2], &addr, 1, l.now);
    gn_mdns_step(&l.nodes[2], &ev, l.now + GN_SECONDS(1));
    assert_int_equal(ev.type, GN_MDNS_SEND);
    for (size_t i = 0; i + 4 < ev.len; i++) {
        assert_memory_not_equal(ev.packet + i, addr.ip, 4);
        assert_memory_not_equal(ev.packet + i, "ghost", 5);
    }
    hear(&l, ev.packet, ev.len);
    run_for(&l, GN_SECONDS(5));
    assert_int_equal(l.found[0][2] + l.found[1][2], 0);
}

/* ---- Being asked ---- */

/* What node 0 of a link that was quiet for a minute says to a question, within a second; 0: nothing. */
static size_t ask(uint8_t out[GN_MDNS_PACKET_MAX], struct link *l, const char *name, enum gn_mdns_type type,
                  const char *known)
{
    struct gn_mdns_name about, instance;
    struct gn_mdns_event ev;
    struct gn_writer w;
    set_up(l, 1);
    run_for(l, GN_MINUTES(1));
    assert_int_equal(gn_mdns_name_parse(&about, name), GN_OK);
    gn_writer_init(&w, out, GN_MDNS_PACKET_MAX);
    gn_mdns_put_header(&w, false, 1, known != NULL);
    gn_mdns_put_question(&w, &about, type);
    if (known) {
        assert_int_equal(gn_mdns_name_parse(&instance, known), GN_OK);
        gn_mdns_put_ptr(&w, &about, &instance, 4000);
    }
    gn_mdns_receive(&l->nodes[0], out, w.len, l->now);
    gn_mdns_step(&l->nodes[0], &ev, l->now + GN_SECONDS(1));
    if (ev.type != GN_MDNS_SEND)
        return 0;
    memcpy(out, ev.packet, ev.len);
    return ev.len;
}

static bool has(const uint8_t *data, size_t len, enum gn_mdns_type type, const char *name, const char *target)
{
    struct gn_mdns_name wanted, wanted_target = {.len = 0};
    struct gn_mdns_message m;
    struct gn_mdns_record r;
    assert_int_equal(gn_mdns_name_parse(&wanted, name), GN_OK);
    if (target)
        assert_int_equal(gn_mdns_name_parse(&wanted_target, target), GN_OK);
    assert_int_equal(gn_mdns_read(&m, gn_slice_of(data, len)), GN_OK);
    while (gn_mdns_next_record(&m, &r))
        if (r.type == type && gn_mdns_name_eq(&r.name, &wanted) &&
            (!target || gn_mdns_name_eq(&r.target, &wanted_target)))
            return true;
    return false;
}

static void every_name_of_ours_is_answered_with_all_about_us(void **state)
{
    static const struct {
        const char *name;
        enum gn_mdns_type type;
    } questions[] = {{"_GhostNet._udp.LOCAL", GN_MDNS_PTR},
                     {"_services._dns-sd._udp.local", GN_MDNS_PTR},
                     {"node-0._ghostnet._udp.local", GN_MDNS_SRV},
                     {"node-0._ghostnet._udp.local", GN_MDNS_TXT},
                     {"node-0.local", GN_MDNS_AAAA}};
    struct link l;
    uint8_t answer[GN_MDNS_PACKET_MAX];
    (void)state;
    for (size_t i = 0; i < sizeof questions / sizeof questions[0]; i++) {
        size_t len = ask(answer, &l, questions[i].name, questions[i].type, NULL);
        assert_true(len > 0);
        assert_true(has(answer, len, GN_MDNS_PTR, "_ghostnet._udp.local", "node-0._ghostnet._udp.local"));
        assert_true(has(answer, len, GN_MDNS_PTR, "_services._dns-sd._udp.local", "_ghostnet._udp.local"));
        assert_true(has(answer, len, GN_MDNS_SRV, "node-0._ghostnet._udp.local", "node-0.local"));
        assert_true(has(answer, len, GN_MDNS_TXT, "node-0._ghostnet._udp.local", NULL));
        assert_true(has(answer, len, GN_MDNS_A, "node-0.local", NULL));
        assert_true(has(answer, len, GN_MDNS_NSEC, "node-0.local", NULL)); /* there is no AAAA */
    }
}

static void a_question_by_one_that_knows_us_or_for_others_is_not_answered(void **state)
{
    struct link l;
    uint8_t answer[GN_MDNS_PACKET_MAX];
    (void)state;
    assert_int_equal(ask(answer, &l, "_ghostnet._udp.local", GN_MDNS_PTR, "node-0._ghostnet._udp.local"), 0);
    assert_true(ask(answer, &l, "_ghostnet._udp.local", GN_MDNS_PTR, "node-1._ghostnet._udp.local") > 0);
    assert_int_equal(ask(answer, &l, "_ipp._tcp.local", GN_MDNS_PTR, NULL), 0);
    assert_int_equal(ask(answer, &l, "node-1.local", GN_MDNS_A, NULL), 0);
    assert_int_equal(ask(answer, &l, "_ghostnet._udp.local", GN_MDNS_A, NULL), 0);
}

static void many_questions_a_second_get_one_answer(void **state)
{
    struct link l;
    uint8_t question[GN_MDNS_PACKET_MAX];
    struct gn_mdns_name type;
    struct gn_writer w;
    (void)state;
    set_up(&l, 1);
    run_for(&l, GN_MINUTES(20));
    const unsigned before = l.sent[0];
    assert_int_equal(gn_mdns_name_parse(&type, "_ghostnet._udp.local"), GN_OK);
    gn_writer_init(&w, question, sizeof question);
    gn_mdns_put_header(&w, false, 1, 0);
    gn_mdns_put_question(&w, &type, GN_MDNS_PTR);
    for (unsigned i = 0; i < 1000; i++) {
        gn_mdns_receive(&l.nodes[0], question, w.len, l.now);
        run_for(&l, GN_MS(10));
    }
    assert_in_range(l.sent[0] - before, 9, 12);
}

/* ---- Messages of others ---- */

static void names_are_read_compressed_and_loops_end(void **state)
{
    static const char message[] = "\0\0\x84\0\0\0\0\2\0\0\0\0"
                                  "\x09_ghostnet\x04_udp\x05local\0" /* at 12 */
                                  "\0\x0c\0\1\0\0\x11\x94\0\x09\x06node-1\xc0\x0c"
                                  "\xc0\x2c\0\x10\x80\1\0\0\x11\x94\0\5\4id=y";
    struct link l;
    uint8_t looped[sizeof message - 1];
    (void)state;
    set_up(&l, 1);
    run_for(&l, GN_MS(500));
    hear(&l, (const uint8_t *)message, sizeof message - 1);
    run_for(&l, GN_MS(1));
    assert_int_equal(l.found[0][1], 1);
    assert_int_equal(l.last.port, 0);
    memcpy(looped, message, sizeof looped);
    for (unsigned to = 0; to < 0x40; to++) { /* a name whose end points to anywhere */
        looped[52] = (uint8_t)to;
        hear(&l, looped, sizeof looped);
        looped[52] = 0x0c;
        looped[54] = (uint8_t)to;
        hear(&l, looped, sizeof looped);
        looped[54] = 0x2c;
    }
    run_for(&l, GN_MS(1));
    assert_int_equal(l.found[0][1], 1);
}

static void malicious_nodes_push_out_one_another_and_new_neighbours_are_found_still(void **state)
{
    struct link l;
    struct gn_mdns malicious_node;
    struct gn_mdns_event ev;
    char name[32];
    (void)state;
    set_up(&l, 1);
    run_for(&l, GN_SECONDS(5));
    for (unsigned i = 0; i < 1000; i++) {
        uint8_t packet[GN_MDNS_PACKET_MAX];
        struct gn_mdns_record r;
        struct gn_mdns_message m;
        (void)snprintf(name, sizeof name, "liar-%u-2", i);
        const struct gn_mdns_config config = {.service = "_ghostnet", .instance = name, .txt = gn_slice_str("\1x")};
        assert_int_equal(gn_mdns_init(&malicious_node, &config, &l.rng), GN_OK);
        gn_mdns_begin(&malicious_node, NULL, 0, l.now);
        gn_mdns_step(&malicious_node, &ev, l.now + GN_SECONDS(1));
        memcpy(packet, ev.packet, ev.len);
        assert_int_equal(gn_mdns_read(&m, gn_slice_of(packet, ev.len)), GN_OK);
        assert_true(gn_mdns_next_record(&m, &r));
        hear(&l, packet, ev.len);
        l.now += GN_MS(1);
    }
    begin(&l, 1);
    run_for(&l, GN_SECONDS(2));
    assert_int_equal(l.found[0][1], 1);
    assert_true(l.found[0][2] <= GN_MDNS_NEIGHBOURS_MAX);
}

static void names_that_do_not_fit_are_refused(void **state)
{
    struct gn_mdns m;
    struct gn_rng rng;
    struct gn_mdns_name name;
    char text[300], label[65];
    (void)state;
    gn_rng_init_test(&rng, 1, 1);
    memset(label, 'a', 64);
    label[64] = '\0';
    struct gn_mdns_config config = {.service = "_ghostnet", .instance = label, .txt = gn_slice_str("")};
    assert_int_equal(gn_mdns_init(&m, &config, &rng), GN_E_INVALID);
    label[63] = '\0';
    assert_int_equal(gn_mdns_init(&m, &config, &rng), GN_OK);
    config.service = "_a-name-of-17-chars";
    assert_int_equal(gn_mdns_init(&m, &config, &rng), GN_E_INVALID);
    assert_int_equal(gn_mdns_name_parse(&name, "a..b"), GN_E_INVALID);
    for (size_t i = 0; i < sizeof text - 1; i++)
        text[i] = i % 50 ? 'x' : '.';
    text[0] = 'x';
    text[sizeof text - 1] = '\0';
    assert_int_equal(gn_mdns_name_parse(&name, text), GN_E_INVALID);
    text[250] = '\0';
    assert_int_equal(gn_mdns_name_parse(&name, text), GN_OK);
    assert_int_equal(gn_mdns_name_prepend(&name, gn_slice_str("four")), GN_E_INVALID);
}

#define TEST(fn) cmocka_unit_test(fn)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(neighbours_find_each_other_within_a_moment),
        TEST(a_newcomer_hears_of_all_nodes_and_finds_none_twice),
        TEST(a_quiet_link_stays_quiet),
        TEST(a_node_is_lost_a_second_after_its_goodbye_or_after_an_hour_of_silence),
        TEST(another_address_is_news),
        TEST(a_network_of_its_own_is_not_heard_by_others_and_tells_no_port),
        TEST(every_name_of_ours_is_answered_with_all_about_us),
        TEST(a_question_by_one_that_knows_us_or_for_others_is_not_answered),
        TEST(many_questions_a_second_get_one_answer),
        TEST(names_are_read_compressed_and_loops_end),
        TEST(malicious_nodes_push_out_one_another_and_new_neighbours_are_found_still),
        TEST(names_that_do_not_fit_are_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
