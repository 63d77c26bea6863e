/** The rules that runs of a real target cannot be steered to. test/e2e/gate*.test.ts has the others. */
import assert from 'node:assert/strict';
import { gateJunit } from '../../../../reports/suite/gate-junit.ts';
import { gateSummary } from '../../../../reports/suite/gate-terminal.ts';
import { suiteView } from '../../../../reports/suite/suite-view.ts';
import { joinAttempts } from '../../../../harness/suite/attempts.ts';
import { type Journal, readJournal } from '../../../../harness/suite/journal.ts';
import { judgeJournals, judgeSuite } from '../../../../harness/suite/judge.ts';
import { Catalogue } from '../../../../harness/tasks/pages/catalogue.ts';
import { entryNamed, journalWith, runLine } from '../../../support/journals.ts';
import { parseXml } from '../../../support/xml.ts';

const judge = (...journals: Journal[]) => judgeSuite(joinAttempts(journals), 'store');
const THIN = { valid: 'unknown', sentence: 'too thin' } as const;
const FAILED = { valid: false, failures: ['safe: lost'], sentence: 'Lost.' };
const LATER = { started: '2026-03-01T13:00:00.000Z' };

describe('the verdict of a suite', () => {
  it('should judge an entry over all shards, so that one thin run is not red', () => {
    const thin = journalWith([runLine(0, THIN)], 1, 2);
    assert.equal(judge(thin, journalWith([runLine(1)], 2, 2)).exitCode, 0);
    assert.equal(judge(thin, journalWith([runLine(1, THIN), runLine(2)], 2, 2)).exitCode, 2);
  });

  it('should not pass an entry without a confirmed fault, or with a family that was never judged', () => {
    assert.match(
      judge(journalWith([runLine(0, { families: [] })])).entries[0].words,
      /No fault was injected/,
    );
    const runs = (thin: number) =>
      [...Array(30).keys()].map((run) => runLine(run, run < thin ? { ...THIN, planned: ['disk'] } : {}));
    assert.equal(judge(journalWith(runs(9))).exitCode, 0);
    assert.match(
      judge(journalWith(runs(10))).entries[0].words,
      /unknown for the 10 runs with faults of type disk/,
    );
  });

  it('should pass a regression only if the check that had failed gave a verdict in some run', () => {
    const entries = [entryNamed('regression a.json', { kind: 'regression', requires: ['run'] })];
    const unproven = runLine(0, { shown: { met: [], obstacles: { run: 'Add operations.' } } });
    const {
      exitCode,
      entries: [{ words }],
    } = judge(journalWith([unproven], 1, 1, { entries }));
    assert.equal(exitCode, 2);
    assert.match(words, /^No run was checked completely \(Add operations\)/);
    assert.equal(judge(journalWith([unproven, runLine(1)], 1, 1, { entries })).exitCode, 0);
  });

  it('should pass a regression on real nodes only if its fault was confirmed in some run', () => {
    const entries = [entryNamed('regression a.json', { kind: 'regression' })];
    const codeOf = (...runs) => judge(journalWith(runs, 1, 1, { entries })).exitCode;
    const missed = runLine(0, { families: [] });
    assert.deepEqual([codeOf(missed), codeOf(missed, runLine(1))], [2, 0]);
  });

  it('should judge a journal of release 6459a10 as that release did', () => {
    const { exitCode, entries } = judge(
      readJournal(`${import.meta.dirname}/../../../fixtures/stored/journal.jsonl`),
    );
    assert.deepEqual([exitCode, ...entries.map(({ state }) => state)], [0, 'known', 'passed', 'passed']);
  });

  it('should not pass a regression that had no time for one of its neighbours', () => {
    const journal = journalWith([runLine(0), runLine(1)], 1, 1, {
      entries: [entryNamed('a.json', { kind: 'regression' })],
    });
    const codes = [0, 1].map((left) => judge({ ...journal, end: { ...journal.end, left: [left] } }).exitCode);
    assert.deepEqual(codes, [0, 2]);
  });

  describe('whose budget has ended', () => {
    /** A shard that had no time for three more runs. */
    function hurried(index: number, runs: object[], minRuns?: number, leftFaults?: string[][]): Journal {
      const lines = runs.map((more, run) => runLine(10 * index + run, more));
      const journal = journalWith(lines, index, 2, { entries: [entryNamed('a', { minRuns })] });
      return { ...journal, end: { ...journal.end, left: [3], leftFaults } };
    }

    it('should name the runs that it made, and the faults that no shard has reached', () => {
      const gate = judge(
        hurried(1, [{ faultKinds: ['kill:one'] }], undefined, [['pause:one', 'pause:all', 'kill:all']]),
        hurried(2, [{ faultKinds: ['kill:all'] }], undefined, [['kill:one', 'kill:leader']]),
      );
      const faults = 'Faults not reached: pause and kill:leader.';
      assert.equal(gate.headline, `1 entry: 1 passed. The budget allowed only 2 of 8 runs. ${faults}`);
      assert.equal(gate.exitCode, 0);
      assert.ok(
        gateSummary(gate, { colour: false, width: 200 }).replaceAll(/\s+/g, ' ').includes(gate.headline),
      );
      assert.ok(gateJunit(gate).includes(`name="verdict" value="${gate.headline}"`));
      assert.ok(gateJunit(gate).includes(`too short for 6 runs. ${faults}`));
    });

    it('should name no faults for older journals, and no runs if all were made', () => {
      assert.match(judge(hurried(1, [{}]), hurried(2, [{}])).headline, /only 2 of 8 runs\.$/);
      assert.equal(judge(journalWith([runLine(0)])).headline, '1 entry: 1 passed.');
    });

    it('should be unknown with fewer verdicts than minRuns in all shards together', () => {
      const judgeWith = (minRuns: number, last = {}) =>
        judge(hurried(1, [{}, THIN], minRuns), hurried(2, [{}, last], minRuns));
      assert.deepEqual(
        [judgeWith(3), judgeWith(4), judgeWith(4, FAILED)].map(({ exitCode }) => exitCode),
        [0, 2, 1],
      );
      assert.match(
        judgeWith(4).entries[0].words,
        /^Only 3 runs had a verdict, and minRuns is 4. Raise the budget/,
      );
      assert.match(judgeWith(10).entries[0].words, /some runs had an unknown verdict/);
    });

    it('should leave minRuns to merge, if it judges one shard of several', () => {
      const expected = { shard: 1 };
      assert.equal(judgeSuite(joinAttempts([hurried(1, [{}], 5)], expected), 'store', expected).exitCode, 0);
    });
  });

  it('should not call a claim untested that has a verdict in a failed run', () => {
    const untestedAfter = (failed) =>
      judge(journalWith([runLine(0, { tested: [] }), runLine(1, { valid: false, ...failed })])).entries[0]
        .untested;
    assert.deepEqual(untestedAfter({ tested: [0] }), ['live']);
  });

  it('should give a brief pass one line for the claims and assertions that no entry has tested', () => {
    const assertions = [{ kind: 'sometimes', name: 'a reset' }];
    const entries = [entryNamed('a', { assertions }), entryNamed('b', { assertions })];
    const summarize = (tested, brief = true) => {
      const gate = judge(
        journalWith([runLine(0, { tested: [0] }), runLine(0, { entry: 1, tested })], 1, 1, { entries }),
      );
      return gateSummary(gate, { colour: false, width: 100, brief });
    };
    assert.match(
      summarize([0]),
      /^PASS .*\nNot covered the claim "live"; 1 assertion \(see --verbose\)\nRuns /,
    );
    assert.match(summarize([1]), /^PASS .*\nNot covered 1 assertion \(see --verbose\)\nRuns /);
    assert.match(summarize([1], false), /"a reset".*\nNot tested +"live" in a; "safe" in b\n/);
  });

  it('should begin the page with the failures that block, and fold those that are tolerated', () => {
    const render = (known) => {
      const joined = joinAttempts([journalWith([runLine(0), runLine(1, FAILED)], 1, 1, { known })]);
      const suite = new Catalogue(import.meta.dirname).readGateSuite(judgeJournals(joined, 'store'));
      return suiteView(suite, false).regions;
    };
    const failing = render([]);
    assert.deepEqual(Object.keys(failing).slice(0, 2), ['verdict', 'failures']);
    assert.match(failing['failures'].html, /<a href="[^"]+">Lost\.<\/a>/);
    assert.deepEqual(failing['matrix'].html.match(/data-family="[^"]*"/g), ['data-family="kill"']);
    const tolerated = render([
      { entries: [0], failures: FAILED.failures, reason: 'old', expires: '2099-01-01' },
    ]);
    assert.doesNotMatch(failing['failures'].html, /<details>|KNOWN/);
    assert.match(
      tolerated['failures'].html,
      /<details><summary>1 expected or tolerated failure<.*>KNOWN<.*>Lost\.</s,
    );
  });

  it('should name the claims that no run has tested', () => {
    assert.deepEqual(judge(journalWith([runLine(0, { tested: [0] })])).entries[0].untested, ['live']);
    assert.deepEqual(
      judge(journalWith([0, 1].map((at) => runLine(at, { tested: [at] })))).entries[0].untested,
      [],
    );
  });

  it('should let a repeated shard mend a failure of the harness, and say that it was repeated', () => {
    const first = journalWith([runLine(0, { ...THIN, trouble: 'harness' }), runLine(1), runLine(2)]);
    assert.equal(judge(first).exitCode, 255);
    const { exitCode, notes } = judge(
      journalWith(
        [0, 1, 2].map((run) => runLine(run)),
        1,
        1,
        LATER,
      ),
      first,
    );
    assert.deepEqual([exitCode, notes.length], [0, 1]);
  });

  it('should count a violation of this commit, also under another plan', () => {
    const other = (more: object) =>
      journalWith([runLine(0, FAILED)], 1, 2, { ...LATER, plan: 'other', ...more });
    const own = [1, 2].map((index) => journalWith([runLine(index)], index, 2));
    assert.equal(judge(...own, other({})).exitCode, 1);
    assert.equal(judge(...own, other({ checkout: { commit: 'abc', dirty: false } })).exitCode, 2);
  });

  it('should group a failure across shards and entries, with the smallest repro', () => {
    const shard = (index: number, operations: number): Journal => {
      const about = { entry: index % 2, seed: String(index), directory: `raft/run-${index}` };
      const kept = {
        line: 'kept',
        ...about,
        hasReport: true,
        shrunk: { operations, faults: 1, nodes: 3 },
      } as const;
      const entries = [entryNamed('a'), entryNamed('b')];
      return journalWith([runLine(index, { ...FAILED, ...about }), kept], index, 3, { entries });
    };
    const { findings } = judge(shard(1, 9), shard(2, 4), shard(3, 7));
    assert.deepEqual(
      findings.map(({ runs, command }) => [runs, command]),
      [[3, 'npx splitbrain replay store/raft/run-2/repro.json']],
    );
  });

  it('should take a failure for old if half of its runs fail on the base', () => {
    const tried = (same: number) =>
      ({ line: 'base', entry: 0, failure: 'safe: lost', tried: 4, same }) as const;
    const codes = [1, 2].map(
      (same) => judge(journalWith([runLine(0, FAILED), { ...tried(same), seen: ['safe: lost'] }])).exitCode,
    );
    assert.deepEqual(codes, [1, 0]);
  });

  it('should hold a known failure through its last day', () => {
    const codes = ['2026-03-01', '2026-02-28'].map((expires) => {
      const known = [{ entries: [0], failures: ['safe: lost'], reason: 'issue 7', expires }];
      return judge(journalWith([runLine(0, FAILED)], 1, 1, { known })).exitCode;
    });
    assert.deepEqual(codes, [0, 1]);
  });

  it('should keep the names of entries text in every report', () => {
    const name = '<img src=x>"\u001b[2J';
    const gate = judge(journalWith([runLine(0, THIN)], 1, 1, { entries: [entryNamed(name)] }));
    assert.match(parseXml(gateJunit(gate)).children[0].children[1].attributes.name, /^<img src=x>"/);
    assert.ok(!gateSummary(gate, { colour: false, width: 100 }).includes('\u001b'));
    const { html } = suiteView({ runs: [], failures: [], families: [], gate }, false).regions.entries;
    assert.ok(html.includes('&lt;img') && !html.includes('<img'));
  });
});
