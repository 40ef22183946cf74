/* cli/sim/raw_data.c - writes the CSV files of the options --operations and --copies. */
#include <errno.h>
#include <inttypes.h>
#include <string.h>

#include "base/units.h"
#include "cli/sim/cli_sim.h"

#define COLUMNS "start_s,duration_ms,node,operation,item,result,measured,queries,timeouts,hops,copies,region"

/* ---- Rows ---- */

static void note_write_error(FILE *file, enum gn_err *err)
{
    if (*err == GN_OK && ferror(file)) {
        *err = errno != 0 ? gn_err_from_errno(errno) : GN_E_IO;
    }
}

static void write_optional_cell(FILE *file, uint32_t number)
{
    (void)fputc(',', file);
    if (number != GN_OBSERVER_NONE) {
        (void)fprintf(file, "%" PRIu32, number);
    }
}

static void write_operation_row(void *ctx, const struct gn_observer_op *op)
{
    struct gn_cli_sim_raw_data *d = ctx;
    FILE *file = d->operations.file;

    (void)fprintf(file, "%.6f,%.3f,%" PRIu32 ",%s", (double)op->began / 1e6, (double)op->took / 1e3, op->place,
                  op->name);
    write_optional_cell(file, op->item);
    (void)fprintf(file, strchr(op->result, ',') ? ",\"%s\",%d" : ",%s,%d", op->result, op->measured);
    write_optional_cell(file, op->queries);
    write_optional_cell(file, op->timeouts);
    write_optional_cell(file, op->hops);
    write_optional_cell(file, op->copies);
    (void)fprintf(file, ",%s", op->region ? op->region : "");
    (void)(d->has_groups ? fprintf(file, ",%s\n", op->group) : fputc('\n', file));
    note_write_error(file, &d->operations_err);
}

static void write_copies_row(void *ctx, const struct gn_observer_copies *sample)
{
    struct gn_cli_sim_raw_data *d = ctx;

    (void)fprintf(d->copies.file, "%.0f,%" PRIu32 ",%.3f,%" PRIu32 "\n", (double)sample->at / 1e6, sample->value,
                  (double)sample->age / 1e6, sample->copies);
    note_write_error(d->copies.file, &d->copies_err);
}

/* ---- Files ---- */

static int open_csv(struct gn_cli_sim_output *to, const char *path, const char *header)
{
    int code = gn_cli_sim_open_output(to, path);

    if (code < 0) {
        (void)fputs(header, to->file);
    }
    return code;
}

int gn_cli_sim_open_raw_data(const struct gn_cli *cli, struct gn_cli_sim_raw_data *out, bool has_groups)
{
    const char *operations = gn_cli_value(cli, "operations"), *copies = gn_cli_value(cli, "copies");
    const char *every = gn_cli_value(cli, "copies-every");
    struct gn_observer *o = &out->observer;

    *out = (struct gn_cli_sim_raw_data){.has_groups = has_groups,
                                        .observer = {.ctx = out,
                                                     .op = operations ? write_operation_row : NULL,
                                                     .copies = copies ? write_copies_row : NULL}};
    if (every && !copies) {
        return gn_cli_fail(GN_EXIT_USAGE, "--copies-every requires --copies FILE");
    }
    if (every && (gn_units_parse_duration(&o->copies_every, every, strlen(every)) != GN_OK ||
                  o->copies_every < GN_SECONDS(1) || o->copies_every > GN_SIM_DURATION_MAX)) {
        return gn_cli_fail(GN_EXIT_USAGE, "invalid --copies-every '%.40s': expected a time from 1s to 744h", every);
    }
    int code = operations ? open_csv(&out->operations, operations, has_groups ? COLUMNS ",group\n" : COLUMNS "\n") : -1;
    return code < 0 && copies ? open_csv(&out->copies, copies, "time_s,value,age_s,copies\n") : code;
}

static int close_csv(struct gn_cli_sim_output *to, enum gn_err err, bool has_run)
{
    if (!to->file) {
        return -1;
    }
    err = gn_cli_sim_close_output(to, has_run ? err : GN_E_CANCELLED);
    return err == GN_OK || !has_run ? -1
                                    : gn_cli_fail(GN_EXIT_FAILED, "cannot write %s: %s", to->path, gn_err_text(err));
}

int gn_cli_sim_close_raw_data(struct gn_cli_sim_raw_data *d, bool has_run, bool is_partial)
{
    d->operations.is_partial = d->copies.is_partial = is_partial;
    int code = close_csv(&d->operations, d->operations_err, has_run);
    int other = close_csv(&d->copies, d->copies_err, has_run);

    return code < 0 ? other : code;
}
