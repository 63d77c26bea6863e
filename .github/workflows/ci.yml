# The same as everywhere else: .ci/run installs what is missing and runs the checks and the tests of CI.
name: ci
on:
  push:
    branches: [main]
  pull_request:
  merge_group:
permissions:
  contents: read
jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 35
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with:
          node-version: 26
      - run: bash .ci/on-github
      - if: failure()
        uses: actions/upload-artifact@v6
        with:
          name: runs-attempt-${{ github.run_attempt }}
          path: store/
  # The README's first commands. This runner has no Docker, so the demo runs its nodes as processes.
  macos:
    runs-on: macos-26
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with:
          node-version: 26
      - id: install
        run: npm ci
      - run: npm test
      - if: ${{ !cancelled() && steps.install.outcome == 'success' }}
        run: npm start
      - if: failure()
        uses: actions/upload-artifact@v6
        with:
          name: runs-macos-attempt-${{ github.run_attempt }}
          path: store/
