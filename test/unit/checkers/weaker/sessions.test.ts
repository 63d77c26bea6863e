/**
 * Session guarantees by examples, and against their definition: it tries every version order, and computes the
 * writes that each read must have seen by the formulas of Viotti and Vukolić.
 */
import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { checkSessions, type Guarantee } from '../../../../checkers/weaker/sessions.ts';
import type { Json } from '../../../../harness/base/json.ts';
import { pairCalls, type History } from '../../../../harness/history/operation.ts';
import { alone, history, type Entry } from '../histories.ts';
import { INIT, registerHistories } from './register-histories.ts';
import { sized } from '../../../support/size.ts';

const check = (...entries: readonly Entry[]) => checkSessions(history(...entries));
const read = (process: number, ...values: readonly Json[]): Entry[] =>
  values.flatMap((value) => alone(process, 'read', null, value));
const write = (process: number, ...values: readonly Json[]): Entry[] =>
  values.flatMap((value) => alone(process, 'write', value));

const broken = ({ guarantees }: { guarantees: Readonly<Record<Guarantee, unknown>> }): string[] =>
  Object.entries(guarantees).flatMap(([guarantee, valid]) => (valid === true ? [] : [guarantee]));

describe('checkSessions', () => {
  it('should accept stale reads by others, and an empty history', () => {
    assert.equal(check(...write(0, 1, 2), ...read(1, null, 1), ...read(2, null)).valid, true);
    assert.equal(check().valid, true);
  });

  it('should find a session that does not read its own write', () => {
    const stale = check(...write(0, 1), ...write(1, 2), ...read(1, null));
    assert.deepEqual(broken(stale), ['read your writes']);
    assert.match(stale.summary, /read your writes is violated on key nil/);
    assert.equal(check(...write(0, 1), ...write(1, 2), ...read(1, 2)).valid, true);
    assert.equal(check(...write(0, 1), ...write(1, 2), ...read(1, 1)).valid, true);
  });

  it('should find a session that reads its own writes back in the wrong order', () => {
    assert.deepEqual(broken(check(...write(0, 1, 2, 3), ...read(0, 2))), []);
    assert.equal(check(...write(0, 1, 2, 3), ...read(0, 3)).valid, true);
    for (const values of [
      [2, 1],
      [2, 3],
      [1, 2],
    ]) {
      const { guarantees } = check(...write(0, 1, 2, 3), ...read(0, ...values));
      assert.equal(guarantees['read your writes'], false, values.join(', '));
    }
  });

  it('should find a session that goes back, with the operations that show it', () => {
    const { conflicts, ...rest } = check(...write(0, 1, 2), ...read(1, 1, 2, 1));
    assert.deepEqual(broken(rest), ['monotonic reads']);
    const [conflict] = conflicts;
    assert.deepEqual(
      conflict?.cycle.map(({ before, after, operations }) => [
        before,
        after,
        operations.map(({ invoked }) => invoked),
      ]),
      [
        [1, 2, [4, 6]],
        [2, 1, [6, 8]],
      ],
    );
    assert.equal(check(...write(0, 1, 2), ...read(1, 1, 2, 2)).valid, true);
  });

  it('should find two sessions that see two writes in different orders', () => {
    const writes = [...write(0, 1), ...write(1, 2)];
    assert.deepEqual(broken(check(...writes, ...read(2, 1, 2), ...read(3, 2, 1))), ['monotonic reads']);
    assert.deepEqual(broken(check(...writes, ...read(2, 1, 2), ...read(3, 1, 2))), []);
  });

  it('should say that monotonic reads and monotonic writes cannot both hold', () => {
    const { valid, conflicts, ...rest } = check(...write(0, 1, 2), ...read(1, 2, 1));
    assert.equal(valid, false);
    assert.deepEqual(broken(rest), []);
    assert.deepEqual(
      conflicts.map(({ guarantees }) => guarantees),
      [['monotonic reads', 'monotonic writes']],
    );
    assert.equal(check(...write(0, 1, 2), ...read(1, 1, 2)).valid, true);
  });

  it('should say that monotonic reads and writes follow reads cannot both hold', () => {
    const answer = [...write(0, 1), ...read(1, 1), ...write(1, 2)];
    const { conflicts } = check(...answer, ...read(2, 2, 1));
    assert.deepEqual(
      conflicts.map(({ guarantees }) => guarantees),
      [['monotonic reads', 'writes follow reads']],
    );
    assert.equal(check(...answer, ...read(2, 1, 2)).valid, true);
  });

  it('should take compare-and-set for a read and a write', () => {
    const swap = [...write(0, 1), ...alone(1, 'cas', [1, 2])];
    assert.deepEqual(
      check(...swap, ...read(2, 2, 1)).conflicts.map(({ guarantees }) => guarantees),
      [['monotonic reads', 'writes follow reads']],
    );
    assert.equal(check(...swap, ...read(2, 1, 2)).valid, true);
  });

  it('should end a session at a crash', () => {
    const crashed: Entry[] = [
      [0, 'invoke', 'write', 1],
      [0, 'info', 'write', 1],
    ];
    assert.equal(check(...crashed, ...read(0, null)).valid, true);
    assert.equal(check(...write(0, 1), ...read(0, null)).valid, false);
  });

  it('should list reads of unwritten values, and be unknown for a value that was written twice', () => {
    const { valid, guarantees, garbage } = check(...write(0, 1), ...read(1, 9));
    assert.equal(valid, false);
    assert.equal(guarantees['monotonic reads'], true);
    assert.deepEqual(
      garbage.map(({ invoked }) => invoked),
      [2],
    );
    assert.equal(check(...write(0, 1), ...write(1, 1), ...write(0, 2), ...read(1, 1)).valid, 'unknown');
    assert.equal(check(...write(0, 1), ...read(1, 1)).valid, true);
  });
});

