/** Evidence about a long value keeps the offending element. */
import assert from 'node:assert/strict';
import { showDifference, showElements } from '../../../../checkers/common/excerpt.ts';
import { isolation, linearizable } from '../../../../checkers/index.ts';
import { operationsTable } from '../../../../reports/html/operations-table.ts';
import { formatProofTable } from '../../../../reports/proof-table.ts';
import { buildScene } from '../../../../reports/scene.ts';
import { alone, history } from '../histories.ts';

const LIST = Array.from({ length: 300 }, (_, at) => 100 + at);
const DAMAGES = {
  duplicated: [LIST.toSpliced(200, 0, 250), /250.*250/],
  missing: [LIST.toSpliced(150, 1), /without "?250/],
  reordered: [LIST.toSpliced(150, 2, 251, 250), /251.250/],
  unexpected: [LIST.toSpliced(150, 0, 777), /777/],
};
const record =
  (f, toElement = (element) => element, toResult = (list) => list) =>
  (list) =>
    history(
      ...LIST.flatMap((element) => alone(0, f, toElement(element))),
      ...alone(1, 'read', null, toResult(list)),
    );
const recordText = record(
  'append',
  (element) => `${element};`,
  (list) => `${list.join(';')};`,
);
const recordTransactions = (list) =>
  history(
    ...LIST.flatMap((element) => alone(0, 'txn', [['append', 'x', element]])),
    ...alone(1, 'txn', [['r', 'x', null]], [['r', 'x', list]]),
  );

describe('excerpt of a value', () => {
  it('should abbreviate only a long value', () => {
    assert.equal(showElements([1, 2, 3], [4]), '[1,2,3]');
    assert.equal(showElements(LIST, [4]), '300 elements without 4');
    const zeros = LIST.map(() => 0);
    assert.equal(showDifference(zeros.with(20, 1), zeros), '[… 17 more …, 0,0,0,1,0,0,0, … 276 more …]');
  });

  for (const [name, checker, recordRead, damages = Object.keys(DAMAGES)] of [
    ['a list', linearizable('list-append'), record('append')],
    ["a key's list", linearizable('kv'), record('append')],
    ['a string', linearizable('kv'), recordText, ['missing', 'reordered', 'unexpected']],
    ['a set', linearizable('set'), record('add'), ['missing', 'unexpected']],
    ['one of several lists', linearizable('multi-list'), recordTransactions],
    ['a transaction', isolation('serializable'), recordTransactions, ['duplicated', 'unexpected']],
  ]) {
    const check = (entries) => checker.check(entries, { logs: {}, timeoutMs: 60_000 });

    it(`should accept a correct read of ${name}`, async () => {
      assert.deepEqual((await check(recordRead(LIST))).problems, []);
    });

    for (const damage of damages)
      it(`should keep the ${damage} element of ${name} in the terminal and the page`, async () => {
        const [list, offending] = DAMAGES[damage];
        const entries = recordRead(list);
        const [problem] = (await check(entries)).problems;
        const scene = buildScene(problem, { history: entries, plan: {}, results: {} });
        assert.match(
          formatProofTable(scene, 88, 6).find((row) => row.startsWith('✗')),
          offending,
        );
        const marks = scene.figures[0].lanes.flatMap((lane) => lane.marks);
        assert.match(marks.find(({ look }) => look === 'wrong').label, offending);
        assert.match(JSON.stringify(operationsTable(scene, [])), /<strong>[^<]*(250|777)/);
      });
  }
});
