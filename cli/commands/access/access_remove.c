/* cli/commands/access/access_remove.c - the command `access remove`, which shows a plan, asks, and locks out a device.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/commands/access/access.h"
#include "cli/commands/access/rekey.h"
#include "cli/commands/access/rotate_key.h"
#include "cli/commands/common/prompt.h"
#include "cli/commands/folder/folder_id.h"
#include "cli/commands/folder/folder_names.h"

#define REQUEST_TIMEOUT GN_MINUTES(5)

static bool has_state(const json_t *item, const char *state)
{
    return strcmp(gn_cli_text(item, "state"), state) == 0;
}

static size_t count_in_state(const json_t *items, const char *state)
{
    size_t count = 0;
    for (size_t i = 0; i < json_array_size(items); i++)
        count += has_state(json_array_get(items, i), state);
    return count;
}

/* ---- Printing ---- */

static void print_indented_members(FILE *out, const json_t *members, bool is_plan)
{
    char *text = NULL;
    size_t len = 0;
    FILE *lines = open_memstream(&text, &len);
    gn_cli_rekey_print_members(lines ? lines : out, members, is_plan);
    if (lines && fclose(lines) == 0)
        for (size_t at = 0; at < len; at += strcspn(text + at, "\n") + 1U)
            (void)fprintf(out, "%14s%.*s\n", "", (int)strcspn(text + at, "\n"), text + at);
    free(text);
}

static void print_step(FILE *out, const json_t *step)
{
    const json_t *members = json_object_get(step, "members"), *holders = json_object_get(step, "holders");
    const bool is_plan = has_state(step, "planned"), needs_key = has_state(step, "needs-rotation");
    char resource[GN_CLI_RESOURCE_MAX], detail[1024];
    gn_cli_describe_resource(resource, step);
    gn_cli_sanitize(detail, sizeof detail, gn_cli_text(step, "detail"));
    (void)fprintf(out, "  %-8s  %s: %s%s\n",
                  needs_key || has_state(step, "impossible") ? "cannot"
                  : is_plan                                  ? "will"
                                                             : gn_cli_text(step, "state"),
                  resource, detail, needs_key ? ", until the network key is rotated" : "");
    print_indented_members(out, members, is_plan);
    for (size_t i = 0; i < json_array_size(holders); i++)
        (void)fprintf(out, "%14salso loses the ticket: %.8s %s\n", "", gn_cli_text(json_array_get(holders, i), "id"),
                      gn_cli_text(json_array_get(holders, i), "name"));
}

static void print_report(FILE *out, const json_t *report, const char *heading)
{
    const json_t *steps = json_object_get(report, "steps");
    const char *name = gn_cli_text(report, "name");
    (void)fprintf(out, "%s %s%s%s:\n", heading, name, *name ? " " : "", gn_cli_text(report, "peer"));
    for (size_t i = 0; i < json_array_size(steps); i++)
        print_step(out, json_array_get(steps, i));
    if (json_array_size(steps) == 0)
        (void)fputs("  this node knows of no permission that the device still has\n", out);
    (void)fflush(out);
}

/* ---- Requests ---- */

static int post_removal(struct gn_cli *cli, json_t **report, json_t *body)
{
    const int code = gn_cli_post(cli, &(struct gn_rpc_request){.target = "/v1/access/remove"}, REQUEST_TIMEOUT,
                                 json_incref(body), report);
    const json_t *steps = code ? NULL : json_object_get(*report, "steps");
    for (size_t i = 0; i < json_array_size(steps); i++)
        gn_cli_rekey_label_roles(cli, json_object_get(json_array_get(steps, i), "members"),
                                 gn_cli_text(json_array_get(steps, i), "id"));
    return code;
}

static int require_network_key(struct gn_cli *cli)
{
    json_t *node = NULL;
    int code = gn_cli_request(cli, &(struct gn_rpc_request){.method = "GET", .target = "/v1/node"}, REQUEST_TIMEOUT,
                              NULL, &node);
    if (!code && !json_is_true(json_object_get(node, "network_key")))
        code = gn_cli_fail(GN_EXIT_USAGE, "nothing was changed: --rotate-key requires a network that has a key");
    else if (!code)
        gn_cli_say(cli, "the network key has already been rotated without the device, so it is not rotated again");
    json_decref(node);
    return code;
}

