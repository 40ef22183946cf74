/* base/log.h - structured logging. An event consists of a name and typed fields, and a sink adds the time and writes
 * it.
 *
 * The levels are:
 *   error  A person must take action.
 *   warn   Something unusual happened and was handled.
 *   info   A component started, stopped or changed state.
 *   debug  Details about individual messages.
 *
 * Fields hold ids, addresses, numbers and short strings. Never log secret keys or payloads. A struct gn_log borrows
 * its sink, and may be used from several threads only if the sink is thread-safe.
 */
#ifndef GN_BASE_LOG_H
#define GN_BASE_LOG_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/addr.h"
#include "base/err.h"
#include "base/id.h"

enum gn_log_level { GN_LOG_ERROR, GN_LOG_WARN, GN_LOG_INFO, GN_LOG_DEBUG, GN_LOG_OFF = -1 };

enum gn_field_type {
    GN_FIELD_U64,
    GN_FIELD_I64,
    GN_FIELD_BOOL,
    GN_FIELD_STR,
    GN_FIELD_ID,
    GN_FIELD_ADDR,
    GN_FIELD_ERR
};

struct gn_field {
    const char *name; /* Name of the field, normally a string literal. It is not copied. */
    enum gn_field_type type;
    union {
        uint64_t u64;
        int64_t i64;
        bool b;
        const char *str;
        const struct gn_id *id;
        const struct gn_addr *addr;
        enum gn_err err;
    } v;
};

/* These macros build a field with the name `n` and the value `x`. Strings, ids and addresses are not copied. */
#define GN_F_U64(n, x) ((struct gn_field){.name = (n), .type = GN_FIELD_U64, .v.u64 = (uint64_t)(x)})
#define GN_F_I64(n, x) ((struct gn_field){.name = (n), .type = GN_FIELD_I64, .v.i64 = (int64_t)(x)})
#define GN_F_BOOL(n, x) ((struct gn_field){.name = (n), .type = GN_FIELD_BOOL, .v.b = (x)})
#define GN_F_STR(n, x) ((struct gn_field){.name = (n), .type = GN_FIELD_STR, .v.str = (x)})
#define GN_F_ID(n, x) ((struct gn_field){.name = (n), .type = GN_FIELD_ID, .v.id = (x)})
#define GN_F_ADDR(n, x) ((struct gn_field){.name = (n), .type = GN_FIELD_ADDR, .v.addr = (x)})
#define GN_F_ERR(n, x) ((struct gn_field){.name = (n), .type = GN_FIELD_ERR, .v.err = (x)})

/* Receives one event. `sink` is gn_log.sink_data. The event name and the fields are valid only during the call. */
typedef void (*gn_log_sink_fn)(void *sink, enum gn_log_level level, const char *event, const struct gn_field *fields,
                               size_t fields_len);

struct gn_log {
    enum gn_log_level level; /* The most verbose level that is logged. */
    gn_log_sink_fn sink;     /* Function that receives the events, or NULL to disable logging. */
    void *sink_data;
};

/* Passes an event to the sink if `level` is enabled. `log` may be NULL. Most callers use GN_LOG instead. */
void gn_log_event(const struct gn_log *log, enum gn_log_level level, const char *event, const struct gn_field *fields,
                  size_t fields_len);
/* Logs an event with one or more fields. The fields are evaluated only if the level is enabled. Example:
 *   GN_LOG(log, GN_LOG_INFO, "kad.lookup.done", GN_F_U64("rounds", 3)); */
#define GN_LOG(log, lvl, event, ...) \
    do { \
        const struct gn_log *gn_log_l = (log); \
        if (gn_log_l && gn_log_l->sink && (lvl) <= gn_log_l->level) { \
            const struct gn_field gn_log_f[] = {__VA_ARGS__}; \
            gn_log_event(gn_log_l, (lvl), (event), gn_log_f, sizeof gn_log_f / sizeof gn_log_f[0]); \
        } \
    } while (0)

/* Logs an event without fields. C11 does not allow GN_LOG to be called with an empty field list. */
#define GN_LOG_PLAIN(log, lvl, event) \
    do { \
        const struct gn_log *gn_log_l = (log); \
        if (gn_log_l && gn_log_l->sink && (lvl) <= gn_log_l->level) { \
            gn_log_event(gn_log_l, (lvl), (event), NULL, 0); \
        } \
    } while (0)

#define GN_LOG_LINE_MAX 1024U
/* Formats an event as the line `stamp level event name=value ...`, ending in a newline. `stamp` may be "". Values
 * with spaces or special characters are quoted. A line that does not fit is truncated and ends in "...". Returns the
 * length, excluding the NUL. */
size_t gn_log_format_text(char out[GN_LOG_LINE_MAX], const char *stamp, enum gn_log_level level, const char *event,
                          const struct gn_field *fields, size_t fields_len);
/* Formats an event as the JSON object {"ts":stamp,"level":...,"event":...,name:value,...} followed by a newline. A
 * line that does not fit is truncated, gets the field "cut":true, and is still valid JSON (RFC 8259). Returns the
 * length, excluding the NUL. */
size_t gn_log_format_json(char out[GN_LOG_LINE_MAX], const char *stamp, enum gn_log_level level, const char *event,
                          const struct gn_field *fields, size_t fields_len);
/* Returns the static string "error", "warn", "info", "debug" or "off". */
const char *gn_log_level_name(enum gn_log_level level);
/* Parses one of the names that gn_log_level_name returns. Returns GN_E_INVALID for any other text. */
GN_MUST_CHECK enum gn_err gn_log_level_parse(enum gn_log_level *out, const char *text);

#endif
