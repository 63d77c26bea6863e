/**
 * What a search for races was asked to do, and what it found. The history of such a run has the report as one entry.
 * A checker turns it into a verdict, and the pages draw it.
 */
import { sum } from '../../base/collections.ts';
import type { JsonObject } from '../../base/json.ts';
import { plural } from '../../base/words.ts';
import type { CodePlace } from '../code-place.ts';
import { type Finding, groupByCause, type KeptFinding } from '../../findings/finding.ts';
import type { FindingKey } from '../../findings/key.ts';
import type { History } from '../operation.ts';
import type { StatementKind } from './statement.ts';

/** The name of the workload, of its checker, and of the report's entry in the history. */
export const RACES = 'races';

export interface RaceSettings {
  /** The real time that the search may take. */
  readonly budgetMs: number;
  /** The shell command whose requests are recorded, or `true` if a person sends them. Absent without recording. */
  readonly record?: string | true;
  /** The shell command of the tests, if the application runs inside the tests that send the requests. */
  readonly tests?: string;
  /** With `tests`: a shell command that replaces the target's `migrate`. */
  readonly migrate?: string;
  /** With `tests`: the PostgreSQL URL that is written in the tests' code. */
  readonly database?: string;
  /** The test services that copies of requests may reach, such as `localhost:1025`, and the paths they may change. */
  readonly allow?: readonly string[];
  /**
   * Limits the search to these pairs of requests. If a list has only one name, the search tests that request under
   * faults, and races it against its own background jobs.
   */
  readonly only?: readonly (readonly string[])[];
  /** Limits the search to one of `count` parts of the pairs. `index` begins at 1. */
  readonly part?: { readonly index: number; readonly count: number };
  /** Whether warnings fail the run. */
  readonly strict?: boolean;
  /** The tables or columns that a replay's requests must change. Otherwise the replay cannot pass. */
  readonly mustChange?: readonly string[];
}

export interface RequestOutcome {
  readonly type: 'ok' | 'refused' | 'failed';
  /** Why it was refused, or has failed. */
  readonly message?: string;
  /** For a request of a finding that has failed: the exception in its instance's log, in one line. */
  readonly exception?: string;
}

export interface RaceStatement {
  /** The position of its request among those of the trial. Older results lack it for a worker's statement. */
  readonly by?: number;
  /** Whether it belongs to a job of that request. */
  readonly isJob?: boolean;
  readonly instance: string;
  readonly service: string;
  /** Shortened, and without passwords. */
  readonly text: string;
  /** Absent in the results of older versions. */
  readonly kind?: StatementKind;
  /** The reply in a few words: `UPDATE 1`, `error: deadlock detected`. */
  readonly outcome: string;
  /**
   * - `held`: it was held while the other request ran. It is listed at the position where it was released.
   * - `held inside`: it wrote before the other request ran, and committed afterwards.
   * - `waited`: it waited for a lock.
   * - `broken`: its connection was broken before it reached the service.
   * - `reply lost`: its connection was broken after it had reached the service.
   * - `killed`: its process was killed before it reached the service.
   * - `left open`: it began a transaction that its request never ended.
   */
  readonly event?: 'held' | 'held inside' | 'waited' | 'broken' | 'reply lost' | 'killed' | 'left open';
  /** Whether it has read the outdated data on which its request has acted. It may be a write with a subquery. */
  readonly isStale?: boolean;
  /** The user's line that sent it. Known only for a Node application. */
  readonly place?: CodePlace;
}

/** The rows of one table in which a trial differs from the nearest serial order. Secrets are hidden. */
export interface RowDifference {
  readonly service: string;
  readonly table: string;
  /** The rows as the trial has left them. */
  readonly found: readonly JsonObject[];
  /** The rows as the serial order has left them. */
  readonly expected: readonly JsonObject[];
  /** The columns that differ, if both have the same rows. */
  readonly columns: readonly string[];
}

