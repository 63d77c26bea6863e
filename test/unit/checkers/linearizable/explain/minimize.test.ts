/**
 * Minimizing a failure: the remaining calls still fail, none of them can be left out, and there are as few as can
 * be found cheaply.
 */
import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { defineModel, models, type Model } from '../../../../../checkers/index.ts';
import type { Calls } from '../../../../../checkers/linearizable/calls.ts';
import { Clusters } from '../../../../../checkers/linearizable/explain/clusters.ts';
import { Minimizer, type Selections } from '../../../../../checkers/linearizable/explain/minimize.ts';
import { recordCalls } from '../../../../../checkers/linearizable/record.ts';
import { StateMachine } from '../../../../../checkers/linearizable/state-machine.ts';
import type { Json } from '../../../../../harness/base/json.ts';
import { alone, history, type Entry } from '../../histories.ts';

function recorded(entries: readonly Entry[], model: Model, init?: Json) {
  const calls = recordCalls(history(...entries));
  return { calls, machine: new StateMachine(model, init) };
}

const all = (calls: Calls): number[] => Array.from({ length: calls.length }, (_, call) => call);

function groups(entries: readonly Entry[], model: Model): number[][] {
  const { calls, machine } = recorded(entries, model);
  const clusters = new Clusters(calls, machine, all(calls));
  return [...Map.groupBy(all(calls), (call) => clusters.of(call)).values()];
}

const enqueue = (value: Json): Entry[] => alone(0, 'enqueue', value);
const dequeue = (value: Json): Entry[] => alone(1, 'dequeue', null, value);

describe('Clusters', () => {
  const { 'fifo-queue': queue, 'cas-register': cas } = models;

  it('should put calls on one value together', () => {
    const entries = [
      ...enqueue(1),
      ...enqueue({ a: 1 }),
      ...dequeue(1),
      ...dequeue(null),
      ...dequeue({ a: 1 }),
    ];
    assert.deepEqual(groups(entries, queue), [[0, 2], [1, 4], [3]]);
  });

  it('should join the values that one call connects', () => {
    const writes = [...alone(0, 'write', 1), ...alone(0, 'write', 2), ...alone(0, 'write', 3)];
    assert.deepEqual(groups(writes, cas), [[0], [1], [2]]);
    assert.deepEqual(groups([...writes, ...alone(1, 'cas', [1, 3])], cas), [[0, 2, 3], [1]]);
    const both = [...writes, ...alone(1, 'cas', [1, 3]), ...alone(1, 'cas', [3, 2])];
    assert.deepEqual(groups(both, cas), [[0, 1, 2, 3, 4]]);
  });

  it('should keep all calls together if one concerns all values, or the model does not say', () => {
    const writes = [...alone(0, 'write', 1), ...alone(0, 'write', 2)];
    assert.deepEqual(groups([...writes, ...alone(1, 'cas', [5, 6], false)], cas), [[0, 1, 2]]);
    const silent = defineModel<Json>({ ...models.register, concerns: () => undefined } as Model<Json>);
    assert.deepEqual(groups(writes, silent), [[0, 1]]);
    assert.deepEqual(groups(writes, models.register), [[0], [1]]);
  });
});

describe('Minimizer', () => {
  const VALUES = 100;
  const entries = [
    ...Array.from({ length: VALUES }, (_, value) => enqueue(value)).flat(),
    ...Array.from({ length: VALUES }, (_, value) => dequeue(value)).flat(),
  ];
  const { calls, machine } = recorded(entries, models['fifo-queue']);

  /** Selections in which certain calls are impossible together, and all others may be left out. */
  const impossible = (guilty: readonly number[]): Selections => ({
    isPossible: (required) => !guilty.every((call) => required.includes(call)),
    essential: (optional) => optional,
  });
  const core = (guilty: readonly number[]) => ({ core: guilty, coreIsMinimal: true });
  const someCalls = fc
    .uniqueArray(fc.nat(2 * VALUES - 1), { minLength: 1, maxLength: 4 })
    .map((some) => some.sort((a, b) => a - b));

  it('should keep the calls that are impossible together, wherever they are, and no other', async () => {
    await fc.assert(
      fc.property(someCalls, (guilty) => {
        assert.deepEqual(new Minimizer(calls, machine, impossible(guilty)).minimize(), core(guilty));
        const needed = guilty.at(-1);
        assert.deepEqual(new Minimizer(calls, machine, impossible(guilty), needed).minimize(), core(guilty));
      }),
    );
  });

  it('should give two calls if two suffice', () => {
    const [first, second] = [
      [180, 185, 199],
      [190, 199],
    ];
    const either: Selections = {
      ...impossible([]),
      isPossible: (required, optional) =>
        impossible(first).isPossible(required, optional) === true &&
        impossible(second).isPossible(required, optional) === true,
    };
    assert.deepEqual(new Minimizer(calls, machine, either, 199).minimize(), core(second));
    assert.deepEqual(new Minimizer(calls, machine, impossible(first), 199).minimize(), core(first));
  });

  it('should say that nothing is proved if selections could not be decided', () => {
    const guilty = [150, 197, 199];
    const until = (asked: number): Selections => ({
      ...impossible(guilty),
      isPossible: (required, optional) =>
        asked-- > 0 ? impossible(guilty).isPossible(required, optional) : undefined,
    });
    assert.deepEqual(new Minimizer(calls, machine, until(0)).minimize(), { core: [], coreIsMinimal: false });
    const some = new Minimizer(calls, machine, until(4)).minimize();
    assert.equal(some.coreIsMinimal, false);
    assert.ok(guilty.every((call) => some.core.includes(call)) && some.core.length < calls.length);
    assert.deepEqual(new Minimizer(calls, machine, until(1000)).minimize(), core(guilty));
  });

  it('should find the core within calls that contradict each other, unless they do not', () => {
    const minimizer = new Minimizer(calls, machine, impossible([101, 199]), 199);
    assert.deepEqual(minimizer.minimizeConflict([1, 101, 150, 199]), core([101, 199]));
    assert.deepEqual(minimizer.minimizeConflict([101, 199]), core([101, 199]));
    assert.equal(minimizer.minimizeConflict([1, 199]), undefined);
  });
});
