/* include/ghostnet/types.h - basic types that the other public headers share. */
#ifndef GN_GHOSTNET_TYPES_H
#define GN_GHOSTNET_TYPES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <ghostnet/errors.h>

#ifdef __cplusplus
extern "C" {
#endif

/* ---- Time ---- */

typedef uint64_t gn_time_us; /* A duration, or a time of the monotonic clock, in microseconds. */
typedef uint64_t gn_wall_s;  /* A time in seconds since 1970. */

#define GN_TIME_NEVER UINT64_MAX
#define GN_MS(n) ((gn_time_us)(n)*UINT64_C(1000))
#define GN_SECONDS(n) ((gn_time_us)(n)*UINT64_C(1000000))
#define GN_MINUTES(n) GN_SECONDS((gn_time_us)(n)*60U)
#define GN_HOURS(n) GN_MINUTES((gn_time_us)(n)*60U)

/* ---- Byte slices ---- */

/* A view of bytes that are owned elsewhere. `data` may be NULL only if `len` is 0. */
struct gn_slice {
    const uint8_t *data;
    size_t len;
};

/* Returns a slice that points to `len` bytes at `data`. The bytes are not copied. */
static inline struct gn_slice gn_slice_of(const void *data, size_t len)
{
    struct gn_slice s; /* A compound literal would not compile as C++. */
    s.data = (const uint8_t *)data;
    s.len = len;
    return s;
}
/* Returns a slice that points to the characters of the string `s`, excluding the NUL. NULL gives an empty slice. */
GN_EXPORT struct gn_slice gn_slice_str(const char *s);
/* Returns true if the two slices have the same length and contents. */
GN_EXPORT bool gn_slice_eq(struct gn_slice a, struct gn_slice b);

/* ---- Memory allocation ---- */

/* A custom allocator. Its three functions behave like the C library's allocation functions, and receive `ctx` as
 * their first argument. */
struct gn_alloc {
    void *(*calloc)(void *ctx, size_t n, size_t size);
    void *(*realloc)(void *ctx, void *p, size_t size);
    void (*free)(void *ctx, void *p); /* Must accept a NULL `p`. */
    void *ctx;
};

/* Returns the allocator that uses the C library. Never returns NULL. */
GN_EXPORT const struct gn_alloc *gn_alloc_default(void);

/* ---- Network addresses ---- */

enum gn_addr_family { GN_ADDR_NONE = 0, GN_ADDR_V4 = 4, GN_ADDR_V6 = 6 };

/* An IP address with a port. */
struct gn_addr {
    uint8_t ip[16]; /* IP address in network byte order. IPv4 uses the first 4 bytes, and the rest are zero. */
    uint16_t port;  /* Port in host byte order. */
    uint8_t family; /* A value of enum gn_addr_family. */
};

#define GN_ADDR_TEXT_MAX 56U /* Size of a buffer that can hold any address as text, including the NUL. */

/* Returns true if `a` and `b` have the same family, IP address and port. */
GN_EXPORT bool gn_addr_eq(const struct gn_addr *a, const struct gn_addr *b);
/* Parses `len` characters of a numeric address such as "1.2.3.4:5" or "[::1]:5". An IPv4-mapped IPv6 address is
 * converted to IPv4. Returns GN_E_INVALID if the text has any other form. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_addr_parse(struct gn_addr *out, const char *text, size_t len);
/* Writes the address to `out` as "1.2.3.4:5" or "[::1]:5", or as "none" for GN_ADDR_NONE. */
GN_EXPORT void gn_addr_print(char out[GN_ADDR_TEXT_MAX], const struct gn_addr *a);

/* ---- Node ids and keys ---- */

#define GN_ID_BYTES 32U
#define GN_ID_BITS 256U
#define GN_ID_TEXT_LEN 52U

struct gn_id {
    uint8_t b[GN_ID_BYTES];
};

/* Returns true if the two ids are equal. */
GN_EXPORT bool gn_id_eq(const struct gn_id *a, const struct gn_id *b);
/* Writes the id to `out` as 52 characters and a NUL. */
GN_EXPORT void gn_id_print(char out[GN_ID_TEXT_LEN + 1], const struct gn_id *id);
/* Parses exactly 52 upper- or lower-case base32 characters. Returns GN_E_INVALID if the length is wrong, a character
 * is invalid, or the unused trailing bits are not zero. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_id_parse(struct gn_id *out, const char *text, size_t len);

/* ---- Logging ---- */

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

/* A named value in a log event. `type` selects the member of `v`. */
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

/* Receives one event. `sink` is gn_log.sink_data. The event name and the fields are valid only during the call. */
typedef void (*gn_log_sink_fn)(void *sink, enum gn_log_level level, const char *event, const struct gn_field *fields,
                               size_t fields_len);

/* The destination of log events. */
struct gn_log {
    enum gn_log_level level; /* The most verbose level that is logged. */
    gn_log_sink_fn sink;     /* Function that receives the events, or NULL to disable logging. */
    void *sink_data;
};

#define GN_LOG_LINE_MAX 1024U
/* Formats an event as the line `stamp level event name=value ...`, ending in a newline. `stamp` may be "". Values
 * with spaces or special characters are quoted. A line that does not fit is truncated and ends in "...". Returns the
 * length, excluding the NUL. */
GN_EXPORT size_t gn_log_format_text(char out[GN_LOG_LINE_MAX], const char *stamp, enum gn_log_level level,
                                    const char *event, const struct gn_field *fields, size_t fields_len);
/* Formats an event as the JSON object {"ts":stamp,"level":...,"event":...,name:value,...} followed by a newline. A
 * line that does not fit is truncated, gets the field "cut":true, and is still valid JSON (RFC 8259). Returns the
 * length, excluding the NUL. */
GN_EXPORT size_t gn_log_format_json(char out[GN_LOG_LINE_MAX], const char *stamp, enum gn_log_level level,
                                    const char *event, const struct gn_field *fields, size_t fields_len);
/* Returns the static string "error", "warn", "info", "debug" or "off". */
GN_EXPORT const char *gn_log_level_name(enum gn_log_level level);
/* Parses one of the names that gn_log_level_name returns. Returns GN_E_INVALID for any other text. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_log_level_parse(enum gn_log_level *out, const char *text);

#ifdef __cplusplus
}
#endif

#endif
