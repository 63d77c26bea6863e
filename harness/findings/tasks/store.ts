/**
 * Stores a run for each symptom of a search. Reports and shrinking are about the failure that decides a run, so the
 * run's other failures are listed as known.
 */
import { cpSync } from 'node:fs';
import { basename } from 'node:path';
import { messageOf } from '../../base/errors.ts';
import { INVARIANTS } from '../../history/external/background.ts';
import { failureName } from '../../history/failure-name.ts';
import { createRun } from '../../run/new-run.ts';
import type { Scenario } from '../../repro/run/scenario.ts';
import { loadRun } from '../../store/load.ts';
import { findDecidingCheck, nameFailuresOfCheck } from '../../store/results.ts';
import {
  type FailureContext,
  type StoredFailure,
  keepRepro,
  storeFailure,
  updateReports,
  locateFailure,
} from '../../tasks/failure/store.ts';
import { isNamed } from '../finding.ts';
import { formatFailure, formatName } from '../key.ts';
import type { TriagedSymptom } from '../search/failure-record.ts';
import { groupSymptoms } from '../search/group.ts';

export interface StoreContext extends FailureContext {
  readonly store: string;
  /** On real clusters: the directory of each run, by its seed. */
  readonly directories?: ReadonlyMap<string, string> | undefined;
}

/** Each stored run costs a rerun. More symptoms than this come only from messages that vary from run to run. */
const STORED_MAX = { usual: 50, interrupted: 3 };

/** The first symptom of each finding comes first, in case not all can be stored. */
export async function storeSymptoms(
  symptoms: readonly TriagedSymptom[],
  runCount: number,
  context: StoreContext,
): Promise<Map<TriagedSymptom, StoredFailure>> {
  const { watch } = context;
  const names = symptoms.map(({ key }) => formatFailure(key));
  const firsts = groupSymptoms(symptoms, runCount).map(({ members }) => members[0].symptom);
  const stored = new Map<TriagedSymptom, StoredFailure>();
  for (const symptom of new Set([...firsts, ...symptoms])) {
    if (stored.size >= STORED_MAX[watch.signal.aborted ? 'interrupted' : 'usual']) break;
    try {
      stored.set(symptom, await storeSymptom(symptom, names, context));
    } catch (error) {
      watch.observer.phase(`the run of "${formatName(symptom.key)}" could not be saved: ${messageOf(error)}`);
    }
  }
  return stored;
}

/** @param names the failures of all symptoms. They are listed as known, because a shrunk run may show them too. */
async function storeSymptom(
  symptom: TriagedSymptom,
  names: readonly string[],
  context: StoreContext,
): Promise<StoredFailure> {
  const { store, directories } = context;
  const { key, witness } = symptom;
  const name = formatFailure(key);
  const { symptoms, failure: deciding } = witness.outcome;
  const decidesRun = symptoms === undefined || symptoms.names[0] === name;
  const failure = decidesRun ? deciding : { kind: key.check, summary: name };
  // With known failures, a run of node programs would no longer end at its broken assertion. So they are added only
  // if the run needs them.
  const needsNoChange = decidesRun && witness.scenario.keepsGoing !== true;
  const scenario = needsNoChange
    ? witness.scenario
    : withOthersKnown(witness.scenario, [...(symptoms?.names ?? []), ...names], symptom);
  const realDirectory = directories?.get(witness.seed);
  const needsCopy = realDirectory !== undefined && !decidesRun;
  const directory = needsCopy ? await copyRun(realDirectory, name, context) : realDirectory;
  const stored = await storeFailure({ scenario, failure, directory }, { store }, context);

  // The stored run has the real summary of the failure, in place of its name.
  const storedFailure = stored.record && findDecidingCheck(stored.record.results, false);
  if (decidesRun || storedFailure === undefined) return stored;
  if (realDirectory === undefined)
    keepRepro(stored.directory, {
      scenario,
      failure: storedFailure,
      ...(await locateFailure(context.runtime)),
    });
  return { ...stored, failure: storedFailure };
}

function withOthersKnown(scenario: Scenario, others: readonly string[], symptom: TriagedSymptom): Scenario {
  const known = [...new Set([...(scenario.known ?? []), ...others])].filter(
    (name) => !isNamed(symptom, name),
  );
  // A run can stop at a violated invariant, whose name is known at once. Other failures are named only after the run.
  const canStop = symptom.key.check === INVARIANTS && scenario.keepsGoing === true;
  return { ...scenario, ...(known.length > 0 && { known }), ...(canStop && { failFast: true }) };
}

/** A real run cannot be made again. So a further symptom in it gets a copy, whose results begin with that failure. */
async function copyRun(from: string, name: string, { store, testbed }: StoreContext): Promise<string> {
  const record = await loadRun(from);
  const { directory } = createRun(store, testbed.target.name, record.plan.seed);
  cpSync(from, directory, { recursive: true, filter: (path) => basename(path) !== 'data' });
  const toFront = <T>(items: readonly T[], isWanted: (item: T) => boolean): T[] =>
    items.toSorted((a, b) => Number(isWanted(b)) - Number(isWanted(a)));
  const checks = toFront(record.results.checks, (check) => nameFailuresOfCheck(check).includes(name)).map(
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
