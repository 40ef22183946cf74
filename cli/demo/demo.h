/* cli/demo/demo.h - `ghostnet demo`, which starts real nodes on this machine and narrates each step. */
#ifndef GN_CLI_DEMO_DEMO_H
#define GN_CLI_DEMO_DEMO_H

#include <stdint.h>

struct gn_demo_options {
    unsigned nodes;      /* The number of nodes, from 8 to 64. 0 selects 10. */
    uint64_t file_bytes; /* The size of the large file, reduced if disk space is short. 0 selects 256 MiB. */
    bool keep;           /* Keep the temporary folder and the logs. */
    bool colours;
};

/* Runs the demo on the main thread and returns the exit code. Errors are printed to stderr. */
int gn_demo_run(const struct gn_demo_options *options);

#endif
