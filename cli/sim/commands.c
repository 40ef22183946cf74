/* cli/sim/commands.c - the table of `ghostnet sim` commands, with their options and help texts. */
#include "cli/sim/cli_sim.h"

static const struct gn_cli_option show_options[] = {
    {"set", 0, "NAME=VALUE", "change a setting, such as network.loss=1%; repeat the option for more settings"},
    {0},
};

static const struct gn_cli_option sim_options[] = {
    {"set", 0, "NAME=VALUE", "change a setting, such as network.loss=1%; repeat the option for more settings"},
    {"fidelity", 0, "LEVEL",
     "level of detail: model (default), sealed (with real encryption and signatures), quic (also with real QUIC "
     "streams) or whole (complete nodes, which can run your own program)"},
    {"nodes", 0, "N", "number of nodes, 20 to 1048576, or 2 to 1000 whole nodes (default: set by the scenario)"},
    {"seed", 0, "S", "random seed; the same seed gives the same run (default 1)"},
    {"duration", 0, "T", "simulated duration, at least 1m (default: set by the scenario)"},
    {"memory", 0, "SIZE", "stop the run if the simulation needs more memory than this"},
    {"threads", 0, "N", "number of threads (default: one per CPU for 20000 nodes or more, otherwise one)"},
    {"warm", 0, NULL, "start with full routing tables instead of joining the nodes one by one"},
    {"record", 0, "FILE", "write the run's plan (its list of actions) to this file, for `sim replay`"},
    {"failed-plan", 0, "FILE",
     "file to which the plan is written if the run fails (default: a new file in the current folder)"},
    {"keep-folders", 0, NULL, "keep the folders of whole nodes after the run, and print their location"},
    {"only-plan", 0, NULL, "write the plan to the --record file without running it"},
    {"ladder", 0, "FILE", "write a digest file for `sim diff`, with one state hash per virtual second"},
    {"events-of", 0, "SECOND", "also write every event of this second to the --ladder file"},
    {"report", 0, "FILE", "write a report in HTML (.html) or JSON (.json); repeat the option to get both"},
    {"baseline", 0, "FILE", "compare the run with this earlier JSON report; requires --report"},
    {"operations", 0, "FILE", "write a CSV file with one row per operation"},
    {"copies", 0, "FILE", "write a CSV file with the number of copies of each value over time"},
    {"copies-every", 0, "T", "time between two counts for --copies (default: 1/72 of the duration)"},
    {0},
};

static const struct gn_cli_option replay_options[] = {
    {"program", 0, "FILE", "run this Python program instead of the one that the plan names"},
    {"keep-folders", 0, NULL, "keep the folders of whole nodes after the run, and print their location"},
    {"threads", 0, "N", "number of threads (default: one per CPU for 20000 nodes or more, otherwise one)"},
    {"memory", 0, "SIZE", "stop the run if the simulation needs more memory than this"},
    {"latency", 0, "FILE", "file with the latency table, which is required if the recorded run used one"},
    {"ladder", 0, "FILE", "write a digest file for `sim diff`, with one state hash per virtual second"},
    {"events-of", 0, "SECOND", "also write every event of this second to the --ladder file"},
    {"force", 0, NULL, "accept a plan from a different build, although the run may differ"},
    {"report", 0, "FILE", "write a report in HTML (.html) or JSON (.json); repeat the option to get both"},
    {"baseline", 0, "FILE", "compare the run with this earlier JSON report; requires --report"},
    {"operations", 0, "FILE", "write a CSV file with one row per operation"},
    {"copies", 0, "FILE", "write a CSV file with the number of copies of each value over time"},
    {"copies-every", 0, "T", "time between two counts for --copies (default: 1/72 of the duration)"},
    {"explain", 0, NULL,
     "when replaying a real node's recording, print each connection step, as `connect --explain` does"},
    {0},
};

static const struct gn_cli_option shrink_options[] = {
    {"output", 'o', "FILE", "write the reduced plan to this file"},
    {"budget", 0, "T", "stop after this much real time (default 10m)"},
    {"jobs", 'j', "N", "runs to do in parallel, 1 to 64 (default: one per CPU)"},
    {"program", 0, "FILE", "run this Python program instead of the one that the plan names"},
    {"runs", 0, "N", "stop after this many runs"},
    {"memory", 0, "SIZE", "memory limit for each run; a run that exceeds it is treated as not failing"},
    {"latency", 0, "FILE", "file with the latency table, which is required if the recorded run used one"},
    {"force", 0, NULL, "accept a plan from a different build"},
    {0},
};