/** One operation of a session. A compare-and-set counts as two. */
interface Event {
  readonly id: number;
  readonly session: number;
  readonly key: Json;
  readonly reads?: Json;
  readonly writes?: Json;
}

/**
 * Reads and writes in order of invocation. Only the order within a session matters. A crashed compare-and-set
 * counts if its value was read.
 */
function eventsOf(recorded: History): Event[] {
  const calls = pairCalls(recorded).filter(({ completion }) => completion?.type !== 'fail');
  const pairs = new Map(
    calls.flatMap((call) => (call.invoke.f === 'cas' ? [[call, call.invoke.value as Json[]] as const] : [])),
  );
  const happened = new Set(calls.filter(({ completion }) => completion?.type === 'ok'));
  for (const call of happened) {
    const [saw] = pairs.get(call) ?? [call.completion?.value];
    for (const [other, [, next]] of pairs) if (next === saw) happened.add(other);
  }
  const events = calls.flatMap((call): Omit<Event, 'id'>[] => {
    const { process, key = null, f, value } = call.invoke;
    const at = { session: Number(process), key };
    if (f === 'write') return [{ ...at, writes: value }];
    if (!happened.has(call)) return [];
    const [expected = null, next = null] = pairs.get(call) ?? [call.completion?.value];
    return f === 'read'
      ? [{ ...at, reads: expected }]
      : [
          { ...at, reads: expected },
          { ...at, writes: next },
        ];
  });
  return events.map((event, id) => ({ ...event, id }));
}

/** All orders of these values. */
function orders(values: readonly Json[]): Json[][] {
  if (values.length === 0) return [[]];
  return values.flatMap((value) =>
    orders(values.filter((other) => other !== value)).map((rest) => [value, ...rest]),
  );
}

/** Whether some version order of a key keeps all these guarantees. */
function holds(events: readonly Event[], asked: readonly Guarantee[]): boolean {
  const values = events.flatMap(({ writes }) => (writes === undefined ? [] : [writes]));
  const so = (a: Event, b: Event): boolean => a.session === b.session && a.id < b.id;
  const [reads, writes] = [
    events.filter((event) => event.reads !== undefined),
    events.filter((event) => event.writes !== undefined),
  ];
  return orders(values).some((versions) => {
    const rank = (value: Json | undefined): number => versions.indexOf(value ?? null);
    const visible = new Map(reads.map((one) => [one, new Set([rank(one.reads)])]));
    for (const one of reads) {
      const saw = visible.get(one);
      if (asked.includes('read your writes')) {
        for (const own of writes) if (so(own, one)) saw?.add(rank(own.writes));
      }
      if (asked.includes('monotonic reads')) {
        for (const earlier of reads)
          if (so(earlier, one)) for (const rank of visible.get(earlier) ?? []) saw?.add(rank);
      }
      if (Math.max(...(saw ?? [])) !== rank(one.reads)) return false;
    }
    return writes.every((write) => {
      const later = (value: Json | undefined): boolean => rank(value) > rank(write.writes);
      const writesBehind =
        asked.includes('monotonic writes') && writes.some((own) => so(own, write) && later(own.writes));
      const readsBehind =
        asked.includes('writes follow reads') &&
        reads.some(
          (own) => so(own, write) && [...(visible.get(own) ?? [])].some((seen) => seen > rank(write.writes)),
        );
      return !writesBehind && !readsBehind;
    });
  });
}

const ALL: readonly Guarantee[] = [
  'read your writes',
  'monotonic reads',
  'monotonic writes',
  'writes follow reads',
];

describe('checkSessions against the definitions', () => {
  const RUNS = sized({ quick: 600, full: 6_000 });
  it(`should agree on ${RUNS} histories, on every set of guarantees`, async () => {
    const seen: Record<string, number> = {};
    const shape = { operationsMax: 12, reads: 9, clients: 3, keys: 1, lags: [0, 1, 2, 3], cas: true };
    const histories = fc.oneof(registerHistories(shape), registerHistories({ ...shape, keys: 2 }));
    await fc.assert(
      fc.property(histories, (recorded) => {
        const result = checkSessions(recorded, { init: INIT });
        const byKey = [...Map.groupBy(eventsOf(recorded), ({ key }) => key).values()];
        for (let bits = 1; bits < 16; bits++) {
          const asked = ALL.filter((_, place) => (bits >> place) % 2 === 1);
          const expected = byKey.every((events) => holds(events, asked));
          const fails = result.conflicts.some(({ guarantees }) =>
            guarantees.every((one) => asked.includes(one)),
          );
          assert.equal(!fails, expected, asked.join(' and '));
          const name = `${expected} ${asked.join(' and ')}`;
          seen[name] = (seen[name] ?? 0) + 1;
          const [only, second] = asked;
          if (only !== undefined && second === undefined) assert.equal(result.guarantees[only], expected);
        }
        assert.equal(result.valid, result.conflicts.length === 0);
      }),
      { seed: 1, numRuns: RUNS },
    );
    for (const asked of [['read your writes'], ['monotonic reads'], ALL]) {
      for (const verdict of [true, false]) {
        const times = seen[`${verdict} ${asked.join(' and ')}`] ?? 0;
        // Stale reads in a single session are the rarest, about one history in 27. The bound is eight standard
        // deviations away.
        assert.ok(times > RUNS / 60, `${verdict} ${asked.join(' and ')}: ${times}`);
      }
    }
  });
});
