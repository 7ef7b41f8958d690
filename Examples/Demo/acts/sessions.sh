# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2034,SC2154
#
# One buyer clicks in eight tabs at once, and two servers answer. Servers that write back the whole session must lose clicks, or
# the run proves nothing. The example shop must count every click that it has answered, though one server is killed. A sign-out
# must end a stolen copy of the cookie as well.

write_usual_click() {
    # As most stores of sessions do it: read all, change it, write all.
    cat >"$directory/click" <<'CLICK'
#!/bin/sh
echo in
cart=$(redis-cli -u "$1" get demo-session)
redis-cli -u "$1" set demo-session $((${cart:-0} + 1)) >/dev/null && echo out
CLICK
    chmod +x "$directory/click"
}

start_shop_server() {
    SHOP_NAME=$1 SHOP_PORT=0 SHOP_DATABASE=sqlite:$directory/shop.db SHOP_BANK=sqlite:$directory/bank.db \
        SHOP_PRINTERS=$directory SHOP_TTL=2 "$programs/ExampleShop" >"$directory/$1.said" 2>&1 &
    worker_pids="$worker_pids $!"
    echo "$1 $!" >>"$directory/shop-servers"
    wait_until grep -qs 'sells at' "$directory/$1.said"
}

# What the buyer does: the names of the servers, then the arguments of Examples/Demo/buyer.
visit() {
    local name addresses=''
    for name in ${1//,/ }; do addresses="$addresses,$(sed -n 's/.* sells at //p' "$directory/$name.said")"; done
    shift
    "$scripts/buyer" "${addresses#,}" "$directory/cookie" "$@" || fail "the buyer could not $1"
}

has_in_cart() {
    [ "$(visit second cart mug)" -ge "$1" ]
}

act_sessions() {
    local name kept answered unanswered
    workers=8 rounds=25
    title "$workers tabs of one buyer, $rounds clicks each, two servers; one is killed"
    write_usual_click
    start_workers usual "$directory/click" "${REDLOCK_REDIS%%,*}"
    finish_workers usual || fail "a click failed"
    kept=$(redis-cli -u "${REDLOCK_REDIS%%,*}" get demo-session)
    [ "$kept" -lt $((workers * rounds)) ] || fail "no click was lost, so this run can prove nothing"
    event - "servers that write back the whole session: ${red}$kept of $((workers * rounds))${plain} in the cart"

    for name in first second; do start_shop_server $name; done
    visit second sign-in ada
    visit first,second click mug $workers $rounds >"$directory/clicks" &
    wait_until has_in_cart $((workers * rounds / 4))
    kill_worker "$directory/shop-servers" first
    wait $! || fail "a click was refused"
    read -r answered unanswered <"$directory/clicks"
    kept=$(visit second cart mug)
    # A click without an answer may have been counted or not.
    [ "$kept" -ge "$answered" ] && [ "$kept" -le $((answered + unanswered)) ] ||
        fail "$kept mugs are in the cart after $answered clicks with an answer and $unanswered without"
    event - "SessionManagement: ${green}$kept in the cart${plain}, of $answered clicks with an answer and $unanswered cut off by the kill"

    cp "$directory/cookie" "$directory/stolen"
    [ "$(visit second user)" = ada ] || fail "ada is not signed in"
    visit second sign-out
    cp "$directory/stolen" "$directory/cookie"
    [ -z "$(visit second user)" ] || fail "the copy of the cookie is still signed in"
    event - "ada signs out: a copy of her cookie is worth nothing"
    stop_workers
}
