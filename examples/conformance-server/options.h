/* examples/conformance-server/options.h - the command line: a table of flags, each with its unit.
 *
 * Life: filled once, read by all threads. Threads: any, read only. Purity: prints what is wrong.
 */
#ifndef GN_EXAMPLES_CONFORMANCE_SERVER_OPTIONS_H
#define GN_EXAMPLES_CONFORMANCE_SERVER_OPTIONS_H

#include <stdbool.h>
#include <stdint.h>

#include <ghostnet/web.h>

struct options {
    struct gn_addr http, https; /* family NONE: no such listener */
    const char *cert, *key;     /* PEM files; NULL: a certificate for localhost is made */
    const char *files;          /* a folder; NULL: none */
    bool ws_deflate, batch;
    uint64_t threads;
    uint64_t max_body, max_message, max_head, max_target, max_connections, queue;
    gn_time_us head_timeout, body_timeout, idle_timeout, write_timeout, drain;
};

/* False: a message was printed, *code is what main returns. */
bool options_read(struct options *o, int *code, int argc, char **argv);

#endif
