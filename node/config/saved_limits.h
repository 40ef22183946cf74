/* node/config/saved_limits.h - limits.ini, in which a node saves limits if it may not write its configuration file.
 *
 * The file is in the data folder, and has the syntax of config.ini. It overrides the configuration file, and
 * command-line options override both.
 */
#ifndef GN_NODE_CONFIG_SAVED_LIMITS_H
#define GN_NODE_CONFIG_SAVED_LIMITS_H

#include "node/config/edit.h"

#define GN_SAVED_LIMITS_FILE "limits.ini"

/* Adds the saved limits of the data folder `folder` to `c`. A missing file is not an error. Returns GN_E_INVALID if the
 * file contains an error or a setting that is not a limit, or the error from reading the file. After an error, `why`
 * describes the cause. */
GN_MUST_CHECK enum gn_err gn_saved_limits_read(struct gn_config *c, char why[GN_CONF_EDIT_WHY_MAX], const char *folder);
/* Saves a limit in the configuration file `file`. Uses limits.ini instead if that file exists, or if `file` is
 * write-protected. Sets *source to the file that was chosen. Returns the errors of gn_config_edit. */
GN_MUST_CHECK enum gn_err gn_saved_limits_write(enum gn_config_source *source, char why[GN_CONF_EDIT_WHY_MAX],
                                                const char *folder, const char *file, enum gn_config_key key,
                                                const char *value);

#endif
