/** The checker of sagas, on repeated ids, tickets and forgotten entries. Each violation has a legal sibling. */
import assert from 'node:assert/strict';
import { saga } from '../../../../checkers/index.ts';
import type { Json, JsonObject } from '../../../../harness/base/json.ts';
import type { Verdict } from '../../../../harness/history/checker.ts';
import { history, type Entry } from '../histories.ts';

const take = (item: string): Json => ({ step: 'a', at: 'shop', item, add: -1 });

const ask = (end: 'ok' | 'fail', more: JsonObject = {}, answer: JsonObject = {}): Entry[] => [
  [0, 'invoke', 'buy', { id: 's', plan: take('x'), ...more }],
  [0, end, 'buy', null, answer],
];

/** The entries of sagas that took an item, each given as `origin number item`. */
const taken = (...runs: readonly string[]): JsonObject[] =>
  runs.map((run, at) => {
    const [origin, number, item] = run.split(' ');
    return {
      kind: 'done',
      saga: 's',
      origin,
      number: +number,
      step: 'a',
      item,
      add: -1,
      left: 7,
      clock: at + 1,
    };
  });

function check(
  calls: readonly Entry[][],
  entries: Json,
  more: JsonObject = {},
  archived: Json = [],
): Verdict {
  const shop = { entries, items: {}, kept: 3, clock: 9, ...more };
  const log = [{ time: 0, level: 'info', event: 'archived', service: 'shop', entries: archived }] as const;
  const all = history(...calls.flat(), [1, 'invoke', 'audit'], [1, 'ok', 'audit', { shop }]);
  return saga.check(all, { logs: { n2: log }, timeoutMs: 1000 }) as Verdict;
}

const why = ({ valid, problems }: Verdict): string =>
  valid === true ? 'valid' : `${valid}: ${problems[0].explanation} ${problems[0].sentence}`;

describe('checker of sagas, with repeats', () => {
  const between = ['t', 'u', 'v'].map((id) => ask('fail', { id }));

  it('should reject a second effect while the id must be remembered, or with the same ticket', () => {
    const [once, twice] = [taken('n1 0 x'), taken('n1 0 x', 'n1 5 x')];
    const ticketed = ask('ok', { ticket: 'n1/0' });
    assert.match(why(check([ask('ok'), ask('ok')], twice)), /^false.*took effect 2 times/);
    assert.equal(why(check([ask('ok'), ask('ok')], once)), 'valid');
    assert.equal(why(check([ask('ok'), ...between, ask('ok')], twice)), 'valid');
    assert.match(why(check([ticketed, ...between, ticketed], twice)), /^false.*took effect 2 times/);
  });

  it('should reject a success without an effect, also if the id may have been forgotten', () => {
    const calls = [ask('ok'), ...between, ask('fail')];
    assert.match(why(check(calls, [])), /^false.*told that it is done/);
    assert.equal(why(check(calls, taken('n1 0 x'))), 'valid');
  });

  it('should reject one plan at two nodes, and two plans at one node', () => {
    const [elsewhere, other] = [{ choreographed: true }, { plan: take('y') }];
    assert.match(
      why(check([ask('ok'), ask('ok', elsewhere)], taken('n1 0 x', 'n2 0 x'))),
      /^false.*its plan took/,
    );
    assert.equal(why(check([ask('fail'), ask('ok', elsewhere)], taken('n2 0 x'))), 'valid');
    assert.match(why(check([ask('ok'), ask('ok', other)], taken('n1 0 x', 'n1 1 y'))), /^false.*two plans/);
    assert.equal(why(check([ask('ok'), ask('ok', other)], taken('n1 0 x', 'n2 0 y'))), 'valid');
    assert.match(why(check([ask('ok'), ask('ok', other)], taken('n1 0 x'))), /^false.*told that it is done/);
  });

  it('should reject another outcome for a copy, unless the copy was not admitted', () => {
    const unheard = ask('fail', {}, { error: { notAdmitted: 'n1 is down' } });
    assert.match(why(check([ask('ok'), ask('fail')], taken('n1 0 x'))), /^false.*told that it failed/);
    assert.equal(why(check([ask('ok'), unheard], taken('n1 0 x'))), 'valid');
    assert.match(why(check([unheard], taken('n1 0 x'))), /^false.*told that it failed/);
  });

  it('should reject an answer with another amount than the ledger has', () => {
    const told = (a: number): string => why(check([ask('ok', {}, { value: { a } })], taken('n1 0 x')));
    assert.match(told(6), /^false.*"a" left 6, but it left 7/);
    assert.equal(told(7), 'valid');
  });

  it('should reject a ticket that is ahead of a later saga', () => {
    const after = (ticket: string): string =>
      why(
        check(
          [
            [
              [0, 'invoke', 'ticket'],
              [0, 'ok', 'ticket', ticket],
            ],
            ask('ok'),
          ],
          taken('n1 4 x'),
        ),
      );
    assert.match(after('n1/5'), /^false.*ahead of the later saga "s"/);
    assert.equal(after('n1/4'), 'valid');
  });

  it('should judge forgotten effects from the logs, and not pass without them', () => {
    const [first, second] = taken('n1 0 x', 'n1 0 x');
    const amounts = (left: number): JsonObject => ({
      archived: 1,
      items: { x: { opening: 8, left, archived: -1 } },
    });
    assert.equal(why(check([ask('ok')], [], amounts(7), [first, first])), 'valid');
    assert.match(why(check([ask('ok')], [second], amounts(6), [first])), /^false.*took effect 2 times/);
    assert.match(why(check([ask('ok')], [], amounts(7))), /^unknown.*dropped 1 effect/);
    assert.match(why(check([ask('ok')], [], amounts(6))), /^false.*it is 7, not 6/);
  });
});
