name: CI

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 3 * * *"
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  # Process tests need root for network namespaces and loop devices. The full suite runs nightly or on demand.
  linux:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    env:
      SCRIPT: ${{ (github.event_name == 'schedule' || github.event_name == 'workflow_dispatch') && 'full' || 'run' }}
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
          # The test of a rolling upgrade builds the previous release from the history.
          fetch-depth: 0
      - uses: actions/setup-dotnet@v4
        with:
          global-json-file: global.json
      - run: sudo env "PATH=$PATH" "DOTNET_ROOT=$DOTNET_ROOT" bash ".ci/$SCRIPT"

  # Runs the README's test command, on a machine that has only the SDK.
  desktop:
    strategy:
      fail-fast: false
      matrix:
        os: [windows-latest, macos-latest]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 45
    env:
      # In CI, tests that need PostgreSQL would otherwise fail when it is missing.
      RAFT_TEST_SKIP_POSTGRES: "1"
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/setup-dotnet@v4
        with:
          global-json-file: global.json
      - run: dotnet test -c Release
