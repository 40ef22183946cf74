/* tests/unit/transport/test_lan_card.c - what a node says about itself in its LAN, and which nodes can read it. */
#include <string.h>

#include "tests/support/gn_cmocka.h"
#include "transport/mdns/txt_record.h"

static const uint8_t net[16] = {1}, other_net[16] = {2};

static struct gn_txt_record card_of(void)
{
    struct gn_txt_record card = {.id.b = {7, 8, 9}, .addrs_len = 2};
    assert_int_equal(gn_addr_parse(&card.addrs[0], "192.168.1.9:4747", 16), GN_OK);
    assert_int_equal(gn_addr_parse(&card.addrs[1], "[fd00::1:2]:4748", 16), GN_OK);
    return card;
}

/* What another node hears of it. */
static struct gn_mdns_neighbour heard(const struct gn_txt_record_text *text, const struct gn_txt_record *card)
{
    struct gn_mdns_neighbour who = {.txt_len = (uint8_t)text->txt_len};
    memcpy(who.txt, text->txt, text->txt_len);
    if (card) {
        who.addrs_len = (uint8_t)card->addrs_len;
        memcpy(who.addrs, card->addrs, sizeof who.addrs);
    }
    return who;
}

static void assert_same(const struct gn_txt_record *a, const struct gn_txt_record *b)
{
    assert_true(gn_id_eq(&a->id, &b->id));
    assert_int_equal(a->addrs_len, b->addrs_len);
    for (size_t i = 0; i < a->addrs_len; i++)
        assert_true(gn_addr_eq(&a->addrs[i], &b->addrs[i]));
}

static void nodes_of_one_open_network_read_each_other(void **state)
{
    struct gn_txt_record card = card_of(), got;
    struct gn_txt_record_text text;
    (void)state;
    gn_txt_record_write(&text, &card, net, false, NULL);
    assert_string_equal(text.service, "_ghostnet");
    struct gn_mdns_neighbour who = heard(&text, &card);
    assert_int_equal(gn_txt_record_read(&got, &who, net, false), GN_OK);
    assert_same(&got, &card);
    assert_int_equal(gn_txt_record_read(&got, &who, other_net, false), GN_E_NOT_FOUND);
    who.txt_len--;
    assert_int_equal(gn_txt_record_read(&got, &who, net, false), GN_E_MALFORMED);
}

static bool contains(const struct gn_txt_record_text *text, const void *what, size_t len)
{
    for (size_t i = 0; i + len <= text->txt_len; i++)
        if (memcmp(text->txt + i, what, len) == 0)
            return true;
    return false;
}

static void a_network_with_a_key_is_read_by_members_alone(void **state)
{
    struct gn_txt_record card = card_of(), got;
    struct gn_txt_record_text text, again, foreign;
    struct gn_rng rng;
    (void)state;
    gn_rng_init_test(&rng, 1, 1);
    gn_txt_record_write(&text, &card, net, true, &rng);
    struct gn_mdns_neighbour who = heard(&text, NULL);
    assert_int_equal(gn_txt_record_read(&got, &who, net, true), GN_OK);
    assert_same(&got, &card);
    assert_int_equal(gn_txt_record_read(&got, &who, other_net, true), GN_E_AUTH);
    who.txt[70] ^= 1U;
    assert_int_equal(gn_txt_record_read(&got, &who, net, true), GN_E_AUTH);

    assert_false(contains(&text, card.id.b, 4) || contains(&text, card.addrs[0].ip, 4) ||
                 contains(&text, "\x12\x8b", 2));
    assert_null(strstr(text.service, "ghost"));
    card.addrs_len = 0;
    gn_txt_record_write(&again, &card, net, true, &rng);
    assert_string_equal(text.service, again.service);
    assert_string_not_equal(text.instance, again.instance);
    assert_int_equal(text.txt_len, again.txt_len); /* its length tells nothing either */
    gn_txt_record_write(&foreign, &card, other_net, true, &rng);
    assert_string_not_equal(text.service, foreign.service);
}

static void every_card_fits_its_message(void **state)
{
    struct gn_txt_record card = card_of();
    struct gn_txt_record_text text;
    struct gn_mdns_event ev;
    struct gn_mdns m;
    struct gn_rng rng;
    (void)state;
    gn_rng_init_test(&rng, 1, 1);
    for (size_t i = 0; i < GN_MDNS_ADDRS_MAX; i++)
        card.addrs[i] = card.addrs[1];
    card.addrs_len = GN_MDNS_ADDRS_MAX;
    for (unsigned sealed = 0; sealed < 2; sealed++) {
        gn_txt_record_write(&text, &card, net, sealed, &rng);
        const struct gn_mdns_config config = {.service = text.service,
                                              .instance = text.instance,
                                              .txt = gn_slice_of(text.txt, text.txt_len),
                                              .port = sealed ? 0 : 4747,
                                              .listed = !sealed};
        assert_int_equal(gn_mdns_init(&m, &config, &rng), GN_OK);
        gn_mdns_begin(&m, card.addrs, card.addrs_len, 1);
        gn_mdns_step(&m, &ev, GN_SECONDS(1));
        assert_int_equal(ev.type, GN_MDNS_SEND);
    }
}

#define TEST(fn) cmocka_unit_test(fn)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(nodes_of_one_open_network_read_each_other),
        TEST(a_network_with_a_key_is_read_by_members_alone),
        TEST(every_card_fits_its_message),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
