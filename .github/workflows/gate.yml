# splitbrain gates itself with splitbrain.config.ts. One machine is enough, so one job runs the suite and decides.
name: gate
on:
  pull_request:
  merge_group:
  push:
    branches: [main]
  schedule:
    - cron: '23 2 * * *'
permissions:
  contents: read
jobs:
  gate:
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ github.event_name == 'schedule' && 300 || 30 }}
    env:
      # A pull request is checked out as a merge commit. Its base is the first parent; the event's can lag behind.
      BASE: ${{ github.event_name == 'pull_request' && 'HEAD^1' || github.event.merge_group.base_sha }}
      PROFILE: ${{ github.event_name == 'schedule' && 'night' || '' }}
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 2
      - uses: actions/setup-node@v5
        with:
          node-version: 26
      - run: npm ci
      - name: Build the base image
        run: sudo env "PATH=$PATH" npx --no-install splitbrain doctor --fix
      - name: Fetch the base, to tell new failures from old ones
        if: github.event_name == 'merge_group'
        run: git fetch --no-tags --depth 1 origin "$BASE"
      - name: Run the suite
        run: npx --no-install splitbrain suite --base "$BASE" ${PROFILE:+--profile "$PROFILE"}
      - name: Show the summary
        if: always()
        run: cat store/summary.md >> "$GITHUB_STEP_SUMMARY"
      - if: always()
        uses: actions/upload-artifact@v6
        with:
          name: report-attempt-${{ github.run_attempt }}
          path: |
            store
            !store/**/nodes/*/data/**
          retention-days: 14
