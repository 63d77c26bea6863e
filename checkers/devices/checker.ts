/**
 * What the checkers of devices share: the history as writes, reads and restarts, and the evidence that a pass needs.
 * The rules that judge the final reads also tell the run when it can stop waiting (run/drive/closing/devices.ts).
 */
import { type Json, canonical } from '../../harness/base/json.ts';
import { formatList, plural } from '../../harness/base/words.ts';
import type { Checker, Problem, Verdict } from '../../harness/history/checker.ts';
import { NEW_PROCESS, backgroundEntries } from '../../harness/history/external/background.ts';
import { type Call, type History, type Operation, pairCalls } from '../../harness/history/operation.ts';
import type { Named } from '../../harness/history/tag.ts';
import { nodeOf } from '../../harness/history/words.ts';
import { undecided } from '../common/findings.ts';

export interface Read extends Call {
  readonly completion: Operation;
  readonly device: string;
  /** The state, if it is a list. Otherwise its only item. */
  readonly items: readonly Json[];
}

export interface DeviceHistory {
  readonly writes: readonly Call[];
  /** The reads that succeeded, in order. */
  readonly reads: readonly Read[];
  /** The last read of each device, in the order of their names. */
  readonly last: readonly Read[];
  readonly restarts: readonly Operation[];
}

export interface DeviceRules {
  /** The name of the operation that reads. All others write. */
  readonly read: string;
  /** What is written, such as `edit`. */
  readonly noun: string;
  /** The violations that may disappear as the devices catch up, such as a missing value. */
  findPending(run: DeviceHistory): Problem[];
  /** The violations that are permanent, such as a message that was received twice. */
  findLasting?(run: DeviceHistory): Problem[];
  /** Why the run did not test this device, in words that follow its name. Undefined if it did. */
  whyUntested(run: DeviceHistory, device: string): string | undefined;
}

/** `unread` names the devices that have no read for which `canBeLast` holds. */
function parse(
  history: History,
  f: string,
  canBeLast: (read: Read) => boolean,
): DeviceHistory & { unread: string[] } {
  const calls = pairCalls(history);
  const readCalls = calls.filter(({ invoke }) => invoke.f === f);
  const writes = calls.filter(({ invoke }) => invoke.f !== f);
  const reads = readCalls.flatMap(({ invoke, completion }): Read[] => {
    if (completion?.type !== 'ok' || completion.node === undefined) return [];
    return [{ invoke, completion, device: completion.node, items: [completion.value].flat() }];
  });
  const named = [...calls.map(nodeOf), ...readCalls.map(({ invoke }) => invoke.value)];
  const devices = [...new Set(named.filter((name) => typeof name === 'string'))].sort();
  const last = devices.flatMap(
    (name) => reads.findLast((read) => read.device === name && canBeLast(read)) ?? [],
  );
  const unread = devices.filter((name) => !last.some(({ device }) => device === name));
  return { writes, reads, last, unread, restarts: backgroundEntries(history, NEW_PROCESS) };
}

/** Whether the latest call of each device was a read that succeeded, and more time would improve none of them. */
export function isSettled(rules: DeviceRules, history: History): boolean {
  const latest = new Map(
    history.flatMap(({ process, node, index }) => (process === 'nemesis' ? [] : [[node, index]])),
  );
  const run = parse(history, rules.read, ({ device, completion }) => latest.get(device) === completion.index);
  return run.unread.length === 0 && rules.findPending(run).length === 0;
}

function check(rules: DeviceRules, history: History): Verdict {
  const { read, noun } = rules;
  // A final read has the name of its device as its argument.
  const run = parse(history, read, ({ invoke, device }) => invoke.value === device);
  const { last, unread } = run;
  // If a client returns nothing, the history repeats the argument as the result.
  if (last.length > 0 && run.reads.every(({ invoke, completion }) => invoke.value === completion.value))
    return undecided(`${read}() returned nothing`, 'Make it return what the device has.');
  const judged = run.writes.filter(({ completion }) => completion?.type === 'ok').length;
  const examined = { judged, what: `acknowledged ${noun}s` };
  const checked = `${plural(judged, `acknowledged ${noun}`)} on ${plural(last.length, 'device')}`;
  const problems = [...(rules.findLasting?.(run) ?? []), ...rules.findPending(run)];
  if (problems.length > 0) {
    const kinds = new Set(problems.map(({ kind }) => kind));
    return { valid: false, summary: `${checked}: ${[...kinds].join(', ')}.`, problems, examined };
  }
  if (unread.length > 0) {
    const why = `There is no final read of ${formatList(unread)}`;
    const remedy = `Make ${read}() respond on every device.`;
    return { ...undecided(why, remedy), examined: { ...examined, unread: `${why}. ${remedy}` } };
  }
  if (last.length < 2)
    return undecided('There are no two devices to compare', 'Give the app at least two instances.');
  const remedy = `Check that the devices connect, and that ${read}() returns what the device has; or run longer.`;
  if (judged === 0) return undecided(`No ${noun} was acknowledged`, remedy);
  for (const { device } of last) {
    const reason = rules.whyUntested(run, device);
    if (reason !== undefined) return undecided(`${device} ${reason}`, remedy);
  }
  return { valid: true, summary: `${checked}: no problems found.`, problems: [], examined };
}

export function deviceChecker<const Name extends string>(
  name: Name,
  rules: DeviceRules,
): Checker & Named<Name> {
  return { name, check: (history) => check(rules, history) } as Checker & Named<Name>;
}

/** The history index of the device's last restart before this index. -1 if it had none. */
export function findStart({ restarts }: DeviceHistory, device: string | undefined, index = Infinity): number {
  return restarts.findLast((restart) => restart.node === device && restart.index < index)?.index ?? -1;
}

/** The reads with equal states, the largest group first. */
export function groupByState(reads: readonly Read[]): Read[][] {
  const groups = Map.groupBy(reads, ({ completion }) => canonical(completion.value));
  return [...groups.values()].sort((a, b) => b.length - a.length);
}
