/**
 * Makes results for a run that wrote none, because it was stopped or killed. Its faults are in `running.jsonl`. If that
 * file is missing too, as on a full disk, the faults are found in the history.
 */
import { defined } from '../base/json.ts';
import { countOutcomes, type History } from '../history/operation.ts';
import { type FaultSpan, faultSpans } from '../history/faults.ts';
import type { FaultRecord, RunResults, TestPlan } from './results.ts';
import { RUN_FILES } from './directory.ts';
import { readFacts } from './shapes.ts';

const UNFINISHED_INJECTION = 'the run ended while this fault was being injected';
const RECONSTRUCTED = 'reconstructed from the history, because the run saved no results';

export function unfinishedResults(directory: string, plan: TestPlan, history: History): RunResults {
  const { faults, startedMs, watched, recorded = false } = readFacts(directory);
  return {
    valid: 'unknown',
    summary:
      `The verdict for ${plan.targetName} is unknown: the run ended before its history was checked. To check ` +
      `what was recorded, run: splitbrain check ${directory}`,
    claims: [],
    checks: [],
    faults: faults === undefined ? faultSpans(history).flatMap(toRecord) : Object.values(faults),
    ...defined({ startedMs, watched }),
    ...(!recorded && { gaps: ['history', 'logs'] }),
    counts: countOutcomes(history),
    durationNs: history.at(-1)?.time ?? 0,
    harnessProblems: [
      {
        title: 'The run did not end',
        explanation:
          `The harness was stopped or killed before it wrote ${RUN_FILES.results}. ` +
          `${RUN_FILES.log} shows how far it got.`,
      },
    ],
  };
}

/** No fault counts as confirmed, because the responses to the probes were in the missing results. */
function toRecord({
  family,
  kind,
  description = UNFINISHED_INJECTION,
  start,
  end,
}: FaultSpan): FaultRecord | [] {
  if (typeof kind !== 'string') return [];
  const probes = { confirmed: false, evidence: RECONSTRUCTED, healed: false, healEvidence: RECONSTRUCTED };
  return { family, kind, description, nodes: [], start, ...(end !== Infinity && { end }), ...probes };
}
