/** Each wrong history of batch jobs, beside the right one that it was made from. */
import assert from 'node:assert/strict';
import { batchResult } from '../../../checkers/batch-result.ts';

function sequential(lines) {
  if (lines.includes('poison')) throw new Error('poison');
  return { lines: lines.toSorted(), counters: { lines: lines.length } };
}
const checker = batchResult({ sort: { sequential, ordered: true }, copy: { sequential, ordered: false } });

const submit = (type = 'ok', more = {}) => ['submit', type, { name: 'sort', lines: ['b', 'a'], ...more }];
const part = (partition, file, ...lines) => ({ partition, file, lines });
const PARTS = [part(0, 'x', 'a'), part(1, 'y', 'b')];
const result = (parts = PARTS, lines = 2) => [
  'result',
  'ok',
  { state: 'succeeded', parts, counters: { lines } },
];
const FAILED = ['result', 'ok', { state: 'failed', error: 'map threw' }];
const UNKNOWN = ['result', 'ok', { state: 'unknown' }];
const POISON = submit('ok', { lines: ['poison'] });

function check(...calls) {
  const entries = calls.flatMap(([f, end, value, key = 'j'], process) =>
    ['invoke', end].map((type) => ({ process, type, f, key, value })),
  );
  return checker.check(entries.map((entry, index) => ({ ...entry, index, time: index })));
}

describe('batch-result', () => {
  const right = [submit(), result()];
  const swapped = result([part(0, 'x', 'b', 'a')]);
  const other = [
    [...submit(), 'k'],
    [...result(), 'k'],
  ];
  const cases = [
    [/lacks "b"/, [submit(), result([PARTS[0]])], right],
    [/has an extra "a"/, [submit(), result([part(0, 'x', 'a', 'a', 'b')])], right],
    [/has "b" in line 1, where "a" belongs/, [submit(), swapped], [submit('ok', { name: 'copy' }), swapped]],
    [
      /Partition 1 .* y and z/,
      [submit(), result([...PARTS, part(1, 'z')])],
      [submit(), result([...PARTS, part(2, 'z')])],
    ],
    [/changed after/, [...right, result([PARTS[0], part(1, 'z', 'b')])], [...right, result()]],
    [/counted \{"lines":3\}/, [submit(), result(PARTS, 3)], right],
    [/the job failed: map threw/, [submit(), FAILED], [POISON, FAILED]],
    [/fails, but the job did not/, [POISON, result()], [POISON, FAILED]],
    [/did not know it/, [submit(), UNKNOWN, ...other], [submit('info'), UNKNOWN, ...other]],
    [/accepted the job/, [submit('info'), result(), UNKNOWN], [submit('info'), UNKNOWN, result()]],
    [/no submission/, [submit('fail'), result()], [submit('info'), result()]],
  ];
  for (const [explanation, wrong, mended] of cases) {
    it(`should say ${explanation}, and accept the mended history`, () => {
      const { valid, problems } = check(...wrong);
      assert.equal(valid, false);
      assert.match(problems[0].explanation, explanation);
      assert.ok(problems[0].operations.length > 0);
      assert.equal(check(...mended).valid, true);
    });
  }

  it('should not pass a history in which an accepted job was never seen to end', () => {
    assert.equal(check().valid, 'unknown');
    assert.equal(check(submit(), ...other).valid, 'unknown');
    assert.equal(check(...right, ...other).valid, true);
  });
});
