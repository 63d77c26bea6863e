/**
 * Names the cause of a race by its pattern and its table. Wrong data spreads: a voucher that is redeemed twice also
 * leaves two gifts and two lines of an audit. So each difference gives a suspect, and the table that the requests have
 * read to make their decision comes first.
 */
import { getOrInsert } from '../../base/collections.ts';
import { equal } from '../../base/json.ts';
import type { Anomaly } from '../../history/external/races.ts';
import { type Observation, isOk, listStatements } from '../observation/observation.ts';
import {
  type InTable,
  type Mismatch,
  type Row,
  filterTable,
  findRow,
  hasTable,
  isDeleted,
  isExtraRow,
  isInserted,
  isSameTable,
} from '../observation/state.ts';
import {
  type ObservedStatement,
  hasFailed,
  isRead,
  listUsedTables,
  mayRead,
  reads,
  writes,
} from '../observation/statement.ts';
import { hasMask } from '../observation/words.ts';
import type { Evidence } from './evidence.ts';
import { findLastChangedRead, findStaleRead } from './stale-read.ts';

/** From the most telling kind to the least. */
const KINDS = [
  'orphaned row',
  'used twice',
  'stale check',
  'lost update',
  'limit exceeded',
  'phantom row',
  'duplicate row',
  'write skew',
  'repeated call',
  'inconsistent data',
] as const;
type Kind = (typeof KINDS)[number];

const SAMPLES_MAX = 20;
/** Such as `7` or `INV-0007`. Two rows with one longer text have only copied the same old state. */
const NUMBERED = /^"[\w/-]{0,20}\d"$/;
const ID_COLUMN = /id$/i;

export interface Cause {
  readonly kind: Kind;
  readonly row: Row;
  readonly column?: string | undefined;
  /** For a lost update or an exceeded limit: the wrong columns that both requests write. */
  readonly contestedColumns?: readonly string[];
  /** For an orphaned row: the column that refers to the deleted row. */
  readonly reference?: string | undefined;
  /** Present if the row was written correctly, but after a stale read of this table. The cause is named after it. */
  readonly checked?: InTable;
  /** Whether a request reads the table before a serial order refuses it. */
  readonly isChecked?: boolean;
  /** Other readings of the same difference, by which releases have named it. */
  readonly formerly?: readonly Cause[];
}

/** The evidence, with the checks that the race has got around. */
interface Race extends Evidence {
  /** Whether fewer requests succeed in a serial order than in the trial. */
  readonly isRefused: boolean;
  /** The queries of the requests that a serial order turns away. */
  readonly checks: readonly ObservedStatement[];
}

export function nameCause({ kind, row, column, checked }: Cause): Pick<Anomaly, 'kind' | 'origin'> {
  const hasColumn = column !== undefined && row.kind === 'row';
  return { kind, origin: checked?.table ?? (hasColumn ? `${row.table}.${column}` : row.table) };
}

/** The likeliest first. Empty only if there is no mismatch, and no row that both requests claim. */
export function listCauses(evidence: Evidence, mismatches: readonly Mismatch[]): Cause[] {
  const { trial, serialRuns } = evidence;
  const isQuery = ({ footprint }: ObservedStatement): boolean => footprint.reads.length > 0;
  const checksByRefusal = serialRuns.flatMap((run) =>
    run.outcomes.flatMap((outcome, position) =>
      isOk(outcome) ? [] : [listStatements(run, position).filter(isQuery)],
    ),
  );
  const countSuccesses = ({ outcomes }: Observation): number => outcomes.filter(isOk).length;
  const isRefused = serialRuns.some((run) => countSuccesses(run) < countSuccesses(trial));
  const race = { ...evidence, isRefused, checks: checksByRefusal.flat() };
  const isDoneTwice = isRefused || mismatches.some(isExtraRow);
  const hasOnlyCalls = mismatches.length > 0 && mismatches.every(({ row }) => row.kind === 'call');
  const claims = isDoneTwice && !hasOnlyCalls ? listClaims(race) : [];
  const suspects = [
    ...claims,
    ...joinDuplicates(sample(mismatches).map((mismatch) => classify(mismatch, race))),
  ];
  // The last check of a request is the check that refuses it.
  const lastChecks = checksByRefusal.flatMap((checks) => checks.slice(-1));
  const isDecisive = ({ kind, row }: Cause): boolean => {
    if (kind === 'orphaned row') return true;
    return row.kind !== 'key' && lastChecks.some((check) => reads(check, row));
  };
  const rank = (cause: Cause): number => (isDecisive(cause) ? 0 : KINDS.length) + KINDS.indexOf(cause.kind);
  // Comments and feeds, which only follow the cause, tend to have more columns than it has.
  const width = ({ row }: Cause): number => Object.keys(row.after ?? row.before ?? {}).length;
  const byName = (a: Cause, b: Cause): number => (nameCause(a).origin < nameCause(b).origin ? -1 : 1);
  suspects.sort((a, b) => rank(a) - rank(b) || width(a) - width(b) || byName(a, b));
  return dropNoise(suspects, claims, evidence).map((cause) => ({
    ...blameCheck(cause, evidence),
    isChecked: race.checks.some((check) => reads(check, cause.row)),
  }));
}

