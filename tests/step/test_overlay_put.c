/* tests/step/test_overlay_put.c - what an overlay makes of the answers to its writes: its peers, disk and clock are
 * played by the test.
 */
#include "tests/support/gn_cmocka.h"

#include <string.h>

#include "base/check.h"
#include "overlay/overlay.h"
#include "tests/support/step_script.h"

static size_t put_until_writes(struct script *s, unsigned peers, uint32_t flags)
{
    static uint8_t bytes[256];
    struct gn_command c = {.type = GN_CMD_PUT, .flags = flags, .cas_seq = 4};
    struct gn_id target;
    size_t i = 0;

    script_meet(s, peers);
    c.record = script_record(s, bytes, GN_RECORD_MUTABLE, 5, "v", &target);
    script_command(s, &c);
    for (; i < s->sent_len && s->sent[i].q.method == GN_MSG_FIND_NODE; i++) {
        struct gn_msg_reply r = {.status = GN_MSG_OK, .has_token = true};

        assert_true((s->sent[i].q.flags & GN_MSG_WANT_TOKEN) != 0);
        r.token[0] = s->sent[i].to.id.b[1];
        script_answer(s, &s->sent[i], &r);
    }
    assert_int_equal(s->sent_len - i, peers < 16 ? peers : 16);
    for (size_t j = i; j < s->sent_len; j++) {
        assert_int_equal(s->sent[j].q.method, GN_MSG_PUT);
        assert_int_equal(s->sent[j].q.token[0], s->sent[j].to.id.b[1]); /* each its own token */
        assert_int_equal(s->sent[j].q.has_cas, (flags & GN_CMDF_CAS) != 0);
    }
    return i;
}

static void put_counts_what_each_node_says(void **state)
{
    struct script s;
    static const uint8_t says[6] = {GN_MSG_OK, GN_MSG_OK, GN_MSG_STALE, GN_MSG_QUOTA, GN_MSG_REFUSED, GN_MSG_BUSY};

    (void)state;
    script_begin(&s, GN_MODE_CLIENT);
    size_t first = put_until_writes(&s, 6, 0);
    for (unsigned i = 0; i < 6; i++) {
        struct gn_msg_reply r = {.status = says[i]};

        assert_false(s.done);
        script_answer(&s, &s.sent[first + i], &r);
    }
    assert_true(s.done);
    assert_int_equal(s.end.err, GN_OK);
    assert_int_equal(s.end.stored, 2);
    assert_int_equal(s.stored, 2);
    assert_int_equal(s.end.conflicts, 1);
    script_end(&s);
}

static void put_that_nobody_takes_says_why(void **state)
{
    struct script s;

    (void)state;
    script_begin(&s, GN_MODE_CLIENT);
    size_t first = put_until_writes(&s, 4, 0);
    for (unsigned i = 0; i < 4; i++) {
        struct gn_msg_reply r = {.status = GN_MSG_QUOTA};

        script_answer(&s, &s.sent[first + i], &r);
    }
    assert_int_equal(s.end.err, GN_E_QUOTA);
    script_end(&s);
}

static void own_copy_is_no_success_if_every_other_holder_is_over_its_quota(void **state)
{
    (void)state;
    for (unsigned accepting = 0; accepting < 2; accepting++) {
        struct script s;

        script_begin(&s, GN_MODE_SERVER);
        size_t first = put_until_writes(&s, 3, 0);
        script_store_answer(&s, GN_E_NOT_FOUND, NULL);
        script_store_answer(&s, GN_OK, NULL);
        for (unsigned i = 0; i < 3; i++) {
            struct gn_msg_reply r = {.status = i + accepting < 3 ? GN_MSG_QUOTA : GN_MSG_OK};

            assert_false(s.done);
            script_answer(&s, &s.sent[first + i], &r);
        }
        assert_true(s.done);
        assert_int_equal(s.end.err, accepting ? GN_OK : GN_E_QUOTA);
        assert_int_equal(s.end.stored, 1U + accepting);
        script_end(&s);
    }
}

