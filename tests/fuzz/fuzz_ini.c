/* tests/fuzz/fuzz_ini.c - any bytes as an INI file: every name and value is an unchanged part of its line. */
#include "base/check.h"
#include "base/ini.h"
#include "base/plain.h"
#include "tests/support/fuzz.h"

static bool is_inside(struct gn_slice part, struct gn_slice whole)
{
    return part.data >= whole.data && part.data + part.len <= whole.data + whole.len;
}

static void check_value(struct gn_ini_value value, struct gn_slice line)
{
    GN_CHECK(is_inside(value.written, line) && is_inside(value.text, value.written) && is_inside(value.comment, line));
    GN_CHECK(gn_plain_trim(value.written).len == value.written.len);
    GN_CHECK((value.quotes == GN_INI_QUOTED) == (value.text.len < value.written.len));
    GN_CHECK(value.comment.len == 0 || value.comment.data >= value.written.data + value.written.len);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct gn_slice text = gn_slice_of(data, size);
    struct gn_ini_line line;

    for (struct gn_slice rest = text; gn_ini_next(&line, &rest);) {
        GN_CHECK(is_inside(line.whole, text));
        check_value(gn_ini_value_of(line.whole), line.whole);
        if (line.kind == GN_INI_SECTION || line.kind == GN_INI_SETTING) {
            GN_CHECK(is_inside(line.name, line.whole));
        }
        if (line.kind == GN_INI_SETTING) {
            GN_CHECK(line.name.len > 0);
            check_value(line.value, line.whole);
        }
    }
    return 0;
}
