/* cli/commands/files/fetch_copy.c - copies a download from the node's data folder to the user's path.
 *
 * All targets are checked before the download starts, so a conflict is reported early and a finished download is not
 * repeated. The node resumes an interrupted download, and os_save.c resumes an interrupted copy.
 */
#include "cli/commands/files/fetch_copy.h"

#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/utf8.h"
#include "cli/code/resume.h"
#include "cli/commands/files/os_save.h"
#include "cli/commands/files/transfer.h"
#include "cli/term/progress.h"
#include "node/files/catalog/catalog.h"
#include "node/files/fetch/os_update.h"
#include "node/files/fetch/target.h"
#include "node/files/selection.h"
#include "node/system/os_datadir.h"
#include "node/system/own_files.h"
#include "overlay/files/manifest_path.h"
#include "storage/blob/os_blob_folder.h"

#define ATTEMPTS_MAX 3U
#define NAMED_FILES_MAX 2048U /* If more files are missing, the whole folder is downloaded. */
/* A step's result if a concurrent command has deleted the node's copy, or a temporary file had wrong bytes. */
#define REPEAT_COPY (-1)
#define CALL_TIMEOUT GN_SECONDS(30)
#define IDLE_TIMEOUT GN_SECONDS(120)
#define PATH_SHOWN (3U * GN_BLOB_PATH_MAX + 1U)

struct copy {
    struct gn_cli *cli;
    const struct gn_file_link *link;
    const char *link_text, *path;
    char root[GN_ID_TEXT_LEN + 1U], name[GN_NAME_COMPONENT_MAX + 1U];
    char target[GN_BLOB_PATH_MAX + 1U]; /* The path of the resulting file or folder. */
    bool folder;
    json_t *before, *after;  /* The node's complete files before and after the download, by their ids. */
    struct gn_resume resume; /* Has a marker from the start of a download until the node's copy is deleted. */
    bool resumed;            /* An earlier run of this command has started the download. */
    json_t *done;            /* The result of the node's transfer, or NULL. */
    uint8_t *bytes;          /* The encoded manifest, followed by the bitmap of its private files. */
    size_t bytes_len;
    struct gn_manifest manifest;
    struct gn_files_selection selection;
    struct gn_update update;
    char entry[GN_NAME_PATH_MAX + 1U]; /* The relative path of the last result of next_target. */
    bool *present;                     /* For each selected entry, whether its target already has the right content. */
    bool by_name;                      /* Only the missing files are downloaded, and the node lists each of them. */
    uint64_t total, written;
    uint64_t downloaded, transferred; /* The sums of `have` less `reused`, and of `transferred`, in all transfers. */
    struct gn_save save;
    enum gn_err write_err;
    struct gn_progress bar;
};

static void show_path(char out[PATH_SHOWN], const char *path)
{
    if (gn_utf8_is_text((const uint8_t *)path, strlen(path)) ||
        gn_name_escape(out, PATH_SHOWN, gn_slice_str(path), true))
        (void)snprintf(out, PATH_SHOWN, "%s", path);
}

static int fail_target(struct copy *c, const char *path, enum gn_err err)
{
    char shown[PATH_SHOWN];
    const char *why = gn_err_text(err);
    if (err == GN_E_EXISTS && gn_files_selection_is_path_marked(&c->selection, c->entry, GN_FILES_IMPLIED))
        why = "a selected link leads to this different file. To replace the file, select it too and pass --force";
    else if (err == GN_E_EXISTS)
        why = "a different file already exists. Use --force to overwrite it";
    else if (err == GN_E_INVALID)
        why = "a file or folder of another type is in the way";
    else if (err == GN_E_REFUSED)
        why = gn_blob_folder_link_refusal();
    else if (err == GN_E_LOCKED)
        why = "another command is writing the same file";
    else if (err == GN_E_LIMIT)
        why = "the path or the file is too long";
    show_path(shown, path);
    gn_progress_end(&c->bar);
    return gn_cli_fail(gn_cli_exit_of(err == GN_E_INVALID ? GN_E_EXISTS : err), "fetch: cannot write %.300s: %s", shown,
                       why);
}

/* ---- the targets ---- */

