/* cli/sim/study_page.h - the HTML report of a study, which needs no script. */
#ifndef GN_CLI_SIM_STUDY_PAGE_H
#define GN_CLI_SIM_STUDY_PAGE_H

#include "cli/sim/plot.h"

/* Writes the answer, the requested `plots`, and then each metric. The caller checks the file for errors. */
void gn_study_page_write(FILE *file, const struct gn_study *s, const struct gn_plot *plots, size_t len);

#endif
