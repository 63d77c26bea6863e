/** Several online checks together. The first violation is reported, and a check that fails does not stop the others. */
import assert from 'node:assert/strict';
import type { Operation } from '../../../../../harness/history/operation.ts';
import { selectStoppingCheckers, stopsAtFailure } from '../../../../../harness/run/checks/stop-rules.ts';
import {
  type FoundViolation,
  describeViolation,
  OnlineChecks,
} from '../../../../../harness/run/checks/online-checks.ts';
import target, { following, WRONG_FROM } from '../../../../fixtures/targets/followed-target.ts';

const entry = (index: number): Operation => ({
  index,
  time: index,
  process: 0,
  type: index % 2 === 0 ? 'invoke' : 'ok',
  f: 'read',
  value: null,
});

async function follow(
  ...names: string[]
): Promise<{ found: FoundViolation | undefined; notes: readonly string[] }> {
  const checks = await OnlineChecks.start(
    names.map((name) => following(name)),
    50,
  );
  let found: FoundViolation | undefined;
  for (let index = 0; index < 2 * WRONG_FROM && found === undefined; index++)
    found = checks.add([entry(index)]);
  return { found, notes: checks.notes };
}

describe('online checks', () => {
  const violation = { checker: 'strict', index: WRONG_FROM, key: 7 };

  it('should report the first violation, or nothing', async () => {
    assert.deepEqual(await follow('content', 'strict'), { found: violation, notes: [] });
    assert.deepEqual(await follow('content'), { found: undefined, notes: [] });
  });

  it('should leave out a check that throws, with a note, and continue with the others', async () => {
    const { found, notes } = await follow('throwing', 'strict');
    assert.deepEqual(found, violation);
    assert.deepEqual(notes, [
      `The check "throwing" stopped checking the run live, because it failed at entry ${WRONG_FROM}: lost my way.`,
    ]);
    assert.equal((await follow('throwing')).found, undefined);
  });

  it('should find and note the same in a batch', async () => {
    const names = ['throwing', 'babbling', 'strict'];
    const checks = await OnlineChecks.start(names.map((name) => following(name)));
    assert.deepEqual(
      checks.add(
        Array.from({ length: 2 * WRONG_FROM }, (_, at) => entry(at)),
        'batch',
      ),
      violation,
    );
    assert.deepEqual(checks.notes.toSorted(), (await follow(...names)).notes.toSorted());
  });

  it('should not accept an invalid violation', async () => {
    const { found, notes } = await follow('babbling');
    assert.equal(found, undefined);
    assert.match(
      notes.join(),
      /"babbling" .* failed at entry 0: expected the online check to return \{ index \} or undefined; got "wrong"/,
    );
  });

  it('should leave out a check that does not start, or not in time', async () => {
    const { found, notes } = await follow('refusing', 'waiting', 'strict');
    assert.deepEqual(found, violation);
    assert.match(notes[0] ?? '', /"refusing" .* could not begin: no model/);
    assert.match(notes[1] ?? '', /"waiting" .* could not begin: no answer within 50 ms/);
  });

  it('should be those that count under the faults of the run', () => {
    const names = (nemesis: string, claims?: 'all'): string[] => {
      const checkers = ['strict', 'content', 'none'].map((name) => following(name));
      return selectStoppingCheckers(target, { checkers }, { nemesis, ...(claims && { claims }) }).map(
        ({ name }) => name,
      );
    };
    assert.deepEqual(names('partition'), ['strict', 'content', 'none']);
    assert.deepEqual(names('partition,kill'), ['content', 'none'], 'what is not claimed does not stop a run');
    assert.deepEqual(names('partition,kill', 'all'), ['strict', 'content', 'none']);
  });

  it('should leave out a check that no claim names, while a claim needs the rest of the run', () => {
    const checkers = ['strict', 'content'].map((name) => following(name));
    const names = (claims, nemesis) =>
      selectStoppingCheckers({ claims }, { checkers }, { nemesis }).map(({ name }) => name);
    const claims = [{ property: 'contentment', checker: 'content', under: ['partition'] }];
    assert.deepEqual(names(claims, 'partition'), ['content']);
    assert.deepEqual(names(claims, 'kill'), ['strict']);
    assert.deepEqual(names([], 'partition'), ['strict', 'content']);
  });

  it('should describe a violation in words', () => {
    assert.equal(describeViolation(violation), `key 7 fails the check "strict" up to index ${WRONG_FROM}`);
    assert.equal(
      describeViolation({ checker: 'strict', index: 3, key: 'x' }),
      'key x fails the check "strict" up to index 3',
    );
    assert.equal(
      describeViolation({ checker: 'strict', index: 3 }),
      'the history fails the check "strict" up to index 3',
    );
  });
});

describe('a broken invariant', () => {
  const stops = (plan) =>
    stopsAtFailure('invariants', { claims: [] }, { nemesis: 'none', ...plan }, 'invariants: paid once');

  it('should end a run, unless that keeps going or has known failures', () => {
    assert.equal(stops({}), true);
    assert.equal(stops({ keepsGoing: true }), false);
    assert.equal(stops({ known: ['invariants: stock'] }), false);
  });

  it('should wait for the claims unless one of them names it, which assertions and crashes need not', () => {
    const stopsBeside = (claimed: string, checker: string) =>
      stopsAtFailure(
        checker,
        { claims: [{ property: 'p', checker: claimed, under: 'any' }] },
        { nemesis: 'none' },
      );
    assert.equal(stopsBeside('durability', 'invariants'), false);
    assert.equal(stopsBeside('invariants', 'invariants'), true);
    for (const checker of ['assertions', 'uncaught', 'log-patterns'])
      assert.equal(stopsBeside('durability', checker), true, checker);
  });

  it('should end even such a run with failFast, unless it may be the known failure', () => {
    assert.equal(stops({ failFast: true, keepsGoing: true, known: ['invariants: stock'] }), true);
    for (const name of ['invariants: paid once', 'invariants: paid once under kill'])
      assert.equal(stops({ failFast: true, known: [name] }), false);
  });
});
