/** What summaries say about a read that missed a write: whether the write is lost, and which faults came between. */
import assert from 'node:assert/strict';
import { linearizable } from '../../../checkers/index.ts';
import { failureName } from '../../../harness/history/failure-name.ts';
import { checkBeyondKnownFailures } from '../../../harness/findings/run/known-failures.ts';
import { summarizeFailure } from '../../../harness/tasks/failure/summary.ts';
import { listFailures } from '../../../reports/findings/failure-lines.ts';
import { buildStory } from '../../../reports/story.ts';
import { sampleRecord } from '../../support/run-record.ts';
import { alone, history } from '../checkers/histories.ts';

const SECOND = 1e9;
const SAMPLE = sampleRecord({ valid: false, operations: 500 });
const read = (node, value) => alone(node, 'read', null, value);
const fault = (family, state, node, from) => ({
  family,
  kind: 'one',
  description: `${node} ${state}`,
  nodes: [node],
  effect: { stops: true, state },
  start: from * SECOND,
  end: (from + 0.05) * SECOND,
  confirmed: true,
});
const kill = (node, from) => fault('kill', 'killed', node, from);

/** n3 writes 1, and n1 writes 2 from 20 s to 30 s. Each later entry comes 10 s after the one before it. */
async function run(calls, faults = []) {
  const entries = history(...alone(3, 'write', 1), ...alone(1, 'write', 2), ...calls.flat()).map((entry) => ({
    ...entry,
    time: 10 * SECOND * entry.index,
    node: `n${entry.process}`,
  }));
  const checker = linearizable('register');
  const check = await checkBeyondKnownFailures(
    checker,
    { history: entries, faults },
    60_000,
    async (part) => ({
      ...(await checker.check(part, { logs: {}, timeoutMs: 60_000 })),
      checker: checker.name,
    }),
  );
  return { ...SAMPLE, history: entries, results: { ...SAMPLE.results, checks: [check], faults } };
}

describe('a missed write', () => {
  for (const [kind, condition, later] of [
    ['lost write', 'its own node misses it too', [read(1, 1)]],
    ['lost write', 'a majority misses it', [read(3, 1)]],
    ['stale read', 'only one other node misses it', [read(2, 1)]],
    ['stale read', 'no read follows', []],
    ['stale read', 'it comes back', [read(1, 1), read(1, 2), read(1, 1)]],
    ['stale read', 'it is overwritten', [alone(1, 'write', 3), read(1, 3)]],
    ['stale read', 'the old value is written again', [alone(1, 'write', 1), read(1, 1)]],
  ])
    it(`should be a ${kind} with the released name if ${condition}`, async () => {
      const { problem, sentence } = buildStory(await run([read(2, 1), ...later]));
      assert.equal(problem.kind, kind);
      assert.equal(sentence.includes('The write was lost'), kind === 'lost write');
      assert.equal(failureName('linearizable', problem), 'linearizable: stale read');
    });

  it('should keep the released name of a loss in a crash', async () => {
    const { problem } = buildStory(await run([read(1, 1), read(1, 1)], [kill('n1', 35)]));
    assert.equal(problem.kind, 'lost write');
    assert.equal(failureName('linearizable', problem), 'linearizable: stale read after a crash');
    assert.equal((await run([read(1, 2), read(1, 2)], [kill('n1', 35)])).results.checks[0].valid, true);
  });

  it('should name a fault between the write and the read, and none before or after', async () => {
    const tell = async (faults) => buildStory(await run([read(2, 1)], faults)).cause.slice(1);
    const outside = [kill('n2', 15), kill('n2', 55)];
    assert.deepEqual(await tell(outside), ['No fault was active then.']);
    assert.deepEqual(await tell([...outside, kill('n1', 35)]), [
      'n1 was killed and down from 35 s to 35.05 s.',
    ]);
  });

  it('should fit a hundred faults into the summary of a search', async () => {
    const pauses = Array.from({ length: 99 }, (_, at) => fault('pause', 'paused', 'n3', 30.1 + at / 20));
    const record = await run([read(2, 1)], [...pauses, kill('n1', 38)]);
    const scenario = { seed: '1', nodes: [], schedule: [] };
    const stored = {
      scenario,
      failure: { kind: 'linearizable' },
      directory: '.',
      file: 'repro.json',
      record,
    };
    const found = { ...summarizeFailure(stored, { name: 'process' }), after: 1 };
    const lines = listFailures([found], 16, 88);
    assert.ok(lines.length <= 16);
    assert.match(
      lines.join(' ').replaceAll(/ +/g, ' '),
      /At the time .* n1 was killed .* pause \(98 times\)\./,
    );
  });
});
