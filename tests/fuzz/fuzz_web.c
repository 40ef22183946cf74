/* tests/fuzz/fuzz_web.c - the lists of uploads, the names in archives, and the messages of a web gateway. */
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "node/gateway/messages.h"
#include "node/web/names.h"
#include "node/web/selection.h"
#include "tests/support/fuzz.h"

static void check_selection(struct gn_slice input)
{
    struct gn_web_selection s;
    const char *why = NULL;
    uint64_t total = 0;
    const bool is_valid = gn_web_selection_decode(&s, &why, input) == GN_OK;
    for (size_t i = 0; is_valid && i < s.len; i++)
        GN_CHECK(gn_name_path_ok(gn_slice_str(s.files[i].path)) && s.files[i].root < s.roots_len);
    for (size_t i = 0; is_valid && i < s.roots_len; i++) {
        GN_CHECK(!s.roots[i].is_folder || s.files[s.roots[i].first].path[0] != '.');
        total += s.roots[i].size;
    }
    GN_CHECK(is_valid ? total == s.total : why != NULL);
    gn_web_selection_fini(&s);
}

/* Converts the same path twice, as two different items. */
static void check_names(struct gn_slice input)
{
    char path[1024] = "", first[GN_WEB_PATH_MAX] = "";
    struct gn_web_names names;
    if (input.len > 0)
        memcpy(path, input.data, input.len < sizeof path ? input.len : sizeof path - 1U);
    gn_web_names_init(&names);
    for (unsigned i = 0; i < 2 && gn_web_names_convert(&names, path, input.len % 2U, true) == GN_OK; i++) {
        const char *name = names.converted;
        GN_CHECK(gn_name_path_ok(gn_slice_str(name)) && !strpbrk(name, "<>:\"\\|?*"));
        GN_CHECK(!strstr(name, "./") && !strstr(name, " /") && !strchr(". ", name[strlen(name) - 1U]));
        GN_CHECK(strcmp(name, first) != 0);
        memcpy(first, name, strlen(name) + 1U);
    }
    gn_web_names_fini(&names);
}

static void check_messages(struct gn_slice input)
{
    struct gn_gateway_registration registration;
    struct gn_gateway_reply reply;
    uint8_t encoded[GN_GATEWAY_REPLY_MAX];
    size_t len = 0;
    if (gn_gateway_registration_decode(&registration, input) == GN_OK) {
        gn_gateway_registration_encode(encoded, &registration);
        GN_CHECK(input.len == GN_GATEWAY_REGISTRATION_BYTES && memcmp(encoded, input.data, input.len) == 0);
    }
    const enum gn_err err = gn_gateway_reply_decode(&reply, &len, input);
    GN_CHECK(err != GN_E_AGAIN || input.len < GN_GATEWAY_REPLY_MAX);
    if (!err)
        GN_CHECK(gn_gateway_reply_encode(encoded, &reply) == len && memcmp(encoded, input.data, len) == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    check_selection(gn_slice_of(data, size));
    check_names(gn_slice_of(data, size));
    check_messages(gn_slice_of(data, size));
    return 0;
}
