/* transport/http/multipart.c - parses multipart/form-data (RFC 7578, and RFC 2046 section 5.1.1). */
#include <ghostnet/multipart.h>

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/alloc.h"
#include "transport/http/http.h"

#define BOUNDARY_MAX 70U
#define DELIMITER_PREFIX "\r\n--"
#define PREFIX_LEN (sizeof DELIMITER_PREFIX - 1U)

enum state {
    CONTENT,        /* In the content of a part, or in the preamble. */
    AFTER_BOUNDARY, /* Directly after a boundary. */
    SECOND_DASH,    /* After the first dash that follows the closing boundary. */
    PADDING,        /* In whitespace after a boundary. */
    LINE_FEED,      /* After the CR that ends a boundary line. */
    HEAD,
    EPILOGUE,
};

struct gn_multipart {
    struct gn_multipart_config config;
    enum state state;
    enum gn_err err;
    uint32_t parts; /* Number of parts that have started, which is 0 in the preamble. */
    uint64_t body_len;
    uint64_t part_len;
    size_t delimiter_len;
    size_t matched; /* The input ends with this many bytes of the delimiter, which have not been reported. */
    size_t implied; /* Number of matched bytes that precede the content. */
    size_t head_len;
    struct gn_multipart_part part;
    struct gn_http_header fields[GN_MULTIPART_FIELDS_MAX];
    char why[128];
    char delimiter[PREFIX_LEN + BOUNDARY_MAX + 1U];
    uint8_t head[GN_MULTIPART_HEAD_MAX];
    char names[GN_MULTIPART_HEAD_MAX]; /* The unquoted field name and file name, which are shorter than the head. */
};

/* ---- Errors ---- */

static void fail(struct gn_multipart *m, enum gn_err err, const char *why)
{
    m->err = err;
    (void)snprintf(m->why, sizeof m->why, "%s", why);
}

static void fail_limit(struct gn_multipart *m, const char *subject, uint64_t limit, const char *unit)
{
    m->err = GN_E_LIMIT;
    (void)snprintf(m->why, sizeof m->why, "%s has more than %" PRIu64 " %s", subject, limit, unit);
}

static void check_callback(struct gn_multipart *m, enum gn_err err)
{
    if (err)
        fail(m, err, gn_err_text(err));
}

/* ---- Field values with parameters (RFC 9110 section 5.6.6) ---- */

static void skip(struct gn_slice *s, size_t len)
{
    if (len > 0)
        *s = gn_slice_of(s->data + len, s->len - len);
}

/* Returns the text before the first `separator`, or all text, and removes it and the separator from `*rest`. */
static struct gn_slice split(struct gn_slice *rest, uint8_t separator)
{
    const uint8_t *end = rest->len > 0 ? memchr(rest->data, separator, rest->len) : NULL;
    const struct gn_slice first = gn_slice_of(rest->data, end ? (size_t)(end - rest->data) : rest->len);
    skip(rest, first.len + (end ? 1U : 0U));
    return first;
}

/* Some clients escape quotes and backslashes, but browsers do not. Any other backslash is therefore literal. */
static bool is_escape(struct gn_slice s, size_t i)
{
    return s.data[i] == '\\' && i + 1U < s.len && (s.data[i + 1U] == '"' || s.data[i + 1U] == '\\');
}

/* Moves a parameter's value, without its quotes, from `*rest` to `*value`. Returns false if the quoting is invalid. */
static bool split_value(struct gn_slice *value, struct gn_slice *rest)
{
    *rest = gn_http_trim(*rest);
    if (rest->len == 0 || rest->data[0] != '"') {
        *value = gn_http_trim(split(rest, ';'));
        return true;
    }
    size_t end = 1;
    while (end < rest->len && rest->data[end] != '"')
        end += is_escape(*rest, end) ? 2U : 1U;
    if (end == rest->len)
        return false;
    *value = gn_slice_of(rest->data + 1, end - 1U);
    skip(rest, end + 1U);
    return gn_http_trim(split(rest, ';')).len == 0;
}

/* Copies the parameter `name` to `out` as a string. Returns GN_E_NOT_FOUND if it is missing. Returns GN_E_MALFORMED if
 * the list is invalid, or if the parameter is too long or repeated. */
static enum gn_err copy_parameter(char *out, size_t cap, struct gn_slice parameters, const char *name)
{
    enum gn_err result = GN_E_NOT_FOUND;
    while (gn_http_trim(parameters).len > 0) {
        const struct gn_slice key = gn_http_trim(split(&parameters, '='));
        struct gn_slice value;
        if (!gn_http_is_token(key) || !split_value(&value, &parameters))
            return GN_E_MALFORMED;
        if (!gn_http_slice_like(key, name))
            continue;
        if (result == GN_OK || value.len >= cap)
            return GN_E_MALFORMED;
        for (size_t i = 0; i < value.len; i++) {
            i += is_escape(value, i) ? 1U : 0U;
            *out++ = (char)value.data[i];
        }
        *out = '\0';
        result = GN_OK;
    }
    return result;
}

