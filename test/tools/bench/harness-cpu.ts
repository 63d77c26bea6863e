/**
 * The CPU time that the harness takes for an operation on a real cluster, beside that of release 0.4.0. It counts the
 * whole command: its start, the clients, the live check, the final check and the reports. The nodes are not children of
 * the command, and so do not count.
 *
 * SPLITBRAIN_BASE=../other names a checkout to compare with in place of the release. SPLITBRAIN_TARGET=../store.ts
 * names a target outside this checkout, which runs in containers in place of the mock store.
 */
import assert from 'node:assert/strict';
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { copyFileSync, globSync, mkdtempSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { ROOT, temporaryDirectory } from '../../support/e2e/cli.ts';
import type { Benchmark, Measurement } from './benchmark.ts';
import { runCommand } from './checkers/commands.ts';
import { unpackRelease } from './simulator/version.ts';

const RELEASE = '9303fb94';
const FIXTURES = join(ROOT, 'test/fixtures/external/busy-store');
const LOAD = ['--concurrency', '48', '--fail-fast', '--nemesis', 'none', '--seed', '1'];

function measureCheckout(
  root: string,
  target: readonly string[],
  scratch: string,
): Omit<Measurement, 'name'> {
  const command = [process.execPath, join(root, 'harness/cli/splitbrain.js'), 'test', ...target, ...LOAD];
  // A first run fills the compile cache.
  runCommand([...command, '--time-limit', '1s', '--out', join(scratch, 'warm-up')]);
  const out = mkdtempSync(join(scratch, 'store-'));
  const { cpuMs, code, stdout } = runCommand([...command, '--time-limit', '30s', '--out', out]);
  assert.equal(code, 0, `${command.join(' ')} did not pass:\n${stdout}`);
  const { checks } = JSON.parse(readFileSync(globSync(`${out}/*/*/results.json`)[0], 'utf8'));
  const operations = checks.find(({ checker }) => checker === 'stats').examined.judged;
  return { ms: cpuMs, operations, outcome: `${operations} operations` };
}

export const harnessCpu: Benchmark = {
  name: 'harness-cpu',
  async *run() {
    const { SPLITBRAIN_BASE: base, SPLITBRAIN_TARGET: given } = process.env;
    const scratch = temporaryDirectory();
    const server = fork(join(FIXTURES, 'server.ts'));
    try {
      [process.env.BUSY_STORE] = await once(server, 'message');
      // Within this checkout, the target would import this version of splitbrain in both runs.
      const mock = join(scratch.path, 'busy-store.ts');
      copyFileSync(join(FIXTURES, 'target.ts'), mock);
      const target = given === undefined ? [mock] : [resolve(given), '--runtime', 'docker'];
      const root =
        base === undefined ? unpackRelease(RELEASE, mkdtempSync(join(scratch.path, 'base-'))) : resolve(base);
      const before = measureCheckout(root, target, scratch.path);
      yield { ...before, name: 'the base' };
      const after = measureCheckout(ROOT, target, scratch.path);
      const ratio = after.ms / after.operations / (before.ms / before.operations);
      const outcome = `${after.outcome}, ${ratio.toFixed(2)} of the base's CPU time for each`;
      yield { ...after, name: 'this checkout', outcome, values: { ratio } };
    } finally {
      server.kill();
      scratch.remove();
    }
  },
};
