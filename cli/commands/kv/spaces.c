/* cli/commands/kv/spaces.c - the commands that create, join, share and leave replicated key-value spaces. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/id.h"
#include "base/os_clock.h"
#include "base/units.h"
#include "cli/args/actions.h"
#include "cli/commands/access/invite.h"
#include "cli/commands/access/members.h"
#include "cli/commands/access/rekey.h"
#include "cli/commands/common/names.h"
#include "cli/commands/common/secret_output.h"
#include "cli/commands/common/ticket.h"
#include "cli/commands/kv/replicas.h"
#include "cli/term/progress.h"
#include "cli/term/table.h"
#include "node/names/names.h"
#include "overlay/spaces/ticket.h"
#include "rpc/api/spaces.h"
#include "rpc/json/json.h"

#define REQUEST_TIMEOUT GN_SECONDS(15)
#define LEAVE_TIMEOUT GN_MINUTES(5)
#define REVOKE_TIMEOUT GN_MINUTES(5)
#define JOIN_IDLE_TIMEOUT GN_SECONDS(10) /* `join` stops waiting if no new key arrives for this long. */
#define JOIN_POLL_US 50000U              /* The interval at which `join` checks the progress of the first sync. */

/* ---- new, join, list ---- */

static bool is_storage_only(const json_t *space)
{
    return strcmp(gn_cli_text(space, "role"), "keeper") == 0;
}

/* Prints a space as JSON, or in the stable format that scripts read. */
static void print_space(const struct gn_cli *cli, const json_t *space)
{
    char ago[GN_UNITS_TEXT_MAX] = "never";
    const json_t *equal = json_object_get(space, "equal_ago_ms"), *error = json_object_get(space, "trouble");
    if (cli->json) {
        gn_cli_print_json(space);
        return;
    }
    if (json_is_number(equal))
        gn_units_show_duration(ago, (gn_time_us)(json_number_value(equal) * 1000.0));
    (void)printf("%s  %-6s %8.0f entries  %.0f of %.0f members reached, equal %s%s%s%s%s\n", gn_cli_text(space, "id"),
                 gn_cli_text(space, "role"), gn_cli_number(space, "entries"), gn_cli_number(space, "reached"),
                 gn_cli_number(space, "members"), ago, json_is_number(equal) ? " ago" : "",
                 json_is_true(json_object_get(space, "default")) ? "  default" : "",
                 *gn_cli_text(space, "name") ? "  name=" : "", gn_cli_text(space, "name"));
    if (is_storage_only(space) && fflush(stdout) == 0)
        gn_cli_say(cli, "this node is a storage-only member of %.8s", gn_cli_text(space, "id"));
    if (json_is_string(error))
        (void)printf("  ! %s\n", json_string_value(error));
}

static void list_space(struct gn_cli *cli, struct gn_listing *l, const json_t *space, bool named)
{
    char ago[GN_UNITS_TEXT_MAX], equal[GN_UNITS_TEXT_MAX + 8U] = "never", entries[32], members[64];
    const json_t *since = json_object_get(space, "equal_ago_ms");
    if (json_is_number(since)) {
        gn_units_show_duration(ago, (gn_time_us)(json_number_value(since) * 1000.0));
        (void)snprintf(equal, sizeof equal, "%s ago", ago);
    }
    (void)snprintf(entries, sizeof entries, "%.0f", gn_cli_number(space, "entries"));
    (void)snprintf(members, sizeof members, "%.0f of %.0f", gn_cli_number(space, "reached"),
                   gn_cli_number(space, "members"));
    if (gn_cli_number(space, "members") == 0)
        (void)snprintf(members, sizeof members, "no other members");
    const struct gn_cli_label label = gn_cli_label(cli, stdout, gn_cli_text(space, "id"), gn_cli_space_name(space));
    const char *const cells[] = {gn_cli_space_name(space),
                                 label.text,
                                 is_storage_only(space) ? "storage-only" : gn_cli_text(space, "role"),
                                 entries,
                                 members,
                                 equal};
    gn_listing_add(l, cells + !named);
}

