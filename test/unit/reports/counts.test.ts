/** What a story says about the number of problems, and that a card says nothing twice. */
import assert from 'node:assert/strict';
import { firstProblems } from '../../../checkers/common/findings.ts';
import { set } from '../../../checkers/workloads/set.ts';
import { problemsSection } from '../../../reports/html/problems.ts';
import { buildStory } from '../../../reports/story.ts';
import { sampleRecord } from '../../support/run-record.ts';
import { alone, history } from '../checkers/histories.ts';

const SAMPLE = sampleRecord({ valid: false, operations: 500 });

function run(verdict, entries = []) {
  const checks = [{ checker: 'linearizable', valid: false, tookMs: 1, ...verdict }];
  const results = { ...SAMPLE.results, checks, faults: [] };
  return { plan: { ...SAMPLE.plan, concurrency: 10 }, results, history: entries, logs: {} };
}

/** The story of sets that lose all their elements. */
function losing(sizes, reader = 1) {
  const calls = sizes.flatMap((length, key) =>
    [...Array.from({ length }, (_, value) => alone(9, 'add', value)), alone(reader, 'read', null, [])]
      .flat()
      .map((entry) => [...entry, { key }]),
  );
  const entries = history(...calls);
  return buildStory(run(set.check(entries, { logs: {} }), entries));
}

describe('evidence in a story', () => {
  for (const [sizes, also] of [
    [[1], undefined],
    [[20], 'Also seen 19 more times'],
    [[389], 'Also seen 388 more times'],
    [[5, 300, 84], 'Also seen 388 more times'],
    [[1, 1, 1], 'Also seen on 2 other keys'],
  ])
    it(`should count all of ${sizes.join(' + ')} lost elements`, () =>
      assert.equal(losing(sizes).also, also));

  it('should count unlisted problems with their own kind, and list every kind', () => {
    const all = ['a', 'b', 'a', 'b', 'a', 'a', 'c'].map((kind) => ({ title: '', kind }));
    assert.deepEqual(
      firstProblems(all, 3).map(({ unlisted }) => unlisted),
      [2, 1, undefined, undefined],
    );
  });

  it('should tell each sentence once on a card', () => {
    const sentence = 'Seat 4 was sold twice.';
    const problem = {
      title: 'Seat 4 was sold twice',
      sentence,
      explanation: `${sentence} It has one owner.`,
    };
    const problems = [{ title: 'First', explanation: '' }, problem];
    const card = problemsSection(run({ summary: sentence, problems }))
      .html.split('<details class="problem')
      .at(-1);
    assert.deepEqual(card.match(/sold twice|one owner/g), ['sold twice', 'one owner']);
  });
});
