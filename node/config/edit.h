/* node/config/edit.h - changes one setting in a configuration file, and keeps the other lines and all comments. */
#ifndef GN_NODE_CONFIG_EDIT_H
#define GN_NODE_CONFIG_EDIT_H

#include "node/config/config.h"

#define GN_CONF_EDIT_WHY_MAX 512U

/* Sets `key` to `value` in the file at `path`, and creates the file if it does not exist. `key` must be a size, a
 * count or a boolean, and `value` must be valid for it. The file is replaced atomically, as UTF-8 with LF line endings.
 * If `path` is a symbolic link, its target is edited. Returns GN_E_INVALID if the file already contains errors, or the
 * error from reading or writing the file. After an error, `why` describes the cause. */
GN_MUST_CHECK enum gn_err gn_config_edit(char why[GN_CONF_EDIT_WHY_MAX], const char *path, enum gn_config_key key,
                                         const char *value);

#endif
