/* cli/commands/folder/folder_names.c - shows folders, devices and offers by their names. */
#include "cli/commands/folder/folder_names.h"

#include <string.h>

#include "cli/commands/folder/folder_id.h"
#include "rpc/json/json.h"

#define SHORT_ID_LEN 8U

/* Returns NULL if the request fails, as it does if the token lacks the permission. */
static json_t *get_optional_list(struct gn_cli *cli, const char *route, const char *field)
{
    json_auto_t *response = NULL;
    cli->is_optional = true;
    const int code = gn_cli_requestf(cli, &response, GN_SECONDS(15), "GET", "/v1/%s", route);
    cli->is_optional = false;
    return code ? NULL : json_incref(json_object_get(response, field));
}

static const char *find_folder_path(const json_t *folders, const char *id)
{
    for (size_t i = 0; *id && i < json_array_size(folders); i++)
        if (strncmp(gn_cli_text(json_array_get(folders, i), "id"), id, strlen(id)) == 0)
            return gn_cli_text(json_array_get(folders, i), "path");
    return "";
}

/* Returns the position of the short id that follows `word` in `text`, or NULL. */
static const char *find_short_id(const char *text, const char *word)
{
    for (const char *at = strstr(text, word); at; at = strstr(at + 1, word))
        if (strspn(at + strlen(word), "abcdefghijklmnopqrstuvwxyz234567") == SHORT_ID_LEN)
            return at + strlen(word);
    return NULL;
}

void gn_cli_folder_insert_names(struct gn_cli *cli, json_t *items, const char *field)
{
    json_auto_t *folders = NULL, *names = NULL;
    for (size_t i = 0; i < json_array_size(items); i++) {
        char id[SHORT_ID_LEN + 1U] = "", name[160], named[1024];
        const char *text = gn_cli_text(json_array_get(items, i), field);
        const char *folder = find_short_id(text, "folder "), *at = folder ? folder : find_short_id(text, "member ");
        if (!at)
            continue;
        folders = folders ? folders : get_optional_list(cli, "folders", "folders");
        names = names ? names : get_optional_list(cli, "names", "names");
        memcpy(id, at, SHORT_ID_LEN);
        gn_cli_sanitize(name, sizeof name,
                        folder ? gn_cli_folder_name(find_folder_path(folders, id))
                               : gn_cli_folder_device_name(names, id, ""));
        (void)snprintf(named, sizeof named, folder ? "%.*s%s (%s)%s" : "%.*s%s%.0s%s", (int)(at - text), text, name, id,
                       at + SHORT_ID_LEN);
        if (*name)
            (void)json_object_set_new(json_array_get(items, i), field, gn_json_text(named));
    }
}

size_t gn_cli_folder_print_received(struct gn_cli *cli, FILE *out, const char *prefix, const char *id)
{
    json_auto_t *offers = get_optional_list(cli, "offers", "offers");
    json_auto_t *folders = json_array_size(offers) > 0 ? get_optional_list(cli, "folders", "folders") : NULL;
    size_t takeovers = 0;
    for (size_t i = 0; i < json_array_size(offers); i++) {
        const json_t *offer = json_array_get(offers, i);
        const bool replaces = *gn_cli_text(offer, "replaces") != '\0';
        const char *folder = gn_cli_text(offer, replaces ? "replaces" : "folder"),
                   *path = find_folder_path(folders, folder);
        char name[160];
        if (id && strcmp(folder, id) != 0)
            continue;
        takeovers += replaces;
        gn_cli_sanitize(name, sizeof name, *path ? gn_cli_folder_name(path) : gn_cli_text(offer, "name"));
        (void)fprintf(out, "%s%s %s the folder %s. To %s, run 'ghostnet folder accept %s %s%s'\n", prefix,
                      gn_cli_text(offer, "device_name"), replaces ? "has taken over" : "offers", name,
                      replaces ? "keep syncing" : "join", gn_cli_text(offer, "id"),
                      gn_cli_folder_is_plain(path) ? path : "DIR", replaces ? " --replace" : "");
    }
    return takeovers;
}

void gn_cli_folder_print_sent(struct gn_cli *cli, FILE *out, const char *prefix, const char *id)
{
    json_auto_t *tickets = get_optional_list(cli, "access", "tickets");
    for (size_t i = 0; i < json_array_size(tickets); i++) {
        const json_t *ticket = json_array_get(tickets, i), *folder = json_object_get(ticket, "for");
        char name[160];
        gn_cli_sanitize(name, sizeof name, gn_cli_folder_name(gn_cli_text(folder, "name")));
        if (*gn_cli_text(ticket, "offered_to") && (!id || strcmp(gn_cli_text(folder, "id"), id) == 0))
            (void)fprintf(out, "%s%s has not %s the offer of %s yet\n", prefix, gn_cli_text(ticket, "name"),
                          json_is_null(json_object_get(ticket, "expires")) ? "received" : "accepted", name);
    }
}
