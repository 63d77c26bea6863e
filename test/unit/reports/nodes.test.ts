/** The table of nodes, and the audit's operations and outages. */
import assert from 'node:assert/strict';
import { RepeatLog } from '../../../harness/history/service/repeats.ts';
import { explainAudit } from '../../../checkers/standard/outages.ts';
import { buildAuditModel } from '../../../harness/store/audit-model.ts';
import { listNodeRows } from '../../../reports/nodes.ts';
import { buildScene } from '../../../reports/scene.ts';

const SECOND = 1e9;
const KILL = { family: 'kill', confirmed: true, start: 2 * SECOND, end: 4 * SECOND };
const OUTAGE = { f: 'write', node: 'n2', error: 'locked', servedNs: SECOND, failedNs: 7 * SECOND };

const call = (seconds: number, node: string, type = 'ok', f = 'write') => [
  { time: seconds * SECOND - 1, process: 0, type: 'invoke', f, value: 1 },
  { time: seconds * SECOND, process: 0, type, f, value: 1, node, ...(type !== 'ok' && { error: 'locked' }) },
];

function logRepeats(calls, hasOutage: boolean) {
  const log = new RepeatLog();
  for (const entry of calls.flat()) log.add(entry);
  return log.summarize({ hasOutage });
}

/** Both n1 and n2 serve before the kill. The audit lasts from 5.5 s to 60 s. */
function buildRun({ calls = [], repeats = [], outages = [], nodes = [], ...results } = {}) {
  const value = { beganNs: 5.5 * SECOND, limitMs: 50_000, outages, nodes, unread: [], keyCount: 0 };
  const audit = { time: 60 * SECOND, process: 'nemesis', type: 'info', f: 'audit', value };
  const entries = [call(0.5, 'n1'), call(1, 'n2'), call(3, 'n1'), ...calls, audit].flat();
  return {
    plan: { nodes: ['n1', 'n2', 'n3'] },
    history: entries.map((entry, index) => ({ ...entry, index })),
    results: { faults: [KILL], repeats: logRepeats(repeats, outages.length > 0), ...results },
  };
}

function listRows(options) {
  const run = buildRun(options);
  return listNodeRows(run, buildAuditModel(run));
}

describe('the table of nodes', () => {
  it("should count the history for every node, and the audit's operations apart", () => {
    const rows = listRows({
      calls: [call(5, 'n1'), call(6, 'n1', 'ok', 'read')],
      repeats: [call(7, 'n1'), call(8, 'n2')],
    });
    assert.partialDeepStrictEqual(rows, [
      { node: 'n1', successes: { before: 1, during: 1, between: 0, after: 2 }, audited: 1, repeated: 1 },
      { node: 'n2', successes: { before: 1, during: 0, between: 0, after: 0 }, audited: 0, repeated: 1 },
      { node: 'n3', successes: { before: 0, during: 0, between: 0, after: 0 }, audited: 0, repeated: 0 },
    ]);
  });

  it('should give operations without a node a row, so that the sums agree', () => {
    assert.partialDeepStrictEqual(listRows({ calls: [call(5, undefined)] }).at(-1), {
      node: undefined,
      successes: { after: 1 },
    });
  });

  for (const [situation, options, recovery] of [
    ['served in the history', { calls: [call(5, 'n2')] }, 'Yes'],
    ['served only a repeat', { repeats: [call(7, 'n2')] }, 'Yes'],
    ['served a repeat in an older run', { nodes: [{ node: 'n2', after: 1, isFollower: false }] }, 'Yes'],
    [
      'has an outage',
      { calls: [call(5, 'n2', 'ok', 'read')], outages: [OUTAGE] },
      'No: write failed from 7.000 s on',
    ],
    [
      'has stuck keys',
      { calls: [call(5, 'n2')], outages: [{ ...OUTAGE, node: undefined }] },
      'In part: write kept failing',
    ],
    ['follows', { leaders: [{ node: 'n2' }, { node: 'n1' }] }, 'Follower'],
    [
      'only failed',
      { calls: [call(5, 'n2', 'fail')] },
      'Not seen: its 1 operation after the faults did not succeed',
    ],
    ['was not asked', {}, 'Unknown: it got no operation after the faults'],
    ['had no fault', { faults: [] }, 'No fault to come back from'],
  ])
    it(`should say whether a node came back that ${situation}`, () => {
      assert.equal(listRows(options)[1].recovery, recovery);
    });
});

describe('the outages of an audit', () => {
  const failing = [
    call(7, 'n2', 'info'),
    call(8, 'n3', 'info'),
    call(9, 'n2', 'fail', 'cas'),
    call(50, 'n2', 'fail'),
  ];

  it('should have their own failed attempts, from the history and from the repeats', () => {
    const run = buildRun({ calls: failing.slice(0, 3), repeats: failing.slice(1), outages: [OUTAGE] });
    const { outages, repeatCount, calls } = buildAuditModel(run);
    assert.deepEqual([calls.length, repeatCount], [3, 3]);
    assert.deepEqual(
      outages[0].attempts.map(({ toNs, index }) => [toNs / SECOND, index]),
      [
        [7, 6],
        [50, undefined],
      ],
    );
  });

  it('should last as long in the scene as in the figure, where each node has its own beginning', () => {
    const run = buildRun({ outages: [OUTAGE, { ...OUTAGE, node: 'n3', failedNs: 8 * SECOND }] });
    const [{ problem }] = explainAudit(run.history.at(-1), run.history);
    const { outages } = buildAuditModel(run);
    assert.deepEqual(
      problem.figures[0].lanes.map(({ node, marks: [{ from, to }] }) => [node, from, to]),
      outages.map(({ node, fromNs, toNs }) => [node, fromNs, toNs]),
    );
    assert.deepEqual(
      outages.map(({ fromNs }) => fromNs / SECOND),
      [7, 8],
    );
    assert.partialDeepStrictEqual(buildScene(problem, run), {
      period: [SECOND, 7 * SECOND],
      lasted: [7 * SECOND, 60 * SECOND],
    });
  });

  it('should keep the first and the last failed repeats, and none without an outage', () => {
    const many = Array.from({ length: 1000 }, (_, place) => call(place + 1, 'n2', 'fail'));
    const { nodes, failed } = logRepeats(many, true);
    assert.deepEqual(nodes, [{ node: 'n2', sent: 1000, ok: 0 }]);
    assert.deepEqual([failed.length, failed[0].toNs, failed.at(-1).toNs], [400, SECOND, 1000 * SECOND]);
    assert.deepEqual(logRepeats(many, false), { nodes });
  });
});
