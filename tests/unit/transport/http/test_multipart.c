/* tests/unit/transport/http/test_multipart.c - parses each form in pieces of several sizes. */
#include <ghostnet/multipart.h>

#include <stdio.h>

#include "base/buffer.h"
#include "tests/support/gn_cmocka.h"

#define START "--xy\r\nContent-Disposition: form-data; "
#define FIELD(content) START "name=a\r\n\r\n" content "\r\n"
#define UPLOAD(name, content) START "name=\"f\"; filename=\"" name "\"\r\nContent-Type: x/y \r\n\r\n" content "\r\n"
#define END "--xy--"

static enum gn_err on_data(void *transcript, const struct gn_multipart_part *part, struct gn_slice piece)
{
    assert_true(piece.len > 0);
    assert_true(gn_buffer_append(transcript, NULL, piece.data, piece.len));
    return strcmp(part->name, "disk") == 0 ? GN_E_NO_SPACE : GN_OK;
}

static enum gn_err on_part(void *transcript, const struct gn_multipart_part *part)
{
    char text[100];
    (void)snprintf(text, sizeof text, "<%s|%s|%s|", part->name, part->filename ? part->filename : "-",
                   part->content_type);
    return on_data(transcript, part, gn_slice_str(text));
}

static enum gn_err on_part_end(void *transcript, const struct gn_multipart_part *part)
{
    return on_data(transcript, part, gn_slice_str(">"));
}

/* `expected` is the transcript of the callbacks if `err` is GN_OK, and otherwise a part of the error message. */
static void expect_with(struct gn_multipart_config config, const char *body, enum gn_err err, const char *expected)
{
    const struct gn_http_header type = gn_http_header_of("Content-Type", "Multipart/Form-Data; a=b; Boundary=\"xy\"");
    const size_t len = strlen(body);
    config.on_part = on_part;
    config.on_data = on_data;
    config.on_part_end = on_part_end;
    for (size_t step = 1; step <= 2 * len + 1; step += 1 + step / 16) {
        struct gn_buffer transcript = {0};
        struct gn_multipart *m;
        config.data = &transcript;
        assert_int_equal(gn_multipart_new(&m, &config, (struct gn_http_headers){&type, 1}), GN_OK);
        assert_int_equal(gn_multipart_feed(m, gn_slice_of(NULL, 0)), GN_OK);
        for (size_t at = 0; at < len; at += step) {
            const enum gn_err fed = gn_multipart_feed(m, gn_slice_of(body + at, len - at < step ? len - at : step));
            assert_true(fed == GN_OK || fed == err);
        }
        assert_int_equal(gn_multipart_finish(m), err);
        assert_true(gn_buffer_append(&transcript, NULL, "", 1));
        if (err)
            assert_non_null(strstr(gn_multipart_error(m), expected));
        else
            assert_string_equal((const char *)transcript.data, expected);
        gn_buffer_fini(&transcript, NULL);
        gn_multipart_free(m);
    }
}

static void expect(const char *body, enum gn_err err, const char *expected)
{
    expect_with((struct gn_multipart_config){0}, body, err, expected);
}

static void fields_and_files_are_reported_in_order(void **state)
{
    (void)state;
    expect(FIELD("1") UPLOAD("a;b=c", "2") FIELD("") END, GN_OK, "<a|-|text/plain|1><f|a;b=c|x/y|2><a|-|text/plain|>");
    expect("preamble\r\n--xy \t\r\ncontent-disposition:form-data;name=a;\r\n\r\n" END "\r\nepilogue", GN_OK,
           "<a|-|text/plain|>");
    expect(END "\r\n", GN_OK, "");
}

static void content_that_resembles_the_boundary_is_unchanged(void **state)
{
    (void)state;
    expect(FIELD("--x\r\r\n\r\n--x\r\n-\n--xy\r") END, GN_OK, "<a|-|text/plain|--x\r\r\n\r\n--x\r\n-\n--xy\r>");
}

static void file_name_never_contains_a_folder(void **state)
{
    (void)state;
    expect(UPLOAD("../../a", "") UPLOAD("C:\\dir\\b", "") UPLOAD("a/..", "") UPLOAD("\\\"c", "") END, GN_OK,
           "<f|a|x/y|><f|b|x/y|><f||x/y|><f|\"c|x/y|>");
}

