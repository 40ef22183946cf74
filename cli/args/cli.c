/* cli/args/cli.c - messages, exit codes and option lookup, shared by all commands. */
#include "cli/args/cli.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/check.h"
#include "base/name.h"
#include "rpc/json/json.h"

#define MESSAGE_MAX (4U * PATH_MAX) /* A message can quote several paths. A longer message is truncated. */
/* This setting is in the environment, because gn_cli_fail has no argument that could hold it. */
#define JSON_ERRORS_VARIABLE "GHOSTNET_CHILD_JSON_ERRORS"

const struct gn_cli_option gn_cli_globals[] = {
    {"data-dir", 0, "DIR",
     "the node's data folder (default: $XDG_DATA_HOME/ghostnet or ~/.local/share/ghostnet; the system service if that "
     "folder is missing)"},
    {"json", 0, NULL,
     "print JSON, as one document or one line per item; 'get' and 'fetch -o -' still print the stored bytes"},
    {"timeout", 0, "T", "give up after this time, such as 500ms, 30s, 10m or 2h"},
    {"quiet", 'q', NULL,
     "print only data, errors and warnings about private data; with 'ghostnet run', log only errors"},
    {"verbose", 'v', NULL, "print more detail, and complete ids; with 'ghostnet run', log at debug level"},
    {"help", 'h', NULL, "show this help"},
    {0},
};

/* Prints a line to stderr. Messages quote names and errors that come from peers, so unsafe characters are masked. */
__attribute__((format(printf, 2, 0))) static void print_message(const char *prefix, const char *format, va_list args)
{
    char text[MESSAGE_MAX];
    (void)vsnprintf(text, sizeof text, format, args);
    gn_name_mask(text, true);
    (void)fprintf(stderr, "%s%s\n", prefix, text);
}

void gn_cli_print_errors_as_json(void)
{
    (void)setenv(JSON_ERRORS_VARIABLE, "1", 1);
}

__attribute__((format(printf, 1, 0))) static void print_json_error(const char *format, va_list args)
{
    char text[MESSAGE_MAX];
    (void)vsnprintf(text, sizeof text, format, args);
    gn_name_mask(text, true);
    json_auto_t *report = json_pack("{s:o}", "error", gn_json_text(text));
    if (report && json_dumpf(report, stdout, JSON_COMPACT) == 0)
        (void)putchar('\n');
    (void)fflush(stdout);
}

int gn_cli_fail(int code, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    if (getenv(JSON_ERRORS_VARIABLE))
        print_json_error(format, args);
    else
        print_message("ghostnet: ", format, args);
    va_end(args);
    return code;
}

void gn_cli_vsay(const struct gn_cli *cli, const char *format, va_list args)
{
    if (!cli->quiet)
        print_message("", format, args);
}

void gn_cli_say(const struct gn_cli *cli, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    gn_cli_vsay(cli, format, args);
    va_end(args);
}

void gn_cli_warn(const char *format, ...)
{
    va_list args;
    va_start(args, format);
    print_message("warning: ", format, args);
    va_end(args);
}

int gn_cli_exit_of(enum gn_err err)
{
    static const struct {
        enum gn_err err;
        int code;
    } exits[] = {
        {GN_OK, GN_EXIT_DONE},           {GN_E_NOT_FOUND, GN_EXIT_NOT_FOUND}, {GN_E_TIMEOUT, GN_EXIT_TIMEOUT},
        {GN_E_REFUSED, GN_EXIT_REFUSED}, {GN_E_QUOTA, GN_EXIT_REFUSED},       {GN_E_PERMISSION, GN_EXIT_REFUSED},
        {GN_E_AUTH, GN_EXIT_REFUSED},    {GN_E_CONFLICT, GN_EXIT_REFUSED},    {GN_E_LIMIT, GN_EXIT_REFUSED},
        {GN_E_INVALID, GN_EXIT_USAGE},
    };
    for (size_t i = 0; i < GN_ARRAY_LEN(exits); i++)
        if (exits[i].err == err)
            return exits[i].code;
    return GN_EXIT_FAILED;
}

static bool is_write_error(int error)
{
    return error == ENOSPC || error == EDQUOT || error == EFBIG || error == EPIPE || error == EIO || error == EBADF;
}

int gn_cli_flush(int code)
{
    /* If an earlier write failed and left the buffer empty, fflush succeeds, and only errno still has the cause. */
    if (!ferror(stdout) || !is_write_error(errno))
        errno = 0;
    bool failed = fflush(stdout) != 0 || ferror(stdout);
    if (!failed || errno == EPIPE) /* EPIPE means that the reader closed the pipe, which is not an error. */
        return code;
    if (code != GN_EXIT_DONE)
        return code; /* The command has already printed its one error line. */
    return gn_cli_fail(GN_EXIT_FAILED, "cannot write to stdout: %s", errno ? strerror(errno) : "output error");
}

bool gn_cli_is_brief(const struct gn_cli *cli, FILE *out)
{
    return !cli->verbose && !cli->json && isatty(fileno(out));
}

bool gn_cli_colours(int fd)
{
    const char *no = getenv("NO_COLOR"), *term = getenv("TERM");
    return isatty(fd) && !(no && *no) && !(term && strcmp(term, "dumb") == 0);
}

void gn_cli_choices_add(struct gn_cli_choices *choices, const char *word)
{
    char before[sizeof choices->text];
    memcpy(before, choices->text, sizeof before);
    char *last_or = strstr(before, " or ");
    if (last_or) {
        memmove(last_or + 2, last_or + 4, strlen(last_or + 4) + 1U);
        last_or[0] = ',';
        last_or[1] = ' ';
    }
    (void)snprintf(choices->text, sizeof choices->text, "%.200s%s%.40s", before, *before ? " or " : "", word);
}

const char *gn_cli_value(const struct gn_cli *cli, const char *name)
{
    for (size_t i = cli->given_len; i > 0; i--)
        if (strcmp(cli->given[i - 1].option->name, name) == 0)
            return cli->given[i - 1].value ? cli->given[i - 1].value : "";
    return NULL;
}
