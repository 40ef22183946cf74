/* cli/sim/commands.c - `ghostnet sim ...`: commands, their options and what their help says. */
#include "cli/sim/cli_sim.h"

static const struct gn_cli_option sim_options[] = {
    {"fidelity", 0, "LEVEL",
     "model (default); sealed: real datagrams and signatures; quic: streams in real packets, too"},
    {"nodes", 0, "N", "how many nodes, 20 to 1048576 (default: the scenario's)"},
    {"seed", 0, "S", "everything random follows from it (default 1)"},
    {"duration", 0, "T", "virtual time of the measured part, from 1m on (default: the scenario's)"},
    {"memory", 0, "SIZE", "end the run when the world would take more than this"},
    {"threads", 0, "N",
     "share the nodes among so many threads (default: all processors from 20000 nodes on, else one)"},
    {"warm", 0, NULL, "begin with a network that has grown, instead of one node after the other"},
    {"record", 0, "FILE", "write the plan of the run"},
    {"keep", 0, "FILE", "where a run that fails writes its plan (default: a new file in the current folder)"},
    {"only-plan", 0, NULL, "write the plan, and do not run it"},
    {"ladder", 0, "FILE", "write a hash of all nodes for each virtual second: `sim diff` compares them"},
    {"events-of", 0, "SECOND", "and all events of this second"},
    {"report", 0, "FILE", "write a report: a page (.html) or a document (.json); may be given for both"},
    {"baseline", 0, "FILE", "compare in the report with this one (.json) of another run"},
    {0},
};

static const struct gn_cli_option replay_options[] = {
    {"threads", 0, "N", "as for `sim run`"},
    {"memory", 0, "SIZE", "end the run when the world would take more than this"},
    {"latency", 0, "FILE", "the matrix of latencies, when the run had one"},
    {"ladder", 0, "FILE", "write a hash of all nodes for each virtual second: `sim diff` compares them"},
    {"events-of", 0, "SECOND", "and all events of this second"},
    {"force", 0, NULL, "also a plan of another build, which need not go the same way"},
    {"report", 0, "FILE", "write a report: a page (.html) or a document (.json); may be given for both"},
    {"baseline", 0, "FILE", "compare in the report with this one (.json) of another run"},
    {"explain", 0, NULL, "of what a node has recorded: each step to reach a peer, as `connect --explain` tells them"},
    {0},
};

static const struct gn_cli_option shrink_options[] = {
    {"output", 'o', "FILE", "write the small plan to this file"},
    {"budget", 0, "T", "end after so much real time (default 10m)"},
    {"runs", 0, "N", "end after so many runs"},
    {"memory", 0, "SIZE", "runs that would take more than this count as ones that do not fail"},
    {"latency", 0, "FILE", "the matrix of latencies, when the run had one"},
    {"force", 0, NULL, "also a plan of another build"},
    {0},
};

static const struct gn_cli_option fork_options[] = {
    {"at", 0, "T,T,...", "moments of virtual time (default: eight, up to the plan's failure or end)"},
    {"branches", 0, "N", "from each moment (default 20)"},
    {"jobs", 'j', "N", "so many branches at once, 1 to 64 (default: one for each processor)"},
    {"plans", 0, "FOLDER", "where plans of failing branches go (default: nowhere)"},
    {"memory", 0, "SIZE", "of the run and of each branch"},
    {"latency", 0, "FILE", "the matrix of latencies, when the run had one"},
    {"force", 0, NULL, "also a plan of another build"},
    {0},
};

static const struct gn_cli_option diff_options[] = {
    {"memory", 0, "SIZE", "of each run"},
    {"latency", 0, "FILE", "the matrix of latencies, when the runs had one"},
    {"force", 0, NULL, "also plans of another build"},
    {0},
};

static const struct gn_cli_option sweep_options[] = {
    {"fidelity", 0, "LEVEL", "as for `sim run`"},
    {"seeds", 0, "A..B", "from the first to the last (default 1..10)"},
    {"jobs", 'j', "N", "so many runs at once, 1 to 64 (default: one for each processor)"},
    {"plans", 0, "FOLDER", "where plans of failing seeds go (default: the current folder)"},
    {"nodes", 0, "N", "as for `sim run`"},
    {"duration", 0, "T", "as for `sim run`"},
    {"warm", 0, NULL, "as for `sim run`"},
    {"memory", 0, "SIZE", "of each run, as for `sim run`"},
    {0},
};

static const struct gn_cli_option compare_options[] = {
    {"fidelity", 0, "LEVEL", "as for `sim run`"},
    {"seeds", 0, "A..B", "from the first to the last (default 1..10)"},
    {"jobs", 'j', "N", "so many runs at once, 1 to 64 (default: one for each processor)"},
    {"plans", 0, "FOLDER", "where plans of failing seeds go (default: the current folder)"},
    {"nodes", 0, "N", "as for `sim run`"},
    {"duration", 0, "T", "as for `sim run`"},
    {"warm", 0, NULL, "as for `sim run`"},
    {"memory", 0, "SIZE", "of each run, as for `sim run`"},
    {0},
};