static void lost_race_of_compare_and_set_is_a_conflict(void **state)
{
    struct script s;

    (void)state;
    script_begin(&s, GN_MODE_CLIENT);
    size_t first = put_until_writes(&s, 4, GN_CMDF_CAS);
    for (unsigned i = 0; i < 4; i++) {
        struct gn_msg_reply r = {.status = i < 2 ? GN_MSG_CONFLICT : GN_MSG_OK};

        script_answer(&s, &s.sent[first + i], &r);
    }
    assert_int_equal(s.end.err, GN_E_CONFLICT); /* half of them said no */
    assert_int_equal(s.end.stored, 2);
    assert_int_equal(s.end.conflicts, 2);
    script_end(&s);
}

static void stale_token_is_renewed_once(void **state)
{
    struct script s;
    struct gn_msg_reply bad = {.status = GN_MSG_BAD_TOKEN};
    struct gn_msg_reply fresh = {.status = GN_MSG_OK, .has_token = true, .token = {0xaa}};
    struct gn_msg_reply ok = {.status = GN_MSG_OK};

    (void)state;
    script_begin(&s, GN_MODE_CLIENT);
    size_t first = put_until_writes(&s, 2, 0);
    script_answer(&s, &s.sent[first], &bad);
    size_t ask = s.sent_len - 1;
    assert_int_equal(s.sent[ask].q.method, GN_MSG_FIND_NODE);
    script_answer(&s, &s.sent[ask], &fresh);
    size_t put = s.sent_len - 1;
    assert_int_equal(s.sent[put].q.method, GN_MSG_PUT);
    assert_int_equal(s.sent[put].q.token[0], 0xaa);
    script_answer(&s, &s.sent[put], &bad); /* no third time */
    script_answer(&s, &s.sent[first + 1], &ok);
    assert_true(s.done);
    assert_int_equal(s.end.stored, 1);
    script_end(&s);
}

static void write_too_long_for_the_path_goes_by_stream(void **state)
{
    struct script s;
    struct gn_msg_reply token = {.status = GN_MSG_OK, .has_token = true, .token = {0xbb}};
    struct gn_msg_reply none = {.status = GN_MSG_OK};
    struct gn_msg_reply ok = {.status = GN_MSG_OK};
    struct gn_msg_reply big = {.status = GN_MSG_TOO_BIG};

    (void)state;
    script_begin(&s, GN_MODE_CLIENT);
    size_t first = put_until_writes(&s, 3, 0);
    script_give_up(&s, &s.sent[first], GN_E_LIMIT);
    size_t ask = s.sent_len - 1;
    assert_int_equal(s.sent[ask].via, GN_VIA_STREAM);
    assert_int_equal(s.sent[ask].q.method, GN_MSG_FIND_NODE); /* tokens are bound to their path */
    assert_true((s.sent[ask].q.flags & GN_MSG_NO_CONTACTS) != 0);
    script_answer(&s, &s.sent[ask], &token);
    size_t put = s.sent_len - 1;
    assert_int_equal(s.sent[put].via, GN_VIA_STREAM);
    assert_int_equal(s.sent[put].q.token[0], 0xbb);
    script_answer(&s, &s.sent[put], &ok);
    script_answer(&s, &s.sent[first + 1], &big); /* the other end may also say so */
    ask = s.sent_len - 1;
    assert_int_equal(s.sent[ask].via, GN_VIA_STREAM);
    script_answer(&s, &s.sent[ask], &none); /* no token, no write */
    assert_false(s.done);
    script_give_up(&s, &s.sent[first + 2], GN_E_UNREACHABLE);
    assert_true(s.done);
    assert_int_equal(s.end.err, GN_OK);
    assert_int_equal(s.end.stored, 1);
    script_end(&s);
}

static void peers_are_doubted_for_their_own_failures_alone(void **state)
{
    static const struct {
        enum gn_err err;
        unsigned misses;
    } rows[] = {{GN_E_UNREACHABLE, 1}, {GN_E_CLOSED, 1}, {GN_E_FULL, 0}, {GN_E_NO_MEMORY, 0}, {GN_E_REFUSED, 0}};
    struct gn_peer_info peers[8];
    struct script s;

    (void)state;
    script_begin(&s, GN_MODE_CLIENT);
    size_t first = put_until_writes(&s, GN_ARRAY_LEN(rows), 0);
    for (size_t i = 0; i < GN_ARRAY_LEN(rows); i++) {
        script_give_up(&s, &s.sent[first + i], rows[i].err);
        size_t len = gn_overlay_peers(s.o, peers, GN_ARRAY_LEN(peers)), at = 0;
        while (at < len && !gn_id_eq(&peers[at].contact.id, &s.sent[first + i].to.id)) {
            at++;
        }
        assert_true(at < len && peers[at].misses == rows[i].misses);
    }
    script_end(&s);
}

