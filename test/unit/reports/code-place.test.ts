/** A problem with a place and with hostile text, in every form of report. */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join, resolve } from 'node:path';
import { formatAnnotations, createAnnotations } from '../../../harness/tasks/common/annotations.ts';
import { placeLines } from '../../../harness/history/code-place.ts';
import { Catalogue } from '../../../harness/tasks/pages/catalogue.ts';
import { firstScreen } from '../../../reports/html/first-screen.ts';
import { pageJson } from '../../../reports/html/markup.ts';
import { junit } from '../../../reports/junit.ts';
import { markdown } from '../../../reports/markdown.ts';
import { terminalSummary } from '../../../reports/terminal/summary.ts';
import { sampleRecord } from '../../support/run-record.ts';
import { storeRun } from '../../support/store.ts';

const CONTROLS = '\u007f\u0085\u009b\u061c\u200f\u202a\u202e\u2066\u2069';
const lines = ['\tif (late)', '\t\tvote();', `\t// ${CONTROLS}`];
const place = { file: 'src/a.ts', line: 10, column: 3, function: 'run', source: { firstLine: 9, lines } };

function recordWith(isFirst) {
  const record = sampleRecord({ valid: false, operations: 300 });
  const problem = { title: `n1 threw ${CONTROLS}`, explanation: CONTROLS, kind: 'crash', place };
  const check = { checker: 'own', valid: false, summary: CONTROLS, problems: [problem], tookMs: 0 };
  const checks = isFirst ? [check] : [...record.results.checks, check];
  return {
    ...record,
    plan: { ...record.plan, command: `run ${CONTROLS}` },
    results: { ...record.results, checks },
  };
}

describe('the place of a problem', () => {
  for (const [name, render] of Object.entries({
    'first screen': (record) => firstScreen(record).html,
    terminal: (record) => terminalSummary(record, { colour: false, width: 100 }),
    Markdown: markdown.render,
    JUnit: junit.render,
    annotations: (record) => formatAnnotations(createAnnotations(record), { GITHUB_ACTIONS: 'true' }),
  })) {
    it(`should be in the ${name} without controls, also if another problem comes first`, () => {
      for (const text of [true, false].map((isFirst) => render(recordWith(isFirst)))) {
        for (const part of [/src\/a\.ts:10:3, in run/, /10 \| .*vote/, /n1 threw/]) assert.match(text, part);
        assert.doesNotMatch(text, /[\u007f-\u009f\p{Bidi_Control}]/u);
      }
    });
  }

  it('should keep the nearest lines when there is little room', () => {
    assert.deepEqual(placeLines(place, 80, 3).slice(1), ['   9 | if (late)', '> 10 |   vote();']);
    assert.deepEqual(placeLines(place, 10, 2), ['src/a.ts:10:3, in run', '> 10 | vo…']);
  });

  it('should be an attribute of its test case', () => {
    assert.match(junit.render(recordWith(true)), /name="check: own" .* file="src\/a\.ts" line="10">/);
  });

  it("should reach a suite's finding of the same kind", async () => {
    const store = mkdtempSync(join(tmpdir(), 'splitbrain-places-'));
    const directory = storeRun(store, 1, false, { results: recordWith(false).results });
    const findings = [
      { directory, failure: 'own: crash' },
      { directory, failure: 'own: other' },
      { directory: 'gone' },
    ];
    const places = (await new Catalogue(store).describeGateFindings({ findings })).findings.map(
      (finding) => finding.place,
    );
    rmSync(store, { recursive: true });
    assert.deepEqual(places, [place, undefined, undefined]);
  });
});

describe('annotations', () => {
  const github = { GITHUB_ACTIONS: 'true', GITHUB_WORKSPACE: resolve('..') };
  const at = (file) => [{ title: 'a::b', sentence: '5%\n::add-mask::x', place: { file, line: 2 } }];

  it('should be one escaped line, with the path from the root of the repository', () => {
    const head = `::error file=${basename(resolve())}/a%2Cb.ts,line=2,title=a%3A%3Ab`;
    assert.equal(formatAnnotations(at('a,b.ts'), github), `${head}::5%25%0A::add-mask::x%0Aa,b.ts:2\n`);
  });

  it('should name no file of a package, and be absent outside GitHub Actions and for a pass', () => {
    assert.match(formatAnnotations(at('node_modules/a/b.js'), github), /^::error title=/);
    assert.equal(formatAnnotations(at('a.ts'), {}), '');
    assert.deepEqual(createAnnotations(sampleRecord({ valid: true, operations: 300 })), []);
  });
});

describe("the data of a page's script", () => {
  it('should have escapes in place of controls, and keep other text', () => {
    assert.deepEqual(JSON.parse(pageJson(['\\\u202e\u009b', 'שלום\n'])), ['\\\\u202e\\x9b', 'שלום\n']);
  });
});
