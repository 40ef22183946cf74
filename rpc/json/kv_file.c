/* rpc/json/kv_file.c - parses KEY=VALUE lines and tables, and prints KEY=VALUE lines and JSON Lines. */
#include "rpc/json/kv_file.h"

#include <stdlib.h>
#include <string.h>

#include "base/base64.h"
#include "base/plain.h"
#include "base/utf8.h"
#include "rpc/api/call.h"
#include "rpc/api/kv_batch.h"
#include "rpc/json/kv_json.h"

/* The escape sequences inside double quotes. A backslash followed by ESCAPES[i] is decoded to ESCAPED[i]. */
#define ESCAPES "nrt\"\\$`"
#define ESCAPED "\n\r\t\"\\$`"
/* The punctuation that an exported value can have without quotes. Earlier releases used the same set for keys. */
#define UNQUOTED "_./:@,+-"
#define DELIMITERS "\t,;"
#define COMMENT_SIGNS "#;"
#define CSV_ADVICE "A CSV file must start with the row key,value"
#define LOOKS_LIKE_CSV \
    "the line looks like CSV: expected KEY=VALUE. " CSV_ADVICE ". Put a key in quotes if it contains ',', ';' or '|'"
#define BYTE_ORDER_MARK "\xef\xbb\xbf"

static enum gn_err reject(struct gn_kv_file *f, const char *problem)
{
    (void)snprintf(f->problem, sizeof f->problem, "%s", problem);
    return GN_E_MALFORMED;
}

static bool is_one_of(uint8_t c, const char *set)
{
    return c != 0 && strchr(set, c) != NULL;
}

static bool has_prefix(const uint8_t *at, const uint8_t *end, const char *prefix)
{
    return (size_t)(end - at) >= strlen(prefix) && memcmp(at, prefix, strlen(prefix)) == 0;
}

static struct gn_plain_char char_at(const uint8_t *at, const uint8_t *end)
{
    return gn_plain_char_at(gn_slice_of(at, (size_t)(end - at)), 0);
}

static uint8_t *skip_spaces(uint8_t *at, const uint8_t *end)
{
    while (at < end && char_at(at, end).kind == GN_PLAIN_SPACE)
        at += char_at(at, end).len;
    return at;
}

/* Returns the text from `start` up to `end`, without trailing spaces. */
static struct gn_slice trim_end(const uint8_t *start, const uint8_t *end)
{
    size_t len = 0;
    for (const uint8_t *at = start; at < end;) {
        const struct gn_plain_char c = char_at(at, end);
        at += c.len;
        if (c.kind != GN_PLAIN_SPACE)
            len = (size_t)(at - start);
    }
    return gn_slice_of(start, len);
}

static uint8_t *line_end(const struct gn_kv_file *f)
{
    uint8_t *end = memchr(f->at, '\n', (size_t)(f->end - f->at));
    return end ? end : f->end;
}

static void next_line(struct gn_kv_file *f)
{
    f->at = line_end(f);
    f->at += f->at < f->end;
    f->lines++;
}

static bool is_alnum(uint8_t c)
{
    return is_one_of(c, "0123456789") || ((c | 0x20U) >= 'a' && (c | 0x20U) <= 'z');
}

/* Returns the number of bytes at the start of `text` that are not in `set`. */
static size_t span_until(struct gn_slice text, const char *set)
{
    size_t len = 0;
    while (len < text.len && !is_one_of(text.data[len], set))
        len++;
    return len;
}

static bool contains_any(struct gn_slice text, const char *set)
{
    return span_until(text, set) < text.len;
}

static bool has_only(struct gn_slice text, const char *set)
{
    for (size_t i = 0; i < text.len; i++)
        if (!is_one_of(text.data[i], set))
            return false;
    return true;
}

/* Returns true if `word` has only letters, digits and the characters of `punctuation`. */
static bool is_plain(struct gn_slice word, const char *punctuation)
{
    for (size_t i = 0; i < word.len; i++)
        if (!is_alnum(word.data[i]) && !is_one_of(word.data[i], punctuation))
            return false;
    return true;
}

/* Returns true if `key` and a following '=' form an operator of the shell or of make, such as "+=". */
static bool ends_with_operator(struct gn_slice key)
{
    return key.len > 0 && is_one_of(key.data[key.len - 1U], "+:?");
}

/* Returns true if `word` is in the space-separated list `words` of lower-case words, ignoring case. */
static bool is_listed(struct gn_slice word, const char *words)
{
    for (size_t len; *words; words += len + (words[len] == ' ')) {
        len = strcspn(words, " ");
        bool is_equal = len == word.len;
        for (size_t i = 0; is_equal && i < len; i++)
            is_equal = words[i] == word.data[i] + (word.data[i] >= 'A' && word.data[i] <= 'Z' ? 'a' - 'A' : 0);
        if (is_equal)
            return true;
    }
    return false;
}