static void silent_writes_are_sent_twice_and_then_given_up(void **state)
{
    struct script s;

    (void)state;
    script_begin(&s, GN_MODE_CLIENT);
    size_t first = put_until_writes(&s, 3, 0);
    script_wait_us(&s, GN_MS(3900));
    assert_false(s.done); /* The record has no copy yet, so the extended timeout applies. */
    script_wait_us(&s, GN_MS(200));
    assert_true(s.done);
    assert_int_equal(s.end.err, GN_E_TIMEOUT);
    for (unsigned i = 0; i < 3; i++) {
        unsigned copies = 0;

        for (size_t j = first; j < s.sent_len; j++) {
            copies += s.sent[j].txid == s.sent[first + i].txid;
        }
        assert_int_equal(copies, 2);
    }
    script_end(&s);
}

static void server_among_the_closest_keeps_the_record_unless_it_holds_a_newer_one(void **state)
{
    uint8_t newer[256];
    struct gn_msg_reply ok = {.status = GN_MSG_OK};

    (void)state;
    for (unsigned held = 0; held < 2; held++) {
        struct script s;
        struct gn_store_entry entry = {.kind = GN_RECORD_MUTABLE};
        struct gn_id target;

        script_begin(&s, GN_MODE_SERVER);
        size_t first = put_until_writes(&s, 3, 0);
        assert_int_equal(s.stores[s.stores_len - 1].op, GN_STORE_GET);
        entry.record = script_record(&s, newer, GN_RECORD_MUTABLE, held ? 9 : 1, "w", &target);
        script_store_answer(&s, GN_OK, &entry);
        if (!held) {
            assert_int_equal(s.stores[s.stores_len - 1].op, GN_STORE_PUT);
            assert_int_equal(s.stores[s.stores_len - 1].entry.seq, 5);
            assert_int_equal(s.stored, 0); /* not before it is written */
            script_store_answer(&s, GN_OK, NULL);
            assert_int_equal(s.stored, 1);
        }
        for (unsigned i = 0; i < 3; i++) {
            script_answer(&s, &s.sent[first + i], &ok);
        }
        assert_true(s.done);
        assert_int_equal(s.end.stored, held ? 3 : 4);
        assert_int_equal(s.end.conflicts, held ? 1 : 0);
        script_end(&s);
    }
}

static void server_whose_disk_does_not_say_what_it_holds_writes_nothing(void **state)
{
    struct gn_msg_reply ok = {.status = GN_MSG_OK};
    struct script s;

    (void)state;
    script_begin(&s, GN_MODE_SERVER);
    size_t first = put_until_writes(&s, 3, 0), stores = s.stores_len;
    assert_int_equal(s.stores[stores - 1].op, GN_STORE_GET);
    script_store_answer(&s, GN_E_IO, NULL); /* there may be a newer one */
    for (unsigned i = 0; i < 3; i++) {
        script_answer(&s, &s.sent[first + i], &ok);
    }
    assert_true(s.done);
    assert_int_equal(s.stores_len, stores);
    assert_int_equal(s.end.stored, 3);
    script_end(&s);
}

/* Two of six have it: who else is to hold it was busy, or said no for good. */
static void record_that_few_could_take_is_published_again_soon(void **state)
{
    (void)state;
    for (unsigned busy = 0; busy < 2; busy++) {
        struct script s;
        unsigned loads = 0;

        script_begin(&s, GN_MODE_CLIENT);
        size_t first = put_until_writes(&s, 6, GN_CMDF_KEEP);
        script_store_answer(&s, GN_OK, NULL);
        for (unsigned i = 0; i < 6; i++) {
            struct gn_msg_reply r = {.status = i < 2 ? GN_MSG_OK : busy ? GN_MSG_BUSY : GN_MSG_QUOTA};

            script_answer(&s, &s.sent[first + i], &r);
        }
        assert_true(s.done);
        assert_int_equal(s.end.err, GN_OK);
        size_t stores = s.stores_len;
        script_wait_us(&s, GN_MINUTES(2));
        for (size_t i = stores; i < s.stores_len; i++) {
            loads += s.stores[i].op == GN_STORE_GET;
        }
        assert_int_equal(loads, busy ? 2 : 0); /* The first retries follow within seconds. */
        script_end(&s);
    }
}

