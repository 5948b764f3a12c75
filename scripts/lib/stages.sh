# Sourced after common.sh by the scripts that run other test scripts as their stages. A stage's last
# line counts its tests. All stages run, also after one has failed. A script ends with `finish_stages`.

stages=$(mktemp -d -t ilion-stages-XXXXXX)
trap 'rm -rf "$stages"' EXIT
# Bash makes a background job ignore Ctrl-C. With job control it has a process group that can be stopped.
trap 'for job in $(jobs -p); do kill -- "-$job"; done; wait; exit 130' INT TERM

# Runs each command, and records its counts and its time.
run_stages() { # COMMAND...
    local stage output status passed failed skipped TIMEFORMAT='%0R %0U %0S'
    for stage in "$@"; do
        output=$(mktemp -p "$stages") status=0 passed=0 failed=0 skipped=0
        echo "==== $stage"
        # In a subshell, the time does not include a background job that ends meanwhile.
        (time $stage 2>&1 </dev/null | tee "$output") 2>"$output.time" || status=$?
        if [[ $(tail -n 1 "$output") =~ ^([0-9]+)\ passed,\ ([0-9]+)\ failed,\ ([0-9]+)\ skipped$ ]]; then
            passed=${BASH_REMATCH[1]} failed=${BASH_REMATCH[2]} skipped=${BASH_REMATCH[3]}
        fi
        echo "$passed $((status && !failed ? 1 : failed)) $skipped $status $(<"$output.time") $stage" >>"$stages/results"
    done
}

# The same in the background, for stages that only compute. They yield to the tests that wait for
# nodes, but still get their share of a busy machine. finish_stages prints their output.
run_stages_beside() { # COMMAND...
    set -m
    (renice -n 5 -p $BASHPID >/dev/null && run_stages "$@") >"$stages/beside" &
    set +m
    beside=$!
}

# Prints the time of each stage, and the sum of their counts as the last line. Fails if a stage did.
finish_stages() {
    wait "$beside"
    cat "$stages/beside"
    echo "==== $script: $SECONDS s in all"
    awk '{ passed += $1; failed += $2; skipped += $3; status = $4; seconds = $5; cpu = $6 + $7; sub(/^([0-9]+ )+/, "")
           printf "%6d s %6d CPU-s  exit status %d  %s\n", seconds, cpu, status, $0 }
         END { printf "%d passed, %d failed, %d skipped\n", passed, failed, skipped; exit failed > 0 }' "$stages/results"
}
