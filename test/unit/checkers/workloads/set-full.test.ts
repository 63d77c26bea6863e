/** Sets that are read again and again: lost, stale, duplicated and unexpected elements. */
import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { setFull } from '../../../../checkers/index.ts';
import type { Json } from '../../../../harness/base/json.ts';
import { alone, TICK, type Entry } from '../histories.ts';
import {
  anyHistory,
  begun,
  compare,
  ended,
  getting,
  judged,
  notFailed,
  putting,
  resultOf,
  succeeded,
} from './any-history.ts';

const add = (element: Json): Entry[] => alone(0, 'add', element);
const read = (...elements: readonly Json[]): Entry[] => alone(1, 'read', null, elements);
const valid = (...entries: readonly Entry[]): unknown => judged(setFull(), ...entries).valid;

describe('set-full', () => {
  it('should reject an element that is gone for good, and accept one that comes back', () => {
    const lost = judged(setFull(), ...add(1), ...read(1), ...read(), ...read());
    assert.equal(lost.valid, false);
    assert.deepEqual(
      lost.problems.map(({ title, operations }) => [title, operations]),
      [['Element 1 was lost', [0, 1, 6, 7]]],
    );
    const back = judged(setFull(), ...add(1), ...read(1), ...read(), ...read(1));
    assert.deepEqual([back.valid, back.details?.['stale']], [true, 1]);
  });

  it('should reject stale reads if the caller sets a limit', () => {
    const entries = [...add(1), ...read(), ...read(), ...read(1)];
    const limited = (maxStalenessNs: number): unknown =>
      judged(setFull({ maxStalenessNs }), ...entries).valid;
    assert.deepEqual([0, 3 * TICK - 1, 3 * TICK].map(limited), [false, false, true]);
  });

  it('should reject an element that a read shows twice', () => {
    const twice = judged(setFull(), ...add(1), ...read(1, 1));
    assert.match(twice.problems.map(({ title }) => title).join(), /^Element 1 was duplicated$/);
    assert.equal(valid(...add(1), ...read(1)), true);
  });

  it('should reject an element whose add failed, had not begun, or was never tried', () => {
    const added = (type: 'fail' | 'info'): Entry[] => [
      [0, 'invoke', 'add', 1],
      [0, type, 'add', 1],
      ...add(2),
      ...read(1, 2),
    ];
    assert.deepEqual([valid(...added('fail')), valid(...added('info'))], [false, true]);
    const reasons = (...entries: readonly Entry[]): unknown =>
      judged(setFull(), ...entries).problems.map(({ explanation }) => explanation.replace(/.* but /, ''));
    assert.deepEqual(reasons(...added('fail')), ['its add at operation 0 failed.']);
    assert.deepEqual(reasons(...add(2), ...read(1, 2), ...add(1)), ['its add at operation 4 had not begun.']);
    assert.deepEqual(reasons(...add(2), ...read(1, 2)), ['no client had added it.']);
    assert.equal(valid(...add(2), ...add(1), ...read(1, 2)), true);
  });

  it('should take lists and sets, and any elements in them', () => {
    const element = { b: [1], a: null };
    assert.equal(valid(...add(element), ...alone(1, 'read', null, { $set: [{ a: null, b: [1] }] })), true);
    assert.equal(valid(...add(element), ...alone(1, 'read', null, { $set: [{ a: null, b: [2] }] })), false);
    assert.throws(() => judged(setFull(), ...add(1), ...alone(1, 'read', null, 7)), {
      name: 'UsageError',
      message: /operation 3: expected read to return a list or a set, got 7/,
    });
  });

  it('should be unknown if nothing was confirmed', () => {
    assert.equal(valid(...add(1)), 'unknown');
    assert.equal(valid(...read()), 'unknown');
    assert.equal(valid(...add(1), ...alone(1, 'read', null, null)), 'unknown');
  });

  it('should agree with its definition', async () => {
    const elements = fc.subarray([0, 1, 2]);
    const operations = anyHistory(fc.oneof(putting('add', 3), getting('read', elements)));
    const shows = (read: Parameters<typeof ended>[0], element: Json): boolean =>
      (resultOf(read) as Json[]).includes(element);
    const verdictWith =
      (isLinearizable: boolean) =>
      (calls: Parameters<typeof succeeded>[0]): unknown => {
        const [adds, reads] = [notFailed(calls, 'add'), succeeded(calls, 'read')];
        const added = calls.filter(({ invoke }) => invoke.f === 'add');
        const isFinal = (one: (typeof reads)[number]): boolean =>
          one === reads.at(-1) ||
          (reads.every((other) => begun(other) < ended(one)) &&
            added.every((other) => (ended(other) < Infinity ? ended(other) : begun(other)) < begun(one)));
        let isFound = false;
        for (const element of [0, 1, 2]) {
          const own = adds.filter(({ invoke }) => invoke.value === element);
          const showing = reads.filter((one) => shows(one, element));
          if (showing.some((one) => !own.some((other) => begun(other) < ended(one)))) return false;
          const known = Math.min(...[...own, ...showing].map(ended));
          const blind = reads.filter((one) => !shows(one, element) && begun(one) > known);
          if (isLinearizable && blind.length > 0) return false;
          if (blind.some(isFinal)) return false;
          isFound ||= showing.length > 0;
        }
        return isFound || 'unknown';
      };
    await compare(operations, setFull(), verdictWith(false));
    await compare(operations, setFull({ maxStalenessNs: 0 }), verdictWith(true));
  });
});
