/* cli/sim/digest.c - writes the digest file that --ladder requests. */
#include <errno.h>
#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/os_file.h"
#include "cli/sim/cli_sim.h"
#include "sim/replay/plan_text.h"
#include "sim/run/action.h"

static enum gn_err put_digest_line(FILE *file, const char *line, size_t len)
{
    return fwrite(line, 1, len, file) == len ? GN_OK : gn_err_from_errno(errno);
}

enum gn_err gn_cli_sim_write_digest(FILE *file, struct gn_digest *l, const struct gn_sim_report *r)
{
    char line[GN_DIGEST_LINE_MAX];
    size_t event = 0;

    (void)snprintf(l->build, sizeof l->build, "%s", gn_cli_sim_build());
    (void)snprintf(l->run, sizeof l->run, "%s, seed %" PRIu64 ", %" PRIu32 " nodes", r->scenario, r->seed, r->nodes);
    enum gn_err err = l->no_memory ? GN_E_NO_MEMORY : put_digest_line(file, line, gn_digest_print_head(line, l));
    for (size_t i = 0; err == GN_OK && i < l->seconds_len; i++) {
        for (; err == GN_OK && i == l->second && event < l->events_len; event++) {
            err = put_digest_line(file, line, gn_digest_print_event(line, l, event));
        }
        if (err == GN_OK) {
            err = put_digest_line(file, line, gn_digest_print_second(line, l, i));
        }
    }
    if (err == GN_OK) {
        err = put_digest_line(file, line, gn_digest_print_end(line, l));
    }
    return err == GN_OK && fflush(file) != 0 ? gn_err_from_errno(errno) : err;
}

int gn_cli_sim_open_digest(const struct gn_cli *cli, struct gn_cli_sim_digest *out)
{
    uint64_t second = GN_DIGEST_NO_SECOND;

    *out = (struct gn_cli_sim_digest){.to.path = gn_cli_value(cli, "ladder")};
    if (!gn_cli_sim_parse_number(cli, "events-of", &second, 0, GN_PLAN_END_MAX / GN_SECONDS(1))) {
        return GN_EXIT_USAGE;
    }
    if (second != GN_DIGEST_NO_SECOND && !out->to.path) {
        return gn_cli_fail(GN_EXIT_USAGE, "--events-of requires --ladder FILE");
    }
    gn_digest_init(&out->digest, gn_alloc_default(), second);
    return out->to.path ? gn_cli_sim_open_output(&out->to, out->to.path) : -1;
}

int gn_cli_sim_close_digest(struct gn_cli_sim_digest *l, const struct gn_sim_report *report)
{
    enum gn_err err = GN_OK;

    if (l->to.file && report) {
        err = gn_cli_sim_close_output(&l->to, gn_cli_sim_write_digest(l->to.file, &l->digest, report));
    }
    (void)gn_cli_sim_close_output(&l->to, GN_E_CANCELLED); /* Discard the file if no run took place. */
    if (l->digest.alloc) {
        gn_digest_fini(&l->digest);
    }
    return err == GN_OK ? -1 : gn_cli_fail(GN_EXIT_FAILED, "cannot write %s: %s", l->to.path, gn_err_text(err));
}
