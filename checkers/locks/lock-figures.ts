/**
 * Draws a lock: a lane for each holder, and one for the resource with the fencing tokens that it accepted. A bar covers
 * only the time in which its process certainly held the lock (holds.ts). A write is drawn as long as its call, because
 * the history does not tell when within the call the resource took it.
 */
import { canonical } from '../../harness/base/json.ts';
import { type Lane, type LanesFigure, type Mark, nameProcessLane } from '../../harness/history/figure.ts';
import { pairCalls, type Call, type History } from '../../harness/history/operation.ts';
import type { Effect } from './effects.ts';
import { answerOf, byKey } from '../common/calls.ts';
import { endOfLease, listHolds, type Hold } from './holds.ts';
import { lastTimeOf } from '../common/sketch.ts';

function tokenOf({ call }: Hold): number | undefined {
  const { token } = answerOf(call);
  return typeof token === 'number' ? token : undefined;
}

/** @param verb `holds` or `leads` */
export function holderLane(hold: Hold, verb = 'holds', look: NonNullable<Mark['look']> = 'state'): Lane {
  const { call, from, to, shared } = hold;
  const token = tokenOf(hold);
  const label = `${verb}${shared ? ' to read' : ''}${token === undefined ? '' : `, token ${token}`}`;
  return {
    name: nameProcessLane(call.invoke.process),
    marks: [{ from, to: to === Infinity ? 'open' : to, label, look }],
  };
}

export function mergeLanes(lanes: readonly Lane[]): Lane[] {
  const byName = Map.groupBy(lanes, ({ name }) => name);
  return [...byName].map(([name, named]) => ({ name, marks: named.flatMap(({ marks }) => marks) }));
}

/** A write that was never acknowledged has no known time, so it is an event at the read that shows it. */
export function writeMark({ id, token, call }: Effect, remark?: string): Mark {
  const write = `write of item ${id}${token === null ? '' : `, token ${token}`}`;
  const label = remark === undefined ? write : `${remark}: ${write}`;
  if (call.invoke.f === 'read') return { from: lastTimeOf(call), label: `${label} (found by a read)` };
  return { from: call.invoke.time, to: lastTimeOf(call), label };
}

/**
 * The hold under which a write was made, merged with the renewals before it. `holds` all have the write's token. The
 * result is the last of them that began before the write ended.
 */
function findHoldOfWrite({ call }: Effect, holds: readonly Hold[] = []): Hold | undefined {
  const isSameProcess = (a: Call, b: Call): boolean => a.invoke.process === b.invoke.process;
  let last: Hold | undefined;
  for (const hold of holds) {
    // If only a read shows the write, its writer is unknown.
    const mayBeWriter = call.invoke.f === 'read' || isSameProcess(hold.call, call);
    if (hold.from > lastTimeOf(call) || !mayBeWriter) continue;
    if (last !== undefined && isSameProcess(last.call, hold.call) && hold.from <= last.to)
      last = { ...last, to: Math.max(last.to, hold.to) };
    else last = hold;
  }
  return last;
}

interface WritesFigure {
  readonly title: string;
  /** The writes, each with a remark such as `lost`. */
  readonly writes: readonly (readonly [write: Effect, remark?: string])[];
  /** The write that the resource should have refused. */
  readonly wrong?: Effect;
  readonly others?: readonly Lane[];
}

export type DrawWrites = (figure: WritesFigure) => LanesFigure;

/** Finds the holds only when the first figure is drawn, so a passing run does not pay for that. */
export function writesDrawer(history: History): DrawWrites {
  const idOf = ({ invoke: { key = null } }: Call, token: number | null = null): string =>
    canonical([key, token]);
  let byToken: Map<string, Hold[]> | undefined;
  const holdsFor = ({ call, token }: Effect): Hold[] | undefined => {
    byToken ??= Map.groupBy(
      byKey(pairCalls(history)).flatMap((calls) => listHolds(calls, endOfLease)),
      (hold) => idOf(hold.call, tokenOf(hold)),
    );
    return token === null ? undefined : byToken.get(idOf(call, token));
  };
  return (figure) => {
    const holds = figure.writes.flatMap(([write]) => findHoldOfWrite(write, holdsFor(write)) ?? []);
    return drawFigure(figure, holds);
  };
}

function drawFigure(
  { title, writes, wrong, others = [] }: WritesFigure,
  found: readonly Hold[],
): LanesFigure {
  const holds = [...new Map(found.map((hold) => [hold.call, hold])).values()].sort((a, b) => a.from - b.from);
  const lanes = mergeLanes([...holds.map((hold) => holderLane(hold)), ...others]);
  const marks = writes.map(([write, remark]): Mark => ({
    ...writeMark(write, remark),
    ...(write === wrong ? { look: 'wrong' } : {}),
  }));
  return {
    shape: 'lanes',
    title,
    lanes: marks.length === 0 ? lanes : [...lanes, { name: 'resource', marks }],
  };
}
