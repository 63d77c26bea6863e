/** Turns the outcome of a run into a line of the journal, for simulated runs and for launched commands. */
import { relative, sep } from 'node:path';
import { EXIT } from '../../base/errors.ts';
import { defined } from '../../base/json.ts';
import type { Outcome } from '../../explore/evaluate/evaluate.ts';
import { listPlannedKinds } from '../../findings/search/scenarios.ts';
import { fatalName } from '../../history/failure-name.ts';
import { listTestedClaims } from '../../run/checks/claims.ts';
import { keepRelevantEvidence } from '../../run/checks/checklist.ts';
import { withMoreTime } from '../../history/time-up.ts';
import type { Scenario } from '../../repro/run/scenario.ts';
import {
  confirmedFamilies,
  confirmedKinds,
  countLeaderChanges,
  findSymptoms,
  formatProblem,
} from '../../store/results.ts';
import type { JournalEntry, RunLine } from '../../suite/journal.ts';
import type { Launched } from './launch.ts';

export type RunFacts = Omit<RunLine, 'line' | 'entry' | 'run' | 'seed' | 'ms'>;

const SENTENCE_MAX = 1000;

export function inStore(store: string, directory: string): string {
  return relative(store, directory).split(sep).join('/');
}

export function simulatedFacts(entry: JournalEntry, scenario: Scenario, outcome: Outcome): RunFacts {
  const planned = [...new Set(scenario.faults.map(({ plan }) => plan.family))];
  // A run that ended its process has confirmed no fault.
  const { faultKinds = listPlannedKinds(scenario) } = outcome;
  return {
    ...toFacts(entry, scenario.workload, { ...outcome, faultKinds }),
    ...(outcome.valid === 'unknown' && { planned }),
  };
}

export function launchedFacts(entry: JournalEntry, { run, code, error }: Launched, store: string): RunFacts {
  if (run === undefined) return troubleFacts(code === EXIT.usage ? 'usage' : 'harness', error);
  const { directory, plan, results, asserted } = run;
  const { valid, counts, shown, notes } = results;
  const problem = results.harnessProblems.at(0);
  const outcome = defined({
    symptoms: valid === false ? findSymptoms(results) : undefined,
    tested: listTestedClaims(results),
    confirmed: confirmedFamilies(results.faults),
    faultKinds: confirmedKinds(results.faults),
    unknown: valid === true ? undefined : results.summary,
    ...(problem && { unknown: formatProblem(problem), harnessFailed: true }),
  });
  const facts = toFacts(entry, plan.workload, {
    ...outcome,
    valid,
    counts,
    leaderChanges: countLeaderChanges(results),
    ...defined({ shown, asserted, notes }),
  });
  return { ...facts, directory: inStore(store, directory) };
}

function toFacts(
  { claims, requires }: JournalEntry,
  workload: string,
  outcome: Partial<Outcome> & Pick<Outcome, 'valid'>,
): RunFacts {
  const { valid, failure, symptoms, unknown, confirmed = [], counts = {}, asserted, covered } = outcome;
  const sentence = symptoms?.sentence ?? failure?.summary ?? (unknown && withMoreTime(unknown, 'suite'));
  return {
    valid,
    workload,
    families: [...confirmed],
    faultKinds: valid === 'unknown' ? undefined : outcome.faultKinds?.slice(),
    succeeded: Object.fromEntries(Object.entries(counts).map(([f, { ok }]) => [f, ok])),
    tested: (outcome.tested ?? []).map((claim) => claims.indexOf(claim)),
    leaderChanges: outcome.leaderChanges,
    asserted,
    covered,
    failures: symptoms ? [...symptoms.names] : failure && [fatalName(failure.kind, failure.summary)],
    sentence: sentence?.slice(0, SENTENCE_MAX),
    shown: keepRelevantEvidence(outcome.shown ?? { met: [] }, requires),
    notes: outcome.notes?.map((note) => note.slice(0, SENTENCE_MAX)),
    trouble: outcome.harnessFailed === true ? 'harness' : undefined,
  };
}

export function troubleFacts(trouble: 'harness' | 'usage', message: string): RunFacts {
  const sentence = message.slice(0, SENTENCE_MAX);
  return { valid: 'unknown', workload: '', families: [], tested: [], trouble, sentence };
}
