/**
 * A first start that failed, although the system can start. Such a run ends before its first operation, and this entry
 * is its whole history.
 *
 * A search also injects trouble into some starts. The nemesis is not yet running then, so the trouble is a field of the
 * plan, and does not count as a fault that the system has survived.
 */
import { z } from 'zod';
import { type Uncaught, backgroundEntries } from './background.ts';
import type { History, Operation } from '../operation.ts';

/** The name of the checker, and of the entry. The value is a `StartFailure`. */
export const STARTUP = 'startup';

/** The faults that splitbrain injects into an application's statements while its instances start for the first time. */
export interface StartTrouble {
  /** The longest delay of a statement. */
  readonly delayMs?: number;
  /** The kind of `statements` fault that breaks connections. If an instance then exits, splitbrain restarts it. */
  readonly breaks?: 'reply' | 'transaction' | 'commit';
}

export const startTroubleShape = z.strictObject({
  delayMs: z.number().min(0).exactOptional(),
  breaks: z.enum(['reply', 'transaction', 'commit']).exactOptional(),
});

export function describeStartTrouble({ delayMs, breaks }: StartTrouble = {}): string[] {
  return [
    ...(delayMs === undefined ? [] : [`statements delayed by up to ${delayMs} ms`]),
    ...(breaks === undefined ? [] : [`broken connections (statements:${breaks})`]),
  ].map((what) => `${what} at the start`);
}

/** How a program ended, such as `exit code 1`, and the error or the line of output that explains it. */
export type Exit = { readonly ending: string } & Partial<Uncaught>;

export type StartFailure = {
  readonly node: string;
  /** What the harness saw, with the program's output. */
  readonly message: string;
  /** Absent if the program kept running, but never got ready. */
  readonly exit?: Exit;
  /** From `describeStartTrouble`, if the start was disturbed. */
  readonly troubles?: readonly string[];
};

export function findFailedStart(
  history: History,
): (Operation & { readonly value: StartFailure }) | undefined {
  return backgroundEntries<StartFailure>(history.slice(0, 1), STARTUP).at(0);
}
