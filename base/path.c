/* base/path.c - compares paths, and builds the names of received files. */
#include "base/path.h"

#include <stdio.h>
#include <string.h>

#include "base/utf8.h"

#define EXTENSION_MAX 16U
#define TAR_LEN 4U

const char *gn_path_below(const char *folder, const char *path)
{
    const size_t len = strlen(folder);
    if (strncmp(path, folder, len) != 0 || (path[len] != '/' && path[len] != '\0'))
        return NULL;
    return path + len + (path[len] == '/');
}

bool gn_path_is_part(const char *path)
{
    const char *dot = strrchr(path, '.');
    return dot && strcmp(dot, GN_PATH_PART_SUFFIX) == 0;
}

void gn_path_unhide(char *name)
{
    if (name[0] == '.')
        name[0] = '_';
}

static bool starts_with_tar(const char *text)
{
    for (size_t i = 0; i < TAR_LEN; i++)
        if (text[i] != ".tar"[i] && text[i] != ".TAR"[i])
            return false;
    return true;
}

const char *gn_path_extension(const char *name)
{
    const char *dot = strrchr(name, '.');
    if (!dot || dot == name || strlen(dot) > EXTENSION_MAX)
        return "";
    return (size_t)(dot - name) > TAR_LEN && starts_with_tar(dot - TAR_LEN) ? dot - TAR_LEN : dot;
}

void gn_path_number(char out[GN_NAME_COMPONENT_MAX + 1U], const char *name, uint32_t number, bool is_folder)
{
    char suffix[16] = "";
    const char *extension = is_folder ? "" : gn_path_extension(name);
    if (number > 1)
        (void)snprintf(suffix, sizeof suffix, " (%u)", number);
    const size_t stem_len = gn_utf8_cut((const uint8_t *)name, strlen(name) - strlen(extension),
                                        GN_NAME_COMPONENT_MAX - strlen(suffix) - strlen(extension));
    (void)snprintf(out, GN_NAME_COMPONENT_MAX + 1U, "%.*s%s%s", (int)stem_len, name, suffix, extension);
}
