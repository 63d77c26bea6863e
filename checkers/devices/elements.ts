/**
 * Each write adds a unique number to a state that all devices share. This file finds the numbers that devices have
 * wrong: missing, repeated, unexpected or in another order. A problem names only those, because a state has hundreds.
 */
import type { Json } from '../../harness/base/json.ts';
import { capitalized, formatList, listFew } from '../../harness/base/words.ts';
import type { Problem } from '../../harness/history/checker.ts';
import type { Cell } from '../../harness/history/figure.ts';
import type { Call } from '../../harness/history/operation.ts';
import { nodeOf, show } from '../../harness/history/words.ts';
import { type DeviceHistory, type Read, findStart } from './checker.ts';
import { showAround } from '../common/excerpt.ts';

const ROWS_MAX = 8;

export function indexWrites({ writes }: DeviceHistory): Map<Json, Call> {
  return new Map(writes.map((write) => [write.invoke.value, write]));
}

function describeCount({ items }: Read, value: Json): string {
  const count = items.filter((item) => item === value).length;
  return ['missing', 'once', 'twice'].at(count) ?? `${count} times`;
}

const listValues = (values: readonly Json[]): string => listFew(values.map(show), 5);
export const listDevices = (reads: readonly Read[]): string =>
  formatList([...new Set(reads.map(({ device }) => device))]);

/** Reads that are wrong about the same values. */
interface Flaw {
  readonly reads: readonly Read[];
  readonly values: readonly Json[];
}

/** Devices with the same wrong values share one problem. */
function collectFlaws(reads: readonly Read[], find: (read: Read) => readonly Json[]): Flaw[] {
  const found = reads.map((read) => ({ read, values: [...new Set(find(read))] }));
  const alike = Map.groupBy(found, ({ values }) => JSON.stringify(values));
  return [...alike.values()]
    .map((group) => ({ reads: group.map(({ read }) => read), values: group[0].values }))
    .filter(({ values }) => values.length > 0);
}

/** `app-1 has`, `app-1 and app-2 have`. */
function conjugate({ reads }: Flaw, singular: string, plural: string): string {
  const isOneDevice = reads.every(({ device }) => device === reads[0].device);
  return `${listDevices(reads)} ${isOneDevice ? singular : plural}`;
}

function explain(
  history: DeviceHistory,
  { reads, values }: Flaw,
  kind: string,
  sentence: string,
  explanation: string,
): Problem {
  const writes = indexWrites(history);
  const otherReads = history.last.filter(({ device }) => !reads.some((read) => read.device === device));
  const rows = values.slice(0, ROWS_MAX).map((value): Cell[] => {
    const write = writes.get(value);
    const origin = write === undefined ? ['no device', ''] : [nodeOf(write) ?? '', { at: write.invoke.time }];
    const wrongCounts = reads.map((read) => ({ wrong: describeCount(read, value) }));
    return [show(value), ...origin, ...wrongCounts, ...otherReads.map((read) => describeCount(read, value))];
  });
  const first = writes.get(values[0]);
  const writer = first && nodeOf(first);
  const columns = ['value', 'written on', 'at', ...[...reads, ...otherReads].map(({ device }) => device)];
  return {
    title: `${capitalized(kind)} ${show(values[0])} on ${listDevices(reads)}`,
    kind,
    sentence,
    explanation,
    // The faults of the writer matter as much as those of the reader.
    nodes: [...new Set([...reads.map(({ device }) => device), writer])].filter((node) => node !== undefined),
    operations: [(first ?? reads[0]).invoke.index],
    figures: [{ shape: 'table', title: 'What each device has', columns, rows }],
  };
}

export function findRepeated(
  history: DeviceHistory,
  reads: readonly Read[],
  noun: string,
  rule: string,
): Problem[] {
  const find = ({ items }: Read): Json[] =>
    [...Map.groupBy(items, (item) => item)].flatMap(([item, { length }]) => (length > 1 ? [item] : []));
  return collectFlaws(reads, find).map((flaw) => {
    const sentence = `${conjugate(flaw, 'has', 'have')} ${listValues(flaw.values)} more than once.`;
    return explain(history, flaw, `duplicate ${noun}`, sentence, `No client writes a value twice. ${rule}`);
  });
}

