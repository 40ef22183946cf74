/* sim/text/csv.c - a CSV reader that scans the whole text first, because a single line may not reveal the format. */
#include "sim/text/csv.h"

#include <string.h>

#include "base/plain.h"

#define LATIN1_SPACE 0xa0U

#define NUMBER_MAX 64U /* Maximum length of a number in characters. */

/* ---- Lines and cells ---- */

/* Returns true if the character at the offset `at` separates two cells. */
static bool is_separator(char separator, struct gn_slice line, size_t at)
{
    if (separator == ' ') {
        return gn_plain_char_at(line, at).kind == GN_PLAIN_SPACE;
    }
    return line.data[at] == (uint8_t)separator;
}

static struct gn_slice cut_comment(char separator, struct gn_slice line)
{
    bool quoted = false, is_apart = true;

    for (size_t at = 0; at < line.len;) {
        const struct gn_plain_char c = gn_plain_char_at(line, at);
        const uint8_t byte = line.data[at];
        /* French typography puts a no-break space before a semicolon, so only an ASCII space makes it a comment. */
        const bool is_after_ascii = at == 0 || line.data[at - 1U] < 0x80U;
        const bool is_mark = byte == '#' || (byte == ';' && separator != ';' && is_after_ascii);
        if (is_mark && is_apart && !quoted) {
            return gn_slice_of(line.data, at);
        }
        quoted = quoted != (byte == '"');
        if (c.kind != GN_PLAIN_INVISIBLE) {
            is_apart = c.kind == GN_PLAIN_SPACE && !(byte == '\t' && separator == '\t');
        }
        at += c.len;
    }
    return line;
}

/* Removes the trailing empty cells that spreadsheets add to a line. */
static struct gn_slice cut_empty_cells(char separator, struct gn_slice line)
{
    bool has_content = false, quoted = false;
    size_t len = 0;

    for (size_t at = 0; at < line.len;) {
        const struct gn_plain_char c = gn_plain_char_at(line, at);
        if (line.data[at] == '"') {
            quoted = !quoted;
        } else if (is_separator(separator, line, at)) {
            has_content = has_content && quoted;
        } else if (c.kind == GN_PLAIN_VISIBLE) {
            has_content = true;
        }
        at += c.len;
        len = has_content ? at : len;
    }
    return gn_slice_of(line.data, len);
}

static bool next_line(struct gn_slice *rest, char separator, struct gn_slice *line)
{
    if (rest->len == 0) {
        return false;
    }
    const uint8_t *end = memchr(rest->data, '\n', rest->len);
    size_t len = end ? (size_t)(end - rest->data) : rest->len;
    *line = cut_empty_cells(separator, cut_comment(separator, gn_slice_of(rest->data, len)));
    *rest = end ? gn_slice_of(end + 1, rest->len - len - 1U) : gn_slice_of(NULL, 0);
    return true;
}

static bool next_cell(char separator, struct gn_slice *cell, struct gn_slice *line)
{
    size_t len = 0;
    bool quoted = false;

    while (separator == ' ' && line->len > 0 && gn_plain_char_at(*line, 0).kind != GN_PLAIN_VISIBLE) {
        const size_t skipped = gn_plain_char_at(*line, 0).len;
        *line = gn_slice_of(line->data + skipped, line->len - skipped);
    }
    if (line->len == 0) {
        return false;
    }
    while (len < line->len && (quoted || !is_separator(separator, *line, len))) {
        quoted = quoted != (line->data[len] == '"');
        len += gn_plain_char_at(*line, len).len;
    }
    *cell = gn_text_unquote(gn_plain_trim(gn_slice_of(line->data, len)));
    len += len < line->len ? gn_plain_char_at(*line, len).len : 0;
    *line = gn_slice_of(line->data + len, line->len - len);
    return true;
}

bool gn_csv_line(struct gn_csv *t, struct gn_slice *line)
{
    while (next_line(&t->rest, t->separator, line)) {
        t->line++;
        if (line->len > 0) {
            return true;
        }
    }
    return false;
}

