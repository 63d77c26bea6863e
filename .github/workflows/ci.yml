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
    runs-on: ubuntu-latest
    timeout-minutes: 35
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with:
          node-version: 24
      - run: sudo --preserve-env=PATH,CI bash .ci/run
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: runs
          path: store/
