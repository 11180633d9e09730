#!/usr/bin/env bash
# Starts three servers and a client, kills the leader under load, and restarts it: bash try.sh
# The client checks the ledger against its receipts. The script exits with the client's exit code.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")"
program=bin/Release/net10.0/ledger
[ -x "$program" ] || dotnet build -c Release
trap '{ kill $(jobs -p); wait; } 2> /dev/null' EXIT

declare -A servers
start() {
    "$program" "$1" > "server-$1.log" 2>&1 &
    servers[$1]=$!
}
for server in 1 2 3; do start "$server"; done

"$program" client "${SECONDS_TO_RUN:-10}" &
client=$!
# The response is empty until the server knows the leader.
leader=
while [ -z "$leader" ]; do
    sleep 0.2
    leader=$(curl -s --retry 60 --retry-connrefused http://127.0.0.1:5071/leader)
done
sleep 3
echo "Killing the leader, server $leader."
kill -9 "${servers[$leader]}"
sleep 3
echo "Restarting server $leader."
start "$leader"

wait "$client"
