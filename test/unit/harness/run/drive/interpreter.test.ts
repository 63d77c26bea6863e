/** The interpreter: which client gets an operation and when, and the order of the records. */
import assert from 'node:assert/strict';
import { setImmediate } from 'node:timers/promises';
import * as fc from 'fast-check';
import type { Completion } from '../../../../../harness/client/client.ts';
import { ClientWorker } from '../../../../../harness/client/worker.ts';
import type { Generator } from '../../../../../harness/generator/generator.ts';
import { clients, limit, op, repeat, untilOk } from '../../../../../harness/generator/index.ts';
import type { Operation } from '../../../../../harness/history/operation.ts';
import { memoryRecorder, recordTo, type Recorder } from '../../../../../harness/history/recorder.ts';
import { createRandom } from '../../../../../harness/base/random.ts';
import { interpret } from '../../../../../harness/run/drive/interpreter.ts';
import { Threads } from '../../../../../harness/run/drive/threads.ts';
import { fromNow, realTime } from '../../../../../harness/base/time.ts';
import { FakeCluster } from '../../../../support/fake-cluster.ts';

const OK: Completion = { type: 'ok', value: 1 };

interface Setup {
  readonly concurrency?: number;
  readonly invoke?: () => Promise<Completion>;
  readonly signal?: AbortSignal;
  readonly recorder?: Recorder;
  readonly inBatches?: boolean;
}

/** Runs the generator with these clients and returns the history. */
async function run(generator: Generator, setup: Setup = {}): Promise<readonly Operation[]> {
  const { concurrency = 2, invoke = () => Promise.resolve(OK) } = setup;
  const { signal = new AbortController().signal, recorder = memoryRecorder() } = setup;
  const cluster = new FakeCluster(['n1'], realTime());
  const options = { cluster, timeoutMs: 60_000, random: createRandom(1), factory: () => ({ invoke }) };
  const time = fromNow(cluster.time);
  const threads = new Threads({
    seed: '1',
    time,
    record: (entry) => recorder.record(entry),
    batches: setup.inBatches === true ? recorder : undefined,
    clients: Array.from({ length: concurrency }, (_, thread) => new ClientWorker(thread, options)),
  });
  await interpret(generator, { threads, time, signal });
  return recorder.operations;
}

async function waitTurns(count: number): Promise<void> {
  for (let turn = 0; turn < count; turn++) await setImmediate();
}

const entries = (history: readonly Operation[]): string[] =>
  history.map(({ process, type, f }) => `${process} ${type} ${f}`);

