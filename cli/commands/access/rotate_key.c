/* cli/commands/access/rotate_key.c - the command `network rotate-key`, which shows its plan before it replaces the key.
 */
#include "cli/commands/access/rotate_key.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/check.h"
#include "base/os_clock.h"
#include "cli/code/own_node.h"
#include "cli/commands/access/access.h"
#include "cli/commands/common/prompt.h"
#include "rpc/api/network.h"

#define REQUEST_TIMEOUT GN_SECONDS(60)

struct rotation {
    struct gn_cli *cli;
    json_t *without, *with; /* Arrays of ids. */
    bool yes, force, dry_run;
};

static const struct {
    const char *state, *text;
} explanations[] = {
    {"ready", "gets the new key"},
    {"saved", "has saved the new key"},
    {"restart", "has saved the new key, and uses it when its program is restarted"},
    {"removed", "is locked out"},
    {"unknown", "gets no key, and must pair again: it has no name on this node"},
    {"skipped", "gets no key in this rotation"},
    {"offline", "must pair again: it does not respond"},
    {"unsupported", "must pair again: it runs an outdated release"},
    {"untrusted", "must pair again, unless you first give this node a name there"},
    {"refused", "must pair again: an earlier rotation has removed this node there"},
    {"busy", "is taking part in another rotation"},
    {"failed", "must pair again: it cannot save the key. Its log has the cause"},
    {"unconfirmed", "has not confirmed the new key. If it does not reconnect, it must pair again"},
};

static bool has_state(const json_t *member, const char *state)
{
    return strcmp(gn_cli_text(member, "state"), state) == 0;
}

static size_t count_state(const json_t *result, const char *state)
{
    const json_t *members = json_object_get(result, "members");
    size_t count = 0;
    for (size_t i = 0; i < json_array_size(members); i++)
        count += has_state(json_array_get(members, i), state);
    return count;
}

static void print_rotation_members(FILE *out, const json_t *result)
{
    const json_t *members = json_object_get(result, "members");
    for (size_t k = 0; k < GN_ARRAY_LEN(explanations); k++) {
        for (size_t i = 0; i < json_array_size(members); i++) {
            const json_t *m = json_array_get(members, i);
            const char *id = gn_cli_text(m, "id"), *name = gn_cli_text(m, "name");
            if (!has_state(m, explanations[k].state))
                continue;
            /* The node soon forgets a peer without a name, and could then not expand a prefix of its id. */
            if (*name)
                (void)fprintf(out, "%.8s  %-16s  %s\n", id, name, explanations[k].text);
            else
                (void)fprintf(out, "%s  %s\n", id, explanations[k].text);
        }
    }
}

static void print_rotation(const struct gn_cli *cli, const json_t *result)
{
    if (cli->json)
        gn_cli_print_json(result);
    else
        print_rotation_members(stdout, result);
    (void)fflush(stdout);
}

/* Takes `body`, which may be NULL after a failed allocation. */
static int post_rotation(struct gn_cli *cli, json_t **result, json_t *body)
{
    const struct gn_rpc_request request = {.target = "/v1/network/rotate-key", .timeout_us = REQUEST_TIMEOUT};
    return gn_cli_post(cli, &request, REQUEST_TIMEOUT, body, result);
}

static int request_rotation(const struct rotation *r, json_t **result, json_t *recipients, bool dry_run)
{
    const unsigned long long seconds = gn_cli_whole_seconds(r->cli->timeout_us);
    const json_int_t timeout =
        (json_int_t)(seconds < GN_API_ROTATION_TIMEOUT_MAX_S ? seconds : GN_API_ROTATION_TIMEOUT_MAX_S);
    return post_rotation(r->cli, result,
                         json_pack("{s:O,s:O,s:b,s:I,s:o*}", "without", r->without, "recipients", recipients, "dry_run",
                                   dry_run, "timeout", timeout, "force", r->force ? json_true() : NULL));
}

static bool is_lost_server(const json_t *member)
{
    return json_is_true(json_object_get(member, "server")) && !has_state(member, "ready") &&
           !has_state(member, "removed");
}