/* ---- Lines that appear to be in another format ---- */

/* Reports that the line's author probably did not mean a KEY=VALUE pair. This is an error only in the strict mode. */
static enum gn_err suspect(struct gn_kv_file *f, struct gn_kv_file_item *out, const char *problem)
{
    out->warning = problem;
    return f->mode == GN_KV_FILE_STRICT ? reject(f, problem) : GN_OK;
}

/* Returns a message if `key`, the unquoted text before a '=', belongs to another format. Returns NULL otherwise. */
static const char *foreign_syntax(struct gn_slice key)
{
    const struct gn_slice word = gn_slice_of(key.data, span_until(key, " "));
    const uint8_t *end = key.data + key.len;
    if (is_one_of(key.data[0], "[<") || has_prefix(key.data, end, "{\""))
        return "the line looks like a section, JSON or XML: expected KEY=VALUE";
    for (const uint8_t *at = key.data; at < end; at++)
        if (has_prefix(at, end, at == key.data ? "- " : ": "))
            return "the line looks like YAML or a title: expected KEY=VALUE";
    if (contains_any(key, ",;|\""))
        return LOOKS_LIKE_CSV;
    if (has_prefix(key.data, end, "$env:") || has_prefix(key.data, end, "$Env:") ||
        (word.len < key.len &&
         is_listed(word, "set @set setx setenv rem :: // -- env arg local alias declare typeset")))
        return "the line looks like a command or a comment of another language: expected KEY=VALUE, with at most "
               "'export' or 'declare -x' before the key";
    if (word.len < key.len && (ends_with_operator(key) || contains_any(key, "(") != contains_any(key, ")")))
        return "the text before '=' looks like a title or an expression: expected KEY=VALUE";
    return NULL;
}

static enum gn_err check_plain_key(struct gn_kv_file *f, struct gn_kv_file_item *out, bool is_table)
{
    /* A key that an earlier release exported without quotes must never be refused. */
    const char *problem = !is_table && !is_plain(out->key, UNQUOTED) ? foreign_syntax(out->key) : NULL;
    if (problem)
        return suspect(f, out, problem);
    if (!is_table && contains_any(out->key, " "))
        out->warning = "the key contains a space. If this line is a title, start it with '#'";
    else if (!is_table && contains_any(out->key, ","))
        out->warning = "the key includes the comma. Put the key in quotes if that is intended. " CSV_ADVICE;
    else if (!is_table && ends_with_operator(out->key))
        out->warning = "the key includes the sign before '=', because '+=', ':=' and '?=' are not supported";
    else if (gn_plain_has_hidden(out->key))
        out->warning = "the key contains an invisible character or an unusual space";
    return GN_OK;
}

static enum gn_err check_plain_value(struct gn_kv_file *f, struct gn_kv_file_item *out, bool is_table, bool is_shell)
{
    const uint8_t *start = out->value.data, *end = start + out->value.len;
    if (is_table && contains_any(out->value, "\t"))
        return suspect(f, out, "the row has more than two columns: expected a key, a tab and a value");
    if (is_shell &&
        (has_prefix(start, end, "$'") || has_prefix(start, end, "(") ||
         (contains_any(out->value, " ") && contains_any(out->value, "=")) || (start < end && end[-1] == ';')))
        return suspect(f, out, "the line uses shell syntax that is not supported: expected one KEY=\"VALUE\"");
    if (!is_table && has_prefix(start, end, "> ") && start[-1] == '=')
        return suspect(f, out, "the line has '=>': expected KEY=VALUE");
    if (has_prefix(start, end, "\xe2\x80\x9c") || has_prefix(start, end, "\xe2\x80\x98") ||
        has_prefix(start, end, "\xe2\x80\x9e"))
        out->warning = "the value includes its typographic quotes. Only \" and ' are removed";
    else if (has_prefix(start, end, "`"))
        out->warning = "the value includes the backtick and ends on this line. Only \" and ' are quotes";
    else if (start < end && end[-1] == '\\')
        out->warning = "the value includes the final backslash. Put a value in quotes to continue it on the next line";
    return GN_OK;
}

/* ---- Parsing KEY=VALUE ---- */

/* Returns the quote that closes the quote at `open`, or NULL. A spreadsheet doubles a quote inside a cell. */
static uint8_t *closing_quote(uint8_t *open, const uint8_t *end, bool is_table)
{
    for (uint8_t *at = open + 1; at < end; at++) {
        if (*open == '"' && at + 1 < end && (*at == '\\' || (is_table && has_prefix(at, end, "\"\""))))
            at++;
        else if (*at == *open)
            return at;
    }
    return NULL;
}

