/** `splitbrain dfs`, on a cluster of local processes. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseHost, withOwnCluster } from '../../../harness/tasks/common/own-cluster.ts';
import { terminalObserver } from '../../../harness/tasks/common/terminal.ts';
import target from '../../../targets/dfs/target.ts';
import { sample } from '../../unit/targets/dfs/world.ts';
import { temporaryDirectory } from '../../support/e2e/cli.ts';
import { runCommandLines } from '../../support/e2e/command-lines.ts';

describe('splitbrain dfs', () => {
  const directory = temporaryDirectory();
  after(() => directory.remove());

  it('should copy, list, rename and remove files, and explain mistakes', async () => {
    const [original, copy, absent] = ['a b.bin', 'copy', 'no/such'].map((name) => join(directory.path, name));
    writeFileSync(original, sample(2_500_000));
    const steps = [
      [['put', original, '/in/'], 0, /^/],
      [['put', original, '/in/'], 254, /there is a file \/in\/a b.bin already/],
      [['put', absent], 254, /cannot read .*no\/such/],
      [['put', original, '/in'], 254, /\/in is a folder/],
      [['append', '/in/log', 'one'], 0, /^0\n$/],
      [['append', '/in/log', 'two'], 0, /^\d+\n$/],
      [['mv', '/in', '/out'], 0, /^$/],
      [['ls', '--chunks'], 0, /2500000 {2}\/out\/a b.bin\n +1048576 +on n2\n/],
      [['get', '/out/a b.bin', copy], 0, /^/],
      [['get', '/in/log', copy], 254, /no file or folder \/in\/log/],
      [['get', '/out/log', absent], 254, /cannot write .*no\/such/],
      [['rm', '/out'], 254, /add --recursive/],
      [['rm', '-r', '/out'], 0, /^$/],
      [['ls'], 0, /^$/],
      [['ls', '--at', 'not an address'], 254, /is not an address/],
    ] as const;
    const results = await withOwnCluster(
      {
        ...parseHost({ runtime: 'process' }),
        target: { ...target, options: target.upOptions },
        nodes: 2,
        directory: directory.path,
      },
      { observer: terminalObserver(true), signal: new AbortController().signal },
      (cluster) => runCommandLines(steps.map(([args]) => ['dfs', '--at', cluster.endpoint('n2'), ...args])),
    );
    for (const [index, [args, code, output]] of steps.entries()) {
      const result = results[index];
      assert.equal(result.code, code, `${args.join(' ')}: ${result.stderr}`);
      assert.match(code === 0 ? result.stdout : result.stderr, output);
    }
    assert.ok(readFileSync(copy).equals(readFileSync(original)));
  });
});
