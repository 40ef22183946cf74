/* cli/commands/kv/member_health.c - prints the reports of a space's members as a table, as lines or as JSON.
 *
 * The node has already replaced the unsafe characters in the reports (node/spaces/members/report.h).
 */
#include "cli/commands/kv/member_health.h"

#include <string.h>

#include "base/check.h"
#include "base/units.h"
#include "cli/commands/common/names.h"
#include "cli/term/table.h"
#include "rpc/api/fleet.h"

#define RESPONSE_GRACE GN_SECONDS(15)
#define RELEASES_MAX (GN_API_FOLLOWERS_MAX * 80U)

struct health_texts {
    char host[160], disk[GN_UNITS_TEXT_MAX], releases[RELEASES_MAX];
    const char *state;
};

static bool is_set(const json_t *object, const char *name)
{
    return json_is_true(json_object_get(object, name));
}

const char *gn_cli_member_state(const json_t *member)
{
    const char *state = gn_cli_text(member, "state");
    if (strcmp(state, "reached") != 0)
        return state;
    return is_set(member, "full") ? "full" : is_set(member, "behind") ? "behind" : state;
}

/* Writes KEY=RELEASE for each follower. A key of the listed space appears without the name of that space. */
static void format_releases(char out[RELEASES_MAX], const json_t *followers, const char *space)
{
    const size_t space_len = strlen(space);
    out[0] = '\0';
    for (size_t i = 0; i < json_array_size(followers); i++) {
        const json_t *follower = json_array_get(followers, i);
        const char *key = gn_cli_text(follower, "key"), *release = gn_cli_text(follower, "release");
        const bool is_in_space = strncmp(key, space, space_len) == 0 && key[space_len] == '/';
        const size_t len = strlen(out);
        (void)snprintf(out + len, RELEASES_MAX - len, "%s%s=%s", len ? " " : "",
                       is_in_space ? key + space_len + 1U : key, *release ? release : "none");
    }
}

static struct health_texts format_health(const struct gn_cli *cli, const json_t *member)
{
    struct health_texts out = {.state = gn_cli_member_state(member)};
    gn_cli_sanitize(out.host, sizeof out.host, gn_cli_text(member, "host"));
    if (json_is_number(json_object_get(member, "disk_free")))
        gn_units_show_size(out.disk, (uint64_t)gn_cli_number(member, "disk_free"));
    format_releases(out.releases, json_object_get(member, "followers"), cli->args[0]);
    if (is_set(member, "self") && strcmp(out.state, "reached") == 0)
        out.state = "this node";
    return out;
}

static void print_health_table(struct gn_cli *cli, const json_t *members, size_t width)
{
    static const struct gn_listing_column columns[] = {{.title = "host"},
                                                       {.title = "member"},
                                                       {.title = "address", .drop = 2},
                                                       {.title = "version", .drop = 3},
                                                       {.title = "state"},
                                                       {.title = "disk", .right = true, .drop = 1},
                                                       {.title = "release"},
                                                       {.title = "finding"},
                                                       {0}};
    struct gn_listing listing;
    gn_listing_init(&listing, columns);
    for (size_t i = 0; i < json_array_size(members); i++) {
        const json_t *m = json_array_get(members, i);
        const struct health_texts t = format_health(cli, m);
        const struct gn_cli_label label = gn_cli_label(cli, stdout, gn_cli_text(m, "id"), NULL);
        const char *const cells[] = {t.host, label.text, gn_cli_text(m, "address"), gn_cli_text(m, "version"), t.state,
                                     t.disk, t.releases, gn_cli_text(m, "summary")};
        gn_listing_add(&listing, cells);
    }
    gn_listing_print(&listing, stdout, width);
    gn_listing_fini(&listing);
}

static void print_health_line(const struct gn_cli *cli, const json_t *member)
{
    const struct health_texts t = format_health(cli, member);
    const char *const fields[][2] = {{"host ", t.host},
                                     {"address ", gn_cli_text(member, "address")},
                                     {"version ", gn_cli_text(member, "version")},
                                     {"disk ", t.disk},
                                     {"release ", t.releases},
                                     {"", gn_cli_text(member, "summary")}};
    (void)printf("%s: %s", gn_cli_text(member, "id"), t.state);
    for (size_t i = 0; i < GN_ARRAY_LEN(fields); i++)
        if (*fields[i][1])
            (void)printf(", %s%s", fields[i][0], fields[i][1]);
    (void)putchar('\n');
}

