#!/usr/bin/env bash
# Tests the business rules, then starts three servers with Aspire and kills one: bash try.sh
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")"
dotnet test -c Release tests
