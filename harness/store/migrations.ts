/**
 * Turns the files of every earlier release into today's formats. Each reader of runs, repros, regressions and journals
 * calls a function here before it validates the data, so no other code knows of older forms. No file is rewritten.
 *
 * The input is not validated yet, so a migration leaves alone what it does not recognise. It also leaves today's
 * format unchanged. It never invents what the run did not have: a missing `audit` can mean that shrinking removed it.
 */
import { existsSync } from 'node:fs';
import { type Json, type JsonObject, isJsonObject } from '../base/json.ts';
import { locateInPackage } from '../base/version.ts';
import { parseName } from '../findings/key.ts';

/**
 * The version of the *engine*, the code that performs a run. Raise it in a release whose simulated runs have other
 * timing or other random choices than those of the previous release. Files without a stamp have version 0.
 */
export const ENGINE = 1;

/** Raise this when an older release could not read a journal. */
export const JOURNAL_VERSION = 2;

/** The content of `test.json`. */
export const migratePlan = forObjects((plan) => {
  // The oldest plans have only the command line: `npx splitbrain <name> …`.
  const [, , name = '', ...words] = typeof plan['command'] === 'string' ? plan['command'].split(' ') : [];
  const flags = { failFast: words.includes('--fail-fast'), schedule: words.includes('--schedule') };
  return { invocation: { name, ...flags }, ...migrateRunFields(withEngineVersion(plan), 'schedule') };
});

/** The content of a `repro.json`, or of a regression. */
export const migrateRepro = forObjects((repro) => {
  const { scenario, certain, findings } = repro;
  // Older releases could name an event in a client, where the debugger cannot stop.
  const isInClient = isJsonObject(certain) && certain['isAnswer'] === true;
  return {
    ...omit(withEngineVersion(repro), isInClient ? ['certain'] : []),
    ...(isJsonObject(scenario) && { scenario: migrateRunFields(scenario, 'faults') }),
    ...(isJsonObject(findings) && { details: addTables(findings, repro['details']) }),
  };
});

/** Migrates the description of a run: the scenario of a repro, or the plan of a run, whose faults are in `schedule`. */
function migrateRunFields(run: JsonObject, faultsField: 'faults' | 'schedule'): JsonObject {
  const { target, settings, [faultsField]: faults } = run;
  return {
    ...omit(run, DROPPED_RUN_FIELDS),
    ...(typeof target === 'string' && { target: followMovedExample(target) }),
    ...(isJsonObject(settings) && { settings: omit(settings, ['rules', 'http']) }),
    ...(Array.isArray(faults) && { [faultsField]: faults.map(migrateScheduled) }),
  };
}

/** Each of these fields chose between an older behaviour of the engine and today's, or had no effect. */
const DROPPED_RUN_FIELDS = ['leftOut', 'rules', 'probesAside', 'awaitsInjections', 'followsLeader'];

/** A fault in an old chain of failovers, whose times stretched with `until.unitMs`, becomes a plain held fault. */
const migrateScheduled = forObjects(({ until, ...fault }) => ({
  ...fault,
  ...(isJsonObject(until) && { until: omit(until, ['unitMs', 'needsAllReady']) }),
  plan: migrateFault(fault['plan']),
}));

/** By fault family: the parameters that chose between an older behaviour and today's. */
const DROPPED_PARAMETERS = new Map([
  ['statements', ['doubtful', 'turns']],
  ['crash-point', ['inBackground']],
  ['slow-link', ['sized']],
  ['packets', ['sized']],
  ['disk', ['sized']],
]);

/** A fault with its family and parameters: the plan of a scheduled fault, or an entry of a run's `faults.json`. */
export const migrateFault = forObjects((fault) => {
  const { family, parameters } = fault;
  const dropped = DROPPED_PARAMETERS.get(family as string);
  return dropped && isJsonObject(parameters) ? { ...fault, parameters: omit(parameters, dropped) } : fault;
});

/** The content of `results.json`. */
export const migrateResults = forObjects((results) => {
  const withFaults = (run: JsonObject): JsonObject => mapField(run, 'faults', forItems(migrateFaultRecord));
  const migrateDiagnosis = forObjects((diagnosis) =>
    mapField(withFaults(diagnosis), 'certain', migrateCertain),
  );
  return mapField(withFaults(results), 'diagnosis', migrateDiagnosis);
});

/** One line of `running.jsonl`. */
export const migrateFacts = forObjects((facts) => mapField(facts, 'faults', forItems(migrateFaultRecord)));

/** Older holds name no victims. The victim is the leader, or else the node in the fault's kind, as in `kill:n2`. */
const migrateFaultRecord = forObjects((fault) => {
  const addVictims = forObjects((hold) => ({ victims: [hold['leader'] ?? fault['kind']], ...hold }));
  return mapField(fault, 'hold', addVictims);
});

