#!/usr/bin/env bash
# npm eventsource 4.1.1: an event that has an id but no data does not change the id with which the client resumes.
#
# Expected: in the HTML standard, a blank line sets the last event id before an event without data is discarded. A server can
# therefore advance a quiet stream's position with the id alone. This client resumes from the last event that had data.
#
# Seen: "resumed from 1", although the stream ended with id 2.
set -euo pipefail
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
npm install --silent --save-exact eventsource-parser@3.1.2 eventsource@4.1.1

cat > resume.mjs <<'JS'
import { EventSource } from "eventsource";
import http from "node:http";

let requests = 0;
const server = http.createServer((request, response) => {
  if (++requests > 1) {
    console.log(`resumed from ${request.headers["last-event-id"]}`);
    process.exit(0);
  }

  response.writeHead(200, { "Content-Type": "text/event-stream" });
  response.end("retry: 10\nid: 1\ndata: a change\n\nid: 2\n\n");
});
server.listen(0, "127.0.0.1", () => new EventSource(`http://127.0.0.1:${server.address().port}`));
JS

seen=$(timeout 60 node resume.mjs)
printf '%s\n' "$seen"
[ "$seen" = "resumed from 1" ] || { echo "This has changed."; exit 1; }
