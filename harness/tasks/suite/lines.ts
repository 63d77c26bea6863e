/** Turns the outcome of a run into a line of the journal, for simulated runs and for launched commands. */
import { relative, sep } from 'node:path';
import { EXIT } from '../../base/errors.ts';
import type { Outcome } from '../../explore/evaluate/evaluate.ts';
import { fatalName } from '../../history/failure-name.ts';
import { keepRelevant } from '../../run/checks/requirements.ts';
import { withMoreTime } from '../../history/time-up.ts';
import type { Scenario } from '../../run/repro/scenario.ts';
import { confirmedFamilies, claimedProperties, symptomsOf } from '../../store/results.ts';
import type { JournalEntry, RunLine } from '../../suite/journal.ts';
import type { Launched } from './launch.ts';

export type RunFacts = Omit<RunLine, 'line' | 'entry' | 'run' | 'seed' | 'ms'>;

const SENTENCE_MAX = 1000;

export function inStore(store: string, directory: string): string {
  return relative(store, directory).split(sep).join('/');
}

export function simulatedFacts(
  { claims, requires = [] }: JournalEntry,
  scenario: Scenario,
  outcome: Outcome,
): RunFacts {
  const { valid, failure, symptoms, unknown, confirmed = [], tested, asserted, covered } = outcome;
  return {
    valid,
    workload: scenario.workload,
    families: [...confirmed],
    succeeded: countSuccesses(outcome.counts),
    planned: valid === 'unknown' ? [...new Set(scenario.faults.map(({ plan }) => plan.family))] : undefined,
    tested: tested?.map((claim) => claims.indexOf(claim)),
    asserted,
    covered,
    failures: failure && [...(symptoms?.names ?? [fatalName(failure.kind, failure.summary)])],
    sentence: (symptoms?.sentence ?? failure?.summary ?? (unknown && withMoreTime(unknown, 'suite')))?.slice(
      0,
      SENTENCE_MAX,
    ),
    shown: keepRelevant(outcome.shown ?? { met: [] }, requires),
    trouble: outcome.harnessFailed === true ? 'harness' : undefined,
  };
}

export function launchedFacts(
  { claims, requires = [] }: JournalEntry,
  { run, code, error }: Launched,
  store: string,
): RunFacts {
  if (run === undefined) return troubleFacts(code === EXIT.usage ? 'usage' : 'harness', error);
  const { directory, plan, results, asserted } = run;
  const { valid, faults, harnessProblems } = results;
  const symptoms = valid === false ? symptomsOf(results) : undefined;
  const problem = harnessProblems.at(0);
  const doubt =
    problem === undefined
      ? withMoreTime(results.summary, 'suite')
      : `${problem.title}: ${problem.explanation}`;
  return {
    valid,
    workload: plan.workload,
    families: confirmedFamilies(faults),
    succeeded: countSuccesses(results.counts),
    tested:
      valid === true ? claimedProperties(results, true).map((claim) => claims.indexOf(claim)) : undefined,
    asserted,
    failures: symptoms && [...symptoms.names],
    sentence:
      valid === true && problem === undefined
        ? undefined
        : (symptoms?.sentence ?? doubt).slice(0, SENTENCE_MAX),
    shown: keepRelevant(results.shown ?? { met: [] }, requires),
    trouble: problem && 'harness',
    directory: inStore(store, directory),
  };
}

function countSuccesses(counts: Outcome['counts'] = {}): Record<string, number> {
  return Object.fromEntries(Object.entries(counts).map(([f, { ok }]) => [f, ok]));
}

export function troubleFacts(trouble: 'harness' | 'usage', message: string): RunFacts {
  return { valid: 'unknown', workload: '', families: [], trouble, sentence: message.slice(0, SENTENCE_MAX) };
}
