/* overlay/files/link.c - parses and prints `ghost:` links. */
#include "overlay/files/link.h"

#include <string.h>

#include "base/check.h"
#include "base/pasted.h"
#include "overlay/files/manifest.h"

#define SCHEME "ghost:"
#define SCHEME_LEN 6U
#define RESTRICTED "/restricted"
#define SYMLINKS "/symlinks"
#define VALUE_MAX 1024U /* Maximum size of a parameter's value after decoding. */

/* ---- reading ---- */

static bool read_size(uint64_t *out, struct gn_slice v)
{
    uint64_t n = 0;
    if (v.len == 0)
        return false;
    for (size_t i = 0; i < v.len; i++) {
        if (v.data[i] < '0' || v.data[i] > '9')
            return false;
        uint64_t digit = (uint64_t)v.data[i] - '0';
        if (n > (UINT64_MAX - digit) / 10U)
            return false;
        n = n * 10U + digit;
    }
    *out = n; /* *out is written last, so that an invalid size does not replace an earlier valid size. */
    return true;
}

static void parse_peer(struct gn_file_link *out, struct gn_slice v)
{
    struct gn_contact c;
    if (out->peers_len == GN_FILE_LINK_PEERS_MAX || gn_contact_parse(&c, (const char *)v.data, v.len) != GN_OK)
        return;
    if (gn_addr_is_usable(&c.addr))
        out->peers[out->peers_len++] = c;
}

/* Reads a value of the form ROOT.LENGTH. Returns false unless the length is from 1 to `length_max`. */
static bool read_reference(struct gn_id *root, uint64_t *length, struct gn_slice v, uint64_t length_max)
{
    const size_t at = GN_ID_TEXT_LEN + 1U;
    return v.len > at && v.data[at - 1U] == '.' && gn_id_parse(root, (const char *)v.data, GN_ID_TEXT_LEN) == GN_OK &&
           read_size(length, gn_slice_of(v.data + at, v.len - at)) && *length > 0 && *length <= length_max;
}

static void parse_bitmap(struct gn_file_link *out, struct gn_slice v)
{
    struct gn_id root;
    uint64_t length = 0;
    if (read_reference(&root, &length, v, gn_private_bitmap_size(GN_MANIFEST_ENTRIES_MAX)))
        out->bitmap = (struct gn_private_ref){.length = (uint32_t)length, .root = root};
}

static void parse_patch(struct gn_file_link *out, struct gn_slice v)
{
    struct gn_patch_ref patch;
    if (read_reference(&patch.root, &patch.length, v, GN_PATCH_LENGTH_MAX))
        out->patch = patch;
}

/* Compares `key` with `want` case-insensitively, because some programs convert a whole link to upper case. */
static bool is_key(struct gn_slice key, const char *want)
{
    for (size_t i = 0; i < key.len; i++) {
        const uint8_t c = key.data[i];
        if ((c >= 'A' && c <= 'Z' ? c - 'A' + 'a' : c) != (uint8_t)want[i])
            return false;
    }
    return want[key.len] == '\0';
}

/* Returns true if `v` contains a bidirectional control character, with which a name could display a false extension. */
static bool has_bidi(struct gn_slice v)
{
    for (size_t i = 0; i + 1U < v.len; i++) {
        const uint8_t *c = v.data + i;
        const uint8_t third = i + 2U < v.len ? c[2] : 0;
        if ((c[0] == 0xd8U && c[1] == 0x9cU) ||
            (c[0] == 0xe2U && c[1] == 0x80U &&
             (third == 0x8eU || third == 0x8fU || (third >= 0xaaU && third <= 0xaeU))) ||
            (c[0] == 0xe2U && c[1] == 0x81U && third >= 0xa6U && third <= 0xa9U))
            return true;
    }
    return false;
}

static void parse_name(struct gn_file_link *out, struct gn_slice v)
{
    gn_name_sanitize(out->name, v);
    out->file_name[0] = '\0';
    size_t cut = v.len;
    while (cut > 0 && v.data[cut - 1U] != '/')
        cut--;
    const struct gn_slice last = gn_slice_of(v.data + cut, v.len - cut);
    const bool dots = last.len <= 2U && memcmp(last.data, "..", last.len) == 0;
    if (dots || last.len > GN_NAME_COMPONENT_MAX || memchr(last.data, '\0', last.len) || has_bidi(last))
        return;
    memcpy(out->file_name, last.data, last.len);
    out->file_name[last.len] = '\0';
}

