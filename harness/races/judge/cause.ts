/**
 * Names the cause of a race by its pattern and its table. Wrong data spreads: a voucher that is redeemed twice also
 * leaves two gifts and two lines of an audit. So each difference gives a suspect, and the table that the requests have
 * read to make their decision is preferred.
 */
import type { RaceStatement } from '../../history/external/races.ts';
import type { Observation } from '../observation.ts';
import { isCall, isRedisKey, isSameTable, pickRow, type Mismatch, type Row, type State } from './state.ts';
import { looksRandom } from './words.ts';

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

type Kind = keyof typeof REMEDIES;
const KINDS = Object.keys(REMEDIES);
const SAMPLES_MAX = 20;
/** Such as `7` or `INV-0007`. Two rows with one longer text have only copied the same old state. */
const NUMBERED = /^"[\w/-]{0,20}\d"$/;
const PEOPLE = /user|account|member|author|owner|creat/i;

export interface Cause {
  readonly kind: Kind;
  readonly row: Row;
  readonly column?: string;
}

export interface Evidence {
  readonly trial: Observation;
  readonly orders: readonly Observation[];
  readonly found: State;
  readonly alone: readonly State[];
  /** With the nearest serial order. */
  readonly mismatches: readonly Mismatch[];
}

export function formatOrigin({ row, column }: Cause): string {
  return column === undefined || isRedisKey(row) || isCall(row) ? row.table : `${row.table}.${column}`;
}

export function suggestRemedy({ kind, row }: Cause): string {
  if (!isRedisKey(row)) return REMEDIES[kind](`\`${row.table}\``);
  return `Change \`${row.table}\` with one atomic command (INCR, RPUSH, SET NX, GETDEL), a script, or under a lock.`;
}

/** Undefined only if there is no mismatch, and no row that both requests claim. */
export function findCause(evidence: Evidence): Cause | undefined {
  const { trial, orders, mismatches } = evidence;
  // A request that is refused in a serial order makes the checks that the race has got around. The last one refuses it.
  const checks = orders.flatMap(({ outcomes, statements }) =>
    outcomes.map(({ type }, at) => statements.filter((one) => type !== 'ok' && one.by === at && isRead(one))),
  );
  const lastChecks = checks.flatMap((own) => own.slice(-1));
  const reads = trial.statements.filter(isRead);
  const isRefused = orders.some(({ outcomes }) => countSuccesses(outcomes) < countSuccesses(trial.outcomes));
  const isRepeated = mismatches.some(
    ({ found, expected }) => found?.before === null && expected === undefined,
  );
  const onlyCalls = mismatches.length > 0 && mismatches.every(isCall);
  const suspects = [
    ...((isRefused || isRepeated) && !onlyCalls ? listClaims(evidence, isRefused) : []),
    ...sample(mismatches).map((mismatch) => classify(mismatch, evidence, isRefused, checks.flat())),
  ];
  const rank = ({ kind, row }: Cause): number => {
    const isChecked = kind === 'orphaned row' || lastChecks.some((one) => mentions(one, row));
    const isKnown = isRedisKey(row) || reads.some((one) => mentions(one, row));
    return (isChecked ? 0 : isKnown ? 1 : 2) * KINDS.length + KINDS.indexOf(kind);
  };
  // Comments and feeds, which only follow the cause, tend to have more columns than it has.
  const width = ({ row }: Cause): number => Object.keys(row.after ?? row.before ?? {}).length;
  const byName = (a: Cause, b: Cause): number => (formatOrigin(a) < formatOrigin(b) ? -1 : 1);
  return suspects.sort((a, b) => rank(a) - rank(b) || width(a) - width(b) || byName(a, b)).at(0);
}

