import assert from 'node:assert/strict';
import { boundedStaleness } from '../../../../checkers/replication/bounded-staleness.ts';
import { alone, history, TICK, type Entry } from '../histories.ts';

const read = (process: number, value: number | null): Entry[] => alone(process, 'read', null, value);

/** A write of 2 ends at tick 3, and a read of 1 begins at tick 4 + `pause`. */
const staleRead = (pause: number): Entry[] => [
  ...alone(0, 'write', 1),
  ...alone(0, 'write', 2),
  ...Array.from({ length: pause }, (): Entry => ['nemesis', 'info', 'nothing']),
  ...read(1, 1),
];

const check = (entries: readonly Entry[], ticks = 3) => {
  const checker = boundedStaleness({ maxStalenessMs: (ticks * TICK) / 1e6 });
  return checker.check(history(...entries), { logs: {}, timeoutMs: 1000 });
};

describe('boundedStaleness', () => {
  it('should apply to a history with a read or a get, and not to one with only writes', () => {
    const { applies } = boundedStaleness({ maxStalenessMs: 1 });
    const results = ['read', 'get', 'write'].map((f) => applies(history(...alone(0, f, 1))));
    assert.deepEqual(results, [true, true, false]);
  });

  it('should accept a value that was replaced within the bound, and reject one that was replaced earlier', async () => {
    assert.equal((await check(staleRead(2))).valid, true);
    const { valid, problems } = await check(staleRead(3));
    assert.equal(valid, false);
    const [{ title, explanation, operations }] = problems;
    assert.equal(title, 'Stale read');
    assert.match(explanation, /operation 7 returned 1, though 2 had replaced it at least 4 µs before/);
    assert.deepEqual(operations, [2, 7]);
    assert.match(
      problems[0].sentence,
      /returned 1, though the write of 2 had replaced that at least 4 µs earlier; the limit is 3 µs/,
    );
  });

  it('should let a write with an unknown outcome take effect late, but not before a value that was seen', async () => {
    const unknown: readonly Entry[] = [
      ...alone(0, 'write', 1),
      [2, 'invoke', 'write', 2],
      [2, 'info', 'write', 2],
    ];
    const late = [...unknown, ...read(1, 1), ...read(1, 1), ...read(1, 1), ...read(1, 2)];
    assert.equal((await check(late)).valid, true);
    assert.equal((await check([...late, ...read(1, 1)])).valid, true);
    assert.equal((await check([...late, ...read(1, 1), ...read(1, 1), ...read(1, 1)])).valid, false);
  });

  it('should reject a value that no client wrote, whatever the bound', async () => {
    const { valid, problems } = await check([...alone(0, 'write', 1), ...read(1, 7)], 1000);
    assert.equal(valid, false);
    assert.match(problems[0].explanation, /read → 7, but no client had begun to write that value/);
    assert.equal((await check([...alone(0, 'write', 7), ...read(1, 7)], 1000)).valid, true);
  });

  it('should be undecided if a value that was read was written twice', async () => {
    const twice = [...alone(0, 'write', 1), ...alone(0, 'write', 1), ...alone(0, 'write', 2), ...read(1, 1)];
    const { valid, problems } = await check(twice);
    assert.equal(valid, 'unknown');
    assert.match(problems[0].explanation, /written 1 twice/);
    assert.equal((await check(twice.slice(2))).valid, true);
  });

  it('should count only the keys whose reads were too stale', async () => {
    const keyed = (key: string, entries: readonly Entry[]): Entry[] =>
      entries.map(([process, type, f, value = null]) => [process, type, f, value, { key }]);
    const twice = [...alone(0, 'write', 1), ...alone(0, 'write', 1), ...alone(0, 'write', 2), ...read(1, 1)];
    const entries = [...keyed('a', staleRead(3)), ...keyed('b', staleRead(0)), ...keyed('c', twice)];
    const { valid, problems, details } = await check(entries);
    assert.equal(valid, false);
    assert.deepEqual(
      problems.map(({ title }) => title),
      ['Stale read of key "a"'],
    );
    assert.equal(details?.['stale'], 1);
    assert.equal((await check(entries.slice(9))).valid, 'unknown');
  });

  it('should reject a value that was deleted too long ago, and accept null', async () => {
    const deleted = [...alone(0, 'write', 1), ...alone(0, 'delete', null), ...read(1, null)];
    assert.equal((await check([...deleted, ...read(1, 1)])).valid, true);
    const { valid, problems } = await check([...deleted, ...read(1, null), ...read(1, 1)]);
    assert.equal(valid, false);
    assert.match(problems[0].sentence, /returned 1, though a delete had replaced/);
  });

  it('should reject null long after a write, unless a delete may have followed that', async () => {
    const written = [...alone(0, 'delete', null), ...alone(0, 'write', 1), ...read(1, 1)];
    const late = [...read(1, 1), ...read(1, null)];
    const deleted = (type): Entry[] => [
      [2, 'invoke', 'delete'],
      [2, type, 'delete'],
    ];
    assert.equal((await check([...written, ...read(1, null)])).valid, true);
    assert.match(
      (await check([...written, ...late])).problems[0].sentence,
      /returned null, though 1 had been written/,
    );
    assert.equal((await check([...deleted('info'), ...written, ...late])).valid, true);
    assert.equal((await check([...written, ...deleted('fail'), ...late])).valid, false);
    assert.equal((await check([...written, ...late, ...deleted('ok')])).valid, false);
  });

  it('should apply if a read was answered', () => {
    const { applies } = boundedStaleness({ maxStalenessMs: 1 });
    assert.equal(applies?.(history(...alone(0, 'write', 1))), false);
    assert.equal(applies?.(history(...alone(0, 'write', 1), ...read(1, 1))), true);
  });
});
