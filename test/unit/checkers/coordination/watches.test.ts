/**
 * Watches: finds clients that were notified of a change other than the first, or that missed one.
 */
import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { watches } from '../../../../checkers/coordination/watches.ts';
import type { Verdict } from '../../../../harness/history/checker.ts';
import type { History, Operation } from '../../../../harness/history/operation.ts';
import { isJsonObject, type Json } from '../../../../harness/base/json.ts';
import { createRandom } from '../../../../harness/base/random.ts';
import { changed, performed, planned, type Answer, type Planned } from '../interleaved.ts';
import { at, call, type Timed } from '../timed.ts';

const MS = 1e6;
const checker = watches({ toldWithinMs: 1000, recoveredWithinMs: 5000 });

/** The change with this number and a matching zxid. */
const change = (version: number): { version: number; zxid: number } => ({ version, zxid: 10 * version + 5 });
const set = (from: number, to: number, version: number, key = 'a'): Timed[] =>
  call(from * MS, to * MS, from, 'set', change(version), key);
const watch = (from: number, to: number, seen: Json, event: Json): Timed[] =>
  call(from * MS, to * MS, from, 'watch', { seen, event }, 'a');
const open = (from: number): Timed[] => [[from * MS, from, 'invoke', 'set', null, 'a']];

/** A watch that gives up. */
function gaveUp(history: readonly Operation[], from: number, to: number): Operation[] {
  const base = { process: 1e6 + from, f: 'watch', value: null, key: 'a', index: 0 };
  return numbered([
    ...history,
    { ...base, type: 'invoke', time: from * MS },
    { ...base, type: 'fail', error: 'no-event', time: to * MS },
  ]);
}

function healed(history: readonly Operation[], atMs: number): Operation[] {
  const entry = { index: 0, process: 'nemesis', type: 'info', f: 'stop-kill', value: null } as const;
  return numbered([...history, { ...entry, time: atMs * MS }]);
}

const numbered = (history: readonly Operation[]): Operation[] =>
  history.toSorted((a, b) => a.time - b.time).map((entry, index) => ({ ...entry, index }));

const verdictOf = (history: History): Verdict =>
  checker.check(history, { logs: {}, timeoutMs: 1000 }) as Verdict;
const verdict = (...calls: readonly Timed[][]): Verdict => verdictOf(at(...calls.flat()));

const WATCHERS = 6;
const SETTERS = 2;

/** A service without faults: two clients change a node, and others watch it once each. */
function watched(seed: number): History {
  const random = createRandom(`watched/${seed}`);
  const setting = planned(random, SETTERS, 8, () => ({ f: 'set', key: 'a' }));
  const sets = setting.toSorted((a, b) => a.effect - b.effect);
  const watching = planned(random, WATCHERS, 1, () => ({ f: 'watch', key: 'a', ms: random.int(200) }));
  const plan = [...setting, ...watching.map((one) => ({ ...one, process: one.process + SETTERS }))];
  return performed(plan, (operation: Planned): Answer => {
    if (operation.f === 'set') return { type: 'ok', value: change(sets.indexOf(operation)) };
    const next = sets.findIndex(({ effect }) => effect > operation.effect);
    const event = sets[next];
    if (event === undefined) return { type: 'fail', error: 'no-event', ended: operation.effect + 3000 };
    const seen = next === 0 ? { version: null, zxid: null } : change(next - 1);
    return { type: 'ok', value: { seen, event: change(next) }, ended: event.effect + random.between(0, 50) };
  });
}

