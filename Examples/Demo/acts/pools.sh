# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2034,SC2154
#
# Four jobs want three boards, each behind a gate. One job is killed: its board must be cleaned before the next job gets
# it. A process that another job has left behind stands still and wakes up: the gate must refuse it.

write_lab() {
    # A board answers every line, and writes down what it was sent. It knows nothing of jobs.
    cat >"$directory/board" <<'BOARD'
use strict;
use warnings;
use IO::Socket::INET;

my ($port_path, $log_path) = @ARGV;
$SIG{CHLD} = "IGNORE";
my $server = IO::Socket::INET->new(LocalAddr => "127.0.0.1", Listen => 16) or die "no port: $!\n";
open(my $port, ">", "$port_path.new") or die "$port_path: $!\n";
print $port $server->sockport;
close $port;
rename("$port_path.new", $port_path);
while (my $client = $server->accept) {
    next if fork;
    $client->autoflush(1);
    while (my $line = <$client>) {
        open(my $log, ">>", $log_path) or die "$log_path: $!\n";
        print $log $line;
        close $log;
        print $client "ok\n";
    }
    exit 0;
}
BOARD
    # A job talks to its board for a while, as any program would. With "leave", a process stays behind that goes on with the
    # same connection when it is woken up.
    cat >"$directory/job" <<'JOB'
use strict;
use warnings;
use IO::Socket::INET;
use POSIX qw(setsid);

my ($name, $seconds, $log_path, $way) = @ARGV;
my ($token, $unit) = @ENV{"REDLOCK_FENCING_TOKEN", "REDLOCK_UNIT_1"};
sub account { open(my $log, ">>", $log_path); print $log "$name $_[0] $unit\n"; close $log }
my $board = IO::Socket::INET->new($ENV{REDLOCK_UNIT_1_ADDRESS}) or die "$unit: $!\n";
$board->autoflush(1);
$SIG{PIPE} = "IGNORE";
sub talk { print $board "$token $name\n"; return defined(<$board>) }
account "begins";
if (($way // "") eq "leave" && !fork) {
    setsid;
    open(my $pid, ">", "$log_path.left.new");
    print $pid $$;
    close $pid;
    rename("$log_path.left.new", "$log_path.left");
    kill "STOP", $$;
    account(talk() ? "goes on with" : "is refused by the gate of");
    exit 0;
}
my $end = time + $seconds;
while (time < $end) { talk() or die "$unit does not answer\n"; select undef, undef, undef, 0.1 }
account "ends";
JOB
}

# Waits until a line stands in the account of the jobs.
wait_for_job() {
    local patience=600
    until grep -q "$1" "$directory/jobs"; do
        patience=$((patience - 1))
        [ $patience -gt 0 ] || fail "this did not happen within 30 s: $1; $(cat "$directory/jobs")"
        sleep 0.05
    done
}

start_job() {
    local name=$1 seconds=$2
    shift 2
    "$redlock" claim --quiet --ttl 2s --name "$name" board -- perl "$directory/job" "$name" "$seconds" "$directory/jobs" "$@" \
        2>"$directory/$name.error" &
    worker_pids="$worker_pids $!"
    echo "$name $!" >>"$directory/claimants"
}

run_lab() {
    local number board
    export REDLOCK_POOL_STORE=sqlite:$directory/pool
    : >"$directory/jobs"
    write_lab
    echo '[board] isolation' >"$directory/lab.pool"
    for number in 1 2 3; do
        perl "$directory/board" "$directory/port-$number" "$directory/board-$number.log" &
        worker_pids="$worker_pids $!"
        until [ -s "$directory/port-$number" ]; do sleep 0.05; done
        "$redlock" pool gate --unit board-$number --to "127.0.0.1:$(cat "$directory/port-$number")" --listen 127.0.0.1:0 \
            --state "$directory/gate-$number" >"$directory/gate-$number.said" 2>&1 &
        worker_pids="$worker_pids $!"
        until grep -qs listens "$directory/gate-$number.said"; do sleep 0.05; done
        echo "board-$number gate=$(sed 's/.* at //' "$directory/gate-$number.said")" >>"$directory/lab.pool"
    done
    "$redlock" pool define "$directory/lab.pool" >/dev/null || fail "the boards are not in the pool"
    "$redlock" pool cleaner --quiet board -c "echo cleaner cleans \$REDLOCK_UNITS >>'$directory/jobs'" &
    worker_pids="$worker_pids $!"
    event - "three boards behind gates, and a cleaner"
    start_job alice 60
    wait_for_job "alice begins"
    start_job bob 1 leave
    wait_for_job "bob begins"
    start_job carol 3
    wait_for_job "carol begins"
    start_job dave 1
    event - "alice, bob and carol have boards; dave waits"
    wait_for_job "dave ends"
    event - "bob has left a process behind, which stands still; dave has had the board since"
    kill -CONT "$(cat "$directory/jobs.left")"
    wait_for_job "bob is refused"
    event - "the process wakes up, and the gate refuses it"
    board=$(awk '/^alice begins/ { print $3 }' "$directory/jobs")
    kill_worker "$directory/claimants" alice
    event - "alice killed (KILL), with her job: nothing says what she left on $board"
    wait_for_job "cleaner cleans $board"
    event - "$board is cleaned, and free again"
    wait_for_job "carol ends"
    echo
    "$redlock" pool list | sed 's/^/  /'
    for number in 1 2 3; do
        awk '$1 < last { exit 1 } { last = $1 }' "$directory/board-$number.log" ||
            fail "board-$number has heard of a job after the next one had begun"
    done
    grep -q 'goes on' "$directory/jobs" && fail "a job went on with a board that was not its own any more"
    stop_workers
}

act_pools() {
    title "Four jobs, three boards behind gates; one job is killed, and one leaves a process behind"
    run_lab
}
