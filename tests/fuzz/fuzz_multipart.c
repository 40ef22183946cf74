/* tests/fuzz/fuzz_multipart.c - the result of parsing a form must not depend on the sizes of its pieces.
 *
 * The input is a byte for the piece size, a byte for the limits, a line with the Content-Type, and the body. */
#include <ghostnet/multipart.h>

#include "base/buffer.h"
#include "base/check.h"
#include "tests/support/fuzz.h"

struct transcript {
    struct gn_buffer bytes;
    size_t complete; /* Length of `bytes` at the end of the last complete part. */
    bool in_part;
};

static enum gn_err on_data(void *data, const struct gn_multipart_part *part, struct gn_slice piece)
{
    struct transcript *t = data;
    GN_CHECK(t->in_part && part->name && piece.len > 0);
    GN_CHECK(gn_buffer_append(&t->bytes, NULL, piece.data, piece.len));
    return GN_OK;
}

static enum gn_err on_part(void *data, const struct gn_multipart_part *part)
{
    struct transcript *t = data;
    GN_CHECK(!t->in_part && gn_slice_str(part->content_type).len < GN_MULTIPART_HEAD_MAX);
    GN_CHECK(!part->filename || (!strpbrk(part->filename, "/\\\r\n") && strcmp(part->filename, "..") != 0));
    t->in_part = true;
    return on_data(t, part, gn_slice_of(part->name, strlen(part->name) + 1U));
}

static enum gn_err on_part_end(void *data, const struct gn_multipart_part *part)
{
    struct transcript *t = data;
    GN_CHECK(t->in_part && part->name);
    t->in_part = false;
    t->complete = t->bytes.len;
    return GN_OK;
}

static enum gn_err parse(struct transcript *t, struct gn_slice type, struct gn_slice body, size_t step, uint8_t limit)
{
    const struct gn_http_header field = {gn_slice_str("content-type"), type};
    const struct gn_multipart_config config = {.parts_max = limit % 4U,
                                               .field_max = limit / 8U,
                                               .file_max = limit / 4U,
                                               .body_max = limit * UINT64_C(4),
                                               .on_part = on_part,
                                               .on_data = on_data,
                                               .on_part_end = on_part_end,
                                               .data = t};
    struct gn_multipart *m;
    enum gn_err err = gn_multipart_new(&m, &config, (struct gn_http_headers){&field, 1});
    if (err)
        return err;
    for (size_t at = 0; at < body.len && !err; at += step)
        err = gn_multipart_feed(m, gn_slice_of(body.data + at, body.len - at < step ? body.len - at : step));
    err = gn_multipart_finish(m);
    GN_CHECK(err ? gn_multipart_error(m)[0] != '\0' : !t->in_part);
    gn_multipart_free(m);
    return err;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const uint8_t *line_end = size > 2 ? memchr(data + 2, '\n', size - 2U) : NULL;
    if (!line_end)
        return 0;
    const struct gn_slice type = gn_slice_of(data + 2, (size_t)(line_end - data) - 2U);
    const struct gn_slice body = gn_slice_of(line_end + 1, size - type.len - 3U);
    struct transcript whole = {0}, pieces = {0};
    GN_CHECK(parse(&whole, type, body, size, data[1]) == parse(&pieces, type, body, data[0] % 32U + 1U, data[1]));
    GN_CHECK(
        gn_slice_eq(gn_slice_of(whole.bytes.data, whole.complete), gn_slice_of(pieces.bytes.data, pieces.complete)));
    gn_buffer_fini(&whole.bytes, NULL);
    gn_buffer_fini(&pieces.bytes, NULL);
    return 0;
}
