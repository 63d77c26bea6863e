/** All outputs of a suite show the verdict, the names and the numbers of its journals, which are generated here. */
import assert from 'node:assert/strict';
import { mkdirSync, rmSync } from 'node:fs';
import { join, relative } from 'node:path';
import * as fc from 'fast-check';
import { writeJournal } from '../../../../../harness/suite/journal.ts';
import { Catalogue } from '../../../../../harness/tasks/pages/catalogue.ts';
import { mergeShards } from '../../../../../harness/tasks/suite/merge.ts';
import { gateSummary } from '../../../../../reports/suite/gate-terminal.ts';
import { suiteView } from '../../../../../reports/suite/suite-view.ts';
import { viewPage } from '../../../../../reports/suite/view.ts';
import { temporaryDirectory } from '../../../../support/e2e/cli.ts';
import { entryNamed, journalWith, runLine } from '../../../../support/journals.ts';
import { sized } from '../../../../support/size.ts';
import { storeRun } from '../../../../support/store.ts';
import { countJournals } from '../../../../support/suites/count.ts';
import { assertOutputs, readSuiteFiles } from '../../../../support/suites/outputs.ts';

const BUGS = ['safe: lost write', 'live: stuck <b>&amp;', 'log: an error in a log [cache "a" is *cold*]'];

const run = fc.record({
  outcome: fc.oneof(
    { weight: 6, arbitrary: fc.constant('pass') },
    { weight: 1, arbitrary: fc.constant('unknown') },
    { weight: 3, arbitrary: fc.shuffledSubarray(BUGS, { minLength: 1, maxLength: 2 }) },
  ),
  families: fc.subarray(['kill', 'partition', 'pause']),
  shard: fc.nat(2),
  isStored: fc.nat(9).map((number) => number === 9),
});
const entry = fc.record({
  kind: fc.constantFrom('test', 'test', 'correct', 'searched', 'caught'),
  runs: fc.array(run, { minLength: 1, maxLength: 9 }),
});
const suite = fc.record({
  entries: fc.array(entry, { minLength: 1, maxLength: 3 }),
  known: fc.subarray(BUGS),
  shards: fc.integer({ min: 1, max: 3 }),
  isCutOff: fc.nat(5).map((number) => number === 5),
});

/** Writes a store for each shard. Entries that are no variant share one target, and so their failures. */
function writeShards(home: string, { entries, known, shards, isCutOff }): void {
  const isTest = ({ kind }) => kind !== 'caught' && kind !== 'searched';
  const header = {
    config: 'splitbrain.config.ts',
    entries: entries.map(({ kind }, place) =>
      entryNamed(`entry ${place}`, {
        command: 'npx splitbrain explore raft --seeds',
        ...(kind === 'caught' && { kind, variant: `broken-${place}` }),
        ...(kind === 'searched' && { variant: `searched-${place}` }),
      }),
    ),
    known: known.map((name) => ({
      entries: [...entries.keys()].filter((place) => isTest(entries[place])),
      failures: [name],
      reason: 'issue 7',
      expires: '2999-01-01',
    })),
  };
  for (let shard = 0; shard < shards; shard++) {
    const store = join(home, String(shard));
    mkdirSync(store, { recursive: true });
    const lines = entries.flatMap(({ kind, runs }, place) => {
      const own = runs.flatMap(({ outcome, families, shard: wanted, isStored }, number) => {
        if (wanted % shards !== shard) return [];
        const seed = 10 * place + number;
        const failures = Array.isArray(outcome) && kind !== 'correct' ? outcome : undefined;
        const valid = failures ? false : outcome !== 'unknown' || 'unknown';
        const directory = isStored && kind !== 'searched' ? storeRun(store, seed, valid) : undefined;
        const facts = {
          valid,
          failures,
          families,
          directory,
          sentence: valid === true ? undefined : 'Not well.',
        };
        return runLine(number, { entry: place, seed: String(seed), ...facts });
      });
      return kind === 'searched' ? [...own, ...listFindings(own, place, store)] : own;
    });
    const journal = journalWith(lines, shard + 1, shards, header);
    writeJournal({ ...journal, store, end: isCutOff && shard === 0 ? undefined : journal.end });
  }
}

