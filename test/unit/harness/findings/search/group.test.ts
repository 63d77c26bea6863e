import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { formatName, parseName } from '../../../../../harness/findings/key.ts';
import { groupSymptoms } from '../../../../../harness/findings/search/group.ts';

const STALE = 'linearizable: stale read';
const LOST = 'linearizable: lost write';
const DURABILITY = 'durability: lost write';
const NOT_BACK = 'recovery: not back';
const CRASH = 'uncaught: uncaught error [Error: gone]';
const OTHER_CRASH = 'uncaught: uncaught error [Error: full]';

/** The faults in the name are proved. */
function symptom(name, seeds, clues = {}) {
  const key = parseName(name, 'user');
  const [needs = []] = key.triggers ?? [];
  const isProved = key.triggers !== undefined;
  return { key, needs, isProved, runs: seeds.length, seeds: seeds.map(String), afterMs: seeds[0], ...clues };
}

const showing = (faults, ...failures) => ({ smallest: { failures, faults } });
const describeGroups = (symptoms, runCount = 100) =>
  groupSymptoms(symptoms, runCount).map(({ members }) =>
    members.map(({ symptom: { key }, evidence }) => [formatName(key), evidence].filter(Boolean).join(' by ')),
  );
const count = (symptoms, runCount = 100) => groupSymptoms(symptoms, runCount).length;

describe('grouping symptoms into findings', () => {
  it('should join what one shrunk repro shows, and begin with the symptom that points into the code', () => {
    const crash = symptom(CRASH, [2]);
    assert.deepEqual(describeGroups([symptom(NOT_BACK, [1, 3], showing([], NOT_BACK, CRASH)), crash]), [
      [CRASH, `${NOT_BACK} by repro`],
    ]);
    assert.equal(count([symptom(NOT_BACK, [1, 3], showing([], NOT_BACK)), crash]), 2);
  });

  it('should not take a failure in a repro for the symptom that needs other faults', () => {
    const lost = symptom(`${DURABILITY} under kill`, [1], showing(['kill'], DURABILITY, STALE));
    assert.equal(count([lost, symptom(`${STALE} under kill`, [2])]), 1);
    assert.equal(count([lost, symptom(`${STALE} under pause`, [2])]), 2);
  });

  it('should join the checks that name one line, but not the errors that one helper throws', () => {
    const at = (name, seed, codeLine) => symptom(name, [seed], { codeLine });
    const logged = 'log-patterns: an error in a log [gone]';
    assert.equal(count([at(CRASH, 1, 'a.ts:3'), at(logged, 2, 'a.ts:3')]), 1);
    assert.equal(count([at(CRASH, 1, 'a.ts:3'), at(logged, 2, 'a.ts:4')]), 2);
    assert.equal(count([at(CRASH, 1, 'a.ts:3'), at(OTHER_CRASH, 2, 'a.ts:3')]), 2);
  });

  it('should join violations of one rule that need the same faults', () => {
    const stale = symptom(`${STALE} under kill`, [1, 2]);
    assert.deepEqual(describeGroups([stale, symptom(`${LOST} under kill`, [3])]), [
      [`${STALE} under kill`, `${LOST} under kill by faults`],
    ]);
    assert.equal(count([stale, symptom(`${LOST} under partition`, [1])]), 2);
  });

  it('should join them too if the faults of one are enough for both, as a lost message is', () => {
    const stale = symptom(`${STALE} under kill and pause`, [1]);
    const lossy = (faults) =>
      symptom(LOST, [2], { smallest: { failures: [LOST], faults, needsSettings: true } });
    assert.deepEqual(
      [symptom(`${LOST} under kill`, [2]), lossy([]), lossy(['disk']), symptom(LOST, [2])].map((lost) =>
        count([stale, lost]),
      ),
      [1, 1, 2, 2],
    );
  });

  it('should join other checks by their faults only if they share runs, and never a crash', () => {
    const stale = symptom(`${STALE} under kill`, [1, 2]);
    assert.equal(count([stale, symptom(`${DURABILITY} under kill`, [2])], 4), 1);
    assert.equal(count([stale, symptom(`${DURABILITY} under kill`, [3])], 4), 2);
    assert.equal(count([stale, symptom(`${CRASH} under kill`, [2])], 4), 2);
  });

  it('should join by shared runs only if chance does not explain them', () => {
    const both = [symptom(CRASH, [1, 2, 3]), symptom(NOT_BACK, [1, 2, 3])];
    assert.deepEqual(describeGroups(both), [[CRASH, `${NOT_BACK} by runs`]]);
    assert.equal(count(both, 4), 2);
    assert.equal(count([both[0], symptom(NOT_BACK, [3, 4, 5])]), 2);
  });

  it('should keep two bugs apart although both lead to the same vague symptom', () => {
    const crashes = [CRASH, OTHER_CRASH].map((name, seed) =>
      symptom(name, [seed], showing([], name, NOT_BACK)),
    );
    const groups = describeGroups([...crashes, symptom(NOT_BACK, [0, 1])]);
    assert.deepEqual(groups.map(({ length }) => length).sort(), [1, 2]);
    assert.equal(count([crashes[0], symptom(NOT_BACK, [0, 1])]), 1);
  });

  it('should say that findings may be one if some evidence is for it, and only then', () => {
    const listSimilar = (other) =>
      groupSymptoms([symptom(`${STALE} under kill`, [1]), other], 100).map(({ similar }) => similar.length);
    assert.deepEqual(listSimilar(symptom(`${STALE} under pause`, [2])), [1, 1]);
    assert.deepEqual(listSimilar(symptom(`${CRASH} under kill`, [2])), [1, 1]);
    assert.deepEqual(listSimilar(symptom(`${CRASH} under pause`, [2])), [0, 0]);
  });

  it('should list each symptom exactly once, in the same groups whatever their order', async () => {
    const failures = [STALE, LOST, DURABILITY, NOT_BACK, CRASH, OTHER_CRASH];
    const names = failures.flatMap((name) => [name, `${name} under kill`, `${name} under pause`]);
    const repros = fc.record({ failures: fc.subarray(failures), faults: fc.subarray(['kill', 'pause']) });
    const seeds = fc.uniqueArray(fc.nat(8), { minLength: 1 });
    const symptoms = fc
      .uniqueArray(
        fc.tuple(fc.constantFrom(...names), seeds, fc.option(repros, { nil: undefined, freq: 2 })),
        {
          selector: ([name]) => name,
        },
      )
      .map((rows) => rows.map(([name, own, smallest]) => symptom(name, own, { smallest })));
    await fc.assert(
      fc.property(symptoms, (all) => {
        const groups = describeGroups(all).sort();
        assert.equal(groups.flat().length, all.length);
        assert.deepEqual(describeGroups(all.toReversed()).sort(), groups);
      }),
      { seed: 1, numRuns: 300 },
    );
  });
});