bool gn_csv_cell(const struct gn_csv *t, struct gn_slice *cell, struct gn_slice *line)
{
    return next_cell(t->separator, cell, line);
}

/* ---- Numbers ---- */

/* Removes an exponent such as "e+05" from the end of a cell, and returns its value, or 0 if the cell has no exponent.
 * The sign is required, because "3e8" may be a name. */
static int strip_exponent(struct gn_slice *cell)
{
    for (size_t digits = 1; digits <= 3U && digits + 2U < cell->len; digits++) {
        const uint8_t *at = cell->data + cell->len - digits - 2U;
        uint64_t value = 0;
        if ((at[0] == 'e' || at[0] == 'E') && (at[1] == '+' || at[1] == '-') &&
            gn_text_decimal(&value, gn_slice_of(at + 2, digits), 0) == GN_OK) {
            cell->len -= digits + 2U;
            return at[1] == '-' ? -(int)value : (int)value;
        }
    }
    return 0;
}

/* The notation of a number. counts[0] is the number of periods, and counts[1] the number of commas. */
struct number_form {
    bool is_number;
    unsigned counts[2];
    char last;   /* The last period or comma in the number, or 0 if it has neither. */
    bool groups; /* True if the digits are grouped so that the periods or commas could be thousands separators. */
};

static struct number_form classify_number(struct gn_slice cell)
{
    struct number_form f = {0};
    size_t after = 0, full_len = cell.len;

    (void)strip_exponent(&cell);
    /* True while the digits before the last period or comma form valid groups of thousands. */
    bool thousands = cell.len > 0 && cell.len == full_len && cell.data[0] != '0';

    for (size_t i = 0; i < cell.len; i++) {
        uint8_t c = cell.data[i];
        if (c >= '0' && c <= '9') {
            after++;
            continue;
        }
        if ((c != '.' && c != ',') || after == 0) {
            return (struct number_form){0};
        }
        thousands = thousands && (f.last ? after == 3 : after <= 3);
        f.counts[c == ',']++;
        f.last = (char)c;
        after = 0;
    }
    const unsigned marks = f.counts[0] + f.counts[1], same = f.counts[f.last == ','];
    f.groups = thousands && f.last && after == 3;
    /* Text with any other pattern of periods and commas is not a number. It may be an IP address, a version, or
     * several cells with a different separator. */
    f.is_number = after > 0 && (marks <= 1 || (marks == 2 && same == 2 && f.groups) || (same == 1 && thousands));
    return f;
}

/* Evidence about which decimal mark a table uses. Index 0 is the period, and index 1 the comma. */
struct marks {
    /* For the period and the comma: true if some number proves that the character is the decimal mark. */
    bool decimal[2];
    /* For the period and the comma: the first line on which the character could be either a decimal mark or a
     * thousands separator, or 0. */
    unsigned unclear[2];
    /* True if a number such as 1.234,5 or 1.234.567 proves that periods are thousands separators. */
    bool has_grouping_period;
    /* The first line on which the numbers so far have proved both decimal marks, or 0. */
    unsigned mixed;
};

static void note_marks(struct marks *m, struct gn_slice cell, unsigned line)
{
    struct number_form f = classify_number(cell);
    unsigned comma = f.last == ',';

    if (!f.is_number || !f.last) {
        return;
    }
    m->has_grouping_period |= f.counts[0] > (comma ? 0U : 1U);
    if (f.counts[0] > 0 && f.counts[1] > 0) {
        m->decimal[comma] = true;
    } else if (f.counts[comma] > 1) { /* A repeated mark, as in 1.234.567, must be a thousands separator. */
        m->decimal[!comma] = true;
    } else if (!f.groups) {
        m->decimal[comma] = true;
    } else if (m->unclear[comma] == 0) {
        m->unclear[comma] = line;
    }
    if (m->mixed == 0 && m->decimal[0] && m->decimal[1]) {
        m->mixed = line;
    }
}

/* Returns true if `cell` starts or ends with the no-break space of Latin-1, which would turn one name into two. After a
 * byte outside ASCII, the same byte can be part of a character. */
