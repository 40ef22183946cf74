/* rpc/json/table.c - converts between C structs and JSON, driven by field tables. */
#include "rpc/json/table.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/time.h"
#include "base/utf8.h"
#include "rpc/json/json.h"

#define NAME_SHOWN_MAX 64U /* Bytes of an unknown field name that an error message quotes. */

const struct gn_json_table *gn_json_none(void)
{
    static const struct gn_json_table none = {.len = 0};
    return &none;
}

struct gn_slice gn_json_choice(const char *choices, uint64_t index)
{
    for (; index > 0 && *choices; index--) {
        choices += strcspn(choices, "|");
        choices += *choices == '|';
    }
    return gn_slice_of(choices, strcspn(choices, "|"));
}

static uint64_t load_uint(const void *member, size_t size)
{
    uint32_t narrow;
    uint64_t wide;
    GN_CHECK(size == sizeof narrow || size == sizeof wide);
    memcpy(size == sizeof narrow ? (void *)&narrow : (void *)&wide, member, size);
    return size == sizeof narrow ? narrow : wide;
}

static void store_uint(void *member, size_t size, uint64_t value)
{
    const uint32_t narrow = (uint32_t)value;
    GN_CHECK(size == sizeof narrow || size == sizeof value);
    memcpy(member, size == sizeof narrow ? (const void *)&narrow : (const void *)&value, size);
}

bool gn_json_store_number(const struct gn_json_field *field, void *member, uint64_t value)
{
    if (field->type == GN_TYPE_BOOL)
        *(bool *)member = value != 0;
    else if (field->size < sizeof value && value > UINT32_MAX)
        return false;
    else
        store_uint(member, field->size, value);
    return true;
}

/* ---- Writing ---- */

static json_t *write_uint(const struct gn_json_field *f, uint64_t n)
{
    if ((f->null == GN_NULL_ZERO && n == 0) || (f->null == GN_NULL_MAX && n == UINT64_MAX))
        return json_null();
    if (f->ms)
        return n == GN_TIME_NEVER ? json_null() : json_real((double)n / 1000.0);
    return f->choices ? gn_json_bytes(gn_json_choice(f->choices, n)) : gn_json_u64(n);
}

static json_t *write_value(const struct gn_json_field *f, const void *member)
{
    const bool zero_is_null = f->null == GN_NULL_ZERO;
    const char *const *text = member;
    const int64_t *number = member;
    const struct gn_slice *slice = member;
    if (f->write)
        return f->write(member);
    switch (f->type) {
    case GN_TYPE_BOOL:
        return json_boolean(*(const bool *)member);
    case GN_TYPE_UINT:
        return write_uint(f, load_uint(member, f->size));
    case GN_TYPE_INT:
        return f->ms ? json_real((double)*number / 1000.0) : json_integer(*number);
    case GN_TYPE_STRING:
        return zero_is_null && *text && **text == '\0' ? json_null() : gn_json_text(*text);
    case GN_TYPE_SLICE:
        return zero_is_null && slice->len == 0 ? json_null() : gn_json_bytes(*slice);
    case GN_TYPE_ID:
        return zero_is_null && gn_id_is_zero(member) ? json_null() : gn_json_id(member);
    case GN_TYPE_ADDR:
        return gn_json_addr(member);
    case GN_TYPE_OBJECT:
        return gn_json_write(f->table, member);
    }
    return NULL;
}

static json_t *write_list(const struct gn_json_field *f, const char *object)
{
    const char *items = object + f->offset;
    if (!f->embedded)
        memcpy(&items, object + f->offset, sizeof items);
    const uint64_t len = items ? load_uint(object + f->len_offset, f->len_size) : 0;
    json_t *array = json_array();
    for (size_t i = 0; i < len; i++) {
        if (!gn_json_append(array, write_value(f, items + i * f->size))) {
            json_decref(array);
            return NULL;
        }
    }
    return array;
}

json_t *gn_json_write(gn_json_table_fn table, const void *object)
{
    const struct gn_json_table *t = table();
    struct gn_json j;
    gn_json_begin(&j);
    for (size_t i = 0; i < t->len; i++) {
        const struct gn_json_field *f = &t->fields[i];
        const bool is_computed = f->size == 0;
        if (f->list && !is_computed)
            gn_json_set(&j, f->name, write_list(f, object));
        else if (!is_computed || f->write)
            gn_json_set(&j, f->name, write_value(f, (const char *)object + f->offset));
    }
    return gn_json_end(&j);
}

/* ---- Reading ---- */

static bool is_json_member(const struct gn_json_field *f)
{
    return f->place == GN_PLACE_JSON && f->size > 0;
}

static enum gn_err reject(char detail[GN_JSON_DETAIL_MAX], const struct gn_json_field *f, const char *expected)
{
    (void)snprintf(detail, GN_JSON_DETAIL_MAX, "invalid field \"%s\": expected %s", f->name, expected);
    return GN_E_INVALID;
}

