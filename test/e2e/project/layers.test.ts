/**
 * Proves that `npm run layers` holds the dependency rule of ARCHITECTURE.md: it must refuse each forbidden import.
 * `npm run check` shows that it accepts the project as it is.
 */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { appendFileSync } from 'node:fs';
import { join } from 'node:path';
import { colourless } from '../../support/e2e/cli.ts';
import { copyOfProject } from '../../support/e2e/copy.ts';

describe('the layers', function () {
  const copy = copyOfProject();
  after(() => copy.remove());
  const cruise = (files: string[]): { status: number | null; output: string } => {
    const { status, stdout, stderr } = spawnSync(
      process.execPath,
      [
        join(copy.path, 'node_modules/dependency-cruiser/bin/dependency-cruiser.mjs'),
        '--config',
        '.dependency-cruiser.cjs',
        `--include-only=${files.join('|')}`,
        ...files,
      ],
      { cwd: copy.path, encoding: 'utf8', env: colourless() },
    );
    return { status, output: stdout + stderr };
  };

  it('should refuse each forbidden import, with the name of the rule', () => {
    const forbidden: readonly (readonly [string, string, string])[] = [
      ['checkers/standard/stats.ts', '../../nemesis/process/kill.ts', 'checkers-see-histories'],
      ['nemesis/process/pause.ts', '../../checkers/standard/stats.ts', 'nemesis-sees-clusters'],
      ['reports/junit.ts', '../nemesis/process/kill.ts', 'reports-see-results'],
      ['targets/raft/node.ts', '../../reports/junit.ts', 'targets-see-contracts'],
      ['targets/dataflow/node.ts', '../batch/report/job-words.ts', 'targets-see-contracts'],
      ['targets/batch/report/job-chart.ts', '../../../nemesis/process/kill.ts', 'target-reports-see-results'],
      ['targets/dfs/command/command.ts', '../../../harness/cli/up.ts', 'target-commands-see-common'],
      ['harness/run/run.ts', '../../checkers/standard/stats.ts', 'core-imports-no-stock'],
      ['harness/store/load.ts', '../run/target/target.ts', 'folders-run-one-way'],
      ['harness/tasks/common/terminal.ts', '../cap/cell.ts', 'folders-run-one-way'],
      ['targets/abd-register/node.ts', '../hash-ring/views.ts', 'folders-run-one-way'],
    ];
    for (const [file, module] of forbidden) appendFileSync(join(copy.path, file), `\nimport '${module}';\n`);
    const { status, output } = cruise(
      forbidden.flatMap(([file, module]) => [file, join(file, '..', module)]),
    );
    assert.notEqual(status, 0);
    for (const [file, , rule] of forbidden) assert.match(output, new RegExp(`${rule}: ${file}`), output);
  });
});
