/** Each wrong history of batch jobs, beside the right one that it was made from. */
import assert from 'node:assert/strict';
import { batchEnds } from '../../../../checkers/computation/batch-ends.ts';
import { batchResult } from '../../../../checkers/computation/batch-result.ts';
import { jobEvents, oneTask, SECOND_COMMIT } from '../../../support/targets/job-events.ts';
import { drawn } from '../drawn.ts';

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

const check = (...calls) => checkWith({}, ...calls);

function historyOf(calls) {
  const entries = calls.flatMap(([f, end, value, key = 'j'], process) =>
    ['invoke', end].map((type) => ({ process, type, f, key, value })),
  );
  return entries.map((entry, index) => ({ ...entry, index, time: index }));
}

const checkWith = (logs, ...calls) => checker.check(historyOf(calls), { logs });

describe('jobs that are cancelled or forgotten', () => {
  const forgetful = batchResult({ sort: { sequential, ordered: true } }, 2);
  const cancel = (state, type = 'ok') => ['cancel', type, { state }];
  const cancelled = (parts = []) => ['result', 'ok', { state: 'cancelled', parts }];
  const forgotten = (parts = PARTS) => ['result', 'ok', { state: 'unknown', parts }];
  const failed = (parts) => ['result', 'ok', { state: 'failed', error: 'map threw', parts }];
  const events = (...states) => ['events', 'ok', states];
  const [k, l] = ['k', 'l'].map((key) => [submit(), result()].map((call) => [...call, key]));
  const cases = [
    [
      checker,
      /no client had asked/,
      [...k, submit(), cancel('', 'fail'), cancelled()],
      [...k, submit(), cancel('', 'info'), cancelled()],
    ],
    [
      forgetful,
      /later had no record of it/,
      [...k, submit(), ...l, forgotten()],
      [submit(), ...k, ...l, forgotten()],
    ],
    [
      forgetful,
      /later had no record of it/,
      [submit(), ...k, ...l, forgotten([])],
      [POISON, ...k, ...l, forgotten([])],
    ],
    [
      forgetful,
      /lacks "b"/,
      [submit(), ...k, ...l, forgotten([PARTS[0]])],
      [submit(), ...k, ...l, forgotten()],
    ],
    [
      forgetful,
      /changed after/,
      [submit(), result(), ...k, ...l, forgotten([PARTS[0]])],
      [submit(), result(), ...k, ...l, forgotten()],
    ],
    [
      batchEnds,
      /folder has files/,
      [cancel('cancelled'), cancelled([PARTS[0]])],
      [cancel('cancelled'), cancelled()],
    ],
    [
      batchEnds,
      /job failed, and its/,
      [events('failed'), failed([PARTS[0]])],
      [events('failed'), failed([])],
    ],
    [batchEnds, /folder has files/, [cancel('cancelled'), result()], [cancel('succeeded'), result()]],
    [
      batchEnds,
      /"cancel" says "succeeded", but "result"/,
      [cancel('succeeded'), FAILED],
      [cancel('failed'), FAILED],
    ],
    [
      batchEnds,
      /"events" says "failed"/,
      [events('running', 'failed'), result([])],
      [events('running', 'succeeded'), result()],
    ],
  ];
  for (const [judge, explanation, wrong, right] of cases) {
    it(`should be rejected by ${judge.name} with ${explanation}, and accepted when mended`, () => {
      const { valid, problems } = judge.check(historyOf(wrong));
      assert.equal(valid, false);
      assert.match(problems[0].explanation, explanation);
      assert.equal(judge.check(historyOf(right)).valid, true);
    });
  }

  it('should not pass batch-ends if no end was told twice', () => {
    assert.equal(
      batchEnds.check(historyOf([cancel('running'), events('running'), result()])).valid,
      'unknown',
    );
  });

  it('should take a missing key and a null key for the same job', () => {
    const history = historyOf([submit(), cancel('cancelled'), result()]).map(({ key: _, ...entry }) =>
      entry.f === 'result' ? { ...entry, key: null } : entry,
    );
    assert.equal(checker.check(history, { logs: {} }).valid, true);
    assert.equal(batchEnds.check(history).valid, false);
  });

  it('should not pass for results if every job was cancelled', () => {
    const calls = [submit(), cancel('cancelled'), cancelled()];
    assert.equal(check(...calls).valid, 'unknown');
    assert.equal(check(...k, ...calls).valid, true);
  });
});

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
    [/had no record of it/, [submit(), UNKNOWN, ...other], [submit('info'), UNKNOWN, ...other]],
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

  it('should not pass a job that may have been accepted, unless its last read was answered', () => {
    const running = ['result', 'fail', null];
    for (const reads of [[], [running], [UNKNOWN, running]]) {
      assert.equal(check(submit('info'), ...reads, ...other).valid, 'unknown');
      assert.equal(check(submit('fail'), ...reads, ...other).valid, true);
      for (const last of [result(), UNKNOWN])
        assert.equal(check(submit('info'), ...reads, last, ...other).valid, true);
    }
  });

  it('should name both workers that committed a task, if the logs have them', () => {
    const calls = [submit(), result([...PARTS, part(0, 'z')])];
    const [{ sentence, nodes, figures }] = checkWith(
      { n1: jobEvents('j', oneTask(...SECOND_COMMIT)) },
      ...calls,
    ).problems;
    assert.match(sentence, /^Task 0.0 of job "j" was committed twice, by n2 and n3/);
    assert.deepEqual(nodes, ['n2', 'n3']);
    assert.deepEqual(drawn(figures[0]), [
      'n2 | !task 0.0, attempt 1: committed',
      'n3 | !task 0.0, attempt 2: committed',
    ]);
    assert.deepEqual(figures[1].rows, [['stage 0 (map)', 1, 2, { wrong: '1 by n2, 1 by n3' }]]);
    assert.deepEqual(drawn(check(...calls).problems[0].figures[0]), [
      'process 0 | submit',
      'process 1 | !result',
    ]);
  });

  it('should show a task that ran again after a loss, without blaming it', () => {
    const logs = { n1: jobEvents('j', oneTask('0.0 1 n2 lost', ...SECOND_COMMIT)) };
    const [{ mismatch, figures }] = checkWith(logs, submit(), result(PARTS, 3)).problems;
    assert.deepEqual(mismatch, { expected: '{"lines":2}', got: '{"lines":3}' });
    assert.deepEqual(drawn(figures[0]), [
      'n2 | task 0.0, attempt 1: committed, then lost',
      'n3 | task 0.0, attempt 2: committed',
    ]);
  });
});
