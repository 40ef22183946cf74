/* cli/commands/files/ls.c - the command `ls`, which lists the entries of a shared folder. */
#include <string.h>

#include "base/units.h"
#include "cli/commands/files/transfer.h"
#include "overlay/files/manifest_path.h"

#define PATH_SHOWN (3U * GN_NAME_PATH_MAX + 1U)

/* Writes a manifest's path for a terminal. Unsafe characters and bytes that are not UTF-8 appear like %E9. */
static void show_path(char out[PATH_SHOWN], const char *path)
{
    char raw[GN_NAME_PATH_MAX + 1U];
    gn_manifest_path_decode(raw, gn_slice_str(path));
    gn_cli_sanitize(out, PATH_SHOWN, raw);
    if (strcmp(out, path) != 0 && gn_name_escape(out, PATH_SHOWN, gn_slice_str(raw), true))
        gn_cli_sanitize(out, PATH_SHOWN, path);
}

static void print_entry(const json_t *entry)
{
    char size[GN_UNITS_TEXT_MAX], path[PATH_SHOWN];
    const char *kind = gn_cli_text(entry, "kind");
    const bool folder = strcmp(kind, "folder") == 0;
    gn_units_show_size(size, (uint64_t)gn_cli_number(entry, "size"));
    show_path(path, gn_cli_text(entry, "path"));
    (void)printf("%-10s %10s  %s%s\n", kind, folder || strcmp(kind, "symlink") == 0 ? "-" : size, path,
                 folder ? "/" : "");
}

static int print_entries(struct gn_cli *cli, const struct gn_id *root)
{
    char size[GN_UNITS_TEXT_MAX];
    uint64_t offset = 0;
    do {
        json_t *page = NULL, *entry = NULL;
        size_t i = 0;
        const int code = gn_cli_transfer_entries(cli, &page, root, offset);
        if (code)
            return code;
        json_array_foreach(json_object_get(page, "entries"), i, entry)
        {
            if (cli->json)
                gn_cli_print_json(entry);
            else
                print_entry(entry);
        }
        offset = (uint64_t)gn_cli_number(page, "next");
        const double count = gn_cli_number(page, "count");
        gn_units_show_size(size, (uint64_t)gn_cli_number(page, "size"));
        json_decref(page);
        if (gn_cli_end_line(cli))
            return gn_cli_report_write_error(cli);
        if (offset == 0 && !cli->json)
            gn_cli_say(cli, "%.0f %s, %s", count, count == 1 ? "entry" : "entries", size);
    } while (offset > 0);
    return GN_EXIT_DONE;
}

static int cmd_ls(struct gn_cli *cli)
{
    char text[GN_FILE_LINK_MAX + 1U];
    struct gn_file_link link;
    if (cli->args_len == 0 && gn_cli_value(cli, "only"))
        return gn_cli_fail(GN_EXIT_USAGE, "--only needs the link of a folder: ghostnet ls LINK --only PATTERN");
    if (cli->args_len == 0)
        return gn_cli_cmd_files.run(cli);
    int code = gn_cli_transfer_link(cli, &link, text);
    if (!code)
        code = gn_cli_transfer_list(cli, text);
    return code ? code : print_entries(cli, &link.root);
}

static const struct gn_cli_option ls_options[] = {
    {"only", 0, "PATTERN", "list only the entries that 'fetch --only PATTERN' would fetch (repeatable)"},
    {0},
};

const struct gn_cli_command gn_cli_cmd_ls = {
    .name = "ls",
    .args = "[LINK]",
    .summary = "list the entries of a shared folder without downloading them",
    .help = "Fetches only the folder's list of entries, and prints the kind, size and path of each. A folder is\n"
            "listed only if it is empty. With --json, prints one object per entry.\n"
            "Without LINK, this command is the same as 'ghostnet files'.",
    .options = ls_options,
    .args_max = 1,
    .run = cmd_ls,
};
