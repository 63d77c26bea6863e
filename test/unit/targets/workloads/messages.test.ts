/**
 * The workloads of streams, queues and idempotent requests against small systems. Requests get lost, come late or are
 * refused, and answers get lost. A correct system must pass, and one with a mistake must fail.
 */
import assert from 'node:assert/strict';
import { createRandom } from '../../../../harness/base/random.ts';
import { NANOS_PER_MS } from '../../../../harness/base/time.ts';
import {
  type Outcomes,
  clients,
  defer,
  phases,
  rate,
  simulate,
  timeLimit,
  validate,
} from '../../../../harness/generator/index.ts';
import { pairCalls } from '../../../../harness/history/operation.ts';
import { listRecordedOperations, createScriptedGenerator } from '../../../../harness/run/operations.ts';
import {
  idempotent,
  queue,
  requestKey,
  retriedAfterUnknown,
  stream,
} from '../../../../targets/workloads/index.ts';

const CLIENTS = 5;
const WORK_MS = 5000;
const REDELIVERY_MS = 3000;
const LATE_MS = 2000;
const NODES = ['n1', 'n2', 'n3'];

/** Runs a workload with its final operations. An unknown outcome has its effect at once, late or never. */
function run(workload, system, unknownShare = 0.1, { seed = '0', script = undefined } = {}) {
  const keys = new Set<number>();
  let late = [];
  const outcomes: Outcomes = (invocation, random) => {
    const { f, key, value, time } = invocation;
    keys.add(key);
    for (const call of late) if (call.time <= time) system[call.f](call);
    late = late.filter((call) => call.time > time);
    const tookNs = random.int(20 * NANOS_PER_MS);
    if (random.chance(unknownShare / 2)) return { type: 'fail', value, tookNs };
    if (random.chance(unknownShare)) {
      const delayMs = random.pick([0, random.int(LATE_MS), Infinity]);
      late.push({ ...invocation, time: time + delayMs * NANOS_PER_MS });
      return { type: 'info', value, tookNs };
    }
    const answer = system[f](invocation);
    return { type: 'ok', value: answer === undefined ? value : answer, tookNs };
  };
  const options = { concurrency: CLIENTS, nodes: NODES };
  const work = workload.generator(options);
  const all = phases(
    timeLimit(WORK_MS, script ?? (workload.rate === undefined ? work : rate(workload.rate, work))),
    defer(() => timeLimit(workload.finalLimitMs, workload.finalGenerator({ ...options, keys: [...keys] }))),
  );
  return simulate(validate(clients(all)), outcomes, { clients: CLIENTS, operationsMax: Infinity, seed });
}

/** `true`, `unknown`, or the kind of the first problem. */
function judged(workload, history) {
  const { valid, problems } = workload.checkers[0].check(history, { logs: {}, timeoutMs: 10_000 });
  return valid === false ? problems[0].kind : valid;
}

const outcome = (workload, system, unknownShare?) => judged(workload, run(workload, system, unknownShare));

/** Shrinking repeats a random part of a run's operations. A correct system must not fail them. */
function assertSurvivesShrinking(workload, newSystem) {
  const all = listRecordedOperations(run(workload, newSystem(), 0.05), CLIENTS, WORK_MS * NANOS_PER_MS);
  for (const seed of ['1', '2', '3']) {
    const random = createRandom(seed);
    const share = random.next() ** 2;
    const script = createScriptedGenerator(all.filter(() => random.chance(share)));
    const valid = judged(workload, run(workload, newSystem(), 0.05, { seed, script }));
    assert.ok(valid === true || valid === 'unknown', `seed ${seed}: ${valid}`);
  }
}

describe('the workload idempotent', () => {
  /** Recognises the last `memory` requests of an account. */
  function payments(memory = Infinity) {
    const accounts = {};
    return {
      request(call) {
        const paid = (accounts[call.key] ??= []);
        const known = paid.slice(Math.max(0, paid.length - memory)).map(requestKey);
        if (!known.includes(requestKey(call))) paid.push(call);
      },
      read: ({ key }) => (accounts[key] ?? []).reduce((sum, { value }) => sum + value, 0),
    };
  }
  const retrying = idempotent.with({ repeat: 'after-unknown' });

  it('should pass a service that recognises repeats, and fail one that recognises only the last', () => {
    assert.equal(outcome(idempotent, payments()), true);
    assert.equal(outcome(idempotent, payments(1), 0), 'repeated effect');
  });

  it('should not fail a correct service while shrinking', () =>
    assertSurvivesShrinking(idempotent, payments));

  it('should need unknown outcomes if it repeats only after them', () => {
    assert.equal(outcome(retrying, payments()), true);
    assert.equal(outcome(retrying, payments(0)), 'repeated effect');
    assert.equal(outcome(retrying, payments(0), 0), 'unknown');
  });

  it('should meet the need of a retry only after an unknown outcome', () => {
    const isMet = (share) => retriedAfterUnknown.isMet({ history: run(idempotent, payments(), share) });
    assert.deepEqual([isMet(0.1), isMet(0)], [true, false]);
  });

  it('should let two clients race with one request', () => {
    const calls = pairCalls(run(idempotent, payments(), 0)).filter(({ invoke }) => invoke.key === 0);
    assert.deepEqual([calls[0].invoke.value, calls[1].invoke.value], [1, 1]);
    assert.ok(calls[1].invoke.index < calls[0].completion.index);
  });
});

