/* node/web/names.c - replaces the characters and names that Windows forbids, and numbers names that collide. */
#include "node/web/names.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <wchar.h>
#include <wctype.h>

#include "base/check.h"
#include "base/hash.h"

#define KEY_BYTES 16U

/* Windows treats these names as devices, even with an extension. */
static bool is_device_name(const char *name)
{
    static const char *const devices[] = {"con", "prn", "aux", "nul", "conin$", "conout$"};
    size_t len = strcspn(name, ".");
    while (len > 0 && name[len - 1U] == ' ')
        len--;
    for (size_t i = 0; i < GN_ARRAY_LEN(devices); i++)
        if (len == strlen(devices[i]) && strncasecmp(name, devices[i], len) == 0)
            return true;
    if (strncasecmp(name, "com", 3) != 0 && strncasecmp(name, "lpt", 3) != 0)
        return false;
    /* The superscript digits 1, 2 and 3 count as digits too. */
    return (len == 4 && strchr("0123456789", name[3])) ||
           (len == 5 && name[3] == '\xc2' && strchr("\xb9\xb2\xb3", name[4]));
}

static void make_portable(char out[GN_WEB_NAME_MAX], struct gn_slice name, bool is_folder)
{
    char text[GN_WEB_NAME_MAX + 1U] = "_";
    size_t len = 1;
    for (size_t at = 0; at < name.len && at < GN_NAME_COMPONENT_MAX;) {
        uint32_t unsafe = 0;
        const size_t char_len = gn_name_next_char(&unsafe, gn_slice_of(name.data + at, name.len - at));
        const bool is_forbidden = unsafe || strchr("<>:\"\\|?*", name.data[at]) || len + char_len >= sizeof text;
        memcpy(text + len, is_forbidden ? (const uint8_t *)"_" : name.data + at, is_forbidden ? 1U : char_len);
        len += is_forbidden ? 1U : char_len;
        at += char_len;
    }
    gn_path_number(out, len == 1 || is_device_name(text + 1) ? text : text + 1, 1, is_folder);
    char *last = out + strlen(out) - 1;
    if (*last == '.' || *last == ' ')
        *last = '_';
}

/* Hashes the converted path in upper case, because NTFS compares names in that form. */
static void hash_folded(uint8_t out[KEY_BYTES], const struct gn_web_names *n)
{
    uint32_t folded[GN_WEB_PATH_MAX];
    size_t len = 0;
    for (const uint8_t *at = (const uint8_t *)n->converted; *at;) {
        const size_t char_len = *at < 0x80U ? 1U : *at < 0xe0U ? 2U : *at < 0xf0U ? 3U : 4U;
        wint_t c = char_len == 1 ? *at : *at & (0x7fU >> char_len);
        for (size_t i = 1; i < char_len; i++)
            c = c << 6U | (at[i] & 0x3fU);
        folded[len++] = n->unicode ? towupper_l(c, n->unicode) : towupper(c);
        at += char_len;
    }
    const struct gn_slice text = gn_slice_of(folded, len * sizeof *folded);
    gn_hash_pieces(out, KEY_BYTES, NULL, 0, &text, 1);
}

/* Writes `name` at n->converted + at, with a number if the resulting path is taken. */
static enum gn_err claim_name(struct gn_web_names *n, size_t at, const char *name, bool is_folder)
{
    uint8_t plain_key[KEY_BYTES], key[KEY_BYTES];
    void *value = NULL;
    if (at + GN_WEB_NAME_MAX >= GN_WEB_PATH_MAX)
        return GN_E_LIMIT;
    gn_path_number(n->converted + at, name, 1, is_folder);
    hash_folded(plain_key, n);
    enum gn_err err = gn_map_add(&n->taken, &value, plain_key);
    while (err == GN_E_EXISTS) {
        n->is_numbered = true;
        uint32_t *repeats = gn_map_get(&n->taken, plain_key);
        gn_path_number(n->converted + at, name, ++*repeats + 1U, is_folder);
        hash_folded(key, n);
        err = gn_map_add(&n->taken, &value, key);
    }
    return err;
}

void gn_web_names_init(struct gn_web_names *n)
{
    gn_map_init(&n->taken, gn_alloc_default(), KEY_BYTES, sizeof(uint32_t), 0);
    n->unicode = newlocale(LC_CTYPE_MASK, "C.UTF-8", (locale_t)0);
    n->given[0] = n->converted[0] = '\0';
}

void gn_web_names_fini(struct gn_web_names *n)
{
    gn_map_fini(&n->taken);
    if (n->unicode)
        freelocale(n->unicode);
}

enum gn_err gn_web_names_convert(struct gn_web_names *n, const char *path, bool is_folder, bool is_new_root)
{
    char name[GN_WEB_NAME_MAX];
    size_t at = 0, converted_at = 0, len = strcspn(path, "/");
    n->is_altered = n->is_numbered = false;
    if (strlen(path) >= sizeof n->given)
        return GN_E_LIMIT;
    /* The folders that the previous path has too keep their converted names. */
    for (; !is_new_root && path[at + len] && strncmp(path, n->given, at + len + 1U) == 0;
         len = strcspn(path + at, "/")) {
        at += len + 1U;
        converted_at += strcspn(n->converted + converted_at, "/") + 1U;
    }
    for (;; len = strcspn(path + at, "/")) {
        const bool is_last = path[at + len] == '\0';
        make_portable(name, gn_slice_of(path + at, len), is_folder || !is_last);
        n->is_altered = n->is_altered || strlen(name) != len || memcmp(name, path + at, len) != 0;
        const enum gn_err err = claim_name(n, converted_at, name, is_folder || !is_last);
        (void)snprintf(n->given, sizeof n->given, "%s", err ? "" : path);
        if (err || is_last)
            return err;
        converted_at += strlen(n->converted + converted_at);
        n->converted[converted_at++] = '/';
        at += len + 1U;
    }
}
