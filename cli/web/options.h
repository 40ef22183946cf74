/* cli/web/options.h - checks the options that `send --web` and `receive --web` share. */
#ifndef GN_CLI_WEB_OPTIONS_H
#define GN_CLI_WEB_OPTIONS_H

#include "cli/web/web.h"

/* Rejects options that contradict each other, or that would have no effect. */
int gn_web_options_check(const struct gn_cli *cli);

#endif