/* Sets *found to the current state of the space `id`, or to NULL if the node is not a member. Returns an exit code. */
static int get_space(struct gn_cli *cli, const char *id, json_t **found)
{
    json_auto_t *answer = NULL;
    json_t *space = NULL;
    size_t i = 0;
    *found = NULL;
    int code = gn_cli_requestf(cli, &answer, REQUEST_TIMEOUT, "GET", "/v1/spaces");
    json_array_foreach(json_object_get(answer, "spaces"), i, space)
    {
        if (strcmp(gn_cli_text(space, "id"), id) == 0)
            *found = json_incref(space);
    }
    return code;
}

static bool is_incomplete(const json_t *space)
{
    return strncmp(gn_cli_text(space, "trouble"), GN_API_SPACE_INCOMPLETE, strlen(GN_API_SPACE_INCOMPLETE)) == 0;
}

/* Waits until the new replica has synced with another member, so that a script can read keys immediately after
 * `join`. Takes ownership of `space`, and returns its latest state. */
static json_t *wait_for_first_sync(struct gn_cli *cli, json_t *space)
{
    struct gn_progress bar;
    char id[GN_ID_TEXT_LEN + 1], text[96];
    double entries = 0;
    gn_time_us from = gn_os_clock_now();
    (void)snprintf(id, sizeof id, "%s", gn_cli_text(space, "id"));
    gn_progress_init(&bar, cli);
    while (space && !is_incomplete(space) && !json_is_number(json_object_get(space, "equal_ago_ms"))) {
        const double now = gn_cli_number(space, "entries");
        if (now > entries && !cli->timeout_us) /* Progress restarts the timeout, because a large space needs time. */
            from = gn_os_clock_now();
        entries = now;
        if (gn_os_clock_now() - from > (cli->timeout_us ? cli->timeout_us : JOIN_IDLE_TIMEOUT))
            break;
        (void)snprintf(text, sizeof text, "%s: %.0f key%s", entries > 0 ? "syncing" : "searching for a member", entries,
                       gn_cli_plural(entries));
        gn_progress_wait(&bar, text);
        (void)usleep(JOIN_POLL_US);
        json_decref(space);
        (void)get_space(cli, id, &space);
    }
    gn_progress_end(&bar);
    return space;
}

/* Explains why a joined space has not synced yet. Returns an exit code. */
static int explain_missing_sync(struct gn_cli *cli, const json_t *space)
{
    const char *why = gn_cli_text(space, "trouble");
    json_t *state = gn_cli_rekey_state(cli, "spaces", gn_cli_text(space, "id"));
    const bool is_removed = json_is_true(json_object_get(state, "removed"));
    json_decref(state);
    if (is_removed)
        return gn_cli_fail(GN_EXIT_REFUSED, "the members refuse this node, because %s", why);
    gn_cli_say(cli,
               "joined the space, but %s\n"
               "The node keeps trying. Check the progress with 'ghostnet kv space list'",
               *why                                  ? why
               : gn_cli_number(space, "entries") > 0 ? "not all keys have arrived yet"
                                                     : "no member has responded yet");
    return GN_EXIT_DONE;
}

static void print_local_name(const struct gn_cli *cli, const json_t *space, const char *suggested)
{
    const char *name = gn_cli_text(space, "name");
    if (*name)
        gn_cli_say(cli, "the space has the name '%s' on this node", name);
    else
        gn_cli_warn("the ticket calls this space '%s', but that name has another meaning on this node. Choose "
                    "a name with 'ghostnet kv space name NAME %s'",
                    suggested, gn_cli_text(space, "id"));
}

