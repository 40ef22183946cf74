/* cli/web/options.c - rejects combinations of options that do not do what the user intends. */
#include "cli/web/options.h"

/* Returns the first option of the NULL-terminated `names` that the user has given, or NULL. */
static const char *find_given(const struct gn_cli *cli, const char *const *names)
{
    while (*names && !gn_cli_value(cli, *names))
        names++;
    return *names;
}

static const char *find_web_option(const struct gn_cli *cli)
{
    static const char *const names[] = {"web", "many", "port", "plain", "tls", "cert", "key", "max-size", NULL};
    return find_given(cli, names);
}

bool gn_web_is_requested(const struct gn_cli *cli)
{
    return find_web_option(cli) != NULL;
}

int gn_web_options_check(const struct gn_cli *cli)
{
    static const char *const for_codes[] = {"text", "internet", "mainline-bootstrap", NULL};
    static const char *const for_listener[] = {"port", "plain", "tls", "cert", "key", NULL};
    static const char *const for_tls[] = {"tls", "cert", "key", NULL};
    static const char *const for_gateway[] = {"network", "network-key", NULL};
    const bool has_gateway = gn_cli_value(cli, "via") != NULL;
    if (!gn_cli_value(cli, "web"))
        return gn_cli_fail(GN_EXIT_USAGE, "--%s requires --web", find_web_option(cli));
    if (find_given(cli, for_codes))
        return gn_cli_fail(GN_EXIT_USAGE, "--%s cannot be combined with --web", find_given(cli, for_codes));
    if (has_gateway && find_given(cli, for_listener))
        return gn_cli_fail(GN_EXIT_USAGE, "--%s cannot be combined with --via, because browsers connect to the gateway",
                           find_given(cli, for_listener));
    if (!has_gateway && find_given(cli, for_gateway))
        return gn_cli_fail(GN_EXIT_USAGE, "--%s has no effect on --web without --via", find_given(cli, for_gateway));
    if (gn_cli_value(cli, "plain") && find_given(cli, for_tls))
        return gn_cli_fail(GN_EXIT_USAGE, "--plain cannot be combined with --%s", find_given(cli, for_tls));
    if (!gn_cli_value(cli, "cert") != !gn_cli_value(cli, "key"))
        return gn_cli_fail(GN_EXIT_USAGE, "--cert and --key must be given together");
    if (gn_cli_value(cli, "listen") && gn_cli_value(cli, "port"))
        return gn_cli_fail(GN_EXIT_USAGE, "--port cannot be combined with --listen, which includes the port");
    return GN_EXIT_DONE;
}