static const struct gn_cli_option fork_options[] = {
    {"at", 0, "T,T,...", "virtual times at which to branch (default: eight points before the plan fails or ends)"},
    {"branches", 0, "N", "number of branches from each point in time (default 20)"},
    {"jobs", 'j', "N", "branches to run in parallel, 1 to 64 (default: one per CPU)"},
    {"plans", 0, "FOLDER", "folder for the plans of failed branches (default: do not save them)"},
    {"memory", 0, "SIZE", "memory limit for the run and for each branch"},
    {"latency", 0, "FILE", "file with the latency table, which is required if the recorded run used one"},
    {"force", 0, NULL, "accept a plan from a different build"},
    {0},
};

static const struct gn_cli_option diff_options[] = {
    {"memory", 0, "SIZE", "memory limit for each run"},
    {"latency", 0, "FILE", "file with the latency table, which is required if the recorded runs used one"},
    {"force", 0, NULL, "accept plans from a different build"},
    {0},
};

/* clang-format off */
#define STUDY_OUTPUTS \
    {"csv", 0, "FILE", "write the metrics of each run to this CSV file"}, \
    {"summary", 0, "FILE", "write the mean and the 95% confidence interval of each metric to this CSV file"}, \
    {"report", 0, "FILE", "write an HTML page that plots each metric against the first varied setting"}, \
    {"svg", 0, "FOLDER", "save each plot as an SVG file in this folder"}, \
    {"plot", 0, "Y:X", "also plot one metric against another, such as lookup-latency-p50:traffic-per-node"}
/* clang-format on */

static const struct gn_cli_option study_options[] = {STUDY_OUTPUTS, {0}};

static const struct gn_cli_option sweep_options[] = {
    {"set", 0, "NAME=A,B,C",
     "vary a setting, such as churn.rate=5%/h,20%/h; repeat the option to run all combinations"},
    {"out", 0, "DIR", "save the settings and each finished run in this folder, and skip the runs that it already has"},
    {"prepare", 0, NULL, "create the --out folder without running anything"},
    {"shard", 0, "I/N", "do only part I of N parts; number the parts from 0 or from 1"},
    STUDY_OUTPUTS,
    {"fidelity", 0, "LEVEL", "level of detail: model (default), sealed, quic or whole; see `sim run`"},
    {"seeds", 0, "A..B", "range of random seeds to run (default 1..10)"},
    {"jobs", 'j', "N", "seeds to run in parallel, 1 to 64 (default: one per CPU)"},
    {"plans", 0, "FOLDER",
     "folder for the plans of failed seeds (default: the current folder, or DIR/plans with --out)"},
    {"nodes", 0, "N", "number of nodes (default: set by the scenario)"},
    {"duration", 0, "T", "simulated duration (default: set by the scenario)"},
    {"warm", 0, NULL, "start with full routing tables instead of joining the nodes one by one"},
    {"memory", 0, "SIZE", "memory limit for each run"},
    {0},
};

static const struct gn_cli_option compare_options[] = {
    {"set", 0, "NAME=VALUE", "change a setting in both scenarios, such as network.loss=1%"},
    {"fidelity", 0, "LEVEL", "level of detail: model (default), sealed, quic or whole; see `sim run`"},
    {"seeds", 0, "A..B", "range of random seeds to run (default 1..10)"},
    {"jobs", 'j', "N", "seeds to run in parallel, 1 to 64 (default: one per CPU)"},
    {"plans", 0, "FOLDER", "folder for the plans of failed seeds (default: the current folder)"},
    {"nodes", 0, "N", "number of nodes (default: set by the scenario)"},
    {"duration", 0, "T", "simulated duration (default: set by the scenario)"},
    {"warm", 0, NULL, "start with full routing tables instead of joining the nodes one by one"},
    {"memory", 0, "SIZE", "memory limit for each run"},
    {0},
};