/**
 * A time that was null may tell that a voucher is used, or only when a row was last touched. So a claim of a column
 * with noise gives way to other causes, unless the requests check that column, or check nothing else.
 */
function dropNoise(ranked: readonly Cause[], claims: readonly Cause[], evidence: Evidence): readonly Cause[] {
  const noisy = claims.filter(({ row, column = '' }) => hasMask(row.cells.get(column) ?? ''));
  if (noisy.length === 0) return ranked;
  const queries = evidence.trial.sent.filter(isRead);
  const unchecked = noisy.filter(
    ({ row, column = '' }) =>
      !queries.some((query) => reads(query, row) && query.traits.operands?.includes(column.toLowerCase())),
  );
  const staleRead = findStaleRead(evidence);
  const isNoise = ({ row }: Cause): boolean =>
    (staleRead !== undefined && !mayRead(staleRead, row)) ||
    ranked.some(
      (other) => !unchecked.includes(other) && isSameTable(other.row, row) && other.row.id === row.id,
    );
  const dropped = unchecked.filter(isNoise);
  const kept = ranked.filter((cause) => !dropped.includes(cause));
  if (kept.length === 0) return ranked;
  const findHeir = (claim: Cause): Cause | undefined =>
    claim === ranked[0] ? kept[0] : kept.find(({ row }) => isSameTable(row, claim.row));
  return kept.map((cause) => {
    const formerly = [...(cause.formerly ?? []), ...dropped.filter((claim) => findHeir(claim) === cause)];
    // Nothing tells `used_at` from `updated_at` if a request sets both.
    const isAmbiguous =
      unchecked.includes(cause) && unchecked.filter(({ row }) => row === cause.row).length > 1;
    return isAmbiguous
      ? { ...cause, column: undefined, formerly: [cause, ...formerly] }
      : { ...cause, formerly };
  });
}

/** An atomic `n = n + 500` loses no update. If its result is wrong, the read that let it happen is the cause. */
function blameCheck(cause: Cause, evidence: Evidence): Cause {
  const { row, contestedColumns = [] } = cause;
  const writers = evidence.trial.sent.filter((statement) => writes(statement, row));
  const increments = writers.flatMap(({ traits }) => traits.increments ?? []);
  // A command of Redis names no column.
  const overwritten = writers.flatMap(({ reading }) =>
    Object.keys(reading.sets ?? {}).map((name) => name || 'value'),
  );
  const isAtomic = (name: string): boolean => increments.includes(name) && !overwritten.includes(name);
  if (contestedColumns.length === 0 || !contestedColumns.every((name) => isAtomic(name.toLowerCase())))
    return cause;
  const blamed = blameRead(cause, findStaleRead(evidence, row));
  const former = blameRead(cause, findLastChangedRead(evidence));
  if (equal(nameCause(blamed), nameCause(former))) return blamed;
  return { ...blamed, formerly: [...(blamed.formerly ?? []), former] };
}

function blameRead(cause: Cause, staleRead: ObservedStatement | undefined): Cause {
  const { row, column } = cause;
  const checked = staleRead && (reads(staleRead, row) ? row : listUsedTables(staleRead).at(0));
  const formerly = [cause, ...(cause.formerly ?? [])];
  if (checked !== undefined && checked !== row)
    return { kind: 'stale check', row, column, checked, formerly };
  if (cause.kind === 'limit exceeded') return cause;
  return { kind: checked === undefined ? 'inconsistent data' : 'stale check', row, column, formerly };
}

