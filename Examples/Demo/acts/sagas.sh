# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2034,SC2154
#
# 20 orders go over three services, each with a database of its own. The process that calls them is killed, and the bank
# too. Without sagas money must get lost, or the run proves nothing. With sagas, every mug and every cent must be there in the end.

# Starts a process of the shop in $shop: a name to kill it by, then its arguments.
start_in_shop() {
    local name=$1
    shift
    (cd "$shop" && exec "$programs/SagaDemo" "$@") &
    worker_pids="$worker_pids $!"
    echo "$name $!" >>"$shop/processes"
}

in_shop() {
    (cd "$shop" && "$programs/SagaDemo" "$@")
}

# Starts three new services. The bank holds its answers back, so that it is killed at the worst moment.
open_services() {
    local service
    shop=$directory/$1
    mkdir "$shop"
    : >"$shop/bank.stalls"
    for service in warehouse bank shop; do start_in_shop $service serve $service; done
    for service in warehouse bank shop; do wait_until test -S "$shop/$service.socket"; done
    goods=$(in_shop count) || fail "the goods cannot be counted"
}

kill_caller_and_bank() {
    wait_until test -e "$shop/bank.has-committed"
    kill_worker "$shop/processes" caller
    kill_worker "$shop/processes" bank
    rm "$shop/bank.stalls" "$shop/bank.socket"
    start_in_shop new-bank serve bank
    wait_until test -S "$shop/bank.socket"
    left=$(in_shop count) || fail "the goods cannot be counted"
}

all_orders_have_ended() {
    [ "$("$redlock" saga list --state completed --state compensated | grep -c order@1)" = 20 ]
}

run_orders() {
    local id
    open_services plain
    event - "a warehouse, a bank and a shop have $goods; the money is enough for 15 orders"
    start_in_shop caller improvise 20
    kill_caller_and_bank
    [ "${left#*and}" != "${goods#*and}" ] || fail "no money was lost without sagas, so the run proves nothing"
    event - "without sagas: caller and bank killed (KILL), and ${red}$left${plain} are left for good"
    stop_workers

    open_services sagas
    export REDLOCK_SAGAS=sqlite:$shop/log.db
    in_shop order 20 || fail "the orders were not started"
    start_in_shop caller coordinate first
    kill_caller_and_bank
    event - "with sagas: coordinator and bank killed (KILL), and $left are left for now"
    start_in_shop successor coordinate second
    wait_until all_orders_have_ended
    left=$(in_shop count)
    [ "$left" = "$goods" ] || fail "of $goods, $left are left"
    event - "a second coordinator has ended all orders: ${green}$left${plain}"
    echo
    "$redlock" saga stats | sed 's/^./  &/'
    echo
    # An order that was paid just before the crash.
    for id in $("$redlock" saga list --state completed | awk 'NR > 1 { print $1 }'); do
        "$redlock" saga show "$id" >"$shop/story"
        grep -q 'bank .*duplicate' "$shop/story" && break
    done
    sed -n '/^TIME/,$s/^/  /p' "$shop/story"
    stop_workers
}

act_sagas() {
    title "20 orders over three services and their databases; the caller and the bank are killed"
    run_orders
}