/* Decodes the text between the quotes at `open` and `close` in place, and counts its lines. */
static struct gn_slice unquote(struct gn_kv_file *f, uint8_t *open, const uint8_t *close)
{
    uint8_t *to = open + 1;
    for (const uint8_t *at = to; at < close;) {
        uint8_t c = *at++;
        f->lines += c == '\n';
        if (*open == '"' && c == '\\' && is_one_of(*at, ESCAPES))
            c = (uint8_t)ESCAPED[strcspn(ESCAPES, (const char[]){(char)*at++, '\0'})];
        else if (c == *open)
            at++;
        *to++ = c;
    }
    return gn_slice_of(open + 1, (size_t)(to - open - 1));
}

/* Returns the text after "export", "declare -x" or a similar word of the shell, or `start` if there is no such word. */
static uint8_t *skip_shell_word(uint8_t *start, const uint8_t *end)
{
    static const char *const words[] = {"export", "readonly", "declare -x", "declare -rx", "declare --", "typeset -x"};
    for (size_t i = 0; i < sizeof words / sizeof *words; i++) {
        if (!has_prefix(start, end, words[i]))
            continue;
        uint8_t *after = start + strlen(words[i]), *rest = skip_spaces(after, end);
        if (rest > after && rest < end && *rest != '=' && memchr(rest, '=', (size_t)(end - rest)))
            return rest;
    }
    return start;
}

/* Returns the '=' or tab that follows a key which ends at `at`, or NULL. */
static uint8_t *find_separator(const struct gn_kv_file *f, uint8_t *at)
{
    uint8_t *sign = skip_spaces(at, f->end);
    uint8_t *tab = memchr(at, '\t', (size_t)(sign - at)); /* Spaces can stand between a closing quote and the tab. */
    /* In a table, a value can start with '='. */
    if (tab && f->separator == '\t' && f->mode == GN_KV_FILE_STRICT && !has_prefix(sign, f->end, "= ") &&
        !has_prefix(sign, f->end, "=\t"))
        return tab;
    return has_prefix(sign, f->end, "=") ? sign : tab;
}

/* Parses the key, and moves to its separator. */
static enum gn_err parse_key(struct gn_kv_file *f, struct gn_kv_file_item *out)
{
    uint8_t *start = f->at, *close = is_one_of(*start, "\"'") ? closing_quote(start, f->end, false) : NULL;
    uint8_t *sign = close ? find_separator(f, close + 1) : NULL;
    if (sign) {
        out->key = unquote(f, start, close);
        f->at = sign;
        return GN_OK;
    }
    uint8_t *after = start + span_until(gn_slice_of(start, (size_t)(f->end - start)), "=\t\n");
    sign = find_separator(f, after);
    out->key = trim_end(start, after);
    if (!sign)
        return reject(f, is_one_of(*start, "[{") ? "expected KEY=VALUE, one JSON object per line, or a JSON array of "
                                                   "objects. Sections are not supported"
                         : contains_any(out->key, ",;") ? "expected KEY=VALUE. " CSV_ADVICE
                         : contains_any(out->key, ":")
                             ? "expected KEY=VALUE. YAML is not supported"
                             : "expected KEY=VALUE. A title or a comment must start with '#'");
    f->at = sign;
    if (is_one_of(*start, "\"'") && suspect(f, out, "expected '=' or a tab after a key in quotes. " CSV_ADVICE))
        return GN_E_MALFORMED;
    /* A row of CSV whose value is base64 has its only '=' signs at the end. */
    const bool is_padding = *sign == '=' && has_only(trim_end(sign, line_end(f)), "=");
    if (!f->separator && is_padding && contains_any(out->key, ","))
        return suspect(f, out, LOOKS_LIKE_CSV);
    if (*sign == '=' && *after == '\t' && !f->separator && sign + 1 < f->end && !is_one_of(sign[1], " \t\n"))
        out->warning = "the '=' after the tab is read as the separator. Put the value in quotes if it starts with '='";
    else if (*sign == '=' && f->separator == '\t' && memchr(sign, '\t', (size_t)(line_end(f) - sign)))
        out->warning = "the key ends at the '=', not at the tab. Put the key in quotes if it contains '='";
    return check_plain_key(f, out, *sign == '\t');
}

/* Returns true if the quoted text from `open` to `close` has a backslash before a character of `set`. */
static bool has_escape(const uint8_t *open, const uint8_t *close, const char *set)
{
    for (const uint8_t *at = open; *open == '"' && at < close; at++)
        if (*at == '\\' && is_one_of(*++at, set))
            return true;
    return false;
}

