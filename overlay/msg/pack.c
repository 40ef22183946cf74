/* overlay/msg/pack.c - a validating single-pass MessagePack parser, and wrappers for writing with msgpack-c. */
#include "overlay/msg/pack.h"

#include <string.h>

#include "base/check.h"

struct scan {
    struct gn_reader r;
    msgpack_object *cells;
    uint32_t used; /* Number of objects that have been reserved for array elements so far. */
    size_t depth;
    struct {
        msgpack_object *next;
        uint32_t left;
    } arrays[GN_PACK_DEPTH_MAX];
};

static bool scan_array(struct scan *s, msgpack_object *out, uint32_t len)
{
    /* Every element takes at least one byte, so the remaining input also limits the array length. */
    if (s->depth == GN_PACK_DEPTH_MAX || len > GN_PACK_CELLS_MAX - s->used || len > gn_reader_left(&s->r)) {
        return false;
    }
    out->type = MSGPACK_OBJECT_ARRAY;
    out->via.array = (msgpack_object_array){.size = len, .ptr = s->cells + s->used};
    s->arrays[s->depth].next = s->cells + s->used;
    s->arrays[s->depth].left = len;
    s->used += len;
    s->depth++;
    return true;
}

/* Parses a multi-byte integer, and rejects it if a shorter encoding exists. */
static bool scan_uint(struct scan *s, msgpack_object *out, uint8_t tag)
{
    out->type = MSGPACK_OBJECT_POSITIVE_INTEGER;
    switch (tag) {
    case 0xcc:
        out->via.u64 = gn_reader_u8(&s->r);
        return out->via.u64 >= 0x80U;
    case 0xcd:
        out->via.u64 = gn_reader_u16(&s->r);
        return out->via.u64 > UINT8_MAX;
    case 0xce:
        out->via.u64 = gn_reader_u32(&s->r);
        return out->via.u64 > UINT16_MAX;
    default:
        out->via.u64 = gn_reader_u64(&s->r);
        return out->via.u64 > UINT32_MAX;
    }
}

static bool scan_bin(struct scan *s, msgpack_object *out, uint8_t tag)
{
    uint32_t len = 0;
    bool shortest = true;

    if (tag == 0xc4U) {
        len = gn_reader_u8(&s->r);
    } else if (tag == 0xc5U) {
        len = gn_reader_u16(&s->r);
        shortest = len > UINT8_MAX;
    } else {
        len = gn_reader_u32(&s->r);
        shortest = len > UINT16_MAX;
    }
    struct gn_slice bytes = gn_reader_take(&s->r, len);
    out->type = MSGPACK_OBJECT_BIN;
    out->via.bin = (msgpack_object_bin){.size = len, .ptr = (const char *)bytes.data};
    return shortest && !s->r.failed;
}

static bool scan_value(struct scan *s, msgpack_object *out)
{
    uint8_t tag = gn_reader_u8(&s->r);

    if (s->r.failed) {
        return false;
    }
    if (tag <= 0x7fU) {
        out->type = MSGPACK_OBJECT_POSITIVE_INTEGER;
        out->via.u64 = tag;
        return true;
    }
    if (tag == 0xc0U) {
        out->type = MSGPACK_OBJECT_NIL;
        return true;
    }
    if (tag == 0xc2U || tag == 0xc3U) {
        out->type = MSGPACK_OBJECT_BOOLEAN;
        out->via.boolean = tag == 0xc3U;
        return true;
    }
    if (tag >= 0x90U && tag <= 0x9fU) {
        return scan_array(s, out, tag & 0x0fU);
    }
    if (tag == 0xdcU) {
        uint16_t len = gn_reader_u16(&s->r);
        return len > 15U && scan_array(s, out, len);
    }
    if (tag >= 0xc4U && tag <= 0xc6U) {
        return scan_bin(s, out, tag);
    }
    return tag >= 0xccU && tag <= 0xcfU && scan_uint(s, out, tag) && !s->r.failed;
}

enum gn_err gn_pack_parse(struct gn_pack *p, struct gn_slice bytes)
{
    struct scan s;
    msgpack_object root;

