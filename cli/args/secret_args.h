/* cli/args/secret_args.h - removes secret arguments from the process list, which every user of the machine can read.
 *
 * The kernel shows the memory that holds the arguments of main. The program therefore works on a copy of the arguments,
 * and overwrites the secret ones in that memory. An argument is secret if it contains a link, a ticket, a code or a
 * token, or if the help calls it LINK, TICKET, CODE, TEXT, VALUE or MESSAGE.
 */
#ifndef GN_CLI_ARGS_SECRET_ARGS_H
#define GN_CLI_ARGS_SECRET_ARGS_H

#include "cli/args/cli.h"

struct gn_secret_args {
    char **shown; /* The arguments that the process list shows, terminated by NULL. */
    char **copy;  /* The arguments for the parser, which may reorder them. */
    char *text;   /* The strings of `copy`, in the order of `shown`. */
};

/* Copies the arguments, and borrows `argv`, whose strings must be writable. Returns false if there is no memory. */
bool gn_secret_args_init(struct gn_secret_args *a, int argc, char **argv);
void gn_secret_args_fini(struct gn_secret_args *a);
/* Overwrites the secret arguments and option values in a->shown. `cli` must have been parsed from a->copy. */
void gn_secret_args_hide(const struct gn_secret_args *a, const struct gn_cli *cli);

#endif
