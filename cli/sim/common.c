/* cli/sim/common.c - option parsing, interrupt handling and violation output that several commands share. */
#include <errno.h>
#include <inttypes.h>
#include <jansson.h>
#include <limits.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "base/units.h"
#include "cli/sim/children.h"
#include "cli/sim/cli_sim.h"
#include "rpc/json/json.h"

/* ---- Interrupts ---- */

static void fill_interrupt_signals(sigset_t *set)
{
    (void)sigemptyset(set);
    (void)sigaddset(set, SIGINT);
    (void)sigaddset(set, SIGTERM);
}

void gn_cli_sim_hold_interrupts(void)
{
    sigset_t set;

    fill_interrupt_signals(&set);
    (void)sigprocmask(SIG_BLOCK, &set, NULL);
}

bool gn_cli_sim_is_interrupted(void)
{
    sigset_t set;

    fill_interrupt_signals(&set);
    return sigtimedwait(&set, NULL, &(struct timespec){0}) > 0;
}

/* ---- Options ---- */

bool gn_cli_sim_parse_number(const struct gn_cli *cli, const char *name, uint64_t *out, uint64_t least, uint64_t most)
{
    const char *text = gn_cli_value(cli, name);
    char *end = NULL;

    if (!text) {
        return true;
    }
    errno = 0;
    unsigned long long number = strtoull(text, &end, 10);
    if (*text < '0' || *text > '9' || *end != '\0' || errno != 0 || number < least || number > most) {
        (void)gn_cli_fail(GN_EXIT_USAGE, "invalid --%s '%.40s': expected a number from %" PRIu64 " to %" PRIu64, name,
                          text, least, most);
        return false;
    }
    *out = number;
    return true;
}

bool gn_cli_sim_parse_limits(const struct gn_cli *cli, uint64_t *out)
{
    const char *memory = gn_cli_value(cli, "memory");

    if (cli->timeout_us > 0) {
        (void)gn_cli_fail(GN_EXIT_USAGE,
                          "--timeout does not apply to '%s', which runs until it finishes or you press Ctrl-C",
                          cli->command->name);
        return false;
    }
    if (memory && (gn_units_parse_size(out, memory, strlen(memory)) != GN_OK || *out == 0)) {
        (void)gn_cli_fail(GN_EXIT_USAGE, "invalid --memory '%.40s': expected a size like 512MiB or 4GiB", memory);
        return false;
    }
    return true;
}

bool gn_cli_sim_parse_fidelity(const struct gn_cli *cli, uint32_t *out)
{
    const char *text = gn_cli_value(cli, "fidelity");

    for (uint32_t level = 0; text && level <= GN_TESTBED_WHOLE; level++) {
        if (strcmp(text, gn_testbed_fidelity_name(level)) == 0) {
            *out = level;
            return true;
        }
    }
    if (text) {
        (void)gn_cli_fail(GN_EXIT_USAGE, "invalid --fidelity '%.40s': expected model, sealed, quic or whole", text);
    }
    return !text;
}

bool gn_cli_sim_parse_jobs(const struct gn_cli *cli, uint64_t *out)
{
    long processors = sysconf(_SC_NPROCESSORS_ONLN);

    *out = processors < 1 ? 1 : processors < (long)GN_CHILDREN_MAX ? (uint64_t)processors : GN_CHILDREN_MAX;
    return gn_cli_sim_parse_number(cli, "jobs", out, 1, GN_CHILDREN_MAX);
}

/* Options that only DHT scenarios support. */
static const char *const others[] = {"fidelity",  "threads",      "warm",         "record", "failed-plan",
                                     "only-plan", "ladder",       "events-of",    "report", "baseline",
                                     "copies",    "copies-every", "keep-folders", NULL};

bool gn_cli_sim_has_no_dht_options(const struct gn_cli *cli, const char *scenario)
{
    for (size_t i = 0; others[i]; i++)
        if (gn_cli_value(cli, others[i])) {
            (void)gn_cli_fail(GN_EXIT_USAGE, "--%s applies only to DHT scenarios, not to %s", others[i], scenario);
            return false;
        }
    return true;
}

/* ---- Warnings and violations ---- */

void gn_cli_sim_add_warning(struct gn_cli_sim_input *in, const char *source, const char *format, ...)
{
    char text[PATH_MAX], line[2 * PATH_MAX];
    va_list args;

    va_start(args, format);
    (void)vsnprintf(text, sizeof text, format, args);
    va_end(args);
    (void)snprintf(line, sizeof line, "%s%s%s", source ? source : "", source ? ": " : "", text);
    in->warnings = in->warnings ? in->warnings : json_object();
    (void)json_object_set_new_nocheck(in->warnings, line, json_null());
    in->stored_warnings = in->stored_warnings ? in->stored_warnings : json_array();
    (void)json_array_append_new(in->stored_warnings, gn_json_text(text));
}

bool gn_cli_sim_has_text(const json_t *list, const char *text)
{
    for (size_t i = 0; json_is_string(json_array_get(list, i)); i++) {
        if (strcmp(json_string_value(json_array_get(list, i)), text) == 0) {
            return true;
        }
    }
    return false;
}

void gn_cli_sim_merge_warnings(json_t *result, const json_t *warnings)
{
    for (size_t i = 0; json_is_string(json_array_get(warnings, i)); i++) {
        json_t *text = json_array_get(warnings, i);
        if (!json_object_get(result, "warnings")) {
            (void)json_object_set_new(result, "warnings", json_array());
        }
        if (!gn_cli_sim_has_text(json_object_get(result, "warnings"), json_string_value(text))) {
            (void)json_array_append(json_object_get(result, "warnings"), text);
        }
    }
}

void gn_cli_sim_print_violations(const struct gn_sim_claims *c)
{
    for (size_t i = 0; i < c->failures_len; i++)
        (void)fprintf(stderr, "violated: %s at %.3f s: %s\n", c->failures[i].invariant, (double)c->failures[i].at / 1e6,
                      c->failures[i].text);
    if (c->violated > c->failures_len)
        (void)fprintf(stderr, "and %" PRIu64 " more violations\n", c->violated - c->failures_len);
}

json_t *gn_cli_sim_invariants_json(const struct gn_sim_claims *c)
{
    json_t *list = json_array();
    for (size_t i = 0; i < c->failures_len; i++)
        (void)json_array_append_new(list, json_pack("{s:s,s:f,s:o}", "invariant", c->failures[i].invariant, "at_s",
                                                    (double)c->failures[i].at / 1e6, "text",
                                                    gn_json_text(c->failures[i].text)));
    return json_pack("{s:I,s:I,s:o}", "checked", (json_int_t)c->checked, "violated", (json_int_t)c->violated,
                     "failures", list);
}

int gn_cli_sim_put_json(const json_t *document)
{
    char *text = document ? json_dumps(document, GN_JSON_PRINTED) : NULL;
    if (!text)
        return gn_cli_fail(GN_EXIT_FAILED, "out of memory: the report was not written");
    (void)puts(text);
    free(text);
    return GN_EXIT_DONE;
}
