/* overlay/folder/record.c - encodes and decodes the records and batches of a synced folder. */
#include "overlay/folder/record.h"

#include <string.h>

#include "base/hash.h"
#include "overlay/folder/engine.h"
#include "overlay/folder/mode.h"
#include "overlay/folder/path.h"

#define FORMAT 1U
#define FORMAT_PROTECTED 2U

static void require(struct gn_reader *r, bool valid)
{
    r->failed = r->failed || !valid;
}

struct gn_folder_stamp gn_folder_vector_at(struct gn_folder_vector v, size_t index)
{
    const uint8_t *p = v.data + index * GN_FOLDER_STAMP_LEN;
    return (struct gn_folder_stamp){.actor = gn_load_u64(p), .counter = gn_load_u64(p + 8)};
}

bool gn_folder_content_eq(const struct gn_folder_content *a, const struct gn_folder_content *b)
{
    return a->kind == b->kind && a->length == b->length && memcmp(&a->root, &b->root, sizeof a->root) == 0;
}

void gn_folder_content_set_target(struct gn_folder_content *c, struct gn_slice target)
{
    c->length = target.len;
    gn_hash_pieces(c->root.b, sizeof c->root.b, NULL, 0, &target, 1);
}

void gn_folder_vector_write(struct gn_writer *w, struct gn_folder_vector v)
{
    gn_writer_u16(w, (uint16_t)v.len);
    if (v.len > 0)
        gn_writer_bytes(w, v.data, v.len * GN_FOLDER_STAMP_LEN);
}

struct gn_folder_vector gn_folder_vector_read(struct gn_reader *r)
{
    struct gn_folder_vector v = {.len = gn_reader_u16(r)};
    require(r, v.len <= GN_FOLDER_VECTOR_MAX);
    v.data = gn_reader_take(r, v.len * GN_FOLDER_STAMP_LEN).data;
    for (size_t i = 0; !r->failed && i < v.len; i++)
        require(r, gn_folder_vector_at(v, i).actor != 0 && gn_folder_vector_at(v, i).counter != 0);
    return r->failed ? (struct gn_folder_vector){0} : v;
}

void gn_folder_record_write(struct gn_writer *w, const struct gn_folder_record *record)
{
    const struct gn_folder_content *c = &record->content;
    gn_writer_u8(w, (uint8_t)c->kind);
    gn_folder_vector_write(w, record->replaces);
    if (c->kind == GN_FOLDER_ABSENT)
        return;
    gn_writer_u64(w, record->stamp.actor);
    gn_writer_u64(w, record->stamp.counter);
    gn_writer_u32(w, record->rank);
    gn_writer_u8(w, gn_folder_mode_encode(c->mode));
    gn_writer_u64(w, (uint64_t)c->mtime_ns);
    if (c->kind == GN_FOLDER_FILE) {
        gn_writer_u64(w, c->length);
        gn_writer_bytes(w, c->root.b, sizeof c->root.b);
    } else if (c->kind == GN_FOLDER_SYMLINK) {
        gn_writer_u16(w, (uint16_t)record->target.len);
        gn_writer_bytes(w, record->target.data, record->target.len);
    }
}

static void read_file(struct gn_reader *r, struct gn_folder_content *c)
{
    static const struct gn_folder_root empty = {{0}};
    c->length = gn_reader_u64(r);
    gn_reader_copy(r, c->root.b, sizeof c->root.b);
    require(r, c->length <= GN_FOLDER_LENGTH_MAX && (c->length == 0) == (memcmp(&c->root, &empty, sizeof empty) == 0));
    require(r, (c->mode & ~(GN_FOLDER_MODE_EXEC | GN_FOLDER_MODE_PRIVATE)) == 0);
}

static void read_symlink(struct gn_reader *r, struct gn_folder_record *out)
{
    out->target = gn_reader_take(r, gn_reader_u16(r));
    require(r, out->content.mode == 0 && out->target.len > 0 && out->target.len <= GN_FOLDER_TARGET_MAX &&
                   !memchr(out->target.data, 0, out->target.len));
    if (!r->failed)
        gn_folder_content_set_target(&out->content, out->target);
}

