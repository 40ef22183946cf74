/* cli/args/cli.h - the command line: one table of commands, their options and help; exit codes; how errors are told.
 *
 * Life: gn_cli_main is the program. Threads: the main one. Purity: none.
 *
 * Help, man pages and completion are printed from the same table (help.c), so that they cannot differ from what is
 * parsed.
 */
#ifndef GN_CLI_ARGS_CLI_H
#define GN_CLI_ARGS_CLI_H

#include <limits.h>
#include <stdbool.h>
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
    GN_EXIT_INTERRUPTED = 130, /* Ctrl-C, as shells count it */
};

struct gn_cli_option {
    const char *name;    /* "ttl" for --ttl */
    char letter;         /* 'o' for -o; 0: none */
    const char *metavar; /* NULL: a switch */
    const char *help;    /* a phrase; NULL: taken, but no help speaks of it */
};

#define GN_CLI_GIVEN_MAX 128U

struct gn_progress;
struct gn_rpc_client;

struct gn_cli {
    const struct gn_cli_command *commands; /* all there are */
    const struct gn_cli_command *command;
    /* global options */
    char data_dir[PATH_MAX];
    bool json, quiet, verbose;
    gn_time_us timeout_us; /* 0: the command's default */
    /* the command's own options, in order, and what is left */
    struct {
        const struct gn_cli_option *option;
        const char *value; /* NULL for a switch */
    } given[GN_CLI_GIVEN_MAX];
    size_t given_len;
    char paths[4 * PATH_MAX]; /* option values whose leading tilde was expanded */
    size_t paths_len;
    char **args;
    int args_len;
    struct gn_rpc_client *client; /* opened by gn_cli_request */
    bool listening;               /* Ctrl-C is this command's usual end */
    int write_error;              /* errno of stdout */
    bool allow_not_found;         /* the command itself judges what is not found */
    bool stream_complete;         /* the command ended an answer that goes on: no error */
    struct gn_progress *bar;      /* what an error must wipe away first; NULL: none */
};

struct gn_cli_command {
    const char *name; /* "kv put" has two words */
    const char *args; /* "KEY VALUE|-" */
    const char *summary;
    const char *help;                    /* paragraphs, lines up to 100 characters */
    const struct gn_cli_option *options; /* ended by a name of NULL; NULL: none */
    int args_min, args_max;              /* args_max -1: any number */
    int (*run)(struct gn_cli *cli);
};

extern const struct gn_cli_option gn_cli_globals[]; /* ended by a name of NULL */

/* The program, with these commands. */
int gn_cli_main(int argc, char **argv, const struct gn_cli_command *commands);

/* The value of an option (the last one given), or NULL. A switch gives "". */
const char *gn_cli_value(const struct gn_cli *cli, const char *name);
/* One line on stderr: "ghostnet: what: what to do". Returns `code`. */
__attribute__((format(printf, 2, 3))) int gn_cli_fail(int code, const char *format, ...);
/* A message for people, on stderr; nothing with -q. */
__attribute__((format(printf, 2, 3))) void gn_cli_say(const struct gn_cli *cli, const char *format, ...);
/* A list of words for a message, such as "put, get or del". Initialise the struct with zeros. */
struct gn_cli_choices {
    char text[256];
};
/* Appends `word` to the list. A list that exceeds the buffer is truncated. */
void gn_cli_choices_add(struct gn_cli_choices *choices, const char *word);

/* The one mapping from errors to exit codes. */
int gn_cli_exit_of(enum gn_err err);
/* Flushes stdout: an answer that could not be written is a failure. */
int gn_cli_flush(int code);
/* May stdout (fd 1) or stderr (fd 2) have colours? */
bool gn_cli_colours(int fd);

/* guess.c */
#define GN_CLI_WORDS_MAX 4096
struct gn_cli_words {
    int len;
    char **at; /* at[-1] may be written, too: getopt takes it for the program's name */
    char text[64];
    char *all[GN_CLI_WORDS_MAX + 8];
};
/* What is typed, or what it stands for when it is another word for a command of ours. -1: go on with *out; else the
 * exit code: what may have been meant is told. */
int gn_cli_expand_alias(struct gn_cli_words *out, const struct gn_cli_command *commands, int argc, char **argv);
/* The name in an option with one dash, or a long one that a text program has made of two; NULL: it is none. */
const char *gn_cli_mistyped_dashes(const struct gn_cli_command *command, const char *argument);
/* The most similar command, or option of a command (NULL: a global one); NULL when none is close. */
const char *gn_cli_similar(const struct gn_cli_command *commands, const char *word);
const char *gn_cli_similar_option(const struct gn_cli_command *command, const char *name);

/* find.c: by one or two words; *words is how many matched. NULL: no such command. */
const struct gn_cli_command *gn_cli_find(const struct gn_cli_command *commands, int argc, char **argv, int *words);
/* Does `command` begin with this word and have a second one ("kv" of "kv put")? */
bool gn_cli_in_group(const struct gn_cli_command *command, const char *word);
/* The first command of such a group, or NULL: no command has two words of which this is the first. */
const struct gn_cli_command *gn_cli_group(const struct gn_cli_command *commands, const char *word);

/* help.c, for people */
void gn_cli_help_all(FILE *out, const struct gn_cli_command *commands);
void gn_cli_help_group(FILE *out, const struct gn_cli_command *commands, const char *word);
void gn_cli_help_command(FILE *out, const struct gn_cli_command *command);
void gn_cli_help_settings(FILE *out); /* of config.ini */
/* cmd_space.c: what `kv space` can do, one after the other; NULL behind the last. */
const char *gn_cli_space_action(size_t index);
/* man.c: roff of ghostnet.1 (NULL) or of one command's page. */
void gn_cli_help_man(FILE *out, const struct gn_cli_command *commands, const struct gn_cli_command *command);
void gn_cli_help_man_settings(FILE *out); /* ghostnet-config.5 */
/* completion.c: a script for each shell. */
void gn_cli_help_completion(FILE *out, const struct gn_cli_command *commands); /* bash */
void gn_cli_help_zsh(FILE *out, const struct gn_cli_command *commands);
void gn_cli_help_fish(FILE *out, const struct gn_cli_command *commands);

#endif
