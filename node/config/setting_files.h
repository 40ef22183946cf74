/* node/config/setting_files.h - detects changes in the files that settings name: keys, logins and certificates.
 *
 * Life: a plain value. Threads: one owner. Purity: reads files.
 */
#ifndef GN_NODE_CONFIG_SETTING_FILES_H
#define GN_NODE_CONFIG_SETTING_FILES_H

#include "base/id.h"
#include "node/config/config.h"

#define GN_SETTING_FILES 4U

struct gn_setting_files {
    struct {
        enum gn_config_key key;
        struct gn_id digest; /* zero if the setting is empty, or the file is unreadable or not a regular file */
    } files[GN_SETTING_FILES];
};

/* Fills `out` with the digests of the files that `config` names. A pipe is not read. */
void gn_setting_files_read(struct gn_setting_files *out, const struct gn_config *config);

#endif
