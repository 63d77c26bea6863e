/** Assembles a run's `results.json` from its verdict, its summary and the facts that were recorded during the run. */
import { defined } from '../../base/json.ts';
import { withoutFalseSuccesses } from '../../history/external/misreports.ts';
import { countOutcomes } from '../../history/operation.ts';
import type { RunResults } from '../../store/results.ts';
import { summarize } from './summary.ts';
import { findKind } from '../kind.ts';
import { judgeRun } from './verdicts.ts';
import type { Evidence } from './recorded-run.ts';
import { isSimulator } from '../../base/simulators.ts';

/** The facts about a run that its results only pass on. */
type RunDetails = Pick<
  RunResults,
  'startedMs' | 'watched' | 'notes' | 'gaps' | 'keyPrefix' | 'leaders' | 'repeats'
>;

export function buildResults(run: Evidence & RunDetails): RunResults {
  const { plan, target, history, faults, caveats, startedMs, watched, misreports, leaders, stopped } = run;
  const judgement = judgeRun(run);
  const { valid, checks, claims, service, shown } = judgement;
  const { gaps = [], keyPrefix = '', repeats } = run;
  const notes = [...new Set([...(run.notes ?? []), ...judgement.notes])];
  const hasFailedOnRealNodes = valid === false && !isSimulator(plan.runtime);
  // A node program's run on real nodes can be tried again in the simulator, which reports point out.
  const canSimulate = hasFailedOnRealNodes && findKind(target).prefersSimulator === true;
  const results = {
    valid,
    claims,
    checks,
    faults,
    counts: countOutcomes(withoutFalseSuccesses(history, misreports)),
    service,
    shown,
    ...defined({ startedMs, watched, misreports, caveats, leaders, repeats, stopped }),
    durationNs: history.at(-1)?.time ?? 0,
    ...(notes.length > 0 && { notes }),
    ...(gaps.length > 0 && { gaps }),
    ...(keyPrefix !== '' && { keyPrefix }),
    ...(canSimulate && { canSimulate }),
    harnessProblems: judgement.problems,
  };
  return { ...results, summary: summarize(plan, results, judgement.unknownReasons) };
}
