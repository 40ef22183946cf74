/* overlay/folder/path.c - validates and splits the paths of a synced folder, and builds conflict names. */
#include "overlay/folder/path.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "base/hash.h"

#define EXTENSION_MAX 16U

/* Reads one character of `name` as case-insensitive file systems compare it, and appends at most two bytes to `out`.
 * Returns the number of bytes read. HFS+ and ext4 skip several invisible characters, which all have a lead byte of
 * 0xc2 or more, so every non-ASCII byte is dropped except the three characters that fold to "s" or "st". */
static size_t fold_character(char *out, size_t *out_len, struct gn_slice name)
{
    static const struct {
        const char *from, *to;
    } folds[] = {{"\xc5\xbf", "s"}, {"\xef\xac\x85", "st"}, {"\xef\xac\x86", "st"}};
    const uint8_t c = name.data[0];
    if (c < 0x80U) {
        out[(*out_len)++] = (char)(c >= 'A' && c <= 'Z' ? c - 'A' + 'a' : c);
        return 1;
    }
    for (size_t i = 0; i < GN_ARRAY_LEN(folds); i++) {
        const size_t len = strlen(folds[i].from);
        if (name.len >= len && memcmp(name.data, folds[i].from, len) == 0) {
            memcpy(out + *out_len, folds[i].to, strlen(folds[i].to));
            *out_len += strlen(folds[i].to);
            return len;
        }
    }
    return 1;
}

/* Windows file systems also ignore trailing dots and spaces, read ':' as the start of a stream's name, and accept the
 * short name "GHOSTN~1". */
static bool is_reserved(struct gn_slice name)
{
    char folded[GN_FOLDER_NAME_MAX + 1U];
    size_t len = 0;
    for (size_t at = 0; at < name.len && name.data[at] != ':' && name.data[at] != '\\';)
        at += fold_character(folded, &len, gn_slice_of(name.data + at, name.len - at));
    while (len > 0 && (folded[len - 1U] == '.' || folded[len - 1U] == ' '))
        len--;
    folded[len] = '\0';
    return strcmp(folded, GN_FOLDER_OWN_DIR) == 0 || (len == 8U && memcmp(folded, "ghostn~", 7) == 0);
}

bool gn_folder_path_ok(struct gn_slice path)
{
    if (path.len == 0 || path.len > GN_FOLDER_PATH_MAX || memchr(path.data, 0, path.len))
        return false;
    for (size_t start = 0, end = 0; end <= path.len; end++) {
        if (end < path.len && path.data[end] != '/')
            continue;
        const struct gn_slice name = gn_slice_of(path.data + start, end - start);
        if (name.len > GN_FOLDER_NAME_MAX || (name.len <= 2U && memcmp(name.data, "..", name.len) == 0) ||
            is_reserved(name))
            return false;
        start = end + 1U;
    }
    return true;
}

const char *gn_folder_path_name(const char *path)
{
    const char *slash = strrchr(path, '/');
    return slash ? slash + 1 : path;
}

struct gn_slice gn_folder_path_parent(const char *path)
{
    const char *slash = strrchr(path, '/');
    return gn_slice_of(path, slash ? (size_t)(slash - path) : 0);
}

bool gn_folder_path_within(const char *path, const char *dir)
{
    const size_t len = strlen(dir);
    return len == 0 || (strncmp(path, dir, len) == 0 && (path[len] == '\0' || path[len] == '/'));
}

bool gn_folder_path_within_any(const char *path, struct gn_slice dirs)
{
    const char *first = (const char *)dirs.data;
    for (size_t at = 0; at < dirs.len; at += strlen(first + at) + 1U) {
        if (gn_folder_path_within(path, first + at))
            return true;
    }
    return false;
}

struct gn_folder_path_id gn_folder_path_id(struct gn_slice path)
{
    struct gn_folder_path_id id;
    gn_hash_pieces(id.b, sizeof id.b, NULL, 0, &path, 1);
    return id;
}

/* Returns the UTC date as the number YYYYMMDD. Times before 1970 count as 1970. */
static unsigned date_of(int64_t time_ns)
{
    static const uint8_t month_days[12] = {31, 28, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31};
    unsigned days = time_ns > 0 ? (unsigned)(time_ns / (INT64_C(86400) * 1000000000)) : 0;
    for (unsigned year = 1970;; year++) {
        const bool leap = year % 4U == 0 && (year % 100U != 0 || year % 400U == 0);
        for (unsigned month = 0; month < 12U; month++) {
            const unsigned len = month_days[month] + (month == 1U && leap ? 1U : 0U);
            if (days < len)
                return year * 10000U + (month + 1U) * 100U + days + 1U;
            days -= len;
        }
    }
}

