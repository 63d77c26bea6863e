import assert from 'node:assert/strict';
import { explorationSummary } from '../../../../reports/index.ts';
import { createFinding, createReport, joinFindings } from './sample.ts';

const summarize = (report: ReturnType<typeof createReport>, width = 100): string =>
  explorationSummary(report, { colour: false, width });
const withFindings = (length: number) =>
  createReport(Array.from({ length }, (_, at) => createFinding(at + 1)));

describe('the findings in the summary of a search', () => {
  it('should each have their name, count, faults, size and report', () => {
    const text = summarize(withFindings(5));
    assert.match(text, /^Finding 1 +invariants: .*\[rule 1\]\n +1 of 500 runs; needs kill; /m);
    assert.match(
      text,
      /1 of 500 runs; needs kill; repro: 2 operations, 1 fault\n +store.*-1\/report\.html$/m,
    );
    assert.match(text, /2 of 500 runs; may need kill and statements:reply \(not proved\);/);
    assert.match(text, /3 of 500 runs; needs no fault;/);
    assert.equal(text.match(/report\.html$/gm)?.length, 5);
  });

  it('should have their sentences if they are few, and all details if there is one', () => {
    assert.match(summarize(withFindings(3)), /Order 3 was paid twice/);
    assert.match(
      summarize(withFindings(1)),
      /1 of 500 runs; needs kill;[^]*^Code +src\/pay\.ts:12\n[^]*^Repeat /m,
    );
  });

  it('should take the cause from the repro if the runs had no fault in common', () => {
    const tell = (smallest) => summarize(createReport([{ ...createFinding(6), smallest }]));
    assert.match(tell({ failures: [], faults: ['pause'] }), /runs; its repro needs pause;/);
    assert.match(tell({ failures: [], faults: [], needsSettings: true }), /runs; needs no injected fault;/);
    assert.match(tell(undefined), /runs; may need no fault \(not proved\);/);
  });

  it('should name their other symptoms, and the findings that may be the same bug', () => {
    const [first, second, third] = [1, 2, 3].map((number) => createFinding(number));
    const text = summarize(
      createReport([joinFindings(first, third), { ...second, mayBeOneWith: [first.name] }]),
    );
    assert.match(text, /^ +Also shows as: invariants: violated invariant \[rule 3\]$/m);
    assert.match(text.replaceAll(/\s+/g, ' '), /Finding 2 .* may be the same bug as finding 1 /);
    assert.doesNotMatch(summarize(withFindings(2)), /Also shows|same bug/);
  });

  it('should fit the screen, be listed or counted, and be followed by their page', () => {
    for (const width of [40, 80, 100])
      for (let count = 1; count <= 30; count++) {
        const text = summarize(withFindings(count), width);
        const listed = text.match(/^Finding\b/gm).length;
        assert.ok(text.split('\n').length <= 24, text);
        assert.equal(listed + Number(/… and (\d+) more finding/.exec(text)?.[1] ?? 0), count, text);
        assert.match(text, /\nFindings +store\/findings\/\S+\.html$/);
      }
  });

  it('should be listed even if no run was saved, and not steer the terminal', () => {
    const text = summarize(createReport([{ ...createFinding(1), name: 'a\u001b[2Jb', example: undefined }]));
    assert.match(text, /^Finding 1 +a \[2Jb\n +1 of 500 runs; needs kill; no run was saved$/m);
  });

  it('should be offered after a search that has stopped at a failure', () => {
    const stopped = { ...withFindings(1), findings: undefined, findingsPage: undefined };
    const keepGoing = 'npx splitbrain explore ./shop.ts --keep-going';
    assert.ok(summarize({ ...stopped, keepGoing }).endsWith(`\nFind more   ${keepGoing}`));
    assert.doesNotMatch(summarize(stopped), /Find more/);
  });
});
