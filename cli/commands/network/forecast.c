/* cli/commands/network/forecast.c - the command `network export`, which saves the observed network as a simulator
 * scenario. */
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/os_file.h"
#include "cli/commands/common/cmd.h"
#include "rpc/json/json.h"

/* Builds the path of an exported file. Returns false unless the name is a plain file name and the path fits. */
static bool join_export_path(char out[PATH_MAX], const char *folder, const json_t *file)
{
    const char *name = gn_cli_text(file, "name");
    const int len = snprintf(out, PATH_MAX, "%s/%s", folder, name);

    return name[0] != '\0' && name[0] != '.' && !strchr(name, '/') && len > 0 && len < PATH_MAX;
}

/* Writes the exported files to `folder`. Writes nothing if any of the files already exists, because the user may
 * have edited an earlier export. */
static int write_export(const char *folder, const json_t *files)
{
    char path[PATH_MAX];

    for (size_t i = 0; i < json_array_size(files); i++) {
        if (!join_export_path(path, folder, json_array_get(files, i)))
            return gn_cli_fail(GN_EXIT_FAILED, "cannot write to %.200s: a file name is invalid or too long", folder);
        if (access(path, F_OK) == 0)
            return gn_cli_fail(GN_EXIT_FAILED, "refusing to overwrite the existing file %s. Choose another folder",
                               path);
    }
    enum gn_err err = gn_os_file_mkdirs(folder, 0777);
    for (size_t i = 0; !err && i < json_array_size(files); i++) {
        const char *text = gn_cli_text(json_array_get(files, i), "text");
        (void)join_export_path(path, folder, json_array_get(files, i));
        err = gn_os_file_write(path, text, strlen(text), 0644);
    }
    /* After an error, delete the files that were written, because the next export would refuse to overwrite them. */
    for (size_t i = 0; err && i < json_array_size(files); i++)
        if (join_export_path(path, folder, json_array_get(files, i)))
            (void)unlink(path);
    return err ? gn_cli_fail(GN_EXIT_FAILED, "cannot write to %s: %s", folder, gn_err_text(err)) : GN_EXIT_DONE;
}

static void print_export(const struct gn_cli *cli, const char *folder, json_t *answer)
{
    const json_t *biases = json_object_get(answer, "biases");
    const double peers = gn_cli_number(answer, "peers"), departures = gn_cli_number(answer, "departures");
    char path[PATH_MAX];

    (void)join_export_path(path, folder, json_array_get(json_object_get(answer, "files"), 0));
    if (cli->json) {
        (void)json_object_del(answer, "files");
        (void)json_object_set_new(answer, "scenario", gn_json_text(path));
        gn_cli_print_json(answer);
        return;
    }
    (void)printf("%s\n", path);
    gn_cli_say(cli, "The node observed %.0f peer%s and %.0f departure%s in %.0f min. The sample is biased:", peers,
               gn_cli_plural(peers), departures, gn_cli_plural(departures), gn_cli_number(answer, "observed_s") / 60);
    for (size_t i = 0; i < json_array_size(biases); i++)
        if (json_is_string(json_array_get(biases, i)))
            gn_cli_say(cli, "  - %s", json_string_value(json_array_get(biases, i)));
    gn_cli_say(cli, "To simulate an outage of the largest site, run:");
    gn_cli_say(cli, "  ghostnet sim run %s --set regions.gone=site1 --set regions.gone_for=10m", path);
}

static int cmd_network_export(struct gn_cli *cli)
{
    json_t *answer = NULL;

    if (cli->args[0][0] == '\0')
        return gn_cli_fail(GN_EXIT_USAGE, "invalid folder '': expected a path");
    int code = gn_cli_request(cli, &(struct gn_rpc_request){.method = "GET", .target = "/v1/network/scenario"},
                              GN_SECONDS(10), NULL, &answer);
    if (!code)
        code = write_export(cli->args[0], json_object_get(answer, "files"));
    if (!code)
        print_export(cli, cli->args[0], answer);
    json_decref(answer);
    return code;
}

const struct gn_cli_command gn_cli_cmd_network_export = {
    .name = "network export",
    .args = "FOLDER",
    .summary = "save the observed network as a simulator scenario",
    .help = "Writes swarm.ini, latency.csv and sessions.csv to FOLDER. They describe the sessions, round-trip\n"
            "times and NATs of the peers that this node has seen since it started. Run the scenario with\n"
            "'ghostnet sim run FOLDER/swarm.ini', for example to forecast the outage of a site. One node sees\n"
            "only a biased sample of its network. The command prints the known biases.",
    .args_min = 1,
    .args_max = 1,
    .run = cmd_network_export,
};
