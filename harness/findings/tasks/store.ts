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
import { findDecidingCheck, namedFailures } from '../../store/results.ts';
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
  /** The results directory. */
  readonly store: string;
  /** On real clusters: the directory of each run, by its seed. */
  readonly directories?: ReadonlyMap<string, string> | undefined;
}

/** Each stored run costs a rerun. So many symptoms come from messages that vary, and an interrupted user is waiting. */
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

/** @param names the failures of all symptoms, which a smaller run may show as well */
async function storeSymptom(
  symptom: TriagedSymptom,
  names: readonly string[],
  context: StoreContext,
): Promise<StoredFailure> {
  const { store, directories } = context;
  const { key, witness } = symptom;
  const name = formatFailure(key);
  const { symptoms, failure: deciding } = witness.outcome;
  const decides = symptoms === undefined || symptoms.names[0] === name;
  const failure = decides ? deciding : { kind: key.check, summary: name };
  // With known failures, a run of node programs would no longer end at its broken assertion.
  const isAsFound = decides && witness.scenario.keepsGoing !== true;
  const scenario = isAsFound
    ? witness.scenario
    : setAside(witness.scenario, [...(symptoms?.names ?? []), ...names], symptom);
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
function setAside(scenario: Scenario, others: readonly string[], symptom: TriagedSymptom): Scenario {
  const known = [...new Set([...(scenario.known ?? []), ...others])].filter((one) => !isNamed(symptom, one));
  // The rest of a run would only cost time. Other failures get their names when the run is over.
  const stops = symptom.key.check === INVARIANTS && scenario.keepsGoing === true;
  return { ...scenario, ...(known.length > 0 && { known }), ...(stops && { failFast: true }) };
}

/** A real run cannot be made again. So a further symptom in it gets a copy, whose results begin with that failure. */
async function copyRun(from: string, name: string, { store, testbed }: StoreContext): Promise<string> {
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