/** What is wrong with one trial. Trials with the same `kind` and `origin` have one cause. */
export interface Anomaly {
  readonly severity: 'failure' | 'warning';
  /** Such as `lost update`. */
  readonly kind: string;
  /** Where the data is wrong, such as `account.balance`. It has no values, and no text of a statement. */
  readonly origin: string;
  /** One line: "pay and pay at once left 2 rows in `payment`; one after the other, they leave 1". */
  readonly sentence: string;
  /** The usual fix for this pattern, in a sentence or two. */
  readonly remedy: string;
  readonly rows: readonly RowDifference[];
  /** The table, pattern of keys or call that it is about, if it is about one. */
  readonly table?: string;
  /** If no request reads its data: the entry of the target's `ignore` that leaves it out, such as `access_log`. */
  readonly ignore?: string;
}

export interface TestName {
  /** Relative to the directory in which splitbrain ran. */
  readonly file: string;
  /** With the titles of its suites. Empty for requests outside a test. */
  readonly title: string;
  /** What splitbrain has done to the test's data before the race, such as "after 3 more of its requests". */
  readonly setup?: string;
}

/** `orders.test.js > payments > pays once`. */
export function formatTest({ file, title, setup }: TestName): string {
  return [[file, title].filter(Boolean).join(' > '), setup].filter(Boolean).join(', ');
}

/** An anomaly that has occurred again after a fresh start. Its name is `races: <kind> [<origin>]`. */
export interface RaceFinding extends Anomaly {
  /** The requests of the trial that is shown: two, or one that has met a fault or its own jobs. */
  readonly requests: readonly string[];
  readonly outcomes: readonly RequestOutcome[];
  /** In the order in which they reached the services. */
  readonly statements: readonly RaceStatement[];
  /** The user's test that has sent the requests. */
  readonly test?: TestName;
  /** All pairs, or single requests, that have shown it. */
  readonly pairs: readonly (readonly string[])[];
  /** The finding that causes this one, if any. Reports group the two, but each must be listed as a known failure. */
  readonly cause?: Pick<Anomaly, 'kind' | 'origin'>;
}

export interface PairResult {
  readonly requests: readonly [string, string];
  /** `independent`: no statement of one conflicts with the other in a way that an order could show. */
  readonly state: 'passed' | 'independent' | 'warned' | 'failed' | 'unknown';
  /** The schedules in which a request was held as planned. */
  readonly schedules: number;
}

/** Why the search cannot pass. */
export interface UnknownReason {
  /** Empty if it concerns the whole search. */
  readonly requests: readonly string[];
  /** Names the requests, the likely cause and the remedy. */
  readonly sentence: string;
}

/** A difference that a rule of the judge has let pass (harness/races/judge/exemptions.ts). */
export interface RaceExcuse {
  readonly table: string;
  readonly rule: string;
  readonly reason: string;
}

export interface RaceReport {
  readonly requests: readonly string[];
  /** The pairs that were to be tried. One for which the budget was too short is `unknown`. */
  readonly pairs: readonly PairResult[];
  /** The trials in which a connection was broken. */
  readonly breaks: number;
  /** The trials with a lost reply, a killed process, or a request that races its jobs. Absent in older results. */
  readonly lostReplies?: number;
  readonly kills?: number;
  readonly jobSchedules?: number;
  readonly findings: readonly RaceFinding[];
  readonly doubts: readonly UnknownReason[];
  /** The columns that differ between equal serial runs, as `table.column`. */
  readonly noise: readonly string[];
  /** Absent in older results. */
  readonly excused?: readonly RaceExcuse[];
  /** The target's `ignore`. */
  readonly ignored?: readonly string[];
  /** The tables, patterns of keys and calls that the requests have changed when they ran serially. */
  readonly reached?: readonly string[];
  /** Inside tests: the routes that write the same table, and were never raced with each other. */
  readonly unpaired?: readonly { readonly requests: readonly [string, string]; readonly table: string }[];
  /** Remarks on what the search could not test. They do not change the verdict. */
  readonly notes: readonly string[];
}

/** The value of the history entry. It includes the settings that affect the verdict, because checkers get no plan. */
export type RaceEntry = RaceReport & Pick<RaceSettings, 'only' | 'part' | 'strict'>;

export function findRaceEntry(history: History): RaceEntry | undefined {
  const entry = history.findLast(({ process, f }) => process === 'nemesis' && f === RACES);
  return entry?.value as RaceEntry | undefined;
}

export interface Race extends Finding, Omit<RaceFinding, 'cause'> {
  /** Whether it fails the run. A warning does in a strict search. */
  readonly fails: boolean;
}