static enum gn_err parse_quoted_value(struct gn_kv_file *f, struct gn_kv_file_item *out, bool is_table)
{
    uint8_t *open = f->at, *end = line_end(f), *close = closing_quote(open, f->end, is_table);
    uint8_t *after = close ? skip_spaces(close + 1, f->end) : NULL;
    if (after && (after == f->end || is_one_of(*after, "\n#"))) {
        const bool is_path =
            has_prefix(open + 1, close, ".\\") || (close - open > 3 && has_prefix(open + 2, close, ":\\"));
        if ((is_table || is_path) && has_escape(open, close, "nrt"))
            out->warning =
                "\\n, \\r and \\t in double quotes are read as escapes. Use single quotes to keep a backslash";
        else if (has_escape(open, close, "\n"))
            out->warning = "the value includes the backslash at the end of a line, and the line break after it";
        out->value = unquote(f, open, close);
        f->at = after;
        return GN_OK;
    }
    /* The value only starts with a quote, as in: "yes" or "no". */
    out->value = gn_slice_of(open, (size_t)(end - open));
    if (!close || close > end)
        return suspect(f, out, "the closing quote is missing");
    return f->mode == GN_KV_FILE_STRICT
               ? reject(f, "unexpected text after the closing quote. Put the entire value in quotes, or use --literal")
               : GN_OK;
}

/* Returns the start of the comment after the unquoted value at `start`, or `end`. A '#' between quotes, as in a JSON
 * document, does not start a comment. */
static uint8_t *find_comment(struct gn_kv_file_item *out, uint8_t *start, uint8_t *end)
{
    for (uint8_t *at = start; at < end; at++) {
        const bool opens = is_one_of(*at, "\"'") && !is_alnum(at[-1]) && at[-1] != '\\';
        uint8_t *close = opens ? closing_quote(at, end, false) : NULL;
        if (close)
            at = close;
        else if (*at == '#' && is_one_of(at[-1], " \t") && (at + 1 == end || is_one_of(at[1], " \t")))
            return at;
        else if (*at == '#' && is_one_of(at[-1], " \t") && at > start)
            out->warning = "the value includes the '#'. A comment after a value needs a space on both sides of '#'";
    }
    return end;
}

/* Decides whether a value that starts with '#' after a space is a comment, as in "PASSWORD= #set later", or a value,
 * as in "colour = #fff". */
static void resolve_leading_hash(const struct gn_kv_file *f, struct gn_kv_file_item *out, const uint8_t *sign)
{
    size_t digits = 1;
    while (digits < out->value.len && is_one_of(out->value.data[digits], "0123456789abcdefABCDEF"))
        digits++;
    if (f->mode == GN_KV_FILE_STRICT && (!is_one_of(sign[-1], " \t") || contains_any(out->value, " \t"))) {
        out->value.len = 0;
        out->warning = "the text from '#' is read as a comment, so the value is empty. Put it in quotes to store it";
    } else if (digits < out->value.len) {
        out->warning = "the value includes the '#'. A comment after a value needs a space on both sides of '#'";
    }
}

/* Parses the value after the separator at f->at. */
static enum gn_err parse_value(struct gn_kv_file *f, struct gn_kv_file_item *out, bool is_shell)
{
    uint8_t *sign = f->at, *end = line_end(f), *start = skip_spaces(sign + 1, end);
    const bool is_table = *sign == '\t';
    f->at = start;
    if (start < end && is_one_of(*start, "\"'"))
        return parse_quoted_value(f, out, is_table);
    const uint8_t *comment = find_comment(out, start, end);
    out->value = trim_end(start, comment);
    if (is_table && comment < end)
        out->warning = "the text from '#' is read as a comment. Put the value in quotes to store all of it";
    if (!is_table && out->value.len && *start == '#' && start > sign + 1)
        resolve_leading_hash(f, out, sign);
    return check_plain_value(f, out, is_table, is_shell);
}

static enum gn_err parse_pair(struct gn_kv_file *f, struct gn_kv_file_item *out)
{
    const uint8_t *start = f->at;
    f->at = skip_shell_word(f->at, line_end(f));
    const bool is_shell = f->at > start;
    if (parse_key(f, out))
        return GN_E_MALFORMED;
    const uint8_t separator = *f->at;
    if (out->key.len == 0)
        return reject(f, "the key is empty");
    const enum gn_err err = parse_value(f, out, is_shell);
    f->separator = separator;
    return err;
}

/* ---- Parsing tables ---- */

static bool is_header_row(struct gn_slice key_title, struct gn_slice value_title)
{
    return is_listed(key_title, "key keys name setting variable parameter property option field") &&
           is_listed(value_title, "value values");
}

static uint8_t *find_any(uint8_t *start, const uint8_t *end, const char *set)
{
    return start + span_until(gn_slice_of(start, (size_t)(end - start)), set);
}

