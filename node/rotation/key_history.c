/* node/rotation/key_history.c - reads and writes network.rotation, and selects the key that a node uses. */
#include "node/rotation/key_history.h"

#include <sodium.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/hash.h"
#include "base/os_clock.h"
#include "base/os_file.h"
#include "base/os_owned.h"
#include "node/config/validate.h"
#include "node/system/os_datadir.h"

#define FORMAT 1U
#define FILE_MAX sizeof(struct gn_key_history)
#define DISK_ADVICE "check the free disk space and the permissions"

bool gn_key_set_has(const struct gn_key_set *set, const struct gn_id *id)
{
    for (size_t i = 0; i < set->len; i++)
        if (gn_id_eq(&set->items[i], id))
            return true;
    return false;
}

bool gn_key_set_add(struct gn_key_set *set, const struct gn_id *id)
{
    if (gn_key_set_has(set, id))
        return true;
    if (set->len == GN_KEY_SET_MAX)
        return false;
    set->items[set->len++] = *id;
    return true;
}

void gn_key_set_encode(const struct gn_key_set *set, struct gn_writer *w)
{
    gn_writer_u16(w, (uint16_t)set->len);
    gn_writer_bytes(w, set->items, set->len * sizeof set->items[0]);
}

void gn_key_set_decode(struct gn_key_set *out, struct gn_reader *r)
{
    const size_t len = gn_reader_u16(r);
    r->failed = r->failed || len > GN_KEY_SET_MAX;
    out->len = r->failed ? 0 : len;
    gn_reader_copy(r, out->items, out->len * sizeof out->items[0]);
}

/* ---- The history file ---- */

enum gn_err gn_key_history_decode(struct gn_key_history *out, struct gn_slice data)
{
    struct gn_reader r;
    gn_reader_init(&r, data);
    const uint8_t format = gn_reader_u8(&r);
    if (format != FORMAT)
        return format > FORMAT ? GN_E_VERSION : GN_E_CORRUPT;
    gn_reader_copy(&r, out->current.b, sizeof out->current.b);
    gn_key_set_decode(&out->retired, &r);
    gn_key_set_decode(&out->removed, &r);
    for (size_t i = 0; i < out->removed.len; i++) {
        gn_reader_copy(&r, out->removals[i].by.b, sizeof out->removals[i].by.b);
        out->removals[i].at = gn_reader_u64(&r);
    }
    const bool has_flags = gn_reader_left(&r) > 0;
    for (size_t i = 0; i < out->removed.len; i++)
        out->removals[i].lacks_key = has_flags && gn_reader_u8(&r) != 0;
    return r.failed || gn_reader_left(&r) > 0 ? GN_E_CORRUPT : GN_OK;
}

enum gn_err gn_key_history_load(struct gn_key_history *out, char why[GN_WHY_MAX], const char *dir)
{
    char path[PATH_MAX] = "";
    uint8_t *data = NULL;
    size_t len = 0;
    memset(out, 0, sizeof *out);
    enum gn_err err = gn_datadir_join(path, dir, GN_KEY_HISTORY_FILE);
    if (!err)
        err = gn_os_file_read(gn_alloc_default(), &data, &len, path, FILE_MAX);
    if (!err)
        err = gn_key_history_decode(out, gn_slice_of(data, len));
    gn_alloc_free(gn_alloc_default(), data);
    if (!err || err == GN_E_NOT_FOUND)
        return GN_OK;
    return gn_why_fail(why, err, "cannot read the record of key rotations", path,
                       "restore a backup, or delete the file and pass the current key with --network-key");
}

enum gn_err gn_key_history_save(const struct gn_key_history *h, char why[GN_WHY_MAX], const char *dir)
{
    char path[PATH_MAX] = "";
    uint8_t data[FILE_MAX];
    struct gn_writer w;
    gn_writer_init(&w, data, sizeof data);
    gn_writer_u8(&w, FORMAT);
    gn_writer_bytes(&w, h->current.b, sizeof h->current.b);
    gn_key_set_encode(&h->retired, &w);
    gn_key_set_encode(&h->removed, &w);
    for (size_t i = 0; i < h->removed.len; i++) {
        gn_writer_bytes(&w, h->removals[i].by.b, sizeof h->removals[i].by.b);
        gn_writer_u64(&w, h->removals[i].at);
    }
    for (size_t i = 0; i < h->removed.len; i++)
        gn_writer_u8(&w, h->removals[i].lacks_key);
    enum gn_err err = gn_datadir_join(path, dir, GN_KEY_HISTORY_FILE);
    if (!err)
        err = gn_os_owned_write(path, data, w.len, GN_OWNED_SECRET);
    return err ? gn_why_fail(why, err, "cannot write", path, DISK_ADVICE) : GN_OK;
}

bool gn_key_history_remove(struct gn_key_history *h, const struct gn_key_set *ids, const struct gn_id *by)
{
    for (size_t i = 0; i < ids->len; i++) {
        const size_t slot = h->removed.len;
        if (!gn_key_set_add(&h->removed, &ids->items[i]))
            return false;
        if (h->removed.len > slot)
            h->removals[slot] = (struct gn_key_removal){.by = *by, .at = gn_os_clock_wall()};
    }
    return true;
}

enum gn_err gn_key_history_readmit(bool *was_removed, char why[GN_WHY_MAX], const char *dir, const struct gn_id *peer)
{
    struct gn_key_history h;
    size_t kept = 0;
    const enum gn_err err = gn_key_history_load(&h, why, dir);
    *was_removed = !err && gn_key_set_has(&h.removed, peer);
    if (!*was_removed)
        return err;
    for (size_t i = 0; i < h.removed.len; i++) {
        h.removed.items[kept] = h.removed.items[i];
        h.removals[kept] = h.removals[i];
        kept += !gn_id_eq(&h.removed.items[i], peer);
    }
    h.removed.len = kept;
    return gn_key_history_save(&h, why, dir);
}