/* Prints the commands that bring the members that have no name, or have not named this node, into the rotation. */
static void advise_on_plan(const struct rotation *r, const json_t *plan)
{
    const json_t *members = json_object_get(plan, "members");
    json_t *node = NULL;
    if (gn_cli_request(r->cli, &(struct gn_rpc_request){.method = "GET", .target = "/v1/node"}, REQUEST_TIMEOUT, NULL,
                       &node))
        return;
    for (size_t i = 0; i < json_array_size(members); i++) {
        const json_t *m = json_array_get(members, i);
        const char *id = gn_cli_text(m, "id");
        if (has_state(m, "skipped"))
            continue;
        if (is_lost_server(m))
            gn_cli_warn("%.8s is a bootstrap peer or relay, and would not get the key. Members behind NAT would lose "
                        "each other",
                        id);
        if (json_is_true(json_object_get(m, "exposed")) && !has_state(m, "ready"))
            gn_cli_warn("%.8s may still sync with a removed device, and could no longer learn of a rekey", id);
        if (json_is_true(json_object_get(m, "would_strand")))
            gn_cli_warn("%.8s has a folder or space in which an offline member may still sync with a removed device. "
                        "Run 'ghostnet doctor' there",
                        id);
        if (has_state(m, "unknown"))
            (void)fprintf(stderr,
                          "If %.8s is yours, pass its id to --with, or run here:\n  ghostnet peers name NAME %s\n", id,
                          id);
        if (has_state(m, "unknown") || has_state(m, "untrusted"))
            (void)fprintf(stderr, "To let %.8s accept the key, run there:\n  ghostnet peers name NAME %s\n", id,
                          gn_cli_text(node, "id"));
    }
    if (count_state(plan, "skipped") > 0) /* A plan skips only the members of a fleet. */
        gn_cli_say(r->cli,
                   "A member of the fleet could be a thief with a stolen ticket. To lock a machine out and give "
                   "the others the key, run 'ghostnet access remove PEER --rotate-key'. Otherwise, pass the id "
                   "of each of your machines to --with");
    json_decref(node);
}

static int confirm_plan(const struct rotation *r, const json_t *plan)
{
    const char *mistake = r->force ? NULL : json_string_value(json_object_get(plan, "obstacle"));
    const bool is_busy = count_state(plan, "busy") > 0;
    if (r->yes && !mistake && !is_busy)
        return GN_EXIT_DONE;
    print_rotation_members(stderr, plan);
    advise_on_plan(r, plan);
    if (is_busy)
        return gn_cli_fail(GN_EXIT_FAILED, "the network key was not changed, because another rotation is running");
    if (!r->force && json_is_true(json_object_get(plan, "needs_force")))
        return gn_cli_fail(GN_EXIT_REFUSED,
                           "the network key was not changed, because %s. Rekey with 'ghostnet access remove', start "
                           "that member, and repeat the command. To leave the member behind, pass --force",
                           mistake);
    if (r->yes)
        return gn_cli_fail(GN_EXIT_REFUSED,
                           "the network key was not changed, because %s. Run 'ghostnet network rotate-key' with "
                           "--with PEER to include a member that has no name, --without PEER to lock a member out, or "
                           "--force to leave the members behind",
                           mistake);
    const size_t ready = count_state(plan, "ready");
    return gn_prompt_confirm(
        r->cli, GN_PROMPT_REFUSE, "the network key was not changed",
        "This node and %zu other member%s will restart with the new key. All other devices must pair again.\n"
        "A restart ends running commands such as 'expose' and 'kv watch', and resets unsaved limits.\n"
        "Rotate the network key?",
        ready, gn_cli_plural((double)ready));
}

/* Copies the reason for which each skipped member was left out from the plan to the result. */
static void explain_skipped(json_t *result, const json_t *plan)
{
    const json_t *members = json_object_get(result, "members"), *planned = json_object_get(plan, "members");
    for (size_t i = 0; i < json_array_size(members); i++) {
        json_t *m = json_array_get(members, i);
        for (size_t k = 0; has_state(m, "skipped") && k < json_array_size(planned); k++)
            if (json_equal(json_object_get(m, "id"), json_object_get(json_array_get(planned, k), "id")))
                (void)json_object_set(m, "state", json_object_get(json_array_get(planned, k), "state"));
    }
}

