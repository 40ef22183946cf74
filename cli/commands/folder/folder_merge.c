/* cli/commands/folder/folder_merge.c - asks the user before a join sends the files that a directory already has. */
#include "cli/commands/folder/folder_merge.h"

#include <dirent.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "cli/commands/common/prompt.h"
#include "cli/commands/folder/folder_id.h"
#include "overlay/folder/disk.h"

#define DEPTH_MAX 128U
#define NOTICE_MAX 1280U

static DIR *open_listing(int parent, const char *name)
{
    const int fd = openat(parent, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    DIR *dir = fd >= 0 ? fdopendir(fd) : NULL;
    if (fd >= 0 && !dir)
        (void)close(fd);
    return dir;
}

/* A subdirectory that cannot be listed counts as one file, because the node may be able to read it. */
static size_t count_existing_files(const char *directory)
{
    DIR *stack[DEPTH_MAX] = {opendir(directory)};
    size_t files = 0;
    for (size_t depth = stack[0] ? 1 : 0; depth > 0;) {
        const struct dirent *entry = readdir(stack[depth - 1U]);
        if (!entry) {
            (void)closedir(stack[--depth]);
            continue;
        }
        const char *name = entry->d_name;
        if (strcmp(name, ".") == 0 || strcmp(name, "..") == 0 || strcmp(name, GN_FOLDER_OWN_DIR) == 0)
            continue;
        DIR *child = depth < DEPTH_MAX ? open_listing(dirfd(stack[depth - 1U]), name) : NULL;
        if (child)
            stack[depth++] = child;
        else
            files++;
    }
    return files;
}

int gn_cli_folder_confirm_merge(struct gn_cli *cli, const char *directory)
{
    struct gn_cli_folder folder;
    char shown[1024], notice[NOTICE_MAX], refusal[2U * NOTICE_MAX];
    if (gn_cli_value(cli, "yes"))
        return GN_EXIT_DONE;
    const int code = gn_cli_folder_look_up(cli, &folder, directory);
    /* A writer has already sent its files, but a read-only member may have files of its own. */
    if (code || (*folder.id && !folder.is_reader && !gn_cli_value(cli, "replace")))
        return code;
    const size_t files = count_existing_files(directory);
    if (files == 0)
        return GN_EXIT_DONE;
    gn_cli_sanitize(shown, sizeof shown, directory);
    (void)snprintf(notice, sizeof notice,
                   "%s already has %zu file%s. Every member of the folder receives the files that are not ignored",
                   shown, files, gn_cli_plural((double)files));
    (void)snprintf(refusal, sizeof refusal, "nothing was sent. %s. To keep your files private, choose a new directory",
                   notice);
    return gn_prompt_confirm(cli, GN_PROMPT_REFUSE, refusal, "%s.\nMerge the directory with the folder?", notice);
}