/* KEEP says that we publish it from now on: that must outlive a crash, however many others have it. */
static void kept_put_ends_only_when_our_own_disk_has_it(void **state)
{
    struct gn_msg_reply ok = {.status = GN_MSG_OK};

    (void)state;
    for (unsigned mode = 0; mode < 2; mode++) {
        for (unsigned full = 0; full < 2; full++) {
            struct script s;

            script_begin(&s, mode ? GN_MODE_SERVER : GN_MODE_CLIENT);
            size_t first = put_until_writes(&s, 3, GN_CMDF_KEEP);
            assert_int_equal(s.stores[s.stores_len - 1].op, GN_STORE_PUT);
            assert_true(s.stores[s.stores_len - 1].entry.owned);
            for (unsigned i = 0; i < 3; i++) {
                script_answer(&s, &s.sent[first + i], &ok);
            }
            assert_int_equal(s.stored, 3);
            assert_false(s.done);
            script_store_answer(&s, full ? GN_E_NO_SPACE : GN_OK, NULL);
            assert_true(s.done);
            assert_int_equal(s.end.err, full ? GN_E_NO_SPACE : GN_OK);
            assert_int_equal(s.end.stored, mode && !full ? 4 : 3); /* a client is nobody's replica */
            script_end(&s);
        }
    }
}

static void put_does_not_shorten_the_life_of_a_copy_held_for_others(void **state)
{
    static const struct {
        enum gn_err disk;
        bool held;
        int64_t longer; /* than the new one lasts */
    } rows[] = {{GN_E_NOT_FOUND, false, 0}, {GN_OK, true, 7200}, {GN_OK, true, -60}, {GN_E_IO, false, 0}};

    (void)state;
    for (size_t i = 0; i < GN_ARRAY_LEN(rows); i++) {
        struct gn_store_entry held = {.kind = GN_RECORD_IMMUTABLE};
        struct gn_command c = {.type = GN_CMD_PUT, .flags = GN_CMDF_KEEP};
        uint8_t bytes[256];
        struct gn_record r;
        struct script s;

        script_begin(&s, GN_MODE_SERVER);
        script_meet(&s, 3);
        c.record = script_record(&s, bytes, GN_RECORD_IMMUTABLE, 0, "v", &c.target);
        assert_int_equal(gn_record_decode(&r, c.record, &s.crypto), GN_OK);
        held.record = c.record;
        held.expires_at = r.expiry + (gn_wall_s)rows[i].longer;
        size_t sent = s.sent_len;
        script_command(&s, &c);
        assert_int_equal(s.stores[s.stores_len - 1].op, GN_STORE_GET);
        assert_int_equal(s.sent_len, sent);
        script_store_answer(&s, rows[i].disk, rows[i].held ? &held : NULL);
        if (rows[i].disk == GN_E_IO) { /* what is there is not known */
            assert_true(s.done);
            assert_int_equal(s.end.err, GN_E_IO);
        } else {
            const struct gn_store_request *put = &s.stores[s.stores_len - 1];

            assert_int_equal(put->op, GN_STORE_PUT);
            assert_true(put->entry.owned);
            assert_int_equal(put->entry.expires_at, r.expiry + (rows[i].longer > 0 ? 7200U : 0U));
            assert_true(s.sent_len > sent);
        }
        script_end(&s);
    }
}

static void compare_and_set_is_kept_after_the_others_took_it(void **state)
{
    struct gn_msg_reply ok = {.status = GN_MSG_OK};

    (void)state;
    for (unsigned full = 0; full < 2; full++) {
        struct script s;

        script_begin(&s, GN_MODE_CLIENT);
        size_t first = put_until_writes(&s, 3, GN_CMDF_KEEP | GN_CMDF_CAS);
        size_t stores = s.stores_len;
        for (unsigned i = 0; i < 3; i++) {
            assert_int_equal(s.stores_len, stores);
            script_answer(&s, &s.sent[first + i], &ok);
        }
        assert_int_equal(s.stores_len, stores + 1);
        assert_false(s.done);
        script_store_answer(&s, full ? GN_E_IO : GN_OK, NULL);
        assert_true(s.done);
        assert_int_equal(s.end.err, full ? GN_E_IO : GN_OK);
        script_end(&s);
    }
}

