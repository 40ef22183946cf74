/* cli/sim/program.c - lists the folder of a program, and compares it with a study's copy. */
#include "cli/sim/program.h"

#include <dirent.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/os_file.h"

#define MIB_MAX 16U
#define FILES_MAX 1000U
#define ENTRIES_MAX 100000U /* This limit ends the search in a large home folder, or in a cycle of links. */

/* ---- Paths ---- */

/* Returns `out`, which is empty if the path is too long. */
static const char *join_path(char out[PATH_MAX], const char *folder, const char *name)
{
    if (snprintf(out, PATH_MAX, "%s%s%s", folder, folder[0] ? "/" : "", name) >= PATH_MAX) {
        out[0] = '\0';
    }
    return out;
}

static bool has_entry(const char *folder, const char *name)
{
    char path[PATH_MAX];

    return access(join_path(path, folder, name), F_OK) == 0;
}

/* Writes the folder of a path, and returns the file's name. */
static const char *split_path(char folder[PATH_MAX], const char *path)
{
    const char *slash = strrchr(path, '/'), *name = slash ? slash + 1 : path;

    (void)snprintf(folder, PATH_MAX, "%.*s.", (int)(name - path), path);
    return name;
}

bool gn_program_is_python(const char *path)
{
    const char *type = strrchr(path, '.');

    return type && strcmp(type, ".py") == 0;
}

bool gn_program_is_copy(const char *program)
{
    char folder[PATH_MAX];

    (void)split_path(folder, program);
    return strstr(folder, "/inputs/") && has_entry(folder, "../../manifest.json");
}

int gn_program_resolve(const struct gn_cli *cli, char out[GN_PLAN_PATH_MAX], const char *path)
{
    char absolute[PATH_MAX];

    if (!gn_program_is_python(path)) {
        return gn_cli_fail(GN_EXIT_USAGE, "invalid program '%s': expected FILE.py", path);
    }
    if (!realpath(path, absolute)) {
        return gn_cli_fail(errno == ENOENT ? GN_EXIT_NOT_FOUND : GN_EXIT_FAILED,
                           "cannot read %s: %s. Expected a Python file that defines main(node, machine)", path,
                           gn_err_text(gn_err_from_errno(errno)));
    }
    if (strlen(absolute) >= GN_PLAN_PATH_MAX) {
        return gn_cli_fail(GN_EXIT_FAILED, "cannot run %s: expected an absolute path of at most %u bytes", absolute,
                           GN_PLAN_PATH_MAX - 1U);
    }
    memcpy(out, absolute, strlen(absolute) + 1U);
    return gn_cli_sim_check_outputs(cli, path);
}

/* ---- Listing a folder ---- */

struct file_search {
    const char *root, *program;
    const char *study; /* This folder is skipped, even before it has a manifest. May be NULL. */
    bool only_python;
    json_t *folders, *files; /* Both are arrays of paths relative to `root`. */
    uint64_t entries, bytes;
};

static int is_listed(const struct dirent *e)
{
    return e->d_name[0] != '.' && strcmp(e->d_name, "__pycache__") != 0;
}

static bool is_study_or_venv(const struct file_search *s, const char *path, const struct stat *st)
{
    struct stat study;

    return (s->study && stat(s->study, &study) == 0 && study.st_dev == st->st_dev && study.st_ino == st->st_ino) ||
           (has_entry(path, "manifest.json") && has_entry(path, "inputs")) || has_entry(path, "pyvenv.cfg");
}

static void search_folder(struct file_search *s, const char *folder)
{
    char path[PATH_MAX], relative[PATH_MAX];
    struct dirent **entries = NULL;
    struct stat st;
    const int len = scandir(join_path(path, s->root, folder), &entries, is_listed, alphasort);

    for (int i = 0; i < len; i++) {
        (void)join_path(path, s->root, join_path(relative, folder, entries[i]->d_name));
        free(entries[i]);
        s->entries++;
        if (strcmp(relative, s->program) == 0 || stat(path, &st) != 0 || access(path, R_OK) != 0) {
            continue;
        }
        if (S_ISDIR(st.st_mode) && !is_study_or_venv(s, path, &st)) {
            (void)json_array_append_new(s->folders, json_string(relative));
        } else if (S_ISREG(st.st_mode) && (!s->only_python || gn_program_is_python(relative))) {
            (void)json_array_append_new(s->files, json_string(relative));
            s->bytes += (uint64_t)st.st_size;
        }
    }
    free(entries);
}

/* Returns a new array of the files other than the program, in a fixed order, or NULL if they exceed a limit. */
static json_t *search_files(struct file_search s)
{
    s.folders = json_pack("[s]", "");
    s.files = json_array();
    for (size_t i = 0; s.files && i < json_array_size(s.folders); i++) {
        search_folder(&s, json_string_value(json_array_get(s.folders, i)));
        if (s.entries > ENTRIES_MAX || s.bytes > MIB_MAX << 20U || json_array_size(s.files) >= FILES_MAX) {
            json_decref(s.files);
            s.files = NULL;
        }
    }
    json_decref(s.folders);
    return s.files;
}

/* ---- Hashing ---- */