static bool has_latin1_padding(struct gn_slice cell)
{
    if (cell.len == 0) {
        return false;
    }
    return cell.data[0] == LATIN1_SPACE ||
           (cell.len > 1U && cell.data[cell.len - 1U] == LATIN1_SPACE && cell.data[cell.len - 2U] < 0x80U);
}

/* Checks the text of all cells, and determines the decimal mark. */
static enum gn_err find_decimal(struct gn_csv *t, struct gn_text_error *e)
{
    struct gn_csv lines = *t;
    struct gn_slice line, cell;
    struct marks m = {0};

    while (gn_csv_line(&lines, &line)) {
        while (gn_csv_cell(t, &cell, &line)) {
            if (has_latin1_padding(cell)) {
                return gn_text_fail(e, GN_E_INVALID, lines.line,
                                    "a cell starts or ends with a no-break space in Latin-1. Save the file as UTF-8");
            }
            note_marks(&m, cell, lines.line);
        }
    }
    if (m.mixed > 0) {
        return gn_text_fail(e, GN_E_INVALID, m.mixed, "the file mixes decimal points and decimal commas");
    }
    if (m.decimal[1] && m.unclear[0] > 0 && !m.has_grouping_period) {
        return gn_text_fail(e, GN_E_INVALID, m.unclear[0],
                            "ambiguous number: the file has decimal commas, so a period could be a thousands separator "
                            "or a decimal point. Write the numbers without thousands separators");
    }
    t->decimal = m.decimal[1] ? ',' : '.';
    /* If cells are separated by commas or spaces, a period is taken to be the decimal mark. */
    const unsigned unclear = m.unclear[1] > 0                             ? m.unclear[1]
                             : t->separator == ',' || t->separator == ' ' ? 0
                                                                          : m.unclear[0];
    if (unclear > 0 && !m.decimal[0] && !m.decimal[1]) {
        return gn_text_fail(e, GN_E_INVALID, unclear,
                            "ambiguous number: 1,234 or 1.234 could have a decimal mark or a thousands separator. "
                            "Write 1234 or 1.2 instead");
    }
    return GN_OK;
}

/* Multiplies a string of decimal digits by 10^power, and rounds the result to the nearest integer. */
static enum gn_err scale_digits(uint64_t *out, struct gn_slice digits, int power)
{
    const int whole = (int)digits.len + power;

    *out = 0;
    for (int i = 0; i < whole; i++) {
        if (*out >= UINT64_MAX / 10U) {
            return GN_E_LIMIT;
        }
        *out = *out * 10U + (i < (int)digits.len ? (unsigned)(digits.data[i] - '0') : 0U);
    }
    *out += power < 0 && whole >= 0 && digits.data[whole] >= '5';
    return GN_OK;
}

enum gn_err gn_csv_decimal(const struct gn_csv *t, uint64_t *out, struct gn_slice cell, unsigned places)
{
    uint8_t plain[NUMBER_MAX];
    size_t len = 0, group = 0;
    int power = (int)places + strip_exponent(&cell);
    bool point = false, parted = false, good = cell.len > 0 && cell.len <= sizeof plain;

    for (size_t i = 0; good && i < cell.len; i++) {
        uint8_t c = cell.data[i];
        if (c != '.' && c != ',') {
            good = c >= '0' && c <= '9';
            power -= point;
            group++;
            plain[len++] = c;
            continue;
        }
        good = !point && group > 0 && (parted ? group == 3 : c == (uint8_t)t->decimal || group <= 3);
        point = c == (uint8_t)t->decimal;
        parted = parted || !point;
        group = 0;
    }
    good = good && group > 0 && (point || !parted || group == 3);
    return good ? scale_digits(out, gn_slice_of(plain, len), power) : GN_E_INVALID;
}

/* ---- Format detection ---- */

/* Returns true if splitting the line at `separator` gives at least one number after the first cell. With `strict`,
 * all non-empty cells after the first must be numbers. */