size_t gn_folder_path_cut(struct gn_slice name, size_t max)
{
    if (name.len <= max)
        return name.len;
    while (max > 0 && (name.data[max] & 0xc0U) == 0x80U)
        max--;
    return max;
}

const char *gn_folder_path_extension(const char *path)
{
    const char *name = gn_folder_path_name(path);
    const char *extension = strrchr(name, '.');
    return !extension || extension == name || strlen(extension) > EXTENSION_MAX ? name + strlen(name) : extension;
}

bool gn_folder_path_conflict(char out[GN_FOLDER_PATH_MAX + 1U], const char *path, const struct gn_folder_conflict *c,
                             unsigned attempt)
{
    char member[GN_ID_TEXT_LEN + 1], number[16] = "", tail[96];
    const char *name = gn_folder_path_name(path);
    const char *extension = gn_folder_path_extension(path);
    gn_id_print(member, &c->member);
    if (attempt > 0)
        (void)snprintf(number, sizeof number, "-%u", attempt + 1U);
    const size_t tail_len =
        (size_t)snprintf(tail, sizeof tail, "%s%.8s-%u-%04x%" PRIx64 "%s%s",
                         c->is_restored ? GN_FOLDER_RESTORED_TAG : GN_FOLDER_CONFLICT_TAG, member, date_of(c->mtime_ns),
                         (unsigned)(c->actor & 0xffffU), c->counter, number, extension);
    const size_t dir_len = (size_t)(name - path);
    if (dir_len + tail_len > GN_FOLDER_PATH_MAX)
        return false;
    const size_t left = GN_FOLDER_PATH_MAX - dir_len;
    const size_t name_max = left < GN_FOLDER_NAME_MAX ? left : GN_FOLDER_NAME_MAX;
    const size_t stem_len = gn_folder_path_cut(gn_slice_of(name, (size_t)(extension - name)), name_max - tail_len);
    memcpy(out, path, dir_len + stem_len);
    memcpy(out + dir_len + stem_len, tail, tail_len + 1U);
    return true;
}

bool gn_folder_path_is_conflict(const char *path)
{
    return strstr(gn_folder_path_name(path), GN_FOLDER_CONFLICT_TAG) != NULL;
}

/* Returns the end of the member, the date, the stamp and the number that follow GN_FOLDER_CONFLICT_TAG, or NULL. */
static const char *skip_conflict_facts(const char *p)
{
    static const char digits[] = "0123456789";
    if (strspn(p, "abcdefghijklmnopqrstuvwxyz234567") != 8U || p[8] != '-' || strspn(p + 9, digits) != 8U ||
        p[17] != '-')
        return NULL;
    const size_t stamp_len = strspn(p + 18, "0123456789abcdef");
    p += 18U + stamp_len;
    if (*p == '-')
        p += 1U + strspn(p + 1, digits);
    return stamp_len > 4U && (*p == '\0' || *p == '.') ? p : NULL;
}

static const char *find_facts(const char *copy, const char *tag_text)
{
    const char *facts = NULL;
    for (const char *p = gn_folder_path_name(copy); (p = strstr(p, tag_text)); p++)
        facts = p + strlen(tag_text);
    return facts;
}

const char *gn_folder_path_conflict_facts(const char *copy)
{
    return find_facts(copy, GN_FOLDER_CONFLICT_TAG);
}

static bool find_original(char *out, const char *copy, const char *tag_text)
{
    const char *facts = find_facts(copy, tag_text);
    const char *tag = facts ? facts - strlen(tag_text) : NULL;
    const char *extension = tag && tag != gn_folder_path_name(copy) ? skip_conflict_facts(facts) : NULL;
    if (extension && out) {
        memcpy(out, copy, (size_t)(tag - copy));
        memcpy(out + (tag - copy), extension, strlen(extension) + 1U);
    }
    return extension && (!out || gn_folder_path_ok(gn_slice_str(out)));
}

bool gn_folder_path_original(char *out, const char *copy)
{
    return find_original(out, copy, GN_FOLDER_CONFLICT_TAG);
}

bool gn_folder_path_restored_original(char *out, const char *copy)
{
    return find_original(out, copy, GN_FOLDER_RESTORED_TAG);
}

bool gn_folder_path_is_rules(const char *path)
{
    return strcmp(path, GN_FOLDER_SHARED_IGNORE) == 0 ||
           (strncmp(path, GN_FOLDER_RULES_COPY, strlen(GN_FOLDER_RULES_COPY)) == 0 && !strchr(path, '/'));
}