void gn_folder_record_read(struct gn_reader *r, struct gn_folder_record *out)
{
    const uint8_t kind = gn_reader_u8(r);
    require(r, kind <= GN_FOLDER_SYMLINK);
    *out = (struct gn_folder_record){.replaces = gn_folder_vector_read(r)};
    if (r->failed || kind == GN_FOLDER_ABSENT) {
        require(r, out->replaces.len > 0);
        return;
    }
    out->content.kind = (enum gn_folder_kind)kind;
    out->stamp.actor = gn_reader_u64(r);
    out->stamp.counter = gn_reader_u64(r);
    out->rank = gn_reader_u32(r);
    const uint8_t mode = gn_reader_u8(r);
    out->content.mode = gn_folder_mode_complete(mode);
    require(r, gn_folder_mode_encode(out->content.mode) == mode);
    out->content.mtime_ns = (int64_t)gn_reader_u64(r);
    require(r, out->stamp.actor != 0 && out->stamp.counter != 0);
    for (size_t i = 0; i < out->replaces.len; i++) {
        const struct gn_folder_stamp replaced = gn_folder_vector_at(out->replaces, i);
        require(r, replaced.actor != out->stamp.actor || replaced.counter < out->stamp.counter);
    }
    if (kind == GN_FOLDER_FILE)
        read_file(r, &out->content);
    else if (kind == GN_FOLDER_SYMLINK)
        read_symlink(r, out);
    else
        require(r, (out->content.mode & ~GN_FOLDER_MODE_PRIVATE) == 0);
}

void gn_folder_actor_write(struct gn_writer *w, const struct gn_folder_actor *actor)
{
    gn_writer_u64(w, actor->id);
    gn_writer_bytes(w, &actor->member, sizeof actor->member);
    gn_writer_u64(w, actor->previous.actor);
    gn_writer_u64(w, actor->previous.counter);
}

void gn_folder_actor_read(struct gn_reader *r, struct gn_folder_actor *out)
{
    out->id = gn_reader_u64(r);
    gn_reader_copy(r, &out->member, sizeof out->member);
    out->previous.actor = gn_reader_u64(r);
    out->previous.counter = gn_reader_u64(r);
    require(r, out->id != 0 && out->id != out->previous.actor);
}

void gn_folder_batch_write_header(struct gn_writer *w, uint64_t group, uint16_t part, uint16_t total,
                                  enum gn_folder_batch_kind kind)
{
    gn_writer_u8(w, kind == GN_FOLDER_BATCH_PROTECTED_RECORDS ? FORMAT_PROTECTED : FORMAT);
    gn_writer_u64(w, group);
    gn_writer_u16(w, part);
    gn_writer_u16(w, total);
    gn_writer_u8(w, kind == GN_FOLDER_BATCH_ACTOR ? 1U : 0U);
}

void gn_folder_batch_write_path(struct gn_writer *w, const char *path, const char *previous)
{
    size_t shared = 0;
    while (path[shared] != '\0' && path[shared] == previous[shared])
        shared++;
    const size_t rest = strlen(path + shared);
    gn_writer_u16(w, (uint16_t)shared);
    gn_writer_u16(w, (uint16_t)rest);
    gn_writer_bytes(w, path + shared, rest);
}

enum gn_err gn_folder_batch_open(struct gn_folder_batch *b, struct gn_slice bytes)
{
    struct gn_reader *r = &b->reader;
    gn_reader_init(r, bytes);
    b->path[0] = '\0';
    const uint8_t format = gn_reader_u8(r);
    b->group = gn_reader_u64(r);
    b->part = gn_reader_u16(r);
    b->total = gn_reader_u16(r);
    const uint8_t type = gn_reader_u8(r);
    b->has_actor = type == 1U;
    b->allows_protected = format == FORMAT_PROTECTED;
    require(r, format == FORMAT || b->allows_protected);
    require(r, bytes.len <= GN_FOLDER_BATCH_MAX && type <= 1U && gn_reader_left(r) > 0);
    require(r, b->part < b->total && b->total <= GN_FOLDER_PARTS_MAX);
    if (b->has_actor) {
        gn_folder_actor_read(r, &b->actor);
        require(r, b->total == 1U && gn_reader_left(r) == 0);
    }
    return format > FORMAT_PROTECTED ? GN_E_VERSION : r->failed ? GN_E_MALFORMED : GN_OK;
}

bool gn_folder_batch_next(struct gn_folder_batch *b)
{
    struct gn_reader *r = &b->reader;
    if (gn_reader_left(r) == 0)
        return false;
    const size_t shared = gn_reader_u16(r);
    const struct gn_slice rest = gn_reader_take(r, gn_reader_u16(r));
    require(r, shared <= strlen(b->path) && shared + rest.len <= GN_FOLDER_PATH_MAX);
    if (r->failed)
        return false;
    if (rest.len > 0)
        memcpy(b->path + shared, rest.data, rest.len);
    b->path[shared + rest.len] = '\0';
    require(r, strlen(b->path) == shared + rest.len);
    gn_folder_record_read(r, &b->record);
    require(r, b->allows_protected || !gn_folder_mode_is_protected(b->record.content.mode));
    return !r->failed;
}

enum gn_err gn_folder_batch_check(struct gn_slice bytes)
{
    struct gn_folder_batch b;
    const enum gn_err err = gn_folder_batch_open(&b, bytes);
    if (err != GN_OK)
        return err;
    while (gn_folder_batch_next(&b))
        require(&b.reader, gn_folder_path_ok(gn_slice_str(b.path)));
    return b.reader.failed ? GN_E_MALFORMED : GN_OK;
}
