/**
 * The result of each check in words: a summary, and its evidence in tables that fit on a terminal. `--json` has all of
 * the evidence.
 */
import { plural, formatTable } from '../../base/words.ts';
import type {
  Guarantee,
  KeyResult,
  KeyStaleness,
  LinearizableResult,
  OperationEvidence,
  SequentialResult,
  SessionResult,
  StalenessResult,
  TwoAtomicityResult,
  ZoneEvidence,
} from '../../../checkers/index.ts';
import { problemOf, summaryOf, wrongKeys } from '../../../checkers/linearizable/result.ts';
import { show } from '../../history/words.ts';
import { leadLines, type Problem, type Verdict } from '../../history/checker.ts';
import { formatDuration, NANOS_PER_MS } from '../../base/time.ts';

const ROWS_SHOWN = 12;
const KEYS_NAMED = 6;
const ORDER_SHOWN = 24;
const ALGORITHMS_NAMED = 3;
const OPERATION_COLUMNS = ['', 'process', 'operation', 'index', ''];

export interface Description {
  /** One sentence: what was checked, and the result. */
  readonly summary: string;
  /** What the check cost, such as its running time. */
  readonly measured: string;
  /** The text after the verdict and the path, if the history is one of several. */
  readonly brief: string;
  evidence(): readonly string[];
  /** Replaces `evidence` without `--verbose`, if a few lines prove the violation. */
  readonly proof?: readonly string[] | undefined;
}

export function describeLinearizability(result: LinearizableResult): Description {
  const failedKeys = wrongKeys(result);
  const measured = describeCost(result);
  return {
    summary: summaryOf(result),
    measured,
    brief: `(model ${result.model}, ${result.operations} operations, ${measured})`,
    proof: result.why === null ? describeProof(failedKeys) : undefined,
    evidence: () => [
      ...(result.why === null ? describeFirstViolation(failedKeys) : ['', `${result.why}.`]),
      ...(result.valid === true ? describeWitness(result.keys) : []),
    ],
  };
}

function describeCost({ keys, algorithm, configurations, tookMs }: LinearizableResult): string {
  const isKeyed = keys.length > 1 || keys.at(0)?.key !== null;
  const keyCount = isKeyed ? `${keys.length} ${keys.length === 1 ? 'key' : 'keys'}, ` : '';
  const used = [...new Set(keys.map((key) => key.by))].filter((name) => name !== '');
  const algorithms = used.length === 0 ? algorithm : used.slice(0, ALGORITHMS_NAMED).join(', ');
  const tried = configurations === 0 ? '' : `: ${plural(configurations, 'configuration')}`;
  return `${keyCount}${formatDuration(tookMs)}, ${algorithms}${tried}`;
}

/** One sentence and a small table for the first violation. Undefined if the search found no such short proof. */
function describeProof(failedKeys: readonly KeyResult[]): string[] | undefined {
  const first = failedKeys.at(0);
  if (first?.diagnosis === undefined || first.core.length === 0 || first.core.length > ROWS_SHOWN)
    return undefined;
  const problem = problemOf(first);
  return [
    '',
    [`${problem.title}.`, ...leadLines(problem)].join(' '),
    ...formatOperations(first.core.map((operation) => toRow('✗', operation))),
    '',
    'Add --verbose for the full explanation.',
  ];
}

function describeFirstViolation(failedKeys: readonly KeyResult[]): string[] {
  if (failedKeys.length === 0) return [];
  const [first, ...others] = failedKeys;
  const lines = [...formatProblem(problemOf(first)), ...describeSearch(first)];
  if (others.length === 0) return lines;
  const named = others.slice(0, KEYS_NAMED).map(({ key }) => show(key));
  const more = others.length > named.length ? `, … (${others.length} in all)` : '';
  const advice = '--only-key shows one key, --json all';
  return [...lines, '', `More keys did not pass: ${named.join(', ')}${more}; ${advice}.`];
}

/**
 * Two tables. `core` is a minimal set of operations that cannot be ordered. The longest valid order has `explained`
 * operations and ends with `last`, in `state`; none of `stuck` can come next.
 */
