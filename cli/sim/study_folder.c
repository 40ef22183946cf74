/* cli/sim/study_folder.c - reads and writes the files in the folder of a sweep. */
#include "cli/sim/study_folder.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/os_file.h"
#include "rpc/json/json.h"

#define MANIFEST "manifest.json"
#define JSON_FILE_MAX ((size_t)16 << 20U)
#define RUNS_MAX 1000000U
#define FOLDER_MAX (PATH_MAX - 128) /* The rest of a path is reserved for the names in the folder. */

/* ---- Files ---- */

static int check_written(const char *path, enum gn_err err)
{
    return err == GN_OK ? -1 : gn_cli_fail(GN_EXIT_FAILED, "cannot write %s: %s", path, gn_err_text(err));
}

static int write_bytes(const char *path, struct gn_slice bytes, mode_t mode)
{
    mode_t mask = umask(0);

    (void)umask(mask);
    return check_written(path, gn_os_file_write(path, bytes.data, bytes.len, mode & ~mask));
}

static int write_json(const char *path, const json_t *doc, size_t flags)
{
    char *text = json_dumps(doc, flags);

    if (!text) {
        return gn_cli_fail(GN_EXIT_FAILED, "cannot write %s: out of memory, or an argument is not valid UTF-8", path);
    }
    size_t len = strlen(text);
    text[len] = '\n';
    int code = write_bytes(path, gn_slice_of(text, len + 1U), 0666);
    free(text);
    return code;
}

/* Sets *out to NULL if the file cannot be read or is not JSON. */
static enum gn_err read_json(json_t **out, const char *path)
{
    uint8_t *text = NULL;
    size_t len = 0;
    enum gn_err err = gn_os_file_read(gn_alloc_default(), &text, &len, path, JSON_FILE_MAX);

    *out = err == GN_OK ? json_loadb((const char *)text, len, 0, NULL) : NULL;
    gn_alloc_free(gn_alloc_default(), text);
    return err;
}

static int make_subfolder(const char *folder, const char *name)
{
    char path[PATH_MAX];

    (void)snprintf(path, sizeof path, "%s/%s", folder, name);
    enum gn_err err = gn_os_file_mkdirs(path, 0777);
    return check_written(path, err == GN_OK && access(path, W_OK) != 0 ? gn_err_from_errno(errno) : err);
}

static void result_path(const char *folder, char out[PATH_MAX], const struct gn_grid *g, uint64_t run)
{
    (void)snprintf(out, PATH_MAX, "%s/runs/%zu-%" PRIu64 ".json", folder, gn_grid_point(g, run) + 1U,
                   gn_grid_seed(g, run));
}

/* ---- The manifest and the inputs ---- */

bool gn_study_folder_exists(const char *folder)
{
    char path[PATH_MAX];

    (void)snprintf(path, sizeof path, "%s/" MANIFEST, folder);
    return access(path, F_OK) == 0;
}

static int check_limits(const char *folder, const struct gn_grid *g)
{
    if (folder[0] == '\0' || strlen(folder) > FOLDER_MAX) {
        return gn_cli_fail(GN_EXIT_USAGE, "invalid folder '%.40s': expected a path of 1 to %d bytes", folder,
                           FOLDER_MAX);
    }
    return g->runs <= RUNS_MAX
               ? -1
               : gn_cli_fail(GN_EXIT_USAGE, "expected at most %u runs in %s, got %" PRIu64, RUNS_MAX, folder, g->runs);
}

int gn_study_folder_open(const char *folder, struct gn_grid *g)
{
    char path[PATH_MAX];
    json_t *manifest;

    (void)snprintf(path, sizeof path, "%s/" MANIFEST, folder);
    enum gn_err err = read_json(&manifest, path);
    if (err != GN_OK) {
        return gn_cli_fail(err == GN_E_NOT_FOUND ? GN_EXIT_NOT_FOUND : GN_EXIT_FAILED,
                           "cannot read %s: %s. Expected a folder from `sim sweep SCENARIO --out DIR`", path,
                           gn_err_text(err));
    }
    if (!gn_grid_parse(g, manifest)) {
        return gn_cli_fail(GN_EXIT_FAILED,
                           "%s is damaged or from a later version: expected the manifest of a sweep in format %d", path,
                           GN_GRID_FORMAT);
    }
    return check_limits(folder, g);
}

