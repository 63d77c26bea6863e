/** Every variant, mutant and bug of the yardstick has a result. */
import assert from 'node:assert/strict';
import { loadTarget } from '../../../../harness/run/target/load-target.ts';
import type { Target } from '../../../../harness/run/target/target.ts';
import { targets as registry } from '../../../../targets/index.ts';
import { readFindings } from '../../../tools/mutants/catalogue/findings.ts';
import { readCatalogue } from '../../../tools/mutants/catalogue/sets.ts';
import { missingRows, readResults } from '../../../tools/mutants/results.ts';
import { chooseRows, isSameRow, nameOf, type RowName } from '../../../tools/mutants/row.ts';
import { SERVERS, readBugs } from '../../../tools/mutants/yardstick/bugs.ts';
import { readYardstick } from '../../../tools/mutants/yardstick/results.ts';

function namesOf(rows: readonly RowName[]): string {
  return rows.map(({ target, variant }) => `${target} ${variant}`).join(', ');
}

describe('test/tools/mutants/results.json', () => {
  let targets: Target[];
  before(async () => (targets = await Promise.all(Object.values(registry).map(loadTarget))));

  it('should have a row for every variant of every target, measured in the simulator', () => {
    const missing = missingRows(readResults(), chooseRows(targets, { runtimes: ['sim'] })).map(nameOf);
    assert.equal(namesOf(missing), '', 'run "npm run tool -- mutants --runtime sim --missing"');
  });

  it('should have no row of a variant that no longer exists', () => {
    const known = chooseRows(targets, {}).map(nameOf);
    const gone = readResults().filter((row) => !known.some((name) => isSameRow(name, row)));
    assert.equal(namesOf(gone), '');
  });
});

describe('test/tools/mutants/catalogue/results.json', () => {
  it('should have exactly one result for each mutant', async () => {
    const mutants = (await readCatalogue()).map(({ name }) => name);
    const measured = readFindings().map(({ name }) => name);
    assert.deepEqual(measured.toSorted(), mutants.toSorted());
  });
});

describe('test/tools/mutants/yardstick/results.json', () => {
  const listMeasured = (kind): string[] =>
    readYardstick(kind)
      .map(({ name }) => name)
      .toSorted();

  it('should have a search for each bug', async () => {
    const bugs = (await readBugs()).map(({ name }) => name).toSorted();
    assert.deepEqual(listMeasured('search'), bugs, 'run "npm run tool -- mutants --yardstick --missing"');
  });

  it('should have the runs of each correct server', () => {
    assert.deepEqual(listMeasured('correct'), SERVERS, 'run "npm run tool -- mutants --yardstick --correct"');
  });
});
