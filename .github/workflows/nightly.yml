# All tests at their full size, which take too long for a pull request. release.yml calls them too.
name: nightly
on:
  schedule:
    - cron: '41 1 * * *'
  workflow_dispatch:
  workflow_call:
permissions:
  contents: read
jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        shard: [1, 2, 3, 4]
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with:
          node-version: 26
      - run: bash .ci/on-github --all --shard ${{ matrix.shard }}/${{ strategy.job-total }}
      - if: failure()
        uses: actions/upload-artifact@v6
        with:
          name: runs-${{ matrix.shard }}-attempt-${{ github.run_attempt }}
          path: store/