static int choose_target(struct copy *c)
{
    struct gn_file_link link = *c->link;
    link.folder = c->folder;
    gn_files_target_name(&link, NULL);
    memcpy(c->name, link.name, sizeof c->name);
    return gn_files_target_choose(c->target, &link, c->path) ? fail_target(c, c->path, GN_E_LIMIT) : GN_EXIT_DONE;
}

static void single_target(const struct copy *c, struct gn_save_target *out, uint64_t size)
{
    *out = (struct gn_save_target){.id = c->link->root,
                                   .size = size,
                                   .folder = c->folder,
                                   .executable = c->link->executable,
                                   .access = gn_os_update_single_access(c->link),
                                   .overwrite = gn_cli_value(c->cli, "force") != NULL};
    memcpy(out->path, c->target, sizeof out->path);
}

/* Describes the next selected file or empty folder. Returns false at the end, or after an error in *code. */
static bool next_target(struct copy *c, struct gn_save_target *out, int *code)
{
    struct gn_manifest_entry e;
    size_t end = 0;
    do {
        if (*code || !gn_files_selection_next(&c->selection, &e, &end)) {
            gn_files_selection_rewind(&c->selection);
            return false;
        }
    } while (e.type == GN_MANIFEST_SYMLINK);
    const uint32_t index = c->selection.next.index - 1U;
    const bool is_implied = gn_files_selection_is_marked(&c->selection, index, GN_FILES_IMPLIED);
    *out = (struct gn_save_target){.root_len = strlen(c->target),
                                   .size = e.length,
                                   .folder = e.type == GN_MANIFEST_FOLDER,
                                   .executable = e.type == GN_MANIFEST_PROGRAM,
                                   .access = gn_os_update_access(&c->update, index, end),
                                   .overwrite = gn_cli_value(c->cli, "force") && !is_implied};
    if (!out->folder)
        gn_files_member_id(&out->id, &e);
    gn_manifest_path_decode(c->entry, e.path);
    if (!gn_os_update_path(&c->update, out->path, c->target, c->entry))
        *code = fail_target(c, out->path, GN_E_LIMIT);
    return !*code;
}

static int check_target(struct copy *c, bool *present, const struct gn_save_target *target)
{
    const enum gn_err err = gn_os_save_check(present, target);
    return err ? fail_target(c, target->path, err) : GN_EXIT_DONE;
}

static bool reuse_target(const struct copy *c, const struct gn_save_target *target)
{
    char source[2U * PATH_MAX];
    struct stat st;
    const char *folder = gn_cli_value(c->cli, "reuse");
    if (!folder)
        return false;
    if (target->root_len == 0 && stat(folder, &st) == 0 && S_ISREG(st.st_mode))
        return realpath(folder, source) && gn_os_save_reuse(target, source);
    (void)snprintf(source, sizeof source, "%s/%s", folder,
                   target->root_len > 0 ? c->entry : strrchr(target->path, '/') + 1);
    return gn_os_save_reuse(target, source);
}

/* ---- requests ---- */

static int list_complete(struct copy *c, json_t **out)
{
    json_t *response = NULL, *file = NULL;
    size_t i = 0;
    const int code = gn_cli_request(c->cli, &(struct gn_rpc_request){.method = "GET", .target = "/v1/files"},
                                    CALL_TIMEOUT, NULL, &response);
    json_decref(*out);
    *out = json_object();
    json_array_foreach(json_object_get(response, "files"), i, file)
    {
        const char *state = gn_cli_text(file, "state");
        if (strcmp(state, "shared") == 0 || strcmp(state, "complete") == 0)
            (void)json_object_set(*out, gn_cli_text(file, "root"), file);
    }
    json_decref(response);
    return code;
}

/* Sends `request` for the content `id`. Returns REPEAT_COPY if the node does not have it. */
static int request_content(struct copy *c, struct gn_rpc_request request, const struct gn_id *id)
{
    char text[GN_ID_TEXT_LEN + 1U], target[GN_ID_TEXT_LEN + 16U];
    gn_id_print(text, id);
    (void)snprintf(target, sizeof target, "/v1/files/%s", text);
    request.target = target;
    request.data = c;
    c->cli->allow_not_found = true;
    const int code = gn_cli_request(c->cli, &request, IDLE_TIMEOUT, NULL, NULL);
    c->cli->allow_not_found = c->cli->stream_complete = false;
    return code == GN_EXIT_NOT_FOUND ? REPEAT_COPY : code;
}

