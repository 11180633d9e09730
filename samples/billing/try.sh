#!/usr/bin/env bash
# Takes three servers under load through four releases, a rollback, leader kills and a restore: bash try.sh
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")"
for release in 1 2 3 4; do
    [ -x "bin/$release/billing" ] || dotnet build -c Release service -p:Release="$release" -o "bin/$release" -warnaserror -v quiet
done
[ -x bin/tools/raftctl ] || dotnet tool install Raft.Tool --version 0.5.0 --tool-path bin/tools > /dev/null
dotnet run -c Release --project drill