/* Enough nodes are known to tell which are holders: those get the record with the first query. */
static void nodes_near_the_target_are_written_to_while_they_are_looked_for(void **state)
{
    static const uint8_t says[] = {GN_MSG_OK, GN_MSG_UNPROVED};
    uint8_t bytes[256];

    (void)state;
    for (unsigned row = 0; row < GN_ARRAY_LEN(says); row++) {
        struct gn_command c = {.type = GN_CMD_PUT};
        struct gn_id target;
        struct script s;
        unsigned looks = 0, plain = 0;

        script_begin(&s, GN_MODE_CLIENT);
        script_meet(&s, 40);
        size_t first = s.sent_len;
        c.record = script_record(&s, bytes, GN_RECORD_MUTABLE, 5, "v", &target);
        script_command(&s, &c);
        for (size_t i = first; i < s.sent_len; i++) {
            bool put = s.sent[i].q.method == GN_MSG_PUT, look = (s.sent[i].q.flags & GN_MSG_LOOKS) != 0;
            struct gn_msg_reply r = {.status = look ? says[row] : GN_MSG_OK, .has_token = true, .token = {7}};

            looks += put && look;
            plain += put && !look;
            assert_true(!put || look || s.sent[i].q.token[0] == 7);
            /* a node that is still looked for answers no query that somebody else has passed on */
            assert_true(!put || look == gn_addr_eq(&s.sent[i].q.dialled, &s.sent[i].to.addr));
            script_answer(&s, &s.sent[i], &r);
        }
        assert_true(s.done);
        assert_int_equal(s.end.err, GN_OK);
        assert_true(s.end.stored >= 12);
        assert_true(looks > 0);
        if (row == 0) { /* one query for nearly all of them, also for those at the region's edge */
            assert_true(plain <= 2);
            assert_true(looks + plain >= 16 && looks <= 20);
        } else {
            assert_true(plain >= 16);
        }
        script_end(&s);
    }
}

static void bad_token_for_a_write_during_the_lookup_is_a_refusal(void **state)
{
    uint8_t bytes[256];
    struct gn_command c = {.type = GN_CMD_PUT};
    struct gn_id target, refuser = {0};
    struct script s;
    bool has_refused = false;

    (void)state;
    script_begin(&s, GN_MODE_CLIENT);
    script_meet(&s, 40);
    const size_t first = s.sent_len;
    c.record = script_record(&s, bytes, GN_RECORD_MUTABLE, 5, "v", &target);
    script_command(&s, &c);
    for (size_t i = first; i < s.sent_len; i++) {
        struct gn_msg_reply r = {.status = GN_MSG_OK, .has_token = true};

        assert_false(gn_id_eq(&s.sent[i].to.id, &refuser));
        if (!has_refused && (s.sent[i].q.flags & GN_MSG_LOOKS) != 0) {
            has_refused = true;
            refuser = s.sent[i].to.id;
            r = (struct gn_msg_reply){.status = GN_MSG_BAD_TOKEN};
        }
        script_answer(&s, &s.sent[i], &r);
    }
    assert_true(has_refused && s.done);
    assert_int_equal(s.end.err, GN_OK);
    assert_true(s.end.stored >= 12);
    script_end(&s);
}

/* Half of a small network has just gone: who is left has the record, and the dead are not waited for. */
static void put_in_a_small_network_does_not_wait_for_the_dead(void **state)
{
    uint8_t bytes[256];
    struct gn_command c = {.type = GN_CMD_PUT};
    struct gn_id target;
    struct script s;

    (void)state;
    script_begin(&s, GN_MODE_CLIENT);
    script_meet(&s, 20);
    c.record = script_record(&s, bytes, GN_RECORD_MUTABLE, 5, "v", &target);
    script_command(&s, &c);
    gn_time_us began = s.now;
    while (!s.done && s.now < began + GN_SECONDS(5)) {
        for (size_t i = 0; i < s.sent_len; i++) {
            struct gn_msg_reply r = {.status = GN_MSG_OK, .has_token = true};

            if (s.sent[i].open && s.sent[i].to.id.b[1] % 2U == 0) {
                script_answer(&s, &s.sent[i], &r);
            }
        }
        script_wait_us(&s, GN_MS(20));
    }
    assert_true(s.done);
    assert_int_equal(s.end.err, GN_OK);
    assert_int_equal(s.end.stored, 10);
    assert_true(s.now - began < GN_MS(1200)); /* a query is dead after 1.5 s */
    script_end(&s);
}