static void print_findings(const struct gn_cli *cli, const json_t *member)
{
    const json_t *findings = json_object_get(member, "findings");
    if (json_array_size(findings) > 0)
        (void)printf("\n%s (%.8s)\n", format_health(cli, member).host, gn_cli_text(member, "id"));
    for (size_t i = 0; i < json_array_size(findings); i++)
        gn_cli_print_check(json_array_get(findings, i));
    if (gn_cli_number(member, "findings_omitted") > 0)
        (void)printf("%.0f more did not fit into the report\n", gn_cli_number(member, "findings_omitted"));
}

static void print_health(struct gn_cli *cli, const json_t *members)
{
    const size_t width = cli->json ? 0 : gn_listing_width();
    if (width)
        print_health_table(cli, members, cli->verbose ? GN_LISTING_UNLIMITED : width);
    for (size_t i = 0; !width && i < json_array_size(members); i++) {
        if (cli->json)
            gn_cli_print_json(json_array_get(members, i));
        else
            print_health_line(cli, json_array_get(members, i));
    }
    for (size_t i = 0; cli->verbose && !cli->json && i < json_array_size(members); i++)
        print_findings(cli, json_array_get(members, i));
}

/* Prints the verdict, and returns the exit code. */
static int conclude(const struct gn_cli *cli, const json_t *response)
{
    const json_t *members = json_object_get(response, "members");
    size_t healthy = 0, unreported = 0;
    bool names_old_release = !gn_cli_is_brief(cli, stderr);
    for (size_t i = 0; i < json_array_size(members); i++) {
        const json_t *member = json_array_get(members, i);
        healthy += is_set(member, "healthy");
        unreported += !is_set(member, "reported") && strcmp(gn_cli_text(member, "state"), "reached") == 0;
        names_old_release |= strncmp(gn_cli_text(member, "version"), "0.8.", 4) == 0;
    }
    (void)fflush(stdout);
    gn_cli_say(cli, "%zu of %zu members healthy", healthy, json_array_size(members));
    if (unreported > 0)
        gn_cli_say(cli, "A member reports only to writers, and only if its setting report-to names this space%s",
                   names_old_release ? ". Release 0.8.0 cannot report" : "");
    return healthy == json_array_size(members) ? GN_EXIT_DONE : GN_EXIT_FAILED;
}

/* Joins the arguments after SPACE with commas, and returns an exit code. */
static int join_peers(const struct gn_cli *cli, struct gn_writer *out)
{
    for (int i = 1; i < cli->args_len; i++) {
        if (!*cli->args[i]) /* An empty list would select all members. */
            return gn_cli_fail(GN_EXIT_USAGE, "invalid PEER '': expected an id, a name or a host name");
        if (i > 1)
            gn_writer_u8(out, ',');
        gn_writer_bytes(out, cli->args[i], strlen(cli->args[i]));
    }
    return out->overflow ? gn_cli_fail(GN_EXIT_USAGE, "too many peers: expected at most %zu bytes in total", out->cap)
                         : GN_EXIT_DONE;
}

int gn_cli_member_health(struct gn_cli *cli, const char *id)
{
    const gn_time_us timeout = cli->timeout_us ? cli->timeout_us : GN_SECONDS(GN_API_HEALTH_TIMEOUT_S);
    char path[GN_ID_TEXT_LEN + 64U];
    uint8_t peers[GN_API_HEALTH_MEMBERS_BYTES];
    struct gn_writer w;
    struct gn_rpc_target target;
    json_auto_t *response = NULL;
    gn_writer_init(&w, peers, sizeof peers);
    int code = join_peers(cli, &w);
    if (code)
        return code;
    (void)snprintf(path, sizeof path, "/v1/spaces/%s/health?timeout=%llu", id, gn_cli_whole_seconds(timeout));
    gn_rpc_target_init(&target, path);
    gn_rpc_target_query(&target, "members", gn_slice_of(peers, w.len));
    struct gn_rpc_request request = {.method = "GET", .target = target.text, .timeout_us = timeout + RESPONSE_GRACE};
    code = gn_cli_request(cli, &request, 0, NULL, &response);
    if (code)
        return code;
    print_health(cli, json_object_get(response, "members"));
    return conclude(cli, response);
}
