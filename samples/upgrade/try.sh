#!/usr/bin/env bash
# Performs a rolling upgrade of a group while it accepts writes: bash try.sh
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")"
for release in before after; do
    [ -x "$release/bin/Release/net10.0/shelf" ] || dotnet build -c Release "$release"
done
trap '{ kill $(jobs -p); wait; } 2> /dev/null' EXIT

declare -A servers
start() {
    "$1/bin/Release/net10.0/shelf" "$2" >> "server-$2.log" 2>&1 &
    servers[$2]=$!
}
post() {
    curl -sf --retry 60 --retry-connrefused -X POST "http://127.0.0.1:509$1/$2"
}

for server in 1 2 3; do start before "$server"; done
echo "apples, with the old version: $(post 1 apples)"
for server in 1 2 3; do
    kill "${servers[$server]}"
    wait "${servers[$server]}" || true
    start after "$server"
    echo "apples, with the new version on server $server: $(post "$server" apples)"
done

apples=$(post 1 apples/10)
echo "apples, after adding ten with the new property: $apples"
[ "$apples" = 14 ]
