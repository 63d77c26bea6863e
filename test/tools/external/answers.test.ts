/**
 * Lost answers find a retry that is not idempotent, shrinking makes it small, and no correct service gets the blame.
 * Takes about 15 minutes.
 */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { temporaryDirectory } from '../../support/e2e/cli.ts';
import { splitbrain } from '../mutants/command.ts';

const TALLY = fileURLToPath(new URL('../../fixtures/external/tally/target.ts', import.meta.url));
const ETCD = fileURLToPath(new URL('../../../targets/external/etcd.ts', import.meta.url));
const SEEDS = [1, 2, 3, 4, 5, 6, 7, 8, 9, 10];
const BROKEN = '--variant=ignores-keys';
const LOST = ['drop', 'cut'];
const SHRINK_MS = 5 * 60_000;

const say = (line: string): void => void process.stdout.write(`      ${line}\n`);

const isFound = ({ results }) =>
  results.checks.some(({ checker, valid }) => checker === 'linearizable' && valid === false);

/** Whether the run passed, and a fault of one of these kinds was confirmed. */
const hasPassed = ({ results: { valid, faults } }, kinds?: string[]) =>
  valid === true && (!kinds || faults.some(({ kind, confirmed }) => confirmed && kinds.includes(kind)));

const assertPassed = (run, kinds?: string[]): void => assert.ok(hasPassed(run, kinds), run.results.summary);

describe('lost answers on real services', function () {
  this.timeout(30 * 60_000);
  const store = temporaryDirectory();
  const stopped = new AbortController();
  after(() => {
    stopped.abort();
    store.remove();
  });

  async function command(...args: string[]) {
    return JSON.parse((await splitbrain([...args, `--out=${store.path}`, '--json'], stopped.signal)).stdout);
  }

  async function run(target: string, nemesis: string, seed: number, ...flags: string[]) {
    const options = [`--nemesis=${nemesis}`, `--seed=${seed}`, '--time-limit=30s', '--rate=50', ...flags];
    const ran = await command('test', target, ...options);
    say(`seed ${seed}: ${ran.results.summary}`);
    return ran;
  }

  /** Replays the repro on the service without the variant's mistake. */
  function replayMended(file: string) {
    const repro = JSON.parse(readFileSync(file, 'utf8'));
    writeFileSync(
      file,
      JSON.stringify(repro, (name, value) => (name === 'variant' ? undefined : value)),
    );
    return command('replay', file, '--times=1');
  }

  it('should find a retry that is not idempotent in 9 of 10 runs, shrink it, and pass it when mended', async () => {
    // Only lost answers may find it.
    assertPassed(await run(TALLY, 'none', 1, BROKEN));

    const found = [];
    for (const seed of SEEDS) {
      // The first failure is shrunk from its whole 30 s.
      const ran = await run(TALLY, 'clients', seed, BROKEN, ...(found.length > 0 ? ['--fail-fast'] : []));
      if (isFound(ran)) found.push(ran.directory);
    }
    say(`found in ${found.length} of ${SEEDS.length} runs`);
    assert.ok(found.length >= 9);

    const { operations, faults, fails, tookMs, file } = await command('shrink', found[0]);
    const size = `${operations} operations and ${faults} faults`;
    say(`shrunk in ${Math.round(tookMs / 1000)} s to ${size}; fails in ${fails?.times} of ${fails?.of}`);
    assert.ok(tookMs <= SHRINK_MS && operations <= 10 && faults <= 2 && fails.times > 0);
    assertPassed(await replayMended(file));

    let passed = 0;
    for (const seed of SEEDS) passed += Number(hasPassed(await run(TALLY, 'clients', seed), LOST));
    say(`the mended service passed ${passed} of ${SEEDS.length} runs`);
    assert.equal(passed, SEEDS.length);
  });

  it('should find it by requests that arrive twice, and not by kills', async () => {
    assert.ok(isFound(await run(TALLY, 'clients:twice', 1, BROKEN, '--fail-fast')));
    assertPassed(await run(TALLY, 'kill', 1, BROKEN), ['one', 'minority', 'majority', 'all']);
  });

  it('should pass the mended service under kills, cut-offs and requests that arrive twice', async () => {
    assertPassed(await run(TALLY, 'clients:cut+twice+all,kill', 1), ['twice']);
  });

  it('should pass etcd', async () => {
    assertPassed(await run(ETCD, 'clients,kill', 1, '--runtime=process'), LOST);
  });
});
