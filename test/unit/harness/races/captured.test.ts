/**
 * Real searches, judged again without their databases. The captures are those of shared/cases and of the applications
 * in test/fixtures/external. verdicts.json has the anomalies of each, also those that only follow from another.
 */
import assert from 'node:assert/strict';
import { readFileSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { judgeCapture, listVerdicts } from '../../../tools/races/stored.ts';

const FOLDER = join(import.meta.dirname, '../../../fixtures/captured-races');
const VERDICTS = JSON.parse(readFileSync(join(FOLDER, 'verdicts.json'), 'utf8'));

const locate = (name) => join(FOLDER, `${name}.jsonl`);
const listAnomalies = (name) => judgeCapture(locate(name)).flatMap(({ anomalies }) => anomalies);
const listExcuses = (name) =>
  judgeCapture(locate(name)).flatMap(({ excuses }) =>
    [...excuses].map(([table, rule]) => `${table}: ${rule.name}`),
  );

describe('the judge of races, on captured searches', () => {
  it('should have a verdict for each capture', () => {
    const captures = readdirSync(FOLDER).filter((file) => !['README.md', 'verdicts.json'].includes(file));
    assert.deepEqual(
      captures.sort(),
      Object.keys(VERDICTS)
        .map((name) => `${name}.jsonl`)
        .sort(),
    );
  });

  for (const [name, verdicts] of Object.entries(VERDICTS))
    it(`should give ${name} its verdicts`, () => assert.deepEqual(listVerdicts(locate(name)), verdicts));

  it('should name an atomic increment after the read that let it happen', () => {
    const [{ sentence, decidedBy }] = listAnomalies('judge-dedupe-called-lost-update');
    assert.match(sentence, /^paid and paid at once both acted on the same read of `event`/);
    assert.match(decidedBy.text, /^SELECT 1 FROM event/);
  });

  it('should name the rule that has let a difference pass, and no rule if nothing has differed', () => {
    assert.ok(
      listExcuses('races-optimistic-lock-beside-limiter').some((line) =>
        line.startsWith('rate:ann: bookkeeping'),
      ),
    );
    assert.deepEqual(listExcuses('races-optimistic-lock'), []);
  });

  it('should offer to ignore a log, and none of the data that ten races spoil', () => {
    const listOffers = (name) => [...new Set(listAnomalies(name).flatMap(({ ignore }) => ignore ?? []))];
    assert.ok(listOffers('fixtures-races-verdicts').includes('access_log'));
    assert.deepEqual(listOffers('fixtures-races'), []);
  });
});
