/**
 * The workflow for GitHub Actions. The reasons for its parts are comments in the text, where the people who edit it see
 * them. Expressions reach the shell only through the environment, so no name of a branch can become a command.
 */
import { posix } from 'node:path';
import { NODE_DATA_PATTERN } from '../../store/directory.ts';
import { type PackageManager, formatInstallation } from './package-manager.ts';
import { type Pipeline, type Preparation, type ProjectLocation, locateProject } from './project.ts';

export function github(project: string, manager: PackageManager, preparation: Preparation): Pipeline {
  const location = locateProject(project);
  return {
    files: [
      {
        path: posix.join(location.top, `.github/workflows/${location.name}.yml`),
        text: formatWorkflow(location, manager, preparation),
      },
    ],
    steps: [
      [
        `Push. In GitHub's rules for your main branch, require the status check "${location.name}", ` +
          'but not the "shard" jobs.',
      ],
    ],
  };
}

function formatWorkflow(
  { directory, name }: ProjectLocation,
  manager: PackageManager,
  preparation: Preparation,
): string {
  const path = (inProject: string): string => JSON.stringify(posix.join(directory, inProject));
  const journalCacheKey = 'splitbrain-${{ github.run_id }}-${{ matrix.shard }}-';
  const downloads = '${{ runner.temp }}/downloads';
  const hashed = [posix.join(manager.root, manager.files[0]), 'package.json'].map(
    (file) => `'${posix.join(directory, file)}'`,
  );
  const installation = `      - uses: actions/setup-node@v5
        with:
          node-version: 26
          package-manager-cache: false # this cache fails without a lock file, so the next step replaces it
      - uses: actions/cache@v5
        with:
          path: ${downloads}
          key: ${name}-${manager.name}-\${{ runner.os }}-\${{ hashFiles(${hashed.join(', ')}) }}
      - name: Install the packages
        run: |
          ${[...manager.setup, formatInstallation(manager)].join('\n          ')}
        working-directory: ${path(manager.root)}
        env:
          ${manager.cacheVariable}: ${downloads}`;
  return `# The merge gate. The shards run the suite in parallel, and the job "${name}" combines their results.
name: ${name}
# No path filter: a required workflow that is skipped blocks the merge for ever.
on:
  pull_request:
  merge_group:
  push:
    branches: [main, master]
  schedule:
    - cron: '23 2 * * *'
# A push to a pull request cancels its previous run. Every other run is alone in its group, and is never cancelled.
concurrency:
  group: ${name}-\${{ github.event_name == 'pull_request' && github.ref || github.run_id }}
  cancel-in-progress: true
permissions:
  contents: read
defaults:
  run:
    working-directory: ${path('.')}
jobs:
  shard:
    runs-on: ubuntu-latest
    timeout-minutes: 60 # more than the longest budget
    continue-on-error: true # only the combined result of all shards decides
    strategy:
      fail-fast: false
      matrix:
        shard: [1, 2, 3, 4]
    env:
      SHARD: \${{ matrix.shard }}/\${{ strategy.job-total }}
      # A pull request is checked out as a merge commit. Its base is the first parent; the event's can lag behind.
      BASE: \${{ github.event_name == 'pull_request' && 'HEAD^1' || github.event.merge_group.base_sha }}
      PROFILE: \${{ github.event_name == 'schedule' && 'night' || '' }}
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 2
${installation}
      - name: Provide the databases that the suite uses, and the base image if it uses containers
        run: ${preparation.join(' && ')}
      - name: Fetch the base commit, to find out which failures are new
        if: github.event_name == 'merge_group'
        run: git fetch --no-tags --depth 1 origin "$BASE"
      # "Re-run all jobs" drops the artifacts of earlier attempts. The cache keeps their journals.
      - uses: actions/cache/restore@v5
        with:
          path: ${path('store/gate')}
          key: ${journalCacheKey}\${{ github.run_attempt }}
          restore-keys: ${journalCacheKey}
      - name: Run this shard
        run: ${manager.exec} splitbrain suite --shard "$SHARD" --base "$BASE" \${PROFILE:+--profile "$PROFILE"}
      - if: always()
        uses: actions/cache/save@v5
        with:
          path: ${path('store/gate')}
          key: ${journalCacheKey}\${{ github.run_attempt }}
      # Each attempt has its own name, so that a repeated shard cannot erase a violation.
      - if: always()
        uses: actions/upload-artifact@v6
        with:
          name: shard-\${{ matrix.shard }}-attempt-\${{ github.run_attempt }}
          # The nodes' data directories stay here, because splitbrain cannot hide secrets in them.
          path: |
            ${posix.join(directory, 'store')}
            !${posix.join(directory, 'store', NODE_DATA_PATTERN)}
          retention-days: 7

  # Require this job. Without always(), GitHub would skip it after a failed shard or a cancelled run, and a skipped job
  # counts as a success.
  gate:
    name: ${name}
    needs: shard
    if: always()
    runs-on: ubuntu-latest
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v5
${installation}
      - uses: actions/download-artifact@v7
        with:
          pattern: shard-*
          path: ${path('store/shards')}
      - name: Combine the results; a missing or cancelled shard fails the gate
        if: always()
        run: ${manager.exec} splitbrain merge store/shards --commit "$GITHUB_SHA" --out store/merged
      - name: Show the summary
        if: always()
        run: cat store/merged/summary.md >> "$GITHUB_STEP_SUMMARY"
      - if: always()
        uses: actions/upload-artifact@v6
        with:
          name: report-attempt-\${{ github.run_attempt }}
          path: ${path('store/merged')}
`;
}