/* Returns the title of the column that starts at `start`, without its spaces and quotes. */
static struct gn_slice title_at(uint8_t *start, const uint8_t *end)
{
    start = skip_spaces(start, end);
    start += has_prefix(start, end, "\"");
    return trim_end(start, find_any(start, end, DELIMITERS "\""));
}

/* Returns the delimiter of the table whose first row is the text from `start` to `end`, or 0 if that row starts no
 * table. Commas and semicolons are common in keys and values, so only a header shows that they are delimiters. */
static uint8_t find_delimiter(uint8_t *start, const uint8_t *end)
{
    /* A key in quotes can contain a tab or '='. */
    uint8_t *close = is_one_of(*start, "\"'") ? closing_quote(start, end, true) : NULL;
    uint8_t *rest = close && close + 1 < end && is_one_of(close[1], "= \t") ? close : start;
    uint8_t *delimiter = find_any(start, end, DELIMITERS), *tab = find_any(rest, end, "\t");
    const uint8_t *sign = find_any(rest, end, "=");
    if (delimiter == end)
        return 0;
    const struct gn_slice first = title_at(start, end), second = title_at(delimiter + 1, end);
    if (is_header_row(first, second) || is_header_row(second, first))
        return *delimiter;
    /* The '=' of a URL or of base64 is inside the second cell, whereas "KEY<tab>= VALUE" is an aligned pair. */
    const bool is_sign_in_value = skip_shell_word(start, end) == start && skip_spaces(tab, end) < sign;
    return tab < end && (sign == end || is_sign_in_value) ? '\t' : 0;
}

/* Returns the quote that closes the cell which starts with the quote at `open`, or NULL. */
static uint8_t *closing_cell_quote(uint8_t *open, const uint8_t *end)
{
    uint8_t *at = find_any(open + 1, end, "\"");
    while (has_prefix(at, end, "\"\""))
        at = find_any(at + 2, end, "\"");
    return at < end ? at : NULL;
}

struct cell {
    uint8_t *start, *end; /* The text, with its quotes and without the spaces around it. */
    bool is_quoted;
};

/* Finds the cell at f->at, and stops at the delimiter or the end of the line that follows the cell. Several tabs count
 * as one, because people align columns with them. */
static enum gn_err find_cell(struct gn_kv_file *f, struct gn_kv_file_item *out, struct cell *cell)
{
    const char ends[] = {(char)f->delimiter, '\n', '\0'};
    uint8_t *start = skip_spaces(f->at, f->end);
    f->at = find_any(start, f->end, ends);
    *cell = (struct cell){.start = start, .end = start + trim_end(start, f->at).len};
    if (!has_prefix(start, f->end, "\""))
        return GN_OK;
    uint8_t *close = closing_cell_quote(start, f->end), *after = close ? find_any(close + 1, f->end, ends) : NULL;
    if (!close || trim_end(close + 1, after).len > 0)
        return suspect(f, out,
                       "the closing quote is missing, or text follows it. Put the entire cell in quotes, and double "
                       "each quote inside it");
    *cell = (struct cell){.start = start, .end = close + 1, .is_quoted = true};
    f->at = after;
    return GN_OK;
}

/* Decodes `cell` in place, and counts its lines. */
static struct gn_slice decode_cell(struct gn_kv_file *f, const struct cell *cell)
{
    uint8_t *to = cell->start;
    if (!cell->is_quoted)
        return gn_slice_of(cell->start, (size_t)(cell->end - cell->start));
    for (const uint8_t *at = cell->start + 1; at < cell->end - 1;) {
        const uint8_t c = *at;
        at += c == '"' ? 2 : 1;
        f->lines += c == '\n';
        *to++ = c;
    }
    return gn_slice_of(cell->start, (size_t)(to - cell->start));
}

