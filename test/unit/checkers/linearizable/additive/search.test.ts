/**
 * The searches for additive models. They run alone here, because in a race a general search could hide their mistakes.
 * Small histories are compared with the oracle, and medium ones with Wing-Gong-Lowe. Long ones must take few steps.
 */
import assert from 'node:assert/strict';
import { fileURLToPath } from 'node:url';
import { checkLinearizable, defineModel, models, type Model } from '../../../../../checkers/index.ts';
import { Bounds } from '../../../../../checkers/linearizable/additive/bounds.ts';
import { readLedger } from '../../../../../checkers/linearizable/additive/ledger.ts';
import { AdditiveSearch } from '../../../../../checkers/linearizable/additive/search.ts';
import { Decider, type DecideOptions } from '../../../../../checkers/linearizable/decide.ts';
import { recordCalls } from '../../../../../checkers/linearizable/record.ts';
import { StateMachine } from '../../../../../checkers/linearizable/state-machine.ts';
import type { Json } from '../../../../../harness/base/json.ts';
import { createRandom } from '../../../../../harness/base/random.ts';
import { readHistory } from '../../../../../harness/history/formats/read.ts';
import type { History } from '../../../../../harness/history/operation.ts';
import { sized } from '../../../../support/size.ts';
import { PLACES } from '../../../../tools/bench/checkers/loads.ts';
import { makeTimeoutLoad, sumKinds } from '../../../../tools/bench/checkers/sums.ts';
import { randomHistory } from '../../../../tools/fuzz/random-history.ts';
import { alone, history, type Entry } from '../../histories.ts';
import { isLinearizable } from '../oracle.ts';
import { SUBJECTS } from '../subjects.ts';

const [VALID, BAD_IN_THE_MIDDLE] = PLACES;

interface Checked {
  readonly model: Model;
  readonly init?: Json;
  readonly history: History;
}

function decide({ model, init, history: entries }: Checked, options: Partial<DecideOptions> = {}) {
  const limits = { remainingMs: () => 1, memoryBytes: 2 ** 30, steps: 1_000_000 };
  const all = { ...limits, algorithm: 'auto', without: new Set(), ...options };
  const { by, decision } = new Decider({ model, init }).decide(recordCalls(entries), all);
  return { by, decision };
}

/** Asserts that no search contradicts the verdict, and counts their decisions. */
function compareAlone({ model, init, history: entries }: Checked, valid: boolean, seen: Map<string, number>) {
  const machine = new StateMachine(model, init);
  const ledger = readLedger(recordCalls(entries), machine);
  const exact = new AdditiveSearch(ledger, machine, { isRelaxed: false });
  for (const search of [
    new Bounds(ledger),
    exact,
    new AdditiveSearch(ledger, machine, { isRelaxed: true }),
  ]) {
    const decision = search.advance(() => false);
    const told = `${search.name}: ${decision}`;
    const mayDecline = search !== exact || exact.hasRefused;
    const isRight = decision === 'undecided' ? mayDecline : valid === (decision === 'linearizable');
    assert.ok(isRight, `${told}\n${entries.map((entry) => JSON.stringify(entry)).join('\n')}`);
    seen.set(told, (seen.get(told) ?? 0) + 1);
  }
}

function assertOften(seen: Map<string, number>, count: number): void {
  for (const told of [
    'additive: linearizable',
    'additive: not-linearizable',
    'additive (bounds): not-linearizable',
  ])
    assert.ok(seen.get(told) > count / 50, JSON.stringify([...seen]));
}

function generate(kind, shape): Checked {
  const load = makeTimeoutLoad(kind, { percent: 20, clients: 5, place: VALID, seed: 'test', ...shape });
  return { ...load, model: models[load.model] };
}

const crashed = (f: string, values: readonly Json[]): Entry[] =>
  values.map((value, place) => [100 + place, 'invoke', f, value]);
const read = (result: Json): Entry[] => alone(0, 'read', null, result);
const transfer = (from: number, to: number, amount: number): Json => ({ from, to, amount });