const struct gn_cli_command gn_cli_sim_commands[] = {
    {"sim run", "SCENARIO|FILE.ini", "simulate a network in virtual time",
     "Runs many nodes of this program's own overlay in one process, without a clock or a socket: the same seed gives\n"
     "the same run, to the last event, on every machine. Nodes join, users work, things fail as the scenario says,\n"
     "and invariants are checked all the time; a violation is told with its time and nodes, and the exit code is 1.\n"
     "Then the plan of the run, which is all that was done to it, is written to a new file in the current folder.",
     sim_options, 1, 1, gn_cli_sim_run},
    {"sim replay", "PLAN|JOURNAL", "repeat a recorded run, or a recorded node",
     "A plan is what `sim run --record FILE` wrote, or a run that failed, or `sim shrink`: it leads to the same "
     "events\n"
     "and the same trace hash. One entry a line: when, at which place, what; it may be changed by hand.\n"
     "Of a file that `ghostnet run --record FILE` wrote all that this one node heard is repeated, and must lead to "
     "the\n"
     "routing table that it had, and to the same steps wherever it tried to reach a peer; --explain tells them.",
     replay_options, 1, 1, gn_cli_sim_replay},
    {"sim shrink", "PLAN", "make a failing plan small",
     "Runs the plan again and again with less in it - a shorter time, fewer faults, nodes and operations, a better\n"
     "network - and keeps what still violates the same invariant with the same message but for its numbers. Ctrl-C, "
     "or\n"
     "the end of the budget, writes the smallest so far. The result goes to PLAN with .small.plan instead of .plan.",
     shrink_options, 1, 1, gn_cli_sim_shrink},
    {"sim fork", "PLAN", "when did a failure become inevitable?",
     "Runs the plan, and from a snapshot at each moment many branches to the end. The same is done to each, but with\n"
     "other luck: other packets are lost and late, nodes draw other numbers. A line for each moment says how many\n"
     "branches violate an invariant; where that jumps, the failure was decided. Exit code 1: a branch failed.",
     fork_options, 1, 1, gn_cli_sim_fork},
    {"sim diff", "A B", "where two runs part",
     "A and B are two plans, which are run, or two ladders (of --ladder), perhaps of two machines or builds. Tells "
     "the\n"
     "first virtual second that differs, and of plans, or of ladders with the events of that second (--events-of), "
     "the\n"
     "first event that does, with its node. Exit code 0: they are the same; 1: they are not; 2 or more: they cannot "
     "be\n"
     "compared.",
     diff_options, 2, 2, gn_cli_sim_diff},
    {"sim sweep", "SCENARIO|FILE.ini", "run a scenario with many seeds",
     "A process for each seed, several at once, and a line for each: outcome, trace hash, figures. Seeds that fail\n"
     "leave their plans behind, as SCENARIO-SEED.plan in the folder of --plans; then the exit code is 1. A run that\n"
     "crashes is a failure too. Ctrl-C ends the runs and tells what there is.",
     sweep_options, 1, 1, gn_cli_sim_sweep},
    {"sim compare", "A B", "is B better than A?",
     "A and B are scenarios, which are swept with the same seeds, or files of what `sim sweep --json` printed, perhaps "
     "by\n"
     "two builds. Prints the mean of each figure, the difference of B, and where that lies with 99 % confidence, seed "
     "by\n"
     "seed. Better or worse is told only outside of the noise. Exit code 1: some figure of B is worse.",
     compare_options, 2, 2, gn_cli_sim_compare},
    {"sim merge", "FILE...", "join the results of many machines",
     "Each file has what `sim sweep --json` or `sim run --json` printed for some seeds of one scenario. Prints the "
     "table of\n"
     "all, or with --json one file in the order of seeds. Results of another build or other settings are refused; a "
     "seed\n"
     "that was run twice must have gone the same way. Exit code 1: a seed failed.",
     NULL, 1, 1000, gn_cli_sim_merge},
    {"sim cities", "", "the cities that regions are named after", "One a line, for `places` in the section [regions].",
     NULL, 0, 0, gn_cli_sim_cities},
    {"sim list", "", "the scenarios there are", "One line each: name, usual size, what happens.", NULL, 0, 0,
     gn_cli_sim_list},
    {"sim show", "SCENARIO|FILE.ini", "print a scenario as a file",
     "What a scenario does, knob by knob, each with its unit; what is not printed is off, or as usual. To make one of\n"
     "your own: `ghostnet sim show churn > mine.ini`, change it, `ghostnet sim run mine.ini`.",
     NULL, 1, 1, gn_cli_sim_show},
    {0},
};
