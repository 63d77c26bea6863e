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
  /** The read that stands for each device, in the order of their names. */
  readonly last: readonly Read[];
  readonly restarts: readonly Operation[];
}

export interface DeviceRules {
  /** The name of the operation that reads. All others write. */
  readonly read: string;
  /** What is written, such as `edit`. */
  readonly noun: string;
  /** The violations that more time may remove. */
  findPending(run: DeviceHistory): Problem[];
  /** The violations that it cannot. */
  findLasting?(run: DeviceHistory): Problem[];
  /** Why the run says nothing about this device, in words that follow its name. */
  findDoubt(run: DeviceHistory, device: string): string | undefined;
}

function parse(
  history: History,
  f: string,
  counts: (read: Read) => boolean,
): DeviceHistory & { unread: string[] } {
  const calls = pairCalls(history);
  const { asked = [], writes = [] } = Object.groupBy(calls, ({ invoke }) =>
    invoke.f === f ? 'asked' : 'writes',
  );
  const reads = asked.flatMap(({ invoke, completion }): Read[] => {
    if (completion?.type !== 'ok' || completion.node === undefined) return [];
    return [{ invoke, completion, device: completion.node, items: [completion.value].flat() }];
  });
  const named = [...calls.map(nodeOf), ...asked.map(({ invoke }) => invoke.value)];
  const devices = [...new Set(named.filter((name) => typeof name === 'string'))].sort();
  const last = devices.flatMap((one) => reads.findLast((read) => read.device === one && counts(read)) ?? []);
  const unread = devices.filter((one) => !last.some(({ device }) => device === one));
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
  const run = parse(history, read, ({ invoke, device }) => invoke.value === device);
  const { last, unread } = run;
  // The history has the argument in place of a result that is missing.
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
  const passed = { valid: true, summary: `${checked}: no problems found.`, problems: [], examined };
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
    const doubt = rules.findDoubt(run, device);
    if (doubt !== undefined) return undecided(`${device} ${doubt}`, remedy);
  }
  return passed;
}

export function deviceChecker<const Name extends string>(
  name: Name,
  rules: DeviceRules,
): Checker & Named<Name> {
  return { name, check: (history) => check(rules, history) } as Checker & Named<Name>;
}

/** The history's index at which the device got the process that it had at this index. -1 for its first one. */
export function findStart({ restarts }: DeviceHistory, device: string | undefined, index = Infinity): number {
  return restarts.findLast((restart) => restart.node === device && restart.index < index)?.index ?? -1;
}

/** The reads with equal states, the largest group first. */
export function groupByState(reads: readonly Read[]): Read[][] {
  const groups = Map.groupBy(reads, ({ completion }) => canonical(completion.value));
  return [...groups.values()].sort((a, b) => b.length - a.length);
}