/* Sets *is_new if `g` adds runs to the folder's sweep. */
static int extend_sweep(const char *folder, struct gn_grid *g, bool *is_new)
{
    struct gn_grid stored = {0};
    int code = gn_study_folder_open(folder, &stored);
    const char *difference = code < 0 ? gn_grid_extend(g, &stored) : NULL;

    if (difference) {
        code = gn_cli_fail(GN_EXIT_USAGE,
                           "%s holds a sweep that differs in its %s, and a sweep can only gain seeds and values. "
                           "Choose a new folder for --out",
                           folder, difference);
    }
    code = code < 0 ? check_limits(folder, g) : code;
    *is_new = g->runs > stored.runs;
    gn_grid_fini(&stored);
    return code;
}

/* A folder that has lost its manifest may still hold results, which a different sweep must not overwrite. */
static int check_same_results(const char *folder, const struct gn_grid *g)
{
    char path[PATH_MAX];
    int code = check_limits(folder, g);

    (void)snprintf(path, sizeof path, "%s/runs", folder);
    const bool has_runs = access(path, F_OK) == 0;
    for (uint64_t run = 0; has_runs && code < 0 && run < g->runs; run++) {
        json_t *doc;
        result_path(folder, path, g, run);
        if (read_json(&doc, path) == GN_OK && doc && !gn_grid_matches(g, run, doc)) {
            code = gn_cli_fail(GN_EXIT_USAGE, "%s is from a different sweep. Choose a new folder for --out", path);
        }
        json_decref(doc);
    }
    return code;
}

/* The copy of a private file stays private. */
static int copy_source(const char *to, const char *from)
{
    char parent[PATH_MAX];
    struct stat st;
    uint8_t *text = NULL;
    size_t len = 0;
    const mode_t mode = stat(from, &st) == 0 ? st.st_mode & 0666 : 0600;
    enum gn_err err = gn_os_file_read(gn_alloc_default(), &text, &len, from, GN_CLI_SIM_SOURCE_MAX);

    (void)snprintf(parent, sizeof parent, "%.*s", (int)(strrchr(to, '/') - to), to);
    int code = err == GN_OK ? check_written(parent, gn_os_file_mkdirs(parent, 0777))
                            : gn_cli_fail(GN_EXIT_FAILED, "cannot read %s: %s", from, gn_err_text(err));
    code = code < 0 ? write_bytes(to, gn_slice_of(text, len), mode) : code;
    gn_alloc_free(gn_alloc_default(), text);
    return code;
}

/* Writes the files that do not exist yet. The values of `files` are either their texts or the paths to copy. */
static int write_inputs(const char *folder, json_t *files, bool are_paths)
{
    char path[PATH_MAX];
    int code = -1;

    for (void *at = json_object_iter(files); code < 0 && at; at = json_object_iter_next(files, at)) {
        const char *name = json_object_iter_key(at), *value = gn_cli_sim_text_at(files, name);
        (void)snprintf(path, sizeof path, "%s/inputs/%s", folder, name);
        if (access(path, F_OK) != 0) {
            code = are_paths ? copy_source(path, value) : write_bytes(path, gn_slice_str(value), 0666);
        }
    }
    return code;
}

int gn_study_folder_create(const char *folder, struct gn_grid *g)
{
    char path[PATH_MAX];
    bool is_new = true;
    int code = gn_study_folder_exists(folder) ? extend_sweep(folder, g, &is_new) : check_same_results(folder, g);

    code = code < 0 ? make_subfolder(folder, "inputs") : code;
    code = code < 0 ? write_inputs(folder, g->sources, true) : code;
    code = code < 0 && g->has_file ? write_inputs(folder, g->texts, false) : code;
    (void)snprintf(path, sizeof path, "%s/" MANIFEST, folder);
    return code < 0 && is_new ? write_json(path, g->manifest, JSON_INDENT(2)) : code;
}

