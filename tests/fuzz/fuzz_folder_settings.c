/* tests/fuzz/fuzz_folder_settings.c - the stored settings of a synced folder. */
#include <string.h>

#include "base/check.h"
#include "node/folders/settings.h"
#include "tests/support/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct gn_folders_settings settings;
    uint8_t again[GN_FOLDERS_SETTINGS_MAX];
    if (!gn_folders_settings_decode(&settings, gn_slice_of(data, size)))
        return 0;
    GN_CHECK(settings.root[0] == '/' && memchr(settings.root, '\0', sizeof settings.root));
    struct gn_folders_settings copy;
    const struct gn_slice encoded = gn_folders_settings_encode(again, &settings);
    GN_CHECK(gn_folders_settings_decode(&copy, encoded) && gn_folders_settings_eq(&copy, &settings));
    /* Encoding restores an input of format 1, except for unknown flags. */
    GN_CHECK(data[0] != 1U || (encoded.len == size && again[0] == 1U && memcmp(again + 2, data + 2, size - 2U) == 0));
    return 0;
}
