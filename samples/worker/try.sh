#!/usr/bin/env bash
# Starts three workers, kills one, and checks that no job ran twice: bash try.sh
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")"
program=bin/Release/net10.0/worker
[ -x "$program" ] || dotnet build -c Release
trap '{ kill $(jobs -p); wait; } 2> /dev/null' EXIT

for worker in 1 2 3; do "$program" "$worker" > "worker-$worker.log" 2>&1 & done

# Wait until each worker has completed a job.
for worker in 1 2 3; do until grep -q '^job' "worker-$worker.log"; do sleep 0.2; done; done
kill -9 %1
sleep 3

count=$(cat worker-*.log | grep -c '^job')
twice=$(cat worker-*.log | grep -o '^job [0-9]*' | sort | uniq -d)
echo "$count jobs completed; duplicates: ${twice:-none}."
[ -z "$twice" ]