describe('watches', () => {
  const first = set(0, 1, 1);

  it('should reject an event that is not the first change after the state that was read', () => {
    assert.equal(verdict(first, set(5, 6, 2), set(7, 8, 3), watch(2, 9, change(1), change(3))).valid, false);
    assert.equal(verdict(first, set(5, 6, 2), set(7, 8, 3), watch(2, 9, change(1), change(2))).valid, true);
  });

  it('should find this by versions if the change in between is unknown, and otherwise by zxids', () => {
    assert.equal(verdict(first, open(5), set(7, 8, 3), watch(2, 9, change(1), change(3))).valid, false);
    assert.equal(verdict(first, open(5), set(7, 8, 3), watch(2, 9, change(1), change(2))).valid, true);
    const far = { version: 2, zxid: 40 };
    assert.equal(verdict(first, open(3), open(4), watch(2, 9, change(1), far)).valid, true);
    assert.equal(verdict(first, set(5, 6, 2), open(4), watch(2, 9, change(1), far)).valid, false);
  });

  it('should reject an event that was seen before', () => {
    assert.equal(verdict(first, watch(2, 9, change(1), change(1))).valid, false);
    assert.equal(verdict(first, set(5, 6, 2), watch(2, 9, change(1), change(2))).valid, true);
  });

  it('should reject a watch that reads an older state than was known before', () => {
    const changes = [first, set(2, 3, 2), set(8, 9, 3)];
    assert.equal(verdict(...changes, watch(4, 10, change(1), change(2))).valid, false);
    assert.equal(verdict(...changes, watch(4, 10, change(2), change(3))).valid, true);
    assert.equal(verdict(first, set(2, 5, 2), set(8, 9, 3), watch(4, 10, change(1), change(2))).valid, true);
  });

  it('should also use changes that only an observer knows', () => {
    const told = watch(2, 4, change(1), change(2));
    assert.equal(
      verdict(first, open(3), told, set(8, 9, 3), watch(5, 10, change(1), change(2))).valid,
      false,
    );
    assert.equal(verdict(first, open(3), told, set(8, 9, 3), watch(5, 10, change(2), change(3))).valid, true);
  });

  it('should begin with a node that is not there', () => {
    const nothing = { version: null, zxid: null };
    assert.equal(verdict(set(5, 6, 0), watch(2, 9, nothing, { version: 0, zxid: 7 })).valid, false);
    assert.equal(verdict(set(5, 6, 1), watch(2, 9, nothing, change(1))).valid, false);
    const made = call(5 * MS, 6 * MS, 5, 'set', { version: 0, zxid: 7 }, 'a');
    assert.equal(verdict(made, watch(2, 9, nothing, { version: 0, zxid: 7 })).valid, true);
  });

  it('should reject versions and zxids that contradict each other', () => {
    const told = watch(10, 20, change(2), change(3));
    const others = [first, set(2, 3, 2), set(12, 13, 3)];
    assert.equal(verdict(...others, told).valid, true);
    const twice = call(4 * MS, 5 * MS, 4, 'set', { version: 2, zxid: 27 }, 'a');
    assert.equal(verdict(...others, twice, told).valid, false);
  });

  it('should reject changes that no client can have made', () => {
    assert.equal(verdict(first, watch(2, 9, change(1), change(2))).valid, false);
    assert.equal(verdict(first, open(3), watch(2, 9, change(1), change(2))).valid, true);
  });

  it('should report a missing event if a watch was certainly set when a change was made', () => {
    const told = at(...first, ...set(5, 6, 2), ...watch(2, 9, change(1), change(2)), ...set(2000, 2010, 3));
    assert.equal(verdictOf(gaveUp(told, 500, 3500)).valid, false);
    // The watch may not be set yet, or the notification may still be on its way.
    assert.equal(verdictOf(gaveUp(told, 1001, 3500)).valid, true);
    assert.equal(verdictOf(gaveUp(told, 500, 3000)).valid, true);
  });

  it('should not expect events during faults and the recovery', () => {
    const told = at(...first, ...set(5, 6, 2), ...watch(2, 9, change(1), change(2)), ...set(9000, 9010, 3));
    const vain = gaveUp(told, 7000, 10_500);
    assert.equal(verdictOf(healed(vain, 1500)).valid, false);
    assert.equal(verdictOf(healed(vain, 2500)).valid, true);
  });

  it('should find the one change that ended in time', () => {
    const long = set(1600, 4000, 3);
    const told = at(
      ...first,
      ...set(5, 6, 2),
      ...watch(2, 9, change(1), change(2)),
      ...long,
      ...set(1700, 1710, 4),
    );
    assert.equal(verdictOf(gaveUp(told, 500, 3500)).valid, false);
    assert.equal(verdictOf(gaveUp(told, 500, 2500)).valid, true);
  });

  it('should examine each node by itself', () => {
    assert.equal(
      verdict(first, set(2, 3, 2, 'b'), set(5, 6, 2), watch(4, 9, change(1), change(2))).valid,
      true,
    );
    assert.equal(verdict(first, set(2, 3, 2), set(5, 6, 3), watch(4, 9, change(1), change(2))).valid, false);
  });

  it('should name the change in between', () => {
    const { problems } = verdict(first, set(5, 6, 2), set(7, 8, 3), watch(2, 9, change(1), change(3)));
    assert.equal(problems[0]?.title, 'A watch of the node of key "a" missed the first change');
    assert.match(problems[0].explanation, /version 2 \(zxid 25\) came in between/);
    assert.deepEqual(problems[0].operations, [3, 4, 2, 7]);
  });

  it('should be unknown if no client was notified', () => {
    assert.equal(verdict(first).valid, 'unknown');
  });

  it('should accept every service without faults, and reject it with one event that is not the first', async () => {
    let lies = 0;
    await fc.assert(
      fc.property(fc.nat(), fc.constantFrom(-1, 1, 2), (seed, off) => {
        const history = watched(seed);
        assert.notEqual(verdictOf(history).valid, false);
        const wrong = changed(history, createRandom(`lies/${seed}`), (entry) => {
          if (entry.f !== 'watch' || !isJsonObject(entry.value) || !isJsonObject(entry.value['event']))
            return undefined;
          const version = Number(entry.value['event']['version']) + off;
          return version < 0 ? undefined : { ...entry, value: { ...entry.value, event: change(version) } };
        });
        if (wrong === undefined) return;
        lies++;
        assert.equal(verdictOf(wrong).valid, false);
      }),
      { numRuns: 100 },
    );
    assert.ok(lies > 30, `only ${lies}`);
  });
});
