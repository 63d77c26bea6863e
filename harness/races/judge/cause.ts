/**
 * Names the cause of a race by its pattern and its table. Wrong data spreads: a voucher that is redeemed twice also
 * leaves two gifts and two lines of an audit. So each difference gives a suspect, and the table that the requests have
 * read to make their decision comes first.
 */
import { getOrInsert } from '../../base/collections.ts';
import type { Anomaly } from '../../history/external/races.ts';
import { type Observation, type ObservedStatement, isOk, listStatements } from '../observation.ts';
import { reads, writes } from './bookkeeping.ts';
import {
  type Mismatch,
  type Row,
  type State,
  findRow,
  isCall,
  isRedisKey,
  isSameTable,
  pickRow,
} from './state.ts';

/** The remedy for each kind, from the most telling kind to the least. */
const REMEDIES = {
  'orphaned row': (table) =>
    `Give ${table} a foreign key to its parent, or lock the parent (SELECT … FOR SHARE) while writing the row.`,
  'used twice': (table) =>
    `Claim the row of ${table} first, with a conditional UPDATE or DELETE, and go on only if that changed a row.`,
  'stale check': (table) =>
    `Repeat the check in a conditional update of ${table} (UPDATE … WHERE), or lock the row (SELECT … FOR UPDATE).`,
  'lost update': (table) =>
    `Lock the row of ${table} when reading it (SELECT … FOR UPDATE), or change only what must change, in one ` +
    'atomic statement (SET n = n + 1).',
  'limit exceeded': (table) =>
    `Check the limit and write ${table} under one lock (a row lock on the parent, or an advisory lock), or in one ` +
    'conditional update, or use SERIALIZABLE.',
  'phantom row': (table) =>
    `A DELETE misses later rows of ${table}. Lock their parent row in both requests, or use SERIALIZABLE.`,
  'duplicate row': (table) =>
    `Add a unique constraint to ${table}, and handle the conflict (INSERT … ON CONFLICT).`,
  'write skew': (table) =>
    `Use SERIALIZABLE, or lock all rows of ${table} that the decision depends on (SELECT … FOR UPDATE).`,
  'repeated call': (table) =>
    `Send an idempotency key with ${table}, or claim the work with a lock or a conditional update before the call.`,
  'inconsistent data': (table) =>
    `Read and write ${table} in one transaction, and lock the rows that it depends on, or use SERIALIZABLE.`,
} satisfies Record<string, (table: string) => string>;

export const HANDLE_CONFLICT =
  'Handle the conflict: retry after a deadlock or a serialization failure, and respond to a duplicate with a 4xx.';
export const ONE_TRANSACTION =
  'Write everything in one transaction. Make a call to another service safe to repeat, or use an outbox.';

type Kind = keyof typeof REMEDIES;
const KINDS = Object.keys(REMEDIES);
const SAMPLES_MAX = 20;
/** Such as `7` or `INV-0007`. Two rows with one longer text have only copied the same old state. */
const NUMBERED = /^"[\w/-]{0,20}\d"$/;

export interface Cause {
  readonly kind: Kind;
  readonly row: Row;
  readonly column?: string;
  /** Whether a request reads the table before a serial order refuses it. */
  readonly isChecked?: boolean;
  /** Other readings of the same difference, by which releases have named it. */
  readonly formerly?: readonly Cause[];
}

export interface Evidence {
  readonly trial: Observation;
  readonly orders: readonly Observation[];
  readonly found: State;
  /** The states of the serial orders, and of each request alone. */
  readonly serial: readonly State[];
  readonly alone: readonly State[];
}

export function formatOrigin({ row, column }: Pick<Cause, 'row' | 'column'>): string {
  return column === undefined || isRedisKey(row) || isCall(row) ? row.table : `${row.table}.${column}`;
}

export function nameCause(cause: Cause): Pick<Anomaly, 'kind' | 'origin'> {
  return { kind: cause.kind, origin: formatOrigin(cause) };
}

export function suggestRemedy({ kind, row }: Cause): string {
  if (!isRedisKey(row)) return REMEDIES[kind](`\`${row.table}\``);
  return `Change \`${row.table}\` with one atomic command (INCR, RPUSH, SET NX, GETDEL), a script, or under a lock.`;
}

