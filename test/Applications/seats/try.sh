#!/usr/bin/env bash
# Three customers compete for seats on three servers, while leaders are killed and a release renames a property. A backup with
# unsent mail is then restored into a new cluster. No seat may be sold twice, and no ticket may be missing: bash try.sh
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")"
[ -x bin/Release/net10.0/seats ] || dotnet build -c Release
[ -x bin/tools/raftctl ] || dotnet tool install Raft.Tool --version 0.5.0 --tool-path bin/tools > /dev/null
export RAFT_URL=http://127.0.0.1:5071/raft

# The next release calls the customer's property Email, and keeps its stored name.
if [ ! -x bin/renamed/out/seats ]; then
    mkdir -p bin/renamed
    cp seats.csproj Program.cs Mailer.cs bin/renamed
    sed -E 's/string Customer/[PayloadName("Customer")] string Email/; s/\.Customer/.Email/g' BoxOffice.cs > bin/renamed/BoxOffice.cs
    dotnet build -c Release bin/renamed -o bin/renamed/out > /dev/null
fi

work=$(mktemp -d)
trap '{ kill $(jobs -p); wait; } 2> /dev/null; rm -rf "$work"' EXIT
declare -A servers
start() {
    "$1/seats" --environment Development --urls "http://127.0.0.1:507$2" --MailFolder "$work/mail" --Raft:ServerId "n$2" \
        --Raft:Servers n1@127.0.0.1:4071,n2@127.0.0.1:4072,n3@127.0.0.1:4073 --Raft:Storage:Directory "$work/data" \
        --Logging:LogLevel:Default Warning >> "server-$2.log" 2>&1 &
    servers[$2]=$!
}
stop() {
    kill "-$1" "${servers[$2]}"
    wait "${servers[$2]}" 2> /dev/null || true
}
call() {
    curl -sf --retry 90 --retry-delay 1 --retry-all-errors "${@:3}" "http://127.0.0.1:507$1/$2"
}

# Tries each seat once. A purchase is repeated until its outcome is known.
customer() {
    local seat=0 token
    until [ -e "$work/closed" ]; do
        seat=$((seat + 1))
        if token=$(curl -sf -X POST "http://127.0.0.1:507$1/seats/$seat/hold?customer=customer$1"); then
            call "$1" "seats/$seat/buy?token=$token" -X POST
            echo "$seat customer$1" >> "$work/sold"
        fi
        sleep 0.05
    done
}
await_sales() {
    local server count=$(($(wc -l < "$work/sold") + 10))
    for server in 1 2 3; do call "$server" raft/health/ready > /dev/null; done
    until [ "$(wc -l < "$work/sold")" -ge "$count" ]; do sleep 0.1; done
}
await_mail() {
    until call 1 raft/outbox | grep -q '"undelivered": 0'; do sleep 0.2; done
}

touch "$work/sold"
for server in 1 2 3; do start bin/Release/net10.0 "$server"; done
for server in 1 2 3; do call "$server" raft/health/ready > /dev/null; done
for server in 1 2 3; do customer "$server" & customers+=($!); done

for _ in 1 2; do
    await_sales
    leader=$(call 1 raft/status | sed -nE 's/.*"leader": "n([123])".*/\1/p')
    echo "Killing the leader, n$leader."
    stop KILL "$leader"
    start bin/Release/net10.0 "$leader"
done

for server in 1 2 3; do
    await_sales
    echo "Upgrading n$server."
    stop TERM "$server"
    start bin/renamed/out "$server"
done

echo "Breaking the mail service, and backing up."
await_sales
mv "$work/mail" "$work/sent"
touch "$work/mail" 2> /dev/null || true
await_sales
touch "$work/closed"
wait "${customers[@]}"
bin/tools/raftctl backup create "$work/seats.raftbackup" > /dev/null

echo "Losing all servers, and restoring into new ones."
for server in 1 2 3; do stop KILL "$server"; done
rm -r "$work/data"
[ -d "$work/mail" ] || rm "$work/mail"
for server in 1 2 3; do start bin/renamed/out "$server"; done
call 1 raft/health/ready > /dev/null
identity=$(call 1 raft/status | sed -n 's/.*"identity": *"\([0-9a-f]*\)".*/\1/p')
bin/tools/raftctl backup restore "$work/seats.raftbackup" --yes --replace "$identity" > /dev/null
# Another cluster's backup is paused, in case that cluster still runs.
bin/tools/raftctl timer resume > /dev/null
bin/tools/raftctl outbox resume > /dev/null
await_mail

twice=$(cut -d ' ' -f 1 "$work/sold" | sort | uniq -d)
missing=$(comm -23 <(sort "$work/sold") <(cat "$work"/{sent,mail}/* | sort -u))
stored=$(call 2 seats | grep -o '"isSold":true' | wc -l)
echo "$(wc -l < "$work/sold") seats sold, $stored stored; sold twice: ${twice:-none}; tickets missing: ${missing:-none}."
[ -z "$twice$missing" ] && [ "$stored" -eq "$(wc -l < "$work/sold")" ]