/* Downloads the entries that the borrowed array `patterns` selects, or with NULL those that the user has selected. */
static int download(struct copy *c, json_t *patterns)
{
    int code = list_complete(c, &c->after);
    if (code || json_object_get(c->after, c->root))
        return code;
    gn_resume_mark(&c->resume, c->link, true);
    json_decref(c->done);
    json_t *body = json_pack("{s:s,s:O*}", "link", c->link_text, "only", patterns);
    code = gn_cli_transfer_post(c->cli, "/v1/transfers", patterns ? body : gn_cli_transfer_with_only(c->cli, body),
                                &c->done);
    c->downloaded += (uint64_t)(gn_cli_number(c->done, "have") - gn_cli_number(c->done, "reused"));
    c->transferred += (uint64_t)gn_cli_number(c->done, "transferred");
    c->cli->bar = &c->bar;
    if (code == GN_EXIT_REFUSED)
        gn_cli_say(c->cli, "the node runs as another user, so it stores every download in its data folder first");
    return code ? code : list_complete(c, &c->after);
}

/* Deletes the node's copy of `id` if this command, or an unfinished run of it, has caused the download. */
static int remove_copy(struct copy *c, const struct gn_id *id)
{
    char text[GN_ID_TEXT_LEN + 1U];
    gn_id_print(text, id);
    const json_t *file = json_object_get(c->after, text);
    if (strcmp(gn_cli_text(file, "state"), "complete") != 0 || !json_is_true(json_object_get(file, "kept")) ||
        json_is_true(json_object_get(file, "pinned")))
        return GN_EXIT_DONE;
    if (c->resumed || !json_object_get(c->before, text)) {
        const int code = request_content(c, (struct gn_rpc_request){.method = "DELETE"}, id);
        return code == REPEAT_COPY ? GN_EXIT_DONE : code;
    }
    if (strcmp(text, c->root) == 0)
        gn_cli_say(
            c->cli,
            "the node keeps its copy from an earlier download. To delete it, run 'ghostnet files --unshare %.8s'",
            text);
    return GN_EXIT_DONE;
}

/* ---- one file ---- */

static enum gn_err on_file_bytes(void *data, struct gn_slice bytes)
{
    struct copy *c = data;
    c->write_err = gn_os_save_write(&c->save, bytes);
    c->cli->stream_complete = c->write_err != GN_OK; /* save_file reports the error. */
    gn_progress_update(&c->bar, c->name, c->written + c->save.length, c->total, 0);
    return c->write_err ? GN_E_CANCELLED : GN_OK;
}

static int save_file(struct copy *c, const struct gn_save_target *target)
{
    char text[48];
    int code = GN_EXIT_DONE;
    c->write_err = gn_os_save_open(&c->save, target);
    if (!c->write_err && c->save.length < target->size) {
        (void)snprintf(text, sizeof text, "bytes=%llu-", (unsigned long long)c->save.length);
        const struct gn_http_header range = gn_http_header_of("Range", text);
        const struct gn_rpc_request get = {
            .method = "GET", .headers = &range, .headers_len = 1, .on_bytes = on_file_bytes};
        code = request_content(c, get, &target->id);
    }
    const enum gn_err err = code || c->write_err ? c->write_err : gn_os_save_finish(&c->save);
    gn_os_save_close(&c->save, code && !err);
    if (err == GN_E_CORRUPT)
        return REPEAT_COPY;
    return err ? fail_target(c, target->path, err) : code;
}

static int save_target(struct copy *c, const struct gn_save_target *target)
{
    const enum gn_err err = target->folder ? gn_os_save_folder(target) : GN_OK;
    if (err)
        return fail_target(c, target->path, err);
    return target->folder ? GN_EXIT_DONE : save_file(c, target);
}

/* ---- a folder ---- */

static enum gn_err on_manifest_bytes(void *data, struct gn_slice bytes)
{
    struct copy *c = data;
    uint8_t *grown =
        bytes.len < GN_MANIFEST_BYTES_MAX + 1U - c->bytes_len ? realloc(c->bytes, c->bytes_len + bytes.len + 1U) : NULL;
    if (!grown)
        return GN_E_NO_MEMORY;
    memcpy(grown + c->bytes_len, bytes.data, bytes.len);
    c->bytes = grown;
    c->bytes_len += bytes.len;
    return GN_OK;
}