/** The rows that each request alone uses up or moves to another state. The data may look right afterwards. */
function listClaims({ alone, found }: Evidence, isRefused: boolean): Cause[] {
  return sample(alone[0]).flatMap((row): Cause[] => {
    const [other, left] = [alone[1], found].map((state) =>
      state.find((each) => each.id === row.id && isSameTable(each, row)),
    );
    if (row.before === null || other === undefined) return [];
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

function classify(
  mismatch: Mismatch,
  evidence: Evidence,
  isRefused: boolean,
  checks: readonly RaceStatement[],
): Cause {
  const { found, expected, columns } = mismatch;
  const row = pickRow(mismatch);
  const inTable = (state: State): Row[] => state.filter((each) => isSameTable(each, row));
  if (isCall(row)) return { kind: expected === undefined ? 'repeated call' : 'inconsistent data', row };
  if (found !== undefined && isOrphan(found, evidence)) return { kind: 'orphaned row', row };
  if (row.before === null && expected === undefined) {
    const isCounted = checks.some((one) => mentions(one, row) && /\b(?:count|sum)\s*\(/i.test(one.text));
    if (isCounted && isRefused) return { kind: 'limit exceeded', row };
    // No unique constraint keeps A from depending on B while B depends on A.
    const listValues = ({ cells }: Row): string => [...cells.values()].sort().join();
    if (
      inTable(evidence.found).some((each) => each.text !== row.text && listValues(each) === listValues(row))
    )
      return { kind: 'write skew', row };
    const isCleared = inTable(evidence.alone.flat()).some(({ after }) => after === null);
    return { kind: isCleared ? 'phantom row' : 'duplicate row', row };
  }
  if (row.id === undefined) {
    // Two new rows have got the same number.
    const others = inTable(evidence.found).filter((each) => each !== found && each.before === null);
    const isTaken = columns.some(
      (name) =>
        NUMBERED.test(row.cells.get(name) ?? '') &&
        others.some(({ cells }) => cells.get(name) === row.cells.get(name)),
    );
    return { kind: isTaken ? 'duplicate row' : 'inconsistent data', row };
  }
  const writes = inTable(evidence.alone.flat()).filter(({ id }) => id === row.id);
  // One rule can be broken by an update and by a deletion, so write skew has no column.
  if (writes.length < 2) return { kind: isRefused ? 'write skew' : 'inconsistent data', row };
  if (columns.length === 0) return { kind: 'inconsistent data', row };
  const shared = columns.filter((name) => writes.every(({ cells }) => cells.has(name)));
  const addsUp = shared.some((name) =>
    writes.every(({ cells }) => cells.get(name) !== found?.cells.get(name)),
  );
  const kind = isRefused && addsUp ? 'limit exceeded' : 'lost update';
  // If several columns are saved together, it depends on the pair and the schedule which of them are lost.
  return shared.length === 1 && columns.length === 1 ? { kind, row, column: shared[0] } : { kind, row };
}

/** Whether one request has made the row refer to a row that the other has deleted. */
function isOrphan(row: Row, { found, alone }: Evidence): boolean {
  const refersTo = ({ table, key, before }: Row, column: string): boolean => {
    const value = row.after?.[column];
    if (key.length !== 1 || typeof value === 'object' || value !== before?.[key[0]]) return false;
    // Small ids are equal by chance, so the name must fit too, as `post_id` and `author` fit `posts` and `users`.
    const name = column.toLowerCase().replace(/_?id$/, '');
    const isNamed =
      table.toLowerCase().includes(name.slice(0, 4)) || (PEOPLE.test(name) && PEOPLE.test(table));
    return name !== '' && (isNamed || looksRandom(String(value)));
  };
  const writers = alone.filter((state) =>
    state.some((each) => isSameTable(each, row) && each.after !== null),
  );
  return found.some(
    (parent) =>
      parent.after === null &&
      [...row.cells.keys()].some((column) => refersTo(parent, column)) &&
      writers.some((state) => !state.some(({ text }) => text === parent.text)),
  );
}

/** A few of each table, since looking at one takes a pass over all rows. */
function sample<Item extends Row | Mismatch>(items: readonly Item[]): Item[] {
  return [...Map.groupBy(items, ({ table }) => table).values()].flatMap((all) => all.slice(0, SAMPLES_MAX));
}

function countSuccesses(outcomes: Observation['outcomes']): number {
  return outcomes.filter(({ type }) => type === 'ok').length;
}

function isRead({ text }: RaceStatement): boolean {
  return /\bselect\b/i.test(text);
}

/** The table at which a request has failed. One that misses its row fails after a statement that has succeeded. */
export function findFailedTable({ trial, found, alone }: Evidence, at: number): string | undefined {
  const own = trial.statements.filter(({ by }) => by === at);
  const suspects = [...own.filter(({ outcome }) => outcome.startsWith('error')), ...own.toReversed()];
  const written = [...alone[at], ...found];
  return suspects.flatMap((one) => written.find((row) => mentions(one, row)) ?? []).at(0)?.table;
}

function mentions({ service, text }: RaceStatement, row: Row): boolean {
  const name = row.table.slice(row.table.lastIndexOf('.') + 1).toLowerCase();
  const tables = [...text.matchAll(/\b(?:from|join|into|update)\s+(?:"?\w+"?\.)?"?(\w+)/gi)];
  return service === row.service && tables.some((match) => match[1].toLowerCase() === name);
}
