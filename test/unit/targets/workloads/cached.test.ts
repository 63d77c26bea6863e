/** The workload `cached`: what its clients do, and when the final reads come. */
import assert from 'node:assert/strict';
import { clients, simulate, type Outcomes } from '../../../../harness/generator/index.ts';
import { NANOS_PER_MS } from '../../../../harness/base/time.ts';
import { alone, history as historyOf } from '../../checkers/histories.ts';
import { cached, MAX_STALENESS_MS } from '../../../../targets/workloads/cached.ts';

const CLIENTS = 10;
const outcomes: Outcomes = ({ value }) => ({ type: 'ok', value, tookNs: NANOS_PER_MS });

describe('cached', () => {
  it('should read more than it writes, and write different values to each key', () => {
    const generator = clients(cached.generator({ concurrency: CLIENTS }));
    const history = simulate(generator, outcomes, { clients: CLIENTS, operationsMax: 2000 });
    const asked = history.filter(({ type }) => type === 'invoke');
    const writes = asked.filter(({ f }) => f === 'write');
    assert.ok(writes.length > 200 && writes.length < asked.length / 3, `${writes.length} writes`);
    assert.equal(new Set(writes.map(({ key, value }) => `${key}: ${value}`)).size, writes.length);
  });

  it('should read every key in the end, when no value can be stale any more', () => {
    const keys = [0, 1, 2];
    const final = cached.finalGenerator?.({ concurrency: CLIENTS, keys });
    assert.ok(final);
    const reads = simulate(clients(final), outcomes, { clients: CLIENTS }).filter(
      ({ type }) => type === 'ok',
    );
    assert.deepEqual(reads.map(({ key }) => key).sort(), keys);
    for (const { time } of reads) assert.ok(time >= MAX_STALENESS_MS * NANOS_PER_MS);
  });

  describe('after the writes of 1 and 2', () => {
    /** What each checker that applies says to these reads. Two seconds lie between any two entries. */
    function judge(workload, ...values) {
      const reads = values.flatMap((value) => alone(1, 'read', null, value));
      const entries = historyOf(...alone(0, 'write', 1), ...alone(0, 'write', 2), ...reads).map((entry) => ({
        ...entry,
        time: entry.index * 2 * MAX_STALENESS_MS * NANOS_PER_MS,
      }));
      const checkers = workload.checkers.filter((checker) => checker.applies?.(entries) !== false);
      return Object.fromEntries(checkers.map((one) => [one.name, one.check(entries, { logs: {} }).valid]));
    }

    it('should allow a miss, but no old value', () => {
      assert.deepEqual(judge(cached, null, 2), { staleness: true, durability: true });
      assert.deepEqual(judge(cached, 2, null), { staleness: true });
      assert.deepEqual(judge(cached, null, 1), { staleness: false, durability: false });
    });

    it('should have tested nothing if every read missed', () => {
      assert.deepEqual(judge(cached, null, null), { staleness: 'unknown' });
    });

    it('should allow no miss of a cache that reads through', () => {
      const strict = cached.with({ mayMiss: false });
      assert.deepEqual(judge(strict, 2, 2), { staleness: true, durability: true });
      assert.deepEqual(judge(strict, 2, null), { staleness: false, durability: false });
    });
  });
});