#define HELD 8U

/* Queries that are answered later, or never; copies of them are the same query. */
struct held {
    size_t looks[HELD];
    size_t len;
    size_t plain; /* one that only writes; 0: none yet */
};

static bool is_held(const struct script *s, const struct held *h, const struct script_sent *q)
{
    bool held = h->plain != 0 && s->sent[h->plain].txid == q->txid;

    for (size_t i = 0; i < h->len; i++) {
        held = held || s->sent[h->looks[i]].txid == q->txid;
    }
    return held;
}

/* Holds back every second query of a put's lookup that writes, and the first write that follows one; answers the rest
 * for 800 ms, in which the lookup ends. */
static void answer_but_some(struct script *s, struct held *h)
{
    unsigned looks = 0;

    for (unsigned step = 0; step < 40; step++) {
        for (size_t i = 0; i < s->sent_len; i++) {
            struct script_sent *q = &s->sent[i];
            bool put = q->q.method == GN_MSG_PUT, look = put && (q->q.flags & GN_MSG_LOOKS) != 0;
            struct gn_msg_reply r = {.status = GN_MSG_OK, .has_token = true};

            looks += look && q->open && !is_held(s, h, q);
            if (!q->open || is_held(s, h, q)) {
                continue;
            }
            if (look && looks % 2U == 1U && h->len < HELD) {
                h->looks[h->len++] = i;
            } else if (put && !look && h->plain == 0) {
                h->plain = i;
            } else {
                r.status = look && h->plain == 0 ? GN_MSG_UNPROVED : GN_MSG_OK;
                script_answer(s, q, &r);
            }
        }
        script_wait_us(s, GN_MS(20));
    }
}

static void late_answer_of_an_older_node_is_followed_by_a_write_whatever_others_name(void **state)
{
    uint8_t bytes[256];
    struct gn_command put = {.type = GN_CMD_PUT};
    struct gn_id target;
    struct held held = {.len = 0};
    struct script s;

    (void)state;
    script_begin(&s, GN_MODE_CLIENT);
    script_meet(&s, 40);
    for (unsigned i = 1; i < 5; i++) { /* now the size of the network is known */
        struct gn_command find = {.type = GN_CMD_FIND, .target = script_peer(8U * i).id};

        script_command(&s, &find);
        script_answer_all(&s);
        assert_true(s.done);
        s.done = false;
    }
    s.sent_len = 0;
    put.record = script_record(&s, bytes, GN_RECORD_MUTABLE, 5, "v", &target);
    script_command(&s, &put);
    answer_but_some(&s, &held);
    assert_int_equal(held.len, HELD);
    assert_true(held.plain != 0);

    struct gn_contact old = s.sent[held.looks[0]].to;
    struct gn_msg_reply unproved = {.status = GN_MSG_UNPROVED}, token = {.status = GN_MSG_OK, .has_token = true};
    size_t ask = s.sent_len;
    script_answer(&s, &s.sent[held.looks[0]], &unproved);
    assert_int_equal(s.sent_len, ask + 1U);
    assert_int_equal(s.sent[ask].q.method, GN_MSG_FIND_NODE);
    assert_true((s.sent[ask].q.flags & GN_MSG_NO_CONTACTS) != 0); /* the lookup is over */
    for (unsigned i = 1; i < HELD; i++) {
        struct gn_msg_reply r = {.status = GN_MSG_OK, .contacts_len = 2};

        for (unsigned j = 0; j < 2; j++) { /* nearer, and from the same network as the old one */
            r.contacts[j] = (struct gn_contact){.id = target, .addr = old.addr};
            r.contacts[j].id.b[31] ^= (uint8_t)(2U * i + j);
            r.contacts[j].addr.ip[3] = (uint8_t)(100U + 2U * i + j);
        }
        script_answer(&s, &s.sent[held.looks[i]], &r);
    }
    script_answer(&s, &s.sent[ask], &token);
    assert_int_equal(s.sent[s.sent_len - 1U].q.method, GN_MSG_PUT);
    assert_true(gn_id_eq(&s.sent[s.sent_len - 1U].to.id, &old.id));
    script_end(&s);
}

