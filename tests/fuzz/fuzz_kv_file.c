/* tests/fuzz/fuzz_kv_file.c - parses any text as an import file. Each item must survive export and import unchanged. */
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "rpc/api/call.h"
#include "rpc/json/kv_file.h"
#include "tests/support/fuzz.h"

static void check_printed(const struct gn_kv_file_item *item, bool as_json)
{
    char *text = NULL;
    size_t len = 0;
    struct gn_kv_file_item again;
    FILE *out = open_memstream(&text, &len);
    GN_CHECK(out != NULL);
    json_t *object = gn_kv_file_json(item->key, item->value);
    if (as_json)
        GN_CHECK(json_dumpf(object, out, JSON_COMPACT) == 0);
    else
        gn_kv_file_print_pair(out, item->key, item->value);
    json_decref(object);
    GN_CHECK(fclose(out) == 0);
    struct gn_kv_file f = {.at = (uint8_t *)text, .end = (uint8_t *)text + len};
    GN_CHECK(gn_kv_file_next(&f, &again) == GN_OK);
    GN_CHECK(gn_slice_eq(again.key, item->key) && gn_slice_eq(again.value, item->value));
    GN_CHECK(gn_kv_file_next(&f, &again) == GN_E_NOT_FOUND);
    free(text);
}

static void parse_all(const uint8_t *data, size_t size, enum gn_kv_file_mode mode)
{
    struct gn_kv_file_item item;
    enum gn_err err;
    unsigned line = 1;
    uint8_t *text = malloc(size ? size : 1U);
    GN_CHECK(text != NULL);
    if (size > 0)
        memcpy(text, data, size);
    struct gn_kv_file f = {.at = text, .end = text + size, .mode = mode, .accepts_sealed = true};
    for (const uint8_t *previous = text; (err = gn_kv_file_next(&f, &item)) == GN_OK; previous = f.at) {
        GN_CHECK(item.line >= line && f.at > previous && (item.key.len > 0 || item.warning));
        line = item.line;
        if (item.key.len == 0)
            continue;
        GN_CHECK(item.key.data >= previous && item.value.data + item.value.len <= f.at);
        if (item.is_sealed)
            continue;
        check_printed(&item, true);
        if (gn_kv_file_is_text(item.key) && gn_kv_file_is_text(item.value))
            check_printed(&item, false);
    }
    GN_CHECK(err == GN_E_NOT_FOUND || (item.line >= line && f.problem[0]));
    free(text);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char why[GN_API_DETAIL_MAX] = "";
    json_t *batch = gn_kv_file_batch(why, gn_slice_of(data, size), 1000);
    GN_CHECK(batch || *why);
    json_decref(batch);
    parse_all(data, size, GN_KV_FILE_STRICT);
    parse_all(data, size, GN_KV_FILE_LENIENT);
    parse_all(data, size, GN_KV_FILE_LITERAL);
    return 0;
}
