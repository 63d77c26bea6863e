import assert from 'node:assert/strict';
import { describeActualFaults, describeScenario } from '../../../../harness/explore/describe.ts';
import type { Scenario } from '../../../../harness/repro/run/scenario.ts';
import { madeUp } from './scenarios.ts';

const SMALL: Scenario = {
  ...madeUp('7'),
  target: './targets/mine.ts',
  variant: 'hasty',
  nodes: ['n1', 'n2', 'n3'],
  concurrency: 1,
  operations: [
    { at: 350, thread: 0, f: 'read', value: null, key: 'a' },
    { at: 0, thread: 0, f: 'cas', value: [1, 2], key: 'a' },
  ],
  faults: [
    { id: 0, start: 100, end: 1300, plan: { family: 'kill', kind: 'one', parameters: ['n2'] } },
    {
      id: 1,
      start: 200,
      end: 300,
      plan: { family: 'partition', kind: 'one-way', parameters: [{ from: 'n1', to: 'n2' }] },
    },
    {
      id: 2,
      start: 250,
      end: 300,
      plan: {
        family: 'slow-link',
        kind: 'one',
        parameters: { delayMs: 400, aim: 'n1-n3', nodes: ['n1', 'n3'] },
      },
    },
  ],
};

describe('describeScenario', () => {
  it('should be a table in the order of time', () => {
    assert.equal(
      describeScenario(SMALL),
      [
        'mine.ts, variant hasty: workload register, 3 nodes, 1 client, seed 7',
        '    0.000 s  client 0   cas [1,2], key "a"',
        '    0.100 s  nemesis    kill one (n2), planned until 1.300 s',
        '    0.200 s  nemesis    partition one-way (n1>n2), planned until 0.300 s',
        '    0.250 s  nemesis    slow-link one (delayMs 400, nodes n1 n3), planned until 0.300 s',
        '    0.350 s  client 0   read, key "a"',
        "       then  clients    the workload's final operations",
      ].join('\n'),
    );
  });

  it('should name habits, options, rare paths and late messages', () => {
    const late = [{ types: ['vote'], chance: 0.5, everyMs: 100, mostMs: 2000, copies: true, untilMs: 9000 }];
    const lines = describeScenario({
      ...SMALL,
      habits: { untilMs: 9000, crowd: { node: 'n2', slowMs: 0 }, impatience: { share: 0.07, lateMs: 300 } },
      options: { 'raft.maxBatch': 2 },
      rarePaths: 0.25,
      settings: { ...SMALL.settings, late },
    }).split('\n');
    assert.deepEqual(
      lines.slice(1, 6).map((line) => line.trim().replace(/ +/, ': ')),
      [
        'clients: mostly prefer n2',
        'clients: give up on 7% of their requests, some of which arrive up to 300 ms late',
        'options: raft.maxBatch = 2',
        'nodes: 25% of the code paths marked with rarely() are enabled',
        'network: messages of the types ["vote"] arrive a second time up to 2.0 s late: 50% of them, ' +
          'at most one of a type in 100 ms',
      ],
    );
  });

  it('should describe generated operations', () => {
    const { operations: _, ...generated } = { ...SMALL, faults: [], final: false };
    assert.equal(
      describeScenario({ ...generated, rate: 100 }).split('\n')[1],
      "             clients    the workload's operations, 100 per second, until 20.000 s",
    );
    assert.match(describeScenario(generated), /with no rate limit/);
  });

  it('should not give a fixed end to a fault that waits for an event', () => {
    const faults = [{ ...SMALL.faults[0], start: 100, end: 300, until: { event: 'failover' } }];
    assert.match(
      describeScenario({ ...SMALL, faults }),
      /until the event failover, then planned for 0\.200 s/,
    );
  });

  it('should fit on a screen', () => {
    const lines = describeScenario(madeUp('1')).split('\n');
    assert.ok(lines.length < 50);
    assert.match(lines.at(-2) ?? '', /… and \d+ more$/);
  });
});

describe('describeActualFaults', () => {
  it('should tell when each fault held, and nothing without faults', () => {
    const paused = { description: 'n1 paused', start: 2e6, heldUntil: 3002e6, end: 3010e6 };
    assert.deepEqual(describeActualFaults([paused, { description: 'n2 killed', start: 4e9 }]).slice(1), [
      '    0.002 s  nemesis    n1 paused, until 3.002 s',
      '    4.000 s  nemesis    n2 killed, until the end of the run',
    ]);
    assert.deepEqual(describeActualFaults([]), []);
  });
});
