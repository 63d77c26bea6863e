import assert from 'node:assert/strict';
import { parseSettings } from '../../../../../../harness/simulator/options.ts';
import type { Scenario } from '../../../../../../harness/repro/run/scenario.ts';
import { fewerNodes } from '../../../../../../harness/explore/shrink/simplify/nodes.ts';
import { constantSettings, fewerDelays } from '../../../../../../harness/explore/shrink/simplify/settings.ts';
import {
  fewerFamilies,
  rounderFaults,
  simplerKinds,
} from '../../../../../../harness/explore/shrink/simplify/faults.ts';
import { smallNumbers } from '../../../../../../harness/explore/shrink/simplify/numbers.ts';
import {
  fewerFunctions,
  fewerPolls,
  lowerRate,
  oneKey,
} from '../../../../../../harness/explore/shrink/simplify/operations.ts';
import {
  fewerFinalClients,
  sharedThreads,
} from '../../../../../../harness/explore/shrink/simplify/threads.ts';
import { withoutParts, type Pass } from '../../../../../../harness/explore/shrink/simplify/pass.ts';
import {
  earlierEnd,
  laterStart,
  rounderTimes,
  shorterGaps,
} from '../../../../../../harness/explore/shrink/simplify/times.ts';
import type { Json } from '../../../../../../harness/base/json.ts';
import type { ScheduledFault } from '../../../../../../harness/run/script/schedule.ts';
import { faults } from '../../../../../../nemesis/index.ts';
import { madeUp } from '../../scenarios.ts';

const RULES = { families: faults, nodesMin: 2, partsMax: Infinity };

const SCENARIO: Scenario = {
  ...madeUp('1'),
  faults: [],
  operations: [
    { at: 10, thread: 4, f: 'write', value: 7, key: 3 },
    { at: 400, thread: 9, f: 'cas', value: [7, 12], key: 3 },
    { at: 900, thread: 4, f: 'read', value: null, key: 8 },
  ],
  timeLimitMs: 1000,
};

function fault(family: string, kind: string, parameters: Json): ScheduledFault {
  return { id: 0, start: 100, end: 300, plan: { family, kind, parameters } };
}

/** All candidates of a pass. */
function offered(pass: Pass, change: Partial<Scenario> = {}): Scenario[] {
  return [...pass({ ...SCENARIO, ...change }, [], RULES)].map(({ scenario }) => scenario);
}

describe('withoutParts', () => {
  const kept = (from: readonly number[], partsMax: number): string[] =>
    [...withoutParts(['a', 'b', 'c', 'd'], from, partsMax)].map((part) => part.kept.join(''));

  it('should leave out everything, then halves, and at last single elements', () => {
    assert.deepEqual(kept([], Infinity), ['', 'cd', 'ab', 'bcd', 'acd', 'abd', 'abc']);
  });

  it('should continue at its cursor', () => {
    assert.deepEqual(kept([1, 2], Infinity), ['abd', 'abc']);
    assert.deepEqual(kept([2, 2], Infinity), ['ab', 'bcd', 'acd', 'abd', 'abc']);
  });

  it('should not use more parts than allowed', () => {
    assert.deepEqual(kept([], 2), ['', 'cd', 'ab']);
  });

  it('should offer nothing for an empty list', () => {
    assert.deepEqual([...withoutParts([], [], Infinity)], []);
  });
});

describe('passes over operations', () => {
  it('should offer no operations, then each key alone, the last used first', () => {
    const keys = offered(oneKey).map(({ operations = [] }) => operations.map(({ key }) => key));
    assert.deepEqual(keys, [[], [8], [3, 3]]);
  });

  it('should remove each function', () => {
    const left = offered(fewerFunctions).map(({ operations = [] }) => operations.map(({ f }) => f).join());
    assert.deepEqual(left, ['cas,read', 'write,read', 'write,cas']);
  });

  it('should lower the rate only of generated operations', () => {
    const { operations: _operations, ...generated } = { ...SCENARIO, rate: 50 };
    assert.deepEqual(
      [...lowerRate(generated, [], RULES)].map(({ scenario }) => scenario.rate),
      [5, 25],
    );
    assert.deepEqual(offered(lowerRate, { rate: 50 }), []);
  });

  it('should number threads from 0, and share them', () => {
    const threads = offered(sharedThreads).map(({ concurrency, operations = [] }) => [
      concurrency,
      ...operations.map(({ thread }) => thread),
    ]);
    assert.deepEqual(threads, [
      [1, 0, 0, 0],
      [2, 0, 1, 0],
    ]);
    assert.deepEqual(
      offered(sharedThreads, { operations: [] }).map(({ concurrency }) => concurrency),
      [1, 2, 4, 8],
    );
  });

  it('should make numbers small, but keep which are equal and their order', () => {
    const [both] = offered(smallNumbers);
    assert.deepEqual(
      both?.operations?.map(({ key, value }) => [key, value]),
      [
        [0, 1],
        [0, [1, 2]],
        [1, null],
      ],
    );
  });
});

