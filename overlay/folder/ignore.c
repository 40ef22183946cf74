/* overlay/folder/ignore.c - interprets gitignore rules directly from their text. */
#include "overlay/folder/ignore.h"

#include <string.h>

#include "base/check.h"

static struct gn_slice skip(struct gn_slice s, size_t n)
{
    return gn_slice_of(s.data + n, s.len - n);
}

/* Removes the bytes before the first `separator` from `*s`, together with the separator, and returns them. */
static struct gn_slice split(struct gn_slice *s, uint8_t separator)
{
    const uint8_t *end = memchr(s->data, separator, s->len);
    const struct gn_slice head = gn_slice_of(s->data, end ? (size_t)(end - s->data) : s->len);
    *s = skip(*s, head.len + (end ? 1U : 0U));
    return head;
}

/* If `s` starts with a class such as "[:digit:]", sets `*hit` when `c` belongs to the class, and returns the length of
 * the class's name. Otherwise returns 0. */
static size_t match_named_class(struct gn_slice s, uint8_t c, bool *hit)
{
    static const struct {
        const char *name, *ranges;
    } classes[] = {
        {"[:alnum:]", "09AZaz"},   {"[:alpha:]", "AZaz"},   {"[:blank:]", "  \t\t"}, {"[:cntrl:]", "\1\37\177\177"},
        {"[:digit:]", "09"},       {"[:graph:]", "!~"},     {"[:lower:]", "az"},     {"[:print:]", " ~"},
        {"[:punct:]", "!/:@[`{~"}, {"[:space:]", "  \t\r"}, {"[:upper:]", "AZ"},     {"[:xdigit:]", "09AFaf"},
    };
    for (size_t i = 0; s.data[0] == '[' && i < GN_ARRAY_LEN(classes); i++) {
        const size_t len = strlen(classes[i].name);
        if (s.len < len || memcmp(s.data, classes[i].name, len) != 0)
            continue;
        for (const char *r = classes[i].ranges; *r; r += 2)
            *hit = *hit || (c >= (uint8_t)r[0] && c <= (uint8_t)r[1]);
        return len;
    }
    return 0;
}

/* Consumes one byte of `p`, which may be escaped by a backslash. */
static uint8_t literal(struct gn_slice p, size_t *at)
{
    if (p.data[*at] == '\\' && *at + 1U < p.len)
        (*at)++;
    return p.data[(*at)++];
}

/* Matches `c` against the bracket expression at the start of `p`. Returns its length, or 0 for no match. */
static size_t match_bracket(struct gn_slice p, uint8_t c)
{
    const bool negated = p.len > 1U && (p.data[1] == '!' || p.data[1] == '^');
    const size_t first = negated ? 2U : 1U;
    bool hit = false;
    for (size_t at = first; at < p.len;) {
        if (p.data[at] == ']' && at > first)
            return hit != negated ? at + 1U : 0;
        const size_t named = match_named_class(skip(p, at), c, &hit);
        at += named;
        if (named > 0)
            continue;
        const uint8_t low = literal(p, &at);
        uint8_t high = low;
        if (at + 1U < p.len && p.data[at] == '-' && p.data[at + 1U] != ']') {
            at++;
            high = literal(p, &at);
        }
        hit = hit || c == low || (c >= low && c <= high);
    }
    return 0;
}

/* Matches `c` against the first element of `p`, which is not '*'. Returns the element's length, or 0 for no match. */
static size_t match_byte(struct gn_slice p, uint8_t c)
{
    if (p.data[0] == '[')
        return match_bracket(p, c);
    if (p.data[0] == '\\')
        return p.len > 1U && p.data[1] == c ? 2U : 0;
    return p.data[0] == '?' || p.data[0] == c ? 1U : 0;
}

/* After a mismatch, only the latest '*' needs to consume another byte, so the time is at most quadratic. */
static bool match_name(struct gn_slice p, struct gn_slice name)
{
    size_t at = 0, after_star = 0, star_end = 0;
    for (size_t i = 0; i < name.len;) {
        if (at < p.len && p.data[at] == '*') {
            after_star = ++at;
            star_end = i;
            continue;
        }
        const size_t used = at < p.len ? match_byte(skip(p, at), name.data[i]) : 0;
        if (used == 0 && after_star == 0)
            return false;
        at = used > 0 ? at + used : after_star;
        i = used > 0 ? i + 1U : ++star_end;
    }
    while (at < p.len && p.data[at] == '*')
        at++;
    return at == p.len;
}

/* Works like match_name, with components in place of bytes and "**" in place of '*'. */
static bool match_components(struct gn_slice p, struct gn_slice path)
{
    struct gn_slice after_star = {0}, star_end = {0};
    while (path.len > 0) {
        const struct gn_slice part = split(&p, '/');
        if (gn_slice_eq(part, gn_slice_str("**"))) {
            if (p.len == 0)
                return true;
            after_star = p;
            star_end = path;
        } else if (!match_name(part, split(&path, '/'))) {
            if (!after_star.data)
                return false;
            (void)split(&star_end, '/');
            p = after_star;
            path = star_end;
        }
    }
    return p.len == 0;
}

static struct gn_slice trim_line(struct gn_slice line)
{
    if (line.len > 0 && line.data[line.len - 1U] == '\r')
        line.len--;
    size_t keep = 0;
    for (size_t at = 0; at < line.len;) {
        const bool space = line.data[at] == ' ';
        (void)literal(line, &at);
        keep = space ? keep : at;
    }
    return gn_slice_of(line.data, keep);
}

static bool match_pattern(struct gn_slice p, struct gn_slice path, struct gn_slice name, bool is_dir)
{
    if (p.len > 0 && p.data[p.len - 1U] == '/') {
        if (!is_dir)
            return false;
        p.len--;
    }
    if (!memchr(p.data, '/', p.len))
        return match_name(p, name);
    return match_components(p.data[0] == '/' ? skip(p, 1) : p, path);
}

bool gn_folder_ignore_match_entry(struct gn_slice rules, struct gn_slice path, bool is_dir)
{
    if (rules.len == 0 || path.len == 0)
        return false;
    size_t start = path.len;
    while (start > 0 && path.data[start - 1U] != '/')
        start--;
    if (rules.len >= 3U && memcmp(rules.data, "\xef\xbb\xbf", 3) == 0) /* A byte order mark. */
        rules = skip(rules, 3);
    bool ignored = false;
    while (rules.len > 0) {
        const struct gn_slice line = trim_line(split(&rules, '\n'));
        if (line.len == 0 || line.data[0] == '#')
            continue;
        const bool negated = line.data[0] == '!';
        if (negated == ignored && match_pattern(skip(line, negated ? 1U : 0U), path, skip(path, start), is_dir))
            ignored = !negated;
    }
    return ignored;
}

bool gn_folder_ignore_match(struct gn_slice rules, struct gn_slice path, bool is_dir)
{
    for (size_t i = 0; i < path.len; i++) {
        if (path.data[i] == '/' && gn_folder_ignore_match_entry(rules, gn_slice_of(path.data, i), true))
            return true;
    }
    return gn_folder_ignore_match_entry(rules, path, is_dir);
}
