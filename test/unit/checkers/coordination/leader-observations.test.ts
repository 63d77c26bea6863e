/**
 * Observations of elections: leaders never go back, and a certain leader is seen.
 */
import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { leaderObservations } from '../../../../checkers/coordination/leader-observations.ts';
import type { Verdict } from '../../../../harness/history/checker.ts';
import type { History } from '../../../../harness/history/operation.ts';
import { createRandom } from '../../../../harness/base/random.ts';
import { isJsonObject } from '../../../../harness/base/json.ts';
import { changed, performed, planned, type Answer, type Planned } from '../interleaved.ts';
import { at, call, type Timed } from '../timed.ts';

const MS = 1e6;

const campaign = (from: number, to: number, process: number, token: number, untilMs = 0): Timed[] =>
  call(from * MS, to * MS, process, 'campaign', { token, untilMs });
const look = (from: number, to: number, token: number | null, leader = `of ${token}`): Timed[] =>
  call(from * MS, to * MS, 9, 'leader', { leader: token === null ? null : leader, token });
const look2 = (from: number, to: number, token: number, leader = `of ${token}`): Timed[] =>
  call(from * MS, to * MS, 8, 'leader', { leader, token });
const resign = (from: number, process: number): Timed[] =>
  call(from * MS, (from + 1) * MS, process, 'resign');

const verdictOf = (history: History): Verdict =>
  leaderObservations.check(history, { logs: {}, timeoutMs: 1000 }) as Verdict;
const verdict = (...calls: readonly Timed[][]): Verdict => verdictOf(at(...calls.flat()));

const CANDIDATES = 3;
const TERM_MS = 10_000;

/**
 * An election without faults: the first candidate leads until it resigns, and the campaigns of others fail
 * meanwhile.
 */
function elections(seed: number): History {
  const random = createRandom(`elections/${seed}`);
  const plan = planned(random, 5, 8, (process, index) =>
    process < CANDIDATES ? { f: index % 2 === 0 ? 'campaign' : 'resign' } : { f: 'leader' },
  );
  let leader: { readonly name: string; readonly token: number } | undefined;
  let tokens = 0;
  return performed(plan, ({ f, process }: Planned): Answer => {
    const name = `process ${process}`;
    if (f === 'leader')
      return { type: 'ok', value: { leader: leader?.name ?? null, token: leader?.token ?? null } };
    if (f === 'resign') {
      if (leader?.name !== name) return { type: 'fail', error: 'not-held' };
      leader = undefined;
      return { type: 'ok', value: null };
    }
    if (leader !== undefined) return { type: 'fail', error: 'led' };
    leader = { name, token: ++tokens };
    return { type: 'ok', value: { token: tokens, untilMs: TERM_MS } };
  });
}

describe('observations of leaders', () => {
  it('should reject an observation of a lower token after a greater one', () => {
    assert.equal(verdict(look(0, 1, 5), look(2, 3, 4)).valid, false);
    assert.equal(verdict(look(0, 1, 5), look(2, 3, 5), look(4, 5, 6)).valid, true);
    assert.equal(verdict(look(0, 3, 5), look2(1, 2, 4)).valid, true);
  });

  it('should reject an observation that misses an earlier election', () => {
    assert.equal(verdict(campaign(0, 1, 1, 5), look(2, 3, 4)).valid, false);
    assert.equal(verdict(campaign(0, 1, 1, 5), look(2, 3, 5)).valid, true);
    assert.equal(verdict(campaign(0, 3, 1, 5), look(2, 4, 4)).valid, true);
  });

  it('should reject a later election with a token that was seen before', () => {
    assert.equal(verdict(look(0, 1, 5), campaign(2, 3, 1, 5)).valid, false);
    assert.equal(verdict(look(0, 1, 5), campaign(2, 3, 1, 6)).valid, true);
    assert.equal(verdict(look(0, 3, 5), campaign(2, 4, 1, 5)).valid, true);
  });

  it('should reject two leaders with one token', () => {
    assert.equal(verdict(look(0, 1, 5, 'a'), look(2, 3, 5, 'b')).valid, false);
    assert.equal(verdict(look(0, 1, 5, 'a'), look(2, 3, 5, 'a')).valid, true);
  });

  it('should require that a certain leader is seen', () => {
    const seen = look(2, 3, 5);
    assert.equal(verdict(campaign(0, 1, 1, 5, 100), seen, look(50, 60, null)).valid, false);
    assert.equal(verdict(campaign(0, 1, 1, 5, 100), seen, look(50, 101, null)).valid, true);
    assert.equal(verdict(campaign(0, 1, 1, 5, 100), seen, look(50, 60, 6)).valid, false);
    assert.equal(verdict(campaign(0, 1, 1, 5, 100), resign(55, 1), seen, look(50, 60, null)).valid, true);
    assert.equal(verdict(campaign(0, 1, 1, 5, 100), resign(65, 1), seen, look(50, 60, null)).valid, false);
  });

  it('should report the observation and its time', () => {
    const [problem] = verdict(look(0, 1, 5), look(2, 3, 4)).problems;
    assert.equal(problem?.title, 'The leader of the election goes back: token 4 after 5');
    assert.deepEqual(problem.operations, [0, 1, 2, 3]);
  });

  it('should be unknown if no leader was seen', () => {
    assert.equal(verdict(campaign(0, 1, 1, 5)).valid, 'unknown');
    assert.equal(verdict(look(0, 1, null)).valid, 'unknown');
  });

  it('should accept every election without faults, and reject it with a token of another leader', async () => {
    let lies = 0;
    await fc.assert(
      fc.property(fc.nat(), (seed) => {
        const history = elections(seed);
        assert.notEqual(verdictOf(history).valid, false);
        const random = createRandom(`lies/${seed}`);
        const wrong = changed(history, random, (entry) => {
          // An observer of a leader with no overlapping operation of another process. The leader's own campaign
          // refutes every lower token.
          const token = isJsonObject(entry.value) ? entry.value['token'] : null;
          if (entry.f !== 'leader' || typeof token !== 'number') return undefined;
          const elected = history.find(
            ({ f, type, value }) =>
              f === 'campaign' && type === 'ok' && isJsonObject(value) && value['token'] === token,
          );
          const invoked = history.findLast(
            ({ process, type, index }) =>
              process === entry.process && type === 'invoke' && index < entry.index,
          );
          if (elected === undefined || invoked === undefined || elected.index > invoked.index)
            return undefined;
          return { ...entry, value: { leader: 'somebody', token: token - 1 } };
        });
        if (wrong === undefined) return;
        lies++;
        assert.equal(verdictOf(wrong).valid, false);
      }),
      { numRuns: 60 },
    );
    assert.ok(lies > 20, `only ${lies}`);
  });
});