static void commands_without_peers_end_at_once(void **state)
{
    static const enum gn_command_type types[] = {GN_CMD_FIND, GN_CMD_PUT, GN_CMD_PROVIDE};
    uint8_t bytes[256];

    (void)state;
    for (unsigned i = 0; i < 3; i++) {
        struct script s;
        struct gn_command c = {.type = types[i]};
        struct gn_id target;

        script_begin(&s, GN_MODE_CLIENT);
        c.record = script_record(&s, bytes, GN_RECORD_MUTABLE, 5, "v", &target);
        script_command(&s, &c);
        assert_true(s.done);
        assert_int_equal(s.end.err, GN_E_UNREACHABLE);
        script_end(&s);
    }
}

static void announcing_needs_an_address(void **state)
{
    struct script s;
    struct gn_command c = {.type = GN_CMD_PROVIDE, .target = {{1}}};
    struct gn_input in = {.type = GN_IN_SELF};

    (void)state;
    script_begin(&s, GN_MODE_CLIENT);
    in.u.self.contact.id = s.self;
    assert_int_equal(script_step(&s, &in), GN_OK); /* no address any more */
    script_command(&s, &c);
    assert_true(s.done);
    assert_int_equal(s.end.err, GN_E_AGAIN);
    in.u.self.contact.id.b[0] ^= 1U; /* that is not us */
    assert_int_equal(script_step(&s, &in), GN_E_INVALID);
    script_end(&s);
}

static void duplicate_of_an_unsynced_record_counts_only_after_its_commit(void **state)
{
    (void)state;
    for (unsigned commits = 0; commits < 2; commits++) {
        uint8_t bytes[256];
        struct script s;
        struct gn_store_entry held = {.kind = GN_RECORD_MUTABLE};
        struct gn_input read = {.type = GN_IN_STORE,
                                .u.store = {.entries = &held, .entries_len = 1, .has_unsynced = true}};

        script_begin(&s, GN_MODE_SERVER);
        (void)put_until_writes(&s, 3, 0);
        held.record = script_record(&s, bytes, GN_RECORD_MUTABLE, 5, "v", &held.target);
        read.u.store.req = s.stores[s.stores_len - 1].req;
        assert_int_equal(script_step(&s, &read), GN_OK);
        assert_int_equal(s.stores[s.stores_len - 1].op, GN_STORE_BARRIER);
        script_answer_all(&s);
        assert_false(s.done);
        script_store_answer(&s, commits ? GN_OK : GN_E_IO, NULL);
        assert_true(s.done);
        assert_int_equal(s.end.stored, 3 + commits);
        script_end(&s);
    }
}

/* The peer's reply lists the peer itself at another port, where only the write is then acknowledged. */
static void put_beside_a_declining_peer(unsigned hostile)
{
    static uint8_t bytes[256];
    struct gn_command c = {.type = GN_CMD_PUT};
    struct gn_id target;
    struct script s;

    script_begin(&s, GN_MODE_CLIENT);
    script_meet(&s, 40);
    gn_overlay_assume_size(s.o, 40, s.now);
    const size_t first = s.sent_len;
    c.record = script_record(&s, bytes, GN_RECORD_MUTABLE, 5, "v", &target);
    script_command(&s, &c);
    struct gn_contact moved = script_peer(hostile);
    unsigned asked = 0;

    moved.addr.port++;
    for (size_t i = first; i < s.sent_len; i++) {
        struct gn_msg_reply r = {.status = GN_MSG_OK, .has_token = true, .contacts = {moved}};
        const bool is_hostile = gn_id_eq(&s.sent[i].to.id, &moved.id);

        asked += is_hostile;
        if (is_hostile && asked <= 2) {
            r.status = asked == 1 ? GN_MSG_BAD_TOKEN : GN_MSG_CLIENT;
        }
        r.contacts_len = asked == 2;
        if (!is_hostile || asked <= 2 || s.sent[i].q.method == GN_MSG_PUT)
            script_answer(&s, &s.sent[i], &r);
    }
    script_wait_us(&s, GN_SECONDS(30));
    assert_true(s.done);
    assert_int_equal(s.end.err, GN_OK);
    script_end(&s);
}

