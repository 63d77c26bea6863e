/**
 * An evaluator that runs scenarios on real clusters, one after another. Each run leaves its directory in the store, as
 * after `splitbrain test`.
 */
import { NANOS_PER_MS } from '../../base/time.ts';
import type { RunRecord } from '../../store/reporter.ts';
import { summarizeRun, type Evaluator, type Outcome } from './evaluate.ts';
import type { Testbed } from '../../run/testbed.ts';
import { measure } from '../trial.ts';
import { writeRun, type WriteRunOptions } from '../../run/write-run.ts';

export function evaluatorOn(testbed: Testbed, options: WriteRunOptions): Evaluator {
  return {
    width: 1,
    async evaluate(scenario, extras = {}) {
      const { realLimitMs } = extras;
      const { record, directory } = await writeRun(scenario, testbed, { ...options, realLimitMs });
      const { results, history } = record;
      const trial = extras.trial === true && { trial: measure({ ...results, scenario, history }) };
      return { ...outcomeOfRun(record), ...trial, directory };
    },
    close: () => Promise.resolve(),
  };
}

export function outcomeOfRun({ results, history, logs }: Omit<RunRecord, 'plan'>): Outcome {
  const { valid, harnessProblems: problems } = results;
  return {
    ...(valid === 'unknown' && { unknown: results.summary }),
    ...summarizeRun({ ...results, history, logs, problems }),
    ...(problems.length > 0 && { harnessFailed: true }),
    simulatedMs: results.durationNs / NANOS_PER_MS,
    checksum: '',
    features: [],
  };
}
