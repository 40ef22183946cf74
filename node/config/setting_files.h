/* node/config/setting_files.h - detects changes in the secret files and certificates that the settings refer to. */
#ifndef GN_NODE_CONFIG_SETTING_FILES_H
#define GN_NODE_CONFIG_SETTING_FILES_H

#include "base/id.h"
#include "node/config/config.h"

#define GN_SETTING_FILES 9U

struct gn_setting_files {
    struct {
        enum gn_config_key key;
        /* Hash of the file's content. It is all zeros if the setting is empty, or if the file is unreadable or not a
         * regular file. */
        struct gn_id digest;
    } files[GN_SETTING_FILES];
};

/* Fills `out` with the digests of the files that `config` refers to. Pipes are skipped. */
void gn_setting_files_read(struct gn_setting_files *out, const struct gn_config *config);

#endif
