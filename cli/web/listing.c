/* cli/web/listing.c - walks the paths of `send --web`, and reports the files that are skipped or renamed. */
#include "cli/web/listing.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/os_umask.h"
#include "cli/code/settings.h"
#include "node/config/service_spec.h"
#include "node/files/share/os_walk.h"
#include "node/system/own_files.h"

#define SHOWN_MAX 512U
#define RENAMES_SHOWN_MAX 10U

struct listing {
    struct gn_web_outbox *outbox;
    struct gn_cli *cli;
    struct gn_blob_guard *guard;
    struct gn_cli_exclude *exclude;
    uint32_t umask;
    char data_dir[PATH_MAX]; /* The canonical path of the user's data folder, or an empty string. */
    struct gn_web_names names;
    size_t renamed;
    uint64_t unreadable;
};

static int fail_path(const char *path, enum gn_err err, const char *reason)
{
    char shown[SHOWN_MAX];
    gn_cli_sanitize(shown, sizeof shown, path);
    return gn_cli_fail(err == GN_E_NOT_FOUND ? GN_EXIT_NOT_FOUND : GN_EXIT_FAILED, "cannot send %s%s%s", shown,
                       *path ? ": " : "", reason ? reason : gn_err_text(err));
}

static int create_guard(struct listing *l)
{
    struct gn_user_settings user = {.is_running = false};
    const char *key = gn_cli_value(l->cli, "key"), *network_key = gn_cli_value(l->cli, "network-key");
    const char *via = gn_cli_value(l->cli, "via");
    if (!l->cli->data_dir[0] || !realpath(l->cli->data_dir, l->data_dir))
        l->data_dir[0] = '\0';
    const int code = gn_user_settings_load(&user, l->cli);
    enum gn_err err = code ? GN_OK : gn_blob_guard_new(&l->guard, "/");
    if (!code && !err)
        err = gn_own_files_add_settings(l->guard, &user.config);
    if (!code && !err && l->data_dir[0])
        err = gn_own_files_add_node(l->guard, l->data_dir);
    if (!code && !err && (key || network_key))
        err = gn_blob_guard_add(l->guard, key ? key : network_key, true);
    if (!code && !err && via && strncmp(via, GN_SPEC_FILE_PREFIX, strlen(GN_SPEC_FILE_PREFIX)) == 0)
        err = gn_blob_guard_add(l->guard, via + strlen(GN_SPEC_FILE_PREFIX), true);
    gn_config_fini(&user.config);
    return err ? gn_cli_fail(GN_EXIT_FAILED, "cannot list the node's secret files: %s", gn_err_text(err)) : code;
}

static void report_rename(struct listing *l, const char *full)
{
    char from[SHOWN_MAX], to[SHOWN_MAX];
    if ((!l->names.is_altered && !l->names.is_numbered) || ++l->renamed > RENAMES_SHOWN_MAX)
        return;
    gn_cli_sanitize(from, sizeof from, full);
    gn_cli_sanitize(to, sizeof to, l->names.converted);
    gn_cli_say(l->cli, "%s will arrive as '%s', because %s", from, to,
               l->names.is_altered ? "Windows or a browser cannot store the original name"
                                   : "another path has the same name, or one that differs only in case");
}

/* The unpacked file gets the permissions that `receive` gives it under the umask 022. */
static uint16_t permissions_of(const struct listing *l, const struct gn_walk_file *file, mode_t mode)
{
    const uint32_t access = gn_os_walk_access(file, l->umask);
    const uint16_t permissions = file->folder || (mode & S_IXUSR) ? 0755U : 0644U;
    if (access == GN_BLOB_PRIVATE)
        return permissions & 0700U;
    return access == GN_BLOB_PROTECTED ? permissions & 0770U : permissions;
}

