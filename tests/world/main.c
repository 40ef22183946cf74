/* tests/world/main.c - the command line of the whole-node simulator. */
#include <errno.h>
#include <getopt.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "sim/world/nodes.h"
#include "tests/world/generate.h"
#include "tests/world/run.h"

#define EXIT_USAGE 2
#define FAULT_VERBS_MAX 16U

static const char usage[] =
    "usage: world sweep FIRST[-LAST]  run the plans of these seeds, and report the failures\n"
    "       world replay SEED|FILE    run one plan\n"
    "       world shrink SEED|FILE    print the shortest plan found that violates the same invariant\n"
    "       world plan SEED           print the plan of a seed\n"
    "\n"
    "  --nodes N  generate plans with N nodes, from 3 to 50, instead of letting each seed choose\n"
    "  --mainline generate plans that use the Mainline DHT\n"
    "  --bursts   generate plans in which several nodes publish bursts over unequal lines\n"
    "  --rotate   generate plans that rotate the network key\n"
    "  --rekey    generate plans that rekey a space or a folder\n"
    "  --fleet    generate plans that scale and replace the 20 to 50 pods of a data centre\n"
    "  --history  generate plans that update a space or folder with wrong clocks, restores and absences of 40 days\n"
    "  --disks    generate plans with power cuts and failures during the syncs of a slow disk\n"
    "  --queue    generate plans that write and delete jobs for 40 days in small stores\n"
    "  --seeds N  replay: run the plan with N consecutive seeds, starting with its own\n"
    "  --first    end the sweep or the replays at the first failure\n"
    "  -v         replay: print the actions, responses and logs (-vv adds debug logs, -vvv packets);\n"
    "             sweep: print every seed\n";

struct options {
    unsigned nodes, verbose;
    uint64_t seeds;
    bool first;
    void (*generate)(struct plan *out, uint64_t seed, unsigned nodes);
};

/* Counts the faults of one verb over a sweep. */
struct fault_count {
    const struct verb *verb;
    unsigned applied, ineffective;
};

static struct plan plan;
static struct outcome original; /* The failure that `shrink` preserves. */
static double shrinking_cpu_s;

/* Returns the text after the number, or NULL if `text` does not start with a number. */
static const char *parse_number(uint64_t *out, const char *text)
{
    char *end = NULL;
    errno = 0;
    *out = strtoull(text, &end, 10);
    return *text >= '0' && *text <= '9' && errno == 0 ? end : NULL;
}

static bool load_plan(const char *source, const struct options *o)
{
    uint64_t seed = 0;
    const char *rest = parse_number(&seed, source);
    if (!rest || *rest)
        return plan_read(&plan, source);
    o->generate(&plan, seed, o->nodes);
    return true;
}

static bool has_failed(const struct result *r)
{
    return r->outcome.invariant[0] != '\0';
}

static void print_result(const struct result *r)
{
    const struct outcome *o = &r->outcome;
    printf("seed %" PRIu64 ": %s after %.0f s, %" PRIu64 " packets, hash %016" PRIx64 ", %.2f CPU s\n", r->plan.seed,
           has_failed(r) ? "FAILED" : "passed", (double)o->ended_at / 1e6, o->packets, o->hash, r->cpu_s);
    if (has_failed(r))
        printf("  %s: %s\n", o->invariant, o->detail);
}

static bool replay_fails(const struct options *o)
{
    const struct result *r = run_plan(&plan, o->verbose > 2   ? PACKETS
                                             : o->verbose > 1 ? DEBUG
                                             : o->verbose     ? TRACE
                                                              : QUIET);
    char line[GN_PLAN_TEXT_LINE_MAX];
    print_result(r);
    for (const struct action *a = r->plan.actions; a < r->plan.actions + r->plan.len; a++) {
        plan_format_action(line, a);
        if (a->is_packet_fault && a->hits == 0)
            printf("  this fault never affected a packet: %s\n", line);
    }
    return has_failed(r);
}

static int replay(const struct options *o)
{
    uint64_t failures = 0;
    for (uint64_t i = 0; i < o->seeds && !(o->first && failures > 0); i++, plan.seed++)
        failures += replay_fails(o);
    return failures > 0;
}

static bool fails_alike(const struct plan *candidate)
{
    const struct result *r = run_plan(candidate, SILENT);
    shrinking_cpu_s += r->cpu_s;
    return strcmp(r->outcome.invariant, original.invariant) == 0;
}

static int shrink(void)
{
    original = run_plan(&plan, SILENT)->outcome;
    const size_t len = plan.len;
    if (!original.invariant[0]) {
        fprintf(stderr, "world: cannot shrink the plan, because it violates no invariant\n");
        return EXIT_FAILURE;
    }
    plan_shrink(&plan, fails_alike);
    printf("# %s: %s\n", original.invariant, run_plan(&plan, SILENT)->outcome.detail);
    plan_write(&plan, stdout);
    fprintf(stderr, "world: reduced %zu actions to %zu in %.1f CPU s\n", len, plan.len, shrinking_cpu_s);
    return EXIT_SUCCESS;
}