const struct gn_cli_command gn_cli_sim_commands[] = {
    {"sim run", "SCENARIO|FILE.ini", "simulate a network in virtual time",
     "Runs many ghostnet nodes in one process, with a simulated clock and network. The same seed gives exactly the\n"
     "same run on every machine. The scenario defines the workload and the faults. Invariants are checked throughout.\n"
     "If an invariant is violated, the violation is printed, the exit code is 1, and the run's plan (the list of all\n"
     "its actions) is written to a new file in the current folder.",
     sim_options, 1, 1, gn_cli_sim_run},
    {"sim replay", "PLAN|JOURNAL", "replay a recorded simulation or a real node's journal",
     "A plan is written by `sim run --record FILE`, by a failed run or by `sim shrink`. Replaying it gives the same\n"
     "events and the same trace hash. Each line has a time, a node and an action, and you can edit it by hand.\n"
     "A journal is written by `ghostnet run --record FILE` and holds everything that one real node received. The "
     "replay\n"
     "must produce the same routing table and the same connection steps as that node. --explain prints the steps.",
     replay_options, 1, 1, gn_cli_sim_replay},
    {"sim shrink", "PLAN", "reduce a failing plan to a minimal one",
     "Runs the plan repeatedly with less time, fewer faults, fewer nodes and fewer operations. A reduction is kept if\n"
     "the run still violates the same invariant with the same message, ignoring numbers. For whole nodes, the same\n"
     "check must fail, or the same line must raise an exception. On Ctrl-C, or when the budget is used up, the\n"
     "smallest plan so far is written. The result of NAME.plan is written to NAME.small.plan.",
     shrink_options, 1, 1, gn_cli_sim_shrink},
    {"sim fork", "PLAN", "find the point at which a failure became inevitable",
     "Restarts the plan from several points in time, with different random numbers in each branch, so that different\n"
     "packets are lost or delayed. For each point it prints how many branches violate an invariant. The failure "
     "became\n"
     "inevitable where that number jumps. The exit code is 1 if any branch failed.",
     fork_options, 1, 1, gn_cli_sim_fork},
    {"sim diff", "A B", "find the first difference between two runs",
     "A and B are either two plans or two digest files from --ladder, such as files from two machines. Plans are run\n"
     "first. Prints the first virtual second that differs. It also prints the first event that differs, unless the\n"
     "digest files were written without --events-of for that second. The exit code is 0 if the runs are the same,\n"
     "1 if they differ, and 2 or more if they cannot be compared.",
     diff_options, 2, 2, gn_cli_sim_diff},
    {"sim sweep", "[SCENARIO|FILE.ini]", "run a scenario with many seeds and settings",
     "Runs the seeds in parallel processes, and prints how many seeds meet each [pass] criterion, followed\n"
     "by the main metrics. A sweep without lists of values first prints one row per seed. If a run fails or\n"
     "crashes, its plan is saved as SCENARIO-SEED.plan in the --plans folder, and the exit code is 1.\n"
     "Each --set option can list up to 32 values. The seeds then run with each combination of values, and\n"
     "the plans of the Nth combination are named SCENARIO-N-SEED.plan. A different earlier plan with\n"
     "such a name is kept as NAME.plan.1, NAME.plan.2 and so on.\n"
     "With --out, an interrupted sweep continues when you repeat the command. The folder has copies of all\n"
     "inputs, so `sim sweep --out DIR` without a scenario continues the sweep on any machine.\n"
     "To extend a sweep, repeat the command with more seeds or values.",
     sweep_options, 0, 1, gn_cli_sim_sweep},
    {"sim report", "DIR", "write the tables and plots of a sweep",
     "Reads the folder of `sim sweep --out`, and prints how many seeds meet each [pass] criterion. The mean\n"
     "of each metric follows, with its 95% confidence interval. --json prints one result per line instead.\n"
     "Unless you name other output files, writes runs.csv, summary.csv, report.html and plots/*.svg into\n"
     "DIR. The exit code is 1 if a run is missing or failed.",
     study_options, 1, 1, gn_cli_sim_report_study},
    {"sim compare", "A B", "compare two scenarios or two sets of results",
     "A and B are scenarios, which are run with the same seeds, folders of `sim sweep --out`, or files with\n"
     "the output of `sim sweep --json`. Runs are paired by seed. For each metric, the command prints both\n"
     "means, the difference B - A and its 99% confidence interval. B is called better or worse only if the\n"
     "interval excludes zero. The exit code is 1 if B is worse in any metric, if more runs of B failed, or\n"
     "if a run of A or B did not finish.",
     compare_options, 2, 2, gn_cli_sim_compare},
    {"sim merge", "FILE...", "combine sweep results from several machines",
     "Each file contains the output of `sim sweep --json` or `sim run --json`. Prints one table, or with\n"
     "--json one result per line, sorted by seed. All results must be from the same build and settings,\n"
     "and a seed that finished twice must have the same trace hash. The exit code is 1 if a run failed or\n"
     "did not finish. A gap between the seeds gives a warning.",
     study_options, 1, 1000, gn_cli_sim_merge},
    {"sim cities", "", "list the cities that a scenario can use as regions",
     "Prints one city per line. Use these names for `places` in the [regions] section of a scenario.", NULL, 0, 0,
     gn_cli_sim_cities},
    {"sim list", "", "list the built-in scenarios", "Prints the name, default size and description of each scenario.",
     NULL, 0, 0, gn_cli_sim_list},
    {"sim show", "SCENARIO|FILE.ini", "print a scenario in .ini format",
     "Prints the settings of a scenario. Settings that are not printed are off or have their defaults. To write your\n"
     "own scenario, run `ghostnet sim show churn > mine.ini`, edit the file, and run `ghostnet sim run mine.ini`.",
     show_options, 1, 1, gn_cli_sim_show},
    {0},
};
