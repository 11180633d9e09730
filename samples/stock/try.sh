#!/usr/bin/env bash
# Tests the rules, then has Aspire start three servers, and kills one: bash try.sh
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")"
dotnet test -c Release tests
