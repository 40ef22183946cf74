#include "options.h"

#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include <ghostnet/web.h>

enum kind { ADDRESS, TEXT, SWITCH, NUMBER, SIZE, DURATION };

static const struct flag {
    const char *name;
    enum kind kind;
    size_t at; /* Offset of the value in struct options. */
    const char *help;
} flags[] = {
    {"http", ADDRESS, offsetof(struct options, http),
     "HOST:PORT  serve HTTP/1.1 and HTTP/2 without TLS; port 0 selects a free port"},
    {"https", ADDRESS, offsetof(struct options, https), "HOST:PORT  serve HTTP/1.1, HTTP/2 and HTTP/3 with TLS"},
    {"cert", TEXT, offsetof(struct options, cert),
     "FILE  certificate chain (PEM) [a generated certificate for localhost]"},
    {"key", TEXT, offsetof(struct options, key), "FILE  private key (PEM); SIGHUP reloads the certificate and the key"},
    {"files", TEXT, offsetof(struct options, files), "FOLDER  serve this folder under /files/"},
    {"ws-deflate", SWITCH, offsetof(struct options, ws_deflate), "on|off  compress WebSocket messages [on]"},
    {"batch", SWITCH, offsetof(struct options, batch), "on|off  batch the I/O of many connections with io_uring [on]"},
    {"threads", NUMBER, offsetof(struct options, threads),
     "N  number of event loop threads; 0 starts one per core [1]"},
    {"max-body", SIZE, offsetof(struct options, max_body), "SIZE  maximum size of a request body [1GiB]"},
    {"max-message", SIZE, offsetof(struct options, max_message), "SIZE  maximum size of a WebSocket message [16MiB]"},
    {"max-head", SIZE, offsetof(struct options, max_head),
     "SIZE  maximum size of the request line and headers [16KiB]"},
    {"max-target", SIZE, offsetof(struct options, max_target), "SIZE  maximum length of the request target [8KiB]"},
    {"max-connections", NUMBER, offsetof(struct options, max_connections),
     "N  maximum number of connections per thread [20000]"},
    {"queue", SIZE, offsetof(struct options, queue), "SIZE  maximum response data to buffer for a client [256KiB]"},
    {"head-timeout", DURATION, offsetof(struct options, head_timeout),
     "TIME  time limit for receiving the request headers [10s]"},
    {"body-timeout", DURATION, offsetof(struct options, body_timeout), "TIME  maximum pause in a request body [30s]"},
    {"idle-timeout", DURATION, offsetof(struct options, idle_timeout),
     "TIME  close a connection after this time without a request [1m]"},
    {"write-timeout", DURATION, offsetof(struct options, write_timeout),
     "TIME  close a connection whose client reads nothing for this time [1m]"},
    {"drain", DURATION, offsetof(struct options, drain), "TIME  time for active requests to finish at shutdown [5s]"},
};
#define FLAGS (sizeof flags / sizeof flags[0])

static void print_help(void)
{
    (void)puts("conformance-server: an HTTP and WebSocket server to test clients and protocols against\n"
               "paths: /hello  /echo (any method)  /wait (responds after 1 s)  /ws (WebSocket echo)\n");
    for (size_t i = 0; i < FLAGS; i++)
        (void)printf("  --%s %s\n", flags[i].name, flags[i].help);
}

static bool read_value(struct options *o, const struct flag *f, const char *text)
{
    char *at = (char *)o + f->at;
    uint64_t number = 0;
    size_t len = strlen(text);
    switch (f->kind) {
    case ADDRESS:
        return gn_addr_parse((struct gn_addr *)(void *)at, text, len) == GN_OK;
    case TEXT:
        memcpy(at, &text, sizeof text);
        return true;
    case SWITCH:
        *(bool *)at = strcmp(text, "on") == 0;
        return *(bool *)at || strcmp(text, "off") == 0;
    case NUMBER:
        if (strspn(text, "0123456789") != len)
            return false;
        /* fall through */
    case SIZE:
        if (gn_units_parse_size(&number, text, len))
            return false;
        break;
    case DURATION:
        if (gn_units_parse_duration(&number, text, len))
            return false;
        break;
    }
    memcpy(at, &number, sizeof number);
    return true;
}

static const struct flag *find_flag(const char *name)
{
    for (size_t i = 0; i < FLAGS; i++)
        if (strncmp(name, "--", 2) == 0 && strcmp(name + 2, flags[i].name) == 0)
            return &flags[i];
    return NULL;
}

bool options_read(struct options *o, int *code, int argc, char **argv)
{
    *o = (struct options){.ws_deflate = true,
                          .batch = true,
                          .threads = 1,
                          .max_body = UINT64_C(1) << 30U,
                          .max_message = UINT64_C(16) << 20U,
                          .max_connections = 20000,
                          .drain = GN_SECONDS(5)};
    *code = 2;
    for (int i = 1; i < argc; i += 2) {
        const struct flag *f = find_flag(argv[i]);
        if (strcmp(argv[i], "--help") == 0) {
            print_help();
            *code = 0;
            return false;
        }
        if (!f || i + 1 == argc || !read_value(o, f, argv[i + 1])) {
            (void)fprintf(stderr, "conformance-server: invalid option or value: %s %s (see --help)\n", argv[i],
                          f && i + 1 < argc ? argv[i + 1] : "");
            return false;
        }
    }
    if (o->http.family == GN_ADDR_NONE && o->https.family == GN_ADDR_NONE) {
        (void)fprintf(stderr, "conformance-server: missing listen address: use --http or --https\n");
        return false;
    }
    if (!o->cert != !o->key) {
        (void)fprintf(stderr, "conformance-server: --cert and --key must be used together\n");
        return false;
    }
    return true;
}
