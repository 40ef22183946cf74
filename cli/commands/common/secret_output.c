/* cli/commands/common/secret_output.c - restricts the permissions of a file that the shell has created for a secret. */
#include "cli/commands/common/secret_output.h"

#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/args/cli.h"

/* With `sudo ghostnet ... > FILE`, the shell of the user who called sudo has created the file. */
static bool is_owned_by_user(const struct stat *st)
{
    const char *sudo_uid = geteuid() == 0 ? getenv("SUDO_UID") : NULL;
    return st->st_uid == geteuid() || (sudo_uid && st->st_uid == strtoul(sudo_uid, NULL, 10));
}

void gn_cli_protect_secret_output(FILE *out)
{
    struct stat st;
    const int fd = fileno(out);
    /* A file with other content, such as a log, has readers whom the user has chosen. */
    if (fstat(fd, &st) != 0 || !S_ISREG(st.st_mode) || st.st_size > 0)
        return;
    if (is_owned_by_user(&st))
        (void)fchmod(fd, st.st_mode & S_IRWXU);
    /* A file system without permissions, such as exFAT, can ignore fchmod without an error. */
    if (fstat(fd, &st) == 0 && (st.st_mode & S_IROTH))
        gn_cli_warn("the output contains a secret, and every user of this machine can read its file, because that file "
                    "has another owner or its file system has no permissions");
}
