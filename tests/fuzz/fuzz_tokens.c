/* tests/fuzz/fuzz_tokens.c - parses damaged token files and origins. A rejected file must leave no tokens. */
#include "base/check.h"
#include "rpc/server/origin.h"
#include "rpc/server/tokens.h"
#include "tests/support/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct gn_tokens tokens;
    const enum gn_err err = gn_tokens_parse(&tokens, gn_slice_of(data, size));
    GN_CHECK(tokens.len <= (err ? 0 : GN_TOKENS_MAX));
    for (size_t i = 0; i < tokens.len; i++)
        GN_CHECK(gn_tokens_by_name(&tokens, gn_slice_str(tokens.items[i].name)) != NULL);
    gn_tokens_fini(&tokens);

    char origin[GN_ORIGIN_TEXT_MAX], again[GN_ORIGIN_TEXT_MAX];
    if (gn_origin_parse(origin, gn_slice_of(data, size)))
        GN_CHECK(gn_origin_parse(again, gn_slice_str(origin)) &&
                 gn_slice_eq(gn_slice_str(origin), gn_slice_str(again)));
    return 0;
}