    p->root = (msgpack_object_array){.size = 0, .ptr = NULL};
    gn_reader_init(&s.r, bytes);
    s.cells = p->cells;
    s.used = 0;
    s.depth = 0;
    if (!scan_value(&s, &root) || s.depth != 1) {
        return GN_E_MALFORMED;
    }
    while (s.depth > 0) {
        if (s.arrays[s.depth - 1U].left == 0) {
            s.depth--;
            continue;
        }
        s.arrays[s.depth - 1U].left--;
        if (!scan_value(&s, s.arrays[s.depth - 1U].next++)) {
            return GN_E_MALFORMED;
        }
    }
    if (gn_reader_left(&s.r) > 0) {
        return GN_E_MALFORMED;
    }
    p->root = root.via.array;
    return GN_OK;
}

static const msgpack_object *array_item(const msgpack_object_array *a, size_t index)
{
    return index < a->size ? &a->ptr[index] : NULL;
}

bool gn_pack_uint(uint64_t *out, const msgpack_object_array *a, size_t index, uint64_t max)
{
    const msgpack_object *o = array_item(a, index);

    if (!o || o->type != MSGPACK_OBJECT_POSITIVE_INTEGER || o->via.u64 > max) {
        return false;
    }
    *out = o->via.u64;
    return true;
}

bool gn_pack_bin(struct gn_slice *out, const msgpack_object_array *a, size_t index, size_t len_min, size_t len_max)
{
    const msgpack_object *o = array_item(a, index);

    if (!o || o->type != MSGPACK_OBJECT_BIN || o->via.bin.size < len_min || o->via.bin.size > len_max) {
        return false;
    }
    *out = gn_slice_of(o->via.bin.ptr, o->via.bin.size);
    return true;
}

bool gn_pack_copy(uint8_t *out, size_t len, const msgpack_object_array *a, size_t index)
{
    struct gn_slice s;

    if (!gn_pack_bin(&s, a, index, len, len)) {
        return false;
    }
    memcpy(out, s.data, len);
    return true;
}

bool gn_pack_array(msgpack_object_array *out, const msgpack_object_array *a, size_t index, size_t len_max)
{
    const msgpack_object *o = array_item(a, index);

    if (!o || o->type != MSGPACK_OBJECT_ARRAY || o->via.array.size > len_max) {
        return false;
    }
    *out = o->via.array;
    return true;
}

bool gn_pack_is_nil(const msgpack_object_array *a, size_t index)
{
    const msgpack_object *o = array_item(a, index);

    return !o || o->type == MSGPACK_OBJECT_NIL;
}

/* ---- Writing ---- */

static int write_bytes(void *data, const char *bytes, size_t len)
{
    struct gn_writer *w = (struct gn_writer *)data;

    gn_writer_bytes(w, bytes, len);
    return w->overflow ? -1 : 0;
}

static msgpack_packer packer_for(struct gn_writer *w)
{
    return (msgpack_packer){.data = w, .callback = write_bytes};
}

void gn_pack_put_array(struct gn_writer *w, size_t len)
{
    msgpack_packer pk = packer_for(w);

    (void)msgpack_pack_array(&pk, len);
}

void gn_pack_put_uint(struct gn_writer *w, uint64_t v)
{
    msgpack_packer pk = packer_for(w);

    (void)msgpack_pack_uint64(&pk, v);
}

void gn_pack_put_bin(struct gn_writer *w, const void *data, size_t len)
{
    msgpack_packer pk = packer_for(w);

    (void)msgpack_pack_bin(&pk, len);
    gn_writer_bytes(w, data, len);
}

void gn_pack_put_nil(struct gn_writer *w)
{
    msgpack_packer pk = packer_for(w);

    (void)msgpack_pack_nil(&pk);
}

size_t gn_pack_uint_size(uint64_t v)
{
    return v <= INT8_MAX ? 1U : v <= UINT8_MAX ? 2U : v <= UINT16_MAX ? 3U : v <= UINT32_MAX ? 5U : 9U;
}

size_t gn_pack_bin_size(size_t len)
{
    if (len <= UINT8_MAX) {
        return 2U + len;
    }
    return (len <= UINT16_MAX ? 3U : 5U) + len;
}
