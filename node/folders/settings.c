/* node/folders/settings.c - encodes and decodes the stored settings of a synced folder. */
#include "node/folders/settings.h"

#include <string.h>

#define SETTINGS_FORMAT 1U
#define SETTINGS_PAUSED 1U

struct gn_slice gn_folders_settings_encode(uint8_t out[GN_FOLDERS_SETTINGS_MAX],
                                           const struct gn_folders_settings *settings)
{
    const size_t len = strlen(settings->root);
    out[0] = SETTINGS_FORMAT;
    out[1] = settings->paused ? SETTINGS_PAUSED : 0;
    memcpy(out + 2, settings->root, len + 1U);
    return gn_slice_of(out, 2U + len);
}

bool gn_folders_settings_decode(struct gn_folders_settings *out, struct gn_slice bytes)
{
    if (bytes.len < 3U || bytes.len >= GN_FOLDERS_SETTINGS_MAX || bytes.data[0] != SETTINGS_FORMAT ||
        bytes.data[2] != '/')
        return false;
    if (memchr(bytes.data + 2, '\0', bytes.len - 2U)) /* A truncated path would name another directory. */
        return false;
    *out = (struct gn_folders_settings){.paused = (bytes.data[1] & SETTINGS_PAUSED) != 0};
    memcpy(out->root, bytes.data + 2, bytes.len - 2U);
    return true;
}