static void suggest_first_use(struct gn_cli *cli, const json_t *space)
{
    const char *name = gn_cli_text(space, "name");
    const bool reads = strcmp(gn_cli_text(space, "role"), "reader") == 0;
    const char *verb = reads ? "get" : "put", *value = reads ? "" : " VALUE";
    if (*name && gn_cli_is_brief(cli, stderr))
        gn_cli_say(cli, "To use the space, run 'ghostnet kv %s %s/KEY%s'", verb, name, value);
    else
        gn_cli_say(cli, "To use the space, run 'ghostnet kv %s KEY%s --space %s'", verb, value,
                   *name ? name : gn_cli_label(cli, stderr, gn_cli_text(space, "id"), "").text);
}

/* Joins the space of `ticket`, or creates a space if `ticket` is NULL. Prints only the id to stdout, for scripts.
 * `name` is the local name to assign or NULL, and `suggested` is the name in the ticket or an empty string. */
static int create_or_join_space(struct gn_cli *cli, const char *ticket, const char *name, const char *suggested)
{
    json_auto_t *answer = NULL;
    json_t *body = json_object();
    if (name)
        (void)json_object_set_new(body, "name", gn_json_text(name));
    if (ticket)
        (void)json_object_set_new(body, "ticket", gn_json_text(ticket));
    else
        (void)json_object_set_new(body, "public", json_boolean(gn_cli_value(cli, "public") != NULL));
    if (!ticket)
        (void)json_object_set_new(body, "sealed", json_boolean(gn_cli_value(cli, "sealed") != NULL));
    if (gn_cli_value(cli, "large-values"))
        (void)json_object_set_new(body, "large_values", json_true());
    int code = gn_cli_post(cli, &(struct gn_rpc_request){.target = "/v1/spaces"},
                           ticket ? GN_CLI_JOIN_TIMEOUT : REQUEST_TIMEOUT, body, &answer);
    if (code)
        return code;
    if (!cli->json)
        (void)printf("%s\n", gn_cli_text(answer, "id"));
    if (ticket && !*suggested) /* The name of an invitation's space arrives only with the ticket. */
        suggested = gn_cli_text(answer, "name");
    if (*suggested && !name && !(cli->json && *gn_cli_text(answer, "name")))
        print_local_name(cli, answer, suggested);
    if (!ticket && !cli->json && fflush(stdout) == 0 && !gn_cli_is_brief(cli, stderr))
        gn_cli_say(cli, "created the space. To add another node, run 'ghostnet kv space invite %s --write'",
                   gn_cli_text(answer, *gn_cli_text(answer, "name") ? "name" : "id"));
    if (ticket && fflush(stdout) == 0)
        answer = wait_for_first_sync(cli, answer);
    if (!answer)
        return GN_EXIT_FAILED;
    if (cli->json)
        gn_cli_print_json(answer);
    if (is_incomplete(answer))
        code = gn_cli_fail(GN_EXIT_FAILED,
                           "joined the space, but %s. Free disk space, or raise the limit and restart the node",
                           gn_cli_text(answer, "trouble"));
    else if (ticket && !json_is_number(json_object_get(answer, "equal_ago_ms")))
        code = explain_missing_sync(cli, answer);
    if (!code && !cli->json && is_storage_only(answer))
        gn_cli_say(cli, "this node is a storage-only member, which stores the space but cannot read it");
    else if (!code && !cli->json)
        suggest_first_use(cli, answer);
    return code;
}

static int space_new(struct gn_cli *cli)
{
    char holder[GN_ID_TEXT_LEN + 1];
    const char *name = gn_cli_value(cli, "name");
    int code = GN_EXIT_DONE;
    if (gn_cli_skips_existing(cli, &code, "/v1/spaces", "spaces", name))
        return code;
    const int lookup = name ? gn_cli_find_name(cli, holder, gn_slice_str(name), NULL) : GN_EXIT_NOT_FOUND;
    code = lookup && lookup != GN_EXIT_NOT_FOUND ? lookup : create_or_join_space(cli, NULL, name, "");
    if (!code && !lookup)
        gn_cli_warn("the name '%s' now means the new space, and no longer the joined space %s", name, holder);
    return code;
}