describe('the workload stream', () => {
  /** The clients of the last node see only the first `kept` messages. */
  function streams(kept = Infinity) {
    const lists = {};
    return {
      publish: ({ key, value }) => void (lists[key] ??= []).push(value),
      scan: ({ key, process }) => (lists[key] ?? []).slice(0, process % CLIENTS === 2 ? kept : Infinity),
    };
  }

  it('should pass a stream that keeps its messages, and fail one with a replica that drops its end', () => {
    assert.equal(outcome(stream, streams()), true);
    assert.equal(outcome(stream, streams(50)), 'lost message');
  });

  it('should scan a stream in the end with one client for each node', () => {
    const finals = run(stream, streams(), 0).filter(({ key, value }) => key === 0 && value === 'final');
    assert.equal(new Set(finals.map(({ process }) => process)).size, NODES.length);
  });

  it('should not fail a correct stream while shrinking', () => assertSurvivesShrinking(stream, streams));
});

describe('the workload queue', () => {
  /** Hides a delivered message for `hiddenMs`. Every `forgets`th ack has no effect. All queues share their receipts. */
  function queues({ acks = true, hiddenMs = REDELIVERY_MS, forgets = Infinity } = {}) {
    const all = {};
    const receipts = [];
    let acked = 0;
    return {
      enqueue: ({ key, value }) => void (all[key] ??= new Map()).set(value, 0),
      dequeue({ key, time }) {
        const [message] = [...(all[key] ?? [])].find(([, until]) => until <= time) ?? [];
        if (message === undefined) return null;
        all[key].set(message, time + hiddenMs * NANOS_PER_MS);
        return acks ? { message, receipt: receipts.push([key, message]) - 1 } : message;
      },
      ack({ value }) {
        const [key, message] = receipts[value.receipt] ?? [];
        if (++acked % forgets !== 0) all[key]?.delete(message);
      },
    };
  }
  const acked = queue.with({ redeliveryMs: REDELIVERY_MS });

  it('should pass a queue without acks, though lost answers take messages', () => {
    assert.equal(outcome(queue, queues({ acks: false, hiddenMs: Infinity }), 0.05), true);
  });

  it('should keep queues so long that the unknown outcomes of a crash cannot excuse their loss', () => {
    const lengths = new Map<number, number>();
    for (const { type, f, key, time } of run(queue, queues({ acks: false, hiddenMs: Infinity }), 0)) {
      if (type !== 'invoke' || time >= WORK_MS * NANOS_PER_MS) continue;
      lengths.set(key, (lengths.get(key) ?? 0) + (f === 'enqueue' ? 1 : -1));
      if (f === 'dequeue') assert.ok(lengths.get(key) > 2 * CLIENTS);
    }
    assert.ok(lengths.size > 2);
  });

  it('should wait for hidden messages, and fail a queue that never delivers them again', () => {
    assert.equal(outcome(acked, queues(), 0.05), true);
    assert.equal(outcome(acked, queues({ hiddenMs: Infinity }), 0), 'lost message');
  });

  it('should not fail a correct queue while shrinking, though old receipts fit other messages', () => {
    assertSurvivesShrinking(queue, () => queues({ acks: false, hiddenMs: Infinity }));
    assertSurvivesShrinking(acked, queues);
  });

  it('should allow forgotten acks only at least once', () => {
    const lenient = queue.with({ redeliveryMs: REDELIVERY_MS, delivery: 'at-least-once' });
    assert.equal(outcome(lenient, queues({ forgets: 20 }), 0), true);
    assert.equal(outcome(acked, queues({ forgets: 20 }), 0), 'duplicated message');
  });

  it('should ack on the client that got the message, before anything else', () => {
    const calls = pairCalls(run(acked, queues()));
    const acks = [...Map.groupBy(calls, ({ invoke }) => invoke.process).values()].flatMap((own) =>
      own.flatMap(({ invoke }, at) =>
        invoke.f === 'ack' ? [[invoke.value, own[at - 1].completion.value]] : [],
      ),
    );
    assert.ok(acks.length > 100);
    for (const [value, answer] of acks) assert.deepEqual(value, answer);
  });

  it('should name a wrong option', () => {
    assert.throws(
      () => queue.with({ delivery: 'once' }),
      /delivery: expected 'exactly-once' or 'at-least-once', got "once"/,
    );
    assert.throws(() => queue.with({ redeliveryMs: '2s' }), /redeliveryMs: expected a number from 0 to/);
    assert.throws(() => queue.with({ atLeastOnce: true }), /expected \{ delivery, redeliveryMs, settleMs \}/);
  });
});
