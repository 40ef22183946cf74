/* overlay/files/bundle.c - writes and parses the headers of a bundle. */
#include "overlay/files/bundle.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "overlay/files/manifest.h"

#define MODE_FILE 0100000U
#define MODE_FOLDER 0040000U
#define MODE_SYMLINK 0120000U
#define MODE_TYPE 0170000U
#define MODE_MAX 0177777U

size_t gn_bundle_header(char out[GN_BUNDLE_HEADER_MAX], const struct gn_bundle_record *record)
{
    const unsigned mode = (record->patterns  ? 0U
                           : record->folder  ? MODE_FOLDER
                           : record->symlink ? MODE_SYMLINK
                                             : MODE_FILE) |
                          (record->permissions & 0777U);
    const int len = snprintf(out, GN_BUNDLE_HEADER_MAX, "%o %" PRIu64 " %s", mode, record->size, record->path);
    GN_CHECK(len > 0 && (size_t)len < GN_BUNDLE_HEADER_MAX);
    return (size_t)len + 1U;
}

/* Parses a number that is followed by a space, and advances *text past the space. */
static bool parse_number(uint64_t *out, const char **text, unsigned base, uint64_t max)
{
    const char *at = *text;
    for (*out = 0; *at >= '0' && (unsigned)(*at - '0') < base && *out <= max; at++)
        *out = *out * base + (unsigned)(*at - '0');
    if (at == *text || *at != ' ' || *out > max)
        return false;
    *text = at + 1;
    return true;
}

static bool may_follow(const char *previous, const char *path)
{
    const size_t len = strlen(previous);
    const bool inside = strncmp(path, previous, len) == 0 && path[len] == '/';
    return len > 0 && !inside && gn_manifest_compare(gn_slice_str(previous), gn_slice_str(path)) < 0;
}

/* Returns NULL, or the reason why the header is rejected. */
static const char *parse_header(struct gn_bundle_reader *r)
{
    char coded[GN_NAME_PATH_MAX + 1U] = "";
    const char *path = r->header;
    uint64_t mode = 0, size = 0;
    if (!parse_number(&mode, &path, 8, MODE_MAX) || !parse_number(&size, &path, 10, GN_MANIFEST_FILE_MAX))
        return "expected the header MODE SIZE PATH, with a size of at most 16 TiB";
    if (mode == 0 && !*path && r->records == 0 && !r->record.patterns) {
        r->record = (struct gn_bundle_record){.patterns = true, .size = size, .path = path};
        r->left = size <= GN_BUNDLE_PATTERNS_MAX ? size : 0;
        return r->left > 0 ? NULL : "expected patterns of 1 to 32768 bytes";
    }
    const bool folder = (mode & MODE_TYPE) == MODE_FOLDER, symlink = (mode & MODE_TYPE) == MODE_SYMLINK;
    if (symlink && (size == 0 || size > GN_MANIFEST_TARGET_MAX))
        return "expected a symbolic link with a target of 1 to 4000 bytes";
    if (folder ? size != 0 : !symlink && (mode & MODE_TYPE) != MODE_FILE)
        return "expected the mode of a regular file, of a symbolic link, or of a folder with the size 0";
    if (*path ? gn_manifest_path_encode(coded, gn_slice_str(path)) != GN_OK : folder || symlink)
        return "expected a relative path of at most 4000 bytes, without '.' or '..'";
    if (r->records > 0 && !may_follow(r->coded, coded))
        return "expected distinct paths in manifest order, none of which is inside another";
    r->path_bytes += strlen(coded) + (symlink ? (size_t)size : 0U);
    if (++r->records > GN_MANIFEST_ENTRIES_MAX || r->path_bytes > GN_MANIFEST_BYTES_MAX)
        return "expected at most 1,000,000 entries and 64 MiB of paths";
    memcpy(r->coded, coded, strlen(coded) + 1U);
    r->record = (struct gn_bundle_record){
        .folder = folder, .symlink = symlink, .permissions = (uint32_t)(mode & 0777U), .size = size, .path = path};
    r->left = size;
    return NULL;
}

static struct gn_slice consume(struct gn_slice *input, size_t len)
{
    const struct gn_slice start = gn_slice_of(input->data, len);
    *input = gn_slice_of(input->data + len, input->len - len);
    return start;
}

enum gn_bundle_event gn_bundle_read(struct gn_bundle_reader *r, struct gn_slice *data, struct gn_slice *input)
{
    GN_CHECK(input->len > 0);
    if (r->problem)
        return GN_BUNDLE_INVALID;
    if (r->left > 0) {
        *data = consume(input, r->left < input->len ? (size_t)r->left : input->len);
        r->left -= data->len;
        return r->record.patterns ? GN_BUNDLE_PATTERNS : GN_BUNDLE_DATA;
    }
    const uint8_t *end = memchr(input->data, '\0', input->len);
    const struct gn_slice piece = consume(input, end ? (size_t)(end - input->data) + 1U : input->len);
    if (piece.len > sizeof r->header - r->header_len) {
        r->problem = "a header is too long";
        return GN_BUNDLE_INVALID;
    }
    memcpy(r->header + r->header_len, piece.data, piece.len);
    r->header_len += piece.len;
    if (!end)
        return GN_BUNDLE_MORE;
    r->header_len = 0;
    r->problem = parse_header(r);
    return r->problem ? GN_BUNDLE_INVALID : r->record.patterns ? GN_BUNDLE_MORE : GN_BUNDLE_RECORD;
}

bool gn_bundle_is_complete(const struct gn_bundle_reader *r)
{
    return !r->problem && r->left == 0 && r->header_len == 0;
}
