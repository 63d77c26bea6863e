/** Lost answers find a retry that is not idempotent, and blame no service that is correct. Takes about 8 minutes. */
import assert from 'node:assert/strict';
import { fileURLToPath } from 'node:url';
import { temporaryDirectory } from '../../support/e2e/cli.ts';
import { splitbrain } from '../mutants/command.ts';

const TALLY = fileURLToPath(new URL('../../fixtures/outside/tally/target.ts', import.meta.url));
const ETCD = fileURLToPath(new URL('../../../targets/outside/etcd.ts', import.meta.url));
const SEEDS = [1, 2, 3, 4, 5, 6, 7, 8, 9, 10];
const BROKEN = ['--variant=ignores-keys', '--fail-fast'];

describe('lost answers on real services', function () {
  this.timeout(30 * 60_000);
  const store = temporaryDirectory();
  const stopped = new AbortController();
  after(() => {
    stopped.abort();
    store.remove();
  });

  async function run(target: string, nemesis: string, seed: number, ...flags: string[]) {
    const options = [`--nemesis=${nemesis}`, `--seed=${seed}`, '--time-limit=30s', '--rate=50', ...flags];
    const args = ['test', target, ...options, `--out=${store.path}`, '--json'];
    return JSON.parse((await splitbrain(args, stopped.signal)).stdout).results;
  }

  const isFound = ({ checks }) =>
    checks.some(({ checker, valid }) => checker === 'linearizable' && valid === false);

  function assertPassed({ valid, summary, checks, faults }, kinds: string[]): void {
    assert.equal(valid, true, `${summary}\n${JSON.stringify(checks.flatMap(({ problems }) => problems))}`);
    assert.ok(
      faults.some(({ kind, confirmed }) => confirmed && kinds.includes(kind)),
      `no ${kinds.join(' or ')} was confirmed`,
    );
  }

  it('should find the service that ignores request keys in 9 of 10 runs', async () => {
    const missed = [];
    for (const seed of SEEDS) if (!isFound(await run(TALLY, 'clients', seed, ...BROKEN))) missed.push(seed);
    assert.ok(missed.length <= 1, `missed with the seeds ${missed.join(', ')}`);
  });

  it('should find it by requests that arrive twice, and not by kills', async () => {
    assert.ok(isFound(await run(TALLY, 'clients:twice', 1, ...BROKEN)));
    assertPassed(await run(TALLY, 'kill', 1, ...BROKEN), ['one', 'minority', 'majority', 'all']);
  });

  for (const seed of SEEDS) {
    it(`should pass the mended service with seed ${seed}`, async () => {
      assertPassed(await run(TALLY, 'clients', seed), ['drop', 'delay', 'cut']);
    });
  }

  it('should pass the mended service under kills and requests that arrive twice', async () => {
    assertPassed(await run(TALLY, 'clients:cut+twice,kill', 1), ['twice']);
  });

  it('should pass etcd', async () => {
    assertPassed(await run(ETCD, 'clients,kill', 1, '--runtime=process'), ['drop', 'delay', 'cut']);
  });
});
