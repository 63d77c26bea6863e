/**
 * Evidence on random histories of every model: operations that are reported as impossible fail by the oracle, the
 * shortest prefix is the shortest, and orders can be replayed. The histories have no failed operations: a checker
 * of the whole history knows that these did not happen, but the oracle sees only prefixes and would assume that
 * they may have.
 */
import assert from 'node:assert/strict';
import {
  checkLinearizable,
  type Algorithm,
  type KeyResult,
  type LinearizableResult,
} from '../../../../../checkers/index.ts';
import { pairCalls, type History, type Operation } from '../../../../../harness/history/operation.ts';
import type { Json } from '../../../../../harness/base/json.ts';
import { createRandom } from '../../../../../harness/base/random.ts';
import { randomHistory } from '../../../../tools/fuzz/random-history.ts';
import { alone, history } from '../../histories.ts';
import { isPossibleBeside } from '../beside.ts';
import { isLinearizable } from '../oracle.ts';
import { whileBusy } from '../../../../support/clock.ts';
import { play, withAnswer } from '../plays.ts';
import { operationOf, replay, statesAfter, wrongWitness } from '../orders.ts';
import { SUBJECTS, type Subject } from '../subjects.ts';
import { sized } from '../../../../support/size.ts';

/** Number of histories of each subject. */
const HISTORIES = sized({ quick: 30, full: 120 });
/** Number of these that every algorithm orders. */
const WITNESSED = 60;
const ALGORITHMS: readonly Algorithm[] = ['auto', 'frontier', 'stream', 'wgl'];
/** The same in every run, so that a failure can be repeated. */
const SEED = 'evidence';

/** The entries of the operations with these indices of invocation. */
function only(history: History, invoked: ReadonlySet<number>): History {
  const calls = pairCalls(history).filter(({ invoke }) => invoked.has(invoke.index));
  const kept = new Set(calls.flatMap(({ invoke, completion }) => [invoke, completion]));
  return history.filter((entry) => kept.has(entry));
}

function withoutFailed(history: History): History {
  const calls = pairCalls(history).filter(({ completion }) => completion?.type !== 'fail');
  return only(history, new Set(calls.map(({ invoke }) => invoke.index)));
}

function draw(subject: Subject, name: string, number: number): History {
  return withoutFailed(randomHistory(subject, createRandom(`${SEED}/${name}/${number}`)));
}

/** The mistake in the evidence against a key. Undefined if there is none. `alone`: the history has no other key. */
function falseEvidence(
  { model, product = model, init }: Subject,
  history: History,
  key: KeyResult,
  alone: boolean,
): string | undefined {
  const possible = (entries: History): boolean => isLinearizable(entries, product, init);
  if (key.prefix === null) return 'it has no failing prefix';
  const { end, exact } = key.prefix;
  const core = key.core.map(({ invoked }) => invoked);
  if (possible(only(history, new Set(core)))) return 'its core is possible';
  if (!key.coreIsMinimal) return 'its core was not proved to be minimal';
  if (!key.core.some(({ returned }) => returned === end))
    return 'its core is not about the end of the prefix';
  const superfluous = core.find(
    (call) => !isPossibleBeside(history, product, init, new Set(core.filter((other) => other !== call)), end),
  );
  if (superfluous !== undefined) return `${superfluous} can be left out of its core`;
  if (possible(history.filter(({ index }) => index <= end))) return `its prefix up to ${end} is possible`;
  if (exact && alone && !possible(history.filter(({ index }) => index < end)))
    return `a prefix shorter than that up to ${end} fails, too`;
  return falseOrder({ product, init }, history, key);
}

/** The mistake in the longest order, or in the operations that are reported to be stuck after it. */
function falseOrder(
  { product, init }: Required<Pick<Subject, 'product' | 'init'>>,
  history: History,
  { linearization, stuck, explained }: KeyResult,
): string | undefined {
  const replayed = replay(history, product, init, linearization);
  if ('wrong' in replayed) return `its order: ${replayed.wrong}`;
  const calls = new Map(pairCalls(history).map((call) => [call.invoke.index, call]));
  const completed = linearization.filter((index) => calls.get(index)?.completion?.type === 'ok').length;
  if (completed !== explained) return `it explains ${completed} operations and not ${explained}`;
  if (stuck.length === 0) return 'nothing is stuck';
  for (const { invoked, returned, why } of stuck) {
    const call = calls.get(invoked);
    if (call === undefined || returned === null || linearization.includes(invoked))
      return `${invoked} is not stuck`;
    const after = statesAfter(product, replayed.states, operationOf(call));
    if ((after.length === 0) !== why.startsWith('not allowed'))
      return `${invoked} is not stuck like that: ${why}`;
  }
  return undefined;
}

/** Adds the history to the message. */
function told(name: string, number: number, algorithm: Algorithm, history: History, wrong: string): string {
  const entries = history.map((entry) => JSON.stringify(entry)).join('\n');
  return `${algorithm} on history ${number} of ${name}: ${wrong}\n${entries}`;
}

