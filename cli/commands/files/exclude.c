/* cli/commands/files/exclude.c - reads the patterns to exclude, and reports those that have matched nothing. */
#include "cli/commands/files/exclude.h"

#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/os_file.h"
#include "base/path.h"
#include "base/plain.h"
#include "overlay/folder/scan/ignore.h"

#define SHOWN_MAX 256U

static bool append_line(struct gn_cli_exclude *x, struct gn_slice line)
{
    return gn_folder_ignore_append_line(&x->text, gn_alloc_default(), line);
}

/* Comments are omitted, because they need not be UTF-8, which the request to the node must be. */
static bool append_patterns(struct gn_cli_exclude *x, struct gn_slice text, const char *path)
{
    bool is_appended = true;
    unsigned number = x->files_count > 0 ? x->files[x->files_count - 1U].last_line : 0U;
    if (text.len == 0)
        return true;
    for (; is_appended && text.len > 0; number++) {
        const struct gn_slice line = gn_folder_ignore_next_line(&text);
        is_appended = append_line(x, gn_folder_ignore_is_comment(line) ? gn_slice_of(line.data, 0) : line);
    }
    x->files[x->files_count++] = (struct gn_cli_pattern_file){.path = path, .last_line = number};
    return is_appended;
}

/* Each file is checked alone, so that a fault's line number refers to that file. */
static int read_pattern_file(struct gn_cli_exclude *x, const char *path)
{
    char problem[GN_FILES_EXCLUDE_PROBLEM], shown[SHOWN_MAX];
    const struct gn_alloc *alloc = gn_alloc_default();
    struct gn_files_exclude *alone = NULL;
    uint8_t *text = NULL;
    size_t len = 0;
    int code = GN_EXIT_DONE;
    gn_cli_sanitize(shown, sizeof shown, path);
    struct gn_plain_error fault = {0};
    enum gn_err err = gn_os_file_read(alloc, &text, &len, path, GN_FILES_EXCLUDE_BYTES);
    if (!err)
        err = gn_plain_decode(alloc, &text, &len, &fault);
    if (fault.cause)
        code = gn_cli_fail(GN_EXIT_USAGE, "invalid --exclude-from %s: line %u: %s", shown, fault.line, fault.cause);
    else if (err)
        code = gn_cli_fail(GN_EXIT_USAGE, "cannot read --exclude-from %s: %s", shown,
                           err == GN_E_INVALID || err == GN_E_LIMIT ? "expected a regular text file of at most 32 KiB"
                                                                    : gn_err_text(err));
    else if (gn_files_exclude_new(&alone, problem, alloc, gn_slice_of(text, len), NULL, 0))
        code = gn_cli_fail(GN_EXIT_USAGE, "invalid --exclude-from %s: %s", shown, problem);
    else if (!append_patterns(x, gn_slice_of(text, len), path))
        code = gn_cli_fail(GN_EXIT_FAILED, "out of memory");
    gn_files_exclude_release(alone);
    gn_alloc_free(alloc, text);
    return code;
}

static int create_set(struct gn_cli_exclude *x, const struct gn_cli *cli)
{
    char problem[GN_FILES_EXCLUDE_PROBLEM], shown[SHOWN_MAX];
    struct gn_slice patterns[GN_CLI_GIVEN_MAX];
    size_t len = 0;
    x->files_len = x->text.len;
    x->patterns = json_array();
    x->matched = json_object();
    for (size_t i = 0; i < cli->given_len; i++) {
        if (strcmp(cli->given[i].option->name, "exclude") != 0)
            continue;
        patterns[len++] = gn_slice_str(cli->given[i].value);
        if (json_array_append_new(x->patterns, json_string(cli->given[i].value)) != 0)
            return gn_cli_fail(GN_EXIT_USAGE, "invalid --exclude: expected UTF-8 text. Write '?' for any other byte");
        if (!append_line(x, patterns[len - 1U]))
            return gn_cli_fail(GN_EXIT_FAILED, "out of memory");
    }
    if (!gn_files_exclude_new(&x->set, problem, gn_alloc_default(), gn_slice_of(x->text.data, x->files_len), patterns,
                              len))
        return GN_EXIT_DONE;
    gn_cli_sanitize(shown, sizeof shown, problem);
    return gn_cli_fail(GN_EXIT_USAGE, "invalid --exclude: %s", shown);
}

