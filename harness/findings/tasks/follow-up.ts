/**
 * Gives each finding a stored run, a report and a smallest repro. Reports and shrinking are about the failure that
 * decides a run, so the run's other failures are listed as known. All findings are stored before the first is shrunk,
 * because the user may stop the command.
 */
import { cpSync } from 'node:fs';
import { basename } from 'node:path';
import type { SearchFinding } from '../../../reports/index.ts';
import { messageOf } from '../../base/errors.ts';
import { joinFindings, listTriggers } from '../search/join.ts';
import { withoutAnyFault, listPlannedKinds, listSuspectedFaults } from '../search/scenarios.ts';
import type { TriagedFinding } from '../search/failure-record.ts';
import { INVARIANTS } from '../../history/external/background.ts';
import { failureName } from '../../history/failure-name.ts';
import { isNamed } from '../finding.ts';
import { formatFailure, formatName, hasFaults } from '../key.ts';
import type { Scenario } from '../../run/repro/scenario.ts';
import { createRun } from '../../run/new-run.ts';
import { loadRun } from '../../store/load.ts';
import { findDecidingCheck, namedFailures, symptomsOf } from '../../store/results.ts';
import { followUp } from '../../tasks/failure/follow-up.ts';
import type { ShrunkFailure } from '../../tasks/failure/shrink.ts';
import {
  type FailureContext,
  type StoredFailure,
  keepRepro,
  storeFailure,
  updateReports,
  locateFailure,
} from '../../tasks/failure/store.ts';
import { summarizeFailure } from '../../tasks/failure/summary.ts';

/** Limits for shrinking, in real time: for each failure, and for all together. */
export interface ShrinkTimes {
  readonly eachMs: number;
  readonly allMs: number;
}

export interface FindingsContext extends FailureContext {
  /** The results directory. */
  readonly store: string;
  /** On real clusters: the directory of each run, by its seed. */
  readonly directories?: ReadonlyMap<string, string> | undefined;
  /** Absent: nothing is shrunk. */
  readonly shrinking?: ShrinkTimes | undefined;
}

/** Each stored run costs a rerun. So many findings come from messages that vary, and an interrupted user is waiting. */
const STORED_MAX = { usual: 50, interrupted: 3 };

export async function followUpFindings(
  findings: readonly TriagedFinding[],
  context: FindingsContext,
): Promise<SearchFinding[]> {
  const { shrinking, watch, runtime } = context;
  const names = findings.flatMap(({ key, also = [] }) => [formatFailure(key), ...also]);
  const stored = new Map<TriagedFinding, StoredFailure>();
  for (const finding of findings) {
    if (stored.size >= STORED_MAX[watch.signal.aborted ? 'interrupted' : 'usual']) break;
    try {
      stored.set(finding, await storeFinding(finding, names, context));
    } catch (error) {
      watch.observer.phase(`the run of "${formatName(finding.key)}" could not be saved: ${messageOf(error)}`);
    }
  }
  const listed: (Omit<TriagedFinding, 'witness'> & Pick<SearchFinding, 'example'>)[] = [];
  let leftMs = shrinking?.allMs ?? 0;
  for (const [at, finding] of findings.entries()) {
    const { witness, ...fields } = finding;
    const run = stored.get(finding);
    if (run === undefined) {
      listed.push(fields);
      continue;
    }
    // Later findings get the time that earlier ones did not need.
    const shareMs = Math.max(1, leftMs / Math.max(1, stored.size - at));
    const budgetMs = shrinking && Math.min(shrinking.eachMs, shareMs);
    const failure = await followUp(run, { ...context, budgetMs });
    leftMs -= failure.shrunk?.tookMs ?? 0;
    const example = {
      ...summarizeFailure(failure, runtime),
      seed: witness.seed,
      after: witness.after,
      names: run.record && symptomsOf(run.record.results)?.names,
    };
    listed.push({ ...fields, ...correctNeeds(finding, failure.shrunk, context), example });
  }
  return joinFindings(listed).map(({ key, ...rest }) => ({
    name: formatName(key),
    failure: formatFailure(key),
    ...rest,
  }));
}

