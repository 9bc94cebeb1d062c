# Not part of .ci/lint, because it downloads the RustSec database.
name: Advisories

on: workflow_call

permissions:
  contents: read

jobs:
  check:
    timeout-minutes: 15
    runs-on: ubuntu-24.04
    container: rust:1.95-bookworm
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: ./.github/actions/setup
      - run: bash .ci/lint advisories