static enum gn_err read_text(const struct gn_json_field *f, void *member, char detail[GN_JSON_DETAIL_MAX],
                             json_t *value)
{
    char expected[GN_JSON_DETAIL_MAX / 2];
    const char *text = json_string_value(value);
    uint64_t index = 0;
    if (!text)
        return reject(detail, f, "a string");
    for (; f->choices; index++) {
        const struct gn_slice choice = gn_json_choice(f->choices, index);
        if (choice.len == 0) {
            (void)snprintf(expected, sizeof expected, "one of %s", f->choices);
            return reject(detail, f, expected);
        }
        if (gn_slice_eq(choice, gn_slice_str(text)))
            break;
    }
    if (f->type == GN_TYPE_UINT)
        store_uint(member, f->size, index);
    else if (f->type == GN_TYPE_SLICE)
        *(struct gn_slice *)member = gn_slice_str(text);
    else if (f->type == GN_TYPE_STRING)
        *(const char **)member = text;
    else if (gn_id_parse(member, text, strlen(text)))
        return reject(detail, f, "52 base32 characters");
    return GN_OK;
}

static enum gn_err read_value(const struct gn_json_field *f, void *member, char detail[GN_JSON_DETAIL_MAX],
                              json_t *value)
{
    GN_CHECK(f->type != GN_TYPE_INT && f->type != GN_TYPE_ADDR);
    if (f->type == GN_TYPE_OBJECT)
        return json_is_object(value) ? gn_json_read(f->table, member, detail, value) : reject(detail, f, "an object");
    if (f->type == GN_TYPE_BOOL) {
        *(bool *)member = json_is_true(value);
        return json_is_boolean(value) ? GN_OK : reject(detail, f, "true or false");
    }
    if (f->type != GN_TYPE_UINT || f->choices)
        return read_text(f, member, detail, value);
    if (!json_is_integer(value) || json_integer_value(value) < 0)
        return reject(detail, f, "a non-negative integer");
    const bool fits = gn_json_store_number(f, member, (uint64_t)json_integer_value(value));
    return fits ? GN_OK : reject(detail, f, "an integer of at most 32 bits");
}

static enum gn_err read_list(const struct gn_json_field *f, char *object, char detail[GN_JSON_DETAIL_MAX],
                             json_t *array)
{
    char expected[64];
    const size_t len = json_array_size(array);
    GN_CHECK(!f->embedded && f->max > 0);
    if (!json_is_array(array) || len > f->max) {
        (void)snprintf(expected, sizeof expected, "an array of at most %zu elements", f->max);
        return reject(detail, f, expected);
    }
    char *items = calloc(len + 1U, f->size);
    enum gn_err err = items ? GN_OK : GN_E_NO_MEMORY;
    memcpy(object + f->offset, &items, sizeof items);
    store_uint(object + f->len_offset, f->len_size, items ? len : 0);
    for (size_t i = 0; i < len && !err; i++)
        err = read_value(f, items + i * f->size, detail, json_array_get(array, i));
    return err; /* NOLINT(clang-analyzer-unix.Malloc): `object` owns the items. */
}

static enum gn_err read_field(const struct gn_json_field *f, char *object, char detail[GN_JSON_DETAIL_MAX],
                              json_t *value)
{
    void *member = object + f->offset;
    if (!value && !f->optional) {
        (void)snprintf(detail, GN_JSON_DETAIL_MAX, "the required field \"%s\" is missing", f->name);
        return GN_E_INVALID;
    }
    if (!value) {
        if (f->default_text)
            *(const char **)member = f->default_text;
        if (f->default_number)
            (void)gn_json_store_number(f, member, f->default_number);
        return GN_OK;
    }
    const enum gn_err err = f->list ? read_list(f, object, detail, value) : read_value(f, member, detail, value);
    const char *problem = !err && f->check ? f->check(member) : NULL;
    if (problem)
        (void)snprintf(detail, GN_JSON_DETAIL_MAX, "%s", problem);
    return problem ? GN_E_INVALID : err;
}

static bool has_field(const struct gn_json_table *t, const char *name)
{
    for (size_t i = 0; i < t->len; i++)
        if (is_json_member(&t->fields[i]) && strcmp(t->fields[i].name, name) == 0)
            return true;
    return false;
}

enum gn_err gn_json_read(gn_json_table_fn table, void *object, char detail[GN_JSON_DETAIL_MAX], json_t *doc)
{
    const struct gn_json_table *t = table();
    enum gn_err err = GN_OK;
    for (void *at = json_object_iter(doc); at; at = json_object_iter_next(doc, at)) {
        const char *name = json_object_iter_key(at);
        if (!has_field(t, name)) {
            const int shown = (int)gn_utf8_cut((const uint8_t *)name, strlen(name), NAME_SHOWN_MAX);
            (void)snprintf(detail, GN_JSON_DETAIL_MAX, "unknown field \"%.*s\"", shown, name);
            return GN_E_INVALID;
        }
    }
    for (size_t i = 0; i < t->len && !err; i++)
        if (is_json_member(&t->fields[i]))
            err = read_field(&t->fields[i], object, detail, json_object_get(doc, t->fields[i].name));
    return err;
}

void gn_json_release(gn_json_table_fn table, void *object)
{
    const struct gn_json_table *t = table();
    for (size_t i = 0; i < t->len; i++) {
        const struct gn_json_field *f = &t->fields[i];
        if (!is_json_member(f))
            continue;
        char *items = (char *)object + f->offset;
        const uint64_t len = f->list ? load_uint((char *)object + f->len_offset, f->len_size) : 1U;
        if (f->list)
            memcpy(&items, (char *)object + f->offset, sizeof items);
        for (size_t k = 0; f->table && k < len; k++)
            gn_json_release(f->table, items + k * f->size);
        if (f->list)
            free(items);
    }
}