describe('passes over faults', () => {
  const one = fault('kill', 'majority', ['n1', 'n4', 'n5']);

  it('should offer simpler faults of the same family, the simplest first', () => {
    const plans = offered(simplerKinds, { faults: [one] }).flatMap(({ faults: planned }) =>
      planned.map(({ plan }) => plan),
    );
    assert.deepEqual(plans[0], { family: 'kill', kind: 'leader', parameters: [] });
    assert.ok(plans.some(({ kind }) => kind === 'one'));
    assert.ok(plans.every(({ family, kind }) => family === 'kill' && kind !== 'all'));
  });

  it('should remove whole families', () => {
    const left = offered(fewerFamilies, { faults: [one, fault('pause', 'one', ['n1']), one] });
    const families = left.map(({ faults: planned }) => planned.map(({ plan }) => plan.family).join());
    assert.deepEqual(families, ['', 'pause', 'kill,kill']);
  });

  it('should offer nothing for the simplest fault', () => {
    assert.deepEqual(offered(simplerKinds, { faults: [fault('kill', 'leader', [])] }), []);
  });

  it('should round numbers in parameters towards 0', () => {
    const odd = fault('slow-link', 'one', { delayMs: 437, loss: 0.29, skewMs: -1500, nodes: ['n1'] });
    const [rounded] = offered(rounderFaults, { faults: [odd] });
    assert.deepEqual(rounded?.faults[0]?.plan.parameters, {
      delayMs: 400,
      loss: 0.2,
      skewMs: -1000,
      nodes: ['n1'],
    });
  });
});

describe('passes over nodes', () => {
  const linked = fault('partition', 'n2-n3/n1-n4-n5', [
    { from: 'n2', to: 'n4' },
    { from: 'n4', to: 'n3' },
    { from: 'n2', to: 'n1' },
  ]);

  it('should keep the nodes that faults name most often, and rename them everywhere', () => {
    const settings = parseSettings({ delays: [{ from: 'n4', to: 'n2', nth: 0, ms: 9 }] });
    const [two] = offered(fewerNodes, { faults: [linked], settings });
    assert.deepEqual(two?.nodes, ['n1', 'n2']);
    assert.deepEqual(two.faults[0]?.plan, {
      family: 'partition',
      kind: 'n1/n2',
      parameters: [{ from: 'n1', to: 'n2' }],
    });
    assert.deepEqual(two.settings.delays, [{ from: 'n2', to: 'n1', nth: 0, ms: 9 }]);
  });

  it('should drop a fault whose nodes are all gone, and keep one that names none', () => {
    const [two] = offered(fewerNodes, {
      faults: [linked, { ...fault('kill', 'one', ['n5']), id: 1 }, { ...fault('kill', 'leader', []), id: 2 }],
    });
    assert.deepEqual(
      two?.faults.map(({ plan }) => plan.kind),
      ['n1/n2', 'leader'],
    );
  });

  it('should keep as many nodes as the target needs', () => {
    assert.deepEqual(
      offered(fewerNodes).map(({ nodes }) => nodes.length),
      [2, 3, 4],
    );
  });
});

