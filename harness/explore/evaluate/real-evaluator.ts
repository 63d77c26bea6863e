/** An evaluator for runs that leave a directory in the store, as every run on a real cluster does. */
import { NANOS_PER_MS } from '../../base/time.ts';
import type { Problem } from '../../history/checker.ts';
import { failureName } from '../../history/failure-name.ts';
import type { History } from '../../history/operation.ts';
import type { Testbed } from '../../run/testbed.ts';
import { type WriteRunOptions, writeRun } from '../../run/write-run.ts';
import type { RunRecord } from '../../store/reporter.ts';
import { type RunResults, confirmedKinds } from '../../store/results.ts';
import { measure } from '../measurement.ts';
import type { Evaluator, Outcome } from './evaluate.ts';
import { summarizeRun } from './outcome.ts';

export function createStoringEvaluator(testbed: Testbed, writeOptions: WriteRunOptions): Evaluator {
  return {
    width: 1,
    async evaluate(scenario, options = {}): Promise<Outcome> {
      const { record, directory } = await writeRun(scenario, testbed, writeOptions);
      const { results, history } = record;
      return {
        ...summarizeRecord(record),
        ...(options.availability && { availability: measure({ ...results, scenario, history }) }),
        directory,
      };
    },
    close: () => Promise.resolve(),
  };
}

export function summarizeRecord({ results, history, logs }: Omit<RunRecord, 'plan'>): Outcome {
  const { valid, harnessProblems } = results;
  return {
    // `summarizeRun` replaces this reason if it knows a more specific reason.
    ...(valid === 'unknown' && { unknown: results.summary }),
    ...summarizeRun({ ...results, history, logs, problems: harnessProblems }),
    ...(harnessProblems.length > 0 && { harnessFailed: true }),
    ...(valid === false && { faultsBefore: listFaultsBefore(results, history) }),
    simulatedMs: results.durationNs / NANOS_PER_MS,
  };
}

/** By the name of each failure: the kinds of confirmed faults that had begun when that failure first showed. */
function listFaultsBefore({ checks, faults }: RunResults, history: History): Record<string, string[]> {
  const failures = checks.flatMap(({ checker, problems }) =>
    problems.map((problem) => {
      const visibleNs = findTimeVisible(problem, history);
      const kinds = confirmedKinds(faults.filter(({ start }) => start <= visibleNs));
      return { name: failureName(checker, problem), kinds };
    }),
  );
  // Several problems can have one name. The earliest has the fewest kinds, and goes last to overwrite the others.
  failures.sort((a, b) => b.kinds.length - a.kinds.length);
  return Object.fromEntries(failures.map(({ name, kinds }) => [name, kinds]));
}

/**
 * The time, in nanoseconds, at which the last operation that the problem cites has completed. Infinity stands for the
 * end of the run. A problem without a culprit, such as a job that never ran, shows only then.
 */
function findTimeVisible({ culprit, operations = [] }: Problem, history: History): number {
  if (culprit === undefined) return Infinity;
  const lastCited = history.at(operations.reduce((a, b) => Math.max(a, b), culprit));
  if (lastCited?.type !== 'invoke') return lastCited?.time ?? Infinity;
  const completion = history.find(
    ({ index, process }) => index > lastCited.index && process === lastCited.process,
  );
  return completion?.time ?? Infinity;
}
