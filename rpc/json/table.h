/* rpc/json/table.h - field tables, which map a C struct to a JSON object.
 *
 * One table drives the writer and the reader in this module and the OpenAPI schema in rpc/json/schema.h:
 *
 *     static GN_JSON_TABLE(pong_json, struct gn_api_pong, NULL,
 *                          GN_FIELD_AS("id", contact.id),
 *                          GN_FIELD_AS("rtt_ms", rtt_us, GN_AS_MS, GN_NULL_IF_ZERO));
 *
 * The JSON type of a field is derived from the C type of its member. A member of an unsupported type, or a nested table
 * for a different struct, is a compile error.
 */
#ifndef GN_RPC_JSON_TABLE_H
#define GN_RPC_JSON_TABLE_H

#include <jansson.h>
#include <stddef.h>
#include <stdint.h>

#include "base/addr.h"
#include "base/check.h"
#include "base/err.h"
#include "base/id.h"
#include "base/slice.h"

enum gn_json_type {
    GN_TYPE_BOOL,
    GN_TYPE_UINT,   /* An unsigned integer or enum of 32 or 64 bits. */
    GN_TYPE_INT,    /* An int64_t. This type can be written to JSON, but not read from it. */
    GN_TYPE_STRING, /* A `const char *`. NULL is written as null. */
    GN_TYPE_SLICE,  /* A struct gn_slice that holds text. */
    GN_TYPE_ID,
    /* A struct gn_addr. GN_ADDR_NONE is written as null. This type can be written to JSON, but not read from it. */
    GN_TYPE_ADDR,
    GN_TYPE_OBJECT, /* A nested struct, or any JSON value if the field has no table. */
};

/* The part of an HTTP message that carries a field. rpc/server/request.c reads the fields that are outside the JSON. */
enum gn_json_place { GN_PLACE_JSON, GN_PLACE_PATH, GN_PLACE_QUERY, GN_PLACE_HEADER, GN_PLACE_BYTES };

enum gn_json_null { GN_NULL_NEVER, GN_NULL_POSSIBLE, GN_NULL_ZERO, GN_NULL_MAX };

struct gn_json_table;
typedef const struct gn_json_table *(*gn_json_table_fn)(void);

struct gn_json_field {
    const char *name;
    enum gn_json_type type;
    size_t offset;
    /* Size of the C struct member, or of one list element. 0 means that the JSON field is computed and has no struct
     * member. */
    size_t size;
    gn_json_table_fn table;
    bool list;
    bool embedded; /* The list elements are an array inside the struct, and not behind a pointer. */
    size_t len_offset, len_size;

    /* The remaining members are options, which follow the required arguments of a GN_FIELD macro. */
    enum gn_json_place place;
    enum gn_json_null null;
    bool optional;
    bool ms;
    const char *choices;   /* The allowed values, as "a|b|c". An enum member holds the index of its value. */
    const char *schema;    /* The name under which OpenAPI lists `choices`. */
    const char *zero_word; /* A word that a client may send in place of the all-zero id. */
    bool peer_name; /* A path parameter accepts a peer's local name. A parameter called "space" always accepts names. */
    size_t max;     /* Maximum bytes of a text query parameter, or maximum elements of a list in a request. */
    uint64_t default_number;  /* Value of an integer or boolean that the request omits. */
    const char *default_text; /* Value of a string that the request omits. */
    /* Replaces the standard conversion to JSON. Returns a new reference, or NULL if memory runs out. */
    json_t *(*write)(const void *member);
    /* Validates a request field after it has been read. Returns an error message, or NULL if the value is valid. */
    const char *(*check)(const void *member);
};

struct gn_json_table {
    const char *schema; /* The name under which OpenAPI lists the object, or NULL to describe the object inline. */
    size_t size;
    const struct gn_json_field *fields;
    size_t len;
};

/* The field may be absent from a request or a response. Query parameters and headers are always optional. */
#define GN_OPTIONAL .optional = true
#define GN_AS_MS .ms = true                   /* Writes microseconds as milliseconds, and GN_TIME_NEVER as null. */
#define GN_NULLABLE .null = GN_NULL_POSSIBLE  /* Declares in the schema that the value can be null. */
#define GN_NULL_IF_ZERO .null = GN_NULL_ZERO  /* Writes 0, an empty string or the all-zero id as null. */
#define GN_NULL_IF_MAX .null = GN_NULL_MAX    /* Writes UINT64_MAX as null. */
#define GN_AS_PATH .place = GN_PLACE_PATH     /* The field is the {name} segment of the route's pattern. */
#define GN_AS_QUERY .place = GN_PLACE_QUERY   /* The field is a query parameter. A boolean is sent as 0 or 1. */
#define GN_AS_HEADER .place = GN_PLACE_HEADER /* The field is a request header. */
#define GN_AS_BYTES .place = GN_PLACE_BYTES   /* The field is the entire request body, as application/octet-stream. */

/* Defines the table `id` for `c_type`. A table is a function, which gives the field macros a scope that names the type.
 * The typedef `id_c` lets other macros check at compile time which type a table describes. */
