/* tests/unit/rpc/test_table.c - one field table reads, writes and describes a struct. */
#include <stdlib.h>
#include <string.h>

#include "rpc/json/json.h"
#include "rpc/json/schema.h"
#include "tests/support/gn_cmocka.h"

struct item {
    struct gn_slice key;
    enum { PUT, DELETE } action;
    uint32_t ttl;
};

struct batch {
    const struct item *items;
    size_t len;
    bool atomic;
    const char *note;
};

static GN_JSON_TABLE(item_json, struct item, "Item", GN_FIELD(key), GN_FIELD(action, .choices = "put|delete"),
                     GN_FIELD(ttl, GN_OPTIONAL, GN_NULL_IF_ZERO, .default_number = 60));

static GN_JSON_TABLE(batch_json, struct batch, NULL, GN_FIELD_LIST("items", items, len, item_json, .max = 2),
                     GN_FIELD(atomic, GN_OPTIONAL, .default_number = true),
                     GN_FIELD(note, GN_OPTIONAL, .default_text = "none"));

/* Takes `value`. `expected` is JSON with single quotes in place of double quotes. */
static void assert_json(json_t *value, const char *expected)
{
    char *text = json_dumps(value, JSON_COMPACT);
    assert_non_null(text);
    for (char *quote = strchr(text, '"'); quote; quote = strchr(quote, '"'))
        *quote = '\'';
    assert_string_equal(text, expected);
    free(text);
    json_decref(value);
}

static void a_request_is_read_with_defaults_and_written_back(void **state)
{
    struct batch b = {.len = 0};
    char detail[GN_JSON_DETAIL_MAX];
    json_t *doc = json_loads(
        "{\"items\":[{\"key\":\"a\",\"action\":\"delete\"},{\"key\":\"b\",\"action\":\"put\",\"ttl\":0}]}", 0, NULL);
    (void)state;
    assert_int_equal(gn_json_read(batch_json, &b, detail, doc), GN_OK);
    assert_true(b.len == 2 && b.items[0].action == DELETE && b.items[1].action == PUT);
    assert_json(gn_json_write(batch_json, &b), "{'items':[{'key':'a','action':'delete','ttl':60},{'key':'b','action':'"
                                               "put','ttl':null}],'atomic':true,'note':'none'}");
    gn_json_release(batch_json, &b);
    json_decref(doc);
}

static void an_invalid_request_is_rejected_with_the_name_of_the_field(void **state)
{
    static const char *const rows[][2] = {
        {"{}", "the required field \"items\" is missing"},
        {"{\"items\":{}}", "\"items\": expected an array of at most 2"},
        {"{\"items\":[1,2,3]}", "\"items\": expected an array of at most 2"},
        {"{\"items\":[1]}", "\"items\": expected an object"},
        {"{\"items\":[],\"atomic\":null}", "\"atomic\": expected true or false"},
        {"{\"items\":[{\"kex\":1}]}", "unknown field \"kex\""},
        {"{\"items\":[{\"key\":\"a\",\"action\":\"\"}]}", "\"action\": expected one of put|delete"},
        {"{\"items\":[{\"key\":\"a\",\"action\":\"put|delete\"}]}", "\"action\": expected one of"},
        {"{\"items\":[{\"key\":\"a\",\"action\":\"put\",\"ttl\":-1}]}", "\"ttl\": expected a non-negative integer"},
        {"{\"items\":[{\"key\":\"a\",\"action\":\"put\",\"ttl\":4294967296}]}", "at most 32 bits"},
    };
    (void)state;
    for (size_t i = 0; i < GN_ARRAY_LEN(rows); i++) {
        struct batch b = {.len = 0};
        char detail[GN_JSON_DETAIL_MAX];
        json_t *doc = json_loads(rows[i][0], 0, NULL);
        assert_int_equal(gn_json_read(batch_json, &b, detail, doc), GN_E_INVALID);
        assert_non_null(strstr(detail, rows[i][1]));
        gn_json_release(batch_json, &b);
        json_decref(doc);
    }
}

static void the_schema_refers_to_named_tables(void **state)
{
    json_t *named = json_object();
    (void)state;
    assert_json(gn_schema_of_table(named, batch_json()),
                "{'type':'object','properties':{'items':{'type':'array','items':{'$ref':'#/components/schemas/Item'}},"
                "'atomic':{'type':'boolean'},'note':{'type':'string'}},'required':['items']}");
    assert_json(named, "{'Item':{'type':'object','properties':{'key':{'type':'string'},"
                       "'action':{'type':'string','enum':['put','delete']},"
                       "'ttl':{'anyOf':[{'type':'integer'},{'type':'null'}]}},'required':['key','action']}}");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_request_is_read_with_defaults_and_written_back),
        cmocka_unit_test(an_invalid_request_is_rejected_with_the_name_of_the_field),
        cmocka_unit_test(the_schema_refers_to_named_tables),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