/* ---- The header section of a part ---- */

static const char *base_name(const char *path)
{
    const char *name = path;
    for (; *path; path++)
        if (*path == '/' || *path == '\\')
            name = path + 1;
    return strcmp(name, ".") == 0 || strcmp(name, "..") == 0 ? "" : name;
}

/* Splits m->head, which ends with an empty line, into fields. Each value is terminated with a NUL in place. */
static void parse_fields(struct gn_multipart *m)
{
    struct gn_slice rest = gn_slice_of(m->head, m->head_len - 2U);
    m->part = (struct gn_multipart_part){.headers = {m->fields, 0}};
    while (rest.len > 0 && !m->err) {
        struct gn_slice line = split(&rest, '\n');
        const struct gn_slice name = split(&line, ':');
        const struct gn_slice value = gn_http_trim(gn_slice_of(line.data, line.len > 0 ? line.len - 1U : 0));
        if (line.len == 0 || line.data[line.len - 1U] != '\r' || !gn_http_is_token(name) ||
            !gn_http_is_field_value(value)) {
            fail(m, GN_E_MALFORMED, "invalid header line in a part: expected a name, a colon, a value and CRLF");
        } else if (m->part.headers.len == GN_MULTIPART_FIELDS_MAX) {
            fail_limit(m, "a part", GN_MULTIPART_FIELDS_MAX, "header fields");
        } else {
            m->head[(size_t)(value.data - m->head) + value.len] = '\0';
            m->fields[m->part.headers.len++] = (struct gn_http_header){name, value};
        }
    }
}

static bool parse_disposition(struct gn_multipart *m)
{
    struct gn_slice value;
    if (gn_http_headers_one(&value, m->part.headers, "content-disposition") != GN_OK ||
        !gn_http_slice_like(gn_http_trim(split(&value, ';')), "form-data") ||
        copy_parameter(m->names, sizeof m->names, value, "name") != GN_OK)
        return false;
    const size_t used = strlen(m->names) + 1U;
    const enum gn_err err = copy_parameter(m->names + used, sizeof m->names - used, value, "filename");
    m->part.name = m->names;
    m->part.filename = err ? NULL : base_name(m->names + used);
    return err != GN_E_MALFORMED;
}

/* A boundary at the start of the body, or directly after the header section, needs no line break of its own. */
static void start_content(struct gn_multipart *m)
{
    m->state = CONTENT;
    m->matched = m->implied = 2;
}

static void start_part(struct gn_multipart *m)
{
    parse_fields(m);
    if (!m->err && !parse_disposition(m))
        fail(m, GN_E_MALFORMED, "invalid part: expected one 'Content-Disposition: form-data; name=\"NAME\"'");
    if (!m->err && m->parts == m->config.parts_max)
        fail_limit(m, "the form", m->config.parts_max, "parts");
    if (m->err)
        return;
    const struct gn_http_header *type = gn_http_headers_find(m->part.headers, "content-type");
    m->part.content_type = type ? (const char *)type->value.data : "text/plain";
    m->parts++;
    m->part_len = 0;
    m->head_len = 0;
    start_content(m);
    if (m->config.on_part)
        check_callback(m, m->config.on_part(m->config.data, &m->part));
}

static void read_head(struct gn_multipart *m, uint8_t c)
{
    if (m->head_len == sizeof m->head) {
        fail_limit(m, "the header section of a part", sizeof m->head, "bytes");
        return;
    }
    m->head[m->head_len++] = c;
    const size_t tail = m->head_len < 4U ? 2U : 4U;
    if (m->head_len >= tail && memcmp(m->head + m->head_len - tail, "\r\n\r\n", tail) == 0)
        start_part(m);
}

/* ---- Content and boundaries ---- */

static void report_content(struct gn_multipart *m, const void *data, size_t len)
{
    const uint64_t limit = m->part.filename ? m->config.file_max : m->config.field_max;
    if (m->parts == 0 || len == 0)
        return;
    m->part_len += len;
    if (m->part_len > limit)
        fail_limit(m, m->part.filename ? "a file" : "a form field", limit, "bytes");
    else if (m->config.on_data)
        check_callback(m, m->config.on_data(m->config.data, &m->part, gn_slice_of(data, len)));
}

