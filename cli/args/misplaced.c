/* cli/args/misplaced.c - recognises a link, ticket or code that was given to the wrong command. */
#include "cli/args/misplaced.h"

#include <sodium.h>
#include <string.h>
#include <unistd.h>

#include "base/check.h"
#include "base/pasted.h"
#include "transport/pake/code.h"

#define TEXT_MAX 8192U

static const struct kind {
    enum gn_cli_handle handle;
    const char *scheme; /* NULL for a code. */
    const char *name, *advice;
} kinds[] = {
    {GN_CLI_SPACE_TICKET, "ghostspace:", "a space ticket", "'ghostnet kv space join TICKET'"},
    {GN_CLI_FOLDER_TICKET, "ghostfolder:", "a folder ticket", "'ghostnet folder join TICKET DIR'"},
    {GN_CLI_SERVICE_TICKET, "ghostservice:", "a service ticket",
     "'ghostnet forward PORT TICKET' or 'ghostnet pipe TICKET'"},
    {GN_CLI_LINK, "ghost:", "a file link", "'ghostnet fetch LINK'"},
    {GN_CLI_CODE, NULL, "a code",
     "'ghostnet receive CODE' for a code from 'send', or 'ghostnet pair --join CODE' for a code from 'pair'"},
};

static bool is_kind(const struct kind *kind, struct gn_slice text)
{
    char body[TEXT_MAX], why[GN_CODE_WHY_MAX];
    struct gn_code code;
    size_t len = 0;
    const bool is = kind->scheme ? gn_pasted_link(body, &len, sizeof body, kind->scheme, text) == GN_OK
                                 : gn_code_parse(&code, why, text) == GN_OK;
    sodium_memzero(body, text.len < sizeof body ? text.len : sizeof body); /* The body is never longer than the text. */
    return is;
}

bool gn_cli_is_handle(struct gn_slice text)
{
    for (size_t i = 0; i < GN_ARRAY_LEN(kinds); i++)
        if (is_kind(&kinds[i], text))
            return true;
    return false;
}

static bool is_web_link(struct gn_slice text)
{
    return (text.len > 7 && memcmp(text.data, "http://", 7) == 0) ||
           (text.len > 8 && memcmp(text.data, "https://", 8) == 0);
}

int gn_cli_misplaced(struct gn_slice text, unsigned accepted, const char *expected)
{
    const struct kind *found = NULL;
    for (size_t i = 0; i < GN_ARRAY_LEN(kinds); i++) {
        if (!is_kind(&kinds[i], text))
            continue;
        if (kinds[i].handle & accepted)
            return 0;
        found = found ? found : &kinds[i];
    }
    if (!found && is_web_link(text))
        return gn_cli_fail(GN_EXIT_USAGE, "expected %s, got a web address. A link from 'send --web' opens in a browser",
                           expected);
    return found ? gn_cli_fail(GN_EXIT_USAGE, "expected %s, got %s. Use %s", expected, found->name, found->advice) : 0;
}

int gn_cli_misplaced_argument(const struct gn_cli *cli)
{
    static const struct {
        const char *command;
        int index;
        unsigned accepted;
        const char *expected;
    } rules[] = {
        {"fetch", 0, GN_CLI_LINK, "a link that starts with 'ghost:'"},
        {"ls", 0, GN_CLI_LINK, "a link that starts with 'ghost:'"},
        {"follow", 0, 0, "a key that holds a link"},
        {"get", 0, GN_CLI_LINK, "a key"},
        {"receive", 0, GN_CLI_CODE | GN_CLI_LINK, "a code"},
        {"pair", 0, GN_CLI_CODE, "a code"},
        {"send", 0, 0, "a path"},
        {"share", 0, 0, "a path"},
        {"folder add", 0, 0, "a directory"},
        {"folder join", 0, GN_CLI_FOLDER_TICKET, "a folder ticket"},
        {"connect", 0, GN_CLI_LINK, "a peer"},
        {"ping", 0, GN_CLI_LINK, "a peer"},
        {"forward", 0, 0, "a port"},
        {"forward", 1, GN_CLI_SERVICE_TICKET, "a peer or a service ticket"},
        {"pipe", 0, GN_CLI_SERVICE_TICKET, "a peer or a service ticket"},
    };
    int code = 0;
    for (size_t i = 0; !code && i < GN_ARRAY_LEN(rules); i++) {
        if (strcmp(cli->command->name, rules[i].command) != 0 || rules[i].index >= cli->args_len)
            continue;
        const char *text = cli->args[rules[i].index];
        if (access(text, F_OK) != 0 && strncmp(text, "file:", 5) != 0) /* A file can have any name. */
            code = gn_cli_misplaced(gn_slice_str(text), rules[i].accepted, rules[i].expected);
    }
    return code;
}
