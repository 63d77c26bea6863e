/** Every variant and mutant has a result, and the manual's totals agree with those results. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { loadTarget } from '../../../../harness/run/load-target.ts';
import type { Target } from '../../../../harness/run/target.ts';
import { targets as registry } from '../../../../targets/index.ts';
import { readFindings } from '../../../tools/mutants/catalogue/findings.ts';
import { HALVES, readCatalogue } from '../../../tools/mutants/catalogue/halves.ts';
import { foundIn, missingRows, readResults, runsOf } from '../../../tools/mutants/results.ts';
import {
  chooseRows,
  CORRECT,
  isSameRow,
  nameOf,
  RUNTIMES,
  type RowName,
} from '../../../tools/mutants/row.ts';

function namesOf(rows: readonly RowName[]): string {
  return rows.map(({ target, variant }) => `${target} ${variant}`).join(', ');
}

/** Each column maps the labels of the table's rows to the expected cells. */
function assertTable(page: string, columns: readonly Record<string, string | number>[]): void {
  const lines = readFileSync(new URL(`../../../../docs/${page}`, import.meta.url), 'utf8').split('\n');
  for (const label of Object.keys(columns[0])) {
    const row = lines.find((line) => line.startsWith(`| ${label} |`));
    assert.equal(row, `| ${label} | ${columns.map((column) => column[label]).join(' | ')} |`);
  }
}

describe('test/tools/mutants/results.json', () => {
  let targets: Target[];
  before(async () => (targets = await Promise.all(Object.values(registry).map(loadTarget))));

  it('should have a row for every variant of every target, measured in the simulator', () => {
    const missing = missingRows(readResults(), chooseRows(targets, { runtimes: ['sim'] })).map(nameOf);
    assert.equal(namesOf(missing), '', 'run "npm run mutants -- --runtime sim --missing"');
  });

  it('should have no row of a variant that no longer exists', () => {
    const known = chooseRows(targets, {}).map(nameOf);
    const gone = readResults().filter((row) => !known.some((name) => isSameRow(name, row)));
    assert.equal(namesOf(gone), '');
  });

  it('should agree with the totals in docs/broken-variants.md', () => {
    const columns = RUNTIMES.map((runtime) => {
      const rows = readResults().filter((row) => row.runtime === runtime);
      const broken = rows.filter(({ variant }) => variant !== CORRECT);
      const tries = broken.flatMap((row) => row.tries);
      const correct = runsOf({ tries: rows.flatMap((row) => (row.variant === CORRECT ? row.tries : [])) });
      return {
        'variants found': `${broken.filter((row) => foundIn(row) > 0).length} of ${broken.length}`,
        'tries that found their variant': `${foundIn({ tries })} of ${tries.length}`,
        'runs of correct targets that failed': `${correct.failed} of ${correct.runs.toLocaleString('en-US')}`,
        'runs of correct targets that were unknown': correct.notJudged,
      };
    });
    assertTable('broken-variants.md', columns);
  });
});

describe('test/tools/mutants/catalogue/results.json', () => {
  it('should have exactly one result for each mutant', async () => {
    const mutants = (await readCatalogue()).map(({ name }) => name);
    const measured = readFindings().map(({ name }) => name);
    assert.deepEqual(measured.toSorted(), mutants.toSorted());
  });

  it('should agree with the totals in docs/mutants.md', async () => {
    const halves = new Map((await readCatalogue()).map(({ name, half }) => [name, half]));
    const columns = HALVES.map((half) => {
      const all = readFindings().filter(({ name }) => halves.get(name) === half);
      const found = all.filter(({ search }) => search.verdict === 'found');
      const missed = all.filter(({ search }) => search.verdict === 'missed');
      return {
        mutants: all.length,
        found: found.length,
        'of those, found only by assertions': found.filter(({ search }) => search.by.join() === 'assertions')
          .length,
        missed: missed.length,
        'of those, found by a narrower search': missed.filter(({ witness }) => witness?.verdict === 'found')
          .length,
        'no usable result': all.length - found.length - missed.length,
      };
    });
    assertTable('mutants.md', columns);
  });
});
