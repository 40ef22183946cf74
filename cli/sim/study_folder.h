/* cli/sim/study_folder.h - the folder of `sim sweep --out`, with a manifest, the inputs and one file per run.
 *
 * Every file is replaced atomically, and any process would write an equivalent file under the same name. Many machines
 * can therefore share the folder without locks, or work on copies that are merged later. Functions that return an int
 * return -1 on success, and otherwise print an error and return the exit code.
 */
#ifndef GN_CLI_SIM_STUDY_FOLDER_H
#define GN_CLI_SIM_STUDY_FOLDER_H

#include "cli/sim/grid.h"

/* Returns true if `folder` has a manifest. */
bool gn_study_folder_exists(const char *folder);
/* Writes the inputs and the manifest of a grid from gn_grid_make. If the folder holds a sweep, `g` must include that
 * sweep, and is reordered. */
int gn_study_folder_create(const char *folder, struct gn_grid *g);
/* Reads the manifest into the zeroed grid `g`. Call gn_grid_fini in any case. */
int gn_study_folder_open(const char *folder, struct gn_grid *g);
/* Checks that this program can add results to the folder. */
int gn_study_folder_check_writable(const char *folder, const struct gn_grid *g);
/* Checks that no output option would overwrite the manifest, an input, a result or another output. */
int gn_study_folder_check_outputs(const char *folder, const struct gn_cli *cli);
/* Writes the path of the resolved scenario of a run. */
void gn_study_folder_scenario(const char *folder, char out[PATH_MAX], const struct gn_grid *g, uint64_t run);
/* Returns the result of a run as a new object. If the file is absent or invalid, the result has the outcome "missing".
 */
json_t *gn_study_folder_read(const char *folder, const struct gn_grid *g, uint64_t run);
int gn_study_folder_write(const char *folder, const struct gn_grid *g, uint64_t run, const json_t *doc);
/* Fills an empty study with all runs of the manifest, including the missing runs. */
int gn_study_folder_load(struct gn_study *study, const char *folder);

#endif
