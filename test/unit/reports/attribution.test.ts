/** Reports blame only faults that the original run had, and show a claim only above the evidence of its own check. */
import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { listAddedFaults } from '../../../harness/repro/run/added-faults.ts';
import { writeRepro } from '../../../harness/repro/run/repro.ts';
import { loadRunRepro } from '../../../harness/repro/run/run-repro.ts';
import { toScenario } from '../../../harness/repro/run/stored-plan.ts';
import { failureName } from '../../../harness/history/failure-name.ts';
import { joinAttempts } from '../../../harness/suite/attempts.ts';
import { judgeSuite } from '../../../harness/suite/judge.ts';
import { Catalogue } from '../../../harness/tasks/pages/catalogue.ts';
import { listFindings } from '../../../reports/findings/list-lines.ts';
import { firstScreen } from '../../../reports/html/first-screen.ts';
import { junit } from '../../../reports/junit.ts';
import { markdown } from '../../../reports/markdown.ts';
import { terminalSummary } from '../../../reports/terminal/summary.ts';
import { temporaryDirectory } from '../../support/e2e/cli.ts';
import { entryNamed, journalWith, runLine } from '../../support/journals.ts';
import { sampleRecord } from '../../support/run-record.ts';
import { storeRun } from '../../support/store.ts';

const SAMPLE = sampleRecord({ valid: false, operations: 300 });
const [STALE] = SAMPLE.results.checks;
const withResults = (results) => ({ ...SAMPLE, results: { ...SAMPLE.results, ...results } });
const renderAll = (record) =>
  [
    terminalSummary(record, { width: 100, brief: true }),
    markdown.render(record),
    firstScreen(record).html.replaceAll('&quot;', '"'),
  ].map((text) => text.replaceAll(/\s+/g, ' '));

function schedule(name, parameters = ['n1']) {
  const [family, kind] = name.split(':');
  return { id: 0, start: 0, end: 1, plan: { family, kind, parameters } };
}

