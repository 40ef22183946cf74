/* overlay/folder/scan/ignore.c - parses and matches gitignore rules. */
#include "overlay/folder/scan/ignore.h"

#include <string.h>

#include "base/check.h"
#include "base/utf8.h"

#define BYTE_ORDER_MARK "\xef\xbb\xbf"
#define INCLUDE "#include "

struct pattern {
    struct gn_slice line; /* The line without a leading '!'. */
    struct gn_slice glob; /* The line without its leading and trailing slash. */
    uint64_t letters;     /* The set of bytes that the name of every matching path contains. See letter_of. */
    const char *fault;
    unsigned number;
    bool negated, only_dirs, anchored;
};

static struct gn_slice skip(struct gn_slice s, size_t n)
{
    return gn_slice_of(s.data + n, s.len - n);
}

static bool starts_with(struct gn_slice s, const char *prefix)
{
    return s.len >= strlen(prefix) && memcmp(s.data, prefix, strlen(prefix)) == 0;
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

/* Returns the length of the bracket expression at the start of `p`, or 0 if its ']' is missing. Sets `*matches` to true
 * if the expression matches `c`. */
static size_t read_bracket(struct gn_slice p, uint8_t c, bool *matches)
{
    const bool negated = p.len > 1U && (p.data[1] == '!' || p.data[1] == '^');
    const size_t first = negated ? 2U : 1U;
    bool hit = false;
    for (size_t at = first; at < p.len;) {
        if (p.data[at] == ']' && at > first) {
            *matches = hit != negated;
            return at + 1U;
        }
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
    if (p.data[0] == '[') {
        bool matches = false;
        const size_t len = read_bracket(p, c, &matches);
        return matches ? len : 0;
    }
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

/* Removes the first component from the pattern `*p`, and returns it. A slash in brackets, as in "[^/]", separates no
 * components. */
static struct gn_slice split_pattern(struct gn_slice *p)
{
    size_t len = 0;
    bool may_have_bracket = true; /* After a '[' without a ']', searching again would take quadratic time. */
    while (len < p->len && p->data[len] != '/' && !starts_with(skip(*p, len), "\\/")) {
        size_t bracket = 0;
        if (p->data[len] == '[' && may_have_bracket) {
            bracket = read_bracket(skip(*p, len), 0, &(bool){false});
            may_have_bracket = bracket > 0;
        }
        if (bracket > 0)
            len += bracket;
        else
            (void)literal(*p, &len);
    }
    const struct gn_slice part = gn_slice_of(p->data, len);
    if (len < p->len)
        (void)literal(*p, &len); /* The slash may be escaped. */
    *p = skip(*p, len);
    return part;
}

/* Returns true for the component "**". Git reads further stars in the same way. */
static bool is_any_path(struct gn_slice part)
{
    size_t stars = 0;
    while (stars < part.len && part.data[stars] == '*')
        stars++;
    return stars >= 2U && stars == part.len;
}

/* Works like match_name, with components in place of bytes and "**" in place of '*'. */
static bool match_components(struct gn_slice p, struct gn_slice path)
{
    struct gn_slice after_star = {0}, star_end = {0};
    while (path.len > 0) {
        const struct gn_slice part = split_pattern(&p);
        if (is_any_path(part)) {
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

static struct gn_slice last_component(struct gn_slice path)
{
    size_t start = path.len;
    while (start > 0 && path.data[start - 1U] != '/')
        start--;
    return skip(path, start);
}

/* ---- Lines ---- */

struct gn_slice gn_folder_ignore_next_line(struct gn_slice *text)
{
    GN_CHECK(text->len > 0);
    if (starts_with(*text, BYTE_ORDER_MARK)) /* Each of several concatenated files can have one. */
        *text = skip(*text, strlen(BYTE_ORDER_MARK));
    size_t len = 0, ending = 0;
    while (len < text->len && ending == 0) {
        size_t returns = 0;
        while (len + returns < text->len && text->data[len + returns] == '\r')
            returns++;
        const struct gn_slice after = skip(*text, len + returns);
        if (starts_with(after, "\n")) {
            /* After any other pattern, several CRs come from line endings that were converted twice. */
            const bool is_icon_rule =
                returns > 1U && gn_slice_eq(last_component(gn_slice_of(text->data, len)), gn_slice_str("Icon"));
            const size_t kept = is_icon_rule ? 1U : 0U;
            len += kept;
            ending = returns - kept + 1U;
        } else if (returns == 0 || starts_with(after, "]")) {
            len += returns + 1U;
        } else {
            ending = 1;
        }
    }
    const struct gn_slice line = gn_slice_of(text->data, len);
    *text = skip(*text, len + ending);
    return line;
}

bool gn_folder_ignore_append_line(struct gn_buffer *out, const struct gn_alloc *alloc, struct gn_slice line)
{
    const char *ending = line.len > 0 && line.data[line.len - 1U] == '\r' ? "\r\n" : "\n";
    return (line.len == 0 || gn_buffer_append(out, alloc, line.data, line.len)) &&
           gn_buffer_append(out, alloc, ending, strlen(ending));
}

bool gn_folder_ignore_is_comment(struct gn_slice line)
{
    if (!starts_with(line, INCLUDE))
        return starts_with(line, "#");
    /* Several words are a sentence, and not the name of a file. */
    struct gn_slice rest = skip(line, strlen(INCLUDE));
    const struct gn_slice first = gn_plain_word(&rest);
    return first.len == 0 || gn_plain_word(&rest).len > 0;
}

static struct gn_slice trim_line(struct gn_slice line)
{
    size_t keep = 0;
    for (size_t at = 0; at < line.len;) {
        const bool space = line.data[at] == ' ';
        (void)literal(line, &at);
        keep = space ? keep : at;
    }
    return gn_slice_of(line.data, keep);
}

/* Consumes lines up to the next pattern, and counts them in `p->number`. Returns false at the end of the text. */
static bool next_pattern(struct gn_slice *text, struct pattern *p)
{
    while (text->len > 0) {
        const struct gn_slice line = trim_line(gn_folder_ignore_next_line(text));
        p->number++;
        if (line.len == 0 || gn_folder_ignore_is_comment(line))
            continue;
        p->negated = line.data[0] == '!';
        p->glob = p->line = skip(line, p->negated ? 1U : 0U);
        p->only_dirs = p->glob.len > 0 && p->glob.data[p->glob.len - 1U] == '/';
        p->glob.len -= p->only_dirs ? 1U : 0U;
        p->anchored = memchr(p->glob.data, '/', p->glob.len) != NULL;
        p->glob = skip(p->glob, p->anchored && p->glob.data[0] == '/' ? 1U : 0U);
        if (line.data[0] == '#') /* The comment is kept only so that it can be reported. */
            *p = (struct pattern){.line = line, .glob = gn_slice_of(line.data, 0), .number = p->number};
        return true;
    }
    return false;
}

static bool match_pattern(const struct pattern *p, struct gn_slice path, struct gn_slice name, bool is_dir)
{
    if (p->only_dirs && !is_dir)
        return false;
    return p->anchored ? match_components(p->glob, path) : match_name(p->glob, name);
}

static bool match_entry(struct gn_slice rules, struct gn_slice path, bool is_dir)
{
    const struct gn_slice name = last_component(path);
    struct pattern p = {.number = 0};
    bool ignored = false;
    while (name.len > 0 && next_pattern(&rules, &p)) {
        if (p.negated == ignored && match_pattern(&p, path, name, is_dir))
            ignored = !p.negated;
    }
    return ignored;
}

bool gn_folder_ignore_match(struct gn_slice rules, struct gn_slice path, bool is_dir)
{
    for (size_t i = 0; i < path.len; i++) {
        if (path.data[i] == '/' && match_entry(rules, gn_slice_of(path.data, i), true))
            return true;
    }
    return match_entry(rules, path, is_dir);
}

/* ---- Parsed rules ---- */

static size_t count_patterns(const struct gn_folder_ignore *rules)
{
    GN_CHECK(rules->patterns.len % sizeof(struct pattern) == 0);
    return rules->patterns.len / sizeof(struct pattern);
}

static const struct pattern *patterns_of(const struct gn_folder_ignore *rules)
{
    return (const struct pattern *)(const void *)rules->patterns.data;
}

/* Maps a byte to one of 64 bits. Comparing such sets rejects most patterns without running the matcher. */
static uint64_t letter_of(uint8_t c)
{
    return UINT64_C(1) << ((unsigned)(c >= 'a' ? c - 'a' : c >= 'A' ? c - 'A' + 26 : c + 4) & 63U);
}

/* Returns the literal bytes of a pattern's last component. The bytes of bracket expressions and between them are
 * skipped. */
static uint64_t required_letters(struct gn_slice glob)
{
    struct gn_slice name = glob;
    while (glob.len > 0)
        name = split_pattern(&glob);
    uint64_t letters = 0;
    size_t bracket_end = name.len;
    while (bracket_end > 0 && name.data[bracket_end - 1U] != ']')
        bracket_end--;
    for (size_t at = 0; at < name.len; at++) {
        const uint8_t c = name.data[at];
        if (c == '[' && at < bracket_end)
            at = bracket_end - 1U;
        else if (c != '*' && c != '?' && c != '\\')
            letters |= letter_of(c);
    }
    return letters;
}

static bool contains(struct gn_slice s, const char *part)
{
    while (s.len > 0 && !starts_with(s, part))
        s = skip(s, 1);
    return s.len > 0;
}

static bool has_bad_escape(struct gn_slice s)
{
    for (size_t at = 0; at < s.len; at++) {
        if (s.data[at] != '\\')
            continue;
        const unsigned next = ++at < s.len ? s.data[at] | 0x20U : 'a';
        if (next >= 'a' && next <= 'z')
            return true;
    }
    return false;
}

static const char *find_fault(const struct pattern *p)
{
    const struct gn_slice s = p->line;
    if (starts_with(s, "(?") || starts_with(s, INCLUDE))
        return "uses syntax of Syncthing, such as (?d), (?i) or #include, which is not supported";
    if (p->glob.len == 0 || contains(s, "//") || starts_with(s, "./") || starts_with(s, "../") || contains(s, "/./") ||
        contains(s, "/../"))
        return "matches nothing, because it has an empty, '.' or '..' component";
    if (contains(s, "[") && !contains(s, "]") && !contains(s, "\\["))
        return "matches nothing, because it has a '[' without a ']'";
    if (has_bad_escape(s))
        return "has a backslash, which is an escape. Separate directories with '/'";
    if (contains(s, "{") && contains(s, ",") && contains(s, "}"))
        return "has braces, which match only themselves. Write one line for each alternative";
    /* Common templates have exceptions with a comment. Such a line matches nothing, so it cannot reveal a file. */
    if (!p->negated && (contains(s, " #") || contains(s, "\t#")))
        return "has a comment after the pattern, which counts as part of the pattern";
    if (s.data[0] == ' ' || s.data[0] == '\t' || s.data[s.len - 1U] == '\t')
        return "starts with a space or has a tab, which counts as part of the pattern";
    if (!gn_utf8_is_valid(s.data, s.len))
        return "is not valid UTF-8. Save the file as UTF-8";
    const struct gn_slice trimmed = gn_plain_trim(s);
    const size_t before = (size_t)(trimmed.data - s.data);
    if (gn_plain_has_hidden(gn_slice_of(s.data, before)) || gn_plain_has_hidden(skip(s, before + trimmed.len)))
        return "starts or ends with an unusual space or an invisible character, which counts as part of the pattern";
    return NULL;
}

enum gn_err gn_folder_ignore_parse(struct gn_folder_ignore *out, struct gn_plain_error *e, const struct gn_alloc *alloc,
                                   struct gn_slice file)
{
    size_t len = file.len;
    GN_CHECK(!out->text && out->patterns.len == 0);
    if (len == 0)
        return GN_OK;
    out->text = gn_alloc_zeroed(alloc, len + 1U, 1);
    if (!out->text)
        return GN_E_NO_MEMORY;
    memcpy(out->text, file.data, len);
    const enum gn_err err = gn_plain_decode(alloc, &out->text, &len, e);
    if (err != GN_OK)
        return err;
    struct gn_slice text = gn_slice_of(out->text, len);
    for (struct pattern p = {.number = 0}; next_pattern(&text, &p);) {
        p.letters = required_letters(p.glob);
        p.fault = find_fault(&p);
        if (!gn_buffer_append(&out->patterns, alloc, &p, sizeof p))
            return GN_E_NO_MEMORY;
    }
    return GN_OK;
}

void gn_folder_ignore_fini(struct gn_folder_ignore *rules, const struct gn_alloc *alloc)
{
    gn_alloc_free(alloc, rules->text);
    gn_buffer_fini(&rules->patterns, alloc);
    *rules = (struct gn_folder_ignore){0};
}

struct gn_folder_match gn_folder_ignore_find(const struct gn_folder_ignore *rules, struct gn_slice path, bool is_dir,
                                             const char *prefix)
{
    const struct gn_slice name = last_component(path);
    const struct pattern *patterns = patterns_of(rules);
    uint64_t letters = 0;
    for (size_t i = 0; i < name.len; i++)
        letters |= letter_of(name.data[i]);
    for (size_t i = name.len > 0 ? count_patterns(rules) : 0; i > 0; i--) {
        const struct pattern *p = &patterns[i - 1U];
        if ((p->letters & ~letters) == 0 && match_pattern(p, path, name, is_dir) && starts_with(p->line, prefix))
            return (struct gn_folder_match){
                .verdict = p->negated ? GN_FOLDER_INCLUDED : GN_FOLDER_IGNORED, .number = p->number, .line = p->line};
    }
    return (struct gn_folder_match){.verdict = GN_FOLDER_UNMATCHED};
}

enum gn_folder_verdict gn_folder_ignore_judge(const struct gn_folder_ignore *rules, struct gn_slice path, bool is_dir)
{
    return gn_folder_ignore_find(rules, path, is_dir, "").verdict;
}

bool gn_folder_ignore_is_anchored_in(const struct gn_folder_ignore *rules, struct gn_slice dir)
{
    const struct gn_slice top = split(&dir, '/');
    for (size_t i = 0; i < count_patterns(rules); i++) {
        struct gn_slice rest = patterns_of(rules)[i].glob;
        if (!patterns_of(rules)[i].anchored)
            continue;
        const struct gn_slice first = split_pattern(&rest);
        const bool is_any_name = is_any_path(first) && rest.len > 0 && !contains(rest, "/");
        if (!is_any_name && match_name(first, top))
            return true;
    }
    return false;
}

size_t gn_folder_ignore_faults(const struct gn_folder_ignore *rules, size_t max, gn_folder_ignore_fault_fn fn,
                               void *data)
{
    size_t count = 0;
    for (size_t i = 0; count < max && i < count_patterns(rules); i++) {
        const struct pattern *p = &patterns_of(rules)[i];
        count += p->fault ? 1U : 0U;
        if (p->fault && fn)
            fn(data, p->number, p->fault);
    }
    return count;
}