/* Appends an entry to the last item, for which the caller has reserved space. `name` is the item's name on the disk. */
static int add_entry(struct listing *l, const char *name, const struct gn_walk_file *file)
{
    char full[GN_WEB_FULL_PATH_MAX], given[GN_WEB_FULL_PATH_MAX];
    struct gn_web_outbox *o = l->outbox;
    struct gn_web_item *item = &o->items[o->items_len - 1U];
    struct stat st;
    gn_web_outbox_join(full, item->root, file->path);
    gn_web_outbox_join(given, name, file->path);
    if (lstat(full, &st) != 0 || (!file->folder && access(full, R_OK) != 0))
        return fail_path(full, gn_err_from_errno(errno), NULL);
    if (!(file->folder ? S_ISDIR(st.st_mode) : S_ISREG(st.st_mode)) || gn_blob_guard_is_secret(l->guard, &st))
        return fail_path(full, GN_E_CHANGED, "the file was replaced while its folder was being read");
    const enum gn_err err = gn_web_names_convert(&l->names, given, file->folder, item->len == 0);
    const size_t path_len = strlen(file->path) + 1U, name_len = strlen(l->names.converted) + 1U;
    char *text = err ? NULL : malloc(path_len + name_len);
    if (!text)
        return fail_path(full, err ? err : GN_E_NO_MEMORY, NULL);
    memcpy(text, file->path, path_len);
    memcpy(text + path_len, l->names.converted, name_len);
    const uint32_t modified = st.st_mtime < 0 ? 0U : st.st_mtime > INT32_MAX ? INT32_MAX : (uint32_t)st.st_mtime;
    o->entries[o->len++] = (struct gn_web_entry){.member = {.name = text + path_len,
                                                            .size = file->folder ? 0U : (uint64_t)st.st_size,
                                                            .modified = modified,
                                                            .dos_time = gn_zip_dos_time(modified),
                                                            .is_folder = file->folder,
                                                            .permissions = permissions_of(l, file, st.st_mode)},
                                                 .version = gn_web_outbox_version(&st),
                                                 .path = text,
                                                 .item = (uint32_t)(o->items_len - 1U)};
    item->len++;
    item->files += !file->folder;
    item->size += o->entries[o->len - 1U].member.size;
    report_rename(l, full);
    return GN_EXIT_DONE;
}

/* Writes the name under which a path arrives. A symbolic link keeps its own name. */
static void name_item(char out[GN_WEB_NAME_MAX], const char *given, const char *root)
{
    char path[PATH_MAX];
    struct stat st;
    (void)snprintf(path, sizeof path, "%s", given);
    for (size_t len = strlen(path); len > 1U && path[len - 1U] == '/'; len--)
        path[len - 1U] = '\0';
    const char *named = lstat(path, &st) == 0 && S_ISLNK(st.st_mode) ? path : root;
    const char *name = strrchr(named, '/') ? strrchr(named, '/') + 1 : named;
    (void)snprintf(out, GN_WEB_NAME_MAX, "%.255s", *name ? name : "root");
}

static int add_item(struct listing *l, const char *given, const struct gn_walk *walk)
{
    char name[GN_WEB_NAME_MAX], no_path[] = "";
    const struct gn_walk_file empty_root = {.path = no_path, .folder = true};
    const size_t len = walk->len > 0 ? walk->len : 1U;
    struct gn_web_outbox *o = l->outbox;
    name_item(name, given, walk->root);
    for (size_t i = 1; i < o->items_len; i++)
        if (o->items[i].root && strcmp(o->items[i].root, walk->root) == 0 && strcmp(o->items[i].given_name, name) == 0)
            return GN_EXIT_DONE; /* The path was given twice. */
    if (len > GN_WEB_ENTRIES_MAX - o->len)
        return fail_path(given, GN_E_LIMIT, "a link can offer at most 1000000 files");
    struct gn_web_entry *entries = realloc(o->entries, (o->len + len) * sizeof *entries);
    struct gn_web_item *item = &o->items[o->items_len++];
    o->entries = entries ? entries : o->entries;
    *item = (struct gn_web_item){.root = strdup(walk->root), .first = o->len, .is_folder = walk->folder};
    int code = entries && item->root ? GN_EXIT_DONE : fail_path(given, GN_E_NO_MEMORY, NULL);
    memcpy(item->given_name, name, strlen(name) + 1U);
    for (size_t i = 0; !code && entries && item->root && i < len; i++)
        code = add_entry(l, name, walk->len > 0 ? &walk->files[i] : &empty_root);
    if (!code && !(item->name = strndup(l->names.converted, strcspn(l->names.converted, "/"))))
        code = fail_path(given, GN_E_NO_MEMORY, NULL);
    o->items[0].len = o->len;
    o->items[0].files += item->files;
    o->items[0].size += item->size;
    return code;
}