static bool separates_numbers(char separator, struct gn_slice line, bool strict)
{
    struct gn_slice cell;
    unsigned numbers = 0, others = 0;

    for (bool first = true; next_cell(separator, &cell, &line); first = false) {
        numbers += !first && classify_number(cell).is_number;
        others += !first && cell.len > 0 && !classify_number(cell).is_number;
    }
    return numbers > 0 && (!strict || others == 0);
}

/* Returns true if splitting the line at `separator` gives a number and two further cells, as in "10,alice,crash". */
static bool separates_event(char separator, struct gn_slice line)
{
    struct gn_slice cell;

    return next_cell(separator, &cell, &line) && classify_number(cell).is_number &&
           next_cell(separator, &cell, &line) && next_cell(separator, &cell, &line);
}

/* Returns true if a cell between tabs is a comment, or has spaces that separate further cells, as in "0 3600". */
static bool is_more_than_a_cell(struct gn_slice cell)
{
    struct gn_slice word;
    bool is_after_number = false;

    if (cell.len > 0 && (cell.data[0] == '#' || cell.data[0] == ';')) {
        return true;
    }
    while (gn_text_word(&word, &cell)) {
        if (is_after_number) {
            return true;
        }
        is_after_number = classify_number(word).is_number;
    }
    return false;
}

/* Returns true if each tab ends one cell, as in the text of a spreadsheet, whose cells can be empty or have spaces.
 * All rows then have the same number of tabs. Tabs that only align a typed table leave empty cells in the first row, or
 * differ between the rows. */
static bool is_tab_separated(struct gn_slice text)
{
    size_t columns = 0;

    for (const uint8_t *end; text.len > 0; text = gn_slice_of(end, text.len - (size_t)(end - text.data))) {
        const uint8_t *newline = memchr(text.data, '\n', text.len);
        end = newline ? newline + 1 : text.data + text.len;
        struct gn_slice row = gn_slice_of(text.data, (size_t)(end - text.data)), cell;
        if (gn_plain_trim(cut_comment(' ', row)).len == 0) {
            continue;
        }
        bool is_after_empty = false;
        size_t len = 0;
        for (; gn_text_piece(&cell, &row, '\t'); len++) {
            if (is_more_than_a_cell(gn_text_unquote(cell)) || (columns == 0 && is_after_empty && cell.len > 0)) {
                return false;
            }
            is_after_empty = cell.len == 0;
        }
        if (len < 3U || (columns > 0 && len != columns)) {
            return false;
        }
        columns = len;
    }
    return columns > 0;
}

/* Returns the separator of the first line that can be split into numbers. Spaces are tried before commas, because a
 * comma may be part of a number. */
static char find_separator(struct gn_slice text, char standard, bool strict)
{
    const char *const others = standard == ' ' ? ";," : "\t; ,";
    struct gn_slice line;

    while (next_line(&text, standard, &line)) { /* Text after " ;" is still treated as a comment here. */
        for (const char *s = others; *s; s++) {
            if (separates_numbers(*s, line, strict) || (standard == ' ' && separates_event(*s, line))) {
                return *s;
            }
        }
    }
    return strict ? 0 : standard;
}

/* Consumes a first line such as "sep=;", which some spreadsheets use to declare the separator. Returns true if there
 * was one. */
static bool parse_separator_hint(struct gn_csv *t)
{
    const struct gn_slice s = t->rest;

    if (s.len < 5 || memcmp(s.data, "sep=", 4) != 0 || !strchr(";,\t", s.data[4]) || (s.len > 5 && s.data[5] != '\n')) {
        return false;
    }
    t->separator = (char)s.data[4];
    t->rest = s.len > 6 ? gn_slice_of(s.data + 6, s.len - 6U) : gn_slice_of(NULL, 0);
    t->line = 1;
    return true;
}

enum gn_err gn_csv_begin(struct gn_csv *t, struct gn_text_error *e, struct gn_slice text, char separator)
{
    *t = (struct gn_csv){.rest = text};
    if (!parse_separator_hint(t)) {
        t->separator = separator == ' ' && is_tab_separated(text) ? '\t' : find_separator(text, separator, true);
        t->separator = t->separator ? t->separator : find_separator(text, separator, false);
    }
    return find_decimal(t, e);
}
