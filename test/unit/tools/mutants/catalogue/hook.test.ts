import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { plant } from '../../../../tools/mutants/catalogue/patch.ts';
import { splitbrain } from '../../../../tools/mutants/command.ts';

const SEARCH =
  'explore abd-register --seeds 2 --jobs 1 --nemesis none --rate 200 --time-limit 400ms --json'.split(' ');

describe('the hook for planted mistakes', () => {
  it('should patch the processes of a pool, and count the runs that pass each patched line', async () => {
    const store = mkdtempSync(join(tmpdir(), 'hook-'));
    try {
      const { nodeArgs, passes } = plant(
        [
          {
            file: 'targets/abd-register/client.ts',
            find: 'const isRead =',
            replace: 'await context.sleep(400); const isRead =',
          },
          { file: 'targets/abd-register/replica.ts', find: 'return others.length;', replace: 'return 0;' },
        ],
        store,
      );
      const operations = async (args: readonly string[]): Promise<number> => {
        const { stdout } = await splitbrain([...SEARCH, '--out', store], new AbortController().signal, args);
        return (JSON.parse(stdout) as { operations: number }).operations;
      };
      const [plain, slowed] = await Promise.all([operations([]), operations(nodeArgs)]);
      assert.ok(slowed < plain, `${slowed} operations with the patch, ${plain} without it`);
      assert.deepEqual(passes(), [2, 0]);
    } finally {
      rmSync(store, { recursive: true });
    }
  });
});
