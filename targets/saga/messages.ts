/** The messages between nodes. `Calls` repeats them, so a receiver must expect duplicates, even very late ones. */
import type { Transaction } from '../../checkers/commit/saga/plan.ts';
import type { NodeId } from '../../harness/node/program.ts';

/**
 * Names a saga in the whole cluster. Clients choose the id, and may use it twice. So each node numbers the sagas that
 * begin there, and the services identify a saga by that number.
 */
export type SagaName = { readonly saga: string; readonly origin: NodeId; readonly number: number };

/**
 * The sagas that a node has forgotten: all numbers `below` this one, `except` some. They are over, so the services may
 * forget them too, and ignore every message about them. The horizon only advances, and is durable before it is sent.
 */
export type Horizon = { readonly below: number; readonly except: readonly number[] };

export function isBehind({ below, except }: Horizon, number: number): boolean {
  return number < below && !except.includes(number);
}

export type Header = SagaName & {
  readonly horizon: Horizon;
  /** The Lamport time of the saga's latest entry so far. */
  readonly clock: number;
};

/** A command to a service: do a step, undo it, or end a saga's locks. Steps are answered with a ledger entry. */
export type Command = StepCommand | UndoCommand | (SagaName & { readonly f: 'unlock' });

export type StepCommand = Header & {
  readonly f: 'do';
  readonly transaction: Transaction;
  readonly isolated: boolean;
  /** True for steps after the pivot. The service must not refuse them, and answers only once they are done. */
  readonly sure: boolean;
};

export type UndoCommand = Header & {
  readonly f: 'undo';
  readonly transaction: Transaction;
  readonly why: string;
};

/**
 * From one service to the next in a choreographed saga. `next` asks it to do the step at `at`. `back` asks it to undo
 * that step. `over` tells the first service that all steps are done.
 */
export type SagaEvent = Header & {
  readonly f: 'next' | 'back' | 'over';
  /** Unique for each event. */
  readonly name: string;
  readonly steps: readonly Transaction[];
  readonly at: number;
  readonly why?: string;
};
