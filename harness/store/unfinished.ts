/**
 * Makes results for a run that wrote none, because it was stopped or killed. Its faults are in `running.jsonl`. Runs of
 * older versions lack that file, and their faults are found in the history: the nemesis writes two entries for each
 * action, first the request with the fault's number and then the outcome in words.
 */
import { countOutcomes, type History } from '../history/operation.ts';
import { isJsonObject } from '../base/json.ts';
import type { FaultRecord, RunResults, TestPlan } from './results.ts';
import { RUN_FILES } from './directory.ts';
import { readFacts } from './shapes.ts';

type MutableRecord = { -readonly [Field in keyof FaultRecord]: FaultRecord[Field] };

const UNTOLD = 'reconstructed from the history, because the run saved no results';

/** Results that say what is missing, with the faults and counts that were recorded. */
export function unfinishedResults(directory: string, plan: TestPlan, history: History): RunResults {
  const { faults, startedMs, watched, recorded = false } = readFacts(directory);
  return {
    valid: 'unknown',
    summary:
      `The verdict for ${plan.targetName} is unknown: the run ended before its history was checked. To check ` +
      `what was recorded, run: splitbrain check ${directory}`,
    claims: [],
    checks: [],
    faults: faults === undefined ? faultsOf(history) : Object.values(faults),
    ...(startedMs === undefined ? {} : { startedMs }),
    ...(watched === undefined ? {} : { watched }),
    ...(recorded ? {} : { gaps: ['history', 'logs'] }),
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

/**
 * The injected faults, in order. None counts as confirmed, because the answers of the probes were in the missing
 * results.
 */
function faultsOf(history: History): FaultRecord[] {
  const faults = new Map<number, MutableRecord>();
  let requested: number | undefined;
  for (const { process, f, time, value } of history) {
    if (process !== 'nemesis') continue;
    if (isJsonObject(value)) {
      const { id, kind } = value;
      if (typeof id !== 'number') continue;
      requested = id;
      if (typeof kind === 'string') faults.set(requested, begun(f.slice('start-'.length), kind, time));
      continue;
    }
    const fault = requested === undefined ? undefined : faults.get(requested);
    if (fault === undefined || requested === undefined || typeof value !== 'string') continue;
    if (f.startsWith('start-') && value.startsWith('skipped')) faults.delete(requested);
    else if (f.startsWith('start-')) fault.description = value;
    else fault.end = time;
  }
  return [...faults.values()];
}

function begun(family: string, kind: string, start: number): MutableRecord {
  return {
    family,
    kind,
    description: 'the run ended while this fault was being injected',
    nodes: [],
    start,
    confirmed: false,
    evidence: UNTOLD,
    healed: false,
    healEvidence: UNTOLD,
  };
}