static const struct gn_cli_option new_options[] = {
    {"public", 0, NULL, "let any node read the space with 'kv get KEY --space ID'"},
    {"sealed", 0, NULL, "encrypt keys and values. A space that is also --public can then be read only with a ticket"},
    {"large-values", 0, NULL, "allow values of 1 MiB instead of 64 KiB"},
    {"name", 0, "NAME", "a local name for the space"},
    {"if-missing", 0, NULL, "create nothing if a space already has this --name"},
    {0},
};

const struct gn_cli_command gn_cli_cmd_kv_space_new = {
    .name = "kv space new",
    .args = "",
    .summary = "create a space and print its id",
    .help = "Creates a space that this node owns. Only members can read the space, unless you pass --public. To\n"
            "add members, use 'ghostnet kv space invite'.",
    .options = new_options,
    .run = space_new,
};

/* Sets *name to NULL and prints a warning if `space` cannot have that name. --name once had no effect on `join`, so
 * scripts pass texts that are not valid or not unique. */
static int drop_unusable_name(struct gn_cli *cli, const char **name, const struct gn_id *space)
{
    char id[GN_ID_TEXT_LEN + 1], holder[GN_ID_TEXT_LEN + 1];
    const int code = gn_cli_find_name(cli, holder, gn_slice_str(*name), NULL);
    if (code && code != GN_EXIT_NOT_FOUND)
        return code;
    gn_id_print(id, space);
    if (!gn_names_is_valid(gn_slice_str(*name)))
        gn_cli_warn("--name '%.60s' is ignored: a local name has " GN_NAMES_SYNTAX ", and is not 'own'", *name);
    else if (!code && strcmp(holder, id) != 0)
        gn_cli_warn("--name '%s' is ignored: the name belongs to another peer or space", *name);
    else
        return GN_EXIT_DONE;
    *name = NULL;
    return GN_EXIT_DONE;
}

static int space_join(struct gn_cli *cli)
{
    char *ticket = NULL;
    struct gn_kv_ticket parsed = {.name = ""};
    const char *name = gn_cli_value(cli, "name");
    int code = gn_cli_read_ticket(&ticket, cli->args[0]);
    /* The node explains why a ticket is invalid. */
    if (!code && gn_kv_ticket_parse(&parsed, ticket, strlen(ticket)) == GN_OK && name)
        code = drop_unusable_name(cli, &name, &parsed.space);
    if (!code)
        code = create_or_join_space(cli, ticket, name, parsed.name);
    gn_kv_ticket_wipe(&parsed);
    free(ticket);
    return code;
}

static const struct gn_cli_option join_options[] = {
    {"name", 0, "NAME", "a local name for the space (default: the name in the ticket)"},
    {0},
};

const struct gn_cli_command gn_cli_cmd_kv_space_join = {
    .name = "kv space join",
    .args = "TICKET|-",
    .summary = "join a space and print its id",
    .help = "Joins the space of a ticket, and waits for the first sync. With '-', reads the ticket from stdin.",
    .options = join_options,
    .args_min = 1,
    .args_max = 1,
    .run = space_join,
};

/* Prints nothing if the use is unknown, as it is before the first space exists. */
static void report_store_use(const struct gn_cli *cli, const json_t *answer)
{
    char used[GN_UNITS_TEXT_MAX], room[GN_UNITS_TEXT_MAX];
    const double used_bytes = gn_cli_number(answer, "store_used"), room_bytes = gn_cli_number(answer, "store_room");
    if (used_bytes <= 0 || room_bytes <= 0 || fflush(stdout) != 0)
        return;
    gn_units_show_size(used, (uint64_t)used_bytes);
    gn_units_show_size(room, (uint64_t)room_bytes);
    gn_cli_say(cli, "the store of all spaces uses %s of %s (%.0f%%)", used, room, 100.0 * used_bytes / room_bytes);
}