/** The rows that each request alone uses up or moves to another state. The data may look right afterwards. */
function listClaims({ aloneStates, found, isRefused }: Race): Cause[] {
  return sample(aloneStates[0]).flatMap((row): Cause[] => {
    const ofOther = isInserted(row) ? undefined : findRow(aloneStates[1], row);
    if (ofOther === undefined) return [];
    const deletions = [row, ofOther].filter(isDeleted).length;
    if (deletions > 0) return [{ kind: deletions === 2 ? 'used twice' : 'stale check', row }];
    return [...row.cells.keys()]
      .filter((column) => ofOther.cells.has(column))
      .flatMap((column): Cause[] => {
        const was = row.before?.[column];
        if (was === null || typeof was === 'boolean') return [{ kind: 'used twice', row, column }];
        if (typeof was === 'string' && /^[a-z][\w -]*$/i.test(was))
          return [{ kind: 'stale check', row, column }];
        // Both requests have taken the last item, and have set the stock to 0.
        const isOverwritten = [row, ofOther].some(
          ({ cells }) => cells.get(column) === findRow(found, row)?.cells.get(column),
        );
        return isRefused && isOverwritten ? [{ kind: 'lost update', row, column }] : [];
      });
  });
}

/** Where a row is added twice, the other rows of its table are renumbered twice too. That exceeds no limit. */
function joinDuplicates(causes: readonly Cause[]): Cause[] {
  const listFollowers = ({ kind, row }: Cause): Cause[] =>
    kind === 'duplicate row'
      ? causes.filter((cause) => cause.kind === 'limit exceeded' && isSameTable(cause.row, row))
      : [];
  const followers = causes.flatMap(listFollowers);
  return causes
    .filter((cause) => !followers.includes(cause))
    .map((cause) => ({ ...cause, formerly: [...(cause.formerly ?? []), ...listFollowers(cause)] }));
}

function classify(mismatch: Mismatch, race: Race): Cause {
  const { row, found, columns } = mismatch;
  if (row.kind === 'call') return { kind: isExtraRow(mismatch) ? 'repeated call' : 'inconsistent data', row };
  const plain = isExtraRow(mismatch) ? classifyExtraRow(row, race) : classifyValues(mismatch, race);
  const links = found === undefined ? [] : listLinksToDeleted(found, race);
  if (links.length === 0) return plain;
  const references = links.filter((link) => mayRefer(row, link)).map(({ column }) => column);
  const reference = references.find((column) => ID_COLUMN.test(column)) ?? references.at(0);
  const orphan: Cause = { kind: 'orphaned row', row, reference };
  // Small ids are equal by chance. But no serial order leaves an orphan, and a number that goes up or down is a count.
  const isCount = columns.some((column) => typeof row.before?.[column] === 'number');
  const isAlsoSerial = race.serialStates.some((state) => state.some(({ text }) => text === row.text));
  if (isAlsoSerial || isCount) return { ...plain, formerly: [orphan] };
  const formerly = [plain, ...(plain.formerly ?? [])];
  if (reference !== undefined) return { ...orphan, formerly };
  // The schema rules out an orphan, and a single row is not a duplicate either.
  const isSingle = plain.kind === 'duplicate row' && filterTable(race.found, row).length === 1;
  if (!isSingle) return { ...plain, formerly: [orphan] };
  const isMissed = race.trial.sent.some(
    (statement) => statement.traits.verb === 'delete' && writes(statement, row),
  );
  return { kind: isMissed ? 'phantom row' : 'inconsistent data', row, formerly: [orphan, ...formerly] };
}

/** An application may count by listing the rows. No unique constraint keeps out a second row that is different. */
function classifyExtraRow(row: Row, race: Race): Cause {
  const cause = { kind: findKindOfExtraRow(row, race), row };
  const isListed = race.checks
    .filter(({ reply }) => Number(reply.rows) > 1)
    .some((check) => reads(check, row));
  const added = new Set(
    filterTable(sample(race.found), row)
      .filter(isInserted)
      .map(({ text }) => text),
  );
  const areDifferent = added.size > 1 && new Set(race.trial.requests).size > 1;
  const isOverLimit = cause.kind === 'duplicate row' && isListed && areDifferent;
  return isOverLimit ? { kind: 'limit exceeded', row, formerly: [cause] } : cause;
}

