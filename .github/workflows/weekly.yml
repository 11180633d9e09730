name: Weekly

on:
  schedule:
    - cron: "43 2 * * 6"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  # A mutation that the simulation no longer finds is a blind spot.
  mutations:
    strategy:
      fail-fast: false
      matrix:
        kind: [consensus, durable, product, storage]
    runs-on: ubuntu-24.04
    timeout-minutes: 240
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/setup-dotnet@v4
        with:
          global-json-file: global.json
      - run: dotnet run -c Release --project test/Raft.Simulation -- mutations --kind ${{ matrix.kind }}

  # The nightly run has time for only a few fresh seeds.
  seeds:
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/setup-dotnet@v4
        with:
          global-json-file: global.json
      - run: dotnet run -c Release --project test/Raft.Simulation -- run --from "$(date +%s)" --seeds 4000

  newest-akka:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/setup-dotnet@v4
        with:
          global-json-file: global.json
      - run: sudo env "PATH=$PATH" "DOTNET_ROOT=$DOTNET_ROOT" bash .ci/newest-akka