static int space_list(struct gn_cli *cli)
{
    static const struct gn_listing_column columns[] = {{.title = "name"},
                                                       {.title = "space"},
                                                       {.title = "role"},
                                                       {.title = "entries", .right = true},
                                                       {.title = "members reached", .right = true, .drop = 3},
                                                       {.title = "last sync", .right = true, .drop = 2},
                                                       {0}};
    const size_t width = cli->json ? 0 : gn_listing_width();
    struct gn_listing listing;
    json_auto_t *answer = NULL;
    json_t *space = NULL;
    size_t i = 0;
    int code = gn_cli_requestf(cli, &answer, REQUEST_TIMEOUT, "GET", "/v1/spaces");
    if (code)
        return code;
    const bool named = cli->verbose && gn_cli_any_named(json_object_get(answer, "spaces"));
    gn_listing_init(&listing, columns + !named);
    json_array_foreach(json_object_get(answer, "spaces"), i, space)
    {
        if (width)
            list_space(cli, &listing, space, named);
        else
            print_space(cli, space);
    }
    gn_listing_print(&listing, stdout, cli->verbose ? GN_LISTING_UNLIMITED : width);
    gn_listing_fini(&listing);
    json_array_foreach(json_object_get(answer, "spaces"), i, space)
    {
        if (width && json_is_string(json_object_get(space, "trouble")))
            (void)printf("! %s: %s\n",
                         gn_cli_label(cli, stdout, gn_cli_text(space, "id"), gn_cli_space_name(space)).text,
                         gn_cli_text(space, "trouble"));
    }
    if (width) /* Scripts expect one space in each line, and cron mails any output on stderr. */
        report_store_use(cli, answer);
    if (!gn_cli_warn_of_storage(cli) && i == 0)
        gn_cli_say(cli, "this node has no spaces. Create one with 'ghostnet kv space new'");
    else
        gn_cli_warn_of_replicas(cli);
    return GN_EXIT_DONE;
}

const struct gn_cli_command gn_cli_cmd_kv_space_list = {
    .name = "kv space list",
    .args = "",
    .summary = "list this node's spaces and their sync state",
    .help = "Prints each space with this node's role, the numbers of entries and members, and the last sync.\n"
            "On a terminal, a last line shows how much of the store's room all spaces use.",
    .run = space_list,
};

/* ---- invite, writers, revoke, leave ---- */

/* Requests a ticket with the permission `right` for `space`, and returns an exit code. The caller releases *answer. */
static int request_ticket(struct gn_cli *cli, const char *space, const char *right, const char *name, json_t **answer)
{
    struct gn_rpc_target target;
    json_t *body = json_pack("{s:s,s:s*}", "right", right, "name", name);
    gn_rpc_target_init(&target, "/v1/spaces/");
    gn_rpc_target_segment(&target, gn_slice_str(space));
    gn_rpc_target_raw(&target, "/tickets");
    return gn_cli_post(cli, &(struct gn_rpc_request){.target = target.text}, REQUEST_TIMEOUT, body, answer);
}

/* Reports the options of `invite` that other options make pointless, and returns an exit code. */
static int check_invite_options(const struct gn_cli *cli)
{
    const bool owns = gn_cli_value(cli, "owner"), writes = gn_cli_value(cli, "write");
    if (owns && writes)
        return gn_cli_actions_report_unused("write", "together with --owner");
    if ((owns || writes) && gn_cli_value(cli, "storage-only"))
        return gn_cli_actions_report_unused("storage-only", owns ? "together with --owner" : "together with --write");
    if (!writes && gn_cli_value(cli, "name") && !gn_cli_wants_invitation(cli))
        return gn_cli_actions_report_unused("name", "without --write");
    return GN_EXIT_DONE;
}

