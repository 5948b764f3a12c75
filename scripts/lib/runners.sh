# Sourced by the test scripts after common.sh. Runs meson tests and pytest, counts their results, and
# removes whatever the tests leave behind. A script ends with `finish`.

work=$(mktemp -d -t ilion-test-XXXXXX)
export ILION_TEST_DIR=$work
# Without cached bytecode, each pytest worker spends ten CPU-seconds on rewriting assertions.
unset PYTHONDONTWRITEBYTECODE
passed=0 failed=0 skipped=0 runs=0
hang_s=${hang_s:-7200} # ends a run that hangs; far above what a slow machine needs

# Tests keep their nodes' pid files under $ILION_TEST_DIR; none may outlive them.
clean_up() {
    local file pid
    while IFS= read -r file; do
        pid=$(cat "$file" 2>/dev/null || true)
        if [ -n "$pid" ] && [[ $(readlink "/proc/$pid/exe" 2>/dev/null) == */iliond* ]]; then
            kill -KILL "$pid" 2>/dev/null || true
        fi
    done < <(find "$work" -name '*.pid')
    for file in data/clusters/test-*; do
        [ -z "${ran_pytest:-}" ] || [ ! -d "$file" ] || scripts/cluster destroy "${file##*/}" >/dev/null
    done
    rm -rf "$work"
}
trap clean_up EXIT
trap 'exit 130' INT TERM

# Runs a command. Sets $output to the file that it printed to, and $status.
run_limited() { # COMMAND...
    output=$work/$((++runs)).txt status=0
    timeout "$hang_s" "$@" >"$output" 2>&1 || status=$?
    ((status != 124)) || printf '\n%s did not end within %s s\n' "$1" "$hang_s" >>"$output"
}

# Adds the numbers that the patterns find in a summary. A run that failed counts at least one failure.
count() { # SUMMARY PASSED FAILED SKIPPED
    local bad
    bad=$(sum "$3" "$1")
    passed=$((passed + $(sum "$2" "$1")))
    failed=$((failed + (status && !bad ? 1 : bad)))
    skipped=$((skipped + $(sum "$4" "$1")))
}

sum() { # PATTERN TEXT
    { grep -oP "$1" <<<"$2" || true; } | awk '{ n += $1 } END { print n + 0 }'
}

run_meson() { # BUILD_DIR ARGUMENT...
    local summary
    run_limited meson test -C "$1" --print-errorlogs "${@:2}"
    summary=$(grep -E '^(Ok|Expected Fail|Fail|Unexpected Pass|Skipped|Timeout): +[0-9]+ *$' "$output" || true)
    if ((status)); then cat "$output"; else echo "$summary"; fi
    count "$summary" '^(Ok|Expected Fail): +\K\d+' '^(Fail|Timeout|Unexpected Pass): +\K\d+' '^Skipped: +\K\d+'
}

# Debian's Python packages belong to this interpreter, whichever comes first on the PATH.
run_pytest() { # ARGUMENT...
    local summary
    ran_pytest=true
    run_limited /usr/bin/python3 -m pytest -q -rfEs -p no:cacheprovider "$@"
    summary=$(grep -E '[0-9]+ (passed|failed|errors?|skipped).* in [0-9.]+s' "$output" | tail -n 1 || true)
    if ((status)); then cat "$output"; else grep '^SKIPPED' "$output" || true; echo "$summary"; fi
    count "$summary" '\d+(?= passed)' '\d+(?= failed| error)' '\d+(?= skipped)'
}

# Prints the counts as the last line, and fails if a test did. With CI set, a skip fails unless
# tests/allowed-skips.txt lists its reason.
finish() {
    local unexpected
    if [ -n "${CI:-}" ]; then
        unexpected=$(grep -hsE '^SKIPPED|^ *[0-9]+/[0-9]+ .* SKIP ' "$work"/*.txt |
            grep -vEf <(grep -vE '^(#|$)' tests/allowed-skips.txt) || true)
        if [ -n "$unexpected" ]; then
            printf '== skipped for a reason that tests/allowed-skips.txt does not list\n%s\n' "$unexpected"
            failed=$((failed + $(wc -l <<<"$unexpected")))
        fi
    fi
    echo "$passed passed, $failed failed, $skipped skipped"
    ((failed == 0))
}
