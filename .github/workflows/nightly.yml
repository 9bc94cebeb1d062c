# The release gate and the recurring jobs, split up because a hosted job ends after six hours. All
# parts test one program.
name: Nightly

on:
  schedule:
    - cron: "17 1 * * *"
  workflow_dispatch:

permissions:
  contents: read

concurrency: nightly

env:
  # A hosted runner has little disk space.
  CARGO_INCREMENTAL: 0
  CARGO_PROFILE_DEV_DEBUG: 0

jobs:
  build:
    timeout-minutes: 90
    runs-on: ubuntu-24.04
    # The peers are Debian 12 packages, and the tests create namespaces as root.
    container:
      image: rust:1.95-bookworm
      options: --privileged --init --shm-size 2g --sysctl net.ipv6.conf.all.disable_ipv6=0
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: ./.github/actions/setup
      - run: cargo xtask release --only build
      - uses: actions/upload-artifact@v6
        if: always()
        with:
          name: program
          path: |
            target/gate/*/oxkeeper*
            target/gate/*/build.*
          overwrite: true
          retention-days: 14

  checks:
    needs: build
    strategy:
      fail-fast: false
      matrix:
        command: [recurring]
        prefix: [long-, faults-, fuzz-, dist-, bench-]
        include:
          - command: release
            prefix: long-,suite-,faults-,simulator,model,dist-
    timeout-minutes: 355
    runs-on: ubuntu-24.04
    # The peers are Debian 12 packages, and the tests create namespaces as root.
    container:
      image: rust:1.95-bookworm
      options: --privileged --init --shm-size 2g --sysctl net.ipv6.conf.all.disable_ipv6=0
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: ./.github/actions/setup
      - run: interop/setup.sh
      - uses: actions/download-artifact@v7
        with:
          name: program
          path: target/gate
      # Artifacts lose their file modes.
      - run: chmod +x target/gate/*/oxkeeper
      - name: Restore the fuzzers' corpus
        if: matrix.prefix == 'fuzz-'
        uses: actions/cache/restore@v5
        with:
          path: fuzz/corpus
          key: fuzz-corpus-${{ github.run_id }}
          restore-keys: fuzz-corpus-
      - run: cargo xtask ${{ matrix.command }} --only ${{ matrix.prefix }}
        # Leaves time to upload the logs.
        timeout-minutes: 330
      - name: Keep the fuzzers' corpus
        if: always() && matrix.prefix == 'fuzz-'
        uses: actions/cache/save@v5
        with:
          path: fuzz/corpus
          key: fuzz-corpus-${{ github.run_id }}
      - uses: actions/upload-artifact@v6
        if: always()
        with:
          name: results-${{ matrix.prefix }}
          path: |
            target/gate/*/*.json
            target/gate/*/*.log
            target/gate/*/*.md
            target/charts
            fuzz/artifacts
          overwrite: true
          retention-days: 14

  advisories:
    uses: ./.github/workflows/advisories.yml