static int hash_source(char out[GN_CLI_SIM_HASH_MAX], const char *folder, const char *name)
{
    char path[PATH_MAX];
    uint8_t *text = NULL;
    size_t len = 0;
    enum gn_err err =
        gn_os_file_read(gn_alloc_default(), &text, &len, join_path(path, folder, name), GN_CLI_SIM_SOURCE_MAX);

    if (err != GN_OK) {
        return gn_cli_fail(GN_EXIT_FAILED, "cannot read %s: %s", path, gn_err_text(err));
    }
    gn_cli_sim_hash(out, gn_slice_of(text, len));
    gn_alloc_free(gn_alloc_default(), text);
    return -1;
}

/* Hashes the program, and the paths and contents of `modules`, which may be NULL. */
static int hash_code(char out[GN_CLI_SIM_HASH_MAX], const struct file_search *s, const json_t *modules)
{
    char one[GN_CLI_SIM_HASH_MAX] = "", chain[2U * GN_CLI_SIM_HASH_MAX + PATH_MAX];
    int code = hash_source(out, s->root, s->program);

    for (size_t i = 0; code < 0 && i < json_array_size(modules); i++) {
        const char *name = json_string_value(json_array_get(modules, i));
        code = hash_source(one, s->root, name);
        (void)snprintf(chain, sizeof chain, "%s%s%s", out, one, name);
        gn_cli_sim_hash(out, gn_slice_str(chain));
    }
    return code;
}

/* ---- The study's copy ---- */

static bool equals_copy(const struct file_search *s, const char *copy, const char *name)
{
    char a[PATH_MAX], b[PATH_MAX];

    return gn_cli_sim_have_same_bytes(join_path(a, s->root, name), join_path(b, copy, name));
}

/* Returns true if `copy` is complete, and the program's folder still has the code that gave the copy its `hash`. */
static bool is_current_copy(const struct file_search *s, const char *copy, const char *hash)
{
    char actual[GN_CLI_SIM_HASH_MAX] = "";
    json_t *modules = search_files((struct file_search){.root = copy, .program = s->program, .only_python = true});
    bool is_current = has_entry(copy, s->program);

    for (size_t i = 0; is_current && i < json_array_size(modules); i++) {
        is_current = equals_copy(s, copy, json_string_value(json_array_get(modules, i)));
    }
    is_current = is_current && hash_code(actual, s, modules) < 0 && strcmp(actual, hash) == 0;
    json_decref(modules);
    return is_current;
}

/* Looks for the copy with `hash`, or else for a current copy, so that a new script beside the program does not end a
 * study. Writes the path and the hash of that copy. */
static bool find_copy(const struct file_search *s, char copy[PATH_MAX], char hash[GN_CLI_SIM_HASH_MAX])
{
    char inputs[PATH_MAX];
    struct dirent **entries = NULL;
    const int len = scandir(join_path(inputs, s->study, "inputs"), &entries, is_listed, alphasort);
    bool is_found = has_entry(join_path(copy, inputs, hash), s->program);

    for (int i = 0; i < len; i++) {
        if (!is_found && is_current_copy(s, join_path(copy, inputs, entries[i]->d_name), entries[i]->d_name)) {
            memcpy(hash, entries[i]->d_name, GN_CLI_SIM_HASH_MAX);
            is_found = true;
        }
        free(entries[i]);
    }
    free(entries);
    return is_found;
}

static void add_program_file(struct gn_cli_sim_input *in, const char *hash, const char *folder, const char *name)
{
    char to[PATH_MAX], from[PATH_MAX];

    (void)json_object_set_new_nocheck(in->program_files, join_path(to, hash, name),
                                      json_string_nocheck(join_path(from, folder, name)));
}

static void plan_copy(struct gn_cli_sim_input *in, char hash[GN_CLI_SIM_HASH_MAX], struct file_search s,
                      const json_t *modules)
{
    char copy[PATH_MAX];
    const bool exists = find_copy(&s, copy, hash);

    s.only_python = false;
    json_t *all = search_files(s);
    const json_t *files = all ? all : modules;
    if (!all) {
        gn_cli_sim_add_warning(in, "the folder of %s exceeds %u MiB or %u files, so the study copies only %s",
                               s.program, MIB_MAX, FILES_MAX, modules ? "its Python files" : "the program");
    }
    in->program_files = json_object();
    for (size_t i = 0; i < json_array_size(files); i++) {
        const char *name = json_string_value(json_array_get(files, i));
        if (!exists) {
            add_program_file(in, hash, s.root, name);
        } else if ((gn_program_is_python(name) || has_entry(copy, name)) && !equals_copy(&s, copy, name)) {
            gn_cli_sim_add_warning(in,
                                   "the study ignores the new version of %s. If the program reads that file, choose a "
                                   "new folder for --out",
                                   name);
        }
    }
    add_program_file(in, hash, s.root, s.program); /* The program is copied last, and so marks a complete copy. */
    (void)snprintf(in->program_copy, sizeof in->program_copy, "%s/%.230s", hash, s.program);
    json_decref(all);
}

int gn_program_identify(struct gn_cli_sim_input *in, const char *study)
{
    char folder[PATH_MAX], hash[GN_CLI_SIM_HASH_MAX] = "";
    const char *path = in->scenario.workload.program;
    const struct file_search s = {
        .root = folder, .program = split_path(folder, path), .study = study, .only_python = true};
    json_t *modules = study || gn_program_is_copy(path) ? search_files(s) : NULL;
    int code = hash_code(hash, &s, modules);

    if (code < 0 && study) {
        plan_copy(in, hash, s, modules);
    }
    (void)snprintf(in->program_source.name, sizeof in->program_source.name, "%s.py", hash);
    json_decref(modules);
    return code;
}