/* Returns the offset of the first delimiter in `s`, which the end of `s` may truncate, or s.len if there is none. */
static size_t find_delimiter(const struct gn_multipart *m, struct gn_slice s)
{
    const uint8_t *end = s.data + s.len;
    for (const uint8_t *at = s.data; (at = memchr(at, '\r', (size_t)(end - at))); at++) {
        const size_t left = (size_t)(end - at);
        if (memcmp(at, m->delimiter, left < m->delimiter_len ? left : m->delimiter_len) == 0)
            return s.len - left;
    }
    return s.len;
}

/* Returns the number of bytes consumed. Only the delimiter's first byte is a CR, so no other match can start inside a
 * match that has failed. */
static size_t read_content(struct gn_multipart *m, struct gn_slice s)
{
    size_t used = m->matched == 0 ? find_delimiter(m, s) : 0;
    report_content(m, s.data, used);
    for (; used < s.len && m->matched < m->delimiter_len; used++, m->matched++) {
        if (s.data[used] != (uint8_t)m->delimiter[m->matched]) {
            report_content(m, m->delimiter + m->implied, m->matched - m->implied);
            m->matched = m->implied = 0;
            break;
        }
    }
    if (m->matched == m->delimiter_len)
        m->state = AFTER_BOUNDARY;
    return used;
}

static void end_part(struct gn_multipart *m, enum state next)
{
    m->state = next;
    if (m->parts > 0 && m->config.on_part_end)
        check_callback(m, m->config.on_part_end(m->config.data, &m->part));
}

static void read_boundary_end(struct gn_multipart *m, uint8_t c)
{
    if (m->state == AFTER_BOUNDARY && c == '-')
        m->state = SECOND_DASH;
    else if (m->state == SECOND_DASH && c == '-')
        end_part(m, EPILOGUE);
    else if (m->state == LINE_FEED && c == '\n')
        end_part(m, HEAD);
    else if ((m->state == AFTER_BOUNDARY || m->state == PADDING) && (c == ' ' || c == '\t' || c == '\r'))
        m->state = c == '\r' ? LINE_FEED : PADDING;
    else
        fail(m, GN_E_MALFORMED, "invalid boundary line: expected CRLF or '--' after the boundary");
}

/* ---- The parser ---- */

enum gn_err gn_multipart_new(struct gn_multipart **out, const struct gn_multipart_config *config,
                             struct gn_http_headers headers)
{
    char boundary[BOUNDARY_MAX + 1U] = "";
    struct gn_slice type;
    *out = NULL;
    if (gn_http_headers_one(&type, headers, "content-type") != GN_OK ||
        !gn_http_slice_like(gn_http_trim(split(&type, ';')), "multipart/form-data"))
        return GN_E_UNSUPPORTED;
    if (!gn_http_is_field_value(type) || copy_parameter(boundary, sizeof boundary, type, "boundary") || !boundary[0])
        return GN_E_MALFORMED;
    struct gn_multipart *m = gn_alloc_zeroed(config->alloc, 1, sizeof *m);
    if (!m)
        return GN_E_NO_MEMORY;
    m->config = *config;
    m->config.parts_max = config->parts_max ? config->parts_max : 1000U;
    m->config.field_max = config->field_max ? config->field_max : UINT64_C(1) << 20U;
    m->config.body_max = config->body_max ? config->body_max : UINT64_C(1) << 30U;
    m->config.file_max = config->file_max ? config->file_max : m->config.body_max;
    m->delimiter_len = (size_t)snprintf(m->delimiter, sizeof m->delimiter, DELIMITER_PREFIX "%s", boundary);
    start_content(m);
    *out = m;
    return GN_OK;
}

enum gn_err gn_multipart_feed(struct gn_multipart *m, struct gn_slice piece)
{
    /* The bytes below the limit are still parsed, so that the result does not depend on the sizes of the pieces. */
    const uint64_t allowed = m->config.body_max - m->body_len;
    struct gn_slice rest = gn_slice_of(piece.data, piece.len > allowed ? (size_t)allowed : piece.len);
    m->body_len += rest.len;
    while (rest.len > 0 && !m->err && m->state != EPILOGUE) {
        size_t used = 1;
        if (m->state == CONTENT)
            used = read_content(m, rest);
        else if (m->state == HEAD)
            read_head(m, rest.data[0]);
        else
            read_boundary_end(m, rest.data[0]);
        skip(&rest, used);
    }
    if (!m->err && piece.len > allowed)
        fail_limit(m, "the form", m->config.body_max, "bytes");
    return m->err;
}

enum gn_err gn_multipart_finish(struct gn_multipart *m)
{
    if (!m->err && m->state != EPILOGUE)
        fail(m, GN_E_MALFORMED, "the form ends before its closing boundary");
    return m->err;
}

const char *gn_multipart_error(const struct gn_multipart *m)
{
    return m->why;
}

void gn_multipart_free(struct gn_multipart *m)
{
    if (m)
        gn_alloc_free(m->config.alloc, m);
}
