/* node/config/service_spec.h - describes services and forwards, and parses their text forms.
 *
 * The command line, the API and config.ini share these parsers. After an error, a parser returns GN_E_INVALID and
 * explains the error in `why`.
 */
#ifndef GN_NODE_CONFIG_SERVICE_SPEC_H
#define GN_NODE_CONFIG_SERVICE_SPEC_H

#include "base/addr.h"
#include "transport/link/link_service.h"

#define GN_SPEC_WHY_MAX 256U
#define GN_SPEC_ALLOW_MAX 64U
#define GN_SPEC_HINTS_MAX 8U
#define GN_SPEC_PATH_MAX 108U   /* Buffer size for a Unix socket's path, including the NUL. */
#define GN_SPEC_TARGET_MAX 120U /* Buffer size for a service's local address as text (HOST:PORT or unix:PATH). */
#define GN_SPEC_TICKET_MAX 512U /* Buffer size for an access ticket as text. */
#define GN_SPEC_TICKET_PREFIX "ghostservice:"
#define GN_SPEC_FILE_PREFIX "file:"

/* The local TCP or Unix socket that a service exposes to peers. All fields are zero if a program accepts the service's
 * streams instead. */
struct gn_service_target {
    struct gn_addr addr;     /* The TCP address. Its family is GN_ADDR_NONE for a Unix socket or a host name. */
    struct gn_addr fallback; /* The address that is tried if `addr` fails, unless its family is GN_ADDR_NONE. */
    bool is_named;           /* The host in `text` is a name, which is resolved for each stream. */
    char path[GN_SPEC_PATH_MAX];
    char text[GN_SPEC_TARGET_MAX]; /* The target as text, either HOST:PORT or unix:PATH. */
};

struct gn_service_spec {
    char name[GN_SERVICE_NAME_MAX + 1];
    struct gn_service_target target;
    struct gn_id allow[GN_SPEC_ALLOW_MAX];
    size_t allow_len;
    bool tickets; /* If true, any peer that presents a valid access ticket may use the service. */
    bool anyone;
};

/* A service of another node, with the information that is needed to reach it. */
struct gn_service_remote {
    struct gn_id peer;
    char name[GN_SERVICE_NAME_MAX + 1];
    struct gn_addr hints[GN_SPEC_HINTS_MAX];
    size_t hints_len;
    bool has_key;
    uint8_t key[GN_SERVICE_KEY_BYTES]; /* The secret key from the access ticket. Valid only if `has_key` is true. */
};

struct gn_forward_spec {
    struct gn_addr listen;
    struct gn_service_remote remote;
};

/* Validates the name of a service or a ticket, and copies it to `out`. `what` is a label for error messages, such as
 * "service name". */
GN_MUST_CHECK enum gn_err gn_spec_name(char out[GN_SERVICE_NAME_MAX + 1], char why[GN_SPEC_WHY_MAX], const char *what,
                                       struct gn_slice text);
/* Parses PORT, localhost:PORT or a numeric HOST:PORT. The first two forms mean 127.0.0.1. */
GN_MUST_CHECK enum gn_err gn_spec_listen(struct gn_addr *out, char why[GN_SPEC_WHY_MAX], struct gn_slice text);
/* Parses the local address of a service. The address is PORT, HOST:PORT, or unix:PATH with an absolute path. */
GN_MUST_CHECK enum gn_err gn_spec_target(struct gn_service_target *out, char why[GN_SPEC_WHY_MAX],
                                         struct gn_slice text);
/* Parses `text` as a full peer id, and adds the id to the service's allow list. */
GN_MUST_CHECK enum gn_err gn_spec_allow(struct gn_service_spec *spec, char why[GN_SPEC_WHY_MAX], struct gn_slice text);
bool gn_spec_allows(const struct gn_service_spec *spec, const struct gn_id *peer);
/* Removes `peer` from the allow list, and returns false if it is not listed. An empty list admits nobody. */
bool gn_spec_disallow(struct gn_service_spec *spec, const struct gn_id *peer);
/* Returns GN_E_INVALID if the service is open to anyone, and is also restricted by an allow list or tickets. */
GN_MUST_CHECK enum gn_err gn_spec_check_access(char why[GN_SPEC_WHY_MAX], const struct gn_service_spec *spec);
/* Returns GN_E_INVALID if the service has no access rule, and therefore admits nobody. */
GN_MUST_CHECK enum gn_err gn_spec_check_admits(char why[GN_SPEC_WHY_MAX], const struct gn_service_spec *spec);
/* Parses `peer`, which is an id, ID@HOST:PORT or a ticket. With a ticket, `service` may be empty. */
GN_MUST_CHECK enum gn_err gn_spec_remote(struct gn_service_remote *out, char why[GN_SPEC_WHY_MAX], struct gn_slice peer,
                                         struct gn_slice service);
/* Encodes the peer id, service name, secret key and addresses in `remote` as the text of an access ticket. */
void gn_spec_print_ticket(char out[GN_SPEC_TICKET_MAX], const struct gn_service_remote *remote);
/* Reads an access ticket from the file `path`. Returns GN_E_INVALID if the file contains no ticket, or a file error
 * if it cannot be read. */
GN_MUST_CHECK enum gn_err gn_spec_read_ticket(char out[GN_SPEC_TICKET_MAX], char why[GN_SPEC_WHY_MAX],
                                              const char *path);

/* Resolves the peer names in a setting. `find` sets `out` to the id of the peer called `name`, and returns false if no
 * peer has that name. */
struct gn_spec_names {
    bool (*find)(const void *data, struct gn_id *out, struct gn_slice name);
    const void *data;
};

/* Parses the setting "NAME TARGET [allow=PEER]... [ticket] [anyone]". PEER is a complete id or a name. If `names` is
 * NULL, only the syntax is checked, and every name becomes the all-zero id, which no peer has. */
GN_MUST_CHECK enum gn_err gn_spec_service_line(struct gn_service_spec *out, char why[GN_SPEC_WHY_MAX], const char *line,
                                               const struct gn_spec_names *names);
/* Parses the setting "PORT PEER SERVICE" or "PORT file:PATH". The file of the second form contains a ticket, and is
 * read only if `read_file` is true. `names` is used as in gn_spec_service_line. */
GN_MUST_CHECK enum gn_err gn_spec_forward_line(struct gn_forward_spec *out, char why[GN_SPEC_WHY_MAX], const char *line,
                                               bool read_file, const struct gn_spec_names *names);

#endif
