# shellcheck shell=bash
# libstudy.sh - the steps that the trials of the simulator's job files share.

# Runs a sweep into the folder `reference`, prepares the same sweep in `study`, and deletes the original inputs.
prepare_study() {
    local sweep=(ghostnet sim sweep study.ini --set "overlay.k=8,16" --set "overlay.alpha=1,3" --seeds 1..6 -q)
    printf '2,80\n80,2\n' >rtt.csv
    printf '[scenario]\nlike = churn\nnodes = 60\nduration = 10m\n[network]\nlatency = rtt.csv\n' >study.ini
    "${sweep[@]}" --out reference
    "${sweep[@]}" --out study --prepare
    rm study.ini rtt.csv
}

# kill_one_task DIR: kills the task of shard 1 after it has saved a run in DIR, which is relative to the task's folder.
# pgrep sees only the processes of this trial.
kill_one_task() {
    local task pattern='^ghostnet sim sweep .*--shard 1/'
    interval=0.1 wait_for "the task of shard 1" pgrep -f "$pattern"
    task=$(pgrep --oldest -f "$pattern")
    interval=0.05 wait_for "the task's first result" test -e "/proc/$task/cwd/$1/runs/1-2.json"
    kill -KILL "$task"
    echo "ok      killed the task of shard 1"
}

expect_missing_runs() {
    ! ghostnet sim report study >/var/log/report.log 2>&1 || fail "the report passes although a task was killed"
    grep -q 'are missing' /var/log/report.log || fail "the report names no missing runs: $(cat /var/log/report.log)"
    echo "ok      $(tail -n 1 /var/log/report.log)"
}

# Saves the checksums of the results. They include measured times, so a repeated run would change its checksum.
remember_results() { sha256sum study/runs/*.json >results.sha256; }

expect_reference_report() {
    local folder
    sha256sum --check --quiet results.sha256 || fail "a finished run was repeated"
    for folder in reference study; do
        ghostnet sim report "$folder" -q >"$folder/table.txt"
        ghostnet sim report "$folder" -q --json | jq -S 'del(.wall_s, .events_per_s, .measured)' >"$folder/results.json"
    done
    diff -r --exclude runs --exclude plans reference study || fail "the reports differ"
    echo "ok      the resumed sweep has the results, tables and plots of the uninterrupted sweep"
}
