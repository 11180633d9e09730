#!/usr/bin/env bash
# Starts three branches and their customers, and kills one branch under load: bash try.sh
# The customers check the accounts against their receipts. The script exits with their exit code.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")"
program=bin/Release/net10.0/bank
[ -x "$program" ] || dotnet build -c Release
trap '{ kill $(jobs -p); wait; } 2> /dev/null' EXIT

# This script's data is disposable. A real bank is initialized once instead, as docker-compose.yml shows.
export Raft__AutoInit=true

# Restarts a branch whenever it exits, as systemd or Docker would.
keep() {
    trap 'kill -9 $!; exit' TERM
    while true; do
        "$program" "$1" >> "branch-$1.log" 2>&1 &
        echo $! > "data/$1.pid"
        wait $! 2> /dev/null || sleep 1
    done
}
mkdir -p data
for branch in 1 2 3; do keep "$branch" & done

"$program" customers "${SECONDS_TO_RUN:-6}" | {
    read -r open
    echo "$open"
    sleep 3
    echo "Killing branch 2. It will restart automatically."
    kill -9 "$(cat data/2.pid)"
    cat
}
