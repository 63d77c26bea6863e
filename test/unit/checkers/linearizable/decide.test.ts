/**
 * The choice of the algorithm: a monitor if one applies, otherwise searches that take turns, within their limits.
 */
import assert from 'node:assert/strict';
import { defineModel, models, type Algorithm, type Model } from '../../../../checkers/index.ts';
import { Decider, type DecideOptions, type SearchFound } from '../../../../checkers/linearizable/decide.ts';
import { recordCalls } from '../../../../checkers/linearizable/record.ts';
import type { Reduction } from '../../../../checkers/linearizable/search.ts';
import { oneOf } from '../../../../checkers/models/model.ts';
import type { Json } from '../../../../harness/base/json.ts';
import { alone, history, type Entry } from '../histories.ts';
import { whileBusy } from '../../../support/clock.ts';

const LIMITS = { remainingMs: () => 5000, memoryBytes: 2 ** 28 };

function decided(model: Model, entries: readonly Entry[], options: Partial<DecideOptions> = {}) {
  const decider = new Decider({ model, init: undefined });
  const all: DecideOptions = { ...LIMITS, algorithm: 'auto', without: new Set<Reduction>(), ...options };
  return decider.decide(recordCalls(history(...entries)), all);
}

/** The algorithm that decided, and its decision. */
function verdict(model: Model, entries: readonly Entry[], algorithm: Algorithm): readonly [string, unknown] {
  const found = decided(model, entries, { algorithm });
  if (found.kind === 'none') return ['none', found.why];
  return [found.by, found.kind === 'monitor' ? found.verdict.valid : found.decision];
}

const good = [...alone(0, 'write', 1), ...alone(1, 'read', null, 1)];
const bad = [...alone(0, 'write', 1), ...alone(1, 'read', null, 2)];
/** A register without declarations. */
const plain = defineModel<Json>({
  name: 'plain',
  summary: 'a register',
  operations: { read: 'gives the value', write: 'sets it' },
  init: () => null,
  step: (held, { f, argument, result }) => {
    if (f === 'write') return argument;
    return result === undefined || result === held ? held : undefined;
  },
});
/** Every order of the appends leads to another state. */
const log = defineModel<string>({
  name: 'log',
  summary: 'a string that is appended to',
  operations: { append: 'adds', read: 'gives it' },
  init: () => '',
  step: (text, { f, argument, result }) => {
    if (f === 'append') return `${text}${JSON.stringify(argument)},`;
    return result === text ? text : undefined;
  },
});
const appends = (count: number, read: string): Entry[] => [
  ...Array.from({ length: count }, (_, process): Entry => [process, 'invoke', 'append', process]),
  ...Array.from({ length: count }, (_, process): Entry => [process, 'ok', 'append', process]),
  ...alone(count, 'read', null, read),
];