/* ---- Key files ---- */

static enum gn_err digest_key_file(struct gn_id *out, char why[GN_WHY_MAX], const char *path)
{
    uint8_t *key = NULL;
    size_t len = 0;
    const enum gn_err err = gn_settings_read_secret(&key, &len, why, path);
    if (err)
        return err;
    gn_hash_256(out, gn_slice_of(key, len));
    sodium_memzero(key, len);
    gn_alloc_free(gn_alloc_default(), key);
    return GN_OK;
}

static enum gn_err key_file_path(char out[PATH_MAX], const char *dir, const struct gn_id *digest)
{
    char text[GN_ID_TEXT_LEN + 1U], name[48];
    gn_id_print(text, digest);
    (void)snprintf(name, sizeof name, "rotated-%.16s.key", text);
    return gn_datadir_join(out, dir, name);
}

static enum gn_err write_key_file(char path[PATH_MAX], char why[GN_WHY_MAX], const char *dir,
                                  const struct gn_id *digest, const char text[GN_ID_TEXT_LEN + 1U])
{
    enum gn_err err = key_file_path(path, dir, digest);
    if (!err)
        err = gn_os_owned_write(path, text, GN_ID_TEXT_LEN + 1U, GN_OWNED_SECRET);
    return err ? gn_why_fail(why, err, "cannot save a network key in", dir, DISK_ADVICE) : GN_OK;
}

enum gn_err gn_key_history_resolve(char out[PATH_MAX], char why[GN_WHY_MAX], const char *dir, const char *configured)
{
    struct gn_key_history h;
    struct gn_id digest = {0};
    (void)snprintf(out, PATH_MAX, "%s", configured);
    enum gn_err err = gn_key_history_load(&h, why, dir);
    if (err || h.retired.len == 0)
        return err;
    err = digest_key_file(&digest, why, configured);
    if (err || !gn_key_set_has(&h.retired, &digest))
        return err;
    err = key_file_path(out, dir, &h.current);
    if (!err)
        err = digest_key_file(&digest, why, out);
    if (!err && !gn_id_eq(&digest, &h.current))
        err = GN_E_CORRUPT;
    return err ? gn_why_fail(why, err, "the network key was rotated, but cannot be read from", out,
                             "copy that file from another member")
               : GN_OK;
}

enum gn_err gn_key_history_reinstate(char why[GN_WHY_MAX], const char *dir, struct gn_slice key)
{
    struct gn_key_history h;
    struct gn_id digest;
    gn_hash_256(&digest, key);
    const enum gn_err err = gn_key_history_load(&h, why, dir);
    if (err || !gn_key_set_has(&h.retired, &digest))
        return err;
    h.current = (struct gn_id){0};
    h.retired.len = 0;
    return gn_key_history_save(&h, why, dir);
}

bool gn_key_history_locks_out(const char *dir, const char *configured, const struct gn_id *peer)
{
    char path[PATH_MAX], why[GN_WHY_MAX];
    struct gn_key_history h;
    struct gn_id digest;
    if (gn_key_history_load(&h, why, dir) || gn_key_history_resolve(path, why, dir, configured) ||
        digest_key_file(&digest, why, path) || !gn_id_eq(&digest, &h.current))
        return false;
    for (size_t i = 0; i < h.removed.len; i++)
        if (gn_id_eq(&h.removed.items[i], peer))
            return h.removals[i].lacks_key;
    return false;
}

enum gn_err gn_key_history_probe(char why[GN_WHY_MAX], const struct gn_key_home *home)
{
    char path[PATH_MAX];
    struct gn_id digest;
    enum gn_err err = digest_key_file(&digest, why, home->configured);
    if (!err)
        err = write_key_file(path, why, home->dir, &(struct gn_id){0}, (const char[GN_ID_TEXT_LEN + 1U]){0});
    if (!err)
        (void)unlink(path);
    return err;
}

enum gn_err gn_key_history_commit(const struct gn_key_history *h, char path[PATH_MAX], char why[GN_WHY_MAX],
                                  const struct gn_key_home *home, const struct gn_id *key)
{
    char text[GN_ID_TEXT_LEN + 1U];
    struct gn_key_history next = *h;
    for (size_t i = 0; i < next.removed.len; i++)
        next.removals[i].lacks_key = true;
    next.retired.len = 1;
    /* The configured key is listed first, so that it is never dropped. Its file may have changed since the start. */
    enum gn_err err = digest_key_file(&next.retired.items[0], why, home->configured);
    if (err)
        return err;
    (void)gn_key_set_add(&next.retired, &home->in_use);
    for (size_t i = 0; i < h->retired.len; i++)
        (void)gn_key_set_add(&next.retired, &h->retired.items[i]);
    gn_id_print(text, key);
    gn_hash_256(&next.current, gn_slice_str(text));
    text[GN_ID_TEXT_LEN] = '\n';
    err = gn_key_set_has(&next.retired, &next.current)
              ? gn_why_fail(why, GN_E_EXISTS, "cannot return to", "an earlier network key", NULL)
              : write_key_file(path, why, home->dir, &next.current, text);
    sodium_memzero(text, sizeof text);
    if (err)
        return err;
    err = gn_key_history_save(&next, why, home->dir);
    if (err) /* The file was replaced if only the sync of the folder has failed. */
        (void)!gn_key_history_save(h, (char[GN_WHY_MAX]){0}, home->dir);
    return err;
}
