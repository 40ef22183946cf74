/* node/system/own_files.c - collects a node's own files from the layout and from the settings. */
#include "node/system/own_files.h"

#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/check.h"
#include "base/os_file.h"
#include "base/path.h"
#include "node/config/service_spec.h"
#include "node/system/layout.h"
#include "node/system/os_datadir.h"
#include "storage/spaces/wal_record.h"
#include "storage/store/lmdb_check.h"

#define SECRETS_LIST "secrets.path"
#define SECRETS_LIST_FORMAT "1" /* The first entry of the list. */
#define SECRETS_LIST_MAX (UINT32_C(1) << 20)
#define FORMER_SECRETS_MAX 128U /* Older entries are dropped first. */
/* Precedes the path of a file that is secret only while the settings name it. Users pass finished recordings on. */
#define TEMPORARY_MARK "~"

/* A new setting that names a file is secret unless it is listed here. */
static bool is_public_setting(enum gn_config_key key)
{
    return key == GN_CONF_API_CERT || key == GN_CONF_LOG_FILE;
}

/* Stores the absolute path of the file that a setting names, and returns false if it names none. Symbolic links stay
 * unresolved, because tools renew a key by redirecting its link. */
static bool find_setting_file(char out[PATH_MAX], const struct gn_config *c, enum gn_config_key key, size_t index)
{
    char cwd[PATH_MAX];
    const enum gn_config_type type = gn_config_row(key)->type;
    const char *path = gn_config_text_at(c, key, index);
    if (type == GN_CONF_PORT) {
        path = strstr(path, GN_SPEC_FILE_PREFIX "/");
        path = path ? path + strlen(GN_SPEC_FILE_PREFIX) : "";
    } else if (type != GN_CONF_PATH || key == GN_CONF_DASHBOARD_ROOT || key == GN_CONF_FOLDER_PATH) {
        return false;
    }
    if (*path == '/')
        return gn_datadir_join(out, "", path + 1) == GN_OK;
    return *path && getcwd(cwd, sizeof cwd) && gn_datadir_join(out, cwd, path) == GN_OK;
}

static enum gn_err add_layout_secrets(struct gn_blob_guard *g, const char *data_folder)
{
    char path[PATH_MAX];
    const struct gn_layout_entry *e;
    enum gn_err err = GN_OK;
    for (size_t i = 0; !err && (e = gn_layout_at(i)); i++) {
        if (!e->is_secret || e->name[0] == '*')
            continue;
        err = gn_datadir_join(path, data_folder, e->name);
        if (!err)
            err = gn_blob_guard_add(g, path, true);
    }
    return err;
}

enum gn_err gn_own_files_guard(struct gn_blob_guard **out, const char *data_folder)
{
    const struct gn_layout_entry *e;
    enum gn_err err = gn_blob_guard_new(out, data_folder);
    if (err)
        return err;
    for (size_t i = 0; (e = gn_layout_at(i)); i++)
        gn_blob_guard_reserve(*out, e->name,
                              e->kind == GN_LAYOUT_FILE    ? GN_BLOB_ZONE_TOP
                              : e->kind == GN_LAYOUT_BLOBS ? GN_BLOB_ZONE_BLOBS
                                                           : GN_BLOB_ZONE_NODE);
    err = add_layout_secrets(*out, data_folder);
    if (err) {
        gn_blob_guard_free(*out);
        *out = NULL;
    }
    return err;
}

enum gn_err gn_own_files_add_settings(struct gn_blob_guard *g, const struct gn_config *config)
{
    char path[PATH_MAX];
    enum gn_err err = config->file && realpath(config->file, path) ? gn_blob_guard_add(g, path, false) : GN_OK;
    for (enum gn_config_key key = 0; key < GN_CONF_KEYS; key++)
        for (size_t i = 0; !err && i < gn_config_len(config, key); i++)
            if (find_setting_file(path, config, key, i))
                err = gn_blob_guard_add(g, path, !is_public_setting(key));
    return err;
}

static enum gn_err add_recorded_secret(void *guard, const char *path)
{
    return gn_blob_guard_add(guard, path, true);
}

enum gn_err gn_own_files_add_node(struct gn_blob_guard *g, const char *data_folder)
{
    const enum gn_err err = add_layout_secrets(g, data_folder);
    return err ? err : gn_own_files_each_recorded(data_folder, add_recorded_secret, g);
}

/* Leaves an unchanged list alone, so that a node can start on a full disk. */
static enum gn_err replace_secrets_list(const char *path, const char *list, size_t len)
{
    uint8_t *old = NULL;
    size_t old_len = 0;
    if (len == sizeof SECRETS_LIST_FORMAT)
        return unlink(path) == 0 || errno == ENOENT ? GN_OK : gn_err_from_errno(errno);
    const bool is_same = gn_os_file_read(gn_alloc_default(), &old, &old_len, path, SECRETS_LIST_MAX) == GN_OK &&
                         old_len == len && memcmp(old, list, len) == 0;
    gn_alloc_free(gn_alloc_default(), old);
    /* Members of the API's group need the list, and can read the same paths through the API. */
    return is_same ? GN_OK : gn_os_file_write(path, list, len, 0644);
}