describe('Decider', () => {
  it('should ask the monitors first', () => {
    const [by, valid] = verdict(models.register, good, 'auto');
    assert.match(by, /^register-/);
    assert.equal(valid, true);
    assert.deepEqual(verdict(models.register, bad, 'auto'), [by, false]);
    assert.deepEqual(verdict(models.register, good, 'monitor'), [by, true]);
  });

  it('should search by the algorithm that is asked for', () => {
    for (const algorithm of ['frontier', 'stream', 'wgl'] as const) {
      assert.deepEqual(verdict(models.register, good, algorithm), [algorithm, 'linearizable']);
      assert.deepEqual(verdict(models.register, bad, algorithm), [algorithm, 'not-linearizable']);
    }
    assert.deepEqual(verdict(plain, good, 'auto'), ['frontier', 'linearizable']);
    assert.deepEqual(verdict(plain, bad, 'auto'), ['frontier', 'not-linearizable']);
  });

  it('should say why no monitor decides, if only monitors are allowed', () => {
    const [who, why] = verdict(plain, good, 'monitor');
    assert.equal(who, 'none');
    assert.match(String(why), /no monitor .* supports this history .*the model plain has none/);
    const again = [...alone(0, 'write', 1), ...alone(0, 'write', 2), ...alone(0, 'write', 1)];
    const [none, because] = verdict(models.register, again, 'monitor');
    if (none === 'none')
      assert.match(
        String(because),
        /no monitor \(a fast algorithm for one model\) supports this history \(register-/,
      );
    else assert.equal(because, true);
  });

  it('should relax first if operations crashed, unless that is switched off', () => {
    const crashed: Entry[] = [[9, 'invoke', 'write', 7]];
    const found = decided(plain, [...crashed, ...bad], { algorithm: 'frontier' });
    assert.deepEqual([found.kind === 'search' && found.by], ['frontier (crashes relaxed)']);
    const without = new Set<Reduction>(['relaxation']);
    const exact = decided(plain, [...crashed, ...bad], { algorithm: 'frontier', without });
    assert.deepEqual([exact.kind === 'search' && exact.by], ['frontier']);
  });

  it('should not relax before a crashed operation is open', () => {
    const crashed: Entry[] = [[9, 'invoke', 'write', 7]];
    for (const [entries, decision] of [
      [[...good, ...crashed], 'linearizable'],
      [[...bad, ...crashed, ...good], 'not-linearizable'],
    ] as const) {
      assert.deepEqual(verdict(plain, entries, 'frontier'), ['frontier', decision]);
    }
    assert.deepEqual(verdict(plain, [...crashed, ...good], 'frontier'), [
      'frontier (crashes relaxed)',
      'linearizable',
    ]);
  });

  it('should continue with an exact pass if the relaxed one cannot decide', () => {
    const reads = (crashes: number): Entry[] => [
      ...Array.from({ length: crashes }, (_, process): Entry => [9 + process, 'invoke', 'write', 7]),
      ...[1, 2].flatMap((value) => [...alone(0, 'write', value), ...alone(1, 'read', null, 7)]),
    ];
    for (const algorithm of ['frontier', 'stream'] as const) {
      const found = decided(plain, reads(1), { algorithm, without: new Set(['refinement']) });
      assert.deepEqual(found.kind === 'search' && [found.by, found.decision], [
        algorithm,
        'not-linearizable',
      ]);
      const relaxed = `${algorithm} (crashes relaxed)`;
      assert.deepEqual(verdict(plain, reads(2), algorithm), [relaxed, 'linearizable']);
    }
  });

  it('should stop at a limit, and name it', () => {
    const hard = appends(12, 'no such text');
    for (const algorithm of ['auto', 'frontier', 'stream', 'wgl'] as const) {
      let looks = 0;
      const remainingMs = (): number => 10 - ++looks;
      const late = decided(log, hard, { algorithm, remainingMs });
      assert.equal(late.kind === 'search' && late.decision, 'deadline');
      assert.ok(looks < 15 && late.steps < 100_000, `${algorithm}: ${looks} looks, ${late.steps} steps`);
      const large = decided(log, hard, { algorithm, memoryBytes: 2 ** 18 });
      assert.equal(large.kind === 'search' && large.decision, 'memory');
      const small = decided(log, appends(3, 'no such text'), { algorithm, memoryBytes: 2 ** 18 });
      assert.equal(small.kind === 'search' && small.decision, 'not-linearizable');
    }
  });

  it('should have searches take turns by steps, so that the same one decides however busy the machine is', async () => {
    // Neither search finishes in its first time slice.
    const found = () => {
      const hard = decided(log, appends(6, 'no such text')) as SearchFound;
      const { by, decision, configurations, steps } = hard;
      return { by, decision, configurations, steps };
    };
    const idle = found();
    assert.equal(idle.decision, 'not-linearizable');
    assert.ok(idle.steps > 20_000, `${idle.steps} steps`);
    for (const lostMs of [0.01, 1, 100]) {
      assert.deepEqual(await whileBusy(lostMs, 'turns', () => Promise.resolve(found())), idle);
    }
  });

  it('should stop after the given number of steps, and not before', () => {
    const all = decided(log, appends(6, 'no such text')) as SearchFound;
    assert.equal(all.decision, 'not-linearizable');
    for (const [steps, decision] of [
      [all.steps, 'not-linearizable'],
      [all.steps / 2, 'steps'],
    ] as const) {
      const found = decided(log, appends(6, 'no such text'), { steps }) as SearchFound;
      assert.equal(found.decision, decision);
      assert.ok(found.steps <= all.steps);
    }
  });

  it('should find an order through states of a non-deterministic model', () => {
    const coin = defineModel<Json>({
      name: 'coin',
      summary: 'a coin',
      operations: { flip: 'flips', look: 'looks' },
      init: () => 0,
      step: (side, { f, result }) => {
        if (f === 'flip') return oneOf<Json>([0, 1]);
        return result === side ? side : undefined;
      },
    });
    const looks = (...sides: number[]): Entry[] => [
      ...alone(0, 'flip', null),
      ...sides.flatMap((side) => alone(0, 'look', null, side)),
    ];
    for (const algorithm of ['frontier', 'stream', 'wgl'] as const) {
      assert.equal(verdict(coin, looks(1, 1), algorithm)[1], 'linearizable');
      assert.equal(verdict(coin, looks(0, 0), algorithm)[1], 'linearizable');
      assert.equal(verdict(coin, looks(1, 0), algorithm)[1], 'not-linearizable');
      assert.equal(verdict(coin, looks(2), algorithm)[1], 'not-linearizable');
    }
  });
});
