import assert from 'node:assert/strict';
import { Findings } from '../../../../../harness/races/search/findings.ts';
import { Tally } from '../../../../../harness/races/search/tally.ts';
import { createProfile, insert, preparePair, run } from '../runs.ts';

describe('a failure that was seen and not confirmed', () => {
  /** Each request races with itself, and leaves a second row in its table. */
  function report(tablesByRequest) {
    const profile = createProfile();
    const findings = new Findings(profile, () => undefined);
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

describe('two failures that one experiment has shown', () => {
  const TABLES = ['booking', 'payment'];
  const inserts = (tables) => tables.map((table) => insert(table));
  const alone = () => run('a:ok', inserts(TABLES), [], { instances: ['n1'] });
  const pair = (doubled) =>
    run('a:ok a:ok', inserts([...TABLES, ...doubled]), [], { instances: ['n1', 'n2'] });

  /** Each rerun leaves a second row in the tables of its entry. */
  async function confirm(...reruns) {
    const profile = createProfile();
    const findings = new Findings(profile, () => undefined);
    findings.suspicions.add(preparePair(pair(TABLES), [() => pair([])], alone, alone, profile)[0]);
    const session = {
      profile,
      cluster: {},
      run: async (requests, { breakpoint }) =>
        requests.length === 1 ? alone() : pair(breakpoint === undefined ? [] : reruns.shift()),
    };
    await findings.confirm(session, { requests: { a: {} } });
    assert.deepEqual(reruns, []);
    return findings.confirmed.map(({ origin }) => origin);
  }

  it('should share a rerun', async () => {
    assert.deepEqual(await confirm(TABLES), TABLES);
  });

  it('should get further reruns if the first rerun confirms only one failure', async () => {
    for (const tables of [TABLES, TABLES.toReversed()])
      assert.deepEqual(await confirm([tables[0]], [], [tables[1]]), TABLES);
  });

  it('should not be confirmed if three reruns do not show them', async () => {
    assert.deepEqual(await confirm([], [], []), []);
  });
});
