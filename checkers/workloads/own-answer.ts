/**
 * Each client gets the answer to its own request, through whatever passes both on. Every `send` has a value of its own,
 * and the server that does the work answers with that value.
 */
import { equal } from '../../harness/base/json.ts';
import { plural } from '../../harness/base/words.ts';
import { show } from '../../harness/history/words.ts';
import { blame } from '../common/blame.ts';
import { finding, verdictOn } from '../common/findings.ts';
import { workloadChecker } from '../common/known-functions.ts';

/** `own-answer`: false if a `send` returns another value than it took. */
export const ownAnswer = workloadChecker({
  name: 'own-answer',
  functions: ['send'],
  judge(calls) {
    const answered = calls.flatMap((call) =>
      call.completion?.type === 'ok' ? { call, value: call.invoke.value, got: call.completion.value } : [],
    );
    const wrong = answered.filter(({ value, got }) => !equal(value, got));
    const found = finding('wrong', wrong, ({ call, value, got }) => ({
      title: `Wrong answer to ${show(value)}`,
      explanation: `Operation ${call.invoke.index} sent ${show(value)}, and its answer has ${show(got)}.`,
      operations: [call.invoke.index],
      ...blame('wrong answer', call, 'did not get the answer to its own request'),
      mismatch: { expected: show(value), got: show(got) },
    }));
    return verdictOn(
      plural(answered.length, 'answer'),
      [found],
      {},
      { judged: answered.length, what: 'answers' },
    );
  },
});