int gn_study_folder_check_writable(const char *folder, const struct gn_grid *g)
{
    if (strcmp(g->build, gn_cli_sim_build()) != 0) {
        return gn_cli_fail(GN_EXIT_USAGE, "cannot continue the sweep in %s: expected build %.40s, but this is build %s",
                           folder, g->build, gn_cli_sim_build());
    }
    for (uint64_t run = 0; g->has_file && run < g->runs; run += g->seeds) {
        char path[PATH_MAX];
        gn_study_folder_scenario(folder, path, g, run);
        if (access(path, F_OK) != 0) {
            return gn_cli_fail(GN_EXIT_NOT_FOUND,
                               "cannot find %s. To restore the file, repeat the command that created the sweep", path);
        }
    }
    return make_subfolder(folder, "runs");
}

int gn_study_folder_check_outputs(const char *folder, const struct gn_cli *cli)
{
    static const char *const subfolders[] = {"inputs", "runs"};
    char path[PATH_MAX];

    (void)snprintf(path, sizeof path, "%s/" MANIFEST, folder);
    int code = gn_cli_sim_check_outputs(cli, path);
    for (size_t i = 0; i < cli->given_len; i++) {
        const char *value = cli->given[i].value ? cli->given[i].value : "", *slash = strrchr(value, '/');
        for (size_t j = 0; code < 0 && j < GN_ARRAY_LEN(subfolders); j++) {
            (void)snprintf(path, sizeof path, "%s/%s/%s", folder, subfolders[j], slash ? slash + 1 : value);
            code = access(path, F_OK) == 0 ? gn_cli_sim_check_outputs(cli, path) : -1;
        }
    }
    return code;
}

void gn_study_folder_scenario(const char *folder, char out[PATH_MAX], const struct gn_grid *g, uint64_t run)
{
    (void)snprintf(out, PATH_MAX, "%s/inputs/%s.ini", folder, gn_grid_settings_hash(g, run));
}

/* ---- Results ---- */

json_t *gn_study_folder_read(const char *folder, const struct gn_grid *g, uint64_t run)
{
    char path[PATH_MAX];
    json_t *doc;

    result_path(folder, path, g, run);
    enum gn_err err = read_json(&doc, path);
    if (gn_grid_matches(g, run, doc) && json_is_string(json_object_get(doc, "outcome"))) {
        /* The file may be a copy from a sweep with other seeds or points. */
        (void)json_object_update_new(doc, gn_grid_identify(g, run));
        return doc;
    }
    if (err != GN_E_NOT_FOUND) {
        (void)gn_cli_fail(GN_EXIT_FAILED, "ignoring %s: %s", path,
                          err != GN_OK ? gn_err_text(err) : "the file is damaged, or belongs to a different run");
    }
    json_decref(doc);
    doc = gn_grid_identify(g, run);
    if (json_object_update_new(doc, json_pack("{s:s,s:s}", "outcome", "missing", "ended_early", "missing")) != 0) {
        json_decref(doc);
        return NULL;
    }
    return doc;
}

int gn_study_folder_write(const char *folder, const struct gn_grid *g, uint64_t run, const json_t *doc)
{
    char path[PATH_MAX];

    result_path(folder, path, g, run);
    return write_json(path, doc, GN_JSON_PRINTED);
}

int gn_study_folder_load(struct gn_study *study, const char *folder)
{
    struct gn_grid g = {0};
    int code = gn_study_folder_open(folder, &g);

    code = code < 0 ? gn_grid_add_points(&g, study) : code;
    for (uint64_t run = 0; code < 0 && run < g.runs; run++) {
        json_t *doc = gn_study_folder_read(folder, &g, run);
        code = gn_study_add(study, gn_grid_point(&g, run), doc);
        json_decref(doc);
    }
    gn_grid_fini(&g);
    return code;
}
