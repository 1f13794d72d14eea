# Every test, each night and before each release.
name: nightly

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
  workflow_call:

permissions:
  contents: read

concurrency: nightly-${{ github.ref }}

jobs:
  test:
    uses: ./.github/workflows/make.yaml
    with:
      target: test

  # The long tests have the newest Kubernetes; this has the packaged one.
  test-live:
    uses: ./.github/workflows/make.yaml
    with:
      target: test-live
      tools: short

  soak:
    uses: ./.github/workflows/make.yaml
    with:
      target: soak

  # Fills the cache once for all parts.
  tools:
    uses: ./.github/workflows/make.yaml
    with:
      target: tools
      tools: long

  bench-release:
    needs: tools
    uses: ./.github/workflows/make.yaml
    with:
      target: bench-release
      tools: long

  long:
    needs: tools
    strategy:
      fail-fast: false
      matrix:
        # The parts of test/long-parts.ts.
        part:
          - analysis
          - unit
          - control-loop
          - contract
          - gitops-parents
          - gitops
          - kill-sweep
          - cluster-faults
          - shards
          - handovers
          - cluster
          - gitops-install
          - upgrade-incidents
          - upgrade
          - packaging
          - console
          - forgery
          - chart
          - replacement
          - leaks
          - data-stores
          - runtimes
          - demo
          - deadlocks
          - dead-ends
          - partition
          - quorum
          - patroni
          - sentinel
          - sentinel-charts
          - sentinel-events
          - surge
          - rules
          - growth
          - kafka
          - llama
          - scenario
          - rig
          - rest
    uses: ./.github/workflows/make.yaml
    with:
      target: test-long
      part: ${{ matrix.part }}
      tools: long