static void invalid_form_is_refused_with_the_cause(void **state)
{
    (void)state;
    expect("", GN_E_MALFORMED, "closing boundary");
    expect(FIELD("1") "--xy-", GN_E_MALFORMED, "closing boundary");
    expect(FIELD("1") "--xyz\r\n" END, GN_E_MALFORMED, "boundary line");
    expect("--xy\r\n\r\n1\r\n" END, GN_E_MALFORMED, "Content-Disposition");
    expect(START "filename=a\r\n\r\n" END, GN_E_MALFORMED, "Content-Disposition");
    expect(START "name=\"a\r\n\r\n" END, GN_E_MALFORMED, "Content-Disposition");
    expect(START "name=a; filename=b; filename=c\r\n\r\n" END, GN_E_MALFORMED, "Content-Disposition");
    expect(START "name=a\nA: b\r\n\r\n" END, GN_E_MALFORMED, "header line");
    expect(START "name=a\r\nword\r\n\r\n" END, GN_E_MALFORMED, "header line");
}

static void error_of_a_callback_stops_the_parser(void **state)
{
    (void)state;
    expect(START "name=disk\r\n\r\n1\r\n" FIELD("2") END, GN_E_NO_SPACE, "no space");
}

static void limits_are_exact(void **state)
{
    static const char form[] = FIELD("12") UPLOAD("n", "123") END;
    (void)state;
    expect_with((struct gn_multipart_config){.parts_max = 2, .field_max = 2, .file_max = 3, .body_max = strlen(form)},
                form, GN_OK, "<a|-|text/plain|12><f|n|x/y|123>");
    expect_with((struct gn_multipart_config){.parts_max = 1}, form, GN_E_LIMIT, "parts");
    expect_with((struct gn_multipart_config){.field_max = 1}, form, GN_E_LIMIT, "a form field");
    expect_with((struct gn_multipart_config){.file_max = 2}, form, GN_E_LIMIT, "a file has more than 2 bytes");
    expect_with((struct gn_multipart_config){.body_max = strlen(form) - 1}, form, GN_E_LIMIT, "the form has");
}

#define FOUR(text) text text text text

static void header_section_is_limited(void **state)
{
    char form[GN_MULTIPART_HEAD_MAX + 8] = "--xy\r\n";
    (void)state;
    memset(form + 6, 'a', GN_MULTIPART_HEAD_MAX + 1);
    expect(form, GN_E_LIMIT, "header section");
    expect(START "name=a\r\n" FOUR(FOUR("A:\r\n")) "\r\n" END, GN_E_LIMIT, "header fields");
}

static enum gn_err open_with(const char *content_type)
{
    const struct gn_http_header type = gn_http_header_of("content-type", content_type);
    struct gn_multipart *m;
    const enum gn_err err = gn_multipart_new(&m, &(struct gn_multipart_config){0}, (struct gn_http_headers){&type, 1});
    assert_int_equal(m == NULL, err != GN_OK);
    gn_multipart_free(m);
    return err;
}

static void content_type_needs_one_valid_boundary(void **state)
{
    (void)state;
    assert_int_equal(open_with("application/json"), GN_E_UNSUPPORTED);
    assert_int_equal(open_with("multipart/form-data"), GN_E_MALFORMED);
    assert_int_equal(open_with("multipart/form-data; boundary="), GN_E_MALFORMED);
    assert_int_equal(open_with("multipart/form-data; boundary=a\rb"), GN_E_MALFORMED);
    assert_int_equal(open_with("multipart/form-data; boundary=a; boundary=b"), GN_E_MALFORMED);
    assert_int_equal(open_with("multipart/form-data; boundary=" FOUR(FOUR("1234")) "123456"), GN_OK);
    assert_int_equal(open_with("multipart/form-data; boundary=" FOUR(FOUR("1234")) "1234567"), GN_E_MALFORMED);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(fields_and_files_are_reported_in_order),
        cmocka_unit_test(content_that_resembles_the_boundary_is_unchanged),
        cmocka_unit_test(file_name_never_contains_a_folder),
        cmocka_unit_test(invalid_form_is_refused_with_the_cause),
        cmocka_unit_test(error_of_a_callback_stops_the_parser),
        cmocka_unit_test(limits_are_exact),
        cmocka_unit_test(header_section_is_limited),
        cmocka_unit_test(content_type_needs_one_valid_boundary),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
