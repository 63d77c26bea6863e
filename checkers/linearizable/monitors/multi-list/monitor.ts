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
import { type ListStep, type ListTouches, touchesOf, EarlyVerdict } from './touches.ts';

/** A monitor for models whose state is an object of lists; `stepsOf` returns the steps of a call. */
export function multiListMonitor(stepsOf: (calls: Calls, call: number) => readonly ListStep[]): Monitor {
  return {
    name: 'multi-list-cycles',
    check(calls, initial) {
      try {
        return decide(calls, initial as Readonly<Record<string, Json>>, stepsOf);
      } catch (error) {
        if (error instanceof EarlyVerdict) return error.verdict;
        throw error;
      }
    },
  };
}

function decide(
  calls: Calls,
  initial: JsonObject,
  stepsOf: (calls: Calls, call: number) => readonly ListStep[],
): MonitorVerdict {
  const steps = Array.from({ length: calls.length }, (_, call) => stepsOf(calls, call));
  const lists = touchesOf(steps, initial);
  const observedCalls = new Set(
    lists.flatMap(({ touches }) => touches.filter(({ observed }) => observed).map(({ call }) => call)),
  );
  const takesPart = (call: number): boolean =>
    calls.columns.returned[call] !== NEVER || observedCalls.has(call);
  const precedence: Precedence = lists.flatMap((list) => dependenciesOn(list, takesPart));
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

function dependenciesOn({ longest, touches }: ListTouches, takesPart: (call: number) => boolean): Precedence {
  const edges: [number, number][] = [];
  const participants = touches.filter(({ call }) => takesPart(call));
  // By position in the list. At one position, the readers come before the writer.
  const placed = participants
    .filter(({ base }) => base !== undefined)
    .sort((a, b) => (a.base ?? 0) - (b.base ?? 0) || a.elements.length - b.elements.length);
  let writer: { readonly call: number; readonly end: number } | undefined;
  /** With the writer, these calls must precede the next writer. */
  let readersSinceWriter: number[] = [];
  for (const { call, base = 0, elements } of placed) {
    if (writer !== undefined && base < writer.end) {
      throw new EarlyVerdict(
        invalid([call, writer.call, longest.call], 'a transaction took effect in the middle of another'),
      );
    }
    if (elements.length === 0) {
      if (writer !== undefined) edges.push([writer.call, call]);
      readersSinceWriter.push(call);
      continue;
    }
    for (const before of readersSinceWriter) edges.push([before, call]);
    if (writer !== undefined) edges.push([writer.call, call]);
    writer = { call, end: base + elements.length };
    readersSinceWriter = [];
  }
  // Appends that no read shows come after everything that is placed.
  if (writer !== undefined) readersSinceWriter.push(writer.call);
  for (const { call } of participants.filter(
    ({ base, elements }) => base === undefined && elements.length > 0,
  )) {
    for (const before of readersSinceWriter) edges.push([before, call]);
  }
  return edges;
}