/* Lists the recipients that the plan has shown, so that a device that joins in the meantime gets no key. */
static json_t *confirm_recipients(const json_t *plan)
{
    const json_t *steps = json_object_get(plan, "steps");
    json_t *confirmed = json_array();
    for (size_t i = 0; i < json_array_size(steps); i++) {
        const json_t *step = json_array_get(steps, i), *members = json_object_get(step, "members");
        if (json_array_size(members) == 0)
            continue;
        json_t *ids = json_array();
        for (size_t k = 0; k < json_array_size(members); k++)
            if (has_state(json_array_get(members, k), "member") || has_state(json_array_get(members, k), "pending"))
                (void)json_array_append(ids, json_object_get(json_array_get(members, k), "id"));
        (void)json_array_append_new(confirmed,
                                    json_pack("{s:s, s:o}", "space", gn_cli_text(step, "id"), "members", ids));
    }
    return confirmed;
}

/* ---- The dialogue ---- */

/* Counts the members in `state`, except the forgotten ones. A member of several spaces counts once. */
static size_t count_devices(const json_t *steps, const char *state)
{
    json_t *ids = json_object();
    for (size_t i = 0; i < json_array_size(steps); i++) {
        const json_t *members = json_object_get(json_array_get(steps, i), "members");
        for (size_t k = 0; k < json_array_size(members); k++) {
            const json_t *m = json_array_get(members, k);
            if (has_state(m, state) && !json_is_true(json_object_get(m, "forgotten")))
                (void)json_object_set_new(ids, gn_cli_text(m, "id"), json_true());
        }
    }
    const size_t count = json_object_size(ids);
    json_decref(ids);
    return count;
}

static void warn_about_lost_majorities(struct gn_cli *cli, const json_t *steps)
{
    for (size_t i = 0; i < json_array_size(steps); i++) {
        const json_t *step = json_array_get(steps, i);
        if (strcmp(gn_cli_text(step, "kind"), "space") == 0)
            gn_cli_rekey_warn_lost_majority(cli, json_object_get(step, "members"), gn_cli_text(step, "id"));
    }
}

static int ask_to_remove(struct gn_cli *cli, const json_t *plan)
{
    const size_t left_out = count_devices(json_object_get(plan, "steps"), "unconfirmed");
    if (!gn_prompt_is_skipped(cli, GN_PROMPT_USAGE_ERROR)) {
        print_report(cli->json || !isatty(STDOUT_FILENO) ? stderr : stdout, plan, "Plan for");
        warn_about_lost_majorities(cli, json_object_get(plan, "steps"));
    }
    if (left_out == 0)
        return gn_prompt_confirm(cli, GN_PROMPT_USAGE_ERROR, "nothing was changed", "Remove the device?");
    return gn_prompt_confirm(cli, GN_PROMPT_USAGE_ERROR,
                             "nothing was changed. To keep members, pass --with PEER or --joined-before TIME",
                             "Remove the device, and also lock out the %zu member%s marked 'loses access'?", left_out,
                             gn_cli_plural((double)left_out));
}

/* Puts the question about the network key. Sets `*rotates` if the key has changed, or would change after a dry run. */
static int offer_rotation(struct gn_cli *cli, bool *rotates, const char *id, json_t *keep)
{
    const bool dry_run = gn_cli_value(cli, "dry-run") != NULL, yes = gn_cli_value(cli, "yes") != NULL;
    const bool is_requested = gn_cli_value(cli, "rotate-key") != NULL;
    int code = GN_EXIT_REFUSED;
    if (is_requested || (!yes && !dry_run)) {
        gn_cli_say(cli, "\nThe device keeps the network key until that key is rotated.");
        code = gn_cli_rotate_key(cli, id, keep, yes, dry_run);
    }
    *rotates = code == GN_EXIT_DONE;
    if (is_requested || code != GN_EXIT_REFUSED)
        return code;
    gn_cli_warn("the device keeps the network key. To replace the key, repeat the command with --rotate-key");
    return GN_EXIT_DONE;
}

