/**
 * Decides linearizability of transactions that append to several lists and read them whole. It needs each element to
 * be appended once to its list. Like Elle (Kingsbury and Alvaro, "Elle: Inferring Isolation Anomalies from
 * Experimental Observations", VLDB 2020) it looks for a cycle in the dependencies between transactions. It checks
 * strict serializability, which is linearizability of whole transactions.
 *
 * If a transaction read a list, or if its appends were read, then the length of the list before the transaction is
 * known: its base (touches.ts). The bases order the transactions on one list. Transactions whose appends no read
 * shows come after these, in any order among themselves. Together with real time, these are all constraints. If they
 * have no cycle, every order that satisfies them explains all results. Crashed transactions without any visible
 * effect are left out.
 */
import type { Json, JsonObject } from '../../../../harness/base/json.ts';
import { type Calls, NEVER } from '../../calls.ts';
import { invalid, type Monitor, type MonitorVerdict } from '../monitor.ts';
import { findCycle, type Precedence } from './precedence.ts';
import { type ListSteps, type ListTouches, touchesOf, Wrong } from './touches.ts';

/** A monitor for models whose state is an object of lists; `stepsOf` returns the steps of a call. */
export function multiListMonitor(stepsOf: (calls: Calls, call: number) => readonly ListSteps[]): Monitor {
  return {
    name: 'multi-list-cycles',
    check(calls, initial) {
      try {
        return decide(calls, initial as Readonly<Record<string, Json>>, stepsOf);
      } catch (error) {
        if (error instanceof Wrong) return error.verdict;
        throw error;
      }
    },
  };
}

function decide(
  calls: Calls,
  initial: JsonObject,
  stepsOf: (calls: Calls, call: number) => readonly ListSteps[],
): MonitorVerdict {
  const steps = Array.from({ length: calls.length }, (_, call) => stepsOf(calls, call));
  const lists = touchesOf(steps, initial);
  const seen = new Set(
    lists.flatMap(({ touches }) => touches.filter(({ observed }) => observed).map(({ call }) => call)),
  );
  const takesPart = (call: number): boolean => calls.columns.returned[call] !== NEVER || seen.has(call);
  const precedence: Precedence = lists.flatMap((list) => orderOf(list, takesPart));
  const found = findCycle(calls, precedence, takesPart);
  if (found.cycle === undefined) return { valid: true, order: () => found.order };
  const { cycle } = found;
  const witnesses = lists
    .filter(({ touches }) => touches.some(({ call }) => cycle.includes(call)))
    .map(({ longest }) => longest.call);
  const reason =
    'each of these transactions must come before the next, and the last of them before the first';
  return invalid([...cycle, ...witnesses], reason);
}

/** The dependencies between transactions on one list. */
function orderOf({ longest, touches }: ListTouches, takesPart: (call: number) => boolean): Precedence {
  const edges: [number, number][] = [];
  const own = touches.filter(({ call }) => takesPart(call));
  const placed = own
    .filter(({ base }) => base !== undefined)
    .sort((a, b) => (a.base ?? 0) - (b.base ?? 0) || a.elements.length - b.elements.length);
  let writer: { readonly call: number; readonly end: number } | undefined;
  /** The calls that must precede the next writer. */
  let last: number[] = [];
  for (const { call, base = 0, elements } of placed) {
    if (writer !== undefined && base < writer.end) {
      throw new Wrong('a transaction took effect in the middle of another', call, writer.call, longest.call);
    }
    if (elements.length === 0) {
      if (writer !== undefined) edges.push([writer.call, call]);
      last.push(call);
      continue;
    }
    for (const before of last) edges.push([before, call]);
    if (writer !== undefined) edges.push([writer.call, call]);
    writer = { call, end: base + elements.length };
    last = [];
  }
  if (writer !== undefined) last.push(writer.call);
  for (const { call } of own.filter(({ base, elements }) => base === undefined && elements.length > 0)) {
    for (const before of last) edges.push([before, call]);
  }
  return edges;
}
