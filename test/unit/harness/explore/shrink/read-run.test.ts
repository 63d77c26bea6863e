import assert from 'node:assert/strict';
import { readOutcome } from '../../../../../harness/explore/shrink/read-run.ts';
import { toRunWithGuesses } from '../../../../../harness/explore/shrink/runner.ts';
import { madeUp } from '../scenarios.ts';

describe('the guesses of a real run that never recovered', () => {
  const wait = { healed: 1e9, limit: 1e9, stuck: ['invite'] };
  const history = [
    { ms: 100, process: 0, type: 'invoke', f: 'invite', value: 'ann' },
    { ms: 105, process: 1, type: 'invoke', f: 'invite', value: 'ann' },
    { ms: 120, process: 0, type: 'ok', f: 'invite', value: 1, node: 'app-1' },
    { ms: 125, process: 1, type: 'ok', f: 'invite', value: 2, node: 'app-2' },
    { ms: 9000, process: 'nemesis', type: 'info', f: 'recovery', value: wait },
  ].map(({ ms, ...entry }, index) => ({ ...entry, index, time: ms * 1e6 }));
  const planned = { ...madeUp('1'), operations: undefined, nodes: ['db', 'app-1', 'app-2'], faults: [] };

  async function findGuesses(checker: string, kind = 'application', runtime = {}): Promise<object[]> {
    const problems = [{ title: 'Wrong', explanation: '', operations: [0, 1] }];
    const checks = [{ checker, valid: false, summary: 'Wrong.', problems }];
    const results = {
      valid: false,
      checks,
      claims: [],
      faults: [],
      harnessProblems: [],
      durationNs: 9e9,
      startedMs: 0,
    };
    const run = { directory: import.meta.dirname, record: { results, history, logs: {} } };
    return toRunWithGuesses(planned, await readOutcome(run, kind), runtime).guesses.map(
      ({ scenario }) => scenario,
    );
  }

  it('should list the requests that broke an invariant', async () => {
    const [{ operations }] = await findGuesses('invariants');
    assert.deepEqual(
      operations.map(({ at, f, value }) => `${f} ${value} at ${at}`),
      ['invite ann at 0', 'invite ann at 0'],
    );
  });

  it('should be missing if recovery is the failure, which only further load shows', async () => {
    assert.deepEqual(await findGuesses('recovery'), []);
  });

  it('should slow a link only on a cluster of our own whose runtime can do that', async () => {
    const abilities = new Map([['delay', {}]]);
    const addsFault = async (runtime) =>
      (await findGuesses('linearizable', 'server', runtime)).some(({ faults }) => faults.length > 0);
    const runtimes = [{ abilities }, { abilities: new Map() }, { abilities, name: 'running' }];
    assert.deepEqual(await Promise.all(runtimes.map(addsFault)), [true, false, false]);
  });
});
