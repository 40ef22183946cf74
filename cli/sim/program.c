/* cli/sim/program.c - lists and hashes the folder of a program. */
#include "cli/sim/program.h"

#include <dirent.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/name.h"
#include "base/os_file.h"
#include "base/utf8.h"

#define MIB_MAX 16U
#define FILES_MAX 1000U
#define HASHES_JSON_MAX 32768U /* A result must fit into GN_OS_CHILD_TEXT_MAX. */
#define ENTRIES_MAX 100000U    /* This limit ends the search in a large home folder, or in a cycle of links. */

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
    const char *study; /* This folder is skipped, even before it has a manifest. */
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

    return (stat(s->study, &study) == 0 && study.st_dev == st->st_dev && study.st_ino == st->st_ino) ||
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
            (void)json_array_append_new(s->folders, json_string_nocheck(relative));
        } else if (S_ISREG(st.st_mode) && (!s->only_python || gn_program_is_python(relative))) {
            (void)json_array_append_new(s->files, json_string_nocheck(relative));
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

/* Returns `out`, which is empty if the file cannot be read. */
static const char *hash_file(char out[GN_CLI_SIM_HASH_MAX], const char *folder, const char *name)
{
    char path[PATH_MAX];
    uint8_t *text = NULL;
    size_t len = 0;

    out[0] = '\0';
    if (gn_os_file_read(gn_alloc_default(), &text, &len, join_path(path, folder, name), GN_CLI_SIM_SOURCE_MAX) ==
        GN_OK) {
        gn_cli_sim_hash(out, gn_slice_of(text, len));
        gn_alloc_free(gn_alloc_default(), text);
    }
    return out;
}

void gn_program_add_hash(json_t *hashes, const char *program, const char *name)
{
    char folder[PATH_MAX], hash[GN_CLI_SIM_HASH_MAX];

    if (hashes && !json_object_get(hashes, name) && json_dumpb(hashes, NULL, 0, 0) < HASHES_JSON_MAX) {
        (void)split_path(folder, program);
        (void)json_object_set_new(hashes, name, json_string(hash_file(hash, folder, name)));
    }
}

/* ---- The study's copy ---- */

static void add_program_file(struct gn_cli_sim_input *in, const char *hash, const char *folder, const char *name)
{
    char to[PATH_MAX], from[PATH_MAX];

    (void)json_object_set_new_nocheck(in->program_files, join_path(to, hash, name),
                                      json_string_nocheck(join_path(from, folder, name)));
}

/* The simulator often writes such files beside the program. A CSV or JSON file may also be an input. */
static bool is_report_or_plan(const char *name)
{
    const char *dot = strrchr(name, '.');

    return dot && (strcmp(dot, ".html") == 0 || strcmp(dot, ".svg") == 0 || strcmp(dot, ".plan") == 0);
}

/* The study lists its files in JSON, which holds only UTF-8. Returns -1, or an exit code after an error. */
static int check_file_names(const json_t *files, const char *program)
{
    char shown[256];

    for (size_t i = 0; i < json_array_size(files); i++) {
        const char *name = json_string_value(json_array_get(files, i));
        if (!gn_utf8_is_valid((const uint8_t *)name, strlen(name))) {
            (void)snprintf(shown, sizeof shown, "%s", name);
            gn_name_mask(shown, false);
            return gn_cli_fail(GN_EXIT_FAILED,
                               "cannot copy '%s' from the folder of %s into the study: the name is not UTF-8. Rename "
                               "or move that file",
                               shown, program);
        }
    }
    return -1;
}

static int plan_copy(struct gn_cli_sim_input *in, const char *hash, struct file_search s)
{
    char inputs[PATH_MAX], copy[PATH_MAX], current[GN_CLI_SIM_HASH_MAX], copied[GN_CLI_SIM_HASH_MAX];
    const bool exists = has_entry(join_path(copy, join_path(inputs, s.study, "inputs"), hash), s.program);
    json_t *names = search_files((struct file_search){.root = copy, .program = s.program, .study = s.study});
    json_t *files = search_files(s);

    if (!files) {
        s.only_python = true;
        files = search_files(s);
        gn_cli_sim_add_warning(in, NULL, "the folder of %s exceeds %u MiB or %u files, so the study copies only %s",
                               s.program, MIB_MAX, FILES_MAX, files ? "its Python files" : "the program");
    }
    files = files ? files : json_array();
    const int code = check_file_names(files, s.program);
    if (code >= 0) {
        json_decref(names);
        json_decref(files);
        return code;
    }
    (void)json_array_extend(files, exists ? names : NULL); /* A copied file may have been deleted. */
    in->program_files = json_object();
    in->program_hashes = json_object();
    for (size_t i = 0; i < json_array_size(files); i++) {
        const char *name = json_string_value(json_array_get(files, i));
        (void)json_object_set_new(in->program_hashes, name, json_string(hash_file(current, s.root, name)));
        if (!exists) {
            add_program_file(in, hash, s.root, name);
        } else if (!is_report_or_plan(name) && strcmp(current, hash_file(copied, copy, name)) != 0) {
            gn_cli_sim_add_warning(in, NULL, "the study's copy of the program's folder lacks the current %s", name);
        }
    }
    add_program_file(in, hash, s.root, s.program); /* The program is copied last, and so marks a complete copy. */
    (void)snprintf(in->program_copy, sizeof in->program_copy, "%s/%.230s", hash, s.program);
    json_decref(names);
    json_decref(files);
    return -1;
}

int gn_program_identify(struct gn_cli_sim_input *in, const char *study)
{
    char folder[PATH_MAX], hash[GN_CLI_SIM_HASH_MAX];
    const char *path = in->scenario.workload.program, *name = split_path(folder, path);

    if (!hash_file(hash, folder, name)[0]) {
        return gn_cli_fail(GN_EXIT_FAILED, "cannot read %s: expected a readable file of at most %zu MiB", path,
                           GN_CLI_SIM_SOURCE_MAX >> 20U);
    }
    (void)snprintf(in->program_source.name, sizeof in->program_source.name, "%s.py", hash);
    return study ? plan_copy(in, hash, (struct file_search){.root = folder, .program = name, .study = study}) : -1;
}