export function findUnexpected(history: DeviceHistory, reads: readonly Read[], noun: string): Problem[] {
  const writes = indexWrites(history);
  const isUnexpected = (item: Json): boolean =>
    !writes.has(item) || writes.get(item)?.completion?.type === 'fail';
  return collectFlaws(reads, ({ items }) => items.filter(isUnexpected)).map((flaw) => {
    const sentence = `${conjugate(flaw, 'has', 'have')} ${listValues(flaw.values)}, which no device has accepted.`;
    const explanation = 'Such a value was never written, or was refused.';
    return explain(history, flaw, `unexpected ${noun}`, sentence, explanation);
  });
}

/**
 * The writes that must reach every device: those that another device, or their own after a restart, has shown, and
 * those that were acknowledged. Without `survivesRestart`, a restart may lose an acknowledged write that is not shared.
 */
export function listDue(history: DeviceHistory, survivesRestart: boolean): Call[] {
  const writes = indexWrites(history);
  const shared = new Set<Call>();
  for (const { device, items, invoke } of history.reads) {
    const restart = findStart(history, device, invoke.index);
    for (const write of items.flatMap((item) => writes.get(item) ?? [])) {
      const precedesRestart = (write.completion?.index ?? Infinity) < restart;
      if (nodeOf(write) !== device || precedesRestart) shared.add(write);
    }
  }
  return history.writes.filter((write) => {
    const { type } = write.completion ?? {};
    if (shared.has(write)) return type !== 'fail';
    const hasRestartedSince = findStart(history, nodeOf(write)) > write.invoke.index;
    return type === 'ok' && (survivesRestart || !hasRestartedSince);
  });
}

/** @param listOwed the writes that this last read must have */
export function findMissing(
  history: DeviceHistory,
  noun: string,
  listOwed: (read: Read) => readonly Call[],
): Problem[] {
  const find = (read: Read): Json[] => {
    const present = new Set(read.items);
    return listOwed(read)
      .map(({ invoke }) => invoke.value)
      .filter((value) => !present.has(value));
  };
  const writes = indexWrites(history);
  const explanation =
    'The run healed all faults, and waited for settleMs. Raise that option if devices take longer to reconnect.';
  return collectFlaws(history.last, find).map((flaw) => {
    const writers = flaw.values.flatMap((value) => writes.get(value)?.completion?.node ?? []);
    const origin = writers.length > 0 ? `, from ${listFew(writers)}` : '';
    const sentence = `${conjugate(flaw, 'lacks', 'lack')} ${listValues(flaw.values)}${origin}.`;
    return explain(history, flaw, `missing ${noun}`, sentence, explanation);
  });
}

export function showOrder(
  history: DeviceHistory,
  reads: readonly Read[],
  values: readonly Json[],
): Partial<Problem> {
  const writes = indexWrites(history);
  const rows = reads.flatMap(({ device, items }) =>
    values
      .map((value) => items.indexOf(value))
      .sort((a, b) => a - b)
      .map((place) => [device, { wrong: show(items[place]) }, place, showAround(items, place)]),
  );
  return {
    nodes: reads.map(({ device }) => device),
    operations: values.flatMap((value) => writes.get(value)?.invoke.index ?? []),
    figures: [
      { shape: 'table', title: 'Where the values are', columns: ['device', 'value', 'index', 'list'], rows },
    ],
  };
}

/** The first two values that both reads have, but in another order. A repeated value counts where it comes first. */
export function findSwap(
  history: DeviceHistory,
  read: Read,
  other: Read,
  explanation: string,
  isCompared = (_item: Json): boolean => true,
): Problem[] {
  const others = new Set(other.items);
  const shared = new Set(read.items.filter((item) => others.has(item) && isCompared(item)));
  const left = [...shared];
  const right = [...new Set(other.items)].filter((item) => shared.has(item));
  const place = left.findIndex((item, at) => item !== right[at]);
  if (place < 0) return [];
  const a = show(left[place]);
  const b = show(right[place]);
  return [
    {
      title: `Different order on ${listDevices([read, other])}`,
      kind: 'different order',
      sentence: `${read.device} has ${a} before ${b}, but ${other.device} has ${b} before ${a}.`,
      explanation,
      ...showOrder(history, [read, other], [left[place], right[place]]),
    },
  ];
}

export function findSilence(history: DeviceHistory, device: string): string | undefined {
  const foreign = new Set(
    history.writes.filter((write) => nodeOf(write) !== device).map(({ invoke }) => invoke.value),
  );
  const hasHeard = history.reads.some(
    (read) => read.device === device && read.items.some((item) => foreign.has(item)),
  );
  return hasHeard ? undefined : 'never showed a value from another device';
}