/* Parses the row of a table at f->at. Returns GN_E_NOT_FOUND if all of its cells are empty. */
static enum gn_err parse_row(struct gn_kv_file *f, struct gn_kv_file_item *out)
{
    const bool is_first = !f->separator;
    struct cell key, value;
    if (find_cell(f, out, &key))
        return GN_E_MALFORMED;
    const bool has_one_cell = f->at == f->end || *f->at == '\n';
    /* A spreadsheet pads a comment above its table with a delimiter. */
    const bool is_padded = is_first && trim_end(f->at, line_end(f)).len == 0;
    if ((has_one_cell || is_padded) && is_one_of(*key.start, COMMENT_SIGNS)) {
        out->warning = "the line has only one cell, and is skipped as a comment";
        return GN_OK;
    }
    if (has_one_cell)
        return reject(f, "the row has only one cell: expected a key and a value, because the file starts as a table");
    f->at++;
    if (find_cell(f, out, &value))
        return GN_E_MALFORMED;
    const struct gn_slice rest = trim_end(f->at, line_end(f));
    if (!has_only(rest, DELIMITERS " \"")) {
        const char *problem = "the row has more than two columns: expected a key and a value";
        if (f->delimiter == '\t' ? suspect(f, out, problem) : reject(f, problem))
            return GN_E_MALFORMED;
        value = (struct cell){.start = value.start, .end = f->at + rest.len};
    }
    f->separator = f->delimiter;
    out->key = decode_cell(f, &key);
    out->value = decode_cell(f, &value);
    if (out->key.len == 0)
        return out->value.len ? reject(f, "the key is empty: expected the keys in the first column") : GN_E_NOT_FOUND;
    if (is_first && out->value.len == 0 && !value.is_quoted)
        return suspect(f, out, "the first row has no value, and looks like a title. Start with the header key, value");
    return check_plain_key(f, out, true);
}

/* ---- Lines ---- */

/* Skips the header of a table, and checks the encoding of the value. */
static enum gn_err check_pair(struct gn_kv_file *f, struct gn_kv_file_item *out)
{
    const bool is_row = f->separator != '=';
    struct gn_slice title = out->key;
    while (title.len > 0 && is_one_of(title.data[0], COMMENT_SIGNS " "))
        title = gn_slice_of(title.data + 1, title.len - 1U);
    if (is_row && is_header_row(out->value, title))
        return suspect(f, out, "the header has the value before the key: expected the keys in the first column");
    if (is_row && is_header_row(title, out->value)) {
        const bool is_skipped = f->mode == GN_KV_FILE_STRICT || f->separator != '\t' || title.len < out->key.len;
        out->key.len = is_skipped ? 0 : out->key.len;
        out->warning = is_skipped ? "skipping the header of the table"
                                  : "the row looks like the header of a table, but is stored as a key";
    }
    for (size_t i = 0, len = 0; i < out->value.len; i += len) {
        len = out->value.data[i] < 0x80U ? 1U : gn_utf8_char_len(out->value.data + i, out->value.len - i);
        if (len == 0)
            return suspect(f, out,
                           "the value is not UTF-8. Save the file as UTF-8, or use --literal to keep the bytes");
    }
    return GN_OK;
}

static bool is_json_object(uint8_t *start, const uint8_t *end)
{
    return *start == '{' && has_prefix(skip_spaces(start + 1, end), end, "\"");
}

/* Concatenated files can have a byte order mark at the start of each original file. */
static void skip_byte_order_mark(struct gn_kv_file *f)
{
    if (has_prefix(f->at, f->end, BYTE_ORDER_MARK))
        f->at += strlen(BYTE_ORDER_MARK);
}

static bool starts_document(const struct gn_kv_file *f)
{
    const uint8_t *start = skip_spaces(f->at, f->end);
    return start < f->end && is_one_of(*start, "[{") && gn_kv_json_is_document(f);
}

/* Decides whether the file is a table. A line such as "#101<tab>Sales" can be a comment or a row, so the first line
 * without a comment sign decides. If there is no such line, the last line decides. */
static void decide_form(struct gn_kv_file *f)
{
    f->first_row = f->end;
    for (struct gn_kv_file ahead = *f; ahead.at < ahead.end; next_line(&ahead)) {
        skip_byte_order_mark(&ahead);
        uint8_t *end = line_end(&ahead), *start = skip_spaces(ahead.at, end);
        if (has_only(trim_end(start, end), DELIMITERS))
            continue;
        f->delimiter = is_json_object(start, end) || starts_document(&ahead) ? 0 : find_delimiter(start, end);
        if (!is_one_of(*start, COMMENT_SIGNS)) {
            f->first_row = start;
            return;
        }
    }
}

/* Splits the line at f->at at its first '=' or tab. The key is empty if the line is not such a pair. */
static struct gn_kv_file_item split_literally(const struct gn_kv_file *f)
{
    const size_t len = (size_t)(line_end(f) - f->at), key_len = span_until(gn_slice_of(f->at, len), "=\t");
    struct gn_kv_file_item item = {.line = f->lines + 1U};
    if (key_len < len && *f->at != '#') {
        item.key = gn_slice_of(f->at, key_len);
        item.value = gn_slice_of(f->at + key_len + 1, len - key_len - 1U);
    }
    return item;
}

static bool is_same_text(struct gn_slice a, struct gn_slice b)
{
    return a.data == b.data && a.len == b.len;
}

/* Parses the item that starts on the line at f->at, and stops on the item's last line. Returns GN_E_NOT_FOUND for an
 * empty line or a comment. */
