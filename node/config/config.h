/* node/config/config.h - the settings of a node, which are read from defaults, files, the environment and flags.
 *
 * Each setting is described once, as a row of the table in config.c. The options of `ghostnet run`, the help,
 * `config show` and `config check` are all derived from that table. Several threads may read a configuration as long
 * as no thread changes it.
 */
#ifndef GN_NODE_CONFIG_CONFIG_H
#define GN_NODE_CONFIG_CONFIG_H

#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include "base/err.h"

enum gn_config_key {
    GN_CONF_MODE,
    GN_CONF_NETWORK,
    GN_CONF_NETWORK_KEY,
    GN_CONF_NETWORK_HIDDEN,
    GN_CONF_NETWORK_GENERATION,
    GN_CONF_REQUIRE_KEY,
    GN_CONF_LISTEN,
    GN_CONF_BOOTSTRAP,
    GN_CONF_MAINLINE,
    GN_CONF_MAINLINE_BOOTSTRAP,
    GN_CONF_PUBLIC,
    GN_CONF_IDENTITY,
    GN_CONF_JOIN_SPACE,
    GN_CONF_JOIN_FOLDER,
    GN_CONF_FOLDER_PATH,
    GN_CONF_FOUNDERS,
    GN_CONF_EPHEMERAL,
    GN_CONF_REPORT_TO,
    GN_CONF_ROTATION_SPACE,
    GN_CONF_API,
    GN_CONF_API_GROUP,
    GN_CONF_API_TOKEN,
    GN_CONF_API_READ_TOKEN,
    GN_CONF_API_TOKEN_LIST,
    GN_CONF_API_TLS,
    GN_CONF_API_CERT,
    GN_CONF_API_KEY,
    GN_CONF_REDIS,
    GN_CONF_REDIS_SPACE,
    GN_CONF_REDIS_MODE,
    GN_CONF_LOG_LEVEL,
    GN_CONF_LOG_FORMAT,
    GN_CONF_LOG_FILE,
    GN_CONF_RECORD,
    GN_CONF_RECORD_TTL,
    GN_CONF_STORE_MAX,
    GN_CONF_PRIVATE,
    GN_CONF_DB_MAX,
    GN_CONF_SPACES_MAX,
    GN_CONF_HISTORY,
    GN_CONF_CONGESTION,
    GN_CONF_CONNECTIONS_MAX,
    GN_CONF_COMPRESSION,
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
    GN_CONF_EXPOSE,
    GN_CONF_FORWARD,
    GN_CONF_WEB_GATEWAY,
    GN_CONF_WEB_URL,
    GN_CONF_WEB_ALLOW,
    GN_CONF_DASHBOARD_ROOT,
    GN_CONF_DASHBOARD_PAIR,
    GN_CONF_KEYS
};

enum gn_config_type {
    GN_CONF_TEXT,
    GN_CONF_PATH,
    /* The value is one of the words in the setting's `choices` string, where they are separated by '|'. */
    GN_CONF_CHOICE,
    GN_CONF_ADDR,   /* HOST:PORT with a numeric IP address. */
    GN_CONF_SOCKET, /* Like GN_CONF_ADDR, or the absolute path of a Unix socket. */
    GN_CONF_HOST,   /* HOST:PORT, where HOST may be a name. */
    GN_CONF_PEER,   /* ID@HOST:PORT or HOST:PORT, where HOST may be a name. */
    GN_CONF_DURATION,
    GN_CONF_SIZE,
    GN_CONF_RATE, /* The number is in bytes per second. */
    GN_CONF_COUNT,
    GN_CONF_BOOL,     /* One of yes, no, true, false, on, off, 1 and 0. */
    GN_CONF_SCHEDULE, /* The value is a time period with rate limits, as defined in node/config/schedule.h. */
    GN_CONF_SERVICE,  /* A service with its target and access rules, as defined in node/config/service_spec.h. */
    GN_CONF_PORT,     /* A forwarded port with its remote service, as defined in node/config/service_spec.h. */
};

/* The origin of a value, in order of increasing precedence. */
enum gn_config_source {
    GN_CONF_FROM_DEFAULT,
    GN_CONF_FROM_PROFILE,
    GN_CONF_FROM_FILE,
    GN_CONF_FROM_SAVED, /* The value is from limits.ini (node/config/saved_limits.h). */
    GN_CONF_FROM_ENVIRONMENT,
    GN_CONF_FROM_FLAG,
};

#define GN_CONF_PATH_MAX 4096U
#define GN_CONF_VALUES_MAX 64U /* The default limit on the number of values of a repeatable setting. */

