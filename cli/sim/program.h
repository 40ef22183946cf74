/* cli/sim/program.h - finds and hashes the files of a user's program, of which a study keeps a copy.
 *
 * The copy is the folder inputs/HASH of the study, where HASH identifies the main file. Each result has the hashes of
 * the files that its run has read, so a changed log or note does not invalidate the result. Functions that return an
 * int return -1 on success, and otherwise print an error and return the exit code.
 */
#ifndef GN_CLI_SIM_PROGRAM_H
#define GN_CLI_SIM_PROGRAM_H

#include "cli/sim/cli_sim.h"

bool gn_program_is_python(const char *path);
/* Returns true if the absolute path of a program leads into a study's inputs. */
bool gn_program_is_copy(const char *program);
/* Writes the absolute path of a program, so that a plan can be replayed from any folder. */
int gn_program_resolve(const struct gn_cli *cli, char out[GN_PLAN_PATH_MAX], const char *path);
/* Names `program_source` after the hash of the scenario's resolved program. If the folder of a `study` is given, also
 * fills `program_copy`, `program_files` and `program_hashes`. */
int gn_program_identify(struct gn_cli_sim_input *in, const char *study);
/* Adds the file `name` of the program's folder to the object `hashes`, unless that object is NULL or full. */
void gn_program_add_hash(json_t *hashes, const char *program, const char *name);

#endif
