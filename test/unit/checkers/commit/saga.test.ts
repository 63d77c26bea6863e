/**
 * The checker of sagas. Each history with a violation is followed by the same one, mended. All are about one saga:
 * first a and b at the same time, then the first of c and d that can be done, then e.
 */
import assert from 'node:assert/strict';
import { saga } from '../../../../checkers/index.ts';
import type { Verdict } from '../../../../harness/history/checker.ts';
import type { Json } from '../../../../harness/base/json.ts';
import { history, type Entry } from '../histories.ts';

const AT = 'shop';
const OPENING = 10;

const step = (name: string): Json => ({ step: name, at: AT, item: name, add: -1 });
const PLAN = {
  sequence: [{ parallel: [step('a'), step('b')] }, { first: [step('c'), step('d')] }, step('e')],
};

/**
 * The ledger after these effects, in their order: `a` is done, and `-a` is compensated. The number of an effect is its
 * time.
 */
function ledger(effects: string, changed: Readonly<Record<string, number>> = {}): Json {
  const entries = effects
    .split(' ')
    .filter((effect) => effect !== '')
    .map((effect, at) => {
      const name = effect.replace('-', '');
      const kind = name === effect ? 'done' : 'undone';
      return { kind, saga: 's', step: name, item: name, add: kind === 'done' ? -1 : 1, clock: at + 1 };
    });
  const items: Record<string, { opening: number; left: number }> = {};
  for (const { item, add } of entries) {
    items[item] ??= { opening: OPENING, left: OPENING };
    items[item].left += add;
  }
  for (const [item, left] of Object.entries(changed)) items[item] = { opening: OPENING, left };
  return { [AT]: { entries, items } };
}

type End = 'ok' | 'fail' | 'info';

const request = (end: End, id = 's'): Entry[] => [
  [0, 'invoke', 'buy', { id, plan: PLAN }],
  [0, end, 'buy', null],
];
const audit = (value: Json): Entry[] => [
  [1, 'invoke', 'audit'],
  [1, 'ok', 'audit', value],
];

const check = (...entries: readonly Entry[]): Verdict =>
  saga.check(history(...entries), { logs: {}, timeoutMs: 1000 }) as Verdict;

const judge = (end: End, effects: string): Verdict => check(...request(end), ...audit(ledger(effects)));

/** What is wrong, the history, and the same one mended. */
const STORIES: readonly (readonly [title: RegExp, why: RegExp, end: End, bad: string, good: string])[] = [
  [/half done/, /but not "e" \(at shop\)/, 'info', 'a b c', 'a b c e'],
  [/half done/, /done "a" \(at shop\), but not "b"/, 'info', 'a b -b', 'a b -b -a'],
  [/half done/, /"c" .*"d" .* mutually exclusive/, 'info', 'a b c d e', 'a b c -c d e'],
  [/repeated effect/, /"a" .* took effect 2 times/, 'info', 'a a b c e', 'a b c e'],
  [/repeated effect/, /"a" .* compensated 2 times/, 'info', 'a b -b -a -a', 'a b -b -a'],
  [/repeated effect/, /"b" .* never done/, 'info', 'a -a -b', 'a -a'],
  [/wrong order/, /"e" .* done before "c"/, 'info', 'a b e c', 'b a c e'],
  [/wrong order/, /"c" .* done before "a"/, 'info', 'a c b e', 'a b c e'],
  [/wrong order/, /"a" .* compensated before "c"/, 'info', 'a b c -a -b -c', 'a b c -c -a -b'],
  [/wrong order/, /"d" .* done before "c" .* compensated/, 'info', 'a b c d -c e', 'a b c -c d e'],
  [/reported wrongly/, /told that it is done/, 'ok', 'a b -b -a', 'a b c e'],
  [/reported wrongly/, /told that it failed/, 'fail', 'a b c e', 'a b -b -a'],
];

