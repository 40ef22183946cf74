/* cli/args/cli.h - the command-line parser: commands, options, help, exit codes and error messages.
 *
 * The help, the man pages and the shell completion are generated from the table that the parser uses, so they cannot
 * disagree with it. All functions must be called on the main thread.
 */
#ifndef GN_CLI_ARGS_CLI_H
#define GN_CLI_ARGS_CLI_H

#include <limits.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include "base/err.h"
#include "base/time.h"

enum gn_cli_exit {
    GN_EXIT_DONE = 0,
    GN_EXIT_FAILED = 1,
    GN_EXIT_USAGE = 2,
    GN_EXIT_NOT_FOUND = 3,
    GN_EXIT_NO_NODE = 4,
    GN_EXIT_TIMEOUT = 5,
    GN_EXIT_REFUSED = 6,
    GN_EXIT_INTERRUPTED = 130, /* Shells use this exit code for a command that Ctrl-C has interrupted. */
};

/* The result of a request whose node has stopped or is not running, if the command outlives its node. It is not an
 * exit code. */
#define GN_CLI_NODE_STOPPED (-3)

struct gn_cli_option {
    const char *name;    /* The long name without dashes, such as "ttl" for --ttl. */
    char letter;         /* The short name, such as 'o' for -o, or 0 if the option has none. */
    const char *metavar; /* The name of the option's value in the help, or NULL if the option takes no value. */
    const char *help;    /* A lower-case phrase that describes the option. */
};

#define GN_CLI_GIVEN_MAX 320U /* This allows the 256 patterns of `fetch --only` and further options. */

struct gn_progress;
struct gn_rpc_client;

struct gn_cli {
    const struct gn_cli_command *commands; /* The table of all commands. */
    const struct gn_cli_command *command;
    const char *commit; /* The commit that the program was built from, or "unknown". */
    /* The values of the global options. */
    char data_dir[PATH_MAX];
    bool json, quiet, verbose;
    gn_time_us timeout_us; /* The value of --timeout, or 0 to use the command's default. */
    bool tries_once;       /* True after `--timeout 0`, which only `kv lock` accepts. */
    /* The command's own options, in the order in which the user gave them. */
    struct {
        const struct gn_cli_option *option;
        const char *value; /* The option's value, or NULL if the option takes no value. */
    } given[GN_CLI_GIVEN_MAX];
    size_t given_len;
    char paths[4 * PATH_MAX]; /* Storage for option values whose leading tilde was expanded. */
    size_t paths_len;
    char **argv; /* The complete command line. */
    char **args;
    int args_len;
    struct gn_rpc_client *client; /* The connection to the node. gn_cli_request opens it on first use. */
    int refusal_code;             /* The exit code if the node has refused a feed after opening it, and otherwise 0. */
    bool listening;               /* True if the command runs until Ctrl-C, so an interrupt is not an error. */
    int write_error;              /* The errno of a failed write to stdout, or 0. */
    bool allow_not_found;         /* If true, gn_cli_request returns GN_EXIT_NOT_FOUND without printing an error. */
    bool outlives_node;           /* If true, gn_cli_request returns GN_CLI_NODE_STOPPED instead of that error. */
    bool is_optional;             /* If true, gn_cli_request prints no error when the request fails. */
    bool stream_complete;         /* True if the command cancelled a streamed response on purpose. */
    struct json_t *names;         /* The local names, once gn_cli_label has requested them. */
    struct gn_progress *bar;      /* The progress bar to clear before an error is printed, or NULL. */
};

struct gn_cli_command {
    const char *name; /* One to three words, such as "put", "kv put" or "kv space new". */
    const char *args; /* The arguments as the usage line shows them, such as "KEY VALUE|-". */
    const char *summary;
    const char *help; /* The description, in paragraphs with lines of up to 100 characters. */
    /* The command's options, terminated by a NULL name. NULL if the command has no options. */
    const struct gn_cli_option *options;
    int args_min, args_max;         /* The allowed number of arguments. An args_max of -1 means no limit. */
    int (*run)(struct gn_cli *cli); /* NULL if the first argument selects an action (actions.h). */
};

/* The options that every command accepts, terminated by a NULL name. */
extern const struct gn_cli_option gn_cli_globals[];

/* Parses the command line, runs the matching entry of `commands`, and returns the exit code. The function may
 * reorder `argv`, but does not change its strings. */
int gn_cli_main(int argc, char **argv, const struct gn_cli_command *commands, const char *commit);
/* Works like gn_cli_main for the arguments of the process itself, and overwrites the secret ones (secret_args.h). */
int gn_cli_process_main(int argc, char **argv, const struct gn_cli_command *commands, const char *commit);

/* Returns the last value given for the option `name`, "" for an option without a value, or NULL if it was not given. */
const char *gn_cli_value(const struct gn_cli *cli, const char *name);
/* Prints "ghostnet: " and the formatted error as one line to stderr, and returns `code`. */
__attribute__((format(printf, 2, 3))) int gn_cli_fail(int code, const char *format, ...);
/* Makes gn_cli_fail print {"error": TEXT} to stdout instead, for the rest of this process. A child process calls this
 * function, so that its parent need not recognize the errors among the messages for people. */
