/* cli/commands/files/share_copy.c - walks a path with the user's permissions, and sends it to the node as a bundle. */
#include "cli/commands/files/share_copy.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/path.h"
#include "cli/args/service.h"
#include "cli/commands/common/same_path.h"
#include "cli/commands/files/share_walk.h"
#include "cli/term/progress.h"
#include "overlay/files/bundle.h"

static_assert(GN_FILES_EXCLUDE_BYTES <= GN_BUNDLE_PATTERNS_MAX, "a bundle must hold all patterns");

#define PATH_SHOWN 256U
#define FULL_PATH_MAX (GN_BLOB_PATH_MAX + GN_NAME_PATH_MAX + 2U)

struct sender {
    struct gn_cli *cli;
    struct gn_walk walk;
    char name[GN_NAME_COMPONENT_MAX + 1U];
    size_t next;      /* Index of the next entry of the walk. */
    const char *last; /* The path of the last entry that has a record, or "". */
    char header[GN_BUNDLE_HEADER_MAX];
    size_t header_at, header_len;
    int fd; /* The file that is being sent, or -1. */
    struct stat before;
    const char *target;       /* The unsent part of the target of a symbolic link. */
    struct gn_slice patterns; /* The record of the patterns, which follows the first header, or an empty slice. */
    size_t patterns_at;
    const struct gn_cli_exclude *exclude;
    uint64_t left, sent;
    bool failed; /* An error has been printed. */
    struct gn_progress bar;
};

static void full_path(const struct sender *s, char out[FULL_PATH_MAX], const char *relative)
{
    (void)snprintf(out, FULL_PATH_MAX, "%s%s%s", s->walk.root, *relative ? "/" : "", relative);
}

static size_t parent_len(const char *path)
{
    const char *slash = strrchr(path, '/');
    return slash ? (size_t)(slash - path) : 0;
}

/* ---- deciding whether a copy is needed ---- */

/* Sets *readable if the node can read the entry `i` and the folders that lead to it. The node is not asked again about
 * the folders of `*checked`, which is the last entry that it could read, or about a world-readable file next to that
 * entry. */
static int ask_about_entry(struct sender *s, bool *readable, const char **checked, size_t i)
{
    char path[FULL_PATH_MAX];
    struct stat st;
    const char *relative = s->walk.files[i].path, *previous = *checked;
    size_t len = parent_len(relative);
    full_path(s, path, relative);
    if (s->walk.files[i].target) /* To read a link, the node must be able to read its folder. */
        *strrchr(path, '/') = '\0';
    if (access(path, R_OK) != 0 || stat(path, &st) != 0)
        return GN_EXIT_DONE; /* A copy would not contain this entry either. */
    *checked = relative;
    const bool is_sibling = *previous && parent_len(previous) == len && strncmp(previous, relative, len) == 0;
    if (is_sibling && S_ISREG(st.st_mode) && (st.st_mode & 0044U) == 0044U)
        return GN_EXIT_DONE;
    int code = gn_cli_same_path_readable(s->cli, readable, path);
    char *inside = path + strlen(s->walk.root) + 1U;
    for (; !code && *readable && len > 0; len = parent_len(inside)) {
        inside[len] = '\0';
        if (gn_path_below(inside, previous))
            break;
        code = gn_cli_same_path_readable(s->cli, readable, path);
    }
    return code;
}

static int ask_node(struct sender *s, bool *readable, const char *path)
{
    const char *checked = "";
    int code = gn_cli_same_path_readable(s->cli, readable, path);
    for (size_t i = 0; !code && *readable && s->walk.folder && i < s->walk.len; i++)
        code = ask_about_entry(s, readable, &checked, i);
    return code;
}

/* ---- producing the bundle ---- */

static enum gn_err fail_entry(struct sender *s, const char *why)
{
    char path[FULL_PATH_MAX], shown[PATH_SHOWN];
    full_path(s, path, s->walk.files[s->next - 1U].path);
    gn_cli_sanitize(shown, sizeof shown, path);
    gn_progress_end(&s->bar);
    (void)gn_cli_fail(GN_EXIT_FAILED, "share: cannot copy %s: %s", shown, why);
    s->failed = s->cli->stream_complete = true;
    return GN_E_CANCELLED;
}

static void queue_header(struct sender *s, const struct gn_bundle_record *record)
{
    s->header_len = gn_bundle_header(s->header, record);
    s->header_at = 0;
    s->left = record->size;
    s->last = s->walk.files[s->next - 1U].path;
}

