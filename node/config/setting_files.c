/* node/config/setting_files.c - computes digests of the files that the settings refer to. */
#include "node/config/setting_files.h"

#include <sodium.h>
#include <sys/stat.h>

#include "base/hash.h"
#include "base/os_file.h"

#define FILE_MAX ((size_t)1 << 20)

static struct gn_id digest_file(const char *path)
{
    struct gn_id digest = {0};
    struct stat st;
    uint8_t *bytes = NULL;
    size_t len = 0;
    if (stat(path, &st) != 0 || !S_ISREG(st.st_mode) ||
        gn_os_file_read(gn_alloc_default(), &bytes, &len, path, FILE_MAX))
        return digest;
    const struct gn_slice content = gn_slice_of(bytes, len);
    gn_hash_pieces(digest.b, sizeof digest.b, NULL, 0, &content, 1);
    if (bytes)
        sodium_memzero(bytes, len);
    gn_alloc_free(gn_alloc_default(), bytes);
    return digest;
}

void gn_setting_files_read(struct gn_setting_files *out, const struct gn_config *config)
{
    static const enum gn_config_key keys[GN_SETTING_FILES] = {GN_CONF_NETWORK_KEY, GN_CONF_TURN_LOGIN, GN_CONF_API_CERT,
                                                              GN_CONF_API_KEY};
    for (size_t i = 0; i < GN_SETTING_FILES; i++) {
        out->files[i].key = keys[i];
        out->files[i].digest = digest_file(gn_config_text(config, keys[i]));
    }
}