/** The findings of each cause. Failures come before warnings, among the groups and within each. */
export function groupRaces({ findings, strict = false }: Pick<RaceEntry, 'findings' | 'strict'>): Race[][] {
  const races = findings.map(({ cause, ...rest }): Race => ({
    ...rest,
    key: toKey(rest),
    cause: cause && toKey(cause),
    fails: strict || rest.severity === 'failure',
  }));
  const rankSeverity = ({ severity }: Race): number => Number(severity === 'warning');
  // Among causes of equal severity, those whose data no request reads come last.
  const rankCause = ([cause]: Race[]): number => 2 * rankSeverity(cause) + Number(cause.ignore !== undefined);
  return groupByCause(races, rankSeverity).sort((a, b) => rankCause(a) - rankCause(b));
}

/** Undefined unless the history has a search that has failed. */
export function listFailingRaces(history: History): KeptFinding[] | undefined {
  const entry = findRaceEntry(history);
  if (entry === undefined) return undefined;
  const failing = groupRaces(entry).flatMap((group) =>
    group.filter(({ fails }) => fails).map((race) => toKeptFinding(race, group[0], entry)),
  );
  return failing.length === 0 ? undefined : failing;
}

function toKeptFinding(race: Race, cause: Race, { reached }: RaceEntry): KeptFinding {
  const { key, requests, pairs, table = cause.table } = race;
  // A recorded request that has failed alone may need the starting state of its pair.
  const canReplayAsShown = pairs.some(({ length }) => length === requests.length);
  // A replay must change these tables to pass. So they exclude a table that only the race writes, such as one of
  // refunds, which stays untouched once the bug is fixed.
  const tables = reached?.filter((name) => name === table) ?? (table === undefined ? [] : [table]);
  return { key, requests: canReplayAsShown ? requests : (pairs.at(0) ?? requests), tables };
}

function toKey({ kind, origin }: Pick<Anomaly, 'kind' | 'origin'>): FindingKey {
  return { check: RACES, kind, origin };
}

export function countSchedules({ pairs, jobSchedules = 0 }: RaceReport): number {
  return jobSchedules + sum(pairs.map(({ schedules }) => schedules));
}

/** The faults beside broken connections, in words: `2 lost replies`. */
export function listFurtherFaults({ lostReplies = 0, kills = 0 }: RaceReport): string[] {
  const faults = lostReplies > 0 ? [plural(lostReplies, 'lost reply', 'lost replies')] : [];
  if (kills > 0) faults.push(plural(kills, 'kill'));
  return faults;
}

export function readRaceSettings({ races }: { readonly races?: RaceSettings }): RaceSettings {
  if (races === undefined) throw new TypeError('expected the plan of a search for races');
  return races;
}

export const hasCommand = ({ tests, record }: RaceSettings): boolean => typeof (tests ?? record) === 'string';

/** Facts such as `races of recorded requests` and `part 1 of 4`. */
export function describeRaceSettings(settings: RaceSettings): { facts: string[]; budgetMs: number } {
  const { record, only, part, strict, budgetMs } = settings;
  const facts = [record === undefined ? 'races' : 'races of recorded requests'];
  if (only !== undefined) facts.push('selected pairs only');
  if (part !== undefined) facts.push(`part ${part.index} of ${part.count}`);
  if (strict === true) facts.push('warnings fail');
  return { facts, budgetMs };
}

/** The line of an outdated read or of a leak, or else of the statement that was held or has met the fault. */
export function findPlace({ statements }: Pick<RaceFinding, 'statements'>): CodePlace | undefined {
  const placed = statements.filter(({ place }) => place !== undefined);
  const culprit = placed.find(({ isStale, event }) => isStale ?? event === 'left open');
  return (culprit ?? placed.find(({ event }) => event !== undefined && event !== 'waited'))?.place;
}

/** `rate:* (bookkeeping of the loser)`, one for each table. */
export function listExcused({ excused = [] }: Pick<RaceReport, 'excused'>): string[] {
  const tables = Map.groupBy(excused, ({ table }) => table);
  return [...tables].map(([table, excuses]) => `${table} (${excuses.map(({ rule }) => rule).join('; ')})`);
}