static void parse_parameter(struct gn_file_link *out, struct gn_slice key, struct gn_slice v)
{
    if (is_key(key, "name") && v.len > 0)
        parse_name(out, v);
    else if (is_key(key, "private"))
        gn_private_read(out->private_files, v);
    else if (is_key(key, "protected"))
        gn_private_read(out->protected_files, v);
    else if (is_key(key, "bitmap"))
        parse_bitmap(out, v);
    else if (is_key(key, "patch"))
        parse_patch(out, v);
    else if (is_key(key, "size"))
        out->has_size = read_size(&out->size, v) || out->has_size;
    else if (is_key(key, "kind"))
        out->folder = is_key(v, "folder");
    else if (is_key(key, "exec"))
        out->executable = is_key(v, "1");
    else if (is_key(key, "public"))
        out->is_public = is_key(v, "1") && !out->restricted;
    else if (is_key(key, "peer"))
        parse_peer(out, v);
}

static bool is_plain(char c)
{
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
           (c != '\0' && strchr("-._~:@[]", c));
}

/* Returns the value of an upper-case hexadecimal digit, or 16 for any other character. */
static unsigned upper_hex(uint8_t c)
{
    return c >= '0' && c <= '9' ? c - (unsigned)'0' : c >= 'A' && c <= 'F' ? c - (unsigned)'A' + 10U : 16U;
}

/* Returns true if a value from gn_file_link_print was percent-encoded a second time, as in "a%2520b". The printer
 * never produces this form, because it escapes the digit that follows a literal percent sign. */
static bool is_encoded_twice(struct gn_slice raw)
{
    bool found = false;
    for (size_t i = 0; i < raw.len; i++) {
        const uint8_t *c = raw.data + i;
        if (*c != '%')
            continue;
        if (i + 4U >= raw.len || c[1] != '2' || c[2] != '5' || upper_hex(c[3]) > 15U || upper_hex(c[4]) > 15U)
            return false;
        const unsigned byte = upper_hex(c[3]) << 4U | upper_hex(c[4]);
        if (byte < ' ' || is_plain((char)byte))
            return false;
        found = true;
    }
    return found;
}

static enum gn_err decode_value(uint8_t out[VALUE_MAX], size_t *len, struct gn_slice raw)
{
    uint8_t inner[VALUE_MAX];
    enum gn_err err = gn_name_unescape(out, len, VALUE_MAX, raw);
    for (bool again = is_encoded_twice(raw); again && err == GN_OK;) {
        const struct gn_slice encoded = gn_slice_of(inner, *len);
        memcpy(inner, out, *len);
        again = is_encoded_twice(encoded);
        err = gn_name_unescape(out, len, VALUE_MAX, encoded);
    }
    return err;
}

/* Parses one `key=value` parameter. A parameter whose value exceeds VALUE_MAX bytes is skipped. */
static enum gn_err read_parameter(struct gn_file_link *out, struct gn_slice p)
{
    uint8_t value[VALUE_MAX];
    size_t len = 0;
    const uint8_t *equals = p.len > 0 ? memchr(p.data, '=', p.len) : NULL;
    if (!equals)
        return GN_OK;
    size_t key_len = (size_t)(equals - p.data);
    enum gn_err err = decode_value(value, &len, gn_slice_of(equals + 1, p.len - key_len - 1U));
    if (err == GN_E_LIMIT)
        return GN_OK;
    if (err == GN_OK)
        parse_parameter(out, gn_slice_of(p.data, key_len), gn_slice_of(value, len));
    return err;
}

/* Returns true and consumes `marker` if *rest starts with it. */
static bool read_marker(struct gn_slice *rest, const char *marker)
{
    const size_t len = strlen(marker);
    if (rest->len < len || !is_key(gn_slice_of(rest->data, len), marker))
        return false;
    *rest = gn_slice_of(rest->data + len, rest->len - len);
    return true;
}