static enum gn_err parse_line(struct gn_kv_file *f, struct gn_kv_file_item *out)
{
    const struct gn_kv_file_item literal = split_literally(f);
    const bool must_warn = f->mode == GN_KV_FILE_LENIENT && literal.key.len > 0;
    uint8_t *end = line_end(f);
    *out = (struct gn_kv_file_item){.line = literal.line};
    const bool starts_with_hash = has_prefix(f->at, end, "#");
    if (!starts_with_hash && memchr(f->at, '\0', (size_t)(end - f->at)))
        return reject(f, "the line contains a NUL byte: expected text");
    if (f->mode == GN_KV_FILE_LITERAL) {
        *out = literal;
        return f->at == end || starts_with_hash ? GN_E_NOT_FOUND
               : literal.key.len                ? GN_OK
                                                : reject(f, "expected KEY=VALUE");
    }
    f->at = skip_spaces(f->at, end);
    const bool precedes_first_row = f->at < f->first_row;
    if (f->at == end || (precedes_first_row && has_only(trim_end(f->at, end), DELIMITERS)))
        return GN_E_NOT_FOUND;
    /* CSV starts with its header, so the lines before that header are comments. */
    if (f->delimiter == '\t' || (f->delimiter && !precedes_first_row)) {
        const enum gn_err err = parse_row(f, out);
        return err || out->key.len == 0 ? err : check_pair(f, out);
    }
    if (is_one_of(*f->at, COMMENT_SIGNS)) {
        out->warning = "the line is skipped as a comment. Use --literal to store it";
        return must_warn ? GN_OK : GN_E_NOT_FOUND;
    }
    /* `export -p` also lists the variables that are not set. */
    if (has_prefix(f->at, end, "declare -x ") && !memchr(f->at, '=', (size_t)(end - f->at)))
        return GN_E_NOT_FOUND;
    if (is_json_object(f->at, end))
        return gn_kv_json_entry(f, out, (size_t)(end - f->at));
    if (parse_pair(f, out) || check_pair(f, out))
        return GN_E_MALFORMED;
    if (must_warn && !out->warning && !(is_same_text(out->key, literal.key) && is_same_text(out->value, literal.value)))
        out->warning = "quotes, a comment, 'export' or surrounding spaces are removed. Use --literal to keep them";
    return GN_OK;
}

enum gn_err gn_kv_file_next(struct gn_kv_file *f, struct gn_kv_file_item *out)
{
    const bool is_literal = f->mode == GN_KV_FILE_LITERAL;
    enum gn_err err = GN_E_NOT_FOUND;
    while (err == GN_E_NOT_FOUND && (f->at < f->end || f->document)) {
        if (!is_literal && !f->first_row)
            decide_form(f);
        if (!is_literal && !f->document)
            skip_byte_order_mark(f);
        if (f->document || (!is_literal && !f->delimiter && starts_document(f))) {
            f->at = f->document ? f->at : skip_spaces(f->at, f->end);
            err = gn_kv_json_next(f, out);
        } else {
            err = parse_line(f, out);
            next_line(f);
        }
    }
    if (err || (out->key.len == 0 && out->warning && !out->entry))
        return err;
    if (out->key.len == 0)
        return reject(f, "the key is empty");
    return out->is_sealed || gn_utf8_is_text(out->key.data, out->key.len)
               ? GN_OK
               : reject(f, "invalid key: expected UTF-8 without NUL. Save the file as UTF-8");
}

const char *gn_kv_file_ambiguity(const struct gn_kv_file *f)
{
    if (f->values != GN_KV_VALUES_BY_FORM)
        return NULL;
    if (f->without_flags.has_encoded && !f->without_flags.has_plain)
        return "the values look like base64, as in a file for Consul, but the entries have no "
               "\"flags\". " GN_KV_FILE_CHOOSE;
    if (f->with_flags.has_plain && !f->with_flags.has_encoded)
        return "the entries have Consul's \"flags\", but their values do not look like base64. " GN_KV_FILE_CHOOSE;
    return NULL;
}

/* ---- Printing ---- */

bool gn_kv_file_is_text(struct gn_slice bytes)
{
    for (size_t i = 0; i < bytes.len; i++) {
        const uint8_t c = bytes.data[i];
        const bool is_c1 = i > 0 && bytes.data[i - 1U] == 0xc2U && c < 0xa0U;
        if ((c < 0x20U && !is_one_of(c, "\n\r\t")) || c == 0x7fU || is_c1)
            return false;
    }
    return gn_utf8_is_text(bytes.data, bytes.len);
}