describe('interpreter', () => {
  it('should record an operation before the client begins it, and its outcome after it has ended', async () => {
    const recorder = memoryRecorder();
    const seen: number[] = [];
    const invoke = async (): Promise<Completion> => {
      seen.push(recorder.operations.length);
      await setImmediate();
      seen.push(recorder.operations.length);
      return OK;
    };
    const history = await run(clients(limit(1, op('read'))), { concurrency: 1, recorder, invoke });
    assert.deepEqual(seen, [1, 1]);
    assert.deepEqual(entries(history), ['0 invoke read', '0 ok read']);
    assert.deepEqual(history[1]?.value, 1);
  });

  it('should write a batch at once, and send no request whose invocation is not in the file', async () => {
    for (const writesMax of [Infinity, 12]) {
      const writes: string[] = [];
      const write = (bytes: Buffer): number => {
        if (writes.length >= writesMax) throw new Error('full');
        writes.push(String(bytes));
        return bytes.length;
      };
      const countWritten = (type: string): number => writes.join('').split(`"${type}"`).length - 1;
      const writtenAtSend: number[] = [];
      const invoke = (): Promise<Completion> => {
        writtenAtSend.push(countWritten('invoke'));
        return Promise.resolve(OK);
      };
      const recorder = recordTo('h', { write, close: () => undefined });
      const running = run(clients(repeat(op('read'), 100)), {
        concurrency: 10,
        recorder,
        invoke,
        inBatches: true,
      });
      if (writesMax < Infinity) await assert.rejects(running, /cannot write h: full/);
      else {
        await running;
        assert.equal(countWritten('ok'), 100);
        assert.ok(writes.length <= 20, `${writes.length} writes`);
      }
      assert.equal(writtenAtSend.length, countWritten('invoke'));
      assert.ok(writtenAtSend.every((written, sentBefore) => written > sentBefore));
    }
  });

  it('should never give a process two operations at once, nor reuse a process that ended in info', async () => {
    const outcomes = fc.array(fc.constantFrom<Completion['type']>('ok', 'fail', 'info'), { minLength: 1 });
    await fc.assert(
      fc.property(
        outcomes,
        fc.integer({ min: 1, max: 4 }),
        fc.boolean(),
        async (types, concurrency, inBatches) => {
          let turn = 0;
          const invoke = async (): Promise<Completion> => {
            const type = types[turn++ % types.length];
            await waitTurns(1 + (turn % 2));
            return type === 'ok' ? OK : { type: type ?? 'info', error: 'so drawn' };
          };
          // The recorder throws when a process breaks these rules (harness/history/processes.ts).
          const history = await run(clients(limit(20, repeat(op('read')))), {
            concurrency,
            invoke,
            inBatches,
          });
          assert.equal(history.length, 40);
          assert.deepEqual(
            history.map(({ index }) => index),
            history.map((_, position) => position),
          );
          history.slice(1).forEach(({ time }, position) => assert.ok(time >= (history[position]?.time ?? 0)));
        },
      ),
      { numRuns: 20 },
    );
  });

  for (const inBatches of [false, true]) {
    it(`should let timers run while clients answer at once${inBatches ? ', in batches' : ''}`, async () => {
      const stop = new AbortController();
      // oxlint-disable-next-line eslint-js/no-restricted-syntax -- A real timer is the subject.
      setTimeout(() => stop.abort(), 1);
      // The timer is due from the start, so the number of operations before its turn does not depend on speed.
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 3);
      const history = await run(clients(repeat(op('read'), 10_000)), { inBatches, signal: stop.signal });
      assert.ok(history.length <= 1000, `the timer had no turn in ${history.length} entries`);
    });
  }

  it('should request no more operations when it is aborted, and wait for those under way', async () => {
    const stop = new AbortController();
    const invoke = async (): Promise<Completion> => {
      await setImmediate();
      stop.abort();
      await waitTurns(10);
      return OK;
    };
    const history = await run(clients(repeat(op('read'))), { invoke, signal: stop.signal });
    assert.deepEqual(entries(history).sort(), ['0 invoke read', '0 ok read', '1 invoke read', '1 ok read']);
    assert.deepEqual(await run(clients(repeat(op('read'))), { signal: stop.signal }), []);
  });

  it('should report a generator that waits for ever', async () => {
    const stuck: Generator = { next: () => 'pending', update: () => stuck };
    await assert.rejects(run(stuck), { name: 'HarnessError', message: /no operation is running/ });
    const answered = clients(untilOk(repeat(op('read'))));
    assert.equal((await run(answered, { concurrency: 1 })).length, 2);
  });

  it('should wait for operations under way even if an entry cannot be recorded', async () => {
    const recorder = memoryRecorder();
    let begun = 0;
    let ended = 0;
    const full: Recorder = {
      operations: recorder.operations,
      record(entry) {
        if (recorder.operations.length === 2) throw new Error('full');
        return recorder.record(entry);
      },
      close: () => recorder.close(),
      [Symbol.dispose]: () => recorder.close(),
    };
    const invoke = async (): Promise<Completion> => {
      await waitTurns(1 + 10 * begun++);
      ended++;
      return OK;
    };
    await assert.rejects(run(clients(repeat(op('read'))), { recorder: full, invoke }), /full/);
    assert.deepEqual([begun, ended], [2, 2]);
  });
});