/** The likeliest first. Empty only if there is no mismatch, and no row that both requests claim. */
export function listCauses(evidence: Evidence, mismatches: readonly Mismatch[]): Cause[] {
  const { trial, orders } = evidence;
  const isQuery = ({ footprint }: ObservedStatement): boolean => footprint.reads.length > 0;
  // A request that is refused in a serial order makes the checks that the race has got around. The last one refuses it.
  const checks = orders.flatMap((run) =>
    run.outcomes.flatMap((outcome, at) => (isOk(outcome) ? [] : [listStatements(run, at).filter(isQuery)])),
  );
  const lastChecks = checks.flatMap((own) => own.slice(-1));
  const countSuccesses = ({ outcomes }: Observation): number => outcomes.filter(isOk).length;
  const isRefused = orders.some((run) => countSuccesses(run) < countSuccesses(trial));
  const isRepeated = mismatches.some(
    ({ found, expected }) => found?.before === null && expected === undefined,
  );
  const onlyCalls = mismatches.length > 0 && mismatches.every(isCall);
  const suspects = [
    ...((isRefused || isRepeated) && !onlyCalls ? listClaims(evidence, isRefused) : []),
    ...joinDuplicates(sample(mismatches).map((one) => classify(one, evidence, isRefused, checks.flat()))),
  ];
  const rank = ({ kind, row }: Cause): number => {
    const isDecisive =
      kind === 'orphaned row' || (!isRedisKey(row) && lastChecks.some((one) => reads(one, row)));
    return (isDecisive ? 0 : KINDS.length) + KINDS.indexOf(kind);
  };
  // Comments and feeds, which only follow the cause, tend to have more columns than it has.
  const width = ({ row }: Cause): number => Object.keys(row.after ?? row.before ?? {}).length;
  const byName = (a: Cause, b: Cause): number => (formatOrigin(a) < formatOrigin(b) ? -1 : 1);
  return suspects
    .sort((a, b) => rank(a) - rank(b) || width(a) - width(b) || byName(a, b))
    .map((cause) => ({ ...cause, isChecked: checks.flat().some((one) => reads(one, cause.row)) }));
}

/** The rows that each request alone uses up or moves to another state. The data may look right afterwards. */
function listClaims({ alone, found }: Evidence, isRefused: boolean): Cause[] {
  return sample(alone[0]).flatMap((row): Cause[] => {
    if (row.before === null) return [];
    const [other, left] = [alone[1], found].map((state) => findRow(state, row));
    if (other === undefined) return [];
    if (row.after === null || other.after === null)
      return [{ kind: row.after === other.after ? 'used twice' : 'stale check', row }];
    return [...row.cells.keys()]
      .filter((column) => other.cells.has(column))
      .flatMap((column): Cause[] => {
        const was = row.before?.[column];
        if (was === null || typeof was === 'boolean') return [{ kind: 'used twice', row, column }];
        if (typeof was === 'string' && /^[a-z][\w -]*$/i.test(was))
          return [{ kind: 'stale check', row, column }];
        // Both have taken the last item, and both have set the stock to 0.
        const isOverwritten = [row, other].some(({ cells }) => cells.get(column) === left?.cells.get(column));
        return isRefused && isOverwritten ? [{ kind: 'lost update', row, column }] : [];
      });
  });
}

/** Where a row is added twice, the other rows of its table are renumbered twice too. That exceeds no limit. */
function joinDuplicates(causes: readonly Cause[]): Cause[] {
  const follows = (one: Cause, lead: Cause): boolean =>
    lead.kind === 'duplicate row' && one.kind === 'limit exceeded' && isSameTable(one.row, lead.row);
  return causes
    .filter((one) => !causes.some((lead) => follows(one, lead)))
    .map((lead) => ({
      ...lead,
      formerly: [...(lead.formerly ?? []), ...causes.filter((one) => follows(one, lead))],
    }));
}

