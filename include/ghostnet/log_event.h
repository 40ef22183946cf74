/* include/ghostnet/log_event.h - logs an event, which consists of a name and typed fields.
 *
 * The field macros require C. A C++ program fills an array of struct gn_field and calls gn_log_event.
 */
#ifndef GN_GHOSTNET_LOG_EVENT_H
#define GN_GHOSTNET_LOG_EVENT_H

#include <stddef.h>
#include <stdint.h>

#include <ghostnet/errors.h>
#include <ghostnet/types.h>

#ifdef __cplusplus
extern "C" {
#endif

/* These macros build a field with the name `n` and the value `x`. Strings, ids and addresses are not copied. */
#define GN_F_U64(n, x) ((struct gn_field){.name = (n), .type = GN_FIELD_U64, .v.u64 = (uint64_t)(x)})
#define GN_F_I64(n, x) ((struct gn_field){.name = (n), .type = GN_FIELD_I64, .v.i64 = (int64_t)(x)})
#define GN_F_BOOL(n, x) ((struct gn_field){.name = (n), .type = GN_FIELD_BOOL, .v.b = (x)})
#define GN_F_STR(n, x) ((struct gn_field){.name = (n), .type = GN_FIELD_STR, .v.str = (x)})
#define GN_F_ID(n, x) ((struct gn_field){.name = (n), .type = GN_FIELD_ID, .v.id = (x)})
#define GN_F_ADDR(n, x) ((struct gn_field){.name = (n), .type = GN_FIELD_ADDR, .v.addr = (x)})
#define GN_F_ERR(n, x) ((struct gn_field){.name = (n), .type = GN_FIELD_ERR, .v.err = (x)})

/* Passes an event to the sink of `log` if `level` is enabled. `event` is a name such as "upload.saved". Does nothing if
 * `log` or `event` is NULL. Any thread may call this function if the sink is thread-safe, as gn_os_log_sink is. */
GN_EXPORT void gn_log_event(const struct gn_log *log, enum gn_log_level level, const char *event,
                            const struct gn_field *fields, size_t fields_len);
/* Logs an event with one or more fields. The fields are evaluated only if the level is enabled. Example:
 *   GN_LOG(log, GN_LOG_INFO, "upload.saved", GN_F_U64("bytes", 3)); */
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

#ifdef __cplusplus
}
#endif

#endif