describe('passes over settings', () => {
  it('should calm all settings at once, then each by itself', () => {
    const settings = parseSettings({ latencyMs: { exponential: { least: 1, mean: 3 } }, loss: 0.2 });
    const [all, ...single] = offered(constantSettings, { settings });
    assert.deepEqual(all?.settings.latencyMs, { constant: 4 });
    assert.equal(all.settings.loss, 0);
    assert.ok(
      single.some((scenario) => scenario.settings.loss === 0 && 'exponential' in scenario.settings.latencyMs),
    );
  });

  it('should drop and shorten single delays', () => {
    const late = offered(fewerDelays).map(({ settings }) => settings.delays.map(({ ms }) => ms));
    assert.deepEqual(late, [[], [0], [7], [35]]);
  });
});

describe('passes over time', () => {
  const planned = [fault('kill', 'one', ['n1'])];

  it('should search the end by halving, without later operations and faults', () => {
    const [half, later] = offered(earlierEnd, { faults: planned });
    assert.equal(half?.timeLimitMs, 500);
    assert.equal(half.operations?.length, 2);
    assert.equal(later?.timeLimitMs, 750);
    const [short] = offered(earlierEnd, { faults: planned, timeLimitMs: 400 });
    assert.deepEqual([short?.faults[0]?.start, short?.faults[0]?.end], [100, 200]);
  });

  it('should cut off the beginning, and keep the rest of a fault that is in force then', () => {
    const cut = offered(laterStart, { faults: planned }).map(
      ({ timeLimitMs, operations = [], faults: left }) => [
        timeLimitMs,
        operations.map(({ at }) => at),
        left.map(({ start, end }) => [start, end]),
      ],
    );
    assert.deepEqual(cut, [
      [250, [150], []],
      [500, [400], []],
      [750, [150, 650], [[0, 50]]],
    ]);
  });

  it('should let no message be late after the new time limit', () => {
    const rule = { types: ['vote'], chance: 1, everyMs: 1, mostMs: 9, copies: false, untilMs: 700 };
    const settings = parseSettings({ late: [rule] });
    const ends = (pass: Pass): unknown[] =>
      offered(pass, { settings })
        .slice(0, 2)
        .map((scenario) => scenario.settings.late?.[0]?.untilMs);
    assert.deepEqual(ends(earlierEnd), [500, 700]);
    assert.deepEqual(ends(laterStart), [250, 500]);
  });

  it('should close the longest gap first, and move everything after it', () => {
    const [closed] = offered(shorterGaps, { faults: planned });
    assert.equal(closed?.timeLimitMs, 500);
    assert.deepEqual(
      closed.operations?.map(({ at }) => at),
      [10, 400, 400],
    );
    assert.deepEqual([closed.faults[0]?.start, closed.faults[0]?.end], [100, 300]);
  });

  it('should round times, and let no fault end before it begins', () => {
    const [seconds, , hundreds] = offered(rounderTimes, {
      faults: [{ ...fault('kill', 'one', ['n1']), start: 170 }],
    });
    assert.deepEqual(
      [seconds?.faults[0]?.start, seconds?.faults[0]?.end, seconds?.timeLimitMs],
      [0, 0, 1000],
    );
    assert.deepEqual([hundreds?.faults[0]?.start, hundreds?.faults[0]?.end], [100, 300]);
    for (const { faults: all } of offered(rounderTimes, { faults: planned }))
      for (const { start, end } of all) assert.ok(end >= start);
  });
});

describe('the passes for final operations', () => {
  const operations = [9, 6, 4].map((thread, at) => ({ at, thread, f: 'read', value: null }));
  const scenario = { ...madeUp('1'), operations };

  it('should offer fewer clients only if each client may make a final operation', () => {
    const offer = (finalOperations) =>
      [...fewerFinalClients(scenario, [], { run: { operations: operations.length + finalOperations } })].map(
        ({ scenario: one }) =>
          `${one.operations.map(({ thread }) => thread).join(' ')} of ${one.concurrency}`,
      );
    assert.deepEqual(offer(10), ['0 0 0 of 1', '0 1 0 of 2', '0 1 2 of 3', '4 1 9 of 10']);
    assert.deepEqual(offer(9), []);
  });

  it('should stop the polls only of a workload that has devices', () => {
    const offer = (name) => [...fewerPolls(scenario, [], { pollingWorkloads: [name] })];
    assert.deepEqual([offer('register')[0].scenario.pollsOnce, offer('convergence')], [true, []]);
  });
});