#define GN_JSON_TABLE(id, c_type, schema_name, ...) \
    const struct gn_json_table *id(void) \
    { \
        typedef c_type gn_self; \
        static const struct gn_json_field fields[] = {__VA_ARGS__}; \
        static const struct gn_json_table table = {schema_name, sizeof(gn_self), fields, GN_ARRAY_LEN(fields)}; \
        return &table; \
    } \
    typedef c_type id##_c

/* Declares a table that several source files use. */
#define GN_JSON_DECLARE(id, c_type) \
    const struct gn_json_table *id(void); \
    typedef c_type id##_c

/* Each field macro accepts options after the arguments that are shown here:
 *
 *   GN_FIELD(member)                           a field with the name of its member
 *   GN_FIELD_AS(name, member)                  a field with a different name
 *   GN_FIELD_SELF(name)                        the only field of a table for a scalar type, such as struct gn_id
 *   GN_FIELD_OBJECT(name, member, table)       a nested object
 *   GN_FIELD_LIST(name, member, len, table)    an array of objects
 *   GN_FIELD_VALUES(name, member, len)         an array of scalars; `member` must be a pointer
 *   GN_FIELD_COMPUTED(name, type)              a field without a member. Its `write` function receives the whole
 * struct. Without `write`, the field appears only in the schema.
 */
/* clang-format off */
#define GN_FIELD(m, ...) GN_FIELD_AS(#m, m, __VA_ARGS__)
#define GN_FIELD_AS(n, m, ...) \
    {.name = n, .offset = offsetof(gn_self, m), GN_JSON_SCALAR(GN_JSON_MEMBER(m)), __VA_ARGS__}
#define GN_FIELD_SELF(n, ...) {.name = n, GN_JSON_SCALAR(*(gn_self *)0), __VA_ARGS__}
#define GN_FIELD_OBJECT(n, m, t, ...) \
    {.name = n, .offset = offsetof(gn_self, m), GN_JSON_NESTED(GN_JSON_MEMBER(m), t), __VA_ARGS__}
#define GN_FIELD_LIST(n, m, len, t, ...) \
    {.name = n, GN_JSON_ELEMENTS(m, len), GN_JSON_NESTED(GN_JSON_MEMBER(m)[0], t), \
     .embedded = _Generic(&GN_JSON_MEMBER(m), const t##_c **: false, t##_c **: false, default: true), __VA_ARGS__}
#define GN_FIELD_VALUES(n, m, len, ...) \
    {.name = n, GN_JSON_ELEMENTS(m, len), GN_JSON_SCALAR(GN_JSON_MEMBER(m)[0]), __VA_ARGS__}
#define GN_FIELD_COMPUTED(n, field_type, ...) {.name = n, .type = field_type, __VA_ARGS__}

#define GN_JSON_MEMBER(m) (((gn_self *)0)->m)
#define GN_JSON_NESTED(value, t) .type = GN_TYPE_OBJECT, .size = sizeof(value), .table = _Generic((value), t##_c: t)
#define GN_JSON_ELEMENTS(m, len) \
    .offset = offsetof(gn_self, m), .list = true, .len_offset = offsetof(gn_self, len), \
    .len_size = sizeof GN_JSON_MEMBER(len)
#define GN_JSON_SCALAR(value) \
    .size = sizeof(value), \
    .type = _Generic((value), bool: GN_TYPE_BOOL, unsigned: GN_TYPE_UINT, unsigned long: GN_TYPE_UINT, \
                     unsigned long long: GN_TYPE_UINT, int64_t: GN_TYPE_INT, const char *: GN_TYPE_STRING, \
                     struct gn_slice: GN_TYPE_SLICE, struct gn_id: GN_TYPE_ID, struct gn_addr: GN_TYPE_ADDR)
/* clang-format on */

/* The table without fields, for an operation that has no request or no result. */
GN_JSON_DECLARE(gn_json_none, void);

/* Converts a struct to JSON. Returns a new reference, or NULL if memory runs out. */
json_t *gn_json_write(gn_json_table_fn table, const void *object);

#define GN_JSON_DETAIL_MAX 256U

/* Fills the zeroed struct `object` from the JSON object `doc`. Strings point into `doc`. Call gn_json_release
 * afterwards, even after an error. Returns GN_E_INVALID and fills `detail` if a field is unknown, missing or invalid.
 */
GN_MUST_CHECK enum gn_err gn_json_read(gn_json_table_fn table, void *object, char detail[GN_JSON_DETAIL_MAX],
                                       json_t *doc);

/* Frees the lists that gn_json_read allocated. */
void gn_json_release(gn_json_table_fn table, void *object);

/* Stores `value` in the integer or boolean member that `field` describes. Returns false if the value does not fit. */
bool gn_json_store_number(const struct gn_json_field *field, void *member, uint64_t value);

/* Returns value number `index` of an "a|b|c" list, or an empty slice if the list is shorter. */
struct gn_slice gn_json_choice(const char *choices, uint64_t index);

#endif
