/** The price of consistency, for a store that refuses the minority and for one that answers it. */
import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { CapReport } from '../../../reports/index.ts';
import { temporaryDirectory } from '../../support/e2e/cli.ts';
import { runCommand, shareCommandProcess } from '../../support/e2e/command-lines.ts';

const GOSSIP = fileURLToPath(new URL('../../fixtures/targets/gossip-target.ts', import.meta.url));

describe('splitbrain cap', () => {
  shareCommandProcess();
  const scratch = temporaryDirectory();
  after(() => scratch.remove());
  const cap = (...args: readonly string[]) =>
    runCommand(['cap', ...args, '--runs', '1', '--seed', '1'], { cwd: scratch.path });

  it('should measure whom two targets serve under a partition, and what they keep', async () => {
    const { code, stdout, stderr } = await cap(
      'raft',
      GOSSIP,
      '--nemesis',
      'partition',
      '--jobs=1',
      '--json',
    );
    assert.equal(code, 1, stderr);
    const { targets, page } = JSON.parse(stdout) as CapReport & { readonly page: string };
    assert.deepEqual(
      targets.map(({ name, cells }) => {
        const cell = cells.find(({ family }) => family === 'partition');
        // A majority that must elect a leader loses a part of its time.
        return [name, cell?.verdict, cell?.minority, cell?.majority > 0.8];
      }),
      [
        ['raft', 'kept', 0, true],
        ['gossip', 'broken', 1, true],
      ],
    );
    assert.ok(existsSync(join(scratch.path, page)));
    const [, { cells }] = targets;
    const repeat = cells.find(({ family }) => family === 'partition')?.repeat ?? assert.fail('no command');
    const repeated = await runCommand(repeat.split(' ').slice(2), { cwd: scratch.path });
    assert.equal(repeated.code, 1, repeated.stdout);
  });

  it('should refuse what it cannot do, and say what can be done', async () => {
    const refused = async (...args: readonly string[]): Promise<string> => {
      const { code, stderr } = await cap(...args);
      assert.equal(code, 254, stderr);
      return stderr;
    };
    assert.match(await refused('rafft'), /there is no target "rafft".*raft/);
    assert.match(await refused('raft', 'paxos', '--runtime', 'process'), /--runtime: process .*name one/);
  });
});
