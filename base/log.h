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

#include <ghostnet/types.h>

#include "base/addr.h"
#include "base/err.h"
#include "base/id.h"

/* These macros build a field with the name `n` and the value `x`. Strings, ids and addresses are not copied. */
#define GN_F_U64(n, x) ((struct gn_field){.name = (n), .type = GN_FIELD_U64, .v.u64 = (uint64_t)(x)})
#define GN_F_I64(n, x) ((struct gn_field){.name = (n), .type = GN_FIELD_I64, .v.i64 = (int64_t)(x)})
#define GN_F_BOOL(n, x) ((struct gn_field){.name = (n), .type = GN_FIELD_BOOL, .v.b = (x)})
#define GN_F_STR(n, x) ((struct gn_field){.name = (n), .type = GN_FIELD_STR, .v.str = (x)})
#define GN_F_ID(n, x) ((struct gn_field){.name = (n), .type = GN_FIELD_ID, .v.id = (x)})
#define GN_F_ADDR(n, x) ((struct gn_field){.name = (n), .type = GN_FIELD_ADDR, .v.addr = (x)})
#define GN_F_ERR(n, x) ((struct gn_field){.name = (n), .type = GN_FIELD_ERR, .v.err = (x)})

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

#endif
