/* cli/args/service.c - finds the system service by its data folder and socket. */
#include "cli/args/service.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/check.h"
#include "node/system/os_datadir.h"

/* The time that `ghostnet run &` gets to create the user's data folder, if a script runs the next command at once. */
#define OWN_NODE_GRACE_US 100000U

/* These commands start or stop a node, or use its files directly. They need --data-dir to act on the service. */
static bool is_for_own_node(const char *command)
{
    static const char *const names[] = {"run",  "stop",    "autostart", "backup",      "restore",
                                        "send", "receive", "pair",      "config check"};
    for (size_t i = 0; i < GN_ARRAY_LEN(names); i++) {
        if (strcmp(command, names[i]) == 0)
            return true;
    }
    return false;
}

static bool is_missing(const char *path)
{
    return access(path, F_OK) != 0 && errno == ENOENT;
}

/* Returns 0 if this user may connect to the socket in `folder`, and an errno value otherwise. */
static int socket_error(const char *folder)
{
    char path[PATH_MAX];
    if (gn_datadir_join(path, folder, "api.sock"))
        return ENAMETOOLONG;
    return access(path, W_OK) == 0 ? 0 : errno;
}

void gn_cli_service_choose(struct gn_cli *cli)
{
    if (gn_datadir_default(cli->data_dir))
        cli->data_dir[0] = '\0';
    const char *system = gn_datadir_system();
    if (!system || is_for_own_node(cli->command->name) || !is_missing(cli->data_dir) || socket_error(system))
        return;
    (void)usleep(OWN_NODE_GRACE_US);
    if (is_missing(cli->data_dir))
        (void)snprintf(cli->data_dir, sizeof cli->data_dir, "%s", system);
}

const char *gn_cli_service_hint(const struct gn_cli *cli)
{
    char own[PATH_MAX];
    const char *system = gn_datadir_system();
    if (!system || (strcmp(cli->data_dir, system) != 0 && (gn_datadir_default(own) || strcmp(cli->data_dir, own) != 0)))
        return "";
    const int error = socket_error(system);
    if (error == EACCES)
        return ". To use the system service, join the group 'ghostnet' and log in again";
    if (error || strcmp(cli->data_dir, system) == 0)
        return ", or start the system service with 'systemctl start ghostnet'";
    return strcmp(cli->command->name, "stop") == 0 ? ". To stop the system service, run 'systemctl stop ghostnet'"
                                                   : ". To use the system service, pass --data-dir /var/lib/ghostnet";
}

bool gn_cli_service_is_other_user(const struct gn_cli *cli)
{
    char path[PATH_MAX];
    struct stat st;
    /* A node that is still starting has no socket yet, but it owns its data folder. */
    const bool known = gn_datadir_join(path, cli->data_dir, "api.sock") == GN_OK &&
                       (stat(path, &st) == 0 || stat(cli->data_dir, &st) == 0);
    return known && st.st_uid != geteuid();
}