function describeSearch({ explained, last, stuck, state, core, diagnosis }: KeyResult): string[] {
  // If the step budget cut the order short, its end tells us nothing about the culprit.
  const isCutShort =
    diagnosis !== undefined && !stuck.some(({ invoked }) => invoked === diagnosis.culprit.invoked);
  const lines: string[] = [];
  if (core.length > 0 && core.length <= ROWS_SHOWN) {
    const coreRows = core.map((operation) => toRow('✗', operation));
    lines.push('', '  These operations have no valid order:', ...formatTable(OPERATION_COLUMNS, ...coreRows));
  }
  const orderRows = last.map((operation) => toRow('✓', operation));
  if (explained > last.length) orderRows.unshift(['', '…', `${explained - last.length} earlier operations`]);
  if (last.length + stuck.length > 0) orderRows.push(['', '', `= ${state}`]);
  orderRows.push(...stuck.map((operation) => toRow('✗', operation, operation.why)));
  if (orderRows.length > 0 && !isCutShort)
    lines.push('', '  Where the longest valid order ends:', ...formatTable(OPERATION_COLUMNS, ...orderRows));
  return lines;
}

/** Shows a valid order of the first key that has one. Results hold orders only if the user asked for them. */
function describeWitness(keys: readonly KeyResult[]): string[] {
  const first = keys.find(({ linearization }) => linearization.length > 0);
  if (first === undefined) return [];
  const keySuffix = first.key === null ? '' : ` of key ${show(first.key)}`;
  return [formatOrder(keySuffix, first.linearization, keys.length > 1)];
}

function formatOrder(keySuffix: string, order: readonly number[], isOneOfSeveral: boolean): string {
  const shown = order.slice(0, ORDER_SHOWN).join(' ');
  const more = isOneOfSeveral || order.length > ORDER_SHOWN ? ' …  (--json has all)' : '';
  return `  Order${keySuffix}, by indices of invocations: ${shown}${more}`;
}

/** Evidence of a check for sequential consistency. `witness`: the user asked for an order. */
export function describeSequential(
  { cycle, garbage, stuck, valid, order }: SequentialResult,
  witness: boolean,
): readonly string[] {
  if (valid === true) return witness && order.length > 0 ? [formatOrder('', order, false)] : [];
  if (valid === 'unknown')
    return ['', `The longest valid order that was found has ${order.length} operations.`];
  if (garbage !== null) return formatOperations([toRow('✗', garbage, 'no operation wrote this value')]);
  if (cycle.length === 0)
    return formatOperations(stuck.map((operation) => toRow('✗', operation, 'cannot come next')));
  return formatOperations(
    cycle.map(({ before, after, reason, read }) => {
      const by = read === null ? reason : `${reason}, by ${formatOperation(read)}`;
      return toRow('↻', before, `before ${formatOperation(after)}: ${by}`);
    }),
  );
}

const GUARANTEE_VERDICTS = { true: 'holds', false: 'VIOLATED', unknown: 'unknown' } as const;

export function describeSessions(result: SessionResult): readonly string[] {
  const names = Object.keys(result.guarantees) as Guarantee[];
  const others = result.conflicts.length - 1;
  const rows = result.conflicts.at(0)?.cycle.flatMap(({ before, after, guarantee, operations: by }) => {
    const why = `so ${show(before)} before ${show(after)}: ${guarantee ?? 'the first value comes first'}`;
    if (by.length === 0) return [['↻', '', '', '', why]];
    return by.map((operation, place) => toRow('↻', operation, place === by.length - 1 ? why : ''));
  });
  return [
    '',
    ...formatTable(...names.map((name) => [name, describeGuarantee(name, result)])),
    ...formatOperations(rows ?? []),
    ...(others > 0 ? [`  … and ${others} more conflicts`] : []),
    ...formatUnwritten(result.garbage),
  ];
}

/** The verdict on one session guarantee, in words. It may hold alone and still conflict with others. */
function describeGuarantee(guarantee: Guarantee, { guarantees, conflicts }: SessionResult): string {
  const valid = guarantees[guarantee];
  const together = conflicts.filter((conflict) => conflict.guarantees.includes(guarantee));
  const others = new Set(together.flatMap((conflict) => conflict.guarantees));
  others.delete(guarantee);
  if (valid === false || others.size === 0) return GUARANTEE_VERDICTS[`${valid}`];
  return `conflicts with ${[...others].join(', ')}`;
}

