/* tests/unit/overlay/test_journal.c - each kind of input comes back from a journal as it was, and nothing else does. */
#include "tests/support/gn_cmocka.h"

#include <string.h>

#include "base/check.h"
#include "overlay/journal.h"
#include "tests/unit/overlay/records.h"

static uint8_t buf[8192];
static uint8_t again[8192];
static struct gn_journal_room room;

static const struct gn_addr addrs[2] = {{.ip = {192, 0, 2, 1}, .port = 7, .family = GN_ADDR_V4},
                                        {.ip = {0x20, 1}, .port = 65535, .family = GN_ADDR_V6}};

/* One input of each type, with something in every field that has a length. */
static struct gn_journal_item input_of(enum gn_input_type type, const struct gn_store_entry *entries)
{
    struct gn_journal_item item = {.kind = GN_JOURNAL_INPUT};
    struct gn_input *in = &item.u.input;

    *in = (struct gn_input){.type = type, .now = UINT64_MAX - 1U, .wall = TEST_WALL};
    if (type == GN_IN_QUERY) {
        in->u.query = (struct gn_input_query){.reply_to = 5, .via = GN_VIA_STREAM, .addr = addrs[1], .has_self = true};
        in->u.query.self = test_contact(9, "192.0.2.9:9");
        in->u.query.reply_max = 1200;
        in->u.query.body = gn_slice_str("body");
    } else if (type == GN_IN_REPLY) {
        in->u.reply = (struct gn_input_reply){.txid = UINT64_MAX, .from = test_contact(3, "[2001:db8::1]:1")};
        in->u.reply.body = gn_slice_str("reply");
    } else if (type == GN_IN_QUERY_FAILED) {
        in->u.failed.txid = 8;
        in->u.failed.err = GN_E_TIMEOUT;
    } else if (type == GN_IN_STORE) {
        in->u.store = (struct gn_store_answer){.req = 77, .entries = entries, .entries_len = 2, .bytes_total = 9};
    } else if (type == GN_IN_COMMAND) {
        in->u.command = (struct gn_command){.op = 4, .type = GN_CMD_PUT, .record = gn_slice_str("record")};
    } else if (type == GN_IN_SELF) {
        in->u.self.contact = test_contact(1, "192.0.2.1:1");
        in->u.self.addrs = addrs;
        in->u.self.addrs_len = 2;
    } else if (type == GN_IN_TABLE) {
        in->u.table = gn_slice_str("table");
    } else if (type == GN_IN_CANCEL) {
        in->u.cancel = 12;
    } else if (type == GN_IN_CONNECTED) {
        in->u.peer = test_id(6);
    }
    return item;
}

static size_t write_item(uint8_t *out, size_t cap, const struct gn_journal_item *item)
{
    struct gn_writer w;

    gn_writer_init(&w, out, cap);
    assert_int_equal(gn_journal_write(&w, item), GN_OK);
    assert_false(w.overflow);
    return w.len;
}

/* Every length but the whole is refused; the whole comes back and gives the same bytes. */
static void there_and_back(const struct gn_journal_item *item)
{
    size_t len = write_item(buf, sizeof buf, item);
    struct gn_journal_item out;
    struct gn_reader r;

    for (size_t cut = 1; cut < len; cut++) {
        gn_reader_init(&r, gn_slice_of(buf, cut));
        assert_int_equal(gn_journal_read(&out, &room, &r), GN_E_MALFORMED);
    }
    gn_reader_init(&r, gn_slice_of(buf, len));
    assert_int_equal(gn_journal_read(&out, &room, &r), GN_OK);
    assert_int_equal(write_item(again, sizeof again, &out), len);
    assert_memory_equal(buf, again, len);
    assert_int_equal(gn_journal_read(&out, &room, &r), GN_E_NOT_FOUND);
}

static void every_input_comes_back_as_it_was(void **state)
{
    struct gn_store_entry entries[2] = {{.kind = 1, .owned = true, .target = test_id(2), .record = gn_slice_str("a")},
                                        {.kind = 3, .sub = test_id(4), .seq = UINT64_MAX, .group = 7}};

    (void)state;
    for (unsigned type = 0; type <= GN_IN_CONNECTED; type++) {
        struct gn_journal_item item = input_of((enum gn_input_type)type, entries);

        there_and_back(&item);
    }
}

static struct gn_input decoded_input(const struct gn_journal_item *item)
{
    struct gn_journal_item out;
    struct gn_reader r;

    gn_reader_init(&r, gn_slice_of(buf, write_item(buf, sizeof buf, item)));
    assert_int_equal(gn_journal_read(&out, &room, &r), GN_OK);
    return out.u.input;
}

static void a_command_keeps_its_ttl_and_its_position(void **state)
{
    struct gn_journal_item item = input_of(GN_IN_COMMAND, NULL);

    (void)state;
    item.u.input.u.command.ttl_s = 3600;
    item.u.input.u.command.position = UINT64_C(1) << 40U;
    const struct gn_command command = decoded_input(&item).u.command;
    assert_int_equal(command.ttl_s, 3600);
    assert_int_equal(command.position, UINT64_C(1) << 40U);
}

static void a_store_response_keeps_its_report_of_unsynced_writes(void **state)
{
    struct gn_journal_item item = {.kind = GN_JOURNAL_INPUT, .u.input.type = GN_IN_STORE};

    (void)state;
    assert_false(decoded_input(&item).u.store.has_unsynced);
    item.u.input.u.store.has_unsynced = true;
    assert_true(decoded_input(&item).u.store.has_unsynced);
}

static void head_and_end_come_back(void **state)
{
    struct gn_journal_item item = {.kind = GN_JOURNAL_HEAD};

    (void)state;
    item.u.head.config = (struct gn_overlay_config){.self = test_id(5), .mode = GN_MODE_SERVER, .allow_private = true};
    memset(item.u.head.seed, 6, sizeof item.u.head.seed);
    there_and_back(&item);
    item = (struct gn_journal_item){.kind = GN_JOURNAL_END, .u.table = gn_slice_str("table")};
    there_and_back(&item);
}

static void what_is_out_of_range_is_refused(void **state)
{
    struct gn_journal_item item = input_of(GN_IN_SELF, NULL), out;
    struct gn_writer w;
    struct gn_reader r;
    size_t len;

    (void)state;
    len = write_item(buf, sizeof buf, &item);
    buf[4] = 9; /* no such kind */
    gn_reader_init(&r, gn_slice_of(buf, len));
    assert_int_equal(gn_journal_read(&out, &room, &r), GN_E_MALFORMED);
    buf[4] = GN_JOURNAL_INPUT;
    buf[12] = 200; /* no such input */
    gn_reader_init(&r, gn_slice_of(buf, len));
    assert_int_equal(gn_journal_read(&out, &room, &r), GN_E_MALFORMED);
    item.u.input.u.self.addrs_len = GN_JOURNAL_ADDRS_MAX + 1U;
    gn_writer_init(&w, buf, sizeof buf);
    assert_int_equal(gn_journal_write(&w, &item), GN_E_INVALID);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_input_comes_back_as_it_was),
        cmocka_unit_test(a_command_keeps_its_ttl_and_its_position),
        cmocka_unit_test(a_store_response_keeps_its_report_of_unsynced_writes),
        cmocka_unit_test(head_and_end_come_back),
        cmocka_unit_test(what_is_out_of_range_is_refused),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