static int select_entries(struct copy *c, size_t manifest_len)
{
    char only[GN_FILES_ONLY_BYTES + 1U];
    const char *patterns[GN_CLI_GIVEN_MAX];
    size_t len = 0;
    for (size_t i = 0; i < c->cli->given_len; i++) {
        if (strcmp(c->cli->given[i].option->name, "only") == 0)
            patterns[len++] = c->cli->given[i].value;
    }
    const char *problem = len > 0 ? gn_files_selection_join(only, patterns, len) : NULL;
    if (problem)
        return gn_cli_fail(GN_EXIT_USAGE, "fetch: %s", problem);
    enum gn_err err = gn_manifest_open(&c->manifest, gn_slice_of(c->bytes, manifest_len));
    if (!err)
        err = gn_files_selection_init(&c->selection, gn_alloc_default(), &c->manifest, len > 0 ? only : NULL);
    if (!err && !(c->present = calloc(c->selection.count + 1U, sizeof *c->present)))
        err = GN_E_NO_MEMORY;
    c->total = c->selection.total;
    return err ? gn_cli_fail(gn_cli_exit_of(err), "fetch: %s",
                             c->selection.problem[0] ? c->selection.problem : gn_err_text(err))
               : GN_EXIT_DONE;
}

static int init_update(struct copy *c, struct gn_slice bitmap)
{
    char own[PATH_MAX];
    c->update = (struct gn_update){.alloc = gn_alloc_default(),
                                   .link = c->link,
                                   .root = c->target,
                                   .selection = &c->selection,
                                   .overwrite = gn_cli_value(c->cli, "force") != NULL,
                                   .prunes = gn_cli_value(c->cli, "delete") != NULL,
                                   .lacks_kind = !c->link->folder,
                                   .shows_file = gn_files_target_shows_file(c->link) && !gn_cli_value(c->cli, "only"),
                                   .trusts_files = true};
    enum gn_err err = gn_blob_guard_new(&c->update.guard, c->cli->data_dir);
    if (!err)
        err = gn_own_files_add_node(c->update.guard, c->cli->data_dir);
    if (!err)
        err = gn_os_update_set_bitmap(&c->update, &c->manifest, bitmap);
    if (!err && gn_datadir_default(own) == GN_OK)
        err = gn_own_files_add_node(c->update.guard, own);
    return err ? fail_target(c, c->target, err) : GN_EXIT_DONE;
}

static int report_update(struct copy *c, enum gn_err err)
{
    if (!err)
        return GN_EXIT_DONE;
    gn_progress_end(&c->bar);
    return gn_cli_fail(gn_cli_exit_of(err), "fetch: %s", c->update.message);
}

static int load_manifest(struct copy *c)
{
    const struct gn_rpc_request get = {.method = "GET", .on_bytes = on_manifest_bytes};
    const struct gn_id bitmap = gn_files_bitmap_id(&c->link->bitmap);
    c->bytes_len = 0;
    int code = gn_cli_transfer_list(c->cli, c->link_text);
    if (!code)
        code = request_content(c, get, &c->link->root);
    const size_t len = c->bytes_len;
    if (!code && c->link->bitmap.length > 0 && (code = request_content(c, get, &bitmap)) == REPEAT_COPY)
        code = GN_EXIT_DONE; /* No provider had the bitmap. */
    if (!code)
        code = select_entries(c, len);
    return code ? code : init_update(c, gn_slice_of(c->bytes + len, c->bytes_len - len));
}

/* Returns a pattern that selects only this file of the folder, or NULL. */
static json_t *pattern_of(const char *entry)
{
    char path[GN_NAME_PATH_MAX + 1U], pattern[2U * GN_NAME_PATH_MAX + 1U] = "/";
    size_t len = 1;
    if (gn_manifest_path_encode(path, gn_slice_str(entry)))
        return NULL;
    for (const char *at = path; *at; at++) {
        if (strchr("*?[\\ ", *at))
            pattern[len++] = '\\';
        pattern[len++] = *at;
    }
    return json_stringn(pattern, len);
}

