/* tests/fuzz/fuzz_plain.c - any bytes as a text file: what comes out has ordinary line ends; plain text stays as it is.
 */
#include <string.h>

#include "base/check.h"
#include "base/plain.h"
#include "tests/support/fuzz.h"

static bool is_plain(const uint8_t *data, size_t len)
{
    for (size_t i = 0; i < len; i++) {
        if (data[i] != '\n' && (data[i] < ' ' || data[i] >= 0x7f)) {
            return false;
        }
    }
    return true;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct gn_alloc *alloc = gn_alloc_default();
    uint8_t *text = gn_alloc_zeroed(alloc, size + 1U, 1);
    size_t len = size;

    if (!text) {
        return 0;
    }
    if (size > 0) {
        memcpy(text, data, size);
    }
    struct gn_plain_error e = {0};
    const enum gn_err err = gn_plain_lines(alloc, &text, &len, &e);
    if (err == GN_OK) {
        GN_CHECK(strlen((const char *)text) == len && len <= size / 2U * 3U + 1U);
        GN_CHECK(!memchr(text, '\r', len + 1U));
        GN_CHECK(!is_plain(data, size) || (len == size && (size == 0 || memcmp(text, data, size) == 0)));
        const struct gn_slice trimmed = gn_plain_trim(gn_slice_of(text, len));
        GN_CHECK(gn_plain_trim(trimmed).len == trimmed.len);
        GN_CHECK(gn_plain_simplify(text, len) <= len);
    } else if (err != GN_E_NO_MEMORY) {
        GN_CHECK(err == GN_E_MALFORMED && e.cause && e.line >= 1 && e.line <= size && !is_plain(data, size));
    }
    gn_alloc_free(alloc, text);
    return 0;
}