function findKindOfExtraRow(row: Row, { found, aloneStates, isRefused, checks }: Race): Kind {
  const counts = checks.filter(({ traits }) => traits.aggregates);
  if (isRefused && counts.some((count) => reads(count, row))) return 'limit exceeded';
  const listValues = ({ cells }: Row): string => [...cells.values()].sort().join();
  // No unique constraint keeps A from depending on B while B depends on A.
  const isMirror = (other: Row): boolean => other.text !== row.text && listValues(other) === listValues(row);
  if (filterTable(sample(found), row).some(isMirror)) return 'write skew';
  return aloneStates.some((state) => hasTable(state.filter(isDeleted), row))
    ? 'phantom row'
    : 'duplicate row';
}

function classifyValues({ row, found, columns }: Mismatch, race: Race): Cause {
  const { aloneStates, isRefused } = race;
  if (row.id === undefined) {
    const numbered = columns.filter((name) => NUMBERED.test(row.cells.get(name) ?? ''));
    const others = filterTable(race.found, row).filter((other) => other !== found && isInserted(other));
    const isTaken = others.some(({ cells }) =>
      numbered.some((name) => cells.get(name) === row.cells.get(name)),
    );
    return { kind: isTaken ? 'duplicate row' : 'inconsistent data', row };
  }
  const written = aloneStates.flatMap((state) => findRow(state, row) ?? []);
  // One rule can be broken by an update and by a deletion, so write skew has no column.
  if (written.length < 2) return { kind: isRefused ? 'write skew' : 'inconsistent data', row };
  if (columns.length === 0) return { kind: 'inconsistent data', row };
  const shared = columns.filter((name) => written.every(({ cells }) => cells.has(name)));
  // Each request has got its own columns into the row, although those of the other request should have stopped it.
  if (shared.length === 0 && columns.every((name) => found?.cells.has(name)))
    return { kind: 'stale check', row, formerly: [{ kind: 'lost update', row }] };
  const addsUp = shared.some((name) =>
    written.every(({ cells }) => cells.get(name) !== found?.cells.get(name)),
  );
  const kind = isRefused && addsUp ? 'limit exceeded' : 'lost update';
  // If several columns are saved together, it depends on the pair and the schedule which of them are lost.
  return { kind, row, column: columns.length === 1 ? shared.at(0) : undefined, contestedColumns: shared };
}

/** A column that has the key of a deleted row, perhaps by chance. */
interface Link {
  readonly column: string;
  readonly parent: Row;
}

/** Where one request has written the key of a row that only the other request deletes. */
function listLinksToDeleted(row: Row, { found, aloneStates }: Evidence): Link[] {
  const deleted = sample(found).filter((parent) => isDeleted(parent) && parent.key.length === 1);
  const writers = aloneStates.filter((state) => !filterTable(state, row).every(isDeleted));
  return deleted
    .flatMap((parent) =>
      [...row.cells.keys()].flatMap((column) =>
        row.after?.[column] === parent.before?.[parent.key[0]] ? { column, parent } : [],
      ),
    )
    .filter(({ parent }) => writers.some((state) => !state.some(({ text }) => text === parent.text)));
}

/** Whether the schema allows that the column refers to that row. */
function mayRefer({ roles, constraints }: Row, { column, parent }: Link): boolean {
  const parents = constraints?.parents ?? {};
  const isParent = (name: string): boolean => `.${parent.table}`.endsWith(`.${name}`);
  if (parents[column] !== undefined) return isParent(parents[column]);
  if (roles?.[column] === 'generated') return false;
  // If the table has a foreign key to that parent, another equal number is only a reference if its name says so.
  return !Object.values(parents).some((name = '') => isParent(name)) || ID_COLUMN.test(column);
}

const samples = new WeakMap<object, InTable[]>();

/** A few of each table, since looking at a row takes a pass over all rows. */
function sample<Item extends InTable>(items: readonly Item[]): Item[] {
  const counts = new Map<string, number>();
  const isEarly = ({ table }: Item): boolean => {
    const count = counts.get(table) ?? 0;
    counts.set(table, count + 1);
    return count < SAMPLES_MAX;
  };
  return getOrInsert(samples, items, () => items.filter(isEarly)) as Item[];
}

/** The table at which a request has failed. A request that misses its row fails after a successful statement. */
export function findFailedTable(
  statements: readonly ObservedStatement[],
  written: readonly Row[],
): string | undefined {
  const rows = sample(written).filter(({ kind }) => kind === 'row');
  const suspects = [...statements.filter(hasFailed), ...statements.toReversed()];
  return suspects
    .flatMap((suspect) => rows.find((row) => reads(suspect, row) || writes(suspect, row)) ?? [])
    .at(0)?.table;
}
