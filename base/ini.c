/* base/ini.c - the tokenizer for the node's settings and for scenarios. */
#include "base/ini.h"

#include <string.h>

#include "base/check.h"
#include "base/plain.h"

static struct gn_slice head_of(struct gn_slice s, size_t len)
{
    GN_CHECK(len <= s.len);
    return gn_slice_of(s.data, len);
}

static struct gn_slice tail_of(struct gn_slice s, size_t from)
{
    GN_CHECK(from <= s.len);
    return gn_slice_of(s.data + from, s.len - from);
}

static bool starts_with(struct gn_slice s, const char *prefix)
{
    return s.len >= strlen(prefix) && memcmp(s.data, prefix, strlen(prefix)) == 0;
}

/* Returns the offset of the first `part` in `s` at or after `from`, or s.len. */
static size_t find(struct gn_slice s, size_t from, const char *part)
{
    while (from < s.len && !starts_with(tail_of(s, from), part)) {
        from++;
    }
    return from;
}

static bool is_empty_or_comment(struct gn_slice trimmed)
{
    return trimmed.len == 0 || trimmed.data[0] == '#' || trimmed.data[0] == ';';
}

/* ---- Values ---- */

/* Returns the offset of the comment in text without quotes, or text.len. */
static size_t find_comment(struct gn_slice text)
{
    bool is_after_space = true;

    for (size_t at = 0; at < text.len;) {
        const struct gn_plain_char c = gn_plain_char_at(text, at);
        if (is_after_space && is_empty_or_comment(tail_of(text, at))) {
            return at;
        }
        if (c.kind != GN_PLAIN_INVISIBLE) {
            is_after_space = c.kind == GN_PLAIN_SPACE;
        }
        at += c.len;
    }
    return text.len;
}

/* Fills `out` from text that starts with the mark `opening`. Only sets out->quotes if the quotes are faulty. */
static void read_quoted(struct gn_ini_value *out, struct gn_slice text, const char *opening, const char *closing)
{
    const size_t end = find(text, strlen(opening), closing);

    if (end == text.len) {
        out->quotes = GN_INI_UNCLOSED;
        return;
    }
    const struct gn_slice after = gn_plain_trim(tail_of(text, end + strlen(closing)));
    if (!is_empty_or_comment(after)) {
        out->quotes = GN_INI_TRAILING;
        return;
    }
    *out = (struct gn_ini_value){.quotes = GN_INI_QUOTED,
                                 .written = head_of(text, end + strlen(closing)),
                                 .text = tail_of(head_of(text, end), strlen(opening)),
                                 .comment = after};
}

struct gn_ini_value gn_ini_value_of(struct gn_slice text)
{
    static const char *const marks[][2] = {
        {"\"", "\""},
        {"'", "'"},
        {"\xe2\x80\x9c", "\xe2\x80\x9d"}, /* Word processors and web pages produce typographic quotes. */
        {"\xe2\x80\x9e", "\xe2\x80\x9c"},
        {"\xe2\x80\x98", "\xe2\x80\x99"},
    };

    GN_CHECK(text.data);
    text = gn_plain_trim(text);
    const size_t comment = find_comment(text);
    const struct gn_slice bare = gn_plain_trim(head_of(text, comment));
    struct gn_ini_value value = {.written = bare, .text = bare, .comment = tail_of(text, comment)};

    for (size_t i = 0; i < GN_ARRAY_LEN(marks); i++) {
        if (starts_with(text, marks[i][0])) {
            read_quoted(&value, text, marks[i][0], marks[i][1]);
        }
    }
    return value;
}

const char *gn_ini_mark_for(const char *value)
{
    if (gn_ini_value_of(gn_slice_str(value)).text.len == strlen(value)) {
        return "";
    }
    return strchr(value, '"') ? "'" : "\"";
}

/* ---- Lines ---- */

static struct gn_slice next_line(struct gn_slice *rest)
{
    struct gn_plain_char c = {0};
    size_t len = 0;

    while (len < rest->len && (c = gn_plain_char_at(*rest, len)).kind != GN_PLAIN_BREAK) {
        len += c.len;
    }
    const struct gn_slice line = head_of(*rest, len);
    *rest = tail_of(*rest, len < rest->len ? len + c.len : len);
    return line;
}

/* A byte order mark, which each of several concatenated files can have, is no indentation. */
static bool is_indented(struct gn_slice line)
{
    for (size_t at = 0; at < line.len;) {
        const struct gn_plain_char c = gn_plain_char_at(line, at);
        if (c.kind != GN_PLAIN_INVISIBLE) {
            return c.kind == GN_PLAIN_SPACE;
        }
        at += c.len;
    }
    return false;
}

static void read_section(struct gn_ini_line *out, struct gn_slice text)
{
    const size_t end = find(text, 1, "]");

    if (end < text.len && is_empty_or_comment(gn_plain_trim(tail_of(text, end + 1U)))) {
        out->kind = GN_INI_SECTION;
        out->name = gn_plain_trim(tail_of(head_of(text, end), 1));
    }
}

static void read_setting(struct gn_ini_line *out, struct gn_slice text)
{
    /* The earlier of '=' and ':' separates the name from the value. */
    const size_t sign = find(head_of(text, find(text, 0, "=")), 0, ":");

    if (sign > 0 && sign < find_comment(text)) {
        out->kind = GN_INI_SETTING;
        out->name = gn_plain_trim(head_of(text, sign));
        out->value = gn_ini_value_of(tail_of(text, sign + 1U));
    }
}

bool gn_ini_next(struct gn_ini_line *out, struct gn_slice *rest)
{
    if (rest->len == 0) {
        return false;
    }
    *out = (struct gn_ini_line){.kind = GN_INI_EMPTY, .whole = next_line(rest)};
    const struct gn_slice text = gn_plain_trim(out->whole);
    if (is_empty_or_comment(text)) {
        return true;
    }
    out->kind = GN_INI_OTHER;
    out->may_continue = is_indented(out->whole) && !memchr(text.data, '=', text.len);
    if (text.data[0] == '[') {
        read_section(out, text);
    } else {
        read_setting(out, text);
    }
    return true;
}