static void warn_about_pending_members(const json_t *steps)
{
    bool has_folder = false;
    for (size_t i = 0; i < json_array_size(steps); i++) {
        const json_t *step = json_array_get(steps, i), *members = json_object_get(step, "members");
        has_folder |= count_in_state(members, "pending") > 0 && strcmp(gn_cli_text(step, "kind"), "folder") == 0;
    }
    gn_cli_rekey_warn_pending(count_devices(steps, "pending"), has_folder);
}

static bool is_recipient(const json_t *steps, const json_t *id)
{
    for (size_t i = 0; i < json_array_size(steps); i++) {
        const json_t *members = json_object_get(json_array_get(steps, i), "members");
        for (size_t k = 0; k < json_array_size(members); k++)
            if (json_equal(json_object_get(json_array_get(members, k), "id"), id) &&
                !has_state(json_array_get(members, k), "removed"))
                return true;
    }
    return false;
}

static void suggest_takeovers(struct gn_cli *cli, const json_t *steps)
{
    for (size_t i = 0; i < json_array_size(steps); i++) {
        const json_t *step = json_array_get(steps, i);
        if (has_state(step, "impossible") && strcmp(gn_cli_text(step, "kind"), "folder") == 0 &&
            strcmp(gn_cli_text(step, "right"), "own") == 0 && !cli->quiet &&
            gn_cli_folder_print_received(cli, stderr, "", gn_cli_text(step, "id")) == 0)
            gn_cli_say(
                cli,
                "To continue the folder without the device, run 'ghostnet folder takeover %.8s' on one of your devices",
                gn_cli_text(step, "id"));
    }
}

/* A paired device has its own records of the removed device. The nodes of a fleet have no names, and follow their
 * owner. */
static void advise_on_other_devices(struct gn_cli *cli, const json_t *report)
{
    json_auto_t *names = NULL;
    const json_t *steps = json_object_get(report, "steps");
    const char *peer = gn_cli_text(report, "peer");
    bool has_rekey = false, has_paired_device = false;
    for (size_t i = 0; i < json_array_size(steps); i++)
        has_rekey |= json_array_size(json_object_get(json_array_get(steps, i), "members")) > 0;
    (void)gn_cli_folder_get_list(cli, &names, "names");
    for (size_t i = 0; i < json_array_size(names); i++)
        has_paired_device |= strcmp(gn_cli_text(json_array_get(names, i), "kind"), "peer") == 0 &&
                             strcmp(gn_cli_text(json_array_get(names, i), "id"), peer) != 0;
    if (has_rekey && !has_paired_device && count_in_state(steps, "impossible") == 0)
        gn_cli_say(cli,
                   "The other members get the new keys by themselves. If another machine has granted access of its "
                   "own, run 'ghostnet access remove %s' there",
                   peer);
    else
        gn_cli_say(cli, "On each of your other devices, run 'ghostnet access remove %s'", peer);
}

static int conclude(struct gn_cli *cli, const json_t *report, json_t *keep)
{
    const json_t *steps = json_object_get(report, "steps");
    const bool dry_run = gn_cli_value(cli, "dry-run") != NULL;
    bool rotates = false;
    if (cli->json)
        gn_cli_print_json(report);
    else
        print_report(stdout, report, dry_run ? "Plan for" : "Result for");
    (void)fflush(stdout);
    for (size_t i = 0; i < json_array_size(steps) && !dry_run; i++) {
        const json_t *step = json_array_get(steps, i);
        gn_cli_rekey_warn_left_out(json_object_get(step, "members"),
                                   strcmp(gn_cli_text(step, "kind"), "folder") == 0 ? "folder" : "kv space",
                                   gn_cli_text(step, "id"));
    }
    for (size_t i = 0; i < json_array_size(keep); i++)
        if (!is_recipient(steps, json_array_get(keep, i)))
            gn_cli_warn("--with %.8s has no effect on folders and spaces. To bring back a member that was left out, "
                        "run 'rekey --with'",
                        json_string_value(json_array_get(keep, i)));
    warn_about_pending_members(steps);
    warn_about_lost_majorities(cli, steps);
    if (json_array_size(steps) == 0)
        gn_cli_say(cli,
                   "If the device has joined through a member that is offline, see 'ghostnet help access remove'.");
    gn_cli_say(cli, "The device keeps the data that it already has. Secrets that this node has not seen it "
                    "use stay valid: see 'ghostnet access'.");
    advise_on_other_devices(cli, report);
    suggest_takeovers(cli, steps);
    const int code = json_is_true(json_object_get(report, "network_key"))
                         ? offer_rotation(cli, &rotates, gn_cli_text(report, "peer"), keep)
                         : GN_EXIT_DONE;
    const size_t failed = count_in_state(steps, "failed");
    const size_t left = count_in_state(steps, "impossible") + (rotates ? 0 : count_in_state(steps, "needs-rotation"));
    if (failed > 0)
        return gn_cli_fail(GN_EXIT_FAILED, "%zu step%s failed. Fix the cause, and repeat the command", failed,
                           gn_cli_plural((double)failed));
    if (left > 0)
        return gn_cli_fail(code ? code : GN_EXIT_REFUSED, "the device %s access to the %zu item%s marked 'cannot'",
                           dry_run ? "would keep" : "still has", left, gn_cli_plural((double)left));
    return code;
}