describe('what a report attributes', () => {
  let store = '';
  beforeEach(() => void (store = temporaryDirectory().path));
  afterEach(() => rmSync(store, { recursive: true }));

  describe('to a fault of the shrunk run', () => {
    const delay = (share, delayMs) => schedule('statements:delay', { aim: 'all', share, delayMs });
    const disk = (kind) => schedule(`disk:${kind}`, { aim: 'one' });
    const kill = SAMPLE.results.faults.find(({ family }) => family === 'kill');

    function assertCause(record, isCause) {
      for (const text of renderAll(record)) {
        assert.equal(text.includes('Cause'), isCause, text);
        assert.equal(/(failure|it) needs/.test(text), isCause, text);
        assert.equal(text.includes('Shrinking added a fault'), !isCause, text);
      }
    }

    it('should tell an added fault from a simpler form of an original one', () => {
      const original = [delay(0.55, 149), disk('full'), schedule('kill:all'), schedule('scenario:power-cut')];
      assert.deepEqual(listAddedFaults([...original, delay(0.5, 100), schedule('kill:one')], original), []);
      assert.deepEqual(
        listAddedFaults(
          [delay(1, 100), disk('slow'), schedule('pause:all'), schedule('scenario:gray-failure')],
          original,
        ),
        ['statements:delay', 'disk:slow', 'pause:all', 'scenario:gray-failure'],
      );
    });

    it('should say "shrunk to" only of fewer operations than the run had', () => {
      const all = SAMPLE.history.filter(({ type, process }) => type === 'invoke' && process >= 0).length;
      const found = {
        checker: STALE.checker,
        problem: STALE.problems[0],
        faults: [],
        history: SAMPLE.history,
      };
      for (const [operations, words] of [
        [all - 1, 'Shrunk.* to'],
        [all, 'kept all'],
      ]) {
        const diagnosis = { ...found, operations, nodes: 3, concurrency: 2, startedMs: 0 };
        for (const text of renderAll(withResults({ diagnosis })))
          assert.match(text, new RegExp(`${words} ${operations} operations`));
      }
    });

    it('should call it the cause after a diagnosis only if the original run had it', () => {
      const small = { operations: 2, nodes: 3, concurrency: 2, startedMs: 0, history: SAMPLE.history };
      const found = { checker: STALE.checker, problem: STALE.problems[0], needs: [{ fault: 0 }] };
      const diagnosis = { ...small, ...found, faults: [kill] };
      assertCause(withResults({ diagnosis }), true);
      assertCause(withResults({ diagnosis, faults: [] }), false);
      assertCause(withResults({ diagnosis: { ...diagnosis, added: ['kill:one'] } }), false);
    });

    it('should do the same with the repro of a real cluster', () => {
      const plan = { ...SAMPLE.plan, schedule: [schedule('kill:all'), schedule('pause:all')] };
      const record = { ...withResults({ faults: [kill] }), plan };
      const shrinkTo = (family, faults = [schedule(`${family}:one`)]) => {
        writeRepro(store, {
          scenario: { ...toScenario(plan, join(store, 'test.json')), faults },
          failure: { kind: STALE.checker, summary: '' },
          shrunk: { operations: 2, nodes: 5, faults: [`${family}: n1`], finished: true },
        });
        return { ...record, ...loadRunRepro(store, record) };
      };
      assertCause(shrinkTo('kill'), true);
      assertCause(shrinkTo('slow-link'), false);
      // The original run ended before these two.
      assertCause(shrinkTo('pause'), false);
      assertCause(shrinkTo('progress', []), false);
    });
  });

  describe('to each of two failed checks', () => {
    const problem = { title: 'Crash', sentence: 'n1 crashed.', explanation: '' };
    const crash = { checker: 'crashes', valid: false, summary: 'One crash.', problems: [problem], tookMs: 1 };

    it('should begin with the claim of the check whose evidence it shows', () => {
      for (const text of renderAll(withResults({ checks: [crash, STALE] })))
        assert.match(text, /raft failed the check "crashes".*linearizable/);
      for (const text of renderAll(withResults({ checks: [STALE, crash] })))
        assert.match(text, /raft violated its claim "linearizable"\./);
    });

    it('should not borrow the evidence of the second if the first has none', () => {
      const silent = { ...STALE, problems: [] };
      assert.doesNotMatch(firstScreen(withResults({ checks: [silent, crash] })).html, /n1 crashed/);
      assert.match(firstScreen(withResults({ checks: [crash, silent] })).html, /n1 crashed/);
    });

    it('should say whose line of code it shows', () => {
      const placed = { ...crash, problems: [{ ...problem, place: { file: 'a.ts', line: 1 } }] };
      for (const text of renderAll(withResults({ checks: [STALE, placed] })))
        assert.match(text, /From another check, "crashes": n1 crashed/);
      for (const text of renderAll(withResults({ checks: [placed, STALE] })))
        assert.doesNotMatch(text, /From another check/);
    });

    it('should give a claim in JUnit the summary of its own check', () => {
      const xml = junit.render(withResults({ checks: [crash, STALE], summary: crash.summary }));
      assert.equal(/"claim: linearizable".*\n.*>(.*)<\/failure>/.exec(xml)[1], STALE.summary);
    });

    it("should say if the rerun of a finding shows another check's evidence", () => {
      const example = { kind: 'crashes', sentence: 'n1 crashed.' };
      const findings = ['crashes: Crash', 'safe: lost'].map((name) => ({
        name,
        failure: name,
        runs: 1,
        needs: [],
        example,
        symptoms: [],
        mayBeOneWith: [],
      }));
      assert.match(
        listFindings(findings, 2, 20, 80).join(' '),
        /Crash +n1 crashed.*lost +From another check, "crashes": n1 crashed/,
      );
    });

    it('should show on the suite page the evidence of the check that has caught a variant', async () => {
      const directory = storeRun(store, 1, false, { results: { checks: [crash, STALE] } });
      const failures = [failureName('crashes', problem), failureName(STALE.checker, STALE.problems[0])];
      const tell = async (caughtBy) => {
        const entries = [entryNamed('raft', { kind: 'caught', caughtBy })];
        const joined = joinAttempts([
          journalWith([runLine(1, { valid: false, failures, directory })], 1, 1, { entries }),
        ]);
        return (await new Catalogue(store).describeGateFindings(judgeSuite(joined, store))).findings[0]
          .sentence;
      };
      assert.equal(await tell('crashes'), 'n1 crashed.');
      assert.match(await tell('linearizable'), /^Stale read/);
    });
  });
});