json_t *gn_kv_file_json(struct gn_slice key, struct gn_slice value)
{
    if (gn_kv_file_is_text(value))
        return json_pack("{s:s%,s:s%}", "key", key.data, key.len, "value", value.len ? (const char *)value.data : "",
                         value.len);
    char *text = malloc(GN_BASE64_SIZE(value.len));
    if (!text)
        return NULL;
    gn_base64_encode(text, value);
    json_t *object = json_pack("{s:s%,s:s}", "key", key.data, key.len, "value_base64", text);
    free(text);
    return object;
}

static void print_word(FILE *out, struct gn_slice word, bool quoted)
{
    if (quoted)
        (void)fputc('"', out);
    for (size_t i = 0; i < word.len; i++) {
        if (is_one_of(word.data[i], ESCAPED))
            (void)fprintf(out, "\\%c", ESCAPES[strcspn(ESCAPED, (const char[]){(char)word.data[i], '\0'})]);
        else
            (void)fputc(word.data[i], out);
    }
    if (quoted)
        (void)fputc('"', out);
}

void gn_kv_file_print_pair(FILE *out, struct gn_slice key, struct gn_slice value)
{
    print_word(out, key, !is_plain(key, UNQUOTED) || contains_any(key, ",") || ends_with_operator(key));
    (void)fputc('=', out);
    print_word(out, value, !is_plain(value, UNQUOTED));
    (void)fputc('\n', out);
}

/* ---- Batches ---- */

/* Adds the item's warning to `warnings`, and its operation to the object `by_key`. */
static enum gn_err collect_item(struct gn_kv_file *f, json_t *by_key, json_t *warnings,
                                const struct gn_kv_file_item *item, gn_wall_s now)
{
    const char *key = (const char *)item->key.data, *warning = item->warning;
    const bool has_expired = item->expires && item->expires <= now;
    const uint64_t ttl_s = item->expires ? item->expires - now : item->ttl_s;
    if (has_expired)
        warning = "the key has expired, and is skipped";
    else if (item->is_leased)
        warning = "the key has a lease or a session, and is skipped. 'ghostnet kv import --ttl' would store it";
    else if (item->is_saved && !f->has_saved)
        warning = "the file comes from a backup or from leaving a space, and replaces newer values. 'ghostnet kv "
                  "import' would keep those values";
    else if (!warning && json_object_getn(by_key, key, item->key.len))
        warning = "the key is repeated, and its last value is stored";
    f->has_saved |= item->is_saved && !has_expired;
    if (warning && json_array_append_new(warnings, json_sprintf("line %u: %s", item->line, warning)))
        return GN_E_NO_MEMORY;
    if (json_array_size(warnings) > GN_API_KV_BATCH_MAX)
        return reject(f, "the text causes more than 4,096 warnings. Use 'ghostnet kv import'");
    if (has_expired || item->is_leased || item->key.len == 0)
        return GN_OK;
    json_t *operation = gn_kv_file_json(item->key, item->value);
    if (json_object_setn_new(by_key, key, item->key.len, operation) ||
        (ttl_s && json_object_set_new(operation, "ttl", json_integer((json_int_t)ttl_s))))
        return GN_E_NO_MEMORY;
    return json_object_size(by_key) > GN_API_KV_BATCH_MAX
               ? reject(f, "a batch can have at most 4,096 keys. Use 'ghostnet kv import' for larger files")
               : GN_OK;
}

json_t *gn_kv_file_batch(char *why, struct gn_slice text, gn_wall_s now)
{
    json_t *by_key = json_object(), *batch = json_pack("{s[]s[]}", "operations", "warnings");
    struct gn_kv_file_item item = {.line = 1};
    uint8_t *copy = malloc(text.len + 1U);
    struct gn_kv_file f = {.at = copy, .end = copy ? copy + text.len : NULL};
    enum gn_err err = copy && by_key && batch ? GN_OK : GN_E_NO_MEMORY;
    if (!err && text.len > 0)
        memcpy(copy, text.data, text.len);
    while (!err && (err = gn_kv_file_next(&f, &item)) == GN_OK)
        err = collect_item(&f, by_key, json_object_get(batch, "warnings"), &item, now);
    if (err == GN_E_NOT_FOUND && gn_kv_file_ambiguity(&f))
        err = reject(&f, gn_kv_file_ambiguity(&f));
    for (void *at = json_object_iter(by_key); at && err == GN_E_NOT_FOUND; at = json_object_iter_next(by_key, at))
        if (json_array_append(json_object_get(batch, "operations"), json_object_iter_value(at)))
            err = GN_E_NO_MEMORY;
    json_decref(by_key);
    free(copy);
    if (err == GN_E_NOT_FOUND)
        return batch;
    (void)snprintf(why, GN_API_DETAIL_MAX, "line %u: %s", item.line,
                   err == GN_E_MALFORMED ? f.problem : gn_err_text(err));
    json_decref(batch);
    return NULL;
}
