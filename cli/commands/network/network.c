/* cli/commands/network/network.c - the command `network new-key`, which creates the key of a private network. */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/id.h"
#include "base/os_io.h"
#include "base/os_random.h"
#include "cli/commands/common/cmd.h"
#include "cli/commands/common/secret_output.h"
#include "node/system/os_owner.h"
#include "rpc/json/json.h"

#define DEFAULT_FILE "network.key"
#define KEY_LEN (GN_ID_TEXT_LEN + 1U) /* The key is 256 random bits in base32, followed by a newline. */

/* Writes the key to a new file with mode 0600. Never overwrites a file, because losing a key cuts a node off from
 * its network. */
static int write_file(const char *path, const char key[KEY_LEN])
{
    int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC | O_NOFOLLOW, 0600);
    if (fd < 0 && errno == EEXIST)
        return gn_cli_fail(GN_EXIT_FAILED, "refusing to overwrite the existing file %s. Choose another name", path);
    if (fd < 0)
        return gn_cli_fail(GN_EXIT_FAILED, "cannot create %s: %s", path, strerror(errno));
    bool good = fchmod(fd, 0600) == 0 && gn_os_io_write(fd, key, KEY_LEN) == GN_OK && fsync(fd) == 0;
    int why = errno;
    if (close(fd) != 0 && good) {
        good = false;
        why = errno;
    }
    if (good) {
        gn_os_owner_hand_over_new(path);
        return GN_EXIT_DONE;
    }
    (void)unlink(path);
    return gn_cli_fail(GN_EXIT_FAILED, "cannot write %s: %s", path, strerror(why));
}

static int write_stdout(const char key[KEY_LEN])
{
    if (isatty(STDOUT_FILENO))
        return gn_cli_fail(GN_EXIT_REFUSED,
                           "refusing to print a secret key to a terminal. Pass a file name, or use a pipe");
    gn_cli_protect_secret_output(stdout);
    return gn_os_io_write(STDOUT_FILENO, key, KEY_LEN) == GN_OK
               ? GN_EXIT_DONE
               : gn_cli_fail(GN_EXIT_FAILED, "cannot write the key: %s", strerror(errno));
}

static void print_written_path(const struct gn_cli *cli, const char *path)
{
    char absolute[PATH_MAX];
    if (gn_cli_absolute(absolute, path) != GN_EXIT_DONE)
        return;
    if (cli->json) {
        json_t *answer = json_pack("{s:o}", "file", gn_json_text(absolute));
        gn_cli_print_json(answer);
        json_decref(answer);
        return;
    }
    (void)printf("%s\n", absolute);
    if (gn_cli_is_brief(cli, stderr)) {
        gn_cli_say(
            cli,
            "To use the key, stop any running node, and run: ghostnet run --network NAME --network-key '%s' --save",
            absolute);
        return;
    }
    gn_cli_say(cli,
               "No node uses this key yet. Stop this machine's node if it is running, and start it with:\n"
               "  ghostnet run --network NAME --network-key '%s' --save\n"
               "Then add each other machine with 'ghostnet pair', which passes the key on.\n"
               "To also hide membership from eavesdroppers, add --network-hidden yes on all nodes. That turns off\n"
               "LAN discovery, so the nodes then need --bootstrap ID@HOST:PORT.",
               absolute);
}

static int cmd_network_new_key(struct gn_cli *cli)
{
    const char *path = cli->args_len > 0 ? cli->args[0] : DEFAULT_FILE;
    struct gn_id random;
    char key[KEY_LEN + 1U];
    if (gn_os_random_fill(random.b, sizeof random.b))
        return gn_cli_fail(GN_EXIT_FAILED, "cannot create a key: the system's random number generator failed");
    gn_id_print(key, &random);
    key[GN_ID_TEXT_LEN] = '\n';
    bool to_stdout = strcmp(path, "-") == 0;
    int code = to_stdout ? write_stdout(key) : write_file(path, key);
    sodium_memzero(key, sizeof key);
    sodium_memzero(&random, sizeof random);
    if (!code && !to_stdout)
        print_written_path(cli, path);
    return code;
}

const struct gn_cli_command gn_cli_cmd_network_new_key = {
    .name = "network new-key",
    .args = "[FILE|-]",
    .summary = "create the key of a private network",
    .help = "Writes a random 256-bit key to FILE (default network.key), which only you can read, and prints\n"
            "the path. Start one node with 'ghostnet run --network NAME --network-key FILE --save', and add the other\n"
            "machines with 'ghostnet pair'. You can also copy the file to them over a secure channel.\n"
            "With '-', the key is written to stdout, which must not be a terminal.",
    .args_max = 1,
    .run = cmd_network_new_key,
};
