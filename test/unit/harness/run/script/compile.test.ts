/** drive/loop/loop.test.ts plays such scripts. */
import assert from 'node:assert/strict';
import { compileSchedule, compileSteps } from '../../../../../harness/run/script/compile.ts';
import { findPacing } from '../../../../../harness/run/script/pacing.ts';
import { toyFault } from '../../../../support/toy-run.ts';

/** As in `injected 0, time 100`. */
const describeAll = (conditions): string =>
  conditions.map(({ for: name, atMs, id }) => `${name} ${atMs ?? id ?? ''}`.trim()).join(', ');

describe('compileSchedule', () => {
  const compileOne = (fields) => compileSchedule([toyFault(0, 100, 300, fields)], true).faults[0];

  it('should give a plain fault its times, and end at the time limit', () => {
    const { start, end, aim, stopsClock } = compileOne({});
    assert.deepEqual(
      [describeAll(start), describeAll(end), aim, stopsClock],
      ['time 100', 'time 300', undefined, false],
    );
    assert.equal(describeAll(compileSchedule([], true).end), 'time-limit');
  });

  it('should let a held fault await a leader and a takeover, and stop the clock', () => {
    const { start, end, stopsClock } = compileOne({ until: { event: 'failover' } });
    assert.deepEqual(
      [describeAll(start), describeAll(end), stopsClock],
      ['time 100, leader', 'takeover 0, time 300', true],
    );
  });

  it('should require a leader only for a fault of the leader without a stand-in', () => {
    const isRequired = (fields) =>
      compileOne({ until: { event: 'failover' }, ...fields }).start[1].isRequired;
    assert.deepEqual([{ kind: 'leader' }, { kind: 'leader', standIn: 1 }, {}].map(isRequired), [
      true,
      false,
      false,
    ]);
    assert.deepEqual(compileOne({ standIn: 1 }).aim, { at: 'leader', standIn: 1 });
  });

  it('should keep a fault until its successor has begun, unless that one needs a leader first', () => {
    const describeEnd = (fields) =>
      describeAll(
        compileSchedule([toyFault(0, 100, 300), toyFault(1, 300, 400, fields)], true).faults[0].end,
      );
    assert.equal(describeEnd({}), 'time 300, injected 1');
    assert.equal(describeEnd({ until: { event: 'failover' } }), 'time 300');
  });

  it('should count operations from the start of the test, and other events from the start of the fault', () => {
    assert.equal(describeAll(compileOne({ trigger: { operations: 5 } }).start), 'trigger, delay, time 100');
    const { start, end } = compileOne({ trigger: { state: 'new-leader', afterMs: 7 } });
    assert.deepEqual(
      [describeAll(start), start[2].ms, end],
      ['time 100, trigger, delay', 7, [{ for: 'delay', ms: 200 }]],
    );
  });
});

describe('compileSteps', () => {
  const SHARES = { earlyShare: 0, overlapShare: 0, newKeyShare: 0, burstShare: 0, bulkShare: 0 };
  const compile = (schedule, { simulates = true, ...settings } = {}) =>
    compileSteps(
      schedule,
      { seed: 1, isSteady: false, dwell: 1, ...SHARES, ...settings },
      findPacing({ simulates }),
    );
  const attacks = [0, 1, 2].map((id) => toyFault(id, id, id + 1));
  const findTurn = ({ start }) => start.find((condition) => condition.for === 'turn');

  it('should begin each attack after a takeover, and heal the previous attack once it is injected', () => {
    const { faults, end } = compile(attacks);
    assert.deepEqual(
      faults.map((fault) => [describeAll(fault.start), describeAll(fault.end)]),
      [
        ['service, exercise, turn', 'injected 1, delay'],
        ['injected 0, survival, work, turn', 'injected 2, delay'],
        ['injected 1, healed 0, survival, work, turn', 'time Infinity'],
      ],
    );
    assert.equal(describeAll(end), 'injected 2, healed 1, survival, work');
  });

  it('should time a real failover from its fault, and not from the healing of the previous one', () => {
    assert.equal(
      describeAll(compile(attacks, { simulates: false }).end),
      'injected 2, survival, healed 1, work',
    );
  });

  it('should not await the healing of a fault that overlaps the next step, which real nodes never have', () => {
    const findOverlap = (simulates) =>
      compile(attacks, { overlapShare: 1, simulates }).faults[0].end[1].failovers;
    assert.deepEqual([findOverlap(true) > 0, findOverlap(false)], [true, 0]);
    assert.equal(describeAll(compile(attacks, { overlapShare: 1 }).end), 'injected 2, survival, work');
  });

  it('should inject the faults of one step in their order, and count those that last as victims', () => {
    const { faults, end } = compile([
      toyFault(0, 0, 9),
      toyFault(1, 1, 2),
      toyFault(2, 1, 2, { keepsNodes: true }),
    ]);
    assert.equal(describeAll(faults[2].start), 'injected 1');
    assert.deepEqual([faults[1].aim, faults[2].aim], [{ at: 'victim' }, undefined]);
    assert.deepEqual(end.find((condition) => condition.for === 'survival').ids, [1, 2, 0]);
  });

  it('should give a timed fault its length and all nodes, and await service after it', () => {
    const { faults, end } = compile([toyFault(0, 0, 250, { keepsLength: true })]);
    assert.deepEqual([faults[0].end[1].ms, findTurn(faults[0]).needsAllNodes], [250, true]);
    assert.equal(describeAll(end), 'healed 0, service, work, all-nodes-ready');
    assert.equal(findTurn(compile(attacks).faults[0]).needsAllNodes, false);
  });

  it('should require only the first `stepsMin` steps', () => {
    const required = compile(attacks, { stepsMin: 2 }).faults.map((fault) => findTurn(fault).isRequired);
    assert.deepEqual(required, [true, true, false]);
  });

  it('should keep the choices of a step when shrinking removes another, but not under another seed', () => {
    const chooseLast = (schedule, seed) => {
      const { faults, end } = compile(schedule, { seed });
      return [findTurn(faults.at(-1)), end.at(-1)];
    };
    assert.deepEqual(chooseLast(attacks.slice(1), 1), chooseLast(attacks, 1));
    assert.notDeepEqual(chooseLast(attacks, 2), chooseLast(attacks, 1));
  });
});
