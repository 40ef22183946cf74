/* node/config/edit.h - changes settings in a configuration file, and keeps the other lines and all comments. */
#ifndef GN_NODE_CONFIG_EDIT_H
#define GN_NODE_CONFIG_EDIT_H

#include "node/config/config.h"

#define GN_CONF_EDIT_WHY_MAX 512U

/* The new values of one setting. They take the position of the first value that is removed. */
struct gn_config_change {
    enum gn_config_key key;
    const char *const *values; /* A value that the file keeps anyway is not added again. */
    size_t len;
    /* Returns true for each value in the file that stays. If this field is NULL, no value stays. */
    bool (*keeps)(void *data, const char *value);
    bool comments_out; /* If true, the line of a value that does not stay becomes a comment. */
};

struct gn_config_edit {
    const struct gn_config_change *changes;
    size_t len;
    const char *unknown; /* An unknown setting to remove, as SECTION.NAME or NAME, or NULL. */
    /* If this is not NULL, the edit may leave errors in the file, provided that it removes at least one. The buffer of
     * GN_CONF_WHY_MAX bytes receives the first remaining error. */
    char *remaining_error;
    bool validates; /* If true, an edit is refused if it would keep a node from starting. */
    /* Called after the file was written, unless it is NULL. If it returns false, the old file is restored. */
    bool (*confirm)(void *data);
    void *data;
};

/* Applies `edit` to the file at `path`, and creates the file with mode 0600 if it does not exist. The file is replaced
 * atomically, as UTF-8, and keeps its line endings, owner and mode. If `path` is a symbolic link, its target is
 * edited. Concurrent edits wait for each other. Returns GN_E_INVALID if the result would contain errors,
 * GN_E_NOT_FOUND if the unknown setting is not in the file, GN_E_CANCELLED if the old file was restored, or the error
 * from reading or writing the file. After an error, `why` describes the cause. */
GN_MUST_CHECK enum gn_err gn_config_edit_apply(char why[GN_CONF_EDIT_WHY_MAX], const char *path,
                                               const struct gn_config_edit *edit);
/* Works like gn_config_edit_apply, and sets `key` to one value. */
GN_MUST_CHECK enum gn_err gn_config_edit(char why[GN_CONF_EDIT_WHY_MAX], const char *path, enum gn_config_key key,
                                         const char *value);

#endif