typedef enum gn_err (*entry_fn)(void *data, const char *entry);

static enum gn_err each_entry(const char *data_folder, entry_fn fn, void *data)
{
    char path[PATH_MAX];
    uint8_t *list = NULL;
    size_t len = 0;
    enum gn_err err = GN_OK;
    if (gn_datadir_join(path, data_folder, SECRETS_LIST) ||
        gn_os_file_read(gn_alloc_default(), &list, &len, path, SECRETS_LIST_MAX))
        return GN_OK;
    const bool is_known = strcmp((char *)list, SECRETS_LIST_FORMAT) == 0;
    for (size_t at = sizeof SECRETS_LIST_FORMAT; is_known && !err && at < len && memchr(list + at, '\0', len - at);
         at += strlen((char *)list + at) + 1U)
        err = fn(data, (char *)list + at);
    gn_alloc_free(gn_alloc_default(), list);
    return err;
}

struct recording {
    FILE *out;
    char *list;
    size_t len, former;
};

static enum gn_err write_entry(struct recording *r, const char *mark, const char *path)
{
    return fprintf(r->out, "%s%s%c", mark, path, '\0') > 0 && fflush(r->out) == 0 ? GN_OK : GN_E_NO_MEMORY;
}

/* Keeps a file of earlier settings in the list while the file exists, because other nodes may still use that key. */
static enum gn_err keep_former(void *data, const char *entry)
{
    struct recording *r = data;
    for (size_t at = 0; at < r->len; at += strlen(r->list + at) + 1U)
        if (strcmp(r->list + at, entry) == 0)
            return GN_OK;
    if (entry[0] != '/' || (access(entry, F_OK) != 0 && errno == ENOENT) || r->former++ >= FORMER_SECRETS_MAX)
        return GN_OK;
    return write_entry(r, "", entry);
}

enum gn_err gn_own_files_record(const char *data_folder, const struct gn_config *config)
{
    char path[PATH_MAX];
    struct recording r = {.list = NULL};
    r.out = open_memstream(&r.list, &r.len);
    if (!r.out)
        return GN_E_NO_MEMORY;
    enum gn_err err = write_entry(&r, "", SECRETS_LIST_FORMAT);
    for (enum gn_config_key key = 0; key < GN_CONF_KEYS; key++)
        for (size_t i = 0; !err && i < gn_config_len(config, key); i++)
            if (!is_public_setting(key) && find_setting_file(path, config, key, i))
                err = write_entry(&r, key == GN_CONF_RECORD ? TEMPORARY_MARK : "", path);
    if (!err)
        err = each_entry(data_folder, keep_former, &r);
    if (fclose(r.out) != 0 && !err)
        err = GN_E_NO_MEMORY;
    if (!err)
        err = gn_datadir_join(path, data_folder, SECRETS_LIST);
    if (!err)
        err = replace_secrets_list(path, r.list, r.len);
    free(r.list);
    return err;
}

struct path_visitor {
    entry_fn fn;
    void *data;
};

static enum gn_err visit_path(void *data, const char *entry)
{
    const struct path_visitor *v = data;
    return v->fn(v->data, entry + strspn(entry, TEMPORARY_MARK));
}

enum gn_err gn_own_files_each_recorded(const char *data_folder, enum gn_err (*fn)(void *data, const char *path),
                                       void *data)
{
    return each_entry(data_folder, visit_path, &(struct path_visitor){.fn = fn, .data = data});
}

struct secret_search {
    char *found;
    const char *folder;
};

/* Returns GN_E_EXISTS to end the search. */
static enum gn_err match_secret(void *data, const char *path)
{
    const struct secret_search *s = data;
    return realpath(path, s->found) && gn_path_below(s->folder, s->found) ? GN_E_EXISTS : GN_OK;
}

bool gn_own_files_find_secret(char out[PATH_MAX], const char *data_folder, const char *folder)
{
    struct secret_search search = {.folder = folder};
    search.found = out;
    return gn_own_files_each_recorded(data_folder, match_secret, &search) == GN_E_EXISTS;
}

static bool has_entry(const char *folder, const char *name)
{
    char path[PATH_MAX];
    struct stat st;
    return gn_datadir_join(path, folder, name) == GN_OK && lstat(path, &st) == 0;
}

/* An identity alone is not enough, because `ghostnet secrets` writes one that its user may want to send. */
bool gn_own_files_is_data_folder(const char *path)
{
    return has_entry(path, "identity.key") && (has_entry(path, "lock") || has_entry(path, "store/data.mdb"));
}

