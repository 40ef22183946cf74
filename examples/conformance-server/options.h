/* examples/conformance-server/options.h - the command-line options. They are parsed once, and all threads then read
 * them. */
#ifndef GN_EXAMPLES_CONFORMANCE_SERVER_OPTIONS_H
#define GN_EXAMPLES_CONFORMANCE_SERVER_OPTIONS_H

#include <stdbool.h>
#include <stdint.h>

#include <ghostnet/web.h>

struct options {
    struct gn_addr http, https; /* Listen addresses. The family GN_ADDR_NONE disables a listener. */
    const char *cert, *key;     /* Paths of PEM files. If NULL, a certificate for localhost is generated. */
    const char *files;          /* The folder to serve under /files/, or NULL. */
    bool ws_deflate, batch;
    uint64_t threads;
    uint64_t max_body, max_message, max_head, max_target, max_connections, queue;
    gn_time_us head_timeout, body_timeout, idle_timeout, write_timeout, drain;
};

/* Parses the command line. Returns false after printing the help or an error, and then sets `*code` to the exit
 * code. */
bool options_read(struct options *o, int *code, int argc, char **argv);

#endif