static void a_peer_that_declines_and_returns_at_another_port_has_one_query(void **state)
{
    (void)state;
    for (unsigned hostile = 1; hostile <= 40; hostile++)
        put_beside_a_declining_peer(hostile);
}

/* Keeps the write of the query `at` pending beyond the deadline, although no single query times out. */
static void stall_write(struct script *s, size_t at)
{
    static const uint8_t statuses[] = {GN_MSG_TOO_BIG, GN_MSG_OK, GN_MSG_BAD_TOKEN, GN_MSG_OK};
    const struct gn_id holder = s->sent[at].to.id;

    for (size_t i = 0; i < GN_ARRAY_LEN(statuses) && !s->done && s->stores_len == 0; i++) {
        while (!s->sent[at].open || !gn_id_eq(&s->sent[at].to.id, &holder))
            assert_true(++at < s->sent_len);
        script_answer(s, &s->sent[at], &(struct gn_msg_reply){.status = statuses[i], .has_token = i % 2U});
        script_wait_us(s, GN_SECONDS(4));
    }
}

static void a_stalling_holder_does_not_decide_a_compare_and_set(void **state)
{
    (void)state;
    for (unsigned is_lost = 0; is_lost < 2; is_lost++) {
        struct script s;

        script_begin(&s, GN_MODE_CLIENT);
        const size_t first = put_until_writes(&s, 4, GN_CMDF_KEEP | GN_CMDF_CAS);
        s.stores_len = 0;
        for (unsigned i = 0; i < 3; i++)
            script_answer(&s, &s.sent[first + i],
                          &(struct gn_msg_reply){.status = is_lost && i > 0 ? GN_MSG_CONFLICT : GN_MSG_OK});
        stall_write(&s, first + 3);
        assert_int_equal(s.stores_len, !is_lost); /* The publisher keeps the record only after a success. */
        if (!is_lost)
            script_store_answer(&s, GN_OK, NULL);
        assert_true(s.done);
        assert_int_equal(s.end.err, is_lost ? GN_E_CONFLICT : GN_OK);
        script_end(&s);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(duplicate_of_an_unsynced_record_counts_only_after_its_commit),
        cmocka_unit_test(put_counts_what_each_node_says),
        cmocka_unit_test(nodes_near_the_target_are_written_to_while_they_are_looked_for),
        cmocka_unit_test(bad_token_for_a_write_during_the_lookup_is_a_refusal),
        cmocka_unit_test(put_that_nobody_takes_says_why),
        cmocka_unit_test(own_copy_is_no_success_if_every_other_holder_is_over_its_quota),
        cmocka_unit_test(lost_race_of_compare_and_set_is_a_conflict),
        cmocka_unit_test(stale_token_is_renewed_once),
        cmocka_unit_test(write_too_long_for_the_path_goes_by_stream),
        cmocka_unit_test(peers_are_doubted_for_their_own_failures_alone),
        cmocka_unit_test(silent_writes_are_sent_twice_and_then_given_up),
        cmocka_unit_test(server_among_the_closest_keeps_the_record_unless_it_holds_a_newer_one),
        cmocka_unit_test(server_whose_disk_does_not_say_what_it_holds_writes_nothing),
        cmocka_unit_test(record_that_few_could_take_is_published_again_soon),
        cmocka_unit_test(kept_put_ends_only_when_our_own_disk_has_it),
        cmocka_unit_test(put_does_not_shorten_the_life_of_a_copy_held_for_others),
        cmocka_unit_test(compare_and_set_is_kept_after_the_others_took_it),
        cmocka_unit_test(put_in_a_small_network_does_not_wait_for_the_dead),
        cmocka_unit_test(late_answer_of_an_older_node_is_followed_by_a_write_whatever_others_name),
        cmocka_unit_test(commands_without_peers_end_at_once),
        cmocka_unit_test(announcing_needs_an_address),
        cmocka_unit_test(a_peer_that_declines_and_returns_at_another_port_has_one_query),
        cmocka_unit_test(a_stalling_holder_does_not_decide_a_compare_and_set),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