describe('evidence', function () {
  for (const [name, subject] of Object.entries(SUBJECTS)) {
    it(`should be true against histories of ${name}`, async () => {
      let invalid = 0;
      for (let number = 0; number < HISTORIES; number++) {
        const drawn = draw(subject, name, number);
        const algorithm = ALGORITHMS[number % ALGORITHMS.length] ?? 'auto';
        const split = subject.product !== undefined || number % 8 < 4;
        const { model, init } = subject;
        const { valid, keys } = await checkLinearizable(drawn, { model, init, algorithm, split });
        const expected = isLinearizable(drawn, subject.product ?? model, init);
        const verdict = `the oracle says ${expected}, and not ${valid}`;
        assert.ok(valid === expected, told(name, number, algorithm, drawn, verdict));
        for (const key of keys.filter((each) => each.valid === false)) {
          const wrong = falseEvidence(subject, drawn, key, keys.length === 1);
          assert.ok(wrong === undefined, told(name, number, algorithm, drawn, wrong ?? ''));
          assert.ok(key.prefix?.exact, told(name, number, algorithm, drawn, 'a shorter prefix may fail'));
          invalid++;
        }
      }
      assert.ok(invalid > HISTORIES / 20, `only ${invalid} failures to explain`);
    });
  }
});

describe('the failing prefix', () => {
  /** Compare-and-set of a value that only another operation can have left, which returns later. */
  const other = (answer: Json): Operation[] =>
    history(
      [0, 'invoke', 'cas', [0, 2]],
      [1, 'invoke', 'cas', [2, 1]],
      [1, 'ok', 'cas', [2, 1]],
      [0, 'ok', 'cas', answer],
    );

  for (const algorithm of ALGORITHMS) {
    it(`should not end before an answer on which the failure rests, by ${algorithm}`, async () => {
      const options = { model: 'cas-register', init: 0, algorithm };
      const { valid, keys } = await checkLinearizable(other(false), options);
      assert.equal(valid, false);
      assert.deepEqual(keys[0]?.prefix, { end: 3, exact: true });
      assert.equal((await checkLinearizable(other([0, 2]), options)).valid, true);
    });

    it(`should end where crashed operations are used up, by ${algorithm}`, async () => {
      const reads = (last: number): Operation[] =>
        history(
          [9, 'invoke', 'write', 7],
          ...alone(0, 'write', 1),
          ...alone(1, 'read', null, 7),
          ...alone(0, 'write', 2),
          ...alone(1, 'read', null, last),
          ...alone(1, 'read', null, 2),
          ...alone(1, 'read', null, 9),
        );
      const options = { model: 'register', algorithm };
      const ends = async (last: number): Promise<unknown> =>
        (await checkLinearizable(reads(last), options)).keys[0]?.prefix;
      assert.deepEqual(await ends(7), { end: 8, exact: true });
      assert.deepEqual(await ends(2), { end: 12, exact: true });
    });
  }
});

describe('an explanation', () => {
  const KEYS = 12;
  /** Most keys have a wrong answer. */
  const keyed = (model: string, f: string): History =>
    Array.from({ length: KEYS }, (_, key) => {
      const subject = SUBJECTS[model];
      assert.ok(subject !== undefined);
      const shape = { clients: 4, operations: 10 + key, crashes: 0.1 };
      const valid = play(subject, createRandom(`same ${key}`), shape);
      const wrong = key % 4 === 0 ? valid : withAnswer(valid, ({ invoke }) => invoke.f === f, key);
      return wrong.map((entry) => ({
        ...entry,
        key,
        index: 1000 * key + entry.index,
        process: 1000 * key + Number(entry.process),
      }));
    }).flat();

  for (const [model, f, algorithms] of [
    ['cas-register', 'read', ALGORITHMS],
    ['fifo-queue', 'dequeue', ['auto']],
    ['a model that declares nothing', 'read', ALGORITHMS],
  ] as const) {
    it(`should be the same for several keys of ${model}, however busy the machine is`, async () => {
      const entries = keyed(model, f);
      const { model: source, init } = SUBJECTS[model] ?? {};
      assert.ok(source !== undefined);
      const explained = async (lostMs: number, threads: number, algorithm: Algorithm): Promise<unknown> => {
        const options = { model: source, init, threads, algorithm, timeoutMs: 1e9 };
        const found = await whileBusy(lostMs, model, () => checkLinearizable(entries, options));
        return { ...found, tookMs: 0 };
      };
      for (const algorithm of algorithms) {
        const idle = (await explained(0, 1, algorithm)) as LinearizableResult;
        const invalid = idle.keys.filter(({ valid }) => valid === false);
        assert.ok(invalid.length > 2, `only ${invalid.length} keys are wrong`);
        // From some point on, this thread leaves keys to others.
        for (const lostMs of algorithm === 'auto' ? [1, 1000] : [1]) {
          assert.deepEqual(await explained(lostMs, 2, algorithm), idle);
        }
      }
    });
  }
});

describe('witnesses', function () {
  for (const [name, subject] of Object.entries(SUBJECTS)) {
    it(`should order all completed operations of ${name}, by every algorithm`, async () => {
      const { model, product = model, init } = subject;
      let witnesses = 0;
      for (let number = 0; number < WITNESSED; number++) {
        const drawn = draw(subject, name, number);
        const split = subject.product !== undefined || number % 2 === 0;
        for (const algorithm of [...ALGORITHMS, 'monitor'] as const) {
          const result = await checkLinearizable(drawn, { model, init, algorithm, split, witness: true });
          if (result.valid !== true) continue;
          const order = result.keys.map(({ linearization }) => linearization);
          const wrong = order.map((of) => replay(drawn, product, init, of)).find((of) => 'wrong' in of);
          assert.ok(wrong === undefined, told(name, number, algorithm, drawn, JSON.stringify(wrong)));
          if (result.keys.length > 1) continue;
          const missing = wrongWitness(drawn, product, init, order.flat());
          assert.ok(missing === undefined, told(name, number, algorithm, drawn, missing ?? ''));
          witnesses++;
        }
      }
      assert.ok(witnesses > WITNESSED / 20, `only ${witnesses} witnesses`);
    });
  }
});
