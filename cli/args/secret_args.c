/* cli/args/secret_args.c - decides which arguments are secret, and overwrites them in the process list. */
#include "cli/args/secret_args.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "cli/args/misplaced.h"
#include "rpc/server/tokens.h"

bool gn_secret_args_init(struct gn_secret_args *a, int argc, char **argv)
{
    size_t size = 1;
    for (int i = 0; i < argc; i++)
        size += strlen(argv[i]) + 1U;
    *a = (struct gn_secret_args){
        .shown = argv, .copy = calloc((size_t)argc + 1U, sizeof *a->copy), .text = malloc(size)};
    if (!a->copy || !a->text) {
        gn_secret_args_fini(a);
        return false;
    }
    char *end = a->text;
    for (int i = 0; i < argc; i++) {
        const size_t arg_size = strlen(argv[i]) + 1U;
        a->copy[i] = memcpy(end, argv[i], arg_size);
        end += arg_size;
    }
    return true;
}

void gn_secret_args_fini(struct gn_secret_args *a)
{
    free(a->copy);
    free(a->text);
}

/* Returns the word of a usage line, such as "LINK [PATH]", that describes the argument with this index. The last word
 * also describes all further arguments, such as the words of a code that was typed with spaces. */
static const char *find_placeholder(const char *usage, int index)
{
    for (int i = 0; i < index && strchr(usage, ' '); i++)
        usage = strchr(usage, ' ') + 1;
    return usage + strspn(usage, "[");
}

/* The placeholder reveals the secrets that have no recognisable form, such as a password or a link without "ghost:". */
static bool is_secret(const char *placeholder, const char *value)
{
    static const char *const secrets[] = {"LINK", "TICKET", "CODE", "TEXT", "VALUE", "MESSAGE"};
    for (size_t i = 0; i < GN_ARRAY_LEN(secrets); i++)
        if (strncmp(placeholder, secrets[i], strlen(secrets[i])) == 0)
            return true;
    return strstr(value, GN_TOKEN_PREFIX) || gn_cli_is_handle(gn_slice_str(value));
}

/* Overwrites the original of `value`, which is an argument or the end of an argument such as "--text=secret". The
 * expansion of a tilde has no original. */
static void overwrite_original(const struct gn_secret_args *a, const char *value)
{
    uintptr_t offset = (uintptr_t)value - (uintptr_t)a->text;
    for (char **shown = a->shown; *shown; shown++) {
        const size_t len = strlen(*shown);
        if (offset <= len) {
            memset(*shown + offset, 'x', len - offset);
            return;
        }
        offset -= len + 1U;
    }
}

void gn_secret_args_hide(const struct gn_secret_args *a, const struct gn_cli *cli)
{
    GN_CHECK(cli->command && cli->argv == a->copy);
    for (int i = 0; i < cli->args_len; i++)
        if (is_secret(find_placeholder(cli->command->args, i), cli->args[i]))
            overwrite_original(a, cli->args[i]);
    for (size_t i = 0; i < cli->given_len; i++)
        if (cli->given[i].value && is_secret(cli->given[i].option->metavar, cli->given[i].value))
            overwrite_original(a, cli->given[i].value);
}
