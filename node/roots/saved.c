/* node/roots/saved.c - reads and writes roots.json. */
#include "node/roots/saved.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/alloc.h"
#include "base/os_file.h"
#include "base/os_owned.h"
#include "node/system/os_datadir.h"
#include "rpc/api/roots.h"

#define ROOTS_FILE "roots.json"
#define ROOTS_FORMAT 1
#define ROOTS_FILE_MAX ((size_t)1 << 20U)

static enum gn_err parse_roots(json_t **out, const uint8_t *text, size_t len)
{
    json_t *doc = json_loadb((const char *)text, len, 0, NULL), *list = json_object_get(doc, "roots");
    const json_int_t format = json_integer_value(json_object_get(doc, "format"));
    bool is_valid = format == ROOTS_FORMAT && json_is_array(list) && json_array_size(list) <= GN_API_ROOTS_MAX;
    for (size_t i = 0; is_valid && i < json_array_size(list); i++)
        is_valid = json_is_string(json_array_get(list, i));
    *out = is_valid ? json_incref(list) : NULL;
    json_decref(doc);
    return is_valid ? GN_OK : format > ROOTS_FORMAT ? GN_E_VERSION : GN_E_CORRUPT;
}

enum gn_err gn_saved_roots_load(json_t **out, char why[GN_API_DETAIL_MAX], const char *data_dir)
{
    char path[PATH_MAX];
    uint8_t *text = NULL;
    size_t len = 0;
    *out = NULL;
    enum gn_err err = gn_datadir_join(path, data_dir, ROOTS_FILE);
    if (!err)
        err = gn_os_file_read(gn_alloc_default(), &text, &len, path, ROOTS_FILE_MAX);
    if (!err) {
        err = parse_roots(out, text, len);
    } else if (err == GN_E_NOT_FOUND) {
        *out = json_array();
        err = *out ? GN_OK : GN_E_NO_MEMORY;
    }
    gn_alloc_free(gn_alloc_default(), text);
    if (err)
        (void)snprintf(why, GN_API_DETAIL_MAX, "cannot read " ROOTS_FILE " in the data folder: %s%s", gn_err_text(err),
                       err == GN_E_CORRUPT ? ". Delete the file, and allow the directories again" : "");
    return err;
}

enum gn_err gn_saved_roots_store(char why[GN_API_DETAIL_MAX], const char *data_dir, json_t *list)
{
    char path[PATH_MAX];
    json_t *doc = json_pack("{s:i,s:O}", "format", ROOTS_FORMAT, "roots", list);
    char *text = doc ? json_dumps(doc, JSON_INDENT(2)) : NULL;
    enum gn_err err = text ? gn_datadir_join(path, data_dir, ROOTS_FILE) : GN_E_NO_MEMORY;
    if (!err)
        err = gn_os_owned_write(path, text, strlen(text), GN_OWNED_SECRET);
    free(text);
    json_decref(doc);
    if (err)
        (void)snprintf(why, GN_API_DETAIL_MAX, "cannot write " ROOTS_FILE " in the data folder: %s", gn_err_text(err));
    return err;
}