static int cmd_access_remove(struct gn_cli *cli)
{
    char id[GN_ID_TEXT_LEN + 1];
    json_t *plan = NULL, *result = NULL;
    int code = gn_cli_find_device(cli, id, NULL, cli->args[0]);
    if (code)
        return code;
    json_t *body = json_pack("{s:s, s:b, s:[]}", "peer", id, "dry_run", true, "keep");
    code = gn_cli_collect_devices(cli, json_object_get(body, "keep"), NULL, "with");
    if (!code)
        code = gn_cli_rekey_add_options(cli, body);
    if (!code)
        code = post_removal(cli, &plan, body);
    if (!code && gn_cli_value(cli, "rotate-key") && !json_is_true(json_object_get(plan, "network_key")))
        code = require_network_key(cli);
    const bool acts = !code && !gn_cli_value(cli, "dry-run");
    if (acts)
        code = ask_to_remove(cli, plan);
    if (acts && !code) {
        (void)json_object_del(body, "dry_run");
        if (!gn_cli_value(cli, "yes")) /* Only a user who has seen the plan has agreed to leave members out. */
            (void)json_object_set_new(body, "confirmed", confirm_recipients(plan));
        code = post_removal(cli, &result, body);
    }
    if (!code)
        code = conclude(cli, acts ? result : plan, json_object_get(body, "keep"));
    json_decref(body);
    json_decref(plan);
    json_decref(result);
    return code;
}

static const struct gn_cli_option remove_options[] = {
    {"yes", 'y', NULL, "do not ask; the network key is then rotated only with --rotate-key"},
    {"dry-run", 0, NULL, "show the plan, and change nothing"},
    {"with", 0, "PEER", "give the new keys to this member although the plan leaves it out; can be repeated"},
    GN_CLI_JOINED_BEFORE_OPTION(""),
    {"force", 0, NULL, "proceed although some or all members cannot get the new keys"},
    {"rotate-key", 0, NULL, "also replace the network key, as 'ghostnet network rotate-key' does"},
    {0},
};

const struct gn_cli_command gn_cli_cmd_access_remove = {
    .name = "access remove",
    .args = "PEER",
    .summary = "lock a lost device out of everything on this node",
    .help = "Shows a plan and asks. Then replaces the keys of PEER's folders and spaces, removes PEER from\n"
            "services and restricted shares, revokes the service tickets that it has used, and ends its streams\n"
            "and transfers. In a private network, a second question offers to rotate the network key.\n\n"
            "Check the members that get the new keys, because a thief can join under a new id. The exit code is\n"
            "6 if the device keeps some access, such as to a folder that another node owns, and 1 if a step has\n"
            "failed. The command can be repeated at any time, and then performs the remaining steps.\n"
            "If no reachable member knows PEER, use 'folder rekey' or 'kv space rekey' with --without ID --force.\n"
            "This node refuses PEER until you run 'ghostnet access readmit'. For example:\n"
            "  ghostnet access remove laptop",
    .options = remove_options,
    .args_min = 1,
    .args_max = 1,
    .run = cmd_access_remove,
};
