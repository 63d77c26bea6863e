/** What `replay --debug` says about a stopped guest. All functions are pure. */
import { NANOS_PER_SECOND } from '../../base/time.ts';
import { formatTable, plural, printable } from '../../base/words.ts';
import type { StoppedNode } from '../../external/vm/inspect/stopped-guest.ts';
import { faultSpans } from '../../history/faults.ts';
import { type History, callsAt } from '../../history/operation.ts';
import { callWords } from '../../history/words.ts';
import type { HistoryComparison } from '../../repro/run/compare-histories.ts';
import { formatEntry } from '../../repro/tasks/messages.ts';
import type { GuestChoice } from './guest-points.ts';
import type { GuestStop } from './guest-stop.ts';

const formatTime = (nanos: number): string => `${(nanos / NANOS_PER_SECOND).toFixed(6)}s`;

/** @param timeNs since the start of the test */
export function describeStop(
  { history, isReached }: GuestStop,
  choice: GuestChoice,
  timeNs: number,
): string[] {
  const last = history.at(-1);
  const entry =
    last === undefined ? 'before the first entry' : `after entry ${last.index}: ${describeLast(history)}`;
  const { point, violation } = choice;
  const lines = [`at ${formatTime(timeNs)}, ${entry}`];
  if (!isReached)
    lines.push(`the run is over${point === undefined ? '' : ', and has not reached the point'}`);
  if (violation !== undefined) lines.push(`the violation: ${violation}`);
  return lines.map(printable);
}

function describeLast(history: History): string {
  const { index, f, type, process } = history[history.length - 1];
  const call = callsAt([index], history).at(0);
  if (call === undefined) return f;
  return `the ${type === 'invoke' ? 'start' : 'end'} of ${callWords(call)} (process ${process})`;
}

/** @param other the run to which the replay was compared */
export function describeHistory(comparison: HistoryComparison, other: string): string[] {
  if (comparison.same && comparison.entries === 0) return [`no entry to compare with ${other} yet`];
  if (comparison.same)
    return [`the same as in ${other}, byte for byte: ${plural(comparison.entries, 'entry', 'entries')}`];
  return [
    `NOT the same as in ${other}, from entry ${comparison.entry} on, so you are looking at another run:`,
    `  then: ${formatEntry(comparison.before)}`,
    `  now:  ${formatEntry(comparison.now)}`,
  ];
}

export function describeActiveFaults(history: History): string[] {
  const lines = faultSpans(history)
    .filter(({ end }) => end === Infinity)
    .map(({ family, description, parameters, start, stop }) => {
      if (description === undefined) return `${family} ${JSON.stringify(parameters)}: being injected`;
      const healing = stop === Infinity ? '' : '; being healed';
      return `${family} since ${formatTime(start)}: ${description}${healing}`;
    });
  return lines.length === 0 ? ['none'] : lines.map(printable);
}

export function describeNodes(nodes: readonly StoppedNode[]): string[] {
  const rows = nodes.map(({ id, slot, state, isLosingPower }) => [
    id,
    slot.address,
    isLosingPower
      ? `${state}, and losing power; its files still show the writes that were not synced`
      : state,
  ]);
  return formatTable(...rows).map((line) => line.trimStart());
}

export function describeShell(node: string): string[] {
  return [
    `in ${node}, while all nodes stand still; exit or Ctrl-D ends it`,
    ...formatTable(
      ['on <node> [<command>]', 'open a shell in another node, or run a command there'],
      ['stacks [<node>]', 'print the stacks of a Go or Java node'],
      ['packets [<node> [<node>]]', 'list the last packets; -n <count> for more, -v for whole contents'],
    ),
  ];
}
