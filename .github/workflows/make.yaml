# Runs one target of the Makefile on a machine that can run every test. See "Continuous integration" in CONTRIBUTING.md.
name: make

on:
  workflow_call:
    inputs:
      target:
        type: string
        required: true
      part:
        description: PART of `make test-long`
        type: string
        default: ""
      tools:
        description: "The programs to restore or build first: `short` for `make test-live`, `long` for `make test-long`, or none"
        type: string
        default: ""

permissions: {}

defaults:
  run:
    shell: bash

jobs:
  make:
    runs-on: ubuntu-24.04
    # The tests install Debian's packages and start kubelets. That takes root, namespaces, the machine's control
    # groups, a /tmp that is no overlay, and an init that reaps orphans.
    container:
      image: node:26-bookworm
      options: --privileged --cgroupns=host --init --shm-size=1g
      volumes:
        - /tmp
        - /lib/modules:/lib/modules:ro
        # The largest SDKs of the runner's image, for the step that frees disk space.
        - /usr/local/lib/android:/unused-sdks/android
        - /usr/local/.ghcup:/unused-sdks/haskell
        - /usr/share/dotnet:/unused-sdks/dotnet
        - /usr/share/swift:/unused-sdks/swift
    # The tests' 120 minutes, and `make tools` without a cache.
    timeout-minutes: 300
    permissions:
      contents: read
    env:
      GO_VERSION: 1.27.5
      HOMEOSTAT_CACHE: /var/cache/homeostat
      HOMEOSTAT_FORBID_SKIP: "1"
      # The checkout belongs to the runner's user, and the tests run git as root.
      GIT_CONFIG_COUNT: "1"
      GIT_CONFIG_KEY_0: safe.directory
      GIT_CONFIG_VALUE_0: "*"
    steps:
      # GitHub promises 14 GB. A self-hosted runner outlives the job, and keeps its SDKs.
      - if: inputs.tools != '' && runner.environment == 'github-hosted'
        name: Free disk space
        run: find /unused-sdks -mindepth 2 -delete && df -h .
      - uses: actions/checkout@de0fac2e4500dabe0009e67214ff5f5447ce83dd # v6.0.2
        with:
          persist-credentials: false
          # The upgrade test builds the last release from the history.
          fetch-depth: 0
      - if: inputs.tools != ''
        name: Let pods on one bridge reach each other through Services
        run: apt-get -q update && apt-get -qy install kmod && modprobe br_netfilter
      - if: inputs.tools != ''
        uses: actions/setup-go@4dc6199c7b1a012772edbd06daecab0f50c9053c # v6.1.0
        with:
          go-version: ${{ env.GO_VERSION }}
          cache: false
      - if: inputs.tools != ''
        uses: mamba-org/setup-micromamba@d7c9bd84e824b79d2af72a2d4196c7f4300d3476
        with:
          init-shell: none
      - if: inputs.tools != ''
        id: cache
        uses: actions/cache/restore@55cc8345863c7cc4c66a329aec7e433d2d1c52a9 # v6.1.0
        with:
          path: ${{ env.HOMEOSTAT_CACHE }}/toolchain
          key: tools-${{ inputs.tools }}-${{ env.GO_VERSION }}-${{ hashFiles('test/rig/toolchain/**') }}
          # Each program is stored under the hash of its own inputs, so an older cache saves most builds.
          restore-keys: tools-${{ inputs.tools }}-${{ env.GO_VERSION }}-
      - if: inputs.tools != ''
        env:
          HOMEOSTAT_CLEAR_GO_CACHES: "1"
          LONG: ${{ inputs.tools == 'long' && '1' || '' }}
        run: make tools 2>&1 | tee tools.log
      # Before the tests, so that a failed test does not lose the builds.
      - if: inputs.tools != '' && steps.cache.outputs.cache-hit != 'true'
        uses: actions/cache/save@55cc8345863c7cc4c66a329aec7e433d2d1c52a9 # v6.1.0
        with:
          path: ${{ env.HOMEOSTAT_CACHE }}/toolchain
          key: ${{ steps.cache.outputs.cache-primary-key }}
      - if: inputs.target != 'tools'
        name: make ${{ inputs.target }} ${{ inputs.part }}
        timeout-minutes: 120
        env:
          TARGET: ${{ inputs.target }}
          PART: ${{ inputs.part }}
        run: make "$TARGET" 2>&1 | tee make.log
      - if: failure()
        uses: actions/upload-artifact@043fb46d1a93c77aae656e7c1c64a875d1fc6a0a # v7.0.1
        with:
          name: logs-${{ inputs.part || inputs.target }}-${{ github.run_attempt }}
          path: |
            *.log
            dist/soak
          retention-days: 14