/** The lines of a search that keeps going. It stores a rerun for some findings. */
function listFindings(runs, place: number, store: string) {
  return BUGS.flatMap((failure, bug) => {
    const seeds = runs.filter(({ failures }) => failures?.includes(failure)).map(({ seed }) => seed);
    if (seeds.length === 0) return [];
    const kept = bug === 0 && {
      seed: seeds[0],
      directory: storeRun(store, Number(seeds[0]), false),
      hasReport: true,
    };
    const needs = [['kill'], ['pause'], ['pause']][bug];
    const name = `${failure} under ${needs[0]}`;
    return {
      line: 'finding',
      entry: place,
      name,
      failure,
      runs: seeds.length,
      seeds,
      needs,
      isProved: true,
      afterMs: 1,
      ...kept,
    };
  });
}

describe('the outputs of a suite', () => {
  let home = '';
  beforeEach(() => void (home = temporaryDirectory().path));
  afterEach(() => rmSync(home, { recursive: true }));

  async function writeOutputs(generated) {
    const [shards, out] = ['shards', 'merged'].map((name) => join(home, name));
    for (const path of [shards, out]) rmSync(path, { recursive: true, force: true });
    writeShards(shards, generated);
    const { gate, page } = await mergeShards([shards], { out: relative('', out) });
    const render = (shown) => viewPage(suiteView(shown, true), 'live');
    const catalogue = new Catalogue(home, { served: true });
    const store = await catalogue.suite();
    const outputs = {
      ...readSuiteFiles(out),
      terminal: gateSummary(gate, { colour: false, width: 100, brief: true, page }),
      'page of serve, beside the shards': render(store),
      'page of the suite in serve': render(await catalogue.findSuite(store.suites[0].id)),
    };
    return { outputs, count: countJournals(out) };
  }

  it('should agree with an independent count of the journals', async () => {
    const seen = new Set();
    const property = fc.asyncProperty(suite, async (generated) => {
      const { outputs, count } = await writeOutputs(generated);
      assertOutputs(outputs, count);
      seen.add(/^\w+/.exec(outputs.terminal)[0]);
      for (const { excuse = 'blocking' } of count.runs.flatMap(({ failures }) => failures)) seen.add(excuse);
    });
    await fc.assert(property, { seed: 133, numRuns: sized({ quick: 25, full: 400 }) });
    assert.deepEqual([...seen].sort(), ['FAIL', 'PASS', 'UNKNOWN', 'blocking', 'expected', 'known']);
  });

  it('should be refused if one number, name or verdict is wrong', async () => {
    const runs = ['pass', [BUGS[0]], [BUGS[0]]].map((outcome) => ({ outcome, families: ['kill'], shard: 0 }));
    const { outputs, count } = await writeOutputs({
      entries: [{ kind: 'test', runs }],
      known: [],
      shards: 1,
    });
    assertOutputs(outputs, count);
    const pageErrors = [
      ['<p>3 runs', '<p>4 runs'],
      ['>2 runs<', '>3 runs<'],
      ['>✗2 ✓1<', '>✗2 ✓2<'],
      ['"1"]', '"7"]'],
    ];
    const errors = {
      terminal: [
        ['3 runs in', '4 runs in'],
        ['in 2 runs', 'in 1 run'],
        ['lost write', 'lost'],
        ['FAIL', 'PASS'],
      ],
      summary: [
        ['3 runs in', '4 runs in'],
        ['in 2 runs', 'in 3 runs'],
        ['2 of 3', '2 of 4'],
        ['✓1 |\n', '✓2 |\n'],
      ],
      junit: [
        ['in 2 runs', 'in 3 runs'],
        ['2 of 3', '1 of 3'],
        [/failures="1"/g, 'failures="0"'],
      ],
      json: [
        ['"runs": 2', '"runs": 3'],
        ['"passed": 1', '"passed": 2'],
        ['"seed": "1"', '"seed": "0"'],
      ],
      page: [...pageErrors, ['"word">FAIL', '"word">UNKNOWN'], [/"command":/g, '"other":']],
      'page of serve, beside the shards': pageErrors,
    };
    for (const [name, own] of Object.entries(errors)) {
      for (const [right, wrong] of own) {
        const text = outputs[name].replace(right, wrong);
        assert.notEqual(text, outputs[name], `${name} lacks ${right}`);
        assert.throws(
          () => assertOutputs({ ...outputs, [name]: text }, count),
          assert.AssertionError,
          `${name}: ${wrong}`,
        );
      }
    }
  });
});