bool gn_own_files_belongs_to_node(const char *root, const char *path)
{
    char name[GN_NAME_COMPONENT_MAX + 1U], parent[PATH_MAX];
    for (size_t at = 0, len = 0; path[at]; at += len + (path[at + len] == '/')) {
        len = strcspn(path + at, "/");
        if (len >= sizeof name)
            continue;
        memcpy(name, path + at, len);
        name[len] = '\0';
        if (gn_layout_find(name) && snprintf(parent, sizeof parent, "%s/%.*s", root, (int)at, path) < PATH_MAX &&
            gn_own_files_is_data_folder(parent))
            return true;
    }
    return false;
}

#define HEX_8 "[0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f]"
#define HEX_KEY HEX_8 HEX_8 HEX_8 HEX_8 HEX_8 HEX_8 HEX_8 HEX_8 "\n"
#define PEM_KEY "-----BEGIN PRIVATE KEY*"
#define ANY_ID "????????????????????????????????????????????????????"

#define START_MAX 256U

/* `start` holds the first bytes of the file `fd`, and is padded with at least one zero. */
typedef bool (*recognize_fn)(int fd, const char start[START_MAX]);

static bool is_network_key(int fd, const char start[START_MAX])
{
    struct gn_id key;
    (void)fd;
    return gn_id_parse(&key, start, strcspn(start, "\r\n")) == GN_OK;
}

static bool is_node_database(int fd, const char start[START_MAX])
{
    static const char *const tables[] = {"system", "expiry"}; /* Both the store and the spaces have these tables. */
    (void)start;
    return gn_lmdb_check_may_have_tables(gn_alloc_default(), fd, tables, GN_ARRAY_LEN(tables));
}

/* Format 4 has no magic text, and starts with the record number 0. */
static bool is_log_of_spaces(int fd, const char start[START_MAX])
{
    const uint8_t *record = (const uint8_t *)start, action = record[GN_WAL_RECORD_HEAD];
    (void)fd;
    return strncmp(start, GN_WAL_MAGIC, strlen(GN_WAL_MAGIC)) == 0 ||
           (gn_load_u32(record + 8) == 0 && action >= GN_WAL_PUT && action <= GN_WAL_REMOVE_HASH);
}

/* The strings are patterns for fnmatch. `content` or `recognize` distinguishes a secret from another program's file of
 * the same name. A path that contains an id needs neither. */
static const struct secret_form {
    const char *name, *path, *content;
    recognize_fn recognize;
} secret_forms[] = {
    {"identity.key", .content = HEX_KEY},
    {"api.token", .content = HEX_KEY},
    {"api.key", .content = PEM_KEY},
    {"relay.key", .content = PEM_KEY},
    {"tokens.json", .content = "{*\"tokens\":*\"hash\":*"},
    {"network.key", .recognize = is_network_key},
    {"network-[0-9]*.key", .recognize = is_network_key},
    {"restored-network.key", .recognize = is_network_key},
    {"rotated-????????????????.key", .recognize = is_network_key},
    {"unsent-*-[0-9]*.jsonl", .content = "{\"key[\"_]*"},
    {"unsent-*-[0-9]*.jsonl", .content = "{\"sealed_key\"*"},
    {"data.mdb", .path = "*/store/data.mdb", .recognize = is_node_database},
    {"data.mdb", .path = "*/spaces/data.mdb", .recognize = is_node_database},
    {"data.mdb", .path = "*/folders/" ANY_ID "/data.mdb"},
    {"log", .path = "*/spaces/log", .recognize = is_log_of_spaces},
    {ANY_ID ".*", .path = "*/blobs/" ANY_ID ".*"},
};

/* An unreadable file matches, so that an error cannot publish a secret. */
static bool matches_content(const struct secret_form *f, const char *root, const char *path)
{
    char full[PATH_MAX], start[START_MAX] = "";
    const int fd = gn_datadir_join(full, root, path) ? -1 : open(full, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
    if (fd < 0)
        return true;
    const bool matches = read(fd, start, sizeof start - 1U) < 0 ||
                         (f->content ? fnmatch(f->content, start, 0) == 0 : f->recognize(fd, start));
    (void)close(fd);
    return matches;
}

bool gn_own_files_looks_secret(const char *root, const char *path)
{
    char final[PATH_MAX];
    if (gn_datadir_join(final, "", path))
        return false;
    char *name = strrchr(final, '/') + 1;
    if (fnmatch(".*.??????", name, 0) == 0) { /* rsync writes NAME as .NAME.XXXXXX first. */
        name[strlen(name) - strlen(".XXXXXX")] = '\0';
        memmove(name, name + 1, strlen(name));
    }
    for (const struct secret_form *f = secret_forms; f < secret_forms + GN_ARRAY_LEN(secret_forms); f++)
        if (fnmatch(f->name, name, 0) == 0 && (!f->path || fnmatch(f->path, final, 0) == 0) &&
            ((!f->content && !f->recognize) || matches_content(f, root, path)))
            return true;
    return false;
}