/* Leaves out the current entry. Its parent is sent as an empty folder if no other entry is inside it. */
static void skip_entry(struct sender *s, const char *relative, int error)
{
    char parent[GN_NAME_PATH_MAX + 1U];
    const size_t len = parent_len(relative);
    if (error == EACCES)
        gn_os_walk_skip_unreadable(&s->walk, relative, "permission denied");
    else
        gn_os_walk_skip(&s->walk, relative, "deleted while the folder was being read");
    (void)snprintf(parent, sizeof parent, "%.*s", (int)len, relative);
    if (len == 0 || gn_path_below(parent, s->last) ||
        (s->next < s->walk.len && gn_path_below(parent, s->walk.files[s->next].path)))
        return;
    queue_header(s, &(struct gn_bundle_record){.folder = true, .path = parent});
}

static enum gn_err begin_entry(struct sender *s)
{
    char path[FULL_PATH_MAX];
    const struct gn_walk_file *entry = &s->walk.files[s->next++];
    full_path(s, path, entry->path);
    if (entry->folder) {
        queue_header(s, &(struct gn_bundle_record){.folder = true, .path = entry->path});
        return GN_OK;
    }
    if (entry->target) {
        s->target = entry->target;
        queue_header(s, &(struct gn_bundle_record){.symlink = true, .size = strlen(s->target), .path = entry->path});
        s->left = 0;
        return GN_OK;
    }
    /* The file may have been replaced by a symbolic link or a FIFO since the walk. */
    s->fd =
        open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK | (s->walk.symlinks == GN_API_SYMLINKS_FOLLOW ? 0 : O_NOFOLLOW));
    if (s->fd < 0 && s->walk.folder && (errno == ENOENT || errno == EACCES)) {
        skip_entry(s, entry->path, errno);
        return GN_OK;
    }
    if (s->fd < 0 || fstat(s->fd, &s->before) != 0)
        return fail_entry(s, strerror(errno));
    if (!S_ISREG(s->before.st_mode))
        return fail_entry(s, "it is not a regular file");
    /* A bundle has no modes of directories, so a file's mode carries their protection. */
    uint32_t permissions = s->before.st_mode;
    if (entry->flags & GN_BLOB_PRIVATE)
        permissions &= 0700U;
    else if (entry->flags & GN_BLOB_PROTECTED)
        permissions &= 0770U;
    queue_header(s, &(struct gn_bundle_record){
                        .permissions = permissions, .size = (uint64_t)s->before.st_size, .path = entry->path});
    return GN_OK;
}

static const char changed[] = "the file changed while it was being read. Run the command again";

static enum gn_err read_entry(struct sender *s, uint8_t *out, size_t *len, size_t cap)
{
    const ssize_t n = read(s->fd, out, s->left < cap ? (size_t)s->left : cap);
    if (n < 0 && errno == EINTR)
        return GN_OK;
    if (n <= 0)
        return fail_entry(s, n < 0 ? strerror(errno) : changed);
    *len += (size_t)n;
    s->left -= (uint64_t)n;
    s->sent += (uint64_t)n;
    return GN_OK;
}

static enum gn_err end_entry(struct sender *s)
{
    struct stat after;
    const bool same = fstat(s->fd, &after) == 0 && after.st_size == s->before.st_size &&
                      after.st_mtim.tv_sec == s->before.st_mtim.tv_sec &&
                      after.st_mtim.tv_nsec == s->before.st_mtim.tv_nsec;
    (void)close(s->fd);
    s->fd = -1;
    return same ? GN_OK : fail_entry(s, changed);
}

static enum gn_err produce(void *data, uint8_t *out, size_t *len, size_t cap)
{
    struct sender *s = data;
    enum gn_err err = GN_OK;
    for (*len = 0; !err && *len < cap;) {
        if (s->header_at < s->header_len)
            out[(*len)++] = (uint8_t)s->header[s->header_at++];
        else if (s->patterns_at < s->patterns.len)
            out[(*len)++] = s->patterns.data[s->patterns_at++];
        else if (*s->target)
            out[(*len)++] = (uint8_t)*s->target++;
        else if (s->left > 0)
            err = read_entry(s, out + *len, len, cap - *len);
        else if (s->fd >= 0)
            err = end_entry(s);
        else if (s->next < s->walk.len)
            err = begin_entry(s);
        else
            break;
    }
    if (!err)
        gn_progress_update(&s->bar, s->name, s->sent, s->walk.total, 0);
    return err;
}

/* ---- the request ---- */

static void report_skipped(const struct sender *s)
{
    for (size_t i = 0; i < s->walk.skipped && i < GN_WALK_SKIPS_LISTED; i++)
        gn_cli_say(s->cli, "skipped: %s", s->walk.left_out[i]);
    if (s->walk.skipped > GN_WALK_SKIPS_LISTED)
        gn_cli_say(s->cli, "skipped: %zu more", s->walk.skipped - GN_WALK_SKIPS_LISTED);
}