static int download_by_name(struct copy *c, size_t missing)
{
    struct gn_save_target target;
    json_t *patterns = json_array();
    int code = GN_EXIT_DONE;
    for (size_t i = 0, bytes = 0; next_target(c, &target, &code); i++) {
        if (c->present[i] || target.folder)
            continue;
        json_t *pattern = pattern_of(c->entry);
        bytes += json_string_length(pattern) + 1U;
        if (json_array_append_new(patterns, pattern)) {
            code = fail_target(c, target.path, GN_E_NO_MEMORY);
        } else if (--missing == 0 || json_array_size(patterns) == GN_FILES_ONLY_PATTERNS ||
                   bytes > GN_FILES_ONLY_BYTES / 2U) {
            code = download(c, patterns);
            (void)json_array_clear(patterns);
            bytes = 0;
        }
    }
    json_decref(patterns);
    (void)json_object_del(c->done, "size"); /* These fields describe only the last request. */
    (void)json_object_del(c->done, "have");
    (void)json_object_del(c->done, "detail");
    return code;
}

/* If most of the data is missing, the whole folder is downloaded, because only then do downloaders serve each other. */
static int download_missing(struct copy *c)
{
    struct gn_save_target target;
    uint64_t bytes = 0;
    size_t missing = 0;
    int code = GN_EXIT_DONE;
    for (size_t i = 0; next_target(c, &target, &code); i++) {
        if (c->present[i] || target.folder || (c->present[i] = reuse_target(c, &target)))
            continue;
        bytes += target.size;
        missing++;
    }
    if (code || missing == 0)
        return code;
    c->by_name = missing <= NAMED_FILES_MAX && bytes < c->total - c->total / 4U;
    return c->by_name ? download_by_name(c, missing) : download(c, NULL);
}

static int copy_folder(struct copy *c)
{
    struct gn_save_target top, target;
    bool exists = false;
    single_target(c, &top, 0);
    int code = check_target(c, &exists, &top);
    if (!code && !c->present)
        code = load_manifest(c);
    if (!code)
        code = report_update(c, gn_os_update_begin(&c->update));
    for (size_t i = 0; next_target(c, &target, &code); i++)
        code = check_target(c, &c->present[i], &target);
    if (!code)
        code = download_missing(c);
    if (!code)
        code = save_target(c, &top);
    for (size_t i = 0; next_target(c, &target, &code); i++) {
        code = c->present[i] ? GN_EXIT_DONE : save_target(c, &target);
        c->written += target.folder ? 0 : target.size;
    }
    const enum gn_err err = code ? GN_OK : gn_os_save_sync(c->target);
    if (err)
        return fail_target(c, c->target, err);
    if (!code)
        code = report_update(c, gn_os_update_finish(&c->update));
    gn_progress_end(&c->bar);
    while ((c->by_name || gn_cli_value(c->cli, "only")) && next_target(c, &target, &code))
        code = target.folder ? GN_EXIT_DONE : remove_copy(c, &target.id);
    return code;
}

/* ---- the command ---- */

/* Sets c->folder and writes nothing if the content turns out to be a folder, which a truncated link does not reveal. */
static int copy_single(struct copy *c)
{
    struct gn_save_target target;
    struct stat st;
    bool present = false;
    single_target(c, &target, UINT64_MAX);
    const bool may_be_folder = stat(c->target, &st) == 0 && S_ISDIR(st.st_mode);
    int code = may_be_folder ? GN_EXIT_DONE : check_target(c, &present, &target);
    present = present || (!code && !may_be_folder && reuse_target(c, &target));
    if (!code && present && stat(c->target, &st) == 0)
        c->total = (uint64_t)st.st_size;
    if (code || present)
        return code;
    code = download(c, NULL);
    const json_t *file = json_object_get(c->after, c->root);
    if (code || !file)
        return code ? code : REPEAT_COPY;
    c->folder = strcmp(gn_cli_text(file, "kind"), "folder") == 0;
    c->total = target.size = (uint64_t)gn_cli_number(file, "size");
    if (!c->folder && may_be_folder)
        return fail_target(c, c->target, GN_E_INVALID);
    return c->folder ? GN_EXIT_DONE : save_file(c, &target);
}

static int attempt_copy(struct copy *c)
{
    int code = choose_target(c);
    c->written = 0;
    if (!code && !c->folder) {
        code = copy_single(c);
        if (!code && c->folder)
            code = choose_target(c);
    }
    return !code && c->folder ? copy_folder(c) : code;
}

