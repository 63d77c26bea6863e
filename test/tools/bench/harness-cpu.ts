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
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { copyFileSync, globSync, mkdtempSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { ROOT, temporaryDirectory } from '../../support/e2e/cli.ts';
import { type Benchmark, type Measurement, medianOf } from './benchmark.ts';
import { runCommand } from './checkers/commands.ts';
import { unpackRelease } from './simulator/version.ts';

const RELEASE = '9303fb94';
const UNRECORDED = 'e74e058f';
const UNHIDDEN = '50f0bb9b';
const PAIRS = 5;
const FIXTURES = join(ROOT, 'test/fixtures/external/busy-store');
const LOAD = ['--concurrency', '48', '--fail-fast', '--nemesis', 'none', '--seed', '1'];

function measureCheckout(
  root: string,
  target: readonly string[],
  scratch: string,
  timeLimit: string,
): Omit<Measurement, 'name'> {
  const command = [process.execPath, join(root, 'harness/cli/splitbrain.js'), 'test', ...target, ...LOAD];
  // A first run fills the compile cache.
  runCommand([...command, '--time-limit', '1s', '--out', join(scratch, 'warm-up')]);
  const out = mkdtempSync(join(scratch, 'store-'));
  const { cpuMs, code, stdout } = runCommand([...command, '--time-limit', timeLimit, '--out', out]);
  assert.equal(code, 0, `${command.join(' ')} did not pass:\n${stdout}`);
  const { checks } = JSON.parse(readFileSync(globSync(`${out}/*/*/results.json`)[0], 'utf8'));
  const operations = checks.find(({ checker }) => checker === 'stats').examined.judged;
  return { ms: cpuMs, operations, outcome: `${operations} operations` };
}

/** Starts the mock store, and yields what `measure` yields for the arguments of its target. */
async function* withBusyStore(
  measure: (mock: readonly string[], scratch: string) => Iterable<Measurement>,
): AsyncGenerator<Measurement> {
  const scratch = temporaryDirectory();
  const server = fork(join(FIXTURES, 'server.ts'));
  try {
    [process.env.BUSY_STORE] = await once(server, 'message');
    // Within this checkout, the target would import this version of splitbrain in both runs.
    const mock = join(scratch.path, 'busy-store.ts');
    copyFileSync(join(FIXTURES, 'target.ts'), mock);
    yield* measure([mock], scratch.path);
  } finally {
    server.kill();
    scratch.remove();
  }
}

function findBase(commit: string, scratch: string): string {
  const { SPLITBRAIN_BASE: base } = process.env;
  return base === undefined ? unpackRelease(commit, mkdtempSync(join(scratch, 'base-'))) : resolve(base);
}

export const harnessCpu: Benchmark = {
  name: 'harness-cpu',
  run: () =>
    withBusyStore(function* (mock, scratch) {
      const { SPLITBRAIN_TARGET: given } = process.env;
      const target = given === undefined ? mock : [resolve(given), '--runtime', 'docker'];
      const before = measureCheckout(findBase(RELEASE, scratch), target, scratch, '30s');
      yield { ...before, name: 'the base' };
      const after = measureCheckout(ROOT, target, scratch, '30s');
      const ratio = after.ms / after.operations / (before.ms / before.operations);
      const outcome = `${after.outcome}, ${ratio.toFixed(2)} of the base's CPU time for each`;
      yield { ...after, name: 'this checkout', outcome, values: { ratio } };
    }),
};

/** The operations in a second, beside the last commit that recorded no exchanges. The two take turns. */
export const recording: Benchmark = {
  name: 'recording',
  run: () =>
    withBusyStore(function* (mock, scratch) {
      const base = findBase(UNRECORDED, scratch);
      for (const client of ['helpers', 'fetch', 'node:http']) {
        process.env.BUSY_CLIENT = client;
        const pairs = Array.from({ length: PAIRS }, () =>
          [base, ROOT].map((root) => measureCheckout(root, mock, scratch, '10s')),
        );
        const ratios = pairs.map(([before, after]) => after.operations / before.operations);
        const ratio = medianOf(ratios);
        const all = ratios.map((each) => each.toFixed(2)).join(', ');
        const outcome = `${ratio.toFixed(2)} of the base's operations in a second (the median of ${all})`;
        yield { ...pairs[0][1], name: client, outcome, values: { ratio } };
      }
      delete process.env.BUSY_CLIENT;
    }),
};

/**
 * What it costs to hide secrets, beside the last commit that stored them. The two take turns. Each request has a token,
 * and the shell has more secrets. A simulation has the cheapest operations, and so shows the cost best.
 */
export const secrets: Benchmark = {
  name: 'secrets',
  run: () =>
    withBusyStore(function* (mock, scratch) {
      const base = findBase(UNHIDDEN, scratch);
      const variables = ['BUSY_TOKEN', ...Array.from({ length: 20 }, (_, at) => `BUSY_${at}_KEY`)];
      for (const name of variables) process.env[name] = randomUUID();
      const simulation = ['raft', '--runtime', 'sim', '--workload', 'kv', '--rate', '2000'];
      for (const name of ['helpers', 'fetch', 'simulator']) {
        process.env.BUSY_CLIENT = name;
        const target = name === 'simulator' ? simulation : mock;
        const pairs = Array.from({ length: PAIRS }, () =>
          [base, ROOT].map((root) => measureCheckout(root, target, scratch, '10s')),
        );
        const perCpuTime = pairs.map(
          ([before, after]) => after.operations / after.ms / (before.operations / before.ms),
        );
        const ratio = medianOf(perCpuTime);
        const all = perCpuTime.map((each) => each.toFixed(2)).join(', ');
        const byClock = medianOf(pairs.map(([before, after]) => after.operations / before.operations));
        const outcome =
          `${ratio.toFixed(2)} of the base's operations in a second of CPU time (the median of ${all})` +
          (name === 'simulator' ? '' : `, and ${byClock.toFixed(2)} by the clock`);
        yield { ...pairs[0][1], name, outcome, values: { ratio } };
      }
      for (const name of [...variables, 'BUSY_CLIENT']) Reflect.deleteProperty(process.env, name);
    }),
};
