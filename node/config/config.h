/* node/config/config.h - the settings of a node: one table, three sources (default, file, flag), values checked as they
 * come.
 *
 * Life: caller's memory; gn_config_fini frees the values. Threads: one owner, read-only afterwards from any.
 * Purity: gn_config_read_file reads a file, the rest is pure.
 *
 * Every setting is a row of the table in config.c: its section and name in the file (INI), its flag,
 * its type, its default and one line of help. `ghostnet run --help`, `config show` and `config check` all come from it.
 */
#ifndef GN_NODE_CONFIG_CONFIG_H
#define GN_NODE_CONFIG_CONFIG_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include "base/err.h"

enum gn_config_key {
    GN_CONF_MODE,
    GN_CONF_NETWORK,
    GN_CONF_NETWORK_KEY,
    GN_CONF_NETWORK_HIDDEN,
    GN_CONF_LISTEN,
    GN_CONF_BOOTSTRAP,
    GN_CONF_API,
    GN_CONF_API_GROUP,
    GN_CONF_API_TLS,
    GN_CONF_API_CERT,
    GN_CONF_API_KEY,
    GN_CONF_LOG_LEVEL,
    GN_CONF_LOG_FORMAT,
    GN_CONF_LOG_FILE,
    GN_CONF_RECORD,
    GN_CONF_RECORD_TTL,
    GN_CONF_STORE_MAX,
    GN_CONF_PRIVATE,
    GN_CONF_DB_MAX,
    GN_CONF_SPACES_MAX,
    GN_CONF_CONGESTION,
    GN_CONF_CONNECTIONS_MAX,
    GN_CONF_MDNS,
    GN_CONF_PORTMAP,
    GN_CONF_ANNOUNCE,
    GN_CONF_SEARCH,
    GN_CONF_RELAY,
    GN_CONF_RELAY_RATE,
    GN_CONF_RELAY_MONTH,
    GN_CONF_RELAY_LISTEN,
    GN_CONF_TURN,
    GN_CONF_TURN_LOGIN,
    GN_CONF_STUN,
    GN_CONF_LIMIT_PROFILE,
    GN_CONF_LIMIT_UP,
    GN_CONF_LIMIT_DOWN,
    GN_CONF_LIMIT_PEER_UP,
    GN_CONF_LIMIT_PEER_DOWN,
    GN_CONF_LIMIT_SCHEDULE,
    GN_CONF_LIMIT_MONTH,
    GN_CONF_LIMIT_MEMORY,
    GN_CONF_LIMIT_NEW_PEERS,
    GN_CONF_LIMIT_FETCHED,
    GN_CONF_LIMIT_UPLOADED,
    GN_CONF_KEYS
};

enum gn_config_type {
    GN_CONF_TEXT,
    GN_CONF_PATH,
    GN_CONF_CHOICE, /* one of `choices`, separated by | */
    GN_CONF_ADDR,   /* numeric HOST:PORT */
    GN_CONF_HOST,   /* HOST:PORT, the host may be a name */
    GN_CONF_PEER,   /* ID@HOST:PORT or HOST:PORT, the host may be a name */
    GN_CONF_DURATION,
    GN_CONF_SIZE,
    GN_CONF_COUNT,
    GN_CONF_BOOL,     /* yes, no, true, false, on, off */
    GN_CONF_SCHEDULE, /* node/config/schedule.h */
};

/* PROFILE: what the setting `profile` chose. */
enum gn_config_source { GN_CONF_FROM_DEFAULT, GN_CONF_FROM_PROFILE, GN_CONF_FROM_FILE, GN_CONF_FROM_FLAG };

#define GN_CONF_PATH_MAX 4096U
#define GN_CONF_VALUES_MAX 64U /* of a repeatable setting */

struct gn_config_row {
    const char *section, *name;
    const char *flag;    /* "listen" for --listen; NULL: only in the file */
    const char *metavar; /* for the help; NULL: a switch --no-NAME that sets "no" */
    enum gn_config_type type;
    const char *choices;
    const char *default_text; /* the default; NULL: none. Repeatable ones: values separated by a blank */
    bool repeatable;
    unsigned values_max; /* The most values of a repeatable setting. 0 means GN_CONF_VALUES_MAX. */
    uint64_t min, max;   /* COUNT, SIZE, DURATION (us) */
    const char *help;
};

struct gn_config_value {
    char **texts;
    size_t len;
    unsigned line; /* of the file, where it was given last; 0: elsewhere */
    enum gn_config_source source;
};

struct gn_config {
    struct gn_config_value values[GN_CONF_KEYS];
    char *file; /* where values were read; NULL: nowhere */
};

/* Fills c with the defaults. NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_config_init(struct gn_config *c);
void gn_config_fini(struct gn_config *c);
const struct gn_config_row *gn_config_row(enum gn_config_key key);
/* The row with this flag or NULL. */
const struct gn_config_row *gn_config_by_flag(const char *flag, enum gn_config_key *key);

/* For people: "auto|client|server", "size from 1MiB to 1TiB". */
#define GN_CONF_WHY_MAX 256U
void gn_config_show_allowed(char out[GN_CONF_WHY_MAX], const struct gn_config_row *row);

/* Sets (or adds to, if repeatable) one setting; a higher source replaces what a lower one gave.
 * INVALID, LIMIT: `why` says what is allowed; nothing changed. NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_config_set(struct gn_config *c, char why[GN_CONF_WHY_MAX], enum gn_config_key key,
                                        const char *text, enum gn_config_source source);

/* Reads an INI file, saved by any program (base/plain.h): names and values between sections, remarks behind '#' or ';',
 * quotation marks around a value, more values of a repeatable setting on indented lines below it. Paths
 * are relative to the file, or to the current folder if there is something there alone. Every mistake is written to
 * `errors` as "FILE:LINE: what is wrong: what is allowed\n". INVALID: there were mistakes; the good lines are in force.
 * NOT_FOUND, PERMISSION, IO. */
GN_MUST_CHECK enum gn_err gn_config_read_file(struct gn_config *c, const char *path, FILE *errors);

/* The same of a text that was read from `path`. */
GN_MUST_CHECK enum gn_err gn_config_read_text(struct gn_config *c, const char *path, const void *text, size_t len,
                                              FILE *errors);

/* The path that a setting means: "~/" is the user's home folder; others are relative to the folder of the file `from`,
 * or left as they are when it is NULL. INVALID: there is no home. NOT_FOUND: the current folder is gone. LIMIT: too
 * long. */
GN_MUST_CHECK enum gn_err gn_config_resolve_path(char out[GN_CONF_PATH_MAX], const char *from, const char *path);

/* Has `key` the same texts in both? */
bool gn_config_is_same(const struct gn_config *a, const struct gn_config *b, enum gn_config_key key);
/* Gives `to` the texts that `from` has, and their source. NO_MEMORY: `to` has none. */
GN_MUST_CHECK enum gn_err gn_config_copy(struct gn_config *to, const struct gn_config *from, enum gn_config_key key);

/* Reading: the first value, or the default; "" for a text without any. */
const char *gn_config_text(const struct gn_config *c, enum gn_config_key key);
size_t gn_config_len(const struct gn_config *c, enum gn_config_key key);
const char *gn_config_text_at(const struct gn_config *c, enum gn_config_key key, size_t index);
uint64_t gn_config_number(const struct gn_config *c, enum gn_config_key key); /* bytes, microseconds or a count */
bool gn_config_bool(const struct gn_config *c, enum gn_config_key key);
const char *gn_config_source_name(enum gn_config_source source);

#endif