/* `writer` is the id of a write ticket, or "". */
static void explain_ticket(struct gn_cli *cli, const char *space, const char *writer)
{
    json_auto_t *list = NULL;
    const bool is_brief = gn_cli_is_brief(cli, stderr);
    if (!*writer || !is_brief)
        gn_cli_say(cli, "On the other machine, run \"ghostnet kv space join 'TICKET'\"");
    if (!*writer)
        return;
    cli->is_optional = true; /* The ticket exists, whatever the result of this request is. */
    if (is_brief)
        (void)gn_cli_requestf(cli, &list, REQUEST_TIMEOUT, "GET", "/v1/spaces/%s/writers", space);
    cli->is_optional = false;
    const char *name = gn_cli_members_writer_name(json_object_get(list, "writers"), writer);
    gn_cli_say(cli, "Anyone who %s 'ghostnet kv space revoke %s %s'",
               is_brief ? "runs \"ghostnet kv space join 'TICKET'\" can write, until you run"
                        : "has this ticket can write to the space. To revoke it, run",
               gn_cli_label(cli, stderr, space, gn_cli_is_default_space(space) ? space : NULL).text,
               gn_cli_label(cli, stderr, writer, name).text);
}

static int space_invite(struct gn_cli *cli)
{
    json_auto_t *answer = NULL;
    const char *right = gn_cli_value(cli, "owner")          ? "owner"
                        : gn_cli_value(cli, "write")        ? "write"
                        : gn_cli_value(cli, "storage-only") ? "keep"
                                                            : "read";
    char id[GN_ID_TEXT_LEN + 1], writers[GN_ID_TEXT_LEN + 32];
    int code = check_invite_options(cli);
    if (!code)
        code = gn_cli_select_space(cli, id, cli->args[0]);
    if (code)
        return code;
    (void)snprintf(writers, sizeof writers, "/v1/spaces/%s/writers", id);
    if (gn_cli_skips_existing(cli, &code, writers, "writers", gn_cli_value(cli, "name")))
        return code;
    if (gn_cli_wants_invitation(cli))
        return gn_cli_invite(cli, id, right, gn_cli_value(cli, "name"));
    code = request_ticket(cli, id, right, gn_cli_value(cli, "name"), &answer);
    if (code)
        return code;
    gn_cli_protect_secret_output(stdout);
    if (cli->json)
        gn_cli_print_json(answer);
    else
        (void)printf("%s\n", gn_cli_text(answer, "ticket"));
    if (!cli->json && fflush(stdout) == 0)
        explain_ticket(cli, id, gn_cli_text(answer, "writer"));
    return GN_EXIT_DONE;
}

static const struct gn_cli_option invite_options[] = {
    {"write", 0, NULL, "create a ticket that can also write (only the owner can do this)"},
    {"owner", 0, NULL, "create a ticket with full ownership, to move or back up the space"},
    {"storage-only", 0, NULL, "create a ticket that lets an untrusted node store a sealed space but not read it"},
    {"name", 0, "NAME", "a label for the ticket; requires --write, --once or --expires"},
    {"if-missing", 0, NULL, "create nothing if a writer already has this --name; save the ticket with >>, not >"},
    GN_CLI_INVITATION_OPTIONS,
    {0},
};

const struct gn_cli_command gn_cli_cmd_kv_space_invite = {
    .name = "kv space invite",
    .args = "SPACE",
    .summary = "print a ticket that lets another node join",
    .help = "Prints a ticket for 'ghostnet kv space join'. By default, the ticket allows only "
            "reading.\n\n" GN_CLI_SPACE_HELP,
    .options = invite_options,
    .args_min = 1,
    .args_max = 1,
    .run = space_invite,
};

static int space_writers(struct gn_cli *cli)
{
    json_auto_t *answer = NULL;
    json_t *writer = NULL;
    size_t i = 0;
    char id[GN_ID_TEXT_LEN + 1];
    int code = gn_cli_require_space(cli, id, cli->args[0]);
    if (!code)
        code = gn_cli_requestf(cli, &answer, REQUEST_TIMEOUT, "GET", "/v1/spaces/%s/writers", id);
    if (code)
        return code;
    json_array_foreach(json_object_get(answer, "writers"), i, writer)
    {
        char name[160];
        gn_cli_sanitize(name, sizeof name, gn_cli_text(writer, "name"));
        if (cli->json)
            gn_cli_print_json(writer);
        else
            (void)printf("%s  %s%s\n", gn_cli_text(writer, "id"), name,
                         json_is_true(json_object_get(writer, "revoked")) ? " (revoked)" : "");
    }
    return GN_EXIT_DONE;
}

