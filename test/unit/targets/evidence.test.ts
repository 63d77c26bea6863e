/** What the first screen tells of the problems that the targets' own checkers find. */
import assert from 'node:assert/strict';
import type { Json } from '../../../harness/base/json.ts';
import { leadLines, type Checker } from '../../../harness/history/checker.ts';
import type { Operation } from '../../../harness/history/operation.ts';
import { problemKind } from '../../../harness/history/problem-kind.ts';
import { buildScene } from '../../../reports/scene.ts';
import { availability } from '../../../targets/maelstrom/availability.ts';
import { echo } from '../../../targets/maelstrom/stateless.ts';
import { handover } from '../../../targets/raft/handovers.ts';
import { firstConfiguration, moved } from '../../../targets/sharded-kv/configuration.ts';
import { configurations } from '../../../targets/sharded-kv/moves.ts';

type Step = readonly [f: string, argument: Json, end: Partial<Operation>];

const logs = { n2: [{ time: 0, level: 'info', event: 'became-leader', term: 4 } as const] };

/** The problems of calls that follow one another. Each entry's time is its index. */
async function told(checker: Checker, ...steps: Step[]) {
  const history = steps
    .flatMap(([f, value, end]) => [
      { type: 'invoke', f, value },
      { type: 'ok', f, value, ...end },
    ])
    .map((entry, index) => ({ index, time: index, process: 0, node: 'n1', ...entry }));
  const { problems } = await checker.check(history, { logs, timeoutMs: 1000 });
  return problems.map((problem) => {
    const { period, figures } = buildScene(problem, { history, results: {} });
    const [figure] = figures;
    const drawn = figure.rows ?? figure.lanes[0].marks.map(({ label, to }) => `${label} until ${to}`);
    return { kind: problemKind(problem), line: leadLines(problem)[0], period, drawn };
  });
}

describe("the evidence of the targets' own checkers", () => {
  const first = firstConfiguration(2, ['a', 'b']);
  const second = moved(first, [{ shard: 0, to: 'b' }]);
  const rival = moved(first, [{ shard: 1, to: 'a' }]);
  const move = (value: Json): Step => ['move', { shard: 0, to: 'b' }, { value }];
  const read = (value: Json): Step => ['configuration', null, { value }];

  it('should blame only the later of two configurations of an epoch, and draw both', async () => {
    assert.deepEqual(await told(configurations, move(second), read(second)), []);
    assert.deepEqual(await told(configurations, move(second), read(rival)), [
      {
        kind: 'Wrong configuration',
        line:
          'Configuration on n1 returned a second, different configuration for epoch 2. ' +
          'Expected shard 0 at b since epoch 2, got a since epoch 1.',
        period: [0, 3],
        drawn: ['move shard 0 to b → epoch 2 on n1 until 1', 'configuration → epoch 2 on n1 until 3'],
      },
    ]);
  });

  it('should say what a wrong configuration should have been', async () => {
    const line = async (...steps: Step[]): Promise<string> => (await told(configurations, ...steps))[0].line;
    assert.match(await line(move(second), read(first)), /Expected at least epoch 2, got epoch 1/);
    assert.match(await line(read(second), move(second)), /Expected at least epoch 3, got epoch 2/);
    assert.match(await line(move(rival)), /did not move to b. Expected b since epoch 2, got a since epoch 1/);
    assert.match(await line(move(7)), /Expected a configuration, got 7/);
  });

  it('should name the node that led instead of the successor', async () => {
    const transfer = (to: string, term: number): Step => ['transfer', { to }, { value: { term } }];
    const [other, none] = await told(handover, transfer('n2', 4), transfer('n3', 4), transfer('n2', 5));
    assert.deepEqual(other, {
      kind: 'Leadership was not handed over',
      line:
        'Transfer on n1 reported that n3 is the leader of term 4, but n3 never led that term. ' +
        'Expected n3 as leader of term 4, got n2.',
      period: [2, 3],
      drawn: ['transfer to n3 → term 4 on n1 until 3'],
    });
    assert.match(none.line, /got no leader/);
  });

  it('should count all misses by node, and end with the miss that was one too many', async () => {
    const served: Step = ['read', null, {}];
    const missed: Step = ['read', null, { type: 'fail', node: 'n2', error: 'busy' }];
    assert.deepEqual(await told(availability(0.75), served, missed, served, served), []);
    assert.deepEqual(await told(availability(0.75), served, missed, missed, missed), [
      {
        kind: 'unavailable',
        line: '3 of 4 operations did not succeed. Expected an availability of 75%, got 25%.',
        period: [2, 5],
        drawn: [
          ['n1', 1, '100%', ''],
          ['n2', 3, { wrong: '0%' }, '"busy" (3)'],
        ],
      },
    ]);
  });

  it('should draw a malformed answer as one that arrived', async () => {
    const malformed: Step = ['echo', 'a', { type: 'info', error: 'malformed answer: echo: expected "a"' }];
    const [{ period, drawn }] = await told(echo.checkers[0], ['echo', 'a', {}], malformed);
    assert.deepEqual([period, drawn], [[2, 3], ['echo "a" → malformed response on n1 until 3']]);
  });

  it('should count the malformed answers that it does not list', async () => {
    const entries = Array.from({ length: 50 }, (_, index) => ({
      index,
      time: index,
      process: Math.floor(index / 2),
      f: 'echo',
      value: 'a',
      ...(index % 2 === 0 ? { type: 'invoke' } : { type: 'info', error: 'malformed answer: echo' }),
    }));
    const { problems } = await echo.checkers[0].check(entries, { logs: {}, timeoutMs: 1000 });
    assert.deepEqual([problems.length, problems[0].unlisted], [20, 5]);
  });
});