/* Returns the canonical path of the directory that contains `path`, which the caller frees, or NULL. A final symbolic
 * link is not followed, because the link itself is the entry that a pattern has matched. */
static char *find_parent(const char *path)
{
    char parent[PATH_MAX + sizeof "/.."];
    struct stat st;
    const char *slash = strrchr(path, '/');
    if (lstat(path, &st) != 0)
        return NULL;
    if (S_ISDIR(st.st_mode))
        (void)snprintf(parent, sizeof parent, "%s/..", path);
    else
        (void)snprintf(parent, sizeof parent, "%.*s.", slash ? (int)(slash + 1 - path) : 0, path);
    return realpath(parent, NULL);
}

/* Finds the files of patterns that are directly in the folder `argument`. Returns an exit code. */
static int find_own_files(struct gn_cli_exclude *x, const char *argument)
{
    char problem[GN_FILES_EXCLUDE_PROBLEM], root[PATH_MAX];
    size_t len = 0;
    const size_t count = realpath(argument, root) ? x->files_count : 0;
    x->own[0] = '\0';
    for (size_t i = 0; i < count && len < sizeof x->own; i++) {
        char *parent = find_parent(x->files[i].path);
        if (parent && strcmp(parent, root) == 0)
            len += (size_t)snprintf(x->own + len, sizeof x->own - len, "%s%u-%u", len > 0 ? "," : "",
                                    i > 0 ? x->files[i - 1U].last_line + 1U : 1U, x->files[i].last_line);
        free(parent);
    }
    if (len >= sizeof x->own)
        return gn_cli_fail(GN_EXIT_USAGE, "too many files of --exclude-from in one folder. Join them into one file");
    return gn_files_exclude_set_own(x->set, problem, gn_slice_str(x->own)) ? gn_cli_fail(GN_EXIT_FAILED, "%s", problem)
                                                                           : GN_EXIT_DONE;
}

static int drop_excluded_arguments(struct gn_cli_exclude *x, struct gn_cli *cli)
{
    char shown[SHOWN_MAX];
    const int given = cli->args_len;
    cli->args_len = 0;
    for (int i = 0; i < given; i++) {
        char *path = cli->args[i];
        const int code = find_own_files(x, path);
        if (code)
            return code;
        gn_cli_sanitize(shown, sizeof shown, path);
        if (strcmp(path, "-") == 0 || !gn_files_exclude_has_named(x->set, path))
            cli->args[cli->args_len++] = path;
        else
            gn_cli_say(cli, "excluded: %s", shown);
    }
    if (gn_files_exclude_doubt(x->set))
        return gn_cli_fail(GN_EXIT_USAGE, "%s", gn_files_exclude_doubt(x->set));
    if (given > 0 && cli->args_len == 0)
        return gn_cli_fail(
            GN_EXIT_REFUSED,
            "the patterns exclude every PATH. To match only the entries inside a folder, write 'PATH/.'");
    return GN_EXIT_DONE;
}

/* A shell expands an unquoted pattern. The option takes the first name, and the others become paths to share. */
static int refuse_nested_arguments(const struct gn_cli *cli)
{
    int code = GN_EXIT_DONE;
    char **roots = calloc((size_t)cli->args_len + 1U, sizeof *roots);
    if (!roots)
        return gn_cli_fail(GN_EXIT_FAILED, "out of memory");
    for (int i = 0; i < cli->args_len; i++)
        roots[i] = realpath(cli->args[i], NULL);
    for (int i = 0; !code && i < cli->args_len; i++) {
        char *parent = find_parent(cli->args[i]);
        for (int k = 0; parent && !code && k < cli->args_len; k++) {
            if (roots[k] && gn_path_below(roots[k], parent))
                code =
                    gn_cli_fail(GN_EXIT_USAGE,
                                "the PATH '%.200s' is inside the PATH '%.200s'. If the shell has expanded a pattern, "
                                "put the pattern in quotes",
                                cli->args[i], cli->args[k]);
        }
        free(parent);
    }
    for (int i = 0; i < cli->args_len; i++)
        free(roots[i]);
    free(roots);
    return code;
}

