import assert from 'node:assert/strict';
import { listRequestLeads } from '../../../../../harness/explore/shrink/requests.ts';
import { asRecorded } from '../../../../../harness/run/repro/scenario.ts';
import { madeUp } from '../scenarios.ts';

const BREAK = { family: 'statements', kind: 'reply', parameters: null };

/** Even threads are on app-1. Each request is `[from, to, thread, f, value, type]`. */
function failedRun(requests, problem, faults = []) {
  const history = [
    ...requests.flatMap(([from, to, process, f, value, type = 'ok']) => [
      { ms: from, process, type: 'invoke', f, value },
      { ms: to, process, type, f, value, node: `app-${1 + (process % 2)}` },
    ]),
    ...faults.flatMap(({ id, start, end }) => [
      { ms: start, process: 'nemesis', type: 'info', f: 'start-statements', value: { id } },
      { ms: end, process: 'nemesis', type: 'info', f: 'stop-statements', value: { id } },
    ]),
  ]
    .sort((a, b) => a.ms - b.ms)
    .map(({ ms, ...entry }, index) => ({ ...entry, index, time: ms * 1e6 }));
  const planned = { ...madeUp('1'), operations: undefined, nodes: ['db', 'app-1', 'app-2'], faults };
  const operations = problem.at?.map((ms) => history.find(({ time }) => time === ms * 1e6).index);
  return { scenario: asRecorded(planned, history), history, problem: { ...problem, operations }, struck: [] };
}

function format({ operations, faults }) {
  const requests = operations.map(({ f, value, at, thread }) => `${f} ${value} at ${at} by ${thread}`);
  return [...requests, ...faults.map(({ plan }) => plan.kind)].join(', ');
}

describe('the leads of an application', () => {
  const requests = [
    [100, 110, 0, 'invite', 'ann'],
    [200, 210, 1, 'invite', 'bob'],
    [300, 310, 2, 'invite', 'ann', 'fail'],
    [400, 410, 3, 'found', null],
    [5000, 5040, 6, 'accept', 'ann'],
    [5007, 5020, 4, 'accept', 'ann'],
    [5010, 5030, 5, 'accept', 'bob'],
  ];
  const race = { at: [5000, 5007] };

  it('should begin with the culprits at one instant, on the first clients of their instance', () => {
    const [first, second] = listRequestLeads(failedRun(requests, race), []);
    assert.equal(format(first), 'accept ann at 0 by 0, accept ann at 0 by 2');
    assert.equal(first.concurrency, 3);
    assert.equal(format(second), 'accept ann at 250 by 0, accept ann at 250 by 2, delay');
  });

  it('should also put culprits of two instances on one, where they start equally cold', () => {
    const leads = listRequestLeads(failedRun(requests, { at: [5000, 5010] }), []);
    assert.deepEqual(leads.slice(1, 3).map(format), [
      'accept ann at 250 by 0, accept bob at 250 by 1, delay',
      'accept ann at 250 by 0, accept bob at 250 by 2, delay',
    ]);
  });

  it('should add the successful request with their value, and then those that share none', () => {
    const sets = listRequestLeads(failedRun(requests, race), []).map(({ operations }) =>
      operations.map(({ f, value }) => `${f} ${value}`).join(', '),
    );
    assert.deepEqual(
      [...new Set(sets)],
      ['', 'invite ann, ', 'invite ann, found null, '].map((before) => `${before}accept ann, accept ann`),
    );
  });

  it('should keep the times under the faults that touched the culprits, and try other seeds for those', () => {
    const faults = [1000, 4900].map((start, id) => ({ id, start, end: start + 200, plan: BREAK }));
    const leads = listRequestLeads(failedRun(requests, race, faults), ['2']);
    const seeds = leads
      .filter((lead) => format(lead) === 'accept ann at 100 by 0, accept ann at 107 by 2, reply')
      .map(({ seed }) => seed);
    assert.deepEqual(seeds, ['1', '2']);
  });

  it('should take the requests in flight at a node if the problem names none', () => {
    const crash = { window: [5025e6, 5025e6], nodes: ['app-2'] };
    assert.equal(format(listRequestLeads(failedRun(requests, crash), [])[0]), 'accept bob at 0 by 1');
    assert.deepEqual(listRequestLeads(failedRun(requests, {}), []), []);
  });
});