static void make_target(const struct gn_cli *cli, struct gn_rpc_target *target, const char *route, const char *name)
{
    const char *separator = "&to=";
    gn_rpc_target_init(target, route);
    gn_rpc_target_query(target, "name", gn_slice_str(name));
    for (size_t i = 0; i < cli->given_len; i++) {
        if (strcmp(cli->given[i].option->name, "to") != 0)
            continue;
        gn_rpc_target_raw(target, separator);
        gn_rpc_target_segment(target, gn_slice_str(cli->given[i].value));
        separator = ",";
    }
    if (gn_cli_value(cli, "since") && *gn_cli_value(cli, "since"))
        gn_rpc_target_query(target, "since", gn_slice_str(gn_cli_value(cli, "since")));
}

static int upload(struct sender *s, json_t **file)
{
    struct gn_cli *cli = s->cli;
    struct gn_rpc_target target;
    struct gn_rpc_response response = {0};
    const char *base = strrchr(s->walk.root, '/') + 1;
    gn_name_sanitize(s->name, gn_slice_str(*base ? base : "root"));
    make_target(cli, &target, "/v1/bundles", s->name);
    gn_cli_share_query(&target, s->exclude);
    if (s->patterns.len > 0)
        gn_rpc_target_query(&target, "exclude_base", gn_slice_str(s->exclude->argument));
    struct gn_rpc_request request = {.method = "POST", .target = target.text, .source = produce, .data = s};
    gn_progress_init(&s->bar, cli);
    cli->bar = &s->bar;
    const int code = gn_cli_request(cli, &request, 0, &response, NULL);
    cli->bar = NULL;
    cli->stream_complete = false;
    gn_progress_end(&s->bar);
    if (s->fd >= 0)
        (void)close(s->fd);
    if (code || s->failed)
        return code ? code : GN_EXIT_FAILED;
    report_skipped(s);
    *file = json_loadb((const char *)response.body.data, response.body.len, 0, NULL);
    gn_cli_share_walk_describe(*file, &s->walk);
    return *file ? GN_EXIT_DONE : gn_cli_fail(GN_EXIT_FAILED, "share: the node's response is not valid JSON");
}

static int walk_and_upload(struct sender *s, json_t **file, const char *path, bool required)
{
    bool readable = false;
    const int walked = gn_cli_share_walk(s->cli, &s->walk, path);
    if (walked)
        return walked;
    /* This request also reports a missing node before the first byte is read. */
    const int code = required ? gn_cli_expect_stdin(s->cli, NULL) : ask_node(s, &readable, path);
    return code || readable ? code : upload(s, file);
}

int gn_cli_share_copy(struct gn_cli *cli, json_t **file, const char *path, enum gn_api_symlinks symlinks,
                      const struct gn_cli_exclude *exclude)
{
    const bool required = gn_cli_value(cli, "copy") != NULL;
    *file = NULL;
    /* If the user cannot read the path, the user must mean a file of the node. */
    if (!required && (!gn_cli_service_is_other_user(cli) || access(path, R_OK) != 0))
        return GN_EXIT_DONE;
    struct sender *s = calloc(1, sizeof *s);
    if (!s)
        return gn_cli_fail(GN_EXIT_FAILED, "share: out of memory");
    s->cli = cli;
    s->walk.symlinks = symlinks;
    s->last = s->target = "";
    s->fd = -1;
    s->walk.exclude = exclude->set;
    s->exclude = exclude;
    if (exclude->set && gn_cli_value(cli, "since") && *gn_cli_value(cli, "since")) {
        /* Only the node knows the old version's files. A node that cannot apply the patterns rejects this record. */
        s->patterns = gn_slice_of(exclude->text.data, exclude->text.len);
        s->header_len = gn_bundle_header(
            s->header, &(struct gn_bundle_record){.patterns = true, .size = s->patterns.len, .path = ""});
    }
    const int code = walk_and_upload(s, file, path, required);
    gn_os_walk_free(&s->walk);
    free(s);
    return code;
}

static enum gn_err produce_stdin(void *data, uint8_t *out, size_t *len, size_t cap)
{
    (void)data;
    *len = fread(out, 1, cap, stdin);
    return ferror(stdin) ? GN_E_IO : GN_OK;
}

int gn_cli_share_stdin(struct gn_cli *cli, json_t **file)
{
    struct gn_rpc_target target;
    make_target(cli, &target, "/v1/files", "stdin");
    struct gn_rpc_request request = {.method = "POST", .target = target.text, .source = produce_stdin};
    const int code = gn_cli_expect_stdin(cli, "the content");
    return code ? code : gn_cli_request(cli, &request, 0, NULL, file);
}
