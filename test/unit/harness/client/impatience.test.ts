/** Requests of impatient clients, on a clock that the test moves. */
import assert from 'node:assert/strict';
import { createRandom } from '../../../../harness/base/random.ts';
import { NANOS_PER_MS, type Time } from '../../../../harness/base/time.ts';
import { Impatience } from '../../../../harness/client/impatience.ts';
import type { Reply } from '../../../../harness/cluster/cluster.ts';
import type { Habits } from '../../../../harness/history/habits.ts';

const IMPATIENT: Habits = { untilMs: 1000, impatience: { share: 1, lateMs: 5000 } };
const VALUES = Array.from({ length: 30 }, (_, value) => value);

interface Seen {
  readonly replies: readonly Reply['kind'][];
  /** The values of the requests that arrived, and how many of them had arrived when all clients had their replies. */
  readonly arrived: readonly number[];
  readonly inTime: number;
  readonly sleptMs: number;
}

/** Sends a request with each value to n1. Sleeps of more than 100 ms end only after all replies. */
async function send(habits: Habits, { values = VALUES, nowMs = 0, ends = false } = {}): Promise<Seen> {
  const later = Promise.withResolvers<undefined>();
  let sleptMs = 0;
  const time: Pick<Time, 'now' | 'sleep'> = {
    now: () => nowMs * NANOS_PER_MS,
    sleep(ms) {
      sleptMs += ms;
      return ms > 100 ? later.promise : Promise.resolve();
    },
  };
  const impatience = new Impatience(habits, time as Time, createRandom(1));
  const arrived: number[] = [];
  const replies: Reply['kind'][] = [];
  for (const value of values) {
    const reply = await impatience.of({ f: 'write', value })('n1', 500, () => {
      arrived.push(value);
      return Promise.resolve({ kind: 'answer', body: null });
    });
    replies.push(reply.kind);
  }
  const inTime = arrived.length;
  if (ends) impatience.end();
  later.resolve(undefined);
  await later.promise;
  return { replies, arrived, inTime, sleptMs };
}

describe('impatient clients', () => {
  it('should get no answers, while each request arrives exactly once, some of them late', async () => {
    const { replies, arrived, inTime } = await send(IMPATIENT);
    assert.deepEqual(new Set(replies), new Set(['lost']));
    assert.deepEqual(
      arrived.toSorted((a, b) => a - b),
      VALUES,
    );
    assert.ok(inTime < VALUES.length);
  });

  it('should let no late request arrive after the end', async () => {
    const { arrived, inTime } = await send(IMPATIENT, { ends: true });
    assert.equal(arrived.length, inTime);
  });

  it('should be patient after their time', async () => {
    const { replies } = await send(IMPATIENT, { nowMs: 1000 });
    assert.deepEqual(new Set(replies), new Set(['answer']));
  });

  it('should give up on the same operations when others are removed', async () => {
    const habits = { ...IMPATIENT, impatience: { share: 0.5, lateMs: 0 } };
    const { replies } = await send(habits);
    assert.equal(new Set(replies).size, 2);
    assert.deepEqual((await send(habits, { values: VALUES.slice(10) })).replies, replies.slice(10));
  });

  it('should wait for a slow link only to the crowded node', async () => {
    const to = (node: string): Promise<Seen> => send({ untilMs: 1000, crowd: { node, slowMs: 50 } });
    assert.ok((await to('n1')).sleptMs > 0);
    assert.equal((await to('n2')).sleptMs, 0);
  });
});
