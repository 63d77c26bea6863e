/**
 * Errors that nothing caught, in an instance of an application or in a client's driver. Each ends a real program, and
 * when a library throws it from a timer or a socket, no code of the user's can prevent that.
 */
import { isJsonObject } from '../../harness/base/json.ts';
import { plural } from '../../harness/base/words.ts';
import {
  UNCAUGHT,
  UNCAUGHT_KIND,
  type Uncaught,
  backgroundEntries,
} from '../../harness/history/external/background.ts';
import type { Checker, Problem } from '../../harness/history/checker.ts';
import { describeThrow } from '../../harness/history/external/throw-site.ts';
import type { History, Operation } from '../../harness/history/operation.ts';

function listErrors(history: History): (Operation & { value: Uncaught })[] {
  // The value comes from a program's output, so its shape is not certain.
  return backgroundEntries<Uncaught>(history, UNCAUGHT).filter(
    ({ value }) =>
      isJsonObject(value) && [value.message, value.stack].every((text) => typeof text === 'string'),
  );
}

function explain([{ node, time, value }, ...others]: ReturnType<typeof listErrors>): Problem {
  const who = node ?? "A client's driver";
  const [line] = value.message.split('\n', 1);
  const problem: Problem = {
    title: `${who} threw an uncaught error`,
    kind: UNCAUGHT_KIND,
    origin: describeThrow(value),
    sentence: `${who} threw an error that nothing caught: ${line.replace(/\.?$/, '.')}`,
    explanation: value.stack,
    stack: value.stack,
    window: [time, time],
    ...(others.length > 0 && { unlisted: others.length }),
  };
  if (node === undefined) return problem;
  const lanes = [
    { name: node, node, marks: [{ from: time, label: 'uncaught error', look: 'wrong' } as const] },
  ];
  return { ...problem, nodes: [node], figures: [{ shape: 'lanes', title: 'The crash', lanes }] };
}

/** Fails if an instance or a driver threw an error that nothing caught. It applies only to runs that have one. */
export const uncaught: Checker = {
  name: UNCAUGHT,
  prefixClosed: true,
  applies: (history) => listErrors(history).length > 0,
  check(history) {
    const errors = listErrors(history);
    const problems = [...Map.groupBy(errors, ({ value }) => describeThrow(value)).values()].map(explain);
    return {
      valid: errors.length === 0,
      summary: problems.at(0)?.sentence ?? `${plural(errors.length, 'uncaught error')}.`,
      problems,
      examined: { judged: errors.length, what: 'uncaught errors' },
    };
  },
};
