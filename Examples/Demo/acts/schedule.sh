# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2034,SC2154
#
# Two workers run the task of a crontab each second. One is killed in a run: the other must repeat that run and do
# the rest, so that each time is in the account with a success.

write_crontab() {
    # The task says which time it is about, by which worker and under which number. A killed worker takes it along.
    cat >"$directory/report" <<'REPORT'
#!/bin/sh
echo "begin $REDLOCK_SCHEDULED_FOR $REDLOCK_OWNER $REDLOCK_FENCING_TOKEN" >>"$1"
sleep 0.5
echo "end $REDLOCK_SCHEDULED_FOR" >>"$1"
REPORT
    chmod +x "$directory/report"
    cat >"$directory/crontab" <<CRONTAB
#: name=report at-least-once=3
* * * * * '$directory/report' '$directory/reports'
CRONTAB
}

# Waits until so many of the times that run again have such a line in the log of the task.
wait_for_reports() {
    local patience=400 times='$1 == kind && $2 < now { print $2 }'
    while [ "$(awk -v kind="$1" -v now="$asked" "$times" "$directory/reports" | sort -u | wc -l)" -lt "$2" ]; do
        patience=$((patience - 1))
        [ $patience -gt 0 ] || fail "the task did not $1 for $2 times within 20 s"
        sleep 0.05
    done
}

run_schedule() {
    local name answer count killed other lost
    export REDLOCK_LEDGER=sqlite:$directory/ledger
    : >"$directory/reports"
    : >"$directory/workers"
    write_crontab
    for name in alice bob; do
        "$redlock" schedule run --ttl 2s --worker $name "$directory/crontab" >"$directory/$name.said" 2>&1 &
        worker_pids="$worker_pids $!"
        echo "$name $!" >>"$directory/workers"
        until grep -qs ready "$directory/$name.said"; do
            kill -0 $! 2>/dev/null || fail "$name did not start: $(cat "$directory/$name.said")"
            sleep 0.05
        done
    done
    # A crontab knows no seconds: the last minutes run again, one each second.
    asked=$(date -u +%Y-%m-%dT%H:%M:%SZ)
    answer=$("$redlock" schedule backfill report --from 8m --pace 1s --json) || fail "the task cannot be run again"
    count=$(echo "$answer" | sed 's/.*"count":\([0-9]*\).*/\1/')
    event - "alice and bob are ready; report runs for each of the last $count minutes, one a second"
    wait_for_reports begin 3
    killed=$(tail -n 1 "$directory/reports" | cut -d ' ' -f 3)
    other=$([ "$killed" = alice ] && echo bob || echo alice)
    kill_worker "$directory/workers" "$killed"
    event - "$killed killed (KILL) in a run, with its command"
    wait_for_reports end 3
    event - "$other has repeated that run"
    wait_for_reports end "$count"
    stop_workers
    event - "all $count minutes are done"
    awk '$1 == "begin" { if ($4 <= last) exit 1; last = $4 }' "$directory/reports" ||
        fail "a run has a fencing token that is not higher than that of the one before"
    echo
    "$redlock" schedule runs report >"$directory/account" || fail "the account cannot be read"
    sed 's/^/  /' "$directory/account"
    lost=$(grep -c 'lost' "$directory/account")
    [ "$lost" = 1 ] || fail "$lost runs were lost, and one worker was killed"
}

act_schedule() {
    title "A task of a crontab, two workers, one killed while it runs"
    run_schedule
}