/* Returns the same fields as a transfer of the node has. The id is 0 if no download was needed. */
static json_t *describe(const struct copy *c)
{
    char path[PATH_SHOWN];
    show_path(path, c->target);
    json_t *done = json_pack("{s:i,s:s,s:s,s:s,s:s,s:n,s:I,s:I,s:i,s:i,s:i,s:n}", "id", 0, "root", c->root, "name",
                             c->name, "path", path, "state", "done", "detail", "size", (json_int_t)c->total, "have",
                             (json_int_t)c->total, "rate", 0, "providers", 0, "dropped", 0, "error");
    (void)json_object_del(c->done, "path");
    (void)json_object_update(done, c->done);
    const uint64_t reused = c->total > c->downloaded ? c->total - c->downloaded : 0;
    (void)json_object_set_new(done, "reused", json_integer((json_int_t)reused));
    (void)json_object_set_new(done, "transferred", json_integer((json_int_t)c->transferred));
    if (c->update.message[0])
        (void)json_object_set_new(done, "detail", json_string(c->update.message));
    return done;
}

static void free_copy(struct copy *c)
{
    gn_blob_guard_free(c->update.guard);
    gn_os_update_fini(&c->update);
    gn_files_selection_fini(&c->selection);
    free(c->present);
    free(c->bytes);
    json_decref(c->before);
    json_decref(c->after);
    json_decref(c->done);
}

static void open_resume(struct copy *c)
{
    char destination[2U * PATH_MAX]; /* The node's folder keeps these markers apart from those of `receive`. */
    (void)snprintf(destination, sizeof destination, "%s:%s", c->cli->data_dir, c->path);
    gn_resume_open(&c->resume, destination);
    c->resumed = gn_resume_has(&c->resume, c->link);
}

int gn_cli_fetch_copy(struct gn_cli *cli, json_t **done, const struct gn_file_link *link, const char *text,
                      const char *path)
{
    struct copy c = {
        .cli = cli, .link = link, .link_text = text, .path = path, .folder = link->folder || gn_cli_value(cli, "only")};
    gn_id_print(c.root, &link->root);
    gn_progress_init(&c.bar, cli);
    open_resume(&c);
    int code = list_complete(&c, &c.before);
    for (unsigned attempt = 0; attempt < ATTEMPTS_MAX && code == (attempt ? REPEAT_COPY : GN_EXIT_DONE); attempt++) {
        cli->bar = &c.bar;
        code = attempt_copy(&c);
        gn_progress_end(&c.bar);
    }
    cli->bar = NULL;
    if (code == REPEAT_COPY)
        code = gn_cli_fail(
            GN_EXIT_FAILED,
            "fetch: the node's copy is missing or damaged. Run 'ghostnet files --check --repair', and try again");
    if (!code)
        code = remove_copy(&c, &link->root);
    if (!code)
        gn_resume_mark(&c.resume, link, false);
    gn_resume_close(&c.resume);
    *done = code ? NULL : describe(&c);
    free_copy(&c);
    return code || *done ? code : gn_cli_fail(GN_EXIT_FAILED, "fetch: out of memory");
}

static void print_deletion(void *data, const char *path)
{
    char shown[PATH_SHOWN];
    const struct gn_cli *cli = data;
    show_path(shown, path);
    json_t *item = json_pack("{s:s}", "path", shown);
    gn_cli_sanitize(shown, sizeof shown, shown);
    if (cli->json)
        gn_cli_print_json(item);
    else
        (void)printf("%s\n", shown);
    json_decref(item);
}

int gn_cli_fetch_preview(struct gn_cli *cli, const struct gn_file_link *link, const char *text, const char *path)
{
    struct copy c = {.cli = cli, .link = link, .link_text = text, .path = path, .folder = true};
    gn_progress_init(&c.bar, cli);
    int code = choose_target(&c);
    if (!code)
        code = load_manifest(&c);
    if (code == REPEAT_COPY)
        code = gn_cli_fail(GN_EXIT_FAILED, "fetch: the node has lost the folder's list of entries. Try again");
    if (!code)
        code = report_update(&c, gn_os_update_preview(&c.update, print_deletion, cli));
    if (!code && fflush(stdout) == 0)
        gn_cli_say(cli, "nothing was changed. Without --dry-run, the command deletes any paths listed above");
    if (!code && c.update.message[0])
        gn_cli_say(cli, "%s", c.update.message);
    free_copy(&c);
    return code;
}
