/* rpc/json/printer.c - appends JSON numbers and strings to a buffer. */
#include "rpc/json/printer.h"

#include <stdio.h>
#include <string.h>

#include "base/hex.h"

void gn_json_printer_clear(struct gn_json_printer *p)
{
    gn_buffer_clear(&p->text, NULL);
    p->has_failed = false;
}

void gn_json_printer_raw(struct gn_json_printer *p, struct gn_slice json)
{
    p->has_failed |= !gn_buffer_append(&p->text, NULL, json.data, json.len);
}

void gn_json_printer_u64(struct gn_json_printer *p, const char *prefix, uint64_t n)
{
    char digits[20];
    size_t at = sizeof digits;
    for (n = n > INT64_MAX ? INT64_MAX : n; n > 0 || at == sizeof digits; n /= 10U)
        digits[--at] = (char)('0' + n % 10U);
    gn_json_printer_raw(p, gn_slice_str(prefix));
    gn_json_printer_raw(p, gn_slice_of(digits + at, sizeof digits - at));
}

void gn_json_printer_id(struct gn_json_printer *p, const char *prefix, const struct gn_id *id)
{
    char text[GN_ID_TEXT_LEN + 2U];
    gn_id_print(text + 1, id);
    text[0] = text[GN_ID_TEXT_LEN + 1U] = '"';
    gn_json_printer_raw(p, gn_slice_str(prefix));
    gn_json_printer_raw(p, gn_slice_of(text, sizeof text));
}

void gn_json_printer_hex(struct gn_json_printer *p, const char *prefix, struct gn_slice bytes)
{
    const size_t len = 2U * bytes.len + 2U;
    gn_json_printer_raw(p, gn_slice_str(prefix));
    char *text = (char *)gn_buffer_room(&p->text, NULL, len);
    p->has_failed |= !text;
    if (!text)
        return;
    gn_hex_encode(text + 1, len - 1U, bytes.data, bytes.len);
    text[0] = text[len - 1U] = '"';
    gn_buffer_grow(&p->text, len);
}

static void print_escape(struct gn_json_printer *p, uint8_t c)
{
    static const char special[] = "\"\\\b\f\n\r\t", letters[] = "\"\\bfnrt";
    const char *found = memchr(special, c, sizeof special - 1U);
    char text[8] = {'\\'};
    if (found)
        text[1] = letters[found - special];
    else
        (void)snprintf(text, sizeof text, "\\u%04X", c);
    gn_json_printer_raw(p, gn_slice_str(text));
}

static bool needs_escape(uint8_t c)
{
    return c < 0x20U || c == '"' || c == '\\';
}

/* Tests eight bytes together. A subtraction borrows only from a byte that is below the subtracted byte. */
static bool word_needs_escape(const uint8_t *bytes)
{
    const uint64_t ones = UINT64_MAX / 255U;
    uint64_t word;
    memcpy(&word, bytes, sizeof word);
    const uint64_t borrows = (word - ones * 0x20U) | ((word ^ (ones * '"')) - ones) | ((word ^ (ones * '\\')) - ones);
    return (borrows & ~word & (ones * 0x80U)) != 0;
}

void gn_json_printer_text(struct gn_json_printer *p, const char *prefix, struct gn_slice text)
{
    gn_json_printer_raw(p, gn_slice_str(prefix));
    gn_json_printer_raw(p, gn_slice_str("\""));
    for (size_t at = 0; at < text.len; at++) {
        const size_t start = at;
        while (text.len - at >= 8U && !word_needs_escape(text.data + at))
            at += 8U;
        while (at < text.len && !needs_escape(text.data[at]))
            at++;
        gn_json_printer_raw(p, gn_slice_of(text.data + start, at - start));
        if (at < text.len)
            print_escape(p, text.data[at]);
    }
    gn_json_printer_raw(p, gn_slice_str("\""));
}

static int append_dumped_piece(const char *piece, size_t len, void *printer)
{
    gn_json_printer_raw(printer, gn_slice_of(piece, len));
    return 0;
}

void gn_json_printer_value(struct gn_json_printer *p, json_t *value)
{
    if (!value || json_dump_callback(value, append_dumped_piece, p, GN_JSON_PRINTED) != 0)
        p->has_failed = true;
    json_decref(value);
}