struct gn_config_row {
    const char *section, *name;
    /* The name of the `ghostnet run` option without dashes, or NULL if the setting can be given only in the
     * configuration file. */
    const char *flag;
    const char *metavar; /* The name of the option's value in the help. NULL marks a --no-NAME switch that sets "no". */
    enum gn_config_type type;
    const char *choices;
    const char *default_text; /* The default, or NULL. The defaults of a repeatable setting are separated by spaces. */
    bool repeatable;
    unsigned values_max; /* Maximum number of values of a repeatable setting. 0 means GN_CONF_VALUES_MAX. */
    /* The allowed range of the value. Durations are in microseconds. For a text setting, the range limits its
     * length. */
    uint64_t min, max;
    const char *help;
};

struct gn_config_value {
    char **texts;
    size_t len;
    /* Number of the last line in the configuration file that set this value, or 0 if the file did not set it. */
    unsigned line;
    enum gn_config_source source;
};

struct gn_config {
    struct gn_config_value values[GN_CONF_KEYS];
    char *file; /* The path of the file that was read, or NULL. */
};

/* Fills `c` with the defaults. Returns GN_E_NO_MEMORY on failure. gn_config_fini frees the values. */
GN_MUST_CHECK enum gn_err gn_config_init(struct gn_config *c);
void gn_config_fini(struct gn_config *c);
const struct gn_config_row *gn_config_row(enum gn_config_key key);
/* Returns the description of the setting whose command-line option is `flag`, and sets *key. Returns NULL if there
 * is no such setting. */
const struct gn_config_row *gn_config_by_flag(const char *flag, enum gn_config_key *key);

/* The buffer size for an error message about a value, or for a description such as "size from 1MiB to 1TiB". */
#define GN_CONF_WHY_MAX 256U
void gn_config_show_allowed(char out[GN_CONF_WHY_MAX], const struct gn_config_row *row);

/* Sets a setting, or adds a value to a repeatable setting. A source with higher precedence replaces the earlier
 * values. Returns GN_E_INVALID or GN_E_LIMIT for a rejected value and explains the reason in `why`. Returns
 * GN_E_NO_MEMORY if allocation fails. */
GN_MUST_CHECK enum gn_err gn_config_set(struct gn_config *c, char why[GN_CONF_WHY_MAX], enum gn_config_key key,
                                        const char *text, enum gn_config_source source);

/* Reads settings from an INI file in any encoding that base/plain.h accepts.
 *
 * Comments start with '#' or ';'. A value may be quoted, and a repeatable setting may continue on indented lines. A
 * path is relative to the file, or to the current folder if it exists only there.
 *
 * Each error is written to `errors` as "FILE:LINE: message". Returns GN_E_INVALID if there were errors, in which
 * case the valid lines still take effect. Returns GN_E_NOT_FOUND, GN_E_PERMISSION or GN_E_IO if the file cannot be
 * read.
 */
GN_MUST_CHECK enum gn_err gn_config_read_file(struct gn_config *c, const char *path, FILE *errors);

/* Works like gn_config_read_file, but parses `text`, which the caller has read from `path`. */
GN_MUST_CHECK enum gn_err gn_config_read_text(struct gn_config *c, const char *path, const void *text, size_t len,
                                              FILE *errors);

/* Resolves the path in a setting. "~/" means the home folder. Other relative paths are resolved against the
 * folder of the file `from`, or left unchanged if `from` is NULL. Returns GN_E_INVALID if HOME is not set,
 * GN_E_NOT_FOUND if the current folder no longer exists, or GN_E_LIMIT if the result is too long. */
GN_MUST_CHECK enum gn_err gn_config_resolve_path(char out[GN_CONF_PATH_MAX], const char *from, const char *path);

/* Returns true if the setting `key` has the same values in `a` and `b`. */
bool gn_config_is_same(const struct gn_config *a, const struct gn_config *b, enum gn_config_key key);
/* Copies the values and the source of the setting `key`. After GN_E_NO_MEMORY, the setting has no values in `to`. */
GN_MUST_CHECK enum gn_err gn_config_copy(struct gn_config *to, const struct gn_config *from, enum gn_config_key key);

/* Returns the first value of a setting, or "" if the setting has no value. */
const char *gn_config_text(const struct gn_config *c, enum gn_config_key key);
size_t gn_config_len(const struct gn_config *c, enum gn_config_key key);
const char *gn_config_text_at(const struct gn_config *c, enum gn_config_key key, size_t index);
/* Returns the value of a numeric setting. A size is in bytes, and a duration is in microseconds. */
uint64_t gn_config_number(const struct gn_config *c, enum gn_config_key key);
bool gn_config_bool(const struct gn_config *c, enum gn_config_key key);
/* Returns true if `mainline` is on, or if `public` implies it. */
bool gn_config_uses_mainline(const struct gn_config *c);
const char *gn_config_source_name(enum gn_config_source source);

#endif