int gn_cli_exclude_load(struct gn_cli_exclude *x, struct gn_cli *cli)
{
    int code = GN_EXIT_DONE;
    if (!gn_cli_value(cli, "exclude") && !gn_cli_value(cli, "exclude-from"))
        return GN_EXIT_DONE;
    for (size_t i = 0; !code && i < cli->given_len; i++) {
        if (strcmp(cli->given[i].option->name, "exclude-from") == 0)
            code = read_pattern_file(x, cli->given[i].value);
    }
    if (!code)
        code = create_set(x, cli);
    if (!code)
        code = drop_excluded_arguments(x, cli);
    return code ? code : refuse_nested_arguments(cli);
}

int gn_cli_exclude_enter(struct gn_cli_exclude *x, const char *argument)
{
    char absolute[PATH_MAX];
    x->argument = argument;
    if (x->set)
        gn_files_exclude_set_base(x->set, gn_slice_str(argument), gn_cli_absolute(absolute, argument) ? "" : absolute);
    return x->set ? find_own_files(x, argument) : GN_EXIT_DONE;
}

void gn_cli_exclude_fini(struct gn_cli_exclude *x)
{
    gn_files_exclude_release(x->set);
    gn_buffer_fini(&x->text, gn_alloc_default());
    json_decref(x->patterns);
    json_decref(x->matched);
}

json_t *gn_cli_exclude_request(const struct gn_cli_exclude *x, json_t *body)
{
    char base[PATH_MAX];
    gn_cli_sanitize(base, sizeof base, x->argument); /* A pattern can match an invalid byte only with a wildcard. */
    if ((x->set && json_object_set_new(body, "exclude_base", json_string(base)) != 0) ||
        (json_array_size(x->patterns) > 0 && json_object_set(body, "exclude", x->patterns) != 0) ||
        (x->files_len > 0 &&
         json_object_set_new(body, "exclude_text", json_stringn((const char *)x->text.data, x->files_len)) != 0)) {
        json_decref(body);
        return NULL;
    }
    return body;
}

void gn_cli_exclude_response(struct gn_cli_exclude *x, const json_t *file)
{
    const json_t *unmatched = json_object_get(file, "unmatched");
    for (size_t i = 0, next = 0; file && i < json_array_size(x->patterns); i++) {
        const json_t *pattern = json_array_get(x->patterns, i);
        if (json_equal(pattern, json_array_get(unmatched, next)))
            next++;
        else
            (void)json_object_set_new(x->matched, json_string_value(pattern), json_true());
    }
}

void gn_cli_exclude_warn(const struct gn_cli_exclude *x)
{
    char shown[SHOWN_MAX];
    struct gn_slice unmatched[GN_FILES_EXCLUDE_PATTERNS];
    for (size_t i = 0, len = gn_files_exclude_unmatched(x->set, unmatched); i < len; i++) {
        const char *pattern = (const char *)unmatched[i].data;
        gn_cli_sanitize(shown, sizeof shown, pattern);
        if (!json_object_get(x->matched, pattern))
            gn_cli_warn("--exclude '%s' matched nothing%s", shown,
                        strchr(pattern, '/') ? ". Paths in a pattern are relative to the shared folder" : "");
    }
}

int gn_cli_fail_if_unreadable(uint64_t count)
{
    if (count == 0)
        return GN_EXIT_DONE;
    return gn_cli_fail(
        GN_EXIT_FAILED,
        "the content is incomplete, because %llu path%s could not be read or shared. To omit a path on purpose, "
        "pass --exclude",
        (unsigned long long)count, gn_cli_plural((double)count));
}