static int walk_path(struct listing *l, const char *path)
{
    const atomic_bool stop = false;
    char shown[GN_WALK_MESSAGE_MAX];
    struct gn_walk walk = {.alloc = gn_alloc_default(),
                           .symlinks = GN_API_SYMLINKS_SKIP, /* A browser cannot save a link. */
                           .checks_access = true,
                           .never = l->data_dir[0] ? l->data_dir : NULL,
                           .guard = l->guard,
                           .exclude = l->exclude->set};
    int code = gn_cli_exclude_enter(l->exclude, path);
    if (code)
        return code;
    const enum gn_err err = gn_os_walk(&walk, path, &stop);
    for (size_t i = 0; !err && i < walk.skipped && i < GN_WALK_SKIPS_LISTED; i++) {
        gn_cli_sanitize(shown, sizeof shown, walk.left_out[i]);
        gn_cli_say(l->cli, "skipped: %s", shown);
    }
    if (!err && walk.skipped > GN_WALK_SKIPS_LISTED)
        gn_cli_say(l->cli, "skipped: %zu more", walk.skipped - GN_WALK_SKIPS_LISTED);
    l->unreadable += walk.unreadable;
    const bool is_data_folder = err == GN_E_PERMISSION && !walk.root[0] && access(path, F_OK) == 0;
    if (!err)
        code = add_item(l, path, &walk);
    else if (walk.detail[0] && walk.root[0])
        code = fail_path("", err, walk.detail);
    else
        code = fail_path(path, err, is_data_folder ? "the data folder holds the node's private keys" : NULL);
    gn_os_walk_free(&walk);
    return code;
}

int gn_web_listing_load(struct gn_web_outbox *o, uint64_t *unreadable, struct gn_cli *cli,
                        struct gn_cli_exclude *exclude)
{
    struct listing l = {.outbox = o, .cli = cli, .exclude = exclude, .umask = gn_os_umask_read()};
    o->items = calloc((size_t)cli->args_len + 1U, sizeof *o->items);
    if (!o->items)
        return gn_cli_fail(GN_EXIT_FAILED, "out of memory");
    o->items_len = 1;
    o->items[0] = (struct gn_web_item){.name = strdup("files")};
    gn_web_names_init(&l.names);
    int code = o->items[0].name ? create_guard(&l) : gn_cli_fail(GN_EXIT_FAILED, "out of memory");
    for (int i = 0; !code && i < cli->args_len; i++)
        code = walk_path(&l, cli->args[i]);
    *unreadable = l.unreadable;
    o->items[0].is_folder = o->items_len > 2U;
    gn_web_names_fini(&l.names);
    gn_blob_guard_free(l.guard);
    for (size_t i = 0; !code && i < o->items_len; i++)
        if (o->items[i].is_folder && gn_web_outbox_lay_out(o, &o->items[i]))
            code = gn_cli_fail(GN_EXIT_FAILED, "out of memory");
    if (!code && l.renamed > RENAMES_SHOWN_MAX)
        gn_cli_say(cli, "renamed paths that are not listed: %zu", l.renamed - RENAMES_SHOWN_MAX);
    return code;
}