function classify(
  mismatch: Mismatch,
  evidence: Evidence,
  isRefused: boolean,
  checks: readonly ObservedStatement[],
): Cause {
  const row = pickRow(mismatch);
  const isExtra = row.before === null && mismatch.expected === undefined;
  if (isCall(row)) return { kind: isExtra ? 'repeated call' : 'inconsistent data', row };
  const isCounted = checks.some((one) => reads(one, row) && /\b(?:count|sum) \(/.test(one.template));
  const plain: Cause = isExtra
    ? { kind: isCounted && isRefused ? 'limit exceeded' : classifyExtraRow(row, evidence), row }
    : classifyValues(mismatch, evidence, isRefused);
  if (mismatch.found === undefined || !refersToDeleted(mismatch.found, evidence)) return plain;
  const orphan: Cause = { kind: 'orphaned row', row };
  // Small ids are equal by chance. But no serial order leaves an orphan, and a number that goes up or down is a count.
  const isCount = mismatch.columns.some((column) => typeof row.before?.[column] === 'number');
  const isAlsoSerial = evidence.serial.some((state) => state.some(({ text }) => text === row.text));
  return isAlsoSerial || isCount
    ? { ...plain, formerly: [orphan] }
    : { ...orphan, formerly: [plain, ...(plain.formerly ?? [])] };
}

function classifyExtraRow(row: Row, { found, alone }: Evidence): Kind {
  const listValues = ({ cells }: Row): string => [...cells.values()].sort().join();
  // No unique constraint keeps A from depending on B while B depends on A.
  const isMirror = (each: Row): boolean => each.text !== row.text && listValues(each) === listValues(row);
  if (sample(found).some((each) => isSameTable(each, row) && isMirror(each))) return 'write skew';
  const isCleared = alone.some((state) =>
    state.some((each) => each.after === null && isSameTable(each, row)),
  );
  return isCleared ? 'phantom row' : 'duplicate row';
}

function classifyValues(mismatch: Mismatch, evidence: Evidence, isRefused: boolean): Cause {
  const { found, columns } = mismatch;
  const row = pickRow(mismatch);
  if (row.id === undefined) {
    const hasSameNumber = (other: Row): boolean =>
      columns.some(
        (name) => NUMBERED.test(row.cells.get(name) ?? '') && other.cells.get(name) === row.cells.get(name),
      );
    const isTaken = evidence.found.some(
      (each) => each !== found && each.before === null && isSameTable(each, row) && hasSameNumber(each),
    );
    return { kind: isTaken ? 'duplicate row' : 'inconsistent data', row };
  }
  const written = evidence.alone.flatMap((state) => findRow(state, row) ?? []);
  // One rule can be broken by an update and by a deletion, so write skew has no column.
  if (written.length < 2) return { kind: isRefused ? 'write skew' : 'inconsistent data', row };
  if (columns.length === 0) return { kind: 'inconsistent data', row };
  const shared = columns.filter((name) => written.every(({ cells }) => cells.has(name)));
  // Each request has got its own columns into the row, although the other's should have stopped it.
  if (shared.length === 0 && columns.every((name) => found?.cells.has(name)))
    return { kind: 'stale check', row, formerly: [{ kind: 'lost update', row }] };
  const addsUp = shared.some((name) =>
    written.every(({ cells }) => cells.get(name) !== found?.cells.get(name)),
  );
  const kind = isRefused && addsUp ? 'limit exceeded' : 'lost update';
  // If several columns are saved together, it depends on the pair and the schedule which of them are lost.
  return shared.length === 1 && columns.length === 1 ? { kind, row, column: shared[0] } : { kind, row };
}

/** Whether one request has written the key of a row that only the other deletes. A foreign key would prevent that. */
function refersToDeleted(row: Row, { found, alone }: Evidence): boolean {
  const values = new Set([...row.cells.keys()].map((column) => row.after?.[column]));
  const deleted = sample(found).filter(
    ({ after, key, before }) => after === null && key.length === 1 && values.has(before?.[key[0]]),
  );
  const writers = alone.filter((state) =>
    state.some((each) => isSameTable(each, row) && each.after !== null),
  );
  return deleted.some(({ text }) => writers.some((state) => !state.some((each) => each.text === text)));
}

const samples = new WeakMap<object, (Row | Mismatch)[]>();

/** A few of each table, since looking at one takes a pass over all rows. */
function sample<Item extends Row | Mismatch>(items: readonly Item[]): Item[] {
  const counts = new Map<string, number>();
  return getOrInsert(samples, items, () =>
    items.filter(({ table }) => {
      counts.set(table, (counts.get(table) ?? 0) + 1);
      return (counts.get(table) as number) <= SAMPLES_MAX;
    }),
  ) as Item[];
}

/** The table at which a request has failed. One that misses its row fails after a statement that has succeeded. */
export function findFailedTable(
  own: readonly ObservedStatement[],
  written: readonly Row[],
): string | undefined {
  const tables = sample(written).filter((row) => !isRedisKey(row) && !isCall(row));
  const suspects = [...own.filter(({ footprint }) => footprint.hasFailed), ...own.toReversed()];
  return suspects.flatMap((one) => tables.find((row) => reads(one, row) || writes(one, row)) ?? []).at(0)
    ?.table;
}