enum gn_err gn_file_link_parse(struct gn_file_link *out, const char *text, size_t len)
{
    char link[GN_FILE_LINK_MAX + 1U];
    memset(out, 0, sizeof *out);
    enum gn_err err = gn_pasted_link(link, &len, sizeof link, SCHEME, gn_slice_of(text, len));
    if (err == GN_E_LIMIT)
        return err;
    if (len < GN_ID_TEXT_LEN) /* The scheme is optional, so the text only has to be long enough for an id. */
        return GN_E_INVALID;
    err = gn_id_parse(&out->root, link, GN_ID_TEXT_LEN);
    struct gn_slice rest = gn_slice_of(link + GN_ID_TEXT_LEN, len - GN_ID_TEXT_LEN);
    out->restricted = read_marker(&rest, RESTRICTED);
    out->has_symlinks = read_marker(&rest, SYMLINKS);
    /* Browsers add a slash after the id. */
    if (rest.len > 0 && rest.data[0] == '/' && (rest.len == 1 || rest.data[1] == '?'))
        rest = gn_slice_of(rest.data + 1, rest.len - 1U);
    if (err == GN_OK && rest.len > 0 && rest.data[0] != '?')
        err = GN_E_INVALID;
    while (err == GN_OK && rest.len > 0) {
        rest = gn_slice_of(rest.data + 1, rest.len - 1U); /* This skips the '?' or '&' before the parameter. */
        const uint8_t *end = rest.len > 0 ? memchr(rest.data, '&', rest.len) : NULL;
        size_t n = end ? (size_t)(end - rest.data) : rest.len;
        err = read_parameter(out, gn_slice_of(rest.data, n));
        rest = gn_slice_of(rest.data + n, rest.len - n);
    }
    if (err != GN_OK)
        memset(out, 0, sizeof *out);
    return err;
}

/* ---- writing ---- */

struct text {
    char *out;
    size_t len;
};

static void append_link_text(struct text *t, const char *s, size_t len)
{
    GN_CHECK(len <= GN_FILE_LINK_MAX - t->len);
    memcpy(t->out + t->len, s, len);
    t->len += len;
    t->out[t->len] = '\0';
}

static void put_parameter(struct text *t, const char *key, const char *value)
{
    static const char digits[] = "0123456789ABCDEF";
    char *question = memchr(t->out, '?', t->len);
    append_link_text(t, question ? "&" : "?", 1);
    append_link_text(t, key, strlen(key));
    append_link_text(t, "=", 1);
    for (const char *c = value; *c; c++) {
        const char escaped[3] = {'%', digits[(uint8_t)*c >> 4U], digits[(uint8_t)*c & 15U]};
        const bool after_percent = c > value && c[-1] == '%' && upper_hex((uint8_t)*c) < 16U;
        if (is_plain(*c) && !after_percent)
            append_link_text(t, c, 1);
        else
            append_link_text(t, escaped, 3);
    }
}

static void print_number(char out[21], uint64_t n)
{
    char reversed[20];
    size_t len = 0;
    do {
        reversed[len++] = (char)('0' + n % 10U);
        n /= 10U;
    } while (n > 0);
    for (size_t i = 0; i < len; i++)
        out[i] = reversed[len - 1U - i];
    out[len] = '\0';
}

static void put_reference(struct text *t, const char *key, const struct gn_id *root, uint64_t length)
{
    char id[GN_ID_TEXT_LEN + 1U], number[21];
    gn_id_print(id, root);
    print_number(number, length);
    put_parameter(t, key, id);
    append_link_text(t, ".", 1);
    append_link_text(t, number, strlen(number));
}

void gn_file_link_print(char out[GN_FILE_LINK_MAX + 1U], const struct gn_file_link *link)
{
    char id[GN_ID_TEXT_LEN + 1U], number[21], peer[GN_CONTACT_TEXT_MAX];
    struct text t = {.out = out};
    gn_id_print(id, &link->root);
    append_link_text(&t, SCHEME, SCHEME_LEN);
    append_link_text(&t, id, GN_ID_TEXT_LEN);
    if (link->restricted)
        append_link_text(&t, RESTRICTED, strlen(RESTRICTED));
    if (link->has_symlinks)
        append_link_text(&t, SYMLINKS, strlen(SYMLINKS));
    if (link->file_name[0] != '\0' || link->name[0] != '\0')
        put_parameter(&t, "name", link->file_name[0] != '\0' ? link->file_name : link->name);
    if (link->has_size) {
        print_number(number, link->size);
        put_parameter(&t, "size", number);
    }
    if (link->folder)
        put_parameter(&t, "kind", "folder");
    if (link->executable)
        put_parameter(&t, "exec", "1");
    if (link->is_public)
        put_parameter(&t, "public", "1");
    if (link->private_files[0] != '\0')
        put_parameter(&t, "private", link->private_files);
    if (link->protected_files[0] != '\0')
        put_parameter(&t, "protected", link->protected_files);
    if (link->bitmap.length > 0)
        put_reference(&t, "bitmap", &link->bitmap.root, link->bitmap.length);
    if (link->patch.length > 0)
        put_reference(&t, "patch", &link->patch.root, link->patch.length);
    for (size_t i = 0; i < link->peers_len && i < GN_FILE_LINK_PEERS_MAX; i++) {
        gn_contact_print(peer, &link->peers[i]);
        put_parameter(&t, "peer", peer);
    }
}