describe('checker of sagas', () => {
  for (const [title, why, end, bad, good] of STORIES) {
    it(`should reject "${bad}" (${end}), and accept "${good}"`, () => {
      const { valid, problems } = judge(end, bad);
      assert.equal(valid, false);
      assert.equal(problems.length, 1);
      assert.match(problems[0].title, title);
      assert.match(problems[0].title, /"s"/);
      assert.match(problems[0].explanation, why);
      assert.deepEqual(problems[0].operations, [0, 1, 2, 3]);
      assert.deepEqual(judge(end, good).problems, []);
      assert.equal(judge(end, good).valid, true);
    });
  }

  it('should end the time of a saga that is half done at the audit, and not at its request', () => {
    const [{ culprit, window }] = judge('info', 'a b c').problems;
    assert.deepEqual({ culprit, window }, { culprit: undefined, window: [0, 3000] });
  });

  // The request ends at 1 ms and the audit at 100 ms. The nth entry of the log has the time 10 n.
  for (const [when, end, kept, logged, endMs] of [
    ['the first repetition', 'info', 'a -a -a -a', 'a -a -a -a', 30],
    ['the step that came too soon', 'info', 'a b e c', 'a b e c', 30],
    ['the last step, if it was answered', 'fail', 'a b -b', 'a b -b', 30],
    ['the audit, if it could go on', 'info', 'a b -b', 'a b -b', 100],
    ['the refusal of a step that was done', 'info', 'a', 'a !a', 20],
    ['the audit, if a ledger lost an effect', 'ok', 'a b c', 'a b c e', 100],
  ] as const)
    it(`should end the time of a saga at ${when}`, () => {
      const entries = history(...request(end), ...audit(ledger(kept))).map((entry, at) => ({
        ...entry,
        time: [0, 1e6, 99e6, 100e6][at],
      }));
      const n1 = logged.split(' ').map((word, at) => {
        const kind = { '-': 'undone', '!': 'refused' }[word[0]] ?? 'done';
        return { event: 'step', saga: 's', step: word.at(-1), kind, clock: at + 1, time: 510 + 10 * at };
      });
      const { problems } = saga.check(entries, { logs: { n1 }, startedMs: 500, timeoutMs: 1000 });
      assert.deepEqual(problems[0].window, [0, endMs * 1e6]);
    });

  it('should reject an amount that differs from the ledger, or that was negative', () => {
    const withAmount = (left: number): Verdict =>
      check(...request('ok'), ...audit(ledger('a b c e', { a: left })));
    assert.match(withAmount(8).problems[0].sentence, /a began with 10. With all changes .* it is 9, not 8/);
    assert.equal(withAmount(9).valid, true);
    const sold = (opening: number): Verdict => {
      const entries = [{ kind: 'done', saga: 's', step: 'a', item: 'a', add: -1, clock: 1 }];
      const items = { a: { opening, left: opening - 1 } };
      const plan = step('a');
      return check(
        [0, 'invoke', 'buy', { id: 's', plan }],
        [0, 'ok', 'buy'],
        ...audit({ [AT]: { entries, items } }),
      );
    };
    assert.match(sold(0).problems[0].sentence, /a began with 0 and fell to -1/);
    assert.equal(sold(1).valid, true);
  });

  it('should reject an effect that is not in the plan', () => {
    const bought = (add: number, at = AT): Verdict => {
      const entries = [{ kind: 'done', saga: 's', step: 'a', item: 'a', add, clock: 1 }];
      const ledgers = { [at]: { entries, items: {} } };
      return check([0, 'invoke', 'buy', { id: 's', plan: step('a') }], [0, 'ok', 'buy'], ...audit(ledgers));
    };
    assert.match(bought(-2).problems[0].explanation, /"a" has added -2 to a at shop/);
    assert.match(bought(-1, 'market').problems[0].explanation, /"a" has added -1 to a at market/);
    assert.equal(bought(-1).valid, true);
  });

  it('should reject a compensated pivot, and accept a refused one', () => {
    const plan = { sequence: [step('a'), { ...step('b'), pivot: true }] };
    const failed = (effects: string): Verdict =>
      check([0, 'invoke', 'buy', { id: 's', plan }], [0, 'fail', 'buy'], ...audit(ledger(effects)));
    assert.match(failed('a b -b -a').problems[0].explanation, /pivot "b" \(at shop\) was done and then comp/);
    assert.equal(failed('a -a').valid, true);
  });

  it('should not judge a saga that a person asked for by hand during the test', () => {
    assert.equal(check(...request('info', 'other'), ...audit(ledger('a b c'))).valid, true);
    assert.equal(check(...request('info', 's'), ...audit(ledger('a b c'))).valid, false);
  });

  it('should not judge a saga that began after the audit', () => {
    const late = [...audit(ledger('a')), ...request('ok')];
    const { valid, examined } = check(...request('fail', 'earlier'), ...late);
    assert.deepEqual(
      [valid, examined?.judged, examined?.leftOut],
      [true, 1, [{ f: 'buy', count: 1, matters: false }]],
    );
    assert.equal(check(...late).valid, 'unknown');
    assert.equal(check(...request('ok'), ...audit(ledger('a'))).valid, false);
  });

  it('should reject sagas that do not end, if they had time and all nodes answered', () => {
    const audits = (seconds: number, error: Json): Verdict => {
      const entries: Entry[] = [
        ...request('info'),
        [1, 'invoke', 'audit'],
        [1, 'fail', 'audit', null, { error: { unfinished: ['s'] } }],
        [1, 'invoke', 'audit'],
        [1, 'fail', 'audit', null, { error }],
      ];
      const timed = history(...entries).map((entry) => ({ ...entry, time: entry.index * seconds * 2e8 }));
      return saga.check(timed, { logs: {}, timeoutMs: 1000 }) as Verdict;
    };
    const verdict = audits(15, { unfinished: ['s'] });
    assert.equal(verdict.valid, false);
    assert.equal(verdict.problems[0].title, 'Saga "s" does not end');
    assert.equal(audits(5, { unfinished: ['s'] }).valid, 'unknown');
    assert.equal(audits(15, 'n3: n3 is down').valid, 'unknown');
  });

  it('should be undecided without any audit, and refuse plans and ledgers that it cannot read', () => {
    assert.equal(check(...request('ok')).valid, 'unknown');
    assert.throws(
      () => check([0, 'invoke', 'buy', { id: 's', plan: { sequence: [{ step: 'a' }] } }]),
      /operation 0/,
    );
    assert.throws(() => check(...request('ok'), ...audit([])), /operation 3: expected an audit/);
  });
});
