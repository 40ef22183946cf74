/* node/system/layout.c - the table of the data folder's entries. */
#include "node/system/layout.h"

#include "base/check.h"

static const struct gn_layout_entry layout[] = {
    {"identity.key", GN_LAYOUT_FILE, .is_secret = true},
    {"api.token", GN_LAYOUT_FILE, .is_secret = true},
    {"tokens.json", GN_LAYOUT_FILE, .is_secret = true},
    {"api.key", GN_LAYOUT_FILE, .is_secret = true},
    {"relay.key", GN_LAYOUT_FILE, .is_secret = true},
    {"*.key", GN_LAYOUT_FILE, .is_secret = true}, /* `ghostnet pair` stores network keys under such names. */
    {.name = "api.crt", .kind = GN_LAYOUT_FILE},
    {.name = "relay.crt", .kind = GN_LAYOUT_FILE},
    {.name = "config.ini", .kind = GN_LAYOUT_FILE},
    {.name = "limits.ini", .kind = GN_LAYOUT_FILE},
    {.name = "network.id", .kind = GN_LAYOUT_FILE},
    {.name = "secrets.path", .kind = GN_LAYOUT_FILE},
    {.name = "store", .kind = GN_LAYOUT_DATABASE},
    {.name = "spaces", .kind = GN_LAYOUT_DATABASE},
    {.name = "folders", .kind = GN_LAYOUT_DATABASES},
    {.name = "blobs", .kind = GN_LAYOUT_BLOBS},
    {"api.sock", GN_LAYOUT_FILE, .is_disposable = true},
    {"lock", GN_LAYOUT_FILE, .is_disposable = true},
    {"moved", GN_LAYOUT_FILE, .is_disposable = true},
    /* A backup contains the file that config.path names, as config.ini. */
    {"config.path", GN_LAYOUT_FILE, .is_disposable = true},
    {"backup", GN_LAYOUT_SCRATCH, .is_disposable = true},
    {"restore.part", GN_LAYOUT_SCRATCH, .is_disposable = true},
};

const struct gn_layout_entry *gn_layout_at(size_t index)
{
    return index < GN_ARRAY_LEN(layout) ? &layout[index] : NULL;
}