static void count_faults(struct fault_count counts[FAULT_VERBS_MAX], const struct plan *p)
{
    for (const struct action *a = p->actions; a < p->actions + p->len; a++) {
        struct fault_count *c = counts;
        if (!a->is_packet_fault)
            continue;
        while (c->verb && c->verb != a->verb && c < counts + FAULT_VERBS_MAX - 1)
            c++;
        c->verb = a->verb;
        c->applied++;
        c->ineffective += a->hits == 0;
    }
}

static int sweep(const char *range, const struct options *o)
{
    struct fault_count counts[FAULT_VERBS_MAX] = {{0}};
    uint64_t first = 0, runs = 0, failures = 0;
    double cpu_s = 0;
    const char *rest = parse_number(&first, range);
    uint64_t last = first;
    if (rest && *rest == '-')
        rest = parse_number(&last, rest + 1);
    if (!rest || *rest || last < first) {
        fprintf(stderr, "world: invalid seeds '%s': expected a number or a range such as 1-100\n", range);
        return EXIT_USAGE;
    }
    for (; runs <= last - first && !(o->first && failures > 0); runs++) {
        o->generate(&plan, first + runs, o->nodes);
        const struct result *r = run_plan(&plan, QUIET);
        if (has_failed(r) || o->verbose)
            print_result(r);
        failures += has_failed(r);
        cpu_s += r->cpu_s;
        count_faults(counts, &r->plan);
    }
    for (const struct fault_count *c = counts; c < counts + FAULT_VERBS_MAX && c->verb; c++)
        printf("%s: %u of %u faults never affected a packet\n", c->verb->name, c->ineffective, c->applied);
    printf("%" PRIu64 " of %" PRIu64 " seeds failed, in %.1f CPU s\n", failures, runs, cpu_s);
    return failures > 0;
}

static bool parse_options(struct options *o, int argc, char **argv)
{
    static const struct option names[] = {
        {"nodes", required_argument, NULL, 'n'}, {"seeds", required_argument, NULL, 's'},
        {"first", no_argument, NULL, 'f'},       {"mainline", no_argument, NULL, 'm'},
        {"bursts", no_argument, NULL, 'b'},      {"rotate", no_argument, NULL, 'r'},
        {"rekey", no_argument, NULL, 'k'},       {"history", no_argument, NULL, 'y'},
        {"fleet", no_argument, NULL, 'd'},       {"disks", no_argument, NULL, 'D'},
        {"queue", no_argument, NULL, 'q'},       {0}};
    o->generate = generate_plan;
    for (int option = 0; (option = getopt_long(argc, argv, "v", names, NULL)) != -1;) {
        uint64_t number = 0;
        const char *rest = option == 'n' || option == 's' ? parse_number(&number, optarg) : NULL;
        if (option == 'v')
            o->verbose++;
        else if (option == 'm')
            o->generate = generate_mainline_plan;
        else if (option == 'r')
            o->generate = generate_rotation_plan;
        else if (option == 'b')
            o->generate = generate_bursts_plan;
        else if (option == 'k')
            o->generate = generate_rekey_plan;
        else if (option == 'd')
            o->generate = generate_fleet_plan;
        else if (option == 'y')
            o->generate = generate_history_plan;
        else if (option == 'q')
            o->generate = generate_queue_plan;
        else if (option == 'D')
            o->generate = generate_disk_plan;
        else if (option == 'f')
            o->first = true;
        else if (option == 's' && rest && !*rest && number > 0)
            o->seeds = number;
        else if (option == 'n' && rest && !*rest && number >= 3 && number <= MACHINES_MAX)
            o->nodes = (unsigned)number;
        else
            return false;
    }
    return argc - optind == 2;
}

int main(int argc, char **argv)
{
    struct options o = {.seeds = 1};
    const char *command = parse_options(&o, argc, argv) ? argv[optind] : "";
    plan_set_verbs(run_verbs());
    if (strcmp(command, "sweep") == 0)
        return sweep(argv[optind + 1], &o);
    if (strcmp(command, "replay") != 0 && strcmp(command, "shrink") != 0 && strcmp(command, "plan") != 0) {
        fputs(usage, stderr);
        return EXIT_USAGE;
    }
    if (!load_plan(argv[optind + 1], &o))
        return EXIT_USAGE;
    if (strcmp(command, "plan") != 0)
        return strcmp(command, "replay") == 0 ? replay(&o) : shrink();
    plan_write(&plan, stdout);
    return EXIT_SUCCESS;
}