static int report_rotation(const struct rotation *r, json_t *result, const json_t *plan)
{
    char file[PATH_MAX];
    const size_t missing = count_state(plan, "ready") - count_state(result, "saved") - count_state(result, "restart");
    const bool restarts = json_is_true(json_object_get(result, "restarts"));
    explain_skipped(result, plan);
    print_rotation(r->cli, result);
    gn_cli_sanitize(file, sizeof file, gn_cli_text(result, "key_file"));
    gn_cli_say(r->cli,
               "the new network key is saved in %s. The configured key file is retired, so do not copy that file to "
               "new machines",
               file);
    const int code = restarts ? gn_own_node_await_restart(r->cli, gn_os_clock_now()) : GN_EXIT_DONE;
    if (code)
        return code;
    if (!restarts)
        return gn_cli_fail(GN_EXIT_FAILED, "this node still uses the old key. Restart the program that contains it");
    gn_cli_say(r->cli, "this node has restarted with the new key");
    return missing == 0 ? GN_EXIT_DONE
                        : gn_cli_fail(GN_EXIT_FAILED, "the key was rotated, but %zu recipient%s did not confirm it",
                                      missing, gn_cli_plural((double)missing));
}

static int carry_out_plan(const struct rotation *r, const json_t *plan)
{
    const json_t *members = json_object_get(plan, "members");
    json_t *recipients = json_array(), *result = NULL;
    int code = GN_EXIT_DONE;
    for (size_t i = 0; !code && i < json_array_size(members); i++)
        if (has_state(json_array_get(members, i), "ready") &&
            json_array_append(recipients, json_object_get(json_array_get(members, i), "id")) != 0)
            code = gn_cli_fail(GN_EXIT_FAILED, "out of memory");
    if (!code)
        code = request_rotation(r, &result, recipients, false);
    if (!code)
        code = report_rotation(r, result, plan);
    json_decref(result);
    json_decref(recipients);
    return code;
}

static int run_rotation(const struct rotation *r)
{
    json_t *plan = NULL;
    int code = request_rotation(r, &plan, r->with, true);
    if (!code && r->dry_run) {
        print_rotation(r->cli, plan);
        advise_on_plan(r, plan);
    }
    if (!code && !r->dry_run)
        code = confirm_plan(r, plan);
    if (!code && !r->dry_run)
        code = carry_out_plan(r, plan);
    json_decref(plan);
    return code;
}

int gn_cli_rotate_key(struct gn_cli *cli, const char *without_id, json_t *with, bool yes, bool dry_run)
{
    const struct rotation r = {.cli = cli,
                               .without = json_pack("[s]", without_id),
                               .with = with,
                               .yes = yes,
                               .force = gn_cli_value(cli, "force") != NULL,
                               .dry_run = dry_run};
    const int code = run_rotation(&r);
    json_decref(r.without);
    return code;
}

static int cmd_network_rotate_key(struct gn_cli *cli)
{
    const struct rotation r = {.cli = cli,
                               .without = json_array(),
                               .with = json_array(),
                               .yes = gn_cli_value(cli, "yes") != NULL,
                               .force = gn_cli_value(cli, "force") != NULL,
                               .dry_run = gn_cli_value(cli, "dry-run") != NULL};
    int code = gn_cli_collect_devices(cli, r.without, NULL, "without");
    if (!code)
        code = gn_cli_collect_devices(cli, r.with, NULL, "with");
    if (!code)
        code = run_rotation(&r);
    json_decref(r.without);
    json_decref(r.with);
    return code;
}

static const struct gn_cli_option rotate_key_options[] = {
    {"without", 0, "PEER", "lock this peer out; can be repeated"},
    {"with", 0, "PEER", "also give the key to this peer, which the plan omits; can be repeated"},
    {"dry-run", 0, NULL, "only show who would get the key"},
    {"yes", 'y', NULL, "do not ask for confirmation"},
    {"force", 0, NULL, "leave behind a server, a running member, or a member that lacks a rekey"},
    {0},
};

const struct gn_cli_command gn_cli_cmd_network_rotate_key = {
    .name = "network rotate-key",
    .args = "",
    .summary = "replace the network key on all members, to lock out a device",
    .help = "Shows which members would get a new key, and asks for confirmation. The members then save the key\n"
            "and restart with it. The key goes to the peers that have a name on this node, and that have a name\n"
            "for this node. 'ghostnet pair' and 'ghostnet peers name' assign names.\n\n"
            "A node also accepts the key from the owner of the space that its setting rotation-space names. That\n"
            "owner gives the key to the space's members if a rekey has removed every PEER of --without.\n\n"
            "With --yes, the command changes nothing if a running member that --without does not name would get\n"
            "no key. It sees only the members that this node has named or is in contact with.\n\n"
            "The restart ends running commands such as 'expose' and 'kv watch', and resets unsaved limits.\n"
            "A member that is offline must pair again, or get the new key file. --timeout sets how long a member\n"
            "may take to respond (default 10s, at most 30s).",
    .options = rotate_key_options,
    .run = cmd_network_rotate_key,
};
