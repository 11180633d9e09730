#!/usr/bin/env bash
# Starts three processes, orders through each, kills the leader, and checks that every order is still reserved: bash try.sh
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")"
program=service/bin/Release/net10.0/shop
[ -x "$program" ] || dotnet build -c Release service
trap '{ kill -9 $(jobs -p); wait; } 2> /dev/null' EXIT
rm -rf data

start() {
    "$program" --contentRoot="$PWD/service" --urls="http://127.0.0.1:513$1" \
        --Cluster:Host=127.0.0.1 --Cluster:Port="414$1" --Cluster:Seeds=127.0.0.1:4141,127.0.0.1:4142,127.0.0.1:4143 \
        --Raft:AutoInit=true \
        --Raft:ServerId="s$1" --Raft:Servers=s1@127.0.0.1:4131,s2@127.0.0.1:4132,s3@127.0.0.1:4133 >> "s$1.log" 2>&1 &
    pids[$1]=$!
}
get() { curl -fsS --retry 120 --retry-delay 1 --retry-all-errors "${@:3}" "http://127.0.0.1:513$1$2" 2> /dev/null; }
buy() { get "$1" "/carts/cart-$2/orders/order-$2?item=tea" -X PUT; }

for process in 1 2 3; do start "$process"; done
for process in 1 2 3; do get "$process" /ready > /dev/null; done
until get 1 /display | grep -q '"tea":[1-9]'; do sleep 1; done
for order in 1 2 3; do echo "Order $order through s$order: $(buy "$order" "$order")"; done

leader=$(get 1 /display | sed -E 's/.*:413([1-3]).*/\1/')
echo "Killing the leader, s$leader, and starting it again."
kill -9 "${pids[leader]}"
wait "${pids[leader]}" 2> /dev/null || true
start "$leader"
survivor=$((leader % 3 + 1))
echo "Order 1 again: $(buy "$survivor" 1)"
echo "Order 4: $(buy "$survivor" 4)"

inventory=$(get "$leader" /inventory)
echo "$inventory"
[[ $inventory =~ \"delivered\":([0-9]+),\"inStock\":([0-9]+),\"orders\":\[\"order-1\",\"order-2\",\"order-3\",\"order-4\"\] ]]
((BASH_REMATCH[1] - BASH_REMATCH[2] == 4))
echo "Four orders have reserved four items."