/** A smallest run that fails without a fault that seemed to be needed has the last word. */
function correctNeeds(
  finding: TriagedFinding,
  shrunk: ShrunkFailure | undefined,
  { testbed, runtime }: FindingsContext,
): Partial<TriagedFinding> {
  if (shrunk?.outcome.symptoms?.names[0] !== formatFailure(finding.key)) return {};
  if (withoutAnyFault(shrunk.scenario) === shrunk.scenario)
    return { needs: [], triggers: undefined, isProved: true };
  const left = listSuspectedFaults(listPlannedKinds(shrunk.scenario), testbed.families);
  // Other runs of a finding with several triggers had other faults.
  if (listTriggers(finding).length > 1 || !hasFaults(finding.needs, left)) return {};
  const isProved = finding.isProved || (runtime.simulates === true && shrunk.isProved === true);
  return { needs: left, isProved: isProved && left.length > 0 };
}

/** @param names the failures of all findings, which a smaller run may show as well */
async function storeFinding(
  finding: TriagedFinding,
  names: readonly string[],
  context: FindingsContext,
): Promise<StoredFailure> {
  const { store, directories } = context;
  const { key, witness } = finding;
  const name = formatFailure(key);
  const { symptoms, failure: deciding } = witness.outcome;
  const decides = symptoms === undefined || symptoms.names[0] === name;
  const failure = decides ? deciding : { kind: key.check, summary: name };
  // With known failures, a run of node programs would no longer end at its broken assertion.
  const isAsFound = decides && witness.scenario.keepsGoing !== true;
  const scenario = isAsFound
    ? witness.scenario
    : setAside(witness.scenario, [...(symptoms?.names ?? []), ...names], finding);
  const real = directories?.get(witness.seed);
  const directory = real === undefined || decides ? real : await copyRun(real, name, context);
  const stored = await storeFailure({ scenario, failure, directory }, { store }, context);
  const own = stored.record && findDecidingCheck(stored.record.results, false);
  if (decides || own === undefined) return stored;
  if (real === undefined)
    keepRepro(stored.directory, { scenario, failure: own, ...(await locateFailure(context.runtime)) });
  return { ...stored, failure: own };
}

/** The scenario in which these failures are known, except the one that is to decide. */
function setAside(scenario: Scenario, others: readonly string[], finding: TriagedFinding): Scenario {
  const known = [...new Set([...(scenario.known ?? []), ...others])].filter((one) => !isNamed(finding, one));
  // The rest of a run would only cost time. Other failures get their names when the run is over.
  const stops = finding.key.check === INVARIANTS && scenario.keepsGoing === true;
  return { ...scenario, ...(known.length > 0 && { known }), ...(stops && { failFast: true }) };
}

/** A real run cannot be made again. So a further finding in it gets a copy, whose results begin with that failure. */
async function copyRun(from: string, name: string, { store, testbed }: FindingsContext): Promise<string> {
  const record = await loadRun(from);
  const { directory } = createRun(store, testbed.target.name, record.plan.seed);
  cpSync(from, directory, { recursive: true, filter: (path) => basename(path) !== 'data' });
  const toFront = <T>(items: readonly T[], isOwn: (item: T) => boolean): T[] =>
    items.toSorted((a, b) => Number(isOwn(b)) - Number(isOwn(a)));
  const checks = toFront(record.results.checks, (check) => namedFailures(check).includes(name)).map(
    (check) => ({
      ...check,
      problems: toFront(check.problems, (problem) => failureName(check.checker, problem) === name),
    }),
  );
  await updateReports(
    { directory, record: { ...record, results: { ...record.results, checks } } },
    undefined,
  );
  return directory;
}
