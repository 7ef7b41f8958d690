# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2034,SC2154
#
# Three candidates of one election, the leader killed, then a handover; each term must have one
# leader only, and a higher number than the term before. The history of terms is shown as the nodes tell it.

write_leader() {
    # What a leader does: say who leads and under which number, and work on until it is told to end.
    cat >"$directory/lead" <<'LEAD'
#!/bin/sh
echo "$REDLOCK_OWNER $REDLOCK_FENCING_TOKEN" >>"$1"
exec sleep 60
LEAD
    chmod +x "$directory/lead"
}

# Waits until so many terms have begun; the last is then of $leader.
wait_for_term() {
    local patience=400
    while [ "$(wc -l <"$directory/terms")" -lt "$1" ]; do
        patience=$((patience - 1))
        [ $patience -gt 0 ] || fail "term $1 did not begin within 20 s"
        sleep 0.05
    done
    leader=$(tail -n 1 "$directory/terms" | cut -d ' ' -f 1)
}

run_election() {
    local name began successor
    : >"$directory/terms"
    write_leader
    for name in alice bob carol; do
        "$redlock" elect --quiet --ttl 2s --identity $name leader -- "$directory/lead" "$directory/terms" \
            2>"$directory/$name.error" &
        worker_pids="$worker_pids $!"
        echo "$name $!" >>"$directory/candidates"
    done
    wait_for_term 1
    event - "three candidates; $leader leads"
    began=$(now)
    kill_worker "$directory/candidates" "$leader"
    killed_leader=$leader
    wait_for_term 2
    failover_seconds=$(seconds_since "$began")
    event - "$killed_leader killed (KILL), with its command; $leader leads after $failover_seconds s"
    for name in alice bob carol; do
        if [ $name != "$leader" ] && [ $name != "$killed_leader" ]; then successor=$name; fi
    done
    began=$(now)
    "$redlock" elect --ttl 2s --handover "$successor" leader || fail "$leader did not hand over to $successor"
    event - "$leader hands over to $successor, which takes the command $(seconds_since "$began") s"
    wait_for_term 3
    [ "$leader" = "$successor" ] || fail "$leader leads, and not $successor"
    awk 'NR > 1 && $2 <= last { exit 1 } { last = $2 }' "$directory/terms" ||
        fail "a term has a number that is not higher than that of the one before"
    echo
    "$redlock" elect --history leader | sed 's/^/  /'
    stop_workers
}

act_election() {
    title "Three candidates of one election"
    run_election
}