const struct gn_cli_command gn_cli_cmd_kv_space_writers = {
    .name = "kv space writers",
    .args = "SPACE",
    .summary = "list the invited writers",
    .help = "Prints the id and the name of each invited writer, and marks the revoked writers.\n\n" GN_CLI_SPACE_HELP,
    .args_min = 1,
    .args_max = 1,
    .run = space_writers,
};

static void print_revocation(struct gn_cli *cli, const json_t *report)
{
    const double pending = gn_cli_number(report, "pending");
    if (json_is_true(json_object_get(report, "writer_unreached")))
        gn_cli_say(cli, "the writer was revoked, but its node could not be reached. Entries that exist only on that "
                        "node become conflicts there");
    if (pending > 0)
        gn_cli_say(cli,
                   "revoked, but %.0f %s not been synced yet. This node collects the writer's entries from each member "
                   "that returns within 30 days",
                   pending, pending > 1 ? "members have" : "member has");
}

static int space_revoke(struct gn_cli *cli)
{
    json_auto_t *report = NULL;
    struct gn_rpc_target path;
    char id[GN_ID_TEXT_LEN + 1], writer_id[GN_ID_TEXT_LEN + 1];
    int code = gn_cli_require_space(cli, id, cli->args[0]);
    if (code)
        return code;
    const char *writer = gn_cli_read_id(writer_id, cli->args[1]) == GN_OK ? writer_id : cli->args[1];
    gn_rpc_target_init(&path, "/writers/");
    gn_rpc_target_segment(&path, gn_slice_str(writer));
    if (!*writer || path.overflow)
        return gn_cli_fail(GN_EXIT_USAGE, "invalid writer: expected an id or a name from 'ghostnet kv space members'");
    code = gn_cli_requestf(cli, &report, REVOKE_TIMEOUT, "DELETE", "/v1/spaces/%s%s?report=1%s%s", id, path.text,
                           gn_cli_value(cli, "erase") ? "&erase=1" : "", gn_cli_value(cli, "force") ? "&force=1" : "");
    if (code)
        return code;
    gn_cli_members_explain_revocation(cli, "space", "kv space", id);
    print_revocation(cli, report);
    return GN_EXIT_DONE;
}

static const struct gn_cli_option revoke_options[] = {
    {"erase", 0, NULL, "also remove every entry that the writer has written"},
    {"force", 0, NULL, "proceed even if no member is reachable; entries that exist only on the writer's node are lost"},
    {0},
};

const struct gn_cli_command gn_cli_cmd_kv_space_revoke = {
    .name = "kv space revoke",
    .args = "SPACE WRITER",
    .summary = "end a writer's permission to write",
    .help = "Revokes WRITER, which is an id or a name from 'ghostnet kv space writers'. A revoked writer can\n"
            "still read the space. To lock a device out, use 'ghostnet kv space rekey'.\n\n" GN_CLI_SPACE_HELP,
    .options = revoke_options,
    .args_min = 2,
    .args_max = 2,
    .run = space_revoke,
};

static void report_unsent(const struct gn_cli *cli, const json_t *left, bool is_decrypted)
{
    char path[PATH_MAX];
    const double writes = gn_cli_number(left, "writes"), conflicts = gn_cli_number(left, "conflicts");
    gn_cli_sanitize(path, sizeof path, gn_cli_text(left, "file"));
    if (cli->json)
        gn_cli_print_json(left);
    if (*path)
        gn_cli_warn("%.0f write%s and %.0f conflict%s may exist on no other member, and were saved in %s", writes,
                    gn_cli_plural(writes), conflicts, gn_cli_plural(conflicts), path);
    if (*path && is_decrypted)
        gn_cli_warn("the space is sealed, but that file is not encrypted. Delete it when you no longer need it");
}

