/* cli/commands/kv/own_keys.c - asks or warns before a write that names no space is published in the DHT. */
#include "cli/commands/kv/own_keys.h"

#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "cli/commands/common/prompt.h"

#define REQUEST_TIMEOUT GN_SECONDS(15)

/* Returns a descriptor from which the user's answer can be read, or -1 if no user would see the question. stdin may
 * carry the value. A background job must not read the terminal, because the read would stop the process. */
static int open_terminal(void)
{
    if (!isatty(STDERR_FILENO))
        return -1;
    const int fd = isatty(STDIN_FILENO) ? dup(STDIN_FILENO) : open("/dev/tty", O_RDONLY | O_CLOEXEC);
    const pid_t foreground = fd >= 0 ? tcgetpgrp(fd) : -1;
    if (foreground <= 0 || foreground == getpgrp())
        return fd;
    (void)close(fd);
    return -1;
}

/* Without a terminal, the command continues, so its warning must not imply that nothing was stored. */
static int confirm(const char *risk, const char *advice)
{
    const int fd = open_terminal();
    if (fd < 0) {
        gn_cli_warn("%s. The command continues without asking, so replace any secret that it publishes. %s", risk,
                    advice);
        return GN_EXIT_DONE;
    }
    gn_prompt_print("warning: %s. Continue?", risk);
    const bool agrees = gn_prompt_read(fd);
    (void)close(fd);
    return agrees ? GN_EXIT_DONE : gn_cli_fail(GN_EXIT_REFUSED, "nothing was stored. %s", advice);
}

int gn_cli_has_spaces(struct gn_cli *cli, bool *has_spaces)
{
    json_t *response = NULL;
    const int code = gn_cli_request(cli, &(struct gn_rpc_request){.method = "GET", .target = "/v1/spaces"},
                                    REQUEST_TIMEOUT, NULL, &response);
    *has_spaces = json_array_size(json_object_get(response, "spaces")) > 0;
    json_decref(response);
    return code;
}

int gn_cli_confirm_own_key(struct gn_cli *cli, const char *key)
{
    char typed[64], prefix[64], risk[256];
    bool has_spaces = false;
    if (gn_cli_value(cli, "space") || !strchr(key, '/'))
        return GN_EXIT_DONE;
    const int code = gn_cli_has_spaces(cli, &has_spaces);
    if (code || !has_spaces)
        return code;
    (void)snprintf(typed, sizeof typed, "%.*s", (int)strcspn(key, "/"), key);
    gn_cli_sanitize(prefix, sizeof prefix, typed);
    (void)snprintf(risk, sizeof risk,
                   "'%s' is not the name of a space, so the value becomes one of this node's own keys, "
                   "which " GN_CLI_NETWORK_READS,
                   prefix);
    return confirm(risk, "See 'ghostnet kv space list' for the names, or pass --space own if you mean an own key");
}

int gn_cli_confirm_own_import(struct gn_cli *cli)
{
    if (gn_cli_value(cli, "space"))
        return GN_EXIT_DONE;
    return confirm(
        "without --space, the keys become this node's own keys, which expire and which " GN_CLI_NETWORK_READS,
        "Pass --space NAME to import into a space, or --space own if you mean own keys");
}

void gn_cli_print_readers(const struct gn_cli *cli, const json_t *response, const char *subject)
{
    if (strcmp(gn_cli_text(response, "readable_by"), "network") == 0)
        gn_cli_say(cli, GN_CLI_NETWORK_READS " %s", subject);
}
