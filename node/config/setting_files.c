/* node/config/setting_files.c - computes digests of the files that the settings refer to. */
#include "node/config/setting_files.h"

#include <sodium.h>
#include <sys/stat.h>

#include "base/hash.h"
#include "base/os_file.h"

#define FILE_MAX ((size_t)1 << 20)

/* Returns the digest of the `earlier` files and the file at `path`. */
static struct gn_id digest_file(struct gn_id earlier, const char *path)
{
    struct gn_id digest = earlier;
    struct stat st;
    uint8_t *bytes = NULL;
    size_t len = 0;
    if (stat(path, &st) != 0 || !S_ISREG(st.st_mode) ||
        gn_os_file_read(gn_alloc_default(), &bytes, &len, path, FILE_MAX))
        return digest;
    const struct gn_slice content = gn_slice_of(bytes, len);
    gn_hash_pieces(digest.b, sizeof digest.b, earlier.b, sizeof earlier.b, &content, 1);
    if (bytes)
        sodium_memzero(bytes, len);
    gn_alloc_free(gn_alloc_default(), bytes);
    return digest;
}

void gn_setting_files_read(struct gn_setting_files *out, const struct gn_config *config)
{
    static const enum gn_config_key keys[GN_SETTING_FILES] = {
        GN_CONF_NETWORK_KEY,    GN_CONF_TURN_LOGIN, GN_CONF_API_CERT,    GN_CONF_API_KEY,       GN_CONF_API_TOKEN,
        GN_CONF_API_READ_TOKEN, GN_CONF_JOIN_SPACE, GN_CONF_JOIN_FOLDER, GN_CONF_API_TOKEN_LIST};
    for (size_t i = 0; i < GN_SETTING_FILES; i++) {
        out->files[i].key = keys[i];
        out->files[i].digest = (struct gn_id){0};
        for (size_t k = 0; k < gn_config_len(config, keys[i]); k++)
            out->files[i].digest = digest_file(out->files[i].digest, gn_config_text_at(config, keys[i], k));
    }
}
