/**
 * An evaluator that runs scenarios on real clusters, one after another. Each run leaves its directory in the store, as
 * after `splitbrain test`.
 */
import { isClient } from '../../history/operation.ts';
import { NANOS_PER_MS } from '../../base/time.ts';
import { defined } from '../../base/json.ts';
import { PROGRESS } from '../../history/progress.ts';
import type { RunRecord } from '../../store/reporter.ts';
import { isThin, type Evaluator, type Outcome } from './evaluate.ts';
import { confirmedFamilies, claimedProperties, symptomsOf, findDecidingCheck } from '../../store/results.ts';
import { assertedIn } from '../coverage/tally.ts';
import type { Testbed } from '../testbed.ts';
import { measure } from '../trial.ts';
import { writeRun, type WriteRunOptions } from './write-run.ts';

export function evaluatorOn(testbed: Testbed, options: WriteRunOptions): Evaluator {
  return {
    width: 1,
    async evaluate(scenario, extras = {}) {
      const { record, directory } = await writeRun(scenario, testbed, options);
      const { results, history } = record;
      const trial = extras.trial === true && { trial: measure({ ...results, scenario, history }) };
      return { ...outcomeOfRun(record), ...trial, directory };
    },
    close: () => Promise.resolve(),
  };
}

export function outcomeOfRun({ results, history, logs }: Omit<RunRecord, 'plan'>): Outcome {
  const { valid, harnessProblems: problems } = results;
  const faults = results.faults.filter(({ family }) => family !== PROGRESS);
  return {
    valid,
    ...defined({
      failure: findDecidingCheck(results, false),
      symptoms: symptomsOf(results),
      shown: results.shown,
      asserted: assertedIn(logs),
    }),
    ...(valid === true && { tested: claimedProperties(results, true) }),
    ...(valid === 'unknown' && { unknown: results.summary }),
    ...(problems.length > 0 && { harnessFailed: true }),
    ...(isThin(history, { ...results, problems }) && { thin: true }),
    operations: history.filter((entry) => entry.type === 'invoke' && isClient(entry)).length,
    faults: faults.map(({ description }) => description),
    families: faults.map(({ family }) => family),
    confirmed: confirmedFamilies(faults),
    simulatedMs: results.durationNs / NANOS_PER_MS,
    checksum: '',
    features: [],
  };
}
