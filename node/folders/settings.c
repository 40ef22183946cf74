/* node/folders/settings.c - encodes and decodes the stored settings of a synced folder. */
#include "node/folders/settings.h"

#include "base/check.h"
#include "overlay/folder/engine.h"
#include "overlay/folder/path.h"

#include <string.h>

#include "overlay/folder/engine.h"
#include "overlay/folder/path.h"

#define SETTINGS_PAUSED 1U

enum { FORMAT_ROOT = 1, FORMAT_TABLE = 2 };
enum { KEY_ROOT = 1, KEY_TRASH_AGE = 2, KEY_TRASH_SIZE = 3, KEY_ONLY = 4 };

static void write_row(struct gn_writer *w, uint8_t key, struct gn_slice value)
{
    gn_writer_u8(w, key);
    gn_writer_u16(w, (uint16_t)value.len);
    gn_writer_bytes(w, value.data, value.len);
}

static void write_number(struct gn_writer *w, uint8_t key, uint64_t number)
{
    uint8_t bytes[8];
    gn_store_u64(bytes, number);
    if (number != 0)
        write_row(w, key, gn_slice_of(bytes, sizeof bytes));
}

struct gn_slice gn_folders_settings_encode(uint8_t out[GN_FOLDERS_SETTINGS_MAX],
                                           const struct gn_folders_settings *settings)
{
    const bool has_table = settings->trash_age_s != 0 || settings->trash_size != 0 || settings->only_len > 0;
    struct gn_writer w;
    gn_writer_init(&w, out, GN_FOLDERS_SETTINGS_MAX);
    gn_writer_u8(&w, has_table ? FORMAT_TABLE : FORMAT_ROOT);
    gn_writer_u8(&w, settings->paused ? SETTINGS_PAUSED : 0);
    if (has_table)
        write_row(&w, KEY_ROOT, gn_slice_str(settings->root));
    else
        gn_writer_bytes(&w, settings->root, strlen(settings->root));
    write_number(&w, KEY_TRASH_AGE, settings->trash_age_s);
    write_number(&w, KEY_TRASH_SIZE, settings->trash_size);
    if (settings->only_len > 0)
        write_row(&w, KEY_ONLY, gn_slice_of(settings->only, settings->only_len));
    GN_CHECK(!w.overflow);
    return gn_slice_of(out, w.len);
}

static bool read_only_paths(struct gn_folders_settings *out, struct gn_slice value)
{
    if (value.len == 0 || value.len > sizeof out->only || value.data[value.len - 1U] != '\0')
        return false;
    memcpy(out->only, value.data, value.len);
    out->only_len = value.len;
    for (size_t at = 0, count = 0; at < value.len; at += strlen(out->only + at) + 1U) {
        if (++count > GN_FOLDER_ONLY_MAX || !gn_folder_path_ok(gn_slice_str(out->only + at)))
            return false;
    }
    return true;
}

static bool read_row(struct gn_folders_settings *out, unsigned key, struct gn_slice value)
{
    if (key == KEY_ONLY)
        return read_only_paths(out, value);
    if (key == KEY_TRASH_AGE || key == KEY_TRASH_SIZE) {
        *(key == KEY_TRASH_AGE ? &out->trash_age_s : &out->trash_size) = value.len == 8U ? gn_load_u64(value.data) : 0;
        return value.len == 8U;
    }
    /* A truncated path would name another directory. */
    if (key != KEY_ROOT || value.len == 0 || value.len >= sizeof out->root || memchr(value.data, '\0', value.len))
        return false;
    memcpy(out->root, value.data, value.len);
    return true;
}

bool gn_folders_settings_decode(struct gn_folders_settings *out, struct gn_slice bytes)
{
    struct gn_reader r;
    gn_reader_init(&r, bytes);
    const uint8_t format = gn_reader_u8(&r);
    *out = (struct gn_folders_settings){.paused = (gn_reader_u8(&r) & SETTINGS_PAUSED) != 0};
    bool is_valid =
        !r.failed && (format == FORMAT_TABLE ||
                      (format == FORMAT_ROOT && read_row(out, KEY_ROOT, gn_reader_take(&r, gn_reader_left(&r)))));
    for (unsigned last = 0; is_valid && gn_reader_left(&r) > 0;) {
        const unsigned key = gn_reader_u8(&r);
        const struct gn_slice value = gn_reader_take(&r, gn_reader_u16(&r));
        is_valid = !r.failed && key > last && read_row(out, key, value);
        last = key;
    }
    return is_valid && out->root[0] == '/';
}

bool gn_folders_settings_eq(const struct gn_folders_settings *a, const struct gn_folders_settings *b)
{
    return a->paused == b->paused && strcmp(a->root, b->root) == 0 && a->trash_age_s == b->trash_age_s &&
           a->trash_size == b->trash_size && a->only_len == b->only_len && memcmp(a->only, b->only, a->only_len) == 0;
}

bool gn_folders_settings_select(struct gn_folders_settings *s, const char *path)
{
    size_t paths = 0;
    for (size_t at = 0; at < s->only_len; at++)
        paths += s->only[at] == '\0';
    if (paths >= GN_FOLDER_ONLY_MAX || strlen(path) >= sizeof s->only - s->only_len)
        return false;
    memcpy(s->only + s->only_len, path, strlen(path) + 1U);
    s->only_len += strlen(path) + 1U;
    return true;
}

bool gn_folders_settings_deselects(const struct gn_folders_settings *before, const struct gn_folders_settings *after)
{
    bool drops = before->only_len == 0;
    for (size_t at = 0; at < before->only_len; at += strlen(before->only + at) + 1U)
        drops |= !gn_folder_path_within_any(before->only + at, gn_slice_of(after->only, after->only_len));
    return drops && after->only_len > 0;
}