/* Leaves a space. Leaving deletes this node's copy of the owner key, which may be the last copy. If this node owns
 * the space, the user is therefore first given a ticket that contains the owner key. */
static int space_leave(struct gn_cli *cli)
{
    json_auto_t *space = NULL, *answer = NULL, *left = NULL;
    char id[GN_ID_TEXT_LEN + 1];
    int code = gn_cli_require_space(cli, id, cli->args[0]);
    if (!code)
        code = get_space(cli, id, &space);
    if (!code && strcmp(gn_cli_text(space, "role"), "owner") == 0)
        code = request_ticket(cli, id, "owner", NULL, &answer);
    if (!code)
        code = gn_cli_requestf(cli, &left, LEAVE_TIMEOUT, "DELETE", "/v1/spaces/%s?report=1%s", id,
                               gn_cli_value(cli, "force") ? "&force=1" : "");
    if (!code && answer && !cli->quiet)
        gn_cli_protect_secret_output(stderr);
    if (!code)
        report_unsent(cli, left, json_is_true(json_object_get(space, "sealed")) && !is_storage_only(space));
    if (!code && answer)
        gn_cli_say(
            cli,
            "This node owned the space. Unless another owner exists, writers can no longer be added or revoked.\n"
            "To become the owner again, run: ghostnet kv space join '%s'",
            gn_cli_text(answer, "ticket"));
    return code;
}

static const struct gn_cli_option leave_options[] = {
    {"force", 0, NULL, "do not save unsent writes and conflicts"},
    {0},
};

const struct gn_cli_command gn_cli_cmd_kv_space_leave = {
    .name = "kv space leave",
    .args = "SPACE",
    .summary = "delete this node's replica",
    .help = "Saves unsent writes and conflicts in a file, and then deletes this node's replica. If this node owns\n"
            "the space, the command prints a ticket that restores the ownership.\n\n" GN_CLI_SPACE_HELP,
    .options = leave_options,
    .args_min = 1,
    .args_max = 1,
    .run = space_leave,
};

static int space_name(struct gn_cli *cli)
{
    char id[GN_ID_TEXT_LEN + 1];
    const int code = gn_cli_require_space(cli, id, cli->args[1]);
    return code ? code : gn_cli_set_name(cli, cli->args[0], id, "space");
}

const struct gn_cli_command gn_cli_cmd_kv_space_name = {
    .name = "kv space name",
    .args = "NAME SPACE",
    .summary = "give a space a local name",
    .help = "The commands of this node then accept NAME in place of the space's id.\n\n" GN_CLI_SPACE_HELP,
    .args_min = 2,
    .args_max = 2,
    .run = space_name,
};

static int space_unname(struct gn_cli *cli)
{
    return gn_cli_remove_name(cli, cli->args[0], "space");
}

const struct gn_cli_command gn_cli_cmd_kv_space_unname = {
    .name = "kv space unname",
    .args = "NAME",
    .summary = "remove a space's local name",
    .help = "Removes only the name. This node remains a member of the space.",
    .args_min = 1,
    .args_max = 1,
    .run = space_unname,
};

const struct gn_cli_command gn_cli_cmd_kv_space = {
    .name = "kv space",
    .args = "ACTION [ARG...]",
    .summary = "manage replicated key-value spaces",
    .help = "A space is a key-value store that several nodes share. Every member stores all keys on its own\n"
            "disk, and members sync their changes whenever they can reach each other.\n"
            "Only members can read a space, unless it is --public.\n"
            "To use a space, write SPACE/KEY in 'kv put', 'kv get', 'kv del', 'kv list' and 'kv watch'.\n"
            "Otherwise they use this node's default space, which you can write as _default.\n"
            "'ghostnet help kv space ACTION' explains an action and its options.",
    .args_min = 1,
    .args_max = -1,
};