void gn_cli_print_errors_as_json(void);
/* Prints an informational line to stderr, unless --quiet was given. */
__attribute__((format(printf, 2, 3))) void gn_cli_say(const struct gn_cli *cli, const char *format, ...);
__attribute__((format(printf, 2, 0))) void gn_cli_vsay(const struct gn_cli *cli, const char *format, va_list args);
/* Prints "warning: " and the formatted text to stderr, even with --quiet. Use this function if the command may make
 * private data readable against the user's intention. */
__attribute__((format(printf, 1, 2))) void gn_cli_warn(const char *format, ...);
/* A list of words for a message, such as "put, get or del". Initialise the struct with zeros. */
struct gn_cli_choices {
    char text[256];
};
/* Appends `word` to the list. A list that exceeds the buffer is truncated. */
void gn_cli_choices_add(struct gn_cli_choices *choices, const char *word);

/* Returns the exit code that corresponds to `err`. */
int gn_cli_exit_of(enum gn_err err);
/* Flushes stdout and returns `code`, or GN_EXIT_FAILED if a successful command's output could not be written. */
int gn_cli_flush(int code);
/* Returns true if `out` gets the brief output, because it is a terminal and neither -v nor --json was given.
 * Every other output keeps its format, because scripts read it. */
bool gn_cli_is_brief(const struct gn_cli *cli, FILE *out);
/* Returns true if `fd` is a terminal and the environment allows colours. */
bool gn_cli_colours(int fd);

/* ---- Aliases and suggestions (suggest.c) ---- */
#define GN_CLI_WORDS_MAX 4096
struct gn_cli_words {
    int len;
    char **at; /* The arguments. at[-1] must also be valid, because getopt treats it as the program name. */
    char text[64];
    char *all[GN_CLI_WORDS_MAX + 8];
};
/* Fills `out` with argv, replacing an alias such as "start" with the real command. Returns -1 to continue. If the
 * first word has several possible meanings, prints them and returns an exit code. */
int gn_cli_expand_alias(struct gn_cli_words *out, const struct gn_cli_command *commands, int argc, char **argv);
/* Returns the option name in `argument` if it is a known long option that was typed with one hyphen or with a
 * typographic dash. Returns NULL otherwise. */
const char *gn_cli_mistyped_dashes(const struct gn_cli_command *command, const char *argument);
/* These functions return the most similar command or option name, or NULL if no name is close. If `command` is NULL,
 * only the global options are considered. */
const char *gn_cli_similar(const struct gn_cli_command *commands, const char *word);
const char *gn_cli_similar_option(const struct gn_cli_command *command, const char *name);

/* Returns the number of words in `text` if argv starts with those words, and 0 otherwise. */
int gn_cli_match_words(const char *text, int argc, char **argv);
/* Returns the command that matches the most words at the start of argv, or NULL. Sets *words to the number of words
 * matched. */
const struct gn_cli_command *gn_cli_find(const struct gn_cli_command *commands, int argc, char **argv, int *words);
/* Returns true if `command` is a direct subcommand of `word`, as "kv put" is a subcommand of "kv". */
bool gn_cli_in_group(const struct gn_cli_command *command, const char *word);
/* Returns the first subcommand of `word`, or NULL if `word` has no subcommands. */
const struct gn_cli_command *gn_cli_group(const struct gn_cli_command *commands, const char *word);
/* Returns the last word of the command's name. */
const char *gn_cli_last_word(const struct gn_cli_command *command);
/* Returns true if `options`, which may be NULL, contains the long option `name`. */
bool gn_cli_has_option(const struct gn_cli_option *options, const char *name);

/* These functions print plain-text help for all commands, a group of subcommands, or one command. */
void gn_cli_help_all(FILE *out, const struct gn_cli_command *commands);
void gn_cli_help_group(FILE *out, const struct gn_cli_command *commands, const char *word);
void gn_cli_help_command(FILE *out, const struct gn_cli_command *commands, const struct gn_cli_command *command);
/* Returns the paragraph that introduces the group of subcommands `word`, or NULL. */
const char *gn_cli_help_introduction(const char *word);
void gn_cli_help_settings(FILE *out); /* Prints the documentation of all settings in config.ini. */
/* Prints the man page of `command` in roff format, or ghostnet(1) if `command` is NULL. */
void gn_cli_help_man(FILE *out, const struct gn_cli_command *commands, const struct gn_cli_command *command);
/* Prints the man page of a group of subcommands, such as ghostnet-kv(1). */
void gn_cli_help_man_group(FILE *out, const struct gn_cli_command *commands, const char *word);
void gn_cli_help_man_settings(FILE *out); /* Prints the man page ghostnet-config(5). */
/* These functions print the completion scripts for bash, zsh and fish. */
void gn_cli_help_completion(FILE *out, const struct gn_cli_command *commands);
void gn_cli_help_zsh(FILE *out, const struct gn_cli_command *commands);
void gn_cli_help_fish(FILE *out, const struct gn_cli_command *commands);

#endif