describe('the searches for additive models', () => {
  for (const name of ['bank', 'counter']) {
    it(`should agree with the oracle on small histories of a ${name}`, () => {
      const { model, init } = SUBJECTS[name];
      const count = sized({ quick: 500, full: 10_000 });
      const seen = new Map<string, number>();
      for (let number = 0; number < count; number++) {
        const entries = randomHistory(SUBJECTS[name], createRandom(`additive/${number}`));
        compareAlone({ model, init, history: entries }, isLinearizable(entries, model, init), seen);
      }
      assertOften(seen, count);
    });
  }

  for (const kind of sumKinds) {
    it(`should agree with a general search if a read has the result of another one: ${kind.name}`, () => {
      const count = sized({ quick: 30, full: 300 });
      const seen = new Map<string, number>();
      for (let seed = 0; seed < count; seed++) {
        const checked = generate(kind, { operations: 24, clients: 2 + (seed % 3), percent: 15, seed });
        const reads = checked.history.filter(({ type, f }) => type === 'ok' && f === 'read');
        const [wrong, other] = createRandom(`${seed}`).shuffle(reads);
        wrong.value = other.value;
        const { decision } = decide(checked, { algorithm: 'wgl', steps: Infinity });
        compareAlone(checked, decision === 'linearizable', seen);
      }
      assertOften(seen, count);
    });

    it(`should decide 300 operations of which a fifth timed out: ${kind.name}`, () => {
      for (const fates of [['at once'], ['late'], ['never'], undefined]) {
        const checked = generate(kind, { operations: 300, fates });
        assert.deepEqual(decide(checked), { by: 'additive', decision: 'linearizable' }, String(fates));
      }
      const bad = generate(kind, { operations: 300, place: BAD_IN_THE_MIDDLE });
      assert.deepEqual(decide(bad), { by: 'additive (bounds)', decision: 'not-linearizable' });
    });
  }

  it('should decide a bank in which 40 of 200 operations timed out, in few steps', async () => {
    const file = new URL('../../../../fixtures/cases/check/bank-40-timeouts.jsonl', import.meta.url);
    const { history: entries } = await readHistory(fileURLToPath(file));
    const bank = { model: models.bank, init: [1000, 1000, 1000, 1000, 1000], history: entries };
    assert.deepEqual(decide(bank, { steps: 50_000 }), { by: 'additive', decision: 'linearizable' });
  });

  it('should be needed for a bank with timeouts, and be switched off by name', () => {
    const steps = 200_000;
    const valid = generate(sumKinds[0], { operations: 200 });
    assert.equal(decide(valid, { steps }).decision, 'linearizable');
    assert.equal(decide(valid, { steps, without: new Set(['additive', 'thrift']) }).decision, 'steps');
    const bad = generate(sumKinds[0], { operations: 400, place: BAD_IN_THE_MIDDLE });
    assert.equal(decide(bad, { steps }).decision, 'not-linearizable');
    assert.equal(decide(bad, { steps, without: new Set(['bounds']) }).decision, 'steps');
  });

  it('should name the read that lost money, however many transfers timed out before it', async () => {
    const {
      model,
      init,
      history: entries,
    } = generate(sumKinds[0], { operations: 400, place: BAD_IN_THE_MIDDLE });
    const wrong = entries.find(({ f, value }) => f === 'read' && value?.reduce((a, b) => a + b) < 5000);
    const [{ valid, core }] = (await checkLinearizable(entries, { model, init })).keys;
    assert.equal(valid, false);
    assert.deepEqual(
      core.map(({ process }) => process),
      [wrong.process],
    );
  });

  it('should explain a read after an outage in which hundreds of updates timed out', () => {
    const amounts = Array.from({ length: 300 }, (_, place) => 2 + (place % 7));
    const after = (result: number) => history(...crashed('add', amounts), ...read(result));
    assert.equal(decide({ model: models.counter, history: after(1001) }).decision, 'linearizable');
    assert.equal(decide({ model: models.counter, history: after(1) }).decision, 'not-linearizable');
  });

  it('should find crashed transfers that only provide the money for another transfer', () => {
    const loan = crashed('transfer', [transfer(0, 1, 5), transfer(1, 0, 5)]);
    const spent = [...alone(1, 'transfer', transfer(1, 2, 5)), ...alone(1, 'transfer', transfer(2, 1, 5))];
    const bank = (...entries: Entry[]) => ({
      model: models.bank,
      init: [5, 0, 0],
      history: history(...entries),
    });
    const found = { by: 'additive', decision: 'linearizable' };
    assert.deepEqual(decide(bank(...loan, ...spent, ...read([5, 0, 0]))), found);
    assert.deepEqual(decide(bank(...loan, ...read([5, 0, 0]), ...spent)), found);
    // Only the overdraft makes this history wrong, so the verdict is left to a general search.
    const { by, decision } = decide(bank(loan[1], ...spent, ...read([5, 0, 0])));
    assert.deepEqual([by.startsWith('additive'), decision], [false, 'not-linearizable']);
  });

  it('should refuse a negative balance, unless the account began with it', () => {
    const entries = history(...crashed('transfer', [transfer(0, 1, 2)]), ...read([-1, 3]));
    assert.deepEqual(decide({ model: models.bank, init: [1, 1], history: entries }), {
      by: 'additive (bounds)',
      decision: 'not-linearizable',
    });
    assert.equal(decide({ model: models.bank, init: [-1, 3], history: entries }).decision, 'linearizable');
  });

  it('should count a read of nil as 0, as the counter does', () => {
    const entries = history(...crashed('add', [1, 2]), ...read(null), ...read(2));
    assert.deepEqual(decide({ model: models.counter, history: entries }), {
      by: 'additive',
      decision: 'linearizable',
    });
  });

  it('should add cents exactly, and leave other numbers to the general searches', () => {
    const counter = (amounts: Json[], result: Json) =>
      decide({ model: models.counter, history: history(...crashed('add', amounts), ...read(result)) });
    assert.deepEqual(counter([0.1, 0.2], 0.3), { by: 'additive', decision: 'linearizable' });
    assert.deepEqual(counter([0.1, 0.3], 0.2), { by: 'additive', decision: 'not-linearizable' });
    for (const { by, decision } of [counter([1e-9, 1], 1e-9), counter([2 ** 53 - 2, 1], 2 ** 53 - 1)])
      assert.deepEqual([by.startsWith('additive'), decision], [false, 'linearizable']);
  });

  it("should check a user's model by its declaration, and report a declaration that is false", async () => {
    const stock = (sign: number) =>
      defineModel<number>({
        name: 'stock',
        summary: 'items on a shelf',
        operations: { take: 'removes items', read: 'counts them' },
        init: () => 10,
        step: (left, { f, argument, result }) =>
          f === 'take' ? left - argument : (result ?? left) === left ? left : undefined,
        additive: ({ f, argument, result }) => (f === 'take' ? { adds: sign * argument } : { finds: result }),
      });
    const entries = history(...crashed('take', [1, 2]), ...read(8));
    assert.deepEqual(decide({ model: stock(-1), history: entries }), {
      by: 'additive',
      decision: 'linearizable',
    });
    const [{ valid, why }] = (await checkLinearizable(entries, { model: stock(1) })).keys;
    assert.equal(valid, 'unknown');
    assert.match(why, /declares "take 1.*" to add 1, but it changes the state 10 to 9/);
  });
});
