/**
 * Small histories whose answers are drawn at random, so that most of them are wrong. Oracles tell which ones. An oracle
 * repeats a checker's definition in the plainest way, however slow.
 */
import * as fc from 'fast-check';
import type { Checker, Verdict } from '../../../../harness/history/checker.ts';
import { pairCalls, type Call, type Operation } from '../../../../harness/history/operation.ts';
import type { Json } from '../../../../harness/base/json.ts';
import { history, type Entry } from '../histories.ts';
import { sized } from '../../../support/size.ts';

/** An operation with its outcome. */
export interface Drawn {
  readonly f: string;
  readonly argument: Json;
  readonly type: 'ok' | 'fail' | 'info';
  readonly result: Json;
}

const PROCESSES = 3;

/** Histories of three clients that run these operations. Each step begins or ends an operation. */
export function anyHistory(operation: fc.Arbitrary<Drawn>, steps = 16): fc.Arbitrary<Operation[]> {
  const step = fc.tuple(fc.nat(PROCESSES - 1), operation);
  return fc.array(step, { minLength: 4, maxLength: steps }).map((drawn) => {
    const open = new Map<number, Drawn>();
    const processes = Array.from({ length: PROCESSES }, (_, client) => client);
    const entries = drawn.map(([client, next]): Entry => {
      const running = open.get(client);
      const process = processes[client] ?? client;
      if (running === undefined) {
        open.set(client, next);
        return [process, 'invoke', next.f, next.argument];
      }
      open.delete(client);
      if (running.type === 'info') processes[client] = process + PROCESSES;
      return [process, running.type, running.f, running.type === 'ok' ? running.result : running.argument];
    });
    return history(...entries);
  });
}

/** `put` with one of these elements, mostly successful. */
export function putting(f: string, elements: number): fc.Arbitrary<Drawn> {
  return fc.record({
    f: fc.constant(f),
    argument: fc.nat(elements - 1),
    type: fc.constantFrom('ok', 'ok', 'ok', 'fail', 'info'),
    result: fc.constant(null),
  });
}

/** `f` with one of these results, mostly successful. */
export function getting(f: string, result: fc.Arbitrary<Json>): fc.Arbitrary<Drawn> {
  return fc.record({
    f: fc.constant(f),
    argument: fc.constant(null),
    type: fc.constantFrom('ok', 'ok', 'ok', 'fail', 'info'),
    result,
  });
}

export function verdictOf(checker: Checker, operations: readonly Operation[]): Verdict {
  return checker.check(operations, { logs: {}, timeoutMs: 1000 }) as Verdict;
}

/** The verdict on a history in short form. */
export function judged(checker: Checker, ...entries: readonly Entry[]): Verdict {
  return verdictOf(checker, history(...entries));
}

/** Compares a checker with an oracle on many histories, and makes sure that both verdicts occur. */
export async function compare(
  histories: fc.Arbitrary<Operation[]>,
  checker: Checker,
  oracle: (calls: readonly Call[]) => unknown,
): Promise<void> {
  const seen = new Set<unknown>();
  const property = fc.property(histories, (operations) => {
    const { valid } = verdictOf(checker, operations);
    seen.add(valid);
    return valid === oracle(pairCalls(operations));
  });
  await fc.assert(property, { numRuns: sized({ quick: 500, full: 3000 }), seed: 7 });
  if (!seen.has(true) || !seen.has(false)) throw new Error(`only ${[...seen].join()} occurred`);
}

export const begun = ({ invoke }: Call): number => invoke.index;
/** Index of the return. Infinity for a call that did not succeed. */
export const ended = ({ completion }: Call): number =>
  completion?.type === 'ok' ? completion.index : Infinity;
export const succeeded = (calls: readonly Call[], f: string): Call[] =>
  calls.filter((call) => call.invoke.f === f && ended(call) < Infinity);
export const notFailed = (calls: readonly Call[], f: string): Call[] =>
  calls.filter(({ invoke, completion }) => invoke.f === f && completion?.type !== 'fail');
export const resultOf = ({ completion }: Call): Json => completion?.value ?? null;