/** Reruns were once judged by one `invariant`. A rerun that breaks an invariant fails, so the counts still hold. */
const migrateCertain = forObjects((certain) =>
  mapField(mapField(omit(certain, ['invariant']), 'event', migrateEvent), 'earlier', forItems(migrateEvent)),
);

/** A client's handling of a node's response was a kind of event of its own. */
const migrateEvent = forObjects((event) => {
  const { what, node, name } = event;
  if (what !== 'answer' || typeof name !== 'string') return event;
  return { ...event, node: 'a client', what: 'message', name: `the response to ${name}`, from: node };
});

/** The examples in `targets/external` were in `targets/outside`. A project may have its own folder of that name. */
function followMovedExample(target: string): string {
  return target.replace(/\btargets\/outside\/(.+)$/, (path, name: string) =>
    existsSync(locateInPackage(`targets/external/${name}`)) ? `targets/external/${name}` : path,
  );
}

/**
 * Gives each finding of `races` the tables that its requests must change. An older file lists none, so the origin in
 * the finding's name is used: `item.stock` in `races: lost update [item.stock]`. An invariant or a request is no table.
 */
function addTables(findings: JsonObject, details: Json | undefined): JsonObject {
  const entries = Object.entries(findings).map(([name, requests]): [string, Json] => {
    const { kind, origin = '' } = parseName(name);
    const isRequest = Array.isArray(requests) && requests.includes(origin);
    const tables = origin === '' || kind === 'violated invariant' || isRequest ? [] : [origin];
    return [name, { tables, ...asObject(asObject(details)[name]) }];
  });
  return Object.fromEntries(entries);
}

/** The lines of a journal, with its header first. */
export function migrateJournal([header, ...lines]: readonly Json[]): Json[] {
  if (!isJsonObject(header) || !Array.isArray(header['entries'])) return [header, ...lines];
  const entries = header['entries'].map(asObject);
  const isFirstVersion = header['splitbrainGate'] === 1;
  const migrateLine = forObjects((line) => {
    const entry = entries.at(Number(line['entry']));
    if (entry === undefined || line['line'] !== 'run') return line;
    // A run that does not list the claims that it has tested must not make any of them look untested.
    const tested = Array.isArray(entry['claims']) ? [...entry['claims'].keys()] : [];
    return { tested, ...(isFirstVersion && { shown: inferShown(line, entry) }), ...line };
  });
  const withRequirements = entries.map((entry) => ({
    requires: entry['needsFault'] === true ? ['run', 'fault'] : ['run'],
    ...entry,
  }));
  const migrated = { ...header, splitbrainGate: JOURNAL_VERSION, entries: withRequirements };
  return [isFirstVersion ? migrated : header, ...lines.map(migrateLine)];
}

/** The requirements that a run has met, in the words of run/checks/requirements.ts. */
function inferShown({ valid, families, unproven }: JsonObject, { kind }: JsonObject): Json {
  const met = Array.isArray(families) && families.length > 0 ? ['fault'] : [];
  // `unproven` says why the run of a regression does not count.
  if (typeof unproven === 'string') return { met, obstacles: { run: unproven } };
  return { met: kind === 'regression' || valid !== 'unknown' ? [...met, 'run'] : met };
}

function withEngineVersion(file: JsonObject): JsonObject {
  const { versions } = file;
  return isJsonObject(versions) ? { ...file, versions: { engine: 0, ...versions } } : file;
}

/** Turns a migration of objects into one that leaves every other value as it is. */
function forObjects(migrate: (object: JsonObject) => JsonObject): (value: unknown) => Json {
  return (value) => (isJsonObject(value) ? migrate(value) : (value as Json));
}

/** Turns a migration of one item into one of a list, or of all values of an object. */
function forItems(migrate: (item: Json) => Json): (items: Json) => Json {
  const migrateValues = forObjects((items) =>
    Object.fromEntries(Object.entries(items).map(([name, item]) => [name, migrate(item)])),
  );
  return (items) => (Array.isArray(items) ? items.map(migrate) : migrateValues(items));
}

function mapField(object: JsonObject, name: string, migrate: (value: Json) => Json): JsonObject {
  return Object.hasOwn(object, name) ? { ...object, [name]: migrate(object[name]) } : object;
}

function asObject(value: Json | undefined): JsonObject {
  return isJsonObject(value) ? value : {};
}

function omit(object: JsonObject, names: readonly string[]): JsonObject {
  return Object.fromEntries(Object.entries(object).filter(([name]) => !names.includes(name)));
}
