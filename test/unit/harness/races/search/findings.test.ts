import assert from 'node:assert/strict';
import { RouteNames } from '../../../../../harness/races/planning/route-names.ts';
import { Findings } from '../../../../../harness/races/search/findings.ts';
import { Tally } from '../../../../../harness/races/search/tally.ts';
import { createProfile, insert, preparePair, run } from '../runs.ts';

describe('a failure that was seen and not confirmed', () => {
  /** Each request races with itself, and leaves a second row in its table. */
  function report(tablesByRequest) {
    const profile = createProfile();
    const findings = new Findings(profile, new RouteNames(profile.ignored), () => undefined);
    const tally = new Tally();
    for (const [request, table] of Object.entries(tablesByRequest)) {
      const leave = (outcomes, length) =>
        run(
          outcomes,
          Array.from({ length }, () => insert(table)),
        );
      const pair = `${request}:ok ${request}:ok`;
      const alone = () => leave(`${request}:ok`, 1);
      findings.suspicions.add(preparePair(leave(pair, 2), [() => leave(pair, 1)], alone, alone, profile)[0]);
      tally.plan([[request, request]], []);
      tally.finishPair([request, request], 1);
    }
    findings.giveUpPending();
    return tally.toReport([], findings.unknownReasons);
  }

  it('should be told once, with its cause first, and leave all its pairs unknown', () => {
    const { doubts, pairs } = report({ a: 'booking', b: 'booking' });
    assert.equal(doubts.length, 1);
    assert.match(
      doubts[0].sentence,
      /^Not confirmed, because the rerun of the tests never sent these requests: a and a/,
    );
    assert.deepEqual(
      pairs.map(({ state }) => state),
      ['unknown', 'unknown'],
    );
  });

  it('should not hide another failure', () => {
    assert.equal(report({ a: 'booking', b: 'payment' }).doubts.length, 2);
  });
});