export function describeTwoAtomicity({ keys }: TwoAtomicityResult): readonly string[] {
  const failedKeys = keys.filter(({ conflict }) => conflict.length > 0);
  const lines: string[] = [];
  if (failedKeys.length > 0) {
    const [{ key, conflict }] = failedKeys;
    const name = key === null ? 'The history' : `Key ${show(key)}`;
    lines.push('', `${name}: these values cannot be ordered.`, ...formatZones(conflict));
  }
  if (failedKeys.length > 1) lines.push(`  The check also fails for ${failedKeys.length - 1} more keys.`);
  return [...lines, ...formatUnwritten(keys.flatMap(({ garbage }) => garbage))];
}

export function describeStaleness({ keys }: StalenessResult): readonly string[] {
  const stale = keys.filter(({ deltaNs }) => deltaNs !== null && deltaNs > 0);
  stale.sort((a, b) => (b.deltaNs ?? 0) - (a.deltaNs ?? 0));
  const worst = stale.at(0);
  const lines: string[] = [];
  if (worst !== undefined) {
    const subject =
      worst.key === null ? 'Reads were stale' : `Reads of key ${show(worst.key)} were the stalest`;
    const headline = `${subject}, by ${formatStaleness(worst)}, as these two values show:`;
    lines.push('', headline, ...formatZones(worst.conflict ?? []));
  }
  if (stale.length > 1) {
    const rows = stale.map((key) => [show(key.key), formatStaleness(key)]);
    lines.push('', ...formatTable(['key', 'stale by'], ...truncateRows(rows)));
  }
  return [...lines, ...formatUnwritten(keys.flatMap(({ garbage }) => garbage))];
}

/** Formats the staleness Δ in a unit that never rounds it to 0. */
function formatStaleness({ deltaNs }: KeyStaleness): string {
  const ms = (deltaNs ?? 0) / NANOS_PER_MS;
  if (ms < 0.001) return `${Math.round(ms * 1e6)} ns`;
  return ms < 1 ? `${Number((ms * 1000).toFixed(3))} µs` : formatDuration(ms);
}

/** A table of a key's versions, with the operations that constrain their order. */
function formatZones(versions: readonly ZoneEvidence[]): string[] {
  const rows = versions.map(({ value, write, firstToReturn, lastRead }) => [
    show(value),
    write === null ? 'initial value' : formatOperation(write),
    firstToReturn === null ? '–' : formatOperation(firstToReturn),
    lastRead === null ? '–' : formatOperation(lastRead),
  ]);
  return formatTable(['value', 'written by', 'first to return', 'read last by'], ...truncateRows(rows));
}

function formatUnwritten(reads: readonly OperationEvidence[]): string[] {
  return formatOperations(reads.map((read) => toRow('✗', read, 'read before any write of this value began')));
}

const PROBLEMS_SHOWN = 5;

export function describeProblems({ problems: allProblems, summary }: Verdict): readonly string[] {
  // The summary of a withheld verdict already contains its problem.
  const problems = allProblems.filter(({ explanation }) => explanation !== summary);
  const more = problems.length - PROBLEMS_SHOWN;
  return [
    ...problems.slice(0, PROBLEMS_SHOWN).flatMap(formatProblem),
    ...(more > 0 ? ['', `… and ${more} more; --json lists them.`] : []),
  ];
}

function formatProblem(problem: Problem): string[] {
  return [...leadLines(problem), `${problem.title}. ${problem.explanation}`].flatMap((line) => ['', line]);
}

/** A table of operations after a blank line. Empty if there are no rows. */
function formatOperations(rows: readonly string[][]): string[] {
  return rows.length === 0 ? [] : ['', ...formatTable(OPERATION_COLUMNS, ...truncateRows(rows))];
}

function truncateRows(rows: readonly string[][]): readonly string[][] {
  const more = rows.length - ROWS_SHOWN;
  return more <= 0 ? rows : [...rows.slice(0, ROWS_SHOWN), ['…', `${more} more`]];
}

function toRow(mark: string, operation: OperationEvidence, remark = ''): string[] {
  return [mark, String(operation.process), operation.text, formatIndices(operation), remark];
}

function formatOperation(operation: OperationEvidence): string {
  return `${operation.text} (${formatIndices(operation)})`;
}

/** Indices of the invocation and the completion: `86–88`. */
function formatIndices({ invoked, returned }: OperationEvidence): string {
  return returned === null ? `${invoked} (crashed)` : `${invoked}–${returned}`;
}
