/**
 * Checks that a proxy or load balancer gives each client the response to its own request. Every `send` has a unique
 * value, which the server returns. A balancer could echo the value without asking any server, so the server also logs
 * `worked`, with the beginning of the value as `body`.
 */
import { equal, type Json } from '../../harness/base/json.ts';
import { plural } from '../../harness/base/words.ts';
import type { Checker, Problem } from '../../harness/history/checker.ts';
import type { Call } from '../../harness/history/operation.ts';
import { show } from '../../harness/history/words.ts';
import { blame } from '../common/blame.ts';
import { finding, verdictOn } from '../common/findings.ts';
import { workloadChecker } from '../common/known-functions.ts';
import { showDifference } from '../common/excerpt.ts';

interface Exchange {
  readonly call: Call;
  readonly value: Json;
  readonly got: Json;
}

const wrongAnswer = ({ call, value, got }: Exchange): Problem => ({
  title: `Wrong response to ${show(value)}`,
  explanation: `Operation ${call.invoke.index} sent ${show(value)}, and its response has ${show(got)}.`,
  operations: [call.invoke.index],
  ...blame('wrong answer', call, 'did not get the response to its own request'),
  mismatch: { expected: showDifference(value, got), got: showDifference(got, value) },
});

const notPassedOn = ({ call, value }: Exchange): Problem => ({
  title: `No server got ${show(value)}`,
  explanation: `Operation ${call.invoke.index} got a response, but no node logged "worked" for ${show(value)}.`,
  operations: [call.invoke.index],
  ...blame('request not passed on', call, 'got a response, though no server processed the request'),
});

/** Fails if a `send` returns another value than it took, or if no server logged that value. */
export function ownAnswer(beginningOf: (value: Json) => string): Checker {
  return workloadChecker({
    name: 'own-answer',
    functions: ['send'],
    judge(calls, { logs }) {
      const answered = calls.flatMap((call) =>
        call.completion?.type === 'ok' ? { call, value: call.invoke.value, got: call.completion.value } : [],
      );
      const entries = Object.values(logs).flat();
      const worked = new Set(entries.filter(({ event }) => event === 'worked').map((entry) => entry['body']));
      const hasLogs = entries.length > 0;
      const judged = hasLogs ? answered : [];
      const wrong = answered.filter(({ value, got }) => !equal(value, got));
      const unprocessed = judged.filter(({ value }) => !worked.has(beginningOf(value)));
      const findings = [
        finding('wrong', wrong, wrongAnswer),
        finding('not passed on', unprocessed, notPassedOn),
      ];
      const examined = {
        judged: judged.length,
        what: 'responses',
        remedy: "This check also needs the nodes' logs, so check a run directory, or run longer.",
      };
      return verdictOn(plural(answered.length, 'response'), findings, {}, examined);
    },
  });
}
